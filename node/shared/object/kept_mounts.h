/* node/shared/object/kept_mounts.h - Keeps a service on its data when it returns to an earlier spec.
 * Pure.
 *
 * A conversion copies a node's folder into a volume, and the folder gets no later writes. A spec
 * from before it would run the service on those outdated files. */
#ifndef NODE_SHARED_OBJECT_KEPT_MOUNTS_H
#define NODE_SHARED_OBJECT_KEPT_MOUNTS_H

#include "node/shared/object/service.h"

/* Gives `earlier` the volumes that a conversion has given to `present`:
 *   - each volume of a project's path, where `earlier` has a bind mount at the same target;
 *   - each volume for an anonymous one, if `earlier` has Swarm's semantics.
 * `earlier` then has Compose semantics too, so that the next deploy finds these volumes.
 *
 * Returns the number of mounts that it has changed or added, ERR_INVALID or -ENOMEM. */
NODISCARD int kept_mounts_carry(const struct service_spec *present, struct service_spec *earlier,
                                struct errmsg *why);

/* Whether `present` has a volume for a folder that the main container of `earlier` binds at the same target. */
bool kept_mounts_has_folder_of(const struct service_spec *present,
                               const struct service_spec *earlier);

#endif /* NODE_SHARED_OBJECT_KEPT_MOUNTS_H */
