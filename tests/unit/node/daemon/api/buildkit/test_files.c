/* What a client's list of files does to a directory. */
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "node/daemon/api/buildkit/files.h"
#include "runtime/host/tree.h"
#include "tests/support/unit.h"

static struct path outer;
static int root;

static int set_up(UNUSED void **state)
{
    outer = path_of("/tmp/shoal-files-XXXXXX");
    if (mkdtemp(outer.text) == NULL || chdir(outer.text) < 0 || mkdir("root", 0700) < 0)
        return -1;
    root = open("root", O_RDONLY | O_CLOEXEC);
    return file_write("outside", slice_of_str("mine"), 0600);
}

static int tear_down(UNUSED void **state)
{
    fd_close(root);
    return tree_remove(outer.text);
}

struct item {
    const char *path; /* NULL ends a list */
    mode_t mode;
    const char *link;
};
#define LIST(...) ((const struct item[]){ __VA_ARGS__, { 0 } })
#define REGULAR(path)            \
    {                            \
        path, S_IFREG | 0644, "" \
    }
#define DIRECTORY(path)          \
    {                            \
        path, S_IFDIR | 0755, "" \
    }

static uint32_t small_resent;
static int64_t modified = -1;

/* Each file has 4 bytes; `data` is sent for the first entry, unless it is NULL. 1: more is wanted. */
static int receive(const struct item *items, const char *data, bool ends)
{
    struct files *f = files_receiver(root, (struct files_reuse){ .is_allowed = true,
                                                                 .small_resent = small_resent }),
                 client = { 0 };
    int rc;

    buf_init(&client.out, MIB);
    for (; items->path != NULL; items++) {
        Bk__Packet p = BK__PACKET__INIT;
        Bk__Entry e = BK__ENTRY__INIT;

        e.path = unconst(items->path);
        e.link = unconst(items->link);
        e.mode = files_mode_to_wire(items->mode);
        e.size = 4;
        e.modified = modified;
        p.entry = &e;
        message_frame(&client.out, &p);
    }
    message_frame(&client.out, NULL);
    if (data != NULL)
        files_put(&client, PACKET_DATA, 0, slice_of_str(data));
    if (ends)
        files_put(&client, PACKET_DATA, 0, slice_of_str(""));
    rc = files_step(f, buf_slice(&client.out));
    rc = rc < 0 ? rc : !f->is_complete;
    buf_deinit(&client.out);
    files_free(f);
    return rc;
}

TEST(test_no_path_leaves_the_directory)
{
    const struct item *const lists[] = {
        LIST(REGULAR("../new")),
        LIST(REGULAR("")),
        LIST({ "a", S_IFLNK, ".." }, REGULAR("a/new")),
        LIST(DIRECTORY("a"), { "a", S_IFLNK, ".." }),
        LIST(DIRECTORY("a"), REGULAR("b/new")),
        LIST(DIRECTORY("."), REGULAR("./new")),
        LIST(DIRECTORY(".."), REGULAR("../new")),
        LIST({ "a", S_IFREG, "../outside" }),
        LIST({ "a", S_IFLNK, ".." }, { "b", S_IFREG, "a/outside" }),
        LIST({ "a", S_IFBLK, "" }),
    };

    for (size_t i = 0; i < ARRAY_LEN(lists); i++)
        assert_true(receive(lists[i], NULL, false) < 0);
    assert_int_equal(access("new", F_OK), -1);
}

TEST(test_a_link_of_an_earlier_transfer_is_not_followed)
{
    char text[16];

    assert_int_equal(
        receive(LIST({ "a", S_IFLNK, "../outside" }, { "b", S_IFLNK, ".." }), NULL, false), 0);
    assert_int_equal(receive(LIST(REGULAR("a"), DIRECTORY("b")), "data", true), 0);
    assert_true(file_read_text("outside", text, sizeof(text)) >= 0);
    assert_string_equal(text, "mine");
}

TEST(test_only_a_whole_file_is_used_again)
{
    assert_int_equal(receive(LIST(REGULAR("a")), "data", false), 1);
    assert_int_equal(receive(LIST(REGULAR("a")), NULL, true), -EACCES);
    assert_int_equal(receive(LIST(REGULAR("a")), "data", true), 0);
    assert_int_equal(receive(LIST(REGULAR("a")), NULL, false), 0);
    assert_int_equal(receive(LIST(REGULAR("a")), "more", true), ERR_MALFORMED);
}

TEST(test_a_file_that_another_directory_could_have_sent_is_not_used_again)
{
    assert_int_equal(receive(LIST(REGULAR("a")), "data", true), 0);
    small_resent = 1;
    assert_int_equal(receive(LIST(REGULAR("a")), "more", true), 0);
    small_resent = 0;
    modified = 5 * (int64_t)NS_PER_S;
    for (int i = 0; i < 2; i++)
        assert_int_equal(receive(LIST(REGULAR("a")), "data", true), 0);
    modified = -1;
}

TEST(test_no_file_is_changed_in_place)
{
    struct stat st;

    assert_int_equal(receive(LIST(REGULAR("a")), "data", true), 0);
    assert_int_equal(link("root/a", "kept"), 0);
    assert_int_equal(receive(LIST({ "a", S_IFREG | 0755, "" }), "data", true), 0);
    assert_int_equal(stat("kept", &st), 0);
    assert_int_equal(st.st_mode, S_IFREG | 0644);
}

TEST(test_what_is_not_listed_is_removed)
{
    assert_int_equal(
        receive(LIST(DIRECTORY("a"), REGULAR("a/x"), DIRECTORY("b"), REGULAR("b/x"), REGULAR("c")),
                NULL, false),
        1);
    assert_int_equal(receive(LIST(DIRECTORY("b")), NULL, false), 0);
    assert_int_equal(rmdir("root/b"), 0);
    assert_int_equal(rmdir("root"), 0);
}

int main(void)
{
#define IN_DIRECTORY(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        IN_DIRECTORY(test_no_path_leaves_the_directory),
        IN_DIRECTORY(test_a_link_of_an_earlier_transfer_is_not_followed),
        IN_DIRECTORY(test_only_a_whole_file_is_used_again),
        IN_DIRECTORY(test_a_file_that_another_directory_could_have_sent_is_not_used_again),
        IN_DIRECTORY(test_no_file_is_changed_in_place),
        IN_DIRECTORY(test_what_is_not_listed_is_removed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
