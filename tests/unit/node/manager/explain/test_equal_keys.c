/* `shoal doctor` names the nodes that need new keys. */
#include "node/manager/explain/impl.h"
#include "tests/unit/node/manager/support_sketch.h"

static void name_nodes(struct plan *p)
{
    struct cluster_health h = { 0 };

    health_check_keys(p->store, &h);
    p->err = h.err;
    for (size_t i = 0; h.err == 0 && i < h.findings.count; i++)
        say("%s ", node_name(store_node(p->store, &h.findings.items[i].subject)));
    fields_deinit(&cluster_health_type, &h);
}

TEST(test_of_nodes_with_equal_keys_all_but_one_are_named)
{
    static const struct sketch_case cases[] = {
        { "each has its own", "", "" },
        { "two workers", "h2.static_key=1", "h2 " },
        { "a manager keeps its keys", "h2.static_key=1 h3.static_key=1", "h1 h2 " },
        { "one has left, but is not removed", "h1.static_key=3 h1.state=down", "h1 " },
    };

    check_answers("h1.static_key=1 h2.static_key=2 h3.static_key=3 h3.spec.role=manager", cases,
                  name_nodes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_of_nodes_with_equal_keys_all_but_one_are_named),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
