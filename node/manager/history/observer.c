/* Records in the history what has changed in the cluster, and decides which of those records are
 * sent to which receivers. outbox.c decides when they are sent. step.h lists the parts.
 *
 * Terms:
 *   - A finding is a problem that `shoal doctor` would report now. Its code and its subject
 *     identify it.
 *   - A notice is one record of the history. It says that a finding began or ended, or records an
 *     event: an operation ended, a task failed, a node went down or became ready, or the leader
 *     changed.
 *   - An incident is the loss of a node, from its beginning to the node's return.
 *   - A notice is owed to a receiver until it has been delivered there.
 *   - A notice's mark is a number that distinguishes its event from the next event of the same code
 *     and subject.
 *   - The horizon is the time before which events are ignored. The notice of an older event may
 *     have been dropped from the history, and the event would then be recorded again.
 *
 * Invariants:
 *   - Each step compares the present state with the newest notices. So repeating a step records
 *     nothing twice, and a new leader records what its predecessor has missed.
 *   - Only findings, incidents, failovers and failed operations are sent. All other notices are only
 *     recorded. */
#include "node/manager/history/observer.h"

#include <string.h>

#include "base/collections/omap_records.h"
#include "node/manager/explain/node_report.h"
#include "node/manager/history/step.h"
#include "node/manager/operations/operations.h"
#include "node/manager/plan/nodes.h"

bool notice_is_sent_by(const struct notice *n, const struct id *self, bool leads)
{
    return strcmp(n->code, enum_text(&finding_kind_names, FINDING_NO_LEADER)) == 0
               ? id_equal(&n->subject, self)
               : leads;
}

/* Collects the findings that `shoal doctor` reports, and the list of operations. That list has only
 * what a user with the role `read` may see, because such a user may see the whole history. */
int observer_collect(const struct observer *o, struct health_view view, struct observation *seen,
                     struct cluster_health *health)
{
    struct operation_list all = { 0 };
    int rc;

    view.is_unlimited = true;
    seen->health = health;
    rc = health_check(seen->store, &view, seen->now, health);
    if (rc == 0)
        rc = operations_list(seen->store, seen->now, ACCESS_ADMIN, &all);
    if (rc == 0)
        rc = health_check_operations(seen->store, seen->now, &all, health);
    operations_deinit(&all);
    if (rc < 0)
        return rc;
    crashes_check(seen->store, o->history, seen->now, health);
    seen->reported_from = health->findings.count;
    rc = survey_check(seen->survey, health);
    seen->reported_to = health->findings.count;
    return rc < 0 ? rc : operations_list(seen->store, seen->now, ACCESS_READ, &seen->operations);
}

static void note_leader(const struct step *s)
{
    const struct node *self = store_node(s->seen->store, &s->seen->self);
    struct event e = { NOTICE_LEADER, NOTICE_LEADER, .at = s->seen->now };
    const struct notice *last = history_newest(s->o->history, e.code, &e.subject);

    errmsg_set(&e.message, 0, "manager %.256s is the leader",
               self == NULL ? s->seen->self.text : node_name(self));
    if (last == NULL || strcmp(last->message, e.message.text) != 0)
        step_record(s, &e);
}

/* The horizon is normally 24 hours ago. A full history drops its oldest notices, so the horizon
 * then advances to the middle of the history, where notices are not about to be dropped. */
static wall_ns horizon_of(const struct history *h, wall_ns now)
{
    return MAX(now - HOURS(24), h->notices.count < NOTICES_MAX
                                    ? 0
                                    : MIN((wall_ns)h->notices.items[NOTICES_MAX / 2].order, now));
}

void observer_step(struct observer *o, const struct observation *seen)
{
    const struct step s = { o, seen, horizon_of(o->history, seen->now) };
    struct store_iter it;

    o->is_waiting = false;
    if (seen->leads) {
        note_leader(&s);
        STORE_EACH (&it, seen->store, OBJECT_NODE, struct node, n)
            incidents_note(&s, n);
        STORE_EACH (&it, seen->store, OBJECT_SERVICE, struct service, service)
            crashes_note_tasks(&s, service);
        for (size_t i = 0; seen->survey != NULL && i < seen->survey->probes.count; i++)
            crashes_note_containers(&s, &seen->survey->probes.items[i]);
        results_note(&s);
    }
    problems_note(&s);
    history_expire(o->history, seen->now);
}

void observer_deinit(struct observer *o)
{
    omap_free_records(&o->waiting);
}
