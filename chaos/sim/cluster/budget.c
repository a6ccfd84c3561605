/* chaos/sim/cluster/budget.c - No planned operation stops a member that serves while another member is missing.
 * The rule is judged by what the managers know after each entry, and shares no code with theirs. */
#include <string.h>

#include "chaos/sim/cluster/sim.h"
#include "node/manager/orchestrator/replace.h"

static bool has_members(const struct service *s)
{
    const struct mount_list *mounts = s == NULL ? NULL : &s->spec.task.container->mounts;

    return s != NULL && service_replicas(&s->spec) > 1 &&
           (label_is_true(&s->spec.labels, LABEL_SELF_REPLICATING) ||
            (mounts->count > 0 &&
             strcmp(str_or_empty(mounts->items[0].source), "v{{.Task.Slot}}") == 0));
}

static bool is_up(const struct store *store, const struct task *t)
{
    const struct node *n = store_node(store, &t->node_id);

    return t->status.state == TASK_RUNNING && t->status.healthy && n != NULL &&
           n->status.state == NODE_READY && !n->description.is_departing;
}

/* Each has a bit for each slot. */
struct census {
    uint64_t wanted, has_run, serves;
};

static struct census count(const struct store *store, const struct id *service)
{
    struct census c = {};
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, store, service, t) {
        const uint64_t bit = UINT64_C(1) << t->slot % 64;

        c.wanted |= task_is_live(t) ? bit : 0;
        c.has_run |= t->running_since != 0 && task_target(t) < TASK_REMOVE ? bit : 0;
        c.serves |= task_is_live(t) && is_up(store, t) ? bit : 0;
    }
    return c;
}

static void check_others(struct world *w, const struct store *store, const struct task *t,
                         const char *operation)
{
    const struct census c = count(store, &t->service_id);
    const uint64_t missing = c.wanted & c.has_run & ~c.serves & ~(UINT64_C(1) << t->slot % 64);

    if (!has_members(store_service(store, &t->service_id)) || !is_up(store, t))
        return;
    w->result.tallies[TALLY_MEMBER_STOPS]++;
    if (missing != 0)
        world_fail(w, "%s stops member %u of %s while member %d is missing", operation,
                   (unsigned)t->slot, t->service_name, __builtin_ctzll(missing));
}

/* A task whose volume moves was judged when that move began to stop it. */
static void check_task(struct world *w, const struct store *store, const struct task *t)
{
    struct store_iter it;

    if (task_target(t) != TASK_SHUTDOWN ||
        (count(store, &t->service_id).serves >> t->slot % 64 & 1) != 0)
        return;
    STORE_EACH_OF_SERVICE (&it, store, &t->service_id, next)
        if (id_equal(&next->succession.old_id, &t->id) &&
            next->succession.cause >= REPLACE_UPDATE && next->succession.cause <= REPLACE_MISFIT)
            check_others(w, store, t,
                         next->succession.cause == REPLACE_UPDATE      ? "an update"
                         : next->succession.cause == REPLACE_REBALANCE ? "rebalancing"
                                                                       : "a drain");
}

/* Whether the task was meant to run until this entry. */
static bool was_live(const struct store_changes *changes, const struct task *t)
{
    for (size_t i = 0; i < changes->count; i++)
        if (changes->items[i].before != NULL && id_equal(&changes->items[i].before->id, &t->id))
            return task_is_live(object_task(changes->items[i].before));
    return task_is_live(t);
}

static void check_node(struct world *w, const struct store *store,
                       const struct store_changes *changes, const struct id *node,
                       const char *volume, const char *operation)
{
    struct store_iter it;

    STORE_EACH_OF_NODE (&it, store, node, t)
        if (was_live(changes, t) && task_target(t) < TASK_REMOVE &&
            (volume == NULL || task_volume_find(&t->volumes, volume) != NULL))
            check_others(w, store, t, operation);
}

static bool is_stopping(const struct volume *v)
{
    return v->move != NULL && v->move->copy.phase == PHASE_STOPPING;
}

static void check_maintenance(struct world *w, const struct store *store,
                              const struct store_changes *changes, const struct maintenance *before,
                              const struct maintenance *m)
{
    for (size_t i = 0; id_equal(&before->run, &m->run) && i < before->steps.count; i++)
        if (before->steps.items[i].phase != m->steps.items[i].phase &&
            (m->steps.items[i].phase == NODE_STEP_REBOOTING ||
             m->steps.items[i].phase == NODE_STEP_INSTALLING))
            check_node(w, store, changes, &m->steps.items[i].node_id, NULL,
                       m->action == MAINTENANCE_REBOOT ? "a reboot" : "an upgrade");
}

void check_budget(struct world *w, const struct store *store, const struct store_changes *changes,
                  const struct store_change *c)
{
    if (c->kind == OBJECT_TASK && task_is_live(object_task(c->before)) &&
        !task_is_live(object_task(c->after)))
        check_task(w, store, object_task(c->after));
    if (c->kind == OBJECT_VOLUME && !is_stopping(object_volume(c->before)) &&
        is_stopping(object_volume(c->after)))
        check_node(w, store, changes, &object_volume(c->after)->node_id,
                   object_volume(c->after)->name, "a move");
    if (c->kind == OBJECT_MAINTENANCE)
        check_maintenance(w, store, changes, object_maintenance(c->before),
                          object_maintenance(c->after));
}
