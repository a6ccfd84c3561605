/* Options from a file. */
#include <stdio.h>

#include "base/buf.h"
#include "base/err.h"
#include "node/shared/options/config.h"
#include "tests/support/unit.h"

static const struct option_def defs[] = {
    { .name = "state-dir", .placeholder = "DIR" },
    { .name = "device", .kind = OPTION_LIST, .placeholder = "PATH" },
    { .name = "fast", .kind = OPTION_FLAG },
    OPTIONS_END,
};

static void on_refused(void *out, unsigned line, const char *why)
{
    buf_putf(out, "%u: %s|", line, why);
}

/* The errors, then the settings. */
static const char *result_of(struct slice text)
{
    static struct config c;
    static char result[1024];
    struct buf out;
    int rc;

    buf_init(&out, MIB);
    rc = config_parse(text, defs, on_refused, &out, &c);
    assert_int_equal(rc, out.len > 0 ? ERR_INVALID : 0);
    for (size_t i = 0; i < c.count; i++)
        buf_putf(&out, "%s=%s|", c.settings[i].def->name, c.settings[i].value);
    buf_put_byte(&out, 0);
    (void)snprintf(result, sizeof(result), "%s", (const char *)out.ptr);
    config_deinit(&c);
    buf_deinit(&out);
    return result;
}

TEST(test_files_mean_the_same_however_they_were_typed_and_saved)
{
    static const char *const files[] = {
        "state-dir = /a\nfast = true\n",
        "state-dir=/a\nfast=true",
        "\xef\xbb\xbfstate-dir = /a\r\nfast = true\r\n",
        "state-dir = /a\rfast = true\r",
        "\n  \n\t state-dir\t=\t/a \t\n\n fast = true \n\n",
        "# caf\xe9, in Latin-1\nstate-dir = /a # a = b\nfast # it's = so\n#",
        "state-dir = \"/a\"\r\nfast = 'true' # quoted\r\n",
        "state-dir\xc2\xa0=\xc2\xa0\xe2\x80\x9c/a\xe2\x80\x9d\xc2\xa0\nfast = YES\xe2\x80\x8b",
        "--state-dir /a\n--fast\n",
        "STATE_DIR=/a\nFast = On\n",
    };

    for (size_t i = 0; i < ARRAY_LEN(files); i++)
        assert_string_equal(result_of(slice_of_str(files[i])), "state-dir=/a|fast=true|");
}

TEST(test_values_are_kept_as_they_are)
{
    assert_string_equal(result_of(slice_of(NULL, 0)), "");
    assert_string_equal(
        result_of(slice_of_str("device = gpu=a#1\ndevice = ' B # \"c\"'\ndevice $x\\\nfast = no")),
        "device=gpu=a#1|device= B # \"c\"|device=$x\\|fast=false|");
}

TEST(test_each_bad_line_is_refused_with_its_number)
{
    static const char *const cases[][2] = {
        { "\r\n\r\nstate = /a", "3: state: not an option" },
        { "[daemon]\nfast\n{", "1: must be NAME = VALUE, or a comment that starts with #|3: must" },
        { "state-dir: /a", "1: must be NAME = VALUE" },
        { "state-dir", "1: state-dir: needs a value: DIR" },
        { "state-dir = # none", "1: state-dir: needs a value" },
        { "state-dir = ''", "1: state-dir: needs a value" },
        { "state-dir = \"/a\nfast", "1: state-dir: the quote is not closed; add \"|fast=true|" },
        { "state-dir = /a b", "1: state-dir: text follows" },
        { "--state-dir /a --fast", "1: state-dir: text follows" },
        { "state-dir = '/a'b", "1: state-dir: text follows" },
        { "state-dir = /caf\xe9", "1: state-dir: the value has a control character or is not" },
        { "state-dir = \x1b[2J", "1: state-dir: the value has a control character" },
        { "state-dir = /a\n\nstate-dir = /b", "3: state-dir: is already set in line 1" },
        { "fast = flase", "1: fast: must be true or false" },
        { "fast =", "1: fast: must be true or false" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const char *result = result_of(slice_of_str(cases[i][0]));

        if (strncmp(result, cases[i][1], strlen(cases[i][1])) != 0)
            fail_msg("%s gives %s", cases[i][0], result);
    }
}

TEST(test_the_number_of_settings_is_limited)
{
    struct buf text;

    buf_init(&text, CONFIG_LEN_MAX);
    for (int i = 0; i <= CONFIG_SETTINGS_MAX; i++)
        buf_put_str(&text, "device = a\n");
    assert_non_null(strstr(result_of(buf_slice(&text)), "1025: device: a file may have at most"));
    buf_deinit(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_files_mean_the_same_however_they_were_typed_and_saved),
        cmocka_unit_test(test_values_are_kept_as_they_are),
        cmocka_unit_test(test_each_bad_line_is_refused_with_its_number),
        cmocka_unit_test(test_the_number_of_settings_is_limited),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
