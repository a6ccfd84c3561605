/* node/shared/object/readiness.h - Labels of a task's container describe its readiness check and its
 * primary check: docs/reference/tasks.md. Pure. */
#ifndef NODE_SHARED_OBJECT_READINESS_H
#define NODE_SHARED_OBJECT_READINESS_H

#include "node/shared/object/labels.h"
#include "node/shared/object/task_spec.h"

/* The check with all defaults filled in; its `test` is empty if there is none. The caller owns *out
 * (health_config_type), also after an error.  ERR_INVALID, -ENOMEM */
NODISCARD int readiness_read(const struct str_map *labels, struct health_config *out,
                             struct errmsg *err);
/* Likewise. */
NODISCARD int primary_check_read(const struct str_map *labels, struct health_config *out,
                                 struct errmsg *err);

bool primary_check_is_used(const struct task_spec *spec);

#endif /* NODE_SHARED_OBJECT_READINESS_H */
