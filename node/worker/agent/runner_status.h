/* node/worker/agent/runner_status.h - Derives the status that a task reports to the managers from the state
 * of its containers. Private to runner.c. Texts are left out if memory runs out: the state matters
 * more. */
#ifndef NODE_WORKER_AGENT_RUNNER_STATUS_H
#define NODE_WORKER_AGENT_RUNNER_STATUS_H

#include "node/worker/agent/runner.h"

/* Does nothing unless `state` is later than the present one. */
void status_advance(struct runner *tr, enum task_state state, const char *message, wall_ns wall);

/* The same state, with the error that keeps it from advancing. */
void status_retrying(struct runner *tr, enum task_cause cause, const char *err);
void status_waiting(struct runner *tr);          /* for its blocker */
void status_resume_preparing(struct runner *tr); /* takes back status_waiting() */

/* These decide the outcome, unless it is decided already. `number`: the container at fault. */
void status_fail(struct runner *tr, unsigned number, enum task_cause cause, const char *err);
void status_shut_down(struct runner *tr);

void status_note_ports(struct runner *tr, const struct u64_list *open); /* see AGENT_LISTENS */

/* Keeps the beginning of a readiness check's output, as one line of printable text. */
void status_note_output(struct runner *tr, const char *output);

/* Keeps the first output that explains a failure. `source` says where it is from; `output` may be NULL. */
void status_note_last_words(struct runner *tr, const char *source, const char *output);

/* Keeps the first failure of a `pre_stop` hook, which the final status shows unless it has an error of its own. */
void status_note_hook_error(struct runner *tr, unsigned number, const char *err);

/* Call it after any change of the task runner. */
void status_update(struct runner *tr, wall_ns wall);

/* The status goes into the next report. */
void status_changed(struct runner *tr);
void status_set_text(struct runner *tr, char **member, const char *raw); /* NULL: none */

/* Some container runs, or is being started. */
bool runner_is_active(const struct runner *tr);

#endif /* NODE_WORKER_AGENT_RUNNER_STATUS_H */
