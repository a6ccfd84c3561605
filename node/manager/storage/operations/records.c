/* Computes the records of long operations on volumes, and the part of a drain that moves copies. */
#include <errno.h>

#include "base/utf8.h"
#include "node/manager/claims/copying.h"
#include "node/manager/claims/obstacle.h"
#include "node/manager/claims/task_group.h"
#include "node/manager/stacks/backup/operations.h"
#include "node/manager/storage/hooks.h"
#include "node/manager/storage/operations/cancel.h"
#include "node/manager/storage/volumes/copies.h"
#include "node/manager/storage/volumes/last_copies.h"
#include "node/manager/storage/volumes/moments.h"
#include "node/shared/object/volume_mirror.h"

static int derive_move(const struct operation_view *w, const struct volume *v, struct operation *op)
{
    /* An ended failover also answers as a move, but is listed once. */
    if (w->is_listing && op->kind == OPERATION_MOVE && v->move == NULL && v->last_move.is_failover)
        return 0;
    return operation_of_move(op, v);
}

/* Fills in the operation that removes a volume's old data from nodes. The removal is usually
 * instant, so `operation ls` shows it only while it keeps failing on a node. */
static int derive_removal(const struct operation_view *w, const struct volume *v,
                          struct operation *op)
{
    if (w->is_listing && volume_stuck_leftover(v) == NULL)
        return 0;
    return v->leftovers.count == 0
               ? operation_say(op, OUTCOME_DONE,
                               "the nodes have finished cleaning up the old data of volume %s",
                               v->name)
               : operation_say(op, OUTCOME_IN_PROGRESS, "%s", "");
}

/* If `op` is in progress and a node has reported an error for it, adds the latest such error to
 * op->message (shown by `operation ls`). The error also goes into op->details (shown by `operation
 * wait`) if that list is empty. */
static int add_node_error(const struct operation_view *w, const struct volume *v,
                          struct operation *op)
{
    const enum activity a = operation_activity(op, v);
    struct obstacle found = { { "" }, { "" } };

    if (op->kind == OPERATION_REMOVAL)
        found = removal_obstacle(v);
    else if (a != ACTIVITY_COUNT)
        found = activity_obstacle(w->store, v, a);
    if (op->state != OUTCOME_IN_PROGRESS || found.error.text[0] == '\0')
        return 0;
    utf8_repair(found.error.text);
    if (str_set(&op->error, found.error.text) < 0 ||
        operation_say(op, op->state, "%s%s%s", str_or_empty(op->message),
                      str_is_empty(op->message) ? "" : "; ", op->error) < 0)
        return -ENOMEM;
    /* Do not repeat the error if `op` already has details. Those details contain the backup
     * program's error; an admin sees it there in full. A wait for a member has its own advice. */
    return op->details.count > 0 || (v->move != NULL && v->move->copy.phase == PHASE_WAITING)
               ? 0
               : operation_add_detail(op, op->error, found.way_out.text);
}

static int derive_backup(const struct operation_view *w, const struct volume *v,
                         struct operation *op)
{
    char error[BACKUP_ERROR_MAX + 1], job_error[BACKUP_ERROR_MAX + 1],
        complaint[BACKUP_ERROR_MAX + 1];
    struct volume shown = *v; /* borrows */
    struct backup_job job;

    if (!w->may_quote && shown.backup.job != NULL) {
        job = *shown.backup.job;
        job.complaint = backup_error_outline(job.complaint, complaint);
        shown.backup.job = &job;
    }
    if (!w->may_quote) {
        shown.backup.error = backup_error_outline(shown.backup.error, error);
        shown.backup.last_job_error = backup_error_outline(shown.backup.last_job_error, job_error);
    }
    return operation_of_backup(op, &shown);
}

static int derive_trial(const struct operation_view *w, const struct volume *v,
                        struct operation *op)
{
    char error[BACKUP_ERROR_MAX + 1];
    struct volume shown = *v; /* borrows */

    if (!w->may_quote)
        shown.backup.trial.error = backup_error_outline(shown.backup.trial.error, error);
    return operation_of_trial(op, &shown);
}

static int derive_restore(const struct operation_view *w, const struct volume *v,
                          struct operation *op)
{
    int rc = derive_backup(w, v, op);

    return rc < 0 || w->is_listing || op->state != OUTCOME_DONE
               ? rc
               : moments_warn(w->store, v->name, AFTER_RESTORE, &op->details);
}

/* The mirrors of a group change their node together. */
static int warn_of_lost_points(const struct operation_view *w, const struct volume *v,
                               struct operation *op)
{
    struct group g;
    struct plan p;
    int rc = 0;

    plan_init(&p, w->store, (struct control_time){ .wall = w->now }, NULL);
    g = group_by_tasks(&p, v);
    for (size_t i = 0; i < g.count && rc == 0 && op->details.count < OPERATION_DETAILS_MAX; i++) {
        const struct volume *each =
            id_equal(&g.volumes[i], &v->id) ? v : plan_get_volume(&p, &g.volumes[i]);
        struct errmsg text;

        if (volume_is_mirrored(each) && !id_is_none(&each->mirror->points.short_without) &&
            volume_warn_of_lost_points(each, w->now, &text))
            rc = str_list_append(&op->details, text.text);
    }
    rc = rc < 0 ? rc : p.err;
    plan_deinit(&p);
    return rc;
}

static int derive_mirror(const struct operation_view *w, const struct volume *v,
                         struct operation *op)
{
    int rc = operation_of_mirror(op, v);

    return rc < 0 || w->is_listing || op->state != OUTCOME_DONE || !str_is_empty(op->instance)
               ? rc
               : warn_of_lost_points(w, v, op);
}

static int derive(const struct operation_view *w, const struct volume *v, struct operation *op)
{
    if (op->kind == OPERATION_MOVE || op->kind == OPERATION_FAILOVER)
        return derive_move(w, v, op);
    if (op->kind == OPERATION_STANDBY)
        return operation_of_standby(op, v);
    if (op->kind == OPERATION_MIRROR)
        return derive_mirror(w, v, op);
    if (op->kind == OPERATION_REMOVAL)
        return derive_removal(w, v, op);
    if (op->kind == OPERATION_TRIAL)
        return derive_trial(w, v, op);
    return op->kind == OPERATION_RESTORE ? derive_restore(w, v, op) : derive_backup(w, v, op);
}

/* Whether a copy with that action may be a part of the operation. */
static bool is_part_of(enum copy_action action, enum operation_kind kind)
{
    const bool replaces_files = action == COPY_INSTALL || action == COPY_UNINSTALL;

    if (kind == OPERATION_MOVE || kind == OPERATION_FAILOVER)
        return action != COPY_SEND_FROZEN;
    if (kind == OPERATION_MIRROR)
        return action == COPY_MIRROR || replaces_files;
    if (kind == OPERATION_STANDBY)
        return action == COPY_SEND_FROZEN;
    if (kind == OPERATION_BACKUP)
        return action == COPY_SAVE;
    return kind == OPERATION_RESTORE && (replaces_files || action == COPY_FETCH);
}

static int add_pace(const struct operation_view *w, const struct volume *v, struct operation *op)
{
    const struct copy_pace *pace = copying_pace(v, w->now);
    const bool has_bytes = op->total > 0;
    const bool waits = copying_is_queued(v, w->now)
                           ? is_part_of(v->copying.action, op->kind)
                           : copying_is_deferred(v, w->now) &&
                                 (op->kind == OPERATION_MOVE || op->kind == OPERATION_MIRROR);

    if (waits && op->state == OUTCOME_IN_PROGRESS)
        return operation_say(op, op->state, "%s: " COPY_WAITS,
                             str_or(op->message, str_or(op->phase, "copying")));
    if (pace == NULL || op->state != OUTCOME_IN_PROGRESS ||
        !is_part_of(v->copying.action, op->kind))
        return 0;
    if (!has_bytes &&
        operation_count(op, op->phase, MIN(pace->done, pace->total), pace->total, "bytes") < 0)
        return -ENOMEM;
    return operation_say(op, op->state, "%s%s %s",
                         str_or(op->message, str_or(op->phase, "copying")), has_bytes ? "," : ":",
                         (has_bytes ? pace_rate_text : pace_text)(pace).text);
}

int operation_of_volume(const struct operation_view *w, const struct volume *v,
                        struct operation *op)
{
    int rc = volume_is_stand_in(v) ? 0 : derive(w, v, op); /* the stack has that operation */

    if (rc == 0)
        rc = add_pace(w, v, op);
    return rc == 0 ? add_node_error(w, v, op) : rc;
}

int operation_of_stack_work(const struct operation_view *w, const struct stack *st,
                            struct operation *op)
{
    const enum error_detail detail = w->may_quote ? ERROR_WHOLE : ERROR_OUTLINE;

    return op->kind == OPERATION_STACK_TRIAL ? operation_of_stack_trial(op, w->store, st, detail)
                                             : operation_of_stack_backup(op, w->store, st, detail);
}

/* --- Drains */

/* A node that could take a copy may still be deleting an earlier one. */
#define OBSTACLE_COUNTS_AFTER_NS (3 * (int64_t)NS_PER_S)

/* Reports one piece of unfinished work in `op`. If there are several pieces:
 *   - The first piece sets the operation's state and message.
 *   - The first failed piece overrides that state and message.
 *   - Further failed pieces are appended to op->details. All other pieces are ignored. */
static int add_remainder(struct operation *op, enum outcome_state state, const char *text)
{
    if (op->state == OUTCOME_DONE || (state == OUTCOME_FAILED && op->state != state))
        return operation_say(op, state, "%s", text);
    if (state == OUTCOME_FAILED && op->details.count < OPERATION_DETAILS_MAX)
        return str_list_append(&op->details, text);
    return 0;
}

struct remainders {
    struct operation *op;
    int err;
};

static void add_last_copy(void *ctx, const struct last_copy *copy)
{
    struct remainders *r = ctx;

    if (r->err == 0)
        r->err = add_remainder(r->op, copy->is_being_copied ? OUTCOME_IN_PROGRESS : OUTCOME_FAILED,
                               copy->text.text);
}

static int add_last_copies(const struct operation_view *w, const struct node *n,
                           struct operation *op)
{
    struct remainders r = { .op = op };
    int rc = drain_moves_copies(w->store, n) ? last_copies_find(w->store, n, add_last_copy, &r) : 0;

    return rc < 0 ? rc : r.err;
}

int operation_add_copies(const struct operation_view *w, const struct node *n, struct operation *op)
{
    struct store_iter it;
    struct plan p;
    int rc = 0;

    plan_init(&p, w->store, (struct control_time){ .wall = w->now }, NULL);
    STORE_EACH (&it, w->store, OBJECT_VOLUME, struct volume, v) {
        struct errmsg text;
        enum outcome_state state = drain_judge_copies(&p, v, n, &text);

        if (rc == 0 && state == OUTCOME_DONE && op->details.count < OPERATION_DETAILS_MAX &&
            drain_concerns_points(&p, v, n, &text))
            rc = str_list_append(&op->details, text.text);
        if (rc < 0 || state == OUTCOME_DONE)
            continue;
        if (state == OUTCOME_FAILED &&
            w->now - MAX(n->updated_at, v->last_move.ended_at) < OBSTACLE_COUNTS_AFTER_NS) {
            state = OUTCOME_IN_PROGRESS;
            errmsg_set(
                &text, 0,
                "waiting for the mirror or standby copy of volume %s to move to another node",
                v->name);
        } else if (state == OUTCOME_IN_PROGRESS && copying_pace(v, w->now) != NULL &&
                   (is_part_of(v->copying.action, OPERATION_MIRROR) ||
                    is_part_of(v->copying.action, OPERATION_STANDBY))) {
            const struct errmsg what = text;

            errmsg_set(&text, 0, "%.700s: %.200s", what.text,
                       pace_text(copying_pace(v, w->now)).text);
        }
        utf8_repair(text.text);
        rc = add_remainder(op, state, text.text);
    }
    rc = p.err < 0 ? p.err : rc;
    plan_deinit(&p);
    if (rc == 0 && op->state == OUTCOME_DONE)
        rc = add_last_copies(w, n, op);
    return rc < 0 || op->state == OUTCOME_DONE ? rc : str_set(&op->phase, "moving copies");
}
