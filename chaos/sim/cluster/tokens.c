/* chaos/sim/cluster/tokens.c - Replaces node/worker/task_tokens, which would use the files of the
 * simulator's own machine. No simulated service asks for a token. */
#include "base/check.h"
#include "node/worker/peer/requests.h"
#include "node/worker/task_tokens/task_tokens.h"

FIELDS_DEFINE(issued_tokens, ISSUED_TOKENS_FIELDS); /* host.c replaces the file that has it */

int task_tokens_open(UNUSED const struct task_tokens_config *cfg, UNUSED const char *run_dir,
                     struct task_tokens **out)
{
    *out = NULL;
    return 0;
}

void task_tokens_free(UNUSED struct task_tokens *t)
{
}

void task_tokens_delete(UNUSED const struct task_tokens *t)
{
}

const char *task_tokens_dir(UNUSED const struct task_tokens *t)
{
    return NULL;
}

void task_tokens_fetch(UNUSED struct task_tokens *t, UNUSED const struct id *task,
                       UNUSED task_tokens_done done, UNUSED void *owner)
{
    UNREACHABLE("no service has --identity");
}

void task_tokens_tick(UNUSED struct task_tokens *t)
{
}

int task_tokens_problems(UNUSED const struct task_tokens *t,
                         UNUSED struct service_problem_list *out)
{
    return 0;
}
