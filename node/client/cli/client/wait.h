/* node/client/cli/client/wait.h - Every command that waits for a long operation of the managers waits here.
 *
 * The command supplies a look, which reads the present state once and prints what is new. The wait repeats
 * the look, and outlasts restarts of the daemon and changes of the leader. It never changes the operation:
 * after Ctrl-C, --detach or too long a silence the operation continues, and the user is told its ID. */
#ifndef NODE_CLIENT_CLI_CLIENT_WAIT_H
#define NODE_CLIENT_CLI_CLIENT_WAIT_H

#include "base/units.h"
#include "node/client/cli/client/calls.h"
#include "node/shared/object/revision.h"

#define WAIT_POLL_NS          (200 * NS_PER_MS)
#define WAIT_PATIENCE_NS      (60 * NS_PER_S)
#define WAIT_LONG_PATIENCE_NS (20 * WAIT_PATIENCE_NS) /* longer than the managers wait for a node */

enum { WAIT_AGAIN = -1 };

struct waiter {
    struct client *client;
    int (*look)(struct waiter *w); /* returns the exit status, or WAIT_AGAIN */
    void *ctx;
    bool detaches;
    bool may_reboot; /* the operation may take the manager away for minutes */

    bool is_lost; /* the operation could not be read, so its outcome is unknown */
    char said[2048];
};

extern const struct option_def detach_options[];

/* Looks until there is an exit status. The format spells the operation's ID (node/shared/object/operation.h). */
int wait_for(struct waiter *w, const char *format, ...) PRINTF_LIKE(2, 3);
/* As wait_for(), for work that ends with this command and so has no ID. */
int wait_without_id(struct waiter *w);

/* A look reads with this GET, which is repeated while no manager answers. It returns the HTTP status or a
 * negative code, and prints every error but that of the status `expected`. The caller owns *out. */
int wait_try(struct waiter *w, const char *path, int expected, json_t **out);
/* As wait_try(), but returns the answer, or NULL after an error. */
json_t *wait_get(struct waiter *w, const char *format, ...) PRINTF_LIKE(2, 3);

/* Prints a line of progress unless it equals the previous one. */
void wait_say(struct waiter *w, const char *format, ...) PRINTF_LIKE(2, 3);

/* Sleeps and returns true if a request that was first sent at `began` (clock_mono) is to be sent again. */
bool wait_to_repeat(int status, mono_ns began, bool may_reboot);

/* --- The policy. Pure. */

/* The pause before a request is repeated that has failed for `silence`; 0: it is not repeated. */
mono_ns wait_pause_after(int status, mono_ns silence, bool may_reboot);
/* The exit status for an operation in that state, or WAIT_AGAIN. */
int wait_exit_status(enum outcome_state state);

#endif /* NODE_CLIENT_CLI_CLIENT_WAIT_H */
