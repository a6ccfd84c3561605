/* When a copy serves, connects and acknowledges, and how it notices that a disk was rolled back. */
#include <errno.h>

#include "tests/support/oom.h"
#include "tests/unit/mirror/protocol/support_pair.h"

static const uint8_t zeros[2 * IMAGE_LEN];

/* Each copy has saved the other's generation. */
static void begin(void)
{
    pair_begin(0);
    (void)pair_write(0, 1, 1);
    pair_idle(4000);
    pair_forget_costs();
}

static void change_set(void)
{
    pair.command.set.version++;
    pair_command();
}

static void promote(void)
{
    pair.command.set.holder.key[0] = 2;
    pair.command.set.mirror.key[0] = 1;
    pair.command.set.epoch++;
    change_set();
}

static bool accepts(struct side *s, unsigned protocol, uint8_t epoch)
{
    const uint8_t hello[REPLICA_HELLO_LEN] = { [7] = epoch, [8] = 9 };
    uint8_t refusal[REPLICA_HEAD_LEN];

    s->is_connected = replica_accept(s->replica, protocol, hello, refusal);
    return s->is_connected;
}

static void greet(unsigned protocol)
{
    uint8_t hello[REPLICA_HELLO_LEN];

    pair_cut();
    replica_greet(HOLDER_REPLICA, LINK_PEER, protocol, zeros, hello);
    pair.holder.is_connected = true;
}

static bool acknowledges(void)
{
    const uint64_t write = pair_write(0, 1, 2);

    pair_run(50);
    return replica_flushed(HOLDER_REPLICA) == write;
}

TEST(test_no_replica_starts_without_memory)
{
    struct replica *r = NULL;

    pair_begin(0);
    oom_fail_at(1);
    assert_int_equal(replica_new(&HOLDER_REPLICA->cfg, &r), -ENOMEM);
    assert_true(oom_has_failed());
}

TEST(test_a_restarted_holder_inquires_only_if_it_could_serve)
{
    enum { HEALTHY, NO_MIRROR, BEHIND, WENT_BACK, FAILED };

    for (int is = HEALTHY; is <= FAILED; is++) {
        pair_begin(0);
        pair_cut();
        pair.holder.state.is_behind = is == BEHIND;
        pair.holder.state.went_back = is == WENT_BACK;
        pair.holder.state.set.mirror.key[0] = is == NO_MIRROR ? 0 : 2;
        pair_restart(&pair.holder);
        (void)replica_check(HOLDER_REPLICA, is == FAILED ? -EIO : 0);
        assert_int_equal(replica_wants_to_dial(HOLDER_REPLICA, LINK_PEER), is == HEALTHY);
        assert_int_equal(HOLDER_STATUS.wish, is == HEALTHY     ? WISH_NONE
                                             : is == NO_MIRROR ? WISH_RESTART
                                                               : WISH_RESIGN);
        assert_int_equal(replica_write(HOLDER_REPLICA, 0, slice_of(zeros, SECTOR_LEN)), 0);
        assert_int_equal(pair.holder.detaches, 0);
    }
    pair_restart(&pair.mirror);
    assert_false(replica_wants_to_dial(MIRROR_REPLICA, LINK_PEER));
    assert_int_equal(MIRROR_STATUS.wish, WISH_NONE);
}

TEST(test_a_new_process_serves_only_the_first_epoch_or_one_that_it_has_asked_for)
{
    static const struct {
        uint64_t epoch, version;
        bool is_new_disk, has_asked, serves;
    } rows[] = { { 2, 3, false, true, true },  { 2, 4, false, true, false },
                 { 1, 3, false, true, false }, { 2, 3, false, false, false },
                 { 1, 5, true, false, true },  { 2, 1, true, false, false } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        begin();
        if (rows[i].is_new_disk)
            pair.holder.state = (struct replica_state){ 0 };
        pair_restart(&pair.holder);
        pair.is_cut = !rows[i].has_asked;
        pair_run(TICK_MS);
        pair.command.set.epoch = rows[i].epoch;
        pair.command.set.version = rows[i].version;
        pair_command();
        assert_int_equal(HOLDER_STATUS.is_serving, rows[i].serves);
        assert_int_equal(HOLDER_STATUS.generation, pair.holder.state.generation);
    }
}

TEST(test_each_new_set_begins_a_new_inquiry)
{
    begin();
    pair_cut();
    pair_restart(&pair.holder);
    for (int sets = 0; sets < 2; sets++) {
        pair_settle(&pair.holder);
        (void)pair_step_at(&pair.holder, pair.now + 3 * NS_PER_S - 1);
        assert_int_equal(HOLDER_STATUS.wish, WISH_NONE);
        (void)pair_step_at(&pair.holder, pair.now + 1);
        assert_int_equal(HOLDER_STATUS.wish, WISH_RESTART);
        change_set();
    }
    greet(REPLICA_PROTOCOL);
    pair_settle(&pair.holder);
    pair_deliver(&pair.holder, (struct message){ .kind = MESSAGE_READY });
    assert_false(pair.holder.is_connected); /* only a refusal answers an inquiry */
    assert_int_equal(pair.holder.costs.sent[MESSAGE_MARKS], 0);
}

TEST(test_a_promoted_mirror_serves_unless_it_is_outdated_or_cannot_save)
{
    enum { HEALTHY, BEHIND, WENT_BACK, NO_STATE, NO_BITS, CLOSING };

    for (int is = HEALTHY; is <= CLOSING; is++) {
        begin();
        MIRROR_REPLICA->cfg.state.is_partial = true;
        MIRROR_REPLICA->cfg.state.is_behind = is == BEHIND;
        MIRROR_REPLICA->cfg.state.went_back = is == WENT_BACK;
        pair.mirror.state_error = is == NO_STATE ? -EIO : 0;
        pair.mirror.bits_error = is == NO_BITS ? -EIO : 0;
        if (is == CLOSING)
            replica_close(MIRROR_REPLICA);
        (void)pair_begin_write(0, 1, 2);
        promote();
        assert_int_equal(MIRROR_STATUS.is_serving, is == HEALTHY);
        assert_int_equal(MIRROR_STATUS.is_partial, is != HEALTHY && is != WENT_BACK);
        assert_int_equal(MIRROR_STATUS.set.epoch, is < NO_STATE ? 2 : 1);
        assert_false(HOLDER_STATUS.is_serving || pair.holder.is_connected);
        assert_int_equal(pair.holder.detaches, 1);
        assert_int_equal(replica_accepted(HOLDER_REPLICA), 1);
        pair_assert_no_buffers(&pair.holder);
    }
}

TEST(test_a_copy_that_is_behind_takes_a_new_mirror_only_by_choice)
{
    enum { OLD_LEADER, NEVER, EARLIER, NOW };

    for (int chosen = OLD_LEADER; chosen <= NOW; chosen++) {
        const bool serves = chosen == OLD_LEADER || chosen == NOW;

        begin();
        MIRROR_REPLICA->cfg.state.is_behind = true;
        pair.command.chosen_in =
            chosen >= EARLIER ? pair.command.set.version + (chosen == NOW) : chosen == NEVER;
        assert_true(mirror_set_promote(&pair.command.set));
        mirror_set_replace(&pair.command.set, &(struct mirror_copy){ 0 });
        replica_command(MIRROR_REPLICA, &pair.command);
        assert_int_equal(MIRROR_STATUS.is_serving, serves);
        assert_int_equal(MIRROR_STATUS.is_behind, !serves);
    }
}

TEST(test_a_set_that_changes_no_role_costs_one_save)
{
    begin();
    MIRROR_REPLICA->cfg.state.is_partial = true;
    HOLDER_REPLICA->cfg.bitmaps[BITMAP_DIRTY][1] = 1;
    change_set();
    assert_int_equal(pair.holder.costs.saves, 1);
    assert_int_equal(pair.mirror.costs.saves, 1);
    assert_true(MIRROR_STATUS.is_partial && MIRROR_STATUS.is_connected);
    assert_true(replica_mark_dirty(MIRROR_REPLICA) && replica_mark_dirty(MIRROR_REPLICA));
    assert_int_equal(pair.mirror.costs.saves, 2);
    bits_save_soon(MIRROR_REPLICA, BITMAP_MARKS);
    bits_step(MIRROR_REPLICA);
    assert_true(replica_mark_dirty(MIRROR_REPLICA)); /* a running save is not trusted */
    assert_int_equal(pair.mirror.costs.saves, 3);
}

TEST(test_a_new_peer_is_compared_in_full_and_ends_all_doubt)
{
    begin();
    assert_int_equal(pair.holder.saved_bitmaps[BITMAP_MARKS][3], 0);
    HOLDER_REPLICA->cfg.state.went_back = true;
    pair.command.set.mirror.key[0] = 0;
    change_set();
    assert_int_equal(HOLDER_STATUS.set.version, 3);
    assert_int_equal(pair.holder.saved_bitmaps[BITMAP_MARKS][3], 0xff);
    assert_int_equal(pair.holder.state.peer_generation, 0);
    assert_false(HOLDER_STATUS.went_back || HOLDER_STATUS.is_connected ||
                 replica_wants_to_dial(HOLDER_REPLICA, LINK_PEER));
}

TEST(test_only_a_working_mirror_accepts_and_only_its_own_epoch)
{
    begin();
    assert_false(accepts(&pair.holder, 4, 1) || accepts(&pair.mirror, 4, 2) ||
                 accepts(&pair.mirror, 1, 1));
    pair_deliver(&pair.mirror,
                 (struct message){ MESSAGE_WRITE, .data = slice_of(zeros, SECTOR_LEN) });
    assert_true(accepts(&pair.mirror, 4, 1));
    pair_assert_no_buffers(&pair.mirror);
    assert_int_equal(MIRROR_REPLICA->session.salt[0], 9);
    pair_deliver(&pair.mirror, (struct message){ .kind = MESSAGE_FLUSH });
    assert_false(pair.mirror.is_connected); /* it has not said that it is ready */
    assert_true(accepts(&pair.mirror, 4, 1));
    pair_settle(&pair.mirror);
    assert_false(MIRROR_STATUS.is_connected); /* the holder may yet say that it is behind */
    pair_deliver(&pair.mirror, (struct message){ .kind = MESSAGE_PING });
    assert_true(MIRROR_STATUS.is_connected);
    replica_receive(MIRROR_REPLICA, LINK_PEER,
                    slice_of((uint8_t[REPLICA_HEAD_LEN]){ MESSAGE_PING }, REPLICA_HEAD_LEN - 1));
    assert_false(pair.mirror.is_connected);
    pair_deliver(&pair.mirror, (struct message){ .kind = MESSAGE_BEHIND });
    assert_false(MIRROR_STATUS.is_behind);
    replica_close(MIRROR_REPLICA);
    assert_false(accepts(&pair.mirror, 4, 1) || replica_misses_holder(MIRROR_REPLICA));
    pair_restart(&pair.mirror);
    assert_false(accepts(&pair.mirror, 1, 1));
    assert_false(replica_check(MIRROR_REPLICA, -EIO));
    assert_false(accepts(&pair.mirror, 4, 1) || replica_misses_holder(MIRROR_REPLICA));
}

TEST(test_a_refusal_with_a_later_epoch_fences_the_holder)
{
    begin();
    greet(REPLICA_PROTOCOL);
    pair_deliver(&pair.holder, (struct message){ .kind = MESSAGE_REFUSED, .at = 2 });
    assert_false(HOLDER_STATUS.is_serving || replica_wants_to_dial(HOLDER_REPLICA, LINK_PEER));
    assert_int_equal(HOLDER_STATUS.wish, WISH_RESTART);
}

TEST(test_a_holder_that_went_back_serves_on_only_if_it_was_alone)
{
    for (int is_alone = 0; is_alone <= 1; is_alone++) {
        uint64_t heard;

        begin();
        greet(REPLICA_PROTOCOL);
        pair.command.set.is_in_sync = is_alone == 0;
        change_set();
        heard = UINT64_C(9) << 32;
        pair_deliver(&pair.holder, (struct message){ .kind = MESSAGE_READY, .value = heard });
        assert_true(pair.holder.state.went_back);
        assert_false(pair.holder.is_connected || replica_wants_to_dial(HOLDER_REPLICA, LINK_PEER));
        assert_int_equal(HOLDER_STATUS.is_serving, is_alone);
        if (is_alone == 0)
            continue;
        assert_true(acknowledges());
        assert_int_equal(pair.holder.state.generation, heard + 1);
        assert_true(pair.holder.state.shared_generation < heard);
    }
}

TEST(test_a_mirror_that_went_back_is_told_so_and_compared_in_full)
{
    for (unsigned protocol = 1; protocol <= 2; protocol++) {
        uint64_t heard;

        begin();
        heard = pair.mirror.state.shared_generation;
        assert_int_equal(pair.holder.state.peer_generation, heard);
        greet(protocol);
        pair_deliver(&pair.holder, (struct message){ .kind = MESSAGE_READY, .at = heard });
        assert_true(HOLDER_STATUS.is_connected);
        assert_int_equal(HOLDER_STATUS.remaining, EXTENT_LEN);
        greet(protocol);
        pair_deliver(&pair.holder, (struct message){ .kind = MESSAGE_READY, .at = heard - 1 });
        assert_int_equal(HOLDER_STATUS.remaining, IMAGE_LEN);
        assert_int_equal(pair.holder.last_sent[MESSAGE_BEHIND].at, protocol == 1 ? 0 : heard);
        pair_run(1000);
        assert_int_equal(pair.holder.state.peer_generation, protocol == 1 ? 0 : heard);
        assert_int_equal(pair.holder.costs.sent[MESSAGE_BLANK], protocol == 2);
    }
    greet(REPLICA_PROTOCOL);
    pair.holder.bits_error = -EIO;
    pair_deliver(&pair.holder, (struct message){ .kind = MESSAGE_READY });
    assert_false(HOLDER_STATUS.is_connected);
}

TEST(test_a_mirror_is_whole_only_after_the_flush_that_says_so)
{
    const uint64_t heard = UINT64_C(9) << 32;

    begin();
    pair_cut();
    assert_true(replica_mark_all(MIRROR_REPLICA) && accepts(&pair.mirror, 4, 1));
    pair_settle(&pair.mirror);
    assert_int_equal(pair.mirror.costs.sent[MESSAGE_MARKS], 1);
    pair_deliver(&pair.mirror, (struct message){ .kind = MESSAGE_BEHIND, .at = heard });
    pair_forget_costs();
    for (int writes = 0; writes < 2; writes++)
        pair_deliver(&pair.mirror,
                     (struct message){ MESSAGE_WRITE, .data = slice_of(zeros, SECTOR_LEN) });
    for (uint64_t flush = 0; flush < 3; flush++) {
        pair_deliver(&pair.mirror,
                     (struct message){ .kind = MESSAGE_FLUSH, .at = flush, .value = flush > 0 });
        pair_run(20);
        assert_true(is_in_use(MIRROR_REPLICA));
        assert_int_equal(pair.mirror.costs.sent[MESSAGE_FLUSHED], flush + 1);
        assert_int_equal(pair.mirror.state.is_behind, flush == 0);
        assert_int_equal(pair.mirror.saved_bitmaps[BITMAP_MARKS][3], flush == 0 ? 0xff : 0);
        assert_int_equal(pair.mirror.state.shared_generation == heard + 1, flush > 0);
        assert_int_equal(pair.mirror.costs.saves, flush == 0 ? 1 : 3);
    }
}

TEST(test_a_mirror_that_has_left_does_nothing_more)
{
    for (unsigned protocol = 2; protocol <= 4; protocol += 2) {
        const struct message write = { MESSAGE_WRITE, .data = slice_of(zeros, SECTOR_LEN) };

        begin();
        pair_cut();
        assert_true(accepts(&pair.mirror, protocol, 1));
        pair_settle(&pair.mirror);
        pair.mirror.has_cold_checksums = true;
        pair_deliver(&pair.mirror, (struct message){ .kind = MESSAGE_FLUSH });
        pair_deliver(&pair.mirror, write);
        replica_depart(MIRROR_REPLICA);
        pair_settle(&pair.mirror);
        pair_deliver(&pair.mirror, write);
        if (protocol == 4)
            pair_deliver(&pair.mirror, (struct message){ .kind = MESSAGE_ASK });
        pair_run(50);
        assert_true(pair.mirror.is_connected);
        assert_int_equal(pair.mirror.costs.sent[MESSAGE_LEAVE], 1);
        assert_int_equal(pair.mirror.costs.writes + pair.mirror.costs.syncs, 0);
        pair_assert_no_buffers(&pair.mirror);
    }
    begin();
    pair.mirror.state_error = -EIO;
    replica_depart(MIRROR_REPLICA);
    pair_settle(&pair.mirror);
    assert_int_equal(pair.mirror.costs.sent[MESSAGE_LEAVE], 0);
    assert_int_equal(MIRROR_REPLICA->session.stage, STAGE_ALONE);
}

TEST(test_a_holder_goes_alone_only_if_the_mirror_cannot_be_promoted)
{
    begin();
    pair.command.set.is_in_sync = false;
    change_set();
    pair_run(TICK_MS);
    pair_cut();
    assert_false(acknowledges()); /* it has offered the mirror */
    change_set();
    assert_true(acknowledges());
    pair_idle(3000);
    assert_int_equal(HOLDER_STATUS.wish, WISH_NONE);
    pair.command.set.needs_both = true;
    change_set();
    assert_false(acknowledges());
    replica_depart(HOLDER_REPLICA);
    assert_true(acknowledges());
    pair.is_cut = false;
    pair.mirror.hangs = true;
    pair_run(100);
    assert_false(acknowledges()); /* the mirror has been sent all that it lacked */
    assert_int_equal(HOLDER_STATUS.wish, WISH_NONE);
}

TEST(test_a_leave_counts_only_until_a_catch_up_or_a_new_epoch)
{
    for (int is_new_epoch = 0; is_new_epoch <= 1; is_new_epoch++) {
        begin();
        pair_deliver(&pair.holder, (struct message){ .kind = MESSAGE_LEAVE });
        pair.command.set.epoch += (uint64_t)is_new_epoch;
        change_set();
        pair_run(is_new_epoch == 1 ? 0 : 2100);
        pair_cut();
        assert_false(acknowledges());
    }
}

TEST(test_a_write_is_acknowledged_by_the_flush_that_covers_it)
{
    uint64_t first;

    begin();
    pair.is_cut = true;
    HOLDER_REPLICA->cfg.sync_every = IMAGE_LEN; /* so that no flush is forced */
    first = HOLDER_REPLICA->requested + 1;
    for (int writes = 0; writes < 34; writes++) {
        assert_false(acknowledges());
        (void)holder_request_flush(HOLDER_REPLICA); /* which covers nothing new */
    }
    for (uint64_t i = 0; i < 34; i++) {
        pair_deliver(&pair.holder,
                     (struct message){ .kind = MESSAGE_FLUSHED, .at = first + 2 * i });
        pair_settle(&pair.holder);
        /* The last of the 32 places has the newest flush. */
        assert_int_equal(replica_flushed(HOLDER_REPLICA), 2 + (i == 33 ? i : MIN(i, 30u)));
    }
}

TEST(test_silence_and_stalls_count_from_their_exact_limit)
{
    const struct {
        bool *trouble;
        unsigned seconds;
        enum mirror_wish wish;
    } rows[] = { { &pair.is_cut, 2, WISH_DROP },
                 { &pair.mirror.hangs, 5, WISH_DROP },
                 { &pair.holder.hangs, 8, WISH_RESIGN } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct session *s;
        mono_ns limit;

        begin();
        s = &HOLDER_REPLICA->session;
        *rows[i].trouble = true;
        assert_false(acknowledges());
        pair_idle(1000 * (uint64_t)rows[i].seconds - 500);
        limit = (pair.is_cut ? s->heard_at : s->moved_at) + rows[i].seconds * NS_PER_S;
        (void)pair_step_at(&pair.holder, limit - 1);
        assert_int_equal(HOLDER_STATUS.wish, WISH_NONE);
        (void)pair_step_at(&pair.holder, limit);
        assert_int_equal(HOLDER_STATUS.wish, rows[i].wish);
        assert_int_equal(HOLDER_STATUS.is_connected, rows[i].wish == WISH_RESIGN);
    }
}

TEST(test_a_superseded_save_raises_the_generation_again)
{
    uint64_t before;

    begin();
    before = pair.holder.state.generation;
    pair.holder.stuck_verbs = 1 << VERB_SAVE_STATE;
    assert_true(acknowledges());
    assert_true(generation_save(HOLDER_REPLICA, pair.holder.state));
    assert_int_equal(pair.holder.state.generation, before + 1);
    assert_true(acknowledges());
    pair_run(1100);
    assert_int_equal(pair_count_requests(&pair.holder, VERB_SAVE_STATE), 1);
    for (int saves = 0; saves < 2; saves++) {
        assert_true(generation_save(HOLDER_REPLICA, pair.holder.state));
        assert_int_equal(pair.holder.state.generation, before + 2);
    }
    pair.holder.stuck_verbs = 0;
    assert_true(acknowledges());
    pair_run(940);
    assert_int_equal(HOLDER_REPLICA->cfg.state.generation, before + 2);
    pair_run(TICK_MS);
    assert_int_equal(HOLDER_REPLICA->cfg.state.generation, before + 3);
}

TEST(test_a_generation_of_a_lone_holder_is_shared_when_it_connects)
{
    begin();
    pair_cut();
    assert_false(acknowledges());
    pair_run(1100);
    pair_forget_costs();
    pair_idle(3000);
    assert_int_equal(pair.holder.costs.saves, 0);
    assert_int_equal(pair.holder.state.shared_generation + 1, pair.holder.state.generation);
    greet(REPLICA_PROTOCOL);
    pair_deliver(&pair.holder, (struct message){ .kind = MESSAGE_READY,
                                                 .at = pair.holder.state.peer_generation });
    pair_settle(&pair.holder);
    assert_int_equal(pair.holder.state.shared_generation, pair.holder.state.generation);
}

TEST(test_each_failure_of_either_disk_stops_that_copy_for_good)
{
    for (size_t i = 0; i < 14; i++) {
        struct side *s = i % 2 == 0 ? &pair.holder : &pair.mirror;
        int *const errors[] = { &s->files_error,      &s->checksums_write_error, &s->bits_error,
                                &s->files_sync_error, &s->write_error,           &s->sync_error,
                                &s->state_error };

        pair_begin(DAY_OF_POINTS);
        pair.command.points.step = REWIND_WRITING; /* which cannot do without the points */
        pair_command();
        *errors[i / 2] = -EROFS;
        assert_int_equal(acknowledges(), s->state_error != 0);
        pair_run(1100);
        assert_false(replica_check(s->replica, -EIO) || s->is_connected);
        assert_int_equal(replica_status(s->replica).disk_error, -EROFS);
        assert_int_equal(s->costs.writes, i / 2 >= 4);
        assert_int_equal(replica_applied(HOLDER_REPLICA), s == &pair.mirror || i / 2 >= 3);
        *errors[i / 2] = 0;
        pair_forget_costs();
        pair.command.points = (struct points_command){ 0 };
        pair_idle(31000);
        pair.command.set.holder.key[0] = s == &pair.mirror ? 3 : 1;
        pair.command.set.mirror.key[0] = s == &pair.holder ? 3 : 2;
        change_set();
        replica_send(s->replica, (struct message){ .kind = MESSAGE_PING });
        assert_false(replica_save_state(s->replica, &s->state) || replica_mark_dirty(s->replica) ||
                     points_note_write(s->replica, 1));
        pair_run(50);
        assert_memory_equal(&s->costs, &(struct costs){ 0 }, sizeof(s->costs));
        assert_int_equal(point_log_points(s->log)->count, 1);
    }
}

TEST(test_a_closed_copy_leaves_no_dirty_bits)
{
    for (int i = 0; i < 2; i++) {
        struct side *s = i == 0 ? &pair.holder : &pair.mirror;

        begin();
        replica_close(s->replica);
        for (int steps = 0; steps < 2; steps++) {
            (void)pair_step_at(s, pair.now);
            assert_false(replica_is_closed(s->replica) || s->is_connected);
            pair_end_first(s, steps == 0 ? VERB_SYNC : VERB_SAVE_BITS);
            assert_int_equal(replica_is_closed(s->replica), steps == 1);
        }
        assert_int_equal(s->saved_bitmaps[BITMAP_DIRTY][0], 0);
        assert_int_equal(s->saved_bitmaps[BITMAP_MARKS][0], 1);
    }
}

TEST(test_copies_without_a_log_work_beside_those_with_one)
{
    for (int without = 1; without <= 3; without++) {
        pair_begin(DAY_OF_POINTS);
        pair.holder.has_no_log = (without & 1) != 0;
        pair.mirror.has_no_log = (without & 2) != 0;
        pair.protocol = without == 3 ? 4 : 3;
        pair_restart(&pair.holder);
        pair_restart(&pair.mirror);
        pair_run(50);
        pair.command.set.epoch++;
        change_set();
        pair_compare(/*is_urgent=*/true);
        pair_run(500);
        assert_true(acknowledges());
        assert_int_equal(HOLDER_STATUS.comparison, 1);
        assert_int_equal(HOLDER_STATUS.points.confirms_marks, !pair.holder.has_no_log);
        assert_int_equal(pair.holder.costs.sent[MESSAGE_CHECK], 0);
        assert_false(HOLDER_STATUS.points.lacks_past || MIRROR_STATUS.points.lacks_past);
    }
}

TEST(test_a_holder_that_has_served_needs_no_inquiry)
{
    begin();
    replica_stop_serving(HOLDER_REPLICA);
    change_set();
    assert_int_equal(HOLDER_STATUS.wish, WISH_RESTART);
}

TEST(test_the_mirrors_marks_count_for_one_connection)
{
    begin();
    for (size_t marks = 2; marks-- > 0;) {
        greet(REPLICA_PROTOCOL);
        pair_deliver(&pair.holder, (struct message){ MESSAGE_MARKS, 2,
                                                     .data = slice_of((uint8_t[]){ 1 }, marks) });
        pair_deliver(&pair.holder, (struct message){ .kind = MESSAGE_READY, .at = UINT64_MAX });
        assert_int_equal(compare_is_equal(HOLDER_REPLICA, 16 * EXTENT_LEN), marks == 0);
    }
}

TEST(test_the_first_mirror_that_is_made_needs_no_full_comparison)
{
    begin();
    HOLDER_REPLICA->cfg.state.set.mirror.key[0] = 0;
    change_set();
    assert_int_equal(pair.holder.saved_bitmaps[BITMAP_MARKS][3], 0);
}

TEST(test_a_mirror_that_is_not_whole_shares_no_newer_generation)
{
    begin();
    pair_cut();
    MIRROR_REPLICA->cfg.state.generation++;
    assert_true(accepts(&pair.mirror, 4, 1));
    pair_run(50);
    assert_int_equal(pair.mirror.costs.saves, 0);
    assert_true(generation_save(MIRROR_REPLICA, MIRROR_REPLICA->cfg.state));
    assert_int_equal(pair.mirror.state.shared_generation + 1, pair.mirror.state.generation);
}

TEST(test_answers_and_reported_progress_each_keep_a_slow_mirror_connected)
{
    for (uint64_t reports = 0; reports <= 1; reports++) {
        begin();
        pair.is_cut = true;
        assert_false(acknowledges());
        for (uint64_t second = 1; second < 10; second++) {
            assert_false(acknowledges());
            pair_deliver(&pair.holder,
                         (struct message){ .kind = MESSAGE_PING, .value = reports * second });
            if (reports == 0)
                pair_deliver(&pair.holder, (struct message){ .kind = MESSAGE_FLUSHED,
                                                             .at = HOLDER_REPLICA->requested - 1 });
            (void)pair_step_at(&pair.holder, pair.now + NS_PER_S);
            assert_true(pair.holder.is_connected);
        }
        pair_disconnect();
        assert_int_equal(HOLDER_STATUS.wish, WISH_NONE); /* it may reconnect */
    }
}

TEST(test_a_full_connection_carries_one_ping_for_each_generation)
{
    begin();
    pair_idle(3000);
    (void)pair_write(0, 1, 7);
    pair.is_congested = true;
    pair_forget_costs();
    pair_run(1400);
    assert_int_equal(pair.holder.costs.sent[MESSAGE_PING], 1);
    assert_int_equal(MIRROR_REPLICA->generations.heard, pair.holder.state.shared_generation);
}

TEST(test_sweeps_and_reports_of_the_generation_come_every_30_seconds)
{
    begin();
    pair_idle(60000 - pair.now / NS_PER_MS);
    assert_int_equal(pair.holder.saved_bitmaps[BITMAP_DIRTY][0], 1);
    pair_idle(2000);
    assert_true(acknowledges());
    for (int timer = 0; timer < 3; timer++) {
        struct replica *r = HOLDER_REPLICA;
        mono_ns *const due[] = { &r->session.sweep_at, &r->checksums.sweep_at,
                                 &r->generations.report_at };

        r->generations.reported = 0;
        *due[timer] = pair.now;
        pair_settle(&pair.holder);
        assert_int_equal(*due[timer], pair.now + 30 * NS_PER_S);
    }
    pair_cut();
    assert_false(acknowledges());
    pair_run(1100);
    assert_true(HOLDER_STATUS.generation < pair.holder.state.generation);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_a_copy_that_is_behind_takes_a_new_mirror_only_by_choice,
                                  pair_end),
        cmocka_unit_test_teardown(test_no_replica_starts_without_memory, pair_end),
        cmocka_unit_test_teardown(test_a_restarted_holder_inquires_only_if_it_could_serve,
                                  pair_end),
        cmocka_unit_test_teardown(
            test_a_new_process_serves_only_the_first_epoch_or_one_that_it_has_asked_for, pair_end),
        cmocka_unit_test_teardown(test_each_new_set_begins_a_new_inquiry, pair_end),
        cmocka_unit_test_teardown(
            test_a_promoted_mirror_serves_unless_it_is_outdated_or_cannot_save, pair_end),
        cmocka_unit_test_teardown(test_a_set_that_changes_no_role_costs_one_save, pair_end),
        cmocka_unit_test_teardown(test_a_new_peer_is_compared_in_full_and_ends_all_doubt, pair_end),
        cmocka_unit_test_teardown(test_only_a_working_mirror_accepts_and_only_its_own_epoch,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_refusal_with_a_later_epoch_fences_the_holder, pair_end),
        cmocka_unit_test_teardown(test_a_holder_that_went_back_serves_on_only_if_it_was_alone,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_mirror_that_went_back_is_told_so_and_compared_in_full,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_mirror_is_whole_only_after_the_flush_that_says_so,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_mirror_that_has_left_does_nothing_more, pair_end),
        cmocka_unit_test_teardown(test_a_holder_goes_alone_only_if_the_mirror_cannot_be_promoted,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_leave_counts_only_until_a_catch_up_or_a_new_epoch,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_write_is_acknowledged_by_the_flush_that_covers_it,
                                  pair_end),
        cmocka_unit_test_teardown(test_silence_and_stalls_count_from_their_exact_limit, pair_end),
        cmocka_unit_test_teardown(test_a_superseded_save_raises_the_generation_again, pair_end),
        cmocka_unit_test_teardown(test_a_generation_of_a_lone_holder_is_shared_when_it_connects,
                                  pair_end),
        cmocka_unit_test_teardown(test_each_failure_of_either_disk_stops_that_copy_for_good,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_closed_copy_leaves_no_dirty_bits, pair_end),
        cmocka_unit_test_teardown(test_copies_without_a_log_work_beside_those_with_one, pair_end),
        cmocka_unit_test_teardown(test_a_holder_that_has_served_needs_no_inquiry, pair_end),
        cmocka_unit_test_teardown(test_the_mirrors_marks_count_for_one_connection, pair_end),
        cmocka_unit_test_teardown(test_the_first_mirror_that_is_made_needs_no_full_comparison,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_mirror_that_is_not_whole_shares_no_newer_generation,
                                  pair_end),
        cmocka_unit_test_teardown(
            test_answers_and_reported_progress_each_keep_a_slow_mirror_connected, pair_end),
        cmocka_unit_test_teardown(test_a_full_connection_carries_one_ping_for_each_generation,
                                  pair_end),
        cmocka_unit_test_teardown(test_sweeps_and_reports_of_the_generation_come_every_30_seconds,
                                  pair_end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
