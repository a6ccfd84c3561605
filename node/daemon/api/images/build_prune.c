/* node/daemon/api/images/build_prune.c - Serves POST /build/prune. */
#include <stdio.h>

#include "node/daemon/api/images/query.h"
#include "node/daemon/api/json/list.h"
#include "runtime/build.h"

static void on_pruned(void *owner, int err, const char *message,
                      const struct build_record_list *records)
{
    json_t *ids = json_array();
    uint64_t freed = 0;

    for (size_t i = 0; i < records->count; i++) {
        list_json_add(&ids, json_string(records->items[i].id));
        freed += records->items[i].is_shared ? 0 : records->items[i].size;
    }
    reply_result_json(
        owner, err, message, MHD_HTTP_OK,
        json_pack("{s:o,s:I}", "CachesDeleted", ids, "SpaceReclaimed", (json_int_t)freed));
}

void handle_build_prune(struct request *r)
{
    static const char *const known[] = { "until",  "id",         "type",    "label",
                                         "label!", "unused-for", "parent",  "description",
                                         "inuse",  "shared",     "private", NULL };
    static const char *const limits[] = { "keep-storage", "reserved-space", "max-used-space" };
    struct runtime *rt = request_runtime(r);
    struct build_prune prune = { 0 };
    uint64_t limit;
    struct filters filters;

    if (rt == NULL)
        return;
    for (size_t i = 0; i < ARRAY_LEN(limits); i++) {
        if (!query_number(r, limits[i], &limit))
            return;
        prune.keep_bytes = MAX(prune.keep_bytes, limit);
    }
    if (!request_filters(r, &filters, known) || !prune_until(r, &filters, &prune.until))
        return;
    if (filters_has(&filters, "id"))
        (void)snprintf(prune.id, sizeof(prune.id), "%s", filters_value(&filters, "id", 0));
    if (filters_has(&filters, "type"))
        (void)snprintf(prune.type, sizeof(prune.type), "%s", filters_value(&filters, "type", 0));
    for (size_t i = 3; known[i] != NULL; i++)
        if (filters_has(&filters, known[i])) /* no record matches these */
            prune.keep_bytes = UINT64_MAX;
    filters_deinit(&filters);
    request_hold(r);
    runtime_build_cache(rt, &prune, on_pruned, r);
}
