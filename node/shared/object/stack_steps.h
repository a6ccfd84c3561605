/* node/shared/object/stack_steps.h - Decides in which order a deploy changes its services, and how long it
 * waits for each. Pure, and without the store.
 *
 *     BLOCKED --its dependencies are ready; the spec is sent--> WAITING <--> READY --> DONE
 *
 * A service without changes takes part only if a changed one depends on it. */
#ifndef NODE_SHARED_OBJECT_STACK_STEPS_H
#define NODE_SHARED_OBJECT_STACK_STEPS_H

#include "node/shared/object/stack.h"

/* What has been seen of a service. */
struct step_news {
    enum step_state state; /* WAITING, READY, DONE, HELD or FAILED */
    uint64_t obstacles;    /* a new peak, or a new low after it, is progress */
    const char *message;   /* borrowed */
};

/* Adds a step that takes no part yet. NULL: no memory. */
struct stack_step *steps_add(struct stack_step_list *steps, const char *name);
struct stack_step *steps_find(const struct stack_step_list *steps, const char *name);
/* A name without a step is not waited for.  -ENOMEM */
NODISCARD int steps_order(const struct stack_step_list *steps, struct stack_step *s,
                          const char *dependency);
/* The step takes part, and so does all that it depends on. */
void steps_include(const struct stack_step_list *steps, struct stack_step *s);

/* Whether the steps that depend on `s` still have to wait for it. */
bool step_is_awaited(const struct stack_step *s);
bool steps_may_start(const struct stack_step_list *steps, const struct stack_step *s);
size_t steps_count(const struct stack_step_list *steps, enum step_state state);
bool step_is_watched(const struct stack_step *s);

/* Its spec has been sent. */
void step_start(struct stack_step *s, bool is_awaited, wall_ns now);

/* False: the step has failed, and `why` says so. A timeout of 0 is none. */
bool step_observe(struct stack_step *s, const struct step_news *news, int64_t timeout, wall_ns now,
                  struct errmsg *why);

#endif /* NODE_SHARED_OBJECT_STACK_STEPS_H */
