/* node/manager/storage/replication/fill_turns.h - Limits how many mirrors and spares a node fills at
 * once. A fill needs two nodes, so the managers queue it, and not a node. Pure. */
#ifndef NODE_MANAGER_STORAGE_REPLICATION_FILL_TURNS_H
#define NODE_MANAGER_STORAGE_REPLICATION_FILL_TURNS_H

#include "node/manager/storage/volumes/impl.h"

#define FILLS_MAX 3

/* Returns whether the volumes of `g` may get new copies on `node` now. They begin together, so one
 * group may exceed the limit. A wait counts as progress for a volume that has no mirror yet. */
bool fill_has_turn(struct plan *p, const struct group *g, const struct id *node);

#endif /* NODE_MANAGER_STORAGE_REPLICATION_FILL_TURNS_H */
