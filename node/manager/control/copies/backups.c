/* Runs the backup job of a volume, and begins the backups that its schedule asks for.
 *
 *     backup    saving -> ended
 *     listing   listing -> ended
 *     restore   fetching -> stopping -> installing -> handed over, in a new epoch
 *               copying -> ended, under another name
 *
 * Invariants:
 *   - A volume has one job at a time.
 *   - The jobs for a task's volumes are one set, which takes each step together. A companion's job, which
 *     another volume has brought about, leaves its schedule as it is.
 *   - Running tasks stop only after the fetch, and a restore that fails before installing changes no data.
 *   - Installing ends only by its node's report or that node's removal. The node may have exchanged the
 *     data already, so nothing else may change the holder meanwhile.
 *   - The schedule never backs up data that has replaced missing or abandoned data. */
#include "node/manager/control/copies/backups.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/time/cron.h"
#include "node/manager/control/copies/impl.h"
#include "node/manager/control/copies/protection.h"
#include "node/manager/control/volumes/claim.h"

#define RETRY_NS       (300 * (int64_t)NS_PER_S)
#define RESULT_KEPT_NS (15 * (int64_t)NS_PER_S) /* for the command to read it from the claim */

/* All commands of a node travel in one row of its assignment. A frame has 4 MiB, of which earlier rows may
 * have taken 1 MiB, and the row also has keys. */
#define COMMANDS_LEN_MAX (3 * MIB - 32 * KIB)

/* The most that ids, numbers and tags take when they are encoded. */
#define COPY_COMMAND_FIXED_LEN   80
#define BACKUP_COMMAND_FIXED_LEN 176
#define SET_LEN                  40
#define LISTED_ID_LEN            32

#define BACKUP_ENDED (BACKUP_TRYING + 1) /* a last step that is never stored */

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

static size_t length_of_trial(const struct trial_task *task)
{
    struct buf bytes;
    size_t len;

    buf_init(&bytes, COMMANDS_LEN_MAX);
    len = fields_encode(&trial_task_type, task, &bytes, NULL) < 0 ? COMMANDS_LEN_MAX : bytes.len;
    buf_deinit(&bytes);
    return len;
}

static size_t length_of_backup(const struct backup_command *command)
{
    const struct backup_settings *s = &command->settings;
    const char *const texts[] = { s->repository, s->password,       s->credentials,
                                  s->host_key,   s->schedule,       s->hook,
                                  s->trial_cmd,  command->snapshot, command->as };
    size_t len = BACKUP_COMMAND_FIXED_LEN + command->hook_services.count * LISTED_ID_LEN;

    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        len += strlen(str_or_empty(texts[i]));
    return len + (command->trial == NULL ? 0 : length_of_trial(command->trial));
}

struct commands_length {
    const struct id *node;
    size_t len;
};

static void add_length(void *ctx, const struct id *node, const struct copy_command *command)
{
    struct commands_length *all = ctx;

    if (id_equal(node, all->node))
        all->len += COPY_COMMAND_FIXED_LEN + strlen(command->volume) +
                    (command->set.size == 0 ? 0 : SET_LEN) +
                    (command->backup == NULL ? 0 : length_of_backup(command->backup));
}

static int check_room(const struct plan *p, const struct id *node,
                      const struct backup_command *command, struct errmsg *why)
{
    struct commands_length all = { node, length_of_backup(command) };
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

/* An older node cannot spare the backup that has passed a trial, so it removes none. */
static void spare_proven(const struct plan *p, const struct volume *v, struct backup_command *c)
{
    struct backup_settings *s = &c->settings;

    if (check_protection(p, plan_get_node(p, &v->node_id), &(struct errmsg){ "" }) == 0)
        c->proven = v->backup.trial.proven;
    else if (v->backup.trial.proven != 0)
        s->keep_last = s->keep_daily = s->keep_weekly = s->keep_monthly = 0;
}

/* `out` has room for HOOK_SERVICES_MAX. It stays empty for the hook of a command, which only an admin gives. */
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

int backup_begin(struct plan *p, const struct id *volume, enum backup_step step,
                 const struct id *node, const struct backup_command *like, struct errmsg *why)
{
    struct group g =
        step == BACKUP_SAVING ? group_by_tasks(p, plan_get_volume(p, volume)) : (struct group){ 0 };
    struct volume *v = plan_edit_volume(p, volume);
    struct backup_job job = { .id = fresh_id(p), .node_id = *node, .step = step, .command = *like };
    struct backup_settings *settings = &job.command.settings; /* all of the job is borrowed */
    struct id hook_services[HOOK_SERVICES_MAX];

    if (find_secret(p, settings->password, &job.command.password_id, why) < 0 ||
        (!str_is_empty(settings->credentials) &&
         find_secret(p, settings->credentials, &job.command.credentials_id, why) < 0))
        return ERR_NOT_FOUND;
    settings->trial = NULL;
    if (step != BACKUP_TRYING) {
        settings->trial_cmd = NULL;
        settings->trial_timeout = 0;
    }
    if (v != NULL && step == BACKUP_SAVING) {
        job.command.hook_services = (struct id_list){ .items = hook_services };
        if (find_hook_services(p, v, &g, settings->hook, &job.command.hook_services, why) < 0)
            return ERR_CONFLICT;
        spare_proven(p, v, &job.command);
    }
    if (check_room(p, node, &job.command, why) < 0)
        return ERR_CONFLICT;
    job.command.cluster_id = store_the_cluster(p->store)->id;
    job.command.must_exist = v != NULL && v->backup.good_at != 0;
    job.epoch = v == NULL ? 0 : v->epoch;
    job.max_pause = group_max_pause(p, &g);
    if (v == NULL || (v->backup.job = calloc(1, sizeof(job))) == NULL ||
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

/* A job that was running gets another command by this, and begins again. */
void backup_join(struct plan *p, const struct group *g)
{
    const struct volume_set set = set_for(p, g);
    struct volume *v;

    for (size_t i = 0; (v = group_edit(p, g, i)) != NULL && v->backup.job != NULL; i++) {
        v->backup.job->set = set;
        v->backup.job->is_done = false;
    }
}

/* Backups of a new, empty volume would push those of the data out of the retention. */
static bool has_other_data(const struct volume *v)
{
    return v->unbound_at != v->backup.unbound_at || v->backup.was_missing;
}

struct group group_by_backups(struct plan *p, const struct volume *v)
{
    struct group g = group_by_tasks(p, v);
    size_t all = g.count;

    g.count = MIN(all, 1u);
    for (size_t i = 1; i < all && node_takes_sets(p, &v->node_id); i++) {
        const struct volume *other = plan_get_volume(p, &g.volumes[i]);

        if (other->backup.settings != NULL && other->state == VOLUME_BOUND &&
            !has_other_data(other))
            g.volumes[g.count++] = g.volumes[i];
    }
    return g;
}

int backup_begin_saving(struct plan *p, const struct volume *v, struct errmsg *why)
{
    const struct group g = group_by_backups(p, v);
    struct volume *each;
    int rc = 0;

    for (size_t i = 0; rc == 0 && (each = group_edit(p, &g, i)) != NULL; i++) {
        struct volume_backup *b = &each->backup;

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
        if (i == 0 || (b->next_at != 0 && b->next_at <= p->now.wall))
            b->next_at = next_time(b->settings, p->now.wall);
        else if (b->job != NULL)
            b->job->command.is_companion = true;
    }
    backup_join(p, &g); /* after an error the set is not whole, and fails */
    return rc;
}

int backup_check_source(const struct plan *p, const struct volume *v, struct errmsg *why)
{
    if (v->state != VOLUME_BOUND)
        return errmsg_set(why, ERR_CONFLICT, "the volume is %s",
                          enum_text(&volume_state_names, (int)v->state));
    if (volume_is_unmounted(v))
        return errmsg_set(why, ERR_CONFLICT, "it is not mounted; see `shoal volume status`");
    return check_copies(plan_get_node(p, &v->node_id), why) < 0
               ? errmsg_prefix(why, ERR_CONFLICT, "its holder")
               : 0;
}

int backup_check_not_installing(const struct store *s, const struct volume *v, struct errmsg *why)
{
    const struct backup_job *job = v->backup.job;
    const struct node *n =
        job != NULL && job->step == BACKUP_INSTALLING ? store_node(s, &job->node_id) : NULL;

    if (n == NULL)
        return 0;
    return errmsg_set(
        why, ERR_CONFLICT,
        "a restore of volume %.100s is being installed on %.64s; wait for that node, or "
        "give it up with `shoal node rm %.64s`",
        v->name, node_name(n), node_name(n));
}

/* A backup that takes longer than its interval is not followed by the next at once. */
static void note_attempt(struct plan *p, struct volume_backup *b, const char *error)
{
    b->next_at = next_time(b->settings, p->now.wall);
    if (!str_is_empty(error))
        b->next_at = MIN(b->next_at, p->now.wall + RETRY_NS);
    copy_set_error(p, &b->error, error);
}

/* `error` is "" after a success. */
static void end(struct plan *p, struct volume *v, const char *error)
{
    struct volume_backup *b = &v->backup;

    if (b->job->step == BACKUP_SAVING && b->job->command.is_companion)
        copy_set_error(p, &b->error, error);
    else if (b->job->step == BACKUP_SAVING)
        note_attempt(p, b, error);
    if (b->drop_at != 0)
        b->drop_at = p->now.wall + RESULT_KEPT_NS;
    if (b->job->step >= BACKUP_FETCHING)
        b->last_restore = b->job->id;
    else if (id_equal(&b->last_restore, &b->last_job) && !str_is_empty(b->last_job_error))
        b->last_restore = (struct id){ "" }; /* Its error is about to be replaced. */
    b->last_job = b->job->id;
    copy_set_error(p, &b->last_job_error, error);
    backup_drop_job(v);
}

/* --- Reports */

static void hand_over(struct plan *p, struct volume *v)
{
    const struct backup_job *job = v->backup.job;
    const struct node *to = plan_get_node(p, &job->node_id);

    if (!id_is_none(&v->node_id) && !id_equal(&v->node_id, &to->id))
        volume_add_leftover(p, v, fresh_id(p), v->node_id, COPY_DIVERGE);
    volume_hand_over(p, v, to);
    v->state = VOLUME_BOUND;
    v->backup.unbound_at = v->unbound_at;
    v->backup.was_missing = false;
    v->backup.restored_from = job->taken_at;
    fields_deinit(&restored_copy_type, &v->backup.restored_as);
    if (job->command.expires)
        v->backup.expiring = job->id;
}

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
    b->snapshots = copy.snapshots; /* the copy owns nothing else, and is empty after a failure */
    fields_deinit(&volume_backup_type, &old);
}

static void reported(struct plan *p, struct volume *v, const struct copy_report *r,
                     const char *error)
{
    struct backup_job *job = v->backup.job;

    job->is_done = true;
    copy_set_error(p, &job->error, error);
    if (job->step != BACKUP_INSTALLING)
        job->taken_at = r->taken_at;
    if (str_is_empty(error) && job->step < BACKUP_FETCHING)
        take_listing(p, &v->backup, r);
}

static void finish(struct plan *p, struct volume *v)
{
    const struct backup_job job = *v->backup.job; /* its texts end with the job */

    if (job.step == BACKUP_INSTALLING)
        hand_over(p, v);
    if (job.step == BACKUP_COPYING && str_is_empty(job.error))
        note_copy(p, &v->backup);
    end(p, v, str_or_empty(job.error));
    if (job.step != BACKUP_SAVING || job.taken_at <= 0)
        return;
    /* It is saved also if the retention has failed, and a retry would only add snapshots. */
    v->backup.good_at = MIN(job.taken_at, p->now.wall);
    if (!str_is_empty(v->backup.trial.error))
        v->backup.trial.next_at = 0; /* this one may pass */
    if (!job.command.is_companion)
        v->backup.next_at = next_time(v->backup.settings, p->now.wall);
}

/* --- Reconcile passes */

static int decide(struct plan *p, const struct volume *v, struct errmsg *why)
{
    const struct backup_job *job = v->backup.job;
    const struct node *n = plan_get_node(p, &job->node_id);

    if (job->is_done && !volume_is_restored(v))
        return BACKUP_ENDED;
    if (job->is_done && !str_is_empty(job->error))
        return errmsg_set(why, ERR_CONFLICT, "%s", job->error);
    /* The data may have been exchanged already, and only the job's node knows. */
    if (job->step == BACKUP_INSTALLING && n != NULL)
        return job->is_done ? BACKUP_ENDED : STAY;
    if (check_copies(n, why) < 0 || check_set(p, v, &job->set, &job->node_id, why) < 0)
        return ERR_CONFLICT;
    if ((job->step == BACKUP_COPYING || job->command.proven != 0 || job->command.expires) &&
        check_protection(p, n, why) < 0)
        return ERR_CONFLICT;
    if (job->step == BACKUP_LISTING || job->step == BACKUP_COPYING)
        return STAY;
    if (v->epoch != job->epoch || (job->step != BACKUP_SAVING && v->move != NULL))
        return errmsg_set(why, ERR_CONFLICT, "the volume was moved or unbound meanwhile");
    if (job->step == BACKUP_FETCHING && job->is_done)
        return BACKUP_STOPPING;
    if (job->step == BACKUP_STOPPING &&
        (check_copies(plan_get_node(p, &v->node_id), why) < 0 || !volume_has_tasks(p, v)))
        return BACKUP_INSTALLING;
    return job->step == BACKUP_SAVING && backup_check_source(p, v, why) < 0 ? ERR_CONFLICT : STAY;
}

/* The backup that was fetched is from before this volume had any, or from a version without sets. */
static bool has_no_part(const struct backup_job *job)
{
    return job->command.is_companion && job->taken_at == 0;
}

/* Before the tasks stop, the set shrinks to the volumes that the backup covers. */
static int confirm(struct plan *p, const struct group *g, int step, UNUSED struct errmsg *why)
{
    char names[BACKUP_ERROR_MAX + 1] = "";
    uint32_t size = 0;
    struct volume *v;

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

const struct machine backup_machine = { decide, confirm, enter, fail, reported };

static bool is_set_busy(struct plan *p, const struct volume *v)
{
    const struct group g = group_by_backups(p, v);

    for (size_t i = 0; i < g.count; i++)
        if (plan_get_volume(p, &g.volumes[i])->backup.job != NULL)
            return true;
    return false;
}

static void begin_due(struct plan *p, const struct volume *seen)
{
    struct volume *v = plan_edit_volume(p, &seen->id);
    struct errmsg why;
    int rc = ERR_CONFLICT;

    if (v == NULL)
        return;
    if (v->move != NULL)
        errmsg_set(&why, 0, "it is being moved; see `shoal operation ls`");
    else if (has_other_data(v))
        errmsg_set(&why, 0,
                   "its data was %s; restore it, or back up the new data with `shoal volume "
                   "backup %s`",
                   v->backup.was_missing ? "missing" : "abandoned", v->name);
    else if (backup_check_source(p, v, &why) == 0)
        rc = backup_begin_saving(p, v, &why);
    if (rc < 0)
        note_attempt(p, &v->backup, why.text);
    plan_wake_at(p, v->backup.next_at);
}

/* A claim that was made only for a job would keep a node's volume of that name from being adopted.
 * True: the claim is removed. */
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
    if (v->backup.job == NULL && v->backup.next_at != 0 &&
        plan_is_due(p, v->backup.next_at + (v->move == NULL ? 0 : GIVE_WAY_NS)) &&
        !is_set_busy(p, v))
        begin_due(p, v);
    return false;
}
