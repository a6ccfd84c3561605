/* node/manager/explain/node_report.h - Plans which nodes are asked for their reports, and derives findings
 * from their answers. Pure. */
#ifndef NODE_MANAGER_EXPLAIN_NODE_REPORT_H
#define NODE_MANAGER_EXPLAIN_NODE_REPORT_H

#include "node/manager/explain/health.h"
#include "node/shared/report/report.h"

/* Adds an unanswered probe for each node that is ready, except `self`.  -ENOMEM */
NODISCARD int survey_plan(const struct store *s, const struct id *self, struct survey *out);

/* Adds a probe for the usage of a node, or of a service on each node that has tasks of it. Nodes that
 * are not ready are left out.  ERR_NOT_FOUND, -ENOMEM */
NODISCARD int survey_plan_usage(const struct store *s, const struct id *subject,
                                struct survey *out);

/* Adds the ports of `spec` to a probe of each ready node that would open them. `now` is the service
 * before this change, or NULL; if it has the same ports and no node complains, nothing is added.
 *   -ENOMEM */
NODISCARD int survey_plan_ports(const struct store *s, const struct service *now,
                                const struct service_spec *spec, struct survey *out);

/* Refuses a change that adds a port which a node would leave to a program.  ERR_INVALID */
NODISCARD int survey_check_ports(const struct survey *survey, struct errmsg *why);
/* Appends a warning for each conflict that those probes have found.  -ENOMEM */
NODISCARD int survey_warn_of_ports(const struct survey *survey, struct str_list *out);

/* Adds a probe that asks one node with a running task where the program of the service listens. Adds
 * none if the service publishes no port.  -ENOMEM */
NODISCARD int survey_plan_listeners(const struct store *s, const struct service *service,
                                    struct survey *out);

/* Adds a reason if that probe has found that the program misses its port.  -ENOMEM */
struct service_why;
NODISCARD int survey_explain_listeners(const struct survey *survey, struct service_why *out);

/* Adds a finding for each such program, once however many nodes report it. */
void survey_check_listeners(const struct survey *survey, struct cluster_health *out);

/* Adds the findings that those in `out` do not explain.  -ENOMEM */
NODISCARD int survey_check(const struct survey *survey, struct cluster_health *out);

#endif /* NODE_MANAGER_EXPLAIN_NODE_REPORT_H */
