/* node/worker/task_tokens/task_tokens.h - Fetches the tokens of this node's tasks from the leader, and
 * renews their files. README.md has the invariants. */
#ifndef NODE_WORKER_TASK_TOKENS_TASK_TOKENS_H
#define NODE_WORKER_TASK_TOKENS_TASK_TOKENS_H

#include "node/shared/object/node.h"
#include "node/shared/object/task.h"

struct links;
struct runtime;
struct task_tokens;

struct task_tokens_config {
    struct links *links; /* both are borrowed */
    struct runtime *runtime;
    struct id self;
    void *ctx;
    struct id (*leader)(void *ctx);                             /* none: it is not known */
    const struct task *(*find_task)(void *ctx, const char *id); /* NULL: it is not assigned */
};

typedef void (*task_tokens_done)(void *owner, int err, const char *why);

/* Copies both.  -ENOMEM */
NODISCARD int task_tokens_open(const struct task_tokens_config *cfg, const char *run_dir,
                               struct task_tokens **out);
void task_tokens_free(struct task_tokens *t); /* ends the fetches; the files stay; accepts NULL */
void task_tokens_delete(const struct task_tokens *t); /* all files, when the node leaves */

/* Has a directory for each task, named by its id. Borrowed. */
const char *task_tokens_dir(const struct task_tokens *t);

/* Provides tokens for a task whose main container exists. `done` is called once, perhaps within the call;
 * until then, no second call may name this task. Its only errors are ERR_UNAVAILABLE and -ENOMEM. */
void task_tokens_fetch(struct task_tokens *t, const struct id *task, task_tokens_done done,
                       void *owner);

void task_tokens_tick(struct task_tokens *t); /* every 2 s, once the runtime is ready */

/* Appends the services whose renewals keep failing, as many as fit. Accepts NULL.  -ENOMEM */
NODISCARD int task_tokens_problems(const struct task_tokens *t, struct service_problem_list *out);

#endif /* NODE_WORKER_TASK_TOKENS_TASK_TOKENS_H */
