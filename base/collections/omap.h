/* base/collections/omap.h - Implements an ordered map from byte strings to pointers.
 *
 * An AVL tree. Most keys of a large map are found in constant time, and no choice of keys makes an
 * operation slower than logarithmic. The map owns copies of the keys and borrows the values, which
 * are never NULL.
 * Order is memcmp order, a prefix first. Nodes stay where they are until their key is removed,
 * so a caller may keep one while others are added and removed.
 *
 *     for (const struct omap_node *n = omap_lower_bound(&m, prefix);
 *          n != NULL && omap_has_prefix(n, prefix); n = omap_next(n))
 *         use(omap_key(n), omap_value(n));
 */
#ifndef BASE_COLLECTIONS_OMAP_H
#define BASE_COLLECTIONS_OMAP_H

#include <stddef.h>

#include "base/attr.h"
#include "base/slice.h"

struct omap_node;
struct omap_shortcuts;

struct omap {
    struct omap_node *root;
    struct omap_shortcuts *shortcuts; /* NULL while the map is small */
    size_t count;
};

void omap_init(struct omap *m);   /* allocates nothing */
void omap_deinit(struct omap *m); /* frees keys and nodes; the values are the caller's */

/* Sets the value of a key, adding the key if needed.  -ENOMEM */
NODISCARD int omap_set(struct omap *m, struct slice key, void *value);

/* The value; NULL if there is none for this key. */
void *omap_get(const struct omap *m, struct slice key);

/* Removes the key and returns its value; NULL if there is none. */
void *omap_remove(struct omap *m, struct slice key);

/* Nodes borrow until their key is removed. NULL: there is none. */
const struct omap_node *omap_find(const struct omap *m, struct slice key);
const struct omap_node *omap_lower_bound(const struct omap *m, struct slice key); /* first >= key */
const struct omap_node *omap_first(const struct omap *m);
const struct omap_node *omap_next(const struct omap_node *n);

struct slice omap_key(const struct omap_node *n);
void *omap_value(const struct omap_node *n);
size_t omap_depth(const struct omap *m, struct slice key);      /* in the tree; the root has 1 */
bool omap_has_shortcut(const struct omap *m, struct slice key); /* it is found without the tree */
bool omap_has_prefix(const struct omap_node *n, struct slice prefix);

#endif /* BASE_COLLECTIONS_OMAP_H */
