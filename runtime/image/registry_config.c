#include "runtime/image/registry_config.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/sys/text_file.h"
#include "base/text/parse.h"
#include "base/text/reference.h"

#define CONFIG_BYTES_MAX       (1 * MIB)
#define ROOTS_BYTES_MAX        (4 * MIB)
#define CERTIFICATES_DIRECTORY "/etc/docker/certs.d"

FIELDS_DEFINE(registry_proxies, REGISTRY_PROXIES_FIELDS);
FIELDS_DEFINE(registry_serve, REGISTRY_SERVE_FIELDS);
FIELDS_DEFINE(registry_config, REGISTRY_CONFIG_FIELDS);

static int check_mirrors(const char *path, const struct registry_config *c, struct errmsg *f)
{
    for (size_t i = 0; i < c->mirrors.count; i++)
        if (strncmp(c->mirrors.items[i], "https://", 8) != 0 &&
            strncmp(c->mirrors.items[i], "http://", 7) != 0)
            return errmsg_set(f, ERR_INVALID,
                              "%s: registry-mirrors[%zu] \"%.200s\": must begin with https:// or "
                              "http://",
                              path, i, c->mirrors.items[i]);
    return 0;
}

static bool is_blank(struct slice text)
{
    while (text.len > 0 && isspace(text.ptr[text.len - 1]))
        text.len--;
    return text.len == 0;
}

int registry_config_read(const char *path, struct registry_config *out, struct errmsg *f)
{
    struct errmsg error;
    struct buf text;
    int rc;

    *out = (struct registry_config){ 0 };
    if (path == NULL)
        return 0;
    buf_init(&text, CONFIG_BYTES_MAX);
    rc = text_file_read(path, &text, f);
    if (rc == -ENOENT || (rc == 0 && is_blank(buf_slice(&text)))) { /* as with daemon.json */
        buf_deinit(&text);
        return 0;
    }
    if (rc == 0) {
        rc = fields_from_json_text(&registry_config_type, buf_slice(&text), FIELDS_JSON_STRICT, out,
                                   &error);
        if (rc < 0)
            rc = errmsg_set(f, rc == -ENOMEM ? rc : ERR_INVALID, "%s: %s", path,
                            rc == -ENOMEM ? err_text(rc) : error.text);
        else
            rc = check_mirrors(path, out, f);
        if (rc == ERR_INVALID)
            fields_deinit(&registry_config_type, out);
    }
    buf_deinit(&text);
    return rc;
}

/* --- Insecure registries */

/* "10.1.2.3:5000" and "10.0.0.0/8"; names are not looked up. */
static bool is_in_range(const char *host, const char *range)
{
    char address[64], network[64];
    const char *slash = strchr(range, '/');
    struct in_addr a, n;
    int64_t bits;

    if (slash == NULL)
        return false;
    (void)snprintf(address, sizeof(address), "%.*s", (int)MIN(strcspn(host, ":"), (size_t)63),
                   host);
    (void)snprintf(network, sizeof(network), "%.*s", (int)MIN(slash - range, 63), range);
    if (!parse_int(slash + 1, 0, 32, &bits) || inet_pton(AF_INET, address, &a) != 1 ||
        inet_pton(AF_INET, network, &n) != 1)
        return false;
    return bits == 0 || ((ntohl(a.s_addr) ^ ntohl(n.s_addr)) >> (32 - bits)) == 0;
}

bool registry_is_insecure(const struct registry_config *config, const char *host)
{
    if (reference_is_local(host))
        return true;
    for (size_t i = 0; i < config->insecure.count; i++)
        if (strcmp(config->insecure.items[i], host) == 0 ||
            is_in_range(host, config->insecure.items[i]))
            return true;
    return false;
}

/* --- Certificates */

void registry_certificates_deinit(struct registry_certificates *c)
{
    buf_deinit(&c->roots);
}

static bool has_ending(const char *name, const char *ending)
{
    size_t len = strlen(name), end_len = strlen(ending);

    return len > end_len && strcmp(name + len - end_len, ending) == 0;
}

static int take_client(struct registry_certificates *c, const char *path, struct errmsg *f)
{
    (void)snprintf(c->client, sizeof(c->client), "%s", path);
    (void)snprintf(c->key, sizeof(c->key), "%.*s.key", (int)(strlen(path) - strlen(".cert")), path);
    return access(c->key, R_OK) < 0
               ? errmsg_set(f, ERR_INVALID, "certificate %s: needs its key in %s", path, c->key)
               : 0;
}

static int take_file(struct registry_certificates *c, const char *directory, const char *name,
                     struct errmsg *f)
{
    char path[sizeof(c->client)];
    int rc = 0;

    if (snprintf(path, sizeof(path), "%s/%s", directory, name) >= (int)sizeof(path) - 1)
        return 0;
    if (has_ending(name, ".crt")) {
        struct buf text;

        buf_init(&text, ROOTS_BYTES_MAX);
        rc = file_read(AT_FDCWD, path, &text);
        if (rc == 0)
            rc = buf_append_slice(&c->roots, buf_slice(&text));
        if (rc == 0)
            rc = buf_append_byte(&c->roots, '\n');
        buf_deinit(&text);
        return rc < 0 ? errmsg_system(f, rc, "certificate %s", path) : 0;
    }
    return has_ending(name, ".cert") && c->client[0] == '\0' ? take_client(c, path, f) : 0;
}

int registry_certificates_read(const struct registry_config *config, const char *host,
                               struct registry_certificates *out, struct errmsg *f)
{
    const char *top = str_or(config->certificates, CERTIFICATES_DIRECTORY);
    const struct dirent *entry;
    char directory[1400];
    DIR *dir;
    int rc = 0;

    *out = (struct registry_certificates){ .client = "" };
    buf_init(&out->roots, ROOTS_BYTES_MAX);
    (void)snprintf(directory, sizeof(directory), "%s/%s", top, host);
    dir = opendir(directory);
    if (dir == NULL)
        return errno == ENOENT || errno == ENOTDIR ? 0 : errmsg_system(f, -errno, "%s", directory);
    while (rc == 0 && (entry = readdir(dir)) != NULL)
        rc = take_file(out, directory, entry->d_name, f);
    (void)closedir(dir); /* was only read */
    if (rc < 0)
        registry_certificates_deinit(out);
    return rc;
}
