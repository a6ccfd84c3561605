/* node/daemon/api/images/auth.h - Parses the credentials for a registry that clients send in the headers
 * of a request. Pure. */
#ifndef NODE_DAEMON_API_IMAGES_AUTH_H
#define NODE_DAEMON_API_IMAGES_AUTH_H

#include <jansson.h>

#include "runtime/runtime.h"

#define AUTH_HEADER_LEN_MAX (16 * 1024)

/* Reads the value of X-Registry-Auth: JSON in base64, URL-safe or not, padded or not. NULL or
 * anything else is anonymous, as with Docker. `out` borrows from the returned value (json_decref;
 * may be NULL). */
json_t *auth_parse(const char *header, struct registry_auth *out);
/* The same for X-Registry-Config, which has credentials by registry: those for the image `name`. */
json_t *auth_parse_config(const char *header, const char *name, struct registry_auth *out);

#endif /* NODE_DAEMON_API_IMAGES_AUTH_H */
