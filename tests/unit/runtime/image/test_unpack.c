/* Layers: whiteouts take overlayfs's form, metadata is kept, and nothing gets out. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <archive.h>
#include <archive_entry.h>

#include "base/err.h"
#include "runtime/host/tree.h"
#include "runtime/image/unpack.h"
#include "tests/support/privileges.h"
#include "tests/support/skip.h"
#include "tests/support/unit.h"

struct entry {
    const char *name;
    mode_t type; /* 0 = hard link to `target` */
    const char *target;
    mode_t mode;
    const char *text;
    const char *xattr;
};

struct fixture {
    char dir[64], tar[96], root[96], outside[96];
    struct unpack unpack;
    struct errmsg errmsg;
};

static void need_root(void)
{
    if (privileges_missing() != NULL)
        SKIP("needs root");
}

static void need_zstd(void)
{
    if (system("command -v zstd >/dev/null") != 0)
        SKIP("needs zstd");
}

static void write_tar(const char *path, const struct entry *entries, size_t count)
{
    struct archive *a = archive_write_new();

    assert_int_equal(archive_write_set_format_pax_restricted(a), ARCHIVE_OK);
    assert_int_equal(archive_write_open_filename(a, path), ARCHIVE_OK);
    for (size_t i = 0; i < count; i++) {
        const struct entry *e = &entries[i];
        struct archive_entry *out = archive_entry_new();
        size_t len = e->text == NULL ? 0 : strlen(e->text);

        archive_entry_set_pathname(out, e->name);
        archive_entry_set_perm(out, e->mode);
        archive_entry_set_mtime(out, 1600000000, 0);
        archive_entry_set_size(out, (la_int64_t)len);
        if (e->type != 0)
            archive_entry_set_filetype(out, e->type);
        if (e->type == AE_IFLNK)
            archive_entry_set_symlink(out, e->target);
        else if (e->type == 0)
            archive_entry_set_hardlink(out, e->target);
        if (e->xattr != NULL)
            archive_entry_xattr_add_entry(out, e->xattr, "y", 1);
        assert_int_equal(archive_write_header(a, out), ARCHIVE_OK);
        if (len > 0)
            assert_int_equal(archive_write_data(a, e->text, len), (la_ssize_t)len);
        archive_entry_free(out);
    }
    assert_int_equal(archive_write_close(a), ARCHIVE_OK);
    archive_write_free(a);
}

static int unpack_entries(struct fixture *b, const struct entry *entries, size_t count)
{
    static int number;
    int fd, rc;

    memset(b, 0, sizeof(*b));
    (void)snprintf(b->dir, sizeof(b->dir), "/tmp/shoal-unpack-%d-%d", (int)getpid(), ++number);
    (void)snprintf(b->tar, sizeof(b->tar), "%s/t.tar", b->dir);
    (void)snprintf(b->root, sizeof(b->root), "%s/root", b->dir);
    (void)snprintf(b->outside, sizeof(b->outside), "%s/victim", b->dir);
    assert_int_equal(mkdir(b->dir, 0755), 0);
    assert_int_equal(mkdir(b->root, 0755), 0);
    assert_int_equal(close(open(b->outside, O_WRONLY | O_CREAT, 0600)), 0);
    write_tar(b->tar, entries, count);
    fd = open(b->tar, O_RDONLY);
    b->unpack.root_fd = open(b->root, O_RDONLY | O_DIRECTORY);
    rc = unpack_tar(&b->unpack, fd, &b->errmsg);
    close(fd);
    return rc;
}

static void box_deinit(struct fixture *b)
{
    struct stat st;

    assert_int_equal(stat(b->outside, &st), 0); /* nothing reached it */
    assert_int_equal(st.st_size, 0);
    assert_int_equal(st.st_mode & 07777, 0600);
    unpack_deinit(&b->unpack);
    close(b->unpack.root_fd);
    assert_int_equal(tree_remove(b->dir), 0);
}

static struct stat stat_in(const struct fixture *b, const char *path)
{
    struct stat st;

    if (fstatat(b->unpack.root_fd, path, &st, AT_SYMLINK_NOFOLLOW) < 0)
        fail_msg("%s: %s", path, strerror(errno));
    return st;
}

TEST(test_metadata_is_kept)
{
    const struct entry entries[] = {
        { .name = "./", .type = AE_IFDIR, .mode = 0751 },
        { .name = "./bin/", .type = AE_IFDIR, .mode = 02755 },
        { .name = "bin/tool", .type = AE_IFREG, .mode = 04755, .text = "x", .xattr = "user.note" },
        { .name = "bin/same", .target = "bin/tool" },
        { .name = "etc/link", .type = AE_IFLNK, .target = "../../../../etc/passwd" },
        { .name = "pipe", .type = AE_IFIFO, .mode = 0640 },
    };
    struct fixture b;
    char path[160], value[8];

    need_root();
    if (unpack_entries(&b, entries, 6) < 0)
        fail_msg("%s", b.errmsg.text);
    assert_int_equal(stat_in(&b, ".").st_mode & 07777, 0751);
    assert_int_equal(stat_in(&b, "bin").st_mode & 07777, 02755);
    assert_int_equal(stat_in(&b, "bin").st_mtime, 1600000000);
    assert_int_equal(stat_in(&b, "bin/tool").st_mode & 07777, 04755);
    assert_int_equal(stat_in(&b, "bin/tool").st_nlink, 2);
    assert_int_equal(stat_in(&b, "bin/tool").st_ino, stat_in(&b, "bin/same").st_ino);
    assert_true(S_ISLNK(stat_in(&b, "etc/link").st_mode));
    assert_true(S_ISFIFO(stat_in(&b, "pipe").st_mode));
    (void)snprintf(path, sizeof(path), "%s/bin/tool", b.root);
    assert_int_equal(getxattr(path, "user.note", value, sizeof(value)), 1);
    assert_int_equal(b.unpack.bytes, 1);
    box_deinit(&b);
}

TEST(test_whiteouts_become_overlayfs)
{
    const struct entry entries[] = {
        { .name = "dir/.wh.gone", .type = AE_IFREG },
        { .name = "fresh/.wh..wh..opq", .type = AE_IFREG },
        { .name = ".wh.swap", .type = AE_IFREG },
        { .name = "swap/", .type = AE_IFDIR, .mode = 0755 },
        { .name = "swap/new", .type = AE_IFREG, .mode = 0644 },
        { .name = "kept", .type = AE_IFREG, .mode = 0644, .text = "k" },
        { .name = ".wh.kept", .type = AE_IFREG },
        { .name = ".wh..wh.plnk", .type = AE_IFREG },
    };
    struct fixture b;
    char path[160], value[8];

    need_root();
    if (unpack_entries(&b, entries, 8) < 0)
        fail_msg("%s", b.errmsg.text);
    assert_true(S_ISCHR(stat_in(&b, "dir/gone").st_mode));
    assert_int_equal(stat_in(&b, "dir/gone").st_rdev, makedev(0, 0));
    (void)snprintf(path, sizeof(path), "%s/fresh", b.root);
    assert_int_equal(getxattr(path, "trusted.overlay.opaque", value, sizeof(value)), 1);
    /* removed below and made anew here: what lies below must not shine through */
    (void)snprintf(path, sizeof(path), "%s/swap", b.root);
    assert_int_equal(getxattr(path, "trusted.overlay.opaque", value, sizeof(value)), 1);
    assert_true(S_ISREG(stat_in(&b, "kept").st_mode)); /* a whiteout hides lower layers only */
    assert_int_equal(faccessat(b.unpack.root_fd, ".wh..wh.plnk", F_OK, 0), -1);
    box_deinit(&b);
}

TEST(test_nothing_leaves_the_directory)
{
    static const struct {
        const char *why;
        struct entry entries[3];
        size_t count;
        int err; /* 0 = harmless: it stays inside */
    } cases[] = {
        { "a name with ..",
          { { .name = "../victim", .type = AE_IFREG, .text = "x" } },
          1,
          ERR_MALFORMED },
        { "a name with .. inside",
          { { .name = "a/../../victim", .type = AE_IFREG } },
          1,
          ERR_MALFORMED },
        { "an absolute name is relative", { { .name = "/tmp/x", .type = AE_IFREG } }, 1, 0 },
        { "through a link to the parent",
          { { .name = "out", .type = AE_IFLNK, .target = ".." },
            { .name = "out/victim", .type = AE_IFREG, .text = "x" } },
          2,
          0 },
        { "through an absolute link",
          { { .name = "abs", .type = AE_IFLNK, .target = "/" },
            { .name = "abs/victim", .type = AE_IFREG, .text = "x" } },
          2,
          0 },
        { "over a link, which is replaced",
          { { .name = "f", .type = AE_IFLNK, .target = "../victim" },
            { .name = "f", .type = AE_IFREG, .text = "x" } },
          2,
          0 },
        { "a hard link to outside", { { .name = "h", .target = "../victim" } }, 1, ERR_MALFORMED },
        { "a hard link through a link",
          { { .name = "up", .type = AE_IFLNK, .target = ".." },
            { .name = "h", .target = "up/victim" } },
          2,
          ERR_MALFORMED },
        { "a hard link to a link, then written",
          { { .name = "l", .type = AE_IFLNK, .target = "../victim" },
            { .name = "h", .target = "l" },
            { .name = "h", .type = AE_IFREG, .text = "x" } },
          3,
          0 },
        { "a whiteout of the parent",
          { { .name = "a/.wh...", .type = AE_IFREG } },
          1,
          ERR_MALFORMED },
        { "a device that forges a whiteout",
          { { .name = "d", .type = AE_IFCHR } },
          1,
          ERR_MALFORMED },
        { "an xattr that steers overlayfs",
          { { .name = "x", .type = AE_IFREG, .xattr = "trusted.overlay.redirect" } },
          1,
          ERR_MALFORMED },
    };

    need_root();
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct fixture b;
        int rc = unpack_entries(&b, cases[i].entries, cases[i].count);

        print_message("  %s\n", cases[i].why);
        if (rc != cases[i].err)
            fail_msg("got %d: %s", rc, b.errmsg.text);
        box_deinit(&b);
    }
}

TEST(test_implicit_directories_take_the_lower_ones_attributes)
{
    const struct entry below[] = { { .name = "tmp/", .type = AE_IFDIR, .mode = 01777 } };
    const struct entry above[] = { { .name = "tmp/x", .type = AE_IFREG, .mode = 0644 } };
    struct fixture lower, upper;

    need_root();
    assert_int_equal(unpack_entries(&lower, below, 1), 0);
    assert_int_equal(unpack_entries(&upper, above, 1), 0);
    assert_int_equal(stat_in(&upper, "tmp").st_mode & 07777, 0755);
    assert_int_equal(unpack_inherit(&upper.unpack, &lower.unpack.root_fd, 1, &upper.errmsg), 0);
    assert_int_equal(stat_in(&upper, "tmp").st_mode & 07777, 01777);
    box_deinit(&lower);
    box_deinit(&upper);
}

/* One entry makes as many directories as its name has levels: they count, and take no longer than
 * entries of their own. */
TEST(test_directories_on_the_way_count_as_entries)
{
    enum { LEVELS = 1000 };
    char name[2 * LEVELS + 2];
    const struct entry entries[] = { { name, AE_IFREG, NULL, 0644, "x", NULL },
                                     { "d/d/e/f", AE_IFREG, NULL, 0644, "x", NULL } };
    struct fixture b;

    need_root();
    for (size_t i = 0; i < LEVELS; i++)
        memcpy(name + 2 * i, "d/", 2);
    memcpy(name + sizeof(name) - 2, "f", 2);
    assert_int_equal(unpack_entries(&b, entries, ARRAY_LEN(entries)), 0);
    assert_int_equal(b.unpack.entries, LEVELS + 1 + 2); /* the second makes "d/d/e" */
    assert_int_equal(stat_in(&b, name).st_size, 1);
    assert_int_equal(stat_in(&b, "d/d/e/f").st_size, 1);
    box_deinit(&b);
}

/* A layer with one file of 1 GiB. Its first 16 MiB are compressed once, and repeated. */
static void write_large_layer(const struct fixture *b, const char *name, const char *source)
{
    char command[512];

    (void)snprintf(command, sizeof(command),
                   "cd %s && truncate -s 1G %s && %s | head -c 16M | zstd -q >part && "
                   "{ tar -c %s | head -c 512 | zstd -q && cat $(yes part | head -n 64) && "
                   "head -c 1024 /dev/zero | zstd -q; } >%s",
                   b->dir, name, source, name, b->tar);
    assert_int_equal(system(command), 0);
}

TEST(test_a_bomb_is_refused)
{
    struct fixture b;
    int fd, rc;

    need_root();
    need_zstd();
    assert_int_equal(unpack_entries(&b, NULL, 0), 0);
    write_large_layer(&b, "same", "yes");
    unpack_deinit(&b.unpack);
    fd = open(b.tar, O_RDONLY);
    rc = unpack_tar(&b.unpack, fd, &b.errmsg);
    close(fd);
    assert_int_equal(rc, ERR_MALFORMED);
    assert_non_null(strstr(b.errmsg.text, "no real layer"));
    box_deinit(&b);
}

/* A database or a disk image that is mostly empty. */
TEST(test_zeros_are_no_bomb_and_need_no_room)
{
    struct fixture b;
    struct stat st;
    int fd;

    need_root();
    need_zstd();
    assert_int_equal(unpack_entries(&b, NULL, 0), 0);
    write_large_layer(&b, "zeros", "cat /dev/zero");
    unpack_deinit(&b.unpack);
    fd = open(b.tar, O_RDONLY);
    assert_int_equal(unpack_tar(&b.unpack, fd, &b.errmsg), 0);
    close(fd);
    st = stat_in(&b, "zeros");
    assert_int_equal(st.st_size, GIB);
    assert_true((uint64_t)st.st_blocks * 512 < MIB);
    box_deinit(&b);
}

/* Each missing directory costs the same, however deep it is: this took minutes. */
TEST(test_a_deep_path_is_made_at_once)
{
    static char name[2 * 1900 + 2];
    const struct entry entries[] = { { "d/d/x", AE_IFREG, NULL, 0644, "x", NULL },
                                     { name, AE_IFREG, NULL, 0644, "deep", NULL } };
    struct fixture b;

    need_root();
    for (size_t i = 0; i < 1900; i++)
        memcpy(name + 2 * i, "d/", 2);
    name[2 * 1900] = 'f';
    assert_int_equal(unpack_entries(&b, entries, ARRAY_LEN(entries)), 0);
    assert_int_equal(stat_in(&b, name).st_size, 4);
    assert_int_equal(stat_in(&b, "d/d/x").st_size, 1);
    box_deinit(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_metadata_is_kept),
        cmocka_unit_test(test_whiteouts_become_overlayfs),
        cmocka_unit_test(test_nothing_leaves_the_directory),
        cmocka_unit_test(test_implicit_directories_take_the_lower_ones_attributes),
        cmocka_unit_test(test_directories_on_the_way_count_as_entries),
        cmocka_unit_test(test_a_bomb_is_refused),
        cmocka_unit_test(test_zeros_are_no_bomb_and_need_no_room),
        cmocka_unit_test(test_a_deep_path_is_made_at_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
