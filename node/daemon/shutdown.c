/* node/daemon/shutdown.c - Carries out `shoal daemon --shut-down`, which stops everything of Shoal on this
 * host.
 *
 * The state lock shows whether a daemon runs. If this process gets it, no daemon uses the
 * containers, and this process may open the runtime. */
#include "node/daemon/shutdown.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>

#include "base/err.h"
#include "base/log.h"
#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "node/daemon/daemon.h"
#include "node/daemon/leftovers.h"
#include "node/worker/host/state_lock.h"
#include "node/worker/storage/copier.h"
#include "overlaynet/removal.h"

/* shoal-containers.service allows five minutes. What follows the last flush needs a few seconds of them. */
#define FLUSH_DEADLINE_NS (285 * NS_PER_S)

struct shutdown {
    uv_loop_t loop;
    struct runtime *runtime;
    size_t running; /* as found */
    struct errmsg *why;
    int err;
};

/* --- With a running daemon */

static int stop_daemon(int lock)
{
    int rc = state_lock_take(lock);

    if (rc != ERR_IN_USE)
        return rc;
    rc = state_lock_signal(lock, SIGPWR);
    if (rc == 0)
        log_info("shutdown", "asked the daemon to shut down; waiting for its containers to stop");
    /* -ESRCH: it is exiting already; the lock becomes free when it has. */
    return rc < 0 && rc != -ESRCH ? rc : state_lock_wait(lock);
}

/* --- Containers without a daemon */

static void on_closed(void *owner)
{
    (void)owner; /* the loop has nothing left, and returns */
}

static void on_shut_down(void *owner, int err, UNUSED const char *message)
{
    struct shutdown *s = owner;

    (void)err; /* always 0, as `message` is "" */
    runtime_close(s->runtime, on_closed, s);
}

static void count_running(void *owner, const struct container_info *info)
{
    struct shutdown *s = owner;

    s->running += info->state == CONTAINER_RUNNING || info->state == CONTAINER_PAUSED;
}

static void on_ready(void *owner, int err, const char *message)
{
    struct shutdown *s = owner;

    if (err < 0) {
        s->err = errmsg_set(s->why, err, "cannot list the containers: %s", message);
        runtime_close(s->runtime, on_closed, s);
        return;
    }
    runtime_container_list(s->runtime, count_running, s);
    if (s->running > 0)
        log_info("shutdown", "no daemon is running; stopping %zu containers", s->running);
    runtime_shut_down(s->runtime, on_shut_down, s);
}

static void ignore_event(UNUSED void *owner, UNUSED enum container_event_kind kind,
                         UNUSED const struct container_info *info)
{
}

static int stop_rest(const struct daemon_options *options, struct errmsg *why)
{
    struct shutdown s = { .why = why };
    struct runtime_config cfg = {
        .loop = &s.loop, .owner = &s, .on_ready = on_ready, .on_event = ignore_event
    };
    int rc = uv_loop_init(&s.loop);

    if (rc == 0)
        rc = daemon_open_runtime(options, &cfg, &s.runtime);
    if (rc < 0)
        return errmsg_system(why, rc, "cannot list the containers");
    (void)uv_run(&s.loop, UV_RUN_DEFAULT);
    (void)uv_loop_close(&s.loop); /* the process exits anyway */
    return s.err;
}

/* --- The host */

/* Containers stop before the traffic process does: they may need the network to save their work. */
static int clear_host(const struct daemon_options *options, mono_ns deadline, bool *out_is_flushed,
                      struct errmsg *why)
{
    int rc = stop_rest(options, why);

    if (rc < 0 && leftovers_have_containers(options)) /* a host that cannot run any has none */
        return rc;
    leftovers_kill_containers(options);
    *out_is_flushed = mirrors_shut_down(options->state_dir, options->run_dir, deadline) == 0;
    rc = overlay_remove_from_host(path_of("%s/overlay", options->state_dir).text, options->run_dir,
                                  why);
    return rc < 0 ? rc : leftovers_remove(options, why);
}

int shutdown_main(const struct daemon_options *options)
{
    const mono_ns deadline = clock_mono() + FLUSH_DEADLINE_NS;
    int lock = state_lock_open(options->state_dir), rc = lock;
    struct errmsg why = { "" };
    bool is_flushed = false;

    if (lock >= 0) {
        mirrors_depart(options->state_dir);
        rc = stop_daemon(lock);
    }
    if (rc < 0) {
        (void)fprintf(stderr, "shoal: %s/lock: %s: run as root\n", options->state_dir,
                      err_text(rc));
        return 1;
    }
    if (clear_host(options, deadline, &is_flushed, &why) == 0)
        return is_flushed ? 0 : 1; /* the log has the reason */
    log_error("shutdown", "%s; correct that, and run `shoal daemon --shut-down` again", why.text);
    return 1;
}
