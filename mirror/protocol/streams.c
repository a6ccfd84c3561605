/* Detects streams (runs of sequential writes), and speeds up those with frequent syncs. A
 * database's write-ahead log is the typical case.
 *
 * The volume's disk image is a preallocated file. Even so, the first write to each part of it
 * changes metadata in the host's file system. The next sync then waits for the host's journal, and
 * takes three times as long.
 *
 * To pay that cost once instead of at every sync, one large write fills the blank space ahead of a
 * stream with zeros. Blank space already reads as zeros, so the bitmaps, the undo log and the
 * checksums need no update. */
#include "mirror/protocol/impl.h"

#define FILL_BLOCKS 16
/* A run of sequential writes is considered finished after this long without a write. */
#define ENDED_NS NS_PER_S

/* Returns whether to evict stream `a` rather than `b` from the table.
 *   - If either has been idle for ENDED_NS, evict the stream that has been idle longer.
 *   - If both are active, evict the shorter stream. This keeps random writes from pushing out a
 *     long stream, such as a database's write-ahead log. */
static bool is_worth_less(const struct replica *r, const struct write_stream *a,
                          const struct write_stream *b)
{
    if (r->now - MIN(a->written_at, b->written_at) >= ENDED_NS)
        return a->written_at < b->written_at;
    return a->len < b->len;
}

/* Records a write in the table of streams (runs of sequential writes). Returns the previous length
 * of the stream that the write continues, or 0 if it starts a new stream. */
uint64_t streams_follow(struct replica *r, uint64_t offset, size_t len)
{
    struct write_stream *const all = r->streams.items, *least = all;

    for (struct write_stream *s = all; s < all + ARRAY_LEN(r->streams.items); s++) {
        if (s->end != 0 && offset <= s->end && s->end <= offset + len) {
            const uint64_t before = s->len, added = offset + len - s->end;

            s->len += added;
            s->unsynced_len += added;
            s->end += added;
            s->written_at = r->now;
            return before;
        }
        least = is_worth_less(r, s, least) ? s : least;
    }
    *least = (struct write_stream){ .end = offset + len, .len = len, .written_at = r->now };
    return 0;
}

/* Resets the recorded length of each stream (run of sequential writes) to 0. Call this after saving
 * a rewind point.
 *
 * Sectors that a stream is about to overwrite are saved to the undo log in advance (see saving.c).
 * The longer the stream, the more sectors are saved, and each rewind point saves them again.
 * Without the reset, a long but slow stream would waste space on sectors that it does not reach
 * before the next rewind point. */
void streams_forget_lengths(struct replica *r)
{
    for (size_t i = 0; i < ARRAY_LEN(r->streams.items); i++)
        r->streams.items[i].len = 0;
}

static void begin_fill(struct replica *r, struct write_stream *s)
{
    const uint64_t from = MAX(s->end, s->filled_end);
    const uint64_t most = extent_len(r) - (is_thin(r) ? from % extent_len(r) : 0);
    const size_t len = MIN(MIN(FILL_BLOCKS * block_len(r), most), r->cfg.state.set.size - from);

    if (!thin_is_allocated(r, from, len))
        return;
    s->filled_end = from + len;
    if (len > 0 && checksums_are_cached(r, from, len) && checksums_are_blank(r, from, len))
        (void)load_range(r, POOL_BACKGROUND, &r->streams.fill, from, len);
}

/* Looks for a run of sequential writes with frequent syncs, and starts to fill the blank space
 * ahead of it with zeros. Call this after submitting a sync, so that the sync does not wait for
 * those zeros. */
void streams_sync_has_begun(struct replica *r)
{
    for (size_t i = 0; i < ARRAY_LEN(r->streams.items); i++) {
        struct write_stream *s = &r->streams.items[i];

        if (s->unsynced_len > 0 && s->unsynced_len <= block_len(r) && r->streams.fill == NULL &&
            s->end + 4 * s->unsynced_len > s->filled_end && !r->is_closing)
            begin_fill(r, s);
        s->unsynced_len = 0;
    }
}

/* Writes zeros to the unused range ahead of a stream. That changes no data, but makes the stream's
 * later syncs faster (see the top of this file).
 *
 * begin_fill() has started a read of the range. The zeros are written only if that read confirms
 * that the range is blank, because a checksum can match by chance. That read is cheap: space that
 * was never written needs no disk I/O. */
void streams_step(struct replica *r)
{
    struct buffer *fill = r->streams.fill;

    if (fill == NULL || fill->state != BUFFER_LOADED)
        return;
    if (is_all_zeros(fill->data, fill->len) && thin_is_allocated(r, fill->offset, fill->len)) {
        queue_write(r, fill, fill->offset, fill->len);
        r->streams.fill = NULL;
    } else {
        load_release(r, &r->streams.fill);
    }
}
