/* Blocks are chained newest first. Each is at least ARENA_BLOCK_MIN bytes, twice its
 * predecessor up to ARENA_BLOCK_MAX, or as large as one large request. */
#include "base/collections/arena.h"

#include <stdckdint.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define ARENA_ALIGN     alignof(max_align_t)
#define ARENA_BLOCK_MIN ((size_t)1024)
#define ARENA_BLOCK_MAX ((size_t)64 * 1024)

struct arena_block {
    struct arena_block *next;
    size_t len, cap; /* of bytes */
    alignas(max_align_t) uint8_t bytes[];
};

void arena_init(struct arena *a, size_t limit)
{
    *a = (struct arena){ .limit = limit };
}

void arena_deinit(struct arena *a)
{
    while (a->blocks != NULL) {
        struct arena_block *next = a->blocks->next;

        free(a->blocks);
        a->blocks = next;
    }
    arena_init(a, a->limit);
}

/* The rounded size of a request; false when it overflows. */
static bool request_len(size_t count, size_t size, size_t *out)
{
    size_t len;

    if (ckd_mul(&len, count, size) || ckd_add(&len, len, ARENA_ALIGN - 1))
        return false;
    *out = len / ARENA_ALIGN * ARENA_ALIGN;
    return true;
}

static struct arena_block *add_block(struct arena *a, size_t len)
{
    size_t cap = a->blocks == NULL ? ARENA_BLOCK_MIN : MIN(a->blocks->cap * 2, ARENA_BLOCK_MAX);
    struct arena_block *b;

    cap = MAX(cap, len);
    b = len > SIZE_MAX - sizeof(*b) ? NULL : malloc(sizeof(*b) + cap);
    if (b == NULL)
        return NULL;
    b->next = a->blocks;
    b->len = 0;
    b->cap = cap;
    a->blocks = b;
    return b;
}

void *arena_alloc(struct arena *a, size_t count, size_t size)
{
    struct arena_block *b = a->blocks;
    size_t len;
    void *p;

    if (!request_len(count, size, &len) || len > a->limit - a->used)
        return NULL;
    if (b == NULL || len > b->cap - b->len) {
        b = add_block(a, len);
        if (b == NULL)
            return NULL;
    }
    p = b->bytes + b->len;
    b->len += len;
    a->used += len;
    return memset(p, 0, len);
}
