/* The text of rules: published ports on the host and in sandboxes. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "overlaynet/rules/ingress.h"
#include "support_services.h"
#include "tests/support/unit.h"

#define FEW_SLOTS 12 /* of a port with one or two backends */

static struct services_table table;
static struct buf text;
static bool prefers_local; /* for publish() */

static int set_up(UNUSED void **state)
{
    services_make(&table);
    prefers_local = false;
    buf_init(&text, 8 << 20);
    return 0;
}

static int tear_down(UNUSED void **state)
{
    services_table_deinit(&table);
    buf_deinit(&text);
    return 0;
}

static size_t count_of(const char *needle)
{
    const char *at = (const char *)text.ptr;
    size_t n = 0;

    while ((at = strstr(at, needle)) != NULL) {
        n++;
        at++;
    }
    return n;
}

static void write_gateways(const char *network)
{
    const struct ingress_interface iface = { .network_id = services_id(network), .ifname = "eth0" };

    buf_clear(&text);
    assert_int_equal(ingress_write_sandbox(&table, &iface, 1, &text), 0);
    assert_int_equal(ingress_write_datagrams(&table, &iface, 1, &text), 0);
    assert_int_equal(buf_append_byte(&text, '\0'), 0);
}

static void write_host(const char *node)
{
    const struct id network = services_id("blue"), id = services_id(node);

    buf_clear(&text);
    assert_int_equal(ingress_write_host(&table, &id, &network, 1, INGRESS_MAPS, &text), 0);
    assert_int_equal(buf_append_byte(&text, '\0'), 0);
}

TEST(test_connections_through_a_gateway_are_marked_by_its_mac)
{
    const struct ip_addr gateway = services_ip("10.0.0.250");
    char needle[64];

    (void)snprintf(needle, sizeof(needle), "02:00:00:00:00:fa : 0x%08x",
                   (unsigned)ingress_mark(&gateway));
    write_gateways("blue");
    assert_int_equal(count_of(needle), 1);
    assert_int_equal(count_of("update @asked "), 1);
    assert_int_equal(count_of("update @asked6 "), 1);
    assert_int_equal(count_of("iifname \"eth0\" ct direction original ct mark 0 reject"), 1);
    write_gateways("red"); /* without a gateway all connections are refused */
    assert_int_equal(count_of("gateways"), 1);
    assert_int_equal(count_of("chain only_gateways"), 1);
    assert_int_equal(count_of("asked"), 0);
    assert_int_equal(count_of("iifname \"eth0\" ct direction original ct mark 0 reject"), 1);
}

static void publish(const char *service, uint16_t from, uint16_t to)
{
    const struct overlay_published port = { .protocol = 6,
                                            .published_port = from,
                                            .target_port = to };
    struct overlay_service s = { .network_id = services_id("blue"),
                                 .service_id = services_id(service),
                                 .name = service,
                                 .mode = OVERLAY_VIP,
                                 .vip = services_ip("10.0.0.100"),
                                 .ports = &port,
                                 .port_count = 1,
                                 .prefers_local = prefers_local };

    assert_int_equal(services_table_set(&table, &s), 1);
}

/* The slots of the backend 10.0.0.N. */
static size_t share_of(unsigned n)
{
    char needle[32];

    (void)snprintf(needle, sizeof(needle), ": 10.0.0.%u . 80", n);
    return count_of(needle);
}

/* The elements must fill exactly the range of one rule: a gap would refuse connections. */
static void assert_slots_fill_a_range(void)
{
    const char *element = strstr((const char *)text.ptr, "tcp . 8080 . ");
    const size_t size = count_of("tcp . 8080 . ");
    unsigned long first;
    char needle[64];

    assert_non_null(element);
    first = strtoul(element + strlen("tcp . 8080 . "), NULL, 10);
    (void)snprintf(needle, sizeof(needle), "mod %zu offset %lu map @ports4", size, first);
    assert_int_equal(count_of(needle), 1);
    for (size_t slot = first; slot < first + size; slot++) {
        (void)snprintf(needle, sizeof(needle), "tcp . 8080 . %zu :", slot);
        assert_non_null(strstr(element, needle));
    }
}

TEST(test_a_port_gives_all_ready_backends_the_same_share)
{
    publish("web", 8080, 80);
    for (unsigned count = 3; count <= 140; count++) {
        size_t remote, tolerance;

        services_add_backend(&table, "blue", "web", 100 + count, true);
        if (count > 40 && count < 140)
            continue;
        write_host("near");
        assert_slots_fill_a_range();
        remote = share_of(3);
        tolerance = count <= 16 ? 0 : remote / 8;
        assert_true(remote > 0);
        assert_int_equal(share_of(4), 0); /* it is not ready */
        for (unsigned n = 103; n <= 100 + count; n++)
            assert_in_range(share_of(n), remote - tolerance, remote + tolerance);
    }
}

TEST(test_many_ports_with_many_backends_keep_the_map_small)
{
    static struct overlay_published ports[OVERLAY_PORTS_MAX];
    const struct overlay_service s = { .network_id = services_id("blue"),
                                       .service_id = services_id("web"),
                                       .name = "web",
                                       .ports = ports,
                                       .port_count = ARRAY_LEN(ports) };

    for (size_t i = 0; i < ARRAY_LEN(ports); i++)
        ports[i] = (struct overlay_published){ .protocol = 6,
                                               .published_port = (uint16_t)(8080 + i),
                                               .target_port = 80 };
    assert_int_equal(services_table_set(&table, &s), 1);
    for (unsigned n = 110; n < 130; n++)
        services_add_backend(&table, "blue", "web", n, true);
    write_host("near");
    assert_slots_fill_a_range();
    assert_int_equal(count_of(" . 80,") + 1, 16 * ARRAY_LEN(ports));
    assert_true(share_of(2) > 0 && share_of(129) > 0);
}

TEST(test_a_frozen_table_prefers_backends_of_this_host)
{
    publish("web", 8080, 80);
    table.is_frozen = true;
    write_host("near");
    assert_int_equal(share_of(2), FEW_SLOTS);
}

TEST(test_a_service_can_prefer_backends_of_this_host)
{
    publish("web", 8080, 80);
    prefers_local = true;
    publish("web", 8080, 80);
    write_host("near");
    assert_int_equal(count_of("tcp . 8080 . "), FEW_SLOTS);
    assert_int_equal(count_of(": 10.0.0.2 . 80"), FEW_SLOTS);
    write_host("far");
    assert_int_equal(count_of(": 10.0.0.3 . 80"), FEW_SLOTS);
    write_host("elsewhere");
    assert_int_equal(count_of(": 10.0.0.2 . 80"), FEW_SLOTS / 2);
    assert_int_equal(count_of(": 10.0.0.3 . 80"), FEW_SLOTS / 2);
}

TEST(test_a_port_published_twice_belongs_to_the_first)
{
    publish("web", 8080, 80);
    publish("db", 8080, 5432);
    write_host("near");
    assert_int_equal(count_of("tcp . 8080 . "), FEW_SLOTS);
    assert_int_equal(count_of(". 5432"), 0);
}

TEST(test_without_ingress_networks_the_host_has_no_table)
{
    const struct id node = services_id("near");

    assert_int_equal(ingress_write_host(&table, &node, NULL, 0, INGRESS_MAPS, &text), 0);
    assert_int_equal(buf_append_byte(&text, '\0'), 0);
    assert_int_equal(count_of("{"), 0);
    assert_int_equal(count_of("delete table inet shoal_ingress"), 1);
}

/* A backend of "web" that has both families, and one that has IPv6 alone. */
static void give_ip6(void)
{
    struct overlay_backend both = { .network_id = services_id("blue"),
                                    .endpoint_id = services_id("a"),
                                    .service_id = services_id("web"),
                                    .node_id = services_id("near"),
                                    .ip4 = services_ip("10.0.0.2"),
                                    .ip6 = services_ip("fd00::2"),
                                    .slot = 1,
                                    .ready = true,
                                    .mac = { 2, 0, 0, 0, 0, 2 } };
    struct overlay_backend six = { .network_id = services_id("blue"),
                                   .endpoint_id = services_id("f"),
                                   .service_id = services_id("web"),
                                   .node_id = services_id("far"),
                                   .ip6 = services_ip("fd00::1"),
                                   .slot = 4,
                                   .ready = true };

    assert_int_equal(services_table_set_backend(&table, &both), 1);
    assert_int_equal(services_table_set_backend(&table, &six), 1);
}

TEST(test_each_family_leads_to_backends_that_have_it)
{
    give_ip6();
    prefers_local = true;
    publish("web", 8080, 80);
    write_host("elsewhere");
    assert_int_equal(count_of(": fd00::2 . 80"), FEW_SLOTS / 2);
    assert_int_equal(count_of(": fd00::1 . 80"), FEW_SLOTS / 2);
    assert_int_equal(count_of(": 10.0.0.2 . 80"), FEW_SLOTS / 2);
    assert_int_equal(count_of(": 10.0.0.3 . 80"), FEW_SLOTS / 2);
    write_host("far"); /* of each family the nearest */
    assert_int_equal(count_of(": fd00::1 . 80"), FEW_SLOTS);
    assert_int_equal(count_of(": 10.0.0.3 . 80"), FEW_SLOTS);
}

TEST(test_ip6_backends_of_published_ports_are_neighbours)
{
    const struct id network = services_id("blue");
    const uint8_t mac[OVERLAY_MAC_LEN] = { 2, 0, 0, 0, 0, 2 };
    struct ip_addr one = services_ip("fd00::1"), two = services_ip("fd00::2");
    struct ingress_neighbour *all;
    size_t count;

    give_ip6();
    assert_int_equal(ingress_neighbours(&table, &network, 1, &all, &count), 0);
    assert_int_equal(count, 0); /* "db" has an IPv6 backend, but nothing is published */
    free(all);
    publish("web", 8080, 80);
    assert_int_equal(ingress_neighbours(&table, &network, 1, &all, &count), 0);
    assert_int_equal(count, 2);
    assert_true(ip_equal(&all[0].addr, &one));
    assert_true(ip_equal(&all[1].addr, &two));
    assert_memory_equal(all[1].mac, mac, OVERLAY_MAC_LEN);
    assert_true(ingress_neighbour_cmp(&all[0], &all[1]) < 0);
    free(all);
}

#define LOOKUP(ip, map, range) \
    "    dnat " ip " to meta l4proto . th dport . numgen random mod " range " map @" map "\n"
/* clang-format off */
#define LOOKUPS(ip, map) \
    LOOKUP(ip, map, "12 offset 0") LOOKUP(ip, map, "16 offset 12") \
    LOOKUP(ip, map, "10 offset 28") LOOKUP(ip, map, "14 offset 38") \
    LOOKUP(ip, map, "9 offset 52") LOOKUP(ip, map, "11 offset 61") \
    LOOKUP(ip, map, "13 offset 72") LOOKUP(ip, map, "15 offset 85") \
    LOOKUP(ip, map, "64 offset 100") LOOKUP(ip, map, "256 offset 164") \
    LOOKUP(ip, map, "1024 offset 420") LOOKUP(ip, map, "4096 offset 1444")
/* clang-format on */

/* The whole text, so that a change of it is seen as one. */
TEST(test_the_table_of_the_host)
{
    /* clang-format off */
    static const char expected[] =
        "table inet shoal_ingress\n"
        "delete table inet shoal_ingress\n"
        "table inet shoal_ingress {\n"
        "  map ports4 {\n"
        "    typeof meta l4proto . th dport . numgen random mod 12 : ip daddr . th dport\n"
        "  }\n"
        "  chain published {\n"
        LOOKUPS("ip", "ports4")
        "  }\n"
        "  map ports6 {\n"
        "    typeof meta l4proto . th dport . numgen random mod 12 : ip6 daddr . th dport\n"
        "  }\n"
        "  chain published {\n"
        LOOKUPS("ip6", "ports6")
        "  }\n"
        "  chain from_outside {\n"
        "    type nat hook prerouting priority -102\n"
        "    fib daddr type local jump published\n"
        "  }\n"
        "  chain from_outside_again {\n"
        "    type nat hook prerouting priority -101\n"
        "    fib daddr type local jump published\n"
        "  }\n"
        "  chain from_here {\n"
        "    type nat hook output priority -102\n"
        "    fib daddr type local jump published\n"
        "  }\n"
        "  chain from_here_again {\n"
        "    type nat hook output priority -101\n"
        "    fib daddr type local jump published\n"
        "  }\n"
        "  chain source { type nat hook postrouting priority srcnat; }\n"
        "  chain loopback { type filter hook prerouting priority raw; }\n"
        "  chain to_host { type filter hook input priority filter; }\n"
        "  chain through_host { type filter hook forward priority filter; }\n"
        "  chain source {\n"
        "    oifname \"sh-blue0000\" fib saddr type local masquerade\n"
        "    oifname \"sh-blue0000\" iifname \"shoal0\" masquerade\n"
        "  }\n"
        "  chain loopback {\n"
        "    iifname \"sh-blue0000\" ip daddr 127.0.0.0/8 drop\n"
        "  }\n"
        "  chain to_host {\n"
        "    iifname \"sh-blue0000\" ct direction original drop\n"
        "  }\n"
        "  chain through_host {\n"
        "    iifname \"sh-blue0000\" ct direction original drop\n"
        "    oifname \"sh-blue0000\" tcp flags == syn ct status assured ct expiration < 2s drop\n"
        "  }\n"
        "}\n";
    /* clang-format on */

    write_host("near");
    assert_string_equal((const char *)text.ptr, expected);
}

TEST(test_a_port_on_loopback_is_closed_to_neighbours)
{
    const struct overlay_published port = {
        .protocol = 6, .published_port = 99, .target_port = 80, .addr = services_ip("127.0.0.1")
    };
    const struct overlay_service s = { .network_id = services_id("blue"),
                                       .service_id = services_id("own"),
                                       .name = "own",
                                       .ports = &port,
                                       .port_count = 1 };

    assert_int_equal(services_table_set(&table, &s), 1);
    write_host("far");
    assert_int_equal(count_of("prerouting priority -102\n    tcp dport 99 return"), 1);
    assert_int_equal(count_of("prerouting priority -101\n    tcp dport 99 return"), 1);
    assert_int_equal(count_of("ip daddr != 127.0.0.1 tcp dport 99 return"), 2);
    assert_int_equal(count_of("meta nfproto ipv6 tcp dport 99 return"), 2);
}

TEST(test_a_port_can_spare_loopback)
{
    struct overlay_published port = { .protocol = 17, .published_port = 53, .target_port = 80 };
    const struct overlay_service s = { .network_id = services_id("blue"),
                                       .service_id = services_id("own"),
                                       .name = "own",
                                       .ports = &port,
                                       .port_count = 1 };

    assert_int_equal(services_table_set(&table, &s), 1);
    port.spares_loopback = true;
    assert_int_equal(services_table_set(&table, &s), 1);
    write_host("far");
    assert_int_equal(count_of("ip daddr 127.0.0.0/8 udp dport 53 return"), 4);
    assert_int_equal(count_of("ip6 daddr ::1 udp dport 53 return"), 4);
}

static void retarget_near_backend(uint16_t port)
{
    const struct overlay_target target = { 6, 8080, port };
    const struct overlay_backend b = { .network_id = services_id("blue"),
                                       .endpoint_id = services_id("a"),
                                       .service_id = services_id("web"),
                                       .node_id = services_id("near"),
                                       .ip4 = services_ip("10.0.0.2"),
                                       .targets = &target,
                                       .target_count = 1,
                                       .ready = true };

    assert_int_equal(services_table_set_backend(&table, &b), 1);
}

TEST(test_each_backend_is_reached_at_its_own_target)
{
    const struct id network = services_id("blue"), node = services_id("elsewhere");

    prefers_local = true;
    publish("web", 8080, 9000);
    retarget_near_backend(80);
    write_host("elsewhere");
    assert_int_equal(count_of(": 10.0.0.2 . 80"), FEW_SLOTS / 2);
    assert_int_equal(count_of(": 10.0.0.3 . 9000"), FEW_SLOTS / 2);

    buf_clear(&text);
    assert_int_equal(ingress_write_host(&table, &node, &network, 1, INGRESS_RULES, &text), 0);
    assert_int_equal(buf_append_byte(&text, '\0'), 0);
    assert_int_equal(
        count_of("mod 2 < 1 dnat ip to numgen random mod 1 map { 0 : 10.0.0.3, } : 9000"), 1);
    assert_int_equal(count_of("8080 dnat ip to numgen random mod 1 map { 0 : 10.0.0.2, } : 80"), 1);

    retarget_near_backend(0);
    write_host("near");
    assert_int_equal(count_of(": 10.0.0.3 . 9000"), FEW_SLOTS);
}

int main(void)
{
#define CASE(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        CASE(test_connections_through_a_gateway_are_marked_by_its_mac),
        CASE(test_a_port_gives_all_ready_backends_the_same_share),
        CASE(test_many_ports_with_many_backends_keep_the_map_small),
        CASE(test_a_frozen_table_prefers_backends_of_this_host),
        CASE(test_a_service_can_prefer_backends_of_this_host),
        CASE(test_a_port_published_twice_belongs_to_the_first),
        CASE(test_without_ingress_networks_the_host_has_no_table),
        CASE(test_each_family_leads_to_backends_that_have_it),
        CASE(test_ip6_backends_of_published_ports_are_neighbours),
        CASE(test_the_table_of_the_host),
        CASE(test_a_port_on_loopback_is_closed_to_neighbours),
        CASE(test_a_port_can_spare_loopback),
        CASE(test_each_backend_is_reached_at_its_own_target),
    };

    return cmocka_run_group_tests_name("ingress", tests, NULL, NULL);
}
