/* It is no refusal, since a node may get the option while the task waits. */
#include "node/manager/explain/denied.h"

#include "node/shared/object/host_access.h"

int denied_warn(const struct store *s, const struct service_spec *spec, struct str_list *out)
{
    char option[ALLOW_OPTION_MAX] = "";
    struct store_iter it;
    struct errmsg text;

    if (!host_access_is_used(&spec->task))
        return 0;
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (!host_access_is_denied(&spec->task, &n->description, option))
            return 0;
    errmsg_set(&text, 0,
               "no node allows what the service asks of its host, so its tasks will wait; give the "
               "daemons of the nodes that are to run it the option %s",
               option);
    return str_list_append(out, text.text);
}
