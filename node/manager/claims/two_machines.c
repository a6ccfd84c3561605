/* Guards against split brain in a cluster of one manager and one worker. The worker may have
 * continued alone as a new cluster (`shoal recover --take-over`). */
#include "node/manager/claims/two_machines.h"

#include <errno.h>
#include <stdlib.h>

#include "base/release.h"
#include "node/manager/plan/leave.h"
#include "node/manager/plan/nodes.h"
#include "node/shared/object/volume_mirror.h"

/* Old stored state can have a lost worker whose release knew no takeover. Its manager need not wait. */
static bool could_take_over(const struct node *n)
{
    const release_number release = release_of(n->description.engine.version);

    return n->spec.role == ROLE_WORKER && (release == 0 || release >= RELEASE(0, 15));
}

const struct node *two_machines_worker(const struct store *s, const struct volume *v)
{
    struct store_iter it;

    if (store_count(s, OBJECT_NODE) != 2 || !volume_is_mirrored(v) ||
        !mirror_copy_is_made(&v->mirror->set.mirror))
        return NULL;
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (could_take_over(n) &&
            (id_equal(&n->id, &v->node_id) || id_equal(&n->id, &v->mirror->set.mirror.node_id)))
            return n;
    return NULL;
}

bool two_machines_await_worker(const struct plan *p, const struct volume *v)
{
    const struct node *worker = two_machines_worker(p->store, v);

    return worker != NULL && node_is_unconfirmed(plan_get_node(p, &worker->id));
}

void two_machines_doubt_copies(struct plan *p, const struct id *node)
{
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, stored) {
        const struct volume *seen = plan_get_volume(p, &stored->id);
        const struct node *worker = seen == NULL ? NULL : two_machines_worker(p->store, seen);
        struct volume *v =
            worker != NULL && id_equal(&worker->id, node) ? plan_edit_volume(p, &stored->id) : NULL;

        if (v != NULL && id_equal(&v->node_id, node))
            v->mirror->of_holder.is_in_doubt = true;
        else if (v != NULL)
            v->mirror->of_mirror.is_in_doubt = true;
    }
}

/* Returns the manager from which `worker` has taken over, or NULL. */
static const struct node *replaced_manager(const struct store *s, const struct node *worker)
{
    struct store_iter it;

    if (store_count(s, OBJECT_NODE) != 2 || worker->spec.role != ROLE_WORKER)
        return NULL;
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (n->spec.role == ROLE_MANAGER &&
            (worker->status.has_taken_over ||
             id_equal(&n->description.observed.replaced_by, &worker->id)))
            return n;
    return NULL;
}

/* Stops the task at once. A grace period would let the task acknowledge more writes. */
static void kill_task(struct plan *p, const struct id *id)
{
    const struct task *seen = plan_get_task(p, id);
    struct task *t;

    if (seen == NULL || seen->status.state > TASK_RUNNING || task_target(seen) >= TASK_SHUTDOWN ||
        (t = plan_edit_task(p, id)) == NULL)
        return;
    free(t->stop_grace);
    t->stop_grace = calloc(1, sizeof(*t->stop_grace));
    if (t->stop_grace == NULL)
        p->err = -ENOMEM;
    task_shut(p, id, TASK_SHUTDOWN);
}

void two_machines_fence(struct plan *p, const struct id *node)
{
    const struct node *worker = plan_get_node(p, node);
    const struct node *manager = replaced_manager(p->store, worker);
    struct store_iter it;
    struct node *n;

    if (manager == NULL)
        return;
    if (!worker->status.has_taken_over && (n = plan_edit_node(p, node)) != NULL)
        n->status.has_taken_over = true;
    /* Pause the manager's node and kill its tasks. Draining the node would not be enough, because a
     * drain leaves a task running if the task's volumes cannot move. */
    if (manager->spec.availability != AVAILABILITY_PAUSE &&
        (n = plan_edit_node(p, &manager->id)) != NULL)
        n->spec.availability = AVAILABILITY_PAUSE;
    STORE_EACH (&it, p->store, OBJECT_TASK, struct task, t)
        if (id_equal(&t->node_id, &manager->id))
            kill_task(p, &t->id);
}

const struct node *two_machines_rival(const struct store *s)
{
    struct store_iter it;

    if (store_count(s, OBJECT_NODE) != 2)
        return NULL; /* spares larger clusters the loops below */
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (replaced_manager(s, n) != NULL)
            return n;
    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v) {
        const struct node *worker = two_machines_worker(s, v);

        if (worker != NULL && node_is_down(worker) && mirror_is_in_doubt(v->mirror))
            return worker;
    }
    return NULL;
}
