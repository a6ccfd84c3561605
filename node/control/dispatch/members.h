/* node/control/dispatch/members.h - The rows that all nodes get: peers and their gateways. Pure.
 *
 * They are derived and kept once, in the order of their last change. So the dispatcher remembers one
 * serial number for each node, not a row for each pair of nodes. */
#ifndef NODE_CONTROL_DISPATCH_MEMBERS_H
#define NODE_CONTROL_DISPATCH_MEMBERS_H

#include "base/collections/list.h"
#include "base/collections/omap.h"
#include "node/object/dispatch.h"
#include "node/store/store.h"

struct member_rows {
    struct id leader;   /* the node that sends them; may be none */
    struct omap by_key; /* owned; those of removed nodes stay, as `gone` */
    struct list by_serial;
    uint64_t serial; /* of the last change */
    uint64_t pass;
    int err; /* during a pass */
};

void member_rows_init(struct member_rows *m);
void member_rows_clear(struct member_rows *m); /* frees all; it can be used again */

/* Derives the rows of the nodes with these ids again; NULL: of all.  -ENOMEM: update all */
NODISCARD int member_rows_update(struct member_rows *m, const struct store *s,
                                 const struct omap *unreachable, const struct omap *nodes);

/* Calls on_row for what `receiver` lacks if it has all up to `serial`; 0: it has nothing. */
void member_rows_since(const struct member_rows *m, uint64_t serial, const struct id *receiver,
                       void (*on_row)(void *ctx, const struct assigned *row), void *ctx);

#endif /* NODE_CONTROL_DISPATCH_MEMBERS_H */
