/* node/shared/https/hosts.h - A label publishes a service under host names: "app.example.com,api.example.com:8080". */
#ifndef NODE_SHARED_HTTPS_HOSTS_H
#define NODE_SHARED_HTTPS_HOSTS_H

#include "base/errmsg.h"
#include "node/shared/object/labels.h"

#define HTTPS_HOST_LEN_MAX 253

struct https_host {
    char name[HTTPS_HOST_LEN_MAX + 1]; /* in lower case */
    unsigned port;                     /* on which the tasks speak HTTP; default 80 */
};

/* Reads one entry and advances *at, which may be NULL. Returns 1, or 0 at the end.  ERR_INVALID */
NODISCARD int https_hosts_next(const char **at, struct https_host *out, struct errmsg *why);

#endif /* NODE_SHARED_HTTPS_HOSTS_H */
