#include "tests/unit/node/manager/support_volume.h"

#include "base/unconst.h"
#include "tests/support/unit.h"

void describe_node(struct world *w, const struct id *node, struct node_description *d)
{
    assert_int_equal(control_reported(w->control, node,
                                      &(struct report){ .sequence = 1, .description = d }, w->now),
                     0);
    (void)world_settle(w);
}

void list_volume(struct world *w, const struct id *node, const struct node_volume *v)
{
    struct node_description d = store_node(w->store, node)->description; /* borrows */

    d.volumes = (struct node_volumes){ .list = { .items = unconst(v), .count = v != NULL },
                                       .is_complete = true };
    describe_node(w, node, &d);
}

void withhold_claim(struct world *w)
{
    list_volume(w, &w->nodes[0],
                &(struct node_volume){ .name = (char[]){ "data" }, .has_options = true });
}

const struct volume *claim_of(const struct world *w, const char *name)
{
    return object_volume(store_find_name(w->store, OBJECT_VOLUME, name));
}
