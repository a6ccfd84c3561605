/* base/unconst.h - Provides the one way to drop `const` from a pointer. */
#ifndef BASE_UNCONST_H
#define BASE_UNCONST_H

#include <stdint.h>

/* For interfaces that only read but lack the `const`, and for owners that free an object which they
 * hand out as `const`. */
static inline void *unconst(const void *p)
{
    return (void *)(uintptr_t)p;
}

#endif /* BASE_UNCONST_H */
