/* Looks after one copy of a mirrored volume for as long as its command stands. Each round keeps
 * the copy's process running, passes the command to the process, reports the process's status to
 * the managers, and mounts the volume while the process serves it.
 *
 * mirror/protocol/mounting.h decides what happens to the mount.
 *
 * Invariants:
 *   - No round waits for I/O on the volume. A blocked volume may be waiting for the managers,
 *     who act only on the reports that the rounds send.
 *   - If a mount has died, its containers are killed and it is unmounted before the volume is
 *     mounted again. */
#include "node/worker/storage/replication/mirror.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/err.h"
#include "base/log.h"
#include "base/previous/mirror_protocols.h"
#include "base/sys/clock.h"
#include "base/version.h"
#include "mirror/control.h"
#include "mirror/ext4.h"
#include "mirror/image.h"
#include "mirror/write_back.h"
#include "node/worker/peer/images/images.h"
#include "node/worker/storage/replication/fetched_image.h"
#include "node/worker/storage/reserve.h"
#include "runtime/volume/mirrored.h"

#define ROUND_MS 1000
/* The polling interval, in place of ROUND_MS, when a change must be noticed quickly. For example, a
 * mirror uses it after losing contact with the holder. The managers need the mirror's report for a
 * failover, so slow polling would prolong the outage. */
#define URGENT_MS  200
#define MOUNTER_MS 10
#define ANSWER_MS  8000
#define RETRY_NS   (2 * NS_PER_S)
/* After a disk error, the volume's `shoal-mirror` process on this node stays stopped for this long.
 * That gives the managers time to fail over to the other node. */
#define DISK_RETRY_NS (10 * NS_PER_S)
/* The longest time that a volume waits for the disk space that it needs to grow. Meanwhile, the
 * node deletes rewind points to free that space. The wait needs a limit because a rewind point
 * cannot be deleted while it is in use. */
#define ROOM_WAIT_NS (300 * NS_PER_S)
#define FETCH_NS     (15 * NS_PER_S)

struct watch {
    struct copy *copy;
    const struct mirror_command *command;
    struct path dir, data_dir;
    int control, wake;
    struct mirror_status status;
    struct errmsg error, room_error;
    mono_ns retry_at, fetch_at, room_deadline;
    bool has_mount, is_of_other_release, has_ended_old_process, has_tried_room;
};

static const struct mirror_copy *own_copy(const struct watch *w)
{
    const struct mirror_set *s = &w->command->set;

    return id_equal(&s->holder.id, &w->copy->id) ? &s->holder : &s->mirror;
}

static bool holds(const struct watch *w)
{
    return own_copy(w) == &w->command->set.holder;
}

static bool misses_holder(const struct watch *w)
{
    return !holds(w) && w->command->set.is_in_sync && !w->status.is_connected;
}

/* --- On the loop */

static void set_wake(struct background_job *bg, void *fd)
{
    copy_of(bg)->wake = *(int *)fd;
    background_job_return(bg, 0);
}

static const char *present_error(const struct watch *w, struct errmsg *text)
{
    if (w->status.fsck.outcome == FSCK_DAMAGED && holds(w)) {
        errmsg_set(
            text, 0,
            "its file system has errors whose repair may drop files; read %.300s/" MIRROR_FSCK_LOG
            ", and accept that with `shoal volume fsck --force %.100s`",
            w->dir.text, w->copy->report.command.volume);
        return text->text;
    }
    if (w->status.is_behind && holds(w))
        return "this node's copy may lack the latest writes; bring the former holder back, or "
               "accept the loss with `shoal volume mirror VOLUME NODE`";
    if (w->status.lacks_room)
        return holds(w) ? "its writes wait, because the disk is full; free some space on that node"
                        : "its disk is full; free some space on that node";
    if (w->status.is_behind && w->command->set.is_in_sync)
        return "its copy may lack the latest writes, and has to catch up first";
    return str_or(w->room_error.text, w->error.text);
}

/* Figures that change with each round can wait for the copier's tick, since each report costs the leader
 * a pass. */
static bool is_news(const struct mirror_status *told, struct mirror_status now)
{
    if (told == NULL)
        return true;
    if (now.remaining != 0)
        now.remaining = told->remaining;
    if (now.spare.remaining != 0)
        now.spare.remaining = told->spare.remaining;
    now.held = told->held;
    now.points.used = told->points.used;
    now.points.fetched = told->points.fetched;
    now.points.reach = told->points.reach;
    now.points.needed = told->points.needed;
    return !fields_equal(&mirror_status_type, told, &now);
}

static void publish(struct background_job *bg, void *watch)
{
    struct watch *w = watch;
    struct copy_report *r = &w->copy->report;
    const bool has_news = is_news(r->mirror, w->status);

    w->copy->protocol = w->status.protocol;
    w->copy->has_reported = true;
    if (w->status.protocol != 0)
        w->copy->points_used = w->status.points.used;
    if (r->mirror == NULL)
        r->mirror = malloc(sizeof(*r->mirror));
    if (r->mirror != NULL)
        *r->mirror = w->status;
    r->needed_size = w->copy->needed_size;
    IGNORE(
        copy_error_set(&r->error, present_error(w, &(struct errmsg){ "" }))); /* the log has it */
    w->copy->is_urgent = misses_holder(w);
    if (has_news)
        copy_report_change(w->copy);
    else if (w->copy->is_urgent)
        copier_repeat_urgent(w->copy->copier);
    background_job_return(bg, 0);
}

static void ask_if_filled(struct background_job *bg, UNUSED void *arg)
{
    background_job_return(bg, copy_is_being_filled(copy_of(bg)));
}

static void resume_filling(struct background_job *bg, UNUSED void *arg)
{
    copy_resume_filling(copy_of(bg));
    background_job_return(bg, 0);
}

static void on_inspected(void *job, int err, UNUSED const char *message,
                         UNUSED const struct image_info *image)
{
    background_job_return(job, err);
}

static void inspect_image(struct background_job *bg, void *name)
{
    runtime_image_inspect(copy_of(bg)->copier->cfg.runtime, name, on_inspected, bg);
}

static void on_fetched(UNUSED void *owner, int err, const char *message)
{
    if (err < 0 && err != ERR_CLOSED)
        log_warn("volumes", "cannot fetch the image that a failover to this node needs: %s",
                 message);
}

static void fetch_image(struct background_job *bg, void *name)
{
    images_fetch(copy_of(bg)->copier->cfg.images, name, NULL, NULL, on_fetched, NULL);
    background_job_return(bg, 0);
}

/* --- The process */

static int await_packet(const struct watch *w, int timeout_ms)
{
    struct pollfd polls[] = { { w->control, POLLIN, 0 }, { w->wake, POLLIN, 0 } };

    if (!w->copy->job.is_cancelled && poll(polls, ARRAY_LEN(polls), timeout_ms) == 0)
        return -ETIMEDOUT;
    return w->copy->job.is_cancelled ? -ECANCELED : 0;
}

static int exchange(struct watch *w)
{
    struct mirror_packet packet = { .command = *w->command }; /* borrows */
    int rc, fd;

    packet.command.images.count = 0;
    packet.command.points.budget = w->copy->points_budget =
        mirror_points_budget(w->copy, &w->command->points);
    packet.disk_room = reserve_room(w->dir.text, &w->copy->copier->cfg.min_free);
    packet.disk_floor =
        space_floor(reserve_measure(w->dir.text, &w->copy->copier->cfg.min_free).reserve);
    packet.is_disk_low = w->command->points.keep != 0 && packet.disk_room == 0;
    rc = mirror_control_send(w->control, &packet);
    for (bool is_answer = false; rc == 0 && !is_answer;) {
        rc = await_packet(w, ANSWER_MS);
        if (rc == 0)
            rc = mirror_control_receive(w->control, &packet, &fd);
        if (rc != 0)
            break;
        is_answer = packet.kind == MIRROR_STATUS;
        w->status = packet.status;
        w->is_of_other_release = strcmp(str_or_empty(packet.release), shoal_version) != 0;
        fd_close(fd);
        fields_deinit(&mirror_packet_type, &packet);
    }
    return rc;
}

static void disconnect(struct watch *w)
{
    fd_close(w->control);
    w->control = -1;
}

/* The process has checked the image's length, so whatever is added here lies beyond the data. Room for a
 * growth that is only requested is tried once, when points have made room for it, and the managers then grant or refuse that growth. */
static int allocate_room(struct watch *w)
{
    const uint64_t room = mirror_image_room(w->dir.text);
    int rc;

    if (room == 0)
        return 0; /* deleted while it is open; the next process finds the copy missing */
    rc = mirror_allocate(w->copy, w->command->set.size);
    if (mirror_await_room(w->copy, rc == 0 && !w->has_tried_room && clock_mono() < w->room_deadline
                                       ? w->command->room - MIN(w->command->room, room)
                                       : 0))
        return 0;
    if (rc == 0 && !w->has_tried_room && mirror_allocate(w->copy, w->command->room) < 0)
        w->room_error = w->copy->job.errmsg;
    w->has_tried_room = rc == 0;
    return rc;
}

/* Frees the space that was allocated for a growth that the managers have refused. Nothing is
 * freed while the versions of the in-sync list differ: managers that were restored from a backup may know
 * only an older, smaller size. */
static void give_room_back(const struct watch *w)
{
    const uint64_t needed = MAX(w->command->room, w->status.set.size);

    if (w->status.set.version == w->command->set.version && mirror_image_room(w->dir.text) > needed)
        IGNORE(mirror_image_shorten(w->dir.text, needed)); /* the next round tries again */
}

static int ask(struct watch *w);

static int replace_process(struct watch *w)
{
    const mono_ns deadline = clock_mono() + RETRY_NS;
    struct mirror_image image;

    disconnect(w);
    IGNORE(mirror_control_tell(w->dir.text, MIRROR_EXIT, -1)); /* else the old one is used on */
    /* The old process has the lock of the files until it has exited. */
    for (int rc = ERR_IN_USE; rc == ERR_IN_USE && clock_mono() < deadline; uv_sleep(MOUNTER_MS)) {
        rc = mirror_image_open(w->dir.text, &image);
        mirror_image_close(&image);
    }
    return ask(w);
}

static int ask(struct watch *w)
{
    struct errmsg *why = &w->copy->job.errmsg;
    int rc;

    if (clock_mono() < w->copy->restart_at)
        return errmsg_set(why, -EIO, "%s", str_or(w->error.text, "its disk has failed"));
    if (w->control < 0 && (w->control = mirror_connect(w->copy)) < 0)
        return w->control;
    if ((rc = allocate_room(w)) < 0)
        return rc;
    rc = exchange(w);
    if (rc < 0)
        return errmsg_system(why, rc, "its shoal-mirror process does not answer");
    if (memcmp(w->status.key, own_copy(w)->key, MIRROR_KEY_LEN) != 0)
        return errmsg_set(why, ERR_NOT_FOUND,
                          "the copy in %s is not the one that this cluster created", w->dir.text);
    /* A process outlives the upgrade of its daemon. One without a mount is replaced at once, which
     * the holder sees as a short break of the connection. During a move, a new process would ask for
     * an epoch, and so take the mirror out of the in-sync list. */
    if (w->is_of_other_release && !w->status.is_attached && !w->command->unmounts &&
        !w->has_ended_old_process) {
        w->has_ended_old_process = true;
        return replace_process(w);
    }
    if (w->status.disk_error == 0) {
        give_room_back(w);
        return 0;
    }
    IGNORE(mirror_control_tell(w->dir.text, MIRROR_EXIT, -1)); /* else the next round does */
    w->copy->restart_at = clock_mono() + DISK_RETRY_NS;
    return errmsg_system(why, -EIO, "its disk has failed (%s)", err_text(w->status.disk_error));
}

/* --- The mount */

static int unmount(void *job)
{
    return mirror_start_mounter(copy_of(job), "unmount", copy_of(job)->report.command.volume);
}

static int leave_name(struct watch *w)
{
    const char *volume = w->copy->report.command.volume;

    /* A removal of the volume on this node concerned outdated data, so forget it. */
    (void)unlink(path_of("%s/" MIRROR_REMOVED, w->dir.text).text);
    return mirrored_by(w->data_dir.text, w->copy->id.text) &&
                   mirror_kill_users(w->copy, volume) == 0
               ? mirror_give_name(w->copy, volume)
               : 0;
}

static bool has_mount(const struct watch *w)
{
    return mirrored_by(w->data_dir.text, w->copy->id.text) && dir_is_mount_point(w->data_dir.text);
}

static int start_helper(struct watch *w, const char *verb, const char *place, uint64_t number)
{
    return process_child_start(&w->copy->mounter,
                               (const char *[]){ process_companion(MIRROR_PROGRAM).text, verb,
                                                 place, path_of("%" PRIu64, number).text, NULL },
                               NULL, 0, &w->copy->job.errmsg);
}

static int start_setting_delay(struct watch *w)
{
    return process_child_start(
        &w->copy->mounter,
        (const char *[]){ process_companion(MIRROR_PROGRAM).text, "set-delay", w->dir.text,
                          w->data_dir.text,
                          path_of("%" PRIu32, w->copy->mounting.wanted_delay_s).text, NULL },
        NULL, 0, &w->copy->job.errmsg);
}

static int start_rewind(struct watch *w)
{
    const struct points_command *points = &w->command->points;
    const uint64_t room = reserve_room(w->dir.text, &w->copy->copier->cfg.min_free);
    /* A rewind saves the data that it overwrites, so that it can be undone. Normally only the free
     * disk space limits that data. But for a process of an earlier protocol, the
 * data must also fit into the budget for rewind points. */
    const uint64_t budget = previous_mirror_limits_undo(w->status.protocol)
                                ? mirror_points_budget(w->copy, points)
                                : UINT64_MAX;

    return process_child_start(
        &w->copy->mounter,
        (const char *[]){ process_companion(MIRROR_PROGRAM).text,
                          points->has_no_undo ? "rewind-without-undo" : "rewind", w->dir.text,
                          path_of("%" PRId64, points->target).text,
                          path_of("%" PRId64, points->undo_point).text,
                          path_of("%" PRIu64, MIN(budget, (uint64_t)INT64_MAX)).text,
                          path_of("%" PRIu64, room).text, NULL },
        NULL, 0, &w->copy->job.errmsg);
}

static int start_action(struct watch *w, enum mount_action action)
{
    struct copy *c = w->copy;
    const char *volume = c->report.command.volume;
    int rc;

    switch (action) {
    case ACTION_KILL_AND_UNMOUNT:
        (void)mirror_kill_users(c, volume);
        return unmount(&c->job);
    case ACTION_UNMOUNT:
        return background_job_call(&c->job, ask_if_filled, NULL) != 0
                   ? 0
                   : names_while_unused(&c->job, unmount);
    case ACTION_DETACH:
        /* A container or a copy of files may have got the mount just before it was unmounted. */
        if (mirrored_by(w->data_dir.text, c->id.text))
            (void)mirror_kill_users(c, volume);
        return mirror_control_tell(w->dir.text, MIRROR_DETACH, -1);
    case ACTION_LEAVE_NAME:
        return leave_name(w);
    case ACTION_MOUNT:
        (void)mirror_kill_users(c, volume);
        rc = mirror_take_name(c);
        return rc < 0 ? rc
                      : mirror_start_mounter(c, w->command->syncs_writes ? "mount-sync" : "mount",
                                             volume);
    case ACTION_REMOUNT:
        c->remounts_sync = w->command->syncs_writes;
        return mirror_start_mounter(c, c->remounts_sync ? "remount-sync" : "remount", volume);
    case ACTION_SET_DELAY:
        return start_setting_delay(w);
    case ACTION_REWIND:
        return start_rewind(w);
    case ACTION_GROW:
        return start_helper(w, "grow", w->data_dir.text, w->command->set.size);
    case ACTION_FSCK_IF_FLAGGED:
        return start_helper(w, "fsck", w->dir.text, EXT4_IF_FLAGGED);
    case ACTION_FSCK:
        return start_helper(w, "fsck", w->dir.text, EXT4_SAFE_REPAIRS);
    case ACTION_FSCK_FORCED:
        return start_helper(w, "fsck", w->dir.text, EXT4_ALL_REPAIRS);
    case ACTION_NONE:
        break;
    }
    return 0;
}

static int follow_status(struct watch *w)
{
    struct mounting *m = &w->copy->mounting;
    const enum mount_action action =
        mounting_decide(m, w->command, &w->status, holds(w), w->has_mount);
    int rc;

    mounting_begin(m, action, w->command, clock_wall_exact());
    rc = start_action(w, action);
    if (w->copy->mounter.pid == 0)
        mounting_end(m, rc < 0 ? FSCK_FAILED : FSCK_CLEAN);
    return rc;
}

static void note_error(struct watch *w, int err)
{
    struct errmsg *why = &w->copy->job.errmsg;

    if (why->text[0] == '\0')
        errmsg_system(why, err, "its copy in %s", w->dir.text);
    if (strcmp(why->text, w->error.text) != 0)
        log_warn("volumes", "volume %s: %s", w->copy->report.command.volume, why->text);
    w->error = *why;
    why->text[0] = '\0';
}

/* Returns 1 while the action of an earlier round runs, and otherwise 0 or its error. */
static int await_action(struct watch *w)
{
    struct copy *c = w->copy;
    const bool was_growing = c->mounting.running == ACTION_GROW;
    const bool was_rewinding = c->mounting.running == ACTION_REWIND;
    const int rc = process_child_poll(&c->mounter, &c->job.errmsg);
    const enum fsck_outcome outcome = rc >= 0                                        ? FSCK_CLEAN
                                      : c->mounter.exit_code == MIRROR_EXIT_REPAIRED ? FSCK_REPAIRED
                                      : c->mounter.exit_code == MIRROR_EXIT_DAMAGED  ? FSCK_DAMAGED
                                                                                     : FSCK_FAILED;

    if (rc > 0)
        return rc;
    mounting_end(&c->mounting, outcome);
    /* The managers take the reason from the first report that has the outcome. */
    if (was_rewinding && outcome == FSCK_DAMAGED) {
        note_error(w, rc);
        w->retry_at = clock_mono() + RETRY_NS;
        return 0;
    }
    if (was_rewinding || (outcome == FSCK_FAILED && !was_growing))
        return rc;
    /* After a growth that has failed, the managers stop the tasks, and the next mount grows. */
    if (outcome == FSCK_FAILED)
        log_info("volumes", "volume %s: %s", c->report.command.volume, c->job.errmsg.text);
    else if (outcome != FSCK_CLEAN)
        log_warn("volumes", "volume %s: its file system %s; see %s/" MIRROR_FSCK_LOG,
                 c->report.command.volume,
                 outcome == FSCK_REPAIRED ? "is repaired" : "still has errors", w->dir.text);
    c->job.errmsg.text[0] = '\0';
    return 0;
}

/* --- Rounds */

/* A shutdown has left the file. It is removed once the managers have recorded the report. */
static bool was_not_flushed(const struct watch *w)
{
    const struct path file = path_of("%s/" MIRROR_NOT_FLUSHED, w->dir.text);

    if (w->command->knows_of_lost_flush)
        (void)unlink(file.text);
    return access(file.text, F_OK) == 0;
}

/* Updates the copy's status. If its process does not answer, the copy resigns as the holder. If
 * the process has only timed out, the device still counts as attached, so that the mount is
 * kept. */
static void refresh(struct watch *w)
{
    struct ext4_state fs = { 0 };
    int rc;

    w->has_mount = has_mount(w);
    if (w->has_mount) {
        /* Read `delay_s` before `flushed_until`. When the delay is shortened, the write-back
         * process first flushes and then publishes the new delay. If we read in the opposite order,
         * we could get the old flush time with the new delay, and the flush would seem overdue. */
        const uint32_t delay_s = write_back_delay(w->dir.text);
        const mono_ns flushed_until = mirror_keep_writing_back(w->copy, w->data_dir.text);

        mounting_note_write_back(&w->copy->mounting, delay_s, flushed_until, clock_mono());
        fs = ext4_examine(w->data_dir.text);
        mounting_note_delay(&w->copy->mounting, fs.write_delay_s, w->command, clock_wall_exact());
    } else {
        w->copy->flushed_until = 0;
        /* Reap the write-back process, which exits after an unmount. */
        IGNORE(process_child_poll(&w->copy->write_back, &(struct errmsg){ "" }));
    }
    rc = ask(w);
    /* A device that dies causes errors too. They count only if the device is still attached after them. */
    if (rc == 0 && fs.has_errors && w->status.is_attached)
        w->copy->mounting.has_errors = true;
    if (rc < 0 && rc != -ECANCELED) {
        note_error(w, rc);
        disconnect(w);
        w->status = (struct mirror_status){ .wish = WISH_RESIGN,
                                            .is_attached = rc == -ETIMEDOUT || rc == -EAGAIN,
                                            .is_lost = rc == ERR_NOT_FOUND };
    }
    mounting_describe(&w->copy->mounting, w->command, w->has_mount, &w->status);
    if (w->status.points.rewind_len != 0)
        w->status.points.lacks_room =
            !reserve_has_room(w->dir.text, w->status.points.rewind_len, NULL);
    w->status.used_percent = fs.used_percent;
    w->status.syncs_writes = fs.syncs_writes;
    mirror_follow_space(w->copy, w->data_dir.text, &fs, &w->status);
    w->status.is_removed = mirror_is_removed(w->copy);
    w->status.room = mirror_image_room(w->dir.text);
    w->status.was_not_flushed = was_not_flushed(w);
    mirror_name_losses(w->copy, &w->status);
}

/* Fetches the container images of the volume's services in advance. The holder may be the only
 * node that has them, and would be gone at a failover. */
static void fetch_images(struct watch *w)
{
    const struct str_list *images = &w->command->images;

    if (clock_mono() < w->fetch_at)
        return;
    w->fetch_at = clock_mono() + FETCH_NS;
    for (size_t i = 0; i < images->count; i++)
        if (background_job_call(&w->copy->job, inspect_image, images->items[i]) == ERR_NOT_FOUND)
            (void)background_job_call(&w->copy->job, fetch_image, images->items[i]);
}

static int pause_ms(const struct watch *w)
{
    /* Growing and checking may take minutes. */
    if (w->copy->mounter.pid != 0)
        return w->copy->mounting.running >= ACTION_GROW ? URGENT_MS : MOUNTER_MS;
    return misses_holder(w) ? URGENT_MS : ROUND_MS;
}

/* Checks that a successful remount has really changed the write delay or the sync mode, and
 * returns -EIO if not. Without this error, the caller would keep remounting without a pause. */
static int check_remount(struct watch *w, enum mount_action action)
{
    const struct mounting *m = &w->copy->mounting;

    if (!w->status.is_mounted)
        return 0;
    if (action == ACTION_SET_DELAY && m->delay_s != m->running_for)
        return errmsg_set(
            &w->copy->job.errmsg, -EIO,
            "cannot apply the new --volume-write-delay: remounting the volume had no effect");
    if (action != ACTION_REMOUNT || w->status.syncs_writes == w->copy->remounts_sync)
        return 0;
    return errmsg_set(
        &w->copy->job.errmsg, -EIO,
        "cannot switch the volume to the mount option `%s`: the remount had no effect",
        w->copy->remounts_sync ? "sync" : "async");
}

/* The status is read after await_action(), so that it includes the result of a mount or check
 * that has just ended. */
static void run_round(struct watch *w)
{
    struct background_job *bg = &w->copy->job;
    const enum mount_action action = w->copy->mounting.running;
    int rc = await_action(w);

    refresh(w);
    if (bg->is_cancelled)
        return;
    if (rc == 0)
        rc = check_remount(w, action);
    (void)background_job_call(bg, publish, w);
    if (rc == 0 && (action == ACTION_MOUNT || (action == ACTION_GROW && w->status.has_grown)))
        (void)background_job_call(bg, resume_filling, NULL);
    if (rc == 0 && clock_mono() >= w->retry_at) {
        rc = follow_status(w);
        if (rc == 0 && w->control >= 0 && w->copy->mounter.pid == 0)
            w->error.text[0] = '\0';
    }
    if (rc < 0) {
        note_error(w, rc);
        w->retry_at = clock_mono() + RETRY_NS;
    }
    mirror_relay_if_cut_off(w->copy, &w->status, clock_mono());
    fetch_images(w);
    (void)await_packet(w, pause_ms(w));
}

/* Creates the copy's image, and reports its key or the error. If the holder fails at this, the
 * managers give up the conversion. If the mirror fails, they wait. */
static void make(struct watch *w)
{
    int rc = mirror_make(w->copy, w->status.key);

    if (w->copy->job.is_cancelled)
        return;
    if (rc < 0)
        note_error(w, rc);
    else
        w->error.text[0] = '\0';
    (void)background_job_call(&w->copy->job, publish, w);
    (void)await_packet(w, DISK_RETRY_NS / NS_PER_MS);
}

static void await_hand_over(struct watch *w)
{
    for (int rc; !w->copy->job.is_cancelled && (rc = fetched_image_hand_over(w->copy)) < 0;) {
        note_error(w, rc);
        (void)background_job_call(&w->copy->job, publish, w);
        (void)await_packet(w, RETRY_NS / NS_PER_MS);
    }
}

int run_mirror(struct background_job *bg)
{
    struct copy *c = copy_of(bg);
    struct watch w = { c,
                       c->report.command.mirror,
                       mirror_dir(c),
                       copy_data_dir(c, c->report.command.volume),
                       .control = -1,
                       .room_deadline = clock_mono() + ROOM_WAIT_NS };
    bool is_made;

    if (w.command == NULL)
        return ERR_MALFORMED;
    is_made = mirror_copy_is_made(own_copy(&w));
    w.wake = eventfd(0, EFD_CLOEXEC); /* without it, a new command waits for the end of a round */
    (void)background_job_call(bg, set_wake, &w.wake);
    await_hand_over(&w);
    while (!bg->is_cancelled)
        (is_made ? run_round : make)(&w);
    (void)mirror_await_room(c, 0);
    (void)background_job_call(bg, set_wake, &(int){ 0 });
    fd_close(w.wake);
    disconnect(&w);
    return -ECANCELED;
}
