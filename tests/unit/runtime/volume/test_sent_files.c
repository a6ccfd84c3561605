/* Sent files fill a volume, and later replace only what the application has left as it was. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "base/sys/process.h"
#include "base/units.h"
#include "runtime/host/tree.h"
#include "runtime/volume/sent_files.h"
#include "tests/support/privileges.h"
#include "tests/support/unit.h"

/* The scripts run in a folder that has "files", which is sent, and "v", the volume. */
struct row {
    const char *why;
    const char *first;   /* prepares both for the first call */
    const char *second;  /* and for a second call, of another version; NULL: there is none */
    const char *third;   /* the same */
    const char *holds;   /* must succeed in the end */
    const char *kept;    /* the paths that are reported */
    const char *name;    /* of a single file */
    const char *deleted; /* the paths that are reported as deleted */
    bool is_once, is_same_version;
    bool needs_whole;  /* the folder "whole" */
    bool reports_many; /* `kept` is not checked */
    bool lacks_names;  /* the top folder, after the first call, as with 0.15.0 */
    uid_t uid;
};

static char dir[64];
static struct path deleted;

static void run(const char *script)
{
    const struct path whole =
        path_of("cd %s; is() { [ \"$(cat \"v/$1\")\" = \"$2\" ]; }; set -e; %s", dir, script);
    struct buf output;
    int status = 0;

    buf_init(&output, KIB);
    assert_int_equal(process_run((const char *[]){ "sh", "-c", whole.text, NULL }, NULL, -1, 60000,
                                 &output, &status),
                     0);
    buf_deinit(&output);
    if (status != 0)
        fail_msg("failed: %s", script);
}

static void on_kept(void *kept, const char *path, UNUSED const char *reason)
{
    struct path *all = kept;

    *all = path_of("%.1000s%.1000s;", all->text, path);
}

static void on_deleted(UNUSED void *kept, const char *path)
{
    on_kept(&deleted, path, "");
}

static int open_version(UNUSED void *kept, const char *version)
{
    return open(path_of("%s/sent.%s", dir, version).text, O_RDONLY | O_CLOEXEC);
}

static int open_whole(UNUSED void *kept)
{
    return open(path_of("%s/whole", dir).text, O_RDONLY | O_CLOEXEC);
}

static int try_apply(const struct row *row, const char *version, struct path *kept,
                     struct errmsg *why)
{
    const int top = open(dir, O_RDONLY | O_CLOEXEC),
              volume = openat(top, "v", O_RDONLY | O_CLOEXEC);
    const struct sent_files s = { .from_dir = faccessat(top, "files", F_OK, 0) == 0 ? top : -1,
                                  .from_name = "files",
                                  .to_name = str_or_empty(row->name),
                                  .version = version,
                                  .updates = !row->is_once,
                                  .uid = row->uid,
                                  .gid = row->uid,
                                  .hidden_dir = openat(top, "hidden", O_RDONLY | O_CLOEXEC),
                                  .on_kept = on_kept,
                                  .on_deleted = on_deleted,
                                  .open_version = open_version,
                                  .open_whole = row->needs_whole ? open_whole : NULL,
                                  .ctx = kept };
    const int rc = sent_files_apply(&s, volume, why);

    fd_close(s.hidden_dir);
    fd_close(volume);
    fd_close(top);
    return rc;
}

static void apply(const struct row *row, const char *version, struct path *kept)
{
    struct errmsg why = { "" };

    if (try_apply(row, version, kept, &why) < 0)
        fail_msg("%s", why.text);
    run(path_of("mkdir -p sent.%s; [ ! -e files ] || cp -a files sent.%s; [ ! -e rules ] || cp "
                "rules sent.%s",
                version, version, version)
            .text);
}

static void check(const struct row *rows, size_t count)
{
    for (const struct row *row = rows; row < rows + count; row++) {
        struct path kept = { "" };

        print_message("  %s\n", row->why);
        assert_int_equal(dir_clear(dir), 0);
        run("mkdir v");
        run(row->first);
        deleted = kept;
        apply(row, "1", &kept);
        if (row->lacks_names)
            assert_int_equal(removexattr(path_of("%s/v", dir).text, "trusted.shoal_names"), 0);
        if (row->second != NULL) {
            run(row->second);
            apply(row, row->is_same_version ? "1" : "2", &kept);
        }
        if (row->third != NULL) {
            run(row->third);
            apply(row, "3", &kept);
        }
        run(row->holds);
        assert_string_equal(deleted.text, str_or_empty(row->deleted));
        if (!row->reports_many)
            assert_string_equal(kept.text, str_or_empty(row->kept));
    }
}

#define TWO_FILES          "mkdir -p files/d; echo 1 >files/a; echo 1 >files/d/b; "
#define OWNER(path, owner) "[ $(stat -c %u:%a v/" path ") = " owner " ]; "

TEST(test_data_is_copied_once)
{
    static const struct row rows[] = {
        { .why = "with owners, modes, times and links",
          .is_once = true,
          .first = TWO_FILES "ln -s /x files/l; chown -hR 70 files; chmod 700 files; chmod 4750 "
                             "files/a; touch -d @99 files/a",
          .holds = "is d/b 1; " OWNER("", "70:700") OWNER("a", "70:4750")
              OWNER("l", "70:777") "[ $(stat -c %Y v/a) = 99 ]; [ $(ls -A v | wc -l) = 3 ]" },
        { .why = "not again, also if the application has emptied it",
          .is_once = true,
          .first = TWO_FILES,
          .second = "rm -r v/*",
          .holds = "[ -z \"$(ls v)\" ]" },
        { .why = "never over other files",
          .is_once = true,
          .first = TWO_FILES "echo own >v/c",
          .holds = "[ \"$(ls v)\" = c ]" },
        { .why = "a single file",
          .is_once = true,
          .name = "f",
          .first = "echo 1 >files",
          .second = "echo 2 >files",
          .holds = "is f 1" },
        { .why = "a user that could not write gets the sender's files",
          .is_once = true,
          .uid = 33,
          .first = TWO_FILES
          "chown -R 501 files; chown 70 files/a; chmod 755 files; chmod 644 files/a files/d/b",
          .holds = OWNER("", "33:755") OWNER("d/b", "33:644") OWNER("a", "70:644") },
        { .why = "one that can does not",
          .is_once = true,
          .uid = 33,
          .first = "mkdir -m 777 files; chown 501 files",
          .holds = OWNER("", "501:777") },
        { .why = "an empty volume gets the owner from the image",
          .is_once = true,
          .first = "mkdir -m 700 hidden; chown 70 hidden; : >hidden/x",
          .holds = OWNER("", "70:700") "[ ! -e v/x ]" },
        { .why = "unless an import has given it one",
          .is_once = true,
          .first = "mkdir hidden; chown 70 v; chmod 750 v",
          .holds = OWNER("", "70:750") },
        { .why = "or else the user",
          .is_once = true,
          .uid = 33,
          .first = ":",
          .holds = OWNER("", "33:755") },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_settings_replace_only_what_the_application_has_not_written)
{
    static const struct row rows[] = {
        { .why = "changed, new and removed files",
          .first = TWO_FILES,
          .second = "echo 2 >files/a; echo 2 >files/c; rm -r files/d",
          .holds = "is a 2; is c 2; [ ! -e v/d/b ]",
          .deleted = "/d/b;" },
        { .why = "a file that was changed in place",
          .first = TWO_FILES,
          .second = "echo own >v/d/b; echo 2 | tee files/a >files/d/b",
          .holds = "is a 2; is d/b own",
          .kept = "/d/b;" },
        { .why = "or replaced",
          .first = TWO_FILES,
          .second = "echo own >v/t; mv v/t v/a; echo 2 >files/a",
          .holds = "is a own",
          .kept = "/a;" },
        { .why = "no report if the project has not changed it",
          .first = TWO_FILES,
          .second = "echo own >v/a",
          .holds = "is a own" },
        { .why = "a new file does not replace the application's",
          .first = TWO_FILES,
          .second = "echo own >v/c; echo 2 >files/c",
          .holds = "is c own",
          .kept = "/c;" },
        { .why = "nothing is removed once the application writes",
          .first = TWO_FILES,
          .second = "echo own >v/d/c; rm files/a",
          .holds = "is a 1",
          .kept = "/a;" },
        { .why = "nor is a file that it has renamed",
          .first = TWO_FILES,
          .second = "mv v/a v/c; echo 2 >files/d/b",
          .holds = "is c 1; is d/b 2",
          .kept = "/c;" },
        { .why = "a restart brings no deleted file back",
          .first = TWO_FILES,
          .second = "rm v/a",
          .is_same_version = true,
          .holds = "[ ! -e v/a ]" },
        { .why = "equal files that were there count as sent",
          .first = TWO_FILES "echo 1 >v/a",
          .second = "echo 2 >files/a",
          .holds = "is a 2; is d/b 1" },
        { .why = "the application's owner stays",
          .first = TWO_FILES,
          .second = "chown 70 v/a; echo 2 >files/a; chmod 640 files/a",
          .holds = "is a 2; " OWNER("a", "70:640") },
        { .why = "a file becomes executable",
          .first = TWO_FILES,
          .second = "chmod 755 files/a",
          .holds = "[ -x v/a ]" },
        { .why = "no link is followed",
          .first = TWO_FILES "mkdir outside; echo 1 >outside/b",
          .second = "rm -r v/d; ln -s ../outside v/d; echo 2 >files/d/b",
          .holds = "is d/b 1",
          .kept = "/d;" },
        { .why = "a single file",
          .name = "f",
          .first = "echo 1 >files",
          .second = "echo 2 >files",
          .holds = "is f 2" },
        { .why = "one that was changed",
          .name = "f",
          .first = "echo 1 >files",
          .second = "echo own >v/f; echo 2 >files",
          .holds = "is f own",
          .kept = ";" },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_what_the_application_has_deleted_stays_deleted)
{
    static const struct row rows[] = {
        { .why = "a file, while a new one arrives",
          .first = TWO_FILES,
          .second = "rm -r v/d/b sent.1; echo 2 >files/d/c",
          .holds = "[ ! -e v/d/b ]; is d/c 2",
          .kept = "/d/b;" },
        { .why = "a file that the project has changed",
          .first = TWO_FILES,
          .second = "rm v/a; echo 2 >files/a",
          .holds = "[ ! -e v/a ]",
          .kept = "/a;" },
        { .why = "a folder",
          .first = TWO_FILES,
          .second = "rm -r v/d",
          .third = "echo 2 >files/d/b",
          .holds = "[ ! -e v/d ]",
          .kept = "/d;" },
        { .why = "after a version without it, as in a rollback",
          .first = TWO_FILES,
          .second = "rm v/a files/a",
          .third = "echo 1 >files/a",
          .holds = "[ ! -e v/a ]",
          .kept = "/a;" },
        { .why = "what a deploy has deleted does return",
          .first = TWO_FILES,
          .second = "rm files/a",
          .third = "echo 1 >files/a",
          .holds = "is a 1",
          .deleted = "/a;" },
        { .why = "in a folder with more names than are recorded",
          .first = "mkdir files; cd files; touch $(seq 600)",
          .second = "rm v/*; echo 2 >files/c",
          .holds = "[ \"$(ls v)\" = c ]" },
        { .why = "also after a version without them",
          .first = "mkdir files; cd files; touch $(seq 600)",
          .second = "rm v/* files/*; echo 2 >files/c",
          .third = "cd files; touch $(seq 600)",
          .holds = "[ \"$(ls v)\" = c ]",
          .reports_many = true },
        { .why = "in a volume without names",
          .lacks_names = true,
          .first = TWO_FILES,
          .second = "rm v/a; echo own >v/d/b; echo 2 >files/c",
          .holds = "[ ! -e v/a ]; is c 2" },
        { .why = "whose files are gone too",
          .lacks_names = true,
          .first = TWO_FILES,
          .second = "rm -r v/a sent.1; echo own >v/d/b",
          .third = "rm -r sent.2 files/a; mkdir files/e; echo 2 >files/e/c",
          .holds = "[ ! -e v/a ]; is e/c 2",
          .kept = "/a;" },
        { .why = "a journal that was never sent",
          .first = TWO_FILES,
          .second = "echo own >v/a; echo 2 | tee files/a-wal >files/my-journal",
          .holds = "[ ! -e v/a-wal ]; is my-journal 2",
          .kept = "/a-wal;" },
    };

    check(rows, ARRAY_LEN(rows));
}

#define RULES(caution, more) "echo '{\"First\": \"1\", \"Caution\": " #caution more "}' >rules; "
#define KEPT_DB              ", \"Kept\": {\"/db\": {\"Digest\": \"sha256:'$(printf %064d 0)'\"}}"
#define HOME                 "mkdir files; echo 1 >files/a.yaml; echo 1 >files/b.yaml; printf 'old\\0' >files/db; "

TEST(test_a_version_with_rules_is_compared_file_by_file)
{
    static const struct row rows[] = {
        { .why = "an edit and a deletion arrive beside a database",
          .is_once = true,
          .first = HOME,
          .second =
              RULES(2, KEPT_DB) "echo own >v/db; rm files/db files/b.yaml; echo 2 >files/a.yaml",
          .holds = "is a.yaml 2; is db own; [ ! -e v/b.yaml ]",
          .deleted = "/b.yaml;" },
        { .why = "a file that the image leaves out stays",
          .first = HOME,
          .second = RULES(0, KEPT_DB) "rm files/db",
          .holds = "[ -s v/db ]" },
        { .why = "a changed file is not deleted",
          .first = HOME,
          .second = RULES(1, "") "echo own >v/b.yaml; rm files/b.yaml",
          .holds = "is b.yaml own",
          .kept = "/b.yaml;" },
        { .why = "an unchanged database is not replaced",
          .is_once = true,
          .first = HOME,
          .second = RULES(2, "") "printf 'new\\0' >files/db",
          .holds = "cmp v/db sent.1/files/db",
          .kept = "/db;" },
        { .why = "a copy by the user settles a conflict",
          .first = HOME,
          .second = RULES(1, "") "echo own >v/a.yaml; echo 2 >files/a.yaml",
          .third = "echo 2 >v/a.yaml; echo 3 >files/a.yaml",
          .holds = "is a.yaml 3",
          .kept = "/a.yaml;" },
        { .why = "data knows what was sent without the first image",
          .is_once = true,
          .first = HOME "echo '{}' >rules",
          .second = RULES(2, "") "rm -r sent.1; echo 2 >files/a.yaml",
          .holds = "is a.yaml 2" },
        { .why = "another first version does not update data",
          .is_once = true,
          .first = HOME "echo '{}' >rules",
          .second = "echo 2 >files/a.yaml",
          .holds = "is a.yaml 1" },
    };

    check(rows, ARRAY_LEN(rows));
}

#define LISTED                                                                              \
    HOME "mkdir whole; cp -a files whole; rm files/db; echo '{\"Caution\": 3" KEPT_DB "}' " \
         ">rules; "

TEST(test_only_a_new_volume_needs_the_files_that_a_version_lists)
{
    static const struct row rows[] = {
        { .why = "it gets them, and the version's own files on top",
          .is_once = true,
          .needs_whole = true,
          .first = LISTED "echo 2 >files/a.yaml",
          .holds = "is a.yaml 2; is b.yaml 1; cmp v/db whole/files/db" },
        { .why = "an update does without them",
          .is_once = true,
          .needs_whole = true,
          .first = LISTED,
          .second = RULES(3, KEPT_DB) "rm -r whole; echo 2 >files/a.yaml",
          .holds = "is a.yaml 2; [ -s v/db ]" },
        { .why = "a listed file that the application has deleted stays deleted",
          .is_once = true,
          .needs_whole = true,
          .first = LISTED,
          .second = RULES(0, "") "rm -r whole v/db; echo 2 >files/db",
          .holds = "[ ! -e v/db ]",
          .kept = "/db;" },
        { .why = "a listed file that a later copy of the folder lacks is named",
          .is_once = true,
          .needs_whole = true,
          .first = LISTED "rm whole/files/db",
          .holds = "[ ! -e v/db ]",
          .kept = "/db;" },
        { .why = "a restored volume is left alone",
          .is_once = true,
          .needs_whole = true,
          .first = LISTED "rm -r whole; echo own >v/db",
          .holds = "[ $(ls -A v) = db ]" },
        { .why = "another first version does not update data",
          .is_once = true,
          .needs_whole = true,
          .first = LISTED,
          .second = "echo 2 >files/a.yaml",
          .holds = "is a.yaml 1" },
    };
    struct path kept = { "" };
    struct errmsg why = { "" };

    check(rows, ARRAY_LEN(rows));
    assert_int_equal(dir_clear(dir), 0);
    run("mkdir v; " LISTED "mv whole away");
    assert_true(try_apply(&rows[0], "1", &kept, &why) < 0);
    assert_non_null(strstr(why.text, "shoal stack deploy"));
    run("[ -z \"$(ls -A v)\" ]; echo restored >v/db");
    apply(&rows[0], "1", &kept);
    run("rm v/db; mv away whole");
    apply(&rows[0], "1", &kept);
    run("[ -s v/db ]");
}

/* A client before 0.16.0 drops the name of that image from the spec. */
TEST(test_a_new_volume_is_not_filled_from_a_part_alone)
{
    static const struct row nameless = { .is_once = true },
                            named = { .is_once = true, .needs_whole = true };
    struct path kept = { "" };
    struct errmsg why = { "" };

    assert_int_equal(dir_clear(dir), 0);
    run("mkdir v; " LISTED RULES(3, ", \"NeedsWhole\": true" KEPT_DB));
    assert_true(try_apply(&nameless, "1", &kept, &why) < 0);
    assert_non_null(strstr(why.text, "shoal stack rm"));
    run("[ -z \"$(ls -A v)\" ]");
    apply(&named, "1", &kept);
    run("echo 2 >files/a.yaml");
    apply(&nameless, "2", &kept);
    run("[ -s v/db ]; [ $(cat v/a.yaml) = 2 ]");
}

TEST(test_an_interrupted_first_copy_is_completed)
{
    struct path kept = { "" };

    assert_int_equal(dir_clear(dir), 0);
    run(TWO_FILES "mkdir v; : >v/a; : >v/.shoal-sending");
    assert_int_equal(
        setxattr(path_of("%s/v", dir).text, "trusted.shoal_files", "filling", strlen("filling"), 0),
        0);
    apply(&(struct row){ .is_once = true }, "1", &kept);
    run("is a 1; is d/b 1; [ $(ls -A v | wc -l) = 2 ]");
}

TEST(test_a_folder_from_a_failed_update_has_its_owner_and_mode)
{
    const struct row row = { 0 };
    struct path kept = { "" };
    struct rlimit usual;
    int rc;

    assert_int_equal(dir_clear(dir), 0);
    run(TWO_FILES "mkdir v");
    apply(&row, "1", &kept);
    run("mkdir files/new; seq 9999 >files/new/large; chown 70 files/new; chmod 750 files/new");
    (void)signal(SIGXFSZ, SIG_IGN);
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &usual), 0);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){ KIB, usual.rlim_max }), 0);
    rc = try_apply(&row, "2", &kept, &(struct errmsg){ "" });
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &usual), 0);
    assert_int_equal(rc, -EFBIG);
    run("[ -d v/new ]");
    apply(&row, "3", &kept);
    run(OWNER("new", "70:750"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_data_is_copied_once),
        cmocka_unit_test(test_settings_replace_only_what_the_application_has_not_written),
        cmocka_unit_test(test_what_the_application_has_deleted_stays_deleted),
        cmocka_unit_test(test_a_version_with_rules_is_compared_file_by_file),
        cmocka_unit_test(test_only_a_new_volume_needs_the_files_that_a_version_lists),
        cmocka_unit_test(test_a_new_volume_is_not_filled_from_a_part_alone),
        cmocka_unit_test(test_an_interrupted_first_copy_is_completed),
        cmocka_unit_test(test_a_folder_from_a_failed_update_has_its_owner_and_mode),
    };
    int failed;

    if (privileges_missing() != NULL) {
        (void)puts("skipped: needs root, for owners and trusted attributes");
        return 77;
    }
    (void)snprintf(dir, sizeof(dir), "/tmp/shoal-sent.XXXXXX");
    if (mkdtemp(dir) == NULL)
        return 1;
    failed = cmocka_run_group_tests(tests, NULL, NULL);
    return tree_remove(dir) < 0 ? 1 : failed;
}
