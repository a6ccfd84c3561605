/* node/worker/host/loop_check.c - Logs the iterations of an event loop that take long, in checked
 * builds. */
#include "node/worker/host/loop_check.h"

#include <fcntl.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "base/log.h"
#include "base/text/parse.h"

/* The second of its three numbers. */
static int64_t read_runnable(int schedstat_fd)
{
    char text[96] = "", *save = NULL;
    const char *word;
    uint64_t ns;

    if (pread(schedstat_fd, text, sizeof(text) - 1, 0) <= 0 || strtok_r(text, " ", &save) == NULL)
        return -1;
    word = strtok_r(NULL, " ", &save);
    return word != NULL && parse_uint(word, 0, INT64_MAX, &ns) ? (int64_t)ns : -1;
}

/* If the thread loses its processor between the readings, they do not belong together. */
static struct loop_times read_times(const struct loop_check *c)
{
    struct loop_times t = { .idle = (int64_t)uv_metrics_idle_time(c->prepare.loop) };
    struct timespec cpu;

    do {
        t.runnable = read_runnable(c->schedstat_fd);
        t.elapsed = (int64_t)uv_hrtime();
        CHECK(clock_gettime(CLOCK_THREAD_CPUTIME_ID, &cpu) == 0);
    } while (read_runnable(c->schedstat_fd) != t.runnable);
    t.computing = cpu.tv_sec * (int64_t)NS_PER_S + cpu.tv_nsec;
    return t;
}

/* The wait for a processor after an event counts as both idle and runnable: the result errs to the low side. */
int64_t loop_blocked_ns(const struct loop_times *from, const struct loop_times *to)
{
    int64_t rest = (to->elapsed - from->elapsed) - (to->computing - from->computing) -
                   (to->idle - from->idle) - (to->runnable - from->runnable);

    return from->runnable < 0 || to->runnable < 0 ? 0 : MAX(rest, 0);
}

static void on_turn(uv_prepare_t *prepare)
{
    struct loop_check *c = CONTAINER_OF(prepare, struct loop_check, prepare);
    struct loop_times now = read_times(c);
    int64_t computing_ms = (now.computing - c->last.computing) / (int64_t)NS_PER_MS;
    int64_t blocked_ms = loop_blocked_ns(&c->last, &now) / (int64_t)NS_PER_MS;

    c->last = now;
    if (computing_ms + blocked_ms > LOOP_TURN_MS_MAX)
        log_warn_kv("loop", "slow turn", LOG_I64("computing_ms", computing_ms),
                    LOG_I64("blocked_ms", blocked_ms));
}

void loop_check_open(struct loop_check *c, uv_loop_t *loop)
{
    CHECK(uv_loop_configure(loop, UV_METRICS_IDLE_TIME) == 0);
    CHECK(uv_prepare_init(loop, &c->prepare) == 0);
    CHECK(uv_prepare_start(&c->prepare, on_turn) == 0);
    uv_unref((uv_handle_t *)&c->prepare);
    c->schedstat_fd = open("/proc/thread-self/schedstat", O_RDONLY | O_CLOEXEC);
    c->last = read_times(c);
}

void loop_check_close(struct loop_check *c)
{
    uv_close((uv_handle_t *)&c->prepare, NULL);
    if (c->schedstat_fd >= 0)
        (void)close(c->schedstat_fd); /* was only read */
}
