/* Serves the holder's reads, and repairs a damaged sector from the mirror. checksums.c defines
 * "damaged", and replica.c the other terms.
 *
 * One block is repaired at a time: the holder sends FETCH, and writes the good sectors of the answer
 * like any other write. A sector that the mirror cannot supply either is lost. Reads of it fail until
 * the application overwrites it, and nothing else is affected. A sector counts as repaired only once
 * it has been read back from the disk (substitutes.c).
 *
 * Invariants:
 *   - A sector is replaced only by its own present content: data that has the recorded checksum, or
 *     that comes from a mirror which is known to be equal there.
 *   - The holder never overwrites a lost sector by itself. Another mirror may still supply it, and
 *     most of its bytes may be right. */
#include <errno.h>
#include <string.h>

#include "base/check.h"
#include "base/previous/mirror_protocols.h"
#include "mirror/protocol/impl.h"

/* How long a repair waits for a disconnected mirror, counted from when the mirror was last seen. */
#define REBOOT_NS (300 * NS_PER_S)

static bool can_fetch(const struct replica *r)
{
    return is_connected(r) && !previous_mirror_lacks_checksums(r->session.protocol);
}

/* Starts to repair the block at offset `block` with data from the mirror. Does nothing while
 * another repair runs; the caller must then try again after each replica_step(). */
void repair_begin(struct replica *r, uint64_t block)
{
    if (r->repair.is_running)
        return;
    r->repair.is_running = true;
    r->repair.block = block;
    r->repair.connected_at = 0;
    r->repair.has_reader = false;
    replica_wake_at(r, r->now);
}

void repair_reset(struct replica *r)
{
    r->repair.is_running = false;
    r->repair.count++;
    load_release(r, &r->repair.load);
}

/* Ends the repair. `lost` has a bit for each sector of the block that is still damaged. */
static void finish(struct replica *r, uint64_t lost)
{
    struct repair *p = &r->repair;

    repair_reset(r);
    replica_wake_at(r, r->now); /* a comparison of the copies may be waiting for this repair */
    for (size_t i = 0; i < r->cfg.block_sectors; i++) {
        const uint64_t sector = p->block / r->cfg.sector_len + i;

        /* Update the list of lost sectors. A sector that is intact again, for example after a
         * transient read error, is removed from the list. */
        if ((lost >> i & 1) != 0)
            losses_add(r, sector * r->cfg.sector_len);
        else
            mirror_losses_remove(&r->losses, sector);
    }
    if (lost == 0)
        return;
    /* Record the failed repair. Pending reads of the lost sectors then fail, and a running
     * comparison of the two copies skips this block. */
    p->failed_block = p->block;
    p->failed_sectors = lost;
    p->failed_until = 0;
    compare_note_unrepaired(r, p->block);
}

/* Returns a bit for each sector of `block` that the range covers. */
static uint64_t sectors_in(const struct replica *r, uint64_t block, uint64_t offset, size_t len)
{
    uint64_t sectors = 0;

    if (offset >= block + block_len(r) || block >= offset + len)
        return 0;
    for (size_t i = 0; i < r->cfg.block_sectors; i++) {
        const uint64_t at = block + i * r->cfg.sector_len;

        if (offset <= at && at < offset + len)
            sectors |= UINT64_C(1) << i;
    }
    return sectors;
}

/* Verifies the checksums of the data in the read buffer `load`. If a repaired sector is still kept
 * in memory, that content replaces the data from the disk. If a block is damaged, starts a repair
 * and returns -EAGAIN. */
static int mend_load(struct replica *r, struct buffer *load)
{
    for (size_t at = 0, part; at < load->len; at += part) {
        const uint64_t block = (load->offset + at) / block_len(r) * block_len(r);

        part = MIN(load->len - at, block + block_len(r) - (load->offset + at));
        if (checksums_read(r, load, load->offset + at, load->data + at, part) == 0)
            continue;
        if (!r->is_serving)
            return -EIO;
        repair_begin(r, block);
        r->repair.has_reader = r->repair.has_reader || r->repair.block == block;
        return -EAGAIN;
    }
    return r->is_serving ? 0 : -EIO;
}

static int continue_read(struct replica *r, struct replica_read *read)
{
    const struct repair *p = &r->repair;

    if (!r->is_serving || !replica_covers(r, read->offset, read->len) ||
        read->len > r->cfg.write_len_max)
        return -EIO;
    r->used_at = r->now;
    /* Avoid the disk if the repair of these sectors has just failed, or if their block is being
     * repaired. A disk may take seconds to report a read error. */
    if ((sectors_in(r, p->failed_block, read->offset, read->len) & p->failed_sectors) != 0)
        return -EIO;
    if (p->is_running && sectors_in(r, p->block, read->offset, read->len) != 0)
        return -EAGAIN;
    /* Read the range again after a repair, which may have found that the damage was transient. */
    if (read->repairs != p->count)
        load_release(r, &read->load);
    read->repairs = p->count;
    if (!load_range(r, POOL_READS, &read->load, read->offset, read->len))
        return -EAGAIN;
    return checksums_is_intact(r, read->load) ? 0 : mend_load(r, read->load);
}

int replica_read(struct replica *r, struct replica_read *read, struct slice *out)
{
    const int rc = continue_read(r, read);

    if (rc == 0)
        *out = slice_of(read->load->data, read->len);
    if (rc != -EAGAIN)
        replica_cancel_read(r, read);
    return rc;
}

void replica_cancel_read(struct replica *r, struct replica_read *read)
{
    load_release(r, &read->load);
}

/* Records a write. If a block has been requested from the mirror, the answer has outdated data
 * for the sectors that this write covers. */
void repair_note_write(struct replica *r, uint64_t offset, size_t len)
{
    substitutes_remove(r, offset, len);
    r->repair.failed_sectors &= ~sectors_in(r, r->repair.failed_block, offset, len);
    if (r->session.fetch != FETCH_NONE)
        r->session.overwritten |= sectors_in(r, r->repair.block, offset, len);
}

/* Replaces the damaged sector at `offset` by the mirror's intact sector, if the mirror's data is
 * known to be current. */
static bool take_sector(struct replica *r, uint64_t offset, struct slice sector, wall_ns now)
{
    struct entry e = { .message = { .kind = MESSAGE_WRITE, .at = offset, .data = sector },
                       .load = r->repair.load };

    if (!r->session.is_fetched_equal && !checksums_confirm(r, offset, sector.ptr)) {
        /* The mirror's sector may be outdated, so it is not used. But it may also be the last
         * good content, so save it before a tombstone replaces it. */
        r->cfg.io->keep(r->cfg.ctx, offset, sector);
        return false;
    }
    e.data = buffer_new(r, POOL_BACKGROUND, sector.len);
    CHECK(e.data != NULL);
    memcpy(e.data->data, sector.ptr, sector.len);
    if (!holder_apply_write(r, &e, now))
        return false;
    substitutes_add(r, offset, sector);
    return true;
}

bool repair_receive(struct replica *r, const struct message *m)
{
    if (r->session.fetch != FETCH_SENT || m->at != r->repair.block || m->data.len != block_len(r))
        return false;
    r->session.fetch = FETCH_ANSWERED;
    r->session.fetched_damage = m->value;
    memcpy(r->fetched, m->data.ptr, m->data.len);
    return true;
}

static bool load_block(struct replica *r)
{
    return load_range(r, POOL_BACKGROUND, &r->repair.load, r->repair.block, block_len(r));
}

static bool may_write_block(struct replica *r, uint64_t block)
{
    const struct entry e = { .message = { .at = block,
                                          .data = slice_of(r->fetched, block_len(r)) } };

    return thin_prepare(r, &e) && replica_prepare_bits(r, block, block_len(r));
}

/* Overwrites the block's damaged sectors with the intact data from the mirror. Does nothing until
 * the local block has been read, and the on-disk bitmaps record that the block will change.
 *
 * The repair is applied ahead of the application's queued writes. If it waited behind them, it
 * could overwrite their new data with the sector's old content. */
static void use_answer(struct replica *r)
{
    const uint64_t block = r->repair.block;
    const size_t len = r->cfg.sector_len;
    struct session *s = &r->session;
    uint64_t damaged, usable;
    wall_ns now;

    if (!load_block(r) || !pool_has_room(r, POOL_BACKGROUND, block_len(r)))
        return;
    damaged = checksums_read(r, r->repair.load, block, r->block, block_len(r));
    usable = damaged & ~s->fetched_damage & ~s->overwritten;
    if (!r->is_serving || (usable != 0 && !may_write_block(r, block)))
        return;
    s->fetch = FETCH_NONE;
    now = points_take_due(r);
    for (size_t i = 0; i < r->cfg.block_sectors && r->is_serving; i++)
        if ((usable >> i & 1) != 0 &&
            take_sector(r, block + i * len, slice_of(r->fetched + i * len, len), now))
            damaged &= ~(UINT64_C(1) << i);
    if (!r->is_serving)
        return;
    holder_flush_writes(r);
    /* A sector that was damaged again after it was overwritten needs another FETCH. */
    if ((damaged & s->overwritten) == 0)
        finish(r, damaged);
}

/* Tries again to repair the sectors that are listed as lost, once per connection. Their earlier
 * repair may have failed only because no mirror was connected. */
static void retry_losses(struct replica *r)
{
    struct session *s = &r->session;
    uint64_t sector;

    while (!r->repair.is_running && s->retried_losses < MIRROR_LOSSES_MAX)
        if (mirror_losses_get(&r->losses, s->retried_losses++, &sector) &&
            replica_covers(r, sector * r->cfg.sector_len, r->cfg.sector_len))
            repair_begin(r, sector / r->cfg.block_sectors * block_len(r));
}

/* Returns whether a repair should still wait for the mirror to connect. A failover often finds
 * damage while the former holder is still rebooting. A read error would then cost more than the
 * wait: a database takes an unreadable block for the end of its log, and drops all later
 * commits. */
static bool mirror_may_connect(const struct replica *r)
{
    const struct repair *p = &r->repair;

    return r->now - p->connected_at < SILENCE_NS || r->now - p->mirror_seen_at < REBOOT_NS;
}

/* Fetches the mirror's version of the damaged block, and repairs the block with it.
 *
 * Each repaired sector stays in a table in memory until it reads back correctly from the disk (see
 * substitutes.c). If the table has no room for another block, the fetch normally waits. But if
 * every sector in the table has already failed that check, waiting would free no room, so the disk
 * is treated as failed. */
static void fetch(struct replica *r)
{
    struct session *s = &r->session;

    if (s->fetch == FETCH_ANSWERED)
        use_answer(r);
    if (s->fetch != FETCH_NONE || !r->repair.is_running)
        return;
    if (!substitutes_have_room_for_block(r)) {
        if (substitutes_are_checked(r))
            (void)replica_check(r, -EIO);
        return;
    }
    replica_send(r, (struct message){ .kind = MESSAGE_FETCH, .at = r->repair.block });
    s->fetch = FETCH_SENT;
    s->is_fetched_equal = compare_is_equal(r, r->repair.block);
    s->overwritten = 0;
}

void repair_step(struct replica *r)
{
    struct session *s = &r->session;
    struct repair *p = &r->repair;

    substitutes_check(r);
    if (p->failed_until == 0)
        p->failed_until = r->now + 2 * REPLICA_TICK_NS;
    if (r->now >= p->failed_until)
        p->failed_sectors = 0;
    if (can_fetch(r) && s->stage == STAGE_CAUGHT_UP)
        retry_losses(r);
    if (p->mirror_seen_at == 0 || is_connected(r))
        p->mirror_seen_at = r->now;
    if (!p->is_running)
        return;
    if (p->connected_at == 0 || can_fetch(r))
        p->connected_at = r->now;
    if (can_fetch(r)) {
        fetch(r);
    } else if (!is_connected(r) && !p->has_reader) {
        /* The mirror is disconnected, so this background repair cannot proceed. No read has run
         * into the damaged sectors yet. Cancel the repair, because it would also hold up reads of
         * the block's intact sectors. It starts again after the mirror reconnects. */
        repair_reset(r);
    } else if ((is_connected(r) || !mirror_copy_is_made(replica_peer(r, LINK_PEER)) ||
                !mirror_may_connect(r)) &&
               load_block(r)) {
        /* Give up on the mirror: its release is too old to supply blocks, or it does not exist, or
         * it has not connected in time. */
        finish(r, checksums_read(r, p->load, p->block, r->block, block_len(r)));
    }
}
