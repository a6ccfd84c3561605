/* node/client/stack/import/compare.h - Compares a container of a Compose project with the service
 * that the Compose files describe. It makes no request and touches no file.
 *
 * The two can differ for these reasons:
 *   - The user edited the files, but did not run `docker compose up -d`.
 *   - The user changed the container with `docker update`.
 *   - The files use shell variables that are not set during the import.
 *
 * Mounts are compared in plan.c. */
#ifndef NODE_CLIENT_STACK_IMPORT_COMPARE_H
#define NODE_CLIENT_STACK_IMPORT_COMPARE_H

#include "node/client/stack/file/stack.h"

#define IMPORT_UP_TO_DATE                                                                   \
    "Run `docker compose up -d` first to update the containers, then import with the same " \
    "environment variables and profiles"

struct import_pair {
    const json_t *container; /* Docker's description of the container; see docker.h */
    const json_t *service;   /* the spec of the Shoal service that replaces the container */
    const json_t *spec;      /* the part of `service` that describes this container */
};

/* Returns ERR_CONFLICT if the spec would change or drop an essential setting of the container:
 * environment, entrypoint, command, user, working directory, host name or ports. A setting that
 * only the spec has is accepted, unless it is an environment variable. */
NODISCARD int import_compare_essentials(const struct import_pair *pair, struct errmsg *why);

/* Lists non-essential settings that the container has and the service would lack. It checks labels,
 * networks and some common options, such as `cap_add`. Returns an array of descriptions, which the
 * caller owns. */
json_t *import_compare_others(const struct import_pair *pair);

#endif /* NODE_CLIENT_STACK_IMPORT_COMPARE_H */
