/* Which deaths of a daemon count against a service. Each life is a child process. */
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/shared/object/work.h"
#include "node/worker/host/crashes.h"
#include "tests/support/unit.h"

enum { SKIPPED = 3, BROKEN = 4 };

static const struct id service = { "aaaaaaaaaaaaaaaaaaaaaaaaa" };
static char dir[32];

struct life {
    const char *commit; /* NULL: "" */
    enum work_area area;
    uint64_t version;
    void (*work)(void); /* NULL: nothing */
};

/* Its exit code, or minus its signal. */
static int live(struct life life)
{
    pid_t pid = fork();
    int status;

    if (pid == 0) {
        (void)signal(SIGSEGV, SIG_DFL); /* cmocka has its own */
        if (prctl(PR_SET_DUMPABLE, 0) < 0 || crashes_watch(dir, str_or_empty(life.commit)) < 0)
            _exit(BROKEN);
        if (!work_begin(life.area, &service, life.version))
            _exit(SKIPPED);
        if (life.work != NULL)
            life.work();
        _exit(0);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    return WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status);
}

static void segfault(void)
{
    (void)raise(SIGSEGV);
}

static void be_killed(void)
{
    (void)raise(SIGKILL);
}

static void abort_afterwards(void)
{
    work_end();
    abort();
}

static void *abort_thread(UNUSED void *arg)
{
    abort();
}

static void abort_elsewhere(void)
{
    pthread_t thread;

    if (pthread_create(&thread, NULL, abort_thread, NULL) == 0)
        (void)pthread_join(thread, NULL);
}

TEST(test_two_crashes_quarantine_that_work_only)
{
    assert_int_equal(live((struct life){ .work = abort }), -SIGABRT);
    assert_int_equal(live((struct life){ .work = segfault }), -SIGSEGV);
    assert_int_equal(live((struct life){ 0 }), SKIPPED);
    assert_int_equal(live((struct life){ .version = 1 }), 0);
    assert_int_equal(live((struct life){ .area = WORK_API }), 0);
    assert_int_equal(live((struct life){ 0 }), SKIPPED);
    assert_int_equal(live((struct life){ .commit = "next" }), 0);
}

TEST(test_other_deaths_do_not_count)
{
    for (int i = 0; i <= WORK_CRASHES_MAX; i++) {
        assert_int_equal(live((struct life){ .work = be_killed }), -SIGKILL);
        assert_int_equal(live((struct life){ .work = abort_afterwards }), -SIGABRT);
        assert_int_equal(live((struct life){ .work = abort_elsewhere }), -SIGABRT);
    }
}

static int make_dir(UNUSED void **state)
{
    (void)snprintf(dir, sizeof(dir), "/tmp/shoal-crashes.XXXXXX");
    return mkdtemp(dir) == NULL;
}

static int remove_dir(UNUSED void **state)
{
    char path[64];

    (void)snprintf(path, sizeof(path), "%s/crashes", dir);
    (void)unlink(path);
    return rmdir(dir);
}

TEST(test_crashes_far_apart_do_not_add_up)
{
    static struct work_history history;
    const uint64_t times[] = { 1, 2 + WORK_FORGET_S, 2 + 2 * WORK_FORGET_S };

    work_setup(&history);
    for (size_t i = 0; i < ARRAY_LEN(times); i++) {
        assert_true(work_begin(WORK_AGENT, &service, 1));
        assert_true(work_count_crash(times[i]));
    }
    assert_false(work_begin(WORK_AGENT, &service, 1));
    work_setup(NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_two_crashes_quarantine_that_work_only, make_dir,
                                        remove_dir),
        cmocka_unit_test_setup_teardown(test_other_deaths_do_not_count, make_dir, remove_dir),
        cmocka_unit_test(test_crashes_far_apart_do_not_add_up),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
