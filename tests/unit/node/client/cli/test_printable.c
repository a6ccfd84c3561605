/* Text that may come from anywhere. */
#include <stdio.h>
#include <stdlib.h>

#include "node/client/cli/output/printable.h"
#include "tests/support/unit.h"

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
        cmocka_unit_test(test_control_characters_do_not_reach_the_terminal),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
