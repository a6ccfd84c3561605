/* How the import counts what rsync has copied. */
#include "node/client/stack/import/rsync_count.h"
#include "tests/support/unit.h"

TEST(test_reports_add_up_across_pieces_and_runs)
{
    static const struct {
        const char *piece;
        uint64_t added;
    } rows[] = { { "12 other words\n", 0 },
                 { "\r          32768   3%    0.00kB/s    0:00:00  ", 32768 },
                 { "\r          50", 0 },
                 { "000   5%   1.00MB/s    0:00:01 (xfr#1, to-chk=0/2)\n", 17232 },
                 { "\r            100   1% \r            300   3% ", 300 },
                 { "\rfile 7 has vanished\n", 0 } };
    struct rsync_count c = { 0 };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        assert_int_equal(rsync_count_read(&c, slice_of_str(rows[i].piece)), rows[i].added);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_reports_add_up_across_pieces_and_runs),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
