/* runtime/image/registry_config.h - Reads the settings by which this host reaches registries.
 * docs/guides/registries.md is the manual.
 *
 * One JSON file, with the names that Docker's daemon.json has, read for every pull: changes count at
 * once. Certificates are where Docker has them, in <certificates>/HOST[:PORT]/. */
#ifndef RUNTIME_IMAGE_REGISTRY_CONFIG_H
#define RUNTIME_IMAGE_REGISTRY_CONFIG_H

#include "base/buf.h"
#include "base/errmsg.h"
#include "base/fields/fields.h"

#define REGISTRY_MIRRORS_MAX 8

#define REGISTRY_PROXIES_FIELDS(X, S)                       \
    X(S, 1, STR, LEN(1024), http, "http-proxy", OPTIONAL)   \
    X(S, 2, STR, LEN(1024), https, "https-proxy", OPTIONAL) \
    X(S, 3, STR, LEN(4096), except, "no-proxy", OPTIONAL)
FIELDS_STRUCT(registry_proxies, REGISTRY_PROXIES_FIELDS);

/* The built-in registry. All but `listen` and `anonymous` are paths. */
#define REGISTRY_SERVE_FIELDS(X, S)                               \
    X(S, 1, STR, LEN(64), listen, "listen", OPTIONAL)             \
    X(S, 2, STR, LEN(1024), htpasswd, "htpasswd", OPTIONAL)       \
    X(S, 3, BOOL, ANY, anonymous, "anonymous", OPTIONAL)          \
    X(S, 4, STR, LEN(1024), certificate, "certificate", OPTIONAL) \
    X(S, 5, STR, LEN(1024), key, "key", OPTIONAL)
FIELDS_STRUCT(registry_serve, REGISTRY_SERVE_FIELDS);

#define REGISTRY_CONFIG_FIELDS(X, S)                                                      \
    X(S, 1, LIST_STR, COUNT(256), insecure, "insecure-registries", OPTIONAL)              \
    X(S, 2, LIST_STR, COUNT(REGISTRY_MIRRORS_MAX), mirrors, "registry-mirrors", OPTIONAL) \
    X(S, 3, OPT, registry_proxies, proxies, "proxies", OPTIONAL)                          \
    X(S, 4, STR, LEN(1024), certificates, "certificates", OPTIONAL)                       \
    X(S, 5, OPT, registry_serve, serve, "serve", OPTIONAL)
FIELDS_STRUCT(registry_config, REGISTRY_CONFIG_FIELDS);

/* A file that does not exist is an empty one; `path` may be NULL. *out is the caller's to
 * fields_deinit(&registry_config_type).  ERR_INVALID (names the mistake), errno */
NODISCARD int registry_config_read(const char *path, struct registry_config *out, struct errmsg *f);

/* Whether `host` ("registry.lan:5000") may be used without a certificate that can be verified, or in
 * plain HTTP: it is listed, in a listed range of addresses, or loopback. */
bool registry_is_insecure(const struct registry_config *config, const char *host);

/* What the directory of certificates has for a host. */
struct registry_certificates {
    struct buf roots;             /* all *.crt, PEM, in addition to the system's; empty = none */
    char client[1280], key[1280]; /* paths of the first *.cert and its *.key; "" = none */
};
void registry_certificates_deinit(struct registry_certificates *c);
/*   ERR_INVALID (a certificate without a key), errno of reading */
NODISCARD int registry_certificates_read(const struct registry_config *config, const char *host,
                                         struct registry_certificates *out, struct errmsg *f);

#endif /* RUNTIME_IMAGE_REGISTRY_CONFIG_H */
