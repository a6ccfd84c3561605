/* Mends values that a node's report may carry, but that a plan cannot use. */
#include "node/manager/reconcile/report_bounds.h"

#define TIME_MAX     (INT64_C(180) * 365 * 24 * 3600 * 1000000000) /* about the year 2150 */
#define ADDR_LEN_MAX 64                                            /* as in manager_status */

static void drop_long(struct str_list *addrs)
{
    size_t kept = 0;

    for (size_t i = 0; i < addrs->count; i++) {
        if (strlen(addrs->items[i]) <= ADDR_LEN_MAX)
            addrs->items[kept++] = addrs->items[i];
        else
            str_clear(&addrs->items[i]);
    }
    addrs->count = kept;
}

void report_bound(struct report *r)
{
    for (size_t i = 0; i < r->tasks.count; i++) {
        wall_ns *time = &r->tasks.items[i].status.timestamp;

        *time = MIN(MAX(*time, 0), TIME_MAX);
    }
    if (r->description != NULL) {
        drop_long(&r->description->link_addrs);
        drop_long(&r->description->data_addrs);
    }
}
