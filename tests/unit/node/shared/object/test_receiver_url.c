#include "node/shared/object/text/receiver_url.h"
#include "tests/support/unit.h"

TEST(test_a_url_needs_a_host_and_a_numeric_port)
{
    const struct {
        const char *url;
        bool is_valid;
    } cases[] = {
        { "https://a.test", true },
        { "http://u:p@[fd00::1]:80/x@y", true },
        { "smtp://u:a/b@a.test:25", true },
        { "https://u:a/b@a.test/topic", false },
        { "https:///x", false },
        { "smtp://a.test:65536", false },
        { "http://[fd00::1", false },
        { "http://[fd00::1]80", false },
        { "ftp://a.test", false },
    };
    struct receiver_url url;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        print_message("  %s\n", cases[i].url);
        assert_int_equal(receiver_url_parse(cases[i].url, &url), cases[i].is_valid);
    }
}

TEST(test_a_mail_url_gets_an_encoded_login_and_a_greeting)
{
    const char *const cases[][2] = {
        { "smtp://a.test", "smtp://a.test/%5B192.0.2.1%5D" },
        { "smtps://a.test:465/", "smtps://a.test:465/%5B192.0.2.1%5D" },
        { "smtp://u@b.test:a/b+c?#;@a.test/me.test",
          "smtp://u%40b.test:a%2Fb+c%3F%23%3B@a.test/me.test" },
        { "smtp://u:a%2Fb;AUTH=LOGIN@a.test/m", "smtp://u:a%2Fb;AUTH=LOGIN@a.test/m" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct receiver_url url;
        struct buf out;

        buf_init(&out, 1024);
        assert_true(receiver_url_parse(cases[i][0], &url));
        receiver_url_put_mail(&out, &url, "[192.0.2.1]");
        assert_string_equal((const char *)out.ptr, cases[i][1]);
        buf_deinit(&out);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_url_needs_a_host_and_a_numeric_port),
        cmocka_unit_test(test_a_mail_url_gets_an_encoded_login_and_a_greeting),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
