/* Whole groups in virtual time: the properties in gossip/README.md. */
#include "chaos/sim/gossip/world_priv.h"
#include "support_ledger.h"

static struct gossip_stats stats_of(struct world *w, unsigned i)
{
    struct gossip_stats s;

    gossip_stats_get(world_gossip(w, i), &s);
    return s;
}

static void run_for(struct world *w, mono_ns t)
{
    world_run(w, world_now(w) + t);
}

TEST(test_a_group_that_starts_together_converges_at_once)
{
    const unsigned sizes[] = { 2, 3, 10, 60, 200 };

    for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
        struct world_config cfg;
        struct world *w;
        mono_ns t;

        world_config_init(&cfg);
        cfg.node_count = sizes[i];
        cfg.join_spread = 0;
        w = world_new(&cfg);
        assert_non_null(w);
        world_run(w, 0); /* all have started, no packet was received */
        assert_false(world_is_converged(w));
        t = world_converge(w, 10 * NS_PER_S);
        print_message("  %u nodes: %.2f s\n", sizes[i], (double)t / 1e9);
        assert_true(t < NS_PER_S);
        world_free(w);
    }
}

TEST(test_all_members_detect_a_crash_within_the_limit)
{
    const struct {
        unsigned n;
        mono_ns bound; /* p99 of the design, and a margin for this seed */
    } cases[] = {
        { 2, 6 * NS_PER_S }, { 3, 4 * NS_PER_S }, { 10, 4 * NS_PER_S }, { 100, 5 * NS_PER_S }
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct world *w = support_group(cases[i].n, 7);
        mono_ns t;

        run_for(w, 5 * NS_PER_S);
        world_crash(w, cases[i].n - 1);
        t = world_converge(w, 20 * NS_PER_S);
        print_message("  %u nodes: %.2f s\n", cases[i].n, (double)t / 1e9);
        assert_true(t <= cases[i].bound);
        world_free(w);
    }
}

TEST(test_an_idle_group_sends_little_and_suspects_no_member)
{
    struct world *w = support_group(60, 3);
    struct world_counts c;

    run_for(w, 5 * NS_PER_S);
    world_reset_counts(w);
    run_for(w, 20 * NS_PER_S);
    c = world_count(w);
    print_message("  %.1f packets/s, %.0f bytes/s each\n", (double)c.packets / 20 / 60,
                  (double)c.bytes / 20 / 60);
    assert_true(c.bytes / 20 / 60 < 600 - 5 * 42); /* leaves room for the headers below */
    assert_int_equal(c.verdicts, 0);
    assert_int_equal(stats_of(w, 0).accusations, 0);
    world_free(w);
}

TEST(test_a_restarted_node_is_back_at_once)
{
    struct world *w = support_group(20, 5);
    mono_ns t;

    world_crash(w, 7);
    assert_true(world_converge(w, 20 * NS_PER_S) != MONO_NEVER);
    assert_int_equal(support_status(w, 0, 7), GOSSIP_UNREACHABLE);
    world_restart(w, 7);
    run_for(w, NS_PER_MS);
    t = world_converge(w, 20 * NS_PER_S);
    print_message("  %.2f s\n", (double)t / 1e9);
    assert_true(t < 2 * NS_PER_S);
    world_free(w);
}

/* Both sides consider the other unreachable, and continue to retry. */
TEST(test_a_partition_of_an_hour_heals_in_seconds)
{
    const unsigned sizes[] = { 2, 5, 40 };

    for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
        struct world *w = support_group(sizes[i], 11);
        mono_ns t;

        for (unsigned k = sizes[i] / 2; k < sizes[i]; k++)
            world_set_group(w, k, 1);
        run_for(w, 3600 * NS_PER_S);
        assert_int_equal(support_status(w, 0, sizes[i] - 1), GOSSIP_UNREACHABLE);
        assert_int_equal(support_status(w, sizes[i] - 1, 0), GOSSIP_UNREACHABLE);
        world_heal(w);
        t = world_converge(w, 60 * NS_PER_S);
        print_message("  %u nodes: %.1f s\n", sizes[i], (double)t / 1e9);
        assert_true(t < 35 * NS_PER_S);
        world_free(w);
    }
}

/* Configured contacts are not needed: unreachable members are always retried. */
TEST(test_a_partition_heals_without_contacts)
{
    struct world *w = support_group(6, 67);

    for (unsigned i = 0; i < 6; i++) {
        assert_int_equal(world_feed(w, i, &(struct gossip_event){ .kind = GOSSIP_SET_CONTACTS }),
                         0);
        world_set_group(w, i, i % 2);
    }
    run_for(w, 600 * NS_PER_S);
    assert_int_equal(stats_of(w, 0).alive_count, 3);
    world_heal(w);
    assert_true(world_converge(w, 35 * NS_PER_S) != MONO_NEVER);
    world_free(w);
}

/* A new node has only its contacts, and they may start last. */
TEST(test_a_contact_is_retried_until_it_answers)
{
    struct world_config cfg;
    struct world *w;

    world_config_init(&cfg);
    cfg.node_count = 2;
    w = world_new(&cfg);
    assert_non_null(w);
    world_set_group(w, 1, 1);
    run_for(w, 600 * NS_PER_S);
    assert_int_equal(stats_of(w, 1).member_count, 1);
    world_heal(w);
    assert_true(world_converge(w, 35 * NS_PER_S) != MONO_NEVER);
    world_free(w);
}

TEST(test_an_isolated_node_rejoins)
{
    struct world *w = support_group(10, 13);

    world_set_group(w, 9, 1);
    run_for(w, 3600 * NS_PER_S);
    assert_int_equal(stats_of(w, 9).alive_count, 1);
    world_heal(w);
    assert_true(world_converge(w, 35 * NS_PER_S) != MONO_NEVER);
    world_free(w);
}

TEST(test_a_node_that_starts_does_not_gossip_what_all_others_know)
{
    struct world *w = support_group(60, 13);

    run_for(w, 5 * NS_PER_S);
    world_crash(w, 9);
    world_restart(w, 9);
    for (unsigned i = 0; i < 60; i++) { /* as a daemon does, from its assignment */
        struct gossip_event e = { .kind = GOSSIP_TRUST,
                                  .id = w->ids[i],
                                  .public_key = w->public_keys[i] };

        assert_int_equal(world_feed(w, 9, &e), 0);
    }
    run_for(w, 2 * NS_PER_S);
    assert_true(world_is_converged(w));
    assert_in_range(stats_of(w, 9).bytes_out, 1, 56000); /* 67 000 if it does */
    world_free(w);
}

TEST(test_a_leaving_member_is_not_reported_as_failed)
{
    struct world *w = support_group(10, 17);

    world_leave(w, 4);
    run_for(w, 2 * NS_PER_S);
    world_crash(w, 4);
    run_for(w, 20 * NS_PER_S);
    for (unsigned i = 0; i < 10; i++) {
        if (i != 4)
            assert_int_equal(support_status(w, i, 4), GOSSIP_LEFT);
    }
    assert_int_equal(world_count(w).verdicts, 0);
    world_restart(w, 4);
    run_for(w, NS_PER_MS);
    assert_true(world_converge(w, 10 * NS_PER_S) != MONO_NEVER);
    world_free(w);
}

/* memberlist PR 345: all nodes restart, some of them considered dead at a high incarnation. */
TEST(test_all_members_return_after_a_mass_restart)
{
    struct world *w = support_group(20, 19);

    for (unsigned i = 10; i < 20; i++)
        world_crash(w, i);
    assert_true(world_converge(w, 20 * NS_PER_S) != MONO_NEVER);
    for (unsigned i = 0; i < 10; i++)
        world_crash(w, i);
    for (unsigned i = 0; i < 20; i++)
        world_restart(w, i);
    run_for(w, NS_PER_MS);
    assert_true(world_converge(w, 10 * NS_PER_S) != MONO_NEVER);
    world_free(w);
}

TEST(test_a_node_that_lost_its_epoch_takes_a_higher_one)
{
    struct world *w = support_group(8, 23);

    for (unsigned i = 0; i < 3; i++) { /* epoch 4 */
        world_crash(w, 5);
        world_restart(w, 5);
        run_for(w, 3 * NS_PER_S);
    }
    world_crash(w, 5);
    world_restart_forgetful(w, 5);
    run_for(w, NS_PER_MS);
    assert_true(world_converge(w, 10 * NS_PER_S) != MONO_NEVER);
    assert_true(gossip_self_incarnation(world_gossip(w, 5)).epoch >= 5);
    world_free(w);
}

/* A machine restored from a backup: same epoch, same record, but nonces from the beginning. */
TEST(test_a_reused_epoch_is_replaced_by_a_higher_one)
{
    struct world *w = support_group(8, 71);

    run_for(w, 30 * NS_PER_S);
    world_crash(w, 5);
    world_restart_forgetful(w, 5);
    run_for(w, NS_PER_MS);
    assert_true(world_converge(w, 10 * NS_PER_S) != MONO_NEVER);
    world_reset_counts(w);
    run_for(w, 30 * NS_PER_S);
    assert_int_equal(world_count(w).verdicts, 0);
    assert_int_equal(gossip_self_incarnation(world_gossip(w, 5)).epoch, 2);
    world_free(w);
}

TEST(test_metadata_of_any_size_reaches_all_members)
{
    static uint8_t meta[GOSSIP_META_LEN_MAX];
    const size_t sizes[] = { 1, 300, 900, 2000, GOSSIP_META_LEN_MAX, 0 };
    struct world *w = support_group(30, 29);

    for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
        unsigned have = 0;
        struct gossip_member_info info;
        struct id id = world_id(w, 3);

        meta[0] = (uint8_t)i;
        world_set_meta(w, 3, slice_of(meta, sizes[i]));
        run_for(w, 2 * NS_PER_S);
        for (unsigned k = 0; k < 30; k++) {
            assert_int_equal(gossip_member_get(world_gossip(w, k), &id, &info), 0);
            have += slice_equal(info.meta, slice_of(meta, sizes[i]));
        }
        print_message("  %zu bytes: %u of 30\n", sizes[i], have);
        assert_int_equal(have, 30);
    }
    world_free(w);
}

TEST(test_a_changed_address_is_followed)
{
    struct world *w = support_group(10, 31);

    world_move(w, 2, 5000);
    run_for(w, 10 * NS_PER_S);
    assert_int_equal(world_count(w).verdicts, 0);
    assert_true(world_converge(w, NS_PER_S) != MONO_NEVER);
    world_free(w);
}

/* After seconds of suspension, missing answers are no reason for accusations. */
TEST(test_a_suspended_node_accuses_no_member)
{
    struct world *w = support_group(10, 37);

    for (unsigned i = 0; i < 20; i++) {
        world_stall(w, 6, 900 * NS_PER_MS);
        run_for(w, 2 * NS_PER_S);
    }
    assert_int_equal(stats_of(w, 6).accusations, 0);
    assert_true(stats_of(w, 6).stalls >= 19);
    assert_int_equal(world_count(w).false_healthy, 0);
    world_free(w);
}

/* 3 of 10 paths of a node fail in one direction: other members can still reach it. */
TEST(test_a_few_one_way_failures_cause_no_lasting_accusation)
{
    struct world *w = support_group(10, 41);

    world_block(w, 0, 1);
    world_block(w, 1, 2);
    world_block(w, 2, 0);
    run_for(w, 60 * NS_PER_S);
    assert_int_equal(world_count(w).verdicts, 0);
    assert_int_equal(support_status(w, 0, 1), GOSSIP_ALIVE);
    world_free(w);
}

TEST(test_packet_loss_delays_detection_but_causes_no_wrong_decision)
{
    struct world_config cfg;
    struct world *w;

    world_config_init(&cfg);
    cfg.node_count = 50;
    cfg.loss = 0.25;
    cfg.contact_count = 3;
    cfg.seed = 43;
    w = support_group_of(&cfg);
    world_reset_counts(w);
    run_for(w, 60 * NS_PER_S);
    print_message("  verdicts in a minute at 25 %% loss: %d\n", (int)world_count(w).verdicts);
    assert_int_equal(world_count(w).verdicts, 0);
    world_crash(w, 25);
    assert_true(support_until_status(w, 0, 25, GOSSIP_UNREACHABLE, 10 * NS_PER_S) != MONO_NEVER);
    world_free(w);
}

/* consul #2430: half a million events an hour on nodes that were not involved. */
TEST(test_two_nodes_with_one_address_do_not_disturb_others)
{
    struct world *w = support_group(10, 53);

    world_move(w, 9, 5000);
    run_for(w, 2 * NS_PER_S);
    /* Node 8 claims the address of 7, whose packets still arrive at 7. */
    assert_int_equal(
        world_feed(w, 8,
                   &(struct gossip_event){
                       .kind = GOSSIP_SET_ADDR,
                       .addr = { .len = 6, .bytes = { 10, 0, 0, 7, 7946 >> 8, 7946 & 0xff } } }),
        0);
    run_for(w, 60 * NS_PER_S);
    assert_true(stats_of(w, 7).misdirected > 0);
    for (unsigned i = 0; i < 7; i++) {
        for (unsigned k = 0; k < 8; k++)
            assert_int_equal(support_status(w, i, k), GOSSIP_ALIVE);
    }
    assert_int_equal(stats_of(w, 7).refutations, 0);
    world_free(w);
}

TEST(test_an_address_may_be_used_again)
{
    struct world *w = support_group(10, 59);

    world_crash(w, 4);
    assert_true(world_converge(w, 20 * NS_PER_S) != MONO_NEVER);
    world_move(w, 4, 6000);
    world_move(w, 5, 4); /* 5 gets the address of the dead node 4 */
    run_for(w, 5 * NS_PER_S);
    assert_int_equal(support_status(w, 0, 5), GOSSIP_ALIVE);
    assert_int_equal(support_status(w, 0, 4), GOSSIP_UNREACHABLE);
    world_restart(w, 4);
    run_for(w, NS_PER_MS);
    assert_true(world_converge(w, 10 * NS_PER_S) != MONO_NEVER);
    world_free(w);
}

/* moby 6cf8465115: the metadata of an unreachable member is kept. */
TEST(test_metadata_survives_unreachability)
{
    struct world *w = support_group(5, 61);
    struct gossip_member_info info;
    struct id id = world_id(w, 3);
    uint8_t meta[] = "offers something";

    world_set_meta(w, 3, slice_of(meta, sizeof(meta)));
    run_for(w, 2 * NS_PER_S);
    world_set_group(w, 3, 1);
    run_for(w, 60 * NS_PER_S);
    assert_int_equal(gossip_member_get(world_gossip(w, 0), &id, &info), 0);
    assert_int_equal(info.status, GOSSIP_UNREACHABLE);
    assert_true(slice_equal(info.meta, slice_of(meta, sizeof(meta))));
    world_heal(w);
    assert_true(world_converge(w, 35 * NS_PER_S) != MONO_NEVER);
    assert_int_equal(gossip_member_get(world_gossip(w, 0), &id, &info), 0);
    assert_true(slice_equal(info.meta, slice_of(meta, sizeof(meta))));
    world_free(w);
}

/* moby a3aea15257: notices alone always give the same result as queries. */
TEST(test_notices_agree_with_queries)
{
    struct ledger *ledger;
    struct world_config cfg;
    struct world *w;

    world_config_init(&cfg);
    cfg.node_count = 20;
    cfg.contact_count = 3;
    cfg.loss = 0.1;
    ledger = ledger_new(&cfg);
    w = support_group_of(&cfg);
    for (unsigned step = 0; step < 40; step++) {
        if (step % 10 == 3)
            world_set_group(w, step % 20, 1);
        if (step % 10 == 8)
            world_heal(w);
        run_for(w, NS_PER_S);
        ledger_check_told(ledger, w);
    }
    world_free(w);
    ledger_free(ledger);
}

TEST(test_equal_seeds_are_equal_runs)
{
    uint64_t traces[2];

    for (int i = 0; i < 2; i++) {
        struct world *w = support_group(20, 47);

        world_crash(w, 3);
        run_for(w, 10 * NS_PER_S);
        traces[i] = world_trace(w);
        world_free(w);
    }
    assert_int_equal(traces[0], traces[1]);
}

/* Answers that are often missing, as where processor time is short. */
static uint64_t refutations_under_loss(struct world *w, mono_ns time)
{
    uint64_t before = 0, after = 0;

    for (unsigned i = 0; i < world_cfg(w)->node_count; i++)
        before += stats_of(w, i).refutations;
    world_set_loss(w, 0.5);
    run_for(w, time);
    world_set_loss(w, 0);
    for (unsigned i = 0; i < world_cfg(w)->node_count; i++)
        after += stats_of(w, i).refutations;
    return after - before;
}

static mono_ns detection_of(struct world *w, unsigned victim)
{
    world_crash(w, victim);
    return support_until_status(w, 0, victim, GOSSIP_UNREACHABLE, 60 * NS_PER_S);
}

TEST(test_wrong_accusations_slow_down_further_ones_for_a_while)
{
    struct world *w = support_group(100, 5);
    uint64_t count;

    (void)refutations_under_loss(w, 3 * NS_PER_S);
    count = refutations_under_loss(w, 10 * NS_PER_S);
    print_message("  %u refutations\n", (unsigned)count);
    assert_true(count <= 20);
    run_for(w, 20 * NS_PER_S);
    assert_true(detection_of(w, 99) <= 5 * NS_PER_S);
    world_free(w);
}

TEST(test_failures_of_many_do_not_delay_the_next_detection)
{
    struct world *w = support_group(100, 5);

    for (unsigned i = 70; i < 100; i++)
        world_crash(w, i);
    run_for(w, 4 * NS_PER_S); /* most of them are detected by now */
    assert_true(detection_of(w, 69) <= 5 * NS_PER_S);
    world_free(w);
}

static mono_ns strain_of(struct world *w, unsigned i)
{
    return gossip_strain(world_gossip(w, i));
}

TEST(test_restarts_of_many_are_a_strain_for_a_while_and_failures_are_none)
{
    struct world *w = support_group(100, 5);

    run_for(w, 20 * NS_PER_S);
    for (unsigned i = 70; i < 100; i++)
        world_crash(w, i);
    for (unsigned i = 0; i < 20; i++) {
        run_for(w, NS_PER_S);
        assert_int_equal(strain_of(w, 0), 0);
    }
    assert_true(world_converge(w, 20 * NS_PER_S) != MONO_NEVER);
    for (unsigned i = 70; i < 100; i++)
        world_restart(w, i);
    run_for(w, 2 * NS_PER_S);
    assert_true(strain_of(w, 0) > 0);
    run_for(w, 20 * NS_PER_S);
    assert_int_equal(strain_of(w, 0), 0);
    world_free(w);
}

TEST(test_a_node_that_did_not_run_is_strained_for_a_while)
{
    struct world *w = support_group(3, 5);

    assert_int_equal(strain_of(w, 0), 0);
    world_stall(w, 0, NS_PER_S);
    run_for(w, 2 * NS_PER_S);
    assert_true(strain_of(w, 0) > 0 && gossip_is_starved(world_gossip(w, 0)));
    assert_int_equal(strain_of(w, 1), 0);
    run_for(w, 10 * NS_PER_S);
    assert_int_equal(strain_of(w, 0), 0);
    world_free(w);
}

/* What node 0 sends while there is much news. */
static uint64_t packets_after_stall(mono_ns stall)
{
    struct world *w = support_group(100, 5);
    uint64_t count;

    run_for(w, 20 * NS_PER_S);
    world_stall(w, 0, stall);
    run_for(w, stall);
    count = stats_of(w, 0).packets_out;
    for (unsigned i = 0; i < 300; i++) {
        world_set_meta(w, 1 + i % 99, slice_of(&i, sizeof(i)));
        run_for(w, 10 * NS_PER_MS);
    }
    count = stats_of(w, 0).packets_out - count;
    assert_true(world_converge(w, 20 * NS_PER_S) != MONO_NEVER);
    world_free(w);
    return count;
}

TEST(test_a_starved_node_gossips_less)
{
    uint64_t rested = packets_after_stall(0), starved = packets_after_stall(1500 * NS_PER_MS);

    print_message("  %u and %u packets\n", (unsigned)rested, (unsigned)starved);
    assert_true(starved < rested * 2 / 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_group_that_starts_together_converges_at_once),
        cmocka_unit_test(test_all_members_detect_a_crash_within_the_limit),
        cmocka_unit_test(test_an_idle_group_sends_little_and_suspects_no_member),
        cmocka_unit_test(test_a_restarted_node_is_back_at_once),
        cmocka_unit_test(test_a_partition_of_an_hour_heals_in_seconds),
        cmocka_unit_test(test_a_partition_heals_without_contacts),
        cmocka_unit_test(test_a_contact_is_retried_until_it_answers),
        cmocka_unit_test(test_an_isolated_node_rejoins),
        cmocka_unit_test(test_a_node_that_starts_does_not_gossip_what_all_others_know),
        cmocka_unit_test(test_a_leaving_member_is_not_reported_as_failed),
        cmocka_unit_test(test_all_members_return_after_a_mass_restart),
        cmocka_unit_test(test_a_node_that_lost_its_epoch_takes_a_higher_one),
        cmocka_unit_test(test_a_reused_epoch_is_replaced_by_a_higher_one),
        cmocka_unit_test(test_metadata_of_any_size_reaches_all_members),
        cmocka_unit_test(test_a_changed_address_is_followed),
        cmocka_unit_test(test_a_suspended_node_accuses_no_member),
        cmocka_unit_test(test_a_few_one_way_failures_cause_no_lasting_accusation),
        cmocka_unit_test(test_packet_loss_delays_detection_but_causes_no_wrong_decision),
        cmocka_unit_test(test_wrong_accusations_slow_down_further_ones_for_a_while),
        cmocka_unit_test(test_failures_of_many_do_not_delay_the_next_detection),
        cmocka_unit_test(test_restarts_of_many_are_a_strain_for_a_while_and_failures_are_none),
        cmocka_unit_test(test_a_node_that_did_not_run_is_strained_for_a_while),
        cmocka_unit_test(test_a_starved_node_gossips_less),
        cmocka_unit_test(test_two_nodes_with_one_address_do_not_disturb_others),
        cmocka_unit_test(test_an_address_may_be_used_again),
        cmocka_unit_test(test_metadata_survives_unreachability),
        cmocka_unit_test(test_notices_agree_with_queries),
        cmocka_unit_test(test_equal_seeds_are_equal_runs),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
