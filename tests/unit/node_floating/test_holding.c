/* Three nodes on one LAN, whose managers move an address while the nodes lose their leader, carrier and hearing. */
#include "base/prng.h"
#include "node/worker/floating/holding.h"
#include "tests/support/unit.h"

#define NODES 3

struct lan {
    struct holding nodes[NODES];
    struct holding_input in[NODES];
    bool is_deaf[NODES];
    size_t assigned, in_cache; /* of a client */
    uint64_t epoch;
    mono_ns now;
};

static void claim(struct lan *l, size_t from, bool is_announcement)
{
    l->in_cache = from;
    for (size_t i = 0; i < NODES; i++) {
        l->in[i].was_claimed |= i != from && !l->is_deaf[i];
        l->in[i].was_announced |= i != from && !l->is_deaf[i] && is_announcement;
    }
}

static void run(struct lan *l, unsigned steps)
{
    for (size_t k = 0; k < (size_t)steps * NODES; k++) {
        const size_t i = k % NODES;
        struct holding_input *in = &l->in[i];
        struct holding_output out;

        l->now += HOLDING_STEP_MS * NS_PER_MS / NODES;
        if (in->has_leader) {
            in->epoch = l->epoch;
            in->is_assigned = i == l->assigned;
        }
        out = holding_step(&l->nodes[i], in, l->now);
        assert_true(!(out.announces || (out.renews && !in->is_leased)) ||
                    (in->has_leader && i == l->assigned));
        in->is_leased = (in->is_leased || out.renews) && !out.releases;
        in->was_claimed = in->was_announced = false;
        if (out.announces)
            claim(l, i, /*is_announcement=*/true);
    }
}

static struct lan begin(void)
{
    struct lan l = { .epoch = 1, .now = NS_PER_S };

    for (size_t i = 0; i < NODES; i++)
        l.in[i].has_leader = l.in[i].has_carrier = true;
    run(&l, 60);
    return l;
}

static void test_the_node_that_the_managers_name_has_the_last_word(UNUSED void **state)
{
    struct lan l = begin();
    struct prng random;

    prng_init(&random, 1);
    for (int round = 0; round < 5000; round++) {
        size_t i = prng_below(&random, NODES);

        l.is_deaf[i] = prng_chance(&random, 0.3);
        l.in[i].has_carrier = prng_chance(&random, 0.8);
        l.in[i].has_leader = !l.is_deaf[i] && prng_chance(&random, 0.7);
        if (prng_chance(&random, 0.3)) {
            l.assigned = i;
            l.epoch++;
        }
        if (l.in[i].is_leased && !l.is_deaf[l.assigned]) /* its kernel asks for a neighbour */
            claim(&l, i, /*is_announcement=*/false);
        run(&l, 7);
        if (l.in[l.assigned].has_leader && l.in[l.assigned].has_carrier) {
            assert_true(l.in[l.assigned].is_leased);
            assert_int_equal(l.in_cache, l.assigned);
        }
    }
}

static void test_without_a_leader_it_stays_until_another_node_announces_it(UNUSED void **state)
{
    struct lan l = begin();

    l.in[0].has_leader = false;
    l.nodes[0] = (struct holding){ 0 }; /* its daemon restarts */
    claim(&l, 1, /*is_announcement=*/false);
    run(&l, 1000);
    assert_true(l.in[0].is_leased);
    l.assigned = 1;
    l.epoch++;
    run(&l, 2);
    assert_false(l.in[0].is_leased);
}

static void test_a_new_address_that_is_in_use_is_not_taken(UNUSED void **state)
{
    struct lan l = begin();

    l.in[1].is_new = true;
    l.assigned = 1;
    l.epoch++;
    run(&l, 2);
    claim(&l, 2, /*is_announcement=*/false);
    run(&l, 100);
    assert_false(l.in[1].is_leased);
    assert_true(l.nodes[1].rival_until > l.now);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_node_that_the_managers_name_has_the_last_word),
        cmocka_unit_test(test_without_a_leader_it_stays_until_another_node_announces_it),
        cmocka_unit_test(test_a_new_address_that_is_in_use_is_not_taken),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
