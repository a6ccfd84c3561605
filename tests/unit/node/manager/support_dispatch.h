/* The receiving end of a dispatcher: its frames decoded, and agents that hold their rows. */
#ifndef TESTS_UNIT_NODE_MANAGER_SUPPORT_DISPATCH_H
#define TESTS_UNIT_NODE_MANAGER_SUPPORT_DISPATCH_H

#include "node/manager/dispatcher/dispatcher.h"
#include "node/shared/object/assignment.h"

/* Returns owned: fields_deinit(&assign_type, ..). */
struct assign decoded(const struct dispatcher_message *m);

struct holder {
    struct id node;
    struct rows rows;
    size_t received, completes; /* rows; complete assignments */
};

void holder_init(struct holder *h, const struct id *node);
void holder_deinit(struct holder *h);
void holder_hello(struct holder *h, struct dispatcher *d);

/* As an agent, it answers a frame that it cannot apply with HELLO. */
void holder_take(struct holder *h, struct dispatcher *d, const struct dispatcher_message *m);

/* Turns, until the dispatcher rests. Frames of other nodes are dropped. */
void holders_serve(struct holder *all, size_t count, struct dispatcher *d, const struct store *s);

/* The key of a row that differs from what `fresh`, a dispatcher that has never met the node, sends it;
 * NULL: none. Static. */
const char *holder_differs(const struct holder *h, struct dispatcher *fresh, const struct store *s);

#endif /* TESTS_UNIT_NODE_MANAGER_SUPPORT_DISPATCH_H */
