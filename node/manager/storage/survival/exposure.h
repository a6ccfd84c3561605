/* node/manager/storage/survival/exposure.h - Finds what ties a service to a single machine, beyond the reach of a
 * failover. Pure. The warnings before a change and the answer of survival.h both use it. */
#ifndef NODE_MANAGER_STORAGE_SURVIVAL_EXPOSURE_H
#define NODE_MANAGER_STORAGE_SURVIVAL_EXPOSURE_H

#include "node/manager/plan/plan.h"

/* Returns whether the task writes data on its node that no claim covers, and then describes that data. */
bool exposure_of_task(struct plan *p, const struct service *s, const struct task *t,
                      struct errmsg *reason, struct errmsg *remedy);

/* Returns whether the job service `s` writes data on node `n` that Shoal cannot mirror, for example
 * through a bind mount. If so, fills in `reason` and `remedy`. Anonymous volumes are ignored,
 * because each run of the job gets new ones. */
bool exposure_of_runs(struct plan *p, const struct service *s, const struct node *n,
                      struct errmsg *reason, struct errmsg *remedy);
/* Whether the node satisfies the spec's constraints and platform. */
bool exposure_allows_node(const struct service_spec *spec, const struct node *n);

/* Whether clients outside the cluster reach the service, by a published port or through the HTTPS proxy. */
bool exposure_is_public(const struct service_spec *spec);
/* Returns how the user's own infrastructure redirects clients when a machine fails: "balancer",
 * "tunnel" or "dns". The value comes from the cluster label LABEL_WAY_IN. Returns NULL if the label
 * is unset or "none". */
const char *exposure_own_way_in(const struct store *s);

#define TO_DECLARE_WAY_IN                                                                    \
    "if your own load balancer, tunnel or DNS already redirects clients, declare that with " \
    "`shoal update --way-in`"
#define EXPOSURE_NO_ADDRESS                                                                   \
    "the cluster has no floating address, so clients of a failed machine are not redirected " \
    "to another. Add one with `shoal address create`. Alternatively, " TO_DECLARE_WAY_IN

/* Appends warnings about a spec that is about to be stored: that its replicas get a directory on each node, and,
 * if the service is to survive, each thing of its own that would not.  -ENOMEM */
NODISCARD int exposure_warn(const struct store *s, const struct service_spec *spec,
                            struct str_list *out);
/* Appends a warning if a rollback to the spec `previous` would remove a volume's mirror, or make a
 * volume keep fewer rewind points. Returns 0 or -ENOMEM. */
NODISCARD int exposure_warn_of_rollback(const struct store *s, const struct service_spec *previous,
                                        struct str_list *out);
/* Appends the warnings that are the same for all services of a stack, if this service is to survive.  -ENOMEM */
NODISCARD int exposure_warn_of_cluster(const struct store *s, const struct service_spec *spec,
                                       struct str_list *out);

#endif /* NODE_MANAGER_STORAGE_SURVIVAL_EXPOSURE_H */
