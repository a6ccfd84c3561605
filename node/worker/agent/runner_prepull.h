/* node/worker/agent/runner_prepull.h - Pre-pulls the images of an update while the old task still runs
 * (node/manager/orchestrator/prepull.h). Private to the agent.
 *
 * Pre-pulling goes on beside the task runner's other operations, and never delays them or fails the task. One image
 * follows the other, with the retries that a task's own image gets. The answer is `status.prepull`. */
#ifndef NODE_WORKER_AGENT_RUNNER_PREPULL_H
#define NODE_WORKER_AGENT_RUNNER_PREPULL_H

#include "node/worker/agent/runner.h"

/* Takes up the command in the task's row, or gives up one that has been withdrawn. Returns the token of an
 * operation whose result must not be passed on any more, or 0. */
uint64_t runner_prepull_follow(struct runner *tr);

/* The image `tr->prepull.next` is to be fetched now: set `tr->prepull.token` to that of the operation. */
bool runner_prepull_is_due(const struct runner *tr, mono_ns now);

void runner_prepull_progress(struct runner *tr, const char *message);
void runner_prepull_result(struct runner *tr, const struct agent_result *r, mono_ns now);

#endif /* NODE_WORKER_AGENT_RUNNER_PREPULL_H */
