/* Implements the commands for the images of this node. */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "node/client/cli/client/docker_login.h"
#include "node/client/cli/commands.h"
#include "node/client/cli/container_tar.h"
#include "node/client/cli/images/image_build.h"
#include "node/client/cli/images/image_send.h"

static const struct option_def load_options[] = {
    { .name = "input",
      .letter = 'i',
      .placeholder = "FILE",
      .help = "archive to read (default: standard input)" },
    OPTIONS_END,
};

static const struct option_def save_options[] = {
    { .name = "output",
      .letter = 'o',
      .placeholder = "FILE",
      .help = "archive to write (default: standard output)" },
    OPTIONS_END,
};
static const struct option_def prune_options[] = {
    { .name = "all",
      .letter = 'a',
      .kind = OPTION_FLAG,
      .help = "also remove named images that no container or service uses" },
    OPTIONS_END,
};

static const struct option_def remove_options[] = {
    { .name = "force",
      .letter = 'f',
      .kind = OPTION_FLAG,
      .help = "remove the image even if a stopped container uses it" },
    OPTIONS_END,
};

static int upload(struct invocation *in, const char *file, const char *path)
{
    int fd = STDIN_FILENO, status;

    if (file != NULL && strcmp(file, "-") != 0)
        fd = open(file, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        struct errmsg why;

        errmsg_system(&why, err_errno(), "%s", file); /* which hides the password of a URL */
        (void)fprintf(stderr, "shoal: %s\n", why.text);
        return EXIT_ERROR;
    }
    status = client_upload(in->client, path, fd, "Content-Type: application/x-tar");
    if (fd != STDIN_FILENO)
        (void)close(fd); /* read only */
    return exit_of(status);
}

static int run_load(struct invocation *in)
{
    return upload(in, args_text(&in->args, "input", NULL), "/images/load?quiet=1");
}

static int run_import(struct invocation *in)
{
    char path[URL_CAP];

    (void)snprintf(path, sizeof(path), "/images/create?fromSrc=-&repo=%s",
                   in_url(in, in->args.count > 1 ? in->args.positional[1] : "").text);
    return upload(in, in->args.positional[0], path);
}

static int run_list(struct invocation *in)
{
    static const char *const titles[] = { "ID", "NAME", "SIZE", NULL };
    json_auto_t *images = get_json(in, "/images/json");
    struct listing t;

    if (images == NULL)
        return EXIT_ERROR;
    listing_init(&t, titles);
    for (size_t i = 0; i < json_array_size(images); i++) {
        const json_t *image = json_array_get(images, i), *tags = at(image, "RepoTags");
        const char *id = text_at(image, "Id"), *colon = strchr(id, ':');

        for (size_t j = 0; j < MAX(json_array_size(tags), 1u); j++) {
            const char *tag = json_string_value(json_array_get(tags, j));

            listing_addf(&t, "%.12s", colon == NULL ? id : colon + 1);
            listing_add(&t, tag == NULL ? "<none>" : tag);
            listing_addf(&t, "%.1f MB", (double)number_at(image, "Size") / 1e6);
        }
    }
    return print_listing(in, &t);
}

static int run_inspect(struct invocation *in)
{
    json_auto_t *image = get_json(in, "/images/%s/json", in_url(in, in->args.positional[0]).text);

    return print_inspected(image);
}

static int run_pull(struct invocation *in)
{
    char path[URL_CAP];
    int null = open("/dev/null", O_RDONLY | O_CLOEXEC), status;
    json_auto_t *login = docker_login_for_pull(in->args.positional[0]);

    (void)snprintf(path, sizeof(path), "/images/create?fromImage=%s",
                   in_url(in, in->args.positional[0]).text);
    client_set_header(in->client, json_string_value(login));
    status = client_upload(in->client, path, null, "Content-Type: text/plain");
    client_set_header(in->client, NULL);
    fd_close(null); /* read only */
    return exit_of(status);
}

static int run_tag(struct invocation *in)
{
    char repo[512];
    const char *colon = strrchr(in->args.positional[1], ':');
    const char *slash = strrchr(in->args.positional[1], '/');
    bool has_tag = colon != NULL && (slash == NULL || colon > slash);
    int status;

    (void)snprintf(
        repo, sizeof(repo), "%.*s",
        (int)(has_tag ? (size_t)(colon - in->args.positional[1]) : strlen(in->args.positional[1])),
        in->args.positional[1]);
    status = call(in, "POST", NULL, NULL, "/images/%s/tag?repo=%s&tag=%s",
                  in_url(in, in->args.positional[0]).text, in_url(in, repo).text,
                  has_tag ? colon + 1 : "latest");
    return exit_of(status);
}

static int run_remove(struct invocation *in)
{
    return remove_each(in, "/images", args_flag(&in->args, "force") ? "?force=1" : "?allnames=1");
}

static bool write_piece(void *ctx, const uint8_t *bytes, size_t len)
{
    return fwrite(bytes, 1, len, ctx) == len;
}

/* Whether a new file of `mode` can take its place unnoticed: not that of a device, a pipe, a link or
 * a mount. */
static bool is_replaceable(const char *file, mode_t *mode)
{
    struct path copy = path_of("%.*s", PATH_MAX, file);
    mode_t mask = umask(0);
    struct stat st;

    (void)umask(mask);
    *mode = 0666 & ~mask;
    if (lstat(file, &st) < 0)
        return errno == ENOENT;
    *mode = st.st_mode & 0777u;
    return S_ISREG(st.st_mode) && st.st_nlink == 1 && st.st_uid == geteuid() &&
           st.st_gid == getegid() && !dir_is_mount_point(file) && access(file, W_OK) == 0 &&
           access(dirname(copy.text), W_OK) == 0;
}

static int save_in_place(struct invocation *in, const char *url, const char *file)
{
    FILE *out = file == NULL ? stdout : fopen(file, "we");
    int status = out == NULL ? -1 : client_stream(in->client, url, write_piece, out);

    if (out == NULL || (file == NULL ? fflush(out) : fclose(out)) != 0) {
        (void)fprintf(stderr, "shoal: %s: %s\n", file == NULL ? "standard output" : file,
                      strerror(errno));
        return EXIT_ERROR;
    }
    return exit_of(status);
}

/* One archive of all that are named. */
static int run_save(struct invocation *in)
{
    const char *file = args_text(&in->args, "output", NULL);
    char path[PATH_MAX_LEN];
    int len = snprintf(path, sizeof(path), "/images/get");
    mode_t mode;

    for (size_t i = 0; i < in->args.count && len < (int)sizeof(path); i++) {
        len += snprintf(path + len, sizeof(path) - (size_t)len, "%cnames=%s", i == 0 ? '?' : '&',
                        in_url(in, in->args.positional[i]).text);
    }
    if (len >= (int)sizeof(path)) {
        (void)fprintf(stderr, "shoal: image save: too many names; save them in two archives\n");
        return EXIT_ERROR;
    }
    return file != NULL && is_replaceable(file, &mode)
               ? container_tar_save_as(in->client, path, file, mode)
               : save_in_place(in, path, file);
}

static int run_prune(struct invocation *in)
{
    json_auto_t *answer = NULL;
    int result =
        exit_of(call(in, "POST", NULL, &answer, "/images/prune?filters=%s",
                     args_flag(&in->args, "all") ? "%7B%22dangling%22%3A%5B%22false%22%5D%7D"
                                                 : "%7B%22dangling%22%3A%5B%22true%22%5D%7D"));

    if (result == EXIT_OK)
        (void)printf("freed %.1f MB\n", (double)number_at(answer, "SpaceReclaimed") / 1e6);
    return result;
}

const struct command image_commands[] = {
    { .name = "image build",
      .usage = "DIRECTORY",
      .help = "build an image from a Dockerfile",
      .options = image_build_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_image_build },
    { .name = "image load",
      .help = "load a `docker save` archive or an OCI image",
      .options = load_options,
      .run = run_load },
    { .name = "image send",
      .usage = "[IMAGE..]",
      .help = "send images from this machine to the node, skipping the layers that the node "
              "already has",
      .options = image_send_options,
      .max_args = ARGS_ANY,
      .run = run_image_send },
    { .name = "image import",
      .usage = "FILE [NAME]",
      .help = "create an image from a tar archive of a root file system",
      .min_args = 1,
      .max_args = 2,
      .run = run_import },
    { .name = "image ls",
      .help = "list the images of this node",
      .options = list_options,
      .run = run_list },
    { .name = "image inspect",
      .usage = "IMAGE",
      .help = "show details of an image",
      .options = inspect_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_inspect },
    { .name = "image pull",
      .usage = "IMAGE",
      .help = "fetch an image from a registry or from other nodes",
      .min_args = 1,
      .max_args = 1,
      .run = run_pull },
    { .name = "image tag",
      .usage = "IMAGE NAME",
      .help = "add a name to an image",
      .min_args = 2,
      .max_args = 2,
      .run = run_tag },
    { .name = "image save",
      .usage = "IMAGE..",
      .help = "write images to an archive that `image load` reads",
      .options = save_options,
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = run_save },
    { .name = "image prune",
      .help = "remove images without a name",
      .options = prune_options,
      .run = run_prune },
    { .name = "image rm",
      .usage = "IMAGE..",
      .help = "remove images",
      .options = remove_options,
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = run_remove },
    COMMANDS_END,
};
