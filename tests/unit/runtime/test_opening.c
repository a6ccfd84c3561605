/* Opening after something went wrong: what cannot be cleaned up or read does not keep a node down. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <unistd.h>

#include <linux/fs.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "support_group.h"
#include "tests/support/unit.h"

/* Directories that a crash might leave; `file` in each cannot be removed. */
static const char *const leftovers[] = {
    "state/layers/77/root",    "state/blobs/tmp/7", "state/volumes/half/_data",
    "state/containers/half/w", "run/containers/c",
};

static bool set_immutable(const char *path, int flags)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    bool ok = fd >= 0 && ioctl(fd, FS_IOC_SETFLAGS, &flags) == 0;

    if (fd >= 0)
        close(fd);
    return ok;
}

TEST(test_leftovers_that_cannot_be_removed_do_not_prevent_opening)
{
    size_t stuck = 0;

    NEED_CONTAINERS();
    fixture_close(&fx);
    for (size_t i = 0; i < ARRAY_LEN(leftovers); i++) {
        struct path dir = path_of("%s/%s", fx.dir, leftovers[i]);
        struct path file = path_of("%s/file", dir.text);

        assert_int_equal(dir_make(dir.text, 0755), 0);
        assert_int_equal(file_write(file.text, slice_of_str("x"), 0644), 0);
        stuck += set_immutable(file.text, FS_IMMUTABLE_FL);
    }
    assert_int_equal(
        file_write(path_of("%s/state/volumes/half/removed", fx.dir).text, slice_of_str(""), 0600),
        0);
    if (stuck == 0)
        print_message("  this file system has no immutable files\n");
    fixture_open(&fx);
    fixture_close(&fx);
    for (size_t i = 0; i < ARRAY_LEN(leftovers); i++)
        (void)set_immutable(path_of("%s/%s/file", fx.dir, leftovers[i]).text, 0);
    fixture_open(&fx);
    for (size_t i = 0; i < ARRAY_LEN(leftovers); i++)
        assert_int_equal(access(path_of("%s/%s", fx.dir, leftovers[i]).text, F_OK), -1);
}

/* conmon writes the status under such a name, and renames the file. */
TEST(test_an_exit_status_that_is_being_written_is_no_leftover)
{
    struct path written = path_of("%s/exits/ending.8TGD13", fx.state_dir);
    struct path stray = path_of("%s/exits/removed.8TGD13", fx.state_dir);

    NEED_CONTAINERS();
    start_forever(&fx, "ending");
    fixture_close(&fx);
    assert_int_equal(file_write(written.text, slice_of_str("6"), 0600), 0);
    assert_int_equal(file_write(stray.text, slice_of_str("6"), 0600), 0);
    fixture_open(&fx);
    remove_container(&fx, "ending", REMOVE_FORCE);
    assert_int_equal(access(written.text, F_OK), 0);
    assert_int_equal(access(stray.text, F_OK), -1);
}

static void on_volume(void *owner, int err, const char *message,
                      UNUSED const struct volume_info *volume)
{
    on_waited(owner, err, message);
}

/* Its options say where the data is: without them a container would write elsewhere. */
TEST(test_a_damaged_volume_is_refused_and_the_others_work)
{
    struct waited good = { .fixture = &fx }, bad = { .fixture = &fx };
    struct path meta = path_of("%s/volumes/bad/meta", fx.state_dir);
    struct container_spec spec;
    char message[1024];

    NEED_CONTAINERS();
    runtime_volume_create(fx.rt, "good", NULL, NULL, on_volume, &good);
    runtime_volume_create(fx.rt, "bad", NULL, NULL, on_volume, &bad);
    assert_int_equal(wait_call(&good), 0);
    assert_int_equal(wait_call(&bad), 0);
    assert_int_equal(file_write(path_of("%s/volumes/bad/_data/kept", fx.state_dir).text,
                                slice_of_str("x"), 0644),
                     0);
    fixture_close(&fx);
    assert_int_equal(file_write(meta.text, slice_of_str("\xc1 torn"), 0600), 0);
    fixture_open(&fx);
    spec_init(&spec, "uses1", "touch /v/file");
    add_mount(&spec, CONTAINER_MOUNT_VOLUME, "good", "/v");
    assert_int_equal(create_and_start(&fx, &spec, message), 0);
    assert_int_equal(wait_exited(&fx, "uses1")->exit_code, 0);
    fields_deinit(&container_spec_type, &spec);
    spec_init(&spec, "uses2", "touch /v/file");
    add_mount(&spec, CONTAINER_MOUNT_VOLUME, "bad", "/v");
    assert_int_equal(create_and_start(&fx, &spec, message), ERR_CORRUPT);
    assert_non_null(strstr(message, "volume bad"));
    fields_deinit(&container_spec_type, &spec);
    assert_int_equal(access(path_of("%s/volumes/bad/_data/kept", fx.state_dir).text, F_OK), 0);
}

/* Its writable layer may be all that is left of somebody's data. */
TEST(test_a_container_whose_record_is_damaged_keeps_its_files)
{
    struct path file = path_of("%s/containers/torn/upper/kept", fx.state_dir);
    struct path record = path_of("%s/containers/torn/spec", fx.state_dir);
    struct container_spec spec;
    char message[1024];

    NEED_CONTAINERS();
    spec_init(&spec, "torn", "echo x >/kept");
    assert_int_equal(create_and_start(&fx, &spec, message), 0);
    assert_int_equal(wait_exited(&fx, "torn")->exit_code, 0);
    fields_deinit(&container_spec_type, &spec);
    fixture_close(&fx);
    assert_int_equal(file_write(record.text, slice_of_str("\xc1 torn"), 0600), 0);
    fixture_open(&fx);
    assert_null(runtime_container_inspect(fx.rt, "torn"));
    assert_int_equal(access(file.text, F_OK), 0);
}

/* Containers know their images by digest, and names come back with the next pull. */
TEST(test_damaged_image_names_are_set_aside)
{
    struct path names = path_of("%s/references", fx.state_dir);

    NEED_CONTAINERS();
    fixture_close(&fx);
    assert_int_equal(file_write(names.text, slice_of_str("\xc1 torn"), 0600), 0);
    fixture_open(&fx);
    assert_int_equal(access(path_of("%s.damaged", names.text).text, F_OK), 0);
    fixture_import_busybox(&fx);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_leftovers_that_cannot_be_removed_do_not_prevent_opening),
        cmocka_unit_test(test_an_exit_status_that_is_being_written_is_no_leftover),
        cmocka_unit_test(test_a_damaged_volume_is_refused_and_the_others_work),
        cmocka_unit_test(test_a_container_whose_record_is_damaged_keeps_its_files),
        cmocka_unit_test(test_damaged_image_names_are_set_aside),
    };

    return cmocka_run_group_tests(tests, group_set_up, group_tear_down);
}
