/* The requests for marks, and what a write saves. */
#include <errno.h>

#include "mirror/points/impl.h"
#include "mirror/points/marker.h"
#include "tests/unit/mirror/protocol/support_past.h"

#define SECOND ((int64_t)NS_PER_S)

static void new_epoch(void)
{
    pair.command.set.epoch++;
    pair.command.set.version++;
    pair_command();
}

/* --- Marks and the clock */

TEST(test_both_copies_know_the_purpose_of_a_mark)
{
    begin(1);
    for (enum point_purpose purpose = POINT_FOR_JOB; purpose <= POINT_FOR_REWIND; purpose++) {
        pair.command.points.mark_at = wall_now() + TICK_MS * (int64_t)NS_PER_MS;
        pair.command.points.is_mark_minor = purpose == POINT_FOR_JOB;
        pair.command.points.step = purpose == POINT_FOR_REWIND ? REWIND_MARKING : REWIND_NONE;
        pair_command();
        pair_run(TICK_MS);
        assert_true(newest_point(pair.mirror.log)->is_marked);
        assert_int_equal(newest_point(pair.mirror.log)->purpose, purpose);
        assert_int_equal(newest_point(pair.holder.log)->purpose, purpose);
        assert_int_equal(pair.holder.costs.sent[MESSAGE_POINT], purpose + 1);
    }
}

TEST(test_a_mirror_forgets_a_request_that_a_mark_within_a_second_has_served)
{
    for (int64_t more = 0; more <= 1; more++) {
        begin(1);
        pair.command.points.mark_at = wall_now() + TICK_MS * (int64_t)NS_PER_MS + SECOND + more;
        pair_command();
        replica_mark_point(HOLDER_REPLICA, wall_now());
        pair_run(TICK_MS);
        assert_int_equal(MIRROR_REPLICA->points.of_managers.at, more * pair.command.points.mark_at);
        assert_int_equal(HOLDER_STATUS.points.mark_served, 0);
    }
}

TEST(test_a_new_holder_confirms_the_mark_that_the_former_one_has_taken)
{
    begin(1);
    pair.command.points.mark_at = wall_now();
    pair_command();
    pair_run(50);
    (void)pair_write(0, 1, 2);
    pair_run(50);
    points_begin(MIRROR_REPLICA);
    assert_int_equal(points_status(MIRROR_REPLICA).mark_served, pair.command.points.mark_at);
    assert_true(
        points_find(point_log_points(pair.mirror.log), points_status(MIRROR_REPLICA).mark_time)
            ->is_marked);
}

TEST(test_a_new_epoch_leaves_room_for_a_deploy_that_the_holder_has_missed)
{
    const struct point *before;

    begin(1);
    before = newest_point(pair.holder.log);
    pair_run(50);
    new_epoch();
    pair_run(100);
    (void)pair_write(0, 1, 2);
    take();
    pair.is_cut = true;
    pair_deliver(
        &pair.holder,
        (struct message){ MESSAGE_DEPLOYED, (uint64_t)before->since + 1, before->epoch, { 0 } });
    pair_run(50);
    assert_int_equal(pair.holder.costs.sent[MESSAGE_ASK], 1);
}

TEST(test_a_new_process_serves_only_a_request_of_the_last_minute)
{
    for (int64_t less = 0; less <= 1; less++) {
        begin(1);
        pair_restart(&pair.holder);
        pair.command.points.mark_at = wall_now() - 60 * SECOND + less;
        pair_command();
        pair_settle(&pair.holder);
        pair_run(50);
        new_epoch();
        pair_run(50);
        assert_int_equal(newest_point(pair.holder.log)->is_marked, less == 1);
        pair_assert_no_buffers(&pair.holder);
    }
}

TEST(test_a_mark_waits_for_exactly_15_seconds)
{
    begin(1);
    replica_mark_point(HOLDER_REPLICA, wall_now() + 100 * SECOND);
    (void)points_take_due(HOLDER_REPLICA);
    pair_settle(&pair.holder);
    (void)pair_step_at(&pair.holder, pair.now + 15 * NS_PER_S - 1);
    assert_false(newest_point(pair.holder.log)->is_marked);
    (void)pair_step_at(&pair.holder, pair.now + 1);
    assert_true(newest_point(pair.holder.log)->is_marked);
}

TEST(test_a_mark_without_a_point_is_reported_without_a_time)
{
    for (int is_taken = 0; is_taken <= 1; is_taken++) {
        begin(1);
        (void)pair_write(0, 1, 2);
        pair_run(50);
        pair.holder.files_error = is_taken == 1 ? 0 : -EIO;
        pair.command.points.mark_at = wall_now();
        pair_command();
        pair_run(50);
        pair.command.points.keep *= 1 - is_taken;
        pair_command();
        pair_run(50);
        assert_int_equal(HOLDER_STATUS.points.mark_served, pair.command.points.mark_at);
        assert_int_equal(HOLDER_STATUS.points.mark_time, 0);
    }
}

TEST(test_a_point_is_announced_again_at_the_next_minute)
{
    begin(1);
    (void)pair_write(0, 1, 2);
    pair.is_congested = true;
    take();
    assert_int_equal(pair.mirror.log->all.count, 2);
    pair.is_congested = false;
    pair_idle(60000 - pair.now / NS_PER_MS);
    assert_int_equal(pair.mirror.log->all.count, 3);
    assert_int_equal(pair.holder.costs.sent[MESSAGE_POINT], 1);
}

TEST(test_a_point_begins_a_nanosecond_after_a_write_or_with_its_epoch)
{
    begin(1);
    assert_int_equal(newest_point(pair.holder.log)->since, pair.holder.log->all.items[0].until + 1);
    (void)pair_write(0, 1, 2);
    pair_run(50);
    new_epoch();
    pair_settle(&pair.holder);
    assert_int_equal(newest_point(pair.holder.log)->since, wall_now());
}

TEST(test_a_point_of_another_epoch_is_another_point)
{
    const uint8_t data[9] = { [7] = 2, [8] = 2 };

    begin(1);
    pair_deliver(&pair.mirror,
                 (struct message){ MESSAGE_POINT, (uint64_t)newest_point(pair.mirror.log)->since, 0,
                                   slice_of(data, sizeof(data)) });
    pair_settle(&pair.mirror);
    assert_int_equal(newest_point(pair.mirror.log)->epoch, 2);
    deliver(&pair.mirror, MESSAGE_WRITE, 0, 0, SECTOR_LEN);
    assert_null(point_log_current(pair.mirror.log));
    pair.command.points.keep = 0;
    pair_command();
    pair_deliver(&pair.mirror,
                 (struct message){ MESSAGE_POINT, 1, 0, slice_of(data, sizeof(data)) });
    pair_settle(&pair.mirror);
    assert_int_equal(pair.mirror.log->last_number, GAP_LEN + 3);
    assert_true(pair.mirror.is_connected);
}

static void set_clock_back_for_a_job(int64_t seconds)
{
    pair.set_back = seconds * SECOND;
    replica_mark_point(HOLDER_REPLICA, wall_now());
    pair_settle(&pair.holder);
}

TEST(test_a_jobs_mark_follows_the_clock_at_once_and_no_minute_comes_twice)
{
    for (int64_t seconds = -60; seconds <= 60; seconds += 120) {
        begin(1);
        set_clock_back_for_a_job(seconds);
        assert_int_equal(newest_point(pair.holder.log)->since, wall_now());
        pair_run(50);
        (void)pair_write(0, 1, 2);
        (void)pair_step_at(&pair.holder, 60 * NS_PER_S);
        assert_int_equal(newest_point(pair.holder.log)->since, wall_now() - (seconds > 0));
    }
}

TEST(test_only_the_epoch_that_saw_a_step_corrects_its_points)
{
    enum { CONNECTED, OLD_MIRROR, NEW_EPOCH };

    for (int is = CONNECTED; is <= NEW_EPOCH; is++) {
        begin(1);
        set_clock_back_for_a_job(100);
        pair_run(50);
        (void)pair_write(0, 1, 2);
        if (is == NEW_EPOCH)
            new_epoch();
        pair_run(50);
        HOLDER_REPLICA->session.protocol = is == OLD_MIRROR ? 3 : 4;
        set_clock_back_for_a_job(0);
        pair_run(50);
        assert_int_equal(pair.holder.costs.sent[MESSAGE_REDATE], is == CONNECTED);
        for (size_t i = 0; i < 4; i++)
            assert_int_equal(pair.holder.log->all.items[i].is_redated, i == 2 && is != NEW_EPOCH);
    }
}

TEST(test_a_marker_pins_the_earlier_time_and_stops_the_clock_from_jumping)
{
    static const wall_ns rows[][2] = { { 0, 5 }, { 4, 4 }, { 6, 5 } };
    uint8_t sector[SECTOR_LEN] = { 0 };

    begin(1);
    rewind_marker_write(sector, 5, /*has_no_undo=*/false);
    for (size_t at = 2; at-- > 0;) {
        assert_int_not_equal(
            replica_write(HOLDER_REPLICA, at * SECTOR_LEN, slice_of(sector, sizeof(sector))), 0);
        pair_run(50);
        assert_int_equal(pair.holder.log->policy.is_rewinding, at == 0);
    }
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        pair.command.points.target = rows[i][0];
        pair.command.set.size = i * IMAGE_LEN;
        pair_command();
        assert_int_equal(pair.holder.log->policy.pin, rows[i][1]);
        assert_int_equal(pair.holder.log->policy.keep, DAY_OF_POINTS);
        assert_int_equal(pair.holder.log->policy.volume_size, MAX(i, 1u) * IMAGE_LEN);
    }
    set_clock_back_for_a_job(100);
    assert_int_equal(points_take_due(HOLDER_REPLICA), wall_now() + 100 * SECOND);
}

TEST(test_nothing_is_written_until_the_marker_was_looked_for)
{
    for (int64_t keep = 0; keep <= SECOND; keep += SECOND) {
        pair_begin(keep);
        assert_int_equal(point_log_end_current(pair.holder.log, 0), 0);
        pair_restart(&pair.holder);
        pair_run(50);
        assert_false(pair.holder.log->has_policy);
        pair.holder.stuck_verbs = 1 << VERB_READ;
        new_epoch();
        assert_int_equal(points_await_marker(HOLDER_REPLICA), keep != 0);
        (void)pair_write(9, 1, 1);
        assert_int_equal(replica_applied(HOLDER_REPLICA), keep == 0);
        assert_null(point_log_current(pair.holder.log));
    }
}

TEST(test_the_status_rounds_sizes_to_five_bits)
{
    static const uint64_t rows[][2] = {
        { 0, 0 }, { 31, 31 }, { 33, 32 }, { 63, 62 }, { 1023, 992 }
    };

    begin(1);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        pair.holder.log->summary =
            (struct point_summary){ rows[i][0], (int64_t)rows[i][0], rows[i][0] };
        assert_int_equal(HOLDER_STATUS.points.used, rows[i][1]);
        assert_int_equal(HOLDER_STATUS.points.needed, rows[i][1]);
        assert_int_equal(HOLDER_STATUS.points.reach, rows[i][1]);
    }
    pair.holder.log->summary.reach = DAY_OF_POINTS;
    assert_int_equal(HOLDER_STATUS.points.reach, DAY_OF_POINTS);
}

TEST(test_background_work_pauses_unless_writes_wait_for_it)
{
    begin(128);
    (void)pair_write(0, 128, 2);
    take();
    assert_int_equal(pair_step_at(&pair.holder, pair.now), REPLICA_TICK_NS);
    point_log_begin_check(pair.holder.log);
    assert_int_equal(pair_step_at(&pair.holder, pair.now), 10 * NS_PER_MS);
    assert_int_equal(point_log_forgo_after(pair.holder.log, pair.holder.log->all.items[0].since),
                     0);
    (void)pair_begin_write(0, 1, 3);
    assert_int_equal(pair_step_at(&pair.holder, pair.now), 1);
    assert_int_equal(pair_count_requests(&pair.holder, VERB_READ), 0);
    assert_int_equal(replica_applied(HOLDER_REPLICA), 2);
    replica_close(HOLDER_REPLICA);
    pair_settle(&pair.holder);
    assert_true(point_log_is_learning(pair.holder.log));
}

/* --- Saving */

static size_t saved_sectors(const struct side *s)
{
    return (size_t)(128 - __builtin_popcountll(point_log_unsaved(s->log, 0, 64)) -
                    __builtin_popcountll(point_log_unsaved(s->log, 64, 64)));
}

TEST(test_a_stream_is_saved_ahead_by_its_length_or_eight_times_that_in_blank_space)
{
    static const struct {
        size_t with_data, first, count; /* one more sector is written after these */
        size_t ahead;
    } rows[] = { { 128, 10, 3, 3 }, { 128, 120, 5, 2 }, { 1, 10, 3, 24 },
                 { 1, 10, 5, 32 },  { 1, 120, 3, 4 },   { 1, 60, 1, 8 } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const size_t end = rows[i].first + rows[i].count;

        begin(rows[i].with_data);
        (void)pair_write(rows[i].first, rows[i].count, 2);
        (void)pair_write(end, 1, 2);
        assert_int_equal(saved_sectors(&pair.holder), rows[i].count + 1 + rows[i].ahead);
        pair_run(50);
        (void)pair_write(end + 1, 1, 2);
        assert_int_equal(saved_sectors(&pair.holder), rows[i].count + 1 + rows[i].ahead);
        take();
        (void)pair_write(end + 2, 1, 2);
        pair_run(50);
        assert_int_equal(saved_sectors(&pair.holder) + saved_sectors(&pair.mirror), 2);
    }
}

TEST(test_only_space_that_is_known_to_be_blank_is_saved_without_a_read)
{
    for (int is_cold = 0; is_cold <= 1; is_cold++) {
        begin(1);
        (void)pair_write(40, 1, 1);
        take();
        pair.holder.has_cold_checksums = is_cold == 1;
        (void)pair_write(20, 4, 2);
        (void)pair_write(24, 1, 2);
        assert_int_equal(saved_sectors(&pair.holder), is_cold == 1 ? 5 : 12);
    }
    begin(40);
    (void)pair_write(20, 20, 2);
    pair_run(50);
    pair_forget_costs();
    HOLDER_REPLICA->streams = (struct streams){ 0 };
    (void)pair_write(21, 50, 3);
    assert_int_equal(pair.holder.costs.reads, 0);
    assert_int_equal(saved_sectors(&pair.holder), 51);
}

TEST(test_a_damaged_sector_is_saved_only_if_a_write_changes_it)
{
    for (size_t damaged = 4; damaged < 8; damaged++) {
        uint8_t data[EXTENT_LEN];

        begin(16);
        memset(data, 2, sizeof(data));
        memset(data + (damaged - 4) * SECTOR_LEN, 1, SECTOR_LEN);
        memset(pair.holder.image + EXTENT_LEN, 0, EXTENT_LEN);
        pair.holder.image[10 * SECTOR_LEN] = 0; /* ahead of the writes */
        assert_int_not_equal(
            replica_write(HOLDER_REPLICA, EXTENT_LEN, slice_of(data, sizeof(data))), 0);
        (void)pair_write(8, 1, 1);
        assert_int_equal(point_log_unsaved(pair.holder.log, 0, 13), 0x40f | 1 << damaged);
    }
}

TEST(test_a_repair_ends_the_current_point_at_its_time)
{
    uint8_t data[SECTOR_LEN];

    begin(4);
    pair.holder.image[0] ^= 1;
    assert_int_equal(pair_read(0, 1, data), -EAGAIN);
    pair_run(TICK_MS);
    assert_int_equal(newest_point(pair.holder.log)->until, wall_now());
}

TEST(test_a_catch_up_ends_with_a_point_unless_a_rewind_writes)
{
    for (int rewinds = 0; rewinds <= 1; rewinds++) {
        begin(1);
        pair.command.points.step = rewinds == 1 ? REWIND_WRITING : REWIND_NONE;
        pair_command();
        (void)pair_write(0, 1, 2);
        pair_disconnect();
        pair_run(100);
        assert_int_equal(point_log_current(pair.mirror.log) == NULL, rewinds);
    }
}

TEST(test_a_mirror_corrects_no_point_by_its_own_clock)
{
    begin(1);
    set_clock_back_for_a_job(100);
    replica_mark_point(MIRROR_REPLICA, 0);
    (void)pair_step_at(&pair.mirror, pair.now);
    pair_run(50);
    pair.set_back = 0;
    pair_settle(&pair.mirror);
    assert_non_null(point_log_current(pair.mirror.log));
    assert_false(newest_point(pair.mirror.log)->is_redated);
}

TEST(test_the_last_sector_is_read_because_one_checksum_proves_nothing)
{
    begin(1);
    (void)pair_write(127, 1, 2);
    assert_int_equal(pair.holder.costs.reads, 1);
}

TEST(test_a_write_whose_sectors_were_saved_meanwhile_saves_nothing_ahead)
{
    begin(64);
    (void)pair_write(10, 4, 2);
    pair.holder.stuck_verbs = 1 << VERB_READ;
    (void)pair_write(14, 1, 2);
    assert_int_equal(point_log_save(pair.holder.log, 14, 1, pair.holder.image), 0);
    pair_run(20);
    assert_int_equal(replica_applied(HOLDER_REPLICA), 2);
    pair.holder.stuck_verbs = 0;
    pair_run(20);
    assert_int_equal(saved_sectors(&pair.holder), 5);
}

TEST(test_reading_ahead_takes_at_most_half_of_the_memory)
{
    begin(128);
    HOLDER_REPLICA->cfg.queue_len = 8 * SECTOR_LEN;
    (void)pair_write(10, 6, 2);
    (void)pair_write(16, 1, 2);
    assert_int_equal(saved_sectors(&pair.holder), 7 + 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_both_copies_know_the_purpose_of_a_mark, pair_end),
        cmocka_unit_test_teardown(
            test_a_mirror_forgets_a_request_that_a_mark_within_a_second_has_served, pair_end),
        cmocka_unit_test_teardown(test_a_new_holder_confirms_the_mark_that_the_former_one_has_taken,
                                  pair_end),
        cmocka_unit_test_teardown(
            test_a_new_epoch_leaves_room_for_a_deploy_that_the_holder_has_missed, pair_end),
        cmocka_unit_test_teardown(test_a_new_process_serves_only_a_request_of_the_last_minute,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_mark_waits_for_exactly_15_seconds, pair_end),
        cmocka_unit_test_teardown(test_a_mark_without_a_point_is_reported_without_a_time, pair_end),
        cmocka_unit_test_teardown(test_a_point_is_announced_again_at_the_next_minute, pair_end),
        cmocka_unit_test_teardown(test_a_point_begins_a_nanosecond_after_a_write_or_with_its_epoch,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_point_of_another_epoch_is_another_point, pair_end),
        cmocka_unit_test_teardown(
            test_a_jobs_mark_follows_the_clock_at_once_and_no_minute_comes_twice, pair_end),
        cmocka_unit_test_teardown(test_only_the_epoch_that_saw_a_step_corrects_its_points,
                                  pair_end),
        cmocka_unit_test_teardown(
            test_a_marker_pins_the_earlier_time_and_stops_the_clock_from_jumping, pair_end),
        cmocka_unit_test_teardown(test_nothing_is_written_until_the_marker_was_looked_for,
                                  pair_end),
        cmocka_unit_test_teardown(test_the_status_rounds_sizes_to_five_bits, pair_end),
        cmocka_unit_test_teardown(test_background_work_pauses_unless_writes_wait_for_it, pair_end),
        cmocka_unit_test_teardown(
            test_a_stream_is_saved_ahead_by_its_length_or_eight_times_that_in_blank_space,
            pair_end),
        cmocka_unit_test_teardown(test_only_space_that_is_known_to_be_blank_is_saved_without_a_read,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_damaged_sector_is_saved_only_if_a_write_changes_it,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_repair_ends_the_current_point_at_its_time, pair_end),
        cmocka_unit_test_teardown(test_a_catch_up_ends_with_a_point_unless_a_rewind_writes,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_mirror_corrects_no_point_by_its_own_clock, pair_end),
        cmocka_unit_test_teardown(test_the_last_sector_is_read_because_one_checksum_proves_nothing,
                                  pair_end),
        cmocka_unit_test_teardown(
            test_a_write_whose_sectors_were_saved_meanwhile_saves_nothing_ahead, pair_end),
        cmocka_unit_test_teardown(test_reading_ahead_takes_at_most_half_of_the_memory, pair_end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
