/* What the next image of a path carries, and what its rules say of the rest. */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "node/client/stack/build/path_changes.h"
#include "node/client/stack/file/stack.h"
#include "tests/support/unit.h"

/* Each word is PATH=DIGEST. The digest "d" is a folder, "B.." is binary, "L.." large and "x.." executable. */
static json_t *entries_of(const char *words)
{
    json_t *entries = json_pack("{s:{s:i}}", "", "Mode", S_IFDIR);
    char path[32], digest[8];

    for (int len; sscanf(words, " %31[^=]=%7s%n", path, digest, &len) == 2; words += len)
        (void)json_object_set_new_nocheck(
            entries, path,
            json_pack("{s:s, s:i, s:I, s:b}", "Digest", digest + (*digest == 'x'), "Mode",
                      *digest == 'd' ? S_IFDIR : S_IFREG | (*digest == 'x' ? S_IXUSR : 0), "Size",
                      (json_int_t)(*digest == 'L' ? PATH_RESENT_BYTES_MAX + 1 : 1), "IsBinary",
                      *digest == 'B'));
    return entries;
}

static void assert_keys(const json_t *object, const char *expected)
{
    char all[256] = "";
    size_t len = 0;

    EACH_FIELD (m, object)
        len += (size_t)snprintf(all + len, sizeof(all) - len, "%s", m.key);
    assert_string_equal(all, str_or_empty(expected));
}

TEST(test_a_version_has_the_users_changes_and_all_else_as_it_was)
{
    static const struct {
        const char *why, *sent, *local, *sender;
        const char *packed, *fetched, *kept; /* the paths, joined */
        enum sent_caution caution;
        bool differs, is_read_only, is_update, ignores;
    } rows[] = {
        { "nothing has changed", "/a=1", "/a=1", .packed = "/a" },
        { "a file becomes executable", "/a=1", "/a=x1", .packed = "/a", .differs = true },
        { "a new folder", "", "/f=d", .packed = "/f", .differs = true },
        { "a database and its folders stay behind", "/a.ini=1 /db=B1",
          "/a.ini=2 /db=B2 /f=d /f/1=B1", .caution = SENT_NEAR_DATA, .packed = "/a.ini",
          .kept = "/db", .differs = true },
        { "doubt alone makes no version", "/db=B1", "/db=B2 /f=d", .caution = SENT_PLAIN,
          .kept = "/db" },
        { "large data is not sent again", "/a.ini=1 /b.ini=1 /film=L1",
          "/a.ini=2 /b.ini=1 /film=L1", .caution = SENT_NEAR_DATA, .packed = "/a.ini/b.ini",
          .kept = "/film", .differs = true },
        { "unless an update has carried it", "/film=L1", "/film=L1", .caution = SENT_NEAR_DATA,
          .is_update = true, .packed = "/film" },
        { "another checkout's ignored file", "/f=d /f/key=1", "", .is_read_only = true,
          .ignores = true, .fetched = "/f/f/key" },
        { "also if its name is not UTF-8", "/\xe9=d /\xe9/k=1", "", .is_read_only = true,
          .ignores = true, .fetched = "/\xe9/\xe9/k" },
        { "a file in doubt with such a name", "/\xe9=B1", "/\xe9=B2", .caution = SENT_PLAIN,
          .kept = "x2fe9" },
        { "this one's", "/key=1", "", .sender = "me", .ignores = true, .differs = true },
        { "one whose folder has become a file", "/f=d /f/key=1", "/f=1", .ignores = true,
          .packed = "/f", .differs = true },
        { "the files of a node may be newer", "/a.ini=2 /key.ini=1", "/a.ini=1",
          .sender = PATH_SENDER_NODE, .caution = SENT_NEAR_DATA, .kept = "/a.ini/key.ini" },
        { "a commit changes nothing", "/.git=d /.git/HEAD=1", "", .is_read_only = true },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        json_auto_t *sent = json_pack("{s:s, s:o, s:{s:s*, s:s*}}", "Version", "v2", "Entries",
                                      entries_of(rows[i].sent), "Rules", "Sender", rows[i].sender,
                                      "First", rows[i].is_update ? "v1" : NULL);
        json_auto_t *local = entries_of(rows[i].local), *ignored = json_object();
        const struct path_versions v = { sent, local,           ignored,
                                         "me", rows[i].caution, rows[i].is_read_only };
        json_auto_t *lacking = path_changes_lacking(&v), *changes = NULL;

        print_message("  %s\n", rows[i].why);
        EACH_ITEM (path, rows[i].ignores ? lacking : NULL)
            (void)json_object_set_new_nocheck(ignored, text_at(path.value, ""), json_true());
        changes = path_changes_decide(&v);
        assert_int_equal(at(changes, "Differs") != NULL, rows[i].differs);
        assert_keys(at(changes, "Packed"), rows[i].packed);
        assert_keys(at(changes, "Fetched"), rows[i].fetched);
        assert_keys(at(changes, "Rules.Kept"), rows[i].kept);
        assert_string_equal(text_at(changes, "Rules.First"), rows[i].is_update ? "v1" : "v2");
    }
}

TEST(test_each_version_of_a_large_folder_says_that_it_is_only_a_part)
{
    json_auto_t *local = entries_of("/a.ini=1 /film=L1"), *first = path_changes_first(local, "me");
    json_auto_t *sent = json_pack("{s:s, s:o, s:O}", "Version", "v1", "Entries",
                                  entries_of("/a.ini=0"), "Rules", at(first, "Rules"));
    json_auto_t *next = path_changes_decide(&(struct path_versions){
        .sent = sent, .local = local, .checkout = "me", .caution = SENT_IN_DATA });

    assert_true(json_is_true(at(first, "Rules.NeedsWhole")));
    assert_keys(at(next, "Rules.Kept"), "/film");
    assert_true(json_is_true(at(next, "Rules.NeedsWhole")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_version_has_the_users_changes_and_all_else_as_it_was),
        cmocka_unit_test(test_each_version_of_a_large_folder_says_that_it_is_only_a_part),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
