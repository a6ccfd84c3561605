/* Finds the revisions of a stack. */
#include "node/shared/object/stack.h"

const struct stack_revision *stack_last(const struct stack *st)
{
    return st->revisions.count == 0 ? NULL : &st->revisions.items[st->revisions.count - 1];
}

const struct stack_revision *stack_revision(const struct stack *st, uint64_t number)
{
    for (size_t i = 0; i < st->revisions.count; i++)
        if (st->revisions.items[i].number == number)
            return &st->revisions.items[i];
    return NULL;
}

bool stack_is_deploying(const struct stack *st)
{
    const struct stack_revision *last = stack_last(st);

    return last != NULL &&
           (last->state == OUTCOME_IN_PROGRESS || last->state == OUTCOME_AWAITING_PROMOTION);
}

bool stack_is_being_restored(const struct stack *st)
{
    return st != NULL && stack_is_deploying(st) && !str_is_empty(stack_last(st)->backup_of);
}

bool stack_is_trial(const struct stack *st)
{
    const struct stack_revision *last = st == NULL ? NULL : stack_last(st);

    return last != NULL && last->is_trial;
}
