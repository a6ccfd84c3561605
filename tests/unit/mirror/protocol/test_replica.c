/* When the two copies act, what that costs, and which messages they refuse. */
#include <errno.h>

#include "tests/unit/mirror/protocol/support_pair.h"

/* Has data in the first sectors, and neither marks nor dirty bits. */
static void begin_idle(size_t sectors)
{
    pair_begin(0);
    (void)pair_write(0, sectors, 1);
    pair_idle(95000);
    pair_forget_costs();
}

static int read_sector(size_t sector, uint8_t expected)
{
    uint8_t data[SECTOR_LEN];
    const int rc = pair_read(sector, 1, data);

    if (rc == 0)
        assert_int_equal(data[SECTOR_LEN - 1], expected);
    return rc;
}

static uint32_t saved_bits(const struct side *s, enum replica_bitmap which)
{
    uint32_t bits = 0;

    for (unsigned i = 0; i < EXTENTS; i++)
        bits |= (uint32_t)has_bit(s->saved_bitmaps[which], i) << i;
    return bits;
}

static void restart_holder(void)
{
    pair_restart(&pair.holder);
    pair_run(100);
    assert_int_equal(HOLDER_STATUS.wish, WISH_RESTART);
    pair.command.set.epoch++;
    pair.command.set.version++;
    pair_command();
    assert_true(HOLDER_STATUS.is_serving);
}

/* --- Times */

TEST(test_each_trouble_leads_to_its_wish_after_its_time)
{
    const struct {
        bool *trouble;
        uint64_t not_before_ms, by_ms;
        enum mirror_wish wish;
    } rows[] = {
        { &pair.is_cut, 1700, 2050, WISH_DROP },
        { &pair.mirror.hangs, 4950, 5300, WISH_DROP },
        { &pair.holder.hangs, 7950, 8050, WISH_RESIGN },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        uint64_t flush;

        begin_idle(1);
        *rows[i].trouble = true;
        flush = pair_write(0, 1, 2);
        pair_run(rows[i].not_before_ms);
        assert_int_equal(HOLDER_STATUS.wish, WISH_NONE);
        pair_run(rows[i].by_ms - rows[i].not_before_ms);
        assert_int_equal(HOLDER_STATUS.wish, rows[i].wish);
        assert_true(replica_flushed(pair.holder.replica) < flush);
    }
}

TEST(test_a_restarted_holder_waits_three_seconds_for_a_silent_mirror)
{
    begin_idle(1);
    pair.is_cut = true;
    pair_restart(&pair.holder);
    pair_run(3000);
    assert_int_equal(HOLDER_STATUS.wish, WISH_NONE);
    pair_run(TICK_MS);
    assert_int_equal(HOLDER_STATUS.wish, WISH_RESTART);
}

TEST(test_a_mirror_that_has_left_is_dropped_at_once_and_not_dialled)
{
    uint64_t flush;

    begin_idle(1);
    replica_depart(pair.mirror.replica);
    pair_run(20);
    flush = pair_write(0, 1, 2);
    pair_run(20);
    assert_int_equal(replica_flushed(pair.holder.replica), flush);
    assert_int_equal(HOLDER_STATUS.wish, WISH_DROP);
    assert_true(MIRROR_STATUS.is_behind);
    pair_restart(&pair.mirror);
    pair_run(1900);
    assert_false(HOLDER_STATUS.is_connected);
    pair_run(200);
    assert_int_equal(HOLDER_STATUS.wish, WISH_NONE);
    assert_false(MIRROR_STATUS.is_behind);
}

TEST(test_the_reported_generation_follows_twice_a_minute_and_is_exact_at_rest)
{
    uint64_t reported;

    begin_idle(1);
    (void)pair_write(0, 1, 2);
    pair_run(100);
    reported = HOLDER_STATUS.generation;
    assert_int_equal(reported, pair.holder.state.generation);
    assert_int_equal(reported >> 32, pair.command.set.version);
    (void)pair_write(0, 1, 3);
    pair_run(800);
    assert_int_equal(pair.holder.state.generation, reported);
    pair_run(300);
    assert_int_equal(pair.holder.state.generation, reported + 1);
    assert_int_equal(HOLDER_STATUS.generation, reported);
    assert_true(MIRROR_STATUS.generation < pair.mirror.state.generation);
    pair_disconnect();
    assert_int_equal(MIRROR_STATUS.generation, pair.mirror.state.generation);
    pair_run(29000);
    assert_true(HOLDER_STATUS.generation > reported);
}

/* --- Costs */

TEST(test_an_idle_volume_only_pings)
{
    const struct costs pings = { .sent[MESSAGE_PING] = 4 * 70 };

    begin_idle(1);
    replica_flush(pair.holder.replica);
    pair_run(70000);
    assert_memory_equal(&pair.holder.costs, &pings, sizeof(pings));
    assert_memory_equal(&pair.mirror.costs, &pings, sizeof(pings));
    assert_false(replica_needs_step(pair.holder.replica));
    assert_int_equal(replica_step(pair.holder.replica, pair.now), pair.now + REPLICA_TICK_NS);
}

TEST(test_writes_mark_their_extents_and_sequential_ones_the_next_too)
{
    static const struct {
        size_t first, second, count; /* sectors; four in an extent */
        uint32_t marks;
        size_t saves;
    } rows[] = {
        { 8, 9, 1, 0x4, 0 },  { 8, 16, 1, 0x14, 2 },          { 8, 12, 1, 0x7fc, 2 },
        { 8, 13, 1, 0xc, 2 }, { 8, 11, 2, 0x7fc, 2 },         { 0, 4, 1, 0x1ff, 2 },
        { 8, 0, 4, 0x5, 2 },  { 112, 116, 1, 0xf0000000, 2 },
    };

    begin_idle(1);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        assert_int_equal(saved_bits(&pair.holder, BITMAP_MARKS), 0);
        assert_int_equal(saved_bits(&pair.mirror, BITMAP_DIRTY), 0);
        (void)pair_write(rows[i].first, 1, 2);
        pair_forget_costs();
        (void)pair_write(rows[i].second, rows[i].count, 2);
        assert_int_equal(pair.holder.costs.saves, rows[i].saves);
        pair_run(29000);
        assert_int_equal(saved_bits(&pair.holder, BITMAP_MARKS), rows[i].marks);
        assert_int_equal(saved_bits(&pair.holder, BITMAP_DIRTY), rows[i].marks);
        assert_int_equal(saved_bits(&pair.mirror, BITMAP_MARKS), 0);
        pair_idle(32000);
    }
}

TEST(test_writers_wait_for_the_slower_disk)
{
    const uint8_t data[EXTENT_LEN] = { 1 };
    uint64_t first, last = 0;

    begin_idle(1);
    first = replica_applied(pair.holder.replica);
    pair.mirror.hangs = true;
    while (replica_can_write(pair.holder.replica)) {
        last = replica_write(pair.holder.replica, 0, slice_of(data, sizeof(data)));
        pair_run(TICK_MS);
    }
    assert_int_equal(replica_applied(pair.holder.replica), first + 16); /* twice `sync_every` */
    assert_int_equal(last, first + 16 + QUEUE_DEPTH);
    pair.mirror.hangs = false;
    pair_run(100);
    assert_int_equal(replica_applied(pair.holder.replica), last);
}

TEST(test_a_congested_connection_gets_no_writes_and_no_pings)
{
    uint64_t write;

    begin_idle(1);
    pair.is_congested = true;
    write = pair_write(0, 1, 2);
    pair_run(1000);
    assert_true(replica_applied(pair.holder.replica) < write);
    assert_int_equal(pair.holder.costs.sent[MESSAGE_PING], 0);
    assert_int_equal(read_sector(0, 1), 0);
    pair_disconnect();
    pair_settle(&pair.holder);
    assert_int_equal(replica_applied(pair.holder.replica), write);
}

TEST(test_a_new_mirror_gets_the_blocks_with_data_and_nobody_reads_the_rest)
{
    begin_idle(1);
    (void)pair_write(42, 2, 2);
    pair_run(1500);
    pair.is_cut = true;
    pair_disconnect();
    memset(pair.mirror.image, 0, sizeof(pair.mirror.image));
    memset(pair.mirror.checksums, 0, sizeof(pair.mirror.checksums));
    memset(pair.mirror.saved_bitmaps, 0, sizeof(pair.mirror.saved_bitmaps));
    pair.mirror.state = (struct replica_state){ .summed_extents = REPLICA_ALL_SUMMED };
    pair_restart(&pair.mirror);
    pair_command();
    pair_forget_costs();
    pair.is_cut = false;
    pair.holder.stuck_verbs = 1 << VERB_READ;
    pair_run(50);
    assert_int_equal(HOLDER_STATUS.remaining, 2 * EXTENT_LEN);
    pair.holder.stuck_verbs = 0;
    pair_run(200);
    assert_int_equal(HOLDER_STATUS.remaining, 0);
    assert_memory_equal(pair.mirror.image, pair.holder.image, IMAGE_LEN);
    assert_int_equal(pair.holder.costs.sent[MESSAGE_COMPARE], 2);
    assert_int_equal(pair.holder.costs.sent[MESSAGE_BLANK], 2);
    assert_int_equal(pair.holder.costs.sent[MESSAGE_WRITE], 2);
    assert_int_equal(pair.mirror.costs.kept + pair.mirror.costs.read_extents, 0);
}

TEST(test_an_image_without_checksums_gets_them_in_the_background)
{
    uint8_t checksums[sizeof(pair.mirror.checksums)];

    begin_idle(IMAGE_LEN / SECTOR_LEN);
    memcpy(checksums, pair.mirror.checksums, sizeof(checksums));
    memset(pair.mirror.checksums, 0, sizeof(checksums));
    pair.mirror.state.summed_extents = 0;
    pair.is_cut = true;
    pair_restart(&pair.mirror);
    pair_run(TICK_MS);
    assert_int_equal(replica_step(pair.mirror.replica, pair.now), pair.now + EXTENT_PAUSE_NS);
    pair_run(400 - TICK_MS);
    assert_int_equal(pair.mirror.costs.read_extents, 0x3ff); /* one extent in 40 ms */
    assert_int_equal(replica_step(pair.mirror.replica, pair.now), pair.now + TICK_MS * NS_PER_MS);
    pair_run(1000);
    assert_memory_equal(pair.mirror.checksums, checksums, sizeof(checksums));
    assert_int_equal(pair.mirror.state.summed_extents, 0); /* they are not on disk yet */
    pair_run(60000);
    assert_int_equal(pair.mirror.state.summed_extents, REPLICA_ALL_SUMMED);
}

/* --- Full comparisons */

TEST(test_a_comparison_reads_the_disks_and_pauses_unless_a_user_waits)
{
    begin_idle(8);
    pair_compare(/*is_urgent=*/false);
    pair_run(400);
    assert_int_equal(HOLDER_STATUS.remaining, (EXTENTS - 10) * EXTENT_LEN);
    assert_int_equal(replica_step(pair.holder.replica, pair.now), pair.now + TICK_MS * NS_PER_MS);
    pair_run(1000);
    assert_int_equal(HOLDER_STATUS.comparison, 1);
    assert_int_equal(pair.holder.costs.read_extents, UINT32_MAX);
    assert_int_equal(pair.mirror.costs.read_extents, UINT32_MAX);
    pair_compare(/*is_urgent=*/true);
    pair_run(200);
    assert_int_equal(HOLDER_STATUS.comparison, 2);
    pair_run(2000);
    assert_int_equal(pair.holder.costs.sent[MESSAGE_COMPARE], 2 * EXTENTS);
}

TEST(test_an_interrupted_comparison_continues_with_its_counts)
{
    begin_idle(8);
    pair.mirror.image[0] ^= 1;
    pair_compare(/*is_urgent=*/false);
    pair_run(1100);
    restart_holder();
    pair_forget_costs();
    pair_run(1000);
    assert_int_equal(HOLDER_STATUS.comparison, 1);
    assert_int_equal(HOLDER_STATUS.mended, BLOCK_LEN);
    assert_int_equal(pair.holder.costs.read_extents & 0xffff, 1); /* the first is marked */
}

TEST(test_a_comparison_counts_each_kind_of_difference)
{
    static const struct {
        size_t holder_blocks, mirror_blocks; /* that are damaged */
        bool is_hidden;                      /* the mirror's checksums agree with its damage */
        bool drops_writes;
        size_t repaired, mended, undecided, unmended; /* blocks */
    } rows[] = {
        { 0, 0, false, false, 0, 0, 0, 0 }, { 3, 0, false, false, 3, 0, 0, 0 },
        { 0, 3, false, false, 0, 3, 0, 0 }, { 0, 3, true, false, 0, 3, 3, 0 },
        { 0, 3, false, true, 0, 0, 0, 3 },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const size_t sums_len = rows[i].mirror_blocks * 2 * REPLICA_CHECKSUM_LEN;

        begin_idle(16);
        memset(pair.holder.image + BLOCK_LEN, 0, rows[i].holder_blocks * BLOCK_LEN);
        memset(pair.mirror.image + BLOCK_LEN, 0, rows[i].mirror_blocks * BLOCK_LEN);
        memset(&pair.mirror.checksums[2 * REPLICA_CHECKSUM_LEN], 0,
               rows[i].is_hidden ? sums_len : 0);
        pair.mirror.drops_writes = rows[i].drops_writes;
        pair_compare(/*is_urgent=*/true);
        pair_run(500);
        assert_int_equal(HOLDER_STATUS.repaired, rows[i].repaired * BLOCK_LEN);
        assert_int_equal(HOLDER_STATUS.mended, rows[i].mended * BLOCK_LEN);
        assert_int_equal(HOLDER_STATUS.undecided, rows[i].undecided * BLOCK_LEN);
        assert_int_equal(HOLDER_STATUS.unmended, rows[i].unmended * BLOCK_LEN);
        assert_int_equal(pair.mirror.costs.kept, rows[i].undecided * BLOCK_LEN);
        pair.mirror.drops_writes = false;
        pair_compare(/*is_urgent=*/true);
        pair_run(500);
        assert_int_equal(HOLDER_STATUS.repaired + HOLDER_STATUS.undecided + HOLDER_STATUS.unmended,
                         0);
        assert_int_equal(HOLDER_STATUS.mended, rows[i].unmended * BLOCK_LEN);
    }
}

/* --- Damage */

TEST(test_a_read_of_a_damaged_sector_waits_five_minutes_for_the_mirror)
{
    begin_idle(4);
    pair.is_cut = true;
    pair_disconnect();
    pair.holder.image[3 * SECTOR_LEN] ^= 1;
    assert_int_equal(read_sector(3, 1), -EAGAIN);
    assert_true(replica_needs_step(pair.holder.replica));
    pair_idle(299900);
    assert_int_equal(read_sector(3, 1), -EAGAIN);
    assert_int_equal(read_sector(1, 1), 0);
    assert_int_equal(read_sector(4, 0), 0);
    pair_run(200);
    pair_forget_costs();
    assert_int_equal(read_sector(3, 1), -EIO);
    assert_int_equal(pair.holder.costs.reads, 0);
    assert_int_equal(read_sector(2, 1), 0);

    /* Later reads try again, and wait only for a connection that is being made. */
    pair_run(450);
    assert_int_equal(read_sector(3, 1), -EAGAIN);
    pair_run(100);
    assert_int_equal(read_sector(3, 1), -EAGAIN);
    pair_run(1800);
    assert_int_equal(read_sector(3, 1), -EAGAIN);
    pair_run(200);
    assert_int_equal(read_sector(3, 1), -EIO);

    /* The next connection repairs it without a read. */
    pair.is_cut = false;
    pair_run(1200);
    assert_int_equal(HOLDER_STATUS.repaired, SECTOR_LEN);
    assert_true(mirror_losses_are_none(&pair.holder.state.losses));
    assert_int_equal(read_sector(3, 1), 0);
}

TEST(test_an_intact_extent_takes_one_read_and_a_failed_read_is_damage)
{
    uint8_t data[EXTENT_LEN];

    begin_idle(4);
    assert_int_equal(pair_read(0, EXTENT_LEN / SECTOR_LEN, data), 0);
    assert_int_equal(pair.holder.costs.reads, 1);
    pair.holder.read_error = -EIO;
    assert_int_equal(read_sector(0, 1), -EAGAIN);
}

TEST(test_a_write_during_a_repair_wins_and_spoils_no_later_repair)
{
    begin_idle(4);
    pair.holder.image[0] ^= 1;
    assert_int_equal(read_sector(0, 1), -EAGAIN);
    (void)replica_step(pair.holder.replica, pair.now); /* which asks the mirror */
    (void)pair_write(0, 1, 2);
    pair_run(50);
    assert_int_equal(read_sector(0, 2), 0);
    pair.holder.image[BLOCK_LEN] ^= 1;
    assert_int_equal(read_sector(2, 1), -EAGAIN);
    pair_run(50);
    assert_int_equal(read_sector(2, 1), 0);
    assert_int_equal(HOLDER_STATUS.repaired, SECTOR_LEN);
}

TEST(test_only_checksums_of_zeros_make_an_extent_blank)
{
    static const struct {
        size_t offset, len; /* of checksums that are set, in the second extent */
        uint64_t run;
    } rows[] = { { 0, 0, 3 }, { 0, 1, 1 }, { 15, 1, 1 }, { 0, 16, 1 }, { 16, 1, 2 } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        pair_begin(0);
        memset(pair.mirror.checksums + 16 + rows[i].offset, 0xff, rows[i].len);
        assert_int_equal(checksums_blank_run(pair.mirror.replica, 0, 3), rows[i].run);
    }
}

TEST(test_a_mirror_is_partial_from_its_first_block_until_it_has_flushed_the_last)
{
    begin_idle(1);
    pair.is_cut = true;
    pair_disconnect();
    (void)pair_write(0, 8, 2);
    pair.is_cut = false;
    pair.mirror.hangs = true;
    pair_run(100);
    assert_true(pair.mirror.state.is_partial && MIRROR_STATUS.is_partial);
    pair.mirror.hangs = false;
    pair_run(100);
    (void)pair_write(0, 1, 3);
    pair_run(100);
    assert_false(pair.mirror.state.is_partial);
}

TEST(test_a_write_ends_the_loss_of_a_sector)
{
    begin_idle(4);
    pair.holder.image[SECTOR_LEN] ^= 1;
    pair.mirror.image[SECTOR_LEN] ^= 1;
    assert_int_equal(read_sector(1, 1), -EAGAIN);
    pair_run(30);
    assert_int_equal(read_sector(1, 1), -EIO);
    assert_true(mirror_losses_have(&pair.holder.state.losses, 1));
    (void)pair_write(1, 1, 2);
    assert_true(mirror_losses_are_none(&pair.holder.state.losses));
    assert_int_equal(read_sector(1, 2), 0);
}

TEST(test_a_disk_that_stores_no_repair_fails_when_memory_is_full)
{
    const size_t most = 2 * SUBSTITUTE_BLOCKS;

    begin_idle(most + 2);
    memset(pair.holder.image, 0, sizeof(pair.holder.image));
    pair.holder.drops_writes = true;
    for (size_t i = 0; i < most; i += 2) {
        assert_int_equal(read_sector(i, 1), -EAGAIN);
        pair_run(50);
        assert_int_equal(read_sector(i + 1, 1), 0);
    }
    assert_int_equal(HOLDER_STATUS.unrepaired, most * SECTOR_LEN);
    assert_int_equal(pair.holder.costs.read_extents, 0xf);
    assert_int_equal(read_sector(most, 1), -EAGAIN);
    pair_run(50);
    assert_int_equal(HOLDER_STATUS.disk_error, -EIO);
    assert_int_equal(HOLDER_STATUS.unrepaired, 0);
}

TEST(test_a_failed_disk_stops_its_copy)
{
    uint64_t write;

    begin_idle(1);
    pair.holder.checksums_error = -EIO;
    assert_int_equal(read_sector(0, 1), -EIO);
    assert_int_equal(HOLDER_STATUS.wish, WISH_RESIGN);

    begin_idle(1);
    pair.holder.write_error = -ENOSPC;
    write = pair_write(0, 1, 2);
    assert_false(HOLDER_STATUS.is_serving);
    assert_int_equal(HOLDER_STATUS.disk_error, -ENOSPC);
    assert_int_equal(saved_bits(&pair.holder, BITMAP_MARKS), UINT32_MAX);
    assert_true(replica_is_closed(pair.holder.replica));
    pair_forget_costs();
    pair_run(61000);
    assert_memory_equal(&pair.holder.costs, &(struct costs){ 0 }, sizeof(struct costs));
    assert_true(replica_flushed(pair.holder.replica) < write);
}

/* --- Older releases, and input that is wrong */

TEST(test_a_peer_of_the_first_protocol_gets_no_newer_message)
{
    pair_begin(DAY_OF_POINTS);
    pair_disconnect();
    pair.protocol = 1;
    pair.mirror.state.peer_generation = 0;
    pair_restart(&pair.mirror);
    pair_forget_costs();
    pair.is_cut = true;
    (void)pair_write(0, 2, 1);
    pair_run(50);
    pair.holder.image[0] ^= 1;
    pair.is_cut = false;
    pair_compare(/*is_urgent=*/true);
    replica_depart(pair.mirror.replica);
    pair_run(1000);
    assert_true(HOLDER_STATUS.is_connected);
    assert_int_equal(pair.mirror.image[SECTOR_LEN], 1);
    assert_int_equal(pair.mirror.image[0], 0); /* and no tombstone */
    assert_int_equal(read_sector(0, 1), -EAGAIN);
    pair_run(20);
    assert_int_equal(read_sector(0, 1), -EIO);
    assert_int_equal(HOLDER_STATUS.comparison, 0);
    for (size_t kind = MESSAGE_BEHIND; kind <= MESSAGE_POINT; kind++)
        assert_int_equal(pair.holder.costs.sent[kind] + pair.mirror.costs.sent[kind], 0);
}

TEST(test_a_holder_that_has_lost_its_generations_is_refused)
{
    for (unsigned protocol = 1; protocol <= REPLICA_PROTOCOL; protocol++) {
        begin_idle(1);
        pair_disconnect();
        pair.protocol = protocol;
        pair_run(50);
        assert_int_equal(MIRROR_STATUS.has_refused_holder, protocol == 1);
        assert_int_equal(MIRROR_STATUS.is_connected, protocol != 1);
        pair.command.set.version++;
        pair_command();
        assert_false(MIRROR_STATUS.has_refused_holder);
    }
}

TEST(test_a_message_that_no_honest_peer_sends_ends_the_connection)
{
    enum receiver { MIRROR, HOLDER, GREETED_HOLDER, COMPARING_HOLDER, FETCHING_HOLDER };
    static const struct {
        enum receiver receiver;
        uint8_t kind;
        uint64_t at, value;
        size_t len;
        bool is_taken;
    } rows[] = {
        { MIRROR, MESSAGE_WRITE, IMAGE_LEN - SECTOR_LEN, 0, SECTOR_LEN, true },
        { MIRROR, MESSAGE_WRITE, 0, 0, IMAGE_LEN, true },
        { MIRROR, MESSAGE_WRITE, IMAGE_LEN, 0, SECTOR_LEN, false },
        { MIRROR, MESSAGE_WRITE, 1, 0, SECTOR_LEN, false },
        { MIRROR, MESSAGE_WRITE, 0, 0, SECTOR_LEN + 1, false },
        { MIRROR, MESSAGE_WRITE, 0, 0, 0, false },
        { MIRROR, MESSAGE_COMPARE, EXTENTS - 1, 0, 2 * BLOCK_HASH_LEN, true },
        { MIRROR, MESSAGE_COMPARE, EXTENTS, 0, 2 * BLOCK_HASH_LEN, false },
        { MIRROR, MESSAGE_COMPARE, 0, 0, BLOCK_HASH_LEN, false },
        { MIRROR, MESSAGE_BLANK, 1, EXTENTS - 1, 0, true },
        { MIRROR, MESSAGE_BLANK, 1, EXTENTS, 0, false },
        { MIRROR, MESSAGE_BLANK, EXTENTS, 0, 0, false },
        { MIRROR, MESSAGE_FETCH, IMAGE_LEN - BLOCK_LEN, 0, 0, true },
        { MIRROR, MESSAGE_FETCH, IMAGE_LEN, 0, 0, false },
        { MIRROR, MESSAGE_FETCH, SECTOR_LEN, 0, 0, false },
        { MIRROR, MESSAGE_POINT, INT64_MAX, INT64_MAX, 9, true },
        { MIRROR, MESSAGE_POINT, 1, 0, 8, false },
        { MIRROR, MESSAGE_POINT, 0, 0, 9, false },
        { MIRROR, MESSAGE_POINT, UINT64_MAX, 0, 9, false },
        { MIRROR, MESSAGE_POINT, 1, UINT64_MAX, 9, false },
        { MIRROR, MESSAGE_BEHIND, 1, 0, 0, true },
        { MIRROR, MESSAGE_FLUSHED, 1, 0, 0, false },
        { HOLDER, MESSAGE_FLUSHED, 2, 0, 0, false },
        { HOLDER, MESSAGE_FLUSHED, 3, 0, 0, false },
        { HOLDER, MESSAGE_BLOCK, 0, 0, BLOCK_LEN, false },
        { HOLDER, MESSAGE_DIFFER, 0, 0, 0, false },
        { HOLDER, 0, 0, 0, 0, false },
        { GREETED_HOLDER, MESSAGE_MARKS, 1, 0, EXTENTS / 8 - 1, true },
        { GREETED_HOLDER, MESSAGE_MARKS, 1, 0, EXTENTS / 8, false },
        { GREETED_HOLDER, MESSAGE_MARKS, EXTENTS / 8, 0, 0, false },
        { GREETED_HOLDER, MESSAGE_POINT, 1, 0, 9, true },
        { GREETED_HOLDER, MESSAGE_POINT, 1, 0, 8, false },
        { GREETED_HOLDER, MESSAGE_FLUSHED, 0, 0, 0, false },
        { GREETED_HOLDER, MESSAGE_REFUSED, 1, 0, 0, false },
        { COMPARING_HOLDER, MESSAGE_DIFFER, 0, 3, 0, true },
        { COMPARING_HOLDER, MESSAGE_DIFFER, 0, 4, 0, false },
        { COMPARING_HOLDER, MESSAGE_DIFFER, COMPARE_WINDOW - 1, 0, 0, true },
        { COMPARING_HOLDER, MESSAGE_DIFFER, COMPARE_WINDOW, 0, 0, false },
        { COMPARING_HOLDER, MESSAGE_BLANK, 0, 0, 0, false },
        { FETCHING_HOLDER, MESSAGE_BLOCK, 0, 0, BLOCK_LEN, true },
        { FETCHING_HOLDER, MESSAGE_BLOCK, BLOCK_LEN, 0, BLOCK_LEN, false },
        { FETCHING_HOLDER, MESSAGE_BLOCK, 0, 0, SECTOR_LEN, false },
    };
    static const uint8_t zeros[IMAGE_LEN];

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct side *to = rows[i].receiver == MIRROR ? &pair.mirror : &pair.holder;
        uint8_t hello[REPLICA_HELLO_LEN];

        pair_begin(0);
        pair.is_cut = true;
        if (rows[i].receiver == GREETED_HOLDER)
            replica_greet(to->replica, LINK_PEER, REPLICA_PROTOCOL, zeros, hello);
        if (rows[i].receiver == COMPARING_HOLDER)
            pair_compare(/*is_urgent=*/true);
        if (rows[i].receiver == FETCHING_HOLDER) {
            to->image[0] = 1;
            assert_int_equal(read_sector(0, 0), -EAGAIN);
        }
        pair_run(2 * TICK_MS);
        pair_deliver(to, (struct message){ rows[i].kind, rows[i].at, rows[i].value,
                                           slice_of(zeros, rows[i].len) });
        if (to->is_connected != rows[i].is_taken || !HOLDER_STATUS.is_serving)
            fail_msg("row %zu", i);
    }
}

TEST(test_a_set_is_ignored_unless_it_is_newer_and_fits)
{
    static const struct {
        uint64_t version, size;
        uint8_t mirror_key;
        bool is_taken;
    } rows[] = { { 3, IMAGE_LEN, 2, true },
                 { 2, IMAGE_LEN, 2, false },
                 { 3, IMAGE_LEN + EXTENT_LEN, 2, false },
                 { 3, IMAGE_LEN, 3, false } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        pair_begin(0);
        pair.command.set =
            (struct mirror_set){ 2, rows[i].version, rows[i].size, .holder.key = { 1 },
                                 .mirror.key = { rows[i].mirror_key } };
        pair_command();
        assert_int_equal(MIRROR_STATUS.set.epoch, rows[i].is_taken ? 2 : 1);
        assert_int_equal(MIRROR_STATUS.key[0], 2);
    }
}

TEST(test_only_a_mirror_without_a_connection_misses_its_holder)
{
    begin_idle(1);
    assert_false(replica_misses_holder(pair.mirror.replica));
    pair_disconnect();
    assert_true(replica_misses_holder(pair.mirror.replica));
    assert_false(replica_misses_holder(pair.holder.replica));
    replica_depart(pair.mirror.replica);
    assert_false(replica_misses_holder(pair.mirror.replica));
}

TEST(test_a_flush_waits_for_the_successor_of_a_mirror_that_has_left_if_that_counts_as_in_sync)
{
    uint64_t flush;

    begin_idle(1);
    replica_depart(pair.mirror.replica);
    pair_run(20);
    pair.is_cut = true;
    pair.command.set.mirror.key[0]++;
    pair.command.set.version++;
    pair_command();
    flush = pair_write(0, 1, 2);
    pair_run(100);
    assert_true(replica_flushed(pair.holder.replica) < flush);
}

TEST(test_a_mirror_confirms_in_the_step_in_which_it_catches_up)
{
    const struct session *session;

    begin_idle(1);
    session = &pair.mirror.replica->session;
    pair_disconnect();
    pair.mirror.hangs = true;
    pair_run(1000);
    for (int syncs = 0; syncs < 10 && session->stage != STAGE_CAUGHT_UP; syncs++) {
        pair_run(100);
        pair_forget_costs();
        pair_end_first(&pair.mirror, VERB_SYNC);
        (void)replica_step(pair.mirror.replica, pair.now);
    }
    assert_int_equal(session->stage, STAGE_CAUGHT_UP);
    assert_int_equal(pair.mirror.costs.sent[MESSAGE_FLUSHED], 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_each_trouble_leads_to_its_wish_after_its_time, pair_end),
        cmocka_unit_test_teardown(test_a_restarted_holder_waits_three_seconds_for_a_silent_mirror,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_mirror_that_has_left_is_dropped_at_once_and_not_dialled,
                                  pair_end),
        cmocka_unit_test_teardown(
            test_the_reported_generation_follows_twice_a_minute_and_is_exact_at_rest, pair_end),
        cmocka_unit_test_teardown(test_an_idle_volume_only_pings, pair_end),
        cmocka_unit_test_teardown(test_writes_mark_their_extents_and_sequential_ones_the_next_too,
                                  pair_end),
        cmocka_unit_test_teardown(test_writers_wait_for_the_slower_disk, pair_end),
        cmocka_unit_test_teardown(test_a_congested_connection_gets_no_writes_and_no_pings,
                                  pair_end),
        cmocka_unit_test_teardown(
            test_a_new_mirror_gets_the_blocks_with_data_and_nobody_reads_the_rest, pair_end),
        cmocka_unit_test_teardown(test_an_image_without_checksums_gets_them_in_the_background,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_comparison_reads_the_disks_and_pauses_unless_a_user_waits,
                                  pair_end),
        cmocka_unit_test_teardown(test_an_interrupted_comparison_continues_with_its_counts,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_comparison_counts_each_kind_of_difference, pair_end),
        cmocka_unit_test_teardown(test_a_read_of_a_damaged_sector_waits_five_minutes_for_the_mirror,
                                  pair_end),
        cmocka_unit_test_teardown(test_an_intact_extent_takes_one_read_and_a_failed_read_is_damage,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_write_during_a_repair_wins_and_spoils_no_later_repair,
                                  pair_end),
        cmocka_unit_test_teardown(test_only_checksums_of_zeros_make_an_extent_blank, pair_end),
        cmocka_unit_test_teardown(
            test_a_mirror_is_partial_from_its_first_block_until_it_has_flushed_the_last, pair_end),
        cmocka_unit_test_teardown(test_a_write_ends_the_loss_of_a_sector, pair_end),
        cmocka_unit_test_teardown(test_a_disk_that_stores_no_repair_fails_when_memory_is_full,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_failed_disk_stops_its_copy, pair_end),
        cmocka_unit_test_teardown(test_a_peer_of_the_first_protocol_gets_no_newer_message,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_holder_that_has_lost_its_generations_is_refused, pair_end),
        cmocka_unit_test_teardown(test_a_message_that_no_honest_peer_sends_ends_the_connection,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_set_is_ignored_unless_it_is_newer_and_fits, pair_end),
        cmocka_unit_test_teardown(test_only_a_mirror_without_a_connection_misses_its_holder,
                                  pair_end),
        cmocka_unit_test_teardown(
            test_a_flush_waits_for_the_successor_of_a_mirror_that_has_left_if_that_counts_as_in_sync,
            pair_end),
        cmocka_unit_test_teardown(test_a_mirror_confirms_in_the_step_in_which_it_catches_up,
                                  pair_end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
