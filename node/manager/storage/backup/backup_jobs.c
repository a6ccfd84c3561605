/* Runs the backup job of a volume, and begins the backups that the volume's schedule asks for.
 * backup_requests.c checks users' requests, and trial.c runs the jobs that test a backup.
 *
 *     backup    saving -> ended; it pauses and begins again if a volume is unmounted to grow
 *     listing   listing -> ended
 *     restore   fetching -> stopping -> installing -> handed over, in a new epoch
 *                                           `-> cancelled, once the node has undone it
 *               copying -> ended, under another name
 *
 * Terms:
 *   - A job is one backup, listing, restore or trial of one volume, carried out by one node.
 *   - A set is the jobs for the volumes of one task, which must save or restore the same moment.
 *   - A companion is a job that exists only because another volume of its set needed a job.
 *   - Fetching downloads a backup next to the volume's data. Installing puts it in the data's
 *     place.
 *   - The retention is the removal of old backups, which the node does after it has saved a new
 *     one.
 *
 * Invariants:
 *   - A volume has one job at a time.
 *   - The jobs of a set take each step together. A companion does not change its volume's schedule.
 *   - Running tasks stop only after the fetch, and a restore that fails before installing changes
 *     no data.
 *   - Installing ends only when the job's node reports or is removed. That node may have replaced
 *     the data already, so nothing else may change the holder meanwhile.
 *   - A set that spans nodes (stack_parts.h) ends with all of its volumes installed, or none.
 *   - The schedule never backs up data that has replaced missing or abandoned data. Such data is
 *     probably empty, and the retention would remove the good backups in its favour. */
#include "node/manager/storage/backup/backup_jobs.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/time/cron.h"
#include "base/time/timer_scale.h"
#include "node/manager/claims/claim.h"
#include "node/manager/plan/invariants.h"
#include "node/manager/storage/backup/fetched_image.h"
#include "node/manager/storage/backup/stack_parts.h"
#include "node/manager/storage/protection/protection.h"
#include "node/manager/storage/replication/mirror.h"
#include "node/manager/storage/volumes/impl.h"
#include "node/shared/object/point_marks.h"
#include "node/shared/object/volume_mirror.h"

#define RETRY_NS ((int64_t)timer_scaled(300 * NS_PER_S))
/* How long a claim that was created only for a job outlasts the job, so that the client can read
 * the result from it. */
#define RESULT_KEPT_NS (15 * (int64_t)NS_PER_S)

/* The limit on the encoded size of all commands for one node. The commands travel in one row of the
 * node's assignment, and that row must fit into a frame of 4 MiB. Earlier rows may have taken 1 MiB
 * of the frame, and 32 KiB are left for the keys that the row also carries. */
#define COMMANDS_LEN_MAX (3 * MIB - 32 * KIB)

/* Upper bounds on the encoded size of the parts that are not text: IDs, numbers and tags. */
#define COPY_COMMAND_FIXED_LEN   80
#define BACKUP_COMMAND_FIXED_LEN 176
#define SET_LEN                  40
#define PART_LEN                 72
#define LISTED_ID_LEN            32

/* Steps that are never stored. */
#define BACKUP_PAUSING   (BACKUP_TRYING + 1)
#define BACKUP_RESUMING  (BACKUP_TRYING + 2)
#define BACKUP_RETURNING (BACKUP_TRYING + 3) /* undoes the installing of a whole set */
#define BACKUP_ENDED     (BACKUP_TRYING + 4)

#define AWAITS_GROWTH "waiting for a volume that is unmounted while it grows"

wall_ns backup_next_time(const char *schedule, wall_ns now)
{
    struct cron cron;

    if (str_is_empty(schedule) || cron_parse(schedule, &cron, &(struct errmsg){ "" }) < 0)
        return 0;
    return cron_next(&cron, &(struct time_zone){ 0 }, now);
}

static wall_ns next_time(const struct backup_settings *s, wall_ns now)
{
    return s == NULL ? 0 : backup_next_time(s->schedule, now);
}

static int find_secret(const struct plan *p, const char *name, struct id *out, struct errmsg *why)
{
    const struct object *secret = store_find_name(p->store, OBJECT_SECRET, name);

    if (secret == NULL)
        return errmsg_set(why, ERR_NOT_FOUND, "secret %s not found; create it", name);
    *out = secret->id;
    return 0;
}

static size_t length_of_trial(struct plan *p, const struct trial_task *task)
{
    struct buf bytes;
    size_t len;
    int rc;

    buf_init(&bytes, COMMANDS_LEN_MAX);
    rc = fields_encode(&trial_task_type, task, &bytes, NULL);
    if (rc == -ENOMEM)
        p->err = rc;
    len = rc < 0 ? COMMANDS_LEN_MAX : bytes.len;
    buf_deinit(&bytes);
    return len;
}

static size_t length_of_backup(struct plan *p, const struct backup_command *command)
{
    const struct backup_settings *s = &command->settings;
    const char *const texts[] = { s->repository,        s->password,        s->credentials,
                                  s->host_key,          s->schedule,        s->hook,
                                  s->trial_cmd,         command->snapshot,  command->as,
                                  command->part.source, command->part.stack };
    size_t len = BACKUP_COMMAND_FIXED_LEN + command->hook_services.count * LISTED_ID_LEN +
                 (backup_is_part(command) ? PART_LEN : 0) +
                 (id_is_none(&command->lineage) ? 0 : LISTED_ID_LEN);

    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        len += strlen(str_or_empty(texts[i]));
    return len + (command->trial == NULL ? 0 : length_of_trial(p, command->trial));
}

struct commands_length {
    struct plan *plan;
    const struct id *node;
    size_t len;
};

static void add_length(void *ctx, const struct id *node, const struct copy_command *command)
{
    struct commands_length *all = ctx;

    if (id_equal(node, all->node))
        all->len += COPY_COMMAND_FIXED_LEN + strlen(command->volume) +
                    (command->set.size == 0 ? 0 : SET_LEN) +
                    (command->backup == NULL ? 0 : length_of_backup(all->plan, command->backup));
}

/* Fails if the node's commands, with this command added, would not fit in one frame. The node could
 * then receive none of them. */
static int check_room(struct plan *p, const struct id *node, const struct backup_command *command,
                      struct errmsg *why)
{
    struct commands_length all = { p, node, length_of_backup(p, command) };
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, stored) {
        const struct volume *v = plan_get_volume(p, &stored->id);

        if (v != NULL)
            volume_each_command(v, add_length, &all);
    }
    if (all.len <= COMMANDS_LEN_MAX)
        return 0;
    return errmsg_set(
        why, ERR_CONFLICT,
        "%.64s has too many backups and restores in progress; wait until some have ended",
        node_name(plan_get_node(p, node)));
}

/* Lists the services in whose containers the hook may run. `out` has room for HOOK_SERVICES_MAX. A
 * hook from a label may run only in the services that have the label, because another service may
 * have more privileges than the label's author. If a command has set the hook, the list stays
 * empty, which allows any container: only an administrator can give such a command. */
static int find_hook_services(const struct plan *p, const struct volume *v, const struct group *g,
                              const char *hook, struct id_list *out, struct errmsg *why)
{
    if (v->protection.backups != ORIGIN_LABELS || str_is_empty(hook))
        return 0;
    for (size_t i = 0; i < g->service_count && out->count < HOOK_SERVICES_MAX; i++)
        if (protection_may_run(v, LABEL_BACKUP_HOOK, hook,
                               &store_service(p->store, &g->services[i])->spec))
            out->items[out->count++] = g->services[i];
    if (out->count > 0)
        return 0;
    return errmsg_set(why, ERR_CONFLICT,
                      "the hook cannot run: no service that mounts the volume has that command in "
                      "its label " LABEL_BACKUP_HOOK
                      " any more; correct the labels that `shoal doctor` names");
}

static struct id lineage_of(const struct volume *v)
{
    if (!volume_is_mirrored(v))
        return (struct id){ "" };
    return id_is_none(&v->mirror->points.rewind.id) ? v->id : v->mirror->points.rewind.id;
}

int backup_begin(struct plan *p, const struct id *volume, enum backup_step step,
                 const struct id *node, const struct backup_command *like, struct errmsg *why)
{
    const struct volume *seen = plan_get_volume(p, volume);
    struct group g = step == BACKUP_SAVING && !volume_is_stand_in(seen) ? group_by_tasks(p, seen)
                                                                        : (struct group){ 0 };
    struct volume *v = plan_edit_volume(p, volume);
    struct backup_job job = { .id = fresh_id(p), .node_id = *node, .step = step, .command = *like };
    /* `job` borrows all its texts and lists until fields_copy() below. */
    struct backup_settings *settings = &job.command.settings;
    struct id hook_services[HOOK_SERVICES_MAX];

    /* Check p->err too. The caller may have run out of memory while cancelling the volume's
     * previous job, and that job would then still exist. */
    if (v == NULL || p->err < 0)
        return p->err = errmsg_set(why, -ENOMEM, "out of memory");
    if (find_secret(p, settings->password, &job.command.password_id, why) < 0 ||
        (!str_is_empty(settings->credentials) &&
         find_secret(p, settings->credentials, &job.command.credentials_id, why) < 0))
        return ERR_NOT_FOUND;
    /* Trial settings are left out of the command: the schedule always, and the others unless the
     * job is a trial. */
    settings->trial = NULL;
    if (step != BACKUP_TRYING) {
        settings->trial_cmd = NULL;
        settings->trial_timeout = 0;
    }
    if (step == BACKUP_SAVING) {
        job.command.hook_services = (struct id_list){ .items = hook_services };
        if (find_hook_services(p, v, &g, settings->hook, &job.command.hook_services, why) < 0)
            return ERR_CONFLICT;
        job.command.proven = v->backup.trial.proven; /* the retention spares that backup */
        job.command.lineage = lineage_of(v);
    }
    if (check_room(p, node, &job.command, why) < 0)
        return ERR_CONFLICT;
    job.command.cluster_id = store_the_cluster(p->store)->id;
    /* After a first good backup, a missing repository is a fault, such as a disk that is not
     * mounted. Creating a new repository would hide the fault. */
    job.command.must_exist = v->backup.good_at != 0;
    job.epoch = v->epoch;
    if (step == BACKUP_FETCHING)
        job.installation = installation_begin(p, v, node);
    job.max_pause = group_max_pause(p, &g);
    if ((v->backup.job = calloc(1, sizeof(job))) == NULL ||
        fields_copy(&backup_job_type, &job, v->backup.job) < 0)
        return p->err = errmsg_set(why, -ENOMEM, "out of memory");
    return 0;
}

void backup_drop_job(struct volume *v)
{
    fields_deinit(&backup_job_type, v->backup.job);
    free(v->backup.job);
    v->backup.job = NULL;
}

/* Makes the jobs of the group one set. The set is part of each job's command, so a job that is
 * already running gets a new command, and its node starts the job again. */
void backup_join(struct plan *p, const struct group *g)
{
    const struct volume_set set = set_for(p, g);
    struct volume *v;

    for (size_t i = 0; (v = group_edit(p, g, i)) != NULL && v->backup.job != NULL; i++) {
        v->backup.job->set = set;
        v->backup.job->is_done = false;
    }
}

/* Returns whether the volume's data was abandoned or missing since a user last backed it up or
 * restored it. Backups of the new, probably empty volume would make the retention remove the
 * backups of the real data. */
bool backup_has_other_data(const struct volume *v)
{
    return v->unbound_at != v->backup.unbound_at || v->backup.was_missing;
}

struct group group_by_backups(struct plan *p, const struct volume *v)
{
    struct group g = group_by_tasks(p, v);
    size_t all = g.count;

    g.count = MIN(all, 1u);
    for (size_t i = 1; i < all; i++) {
        const struct volume *other = plan_get_volume(p, &g.volumes[i]);

        if (other->backup.settings != NULL && other->state == VOLUME_BOUND &&
            !backup_has_other_data(other))
            g.volumes[g.count++] = g.volumes[i];
    }
    return g;
}

static bool is_unmounted_to_grow(const struct volume *v)
{
    return volume_is_unmounted(v) && volume_is_doing(v, ACTIVITY_GROWTH) &&
           str_is_empty(v->mirror->failure) && str_is_empty(v->mirror->of_holder.error);
}

static bool meets_growth(const struct plan *p, const struct group *g)
{
    for (size_t i = 0; i < g->count; i++)
        if (is_unmounted_to_grow(plan_get_volume(p, &g->volumes[i])))
            return true;
    return false;
}

/* A saving job with an obstacle has no command, so its node drops what it has done. */
static void set_obstacle(struct plan *p, struct backup_job *job, const char *text)
{
    copy_set_error(p, &job->obstacle, text);
    copy_set_error(p, &job->complaint, text);
    str_clear(&job->error);
    job->is_done = false;
    job->taken_at = 0;
}

int backup_begin_saving(struct plan *p, const struct volume *v, struct errmsg *why)
{
    const struct group g = group_by_backups(p, v);
    struct volume *each;
    int rc = 0;

    for (size_t i = 0; rc == 0 && (each = group_edit(p, &g, i)) != NULL; i++) {
        struct volume_backup *b = &each->backup;

        /* If this volume has a job already: a trial is cancelled, and a backup joins the set. Any
         * other job blocks the whole set, because a backup without this volume could not be
         * restored consistently. */
        trial_cancel(p, each);
        if (b->job != NULL && b->job->step != BACKUP_SAVING)
            return errmsg_set(
                why, ERR_CONFLICT,
                "a backup or restore of volume %s of the same task is in progress (%s); try again",
                each->name, enum_text(&backup_step_names, (int)b->job->step));
        if (b->job != NULL)
            continue;
        rc = backup_begin(p, &each->id, BACKUP_SAVING, &each->node_id,
                          &(struct backup_command){ .settings = *b->settings }, why);
        /* The job is the volume's regular backup if the volume is the first of the group, or if its
         * own backup is due. Otherwise the job is a companion, which does not count for the
         * retention: hourly backups of a log volume would push out the daily backups of the data
         * volume. */
        if (i == 0 || (b->next_at != 0 && b->next_at <= p->now.wall))
            b->next_at = next_time(b->settings, p->now.wall);
        else if (b->job != NULL)
            b->job->command.is_companion = true;
    }
    /* After an error some volumes have no job. The incomplete set then fails in check_set(). */
    backup_join(p, &g);
    for (size_t i = 0; rc == 0 && meets_growth(p, &g) && (each = group_edit(p, &g, i)) != NULL; i++)
        set_obstacle(p, each->backup.job, AWAITS_GROWTH);
    return rc;
}

int backup_check_source(const struct plan *p, const struct volume *v, struct errmsg *why)
{
    if (v->state != VOLUME_BOUND)
        return errmsg_set(why, ERR_CONFLICT, "the volume is %s",
                          enum_text(&volume_state_names, (int)v->state));
    /* Without the mount, the backup would be of an empty directory. */
    if (is_unmounted_to_grow(v))
        return errmsg_set(why, ERR_CONFLICT, BACKUP_MET_GROWTH);
    if (volume_is_unmounted(v))
        return errmsg_set(why, ERR_CONFLICT, "it is not mounted; see `shoal volume status`");
    return check_copies(plan_get_node(p, &v->node_id), why) < 0
               ? errmsg_prefix(why, ERR_CONFLICT, "its holder")
               : 0;
}

int backup_check_own_source(const struct plan *p, const struct volume *v, struct errmsg *why)
{
    return v->state == VOLUME_BOUND && is_unmounted_to_grow(v)
               ? check_copies(plan_get_node(p, &v->node_id), why)
               : backup_check_source(p, v, why);
}

/* Records the result of a backup and schedules the next. The next time counts from now, so a backup
 * that takes longer than its interval is not followed by another at once. A failed backup is
 * retried after RETRY_NS at the latest. */
static void note_attempt(struct plan *p, struct volume_backup *b, const char *error)
{
    b->next_at = next_time(b->settings, p->now.wall);
    if (!str_is_empty(error))
        b->next_at = MIN(b->next_at, p->now.wall + RETRY_NS);
    copy_set_error(p, &b->error, error);
}

/* Records the result of the job, and removes the job. `error` is "" after a success. */
static void end(struct plan *p, struct volume *v, const char *error)
{
    struct volume_backup *b = &v->backup;

    if (b->job->step == BACKUP_SAVING && b->job->command.is_companion)
        copy_set_error(p, &b->error, error);
    else if (b->job->step == BACKUP_SAVING)
        note_attempt(p, b, error);
    if (b->drop_at != 0)
        b->drop_at = p->now.wall + RESULT_KEPT_NS;
    /* The error of a failed restore is stored only in `last_job_error`, which this job is about to
     * overwrite. So `last_restore` is cleared too, or the failed restore would appear to have
     * succeeded. */
    if (b->job->step >= BACKUP_FETCHING)
        b->last_restore = b->job->id;
    else if (id_equal(&b->last_restore, &b->last_job) && !str_is_empty(b->last_job_error))
        b->last_restore = (struct id){ "" };
    b->last_job = b->job->id;
    copy_set_error(p, &b->last_job_error, error);
    backup_drop_job(v);
}

/* --- Reports */

/* Completes a restore: the job's node becomes the holder, and scheduled backups resume. A previous
 * holder on another node keeps its data under another name. */
static void hand_over(struct plan *p, struct volume *v)
{
    const struct backup_job *job = v->backup.job;
    const struct node *to = plan_get_node(p, &job->node_id);

    if (!id_is_none(&v->node_id) && !id_equal(&v->node_id, &to->id))
        volume_add_leftover(p, v, fresh_id(p), v->node_id, COPY_DIVERGE);
    volume_hand_over(p, v, to);
    v->state = VOLUME_BOUND;
    fetched_image_take_over(p, v, job);
    v->backup.unbound_at = v->unbound_at;
    v->backup.was_missing = false;
    v->backup.restored_from = job->taken_at;
    v->backup.filled_from = job->taken_at;
    v->backup.filled_at = p->now.wall;
    if (backup_is_part(&job->command) && !part_replaces(job))
        v->clone.is_done = true;
    fields_deinit(&restored_copy_type, &v->backup.restored_as);
    if (job->command.expires)
        v->backup.expiring = job->id;
}

/* Records the result of a restore under another name. */
static void note_copy(struct plan *p, struct volume_backup *b)
{
    const struct node *n = plan_get_node(p, &b->job->node_id);

    b->restored_as.backup = b->job->taken_at;
    if (str_set(&b->restored_as.name, b->job->command.as) < 0 ||
        str_set(&b->restored_as.node_name, n == NULL ? b->job->node_id.text : node_name(n)) < 0)
        p->err = -ENOMEM;
}

static void take_listing(struct plan *p, struct volume_backup *b, const struct copy_report *r)
{
    struct volume_backup old = { .snapshots = b->snapshots }, copy;

    if (fields_copy(&volume_backup_type, &(struct volume_backup){ .snapshots = r->snapshots },
                    &copy) < 0)
        p->err = -ENOMEM;
    /* `copy` owns only the snapshots, and is empty if the copying has failed. */
    b->snapshots = copy.snapshots;
    fields_deinit(&volume_backup_type, &old);
}

static void reported(struct plan *p, struct volume *v, const struct copy_report *r,
                     const char *error)
{
    struct backup_job *job = v->backup.job;

    job->is_done = true;
    job->failure = r->failure;
    /* A job that has undone its work keeps the cause for that. */
    if (!job->installation.is_cancelled || !str_is_empty(error))
        copy_set_error(p, &job->error, error);
    /* The report on installing has no time, and must not erase the time of the fetched backup. */
    if (job->step != BACKUP_INSTALLING)
        job->taken_at = r->taken_at;
    else if (job->command.image.size != 0)
        job->image = r->image;
    if (job->step == BACKUP_SAVING)
        copy_set_error(p, &v->backup.remark, str_or_empty(r->remark));
    if (str_is_empty(error) && (job->step == BACKUP_FETCHING || job->step == BACKUP_COPYING))
        copy_set_error(p, &v->backup.skipped, str_or_empty(r->remark));
    if (str_is_empty(error) && job->step < BACKUP_FETCHING)
        take_listing(p, &v->backup, r);
}

static bool keeps_points(const struct volume *v)
{
    return volume_is_mirrored(v) && points_are_kept(&v->mirror->points);
}

/* Returns the ID of the snapshot that the job has saved, or "" if it is not known. The job captures
 * the data at `taken_at`, and then starts restic, which stamps the snapshot with the current time.
 * So the job's snapshot is the first one at or after `taken_at`. The list is sorted by time. */
static const char *saved_snapshot(const struct volume_backup *b)
{
    if (!str_is_empty(b->job->error))
        return ""; /* a failed job has not updated the list of snapshots */
    for (size_t i = 0; i < b->snapshots.count; i++)
        if (b->snapshots.items[i].time >= b->job->taken_at)
            return b->snapshots.items[i].id;
    return "";
}

/* Records a finished backup in the volume's rewind history. The holder saves a rewind point as part
 * of the backup, so this function does not request one. */
static void mark_backup(struct plan *p, struct volume *v)
{
    const wall_ns taken_at = v->backup.job->taken_at;
    char id[9] = ""; /* the short ID, as lists show it */
    const struct point_mark mark = { .time = MIN(taken_at, p->now.wall),
                                     .holder_time = taken_at > p->now.wall ? taken_at : 0,
                                     .cause = MARK_BACKUP,
                                     .state = MARK_TAKEN,
                                     .name = id };

    /* The part of a stack's backup has an ID that no command lists, and the whole may yet fail. */
    if (!backup_is_part(&v->backup.job->command))
        (void)snprintf(id, sizeof(id), "%.8s", saved_snapshot(&v->backup));
    if (keeps_points(v) && marks_add(&v->mirror->points, &mark) < 0)
        p->err = -ENOMEM;
}

static void finish(struct plan *p, struct volume *v)
{
    /* end() frees the job. After that call the pointers in this copy dangle, and only its numbers
     * may be read. */
    const struct backup_job job = *v->backup.job;
    const bool is_saved = job.step == BACKUP_SAVING && job.taken_at > 0;

    if (job.installation.is_cancelled) {
        copies_note_lost_install(p, v, &job.node_id);
        end(p, v, str_or(job.error, WAS_CANCELLED));
        return;
    }
    if (job.step == BACKUP_INSTALLING && str_is_empty(job.volume))
        hand_over(p, v);
    if (job.step == BACKUP_COPYING && str_is_empty(job.error))
        note_copy(p, &v->backup);
    if (is_saved)
        mark_backup(p, v);
    end(p, v, str_or_empty(job.error));
    if (!is_saved)
        return;
    /* `taken_at` is set, so the backup was saved, even if the removal of old backups has then
     * failed. After such a failure, end() has scheduled an early retry. The retry is cancelled
     * below, since it would only add more backups. */
    v->backup.good_at = MIN(job.taken_at, p->now.wall);
    if (!str_is_empty(v->backup.trial.error))
        /* The last trial failed, so try the new backup at once. */
        v->backup.trial.next_at = 0;
    if (!job.command.is_companion)
        v->backup.next_at = next_time(v->backup.settings, p->now.wall);
}

/* --- Reconcile passes */

/* Returns the next step of a restore whose files have been fetched, or an error. The tasks are
 * stopped only once the volume is large enough for the files. */
static int decide_fetched(const struct volume *v, struct errmsg *why)
{
    const int rc = installation_check_room(v, why);

    return rc < 0 ? rc : rc == 1 ? BACKUP_STOPPING : STAY;
}

static bool awaits_growth(const struct volume *v)
{
    return installation_gets_room(v) && v->mirror->growth != GROWTH_NONE;
}

/* A node installs all of its volumes or none, but knows nothing of the other nodes. So if one node
 * fails or is removed, the others must put their former data back before any task starts. */
static int decide_replacing(const struct backup_job *job, const struct node *n, struct errmsg *why)
{
    if (n != NULL && !job->is_done)
        return STAY;
    if (job->installation.is_cancelled || (n != NULL && str_is_empty(job->error)))
        return BACKUP_ENDED;
    errmsg_set(why, 0, "%s", n == NULL ? "one of the volumes' nodes was lost" : job->error);
    return BACKUP_RETURNING;
}

bool backup_awaits_hook_task(struct plan *p, const struct volume *v, const char *hook)
{
    const struct group g = str_is_empty(hook) ? (struct group){ 0 } : group_by_tasks(p, v);
    bool is_starting = false;
    struct store_iter it;

    for (size_t i = 0; i < g.service_count; i++) {
        if (!protection_may_run(v, LABEL_BACKUP_HOOK, hook,
                                &store_service(p->store, &g.services[i])->spec))
            continue;
        STORE_EACH_OF_SERVICE (&it, p->store, &g.services[i], t) {
            if (task_is_live(t) && t->status.state == TASK_RUNNING)
                return false;
            is_starting |= task_is_live(t) && p->now.wall < t->status.timestamp + GIVE_WAY_NS;
        }
    }
    if (is_starting)
        plan_wake_at(p, p->now.wall + (int64_t)NS_PER_S);
    return is_starting;
}

/* Returns the step that a growth asks of a saving job's whole set, or STAY. The leader begins a stack's backup
 * again instead, because its parts wait for each other. */
static int decide_growth(struct plan *p, const struct volume *v)
{
    const struct group g = group_by_set(p, v, &v->backup.job->set);
    bool must_wait = meets_growth(p, &g);
    size_t paused = 0, saved = 0;

    for (size_t i = 0; i < g.count; i++) {
        const struct volume *each = plan_get_volume(p, &g.volumes[i]);
        const struct backup_job *job = each->backup.job;
        const bool is_paused = !str_is_empty(job->obstacle);

        must_wait |= is_paused && backup_awaits_hook_task(p, each, job->command.settings.hook);
        paused += is_paused;
        saved += job->is_done && job->taken_at != 0;
    }
    if (must_wait)
        return paused < g.count && saved < g.count ? BACKUP_PAUSING : STAY;
    return paused > 0 ? BACKUP_RESUMING : STAY;
}

static int decide(struct plan *p, const struct volume *v, struct errmsg *why)
{
    const struct backup_job *job = v->backup.job;
    const struct node *n = plan_get_node(p, &job->node_id);
    const bool is_own_backup = job->step == BACKUP_SAVING && !backup_is_part(&job->command);
    const int for_growth = is_own_backup ? decide_growth(p, v) : STAY;

    if (job->step == BACKUP_INSTALLING && !job->is_done &&
        copies_may_give_up_install(p, v, &job->node_id))
        return decide_replacing(job, NULL, why);
    if (job->step == BACKUP_INSTALLING && part_replaces(job))
        return decide_replacing(job, n, why);
    /* A job that is done ends here with its own result, unless it is a restore in place. Such a
     * restore has further steps, and an error in one of its jobs fails the whole set. */
    if (job->is_done && !volume_is_restored(v) && for_growth == STAY)
        return BACKUP_ENDED;
    if (job->is_done && !str_is_empty(job->error) && for_growth == STAY)
        return errmsg_set(why, ERR_CONFLICT, "%s", job->error);
    /* Wait even for a node that is down: only that node knows whether it has replaced the data. */
    if (job->step == BACKUP_INSTALLING && n != NULL)
        return job->is_done ? BACKUP_ENDED : STAY;
    if (check_copies(n, why) < 0 || check_set(p, v, &job->set, why) < 0)
        return ERR_CONFLICT;
    if (backup_is_part(&job->command) && part_check(p, job, why) < 0)
        return ERR_CONFLICT;
    if (job->step == BACKUP_SAVING && !str_is_empty(job->volume))
        return part_check_local_source(p, job->volume, &job->node_id, why) < 0 ? ERR_CONFLICT
                                                                               : STAY;
    /* These jobs do not touch the volume's data, so a change of its holder does not matter. */
    if (job->step == BACKUP_LISTING || job->step == BACKUP_COPYING)
        return STAY;
    /* The job applies only to the data and the holder that the volume had when the job began, which
     * is what the epoch identifies. A restore must also not run during a move, since both end by
     * changing the holder. */
    if (v->epoch != job->epoch || (job->step != BACKUP_SAVING && v->move != NULL))
        return errmsg_set(why, ERR_CONFLICT, "the volume was moved or unbound meanwhile");
    if (job->step == BACKUP_FETCHING && job->is_done)
        return decide_fetched(v, why);
    /* The tasks stop before their data is replaced. An unavailable holder cannot confirm the stop,
     * and waiting for it would block the recovery from its loss. */
    if (job->step == BACKUP_STOPPING &&
        (check_copies(plan_get_node(p, &v->node_id), why) < 0 ||
         (!volume_has_tasks(p, v) && !awaits_growth(v) && !marks_hold_installation(p, v))))
        return BACKUP_INSTALLING;
    if (is_own_backup)
        return backup_check_own_source(p, v, why) < 0 ? ERR_CONFLICT : for_growth;
    return job->step == BACKUP_SAVING && backup_check_source(p, v, why) < 0 ? ERR_CONFLICT : STAY;
}

/* Returns whether the fetched backup does not include this companion's volume. That happens if the
 * backup is older than the volume's first backup, or was made by a version without sets. */
static bool has_no_part(const struct backup_job *job)
{
    return job->command.is_companion && job->taken_at == 0;
}

/* Before the tasks stop, shrinks the set to the volumes that the backup includes, and records their
 * names for the user. enter() drops the jobs of the other volumes. If the set kept its old size,
 * check_set() would then take those jobs for lost, and fail the restore. */
static int confirm(struct plan *p, const struct group *g, int step, struct errmsg *why)
{
    char names[BACKUP_ERROR_MAX + 1] = "";
    uint32_t size = 0;
    struct volume *v;

    for (size_t i = 0; step == BACKUP_RETURNING && (v = group_edit(p, g, i)) != NULL; i++)
        copy_set_error(p, &v->backup.job->error, why->text);
    if (step != BACKUP_STOPPING)
        return 0;
    for (size_t i = 0; (v = group_edit(p, g, i)) != NULL; i++)
        if (!has_no_part(v->backup.job))
            (void)snprintf(names + strlen(names), sizeof(names) - strlen(names), "%s%s",
                           size++ == 0 ? "" : ", ", v->name);
    for (size_t i = 0; (v = group_edit(p, g, i)) != NULL; i++) {
        v->backup.job->set.size = size == 1 ? 0 : size;
        if (!has_no_part(v->backup.job) &&
            str_set(&v->backup.restored_with, size == 1 ? "" : names) < 0)
            p->err = -ENOMEM;
    }
    return 0;
}

static void enter(struct plan *p, struct volume *v, int step)
{
    if (step == BACKUP_ENDED) {
        finish(p, v);
    } else if (step == BACKUP_PAUSING || step == BACKUP_RESUMING) {
        set_obstacle(p, v->backup.job, step == BACKUP_PAUSING ? AWAITS_GROWTH : "");
    } else if (step == BACKUP_RETURNING) {
        v->backup.job->installation.is_cancelled = true;
        v->backup.job->installation.needed_size = 0;
        v->backup.job->is_done = false;
        str_clear(&v->backup.job->obstacle);
    } else if (has_no_part(v->backup.job)) {
        backup_drop_job(v);
    } else {
        v->backup.job->step = (enum backup_step)step;
        v->backup.job->is_done = false;
    }
}

static void fail(struct plan *p, struct volume *v, const char *error)
{
    copies_note_lost_install(p, v, &v->backup.job->node_id);
    end(p, v, error);
}

static void check_entry(struct plan *p, const struct volume *v, int step)
{
    const struct backup_job *job = v->backup.job;
    bool has_succeeded = job->is_done && str_is_empty(job->error);

    /* Tasks stop only for a backup that was fetched, and data is replaced only after that stop. */
    PLAN_REQUIRE(p, v->name, IMPLIES(step == BACKUP_STOPPING, has_succeeded));
    PLAN_REQUIRE(p, v->name, IMPLIES(step == BACKUP_INSTALLING, job->step == BACKUP_STOPPING));
    /* Installing may end only with success, or tasks would start on a volume that has only some of
     * the backup's files. */
    PLAN_REQUIRE(p, v->name,
                 IMPLIES(step == BACKUP_ENDED && job->step == BACKUP_INSTALLING,
                         has_succeeded || job->installation.is_cancelled));
}

const struct machine backup_machine = { decide, confirm, check_entry, enter, fail, reported };

static bool is_set_busy(struct plan *p, const struct volume *v)
{
    const struct group g = group_by_backups(p, v);

    for (size_t i = 0; i < g.count; i++)
        if (plan_get_volume(p, &g.volumes[i])->backup.job != NULL)
            return true;
    return false;
}

/* Begins a scheduled backup, or records why it cannot begin, so that users see the missed
 * backup. */
static void begin_due(struct plan *p, const struct volume *seen)
{
    struct volume *v = plan_edit_volume(p, &seen->id);
    struct errmsg why;
    int rc = ERR_CONFLICT;

    if (v == NULL)
        return;
    if (!volume_may_begin(p->store, v, ACTIVITY_BACKUP))
        rc = volume_check_begin(p->store, v, ACTIVITY_BACKUP, &why);
    else if (backup_has_other_data(v))
        errmsg_set(&why, 0,
                   "its earlier data was %s, so scheduled backups are suspended; restore that "
                   "data, or back up the new data with `shoal volume backup %s`",
                   v->backup.was_missing ? "missing" : "abandoned", v->name);
    else if (backup_check_own_source(p, v, &why) == 0)
        rc = backup_begin_saving(p, v, &why);
    if (rc < 0)
        note_attempt(p, &v->backup, why.text);
    plan_wake_at(p, v->backup.next_at);
}

/* Removes a temporary claim once its time is over, and returns true if it did. A temporary claim is
 * one that was created only to store a job. If it stayed, it would hold back the tasks that mount a
 * volume of that name. A claim that has got a holder, through a restore, becomes permanent
 * instead. */
static bool drop_claim_of_job(struct plan *p, const struct volume *seen)
{
    struct volume *v;

    if (seen->state != VOLUME_UNBOUND) {
        if ((v = plan_edit_volume(p, &seen->id)) != NULL)
            v->backup.drop_at = 0;
    } else if (seen->backup.job == NULL && plan_is_due(p, seen->backup.drop_at)) {
        plan_remove(p, OBJECT_VOLUME, &seen->id);
        return true;
    }
    return false;
}

bool backup_follow_schedule(struct plan *p, const struct volume *v)
{
    if (v->backup.drop_at != 0)
        return drop_claim_of_job(p, v);
    /* Begin the scheduled backup when it is due. A backup would fail during a move or a rewind of
     * the volume, so wait up to GIVE_WAY_NS for that activity to end. */
    if (v->backup.job == NULL && v->backup.next_at != 0 &&
        plan_is_due(p, v->backup.next_at +
                           (volume_may_begin(p->store, v, ACTIVITY_BACKUP) ? 0 : GIVE_WAY_NS)) &&
        !is_set_busy(p, v))
        begin_due(p, v);
    return false;
}
