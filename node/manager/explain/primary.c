/* This file tells where the name of a service with a primary check leads. Each node decides that for
 * itself, in backend_is_barred(). */
#include <inttypes.h>
#include <stdio.h>

#include "node/manager/explain/impl.h"
#include "node/manager/plan/leave.h"
#include "node/manager/plan/nodes.h"
#include "node/shared/object/readiness.h"

#define TASK_TEXT_MAX 400

static const char *describe(struct explainer *e, const struct task *t, char out[TASK_TEXT_MAX])
{
    const char *node = explain_node_name(plan_get_node(&e->p, &t->node_id));

    if (t->slot == 0)
        (void)snprintf(out, TASK_TEXT_MAX, "the task on %s", node);
    else
        (void)snprintf(out, TASK_TEXT_MAX, "%s.%" PRIu64 " on %s", e->s->spec.name, t->slot, node);
    return out;
}

void explain_primary(struct explainer *e)
{
    const struct task *first = NULL, *last = NULL;
    char one[TASK_TEXT_MAX], other[TASK_TEXT_MAX];
    size_t primaries = 0, replicas = 0, unchecked = 0;

    for (size_t i = 0; i < e->tasks.count; i++) {
        const struct task *t = e->tasks.items[i];

        if (!task_is_live(t) || !task_is_ready(t) || task_is_dead(&e->p, t))
            continue;
        if (t->status.primary) {
            first = first == NULL ? t : first;
            last = t;
            primaries++;
        } else if (primary_check_is_used(&t->spec)) {
            replicas++;
        } else {
            unchecked++; /* of another spec: it serves while there is no primary */
        }
    }
    if (first != last)
        explain_reason(
            e, WHY_SEVERAL_PRIMARIES,
            "connections are refused: the primary check passes in %zu tasks, %s%s and %s",
            primaries, primaries > 2 ? "among them " : "", describe(e, first, one),
            describe(e, last, other));
    else if (replicas > 0 && primaries + unchecked == 0)
        explain_reason(e, WHY_NO_PRIMARY,
                       "connections are refused: the primary check passes in no ready task");
    if (first != NULL && first == last)
        explain_reason(e, WHY_PRIMARY, "the primary is %s", describe(e, first, one));
}
