/* What /proc shows of a container: the ports on which it waits for others, and the owners that it sees. */
#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "node/client/stack/import/proc_text.h"
#include "tests/support/unit.h"

/* Prints a table with a socket on port 80, as the kernel does. */
static struct slice table_of(const char *address, const char *state)
{
    static char text[256];
    const bool is_ipv6 = strchr(address, ':') != NULL;
    uint32_t words[4];
    int len = snprintf(text, sizeof(text), "  sl  local_address rem_address   st\n   0: ");

    assert_int_equal(inet_pton(is_ipv6 ? AF_INET6 : AF_INET, address, words), 1);
    for (int i = 0; i < (is_ipv6 ? 4 : 1); i++)
        len += snprintf(text + len, 9, "%08X", words[i]);
    (void)snprintf(text + len, 64, ":0050 00000000:0051 %s 00000000:00000000\n", state);
    return slice_of_str(text);
}

TEST(test_a_socket_counts_if_other_containers_reach_it)
{
    static const uint8_t called[4] = { 10, 0, 0, 5 };
    static const struct {
        const char *address, *state;
        bool at_some, at_called;
    } rows[] = {
        { "0.0.0.0", "0A", true, true },      { "::", "0A", true, true },
        { "10.0.0.5", "0A", true, true },     { "::ffff:10.0.0.5", "0A", true, true },
        { "10.0.1.5", "0A", true, false },    { "fd00::5", "0A", true, false },
        { "127.0.0.11", "0A", false, false }, { "::ffff:127.0.0.1", "0A", false, false },
        { "::1", "0A", false, false },        { "10.0.0.5", "01", false, false },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct slice table = table_of(rows[i].address, rows[i].state);

        if (proc_has_listener(table, false, 80, NULL) != rows[i].at_some ||
            proc_has_listener(table, false, 80, called) != rows[i].at_called ||
            proc_has_listener(table, false, 81, NULL) || proc_has_listener(table, true, 80, NULL))
            fail_msg("%s in state %s", rows[i].address, rows[i].state);
    }
    assert_true(proc_has_listener(table_of("0.0.0.0", "07"), true, 80, NULL));
}

TEST(test_ids_are_mapped_by_their_ranges)
{
    static const char rootless[] =
        "         0       1000          1\n         1     100000      65536\n";
    static const uint32_t rows[][2] = {
        { 1000, 0 },        { 100000, 1 }, { 165535, 65536 },
        { 165536, 165536 }, { 999, 999 },  { 1001, 1001 },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        assert_int_equal(proc_id_inside(rootless, rows[i][0]), rows[i][1]);
    assert_int_equal(proc_id_inside("", 33), 33);
}

static void test_mounts_below_a_folder_are_counted(UNUSED void **state)
{
    const struct slice table = slice_of_str("1 0 8:1 / / rw - ext4 /dev/a rw\n"
                                            "2 1 8:2 / /my\\040app rw - ext4 /dev/b rw\n"
                                            "3 2 8:3 / /my\\040app/films rw - ext4 /dev/c rw\n"
                                            "4 1 8:4 / /my\\040apps/x rw - ext4 /dev/d rw\n");

    assert_int_equal(proc_count_mounts_below(table, "/my app"), 1);
    assert_int_equal(proc_count_mounts_below(table, "/my app/films"), 0);
    assert_int_equal(proc_count_mounts_below(table, "/my"), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_socket_counts_if_other_containers_reach_it),
        cmocka_unit_test(test_ids_are_mapped_by_their_ranges),
        cmocka_unit_test(test_mounts_below_a_folder_are_counted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
