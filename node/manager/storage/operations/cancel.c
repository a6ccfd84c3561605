/* Cancels an operation by its ID. Finds the work that the ID refers to, such as the move of a
 * volume; storage/volumes/cancel.c then stops that work. */
#include "node/manager/storage/operations/cancel.h"

#include <inttypes.h>
#include <string.h>

#include "base/err.h"
#include "base/text/parse.h"
#include "node/manager/admission/impl.h"
#include "node/manager/stacks/backup/stack_backup.h"
#include "node/manager/stacks/stacks.h"
#include "node/manager/storage/volumes/copies.h"

/* Whether the ID of `op` refers to the volume's activity `a`, such as a move. Three forms of ID are
 * accepted:
 * - the full ID that activity_id() returns;
 * - for a move or a backup job, an ID whose last part (op->instance) identifies that move or job;
 * - for any change to the mirror, the ID of a mirror operation with an empty op->instance. */
static bool names_activity(const struct operation *op, const struct volume *v, enum activity a)
{
    const char *instance = str_or_empty(op->instance);

    if (strcmp(op->id, activity_id(v, a).text) == 0)
        return true;
    if (a <= ACTIVITY_ADOPTION)
        return (op->kind == OPERATION_MOVE || op->kind == OPERATION_FAILOVER) &&
               strcmp(instance, v->move->id.text) == 0;
    if (a <= ACTIVITY_LISTING)
        return (op->kind == OPERATION_BACKUP || op->kind == OPERATION_RESTORE) &&
               strcmp(instance, v->backup.job->id.text) == 0;
    return a >= ACTIVITY_MIRRORING && op->kind == OPERATION_MIRROR && instance[0] == '\0';
}

enum activity operation_activity(const struct operation *op, const struct volume *v)
{
    for (enum activity a = 0; a < ACTIVITY_OPERATION_COUNT; a++)
        if (volume_is_doing(v, a) && names_activity(op, v, a))
            return a;
    return ACTIVITY_COUNT;
}

/* Refuses to cancel a drain, an upgrade, or another operation that does not act on a volume. Some
 * of these can be ended by a different command, which the error then names. */
static int refuse_other_kind(const struct operation *op, struct errmsg *why)
{
    static const char *const commands[] = {
        [OPERATION_UPDATE] = "service rollback",
        [OPERATION_DEPLOY] = "stack rollback",
        [OPERATION_DRAIN] = "node update --availability active",
        [OPERATION_UPGRADE] = "upgrade --stop",
        [OPERATION_REBOOT] = "node reboot --stop",
    };
    const bool is_of_cluster = strcmp(op->target, OPERATION_CLUSTER) == 0;

    if ((size_t)op->kind >= ARRAY_LEN(commands) || commands[op->kind] == NULL)
        return errmsg_set(why, ERR_CONFLICT,
                          "this kind of operation cannot be cancelled; wait for it to finish "
                          "(your services keep running meanwhile)");
    return errmsg_set(why, ERR_CONFLICT,
                      "this kind of operation cannot be cancelled directly; to end it, run "
                      "`shoal %s%s%s`",
                      commands[op->kind], is_of_cluster ? "" : " ",
                      is_of_cluster ? "" : op->target);
}

/* Returns the stack if `op` is a deploy that has not finished rewinding, cloning or restoring the
 * stack's volumes. Otherwise returns NULL. */
static const struct stack *stack_awaiting_data(const struct store *s, const struct operation *op)
{
    const struct stack *st = stack_named(s, op->target);

    return op->kind == OPERATION_DEPLOY && st != NULL && st->deploy.data.phase != DATA_NONE ? st
                                                                                            : NULL;
}

/* Checks that the revision number in the operation's ID, if any, is the stack's latest. This keeps
 * the ID of an old deploy from cancelling the current deploy. */
static int check_revision(const struct stack *st, const struct operation *op, struct errmsg *why)
{
    const uint64_t present = stack_last(st)->number;
    uint64_t named;

    if (str_is_empty(op->instance) || parse_uint(op->instance, present, present, &named))
        return 0;
    return errmsg_set(why, ERR_CONFLICT,
                      "operation %.200s is not in progress. The stack's latest deploy has the "
                      "operation ID deploy:%s:%" PRIu64,
                      op->id, st->name, present);
}

/* Cancels the rewind that is part of a stack's rollback. One rewind covers all the volumes, so it
 * is enough to cancel the first volume's rewind. */
static int cancel_rewind_of_stack(struct plan *p, const struct stack *st, struct errmsg *why)
{
    const struct volume *v = object_volume(
        store_find_name(p->store, OBJECT_VOLUME, st->deploy.data.points.items[0].volume));

    if (v == NULL || !volume_is_doing(v, ACTIVITY_REWIND))
        return errmsg_set(why, ERR_CONFLICT,
                          "the rewind of the stack's volumes has just ended, so it can no longer "
                          "be cancelled; see `shoal operation ls`");
    return activity_cancel(p, v, ACTIVITY_REWIND, why);
}

static int cancel(struct plan *p, const struct operation *op, struct errmsg *why)
{
    const struct volume *v = object_volume(store_find_name(p->store, OBJECT_VOLUME, op->target));
    const bool is_of_volume = (op->kind >= OPERATION_MOVE && op->kind <= OPERATION_RESTORE) ||
                              op->kind == OPERATION_MIRROR || op->kind == OPERATION_TRIAL ||
                              op->kind == OPERATION_REMOVAL;
    const struct stack *st = stack_awaiting_data(p->store, op);
    enum activity a;

    if (st != NULL)
        return cancel_rewind_of_stack(p, st, why);
    if (!is_of_volume)
        return refuse_other_kind(op, why);
    if (v == NULL)
        return errmsg_set(why, ERR_NOT_FOUND,
                          "the managers have no record of volume %.100s; `shoal operation ls` "
                          "lists the operations",
                          op->target);
    if (op->kind == OPERATION_REMOVAL)
        return removal_cancel(p, v, why);
    a = operation_activity(op, v);
    if (a == ACTIVITY_COUNT)
        return errmsg_set(why, ERR_CONFLICT,
                          "this operation has no work in progress that can be cancelled; see "
                          "`shoal operation ls`");
    return activity_cancel(p, v, a, why);
}

static int cancel_stack_work(struct admit *a, const struct operation *op)
{
    uint64_t number = 0;

    if (!str_is_empty(op->instance) && !parse_uint(op->instance, 1, UINT64_MAX, &number))
        number = UINT64_MAX; /* matches no backup or trial restore */
    return admit_stack_work_cancel(
        a, op->target, op->kind == OPERATION_STACK_TRIAL ? STACK_WORK_TRIAL : STACK_WORK_BACKUP,
        number);
}

int admit_operation_cancel(struct admit *a, const char *id, enum outcome_state *out_end)
{
    struct operation op = { 0 };
    int rc = operation_parse(&op, id, a->err), result = 0;
    const struct stack *st = rc < 0 ? NULL : stack_awaiting_data(a->store, &op);
    struct plan p;

    /* A cancelled operation normally ends as OUTCOME_FAILED. For `shoal stack rollback`, that would
     * wrongly suggest a half-changed stack: cancelling it leaves the stack as it was before the
     * command. So it ends as OUTCOME_ROLLED_BACK, which means "this operation was undone", not "the
     * rollback succeeded". */
    *out_end = st != NULL && stack_last(st)->cause == STACK_ROLLBACK ? OUTCOME_ROLLED_BACK
                                                                     : OUTCOME_FAILED;
    if (rc == 0 && (op.kind == OPERATION_STACK_BACKUP || op.kind == OPERATION_STACK_TRIAL)) {
        rc = cancel_stack_work(a, &op);
        fields_deinit(&operation_type, &op);
        return rc;
    }
    if (st != NULL)
        rc = check_revision(st, &op, a->err);
    if (rc == 0 && st != NULL && st->deploy.data.phase != DATA_REWINDING) {
        fields_deinit(&operation_type, &op);
        rc = admit_stack_cancel(a, st);
        return rc < 0 ? rc : 1;
    }
    admit_plan_begin(a, &p);
    if (rc == 0 && (result = cancel(&p, &op, a->err)) < 0)
        rc = errmsg_prefix(a->err, result, "operation %.200s", op.id);
    rc = admit_plan_end(a, &p, rc);
    /* An empty transaction is invalid, so if nothing has changed, write the volume back as it
     * is. */
    if (rc == 0 && a->out->changes.count == 0)
        rc = transaction_update(
            a->out, OBJECT_VOLUME,
            store_find_name(a->store, OBJECT_VOLUME,
                            st == NULL ? op.target : st->deploy.data.points.items[0].volume));
    fields_deinit(&operation_type, &op);
    return rc < 0 ? rc : result;
}
