/* node/api/members_table.h - The members of each request of Docker's API. */
#ifndef NODE_API_MEMBERS_TABLE_H
#define NODE_API_MEMBERS_TABLE_H

#include "node/api/members.h"

/* `method` and `pattern` of a row of route.c: "POST", "containers/create". NULL: not Docker's */
const struct members *members_find(const char *method, const char *pattern);

#endif /* NODE_API_MEMBERS_TABLE_H */
