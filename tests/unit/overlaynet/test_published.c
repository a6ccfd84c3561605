/* Published ports of a real host, in front of real sandboxes: who answers, and whose address it
 * sees. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "overlaynet/control/overlay_impl.h"
#include "overlaynet/kernel/netlink.h"
#include "overlaynet/kernel/netns.h"
#include "overlaynet/kernel/nft.h"
#include "overlaynet/rules/ingress.h"
#include "overlaynet/services/services_impl.h"
#include "support_sandboxes.h"
#include "tests/support/loop.h"
#include "tests/support/unit.h"

#define WORLD4   "192.0.2.10"
#define WORLD6   "2001:db8::10"
#define GATEWAY4 "10.78.0.2"
#define GATEWAY6 "fd78::2"
#define CAROL4   "10.78.0.9"
#define CAROL6   "fd78::9"

static char world[OVERLAY_PATH_MAX]; /* its namespace */

/* --- The scene ------------------------------------------------------------------------------- */

static void bring_up(struct netlink *nl, const char *ifname, const char *ip4, const char *ip6)
{
    struct ip_addr four = sandboxes_ip(ip4), six = sandboxes_ip(ip6);
    uint32_t index = netlink_index(nl, ifname);

    assert_int_equal(netlink_set_link(nl, index, &(struct netlink_link){ .up = true }), 0);
    assert_int_equal(netlink_set_addr(nl, index, &four, 24), 0);
    assert_int_equal(netlink_set_addr(nl, index, &six, 64), 0);
}

/* A namespace that is no sandbox: the world outside, beside the host's 192.0.2.1 and 2001:db8::1.
 */
static void make_world(void)
{
    const struct netlink_link near = { .name = "world", .mtu = 1500 };
    const struct netlink_link far = { .name = "eth0", .mtu = 1500 };
    struct netlink *nl, *inside;
    int netns, home;

    (void)snprintf(world, sizeof(world), "%s/world", sandboxes.dir);
    netns = netns_open(world, NULL);
    assert_true(netns >= 0);
    assert_int_equal(netlink_open(&nl), 0);
    assert_int_equal(netlink_add_veth(nl, &near, &far, netns), 0);
    assert_int_equal(netns_enter(netns, &home), 0);
    assert_int_equal(netlink_open(&inside), 0);
    netns_leave(home);
    bring_up(nl, "world", "192.0.2.1", "2001:db8::1");
    bring_up(inside, "eth0", WORLD4, WORLD6);
    netlink_close(inside);
    netlink_close(nl);
    (void)close(netns);
}

static void make_gateway(void)
{
    struct id id = sandboxes_id("gatewaygatewaygateway0001");
    struct overlay_attachment iface =
        sandboxes_attachment(&sandboxes.ingress_id, &id, GATEWAY4, GATEWAY6);
    struct overlay_sandbox sandbox = {
        .id = sandboxes.ingress_id, .in_host = true, .attachments = &iface, .attachment_count = 1
    };
    struct overlay_backend backend = { .network_id = sandboxes.ingress_id,
                                       .endpoint_id = id,
                                       .node_id = sandboxes.node_id,
                                       .ip4 = iface.ip4,
                                       .ip6 = iface.ip6,
                                       .gateway = true };
    struct outcome made = { 0 };

    iface.gateway = true;
    memcpy(backend.mac, iface.mac, sizeof(backend.mac));
    (void)snprintf(iface.ifname, sizeof(iface.ifname), "sh-%.8s", sandboxes.ingress_id.text);
    overlay_sandbox_create(sandboxes.overlay, &sandbox, sandboxes_on_done, &made);
    sandboxes_wait(&made);
    assert_int_equal(overlay_backend_set(sandboxes.services, &backend), 0);
}

static void attach_carol(bool create)
{
    struct overlay_attachment iface =
        sandboxes_attachment(&sandboxes.ingress_id, &sandboxes.carol_id, CAROL4, CAROL6);

    sandboxes_attach(&iface, &sandboxes.carol_id, create);
}

static void make_carol(void)
{
    struct overlay_backend carol = { .network_id = sandboxes.ingress_id,
                                     .endpoint_id = sandboxes.carol_id,
                                     .service_id = sandboxes.service_id,
                                     .node_id = sandboxes.node_id,
                                     .ip4 = sandboxes_ip(CAROL4),
                                     .ip6 = sandboxes_ip(CAROL6),
                                     .ready = true };

    overlay_mac(&sandboxes.ingress_id, &carol.ip4, 1, carol.mac);
    assert_int_equal(overlay_backend_set(sandboxes.services, &carol), 0);
    attach_carol(true);
}

static int set_up(void **state)
{
    int rc = sandboxes_set_up(state);

    if (sandboxes.is_ready) {
        make_world();
        make_gateway();
        make_carol();
    }
    return rc;
}

/* The port of "web" leads to carol when it returns. */
static void publish(uint8_t protocol)
{
    const struct overlay_published port = { .protocol = protocol,
                                            .published_port = SANDBOXES_PORT,
                                            .target_port = SANDBOXES_PORT };
    struct overlay_service web = { .network_id = sandboxes.ingress_id,
                                   .service_id = sandboxes.service_id,
                                   .name = "web",
                                   .ports = &port,
                                   .port_count = 1 };

    assert_int_equal(overlay_service_set(sandboxes.services, &web), 0);
    overlay_services_settle(sandboxes.services);
    (void)uv_run(&sandboxes.loop, UV_RUN_NOWAIT); /* hands the host's rules to the worker .. */
    attach_carol(false);                          /* .. which does this after them */
}

/* A way out of its own, whose address an unconnected socket would answer from. */
static void give_a_way_out(const struct id *sandbox)
{
    const struct netlink_link near = { .name = "out0", .mtu = 1500 };
    const struct netlink_link far = { .name = "out1", .mtu = 1500 };
    const struct netlink_link up = { .up = true };
    const struct ip_prefix everywhere = { 0 };
    static const char *const addresses[][2] = { { "10.99.0.2", "10.99.0.1" },
                                                { "fd99::2", "fd99::1" } };
    int netns = sandboxes_open_netns(sandbox), home;
    struct netlink *nl;

    assert_int_equal(netns_enter(netns, &home), 0);
    assert_int_equal(netlink_open(&nl), 0);
    netns_leave(home);
    assert_int_equal(netlink_add_veth(nl, &near, &far, netns), 0);
    assert_int_equal(netlink_set_link(nl, netlink_index(nl, "out0"), &up), 0);
    assert_int_equal(netlink_set_link(nl, netlink_index(nl, "out1"), &up), 0);
    for (size_t i = 0; i < 2; i++) {
        struct ip_addr own = sandboxes_ip(addresses[i][0]), gateway = sandboxes_ip(addresses[i][1]);
        uint32_t out = netlink_index(nl, "out0");

        assert_int_equal(netlink_set_addr(nl, out, &own, i == 0 ? 24 : 64), 0);
        assert_int_equal(netlink_set_route(nl, &everywhere, &gateway, out), 0);
    }
    netlink_close(nl);
    (void)close(netns);
}

/* --- Tests ----------------------------------------------------------------------------------- */

/* `seen`: the address that carol sees; NULL = the connection must fail. */
static void check(struct client c, const char *seen)
{
    sandboxes_run(&c);
    if (seen == NULL) {
        assert_int_not_equal(c.err, 0);
        return;
    }
    if (c.err != 0)
        fail_msg("%s %s: %s", c.netns[0] == '\0' ? "from the host to" : "to", c.address,
                 strerror(c.err));
    assert_string_equal(c.peer_saw, seen);
}

/* From the world, and from the host itself by every address that a user would try. */
static void check_all(bool over_udp)
{
    static const struct {
        const char *to, *seen;
        bool from_world;
    } rows[] = {
        { "192.0.2.1", WORLD4, true },    { "2001:db8::1", WORLD6, true },
        { "127.0.0.1", GATEWAY4, false }, { "::1", GATEWAY6, false },
        { "192.0.2.1", GATEWAY4, false }, { "2001:db8::1", GATEWAY6, false },
    };

    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct client c = { .over_udp = over_udp };

        (void)snprintf(c.address, sizeof(c.address), "%s", rows[i].to);
        if (rows[i].from_world)
            memcpy(c.netns, world, sizeof(world));
        check(c, rows[i].seen);
    }
}

TEST(test_published_port_leads_to_a_backend_that_sees_the_client)
{
    struct server server;

    sandboxes_need();
    publish(IPPROTO_TCP);
    sandboxes_serve(&server, &sandboxes.carol_id, SOCK_STREAM);
    check_all(false);
    sandboxes_stop(&server);
}

/* A container on the network reaches neither the host through its interface, nor what is behind it. */
TEST(test_the_interface_is_no_way_into_the_host)
{
    static const char *const to[] = { GATEWAY4, GATEWAY6 };
    struct server server;

    sandboxes_need();
    publish(IPPROTO_TCP);
    sandboxes_serve(&server, &sandboxes.carol_id, SOCK_STREAM);
    for (size_t i = 0; i < 2; i++) {
        struct client intruder = { .limit_s = 1 };

        (void)snprintf(intruder.address, sizeof(intruder.address), "%s", to[i]);
        overlay_sandbox_netns(sandboxes.overlay, &sandboxes.carol_id, intruder.netns);
        check(intruder, NULL);
    }
    sandboxes_stop(&server);
}

TEST(test_published_udp_port_keeps_the_client_s_address_too)
{
    struct server server;

    sandboxes_need();
    publish(IPPROTO_UDP);
    sandboxes_serve(&server, &sandboxes.carol_id, SOCK_DGRAM);
    check_all(true);
    give_a_way_out(&sandboxes.carol_id);
    check_all(true);
    sandboxes_stop(&server);
}

static int change_table(void (*change)(struct nft_batch *b, const char *name), const char *name)
{
    struct nft_batch b;
    int rc;

    nft_batch_begin(&b, INGRESS_TABLE, 4096);
    change(&b, name);
    assert_int_equal(nft_batch_end(&b), 0);
    rc = nft_send(&b);
    nft_batch_deinit(&b);
    return rc;
}

TEST(test_a_change_keeps_the_table_and_restores_a_missing_one)
{
    struct server server;

    sandboxes_need();
    sandboxes_serve(&server, &sandboxes.carol_id, SOCK_STREAM);
    publish(IPPROTO_UDP);
    assert_int_equal(change_table(nft_chain_declare, "marker"), 0);
    publish(IPPROTO_TCP);
    assert_int_equal(change_table(nft_chain_flush, "marker"), 0);
    check_all(/*over_udp=*/false);
    publish(IPPROTO_UDP);
    check((struct client){ .address = "127.0.0.1" }, NULL);
    assert_int_equal(change_table(nft_table_remove, INGRESS_TABLE), 0);
    publish(IPPROTO_TCP);
    check_all(/*over_udp=*/false);
    sandboxes_stop(&server);
}

/* Whether a shell command succeeds in a sandbox; NULL: in the host. */
static bool succeeds(const struct id *sandbox, const char *command)
{
    int netns = sandbox == NULL ? -1 : sandboxes_open_netns(sandbox), home = -1, status;

    if (netns >= 0)
        assert_int_equal(netns_enter(netns, &home), 0);
    status = system(command); /* NOLINT(cert-env33-c): fixed commands */
    if (netns >= 0) {
        netns_leave(home);
        (void)close(netns);
    }
    return status == 0;
}

/* A reconciliation passes over a sandbox whose last one has not been reported yet. */
static bool is_repaired(const struct id *sandbox, const char *command)
{
    overlay_reconcile(sandboxes.overlay);
    return succeeds(sandbox, command);
}

#define GATEWAY_ROUTE4 "ip -4 route show table all | grep '^default via " GATEWAY4 " '"
#define GATEWAY_ROUTE6 "ip -6 route show table all | grep '^default via " GATEWAY6 " '"

/* No repair that is under way comes between the two commands. */
static void take_away(const struct id *sandbox, const char *remove, const char *is_there)
{
    bool is_gone;

    work_pools_pause(sandboxes.overlay->worker);
    work_pools_pause(sandboxes.services->worker);
    is_gone = succeeds(sandbox, remove) && !succeeds(sandbox, is_there);
    assert_int_equal(work_pools_resume(sandboxes.overlay->worker), 0);
    assert_int_equal(work_pools_resume(sandboxes.services->worker), 0);
    assert_true(is_gone);
}

TEST(test_rules_and_routes_that_were_removed_come_back)
{
    static const struct {
        const struct id *sandbox;
        const char *remove, *is_there;
    } rows[] = {
        { NULL, "ip route del 10.78.0.0/24", "ip route | grep -q ^10.78.0.0/24" },
        { NULL, "ip -6 route del fd78::/64", "ip -6 route | grep -q ^fd78::/64" },
        { NULL, "nft flush table inet " INGRESS_TABLE,
          "nft list table inet " INGRESS_TABLE " | grep -q dnat" },
        { &sandboxes.carol_id, "ip route del 10.78.0.0/24", "ip route | grep -q ^10.78.0.0/24" },
        { &sandboxes.carol_id, "ip rule del priority 5380", "ip rule | grep -q ^5380" },
        { &sandboxes.carol_id, "ip -6 rule del priority 40000", "ip -6 rule | grep -q ^40000" },
        { &sandboxes.carol_id, "ip -4 route del $(" GATEWAY_ROUTE4 ")", GATEWAY_ROUTE4 },
        { &sandboxes.carol_id, "ip -6 route del $(" GATEWAY_ROUTE6 ")", GATEWAY_ROUTE6 },
        { &sandboxes.carol_id, "nft flush table inet " SERVICES_MARKS_TABLE,
          "nft list table inet " SERVICES_MARKS_TABLE " | grep -q 'mark set'" },
        { &sandboxes.carol_id, "nft flush table inet " VIP_TABLE,
          "nft list table inet " VIP_TABLE " | grep -q 127.0.0.11" },
    };
    struct server server;

    sandboxes_need();
    sandboxes_serve(&server, &sandboxes.carol_id, SOCK_STREAM);
    publish(IPPROTO_TCP);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        print_message("%s\n", rows[i].remove);
        assert_true(succeeds(rows[i].sandbox, rows[i].is_there));
        take_away(rows[i].sandbox, rows[i].remove, rows[i].is_there);
        services_check(sandboxes.services);
        LOOP_UNTIL(&sandboxes.loop, 20, is_repaired(rows[i].sandbox, rows[i].is_there));
    }
    check_all(/*over_udp=*/false);
    sandboxes_stop(&server);
}

static void check_carol(void)
{
    const struct rule_target *carol =
        map_get(&sandboxes.services->targets, id_slice(&sandboxes.carol_id));

    services_check(sandboxes.services);
    LOOP_UNTIL(&sandboxes.loop, 20, !carol->is_check_due && carol->pending == 0);
}

/* A route that is written again loses its MTU. */
TEST(test_a_check_writes_no_route_while_none_is_missing)
{
    sandboxes_need();
    publish(IPPROTO_TCP);
    check_carol();
    assert_true(succeeds(&sandboxes.carol_id, "ip route change $(" GATEWAY_ROUTE4 ") mtu 1400"));
    check_carol();
    assert_true(succeeds(&sandboxes.carol_id, GATEWAY_ROUTE4 " | grep -q 'mtu 1400'"));
}

TEST(test_network_rules_leave_published_ports_open_and_come_back)
{
    static const char is_there[] = "nft list table inet " ALLOW_TABLE " | grep -q 'goto refusing'";
    const struct overlay_open_port port = { .protocol = IPPROTO_TCP, .port = SANDBOXES_PORT };
    const struct overlay_allow allow = { .mode = OVERLAY_ENFORCE, .ports = &port, .port_count = 1 };
    const struct id *carol = &sandboxes.carol_id;
    struct server server;

    sandboxes_need();
    sandboxes_serve(&server, carol, SOCK_STREAM);
    publish(IPPROTO_TCP);
    assert_int_equal(overlay_services_allow(sandboxes.services, carol, &allow), 0);
    check_carol();
    assert_true(succeeds(carol, is_there));
    take_away(carol, "nft flush table inet " ALLOW_TABLE, is_there);
    check_carol();
    assert_true(succeeds(carol, is_there));
    check_all(/*over_udp=*/false);
    assert_int_equal(overlay_services_allow(sandboxes.services, carol, NULL), 0);
    check_carol();
    assert_false(succeeds(carol, is_there));
    sandboxes_stop(&server);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_published_port_leads_to_a_backend_that_sees_the_client),
        cmocka_unit_test(test_the_interface_is_no_way_into_the_host),
        cmocka_unit_test(test_published_udp_port_keeps_the_client_s_address_too),
        cmocka_unit_test(test_a_change_keeps_the_table_and_restores_a_missing_one),
        cmocka_unit_test(test_rules_and_routes_that_were_removed_come_back),
        cmocka_unit_test(test_a_check_writes_no_route_while_none_is_missing),
        cmocka_unit_test(test_network_rules_leave_published_ports_open_and_come_back),
    };

    return cmocka_run_group_tests_name("published", tests, set_up, sandboxes_tear_down);
}
