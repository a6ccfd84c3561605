/* node/worker/storage/queue_rules.h - Decides which background work of a node runs, and which waits. Pure.
 *
 * Invariants:
 *   - At most QUEUE_NODE_MAX turns of long work run, and QUEUE_HOST_MAX turns of any work with one host.
 *   - No kind of long work takes the last place under either limit. So a restore or a listing does not wait
 *     for hours of uploads.
 *   - Turns begin in the order of their kinds, and then of their jobs' ages. One that waits for its host
 *     holds up none with another host. */
#ifndef NODE_WORKER_STORAGE_QUEUE_RULES_H
#define NODE_WORKER_STORAGE_QUEUE_RULES_H

#include "base/collections/list.h"
#include "base/slice.h"
#include "base/units.h"

#define QUEUE_NODE_MAX 4
/* A common storage box allows ten connections, which three nodes share. */
#define QUEUE_HOST_MAX 3

enum queue_kind {
    QUEUE_BRIEF, /* a question to a repository; all other kinds are long */
    QUEUE_RESTORE,
    QUEUE_FIRST_COPY,
    QUEUE_BACKUP,
};

/* The caller sets the first three members, and zeroes the others. */
struct queue_turn {
    enum queue_kind kind;
    struct slice host; /* of its repository; borrowed; empty: it has none */
    mono_ns since;     /* when its job began, which may take many turns */
    bool has_begun;
    struct list link;
};

struct queue {
    struct list running, waiting;
};

void turns_init(struct queue *q);
/* Both set `has_begun` in each turn that may run now. The queue borrows `t` between them. */
void turns_add(struct queue *q, struct queue_turn *t);
void turns_remove(struct queue *q, struct queue_turn *t);

#endif /* NODE_WORKER_STORAGE_QUEUE_RULES_H */
