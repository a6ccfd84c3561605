/* base/collections/array.h - Makes room in an array that its owner keeps as pointer and capacity. */
#ifndef BASE_COLLECTIONS_ARRAY_H
#define BASE_COLLECTIONS_ARRAY_H

#include <stddef.h>

#include "base/attr.h"

/* Makes `items` hold at least `count` elements, and updates `cap`, a size_t. The capacity at least
 * doubles, so the elements may move; new ones are not initialised. The owner bounds `count`, and
 * frees `items` with free(3).  -ENOMEM: nothing has changed */
#define ARRAY_RESERVE(items, cap, count) array_reserve(&(items), &(cap), count, sizeof(*(items)))
NODISCARD int array_reserve(void *items, size_t *cap, size_t count, size_t item_size);

#endif /* BASE_COLLECTIONS_ARRAY_H */
