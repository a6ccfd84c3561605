/* Names and virtual IPs in real sandboxes of one host. */
#include <stdio.h>
#include <string.h>

#include <arpa/inet.h>
#include <errno.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/units.h"
#include "overlaynet/kernel/netns.h"
#include "overlaynet/kernel/nft.h"
#include "overlaynet/rules/vip.h"
#include "support_sandboxes.h"
#include "support_services.h"
#include "tests/support/unit.h"

static void attach(const struct id *id, const char *ip, bool create)
{
    struct overlay_attachment iface = sandboxes_attachment(&sandboxes.network_id, id, ip, NULL);

    sandboxes_attach(&iface, id, create);
}

static void state_bob(bool ready)
{
    struct overlay_backend backend = { .network_id = sandboxes.network_id,
                                       .endpoint_id = sandboxes.bob_id,
                                       .service_id = sandboxes.service_id,
                                       .node_id = sandboxes.node_id,
                                       .ip4 = sandboxes_ip("10.77.0.3"),
                                       .slot = 1,
                                       .task_name = "web.1.bob",
                                       .ready = ready };

    assert_int_equal(overlay_backend_set(sandboxes.services, &backend), 0);
}

/* The host's resolver: every name is 203.0.113.7. Ends with a datagram that is no query. */
static int upstream_fd;

static void be_upstream(void *arg)
{
    static const uint8_t answer[] = { 0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4, 203, 0, 113, 7 };
    struct sockaddr_in from;
    socklen_t len = sizeof(from);
    uint8_t m[512];
    ssize_t n;

    (void)arg;
    while ((n = recvfrom(upstream_fd, m, sizeof(m) - sizeof(answer), 0, (struct sockaddr *)&from,
                         &len)) > 12) {
        m[2] |= 0x80;
        m[7] = 1;
        m[11] = 0;
        memcpy(m + n, answer, sizeof(answer));
        IGNORE(sendto(upstream_fd, m, (size_t)n + sizeof(answer), 0, (const struct sockaddr *)&from,
                      len));
    }
}

TEST(test_name_leads_through_the_virtual_ip_to_a_ready_backend)
{
    struct overlay_service web = { .network_id = sandboxes.network_id,
                                   .service_id = sandboxes.service_id,
                                   .name = "web" };
    struct client client = { .name = "web" }, itself = { .name = "WEB" };
    struct client over_tcp = { .name = "web", .over_tcp = true }, refused = { .name = "web" };
    struct server server;

    sandboxes_need();
    web.vip = sandboxes_ip("10.77.0.100");
    attach(&sandboxes.alice_id, "10.77.0.2", true);
    attach(&sandboxes.bob_id, "10.77.0.3", true);
    assert_int_equal(overlay_service_set(sandboxes.services, &web), 0);
    state_bob(true);
    sandboxes_serve(&server, &sandboxes.bob_id, SOCK_STREAM);
    attach(&sandboxes.alice_id, "10.77.0.2", false); /* done when the rules are there */
    attach(&sandboxes.bob_id, "10.77.0.3", false);

    sandboxes_run_in(&client, &sandboxes.alice_id);
    assert_string_equal(client.address, "10.77.0.100");
    assert_int_equal(client.err, 0);
    assert_string_equal(client.peer_saw, "10.77.0.2"); /* nothing in the path changes the source */
    sandboxes_run_in(&itself, &sandboxes.bob_id);      /* a backend reaches its own service */
    assert_int_equal(itself.err, 0);

    sandboxes_run_in(&over_tcp, &sandboxes.alice_id);
    assert_int_equal(over_tcp.err, 0);

    state_bob(false);
    attach(&sandboxes.alice_id, "10.77.0.2", false);
    sandboxes_run_in(&refused, &sandboxes.alice_id);
    assert_int_equal(refused.err, ECONNREFUSED);

    sandboxes_stop(&server);
}

/* Connects from alice to the virtual IP until it ends so, at most 10 s. */
static int connect_until(int err)
{
    uint64_t end = uv_hrtime() + 10 * NS_PER_S;
    struct client c;

    do {
        c = (struct client){ .address = "10.77.0.100" };
        sandboxes_run_in(&c, &sandboxes.alice_id);
    } while (c.err != err && uv_hrtime() < end);
    return c.err;
}

static void take_rules_away(const struct id *sandbox)
{
    int netns = sandboxes_open_netns(sandbox), home;
    struct nft_batch b;

    nft_batch_begin(&b, VIP_TABLE, 4096);
    nft_table_remove(&b, VIP_TABLE);
    assert_int_equal(nft_batch_end(&b), 0);
    assert_int_equal(netns_enter(netns, &home), 0);
    assert_int_equal(nft_send(&b), 0);
    netns_leave(home);
    (void)close(netns);
    nft_batch_deinit(&b);
}

/* The number of the last transaction, as nf_tables counts them in each namespace. */
static uint32_t generation_in(const struct id *sandbox)
{
    const struct {
        struct nlmsghdr h;
        struct nfgenmsg g;
    } ask = { .h = { .nlmsg_len = sizeof(ask),
                     .nlmsg_type = NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETGEN,
                     .nlmsg_flags = NLM_F_REQUEST } };
    int netns = sandboxes_open_netns(sandbox), home, fd;
    uint8_t answer[512] = { 0 };

    assert_int_equal(netns_enter(netns, &home), 0);
    fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER);
    netns_leave(home);
    (void)close(netns);
    assert_int_equal(send(fd, &ask, sizeof(ask), 0), sizeof(ask));
    assert_true(recv(fd, answer, sizeof(answer), 0) > 28);
    (void)close(fd);
    /* The first attribute is NFTA_GEN_ID, in network order. */
    return (uint32_t)answer[24] << 24 | (uint32_t)answer[25] << 16 | (uint32_t)answer[26] << 8 |
           answer[27];
}

/* Goes on where the test above ended: the rules are there, and bob is not ready. */
TEST(test_changes_reach_rules_that_are_there_and_repair_those_that_are_not)
{
    struct server server;

    sandboxes_need();
    sandboxes_serve(&server, &sandboxes.bob_id, SOCK_STREAM);
    state_bob(true);
    assert_int_equal(connect_until(0), 0);
    state_bob(false);
    assert_int_equal(connect_until(ECONNREFUSED), ECONNREFUSED);
    take_rules_away(&sandboxes.alice_id);
    state_bob(true);
    assert_int_equal(connect_until(0), 0);

    state_bob(false);
    sandboxes_stop(&server);
}

static int connect_from_alice(int type)
{
    struct sockaddr_in to = { .sin_family = AF_INET, .sin_port = htons(SANDBOXES_PORT) };
    const struct timeval limit = { .tv_sec = 10 };
    int netns = sandboxes_open_netns(&sandboxes.alice_id), home, fd;

    assert_int_equal(netns_enter(netns, &home), 0);
    fd = socket(AF_INET, type | SOCK_CLOEXEC, 0);
    netns_leave(home);
    (void)close(netns);
    (void)inet_pton(AF_INET, "10.77.0.100", &to.sin_addr);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)), 0);
    assert_int_equal(connect(fd, (const struct sockaddr *)&to, sizeof(to)), 0);
    return fd;
}

static int bind_in_bob(int type)
{
    const struct sockaddr_in at = { .sin_family = AF_INET, .sin_port = htons(SANDBOXES_PORT) };
    int netns = sandboxes_open_netns(&sandboxes.bob_id), home, fd, on = 1;

    assert_int_equal(netns_enter(netns, &home), 0);
    fd = socket(AF_INET, type | SOCK_CLOEXEC, 0);
    netns_leave(home);
    (void)close(netns);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)), 0);
    assert_int_equal(bind(fd, (const struct sockaddr *)&at, sizeof(at)), 0);
    return fd;
}

static void on_applied(void *ctx)
{
    sandboxes_on_done(ctx, 0, "");
}

static void wait_until_applied(void)
{
    struct outcome applied = { 0 };

    overlay_services_when_applied(sandboxes.services, on_applied, &applied);
    sandboxes_wait(&applied);
}

TEST(test_udp_leaves_a_backend_that_drains_and_tcp_one_that_is_gone)
{
    struct overlay_service web = { .network_id = sandboxes.network_id,
                                   .service_id = sandboxes.service_id,
                                   .name = "web" };
    int listener, sink, tcp, udp, served;
    char byte;

    sandboxes_need();
    listener = bind_in_bob(SOCK_STREAM);
    sink = bind_in_bob(SOCK_DGRAM);
    assert_int_equal(listen(listener, 1), 0);
    state_bob(true);
    attach(&sandboxes.alice_id, "10.77.0.2", false);
    tcp = connect_from_alice(SOCK_STREAM);
    udp = connect_from_alice(SOCK_DGRAM);
    served = accept(listener, NULL, NULL);
    assert_int_equal(send(udp, "a", 1, 0), 1);
    assert_int_equal(recv(sink, &byte, 1, 0), 1);

    state_bob(false);
    wait_until_applied();
    assert_int_equal(send(udp, "b", 1, 0), -1); /* there is no other backend */
    assert_int_equal(send(served, "c", 1, 0), 1);
    assert_int_equal(recv(tcp, &byte, 1, 0), 1);

    /* The service has left the network, and its old task is still stopping. */
    overlay_service_remove(sandboxes.services, &sandboxes.network_id, &sandboxes.service_id);
    attach(&sandboxes.alice_id, "10.77.0.2", false);
    assert_int_equal(send(served, "c", 1, 0), 1);
    assert_int_equal(recv(tcp, &byte, 1, 0), 1);
    web.vip = sandboxes_ip("10.77.0.100");
    assert_int_equal(overlay_service_set(sandboxes.services, &web), 0);

    overlay_backend_remove(sandboxes.services, &sandboxes.network_id, &sandboxes.bob_id);
    wait_until_applied();
    assert_int_equal(send(tcp, "d", 1, 0), 1);
    assert_int_equal(recv(tcp, &byte, 1, 0) < 0 ? errno : 0, ECONNRESET);

    state_bob(false);
    (void)close(tcp);
    (void)close(udp);
    (void)close(served);
    (void)close(sink);
    (void)close(listener);
}

/* The whole table if `before` is NULL. */
static void send_plan(const struct vip_plan *before, const struct vip_plan *plan)
{
    struct nft_batch b;

    nft_batch_begin(&b, "plan", 1 << 20);
    if (before == NULL) {
        nft_table_remove(&b, "plan");
        vip_write_table(plan, &(struct vip_ports){ 1, 1 }, true, &b);
    } else {
        vip_write_changes(before, plan, &b);
    }
    assert_int_equal(nft_batch_end(&b), 0);
    assert_int_equal(nft_send(&b), 0);
    nft_batch_deinit(&b);
}

/* The kernel refuses to delete an element that is not there, and to add one that it has with another
 * value. */
TEST(test_differences_leave_the_plan_s_elements_in_the_maps)
{
    const struct id networks[] = { services_id("blue"), services_id("red") };
    const struct vip_plan none = { .slots = VIP_SLOTS_MIN };
    struct vip_plan before = { 0 }, plan;
    struct services_table table;

    sandboxes_need();
    services_make(&table);
    for (unsigned i = 0; i < 24; i++) { /* "secret" goes back and forth between idle and served */
        services_add_backend(&table, "blue", "web", 10 + i * 3 % 7, i / 7 % 2 == 0);
        services_add_backend(&table, "red", "secret", 50 + i / 2, i % 2 == 0);
        assert_int_equal(
            vip_plan_make(&table, &(struct id){ 0 }, networks, 2, UINT32_MAX / 3, &before, &plan),
            0);
        assert_int_equal(plan.served_count, 2 - i % 2);
        send_plan(i == 0 ? NULL : &before, &plan);
        if (i % 3 == 0)
            send_plan(&plan, &none);
        send_plan(&none, &plan);
        vip_plan_deinit(&before);
        before = plan;
    }
    assert_int_equal(nft_load("delete table inet plan", &(struct errmsg){ "" }), 0);
    vip_plan_deinit(&plan);
    services_table_deinit(&table);
}

/* In each sandbox, nf_tables counts its transactions. */
TEST(test_many_changes_are_few_transactions)
{
    uint32_t before, after;
    uint64_t end;

    sandboxes_need();
    assert_int_equal(connect_until(ECONNREFUSED), ECONNREFUSED);
    before = generation_in(&sandboxes.alice_id);
    end = uv_hrtime() + NS_PER_S / 2;
    for (int i = 0; uv_hrtime() < end; i++) { /* each in a turn of its own */
        state_bob(i % 2 == 0);
        (void)uv_run(&sandboxes.loop, UV_RUN_NOWAIT);
    }
    attach(&sandboxes.alice_id, "10.77.0.2", false); /* done when all of them are */
    after = generation_in(&sandboxes.alice_id);
    assert_in_range(after - before, 1, 5);
}

TEST(test_other_names_are_asked_of_the_host_s_resolver)
{
    struct sockaddr_in addr = { .sin_family = AF_INET, .sin_port = htons(53) };
    struct client found = { .name = "example" }, silence = { .name = "example" };
    uv_thread_t upstream;

    sandboxes_need();
    (void)inet_pton(AF_INET, "127.0.0.1", &addr.sin_addr);
    upstream_fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(upstream_fd, (const struct sockaddr *)&addr, sizeof(addr)), 0);
    assert_int_equal(uv_thread_create(&upstream, be_upstream, NULL), 0);
    sandboxes_run_in(&found, &sandboxes.alice_id);
    assert_int_equal(found.rcode, 0);
    assert_string_equal(found.address, "203.0.113.7");

    assert_int_equal(sendto(upstream_fd, "end", 3, 0, (const struct sockaddr *)&addr, sizeof(addr)),
                     3);
    assert_int_equal(uv_thread_join(&upstream), 0);
    (void)close(upstream_fd);
    sandboxes_run_in(&silence, &sandboxes.alice_id); /* nobody is there any more */
    assert_int_equal(silence.rcode, 2);
}

/* A socket for be_upstream() at port 53 of a sandbox. */
static void open_upstream_in(const struct id *sandbox, struct sockaddr_in *addr)
{
    int netns = sandboxes_open_netns(sandbox), home;

    assert_int_equal(netns_enter(netns, &home), 0);
    upstream_fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    netns_leave(home);
    (void)close(netns);
    assert_int_equal(bind(upstream_fd, (const struct sockaddr *)addr, sizeof(*addr)), 0);
}

/* A name server that only containers reach: one of them is it. */
TEST(test_name_servers_of_a_container_are_asked_from_inside)
{
    struct sockaddr_in addr = { .sin_family = AF_INET, .sin_port = htons(53) };
    struct overlay_attachment iface =
        sandboxes_attachment(&sandboxes.network_id, &sandboxes.carol_id, "10.77.0.4", NULL);
    const struct ip_addr servers[] = { sandboxes_ip(OVERLAY_RESOLVER_ADDRESS),
                                       sandboxes_ip("10.77.0.3") };
    struct overlay_sandbox carol = { .id = sandboxes.carol_id,
                                     .attachments = &iface,
                                     .attachment_count = 1,
                                     .name_servers = servers,
                                     .name_server_count = ARRAY_LEN(servers) };
    struct client found = { .name = "example" }, over_tcp = { .name = "example", .over_tcp = true };
    struct client service = { .name = "web" };
    struct outcome made = { 0 }, attached = { 0 };
    uv_thread_t upstream;

    sandboxes_need();
    (void)inet_pton(AF_INET, "10.77.0.3", &addr.sin_addr);
    open_upstream_in(&sandboxes.bob_id, &addr);
    assert_int_equal(uv_thread_create(&upstream, be_upstream, NULL), 0);
    overlay_sandbox_create(sandboxes.overlay, &carol, sandboxes_on_done, &made);
    sandboxes_wait(&made);
    overlay_services_attach(sandboxes.services, &carol, NULL, sandboxes_on_done, &attached);
    sandboxes_wait(&attached);

    sandboxes_run_in(&found, &sandboxes.carol_id);
    assert_string_equal(found.address, "203.0.113.7");
    sandboxes_run_in(&over_tcp, &sandboxes.carol_id);
    assert_string_equal(over_tcp.address, "203.0.113.7");
    sandboxes_run_in(&service, &sandboxes.carol_id);
    assert_string_equal(service.address, "10.77.0.100");

    overlay_services_detach(sandboxes.services, &sandboxes.carol_id);
    assert_int_equal(shutdown(upstream_fd, SHUT_RDWR) < 0 ? errno : 0,
                     ENOTCONN); /* ends recvfrom */
    assert_int_equal(uv_thread_join(&upstream), 0);
    (void)close(upstream_fd);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_name_leads_through_the_virtual_ip_to_a_ready_backend),
        cmocka_unit_test(test_changes_reach_rules_that_are_there_and_repair_those_that_are_not),
        cmocka_unit_test(test_differences_leave_the_plan_s_elements_in_the_maps),
        cmocka_unit_test(test_many_changes_are_few_transactions),
        cmocka_unit_test(test_other_names_are_asked_of_the_host_s_resolver),
        cmocka_unit_test(test_name_servers_of_a_container_are_asked_from_inside),
        cmocka_unit_test(test_udp_leaves_a_backend_that_drains_and_tcp_one_that_is_gone),
    };

    return cmocka_run_group_tests_name("services", tests, sandboxes_set_up, sandboxes_tear_down);
}
