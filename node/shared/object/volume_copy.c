/* Defines the copies of a volume on other nodes, and derives the nodes' commands from them. */
#include "node/shared/object/volume_copy.h"

#include "node/shared/object/volume.h"
#include "node/shared/object/volume_mirror.h"

FIELDS_ENUM_DEFINE(copy_phase, COPY_PHASE_LIST);
FIELDS_ENUM_DEFINE(copy_action, COPY_ACTION_LIST);
FIELDS_DEFINE(volume_copy, VOLUME_COPY_FIELDS);
FIELDS_DEFINE(copy_progress, COPY_PROGRESS_FIELDS);
FIELDS_DEFINE(copy_pace, COPY_PACE_FIELDS);
FIELDS_DEFINE(volume_copying, VOLUME_COPYING_FIELDS);
FIELDS_DEFINE(volume_move, VOLUME_MOVE_FIELDS);
FIELDS_DEFINE(move_outcome, MOVE_OUTCOME_FIELDS);
FIELDS_DEFINE(former_standby, FORMER_STANDBY_FIELDS);
FIELDS_DEFINE(volume_standby, VOLUME_STANDBY_FIELDS);
FIELDS_DEFINE(volume_leftover, VOLUME_LEFTOVER_FIELDS);
FIELDS_DEFINE(leftover_obstacle, LEFTOVER_OBSTACLE_FIELDS);
FIELDS_DEFINE(point_source, POINT_SOURCE_FIELDS);
FIELDS_DEFINE(volume_clone, VOLUME_CLONE_FIELDS);
FIELDS_DEFINE(copy_command, COPY_COMMAND_FIELDS);
FIELDS_DEFINE(copy_report, COPY_REPORT_FIELDS);

struct visit {
    const struct volume *v;
    void (*each)(void *ctx, const struct id *node, const struct copy_command *command);
    void *ctx;
};

static void visit_copy(const struct visit *at, const struct volume_copy *c, enum copy_action send)
{
    struct copy_command command = { .copy_id = c->id, .volume = at->v->name };

    command.peer = at->v->node_id;
    command.action = c->phase == PHASE_IDLE         ? COPY_KEEP
                     : c->phase == PHASE_INSTALLING ? COPY_INSTALL
                                                    : COPY_RECEIVE;
    /* A new command would cancel what the target receives. It prepares once for a move, and once for each
     * refresh, whose two steps follow each other. */
    command.step = send == COPY_SEND_FROZEN ? c->step - (c->phase == PHASE_COPYING) : 0;
    if (send == COPY_SEND_FROZEN && (c->phase != PHASE_IDLE || at->v->standby->taken_at != 0))
        command.epoch = at->v->epoch;
    at->each(at->ctx, &c->node_id, &command);
    command.epoch = 0;
    if (id_is_none(&at->v->node_id) || id_equal(&at->v->node_id, &c->node_id))
        return;
    command.peer = c->node_id;
    command.action = c->phase == PHASE_COPYING      ? send
                     : c->phase == PHASE_FINAL_SYNC ? COPY_SEND_LAST
                                                    : COPY_KEEP;
    command.step = c->step;
    if (command.action == COPY_SEND_FROZEN) {
        command.max_pause = c->max_pause;
        command.set = c->set;
    }
    at->each(at->ctx, &at->v->node_id, &command);
}

/* Passes `command`, which is meant for `node`, to the callback `at->each`. The command belongs to a
 * backup job or to `shoal volume adopt`. If that operation replaces the volume's files, `i` is the
 * state of the replacement. If the replacement was cancelled, the command's action is changed to
 * COPY_UNINSTALL, which brings the old files back. */
static void visit_installation(const struct visit *at, const struct id *node,
                               const struct installation *i, struct copy_command command)
{
    command.may_grow = i->may_grow;
    if (i->is_cancelled) {
        command.action = COPY_UNINSTALL;
        command.keeps_empty = at->v->state == VOLUME_BOUND && id_equal(node, &at->v->node_id);
    }
    at->each(at->ctx, node, &command);
}

static void visit_job(const struct visit *at, struct backup_job *job)
{
    static const enum copy_action actions[] = {
        [BACKUP_SAVING] = COPY_SAVE,        [BACKUP_LISTING] = COPY_LIST,
        [BACKUP_FETCHING] = COPY_FETCH,     [BACKUP_STOPPING] = COPY_KEEP,
        [BACKUP_INSTALLING] = COPY_INSTALL, [BACKUP_COPYING] = COPY_FETCH,
        [BACKUP_TRYING] = COPY_FETCH,
    };

    if (job->step == BACKUP_SAVING && !str_is_empty(job->obstacle))
        return; /* it waits for a growth */
    visit_installation(
        at, &job->node_id, &job->installation,
        (struct copy_command){ .copy_id = job->id,
                               .volume = str_is_empty(job->volume) ? at->v->name : job->volume,
                               .action = actions[job->step],
                               .max_pause = job->max_pause,
                               .set = job->set,
                               .backup = &job->command });
}

static void visit_mirror(const struct visit *at, const struct volume_mirror *m)
{
    struct mirror_command wanted = { .set = m->set,
                                     .addresses = m->addresses,
                                     .spare_addresses = m->spare.addresses,
                                     .room = m->size,
                                     .reserved = m->reserved };
    struct copy_command command = { .copy_id = m->set.holder.id,
                                    .volume = at->v->name,
                                    .action =
                                        m->phase == MIRROR_EXTRACTING ? COPY_INSTALL : COPY_MIRROR,
                                    .mirror = &wanted };
    bool is_made = mirror_copy_is_made(&m->set.holder);

    wanted.comparison = m->is_comparing ? (uint64_t)m->compared_at : 0;
    wanted.is_comparison_urgent = m->is_verifying;
    wanted.knows_of_lost_flush = id_equal(&m->not_flushed_on, &m->set.holder.node_id);
    wanted.unmounts = m->phase == MIRROR_UNMOUNTING ||
                      (volume_swaps(at->v) && at->v->move->copy.phase >= PHASE_FINAL_SYNC);
    wanted.syncs_writes = m->syncs_writes;
    /* The write delay is how long unsynced writes may stay in memory. During a restore, ignore the
     * user's setting, so that the short default applies. A restore saves a rewind point before it
     * replaces the files, and that point would lack any writes that are still in memory. */
    if (!volume_is_restored(at->v))
        wanted.write_delay_s = m->write_delay_s;
    wanted.is_limited = m->is_limited && wanted.reserved != 0;
    wanted.precopies = m->is_precopying;
    wanted.grows = m->growth >= GROWTH_RESIZING;
    /* A check writes to the image, and would examine the data that a rewind is about to replace. */
    wanted.fsck = m->phase == MIRROR_UNMOUNTING && !mirror_is_rewound(m) ? m->fsck_due : 0;
    wanted.is_fsck_forced = wanted.fsck != 0 && m->is_fsck_forced;
    if (is_made)
        wanted.points = points_command_of(&m->points, mirror_space(m));
    if (is_made && command.action == COPY_MIRROR)
        wanted.chosen_in = MAX(m->chosen_in, 1u);
    if (is_made || m->phase == MIRROR_FILLING || m->is_precopying)
        at->each(at->ctx, &m->set.holder.node_id, &command);
    wanted = (struct mirror_command){ .set = m->set,
                                      .addresses = m->holder_addresses,
                                      .room = m->size,
                                      .reserved = m->reserved,
                                      .images = m->images,
                                      .points = wanted.points };
    wanted.knows_of_lost_flush = id_equal(&m->not_flushed_on, &m->set.mirror.node_id);
    /* The mirror has nothing to unmount, but answers a new command at once. The handover waits for that. */
    wanted.unmounts = volume_swaps(at->v) && at->v->move->copy.phase == PHASE_FINAL_SYNC;
    command.copy_id = m->set.mirror.id;
    command.action = COPY_MIRROR;
    if (is_made && !id_is_none(&command.copy_id))
        at->each(at->ctx, &m->set.mirror.node_id, &command);
    wanted.set = mirror_set_for_spare(&m->set);
    wanted.knows_of_lost_flush = wanted.unmounts = false;
    command.copy_id = m->set.spare.id;
    if (mirror_has_spare(m))
        at->each(at->ctx, &m->set.spare.node_id, &command);
    if (!id_is_none(&m->former.id))
        at->each(at->ctx, &m->former.node_id,
                 &(struct copy_command){ .copy_id = m->former.id, .volume = at->v->name });
}

static void visit_pins(const struct visit *at, const struct volume_mirror *m)
{
    for (size_t i = 0; i < m->points.pins.count; i++) {
        const struct point_pin *pin = &m->points.pins.items[i];

        if (!id_is_none(&pin->check) && id_equal(&pin->node_id, &m->set.holder.node_id))
            at->each(at->ctx, &pin->node_id,
                     &(struct copy_command){
                         .copy_id = pin->check,
                         .volume = at->v->name,
                         .action = COPY_POINT,
                         .point = { m->set.holder.id, pin->time, .is_check = true } });
    }
}

void volume_each_command(const struct volume *v,
                         void (*each)(void *ctx, const struct id *node,
                                      const struct copy_command *command),
                         void *ctx)
{
    const struct visit at = { v, each, ctx };
    /* A failover, and what it leaves, has the id of the standby copy. */
    bool has_standby = v->standby != NULL && (v->move == NULL || !v->move->is_failover);
    bool has_former = v->standby != NULL && !id_is_none(&v->standby->former.id);

    for (size_t i = 0; i < v->leftovers.count; i++) {
        const struct volume_leftover *l = &v->leftovers.items[i];

        each(ctx, &l->node_id,
             &(struct copy_command){ .copy_id = l->copy_id,
                                     .volume = v->name,
                                     .action = l->action,
                                     .discards = l->discards,
                                     .epoch = l->discards ? v->epoch : 0 });
        has_standby = has_standby && !id_equal(&l->copy_id, &v->standby->copy.id);
        has_former = has_former && !id_equal(&l->copy_id, &v->standby->former.id);
    }
    if (has_former)
        each(ctx, &v->standby->former.node_id,
             &(struct copy_command){ .copy_id = v->standby->former.id,
                                     .volume = v->name,
                                     .action = COPY_KEEP,
                                     .epoch = v->epoch });
    if (v->backup.job != NULL)
        visit_job(&at, v->backup.job);
    if (volume_is_adopting(v) && v->move->copy.phase == PHASE_INSTALLING)
        visit_installation(&at, &v->move->copy.node_id, &v->move->installation,
                           (struct copy_command){ .copy_id = v->move->copy.id,
                                                  .volume = v->name,
                                                  .action = COPY_INSTALL,
                                                  .source = v->move->source });
    if (v->clone.action != COPY_KEEP && !id_is_none(&v->node_id))
        each(ctx, &v->node_id,
             &(struct copy_command){ .copy_id = v->clone.id,
                                     .volume = v->name,
                                     .action = v->clone.action,
                                     .point = v->clone.point });
    if (volume_is_mirrored(v)) {
        visit_mirror(&at, v->mirror);
        visit_pins(&at, v->mirror);
    }
    if (v->move != NULL && !volume_is_adopting(v) && !volume_swaps(v))
        visit_copy(&at, &v->move->copy, COPY_SEND_LIVE);
    if (has_standby)
        visit_copy(&at, &v->standby->copy, COPY_SEND_FROZEN);
}

bool volume_has_leftover_on(const struct volume *v, const struct id *node)
{
    for (size_t i = 0; i < v->leftovers.count; i++)
        if (id_equal(&v->leftovers.items[i].node_id, node) && !v->leftovers.items[i].discards)
            return true;
    return false;
}

bool volume_has_standby_copy(const struct volume *v, const struct id *copy_id)
{
    return v->standby != NULL &&
           (id_equal(&v->standby->copy.id, copy_id) || id_equal(&v->standby->former.id, copy_id));
}

/* A copy that a failed failover has left keeps its command, because it remains the standby copy. */
void volume_keep_leftovers(struct volume *v)
{
    str_list_clear(&v->ancestors);
    v->backup.expiring = (struct id){ "" };
    for (size_t i = 0; i < v->leftovers.count; i++) {
        struct volume_leftover *l = &v->leftovers.items[i];

        if (l->action == COPY_RECEIVE)
            l->discards = false;
        else if (!volume_has_standby_copy(v, &l->copy_id))
            l->action = COPY_DIVERGE;
    }
}

bool volume_is_mirrored(const struct volume *v)
{
    return v != NULL && v->mirror != NULL && v->mirror->phase != MIRROR_OFF;
}

bool volume_is_unmounted(const struct volume *v)
{
    return volume_is_mirrored(v) && !v->mirror->is_precopying &&
           (!v->mirror->is_mounted || v->mirror->phase != MIRROR_ON);
}

bool volume_swaps(const struct volume *v)
{
    return volume_is_mirrored(v) && v->move != NULL && !v->move->is_failover &&
           !volume_is_adopting(v);
}

bool volume_mirror_works(const struct volume *v)
{
    return volume_is_mirrored(v) && v->mirror->set.is_in_sync && v->mirror->unfit_since == 0 &&
           str_is_empty(v->mirror->obstacle) && !mirror_is_in_doubt(v->mirror);
}

bool volume_is_adopting(const struct volume *v)
{
    return v->move != NULL && !str_is_empty(v->move->source);
}

bool volume_is_restored(const struct volume *v)
{
    return v->backup.job != NULL && v->backup.job->step >= BACKUP_FETCHING &&
           v->backup.job->step <= BACKUP_INSTALLING;
}

bool volume_has_trials(const struct volume *v)
{
    return v->backup.settings != NULL && !str_is_empty(v->backup.settings->trial);
}

bool volume_is_tried(const struct volume *v)
{
    return v->backup.job != NULL && v->backup.job->step == BACKUP_TRYING;
}

bool volume_standby_works(const struct volume *v)
{
    return v != NULL && v->standby != NULL && v->standby->taken_at != 0 &&
           str_is_empty(v->standby->copy.error);
}

bool volume_backups_work(const struct volume *v)
{
    return v != NULL && v->backup.settings != NULL && v->backup.good_at != 0 &&
           str_is_empty(v->backup.error);
}

bool volume_is_stand_in(const struct volume *v)
{
    return strncmp(v->name, STAND_IN_PREFIX, strlen(STAND_IN_PREFIX)) == 0;
}

bool volume_is_paused(const struct volume *v)
{
    /* Without a holder, a task would start empty while the backup is fetched. */
    if (volume_is_restored(v) &&
        (id_is_none(&v->node_id) || v->backup.job->step >= BACKUP_STOPPING))
        return true;
    if (v->backup.drop_at != 0 && id_is_none(&v->node_id))
        return true; /* it would not look for a node with a copy */
    if (v->clone.action != COPY_KEEP)
        return true;
    return volume_is_unmounted(v) || (v->move != NULL && v->move->copy.phase >= PHASE_STOPPING);
}

int copy_error_set(char **error, const char *text)
{
    char plain[COPY_ERROR_MAX + 1];
    size_t len = 0;

    for (; len < COPY_ERROR_MAX && text[len] != '\0'; len++)
        plain[len] = (char)(text[len] >= ' ' && text[len] <= '~' ? text[len] : '?');
    plain[len] = '\0';
    return str_set(error, plain);
}
