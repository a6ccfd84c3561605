/* Raises the cluster's version, and says what prevents that. */
#include "node/manager/versions/cluster_version.h"

#include <errno.h>
#include <string.h>

#include "node/manager/claims/claims.h"
#include "node/manager/plan/nodes.h"

/* A node that has never described itself has no version, and may have any. */
static bool is_behind(const struct node *n)
{
    return release_of(n->description.engine.version) < release_current();
}

/* A node of the run may still go back. */
static bool is_upgrading(const struct store *s)
{
    struct store_iter it;
    const struct maintenance *m = object_maintenance(store_first(s, OBJECT_MAINTENANCE, &it));

    return m != NULL && m->action == MAINTENANCE_UPGRADE && m->state <= MAINTENANCE_RUNNING;
}

/* Asks the plan, because a report in this pass may say that a node has gone back. */
static bool may_raise(struct plan *p)
{
    const struct objects_view nodes = plan_all(p, OBJECT_NODE);
    struct objects_view volumes;

    for (size_t i = 0; i < nodes.count; i++)
        if (is_behind(object_node(nodes.items[i])))
            return false;
    volumes = plan_all(p, OBJECT_VOLUME);
    for (size_t i = 0; i < volumes.count; i++)
        if (volume_has_old_mount(object_volume(volumes.items[i])))
            return false;
    return !is_upgrading(p->store);
}

void cluster_version_reconcile(struct plan *p)
{
    const struct cluster *seen = store_the_cluster(p->store);
    struct cluster *c;

    if (seen == NULL || cluster_version(p->store) >= release_current() || !may_raise(p))
        return;
    c = plan_edit_cluster(p, &seen->id);
    if (c != NULL && str_set(&c->oldest_release, release_name(release_current()).text) < 0)
        p->err = -ENOMEM;
}

/* --- Findings. Those of old mounts are in storage/replication/findings.c. */

static void check_node(const struct store *s, const struct node *n, struct cluster_health *out)
{
    const char *version = str_or(n->description.engine.version, "unknown");
    const struct release_name cluster = release_name(cluster_version(s));

    if (description_is_too_old(s, &n->description))
        finding_add_with(out, FINDING_VERSION_TOO_OLD, &n->id,
                         PARTICULARS(node_name(n), node_name(n)),
                         "node %s has version %s, and counts as down, because the cluster needs "
                         "%s or later",
                         node_name(n), version, cluster.text);
    else if (is_behind(n) && cluster_version(s) < release_current() && !is_upgrading(s))
        finding_add_with(out, FINDING_VERSION_NOT_RAISED, &n->id,
                         PARTICULARS(node_name(n), node_name(n)),
                         "the cluster's version stays %s, because node %s has version %s",
                         cluster.text, node_name(n), version);
}

void cluster_version_check(const struct store *s, struct cluster_health *out)
{
    const struct node *first = NULL, *other = NULL;
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n) {
        const char *version = n->description.engine.version;

        check_node(s, n, out);
        if (str_is_empty(version))
            continue;
        if (first == NULL)
            first = n;
        if (other == NULL && strcmp(version, first->description.engine.version) != 0)
            other = n;
    }
    if (other != NULL)
        finding_add(out, FINDING_VERSIONS_DIFFER, &other->id,
                    "%s runs version %s, %s runs version %s", node_name(first),
                    first->description.engine.version, node_name(other),
                    other->description.engine.version);
}
