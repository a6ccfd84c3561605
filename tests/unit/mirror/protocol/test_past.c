/* The messages about points, the requests for marks, and what a write saves. */
#include <errno.h>

#include "base/byte_order.h"
#include "mirror/points/impl.h"
#include "mirror/points/marker.h"
#include "tests/unit/mirror/protocol/support_pair.h"

#define SECOND ((int64_t)NS_PER_S)

static const uint8_t zeros[IMAGE_LEN];

static wall_ns wall_now(void)
{
    return FIRST_TIME + (wall_ns)pair.now - pair.set_back;
}

static void take(void)
{
    points_take_now(HOLDER_REPLICA);
    pair_run(50);
    pair_forget_costs();
}

/* Has a point of the blank image, and a current one with data in the first sectors. */
static void begin(size_t sectors)
{
    pair_begin(DAY_OF_POINTS);
    (void)pair_write(0, sectors, 1);
    take();
}

static void new_epoch(void)
{
    pair.command.set.epoch++;
    pair.command.set.version++;
    pair_command();
}

static void deliver(struct side *to, uint8_t kind, uint64_t at, uint64_t value, size_t len)
{
    pair_deliver(to, (struct message){ kind, at, value, slice_of(zeros, len) });
    pair_settle(to);
}

/* --- Transfers */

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
        { MESSAGE_ANSWER, POINT_PAUSED + 2, 28, false },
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
        cmocka_unit_test_teardown(
            test_portions_grow_while_distance_and_not_their_size_sets_the_time_of_a_round,
            pair_end),
        cmocka_unit_test_teardown(
            test_a_distant_receiver_asks_for_more_while_a_portion_is_under_way, pair_end),
        cmocka_unit_test_teardown(test_records_are_packed_only_for_a_receiver_that_says_so,
                                  pair_end),
        cmocka_unit_test_teardown(
            test_a_packed_record_is_stored_as_its_sectors_and_fills_at_most_a_block, pair_end),
        cmocka_unit_test_teardown(
            test_each_round_over_a_distance_doubles_the_points_that_follow_unasked, pair_end),
        cmocka_unit_test_teardown(
            test_a_mirror_takes_following_points_without_a_request_unless_it_has_missed_a_part,
            pair_end),
        cmocka_unit_test_teardown(test_a_following_point_is_not_taken_for_another_request,
                                  pair_end),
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
        cmocka_unit_test_teardown(test_both_copies_know_the_purpose_of_a_mark, pair_end),
        cmocka_unit_test_teardown(
            test_a_mirror_forgets_a_request_that_a_mark_within_a_second_has_served, pair_end),
        cmocka_unit_test_teardown(
            test_a_new_epoch_leaves_room_for_a_deploy_that_the_holder_has_missed, pair_end),
        cmocka_unit_test_teardown(
            test_one_request_gets_at_most_eight_points_however_large_the_portions_are, pair_end),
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
        cmocka_unit_test_teardown(test_the_last_message_of_a_long_record_has_its_rest, pair_end),
        cmocka_unit_test_teardown(test_a_check_waits_for_missing_points, pair_end),
        cmocka_unit_test_teardown(test_a_catch_up_ends_with_a_point_unless_a_rewind_writes,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_mirror_corrects_no_point_by_its_own_clock, pair_end),
        cmocka_unit_test_teardown(test_a_record_takes_its_own_sync_beside_that_of_a_fetch,
                                  pair_end),
        cmocka_unit_test_teardown(test_the_last_sector_is_read_because_one_checksum_proves_nothing,
                                  pair_end),
        cmocka_unit_test_teardown(
            test_a_write_whose_sectors_were_saved_meanwhile_saves_nothing_ahead, pair_end),
        cmocka_unit_test_teardown(test_reading_ahead_takes_at_most_half_of_the_memory, pair_end),
        cmocka_unit_test_teardown(test_a_copy_without_a_connection_still_reports_missing_points,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_new_holder_confirms_the_mark_that_the_former_one_has_taken,
                                  pair_end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
