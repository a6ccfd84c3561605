/* This file checks the rules that say who may connect to a service. */
#include <string.h>

#include "base/err.h"
#include "node/manager/admission/impl.h"
#include "node/manager/orchestrator/allow.h"
#include "node/manager/orchestrator/service.h"
#include "node/manager/plan/nodes.h"
#include "node/shared/https/proxy.h"
#include "node/shared/object/allow.h"
#include "node/shared/object/capability.h"

/* Of the tasks of `service`, unless that is NULL, and those on `network`, likewise. */
static int check_nodes_enforce(struct admit *a, const struct id *service, const struct id *network)
{
    struct store_iter nodes, tasks;

    STORE_EACH (&nodes, a->store, OBJECT_NODE, struct node, n) {
        if (node_has(&n->description, CAPABILITY_NETWORK_RULES))
            continue;
        STORE_EACH_OF_NODE (&tasks, a->store, &n->id, t)
            if (t->status.state >= TASK_ASSIGNED && !task_state_is_terminal(t->status.state) &&
                task_is_live(t) &&
                ((service != NULL && id_equal(&t->service_id, service)) ||
                 allow_uses_network(&t->spec, network)))
                return refuse(a, ERR_INVALID,
                              "service %s has a task on node %s, whose version cannot enforce "
                              "network rules; upgrade or drain that node first",
                              t->service_name, node_name(n));
    }
    return 0;
}

int check_rules(struct admit *a, const struct service_spec *spec, const struct id *self)
{
    const struct object *network = store_find_name(a->store, OBJECT_NETWORK, HTTPS_PROXY);
    bool has_rules = allow_mode_of(&spec->labels) != ALLOW_OFF;
    bool isolates = allow_isolates(&spec->labels);
    int rc = allow_check(&spec->labels, a->err);

    if (rc < 0 || (!has_rules && !isolates))
        return rc;
    if (isolates && !https_is_proxy(spec))
        return refuse(a, ERR_INVALID,
                      "label " LABEL_HTTPS_ISOLATE
                      ": is only for the proxy; run `shoal https enable --isolate`");
    for (size_t i = 0; i < spec->networks.count && spec->task.networks.count == 0; i++)
        if (strcmp(str_or_empty(spec->networks.items[i].target), "host") == 0)
            rc = ERR_INVALID;
    if (rc < 0 || service_uses_host_network(spec))
        return refuse(a, ERR_INVALID,
                      "label " LABEL_ALLOW
                      " (--allow): cannot be combined with the network `host`");
    rc = check_managers_have(a, CAPABILITY_NETWORK_RULES, "network rules");
    return rc < 0 ? rc
                  : check_nodes_enforce(a, has_rules ? self : NULL,
                                        isolates && network != NULL ? &network->id : NULL);
}
