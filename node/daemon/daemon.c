/* node/daemon/daemon.c - Runs the daemon: the container runtime, the membership of the cluster and the
 * API, all on one event loop.
 *
 * SIGTERM and SIGINT stop the daemon gracefully: a leader transfers its leadership, containers keep
 * running. A second signal exits at once. SIGPWR announces a host shutdown: the managers are told,
 * containers stop, then the daemon does. */
#include "node/daemon/daemon.h"
#include "base/sys/clock.h"
#include "base/sys/state_file.h"

#include <signal.h>
#include <sodium.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "base/time/timer_scale.h"
#include "node/daemon/backend.h"
#include "node/daemon/catalog/catalog.h"
#include "node/daemon/daemon_config.h"
#include "node/daemon/daemon_options.h"
#include "node/daemon/maintenance/machine.h"
#include "node/daemon/member/member.h"
#include "node/daemon/member/migrate/format.h"
#include "node/daemon/member/migrate/migrate.h"
#include "node/daemon/periodic_tasks.h"
#include "node/daemon/shutdown.h"
#include "node/shared/options/help.h"
#include "node/worker/host/api_socket.h"
#include "node/worker/host/crashes.h"
#include "node/worker/host/log_output.h"
#include "node/worker/host/loop_check.h"
#include "node/worker/host/memory.h"
#include "node/worker/host/sd_notify.h"
#include "node/worker/host/start_guard.h"
#include "node/worker/host/state_lock.h"
#include "node/worker/host/watchdog.h"
#include "node/worker/local/local.h"
#include "node/worker/logs/forwarder.h"
#include "node/worker/storage/freeze.h"
#include "node/worker/storage/replication/mirror_support.h"
#include "node/worker/task_api/task_api.h"
#include "runtime/serve.h"

#define ANNOUNCE_MS 500
#define STOP_MS     7500

struct daemon {
    uv_loop_t loop;
    struct daemon_options options;
    const char *commit;
    struct runtime *runtime;
    struct member *member;
    struct periodic_tasks *periodic_tasks; /* NULL until the runtime is ready */
    struct mirror_support mirror_support;
    struct local *local;
    struct api *api;
    struct task_api *task_api;
    struct log_forwarder *logs;
    uv_signal_t term, interrupt, hangup, power;
    uv_timer_t limit; /* for stopping */
    struct watchdog watchdog;
    int open_parts; /* while stopping */
    int state_lock;
    struct overlay_services *traffic; /* while stopping: left to a child process; NULL = none */
    bool ready;                       /* the runtime is */
    bool shutting_down;               /* containers are being stopped; then comes: */
    bool stopping;
    int exit_code;
};

/* --- Clocks of the log */

static wall_ns wall_clock(UNUSED void *arg)
{
    return clock_wall();
}

static mono_ns mono_clock(UNUSED void *arg)
{
    return uv_hrtime();
}

/* --- Stopping
 *
 * API and membership close at the same time, because each answers what the other waits for; then
 * the runtime, which ends what the API waits for there. A child process carries the containers'
 * traffic until the next daemon starts. All state is safe at any moment, so whatever else is
 * pending does not keep the process: it exits after STOP_MS. */

static void close_handle(void *handle)
{
    uv_close(handle, NULL);
}

static void on_part_closed(void *ctx)
{
    struct daemon *d = ctx;

    if (--d->open_parts > 0)
        return;
    close_handle(&d->term);
    close_handle(&d->interrupt);
    close_handle(&d->hangup);
    close_handle(&d->power);
    close_handle(&d->limit);
    watchdog_close(&d->watchdog);
    uv_stop(&d->loop); /* also with handles of the traffic, or an abandoned DNS lookup */
}

static void on_logs_closed(void *ctx)
{
    struct daemon *d = ctx;

    runtime_close(d->runtime, on_part_closed, d);
}

static void on_member_closed(void *ctx)
{
    struct daemon *d = ctx;

    if (d->traffic != NULL)
        runtime_outlive_service(d->runtime, getpid());
    log_forwarder_close(d->logs, on_logs_closed, d);
}

static void on_limit(uv_timer_t *timer)
{
    const struct daemon *d = timer->data;

    log_warn("daemon",
             "some work of the stopping daemon is still pending after %d s; exiting anyway",
             STOP_MS / 1000);
    _exit(d->exit_code);
}

static void close_parts(uv_timer_t *timer)
{
    struct daemon *d = timer->data;

    (void)uv_timer_start(&d->limit, on_limit, STOP_MS, 0); /* not closing, has a callback */
    task_api_close(d->task_api);
    api_close(d->api, on_part_closed, d);
    periodic_tasks_close(d->periodic_tasks, on_part_closed, d);
    local_close(d->local, on_part_closed, d);
    d->traffic = d->shutting_down ? NULL : member_take_traffic(d->member);
    member_close(d->member, on_member_closed, d);
}

/* From inside the member, which cannot close there. */
static void on_announced(void *ctx)
{
    struct daemon *d = ctx;

    (void)uv_timer_start(&d->limit, close_parts, 0, 0); /* the same */
}

static void stop(struct daemon *d, int exit_code)
{
    if (d->stopping)
        return;
    d->stopping = true;
    d->exit_code = exit_code;
    d->open_parts = 4; /* that close_parts() closes */
    if (exit_code == 0)
        starts_forget(d->options.run_dir);
    sd_notify_state("STOPPING=1");
    uv_update_time(&d->loop);
    if (!d->shutting_down && member_announce_stop(d->member, on_announced, d))
        (void)uv_timer_start(&d->limit, close_parts, ANNOUNCE_MS, 0); /* as above */
    else
        close_parts(&d->limit);
}

static void on_signal(uv_signal_t *handle, int number)
{
    struct daemon *d = handle->data;

    if (d->stopping)
        _exit(128 + number);
    log_info("daemon", "signal %d: daemon stopping; containers keep running", number);
    stop(d, 0);
}

/* The end of a terminal session is no reason to stop. */
static void on_hangup(UNUSED uv_signal_t *handle, int number)
{
    log_info("daemon", "signal %d ignored", number);
}

/* --- Host shutdown */

static void on_shut_down(void *owner, int err, UNUSED const char *message)
{
    struct daemon *d = owner;

    (void)err; /* always 0, as `message` is "" */
    if (!d->stopping)
        log_info("daemon", "all containers have stopped; daemon stopping");
    stop(d, 0);
}

static void on_departed(void *owner, UNUSED int err, UNUSED const char *why)
{
    struct daemon *d = owner;

    if (d->stopping)
        return; /* `--shut-down` stops the containers */
    member_shut_down(d->member);
    runtime_shut_down(d->runtime, on_shut_down, d);
}

static void shut_down(struct daemon *d)
{
    local_shut_down(d->local);
    member_depart(d->member, on_departed, d);
}

static void on_power(uv_signal_t *handle, int number)
{
    struct daemon *d = handle->data;

    if (d->shutting_down || d->stopping)
        return;
    log_info("daemon", "signal %d: host shutdown; stopping all containers", number);
    d->shutting_down = true;
    if (d->ready)
        shut_down(d);
}

/* --- Events of the parts */

static void on_changed(void *ctx, const struct store_changes *changes)
{
    struct daemon *d = ctx;

    if (!d->stopping)
        api_on_changed(d->api, changes);
}

static void on_answers(void *ctx)
{
    const struct daemon *d = ctx;

    local_wake(d->local);
}

static void on_failed(void *ctx, const char *why)
{
    struct daemon *d = ctx;

    log_error("daemon", "fatal: %s", why);
    stop(d, 1);
}

static void remount_in(void *owner, const struct container_info *info)
{
    const struct daemon *d = owner;

    for (size_t i = 0; info->pid > 0 && i < info->spec->mounts.count; i++) {
        const struct container_mount *m = &info->spec->mounts.items[i];
        int rc;

        if (m->kind != CONTAINER_MOUNT_BIND || str_is_empty(m->source) ||
            !api_socket_is_at(m->source, d->options.socket))
            continue;
        rc = api_socket_remount(d->options.socket, info->pid, m->target, m->read_only);
        if (rc < 0)
            log_warn("daemon", "container %s cannot use the API at %s until it restarts: %s",
                     info->spec->id, m->target, err_text(rc));
    }
}

/* The socket is a new file. */
static void show_socket(struct daemon *d)
{
    const char *link = d->options.docker_socket;
    int rc = link == NULL ? 0 : api_socket_link(link, d->options.socket);

    if (rc == ERR_IN_USE)
        log_info("daemon",
                 "%s belongs to another program; Docker's clients need DOCKER_HOST=unix://%s", link,
                 d->options.socket);
    else if (rc < 0)
        log_warn("daemon", "cannot create %s: %s", link, err_text(rc));
    runtime_container_list(d->runtime, remount_in, d);
}

static void on_runtime_ready(void *owner, int err, const char *message)
{
    struct daemon *d = owner;

    if (err < 0) {
        log_error("daemon", "cannot run containers on this host: %s", message);
        stop(d, 1);
        return;
    }
    log_info("daemon", "ready: %s, cgroups %s, socket %s", runtime_host(d->runtime)->oci_runtime,
             runtime_host(d->runtime)->cgroup_layout, d->options.socket);
    d->ready = true;
    log_forwarder_settle(d->logs);
    show_socket(d);
    task_api_start(d->task_api);
    runtime_serve_registry(d->runtime);
    freeze_recover(d->runtime, d->options.run_dir);
    local_start(d->local); /* first: the member removes sandboxes that have no owner */
    mirror_support_await(&d->mirror_support);
    member_set_mirror_support(d->member, &d->mirror_support);
    member_start(d->member);
    if (!d->stopping && periodic_tasks_open(&d->loop, &d->options, d->runtime, d->member, d->local,
                                            &d->mirror_support, &d->periodic_tasks) < 0)
        on_failed(d, "out of memory");
    if (!d->stopping) {
        api_resume_restarts(d->api);
        api_start(d->api);
    }
    sd_notify_state("READY=1");
    watchdog_ready(&d->watchdog);
    if (d->shutting_down) /* the signal came before the runtime was ready */
        shut_down(d);
}

static void on_container(void *owner, enum container_event_kind kind,
                         const struct container_info *info)
{
    struct daemon *d = owner;

    task_api_on_container(d->task_api, kind, info); /* the agent may still start the container */
    if (d->stopping)
        return;
    log_forwarder_on_container(d->logs, kind, info);
    local_on_container(d->local, kind, info);
    member_container(d->member, kind, info);
    periodic_tasks_on_container(d->periodic_tasks, kind, info);
    if (d->api != NULL && kind != CONTAINER_EVENT_FOUND)
        api_on_container(d->api, kind, info);
}

/* --- Start */

/* systemd starts the daemon again after each failure. The pause comes before anything is open and
 * before signals are caught, so a stop ends it at once. */
static int guard_start(const struct daemon_options *o)
{
    unsigned failures = starts_take_failures(o->run_dir, clock_mono());
    unsigned pause_s = starts_pause_s(failures);
    struct errmsg why;
    int rc;

    if (pause_s > 0) {
        log_warn("daemon",
                 "%u starts in a row have failed, so this one waits %u s; correct the error above, "
                 "and run `systemctl restart shoal`",
                 failures, pause_s);
        uv_sleep(pause_s * 1000);
    }
    starts_note(o->run_dir, failures, clock_mono());
    rc = start_check_mounts(o->state_dir, "/etc/fstab", "/proc/self/mounts", &why);
    if (rc < 0)
        (void)fprintf(stderr, "shoal: %s\n", why.text);
    return rc;
}

/* Returns the exit status, or 0. Changes nothing, so that the version which the state is meant for finds
 * it as it was. */
static int check_release(const struct daemon_options *o)
{
    release_number format;
    struct errmsg why;
    int rc = format_check(o->state_dir, &format, &why);

    if (rc == ERR_CORRUPT && o->shut_down)
        return 0; /* the containers must still stop in order */
    if (rc == 0 && !o->shut_down)
        rc = machine_check_installation(&(struct machine){ .state_dir = o->state_dir }, &why);
    if (rc < 0)
        (void)fprintf(stderr, "shoal: %s\n", why.text);
    return rc == ERR_UNSUPPORTED ? 2 : rc < 0; /* systemd does not restart after status 2 */
}

/* The directory may be there already, with another owner or mode. */
static int set_boundary(const char *dir, mode_t mode)
{
    struct stat st;
    int rc = state_dir_make(dir);

    if (rc < 0)
        return rc;
    if (stat(dir, &st) < 0 || (st.st_uid != geteuid() && chown(dir, geteuid(), (gid_t)-1) < 0) ||
        ((st.st_mode & ACCESSPERMS) != mode && chmod(dir, mode) < 0))
        return err_errno();
    return 0;
}

/* These directories keep other users from what is below them, where volumes and root file systems
 * have the modes that containers gave them. Members of the group docker must reach the socket.
 * The state directory itself stays as it is: it may be a disk that others use too. */
static int set_boundaries(const struct daemon_options *o)
{
    const struct {
        const char *top, *below;
        mode_t mode;
    } dirs[] = { { o->state_dir, "/runtime", 0700 },
                 { o->run_dir, "/runtime", 0700 },
                 { o->run_dir, "", 0711 } };

    for (size_t i = 0; i < ARRAY_LEN(dirs); i++) {
        char dir[DAEMON_PATH_MAX + 16];
        int rc;

        (void)snprintf(dir, sizeof(dir), "%s%s", dirs[i].top, dirs[i].below);
        rc = set_boundary(dir, dirs[i].mode);
        if (rc < 0) {
            (void)fprintf(stderr,
                          "shoal: cannot take ownership of %s and set its mode to %o: %s; run as "
                          "root, on a file system that has owners and modes\n",
                          dir, (unsigned)dirs[i].mode, err_text(rc));
            return rc;
        }
    }
    return 0;
}

/* Two daemons on one state directory would destroy each other's files. The run directory is made
 * under the lock, because `--shut-down` removes it under the lock. */
static int lock_state(const struct daemon_options *o, int *out)
{
    int lock = state_lock_open(o->state_dir); /* kept open until the process exits */

    if (lock < 0) {
        (void)fprintf(stderr, "shoal: cannot create %s and %s: %s\n", o->state_dir, o->run_dir,
                      geteuid() == 0 ? err_text(lock) : "run as root");
        return ERR_FORBIDDEN;
    }
    if (state_lock_take(lock) < 0) {
        (void)fprintf(stderr, "shoal: another daemon uses %s\n", o->state_dir);
        return ERR_IN_USE;
    }
    if (set_boundaries(o) < 0)
        return ERR_FORBIDDEN;
    *out = lock;
    return 0;
}

int daemon_open_runtime(const struct daemon_options *options, struct runtime_config *cfg,
                        struct runtime **out)
{
    char state[DAEMON_PATH_MAX + 16], run[DAEMON_PATH_MAX + 16];

    (void)snprintf(state, sizeof(state), "%s/runtime", options->state_dir);
    (void)snprintf(run, sizeof(run), "%s/runtime", options->run_dir);
    cfg->state_dir = state;
    cfg->run_dir = run;
    cfg->oci_runtime = options->oci_runtime;
    cfg->cgroup_parent = options->cgroup_parent;
    cfg->logs_json = options->logs_json;
    cfg->registry_config = options->registries;
    return runtime_open(cfg, out);
}

static int open_runtime(struct daemon *d)
{
    struct runtime_config cfg = {
        .loop = &d->loop, .owner = d, .on_ready = on_runtime_ready, .on_event = on_container
    };

    return daemon_open_runtime(&d->options, &cfg, &d->runtime);
}

static void describe_cluster(void *ctx, struct task_api_cluster *out)
{
    backend_describe_cluster(((const struct daemon *)ctx)->member, out);
}

static int answer_task(void *ctx, int fd, const struct task_client *client)
{
    return api_serve_task(((const struct daemon *)ctx)->api, fd, client);
}

static void on_view_event(void *ctx, const struct id *viewer, const char *action,
                          const struct view_container *c)
{
    api_on_view(((const struct daemon *)ctx)->api, viewer, action, c);
}

static const struct compose_view *find_view(void *ctx, const struct id *viewer)
{
    return task_api_view(((const struct daemon *)ctx)->task_api, viewer);
}

static int open_task_api(struct daemon *d)
{
    const struct task_api_config cfg = { .loop = &d->loop,
                                         .runtime = d->runtime,
                                         .run_dir = d->options.run_dir,
                                         .ctx = d,
                                         .cluster = describe_cluster,
                                         .answer = answer_task,
                                         .on_view_event = on_view_event };
    struct errmsg why = { "" };
    int rc = task_api_open(&cfg, &d->task_api, &why);

    if (rc < 0)
        (void)fprintf(stderr, "shoal: %s\n", why.text);
    return rc;
}

static int open_member(struct daemon *d)
{
    struct member_config cfg = { .loop = &d->loop,
                                 .options = &d->options,
                                 .runtime = d->runtime,
                                 .task_api = d->task_api,
                                 .task_api_dir = task_api_dir(d->task_api),
                                 .serve_task_api = task_api_serve,
                                 .ctx = d,
                                 .on_changed = on_changed,
                                 .on_answers = on_answers,
                                 .on_failed = on_failed };

    return member_new(&cfg, &d->member);
}

static int open_local(struct daemon *d)
{
    struct local_config cfg = { .loop = &d->loop,
                                .state_dir = d->options.state_dir,
                                .runtime = d->runtime };
    struct errmsg why = { "" };
    int rc;

    backend_init_local(&cfg, d->member);
    rc = local_open(&cfg, &d->local, &why);
    if (rc < 0)
        (void)fprintf(stderr, "shoal: %s\n", why.text[0] != '\0' ? why.text : err_text(rc));
    else
        member_set_crashed(d->member, local_crashed(d->local));
    return rc;
}

static void ask_catalog(void *ctx, enum catalog_use use, const struct catalog_request *request,
                        const char *author, catalog_done done, void *owner)
{
    const struct daemon *d = ctx;

    if (d->stopping)
        done(owner, ERR_UNAVAILABLE, "the manager is stopping; try again", NULL);
    else
        catalog_ask(periodic_tasks_catalog(d->periodic_tasks), use, request, author, done, owner);
}

static int open_api(struct daemon *d)
{
    struct api_config cfg = { .loop = &d->loop,
                              .socket = d->options.socket,
                              .tls_listen = d->options.tls_listen,
                              .tls_dir = d->options.tls_dir,
                              .tls_allows_tokens = d->options.tls_allows_tokens,
                              .metrics_listen = d->options.metrics_listen,
                              .state_dir = d->options.state_dir,
                              .commit = d->commit,
                              .local = d->local,
                              .ask_catalog = ask_catalog,
                              .view = find_view,
                              .ctx = d,
                              .runtime = d->runtime };
    struct errmsg why = { "" };
    int rc;

    backend_init(&cfg.backend, d->member);
    rc = api_open(&cfg, &d->api, &why);
    if (rc < 0)
        (void)fprintf(stderr, "shoal: %s\n", why.text[0] != '\0' ? why.text : err_text(rc));
    return rc;
}

static int start(struct daemon *d)
{
    int rc = crashes_watch(d->options.state_dir, d->commit);

    if (rc < 0)
        log_warn("daemon",
                 "cannot write %s/crashes: %s; if a service crashes the daemon, the service will "
                 "not be quarantined",
                 d->options.state_dir, err_text(rc));
    migrate_state_dir(d->options.state_dir);
    watchdog_open(&d->watchdog, &d->loop);
    mirror_support_begin(&d->mirror_support, d->options.run_dir, d->options.state_dir);
    rc = open_runtime(d);
    if (rc == 0)
        rc = log_forwarder_open(&d->loop, d->runtime, d->options.state_dir, &d->logs);
    if (rc == 0)
        rc = open_task_api(d);
    if (rc == 0)
        rc = open_member(d);
    if (rc == 0)
        rc = open_local(d);
    if (rc == 0)
        rc = open_api(d);
    if (rc < 0) {
        (void)fprintf(stderr, "shoal: cannot start the daemon: %s\n", err_text(rc));
        return rc;
    }
    d->term.data = d->interrupt.data = d->hangup.data = d->power.data = d->limit.data = d;
    CHECK(uv_signal_init(&d->loop, &d->term) == 0); /* cannot fail */
    CHECK(uv_signal_init(&d->loop, &d->interrupt) == 0);
    CHECK(uv_signal_init(&d->loop, &d->hangup) == 0);
    CHECK(uv_signal_init(&d->loop, &d->power) == 0);
    CHECK(uv_timer_init(&d->loop, &d->limit) == 0);
    rc = uv_signal_start(&d->term, on_signal, SIGTERM);
    if (rc == 0)
        rc = uv_signal_start(&d->interrupt, on_signal, SIGINT);
    if (rc == 0)
        rc = uv_signal_start(&d->hangup, on_hangup, SIGHUP);
    return rc < 0 ? rc : uv_signal_start(&d->power, on_power, SIGPWR);
}

static void run_loop(struct daemon *d)
{
#ifdef SHOAL_DCHECK
    static struct loop_check check;

    loop_check_open(&check, &d->loop);
#endif
    (void)uv_run(&d->loop, UV_RUN_DEFAULT);
#ifdef SHOAL_DCHECK
    loop_check_close(&check);
#endif
}

int daemon_main(int argc, char **argv, const char *commit)
{
    static struct daemon daemon;
    struct daemon *d = &daemon;
    int rc;

    argv = uv_setup_args(argc, argv); /* for the title of the process that it leaves behind */
    rc = daemon_options_parse(argc, argv, DAEMON_CONFIG, &d->options);
    if (rc == DAEMON_OPTIONS_VERSION)
        help_version(commit, stdout);
    if (rc != 0)
        return rc > 0 ? 0 : 2;
    if (!timer_scale_set(getenv(TIMER_SCALE_VARIABLE))) {
        (void)fputs("shoal: " TIMER_SCALE_VARIABLE " must be a number from 1 to 100\n", stderr);
        return 2;
    }
    d->commit = commit;
    if (sodium_init() < 0 || uv_loop_init(&d->loop) < 0) {
        (void)fputs("shoal: no source of randomness, or out of memory\n", stderr);
        return 1;
    }
    log_output_open();
    log_setup(&(struct log_config){ .sink = log_output_write,
                                    .wall_clock = wall_clock,
                                    .mono_clock = mono_clock,
                                    .level = d->options.log_level,
                                    .format = d->options.log_format });
    if (daemon_config_path() != NULL)
        log_info("daemon", "options from %s", daemon_config_path());
    (void)signal(SIGPIPE, SIG_IGN); /* cannot fail for this signal */
    /* Its memory has keys and secrets: no core dumps. Programs that it starts are not affected. */
    IGNORE(prctl(PR_SET_DUMPABLE, 0));
    if (!d->options.shut_down && sd_notify_is_expected() && guard_start(&d->options) < 0)
        return 1;
    rc = check_release(&d->options);
    if (rc != 0)
        return rc;
    if (d->options.shut_down)
        return shutdown_main(&d->options);
    memory_lock_code();
    if (lock_state(&d->options, &d->state_lock) < 0 || start(d) < 0)
        return 1;
    run_loop(d);
    local_free(d->local);
    task_api_free(d->task_api);
    rc = d->traffic == NULL ? 0 : traffic_leave(d->traffic, d->options.state_dir, d->state_lock);
    if (rc < 0)
        log_warn("daemon", "traffic between nodes pauses until the daemon starts again: %s",
                 err_text(rc));
    log_output_flush();
    /* The daemon has shut down, but an abandoned libuv request, such as a DNS lookup, may still be
     * running. In that case use _exit(), because a normal exit waits for libuv's threads. */
    if (d->loop.active_reqs.count > 0)
        _exit(d->exit_code);
    (void)uv_loop_close(&d->loop); /* the process exits anyway */
    return d->exit_code;
}
