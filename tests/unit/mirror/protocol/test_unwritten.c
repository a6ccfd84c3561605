/* A full comparison passes over the space that neither disk has ever stored. */
#include "tests/unit/mirror/protocol/support_pair.h"

#define ALL_EXTENTS ((size_t)UINT32_MAX)

static void begin(size_t stored_by_holder, size_t stored_by_mirror)
{
    pair_begin(0);
    pair.holder.unwritten_extents = ALL_EXTENTS & ~stored_by_holder;
    pair.mirror.unwritten_extents = ALL_EXTENTS & ~stored_by_mirror;
    pair_forget_costs();
}

static void assert_compared(size_t extents)
{
    assert_int_equal(HOLDER_REPLICA->comparison_done, pair.command.comparison);
    assert_int_equal(pair.holder.costs.read_extents, extents);
    assert_int_equal(pair.mirror.costs.read_extents, extents);
    pair_assert_no_buffers(&pair.holder);
    pair_assert_no_buffers(&pair.mirror);
}

TEST(test_only_what_one_of_the_disks_has_stored_is_read)
{
    static const size_t rows[][2] = { { 0, 0 }, { 0x11, 0x11 }, { 0x30, 0 }, { 0, 0x80000101 } };

    for (size_t i = 0; i < 2 * ARRAY_LEN(rows); i++) {
        begin(rows[i / 2][0], rows[i / 2][1]);
        pair_compare(/*is_urgent=*/i % 2 == 1);
        pair_run(500); /* all extents would take 1280 ms */
        assert_compared(rows[i / 2][0] | rows[i / 2][1]);
    }
}

TEST(test_damage_in_stored_zeros_is_repaired_on_either_copy)
{
    begin(1 << 3, 1 << 7);
    pair.holder.image[3 * EXTENT_LEN] = pair.mirror.image[7 * EXTENT_LEN] = 1;
    pair_compare(/*is_urgent=*/true);
    pair_run(2000);
    assert_int_equal(pair.holder.image[3 * EXTENT_LEN], 0);
    assert_int_equal(pair.mirror.image[7 * EXTENT_LEN], 0);
}

TEST(test_a_write_that_the_disks_have_dropped_is_not_passed_over)
{
    begin(0, 0);
    pair.mirror.drops_writes = true;
    (void)pair_write(5 * EXTENT_LEN / SECTOR_LEN, 1, 7);
    pair_run(100);
    pair.mirror.drops_writes = false;
    pair_compare(/*is_urgent=*/true);
    pair_run(500);
    assert_int_equal(pair.mirror.image[5 * EXTENT_LEN], 7);
}

TEST(test_the_weekly_comparison_pauses_after_unwritten_space)
{
    begin(1 << 9, 1 << 9);
    pair_compare(/*is_urgent=*/false);
    pair_run(40);
    assert_int_equal(HOLDER_STATUS.remaining, (EXTENTS - 9) * EXTENT_LEN);
    assert_int_equal(pair.holder.costs.read_extents, 0);
}

TEST(test_a_comparison_that_ends_early_takes_the_answer_and_stays_ended)
{
    begin(0, 0);
    pair_compare(/*is_urgent=*/true);
    pair_settle(&pair.holder);
    pair_settle(&pair.holder);
    assert_int_equal(pair.holder.costs.sent[MESSAGE_BLANK], 1);
    compare_end_early(HOLDER_REPLICA, &HOLDER_REPLICA->session);
    HOLDER_REPLICA->comparison_done = pair.command.comparison;
    pair_run(100);
    assert_int_equal(HOLDER_STATUS.remaining, 0);
    assert_int_equal(pair.holder.costs.sent[MESSAGE_BLANK], 1);
    assert_compared(0);
}

TEST(test_a_broken_connection_frees_the_question_to_the_disk)
{
    begin(0, 0);
    pair.holder.stuck_verbs = 1 << VERB_READ;
    pair_compare(/*is_urgent=*/true);
    pair_run(50);
    assert_int_equal(pair_count_requests(&pair.holder, VERB_READ), 1);
    pair_cut();
    pair_end_first(&pair.holder, VERB_READ);
    pair_assert_no_buffers(&pair.holder);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_only_what_one_of_the_disks_has_stored_is_read, pair_end),
        cmocka_unit_test_teardown(test_damage_in_stored_zeros_is_repaired_on_either_copy, pair_end),
        cmocka_unit_test_teardown(test_a_write_that_the_disks_have_dropped_is_not_passed_over,
                                  pair_end),
        cmocka_unit_test_teardown(test_the_weekly_comparison_pauses_after_unwritten_space,
                                  pair_end),
        cmocka_unit_test_teardown(
            test_a_comparison_that_ends_early_takes_the_answer_and_stays_ended, pair_end),
        cmocka_unit_test_teardown(test_a_broken_connection_frees_the_question_to_the_disk,
                                  pair_end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
