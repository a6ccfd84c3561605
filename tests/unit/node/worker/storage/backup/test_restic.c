/* How restic is called, and what a user is told when it fails. A script stands in for it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "node/shared/object/volume_copy.h"
#include "node/worker/storage/backup/restic.h"
#include "tests/support/unit.h"

static bool names_the_proxy(const char *dir, const char *repository)
{
    static const char keys[] = "[default]\naws_access_key_id=a\naws_secret_access_key=b\n";
    struct path place = path_of("%s", repository);
    char none[] = "";
    struct backup_settings settings = { .repository = place.text, .host_key = none };
    struct background_job job = { 0 };
    struct restic r;

    assert_int_equal(
        restic_open(&r, &job, &settings, "data", dir, slice_of_str("word"), slice_of_str(keys)), 0);
    assert_int_equal(restic_reach(&r), ERR_FORBIDDEN);
    restic_close(&r);
    assert_null(strstr(job.errmsg.text, "hunter22"));
    return strstr(job.errmsg.text, "no_proxy") != NULL;
}

TEST(test_a_failure_of_s3_names_the_proxy_that_may_have_caused_it)
{
    char dir[] = "/tmp/shoal-restic.XXXXXX";
    struct path script;
    FILE *f;

    assert_non_null(mkdtemp(dir));
    script = path_of("%s/restic", dir);
    f = fopen(script.text, "we");
    assert_non_null(f);
    assert_true(fputs("#!/bin/sh\necho 'Fatal: Stat: Access Denied.' >&2\nexit 1\n", f) >= 0);
    assert_int_equal(fclose(f), 0);
    assert_int_equal(chmod(script.text, 0700), 0);
    assert_int_equal(clearenv(), 0);
    assert_int_equal(setenv("PATH", path_of("%s:/usr/bin:/bin", dir).text, 1), 0);

    assert_false(names_the_proxy(dir, "s3:https://store.invalid/b"));
    assert_int_equal(setenv("https_proxy", "http://me:hunter22@proxy.invalid", 1), 0);
    assert_true(names_the_proxy(dir, "s3:https://store.invalid/b"));
    assert_false(names_the_proxy(dir, "s3:http://store.invalid/b"));
    assert_false(names_the_proxy(dir, "sftp://me@store.invalid//b"));
    assert_int_equal(unlink(script.text), 0);
    assert_int_equal(rmdir(dir), 0);
}

TEST(test_a_backup_can_have_a_tag_for_each_volume_of_the_largest_set)
{
    char dir[] = "/tmp/shoal-restic.XXXXXX", none[] = "", tags[2 * COPY_COMMANDS_MAX] = "a";
    const struct path text = path_of(
        "#!/bin/sh\n[ $(printf '%%s\\n' \"$@\" | grep -cx -e --tag=a) = %d ]\n", COPY_COMMANDS_MAX);
    struct backup_settings settings = { .repository = dir, .host_key = none };
    struct background_job job = { 0 };
    struct restic r;
    int rc;

    for (size_t i = 1; i + 1 < sizeof(tags); i++)
        tags[i] = i % 2 == 0 ? 'a' : ',';
    assert_non_null(mkdtemp(dir));
    assert_int_equal(file_replace_in(dir, "restic", slice_of_str(text.text), 0700, FILE_SYNCED), 0);
    assert_int_equal(setenv("PATH", path_of("%s:/usr/bin:/bin", dir).text, 1), 0);
    assert_int_equal(
        restic_open(&r, &job, &settings, "data", dir, slice_of_str("word"), slice_of_str("")), 0);
    rc = RESTIC(&r, "backup", "--tag", tags, "data");
    restic_close(&r);
    assert_int_equal(unlink(path_of("%s/restic", dir).text), 0);
    assert_int_equal(rmdir(dir), 0);
    assert_int_equal(rc, 0);
}

struct visitor {
    struct background_job job;
    struct path place;
    const char *dir;
    uv_thread_t thread;
    int result;
};

static void back_up(void *visitor)
{
    struct visitor *v = visitor;
    char none[] = "";
    struct restic r;

    v->result = restic_open(
        &r, &v->job, &(struct backup_settings){ .repository = v->place.text, .host_key = none },
        "data", v->dir, slice_of_str("word"), slice_of_str(""));
    if (v->result == 0)
        v->result = RESTIC(&r, "backup", "data");
    restic_close(&r);
}

/* The accounts differ, and the host is the same. The script reads 1 MB, and runs until it is ended. */
TEST(test_a_third_upload_to_a_host_waits_and_the_others_count_their_bytes)
{
    static const char text[] = "#!/bin/sh\nhead -c 1000000 /dev/zero >/dev/null\nexec sleep 600\n";
    char dir[] = "/tmp/shoal-restic.XXXXXX";
    struct visitor all[3] = { 0 };

    assert_non_null(mkdtemp(dir));
    assert_int_equal(file_replace_in(dir, "restic", slice_of_str(text), 0700, FILE_SYNCED), 0);
    assert_int_equal(setenv("PATH", path_of("%s:/usr/bin:/bin", dir).text, 1), 0);
    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        all[i].place = path_of("sftp://user%zu@store.invalid//b", i);
        all[i].dir = dir;
        assert_int_equal(uv_thread_create(&all[i].thread, back_up, &all[i]), 0);
        while (all[i].job.bytes_done < 1000000 && !all[i].job.is_queued)
            uv_sleep(1);
        assert_int_equal(all[i].job.is_queued, i == 2);
    }
    all[0].job.is_cancelled = true;
    while (all[2].job.bytes_done < 1000000)
        uv_sleep(1);
    assert_false(all[2].job.is_queued);
    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        all[i].job.is_cancelled = true;
        assert_int_equal(uv_thread_join(&all[i].thread), 0);
    }
    assert_int_equal(unlink(path_of("%s/restic", dir).text), 0);
    assert_int_equal(rmdir(dir), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_failure_of_s3_names_the_proxy_that_may_have_caused_it),
        cmocka_unit_test(test_a_backup_can_have_a_tag_for_each_volume_of_the_largest_set),
        cmocka_unit_test(test_a_third_upload_to_a_host_waits_and_the_others_count_their_bytes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
