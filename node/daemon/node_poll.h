/* node/daemon/node_poll.h - The leader asks all nodes for their reports from time to time, so that the owner is
 * also told of the problems that only a node knows. */
#ifndef NODE_DAEMON_NODE_POLL_H
#define NODE_DAEMON_NODE_POLL_H

#include "node/daemon/member/member.h"
#include "node/shared/report/report.h"

struct node_poll {      /* starts as zeros, apart from `on_done` */
    struct survey last; /* the last round that is complete; empty: none */
    struct survey next;
    mono_ns asked_at;
    bool is_asking;
    void (*on_done)(struct node_poll *p);
};

/* Starts a round if one is due, and returns whether it has. `on_done` then follows, also if the member closes.
 * While `is_urgent`, rounds are more frequent. */
bool node_poll_start(struct node_poll *p, struct member *member, bool is_urgent);

/* Forgets the last round. Call it on a manager that does not lead, and at the end. */
void node_poll_forget(struct node_poll *p);

#endif /* NODE_DAEMON_NODE_POLL_H */
