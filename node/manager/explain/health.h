/* node/manager/explain/health.h - Computes the cluster's health: its figures and its findings. Pure.
 *
 * It reads only the store, so every manager gives the same answer. `shoal doctor`, GET /health and
 * GET /metrics only display it. */
#ifndef NODE_MANAGER_EXPLAIN_HEALTH_H
#define NODE_MANAGER_EXPLAIN_HEALTH_H

#include "node/manager/findings/findings.h"
#include "node/shared/object/operation.h"
#include "node/shared/object/service.h"
#include "node/shared/store/store.h"

#define HEALTH_FINDINGS_MAX 128 /* of one report; the least severe others are only counted */

#define FINDING_FIELDS(X, S)                                      \
    X(S, 1, ENUM, finding_kind, kind, "Code", ALWAYS)             \
    X(S, 2, ENUM, finding_severity, severity, "Severity", ALWAYS) \
    X(S, 3, STR, ANY, message, "Message", ALWAYS)                 \
    X(S, 4, STR, ANY, remedy, "Remedy", ALWAYS)                   \
    X(S, 5, ID, ANY, subject, "SubjectID", OPTIONAL) /* a node or a service */
FIELDS_STRUCT(finding, FINDING_FIELDS);

#define CLUSTER_HEALTH_FIELDS(X, S)                                                         \
    X(S, 1, BOOL, ANY, is_healthy, "Healthy", ALWAYS) /* no finding is an error */          \
    X(S, 2, U64, ANY, nodes, "Nodes", ALWAYS)                                               \
    X(S, 3, U64, ANY, nodes_ready, "NodesReady", ALWAYS)                                    \
    X(S, 4, U64, ANY, managers, "Managers", ALWAYS)                                         \
    X(S, 5, U64, ANY, managers_reachable, "ManagersReachable", ALWAYS)                      \
    X(S, 6, U64, ANY, services, "Services", ALWAYS)                                         \
    X(S, 7, U64, ANY, services_converged, "ServicesConverged", ALWAYS)                      \
    X(S, 8, LIST, OF(finding, HEALTH_FINDINGS_MAX), findings, "Findings", ALWAYS)           \
    X(S, 9, U64, ANY, findings_left_out, "FindingsLeftOut", OPTIONAL)                       \
    X(S, 10, I32, ANY, err, NULL, OPTIONAL)           /* -ENOMEM once a finding was lost */ \
    X(S, 11, BOOL, ANY, is_unlimited, NULL, OPTIONAL) /* as in health_view */
FIELDS_STRUCT(cluster_health, CLUSTER_HEALTH_FIELDS);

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

/* These are parts of health_check(), and return out->err. */
NODISCARD int health_check_volumes(const struct store *s, wall_ns now, struct cluster_health *out);
NODISCARD int health_check_backups(const struct store *s, wall_ns now, struct cluster_health *out);
NODISCARD int health_check_stacks(const struct store *s, wall_ns now, struct cluster_health *out);

/* Adds a finding of that row. `subject` may be NULL; `particulars` has one text for each {WORD} of
 * the row's way out. A failure is kept in out->err, so a series of checks looks at it once. */
void finding_add_with(struct cluster_health *out, enum finding_kind kind, const struct id *subject,
                      const char *const *particulars, const char *format, ...) PRINTF_LIKE(5, 6);
#define PARTICULARS(...)                     ((const char *const[]){ __VA_ARGS__, NULL })
#define finding_add(out, kind, subject, ...) finding_add_with(out, kind, subject, NULL, __VA_ARGS__)

/* Borrows the first finding with the code of that row and, unless it is NULL, that subject. */
const struct finding *finding_find(const struct cluster_health *health, enum finding_kind kind,
                                   const struct id *subject);

struct service_counts {
    uint64_t running, desired, completed;
    uint64_t ready; /* of those that run */
    uint64_t due;   /* should run now: as `desired`, without tasks that have done their work */
};

/* The tasks of a service, as `service ls` shows them. */
void health_count_tasks(const struct store *s, const struct service *service,
                        struct service_counts *out);

#endif /* NODE_MANAGER_EXPLAIN_HEALTH_H */
