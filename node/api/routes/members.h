/* node/api/routes/members.h - The members of each request of Docker's API. */
#ifndef NODE_API_ROUTES_MEMBERS_H
#define NODE_API_ROUTES_MEMBERS_H

#include "node/api/http/members.h"

/* `method` and `pattern` of a row of routes.c: "POST", "containers/create". NULL: not Docker's */
const struct members *members_find(const char *method, const char *pattern);

#endif /* NODE_API_ROUTES_MEMBERS_H */
