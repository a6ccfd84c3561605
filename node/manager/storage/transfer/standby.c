/* Keeps a standby copy of a volume on another node, and refreshes the copy at an interval. A user
 * can fail over to the copy (move.c), and loses the writes since the last refresh.
 *
 *     idle -> preparing -> copying -> idle      a failure returns to idle, and records its error
 *
 * Terms:
 *   - The standby node is the node that has the copy.
 *   - A copy is complete once a refresh has succeeded, which sets `taken_at`.
 *   - The copy's epoch is the epoch of the claim whose data it has. If the claim's epoch differs,
 *     the volume's data has been replaced since, for example by a restore.
 *   - The former copy is the complete copy on the previous standby node.
 *   - A set is the copies of a task's volumes that are refreshed together.
 *
 * Invariants:
 *   - A copy is not refreshed if its epoch differs from the claim's, or if the volume's data is
 *     missing or abandoned. The copy may be all that is left, so only a user can overwrite it.
 *   - When the standby node changes, the former copy stays until the new copy is complete.
 *   - A standby node that is removed, drained or down for long is replaced only while the holder
 *     has the data that was copied.
 *   - The copies of a task's volumes on one node are refreshed together or not at all. A database
 *     with its log on a second volume can start only from copies of the same moment.
 *   - A refresh yields to a move or a restore, and is due again as soon as that operation ends. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/claims/claim.h"
#include "node/manager/claims/recovery.h"
#include "node/manager/plan/invariants.h"
#include "node/manager/storage/volumes/impl.h"

/* How long a standby node may be down before it is replaced. A reboot takes less. */
#define LOST_AFTER_NS (1800 * (int64_t)NS_PER_S)

/* Begins an empty copy with a new ID on `node`. The caller sets the copy's epoch. */
static void start_over(struct plan *p, struct volume *v, const struct id *node)
{
    fields_deinit(&volume_copy_type, &v->standby->copy);
    v->standby->copy = (struct volume_copy){ .id = fresh_id(p), .node_id = *node };
    v->standby->taken_at = 0;
    copy_set_error(p, &v->standby->copy.error, "");
}

void standby_return_to_former(struct plan *p, struct volume *v)
{
    struct volume_standby *s = v->standby;

    s->copy.id = s->former.id;
    s->copy.node_id = s->former.node_id;
    s->taken_at = s->former.taken_at;
    s->former = (struct former_standby){ 0 };
    copy_enter(p, &s->copy, PHASE_IDLE);
    copy_set_error(p, &s->copy.error, "");
}

/* Assigns the standby copy to `node`. If the present copy is complete, it is kept as the former
 * copy. Otherwise it is forgotten, but not deleted: the report of its completion may have been
 * lost, so its node decides whether to keep it. */
static void change_node(struct plan *p, struct volume *v, const struct id *node)
{
    struct volume_standby *s = v->standby;

    if (id_equal(&s->former.node_id, node)) {
        standby_return_to_former(p, v);
        return;
    }
    if (s->taken_at != 0)
        s->former = (struct former_standby){ s->copy.id, s->copy.node_id, s->taken_at };
    start_over(p, v, node);
}

/* Returns `v`, followed by the other volumes of its tasks that have the same standby node. */
static struct group group_by_standby(struct plan *p, const struct volume *v)
{
    struct group g = group_by_tasks(p, v);
    size_t all = g.count;

    g.count = MIN(all, 1u);
    for (size_t i = 1; i < all; i++) {
        const struct volume_standby *s = plan_get_volume(p, &g.volumes[i])->standby;

        if (s != NULL && id_equal(&s->copy.node_id, &v->standby->copy.node_id))
            g.volumes[g.count++] = g.volumes[i];
    }
    return g;
}

/* Changes the standby node for a whole set. Each copy keeps its epoch. If a copy of earlier data
 * got the claim's epoch, a refresh would overwrite that data, which no user has given up. With its
 * old epoch, such a copy blocks the refresh of its set instead. */
static void change_node_of_set(struct plan *p, const struct volume *first, const struct id *node)
{
    const struct group g = group_by_standby(p, first);
    struct volume *v;

    for (size_t i = 0; (v = group_edit(p, &g, i)) != NULL; i++) {
        uint64_t epoch = v->standby->copy.epoch;

        change_node(p, v, node);
        v->standby->copy.epoch = epoch;
    }
}

int standby_request(struct plan *p, const struct volume *seen, const struct node *on,
                    int64_t interval, struct errmsg *why)
{
    struct volume *v;

    if (volume_check_begin(p->store, seen, ACTIVITY_STANDBY_CHANGE, why) < 0)
        return ERR_CONFLICT;
    if (on != NULL && id_equal(&on->id, &seen->node_id))
        return errmsg_set(why, ERR_INVALID, "%s holds it; choose another node", node_name(on));
    if (on != NULL &&
        (check_copies(on, why) < 0 || check_copies(plan_get_node(p, &seen->node_id), why) < 0))
        return ERR_CONFLICT;
    v = plan_edit_volume(p, &seen->id);
    if (v == NULL)
        return p->err;
    if (on == NULL) {
        volume_discard_standby(p, v);
        volume_end_standby(v);
        return 0;
    }
    if (v->standby == NULL && (v->standby = calloc(1, sizeof(*v->standby))) == NULL)
        return p->err = errmsg_set(why, -ENOMEM, "out of memory");
    if (!id_equal(&v->standby->copy.node_id, &on->id))
        change_node_of_set(p, v, &on->id);
    v->standby->interval = interval;
    /* The request is the user's consent to overwrite a copy of earlier data. */
    v->standby->copy.epoch = v->epoch;
    copy_enter(p, &v->standby->copy, PHASE_IDLE);
    v->standby->copy.since = 0; /* due at once */
    copy_set_error(p, &v->standby->copy.error, "");
    return 0;
}

/* Updates the standby copy after a move or failover has raised the claim's epoch. `former` is the
 * previous holder. If the new holder was the standby node, the two nodes exchange roles. */
void standby_follow_holder(struct plan *p, struct volume *v, const struct id *former)
{
    bool is_of_this_data;

    if (v->standby == NULL)
        return;
    /* Only a copy that was current before the handover gets the new epoch. An older copy has other
     * data, and must stay protected from refreshes. */
    is_of_this_data = v->standby->copy.epoch + 1 == v->epoch;
    if (!id_equal(&v->standby->copy.node_id, &v->node_id)) {
        v->standby->copy.epoch += is_of_this_data;
        return;
    }
    /* The standby node is now the holder. After a move the node has newer data, so its standby copy
     * is deleted. After a failover there is nothing to delete, because the standby copy has become
     * the volume. */
    if (is_of_this_data && (v->move == NULL || !v->move->is_failover))
        volume_discard_copy(p, v, v->standby->copy.id, v->node_id);
    start_over(p, v, former);
    if (id_is_none(former))
        /* There is no previous holder to take the copy. Assign the copy to an ID that no node has,
         * so that standby_replace_lost() chooses a node. */
        v->standby->copy.node_id = fresh_id(p);
    v->standby->copy.epoch = v->epoch;
}

/* Updates the standby copy after an adoption. If the standby node has become the holder, a new copy
 * begins on the previous holder, `former`. The existing copies have the data from before the
 * adoption, so they are not discarded, and their nodes keep them as volumes. */
void standby_leave_holder(struct plan *p, struct volume *v, const struct id *former)
{
    if (v->standby == NULL || !id_equal(&v->standby->copy.node_id, &v->node_id))
        return;
    v->standby->former = (struct former_standby){ 0 };
    start_over(p, v, former);
    if (id_is_none(former) || id_equal(former, &v->node_id))
        /* Assign the copy to an ID that no node has, so that standby_replace_lost() chooses a
         * node. */
        v->standby->copy.node_id = fresh_id(p);
    v->standby->copy.epoch = v->epoch;
}

/* --- A copy or a node that is lost */

/* Forgets a copy that its node has reported as missing or as different from the record. The next
 * copy gets a new ID, so it does not overwrite whatever the node has under the old ID. */
void standby_forget_copy(struct plan *p, struct volume *v, const struct id *copy_id)
{
    const struct id node = v->standby->copy.node_id;
    uint64_t epoch = v->standby->copy.epoch;

    if (id_equal(&v->standby->former.id, copy_id)) {
        v->standby->former = (struct former_standby){ 0 };
        return;
    }
    start_over(p, v, &node);
    v->standby->copy.epoch = epoch;
}

/* Ranks a candidate for the standby copy; lower is better. A node that already has a standby copy
 * of another volume of the group ranks first, because a task's volumes must all fail over to the
 * same node. Other nodes rank by the number of standby copies that they have. */
static size_t rank_of(const struct plan *p, const struct group *g, const struct node *n)
{
    struct store_iter it;
    size_t copies = 0;

    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, stored) {
        const struct volume *v = plan_get_volume(p, &stored->id);

        if (v == NULL || v->standby == NULL || !id_equal(&v->standby->copy.node_id, &n->id))
            continue;
        for (size_t i = 0; i < g->count; i++)
            if (id_equal(&g->volumes[i], &v->id))
                return 0;
        copies++;
    }
    return copies + 1;
}

const struct node *standby_choose_node(struct plan *p, const struct volume *v)
{
    const struct group g = group_by_tasks(p, v);
    const struct node *best = NULL;
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_NODE, struct node, stored) {
        const struct node *n = plan_get_node(p, &stored->id);

        if (n != NULL && !id_equal(&n->id, &v->node_id) &&
            check_target(p, &g, n, &(struct errmsg){ "" }) == 0 &&
            (best == NULL || rank_of(p, &g, n) < rank_of(p, &g, best)))
            best = n;
    }
    return best;
}

/* Returns whether the standby copy may be given up for a new copy on another node. The holder must
 * be able to supply the same data again. Otherwise the present copy may be the last one, and must
 * stay on record. */
static bool may_be_replaced(const struct plan *p, const struct volume *v)
{
    return v->standby->copy.epoch == v->epoch && v->state == VOLUME_BOUND &&
           volume_has_source(p, v);
}

const struct node *standby_choose_successor(struct plan *p, const struct volume *v,
                                            struct errmsg *why)
{
    if (!may_be_replaced(p, v)) {
        errmsg_set(why, 0,
                   "this may be the last copy of the volume's data; see `shoal volume status %s`",
                   v->name);
        return NULL;
    }
    errmsg_set(why, 0, "no other node can take it; add one that can run its tasks");
    return standby_choose_node(p, v);
}

/* Chooses another standby node if the present node is removed, is drained, or has been down for long. */
void standby_replace_lost(struct plan *p, const struct volume *seen)
{
    const struct node *n;
    struct volume *v;

    if (seen->standby == NULL || seen->move != NULL || !may_be_replaced(p, seen))
        return;
    n = plan_get_node(p, &seen->standby->copy.node_id);
    if (n != NULL && !drain_moves_copies(p->store, n) &&
        !(node_is_down(n) && plan_is_due(p, n->status.since + LOST_AFTER_NS)))
        return;
    n = standby_choose_node(p, seen);
    if (n == NULL || (v = plan_edit_volume(p, &seen->id)) == NULL)
        return;
    change_node_of_set(p, v, &n->id);
    v->standby->copy.epoch = v->epoch;
    v->standby->copy.since = 0; /* due at once */
}

/* --- Refreshing */

/* Fails if the copy must not or cannot be refreshed. */
static int check_standby(const struct plan *p, const struct volume *v, struct errmsg *why)
{
    const struct volume_copy *c = &v->standby->copy;
    char again[STANDBY_ARGUMENTS_MAX];

    standby_arguments(p->store, v, v, again);
    /* Check for a removed standby node first. The errors below advise using the copy, which is gone
     * with its node. */
    if (plan_get_node(p, &c->node_id) == NULL)
        return check_copies(NULL, why);
    /* In the next two cases, a refresh would overwrite what may be the last copy of the old
     * data. */
    if (v->state == VOLUME_UNBOUND || v->state == VOLUME_MISSING)
        return errmsg_set(why, ERR_CONFLICT,
                          "the volume's own data was abandoned or is missing; use `shoal volume "
                          "failover`, or overwrite the copy with `shoal volume standby %s`",
                          again);
    if (c->epoch != v->epoch)
        return errmsg_set(
            why, ERR_CONFLICT,
            "the copy keeps the data from before the volume was restored or replaced; `shoal "
            "volume standby %s` overwrites the copy with the present data",
            again);
    if (check_copies(plan_get_node(p, &c->node_id), why) < 0)
        return ERR_CONFLICT;
    return check_copies(plan_get_node(p, &v->node_id), why);
}

/* Returns whether a refresh has to wait. The holder's files are not available while the volume is
 * being moved or restored, or is new or unmounted. The standby node is not ready while it still has
 * to rename old data of this volume. */
static bool gives_way(const struct plan *p, const struct volume *v)
{
    return volume_check_continue(p->store, v, ACTIVITY_REFRESH, &(struct errmsg){ "" }) < 0 ||
           v->state != VOLUME_BOUND || volume_is_unmounted(v) ||
           volume_has_leftover_on(v, &v->standby->copy.node_id);
}

/* Returns the decision for a copy that cannot be refreshed. An idle copy fails only if the error is
 * new. Otherwise every reconcile pass would record the same failure again. */
static int refuse_refresh(const struct volume_copy *c, const struct errmsg *why)
{
    return c->phase == PHASE_IDLE && strcmp(str_or_empty(c->error), why->text) == 0 ? STAY
                                                                                    : ERR_CONFLICT;
}

/* Makes the refresh of `v` wait for an operation on the volume `cause`, which may be `v` itself. A
 * short wait is normal. After GIVE_WAY_NS the wait is reported as an error, so that a copy does not
 * grow stale unnoticed. */
static int wait_for(struct plan *p, const struct volume *v, const struct volume *cause,
                    struct errmsg *why)
{
    const struct volume_standby *s = v->standby;

    if (s->taken_at == 0 || !plan_is_due(p, s->taken_at + s->interval + GIVE_WAY_NS))
        return STAY;
    errmsg_set(why, 0, "it is not refreshed while volume %s %s", cause->name,
               cause->move != NULL          ? "is being moved; see `shoal operation ls`"
               : volume_is_unmounted(cause) ? "is not mounted; see `shoal volume status`"
               : volume_is_restored(cause)
                   ? "is being restored"
                   : "is still on the standby node; stop what uses it there");
    return refuse_refresh(&s->copy, why);
}

/* Decides whether a refresh that is due can begin. Every other volume of the set must be ready too,
 * or the copies would be of different moments. */
static int decide_due(struct plan *p, const struct volume *v, struct errmsg *why)
{
    const struct group g = group_by_standby(p, v);

    for (size_t i = 1; i < g.count; i++) {
        const struct volume *other = plan_get_volume(p, &g.volumes[i]);

        if (check_standby(p, other, why) < 0) {
            errmsg_prefix(why, 0, "it waits for the copy of volume %s of the same task",
                          other->name);
            return refuse_refresh(&v->standby->copy, why);
        }
        if (gives_way(p, other))
            return wait_for(p, v, other, why);
        if (!volume_may_begin(p->store, other, ACTIVITY_REFRESH))
            return STAY;
    }
    return PHASE_PREPARING;
}

static int decide(struct plan *p, const struct volume *v, struct errmsg *why)
{
    const struct volume_copy *c = &v->standby->copy;

    if (check_standby(p, v, why) < 0)
        return refuse_refresh(c, why);
    /* A refresh in progress is cancelled if it must yield to another operation, or if its set has
     * lost a member. Neither is a fault of the copy, so the error of the last attempt is stored
     * again unchanged. */
    if (gives_way(p, v) || check_set(p, v, &c->set, why) < 0)
        return c->phase == PHASE_IDLE ? wait_for(p, v, v, why)
                                      : errmsg_set(why, ERR_CONFLICT, "%s", str_or_empty(c->error));
    if (c->phase != PHASE_IDLE)
        return c->phase == PHASE_PREPARING && c->is_done ? PHASE_COPYING : STAY;
    /* The full interval also applies after a node has reported an error. Each attempt may freeze
     * the tasks, so quick retries would disturb the service. */
    return c->since == 0 || plan_is_due(p, c->since + v->standby->interval) ? decide_due(p, v, why)
                                                                            : STAY;
}

static void begin_refresh(struct plan *p, const struct volume *due)
{
    const struct group g = group_by_standby(p, due);
    const struct volume_set set = set_for(p, &g);
    struct volume *v;

    for (size_t i = 0; (v = group_edit(p, &g, i)) != NULL; i++) {
        copy_enter(p, &v->standby->copy, PHASE_PREPARING);
        v->standby->copy.set = set;
    }
}

static void enter(struct plan *p, struct volume *v, int phase)
{
    struct group g = phase == PHASE_COPYING ? group_by_tasks(p, v) : (struct group){ 0 };

    if (phase == PHASE_PREPARING)
        begin_refresh(p, v);
    else
        copy_enter(p, &v->standby->copy, (enum copy_phase)phase);
    v->standby->copy.max_pause = group_max_pause(p, &g);
}

static void fail(struct plan *p, struct volume *v, const char *error)
{
    enter(p, v, PHASE_IDLE);
    v->standby->copy.since = 0; /* due as soon as the obstacle is gone */
    copy_set_error(p, &v->standby->copy.error, error);
}

static void end_refresh(struct plan *p, struct volume *v, const struct copy_report *r,
                        const char *error)
{
    struct volume_standby *s = v->standby;

    /* The time comes from the holder's clock. It must not be in the future, nor 0, which means that
     * no copy is complete. */
    if (str_is_empty(error)) {
        s->taken_at = MAX(MIN(r->taken_at, p->now.wall), 1);
        volume_discard_copy(p, v, s->former.id, s->former.node_id);
        s->former = (struct former_standby){ 0 };
    }
    copy_set_error(p, &s->copy.error, error);
    copy_enter(p, &s->copy, PHASE_IDLE);
}

/* Handles a node's report on a refresh. If the standby node reports success, it is merely ready to
 * receive. The holder reports success only when the whole set is complete. So the holder's success,
 * like an error of either node, ends the refresh for all volumes of the set. */
static void reported(struct plan *p, struct volume *v, const struct copy_report *r,
                     const char *error)
{
    const struct group g = group_by_set(p, v, &v->standby->copy.set);

    if (str_is_empty(error) && r->command.action == COPY_RECEIVE) {
        v->standby->copy.is_done = true;
        return;
    }
    for (size_t i = 0; (v = group_edit(p, &g, i)) != NULL; i++)
        end_refresh(p, v, r, error);
}

/* Entering any phase is a part of a refresh, which overwrites the copy. So the copy must be of the
 * holder's present data: a copy of earlier data may be all that is left of that data. */
static void check_entry(struct plan *p, const struct volume *v, UNUSED int phase)
{
    PLAN_REQUIRE(p, v->name, v->standby->copy.epoch == v->epoch);
    PLAN_REQUIRE(p, v->name, v->state == VOLUME_BOUND);
}

const struct machine standby_machine = { decide, NULL, check_entry, enter, fail, reported };
