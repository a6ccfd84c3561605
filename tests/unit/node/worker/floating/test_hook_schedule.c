/* When the address hook runs, and when its node gives the address up. */
#include <stdio.h>

#include "node/worker/floating/hook_schedule.h"
#include "tests/support/unit.h"

#define LIMIT (180 * NS_PER_S)

/* Runs that take `takes` seconds end with `result` until second `until`, and then succeed. Lists the seconds at which
 * they begin, up to the first success ("ok"), or until the node is `unfit` or only `fails`. */
static void play(struct hook_schedule *s, uint64_t epoch, enum outside_kind result, unsigned takes,
                 unsigned until, char *out, size_t cap)
{
    const mono_ns start = s->due_at;
    bool is_done;

    do {
        unsigned second = (unsigned)((s->due_at - start) / NS_PER_S);
        mono_ns now = s->due_at;

        is_done = second >= until;
        hook_schedule_begin(s, epoch, LIMIT, now);
        hook_schedule_end(s, is_done ? OUTSIDE_DONE : result, LIMIT, now + takes * NS_PER_S);
        (void)snprintf(out + strlen(out), cap - strlen(out), "%u ", second);
    } while (!is_done && !s->fails);
    (void)snprintf(out + strlen(out), cap - strlen(out), "%s",
                   s->unfit_until != 0 ? "unfit"
                   : s->fails          ? "fails"
                                       : "ok");
}

TEST(test_failures_count_by_their_time_and_their_kind)
{
    static const struct {
        const char *why;
        struct hook_schedule before;
        enum outside_kind result;
        unsigned takes, until;
        const char *runs;
    } cases[] = {
        { "a slow change is one run", { 0 }, OUTSIDE_DONE, 60, 0, "0 ok" },
        { "a lock is outlasted, though the hook does not name it",
          { 0 },
          OUTSIDE_LATER,
          0,
          60,
          "0 1 3 7 15 23 31 39 47 55 63 ok" },
        { "a broken hook gives way after a minute",
          { 0 },
          OUTSIDE_LATER,
          0,
          999,
          "0 1 3 7 15 23 31 39 47 55 63 unfit" },
        { "a provider that is still working gets the whole limit",
          { 0 },
          OUTSIDE_WORKING,
          30,
          999,
          "0 31 63 97 135 173 unfit" },
        { "a run that reaches the limit is the last", { 0 }, OUTSIDE_WORKING, 180, 999, "0 unfit" },
        { "a refusal for good gives way at once", { 0 }, OUTSIDE_REFUSED, 0, 999, "0 unfit" },
        { "an address that is routed here stays",
          { .epoch = 2, .acquired = 2 },
          OUTSIDE_LATER,
          0,
          999,
          "0 1 3 7 15 31 63 fails" },
        { "a new epoch forgets the failures",
          { .epoch = 1, .due_at = LIMIT, .failures = 9, .fails = true, .unfit_until = 1 },
          OUTSIDE_LATER,
          0,
          2,
          "0 1 3 ok" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct hook_schedule s = cases[i].before;
        char runs[256] = "";

        print_message("  %s\n", cases[i].why);
        play(&s, 2, cases[i].result, cases[i].takes, cases[i].until, runs, sizeof(runs));
        assert_string_equal(runs, cases[i].runs);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_failures_count_by_their_time_and_their_kind),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
