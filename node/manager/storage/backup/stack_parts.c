/* Backs up the volumes of a stack, with one job for each volume.
 *
 * A job briefly freezes the tasks that use its volume. Jobs can be joined into a "set", which
 * shares a single freeze. A node allows only one freeze at a time, so all of the stack's jobs on a
 * node are joined into one set. */
#include "node/manager/storage/backup/stack_parts.h"

#include <errno.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/storage/protection/protection.h"
#include "node/manager/storage/volumes/impl.h"
#include "node/shared/object/volume_mirror.h"

/* --- Beginning */

int part_check_node(const struct node *n, struct errmsg *why)
{
    return n == NULL || node_has(&n->description, CAPABILITY_STACK_BACKUPS)
               ? 0
               : errmsg_set(why, ERR_CONFLICT,
                            "the version of Shoal on node %s is too old for stack backups; upgrade "
                            "that node",
                            node_name(n));
}

/* Whether the stack's backup includes the volume. A volume is left out if:
 * - a user has abandoned its data with `volume unbind`;
 * - no task has used it yet; or
 * - a user has turned its backups off with `volume backup --off`. */
static bool is_worth_saving(const struct volume *v)
{
    return v->state != VOLUME_UNBOUND && (v->state != VOLUME_NEW || v->epoch > 1) &&
           (v->protection.backups != ORIGIN_COMMAND || v->backup.settings != NULL);
}

static bool is_saved_with(const struct service *s, const char *stack)
{
    return protection_is_of_stack(&s->spec) && strcmp(stack_of(&s->spec), stack) == 0;
}

bool parts_include(struct plan *p, const char *stack, const struct volume *v)
{
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_SERVICE, struct service, s)
        if (is_saved_with(s, stack) && protection_has_data_in(p, s, v))
            return is_worth_saving(v);
    return false;
}

static struct group volumes_of_stack(struct plan *p, const char *stack)
{
    struct group g = group_new(p);
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_SERVICE, struct service, s)
        if (g.services != NULL && is_saved_with(s, stack))
            g.services[g.service_count++] = s->id;
    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, v)
        for (size_t i = 0; i < g.service_count && is_worth_saving(v); i++)
            if (protection_has_data_in(p, store_service(p->store, &g.services[i]), v)) {
                g.volumes[g.count++] = v->id;
                break;
            }
    return g;
}

static int check_volume(const struct plan *p, const struct stack *st, const struct volume *v,
                        struct errmsg *why)
{
    const struct backup_settings *own = v->backup.settings;

    if (v->protection.backups == ORIGIN_COMMAND)
        return errmsg_set(why, ERR_CONFLICT,
                          "the volume has its own backup settings, from `shoal volume backup`; "
                          "run `shoal volume protect %s` to use the stack's settings",
                          v->name);
    if (own == NULL || strcmp(own->repository, st->backups.settings->repository) != 0 ||
        !str_is_empty(v->protection.listing_error))
        return errmsg_set(
            why, ERR_UNAVAILABLE, "%s",
            str_or(v->protection.problem,
                   "the stack's backup settings have not been applied to the volume yet"));
    if (backup_has_other_data(v) && !st->backups.saving.is_asked)
        return errmsg_set(
            why, ERR_CONFLICT,
            "the volume's data was lost or replaced after its backups were made; restore a backup, "
            "or back up the current data with `shoal stack backup %s`",
            st->name);
    if (volume_is_doing(v, ACTIVITY_MIRRORING))
        return errmsg_set(why, ERR_UNAVAILABLE,
                          "the volume is being converted to a mirrored volume");
    if (volume_check_begin(p->store, v, ACTIVITY_BACKUP, why) < 0 ||
        backup_check_source(p, v, why) < 0)
        return ERR_UNAVAILABLE;
    return part_check_node(plan_get_node(p, &v->node_id), why);
}

/* Returns a number that identifies the group of `v`. A group consists of volumes that tasks mount
 * together, and must stay on one node. Its number is the index in `all` of its first member. */
static uint32_t group_number(struct plan *p, const struct group *all, const struct volume *v)
{
    const struct group mounted = group_by_tasks(p, v);
    uint32_t i = 0;

    while (i + 1 < all->count && !group_has(&mounted, plan_get_volume(p, &all->volumes[i])))
        i++;
    return i;
}

static int begin_part(struct plan *p, struct volume *v, uint32_t group, struct stack_saving *saving,
                      struct errmsg *why)
{
    struct saved_volume *part;
    int rc;

    trial_cancel(p, v);
    v->backup.unbound_at = v->unbound_at;
    v->backup.was_missing = false;
    rc = backup_begin(
        p, &v->id, BACKUP_SAVING, &v->node_id,
        &(struct backup_command){ .settings = *v->backup.settings, .part.of = saving->id }, why);
    if (rc < 0)
        return rc;
    if ((part = LIST_ADD(&saving->volumes)) == NULL)
        return -ENOMEM;
    return fields_copy(
        &saved_volume_type,
        &(struct saved_volume){ .name = v->name,
                                .size = volume_is_mirrored(v) ? v->mirror->set.size : 0,
                                .group = group,
                                .services = v->services,
                                .job = v->backup.job->id,
                                .node_id = v->node_id },
        part);
}

/* Makes the backup jobs on `node` freeze their tasks together, and lists their volumes in `set`.
 * Since the jobs share one pause, each gets the shortest `max_pause` among them. */
static void join_on_node(struct plan *p, const struct group *all, const struct id *node,
                         struct group *set)
{
    int64_t max_pause = INT64_MAX;
    struct volume *v;

    set->count = 0;
    for (size_t i = 0; (v = group_edit(p, all, i)) != NULL; i++) {
        if (!id_equal(&v->node_id, node))
            continue;
        set->volumes[set->count++] = v->id;
        max_pause = MIN(max_pause, v->backup.job->max_pause);
    }
    for (size_t i = 0; (v = group_edit(p, set, i)) != NULL; i++)
        v->backup.job->max_pause = max_pause;
    if (set->count > 0)
        backup_join(p, set);
}

int parts_begin(struct plan *p, const struct stack *st, struct stack_saving *saving,
                struct errmsg *why)
{
    const struct group all = volumes_of_stack(p, st->name);
    struct group set = group_new(p);
    struct store_iter it;
    struct volume *v;
    int rc;

    if (all.count > SAVED_VOLUMES_MAX)
        return errmsg_set(why, ERR_TOO_LARGE,
                          "a backup can have at most %d volumes; split the stack",
                          SAVED_VOLUMES_MAX);
    for (size_t i = 0; i < all.count; i++) {
        const struct volume *seen = plan_get_volume(p, &all.volumes[i]);

        if ((rc = check_volume(p, st, seen, why)) < 0)
            return errmsg_prefix(why, rc, "volume %s", seen->name);
    }
    for (size_t i = 0; (v = group_edit(p, &all, i)) != NULL; i++)
        if ((rc = begin_part(p, v, group_number(p, &all, v), saving, why)) < 0)
            return errmsg_prefix(why, rc, "volume %s", v->name);
    STORE_EACH (&it, p->store, OBJECT_NODE, struct node, n)
        if (p->err == 0)
            join_on_node(p, &all, &n->id, &set);
    return p->err;
}

/* --- Following */

static const struct backup_job *job_of(const struct plan *p, const struct saved_volume *part)
{
    const struct volume *v = volume_named(p, part->name);

    return v != NULL && v->backup.job != NULL && id_equal(&v->backup.job->id, &part->job)
               ? v->backup.job
               : NULL;
}

bool parts_have_met_growth(const struct plan *p, const struct stack_saving *saving)
{
    for (size_t i = 0; i < saving->volumes.count; i++) {
        const struct volume *v = volume_named(p, saving->volumes.items[i].name);

        if (v != NULL && id_equal(&v->backup.last_job, &saving->volumes.items[i].job) &&
            strcmp(str_or_empty(v->backup.last_job_error), BACKUP_MET_GROWTH) == 0)
            return true;
    }
    return false;
}

/* Fails if the backup of any volume has failed. The volume's name goes at the end of the error
 * message, because backup_error_outline() expects the message to begin with the word "node". */
static int check_results(const struct plan *p, const struct stack_saving *saving,
                         struct errmsg *why)
{
    for (size_t i = 0; i < saving->volumes.count; i++) {
        const struct saved_volume *part = &saving->volumes.items[i];
        const struct volume *v = volume_named(p, part->name);
        const struct backup_job *job = job_of(p, part);
        const char *error = job == NULL ? "" : job->error;

        if (v != NULL && id_equal(&v->backup.last_job, &part->job))
            error = v->backup.last_job_error;
        if (!str_is_empty(error))
            return errmsg_set(why, ERR_CONFLICT, "%.700s (volume %s)", error, part->name);
    }
    return 0;
}

int parts_await_barrier(const struct plan *p, const struct stack_saving *saving,
                        enum barrier barrier, struct errmsg *why)
{
    bool have_all = true;

    if (check_results(p, saving, why) < 0)
        return ERR_CONFLICT;
    for (size_t i = 0; i < saving->volumes.count; i++) {
        const struct backup_job *job = job_of(p, &saving->volumes.items[i]);

        if (job == NULL)
            return errmsg_set(why, ERR_CONFLICT, "the backup of volume %s was cancelled",
                              saving->volumes.items[i].name);
        have_all = have_all && job->reached >= barrier;
    }
    return have_all;
}

void parts_pass_barrier(struct plan *p, const struct stack_saving *saving, enum barrier barrier)
{
    for (size_t i = 0; i < saving->volumes.count; i++) {
        struct volume *v = plan_edit_volume(p, &volume_named(p, saving->volumes.items[i].name)->id);

        if (v != NULL)
            v->backup.job->command.part.passed = barrier;
    }
}

/* A backup that became the newest now would give the volume that is restored next another moment. */
int parts_check_restores(const struct plan *p, const struct stack_saving *saving,
                         struct errmsg *why)
{
    for (size_t i = 0; i < saving->volumes.count; i++) {
        const struct volume *v = volume_named(p, saving->volumes.items[i].name);

        if (v != NULL && volume_is_restored(v) &&
            (str_is_empty(v->backup.job->command.snapshot) || part_replaces(v->backup.job)))
            return errmsg_set(why, ERR_CONFLICT, "it was cancelled by a restore of volume %s",
                              v->name);
    }
    return 0;
}

/* Returns 0 while any volume's backup job is running, 1 once all have ended, or ERR_CONFLICT if
 * one has failed. A job that has disappeared without a result counts as ended. If that job saved
 * nothing, the stack's backup fails later, when the leader looks for the job's snapshot. */
int parts_await_end(const struct plan *p, const struct stack_saving *saving, struct errmsg *why)
{
    if (check_results(p, saving, why) < 0)
        return ERR_CONFLICT;
    for (size_t i = 0; i < saving->volumes.count; i++)
        if (job_of(p, &saving->volumes.items[i]) != NULL)
            return 0;
    return 1;
}

int part_check(const struct plan *p, const struct backup_job *job, const struct node *n,
               struct errmsg *why)
{
    const struct id *whole = &job->command.part.of;
    struct store_iter it;

    if (part_replaces(job))
        return part_check_node(n, why);
    STORE_EACH (&it, p->store, OBJECT_STACK, struct stack, st)
        if (id_equal(&st->backups.saving.id, whole) ||
            (st->deploy.data.phase == DATA_FETCHING && id_equal(&st->deploy.data.id, whole)))
            return part_check_node(n, why);
    return errmsg_set(
        why, ERR_CONFLICT,
        "the stack's backup or restore ended before this volume's data was fully copied");
}
