/* node/client/stack/plan/file_notes.h - Prints what the nodes have done otherwise than a deploy has asked,
 * when they compared the project's files with those in the volumes.
 *
 * A node compares when a task starts, and notes each such file at the start of the task's log. */
#ifndef NODE_CLIENT_STACK_PLAN_FILE_NOTES_H
#define NODE_CLIENT_STACK_PLAN_FILE_NOTES_H

#include "node/client/stack/plan/plan.h"

/* Call it before the plan is submitted. Returns an owned object: each service whose volumes get other
 * files -> the IDs of its present tasks, as keys. */
json_t *file_notes_prepare(struct stack_api *api, const struct stack_plan *plan);

/* Prints the notes of the tasks that have started since. A rollback has not named its deletions yet.
 * An edit that was withheld is a shortfall (shortfall.h), also in later deploys, for which `prepared` may be NULL. */
void file_notes_print(struct stack_api *api, const struct stack_plan *plan, const json_t *prepared,
                      bool is_rollback);

/* Says where the notes will be, for a deploy that does not wait for its tasks. */
void file_notes_refer(const json_t *prepared);

/* Returns an owned array of the notes in the frames of a log, each with "File", "IsDeleted" and "Reason". */
json_t *file_notes_parse(struct slice frames);

#endif /* NODE_CLIENT_STACK_PLAN_FILE_NOTES_H */
