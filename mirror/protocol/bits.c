/* Saves a replica's two bitmaps to disk. Each has one bit per extent (a fixed-size range of the
 * disk image). In BITMAP_MARKS, a set bit means that the extent may differ between holder and
 * mirror. In BITMAP_DIRTY, it means that the extent's checksums may be outdated.
 *
 * `cfg.bitmaps` holds the bitmaps in memory. All changes of one step are saved together, with
 * one disk request per bitmap. A write waits in the backlog until the bits of its extents are
 * saved.
 *
 * Invariant: a bit is set in `durable` only if it is set on disk, and no running save will clear
 * it. */
#include <string.h>

#include "base/invariant.h"
#include "mirror/protocol/impl.h"

#define SEQUENTIAL_EXTENTS 8

/* Sets the bits of `bits` in `to`. Zero bytes are skipped, so that the untouched pages of a
 * sparse bitmap take no memory. */
void bits_copy(uint8_t *to, const uint8_t *bits, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (bits[i] != 0)
            to[i] |= bits[i];
}

static void note_change(struct saved_bitmap *b, size_t from, size_t to)
{
    b->changed_from = b->changed_to == 0 ? from : MIN(b->changed_from, from);
    b->changed_to = MAX(b->changed_to, to);
}

/* Prepares the bitmap `which` for a write, by setting the bit of each extent that the write
 * touches. Returns whether those bits are already on disk. The same bits are set in `recent`, the
 * caller's bitmap of recently written extents.
 *
 * A write that continues from a recently written extent is probably sequential, so the bits of the
 * next few extents are set too. That avoids a sync each time the writer enters a new extent. */
bool bits_prepare(struct replica *r, enum replica_bitmap which, uint8_t *recent, uint64_t offset,
                  size_t len)
{
    uint8_t *bits = r->cfg.bitmaps[which];
    const uint64_t first = offset / extent_len(r);
    uint64_t last = (offset + len - 1) / extent_len(r);
    bool are_set = true, are_durable = true;

    for (uint64_t i = first; i <= last; i++) {
        are_set = are_set && has_bit(bits, i);
        are_durable = are_durable && has_bit(r->bitmaps[which].durable, i);
    }
    if (!are_set && last > 0 && offset <= last * extent_len(r) && has_bit(recent, last - 1))
        last = MIN(last + SEQUENTIAL_EXTENTS, extent_count(r)) - 1;
    for (uint64_t i = first; i <= last; i++) {
        set_bit(bits, i);
        set_bit(recent, i);
    }
    if (!are_set)
        note_change(&r->bitmaps[which], first / 8, last / 8 + 1);
    return are_durable;
}

bool bits_are_durable(const struct replica *r, enum replica_bitmap which, uint64_t offset,
                      size_t len)
{
    for (uint64_t i = offset / extent_len(r); i * extent_len(r) < offset + len; i++)
        if (!has_bit(r->bitmaps[which].durable, i))
            return false;
    return true;
}

/* Schedules a save after the caller has cleared bits. */
void bits_save_soon(struct replica *r, enum replica_bitmap which)
{
    note_change(&r->bitmaps[which], 0, bitmap_used(r));
}

/* Saves the bitmap synchronously. This blocks the event loop, so use it only for rare events, such
 * as the end of a mirror's catch-up. */
int bits_save_now(struct replica *r, enum replica_bitmap which)
{
    struct saved_bitmap *b = &r->bitmaps[which];
    const struct slice bits = slice_of(r->cfg.bitmaps[which], bitmap_used(r));

    b->is_save_outdated = b->save.is_running;
    b->changed_to = 0;
    memcpy(b->durable, bits.ptr, bits.len);
    return r->cfg.io->save_bits(r->cfg.ctx, which, 0, bits);
}

static void check_invariants(const struct saved_bitmap *b)
{
    const struct disk_request *save = &b->save.request;

    if (!DCHECK_IS_ON)
        return;
    for (size_t i = 0; i < save->len; i++)
        CHECK((b->durable[save->offset + i] & ~save->data[i]) == 0);
}

void bits_step(struct replica *r)
{
    for (enum replica_bitmap which = 0; which < BITMAP_COUNT; which++) {
        struct saved_bitmap *b = &r->bitmaps[which];

        if (b->changed_to == 0 || b->save.is_running)
            continue;
        for (size_t i = b->changed_from; i < b->changed_to; i++) {
            b->saving[i] = r->cfg.bitmaps[which][i];
            b->durable[i] &= b->saving[i];
        }
        b->save.request = (struct disk_request){ .verb = VERB_SAVE_BITS,
                                                 .offset = b->changed_from,
                                                 .len = b->changed_to - b->changed_from,
                                                 .data = b->saving + b->changed_from,
                                                 .bitmap = which };
        b->changed_to = 0;
        b->is_save_outdated = false;
        queue_submit(r, &b->save);
        check_invariants(b);
    }
}

void bits_saved(struct replica *r, enum replica_bitmap which, int err)
{
    struct saved_bitmap *b = &r->bitmaps[which];

    if (replica_check(r, err) && !b->is_save_outdated)
        memcpy(b->durable + b->save.request.offset, b->save.request.data, b->save.request.len);
}
