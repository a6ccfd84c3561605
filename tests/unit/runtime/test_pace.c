/* A client, a file server or a disk that takes its time delays only what needs it. */
#include <fcntl.h>
#include <malloc.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "runtime/container/runtime_impl.h"
#include "support_group.h"
#include "tests/support/unit.h"

#define POOL_THREADS 8
#define WAITERS      (POOL_THREADS + 2)

TEST(test_a_failed_save_writes_nothing_more_to_a_reader_that_pauses)
{
    struct waited w = { .fixture = &fx };
    int pair[2];

    NEED_CONTAINERS();
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair), 0);
    while (send(pair[0], &fx, 4096, MSG_DONTWAIT) > 0)
        continue;
    runtime_image_save(fx.rt, (const char *const[]){ "misspelt", NULL }, pair[0], on_waited, &w);
    assert_int_equal(wait_call(&w), ERR_NOT_FOUND);
    close(pair[1]);
}

static void on_image(void *owner, int err, const char *message, const struct image_info *image)
{
    (void)image;
    on_waited(owner, err, message);
}

TEST(test_uploads_that_pause_do_not_delay_another_one)
{
    struct waited uploads[WAITERS];
    int pairs[WAITERS][2];

    NEED_CONTAINERS();
    for (size_t i = 0; i < WAITERS; i++) {
        uploads[i] = (struct waited){ .fixture = &fx };
        assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pairs[i]), 0);
        runtime_image_import(fx.rt, NULL, pairs[i][0], NULL, NULL, on_image, &uploads[i]);
    }
    fixture_import_busybox(&fx);
    for (size_t i = 0; i < WAITERS; i++) {
        assert_int_equal(write(pairs[i][1], "no tar", 6), 6);
        close(pairs[i][1]);
        assert_true(wait_call(&uploads[i]) < 0);
    }
}

/* A stand-in for mount(8), which waits for a line in the pipe "server" and then fails. */
static void install_mount(void)
{
    struct path script =
        path_of("#!/bin/sh\nread -r line <%s/server\necho \"$line\"\nexit 1\n", fx.dir);

    assert_int_equal(file_write(path_of("%s/mount", fx.dir).text, slice_of_str(script.text), 0700),
                     0);
    assert_int_equal(mkfifo(path_of("%s/server", fx.dir).text, 0600), 0);
    assert_int_equal(setenv("PATH", path_of("%s:%s", fx.dir, getenv("PATH")).text, 1), 0);
}

static void create_with_share(const char *id)
{
    struct waited w = { .fixture = &fx };
    struct container_spec spec;

    spec_init(&spec, id, "true");
    add_mount(&spec, CONTAINER_MOUNT_VOLUME, "share", "/data");
    assert_int_equal(str_map_set(&spec.mounts.items[0].driver_options, "type", "tmpfs"), 0);
    assert_int_equal(str_map_set(&spec.mounts.items[0].driver_options, "device", "tmpfs"), 0);
    runtime_container_create(fx.rt, &spec, on_waited, &w);
    assert_int_equal(wait_call(&w), 0);
    fields_deinit(&container_spec_type, &spec);
}

static void note_share(void *owner, const struct volume_info *volume)
{
    if (strcmp(volume->name, "share") == 0)
        assert_int_equal(volume->container_count, WAITERS);
    (void)owner;
}

static void start_with_volume(const char *id)
{
    struct container_spec spec;
    char message[1024];

    spec_init(&spec, id, "sleep 1000");
    add_mount(&spec, CONTAINER_MOUNT_VOLUME, id, "/data");
    assert_int_equal(create_and_start(&fx, &spec, message), 0);
    fields_deinit(&container_spec_type, &spec);
}

TEST(test_a_mount_that_waits_delays_only_the_users_of_its_volume)
{
    struct waited starts[WAITERS], listed = { .fixture = &fx };
    char out[64];
    int server, reader;

    NEED_CONTAINERS();
    for (size_t i = 0; i < WAITERS; i++)
        create_with_share(path_of("user%zu", i).text);
    for (size_t i = 0; i < WAITERS; i++) {
        starts[i] = (struct waited){ .fixture = &fx };
        runtime_container_start(fx.rt, path_of("user%zu", i).text, on_waited, &starts[i]);
    }
    server = open(path_of("%s/server", fx.dir).text, O_WRONLY | O_CLOEXEC); /* waits for mount */
    /* Keeps what is written between two mounts. */
    reader = open(path_of("%s/server", fx.dir).text, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    assert_true(reader >= 0);
    runtime_volume_list(fx.rt, note_share, on_waited, &listed);
    assert_int_equal(wait_call(&listed), 0);
    start_with_volume("other");
    assert_int_equal(exec_output(&fx, "other", "true", out, sizeof(out)), 0);
    remove_container(&fx, "other", REMOVE_FORCE);
    for (size_t i = 0; i < WAITERS; i++) { /* one that came late mounts again */
        assert_false(starts[i].done);
        IGNORE(write(server, "no answer\n", 10));
    }
    for (size_t i = 0; i < WAITERS; i++) {
        assert_true(wait_call(&starts[i]) < 0);
        assert_non_null(strstr(starts[i].message, "volume share: no answer"));
    }
    close(reader);
    close(server);
}

static sem_t disk;

static void wait_for_disk(struct work *w)
{
    (void)w;
    while (sem_wait(&disk) < 0)
        continue;
}

static void do_nothing(struct work *w)
{
    (void)w;
}

static void skip_size(UNUSED void *owner, UNUSED const char *id, UNUSED uint64_t bytes)
{
}

static void note_turn(struct work *w)
{
    w->run = NULL;
}

static void on_exec_end(void *owner, int err, const char *message, int exit_code)
{
    (void)exit_code;
    on_waited(owner, err, message);
}

/* The exec waits for a quick thread; a container with a volume is removed on another one. */
TEST(test_an_exec_that_is_being_prepared_outlives_its_container)
{
    static struct work busy[POOL_THREADS];
    struct waited w = { .fixture = &fx };

    NEED_CONTAINERS();
    start_with_volume("brief");
    for (size_t i = 0; i < POOL_THREADS; i++) {
        busy[i] = (struct work){ .run = wait_for_disk, .done = do_nothing };
        work_submit(fx.rt->pools, POOL_QUICK, &busy[i]);
    }
    (void)runtime_exec(fx.rt, "brief",
                       &(struct exec_spec){ .argv = (const char *const[]){ "true", NULL } },
                       &(struct stream_callbacks){ .owner = &w, .on_end = on_exec_end });
    remove_container(&fx, "brief", REMOVE_FORCE);
    for (size_t i = 0; i < POOL_THREADS; i++)
        assert_int_equal(sem_post(&disk), 0);
    assert_int_equal(wait_call(&w), -ENOENT);
}

static int set_up(void **state)
{
    int rc = group_set_up(state);

    assert_int_equal(sem_init(&disk, 0, 0),
                     0); /* once: threads of an earlier test may still wait */
    if (fixture_missing() == NULL)
        install_mount();
    return rc;
}

TEST(test_slow_work_beyond_the_ceiling_is_queued)
{
    static struct work busy[WORK_SLOW_THREADS_MAX + 2];

    NEED_CONTAINERS();
    for (size_t i = 0; i < ARRAY_LEN(busy); i++) {
        busy[i] = (struct work){ .run = wait_for_disk, .done = note_turn };
        work_submit(fx.rt->pools, POOL_SLOW, &busy[i]);
    }
    for (size_t i = 0; i < ARRAY_LEN(busy); i++)
        assert_int_equal(sem_post(&disk), 0);
    for (size_t i = 0; i < ARRAY_LEN(busy); i++)
        while (busy[i].run != NULL)
            (void)uv_run(&fx.loop, UV_RUN_ONCE);
}

TEST(test_all_who_ask_for_sizes_at_once_get_an_answer)
{
    struct waited asked[3];

    NEED_CONTAINERS();
    for (size_t i = 0; i < ARRAY_LEN(asked); i++) {
        asked[i] = (struct waited){ .fixture = &fx };
        runtime_container_sizes(fx.rt, skip_size, on_waited, &asked[i]);
    }
    assert_non_null(fx.rt->size_askers);
    for (size_t i = 0; i < ARRAY_LEN(asked); i++)
        assert_int_equal(wait_call(&asked[i]), 0);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_failed_save_writes_nothing_more_to_a_reader_that_pauses),
        cmocka_unit_test(test_uploads_that_pause_do_not_delay_another_one),
        cmocka_unit_test(test_a_mount_that_waits_delays_only_the_users_of_its_volume),
        cmocka_unit_test(test_an_exec_that_is_being_prepared_outlives_its_container),
        cmocka_unit_test(test_slow_work_beyond_the_ceiling_is_queued),
        cmocka_unit_test(test_all_who_ask_for_sizes_at_once_get_an_answer),
    };

    (void)mallopt(M_PERTURB, 0xa5); /* freed memory is overwritten, also without a sanitizer */
    (void)signal(SIGPIPE, SIG_IGN);
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, set_up, group_tear_down);
}
