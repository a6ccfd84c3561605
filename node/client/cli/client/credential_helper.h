/* node/client/cli/client/credential_helper.h - Asks one of Docker's credential helpers for a login. */
#ifndef NODE_CLIENT_CLI_CLIENT_CREDENTIAL_HELPER_H
#define NODE_CLIENT_CLI_CLIENT_CREDENTIAL_HELPER_H

#include <jansson.h>

#include "base/attr.h"
#include "base/errmsg.h"

/* Runs docker-credential-`name`. *out is owned and has the fields of X-Registry-Auth; NULL if the helper
 * has no login for `server`.  ERR_UNAVAILABLE */
NODISCARD int credential_helper_get(const char *name, const char *server, json_t **out,
                                    struct errmsg *why);

#endif /* NODE_CLIENT_CLI_CLIENT_CREDENTIAL_HELPER_H */
