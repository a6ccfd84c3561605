/* node/daemon/member/member_role.c - Decides which peers this node admits to its links, and makes the node
 * a manager or a worker when the cluster changes its role. */
#include <string.h>

#include "base/err.h"
#include "base/log.h"
#include "node/daemon/member/member_impl.h"
#include "node/shared/identity/ca.h"

/* --- Admission */

/* The leader that Raft knows has sent this node the list of members. Until then a manager may be behind,
 * and must admit managers that it does not know: the log comes from them. */
static bool knows_all_members(const struct member *m)
{
    const struct id *leader = manager_leader(m->manager);

    return leader != NULL && m->members.is_complete && m->finder.state == FINDER_SERVED &&
           id_equal(&m->finder.target, leader);
}

/* A manager that has been away may have an outdated role of the node that another one names as leader. */
static bool is_said_to_lead(const struct member *m, const struct id *node)
{
    return manager_leader(m->manager) == NULL && id_equal(&m->members.leader, node);
}

static bool has_keys_of(const struct cert *cert, const struct node *n)
{
    return memcmp(cert->identity_key, n->identity_key, CLUSTER_KEY_LEN) == 0 &&
           memcmp(cert->static_key, n->static_key, CLUSTER_KEY_LEN) == 0;
}

int role_admit(void *ctx, const struct cert *cert, enum node_role *role)
{
    const struct member *m = ctx;
    const struct store *s;
    const struct node *n;

    if (member_list_has_other_keys(&m->members, cert))
        return ERR_FORBIDDEN;
    if (m->manager == NULL || m->closing_manager)
        return member_list_admit(&m->members, &cert->node, role);
    s = manager_store(m->manager);
    if (store_removal(s, &cert->node) != NULL || member_list_has_removed(&m->members, &cert->node))
        return ERR_REMOVED;
    n = store_node(s, &cert->node);
    if (n != NULL && !has_keys_of(cert, n))
        return ERR_FORBIDDEN;
    if (n == NULL && knows_all_members(m) && !member_list_has(&m->members, &cert->node))
        return ERR_UNAVAILABLE; /* perhaps it has just joined */
    if (n != NULL && n->spec.role == ROLE_WORKER && !is_said_to_lead(m, &cert->node))
        *role = ROLE_WORKER;
    return 0;
}

void role_demote(struct member *m, const struct id *node, manager_done done)
{
    const struct node *n = store_node(manager_store(m->manager), node);
    struct transaction t = { 0 };
    struct errmsg why = { "" };
    struct admit admit;
    int rc = ERR_NOT_FOUND;

    manager_admit(m->manager, &admit, &t, &why);
    if (n != NULL) {
        struct node_spec spec = n->spec; /* borrows */

        spec.role = ROLE_WORKER;
        rc = admit_node_update(&admit, node, n->version.index, &spec);
    }
    if (rc == 0)
        manager_propose(m->manager, &t, done, m);
    else
        done(m, rc, &why);
    fields_deinit(&transaction_type, &t);
}

/* --- This node's own role */

/* Becomes a manager once it has the certificate of one. Not while it departs: a worker that leaves
 * could end up as the last manager, and take the cluster's state with it. */
void role_follow(struct member *m)
{
    if (m->has_record && m->record.role == ROLE_MANAGER && m->record.raft_id != 0 &&
        m->record.raft_id != m->file.lost_raft_id && m->manager == NULL &&
        m->identity.cert.role == ROLE_MANAGER && m->state == MEMBER_ACTIVE && !m->is_closing &&
        m->departure.done == NULL && !m->has_unused_cert) {
        if (m->file.raft_id != m->record.raft_id) { /* left from an earlier promotion */
            damage_set_aside(m);
            member_remove_dir(m, "raft");
            member_remove_dir(m, "store");
            m->file.lock_index = 0;
        }
        m->file.raft_id = m->record.raft_id;
        if (member_save(m) < 0 || member_start_manager(m, /*bootstrap=*/false) < 0)
            log_error("member", "cannot become a manager: %s", m->error);
    }
    cert_check_renewal(m);
}

/* Raft has removed this manager: the node is a worker from now on. */
void role_on_removed(void *ctx)
{
    struct member *m = ctx;

    if (m->state == MEMBER_LEAVING)
        leave_on_removed(m);
    if (m->state != MEMBER_ACTIVE || m->is_closing || m->manager == NULL || m->closing_manager)
        return;
    log_info("member", "demoted to worker");
    m->removed_raft_id = m->file.raft_id;
    m->file.raft_id = 0;
    /* Save the worker role before member_stop_manager() deletes the manager's files. In the other
     * order, a crash could leave a node that is recorded as a manager but lacks those files. */
    m->closing_manager = true;
    saver_request(m, SAVE_WITH_IDENTITY);
    saver_then(m, member_stop_manager);
}

static void take_trust(struct member *m, const struct cluster_record *record)
{
    struct trust trust = ca_trust(&m->identity.trust, record->roots.items, record->roots.count);

    if (trust.root_count == 0 ||
        (trust.root_count == m->identity.trust.root_count &&
         memcmp(trust.roots, m->identity.trust.roots, sizeof(trust.roots)) == 0))
        return;
    m->identity.trust = trust;
    saver_request(m, SAVE_WITH_IDENTITY);
}

release_number member_cluster_version(const struct member *m)
{
    return release_of(m->record.oldest_release);
}

void role_on_cluster(void *ctx, const struct cluster_record *record)
{
    struct member *m = ctx;
    struct cluster_record copy;

    if (fields_copy(&cluster_record_type, record, &copy) < 0)
        return; /* the next change brings it again */
    fields_deinit(&cluster_record_type, &m->record);
    m->record = copy;
    m->has_record = true;
    member_list_complete(&m->members);
    take_trust(m, record);
    member_open_gossip(m, record);
    if (m->manager != NULL && !m->closing_manager)
        manager_assigned(m->manager, record);
    role_follow(m);
    if (record->stopped && m->on_announced != NULL) {
        void (*on_announced)(void *ctx) = m->on_announced;

        m->on_announced = NULL;
        on_announced(m->announced_ctx);
    }
}
