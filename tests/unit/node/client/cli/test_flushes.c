/* An import flushes its sources while the project runs, and its copies before the stack uses them. */
#include <stdlib.h>

#include "node/client/stack/import/files.h"
#include "tests/support/flushes.h"

static void expect_synced(const char *arguments)
{
    char text[64] = "";

    IGNORE(file_read_text("sync.log", text, sizeof(text))); /* it stays empty */
    assert_string_equal(text, arguments);
}

TEST(test_an_import_runs_sync_for_both_sides)
{
    json_auto_t *copies = json_pack("[{ssss}]", "From", "from", "To", "to");
    time_t round = 0;

    assert_int_equal(file_write("sync", slice_of_str("#!/bin/sh\necho \"$@\" >\"$0.log\"\n"), 0700),
                     0);
    assert_int_equal(setenv("PATH", path_of("%.100s:/usr/bin:/bin", in_top("").text).text, 1), 0);
    assert_int_equal(dir_make("from", 0700), 0);
    assert_int_equal(dir_make("to", 0700), 0);
    assert_true(import_files_measure(copies, "."));
    assert_true(import_files_copy(copies, NULL, /*is_stopped=*/false, &round));
    expect_synced("-f from\n");
    assert_true(import_files_flush(copies));
    expect_synced("-f to\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FLUSH_TEST(test_an_import_runs_sync_for_both_sides),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
