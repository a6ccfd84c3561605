/* node/shared/translate/translate_access.h - Translates a task's privileges, devices and seccomp profile
 * into the spec of its container. Pure. */
#ifndef NODE_SHARED_TRANSLATE_TRANSLATE_ACCESS_H
#define NODE_SHARED_TRANSLATE_TRANSLATE_ACCESS_H

#include "node/shared/object/task_spec.h"
#include "runtime/spec/container_spec.h"

/* Does not ask whether the node allows them.  -ENOMEM */
NODISCARD int translate_access(const struct task_container *c, struct container_spec *out);

#endif /* NODE_SHARED_TRANSLATE_TRANSLATE_ACCESS_H */
