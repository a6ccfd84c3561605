/* For how long the marker of a rewind keeps the point that it names. */
#include "mirror/points/marker.h"
#include "tests/unit/mirror/protocol/support_pair.h"

static void ask_for_points(int64_t keep)
{
    pair.command.points.keep = keep;
    pair_command();
    pair_run(100);
}

static void write_first_sector(wall_ns undo_point)
{
    uint8_t sector[SECTOR_LEN] = { 1 };

    if (undo_point != 0)
        rewind_marker_write(sector, undo_point, /*has_no_undo=*/false);
    assert_int_not_equal(replica_write(pair.holder.replica, 0, slice_of(sector, sizeof(sector))),
                         0);
    pair_run(50);
}

static void begin_flush(void)
{
    replica_flush(pair.holder.replica);
    pair_run(50);
}

static void end_sync(void)
{
    pair_end_first(&pair.holder, VERB_SYNC);
    pair_run(50);
}

static void settle(void)
{
    while (pair_count_requests(&pair.holder, VERB_SYNC) > 0)
        end_sync();
}

static bool has_point(wall_ns time)
{
    return points_find(point_log_points(pair.holder.log), time) != NULL;
}

/* Leaves a marker on disk, and managers that ask for no points any more. From then on, a sync of the holder's image ends
 * only when the test says so. Returns the marker's undo point. */
static wall_ns start_with_marker(void)
{
    wall_ns undo_point;

    pair_begin(DAY_OF_POINTS);
    assert_non_null(point_log_current(pair.holder.log));
    undo_point = point_log_current(pair.holder.log)->since;
    write_first_sector(undo_point);
    begin_flush();
    ask_for_points(0);
    assert_true(has_point(undo_point));
    pair.holder.stuck_verbs = 1 << VERB_SYNC;
    return undo_point;
}

/* --- Tests */

TEST(test_the_undo_point_stays_until_the_superblock_is_on_disk)
{
    const wall_ns undo_point = start_with_marker();

    write_first_sector(0);
    begin_flush();
    assert_true(has_point(undo_point));
    end_sync();
    assert_false(has_point(undo_point));
}

TEST(test_a_sync_that_began_before_the_superblock_was_written_releases_nothing)
{
    const wall_ns undo_point = start_with_marker();

    write_first_sector(undo_point);
    begin_flush();
    write_first_sector(0);
    end_sync();
    assert_true(has_point(undo_point));
    begin_flush();
    settle();
    assert_false(has_point(undo_point));
}

TEST(test_a_marker_that_is_written_during_the_sync_keeps_its_undo_point)
{
    const wall_ns undo_point = start_with_marker();

    write_first_sector(0);
    begin_flush();
    write_first_sector(undo_point);
    end_sync();
    begin_flush();
    settle();
    assert_true(has_point(undo_point));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_the_undo_point_stays_until_the_superblock_is_on_disk,
                                  pair_end),
        cmocka_unit_test_teardown(
            test_a_sync_that_began_before_the_superblock_was_written_releases_nothing, pair_end),
        cmocka_unit_test_teardown(
            test_a_marker_that_is_written_during_the_sync_keeps_its_undo_point, pair_end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
