/* Drives the state machines that copy volumes: moves (move.c), standby copies (standby.c), backups
 * (backup_jobs.c) and trials (trial.c), and passes the nodes' reports to them. In each reconcile pass, a
 * machine decides whether its volumes stay in their phase, enter another phase or fail. The nodes'
 * commands follow from the stored phase, so entering a phase is what issues its commands.
 *
 * Terms:
 *   - A group is the volumes that take part in one operation together.
 *   - A leftover is a standing command to a node to rename or to delete its copy.
 *
 * Invariants:
 *   - A report counts only if it repeats a command that its node has now. So a late report changes
 *     nothing.
 *   - The volumes of a group change their phase together, and the failure of one volume fails all.
 *   - A node is told to delete a copy only if a user has given the copy up, or if a newer complete
 *     copy was seen. The command is withdrawn if the node is away while the holder's data is out of
 *     reach, because the copy may then be the last one.
 *   - No task gets a volume whose restore or adoption was interrupted while it was being installed. */
#include <errno.h>
#include <limits.h>

#include "base/err.h"
#include "node/manager/claims/claim.h"
#include "node/manager/claims/copying.h"
#include "node/manager/claims/obstacle.h"
#include "node/manager/claims/recovery.h"
#include "node/manager/storage/protection/protection.h"
#include "node/manager/storage/replication/mirror.h"
#include "node/manager/storage/replication/rebalance.h"
#include "node/manager/storage/rewind/pins.h"

/* How long a restore waits for a holder that went down while it installed, as it may for a restart. */
#define INSTALLER_WAIT_NS (30 * (wall_ns)NS_PER_S)

/* --- Steps */

void copy_set_error(struct plan *p, char **error, const char *text)
{
    if (copy_error_set(error, text) < 0)
        p->err = -ENOMEM;
}

void copy_enter(struct plan *p, struct volume_copy *c, enum copy_phase phase)
{
    c->phase = phase;
    c->since = p->now.wall;
    c->is_done = false;
    c->step++;
    if (phase == PHASE_IDLE)
        c->set = (struct volume_set){ 0 };
}

bool copies_may_give_up_install(struct plan *p, const struct volume *v, const struct id *node)
{
    const struct node *n = plan_get_node(p, node);

    return id_equal(node, &v->node_id) && rewind_may_take_back(v) &&
           (n == NULL ||
            (node_is_down(n) && (volume_installation(v)->is_cancelled ||
                                 plan_is_due(p, n->status.since + INSTALLER_WAIT_NS))));
}

/* Handles the loss of `node` while it was installing a restore or adoption. If the volume has its point from
 * before, it goes back to that, on its mirror if need be.
 *
 * Otherwise only a removal ends the installation. The node may have
 * replaced only some of the files, so the volume is marked as missing. The removed node stays the
 * holder, which makes the tasks wait. `made_at` is cleared, or the same machine would inherit the
 * claim when it joins again. The mirror's node keeps its copy as a volume of another name, because
 * that copy has all the former data if installing had not begun. */
void copies_note_lost_install(struct plan *p, struct volume *v, const struct id *node)
{
    if (!volume_is_rewritten(v))
        return;
    if (copies_may_give_up_install(p, v, node)) {
        rewind_take_back(p, v);
        return;
    }
    if (plan_get_node(p, node) != NULL)
        return;
    if (volume_is_mirrored(v)) {
        v->mirror->size = 0; /* lets a label request the mirror again */
        mirror_give_up(p, v, "its holder was removed during a restore or adoption");
    }
    if (id_is_none(&v->node_id) && str_set(&v->node_name, node->text) < 0)
        p->err = -ENOMEM;
    v->node_id = *node;
    v->state = VOLUME_MISSING;
    v->made_at = 0;
    v->backup.was_missing = true;
    volume_keep_leftovers(v);
}

/* Advances the group by one step. Returns the phase that the group has entered, STAY, or an error.
 * decide() is called for each volume, and the lowest result is taken. Errors are negative, so any
 * error fails the group, and no volume enters a phase before the others are ready. */
static int step(struct plan *p, const struct machine *m, const struct group *g)
{
    struct errmsg why = { "" };
    int next = INT_MAX;
    struct volume *v;

    for (size_t i = 0; i < g->count && next >= 0; i++) {
        int wanted = m->decide(p, plan_get_volume(p, &g->volumes[i]), &why);

        next = MIN(next, wanted);
    }
    if (next > STAY && m->confirm != NULL && m->confirm(p, g, next, &why) < 0)
        next = ERR_CONFLICT;
    for (size_t i = 0; next != STAY && (v = group_edit(p, g, i)) != NULL; i++) {
        if (next > STAY && m->check_entry != NULL)
            m->check_entry(p, v, next);
        if (next < 0)
            m->fail(p, v, why.text);
        else
            m->enter(p, v, next);
    }
    return next;
}

static const struct machine *machine_of_job(const struct volume *v)
{
    return volume_is_tried(v) ? &trial_machine : &backup_machine;
}

/* --- Reports */

struct match {
    const struct id *node;
    const struct copy_command *command;
    bool is_found;
};

/* Sets `is_found` if `command`, which the node has now, equals the command that the node's report
 * repeats. */
static void match_command(void *ctx, const struct id *node, const struct copy_command *command)
{
    struct match *m = ctx;

    if (id_equal(node, m->node) && fields_equal(&copy_command_type, command, m->command))
        m->is_found = true;
}

/* Removes a leftover whose command the node has carried out. If the command was to undo the install
 * of a failed move, the node is next told to delete its copy. But if the source's data is out of
 * reach, the copy may be the last one, so the node is told to keep it under another name. */
static void end_leftover(struct plan *p, const struct volume *seen, size_t index)
{
    const struct volume_leftover l = seen->leftovers.items[index];
    bool is_spare = l.action == COPY_UNINSTALL && !volume_has_standby_copy(seen, &l.copy_id);
    struct volume *v = plan_edit_volume(p, &seen->id);

    if (v == NULL)
        return;
    if (is_spare && !volume_has_source(p, v)) {
        v->leftovers.items[index].action = COPY_DIVERGE;
        return;
    }
    v->leftovers.items[index] = v->leftovers.items[--v->leftovers.count];
    if (is_spare)
        volume_discard_copy(p, v, l.copy_id, l.node_id);
    if (l.discards && v->backup.drop_at != 0 && !volume_awaits_discard(p, v))
        v->backup.drop_at = p->now.wall; /* the removed volume's claim can go now */
}

/* Returns whether the copy's present phase waits for this report. A report of an error always
 * counts. The target keeps its command to receive through several phases, so its report of success
 * counts only in the phase `preparing`. */
static bool is_awaited(const struct volume_copy *c, const struct copy_report *r)
{
    return id_equal(&c->id, &r->command.copy_id) && r->command.action != COPY_KEEP &&
           (!str_is_empty(r->error) ||
            (!c->is_done && (r->command.action != COPY_RECEIVE || c->phase == PHASE_PREPARING)));
}

/* Returns the machine whose phase waits for this report, or NULL. */
static const struct machine *machine_awaiting(const struct volume *v, const struct copy_report *r)
{
    if (r->command.backup != NULL)
        return r->has_ended && r->command.action != COPY_KEEP ? machine_of_job(v) : NULL;
    if (v->move != NULL && is_awaited(&v->move->copy, r))
        return &move_machine;
    if (v->standby != NULL && r->has_ended && r->command.action != COPY_INSTALL &&
        is_awaited(&v->standby->copy, r))
        return &standby_machine;
    return NULL;
}

/* Records why a node cannot install yet. The volumes of a group are installed together, so the
 * obstacle is also recorded for each volume of the group that has no obstacle of its own. */
static void note_obstacle(struct plan *p, const struct volume *seen, const struct node *n,
                          const struct copy_report *r)
{
    const struct backup_job *job = r->command.backup != NULL ? seen->backup.job : NULL;
    struct errmsg text;
    struct volume *v;
    struct group g;

    if (n == NULL || (job == NULL && seen->move == NULL))
        return;
    errmsg_set(&text, 0, "node %.64s: %.500s", node_name(n), r->obstacle);
    if (strcmp(str_or_empty(job != NULL ? job->obstacle : seen->move->obstacle), text.text) == 0)
        return;
    g = job != NULL ? group_by_set(p, seen, &job->set) : group_by_move(p, &seen->move->id);
    for (size_t i = 0; (v = group_edit(p, &g, i)) != NULL; i++) {
        char **obstacle = job != NULL ? &v->backup.job->obstacle : &v->move->obstacle;

        if (str_is_empty(*obstacle) || id_equal(&v->id, &seen->id))
            copy_set_error(p, obstacle, text.text);
    }
}

/* Records why node `n` cannot set aside its outdated copy of the volume. The volume's record stores
 * only one such error. An existing error about another copy is kept. */
static void note_leftover_obstacle(struct plan *p, const struct volume *seen, const struct node *n,
                                   const struct copy_report *r)
{
    const struct volume_leftover *stuck = volume_stuck_leftover(seen);
    struct errmsg text;
    struct volume *v;

    if (n == NULL || (stuck != NULL && !id_equal(&stuck->copy_id, &r->command.copy_id)) ||
        (v = plan_edit_volume(p, &seen->id)) == NULL)
        return;
    errmsg_set(&text, 0, "node %.64s: %.500s", node_name(n), r->obstacle);
    v->leftover_obstacle.copy_id = r->command.copy_id;
    copy_set_error(p, &v->leftover_obstacle.error, text.text);
}

static void note_complaint(struct plan *p, const struct volume *seen, const struct node *n,
                           const struct copy_report *r)
{
    struct errmsg text = { "" };
    struct volume *v;

    if (!r->has_ended && !str_is_empty(r->complaint))
        errmsg_set(&text, 0, "node %.64s: restic tries again: %.500s", node_name(n), r->complaint);
    else if (!r->has_ended && r->is_queued)
        errmsg_set(&text, 0, "waiting for other backups, restores or copies on node %.64s",
                   node_name(n));
    if (seen->backup.job != NULL &&
        strcmp(str_or_empty(seen->backup.job->complaint), text.text) != 0 &&
        (v = plan_edit_volume(p, &seen->id)) != NULL)
        copy_set_error(p, &v->backup.job->complaint, text.text);
}

bool copies_report_has_failure(const struct copy_report *r)
{
    return !str_is_empty(r->error) ||
           (r->mirror != NULL && r->mirror->points.outcome == REWIND_UNREADABLE);
}

/* Returns the record that may have the report's command, or NULL. */
static const struct volume *record_of(const struct plan *p, const struct copy_command *command)
{
    struct store_iter it;

    if (command->backup == NULL || str_is_empty(command->backup->part.source))
        return volume_named(p, command->volume);
    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, v)
        if (v->backup.job != NULL && id_equal(&v->backup.job->id, &command->copy_id))
            return plan_get_volume(p, &v->id);
    return NULL;
}

void copies_reported(struct plan *p, const struct id *node, const struct copy_report *r)
{
    const struct volume *seen = record_of(p, &r->command);
    const struct node *n = plan_get_node(p, node);
    struct match m = { .node = node, .command = &r->command };
    bool is_job = r->command.backup != NULL;
    const struct machine *machine;
    struct errmsg why = { "" };
    struct volume *v;

    if (seen != NULL)
        volume_each_command(seen, match_command, &m);
    if (!m.is_found || (is_job && n == NULL))
        return;
    copying_reported(p, &seen->id, r);
    seen = plan_get_volume(p, &seen->id);
    if (!str_is_empty(r->error))
        errmsg_set(&why, 0, is_job ? "node %.64s: %.560s" : "node %s: %.500s",
                   n == NULL ? node->text : node_name(n), r->error);
    /* After converting a disk image to plain files, the holder may be unable to move the files
     * into place. If it reports such an obstacle, store the text as the holder's error. */
    if (r->command.mirror != NULL && !str_is_empty(r->obstacle) &&
        (v = plan_edit_volume(p, &seen->id)) != NULL) {
        errmsg_set(&why, 0, "node %.64s: %.500s", v->node_name, r->obstacle);
        copy_set_error(p, &v->mirror->of_holder.error, why.text);
        return;
    }
    if (pins_reported(p, seen, r, why.text) || mirror_reported(p, seen, r, why.text))
        return;
    for (size_t i = 0; !is_job && i < seen->leftovers.count; i++) {
        const struct volume_leftover *l = &seen->leftovers.items[i];

        if (id_equal(&l->copy_id, &r->command.copy_id) && id_equal(&l->node_id, node)) {
            /* The command to delete a copy has the action COPY_RECEIVE. It ends even with an error. */
            if (r->has_ended && (str_is_empty(r->error) || l->action == COPY_RECEIVE))
                end_leftover(p, seen, i);
            else if (!str_is_empty(r->obstacle))
                note_leftover_obstacle(p, seen, n, r);
            return;
        }
    }
    if (is_job)
        note_complaint(p, seen, n, r);
    if (is_job && seen->backup.job != NULL && r->reached > seen->backup.job->reached &&
        (v = plan_edit_volume(p, &seen->id)) != NULL)
        v->backup.job->reached = r->reached;
    installation_note_need(p, seen, r);
    if (!str_is_empty(r->obstacle)) {
        if (!installation_gets_room(plan_get_volume(p, &seen->id)))
            note_obstacle(p, seen, n, r);
        return;
    }
    if (r->lacks_copy && volume_has_standby_copy(seen, &r->command.copy_id)) {
        if (r->command.epoch != 0 && (v = plan_edit_volume(p, &seen->id)) != NULL)
            standby_forget_copy(p, v, &r->command.copy_id);
        return;
    }
    machine = machine_awaiting(seen, r);
    if (machine != NULL && (v = plan_edit_volume(p, &seen->id)) != NULL)
        machine->reported(p, v, r, why.text);
}

/* --- Reconcile passes */

/* Forgets the leftovers of removed nodes. Only one is forgotten in each pass; that change causes
 * another pass. Also withdraws the command to delete a copy if the copy's node is not ready and the
 * holder's data is out of reach. The copy still exists then, and may be the last one. */
static void follow_leftovers(struct plan *p, const struct volume *seen)
{
    size_t removed = SIZE_MAX;
    struct volume *v;

    if (!id_is_none(&seen->leftover_obstacle.copy_id) && volume_stuck_leftover(seen) == NULL &&
        (v = plan_edit_volume(p, &seen->id)) != NULL)
        fields_deinit(&leftover_obstacle_type, &v->leftover_obstacle);
    for (size_t i = 0; i < seen->leftovers.count; i++) {
        const struct node *n = plan_get_node(p, &seen->leftovers.items[i].node_id);

        if (n == NULL)
            removed = MIN(removed, i);
        else if (seen->leftovers.items[i].discards && n->status.state != NODE_READY &&
                 seen->state != VOLUME_UNBOUND && !volume_has_source(p, seen) &&
                 (v = plan_edit_volume(p, &seen->id)) != NULL)
            v->leftovers.items[i].discards = false;
    }
    if (removed != SIZE_MAX && (v = plan_edit_volume(p, &seen->id)) != NULL)
        v->leftovers.items[removed] = v->leftovers.items[--v->leftovers.count];
}

/* Advances the move of `v`, but only if `v` is the first volume of its group, so that the group takes
 * one step in a pass. Returns whether tasks have to stop or may now get a node. */
static bool step_move(struct plan *p, const struct volume *v)
{
    struct group g = group_by_move(p, &v->move->id);
    int next = g.count > 0 && id_equal(&g.volumes[0], &v->id) ? step(p, &move_machine, &g) : STAY;

    return next < 0 || next == PHASE_STOPPING || next == MOVE_HANDED_OVER;
}

/* Advances a set of refreshes or backup jobs, but only if `v` is its first volume. */
static int step_set(struct plan *p, const struct machine *m, const struct volume *v,
                    const struct volume_set *set)
{
    struct group g = group_by_set(p, v, set);

    return g.count > 0 && id_equal(&g.volumes[0], &v->id) ? step(p, m, &g) : STAY;
}

/* Returns whether tasks have to stop or may now get a node. Editing a volume replaces it with a
 * copy, so the volume is looked up again after each step. */
static bool reconcile_volume(struct plan *p, struct id id)
{
    const struct volume *v;
    bool concerns_tasks = false, restores;

    installation_reconcile(p, plan_get_volume(p, &id));
    v = plan_get_volume(p, &id);
    if (v->move == NULL)
        drain_volume(p, v);
    else
        concerns_tasks = step_move(p, v);
    standby_replace_lost(p, plan_get_volume(p, &id));
    v = plan_get_volume(p, &id);
    if (v->standby != NULL)
        (void)step_set(p, &standby_machine, v, &v->standby->copy.set);
    follow_leftovers(p, plan_get_volume(p, &id));
    v = plan_get_volume(p, &id);
    restores = volume_is_restored(v);
    if (v->backup.job != NULL && step_set(p, machine_of_job(v), v, &v->backup.job->set) != STAY &&
        restores)
        concerns_tasks = true;
    mirror_reconcile(p, &id);
    if (volume_is_unmounted(plan_get_volume(p, &id)) !=
        volume_is_unmounted(store_volume(p->store, &id)))
        concerns_tasks = true;
    if (backup_follow_schedule(p, plan_get_volume(p, &id)))
        return true;
    trial_follow_schedule(p, plan_get_volume(p, &id));
    return concerns_tasks;
}

bool copies_reconcile(struct plan *p)
{
    bool concerns_tasks = false;
    struct store_iter it;

    protection_reconcile(p);
    gather_holders(p);
    mirrors_follow_waiting_tasks(p);
    mirrors_leave_full_holders(p);
    rebalance_in_window(p);
    members_spread(p);
    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, v)
        if (p->err == 0 && plan_get_volume(p, &v->id) != NULL && reconcile_volume(p, v->id))
            concerns_tasks = true;
    return gather_tasks(p) || concerns_tasks;
}
