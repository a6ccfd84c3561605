/* chaos/sim/cluster/memory.c - Small blocks from free lists, one per size.
 *
 * A run allocates millions of them in one thread, and merging and splitting them in the C library
 * is a large part of its time. Large blocks, and those that libraries allocate, stay the C library's.
 * Builds with sanitizers leave this file out. */
#include <stdckdint.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>

#include "base/check.h"
#include "base/units.h"

#define UNIT      alignof(max_align_t)
#define SMALL_MAX (4 * KIB)
#define POOL_LEN  (8 * GIB) /* address space; 500 computers use much of it */

struct block {
    struct block *next; /* in its free list; itself while it is in use */
    size_t units;
    alignas(max_align_t) uint8_t bytes[];
};

static uint8_t *pool;
static size_t pool_used;
static struct block *free_lists[SMALL_MAX / UNIT + 1];

void *__real_malloc(size_t len);
void *__real_calloc(size_t count, size_t size);
void *__real_realloc(void *p, size_t len);
void __real_free(void *p);
void *__wrap_malloc(size_t len);
void *__wrap_calloc(size_t count, size_t size);
void *__wrap_realloc(void *p, size_t len);
void __wrap_free(void *p);

/* NULL: it is the C library's. */
static struct block *block_of(void *p)
{
    struct block *b;

    if ((uintptr_t)p - (uintptr_t)pool >= pool_used)
        return NULL;
    b = (struct block *)p - 1;
    CHECK(b->next == b); /* neither freed twice, nor overwritten from the block before */
    return b;
}

static bool has_room(size_t len)
{
    if (pool == NULL) {
        pool = mmap(NULL, POOL_LEN, PROT_READ | PROT_WRITE,
                    /* cppcheck-suppress invalidFunctionArg ; an anonymous mapping has no file */
                    MAP_PRIVATE | MAP_NORESERVE | MAP_ANONYMOUS, -1, 0);
        CHECK(pool != MAP_FAILED);
        (void)madvise(pool, POOL_LEN, MADV_HUGEPAGE); /* small pages are only slower */
    }
    return len < POOL_LEN - pool_used;
}

void *__wrap_malloc(size_t len)
{
    size_t units = (len + UNIT - 1) / UNIT;
    struct block *b;

    if (len > SMALL_MAX)
        return __real_malloc(len);
    b = free_lists[units];
    if (b != NULL) {
        free_lists[units] = b->next;
    } else if (has_room(sizeof(*b) + units * UNIT)) {
        b = (void *)(pool + pool_used);
        b->units = units;
        pool_used += sizeof(*b) + units * UNIT;
    } else {
        return __real_malloc(len);
    }
    b->next = b;
    return b->bytes;
}

void __wrap_free(void *p)
{
    struct block *b = block_of(p);

    if (b != NULL) {
        if (b->units > 0)
            memset(b->bytes, 0xdd, UNIT); /* so that a later use shows */
        b->next = free_lists[b->units];
        free_lists[b->units] = b;
    } else if (p != NULL) {
        __real_free(p);
    }
}

void *__wrap_calloc(size_t count, size_t size)
{
    size_t len;
    void *p;

    if (ckd_mul(&len, count, size) || len > SMALL_MAX)
        return __real_calloc(count, size);
    p = __wrap_malloc(len);
    return p == NULL ? NULL : memset(p, 0, len);
}

void *__wrap_realloc(void *p, size_t len)
{
    const struct block *b = block_of(p);
    void *moved;

    if (b == NULL)
        return p == NULL ? __wrap_malloc(len) : __real_realloc(p, len);
    if (len <= b->units * UNIT)
        return p;
    moved = __wrap_malloc(len);
    if (moved != NULL) {
        memcpy(moved, p, b->units * UNIT);
        __wrap_free(p);
    }
    return moved;
}
