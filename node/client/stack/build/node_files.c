/* Reads a bind mount out of the container of a stopped task, and builds an image of its files. */
#include "node/client/stack/build/node_files.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/text/cluster_registry.h"
#include "node/client/stack/build/path_images.h"
#include "node/client/stack/build/request.h"
#include "node/client/stack/plan/progress.h"

struct download {
    int fd, err;
    uint64_t bytes;
};

static bool keep_piece(void *ctx, const uint8_t *bytes, size_t len)
{
    struct download *d = ctx;

    d->bytes += len;
    d->err =
        d->bytes > PATH_BYTES_MAX ? ERR_TOO_LARGE : file_write_all(d->fd, slice_of(bytes, len));
    return d->err == 0;
}

static bool download(struct stack_api *api, const json_t *from, struct download *d)
{
    char url[2 * PATH_MAX_LEN];
    int status;

    (void)snprintf(
        url, sizeof(url), "/containers/%s/archive?path=%s", text_at(from, "Task"),
        in_url(&(struct invocation){ .client = api->client }, text_at(from, "Target")).text);
    status = client_stream(api->client, url, keep_piece, d);
    if (d->err == ERR_TOO_LARGE)
        return stack_report("%s has more than %d GiB, which is too much to copy with a deploy",
                            text_at(from, "Source"), (int)(PATH_BYTES_MAX / GIB));
    if (d->err < 0)
        return stack_report("cannot write a temporary file in $TMPDIR (by default /var/tmp): %s",
                            err_text(d->err));
    return exit_of(status) == EXIT_OK;
}

static bool build_image(struct stack_api *api, const char *repository, int fd, int context,
                        json_t *root)
{
    json_auto_t *name = NULL, *digest = NULL;
    struct fingerprint packed;
    struct errmsg why;

    if (context_read_archive(fd, at(root, "Name") != NULL, context, &packed, &why) < 0)
        return stack_report("%s", why.text);
    name = json_sprintf("%s:%s", repository, packed.text);
    if (!build_request_quietly(api, context, text_at(name, ""), /*is_used_once=*/false))
        return false;
    if ((digest = stack_api_digest(api, text_at(name, ""))) == NULL)
        return stack_report("%s", api->why);
    spec_put(root, "Image", json_sprintf("%s@%s", text_at(name, ""), text_at(digest, "")));
    return build_share(api, text_at(name, ""), digest);
}

static bool fetch(struct stack_api *api, const char *repository, json_t *root)
{
    FILE *archive = stack_open_scratch_file(), *context = stack_open_scratch_file();
    struct download d = { .fd = archive == NULL ? -1 : fileno(archive) };
    const bool is_good = archive == NULL || context == NULL
                             ? stack_report("cannot create a temporary file: %s", strerror(errno))
                             : download(api, at(root, "From"), &d) &&
                                   build_image(api, repository, d.fd, fileno(context), root);

    spec_put(root, "Bytes",
             d.bytes < MIB ? NULL : json_integer((json_int_t)(d.bytes - d.bytes % MIB)));
    spec_put(root, "HasFiles", json_true());
    if (archive != NULL)
        (void)fclose(archive); /* deletes it */
    if (context != NULL)
        (void)fclose(context);
    return is_good;
}

bool stack_fetch_paths(struct stack_api *api, const char *stack, json_t *roots)
{
    const struct cluster_repository repository =
        cluster_repository_of(path_of("%s" PROJECT_FILES_SUFFIX, stack).text);

    EACH_FIELD (root, roots) {
        if (at(root.value, "From") == NULL)
            continue;
        stack_say(text_at(root.value, "Path"), "copying from its node");
        if (!fetch(api, repository.text, root.value))
            return stack_report(
                "cannot copy %s on node %s into a new volume, so service %s stays as it was",
                text_at(root.value, "From.Source"), text_at(root.value, "From.Node"),
                text_at(root.value, "From.Service"));
    }
    return true;
}
