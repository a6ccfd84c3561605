/* Takes mirrored volumes back to points, all of them or none. volume_points.h defines the terms.
 *
 *     checking -> stopping -> marking -> writing -> ended
 *         `-----------`----------`          `-> writing, towards the undo point -> ended with an error
 *                                `-> ended with an error
 *
 * Invariants:
 *   - All volumes of a rewind take each step together, in one log entry.
 *   - From taking the undo point to the end, no volume is mounted. A task therefore sees either the old state or
 *     the new state of all of them.
 *   - Once writing has begun, the rewind ends only when each holder has reported a whole state. No
 *     timeout applies, and a new holder repeats the writing.
 *   - The mirror takes over during that time only if it has the undo point to return to.
 *   - A rewind without an undo never returns. A volume whose target cannot be read stays as it was, and the others go back.
 *   - A take-back is a rewind that is returning and has no undo. It only writes, and ends only with its target. */
#include <errno.h>

#include "base/check.h"
#include "base/err.h"
#include "base/invariant.h"
#include "base/time/time_text.h"
#include "node/manager/claims/obstacle.h"
#include "node/manager/plan/invariants.h"
#include "node/manager/storage/replication/mirror.h"
#include "node/shared/object/point_marks.h"

/* The time limit of each step before the writing. Tasks may take minutes to stop. */
#define STEP_NS (600 * (int64_t)NS_PER_S)
/* The time of the oldest point advances each minute. It is stored only in steps of this size, since
 * each stored value costs a log entry. */
#define OLDEST_STEP_NS (10 * POINTS_INTERVAL_NS)
/* The time after which a user is assumed to have accepted the result of a rewind.
 *
 * A user may try several rewinds to find the right moment. Shoal remembers the state before the
 * first attempt (in volume_points.present), so that the user can return to it.
 *
 * Suppose that a user runs rewind A at 10:00, and at 15:00 runs rewind B with the target 14:00. B
 * keeps four hours of work done after A, so it is not another attempt. If the time from running A
 * to the target of B exceeds KEPT_AFTER_NS, Shoal remembers the state before B instead. */
#define KEPT_AFTER_NS (60 * POINTS_INTERVAL_NS)

static struct volume_rewind *rewind_of(const struct volume *v)
{
    return &v->mirror->points.rewind;
}

static bool cannot_return(const struct volume_rewind *r)
{
    return r->has_no_undo && r->step == REWIND_WRITING;
}

/* --- Requests */

int volume_check_points(const struct store *s, const struct volume *v, struct errmsg *why)
{
    const struct node *holder = store_node(s, &v->node_id);

    if (!volume_is_mirrored(v) || !points_are_kept(&v->mirror->points))
        return errmsg_set(why, ERR_CONFLICT,
                          "it keeps no points; to keep them, deploy with `survive: true`, or with "
                          "a mirror and the label " LABEL_VOLUME_REWIND);
    if (check_copies(holder, why) < 0)
        return errmsg_prefix(why, ERR_CONFLICT, "its holder");
    if (mirror_has_old_process(v->mirror))
        return errmsg_set(
            why, ERR_CONFLICT,
            "the volume has no points, because it has not been remounted since Shoal was upgraded "
            "on node %s. `shoal doctor` names the command that remounts it",
            v->node_name);
    return 0;
}

static int check_at_rest(const struct plan *p, const struct volume *v, struct errmsg *why)
{
    const struct volume_mirror *m = v->mirror;

    if (volume_check_continue(p->store, v, ACTIVITY_REWIND, why) < 0)
        return ERR_CONFLICT;
    if (mirror_is_in_doubt(m))
        return errmsg_set(why, ERR_CONFLICT, MIRROR_IN_DOUBT);
    /* A rewind needs an unmount. If writes need both copies and no mirror is in sync, the unmount's
     * flush would block, and the tasks would stay stopped. */
    if (m->set.needs_both && !m->set.is_in_sync)
        return errmsg_set(why, ERR_CONFLICT,
                          "its writes are blocked until a mirror is in sync; run `shoal volume "
                          "mirror` with --min-copies 1 first");
    return 0;
}

static struct group group_by_rewind(struct plan *p, const struct id *id)
{
    struct group g = group_new(p);
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, stored) {
        const struct volume *v = plan_get_volume(p, &stored->id);

        if (g.volumes != NULL && volume_is_mirrored(v) && id_equal(&rewind_of(v)->id, id))
            g.volumes[g.count++] = v->id;
    }
    return g;
}

int rewind_request(struct plan *p, const struct volume *seen, wall_ns target, const struct id *id,
                   uint32_t size, struct errmsg *why)
{
    struct volume *v;

    if (volume_check_points(p->store, seen, why) < 0 ||
        volume_check_begin(p->store, seen, ACTIVITY_REWIND, why) < 0 ||
        check_at_rest(p, seen, why) < 0)
        return ERR_CONFLICT;
    /* Refuse a time in the future, which would only select the volume's current state. The undo of
     * an earlier rewind is exempt, because its target time comes from the holder's clock, which may
     * be ahead of this manager's. */
    if (target <= 0 ||
        (target > p->now.wall + POINTS_INTERVAL_NS && target != seen->mirror->points.undo_to &&
         target != seen->mirror->points.present))
        return errmsg_set(why, ERR_INVALID, "the requested time must be in the past");
    if ((v = plan_edit_volume(p, &seen->id)) == NULL)
        return -ENOMEM;
    v->mirror->points.earlier_rewind = points_last_good_rewind(&v->mirror->points);
    fields_deinit(&volume_rewind_type, rewind_of(v));
    *rewind_of(v) = (struct volume_rewind){ .id = *id,
                                            .size = size,
                                            .step = REWIND_CHECKING,
                                            .since = p->now.wall,
                                            .target = marks_resolve(&v->mirror->points, target) };
    return 0;
}

static const struct point_mark *find_point_before(const struct volume_points *points)
{
    for (size_t i = 0; i < points->marks.count; i++)
        if (points->marks.items[i].is_replacing && points->marks.items[i].state == MARK_TAKEN)
            return &points->marks.items[i];
    return NULL;
}

bool rewind_may_take_back(const struct volume *v)
{
    const struct volume_mirror *m = v->mirror;

    return volume_mirror_works(v) && !mirror_is_rewound(m) && find_point_before(&m->points) != NULL;
}

/* A holder takes a point newer than `undo_point` as proof that it has written the target. */
void rewind_take_back(struct plan *p, struct volume *v)
{
    struct volume_points *points = &v->mirror->points;
    const struct point_mark *before = find_point_before(points);
    wall_ns target;

    CHECK(before != NULL); /* rewind_may_take_back() has found it */
    target = marks_holder_time(points, before->time);
    points->earlier_rewind = points_last_good_rewind(points);
    points->is_mirror_mixed = true;
    fields_deinit(&volume_rewind_type, &points->rewind);
    points->rewind = (struct volume_rewind){ .id = fresh_id(p),
                                             .size = 1,
                                             .step = REWIND_WRITING,
                                             .since = p->now.wall,
                                             .target = target,
                                             .undo_point = MAX(target, p->now.wall) + STEP_NS,
                                             .has_no_undo = true,
                                             .is_returning = true };
}

/* --- Reports */

static bool has_lost_a_mark(const struct volume_points *points, wall_ns oldest)
{
    for (size_t i = 0; i < points->marks.count; i++) {
        const wall_ns time = marks_holder_time(points, points->marks.items[i].time);

        if (points->oldest <= time && time < oldest)
            return true;
    }
    return false;
}

static void follow_oldest(const struct plan *p, struct volume_points *points, wall_ns oldest)
{
    const wall_ns asked = MAX(points->kept_since, p->now.wall - points->keep);

    if ((oldest == 0) != (points->oldest == 0) || oldest < points->oldest ||
        oldest - points->oldest >= OLDEST_STEP_NS || has_lost_a_mark(points, oldest))
        points->oldest = oldest;
    points->is_short =
        points->keep != 0 && (oldest == 0 ? p->now.wall : oldest) > asked + OLDEST_STEP_NS;
}

static void note_error(struct plan *p, struct volume *v, const char *error)
{
    struct errmsg text;

    errmsg_set(&text, 0, "volume %.100s: %.800s", v->name, error);
    if (str_is_empty(rewind_of(v)->error))
        copy_set_error(p, &rewind_of(v)->error, text.text);
}

static void follow_check(struct plan *p, struct volume *v, const struct mirror_status *s)
{
    struct errmsg why = { "" };
    char time[TIME_TEXT_MAX];

    time_format(rewind_of(v)->target, time);
    if (!s->points.has_target && s->points.lacks_past && s->is_connected)
        errmsg_set(&why, 0,
                   "the volume has no point at %s yet, because its holder is still fetching points "
                   "from the mirror; try again",
                   time);
    else if (!s->points.has_target)
        errmsg_set(&why, 0, POINT_IS_MISSING, time);
    else if (s->points.lacks_room && !rewind_of(v)->has_no_undo)
        errmsg_set(&why, 0,
                   "node %.64s needs %.0f MB of free space to make the rewind reversible. Free "
                   "some space, or rewind with --no-undo, which discards the present data and the "
                   "points after the target time",
                   v->node_name, (double)s->points.rewind_len / 1e6);
    if (why.text[0] != '\0')
        note_error(p, v, why.text);
    rewind_of(v)->is_done = true;
}

/* A mirror that runs out of space leaves, and catches up later. But if writes need both copies, the
 * rewind would then wait half written, with the tasks stopped. */
void rewind_check_mirror(struct plan *p, struct volume *v, const struct mirror_status *s)
{
    struct volume_rewind *r = rewind_of(v);
    struct errmsg why;

    if (r->step != REWIND_CHECKING || !v->mirror->set.needs_both)
        return;
    r->is_mirror_checked = true;
    if (!s->points.lacks_room || (r->has_no_undo && !mirror_is_thin(v->mirror)))
        return;
    errmsg_set(&why, 0,
               "the node of its mirror needs %.0f MB of free space for the rewind. Free some space "
               "there, or run `shoal volume mirror` with --min-copies 1 first",
               (double)s->points.rewind_len / 1e6);
    note_error(p, v, why.text);
}

/* A volume that is not mounted may be about to be, as after a failover. The writes of that mount would end the
 * undo point. So only the holder's answer to the command counts. */
void rewind_follow_unmount(struct volume_mirror *m, const struct mirror_status *s)
{
    if (m->points.rewind.step == REWIND_STOPPING)
        m->points.rewind.is_done = !s->is_mounted && !s->is_attached;
}

void rewind_follow_holder(struct plan *p, struct volume *v, const struct mirror_status *s,
                          const char *error)
{
    struct volume_rewind *r = rewind_of(v);

    if (!s->is_serving)
        return;
    follow_oldest(p, &v->mirror->points, s->points.oldest);
    marks_follow_holder(&v->mirror->points, &s->points, p->now.wall);
    switch (r->step) {
    case REWIND_CHECKING:
        follow_check(p, v, s);
        break;
    case REWIND_STOPPING:
        /* A container that the managers do not stop keeps the volume mounted. */
        if (v->mirror->phase == MIRROR_UNMOUNTING && s->is_mounted && !str_is_empty(error))
            note_error(p, v, error);
        break;
    case REWIND_MARKING:
        r->undo_point = s->points.current;
        /* Check the target point again: after a failover, the new holder may lack it. */
        if (r->undo_point != 0)
            follow_check(p, v, s);
        else if (s->points.lacks_room)
            note_error(p, v,
                       "its holder's disk is too full to begin a rewind, also one with --no-undo; "
                       "free some space on that node");
        r->is_done = r->undo_point != 0;
        break;
    case REWIND_WRITING:
        /* The writing is done only once its block device is detached. Until then the volume counts
         * as mounted, so its tasks would start too early. */
        r->is_done = !s->is_attached &&
                     (r->has_no_undo && !r->is_returning ? s->points.outcome != REWIND_PENDING
                                                         : s->points.outcome == REWIND_WRITTEN);
        if (r->has_no_undo && s->points.outcome == REWIND_WRITTEN)
            /* The data is now rewound. Clear any error from an attempt on a former holder. */
            copy_set_error(p, &r->error, "");
        if (s->points.outcome == REWIND_UNREADABLE)
            note_error(p, v,
                       str_or(error, "its holder cannot read the point; choose a later time"));
        break;
    case REWIND_NONE:
        break;
    }
}

/* Cancels the rewind of `v` and of all volumes that are being rewound with it. The rewind is marked
 * as failed, so each volume's holder puts back any data that it has overwritten. A rewind with
 * --no-undo saves no such data, and cannot be cancelled once it is writing.
 *
 * If a holder fails to put the data back, the user can cancel again. The volume then fails over to
 * its mirror if possible, and the mirror's node puts the data back. */
int rewind_cancel(struct plan *p, struct volume *v, struct errmsg *why)
{
    const struct group g = group_by_rewind(p, &rewind_of(v)->id);

    if (cannot_return(rewind_of(v)))
        return errmsg_set(why, ERR_CONFLICT,
                          "the rewind was started with --no-undo and is already overwriting data, "
                          "so it cannot be cancelled; wait until it ends");
    if (!rewind_of(v)->is_returning) {
        note_error(p, v, WAS_CANCELLED);
        return 0;
    }
    for (size_t i = 0; (v = group_edit(p, &g, i)) != NULL; i++) {
        if (rewind_of(v)->is_done || str_is_empty(v->mirror->of_holder.error))
            continue;
        if (!rewind_may_leave_holder(v))
            return errmsg_set(
                why, ERR_CONFLICT,
                "the rewind is already being undone. The undo is stuck, because it fails on the "
                "node that holds volume %.100s and no mirror can take over; %.400s",
                v->name, activity_obstacle(p->store, v, ACTIVITY_REWIND).way_out.text);
        rewind_of(v)->leaves_holder = v->mirror->resigns = true;
    }
    return 0;
}

bool rewind_allows_failover(const struct volume_mirror *m)
{
    const struct volume_rewind *r = &m->points.rewind;

    return r->step == REWIND_WRITING ? r->mirror_has_undo_point
                                     : m->set.is_in_sync || !m->points.is_mirror_mixed;
}

/* --- Steps */

/* Records a successful rewind. Unless run with --no-undo, the rewind has saved the previous state,
 * and that state gets an entry in the volume's history. The entry has two times:
 * - `time` is the same for all volumes that were rewound together.
 * - `holder_time` is when this volume's holder saved the state. */
static void note_success(struct plan *p, struct volume_points *points)
{
    const struct volume_rewind *r = &points->rewind;

    if (r->has_no_undo) {
        points->present = points->present < r->target ? points->present : 0;
        points->undo_to = 0;
        return;
    }
    if (r->target == points->present)
        points->present = 0;
    else if (points->present == 0 || points->present < points->oldest ||
             r->target - points->rewound_at > KEPT_AFTER_NS)
        points->present = r->undo_point;
    points->undo_to = r->undo_point;
    points->rewound_at = p->now.wall;
    if (marks_add(points, &(struct point_mark){ .time = r->since,
                                                .holder_time = r->undo_point,
                                                .cause = MARK_REWIND,
                                                .state = MARK_TAKEN,
                                                .target = r->target,
                                                .replaced_at = p->now.wall }) < 0)
        p->err = -ENOMEM;
}

static void enter(struct plan *p, const struct group *g, enum rewind_step step, const char *error)
{
    struct volume *v;

    for (size_t i = 0; (v = group_edit(p, g, i)) != NULL; i++) {
        struct volume_points *points = &v->mirror->points;
        struct volume_rewind *r = &points->rewind;

        PLAN_REQUIRE(p, v->name, IMPLIES(step == REWIND_WRITING, r->undo_point != 0));
        PLAN_REQUIRE(p, v->name,
                     IMPLIES(r->step == REWIND_WRITING && step == REWIND_NONE, r->is_done));
        if (r->step == REWIND_WRITING && step == REWIND_NONE && !r->is_returning)
            note_success(p, points);
        if (r->step == REWIND_MARKING && step == REWIND_WRITING && !r->has_no_undo)
            marks_ask_others(p, v,
                             &(struct point_mark){
                                 .time = p->now.wall, .cause = MARK_REWIND, .target = r->target });
        r->is_returning = r->step == REWIND_WRITING && step == REWIND_WRITING;
        points->is_mirror_mixed = points->is_mirror_mixed || step == REWIND_WRITING;
        r->step = step;
        r->since = p->now.wall;
        r->is_done = r->leaves_holder = false;
        copy_set_error(p, &r->error, error);
    }
}

/* Returns whether the volume has finished the step. Before the writing, `why` may get a reason to give up. */
static bool has_finished(struct plan *p, const struct volume *v, struct errmsg *why)
{
    const struct volume_rewind *r = rewind_of(v);
    struct errmsg cause;

    if (!str_is_empty(r->error))
        errmsg_set(why, 0, "%s", r->error);
    else if (r->step != REWIND_WRITING && check_at_rest(p, v, &cause) < 0)
        errmsg_set(why, 0, "volume %.100s: %.800s", v->name, cause.text);
    else if (r->step != REWIND_WRITING && plan_is_due(p, r->since + STEP_NS))
        errmsg_set(
            why, 0,
            "volume %.100s has not finished %s within ten minutes; see `shoal volume status`",
            v->name, enum_text(&rewind_step_names, (int)r->step));
    if (r->step == REWIND_CHECKING && v->mirror->set.needs_both && !r->is_mirror_checked)
        return false;
    return r->is_done;
}

static void forget_expired_present(const struct plan *p, struct volume_points *points)
{
    if (p->now.wall - points->rewound_at > MAX(points->keep, points->aside.keep))
        points->present = 0;
}

void rewind_reconcile(struct plan *p, struct volume *v)
{
    /* Only the numbers and IDs of this copy are read; enter() may free its `error`. */
    const struct volume_rewind r = *rewind_of(v);
    struct errmsg why = { "" };
    bool have_all_finished = true;
    struct group g;

    marks_reconcile(p, v);
    v->mirror->points.packs |= v->mirror->points.keep != 0;
    if (r.step == REWIND_NONE) {
        forget_expired_present(p, &v->mirror->points);
        v->mirror->points.is_mirror_mixed =
            v->mirror->points.is_mirror_mixed && !v->mirror->set.is_in_sync;
        return;
    }
    g = group_by_rewind(p, &r.id);
    if (g.volumes == NULL || g.count == 0 || !id_equal(&g.volumes[0], &v->id))
        return;
    if (g.count != r.size)
        errmsg_set(&why, 0, "another volume of the rewind was removed or abandoned meanwhile");
    for (size_t i = 0; i < g.count; i++)
        have_all_finished =
            has_finished(p, plan_get_volume(p, &g.volumes[i]), &why) && have_all_finished;
    /* An error before the writing ends the rewind. An error during the writing begins the return to
     * the undo point. That return cannot be given up, so an error during it is only kept for the
     * user. */
    if (why.text[0] != '\0' && !r.is_returning && !cannot_return(&r))
        enter(p, &g, r.step == REWIND_WRITING ? REWIND_WRITING : REWIND_NONE, why.text);
    else if (have_all_finished)
        enter(p, &g, r.step == REWIND_WRITING ? REWIND_NONE : (enum rewind_step)(r.step + 1),
              why.text);
}
