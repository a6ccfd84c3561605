/* node/translate/translate_access.h - Translates a task's privileges, devices and seccomp profile
 * into the spec of its container. Pure. */
#ifndef NODE_TRANSLATE_TRANSLATE_ACCESS_H
#define NODE_TRANSLATE_TRANSLATE_ACCESS_H

#include "node/object/task_spec.h"
#include "runtime/spec/container_spec.h"

/* Does not ask whether the node allows them.  -ENOMEM */
NODISCARD int translate_access(const struct task_container *c, struct container_spec *out);

#endif /* NODE_TRANSLATE_TRANSLATE_ACCESS_H */
