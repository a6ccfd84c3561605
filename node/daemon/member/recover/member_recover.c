/* Makes a working cluster of this manager alone, after a majority of the managers was lost for good.
 *
 *     member_recover -> while a quorum works, it demotes the other managers, one by one
 *                    -> the manager is closed, and opened again as Raft's only member -> it leads
 *                    -> the remaining managers become workers -> committed: done
 *
 * Only Raft can tell a manager that it is removed. Managers that still had a quorum without this one
 * would never hear it, and elect a leader of their own. Hence the first step.
 *
 * All objects stay. From the second step on, the file of this node notes the recovery, so that the next
 * start continues it. The settings of the request, such as autolock, are committed with the last step. They
 * are not in that file: a request that a restart interrupts has failed, and is sent again. */
#include <errno.h>
#include <sodium.h>
#include <string.h>

#include "base/err.h"
#include "base/log.h"
#include "node/daemon/member/member_impl.h"
#include "node/manager/plan/nodes.h"
#include "node/shared/object/volume_mirror.h"

#define STEP_MS   50
#define DEMOTE_NS (15 * NS_PER_S) /* for all of the others; then the recovery goes on without */

/* Where the other managers were is forgotten, and this node may have moved too. An address to listen on
 * and one for container traffic apply from the next start. */
static int take_addresses(struct member *m, const struct recovery_request *r)
{
    struct node_description old = m->description;
    int rc = 0;

    if (!str_is_empty(r->listen))
        rc = str_set(&m->file.listen, r->listen);
    if (rc == 0 && !str_is_empty(r->data_addr))
        rc = str_set(&m->file.data_addr, r->data_addr);
    if (rc < 0 || str_is_empty(r->advertise))
        return rc;
    m->file.is_chosen = false;
    rc = str_set(&m->file.advertise_as, r->advertise);
    if (rc == 0)
        rc = member_resolve_addresses(m);
    if (rc == 0)
        rc = member_describe(m, &m->description);
    if (rc < 0) {
        m->description = old;
        return rc;
    }
    memcpy(m->description.issuer, old.issuer, sizeof(old.issuer));
    m->description.gossip_key = old.gossip_key;
    m->description.gossip_key_newest = old.gossip_key_newest;
    m->description.volumes = old.volumes; /* a new list would lack sizes and removals */
    old.volumes = (struct node_volumes){ 0 };
    fields_deinit(&node_description_type, &old);
    (void)problems_describe(m); /* reported in any case */
    traffic_describe(m);
    return 0;
}

static void forget_request(struct recovery_request *r)
{
    str_clear(&r->listen);
    str_clear(&r->advertise);
    str_clear(&r->data_addr);
    r->is_demoting = false;
}

static void go_alone(struct member *m)
{
    int rc = take_addresses(m, &m->recovery);

    forget_request(&m->recovery);
    m->file.recovers = true;
    if (rc == 0)
        rc = member_save_file(m);
    if (rc < 0) {
        m->file.recovers = false;
        member_finish(m, rc, "cannot record the start of the recovery on this manager's disk");
        return;
    }
    log_warn("member", "recovering the cluster from this manager alone");
    member_stop_manager(m); /* member_parts.c opens it again */
}

/* --- While a quorum works */

/* One that is out of reach goes first, because its demotion may need the votes of the others. */
static const struct node *next_to_demote(const struct member *m)
{
    const struct node *found = NULL;
    struct store_iter it;

    STORE_EACH (&it, manager_store(m->manager), OBJECT_NODE, struct node, n)
        if (n->spec.role == ROLE_MANAGER && !id_equal(&n->id, &m->identity.cert.node) &&
            (found == NULL || node_is_down(n) ||
             manager_reachability(m->manager, &n->id) != REACHABILITY_REACHABLE))
            found = n;
    return found;
}

static void on_step(uv_timer_t *timer);

static void on_answer(void *owner, int err, UNUSED const struct errmsg *why)
{
    struct member *m = owner;

    if (err == ERR_UNAVAILABLE) /* there is no leader */
        m->recovery.deadline = 0;
    if (m->recovery.is_demoting)
        (void)uv_timer_start(&m->recovery.timer, on_step, STEP_MS, 0); /* an open handle */
}

static void on_step(uv_timer_t *timer)
{
    struct member *m = timer->data;
    const struct node *next;

    if (member_manager(m) == NULL) {
        recover_close(m);
        member_finish(m, ERR_FORBIDDEN,
                      "This node was demoted, and the cluster works without it. Recover the "
                      "cluster on one of its managers.");
        return;
    }
    next = next_to_demote(m);
    if (uv_hrtime() >= m->recovery.deadline ||
        (next == NULL && manager_voter_count(m->manager) == 1))
        go_alone(m);
    else if (next != NULL)
        role_demote(m, &next->id, on_answer);
    else
        manager_read(m->manager, on_answer, m); /* Raft has yet to remove them */
}

void recover_close(struct member *m)
{
    forget_request(&m->recovery);
    (void)uv_timer_stop(&m->recovery.timer); /* cannot fail for an open handle */
}

void member_recover(struct member *m, const struct init_params *init, member_done done, void *owner)
{
    struct recovery_request *r = &m->recovery;

    if (m->manager == NULL || m->closing_manager) {
        done(owner, ERR_FORBIDDEN,
             "This node is a worker and has no copy of the cluster's state. Recover the cluster on "
             "a node that was a manager.");
        return;
    }
    if (m->done != NULL || m->file.recovers) {
        done(owner, ERR_EXISTS, "This manager is being recovered already.");
        return;
    }
    fields_deinit(&cluster_spec_type, &r->spec);
    if ((init->spec != NULL && fields_copy(&cluster_spec_type, init->spec, &r->spec) < 0) ||
        str_set(&r->listen, init->listen) < 0 || str_set(&r->advertise, init->advertise) < 0 ||
        str_set(&r->data_addr, init->data_addr) < 0) {
        forget_request(r);
        done(owner, -ENOMEM, "out of memory");
        return;
    }
    m->done = done;
    m->done_owner = owner;
    r->is_demoting = true;
    r->deadline = mono_after(uv_hrtime(), DEMOTE_NS);
    manager_read(m->manager, on_answer, m);
}

/* --- As the only member of Raft */

static void on_recovered(void *owner, int err, const struct errmsg *why)
{
    struct member *m = owner;

    if (err == ERR_STALE) { /* a node reported meanwhile */
        recover_on_leading(m);
        return;
    }
    if (err == 0) {
        m->file.recovers = false;
        m->file.lock_index = 0; /* The recovered log may have lost that entry. */
        err = member_save_file(m);
        fields_deinit(&cluster_spec_type, &m->recovery.spec);
        lock_follow(m); /* The keys are locked before the user is told so. */
    }
    if (err < 0)
        log_error("member", "the recovery is not complete: %s",
                  why->text[0] != '\0' ? why->text : err_text(err));
    else
        log_info("member", "recovered: this manager is the only one");
    if (m->state == MEMBER_ACTIVE) /* else the request that waits is a leave */
        member_finish(m, err, why->text);
}

/* Former managers that come back are workers. */
static int demote_others(struct member *m, struct transaction *t)
{
    struct store_iter it;
    int rc = 0;

    STORE_EACH (&it, manager_store(m->manager), OBJECT_NODE, struct node, n) {
        struct node copy;

        if (rc < 0 || n->spec.role != ROLE_MANAGER || id_equal(&n->id, &m->identity.cert.node))
            continue;
        rc = fields_copy(&node_type, n, &copy);
        if (rc < 0)
            continue;
        copy.spec.role = ROLE_WORKER;
        rc = transaction_update(t, OBJECT_NODE, node_object(&copy));
        fields_deinit(&node_type, &copy);
    }
    return rc;
}

/* Makes the managers wait for the nodes to confirm which copies of each mirrored volume are in
 * sync. The stored information may be outdated, because this manager may have missed the last
 * changes before the recovery. */
static int doubt_mirrors(struct member *m, struct transaction *t)
{
    struct store_iter it;
    int rc = 0;

    STORE_EACH (&it, manager_store(m->manager), OBJECT_VOLUME, struct volume, v) {
        struct volume changed = *v; /* borrows */
        struct volume_mirror mirror;

        if (rc < 0 || !volume_is_mirrored(v))
            continue;
        mirror = *v->mirror;
        mirror_doubt(&mirror);
        changed.mirror = &mirror;
        rc = transaction_update(t, OBJECT_VOLUME, volume_object(&changed));
    }
    return rc;
}

/* A request cannot tell "no autolock" from "not named", so a recovery never turns it off. It also makes no
 * new root CA key. */
static int apply_settings(struct member *m, struct transaction *t, struct errmsg *why)
{
    const struct cluster *c = store_the_cluster(manager_store(m->manager));
    struct cluster_spec spec = m->recovery.spec; /* borrows */
    struct cluster_change change = { .spec = &spec };
    uint8_t key[UNLOCK_KEY_LEN];
    struct admit admit;
    int rc;

    if (c == NULL || fields_is_zero(&cluster_spec_type, &spec))
        return 0;
    randombytes_buf(key, sizeof(key));
    if (c->spec.encryption.auto_lock)
        spec.encryption.auto_lock = true;
    else if (spec.encryption.auto_lock)
        change.unlock_key = slice_of(key, sizeof(key));
    spec.ca.force_rotate = 0;
    manager_admit(m->manager, &admit, t, why);
    rc = admit_cluster_change(&admit, c->version.index, &change);
    if (rc < 0 &&
        rc != -ENOMEM) { /* The version of a lost manager must not prevent the recovery. */
        log_warn("member",
                 "the recovery keeps the previous Raft and heartbeat settings, because the new "
                 "ones were refused: %s",
                 why->text);
        why->text[0] = '\0';
        spec.raft = (struct raft_spec){ 0 };
        spec.dispatcher = (struct dispatcher_spec){ 0 };
        rc = admit_cluster_change(&admit, c->version.index, &change);
    }
    sodium_memzero(key, sizeof(key));
    return rc;
}

void recover_on_leading(struct member *m)
{
    struct transaction t = { 0 };
    struct errmsg why = { "" };
    int rc;

    if (!m->file.recovers || m->manager == NULL || !manager_is_leader(m->manager))
        return;
    rc = apply_settings(m, &t, &why);
    if (rc == 0)
        rc = demote_others(m, &t);
    if (rc == 0)
        rc = doubt_mirrors(m, &t);
    if (rc < 0 || t.changes.count == 0) {
        fields_deinit(&transaction_type, &t);
        on_recovered(m, rc, &why);
        return;
    }
    manager_propose(m->manager, &t, on_recovered, m);
}
