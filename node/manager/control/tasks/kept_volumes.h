/* node/manager/control/tasks/kept_volumes.h - Names the volumes of a service's images, beside those of the stored
 * services. Pure. */
#ifndef NODE_MANAGER_CONTROL_TASKS_KEPT_VOLUMES_H
#define NODE_MANAGER_CONTROL_TASKS_KEPT_VOLUMES_H

#include "node/shared/object/image_volumes.h"
#include "node/shared/store/store.h"

/* As image_volumes_name(), which gets `taken` from the store. */
NODISCARD int kept_volumes_name(const struct store *store, struct image_volumes in,
                                struct service_spec *spec, struct errmsg *why);

#endif /* NODE_MANAGER_CONTROL_TASKS_KEPT_VOLUMES_H */
