/* node/worker/peer/reports.h - Asks other nodes for their health reports and the resource usage of their
 * tasks, and answers such requests. */
#ifndef NODE_WORKER_PEER_REPORTS_H
#define NODE_WORKER_PEER_REPORTS_H

#include "node/shared/report/report.h"
#include "node/worker/peer/requests.h"

#define REPORTS_WAIT_MS 3000

NODISCARD int reports_serve(const struct peer_call *call);
NODISCARD int reports_serve_docker(const struct peer_call *call);
NODISCARD int reports_serve_ports(const struct peer_call *call);
NODISCARD int reports_serve_timeline(const struct peer_call *call);
NODISCARD int reports_serve_usage(const struct peer_call *call);

/* Asks the nodes of all unanswered probes at once, and fills in their answers. Borrows `survey` until
 * `done`, which is called once from the loop, within REPORTS_WAIT_MS.  -ENOMEM: it is not called */
NODISCARD int reports_collect(struct uv_loop_s *loop, const char *state_dir, struct links *links,
                              struct survey *survey, void (*done)(void *owner), void *owner);

#endif /* NODE_WORKER_PEER_REPORTS_H */
