/* Placement constraints. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/scheduler/constraint.h"
#include "tests/support/unit.h"

static bool holds(const char *text, const char *address)
{
    struct node n = { 0 };
    struct constraint c;
    bool result;

    assert_int_equal(constraint_parse(text, &c, NULL), 0);
    assert_int_equal(str_set(&n.status.addr, address), 0);
    result = constraint_holds(&c, &n);
    fields_deinit(&node_type, &n);
    return result;
}

TEST(test_node_ip_matches_an_address_or_a_subnet_of_either_family)
{
    assert_true(holds("node.ip==10.0.0.1", "10.0.0.1"));
    assert_true(holds("node.ip==10.0.0.0/24", "10.0.0.1"));
    assert_false(holds("node.ip==10.0.0.2", "10.0.0.1"));
    assert_false(holds("node.ip==::/0", "10.0.0.1"));

    /* A node's status has an IPv6 address in brackets. */
    assert_true(holds("node.ip==fd00::a", "[fd00::a]"));
    assert_true(holds("node.ip==FD00:0:0::000A", "[fd00::a]"));
    assert_true(holds("node.ip==fd00::/64", "[fd00::a]"));
    assert_false(holds("node.ip!=fd00::a", "[fd00::a]"));
    assert_false(holds("node.ip==fd00::b", "[fd00::a]"));
    assert_false(holds("node.ip==fd01::/64", "[fd00::a]"));
    assert_false(holds("node.ip==0.0.0.0/0", "[fd00::a]"));
}

TEST(test_the_refusal_of_a_long_constraint_is_valid_text)
{
    struct constraint c;
    struct errmsg why;
    char text[128];

    (void)snprintf(text, sizeof(text), "%99s\xc3\xa9", "");
    assert_int_equal(constraint_parse(text, &c, &why), ERR_INVALID);
    assert_non_null(strstr(why.text, "?': expected"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_refusal_of_a_long_constraint_is_valid_text),
        cmocka_unit_test(test_node_ip_matches_an_address_or_a_subnet_of_either_family),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
