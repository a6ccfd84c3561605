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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_a_late_leader_of_a_large_cluster_gets_more_time),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
