/* node/manager/admission/impl.h - Declares the checks shared by the files that validate and
 * accept users' requests. The code for stacks, operations and maintenance uses these checks too. */
#ifndef NODE_MANAGER_ADMISSION_IMPL_H
#define NODE_MANAGER_ADMISSION_IMPL_H

#include "node/manager/admission/admit.h"

/* "update out of sequence": the version given is not the stored one. */
NODISCARD int check_version(struct admit *a, const struct version *stored, uint64_t version);
/* The same for an object whose spec is unchanged since a version: what the managers have changed besides
 * does not count. `since` is 0 for objects that the first release stored: there any change counts. */
NODISCARD int check_spec_version(struct admit *a, const struct version *stored, uint64_t since,
                                 uint64_t version);

/* service.c */
NODISCARD int check_container(struct admit *a, const struct task_container *c);
NODISCARD int check_limits(struct admit *a, int64_t cpus, int64_t memory, const char *what);

/* network.c: a service that begins to publish ports needs an ingress network. */
NODISCARD int check_has_ingress(struct admit *a, const struct service_spec *spec,
                                const struct id *service);

/* task.c: sidecars, readiness and generic resources of a spec that has a container. */
NODISCARD int check_task_features(struct admit *a, const struct service_spec *spec);

/* runs.c: what every node would refuse. `s` has its new spec. */
NODISCARD int check_runs(struct admit *a, const struct service *s);

/* No other object of that kind has the name. */
NODISCARD int check_free_name(struct admit *a, unsigned kind, const char *name);

/* service.c: what any spec must meet; and giving it to `s`, which has none. */
NODISCARD int check_service_spec(struct admit *a, const struct service_spec *spec,
                                 const struct id *self);
enum data_scope { DATA_VISIBLE, DATA_KEPT /* also what is removed, but kept for a rollback */ };
NODISCARD int check_data_references(struct admit *a, const struct task_container *c,
                                    enum data_scope scope);
NODISCARD int service_take_spec(struct admit *a, const struct service_spec *spec,
                                struct service *s);
NODISCARD int service_begin_iteration(struct admit *a, struct service *s);

/* canary.c. The second begins, continues or ends them for an update of `s`, whose previous spec is that
 * of the old tasks. */
NODISCARD int check_canary_labels(struct admit *a, const struct service_spec *spec);
NODISCARD int admit_canaries(struct admit *a, struct service *s, uint64_t base_version);

/* service_change.c: the service, if its spec is still that of `version`. */
NODISCARD int service_find(struct admit *a, const struct id *id, uint64_t version,
                           const struct service **out);

/* service_change.c: changes that no user has made to the service. The first is not checked and does not
 * run a job again; the second gives the proxy its routes. */
NODISCARD int admit_service_follow(struct admit *a, const struct service *s,
                                   const struct service_spec *spec);
NODISCARD int admit_service_refresh(struct admit *a, const struct service *s);
/* service_change.c: a revision whose spec differs at most in `force_update`. It starts no canaries. */
NODISCARD int service_begin_restart(struct admit *a, const struct service *s,
                                    uint64_t force_update);

/* policy.c: checks the policies of node/shared/object/policy.h and sets what follows from them. `s` has
 * its new spec, which is `asked` with defaults. */
NODISCARD int admit_policies(struct admit *a, const struct service_spec *asked, struct service *s);

/* host_access.c */
NODISCARD int check_container_access(struct admit *a, const struct task_container *c);
NODISCARD int check_port_addresses(struct admit *a, const struct service_spec *spec);

/* allow.c */
NODISCARD int check_rules(struct admit *a, const struct service_spec *spec);

#endif /* NODE_MANAGER_ADMISSION_IMPL_H */
