/* node/manager/plan/timers.h - A set of timers keeps at most one time for each id, the earliest first. Zeros
 * are an empty set. */
#ifndef NODE_MANAGER_PLAN_TIMERS_H
#define NODE_MANAGER_PLAN_TIMERS_H

#include "base/collections/heap.h"
#include "base/collections/omap.h"
#include "base/id.h"
#include "base/units.h"

struct timers {
    struct omap by_id; /* -> struct timer *, owned */
    struct heap by_time;
};

void timers_clear(struct timers *t);

/* Replaces the id's time.  -ENOMEM: nothing has changed */
NODISCARD int timers_set(struct timers *t, const struct id *id, mono_ns at);
void timers_cancel(struct timers *t, const struct id *id);
bool timers_has(const struct timers *t, const struct id *id);

mono_ns timers_next(const struct timers *t); /* MONO_NEVER: none */

/* The earliest, if its time has come. It stays until it is set again or cancelled. */
bool timers_due(const struct timers *t, mono_ns now, struct id *out);

#endif /* NODE_MANAGER_PLAN_TIMERS_H */
