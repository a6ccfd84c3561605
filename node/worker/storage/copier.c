/* Carries out the managers' commands for the copies of volumes on this node, and reports the results. Each
 * copy is in one of these states:
 *
 *     pending -> working -> ended     the result is reported again and again, until the command changes
 *        ^---------'                  cancelled by a new command, or failed at a command that must succeed
 *     without a command -> sweeping -> forgotten
 *
 * Invariants:
 *   - At most one background job works on a copy. A new command cancels it, and begins when it has returned.
 *   - Only the result of the present command is reported.
 *   - A change reports only its own copy. Each tick repeats all reports, since they may be lost.
 *   - A command that puts data away never reports a failure: it is repeated until it succeeds.
 *   - From the final sync of a move until the old data is set aside, nothing begins to use the volume here.
 *   - Sweeping turns a complete copy into a volume, unless it came from a backup or a point. Nothing is swept while
 *     the list of commands may have been cut. */
#include "node/worker/storage/copier.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "base/sys/clock.h"
#include "base/text/parse.h"
#include "base/time/timer_scale.h"
#include "mirror/control.h"
#include "mirror/image.h"
#include "node/shared/object/takeover.h"
#include "node/worker/storage/backup/barrier.h"
#include "node/worker/storage/btrfs.h"
#include "node/worker/storage/copier_impl.h"
#include "node/worker/storage/data_dir.h"
#include "node/worker/storage/replication/fetched_image.h"
#include "node/worker/storage/replication/mirror.h"
#include "node/worker/storage/reserve.h"
#include "node/worker/storage/set.h"
#include "node/worker/storage/staging.h"
#include "runtime/host/tree.h"
#include "runtime/runtime.h"
#include "runtime/volume/mirrored.h"
#include "runtime/volume/retired.h"

#define COPIES_DIR VOLUMES_DIR "/.copies"
#define TICK_MS    1000
/* Each report costs the leader a pass, so urgent copies share their repetitions. */
#define URGENT_GAP_NS (150 * NS_PER_MS)
#define RETRY_NS      timer_scaled(30 * NS_PER_S)
/* The delay before this node cleans up a replica of a mirrored volume that the managers' commands
 * no longer mention. The replica may still be needed: managers that were restored from an older
 * backup do not know of it. The delay gives them time to learn that it exists. */
#define ORPHAN_NS      (30 * NS_PER_S)
#define EXPIRE_TICK_NS timer_scaled(600 * NS_PER_S)
/* The timer's period while the copier is idle; short enough to notice a full disk soon. */
#define IDLE_TICK_NS (5 * NS_PER_S)

struct path copy_data_dir(const struct copy *c, const char *volume)
{
    if (volume[0] == '/' && c->report.command.action == COPY_SAVE)
        return path_of("%s/.", volume); /* the host's path may be a link */
    return path_of("%s/%s/_data", c->copier->volumes_dir.text, volume);
}

int copy_labels(const struct str_map *of_volume, struct str_map *out)
{
    int rc = 0;

    for (size_t i = 0; i < of_volume->count && rc == 0; i++)
        if (strcmp(of_volume->items[i].key, LABEL_VOLUME_EXPIRES) != 0)
            rc = str_map_set(out, of_volume->items[i].key, of_volume->items[i].value);
    return rc;
}

static struct copy *copy_at(const struct copier *c, struct list *link)
{
    return link == &c->copies ? NULL : CONTAINER_OF(link, struct copy, link);
}

#define EACH_COPY(c, copy) \
    for (struct copy *copy = copy_at(c, (c)->copies.next); copy; copy = copy_at(c, copy->link.next))

struct copy *copier_find(struct copier *c, const struct id *id)
{
    EACH_COPY(c, copy)
    {
        if (id_equal(&copy->id, id))
            return copy;
    }
    return NULL;
}

static struct copy *find_or_add(struct copier *c, const struct id *id)
{
    struct copy *copy = copier_find(c, id);

    if (copy != NULL)
        return copy;
    copy = calloc(1, sizeof(*copy));
    if (copy == NULL)
        return NULL;
    copy->copier = c;
    copy->id = *id;
    copy->dir = path_of("%s/%s", c->copies_dir.text, id->text);
    list_push_back(&c->copies, &copy->link);
    return copy;
}

static void copy_free(struct copy *c)
{
    list_remove(&c->link);
    withdrawal_end(&c->withdrawal);
    fields_deinit(&copy_command_type, &c->wanted);
    fields_deinit(&copy_report_type, &c->report);
    baseline_clear(&c->baseline);
    str_clear(&c->obstacle);
    process_child_forget(&c->server);
    process_child_forget(&c->mounter);
    process_child_forget(&c->loss_finder);
    process_child_forget(&c->write_back);
    process_child_forget(&c->trimmer);
    free(c);
}

/* --- Reports */

static bool is_current(const struct copy *c)
{
    return c->is_wanted && fields_equal(&copy_command_type, &c->wanted, &c->report.command);
}

/* Returns false if there is nothing to tell. `out` borrows. */
static bool report_of(const struct copy *c, struct copy_report *out)
{
    if (is_current(c) && (c->wanted.action != COPY_KEEP || c->report.lacks_copy)) {
        *out = c->report;
        return true;
    }
    *out = (struct copy_report){ .command = c->wanted,
                                 .obstacle = c->obstacle,
                                 .needed_size = c->needed_size };
    return c->is_wanted && !str_is_empty(c->obstacle);
}

static void send_report(const struct copier *c, struct report *r)
{
    if (r->copies.count > 0 && c->on_closed == NULL)
        c->cfg.send(c->cfg.ctx, &(struct dispatch){ .kind = DISPATCH_REPORT, .report = r });
}

void copy_report_change(const struct copy *c)
{
    struct copy_report r;

    if (report_of(c, &r))
        send_report(c->copier, &(struct report){ .copies = { &r, 1 } });
}

static void repeat_reports(struct copier *c, bool only_urgent)
{
    struct report all = { 0 };

    EACH_COPY(c, copy)
    {
        struct copy_report r, *added;

        if ((copy->is_urgent || !only_urgent) && report_of(copy, &r) &&
            (added = LIST_ADD(&all.copies)) != NULL)
            *added = r;
    }
    c->repeated_at = uv_hrtime();
    send_report(c, &all);
    free(all.copies.items);
}

void copier_repeat_urgent(struct copier *c)
{
    if (uv_hrtime() - c->repeated_at >= URGENT_GAP_NS)
        repeat_reports(c, /*only_urgent=*/true);
}

/* Returns what a holder has yet to compare with its mirror or spare. The weekly comparison is left out,
 * since nobody waits for it. */
static uint64_t left_to_catch_up(const struct copy *c)
{
    const struct mirror_status *s = c->report.mirror;

    if (s == NULL || !s->is_serving)
        return 0;
    return MIN((s->set.is_in_sync ? 0 : s->remaining) + s->spare.remaining, s->set.size);
}

static void measure_pace(struct copy *c)
{
    const uint64_t left = left_to_catch_up(c), written = c->image_written;
    uint64_t done = 0, total = 0;

    if (c->is_busy && left > 0) {
        total =
            MAX(c->report.mirror->held != 0 ? c->report.mirror->held : c->report.mirror->set.size,
                left);
        done = total - left;
    } else if (c->is_busy && c->report.mirror != NULL && c->report.mirror->points.fetched != 0) {
        done = c->report.mirror->points.fetched;
    } else if (c->is_busy && c->report.command.action != COPY_RECEIVE) { /* its sender measures */
        total = c->job.bytes_total;
        done = written != 0 ? written : c->job.bytes_done;
    }
    pace_measure(&c->meter, done, total, uv_hrtime(), &c->report.pace);
    c->report.is_queued = c->is_busy && c->job.is_queued;
}

bool copier_holds_mirrored(struct copier *c)
{
    EACH_COPY(c, copy)
    {
        const struct mirror_command *m = copy->is_wanted ? copy->wanted.mirror : NULL;

        if (m != NULL && id_equal(&m->set.holder.id, &copy->id) &&
            mirror_copy_is_made(&m->set.mirror))
            return true;
    }
    return false;
}

/* --- Background jobs */

int copy_start(struct copy *c, int (*run)(struct background_job *bg),
               void (*done)(struct background_job *bg, int err))
{
    int rc;

    c->job.run = run;
    c->job.done = done;
    c->job.bytes_done = c->job.bytes_total = 0;
    c->meter = (struct pace_meter){ 0 };
    rc = background_job_start(&c->job, c->copier->cfg.loop);
    c->is_busy = rc == 0;
    return rc;
}

/* True if a failure is tried again instead of reported, because the managers wait for a success. */
static bool is_repeated(enum copy_action action, int err)
{
    return action == COPY_UNINSTALL || action == COPY_RETIRE || action == COPY_DIVERGE ||
           (action == COPY_INSTALL && err == -EINPROGRESS);
}

static void on_command_done(struct background_job *bg, int err)
{
    struct copy *c = copy_of(bg);
    const char *why = bg->errmsg.text[0] != '\0' ? bg->errmsg.text : err_text(err);
    /* The tasks of a former holder still use the volume, but are about to stop. So the command
     * is retried at each tick, and the failure is logged only once. */
    bool awaits_stop = err == ERR_IN_USE && is_repeated(c->report.command.action, err);

    if (err < 0 && !bg->is_cancelled && !(awaits_stop && c->retry_at != 0))
        log_warn("volumes", "volume %s: %s", c->report.command.volume, why);
    if (err < 0 && is_repeated(c->report.command.action, err) && !bg->is_cancelled)
        IGNORE(copy_error_set(&c->obstacle, why)); /* the log has it */
    if (bg->is_cancelled || (err < 0 && (is_repeated(c->report.command.action, err) ||
                                         copy_error_set(&c->report.error, why) < 0))) {
        fields_deinit(&copy_report_type, &c->report);
        c->retry_at = bg->is_cancelled ? 0 : uv_hrtime() + (awaits_stop ? NS_PER_S / 2 : RETRY_NS);
    } else {
        c->report.has_ended = true;
        c->report.pace = (struct copy_pace){ 0 };
        c->report.is_queued = false;
        c->report.taken_at = c->taken_at;
        c->report.needed_size = c->needed_size;
        c->report.lacks_copy = c->lacks_copy;
        if (err < 0)
            c->report.failure =
                c->lacks_repository ? COPY_FAILURE_NO_REPOSITORY : COPY_FAILURE_OTHER;
        copy_report_change(c);
    }
    copy_ended(c);
}

/* Given a job `c` on a mirrored volume, such as a restore, returns the separate `struct copy` that
 * manages the volume's disk image on the holder. Returns NULL if this node has no such struct, or
 * if `c` is itself that struct. */
static const struct copy *image_of(const struct copy *c)
{
    EACH_COPY(c->copier, copy)
    {
        const struct mirror_command *m = copy->is_wanted ? copy->wanted.mirror : NULL;

        if (m != NULL && copy != c && id_equal(&m->set.holder.id, &copy->id) &&
            mirror_copy_is_made(&m->set.holder) &&
            strcmp(copy->wanted.volume, c->wanted.volume) == 0)
            return copy;
    }
    return NULL;
}

/* Returns whether a job that replaces a mirrored volume's files must wait for the volume to be
 * mounted. Every such job waits while the managers want the volume unmounted. Otherwise:
 *   - COPY_INSTALL, which writes the new files, waits until the mount has succeeded or failed.
 *     After a failed mount, the job runs in order to report the error.
 *   - COPY_UNINSTALL, which puts the old files back, does not wait. It may have nothing to put
 *     back, and then needs no mount. */
static bool awaits_mount(const struct copy *c)
{
    const struct copy *image = command_replaces_data(&c->wanted) ? image_of(c) : NULL;

    if (image == NULL)
        return false;
    return image->wanted.mirror->unmounts ||
           (c->wanted.action == COPY_INSTALL &&
            (!is_current(image) || image->report.mirror == NULL ||
             (!image->report.mirror->is_mounted && str_is_empty(image->report.error))));
}

bool copy_is_being_filled(const struct copy *image)
{
    EACH_COPY(image->copier, copy)
    {
        if (copy->is_busy && command_replaces_data(&copy->report.command) &&
            id_equal(&copy->image, &image->id))
            return true;
    }
    return false;
}

void copy_resume_filling(const struct copy *image)
{
    EACH_COPY(image->copier, copy)
    {
        if (id_equal(&copy->image, &image->id))
            copy->retry_at = 0;
    }
}

static void begin_command(struct copy *c)
{
    static int (*const runs[])(struct background_job *) = {
        [COPY_RECEIVE] = run_prepare, [COPY_SEND_LIVE] = run_send,
        [COPY_SEND_LAST] = run_send,  [COPY_SEND_FROZEN] = run_send,
        [COPY_INSTALL] = set_install, [COPY_UNINSTALL] = run_uninstall,
        [COPY_RETIRE] = run_retire,   [COPY_DIVERGE] = run_retire,
        [COPY_SAVE] = run_backup,     [COPY_LIST] = run_backup,
        [COPY_FETCH] = run_backup,    [COPY_KEEP] = run_check,
        [COPY_MIRROR] = run_mirror,   [COPY_POINT] = run_point,
    };
    const struct copy *image = image_of(c);
    int rc;

    fields_deinit(&copy_report_type, &c->report);
    c->image = image == NULL ? (struct id){ "" } : image->id;
    c->needed_size = 0;
    c->is_swept = false;
    c->sweep_at = 0;
    c->may_serve = c->wanted.action == COPY_MIRROR;
    c->meetings = 0;
    c->lacks_copy = c->lacks_repository = c->is_urgent = false;
    rc = fields_copy(&copy_command_type, &c->wanted, &c->report.command);
    if (rc == 0 && (c->wanted.action != COPY_KEEP || c->wanted.epoch != 0))
        rc = copy_start(c, runs[c->wanted.action], on_command_done);
    if (rc < 0)
        c->report.command.copy_id = (struct id){ "" }; /* the next tick tries again */
}

static int run_sweep(struct background_job *bg)
{
    int rc = fetched_image_discard(copy_of(bg));

    if (rc == 0)
        rc = mirror_is_removed(copy_of(bg)) ? mirror_extract_removed(copy_of(bg))
                                            : mirror_extract(copy_of(bg), /*is_orphan=*/true);
    if (rc == 0)
        rc = trial_clear(copy_of(bg));
    if (rc == 0)
        rc = keep_without_command(bg);
    if (rc < 0)
        return rc;
    btrfs_snapshot_remove(copy_of(bg)->dir.text);
    tree_remove_leftover(copy_of(bg)->dir.text);
    return 0;
}

static void on_swept(struct background_job *bg, int err)
{
    struct copy *c = copy_of(bg);

    if (err < 0)
        log_warn("volumes", "the copy in %s cannot be turned into a volume, and stays there: %s",
                 c->dir.text, str_or(bg->errmsg.text, err_text(err)));
    /* Store the error for the node's report. A failure to store it is ignored, because the error
     * was logged above. */
    if (err < 0 && !c->is_wanted)
        IGNORE(copy_error_set(&c->obstacle, str_or(bg->errmsg.text, err_text(err))));
    c->is_swept = err == 0;
    c->sweep_at = err == 0 ? 0 : uv_hrtime() + RETRY_NS;
    c->report.command.copy_id = (struct id){ "" };
    baseline_clear(&c->baseline);
    copy_ended(c);
}

static int run_release(struct background_job *bg)
{
    return mirror_release(copy_of(bg));
}

/* A failure is ignored here, because the sweep repeats the work and logs its failure. */
static void on_released(struct background_job *bg, UNUSED int err)
{
    struct copy *c = copy_of(bg);

    c->may_serve = false;
    c->sweep_at = uv_hrtime() + ORPHAN_NS;
    c->report.command.copy_id = (struct id){ "" };
    copy_ended(c);
}

static void cancel(struct copy *c)
{
    c->job.is_cancelled = true;
    if (c->wake > 0)
        (void)eventfd_write(c->wake, 1); /* else it looks within a second */
    if (c->question != NULL)
        peer_stream_abort(c->question, -ECANCELED);
}

/* Whatever is written here after the final sync of a move, or after a failover, does not reach the new holder.
 * While the target installs its copy, the source's command is COPY_KEEP. */
static void withdraw_if_outdated(struct copy *c)
{
    const enum copy_action action = c->wanted.action;
    const bool awaits_retirement = (action == COPY_RETIRE || action == COPY_DIVERGE) &&
                                   !(is_current(c) && c->report.has_ended);

    if (c->is_wanted && (action == COPY_SEND_LAST || awaits_retirement)) {
        withdrawal_begin(&c->withdrawal, c->copier->cfg.runtime, c->wanted.volume);
    } else if (!c->is_wanted || action != COPY_KEEP) {
        const struct path mark = path_of("%s/" WITHDRAWN_MARK, c->dir.text);

        withdrawal_end(&c->withdrawal);
        if (access(mark.text, F_OK) ==
            0)                       /* unlike unlink(), this does not wait for a frozen disk */
            (void)unlink(mark.text); /* the next tick tries again */
    }
}

/* Starts or cancels the work that the copy's state asks for. May free the copy. */
static void advance(struct copy *c)
{
    bool is_closing = c->copier->on_closed != NULL;

    withdraw_if_outdated(c);
    if (c->is_busy) {
        if (is_closing || (!is_current(c) && (c->is_wanted || c->job.run != run_sweep)))
            cancel(c);
    } else if (is_closing || (!c->is_wanted && c->is_swept)) {
        copy_free(c);
    } else if (!c->is_wanted) {
        if (!c->copier->may_lack_commands && (c->may_serve || uv_hrtime() >= c->sweep_at))
            IGNORE(c->may_serve
                       ? copy_start(c, run_release, on_released)
                       : copy_start(c, run_sweep, on_swept)); /* the next tick tries again */
    } else if (!is_current(c) && uv_hrtime() >= c->retry_at && !awaits_mount(c)) {
        begin_command(c);
    }
}

static void advance_all(struct copier *c)
{
    for (struct copy *copy = copy_at(c, c->copies.next), *next; copy != NULL; copy = next) {
        next = copy_at(c, copy->link.next);
        advance(copy);
    }
    sets_review(c);
}

static void finish_close(struct copier *c)
{
    void (*on_closed)(void *ctx) = c->on_closed;
    void *ctx = c->closed_ctx;

    if (on_closed == NULL || c->calls > 0 || !list_is_empty(&c->copies))
        return;
    free(c);
    on_closed(ctx);
}

void copy_ended(struct copy *c)
{
    struct copier *copier = c->copier;

    c->is_busy = false;
    advance(c);
    sets_review(copier);
    finish_close(copier);
}

/* --- Volumes that were set aside */

void copier_call_ended(struct copier *c)
{
    c->calls--;
    finish_close(c);
}

static void on_call_done(void *owner, UNUSED int err, UNUSED const char *message)
{
    copier_call_ended(owner);
}

static bool has_command_for(const struct copier *c, const char *volume)
{
    EACH_COPY(c, copy)
    {
        if (copy->is_wanted && copy->wanted.action != COPY_KEEP &&
            strcmp(str_or_empty(copy->wanted.volume), volume) == 0)
            return true;
    }
    return false;
}

static void remove_left(struct copier *c, const struct deletion *d)
{
    if (c->on_closed != NULL || deletion_refusal(d) != NULL)
        return;
    log_info("volumes",
             "removing volume %s: it was set aside by a move, restore or removal, and nothing has "
             "used it since",
             d->volume);
    c->calls++;
    runtime_volume_remove(c->cfg.runtime, d->volume, on_call_done, c);
}

/* Returns whether the disk is full. The cached `disk_full` flag can be seconds old, so if it is
 * set, the disk is checked again. This avoids deleting data just after a user has freed space. */
static bool is_disk_full(const struct copier *c)
{
    return c->cfg.description != NULL && c->cfg.description->problems.disk_full &&
           reserve_is_still_full(c->cfg.state_dir, &c->cfg.min_free);
}

static void note_if_expired(void *owner, const struct volume_info *v)
{
    const char *text = v->labels == NULL ? NULL : str_map_get(v->labels, LABEL_VOLUME_EXPIRES);
    uint64_t expires = text == NULL ? 0 : leading_uint(text);
    bool is_due = expires != 0 && expires <= (uint64_t)clock_wall_exact() / NS_PER_S;
    struct copier *c = owner;
    const bool may_give_way =
        expires != 0 && is_disk_full(c) && kept_name_of(v->name).how == KEPT_REMOVED;

    if (c->on_closed != NULL || v->container_count > 0 || has_command_for(c, v->name) ||
        !(is_due || may_give_way ? retired_is_set(v->mountpoint)
                                 : retired_is_vacant(v->mountpoint)))
        return;
    if (dir_is_mount_point(v->mountpoint))
        return; /* its removal would unmount the disk */
    if (retired_is_vacant(v->mountpoint))
        remove_left(c, &(struct deletion){ .volume = v->name, .is_worthless = true });
    else if (is_due)
        IGNORE(str_list_append(&c->expired, v->name)); /* the next round finds it again */
    else if (c->gives_way.expires == 0 || expires < c->gives_way.expires)
        c->gives_way = (struct oldest_removed){ path_of("%s", v->name), expires };
}

static void on_needs(void *owner, const struct volume_needs *needs)
{
    struct copier *c = owner;

    for (size_t i = 0; i < c->expired.count; i++) {
        const char *name = c->expired.items[i];

        if (retired_is_set(path_of("%s/%s/_data", c->volumes_dir.text, name).text))
            remove_left(
                c, &(struct deletion){ .cause = DELETION_EXPIRED, .volume = name, .needs = needs });
    }
    str_list_clear(&c->expired);
    on_call_done(c, 0, "");
}

static void on_listed(void *owner, UNUSED int err, UNUSED const char *message)
{
    struct copier *c = owner;

    /* Removed volumes are normally kept for a while. If the disk is full, the oldest one is deleted
     * early. Only one is deleted per round, because that may free enough space. */
    if (c->gives_way.expires != 0)
        IGNORE(str_list_append(&c->expired,
                               c->gives_way.name.text)); /* on failure, the next round retries */
    c->gives_way.expires = 0;
    if (c->expired.count > 0 && c->on_closed == NULL)
        c->cfg.find_needs(c->cfg.ctx, NULL, on_needs, c);
    else
        on_needs(c, NULL);
}

static void on_tick(uv_timer_t *timer)
{
    struct copier *c = timer->data;

    advance_all(c);
    EACH_COPY(c, copy)
    {
        measure_pace(copy);
    }
    repeat_reports(c, /*only_urgent=*/false);
    if (c->expired_at == 0 ||
        uv_hrtime() - c->expired_at >= (is_disk_full(c) ? IDLE_TICK_NS : EXPIRE_TICK_NS)) {
        c->expired_at = uv_hrtime();
        c->calls++;
        runtime_volume_list(c->cfg.runtime, note_if_expired, on_listed, c);
    }
    if (list_is_empty(&c->copies))
        CHECK(uv_timer_start(timer, on_tick, IDLE_TICK_NS / NS_PER_MS + 1, TICK_MS) == 0);
}

/* --- Copies that outlast a cluster */

struct left_copies {
    struct path dir, names;
};

static bool has_data(const char *dir)
{
    return mirror_image_room(dir) > 0 ||
           (!copy_is_fetched(dir) && staging_describe(dir, NULL, &(struct errmsg){ "" }) == 1);
}

static int note_left(void *arg, UNUSED int dir_fd, const char *id)
{
    struct left_copies *left = arg;
    const struct path dir = path_of("%s/%s", left->dir.text, id), name = staging_name(dir.text);

    if (has_data(dir.text))
        left->names = path_of("%.400s %s", left->names.text, str_or(name.text, "unnamed"));
    return 0;
}

void copier_describe_left(const char *state_dir, struct errmsg *out)
{
    struct left_copies left = { .dir = path_of("%s/" COPIES_DIR, state_dir) };

    *out = (struct errmsg){ "" };
    IGNORE(dir_each(left.dir.text, note_left, &left)); /* usually absent */
    left.dir = path_of("%s/" VOLUMES_DIR "/" MIRRORS_DIR, state_dir);
    IGNORE(dir_each(left.dir.text, note_left, &left)); /* the same */
    if (left.names.text[0] != '\0')
        errmsg_set(out, 0,
                   "this node keeps copies of volumes:%.400s%s; each becomes a volume "
                   "NAME.copied-ID after `shoal init` or `shoal join`",
                   left.names.text, strlen(left.names.text) > 400 ? "..." : "");
}

struct pending_search {
    /* NULL if the copier has not been opened yet. */
    struct copier *copier;
    struct path dir;
    struct pending_copy_list *out;
};

static int note_pending(void *arg, UNUSED int dir_fd, const char *entry)
{
    const struct pending_search *s = arg;
    const struct path dir = path_of("%s/%s", s->dir.text, entry);
    struct pending_copy *added;
    const struct copy *c;
    struct id id;

    if (id_parse(slice_of_str(entry), &id) < 0 || s->out->count == COPY_COMMANDS_MAX)
        return 0;
    c = s->copier == NULL ? NULL : copier_find(s->copier, &id);
    if ((c != NULL && !str_is_empty(c->wanted.volume)) || !has_data(dir.text) ||
        access(path_of("%s/" MIRROR_REMOVED, dir.text).text, F_OK) == 0)
        return 0;
    added = LIST_ADD(s->out);
    if (added == NULL ||
        str_set(&added->name,
                names_copied(str_or(staging_name(dir.text).text, "unnamed"), &id).text) < 0)
        return -ENOMEM;
    return c == NULL ? 0 : str_set(&added->error, c->obstacle);
}

/* Another thread may be moving a volume's files from a disk image in MIRRORS_DIR to COPIES_DIR. So
 * MIRRORS_DIR is scanned first. In the opposite order, the files could move between the two scans,
 * and both scans would miss them. */
int copier_list_pending(struct copier *c, const char *state_dir, struct pending_copy_list *out)
{
    struct pending_search s = { c, path_of("%s/" VOLUMES_DIR "/" MIRRORS_DIR, state_dir), out };

    if (dir_each(s.dir.text, note_pending, &s) == -ENOMEM)
        return -ENOMEM;
    s.dir = path_of("%s/" COPIES_DIR, state_dir);
    return dir_each(s.dir.text, note_pending, &s) == -ENOMEM ? -ENOMEM : 0;
}

struct copy_search {
    struct path dir;
    int (*each)(void *ctx, const struct disk_copy *copy);
    void *ctx;
};

static int note_copy(void *arg, UNUSED int dir_fd, const char *entry)
{
    const struct copy_search *s = arg;
    const struct path dir = path_of("%s/%s", s->dir.text, entry), name = staging_name(dir.text);
    struct disk_copy copy = { .volume = str_or(name.text, "unnamed") };
    struct volume_sync files = { 0 };
    struct path source;

    if (id_parse(slice_of_str(entry), &copy.id) < 0 || !has_data(dir.text) ||
        access(path_of("%s/" MIRROR_REMOVED, dir.text).text, F_OK) == 0)
        return 0;
    if (mirror_image_room(dir.text) > 0 && !mirror_describe(dir.text, &copy))
        return 0;
    if (!copy.is_image && staging_describe(dir.text, &files, &(struct errmsg){ "" }) == 1)
        copy.time = files.taken_at;
    fields_deinit(&volume_sync_type, &files);
    source = names_copied(copy.volume, &copy.id);
    copy.source = source.text;
    return s->each(s->ctx, &copy);
}

int copier_each_copy(const char *state_dir, int (*each)(void *ctx, const struct disk_copy *copy),
                     void *ctx)
{
    struct copy_search s = { path_of("%s/" VOLUMES_DIR "/" MIRRORS_DIR, state_dir), each, ctx };

    if (dir_each(s.dir.text, note_copy, &s) == -ENOMEM)
        return -ENOMEM;
    s.dir = path_of("%s/" COPIES_DIR, state_dir);
    return dir_each(s.dir.text, note_copy, &s) == -ENOMEM ? -ENOMEM : 0;
}

/* --- Life */

static int note_found(void *arg, UNUSED int dir_fd, const char *name)
{
    struct id id;

    return id_parse(slice_of_str(name), &id) < 0 || find_or_add(arg, &id) != NULL ? 0 : -ENOMEM;
}

static int note_image(void *arg, UNUSED int dir_fd, const char *name)
{
    struct id id;
    struct copy *c = id_parse(slice_of_str(name), &id) < 0 ? NULL : find_or_add(arg, &id);

    if (c != NULL)
        c->may_serve = true;
    return 0;
}

void copier_command(struct copier *c, const struct copy_command_list *commands)
{
    if (!c->has_swept) { /* both are usually absent */
        IGNORE(dir_each(c->copies_dir.text, note_found, c));
        IGNORE(dir_each(path_of("%s/" MIRRORS_DIR, c->volumes_dir.text).text, note_image, c));
    }
    c->has_swept = true;
    c->may_lack_commands = commands->count >= COPY_COMMANDS_MAX;
    EACH_COPY(c, copy)
    {
        copy->is_wanted = false;
    }
    for (size_t i = 0; i < commands->count; i++) {
        struct copy *copy = find_or_add(c, &commands->items[i].copy_id);
        struct copy_command command;

        if (copy == NULL)
            continue; /* the managers give up after a while */
        copy->is_wanted = true;
        if (fields_copy(&copy_command_type, &commands->items[i], &command) < 0)
            continue;
        if (!fields_equal(&copy_command_type, &copy->wanted, &command)) {
            str_clear(&copy->obstacle);
            copy->retry_at = 0;
        }
        fields_deinit(&copy_command_type, &copy->wanted);
        copy->wanted = command;
        barrier_follow(copy);
    }
    advance_all(c);
    if (!uv_is_active((uv_handle_t *)&c->timer) || uv_timer_get_due_in(&c->timer) > TICK_MS)
        CHECK(uv_timer_start(&c->timer, on_tick, TICK_MS, TICK_MS) == 0);
}

int copier_open(const struct copier_config *cfg, struct copier **out)
{
    struct copier *c = calloc(1, sizeof(*c));

    if (c == NULL)
        return -ENOMEM;
    c->cfg = *cfg;
    c->volumes_dir = path_of("%s/" VOLUMES_DIR, cfg->state_dir);
    /* On the volumes' file system, so that a copy becomes a volume by a new name. */
    c->copies_dir = path_of("%s/" COPIES_DIR, cfg->state_dir);
    list_init(&c->copies);
    list_init(&c->readings);
    CHECK(uv_timer_init(cfg->loop, &c->timer) == 0);
    c->timer.data = c;
    *out = c;
    return 0;
}

static void on_timer_closed(uv_handle_t *timer)
{
    on_call_done(timer->data, 0, "");
}

void copier_close(struct copier *c, void (*on_closed)(void *ctx), void *ctx)
{
    c->on_closed = on_closed;
    c->closed_ctx = ctx;
    LIST_EACH (link, &c->readings)
        CONTAINER_OF(link, struct point_reading, link)->job.is_cancelled = true;
    c->calls++;
    advance_all(c);
    uv_close((uv_handle_t *)&c->timer, on_timer_closed);
}
