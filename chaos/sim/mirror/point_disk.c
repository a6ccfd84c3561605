/* Simulates the files of a copy's points. A loss of power keeps or loses each unsynced name and header
 * by itself, and leaves any part of the unsynced records, perhaps with a hole. */
#include <errno.h>
#include <string.h>

#include "chaos/sim/mirror/world.h"

#define EACH_INODE(h, f)                           \
    for (struct point_inode *f = (h)->disk.points; \
         f < (h)->disk.points + ARRAY_LEN((h)->disk.points); f++)

static struct point_inode *find(struct host *h, uint64_t number)
{
    EACH_INODE(h, f)
    {
        if (f->name == number + 1)
            return f;
    }
    return NULL;
}

static int list_files(void *host, int (*each)(void *arg, uint64_t number), void *arg)
{
    struct host *h = host;
    int rc = 0;

    EACH_INODE(h, f)
    {
        if (rc == 0 && f->name != 0)
            rc = each(arg, f->name - 1);
    }
    return rc;
}

static int read_file(void *host, uint64_t number, uint64_t offset, uint8_t *out, size_t len)
{
    const struct point_inode *f = find(host, number);

    if (f == NULL)
        return -ENOENT;
    len = offset >= f->len ? 0 : MIN(len, f->len - offset);
    if (len > 0)
        memcpy(out, f->bytes + offset, len);
    return (int)len;
}

/* A record that replaces padding is no safer than one that is appended. */
static void forget_durability(struct host *h, struct point_inode *f, size_t from)
{
    f->durable_len = MIN(f->durable_len, from);
    for (size_t i = 0; i < ARRAY_LEN(h->syncing_points); i++) {
        struct synced_inode *s = &h->syncing_points[i][f - h->disk.points];

        s->len = MIN(s->len, from);
    }
}

/* A full disk takes a part of a record. */
static int write_file(void *host, uint64_t number, uint64_t offset, struct slice bytes)
{
    struct host *h = host;
    struct point_inode *f = find(h, number);
    size_t len = bytes.len;

    if (f == NULL)
        return -ENOENT;
    if (offset + len > POINT_FILE_LEN || (h->is_disk_full && offset + len > f->len))
        len = offset == 0 ? 0 : MIN(len / 2, POINT_FILE_LEN - offset);
    memcpy(f->bytes + offset, bytes.ptr, len);
    if (offset > 0)
        forget_durability(h, f, offset);
    f->len = MAX(f->len, offset + len);
    return len == bytes.len ? 0 : -ENOSPC;
}

static int resize_file(void *host, uint64_t number, uint64_t len)
{
    struct host *h = host;
    struct point_inode *file = find(h, number);

    EACH_INODE(h, f)
    {
        if (file != NULL || f->name != 0 || f->durable_name != 0 ||
            h->syncing_points[0][f - h->disk.points].name != 0 ||
            h->syncing_points[1][f - h->disk.points].name != 0)
            continue;
        file = f;
        file->name = number + 1;
        memset(file->durable_header, 0, sizeof(file->durable_header));
    }
    if (file == NULL)
        return -ENOSPC;
    memset(file->bytes + len, 0, POINT_FILE_LEN - len); /* a later write may leave a hole */
    file->len = len;
    file->durable_len = MIN(file->durable_len, len);
    return 0;
}

static int remove_file(void *host, uint64_t number)
{
    struct point_inode *f = find(host, number);

    if (f != NULL)
        f->name = 0;
    return 0;
}

/* --- Syncs */

static void note_sync(struct host *h, struct point_sync which, struct synced_inode *out)
{
    h->world->points_syncs++;
    EACH_INODE(h, f)
    {
        *out = (struct synced_inode){ .sync = h->world->points_syncs,
                                      .name = f->name,
                                      .len = f->len,
                                      .has_content =
                                          f->name > which.first && f->name <= which.last + 1,
                                      .has_name = which.with_names };
        memcpy(out++->header, f->bytes, POINT_HEADER_LEN);
    }
}

static int apply_sync(struct host *h, const struct synced_inode *synced)
{
    const int err = host_use_disk(h);

    EACH_INODE(h, f)
    {
        const struct synced_inode *s = synced++;

        /* A sync that has begun earlier must not bring back what a later one has replaced. */
        if (err == 0 && s->has_name && s->sync > f->name_sync) {
            f->durable_name = s->name;
            f->name_sync = s->sync;
        }
        if (err < 0 || !s->has_content || s->sync < f->content_sync)
            continue;
        f->content_sync = s->sync;
        f->durable_len = MAX(f->durable_len, MIN(s->len, f->len));
        memcpy(f->durable_header, s->header, POINT_HEADER_LEN);
    }
    return err;
}

static struct synced_inode *running_sync(struct host *h, struct point_sync which)
{
    return h->syncing_points[which.is_background];
}

void point_disk_begin_sync(struct host *h, struct point_sync which)
{
    note_sync(h, which, running_sync(h, which));
}

int point_disk_end_sync(struct host *h, struct point_sync which)
{
    const int err = apply_sync(h, running_sync(h, which));

    h->world->thinnings += which.is_background;
    memset(running_sync(h, which), 0, sizeof(h->syncing_points[0]));
    return err;
}

static int sync_files(void *host, struct point_sync which)
{
    struct host *h = host;
    struct synced_inode synced[ARRAY_LEN(h->disk.points)];

    note_sync(h, which, synced);
    return apply_sync(h, synced);
}

const struct point_io point_disk_io = { .list = list_files,
                                        .read = read_file,
                                        .write = write_file,
                                        .resize = resize_file,
                                        .remove = remove_file,
                                        .sync = sync_files };

/* --- A loss of power */

static void lose_content(struct prng *random, struct point_inode *f)
{
    const size_t first = MAX(f->durable_len, (size_t)POINT_HEADER_LEN);

    if (prng_chance(random, 0.5))
        memcpy(f->bytes, f->durable_header, POINT_HEADER_LEN);
    if (prng_chance(random, 0.7))
        f->len = prng_range(random, f->durable_len, f->len);
    if (f->len > first && prng_chance(random, 0.3))
        f->bytes[prng_range(random, first, f->len - 1)] ^= 0x55;
    f->durable_len = f->len;
    memcpy(f->durable_header, f->bytes, POINT_HEADER_LEN);
}

void point_disk_lose_power(struct host *h)
{
    const uint64_t keeps = prng_below(&h->world->random, UINT64_MAX);

    EACH_INODE(h, f)
    {
        const uint64_t name = f->name != 0 ? f->name : f->durable_name;

        if ((keeps >> (name % 63) & 1) == 0)
            f->name = f->durable_name;
        f->durable_name = f->name;
        if (f->name != 0)
            lose_content(&h->world->random, f);
    }
    EACH_INODE(h, f)
    {
        if (f->name != 0 && find(h, f->name - 1) != f) /* a number that was used again */
            f->name = f->durable_name = 0;
    }
}
