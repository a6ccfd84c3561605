/* Checks the invariants that can be read from the changes of a finished plan.
 *
 * Each rule is about a change, never about a stored state alone. An older release may have stored a
 * state that breaks a rule, and that must not stop this release. The effort is proportional to the
 * number of changes. */
#include "node/manager/plan/invariants.h"

#include <errno.h>
#include <string.h>

#include "base/collections/omap_records.h"
#include "base/log.h"
#include "node/shared/object/volume_mirror.h"

/* A new address is compared with all others only in a cluster of at most so many tasks and services. */
#define ADDRESS_OWNERS_MAX 256

void plan_refuse(struct plan *p, const char *subject, const char *condition)
{
    log_error_limited(subject, "control",
                      "refused a change that could lose data of volume %s; this is a bug in Shoal, "
                      "and the failed check is: %s",
                      subject, condition);
    p->err = -ECANCELED;
}

/* --- Volumes: claims/claim.c and volume_mirror.c state these invariants. */

/* Returns whether both volumes have the same mirrored data. A mirror that is given up and requested
 * again has a new holder's copy, and counts its versions from 0. */
static bool has_same_mirror(const struct volume *before, const struct volume *after)
{
    const struct id *holder;

    if (!volume_is_mirrored(before) || !volume_is_mirrored(after))
        return false;
    holder = &after->mirror->set.holder.id;
    return id_equal(holder, &before->mirror->set.holder.id) ||
           id_equal(holder, &before->mirror->set.mirror.id);
}

static void check_mirror_set(struct plan *p, const struct volume *before,
                             const struct volume *after)
{
    const struct mirror_set *old = &before->mirror->set, *set = &after->mirror->set;

    /* The rules below restrict changes to `set`, the managers' record of which copies of the volume
     * are in sync. They do not apply if the old record may be outdated ("in doubt"), as after a
     * restore of the cluster. A node may then know better, and its report may replace the
     * record. */
    if (mirror_is_in_doubt(before->mirror) || fields_equal(&mirror_set_type, old, set))
        return;
    /* Every change of `set` must change its version, or the nodes would ignore the change. Suppose
     * that node A ignored a failover from A to B. A would still act as the holder, and could
     * declare B's copy out of sync. */
    PLAN_REQUIRE(p, after->name, set->version != old->version);
    /* Only a new epoch fences the former holder. */
    PLAN_REQUIRE(p, after->name,
                 id_equal(&set->holder.id, &old->holder.id) || set->epoch != old->epoch);
    /* A faulty node could break the next rules with its reports, so only debug builds check them,
     * and they do not refuse the plan. */
    DCHECK(set->version > old->version);
    DCHECK(set->epoch >= old->epoch);
    DCHECK(IMPLIES(set->epoch != old->epoch, !set->is_in_sync));
}

static void check_volume(struct plan *p, const struct volume *before, const struct volume *after)
{
    bool has_new_holder =
        !id_equal(&before->node_id, &after->node_id) && plan_get_node(p, &after->node_id) != NULL;

    /* The epoch never falls, and rises with a new holder. Otherwise the tasks, copies and jobs of
     * the former data would count as current. */
    PLAN_REQUIRE(p, after->name, after->epoch >= before->epoch);
    PLAN_REQUIRE(p, after->name, IMPLIES(has_new_holder, after->epoch > before->epoch));
    if (has_same_mirror(before, after))
        check_mirror_set(p, before, after);
}

/* --- Tasks: ../README.md states these invariants. */

/* Returns whether a move or a restore has stopped the volume's tasks. A task that started now would
 * make writes that the new holder lacks, or would read half-installed files. */
static bool is_changing_data(const struct volume *v)
{
    return (v->move != NULL && v->move->copy.phase >= PHASE_STOPPING) ||
           (volume_is_restored(v) && v->backup.job->step >= BACKUP_STOPPING);
}

static void check_placement(struct plan *p, const struct task *t)
{
    for (size_t i = 0; i < t->volumes.count; i++) {
        const struct volume *v = plan_get_volume(p, &t->volumes.items[i].id);

        if (v == NULL || t->volumes.items[i].is_cache)
            continue;
        PLAN_REQUIRE(p, v->name, !is_changing_data(v));
        DCHECK(id_equal(&v->node_id, &t->node_id));
    }
}

/* `before` is NULL for a new task. */
static void check_task(struct plan *p, const struct task *before, const struct task *after)
{
    if (after->status.state == TASK_ASSIGNED && (before == NULL || id_is_none(&before->node_id)))
        check_placement(p, after);
    if (before == NULL)
        return;
    DCHECK(id_is_none(&before->node_id) || id_equal(&before->node_id, &after->node_id));
    DCHECK(after->slot == before->slot);
    DCHECK(after->status.state >= before->status.state);
    DCHECK(after->desired_state >= before->desired_state);
    DCHECK(task_target(after) >= task_target(before));
}

/* --- Addresses: no two tasks or services have the same address in one network. */

static size_t count_in_task(const struct task *t, const struct id *network, const char *addr)
{
    size_t count = 0;

    /* A task that has ended has released its addresses. */
    if (t == NULL || task_state_is_terminal(t->status.state))
        return 0;
    for (size_t i = 0; i < t->attachments.count; i++)
        count += id_equal(&t->attachments.items[i].network_id, network) &&
                 strcmp(str_or_empty(t->attachments.items[i].addr), addr) == 0;
    return count;
}

static size_t count_in_service(const struct service *s, const struct id *network, const char *addr)
{
    size_t count = 0;

    for (size_t i = 0; s != NULL && i < s->endpoint.virtual_ips.count; i++)
        count += id_equal(&s->endpoint.virtual_ips.items[i].network_id, network) &&
                 strcmp(str_or_empty(s->endpoint.virtual_ips.items[i].addr), addr) == 0;
    return count;
}

static size_t count_in(unsigned kind, const struct object *o, const struct id *network,
                       const char *addr)
{
    return kind == OBJECT_TASK ? count_in_task(object_task(o), network, addr)
                               : count_in_service(object_service(o), network, addr);
}

/* Returns whether an object of that kind other than `owner` has the address. This avoids
 * plan_all(), which counts as effort and would change what test builds decide. */
static bool is_taken(const struct plan *p, unsigned kind, const struct object *owner,
                     const struct id *network, const char *addr)
{
    struct store_iter it;

    STORE_EACH_STORED (&it, p->store, kind, struct object, stored) {
        const struct object *o = plan_current(p, kind, stored);

        if (o == stored && count_in(kind, o, network, addr) > 0)
            return true;
    }
    for (const struct omap_node *n = omap_first(&p->changed[kind]); n != NULL; n = omap_next(n)) {
        const struct id id = omap_key_id(n);
        const struct object *o = plan_get(p, kind, &id);

        if (o != owner && count_in(kind, o, network, addr) > 0)
            return true;
    }
    return false;
}

static void check_address(const struct plan *p, unsigned kind, const struct object *owner,
                          const struct id *network, const char *addr)
{
    if (str_is_empty(addr) || count_in(kind, owner, network, addr) == 0 ||
        count_in(kind, store_get(p->store, kind, &owner->id), network, addr) > 0)
        return; /* this plan has not given the address out */
    CHECK(!is_taken(p, OBJECT_TASK, owner, network, addr));
    CHECK(!is_taken(p, OBJECT_SERVICE, owner, network, addr));
}

static void check_addresses(const struct plan *p, unsigned kind, const struct object *o)
{
    size_t owners = store_count(p->store, OBJECT_TASK) + p->changed[OBJECT_TASK].count +
                    store_count(p->store, OBJECT_SERVICE);

    if (!DCHECK_IS_ON || owners > ADDRESS_OWNERS_MAX)
        return;
    if (kind == OBJECT_TASK) {
        const struct task *t = object_task(o);

        for (size_t i = 0; i < t->attachments.count; i++)
            check_address(p, kind, o, &t->attachments.items[i].network_id,
                          t->attachments.items[i].addr);
    } else {
        const struct virtual_ip_list *vips = &object_service(o)->endpoint.virtual_ips;

        for (size_t i = 0; i < vips->count; i++)
            check_address(p, kind, o, &vips->items[i].network_id, vips->items[i].addr);
    }
}

static void check_kind(struct plan *p, unsigned kind)
{
    for (const struct omap_node *n = omap_first(&p->changed[kind]); n != NULL; n = omap_next(n)) {
        const struct id id = omap_key_id(n);
        const struct object *before = store_get(p->store, kind, &id);
        const struct object *after = plan_get(p, kind, &id);

        if (after == NULL)
            continue;
        if (kind == OBJECT_VOLUME && before != NULL)
            check_volume(p, object_volume(before), object_volume(after));
        if (kind == OBJECT_TASK)
            check_task(p, object_task(before), object_task(after));
        if (kind != OBJECT_VOLUME)
            check_addresses(p, kind, after);
    }
}

void plan_check_invariants(struct plan *p)
{
    /* A plan that has run out of memory may be half made, and is dropped anyway. */
    if (p->err != 0)
        return;
    check_kind(p, OBJECT_VOLUME);
    check_kind(p, OBJECT_TASK);
    check_kind(p, OBJECT_SERVICE);
}
