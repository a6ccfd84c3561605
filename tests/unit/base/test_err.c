/* Error numbers: every code has a text, and no two codes share a number. */
#include "base/err.h"

#include <errno.h>
#include <uv.h>

#include "tests/support/unit.h"

TEST(test_every_code_has_its_own_text)
{
    static const struct {
        int number;
        const char *name, *text;
    } codes[] = {
#define ERR_ROW(name, number, text) { number, #name, text },
        ERR_LIST(ERR_ROW)
#undef ERR_ROW
    };

    for (size_t i = 0; i < ARRAY_LEN(codes); i++) {
        assert_true(codes[i].number <= -20000);
        assert_string_equal(err_text(codes[i].number), codes[i].text);
        assert_string_equal(err_name(codes[i].number), codes[i].name);
        for (size_t j = 0; j < i; j++)
            assert_int_not_equal(codes[i].number, codes[j].number);
    }
}

TEST(test_system_and_unknown_codes_have_a_text)
{
    assert_string_equal(err_text(-2), strerror(2));
    assert_string_equal(err_name(-ENOENT), "ENOENT");
    assert_string_equal(err_name(-3999), "ERRNO");
    assert_string_equal(err_text(-30000), "unknown error");
    assert_string_equal(err_text(0), "success");
}

TEST(test_a_failed_lookup_of_a_name_has_a_text)
{
    assert_string_equal(err_text(UV_EAI_AGAIN), "no name server answers");
    assert_string_equal(err_text(UV_EAI_NONAME), "no such host");
    assert_string_equal(err_text(UV_EAI_NODATA), "no such host");
    assert_string_equal(err_text(UV_EAI_ADDRFAMILY), "the host name cannot be resolved");
    assert_string_equal(err_text(UV_EAI_PROTOCOL), "the host name cannot be resolved");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_code_has_its_own_text),
        cmocka_unit_test(test_a_failed_lookup_of_a_name_has_a_text),
        cmocka_unit_test(test_system_and_unknown_codes_have_a_text),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
