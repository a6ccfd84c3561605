/* A key is the same, however an editor has saved it. */
#include "base/text/encoding.h"
#include "tests/support/unit.h"

#define BYTES(text) slice_of(text, sizeof(text) - 1)

static void assert_key(struct slice saved, struct slice key, int is_wide)
{
    struct buf out;

    buf_init(&out, 100);
    assert_int_equal(text_decode_key(saved, &out), is_wide);
    assert_true(slice_equal(buf_slice(&out), key));
    buf_deinit(&out);
}

TEST(test_a_key_loses_what_editors_add)
{
    assert_key(BYTES(""), BYTES(""), 0);
    assert_key(BYTES("\xef\xbb\xbf\r\n key \r\n\r\n"), BYTES("key"), 0);
    assert_key(BYTES("a b \t\r\n\nc\n"), BYTES("a b\n\nc"), 0);
    assert_key(BYTES("\xff\xfek\0\xe4\0\r\0\n\0"), BYTES("k\xc3\xa4"), 1);
    assert_key(BYTES("\xfe\xff\0k\0\n"), BYTES("k"), 1);
    assert_key(BYTES("k\0y\0"), BYTES("ky"), 1);
}

TEST(test_bytes_that_are_no_text_stay)
{
    assert_key(BYTES("\x81\xe4\0\x90"), BYTES("\x81\xe4\0\x90"), 0);
    assert_key(BYTES("k\0\0\xdc"), BYTES("k\0\0\xdc"), 0);
}

TEST(test_a_line_ends_with_a_whole_character)
{
    assert_false(text_ends_line(BYTES("")));
    assert_true(text_ends_line(BYTES("key\n")));
    assert_false(text_ends_line(BYTES("\xff\xfek\0\n")));
    assert_true(text_ends_line(BYTES("\xff\xfek\0\n\0")));
    assert_true(text_ends_line(BYTES("\xfe\xff\0k\0\n")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_key_loses_what_editors_add),
        cmocka_unit_test(test_bytes_that_are_no_text_stay),
        cmocka_unit_test(test_a_line_ends_with_a_whole_character),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
