/* node/daemon/timeline_keeper.h - On a manager: collects the cluster's timeline of usage from the nodes and the other
 * managers, and keeps it on disk. node/shared/report/timeline.h decides. */
#ifndef NODE_DAEMON_TIMELINE_KEEPER_H
#define NODE_DAEMON_TIMELINE_KEEPER_H

#include "node/daemon/member/member.h"

struct readings;
struct timeline_keeper;

/* Borrows `state_dir` for good, and `member` and `readings` until timeline_keeper_close() returns.  -ENOMEM */
NODISCARD int timeline_keeper_open(uv_loop_t *loop, const char *state_dir, struct member *member,
                                   struct readings *readings, struct timeline_keeper **out);
void timeline_keeper_tick(struct timeline_keeper *k); /* every two seconds */
void timeline_keeper_close(struct timeline_keeper *k, void (*on_closed)(void *ctx), void *ctx);

#endif /* NODE_DAEMON_TIMELINE_KEEPER_H */
