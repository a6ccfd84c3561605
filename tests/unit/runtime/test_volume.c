/* Volumes that cannot be made ready: what was begun is undone. */
#include <dirent.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "runtime/volume/mirrored.h"
#include "runtime/volume/retired.h"
#include "runtime/volume/volume_way.h"
#include "runtime/withdrawal.h"
#include "support_group.h"
#include "tests/support/unit.h"

/* In any mount namespace that a thread of ours lives in. */
static bool is_mounted(const char *path)
{
    DIR *tasks = opendir("/proc/self/task");
    struct dirent *e;
    bool found = false;

    while (tasks != NULL && (e = readdir(tasks)) != NULL) {
        char name[300], line[4096];
        FILE *f;

        (void)snprintf(name, sizeof(name), "/proc/self/task/%s/mountinfo", e->d_name);
        f = fopen(name, "r");
        while (f != NULL && fgets(line, sizeof(line), f) != NULL)
            found = found || strstr(line, path) != NULL;
        if (f != NULL)
            (void)fclose(f); /* read only */
    }
    if (tasks != NULL)
        closedir(tasks);
    return found;
}

TEST(test_a_volume_that_cannot_be_filled_is_not_left_mounted)
{
    struct container_spec spec;
    char message[1024], path[256];
    struct container_mount *m;

    NEED_CONTAINERS();
    spec_init(&spec, "narrow", "true");
    add_mount(&spec, CONTAINER_MOUNT_VOLUME, "small", "/bin"); /* busybox is larger */
    m = &spec.mounts.items[0];
    assert_int_equal(str_map_set(&m->driver_options, "type", "tmpfs"), 0);
    assert_int_equal(str_map_set(&m->driver_options, "device", "tmpfs"), 0);
    assert_int_equal(str_map_set(&m->driver_options, "o", "size=64k"), 0);
    assert_true(create_and_start(&fx, &spec, message) < 0);
    assert_non_null(strstr(message, "volume small"));
    fields_deinit(&container_spec_type, &spec);
    (void)snprintf(path, sizeof(path), "%s/volumes/small", fx.state_dir);
    assert_false(is_mounted(path));
}

TEST(test_a_volume_that_must_exist_is_not_created)
{
    struct container_spec spec;
    char message[1024], path[256];

    NEED_CONTAINERS();
    spec_init(&spec, "strict", "true");
    add_mount(&spec, CONTAINER_MOUNT_VOLUME, "vanished", "/data");
    spec.mounts.items[0].must_exist = true;
    assert_int_equal(create_and_start(&fx, &spec, message), ERR_NOT_FOUND);
    assert_non_null(strstr(message, "volume vanished: its data is missing"));
    fields_deinit(&container_spec_type, &spec);
    (void)snprintf(path, sizeof(path), "%s/volumes/vanished", fx.state_dir);
    assert_int_equal(access(path, F_OK), -1);
}

TEST(test_a_volume_that_a_move_has_emptied_counts_as_absent)
{
    struct container_spec spec;
    char message[1024], path[256];

    NEED_CONTAINERS();
    (void)snprintf(path, sizeof(path), "%s/volumes/left/_data", fx.state_dir);
    spec_init(&spec, "first", "true");
    add_mount(&spec, CONTAINER_MOUNT_VOLUME, "left", "/nothing");
    assert_int_equal(create_and_start(&fx, &spec, message), 0);
    assert_int_equal(retired_set(path), 0);
    assert_int_equal(str_set(&spec.id, "second"), 0);
    assert_int_equal(create_and_start(&fx, &spec, message), ERR_UNAVAILABLE);
    assert_non_null(strstr(message, "`shoal volume create left`"));
    assert_int_equal(str_map_set(&spec.labels, "com.docker.swarm.task.id", "task"), 0);
    spec.mounts.items[0].must_exist = true;
    assert_int_equal(create_and_start(&fx, &spec, message), ERR_NOT_FOUND);
    assert_non_null(strstr(message, "volume left: its data is missing"));
    spec.mounts.items[0].must_exist = false;
    assert_int_equal(create_and_start(&fx, &spec, message), 0);
    assert_false(retired_is_set(path));
    fields_deinit(&container_spec_type, &spec);
}

static void on_volume(void *owner, int err, const char *message, UNUSED const struct volume_info *v)
{
    on_waited(owner, err, message);
}

static int set_aside(const char *name)
{
    struct waited w = { .fixture = &fx };

    runtime_volume_set_aside(fx.rt, name, "heir", NULL, on_volume, &w);
    return wait_call(&w);
}

TEST(test_a_name_without_its_data_is_not_set_aside)
{
    struct waited created = { .fixture = &fx };
    struct withdrawal withdrawal = { 0 };
    char path[256];

    NEED_CONTAINERS();
    (void)snprintf(path, sizeof(path), "%s/volumes/name/_data", fx.state_dir);
    runtime_volume_create(fx.rt, "name", NULL, NULL, on_volume, &created);
    assert_int_equal(wait_call(&created), 0);
    assert_int_equal(retired_set(path), 0);
    assert_int_equal(set_aside("name"), ERR_NOT_FOUND);
    retired_clear(path);
    withdrawal_begin(&withdrawal, fx.rt, "name");
    assert_int_equal(set_aside("name"), ERR_UNAVAILABLE);
    withdrawal_end(&withdrawal);
    assert_int_equal(dir_make(path_of("%s/volumes/" MIRRORS_DIR "/image", fx.state_dir).text, 0700),
                     0);
    assert_int_equal(mirrored_set(path, "image"), 0);
    assert_int_equal(set_aside("name"), ERR_CONFLICT);
    mirrored_clear(path);
    assert_int_equal(set_aside("name"), 0);
}

/* Else the next start would take half of the image's files for the user's own. */
TEST(test_a_volume_is_filled_wholly_or_not_at_all)
{
    struct waited w = { .fixture = &fx };
    struct container_spec spec;
    struct rlimit whole, narrow;
    char message[1024];

    NEED_CONTAINERS();
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &whole), 0);
    narrow = (struct rlimit){ .rlim_cur = 65536, .rlim_max = whole.rlim_max };
    (void)signal(SIGXFSZ, SIG_IGN); /* a write beyond is then an error like a full disk */
    spec_init(&spec, "half", "true");
    add_mount(&spec, CONTAINER_MOUNT_VOLUME, "filled", "/bin"); /* busybox is larger */
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &narrow), 0);
    assert_true(create_and_start(&fx, &spec, message) < 0);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &whole), 0);
    assert_non_null(strstr(message, "volume filled"));
    runtime_container_start(fx.rt, "half", on_waited, &w);
    if (wait_call(&w) < 0)
        fail_msg("%s", w.message);
    assert_int_equal(wait_exited(&fx, "half")->exit_code, 0);
    fields_deinit(&container_spec_type, &spec);
}

TEST(test_a_task_gets_the_options_of_its_spec_and_local_data_is_never_covered)
{
    const struct {
        const char *why;
        struct volume_case c;
        enum volume_way way;
    } cases[] = {
#define OWN_SHARE .is_share = true, .is_own = true, .follows_specs = true
        { "the same share",
          { OWN_SHARE, .wants_share = true, .has_same_options = true },
          VOLUME_AS_STORED },
        { "a share has moved", { OWN_SHARE, .wants_share = true }, VOLUME_REDEFINED },
        { "an older task still runs",
          { OWN_SHARE, .wants_share = true, .is_in_use = true },
          VOLUME_BESIDE },
        { "a newer one runs already",
          { OWN_SHARE, .wants_share = true, .is_mounted_beside = true },
          VOLUME_BESIDE },
        { "another's share is not changed",
          { .is_share = true, .wants_share = true },
          VOLUME_BESIDE },
        { "local data is not covered", { .is_own = true, .wants_share = true }, VOLUME_BESIDE },
        { "the options have left the file", { OWN_SHARE, .is_in_use = true }, VOLUME_REDEFINED },
        { "a container needs that share",
          { OWN_SHARE, .is_used_as_stored = true },
          VOLUME_REFUSED },
        { "they left it before the upgrade",
          { .is_share = true, .is_own = true },
          VOLUME_AS_STORED },
        { "an external share", { .is_share = true, .follows_specs = true }, VOLUME_AS_STORED },
        { "local data", { .is_own = true, .follows_specs = true }, VOLUME_AS_STORED },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        print_message("  %s\n", cases[i].why);
        assert_int_equal(volume_way_of(&cases[i].c), cases[i].way);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_volume_that_cannot_be_filled_is_not_left_mounted),
        cmocka_unit_test(test_a_volume_that_must_exist_is_not_created),
        cmocka_unit_test(test_a_volume_that_a_move_has_emptied_counts_as_absent),
        cmocka_unit_test(test_a_name_without_its_data_is_not_set_aside),
        cmocka_unit_test(test_a_volume_is_filled_wholly_or_not_at_all),
        cmocka_unit_test(test_a_task_gets_the_options_of_its_spec_and_local_data_is_never_covered),
    };

    return cmocka_run_group_tests(tests, group_set_up, group_tear_down);
}
