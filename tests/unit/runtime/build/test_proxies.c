/* Which arguments of a build name a proxy that only the host's network can reach. */
#include "runtime/build/proxies.h"
#include "tests/support/unit.h"

TEST(test_a_proxy_on_the_loopback_address_needs_the_hosts_network)
{
#define LOCAL_63 "localhost:00000000000000000000000000000000000000000000000003128"
    static const struct {
        const char *why, *name, *value;
        bool needs_host;
    } cases[] = {
        { "a URL", "http_proxy", "http://127.0.0.1:3128/", true },
        { "the last name", "ALL_PROXY", "socks5://localhost", true },
        { "without a scheme", "https_proxy", "[::1]:3128", true },
        { "with a user", "ftp_proxy", "http://a:b@localhost/", true },
        { "another host", "http_proxy", "http://proxy.test:3128", false },
        { "a user that looks like the host", "http_proxy", "http://localhost:b@proxy.test", false },
        { "the longest host and port", "http_proxy", LOCAL_63, true },
        { "a longer one is not judged by its start", "http_proxy", LOCAL_63 "0", false },
        { "the exceptions are no proxy", "no_proxy", "localhost", false },
        { "nor in upper case", "NO_PROXY", "localhost", false },
        { "another argument", "proxy", "localhost", false },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct str_map args = { 0 };

        print_message("  %s\n", cases[i].why);
        assert_int_equal(str_map_set(&args, cases[i].name, cases[i].value), 0);
        assert_int_equal(proxies_need_host(&args), cases[i].needs_host);
        str_map_clear(&args);
    }
}

TEST(test_a_name_stands_for_the_other_case_unless_that_is_given)
{
    for (size_t i = 0; i < PROXY_NAMES; i++) {
        struct str_map args = { 0 };

        assert_null(proxy_value(&args, i));
        assert_int_equal(str_map_set(&args, proxy_names[i ^ 1], "other"), 0);
        assert_string_equal(proxy_value(&args, i), "other");
        assert_int_equal(str_map_set(&args, proxy_names[i], "own"), 0);
        assert_string_equal(proxy_value(&args, i), "own");
        str_map_clear(&args);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_proxy_on_the_loopback_address_needs_the_hosts_network),
        cmocka_unit_test(test_a_name_stands_for_the_other_case_unless_that_is_given),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
