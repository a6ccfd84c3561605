/* A text is the same, however an editor has saved it, or it is refused with its line. */
#include "base/err.h"
#include "base/text/encoding.h"
#include "tests/support/unit.h"

#define BYTES(text) slice_of(text, sizeof(text) - 1)

static void assert_decoded(typeof(text_decode) *decode, struct slice saved, const char *text)
{
    struct errmsg why;
    struct buf out;

    buf_init(&out, 100);
    assert_int_equal(decode("f", saved, &out, &why), 0);
    assert_string_equal((const char *)out.ptr, text);
    assert_int_equal(out.len, strlen(text));
    buf_deinit(&out);
}

static void assert_refused(struct slice saved, const char *message)
{
    struct errmsg why;
    struct buf out;

    buf_init(&out, 100);
    assert_int_equal(text_decode("f", saved, &out, &why), ERR_MALFORMED);
    assert_memory_equal(why.text, message, strlen(message));
    buf_deinit(&out);
}

TEST(test_utf8_and_marked_utf16_become_utf8)
{
    assert_decoded(text_decode, BYTES(""), "");
    assert_decoded(text_decode, BYTES("k=\xc3\xbc"), "k=\xc3\xbc");
    assert_decoded(text_decode, BYTES("\xef\xbb\xbfk=1"), "k=1");
    assert_decoded(text_decode, BYTES("k=1\n\xef\xbb\xbfl=2\n"), "k=1\nl=2\n");
    assert_decoded(text_decode, BYTES("\xff\xfe"), "");
    assert_decoded(text_decode, BYTES("\xff\xfek\0=\0\xfc\0\xac\x20"), "k=\xc3\xbc\xe2\x82\xac");
    assert_decoded(text_decode, BYTES("\xfe\xff\0k\0="), "k=");
    assert_decoded(text_decode, BYTES("\xff\xfe\x3d\xd8\x00\xde"), "\xf0\x9f\x98\x80");
}

TEST(test_a_stray_byte_changes_no_other_text)
{
    assert_decoded(text_decode, BYTES("\xef\xbb\xbfk=\xc3\xbc\n# \xe4"), "k=\xc3\xbc\n# \xe4");
}

TEST(test_no_encoding_is_guessed)
{
    assert_refused(BYTES("k\0=\0"), "f:1: the line has a NUL character");
    assert_refused(BYTES("k\n\nl\0"), "f:3: the line has a NUL character");
    assert_refused(BYTES("\xff\xfe\0\0k\0\0\0"), "f:1: the line has a NUL character"); /* UTF-32 */
    assert_refused(BYTES("\xff\xfe\n\0\x3d\xd8k\0"), "f:2: the file begins as UTF-16");
    assert_refused(BYTES("\xff\xfek\0\n\0\n"), "f:2: the file begins as UTF-16");
}

TEST(test_a_stray_byte_is_refused_unless_its_line_is_a_comment)
{
    struct errmsg why;

    assert_int_equal(text_check_lines("f", "k=\xc3\xbc\n\n \t# \xe4\n#\xff", &why), 0);
    assert_int_equal(text_check_lines("f", "\n# \xe4\n\nk=#\xe4\n", &why), ERR_MALFORMED);
    assert_string_equal(why.text, "f:4: " TEXT_NOT_UTF8);
}

TEST(test_a_key_loses_what_editors_add)
{
    assert_decoded(text_decode_key, BYTES(""), "");
    assert_decoded(text_decode_key, BYTES("\xef\xbb\xbf\r\n key \r\n\r\n"), "key");
    assert_decoded(text_decode_key, BYTES("a b \t\r\n\nc\n"), "a b\n\nc");
    assert_decoded(text_decode_key, BYTES("\xff\xfek\0\xe4\0\r\0\n\0"), "k\xc3\xa4");
    assert_decoded(text_decode_key, BYTES("\xfe\xff\0k\0\n"), "k");
    assert_decoded(text_decode_key, BYTES("\x81\xe4\x90\n"), "\x81\xe4\x90");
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
        cmocka_unit_test(test_utf8_and_marked_utf16_become_utf8),
        cmocka_unit_test(test_a_stray_byte_changes_no_other_text),
        cmocka_unit_test(test_no_encoding_is_guessed),
        cmocka_unit_test(test_a_stray_byte_is_refused_unless_its_line_is_a_comment),
        cmocka_unit_test(test_a_key_loses_what_editors_add),
        cmocka_unit_test(test_a_line_ends_with_a_whole_character),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
