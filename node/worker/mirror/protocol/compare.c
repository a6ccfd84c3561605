/* Makes the mirror's image equal to the holder's, on the holder's side. replica.c defines the terms.
 *
 * For one extent at a time, the holder sends the hashes of its blocks, waits for the mirror's list of
 * differing blocks, and sends those blocks. New writes travel in the same ordered stream as the hashes,
 * so both replicas hash an extent after the same writes. The procedure has two uses:
 *
 *     catching up         the extents that either replica has marked, when a connection begins
 *     a full comparison   all extents, from the disks and not their caches, when the managers ask
 *
 * A full comparison compares an extent a second time after it has sent blocks of it, and after both disks
 * have flushed them. Only the blocks that are equal then count as mended.
 *
 * Invariant: the holder sends no damaged sector. It first tries to repair the sector from the mirror,
 * and sends a tombstone only if that has failed. */
#include <string.h>

#include <sodium.h>

#include "base/byte_order.h"
#include "base/check.h"
#include "node/worker/mirror/protocol/impl.h"

/* Writes the hash of each block of the extent to `out_hashes`, and returns a bit for each block that has
 * a damaged sector. The hashes are keyed with the connection's secret salt, so an application cannot
 * craft two different blocks with the same hash. */
uint64_t compare_hash_extent(struct replica *r, uint64_t extent, uint8_t *out_hashes)
{
    const size_t len = block_len(r);
    const bool is_full = r->session.stage == STAGE_CAUGHT_UP;
    uint64_t damaged = 0;

    /* A cached page would hide damage on the disk. */
    if (is_full)
        r->cfg.io->uncache(r->cfg.ctx, extent * extent_len(r), extent_len(r));
    for (size_t i = 0; i < r->cfg.extent_blocks; i++) {
        uint8_t *hash = out_hashes + i * BLOCK_HASH_LEN;

        if (checksums_read(r, extent * extent_len(r) + i * len, r->block, len) != 0)
            damaged |= UINT64_C(1) << i;
        /* A block of zeros, such as unused space, gets a hash of zeros without being hashed. */
        if (r->block[0] == 0 && memcmp(r->block, r->block + 1, len - 1) == 0)
            memset(hash, 0, BLOCK_HASH_LEN);
        else
            (void)crypto_shorthash_siphashx24(hash, r->block, len, r->session.salt); /* always 0 */
    }
    return damaged;
}

/* Starts to compare the extents of `to_compare`, from `extent` on. */
void compare_begin(struct replica *r, uint64_t extent)
{
    struct comparison *c = &r->session.comparison;

    *c = (struct comparison){ .extent = extent,
                              .end = extent_count(r),
                              .is_full = r->session.stage == STAGE_CAUGHT_UP };
    for (uint64_t i = extent; i < c->end; i++)
        c->remaining += has_bit(r->to_compare, i);
}

/* Returns whether the mirror has the holder's data at `offset`, once it has applied what was sent. */
bool compare_is_equal(const struct replica *r, uint64_t offset)
{
    const uint64_t extent = offset / extent_len(r);

    return r->session.stage == STAGE_CAUGHT_UP || extent < r->session.comparison.extent ||
           !has_bit(r->to_compare, extent);
}

static void pass_extents(struct replica *r, uint64_t count)
{
    struct comparison *c = &r->session.comparison;

    for (; count > 0; count--)
        c->remaining -= has_bit(r->to_compare, c->extent++);
    c->unrepaired = c->sent = c->sent_flush = 0;
    c->is_peer_written = false;
    if (c->is_full)
        r->scrub.next_extent = c->extent;
}

/* Starts to repair the first block in `damaged` whose repair has not been tried yet. Returns
 * false if there is no such block. */
static bool must_repair(struct replica *r, uint64_t damaged)
{
    const struct comparison *c = &r->session.comparison;
    const uint64_t untried = damaged & ~c->unrepaired;

    if (untried != 0)
        repair_begin(r,
                     c->extent * extent_len(r) + (uint64_t)__builtin_ctzll(untried) * block_len(r));
    return untried != 0;
}

/* Sends only the undamaged sectors of a block. This is for a mirror of an older release, which
 * would serve a tombstone as data, and which may still have a good copy of the damaged sector. */
static void send_intact_sectors(struct replica *r, uint64_t offset, uint64_t damaged)
{
    const size_t len = r->cfg.sector_len;

    for (size_t i = 0; i < r->cfg.block_sectors; i++)
        if ((damaged >> i & 1) == 0)
            holder_send_write(r, offset + i * len, slice_of(r->block + i * len, len));
}

static void send_differing_block(struct replica *r)
{
    struct comparison *c = &r->session.comparison;
    const int index = __builtin_ctzll(c->differing);
    const uint64_t offset = c->extent * extent_len(r) + (uint64_t)index * block_len(r);
    const uint64_t damaged = checksums_read(r, offset, r->block, block_len(r));

    if (!is_connected(r) || (damaged != 0 && must_repair(r, UINT64_C(1) << index)))
        return;
    if (damaged != 0 && r->session.protocol < 2)
        send_intact_sectors(r, offset, damaged);
    else
        holder_send_write(r, offset, slice_of(r->block, block_len(r)));
    if (c->is_full) {
        c->sent |= UINT64_C(1) << index;
        r->scrub.mended += block_len(r);
        r->scrub.undecided += (c->undecided >> index & 1) * block_len(r);
    }
    c->differing &= c->differing - 1;
    if (c->differing == 0 && c->is_full)
        c->sent_flush = holder_request_flush(r);
    else if (c->differing == 0)
        pass_extents(r, 1);
}

/* Takes the answer to the second comparison of an extent. The blocks that still differ are not sent again. */
static void count_unmended(struct replica *r, uint64_t differing)
{
    const uint64_t len =
        (uint64_t)__builtin_popcountll(differing & r->session.comparison.sent) * block_len(r);

    r->scrub.mended -= len;
    r->scrub.unmended += len;
    pass_extents(r, 1);
}

/* Asks the mirror about space that was never written, so that neither replica has to read it. Returns
 * false if the next extent needs hashes. */
static bool ask_about_blanks(struct replica *r)
{
    struct comparison *c = &r->session.comparison;

    if (c->is_full || c->is_peer_written || r->session.protocol < 2)
        return false;
    c->blank_run = checksums_blank_run(r, c->extent, MIN(c->end - c->extent, BLANK_RUN_MAX));
    if (c->blank_run == 0)
        return false;
    replica_send(r,
                 (struct message){ .kind = MESSAGE_BLANK, .at = c->extent, .value = c->blank_run });
    c->awaited = MESSAGE_BLANK;
    return true;
}

static void begin_extent(struct replica *r)
{
    uint8_t hashes[EXTENT_BLOCKS_MAX * BLOCK_HASH_LEN];
    struct comparison *c = &r->session.comparison;
    uint64_t damaged;

    while (!has_bit(r->to_compare, c->extent))
        pass_extents(r, 1);
    if (ask_about_blanks(r))
        return;
    damaged = compare_hash_extent(r, c->extent, hashes);
    if (!is_connected(r) || must_repair(r, damaged))
        return;
    replica_send(
        r, (struct message){ .kind = MESSAGE_COMPARE,
                             .at = c->extent,
                             .data = slice_of(hashes, r->cfg.extent_blocks * BLOCK_HASH_LEN) });
    c->awaited = MESSAGE_DIFFER;
    /* A comparison that is not urgent pauses, to leave disk time to the application. */
    if (c->is_full && !r->is_comparison_urgent)
        c->continue_at = r->now + EXTENT_PAUSE_NS;
}

bool compare_receive(struct replica *r, const struct message *m)
{
    struct comparison *c = &r->session.comparison;

    if (c->awaited == 0 || m->kind != c->awaited || m->at != c->extent)
        return false;
    c->awaited = 0;
    if (m->kind == MESSAGE_BLANK) {
        if (m->value > c->blank_run)
            return false;
        pass_extents(r, m->value);
        c->is_peer_written = m->value < c->blank_run && has_bit(r->to_compare, c->extent);
        return true;
    }
    /* The answer must name no block beyond the extent. */
    if (m->value >> (r->cfg.extent_blocks - 1) > 1)
        return false;
    if (c->sent_flush != 0) {
        count_unmended(r, m->value);
        return true;
    }
    c->differing = m->value;
    c->undecided = m->data.len == sizeof(c->undecided) ? be_get(m->data.ptr, m->data.len) : 0;
    if (c->differing == 0)
        pass_extents(r, 1);
    return true;
}

/* --- Full comparisons */

/* A mirror of an older release cannot supply a sector that is damaged here, and a tombstone would
 * replace its good copy of that sector. So the comparison waits for the upgrade of that node. */
static bool is_full_comparison_due(const struct replica *r)
{
    return holder_has_whole_mirror(r) && r->session.protocol >= 2 && r->comparison_due != 0 &&
           r->comparison_due != r->comparison_done;
}

static void begin_full_comparison(struct replica *r)
{
    /* A comparison that a broken connection or a restart has interrupted continues where it was. */
    if (r->scrub.number != r->comparison_due) {
        r->scrub = (struct mirror_scrub){ .number = r->comparison_due };
        r->repair.repaired = 0;
        substitutes_remove_refused(r);
    }
    memset(r->to_compare, 0xff, bitmap_used(r));
    compare_begin(r, r->scrub.next_extent);
}

static void end_full_comparison(struct replica *r)
{
    r->comparison_done = r->scrub.number;
    r->mended = r->scrub.mended;
    r->undecided = r->scrub.undecided;
    r->unmended = r->scrub.unmended;
    r->session.comparison.is_full = false;
}

void compare_step(struct replica *r)
{
    struct session *s = &r->session;
    struct comparison *c = &s->comparison;

    while (c->differing != 0 && !r->repair.is_running && replica_can_write(r))
        send_differing_block(r);
    if (c->remaining > 0) {
        if (c->differing != 0 || c->awaited != 0 || r->repair.is_running ||
            s->common < c->sent_flush)
            return;
        if (r->now >= c->continue_at)
            begin_extent(r);
        else
            replica_wake_at(r, c->continue_at);
    } else if (s->stage == STAGE_CATCHING_UP && r->synced >= r->first_flush) {
        /* All differences have been sent. The mirror is whole once it confirms this flush, and then
         * forgets that it has left, so flushes must wait for it again. */
        s->stage = STAGE_CAUGHT_UP;
        r->has_mirror_left = false;
        points_send_current(r);
        s->first_whole = holder_request_flush(r);
    } else if (c->is_full) {
        if (substitutes_are_checked(r))
            end_full_comparison(r);
    } else if (is_full_comparison_due(r)) {
        begin_full_comparison(r);
    }
}
