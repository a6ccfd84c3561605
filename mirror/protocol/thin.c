/* Gets disk space for the writes to a thin image, and gives back the space of discarded ranges. A thin image is a
 * sparse file, so a write may need space that the disk lacks. replica.c defines the other terms.
 *
 * Terms:
 *   - An extent is allocated once the disk has granted this process its space and that of its checksums.
 *   - An extent is used if it may have data. Any other is blank, which is known without the disk.
 *   - A hole is a write of zeros that frees their space. In all else it is a write like any other.
 *
 * Invariants:
 *   - A write other than a hole is applied only to allocated extents. So a full disk fails no write.
 *   - A holder without space keeps its writes waiting. A mirror without space leaves, as for a shutdown.
 *   - No allocation is under way when a hole is applied, and none begins under an unfinished hole. */
#include <errno.h>

#include "mirror/protocol/impl.h"

#define AHEAD_EXTENTS_MAX 4
/* For so long after a refusal, nothing is allocated ahead, and a mirror takes no connection. */
#define SHORTAGE_NS (10 * NS_PER_S)

void thin_init(struct replica *r)
{
    if (!is_thin(r))
        return;
    if (r->cfg.state.summed_extents != REPLICA_ALL_SUMMED)
        memset(r->cfg.used, 0xff, r->cfg.bitmap_len);
    bits_copy(r->cfg.used, r->cfg.bitmaps[BITMAP_DIRTY], r->cfg.bitmap_len);
}

/* --- Used extents */

void thin_note_use(struct replica *r, uint64_t offset, size_t len)
{
    for (uint64_t i = offset / extent_len(r); is_thin(r) && i * extent_len(r) < offset + len; i++)
        set_bit(r->cfg.used, i);
}

/* Counts the consecutive extents from `extent` on that are not used, up to `most`. */
static uint64_t unused_run(const struct replica *r, uint64_t extent, uint64_t most)
{
    uint64_t run = 0;

    while (run < most && !thin_is_used(r, extent + run))
        run++;
    return run;
}

bool thin_is_unused(const struct replica *r, uint64_t offset, size_t len)
{
    const uint64_t first = offset / extent_len(r);
    const uint64_t count = (offset + len + extent_len(r) - 1) / extent_len(r) - first;

    return is_thin(r) && unused_run(r, first, count) == count;
}

/* Returns how many of `count` extents one question about blanks may cover. Unused ones cost no read. */
uint64_t thin_longest_run(const struct replica *r, uint64_t extent, uint64_t count)
{
    const uint64_t unused = unused_run(r, extent, MIN(count, SIZE_MAX / extent_len(r)));

    return MAX(unused, MIN(count, BLANK_RUN_MAX));
}

uint64_t replica_discard(struct replica *r, uint64_t offset, uint64_t len)
{
    const uint64_t to_extent_end = MIN(len, extent_len(r) - offset % extent_len(r));
    const struct message zeros = { .kind = MESSAGE_ZEROS,
                                   .at = offset,
                                   .value = MIN(to_extent_end, r->cfg.write_len_max) };

    if (!r->is_serving || !replica_covers(r, offset, (size_t)zeros.value))
        return 0;
    if (!thin_is_used(r, offset / extent_len(r)))
        return to_extent_end;
    if (!backlog_append(r, &zeros))
        return 0;
    r->accepted++;
    return zeros.value;
}

/* --- Allocating */

bool thin_is_allocated(const struct replica *r, uint64_t offset, size_t len)
{
    for (uint64_t i = offset / extent_len(r); is_thin(r) && i * extent_len(r) < offset + len; i++)
        if (!has_bit(r->thin.allocated, i))
            return false;
    return true;
}

void thin_note_hole(struct replica *r, uint64_t offset, size_t len)
{
    for (uint64_t i = offset / extent_len(r); i * extent_len(r) < offset + len; i++)
        clear_bit(r->thin.allocated, i);
}

/* A sequential writer gets as much ahead as it has written. */
static void allocate(struct replica *r, const struct entry *e)
{
    struct thin *t = &r->thin;
    const uint64_t unit = extent_len(r), end = e->message.at + e->message.data.len;
    const uint64_t ahead =
        r->now < t->short_until ? 0 : MIN(e->stream_len / unit, (uint64_t)AHEAD_EXTENTS_MAX);
    const uint64_t from = e->message.at / unit * unit;
    const uint64_t to = MIN((end + unit - 1) / unit + ahead, extent_count(r)) * unit;

    if (queue_has_hole(r, from, (size_t)(to - from)))
        return;
    t->is_ahead = ahead > 0;
    t->allocation.request = (struct disk_request){ .verb = VERB_ALLOCATE,
                                                   .offset = from,
                                                   .len = (size_t)(to - from),
                                                   .is_for_holder = r->is_serving };
    queue_submit(r, &t->allocation);
}

/* Returns whether the write `e` may be applied as far as space is concerned, and asks for it if not. */
bool thin_prepare(struct replica *r, const struct entry *e)
{
    struct thin *t = &r->thin;

    if (e->is_hole)
        return !t->allocation.is_running;
    if (thin_is_allocated(r, e->message.at, e->message.data.len))
        return true;
    if (r->now < t->retry_at)
        replica_wake_at(r, t->retry_at);
    else if (!t->allocation.is_running)
        allocate(r, e);
    return false;
}

static void note_refusal(struct replica *r)
{
    struct thin *t = &r->thin;

    t->short_until = r->now + SHORTAGE_NS;
    /* Less may be granted, and a holder may use space that a mirror may not. */
    if (t->is_ahead || t->allocation.request.is_for_holder != r->is_serving)
        return;
    if (!t->lacks_room)
        t->lacking_since = r->now;
    t->lacks_room = true;
    t->retry_at = r->is_serving ? r->now + REPLICA_TICK_NS : t->short_until;
}

void thin_allocated(struct replica *r, int err)
{
    struct thin *t = &r->thin;
    const struct disk_request *q = &t->allocation.request;

    if (err == -ENOSPC)
        note_refusal(r);
    if (err == -ENOSPC || !replica_check(r, err))
        return;
    for (uint64_t at = q->offset; at < q->offset + q->len; at += extent_len(r))
        set_bit(t->allocated, at / extent_len(r));
    /* A mirror's lack lasts until it has caught up. */
    t->lacks_room = t->lacks_room && !r->is_serving;
}

void thin_forget_lack(struct replica *r)
{
    r->thin.lacks_room = false;
    r->thin.retry_at = 0;
}

/* Returns whether a mirror must stay away. Its holder would otherwise wait for it with each write. */
bool thin_keeps_mirror_away(const struct replica *r)
{
    return r->now < r->thin.retry_at;
}
