/* Simulates the disk of a copy. Its requests take effect and end in any order. A write that has taken effect is still
 * only in the disk's cache, and a sync covers just the writes that had ended when it was submitted. */
#include <errno.h>
#include <string.h>

#include "base/check.h"
#include "chaos/sim/mirror/world.h"

int host_use_disk(struct host *h)
{
    h->good_calls -= h->good_calls > 1;
    return h->good_calls == 1 ? -EIO : 0;
}

/* A call that fails may have had its effect. */
static bool takes_effect(struct host *h, int err)
{
    return err == 0 || prng_chance(&h->world->random, 0.5);
}

/* Checksums are written back rarely, so that a missing sync of them shows. */
void host_write_back(struct host *h)
{
    uint64_t i = prng_below(&h->world->random, SECTORS);

    if (prng_chance(&h->world->random, 0.9))
        h->disk.files.image.sectors[i] = h->syncing.image.sectors[i] = h->cache.image.sectors[i];
    else
        h->disk.files.checksums.sectors[i] = h->syncing.checksums.sectors[i] =
            h->cache.checksums.sectors[i];
}

/* --- The effects of requests */

static int read_image(struct host *h, const struct disk_request *q)
{
    int err = 0;

    memcpy(q->data, &h->cache.image.sectors[q->offset / SECTOR_LEN], q->len);
    for (size_t i = 0; i < q->len / SECTOR_LEN; i++) {
        const enum damage damage = h->disk.damage[q->offset / SECTOR_LEN + i];

        q->data[i * SECTOR_LEN + 3] ^= damage == DAMAGE_NONE ? 0 : 0x40;
        err = damage >= DAMAGE_UNREADABLE ? -EIO : err;
    }
    if (err < 0)
        memset(q->data, 0x7e, q->len);
    return err;
}

/* Any intact zeros may be space that the file system has never stored. */
static int measure_unwritten(const struct host *h, struct disk_request *q)
{
    for (size_t i = q->offset / SECTOR_LEN; q->measures_unwritten && q->unwritten_len < q->len;
         i++) {
        if (h->disk.damage[i] != DAMAGE_NONE ||
            memcmp(&h->cache.image.sectors[i], (uint8_t[SECTOR_LEN]){ 0 }, SECTOR_LEN) != 0)
            break;
        q->unwritten_len += SECTOR_LEN;
    }
    return 0;
}

static int write_image(struct host *h, const struct disk_request *q)
{
    const size_t first = q->offset / SECTOR_LEN;
    const int err = host_use_disk(h);

    memcpy(&h->cache.image.sectors[first], q->data, q->len);
    if (q->is_durable && err == 0)
        memcpy(&h->disk.files.image.sectors[first], q->data, q->len);
    for (size_t i = first; i < first + q->len / SECTOR_LEN; i++)
        if (h->disk.damage[i] != DAMAGE_PERMANENT)
            h->disk.damage[i] = DAMAGE_NONE;
    return err;
}

static bool has_space(const struct host *h, const struct disk_request *q)
{
    for (size_t at = 0; at < q->len; at += SECTOR_LEN)
        if (!h->disk.has_space[(q->offset + at) / SECTOR_LEN])
            return false;
    return true;
}

static void set_space(struct host *h, const struct disk_request *q, bool has)
{
    for (size_t at = 0; at < q->len; at += SECTOR_LEN)
        h->disk.has_space[(q->offset + at) / SECTOR_LEN] = has;
}

static int allocate(struct host *h, const struct disk_request *q)
{
    if ((h->is_disk_full || h->is_cramped) && !has_space(h, q)) {
        h->world->refusals++;
        return -ENOSPC;
    }
    set_space(h, q, true);
    return host_use_disk(h);
}

static int write_or_punch(struct host *h, const struct disk_request *q)
{
    if (q->verb == VERB_PUNCH)
        set_space(h, q, false);
    else if (host_is_thin(h))
        world_demand(h->world, has_space(h, q),
                     "a write reaches a part of a thin image that has no space");
    return write_image(h, q);
}

static int sync_image(struct host *h, bool with_checksums)
{
    const int err = host_use_disk(h);

    if (err < 0)
        h->cache = h->disk.files;
    else if (with_checksums)
        h->disk.files = h->syncing;
    else
        h->disk.files.image = h->syncing.image;
    return err;
}

static int write_state(struct host *h, const struct replica_state *state)
{
    const int err = host_use_disk(h);

    if (takes_effect(h, err))
        h->disk.state = *state;
    return err;
}

static int write_bits(struct host *h, enum replica_bitmap which, size_t offset, struct slice bits)
{
    const int err = host_use_disk(h);

    for (size_t i = 0; i < bits.len; i++)
        if (takes_effect(h, err))
            h->disk.bitmaps[which][offset + i] = bits.ptr[i];
    return err;
}

static int perform(struct host *h, struct disk_request *q)
{
    switch (q->verb) {
    case VERB_READ:
        return q->data == NULL ? measure_unwritten(h, q) : read_image(h, q);
    case VERB_WRITE:
    case VERB_PUNCH:
        return write_or_punch(h, q);
    case VERB_ALLOCATE:
        return allocate(h, q);
    case VERB_SYNC:
        return sync_image(h, q->with_checksums);
    case VERB_SYNC_POINTS:
        return point_disk_end_sync(h, q->points);
    case VERB_SAVE_BITS:
        return write_bits(h, q->bitmap, q->offset, slice_of(q->data, q->len));
    case VERB_SAVE_STATE:
        return write_state(h, q->state);
    }
    return -EINVAL;
}

static void have_effect(struct host *h, struct open_request *o)
{
    if (!o->has_had_effect)
        o->result = perform(h, o->request);
    o->has_had_effect = true;
}

/* --- The queue */

static bool has_saved_bit(const struct host *h, enum replica_bitmap which, size_t extent)
{
    return (h->disk.bitmaps[which][extent / 8] >> (extent % 8) & 1) != 0;
}

/* Zeros may be written ahead of a log without changing anything. */
static void check_bits(struct host *h, const struct disk_request *q)
{
    for (size_t at = 0; at < q->len; at += SECTOR_LEN) {
        const size_t extent = (q->offset + at) / SECTOR_LEN / (SECTORS / EXTENTS);

        if (q->verb != VERB_PUNCH &&
            memcmp(q->data + at, (uint8_t[SECTOR_LEN]){ 0 }, SECTOR_LEN) == 0)
            continue;
        world_demand(h->world, has_saved_bit(h, BITMAP_DIRTY, extent),
                     "a write reaches the disk before its dirty bit");
        world_demand(h->world, h->epoch == 0 || has_saved_bit(h, BITMAP_MARKS, extent),
                     "a write reaches the holder's disk before its mark");
    }
}

static void submit(void *ctx, struct disk_request *q)
{
    struct host *h = ctx;

    CHECK(h->request_count < ARRAY_LEN(h->requests));
    h->requests[h->request_count++] = (struct open_request){ .request = q };
    if (q->verb == VERB_WRITE || q->verb == VERB_PUNCH)
        check_bits(h, q);
    else if (q->verb == VERB_SYNC)
        h->syncing = h->cache;
    else if (q->verb == VERB_SYNC_POINTS)
        point_disk_begin_sync(h, q->points);
}

static void end_request(struct host *h, size_t i)
{
    struct open_request o;

    have_effect(h, &h->requests[i]);
    o = h->requests[i];
    memmove(&h->requests[i], &h->requests[i + 1], (--h->request_count - i) * sizeof(o));
    replica_end_request(h->replica, o.request, o.result);
}

void host_advance_disk(struct host *h)
{
    struct prng *random = &h->world->random;

    if (h->is_stalled[STALL_DISK] || prng_below(random, 100) >= h->world->options.disk_pace)
        return;
    for (uint64_t n = prng_range(random, 1, 4); n > 0 && h->request_count > 0; n--) {
        const size_t i = prng_below(random, h->request_count);

        if (prng_chance(random, 0.3))
            have_effect(h, &h->requests[i]);
        else
            end_request(h, i);
    }
}

void host_finish_requests(struct host *h)
{
    while (h->request_count > 0)
        end_request(h, 0);
}

/* The process ends, and each of its requests may still reach the disk. */
void host_abandon_requests(struct host *h)
{
    for (; h->request_count > 0; h->request_count--)
        if (prng_chance(&h->world->random, 0.5))
            have_effect(h, &h->requests[h->request_count - 1]);
}

/* --- Calls that return at once, or wait */

static bool has_cached_checksums(void *ctx, UNUSED uint64_t offset, UNUSED size_t len)
{
    struct host *h = ctx;

    return prng_below(&h->world->random, 100) >= h->world->options.cold;
}

static int read_checksums(void *ctx, uint64_t offset, uint8_t *out, size_t len)
{
    struct host *h = ctx;

    memcpy(out, &h->cache.checksums.sectors[offset / REPLICA_CHECKSUM_LEN], len);
    return host_use_disk(h);
}

static int write_checksums(void *ctx, uint64_t offset, struct slice checksums)
{
    struct host *h = ctx;

    memcpy(&h->cache.checksums.sectors[offset / REPLICA_CHECKSUM_LEN], checksums.ptr,
           checksums.len);
    return host_use_disk(h);
}

static int save_checksums(void *ctx)
{
    struct host *h = ctx;
    int err = host_use_disk(h);

    if (takes_effect(h, err))
        h->disk.files.checksums = h->syncing.checksums = h->cache.checksums;
    return err;
}

static void await_saves(struct host *h)
{
    for (struct open_request *o = h->requests; o < h->requests + h->request_count; o++)
        if (o->request->verb == VERB_SAVE_BITS || o->request->verb == VERB_SAVE_STATE)
            have_effect(h, o);
}

static int save_state(void *ctx, const struct replica_state *state)
{
    await_saves(ctx);
    return write_state(ctx, state);
}

static int save_bits(void *ctx, enum replica_bitmap which, size_t offset, struct slice bits)
{
    await_saves(ctx);
    return write_bits(ctx, which, offset, bits);
}

static void keep(void *ctx, UNUSED uint64_t offset, UNUSED struct slice data)
{
    struct host *h = ctx;

    h->kept_count++;
}

void disk_fill_io(struct replica_io *io)
{
    io->submit = submit;
    io->has_cached_checksums = has_cached_checksums;
    io->read_checksums = read_checksums;
    io->write_checksums = write_checksums;
    io->save_checksums = save_checksums;
    io->save_state = save_state;
    io->save_bits = save_bits;
    io->keep = keep;
}
