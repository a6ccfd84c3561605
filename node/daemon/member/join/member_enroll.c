/* node/daemon/member/join/member_enroll.c - Decides on a manager whether a new node may join or a known one
 * gets a new certificate, and signs the certificate. */
#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/log.h"
#include "base/sys/clock.h"
#include "node/daemon/member/member_impl.h"
#include "node/shared/identity/ca.h"
#include "node/shared/identity/single_use.h"

#define DOUBTED_MAX 64 /* strangers who hang up leave their requests behind */
#define WRONG_TOKEN                                                                             \
    "a valid join token is necessary, and this one is not valid any more: get the current one " \
    "with `shoal token` on a manager"
#define WRONG_LABELS                                                                              \
    "this join token is not valid for these labels: `shoal token worker --label KEY=VALUE` on a " \
    "manager prints a command with a token that is"

int cert_sign(const struct cluster *cluster, struct cert *cert)
{
    const struct ca_root *root = cluster->roots.count == 0 ? NULL : &cluster->roots.items[0];
    wall_ns validity = cluster->spec.ca.node_cert_expiry;
    struct ca ca;
    int rc;

    if (root == NULL || root->secret_key.len < CLUSTER_KEY_LEN)
        return ERR_UNAVAILABLE;
    ca_init(&ca, root->secret_key.ptr);
    rc = ca_issue_valid(&ca, cert, clock_wall(), validity == 0 ? CERT_VALIDITY_NS : validity);
    ca_deinit(&ca);
    return rc;
}

/* Lives until the request is answered. */
struct enrolment {
    struct member *member;
    struct enrolment *next;         /* that shares a read with it */
    struct link_enrollment request; /* without address, certificate and labels */
    struct node_spec wish;          /* has the request's labels */
    struct enroll_grant grant;
    uint8_t description[]; /* of the request */
};

/* A node that has joined needs the addresses of managers. This one counts even while it is being
 * demoted: the others may not have started yet. */
static void list_managers(const struct member *m, struct enroll_grant *grant)
{
    struct store_iter it;

    STORE_EACH (&it, manager_store(member_manager(m)), OBJECT_NODE, struct node, n) {
        struct enroll_manager *out = &grant->managers[grant->manager_count];
        bool manages = n->spec.role == ROLE_MANAGER || id_equal(&n->id, &m->identity.cert.node);

        if (!manages || n->description.link_addrs.count == 0 ||
            grant->manager_count == ENROLL_MANAGERS_MAX)
            continue;
        out->node = n->id;
        (void)snprintf(out->address, sizeof(out->address), "%s",
                       n->description.link_addrs.items[0]);
        grant->manager_count++;
    }
}

static void begin_grant(struct enrolment *e)
{
    const struct member *m = e->member;
    const struct cluster *cluster = store_the_cluster(manager_store(member_manager(m)));

    e->grant.trust = ca_trust(&m->identity.trust, cluster->roots.items, cluster->roots.count);
    e->grant.cert.cluster = m->identity.cert.cluster;
    e->grant.data_port = cluster->data_port;
    memcpy(e->grant.cert.identity_key, e->request.identity_key, CLUSTER_KEY_LEN);
    memcpy(e->grant.cert.static_key, e->request.static_key, CLUSTER_KEY_LEN);
    list_managers(m, &e->grant);
}

static void grant_or_refuse(struct enrolment *e, int err, const char *why)
{
    int rc;

    if (err < 0) {
        link_enrollment_refuse(e->member->links, e->request.ticket, err, why);
    } else {
        rc = link_enrollment_grant(e->member->links, e->request.ticket, &e->grant);
        if (rc < 0)
            log_warn("enroll", "cannot send a certificate: %s", err_text(rc));
    }
    sodium_memzero(e->request.secret, sizeof(e->request.secret));
    fields_deinit(&node_spec_type, &e->wish);
    free(e);
}

/* The root may have changed since the request: then the certificate is signed again. */
static int sign_again(struct enrolment *e)
{
    const struct manager *manager = member_manager(e->member);
    const struct cluster *c = manager == NULL ? NULL : store_the_cluster(manager_store(manager));

    if (c == NULL || c->roots.count == 0 ||
        memcmp(c->roots.items[0].public_key, e->grant.cert.issuer, CLUSTER_KEY_LEN) == 0)
        return 0;
    e->grant.trust = ca_trust(&e->member->identity.trust, c->roots.items, c->roots.count);
    return cert_sign(c, &e->grant.cert);
}

static void on_joined(void *owner, int err, const struct errmsg *why)
{
    struct enrolment *e = owner;

    if (err == 0)
        err = sign_again(e);
    else if (err == ERR_UNKNOWN_OUTCOME || err == ERR_UNAVAILABLE || err == ERR_EXISTS)
        err = ENROLL_TRY_AGAIN;
    grant_or_refuse(e, err, why->text[0] != '\0' ? why->text : err_text(err));
}

/* What a token lets a node become. */
struct entitlement {
    enum node_role role;
    bool is_single_use;
};

static int check_secret(const struct bytes *lasting, const uint8_t secret[TOKEN_SECRET_LEN],
                        bool *is_single_use)
{
    if (lasting->len != TOKEN_SECRET_LEN)
        return ERR_UNAUTHENTICATED;
    *is_single_use = !token_secret_equal(secret, lasting->ptr);
    return *is_single_use ? single_use_check(lasting->ptr, secret, clock_wall()) : 0;
}

/*   ERR_UNAUTHENTICATED, ERR_EXPIRED */
static int entitlement_of(const struct cluster *cluster, const struct enrolment *e,
                          struct entitlement *out)
{
    const struct bytes *manager = &cluster->join.manager, *worker = &cluster->join.worker;
    uint8_t labelled[TOKEN_SECRET_LEN];
    int rc = check_secret(manager, e->request.secret, &out->is_single_use);

    out->role = rc == ERR_UNAUTHENTICATED ? ROLE_WORKER : ROLE_MANAGER;
    if (out->role == ROLE_MANAGER)
        return rc;
    if (e->wish.labels.count == 0)
        return check_secret(worker, e->request.secret, &out->is_single_use);
    if (manager->len != TOKEN_SECRET_LEN || worker->len != TOKEN_SECRET_LEN)
        return ERR_UNAUTHENTICATED;
    token_secret_for_labels(manager->ptr, worker->ptr, &e->wish.labels, labelled);
    rc = check_secret(&(struct bytes){ .ptr = labelled, .len = sizeof(labelled) },
                      e->request.secret, &out->is_single_use);
    sodium_memzero(labelled, sizeof(labelled));
    return rc;
}

static int make_node(const struct link_enrollment *request, struct entitlement to, struct node *out)
{
    uint8_t bits[ID_RANDOM_LEN];
    struct errmsg err;
    int rc = fields_decode(&node_description_type, request->description, &out->description, &err);

    if (rc < 0)
        return rc;
    /* From its key, so that a repeated request cannot add a second node. Cannot fail. */
    (void)crypto_generichash(bits, sizeof(bits), request->identity_key, CLUSTER_KEY_LEN, NULL, 0);
    out->id = to.is_single_use ? single_use_node(request->secret) : id_from_random(bits);
    out->spec.role = to.role;
    out->spec.availability = (enum availability)request->availability;
    out->role = to.role;
    out->status.state = NODE_UNKNOWN;
    memcpy(out->identity_key, request->identity_key, CLUSTER_KEY_LEN);
    memcpy(out->static_key, request->static_key, CLUSTER_KEY_LEN);
    return 0;
}

static int refuse_clone(const struct node *known, struct errmsg *why)
{
    return errmsg_set(why, ERR_CONFLICT,
                      "node %s has the same keys as this machine, which may be a clone; run the "
                      "command again to join with new keys",
                      known->id.text);
}

/* A node that did not get its answer asks again, with the same request. */
static int check_repeated(const struct node *known, const struct node *asking, struct errmsg *why)
{
    const struct str_list *a = &known->description.link_addrs, *b = &asking->description.link_addrs;

    if (known->spec.role == asking->spec.role && a->count > 0 && b->count > 0 &&
        strcmp(a->items[0], b->items[0]) == 0)
        return 0;
    return refuse_clone(known, why);
}

/* Before version 0.16.0, a node joined with the keys of its first start. */
static int check_own_keys(const struct store *s, const struct node *asking, struct errmsg *why)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (!id_equal(&n->id, &asking->id) &&
            memcmp(n->static_key, asking->static_key, CLUSTER_KEY_LEN) == 0)
            return refuse_clone(n, why);
    return 0;
}

/* The id comes from the token. Only the node that has used it may ask again. */
static int check_unused(const struct store *s, const struct node *asking, struct errmsg *why)
{
    const struct node *known = store_node(s, &asking->id);

    if (known == NULL ? store_removal(s, &asking->id) == NULL
                      : memcmp(known->identity_key, asking->identity_key, CLUSTER_KEY_LEN) == 0)
        return 0;
    return errmsg_set(why, ERR_UNAUTHENTICATED,
                      "this join token admits one node, and node %s has used it: get a new token",
                      asking->id.text);
}

static int prepare_join(struct member *m, const struct link_enrollment *request,
                        struct enrolment *e, struct transaction *t, struct errmsg *why)
{
    const struct cluster *cluster = store_the_cluster(manager_store(member_manager(m)));
    struct node node = { 0 };
    struct entitlement to = { 0 };
    struct admit admit;
    int rc;

    rc = entitlement_of(cluster, e, &to);
    if (rc == ERR_EXPIRED)
        return errmsg_set(why, ERR_UNAUTHENTICATED,
                          "this join token has expired after %d minutes: get a new token",
                          SINGLE_USE_MINUTES);
    if (rc < 0)
        return errmsg_set(why, rc, "%s", e->wish.labels.count > 0 ? WRONG_LABELS : WRONG_TOKEN);
    if (request->availability > AVAILABILITY_DRAIN)
        return errmsg_set(why, ERR_INVALID, "availability: must be active, pause or drain");
    rc = make_node(request, to, &node);
    for (size_t i = 0; rc == 0 && i < e->wish.labels.count; i++)
        rc = str_map_set(&node.spec.labels, e->wish.labels.items[i].key,
                         str_or_empty(e->wish.labels.items[i].value));
    if (rc == 0 && to.is_single_use)
        rc = check_unused(manager_store(member_manager(m)), &node, why);
    if (rc == 0)
        rc = check_own_keys(manager_store(member_manager(m)), &node, why);
    if (rc == 0) {
        begin_grant(e);
        e->grant.cert.node = node.id;
        e->grant.cert.role = to.role;
        e->grant.availability = request->availability;
        e->grant.has_labels = e->wish.labels.count > 0;
        rc = cert_sign(cluster, &e->grant.cert);
        memcpy(node.description.issuer, e->grant.cert.issuer, CLUSTER_KEY_LEN);
    }
    manager_admit(member_manager(m), &admit, t, why);
    if (rc == 0 && store_node(admit.store, &node.id) != NULL)
        rc = check_repeated(store_node(admit.store, &node.id), &node, why);
    else if (rc == 0)
        rc = admit_node_join(&admit, &node);
    fields_deinit(&node_type, &node);
    return rc;
}

static void join(struct member *m, const struct link_enrollment *request, struct enrolment *e)
{
    struct transaction t = { 0 };
    struct errmsg why = { "" };
    int rc = prepare_join(m, request, e, &t, &why);

    if (rc < 0 || t.changes.count == 0) {
        fields_deinit(&transaction_type, &t);
        grant_or_refuse(e, rc, why.text[0] != '\0' ? why.text : err_text(rc));
        return;
    }
    manager_propose(member_manager(m), &t, on_joined, e);
}

/* Without the read, a manager that is behind would accept a token that was rotated, and refuse its
 * successor. */
static void on_up_to_date(void *owner, int err, const struct errmsg *why)
{
    struct enrolment *e = owner;

    if (member_manager(e->member) == NULL)
        grant_or_refuse(e, ENROLL_TRY_AGAIN, "this manager is stopping");
    else if (err < 0)
        grant_or_refuse(e, ENROLL_TRY_AGAIN, why->text);
    else
        join(e->member, &e->request, e);
}

static void renew(struct member *m, const struct link_enrollment *request, struct enrolment *e)
{
    const struct store *s = manager_store(member_manager(m));
    const struct node *n = store_node(s, &request->cert->node);
    int rc;

    if (n == NULL || store_removal(s, &request->cert->node) != NULL) {
        grant_or_refuse(e, ERR_REMOVED, "this node was removed from the cluster");
        return;
    }
    if (memcmp(n->identity_key, request->identity_key, CLUSTER_KEY_LEN) != 0) {
        grant_or_refuse(e, ERR_UNAUTHENTICATED, "this node's key is not the one it joined with");
        return;
    }
    begin_grant(e);
    e->grant.cert.node = n->id;
    e->grant.cert.role = n->spec.role;
    rc = cert_sign(store_the_cluster(s), &e->grant.cert);
    grant_or_refuse(e, rc, err_text(rc));
}

static void answer_all(struct enrolment *e, int err, const struct errmsg *why)
{
    for (struct enrolment *next; e != NULL; e = next) {
        next = e->next;
        on_up_to_date(e, err, why);
    }
}

static struct enrolment *take_doubted(struct member *m)
{
    struct enrolment *first = m->doubted.waiting;

    m->doubted.waiting = NULL;
    m->doubted.count = 0;
    return first;
}

static void on_shared_read(void *owner, int err, const struct errmsg *why)
{
    struct member *m = ((struct enrolment *)owner)->member;

    answer_all(owner, err, why);
    if (err < 0 || member_manager(m) == NULL)
        answer_all(take_doubted(m), err, why);
    m->doubted.is_reading = m->doubted.waiting != NULL;
    if (m->doubted.is_reading)
        manager_read(member_manager(m), on_shared_read, take_doubted(m));
}

/* A token that looks wrong may be newer than this manager's store. Such requests share one read at a
 * time; a read for each would let strangers fill Raft's queue. */
static void read_for_join(struct member *m, struct enrolment *e)
{
    const struct cluster *cluster = store_the_cluster(manager_store(member_manager(m)));
    struct entitlement to;

    if (entitlement_of(cluster, e, &to) == 0) {
        manager_read(member_manager(m), on_up_to_date, e);
    } else if (!m->doubted.is_reading) {
        m->doubted.is_reading = true;
        manager_read(member_manager(m), on_shared_read, e);
    } else if (m->doubted.count < DOUBTED_MAX) {
        e->next = m->doubted.waiting;
        m->doubted.waiting = e;
        m->doubted.count++;
    } else {
        grant_or_refuse(e, ENROLL_TRY_AGAIN, "too many joins are waiting");
    }
}

void enroll_on_request(void *ctx, const struct link_enrollment *request)
{
    struct member *m = ctx;
    struct enrolment *e;

    if (member_manager(m) == NULL || store_the_cluster(manager_store(member_manager(m))) == NULL) {
        link_enrollment_refuse(m->links, request->ticket, ERR_UNAVAILABLE,
                               "this node is not a manager; use a manager's address");
        return;
    }
    e = calloc(1, sizeof(*e) + request->description.len);
    if (e == NULL) {
        link_enrollment_refuse(m->links, request->ticket, -ENOMEM, "out of memory");
        return;
    }
    e->member = m;
    e->request = *request;
    e->request.address = NULL;
    e->request.cert = NULL;
    e->request.description.ptr = e->description;
    if (request->description.len > 0)
        memcpy(e->description, request->description.ptr, request->description.len);
    e->request.labels = (struct slice){ 0 };
    if (request->labels.len > 0 &&
        fields_decode(&node_spec_type, request->labels, &e->wish, NULL) < 0)
        grant_or_refuse(e, ERR_INVALID, "the node's labels are not valid");
    else if (request->kind == ENROLL_JOIN)
        read_for_join(m, e);
    else
        renew(m, request, e);
}
