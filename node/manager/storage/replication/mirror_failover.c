/* Processes the reports of a mirrored volume's two nodes, and decides when the volume fails over to
 * its mirror. docs/decisions/mirrors.md has the rules of the protocol.
 *
 * Terms:
 *   - The holder is the node that mounts the volume and runs its tasks. The mirror is the copy on a
 *     second node, to which the holder sends its writes.
 *   - The in-sync list names the copies that have every acknowledged write. The holder's copy is
 *     always a member. The mirror is a member if `is_in_sync` is set.
 *   - A copy is whole if it has a state that a crash could have left, so that its file system can
 *     be mounted. A whole copy may still lack recent writes.
 *   - A view is what the managers have recorded from the reports of one of the two nodes.
 *   - The in-sync list is in doubt after the cluster's state was restored or recovered, because the nodes
 *     may then know a newer list than the managers do. claims/two_machines.h has a third cause.
 *   - A group is the volumes that tasks mount together.
 *
 * Invariants:
 *   - An automatic failover promotes only a mirror in the in-sync list, so it loses no acknowledged
 *     write. Only a user can force a failover to a mirror that is behind.
 *   - All volumes of a group fail over in one log entry, since a task needs them on one node.
 *   - Only a report from the mirror's node triggers an automatic failover, so that node is known to
 *     be running. If both nodes lose power while in sync, the first to return gets the volume.
 *   - The in-sync list stays in doubt until both nodes have reported. If a node reports a newer list
 *     meanwhile, the managers adopt that list. */
#include <errno.h>
#include <string.h>

#include "base/err.h"
#include "base/previous/mirror_protocols.h"
#include "node/manager/claims/claim.h"
#include "node/manager/claims/mirror_size.h"
#include "node/manager/claims/recovery.h"
#include "node/manager/claims/two_machines.h"
#include "node/manager/orchestrator/leases.h"
#include "node/manager/plan/invariants.h"
#include "node/manager/plan/reach.h"
#include "node/manager/storage/protection/protection.h"
#include "node/manager/storage/replication/mirror.h"
#include "node/shared/object/mirror_writes.h"

/* How long a failover waits for a holder that shuts down. shoal-containers.service gives the
 * shutdown the same time. */
#define SHUTDOWN_NS (300 * (int64_t)NS_PER_S) /* as in shoal-containers.service */
/* The progress of catching up is stored only about this many times, since each stored value costs a
 * log entry. */
#define PROGRESS_STEPS 16
/* The used share of the file system is stored in steps of this many percent, since each stored
 * value costs a log entry. */
#define USED_PERCENT_STEP 3

/* --- Handing over */

/* Discards what the nodes have reported, because the reports describe their former roles.
 * `is_exchange` means that the holder and the mirror have swapped roles. Each copy's generation
 * (its change counter) is then carried over to the copy's new role. */
static void forget_views(struct volume_mirror *m, bool is_exchange)
{
    const uint64_t of_former_holder = m->of_holder.generation,
                   of_former_mirror = m->of_mirror.generation;

    fields_deinit(&mirror_view_type, &m->of_holder);
    fields_deinit(&mirror_view_type, &m->of_mirror);
    mirror_forget_relays(m);
    if (is_exchange) {
        m->of_holder.generation = of_former_mirror;
        m->of_mirror.generation = of_former_holder;
    }
    /* If a rewind is in progress, the new holder repeats the rewind's present step, and the volume
     * stays unmounted meanwhile. */
    mirror_enter(m, m->points.rewind.step >= REWIND_MARKING ? MIRROR_UNMOUNTING : MIRROR_ON);
    m->points.rewind.is_done = m->points.rewind.mirror_has_undo_point = false;
    m->points.rewind.leaves_holder = false;
    m->is_mounted = m->resigns = m->is_hindered = false;
    m->remaining = 0;
    str_clear(&m->missing);
}

/* Assigns the volume to its new holder. The caller has already stored that holder in
 * v->mirror->set.
 *
 * `is_whole` says whether the new holder has every acknowledged write:
 * - If it does, the volume's standby copy (if any) is refreshed from the new holder from now on.
 * - If not, old copies on other nodes may have the missing writes. Those copies are kept, even if
 *   they were due to be deleted. */
static void hand_over(struct plan *p, struct volume *v, bool is_whole)
{
    const struct id former = v->node_id;
    const struct node *n = plan_get_node(p, &v->mirror->set.holder.node_id);

    forget_views(v->mirror, /*is_exchange=*/is_whole);
    v->node_id = v->mirror->set.holder.node_id;
    v->state = VOLUME_BOUND;
    v->epoch++;
    volume_keep_backups(v);
    if (str_set(&v->node_name, n == NULL ? v->node_id.text : node_name(n)) < 0)
        p->err = -ENOMEM;
    if (is_whole)
        standby_follow_holder(p, v, &former);
    else
        volume_keep_leftovers(v);
}

void mirror_swap(struct plan *p, struct volume *v)
{
    bool is_promoted = mirror_set_promote(&v->mirror->set);

    PLAN_REQUIRE(p, v->name, is_promoted);
    hand_over(p, v, /*is_whole=*/true);
}

int mirror_check_swap(const struct volume *v, struct errmsg *why)
{
    const struct volume_mirror *m = v->mirror;
    bool is_on_target = id_equal(&m->set.mirror.node_id, &v->move->copy.node_id);
    bool has_spare_there = id_equal(&m->set.spare.node_id, &v->move->copy.node_id);
    const char *error = str_or(m->of_holder.error, is_on_target      ? m->of_mirror.error
                                                   : has_spare_there ? m->spare.view.error
                                                                     : "");

    if (mirror_is_in_doubt(m) || !str_is_empty(error))
        return errmsg_set(why, ERR_CONFLICT, "%s", str_or(error, MIRROR_IN_DOUBT));
    if (m->phase != MIRROR_ON)
        return errmsg_set(why, ERR_CONFLICT, "the mirror of volume %s is being changed; try again",
                          v->name);
    /* A move waits for the mirror to catch up and to fetch the rewind points, but only while the
     * tasks still run. From PHASE_STOPPING on, a wait would prolong their outage. A lagging mirror
     * then makes the move fail, and the tasks restart on their old node. A holder whose disk is full has
     * no points to wait for. */
    if (is_on_target && m->set.is_in_sync)
        return v->move->copy.phase >= PHASE_STOPPING || !mirror_fetches_past(m) ||
               m->points.oldest == 0;
    return v->move->copy.phase < PHASE_STOPPING
               ? 0
               : errmsg_set(why, ERR_CONFLICT, "the mirror of volume %s has fallen behind",
                            v->name);
}

/* Returns whether the holder is shutting down, has unmounted the volume, and has flushed all writes
 * to the mirror. */
static bool has_flushed_all(const struct plan *p, const struct volume *v)
{
    const struct node *holder = plan_get_node(p, &v->node_id);
    const struct volume_mirror *m = v->mirror;

    return holder != NULL && holder->description.is_departing && !m->is_mounted && !m->resigns &&
           m->set.is_in_sync && !mirror_is_in_doubt(m);
}

/* Makes the mirror of each volume in the group its holder, and returns the ID under which the
 * failover is recorded as the volumes' last move. The caller has checked that this is allowed. */
static struct id fail_over(struct plan *p, const struct group *g)
{
    const struct id id = fresh_id(p);
    bool has_failed_mount = false;
    struct volume *v;

    for (size_t i = 0; i < g->count; i++)
        has_failed_mount =
            has_failed_mount || plan_get_volume(p, &g->volumes[i])->mirror->of_holder.cannot_mount;
    for (size_t i = 0; (v = group_edit(p, g, i)) != NULL; i++) {
        struct mirror_set *s = &v->mirror->set;
        const struct errmsg missing =
            has_flushed_all(p, v) ? (struct errmsg){ "" } : mirror_writes_at_risk(v->mirror);

        if (s->is_in_sync && !mirror_is_in_doubt(v->mirror)) {
            mirror_swap(p, v);
        } else {
            /* A user has forced the failover. The former holder may have writes that the mirror
             * lacks, and would lose them by catching up as the new mirror. So its copy is dropped
             * from the in-sync list, and stays on its node. */
            spare_forget(v->mirror);
            s->holder = s->mirror;
            mirror_set_replace(s, &(struct mirror_copy){ 0 });
            mirror_set_begin_epoch(s);
            v->mirror->chosen_in = s->version;
            hand_over(p, v, /*is_whole=*/false);
        }
        copy_set_error(p, &v->mirror->missing, missing.text);
        v->mirror->follows_failed_mount = has_failed_mount;
        fields_deinit(&move_outcome_type, &v->last_move);
        v->last_move = (struct move_outcome){ id, v->node_id, p->now.wall, .is_failover = true };
    }
    return id;
}

/* Returns a claim on a folder, or on a volume without a name, that a failover would leave behind; or NULL. */
static const struct volume *find_unmirrored(struct plan *p, const struct group *g)
{
    const struct group all =
        g->count == 0 ? *g : group_to_move(p, plan_get_volume(p, &g->volumes[0]));

    for (size_t i = 0; i < all.count; i++)
        if (!group_has(g, plan_get_volume(p, &all.volumes[i])))
            return plan_get_volume(p, &all.volumes[i]);
    return NULL;
}

/* A failover would freeze such a task, and its successor could not start. */
static bool has_writer_without_lease(struct plan *p, const struct group *g)
{
    const struct node *holder =
        g->count == 0 ? NULL : plan_get_node(p, &plan_get_volume(p, &g->volumes[0])->node_id);
    struct store_iter it;

    if (holder == NULL || !node_is_down(holder))
        return false;
    STORE_EACH_OF_NODE (&it, p->store, &holder->id, t)
        for (size_t i = 0; i < t->volumes.count; i++) {
            const struct volume *v = plan_get_volume(p, &t->volumes.items[i].id);

            if (v != NULL && group_has(g, v) && lease_may_write(p, t) && !lease_is_enforced(t))
                return true;
        }
    return false;
}

/* Fails unless every volume of the group has a mirror on `node`. Otherwise a failover would spread
 * a task's volumes over two nodes, and the task could run on neither. */
static int check_together(struct plan *p, const struct group *g, const struct id *node,
                          struct errmsg *why)
{
    const struct volume *left = find_unmirrored(p, g);

    if (has_writer_without_lease(p, g))
        return errmsg_set(
            why, ERR_CONFLICT,
            "its task may still write to a share, so no other task could start; bring the "
            "holder back, or remove it with `shoal node rm` if it is switched off");
    if (left != NULL)
        return errmsg_set(why, ERR_CONFLICT,
                          "its task also has data in %.253s, which has no mirror; use a named "
                          "volume for that data, or mark it with the label " LABEL_MOUNTS,
                          left->name);
    for (size_t i = 0; i < g->count; i++) {
        const struct volume *v = plan_get_volume(p, &g->volumes[i]);

        if (!volume_is_mirrored(v) || !id_equal(&v->mirror->set.mirror.node_id, node))
            return errmsg_set(
                why, ERR_CONFLICT,
                "its task also mounts volume %s, which has no mirror on the same node; use "
                "`shoal volume mirror %s %s`",
                v->name, v->name, node_name(plan_get_node(p, node)));
    }
    return 0;
}

/* Fails unless the mirror's node `n` could take the group over. A drained node does so too, since it has the
 * only other copy, and the drain then moves the volumes on. */
static int check_taker(struct plan *p, const struct group *g, const struct node *n,
                       struct errmsg *why)
{
    struct node active;

    if (n == NULL || !node_is_drained(n))
        return check_mounting_target(p, g, n, why);
    active = *n; /* borrows */
    active.spec.availability = AVAILABILITY_ACTIVE;
    return check_mounting_target(p, g, &active, why);
}

/* Returns whether the node has the condition now. A condition stays listed for a while after it is
 * over. If such a past condition counted, a node that has recovered would lose its volume each time
 * the mirror caught up. */
static bool still_has(const struct node *n, enum condition_kind kind)
{
    const struct condition *c = condition_find(&n->status.conditions, kind);

    return c != NULL && !c->is_over;
}

/* Returns whether the holder cannot serve the volume: the node is removed or down, its disk fails,
 * or it has resigned because its image, its mount or its mirroring process fails or hangs. */
static bool is_holder_lost(const struct plan *p, const struct volume *v)
{
    const struct node *holder = plan_get_node(p, &v->node_id);

    return holder == NULL || node_is_down(holder) || still_has(holder, CONDITION_DISK) ||
           v->mirror->resigns;
}

/* Returns whether the mirror can take over without losing data. That requires all of these:
 *   - The mirror is in the in-sync list, or it might lack acknowledged writes.
 *   - The in-sync list is not in doubt, or the holder might have dropped the mirror in a newer list.
 *   - The mirror's node has no error, or the volume would go to a node that cannot serve it.
 *   - No adoption is in progress and no restore is being installed. Both replace the files one by
 *     one, and the new holder would mount a part of them as if they were all.
 *   - No rewind is writing, or the mirror could take it back. */
static bool is_ready(const struct volume *v)
{
    return v->mirror->set.is_in_sync && !mirror_is_in_doubt(v->mirror) &&
           str_is_empty(v->mirror->of_mirror.error) && !volume_is_adopting(v) &&
           rewind_allows_failover(v->mirror) &&
           (v->backup.job == NULL || v->backup.job->step != BACKUP_INSTALLING);
}

/* Returns whether a holder that shuts down may still be flushing to the mirror. Such a node
 * announces its departure before it stops its containers, and a failover at that moment would lose
 * the writes that they have not synced. The wait ends when the holder unmounts, when the mirror
 * loses the connection, or after SHUTDOWN_NS if the shutdown hangs. */
static bool still_flushes(const struct plan *p, const struct volume *v, const struct node *holder)
{
    return holder != NULL && holder->description.is_departing && v->mirror->is_mounted &&
           v->mirror->of_mirror.is_connected && p->now.wall < holder->status.since + SHUTDOWN_NS;
}

/* Returns whether the holder, which is down, is likely to come back soon. This is assumed for a
 * short time after the mirror's node has come back. For example, after a power cut, the holder may
 * just be slower to boot. */
static bool may_return_too(const struct plan *p, const struct volume *v, const struct node *holder)
{
    const struct node *mirror = plan_get_node(p, &v->mirror->set.mirror.node_id);

    return holder != NULL && mirror != NULL && node_is_down(holder) &&
           !holder->description.is_departing && mirror->status.since > holder->status.since &&
           p->now.wall >= mirror->status.since &&
           p->now.wall < mirror->status.since + NODES_RETURN_WAIT_NS;
}

/* Decides on an automatic failover of the group of `v`. If the holder is wrongly believed lost, the
 * tasks restart needlessly, but no acknowledged write is lost: the promoted copy refuses the former
 * holder, whose epoch is older. */
static bool should_fail_over(const struct plan *p, const struct group *g, const struct volume *v)
{
    const struct node *holder = plan_get_node(p, &v->node_id);
    bool is_unmounted = true;

    for (size_t i = 0; i < g->count; i++) {
        const struct volume *each = plan_get_volume(p, &g->volumes[i]);

        if (two_machines_await_worker(p, each))
            return false;
        /* The volumes fail over together, so a single volume that would lose writes blocks all. */
        if (!is_ready(each) || still_flushes(p, each, holder) || may_return_too(p, each, holder))
            return false;
        is_unmounted = is_unmounted && !each->mirror->is_mounted;
    }
    /* There are three reasons to fail over:
     *   - The holder is lost. This includes a removed holder, so `holder` is not NULL below.
     *   - The holder shuts down and has unmounted the volumes. Everything is flushed, and waiting
     *     until the node counts as down would only prolong the outage.
     *   - The holder has a link fault and the mirror has lost its connection. Neither sign
     *     suffices: a connected holder still replicates, and a broken connection may be the
     *     mirror's fault. */
    return is_holder_lost(p, v) || (holder->description.is_departing && is_unmounted) ||
           (!v->mirror->of_mirror.is_connected && still_has(holder, CONDITION_LINK));
}

/* Refuses the plan unless the failover of the group to `node` keeps every acknowledged write.
 * fail_over() does not check that, because it also serves a user who accepts the loss. */
static void check_automatic_failover(struct plan *p, const struct group *g, const struct id *node)
{
    for (size_t i = 0; i < g->count; i++) {
        const struct volume *v = plan_get_volume(p, &g->volumes[i]);

        PLAN_REQUIRE(p, v->name, v->mirror->set.is_in_sync && !mirror_is_in_doubt(v->mirror));
        PLAN_REQUIRE(p, v->name, id_equal(&v->mirror->set.mirror.node_id, node));
        PLAN_REQUIRE(p, v->name, !volume_is_rewritten(v));
    }
}

int mirror_rehearse_failover(struct plan *p, const struct volume *v, struct errmsg *why)
{
    const struct node *n = plan_get_node(p, &v->mirror->set.mirror.node_id);
    const struct group g = group_by_tasks(p, v);
    struct volume *each;

    if (check_taker(p, &g, n, why) < 0 || check_together(p, &g, &n->id, why) < 0)
        return ERR_CONFLICT;
    if (!should_fail_over(p, &g, v))
        return errmsg_set(why, ERR_CONFLICT,
                          "this volume, or another volume of its tasks, is not ready to fail over");
    (void)fail_over(p, &g);
    for (size_t i = 0; (each = group_edit(p, &g, i)) != NULL; i++)
        each->mirror->is_mounted = true;
    return 0;
}

bool mirror_rehearse_going_alone(const struct volume *v)
{
    struct mirror_set set = v->mirror->set;

    if (!mirror_is_in_doubt(v->mirror))
        (void)mirror_set_grant(&set, &(struct mirror_status){ .set = set, .wish = WISH_DROP });
    return !mirror_set_waits_for_mirror(&set);
}

int mirror_force_failover(struct plan *p, const struct volume *v, struct id *out_id,
                          struct errmsg *why)
{
    const struct id *node = &v->mirror->set.mirror.node_id;
    const struct group g = group_by_tasks(p, v);

    /* A forced failover may lose writes, so it is refused while a move could do the job. A holder
     * that is up but has an error and no mount cannot serve a move, and counts as lost. */
    if (!is_holder_lost(p, v) &&
        (v->mirror->is_mounted || str_is_empty(v->mirror->of_holder.error)))
        return errmsg_set(
            why, ERR_CONFLICT,
            "its holder %s is not down; use `shoal volume move` instead, which loses no data",
            v->node_name);
    if (check_target(p, &g, plan_get_node(p, node), why) < 0)
        return errmsg_prefix(why, ERR_CONFLICT, "its mirror");
    if (check_together(p, &g, node, why) < 0)
        return ERR_CONFLICT;
    for (size_t i = 0; i < g.count; i++) {
        const struct volume *each = plan_get_volume(p, &g.volumes[i]);

        /* A user can accept the loss of recent writes, but a half-installed restore or adoption is
         * not a state that the application ever had. */
        if (volume_is_rewritten(each))
            return errmsg_set(
                why, ERR_CONFLICT,
                "%.64s was installing a restore or adoption of volume %.100s, so the mirror may "
                "have "
                "only a part of the files; bring that node back, or run `shoal node rm %.64s` and "
                "restore a backup",
                v->node_name, each->name, v->node_name);
        /* Refuse the failover while a restore or `volume adopt` is replacing the volume's data on
         * another node. That node may already have the new data, and will become the holder. */
        if ((volume_is_adopting(each) ||
             (volume_is_restored(each) && each->backup.job->step == BACKUP_INSTALLING)) &&
            volume_check_begin(p->store, each, ACTIVITY_FAILOVER, why) < 0)
            return ERR_CONFLICT;
        /* The failover is refused if the mirror is not whole, because its image then mixes old and
         * new blocks. It is also refused if the mirror's node has not confirmed the in-sync list since a
         * restore of the cluster. A missing confirmation by the holder is accepted: forcing a
         * failover is how a user gives up a holder that never reports again. */
        if (each->mirror->of_mirror.is_in_doubt || !rewind_allows_failover(each->mirror) ||
            !(each->mirror->of_mirror.is_whole || is_ready(each)))
            return errmsg_set(
                why, ERR_CONFLICT,
                "the mirror of volume %s has not caught up, so its file system may be broken; "
                "bring %s back, or restore a backup",
                each->name, v->node_name);
    }
    *out_id = fail_over(p, &g);
    return 0;
}

/* --- Reports */

/* Records the container images of the group's services. The mirror's node pulls them in advance, so
 * that a failover does not wait for a download. */
static void note_images(struct plan *p, const struct group *g, struct volume_mirror *m)
{
    str_list_clear(&m->images);
    for (size_t i = 0; i < MIN(g->service_count, MIRROR_IMAGES_MAX); i++) {
        const struct task_container *c =
            store_service(p->store, &g->services[i])->spec.task.container;

        if (c != NULL && !str_is_empty(c->image) && str_list_append(&m->images, c->image) < 0)
            p->err = -ENOMEM;
    }
}

/* Handles a holder whose disk was reset to an older state, and which has accepted writes before the
 * reset was noticed. Each copy now has writes that the other lacks. The holder continues with a
 * new, empty mirror. The previous mirror's node keeps its data as a separate volume, for the user
 * to examine. */
static void set_newer_mirror_aside(struct plan *p, struct volume *v)
{
    v->mirror->went_back_on = v->node_id;
    spare_forget(v->mirror);
    mirror_abandon(p, v, v->mirror->set.mirror.node_id);
}

/* Fails if the managers that are up would lack a quorum without the holder. After the holder's
 * loss, there would be no leader to promote the mirror. */
static int check_quorum(const struct plan *p, const struct volume *v, struct errmsg *why)
{
    const struct node *holder = plan_get_node(p, &v->node_id);

    if (holder == NULL || holder->spec.role != ROLE_MANAGER)
        return 0;
    if (node_holds_quorum(p->store, holder))
        return errmsg_set(why, ERR_CONFLICT,
                          "the managers have no quorum without its holder %s; use three managers, "
                          "or move the volume to a worker",
                          v->node_name);
    if (nodes_have_quorum_without(p->store, holder))
        return 0;
    if (reach_without(p->store, holder, REACH_AT_BEST).quorum == QUORUM_UNLINKED)
        return errmsg_set(why, ERR_CONFLICT,
                          "the other managers reach each other only through node %s, which holds "
                          "the volume. If that node failed, they would have no quorum",
                          v->node_name);
    return errmsg_set(
        why, ERR_CONFLICT,
        "while another manager is down, the managers have no quorum without its holder %s",
        v->node_name);
}

/* Acts on a status from the mirror's node. Every automatic failover starts here. */
static void follow_mirror(struct plan *p, struct volume *v, const struct mirror_status *s)
{
    struct volume_mirror *m = v->mirror;
    const struct node *n = plan_get_node(p, &m->set.mirror.node_id);
    const struct group g = group_by_tasks(p, v);
    struct errmsg why = { "" };
    bool is_of_task = false;

    /* A missing or damaged mirror is created again on the same node, provided that the holder can
     * supply the data. */
    if (s->is_lost && mirror_may_be_replaced(p, v)) {
        mirror_replace(p, v, m->set.mirror.node_id);
        return;
    }
    /* The mirror may lack writes, because it has stopped replicating for a shutdown or its disk was
     * reset to an older state. Drop it from the in-sync list, so that it is not promoted. */
    if ((s->is_behind || m->of_mirror.went_back) && !mirror_is_in_doubt(m))
        (void)mirror_set_drop(&m->set);
    /* The mirror refuses the holder, because the holder's disk may have been reset to an older
     * state. The holder has served alone meanwhile, so each copy may have writes that the other
     * lacks. */
    if (s->has_refused_holder && s->set.version == m->set.version && m->is_mounted &&
        !m->set.is_in_sync && mirror_may_be_replaced(p, v)) {
        set_newer_mirror_aside(p, v);
        return;
    }
    note_images(p, &g, m);
    m->points.rewind.mirror_has_undo_point =
        m->points.rewind.has_no_undo ? s->points.has_target : s->points.has_undo_point;
    /* A failover to a node that cannot mount the volumes or run their tasks would not end the
     * outage. The reason is stored as the obstacle, so that users see it before the holder
     * fails. */
    m->is_misplaced = check_taker(p, &g, n, &why) < 0;
    m->is_hindered = false;
    if (!m->is_misplaced && check_together(p, &g, &n->id, &why) == 0) {
        /* The failover does not wait until the tasks fit on the mirror's node: they start there as
         * soon as they fit. Until a failover is needed, a lack of room is only recorded, as
         * `is_hindered`. */
        if (should_fail_over(p, &g, v)) {
            check_automatic_failover(p, &g, &n->id);
            (void)fail_over(p, &g);
        } else if (!node_is_drained(n) && check_fit(p, &g, n, FIT_AFTER_LOSS, &why) < 0) {
            m->is_hindered = true;
        } else {
            (void)check_quorum(p, v, &why);
        }
    } else if (!m->is_misplaced) {
        gather_mirrors(p, &g, v);
        /* Until the holder is lost, that is a finding about the service, and the mirror is sound. */
        is_of_task = find_unmirrored(p, &g) != NULL && !is_holder_lost(p, v);
    }
    copy_set_error(p, &m->obstacle, is_of_task ? "" : why.text);
    copy_set_error(p, &m->task_obstacle, is_of_task ? why.text : "");
}

/* Records the end of a full comparison, and the damage that the holder knows of. */
static void follow_damage(struct plan *p, struct volume_mirror *m, const struct mirror_status *s)
{
    char files[MIRROR_LOST_FILES_LEN + 1] = "";

    /* The holder has finished the requested comparison, whose number is the time at which the
     * previous comparison ended. Both copies have now been read, so the warning about a reset disk
     * ends. Warnings about possibly lost data end only if a user has requested the comparison,
     * which shows that the user has seen them. */
    if (m->is_comparing && s->comparison == (uint64_t)m->compared_at) {
        m->compared_at = p->now.wall;
        m->mended = s->mended;
        m->points.damaged = s->points.damaged;
        m->unmended_on = s->unmended > 0 ? m->set.mirror.node_id : (struct id){ "" };
        m->went_back_on = (struct id){ "" };
        if (m->is_verifying) {
            m->not_flushed_on = (struct id){ "" };
            m->undecided = 0;
            m->was_fs_repaired = false;
            m->verified_at = p->now.wall;
        }
        m->undecided += s->undecided;
        m->is_verifying = false;
    }
    if (!s->is_serving)
        return;
    m->repaired = s->repaired;
    m->unrepaired_on = s->unrepaired > 0 ? m->set.holder.node_id : (struct id){ "" };
    memcpy(files, s->lost_files, sizeof(s->lost_files));
    copy_set_error(p, &m->lost_files, files);
}

/* Records what the holder reports about the file system: its growth, its last check, and how full
 * it is. */
static void follow_file_system(struct volume_mirror *m, const struct mirror_status *s)
{
    /* refuse_unmount() records a check as failed if it could not begin. The holder does not know of
     * that check, and still reports an earlier check, which must not overwrite the failure. */
    const bool is_before_refusal = m->fsck.outcome == FSCK_FAILED && !str_is_empty(m->failure) &&
                                   s->fsck.number < m->fsck.number;

    if (m->growth >= GROWTH_RESIZING && s->has_grown && s->is_mounted) {
        m->growth = GROWTH_NONE;
        str_clear(&m->failure);
    } else if (m->growth == GROWTH_RESIZING && s->cannot_grow_mounted && s->is_mounted) {
        /* The holder still says so once it has unmounted. A second unmount would race with the mount. */
        m->growth = GROWTH_REMOUNTING;
    }
    /* Store a new outcome. A failed check is stored only if a user has requested it: the holder
     * retries its own checks, and storing each attempt would flood the Raft log. */
    if (s->fsck.outcome != FSCK_NONE && s->fsck.number != m->fsck.number && !is_before_refusal &&
        (s->fsck.outcome != FSCK_FAILED || s->fsck.number == m->fsck_due)) {
        m->fsck = s->fsck;
        /* A repair is flagged for `shoal doctor` only if the holder has begun the check by itself.
         * A user who has requested a check sees its outcome anyway. */
        if (s->fsck.number == m->fsck_due) {
            m->fsck_due = 0;
            m->was_fs_repaired = false;
        } else if (s->fsck.outcome == FSCK_REPAIRED) {
            m->was_fs_repaired = true;
        }
    }
    if (!s->is_mounted)
        return;
    m->follows_failed_mount = false;
    m->of_holder.syncs_writes = s->syncs_writes;
    m->of_holder.lag_s = s->lag_s;
    if (MAX(s->used_percent, m->used_percent) - MIN(s->used_percent, m->used_percent) <
        USED_PERCENT_STEP)
        return;
    /* The volume has become fuller, so let the labels retry a growth that the nodes have refused:
     * their disks may have room by now. There is no retry if a copy has an earlier protocol (it has no
     * checksums), because the attempt might stop the tasks. */
    if (s->used_percent > m->used_percent && m->of_holder.has_checksums &&
        m->of_mirror.has_checksums)
        m->refused_size = 0;
    m->used_percent = s->used_percent;
}

/* Returns whether the holder's disk was reset to an older state, so that the holder must not serve.
 * The managers then treat the holder as lost, and fail over if the mirror is in sync. */
static bool holds_old_data(struct plan *p, struct volume *v, const struct mirror_status *s)
{
    struct volume_mirror *m = v->mirror;
    struct errmsg why;

    /* Without a mirror there is no newer copy, so the holder's data is the best that is left. */
    if (m->of_holder.went_back && !mirror_copy_is_made(&m->set.mirror)) {
        m->of_holder.generation = s->generation;
        m->of_holder.went_back = false;
    }
    if (s->went_back && s->set.version == m->set.version) {
        if (s->is_serving && mirror_may_be_replaced(p, v) && !m->set.is_in_sync)
            set_newer_mirror_aside(p, v);
        m->of_holder.went_back = !s->is_serving;
    }
    if (!m->of_holder.went_back)
        return false;
    m->went_back_on = v->node_id;
    errmsg_set(&why, 0,
               "the disk of %.64s has gone back to an earlier state; continue from the mirror with "
               "`shoal volume failover --yes %.100s`, or keep the earlier state with `shoal volume "
               "mirror %.100s NODE`",
               v->node_name, v->name, v->name);
    copy_set_error(p, &m->of_holder.error, why.text);
    return true;
}

static const struct mirror_copy *awaited_peer(const struct volume_mirror *m,
                                              const struct mirror_status *holder)
{
    return mirror_awaited_peer(&holder->set, holder->is_behind, &m->set, m->chosen_in);
}

/* Undoes the replacement of the mirror `peer`, which has writes that the holder lacks. The holder
 * can then give its role back. If that copy was not kept, a user has to accept the loss. */
static void recall_mirror(struct plan *p, struct volume *v, const struct mirror_copy *peer)
{
    struct volume_mirror *m = v->mirror;

    if (m->set.is_in_sync || id_is_none(&m->former.id) || !id_equal(&m->former.id, &peer->id))
        return;
    volume_discard_copy(p, v, m->set.mirror.id, m->set.mirror.node_id);
    mirror_abandon(p, v, m->former.node_id);
    m->set.mirror = m->former;
    m->former = (struct mirror_copy){ 0 };
    m->of_holder.refuses_mirror = false;
}

/* Small advances are not stored, or every report would cause a log entry. */
void mirror_follow_progress(const struct volume_mirror *m, uint64_t *stored, uint64_t remaining)
{
    if (remaining == 0 || remaining > *stored ||
        *stored - remaining > mirror_content(m) / PROGRESS_STEPS)
        *stored = remaining;
}

/* Acts on a status from the holder. `unmounts` is set if the status answers a command to
 * unmount. */
static void follow_holder(struct plan *p, struct volume *v, const struct mirror_status *s,
                          bool unmounts)
{
    struct volume_mirror *m = v->mirror;

    /* An unmount is complete only when the block device is detached. Until then the kernel may
     * still write to the image. */
    m->is_mounted = s->is_mounted || (unmounts && s->is_attached);
    /* The holder resigns, and so asks for a failover, if it cannot mount the volume. It does not
     * resign if it got the volume because the former holder could not mount it either: the two
     * nodes would pass the volume back and forth. */
    m->resigns = s->wish == WISH_RESIGN || (s->cannot_mount && !m->follows_failed_mount) ||
                 m->points.rewind.leaves_holder;
    m->dial_error = s->dial_error;
    m->is_relayed = s->is_relayed;
    /* If the holder's image is lost but the mirror is in sync, the data still exists. */
    v->state = s->is_lost && !m->set.is_in_sync ? VOLUME_MISSING : VOLUME_BOUND;
    mirror_follow_progress(m, &m->remaining, s->remaining);
    spare_follow_holder(p, v, s);
    follow_damage(p, m, s);
    follow_file_system(m, s);
    mirror_size_follow_holder(m, s);
    /* Ignore the holder's requests while the state of the two disk images is unknown, as after a
     * restore of the cluster. Both nodes must report that state first. If both images are gone,
     * stop mirroring instead of waiting. */
    if (mirror_is_in_doubt(m)) {
        if (s->is_lost && !m->of_mirror.is_in_doubt && m->of_mirror.room == 0)
            mirror_give_up(p, v,
                           "both copies were deleted after the cluster's state was backed up");
        return;
    }
    if (two_machines_await_worker(p, v))
        return;
    /* A user has removed the volume on the holder, which also gives up its other copies. */
    if (s->is_removed) {
        volume_end_mirror(p, v);
        volume_discard_standby(p, v);
        volume_release(p, v);
    } else if (holds_old_data(p, v, s)) {
        m->resigns = true;
    } else if (m->of_holder.refuses_mirror) {
        m->resigns = true;
        recall_mirror(p, v, awaited_peer(m, s));
    } else if (!(s->is_behind && m->of_mirror.went_back)) {
        /* Grant the holder's request, if any, such as a request to count the mirror as in sync.
         * Nothing is granted if both copies have lost writes, because a user must then choose which
         * copy to keep. */
        (void)mirror_set_grant(&m->set, s);
    }
}

/* Accepts a node's record `s` of which copies are in sync. It is newer than the managers' own
 * record, as can happen after a restore of the cluster.
 *
 * If `s` names another holder, the managers have missed a failover or move. The volume is then
 * assigned to that holder. Both nodes must report again, because the second node's record may be
 * newer still. */
static void take_newer_set(struct plan *p, struct volume *v, const struct mirror_set *s)
{
    v->mirror->set = *s;
    if (!id_equal(&s->holder.node_id, &v->node_id))
        hand_over(p, v, /*is_whole=*/true);
    mirror_doubt(v->mirror);
}

/* Records the public key of an image that a node has just created. The other node needs the key to
 * authenticate the connection. The holder's first image also ends the conversion of a plain
 * volume. */
static void note_made(struct plan *p, struct volume *v, struct mirror_copy *copy,
                      const struct mirror_status *s)
{
    struct volume_mirror *m = v->mirror;

    memcpy(copy->key, s->key, sizeof(copy->key));
    m->set.version++;
    if (copy != &m->set.holder)
        return;
    mirror_set_begin_epoch(&m->set);
    mirror_enter(m, MIRROR_ON);
    /* With `made_at` set, tasks require the volume to exist, so no node creates it empty. */
    v->made_at = MAX(v->made_at, 1);
    /* The conversion has set the plain files aside. Recording the image's ID as an ancestor lets
     * those files expire: see volume_is_superseded(). */
    if (v->ancestors.count < VOLUME_ANCESTORS_MAX &&
        str_list_append(&v->ancestors, copy->id.text) < 0)
        p->err = -ENOMEM;
}

/* Abandons a resize or a conversion to plain files; the volume stays mirrored at its present size.
 * The refused size is remembered, or a label would request it again at once. */
void mirror_drop_change(struct volume_mirror *m)
{
    m->refused_size = m->size;
    m->size = m->set.size;
    /* The nodes now release the space that they had allocated. Lower the recorded amounts, so that
     * a repeated request waits until the nodes report the space again. */
    m->of_holder.room = MIN(m->of_holder.room, m->set.size);
    m->of_mirror.room = MIN(m->of_mirror.room, m->set.size);
}

void mirror_refuse_change(struct plan *p, struct volume_mirror *m, const char *error)
{
    mirror_drop_change(m);
    mirror_enter(m, MIRROR_ON);
    copy_set_error(p, &m->failure, error);
}

/* Handles a failed unmount: a container that the managers do not control still uses the volume. A
 * requested check of the file system fails, and a growth is left to the next mount. Otherwise the
 * volume's tasks would stay stopped for as long as that container runs. */
static void refuse_unmount(struct plan *p, struct volume_mirror *m, const char *error)
{
    if (m->fsck_due == 0 && m->growth != GROWTH_REMOUNTING)
        return;
    if (m->fsck_due != 0)
        m->fsck = (struct fsck_result){ .number = m->fsck_due, .outcome = FSCK_FAILED };
    m->fsck_due = 0;
    mirror_enter(m, MIRROR_ON);
    copy_set_error(p, &m->failure, error);
}

/* Handles the result of converting a mirrored volume's disk image back to plain files.
 *
 * The conversion was requested by setting the mirror's `size` to 0. If `size` is nonzero again, a
 * user has cancelled the conversion in order to keep the mirror. The holder finishes the conversion
 * anyway if it has already deleted the disk image. This function
 * then requests a new mirror. */
static void end_extracting(struct plan *p, struct volume *v, const char *error)
{
    const uint64_t size = v->mirror->size, reserved = v->mirror->reserved;
    const bool needs_both = v->mirror->set.needs_both, syncs_writes = v->mirror->syncs_writes;

    if (!str_is_empty(error)) {
        if (size != 0)
            str_clear(&v->mirror->of_holder.error);
        mirror_refuse_change(p, v->mirror, size != 0 ? WAS_CANCELLED : error);
        return;
    }
    volume_end_mirror(p, v);
    /* The conversion has recreated the volume, so forget its creation time. The holder reports the
     * new time with its next list of volumes. */
    v->made_at = 0;
    if (size == 0 || !volume_want_mirror(p, v, size))
        return;
    v->mirror->reserved = reserved;
    v->mirror->set.needs_both = needs_both;
    v->mirror->syncs_writes = syncs_writes;
    copy_set_error(p, &v->mirror->failure, WAS_CANCELLED);
}

void mirror_follow_view(const struct volume_mirror *m, struct mirror_view *view,
                        const struct mirror_status *s)
{
    view->is_connected = s->is_connected;
    view->is_whole = s->set.version != 0 && !s->is_partial;
    /* `room` is the disk space that the node's copy occupies. Count no more than the volume's
     * size, because the node is about to release any excess. */
    view->room = MIN(s->room, MAX(m->size, m->set.size));
    view->size = s->set.size;
    view->cannot_mount = s->cannot_mount;
    view->lacks_reservation = s->lacks_reservation;
    view->lacks_limit = s->lacks_limit;
    view->has_checksums = !previous_mirror_lacks_checksums(s->protocol);
    view->has_old_mount = s->is_mounted && previous_mirror_may_deadlock(s->protocol);
    view->lacks_points_before =
        s->points.oldest > m->points.aside.since ? m->points.aside.since : 0;
    if (view != &m->of_holder || s->is_serving)
        view->points_shortage = s->points.shortage;
    mirror_view_follow_generation(view, s);
    view->is_behind = s->is_behind;
}

static void take_status(struct plan *p, struct volume *v, const struct copy_report *r,
                        const char *error)
{
    struct volume_mirror *m = v->mirror;
    const struct mirror_status *s = r->mirror;
    bool holds = id_equal(&r->command.copy_id, &m->set.holder.id);
    struct mirror_view *view = holds ? &m->of_holder : &m->of_mirror;

    /* Only the managers create new versions of the in-sync list (the record of which copies are in
     * sync). So a node can have a newer version only if the managers have lost state. The list of a
     * spare names it as the mirror, and gives way to the holder's list of that version. */
    if (view->is_in_doubt &&
        (s->set.version > m->set.version || (holds && s->set.version == m->set.version &&
                                             id_equal(&s->set.holder.id, &m->set.holder.id) &&
                                             !id_equal(&s->set.mirror.id, &m->set.mirror.id)))) {
        take_newer_set(p, v, &s->set);
        return;
    }
    view->refuses_mirror = holds && awaited_peer(m, s) != NULL;
    /* Stop suspecting that this node has a newer in-sync list than the managers, in three cases:
     * - The node reports the same version of the list.
     * - The node keeps an older version, because it refuses the mirror in this one.
     * - The node is the mirror, and has lost the list along with its disk image. */
    if (s->set.version == m->set.version || view->refuses_mirror || (s->is_lost && !holds))
        view->is_in_doubt = false;
    mirror_follow_view(m, view, s);
    points_follow_copy(m, s, holds);
    /* A copy has gone back if its disk was reset to an older state. mirror_follow_view() detects a reset
     * from the copy's change counter (its generation), but can miss one, because the managers store
     * the counter only now and then. So the mirror's own report counts too: that copy may have
     * learned of the reset from its peer, while it was still the holder. */
    view->went_back = view->went_back || (!holds && s->went_back);
    /* Record the reset for a warning. A mirror of the first protocol reports no generation, and so
     * only looks reset. It causes no warning, and is compared in full. */
    if (view->went_back && (holds || view->has_checksums))
        m->went_back_on = holds ? m->set.holder.node_id : m->set.mirror.node_id;
    if (s->was_not_flushed)
        m->not_flushed_on = holds ? m->set.holder.node_id : m->set.mirror.node_id;
    /* A pending change of size has failed if the node could not allocate the space, or if the
     * holder could not unmount. Without the refusal, the tasks might stay stopped. */
    if (!str_is_empty(error) && m->size != m->set.size &&
        (s->room < m->size || (holds && m->phase == MIRROR_UNMOUNTING)))
        mirror_refuse_change(p, m, error);
    else if (!str_is_empty(error) && holds && m->phase == MIRROR_UNMOUNTING && s->is_mounted)
        refuse_unmount(p, m, error);
    /* During a rewind, ignore a report whose command has no points: such a report answers a command
     * from before the rewind. */
    if (holds && (r->command.mirror->points.keep != 0 || !mirror_is_rewound(m)))
        rewind_follow_holder(p, v, s, error);
    if (holds && r->command.mirror->unmounts)
        rewind_follow_unmount(m, s);
    if (!holds && r->command.mirror->points.step == REWIND_CHECKING)
        rewind_check_mirror(p, v, s);
    if (!holds && r->command.mirror->unmounts && volume_swaps(v) &&
        v->move->copy.phase == PHASE_FINAL_SYNC)
        v->move->copy.is_done = true;
    if (holds)
        follow_holder(p, v, s, r->command.mirror->unmounts);
    else
        follow_mirror(p, v, s);
}

/* Handles the holder's failure to convert a plain volume to the disk image that mirroring needs. If
 * the files did not fit and Shoal manages the volume's size, the conversion is retried with a
 * larger size. */
static void end_conversion(struct plan *p, struct volume *v, uint64_t needed, const char *error)
{
    const bool grows =
        needed > v->mirror->size && needed <= MIRROR_SIZE_MAX && protection_chooses_size(p, v);
    const uint64_t reserved = v->mirror->reserved;

    mirror_give_up(p, v, error);
    if (grows && volume_want_mirror(p, v, mirror_size_to_hold(p, v, needed)))
        v->mirror->reserved = reserved;
}

bool mirror_reported(struct plan *p, const struct volume *seen, const struct copy_report *r,
                     const char *error)
{
    struct volume *v = r->command.mirror == NULL ? NULL : plan_edit_volume(p, &seen->id);
    struct mirror_copy *copy;
    bool holds;

    if (v == NULL || (r->mirror == NULL && !r->has_ended))
        return r->command.mirror != NULL;
    if (id_equal(&r->command.copy_id, &v->mirror->set.spare.id)) {
        spare_reported(p, v, r->mirror, error);
        return true;
    }
    holds = id_equal(&r->command.copy_id, &v->mirror->set.holder.id);
    copy = holds ? &v->mirror->set.holder : &v->mirror->set.mirror;
    copy_set_error(p, holds ? &v->mirror->of_holder.error : &v->mirror->of_mirror.error, error);
    /* The report is one of five kinds: the result of a conversion to plain files, the end of
     * precopying, the status of a known image, the announcement of a new image, or the holder's failure to create the first
     * image. A new mirror is not recorded while the in-sync list is in doubt: that would raise the version,
     * and the managers could then mistake a node's newer list for their own. */
    if (r->command.action == COPY_INSTALL)
        end_extracting(p, v, error);
    else if (r->command.mirror->precopies && str_is_empty(error))
        /* Precopying is over, but the conversion must wait while a restore replaces the files. */
        v->mirror->is_precopying = volume_is_restored(v);
    else if (r->mirror != NULL && mirror_copy_is_made(copy))
        take_status(p, v, r, error);
    else if (r->mirror != NULL && str_is_empty(error) && (holds || !mirror_is_in_doubt(v->mirror)))
        note_made(p, v, copy, r->mirror);
    else if (holds && !mirror_copy_is_made(copy))
        end_conversion(p, v, r->needed_size, error);
    return true;
}
