/* node/cli/client/docker_login.h - The credentials that `docker login` has saved in config.json. */
#ifndef NODE_CLI_CLIENT_DOCKER_LOGIN_H
#define NODE_CLI_CLIENT_DOCKER_LOGIN_H

#include <jansson.h>

#include "base/fault.h"

/* That file, from $DOCKER_CONFIG or ~/.docker. Returns owned, or NULL. */
json_t *docker_login_read(struct fault *why);

/* *out is the owned value of X-Registry-Auth for the image's registry, or NULL if the file has no login
 * for it. Pure.  ERR_UNSUPPORTED (a credential helper has it), ERR_INVALID */
NODISCARD int docker_login_header(const json_t *config, const char *image, json_t **out,
                                  struct fault *why);

#endif /* NODE_CLI_CLIENT_DOCKER_LOGIN_H */
