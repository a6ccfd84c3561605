/* node/client/stack/file/stack.h - The client holds a stack as JSON: what its files ask for, what the cluster has,
 * what a rollback
 * returns to.
 *
 *     { "Name": STACK,
 *       "services": { NAME: SPEC }, "networks": .., "secrets": .., "configs": ..,
 *       "After": { SERVICE: { SERVICE: true } },       each service's dependencies; false: it only has to run
 *       "RelativeBinds": { PATH: as it was written },  only from files
 *       "ShortBinds": { PATH: true },                  only from files: Compose would create these if they are missing
 *       "Inactive": { SERVICE: true },                 only from files: those of profiles that are not active
 *       "IsMainFile": true,                            only from files, if the first has a usual name, such as compose.yaml
 *       "Dir": of the project,                         these four only from files that are read as Compose does
 *       "PathSettings": { PATH: "data", "settings" or "bind" },
 *       "DeclaredVolumes": { NAME: true },
 *       "VolumesFrom": { SERVICE: { SERVICE: is read-only } },
 *       "Former": { SERVICE: SPEC },                   only from files, for a stack that was removed
 *       "Remains": { VOLUME or IMAGE: true },          those of their paths that the cluster still has
 *       "Pruned": { SERVICE: SPEC },                   new services that an earlier revision had
 *       "ImageVolumes": { SERVICE: [ PATH ] },         only from an import, which knows what its images declare
 *       "StartEmpty": [ VOLUME or SERVICE ],           from the option --start-empty; "*": each volume
 *       "PullPolicies": { IMAGE: "missing" or "never" },  as "Builds"
 *       "Builds": { SERVICE: BUILD } }                 only from files, and only if there are any
 *
 * A BUILD has "Context" and "Dockerfile" (absolute paths) or "Inline" (its text), "Query" (parameters of
 * POST /build) and "Repository" (of the result); if the service has an `image`, also "Image" and perhaps
 * a "Problem". A sidecar is named as if it were a service.
 *
 * Specs are those of the API, but refer to other objects by name. An object belongs to a stack by
 * the label that `docker stack deploy` uses. */
#ifndef NODE_CLIENT_STACK_FILE_STACK_H
#define NODE_CLIENT_STACK_FILE_STACK_H

#include "base/fields/json_each.h"
#include "node/client/cli/client/calls.h"
#include "node/client/cli/spec/value.h"
#include "node/shared/object/sidecar.h"
#include "node/shared/object/stack.h"

#define STACK_IMAGE_LABEL "com.docker.stack.image"
#define STACK_CONTAINER   "TaskTemplate.ContainerSpec"

/* What secrets and configs differ in. */
struct stack_data_kind {
    const char *collection, *noun;
    const char *references; /* their path in a service's spec */
    const char *id, *name;  /* fields of a reference */
};
#define STACK_DATA_KINDS 2
extern const struct stack_data_kind stack_data_kinds[STACK_DATA_KINDS];

json_t *stack_new(const char *name); /* returns owned */

/* Borrowed; NULL or "" if there is none. */
json_t *stack_get(const json_t *stack, const char *collection, const char *name);
const char *stack_label(const json_t *spec, const char *key);

bool stack_is_job(const json_t *spec);

/* Returns the target of a mount without trailing slashes, borrowed: "/d/" is "/d". */
struct slice stack_mount_target(const json_t *mount);

/* Adds `alias` to one of a service's network attachments, unless it is already there. */
void stack_add_alias(json_t *network, const char *alias);

/* Removes the number of replicas from the spec of an autoscaled service: the managers choose it. */
void stack_drop_autoscaled(json_t *spec);

/* The array in a service's label. Get returns owned, or NULL; put takes it. */
json_t *stack_get_sidecars(const json_t *spec);
void stack_put_sidecars(json_t *spec, json_t *sidecars);

/* Returns owned: the name that a key of the files has in the cluster. It is STACK_KEY, if that is not too long. */
json_t *stack_scoped_name(const char *stack, const char *key);

/* Returns an owned map of the spec's containers, the main one first and then the sidecars. Each key
 * is the container's service name in the stack. */
json_t *stack_containers(const json_t *spec);

/* Validates `spec` and rewrites it in the form in which the API would return it. Fails with
 * ERR_INVALID or -ENOMEM. */
NODISCARD int stack_normalize(const struct fields *type, json_t *spec, struct errmsg *why);

/* Prints "shoal: " and a line to standard error; control characters are escaped. Returns false. */
bool stack_report(const char *format, ...) PRINTF_LIKE(1, 2);

#endif /* NODE_CLIENT_STACK_FILE_STACK_H */
