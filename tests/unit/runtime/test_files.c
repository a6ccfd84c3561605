/* Copies that meet other operations of their container. e2e/container/files has what is copied. */
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "runtime/change.h"
#include "runtime/files.h"
#include "runtime/host/tree.h"
#include "runtime/volume/retired.h"
#include "runtime/withdrawal.h"
#include "support_runtime.h"
#include "tests/support/unit.h"

static struct fixture fx;

/* Of a file that is larger than its socket holds. */
struct stalled {
    struct waited waited; /* first: on_waited() gets the struct */
    bool found;
    int fds[2];
};

static void on_found(void *owner, const struct path_info *info)
{
    assert_string_equal(info->name, "busybox");
    ((struct stalled *)owner)->found = true;
}

static void begin_with_stalled_copy(struct stalled *s)
{
    fixture_init(&fx);
    fixture_import_busybox(&fx);
    start_forever(&fx, "a");
    *s = (struct stalled){ .waited.fixture = &fx };
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, s->fds), 0);
    assert_int_equal(setsockopt(s->fds[1], SOL_SOCKET, SO_SNDBUF, &(int){ 65536 }, sizeof(int)), 0);
    runtime_files_read(fx.rt, "a", "/bin/busybox", s->fds[1], on_found, on_waited, s);
    run_until(&fx, &s->found);
}

static struct stalled copy;

static void expect_copied_before_start(struct fixture *f, enum container_event_kind kind,
                                       const struct container_info *info)
{
    (void)f;
    assert_true(kind != CONTAINER_EVENT_STARTED || info->spec->id[0] != 'a' || copy.waited.done);
}

TEST(test_a_start_waits_for_a_copy_and_a_stop_does_not)
{
    struct waited stop = { .fixture = &fx }, start = stop, written = stop;
    char output[64];

    NEED_CONTAINERS();
    begin_with_stalled_copy(&copy);
    fx.hook = expect_copied_before_start;
    runtime_container_stop(fx.rt, "a", 0, 0, on_waited, &stop);
    assert_int_equal(wait_call(&stop), 0);
    runtime_container_start(fx.rt, "a", on_waited, &start);
    start_forever(&fx, "b");
    start_forever(&fx, "c"); /* "a" would have started by now */
    runtime_files_write(fx.rt, "b", "/", copy.fds[0], 0, on_waited, &written);
    assert_int_equal(wait_call(&written), 0);
    assert_int_equal(wait_call(&start), 0);
    assert_int_equal(
        exec_output(&fx, "b", "/busybox cmp /busybox /bin/busybox", output, sizeof(output)), 0);
    fixture_deinit(&fx);
}

TEST(test_closing_ends_a_copy_and_what_is_queued)
{
    struct waited renamed = { .fixture = &fx }, updated = renamed;

    NEED_CONTAINERS();
    begin_with_stalled_copy(&copy);
    runtime_container_rename(fx.rt, "a", "new", on_waited, &renamed);
    runtime_container_update(fx.rt, "a",
                             &(struct container_limits){ .cpuset_cpus = (char[]){ "0" } }, NULL,
                             on_waited, &updated);
    fixture_close(&fx);
    assert_int_equal(copy.waited.err, ERR_CLOSED);
    assert_int_equal(updated.err, ERR_CLOSED);
    close(copy.fds[0]);
    fixture_open(&fx);
    assert_non_null(runtime_container_inspect(fx.rt, "new"));
    fixture_deinit(&fx);
}

TEST(test_a_wait_ends_after_a_change_of_a_stopped_container)
{
    struct waited stop = { .fixture = &fx }, renamed = stop, waited = stop;

    NEED_CONTAINERS();
    fixture_init(&fx);
    fixture_import_busybox(&fx);
    start_forever(&fx, "a");
    runtime_container_stop(fx.rt, "a", 0, 0, on_waited, &stop);
    assert_int_equal(wait_call(&stop), 0);
    runtime_container_rename(fx.rt, "a", "new", on_waited, &renamed);
    runtime_container_wait(fx.rt, "a", on_waited, &waited);
    assert_int_equal(wait_call(&waited), 0);
    fixture_deinit(&fx);
}

TEST(test_files_are_found_while_the_container_exits)
{
    NEED_CONTAINERS();
    fixture_init(&fx);
    fixture_import_busybox(&fx);
    start_forever(&fx, "a");
    for (int i = 0; i < 5; i++) {
        struct waited killed = { .fixture = &fx }, start = killed;

        runtime_container_kill(fx.rt, "a", 9, on_waited, &killed);
        do {
            copy = (struct stalled){ .waited.fixture = &fx };
            runtime_files_read(fx.rt, "a", "/bin/busybox", -1, on_found, on_waited, &copy);
            if (wait_call(&copy.waited) < 0)
                fail_msg("%s", copy.waited.message);
        } while (runtime_container_inspect(fx.rt, "a")->state != CONTAINER_EXITED);
        runtime_container_start(fx.rt, "a", on_waited, &start);
        assert_int_equal(wait_call(&start), 0);
    }
    fixture_deinit(&fx);
}

/* Container "a" has exited. Its volume "data" was filled with the image's /etc. */
static struct path begin_with_volume(void)
{
    struct container_spec spec;
    char message[1024];

    fixture_init(&fx);
    fixture_import_busybox(&fx);
    spec_init(&spec, "a", "true");
    add_mount(&spec, CONTAINER_MOUNT_VOLUME, "data", "/etc");
    assert_int_equal(create_and_start(&fx, &spec, message), 0);
    fields_deinit(&container_spec_type, &spec);
    (void)wait_exited(&fx, "a");
    return path_of("%s/volumes/data/_data", fx.state_dir);
}

static int look_at_files(void)
{
    struct stalled s = { .waited.fixture = &fx };

    runtime_files_read(fx.rt, "a", "/bin/busybox", -1, on_found, on_waited, &s);
    return wait_call(&s.waited);
}

static int start_again(void)
{
    struct waited w = { .fixture = &fx };

    runtime_container_start(fx.rt, "a", on_waited, &w);
    return wait_call(&w);
}

TEST(test_a_withdrawal_ends_copies_and_refuses_new_uses)
{
    struct waited written = { .fixture = &fx };
    struct withdrawal of_other = { 0 }, of_data = { 0 };
    int fds[2];

    NEED_CONTAINERS();
    (void)begin_with_volume();
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds), 0);
    runtime_files_write(fx.rt, "a", "/etc", fds[1], 0, on_waited, &written);
    withdrawal_begin(&of_other, fx.rt, "other");
    assert_int_equal(look_at_files(), 0); /* so the first copy is under way */
    withdrawal_begin(&of_data, fx.rt, "data");
    close(fds[0]); /* an empty archive, which is complete */
    assert_true(runtime_cancel_copies(fx.rt, "data"));
    assert_int_equal(wait_call(&written), ERR_UNAVAILABLE);
    assert_non_null(strstr(written.message, "volume data was moved"));
    assert_false(runtime_cancel_copies(fx.rt, "data"));
    assert_int_equal(look_at_files(), ERR_UNAVAILABLE);
    assert_int_equal(start_again(), ERR_UNAVAILABLE);
    withdrawal_end(&of_data);
    assert_int_equal(look_at_files(), 0);
    assert_int_equal(start_again(), 0);
    withdrawal_end(&of_other);
    fixture_deinit(&fx);
}

TEST(test_a_copy_does_not_fill_the_volume_of_an_exited_container)
{
    struct path data;

    NEED_CONTAINERS();
    data = begin_with_volume();
    assert_int_not_equal(dir_check_empty(data.text), 0);
    assert_int_equal(dir_clear(data.text), 0);
    assert_int_equal(look_at_files(), 0);
    assert_int_equal(dir_check_empty(data.text), 0);
    fixture_deinit(&fx);
}

TEST(test_the_name_that_a_move_has_left_takes_no_files)
{
    struct path data;

    NEED_CONTAINERS();
    data = begin_with_volume();
    assert_int_equal(dir_clear(data.text), 0);
    assert_int_equal(retired_set(data.text), 0);
    assert_int_equal(look_at_files(), ERR_UNAVAILABLE);
    assert_int_equal(start_again(), ERR_UNAVAILABLE);
    assert_true(retired_is_vacant(data.text));
    fixture_deinit(&fx);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_start_waits_for_a_copy_and_a_stop_does_not),
        cmocka_unit_test(test_closing_ends_a_copy_and_what_is_queued),
        cmocka_unit_test(test_a_wait_ends_after_a_change_of_a_stopped_container),
        cmocka_unit_test(test_files_are_found_while_the_container_exits),
        cmocka_unit_test(test_a_withdrawal_ends_copies_and_refuses_new_uses),
        cmocka_unit_test(test_a_copy_does_not_fill_the_volume_of_an_exited_container),
        cmocka_unit_test(test_the_name_that_a_move_has_left_takes_no_files),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
