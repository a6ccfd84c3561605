/* Tables on a terminal. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "node/client/cli/output/listing.h"
#include "tests/support/unit.h"

static const char *const titles[] = { "NAME", "ERROR", NULL };

/* What is printed, as one text. */
static void print(struct listing *t, enum listing_format format, char *out, size_t len)
{
    FILE *file = tmpfile();
    int shown = dup(STDOUT_FILENO);

    assert_non_null(file);
    assert_int_equal(fflush(stdout), 0);
    assert_true(dup2(fileno(file), STDOUT_FILENO) >= 0);
    listing_print(t, format);
    assert_int_equal(fflush(stdout), 0);
    assert_true(dup2(shown, STDOUT_FILENO) >= 0);
    assert_int_equal(close(shown), 0);
    assert_int_equal(fseek(file, 0, SEEK_SET), 0);
    out[fread(out, 1, len - 1, file)] = '\0';
    assert_int_equal(fclose(file), 0);
}

TEST(test_control_characters_do_not_reach_the_terminal)
{
    struct listing t;
    char out[256];

    listing_init(&t, titles);
    listing_add(&t, "h1\x1b[2J");
    listing_add(&t, "a\nb\xc2\x9b\xc3\xa9\x7f");
    print(&t, LISTING_ALIGNED, out, sizeof(out));
    assert_string_equal(out, "NAME        ERROR\nh1\\x1b[2J   a\\nb\\u009b\xc3\xa9\\x7f\n");
    print(&t, LISTING_QUIET, out, sizeof(out));
    assert_string_equal(out, "h1\\x1b[2J\n");
    listing_deinit(&t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_control_characters_do_not_reach_the_terminal),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
