/* node/daemon/api/http/past_events.h - Keeps the texts of the latest events in little memory.
 *
 * Events repeat the same labels, so batches of them are compressed to about a tenth. */
#ifndef NODE_DAEMON_API_HTTP_PAST_EVENTS_H
#define NODE_DAEMON_API_HTTP_PAST_EVENTS_H

#include "base/buf.h"
#include "base/fields/fields.h"
#include "node/daemon/api/api.h"

#define PAST_EVENTS_BATCH 32

/* All zero is an empty one. Events are numbered from 0, and both arrays are rings. */
struct past_events {
    uint64_t first, end;            /* the numbers of those that are kept */
    uint32_t lens[API_EVENTS_KEPT]; /* of their texts, each with its NUL */
    size_t len;                     /* the sum of those */
    struct bytes batches[API_EVENTS_KEPT / PAST_EVENTS_BATCH + 1]; /* complete ones, compressed */
    struct buf open; /* the texts of the last batch while it is incomplete */
};

/* Forgets the oldest ones if there are more than API_EVENTS_KEPT, or more than `len_max` bytes with two more for each.
 * Without memory it forgets this event, or its batch. */
void past_events_add(struct past_events *p, const char *text, size_t len_max);

/* Oldest first. Without memory it leaves batches out. */
void past_events_each(const struct past_events *p, void (*each)(void *arg, const char *text),
                      void *arg);

void past_events_deinit(struct past_events *p);

#endif /* NODE_DAEMON_API_HTTP_PAST_EVENTS_H */
