/* tests/unit/node/manager/support_volume.h - Lets the nodes of a world list volumes. */
#ifndef TESTS_UNIT_NODE_MANAGER_SUPPORT_VOLUME_H
#define TESTS_UNIT_NODE_MANAGER_SUPPORT_VOLUME_H

#include "tests/unit/node/manager/support_policy.h"

void describe_node(struct world *w, const struct id *node, struct node_description *d);

/* The node lists this one volume, or none: NULL. Settles. */
void list_volume(struct world *w, const struct id *node, const struct node_volume *v);

/* The volume `data` gets no claim until the first node lists its volumes again. */
void withhold_claim(struct world *w);

const struct volume *claim_of(const struct world *w, const char *name); /* NULL: none */

#endif /* TESTS_UNIT_NODE_MANAGER_SUPPORT_VOLUME_H */
