/* Which points a copy asks for and when, and what the other copy answers. */
#include "tests/unit/mirror/points/support_headers.h"

#define NONE   (-1)
#define SECOND (MINUTE / 60)

static struct point_name name_at(int64_t minute)
{
    return minute == NONE ? (struct point_name){ 0 } : (struct point_name){ time_of(minute), 1 };
}

static void assert_asks(int64_t after, int64_t before, int64_t shared)
{
    const struct point_request expected = { name_at(before), name_at(shared), name_at(after) };
    struct point_request request;

    assert_true(point_fetch_begin(copy.log, &request));
    assert_memory_equal(&request, &expected, sizeof(request));
}

static void assert_waits_until(int64_t elapsed)
{
    assert_true(step_after(elapsed - 1) >= 0);
    assert_false(asks());
    assert_true(step_after(elapsed) >= 0);
    assert_true(asks());
}

static void receive(int64_t minute)
{
    point_fetch_end(copy.log, POINT_SENT, &(struct point){ .since = time_of(minute), .epoch = 1 });
}

static void receive_sectors(uint64_t sector, size_t count)
{
    point_fetch_add(copy.log, &(struct point_record){ sector, count, copy.image });
}

TEST(test_points_are_ordered_by_epoch_and_then_by_times_that_are_near)
{
    static const struct {
        struct point_name name;
        bool may_be_earlier;
    } rows[] = { { { 101, 1 }, true },  { { 99, 3 }, false },  { { 99, 2 }, true },
                 { { 100, 2 }, false }, { { 110, 2 }, false }, { { 111, 2 }, true } };

    start_from("0.");
    set_policy((struct point_policy){ .keep = 10 });
    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        assert_int_equal(log_may_be_earlier(copy.log, rows[i].name, (struct point_name){ 100, 2 }),
                         rows[i].may_be_earlier);
    assert_non_null(point_log_find_name(copy.log, name_at(0)));
    assert_null(point_log_find_name(copy.log, name_at(NONE)));
    assert_null(point_log_find_name(copy.log, (struct point_name){ time_of(0), 2 }));
}

TEST(test_missed_points_come_first_then_the_oldest_and_then_merged_ones)
{
    static const int64_t requests[][3] = {
        { 3, 4, 5 }, { 1, 2, 2 }, { NONE, 1, 1 }, { 5, 6, 6 }, { 2, 3, 3 }
    };

    start_from("1#2 2#4l 3#6 4#8lu 5 6#11.");
    assert_false(asks());
    set_policy(AMPLE);
    for (int checks = 0; checks < 2; checks++) {
        for (size_t i = 0; i < ARRAY_LEN(requests); i++) {
            if (checks == 0)
                assert_asks(requests[i][0], requests[i][1], requests[i][2]);
            else
                assert_true(asks());
            assert_false(asks());
            point_fetch_end(copy.log, POINT_NONE, NULL);
        }
        assert_false(asks() || point_log_lacks_past(copy.log));
        assert_int_equal(copy.file_writes, 2); /* the two flags */
        point_log_begin_check(copy.log);
    }
}

TEST(test_a_gap_is_asked_about_only_if_its_points_could_stay)
{
    static const struct {
        const char *rule, *points;
        int64_t keep;
        uint64_t budget, crowded_at;
        bool is_rewinding, asks;
    } rows[] = {
        { "young enough", "0#2 5.", 5 * MINUTE + 1, 800, 0, false, true },
        { "too old", "0#2 5.", 5 * MINUTE, 800, 0, false, false },
        { "a rewind", "0#2 5.", FOREVER, 800, 0, true, false },
        { "points are off", "0#2l 5.", 0, 800, 0, false, false },
        { "the budget has grown by a third", "0#2 5.", FOREVER, 800, 600, false, true },
        { "by less", "0#2 5.", FOREVER, 800, 601, false, false },
        { "under three eighths are used", "0/235 5#3.", FOREVER, 800, 0, false, true },
        { "three eighths are", "0/236 5#3.", FOREVER, 800, 0, false, false },
        { "the oldest needs no such room", "0#2/500 5.", FOREVER, 800, 0, false, true },
        { "under three eighths of the list", "0 1#3 2 3 4 5 6 7 8 9 10.", FOREVER, MIB, 0, false,
          true },
        { "three eighths of it", "0 1#3 2 3 4 5 6 7 8 9 10 11.", FOREVER, MIB, 0, false, false },
        { "no number is free", "0 5l.", FOREVER, MIB, 0, false, false },
        { "nothing after it is confirmed", "0 5#3lu", FOREVER, MIB, 0, false, false },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        start_from(rows[i].points);
        copy.log->all.items[0].crowded_at = rows[i].crowded_at;
        set_policy((struct point_policy){
            .keep = rows[i].keep, .budget = rows[i].budget, .is_rewinding = rows[i].is_rewinding });
        lacks_review(copy.log);
        if (asks() != rows[i].asks)
            fail_msg("%s", rows[i].rule);
    }
    start_from("0#2.");
    assert_true(point_log_lacks_past(copy.log)); /* until a policy says otherwise */
}

TEST(test_a_fetch_leaves_a_place_in_the_list_for_the_next_point)
{
    for (size_t places = 1; places <= 2; places++) {
        start_from("0 5#10l.");
        set_policy(AMPLE);
        copy.log->all.cap = 2 + places;
        assert_int_equal(asks(), places == 2);
        assert_int_equal(point_log_lacks_past(copy.log), places == 2);
    }
    receive(3);
    assert_true(take_at(6) && take_at(7));
    while (run_syncs())
        continue;
    assert_offers("the list has filled meanwhile", "0 5 6 7");
}

TEST(test_a_fetched_point_is_listed_after_its_records_and_its_header_are_synced)
{
    struct point_sync which;
    struct point p;

    start_fetching();
    copy.log->cfg.draft_sync_len = POINT_LEN + RECORD_LEN;
    receive_sectors(0, 1);
    assert_true(point_fetch_wants_more(copy.log));
    assert_int_equal(step_after(0), 0);
    receive_sectors(0, 2);
    assert_false(point_fetch_wants_more(copy.log));
    which = begin_sync();
    assert_covers(which, 9, 9, false);
    assert_false(point_fetch_wants_more(copy.log));
    point_fetch_end(copy.log, POINT_SENT,
                    &(struct point){ .since = time_of(3), .epoch = 7, .is_marked = true });
    assert_false(point_fetch_is_open(copy.log) || run_syncs());
    point_fetch_cancel(copy.log); /* the connection is needed no more */
    end_sync(which);
    which = begin_sync();
    assert_covers(which, 9, 9, true);
    assert_int_equal(point_header_read(&config.store, 9, &p), -ENOENT);
    end_sync(which);
    which = begin_sync();
    assert_covers(which, 9, 9, false);
    assert_true(header_of(10).lacks_past);
    end_sync(which);
    assert_false(header_of(10).lacks_past);
    p = header_of(9);
    assert_true(p.is_marked && p.is_confirmed && p.lacks_past && p.epoch == 7 && p.next == 10);
    assert_int_equal(p.until, time_of(3));
    assert_int_equal(p.len, POINT_LEN + RECORD_LEN);
    assert_int_equal(copy.log->recorded, p.len);
    assert_int_equal(copy.log->all.items[1].least_len, p.len);
}

TEST(test_a_fetched_point_inherits_the_gap_and_adds_no_false_age)
{
    static const struct {
        const char *points;
        int64_t minute;
        bool lacks_past, is_oldest_unmeasured;
    } rows[] = { { "0 5#10l.", 3, true, false },
                 { "0 5#10.", 3, false, false },
                 { "5#10.", 9, true, false },
                 { "0 5#10l.", 9, true, true } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        start_from(rows[i].points);
        set_policy(AMPLE);
        settle(0);
        assert_true(asks());
        receive(rows[i].minute);
        settle(0);
        assert_int_equal(header_of(9).lacks_past, rows[i].lacks_past);
        assert_int_equal(copy.log->all.items[0].is_unmeasured, rows[i].is_oldest_unmeasured);
    }
}

TEST(test_a_point_that_the_copy_has_is_passed_over)
{
    start_from("5#10 3 6.");
    set_policy(AMPLE);
    assert_asks(NONE, 5, 5);
    receive(3);
    settle(1);
    assert_asks(NONE, 3, 3);
    point_fetch_cancel(copy.log);
    assert_false(copy.files[9].exists);
    assert_asks(NONE, 5, 5);

    start_fetching();
    receive(6);
    assert_false(point_log_lacks_past(copy.log));
}

TEST(test_two_senders_that_order_points_differently_do_not_lead_in_a_circle)
{
    static const int64_t sent[] = { 3, 4, 3 };

    start_from("5#10 3 4 6.");
    set_policy(AMPLE);
    for (int attempts = 0; attempts < 2; attempts++) {
        for (size_t i = 0; i < ARRAY_LEN(sent); i++) {
            settle(10 * attempts + (int64_t)i);
            assert_true(asks());
            receive(sent[i]);
        }
        assert_asks(NONE, 4, 6);
        point_fetch_cancel(copy.log);
    }
}

TEST(test_the_point_of_a_deploy_is_fetched_if_a_crash_has_left_it_incomplete)
{
    const struct point_name just_before = { time_of(2) - 1, 1 };
    struct point_request request;

    start_from("0 2u 3u 5#10.");
    set_policy((struct point_policy){ .keep = FOREVER, .budget = 1 });
    lacks_review(copy.log);
    assert_false(point_log_lacks_past(copy.log));
    assert_int_equal(point_log_note_deploy(copy.log, name_at(2)), 0);
    assert_true(point_fetch_begin(copy.log, &request));
    assert_memory_equal(&request.after, &just_before, sizeof(just_before));
    point_fetch_end(copy.log, POINT_SENT,
                    &(struct point){ .since = time_of(2), .epoch = 1, .is_marked = true });
    while (run_syncs())
        continue;
    assert_int_equal(point_log_find_name(copy.log, name_at(2))->number, 9);
    assert_true(asks());
    point_fetch_end(copy.log, POINT_NONE, NULL);
    assert_int_equal(point_log_note_deploy(copy.log, name_at(2)), 0);
    assert_false(point_log_lacks_past(copy.log));

    start_from("0 2u 5#10l.");
    set_policy(AMPLE);
    assert_asks(2, 5, 5); /* a rewind may have discarded it */
}

TEST(test_a_copy_that_has_lost_all_points_lacks_them)
{
    start_from("0 1");
    set_policy(AMPLE);
    point_log_set_absent(copy.log, false);
    point_log_leave_gap(copy.log);
    log_drop_all(copy.log);
    assert_true(point_log_lacks_past(copy.log));
    take(5);
    assert_asks(NONE, 5, 5);

    start_from("");
    assert_false(point_log_lacks_past(copy.log));
}

TEST(test_a_refused_request_names_a_later_point_or_waits_twice_as_long)
{
    int64_t at = SECOND;

    start_fetching();
    point_fetch_end(copy.log, POINT_FAILED, NULL);
    assert_waits_until(at);
    point_fetch_end(copy.log, POINT_NOT_SHARED, NULL);
    assert_asks(0, 5, 6);
    for (int refusals = 0; refusals < 10; refusals++) {
        point_fetch_end(copy.log, POINT_NOT_SHARED, NULL);
        at += SECOND << MIN(refusals, 7);
        assert_waits_until(at);
    }
    assert_true(take_at(9));
    point_fetch_end(copy.log, POINT_NOT_SHARED, NULL);
    assert_true(run_syncs());
    assert_false(asks()); /* the confirmation is not on disk */
    assert_true(run_syncs());
    assert_asks(0, 5, 9);
}

TEST(test_a_merged_point_is_not_worth_a_second_request)
{
    start_from("0 5#10 6.");
    set_policy(AMPLE);
    settle(0);
    assert_true(asks());
    point_fetch_end(copy.log, POINT_NOT_SHARED, NULL);
    assert_false(point_log_lacks_past(copy.log));
}

TEST(test_each_fetch_that_the_disk_refuses_doubles_the_pause)
{
    int64_t at = 0;

    start_fetching();
    for (int relapses = 1; relapses <= 12; relapses++) {
        copy.write_error = -ENOSPC;
        if (relapses % 3 == 0) {
            receive_sectors(0, 1);
        } else if (relapses % 3 == 1) {
            receive(3);
            assert_true(run_syncs());
        } else {
            point_fetch_cancel(copy.log);
            copy.resize_error = -ENOSPC;
            assert_false(asks());
        }
        copy.write_error = copy.resize_error = 0;
        assert_false(copy.files[9].exists);
        at += 10 * SECOND << MIN(relapses, 10);
        assert_waits_until(at);
        assert_true(point_log_lacks_past(copy.log));
    }
}

TEST(test_a_shortage_is_blamed_once_on_a_fetch_of_the_last_ten_minutes)
{
    for (int64_t at = 10 * MINUTE - 1; at <= 10 * MINUTE; at++) {
        start_fetching();
        receive_sectors(0, 1);
        assert_int_equal(step_after(at), 0);
        point_log_set_disk_low(copy.log, true);
        point_log_set_disk_low(copy.log, true);
        point_log_set_disk_low(copy.log, false);
        assert_waits_until(at + (at < 10 * MINUTE ? 20 : 10) * SECOND);
    }
}

TEST(test_a_check_ends_the_pause_but_not_a_low_disk)
{
    start_fetching();
    point_log_set_disk_low(copy.log, true);
    point_log_begin_check(copy.log);
    assert_false(asks());
    point_log_set_disk_low(copy.log, false);
    assert_true(asks());
}

TEST(test_a_write_takes_the_room_of_a_fetch_before_that_of_a_point)
{
    start_fetching();
    receive_sectors(0, 1);
    copy.disk_len = used();
    assert_int_equal(overwrite(6, 0, 1), 0);
    assert_int_equal(copy.log->all.count, 3);
    assert_waits_until(20 * SECOND);
}

TEST(test_the_pause_after_a_fetch_that_did_not_fit_ends_when_the_room_has_doubled)
{
    start_fetching();
    point_fetch_cancel(copy.log);
    point_log_set_disk_room(copy.log, 10);
    assert_true(asks());
    receive_sectors(0, 1);
    point_log_set_disk_room(copy.log, 20);
    assert_false(asks());
    point_log_set_disk_room(copy.log, 22);
    assert_true(asks());
}

TEST(test_a_fetch_stops_before_it_makes_the_disk_low)
{
    const uint64_t margin = (POINT_HEADER_LEN + 2 * RECORD_LEN) / 8;

    for (uint64_t less = 0; less <= 1; less++) {
        start_fetching();
        point_log_set_disk_room(copy.log, 2 * RECORD_LEN + margin - less);
        receive_sectors(0, 1);
        assert_true(point_fetch_is_open(copy.log));
        receive_sectors(1, 1);
        assert_int_equal(point_fetch_is_open(copy.log), less == 0);
    }
    assert_false(copy.files[9].exists);
    assert_waits_until(20 * SECOND);
    assert_int_equal(copy.log->all.count, 3);
    point_log_set_disk_room(copy.log, 1);
    receive_sectors(0, 1);
    assert_false(point_fetch_is_open(copy.log));
}

TEST(test_a_point_larger_than_the_budget_and_the_volume_is_given_up)
{
    for (uint64_t less = 0; less <= 1; less++) {
        start_fetching();
        set_policy((struct point_policy){
            .keep = FOREVER, .budget = POINT_HEADER_LEN + POINT_RECORD_HEAD_LEN - less });
        receive_sectors(0, SECTORS);
        assert_int_equal(point_fetch_is_open(copy.log), less == 0);
    }
}

TEST(test_sectors_that_the_volume_has_gained_are_always_stored)
{
    start_fetching();
    for (int i = 0; i < 2; i++) {
        receive_sectors(SECTORS - 1, 1);
        receive_sectors(SECTORS, 1);
        receive_sectors(1000 * SECTORS, 1);
    }
    assert_int_equal(copy.files[9].len, POINT_HEADER_LEN + 5 * RECORD_LEN);
}

static enum point_answer begin_sending(int64_t after, int64_t before, int64_t shared,
                                       struct point *out)
{
    set_policy(AMPLE);
    return point_send_begin(
        copy.log, &(struct point_request){ name_at(before), name_at(shared), name_at(after) }, out);
}

TEST(test_the_newest_point_of_the_gap_is_sent)
{
    static const struct {
        const char *points;
        int64_t after, before, shared, sent;
        enum point_answer answer;
        bool is_unmeasured;
    } rows[] = {
        { "1 3 5 7.", NONE, 5, 5, 3, POINT_PAUSED, false },
        { "1 3? 5 7.", 1, 5, 7, 3, POINT_PAUSED, true },
        { "1 3 5 7.", 2, 4, 7, 3, POINT_PAUSED, true },
        { "1 3u 5 7.", NONE, 5, 7, 1, POINT_PAUSED, true },
        { "1 9 5 7.", 1, 5, 7, 9, POINT_PAUSED, false },
        { "4 3 5 7.", 4, 5, 7, 3, POINT_PAUSED, false },
        { "3 5u 5 7.", NONE, 5, 5, 3, POINT_PAUSED, false },
        { "1u 3u 1 3 7.", NONE, 3, 7, 1, POINT_PAUSED, false },
        { "3 5 5u 7.", NONE, 5, 5, 3, POINT_PAUSED, false },
        { "1 3 5 7.", 3, 5, 7, 0, POINT_NONE, false },
        { "1 3 5 7.", 4, 5, 7, 0, POINT_NONE, false },
        { "1 3 5 7.", NONE, 1, 7, 0, POINT_NONE, false },
        { "1 3 5 7.", NONE, 5, 6, 0, POINT_NOT_SHARED, false },
        { "1 3 5 7.", NONE, 5, 3, 0, POINT_NOT_SHARED, false },
        { "1 3 5u 7.", NONE, 5, 5, 0, POINT_NOT_SHARED, false },
        { "1 3>4 5 7.", NONE, 5, 5, 0, POINT_NOT_SHARED, false },
    };
    struct point p;

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        start_from(rows[i].points);
        if (begin_sending(rows[i].after, rows[i].before, rows[i].shared, &p) != rows[i].answer ||
            (rows[i].answer == POINT_PAUSED &&
             (p.since != time_of(rows[i].sent) || p.is_unmeasured != rows[i].is_unmeasured)))
            fail_msg("row %zu", i);
    }
    start_from("1 3u");
    assert_true(take_at(5)); /* unconfirmed, but not by a crash */
    assert_int_equal(begin_sending(NONE, 3, 3, &p), POINT_NOT_SHARED);
    assert_int_equal(begin_sending(NONE, 3, 5, &p), POINT_PAUSED);
    assert_true(take_at(7));
    assert_int_equal(begin_sending(NONE, 7, 7, &p), POINT_FAILED);
    settle(7);
    assert_int_equal(begin_sending(NONE, 7, 7, &p), POINT_PAUSED);
    assert_int_equal(p.since, time_of(5));
}

TEST(test_sending_fails_only_if_one_of_its_files_goes)
{
    for (size_t gone = 0; gone < 5; gone++) {
        struct point_record record;
        struct point p;

        start_from("0 1 2 3 4 5 6.");
        assert_int_equal(begin_sending(NONE, 2, 3, &p), POINT_PAUSED);
        log_drop_at(copy.log, gone);
        assert_int_equal(point_send_next(copy.log, &record),
                         gone == 0 || gone == 4 ? POINT_SENT : POINT_FAILED);
        assert_int_equal(point_log_take_damage_count(copy.log), 0);
        assert_int_equal(begin_sending(NONE, 6, 6, &p), POINT_PAUSED);
        assert_int_equal(point_send_next(copy.log, &record), POINT_SENT);
    }
}

TEST(test_a_sender_drops_a_damaged_file_and_misses_it)
{
    for (uint64_t file = 1; file <= 2; file++) {
        struct point_record record;
        struct point p;

        start_from("1 2 3.");
        copy.files[file].bytes[0] ^= 1;
        assert_int_equal(begin_sending(NONE, 2, 3, &p), file == 1 ? POINT_FAILED : POINT_PAUSED);
        if (file == 2)
            assert_int_equal(point_send_next(copy.log, &record), POINT_FAILED);
        assert_offers("damage", file == 1 ? "2 3" : "3");
        assert_true(header_of(file + 1).lacks_past);
        assert_false(point_log_was_absent(copy.log));
        assert_int_equal(point_log_take_damage_count(copy.log), 1);
        assert_int_equal(point_log_take_damage_count(copy.log), 0);
    }
}

TEST(test_the_records_of_all_files_up_to_the_shared_point_are_sent)
{
    struct point_record record;
    struct point p;

    live_through("0 1 2 3");
    assert_false(point_log_was_absent(copy.log) || header_of(1).lacks_past); /* fetching is off */
    assert_int_equal(begin_sending(NONE, 0, 0, &p), POINT_NONE);
    assert_int_equal(begin_sending(NONE, 1, 3, &p), POINT_PAUSED);
    for (uint64_t sector = 0; sector < 3; sector++) {
        assert_int_equal(point_send_next(copy.log, &record), POINT_PAUSED);
        assert_int_equal(record.sector, sector);
    }
    assert_int_equal(point_send_next(copy.log, &record), POINT_SENT);
}

TEST(test_a_gap_is_noticed_at_a_start_and_again_when_a_point_goes)
{
    write_headers("0#3 5#9.");
    config.gap_len = 4;
    reopen(true);
    config.gap_len = 0;
    set_policy(AMPLE);
    for (int gaps = 0; gaps < 2; gaps++) {
        assert_true(asks());
        point_fetch_end(copy.log, POINT_NONE, NULL);
    }
    settle(0);
    log_drop_oldest(copy.log);
    assert_asks(NONE, 5, 5);
    assert_int_equal(step_after(0), 0);
    assert_int_equal(point_log_summary(copy.log).used, used());
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(
            test_the_pause_after_a_fetch_that_did_not_fit_ends_when_the_room_has_doubled, stop),
        cmocka_unit_test_teardown(test_points_are_ordered_by_epoch_and_then_by_times_that_are_near,
                                  stop),
        cmocka_unit_test_teardown(
            test_missed_points_come_first_then_the_oldest_and_then_merged_ones, stop),
        cmocka_unit_test_teardown(test_a_gap_is_asked_about_only_if_its_points_could_stay, stop),
        cmocka_unit_test_teardown(test_a_fetch_leaves_a_place_in_the_list_for_the_next_point, stop),
        cmocka_unit_test_teardown(
            test_a_fetched_point_is_listed_after_its_records_and_its_header_are_synced, stop),
        cmocka_unit_test_teardown(test_a_fetched_point_inherits_the_gap_and_adds_no_false_age,
                                  stop),
        cmocka_unit_test_teardown(test_a_point_that_the_copy_has_is_passed_over, stop),
        cmocka_unit_test_teardown(
            test_two_senders_that_order_points_differently_do_not_lead_in_a_circle, stop),
        cmocka_unit_test_teardown(
            test_the_point_of_a_deploy_is_fetched_if_a_crash_has_left_it_incomplete, stop),
        cmocka_unit_test_teardown(test_a_copy_that_has_lost_all_points_lacks_them, stop),
        cmocka_unit_test_teardown(test_a_refused_request_names_a_later_point_or_waits_twice_as_long,
                                  stop),
        cmocka_unit_test_teardown(test_a_merged_point_is_not_worth_a_second_request, stop),
        cmocka_unit_test_teardown(test_each_fetch_that_the_disk_refuses_doubles_the_pause, stop),
        cmocka_unit_test_teardown(test_a_shortage_is_blamed_once_on_a_fetch_of_the_last_ten_minutes,
                                  stop),
        cmocka_unit_test_teardown(test_a_check_ends_the_pause_but_not_a_low_disk, stop),
        cmocka_unit_test_teardown(test_a_write_takes_the_room_of_a_fetch_before_that_of_a_point,
                                  stop),
        cmocka_unit_test_teardown(test_a_fetch_stops_before_it_makes_the_disk_low, stop),
        cmocka_unit_test_teardown(test_a_point_larger_than_the_budget_and_the_volume_is_given_up,
                                  stop),
        cmocka_unit_test_teardown(test_sectors_that_the_volume_has_gained_are_always_stored, stop),
        cmocka_unit_test_teardown(test_the_newest_point_of_the_gap_is_sent, stop),
        cmocka_unit_test_teardown(test_sending_fails_only_if_one_of_its_files_goes, stop),
        cmocka_unit_test_teardown(test_a_sender_drops_a_damaged_file_and_misses_it, stop),
        cmocka_unit_test_teardown(test_the_records_of_all_files_up_to_the_shared_point_are_sent,
                                  stop),
        cmocka_unit_test_teardown(test_a_gap_is_noticed_at_a_start_and_again_when_a_point_goes,
                                  stop),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
