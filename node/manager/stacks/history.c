/* Keeps the revisions of a stack, and tells from them whether it is deploying and where a rollback leads. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/admission/impl.h"
#include "node/manager/orchestrator/revisions.h"
#include "node/manager/stacks/impl.h"

const struct stack *stack_named(const struct store *s, const char *name)
{
    return object_stack(store_find_name(s, OBJECT_STACK, name));
}

struct stack_revision *history_last(struct stack *st)
{
    return &st->revisions.items[st->revisions.count - 1];
}

bool stack_is_busy(const struct stack *st)
{
    const struct stack_deploy *d = &st->deploy;

    return stack_last(st)->state == OUTCOME_IN_PROGRESS &&
           (!d->settings.detaches || d->is_undoing || d->removals.count > 0 ||
            steps_count(&d->steps, STEP_BLOCKED) > 0);
}

/* A rollback that has not come to its end can be repeated. */
uint64_t stack_rollback_target(const struct stack *st, bool is_partial)
{
    const struct stack_revision *last = stack_last(st);

    if (!is_partial)
        return last->state == OUTCOME_FAILED && last->cause == STACK_DEPLOY ? st->good
                                                                            : st->previous;
    return last->cause == STACK_ROLLBACK ? last->source : st->good;
}

int stack_is_partial(const struct store *s, const struct stack *st, wall_ns now, bool *out)
{
    const struct stack_revision *last = stack_last(st);
    struct stack_content live;
    int rc;

    *out = stack_is_deploying(st);
    if (last == NULL || last->state != OUTCOME_FAILED)
        return 0;
    rc = content_capture(s, st, NULL, &live);
    *out = live.services.count > 0 && content_hash(&live) == st->left;
    for (size_t i = 0; rc == 0 && !*out && i < live.services.count; i++) {
        struct change_outcome v;

        rc = outcome_read(s, now, service_named(s, live.services.items[i].name), 0, &v);
        *out = rc == 0 && v.state != OUTCOME_DONE && v.state != OUTCOME_ROLLED_BACK;
    }
    fields_deinit(&stack_content_type, &live);
    return rc;
}

int stack_read(const struct store *s, const struct stack *st, wall_ns now, struct stack *out)
{
    const struct stack_step_list *steps = &st->deploy.steps;
    int rc = fields_copy(&stack_type, st, out);

    for (size_t i = 0;
         rc == 0 && stack_last(out)->state == OUTCOME_AWAITING_PROMOTION && i < steps->count; i++) {
        const struct service *service = service_named(s, steps->items[i].name);
        struct change_outcome v = { .state = OUTCOME_FAILED };

        if (steps->items[i].state != STEP_AWAITING_PROMOTION)
            continue;
        if (service != NULL)
            rc = outcome_read(s, now, service, steps->items[i].revision, &v);
        if (v.state != OUTCOME_AWAITING_PROMOTION) {
            history_last(out)->state = OUTCOME_IN_PROGRESS;
            str_clear(&history_last(out)->reason);
        }
    }
    return rc;
}

int set_text(char **member, const char *text, size_t len_max)
{
    char copy[STACK_REASON_LEN_MAX + 1];

    (void)snprintf(copy, MIN(len_max + 1, sizeof(copy)), "%s", text);
    revision_mend_text(copy);
    return str_set(member, copy);
}

/* Drops the oldest revision that no rollback aims at. */
static void make_room(struct stack *st)
{
    struct stack_revision *items = st->revisions.items;
    size_t i = 0;

    while (items[i].number == st->good || items[i].number == st->previous)
        i++;
    fields_deinit(&stack_revision_type, &items[i]);
    st->revisions.count--;
    memmove(&items[i], &items[i + 1], (st->revisions.count - i) * sizeof(*items));
}

struct stack_revision *history_add(struct stack *st, enum stack_cause cause, wall_ns now)
{
    uint64_t number = st->revisions.count == 0 ? 1 : history_last(st)->number + 1;
    struct stack_revision *r;

    while (st->revisions.count >= STACK_REVISIONS_MAX)
        make_room(st);
    r = LIST_ADD(&st->revisions);
    if (r != NULL)
        *r = (struct stack_revision){ .number = number, .made_at = now, .cause = cause };
    return r;
}

/* A rollback can return only to a revision that is done, so any other loses its specs. */
int history_end(struct stack *st, enum outcome_state state, const char *reason, wall_ns now)
{
    struct stack_revision *r = history_last(st);

    r->state = state;
    r->ended_at = now;
    st->deploy.data.phase = DATA_NONE;
    if (state != OUTCOME_DONE)
        r->content = (struct id){ "" };
    return set_text(&r->reason, reason, STACK_REASON_LEN_MAX);
}

int history_write(struct admit *a, const struct stack *stored, const struct stack *next)
{
    const struct change_list *changes = &a->out->changes;
    int rc = stored == NULL ? transaction_create(a->out, OBJECT_STACK, stack_object(next))
                            : transaction_update(a->out, OBJECT_STACK, stack_object(next));

    /* Only a request is refused: the margin to the limit of an object is for its steps' notes. */
    if (rc == 0 && (stored == NULL || stack_last(stored)->number != stack_last(next)->number) &&
        changes->items[changes->count - 1].object.len > STACK_LEN_MAX)
        return refuse(a, ERR_TOO_LARGE, "stack %s has too many dependencies; split it", next->name);
    for (size_t i = 0; rc == 0 && stored != NULL && i < stored->revisions.count; i++) {
        const struct stack_revision *old = &stored->revisions.items[i];
        const struct stack_revision *kept = stack_revision(next, old->number);
        const struct object *content = store_get(a->store, OBJECT_STACK_CONTENT, &old->content);

        if (content != NULL && (kept == NULL || !id_equal(&kept->content, &old->content)))
            rc = transaction_remove(a->out, OBJECT_STACK_CONTENT, content);
    }
    return rc;
}
