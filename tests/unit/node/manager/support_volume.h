/* tests/unit/node/manager/support_volume.h - Worlds whose nodes know volumes. */
#ifndef TESTS_UNIT_NODE_MANAGER_SUPPORT_VOLUME_H
#define TESTS_UNIT_NODE_MANAGER_SUPPORT_VOLUME_H

#include "tests/unit/node/manager/support_policy.h"

/* All nodes have this version. Those of world_init() have none of its capabilities. */
void world_init_current(struct world *w, size_t nodes);
void upgrade_node(struct world *w, const struct id *node);
void describe_node(struct world *w, const struct id *node, struct node_description *d);

/* The node lists this one volume, or none: NULL. Settles. */
void list_volume(struct world *w, const struct id *node, const struct node_volume *v);

const struct volume *claim_of(const struct world *w, const char *name); /* NULL: none */

#endif /* TESTS_UNIT_NODE_MANAGER_SUPPORT_VOLUME_H */
