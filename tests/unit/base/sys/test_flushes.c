/* What the functions for files promise is on the disk when they return. */
#include <errno.h>

#include "base/sys/state_file.h"
#include "tests/support/flushes.h"

TEST(test_a_file_is_on_disk_before_it_replaces_the_old_one)
{
    assert_int_equal(state_file_write(".", "a", slice_of_str("1")), 0);
    expect_flush("write */a.new", "flush */a.new", "rename * */a");
    expect_saved("top", "a");
}

TEST(test_a_removed_file_does_not_return)
{
    assert_int_equal(state_file_write(".", "a", slice_of_str("1")), 0);
    assert_int_equal(state_file_remove(".", "a"), 0);
    expect_flush("remove */a", "flush */top", NULL);
}

TEST(test_a_file_with_a_spare_is_saved_also_on_a_full_disk)
{
    assert_int_equal(state_file_write_with_spare("a", slice_of_str("1")), 0);
    expect_saved("top", "a");
    call_log_fail_next_write(ENOSPC);
    assert_int_equal(state_file_write_with_spare("a", slice_of_str("2")), 0);
    expect_flush("write */a.spare", "flush */a.spare", "rename */a.spare */a");
    expect_flush("rename */a.spare */a", "flush */top", NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FLUSH_TEST(test_a_file_is_on_disk_before_it_replaces_the_old_one),
        FLUSH_TEST(test_a_removed_file_does_not_return),
        FLUSH_TEST(test_a_file_with_a_spare_is_saved_also_on_a_full_disk),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
