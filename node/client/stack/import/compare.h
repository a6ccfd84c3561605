/* node/client/stack/import/compare.h - Compares a container of a Compose project with the service that its files
 * describe. It makes no request and touches no file.
 *
 * They differ after an edit without `docker compose up -d`, after `docker update`, and when the files take variables
 * from a shell that the import does not have. Mounts are left to plan.h. */
#ifndef NODE_CLIENT_STACK_IMPORT_COMPARE_H
#define NODE_CLIENT_STACK_IMPORT_COMPARE_H

#include "node/client/stack/file/stack.h"

#define IMPORT_UP_TO_DATE \
    "run `docker compose up -d` first, and give this command the same variables and profiles"

struct import_pair {
    const json_t *container; /* a container of the Compose project: docker.h */
    const json_t *service;   /* the spec of the service that will run this container */
    const json_t *spec;      /* the spec of this container within `service` */
};

/* Checks that the container and the spec agree on what the program depends on: environment,
 * command, user, working directory, host name and ports. Returns ERR_CONFLICT if they differ. */
NODISCARD int import_compare_essentials(const struct import_pair *pair, struct errmsg *why);

/* Names the other settings that the container has and the service lacks. Returns an owned array of texts. */
json_t *import_compare_others(const struct import_pair *pair);

#endif /* NODE_CLIENT_STACK_IMPORT_COMPARE_H */
