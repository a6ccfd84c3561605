/* Allocates the buffers for a replica's pending disk reads and writes.
 *
 * Each buffer takes the lowest free range of its pool. A light load therefore touches only a few
 * pages, and the rest of the pool needs no physical memory. While no buffer is allocated, the pages
 * may be returned to the operating system, after which they read as zeros. */
#include <string.h>

#include "base/check.h"
#include "mirror/protocol/impl.h"

#define RELEASE_EVERY_NS (5 * NS_PER_S)

static size_t pool_sectors(const struct replica_config *cfg, enum pool_name pool)
{
    /* The background pool holds COMPARE_WINDOW extents for each connection's comparison, plus four more: one for
     * computing checksums, and three as room for small reads. */
    const size_t background =
        (LINK_COUNT * COMPARE_WINDOW + 4) * cfg->extent_blocks * cfg->block_sectors;

    return pool == POOL_BACKGROUND ? background : cfg->queue_len / cfg->sector_len;
}

static size_t all_sectors(const struct replica_config *cfg)
{
    size_t sectors = 0;

    for (enum pool_name pool = 0; pool < POOL_COUNT; pool++)
        sectors += pool_sectors(cfg, pool);
    return sectors;
}

size_t buffers_memory_len(const struct replica_config *cfg)
{
    return all_sectors(cfg) * (sizeof(struct buffer) + 1 + cfg->sector_len) + cfg->sector_len;
}

void buffers_init(struct replica *r, uint8_t *memory)
{
    const size_t sector_len = r->cfg.sector_len;
    struct buffer *buffers = (void *)memory;
    uint8_t *is_used = (uint8_t *)(buffers + all_sectors(&r->cfg));
    uint8_t *data = is_used + all_sectors(&r->cfg);

    data += sector_len - (uintptr_t)data % sector_len;
    r->queue.memory = slice_of(memory, buffers_memory_len(&r->cfg));
    for (enum pool_name pool = 0; pool < POOL_COUNT; pool++) {
        const size_t sectors = pool_sectors(&r->cfg, pool);

        r->queue.pools[pool] = (struct pool){ sectors, is_used, buffers, data };
        is_used += sectors;
        buffers += sectors;
        data += sectors * sector_len;
    }
}

void buffers_step(struct replica *r)
{
    struct queue *q = &r->queue;

    if (!q->has_used_memory || q->buffer_count > 0 || r->now < q->release_at)
        return;
    if (r->cfg.io->release != NULL)
        r->cfg.io->release(r->cfg.ctx, q->memory);
    q->has_used_memory = false;
    q->release_at = r->now + RELEASE_EVERY_NS;
}

/* Finds `count` consecutive free sectors in the pool. Returns the index of the first one, or
 * SIZE_MAX if there is no such range. */
static size_t find_room(const struct pool *p, size_t count)
{
    const uint8_t *const end = p->is_used + p->sectors;

    for (const uint8_t *at = p->is_used; at < end;) {
        const uint8_t *first = memchr(at, 0, (size_t)(end - at));

        if (first == NULL || (size_t)(end - first) < count)
            break;
        at = memchr(first, 1, count);
        if (at == NULL)
            return (size_t)(first - p->is_used);
    }
    return SIZE_MAX;
}

static size_t sectors_for(const struct replica *r, size_t len)
{
    return MAX((len + r->cfg.sector_len - 1) / r->cfg.sector_len, 1u);
}

bool pool_has_room(const struct replica *r, enum pool_name pool, size_t len)
{
    return find_room(&r->queue.pools[pool], sectors_for(r, len)) != SIZE_MAX;
}

struct buffer *buffer_new(struct replica *r, enum pool_name pool, size_t len)
{
    const struct pool *p = &r->queue.pools[pool];
    const size_t sectors = sectors_for(r, len), first = find_room(p, sectors);

    if (first == SIZE_MAX)
        return NULL;
    memset(p->is_used + first, 1, sectors);
    p->buffers[first] = (struct buffer){ .pool = pool,
                                         .data = p->data + first * r->cfg.sector_len,
                                         .sectors = sectors };
    list_init(&p->buffers[first].link);
    r->queue.buffer_count++;
    r->queue.has_used_memory = true;
    return &p->buffers[first];
}

void buffer_free(struct replica *r, struct buffer *b)
{
    const struct pool *p = &r->queue.pools[b->pool];

    DCHECK(!b->operation.is_running && p->is_used[b - p->buffers] == 1);
    list_remove(&b->link);
    memset(p->is_used + (b - p->buffers), 0, b->sectors);
    r->queue.buffer_count--;
}

bool buffer_absorb(struct replica *r, struct buffer *b, const struct buffer *next)
{
    if (next->pool != b->pool || next != b + b->sectors)
        return false;
    b->sectors += next->sectors;
    r->queue.buffer_count--;
    return true;
}
