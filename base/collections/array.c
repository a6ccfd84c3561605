/* base/collections/array.c - Grows an array by doubling, so that appending takes constant time. */
#include "base/collections/array.h"

#include <errno.h>
#include <stdckdint.h>
#include <stdlib.h>
#include <string.h>

enum { CAP_MIN = 8 };

int array_reserve(void *items, size_t *cap, size_t count, size_t item_size)
{
    size_t more = MAX(MAX(count, 2 * *cap), (size_t)CAP_MIN), bytes;
    void *old, *moved;

    if (count <= *cap)
        return 0;
    memcpy(&old, items, sizeof(old)); /* `items` points to a pointer of another type */
    if (ckd_mul(&bytes, more, item_size) || (moved = realloc(old, bytes)) == NULL)
        return -ENOMEM;
    memcpy(items, &moved, sizeof(moved));
    *cap = more;
    return 0;
}
