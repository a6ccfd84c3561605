/* node/shared/translate/translate_generic.h - Translates a task's generic resources, such as GPUs, into
 * variables and devices of its container. Pure. */
#ifndef NODE_SHARED_TRANSLATE_TRANSLATE_GENERIC_H
#define NODE_SHARED_TRANSLATE_TRANSLATE_GENERIC_H

#include "node/shared/object/task.h"
#include "runtime/spec/container_spec.h"

/* Adds DOCKER_RESOURCE_<KIND> for each kind, and the names that are CDI devices.
 *   ERR_INVALID: a reservation was not assigned; -ENOMEM */
NODISCARD int translate_generic(const struct task *t, struct container_spec *out,
                                struct errmsg *err);

#endif /* NODE_SHARED_TRANSLATE_TRANSLATE_GENERIC_H */
