/* node/client/cli/client/operation_wait.h - Waits for an operation of any kind, and shows its record.
 *
 * The record (node/shared/object/operation.h) comes from GET /operations/ID. */
#ifndef NODE_CLIENT_CLI_CLIENT_OPERATION_WAIT_H
#define NODE_CLIENT_CLI_CLIENT_OPERATION_WAIT_H

#include "node/client/cli/client/wait.h"
#include "node/shared/object/operation.h"

/* What the wait prints. Each level includes those before it. */
enum operation_shown {
    SHOWS_NOTHING,
    SHOWS_FAILURE,
    SHOWS_RESULT,
    SHOWS_PROGRESS,
    SHOWS_RECORD, /* Each line begins with the ID, the state, the phase and the numbers. */
};

/* The format spells the operation's ID. Returns the exit status. */
int operation_wait(struct invocation *in, enum operation_shown shown, bool detaches,
                   const char *format, ...) PRINTF_LIKE(4, 5);

/* Waits until a cancelled operation has undone its work, and returns the exit status. `end` is the
 * state in which the manager said that the cancelled operation will end, for example
 * OUTCOME_FAILED. Reaching `end` means that the cancellation has worked, so it gives EXIT_OK. */
int operation_await_return(struct invocation *in, const char *id, enum outcome_state end,
                           bool detaches);

/* Writes "2 of 3 tasks" for a record, or "" if it has no numbers, and returns `out`. */
const char *operation_progress(const json_t *record, char *out, size_t len);

#endif /* NODE_CLIENT_CLI_CLIENT_OPERATION_WAIT_H */
