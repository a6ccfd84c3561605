/* node/api/routes/members.h - Finds the table that says which fields of a Docker request are served. */
#ifndef NODE_API_ROUTES_MEMBERS_H
#define NODE_API_ROUTES_MEMBERS_H

#include "node/api/http/members.h"

/* `method` and `pattern` of a row of routes.c: "POST", "containers/create". NULL: not Docker's */
const struct members *members_find(const char *method, const char *pattern);

#endif /* NODE_API_ROUTES_MEMBERS_H */
