/* What the digest of a step's source files covers, and when a remembered hash is trusted. Needs root. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/unconst.h"
#include "runtime/build/selection.h"
#include "runtime/host/tree.h"
#include "tests/support/privileges.h"
#include "tests/support/unit.h"

static const struct timespec made_at[2] = { { 1000, 0 }, { 1000, 0 } };

static void write_file(const char *name, const char *text)
{
    assert_int_equal(file_write(name, slice_of_str(text), 0644), 0);
    assert_int_equal(utimensat(AT_FDCWD, name, made_at, 0), 0);
}

/* Writes into the existing inode of the file "a", and sets its time. */
static void overwrite(const char *text, struct timespec at)
{
    int fd = open("a", O_WRONLY | O_CLOEXEC);

    assert_true(fd >= 0);
    assert_int_equal(write(fd, text, strlen(text)), strlen(text));
    assert_int_equal(futimens(fd, (struct timespec[]){ at, at }), 0);
    close(fd);
}

static struct digest digest_here(bool remembers)
{
    const atomic_bool cancel = false;
    const struct selection s = { .root_fd = open(".", O_RDONLY | O_DIRECTORY | O_CLOEXEC),
                                 .input = &(struct step_input){ .path = unconst("/") },
                                 .cancel = &cancel };
    struct errmsg why;
    struct digest d;

    assert_int_equal(selection_digest(&s, remembers, &d, &why), 0);
    close(s.root_fd);
    return d;
}

enum change {
    NOTHING,
    TIME,
    CONTENTS,
    CONTENTS_WITHIN_A_SECOND,
    CONTENTS_AT_THE_SAME_TIME,
    COPY_WITH_ATTRIBUTES,
    MODE,
    DIRECTORY_MODE,
    OWNER,
    GROUP,
    NAME,
    LINK_TARGET,
    HARD_LINK,
    ATTRIBUTE
};

/* The copy has the size, the time and the remembered hash of "a", but other contents. */
static int replace_by_copy(void)
{
    char memo[64];
    ssize_t len = getxattr("a", "trusted.shoal", memo, sizeof(memo));

    assert_true(len > 0);
    write_file("copy", "two");
    assert_int_equal(setxattr("copy", "trusted.shoal", memo, (size_t)len, 0), 0);
    return rename("copy", "a");
}

static int make(enum change change)
{
    switch (change) {
    case NOTHING:
        break;
    case TIME:
        overwrite("one", (struct timespec){ 2000, 0 });
        break;
    case CONTENTS:
        overwrite("two", (struct timespec){ 2000, 0 });
        break;
    case CONTENTS_WITHIN_A_SECOND:
        overwrite("two", (struct timespec){ 1000, 500 });
        break;
    case CONTENTS_AT_THE_SAME_TIME:
        overwrite("two", made_at[1]);
        break;
    case COPY_WITH_ATTRIBUTES:
        return replace_by_copy();
    case MODE:
        return chmod("a", 0755);
    case DIRECTORY_MODE:
        return chmod("dir", 0750);
    case OWNER:
        return chown("a", 1, (gid_t)-1);
    case GROUP:
        return chown("a", (uid_t)-1, 1);
    case NAME:
        return rename("a", "a2");
    case LINK_TARGET:
        return unlink("link") | symlink("b", "link");
    case HARD_LINK:
        return unlink("b") | link("a", "b");
    case ATTRIBUTE:
        return setxattr("a", "user.note", "x", 1, 0);
    }
    return 0;
}

TEST(test_the_digest_covers_everything_but_times)
{
    static const struct {
        const char *why;
        enum change change;
        bool remembers, differs;
    } cases[] = {
        { "nothing changes", NOTHING, false, false },
        { "a file's time", TIME, false, false },
        { "a file's contents", CONTENTS_AT_THE_SAME_TIME, false, true },
        { "a file's mode", MODE, false, true },
        { "a directory's mode", DIRECTORY_MODE, false, true },
        { "a file's owner", OWNER, false, true },
        { "a file's group", GROUP, false, true },
        { "a file's name", NAME, false, true },
        { "the target of a symbolic link", LINK_TARGET, false, true },
        { "two equal files become one", HARD_LINK, false, true },
        { "an extended attribute", ATTRIBUTE, false, true },
        { "remembering a hash does not change the digest", NOTHING, true, false },
        { "a remembered file with another time", TIME, true, false },
        { "a remembered file with another mode", MODE, true, true },
        { "a remembered hash ends with the file's time", CONTENTS, true, true },
        { "that time counts in nanoseconds", CONTENTS_WITHIN_A_SECOND, true, true },
        { "a remembered hash does not pass to a copy", COPY_WITH_ATTRIBUTES, true, true },
        { "a file with the same inode, size and time is not read", CONTENTS_AT_THE_SAME_TIME, true,
          false },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        char dir[] = "/var/tmp/shoal-selection.XXXXXX"; /* a tmpfs may lack the attributes */
        struct digest before, after;

        print_message("  %s\n", cases[i].why);
        assert_non_null(mkdtemp(dir));
        assert_int_equal(chdir(dir), 0);
        write_file("a", "one");
        write_file("b", "one");
        assert_int_equal(mkdir("dir", 0700) | symlink("a", "link"), 0);
        before = digest_here(cases[i].remembers);
        assert_int_equal(make(cases[i].change), 0);
        after = digest_here(cases[i].remembers);
        assert_int_equal(chdir("/"), 0);
        assert_int_equal(tree_remove(dir), 0);
        assert_int_equal(!digest_equal(&before, &after), cases[i].differs);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_digest_covers_everything_but_times),
    };

    if (privileges_missing() != NULL) {
        puts("skipped: only root can change owners and trusted attributes");
        return 77;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
