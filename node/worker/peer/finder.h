/* node/worker/peer/finder.h - Chooses the manager that this node's agent talks to. Pure.
 *
 * There is one leader; any manager knows it. The finder tries the managers that it knows in
 * turn until one serves, follows a redirect at once, and moves on when a manager is silent.
 *
 *     IDLE --the pause is over--> ASKING --that manager answers--> SERVED
 *
 * Silence, a lost link or a redirect leads back to IDLE. Only one manager is asked at a time, and
 * the last one that is known is never forgotten. */
#ifndef NODE_WORKER_PEER_FINDER_H
#define NODE_WORKER_PEER_FINDER_H

#include <stddef.h>

#include "base/id.h"
#include "base/units.h"

#define FINDER_MANAGERS_MAX 64
#define FINDER_ANSWER_NS    (2 * NS_PER_S)    /* a HELLO without an answer */
#define FINDER_PAUSE_NS     (200 * NS_PER_MS) /* between tries */

enum finder_state { FINDER_IDLE, FINDER_ASKING, FINDER_SERVED };

struct finder {
    struct id managers[FINDER_MANAGERS_MAX];
    size_t manager_count;
    size_t next;
    struct id target; /* none while idle */
    enum finder_state state;
    mono_ns asked_at, deadline;
};

void finder_init(struct finder *f);
void finder_add(struct finder *f, const struct id *manager); /* known ones are kept as they are */
void finder_remove(struct finder *f, const struct id *manager);

/* The leader is known, from raft or a redirect: try it next, now. If it served this node already,
 * it was elected again and needs a new HELLO. */
void finder_redirect(struct finder *f, const struct id *leader, mono_ns now);
void finder_served(struct finder *f, const struct id *by); /* it has sent a frame */
/* The manager that serves this node: where to redirect agents that take this node for the leader.
 * None: not known. */
struct id finder_leader(const struct finder *f);
void finder_lost(struct finder *f, const struct id *manager, mono_ns now); /* its link went down */

/* The round trip to f->target: a distant one has longer to answer. */
void finder_measured(struct finder *f, mono_ns round_trip);

/* Call at f->deadline and after the calls above. True: send HELLO to f->target. */
bool finder_turn(struct finder *f, mono_ns now);

#endif /* NODE_WORKER_PEER_FINDER_H */
