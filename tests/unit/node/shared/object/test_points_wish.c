/* Which points the labels of one or two services ask of a volume. */
#include "node/shared/object/labels.h"
#include "node/shared/object/points_wish.h"
#include "tests/support/unit.h"

#define HOUR (3600 * (int64_t)NS_PER_S)
#define SIZE (UINT64_C(1) << 30)

struct labels {
    const char *survive, *rewind, *space; /* NULL: the service lacks the label */
};

static struct points_wish wish_of(struct labels l)
{
    struct str_map map = { 0 };
    struct points_wish w;

    assert_true(l.survive == NULL || str_map_set(&map, LABEL_SURVIVE, l.survive) == 0);
    assert_true(l.rewind == NULL || str_map_set(&map, LABEL_VOLUME_REWIND, l.rewind) == 0);
    assert_true(l.space == NULL || str_map_set(&map, LABEL_VOLUME_REWIND_SPACE, l.space) == 0);
    w = points_wish_of(&map);
    str_map_clear(&map);
    return w;
}

TEST(test_the_label_for_rewinds_overrides_survive_and_the_largest_value_wins)
{
    static const struct {
        const char *why;
        struct labels a, b;
        int64_t keep;
        uint64_t space;
    } rows[] = {
        { "no label", { 0 }, { 0 }, 0, 0 },
        { "survive", { .survive = "true" }, { 0 }, 24 * HOUR, SIZE },
        { "survive is off", { .survive = "false" }, { 0 }, 0, 0 },
        { "survive is invalid", { .survive = "yes" }, { 0 }, 0, 0 },
        { "a time alone", { .rewind = "2h" }, { 0 }, 2 * HOUR, SIZE },
        { "a shorter time", { .survive = "true", .rewind = "1h" }, { 0 }, HOUR, SIZE },
        { "0s turns them off", { .survive = "true", .rewind = "0s" }, { 0 }, 0, 0 },
        { "a time out of range", { .survive = "true", .rewind = "721h" }, { 0 }, 0, 0 },
        { "another service turns them off", { .survive = "true" }, { .rewind = "0s" }, 0, 0 },
        { "the longer time", { .rewind = "3h" }, { .rewind = "0s" }, 3 * HOUR, SIZE },
        { "space alone", { .space = "64M" }, { 0 }, 0, 0 },
        { "the larger space", { NULL, "1h", "32M" }, { .space = "64M" }, HOUR, 64 << 20 },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct points_wish a = wish_of(rows[i].a), b = wish_of(rows[i].b);
        const struct points_wish orders[] = { points_wish_merge(a, b), points_wish_merge(b, a) };

        print_message("  %s\n", rows[i].why);
        for (size_t k = 0; k < ARRAY_LEN(orders); k++) {
            assert_int_equal(points_wish_keep(orders[k]), rows[i].keep);
            assert_int_equal(points_wish_space(orders[k], SIZE), rows[i].space);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_label_for_rewinds_overrides_survive_and_the_largest_value_wins),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
