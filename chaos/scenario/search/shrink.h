/* chaos/scenario/search/shrink.h - Reduces a chaos run that failed to a small scenario that still
 * fails.
 *
 * The run's faults become fixed lines. Then ever smaller groups of them are left out (Zeller and
 * Hildebrandt, "Simplifying and Isolating Failure-Inducing Input", 2002), and what remains is made
 * shorter and earlier. Commands stay: later lines may depend on them. */
#ifndef CHAOS_SCENARIO_SEARCH_SHRINK_H
#define CHAOS_SCENARIO_SEARCH_SHRINK_H

#include "base/buf.h"
#include "chaos/scenario/record.h"

/* Runs a scenario of so many faults. 1: it fails as the first run did; 0: it does not, or cannot be
 * read; an error ends the search. */
typedef int shrink_try(void *ctx, struct slice text, size_t faults);

/* `text` is what failed->scenario was read from. `out` gets the smallest text that has failed, also
 * after an error; it stays empty if none has.  -ENOMEM, ERR_TOO_LARGE, errors of `try` */
NODISCARD int scenario_shrink(struct slice text, const struct record *failed, shrink_try *try,
                              void *ctx, struct buf *out);

#endif /* CHAOS_SCENARIO_SEARCH_SHRINK_H */
