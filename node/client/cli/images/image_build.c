/* Sends a build's context to the daemon, which builds the image.
 * tar(1) packs the context into a temporary file first, so that an unreadable file cannot result in an
 * image without it. The daemon applies .dockerignore. */
#include "node/client/cli/images/image_build.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/sys/process.h"
#include "node/client/cli/client/docker_login.h"

const struct option_def image_build_options[] = {
    { .name = "tag",
      .letter = 't',
      .kind = OPTION_LIST,
      .placeholder = "NAME",
      .help = "name of the image" },
    { .name = "file",
      .letter = 'f',
      .placeholder = "FILE",
      .help = "Dockerfile, inside the directory (default DIRECTORY/Dockerfile)" },
    { .name = "build-arg",
      .kind = OPTION_LIST,
      .placeholder = "NAME[=VALUE]",
      .help = "value of an ARG (default: from the environment)" },
    { .name = "label",
      .kind = OPTION_PAIR,
      .placeholder = "KEY=VALUE",
      .help = "label of the image" },
    { .name = "target", .placeholder = "STAGE", .help = "stage to build (default: the last)" },
    { .name = "network",
      .placeholder = "MODE",
      .help = "network of RUN instructions: host, none or the name of a network (default: as a "
              "container)" },
    { .name = "no-cache", .kind = OPTION_FLAG, .help = "do not use results of earlier builds" },
    { .name = "pull", .kind = OPTION_FLAG, .help = "look for newer versions of base images" },
    { .name = "quiet",
      .letter = 'q',
      .kind = OPTION_FLAG,
      .help = "print only the id of the image" },
    OPTIONS_END,
};

static void add_text(struct invocation *in, struct buf *path, const char *name, const char *value)
{
    char *escaped = value != NULL ? client_escape(in->client, value) : NULL;

    if (escaped == NULL)
        path->error = -ENOMEM;
    else
        buf_putf(path, "&%s=%s", name, escaped);
    free(escaped);
}

/* Takes `map`. */
static void add_map(struct invocation *in, struct buf *path, const char *name, json_t *map)
{
    char *text = json_dumps(map, JSON_COMPACT);

    add_text(in, path, name, text);
    free(text);
    json_decref(map);
}

static json_t *arguments_of(const struct str_list *given)
{
    json_t *map = pairs_of(given);

    for (size_t i = 0; i < given->count; i++)
        if (strchr(given->items[i], '=') ==
            NULL) /* the key exists, so this allocates only the value */
            (void)json_object_set_new(map, given->items[i],
                                      json_pack("s?", getenv(given->items[i])));
    return map;
}

static bool write_path(struct invocation *in, const char *dockerfile, struct buf *path)
{
    const struct args *a = &in->args;
    const struct str_list *names = args_list(a, "tag");

    buf_putf(path, "/build?nocache=%d&pull=%d&q=%d", args_flag(a, "no-cache"), args_flag(a, "pull"),
             args_flag(a, "quiet"));
    add_text(in, path, "dockerfile", dockerfile);
    add_text(in, path, "target", args_text(a, "target", ""));
    add_text(in, path, "networkmode", args_text(a, "network", ""));
    add_map(in, path, "buildargs", arguments_of(args_list(a, "build-arg")));
    add_map(in, path, "labels", pairs_of(args_list(a, "label")));
    for (size_t i = 0; i < names->count; i++)
        add_text(in, path, "t", names->items[i]);
    buf_put_byte(path, 0);
    if (buf_error(path) == 0)
        return true;
    (void)fprintf(stderr,
                  "shoal: image build: the options are longer than %zu bytes; use `docker build`\n",
                  path->limit);
    return false;
}

static bool resolve(const char *path, char out[PATH_MAX])
{
    if (realpath(path, out) != NULL)
        return true;
    (void)fprintf(stderr, "shoal: %s: %s\n", path, strerror(errno));
    return false;
}

/* Its name in the context, a part of `full`; NULL after an error. */
static const char *name_inside(const char *dir, const char *file, char full[PATH_MAX])
{
    size_t len = strlen(dir);

    if (!resolve(file, full))
        return NULL;
    if (strncmp(full, dir, len) == 0 && full[len] == '/')
        return full + len + 1;
    (void)fprintf(stderr, "shoal: --file %s: must be inside %s\n", file, dir);
    return NULL;
}

static bool pack(const char *dir, int fd)
{
    const char *argv[] = { "tar",         "--create", "--file=-", "--owner=0", "--group=0",
                           "--directory", dir,        ".",        NULL };
    const struct process_fds fds[] = { { STDOUT_FILENO, fd }, { STDERR_FILENO, STDERR_FILENO } };
    pid_t pid;
    int status, rc = process_spawn(argv, NULL, process_inherit, fds, ARRAY_LEN(fds), &pid);

    if (rc < 0)
        (void)fprintf(stderr, "shoal: tar: %s\n", strerror(-rc));
    return rc == 0 && waitpid(pid, &status, 0) == pid && status == 0 && lseek(fd, 0, SEEK_SET) == 0;
}

static int send_context(struct invocation *in, const char *dir, const char *path)
{
    json_auto_t *logins = docker_login_for_build();
    FILE *context = tmpfile();
    int result = EXIT_ERROR;

    if (context == NULL) {
        perror("shoal: cannot create a temporary file");
        return EXIT_ERROR;
    }
    client_set_header(in->client, json_string_value(logins));
    if (pack(dir, fileno(context)))
        result = exit_of(
            client_upload(in->client, path, fileno(context), "Content-Type: application/x-tar"));
    else
        (void)fprintf(stderr, "shoal: cannot pack the build context %s\n", dir);
    client_set_header(in->client, NULL);
    (void)fclose(context); /* deletes it */
    return result;
}

int run_image_build(struct invocation *in)
{
    const char *file = args_text(&in->args, "file", NULL), *dockerfile;
    char dir[PATH_MAX], full[PATH_MAX];
    struct buf path;
    int result = EXIT_ERROR;

    if (!resolve(in->args.positional[0], dir))
        return EXIT_ERROR;
    dockerfile = file == NULL ? "Dockerfile" : name_inside(dir, file, full);
    buf_init(&path, PATH_MAX_LEN);
    if (dockerfile != NULL && write_path(in, dockerfile, &path))
        result = send_context(in, dir, (const char *)path.ptr);
    buf_deinit(&path);
    return result;
}
