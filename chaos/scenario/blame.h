/* chaos/scenario/blame.h - Finds the step that has harmed a value, and the advice that fits.
 *
 * A list can show a loss many steps after its cause. So the blame goes by when the value was
 * acknowledged and last seen. */
#ifndef CHAOS_SCENARIO_BLAME_H
#define CHAOS_SCENARIO_BLAME_H

#include "chaos/scenario/record.h"

struct harm { /* of one value; all zero before the first */
    mono_ns called, acknowledged;
    mono_ns from, noticed; /* it was harmed between these */
    mono_ns run_began;     /* when the first of the values was written that were harmed in a row */
    bool keeps_older;      /* a value from before is still listed */
};

/* Moves on to the next harmed value, in the order of writing. `seen`: last; 0 = never. */
void harm_next(struct harm *h, mono_ns called, mono_ns acknowledged, mono_ns seen, mono_ns noticed);

/* Borrowed from `r`; NULL: no step had begun. */
const struct record_fault *harm_blame(const struct record *r, const struct harm *h);

/* The likely cause of a loss, and its remedy. `f` is the result of harm_blame(). */
const char *harm_advice(const struct record *r, const struct harm *h, const struct record_fault *f);

#endif /* CHAOS_SCENARIO_BLAME_H */
