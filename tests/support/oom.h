/* tests/support/oom.h - Allocations that fail on purpose.
 *
 * Linked into every unit test: malloc, calloc and realloc called by our code behave as usual
 * until oom_fail_at() is called. The usual test of a function that allocates:
 *
 *     unsigned n = 0;
 *     do {
 *         oom_fail_at(++n);
 *         rc = thing_new(&thing);
 *         ... on failure: rc == -ENOMEM and nothing changed
 *     } while (oom_has_failed());
 *
 * It ends when the call succeeds with fewer than n allocations. The sanitizers see the leaks. */
#ifndef TESTS_SUPPORT_OOM_H
#define TESTS_SUPPORT_OOM_H

void oom_fail_at(unsigned n); /* the n-th next allocation of this thread fails, once; 0 = none */
bool oom_has_failed(void);    /* whether it has failed; also cancels oom_fail_at() */

/* The allocations of this thread so far: a measure of work that no busy machine changes. */
unsigned long oom_allocations(void);

#endif /* TESTS_SUPPORT_OOM_H */
