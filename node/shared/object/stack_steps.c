/* Decides in which order a deploy changes its services, and how long it waits for each. */
#include "node/shared/object/stack_steps.h"

#include <errno.h>
#include <string.h>

#include "base/err.h"

struct stack_step *steps_add(struct stack_step_list *steps, const char *name)
{
    struct stack_step *s = LIST_ADD(steps);

    if (s == NULL || str_set(&s->name, name) < 0)
        return NULL;
    s->state = STEP_SKIPPED;
    return s;
}

struct stack_step *steps_find(const struct stack_step_list *steps, const char *name)
{
    for (size_t i = 0; i < steps->count; i++)
        if (strcmp(steps->items[i].name, name) == 0)
            return &steps->items[i];
    return NULL;
}

int steps_order(const struct stack_step_list *steps, struct stack_step *s, const char *dependency)
{
    const struct stack_step *other = steps_find(steps, dependency);
    uint64_t *index;

    if (other == NULL)
        return 0;
    index = LIST_ADD(&s->after);
    if (index == NULL)
        return -ENOMEM;
    *index = (uint64_t)(other - steps->items);
    return 0;
}

void steps_include(const struct stack_step_list *steps, struct stack_step *s)
{
    if (s->state == STEP_BLOCKED)
        return;
    s->state = STEP_BLOCKED;
    for (size_t i = 0; i < s->after.count; i++) {
        struct stack_step *other = &steps->items[s->after.items[i]];

        other->is_needed = true;
        steps_include(steps, other);
    }
}

/* A dependency that has failed counts as over: only a rollback goes on after a failure. */
bool step_is_awaited(const struct stack_step *s)
{
    return s->state == STEP_BLOCKED || s->state == STEP_WAITING ||
           s->state == STEP_AWAITING_PROMOTION;
}

bool steps_may_start(const struct stack_step_list *steps, const struct stack_step *s)
{
    if (s->state != STEP_BLOCKED)
        return false;
    for (size_t i = 0; i < s->after.count; i++) {
        uint64_t index = s->after.items[i];

        if (index < steps->count && step_is_awaited(&steps->items[index]))
            return false;
    }
    return true;
}

size_t steps_count(const struct stack_step_list *steps, enum step_state state)
{
    size_t count = 0;

    for (size_t i = 0; i < steps->count; i++)
        count += steps->items[i].state == state;
    return count;
}

bool step_is_watched(const struct stack_step *s)
{
    return s->state == STEP_WAITING || s->state == STEP_READY ||
           s->state == STEP_AWAITING_PROMOTION;
}

void step_start(struct stack_step *s, bool is_awaited, wall_ns now)
{
    s->state = is_awaited ? STEP_WAITING : STEP_SKIPPED;
    s->progressed_at = now;
}

bool step_observe(struct stack_step *s, const struct step_news *news, int64_t timeout, wall_ns now,
                  struct errmsg *why)
{
    if (news->obstacles > s->most || news->obstacles < s->fewest) {
        s->most = MAX(s->most, news->obstacles);
        s->fewest = news->obstacles;
        s->progressed_at = now;
    }
    if (s->state == STEP_AWAITING_PROMOTION &&
        news->state != STEP_AWAITING_PROMOTION) /* that time was the user's */
        s->progressed_at = now;
    s->state = news->state;
    if (s->state == STEP_FAILED) {
        (void)errmsg_set(why, ERR_INVALID, "%s failed: %s", s->name, news->message);
    } else if (s->state == STEP_WAITING && timeout > 0 && now - s->progressed_at > timeout) {
        s->state = STEP_FAILED;
        (void)errmsg_set(why, ERR_INVALID, "%s made no progress within --timeout: %s", s->name,
                         news->message);
    }
    return s->state != STEP_FAILED;
}
