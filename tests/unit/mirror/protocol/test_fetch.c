/* How a copy fetches the points that it lacks, and how both check their files. */
#include "base/byte_order.h"
#include "mirror/points/impl.h"
#include "tests/unit/mirror/protocol/support_past.h"

TEST(test_a_malformed_message_about_the_past_ends_the_connection)
{
    static const struct {
        uint8_t kind;
        uint64_t value;
        size_t len;
        bool is_taken;
    } rows[] = {
        { MESSAGE_ASK, 0, 48, true },
        { MESSAGE_ASK, 0, 47, false },
        { MESSAGE_RECORD, 64, 0, true },
        { MESSAGE_RECORD, 0, 0, false },
        { MESSAGE_RECORD, 63 * 256 + 1, SECTOR_LEN, true },
        { MESSAGE_RECORD, 63 * 256 + 2, 0, false },
        { MESSAGE_RECORD, 2, SECTOR_LEN, false },
        { MESSAGE_RECORD, 1, 2 * SECTOR_LEN, false },
        { MESSAGE_ANSWER, POINT_PAUSED, 0, true },
        { MESSAGE_ANSWER, POINT_PAUSED + 1, 0, false },
        { MESSAGE_ANSWER, POINT_PAUSED + 2, 0, false },
        { MESSAGE_ANSWER, POINT_NONE, 0, true },
        { MESSAGE_ANSWER, POINT_NONE, 28, false },
        { MESSAGE_ANSWER, POINT_SENT, 0, false },
        { MESSAGE_ANSWER, POINT_SENT, 28, false }, /* it has no time */
        { MESSAGE_MORE, 0, 0, false },
        { MESSAGE_REDATE, UINT64_MAX, 8, true },
        { MESSAGE_REDATE, 0, 9, false },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        pair_begin(DAY_OF_POINTS);
        deliver(&pair.mirror, rows[i].kind, 1, rows[i].value, rows[i].len);
        if (pair.mirror.is_connected != rows[i].is_taken)
            fail_msg("row %zu", i);
    }
    deliver(&pair.holder, MESSAGE_CHECK, 0, 0, 0);
    assert_false(pair.holder.is_connected);

    pair_begin(DAY_OF_POINTS);
    MIRROR_REPLICA->session.protocol = 3;
    HOLDER_REPLICA->session.stage = STAGE_GREETED;
    deliver(&pair.mirror, MESSAGE_ASK, 1, 0, 48);
    deliver(&pair.holder, MESSAGE_ASK, 1, 0, 48);
    assert_false(pair.mirror.is_connected || pair.holder.is_connected);
}

/* Request 7 asks the holder for the point before its newest. */
static void ask_holder_with(uint64_t flags)
{
    const uint64_t since = (uint64_t)newest_point(pair.holder.log)->since;
    uint8_t data[48] = { 0 };

    (void)be_put(be_put(be_put(be_put(data, since, 8), 1, 8), since, 8), 1, 8);
    pair.is_cut = true;
    pair_deliver(&pair.holder,
                 (struct message){ MESSAGE_ASK, 7, flags, slice_of(data, sizeof(data)) });
    pair_settle(&pair.holder);
}

static void ask_holder(void)
{
    ask_holder_with(0);
}

static void assert_has_sent(size_t records, uint64_t last_sector, size_t count,
                            enum point_answer answer)
{
    assert_int_equal(pair.holder.costs.sent[MESSAGE_RECORD], records);
    assert_int_equal(pair.holder.last_sent[MESSAGE_RECORD].value, last_sector * 256 + count);
    assert_int_equal(pair.holder.costs.sent[MESSAGE_ANSWER], 1);
    assert_int_equal(pair.holder.last_sent[MESSAGE_ANSWER].value, answer);
    assert_true(pair.holder.is_connected);
    pair_forget_costs();
}

TEST(test_a_point_is_sent_in_portions_that_are_small_while_the_volume_is_in_use)
{
    begin(16);
    (void)pair_write(0, 8, 2);
    take();
    HOLDER_REPLICA->cfg.write_len_max = SECTOR_LEN;
    pair.is_congested = true;
    ask_holder();
    assert_int_equal(pair.holder.costs.sent[MESSAGE_RECORD], 0);
    pair.is_congested = false;
    pair_run(100);
    assert_has_sent(2, 1, 1, POINT_PAUSED); /* one record, in two messages */
    deliver(&pair.holder, MESSAGE_MORE, 7, 0, 0);
    assert_has_sent(4, 5, 1, POINT_PAUSED);
    deliver(&pair.holder, MESSAGE_MORE, 7, 0, 0);
    assert_has_sent(2, 7, 1, POINT_SENT);

    begin(128); /* four records of zeros, each of which counts as a sector */
    HOLDER_REPLICA->cfg.write_len_max = BLOCK_LEN;
    ask_holder();
    assert_has_sent(2, 32, 32, POINT_PAUSED);
    deliver(&pair.holder, MESSAGE_MORE, 6, 0, 0);
    assert_false(pair.holder.is_connected);
}

TEST(test_records_are_packed_only_for_a_receiver_that_says_so)
{
    const uint8_t block[BLOCK_LEN] = { 1, 2, 3, [SECTOR_LEN] = 4 };

    for (uint64_t takes_packed = 0; takes_packed <= 1; takes_packed++) {
        begin(1);
        assert_true(points_note_write(HOLDER_REPLICA, wall_now()));
        assert_int_equal(point_log_save(pair.holder.log, 0, 3, block), 0);
        take();
        ask_holder_with(takes_packed);
        assert_int_equal(pair.holder.last_sent[MESSAGE_RECORD].data.len,
                         takes_packed ? 3 + 4 + 1 + 4 : BLOCK_LEN);
        assert_has_sent(1, 0, 2, POINT_SENT);
    }
}

TEST(test_a_packed_record_is_stored_as_its_sectors_and_fills_at_most_a_block)
{
    for (size_t count = 2; count <= 3; count++) {
        const uint8_t packed[] = { 9, 0, 1, 0, (uint8_t)(count * SECTOR_LEN - 1) };
        const uint8_t plain[BLOCK_LEN] = { 9 };
        struct side *s = &pair.mirror;

        begin(1);
        pair.is_cut = true;
        deliver(s, MESSAGE_CHECK, 0, 0, 0);
        pair_run(50);
        s->log->job.draft.is_packed = false;
        pair_deliver(s, (struct message){ MESSAGE_RECORD, s->last_sent[MESSAGE_ASK].at, count,
                                          slice_of(packed, sizeof(packed)) });
        assert_int_equal(s->is_connected, count == 2);
        if (s->is_connected)
            assert_memory_equal(s->files[GAP_LEN].bytes + POINT_HEADER_LEN + POINT_RECORD_HEAD_LEN,
                                plain, sizeof(plain));
    }
}

/* Returns the number of records in the portion that follows a round of `ms`. */
static size_t portion_after(unsigned ms)
{
    pair_run(ms);
    pair_forget_costs();
    deliver(&pair.holder, MESSAGE_MORE, 7, 0, 0);
    return pair.holder.costs.sent[MESSAGE_RECORD];
}

TEST(test_portions_grow_while_distance_and_not_their_size_sets_the_time_of_a_round)
{
    size_t usual;

    begin(128);
    (void)pair_write(0, 128, 2);
    take();
    HOLDER_REPLICA->cfg.write_len_max = SECTOR_LEN;
    pair_run(1000); /* the volume is no longer in use */
    ask_holder();
    usual = portion_after(0);
    assert_int_equal(portion_after(0), usual);
    assert_int_equal(portion_after(100), usual);
    assert_int_equal(portion_after(100), 2 * usual);
    assert_int_equal(portion_after(100), 4 * usual);
    assert_int_equal(portion_after(200), 2 * usual);
    assert_int_equal(portion_after(200), usual);
}

TEST(test_a_distant_receiver_asks_for_more_while_a_portion_is_under_way)
{
    begin(128);
    (void)pair_write(0, 24, 2);
    take();
    HOLDER_REPLICA->cfg.write_len_max = SECTOR_LEN;
    pair_run(1000);
    ask_holder();
    assert_int_equal(portion_after(100), 4);
    pair_run(100);
    pair.is_cut = false;
    deliver(&pair.holder, MESSAGE_MORE, 7, 0, 0);
    assert_int_equal(pair.mirror.inbox_count, 9);
    for (size_t i = 0; i < pair.mirror.inbox_count; i++)
        assert_int_equal(pair.mirror.inbox[i].bytes[0], i == 4 ? MESSAGE_ANSWER : MESSAGE_RECORD);
    pair.mirror.inbox_count = 0;
    pair.is_cut = true;

    /* The point ends within the next portion. Its one request for more may still arrive. */
    assert_int_equal(portion_after(100), 8);
    assert_int_equal(pair.holder.costs.sent[MESSAGE_ANSWER], 2);
    assert_int_equal(pair.holder.last_sent[MESSAGE_ANSWER].value, POINT_SENT);
    assert_int_equal(portion_after(100), 0);
    assert_true(pair.holder.is_connected);
    deliver(&pair.holder, MESSAGE_MORE, 7, 0, 0);
    assert_false(pair.holder.is_connected);
}

static void take_small_points(uint8_t count)
{
    for (uint8_t i = 0; i < count; i++) {
        (void)pair_write(2 * (size_t)i, 1, 2 + i);
        pair_run(50);
        take();
    }
}

TEST(test_each_round_over_a_distance_doubles_the_points_that_follow_unasked)
{
    static const struct {
        uint64_t flags, round_ms;
        size_t points[4];
    } rows[] = { { 2, 100, { 1, 1, 2, 4 } },
                 { 2, 10, { 1, 1, 1, 1 } },
                 { 1, 100, { 1, 1, 1, 1 } } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        begin(16);
        take_small_points(6);
        pair_run(1000);
        HOLDER_REPLICA->session.past = (struct past_exchange){ 0 };
        for (size_t round = 0; round < ARRAY_LEN(rows[i].points); round++) {
            const bool asks_for_more = HOLDER_REPLICA->session.past.awaits_more;

            pair_run(rows[i].round_ms);
            if (asks_for_more)
                deliver(&pair.holder, MESSAGE_MORE, 7, 0, 0);
            pair_forget_costs();
            ask_holder_with(rows[i].flags);
            assert_int_equal(pair.holder.costs.sent[MESSAGE_RECORD], rows[i].points[round]);
            assert_int_equal(pair.holder.last_sent[MESSAGE_ANSWER].value, POINT_SENT);
        }
    }
}

TEST(test_one_request_gets_at_most_eight_points_however_large_the_portions_are)
{
    begin(32);
    take_small_points(12);
    for (int request = 0; request < 2; request++) {
        HOLDER_REPLICA->session.past.doublings = 6;
        ask_holder_with(2);
        assert_int_equal(pair.holder.costs.sent[MESSAGE_RECORD], 8);
        assert_int_equal(pair.holder.last_sent[MESSAGE_ANSWER].value, POINT_SENT);
        pair_forget_costs();
    }
}

/* Gives the mirror its messages even while it takes none. */
static void read_early(struct side *s)
{
    for (size_t i = 0; i < s->inbox_count; i++)
        replica_receive(s->replica, LINK_PEER, slice_of(s->inbox[i].bytes, s->inbox[i].len));
    s->inbox_count = 0;
}

static void assert_mirror_has(const struct point *p)
{
    const struct point *copy = point_log_find_name(pair.mirror.log, name_of(p));

    assert_non_null(copy);
    assert_int_equal(copy->len, p->len);
    assert_memory_equal(pair.mirror.files[copy->number].bytes + POINT_HEADER_LEN + 8,
                        pair.holder.files[p->number].bytes + POINT_HEADER_LEN + 8,
                        p->len - POINT_HEADER_LEN - 8); /* after its one record's sum */
}

TEST(test_a_mirror_takes_following_points_without_a_request_unless_it_has_missed_a_part)
{
    for (int reads_early = 0; reads_early <= 1; reads_early++) {
        const struct point_list *all;

        begin(16);
        pair_cut();
        take_small_points(5);
        pair.is_cut = false;
        for (int tick = 0; tick < 100; tick++) {
            HOLDER_REPLICA->session.past.doublings = 6;
            pair_run(TICK_MS);
            if (reads_early)
                read_early(&pair.mirror);
        }
        all = point_log_points(pair.holder.log);
        for (size_t i = all->count - 5; i + 1 < all->count; i++)
            assert_mirror_has(&all->items[i]);
        assert_false(MIRROR_STATUS.points.lacks_past);
        assert_int_equal(pair.mirror.costs.sent[MESSAGE_ASK], reads_early ? 5 : 2);
    }
}

TEST(test_a_following_point_is_not_taken_for_another_request)
{
    struct side *s = &pair.mirror;
    uint64_t asked;

    begin(1);
    pair.is_cut = true;
    deliver(s, MESSAGE_CHECK, 0, 0, 0);
    asked = MIRROR_REPLICA->session.past.asked;
    point_fetch_cancel(s->log);
    MIRROR_REPLICA->session.past.request.after.since++;
    MIRROR_REPLICA->session.past.next_follows = true;
    pair_run(50);
    assert_int_equal(s->last_sent[MESSAGE_ASK].at, asked + 1);
}

TEST(test_a_holder_takes_no_point_unasked)
{
    const uint8_t point[28] = { 1 };
    const struct message answer = { MESSAGE_ANSWER, 0, POINT_PAUSED + 1,
                                    slice_of(point, sizeof(point)) };

    begin(1);
    pair.is_cut = true;
    lacks_compare_anew(pair.holder.log);
    pair_run(50);
    assert_int_equal(pair.holder.last_sent[MESSAGE_ASK].value, 1);
    pair_deliver(&pair.mirror, answer);
    pair_deliver(&pair.holder, answer);
    assert_true(pair.mirror.is_connected);
    assert_false(pair.holder.is_connected);
}

static size_t spare_portion_after(unsigned ms, struct message m)
{
    uint8_t bytes[REPLICA_HEAD_LEN + 48];
    uint8_t *data = be_put(be_put(be_put(bytes, m.kind, 1), m.at, 8), m.value, 8);

    memcpy(data, m.data.ptr, m.data.len);
    pair.now += ms * NS_PER_MS;
    HOLDER_REPLICA->spare.session.was_heard = true;
    pair_settle(&pair.holder);
    pair_forget_costs();
    replica_receive(HOLDER_REPLICA, LINK_SPARE, slice_of(bytes, REPLICA_HEAD_LEN + m.data.len));
    pair_settle(&pair.holder);
    return pair.holder.costs.sent[MESSAGE_RECORD];
}

TEST(test_portions_for_a_spare_grow_also_if_a_round_takes_seconds)
{
    const struct message more = { MESSAGE_MORE, 7, 0, slice_of(zeros, 0) };
    uint8_t data[48] = { 0 };
    uint64_t since;
    size_t usual;

    begin(128);
    (void)pair_write(0, 128, 2);
    take();
    since = (uint64_t)newest_point(pair.holder.log)->since;
    (void)be_put(be_put(be_put(be_put(data, since, 8), 1, 8), since, 8), 1, 8);
    HOLDER_REPLICA->cfg.write_len_max = SECTOR_LEN;
    pair.is_cut = true;
    HOLDER_REPLICA->spare.session = HOLDER_REPLICA->session;
    (void)spare_portion_after(1000, (struct message){ MESSAGE_ASK, 7, 0, slice_of(data, 48) });
    usual = spare_portion_after(1500, more);
    assert_int_equal(spare_portion_after(1500, more), 2 * usual);
    assert_int_equal(spare_portion_after(3000, more), 4 * usual);
    assert_int_equal(spare_portion_after(3100, more), 2 * usual);
}

TEST(test_a_spare_must_ask_again_while_the_holder_fetches_points_itself)
{
    for (int lacks = 0; lacks <= 1; lacks++) {
        uint8_t data[48] = { 0 };
        uint64_t oldest;

        begin(1);
        oldest = (uint64_t)pair.holder.log->all.items[0].since;
        (void)be_put(be_put(be_put(be_put(data, oldest, 8), 1, 8), oldest, 8), 1, 8);
        pair.is_cut = true;
        log_set_lacks_past(pair.holder.log, pair.holder.log->all.items, lacks);
        HOLDER_REPLICA->spare.session = HOLDER_REPLICA->session;
        (void)spare_portion_after(0, (struct message){ MESSAGE_ASK, 7, 0, slice_of(data, 48) });
        assert_int_equal(pair.holder.costs.sent[MESSAGE_ANSWER], 1);
        assert_int_equal(pair.holder.last_sent[MESSAGE_ANSWER].value,
                         lacks ? POINT_FAILED : POINT_NONE);
    }
}

TEST(test_more_is_asked_for_once_and_only_when_the_records_are_synced)
{
    struct side *s = &pair.mirror;
    uint64_t asked;

    begin(1);
    pair.is_cut = true;
    deliver(s, MESSAGE_CHECK, 0, 0, 0);
    pair_run(50);
    asked = s->last_sent[MESSAGE_ASK].at;
    assert_int_equal(s->last_sent[MESSAGE_ASK].value, 3);
    deliver(s, MESSAGE_RECORD, asked - 1, 1, 0);
    deliver(s, MESSAGE_ANSWER, asked - 1, POINT_PAUSED, 0);
    deliver(s, MESSAGE_ANSWER, asked - 1, POINT_NONE, 0);
    assert_int_equal(s->files[GAP_LEN].len, 0);
    deliver(s, MESSAGE_RECORD, asked, 16, 16 * SECTOR_LEN);
    deliver(s, MESSAGE_ANSWER, asked, POINT_PAUSED, 0);
    assert_int_equal(s->costs.sent[MESSAGE_MORE], 0);
    assert_int_equal(points_status(MIRROR_REPLICA).fetched, 16 * SECTOR_LEN);
    pair_run(50);
    assert_int_equal(s->costs.sent[MESSAGE_MORE], 1);
    pair_deliver(s, (struct message){ .kind = MESSAGE_ANSWER, .at = asked, .value = POINT_PAUSED });
    point_fetch_cancel(s->log);
    pair_run(50);
    assert_int_equal(s->last_sent[MESSAGE_ASK].at, asked + 1);
    assert_int_equal(s->costs.sent[MESSAGE_MORE], 1);
    assert_int_equal(s->costs.sent[MESSAGE_CHECK], 0);
    pair_disconnect();
    assert_false(point_fetch_is_open(s->log));
}

TEST(test_a_mirror_may_lack_points_until_it_has_caught_up)
{
    begin(1);
    pair_cut();
    assert_false(MIRROR_STATUS.points.lacks_past);
    pair.is_cut = false;
    pair.holder.stuck_verbs = 1 << VERB_READ;
    pair_run(50);
    take();
    assert_true(MIRROR_STATUS.points.lacks_past);
    (void)pair_write(100, 1, 1);
    take();
    assert_int_equal(pair.mirror.log->all.count, 2);
    pair.command.points.keep = 0;
    pair_command();
    assert_false(MIRROR_STATUS.points.lacks_past);
}

TEST(test_a_holder_asks_for_points_only_once_the_mirror_is_whole)
{
    for (unsigned protocol = 3; protocol <= 4; protocol++) {
        begin(1);
        pair_disconnect();
        pair.protocol = protocol;
        pair.mirror.hangs = true;
        lacks_compare_anew(pair.holder.log);
        pair_run(100);
        assert_int_equal(pair.holder.costs.sent[MESSAGE_ASK], 0);
        assert_false(point_log_was_absent(pair.holder.log) ||
                     point_log_was_absent(pair.mirror.log));
        pair.mirror.hangs = false;
        point_log_set_absent(pair.holder.log, true);
        pair_run(100);
        assert_int_equal(pair.holder.costs.sent[MESSAGE_ASK], protocol == 4);
        assert_false(HOLDER_STATUS.points.lacks_past);
    }
}

TEST(test_a_check_ends_when_both_copies_have_read_their_files)
{
    begin(1);
    pair.command.points.step = REWIND_WRITING; /* so no points are asked for */
    pair_command();
    past_begin_check(HOLDER_REPLICA);
    pair_deliver(&pair.holder, (struct message){ .kind = MESSAGE_CHECK, .value = UINT64_MAX });
    assert_false(past_end_check(HOLDER_REPLICA));
    pair.is_cut = true;
    pair_run(50);
    assert_true(past_end_check(HOLDER_REPLICA));
    assert_int_equal(HOLDER_STATUS.points.damaged, UINT16_MAX);
    assert_int_equal(pair.mirror.costs.sent[MESSAGE_CHECK], 1);
    assert_false(past_end_check(HOLDER_REPLICA));
    past_begin_check(HOLDER_REPLICA);
    pair_run(50);
    assert_false(past_end_check(HOLDER_REPLICA));
    assert_int_equal(pair.holder.costs.sent[MESSAGE_CHECK], 2);
}

TEST(test_the_last_message_of_a_long_record_has_its_rest)
{
    struct point_log *log;

    begin(8);
    log = pair.holder.log;
    assert_true(points_note_write(HOLDER_REPLICA, wall_now()));
    assert_int_equal(point_log_save(log, 0, 7, pair.holder.image), 0);
    take();
    HOLDER_REPLICA->cfg.write_len_max = BLOCK_LEN;
    ask_holder();
    assert_has_sent(2, 2, 1, POINT_SENT);
    assert_ptr_equal(pair.holder.last_sent[MESSAGE_RECORD].data.ptr,
                     log->sending.reader.buffer + POINT_RECORD_HEAD_LEN + BLOCK_LEN);
}

TEST(test_a_check_waits_for_missing_points)
{
    begin(1);
    pair.is_cut = true;
    log_set_lacks_past(pair.holder.log, pair.holder.log->all.items, true);
    HOLDER_REPLICA->session.past.check = CHECK_ANSWERED;
    assert_false(past_end_check(HOLDER_REPLICA));
}

TEST(test_a_record_takes_its_own_sync_beside_that_of_a_fetch)
{
    struct side *s = &pair.mirror;

    begin(1);
    pair.is_cut = true;
    deliver(s, MESSAGE_CHECK, 0, 0, 0);
    deliver(s, MESSAGE_RECORD, s->last_sent[MESSAGE_ASK].at, 16, 16 * SECTOR_LEN);
    deliver(s, MESSAGE_WRITE, 0, 0, SECTOR_LEN);
    assert_int_equal(pair_count_requests(s, VERB_SYNC_POINTS), 2);
}

TEST(test_a_copy_without_a_connection_still_reports_missing_points)
{
    begin(1);
    pair_cut();
    point_log_set_absent(pair.mirror.log, true);
    assert_true(MIRROR_STATUS.points.lacks_past);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_a_malformed_message_about_the_past_ends_the_connection,
                                  pair_end),
        cmocka_unit_test_teardown(
            test_a_point_is_sent_in_portions_that_are_small_while_the_volume_is_in_use, pair_end),
        cmocka_unit_test_teardown(test_records_are_packed_only_for_a_receiver_that_says_so,
                                  pair_end),
        cmocka_unit_test_teardown(
            test_a_packed_record_is_stored_as_its_sectors_and_fills_at_most_a_block, pair_end),
        cmocka_unit_test_teardown(
            test_portions_grow_while_distance_and_not_their_size_sets_the_time_of_a_round,
            pair_end),
        cmocka_unit_test_teardown(
            test_a_distant_receiver_asks_for_more_while_a_portion_is_under_way, pair_end),
        cmocka_unit_test_teardown(
            test_each_round_over_a_distance_doubles_the_points_that_follow_unasked, pair_end),
        cmocka_unit_test_teardown(
            test_one_request_gets_at_most_eight_points_however_large_the_portions_are, pair_end),
        cmocka_unit_test_teardown(
            test_a_mirror_takes_following_points_without_a_request_unless_it_has_missed_a_part,
            pair_end),
        cmocka_unit_test_teardown(test_a_following_point_is_not_taken_for_another_request,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_holder_takes_no_point_unasked, pair_end),
        cmocka_unit_test_teardown(test_portions_for_a_spare_grow_also_if_a_round_takes_seconds,
                                  pair_end),
        cmocka_unit_test_teardown(
            test_a_spare_must_ask_again_while_the_holder_fetches_points_itself, pair_end),
        cmocka_unit_test_teardown(test_more_is_asked_for_once_and_only_when_the_records_are_synced,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_mirror_may_lack_points_until_it_has_caught_up, pair_end),
        cmocka_unit_test_teardown(test_a_holder_asks_for_points_only_once_the_mirror_is_whole,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_check_ends_when_both_copies_have_read_their_files,
                                  pair_end),
        cmocka_unit_test_teardown(test_the_last_message_of_a_long_record_has_its_rest, pair_end),
        cmocka_unit_test_teardown(test_a_check_waits_for_missing_points, pair_end),
        cmocka_unit_test_teardown(test_a_record_takes_its_own_sync_beside_that_of_a_fetch,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_copy_without_a_connection_still_reports_missing_points,
                                  pair_end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
