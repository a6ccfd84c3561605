/* Reads and writes a replica's disk image together with a checksum for each sector. See
 * replica.c for terms that are not defined here.
 *
 * Terms:
 *   - A sector is damaged if it cannot be read, fails its checksum, or is a tombstone.
 *   - A tombstone is the content that stands for a sector which neither replica has any more. It is
 *     copied like other data, so a new mirror cannot take the loss for zeros.
 *   - An extent is stale while its checksums cannot be trusted: it was dirty when the process
 *     started, or the image is from a release without checksums. Its checksums are computed again
 *     from its data, in the background.
 *   - A range is blank if its checksums say that it is all zeros.
 *
 * Invariants:
 *   - Flushes do not wait for checksums. Instead, an extent's dirty bit is on disk before its data
 *     changes, and is cleared only after a sync of both the data and the checksums.
 *   - The checksum of zeros is 0, so new files of zeros agree with each other. */
#include <errno.h>
#include <string.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/byte_order.h"
#include "base/invariant.h"
#include "mirror/protocol/impl.h"

/* A placeholder for the checksum of a sector that could not be repaired. It is stored if the
 * real checksum is unreadable or may be outdated. Keeping an outdated checksum would be unsafe:
 * old data on the mirror could match it, and a later repair would accept that data. */
#define CHECKSUM_UNKNOWN UINT32_MAX

static size_t extent_sectors(const struct replica *r)
{
    return r->cfg.block_sectors * r->cfg.extent_blocks;
}

uint32_t replica_hash(struct slice sector)
{
    return (uint32_t)XXH3_64bits(sector.ptr, sector.len);
}

static uint32_t checksum_of(const struct replica *r, const uint8_t *sector)
{
    return replica_hash(slice_of(sector, r->cfg.sector_len)) ^ r->checksums.of_zeros;
}

static uint32_t entry_at(const struct replica *r, size_t i)
{
    return (uint32_t)be_get(r->checksums.entries + i * REPLICA_CHECKSUM_LEN, REPLICA_CHECKSUM_LEN);
}

static void set_entry(struct replica *r, size_t i, uint32_t checksum)
{
    (void)be_put(r->checksums.entries + i * REPLICA_CHECKSUM_LEN, checksum, REPLICA_CHECKSUM_LEN);
}

static bool read_entries(struct replica *r, uint64_t offset, size_t count)
{
    return r->cfg.io->read_checksums(r->cfg.ctx, offset / r->cfg.sector_len * REPLICA_CHECKSUM_LEN,
                                     r->checksums.entries, count * REPLICA_CHECKSUM_LEN) == 0;
}

static bool write_entries(struct replica *r, uint64_t offset, size_t count)
{
    return replica_check(r, r->cfg.io->write_checksums(
                                r->cfg.ctx, offset / r->cfg.sector_len * REPLICA_CHECKSUM_LEN,
                                slice_of(r->checksums.entries, count * REPLICA_CHECKSUM_LEN)));
}

static bool is_stale(const struct replica *r, uint64_t extent)
{
    return has_bit(r->checksums.stale, extent) || extent >= r->checksums.summed_extents;
}

void checksums_init(struct replica *r)
{
    struct checksums *c = &r->checksums;

    memset(r->block, 0, r->cfg.sector_len);
    c->of_zeros = checksum_of(r, r->block);
    c->summed_extents = r->cfg.state.summed_extents;
    bits_copy(c->stale, r->cfg.bitmaps[BITMAP_DIRTY], r->cfg.bitmap_len);
    bits_copy(c->unproven, c->stale, r->cfg.bitmap_len);
    for (size_t i = 0; i < r->cfg.bitmap_len; i++)
        c->stale_count += c->stale[i] == 0 ? 0 : (uint64_t)__builtin_popcount(c->stale[i]);
}

/* --- Tombstones and the list of lost sectors */

/* Returns word `i` of a tombstone, the pattern that replaces a sector damaged beyond repair.
 *
 * The pattern depends on the sector number. A user might store a damaged disk image as a file in
 * another volume. The tombstones in that file then land in different sectors, and count as ordinary
 * data. */
static uint32_t tombstone_word(uint64_t sector, size_t i)
{
    return UINT32_C(0x6c6f7374) ^ ((uint32_t)sector * (uint32_t)(2 * i + 1));
}

void checksums_put_tombstone(const struct replica *r, uint64_t offset, uint8_t *sector)
{
    for (size_t i = 0; i < r->cfg.sector_len / 4; i++)
        (void)be_put(sector + 4 * i, tombstone_word(offset / r->cfg.sector_len, i), 4);
}

bool replica_is_tombstone(uint64_t offset, struct slice sector)
{
    for (size_t i = 0; i < sector.len / 4; i++)
        if (be_get(sector.ptr + 4 * i, 4) != tombstone_word(offset / sector.len, i))
            return false;
    return true;
}

static bool is_tombstone(const struct replica *r, uint64_t offset, const uint8_t *sector)
{
    return replica_is_tombstone(offset, slice_of(sector, r->cfg.sector_len));
}

/* Adds the sector at `offset` to the list of lost sectors. A sector is lost if it could not be
 * repaired. Does nothing if the list is full. Uses `r->checksums.entries` as scratch space.
 *
 * The sector's checksum is saved to disk first, because it cannot be recomputed after a crash: a
 * checksum of the damaged data would make that data look valid. If the present checksum may already
 * be outdated, CHECKSUM_UNKNOWN is saved instead. */
void losses_add(struct replica *r, uint64_t offset)
{
    const uint64_t sector = offset / r->cfg.sector_len;
    struct mirror_losses next = r->losses;

    mirror_losses_add(&next, sector);
    if (mirror_losses_have(&r->losses, sector) || !mirror_losses_have(&next, sector))
        return;
    set_entry(r, 0, CHECKSUM_UNKNOWN);
    if ((!is_stale(r, offset / extent_len(r)) || write_entries(r, offset, 1)) &&
        replica_check(r, r->cfg.io->save_checksums(r->cfg.ctx)))
        r->losses = next;
}

/* --- Writing */

static bool write_in_extent(struct replica *r, uint64_t offset, struct slice data, bool is_hole)
{
    const size_t len = r->cfg.sector_len, count = data.len / len;
    /* Such checksums may have no space on the disk. */
    const bool stay_blank = is_hole && checksums_are_blank(r, offset, data.len);
    bool has_ended_loss = false;

    for (size_t i = 0; i < count; i++)
        set_entry(r, i, checksum_of(r, data.ptr + i * len));
    if (!stay_blank && !write_entries(r, offset, count))
        return false;
    for (size_t i = 0; i < count; i++) {
        if (is_tombstone(r, offset + i * len, data.ptr + i * len)) {
            losses_add(r, offset + i * len);
        } else if (mirror_losses_have(&r->losses, offset / len + i)) {
            mirror_losses_remove(&r->losses, offset / len + i);
            has_ended_loss = true;
        }
    }
    /* If the write has replaced a lost sector, save the list of lost sectors now. If the sector
     * were still listed after a crash, its new data would fail its old checksum. */
    return r->disk_error == 0 && (!has_ended_loss || generation_save(r, r->cfg.state));
}

/* Queues the write `e` for the disk, and updates the undo log and the checksums. The write must
 * have been prepared; see prepare_write() in backlog.c. Takes ownership of `e->data`, but the
 * bytes stay readable until the current replica_step() ends. Returns false once the disk has
 * failed. */
bool checksums_write(struct replica *r, struct entry *e)
{
    const uint64_t offset = e->message.at;
    const struct slice data = e->message.data;

    DCHECK(replica_covers(r, offset, data.len));
    DCHECK(bits_are_durable(r, BITMAP_DIRTY, offset, data.len));
    DCHECK(e->is_hole || thin_is_allocated(r, offset, data.len));
    if (!points_save(r, e))
        return false;
    if (e->is_hole)
        thin_note_hole(r, offset, data.len);
    e->data->is_hole = e->is_hole;
    queue_write(r, e->data, offset, data.len);
    e->data = NULL;
    for (size_t at = 0, len; at < data.len; at += len) {
        len = MIN(data.len - at, extent_len(r));
        if (!write_in_extent(r, offset + at, slice_of(data.ptr + at, len), e->is_hole))
            return false;
    }
    return true;
}

/* --- Reading */

/* Returns the content of the sector at `offset`. A repaired version in memory takes precedence
 * (see substitutes.c). Otherwise the content comes from the read buffer `load`. */
static const uint8_t *sector_in(const struct replica *r, const struct buffer *load, uint64_t offset)
{
    const uint8_t *substitute = substitutes_find(r, offset, r->cfg.sector_len);

    DCHECK(load->offset <= offset && offset < load->offset + load->len);
    return substitute != NULL ? substitute : load->data + (offset - load->offset);
}

/* Returns whether the sector is undamaged. The caller must have loaded its recorded checksum as
 * entry `i`. The checksums of a stale extent are ignored, except for the sectors in `r->losses`.
 * Their checksums stay valid, because writing data to a sector removes it from that list. */
static bool is_intact(const struct replica *r, uint64_t offset, const uint8_t *sector, size_t i)
{
    const bool has_checksum = !is_stale(r, offset / extent_len(r)) ||
                              mirror_losses_have(&r->losses, offset / r->cfg.sector_len);

    return !is_tombstone(r, offset, sector) &&
           (!has_checksum || checksum_of(r, sector) == entry_at(r, i));
}

/* Copies a range of the read buffer `load` to `out`, and verifies the checksums. Returns a bit
 * mask of the damaged sectors. In `out`, each of those is filled with a tombstone (the pattern
 * that stands for lost data). */
uint64_t checksums_read(struct replica *r, const struct buffer *load, uint64_t offset, uint8_t *out,
                        size_t len)
{
    const size_t sector_len = r->cfg.sector_len, count = len / sector_len;
    uint64_t damaged = 0;

    DCHECK(offset % block_len(r) + len <= block_len(r));
    /* If the checksums cannot be read, treat the disk as failed. Treating the sectors as damaged
     * instead would start a repair, which could overwrite good data. */
    if (!read_entries(r, offset, count))
        (void)replica_check(r, -EIO);
    for (size_t i = 0; i < count; i++) {
        const uint64_t at = offset + i * sector_len;
        uint8_t *sector = memmove(out + i * sector_len, sector_in(r, load, at), sector_len);

        if (!is_intact(r, at, sector, i)) {
            damaged |= UINT64_C(1) << i;
            checksums_put_tombstone(r, at, sector);
        }
    }
    return damaged;
}

/* Returns true if all data in the read buffer `load` is undamaged and can be used unchanged.
 * Nearly all reads take this fast path. Returns false in these cases:
 *   - The buffer is longer than one extent of the disk image.
 *   - A sector may be damaged.
 *   - A repaired version of a sector is held in memory. */
bool checksums_is_intact(struct replica *r, const struct buffer *load)
{
    const size_t sector_len = r->cfg.sector_len, count = load->len / sector_len;

    if (count > extent_sectors(r) || substitutes_find(r, load->offset, load->len) != NULL ||
        !read_entries(r, load->offset, count))
        return false;
    for (size_t i = 0; i < count; i++)
        if (!is_intact(r, load->offset + i * sector_len, load->data + i * sector_len, i))
            return false;
    return true;
}

/* Returns whether the checksum that is recorded for the sector at `offset` is that of `sector`. */
bool checksums_confirm(struct replica *r, uint64_t offset, const uint8_t *sector)
{
    return !is_stale(r, offset / extent_len(r)) && read_entries(r, offset, 1) &&
           entry_at(r, 0) == checksum_of(r, sector);
}

bool checksums_are_cached(const struct replica *r, uint64_t offset, size_t len)
{
    return thin_is_unused(r, offset, len) ||
           r->cfg.io->has_cached_checksums(r->cfg.ctx, offset, len);
}

/* Returns whether the checksums show that the range is all zeros. The disk image itself is not
 * read. */
bool checksums_are_blank(struct replica *r, uint64_t offset, size_t len)
{
    for (uint64_t at = offset, part; at < offset + len; at += part) {
        part = MIN(offset + len - at, extent_len(r) - at % extent_len(r));
        if (!thin_is_used(r, at / extent_len(r)))
            continue;
        if (is_stale(r, at / extent_len(r)) || !read_entries(r, at, part / r->cfg.sector_len) ||
            !is_all_zeros(r->checksums.entries, part / r->cfg.sector_len * REPLICA_CHECKSUM_LEN))
            return false;
    }
    return true;
}

/* Counts the consecutive extents, starting at `extent`, whose checksums show that they are all
 * zeros. Stops counting at `most`. */
uint64_t checksums_blank_run(struct replica *r, uint64_t extent, uint64_t most)
{
    uint64_t run = 0;

    while (run < most && checksums_are_blank(r, (extent + run) * extent_len(r), extent_len(r)))
        run++;
    return run;
}

/* --- In the background */

/* Computes the checksums of an extent. Returns false if the extent is still being read, or if
 * the disk has failed. An unreadable sector gets the checksum of a tombstone (the pattern that
 * stands for lost data). Later reads then treat the sector as damaged even if the disk returns
 * data. */
static bool sum_extent(struct replica *r, uint64_t extent)
{
    const uint64_t start = extent * extent_len(r);
    const size_t sector_len = r->cfg.sector_len;
    struct buffer **load = &r->checksums.load;
    const size_t entries_len = extent_sectors(r) * REPLICA_CHECKSUM_LEN;
    bool has_old_entries, was_blank;

    if (!load_range(r, POOL_BACKGROUND, load, start, extent_len(r)))
        return false;
    has_old_entries = read_entries(r, start, extent_sectors(r));
    was_blank = has_old_entries && is_all_zeros(r->checksums.entries, entries_len);
    for (size_t i = 0; i < extent_sectors(r); i++) {
        const bool is_lost = mirror_losses_have(&r->losses, start / sector_len + i);

        /* Keep the old checksum of a lost sector. A new checksum would make its damaged
         * content look valid. */
        if (!is_lost)
            set_entry(r, i, checksum_of(r, sector_in(r, *load, start + i * sector_len)));
        else if (!has_old_entries)
            set_entry(r, i, CHECKSUM_UNKNOWN);
    }
    load_release(r, load);
    /* In a thin image, the checksums of a blank extent may have no space on the disk. */
    return (is_thin(r) && was_blank && is_all_zeros(r->checksums.entries, entries_len)) ||
           write_entries(r, start, extent_sectors(r));
}

/* Computes the checksums of the next extent whose checksums are missing or may be outdated.
 * Returns true if it has finished an extent. */
static bool sum_next(struct replica *r)
{
    struct checksums *c = &r->checksums;

    if (c->stale_count > 0) {
        while (!has_bit(c->stale, c->next_stale))
            c->next_stale++;
        if (c->next_stale < extent_count(r) && !sum_extent(r, c->next_stale))
            return false;
        clear_bit(c->stale, c->next_stale);
        c->stale_count--;
        /* The dirty bit must stay until the new checksums are on disk. */
        set_bit(c->written, c->next_stale);
        return true;
    }
    if (r->cfg.has_no_checksums || c->summed_extents >= extent_count(r) ||
        !sum_extent(r, c->summed_extents))
        return false;
    /* If this was the last extent, record that the whole disk image has checksums. That stays true
     * if the image grows. The new sectors and their checksums both start as zeros, and 0 is the
     * correct checksum for a sector of zeros. */
    if (++c->summed_extents == extent_count(r))
        c->summed_extents = REPLICA_ALL_SUMMED;
    return true;
}

/* Runs after the disk sync that sweep() requested has finished. Clears the dirty bit of each
 * extent whose checksums are now durable, and saves the count of extents that have checksums.
 *
 * An extent stays dirty if it was written after the sync was requested, or if it still needs new
 * checksums. */
static void record_clean_extents(struct replica *r)
{
    const struct checksums *c = &r->checksums;
    uint8_t *dirty = r->cfg.bitmaps[BITMAP_DIRTY];
    struct replica_state state = r->cfg.state;
    bool has_cleared = false;

    /* A mirror that is disconnected or catching up must remember which extents it wrote last.
     * The holder's disk may have been rolled back and have lost those writes. The dirty bits
     * name these extents, but are about to be cleared. So copy them to BITMAP_MARKS, which lists
     * the extents to compare with the holder. */
    if (!replica_is_holder(r) && r->session.stage != STAGE_CAUGHT_UP && !replica_mark_dirty(r))
        return;
    for (size_t i = 0; i < bitmap_used(r); i++) {
        has_cleared = has_cleared || dirty[i] != (c->written[i] | c->stale[i]);
        dirty[i] = c->written[i] | c->stale[i];
    }
    if (has_cleared)
        bits_save_soon(r, BITMAP_DIRTY);
    state.summed_extents = c->summed_at_sweep;
    if (state.summed_extents != r->cfg.state.summed_extents)
        (void)replica_save_state(r, &state);
}

static void sweep(struct replica *r)
{
    struct checksums *c = &r->checksums;
    bool needs_sync;

    if (c->sweep == SWEEP_SYNCED)
        record_clean_extents(r);
    /* Sync only if something has changed, so that an idle volume causes no I/O. */
    needs_sync = c->summed_extents != r->cfg.state.summed_extents;
    for (size_t i = 0; i < bitmap_used(r) && !needs_sync; i++)
        needs_sync = c->written[i] != 0;
    memset(c->written, 0, bitmap_used(r));
    c->summed_at_sweep = c->summed_extents;
    c->sweep = needs_sync ? SWEEP_WANTS_SYNC : SWEEP_IDLE;
    c->sweep_at = r->now + SWEEP_NS;
}

void replica_close(struct replica *r)
{
    replica_stop_serving(r);
    r->is_closing = true;
}

bool replica_is_closed(const struct replica *r)
{
    return r->disk_error < 0 ||
           (r->checksums.sweep == SWEEP_IDLE && list_is_empty(&r->queue.running));
}

void checksums_step(struct replica *r)
{
    struct checksums *c = &r->checksums;

    /* The disk image's size is unknown (0) until the managers have sent their first command. */
    if (r->disk_error < 0 || extent_count(r) == 0)
        return;
    if (r->now < c->sum_at) {
        replica_wake_at(r, c->sum_at);
    } else if (!r->is_closing && sum_next(r)) {
        /* Use a shorter pause while recomputing checksums after a crash. Only the few recently
         * written extents are affected. The application is likely to read them, and those reads
         * cannot be verified until the checksums are ready. */
        c->sum_at = r->now + (c->stale_count > 0 ? EXTENT_PAUSE_NS / 8 : EXTENT_PAUSE_NS);
        replica_wake_at(r, c->sum_at);
    }
    if ((r->now >= c->sweep_at || r->is_closing) &&
        (c->sweep == SWEEP_IDLE || c->sweep == SWEEP_SYNCED))
        sweep(r);
    if (c->sweep == SWEEP_WANTS_SYNC && !r->is_syncing && r->disk_error == 0)
        replica_begin_sync(r);
}
