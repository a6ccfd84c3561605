/* node/object/capability.h - Features of tasks that older versions would ignore.
 *
 * A node lists those that it has among the plugins of its engine: unlike a new field, that list is
 * stored by managers of every version. Pure. */
#ifndef NODE_OBJECT_CAPABILITY_H
#define NODE_OBJECT_CAPABILITY_H

#include "node/object/node.h"
#include "node/object/task_spec.h"

/* Adds all features of this version.  -ENOMEM */
NODISCARD int task_features_announce(struct engine *out);

/* The name of a feature that the task uses and the node lacks; NULL: none. */
const char *task_feature_missing(const struct task_spec *spec, const struct engine *of_node);

#endif /* NODE_OBJECT_CAPABILITY_H */
