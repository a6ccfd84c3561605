/* Which of buildx's requests would lose their image. */
#include "node/daemon/api/containers/buildx.h"
#include "tests/support/unit.h"

#define SOLVE "\x0a\x01r\x2a\x01s\x42\x01x" /* reference, session, cache */

/* After the preface and a frame that is too long to be kept. */
static bool is_stopped(const char *message)
{
    static const uint8_t before[24 + 9 + 0x8000] = { [25] = 0x80 };
    uint8_t len = (uint8_t)strlen(message);
    const uint8_t headers[14] = { [2] = (uint8_t)(len + 5), [4] = 1, [8] = 1, [13] = len };
    struct buildx_watch w = { 0 };

    assert_false(buildx_watch_input(&w, slice_of(before, sizeof(before))));
    assert_false(buildx_watch_input(&w, slice_of(headers, sizeof(headers))));
    return buildx_watch_input(&w, slice_of_str(message));
}

TEST(test_only_a_build_without_an_output_is_stopped)
{
    assert_true(is_stopped(SOLVE));
    assert_true(is_stopped(SOLVE "\x70\x01"));
    assert_true(is_stopped(SOLVE "\x3a\x09\x0a\x07label:a"));
    assert_false(is_stopped(SOLVE "\x3a\x22\x0a\x20label:com.docker.compose.project"));
    assert_false(is_stopped(SOLVE "\x6a\x01x")); /* an exporter */
    assert_false(is_stopped(SOLVE "\x1a\x01x")); /* its old form */
    assert_false(is_stopped(SOLVE "\x58\x01"));  /* internal */
    assert_false(is_stopped(SOLVE "\x22\x05x")); /* cut */
    assert_false(is_stopped("\x0a\x01r"));       /* another call */
}

TEST(test_builders_that_users_create_are_not_watched)
{
    char program[] = "buildctl", command[] = "dial-stdio", *words[] = { program, command };
    const struct str_list argv = { .items = words, .count = 2 };

    assert_true(buildx_is_implicit("buildx_buildkit_default", &argv));
    assert_false(buildx_is_implicit("buildx_buildkit_mine0", &argv));
    assert_false(buildx_is_implicit("", &argv));
    assert_false(buildx_is_implicit("buildx_buildkit_default", &(struct str_list){ 0 }));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_a_build_without_an_output_is_stopped),
        cmocka_unit_test(test_builders_that_users_create_are_not_watched),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
