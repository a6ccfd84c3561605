/* A container cannot use up or misuse what the daemon needs. */
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "runtime/container/runtime_impl.h"
#include "support_group.h"
#include "tests/support/unit.h"

static void start(struct container_spec *spec)
{
    char message[1024];

    if (create_and_start(&fx, spec, message) < 0)
        fail_msg("%s", message);
    fields_deinit(&container_spec_type, spec);
}

TEST(test_files_in_etc_are_not_in_the_run_directory_and_follow_read_only)
{
    static const char *const names[] = { "hosts", "hostname", "resolv.conf" };
    struct container_spec spec;
    char out[256];

    NEED_CONTAINERS();
    start_forever(&fx, "writes");
    spec_init(&spec, "reads", "sleep 1000");
    spec.read_only = true;
    start(&spec);
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        struct path append = path_of("echo >>/etc/%s", names[i]);

        assert_int_equal(exec_output(&fx, "writes", append.text, out, sizeof(out)), 0);
        assert_int_equal(
            access(path_of("%s/containers/writes/%s", fx.run_dir, names[i]).text, F_OK), -1);
        assert_int_equal(exec_output(&fx, "reads", append.text, out, sizeof(out)), 1);
        assert_non_null(strstr(out, "Read-only"));
    }
}

TEST(test_a_check_for_which_the_node_lacks_resources_does_not_count)
{
    const struct container_info *info;
    struct container_spec spec;
    struct rlimit whole;
    uint32_t streak;

    NEED_CONTAINERS();
    spec_init(&spec, "checked", "sleep 1000");
    spec.health_check = calloc(1, sizeof(*spec.health_check));
    assert_int_equal(str_list_append(&spec.health_check->test, "CMD"), 0);
    assert_int_equal(str_list_append(&spec.health_check->test, "true"), 0);
    spec.health_check->interval = 50 * (int64_t)NS_PER_MS;
    start(&spec);
    info = runtime_container_inspect(fx.rt, "checked");
    /* Now, while no check is on a thread. */
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &whole), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ 3, whole.rlim_max }), 0);
    while (info->health_log_count == 0 ||
           strstr(info->health_log[info->health_log_count - 1].output, err_text(-EMFILE)) == NULL)
        (void)uv_run(&fx.loop, UV_RUN_ONCE);
    streak = info->failing_streak;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &whole), 0);
    assert_int_equal(streak, 0);
    remove_container(&fx, "checked", REMOVE_FORCE);
}

static int make_root(const char *name)
{
    assert_int_equal(dir_make(path_of("%s/%s/etc", fx.dir, name).text, 0700), 0);
    return open(path_of("%s/%s", fx.dir, name).text, O_RDONLY | O_CLOEXEC);
}

static atomic_bool has_reader;

static void *wait_for_reader(void *root)
{
    int fd = openat(*(int *)root, "etc/group", O_WRONLY | O_CLOEXEC);

    atomic_store(&has_reader, true);
    close(fd);
    return NULL;
}

/* A pipe stands in for a device: its writer notices when it is opened. */
TEST(test_a_special_file_in_place_of_etc_group_is_not_opened)
{
    static const struct str_list none;
    static struct user user;
    struct errmsg f;
    pthread_t writer;
    bool was_opened;
    int root, reader;

    NEED_CONTAINERS();
    root = make_root("special");
    assert_int_equal(mkfifoat(root, "etc/group", 0600), 0);
    assert_int_equal(pthread_create(&writer, NULL, wait_for_reader, &root), 0);
    for (int i = 0; i < 200; i++) {
        assert_int_equal(launch_user_in(root, "0", &none, &user, &f), 0);
        (void)sched_yield();
    }
    was_opened = atomic_load(&has_reader);
    reader = openat(root, "etc/group", O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    assert_int_equal(pthread_join(writer, NULL), 0);
    close(reader);
    close(root);
    assert_false(was_opened);
}

TEST(test_a_user_is_not_given_only_some_of_its_groups)
{
    static const struct str_list none;
    static struct user user;
    struct errmsg f;
    int root, fd;

    NEED_CONTAINERS();
    root = make_root("groups");
    assert_int_equal(file_write(path_of("%s/groups/etc/passwd", fx.dir).text,
                                slice_of_str("web:x:1:1::/:\n"), 0600),
                     0);
    fd = openat(root, "etc/group", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    for (int i = 0; i < USER_GROUP_COUNT_MAX; i++)
        assert_true(dprintf(fd, "g%d:x:%d:web\n", i, 100 + i) > 0);
    assert_int_equal(launch_user_in(root, "web", &none, &user, &f), 0);
    assert_true(dprintf(fd, "last:x:99:web\n") > 0);
    assert_int_equal(launch_user_in(root, "web", &none, &user, &f), ERR_INVALID);
    assert_non_null(strstr(f.text, "more than 1024 groups"));
    assert_int_equal(ftruncate(fd, 5 * MIB), 0);
    assert_int_equal(launch_user_in(root, "web", &none, &user, &f), ERR_INVALID);
    assert_non_null(strstr(f.text, "/etc/group is larger than 4 MiB"));
    close(fd);
    close(root);
}

/* The loop does not run while the container writes. */
TEST(test_a_log_is_bounded_while_nobody_rotates_it)
{
    struct path turn = path_of("%s/turn", fx.dir);
    struct container_spec spec;
    struct stat st;
    char byte;
    int fd;

    NEED_CONTAINERS();
    if (!fx.rt->oci.can_bound_logs)
        SKIP("needs conmon 2.1.6");
    assert_int_equal(mkfifo(turn.text, 0600), 0);
    spec_init(&spec, "loud", "cat /turn; head -c 150000000 /dev/zero; echo >/turn");
    add_mount(&spec, CONTAINER_MOUNT_BIND, turn.text, "/turn");
    spec.log_file_bytes_max = MIB;
    start(&spec);
    fd = open(turn.text, O_WRONLY | O_CLOEXEC);
    close(fd);
    fd = open(turn.text, O_RDONLY | O_CLOEXEC);
    assert_int_equal(read(fd, &byte, 1), 1);
    close(fd);
    assert_int_equal(stat(path_of("%s/containers/loud/log", fx.state_dir).text, &st), 0);
    assert_true((uint64_t)st.st_size <= 129 * MIB);
    remove_container(&fx, "loud", REMOVE_FORCE);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_files_in_etc_are_not_in_the_run_directory_and_follow_read_only),
        cmocka_unit_test(test_a_check_for_which_the_node_lacks_resources_does_not_count),
        cmocka_unit_test(test_a_special_file_in_place_of_etc_group_is_not_opened),
        cmocka_unit_test(test_a_user_is_not_given_only_some_of_its_groups),
        cmocka_unit_test(test_a_log_is_bounded_while_nobody_rotates_it),
    };

    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, group_set_up, group_tear_down);
}
