/* Groups whose members are far apart. */
#include "support_world.h"

static void run_for(struct world *w, mono_ns t)
{
    world_run(w, world_now(w) + t);
}

static struct world *far_group(unsigned n, mono_ns round_trip, double loss, uint64_t seed)
{
    struct world_config cfg;
    struct world *w;

    world_config_init(&cfg);
    cfg.node_count = n;
    cfg.seed = seed;
    cfg.loss = loss;
    cfg.delay_min = round_trip * 45 / 100;
    cfg.delay_max = round_trip * 55 / 100;
    w = world_new(&cfg);
    assert_non_null(w);
    run_for(w, 10 * NS_PER_S); /* until its first answers a node takes all others to be near */
    world_reset_counts(w);
    run_for(w, 50 * NS_PER_S);
    return w;
}

static uint64_t accusations(struct world *w)
{
    uint64_t sum = 0;

    for (unsigned i = 0; i < world_cfg(w)->node_count; i++) {
        struct gossip_stats s;

        gossip_stats_get(world_gossip(w, i), &s);
        sum += s.accusations;
    }
    return sum;
}

static const struct {
    unsigned n;
    mono_ns round_trip;
} groups[] = { { 2, NS_PER_S },         { 3, 600 * NS_PER_MS },  { 5, NS_PER_S },
               { 5, 1500 * NS_PER_MS }, { 20, 300 * NS_PER_MS }, { 20, NS_PER_S } };

TEST(test_distance_and_loss_make_no_member_suspect)
{
    for (size_t i = 0; i < ARRAY_LEN(groups); i++)
        for (uint64_t seed = 1; seed <= 3; seed++) {
            struct world *w = far_group(groups[i].n, groups[i].round_trip, 0.01, seed);
            uint64_t before = accusations(w);

            run_for(w, 120 * NS_PER_S);
            print_message("  %u nodes, %.1f s: %u accusations at first, %u later, %u verdicts\n",
                          groups[i].n, (double)groups[i].round_trip / 1e9, (unsigned)before,
                          (unsigned)(accusations(w) - before), (unsigned)world_count(w).verdicts);
            assert_int_equal(accusations(w), before);
            assert_int_equal(world_count(w).verdicts, 0);
            world_free(w);
        }
}

TEST(test_a_crash_is_detected_within_twenty_round_trips)
{
    for (size_t i = 0; i < ARRAY_LEN(groups); i++) {
        struct world *w = far_group(groups[i].n, groups[i].round_trip, 0, 1);
        mono_ns t;

        world_crash(w, 1);
        t = support_until_status(w, 0, 1, GOSSIP_UNREACHABLE, 20 * groups[i].round_trip);
        print_message("  %u nodes, %.1f s: %.1f s\n", groups[i].n,
                      (double)groups[i].round_trip / 1e9, (double)t / 1e9);
        assert_true(t != MONO_NEVER);
        world_free(w);
    }
}

TEST(test_a_stall_is_not_taken_for_distance)
{
    for (uint64_t seed = 1; seed <= 10; seed++) {
        struct world *w = support_group(3, seed);

        run_for(w, 5 * NS_PER_S);
        world_stall(w, 1, 1500 * NS_PER_MS);
        run_for(w, 2 * NS_PER_S);
        assert_true(world_converge(w, NS_PER_S) != MONO_NEVER);
        world_crash(w, 1);
        assert_true(world_converge(w, 4 * NS_PER_S) != MONO_NEVER);
        world_free(w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_distance_and_loss_make_no_member_suspect),
        cmocka_unit_test(test_a_crash_is_detected_within_twenty_round_trips),
        cmocka_unit_test(test_a_stall_is_not_taken_for_distance),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
