/* node/client/cli/client/by_service.h - Lets the name of a service stand for a container, in `exec`, `logs` and `cp`.
 *
 * The client decides this, because Docker's clients try a name as a container first and rely on the API's 404. A
 * container or task with exactly that name or id wins. One whose id only begins so does not, or `db` would now and
 * then mean a stranger. */
#ifndef NODE_CLIENT_CLI_CLIENT_BY_SERVICE_H
#define NODE_CLIENT_CLI_CLIENT_BY_SERVICE_H

#include "node/client/cli/client/calls.h"

/* Returns 1 if the name means a service, 0 if not or if the node does not tell, and an error, which has been printed,
 * if no node answers. */
NODISCARD int by_service_applies(struct invocation *in, const char *name);

/* Writes the id of a running task if the name means a service, and otherwise the name. False: the reason why there
 * is none has been printed. */
bool by_service_container(struct invocation *in, const char *name, char out[PATH_MAX_LEN]);

struct log_source {
    const char *prefix; /* "/containers", "/services", "/tasks" or "/stacks" */
    char name[PATH_MAX_LEN];
};

/* Resolves `name` to the object whose log is to be read. If `prefix` is "/containers", `name` may
 * also be a service, a replica, or a task on any node. With "/services", it may also be one of the last two.
 * An unknown name is copied to *out unchanged. Prints an error and returns false if no node
 * answers. */
bool by_service_locate_log(struct invocation *in, const char *prefix, const char *name,
                           struct log_source *out);

#endif /* NODE_CLIENT_CLI_CLIENT_BY_SERVICE_H */
