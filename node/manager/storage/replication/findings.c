/* Reports problems with mirrored volumes. For example, a volume would not survive the loss of its
 * holder (the node that serves it), a volume accepts no writes, or the holders are spread unevenly
 * over the nodes. */
#include <string.h>

#include <inttypes.h>
#include <stdio.h>

#include "base/err.h"
#include "base/time/time_text.h"
#include "node/manager/claims/activity.h"
#include "node/manager/claims/claims.h"
#include "node/manager/claims/mirror_size.h"
#include "node/manager/claims/recovery.h"
#include "node/manager/claims/two_machines.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/scheduler/mirror_pair.h"
#include "node/manager/storage/protection/protection.h"
#include "node/manager/storage/replication/mirror.h"
#include "node/manager/storage/replication/rebalance.h"
#include "node/manager/storage/volumes/findings.h"
#include "node/shared/object/points_wish.h"
#include "node/shared/object/volume_mirror.h"

#define FULL_PERCENT 75

static void describe_lag(const struct volume_mirror *m, const struct node *n, struct errmsg *out)
{
    if (n == NULL || !str_is_empty(m->of_mirror.error))
        errmsg_set(out, 0, "%.600s", str_or(m->of_mirror.error, "no node has its mirror"));
    else if (m->of_holder.is_connected)
        errmsg_set(out, 0, "its mirror on %s is catching up", node_name(n));
    else
        errmsg_set(out, 0, "its holder has no connection to %s at %s%s%s", node_name(n),
                   m->addresses.count == 0 ? "any address" : m->addresses.items[0],
                   m->dial_error < 0 ? ": " : "", m->dial_error < 0 ? err_text(m->dial_error) : "");
}

static const char *name_of(const struct store *s, const struct id *node)
{
    const struct node *n = store_node(s, node);

    return n == NULL ? node->text : node_name(n);
}

static void check_damage(const struct store *s, const struct volume *v, struct cluster_health *out)
{
    const struct volume_mirror *m = v->mirror;

    if (!str_is_empty(m->lost_files))
        finding_add_with(out, FINDING_MIRROR_DAMAGED, &v->id, PARTICULARS(v->name),
                         "volume %s has blocks that cannot be read, in %s", v->name, m->lost_files);
    if (mirror_unrepaired_copy(m) != NULL)
        finding_add_with(out, FINDING_MIRROR_UNREPAIRED, &v->id, PARTICULARS(v->name),
                         MIRROR_UNREPAIRED, v->name, mirror_unrepaired_copy(m));
    if (m->undecided > 0)
        finding_add_with(out, FINDING_MIRROR_UNDECIDED, &v->id, PARTICULARS(v->name),
                         MIRROR_UNDECIDED, v->name, (double)m->undecided / 1e3);
    else if (m->mended > 0 || m->repaired > 0)
        finding_add_with(
            out, FINDING_MIRROR_MENDED, &v->id, PARTICULARS(v->name),
            "the copies of volume %s differed; %.0f kB were repaired on its holder, and "
            "%.0f kB on its mirror",
            v->name, (double)m->repaired / 1e3, (double)m->mended / 1e3);
    else if (m->points.damaged > 0)
        finding_add_with(out, FINDING_MIRROR_MENDED, &v->id, PARTICULARS(v->name),
                         "some saved points of volume %s were damaged in one of its two copies. "
                         "Shoal has replaced them from the other copy",
                         v->name);
    /* While a holder that has gone back waits for a decision, its error says so. */
    if (!id_is_none(&m->went_back_on) && !m->of_holder.went_back)
        finding_add_with(out, FINDING_MIRROR_WENT_BACK, &v->id, PARTICULARS(v->name),
                         "the copy of volume %s on %s had gone back to an earlier state", v->name,
                         name_of(s, &m->went_back_on));
    if (m->was_fs_repaired)
        finding_add_with(out, FINDING_MIRROR_FS_REPAIRED, &v->id, PARTICULARS(v->name),
                         "the file system of volume %s had errors, which e2fsck has repaired",
                         v->name);
    if (!id_is_none(&m->not_flushed_on))
        finding_add_with(out, FINDING_MIRROR_NOT_FLUSHED, &v->id, PARTICULARS(v->name),
                         "%s shut down before volume %s was flushed, so files that were not synced "
                         "may be missing or incomplete",
                         name_of(s, &m->not_flushed_on), v->name);
}

/* Returns the node whose disk is too full for the volume to grow automatically. Returns NULL if
 * there is none, or if the volume is already being moved. */
static const struct node *cramped_node(const struct store *s, const struct volume *v,
                                       struct cluster_health *out)
{
    const struct node *n;
    struct plan p;

    plan_init(&p, s, (struct control_time){ 0 }, NULL);
    n = volume_is_mirrored(v) && v->move == NULL ? mirror_size_blocker(&p, v) : NULL;
    if (n != NULL && !(mirror_size_is_blocked_by(v, n) && protection_chooses_size(&p, v)))
        n = NULL;
    if (p.err < 0)
        out->err = p.err;
    plan_deinit(&p);
    return n;
}

static void check_thin_space(const struct volume *v, const struct node *cramped,
                             struct cluster_health *out)
{
    if (cramped != NULL)
        finding_add_with(out, FINDING_MIRROR_CRAMPED, &v->id, PARTICULARS(node_name(cramped)),
                         "volume %s takes %.0f MiB and soon cannot grow, because node %s has too "
                         "little free disk space",
                         v->name, (double)v->mirror->held / MIB, node_name(cramped));
    else if (v->mirror->used_percent > FULL_PERCENT)
        finding_add_with(out, FINDING_MIRROR_CRAMPED, &v->id, PARTICULARS(v->node_name),
                         "volume %s has used %u%% of the space that node %s has for it, or of its "
                         "limit on the number of files",
                         v->name, v->mirror->used_percent, v->node_name);
}

static void check_promises(const struct store *s, const struct volume *v,
                           struct cluster_health *out)
{
    const struct volume_mirror *m = v->mirror;
    const char *node =
        name_of(s, m->of_holder.lacks_reservation ? &v->node_id : &m->set.mirror.node_id);

    if (m->of_holder.lacks_reservation || m->of_mirror.lacks_reservation)
        finding_add_with(out, FINDING_MIRROR_UNRESERVED, &v->id, PARTICULARS(node),
                         "volume %s is to have %.0f MiB reserved, but node %s has too little free "
                         "disk space for that",
                         v->name, (double)m->reserved / MIB, node);
    if (m->of_holder.lacks_limit)
        finding_add_with(out, FINDING_MIRROR_UNLIMITED, &v->id, PARTICULARS(v->node_name),
                         "volume %s may show more free space than it has, because the kernel of "
                         "node %s refuses to limit it",
                         v->name, v->node_name);
}

/* A holder of the first protocol reports no percentage, only the size of the files. */
static void check_space(const struct store *s, const struct volume *v, struct cluster_health *out)
{
    const struct volume_mirror *m = v->mirror;
    const struct node *cramped = cramped_node(s, v, out);

    if (mirror_is_thin(m) && !m->is_limited)
        check_thin_space(v, cramped, out);
    else if (cramped != NULL)
        finding_add_with(out, FINDING_MIRROR_CRAMPED, &v->id, PARTICULARS(node_name(cramped)),
                         "volume %s has used %u%% of its %.0f MiB and cannot grow, because node %s "
                         "has too little free disk space",
                         v->name, m->used_percent, (double)m->set.size / MIB, node_name(cramped));
    else if (m->used_percent > FULL_PERCENT)
        finding_add_with(
            out, FINDING_MIRROR_FULL, &v->id, PARTICULARS(v->name),
            "volume %s has used %u%% of its %.0f MiB, or of its limit on the number of files",
            v->name, m->used_percent, (double)mirror_space(m) / MIB);
    else if (m->used_percent == 0 && m->set.size > 0 && v->size > m->set.size / 100 * FULL_PERCENT)
        finding_add_with(out, FINDING_MIRROR_FULL, &v->id, PARTICULARS(v->name),
                         "the files of volume %s take %.0f of its %.0f MiB", v->name,
                         (double)v->size / MIB, (double)m->set.size / MIB);
}

/* If the quorum needs the holder too, the obstacle says that, and has the same remedy. */
static void check_quorum(const struct store *s, const struct volume *v, struct cluster_health *out)
{
    const struct node *n = store_node(s, &v->mirror->set.mirror.node_id);

    if (n != NULL && volume_mirror_works(v) && node_holds_quorum(s, n))
        finding_add_with(out, FINDING_MIRROR_ON_QUORUM, &v->id, PARTICULARS(v->name),
                         "volume %s takes no writes while %s is down: that node has its mirror, "
                         "and the managers have no quorum without it",
                         v->name, node_name(n));
}

static void check_points_aside(const struct volume *v, struct cluster_health *out)
{
    const struct points_aside *aside = &v->mirror->points.aside;
    char until[TIME_TEXT_MAX];

    time_format(aside->until - aside->until % (wall_ns)NS_PER_S, until);
    if (aside->keep != 0)
        finding_add_with(
            out, FINDING_POINTS_ASIDE, &v->id, PARTICULARS(v->name),
            "volume %s has points that will be deleted at %s, or sooner if the disk fills up. The "
            "services that use the volume are now configured to keep fewer points, or none",
            v->name, until);
}

static void warn_of_reach(const struct volume *v, struct cluster_health *out)
{
    const struct volume_points *points = &v->mirror->points;
    char asked[DURATION_TEXT_MAX], reach[DURATION_TEXT_MAX], size[32];

    duration_format(points->keep, asked);
    duration_format(points_rounded_reach(points->reach), reach);
    (void)snprintf(size, sizeof(size), "%" PRIu64 "m", points->needed / MIB + 1);
    finding_add_with(out,
                     points->budget == 0 ? FINDING_POINTS_LACK_DISK : FINDING_POINTS_LACK_SPACE,
                     &v->id, PARTICULARS(size, v->node_name),
                     "volume %s is set to keep points for %s, but its data changes so fast that "
                     "there is only enough space to go back about %s",
                     v->name, asked, reach);
}

static void warn_of_points_away(const struct store *s, const struct volume *v,
                                const struct node *former, struct cluster_health *out)
{
    char delay[DURATION_TEXT_MAX];

    duration_format(label_number(&store_the_cluster(s)->spec.labels, LABEL_MIRROR_REPLACE_DELAY),
                    delay);
    finding_add_with(out, FINDING_POINTS_AWAY, &v->id, PARTICULARS(node_name(former), v->name),
                     "the older points of volume %s are only on node %s, %s. They are "
                     "awaited for %s in all, and then deleted",
                     v->name, node_name(former),
                     node_is_down(former) ? "which is down" : "whose copy has a fault", delay);
}

/* Without a spare, it is the comparison with the holder that counts. */
static bool has_drained_node_only_points(const struct store *s, const struct volume_mirror *m,
                                         const struct node *of_mirror)
{
    if (mirror_has_spare(m))
        return spare_leaves_points_to_mirror(s, m, of_mirror);
    return points_are_kept(&m->points) && drain_moves_copies(s, of_mirror) &&
           m->of_holder.points_shortage > m->of_mirror.points_shortage;
}

static void check_points(const struct store *s, const struct volume *v, struct cluster_health *out)
{
    const struct node *other = store_node(s, &v->mirror->set.mirror.node_id),
                      *former = store_node(s, &v->mirror->set.spare.node_id);
    const struct volume_points *points = &v->mirror->points;
    char oldest[TIME_TEXT_MAX], asked[DURATION_TEXT_MAX];

    time_format(points->oldest, oldest);
    duration_format(points->keep, asked);
    if (points->keep != 0 && mirror_has_old_process(v->mirror))
        return; /* check_mount() reports that */
    if (has_drained_node_only_points(s, v->mirror, other))
        finding_add_with(
            out, FINDING_POINTS_KEEP_MIRROR, &v->id, PARTICULARS(v->node_name, v->name),
            "the mirror of volume %s stays on the drained node %s, because no other "
            "copy could take its points. They are lost if that node is removed, or stays off",
            v->name, node_name(other));
    else if (spare_returns_with_points(v->mirror) && former != NULL &&
             (node_is_down(former) || !str_is_empty(v->mirror->spare.view.error)))
        warn_of_points_away(s, v, former, out);
    else if (points_will_fall_short(points))
        warn_of_reach(v, out);
    else if (points->is_short && !(points->holder_lacks_past && v->mirror->of_holder.is_connected))
        finding_add_with(out, FINDING_POINTS_SHORT, &v->id, PARTICULARS(v->name),
                         "volume %s is set to keep points for %s, but %s%s", v->name, asked,
                         points->oldest == 0 ? "has no points" : "can go back only to ",
                         points->oldest == 0 ? "" : oldest);
}

/* A check of the file system unmounts the volume, and the daemon then replaces its process. Unlike a move,
 * that needs no other node. It is refused only while writes wait for a mirror. */
static void check_mount(const struct volume *v, struct cluster_health *out)
{
    const struct volume_mirror *m = v->mirror;
    const char *harm = mirror_has_old_process(m) ? ". It also has no checksums and no points, and "
                                                   "a hypervisor's snapshot can deadlock it"
                       : m->of_holder.has_old_mount
                           ? ". A hypervisor's snapshot of that machine can also deadlock it"
                           : "";
    struct errmsg commands;

    if (!volume_has_old_mount(v))
        return;
    if (m->set.needs_both && !m->set.is_in_sync)
        errmsg_set(&commands, 0,
                   "`shoal volume mirror %s --min-copies 1` (set it to 2 again afterwards), then "
                   "`shoal volume fsck %s`",
                   v->name, v->name);
    else
        errmsg_set(&commands, 0, "`shoal volume fsck %s`", v->name);
    finding_add_with(out, FINDING_MIRROR_OLD_MOUNT, &v->id, PARTICULARS(commands.text),
                     "volume %s has not been remounted since Shoal was upgraded on %s, which keeps "
                     "the cluster's version from rising%s",
                     v->name, v->node_name, harm);
}

/* Such a mirror still takes over, until its successor is filled. */
static bool is_only_drained(const struct store *s, const struct volume_mirror *m)
{
    const struct node *n = store_node(s, &m->set.mirror.node_id);

    return n != NULL && node_is_drained(n) && !node_is_down(n) && m->set.is_in_sync &&
           !m->is_misplaced && str_is_empty(m->obstacle) && str_is_empty(m->of_mirror.error) &&
           !mirror_is_in_doubt(m);
}

void health_check_mirror(const struct store *s, const struct volume *v, struct cluster_health *out)
{
    const struct volume_mirror *m = v->mirror;
    const struct node *worker = two_machines_worker(s, v);
    struct errmsg lag;

    if (!str_is_empty(m->failure) &&
        (m->phase == MIRROR_OFF || strcmp(m->failure, WAS_CANCELLED) != 0))
        finding_add_with(
            out, FINDING_MIRROR_FAILED, &v->id, PARTICULARS(v->name), "volume %s %s: %.600s",
            v->name, m->phase == MIRROR_OFF ? "is not mirrored" : "stays as it was", m->failure);
    check_space(s, v, out);
    check_promises(s, v, out);
    check_points(s, v, out);
    check_points_aside(v, out);
    check_quorum(s, v, out);
    check_mount(v, out);
    check_damage(s, v, out);
    if (!m->is_mounted && !str_is_empty(m->of_holder.error))
        finding_add_with(out, FINDING_MIRROR_STOPPED, &v->id, PARTICULARS(v->name),
                         "volume %s is not mounted: %.600s", v->name, m->of_holder.error);
    if (m->phase == MIRROR_OFF || m->size == 0 || volume_mirror_works(v) || is_only_drained(s, m))
        return;
    describe_lag(m, store_node(s, &m->set.mirror.node_id), &lag);
    if (mirror_is_in_doubt(m) && worker != NULL && node_is_down(worker))
        finding_add(out, FINDING_MAYBE_TAKEN_OVER, &v->id,
                    "volume %s waits for node %s, which may have newer data. That node has not "
                    "been in contact since this manager started",
                    v->name, node_name(worker));
    else if (mirror_is_in_doubt(m))
        finding_add_with(out, FINDING_MIRROR_STOPPED, &v->id, PARTICULARS(v->name),
                         "volume %s: " MIRROR_IN_DOUBT, v->name);
    else if (m->set.is_in_sync)
        finding_add_with(out, FINDING_MIRROR_BEHIND, &v->id, PARTICULARS(v->name),
                         "volume %s cannot fail over: %.600s", v->name,
                         str_or(m->obstacle, str_or(m->of_mirror.error,
                                                    "the node of its mirror takes no tasks")));
    else if (!volume_is_lost(s, v) && m->set.epoch > 0)
        finding_add_with(out, m->set.needs_both ? FINDING_MIRROR_STOPPED : FINDING_MIRROR_BEHIND,
                         &v->id, PARTICULARS(v->name), "volume %s has only one copy%s: %s", v->name,
                         m->set.needs_both
                             ? ", so writes wait until it has a mirror or you set --min-copies 1"
                             : "",
                         lag.text);
}

static void advise_swaps(struct plan *p, struct cluster_health *out)
{
    const struct swaps swaps = rebalance_choose(p, REBALANCE_ADVICE);
    const struct pairs *all = swaps.count == 0 ? NULL : pairs_survey(p, (struct pair_needs){ 0 });

    for (size_t i = 0; i < swaps.count && all != NULL; i++) {
        const struct swap *s = &swaps.items[i];
        size_t first = 0;

        while (swaps.items[first].from != s->from)
            first++;
        if (first == i)
            finding_add(out, FINDING_MIRROR_UNBALANCED, &s->from->id,
                        "node %s holds %zu of the mirrored volumes and node %s holds %zu. The "
                        "volumes would be better placed if node %s held volume %s",
                        node_name(s->from), pairs_held_by(all, s->from), node_name(s->to),
                        pairs_held_by(all, s->to), node_name(s->to),
                        plan_get_volume(p, &s->volumes.volumes[0])->name);
    }
}

void health_check_balance(const struct store *s, wall_ns now, struct cluster_health *out)
{
    const struct cluster *c = store_the_cluster(s);
    struct plan p;

    if (c == NULL || store_count(s, OBJECT_VOLUME) == 0 ||
        !label_is_true(&c->spec.labels, LABEL_REBALANCE))
        return;
    plan_init(&p, s, (struct control_time){ .wall = now }, NULL);
    advise_swaps(&p, out);
    if (p.err < 0)
        out->err = p.err;
    plan_deinit(&p);
}
