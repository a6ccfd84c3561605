/* In a worker's takeover, a tag goes only to the image that the services ran. */
#include "node/manager/storage/takeover/takeover.h"
#include "tests/support/unit.h"

#define X16(c)  c c c c c c c c c c c c c c c c
#define HASH(c) "@sha256:" X16(c) X16(c) X16(c) X16(c)

#define UNKNOWN KEPT_USE_UNKNOWN
#define CURRENT KEPT_USE_CURRENT
#define FORMER  KEPT_USE_FORMER

TEST(test_only_the_current_image_gets_its_tag)
{
    static char a[] = "app:1" HASH("a"), b[] = "app:1" HASH("b"), other[] = "app:2" HASH("b"),
                bare[] = "app" HASH("b");
    /* clang-format off */
    const struct {
        const char *why;
        char *second; /* the first is `a` */
        enum kept_use uses[2];
        const char *disk; /* for each: y if it is there, t if it also has its tag */
        const char *expected; /* for each: given, ambiguous, in use, no image */
        size_t warnings;
    } cases[] = {
        { "the later one",              b,     { FORMER, CURRENT },  "yy", "-g", 0 },
        { "or after a rollback",        b,     { CURRENT, FORMER },  "yy", "g-", 0 },
        { "no old one stands in",       b,     { FORMER, CURRENT },  "y-", "-n", 1 },
        { "nor if all are old",         b,     { FORMER, FORMER },   "yy", "--", 0 },
        { "two services differ",        b,     { CURRENT, CURRENT }, "yy", "aa", 2 },
        { "an older leader",            b,     { UNKNOWN, UNKNOWN }, "yy", "aa", 2 },
        { "also if one is missing",     b,     { UNKNOWN, UNKNOWN }, "y-", "an", 2 },
        { "but each tag has one image", other, { UNKNOWN, UNKNOWN }, "yy", "gg", 0 },
        { "it has the tag",             b,     { FORMER, CURRENT },  "yt", "--", 0 },
        { "an old one has the tag",     b,     { FORMER, CURRENT },  "ty", "-i", 1 },
        { "there is no tag",            bare,  { CURRENT, CURRENT }, "yy", "g-", 0 },
    };
    /* clang-format on */

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kept_image items[] = { { .reference = a, .use = cases[i].uses[0] },
                                      { .reference = cases[i].second, .use = cases[i].uses[1] } };
        const struct kept_image_list kept = { items, 2 };
        struct node_image listed[2] = { 0 };
        const struct node_images images = { .list = { listed, 2 } };
        enum takeover_tag tags[NODE_IMAGES_MAX];
        struct str_list warnings = { 0 };
        uint64_t keys[2][2];
        char seen[3] = "";

        print_message("  %s\n", cases[i].why);
        for (size_t k = 0; k < 2; k++) {
            keys[k][0] = image_key(items[k].reference);
            keys[k][1] = image_tag_key(items[k].reference);
            if (cases[i].disk[k] != '-')
                listed[k].keys = (struct u64_list){ keys[k], cases[i].disk[k] == 't' ? 2 : 1 };
        }
        takeover_choose_tags(&kept, &images, tags);
        for (size_t k = 0; k < 2; k++)
            seen[k] = "-gain"[tags[k]];
        assert_string_equal(seen, cases[i].expected);
        assert_int_equal(takeover_warn_of_tags(&kept, &images, &warnings), 0);
        assert_int_equal(warnings.count, cases[i].warnings);
        str_list_clear(&warnings);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_the_current_image_gets_its_tag),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
