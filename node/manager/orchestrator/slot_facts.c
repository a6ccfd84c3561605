/* Finds out what a slot needs by running the reconcilers on it without allowing them a step. So the rules
 * for acting and for waking exist only once. */
#include "node/manager/orchestrator/slot_facts.h"

#include <errno.h>

#include "base/collections/omap_records.h"
#include "node/manager/orchestrator/allow.h"
#include "node/manager/orchestrator/replace.h"
#include "node/manager/orchestrator/writers.h"
#include "node/manager/plan/nodes.h"

const struct other_slots *other_slots_of(const struct plan *p)
{
    static const struct other_slots none;

    return p->focus == NULL ? &none : p->focus->others;
}

static struct node_tally *tally_of(struct plan *p, struct omap *tallies, const struct id *node)
{
    struct node_tally *tally = omap_open_record(tallies, id_slice(node), sizeof(*tally));

    if (tally == NULL)
        p->err = -ENOMEM;
    return tally;
}

/* Another node's report may turn the folder of a single replica into a share. */
static bool may_need_lease(struct plan *p, const struct service *s, const struct task *t)
{
    return t->lease.guards_share || t->lease.is_held ||
           (service_replicas(&s->spec) <= 1 ? replace_keeps_data(p, &t->spec)
                                            : writers_own_share(p, t) != OWN_SHARE_NONE);
}

static enum slot_need need_of_task(struct plan *p, const struct service *s, const struct task *t)
{
    /* Whether a task that has exited with 0 has failed depends on how long the old tasks ran. */
    if (t->volumes.count > 0 ||
        (t->status.state == TASK_COMPLETE && (update_is_running(s) || outcome_is_open(s))))
        return SLOT_NEEDS_FULL_PASS;
    if (!task_state_is_terminal(t->status.state) &&
        (allow_concerns_task(p->store, t) || may_need_lease(p, s, t) ||
         node_is_unconfirmed(plan_get_node(p, &t->node_id))))
        return SLOT_NEEDS_FULL_PASS;
    return schedule_needs_task(p, t) ? SLOT_NEEDS_EACH_PASS : SLOT_NEEDS_NOTHING;
}

static void add_tasks(struct plan *p, const struct service *s, struct omap *tallies,
                      struct slot_facts *f)
{
    const struct tasks_view tasks = plan_tasks_in_focus(p, &s->id);
    size_t running = 0;

    for (size_t i = 0; i < tasks.count; i++) {
        const struct task *t = tasks.items[i];
        const enum slot_need need = need_of_task(p, s, t);

        f->need = MAX(f->need, need);
        if (t->attachments.count > 0) {
            f->routed_index = MAX(f->routed_index, t->version.index);
            f->routed_until = MAX(f->routed_until, task_awaits_routing_until(t));
        }
        if (!task_is_live(t) || task_state_is_terminal(t->status.state) || id_is_none(&t->node_id))
            continue;
        if (running == ARRAY_LEN(f->runs_on))
            f->need = SLOT_NEEDS_FULL_PASS;
        else
            f->runs_on[running++] = tally_of(p, tallies, &t->node_id);
    }
}

/* Returns whether the slot's open replacement can only go on or succeed. If it could return to its old task,
 * or if its new task were outdated, the pass itself would change which slots are dirty. Replacements with
 * another cause than an update or a lost node share a limit with the other slots. */
static bool is_plain_replacement(struct plan *p, const struct service *s, const struct slot *slot,
                                 bool is_dirty)
{
    const struct replacement r = replace_state(p, s, slot);

    return !is_dirty && (r.cause == REPLACE_UPDATE || r.cause == REPLACE_LOST) &&
           (r.outcome == REPLACE_OPEN || r.outcome == REPLACE_DONE);
}

static void add_live_task(struct plan *p, const struct service *s, const struct slots *one,
                          struct omap *tallies, struct slot_facts *f)
{
    const struct slot *slot = one->items;
    const struct task *t = plan_get_task(p, &slot->live);
    struct id node;

    f->has_live = true;
    f->is_dirty = update_is_dirty(s, t, plan_get_node(p, &t->node_id));
    f->is_unready = task_is_unready(t);
    f->prepull = prepull_role_of(p, s, slot, &node);
    if (f->prepull != PREPULL_NONE)
        f->pulls_on = tally_of(p, tallies, &node);
    if (f->prepull == PREPULL_IRREGULAR || migrate_is_due(p, s, one) ||
        (f->is_dirty && task_is_primary(p, t)) ||
        (!id_is_none(&slot->older) && !is_plain_replacement(p, s, slot, f->is_dirty)))
        f->need = SLOT_NEEDS_FULL_PASS;
}

/* Runs the reconcilers on one slot to find out whether they would act. The plan has no steps left,
 * so a reconciler that asks for a step changes nothing, and only marks the plan as unfinished. */
static enum slot_need need_of_steps(struct plan *p, const struct service *s, struct slots *one)
{
    replace_advance(p, s, one);
    service_restart_dead(p, s, one);
    if (p->is_unfinished)
        return SLOT_NEEDS_EARLY_STEP;
    tasks_leave(p, &s->id);
    service_start_prepared(p, s);
    history_trim(p, &s->id);
    return p->is_unfinished ? SLOT_NEEDS_STEP : SLOT_NEEDS_NOTHING;
}

struct slot_facts slot_facts_of(struct plan *p, const struct service *s, struct omap *tallies)
{
    const mono_ns deadline = p->deadline;
    const size_t steps = p->steps;
    struct slots one = slots_in_focus(p, s);
    struct slot_facts f = { .need = SLOT_NEEDS_NOTHING };

    p->deadline = MONO_NEVER;
    p->steps = 0;
    add_tasks(p, s, tallies, &f);
    if (slots_count_live(&one) > 0)
        add_live_task(p, s, &one, tallies, &f);
    if (f.need != SLOT_NEEDS_FULL_PASS && update_is_running(s))
        f.update = update_count(p, s, &one);
    if (f.need != SLOT_NEEDS_FULL_PASS && outcome_is_open(s))
        f.outcome = outcome_count(p, s);
    if (f.need == SLOT_NEEDS_NOTHING)
        f.need = need_of_steps(p, s, &one);
    if (p->deadline != MONO_NEVER)
        f.wake_at = update_later(p->now.wall, (int64_t)(p->deadline - p->now.mono));
    p->deadline = deadline;
    p->steps = steps;
    p->is_unfinished = false;
    return f;
}
