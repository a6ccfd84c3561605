/* What the undo log writes to its files, when it syncs them, and what it makes of a crash or a failing disk. */
#include "base/byte_order.h"
#include "mirror/points/marker.h"
#include "tests/unit/mirror/points/support_headers.h"

#define XXH_INLINE_ALL
#define XXH_NO_INLINE_HINTS 1 /* see mirror/CMakeLists.txt */
#include <xxhash.h>

/* --- The format: docs/formats/mirrors.md */

static void put_sum(uint8_t *bytes, size_t len, uint64_t number, uint64_t offset)
{
    (void)be_put(bytes, XXH3_64bits_withSeed(bytes + 8, len - 8, (number << 40) + offset), 8);
}

TEST(test_flags_have_their_documented_values)
{
    static const struct {
        struct point point;
        uint32_t flags;
    } rows[] = {
        { { .purpose = POINT_FOR_JOB }, 0 },
        { { .purpose = POINT_FOR_REWIND }, 0 },
        { { .is_marked = true, .purpose = POINT_FOR_DEPLOY }, 1 },
        { { .is_confirmed = true }, 2 },
        { { .is_marked = true, .purpose = POINT_FOR_JOB }, 5 },
        { { .is_marked = true, .purpose = POINT_FOR_REWIND }, 9 },
        { { .is_unmeasured = true }, 16 },
        { { .lacks_past = true }, 32 },
        { { .is_redated = true }, 64 },
        { { .added = 128 * KIB - 1 }, 0x100 },
        { { .added = UINT64_C(1) << 50 }, 0xffffff00 },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct point p = { 0 };

        assert_int_equal(point_flags(&rows[i].point), rows[i].flags);
        point_set_flags(&p, rows[i].flags);
        assert_int_equal(point_flags(&p), rows[i].flags);
    }
}

TEST(test_headers_records_and_padding_have_their_documented_bytes)
{
    const struct point p = { .number = 3,
                             .since = 4,
                             .until = 5,
                             .epoch = 6,
                             .len = 99,
                             .synced_len = 88,
                             .is_confirmed = true,
                             .is_packed = true };
    uint8_t header[64] = { [11] = 2, [15] = 2, [23] = 4, [31] = 5, [39] = 6, [63] = 88 };
    uint8_t record[24] = { [15] = 7, [19] = 2, [23] = 1 }, padding[24] = { [19] = 64 }, bytes[24];

    copy.files[3].exists = true;
    assert_int_equal(point_header_write(&config.store, &p), 0);
    put_sum(header, sizeof(header), 3, 0);
    assert_memory_equal(copy.files[3].bytes, header, sizeof(header));
    assert_true(header_of(3).is_packed && header_of(3).synced_len == 88 && header_of(3).epoch == 6);
    assert_int_equal(
        point_record_encode(&(struct point_record){ 7, 2, NULL }, SECTOR_LEN, &p, bytes), 24);
    put_sum(record, sizeof(record), 3, 99);
    assert_memory_equal(bytes, record, sizeof(record));
    point_padding_begin(bytes);
    assert_memory_equal(bytes, padding, sizeof(padding));
}

TEST(test_a_right_sum_does_not_excuse_a_wrong_field)
{
    static const struct {
        size_t at;
        uint8_t byte;
        int result;
    } rows[] = { { 11, 1, 1 },
                 { 11, 0, ERR_CORRUPT },
                 { 11, 3, ERR_CORRUPT },
                 { 16, 0x80, ERR_CORRUPT },
                 { 24, 0x80, ERR_CORRUPT },
                 { 87, SECTOR_LEN + 1, ERR_CORRUPT },
                 { 87, SECTOR_LEN, ERR_CORRUPT } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        uint8_t *bytes = copy.files[1].bytes;
        struct point_record record;
        int rc;

        live_through("0");
        bytes[rows[i].at] = rows[i].byte;
        put_sum(bytes, POINT_HEADER_LEN, 1, 0);
        put_sum(bytes + POINT_HEADER_LEN, RECORD_LEN, 1, POINT_HEADER_LEN);
        rc = point_reader_start(&copy.log->job.reader, 1);
        assert_int_equal(rc < 0 ? rc : point_reader_next(&copy.log->job.reader, &record),
                         rows[i].result);
    }
}

TEST(test_a_torn_read_is_tried_three_times)
{
    for (unsigned torn = 2; torn <= 3; torn++) {
        struct point_reader *reader;
        struct point_record record;

        start_from("0.");
        assert_int_equal(overwrite(0, 0, 1), 0);
        reader = &copy.log->job.reader;
        copy.torn_reads = torn;
        assert_int_equal(point_reader_start(reader, 1), torn < 3 ? 0 : ERR_CORRUPT);
        assert_int_equal(point_reader_start(reader, 1), 0);
        copy.torn_reads = torn;
        assert_int_equal(point_reader_next(reader, &record), torn < 3 ? 1 : ERR_CORRUPT);
    }
}

TEST(test_a_reader_notices_each_change_of_the_file_that_it_leaves)
{
    static const struct {
        const char *before, *after;
        int result;
    } rows[] = { { "0 1 2.", "0 1 2.", 0 },          { "0 1 2.", "0>3 1 2.", -ENOENT },
                 { "0 1 2.", "0/99 1 2.", -ENOENT }, { "0 1 2.", "1#2 2.", -ENOENT },
                 { "0 1 2.", "0>2 2#3.", -ENOENT },  { "0.", "", -ENOENT },
                 { "0.", "0/99 1.", ERR_CORRUPT } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        uint8_t buffer[POINT_RECORD_HEAD_LEN + sizeof(copy.image)];
        struct point_reader reader = { .store = config.store, .buffer = buffer };
        struct point_record record;

        write_headers(rows[i].before);
        assert_int_equal(point_reader_start(&reader, 1), 0);
        write_headers(rows[i].after);
        assert_int_equal(point_reader_next(&reader, &record), rows[i].result);
    }
}

TEST(test_a_time_is_looked_up_in_the_newest_run_that_spans_it)
{
    static const struct {
        const char *points;
        int64_t minute;
        uint64_t number; /* 0: none */
    } rows[] = { { "0-5 3u 9.", 3, 1 }, { "5 2? 9.", 5, 1 }, { "5 2 9.", 5, 0 },
                 { "0-4? 9.", 4, 1 },   { "0 9?.", 10, 2 },  { "3 3 9.", 3, 2 } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct point *p;

        start_from(rows[i].points);
        p = points_find(&copy.log->all, time_of(rows[i].minute));
        assert_int_equal(p == NULL ? 0 : p->number, rows[i].number);
    }
    start_from("0-5 3-7 7.");
    points_withdraw_hidden(&copy.log->all);
    assert_int_equal(copy.log->all.items[0].until, time_of(3) - 1);
    assert_int_equal(copy.log->all.items[1].until, time_of(7));
    assert_false(point_covers(&copy.log->all.items[1], time_of(3) - 1));
    assert_false(point_covers(&(struct point){ .since = 1 }, 1));
}

TEST(test_a_marker_needs_its_words_and_its_whole_length)
{
    uint8_t bytes[REWIND_MARKER_LEN];

    rewind_marker_write(bytes, 7, /*has_no_undo=*/true);
    assert_memory_equal(bytes, "shoal rewinding\0\0\0\0\0\0\0\0\7\1", 25);
    assert_int_equal(rewind_marker_undo_point(slice_of(bytes, 25)), 7);
    assert_int_equal(rewind_marker_undo_point(slice_of(bytes, 24)), 0);
    assert_true(rewind_marker_has_no_undo(slice_of(bytes, 25)));
    rewind_marker_write(bytes, 7, /*has_no_undo=*/false);
    assert_false(rewind_marker_has_no_undo(slice_of(bytes, 25)));
    bytes[0] = bytes[24] = 1;
    assert_false(rewind_marker_has_no_undo(slice_of(bytes, 25)));
}

/* --- Restarts */

TEST(test_a_restart_follows_the_chain_as_far_as_it_is_whole)
{
    static const struct {
        const char *points;
        size_t count;
        uint64_t first_synced, last_synced;
        bool lacks_past, was_absent;
    } rows[] = {
        { "", 0, 1, 0, false, true },         { "0u", 0, 1, 0, false, true },
        { "0.", 1, 1, 1, false, false },      { "0 1", 2, 2, 2, false, true },
        { "0 1u 2u.", 3, 1, 3, false, true }, { "0>2 2#3u", 1, 1, 3, false, true },
        { "0/99 1u", 1, 1, 2, false, true },  { "0>2 2#3.", 1, 3, 3, true, false },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        start_from(rows[i].points);
        assert_int_equal(copy.log->all.count, rows[i].count);
        assert_int_equal(used(), rows[i].count * POINT_HEADER_LEN);
        assert_covers(copy.last_blocking_sync, rows[i].first_synced, rows[i].last_synced, true);
        assert_int_equal(copy.log->all.items[0].lacks_past, rows[i].lacks_past);
        assert_int_equal(point_log_was_absent(copy.log), rows[i].was_absent);
        assert_true(rows[i].count == 0 || header_of(newest_point(copy.log)->number).next == 0);
    }
}

TEST(test_an_unfinished_merge_of_an_older_release_is_no_point)
{
    write_headers("5#2.");
    copy.files[0].exists = true;
    copy.bad_file = 1;
    assert_int_equal(point_header_write(&config.store, &(struct point){ .next = 2 }), 0);
    config.gap_len = 4;
    reopen(true);
    config.gap_len = 0;
    assert_offers("file 0", "5");
    assert_false(copy.log->all.items[0].lacks_past);
}

TEST(test_a_restart_cuts_off_a_torn_record_but_not_a_synced_one)
{
    live_through("0");
    assert_int_equal(overwrite(0, 5, 1), 0);
    copy.files[1].bytes[POINT_LEN - 1] ^= 1;
    copy.files[1].bytes[POINT_LEN] ^= 1;
    reopen(true);
    assert_int_equal(used(), POINT_LEN);

    write_headers("0 1u");
    copy.files[2].bytes[0] ^= 1;
    reopen(true);
    assert_offers("a damaged header may hide records", "");
}

TEST(test_a_restart_with_too_many_files_keeps_the_newest)
{
    write_headers("0 1 2 3u 4u");
    config.points_max = 4;
    reopen(true);
    config.points_max = POINTS_MAX;
    assert_int_equal(copy.log->all.count, 4);
    assert_false(copy.files[1].exists);
}

TEST(test_no_log_opens_on_a_failing_disk)
{
    int *const errors[] = { &copy.list_error,  &copy.record_error, &copy.resize_error,
                            &copy.write_error, &copy.remove_error, &copy.sync_error };

    for (size_t i = 0; i < ARRAY_LEN(errors); i++) {
        write_headers("0>2 2#3.");
        *errors[i] = -EIO;
        assert_int_equal(point_log_open(&config, /*is_trusted=*/true, &copy.log), -EIO);
        assert_null(copy.log);
        assert_true(copy.files[3].exists);
    }
}

/* --- Syncs */

TEST(test_a_write_waits_for_a_sync_that_began_after_its_record)
{
    struct point_sync which;
    uint64_t first, second;

    start_from("0 1.");
    assert_int_equal(point_log_hold(copy.log), 0);
    assert_int_equal(overwrite(1, 0, 1), 0);
    first = point_log_hold(copy.log);
    which = begin_sync();
    assert_covers(which, 2, 2, false);
    assert_int_equal(point_log_hold(copy.log), first);
    assert_int_equal(overwrite(1, 1, 1), 0);
    second = point_log_hold(copy.log);
    assert_false(run_syncs() || point_log_has_synced(copy.log, first));
    end_sync(which);
    assert_int_equal(header_of(2).synced_len, POINT_HEADER_LEN + POINT_RECORD_HEAD_LEN);
    assert_true(point_log_has_synced(copy.log, first));
    assert_false(point_log_has_synced(copy.log, second));
    end_sync(begin_sync());
    assert_int_equal(point_log_hold(copy.log), 0);
    assert_int_equal(copy.log->recorded, 2 * POINT_RECORD_HEAD_LEN);
}

TEST(test_a_point_is_confirmed_after_both_syncs_in_either_order)
{
    for (int image_turn = 0; image_turn < 2; image_turn++) {
        struct point_sync which;

        start_from("0.");
        assert_false(point_log_wants_image_sync(copy.log));
        assert_true(take_at(1));
        assert_int_equal(header_of(1).until, time_of(0));
        point_log_image_sync_begins(copy.log);
        which = begin_sync();
        assert_covers(which, 1, 2, true);
        for (int turn = 0; turn < 2; turn++) {
            assert_false(header_of(2).is_confirmed);
            assert_int_equal(point_log_wants_image_sync(copy.log), turn <= image_turn);
            assert_int_equal(turn == image_turn ? point_log_image_synced(copy.log)
                                                : point_log_synced(copy.log, which, 0),
                             0);
        }
        assert_true(header_of(2).is_confirmed);
        assert_int_equal(step_after(MINUTE), 0);
        copy.file_writes = 0;
        which = begin_sync();
        assert_covers(which, 2, 2, false);
        end_sync(which);
        assert_int_equal(copy.file_writes, 0);
        assert_true(copy.log->needs_review);
    }
}

TEST(test_a_failed_sync_drops_the_points_and_releases_the_writes)
{
    struct point_sync which;
    uint64_t hold;

    start_from("0 1 2.");
    set_policy(AMPLE);
    assert_int_equal(overwrite(2, 0, 1), 0);
    which = begin_sync();
    assert_true(take_at(3));
    hold = point_log_hold(copy.log);
    assert_int_equal(point_log_synced(copy.log, which, -EIO), 0);
    assert_offers("a failed sync", "");
    assert_int_equal(copy.blocking_syncs,
                     3); /* before the last confirmed point, after it, and after the next */
    assert_covers(copy.last_blocking_sync, 1, 0, true);
    assert_false(run_syncs());
    assert_true(point_log_has_synced(copy.log, hold));
    assert_int_equal(point_log_unsaved(copy.log, 0, 8), 0);
    assert_int_equal(copy.log->shortage.until, time_of(3) + MINUTE / 6);
}

TEST(test_a_failed_log_answers_each_call_with_its_first_error)
{
    struct point_sync which;

    start_from("0 1.");
    assert_true(take_at(2));
    point_log_image_sync_begins(copy.log);
    which = begin_sync();
    assert_int_equal(point_log_synced(copy.log, which, -EROFS), -EROFS);
    copy.file_writes = 0;
    assert_int_equal(point_log_image_synced(copy.log), -EROFS);
    assert_int_equal(point_log_synced(copy.log, which, 0), -EROFS);
    assert_int_equal(point_log_save(copy.log, 0, 1, NULL), -EROFS);
    assert_int_equal(point_log_forgo_after(copy.log, 1), -EROFS);
    assert_int_equal(point_log_redate(copy.log, 9, 1), -EROFS);
    assert_int_equal(point_log_forgo_after(copy.log, time_of(0)), -EROFS);
    assert_int_equal(copy.file_writes, 0);
    copy.write_error = -EIO;
    assert_int_equal(point_log_mark(copy.log, POINT_FOR_JOB), -EROFS);
    assert_int_equal(point_log_redate(copy.log, 1, 1), -EROFS);
    assert_int_equal(point_log_end_current(copy.log, 0), -EROFS);
    assert_false(point_log_next_sync(copy.log, &which) || point_log_has_synced(copy.log, 0));
    set_policy(AMPLE);
    assert_false(job_may_begin(copy.log) || log_may_drop_oldest(copy.log));
}

TEST(test_no_write_follows_a_removal_that_may_not_last)
{
    int *const errors[] = { &copy.remove_error, &copy.sync_error };

    for (size_t i = 0; i < ARRAY_LEN(errors); i++) {
        start_from("0 1.");
        set_policy(AMPLE);
        copy.write_error = -EIO;
        *errors[i] = -EROFS;
        assert_int_equal(overwrite(1, 0, 1), -EROFS);
        assert_true(copy.files[2].exists);
    }
}

TEST(test_only_a_lack_of_space_makes_a_new_point_cost_older_ones)
{
    static const int errors[] = { -ENOSPC, -EDQUOT, -EIO };

    for (size_t i = 0; i < ARRAY_LEN(errors); i++) {
        start_from("0 1 2");
        set_policy(AMPLE);
        copy.resize_error = errors[i];
        assert_false(take_at(3));
        assert_offers("the newest stays", errors[i] == -EIO ? "0 1 2" : "2");
    }
}

TEST(test_a_file_that_grows_in_small_steps_is_padded)
{
    static const struct {
        size_t most, padding;
    } rows[] = { { 4 * RECORD_LEN - 1, 0 },
                 { 4 * RECORD_LEN, 4 * RECORD_LEN },
                 { 2000, 4 * POINT_LEN } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        live_through("");
        copy.log->cfg.padding_len = rows[i].most;
        take(0);
        assert_int_equal(used(), POINT_HEADER_LEN);
        for (size_t n = 0; n < 4; n++) {
            assert_int_equal(overwrite(0, n, 1), 0);
            settle(0);
            assert_int_equal(used(), POINT_LEN + MAX(rows[i].padding, n * RECORD_LEN));
            assert_true(rows[i].padding == 0 ||
                        copy.files[1].bytes[POINT_LEN + n * RECORD_LEN + POINT_RECORD_HEAD_LEN] ==
                            0);
            assert_offers("padded", "0");
        }
        assert_int_equal(overwrite(0, 4, 1), 0);
        assert_int_equal(used(), POINT_LEN + MAX(rows[i].padding, 4 * RECORD_LEN));
        settle(0);
        assert_int_equal(used() > POINT_LEN + 4 * RECORD_LEN, rows[i].padding > 0);
        take(1);
        assert_offers("closed", "0 1");
    }
}

/* --- Headers that change */

TEST(test_a_mark_keeps_its_highest_purpose)
{
    static const enum point_purpose asked[] = { POINT_FOR_JOB, POINT_FOR_DEPLOY, POINT_FOR_DEPLOY,
                                                POINT_FOR_JOB };

    start_from("0.");
    for (size_t i = 0; i < ARRAY_LEN(asked); i++)
        assert_int_equal(point_log_mark(copy.log, asked[i]), 0);
    assert_int_equal(copy.file_writes, 2);
    assert_int_equal(point_log_end_current(copy.log, 0), 0);
    assert_int_equal(point_log_mark(copy.log, POINT_FOR_REWIND), 0);
    assert_int_equal(header_of(1).purpose, POINT_FOR_DEPLOY);
    assert_int_equal(header_of(1).until, time_of(0));
}

TEST(test_the_wall_clock_may_gain_two_minutes_between_points)
{
    for (int64_t more = 0; more <= 1; more++) {
        start_from("0.");
        assert_true(take_at(1));
        assert_true(header_of(1).is_unmeasured); /* another process has taken it */
        assert_true(point_log_take(copy.log, time_of(4) + more, 1, (mono_ns)time_of(2)));
        assert_int_equal(header_of(2).is_unmeasured, more == 1);
    }
}

TEST(test_a_corrected_time_stays_a_valid_time)
{
    const int64_t time = time_of(5);
    const int64_t rows[][2] = { { 7, time + 7 },
                                { -time, 1 },
                                { INT64_MAX - time, INT64_MAX },
                                { INT64_MAX - time + 1, time } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        start_fetching();
        assert_int_equal(point_log_redate(copy.log, 10, rows[i][0]), 0);
        assert_int_equal(header_of(10).since, rows[i][1]);
        assert_int_equal(header_of(10).until, rows[i][1]);
        assert_true(header_of(10).is_redated && header_of(10).is_unmeasured &&
                    header_of(1).is_unmeasured);
        assert_false(point_fetch_is_open(copy.log));
        assert_int_equal(point_log_redate(copy.log, 11, 1), 0);
        assert_int_equal(header_of(11).until, 0);
    }
    start_from("0 1d 2.");
    assert_true(header_of(1).is_unmeasured);
    assert_false(header_of(2).is_unmeasured);
    for (int restarts = 0; restarts <= 1; restarts++) { /* with a fetched point in between */
        start_from(restarts ? "0 1>4 2 3d." : "0 1>4 2 3.");
        assert_int_equal(restarts ? 0 : point_log_redate(copy.log, 4, 7), 0);
        assert_true(header_of(2).is_unmeasured && header_of(3).is_unmeasured);
        assert_false(header_of(1).is_unmeasured);
    }
}

/* --- Checks */

TEST(test_a_check_that_begins_again_reads_the_newer_files_again)
{
    live_through("0+ 1");
    set_policy(AMPLE);
    point_log_begin_check(copy.log);
    assert_int_equal(step_after(MINUTE), 1);
    assert_int_equal(step_after(MINUTE), 1);
    assert_true(point_log_is_checking(copy.log));
    copy.files[2].bytes[POINT_LEN - 1] ^= 1;
    point_log_begin_check(copy.log);
    settle(1);
    assert_int_equal(point_log_take_damage_count(copy.log), 1);
}

TEST(test_a_step_reads_64_records_of_zeros)
{
    start_from("0.");
    for (uint64_t sector = 0; sector < 70; sector++)
        assert_int_equal(point_log_save(copy.log, sector, 1, NULL), 0);
    point_log_begin_check(copy.log);
    copy.read_len = 0;
    assert_int_equal(step_after(0), 1);
    assert_int_equal(copy.read_len, POINT_HEADER_LEN + 64 * POINT_RECORD_HEAD_LEN);
}

TEST(test_a_copy_that_loses_all_points_to_damage_has_missed_them)
{
    start_from("0 1.");
    log_drop_damaged(copy.log, 2);
    assert_offers("a rewind may be under way", "0 1");
    set_policy(AMPLE);
    assert_int_equal(overwrite(1, 0, 1), 0);
    log_drop_damaged(copy.log, 2);
    assert_int_equal(point_log_hold(copy.log), 0);
    assert_true(take_at(2) && take_at(3));
    assert_true(header_of(7).lacks_past);
    assert_false(header_of(8).lacks_past);

    start_from("0 1");
    set_policy(AMPLE);
    log_drop_damaged(copy.log, 1);
    assert_true(point_log_was_absent(copy.log));
}

/* --- Rewinds without an undo */

TEST(test_a_discarded_point_stays_until_its_header_is_synced)
{
    struct point_sync which;

    start_from("0>3 1 2*.");
    set_policy(AMPLE);
    assert_int_equal(point_log_forgo_after(copy.log, time_of(1)), 0);
    assert_false(header_of(1).is_confirmed || header_of(3).is_confirmed || header_of(3).is_marked);
    assert_false(forgo_may_return(copy.log, &copy.log->all.items[1]));
    assert_false(forgo_drop_oldest(copy.log));
    which = begin_sync();
    assert_false(forgo_drop_oldest(copy.log));
    end_sync(which);
    set_policy((struct point_policy){ .keep = FOREVER, .budget = MIB, .pin = time_of(0) });
    assert_false(forgo_drop_oldest(copy.log));
    set_policy(AMPLE);
    assert_int_equal(overwrite(2, 0, 1), 0); /* later files do not matter */
    (void)begin_sync();
    assert_int_equal(overwrite(2, 1, 1), 0);
    assert_true(forgo_drop_oldest(copy.log));
    assert_true(header_of(2).lacks_past);
    assert_int_equal(copy.blocking_syncs, 0);
    log_drop_oldest(copy.log);
    assert_false(forgo_drop_oldest(copy.log)); /* the open file */
}

TEST(test_a_rewind_without_an_undo_ends_a_fetch_for_good_and_confirms_no_later_point)
{
    struct point_sync which;

    start_fetching();
    point_fetch_add(copy.log, &(struct point_record){ 0, 8, copy.image });
    which = begin_sync();
    assert_true(take_at(7));
    assert_int_equal(point_log_forgo_after(copy.log, time_of(3)), 0); /* no such point */
    assert_true(point_fetch_is_open(copy.log));
    assert_int_equal(point_log_forgo_after(copy.log, time_of(5)), 0);
    assert_false(copy.files[9].exists || job_may_begin(copy.log));
    assert_int_equal(copy.blocking_syncs, 1);
    assert_int_equal(copy.log->syncs.confirmed_on_disk, 10);
    settle(7);
    assert_true(point_log_is_learning(copy.log));
    end_sync(which);
    settle(7);
    assert_false(point_log_is_learning(copy.log) || header_of(12).is_confirmed);
}

TEST(test_only_the_sectors_in_the_targets_chain_count_as_saved)
{
    live_through("0n 1n 2n 3.");
    set_policy(AMPLE);
    assert_int_equal(point_log_forgo_after(copy.log, time_of(1)), 0);
    copy.read_len = 0;
    settle(3);
    assert_true(copy.read_len < 8 * SECTOR_LEN);
    assert_int_equal(point_log_unsaved(copy.log, 4, 24), 0xf0000f);
    assert_int_equal(forgo_covered(copy.log, 8, 2), 3);
    assert_int_equal(point_log_unsaved(copy.log, 1000 * SECTORS, 64), UINT64_MAX);

    assert_int_equal(point_log_forgo_after(copy.log, time_of(0)), 0);
    assert_int_equal(point_log_unsaved(copy.log, 4, 24), 0xffffff);
    forgo_step(copy.log);
    assert_true(point_log_is_learning(copy.log));
    take(4);
    assert_int_equal(point_log_unsaved(copy.log, 4, 24), 0xffffff);
}

TEST(test_the_removal_of_a_point_that_may_return_is_synced)
{
    start_from("0>3 1 2.");
    assert_int_equal(point_log_forgo_after(copy.log, time_of(1)), 0);
    log_drop_oldest(copy.log);
    assert_int_equal(copy.blocking_syncs, 1);
    log_drop_oldest(copy.log); /* the target, which is then not looked for */
    settle(0);
    assert_int_equal(point_log_take_damage_count(copy.log), 0);
}

/* --- Records */

TEST(test_each_run_of_zeros_or_data_is_one_record)
{
    static const struct point_record expected[] = {
        { 64, 2, NULL }, { 66, 2, copy.image + 2 * SECTOR_LEN }, { 68, 60, NULL }, { 128, 64, NULL }
    };
    struct point_reader *reader;

    start_from("0");
    reader = &copy.log->job.reader;
    copy.image[2 * SECTOR_LEN] = copy.image[4 * SECTOR_LEN - 1] = 1;
    assert_int_equal(point_log_save(copy.log, 64, UINT64_MAX, copy.image), 0);
    assert_int_equal(point_log_save(copy.log, 128, UINT64_MAX, NULL), 0);
    assert_int_equal(point_reader_start(reader, 1), 0);
    for (size_t i = 0; i < ARRAY_LEN(expected); i++) {
        struct point_record r;

        assert_int_equal(point_reader_next(reader, &r), 1);
        assert_int_equal(r.sector, expected[i].sector);
        assert_int_equal(r.count, expected[i].count);
        assert_int_equal(r.data == NULL, expected[i].data == NULL);
        if (r.data != NULL)
            assert_memory_equal(r.data, expected[i].data, r.count * SECTOR_LEN);
    }
    assert_int_equal(point_log_unsaved(copy.log, 64, 64) | point_log_unsaved(copy.log, 128, 64), 0);
    for (uint64_t group = 20; group > 0; group--)
        point_log_note_write(copy.log, group * 64,
                             slice_of(copy.image + SECTOR_LEN, 3 * SECTOR_LEN));
    point_log_note_write(copy.log, 129, slice_of(copy.image + 2 * SECTOR_LEN, SECTOR_LEN));
    point_log_note_write(copy.log, 140, slice_of(copy.image, 2 * SECTOR_LEN));
    assert_int_equal(newest_point(copy.log)->added, 3 * SECTOR_LEN); /* 65, 129 and 130 */
}

TEST(test_a_write_goes_on_when_its_first_record_costs_all_points)
{
    start_from("0");
    set_policy(AMPLE);
    assert_true(take_at(1));
    assert_non_null(point_log_current(copy.log));
    for (int64_t minute = 2; minute <= 3; minute++)
        assert_int_equal(point_log_end_current(copy.log, time_of(minute)), 0);
    assert_int_equal(newest_point(copy.log)->until, time_of(2));
    copy.write_error = -EIO;
    assert_int_equal(point_log_save(copy.log, 0, 5, NULL), 0);
    point_log_note_write(copy.log, 0, slice_of(copy.image, SECTOR_LEN));
    assert_offers("none is left", "");
    assert_int_equal(copy.log->first_unconfirmed, 0);
    set_policy((struct point_policy){ .is_rewinding = true });
    log_give_up(copy.log, -EIO); /* nothing is left that a rewind could need */
    assert_int_equal(step_after(MINUTE), 0);
}

TEST(test_a_log_that_fails_while_it_takes_a_point_keeps_all_files)
{
    start_from("0 1.");
    copy.bad_file = 2;
    assert_false(take_at(2));
    set_policy((struct point_policy){ .keep = 0 });
    log_drop_damaged(copy.log, 2);
    assert_int_equal(step_after(2 * MINUTE), -EIO);
    assert_int_equal(copy.log->all.count, 3);
}

TEST(test_a_start_rewrites_only_the_newest_header_if_corrections_are_complete)
{
    write_headers("0 1? 2d 3.");
    copy.file_writes = 0;
    reopen(true);
    assert_int_equal(copy.file_writes, 1);
}

TEST(test_padding_is_no_record_for_a_reader_of_heads)
{
    struct point_record record;
    struct point_reader *reader;

    start_from("0.");
    copy.log->cfg.padding_len = 100;
    writer_pad(copy.log, &copy.log->writer, newest_point(copy.log));
    reader = &copy.log->job.reader;
    reader->skips_data = true;
    assert_int_equal(point_reader_start(reader, 1), 0);
    assert_int_equal(point_reader_next(reader, &record), 0);
}

TEST(test_a_point_that_cannot_be_discarded_costs_all_points)
{
    start_from("0 1 2 3.");
    set_policy(AMPLE);
    copy.bad_file = 4;
    assert_int_equal(point_log_forgo_after(copy.log, time_of(0)), 0);
    assert_offers("a failed header", "");
    assert_int_equal(log_used(copy.log), 0);
    assert_true(point_log_lacks_past(copy.log)); /* the other copy has them */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_flags_have_their_documented_values, stop),
        cmocka_unit_test_teardown(test_headers_records_and_padding_have_their_documented_bytes,
                                  stop),
        cmocka_unit_test_teardown(test_a_right_sum_does_not_excuse_a_wrong_field, stop),
        cmocka_unit_test_teardown(test_a_torn_read_is_tried_three_times, stop),
        cmocka_unit_test_teardown(test_a_reader_notices_each_change_of_the_file_that_it_leaves,
                                  stop),
        cmocka_unit_test_teardown(test_a_time_is_looked_up_in_the_newest_run_that_spans_it, stop),
        cmocka_unit_test_teardown(test_a_marker_needs_its_words_and_its_whole_length, stop),
        cmocka_unit_test_teardown(test_a_restart_follows_the_chain_as_far_as_it_is_whole, stop),
        cmocka_unit_test_teardown(test_an_unfinished_merge_of_an_older_release_is_no_point, stop),
        cmocka_unit_test_teardown(test_a_restart_cuts_off_a_torn_record_but_not_a_synced_one, stop),
        cmocka_unit_test_teardown(test_a_restart_with_too_many_files_keeps_the_newest, stop),
        cmocka_unit_test_teardown(test_no_log_opens_on_a_failing_disk, stop),
        cmocka_unit_test_teardown(test_a_write_waits_for_a_sync_that_began_after_its_record, stop),
        cmocka_unit_test_teardown(test_a_point_is_confirmed_after_both_syncs_in_either_order, stop),
        cmocka_unit_test_teardown(test_a_failed_sync_drops_the_points_and_releases_the_writes,
                                  stop),
        cmocka_unit_test_teardown(test_a_failed_log_answers_each_call_with_its_first_error, stop),
        cmocka_unit_test_teardown(test_no_write_follows_a_removal_that_may_not_last, stop),
        cmocka_unit_test_teardown(test_only_a_lack_of_space_makes_a_new_point_cost_older_ones,
                                  stop),
        cmocka_unit_test_teardown(test_a_file_that_grows_in_small_steps_is_padded, stop),
        cmocka_unit_test_teardown(test_a_mark_keeps_its_highest_purpose, stop),
        cmocka_unit_test_teardown(test_the_wall_clock_may_gain_two_minutes_between_points, stop),
        cmocka_unit_test_teardown(test_a_corrected_time_stays_a_valid_time, stop),
        cmocka_unit_test_teardown(test_a_check_that_begins_again_reads_the_newer_files_again, stop),
        cmocka_unit_test_teardown(test_a_step_reads_64_records_of_zeros, stop),
        cmocka_unit_test_teardown(test_a_copy_that_loses_all_points_to_damage_has_missed_them,
                                  stop),
        cmocka_unit_test_teardown(test_a_discarded_point_stays_until_its_header_is_synced, stop),
        cmocka_unit_test_teardown(
            test_a_rewind_without_an_undo_ends_a_fetch_for_good_and_confirms_no_later_point, stop),
        cmocka_unit_test_teardown(test_only_the_sectors_in_the_targets_chain_count_as_saved, stop),
        cmocka_unit_test_teardown(test_the_removal_of_a_point_that_may_return_is_synced, stop),
        cmocka_unit_test_teardown(test_each_run_of_zeros_or_data_is_one_record, stop),
        cmocka_unit_test_teardown(test_a_write_goes_on_when_its_first_record_costs_all_points,
                                  stop),
        cmocka_unit_test_teardown(test_a_log_that_fails_while_it_takes_a_point_keeps_all_files,
                                  stop),
        cmocka_unit_test_teardown(
            test_a_start_rewrites_only_the_newest_header_if_corrections_are_complete, stop),
        cmocka_unit_test_teardown(test_padding_is_no_record_for_a_reader_of_heads, stop),
        cmocka_unit_test_teardown(test_a_point_that_cannot_be_discarded_costs_all_points, stop),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
