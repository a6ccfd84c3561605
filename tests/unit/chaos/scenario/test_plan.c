/* Which nodes a selector chooses, and when the faults of a scenario start. */
#include "chaos/scenario/plan.h"

#include <stdio.h>
#include <stdlib.h>

#include "tests/support/unit.h"

static const struct placed placed[] = {
    { .name = "web", .slot = 1, .node = 3 },
    { .name = "web", .slot = 2, .node = 4 },
    { .name = "db", .full_name = "lab_db", .slot = 1, .node = 0 },
    { .name = "db", .full_name = "lab_db", .slot = 2, .node = 2, .is_primary = true },
    { .name = "db", .full_name = "lab_db", .slot = 3, .node = 3 },
    { .name = "db", .full_name = "lab_db", .slot = 4, .node = 2 },
    { .kind = PLACED_VOLUME, .name = "db", .node = 4 },
};

/* h1 to h3 are managers, h2 leads, h4 and h5 are workers. */
static const struct cluster_view view = {
    .count = 5,
    .nodes = { { true, false }, { true, true }, { true, false } },
    .placed = placed,
    .placed_count = ARRAY_LEN(placed),
};

static uint64_t choose(const char *text, uint64_t without, uint64_t seed)
{
    char copy[100], *words[10];
    size_t count = 0, at = 0;
    struct selector s;
    struct errmsg why;
    struct prng p;

    (void)snprintf(copy, sizeof(copy), "%s", text);
    for (char *word = strtok(copy, " "); word != NULL; word = strtok(NULL, " "))
        words[count++] = word;
    assert_int_equal(selector_parse(&s, words, count, &at, &why), 0);
    assert_int_equal(at, count);
    prng_init(&p, seed);
    return selector_resolve(&s, &view, without, &p);
}

TEST(test_selectors)
{
    static const struct {
        const char *text;
        uint64_t within; /* may be chosen */
        int count;       /* of them are */
    } cases[] = {
        { "leader", 0x02, 1 },
        { "follower", 0x05, 1 },
        { "followers", 0x05, 2 },
        { "manager", 0x07, 1 },
        { "workers", 0x18, 2 },
        { "2 nodes", 0x1f, 2 },
        { "half nodes", 0x1f, 3 },
        { "10% nodes", 0x1f, 1 },
        { "minority managers", 0x07, 1 },
        { "majority managers", 0x07, 2 },
        { "all nodes", 0x1f, 5 },
        { "9 workers", 0x18, 2 },
        { "h3", 0x04, 1 },
        { "node of web", 0x18, 1 },
        { "leader and worker", 0x1a, 2 },
        { "manager of web", 0, 0 },
        { "db.1", 0x01, 1 },
        { "node of lab_db.3", 0x08, 1 },
        { "db.5", 0, 0 },
        { "primary of db", 0x04, 1 },
        { "secondary of db", 0x09, 1 }, /* db.4 shares the primary's node */
        { "secondaries of db", 0x09, 2 },
        { "worker of secondary of db", 0x08, 1 },
        { "all nodes of db", 0x0d, 3 },
        { "holder of db", 0x10, 1 },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        for (uint64_t seed = 0; seed < 20; seed++) {
            uint64_t chosen = choose(cases[i].text, 0, seed);

            assert_int_equal(chosen & ~cases[i].within, 0);
            assert_int_equal(__builtin_popcountll(chosen), cases[i].count);
        }
    assert_int_equal(choose("others", 0x02, 1), 0x1d);
}

TEST(test_a_spare_machine_has_no_role_but_is_among_the_others)
{
    const struct selector all = {
        .terms = { { .role = SELECT_WORKER, .amount = AMOUNT_PERCENT, .number = 100 } }, .count = 1
    };
    const struct selector others = { .terms = { { .role = SELECT_OTHERS } }, .count = 1 };
    struct cluster_view with_spare = view;
    uint64_t second;
    struct prng p;

    with_spare.spares = 0x10;
    prng_init(&p, 1);
    assert_int_equal(selector_resolve_both(&all, &others, &with_spare, &p, &second), 0x08);
    assert_int_equal(second, 0x17);
}

TEST(test_others_are_what_the_other_set_leaves)
{
    const struct selector others = { .terms = { { .role = SELECT_OTHERS } }, .count = 1 };
    const struct selector leader = { .terms = { { .role = SELECT_LEADER, .number = 1 } },
                                     .count = 1 };
    uint64_t second;
    struct prng p;

    prng_init(&p, 1);
    assert_int_equal(selector_resolve_both(&leader, &others, &view, &p, &second), 0x02);
    assert_int_equal(second, 0x1d);
    assert_int_equal(selector_resolve_both(&others, &leader, &view, &p, &second), 0x1d);
    assert_int_equal(second, 0x02);
}

TEST(test_a_seed_gives_a_plan)
{
    static const char text[] = "at 3s kill leader for 4s\n"
                               "at 1s pause leader for 1s\n"
                               "random 100s every=2s\n"
                               "3 kill node for 3s\n"
                               "1 pause node for 1s\n";
    struct scenario *s = calloc(1, sizeof(*s));
    struct fault_plan a, b, c;
    struct errmsg why;
    size_t kills = 0;

    assert_int_equal(scenario_parse(slice_of_str(text), s, &why), 0);
    assert_int_equal(fault_plan_make(s, 7, &a), 0);
    assert_int_equal(fault_plan_make(s, 7, &b), 0);
    assert_int_equal(fault_plan_make(s, 8, &c), 0);
    assert_int_equal(a.count, b.count);
    assert_memory_equal(a.events, b.events, a.count * sizeof(*a.events));
    assert_true(a.count != c.count || memcmp(a.events, c.events, a.count * sizeof(*a.events)) != 0);
    assert_int_equal(a.events[0].at, NS_PER_S);
    assert_int_equal(a.events[1].at, 3 * NS_PER_S);
    assert_int_equal(fault_plan_phase_length(&a, s, 0), 7 * NS_PER_S);
    for (size_t i = 2; i < a.count; i++) {
        assert_int_equal(a.events[i].phase, 1);
        assert_true(a.events[i].at < 100 * NS_PER_S);
        kills += a.events[i].fault == 2;
    }
    assert_in_range(a.count, 40, 65);
    assert_true(kills > (a.count - 2) / 2); /* three of four */
    fault_plan_deinit(&a);
    fault_plan_deinit(&b);
    fault_plan_deinit(&c);
    free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_selectors),
        cmocka_unit_test(test_a_spare_machine_has_no_role_but_is_among_the_others),
        cmocka_unit_test(test_others_are_what_the_other_set_leaves),
        cmocka_unit_test(test_a_seed_gives_a_plan),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
