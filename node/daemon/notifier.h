/* node/daemon/notifier.h - On a manager: keeps the cluster's history, on disk and in step with the other
 * managers, and sends notifications and heartbeats. node/manager/history decides. */
#ifndef NODE_DAEMON_NOTIFIER_H
#define NODE_DAEMON_NOTIFIER_H

#include "node/daemon/member/member.h"

struct notifier;

/* Borrows `state_dir` for good, and `member` until notifier_close() is called.  -ENOMEM */
NODISCARD int notifier_open(uv_loop_t *loop, const char *state_dir, struct member *member,
                            struct notifier **out);
void notifier_tick(struct notifier *n); /* every two seconds */
void notifier_close(struct notifier *n, void (*on_closed)(void *ctx), void *ctx);

#endif /* NODE_DAEMON_NOTIFIER_H */
