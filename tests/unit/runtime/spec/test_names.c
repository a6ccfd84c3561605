/* Names and paths have one form. */
#include <string.h>

#include "runtime/spec/container_spec.h"
#include "runtime/spec/names.h"
#include "tests/support/unit.h"

TEST(test_paths_have_one_form)
{
    static const struct {
        const char *path, *refusing, *resolving; /* NULL: an error */
    } cases[] = {
        { "a/b", "a/b", "a/b" },
        { "./a//b/", "a/b", "a/b" },
        { "/a/./b/.", "a/b", "a/b" },
        { "/", "", "" },
        { "", "", "" },
        { "...", "...", "..." },
        { "a/..", NULL, "" },
        { "a/../b", NULL, "b" },
        { "a/b/../../c", NULL, "c" },
        { "..", NULL, NULL },
        { "a/../../b", NULL, NULL },
    };
    char out[NORMAL_PATH_MAX];

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        print_message("  \"%s\"\n", cases[i].path);
        assert_int_equal(path_normalize(cases[i].path, PATH_REFUSE_PARENTS, out),
                         cases[i].refusing != NULL);
        if (cases[i].refusing != NULL)
            assert_string_equal(out, cases[i].refusing);
        assert_int_equal(path_normalize(cases[i].path, PATH_RESOLVE_PARENTS, out),
                         cases[i].resolving != NULL);
        if (cases[i].resolving != NULL)
            assert_string_equal(out, cases[i].resolving);
    }
}

TEST(test_paths_in_a_container_begin_with_a_slash)
{
    char out[NORMAL_PATH_MAX];

    assert_true(path_normalize_in_root("//data/.", PATH_REFUSE_PARENTS, out));
    assert_string_equal(out, "/data");
    assert_true(path_normalize_in_root("data", PATH_REFUSE_PARENTS, out));
    assert_string_equal(out, "/data");
    assert_false(path_normalize_in_root("/.", PATH_REFUSE_PARENTS, out));
}

/* The kernel takes parts of 255 bytes and paths of 4095. */
TEST(test_long_paths_are_refused)
{
    char path[2 * NORMAL_PATH_MAX], out[NORMAL_PATH_MAX];

    memset(path, 'a', sizeof(path));
    path[NORMAL_PART_MAX] = '\0';
    assert_true(path_normalize(path, PATH_REFUSE_PARENTS, out));
    path[NORMAL_PART_MAX] = 'a';
    path[NORMAL_PART_MAX + 1] = '\0';
    assert_false(path_normalize(path, PATH_REFUSE_PARENTS, out));
    for (size_t i = 0; i < sizeof(path); i++)
        path[i] = i % 100 == 99 ? '/' : 'a';
    path[NORMAL_PATH_MAX - 2] = '\0';
    assert_true(path_normalize(path, PATH_REFUSE_PARENTS, out));
    path[NORMAL_PATH_MAX - 2] = 'a';
    path[NORMAL_PATH_MAX + 1] = '\0';
    assert_false(path_normalize(path, PATH_REFUSE_PARENTS, out));
}

TEST(test_names_of_containers_and_volumes)
{
    char name[CONTAINER_NAME_LEN_MAX + 2];

    assert_true(name_is_valid("web_1.data-2"));
    assert_false(name_is_valid(""));
    assert_false(name_is_valid(".hidden"));
    assert_false(name_is_valid("a/b"));
    memset(name, 'a', sizeof(name));
    name[CONTAINER_NAME_LEN_MAX] = '\0';
    assert_true(name_is_valid(name));
    name[CONTAINER_NAME_LEN_MAX] = 'a';
    name[CONTAINER_NAME_LEN_MAX + 1] = '\0';
    assert_false(name_is_valid(name));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_paths_have_one_form),
        cmocka_unit_test(test_paths_in_a_container_begin_with_a_slash),
        cmocka_unit_test(test_long_paths_are_refused),
        cmocka_unit_test(test_names_of_containers_and_volumes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
