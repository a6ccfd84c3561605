/* The simulated gateway. */
#include "chaos/sim/nat.h"

#include "tests/support/unit.h"

#define TIMEOUT (SIM_NAT_TIMEOUT_S * NS_PER_S)

TEST(test_each_inner_port_has_an_outer_one_that_lets_in_only_answers)
{
    struct sim_nat nat = { 0 };
    uint16_t a = sim_nat_out(&nat, 7946, 0, 1), b = sim_nat_out(&nat, 4789, 0, 1);

    assert_int_not_equal(a, b);
    assert_int_equal(sim_nat_in(&nat, a, 0, 2), 7946);
    assert_int_equal(sim_nat_in(&nat, b, 0, 2), 4789);
    assert_int_equal(sim_nat_in(&nat, 7946, 0, 2), 0);
    assert_int_equal(sim_nat_in(&nat, a, 1, 2), 0);
    assert_int_equal(sim_nat_out(&nat, 7946, 1, 3), a);
    assert_int_equal(sim_nat_in(&nat, a, 1, 4), 7946);
}

TEST(test_an_idle_mapping_ends_and_the_next_has_another_port)
{
    struct sim_nat nat = { 0 };
    uint16_t first = sim_nat_out(&nat, 7946, 0, 0);

    assert_int_equal(sim_nat_out(&nat, 7946, 0, TIMEOUT - 1), first);
    assert_int_equal(sim_nat_in(&nat, first, 0, TIMEOUT), 7946);
    assert_int_equal(sim_nat_in(&nat, first, 0, 2 * TIMEOUT), 0);
    assert_int_not_equal(sim_nat_out(&nat, 7946, 0, 2 * TIMEOUT), first);
    assert_int_equal(sim_nat_in(&nat, first, 0, 2 * TIMEOUT), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_inner_port_has_an_outer_one_that_lets_in_only_answers),
        cmocka_unit_test(test_an_idle_mapping_ends_and_the_next_has_another_port),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
