/* node/manager/explain/health.h - Computes the cluster's health: its figures and its findings. Pure.
 *
 * It reads only the store, so every manager gives the same answer. `shoal doctor`, GET /health and
 * GET /metrics only display it. */
#ifndef NODE_MANAGER_EXPLAIN_HEALTH_H
#define NODE_MANAGER_EXPLAIN_HEALTH_H

#include "node/manager/findings/report.h"
#include "node/shared/object/operation.h"
#include "node/shared/object/service.h"
#include "node/shared/store/store.h"

/* What is not in the store. */
struct health_view {
    void *ctx;
    enum reachability (*reachability)(void *ctx, const struct id *manager);
    bool is_unlimited; /* no warning or error is left out; such a report cannot be encoded */
};

/* The caller owns *out (cluster_health_type).  -ENOMEM */
NODISCARD int health_check(const struct store *s, const struct health_view *view, wall_ns now,
                           struct cluster_health *out);

/* Adds findings for the records of operations_list(), unless those of health_check() in `out` explain
 * them. The list may be an admin's: the findings quote nothing that the role read may not see.  -ENOMEM */
NODISCARD int health_check_operations(const struct store *s, wall_ns now,
                                      const struct operation_list *all, struct cluster_health *out);

/* A part of health_check(). Returns out->err. */
NODISCARD int health_check_stacks(const struct store *s, wall_ns now, struct cluster_health *out);

struct service_counts {
    uint64_t running, desired, completed;
    uint64_t ready; /* of those that run */
    uint64_t due;   /* should run now: as `desired`, without tasks that have done their work */
};

/* The tasks of a service, as `service ls` shows them. */
void health_count_tasks(const struct store *s, const struct service *service,
                        struct service_counts *out);

#endif /* NODE_MANAGER_EXPLAIN_HEALTH_H */
