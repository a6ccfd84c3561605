/* tests/support/skip.h - Skipping a test, always with the reason. */
#ifndef TESTS_SUPPORT_SKIP_H
#define TESTS_SUPPORT_SKIP_H

#include "tests/support/unit.h"

/* Prints "skipped: WHY" and ends the test. Takes a literal format, like printf. `./dev ci` fails
 * on every skip whose reason does not begin with "the kernel lacks ". */
#define SKIP(...)                               \
    do {                                        \
        print_message("skipped: " __VA_ARGS__); \
        print_message("\n");                    \
        skip();                                 \
    } while (0)

#endif /* TESTS_SUPPORT_SKIP_H */
