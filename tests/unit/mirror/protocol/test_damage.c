/* How checksums are kept, and how repairs and comparisons treat each kind of damage. */
#include <errno.h>

#include "base/byte_order.h"
#include "tests/unit/mirror/protocol/support_pair.h"

/* Each of the first 16 sectors is filled with its number plus 1. */
static void begin(void)
{
    pair_begin(0);
    for (size_t sector = 16; sector-- > 0;)
        (void)pair_begin_write(sector, 1, (uint8_t)(sector + 1));
    pair_run(200);
    pair_forget_costs();
}

static int byte_of(size_t sector)
{
    uint8_t data[SECTOR_LEN];
    const int rc = pair_read(sector, 1, data);

    return rc < 0 ? rc : data[0];
}

static void damage(struct side *s, size_t sector)
{
    s->image[sector * SECTOR_LEN] ^= 0x80;
}

static void find_damage(size_t sector)
{
    damage(&pair.holder, sector);
    assert_int_equal(byte_of(sector), -EAGAIN);
}

static uint64_t checksum_at(const struct side *s, size_t sector)
{
    return be_get(s->checksums + sector * REPLICA_CHECKSUM_LEN, REPLICA_CHECKSUM_LEN);
}

/* The holder catches a silent mirror up. */
static void reconnect(unsigned protocol)
{
    uint8_t salt[REPLICA_SALT_LEN] = { 0 }, hello[REPLICA_HELLO_LEN];

    pair_cut();
    replica_greet(HOLDER_REPLICA, LINK_PEER, protocol, salt, hello);
    pair.holder.is_connected = true;
    pair_deliver(&pair.holder, (struct message){ .kind = MESSAGE_READY, .at = UINT64_MAX });
}

static void answer(uint8_t kind, uint64_t at, uint64_t value)
{
    pair_deliver(&pair.holder, (struct message){ kind, at, value,
                                                 slice_of(pair.mirror.image + at,
                                                          kind == MESSAGE_BLOCK ? BLOCK_LEN : 0) });
    pair_settle(&pair.holder);
}

/* --- Checksums */

TEST(test_a_tombstone_is_a_fixed_pattern_for_its_own_sector)
{
    uint8_t data[3 * SECTOR_LEN] = { 0 }, *second = data + SECTOR_LEN;

    begin();
    checksums_put_tombstone(HOLDER_REPLICA, 3 * SECTOR_LEN, second);
    assert_int_equal(be_get(second, 4), be_get((const uint8_t *)"lost", 4) ^ 3);
    assert_int_equal(be_get(second + 28, 4), be_get((const uint8_t *)"lost", 4) ^ 45);
    assert_true(is_all_zeros(second + SECTOR_LEN, SECTOR_LEN));
    assert_false(replica_is_tombstone(4 * SECTOR_LEN, slice_of(second, SECTOR_LEN)));
    for (size_t i = 0; i < SECTOR_LEN; i++) {
        second[i] ^= 1;
        assert_false(replica_is_tombstone(3 * SECTOR_LEN, slice_of(second, SECTOR_LEN)));
        second[i] ^= 1;
    }
    assert_int_not_equal(
        replica_write(HOLDER_REPLICA, 2 * SECTOR_LEN, slice_of(data, sizeof(data))), 0);
    pair_run(1100);
    assert_true(mirror_losses_have(&pair.mirror.state.losses, 3));
    assert_int_equal(byte_of(3), -EAGAIN);
    (void)pair_write(2, 2, 7);
    pair_run(TICK_MS);
    assert_true(mirror_losses_are_none(&pair.mirror.state.losses));
}

TEST(test_a_loss_is_listed_once_its_checksum_is_saved)
{
    begin();
    for (size_t i = 0; i < 2 * (MIRROR_LOSSES_MAX + 1); i++)
        losses_add(HOLDER_REPLICA, i / 2 * SECTOR_LEN);
    assert_int_equal(pair.holder.costs.saves, MIRROR_LOSSES_MAX);
    assert_true(checksums_confirm(HOLDER_REPLICA, SECTOR_LEN, pair.holder.image + SECTOR_LEN));
    assert_false(checksums_confirm(HOLDER_REPLICA, 0, pair.holder.image + SECTOR_LEN));
    assert_true(checksums_confirm(HOLDER_REPLICA, IMAGE_LEN - SECTOR_LEN,
                                  pair.holder.image + IMAGE_LEN / 2));
    pair.holder.checksums_error = -EIO;
    assert_false(checksums_confirm(HOLDER_REPLICA, 0, pair.holder.image));
    assert_false(checksums_are_blank(HOLDER_REPLICA, IMAGE_LEN / 2, SECTOR_LEN));
    pair.mirror.checksums_save_error = -EIO;
    losses_add(MIRROR_REPLICA, 0);
    assert_true(mirror_losses_are_none(&MIRROR_REPLICA->losses));
}

TEST(test_a_crash_renews_the_checksums_of_dirty_extents_except_for_lost_sectors)
{
    for (int error = 0; error >= -EIO; error -= EIO) {
        struct side *s = &pair.mirror;

        begin();
        pair_cut();
        memcpy(s->saved_bitmaps[BITMAP_DIRTY], (uint8_t[]){ 6, 2, 0, 0 }, 4);
        mirror_losses_add(&s->state.losses, 5);
        damage(s, 5);
        memset(s->checksums + 8 * REPLICA_CHECKSUM_LEN, 0, 4 * REPLICA_CHECKSUM_LEN);
        pair_restart(s);
        assert_false(checksums_confirm(s->replica, EXTENT_LEN, s->image + EXTENT_LEN));
        assert_false(checksums_are_blank(s->replica, 9 * EXTENT_LEN - SECTOR_LEN, BLOCK_LEN));
        losses_add(s->replica, 6 * SECTOR_LEN);
        assert_int_equal(checksum_at(s, 7), checksum_at(&pair.holder, 7));
        s->checksums_error = error;
        for (int left = 2; left >= 0; left--) {
            (void)pair_step_at(s, pair.now + 5 * NS_PER_MS);
            pair_end_first(s, VERB_READ);
            assert_int_equal(pair_step_at(s, pair.now), (left > 0 ? 5 : 40) * NS_PER_MS);
        }
        s->checksums_error = 0;
        for (size_t i = 0; i < 16; i++)
            assert_int_equal(checksum_at(s, i), i == 6 || (i == 5 && error != 0)
                                                    ? UINT32_MAX
                                                    : checksum_at(&pair.holder, i));
        assert_int_equal(checksums_blank_run(s->replica, 8, 3), 3);
        pair_idle(59000);
        assert_int_equal(s->saved_bitmaps[BITMAP_DIRTY][0], 6);
        pair_idle(2000);
        assert_true(is_all_zeros(s->saved_bitmaps[BITMAP_DIRTY], 4));
        assert_int_equal(s->costs.read_extents, 0x206);
        pair_assert_no_buffers(s);
    }
}

TEST(test_no_checksums_are_computed_without_room_a_size_or_time)
{
    enum { NO_ROOM, NO_SIZE, CLOSING };

    for (int is = NO_ROOM; is <= CLOSING; is++) {
        pair_begin(0);
        pair_cut();
        pair.mirror.state.summed_extents = 1;
        pair.mirror.state.set.size = is == NO_SIZE ? 0 : IMAGE_LEN;
        pair.mirror.has_no_checksums = is == NO_ROOM;
        pair_restart(&pair.mirror);
        if (is == CLOSING)
            replica_close(MIRROR_REPLICA);
        pair_run(50);
        assert_int_equal(pair.mirror.costs.reads, 0);
        assert_int_equal(checksums_blank_run(MIRROR_REPLICA, 0, 3), 1);
    }
}

TEST(test_only_a_lost_sector_fails_a_stale_checksum)
{
    begin();
    pair_cut();
    HOLDER_REPLICA->checksums.summed_extents = 1;
    damage(&pair.holder, 4);
    assert_int_equal(byte_of(4), 0x85);
    mirror_losses_add(&HOLDER_REPLICA->losses, 5);
    find_damage(5);
}

TEST(test_a_sweep_saves_no_bitmap_that_is_unchanged)
{
    pair_begin(0);
    pair.holder.stuck_verbs = 1 << VERB_SAVE_STATE;
    (void)pair_write(0, 1, 1);
    pair_forget_costs();
    for (int writes = 0; writes < 7; writes++) {
        (void)pair_write(0, 1, 1);
        pair_idle(10000);
    }
    assert_int_equal(pair.holder.costs.saves, 0);
}

/* --- Repairs */

TEST(test_a_read_outside_the_volume_or_too_long_fails)
{
    uint8_t data[IMAGE_LEN];

    begin();
    assert_int_equal(pair_read(1, 127, data), 0);
    assert_true(is_in_use(HOLDER_REPLICA));
    assert_memory_equal(data, pair.mirror.image + SECTOR_LEN, 127 * SECTOR_LEN);
    assert_int_equal(byte_of(128), -EIO);
    assert_false(replica_covers(HOLDER_REPLICA, 0, 2 * IMAGE_LEN));
    assert_int_equal(replica_write(HOLDER_REPLICA, 1, slice_of(data, SECTOR_LEN)), 0);
    HOLDER_REPLICA->cfg.write_len_max = SECTOR_LEN;
    assert_int_equal(byte_of(0), 1);
    assert_int_equal(pair_read(0, 2, data), -EIO);
    assert_int_equal(replica_write(HOLDER_REPLICA, 0, slice_of(data, BLOCK_LEN)), 0);
    replica_close(HOLDER_REPLICA);
    assert_int_equal(byte_of(0), -EIO);
}

TEST(test_a_waiting_read_reads_again_after_transient_damage)
{
    struct replica_read read = { .offset = SECTOR_LEN, .len = EXTENT_LEN };
    struct slice data;

    begin();
    damage(&pair.holder, 3);
    for (int tries = 0; tries < 3; tries++) {
        assert_int_equal(replica_read(HOLDER_REPLICA, &read, &data), -EAGAIN);
        pair.holder.image[3 * SECTOR_LEN] = tries == 0 ? 0 : 4;
        pair_run(30);
    }
    assert_int_equal(replica_read(HOLDER_REPLICA, &read, &data), 0);
    assert_int_equal(pair.holder.last_sent[MESSAGE_FETCH].at, BLOCK_LEN);
    assert_int_equal(pair.holder.costs.writes, 0);
    pair_assert_no_buffers(&pair.holder);
}

TEST(test_a_sector_is_taken_from_a_mirror_that_is_equal_or_has_its_checksum)
{
    for (int i = 0; i < 4; i++) {
        const bool is_equal = (i & 1) != 0, has_checksum = (i & 2) != 0;

        begin();
        pair.is_cut = true;
        if (!is_equal)
            reconnect(2);
        pair.holder.checksums[3 * REPLICA_CHECKSUM_LEN] ^= !has_checksum;
        find_damage(3);
        pair_settle(&pair.holder);
        assert_int_equal(HOLDER_REPLICA->session.comparison.count, 0);
        answer(MESSAGE_BLOCK, BLOCK_LEN, 0);
        assert_int_equal(pair.holder.image[3 * SECTOR_LEN], i == 0 ? 0x84 : 4);
        assert_int_equal(pair.holder.costs.kept > 0, i == 0);
        assert_int_equal(byte_of(3), i == 0 ? -EIO : 4);
    }
}

TEST(test_an_answer_older_than_a_write_is_asked_for_again)
{
    begin();
    pair.is_cut = true;
    find_damage(3);
    find_damage(8); /* which waits for its turn */
    pair_settle(&pair.holder);
    (void)pair_write(3, 1, 9);
    damage(&pair.holder, 3);
    answer(MESSAGE_BLOCK, BLOCK_LEN, 0);
    assert_int_equal(pair.holder.costs.sent[MESSAGE_FETCH], 2);
    (void)pair_write(2, 1, 7);
    memset(pair.mirror.image + 3 * SECTOR_LEN, 9, SECTOR_LEN);
    answer(MESSAGE_BLOCK, BLOCK_LEN, 0);
    assert_int_equal(byte_of(2), 7);
    assert_int_equal(byte_of(3), 9);
}

TEST(test_a_repair_waits_for_its_marks_and_counts_after_its_flush)
{
    begin();
    pair.holder.stuck_verbs = 1 << VERB_SAVE_BITS;
    find_damage(100);
    pair_run(30);
    assert_int_equal(pair.holder.costs.writes, 0);
    pair.holder.stuck_verbs = 1 << VERB_SYNC;
    pair_run(30);
    assert_int_equal(pair.holder.costs.writes, 1);
    assert_int_equal(HOLDER_STATUS.repaired, 0);
    pair_compare(/*is_urgent=*/true);
    pair_run(500);
    assert_int_equal(HOLDER_STATUS.comparison, 0);
    pair.holder.stuck_verbs = 0;
    pair_run(30);
    assert_int_equal(HOLDER_STATUS.repaired, SECTOR_LEN);
    assert_int_equal(HOLDER_STATUS.comparison, 1);
    pair_assert_no_buffers(&pair.holder);
    pair_assert_no_buffers(&pair.mirror);
    pair.command.comparison = 0;
    pair.command.set.epoch = pair.command.set.version = 3;
    pair_command();
    pair_run(500);
    assert_int_equal(HOLDER_STATUS.repaired, 0);
    assert_int_equal(HOLDER_STATUS.comparison, 1);
}

TEST(test_a_lost_sector_fails_at_once_for_half_a_second_and_marks_nothing)
{
    begin();
    damage(&pair.mirror, 100);
    find_damage(100);
    pair_run(TICK_MS);
    assert_int_equal(pair.holder.saved_bitmaps[BITMAP_MARKS][3], 0);
    find_damage(3);
    pair_run(490);
    assert_int_equal(byte_of(99) | byte_of(101), 0);
    assert_int_equal(byte_of(100), -EIO);
    pair_run(TICK_MS);
    assert_int_equal(byte_of(100), -EAGAIN);
    damage(&pair.holder, 100); /* which undoes it */
    pair_run(TICK_MS);
    assert_true(mirror_losses_are_none(&HOLDER_REPLICA->losses));
}

TEST(test_a_sector_that_the_disk_refuses_is_served_from_memory_until_a_write_or_a_comparison)
{
    begin();
    pair.holder.drops_writes = true;
    for (size_t sector = 2; sector < 5; sector++) {
        find_damage(sector);
        pair_run(30);
    }
    pair.holder.drops_writes = false;
    (void)pair_write(2, 1, 9);
    assert_int_equal(HOLDER_STATUS.unrepaired, 2 * SECTOR_LEN);
    HOLDER_REPLICA->checksums.summed_extents = 0; /* so no checksum shows the damage */
    for (size_t sector = 1; sector < 6; sector++)
        assert_int_equal(byte_of(sector), sector == 2 ? 9 : sector + 1);
    pair_compare(/*is_urgent=*/true);
    HOLDER_REPLICA->checksums.summed_extents = REPLICA_ALL_SUMMED;
    pair_run(500);
    assert_int_equal(HOLDER_STATUS.unrepaired, 0);
    assert_int_equal(HOLDER_STATUS.repaired, 2 * SECTOR_LEN);
}

TEST(test_repairs_wait_for_a_slow_flush_when_memory_is_full)
{
    begin();
    pair.holder.hangs = true;
    for (size_t sector = 0; sector < 16; sector++) {
        find_damage(sector);
        pair_run(TICK_MS);
    }
    assert_int_equal(byte_of(15), -EAGAIN);
    pair.holder.hangs = false;
    pair_run(50);
    assert_int_equal(HOLDER_STATUS.repaired, 16 * SECTOR_LEN);
}

TEST(test_a_holder_that_stops_gives_up_its_repairs)
{
    begin();
    pair.holder.hangs = true;
    find_damage(0);
    pair_run(30);
    find_damage(3);
    pair.holder.hangs = false;
    pair.holder.stuck_verbs = 1 << VERB_READ;
    pair_run(30);
    assert_int_equal(pair_count_requests(&pair.holder, VERB_READ), 2);
    replica_close(HOLDER_REPLICA);
    pair.holder.stuck_verbs = 0;
    pair_settle(&pair.holder);
    pair_assert_no_buffers(&pair.holder);
}

TEST(test_a_repair_waits_for_an_absent_mirror_only_for_a_reader)
{
    begin();
    pair_cut();
    repair_begin(HOLDER_REPLICA, 0);
    assert_int_equal(byte_of(0), -EAGAIN);
    find_damage(3);
    pair_run(TICK_MS);
    assert_int_equal(byte_of(0), 1);
    assert_int_equal(byte_of(3), -EAGAIN);
    find_damage(8);
    pair_run(TICK_MS);
    assert_int_equal(byte_of(2), -EAGAIN);
    pair.command.set.mirror.key[0] = 0; /* none will come */
    pair.command.set.version++;
    pair_command();
    pair_run(TICK_MS);
    assert_int_equal(byte_of(3), -EIO);
    repair_begin(HOLDER_REPLICA, 0);
    assert_false(HOLDER_REPLICA->repair.has_reader);
}

TEST(test_a_new_epoch_waits_five_minutes_for_its_mirror_and_each_later_read_two_seconds)
{
    begin();
    pair_cut();
    pair.now += 1000 * NS_PER_S;
    pair.command.set.epoch = pair.command.set.version = 3;
    pair_command();
    for (size_t sector = 0; sector <= 2; sector += 2) {
        find_damage(sector);
        pair_settle(&pair.holder);
        pair.now += (sector == 0 ? 300 : 2) * NS_PER_S - 1;
        pair_settle(&pair.holder);
        assert_int_equal(byte_of(sector), -EAGAIN);
        pair.now++;
        pair_settle(&pair.holder);
        assert_int_equal(byte_of(sector), -EIO);
    }
}

TEST(test_each_connection_tries_each_loss_once_after_it_has_caught_up)
{
    begin();
    for (size_t sector = 128; sector > 120; sector -= 3)
        mirror_losses_add(&HOLDER_REPLICA->losses, sector);
    reconnect(REPLICA_PROTOCOL);
    pair_run(50);
    assert_int_equal(pair.holder.costs.sent[MESSAGE_FETCH], 0);
    pair_disconnect();
    pair.is_cut = false;
    pair_run(200);
    assert_int_equal(pair.holder.costs.sent[MESSAGE_FETCH], 2); /* one is outside the volume */
    assert_false(mirror_losses_have(&HOLDER_REPLICA->losses, 122) ||
                 mirror_losses_have(&HOLDER_REPLICA->losses, 125));
}

/* --- Comparisons */

TEST(test_an_extent_counts_as_equal_once_it_and_all_before_it_are_compared)
{
    begin();
    reconnect(REPLICA_PROTOCOL);
    assert_false(compare_is_equal(HOLDER_REPLICA, 0));
    assert_true(compare_is_equal(HOLDER_REPLICA, 4 * EXTENT_LEN));
    pair_settle(&pair.holder);
    for (size_t sent = 2; sent <= 4; sent++) {
        assert_int_equal(pair_step_at(&pair.holder, pair.now) == 0, sent < 4);
        assert_int_equal(pair.holder.costs.sent[MESSAGE_COMPARE], sent);
    }
    answer(MESSAGE_DIFFER, 0, 0);
    assert_true(compare_is_equal(HOLDER_REPLICA, EXTENT_LEN - 1));
    assert_false(compare_is_equal(HOLDER_REPLICA, EXTENT_LEN));
    pair.is_congested = true;
    answer(MESSAGE_DIFFER, 2, 3);
    assert_int_equal(pair.holder.costs.sent[MESSAGE_WRITE], 0);
    pair.is_congested = false;
    pair_settle(&pair.holder);
    assert_int_equal(pair.holder.costs.sent[MESSAGE_WRITE], 2);
    answer(MESSAGE_DIFFER, 2, 0);
    assert_false(pair.holder.is_connected);
    pair_assert_no_buffers(&pair.holder);
}

TEST(test_an_answer_about_blank_extents_must_fit_the_question)
{
    static const struct {
        uint8_t kind;
        uint64_t at, value;
        size_t remaining; /* 0: the connection ends */
    } rows[] = { { MESSAGE_BLANK, 0, 30, 2 },
                 { MESSAGE_BLANK, 0, 33, 0 },
                 { MESSAGE_BLANK, 1, 1, 0 },
                 { MESSAGE_WRITE, 0, 1, 0 } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        pair_begin(0);
        assert_true(replica_mark_all(HOLDER_REPLICA));
        reconnect(REPLICA_PROTOCOL);
        pair_settle(&pair.holder);
        assert_int_equal(pair.holder.last_sent[MESSAGE_BLANK].value, EXTENTS);
        answer(rows[i].kind, rows[i].at, rows[i].value);
        assert_int_equal(HOLDER_STATUS.remaining, rows[i].remaining * EXTENT_LEN);
        assert_int_equal(pair.holder.last_sent[MESSAGE_COMPARE].at, i == 0 ? 30 : 0);
        assert_int_equal(pair.holder.last_sent[MESSAGE_BLANK].value, i == 0 ? 1 : EXTENTS);
    }
}

TEST(test_neither_copy_blocks_on_cold_checksums_to_find_blank_extents)
{
    pair_begin(0);
    pair.is_cut = pair.mirror.has_cold_checksums = pair.holder.has_cold_checksums = true;
    for (uint64_t extents = 0; extents <= 1; extents++) {
        pair_deliver(&pair.mirror, (struct message){ .kind = MESSAGE_BLANK, .value = extents });
        (void)pair_step_at(&pair.mirror, pair.now);
        assert_int_equal(pair.mirror.costs.sent[MESSAGE_BLANK], 1);
    }
    assert_true(replica_mark_all(HOLDER_REPLICA));
    reconnect(REPLICA_PROTOCOL);
    for (size_t len = EXTENT_LEN; len <= IMAGE_LEN; len *= EXTENTS) {
        (void)pair_step_at(&pair.holder, pair.now);
        assert_int_equal(HOLDER_REPLICA->session.comparison.checksums_load->len, len);
        assert_int_equal(pair_count_requests(&pair.holder, VERB_READ), 1);
        pair_end_first(&pair.holder, VERB_READ);
    }
    assert_int_equal(pair.holder.costs.sent[MESSAGE_BLANK], 0);
    pair_disconnect();
    pair_assert_no_buffers(&pair.holder);
}

TEST(test_a_sector_that_both_copies_lack_becomes_a_tombstone_on_a_mirror_that_knows_them)
{
    for (size_t i = 0; i < 4; i++) {
        const size_t lost = 6 + i / 2, intact = lost ^ 1;

        begin();
        pair_cut();
        (void)pair_write(6, 2, 99);
        damage(&pair.holder, lost);
        pair.protocol = 1 + i % 2;
        MIRROR_REPLICA->generations.heard = 0;
        pair.is_cut = false;
        pair_run(200);
        assert_true(holder_has_whole_mirror(HOLDER_REPLICA));
        assert_int_equal(pair.mirror.image[intact * SECTOR_LEN], 99);
        assert_int_equal(pair.mirror.image[lost * SECTOR_LEN], pair.protocol == 1 ? lost + 1 : 'l');
        assert_int_equal(pair.holder.costs.sent[MESSAGE_WRITE], 1);
        assert_int_equal(pair.mirror.last_sent[MESSAGE_DIFFER].data.len,
                         pair.protocol == 1 ? 0 : 8);
        assert_int_equal(pair.mirror.costs.kept, 0);
        pair_compare(/*is_urgent=*/true);
        pair_run(300);
        assert_int_equal(HOLDER_STATUS.comparison, pair.protocol == 2);
    }
}

TEST(test_damage_after_the_hashes_is_repaired_before_its_block_is_sent)
{
    begin();
    reconnect(REPLICA_PROTOCOL);
    pair_run(20);
    pair.holder.checksums[6 * REPLICA_CHECKSUM_LEN] ^= 1;
    answer(MESSAGE_DIFFER, 1, 2);
    answer(MESSAGE_DIFFER, 2, 1);
    assert_int_equal(pair.holder.last_sent[MESSAGE_FETCH].at, 6 * SECTOR_LEN);
    assert_int_equal(pair.holder.costs.sent[MESSAGE_WRITE], 0);
}

TEST(test_a_mended_extent_is_compared_again_after_its_flush)
{
    begin();
    damage(&pair.mirror, 2);
    pair.mirror.hangs = true;
    pair_compare(/*is_urgent=*/false);
    assert_int_equal(pair_step_at(&pair.holder, pair.now), 0);
    assert_true(compare_is_equal(HOLDER_REPLICA, 0));
    pair_run(200);
    assert_int_equal(pair.holder.costs.sent[MESSAGE_COMPARE], 1);
    pair.mirror.hangs = false;
    pair_run(1400);
    assert_int_equal(pair.holder.costs.sent[MESSAGE_COMPARE], EXTENTS + 1);
}

TEST(test_a_new_holder_lets_no_mirror_catch_up_before_its_first_flush)
{
    pair_begin(0);
    pair.holder.hangs = true;
    pair.command.set.epoch = pair.command.set.version = 3;
    pair_command();
    pair_run(100);
    assert_int_equal(MIRROR_REPLICA->session.stage, STAGE_CATCHING_UP);
    pair.holder.hangs = false;
    pair.mirror.hangs = true;
    pair_compare(/*is_urgent=*/true);
    pair_run(100);
    assert_int_equal(HOLDER_REPLICA->session.stage, STAGE_CAUGHT_UP);
    assert_int_equal(pair.holder.costs.sent[MESSAGE_COMPARE], 0);
}

TEST(test_an_intact_load_takes_the_fast_path)
{
    struct buffer *load = NULL;

    begin();
    for (size_t len = SECTOR_LEN; len <= EXTENT_LEN + SECTOR_LEN; len += SECTOR_LEN) {
        while (!load_range(HOLDER_REPLICA, POOL_READS, &load, EXTENT_LEN, len))
            pair_end_first(&pair.holder, VERB_READ);
        load->data[len] ^= 1; /* what follows it does not matter */
        assert_int_equal(checksums_is_intact(HOLDER_REPLICA, load), len <= EXTENT_LEN);
        load_release(HOLDER_REPLICA, &load);
    }
}

TEST(test_a_loss_does_not_concern_reads_and_writes_that_end_before_it)
{
    uint8_t data[7 * SECTOR_LEN];

    begin();
    damage(&pair.holder, 7);
    losses_add(HOLDER_REPLICA, 7 * SECTOR_LEN);
    (void)pair_write(6, 1, 9);
    assert_true(mirror_losses_have(&HOLDER_REPLICA->losses, 7));
    assert_int_equal(pair_read(0, 7, data), 0);
    pair.holder.checksums_error = -EIO;
    assert_int_equal(byte_of(7), -EIO);
}

TEST(test_the_last_extent_gets_its_checksums_and_none_beyond)
{
    for (size_t extents = EXTENTS - 1; extents <= EXTENTS; extents++) {
        pair_begin(0);
        pair_cut();
        pair.mirror.state.set.size = extents * EXTENT_LEN;
        pair.mirror.state.summed_extents = extents;
        set_bit(pair.mirror.saved_bitmaps[BITMAP_DIRTY], 8);
        set_bit(pair.mirror.saved_bitmaps[BITMAP_DIRTY], EXTENTS - 1);
        pair_restart(&pair.mirror);
        pair_run(100);
        assert_int_equal(pair.mirror.costs.reads, extents == EXTENTS ? 2 : 1);
        assert_int_equal(checksums_blank_run(MIRROR_REPLICA, 0, extents), extents);
    }
}

TEST(test_a_repair_is_judged_only_after_it_was_read_back)
{
    begin();
    pair.holder.hangs = true;
    find_damage(3);
    pair_run(30);
    pair.holder.hangs = false;
    pair.holder.stuck_verbs = 1 << VERB_READ;
    pair_run(30);
    assert_int_equal(HOLDER_STATUS.repaired + HOLDER_STATUS.unrepaired, 0);
    pair_idle(10000);
    assert_int_equal(HOLDER_STATUS.wish, WISH_RESIGN);
}

TEST(test_a_mirror_of_the_first_protocol_gets_whole_blocks_and_ends_no_loss)
{
    begin();
    pair_cut();
    (void)pair_write(6, 2, 99);
    losses_add(HOLDER_REPLICA, 100 * SECTOR_LEN);
    pair.protocol = 1;
    MIRROR_REPLICA->generations.heard = 0;
    pair.is_cut = false;
    pair_run(200);
    assert_int_equal(pair.holder.last_sent[MESSAGE_WRITE].data.len, BLOCK_LEN);
    assert_true(mirror_losses_have(&HOLDER_REPLICA->losses, 100));
}

TEST(test_a_mirror_keeps_its_own_version_of_an_undecided_block)
{
    begin();
    pair_deliver(&pair.mirror,
                 (struct message){ MESSAGE_WRITE,
                                   .data = slice_of(pair.holder.image + EXTENT_LEN, SECTOR_LEN) });
    pair_compare(/*is_urgent=*/true);
    pair_run(300);
    assert_int_equal(pair.mirror.last_kept_byte, 5);
}

TEST(test_a_mirror_keeps_a_block_that_a_crashed_holder_replaces_without_a_checksum)
{
    begin();
    pair.holder.image[4 * SECTOR_LEN] ^= 0x40;
    pair_restart(&pair.holder);
    pair_run(100);
    assert_true(mirror_set_grant(
        &pair.command.set, &(struct mirror_status){ pair.command.set, .wish = WISH_RESTART }));
    pair_command();
    pair_run(500);
    assert_int_equal(HOLDER_STATUS.wish, WISH_ADD);
    assert_int_equal(pair.mirror.costs.kept, BLOCK_LEN);
    assert_int_equal(pair.mirror.last_kept_byte, 5);
}

TEST(test_copies_that_parted_as_equals_compare_only_what_was_written_since)
{
    begin();
    pair_run_until(35000); /* the marks of the writes stay for another sweep */
    pair_forget_costs();
    pair_cut();
    (void)pair_write(0, 1, 99);
    pair.is_cut = false;
    pair_run(300);
    assert_int_equal(pair.holder.costs.sent[MESSAGE_COMPARE], 1);
    assert_memory_equal(pair.holder.image, pair.mirror.image, IMAGE_LEN);
}

TEST(test_a_repair_waits_for_memory_and_its_end_asks_for_a_step)
{
    struct buffer *others;

    begin();
    others = buffer_new(HOLDER_REPLICA, POOL_BACKGROUND, 12 * EXTENT_LEN - BLOCK_LEN);
    losses_add(HOLDER_REPLICA, 4 * SECTOR_LEN);
    find_damage(3);
    pair_run(30);
    assert_int_equal(byte_of(3), -EAGAIN);
    buffer_free(HOLDER_REPLICA, others);
    assert_int_equal(pair_step_at(&pair.holder, pair.now), 0);
    pair_settle(&pair.holder);
    assert_int_equal(byte_of(3), 4);
    assert_true(mirror_losses_have(&HOLDER_REPLICA->losses, 4)); /* of the next block */
}

TEST(test_no_bit_is_cleared_while_the_flush_of_its_sweep_is_under_way)
{
    begin();
    pair.holder.hangs = true;
    (void)pair_write(100, 1, 1);
    pair_idle(95000);
    assert_true(has_bit(pair.holder.saved_bitmaps[BITMAP_MARKS], 25));
    assert_true(has_bit(pair.holder.saved_bitmaps[BITMAP_DIRTY], 25));
    pair.holder.hangs = false;
    pair_run(100);
    assert_false(has_bit(pair.holder.saved_bitmaps[BITMAP_DIRTY], 25));
}

static void exchange_and_sweep(void)
{
    struct replica *r = HOLDER_REPLICA;
    struct mirror_set next = r->cfg.state.set;

    next.mirror = r->cfg.state.set.spare;
    next.spare = r->cfg.state.set.mirror;
    assert_true(spare_follow_set(r, &next));
    r->session.sweep_at = pair.now;
    pair_settle(&pair.holder);
}

TEST(test_a_former_mirror_that_returns_clears_no_mark_for_its_former_sweep)
{
    begin();
    pair.is_cut = pair.holder.hangs = true;
    HOLDER_REPLICA->session.sweep_flush = HOLDER_REPLICA->synced;
    HOLDER_REPLICA->spare.session = HOLDER_REPLICA->session;
    (void)pair_write(100, 1, 1);
    exchange_and_sweep();
    exchange_and_sweep();
    assert_true(has_bit(pair.holder.saved_bitmaps[BITMAP_MARKS], 25));
}

TEST(test_a_flush_of_an_earlier_connection_is_not_awaited)
{
    begin();
    reconnect(REPLICA_PROTOCOL);
    for (int second = 0; second < 7; second++) {
        pair.now += NS_PER_S;
        answer(MESSAGE_PING, 0, 0);
    }
    assert_true(pair.holder.is_connected);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_a_tombstone_is_a_fixed_pattern_for_its_own_sector, pair_end),
        cmocka_unit_test_teardown(test_a_loss_is_listed_once_its_checksum_is_saved, pair_end),
        cmocka_unit_test_teardown(
            test_a_crash_renews_the_checksums_of_dirty_extents_except_for_lost_sectors, pair_end),
        cmocka_unit_test_teardown(test_no_checksums_are_computed_without_room_a_size_or_time,
                                  pair_end),
        cmocka_unit_test_teardown(test_only_a_lost_sector_fails_a_stale_checksum, pair_end),
        cmocka_unit_test_teardown(test_a_sweep_saves_no_bitmap_that_is_unchanged, pair_end),
        cmocka_unit_test_teardown(test_a_read_outside_the_volume_or_too_long_fails, pair_end),
        cmocka_unit_test_teardown(test_a_waiting_read_reads_again_after_transient_damage, pair_end),
        cmocka_unit_test_teardown(
            test_a_sector_is_taken_from_a_mirror_that_is_equal_or_has_its_checksum, pair_end),
        cmocka_unit_test_teardown(test_an_answer_older_than_a_write_is_asked_for_again, pair_end),
        cmocka_unit_test_teardown(test_a_repair_waits_for_its_marks_and_counts_after_its_flush,
                                  pair_end),
        cmocka_unit_test_teardown(
            test_a_lost_sector_fails_at_once_for_half_a_second_and_marks_nothing, pair_end),
        cmocka_unit_test_teardown(
            test_a_sector_that_the_disk_refuses_is_served_from_memory_until_a_write_or_a_comparison,
            pair_end),
        cmocka_unit_test_teardown(test_repairs_wait_for_a_slow_flush_when_memory_is_full, pair_end),
        cmocka_unit_test_teardown(test_a_holder_that_stops_gives_up_its_repairs, pair_end),
        cmocka_unit_test_teardown(test_a_repair_waits_for_an_absent_mirror_only_for_a_reader,
                                  pair_end),
        cmocka_unit_test_teardown(
            test_a_new_epoch_waits_five_minutes_for_its_mirror_and_each_later_read_two_seconds,
            pair_end),
        cmocka_unit_test_teardown(test_each_connection_tries_each_loss_once_after_it_has_caught_up,
                                  pair_end),
        cmocka_unit_test_teardown(
            test_an_extent_counts_as_equal_once_it_and_all_before_it_are_compared, pair_end),
        cmocka_unit_test_teardown(test_an_answer_about_blank_extents_must_fit_the_question,
                                  pair_end),
        cmocka_unit_test_teardown(test_neither_copy_blocks_on_cold_checksums_to_find_blank_extents,
                                  pair_end),
        cmocka_unit_test_teardown(
            test_a_sector_that_both_copies_lack_becomes_a_tombstone_on_a_mirror_that_knows_them,
            pair_end),
        cmocka_unit_test_teardown(test_damage_after_the_hashes_is_repaired_before_its_block_is_sent,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_mended_extent_is_compared_again_after_its_flush, pair_end),
        cmocka_unit_test_teardown(test_a_new_holder_lets_no_mirror_catch_up_before_its_first_flush,
                                  pair_end),
        cmocka_unit_test_teardown(test_an_intact_load_takes_the_fast_path, pair_end),
        cmocka_unit_test_teardown(test_a_loss_does_not_concern_reads_and_writes_that_end_before_it,
                                  pair_end),
        cmocka_unit_test_teardown(test_the_last_extent_gets_its_checksums_and_none_beyond,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_repair_is_judged_only_after_it_was_read_back, pair_end),
        cmocka_unit_test_teardown(
            test_a_mirror_of_the_first_protocol_gets_whole_blocks_and_ends_no_loss, pair_end),
        cmocka_unit_test_teardown(test_a_mirror_keeps_its_own_version_of_an_undecided_block,
                                  pair_end),
        cmocka_unit_test_teardown(
            test_a_mirror_keeps_a_block_that_a_crashed_holder_replaces_without_a_checksum,
            pair_end),
        cmocka_unit_test_teardown(
            test_copies_that_parted_as_equals_compare_only_what_was_written_since, pair_end),
        cmocka_unit_test_teardown(test_a_repair_waits_for_memory_and_its_end_asks_for_a_step,
                                  pair_end),
        cmocka_unit_test_teardown(test_no_bit_is_cleared_while_the_flush_of_its_sweep_is_under_way,
                                  pair_end),
        cmocka_unit_test_teardown(
            test_a_former_mirror_that_returns_clears_no_mark_for_its_former_sweep, pair_end),
        cmocka_unit_test_teardown(test_a_flush_of_an_earlier_connection_is_not_awaited, pair_end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
