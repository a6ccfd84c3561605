/* node/client/stack/build/request.c - Asks a node to build one image of a stack. The context is packed
 * into a temporary file first, so that no image is built from a part of it. */
#include "node/client/stack/build/request.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "node/client/cli/client/docker_login.h"

#define QUERY_LEN_MAX 8000 /* the client's URLs hold 8192 bytes */

static void put_parameter(struct client *client, const char *name, const json_t *value,
                          struct buf *path)
{
    char *dumped = json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY);
    const char *text = json_is_string(value) ? json_string_value(value) : dumped;
    char *escaped = text == NULL ? NULL : client_escape(client, text);

    if (escaped == NULL)
        path->error = -ENOMEM;
    else
        buf_putf(path, "&%s=%s", name, escaped);
    free(escaped);
    free(dumped);
}

static bool write_path(struct client *client, const json_t *query, const char *image,
                       struct buf *path)
{
    buf_putf(path, "/build?dockerfile=" CONTEXT_DOCKERFILE "&t=%s", image);
    EACH_FIELD (m, query) {
        EACH_ITEM (item, m.value)
            put_parameter(client, m.key, item.value, path);
        if (!json_is_array(m.value))
            put_parameter(client, m.key, m.value, path);
    }
    buf_put_byte(path, 0);
    return buf_error(path) == 0 ||
           stack_report("the settings of `build` are longer than %d bytes; move long `args` into "
                        "files of the context",
                        QUERY_LEN_MAX);
}

static bool pack(const struct context *c, const char *image, int fd)
{
    struct fingerprint packed;
    struct errmsg why;

    if (context_read(c, fd, &packed, &why) < 0)
        return stack_report("%s", why.text);
    if (strcmp(packed.text, strrchr(image, ':') + 1) != 0)
        return stack_report("the build context %s changed during the deploy; deploy again, and add "
                            "files that keep changing to .dockerignore",
                            c->dir);
    return lseek(fd, 0, SEEK_SET) == 0 || stack_report("temporary file: %s", strerror(errno));
}

static bool upload(struct client *client, const char *path, int fd)
{
    json_auto_t *logins = docker_login_for_build();
    int status;

    client_set_header(client, json_string_value(logins));
    status = client_upload(client, path, fd, "Content-Type: application/x-tar");
    client_set_header(client, NULL);
    return exit_of(status) == EXIT_OK;
}

bool build_request(struct stack_api *api, const struct context *c, const json_t *query,
                   const char *image)
{
    FILE *tar = tmpfile();
    struct buf path;
    bool is_good;

    if (tar == NULL)
        return stack_report("cannot create a temporary file: %s", strerror(errno));
    buf_init(&path, QUERY_LEN_MAX);
    is_good = write_path(api->client, query, image, &path) && pack(c, image, fileno(tar)) &&
              upload(api->client, (const char *)path.ptr, fileno(tar));
    buf_deinit(&path);
    (void)fclose(tar); /* deletes it */
    return is_good;
}

bool build_request_quietly(struct stack_api *api, int tar_fd, const char *image, bool is_used_once)
{
    return lseek(tar_fd, 0, SEEK_SET) == 0 &&
           exit_of(client_upload_quietly(api->client,
                                         path_of("/build?dockerfile=" CONTEXT_DOCKERFILE "&t=%s%s",
                                                 image, is_used_once ? "&nocache=1" : "")
                                             .text,
                                         tar_fd, "Content-Type: application/x-tar")) == EXIT_OK;
}

bool build_share(struct stack_api *api, const char *image, const json_t *digest)
{
    /* A 503 answer normally means that the cluster is briefly unavailable, and `api` would retry.
     * Here it means that no other manager has fetched the image, which only deserves a warning. So
     * use a fresh struct stack_api, which does not retry. */
    struct stack_api once = { .client = api->client };
    json_auto_t *pinned = json_sprintf("%s@%s", image, text_at(digest, ""));
    int status = stack_api_try(&once, "POST", "images", text_at(pinned, ""), "/share", NULL, NULL);

    if (status >= 400)
        (void)stack_report(
            "warning: image %s may exist on only one node, and would be lost if that node were "
            "lost. The image could not be copied to other nodes: %s",
            image, once.why);
    return status >= 0;
}
