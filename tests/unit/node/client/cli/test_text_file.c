/* Text as people save it, and text that may come from anywhere. */
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/spec/text_file.h"
#include "tests/support/unit.h"

#define BYTES(literal) slice_of((literal), sizeof(literal) - 1)

TEST(test_files_in_every_usual_encoding_become_utf8)
{
    const struct {
        const char *what;
        struct slice bytes;
        enum text_encoding encoding;
        const char *expected; /* NULL: malformed */
    } rows[] = {
        { "UTF-8", BYTES("A=\xc3\xbc"), TEXT_UTF8, "A=\xc3\xbc" },
        { "with a mark",
          BYTES("\xef\xbb\xbf"
                "A=1"),
          TEXT_UTF8, "A=1" },
        { "UTF-16 of PowerShell",
          BYTES("\xff\xfe"
                "A\0=\0\xfc\0\xac\x20"),
          TEXT_UTF16, "A=\xc3\xbc\xe2\x82\xac" },
        { "big-endian", BYTES("\xfe\xff\0A\0="), TEXT_UTF16, "A=" },
        { "without a mark", BYTES("A\0=\0"), TEXT_UTF16, "A=" },
        { "a pair of surrogates", BYTES("\xff\xfe\x3d\xd8\x00\xde"), TEXT_UTF16,
          "\xf0\x9f\x98\x80" },
        { "half a pair", BYTES("\xff\xfe\x3d\xd8"), TEXT_UTF16, NULL },
        { "Windows-1252", BYTES("A=\xfc\x80"), TEXT_WINDOWS_1252, "A=\xc3\xbc\xe2\x82\xac" },
        { "nothing", BYTES(""), TEXT_UTF8, "" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        enum text_encoding encoding = TEXT_UTF8;
        struct buf out;
        int rc;

        buf_init(&out, 64);
        rc = text_decode(rows[i].bytes, &out, &encoding);
        if (rc != (rows[i].expected == NULL ? ERR_MALFORMED : 0) || encoding != rows[i].encoding ||
            (rc == 0 && strcmp((const char *)out.ptr, rows[i].expected) != 0))
            fail_msg("%s: %d, encoding %d", rows[i].what, rc, (int)encoding);
        buf_deinit(&out);
    }
}

TEST(test_control_characters_do_not_reach_the_terminal)
{
    static const char text[] = "a\x1b[2J\n\xc2\x9b\xc3\xbc\x7f",
                      shown[] = "a\\x1b[2J\\n\\u009b\xc3\xbc\\x7f";
    char *out = NULL;
    size_t len = 0;
    FILE *f = open_memstream(&out, &len);

    assert_non_null(f);
    printable_put(text, f);
    assert_int_equal(fclose(f), 0);
    assert_string_equal(out, shown);
    assert_int_equal(printable_width(text), strlen(shown) - 1); /* one has two bytes */
    free(out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_files_in_every_usual_encoding_become_utf8),
        cmocka_unit_test(test_control_characters_do_not_reach_the_terminal),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
