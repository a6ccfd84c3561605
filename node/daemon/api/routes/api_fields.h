/* node/daemon/api/routes/api_fields.h - Finds the table that says which fields of a Docker request are served. */
#ifndef NODE_DAEMON_API_ROUTES_API_FIELDS_H
#define NODE_DAEMON_API_ROUTES_API_FIELDS_H

#include "node/daemon/api/http/api_fields.h"

/* `method` and `pattern` of a row of routes.c: "POST", "containers/create". NULL: not Docker's */
const struct api_fields *api_fields_find(const char *method, const char *pattern);

#endif /* NODE_DAEMON_API_ROUTES_API_FIELDS_H */
