/* Docker keeps a context in contexts/meta/ID/meta.json and contexts/tls/ID, where ID is the SHA-256 of its name. */
#include "node/client/cli/client/docker_context.h"

#include <errno.h>
#include <sodium.h>

#include "node/client/cli/client/calls.h"
#include "node/client/cli/client/docker_login.h"

#define HOST_FIELD "Endpoints.docker.Host"

struct context_id {
    char text[2 * crypto_hash_sha256_BYTES + 1];
};

static struct context_id id_of(const char *name)
{
    uint8_t hash[crypto_hash_sha256_BYTES];
    struct context_id id;

    (void)crypto_hash_sha256(hash, (const uint8_t *)name, strlen(name)); /* cannot fail */
    (void)sodium_bin2hex(id.text, sizeof(id.text), hash, sizeof(hash));
    return id;
}

static json_t *read_context(const char *id)
{
    return json_load_file(
        path_of("%s/contexts/meta/%.64s/meta.json", docker_config_dir().text, id).text, 0, NULL);
}

struct path docker_context_host(const char *name)
{
    json_auto_t *context = read_context(id_of(name).text);

    return path_of("%.1024s", text_at(context, HOST_FIELD));
}

struct path docker_context_certificates(const char *name)
{
    return path_of("%s/contexts/tls/%s/docker", docker_config_dir().text, id_of(name).text);
}

struct path docker_context_current(void)
{
    json_auto_t *config = docker_login_read(&(struct errmsg){ "" });

    return path_of("%.1024s", text_at(config, "currentContext"));
}

static int add_context(void *all, UNUSED int dir_fd, const char *id)
{
    json_auto_t *context = read_context(id);

    return text_is(context, HOST_FIELD, "")
               ? 0
               : str_map_set(all, text_at(context, "Name"), text_at(context, HOST_FIELD));
}

int docker_context_list(struct str_map *out)
{
    int rc = dir_each(path_of("%s/contexts/meta", docker_config_dir().text).text, add_context, out);

    return rc == -ENOENT ? 0 : rc;
}
