/* Moves the volumes of a task to another node. Most of the data is copied while the tasks run. Then
 * the tasks stop, the rest is copied, and the target becomes the holder.
 *
 *     preparing -> copying -> stopping -> final sync -> installing -> handed over
 *                   |   ^
 *                  waiting      while the expected pause is too long, or the budget of members.h refuses
 *
 * A failover to a standby copy is a move that begins at installing. A mirrored volume is copied by
 * placing its mirror on the target, and its final sync consists of unmounting it.
 *
 * Terms:
 *   - The source is the present holder, and the target is the node that is to become the holder.
 *   - The pause is the time for which the tasks are stopped.
 *   - Installing gives the target's copy the name of the volume.
 *   - The handover changes the holder in the claim, and raises the claim's epoch.
 *   - A leftover is data that a node has been told to rename or delete.
 *
 * Invariants:
 *   - The volumes that a task mounts move together.
 *   - The source owns the data until the handover, which is one log entry. So any failure can
 *     simply end the move, and the tasks run at the source again.
 *   - From stopping on, no task that mounts the volumes is assigned to a node. Its writes would be
 *     missing from the target's copy.
 *   - Only installing continues without the source, because by then the target has every write.
 *   - Copying has no time limit. Waiting ends with another round of copying, or for a member at its
 *     service's progress deadline. Every other phase fails at its time limit. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/claims/claim.h"
#include "node/manager/claims/recovery.h"
#include "node/manager/orchestrator/members.h"
#include "node/manager/orchestrator/update.h"
#include "node/manager/plan/invariants.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/storage/replication/mirror.h"

/* The base of a phase's time limit. is_overdue() adds ten times the expected pause. */
#define PAUSED_PHASE_NS (600 * (int64_t)NS_PER_S)

/* Begins one move for all volumes of the group, with the target and options of `like`, and returns
 * the move's ID. A failover installs the standby copy, so it takes that copy's ID and ends any
 * refresh in progress. */
struct id move_begin(struct plan *p, const struct group *g, const struct volume_move *like)
{
    struct id id = fresh_id(p);
    struct volume *v;

    for (size_t i = 0; p->err == 0 && (v = group_edit(p, g, i)) != NULL; i++) {
        if ((v->move = malloc(sizeof(*v->move))) == NULL) {
            p->err = -ENOMEM;
            break;
        }
        *v->move = *like;
        v->move->id = id;
        v->move->copy.id = like->is_failover ? v->standby->copy.id : fresh_id(p);
        v->move->copy.epoch = v->epoch;
        v->move->paused_at = like->is_failover ? p->now.wall : 0;
        copy_enter(p, &v->move->copy, like->is_failover ? PHASE_INSTALLING : PHASE_PREPARING);
        if (like->is_failover)
            copy_enter(p, &v->standby->copy, PHASE_IDLE);
    }
    return id;
}

/* --- Requests */

int move_request(struct plan *p, const struct volume *v, const struct node *to, struct id *out_id,
                 struct errmsg *why)
{
    const struct id id = v->id;
    struct group g = v->move == NULL ? (struct group){ 0 } : group_by_move(p, &v->move->id);
    struct volume *moving;

    *out_id = (struct id){ "" };
    if (v->move != NULL && !volume_is_adopting(v) && id_equal(&v->move->copy.node_id, &to->id)) {
        /* The volume is already moving to this node, perhaps for a drain that waits for a shorter
         * pause. The user's request takes that move over: any pause is now accepted, and the move
         * continues even if the drain ends. */
        *out_id = v->move->id;
        for (size_t i = 0; (moving = group_edit(p, &g, i)) != NULL; i++) {
            moving->move->copy.max_pause = 0;
            moving->move->is_drain = false;
        }
        return 0;
    }
    /* A move to another node cancels the present move, unless the target is already giving its copy
     * the volume's name. */
    if (v->move != NULL && v->move->copy.phase == PHASE_INSTALLING)
        return volume_check_begin(p->store, v, ACTIVITY_MOVE, why);
    for (size_t i = 0; (moving = group_edit(p, &g, i)) != NULL; i++)
        move_machine.fail(p, moving, WAS_CANCELLED);
    v = plan_get_volume(p, &id);
    /* A request to move to the holder is how a user cancels a move. */
    if (id_equal(&v->node_id, &to->id))
        return 0;
    g = group_to_move(p, v);
    if (group_check_begin(p, &g, ACTIVITY_MOVE, why) < 0)
        return ERR_CONFLICT;
    for (size_t i = 0; i < g.count; i++) {
        const struct volume *each = plan_get_volume(p, &g.volumes[i]);

        /* All volumes of a task move together, so each must have data and be free to move. Any
         * earlier move of `v` was cancelled above, but the task's other volumes may still be
         * moving. */
        if (each->state != VOLUME_BOUND || each->move != NULL)
            return errmsg_set(why, ERR_CONFLICT, "volume %s is %s", each->name,
                              each->move != NULL
                                  ? "being moved"
                                  : enum_text(&volume_state_names, (int)each->state));
    }
    if (check_copies(plan_get_node(p, &v->node_id), why) < 0)
        return errmsg_prefix(why, ERR_CONFLICT, "its holder");
    if (check_move_target(p, &g, to, why) < 0)
        return ERR_CONFLICT;
    *out_id = move_begin(p, &g, &(struct volume_move){ .copy.node_id = to->id });
    return 0;
}

static int check_own_copy(const struct volume *v, struct errmsg *why)
{
    if (v->standby == NULL || v->standby->taken_at == 0)
        return errmsg_set(why, ERR_CONFLICT, "volume %s has no complete standby copy", v->name);
    return 0;
}

/* Checks that `v`, another volume of the same task, can fail over to node `n` too. If the standby
 * copy of `v` is on another node, the error message describes how to fail `v` over alone. Those
 * steps begin by scaling the service to 0, because a task that started while `v` has no holder
 * would get a new, empty volume. */
static int check_partner(const struct volume *v, const struct node *n, struct errmsg *why)
{
    if (v->standby == NULL || v->standby->taken_at == 0)
        return errmsg_set(why, ERR_CONFLICT,
                          "its task also mounts volume %s, which has no complete standby copy; "
                          "bring its holder back, or %s",
                          v->name,
                          v->backup.good_at != 0
                              ? "use its backup as docs/reference/volume-copies.md describes for "
                                "an incomplete set"
                              : "give up the data of that volume with `shoal volume unbind`, and "
                                "repeat this command");
    if (!id_equal(&v->standby->copy.node_id, &n->id))
        return errmsg_set(why, ERR_CONFLICT,
                          "its task also mounts volume %s, whose standby copy is on another node; "
                          "bring its holder back, or scale the service to 0, run `shoal volume "
                          "unbind %s`, `shoal volume failover %s` and `shoal volume move %s %s`, "
                          "repeat this command, and only then scale up",
                          v->name, v->name, v->name, v->name, node_name(n));
    return 0;
}

int failover_request(struct plan *p, const struct volume *v, struct id *out_id, struct errmsg *why)
{
    const struct id id = v->id;
    const struct node *holder = plan_get_node(p, &v->node_id);
    struct volume_move like = { .is_failover = true };
    struct group g = group_by_tasks(p, v);
    struct volume *each;

    if (volume_is_mirrored(v) && (v->standby == NULL || volume_prefers_mirror(p->store, v)))
        return mirror_force_failover(p, v, out_id, why);
    /* While the standby node is being changed, only the former standby copy is complete. */
    for (size_t i = 0; (each = group_edit(p, &g, i)) != NULL; i++)
        if (each->standby != NULL && !id_is_none(&each->standby->former.id))
            standby_return_to_former(p, each);
    v = plan_get_volume(p, &id);
    if (group_check_begin(p, &g, ACTIVITY_FAILOVER, why) < 0 || check_own_copy(v, why) < 0)
        return ERR_CONFLICT;
    like.copy.node_id = v->standby->copy.node_id;
    if (id_equal(&like.copy.node_id, &v->node_id))
        return errmsg_set(why, ERR_CONFLICT,
                          "its standby node is also its holder; move the volume first");
    /* A failover loses the writes since the last refresh, so it is refused while the holder is able
     * to move the volume instead. The exception is a standby copy of an earlier epoch. Such a copy
     * has other data than the holder, and a failover is how a user returns to the copy's data. */
    if (holder != NULL && !node_is_down(holder) && !node_disk_fails(holder) &&
        v->state != VOLUME_MISSING && v->standby->copy.epoch == v->epoch)
        return errmsg_set(
            why, ERR_CONFLICT,
            "its holder %s is not down; use `shoal volume move` instead, which loses no data",
            node_name(holder));
    if (check_target(p, &g, plan_get_node(p, &like.copy.node_id), why) < 0)
        return ERR_CONFLICT;
    for (size_t i = 1; i < g.count; i++)
        if (check_partner(plan_get_volume(p, &g.volumes[i]), plan_get_node(p, &like.copy.node_id),
                          why) < 0)
            return ERR_CONFLICT;
    *out_id = move_begin(p, &g, &like);
    return 0;
}

/* --- The end */

bool volume_has_source(const struct plan *p, const struct volume *v)
{
    const struct node *holder = plan_get_node(p, &v->node_id);

    return v->state != VOLUME_MISSING && check_copies(holder, &(struct errmsg){ "" }) == 0 &&
           !node_disk_fails(holder);
}

/* Sets the volume's ancestors to `before` plus the copy of this move. A full list drops its oldest
 * entry. The data left by that oldest move then never expires, and stays until a user removes
 * it. */
static void add_ancestor(struct plan *p, struct volume *v, const struct str_list *before)
{
    for (size_t i = before->count == VOLUME_ANCESTORS_MAX; i <= before->count; i++)
        if (str_list_append(&v->ancestors,
                            i < before->count ? before->items[i] : v->move->copy.id.text) < 0)
            p->err = -ENOMEM;
}

/* Makes the target the holder, and tells the former holder to rename its data. After an ordinary
 * move the target has all of that data, so the renamed volume may expire (COPY_RETIRE). After a
 * failover or adoption, the renamed volume may have writes that exist nowhere else, and is kept
 * (COPY_DIVERGE). */
static void hand_over(struct plan *p, struct volume *v)
{
    const struct id former = v->node_id;
    bool continues = !v->move->is_failover && !volume_is_adopting(v);
    struct str_list ancestors = v->ancestors;
    uint64_t size = v->size;

    v->ancestors = (struct str_list){ 0 };
    if (!id_is_none(&former) && !id_equal(&former, &v->move->copy.node_id))
        volume_add_leftover(p, v, v->move->copy.id, former, continues ? COPY_RETIRE : COPY_DIVERGE);
    volume_hand_over(p, v, plan_get_node(p, &v->move->copy.node_id));
    v->state = VOLUME_BOUND;
    v->size = size;
    if (continues)
        add_ancestor(p, v, &ancestors);
    str_list_clear(&ancestors);
    if (volume_is_adopting(v)) {
        standby_leave_holder(p, v, &former);
    } else {
        standby_follow_holder(p, v, &former);
        volume_keep_backups(v);
    }
}

/* Records the outcome of the move, and removes the move. `error` is NULL after a handover. */
static void end(struct plan *p, struct volume *v, const char *error)
{
    const struct volume_move *m = v->move;
    struct move_outcome *last = &v->last_move;
    struct errmsg why;

    last->id = m->id;
    last->node_id = m->copy.node_id;
    last->is_past = false;
    last->is_failover = m->is_failover;
    last->ended_at = p->now.wall;
    last->pause = m->paused_at == 0 ? 0 : MAX(p->now.wall - m->paused_at, 0);
    /* Count the attempts of a drain that stopped the tasks and then failed. Without a limit, a
     * lasting fault would make the drain interrupt the service for ever. */
    last->failed_stops =
        error == NULL || !m->is_drain ? 0 : last->failed_stops + (m->paused_at != 0);
    if (last->failed_stops >= DRAIN_FAILED_STOPS_MAX) {
        errmsg_set(&why, 0,
                   "the drain has given up after %d attempts that stopped the volume's tasks; fix "
                   "the cause, then use `shoal volume move`: %.500s",
                   DRAIN_FAILED_STOPS_MAX, error);
        error = why.text;
    }
    copy_set_error(p, &last->error, str_or_empty(error));
    fields_deinit(&volume_move_type, v->move);
    free(v->move);
    v->move = NULL;
}

static void fail(struct plan *p, struct volume *v, const char *error)
{
    const struct volume_copy *c = &v->move->copy;
    bool may_be_last = v->state == VOLUME_UNBOUND && !v->move->is_failover;

    /* Clean up the target. If it was installing, it may already have the data under the volume's
     * name, and is told to undo the install. But if a user has abandoned the source's data
     * meanwhile, the target's copy may be the last one, and is kept under another name. If the
     * target was in the final sync, it may have a complete copy, which a node never deletes by
     * itself. The target is told to delete that copy only if the source still has the same data. */
    if (volume_is_adopting(v))
        adoption_failed(p, v);
    else if (c->phase == PHASE_INSTALLING && !volume_swaps(v))
        volume_add_leftover(p, v, c->id, c->node_id, may_be_last ? COPY_DIVERGE : COPY_UNINSTALL);
    else if (c->phase == PHASE_FINAL_SYNC && c->epoch == v->epoch && volume_has_source(p, v))
        volume_discard_copy(p, v, c->id, c->node_id);
    end(p, v, error);
}

/* --- The phases */

bool volume_has_tasks(const struct plan *p, const struct volume *v)
{
    struct store_iter it;

    STORE_EACH_OF_NODE (&it, p->store, &v->node_id, stored) {
        const struct task *t = plan_get_task(p, &stored->id);

        if (t != NULL && !task_state_is_terminal(t->status.state) &&
            task_volume_find(&t->volumes, v->name) != NULL)
            return true;
    }
    return false;
}

/* Returns the extra time that installing may take. If the volume's directory is a mount point, the
 * data cannot be renamed into place and is copied, at an assumed 1 MB per second or more. */
static int64_t time_to_install(struct plan *p, const struct volume_move *m)
{
    const struct group g = group_by_move(p, &m->id);
    uint64_t seconds = 0;

    for (size_t i = 0; i < g.count; i++)
        seconds += plan_get_volume(p, &g.volumes[i])->size / 1000000;
    return (int64_t)(MIN(seconds, UINT64_C(1000000)) * NS_PER_S);
}

/* Returns when the phase began, or a copy of the move last advanced. An attempt that a node repeats
 * after an error is no progress, or the tasks might stay stopped for ever. */
static wall_ns progressed_at(struct plan *p, const struct volume_move *m)
{
    const bool copies = m->copy.phase >= PHASE_FINAL_SYNC && str_is_empty(m->obstacle);
    const struct group g = copies ? group_by_move(p, &m->id) : (struct group){ 0 };
    wall_ns last = m->copy.since;

    for (size_t i = 0; i < g.count; i++)
        last = MAX(last, MIN(plan_get_volume(p, &g.volumes[i])->copying.advanced_at, p->now.wall));
    return last;
}

/* Returns whether the phase has reached its time limit, and otherwise schedules a reconcile pass
 * for that moment. Copying has no limit, since it depends on the size and keeps no task waiting. */
static bool is_overdue(struct plan *p, const struct volume_move *m)
{
    int64_t limit = PAUSED_PHASE_NS + 10 * MIN(m->progress.pause, 1000 * PAUSED_PHASE_NS);

    if (m->copy.phase == PHASE_INSTALLING)
        limit += time_to_install(p, m);
    return m->copy.phase != PHASE_COPYING &&
           plan_is_due(p, progressed_at(p, m) +
                              (m->copy.phase == PHASE_WAITING ? COPY_RETRY_NS : limit));
}

/* Returns whether the expected pause exceeds the move's limit. The limit does not apply to a volume
 * without tasks, since no service would be interrupted. */
static bool is_pause_too_long(const struct plan *p, const struct volume *v)
{
    const struct volume_move *m = v->move;

    return m->copy.max_pause != 0 && m->progress.pause > m->copy.max_pause &&
           volume_has_tasks(p, v);
}

/* Returns 1 if the work of the present phase is done, 0 if it is not, or an error. */
static int check_work(const struct plan *p, const struct volume *v, struct errmsg *why)
{
    const struct volume_copy *c = &v->move->copy;
    int rc = volume_swaps(v) ? mirror_check_swap(v, why) : c->is_done;

    if (rc < 0 || c->phase == PHASE_STOPPING)
        return rc < 0 ? rc : !volume_has_tasks(p, v);
    if (!volume_swaps(v) || c->phase == PHASE_COPYING)
        return rc;
    /* For a mirrored volume there is nothing to prepare, and the last phases only wait for the
     * unmount, which flushes the last writes to the mirror. The target must have answered since the tasks
     * stopped, because a node that was lost meanwhile does not count as down yet. */
    if (c->phase == PHASE_FINAL_SYNC && !c->is_done)
        return 0;
    return c->phase == PHASE_PREPARING || !v->mirror->is_mounted;
}

/* Asks the budget for all volumes of the move, so that they give the same answer. *out_deadline is how long the
 * move may wait; 0: for ever. */
static bool awaits_member(struct plan *p, const struct volume *v, int64_t *out_deadline,
                          struct errmsg *why)
{
    const struct group g = group_by_move(p, &v->move->id);

    for (size_t i = 0; i < g.count; i++) {
        const struct service *s;
        const enum stop_answer answer =
            members_allow_stops_on(p, &v->node_id, plan_get_volume(p, &g.volumes[i]), &s, why);

        if (answer != STOP_ALLOWED) {
            *out_deadline = answer >= STOP_WAITS ? update_deadline(s) : 0;
            return true;
        }
    }
    return false;
}

static void note_member(struct plan *p, const struct volume *seen, const char *text)
{
    struct volume *v = strcmp(str_or_empty(seen->move->obstacle), text) == 0
                           ? NULL
                           : plan_edit_volume(p, &seen->id);

    if (v != NULL)
        copy_set_error(p, &v->move->obstacle, text);
}

static int decide_for_member(struct plan *p, const struct volume *v, struct errmsg *why)
{
    int64_t deadline;

    if (!awaits_member(p, v, &deadline, why))
        return PHASE_COPYING;
    if (deadline != 0 && plan_is_due(p, update_later(v->move->copy.since, deadline)))
        return errmsg_prefix(why, ERR_TIMEOUT, "it has waited until the progress deadline");
    note_member(p, v, why->text);
    return STAY;
}

static int decide(struct plan *p, const struct volume *v, struct errmsg *why)
{
    const struct node *source = plan_get_node(p, &v->node_id);
    const struct volume_move *m = v->move;
    bool needs_source = m->copy.phase != PHASE_INSTALLING;
    int rc;

    if (volume_is_adopting(v))
        return adoption_decide(p, v, why);
    if (check_copies(plan_get_node(p, &m->copy.node_id), why) < 0)
        return errmsg_prefix(why, ERR_CONFLICT, "the target");
    /* The target's copy is valid only for the data that the move began with. If a user has unbound
     * the volume meanwhile, a handover would bring back abandoned data. Only a failover may do
     * so. */
    if (v->epoch != m->copy.epoch && v->state == VOLUME_BOUND && volume_is_mirrored(v))
        return errmsg_set(why, ERR_CONFLICT, "volume %s has failed over meanwhile", v->name);
    if (v->epoch != m->copy.epoch || (needs_source && v->state != VOLUME_BOUND) ||
        (!m->is_failover && v->state == VOLUME_UNBOUND))
        return errmsg_set(why, ERR_CONFLICT, "volume %s was unbound or is missing", v->name);
    if (needs_source && check_copies(source, why) < 0)
        return errmsg_prefix(why, ERR_CONFLICT, "the source");
    if (!str_is_empty(m->copy.error))
        return errmsg_set(why, ERR_CONFLICT, "%s", m->copy.error);
    /* A move for a drain is cancelled when the drain ends. Once the tasks are being stopped, the
     * move continues anyway: the outage has begun, and would have been for nothing. */
    if (m->is_drain && !volume_is_paused(v) && source->spec.availability != AVAILABILITY_DRAIN)
        return errmsg_set(why, ERR_CONFLICT, "the drain of %s was ended", node_name(source));
    /* The mirror is brought only to a node that could take over, so the move would wait for ever. */
    if (volume_swaps(v) && !volume_is_paused(v) &&
        !id_equal(&v->mirror->set.mirror.node_id, &m->copy.node_id)) {
        const struct group g = group_by_tasks(p, v);

        if (check_mounting_target(p, &g, plan_get_node(p, &m->copy.node_id), why) < 0)
            return errmsg_prefix(why, ERR_CONFLICT, "the target");
    }
    if (m->copy.phase == PHASE_WAITING && !move_awaits_shorter_pause(m))
        return decide_for_member(p, v, why);
    /* Another round of copying gives a new estimate of the pause. If a user has lifted the limit,
     * there is nothing to wait for. */
    if (m->copy.phase == PHASE_WAITING)
        return is_overdue(p, m) || m->copy.max_pause == 0 ? PHASE_COPYING : STAY;
    if (is_overdue(p, m))
        return errmsg_set(why, ERR_TIMEOUT, "the phase \"%s\" took too long",
                          enum_text(&copy_phase_names, (int)m->copy.phase));
    if ((rc = check_work(p, v, why)) <= 0)
        return rc < 0 ? rc : STAY;
    if (m->copy.phase == PHASE_COPYING && !is_pause_too_long(p, v))
        return awaits_member(p, v, &(int64_t){}, why) ? PHASE_WAITING : PHASE_STOPPING;
    if (m->copy.phase == PHASE_COPYING && !m->is_drain) /* it only spreads members */
        return errmsg_set(
            why, ERR_CONFLICT,
            "it would pause the tasks for longer than the label " LABEL_VOLUME_MAX_PAUSE " allows");
    /* The phases are numbered in order. A move in `copying` gets here only if its tasks would be
     * stopped for longer than `max_pause`. It then enters `waiting`, and copies again later. */
    return (int)m->copy.phase + 1;
}

static void enter(struct plan *p, struct volume *v, int phase)
{
    struct errmsg why;

    if (phase == MOVE_HANDED_OVER) {
        if (volume_swaps(v))
            spare_end_move(p, v);
        (volume_swaps(v) ? mirror_swap : hand_over)(p, v);
        end(p, v, NULL);
        return;
    }
    if (phase == PHASE_COPYING)
        str_clear(&v->move->obstacle);
    if (phase == PHASE_WAITING && !is_pause_too_long(p, v) &&
        awaits_member(p, v, &(int64_t){}, &why))
        copy_set_error(p, &v->move->obstacle, why.text);
    copy_enter(p, &v->move->copy, (enum copy_phase)phase);
    if (phase == PHASE_STOPPING)
        v->move->paused_at = p->now.wall;
    /* Called only to schedule a reconcile pass for the time limit of the new phase. */
    (void)is_overdue(p, v->move);
}

/* Fails if a task on the holder mounts the volume without a claim. A move stops only the tasks that
 * have the claim, so such a task would keep writing at the source, and those writes would be
 * lost. */
static int check_other_users(const struct plan *p, const struct volume *v, struct errmsg *why)
{
    struct store_iter it;

    STORE_EACH_OF_NODE (&it, p->store, &v->node_id, t) {
        const struct task_container *c = t->spec.container;

        if (c == NULL || !task_is_live(t) || task_state_is_terminal(t->status.state) ||
            task_volume_find(&t->volumes, v->name) != NULL)
            continue;
        for (size_t i = 0; i < c->mounts.count; i++)
            if (mount_is_named_volume(&c->mounts.items[i]) &&
                strcmp(c->mounts.items[i].source, v->name) == 0)
                return errmsg_set(
                    why, ERR_CONFLICT,
                    "service %s also mounts volume %s, but its task would not move with the "
                    "volume, and its later writes would be lost; stop that task on node %s first",
                    t->service_name, v->name, v->node_name);
    }
    return 0;
}

/* Repeats the checks of the request just before the tasks stop, because the services and the target
 * may have changed while the data was copied. */
static int confirm(struct plan *p, const struct group *g, int phase, struct errmsg *why)
{
    const struct volume *v = plan_get_volume(p, &g->volumes[g->count - 1]);
    struct group now;

    if (phase != PHASE_STOPPING)
        return 0;
    now = group_to_move(p, v);
    for (size_t i = 0; i < now.count; i++) {
        const struct volume *other = plan_get_volume(p, &now.volumes[i]);

        if (other->move == NULL || !id_equal(&other->move->id, &v->move->id))
            return errmsg_set(
                why, ERR_CONFLICT,
                "a service has begun to mount volume %s too, which is not part of this move",
                other->name);
        if (check_other_users(p, other, why) < 0)
            return ERR_CONFLICT;
    }
    return check_move_target(p, &now, plan_get_node(p, &v->move->copy.node_id), why);
}

static void reported(struct plan *p, struct volume *v, const struct copy_report *r,
                     const char *error)
{
    struct volume_move *m = v->move;
    /* Not every report has an estimate of the pause, so the last known estimate is kept. */
    int64_t pause = r->progress.pause != 0 ? r->progress.pause : m->progress.pause;

    m->copy.is_done = r->has_ended;
    if (!str_is_empty(error))
        copy_set_error(p, &m->copy.error, error);
    if (r->command.action == COPY_SEND_LIVE || r->command.action == COPY_SEND_LAST) {
        m->progress = r->progress;
        m->progress.pause = pause;
    }
}

static void check_entry(struct plan *p, const struct volume *v, int phase)
{
    const struct volume_copy *c = &v->move->copy;

    /* A task that still ran would make writes that the final sync misses. */
    PLAN_REQUIRE(p, v->name, IMPLIES(phase == PHASE_FINAL_SYNC, !volume_has_tasks(p, v)));
    if (phase != MOVE_HANDED_OVER)
        return;
    /* The source owns the data until the target has all of it under the volume's name. */
    PLAN_REQUIRE(p, v->name, c->phase == PHASE_INSTALLING);
    if (volume_swaps(v)) {
        PLAN_REQUIRE(p, v->name, id_equal(&v->mirror->set.mirror.node_id, &c->node_id));
        PLAN_REQUIRE(p, v->name, !v->mirror->is_mounted);
    } else {
        PLAN_REQUIRE(p, v->name, c->is_done && str_is_empty(c->error));
    }
}

const struct machine move_machine = { decide, confirm, check_entry, enter, fail, reported };
