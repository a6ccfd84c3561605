/* Decides how a thin copy shares its disk. */
#include "mirror/protocol/space.h"

/* This part of the margin is never offered to files. It is for the journal, inodes and pending writes. */
#define CUSHION (MIRROR_MARGIN / 2)
/* Trimming looks at all the image's data, so it waits for this much to gain. */
#define TRIM_MIN       (64 * (int64_t)MIB)
#define TRIM_MIN_SHORT (4 * (int64_t)MIB)
/* mirror/program/trim.c checks its limit only between ranges of this length. */
#define TRIM_OVERRUN  (8 * MIRROR_EXTENT_LEN)
#define TRIM_PAUSE_NS (5 * NS_PER_S)
/* Files that are deleted this soon after a refused write are taken to be deleted for their space. */
#define REFUSAL_COUNTS_NS (600 * NS_PER_S)

static uint64_t above(uint64_t n, uint64_t limit)
{
    return n - MIN(n, limit);
}

uint64_t space_margin(const struct space_facts *f)
{
    const uint64_t wanted = MAX(MIRROR_MARGIN, above(f->reserved, f->held));

    return MIN(wanted, f->margin + above(f->disk_free, f->disk_reserve));
}

/* The margin is adjusted in whole MiB. */
bool space_lacks_reservation(const struct space_facts *f)
{
    return above(f->reserved, f->held + f->margin) > MIB;
}

/* A file that a program has allocated but not written takes no space yet, and must find it later. */
uint64_t space_allowance(const struct space_facts *f)
{
    const uint64_t of_disk =
        above(above(f->disk_free, space_floor(f->disk_reserve)) + above(f->margin, CUSHION),
              above(f->files, f->held));

    return f->is_limited ? MIN(of_disk, above(f->reserved, f->files)) : of_disk;
}

uint64_t space_conversion_allowance(uint64_t room, uint64_t files, uint64_t held)
{
    return above(room, above(files, held));
}

static bool is_disk_tight(const struct space_facts *f)
{
    return f->disk_free < 2 * f->disk_reserve + MIRROR_MARGIN;
}

/* Below its reserve a disk deletes points. If all of them would not bring it back there, or if writes are
 * being refused, they go anyway, so a trim costs none. Without points it never does.
 * Deleted points may lift the disk just above its reserve, so a refusal still counts for a while. */
static bool is_disk_short(const struct trimming *t, const struct space_facts *f, mono_ns now)
{
    if (!f->keeps_points || now < t->refusal_counts_until)
        return is_disk_tight(f);
    return f->disk_free + f->points_used <= f->disk_reserve ||
           f->disk_free <= space_floor(f->disk_reserve);
}

/* Trimmed data moves to the points. Unless the disk needs the space, a rewind must be able to bring it back:
 *   - The points stay within half of their budget. That may be the image's size, which a trim lowers.
 *   - The disk has room to fill the holes again.
 * That room may never grow, so a little is used too, less what the trim may take beyond its limit. */
static uint64_t most_to_trim(const struct trimming *t, const struct space_facts *f, mono_ns now)
{
    const uint64_t most = MIN(f->points_budget / 3, above(f->disk_free, f->disk_reserve));
    const uint64_t left = above(most, f->points_used);

    if (!f->keeps_points || is_disk_short(t, f, now))
        return UINT64_MAX;
    return left < (uint64_t)TRIM_MIN ? above(left, TRIM_OVERRUN) : left;
}

uint64_t trimming_begin(struct trimming *t, const struct space_facts *f, mono_ns now)
{
    const int64_t excess = MAX((int64_t)f->held - (int64_t)f->files, 0);
    const int64_t least = is_disk_short(t, f, now) ? TRIM_MIN_SHORT : TRIM_MIN;

    t->overhead = MIN(t->overhead, excess);
    if (now < t->pauses_until || excess - t->overhead < least || most_to_trim(t, f, now) == 0)
        return 0;
    t->held_at_start = f->held;
    t->most_files = f->files;
    return most_to_trim(t, f, now);
}

void trimming_follow(struct trimming *t, const struct space_facts *f, mono_ns now)
{
    if (!is_disk_tight(f))
        t->refusal_counts_until = 0;
    else if (f->is_full && !f->is_limited)
        t->refusal_counts_until = now + REFUSAL_COUNTS_NS;
    t->most_files = MAX(t->most_files, f->files);
}

/* Files that were deleted meanwhile may have been missed, and cause another trim. They may be newer than its start,
 * so what the image has gained since then is no overhead. */
void trimming_end(struct trimming *t, const struct space_facts *f, bool is_complete, mono_ns now)
{
    trimming_follow(t, f, now);
    if (is_complete)
        t->overhead = (int64_t)above(MIN(f->held, t->held_at_start), t->most_files);
    t->pauses_until = is_complete && is_disk_short(t, f, now) ? 0 : now + TRIM_PAUSE_NS;
}
