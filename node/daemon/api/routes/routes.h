/* node/daemon/api/routes/routes.h - Finds the function that serves the method and path of an API request. */
#ifndef NODE_DAEMON_API_ROUTES_ROUTES_H
#define NODE_DAEMON_API_ROUTES_ROUTES_H

#include <stddef.h>

#include "node/daemon/api/http/route.h"

/* A row of the table; NULL after the last. */
const struct route *route_at(size_t index);

/* Takes "/v1.41" off the front of *path. Without one *minor is API_VERSION's.
 *   ERR_MALFORMED  no such form; ERR_UNSUPPORTED  older or newer than what is served */
int route_version(const char **path, unsigned *minor);

/* Matches `path` (without version, without leading slash) and cuts it into `args`, which point
 * into it. On false `path` is unchanged. */
bool route_match(const char *pattern, char *path, char *args[ROUTE_ARGS_MAX]);

/* NULL: none; *other_method tells whether the path exists with another method. */
const struct route *route_find(const char *method, char *path, char *args[ROUTE_ARGS_MAX],
                               bool *other_method);

/* The error message for a path of Docker's that is not supported; NULL: no such path. */
const char *route_unserved(const char *method, char *path);

#endif /* NODE_DAEMON_API_ROUTES_ROUTES_H */
