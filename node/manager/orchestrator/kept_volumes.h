/* node/manager/orchestrator/kept_volumes.h - Decides what the volumes that a service's images
 * declare with VOLUME mean for its data. Pure. */
#ifndef NODE_MANAGER_ORCHESTRATOR_KEPT_VOLUMES_H
#define NODE_MANAGER_ORCHESTRATOR_KEPT_VOLUMES_H

#include "node/shared/object/image_volumes.h"
#include "node/shared/store/store.h"

/* Gives names to the anonymous volumes of `spec`; see image_volumes_name(). To avoid clashes,
 * `in.taken` is replaced with the volume names of all existing services with Compose semantics.
 * If the paths of a new image are unknown, LABEL_EXPECTED_VOLUMES tells the nodes which it must declare.
 * ERR_INVALID: an image has moved or dropped a VOLUME that has data, or another mount hides that data */
NODISCARD int kept_volumes_name(const struct store *store, struct image_volumes in,
                                struct service_spec *spec, struct errmsg *why);

/* The part of that check which needs no image. */
NODISCARD int kept_volumes_check_mounts(const struct store *store, const struct service_spec *spec,
                                        struct errmsg *why);

/* Whether the paths that the images of `spec` declare matter to these functions. `now` may be NULL. */
bool kept_volumes_need_paths(const struct store *store, const struct service *now,
                             const struct service_spec *spec);

/* Appends what the user of a new service with Swarm's semantics should know of its volumes without a name.  -ENOMEM */
NODISCARD int kept_volumes_warn(const struct store *store, const struct image_volumes *in,
                                const struct service_spec *spec, struct str_list *out);

#endif /* NODE_MANAGER_ORCHESTRATOR_KEPT_VOLUMES_H */
