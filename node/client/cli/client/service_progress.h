/* node/client/cli/client/service_progress.h - Waits for a change of a service, and shows its progress and outcome. */
#ifndef NODE_CLIENT_CLI_CLIENT_SERVICE_PROGRESS_H
#define NODE_CLIENT_CLI_CLIENT_SERVICE_PROGRESS_H

#include "base/errmsg.h"
#include "node/client/cli/client/calls.h"

/* For one of the "Places" in the answer to /services/ID/why: "db.2", or for a global service "db on h1". Pure. */
struct errmsg service_replica_name(const json_t *why, const json_t *reason);

/* From the answer to /services/ID/why, one line for all tasks with the same reason, as progress_display.h
 * takes them. Pure; returns owned. */
json_t *service_progress_reasons(const json_t *why);

/* Prints the progress and the outcome of that revision; 0: of the present one. Returns the exit status. */
int service_progress_wait(struct invocation *in, const char *name, json_int_t revision);

#endif /* NODE_CLIENT_CLI_CLIENT_SERVICE_PROGRESS_H */
