/* Sites and networks: who has which address, how they are described, and what is refused. */
#include "chaos/scenario/sites/topology.h"

#include "chaos/scenario/scenario.h"
#include "tests/support/unit.h"

static struct scenario parsed; /* too large for the stack */

static const struct topology *parse_example(void)
{
    static const char text[] =
        "internet block=icmp,7946/udp\n"
        "site cloud subnet=10.0.0.0/16 nodes=h1,h2 nat=one-to-one\n"
        "site home subnet=10.0.0.0/24 nodes=h3 nat=random mapping=30s delay=20ms path-mtu=1280\n"
        "network vpn subnet=fd00::/64 nodes=h1,h4 mtu=1280 advertise=private\n";
    struct errmsg why = { "" };

    assert_int_equal(scenario_parse(slice_of_str(text), &parsed, &why), 0);
    return &parsed.topology;
}

static void assert_address(struct ip_addr address, const char *expected)
{
    char text[IP_TEXT_MAX];

    assert_string_equal(ip_format(&address, text), expected);
}

TEST(test_a_node_is_called_by_the_nearest_address)
{
    const struct topology *t = parse_example();

    assert_address(topology_address_for(t, 0, 1), "10.0.0.2");
    assert_address(topology_address_for(t, 0, 2), "10.99.0.1");
    assert_address(topology_address_for(t, 0, 3), "fd00::2");
    assert_address(topology_advertised(t, 0), "fd00::2");
    assert_address(topology_advertised(t, 1), "10.99.0.2");
    assert_address(topology_advertised(t, 2), "10.0.0.4");
    assert_non_null(scenario_needs_lab(&parsed));
}

TEST(test_a_renumbered_node_stays_in_its_subnet)
{
    const struct topology *t = parse_example();

    assert_address(topology_interface(t, 1, /*is_renumbered=*/false).addr, "10.0.0.3");
    assert_address(topology_interface(t, 1, /*is_renumbered=*/true).addr, "10.0.0.202");
}

TEST(test_a_gateway_moves_within_its_own_range)
{
    const struct topology *t = parse_example();
    struct ip_prefix own = gateway_range(t, &t->sites[1]), other = gateway_range(t, &t->sites[0]);

    assert_false(ip_prefix_overlap(&own, &other));
    for (unsigned moves = 0; moves < 40; moves++) {
        struct ip_addr before = gateway_address(t, &t->sites[1], moves);
        struct ip_addr after = gateway_address(t, &t->sites[1], moves + 1);

        assert_true(ip_prefix_has(&own, &before));
        assert_false(ip_equal(&before, &after));
    }
}

TEST(test_sites_and_paths_are_described)
{
    struct buf text;

    buf_init(&text, 4096);
    topology_describe(parse_example(), 5, "", &text);
    topology_obstacles(&parsed.topology, &text);
    buf_put_byte(&text, 0);
    assert_string_equal((const char *)text.ptr,
                        "internet 10.99.0.0/24: h4, h5, blocks icmp and 7946/udp\n"
                        "site cloud 10.0.0.0/16: h1, h2, behind 1:1 NAT\n"
                        "site home 10.0.0.0/24: h3, behind NAT with random ports, mappings last "
                        "30.0 s, path MTU 1280, 20 ms from the internet\n"
                        "network vpn fd00::/64: h1, h4, advertised, MTU 1280\n"
                        "; internet blocks icmp and 7946/udp"
                        "; the advertised address of h3 cannot be reached from outside home"
                        "; the path to home drops packets above 1280 bytes"
                        "; vpn has an MTU of 1280");
    buf_deinit(&text);
}

#define SITE "site a subnet=10.1.0.0/24 nodes=h1"

TEST(test_mistakes_are_explained)
{
    static const struct {
        const char *text, *says;
    } cases[] = {
        { "site subnet=10.1.0.0/24", "needs a name" },
        { "site a nodes=h1", "needs a subnet" },
        { "site a subnet=10.1.0.0/28 nodes=h1", "256 addresses" },
        { "site a subnet=10.1.0.0/24", "needs a list of nodes" },
        { SITE ",", "needs a list of nodes" },
        { SITE ",h6", "only the nodes h1 to h5" },
        { SITE " nat=yes", "nat must be" },
        { SITE " mapping=30s", "mapping needs" },
        { SITE " nat=random advertise=public", "no public address" },
        { SITE " block=80", "block must list" },
        { SITE " block=80/icmp", "block must list" },
        { SITE " block=0/tcp", "block must list" },
        { SITE "\n" SITE, "there is a site 'a' already" },
        { SITE "\nsite b subnet=10.2.0.0/24 nodes=h1", "h1 is in the site a already" },
        { SITE "\nsite b subnet=10.1.0.0/16 nodes=h2 nat=random", "overlap" },
        { SITE "\ninternet subnet=fd00::/64", "both be IPv4 or both IPv6" },
        { SITE "\nat 1s new-address a", "needs nat=masquerade" },
        { "at 1s restart-gateway a", "there is no site 'a'" },
        { "internet subnet=fd00::/64 mtu=1000", "IPv6 needs an mtu" },
        { "network a subnet=10.1.0.0/24 nodes=h1 nat=random", "is not known here" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct errmsg why = { "" };

        if (scenario_parse(slice_of_str(cases[i].text), &parsed, &why) == 0 ||
            strstr(why.text, cases[i].says) == NULL)
            fail_msg("%s: '%s'", cases[i].text, why.text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_node_is_called_by_the_nearest_address),
        cmocka_unit_test(test_a_renumbered_node_stays_in_its_subnet),
        cmocka_unit_test(test_a_gateway_moves_within_its_own_range),
        cmocka_unit_test(test_sites_and_paths_are_described),
        cmocka_unit_test(test_mistakes_are_explained),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
