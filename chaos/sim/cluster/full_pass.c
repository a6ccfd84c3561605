/* Gives every service partial passes, however small it is, and compares each of them with a full pass
 * over a copy of the same plan. */
#include <errno.h>

#include "base/collections/omap_records.h"
#include "chaos/sim/cluster/sim.h"
#include "node/manager/orchestrator/service.h"

typeof(control_new) __real_control_new, __wrap_control_new;
typeof(service_reconcile) __real_service_reconcile, __wrap_service_reconcile;

int __wrap_control_new(const struct control_config *cfg, struct control **out)
{
    struct control_config own = *cfg;

    own.partial_from_replicas = 1;
    return __real_control_new(&own, out);
}

static void copy_changes(const struct plan *from, unsigned kind, struct plan *to)
{
    for (const struct omap_node *n = omap_first(&from->changed[kind]); n != NULL;
         n = omap_next(n)) {
        const struct id id = omap_key_id(n);
        const struct object *wanted = plan_get(from, kind, &id);
        struct object *o;

        if (wanted == NULL) {
            plan_remove(to, kind, &id);
            continue;
        }
        o = plan_get(to, kind, &id) == NULL ? plan_create_as(to, kind, &id)
                                            : plan_edit(to, kind, &id);
        if (o == NULL)
            return;
        fields_deinit(object_kind_type(kind), o);
        if (fields_copy(object_kind_type(kind), wanted, o) < 0)
            to->err = -ENOMEM;
    }
}

/* The copy has an allocator of its own, which gives out other addresses. */
static bool are_same_tasks(const struct task *a, const struct task *b)
{
    struct task with_addresses;

    if (a == NULL || b == NULL)
        return a == b;
    with_addresses = *b; /* borrows */
    with_addresses.attachments = a->attachments;
    return fields_equal(&task_type, a, &with_addresses);
}

/* Returns a task that `a` has changed and that `b` has otherwise, or no id. */
static struct id first_difference(const struct plan *a, const struct plan *b)
{
    for (const struct omap_node *n = omap_first(&a->changed[OBJECT_TASK]); n != NULL;
         n = omap_next(n)) {
        const struct id id = omap_key_id(n);

        if (!are_same_tasks(plan_get_task(a, &id), plan_get_task(b, &id)))
            return id;
    }
    return (struct id){ "" };
}

static void compare(const struct plan *partial, const struct plan *full, const struct id *service)
{
    const struct service *s = plan_get_service(full, service),
                         *own = plan_get_service(partial, service);
    const struct service *stored = store_service(full->store, service);
    const struct daemon *d = running_daemon();
    struct id task;

    /* A partial pass that ends an update leaves the rest to the next pass. */
    if (partial->is_unfinished) {
        if (!full->is_unfinished && update_is_running(stored) &&
            !fields_equal(&update_status_type, s->update_status, own->update_status))
            world_fail(d->world, "a partial pass ends the update of %s otherwise than a full one",
                       s->spec.name);
        if (!full->is_unfinished && s->spec_version == stored->spec_version &&
            update_is_running(s) == update_is_running(stored) &&
            update_is_running(own) == update_is_running(stored))
            world_fail(d->world, "a partial pass over %s is unfinished, and a full one is not",
                       s->spec.name);
        return;
    }
    if (!fields_equal(&service_type, s, own))
        world_fail(d->world, "a partial pass leaves service %s otherwise than a full one",
                   s->spec.name);
    task = first_difference(full, partial);
    task = id_is_none(&task) ? first_difference(partial, full) : task;
    if (!id_is_none(&task))
        world_fail(d->world, "a partial pass leaves task %s of %s otherwise than a full one",
                   task.text, s->spec.name);
    if (partial->deadline > full->deadline ||
        (full->awaiting != NULL && full->awaiting->count > 0 &&
         omap_get(partial->awaiting, id_slice(service)) == NULL))
        world_fail(d->world, "a partial pass over %s wakes later than a full one", s->spec.name);
}

void __wrap_service_reconcile(struct plan *p, struct allocator *a, struct schedule **schedule,
                              const struct id *service)
{
    struct allocator *own_allocator = NULL;
    struct schedule *own_schedule = NULL;
    struct prng rng = *p->rng;
    struct omap awaiting = { 0 };
    struct plan full;
    /* A new schedule would not know the tasks that the plan has placed for earlier services. */
    bool can_compare =
        p->focus != NULL && *schedule == NULL && allocator_new(1, &own_allocator) == 0;

    plan_init(&full, p->store, p->now, &rng);
    if (can_compare) {
        full.routed = p->routed;
        full.awaiting = p->awaiting == NULL ? NULL : &awaiting;
        full.confirmations = p->confirmations;
        full.steps = p->steps;
        for (unsigned kind = 1; kind <= OBJECT_KIND_MAX; kind++)
            copy_changes(p, kind, &full);
        allocator_start(own_allocator);
        allocator_reset(own_allocator);
        while (!allocator_begin(own_allocator, &full) && full.err == 0)
            continue;
        __real_service_reconcile(&full, own_allocator, &own_schedule, service);
    }
    __real_service_reconcile(p, a, schedule, service);
    if (can_compare && p->focus != NULL && p->err == 0 && full.err == 0)
        compare(p, &full, service);
    plan_deinit(&full);
    omap_deinit(&awaiting);
    allocator_free(own_allocator);
}
