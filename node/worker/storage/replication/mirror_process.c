/* Starts and ends the processes of `shoal-mirror`, which outlive the daemon. */
#include <errno.h>
#include <signal.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/err.h"
#include "base/log.h"
#include "base/sys/process.h"
#include "mirror/control.h"
#include "mirror/image.h"
#include "mirror/write_back.h"
#include "node/worker/storage/freeze.h"
#include "node/worker/storage/replication/mirror.h"
#include "runtime/volume/mirrored.h"

#define STOP_WAIT_MS 10000
#define STOP_POLL_MS 20

struct path mirror_dir(const struct copy *c)
{
    return path_of("%s/" MIRRORS_DIR "/%s", c->copier->volumes_dir.text, c->id.text);
}

int mirror_run_mounter(struct process_child *child, const char *verb, const char *dir,
                       const char *target, const char *run_dir, struct errmsg *why)
{
    const struct path program = process_companion(MIRROR_PROGRAM),
                      namespace = path_of("%s/runtime/ns/mnt", run_dir);

    return process_child_start(
        child, (const char *[]){ program.text, verb, dir, target, namespace.text, NULL }, NULL, 0,
        why);
}

int mirror_start_mounter(struct copy *c, const char *verb, const char *volume)
{
    return mirror_run_mounter(&c->mounter, verb, mirror_dir(c).text, copy_data_dir(c, volume).text,
                              c->copier->cfg.run_dir, &c->job.errmsg);
}

/* --- The server */

static int start_server(struct copy *c, const char *dir, const struct mirror_image *image)
{
    int rc = mirror_server_start(&c->server, "serve", dir, image, &c->job.errmsg);

    if (rc < 0)
        return rc;
    runtime_outlive_service(c->copier->cfg.runtime, c->server.pid);
    if (prctl(PR_GET_IO_FLUSHER, 0, 0, 0, 0) < 0)
        log_warn("volumes",
                 "volume %s: without CAP_SYS_RESOURCE, it may hang when this machine runs out "
                 "of memory, and a crash while it grows may damage it",
                 c->report.command.volume);
    return 0;
}

int mirror_connect(struct copy *c)
{
    const struct path dir = mirror_dir(c);
    struct mirror_image image;
    int rc = mirror_control_connect(dir.text);

    if (rc != -ENOENT && rc != -ECONNREFUSED)
        return rc < 0
                   ? errmsg_system(&c->job.errmsg, rc, "its shoal-mirror process does not answer")
                   : rc;
    if (process_child_poll(&c->server, &c->job.errmsg) < 0)
        return -EIO;
    rc = mirror_image_open(dir.text, &image);
    if (rc == -ENOENT || rc == ERR_CORRUPT)
        rc = errmsg_set(&c->job.errmsg, ERR_NOT_FOUND, "its copy in %s is %s", dir.text,
                        rc == -ENOENT ? "missing" : "damaged");
    else
        rc = rc < 0 ? errmsg_system(&c->job.errmsg, rc, "cannot open its copy in %s", dir.text)
                    : start_server(c, dir.text, &image);
    mirror_image_close(&image);
    return rc < 0 ? rc : mirror_control_connect(dir.text);
}

/* --- Writing back */

mono_ns mirror_keep_writing_back(struct copy *c, const char *target)
{
    const struct path dir = mirror_dir(c);
    const mono_ns progress = write_back_progress(dir.text);
    struct errmsg why;
    const int state = process_child_poll(&c->write_back, &why);

    if (state < 0)
        log_warn("volumes", "volume %s: its write-back has ended: %s", c->report.command.volume,
                 why.text);
    /* A process that has not flushed yet knows no more than the one before it. */
    if (progress != 0 && progress != MONO_NEVER)
        c->flushed_until = progress;
    else if (c->flushed_until == 0)
        c->flushed_until = clock_mono();
    if (progress != MONO_NEVER || state > 0) /* it may not have taken its lock yet */
        return c->flushed_until;
    if (process_child_start(&c->write_back,
                            (const char *[]){ process_companion(MIRROR_PROGRAM).text, "write-back",
                                              dir.text, target, NULL },
                            NULL, 0, &why) < 0) {
        log_warn("volumes", "volume %s: %s", c->report.command.volume, why.text);
        return MONO_NEVER;
    }
    runtime_outlive_service(c->copier->cfg.runtime, c->write_back.pid);
    return state < 0 ? MONO_NEVER : c->flushed_until;
}

/* --- The end of a mount */

struct users {
    struct runtime *runtime;
    const char *volume;
    size_t count;
};

static void on_killed(UNUSED void *owner, UNUSED int err, UNUSED const char *message)
{
}

static void kill_user(void *owner, const struct container_info *c)
{
    struct users *u = owner;
    bool runs = c->state == CONTAINER_RUNNING || c->state == CONTAINER_PAUSED;

    if (!container_mounts_volume(c, u->volume))
        return;
    u->count += runs || c->started == 0;
    if (runs)
        runtime_container_kill(u->runtime, c->spec->id, SIGKILL, on_killed, NULL);
}

static void kill_users(struct background_job *bg, void *users)
{
    struct users *u = users;

    runtime_container_list(u->runtime, kill_user, u);
    (void)runtime_cancel_copies(u->runtime, u->volume); /* they need not have ended */
    background_job_return(bg, 0);
}

size_t mirror_kill_users(struct copy *c, const char *volume)
{
    struct users u = { c->copier->cfg.runtime, volume, 0 };

    (void)background_job_call(&c->job, kill_users, &u);
    return u.count;
}

int mirror_stop(struct copy *c, const char *volume)
{
    const struct path dir = mirror_dir(c), data_dir = copy_data_dir(c, volume);
    struct errmsg ignored;

    for (int waited = 0; waited < STOP_WAIT_MS; waited += STOP_POLL_MS) {
        bool has_name = mirrored_by(data_dir.text, c->id.text);
        int told = mirror_control_tell(dir.text, MIRROR_EXIT, -1);

        if (has_name)
            (void)mirror_kill_users(c, volume);
        if ((told == -ENOENT || told == -ECONNREFUSED) &&
            process_child_poll(&c->server, &ignored) <= 0 &&
            process_child_poll(&c->mounter, &ignored) <= 0 &&
            process_child_poll(&c->trimmer, &ignored) <= 0) {
            const bool is_mounted = has_name && dir_is_mount_point(data_dir.text);

            if (!is_mounted && process_child_poll(&c->write_back, &ignored) <= 0)
                return 0;
            if (is_mounted && mirror_start_mounter(c, "unmount", volume) < 0)
                return -EIO;
        }
        uv_sleep(STOP_POLL_MS);
    }
    return errmsg_set(&c->job.errmsg, ERR_TIMEOUT,
                      "its shoal-mirror process does not exit; its disk may hang");
}
