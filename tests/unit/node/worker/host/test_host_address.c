/* What users may write for an address of this machine. Nothing here is looked up in the DNS. */
#include <stdio.h>

#include "base/err.h"
#include "node/worker/host/host_address.h"
#include "tests/support/unit.h"

TEST(test_an_address_is_taken_as_it_is_without_its_port)
{
    static const char *const cases[][2] = {
        { "10.0.0.1", "10.0.0.1" }, { "10.0.0.1:2377", "10.0.0.1" }, { "fd00::1", "fd00::1" },
        { "[fd00::1]", "fd00::1" }, { "[fd00::1]:2377", "fd00::1" }, { "0.0.0.0:1", "0.0.0.0" },
    };
    char out[HOST_ADDRESS_LEN];

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_int_equal(host_address_resolve(cases[i][0], out), 0);
        assert_string_equal(out, cases[i][1]);
    }
}

TEST(test_an_interface_stands_for_its_address)
{
    char out[HOST_ADDRESS_LEN];

    assert_int_equal(host_address_resolve("lo", out), 0);
    assert_string_equal(out, "127.0.0.1");
    assert_int_equal(host_address_resolve("lo:2377", out), 0);
    assert_string_equal(out, "127.0.0.1");
}

TEST(test_what_names_no_host_is_refused)
{
    char out[HOST_ADDRESS_LEN], long_name[300];

    memset(long_name, 'a', sizeof(long_name) - 1);
    long_name[sizeof(long_name) - 1] = '\0';
    assert_int_equal(host_address_resolve("", out), ERR_NOT_FOUND);
    assert_int_equal(host_address_resolve(":2377", out), ERR_NOT_FOUND);
    assert_int_equal(host_address_resolve("[", out), ERR_NOT_FOUND);
    assert_int_equal(host_address_resolve("[fd00::1", out), ERR_NOT_FOUND);
    assert_int_equal(host_address_resolve("[]:1", out), ERR_NOT_FOUND);
    assert_int_equal(host_address_resolve(long_name, out), ERR_NOT_FOUND);
}

TEST(test_a_port_that_was_given_is_kept)
{
    static const char *const cases[][3] = {
        { "10.0.0.1", "eth0:4000", "10.0.0.1:4000" },
        { "10.0.0.1", "eth0", "10.0.0.1:2377" },
        { "fd00::1", "[fd00::1]:4000", "[fd00::1]:4000" },
        { "fd00::1", "fd00::1", "[fd00::1]:2377" },
        { "fd00::1", "eth0:4000", "[fd00::1]:4000" },
    };
    char out[HOST_ADDRESS_LEN];

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        host_address_with_port(cases[i][0], cases[i][1], 2377, out);
        assert_string_equal(out, cases[i][2]);
    }
}

/* It has no neighbours. */
TEST(test_loopback_has_no_broadcast_address)
{
    char out[HOST_ADDRESS_LEN];

    assert_int_equal(host_address_broadcast("127.0.0.1", out), ERR_NOT_FOUND);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_address_is_taken_as_it_is_without_its_port),
        cmocka_unit_test(test_an_interface_stands_for_its_address),
        cmocka_unit_test(test_what_names_no_host_is_refused),
        cmocka_unit_test(test_a_port_that_was_given_is_kept),
        cmocka_unit_test(test_loopback_has_no_broadcast_address),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
