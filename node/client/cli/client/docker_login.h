/* node/client/cli/client/docker_login.h - Reads the credentials that `docker login` has saved: in config.json, or with the
 * credential helper that it names. */
#ifndef NODE_CLIENT_CLI_CLIENT_DOCKER_LOGIN_H
#define NODE_CLIENT_CLI_CLIENT_DOCKER_LOGIN_H

#include <jansson.h>

#include "base/errmsg.h"
#include "base/sys/file.h"
#include "node/shared/options/command.h"

struct path docker_config_dir(void); /* $DOCKER_CONFIG, or ~/.docker */

/* That file, from $DOCKER_CONFIG or ~/.docker. Returns owned, or NULL. */
json_t *docker_login_read(struct errmsg *why);

/* *out is the owned value of X-Registry-Auth for the image's registry, or NULL if there is no login
 * for it.  ERR_UNAVAILABLE (the helper has failed), ERR_INVALID */
NODISCARD int docker_login_header(const json_t *config, const char *image, json_t **out,
                                  struct errmsg *why);

/* The next three return an owned header line as a JSON string, for client_set_header(); NULL: none. */

/* If --with-registry-auth is given. False: it cannot be obeyed, which has been printed. */
NODISCARD bool docker_login_for_service(const struct args *a, const char *image, json_t **out);
/* Public images need no login, so a failure is only a warning. */
json_t *docker_login_for_pull(const char *image);
json_t *docker_login_for_build(void); /* the same, for all registries */

#endif /* NODE_CLIENT_CLI_CLIENT_DOCKER_LOGIN_H */
