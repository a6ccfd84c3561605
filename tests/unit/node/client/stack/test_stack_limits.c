/* Compose files are read up to their limits, and refused beyond them. */
#include "tests/unit/node/client/cli/support_stack_file.h"

TEST(test_aliases_of_a_long_text_count_each_time)
{
    static char text[128 * 1024];
    size_t len = (size_t)snprintf(text, sizeof(text), "- &t %0100000d\n", 0);

    for (int i = 0; i < 1000; i++)
        len += (size_t)snprintf(text + len, sizeof(text) - len, "- *t\n");
    assert_null(load(&(struct row){ text, .message = "64 MiB" }));
}

TEST(test_aliases_cannot_exhaust_memory)
{
    char text[1024] = "- &a [x]\n";

    for (size_t len = strlen(text); len < 900;)
        len += (size_t)snprintf(text + len, sizeof(text) - len, "- &a [*a, *a, *a, *a]\n");
    assert_null(load(&(struct row){ text, .message = "more than 64 MiB" }));
    assert_null(load(&(struct row){ "&a [*a]", .message = "needs the anchor" }));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_aliases_of_a_long_text_count_each_time),
        cmocka_unit_test(test_aliases_cannot_exhaust_memory),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
