/* This file takes out of an answer what a client's role may not see. */
#include "node/shared/object/role.h"

#include "node/shared/object/labels.h"

FIELDS_ENUM_DEFINE(access_role, ACCESS_ROLE_LIST);

bool label_is_sensitive(const char *key)
{
    const struct label_def *d = label_find(key, LABEL_ANYWHERE);

    return d != NULL && d->is_sensitive;
}

void role_hide(enum access_role role, const struct fields *type, struct json_t *json)
{
    struct fields_hiding hiding = { .marks = FIELD_IS_SECRET | FIELD_IS_SENSITIVE,
                                    .hides_key = label_is_sensitive };

    if (role_includes(role, ACCESS_ADMIN))
        return;
    if (!role_includes(role, ACCESS_READ))
        hiding.marks |= FIELD_IS_DIAGNOSTIC;
    fields_hide(type, &hiding, json);
}
