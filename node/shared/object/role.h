/* node/shared/object/role.h - A role says what a client of the API may do and see: docs/security.md. Pure. */
#ifndef NODE_SHARED_OBJECT_ROLE_H
#define NODE_SHARED_OBJECT_ROLE_H

#include "base/fields/fields.h"

/* Each of the first three roles includes those before it. 0 is no role, and includes nothing. */
#define ACCESS_ROLE_LIST(E)                                                \
    E(ACCESS_DISCOVER, 1, "discover") /* lists, inspections, events */     \
    E(ACCESS_READ, 2, "read")         /* also logs, statistics, reasons */ \
    E(ACCESS_ADMIN, 3, "admin")                                            \
    E(ACCESS_DEPLOY, 4, "deploy")   /* changes and sees some stacks */     \
    E(ACCESS_REFRESH, 5, "refresh") /* has the tags of some services checked */
FIELDS_ENUM(access_role, ACCESS_ROLE_LIST);

/* Such a role includes no other, and holds only for the scope of its grant: grant.h. */
static inline bool role_has_scope(enum access_role role)
{
    return role > ACCESS_ADMIN;
}

/* Nobody may do what names no role. */
static inline bool role_includes(enum access_role role, enum access_role needed)
{
    return needed != 0 && !role_has_scope(role) && role >= needed;
}

/* Takes out of `json`, which has the form of `type`, what the role may not see: the fields that the
 * tables mark, and the labels of label_is_sensitive(). Accepts NULL. */
void role_hide(enum access_role role, const struct fields *type, struct json_t *json);

/* Whether a label holds a command or a spec. */
bool label_is_sensitive(const char *key);

#endif /* NODE_SHARED_OBJECT_ROLE_H */
