/* `shoal container cp` copies files to or from a container, with the rules of `docker cp`. Both directions have
 * the same steps: look at source and destination, choose the directory and the name of the copy, transfer a
 * tar archive. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <sodium.h>

#include "base/slice.h"
#include "base/sys/file.h"
#include "node/client/cli/client/by_service.h"
#include "node/client/cli/client/calls.h"
#include "node/client/cli/container_tar.h"
#include "node/tools/tools.h"
#include "node/tools/tree_transfer.h"

#define ARGUMENT_LEN_MAX 1000 /* fits into a URL when it is escaped */
#define GO_MODE_DIR      (INT64_C(1) << 31)

static const struct option_def container_copy_options[] = {
    { .name = "archive",
      .letter = 'a',
      .kind = OPTION_FLAG,
      .help = "when copying out, keep the files' owners; when copying in, give the files to the "
              "container's user" },
    { .name = "follow-link",
      .letter = 'L',
      .kind = OPTION_FLAG,
      .help = "if the source is a symbolic link, copy its target" },
    OPTIONS_END,
};

struct side {
    struct path container; /* "" = this machine */
    struct path path;
    struct path name; /* the last part of the path as it was typed; "" = a directory's contents */
    bool follows_link;
    bool exists, is_dir;
};

/* Where the copy goes. */
struct place {
    struct path dir, name; /* name "" = the source's entries go into the directory itself */
};

static int fail(const char *path, const char *cause)
{
    (void)fprintf(stderr, "shoal: %s: %s\n", path, cause);
    return EXIT_ERROR;
}

/* --- Paths */

static struct place split(const char *path)
{
    size_t end = strlen(path), start;
    struct place p;

    while (end > 1 && path[end - 1] == '/')
        end--;
    for (start = end; start > 0 && path[start - 1] != '/';)
        start--;
    p.dir = start == 0 ? path_of(".") : path_of("%.*s", (int)start, path);
    p.name = path_of("%.*s", (int)(end - start), path + start);
    if (strcmp(p.name.text, ".") == 0 || strcmp(p.name.text, "..") == 0)
        p.name.text[0] = '\0';
    return p;
}

/* A local name with a colon is written "./a:b". */
static struct side side_of(const char *text)
{
    size_t len = strcspn(text, ":/");
    struct side s = { .path = path_of("%s", text) };

    if (len > 0 && text[len] == ':') {
        s.container = path_of("%.*s", (int)len, text);
        s.path = path_of("%s", text + len + 1);
    }
    s.name = split(s.path.text).name;
    return s;
}

/* --- Looking at a side */

static struct path url_of(struct invocation *in, const struct side *s, const char *path)
{
    char *escaped = client_escape(in->client, path); /* may be longer than a url_part */
    struct path url;
    int len = snprintf(url.text, sizeof(url.text),
                       "/containers/%s/archive?noOverwriteDirNonDir=1&copyUIDGID=%d&path=%s",
                       in_url(in, s->container.text).text, args_flag(&in->args, "archive"),
                       str_or_empty(escaped));

    if (len >=
        (int)sizeof(url.text)) /* the API refuses a missing path; a cut one is another file */
        url.text[strcspn(url.text, "?")] = '\0';
    free(escaped);
    return url;
}

/* *out is NULL if the API refuses; the transfer then reports why. */
static int stat_remote(struct invocation *in, const struct side *s, json_t **out)
{
    uint8_t text[4 * PATH_MAX_LEN];
    struct buf base64;
    size_t len;
    int status;

    *out = NULL;
    buf_init(&base64, 2 * sizeof(text));
    status = client_head(in->client, url_of(in, s, s->path.text).text,
                         "X-Docker-Container-Path-Stat", &base64);
    if (base64.len > 0 &&
        sodium_base642bin(text, sizeof(text), (const char *)base64.ptr, base64.len, " \t\r\n", &len,
                          NULL, sodium_base64_VARIANT_ORIGINAL) == 0)
        *out = json_loadb((const char *)text, len, 0, NULL);
    buf_deinit(&base64);
    return status < 0 ? EXIT_ERROR : EXIT_OK;
}

/* An answer to HEAD has no message that tells a missing container from a missing file. */
static int check_container(struct invocation *in, const struct side *s)
{
    return exit_of(
        call(in, "GET", NULL, NULL, "/containers/%s/json", in_url(in, s->container.text).text));
}

static int look_remote(struct invocation *in, struct side *s)
{
    json_t *info;
    int result = stat_remote(in, s, &info);
    const char *link = text_at(info, "linkTarget");

    if (s->follows_link && link[0] != '\0') {
        s->path =
            path_of("%.1000s/%.3000s", link[0] == '/' ? "" : split(s->path.text).dir.text, link);
        json_decref(info);
        result = stat_remote(in, s, &info);
    }
    if (info == NULL && result == EXIT_OK)
        result = check_container(in, s);
    s->exists = info != NULL;
    s->is_dir = (number_at(info, "mode") & GO_MODE_DIR) != 0;
    json_decref(info);
    return result;
}

static int look(struct invocation *in, struct side *s)
{
    char resolved[PATH_MAX];
    struct stat st;

    if (s->container.text[0] != '\0')
        return look_remote(in, s);
    if (s->follows_link && realpath(s->path.text, resolved) != NULL)
        s->path = path_of("%s", resolved);
    s->exists = lstat(s->path.text, &st) == 0;
    s->is_dir = s->exists && S_ISDIR(st.st_mode);
    if (s->follows_link && s->exists && (S_ISCHR(st.st_mode) || S_ISBLK(st.st_mode)))
        return fail(s->path.text, "must be a file or a directory, not a device");
    return EXIT_OK;
}

/* --- Copying */

#ifdef __linux__

static int choose_place(const struct side *from, const struct side *to, struct place *out)
{
    const char *path = to->path.text;

    *out = to->is_dir ? (struct place){ .dir = to->path, .name = from->name } : split(path);
    if (to->is_dir)
        return EXIT_OK;
    if (from->is_dir && to->exists)
        return fail(path, "cannot copy a directory to a file");
    if (out->name.text[0] == '\0' || (!from->is_dir && path[strlen(path) - 1] == '/'))
        return fail(path, "no such directory");
    return EXIT_OK;
}

static int copy_in(struct invocation *in, const struct side *from, const struct side *to,
                   const struct place *p)
{
    int fd = open(from->path.text, O_PATH | O_NOFOLLOW | O_CLOEXEC), result;

    if (fd < 0)
        return fail(from->path.text, strerror(errno));
    result = tree_transfer_put(in->client, url_of(in, to, p->dir.text).text, fd,
                               p->name.text[0] == '\0' ? NULL : p->name.text);
    (void)close(fd);
    return result;
}

/* No entry or link of the archive leads out of the directory. */
static int copy_out(struct invocation *in, const struct side *from, const struct place *p)
{
    bool has_top = split(from->path.text).name.text[0] != '\0';
    struct tar_target target = { .root_fd = open(p->dir.text, O_PATH | O_DIRECTORY | O_CLOEXEC),
                                 .dir = has_top ? "" : p->name.text,
                                 .top = has_top ? p->name.text : NULL,
                                 .keep_kinds = true,
                                 .has_owner = !args_flag(&in->args, "archive"),
                                 .is_plain = !args_flag(&in->args, "archive"),
                                 .uid = geteuid(),
                                 .gid = getegid() };
    int result;

    if (target.root_fd < 0)
        return fail(p->dir.text, strerror(errno));
    result = tree_transfer_extract(in->client, url_of(in, from, from->path.text).text, &target);
    (void)close(target.root_fd);
    return result;
}

static int copy_tree(struct invocation *in, const struct side *from, const struct side *to)
{
    struct place place;

    if (choose_place(from, to, &place) != EXIT_OK)
        return EXIT_ERROR;
    return to->container.text[0] != '\0' ? copy_in(in, from, to, &place)
                                         : copy_out(in, from, &place);
}

#else /* without openat2(2), which keeps an archive's links inside the destination */

static int copy_tree(UNUSED struct invocation *in, UNUSED const struct side *from,
                     UNUSED const struct side *to)
{
    return fail("container cp", "on this system it copies only tar archives: "
                                "give - as the local side, and pipe it from or to tar");
}

#endif

static int copy(struct invocation *in, const char *source, const char *destination)
{
    struct side from = side_of(source), to = side_of(destination);
    bool is_inward = to.container.text[0] != '\0';
    struct side *remote = is_inward ? &to : &from;
    char container[PATH_MAX_LEN];

    if (is_inward == (from.container.text[0] != '\0')) {
        (void)fputs("shoal: either the source or the destination must be CONTAINER:PATH\n", stderr);
        return EXIT_USAGE;
    }
    if (!by_service_container(in, remote->container.text, container))
        return EXIT_ERROR;
    remote->container = path_of("%.1000s", container);
    from.follows_link = args_flag(&in->args, "follow-link");
    to.follows_link = true;
    if (strcmp(source, "-") == 0)
        return exit_of(client_put(in->client, url_of(in, &to, to.path.text).text, STDIN_FILENO,
                                  CONTAINER_TAR_TYPE));
    if (look(in, &from) != EXIT_OK)
        return EXIT_ERROR;
    if (strcmp(destination, "-") == 0)
        return container_tar_save(in->client, url_of(in, &from, from.path.text).text,
                                  STDOUT_FILENO);
    return look(in, &to) != EXIT_OK ? EXIT_ERROR : copy_tree(in, &from, &to);
}

static int run_container_copy(struct invocation *in)
{
    for (size_t i = 0; i < 2; i++) {
        if (strlen(in->args.positional[i]) > ARGUMENT_LEN_MAX)
            return fail(in->args.positional[i], strerror(ENAMETOOLONG));
    }
    return copy(in, in->args.positional[0], in->args.positional[1]);
}

const struct command copy_commands[] = {
    { .name = "container cp",
      .usage = "[CONTAINER:]SOURCE [CONTAINER:]DESTINATION",
      .help = "copy files to or from a container or task; - is a tar archive",
      .options = container_copy_options,
      .min_args = 2,
      .max_args = 2,
      .run = run_container_copy },
    { .name = "cp",
      .usage = "[SERVICE:]SOURCE [SERVICE:]DESTINATION",
      .help = "copy files to or from a service's task, or a container (short for container cp)",
      .options = container_copy_options,
      .min_args = 2,
      .max_args = 2,
      .run = run_container_copy },
    COMMANDS_END,
};
