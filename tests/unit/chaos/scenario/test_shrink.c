/* A failure among many faults is reduced to those that cause it. */
#include "chaos/scenario/search/shrink.h"

#include <errno.h>

#include "chaos/scenario/plan.h"
#include "tests/support/unit.h"

static struct scenario first, tried; /* too large for the stack */
static unsigned runs;

static void parse(struct slice text, struct scenario *out)
{
    struct errmsg why = { "" };

    if (scenario_parse(text, out, &why) < 0)
        fail_msg("%s in:\n%.*s", why.text, (int)text.len, (const char *)text.ptr);
}

/* The planted bug: a kill at any time after a pause of at least 2 s has begun. */
static int kill_after_pause(UNUSED void *ctx, struct slice text, size_t faults)
{
    bool paused = false;

    parse(text, &tried);
    assert_int_equal(tried.fault_count, faults);
    runs++;
    for (const struct scenario_fault *f = tried.faults; f < tried.faults + faults; f++) {
        if (paused && f->kind == FAULT_KILL)
            return 1;
        paused |= f->kind == FAULT_PAUSE && f->length >= 2 * NS_PER_S;
    }
    return 0;
}

static int shrink(const char *text, struct record *r, shrink_try *try, struct buf *out)
{
    int rc;

    parse(slice_of_str(text), &first);
    r->scenario = &first;
    runs = 0;
    buf_init(out, SCENARIO_TEXT_MAX);
    rc = scenario_shrink(slice_of_str(text), r, try, NULL, out);
    buf_put_byte(out, 0);
    return rc;
}

TEST(test_thirty_random_faults_shrink_to_the_two_that_matter)
{
    static const char text[] = "load writes\nrandom 160s every=5s\n 2 kill node for 3s\n"
                               " 2 pause manager for 8s\n 3 cut node from others for 5s\n";

    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct record r = { .seed = seed };
        struct fault_plan plan;
        struct buf out;

        assert_int_equal(shrink(text, &r, kill_after_pause, &out), 0);
        assert_int_equal(fault_plan_make(&first, seed, &plan), 0);
        assert_in_range(plan.count, 28, 36);
        assert_string_equal((const char *)out.ptr,
                            "load writes\nat 0s pause manager for 2s\nat 0s kill node for 750ms\n");
        assert_in_range(runs, 1, 35);
        fault_plan_deinit(&plan);
        buf_deinit(&out);
    }
}

TEST(test_phases_commands_and_drawn_nodes_stay)
{
    static const char text[] = "# Title\r\nat 1s pause 2 nodes for 2s\nat 2s shoal node ls\n"
                               "then stop h1\nexpect 'a' in shoal info\n"
                               "then kill leader\nexpect 'b' in shoal info\nexpect lost=1%";
    struct record_fault faults[] = { { .nodes = 5 }, { 0 }, { .nodes = 1 }, { .nodes = 2 } };
    struct record r = { .faults = faults, .fault_count = ARRAY_LEN(faults) };
    struct buf out;

    assert_int_equal(shrink(text, &r, kill_after_pause, &out), 0);
    assert_string_equal((const char *)out.ptr,
                        "# Title\nat 0s pause h1 and h3 for 2s\nat 0s shoal node ls\n"
                        "then kill leader\nexpect 'b' in shoal info\nexpect lost=1%\n");
    buf_deinit(&out);
}

static int fail_once(UNUSED void *ctx, UNUSED struct slice text, UNUSED size_t faults)
{
    return runs++ == 0 ? 1 : -EINTR;
}

TEST(test_an_interrupted_search_keeps_what_has_failed)
{
    struct record r = { 0 };
    struct buf out;

    assert_int_equal(shrink("at 1s kill h1\nat 2s kill h2\n", &r, fail_once, &out), -EINTR);
    assert_string_equal((const char *)out.ptr, "at 2s kill h2\n");
    buf_deinit(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_thirty_random_faults_shrink_to_the_two_that_matter),
        cmocka_unit_test(test_phases_commands_and_drawn_nodes_stay),
        cmocka_unit_test(test_an_interrupted_search_keeps_what_has_failed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
