/* Freezes the containers of a volume, so that its copy is one that a crash could have left. */
#include "node/worker/storage/freeze.h"

#include <errno.h>
#include <pthread.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "node/shared/object/labels.h"
#include "node/shared/object/saved_folders.h"
#include "node/worker/storage/copier_impl.h"
#include "runtime/change.h"
#include "runtime/volume/mirrored.h"

#define COPIES_WAIT_MS \
    10000 /* a cancelled copy of files ends at once, unless it waits for a disk */
#define COPIES_POLL_MS 20

static pthread_mutex_t one_at_a_time = PTHREAD_MUTEX_INITIALIZER;

struct freeze {
    struct background_job *bg;
    const struct freeze_request *request;
    wall_ns began;
    struct str_list ids;          /* of the containers that it freezes */
    struct withdrawal withdrawal; /* if nothing may use the volume */
    uv_timer_t deadline;
    size_t pending; /* calls of the runtime, and the closing of the timer */
    bool is_awaited, is_thawed, is_late;
    int err;
    struct errmsg errmsg;
};

/* A backup may name a path of the host in place of a volume. */
static bool uses(const struct container_info *c, const char *volume)
{
    for (size_t i = 0; volume[0] == '/' && i < c->spec->mounts.count; i++) {
        const struct container_mount *m = &c->spec->mounts.items[i];

        if (m->kind == CONTAINER_MOUNT_BIND && !m->read_only &&
            folder_rest(volume, m->source) != NULL)
            return true;
    }
    return container_mounts_volume(c, volume);
}

static bool is_user(const struct container_info *c, const struct freeze_request *request)
{
    for (size_t i = 0; i < request->others.count; i++)
        if (uses(c, request->others.items[i]))
            return true;
    return uses(c, request->volume);
}

/* --- On the loop */

static void note_user(void *owner, const struct container_info *c)
{
    struct freeze *z = owner;

    if (!is_user(c, z->request))
        return;
    if (z->request->limit == 0 && (c->state == CONTAINER_RUNNING || c->state == CONTAINER_PAUSED ||
                                   runtime_container_is_starting(z->request->runtime, c->spec->id)))
        z->err = errmsg_set(&z->errmsg, ERR_IN_USE, "container %s uses volume %s; stop it first",
                            c->spec->name, z->request->volume);
    else if (c->state == CONTAINER_RUNNING && str_list_append(&z->ids, c->spec->id) < 0)
        z->err = errmsg_system(&z->errmsg, -ENOMEM, "cannot freeze containers");
}

static void find_users(struct background_job *bg, void *arg)
{
    struct freeze *z = arg;

    z->began = clock_wall_exact();
    runtime_container_list(z->request->runtime, note_user, z);
    if (z->err == 0 && z->request->limit == 0)
        withdrawal_begin(&z->withdrawal, z->request->runtime, z->request->volume);
    background_job_return(bg, 0);
}

static void cancel_copies(struct background_job *bg, void *arg)
{
    const struct freeze *z = arg;

    background_job_return(bg, runtime_cancel_copies(z->request->runtime, z->request->volume));
}

static void step_done(struct freeze *z)
{
    if (--z->pending > 0 || !z->is_awaited)
        return;
    z->is_awaited = false;
    background_job_return(z->bg, 0);
}

/* A container that is no longer running is not an error, because it writes nothing. If a
 * container runs although its pause has failed, note_runner() finds it. */
static void on_paused(void *owner, int err, const char *message)
{
    struct freeze *z = owner;

    if (err < 0 && err != ERR_CONFLICT && err != ERR_NOT_FOUND)
        z->err = errmsg_set(&z->errmsg, err, "cannot freeze a container: %s", message);
    step_done(z);
}

static void on_recovered(UNUSED void *owner, int err, const char *message)
{
    if (err < 0 && err != ERR_CONFLICT && err != ERR_NOT_FOUND)
        log_error("volumes", "cannot thaw a container: %s; run `docker unpause`", message);
}

static void on_thawed(void *owner, int err, const char *message)
{
    on_recovered(NULL, err, message);
    step_done(owner);
}

static void thaw(struct freeze *z)
{
    for (size_t i = 0; i < z->ids.count && !z->is_thawed; i++) {
        z->pending++;
        runtime_container_unpause(z->request->runtime, z->ids.items[i], on_thawed, z);
    }
    z->is_thawed = true;
}

static void on_deadline(uv_timer_t *timer)
{
    struct freeze *z = timer->data;

    z->is_late = true;
    thaw(z);
}

static void begin(struct background_job *bg, void *arg)
{
    struct freeze *z = arg;

    CHECK(uv_timer_init(bg->wake.loop, &z->deadline) == 0);
    z->deadline.data = z;
    if (z->ids.count > 0)
        CHECK(uv_timer_start(&z->deadline, on_deadline, z->request->limit / NS_PER_MS, 0) == 0);
    z->is_awaited = true;
    z->pending = z->ids.count + 1;
    for (size_t i = 0; i < z->ids.count; i++)
        runtime_container_pause_briefly(z->request->runtime, z->ids.items[i], on_paused, z);
    step_done(z);
}

static void note_runner(void *owner, const struct container_info *c)
{
    struct freeze *z = owner;

    if (is_user(c, z->request) && (c->state == CONTAINER_RUNNING || c->started >= z->began))
        z->err = errmsg_set(&z->errmsg, ERR_IN_USE, "container %s ran during the final sync",
                            c->spec->name);
}

static void on_timer_closed(uv_handle_t *timer)
{
    step_done(timer->data);
}

static void end(UNUSED struct background_job *bg, void *arg)
{
    struct freeze *z = arg;

    withdrawal_end(&z->withdrawal);
    if (z->is_late)
        z->err = errmsg_set(&z->errmsg, ERR_TIMEOUT,
                            "the final sync took longer than the %.1fs for which the tasks may be "
                            "frozen; raise the label " LABEL_VOLUME_MAX_PAUSE " of their service",
                            (double)z->request->limit / NS_PER_S);
    else if (z->err == 0)
        runtime_container_list(z->request->runtime, note_runner, z);
    z->is_awaited = true;
    z->pending++;
    uv_close((uv_handle_t *)&z->deadline, on_timer_closed);
    thaw(z);
}

/* --- On the thread */

/* Records the frozen containers as empty files in the run directory, so that the next daemon can
 * thaw them after a crash. A reboot may remove the files, but it ends the containers too. */
static int mark(struct freeze *z, bool is_frozen)
{
    int rc = z->ids.count == 0 ? 0 : dir_make(path_of("%s/frozen", z->request->run_dir).text, 0700);

    for (size_t i = 0; i < z->ids.count && rc == 0; i++) {
        struct path file = path_of("%s/frozen/%s", z->request->run_dir, z->ids.items[i]);

        if (is_frozen)
            rc = file_write(file.text, slice_of("", 0), 0600);
        else
            (void)unlink(file.text); /* a leftover file only causes a harmless thaw */
    }
    return rc < 0 ? errmsg_system(&z->errmsg, rc, "%s/frozen", z->request->run_dir) : 0;
}

static int await_copies(struct freeze *z)
{
    for (int waited = 0; waited < COPIES_WAIT_MS; waited += COPIES_POLL_MS) {
        if (background_job_call(z->bg, cancel_copies, z) == 0)
            return 0;
        uv_sleep(COPIES_POLL_MS);
    }
    return errmsg_set(&z->errmsg, ERR_IN_USE,
                      "a `cp` that uses volume %s does not end; its disk may hang",
                      z->request->volume);
}

int freeze_during(struct background_job *bg, const struct freeze_request *request)
{
    struct freeze z = { .bg = bg, .request = request };
    int rc = 0;

    for (size_t i = 0; i <= request->others.count; i++) {
        const char *volume = i == 0 ? request->volume : request->others.items[i - 1];

        if (volume[0] != '/' &&
            mirrored_check(copy_data_dir(copy_of(bg), volume).text, &bg->errmsg) < 0)
            return errmsg_prefix(&bg->errmsg, ERR_UNAVAILABLE, "volume %s", volume);
    }
    if (request->limit != 0)
        CHECK(pthread_mutex_lock(&one_at_a_time) == 0);
    (void)background_job_call(bg, find_users, &z);
    if (z.err == 0)
        z.err = mark(&z, true);
    if (z.err == 0) {
        (void)background_job_call(bg, begin, &z);
        if (request->limit == 0)
            z.err = await_copies(&z);
        rc = z.err == 0 ? request->pass(request->arg) : 0;
        (void)background_job_call(bg, end, &z);
    }
    (void)mark(&z, false);
    if (request->limit != 0)
        CHECK(pthread_mutex_unlock(&one_at_a_time) == 0);
    str_list_clear(&z.ids);
    return z.err < 0 ? errmsg_set(&bg->errmsg, z.err, "%s", z.errmsg.text) : rc;
}

static int recover_one(void *runtime, int dir_fd, const char *id)
{
    const struct container_info *c = runtime_container_inspect(runtime, id);

    if (c != NULL && (c->state == CONTAINER_PAUSED || c->state == CONTAINER_RUNNING))
        runtime_container_unpause(runtime, id, on_recovered, NULL);
    (void)unlinkat(dir_fd, id, 0);
    return 0;
}

void freeze_recover(struct runtime *runtime, const char *run_dir)
{
    IGNORE(dir_each(path_of("%s/frozen", run_dir).text, recover_one, runtime)); /* usually absent */
}
