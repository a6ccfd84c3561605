/* Runs `shoal-mirror self-test`, and keeps its result. A file in the run directory records that it has passed,
 * so that a restart of the daemon, during which traffic may pause, does not wait for the test. */
#include "node/worker/storage/replication/mirror_support.h"

#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <uv.h>

#include "base/log.h"
#include "base/sys/clock.h"
#include "base/time/timer_scale.h"
#include "mirror/control.h"
#include "node/worker/storage/reserve.h"

#define AWAIT_NS (20 * NS_PER_S)
#define POLL_MS  2
#define RETRY_NS timer_scaled(60 * NS_PER_S)

static struct path passed_file(const struct mirror_support *s)
{
    return path_of("%s/" MIRROR_TEST_PASSED, s->run_dir);
}

static void record_failure(struct mirror_support *s, const struct errmsg *why)
{
    if (strcmp(why->text, s->failure.text) != 0)
        log_warn("volumes", "this node cannot mount mirrored volumes: %s", why->text);
    s->failure = *why;
    s->retry_at = clock_mono() + RETRY_NS;
    (void)unlink(passed_file(s).text); /* usually absent */
}

static void start_test(struct mirror_support *s)
{
    const struct path program = process_companion(MIRROR_PROGRAM);
    struct errmsg why;

    if (process_child_start(&s->test,
                            (const char *[]){ program.text, "self-test", s->run_dir, NULL }, NULL,
                            0, &why) < 0)
        record_failure(s, &why);
}

/* Returns whether the test still runs. */
static bool poll_test(struct mirror_support *s)
{
    struct errmsg why;
    int rc;

    if (s->test.pid == 0)
        return false;
    rc = process_child_poll(&s->test, &why);
    if (rc < 0)
        record_failure(s, &why);
    if (rc != 0)
        return rc > 0;
    s->failure.text[0] = '\0';
    IGNORE(file_write(passed_file(s).text, slice_of_str(""), 0600)); /* else the next start waits */
    return false;
}

void mirror_support_begin(struct mirror_support *s, const char *run_dir, const char *state_dir)
{
    *s = (struct mirror_support){ .run_dir = run_dir,
                                  .reserves_nothing = reserve_is_ignored(state_dir) };
    /* Test for CAP_SYS_RESOURCE, which is needed to grow a mounted volume. This prctl() fails
     * without it. */
    s->grows_unmounted = prctl(PR_GET_IO_FLUSHER, 0, 0, 0, 0) < 0;
    start_test(s);
}

void mirror_support_await(struct mirror_support *s)
{
    const mono_ns deadline = clock_mono() + AWAIT_NS;

    while (poll_test(s) && access(passed_file(s).text, F_OK) < 0) {
        if (clock_mono() >= deadline) {
            record_failure(
                s, &(struct errmsg){ "its trial mount of a small test volume has not ended yet" });
            return;
        }
        uv_sleep(POLL_MS);
    }
}

void mirror_support_tick(struct mirror_support *s)
{
    if (poll_test(s) || clock_mono() < s->retry_at)
        return;
    if (s->failure.text[0] != '\0')
        start_test(s);
}
