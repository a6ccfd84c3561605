/* node/manager/policy/data_versions.h - The leader tracks the versions of secrets and configs, and who uses
 * them. Pure.
 *
 * admit_data_rotate makes the next version; the leader removes a replaced one when it is unused.
 * `kind` is OBJECT_SECRET or OBJECT_CONFIG. */
#ifndef NODE_MANAGER_POLICY_DATA_VERSIONS_H
#define NODE_MANAGER_POLICY_DATA_VERSIONS_H

#include "node/manager/plan/plan.h"
#include "node/manager/plan/request.h"

/* A task's reference to a secret or config: pointers into its spec. */
struct data_reference {
    char **id, **name;
};

/* false: it has no more than `index`. */
bool data_reference_at(const struct task_spec *spec, unsigned kind, size_t index,
                       struct data_reference *out);
bool data_is_used_by(const struct task_spec *spec, unsigned kind, const struct id *id);

/* Gives an earlier spec of a service the later versions that rotations have brought since.  -ENOMEM */
NODISCARD int data_catch_up(const struct store *s, unsigned kind, const struct task_spec *present,
                            struct task_spec *earlier);

/* By a service, by the spec to which an unfinished update may roll back, or by a task that may run. */
bool data_is_needed(struct plan *p, unsigned kind, const struct id *id);

#endif /* NODE_MANAGER_POLICY_DATA_VERSIONS_H */
