/* node/shared/backup/restore.c - Adapts a backup's objects to a cluster that continues with one
 * manager. */
#include "node/shared/backup/restore.h"
#include "node/shared/object/volume_mirror.h"

#include <stdlib.h>

static int make_only_manager(struct transaction *t, const struct node *n, uint64_t raft_id)
{
    struct manager_status manager = { .raft_id = raft_id, .reachability = REACHABILITY_REACHABLE };
    struct node changed = *n; /* borrows */

    if (n->description.link_addrs.count > 0)
        manager.addr = n->description.link_addrs.items[0];
    changed.spec.role = ROLE_MANAGER;
    changed.manager = &manager;
    changed.description.volumes.is_stale = true;
    return transaction_update(t, OBJECT_NODE, node_object(&changed));
}

/* A ready node stays so, or its tasks would be replaced at once. The message keeps them from being counted. */
static int make_worker(struct transaction *t, const struct node *n)
{
    char unconfirmed[] = "it has not reported since the cluster was restored";
    struct node changed = *n; /* borrows */

    changed.spec.role = ROLE_WORKER;
    changed.manager = NULL;
    changed.description.volumes.is_stale = true;
    if (n->status.state == NODE_READY)
        changed.status.message = unconfirmed;
    return transaction_update(t, OBJECT_NODE, node_object(&changed));
}

/* An upgrade or reboot that was in progress at the backup ends when it sees the epoch. The original
 * cluster may still have the floating addresses, and may have replaced its join tokens. */
static int renew_cluster(struct transaction *t, const struct cluster *c,
                         const struct join_secrets *join)
{
    struct cluster changed = *c; /* borrows */
    struct floating_address floating[FLOATING_MAX];

    changed.epoch++;
    changed.join = *join;
    changed.floating.items = floating;
    for (size_t i = 0; i < c->floating.count; i++) {
        floating[i] = c->floating.items[i];
        floating[i].is_new = true;
        floating[i].epoch++; /* its holder's report in the backup is no evidence */
    }
    return transaction_update(t, OBJECT_CLUSTER, cluster_object(&changed));
}

/* The evidence for a deletion is as old as the backup, and the newer data may be lost by now. So is the
 * final sync of a move, after which the tasks may have run at the source again. */
static int withdraw_deletions(struct transaction *t, const struct volume *v)
{
    struct volume changed;
    int rc = fields_copy(&volume_type, v, &changed);

    if (rc < 0)
        return rc;
    volume_keep_leftovers(&changed);
    if (volume_is_mirrored(&changed))
        mirror_doubt(changed.mirror);
    if (changed.move != NULL && !changed.move->is_failover && !volume_is_adopting(v)) {
        fields_deinit(&volume_move_type, changed.move);
        free(changed.move);
        changed.move = NULL;
    }
    rc = transaction_update(t, OBJECT_VOLUME, volume_object(&changed));
    fields_deinit(&volume_type, &changed);
    return rc;
}

/* The backup cannot know whether the grant was revoked later. */
static int suspend(struct transaction *t, const struct grant *g)
{
    struct grant changed = *g; /* borrows */

    changed.is_suspended = true;
    changed.own_expiry = g->expires_at;
    changed.expires_at = 1; /* this is past for any clock */
    return transaction_update(t, OBJECT_GRANT, grant_object(&changed));
}

/* No log grows by an entry per microsecond, so this also exceeds the indices after an earlier restore.
 * It stays below 2^53, where numbers in JSON are exact, until the year 2255. */
static uint64_t next_index(const struct store *s, wall_ns now)
{
    return MAX(store_applied(s) + 1, (uint64_t)MAX(now, 0) / NS_PER_US);
}

int restore_prepare(struct store *s, const struct id *self, uint64_t raft_id,
                    const struct join_secrets *join, wall_ns now)
{
    struct transaction t = { .at = now };
    struct store_changes changes;
    struct store_iter it;
    int rc = 0;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n) {
        if (id_equal(&n->id, self))
            rc = make_only_manager(&t, n, raft_id);
        else
            rc = make_worker(&t, n);
        if (rc < 0)
            break;
    }
    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v)
        if (rc == 0 &&
            (v->move != NULL || v->mirror != NULL || v->leftovers.count + v->ancestors.count > 0))
            rc = withdraw_deletions(&t, v);
    STORE_EACH (&it, s, OBJECT_GRANT, struct grant, g)
        if (rc == 0 && !g->is_suspended)
            rc = suspend(&t, g);
    if (rc == 0 && store_the_cluster(s) != NULL)
        rc = renew_cluster(&t, store_the_cluster(s), join);
    if (rc == 0)
        rc = store_apply(s, next_index(s, now), &t, &changes, NULL);
    fields_deinit(&transaction_type, &t);
    return rc;
}
