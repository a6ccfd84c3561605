/* node/client/stack/import/plan.h - Decides what becomes of the data of a Compose project when it turns into a stack.
 * It makes no request and touches no file. The paths of the project have been planned as for a deploy (paths.h).
 *
 * A plan is a JSON object:
 *
 *     { "Copies": [ { "From": PATH, "What": for people, "Volume", "IsExternal",
 *                     "Name": in the volume, if PATH is a file } ],
 *       "Roots": those of paths.h; one that is copied "Sends" only if it has settings,
 *       "Paths": [ a line that says what becomes of each root ],
 *       "Uncopied": [ { "From", "What", "IsReadOnly" } ], the files that the stack gets with their present owners,
 *       "Override": a compose file with what later deploys cannot learn from the cluster,
 *       "Notes": [ what else the user should know ],
 *       "SharesFiles": true if the project and the stack can write to the same files, which are not copied,
 *       "Order": the running containers, as docker.h stops them } */
#ifndef NODE_CLIENT_STACK_IMPORT_PLAN_H
#define NODE_CLIENT_STACK_IMPORT_PLAN_H

#include "base/buf.h"
#include "node/client/stack/file/stack.h"

struct import_facts {
    const json_t *project; /* the Compose project as Docker runs it; see docker.h */
    const json_t *stack;   /* the stack read from the project's files; see stack.h */
    const json_t *roots;   /* how each bind-mounted path is stored; see paths.h */
    const char *node;      /* the host name of this machine in the cluster */
    bool survives;
    /* Returns whether a program may have written to `path`. That is assumed if a non-empty file
     * there has changed after the time `since`, or has a different owner than `compose_file`. */
    bool (*seems_written)(const char *path, const char *since, const char *compose_file);
};

/* Returns owned. NULL: the project cannot move as it is, and `why` says what to do. */
json_t *import_plan_make(const struct import_facts *facts, struct errmsg *why);

/* Copies two things from Docker's containers to `stack`, because the Compose files may lack them:
 *   - the container's host name, unless the service sets its own, is global, or has several
 *     replicas;
 *   - the VOLUME paths of the image ("ImageVolumes").
 *
 * Only the import has to ask Docker. Later deploys keep a service's host name and volumes. */
void import_add_identity(json_t *stack, const json_t *project);

/* Appends the plan's "Override" as YAML.  ERR_TOO_LARGE, -ENOMEM */
NODISCARD int import_plan_write_override(const json_t *plan, struct buf *out);

/* Compares two inspections of images by their contents, for a Docker whose IDs are not the digests of the images'
 * configurations. */
bool import_is_same_image(const json_t *a, const json_t *b);

/* Returns the spec (borrowed) of the service that runs the Compose service `key`; for a sidecar,
 * that is its main service. Returns NULL if the files have no such key. */
const json_t *import_service_of(const json_t *stack, const char *key);

/* The spec of the container that a service's key stands for, which may be a sidecar's. Returns owned, or NULL. */
json_t *import_container_spec(const json_t *stack, const char *key);

#endif /* NODE_CLIENT_STACK_IMPORT_PLAN_H */
