/* In a cluster of one manager and one worker, decides when the manager must assume that the worker
 * has continued alone as a new cluster. */
#include "node/manager/control/plan/two_machines.h"

#include <errno.h>
#include <string.h>

#include "node/manager/control/plan/nodes.h"
#include "node/shared/object/capability.h"
#include "node/shared/object/volume_mirror.h"

#define ABSENT "it has been down since before the manager started"

/* Returns whether `n` is a worker that could continue alone as a new cluster. That needs Shoal
 * 0.15.0 or later; CAPABILITY_STACK_BACKUPS serves only as a test for that version. */
static bool could_take_over(const struct node *n)
{
    return n->spec.role == ROLE_WORKER && node_has(&n->description, CAPABILITY_STACK_BACKUPS);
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

static bool is_absent(const struct node *n)
{
    return strcmp(str_or_empty(n->status.message), ABSENT) == 0;
}

void two_machines_note_absence(struct plan *p, const struct id *node)
{
    struct store_iter it;

    if (store_count(p->store, OBJECT_NODE) != 2 || is_absent(plan_get_node(p, node)))
        return;
    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, stored) {
        const struct volume *seen = plan_get_volume(p, &stored->id);
        const struct node *worker = seen == NULL ? NULL : two_machines_worker(p->store, seen);
        struct node *n =
            worker != NULL && id_equal(&worker->id, node) ? plan_edit_node(p, node) : NULL;
        struct volume *held =
            n != NULL && id_equal(&seen->node_id, node) ? plan_edit_volume(p, &seen->id) : NULL;

        if (n != NULL && str_set(&n->status.message, ABSENT) < 0)
            p->err = -ENOMEM;
        if (held != NULL)
            held->mirror->of_holder.is_in_doubt = true;
    }
}

void two_machines_doubt_mirror(const struct plan *p, struct volume *v)
{
    const struct node *worker = two_machines_worker(p->store, v);

    if (worker != NULL && !id_equal(&worker->id, &v->node_id) && is_absent(worker))
        v->mirror->of_mirror.is_in_doubt = true;
}

bool two_machines_has_taken_over(const struct store *s, const struct node *worker)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (n->spec.role == ROLE_MANAGER &&
            id_equal(&n->description.observed.replaced_by, &worker->id))
            return true;
    return false;
}

void two_machines_fence(struct plan *p, const struct id *node)
{
    struct store_iter it;

    if (store_count(p->store, OBJECT_NODE) != 2 ||
        !two_machines_has_taken_over(p->store, plan_get_node(p, node)))
        return;
    two_machines_doubt_copies(p, node);
    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, stored) {
        const struct volume *seen = plan_get_volume(p, &stored->id);
        struct volume *v;

        if (seen == NULL || two_machines_worker(p->store, seen) == NULL ||
            mirror_set_waits_for_mirror(&seen->mirror->set) ||
            (v = plan_edit_volume(p, &seen->id)) == NULL)
            continue;
        v->mirror->set.needs_both = true;
        v->mirror->set.version++;
    }
}

const struct node *two_machines_rival(const struct store *s)
{
    struct store_iter it;

    if (store_count(s, OBJECT_NODE) != 2)
        return NULL; /* avoids scanning the volumes of a larger cluster */
    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v) {
        const struct node *worker = two_machines_worker(s, v);

        if (worker != NULL && node_is_down(worker) && mirror_is_in_doubt(v->mirror))
            return worker;
    }
    return NULL;
}
