/* node/daemon/api/system/health.h - Collects the findings that /health, /metrics and /overview report. */
#ifndef NODE_DAEMON_API_SYSTEM_HEALTH_H
#define NODE_DAEMON_API_SYSTEM_HEALTH_H

#include "node/manager/explain/node_report.h"

struct request;

/* Adds this node's own report to a survey.  -ENOMEM */
NODISCARD int health_probe_self(const struct request *r, struct survey *survey);

/* The findings from the store, if this node has one, and from the survey. The caller owns *out,
 * also after an error.  -ENOMEM */
NODISCARD int health_collect(const struct request *r, const struct survey *survey,
                             struct cluster_health *out);

#endif /* NODE_DAEMON_API_SYSTEM_HEALTH_H */
