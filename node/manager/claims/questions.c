/* Answers the questions of storage.h that only read a record. */
#include <string.h>

#include "node/manager/claims/claim.h"
#include "node/manager/claims/claims.h"
#include "node/manager/plan/nodes.h"
#include "node/shared/object/maintenance.h"
#include "node/shared/object/volume_mirror.h"

const struct backup_command *volume_job_on(const struct volume *v, const struct id *node)
{
    const struct backup_job *job = v->backup.job;

    return job != NULL && id_equal(&job->node_id, node) ? &job->command : NULL;
}

bool volume_job_has_ended(const struct volume *before, const struct volume *after)
{
    return before != NULL && before->backup.job != NULL &&
           (after == NULL || after->backup.job == NULL ||
            !id_equal(&before->backup.job->id, &after->backup.job->id));
}

bool volume_was_last_restored(const struct volume *v)
{
    return id_equal(&v->backup.last_job, &v->backup.last_restore);
}

const struct id *volume_mirror_node(const struct volume *v)
{
    static const struct id none;

    return v->mirror == NULL ? &none : &v->mirror->set.mirror.node_id;
}

bool volume_outlasts_drain(const struct volume *v)
{
    return !id_is_none(&v->last_move.node_id) &&
           (!str_is_empty(v->last_move.error) || v->last_move.is_failover);
}

bool volume_has_two_copies(const struct volume *v)
{
    return v->mirror != NULL && v->mirror->set.is_in_sync;
}

bool volume_lacks_copy(const struct volume *v)
{
    return v != NULL && v->mirror != NULL && !v->mirror->set.is_in_sync;
}

bool volume_is_catching_up(const struct volume *v)
{
    return volume_lacks_copy(v) && v->mirror->of_holder.is_connected;
}

uint64_t volume_left_to_copy(const struct volume *v)
{
    return v->mirror->remaining == 0 ? mirror_content(v->mirror) : v->mirror->remaining;
}

const char *volume_missing_writes(const struct volume *v)
{
    return v->mirror == NULL ? "" : str_or_empty(v->mirror->missing);
}

bool volume_keeps_points(const struct volume *v)
{
    return volume_is_mirrored(v) && points_are_kept(&v->mirror->points);
}

bool stack_has_backups(const struct stack *st)
{
    return st->backups.settings != NULL;
}

bool stack_has_proven_backup(const struct stack *st)
{
    return !str_is_empty(st->backups.trial.proven);
}

const struct backup_settings *stack_backup_settings(const struct stack *st)
{
    return st == NULL ? NULL : st->backups.settings;
}

bool volumes_have_backups(const struct store *s, const char *prefix)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v)
        if (v->backup.settings != NULL &&
            strncmp(v->backup.settings->repository, prefix, strlen(prefix)) == 0)
            return true;
    return false;
}

struct volume_footprint volume_footprint(const struct volume *v)
{
    const struct volume_mirror *m = v->mirror;

    return (struct volume_footprint){
        .size = mirror_space(m),
        .wanted_size = mirror_wanted_space(m),
        .has_used_relay = m->is_relayed || m->relayed_nodes.count > 0,
        .copies = { { &m->set.holder.node_id, mirror_copy_is_made(&m->set.holder) },
                    { &m->set.mirror.node_id, mirror_copy_is_made(&m->set.mirror) },
                    { &m->set.spare.node_id, mirror_copy_is_made(&m->set.spare) } },
    };
}

bool volume_was_relayed_to(const struct volume *v, const struct id *node)
{
    const struct volume_mirror *m = v->mirror;

    for (size_t i = 0; i < m->relayed_nodes.count; i++)
        if (id_equal(&m->relayed_nodes.items[i], node))
            return true;
    return m->is_relayed && id_equal(&m->set.mirror.node_id, node);
}

uint64_t volume_disk_use(const struct volume *v)
{
    if (v->mirror == NULL)
        return v->size;
    return MAX(v->size, mirror_wanted_space(v->mirror)) +
           points_command_of(&v->mirror->points, mirror_wanted_space(v->mirror)).budget;
}

/* Returns the node's step in a reboot that is in progress, or NULL. */
const struct node_step *reboot_step_of(const struct store *s, const struct id *node)
{
    struct store_iter it;
    const struct maintenance *m = object_maintenance(store_first(s, OBJECT_MAINTENANCE, &it));

    if (m == NULL || m->action != MAINTENANCE_REBOOT || m->state != MAINTENANCE_RUNNING)
        return NULL;
    for (size_t i = 0; i < m->steps.count; i++)
        if (id_equal(&m->steps.items[i].node_id, node))
            return &m->steps.items[i];
    return NULL;
}

bool node_is_rebooting(const struct store *s, const struct id *node)
{
    const struct node_step *step = reboot_step_of(s, node);

    return step != NULL && step->phase == NODE_STEP_REBOOTING;
}

/* Returns whether mirrors and standby copies have to leave node `n`. They stay if the node is
 * drained only for a reboot, because the node is back before a new copy would be complete. */
bool drain_moves_copies(const struct store *s, const struct node *n)
{
    const struct node_step *step;

    if (n == NULL || n->spec.availability != AVAILABILITY_DRAIN)
        return false;
    step = reboot_step_of(s, &n->id);
    return step == NULL || step->availability == AVAILABILITY_DRAIN ||
           (step->phase != NODE_STEP_DRAINING && step->phase != NODE_STEP_REBOOTING);
}

struct volume_times volume_times(struct volume *v)
{
    return (struct volume_times){
        .events = { &v->last_move.ended_at, v->move == NULL ? NULL : &v->move->copy.since,
                    v->standby == NULL ? NULL : &v->standby->copy.since },
        .deadlines = { &v->backup.next_at, &v->backup.drop_at },
    };
}
