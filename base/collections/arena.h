/* base/collections/arena.h - Allocates memory that is freed all at once.
 *
 * For data that lives exactly as long as one message, one request or one plan:
 * allocate freely, free everything at the end. The byte limit bounds what a
 * hostile message can make the process allocate. */
#ifndef BASE_COLLECTIONS_ARENA_H
#define BASE_COLLECTIONS_ARENA_H

#include <stddef.h>

#include "base/attr.h"
#include "base/slice.h"

struct arena_block;

struct arena {
    struct arena_block *blocks; /* newest first; only the newest gets new items */
    size_t used;                /* bytes handed out, rounded up to their alignment */
    size_t limit;               /* used <= limit */
};

void arena_init(struct arena *a, size_t limit); /* allocates nothing */
void arena_deinit(struct arena *a);             /* frees; leaves an empty arena of the same limit */

/* Zeroed memory for `count` items of `size` bytes, aligned for any type; borrowed from the
 * arena until its end. NULL if the limit is reached or memory is exhausted.
 * For zero bytes it returns a valid pointer that must not be read. */
NODISCARD void *arena_alloc(struct arena *a, size_t count, size_t size);

#endif /* BASE_COLLECTIONS_ARENA_H */
