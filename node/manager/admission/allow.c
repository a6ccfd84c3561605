/* This file checks the rules that say who may connect to a service. */
#include <string.h>

#include "base/err.h"
#include "node/manager/admission/impl.h"
#include "node/manager/orchestrator/service.h"
#include "node/shared/https/proxy.h"
#include "node/shared/object/allow.h"

int check_rules(struct admit *a, const struct service_spec *spec)
{
    bool has_rules = allow_mode_of(&spec->labels) != ALLOW_OFF;
    bool isolates =
        str_map_get(&spec->labels, LABEL_HTTPS_ISOLATE) != NULL && allow_isolates(&spec->labels);
    int rc = allow_check(&spec->labels, a->err);

    if (rc < 0 || (!has_rules && !isolates))
        return rc;
    if (isolates && !https_is_proxy(spec))
        return refuse(a, ERR_INVALID,
                      "label " LABEL_HTTPS_ISOLATE ": is only for the proxy; remove it");
    for (size_t i = 0; i < spec->networks.count && spec->task.networks.count == 0; i++)
        if (strcmp(str_or_empty(spec->networks.items[i].target), "host") == 0)
            rc = ERR_INVALID;
    if (rc < 0 || service_uses_host_network(spec))
        return refuse(a, ERR_INVALID,
                      "label " LABEL_ALLOW
                      " (--allow): cannot be combined with the network `host`");
    return 0;
}
