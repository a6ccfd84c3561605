/* Reports operations on a volume, such as a move or a backup, that keep failing on a node or that
 * make no progress.
 *
 * The managers' record of the volume (its claim) changes at each step of an operation. An operation
 * therefore counts as stuck if that record has not changed for a long time. A single step may have
 * to copy the whole volume, so the time limit grows with the volume's size. */
#include "base/time/time_text.h"
#include "node/manager/claims/obstacle.h"
#include "node/manager/storage/volumes/findings.h"

#define SECONDS(n) ((int64_t)(n) * (int64_t)NS_PER_S)

/* How long to wait before reporting that a node cannot remove its outdated copy of a volume. Brief
 * failures are normal, because tasks on the node may still be using the copy. */
#define REMOVAL_NS SECONDS(60)

static int64_t silence_max(const struct volume *v)
{
    const uint64_t megabytes = MIN(v->size / 1000000, UINT64_C(100000000));

    return volume_is_paused(v) ? SECONDS(600 + megabytes / 10) : SECONDS(3600 + megabytes);
}

static void add_stuck(const struct volume *v, const char *id, const char *cause,
                      const struct obstacle *o, struct cluster_health *out)
{
    struct errmsg way_out;

    errmsg_set(&way_out, 0, "%.600s; ", o->way_out.text);
    finding_add_with(out, FINDING_OPERATION_STUCK, &v->id, PARTICULARS(way_out.text, id),
                     "operation %s makes no progress%s: %.600s", id,
                     volume_is_paused(v) ? " and is blocking the tasks that use the volume" : "",
                     cause);
}

void health_check_activities(const struct store *s, const struct volume *v, wall_ns now,
                             struct cluster_health *out)
{
    const int64_t silence = now - v->updated_at;
    char time[DURATION_TEXT_MAX];
    struct errmsg text;

    for (enum activity a = 0; a < ACTIVITY_OPERATION_COUNT; a++) {
        struct obstacle o;

        /* A move that waits for a member has a deadline of its own. */
        if (!volume_is_doing(v, a) || (a == ACTIVITY_MOVE && v->move->copy.phase == PHASE_WAITING &&
                                       !move_awaits_shorter_pause(v->move)))
            continue;
        o = activity_obstacle(s, v, a);
        duration_format(silence_max(v), time);
        errmsg_set(&text, 0, "the status of the volume has not changed for more than %s", time);
        if (o.error.text[0] != '\0' || silence > silence_max(v))
            add_stuck(v, activity_id(v, a).text, str_or(o.error.text, text.text), &o, out);
    }
    if (volume_stuck_leftover(v) != NULL && silence > REMOVAL_NS) {
        const struct obstacle o = removal_obstacle(v);

        errmsg_set(&text, 0, "removal:%s", v->name);
        add_stuck(v, text.text, o.error.text, &o, out);
    }
}
