/* How a spare gets the points that only the mirror has. The tests play the spare. */
#include <errno.h>

#include "base/byte_order.h"
#include "mirror/points/impl.h"
#include "mirror/protocol/past.h"
#include "tests/unit/mirror/protocol/support_past.h"

#define REQUEST_ID 7
#define NO_ANSWER  UINT64_MAX

#define RECORDS_TO_SPARE  (pair.holder.costs.sent_to_spare[MESSAGE_RECORD])
#define RECORDS_OF_MIRROR (pair.mirror.costs.sent[MESSAGE_RECORD])

static void run(unsigned ms)
{
    for (unsigned i = 0; i < ms; i += TICK_MS) {
        HOLDER_REPLICA->spare.session.was_heard = true;
        pair_run(TICK_MS);
    }
}

static void spare_sends(struct message m)
{
    uint8_t bytes[REPLICA_HEAD_LEN + REQUEST_LEN];

    memcpy(be_put(be_put(be_put(bytes, m.kind, 1), m.at, 8), m.value, 8), m.data.ptr, m.data.len);
    pair_forget_costs();
    replica_receive(HOLDER_REPLICA, LINK_SPARE, slice_of(bytes, REPLICA_HEAD_LEN + m.data.len));
}

static void ask_before(struct point_name name)
{
    uint8_t data[REQUEST_LEN] = { 0 };

    for (uint8_t *at = data; at < data + 2 * NAME_LEN;)
        at = be_put(be_put(at, (uint64_t)name.since, 8), name.epoch, 8);
    spare_sends(
        (struct message){ MESSAGE_ASK, REQUEST_ID, ASK_TAKES_NEXT, slice_of(data, sizeof(data)) });
}

static struct point_name point_of_mirror(size_t index)
{
    return name_of(&pair.mirror.log->all.items[index]);
}

static uint64_t answer_after(unsigned ms)
{
    run(ms);
    assert_true(session_is_open(&HOLDER_REPLICA->spare.session));
    if (pair.holder.costs.sent_to_spare[MESSAGE_ANSWER] == 0)
        return NO_ANSWER;
    assert_int_equal(pair.holder.costs.sent_to_spare[MESSAGE_ANSWER], 1);
    assert_int_equal(pair.holder.last_to_spare[MESSAGE_ANSWER].at, REQUEST_ID);
    return pair.holder.last_to_spare[MESSAGE_ANSWER].value;
}

static uint64_t answer_to_more(void)
{
    spare_sends((struct message){ MESSAGE_MORE, REQUEST_ID, 0, slice_of(zeros, 0) });
    return answer_after(50);
}

static void drop_points(struct side *s, size_t count)
{
    point_log_set_disk_low(s->log, true);
    s->log->shrinks_to = 0;
    while (count-- > 0)
        log_drop_oldest(s->log);
}

/* The mirror has three points, of which the holder has dropped the first `dropped`. */
static void begin_with_spare(size_t dropped)
{
    begin(16);
    (void)pair_write(0, 16, 2);
    take();
    assert_int_equal(pair.mirror.log->all.count, 3);
    if (dropped > 0)
        drop_points(&pair.holder, dropped);
    HOLDER_REPLICA->spare.session = HOLDER_REPLICA->session;
}

TEST(test_the_holder_passes_on_each_point_that_it_has_no_room_for)
{
    begin_with_spare(2);
    for (size_t i = 2; i > 0; i--) {
        ask_before(point_of_mirror(i));
        assert_int_equal(answer_after(50), POINT_SENT);
        assert_int_equal(MIRROR_REPLICA->session.past.sent.since, point_of_mirror(i - 1).since);
        assert_int_not_equal(RECORDS_TO_SPARE, 0);
        assert_int_equal(RECORDS_TO_SPARE, RECORDS_OF_MIRROR);
        assert_int_equal(pair.holder.last_to_spare[MESSAGE_RECORD].at, REQUEST_ID);
    }
    ask_before(point_of_mirror(0));
    assert_int_equal(answer_after(50), POINT_NONE);
    assert_int_equal(pair.holder.log->all.count, 1);
}

TEST(test_a_holder_without_a_gap_does_not_ask_the_mirror)
{
    begin_with_spare(1);
    ask_before(point_of_mirror(2));
    assert_int_equal(answer_after(50), POINT_SENT);
    assert_int_equal(pair.holder.costs.sent[MESSAGE_ASK], 0);
}

TEST(test_the_holder_sends_its_own_point_if_the_mirror_has_none_within_the_gap)
{
    for (size_t lost_by_mirror = 0; lost_by_mirror <= 3; lost_by_mirror += 3) {
        struct point_name newest;

        begin_with_spare(1);
        newest = point_of_mirror(2);
        drop_points(&pair.mirror, lost_by_mirror);
        log_set_lacks_past(pair.holder.log, newest_point(pair.holder.log), true);
        ask_before(newest);
        assert_int_equal(answer_after(50), POINT_SENT);
        assert_int_equal(pair.holder.costs.sent[MESSAGE_ASK], 1);
        assert_int_equal(RECORDS_OF_MIRROR, 0);
        assert_int_not_equal(RECORDS_TO_SPARE, 0);
    }
}

TEST(test_the_spare_must_ask_again_if_the_holder_drops_its_point_while_the_mirror_is_asked)
{
    for (size_t dropped = 1; dropped <= 2; dropped++) {
        begin_with_spare(0);
        drop_points(&pair.holder, 0);
        log_set_lacks_past(pair.holder.log, newest_point(pair.holder.log), true);
        ask_before(point_of_mirror(2));
        if (dropped == 1) { /* as a merge does */
            pair.holder.log->all.items[0].next = newest_point(pair.holder.log)->number;
            log_drop_at(pair.holder.log, 1);
        } else {
            drop_points(&pair.holder, 2);
        }
        assert_int_equal(answer_after(50), POINT_FAILED);
    }
}

TEST(test_no_point_follows_unasked_across_a_gap)
{
    begin_with_spare(0);
    drop_points(&pair.holder, 0);
    log_set_lacks_past(pair.holder.log, &pair.holder.log->all.items[1], true);
    assert_int_equal(HOLDER_STATUS.points.shortage, SHORT_OF_DISK);
    HOLDER_REPLICA->spare.session.past.doublings = 2;
    ask_before(point_of_mirror(2));
    assert_int_equal(answer_after(50), POINT_SENT);
}

TEST(test_a_mirror_that_has_older_points_but_not_the_shared_one_says_so)
{
    struct point_name unknown;

    begin_with_spare(2);
    unknown = point_of_mirror(2);
    unknown.since++;
    ask_before(unknown);
    assert_int_equal(answer_after(50), POINT_NOT_SHARED);
    assert_int_equal(pair.mirror.last_sent[MESSAGE_ANSWER].value, POINT_NOT_SHARED);
}

TEST(test_a_relayed_portion_waits_for_the_spare_and_never_grows)
{
    begin_with_spare(2);
    for (size_t sector = 32; sector < 64; sector += 2)
        (void)pair_write(sector, 1, 3);
    run(200);
    take();
    drop_points(&pair.holder, 1);
    MIRROR_REPLICA->cfg.write_len_max = SECTOR_LEN;
    run(200);
    ask_before(point_of_mirror(3));
    assert_int_equal(answer_after(500), POINT_PAUSED);
    assert_int_equal(RECORDS_OF_MIRROR, 4);
    for (int round = 0; round < 3; round++) {
        assert_int_equal(answer_to_more(), POINT_PAUSED);
        assert_int_equal(RECORDS_TO_SPARE, 4);
    }
    assert_int_equal(answer_to_more(), POINT_SENT);
}

static void make_room(void)
{
    point_log_set_disk_low(pair.holder.log, false);
    pair.holder.log->shortage.until = 0;
}

TEST(test_the_spare_must_ask_again_if_the_mirror_is_lost_or_the_holder_fetches)
{
    static void (*const events[])(void) = { pair_disconnect, make_room };

    for (size_t i = 0; i < ARRAY_LEN(events); i++) {
        begin_with_spare(2);
        pair.is_cut = true;
        ask_before(point_of_mirror(2));
        assert_int_equal(answer_after(50), NO_ANSWER);
        events[i]();
        assert_int_equal(answer_after(50), POINT_FAILED);
        ask_before(point_of_mirror(2));
        assert_int_equal(answer_after(0), POINT_FAILED);
    }
}

static void exchange(void)
{
    struct mirror_set next = HOLDER_REPLICA->cfg.state.set;

    next.mirror = next.spare;
    next.spare = HOLDER_REPLICA->cfg.state.set.mirror;
    assert_true(spare_follow_set(HOLDER_REPLICA, &next));
}

TEST(test_a_spare_that_becomes_the_mirror_is_not_left_without_an_answer)
{
    begin_with_spare(2);
    pair.is_cut = true;
    ask_before(point_of_mirror(2));
    exchange();
    assert_int_equal(answer_after(0), POINT_FAILED);
}

TEST(test_a_holder_that_cannot_store_a_point_still_gives_mirror_and_spare_one_in_common)
{
    const struct point *common;
    wall_ns since;

    begin_with_spare(3);
    (void)pair_write(0, 1, 3);
    pair.holder.files_error = -ENOSPC;
    points_take_now(HOLDER_REPLICA);
    run(50);
    common = point_log_current(pair.mirror.log);
    assert_int_equal(pair.holder.log->all.count, 0);
    assert_non_null(common);
    since = common->since;
    assert_int_equal(pair.holder.last_to_spare[MESSAGE_POINT].at, since);
    ask_before(name_of(common));
    assert_int_equal(answer_after(50), POINT_SENT);

    points_take_now(HOLDER_REPLICA);
    assert_int_equal(pair.holder.last_to_spare[MESSAGE_POINT].at, since);
    assert_int_equal(pair.holder.last_to_spare[MESSAGE_POINT].value, 0);
    (void)pair_write(0, 1, 4);
    assert_int_not_equal(pair.holder.last_to_spare[MESSAGE_POINT].value, 0);
    points_take_now(HOLDER_REPLICA);
    assert_true(pair.holder.last_to_spare[MESSAGE_POINT].at > (uint64_t)since);
}

/* Also one that knows of no shortage, since a restart forgets that. */
TEST(test_a_holder_asks_its_next_mirror_again)
{
    for (size_t dropped = 0; dropped <= 1; dropped++) {
        begin_with_spare(dropped);
        point_log_set_disk_low(pair.holder.log, false);
        lacks_settle(pair.holder.log, pair.holder.log->all.items);
        assert_false(HOLDER_STATUS.points.lacks_past);
        exchange();
        assert_true(HOLDER_STATUS.points.lacks_past);
    }
}

TEST(test_a_copy_reports_why_it_does_without_points)
{
    struct point_log *log;

    begin_with_spare(0);
    log = pair.holder.log;
    drop_points(&pair.holder, 0);
    assert_int_equal(HOLDER_STATUS.points.shortage, SHORT_OF_NOTHING);
    drop_points(&pair.holder, 1);
    assert_int_equal(HOLDER_STATUS.points.shortage, SHORT_OF_DISK);

    point_log_set_disk_low(log, false);
    assert_true(HOLDER_STATUS.points.lacks_past);
    assert_int_equal(HOLDER_STATUS.points.shortage, SHORT_OF_NOTHING);
    log->shortage.relapses = 3;
    assert_int_equal(HOLDER_STATUS.points.shortage, SHORT_OF_DISK);

    log->shortage.relapses = 0;
    log->all.items[0].crowded_at = log->policy.budget;
    log_note_change(log);
    assert_int_equal(HOLDER_STATUS.points.shortage, SHORT_OF_BUDGET);
    log->all.items[0].age = DAY_OF_POINTS;
    assert_int_equal(HOLDER_STATUS.points.shortage, SHORT_OF_NOTHING);
    drop_points(&pair.holder, 2);
    assert_int_equal(HOLDER_STATUS.points.shortage, SHORT_OF_DISK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_a_holder_asks_its_next_mirror_again, pair_end),
        cmocka_unit_test_teardown(
            test_a_holder_that_cannot_store_a_point_still_gives_mirror_and_spare_one_in_common,
            pair_end),
        cmocka_unit_test_teardown(test_no_point_follows_unasked_across_a_gap, pair_end),
        cmocka_unit_test_teardown(
            test_the_spare_must_ask_again_if_the_holder_drops_its_point_while_the_mirror_is_asked,
            pair_end),
        cmocka_unit_test_teardown(test_the_holder_passes_on_each_point_that_it_has_no_room_for,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_holder_without_a_gap_does_not_ask_the_mirror, pair_end),
        cmocka_unit_test_teardown(
            test_the_holder_sends_its_own_point_if_the_mirror_has_none_within_the_gap, pair_end),
        cmocka_unit_test_teardown(
            test_a_mirror_that_has_older_points_but_not_the_shared_one_says_so, pair_end),
        cmocka_unit_test_teardown(test_a_relayed_portion_waits_for_the_spare_and_never_grows,
                                  pair_end),
        cmocka_unit_test_teardown(
            test_the_spare_must_ask_again_if_the_mirror_is_lost_or_the_holder_fetches, pair_end),
        cmocka_unit_test_teardown(
            test_a_spare_that_becomes_the_mirror_is_not_left_without_an_answer, pair_end),
        cmocka_unit_test_teardown(test_a_copy_reports_why_it_does_without_points, pair_end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
