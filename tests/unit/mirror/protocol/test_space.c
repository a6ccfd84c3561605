/* How a thin copy shares its disk. The tables count in MiB, and the disk's reserve is 1000. */
#include "mirror/protocol/space.h"
#include "tests/support/unit.h"

static struct space_facts facts(uint64_t disk_free, uint64_t held, uint64_t margin, uint64_t files)
{
    return (struct space_facts){ .disk_free = disk_free * MIB,
                                 .disk_reserve = 1000 * MIB,
                                 .held = held * MIB,
                                 .margin = margin * MIB,
                                 .files = files * MIB };
}

TEST(test_the_margin_is_refilled_only_from_above_the_reserve)
{
    static const struct {
        uint64_t disk_free, held, margin, reserved, wanted;
    } rows[] = { { 5000, 10, 0, 0, 64 },      { 1010, 10, 20, 0, 30 },   { 900, 10, 20, 0, 20 },
                 { 5000, 100, 64, 500, 400 }, { 0, 200, 400, 500, 300 }, { 0, 600, 400, 500, 64 } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct space_facts f = facts(rows[i].disk_free, rows[i].held, rows[i].margin, 0);

        f.reserved = rows[i].reserved * MIB;
        assert_int_equal(space_margin(&f), rows[i].wanted * MIB);
    }
}

TEST(test_files_get_the_disk_above_its_floor_and_a_part_of_the_margin)
{
    static const struct {
        uint64_t disk_free, held, margin, files, limit, allowance;
    } rows[] = { { 5000, 100, 64, 50, 0, 4532 },   { 500, 100, 64, 50, 0, 32 },
                 { 0, 100, 32, 50, 0, 0 },         { 0, 100, 400, 50, 0, 368 },
                 { 5000, 100, 64, 1100, 0, 3532 }, { 600, 100, 64, 1100, 0, 0 },
                 { 5000, 100, 400, 50, 500, 450 }, { 500, 100, 64, 50, 500, 32 } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct space_facts f =
            facts(rows[i].disk_free, rows[i].held, rows[i].margin, rows[i].files);

        f.reserved = rows[i].limit * MIB;
        f.is_limited = rows[i].limit != 0;
        assert_int_equal(space_allowance(&f), rows[i].allowance * MIB);
    }
}

TEST(test_a_conversion_leaves_room_for_files_that_are_not_on_the_disk_yet)
{
    assert_int_equal(space_conversion_allowance(500, 300, 100), 300);
    assert_int_equal(space_conversion_allowance(500, 100, 300), 500);
    assert_int_equal(space_conversion_allowance(100, 300, 100), 0);
}

TEST(test_trimming_spares_the_points_unless_the_disk_is_short)
{
    static const struct {
        uint64_t disk_free, held, points_used, most;
    } rows[] = { { 9000, 163, 0, 0 },
                 { 9000, 164, 0, 2000 * MIB },
                 { 9000, 5000, 1900, 100 * MIB },
                 { 9000, 5000, 1990, 0 },
                 { 2500, 5000, 100, 1400 * MIB },
                 { 2000, 5000, 4000, 0 },
                 { 1100, 5000, 0, 100 * MIB },
                 { 900, 5000, 101, 0 },
                 { 900, 5000, 100, UINT64_MAX },
                 { 501, 5000, 4000, 0 },
                 { 500, 5000, 4000, UINT64_MAX },
                 { 1000, 104, 0, UINT64_MAX },
                 { 1000, 103, 0, 0 },
                 { 1001, 104, 0, 0 } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct space_facts f = facts(rows[i].disk_free, rows[i].held, 64, 100);

        f.keeps_points = true;
        f.points_used = rows[i].points_used * MIB;
        f.points_budget = 6000 * (uint64_t)MIB;
        assert_int_equal(trimming_begin(&(struct trimming){ 0 }, &f, 1), rows[i].most);
    }
}

/* A trim may pass its limit by one range of 16 MiB. */
TEST(test_with_little_room_a_trim_takes_small_steps_that_a_rewind_can_undo)
{
    static const struct {
        uint64_t disk_free, points_used, points_budget, most;
    } rows[] = { { 1063, 0, 6000, 47 },  { 1017, 0, 6000, 1 },  { 1016, 0, 6000, 0 },
                 { 1100, 50, 6000, 34 }, { 1063, 47, 6000, 0 }, { 9000, 0, 150, 34 } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct space_facts f = facts(rows[i].disk_free, 5000, 64, 100);

        f.keeps_points = true;
        f.points_used = rows[i].points_used * MIB;
        f.points_budget = rows[i].points_budget * MIB;
        assert_int_equal(trimming_begin(&(struct trimming){ 0 }, &f, 1), rows[i].most * MIB);
    }
}

static bool begins(struct trimming *t, uint64_t held, uint64_t files, mono_ns seconds)
{
    const struct space_facts f = facts(9000, held, 64, files);

    return trimming_begin(t, &f, seconds * NS_PER_S) != 0;
}

static void end(struct trimming *t, uint64_t held, uint64_t files, bool is_complete,
                mono_ns seconds)
{
    const struct space_facts f = facts(9000, held, 64, files);

    trimming_end(t, &f, is_complete, seconds * NS_PER_S);
}

TEST(test_a_trim_is_repeated_only_for_what_it_may_have_missed)
{
    struct trimming t = { 0 };

    assert_true(begins(&t, 1000, 500, 0));
    end(&t, 800, 500, /*is_complete=*/false, 1);
    assert_false(begins(&t, 800, 500, 5));
    assert_true(begins(&t, 800, 500, 6));
    end(&t, 700, 500, /*is_complete=*/true, 7);
    assert_false(begins(&t, 700, 500, 20)); /* the rest cannot be trimmed */
    assert_false(begins(&t, 700, 600, 21)); /* files have reused some of it */
    assert_true(begins(&t, 700, 536, 22));
    end(&t, 636, 400, /*is_complete=*/true, 23); /* more files went meanwhile */
    assert_true(begins(&t, 636, 400, 30));
}

TEST(test_a_file_that_comes_and_goes_during_a_trim_causes_another)
{
    const struct space_facts between = facts(9000, 700, 64, 600);
    struct trimming unseen = { 0 }, seen = { 0 };

    assert_true(begins(&unseen, 200, 100, 0));
    end(&unseen, 900, 100, /*is_complete=*/true, 1);
    assert_true(begins(&unseen, 900, 100, 10));

    /* The trim frees as much as the file takes. */
    assert_true(begins(&seen, 700, 100, 0));
    trimming_follow(&seen, &between, 0);
    end(&seen, 700, 100, /*is_complete=*/true, 1);
    assert_true(begins(&seen, 700, 100, 10));
}

TEST(test_after_a_refused_write_deleted_files_are_trimmed_while_the_disk_is_tight)
{
    static const struct {
        bool is_full, is_limited;
        uint64_t disk_free, minutes_later, most;
    } rows[] = { { true, false, 1010, 9, UINT64_MAX }, { false, false, 1010, 9, 0 },
                 { true, true, 1010, 9, 0 },           { true, false, 1010, 10, 0 },
                 { true, false, 2063, 9, UINT64_MAX }, { true, false, 2064, 9, 1064 * MIB } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct space_facts full = facts(1010, 5000, 64, 5000),
                           after = facts(rows[i].disk_free, 5000, 64, 100);
        struct trimming t = { 0 };

        full.is_full = rows[i].is_full;
        full.is_limited = rows[i].is_limited;
        after.keeps_points = true;
        after.points_budget = 6000 * (uint64_t)MIB;
        trimming_follow(&t, &full, 0);
        assert_int_equal(trimming_begin(&t, &after, rows[i].minutes_later * 60 * NS_PER_S),
                         rows[i].most);
    }
}

TEST(test_a_refusal_no_longer_counts_once_the_disk_has_recovered)
{
    struct space_facts full = facts(1010, 5000, 64, 5000), later = facts(1010, 5000, 64, 100);
    const struct space_facts recovered = facts(2064, 100, 64, 100);
    struct trimming t = { 0 };

    full.is_full = later.keeps_points = true;
    later.points_budget = 6000 * (uint64_t)MIB;
    trimming_follow(&t, &full, 0);
    trimming_follow(&t, &recovered, 1);
    assert_int_equal(trimming_begin(&t, &later, 2), 0);
}

TEST(test_without_points_a_little_is_trimmed_well_before_the_reserve)
{
    const struct space_facts low = facts(2063, 104, 64, 100), ample = facts(2064, 104, 64, 100);

    assert_int_equal(trimming_begin(&(struct trimming){ 0 }, &low, 1), UINT64_MAX);
    assert_int_equal(trimming_begin(&(struct trimming){ 0 }, &ample, 1), 0);
}

TEST(test_a_reservation_is_met_by_the_image_and_its_margin_together)
{
    struct space_facts f = facts(0, 100, 64, 50);

    assert_false(space_lacks_reservation(&f));
    f.reserved = 165 * MIB;
    assert_false(space_lacks_reservation(&f));
    f.reserved = 166 * MIB;
    assert_true(space_lacks_reservation(&f));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_margin_is_refilled_only_from_above_the_reserve),
        cmocka_unit_test(test_files_get_the_disk_above_its_floor_and_a_part_of_the_margin),
        cmocka_unit_test(test_a_conversion_leaves_room_for_files_that_are_not_on_the_disk_yet),
        cmocka_unit_test(test_trimming_spares_the_points_unless_the_disk_is_short),
        cmocka_unit_test(test_with_little_room_a_trim_takes_small_steps_that_a_rewind_can_undo),
        cmocka_unit_test(test_a_trim_is_repeated_only_for_what_it_may_have_missed),
        cmocka_unit_test(test_a_file_that_comes_and_goes_during_a_trim_causes_another),
        cmocka_unit_test(
            test_after_a_refused_write_deleted_files_are_trimmed_while_the_disk_is_tight),
        cmocka_unit_test(test_a_refusal_no_longer_counts_once_the_disk_has_recovered),
        cmocka_unit_test(test_without_points_a_little_is_trimmed_well_before_the_reserve),
        cmocka_unit_test(test_a_reservation_is_met_by_the_image_and_its_margin_together),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
