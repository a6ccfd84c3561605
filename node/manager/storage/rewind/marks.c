/* Records when a volume's data is replaced, and gives all volumes of its stack a point from before.
 *
 * Invariants:
 *   - A restore or adoption writes nothing while a volume of the stack is still expected to take that point.
 *   - From that point to the end, the volume has a mark with `is_replacing`. Its holder then takes no point. */
#include <errno.h>
#include <string.h>

#include "node/manager/storage/replication/mirror.h"
#include "node/shared/object/point_marks.h"

static bool keeps_points(const struct volume *v)
{
    return volume_is_mirrored(v) && points_are_kept(&v->mirror->points);
}

/* --- The other volumes of a stack */

static const char *stack_of_user(const struct store *s, const struct volume *v, size_t index)
{
    const struct service *user =
        object_service(store_find_name(s, OBJECT_SERVICE, v->services.items[index]));

    return user == NULL ? "" : stack_of(&user->spec);
}

/* Also true of the volumes of one service, which may be of no stack, or of a removed one. */
static bool share_stack(const struct store *s, const struct volume *a, const struct volume *b)
{
    for (size_t i = 0; i < a->services.count; i++) {
        const char *stack = stack_of_user(s, a, i);

        for (size_t k = 0; k < b->services.count; k++)
            if (strcmp(a->services.items[i], b->services.items[k]) == 0 ||
                (stack[0] != '\0' && strcmp(stack, stack_of_user(s, b, k)) == 0))
                return true;
    }
    return false;
}

static bool is_beside(const struct plan *p, const struct volume *v, const struct volume *other)
{
    return keeps_points(other) && !id_equal(&other->id, &v->id) && share_stack(p->store, v, other);
}

void marks_ask_others(struct plan *p, const struct volume *v, const struct point_mark *mark)
{
    const struct point_mark asked = { .time = mark->time,
                                      .cause = mark->cause,
                                      .name = mark->name,
                                      .target = mark->target,
                                      .is_for_other = true };
    const struct id *rewind = &v->mirror->points.rewind.id;
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, stored) {
        const struct volume *seen = plan_get_volume(p, &stored->id);
        struct volume *other;

        /* A volume that is rewound with `v` has its undo point instead. */
        if (!is_beside(p, v, seen) || marks_find(&seen->mirror->points, mark->time) != NULL ||
            (mark->cause == MARK_REWIND && id_equal(&seen->mirror->points.rewind.id, rewind)))
            continue;
        if ((other = plan_edit_volume(p, &stored->id)) != NULL &&
            marks_ask(&other->mirror->points, &asked) < 0)
            p->err = -ENOMEM;
    }
}

/* --- Restores and adoptions */

static bool is_being_replaced(const struct volume *v)
{
    return volume_is_adopting(v) ||
           (volume_is_restored(v) && v->backup.job->step >= BACKUP_STOPPING);
}

static bool is_installing(const struct volume *v)
{
    return volume_is_adopting(v) ? v->move->copy.phase == PHASE_INSTALLING
                                 : v->backup.job->step == BACKUP_INSTALLING;
}

static struct point_mark *find_replacing(const struct volume_points *points)
{
    for (size_t i = 0; i < points->marks.count; i++)
        if (points->marks.items[i].is_replacing)
            return &points->marks.items[i];
    return NULL;
}

static void begin_replacing(struct plan *p, struct volume *v)
{
    struct volume_points *points = &v->mirror->points;
    const wall_ns earliest = p->now.wall + (is_installing(v) ? 0 : MARK_LEAD_NS);
    /* Nothing waits for a holder that does not confirm, so its point must not lie ahead. */
    struct point_mark mark = { .time =
                                   points->confirms_marks ? mark_time_from(earliest) : p->now.wall,
                               .cause = MARK_RESTORE,
                               .name = volume_is_adopting(v) ? v->move->source : NULL,
                               .target = volume_is_adopting(v) ? 0 : v->backup.job->taken_at,
                               .is_replacing = true };
    struct point_mark *last =
        points->marks.count == 0 ? NULL : &points->marks.items[points->marks.count - 1];
    int rc = 0;

    if (is_installing(v)) {
        /* The holder was down. It is too late for a point. */
        mark.state = MARK_MISSED;
        rc = marks_add(points, &mark);
    } else if (last != NULL && last->time == mark.time && last->cause == MARK_RESTORE &&
               last->is_for_other) {
        /* Another volume of the same restore has asked already. */
        last->is_for_other = false;
        last->is_replacing = true;
    } else {
        rc = marks_ask(points, &mark);
        marks_ask_others(p, v, &mark);
    }
    if (rc < 0)
        p->err = rc;
}

bool marks_hold_installation(const struct plan *p, const struct volume *v)
{
    const struct point_mark *mark = keeps_points(v) ? find_replacing(&v->mirror->points) : NULL;
    struct store_iter it;

    if (mark == NULL)
        return keeps_points(v);
    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, stored) {
        const struct volume *each = plan_get_volume(p, &stored->id);
        const struct point_mark *own =
            keeps_points(each) ? marks_find(&each->mirror->points, mark->time) : NULL;

        if (own != NULL && own->cause == MARK_RESTORE &&
            mark_is_awaited(&each->mirror->points, own))
            return true;
    }
    return false;
}

/* --- Each pass */

static bool is_up(const struct plan *p, const struct id *node)
{
    return check_copies(plan_get_node(p, node), &(struct errmsg){ "" }) == 0;
}

/* The mirror has the request too, and serves it once it has taken over. */
static bool may_yet_answer(const struct plan *p, const struct volume *v)
{
    const struct volume_mirror *m = v->mirror;

    return is_up(p, &v->node_id) || (m->set.is_in_sync && is_up(p, &m->set.mirror.node_id));
}

void marks_reconcile(struct plan *p, struct volume *v)
{
    struct volume_points *points = &v->mirror->points;
    struct point_mark *replacing = find_replacing(points);

    if (replacing == NULL && keeps_points(v) && is_being_replaced(v)) {
        begin_replacing(p, v);
    } else if (replacing != NULL && !is_being_replaced(v)) {
        replacing->is_replacing = false;
        replacing->replaced_at = p->now.wall;
    }
    if (marks_are_awaited(points) &&
        (!may_yet_answer(p, v) ||
         points->mark_at > p->now.wall + MARK_WAIT_NS || /* the clock was set back */
         plan_is_due(p, points->mark_at + MARK_WAIT_NS)))
        marks_give_up(points);
}
