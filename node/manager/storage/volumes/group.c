/* Finds the volumes that take part in an operation together, and checks whether a node can take
 * part. Moves, standby copies, mirrors and backups all use these checks.
 *
 * Terms:
 *   - A group is a list of volumes, in some cases with the services that mount them. A group is
 *     computed when it is needed, and never stored.
 *   - A set marks the volumes of one refresh or backup job: each volume stores the set's ID and
 *     size. A single volume needs no set, which is expressed as size 0.
 *   - A target is a node that is to receive the data of a group, and perhaps to run its tasks.
 *
 * Invariants:
 *   - A set that has lost a member fails as a whole, so its copies are never of different moments.
 *   - A node is accepted as a target only if it could run the group's services. The tasks must
 *     follow their volumes, so on any other node they would stay pending. */
#include <errno.h>

#include "base/err.h"
#include "node/manager/claims/claim.h"
#include "node/manager/claims/wanted.h"
#include "node/manager/scheduler/constraint.h"
#include "node/manager/storage/volumes/impl.h"
#include "node/shared/store/acts_as.h"

static bool is_in_set(const struct volume *v, const struct volume_set *set)
{
    return v != NULL && ((v->standby != NULL && id_equal(&v->standby->copy.set.id, &set->id)) ||
                         (v->backup.job != NULL && id_equal(&v->backup.job->set.id, &set->id)));
}

struct group group_by_set(struct plan *p, const struct volume *v, const struct volume_set *set)
{
    struct group g = { .volumes = arena_alloc(&p->arena, MAX(set->size, 1u), sizeof(struct id)) };
    struct store_iter it;

    if (g.volumes == NULL) {
        p->err = -ENOMEM;
    } else if (set->size == 0) {
        g.volumes[g.count++] = v->id;
    } else {
        STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, stored)
            if (g.count < set->size && is_in_set(plan_get_volume(p, &stored->id), set))
                g.volumes[g.count++] = stored->id;
    }
    return g;
}

struct volume_set set_for(struct plan *p, const struct group *g)
{
    return g->count < 2 ? (struct volume_set){ 0 }
                        : (struct volume_set){ fresh_id(p), (uint32_t)g->count };
}

int check_set(struct plan *p, const struct volume *v, const struct volume_set *set,
              struct errmsg *why)
{
    return set->size > 0 && group_by_set(p, v, set).count != set->size
               ? errmsg_set(why, ERR_CONFLICT, SET_IS_BROKEN)
               : 0;
}

struct group group_by_move(struct plan *p, const struct id *move_id)
{
    struct group g = group_new(p);
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, stored) {
        const struct volume *v = plan_get_volume(p, &stored->id);

        if (g.volumes != NULL && v != NULL && v->move != NULL && id_equal(&v->move->id, move_id))
            g.volumes[g.count++] = v->id;
    }
    return g;
}

struct volume *group_edit(struct plan *p, const struct group *g, size_t index)
{
    return index < g->count ? plan_edit_volume(p, &g->volumes[index]) : NULL;
}

int group_check_begin(const struct plan *p, const struct group *g, enum activity wanted,
                      struct errmsg *why)
{
    for (size_t i = 0; i < g->count; i++) {
        const struct volume *v = plan_get_volume(p, &g->volumes[i]);

        if (volume_check_begin(p->store, v, wanted, why) < 0)
            return i == 0 ? ERR_CONFLICT
                          : errmsg_prefix(why, ERR_CONFLICT,
                                          "a task that uses this volume also mounts volume %.100s, "
                                          "which is busy",
                                          v->name);
    }
    return 0;
}

/* Returns the strictest limit on the pause among the group's services, or the label's default if
 * the group has no service. */
int64_t group_max_pause(const struct plan *p, const struct group *g)
{
    int64_t least = INT64_MAX;

    for (size_t i = 0; i < g->service_count; i++) {
        const struct service *s = store_service(p->store, &g->services[i]);

        least = MIN(least, label_number(&s->spec.labels, LABEL_VOLUME_MAX_PAUSE));
    }
    return least == INT64_MAX ? label_number(&(struct str_map){ 0 }, LABEL_VOLUME_MAX_PAUSE)
                              : least;
}

int check_copies(const struct node *n, struct errmsg *why)
{
    if (n == NULL)
        return errmsg_set(why, ERR_CONFLICT, "the node was removed");
    if (n->status.state != NODE_READY || n->description.stopped || n->description.is_departing)
        return errmsg_set(why, ERR_CONFLICT, "node %s is down or stopping", node_name(n));
    return 0;
}

/* Returns what node `n` lacks for a task of the service, as text that completes "cannot run there,
 * because of". */
static const char *unmet_need(const struct service_spec *s, const struct node *n,
                              enum filter filter)
{
    switch (filter) {
    case FILTER_CONSTRAINT:
        return constraints_refusing(&s->task.placement->constraints, n);
    case FILTER_PLATFORM:
        return "the platform of its image";
    case FILTER_ACCESS:
        return "devices or privileges that the node does not allow";
    case FILTER_RESOURCES:
        return "its reservations";
    case FILTER_HOST_PORT:
        return "a host port that another task has";
    case FILTER_MAX_REPLICAS:
        return "its limit of replicas per node";
    case FILTER_DISK:
        return "a full disk";
    case FILTER_READY:
    case FILTER_CONDITION:
    case FILTER_COUNT:
        break;
    }
    return "the state of that node";
}

int check_fit(struct plan *p, const struct group *g, const struct node *n,
              enum fit_question question, struct errmsg *why)
{
    const struct fit fit = schedule_fit(p, n, g, question);

    if (fit.filter == FILTER_COUNT)
        return 0;
    return errmsg_set(why, ERR_CONFLICT, "service %s cannot run on %s, because of %s",
                      fit.service->spec.name, node_name(n),
                      unmet_need(&fit.service->spec, n, fit.filter));
}

/* Returns a task on node `n` that has used a local volume with the name of `v`, although the claim
 * does not serve the task's service. That volume is another service's data, which the arriving
 * volume would displace. Returns NULL if there is no such task. */
static const struct task *user_of_copy(struct plan *p, const struct volume *v, const struct node *n)
{
    struct store_iter it;

    /* This check is skipped for an unbound claim. Such a claim serves no service, so every task would
     * count as another user. For a restore, check_restore() protects the existing data instead. */
    if (v->state == VOLUME_UNBOUND || node_copy(n, v->name) == NULL)
        return NULL;
    STORE_EACH_OF_NODE (&it, p->store, &n->id, t) {
        struct wanted_volumes all = volumes_of_task(p, t);

        if (t->running_since != 0 && wanted_find(&all, v->name) != NULL &&
            !volume_serves(v, task_acts_as(p->store, t)))
            return t;
    }
    return NULL;
}

int check_target(struct plan *p, const struct group *g, const struct node *n, struct errmsg *why)
{
    if (check_copies(n, why) < 0)
        return ERR_CONFLICT;
    if (!node_takes_tasks(n))
        return errmsg_set(why, ERR_CONFLICT,
                          "node %s takes no tasks; set its availability to active", node_name(n));
    if (node_has_effect(n, EFFECT_REFUSE))
        return errmsg_set(why, ERR_CONFLICT,
                          "node %s takes no tasks (%s); fix the cause, or choose another node",
                          node_name(n), condition_worst(&n->status.conditions)->kind);
    for (size_t i = 0; i < g->count; i++) {
        const struct volume *v = plan_get_volume(p, &g->volumes[i]);
        const struct task *user = user_of_copy(p, v, n);

        if (user != NULL)
            return errmsg_set(why, ERR_CONFLICT,
                              "service %s has its own volume %s on %s; choose another node",
                              user->service_name, v->name, node_name(n));
        /* The node has a pending command to rename its old data of this volume. If new data arrived
         * first, the node might rename the new data instead. */
        if (volume_has_leftover_on(v, &n->id))
            return errmsg_set(why, ERR_CONFLICT,
                              "node %s still has an old copy of volume %s, which is waiting to be "
                              "set aside; try again shortly",
                              node_name(n), v->name);
    }
    return check_fit(p, g, n, FIT_AT_ALL, why);
}

int check_mounting_target(struct plan *p, const struct group *g, const struct node *n,
                          struct errmsg *why)
{
    if (check_target(p, g, n, why) < 0)
        return ERR_CONFLICT;
    for (size_t i = 0; i < g->count; i++)
        if (volume_is_mirrored(plan_get_volume(p, &g->volumes[i])))
            return check_mounts_mirrors(n, why);
    return 0;
}

int check_move_target(struct plan *p, const struct group *g, const struct node *n,
                      struct errmsg *why)
{
    return check_mounting_target(p, g, n, why) < 0 ? ERR_CONFLICT
                                                   : check_fit(p, g, n, FIT_NOW, why);
}
