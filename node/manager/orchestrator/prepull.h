/* node/manager/orchestrator/prepull.h - Has nodes fetch the images of an update while the old tasks still
 * serve. Pure.
 *
 * When an update begins, each node that has such tasks gets a command, in one of them: its fetcher. The node
 * answers in that task's status, so the store has all of it and a new leader continues. A slot is not
 * replaced before its node has answered, and the scheduler then keeps it there unless the spread suffers.
 *
 * A slot does not wait if its task serves nobody, or if its node cannot take the new task.
 * A failed fetch becomes a rejected task in the history, which is what a new task without its image
 * would have been: the update counts it, the outcome quotes it, and the scheduler avoids its node. */
#ifndef NODE_MANAGER_ORCHESTRATOR_PREPULL_H
#define NODE_MANAGER_ORCHESTRATOR_PREPULL_H

#include "node/manager/orchestrator/service.h"

#define PREPULL_TEXT_MAX 512

struct fetcher {
    struct id node_id, task_id;
    size_t slot;       /* index of the task's */
    size_t slot_count; /* on that node, that need the images */
    bool has_command;
};

/* In the plan's arena. */
struct prepull {
    struct fetcher *items; /* one for each node, in id order */
    size_t count;
    const struct task *awaited; /* the first fetcher whose node is still at it; NULL: none */
    wall_ns changed_at; /* the last change of a fetcher, such as a report of how far it is */
    bool has_new_commands;
};

/* Changes nothing. */
struct prepull prepull_read(struct plan *p, const struct service *s, const struct slots *slots);

/* The same; gives the commands that are missing, and withdraws those that are not needed any more. */
struct prepull prepull_reconcile(struct plan *p, const struct service *s,
                                 const struct slots *slots);

/* Adds a rejected task for each fetch that has newly failed. Returns the number of the other slots on
 * nodes whose fetch has failed: they would fail, too. */
size_t prepull_reject(struct plan *p, const struct service *s, const struct slots *slots,
                      const struct prepull *a);

/* The fetcher whose images the slot needs and its node does not have; NULL: none. */
const struct task *prepull_lacking(struct plan *p, const struct service *s, const struct prepull *a,
                                   const struct slot *slot);

/* After a failed fetch, a slot waits only until all nodes have answered: then the update knows how many
 * have failed. */
bool prepull_holds(struct plan *p, const struct service *s, const struct prepull *a,
                   const struct slot *slot);

/* What one slot has to do with pre-pulls. From PREPULL_IDLE on, one of its tasks has a command. */
enum prepull_role {
    PREPULL_NONE,
    PREPULL_WANTS,     /* its task serves until its node has the images */
    PREPULL_IRREGULAR, /* a fetch has failed, or a command is outdated */
    PREPULL_IDLE,      /* it needs the images no more */
    PREPULL_FETCHES,
    PREPULL_FETCHED,
};

/* Sets *out_node unless the role is PREPULL_NONE. */
enum prepull_role prepull_role_of(struct plan *p, const struct service *s, const struct slot *slot,
                                  struct id *out_node);

/* Of a fetcher: the error of the last attempt, or "". */
const char *prepull_error(const struct service *s, const struct task *t);
/* Whether its node was asked for the images of the present spec, and does not have them. */
bool prepull_is_pending(const struct service *s, const struct task *t);

/* "h1 is fetching the new image: downloading the image: 12.3 of 80.0 MB" */
void prepull_describe(struct plan *p, const struct service *s, const struct task *t,
                      char out[PREPULL_TEXT_MAX]);

#endif /* NODE_MANAGER_ORCHESTRATOR_PREPULL_H */
