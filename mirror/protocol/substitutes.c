/* Keeps the content of repaired sectors in memory, in case a bad disk fails to store it. The holder
 * repairs a sector by overwriting it with data from the mirror (see repair.c). The copy in memory
 * is called a "substitute". With it, a read succeeds even if the sector on disk is still damaged.
 * See replica.c for the other terms.
 *
 * Once the write of a repaired sector is flushed, the sector is read back:
 *   - If the disk returns the right data, the substitute is removed and the sector counts as
 *     repaired.
 *   - Otherwise the substitute is flagged as "refused", and stays until the sector is written
 *     again or a full comparison of the copies begins.
 *
 * Invariants:
 *   - A substitute has the present content of its sector, because each write removes the
 *     substitutes of the sectors that it overwrites.
 *   - Only the replica that serves the volume has substitutes. */
#include <string.h>

#include "base/check.h"
#include "mirror/protocol/impl.h"

static uint8_t *data_of(const struct replica *r, size_t i)
{
    return r->substitutes.data + i * r->cfg.sector_len;
}

static bool is_within(const struct substitute *s, uint64_t offset, size_t len)
{
    return offset <= s->offset && s->offset < offset + len;
}

/* Removes substitute `i`, and moves the last one of the array into its slot. */
static void remove_at(struct replica *r, size_t i)
{
    struct substitutes *all = &r->substitutes;

    all->items[i] = all->items[--all->count];
    memmove(data_of(r, i), data_of(r, all->count), r->cfg.sector_len);
}

bool substitutes_have_room_for_block(const struct replica *r)
{
    return r->substitutes.count + r->cfg.block_sectors <= SUBSTITUTE_BLOCKS * r->cfg.block_sectors;
}

/* Keeps a repaired sector in memory until it has been verified on disk, which happens after the
 * next flush. The caller must write the sector right before this call, so that the next flush
 * covers the write. */
void substitutes_add(struct replica *r, uint64_t offset, struct slice sector)
{
    struct substitutes *all = &r->substitutes;

    CHECK(all->count < SUBSTITUTE_BLOCKS * r->cfg.block_sectors);
    memcpy(data_of(r, all->count), sector.ptr, sector.len);
    all->items[all->count++] = (struct substitute){ .offset = offset, .flush = r->requested + 1 };
}

void substitutes_remove(struct replica *r, uint64_t offset, size_t len)
{
    for (size_t i = r->substitutes.count; i-- > 0;)
        if (is_within(&r->substitutes.items[i], offset, len))
            remove_at(r, i);
}

/* Drops the in-memory copies of the repaired sectors that the disk has failed to store. The next
 * read of such a sector goes to the disk, and starts a new repair if the sector is still
 * damaged. */
void substitutes_remove_refused(struct replica *r)
{
    for (size_t i = r->substitutes.count; i-- > 0;)
        if (r->substitutes.items[i].is_refused)
            remove_at(r, i);
}

/* Returns the in-memory content of one repaired sector within the range, or NULL if there is
 * none. */
const uint8_t *substitutes_find(const struct replica *r, uint64_t offset, size_t len)
{
    for (size_t i = 0; i < r->substitutes.count; i++)
        if (is_within(&r->substitutes.items[i], offset, len))
            return data_of(r, i);
    return NULL;
}

size_t substitutes_refused(const struct replica *r)
{
    size_t count = 0;

    for (size_t i = 0; i < r->substitutes.count; i++)
        count += r->substitutes.items[i].is_refused;
    return count;
}

bool substitutes_are_checked(const struct replica *r)
{
    return substitutes_refused(r) == r->substitutes.count;
}

static bool is_due(const struct replica *r, const struct substitute *s)
{
    return !s->is_refused && s->flush <= r->synced;
}

static void compare_with_disk(struct replica *r, const struct buffer *load)
{
    for (size_t i = r->substitutes.count; i-- > 0;) {
        struct substitute *s = &r->substitutes.items[i];

        if (s->offset != load->offset || !is_due(r, s))
            continue;
        s->is_refused = memcmp(load->data, data_of(r, i), r->cfg.sector_len) != 0;
        if (s->is_refused)
            continue;
        r->repair.repaired += r->cfg.sector_len;
        remove_at(r, i);
    }
}

/* Verifies repaired sectors, one at a time, by reading them from the disk once they are flushed. */
void substitutes_check(struct replica *r)
{
    struct substitutes *all = &r->substitutes;

    if (all->load != NULL && all->load->state == BUFFER_LOADED) {
        compare_with_disk(r, all->load);
        load_release(r, &all->load);
    }
    for (size_t i = 0; i < all->count && all->load == NULL; i++)
        if (is_due(r, &all->items[i]))
            (void)load_range(r, POOL_BACKGROUND, &all->load, all->items[i].offset,
                             r->cfg.sector_len);
}
