/* base/invariant.h - Helps to write the function that checks a state machine's invariants after a step.
 *
 *     static void check_invariants(const struct door *d)
 *     {
 *         if (!DCHECK_IS_ON)
 *             return;
 *         CHECK(IMPLIES(d->is_locked, d->is_closed));
 *     }
 *
 * Every build compiles such a function, and release builds drop its body. The function must change
 * nothing, or tests would run another program than users do. */
#ifndef BASE_INVARIANT_H
#define BASE_INVARIANT_H

#include "base/check.h"

#ifdef SHOAL_DCHECK
#define DCHECK_IS_ON 1
#else
#define DCHECK_IS_ON 0
#endif

#define IMPLIES(condition, consequence) (!(condition) || (consequence))

#endif /* BASE_INVARIANT_H */
