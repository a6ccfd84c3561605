/* The copy that an import makes ends up equal to its source. */
#include <stdlib.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "base/sys/process.h"
#include "node/client/stack/import/files.h"
#include "tests/support/skip.h"
#include "tests/unit/node/client/cli/support_stack_file.h"

static void shell(const char *dir, const char *script)
{
    struct buf output;
    int status = -1;

    buf_init(&output, 4096);
    assert_int_equal(
        process_run(
            (const char *const[]){ "sh", "-ec", path_of("cd \"$0\"; %s", script).text, dir, NULL },
            NULL, -1, 60000, &output, &status),
        0);
    if (status != 0)
        fail_msg("%s: %.*s", script, (int)output.len, (const char *)output.ptr);
    buf_deinit(&output);
}

TEST(test_the_last_round_writes_only_the_differences_of_large_files)
{
    char dir[] = "/tmp/shoal-import.XXXXXX";
    json_auto_t *copies = NULL;
    time_t round = 0;

    assert_non_null(mkdtemp(dir));
    copies = parse(path_of("[{'From':'%s/from','To':'%s/to'},{'From':'%s/outside/"
                           "one','Name':'one2','To':'%s/file'}]",
                           dir, dir, dir, dir)
                       .text);
    shell(dir, "mkdir from to file outside; head -c 5000000 /dev/urandom >big; cd from;"
               "for f in table grows shrinks linked ../outside/one ../outside/other; do cp ../big "
               "$f; done;"
               "ln linked twin; ln -s \"$0/outside\" folder; echo old >small");
    assert_true(import_files_measure(copies, dir));
    assert_true(import_files_copy(copies, NULL, false, &round));
    /* The times of table and small stay, as after a write through a mapping. */
    shell(
        dir,
        "stat -c %i to/table file/one2 >inodes; cd from; put() { echo new | dd of=$1 bs=1 seek=$2 "
        "conv=notrunc; };"
        "put table 4999990; put small 0; touch -r ../to/table table; touch -r ../to/small small;"
        "put grows 6000000; truncate -s 4500000 shrinks; put ../outside/one 7;"
        "rm twin; cp linked twin; put twin 9; cp table new; rm folder; mkdir folder; cp table "
        "folder/other");
    assert_true(import_files_copy(copies, NULL, true, &round));
    shell(dir, "diff -r --no-dereference from to; cmp outside/one file/one2; cmp big outside/other;"
               "stat -c %i to/table file/one2 | cmp - inodes; rm -r \"$0\"");
}

TEST(test_a_source_may_lose_its_files_but_not_its_directory)
{
    char dir[] = "/tmp/shoal-import.XXXXXX";
    json_auto_t *copies = NULL;
    time_t round = 0;

    assert_non_null(mkdtemp(dir));
    copies = parse(path_of("[{'From':'%s/from','To':'%s/to'}]", dir, dir).text);
    shell(dir, "mkdir from to; echo 1 >from/pid");
    assert_true(import_files_measure(copies, dir));
    assert_true(import_files_copy(copies, NULL, false, &round));
    shell(dir, "rm from/pid");
    assert_true(import_files_copy(copies, NULL, true, &round));
    shell(dir, "test ! -e to/pid; mv from unmounted; mkdir from");
    assert_false(import_files_copy(copies, NULL, true, &round));
    shell(dir, "rm -r \"$0\"");
}

TEST(test_a_bound_link_is_copied_as_its_file)
{
    char dir[] = "/tmp/shoal-import.XXXXXX";
    json_auto_t *copies = NULL;
    time_t round = 0;

    assert_non_null(mkdtemp(dir));
    copies = parse(path_of("[{'From':'%s/link','Name':'link','To':'%s/to'}]", dir, dir).text);
    shell(dir, "mkdir to; echo old >file; ln -s file link");
    assert_true(import_files_measure(copies, dir));
    assert_true(import_files_copy(copies, NULL, false, &round));
    shell(dir, "echo new >file; touch -r to/link file");
    assert_true(import_files_copy(copies, NULL, true, &round));
    shell(dir, "test ! -L to/link; cmp file to/link; rm -r \"$0\"");
}

static void need_root(void)
{
    if (geteuid() != 0)
        SKIP("needs root, to give files other owners");
}

TEST(test_files_get_the_owners_that_the_containers_have_seen)
{
    char dir[] = "/tmp/shoal-import.XXXXXX";
    json_auto_t *owners = parse("{'Users':'0 1000 1\\n1 2000 100\\n','Groups':'0 3000 100\\n'}");
    json_auto_t *copies = NULL, *read = NULL, *written = NULL;
    time_t round = 0;

    need_root();
    assert_non_null(mkdtemp(dir));
    copies = parse(path_of("[{'From':'%s/from','To':'%s/to'}]", dir, dir).text);
    read = parse(path_of("[{'From':'%s/from','What':'./from','IsReadOnly':true}]", dir).text);
    written = parse(path_of("[{'From':'%s/from','What':'./from'}]", dir).text);
    shell(dir, "umask 022; mkdir from to; chown 1000:3000 from; echo >from/foreign; chown 7:7 "
               "from/foreign");
    assert_true(import_files_check_owners(written, owners));
    assert_true(import_files_measure(copies, dir));
    assert_true(import_files_copy(copies, owners, false, &round));
    shell(
        dir,
        "umask 022; echo >from/late; ln -s late from/link; chown -h 2032:3033 from/late from/link");
    assert_true(import_files_copy(copies, owners, true, &round));
    shell(
        dir,
        "test \"$(stat -c %u:%g to to/foreign to/late to/link | xargs)\" = '0:0 7:7 33:33 33:33'");

    assert_false(import_files_check_owners(written, owners));
    assert_true(import_files_check_owners(written, NULL));
    assert_true(import_files_check_owners(read, owners));
    shell(dir, "chmod 600 from/late");
    assert_false(import_files_check_owners(read, owners));
    shell(dir, "rm -r \"$0\"");
}

TEST(test_a_file_seems_written_if_it_is_newer_than_its_container_or_has_another_owner)
{
    char dir[] = "/tmp/shoal-import.XXXXXX";
    struct path file;

    need_root();
    assert_non_null(mkdtemp(dir));
    file = path_of("%s/compose.yaml", dir);
    shell(dir, "echo >compose.yaml; echo >key; : >mount-point; touch -d 2020-01-01T00:00:00.5Z "
               "compose.yaml key");
    assert_false(import_files_seem_written(dir, "2020-01-01T00:00:00.600000001Z", file.text));
    assert_true(import_files_seem_written(dir, "2020-01-01T00:00:00.4Z", file.text));
    shell(dir, "chown 33 key");
    assert_true(import_files_seem_written(dir, "2021-01-01T00:00:00Z", file.text));
    shell(dir, "rm -r \"$0\"");
}

TEST(test_mirroring_needs_room_for_the_largest_copy_once_more)
{
    json_auto_t *copies = parse("[{'Bytes':1},{'Bytes':1}]");
    struct statvfs disk;

    assert_true(import_files_check_mirroring(copies, "/tmp"));
    assert_int_equal(statvfs("/tmp", &disk), 0);
    spec_put(json_array_get(copies, 1), "Bytes",
             json_integer((json_int_t)disk.f_bavail * (json_int_t)disk.f_frsize / 4 * 3));
    assert_false(import_files_check_mirroring(copies, "/tmp"));
    spec_put(json_array_get(copies, 1), "IsDirect", json_true());
    assert_true(import_files_check_mirroring(copies, "/tmp"));
    spec_put(json_array_get(copies, 0), "Bytes",
             json_integer((json_int_t)disk.f_bavail * (json_int_t)disk.f_frsize / 2));
    assert_false(import_files_fit_thin(copies, "/tmp"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_last_round_writes_only_the_differences_of_large_files),
        cmocka_unit_test(test_a_source_may_lose_its_files_but_not_its_directory),
        cmocka_unit_test(test_a_bound_link_is_copied_as_its_file),
        cmocka_unit_test(test_files_get_the_owners_that_the_containers_have_seen),
        cmocka_unit_test(
            test_a_file_seems_written_if_it_is_newer_than_its_container_or_has_another_owner),
        cmocka_unit_test(test_mirroring_needs_room_for_the_largest_copy_once_more),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
