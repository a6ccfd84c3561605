/* Addresses behind a NAT: of a peer, and of this node. Nothing is sent. */
#include "overlaynet/control/overlay_impl.h"
#include "tests/support/unit.h"

enum { DATA_PORT = 7947, LINK_PORT = 2377 };

static uv_loop_t loop;
static struct overlay overlay;
static struct peer peer;
static struct peer_path path;
static const struct ip_addr inner = { .len = IP4_LEN, .bytes = { 172, 31, 0, 2 } };
static const struct ip_addr outer = { .len = IP4_LEN, .bytes = { 203, 0, 113, 7 } };

/* The peer advertises `inner`, and only the link carries its traffic. */
static int set_up(UNUSED void **state)
{
    memset(&overlay, 0, sizeof(overlay));
    overlay.loop = &loop;
    overlay.link_port = LINK_PORT;
    overlay.local_addrs_until = MONO_NEVER; /* the host's interfaces are not read */
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(uv_timer_init(&loop, &overlay.timer), 0);
    heap_init(&overlay.timers);
    map_init(&overlay.peers, &overlay.seed, 1);

    memset(&peer, 0, sizeof(peer));
    peer.fabric.node_id = (struct id){ "manager" };
    peer.fabric.session.addrs[0] = (struct ip_endpoint){ inner, DATA_PORT };
    peer.fabric.session.addr_count = 1;
    peer.link_port = LINK_PORT;
    peer.route.kind = PATH_LINK;
    peer.path = &path;
    path_start(&path, &peer.route, 1, /*leads=*/true, 0);
    return map_set(&overlay.peers, id_slice(&peer.fabric.node_id), &peer);
}

static int tear_down(UNUSED void **state)
{
    map_deinit(&overlay.peers);
    uv_close((uv_handle_t *)&overlay.timer, NULL);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    return uv_loop_close(&loop);
}

static bool is_tried(struct ip_addr host, uint16_t port)
{
    const struct path_route route = {
        .kind = PATH_DIRECT, .address = { .at = { host, port }, .is_link_port = port == LINK_PORT }
    };

    for (size_t i = 0; i < PATH_ROUTES_MAX; i++)
        if (path_route_equal(&path.candidates[i].route, &route))
            return path.candidates[i].is_asked;
    return false;
}

TEST(test_both_ports_are_tried_where_the_link_answers)
{
    overlay_peer_suggest(&overlay, &peer.fabric.node_id, &inner); /* starts no pause */
    overlay_peer_suggest(&overlay, &peer.fabric.node_id, &outer);
    assert_true(is_tried(outer, DATA_PORT));
    assert_true(is_tried(outer, LINK_PORT));
    assert_int_not_equal(peer.suggest_at, 0);
}

TEST(test_nothing_is_tried_during_the_pause)
{
    peer.suggest_at = MONO_NEVER;
    overlay_peer_suggest(&overlay, &peer.fabric.node_id, &outer);
    assert_false(is_tried(outer, DATA_PORT));
}

TEST(test_traffic_stays_in_the_network_that_the_user_chose)
{
    overlay.hides_addresses = true;
    overlay_peer_suggest(&overlay, &peer.fabric.node_id, &outer);
    assert_false(is_tried(outer, DATA_PORT));
}

/* Else doctor would keep quiet when the interface loses the address. */
TEST(test_only_an_address_that_no_interface_has_counts_as_a_nats)
{
    overlay.local_addrs[overlay.local_addr_count++] = inner;
    overlay_note_seen(&overlay, &(struct path_address){ .at = { inner, DATA_PORT } });
    assert_false(overlay_is_seen_at(&overlay, &inner));
    assert_false(overlay_is_seen_at(&overlay, &outer));
    overlay_note_seen(&overlay, &(struct path_address){ .at = { outer, DATA_PORT } });
    assert_true(overlay_is_seen_at(&overlay, &outer));
}

TEST(test_a_node_that_hides_its_addresses_reads_them_but_offers_none)
{
    struct path_address offered[PATH_ADDRESSES_MAX];

    overlay.hides_addresses = true;
    overlay.cfg.bind.port = DATA_PORT;
    overlay.local_addrs_until = 0;
    overlay_note_seen(&overlay, &(struct path_address){ .at = { outer, DATA_PORT } });
    assert_int_not_equal(overlay.local_addrs_until, 0);
    overlay.local_addrs[0] = inner;
    overlay.local_addr_count = 1;
    assert_int_equal(overlay_own_addresses(&overlay, offered), 1);
    assert_true(ip_equal(&offered[0].at.addr, &outer));
}

#define WITH_PEER(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_PEER(test_both_ports_are_tried_where_the_link_answers),
        WITH_PEER(test_nothing_is_tried_during_the_pause),
        WITH_PEER(test_traffic_stays_in_the_network_that_the_user_chose),
        WITH_PEER(test_only_an_address_that_no_interface_has_counts_as_a_nats),
        WITH_PEER(test_a_node_that_hides_its_addresses_reads_them_but_offers_none),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
