/* Finds the error that blocks an operation on a volume, such as a move or a rewind. Also chooses
 * the advice for the user. */
#include "node/manager/claims/obstacle.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "node/manager/claims/claims.h"
#include "node/manager/plan/nodes.h"
#include "node/shared/object/volume_mirror.h"

bool rewind_may_leave_holder(const struct volume *v)
{
    return volume_mirror_works(v) && v->mirror->points.rewind.mirror_has_undo_point;
}

static void advise_cancel(const struct volume *v, enum activity a, struct obstacle *out)
{
    errmsg_set(&out->way_out, 0,
               "fix the cause, or undo the operation with `shoal operation cancel %s`",
               activity_id(v, a).text);
}

/* Advises the user to repair or remove `node`. Use this when no other node can finish or undo the
 * blocked operation. */
static void advise_repair(const char *node, struct obstacle *out)
{
    errmsg_set(&out->way_out, 0,
               "repair node %.64s so that the operation can continue. If that node is "
               "lost for good, remove it with `shoal node rm %.64s`",
               node, node);
}

static void examine_installation(const struct store *s, const struct volume *v, enum activity a,
                                 struct obstacle *out)
{
    const struct backup_job *job = a == ACTIVITY_RESTORE ? v->backup.job : NULL;
    const struct installation *i = job != NULL ? &job->installation : &v->move->installation;
    const struct node *n = store_node(s, job != NULL ? &job->node_id : &v->move->copy.node_id);

    if (n == NULL ||
        (job != NULL ? job->step != BACKUP_INSTALLING : v->move->copy.phase != PHASE_INSTALLING))
        return;
    if (node_is_down(n))
        errmsg_set(&out->error, 0, "node %.64s is down", node_name(n));
    else
        errmsg_set(&out->error, 0, "%s",
                   str_or_empty(job != NULL ? job->obstacle : v->move->obstacle));
    if (node_is_down(n) || i->is_cancelled)
        advise_repair(node_name(n), out);
    if (node_is_down(n) || !volume_is_mirrored(v) || i->needed_size <= v->mirror->size ||
        (v->mirror->refused_size >= i->needed_size && !i->is_cancelled))
        return;
    errmsg_set(&out->way_out, 0,
               "to continue, enlarge the volume with `shoal volume mirror --size %" PRIu64
               "M %.200s`%s%.220s%s",
               i->needed_size / MIB, v->name,
               i->is_cancelled ? ""
                               : ". To undo the operation instead, run `shoal operation cancel ",
               i->is_cancelled ? "" : activity_id(v, a).text, i->is_cancelled ? "" : "`");
}

/* Fills `out` with the error that blocks the rewind of `v`. Volumes that are rewound together wait
 * for each other, so the error may come from another volume. */
static void examine_rewind(const struct store *s, const struct volume *v, struct obstacle *out)
{
    const struct volume_rewind *r = &v->mirror->points.rewind;
    const struct volume *stuck = v;
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, each)
        if (str_is_empty(stuck->mirror->of_holder.error) && volume_is_mirrored(each) &&
            id_equal(&each->mirror->points.rewind.id, &r->id) &&
            !str_is_empty(each->mirror->of_holder.error))
            stuck = each;
    errmsg_set(&out->error, 0, "%s%s%s%s", stuck == v ? "" : "volume ",
               stuck == v ? "" : stuck->name, stuck == v ? "" : ": ",
               str_or_empty(stuck->mirror->of_holder.error));
    if (r->is_returning && rewind_may_leave_holder(stuck))
        errmsg_set(&out->way_out, 0,
                   "fix the cause, or run `shoal operation cancel %s`. That command switches the "
                   "volume to its mirror, where the rewind is then undone",
                   activity_id(v, ACTIVITY_REWIND).text);
    else if (r->is_returning || (r->has_no_undo && r->step == REWIND_WRITING))
        errmsg_set(&out->way_out, 0,
                   "repair node %.64s so that the operation can continue. If you cannot repair the "
                   "node, abandon the data with `shoal volume unbind %.200s`, and restore a backup",
                   stuck->node_name, stuck->name);
}

struct obstacle activity_obstacle(const struct store *s, const struct volume *v, enum activity a)
{
    struct obstacle out = { { "" }, { "" } };
    char outline[BACKUP_ERROR_MAX + 1];

    advise_cancel(v, a, &out);
    if (a <= ACTIVITY_FAILOVER)
        errmsg_set(&out.error, 0, "%s", str_or_empty(v->move->obstacle));
    if (a >= ACTIVITY_RESTORE && a <= ACTIVITY_TRIAL)
        errmsg_set(&out.error, 0, "%s", backup_error_outline(v->backup.job->complaint, outline));
    if (a == ACTIVITY_ADOPTION || a == ACTIVITY_RESTORE)
        examine_installation(s, v, a, &out);
    if (a == ACTIVITY_REWIND)
        examine_rewind(s, v, &out);
    else if (a >= ACTIVITY_MIRRORING)
        errmsg_set(&out.error, 0, "%s", str_or_empty(v->mirror->of_holder.error));
    if (a == ACTIVITY_UNMIRRORING && v->mirror->phase == MIRROR_EXTRACTING &&
        (v->mirror->size != 0 || out.error.text[0] != '\0'))
        advise_repair(v->node_name, &out);
    return out;
}

const struct volume_leftover *volume_stuck_leftover(const struct volume *v)
{
    for (size_t i = 0; i < v->leftovers.count; i++)
        if (id_equal(&v->leftovers.items[i].copy_id, &v->leftover_obstacle.copy_id))
            return &v->leftovers.items[i];
    return NULL;
}

struct obstacle removal_obstacle(const struct volume *v)
{
    struct obstacle out = { { "" }, { "" } };

    if (volume_stuck_leftover(v) != NULL)
        errmsg_set(&out.error, 0, "%s", v->leftover_obstacle.error);
    errmsg_set(&out.way_out, 0,
               "fix the cause, or run `shoal operation cancel removal:%s` to leave the volume's "
               "old data on the node",
               v->name);
    return out;
}

void volume_pause_errors(const struct store *s, const struct volume *v, char out[PAUSE_ERRORS_MAX])
{
    out[0] = '\0';
    for (enum activity a = 0; a < ACTIVITY_OPERATION_COUNT && volume_is_paused(v); a++) {
        const size_t len = strlen(out);
        struct obstacle o;

        if (!volume_is_doing(v, a))
            continue;
        o = activity_obstacle(s, v, a);
        if (o.error.text[0] != '\0')
            (void)snprintf(out + len, PAUSE_ERRORS_MAX - len, "; %s; %s", o.error.text,
                           o.way_out.text);
    }
}
