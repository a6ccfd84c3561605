/* When a mounted volume is written back, and when its writers wait. */
#include "mirror/protocol/rounds.h"
#include "tests/support/unit.h"

TEST(test_a_round_is_due_early_enough_for_the_write_delay)
{
    static const struct {
        uint32_t delay_s;
        uint64_t written, took_ms, due_ms;
    } rows[] = { { 1, 4096, 10, 400 }, { 1, 0, 0, 500 },       { 1, 4096, 900, 902 },
                 { 2, 4096, 0, 1500 }, { 60, 4096, 0, 45000 }, { 60, 0, 0, 45000 } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct rounds r = { 0 };

        rounds_end(&r, (struct round){ .began = NS_PER_S,
                                       .ended = NS_PER_S + rows[i].took_ms * NS_PER_MS,
                                       .written = rows[i].written });
        assert_int_equal(rounds_due(&r, rows[i].delay_s), NS_PER_S + rows[i].due_ms * NS_PER_MS);
    }
}

TEST(test_writers_wait_when_new_data_or_the_host_s_dirty_data_has_grown)
{
    struct rounds r = { 0 };

    rounds_end(&r, (struct round){ .dirty_of_host = 100 * MIB });
    assert_false(rounds_must_throttle(&r, (struct dirty_data){ 8 * MIB - 1, 108 * MIB - 1 }, 0));
    assert_true(rounds_must_throttle(&r, (struct dirty_data){ 8 * MIB, 100 * MIB }, 0));
    assert_true(rounds_must_throttle(&r, (struct dirty_data){ 0, 108 * MIB }, 0));
    assert_false(rounds_must_throttle(&r, (struct dirty_data){ 0, 20 * MIB }, 0));
    assert_true(rounds_must_throttle(&r, (struct dirty_data){ 0, 28 * MIB }, 0));
}

TEST(test_a_writer_of_another_file_system_is_ignored_for_a_while)
{
    const struct dirty_data grown = { .of_host = 50 * MIB };
    struct rounds r = { 0 };

    rounds_end(&r, (struct round){ .written = 4096 });
    assert_true(rounds_must_throttle(&r, grown, 0));
    rounds_end(&r, (struct round){ .has_throttled = true, .written = 2 * MIB });
    assert_true(rounds_must_throttle(&r, grown, 0));
    rounds_end(&r, (struct round){ .ended = NS_PER_S, .has_throttled = true, .written = 4096 });
    assert_false(rounds_must_throttle(&r, grown, 6 * NS_PER_S - 1));
    assert_true(rounds_must_throttle(&r, (struct dirty_data){ .unallocated = 8 * MIB }, NS_PER_S));
    assert_true(rounds_must_throttle(&r, grown, 6 * NS_PER_S));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_round_is_due_early_enough_for_the_write_delay),
        cmocka_unit_test(test_writers_wait_when_new_data_or_the_host_s_dirty_data_has_grown),
        cmocka_unit_test(test_a_writer_of_another_file_system_is_ignored_for_a_while),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
