/* runtime/calls/credentials.h - Copies the credentials for a registry, so that a call of the
 * runtime has its own, and wipes them afterwards. */
#ifndef RUNTIME_CALLS_CREDENTIALS_H
#define RUNTIME_CALLS_CREDENTIALS_H

#include "base/attr.h"
#include "runtime/runtime.h"

struct credentials {
    char *username, *password, *identity_token, *registry_token; /* NULL = none */
};

/* `auth` may be NULL. What was copied before an error is to be wiped, too.  -ENOMEM */
NODISCARD int credentials_copy(struct credentials *c, const struct registry_auth *auth);
void credentials_wipe(struct credentials *c);
struct registry_auth credentials_auth(const struct credentials *c); /* borrows */

#endif /* RUNTIME_CALLS_CREDENTIALS_H */
