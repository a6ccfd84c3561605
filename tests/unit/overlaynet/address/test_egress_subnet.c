/* Which subnet containers' external connectivity gets, given the host's routes. */
#include "base/err.h"
#include "overlaynet/address/egress_subnet.h"
#include "tests/support/unit.h"

static struct ip_prefix prefix(const char *text)
{
    struct ip_prefix p = { 0 };

    if (text != NULL)
        assert_int_equal(ip_prefix_parse(slice_of_str(text), &p), 0);
    return p;
}

TEST(test_only_routes_as_specific_as_the_subnet_are_conflicts)
{
    static const struct {
        const char *why, *configured, *current, *last, *routes[3], *expected;
        bool has_sandboxes;
    } cases[] = {
        { .why = "no routes: the default", .expected = EGRESS_SUBNET4_DEFAULT },
        { .why = "a company's route: another range",
          .routes = { "172.16.0.0/12" },
          .expected = "192.168.192.0/18" },
        { .why = "a specific route: the next piece",
          .routes = { "172.31.200.0/24" },
          .expected = "172.31.128.0/18" },
        { .why = "everything is routed somewhere: only specific routes count",
          .routes = { "0.0.0.0/1", "128.0.0.0/1", "172.31.240.0/20" },
          .expected = "172.31.128.0/18" },
        { .why = "what sandboxes use is kept, whatever routes come",
          .current = "172.31.192.0/18",
          .has_sandboxes = true,
          .routes = { "172.31.192.0/20" },
          .expected = "172.31.192.0/18" },
        { .why = "without sandboxes it gives way",
          .current = "172.31.192.0/18",
          .routes = { "172.31.192.0/20" },
          .expected = "172.31.128.0/18" },
        { .why = "a wide route does not replace it",
          .current = "172.31.192.0/18",
          .routes = { "172.16.0.0/12" },
          .expected = "172.31.192.0/18" },
        { .why = "a reboot does not change it",
          .last = "192.168.192.0/18",
          .expected = "192.168.192.0/18" },
        { .why = "configured, inside a wide route",
          .configured = "172.20.0.0/16",
          .routes = { "172.16.0.0/12" },
          .expected = "172.20.0.0/16" },
        { .why = "configured, in conflict",
          .configured = "172.20.0.0/16",
          .routes = { "172.20.1.0/24" } },
        { .why = "configured, but sandboxes have other addresses",
          .configured = "172.20.0.0/16",
          .current = "172.31.192.0/18",
          .has_sandboxes = true,
          .expected = "172.31.192.0/18" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct ip_prefix routes[3], out, expected = prefix(cases[i].expected);
        struct egress_subnet_input in = { .configured = prefix(cases[i].configured),
                                          .current = prefix(cases[i].current),
                                          .last = prefix(cases[i].last),
                                          .has_sandboxes = cases[i].has_sandboxes,
                                          .routes = routes };
        struct errmsg why = { "" };
        int rc;

        print_message("  %s\n", cases[i].why);
        for (; in.route_count < 3 && cases[i].routes[in.route_count] != NULL; in.route_count++)
            routes[in.route_count] = prefix(cases[i].routes[in.route_count]);
        rc = egress_subnet_choose(&in, &out, &why);
        assert_int_equal(rc, cases[i].expected == NULL ? ERR_CONFLICT : 0);
        assert_true(rc < 0 || ip_prefix_equal(&out, &expected));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_routes_as_specific_as_the_subnet_are_conflicts),
    };

    return cmocka_run_group_tests_name("egress subnet", tests, NULL, NULL);
}
