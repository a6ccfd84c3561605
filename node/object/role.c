#include "node/object/role.h"

#include <string.h>

#include "node/object/policy.h"
#include "node/object/readiness.h"
#include "node/object/sidecar.h"

FIELDS_ENUM_DEFINE(access_role, ACCESS_ROLE_LIST);

bool label_is_sensitive(const char *key)
{
    static const char *const keys[] = { SIDECARS_LABEL, READINESS_CMD_LABEL, LABEL_CANARY_CHECK };

    for (size_t i = 0; i < ARRAY_LEN(keys); i++)
        if (strcmp(key, keys[i]) == 0)
            return true;
    return false;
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
