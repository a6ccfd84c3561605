/* node/manager/findings/report.h - A report on the health of the cluster, and how a finding gets into it.
 * Pure. */
#ifndef NODE_MANAGER_FINDINGS_REPORT_H
#define NODE_MANAGER_FINDINGS_REPORT_H

#include "base/fields/fields.h"
#include "node/manager/findings/findings.h"

#define HEALTH_FINDINGS_MAX 128 /* of one report; the least severe others are only counted */

#define FINDING_FIELDS(X, S)                                                          \
    X(S, 1, ENUM, finding_kind, kind, "Code", ALWAYS)                                 \
    X(S, 2, ENUM, finding_severity, severity, "Severity", ALWAYS)                     \
    X(S, 3, STR, ANY, message, "Message", ALWAYS)                                     \
    X(S, 4, STR, ANY, remedy, "Remedy", ALWAYS)                                       \
    X(S, 5, ID, ANY, subject, "SubjectID", OPTIONAL) /* a node or a service */        \
    X(S, 6, ID, ANY, volume_id, NULL, OPTIONAL)      /* if the subject is its node */ \
    X(S, 7, BOOL, ANY, is_of_link, NULL, OPTIONAL)   /* it reports CONDITION_LINK */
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

/* Adds a finding of that row. `subject` may be NULL; `particulars` has one text for each {WORD} of
 * the row's way out. A failure is kept in out->err, so a series of checks looks at it once.
 * Returns the finding, borrowed until the next is added, or NULL if the list is full. */
struct finding *finding_add_with(struct cluster_health *out, enum finding_kind kind,
                                 const struct id *subject, const char *const *particulars,
                                 const char *format, ...) PRINTF_LIKE(5, 6);
#define PARTICULARS(...)                     ((const char *const[]){ __VA_ARGS__, NULL })
#define finding_add(out, kind, subject, ...) finding_add_with(out, kind, subject, NULL, __VA_ARGS__)

/* Borrows the first finding with the code of that row and, unless it is NULL, that subject. */
const struct finding *finding_find(const struct cluster_health *health, enum finding_kind kind,
                                   const struct id *subject);

#endif /* NODE_MANAGER_FINDINGS_REPORT_H */
