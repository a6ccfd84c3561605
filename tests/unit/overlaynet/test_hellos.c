/* Which handshakes are sent by way of other nodes. */
#include "overlaynet/control/overlay_impl.h"
#include "tests/support/unit.h"

static struct overlay overlay;
static struct peer peers[OVERLAY_MESH_PEERS_MAX + 1];

static void carry(void *count, UNUSED const struct id *to, UNUSED struct slice packet,
                  UNUSED bool is_route)
{
    ++*(unsigned *)count;
}

/* Of the second to the fifth attempt. Relays get the same ones as the links. */
static unsigned hellos_around(size_t peer_count, bool is_down)
{
    unsigned count = 0;

    overlay.cfg.carry = carry;
    overlay.cfg.event_ctx = &count;
    map_init(&overlay.peers, &overlay.seed, ARRAY_LEN(peers));
    for (size_t i = 0; i < peer_count; i++)
        assert_int_equal(map_set_u64(&overlay.peers, i, &peers[i]), 0);
    peers[0].is_down = is_down;
    for (unsigned attempt = 2; attempt <= 5; attempt++) {
        peers[0].fabric.session.attempts = attempt;
        overlay_path_send_hello(&overlay, &peers[0], slice_of_str("hello"));
    }
    map_deinit(&overlay.peers);
    overlay.cfg.event_ctx = NULL;
    return count;
}

TEST(test_a_large_cluster_asks_no_relay_for_a_node_that_is_down)
{
    assert_int_equal(hellos_around(OVERLAY_MESH_PEERS_MAX + 1, /*is_down=*/false), 2);
    assert_int_equal(hellos_around(OVERLAY_MESH_PEERS_MAX, /*is_down=*/true), 2);
    assert_int_equal(hellos_around(OVERLAY_MESH_PEERS_MAX + 1, /*is_down=*/true), 0);
}

static void add_silent_peer(size_t i)
{
    void *old = NULL;

    peers[i] = (struct peer){ .fabric.is_stated = true, .key_number = i + 1 };
    assert_int_equal(map_set_u64(&overlay.peers, i, &peers[i]), 0);
    assert_int_equal(table_set(&overlay.fabric.key_ids, i + 1, &peers[i].fabric, &old), 0);
}

enum need { IDLE, SENDS, JUST_CUT, LONG_CUT };

/* With how many other nodes two HELLOs by way of relays begin a session. */
static unsigned new_relays(size_t peer_count, enum need need)
{
    unsigned count = 0;

    overlay = (struct overlay){ .is_closing = true }; /* so its timer is only ever stopped */
    assert_int_equal(uv_timer_init(uv_default_loop(), &overlay.timer), 0);
    heap_init(&overlay.timers);
    reclaim_init(&overlay.fabric.reclaim);
    table_init(&overlay.fabric.key_ids, &overlay.fabric.reclaim);
    map_init(&overlay.peers, &overlay.seed, ARRAY_LEN(peers));
    for (size_t i = 0; i < peer_count; i++)
        add_silent_peer(i);
    peers[0].needed_until = need == SENDS ? MONO_NEVER : 0;
    peers[0].is_cut = need == JUST_CUT || need == LONG_CUT;
    peers[0].failing_since = need == LONG_CUT ? 1 : uv_hrtime();
    peers[0].shared = 1;
    for (unsigned attempt = 2; attempt <= 4; attempt += 2) {
        peers[0].fabric.session.attempts = attempt;
        overlay_path_send_hello(&overlay, &peers[0], slice_of_str("hello"));
    }
    for (size_t i = 0; i < peer_count; i++)
        count += peers[i].fabric.session.is_wanted;
    map_deinit(&overlay.peers);
    table_deinit(&overlay.fabric.key_ids);
    reclaim_deinit(&overlay.fabric.reclaim);
    uv_close((uv_handle_t *)&overlay.timer, NULL);
    assert_int_equal(uv_run(uv_default_loop(), UV_RUN_DEFAULT), 0);
    return count;
}

TEST(test_a_large_cluster_pauses_between_new_relays)
{
    assert_int_equal(new_relays(OVERLAY_MESH_PEERS_MAX, SENDS), 2 * OVERLAY_RELAYS_TRIED);
    assert_int_equal(new_relays(OVERLAY_MESH_PEERS_MAX + 1, SENDS), OVERLAY_RELAYS_TRIED);
}

TEST(test_a_large_cluster_asks_relays_only_for_its_own_frames_or_a_long_cut)
{
    assert_int_equal(new_relays(OVERLAY_MESH_PEERS_MAX, IDLE), 2 * OVERLAY_RELAYS_TRIED);
    assert_int_equal(new_relays(OVERLAY_MESH_PEERS_MAX + 1, IDLE), 0);
    assert_int_equal(new_relays(OVERLAY_MESH_PEERS_MAX + 1, JUST_CUT), 0);
    assert_int_equal(new_relays(OVERLAY_MESH_PEERS_MAX + 1, LONG_CUT), OVERLAY_RELAYS_TRIED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_large_cluster_asks_no_relay_for_a_node_that_is_down),
        cmocka_unit_test(test_a_large_cluster_pauses_between_new_relays),
        cmocka_unit_test(test_a_large_cluster_asks_relays_only_for_its_own_frames_or_a_long_cut),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
