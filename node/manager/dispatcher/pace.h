/* node/manager/dispatcher/pace.h - Decides when the dispatcher, which sends nodes their assignments,
 * makes its next pass. Pure.
 *
 * Many changes concern all nodes: a node joins, a task starts on a shared network. One frame to each
 * node for each change would cost the square of the cluster's size. So after a pass that has asked
 * many nodes to confirm, the next one waits four times as long as most of them took. Changes gather
 * meanwhile: the busier the nodes are, the larger the batches become. Small clusters never wait.
 *
 * Nodes often join in a row, and no other node needs a new worker before that has a task. So after a pass
 * that has told of one, further joins gather for longer, unless there is other news. */
#ifndef NODE_MANAGER_DISPATCHER_PACE_H
#define NODE_MANAGER_DISPATCHER_PACE_H

#include <stddef.h>

#include "base/units.h"

#define PACE_NODES_MIN   16
#define PACE_WAIT_MAX_NS (2 * NS_PER_S) /* well below the time for which tasks are drained */
#define PACE_JOINS_NS    NS_PER_S

struct dispatcher_pace { /* zeroed: no wait */
    mono_ns next_pass;   /* at the earliest */
    mono_ns next_joins;  /* the same for one that tells only of joins */
    mono_ns sent_at;
    size_t missing; /* confirmations */
};

void dispatcher_pace_sent(struct dispatcher_pace *p, size_t nodes_asked, bool has_joins,
                          mono_ns now);
void dispatcher_pace_confirmed(struct dispatcher_pace *p, mono_ns now);
mono_ns dispatcher_pace_next(const struct dispatcher_pace *p, bool is_pressing);

#endif /* NODE_MANAGER_DISPATCHER_PACE_H */
