/* Addresses of standalone containers on attachable networks. */
#include "base/err.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_cluster.h"

static char network_name[] = "app", address[] = "10.50.0.9";

static struct id create_network(struct world *w)
{
    struct subnet_config subnet = { .subnet = (char[]){ "10.50.0.0/24" } };
    struct ipam_options ipam = { .configs = { &subnet, 1 } };
    struct network_spec spec = { .name = network_name, .attachable = true, .ipam = &ipam };
    struct id id;

    assert_int_equal(world_apply(w, admit_network_create(world_admit(w), &spec, &id)), 0);
    (void)world_settle(w);
    return id;
}

/* The node claims `address`, or nothing with generation 0. True: it has been granted. */
static bool claims(struct world *w, size_t node, uint64_t generation)
{
    struct claim claim = {
        .id = w->nodes[node], .generation = generation, .network = network_name, .addr = address
    };
    struct node_description description = store_node(w->store, &w->nodes[node])->description;
    const struct claim_list *answers;

    description.claims = (struct claim_list){ &claim, generation != 0 };
    assert_int_equal(control_reported(w->control, &w->nodes[node],
                                      &(struct report){ .description = &description }, w->now),
                     0);
    (void)world_settle(w);
    answers = &store_node(w->store, &w->nodes[node])->claims;
    assert_int_equal(answers->count, description.claims.count);
    return answers->count > 0 && str_is_empty(answers->items[0].refusal);
}

TEST(test_an_address_is_held_through_elections_until_it_is_withdrawn)
{
    struct world w;
    struct id network;

    world_init(&w, 2);
    network = create_network(&w);
    assert_true(claims(&w, 0, 1));
    assert_true(claims(&w, 0, 2)); /* its container has restarted */
    control_start(w.control, w.store, w.now);
    assert_false(claims(&w, 1, 1));
    assert_int_equal(world_apply(&w, admit_network_remove(world_admit(&w), &network)), ERR_IN_USE);
    assert_false(claims(&w, 0, 0));
    assert_true(claims(&w, 1, 2));
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_address_is_held_through_elections_until_it_is_withdrawn),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
