#include "tests/unit/node/manager/support_volume.h"

#include "base/unconst.h"
#include "node/shared/object/capability.h"
#include "tests/support/unit.h"

void describe_node(struct world *w, const struct id *node, struct node_description *d)
{
    assert_int_equal(control_reported(w->control, node,
                                      &(struct report){ .sequence = 1, .description = d }, w->now),
                     0);
    (void)world_settle(w);
}

void upgrade_node(struct world *w, const struct id *node)
{
    struct node_description d;

    assert_int_equal(
        fields_copy(&node_description_type, &store_node(w->store, node)->description, &d), 0);
    assert_int_equal(capabilities_announce(&d), 0);
    describe_node(w, node, &d);
    fields_deinit(&node_description_type, &d);
}

void world_init_current(struct world *w, size_t nodes)
{
    world_init(w, nodes);
    for (size_t i = 0; i < nodes; i++)
        upgrade_node(w, &w->nodes[i]);
}

void list_volume(struct world *w, const struct id *node, const struct node_volume *v)
{
    struct node_description d = store_node(w->store, node)->description; /* borrows */

    d.volumes = (struct node_volumes){ .list = { .items = unconst(v), .count = v != NULL },
                                       .is_complete = true };
    describe_node(w, node, &d);
}

const struct volume *claim_of(const struct world *w, const char *name)
{
    return object_volume(store_find_name(w->store, OBJECT_VOLUME, name));
}
