/* Peers that do not answer new connections. */
#include "overlaynet/control/overlay_impl.h"
#include "tests/support/unit.h"

static struct overlay overlay;
static struct peer peers[2] = { { .fabric.node_id = { "0" } }, { .fabric.node_id = { "1" } } };
static unsigned reports[ARRAY_LEN(peers)];

static void on_event(UNUSED void *ctx, const struct overlay_event *event)
{
    assert_int_equal(event->kind, OVERLAY_PEER_SILENT);
    reports[event->subject.text[0] - '0']++;
}

/* A SYN has gone to each peer. */
static int set_up(UNUSED void **state)
{
    overlay.cfg.on_event = on_event;
    map_init(&overlay.peers, &overlay.seed, ARRAY_LEN(peers));
    for (size_t i = 0; i < ARRAY_LEN(peers); i++) {
        assert_int_equal(map_set_u64(&overlay.peers, i, &peers[i]), 0);
        atomic_store(&peers[i].fabric.syn, FABRIC_SYN_SENT);
        reports[i] = 0;
    }
    atomic_store(&overlay.fabric.has_sent_syn, true);
    overlay_silence_watch(&overlay, 0);
    return 0;
}

static int tear_down(UNUSED void **state)
{
    map_deinit(&overlay.peers);
    overlay.silence_at = 0;
    return 0;
}

static unsigned reports_at(mono_ns ms)
{
    overlay_silence_check(&overlay, ms * NS_PER_MS);
    return reports[0] + reports[1];
}

TEST(test_only_a_peer_that_stays_silent_is_reported)
{
    assert_int_equal(reports_at(100), 0);
    assert_int_equal(reports_at(199), 0);
    atomic_store(&peers[0].fabric.syn, FABRIC_SYN_ANSWERED);
    assert_int_equal(reports_at(200), 1);
    assert_int_equal(reports_at(300), 1);
    assert_int_equal(reports[1], 1);
    assert_int_equal(overlay.silence_at, 0);
    assert_false(atomic_load(&overlay.fabric.has_sent_syn));
}

TEST(test_peers_are_reported_one_at_a_time)
{
    assert_int_equal(reports_at(100), 0);
    assert_int_equal(reports_at(200), 1);
    assert_int_equal(reports_at(300), 2);
    assert_int_equal(reports[0], 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_only_a_peer_that_stays_silent_is_reported, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_peers_are_reported_one_at_a_time, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
