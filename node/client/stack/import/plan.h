/* node/client/stack/import/plan.h - Decides what becomes of the data of a Compose project when it turns into a stack.
 * It makes no request and touches no file.
 *
 * A plan is a JSON object:
 *
 *     { "Copies": { VOLUME: { "From": PATH, "What": for people, "Name": of the file, if PATH is one, "IsExternal" } },
 *       "Override": a compose file that turns binds and anonymous volumes into those volumes,
 *       "Notes": [ what else the user should know ],
 *       "SharesFiles": true if the project and the stack can write to the same files, which are not copied,
 *       "Order": the running containers, as docker.h stops them } */
#ifndef NODE_CLIENT_STACK_IMPORT_PLAN_H
#define NODE_CLIENT_STACK_IMPORT_PLAN_H

#include "base/buf.h"
#include "node/client/stack/file/stack.h"

#define IMPORT_FILES_MAX 32 /* of a folder that becomes configs */

struct import_facts {
    const json_t *project; /* docker.h */
    const json_t *stack;   /* what the project's files ask for: stack.h */
    const char *node;      /* the host name of this machine in the cluster */
    bool survives;
    /* Describes a path, and returns owned: { "IsFile", "Files": { PATH BELOW IT: { "Mode", "UID", "GID" } } }. A file
     * lists itself as "". "Files" is absent unless configs can hold all that is there. NULL: neither file nor folder. */
    json_t *(*look)(const char *path);
};

/* Returns owned. NULL: the project cannot move as it is, and `why` says what to do. */
json_t *import_plan_make(const struct import_facts *facts, struct errmsg *why);

/* Appends the plan's "Override" as YAML.  ERR_TOO_LARGE, -ENOMEM */
NODISCARD int import_plan_write_override(const json_t *plan, struct buf *out);

/* Compares two inspections of images by their contents, for a Docker whose IDs are not the digests of the images'
 * configurations. */
bool import_is_same_image(const json_t *a, const json_t *b);

/* The spec of the container that a service's key stands for, which may be a sidecar's. Returns owned, or NULL. */
json_t *import_container_spec(const json_t *stack, const char *key);

#endif /* NODE_CLIENT_STACK_IMPORT_PLAN_H */
