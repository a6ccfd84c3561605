/* The check of registers against histories whose verdict is known. */
#include "chaos/scenario/linear.h"

#include "base/prng.h"
#include "tests/support/unit.h"

#define READ(v, from, to)                                               \
    {                                                                   \
        .kind = LINEAR_READ, .value = v, .called = from, .returned = to \
    }
#define WRITE(v, from, to)                                               \
    {                                                                    \
        .kind = LINEAR_WRITE, .value = v, .called = from, .returned = to \
    }
#define LOST_WRITE(v, from)                                               \
    {                                                                     \
        .kind = LINEAR_WRITE, .value = v, .called = from, .unknown = true \
    }
#define CAS(e, v, ok, from, to)                                                       \
    {                                                                                 \
        .kind = LINEAR_CAS, .expected = e, .value = v, .matched = ok, .called = from, \
        .returned = to                                                                \
    }

TEST(test_known_histories)
{
    static const struct {
        const char *why;
        enum linear_verdict verdict;
        struct linear_op ops[6];
    } cases[] = {
        { "reads follow the write", LINEAR_OK, { WRITE(1, 1, 2), READ(1, 3, 4) } },
        { "a stale read", LINEAR_VIOLATED, { WRITE(1, 1, 2), READ(0, 3, 4) } },
        { "old value while the write runs", LINEAR_OK, { WRITE(1, 1, 5), READ(0, 2, 3) } },
        { "new value while the write runs", LINEAR_OK, { WRITE(1, 1, 5), READ(1, 2, 3) } },
        { "new, then old again",
          LINEAR_VIOLATED,
          { WRITE(1, 1, 9), READ(1, 2, 3), READ(0, 4, 5) } },
        { "an unanswered write appears late",
          LINEAR_OK,
          { LOST_WRITE(1, 1), READ(0, 2, 3), READ(1, 8, 9) } },
        { "an unanswered write disappears again",
          LINEAR_VIOLATED,
          { LOST_WRITE(1, 1), READ(1, 2, 3), READ(0, 4, 5) } },
        { "a value from nowhere", LINEAR_VIOLATED, { WRITE(1, 1, 2), READ(7, 3, 4) } },
        { "one of two racing changes wins",
          LINEAR_OK,
          { CAS(0, 1, true, 1, 5), CAS(0, 2, false, 1, 5) } },
        { "both racing changes win",
          LINEAR_VIOLATED,
          { CAS(0, 1, true, 1, 5), CAS(0, 2, true, 1, 5) } },
        { "an acknowledged write is lost",
          LINEAR_VIOLATED,
          { WRITE(1, 1, 2), WRITE(2, 3, 4), READ(1, 5, 6) } },
        { "two clients see different orders",
          LINEAR_VIOLATED,
          { WRITE(1, 1, 9), WRITE(2, 1, 9), READ(1, 2, 3), READ(2, 4, 5), READ(1, 6, 7) } },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        size_t count = 0;

        while (count < 6 && cases[i].ops[count].called > 0)
            count++;
        print_message("  %s\n", cases[i].why);
        assert_int_equal(linear_check(cases[i].ops, count, 100000), cases[i].verdict);
    }
}

/* Operations that take effect at one moment each are linearizable; changing one read is not. */
TEST(test_random_histories)
{
    struct prng p;

    prng_init(&p, 3);
    for (int round = 0; round < 200; round++) {
        struct linear_op ops[60];
        uint64_t value = 0;
        size_t read = 0;

        for (size_t i = 0; i < ARRAY_LEN(ops); i++) {
            mono_ns effect = 1000 + 10 * i;

            ops[i] = (struct linear_op){ .kind = prng_chance(&p, 0.5) ? LINEAR_READ : LINEAR_WRITE,
                                         .called = effect - prng_below(&p, 40),
                                         .returned = effect + prng_below(&p, 40) };
            if (ops[i].kind == LINEAR_WRITE)
                value = i + 1;
            else
                read = i;
            ops[i].value = value;
        }
        assert_int_equal(linear_check(ops, ARRAY_LEN(ops), 1000000), LINEAR_OK);
        ops[read].value = 1000;
        assert_int_equal(linear_check(ops, ARRAY_LEN(ops), 1000000), LINEAR_VIOLATED);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_known_histories),
        cmocka_unit_test(test_random_histories),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
