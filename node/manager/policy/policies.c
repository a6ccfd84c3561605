/* Runs rebalancing, autoscaling and the removal of replaced secrets when they are due. */
#include "node/manager/policy/policies.h"

#include "node/manager/orchestrator/periodic.h"
#include "node/manager/policy/data_versions.h"
#include "node/manager/policy/removed.h"

#define REPLACED_CHECK_NS (5 * NS_PER_S)

void policies_clear(struct policies *all)
{
    rebalancer_clear(&all->rebalancer);
    autoscaler_clear(&all->autoscaler);
    timers_clear(&all->replaced);
    *all = (struct policies){ 0 };
}

void policies_changed(struct policies *all, const struct store_change *c)
{
    rebalancer_changed(&all->rebalancer, c);
    autoscaler_changed(&all->autoscaler, c);
    if ((c->kind == OBJECT_SECRET || c->kind == OBJECT_CONFIG) && c->after != NULL &&
        !str_is_empty(rotation_of(c->kind, c->after)->replaced_by)) {
        if (timers_set(&all->replaced, &c->after->id, 0) < 0)
            all->knows_replaced = false;
        all->deadline = 0;
    }
}

void policies_reconcile(struct policies *all, struct plan *p, const struct id *service)
{
    const struct service *s = plan_get_service(p, service);

    if (s == NULL)
        return;
    autoscaler_reconcile(&all->autoscaler, p, s);
    if (periodic_is_wanted(&s->spec))
        periodic_reconcile(p, s);
}

static void find_replaced(struct timers *replaced, struct plan *p, unsigned kind)
{
    struct store_iter it;

    STORE_EACH (&it, p->store, kind, struct object, o)
        if (p->err == 0 && !str_is_empty(rotation_of(kind, o)->replaced_by))
            p->err = timers_set(replaced, &o->id, 0);
}

/* Removes the replaced versions of secrets and configs that nothing needs any more. The timer is
 * set again even for a version that is being removed, because the plan may still be refused. */
static void remove_replaced(struct timers *replaced, struct plan *p)
{
    struct id id;

    while (p->err == 0 && timers_due(replaced, p->now.mono, &id)) {
        unsigned kind = plan_get_secret(p, &id) != NULL ? OBJECT_SECRET : OBJECT_CONFIG;
        const struct object *o = plan_get(p, kind, &id);

        /* The version is gone, or a rollback has made it current again. */
        if (o == NULL || str_is_empty(rotation_of(kind, o)->replaced_by)) {
            timers_cancel(replaced, &id);
            continue;
        }
        p->err = timers_set(replaced, &id, p->now.mono + REPLACED_CHECK_NS);
        if (object_is_removed(kind, o) && clone_needs(p->store, kind, o))
            continue;
        if (!data_is_needed(p, kind, &id) &&
            !(object_is_removed(kind, o) && rollback_needs(p->store, kind, &id)))
            plan_remove(p, kind, &id);
    }
}

void policies_pass(struct policies *all, struct plan *p, struct allocator *a,
                   struct schedule **schedule)
{
    mono_ns scale_at = autoscaler_pass(&all->autoscaler, p);
    mono_ns move_at = rebalancer_pass(&all->rebalancer, p, a, schedule);

    if (!all->knows_replaced) {
        find_replaced(&all->replaced, p, OBJECT_SECRET);
        find_replaced(&all->replaced, p, OBJECT_CONFIG);
        all->knows_replaced = p->err == 0;
    }
    remove_replaced(&all->replaced, p);
    all->deadline = MIN(MIN(scale_at, move_at), timers_next(&all->replaced));
}
