/* chaos/sim/cluster/working_tasks.c - No change and no repair leaves fewer working tasks for a reason that
 * the managers could have known. They know what fits on a node, and which spec has failed. */
#include "chaos/sim/cluster/sim.h"
#include "node/manager/orchestrator/replace.h"
#include "node/manager/scheduler/reason.h"
#include "node/manager/scheduler/successor.h"

static const struct service *
service_before(const struct store *store, const struct store_changes *changes, const struct id *id)
{
    for (size_t i = 0; i < changes->count; i++) {
        const struct object *before = changes->items[i].before;

        if (changes->items[i].kind == OBJECT_SERVICE && before != NULL && id_equal(&before->id, id))
            return object_service(before);
    }
    return store_service(store, id);
}

static bool is_in_slot_of(const struct task *t, const struct task *other)
{
    return id_equal(&t->service_id, &other->service_id) && t->slot == other->slot &&
           (t->slot != 0 || id_equal(&t->node_id, &other->node_id));
}

/* Returns the task of the slot that this entry has told to stop, as it was before, or NULL. */
static const struct task *find_stopped(const struct store_changes *changes, const struct task *next)
{
    for (size_t i = 0; i < changes->count; i++) {
        const struct store_change *c = &changes->items[i];

        if (c->kind == OBJECT_TASK && c->before != NULL && c->after != NULL &&
            is_in_slot_of(object_task(c->before), next) && task_is_live(object_task(c->before)) &&
            !task_is_live(object_task(c->after)))
            return object_task(c->after);
    }
    return NULL;
}

/* --- An update stops no working task for one that has no place */

static void check_update(struct world *w, const struct store *store, const struct task *old,
                         const struct task *next)
{
    const struct node *n = store_node(store, &old->node_id);

    if (old->status.state != TASK_RUNNING || n == NULL || n->status.state != NODE_READY ||
        next->succession.cause != REPLACE_UPDATE || !id_equal(&next->succession.old_id, &old->id))
        return;
    /* A volume may still follow its task to another node. */
    if (mix_fits_nowhere(&next->spec) || (old->volumes.count == 0 && schedule_found_no_node(next)))
        world_fail(w, "task %.6s of %s works, and is stopped for one that fits nowhere",
                   old->id.text, old->service_name);
}

/* --- A repair does not bring a spec that has failed, or cannot run, to another slot */

static bool is_known_to_fail(const struct service *s)
{
    const enum update_state state =
        s->update_status == NULL ? UPDATE_NONE : s->update_status->state;

    return state == UPDATE_PAUSED || state == UPDATE_ROLLBACK_PAUSED || update_obstacle(s) != NULL;
}

static void check_repair(struct world *w, const struct service *before, const struct service *s,
                         const struct task *old, const struct task *next)
{
    if (before->spec_version != s->spec_version || !is_known_to_fail(before) ||
        !is_known_to_fail(s) || old->spec_version == s->spec_version ||
        next->succession.cause == REPLACE_UPDATE)
        return;
    if (s->canary != NULL && old->spec_version > s->canary->base_version)
        return; /* a canary has a slot of its own, and always gets the newest spec */
    w->result.tallies[TALLY_HALTED_REPAIRS]++;
    if (next->spec_version == s->spec_version)
        world_fail(w, "task %.6s of %s is repaired with the spec of a halted update", old->id.text,
                   s->spec.name);
}

void check_new_task(struct world *w, const struct store *store, const struct store_changes *changes,
                    const struct task *next)
{
    const struct service *s = store_service(store, &next->service_id);
    const struct task *old = find_stopped(changes, next);

    if (old == NULL)
        old = store_task(store, &next->succession.old_id);
    if (s == NULL || old == NULL)
        return;
    if (!task_is_live(old))
        check_update(w, store, old, next);
    check_repair(w, service_before(store, changes, &s->id), s, old, next);
}
