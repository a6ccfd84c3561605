/* Which files belong to the context of a build, and what changes its fingerprint. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "node/client/stack/build/context.h"
#include "runtime/dockerfile/ignore.h"
#include "tests/support/unit.h"

TEST(test_the_last_rule_that_applies_decides)
{
    static const struct {
        const char *rules, *path;
        bool is_excluded;
    } rows[] = {
        { "a", "a", true },
        { "a", "a/b/c", true },
        { "a", "ab", false },
        { "a", "b/a", false },
        { " /x/.././a/ \r\n", "a/b", true },
        { "#a\n.\n!\n../a", "a", false },
        { "*.c", "a.c", true },
        { "*.c", "d/a.c", false },
        { "*/*.c", "d/a.c", true },
        { "**/*.c", "a.c", true },
        { "**/*.c", "d/e/a.c", true },
        { "a/**/b", "a/b", true },
        { "a/**/b", "a/xb", false },
        { "a/**", "a", false },
        { "a/**", "a/b/c", true },
        { "a?b", "a/b", false },
        { "a?z", "a\xc3\xa4z", true },
        { "[a-c][^a-c]", "bd", true },
        { "[a-c][^a-c]", "bb", false },
        { "\\*", "a", false },
        { "\\*", "*", true },
        { "*\n! src", "src/a", false },
        { "*\n!**/*.go", "d/a.go", false },
        { "!a\na", "a", true },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct str_list rules = { 0 };

        assert_int_equal(ignore_parse(slice_of_str(rows[i].rules), &rules), 0);
        if (ignore_excludes(&rules, rows[i].path) != rows[i].is_excluded)
            fail_msg("'%s' and %s", rows[i].rules, rows[i].path);
        str_list_clear(&rules);
    }
}

TEST(test_a_wrong_rule_is_named_by_its_line)
{
    static const struct {
        const char *rules, *fault;
    } rows[] = {
        { "a\n[a-c][^x]\n\\[\n[\\]\\-]\na]\n#[\n!b\n\\\\", NULL },
        { "#[\r\n\r\nd/[\r\n", "f, line 3: d/[: its [" },
        { "[a", "line 1" },
        { "[]", "line 1" },
        { "[^]", "line 1" },
        { "[a-]", "line 1" },
        { "[-a]", "line 1" },
        { "[a\\", "line 1" },
        { "a\nbin\\", "line 2: bin\\: ends with a backslash" },
        { "a\n ! ", "line 2: ! needs a pattern" },
        { "!\n*[", "line 2" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct errmsg why = { "" };
        int rc = ignore_check("f", slice_of_str(rows[i].rules), &why);

        if (rows[i].fault == NULL ? rc != 0 : rc == 0 || strstr(why.text, rows[i].fault) == NULL)
            fail_msg("'%s': %s", rows[i].rules, why.text);
    }
}

TEST(test_an_ignored_directory_is_entered_only_for_an_exception)
{
    struct str_list rules = { 0 };

    assert_int_equal(ignore_parse(slice_of_str("*\n!src/*/keep"), &rules), 0);
    assert_true(ignore_may_except_below(&rules, "src"));
    assert_true(ignore_may_except_below(&rules, "src/a"));
    assert_false(ignore_may_except_below(&rules, "src/a/b"));
    assert_false(ignore_may_except_below(&rules, "modules"));
    str_list_clear(&rules);
}

static void put(const char *name, const char *text)
{
    assert_int_equal(file_write(name, slice_of_str(text), 0644), 0);
}

/* Since the last call. */
static bool has_changed(const char *settings)
{
    static struct fingerprint last;
    struct context c = { .dir = ".", .settings = settings };
    struct fingerprint before = last, packed;
    FILE *tar = tmpfile();
    struct errmsg why;

    assert_int_equal(context_open(&c, "Dockerfile", NULL, &why), 0);
    assert_int_equal(context_read(&c, -1, &last, &why), 0);
    assert_int_equal(context_read(&c, fileno(tar), &packed, &why), 0);
    assert_string_equal(last.text, packed.text);
    (void)fclose(tar);
    context_deinit(&c);
    return strcmp(before.text, last.text) != 0;
}

TEST(test_the_fingerprint_follows_contents_and_not_the_checkout)
{
    char dir[] = "/tmp/shoal-context.XXXXXX";

    assert_non_null(mkdtemp(dir));
    assert_int_equal(chdir(dir), 0);
    put("Dockerfile", "FROM a");
    put(".dockerignore", "Dockerfile\nlogs\n!**/keep");
    put("a", "1");
    assert_int_equal(chmod("a", 0644), 0);
    assert_true(has_changed(""));

    assert_int_equal(mkdir(".git", 0755) | mkdir("logs", 0755) | mkfifo("pipe", 0600), 0);
    put(".git/index", "x");
    put("logs/today", "x");
    assert_int_equal(chmod("a", 0664), 0);
    assert_int_equal(utimensat(AT_FDCWD, "a", (struct timespec[2]){ { 1, 0 }, { 1, 0 } }, 0), 0);
    assert_false(has_changed(""));

    put("a", "2");
    assert_true(has_changed(""));
    assert_int_equal(chmod("a", 0755), 0);
    assert_true(has_changed(""));
    assert_int_equal(file_rename("a", "b\xff"), 0);
    assert_true(has_changed(""));
    assert_int_equal(symlink("/missing", "link"), 0);
    assert_true(has_changed(""));
    put("logs/keep", "x");
    assert_true(has_changed(""));
    put("Dockerfile", "FROM b");
    assert_true(has_changed(""));
    put("Dockerfile.dockerignore", "");
    assert_true(has_changed(""));
    assert_true(has_changed("other"));
    assert_int_equal(chdir("/"), 0);
    assert_int_equal(system(path_of("rm -r %s", dir).text), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_last_rule_that_applies_decides),
        cmocka_unit_test(test_a_wrong_rule_is_named_by_its_line),
        cmocka_unit_test(test_an_ignored_directory_is_entered_only_for_an_exception),
        cmocka_unit_test(test_the_fingerprint_follows_contents_and_not_the_checkout),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
