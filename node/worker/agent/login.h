/* node/worker/agent/login.h - Converts the credentials for a registry between their form in the cluster's
 * objects and the form that the runtime takes. Pure. */
#ifndef NODE_WORKER_AGENT_LOGIN_H
#define NODE_WORKER_AGENT_LOGIN_H

#include "node/shared/object/image_login.h"
#include "runtime/runtime.h"

/* Borrows from `login`. */
static inline struct registry_auth login_auth(const struct image_login *login)
{
    return (struct registry_auth){ .username = str_or(login->username, NULL),
                                   .password = str_or(login->password, NULL),
                                   .identity_token = str_or(login->identity_token, NULL),
                                   .registry_token = str_or(login->registry_token, NULL) };
}

/* Whether a service's credentials may be sent for `image`: they belong to the registry of the main
 * container, and a sidecar may come from another one. */
bool login_applies(const char *main_image, const char *image);

/* Copies; *out comes empty, and is to be freed also after an error.  -ENOMEM */
NODISCARD int login_set(struct image_login *out, const struct registry_auth *auth);

#endif /* NODE_WORKER_AGENT_LOGIN_H */
