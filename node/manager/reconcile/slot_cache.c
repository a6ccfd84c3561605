/* Follows the changes that make the facts of slots stale, and refreshes those facts. */
#include "node/manager/reconcile/slot_cache.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/collections/omap_records.h"
#include "base/err.h"
#include "node/manager/orchestrator/allow.h"

#define SLOT_NUMBER_MAX (UINT64_C(1) << 20)

/* --- The tasks of each slot */

static void cache_free(struct slot_cache *c)
{
    if (c == NULL)
        return;
    for (size_t i = 0; i < c->count; i++)
        free(c->slots[i].tasks);
    free(c->slots);
    free(c->facts);
    omap_free_records(&c->tallies);
    fields_deinit(&service_type, &c->basis.service);
    free(c);
}

void slot_cache_drop(struct slot_caches *all, const struct id *service)
{
    cache_free(omap_remove(&all->of_service, id_slice(service)));
}

void slot_caches_clear(struct slot_caches *all)
{
    for (const struct omap_node *n = omap_first(&all->of_service); n != NULL; n = omap_next(n))
        cache_free(omap_value(n));
    omap_deinit(&all->of_service);
    omap_deinit(&all->changed_nodes);
}

static int make_room(struct slot_cache *c, uint64_t number)
{
    const size_t count = MAX((size_t)number + 1, c->count + c->count / 2);
    struct cached_slot *slots;
    struct slot_facts *facts;

    if (number == 0 || number > SLOT_NUMBER_MAX)
        return ERR_INVALID;
    if (number < c->count)
        return 0;
    if ((slots = realloc(c->slots, count * sizeof(*slots))) == NULL)
        return -ENOMEM;
    c->slots = slots;
    if ((facts = realloc(c->facts, count * sizeof(*facts))) == NULL)
        return -ENOMEM;
    c->facts = facts;
    for (; c->count < count; c->count++) {
        slots[c->count] = (struct cached_slot){ .is_fresh = true };
        facts[c->count] = (struct slot_facts){ .need = SLOT_NEEDS_NOTHING };
    }
    return 0;
}

static int add_task(struct slot_cache *c, const struct task *t)
{
    const int rc = make_room(c, t->slot);
    struct cached_slot *slot;
    const struct task **tasks;

    if (rc < 0)
        return rc;
    slot = &c->slots[t->slot];
    if ((tasks = realloc(slot->tasks, (slot->task_count + 1) * sizeof(*tasks))) == NULL)
        return -ENOMEM;
    tasks[slot->task_count++] = t;
    slot->tasks = tasks;
    slot->is_fresh = false;
    return 0;
}

/* `after` is NULL if the task was removed. */
static void replace_task(struct slot_cache *c, const struct task *before, const struct task *after)
{
    struct cached_slot *slot = &c->slots[before->slot];

    for (size_t i = 0; i < slot->task_count; i++)
        if (slot->tasks[i] == before)
            slot->tasks[i] = after != NULL ? after : slot->tasks[--slot->task_count];
    slot->is_fresh = false;
}

/* --- What makes facts stale */

void slot_caches_changed(struct slot_caches *all, const struct store_change *change)
{
    const struct object *any = change->after != NULL ? change->after : change->before;
    const struct task *t = change->kind == OBJECT_TASK ? object_task(any) : NULL;
    struct slot_cache *c = t == NULL ? NULL : omap_get(&all->of_service, id_slice(&t->service_id));

    if (change->kind == OBJECT_NODE && all->of_service.count > 0 &&
        omap_set(&all->changed_nodes, id_slice(&any->id), all) < 0)
        slot_caches_clear(all);
    if (c == NULL)
        return;
    if (change->before != NULL)
        replace_task(c, object_task(change->before), object_task(change->after));
    else if (add_task(c, t) < 0)
        slot_cache_drop(all, &t->service_id);
}

static void follow_nodes(struct slot_caches *all, const struct store *store,
                         const struct omap *nodes, bool is_planned)
{
    struct store_iter it;

    for (const struct omap_node *n = omap_first(nodes); n != NULL; n = omap_next(n)) {
        const struct id node = omap_key_id(n);

        STORE_EACH_OF_NODE (&it, store, &node, t) {
            struct slot_cache *c = omap_get(&all->of_service, id_slice(&t->service_id));

            if (c == NULL)
                continue;
            c->slots[t->slot].is_fresh = false;
            c->slots[t->slot].is_planned |= is_planned;
        }
    }
}

void slot_caches_follow_nodes(struct slot_caches *all, const struct plan *p)
{
    if (all->of_service.count > 0) {
        follow_nodes(all, p->store, &all->changed_nodes, /*is_planned=*/false);
        follow_nodes(all, p->store, &p->changed[OBJECT_NODE], /*is_planned=*/true);
    }
    omap_deinit(&all->changed_nodes);
}

struct slot_cache *slot_cache_open(struct slot_caches *all, struct plan *p,
                                   const struct id *service)
{
    struct slot_cache *c = omap_get(&all->of_service, id_slice(service));
    struct store_iter it;

    if (c != NULL || (c = omap_add_record(&all->of_service, id_slice(service), sizeof(*c))) == NULL)
        return c;
    STORE_EACH_OF_SERVICE (&it, p->store, service, t) {
        if (add_task(c, t) < 0) {
            slot_cache_drop(all, service);
            return NULL;
        }
    }
    follow_nodes(all, p->store, &p->changed[OBJECT_NODE], /*is_planned=*/true);
    return c;
}

/* False: the plan has created a task of the service. */
static bool follow_plan(struct slot_cache *c, const struct plan *p, const struct id *service)
{
    for (const struct omap_node *n = omap_first(&p->changed[OBJECT_TASK]); n != NULL;
         n = omap_next(n)) {
        const struct id id = omap_key_id(n);
        const struct task *t = plan_get_task(p, &id);

        t = t != NULL ? t : store_task(p->store, &id);
        if (t == NULL || !id_equal(&t->service_id, service))
            continue;
        if (t->version.index == 0)
            return false;
        c->slots[t->slot].is_fresh = false;
        c->slots[t->slot].is_planned = true;
    }
    return true;
}

static void follow_basis(struct slot_cache *c, struct plan *p, const struct service *s)
{
    const struct id *isolated = allow_isolated_network(p->store);
    struct slot_basis *was = &c->basis, now = { .service = *s, /* borrows */
                                                .history_limit = history_limit(p),
                                                .delays_start = allow_delays_start(p->store, s),
                                                .seen_at = p->now.wall,
                                                .routed = was->routed };
    struct update_status status;

    now.service.version.index = 0;
    now.service.updated_at = 0;
    if (s->update_status != NULL) {
        status = *s->update_status;
        status.progressed_at = 0;
        now.service.update_status = &status;
    }
    if (isolated != NULL)
        now.isolated_network = *isolated;
    /* After the clock was set back, a time that had come lies ahead again. */
    if (now.seen_at >= was->seen_at && now.history_limit == was->history_limit &&
        now.delays_start == was->delays_start &&
        id_equal(&now.isolated_network, &was->isolated_network) &&
        fields_equal(&service_type, &now.service, &was->service)) {
        was->seen_at = now.seen_at;
        return;
    }
    fields_deinit(&service_type, &was->service);
    *was = now;
    was->service = (struct service){ 0 };
    if (fields_copy(&service_type, &now.service, &was->service) < 0)
        p->err = -ENOMEM;
    omap_free_records(&c->tallies);
    for (size_t i = 0; i < c->count; i++) {
        c->facts[i] = (struct slot_facts){ .need = SLOT_NEEDS_NOTHING };
        c->slots[i].is_fresh = c->slots[i].task_count == 0;
    }
}

/* --- Refreshing */

static void refresh_slot(struct slot_cache *c, struct plan *p, const struct service *s,
                         size_t number)
{
    const struct other_slots none = { .delays_start = c->basis.delays_start };
    struct cached_slot *slot = &c->slots[number];
    const struct focus focus = { .service = s->id,
                                 .tasks = slot->tasks,
                                 .task_count = slot->task_count,
                                 .omits_created = true,
                                 .others = &none };

    plan_set_focus(p, &focus);
    c->facts[number] = slot_facts_of(p, s, &c->tallies);
    plan_set_focus(p, NULL);
    slot->is_fresh = !slot->is_planned;
    slot->is_planned = false;
}

enum slot_freshness slot_cache_refresh(struct slot_cache *c, struct plan *p,
                                       const struct service *s)
{
    /* If the nodes have confirmed another log index than before, the later changes may have become
     * confirmed, or unconfirmed again. */
    const uint64_t unchanged_until =
        c->basis.routed == p->routed ? UINT64_MAX : MIN(c->basis.routed, p->routed);
    size_t stale = 0;

    follow_basis(c, p, s);
    if (!follow_plan(c, p, &s->id))
        return SLOTS_UNKNOWN;
    c->basis.routed = p->routed;
    for (size_t i = 0; i < c->count; i++) {
        const struct slot_facts *f = &c->facts[i];

        if ((f->routed_index > unchanged_until && p->now.wall < f->routed_until) ||
            (f->wake_at != 0 && f->wake_at <= p->now.wall))
            c->slots[i].is_fresh = false;
        if (!c->slots[i].is_fresh && ++stale <= SLOTS_REFRESHED_MAX)
            refresh_slot(c, p, s, i);
    }
    p->effort += 2 * MIN(stale, (size_t)SLOTS_REFRESHED_MAX);
    return stale <= SLOTS_REFRESHED_MAX ? SLOTS_FRESH : SLOTS_PARTLY_STALE;
}
