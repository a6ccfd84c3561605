/* node/manager/admission/replica.h - Finds the replica that a name such as db.2 means, and admits
 * its restart. Pure. */
#ifndef NODE_MANAGER_ADMISSION_REPLICA_H
#define NODE_MANAGER_ADMISSION_REPLICA_H

#include "node/manager/admission/admit.h"

/* One replica of a service, or all of them. */
struct replicas {
    struct id service_id;
    uint64_t slot;     /* 0: any */
    struct id node_id; /* of a global service's replica; none: any */
};

static inline bool replicas_are_all(const struct replicas *r)
{
    return r->slot == 0 && id_is_none(&r->node_id);
}

static inline bool replicas_have(const struct replicas *r, const struct task *t)
{
    return id_equal(&t->service_id, &r->service_id) && (r->slot == 0 || t->slot == r->slot) &&
           (id_is_none(&r->node_id) || id_equal(&t->node_id, &r->node_id));
}

/* Reads SERVICE, SERVICE.SLOT, or for a global service SERVICE.NODE. A service whose own name has
 * that form wins. The slot or node may have no task. Errors are those of admit_resolve(). */
NODISCARD int replicas_resolve(const struct store *s, const char *name, struct replicas *out,
                               struct errmsg *err);

/* Begins a revision that leaves the spec as it is, and in which the tasks of these replicas are out
 * of date. So they are replaced as in any update.  ERR_NOT_FOUND, ERR_CONFLICT */
NODISCARD int admit_service_restart(struct admit *a, const struct replicas *which);

#endif /* NODE_MANAGER_ADMISSION_REPLICA_H */
