/* Records the results of operations, and decides which of them are sent: failures and failovers,
 * unless another notice tells of them. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/hash.h"
#include "base/unconst.h"
#include "node/manager/claims/claims.h"
#include "node/manager/history/step.h"
#include "node/manager/orchestrator/followed.h"
#include "node/manager/orchestrator/revisions.h"

static bool is_failure(enum outcome_state state)
{
    return state == OUTCOME_FAILED || state == OUTCOME_ROLLED_BACK || state == OUTCOME_PAUSED;
}

/* Returns when the operation ended or, failing that, began; 0 if neither is known. A restore
 * records no time, but its end updates the volume, so the volume's time is used while the restore
 * is the volume's last job. */
static wall_ns time_of(const struct step *s, const struct operation *op)
{
    const struct volume *v =
        op->kind == OPERATION_RESTORE ? store_volume(s->seen->store, &op->target_id) : NULL;

    return v != NULL && volume_was_last_restored(v) ? v->updated_at
                                                    : MAX(op->ended_at, op->started_at);
}

static bool is_recorded(const struct step *s, const struct event *e)
{
    const struct notice_list *all = &s->o->history->notices;

    for (size_t i = all->count; i-- > 0;)
        if (all->items[i].mark == e->mark && id_equal(&all->items[i].subject, &e->subject) &&
            strcmp(all->items[i].code, e->code) == 0)
            return true;
    return false;
}

/* Which notice tells receivers of a failure. */
enum telling {
    BY_ITSELF,
    BY_OTHER,
    UNDECIDED, /* a finding will probably report it, but has no notice yet */
};

/* An update that is a step of a deploy is told by the result of that deploy. */
static enum telling telling_of_step(const struct step *s, const struct operation *op)
{
    const struct service *service = store_service(s->seen->store, &op->target_id);
    const struct object *o =
        service == NULL ? NULL
                        : store_find_name(s->seen->store, OBJECT_STACK, stack_of(&service->spec));
    const struct stack *st = o == NULL ? NULL : object_stack(o);

    for (size_t i = 0; st != NULL && i < st->revisions.count; i++) {
        const struct stack_revision *r = &st->revisions.items[i];

        if (r->made_at > op->started_at)
            continue;
        if (r->state == OUTCOME_IN_PROGRESS && !st->deploy.settings.detaches)
            return UNDECIDED;
        if (is_failure(r->state) && op->started_at <= r->ended_at)
            return BY_OTHER;
    }
    return BY_ITSELF;
}

/* A followed image that cannot be downloaded is tried again and again. Only its first failure is sent; the
 * finding `tag_not_followed` tells that it lasts. */
static bool is_retry(const struct step *s, const struct operation *op)
{
    const struct object *o = store_get(s->seen->store, OBJECT_STACK, &op->target_id);
    const struct stack_revision *last = o == NULL ? NULL : stack_last(object_stack(o));
    const bool follows = last != NULL && strcmp(str_or_empty(last->author), FOLLOW_AUTHOR) == 0;
    struct store_iter it;

    STORE_EACH (&it, s->seen->store, OBJECT_SERVICE, struct service, service) {
        const struct revision *failed = revision_find(service, service->spec_version - 1);

        if (service->follow == NULL || service->follow->fetch_failures <= 1)
            continue;
        if (follows ? strcmp(stack_of(&service->spec), op->target) == 0
                    : id_equal(&service->id, &op->target_id) && failed != NULL &&
                          strcmp(str_or_empty(failed->author), FOLLOW_AUTHOR) == 0)
            return true;
    }
    return false;
}

/* A failure that lasts is a finding too, and receivers are not to get it twice. */
static enum telling telling_of_latest(const struct step *s, const struct operation *op)
{
    const enum finding_kind kind =
        op->kind == OPERATION_DEPLOY ? FINDING_STACK_DEPLOY : FINDING_CHANGE_FAILED;
    const struct finding *f = finding_find(s->seen->health, kind, &op->target_id);
    const struct notice *told;

    if (f == NULL || f->severity == SEVERITY_NOTE)
        return BY_ITSELF;
    told = history_newest(s->o->history, enum_text(&finding_kind_names, (int)kind), &op->target_id);
    if (!notice_is(told, NOTICE_BEGAN))
        return UNDECIDED;
    /* A finding that was opened by an earlier failure has not reported this failure. */
    return told->at >= op->started_at ? BY_OTHER : BY_ITSELF;
}

static enum telling telling_of(const struct step *s, const struct operation *op, bool is_latest)
{
    const enum telling telling = is_latest ? telling_of_latest(s, op) : BY_ITSELF;

    if (telling != BY_ITSELF)
        return telling;
    if (is_latest && is_retry(s, op))
        return BY_OTHER;
    return op->kind == OPERATION_UPDATE ? telling_of_step(s, op) : BY_ITSELF;
}

/* Standby copies and mirrors are left out because they never end; findings report their problems.
 * `is_latest`: no later operation of that kind and target has begun. */
static void note_operation(const struct step *s, const struct operation *op, bool is_latest)
{
    const bool has_failed = is_failure(op->state);
    struct event e = { NOTICE_OPERATION, enum_text(&operation_kind_names, (int)op->kind),
                       .subject = op->target_id,
                       .severity = has_failed ? SEVERITY_WARNING : SEVERITY_NOTE,
                       .at = time_of(s, op) };
    enum telling telling;

    e.mark = (int64_t)(hash_bytes(&(struct hash_seed){ 0 }, slice_of_str(op->id)) >> 1) ^
             op->ended_at ^ op->state;
    if (op->state == OUTCOME_IN_PROGRESS || op->kind == OPERATION_STANDBY ||
        op->kind == OPERATION_MIRROR || op->kind == OPERATION_TRIAL ||
        op->kind == OPERATION_KEY_ROTATION || e.at < s->horizon || is_recorded(s, &e))
        return;
    telling = has_failed ? telling_of(s, op, is_latest) : BY_OTHER;
    if (telling == UNDECIDED)
        return;
    if (telling == BY_ITSELF)
        e.audience = TO_ALL;
    /* The notice of a lost node names its failovers. */
    if (op->kind == OPERATION_FAILOVER && !has_failed && incidents_of_all(s).most != LOSS_UNTOLD)
        e.audience = TO_ALL;
    /* Successful backups and failed moves recur, and would otherwise fill the history. */
    if (op->kind == OPERATION_BACKUP && !has_failed)
        e.merges_ns = HOURS(24);
    else if (op->kind == OPERATION_MOVE && has_failed)
        e.merges_ns = HOURS(1);
    if (op->state == OUTCOME_ROLLED_BACK)
        errmsg_set(&e.remedy, 0,
                   "the earlier version is back in place; fix the cause, and try again");
    else if (has_failed)
        errmsg_set(&e.remedy, 0, "`shoal operation wait %s` shows more", op->id);
    errmsg_set(&e.message, 0, "%s of %.100s: %s%s%.500s", e.code, op->target,
               enum_text(&outcome_state_names, (int)op->state),
               str_is_empty(op->message) ? "" : ": ", str_or_empty(op->message));
    step_record(s, &e);
}

/* Records a failure that is known only from a revision. The list of operations has only the
 * latest operation of each target, so it lacks a failure that the next change has followed at
 * once. The failure gets the ID that it had in that list. */
static void note_earlier(const struct step *s, struct operation op, uint64_t revision)
{
    char id[OPERATION_ID_LEN_MAX + 1];

    (void)snprintf(id, sizeof(id), "%s:%s:%" PRIu64, enum_text(&operation_kind_names, (int)op.kind),
                   op.target, revision);
    op.id = id;
    note_operation(s, &op, /*is_latest=*/false);
}

static void note_earlier_deploys(const struct step *s, const struct stack *st)
{
    for (size_t i = 0; i + 1 < st->revisions.count; i++) {
        const struct stack_revision *r = &st->revisions.items[i];

        if (is_failure(r->state))
            note_earlier(s,
                         (struct operation){ .kind = OPERATION_DEPLOY,
                                             .target = st->name,
                                             .target_id = st->id,
                                             .state = r->state,
                                             .message = r->reason,
                                             .started_at = r->made_at,
                                             .ended_at = r->ended_at },
                         r->number);
    }
}

/* An automatic rollback is a revision of its own, which stands for the failed revision before it. */
static void note_earlier_updates(const struct step *s, const struct service *service)
{
    for (size_t i = 0; i + 1 < service->revisions.count; i++) {
        const struct revision *r = &service->revisions.items[i];
        const bool is_revert = r->cause == REVISION_REVERT && i > 0;

        if (is_revert || r->outcome == OUTCOME_FAILED || r->outcome == OUTCOME_PAUSED)
            note_earlier(s,
                         (struct operation){ .kind = OPERATION_UPDATE,
                                             .target = service->spec.name,
                                             .target_id = service->id,
                                             .state = is_revert ? OUTCOME_ROLLED_BACK : r->outcome,
                                             .message = is_revert ? r[-1].reason : r->reason,
                                             .started_at = r->made_at },
                         r->number);
    }
}

void results_note(const struct step *s)
{
    struct store_iter it;

    STORE_EACH (&it, s->seen->store, OBJECT_STACK, struct stack, st)
        note_earlier_deploys(s, st);
    STORE_EACH (&it, s->seen->store, OBJECT_SERVICE, struct service, service)
        note_earlier_updates(s, service);
    for (size_t i = 0; i < s->seen->operations.count; i++)
        note_operation(s, &s->seen->operations.items[i], /*is_latest=*/true);
}
