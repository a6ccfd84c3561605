/* Adopts a volume: data that a node keeps outside any claim becomes the data of a claim. An
 * adoption is stored as a move (move.c) that has nothing to copy.
 *
 *     stopping -> installing -> handed over, in a new epoch
 *                     `-> cancelled, once the keeper has undone it
 *
 * Terms:
 *   - The source is the name of the volume to adopt, such as NAME.diverged-ID.
 *   - The keeper is the node that has the source. The keeper becomes the claim's holder.
 *
 * Invariants:
 *   - The claim's previous data is kept under another name, and its standby copy is not
 *     overwritten. So a user can undo an adoption of the wrong data.
 *   - Installing ends only when the keeper reports or is removed. The keeper may have replaced the
 *     data already, so after a timeout the managers would not know which data the claim has. */
#include <errno.h>

#include "base/err.h"
#include "node/manager/claims/claim.h"
#include "node/manager/storage/replication/mirror.h"
#include "node/manager/storage/volumes/impl.h"
#include "node/shared/object/deletion.h"

/* How long a claim that was created for a failed adoption stays, so that the client can read the
 * error from it. */
#define ERROR_KEPT_NS (15 * (int64_t)NS_PER_S)

/* Returns the one ready node that has `source` and does not hold it for a claim, or NULL. If `on`
 * is not NULL, only that node is considered. Volumes of one name on two nodes may have different
 * data, so the user has to choose between them. */
static const struct node *find_keeper(const struct plan *p, const char *source,
                                      const struct node *on, struct errmsg *why)
{
    const struct volume *claim = volume_named(p, source);
    const struct node *found = NULL;
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_NODE, struct node, n) {
        if ((on != NULL && on != n) || n->status.state != NODE_READY ||
            node_copy(n, source) == NULL || (claim != NULL && id_equal(&claim->node_id, &n->id)))
            continue;
        if (found != NULL) {
            errmsg_set(why, 0, "both %s and %s have it; choose one with --node", node_name(found),
                       node_name(n));
            return NULL;
        }
        found = n;
    }
    if (found == NULL && claim != NULL && !id_is_none(&claim->node_id) &&
        kept_name_of(source).how != KEPT_NOT)
        errmsg_set(why, 0,
                   "it is claimed on %s; remove the services that write to it, and run `shoal "
                   "volume unbind %s`",
                   claim->node_name, source);
    else if (found == NULL)
        errmsg_set(why, 0,
                   "no running node has an unclaimed volume of that name; `shoal volume ls "
                   "--cluster` lists all volumes");
    return found;
}

/* Fails if a task on node `n` mounts the source. The node would refuse the adoption too, but only
 * after the claim's tasks had been stopped for nothing. */
static int check_unused(struct plan *p, const char *source, const struct node *n,
                        struct errmsg *why)
{
    struct store_iter it;

    STORE_EACH_OF_NODE (&it, p->store, &n->id, t) {
        const struct wanted_volumes mounted = volumes_of_task(p, t);

        if (task_is_live(t) && !task_state_is_terminal(t->status.state) &&
            wanted_find(&mounted, source) != NULL)
            return errmsg_set(why, ERR_CONFLICT,
                              "service %s uses it on %s; remove that service or scale it to 0",
                              t->service_name, node_name(n));
    }
    return 0;
}

static int check_adoption(struct plan *p, const char *name, const struct node *n,
                          struct errmsg *why)
{
    const struct volume *v = volume_named(p, name);
    const struct group g = v == NULL ? (struct group){ 0 } : group_by_tasks(p, v);

    if (v == NULL && !volume_may_be_claimed(p, name))
        return errmsg_set(
            why, ERR_CONFLICT,
            "a node has a volume %s with mount options; choose another name with --as", name);
    if (v != NULL && volume_check_begin(p->store, v, ACTIVITY_ADOPTION, why) < 0)
        return errmsg_prefix(why, ERR_CONFLICT, "volume %.100s", name);
    if (v != NULL && v->backup.drop_at != 0)
        return errmsg_set(why, ERR_CONFLICT,
                          "the volume name %s is still reserved by a recent operation, such as a "
                          "removal or a restore; try again shortly",
                          name);
    return check_target(p, &g, n, why);
}

/* Cancels the expiry of the data that a restore has replaced, for all volumes of the task. A user
 * who undoes a restore by adopting one volume's replaced data probably needs the replaced data of
 * the other volumes too. */
static void keep_replaced(struct plan *p, const struct volume *v)
{
    const struct group g = group_by_tasks(p, v);
    struct volume *each;

    for (size_t i = 0; (each = group_edit(p, &g, i)) != NULL; i++)
        each->backup.expiring = (struct id){ "" };
}

int adopt_request(struct plan *p, const char *source, const struct node *on, const char *name,
                  struct id *out_id, struct errmsg *why)
{
    const struct node *n = find_keeper(p, source, on, why);
    const struct volume *seen = volume_named(p, name);
    struct volume *v;

    if (n == NULL || check_adoption(p, name, n, why) < 0 || check_unused(p, source, n, why) < 0)
        return ERR_CONFLICT;
    /* The node would refuse too, but only after the claim's tasks had been stopped. */
    if (node_copy(n, source)->is_in_image)
        return errmsg_set(why, ERR_CONFLICT,
                          "its files are still in the disk image of the removed volume; free some "
                          "space on %s, which then copies them out, and try again",
                          node_name(n));
    v = seen == NULL ? volume_create(p, name, n) : plan_edit_volume(p, &seen->id);
    if (v == NULL)
        return -ENOMEM;
    trial_cancel(p, v);
    if (seen != NULL)
        keep_replaced(p, v);
    *out_id = move_begin(p, &(struct group){ .volumes = &v->id, .count = 1 },
                         &(struct volume_move){ .copy.node_id = n->id });
    if (v->move == NULL)
        return -ENOMEM;
    copy_enter(p, &v->move->copy, PHASE_STOPPING);
    v->move->paused_at = p->now.wall;
    v->move->installation = installation_begin(p, v, &n->id);
    return str_set(&v->move->source, source);
}

int adoption_decide(const struct plan *p, const struct volume *v, struct errmsg *why)
{
    const struct volume_copy *c = &v->move->copy;
    const struct node *n = plan_get_node(p, &c->node_id), *holder = plan_get_node(p, &v->node_id);

    if (!str_is_empty(c->error))
        return errmsg_set(why, ERR_CONFLICT, "%s", c->error);
    if (c->is_done && v->move->installation.is_cancelled)
        return errmsg_set(why, ERR_CONFLICT, WAS_CANCELLED);
    /* Wait even for a keeper that is down: only the keeper knows whether it has replaced the
     * data. */
    if (c->phase == PHASE_INSTALLING && n != NULL)
        return c->is_done ? MOVE_HANDED_OVER : STAY;
    if (check_copies(n, why) < 0)
        return ERR_CONFLICT;
    /* The tasks stop before their data is replaced. A holder that is down or removed cannot confirm
     * the stop, and waiting for it would block the recovery from its loss. */
    return holder != NULL && !node_is_down(holder) &&
                   (volume_has_tasks(p, v) || marks_hold_installation(p, v))
               ? STAY
               : PHASE_INSTALLING;
}

/* Cleans up after a failed adoption. A claim that was created only for the adoption is unbound and
 * soon removed, since it would tie tasks to a node that has no data under the claim's name. */
void adoption_failed(struct plan *p, struct volume *v)
{
    copies_note_lost_install(p, v, &v->move->copy.node_id);
    if (v->epoch > 1 || v->state != VOLUME_NEW || v->services.count > 0)
        return;
    v->node_id = (struct id){ "" };
    v->state = VOLUME_UNBOUND;
    v->is_filled = false;
    v->backup.drop_at = p->now.wall + ERROR_KEPT_NS;
}
