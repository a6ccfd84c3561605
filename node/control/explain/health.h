/* node/control/explain/health.h - The cluster's health: figures, and findings with their remedies. Pure.
 *
 * Computed from the store, so every manager gives the same answer. `shoal doctor`, GET /health and
 * GET /metrics only display it. */
#ifndef NODE_CONTROL_EXPLAIN_HEALTH_H
#define NODE_CONTROL_EXPLAIN_HEALTH_H

#include "node/object/common.h"
#include "node/object/service.h"
#include "node/store/store.h"

#define HEALTH_FINDINGS_MAX 128 /* of one report; the least severe others are only counted */

#define NO_PATH_REMEDY                                                                           \
    "allow UDP to the data port (default 7947) between them; `shoal node paths` shows what was " \
    "tried"

#define FINDING_CODE_LIST(E)                                                                   \
    E(FINDING_OTHER, 0, "other")                                                               \
    E(FINDING_NODE_DOWN, 1, "node_down")                                                       \
    E(FINDING_MANAGER_UNREACHABLE, 2, "manager_unreachable")                                   \
    E(FINDING_NO_SPARE_MANAGER, 3, "no_spare_manager") /* losing one more stops all changes */ \
    E(FINDING_EVEN_MANAGERS, 4, "even_managers")                                               \
    E(FINDING_SERVICE_NOT_CONVERGED, 5, "service_not_converged")                               \
    E(FINDING_VERSIONS_DIFFER, 6, "versions_differ")                                           \
    E(FINDING_DISK_FULL, 7, "disk_full")                                                       \
    E(FINDING_MOVE_BLOCKED, 17, "move_blocked")   /* a node does not become empty */           \
    E(FINDING_CHANGE, 80, "service_change")       /* its verdict is not "done" */              \
    E(FINDING_REPLACED_DATA, 81, "replaced_data") /* a secret or config */                     \
    E(FINDING_NONE_READY, 100, "service_not_ready")                                            \
    E(FINDING_JOB_RUN, 101, "job_run")                                                         \
    E(FINDING_HTTPS_MISSING, 102, "https_certificate_missing")                                 \
    E(FINDING_HTTPS_EXPIRES, 103, "https_certificate_expires")                                 \
    E(FINDING_SET_ASIDE, 14, "service_set_aside")                                              \
    E(FINDING_NOT_ACTIVE, 20, "not_active")                                                    \
    E(FINDING_NO_LEADER, 21, "no_leader")                                                      \
    E(FINDING_NO_MANAGER, 22, "no_manager")                                                    \
    E(FINDING_NO_REPORT, 23, "no_report")                                                      \
    E(FINDING_CLOCK_DIFFERS, 24, "clock_differs")                                              \
    E(FINDING_CERTIFICATE_EXPIRES, 25, "certificate_expires")                                  \
    E(FINDING_DUPLICATE_IDENTITY, 26, "duplicate_identity")                                    \
    E(FINDING_FOREIGN_ADDRESS, 27, "foreign_address")                                          \
    E(FINDING_FIREWALL, 28, "firewall")                                                        \
    E(FINDING_GOSSIP_BLOCKED, 29, "gossip_blocked")                                            \
    E(FINDING_TRAFFIC_BLOCKED, 30, "traffic_blocked")                                          \
    E(FINDING_LOG_LAGS, 31, "log_lags")                                                        \
    E(FINDING_TRAFFIC_OVER_TCP, 32, "traffic_over_tcp")                                        \
    E(FINDING_MANAGER_RELAYED, 33, "manager_relayed")                                          \
    E(FINDING_SUBNET_OVERLAP, 110, "subnet_overlap")                                           \
    E(FINDING_PORT_CONFLICT, 140, "port_conflict")                                             \
    E(FINDING_REFUSED_BY_RULES, 130, "refused_by_rules")                                       \
    E(FINDING_FULL_SOCKET, 120, "full_socket") /* a service mounts the daemon's */             \
    E(FINDING_STACK_DEPLOY, 90, "stack_deploy")                                                \
    E(FINDING_VOLUME_LOST, 60, "volume_lost")                                                  \
    E(FINDING_VOLUME_COPY, 61, "volume_copy")                                                  \
    E(FINDING_VOLUME_STANDBY, 64, "volume_standby")                                            \
    E(FINDING_VOLUME_BACKUP, 68, "volume_backup")
FIELDS_ENUM(finding_code, FINDING_CODE_LIST);

#define FINDING_SEVERITY_LIST(E)                           \
    E(SEVERITY_NOTE, 0, "note") /* nothing is wrong yet */ \
    E(SEVERITY_WARNING, 1, "warning")                      \
    E(SEVERITY_ERROR, 2, "error")
FIELDS_ENUM(finding_severity, FINDING_SEVERITY_LIST);

#define FINDING_FIELDS(X, S)                                      \
    X(S, 1, ENUM, finding_code, code, "Code", ALWAYS)             \
    X(S, 2, ENUM, finding_severity, severity, "Severity", ALWAYS) \
    X(S, 3, STR, ANY, message, "Message", ALWAYS)                 \
    X(S, 4, STR, ANY, remedy, "Remedy", ALWAYS)                   \
    X(S, 5, ID, ANY, subject, "SubjectID", OPTIONAL) /* a node or a service */
FIELDS_STRUCT(finding, FINDING_FIELDS);

#define CLUSTER_HEALTH_FIELDS(X, S)                                                \
    X(S, 1, BOOL, ANY, is_healthy, "Healthy", ALWAYS) /* no finding is an error */ \
    X(S, 2, U64, ANY, nodes, "Nodes", ALWAYS)                                      \
    X(S, 3, U64, ANY, nodes_ready, "NodesReady", ALWAYS)                           \
    X(S, 4, U64, ANY, managers, "Managers", ALWAYS)                                \
    X(S, 5, U64, ANY, managers_reachable, "ManagersReachable", ALWAYS)             \
    X(S, 6, U64, ANY, services, "Services", ALWAYS)                                \
    X(S, 7, U64, ANY, services_converged, "ServicesConverged", ALWAYS)             \
    X(S, 8, LIST, OF(finding, HEALTH_FINDINGS_MAX), findings, "Findings", ALWAYS)  \
    X(S, 9, U64, ANY, findings_left_out, "FindingsLeftOut", OPTIONAL)
FIELDS_STRUCT(cluster_health, CLUSTER_HEALTH_FIELDS);

/* What is not in the store. */
struct health_view {
    void *ctx;
    enum reachability (*reachability)(void *ctx, const struct id *manager);
};

/* The caller owns *out (cluster_health_type).  -ENOMEM */
NODISCARD int health_check(const struct store *s, const struct health_view *view, wall_ns now,
                           struct cluster_health *out);

/* A part of that. */
NODISCARD int health_check_stacks(const struct store *s, wall_ns now, struct cluster_health *out);

/* Adds a finding of the caller's.  -ENOMEM */
NODISCARD int finding_add(struct cluster_health *out, enum finding_code code,
                          enum finding_severity severity, const struct id *subject,
                          const char *message, const char *remedy);

/* The first one with this code and, unless it is NULL, this subject; borrowed. NULL: none. */
const struct finding *finding_find(const struct cluster_health *health, enum finding_code code,
                                   const struct id *subject);

struct service_counts {
    uint64_t running, desired, completed;
    uint64_t ready; /* of those that run */
    uint64_t due;   /* should run now: as `desired`, without tasks that have done their work */
};

/* The tasks of a service, as `service ls` shows them. */
void health_count_tasks(const struct store *s, const struct service *service,
                        struct service_counts *out);

#endif /* NODE_CONTROL_EXPLAIN_HEALTH_H */
