/* When a follower waits longer for its leader. */
#include "base/attr.h"
#include "node/transport/driver/raft_lateness.h"
#include "tests/support/unit.h"

static const struct id a = { "0000000000000000000000001" }, b = { "0000000000000000000000002" };

TEST(test_only_a_late_leader_of_a_large_cluster_gets_more_time)
{
    const struct {
        const char *why;
        const struct id *second, *asked; /* the first message is from a */
        unsigned gap_ms, silence_ms, node_count, delay_ms;
    } cases[] = {
        { "a punctual leader that fails gets none", &a, &a, 100, 500, 500, 0 },
        { "a late heartbeat counts as the round trip", &a, &a, 400, 500, 500, 400 },
        { "a long gap counts as a second", &a, &a, 30000, 500, 500, 1000 },
        { "it is forgotten after ten seconds", &a, &a, 400, 10000, 500, 0 },
        { "a small cluster does not wait", &a, &a, 400, 500, 63, 0 },
        { "other managers get none", &a, &b, 400, 500, 500, 0 },
        { "an election is no gap of the new leader", &b, &b, 900, 500, 500, 0 },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        mono_ns second_at = NS_PER_S + cases[i].gap_ms * NS_PER_MS;
        struct raft_lateness l = { 0 };

        print_message("  %s\n", cases[i].why);
        raft_lateness_heard(&l, &a, NS_PER_S);
        raft_lateness_heard(&l, cases[i].second, second_at);
        assert_int_equal(raft_lateness_delay(&l, cases[i].asked, cases[i].node_count,
                                             second_at + cases[i].silence_ms * NS_PER_MS),
                         cases[i].delay_ms * NS_PER_MS);
    }
}

static void hear_until(struct raft_lateness *l, unsigned end_ms)
{
    while (l->heard_at < end_ms * NS_PER_MS)
        raft_lateness_heard(l, &a, l->heard_at + 100 * NS_PER_MS);
}

TEST(test_shorter_gaps_do_not_keep_a_long_one_in_memory)
{
    struct raft_lateness l = { 0 };

    raft_lateness_heard(&l, &a, NS_PER_S);
    raft_lateness_heard(&l, &a, 2 * NS_PER_S);
    hear_until(&l, 9000);
    raft_lateness_heard(&l, &a, 9300 * NS_PER_MS);
    assert_int_equal(raft_lateness_delay(&l, &a, 500, 11 * NS_PER_S), NS_PER_S);
    assert_int_equal(raft_lateness_delay(&l, &a, 500, 12 * NS_PER_S), 300 * NS_PER_MS);
    hear_until(&l, 13000);
    raft_lateness_heard(&l, &a, 13250 * NS_PER_MS);
    assert_int_equal(raft_lateness_delay(&l, &a, 500, 14 * NS_PER_S), 300 * NS_PER_MS);
    assert_int_equal(raft_lateness_delay(&l, &a, 500, 20 * NS_PER_S), 250 * NS_PER_MS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_a_late_leader_of_a_large_cluster_gets_more_time),
        cmocka_unit_test(test_shorter_gaps_do_not_keep_a_long_one_in_memory),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
