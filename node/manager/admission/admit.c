/* Admits requests about nodes, and checks the versions and names of objects. */
#include "node/manager/admission/admit.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/slice.h"
#include "base/version.h"
#include "node/manager/admission/impl.h"
#include "node/manager/claims/claims.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/policy/removed.h"

int check_version(struct admit *a, const struct version *stored, uint64_t version)
{
    if (stored->index == version)
        return 0;
    return refuse(a, ERR_STALE, "update out of sequence");
}

int check_spec_version(struct admit *a, const struct version *stored, uint64_t since,
                       uint64_t version)
{
    if (since != 0 && version >= since && version <= stored->index)
        return 0;
    return check_version(a, stored, version);
}

int check_free_name(struct admit *a, unsigned kind, const char *name)
{
    if (store_find_name(a->store, kind, name) == NULL)
        return 0;
    return refuse(a, ERR_EXISTS, "name conflicts with an existing object: %s %s already exists",
                  object_kind_text(kind), name);
}

/* --- Nodes */

#define MANAGERS_MAX 32 /* Raft takes no more members */

static int check_room_for_manager(struct admit *a)
{
    if (nodes_count_managers(a->store) < MANAGERS_MAX)
        return 0;
    return refuse(a, ERR_INVALID, "a cluster has at most %d managers; demote one first",
                  MANAGERS_MAX);
}

static enum admit_voter voter_of(const struct admit *a, const struct node *n)
{
    enum admit_voter voter = a->voter == NULL ? VOTER_NONE : a->voter(a->voter_ctx, &n->id);

    return voter == VOTER_REACHABLE && node_is_down(n) ? VOTER_UNREACHABLE : voter;
}

/* Voters that are demoted count for the present majority only. Where that is lost already, nothing is
 * refused: a forced leave must work there. */
static int check_keeps_majority(struct admit *a, const struct node *n, const char *action)
{
    size_t now[VOTER_REACHABLE + 1] = { 0 }, then[VOTER_REACHABLE + 1] = { 0 };
    const struct node *absent = NULL;
    struct store_iter it;

    if (voter_of(a, n) != VOTER_REACHABLE)
        return 0;
    STORE_EACH (&it, a->store, OBJECT_NODE, struct node, other) {
        enum admit_voter voter = voter_of(a, other);

        now[voter]++;
        if (other == n || other->spec.role != ROLE_MANAGER)
            continue;
        then[voter]++;
        if (voter == VOTER_UNREACHABLE)
            absent = other;
    }
    if (absent == NULL || then[VOTER_REACHABLE] > then[VOTER_UNREACHABLE] ||
        now[VOTER_REACHABLE] <= now[VOTER_UNREACHABLE])
        return 0;
    return refuse(a, ERR_INVALID,
                  "%s cannot %s: only %zu of the remaining %zu managers would be reachable, which "
                  "is not a majority; bring %s back, or run `shoal node demote %s` first",
                  node_name(n), action, then[VOTER_REACHABLE],
                  then[VOTER_REACHABLE] + then[VOTER_UNREACHABLE], node_name(absent),
                  node_name(absent));
}

int admit_node_absence(struct admit *a, const struct id *id, const char *action)
{
    const struct node *n = store_node(a->store, id);

    return n == NULL ? 0 : check_keeps_majority(a, n, action);
}

static int check_may_demote(struct admit *a, const struct node *n)
{
    struct store_iter it;

    if (nodes_count_managers(a->store) == 1)
        return refuse(a, ERR_INVALID, "attempting to demote the last manager of the swarm");
    if (check_keeps_majority(a, n, "be demoted") < 0)
        return ERR_INVALID;
    if (n->status.state != NODE_READY)
        return 0;
    STORE_EACH (&it, a->store, OBJECT_NODE, struct node, other)
        if (other->spec.role == ROLE_MANAGER && other->status.state == NODE_READY &&
            !id_equal(&other->id, &n->id))
            return 0;
    return refuse(a, ERR_INVALID,
                  "cannot demote %s: no other manager is ready; start one, or promote another node",
                  node_name(n));
}

/* A machine that was reinstalled quickly joins before its former node is known to be down. */
static bool succeeds(const struct node *new, const struct node *old)
{
    const struct str_list *a = &new->description.link_addrs, *b = &old->description.link_addrs;

    return !str_is_empty(new->description.hostname) &&
           strcmp(new->description.hostname, str_or_empty(old->description.hostname)) == 0 &&
           (node_is_down(old) ||
            (a->count > 0 && b->count > 0 && strcmp(a->items[0], b->items[0]) == 0));
}

static int rename_predecessors(struct admit *a, const struct node *new)
{
    struct store_iter it;
    int rc = 0;

    STORE_EACH (&it, a->store, OBJECT_NODE, struct node, old) {
        char name[NODE_FORMER_NAME_MAX];
        struct node renamed = *old; /* borrowed */

        if (rc < 0 || !str_is_empty(old->spec.name) || !succeeds(new, old) ||
            !node_former_name(old, name))
            continue;
        renamed.spec.name = name;
        rc = transaction_update(a->out, OBJECT_NODE, node_object(&renamed));
    }
    return rc;
}

int admit_node_join(struct admit *a, const struct node *node)
{
    struct node new = *node; /* borrowed */
    int rc;

    if (store_removal(a->store, &node->id) != NULL)
        return refuse(a, ERR_REMOVED, "node %s was removed from the cluster", node->id.text);
    if (description_is_too_old(a->store, &node->description))
        return refuse(a, ERR_CONFLICT,
                      "this machine has Shoal %.20s, and the cluster needs %s or later; install "
                      "version %s on it, and join again",
                      node->description.engine.version,
                      release_name(cluster_version(a->store)).text, shoal_version);
    if (node->spec.role == ROLE_MANAGER && check_room_for_manager(a) < 0)
        return ERR_INVALID;
    new.spec_since = 1;
    rc = rename_predecessors(a, node);
    return rc < 0 ? rc : transaction_create(a->out, OBJECT_NODE, node_object(&new));
}

static int check_may_unpause(struct admit *a)
{
    const struct node *rival = two_machines_rival(a->store);

    if (rival == NULL || !rival->status.has_taken_over)
        return 0;
    return refuse(a, ERR_INVALID,
                  "this manager stays paused, because node %s has taken over from it and now runs "
                  "a separate cluster; see `shoal doctor`",
                  node_name(rival));
}

int admit_node_update(struct admit *a, const struct id *id, uint64_t version,
                      const struct node_spec *spec)
{
    const struct node *n = store_node(a->store, id);
    struct node copy;
    int rc;

    if (n == NULL)
        return refuse(a, ERR_NOT_FOUND, "node %s not found", id->text);
    rc = check_spec_version(a, &n->version, n->spec_since, version);
    if (rc < 0)
        return rc;
    if (label_is_true(&spec->labels, LABEL_IGNORE_QUORUM) &&
        spec->availability != AVAILABILITY_DRAIN && n->spec.availability != AVAILABILITY_DRAIN)
        return refuse(a, ERR_INVALID,
                      "label " LABEL_IGNORE_QUORUM
                      " (--ignore-quorum): is only for a drain, and node %s is not drained; add "
                      "--availability drain",
                      node_name(n));
    if (n->spec.role == ROLE_MANAGER && spec->role == ROLE_WORKER)
        rc = check_may_demote(a, n);
    if (n->spec.role == ROLE_WORKER && spec->role == ROLE_MANAGER)
        rc = check_room_for_manager(a) < 0 ? ERR_INVALID : 0;
    if (rc == 0 && n->spec.role == ROLE_MANAGER && spec->availability != AVAILABILITY_PAUSE)
        rc = check_may_unpause(a);
    if (rc == 0)
        rc = fields_copy(&node_type, n, &copy);
    if (rc < 0)
        return rc;
    fields_deinit(&node_spec_type, &copy.spec);
    copy.spec_since = n->version.index + 1;
    if (spec->availability == AVAILABILITY_DRAIN && n->spec.availability != AVAILABILITY_DRAIN)
        copy.drained_at = a->wall;
    rc = fields_copy(&node_spec_type, spec, &copy.spec);
    if (spec->availability != AVAILABILITY_DRAIN && n->spec.availability == AVAILABILITY_DRAIN)
        str_map_remove(&copy.spec.labels, LABEL_IGNORE_QUORUM); /* it was meant for that drain */
    if (rc == 0)
        rc = transaction_update(a->out, OBJECT_NODE, node_object(&copy));
    fields_deinit(&node_type, &copy);
    return rc;
}

/* Its tasks are orphaned. The record of its removal outlasts its certificate. */
int admit_node_remove(struct admit *a, const struct id *id, enum admit_force force)
{
    const struct node *n = store_node(a->store, id);
    struct removal removal = { .id = *id,
                               .expires_at = a->wall + INT64_C(90) * 24 * 3600 * 1000000000 };
    struct store_iter it;
    int rc;

    if (n == NULL)
        return refuse(a, ERR_NOT_FOUND, "node %s not found", id->text);
    if (n->spec.role == ROLE_MANAGER)
        return refuse(
            a, ERR_INVALID,
            "node %s is a cluster manager and is a member of the raft cluster. It must be "
            "demoted to worker before removal",
            id->text);
    if (force == ADMIT_CAREFUL && n->status.state == NODE_READY)
        return refuse(a, ERR_INVALID, "node %s is not down and can't be removed", id->text);
    if (check_keeps_majority(a, n, "be removed") < 0)
        return ERR_INVALID;
    STORE_EACH_OF_NODE (&it, a->store, id, t)
        if (force == ADMIT_CAREFUL && n->description.stopped && t->lease.owns_share &&
            !task_state_is_terminal(t->status.state))
            return refuse(
                a, ERR_IN_USE,
                "only the daemon of node %s has stopped, so a task of service %s may still "
                "write to its share, and its successor would be a second writer; start that "
                "daemon, or switch the machine off and add --force",
                node_name(n), str_or_empty(t->service_name));
    rc = force == ADMIT_CAREFUL ? last_copies_check(a->store, n, a->err) : 0;
    if (rc < 0)
        return rc;
    rc = transaction_remove(a->out, OBJECT_NODE, node_object(n));
    STORE_EACH_OF_NODE (&it, a->store, id, t) {
        struct task copy;

        if (rc < 0 || task_state_is_terminal(t->status.state))
            continue;
        rc = fields_copy(&task_type, t, &copy);
        if (rc < 0)
            break;
        copy.status.state = TASK_ORPHANED;
        copy.status.timestamp = a->wall;
        rc = transaction_update(a->out, OBJECT_TASK, task_object(&copy));
        fields_deinit(&task_type, &copy);
    }
    if (rc == 0)
        rc = transaction_create(a->out, OBJECT_REMOVAL, removal_object(&removal));
    return rc;
}
