/* node/daemon/member/member_report.h - Collects the health reports of this node and of others, for
 * api_backend.report and api_backend.survey. */
#ifndef NODE_DAEMON_MEMBER_MEMBER_REPORT_H
#define NODE_DAEMON_MEMBER_MEMBER_REPORT_H

#include "node/manager/explain/node_report.h"
#include "node/shared/object/backlog.h"

/* `member` is a struct member, in any state. */
NODISCARD int member_report(void *member, struct node_report *out);
/* As peer_server.ports. */
NODISCARD int member_report_ports(void *member, const struct port_question *q,
                                  struct node_report *out);
void member_backlog(void *member, struct backlog *out); /* as api_backend.backlog */
const struct node_usage *member_usage(void *member);    /* as peer_server.usage */
NODISCARD int member_survey(void *member, struct survey *survey, void (*done)(void *owner),
                            void *owner);

#endif /* NODE_DAEMON_MEMBER_MEMBER_REPORT_H */
