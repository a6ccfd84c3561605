/* Checks which failed reads of the undo log cost points. */
#include "tests/unit/mirror/points/support_log.h"

static void check_files(void)
{
    point_log_begin_check(copy.log);
    settle(4);
    copy.bad_reads = 0;
    settle(5);
    assert_false(point_log_is_checking(copy.log));
}

static void send_point(void)
{
    const struct point_request request = { .before = { time_of(1), 1 },
                                           .shared = { time_of(3), 1 } };
    enum point_answer answer = point_send_begin(copy.log, &request, &(struct point){ 0 });

    while (answer == POINT_PAUSED)
        answer = point_send_next(copy.log, &(struct point_record){ 0 });
}

static void restart(void)
{
    struct point_log *log = NULL;
    const int rc = point_log_open(&config, /*is_trusted=*/true, &log);

    assert_true(rc == 0 || rc == copy.read_error);
    point_log_free(log);
}

static void begin_failing(unsigned good_reads, unsigned bad_reads, int err)
{
    live_through("0 1 2 3");
    set_policy((struct point_policy){ .keep = FOREVER, .budget = 1 << 20 });
    settle(4);
    copy.good_reads = good_reads;
    copy.bad_reads = bad_reads;
    copy.read_error = err;
}

/* Lets the failures begin at each read of each reader. */
static void assert_harmless(unsigned bad_reads, int err)
{
    static void (*const readers[])(void) = { check_files, send_point, restart };

    for (size_t i = 0; i < ARRAY_LEN(readers); i++) {
        for (unsigned good_reads = 0, left = 0; left == 0; good_reads++) {
            begin_failing(good_reads, bad_reads, err);
            readers[i]();
            left = copy.good_reads;
            copy.bad_reads = 0;
            assert_offers("all stay", "0 1 2 3");
            assert_int_equal(point_log_take_damage_count(copy.log), 0);
        }
    }
}

TEST(test_a_passing_fault_of_the_disk_deletes_no_point)
{
    assert_harmless(1, -EIO);
    assert_harmless(2, -EIO);
}

TEST(test_a_lack_of_resources_deletes_no_point)
{
    assert_harmless(100000, -ENOMEM);
    assert_harmless(100000, -EMFILE);
}

TEST(test_a_file_that_stays_unreadable_is_damaged)
{
    begin_failing(0, 3, -EIO);
    send_point();
    assert_offers("its point goes", "1 2 3");
    assert_int_equal(point_log_take_damage_count(copy.log), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_a_passing_fault_of_the_disk_deletes_no_point, stop),
        cmocka_unit_test_teardown(test_a_lack_of_resources_deletes_no_point, stop),
        cmocka_unit_test_teardown(test_a_file_that_stays_unreadable_is_damaged, stop),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
