/* Saves the old content of sectors to the undo log before a write overwrites them, so that past
 * states of the volume (points) can be restored. For sequential writes, it also saves the following
 * sectors in advance. */
#include "mirror/protocol/impl.h"

#define AHEAD_BLOCKS_MAX 32
/* When sequential writes run into unused space, the undo log records in advance that the following
 * sectors held zeros. After N bytes of such writes, it does so for up to BLANK_AHEAD_FACTOR * N
 * further bytes. The factor is generous, because those records cost almost nothing. */
#define BLANK_AHEAD_FACTOR      8
#define BLANK_AHEAD_EXTENTS_MAX 8

/* Saves the old content of a range within one block to the undo log, skipping sectors that are
 * saved already. `next` is the new content, or NULL if the range is saved in advance of any write.
 * Returns whether any sector was still unsaved. */
static bool save_in_block(struct replica *r, const struct buffer *load, uint64_t offset, size_t len,
                          const uint8_t *next)
{
    const size_t sector_len = r->cfg.sector_len;
    uint64_t unsaved = point_log_unsaved(r->cfg.points, offset / sector_len, len / sector_len);
    uint64_t damaged;

    if (unsaved == 0)
        return false;
    damaged = checksums_read(r, load, offset, r->points.block, len);
    /* A damaged sector is normally saved as a tombstone (a pattern that means "data lost"), so that
     * a rewind does not restore it as valid data. The sector is not saved at all in two cases:
     *   - No write is replacing the sector yet (`next` is NULL), so it may still be repaired.
     *   - This write is the repair. It brings back the old content, so there is nothing to undo. */
    for (size_t i = 0; i < len / sector_len; i++)
        if ((damaged >> i & 1) != 0 &&
            (next == NULL || checksums_confirm(r, offset + i * sector_len, next + i * sector_len)))
            unsaved &= ~(UINT64_C(1) << i);
    if (r->disk_error == 0)
        (void)replica_check(
            r, point_log_save(r->cfg.points, offset / sector_len, unsaved, r->points.block));
    return true;
}

static bool save_range(struct replica *r, const struct buffer *load, uint64_t offset, uint64_t len,
                       const uint8_t *next)
{
    bool has_saved = false;

    for (uint64_t at = 0, part; at < len && r->disk_error == 0; at += part) {
        part = MIN(len - at, block_len(r) - (offset + at) % block_len(r));
        if (save_in_block(r, load, offset + at, part, next == NULL ? NULL : next + at))
            has_saved = true;
    }
    return has_saved;
}

/* The undo log stores a range as one or more records. Returns how many bytes of the range go into
 * the first record.
 *
 * A record gets at most POINT_RECORD_SECTORS / 2 sectors, because a rewind restores each record
 * with one write through FUSE. The buffer of that write is unaligned, so FUSE would split a longer
 * write in the middle of a sector. */
static size_t first_record_len(const struct replica *r, uint64_t offset, uint64_t len)
{
    const size_t record_len = POINT_RECORD_SECTORS / 2 * r->cfg.sector_len;

    return MIN(len, record_len - offset % record_len);
}

/* Returns the offset of the first sector in the range that is not yet saved in the undo log.
 * Returns `end` if all are saved. */
static uint64_t first_unsaved(const struct replica *r, uint64_t offset, uint64_t end)
{
    const size_t sector_len = r->cfg.sector_len;

    for (size_t part; offset < end; offset += part) {
        uint64_t unsaved;

        part = first_record_len(r, offset, end - offset);
        unsaved = point_log_unsaved(r->cfg.points, offset / sector_len, part / sector_len);
        if (unsaved != 0)
            return offset + (uint64_t)__builtin_ctzll(unsaved) * sector_len;
    }
    return end;
}

/* Returns whether the checksums show that the range is all zeros. A sector with data has a 1 in
 * 2^32 chance of having the checksum of zeros. To guard against that, a range shorter than a block
 * is extended to a block's length. A false match then goes unnoticed only if the neighbouring
 * sectors look blank too. */
static bool is_surely_blank(struct replica *r, uint64_t offset, uint64_t end)
{
    const uint64_t len = MAX(end - offset, block_len(r));

    return replica_covers(r, offset, len) && checksums_are_blank(r, offset, len);
}

/* Records in the undo log that the range holds only zeros, without reading it from the disk. */
static void save_blanks(struct replica *r, uint64_t offset, uint64_t end)
{
    const size_t sector_len = r->cfg.sector_len;

    for (size_t part; offset < end && r->disk_error == 0; offset += part) {
        part = first_record_len(r, offset, end - offset);
        (void)replica_check(r, point_log_save(r->cfg.points, offset / sector_len,
                                              point_log_unsaved(r->cfg.points, offset / sector_len,
                                                                part / sector_len),
                                              NULL));
    }
}

static void save_blanks_ahead(struct replica *r, uint64_t offset, uint64_t stream_len)
{
    const uint64_t len =
        MIN(BLANK_AHEAD_FACTOR * stream_len, BLANK_AHEAD_EXTENTS_MAX * extent_len(r));
    const uint64_t end = MIN(offset + len, r->cfg.state.set.size);

    for (size_t part; offset < end; offset += part) {
        part = first_record_len(r, offset, end - offset);
        if (!checksums_are_cached(r, offset, part) || !is_surely_blank(r, offset, offset + part))
            return;
        save_blanks(r, offset, offset + part);
    }
}

static bool has_points(const struct replica *r)
{
    return r->cfg.points != NULL && point_log_points(r->cfg.points)->count > 0;
}

/* Reads the old data that the write `e` will overwrite, for saving in the undo log. Skips the read
 * if that data is saved already or is all zeros.
 *
 * A write must wait until its old data is synced to the undo log. For a sequential write, the
 * following sectors are read and saved too, so that the next writes need not wait. Otherwise a
 * database would wait at every commit to its write-ahead log. */
enum readiness points_prepare(struct replica *r, struct entry *e)
{
    const uint64_t offset = e->message.at, end = offset + e->message.data.len;
    const uint64_t ahead_max = MIN(AHEAD_BLOCKS_MAX * block_len(r), r->cfg.queue_len / 2);
    const uint64_t ahead = MIN(MIN(e->stream_len, ahead_max), r->cfg.state.set.size - end);
    uint64_t from;

    if (has_points(r) && point_log_is_learning(r->cfg.points))
        return NOT_YET_KNOWN;
    if (e->load != NULL)
        return entry_load(r, e, e->load->offset, e->load->len);
    from = has_points(r) ? first_unsaved(r, offset, end) : end;
    if (from == end || is_surely_blank(r, from, end))
        return READY;
    return entry_load(r, e, offset, end + ahead - offset);
}

/* Saves old data to the undo log before the write `e` overwrites it. Call this right after
 * points_prepare() has returned READY for `e`. Returns false if the disk has failed. */
bool points_save(struct replica *r, const struct entry *e)
{
    const struct slice data = e->message.data;
    const uint64_t offset = e->message.at, end = offset + data.len;
    uint64_t from;

    if (r->cfg.points != NULL && offset == 0)
        points_follow_marker(r, data);
    if (!has_points(r))
        return true;
    /* Record that the volume now differs from its newest rewind point. Only the mirror needs this
     * call, because the holder has already recorded the change in points_note_write(), with the
     * time of the write. */
    if (!replica_check(r, point_log_end_current(r->cfg.points, 0)))
        return false;
    if (e->load == NULL && (from = first_unsaved(r, offset, end)) < end) {
        save_blanks(r, from, end);
        save_blanks_ahead(r, end, e->stream_len);
    } else if (e->load != NULL && save_range(r, e->load, offset, data.len, data.ptr) &&
               e->stream_len > 0) {
        (void)save_range(r, e->load, end, e->load->offset + e->load->len - end, NULL);
    }
    point_log_note_write(r->cfg.points, offset / r->cfg.sector_len, data);
    return r->disk_error == 0;
}
