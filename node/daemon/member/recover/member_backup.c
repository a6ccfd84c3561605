/* node/daemon/member/recover/member_backup.c - Drafts backups of this manager, and restores a cluster from a
 * backup.
 *
 *     member_restore -> the store is written -> the parts are opened, with a manager whose new log
 *                       continues after the store -> it leads -> the identity is saved: active
 *
 * This node becomes the manager that made the backup, because workers admit only nodes that they know.
 * They may know neither its address nor, by now, its gossip key: so it opens the links to them. */
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/log.h"
#include "base/sys/clock.h"
#include "node/daemon/member/member_impl.h"
#include "node/shared/backup/backup.h"
#include "node/shared/backup/restore.h"
#include "node/shared/identity/ca.h"
#include "node/shared/identity/token.h"

#define CALL_WORKERS_NS (INT64_C(7) * 24 * 3600 * 1000000000) /* after a restore */

int member_draft_backup(const struct member *m, struct backup_draft *out, struct errmsg *why)
{
    const struct manager *manager = member_manager(m);

    if (manager == NULL)
        return errmsg_set(why, ERR_UNAVAILABLE, "this node is not a manager");
    return backup_draft_init(out, manager_store(manager), &m->identity, m->file.boot_epoch,
                             clock_wall(), why);
}

/* With a new certificate: the old one may have expired. */
static int take_identity(struct member *m, const struct backup *b)
{
    const struct cluster *c = store_the_cluster(b->store);
    struct identity *self = &m->identity;

    self->keys = b->keys;
    self->cert = (struct cert){ .cluster = c->id, .node = b->node, .role = ROLE_MANAGER };
    memcpy(self->cert.identity_key, b->keys.identity_key, CLUSTER_KEY_LEN);
    memcpy(self->cert.static_key, b->keys.static_key, CLUSTER_KEY_LEN);
    self->trust = ca_trust(&(struct trust){ .cluster = c->id }, c->roots.items, c->roots.count);
    self->is_member = true;
    m->file.boot_epoch = b->boot_epoch;
    return cert_sign(c, &self->cert);
}

static int write_store(struct member *m, struct backup *b)
{
    const char *dir = m->cfg.options->state_dir;
    uint8_t fresh[2][TOKEN_SECRET_LEN];
    const struct join_secrets join = { { fresh[0], TOKEN_SECRET_LEN },
                                       { fresh[1], TOKEN_SECRET_LEN } };
    int rc = member_read_data_key(m);

    randombytes_buf(fresh, sizeof(fresh));
    if (rc == 0)
        rc = restore_prepare(b->store, &b->node, m->file.raft_id, &join, m->file.restored_at);
    if (rc == 0)
        rc = manager_write_store(dir, m->data_key, b->store);
    if (rc < 0)
        (void)snprintf(m->error, sizeof(m->error), "cannot write the cluster's state to %s: %s",
                       dir, err_text(rc));
    return rc;
}

void member_restore(struct member *m, struct backup *b, const char *advertise, member_done done,
                    void *owner)
{
    const struct member_address_request addresses = {
        .advertise = advertise,
        .data_port = store_the_cluster(b->store)->data_port,
    };
    int rc;

    if (member_begin(m, done, owner) < 0)
        return;
    randombytes_buf(&m->file.raft_id, sizeof(m->file.raft_id));
    m->file.raft_id |= 1; /* never 0 */
    m->file.restored_at = clock_wall();
    rc = member_set_addresses(m, &addresses);
    if (rc == 0)
        rc = write_store(m, b);
    if (rc == 0)
        rc = take_identity(m, b);
    if (rc == 0)
        rc = member_activate(m);
    if (rc == 0)
        rc = member_start_manager(m, true);
    if (rc < 0)
        member_abandon(m, rc);
}

void restore_on_leading(struct member *m)
{
    char dir[DAEMON_PATH_MAX + 64];
    int rc;

    if (m->state != MEMBER_PENDING || m->file.restored_at == 0 || m->manager == NULL ||
        !manager_is_leader(m->manager))
        return;
    rc = member_save_file(m);
    if (rc == 0)
        rc = identity_save(member_dir(m, "node", dir), &m->identity);
    if (rc < 0) {
        (void)snprintf(m->error, sizeof(m->error), "cannot save this node's identity: %s",
                       err_text(rc));
        member_abandon(m, rc);
        return;
    }
    m->state = MEMBER_ACTIVE;
    log_info("member", "restored cluster %s as node %s", m->identity.cert.cluster.text,
             m->identity.cert.node.text);
    lock_follow(m);
    member_serve(m);
    member_finish(m, 0, "");
}

void restore_call_workers(struct member *m)
{
    const struct manager *manager = member_manager(m);
    struct redirect r = { .leader = m->identity.cert.node,
                          .link_addrs = m->description.link_addrs };
    struct store_iter it;

    if (manager == NULL || clock_wall() - m->file.restored_at > CALL_WORKERS_NS)
        return;
    STORE_EACH (&it, manager_store(manager), OBJECT_NODE, struct node, n) {
        /* Ready nodes have a link to the leader only. Followers pass the others on to it. */
        bool is_missing = manager_is_leader(manager) || n->status.state != NODE_READY;

        if (is_missing && !link_is_up(m->links, &n->id))
            traffic_dispatch_to(m, &n->id,
                                &(struct dispatch){ .kind = DISPATCH_REDIRECT, .redirect = &r });
    }
}
