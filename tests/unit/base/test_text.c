/* Numbers, sizes, HOST:PORT and the parts of image names. */
#include "base/errmsg.h"
#include "base/text/endpoint.h"
#include "base/text/parse.h"
#include "base/text/reference.h"
#include "tests/support/unit.h"

static void assert_slice(struct slice got, const char *want)
{
    assert_int_equal(got.len, strlen(want));
    assert_memory_equal(got.ptr, want, got.len);
}

TEST(test_an_unsigned_number_is_only_digits_within_its_bounds)
{
    static const char *const wrong[] = { "", "0", "11", "+5", " 5", "5 ", "-5", "5x", "0x5" };
    uint64_t n = 7;

    for (size_t i = 0; i < ARRAY_LEN(wrong); i++)
        assert_false(parse_uint(wrong[i], 1, 10, &n));
    assert_false(parse_uint("18446744073709551616", 0, UINT64_MAX, &n));
    assert_false(parse_octal("08", 07777, &n));
    assert_int_equal(n, 7);
    assert_true(parse_uint("010", 1, 10, &n) && n == 10);
    assert_true(parse_uint("18446744073709551615", 0, UINT64_MAX, &n) && n == UINT64_MAX);
    assert_true(parse_octal("0440", 07777, &n) && n == 0440);
}

TEST(test_other_numbers_may_have_a_sign)
{
    int64_t n = 7;
    double real;

    assert_false(parse_int("", -1, 1, &n));
    assert_false(parse_int("-2", -1, 1, &n));
    assert_false(parse_int("1x", -1, 1, &n));
    assert_false(parse_int("9223372036854775808", 0, INT64_MAX, &n));
    assert_int_equal(n, 7);
    assert_true(parse_int(" +1", -1, 1, &n) && n == 1);
    assert_true(parse_int("-1", -1, 1, &n) && n == -1);
    assert_false(parse_real("nan", 0, 1, &real));
    assert_false(parse_real("1.5", 0, 1, &real));
    assert_true(parse_real(".5", 0, 1, &real) && real == 0.5);
}

TEST(test_a_range_ascends)
{
    const char *at = "80-89/udp", *open = "80-", *down = "89-80";
    uint64_t first, last;

    assert_true(take_range(&at, 89, &first, &last) && first == 80 && last == 89);
    assert_string_equal(at, "/udp");
    assert_true(take_range(&open, 89, &first, &last) && first == 80 && last == 80);
    assert_string_equal(open, "-");
    assert_false(take_range(&down, 89, &first, &last));
    assert_string_equal(down, "89-80");
}

TEST(test_units_of_sizes_are_powers_of_1024)
{
    static const struct {
        const char *text;
        uint64_t bytes;
    } right[] = { { "0", 0 },
                  { "512b", 512 },
                  { "2K", 2048 },
                  { "10m", 10 << 20 },
                  { "10MB", 10 << 20 },
                  { "10MiB", 10 << 20 },
                  { "1.5g", 1536 << 20 },
                  { "20Gi", UINT64_C(20) << 30 },
                  { "20 GB", UINT64_C(20) << 30 },
                  { "1t", UINT64_C(1) << 40 },
                  { "8589934591g", UINT64_C(8589934591) << 30 } };
    static const char *const wrong[] = { "",     "m",  "-1",   "1x",  "1mib ", "1 ",
                                         "1  m", "1i", "1mbb", "inf", "nan",   "8589934592g" };
    uint64_t n;

    for (size_t i = 0; i < ARRAY_LEN(right); i++) {
        assert_true(parse_size(right[i].text, &n));
        assert_int_equal(n, right[i].bytes);
    }
    for (size_t i = 0; i < ARRAY_LEN(wrong); i++)
        assert_false(parse_size(wrong[i], &n));
}

TEST(test_a_port_follows_the_only_colon_or_the_bracket)
{
    static const char *const cases[][3] = { { "a:80", "a", "80" },         { "a", "a", NULL },
                                            { ":80", "", "80" },           { "a:", "a", "" },
                                            { "[::1]:80", "::1", "80" },   { "[::1]", "::1", NULL },
                                            { "fd00::1", "fd00::1", NULL } };
    struct endpoint_text e;
    uint16_t port;
    char host[2];

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_true(endpoint_split(cases[i][0], &e));
        assert_slice(e.host, cases[i][1]);
        assert_int_equal(e.port == NULL, cases[i][2] == NULL);
        assert_string_equal(str_or_empty(e.port), str_or_empty(cases[i][2]));
    }
    assert_false(endpoint_split("[::1", &e));
    assert_false(endpoint_split("[::1]80", &e));
    assert_true(endpoint_split("a:65535", &e) && endpoint_port(&e, &port) && port == 65535);
    assert_true(endpoint_host(&e, host, sizeof(host)));
    assert_true(endpoint_split("ab:65536", &e));
    assert_false(endpoint_port(&e, &port));
    assert_false(endpoint_host(&e, host, sizeof(host)));
}

TEST(test_the_port_of_a_registry_is_not_a_tag)
{
    assert_slice(reference_untagged("host:5000/web"), "host:5000/web");
    assert_slice(reference_untagged("host:5000/web:1@sha256:00"), "host:5000/web");
    assert_slice(reference_registry("host:5000/web"), "host:5000");
    assert_slice(reference_registry("team/web:1"), "docker.io");
    assert_slice(reference_login_registry("https://index.docker.io/v1/"), "docker.io");
    assert_string_equal(reference_familiar("docker.io/library/web:1"), "web:1");
    assert_string_equal(reference_familiar("docker.io/team/web"), "team/web");
}

TEST(test_only_loopback_addresses_are_local)
{
    static const char *const remote[] = {
        "127.0.0.1.example.com", "127.0.0", "127.0.0.256", "127.0.0.01", "1270.0.0.1",
        "localhost.example.com", "[::10]"
    };

    assert_true(reference_is_local("127.1.0.10:5000"));
    assert_true(reference_is_local("[::1]:5000"));
    for (size_t i = 0; i < ARRAY_LEN(remote); i++)
        assert_false(reference_is_local(remote[i]));
}

TEST(test_leading_digits_end_at_the_limit_the_length_or_another_character)
{
    uint64_t n;

    assert_int_equal(leading_digits(slice_of_str("01234"), 3, &n), 3);
    assert_int_equal(n, 12);
    assert_int_equal(leading_digits(slice_of("1234", 2), 19, &n), 2);
    assert_int_equal(n, 12);
    assert_int_equal(leading_digits(slice_of_str("7.web"), 19, &n), 1);
    assert_int_equal(n, 7);
    assert_int_equal(leading_digits(slice_of_str("-1"), 19, &n), 0);
    assert_int_equal(n, 0);
}

TEST(test_an_error_hides_the_password_of_a_url)
{
    static const char *const rows[][2] = {
        { "get https://me:wo@rd@host/a: no", "get https://me:*@host/a: no" },
        { "tcp://a:b@c and http://token@d", "tcp://a:*@c and http://*@d" },
        { "https://me:wo/rd@host/a", "https://me:*@host/a" },
        { "ssh://root@host:22", "ssh://root@host:22" },
        { "https://host:5000/web@sha256:0", "https://host:5000/web@sha256:0" },
        { "https://host: mail me@host", "https://host: mail me@host" },
        { "a://b:@c http://@ ://", "a://b:@c http://@ ://" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct errmsg why;

        errmsg_set(&why, 0, "%s", rows[i][0]);
        assert_string_equal(why.text, rows[i][1]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_leading_digits_end_at_the_limit_the_length_or_another_character),
        cmocka_unit_test(test_an_unsigned_number_is_only_digits_within_its_bounds),
        cmocka_unit_test(test_other_numbers_may_have_a_sign),
        cmocka_unit_test(test_a_range_ascends),
        cmocka_unit_test(test_units_of_sizes_are_powers_of_1024),
        cmocka_unit_test(test_a_port_follows_the_only_colon_or_the_bracket),
        cmocka_unit_test(test_the_port_of_a_registry_is_not_a_tag),
        cmocka_unit_test(test_only_loopback_addresses_are_local),
        cmocka_unit_test(test_an_error_hides_the_password_of_a_url),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
