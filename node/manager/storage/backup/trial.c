/* Begins the trial restores that a volume's schedule asks for, and records their results. In a
 * trial, a node fetches the newest backup and runs the volume's service on that data, apart from
 * the application. The volume's own data is not touched.
 *
 *     due -> trying -> passed or failed
 *      ^-------'       interrupted, or cancelled by a user's request
 *
 * Terms:
 *   - The user of a volume is the service, and the slot, whose task the trial imitates.
 *   - The proven backup is the last one that has passed a trial. The retention keeps it.
 *   - An interruption ends a trial without a verdict on the backup, as when the node goes down.
 *
 * Invariants:
 *   - A trial is the volume's only job, so no retention can remove the backup between its fetch and
 *     the result.
 *   - The cluster runs one trial at a time. A trial covers the volumes of one task, as a set.
 *   - An interrupted trial is retried. After INTERRUPTIONS_MAX interruptions in a row it counts as
 *     failed, or users would never learn that their backups are not being tested. */
#include <string.h>

#include "base/err.h"
#include "node/manager/claims/wanted.h"
#include "node/manager/storage/protection/protection.h"
#include "node/manager/storage/volumes/impl.h"

#define INTERRUPTIONS_MAX 3
/* How long a trial may delay a scheduled backup before the trial is interrupted. */
#define BACKUP_WAITS_NS (3600 * (int64_t)NS_PER_S)

#define TRIAL_ENDED 1

/* --- Results */

/* Records a result and schedules the next trial. `backup` is the time of the backup that was tried,
 * or 0 if none was chosen. `error` is "" if the trial has passed. */
static void record(struct plan *p, struct volume *v, wall_ns backup, const char *error)
{
    struct trial_record *t = &v->backup.trial;

    t->ended_at = p->now.wall;
    t->backup = backup;
    t->next_at = backup_next_time(v->backup.settings->trial, p->now.wall);
    t->interruptions = 0;
    copy_set_error(p, &t->error, error);
    if (str_is_empty(error)) {
        t->passed_at = p->now.wall;
        t->proven = backup;
    }
}

static void interrupt(struct plan *p, struct volume *v, const char *error)
{
    v->backup.trial.next_at = p->now.wall + COPY_RETRY_NS;
    if (++v->backup.trial.interruptions >= INTERRUPTIONS_MAX || strcmp(error, WAS_CANCELLED) == 0)
        record(p, v, 0, error);
    backup_drop_job(v);
}

/* Ends a trial that its node has completed. If a companion's job has no `taken_at`, the backup did
 * not include the companion's volume. The trial then says nothing about that volume, so no result
 * is recorded. */
static void finish(struct plan *p, struct volume *v, UNUSED int step)
{
    const struct backup_job *job = v->backup.job;

    if (job->taken_at != 0 || !job->command.is_companion)
        record(p, v, job->taken_at, str_or_empty(job->error));
    backup_drop_job(v);
}

static void reported(struct plan *p, struct volume *v, const struct copy_report *r,
                     const char *error)
{
    backup_machine.reported(p, v, r, error);
}

static int decide(struct plan *p, const struct volume *v, struct errmsg *why)
{
    const struct backup_job *job = v->backup.job;
    const struct node *n = plan_get_node(p, &job->node_id);

    if (check_set(p, v, &job->set, why) < 0)
        return ERR_CONFLICT;
    /* A result that has arrived is valid whatever has happened to the node since. */
    if (job->is_done)
        return TRIAL_ENDED;
    if (check_copies(n, why) < 0)
        return ERR_CONFLICT;
    if (n->spec.availability == AVAILABILITY_DRAIN)
        return errmsg_set(why, ERR_CONFLICT, "node %s was drained", node_name(n));
    /* No backup can begin during a trial, and new backups matter more than testing an old one. */
    if (v->backup.next_at != 0 && plan_is_due(p, v->backup.next_at + BACKUP_WAITS_NS))
        return errmsg_set(why, ERR_CONFLICT,
                          "the trial restore delayed the next backup for an hour; schedule the "
                          "backups further apart");
    return STAY;
}

const struct machine trial_machine = { decide, NULL, NULL, finish, interrupt, reported };

void trial_cancel(struct plan *p, const struct volume *v)
{
    const struct group g =
        volume_is_tried(v) ? group_by_set(p, v, &v->backup.job->set) : (struct group){ 0 };
    struct volume *each;

    for (size_t i = 0; (each = group_edit(p, &g, i)) != NULL; i++)
        backup_drop_job(each);
}

/* --- Beginning */

struct user {
    const struct service *service; /* NULL: none mounts the volume */
    uint64_t slot;
    struct wanted_volumes volumes;
};

/* Returns the service as a candidate for the trial's user, together with a slot that mounts `v`.
 * Slot 1 is preferred. If slot 1 does not mount `v`, the slot of a task that has the claim is
 * taken. */
static struct user user_in(struct plan *p, const struct id *service, const struct volume *v)
{
    const struct tasks_view tasks = plan_tasks_of_service(p, service);
    struct user u = { .service = store_service(p->store, service), .slot = 1 };

    u.volumes = volumes_of_slot(p, u.service, u.slot);
    for (size_t i = 0; i < tasks.count && wanted_find(&u.volumes, v->name) == NULL; i++) {
        if (task_volume_find(&tasks.items[i]->volumes, v->name) == NULL)
            continue;
        u.slot = tasks.items[i]->slot;
        u.volumes = volumes_of_slot(p, u.service, u.slot);
    }
    return u;
}

/* Signs that a service owns a volume's data, as bits of its rank. Each sign outweighs all lower
 * signs together. */
enum {
    RANK_MOUNTS = 1 << 0,
    RANK_WRITES = 1 << 1,
    RANK_IS_REPLICATED = 1 << 2, /* it keeps running, unlike a job */
    RANK_SCHEDULES_TRIALS = 1 << 3,
};

/* Ranks a service as the user for a trial; higher is better. Returns 0 if the service does not
 * mount the volume, or if the trial's command comes from the label of another service. */
static int rank(const struct user *u, const struct volume *v)
{
    const struct wanted_volume *mount = wanted_find(&u->volumes, v->name);
    int marks = RANK_MOUNTS;

    if (mount == NULL || !protection_may_run(v, LABEL_BACKUP_TRIAL_CMD,
                                             v->backup.settings->trial_cmd, &u->service->spec))
        return 0;
    if (!mount->is_read_only)
        marks |= RANK_WRITES;
    if (u->service->spec.mode.replicated != NULL)
        marks |= RANK_IS_REPLICATED;
    if (!str_is_empty(str_map_get(&u->service->spec.labels, LABEL_BACKUP_TRIAL_SCHEDULE)))
        marks |= RANK_SCHEDULES_TRIALS;
    return marks;
}

static struct user choose_user(struct plan *p, const struct volume *v, const struct group *g)
{
    struct user best = { 0 };

    for (size_t i = 0; i < g->service_count; i++) {
        const struct user u = user_in(p, &g->services[i], v);

        if (rank(&u, v) > rank(&best, v))
            best = u;
    }
    return best;
}

/* Returns a node on which the service may run, or NULL. The holder is the last choice, since it
 * runs the application, and a backup has to work without the holder. The node of the last trial is
 * the next to last choice, so that trials alternate between nodes. */
static const struct node *choose_node(struct plan *p, const struct volume *v, struct id service,
                                      struct errmsg *why)
{
    const struct group g = { .services = &service, .service_count = 1 };
    const struct node *best = NULL;
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_NODE, struct node, n) {
        bool is_better =
            best == NULL || id_equal(&best->id, &v->node_id) ||
            (id_equal(&best->id, &v->backup.trial.node_id) && !id_equal(&n->id, &v->node_id));

        if (is_better && check_target(p, &g, n, why) == 0)
            best = n;
    }
    return best;
}

/* Begins the jobs of a trial, and reduces `g` to the volumes that the chosen user mounts. After an
 * error, the caller cancels the jobs that were begun. */
static int begin(struct plan *p, const struct volume *v, struct group *g, struct errmsg *why)
{
    const struct user u = choose_user(p, v, g);
    const struct node *on;
    struct trial_task task; /* borrows */
    struct volume *each;
    size_t count = 0;
    int rc = 0;

    if (u.service == NULL)
        return errmsg_set(why, ERR_NOT_FOUND, "no service%s mounts the volume",
                          g->service_count == 0 ? "" : " that asks for this trial");
    on = choose_node(p, v, u.service->id, why);
    if (on == NULL)
        return errmsg_prefix(why, ERR_CONFLICT, "no node can run it");
    task = (struct trial_task){ .spec = u.service->spec.task,
                                .service_id = u.service->id,
                                .service_name = u.service->spec.name,
                                .labels = u.service->spec.labels,
                                .slot = u.slot };
    for (size_t i = 0; rc == 0 && (each = group_edit(p, g, i)) != NULL; i++) {
        if (wanted_find(&u.volumes, each->name) == NULL)
            continue;
        rc = backup_begin(p, &each->id, BACKUP_TRYING, &on->id,
                          &(struct backup_command){ .settings = *each->backup.settings,
                                                    .is_companion = i > 0,
                                                    .trial = &task },
                          why);
        g->volumes[count++] = each->id;
    }
    g->count = count;
    backup_join(p, g);
    for (size_t i = 0; rc == 0 && (each = group_edit(p, g, i)) != NULL; i++)
        each->backup.trial.node_id = on->id;
    return rc;
}

static bool is_any_tried(const struct plan *p)
{
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, stored) {
        const struct volume *v = plan_get_volume(p, &stored->id);

        if (v != NULL && volume_is_tried(v))
            return true;
    }
    return false;
}

/* Returns whether a volume of the group has an adoption, a job, or a backup that is due. All of
 * these take precedence over a trial. */
static bool is_busy(struct plan *p, const struct group *g)
{
    for (size_t i = 0; i < g->count; i++) {
        const struct volume *v = plan_get_volume(p, &g->volumes[i]);
        const struct volume_backup *b = &v->backup;

        if (!volume_may_begin(p->store, v, ACTIVITY_TRIAL) ||
            (b->next_at != 0 && b->next_at <= p->now.wall))
            return true;
    }
    return false;
}

void trial_follow_schedule(struct plan *p, const struct volume *seen)
{
    const struct volume_backup *b = &seen->backup;
    struct errmsg why = { "" };
    struct volume *v;
    struct group g;

    if (!volume_has_trials(seen) || b->good_at == 0 || b->job != NULL ||
        !plan_is_due(p, b->trial.next_at) || is_any_tried(p))
        return;
    g = group_by_backups(p, seen);
    if (is_busy(p, &g) || (v = group_edit(p, &g, 0)) == NULL || begin(p, v, &g, &why) == 0)
        return;
    /* The trial cannot begin. That is recorded as a failure, and retried soon. */
    trial_cancel(p, v);
    if (b->trial.next_at != 0 && b->trial.interruptions == 0 &&
        strcmp(str_or_empty(b->trial.error), why.text) == 0)
        /* The same failure is on record. The trial stays due, without another log entry. */
        return;
    record(p, v, 0, why.text);
    v->backup.trial.next_at = MIN(v->backup.trial.next_at, p->now.wall + GIVE_WAY_NS);
    plan_wake_at(p, v->backup.trial.next_at);
}
