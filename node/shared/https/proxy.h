/* node/shared/https/proxy.h - The cluster's HTTPS proxy is an ordinary global service that runs Caddy.
 *
 * Its spec holds all settings: two labels for ACME, a config with the ACME server's CA, a secret for
 * each provided certificate. Managers derive Caddy's configuration and put it into a variable. */
#ifndef NODE_SHARED_HTTPS_PROXY_H
#define NODE_SHARED_HTTPS_PROXY_H

#include <jansson.h>

#include "node/shared/https/served.h"
#include "node/shared/object/labels.h"
#include "node/shared/object/service.h"

#define HTTPS_VARIABLE     "SHOAL_HTTPS_CONFIG"
#define HTTPS_KEY_VARIABLE "SHOAL_HTTPS_KEY" /* with it, tasks get each other's certificates */
#define HTTPS_RESTORED_VARIABLE \
    "SHOAL_HTTPS_RESTORED" /* holds the certificates restored from backups, in export.sh's format */
#define HTTPS_KEY_LEN 32

bool https_is_proxy(const struct service_spec *spec);

/* The spec of a new proxy, as the API's JSON. Returns owned; NULL: no memory. */
json_t *https_proxy_spec(void);

/* Gives a spec, also one of an earlier version, today's command and health check, and this random key
 * unless it has one.  -ENOMEM */
NODISCARD int https_proxy_renew(json_t *spec, const uint8_t key[HTTPS_KEY_LEN]);

/* The value of a variable; borrowed. NULL: it is not set. */
const char *https_proxy_setting(const struct str_list *env, const char *variable);

/* Appends the host names of a task with these variables, of any version.  -ENOMEM */
NODISCARD int https_proxy_hosts(const struct str_list *env, struct str_list *out);

/* "SHOAL_HTTPS_CONFIG={..}". `routes` maps host names to "SERVICE:PORT". Returns an owned string; NULL:
 * no memory. */
json_t *https_proxy_variable(const struct service_spec *proxy, const struct str_map *routes);

#endif /* NODE_SHARED_HTTPS_PROXY_H */
