/* Mounts whose paths are spelled differently, and read-only mounts of single files. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "support_group.h"
#include "tests/support/unit.h"

static void on_image(void *owner, int err, const char *message, UNUSED const struct image_info *i)
{
    on_waited(owner, err, message);
}

/* busybox with a VOLUME /data in three spellings, and one that no mount replaces. */
static void import_with_volumes(void)
{
    struct waited w = { .fixture = &fx };
    char path[128];

    (void)snprintf(path, sizeof(path), "%s/volumes.tar", fx.dir);
    write_busybox_tar(path);
    runtime_image_import(fx.rt, path, -1, "volumes",
                         "{\"Cmd\": [\"sh\"], \"Volumes\": {\"/data\": {}, \"/data/\": {}, "
                         "\"//data/.\": {}, \"/var//cache/\": {}}}",
                         on_image, &w);
    assert_int_equal(wait_call(&w), 0);
}

static size_t count_volumes(void)
{
    char path[128];
    size_t count = 0;
    FILE *f;

    (void)snprintf(path, sizeof(path), "ls %s/volumes | wc -l", fx.state_dir);
    f = popen(path, "r"); /* NOLINT(cert-env33-c): a fixed command */
    assert_int_equal(fscanf(f, "%zu", &count), 1);
    (void)pclose(f);
    return count;
}

/* Otherwise a database writes to an anonymous volume, which is removed with its container. */
TEST(test_a_mount_replaces_the_images_volume_in_any_spelling)
{
    static const char *const targets[] = { "/data", "/data/", "//data", "/data/.", "/./data" };
    char message[1024], id[16], file[256], out[512];
    struct container_spec spec;

    NEED_CONTAINERS();
    import_with_volumes();
    for (size_t i = 0; i < ARRAY_LEN(targets); i++) {
        print_message("  %s\n", targets[i]);
        (void)snprintf(id, sizeof(id), "spelled%zu", i);
        spec_init(&spec, id, "echo kept >/data/file; grep -c ' /data ' /proc/self/mounts");
        assert_int_equal(str_set(&spec.image, "volumes"), 0);
        add_mount(&spec, CONTAINER_MOUNT_VOLUME, id, targets[i]);
        if (create_and_start(&fx, &spec, message) < 0)
            fail_msg("%s", message);
        assert_int_equal(wait_exited(&fx, id)->exit_code, 0);
        read_logs(&fx, id, out, sizeof(out));
        assert_string_equal(out, "1\n");
        (void)snprintf(file, sizeof(file), "%s/volumes/%s/_data/file", fx.state_dir, id);
        assert_int_equal(access(file, F_OK), 0);
        assert_int_equal(count_volumes(), i + 2); /* the named ones, and /var/cache's */
        remove_container(&fx, id, REMOVE_FORCE_VOLUMES);
        assert_int_equal(access(file, F_OK), 0);
        fields_deinit(&container_spec_type, &spec);
    }
}

TEST(test_two_mounts_on_one_path_are_refused_in_any_spelling)
{
    struct container_spec spec;
    char message[1024];

    NEED_CONTAINERS();
    spec_init(&spec, "twice", "true");
    add_mount(&spec, CONTAINER_MOUNT_TMPFS, "", "/data");
    add_mount(&spec, CONTAINER_MOUNT_TMPFS, "", "//data/");
    assert_int_equal(create_and_start(&fx, &spec, message), ERR_INVALID);
    assert_non_null(strstr(message, "Duplicate mount point"));
    fields_deinit(&container_spec_type, &spec);
}

/* A configuration file, /etc/localtime, a socket. Older versions of crun cannot mount a file "rro". */
TEST(test_a_single_file_can_be_mounted_read_only)
{
    struct container_spec spec;
    char message[1024], path[128], out[512];

    NEED_CONTAINERS();
    (void)snprintf(path, sizeof(path), "%s/app.conf", fx.dir);
    assert_int_equal(file_write(path, slice_of_str("hello\n"), 0644), 0);
    spec_init(&spec, "onefile", "cat /etc/app.conf; ! echo x 2>/dev/null >/etc/app.conf");
    add_mount(&spec, CONTAINER_MOUNT_BIND, path, "/etc/app.conf");
    spec.mounts.items[0].read_only = true;
    if (create_and_start(&fx, &spec, message) < 0)
        fail_msg("%s", message);
    assert_int_equal(wait_exited(&fx, "onefile")->exit_code, 0);
    read_logs(&fx, "onefile", out, sizeof(out));
    assert_string_equal(out, "hello\n");
    fields_deinit(&container_spec_type, &spec);
}

/* A link in the volume is resolved inside it, also when it is followed by the OCI runtime. */
TEST(test_a_subpath_stays_in_its_volume)
{
    struct container_spec spec;
    char message[1024], out[512];

    NEED_CONTAINERS();
    spec_init(&spec, "sub1", "mkdir /v/etc; echo inside >/v/etc/hostname; ln -s /etc /v/link");
    add_mount(&spec, CONTAINER_MOUNT_VOLUME, "tree", "/v");
    assert_int_equal(create_and_start(&fx, &spec, message), 0);
    assert_int_equal(wait_exited(&fx, "sub1")->exit_code, 0);
    fields_deinit(&container_spec_type, &spec);
    spec_init(&spec, "sub2", "cat /x/hostname");
    add_mount(&spec, CONTAINER_MOUNT_VOLUME, "tree", "/x");
    assert_int_equal(str_set(&spec.mounts.items[0].subpath, "link"), 0);
    if (create_and_start(&fx, &spec, message) < 0)
        fail_msg("%s", message);
    assert_int_equal(wait_exited(&fx, "sub2")->exit_code, 0);
    read_logs(&fx, "sub2", out, sizeof(out));
    assert_string_equal(out, "inside\n");
    assert_no_traces(&fx, "sub2");
    assert_int_equal(access(path_of("%s/volumes/tree/_data/etc/hostname", fx.state_dir).text, F_OK),
                     0); /* the clean-up unmounts it, it does not empty it */
    fields_deinit(&container_spec_type, &spec);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_mount_replaces_the_images_volume_in_any_spelling),
        cmocka_unit_test(test_two_mounts_on_one_path_are_refused_in_any_spelling),
        cmocka_unit_test(test_a_single_file_can_be_mounted_read_only),
        cmocka_unit_test(test_a_subpath_stays_in_its_volume),
    };

    return cmocka_run_group_tests(tests, group_set_up, group_tear_down);
}
