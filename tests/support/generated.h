/* Compares a file of the manual with what a test has made from a table. */
#ifndef TESTS_SUPPORT_GENERATED_H
#define TESTS_SUPPORT_GENERATED_H

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/slice.h"
#include "tests/support/unit.h"

/* `made` must be all that follows `mark` in the file; with "", the whole file. REWRITE=1 makes it so. */
static inline void assert_generated(const char *path, const char *mark, struct slice made)
{
    static char text[1024 * 1024];
    FILE *file = fopen(path, "r");
    const char *rest;

    assert_non_null(file);
    text[fread(text, 1, sizeof(text) - 1, file)] = '\0';
    assert_int_equal(fclose(file), 0);
    rest = strstr(text, mark);
    assert_non_null(rest);
    rest += strlen(mark);
    if (slice_equal(made, slice_of_str(rest)))
        return;
    if (getenv("REWRITE") == NULL) /* NOLINT(concurrency-mt-unsafe): there is one thread */
        fail_msg("%s differs from the table; run this test with REWRITE=1", path);
    file = fopen(path, "w");
    assert_non_null(file);
    assert_int_equal(fwrite(text, 1, (size_t)(rest - text), file), rest - text);
    assert_int_equal(fwrite(made.ptr, 1, made.len, file), made.len);
    assert_int_equal(fclose(file), 0);
}

#endif /* TESTS_SUPPORT_GENERATED_H */
