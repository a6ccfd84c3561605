/* The text of the unlock key. */
#include <stdio.h>

#include "base/err.h"
#include "node/shared/identity/unlock_key.h"
#include "tests/support/unit.h"

static const char text[] = "SWMKEY-1-AQIDBAUGBwgJCgsMDQ4PEBESExQVFhcYGRobHB0eHyA";

static void fill(uint8_t key[UNLOCK_KEY_LEN])
{
    for (uint8_t i = 0; i < UNLOCK_KEY_LEN; i++)
        key[i] = (uint8_t)(i + 1);
}

TEST(test_a_key_is_written_as_in_docker_and_read_back)
{
    uint8_t key[UNLOCK_KEY_LEN], back[UNLOCK_KEY_LEN];
    char out[UNLOCK_KEY_TEXT_LEN], pasted[80];

    fill(key);
    unlock_key_format(key, out);
    assert_string_equal(out, text);
    assert_int_equal(unlock_key_parse(text, back), 0);
    assert_memory_equal(back, key, sizeof(key));
    (void)snprintf(pasted, sizeof(pasted), "  %s\r\n", text);
    assert_int_equal(unlock_key_parse(pasted, back), 0);
}

TEST(test_texts_that_are_no_keys)
{
    static const char *const wrong[] = {
        "",
        "SWMKEY-1-",
        "SWMTKN-1-AQIDBAUGBwgJCgsMDQ4PEBESExQVFhcYGRobHB0eHyA",
        "SWMKEY-1-AQIDBAUGBwgJCgsMDQ4PEBESExQVFhcYGRobHB0eH",
        "SWMKEY-1-AQIDBAUGBwgJCgsMDQ4PEBESExQVFhcYGRobHB0eHyAA",
        "SWMKEY-1-AQIDBAUGBwgJCgsMDQ4PEBESExQVFhcYGRobHB0eHyA x",
    };
    uint8_t back[UNLOCK_KEY_LEN];

    for (size_t i = 0; i < ARRAY_LEN(wrong); i++)
        assert_int_equal(unlock_key_parse(wrong[i], back), ERR_MALFORMED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_key_is_written_as_in_docker_and_read_back),
        cmocka_unit_test(test_texts_that_are_no_keys),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
