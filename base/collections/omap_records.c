/* base/collections/omap_records.c - Allocates and frees the records of an ordered map. */
#include "base/collections/omap_records.h"

#include <stdlib.h>

#include "base/check.h"

void *omap_add_record(struct omap *m, struct slice key, size_t size)
{
    void *record = calloc(1, size);

    if (record != NULL && omap_set(m, key, record) == 0)
        return record;
    free(record);
    return NULL;
}

void *omap_open_record(struct omap *m, struct slice key, size_t size)
{
    void *record = omap_get(m, key);

    return record != NULL ? record : omap_add_record(m, key, size);
}

void omap_free_records(struct omap *m)
{
    for (const struct omap_node *n = omap_first(m); n != NULL; n = omap_next(n))
        free(omap_value(n));
    omap_deinit(m);
}

struct id omap_key_id(const struct omap_node *n)
{
    struct id id;
    int rc = id_parse(omap_key(n), &id);

    CHECK(rc == 0);
    return id;
}
