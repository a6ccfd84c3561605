/* Admits the requests to suspend and to resume a service. */
#include "node/manager/admission/suspend.h"

#include "base/err.h"
#include "node/manager/admission/impl.h"
#include "node/manager/orchestrator/canary.h"

int admit_service_suspend(struct admit *a, const struct service *s, bool suspends)
{
    struct service next = *s; /* borrows */

    if (service_is_job(&s->spec))
        return refuse(a, ERR_INVALID,
                      "service %s is a job, whose tasks end by themselves; wait for that, or "
                      "remove it",
                      s->spec.name);
    if (suspends && canary_is_active(s))
        return refuse(a, ERR_CONFLICT,
                      "service %s cannot be stopped while it has canaries; run `shoal service "
                      "promote` or `shoal service rollback` first",
                      s->spec.name);
    next.skips_run = next.is_suspended = suspends;
    return transaction_update(a->out, OBJECT_SERVICE, service_object(&next));
}
