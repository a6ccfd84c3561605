/* The simulated network's NAT. */
#include "chaos/sim/net.h"

#include "tests/support/unit.h"

static struct sim_clock clock_of_net;
static struct sim_net net;
static unsigned arrived;

static void count(UNUSED void *ctx, UNUSED unsigned from, UNUSED unsigned to,
                  UNUSED struct slice bytes)
{
    arrived++;
}

static bool arrives(unsigned from, unsigned to)
{
    arrived = 0;
    sim_net_send(&net, from, to, slice_of_str("x"));
    while (sim_clock_step(&clock_of_net, clock_of_net.now + NS_PER_S))
        ;
    return arrived == 1;
}

TEST(test_nat_lets_in_only_answers_and_only_for_a_while)
{
    struct prng p;

    prng_init(&p, 1);
    sim_clock_init(&clock_of_net);
    sim_net_init(&net, &clock_of_net, p, count, NULL);
    net.is_behind_nat[2] = true;
    assert_false(arrives(0, 2));
    assert_true(arrives(2, 0));
    assert_true(arrives(0, 2));
    assert_false(arrives(1, 2));
    clock_of_net.now += SIM_NET_MAPPING_S * NS_PER_S;
    assert_false(arrives(0, 2));
    sim_clock_deinit(&clock_of_net);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_nat_lets_in_only_answers_and_only_for_a_while),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
