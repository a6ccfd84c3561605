/* base/collections/omap_records.h - Helps with the two common uses of an ordered map: values that
 * are records from malloc(3) and belong to the map's owner, and keys that are ids. */
#ifndef BASE_COLLECTIONS_OMAP_RECORDS_H
#define BASE_COLLECTIONS_OMAP_RECORDS_H

#include "base/collections/omap.h"
#include "base/id.h"

/* Sets the key's value to a new, zeroed record and returns it. NULL: no memory, nothing changed. */
void *omap_add_record(struct omap *m, struct slice key, size_t size);

/* Returns the key's record, and adds one as above if there is none. */
void *omap_open_record(struct omap *m, struct slice key, size_t size);

/* Frees all records, and leaves an empty map. */
void omap_free_records(struct omap *m);

/* The node's key, which must be an id. */
struct id omap_key_id(const struct omap_node *n);

#endif /* BASE_COLLECTIONS_OMAP_RECORDS_H */
