/* node/manager/admission/https.h - These functions admit services that are published under host names, and their
 * proxy. */
#ifndef NODE_MANAGER_ADMISSION_HTTPS_H
#define NODE_MANAGER_ADMISSION_HTTPS_H

#include "node/manager/admission/admit.h"

/* For a service with a new spec, whose networks are IDs. With host names: checks them and attaches it
 * to the proxy's network; without them any more: detaches it. The proxy gets its configuration. */
NODISCARD int admit_https(struct admit *a, struct service *s);

/* Checks the data of a secret that the proxy uses.  ERR_INVALID  -ENOMEM */
NODISCARD int admit_https_certificate(struct admit *a, const char *secret, struct slice data);

/* Updates the proxy if its configuration is outdated; otherwise a->out stays empty. */
NODISCARD int admit_https_refresh(struct admit *a);

/* Returns 1 if `s` is the proxy, and its spec still lacks a published host name; otherwise 0.  -ENOMEM */
NODISCARD int admit_https_lacks_names(const struct store *store, const struct service *s);

#endif /* NODE_MANAGER_ADMISSION_HTTPS_H */
