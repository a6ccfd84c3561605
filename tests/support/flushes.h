/* tests/support/flushes.h - Checks that a change is flushed before anything relies on it.
 *
 * The arguments are shell patterns for the lines of call_log.h. tests/CMakeLists.txt names the tests that can use this,
 * and tests/mutation/flushes.txt the test of each flush. */
#ifndef TESTS_SUPPORT_FLUSHES_H
#define TESTS_SUPPORT_FLUSHES_H

#include "base/sys/file.h"
#include "tests/support/call_log.h"
#include "tests/support/unit.h"

/* Starts the log, or empties it. */
void flushes_watch(void);

/* A test that runs in an empty directory, whose name ends in "/top", and with an empty log. */
#define FLUSH_TEST(test) cmocka_unit_test_setup_teardown(test, flushes_set_up, flushes_tear_down)
int flushes_set_up(void **state);
int flushes_tear_down(void **state);

/* The absolute name of a file in that directory. */
struct path in_top(const char *name);

/* A `promise` follows a `change`, and a `flush` lies between each change and the next promise. A NULL `change`
 * stands for the start of the log, and a NULL `promise` for the present. */
void expect_flush(const char *change, const char *flush, const char *promise);

/* The first words of all lines are exactly these. */
void expect_verbs(const char *verbs);

/* The file DIR/NAME was flushed, then renamed to that name, and then its directory was flushed. Both patterns
 * match the end of a name. */
void expect_saved(const char *dir, const char *name);

#endif /* TESTS_SUPPORT_FLUSHES_H */
