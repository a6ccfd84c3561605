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

#include "node/worker/mirror/protocol/impl.h"

#define REBOOT_NS \
    (300 * NS_PER_S) /* after so long, a mirror that is away is no longer waited for */

static bool can_fetch(const struct replica *r)
{
    return is_connected(r) && r->session.protocol >= 2;
}

/* Does nothing while another repair runs; the caller tries again after each step. */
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

/* Ends the repair. `lost` has a bit for each sector of the block that is still damaged. */
static void finish(struct replica *r, uint64_t lost)
{
    struct comparison *c = &r->session.comparison;
    struct repair *p = &r->repair;
    const uint64_t extent = p->block / extent_len(r);
    const uint64_t block_in_extent = p->block % extent_len(r) / block_len(r);

    p->is_running = false;
    for (size_t i = 0; i < r->cfg.block_sectors; i++) {
        const uint64_t sector = p->block / r->cfg.sector_len + i;

        /* A listed sector may read well again, if its error was transient. */
        if ((lost >> i & 1) != 0)
            losses_add(r, sector * r->cfg.sector_len);
        else
            mirror_losses_remove(&r->losses, sector);
    }
    if (lost == 0)
        return;
    /* The reads that wait must now fail, and the comparison must pass the block. */
    p->failed_block = p->block;
    p->failed_sectors = lost;
    p->failed_until = 0;
    if (extent == c->extent)
        c->unrepaired |= UINT64_C(1) << block_in_extent;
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

int replica_read(struct replica *r, uint64_t offset, uint8_t *out, size_t len)
{
    const struct repair *p = &r->repair;

    if (!r->is_serving || !replica_covers(r, offset, len))
        return -EIO;
    /* A disk may take seconds to fail a read, so a sector that is known to be damaged is not tried again. */
    if ((sectors_in(r, p->failed_block, offset, len) & p->failed_sectors) != 0)
        return -EIO;
    if (p->is_running && sectors_in(r, p->block, offset, len) != 0)
        return -EAGAIN;
    if (checksums_read_intact(r, offset, out, len))
        return 0;
    for (size_t at = 0, part; at < len; at += part) {
        const uint64_t block = (offset + at) / block_len(r) * block_len(r);

        part = MIN(len - at, block + block_len(r) - (offset + at));
        if (checksums_read(r, offset + at, out + at, part) == 0)
            continue;
        if (!r->is_serving)
            return -EIO;
        repair_begin(r, block);
        r->repair.has_reader = p->has_reader || p->block == block;
        return -EAGAIN;
    }
    return r->is_serving ? 0 : -EIO;
}

/* Records a write. If a block has been requested from the mirror, the answer has outdated data
 * for the sectors that this write covers. */
void repair_note_write(struct replica *r, uint64_t offset, size_t len)
{
    substitutes_remove(r, offset, len);
    r->repair.failed_sectors &= ~sectors_in(r, r->repair.failed_block, offset, len);
    if (r->session.awaits_block)
        r->session.overwritten |= sectors_in(r, r->repair.block, offset, len);
}

/* Replaces the damaged sector at `offset` by the mirror's intact sector, if the mirror's data is
 * known to be current. */
static bool take_sector(struct replica *r, uint64_t offset, struct slice sector)
{
    if (!r->session.is_fetched_equal && !checksums_confirm(r, offset, sector.ptr)) {
        /* The mirror's sector may be outdated, so it is not used. But it may also be the last
         * good content, so save it before a tombstone replaces it. */
        r->cfg.io->keep(r->cfg.ctx, offset, sector);
        return false;
    }
    if (replica_write(r, offset, sector) < 0)
        return false;
    substitutes_add(r, offset, sector);
    return true;
}

bool repair_receive(struct replica *r, const struct message *m)
{
    const size_t len = r->cfg.sector_len;
    uint64_t damaged, usable;

    if (!r->session.awaits_block || m->at != r->repair.block || m->data.len != block_len(r))
        return false;
    r->session.awaits_block = false;
    damaged = checksums_read(r, m->at, r->block, block_len(r));
    usable = damaged & ~m->value & ~r->session.overwritten;
    for (size_t i = 0; i < r->cfg.block_sectors && r->is_serving; i++)
        if ((usable >> i & 1) != 0 &&
            take_sector(r, m->at + i * len, slice_of(m->data.ptr + i * len, len)))
            damaged &= ~(UINT64_C(1) << i);
    if (!r->is_serving)
        return true;
    (void)replica_flush(r);
    /* A sector that was damaged again after it was overwritten needs another FETCH. */
    if ((damaged & r->session.overwritten) == 0)
        finish(r, damaged);
    return true;
}

/* A sector may have been lost only because no mirror was connected, so each connection tries again. */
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

/* Asks the mirror for the block, once there is room for its answer. A disk whose refused sectors leave no
 * such room has failed. */
static void fetch(struct replica *r)
{
    struct session *s = &r->session;

    if (s->awaits_block)
        return;
    if (!substitutes_have_room_for_block(r)) {
        if (substitutes_are_checked(r))
            (void)replica_check(r, -EIO);
        return;
    }
    replica_send(r, (struct message){ .kind = MESSAGE_FETCH, .at = r->repair.block });
    s->awaits_block = true;
    s->is_fetched_equal = compare_is_equal(r, r->repair.block);
    s->overwritten = 0;
}

void repair_step(struct replica *r)
{
    struct session *s = &r->session;
    struct repair *p = &r->repair;

    substitutes_check(r);
    /* The time limits of a repair start here, and not at the failed read, because r->now is out
     * of date after a slow read. */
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
        /* Reads of the block's intact sectors must not wait for the mirror. The next connection repeats the repair. */
        p->is_running = false;
    } else if (is_connected(r) || !mirror_copy_is_made(replica_peer(r)) || !mirror_may_connect(r)) {
        /* The mirror is of an older release, does not exist, or has had time enough to connect. */
        finish(r, checksums_read(r, p->block, r->block, block_len(r)));
    }
}
