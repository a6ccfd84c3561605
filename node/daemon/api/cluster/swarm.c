/* node/daemon/api/cluster/swarm.c - Answers the requests below /swarm: becoming and being a member of a cluster. */
#include <stdio.h>
#include <stdlib.h>

#include <sodium.h>

#include "base/err.h"
#include "base/fields/json_builder.h"
#include "base/sys/clock.h"
#include "base/text/endpoint.h"
#include "base/time/time_text.h"
#include "node/daemon/api/cluster/tls_info.h"
#include "node/daemon/api/containers/sent.h"
#include "node/daemon/api/http/messages.h"
#include "node/daemon/api/http/old_client.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/http/shown.h"
#include "node/daemon/api/json/unset.h"
#include "node/shared/identity/ca.h"
#include "node/shared/identity/single_use.h"
#include "node/shared/identity/token.h"
#include "node/shared/identity/unlock_key.h"
#include "overlaynet/address/ip.h"

#define SUBNET_SIZE_DEFAULT  24
#define ADDRESS_POOL_DEFAULT "10.0.0.0/8"

/* Of init, join, leave and unlock: there is nothing in the body but perhaps the node's id. */
static void on_membership(struct request *r, int err, const char *why, bool with_id)
{
    struct api_status st;

    if (request_is_over(r)) {
        request_release(r); /* the daemon is stopping */
        return;
    }
    if (err < 0) {
        reply_error(r, err, why);
    } else if (with_id) {
        request_status(r, &st);
        reply_json(r, MHD_HTTP_OK, json_string(st.node_id.text));
    } else if (!str_is_empty(why)) {
        reply_json(r, MHD_HTTP_OK, json_pack("{s:[s]}", "Warnings", why));
    } else {
        reply_empty(r, MHD_HTTP_OK);
    }
    request_release(r);
}

static void on_init(void *owner, int err, const char *why)
{
    on_membership(owner, err, why, /*with_id=*/true);
}

static void on_done(void *owner, int err, const char *why)
{
    on_membership(owner, err, why, /*with_id=*/false);
}

static void on_unlocked(void *owner, int err, const char *why)
{
    on_membership(owner, err == ERR_UNAUTHENTICATED ? ERR_INVALID : err, why, /*with_id=*/false);
}

/* Refuses to start another membership. */
static bool is_member(struct request *r)
{
    struct api_status st;

    request_status(r, &st);
    if (st.membership == API_INACTIVE)
        return false;
    reply_status(r, MHD_HTTP_SERVICE_UNAVAILABLE,
                 "This node is already part of a swarm. Use \"docker swarm leave\" to leave this "
                 "swarm and join another one.");
    return true;
}

/* "10.0.0.1:2377" to "10.0.0.1": the port is that of the listener. Cuts `addr`. */
static const char *without_port(char *addr)
{
    struct endpoint_text e;

    if (str_is_empty(addr))
        return NULL;
    if (endpoint_split(addr, &e) && !e.has_brackets)
        addr[e.host.len] = '\0';
    return addr;
}

/* Other nodes would send their traffic to themselves, so 0.0.0.0 counts as not given. */
static void drop_unspecified(char **data_addr)
{
    const char *text = *data_addr;
    struct slice host = slice_of_str(str_or_empty(text));
    struct endpoint_text e;
    struct ip_addr addr;

    if (!str_is_empty(text) && ip_parse(host, &addr) < 0 && endpoint_split(text, &e))
        host = e.host;
    if (ip_parse(host, &addr) == 0 && ip_is_unspecified(&addr))
        str_clear(data_addr);
}

void handle_swarm_init(struct request *r)
{
    const struct api_backend *b = &r->api->cfg.backend;
    struct swarm_init msg = { 0 };
    struct admit check = { .err = &r->err };
    int rc;

    if (!request_parse(r, &swarm_init_type, &msg))
        return;
    if (msg.auto_lock)
        msg.spec.encryption.auto_lock = true;
    rc = admit_cluster_spec(&check, &msg.spec);
    if (rc < 0) {
        fields_deinit(&swarm_init_type, &msg);
        reply_error(r, rc, r->err.text);
        return;
    }
    drop_unspecified(&msg.data_addr);
    if (!msg.force_new_cluster && is_member(r)) { /* else the backend recovers the cluster */
        fields_deinit(&swarm_init_type, &msg);
        return;
    }
    request_hold(r);
    b->init(b->ctx,
            &(struct init_params){
                .listen = str_or(msg.listen_addr, NULL),
                .advertise = without_port(msg.advertise_addr),
                .data_addr = str_or(msg.data_addr, NULL),
                .spec = &msg.spec,
                .address_pools = (const char *const *)msg.address_pools.items,
                .address_pool_count = msg.address_pools.count,
                .subnet_size = msg.subnet_size,
                .data_port = msg.data_port,
                .availability = msg.availability,
                .force_new_cluster = msg.force_new_cluster,
            },
            on_init, r);
    fields_deinit(&swarm_init_type, &msg);
}

static bool refuse_without_token(struct request *r, const char *token)
{
    if (str_is_empty(token))
        reply_status(
            r, MHD_HTTP_BAD_REQUEST,
            "JoinToken: a valid join token is necessary; `shoal token` on a manager prints it");
    return str_is_empty(token);
}

void handle_swarm_join(struct request *r)
{
    const struct api_backend *b = &r->api->cfg.backend;
    struct swarm_join msg = { 0 };

    if (!request_parse(r, &swarm_join_type, &msg))
        return;
    drop_unspecified(&msg.data_addr);
    if (refuse_without_token(r, msg.join_token) || is_member(r)) {
        fields_deinit(&swarm_join_type, &msg);
        return;
    }
    request_hold(r);
    b->join(b->ctx,
            &(struct join_params){
                .listen = str_or(msg.listen_addr, NULL),
                .advertise = without_port(msg.advertise_addr),
                .data_addr = str_or(msg.data_addr, NULL),
                .remotes = (const char *const *)msg.remote_addrs.items,
                .remote_count = msg.remote_addrs.count,
                .token = msg.join_token,
                .labels = msg.labels,
                .availability = msg.availability,
            },
            on_done, r);
    fields_deinit(&swarm_join_type, &msg);
}

/* Docker's words, for which scripts look. */
#define LEAVES_AS_MANAGER \
    "You are attempting to leave the swarm on a node that is participating as a manager. "

static bool has_other_manager(const struct api_status *st)
{
    for (size_t i = 0; i < st->remote_count; i++)
        if (!id_equal(&st->remotes[i].node_id, &st->node_id))
            return true;
    return false;
}

void handle_swarm_leave(struct request *r)
{
    const struct api_backend *b = &r->api->cfg.backend;
    bool forced = request_flag(r, "force");
    const char *no = NULL;
    struct api_status st;

    if (request_flag(r, "takeover")) { /* a plain leave would lose the keys that a takeover needs */
        reply_error(r, old_client_refuse(&r->err), r->err.text);
        return;
    }
    request_status(r, &st);
    if (st.membership == API_INACTIVE)
        no = "This node is not part of a swarm";
    else if (st.membership == API_LOCKED && !forced)
        no = "Swarm is encrypted and locked. Unlock it with `docker swarm unlock` first, or leave "
             "with `--force`.";
    else if (st.is_manager && !forced && has_other_manager(&st))
        no = LEAVES_AS_MANAGER
            "The other managers keep the cluster's state. Run `shoal node retire` for this node on "
            "one of them, or `shoal node demote` and then this command again. `--force` leaves at "
            "once.";
    else if (st.is_manager && !forced)
        no = LEAVES_AS_MANAGER
            "Removing the last manager erases all current state of the swarm. To keep it, promote "
            "another node first. Use `--force` to ignore this message.";
    if (no != NULL) {
        reply_status(r, MHD_HTTP_SERVICE_UNAVAILABLE, "%s", no);
        return;
    }
    request_hold(r);
    b->leave(b->ctx, forced ? API_LEAVE_FORCED : API_LEAVE, on_done, r);
}

void handle_swarm_unlock(struct request *r)
{
    const struct api_backend *b = &r->api->cfg.backend;
    struct swarm_unlock msg = { 0 };
    struct api_status st;

    if (!request_parse(r, &swarm_unlock_type, &msg))
        return;
    request_status(r, &st);
    if (st.membership != API_LOCKED || b->unlock == NULL) {
        reply_status(r, MHD_HTTP_CONFLICT, "swarm is not locked");
    } else {
        request_hold(r);
        b->unlock(b->ctx, msg.key, on_unlocked, r);
    }
    fields_deinit(&swarm_unlock_type, &msg);
}

/* --- The cluster object --------------------------------------------------------------------- */

/* A client that read a spec sends the defaults back with it: what was left open stays open. */
static void drop_defaults(struct cluster_spec *spec, const struct cluster_spec *held)
{
    int64_t *history = spec->orchestration.task_history;

    if (held->orchestration.task_history == NULL && history != NULL &&
        *history == TASK_HISTORY_DEFAULT) {
        free(history);
        spec->orchestration.task_history = NULL;
    }
    if (held->ca.node_cert_expiry == 0 && spec->ca.node_cert_expiry == CERT_VALIDITY_NS)
        spec->ca.node_cert_expiry = 0;
}

/* What the spec leaves open is shown as it is understood. */
json_t *swarm_json(const struct request *r, const struct cluster *c)
{
    struct json_builder b = { 0 };

    if (fields_to_json(&cluster_type, c, FIELDS_JSON_PLAIN, &b.root) < 0)
        return NULL;
    if (c->subnet_size == 0)
        json_put_int(&b, "SubnetSize", SUBNET_SIZE_DEFAULT);
    if (c->address_pools.count == 0)
        json_put(&b, "DefaultAddrPool", json_pack("[s]", ADDRESS_POOL_DEFAULT));
    if (c->spec.orchestration.task_history == NULL)
        json_put_int(&b, "Spec.Orchestration.TaskHistoryRetentionLimit", TASK_HISTORY_DEFAULT);
    if (c->spec.ca.node_cert_expiry == 0)
        json_put_int(&b, "Spec.CAConfig.NodeCertExpiry", CERT_VALIDITY_NS);
    json_put(&b, "TLSInfo",
             c->roots.count == 0 ? json_object() : tls_info_json(c->roots.items[0].public_key));
    json_put_bool(&b, "RootRotationInProgress", c->roots.count > 1);
    return request_shown(r, &cluster_type, unset_add(json_built(&b), UNSET_OF_CLUSTER));
}

/* NULL where the secret is missing or not ours to see. While roots rotate a token names the oldest:
 * a joiner follows the signatures from there, and not every manager can be known by the newest. */
static json_t *token_json(const struct cluster *c, const struct bytes *secret)
{
    struct join_token t;
    char text[TOKEN_LEN + 1];
    json_t *json;

    if (c->roots.count == 0 || secret->len != TOKEN_SECRET_LEN)
        return json_string("");
    token_init(&t, c->roots.items[c->roots.count - 1].public_key, secret->ptr);
    token_format(&t, text);
    json = json_string(text);
    sodium_memzero(&t, sizeof(t));
    sodium_memzero(text, sizeof(text));
    return json;
}

void handle_swarm_inspect(struct request *r)
{
    const struct cluster *c = store_the_cluster(request_store(r));
    struct json_builder b = { 0 };

    if (c == NULL) {
        reply_error(r, ERR_UNAVAILABLE, "the cluster is still being created; try again");
        return;
    }
    b.root = swarm_json(r, c);
    b.has_failed = b.root == NULL;
    json_put(&b, "JoinTokens.Worker", token_json(c, &c->join.worker));
    json_put(&b, "JoinTokens.Manager", token_json(c, &c->join.manager));
    reply_json(r, MHD_HTTP_OK, request_shown(r, &shown_swarm_type, json_built(&b)));
}

void handle_swarm_single_use_token(struct request *r)
{
    const struct cluster *c = store_the_cluster(request_store(r));
    const char *role = str_or_empty(request_query(r, "role"));
    bool is_manager = strcmp(role, "manager") == 0;
    uint8_t nonce[SINGLE_USE_NONCE_LEN], lasting[TOKEN_SECRET_LEN], secret[TOKEN_SECRET_LEN];
    struct swarm_token msg = { 0 };
    struct json_builder b = { 0 };
    char expiry[TIME_TEXT_MAX];

    if (!is_manager && strcmp(role, "worker") != 0) {
        reply_error(r, ERR_INVALID, "role: must be worker or manager");
        return;
    }
    if (c == NULL || c->join.manager.len != TOKEN_SECRET_LEN ||
        c->join.worker.len != TOKEN_SECRET_LEN) {
        reply_error(r, ERR_UNAVAILABLE, "the cluster is still being created; try again");
        return;
    }
    if (r->body.len > 0 && !request_parse(r, &swarm_token_type, &msg))
        return;
    if (is_manager || msg.labels.count == 0)
        memcpy(lasting, is_manager ? c->join.manager.ptr : c->join.worker.ptr, sizeof(lasting));
    else
        token_secret_for_labels(c->join.manager.ptr, c->join.worker.ptr, &msg.labels, lasting);
    randombytes_buf(nonce, sizeof(nonce));
    time_format(single_use_make(lasting, nonce, clock_wall(), secret), expiry);
    json_put(&b, "Token", token_json(c, &(struct bytes){ .ptr = secret, .len = sizeof(secret) }));
    json_put_text(&b, "ExpiresAt", expiry);
    if (msg.labels.count > 0)
        json_put(&b, "LastingToken",
                 token_json(c, &(struct bytes){ .ptr = lasting, .len = sizeof(lasting) }));
    sodium_memzero(secret, sizeof(secret));
    sodium_memzero(lasting, sizeof(lasting));
    fields_deinit(&swarm_token_type, &msg);
    reply_json(r, MHD_HTTP_OK, json_built(&b));
}

/* --- Updates: settings, secrets and the root CA key, in any combination */

struct secrets {
    uint8_t worker[TOKEN_SECRET_LEN], manager[TOKEN_SECRET_LEN], key[UNLOCK_KEY_LEN];
};

/* `fresh` must outlive the change. */
static void set_rotations(const struct request *r, struct secrets *fresh,
                          struct cluster_change *change)
{
    randombytes_buf(fresh, sizeof(*fresh));
    if (request_flag(r, "rotateWorkerToken"))
        change->worker_token = slice_of(fresh->worker, sizeof(fresh->worker));
    if (request_flag(r, "rotateManagerToken"))
        change->manager_token = slice_of(fresh->manager, sizeof(fresh->manager));
}

/* Each time that autolock is turned on, the cluster gets a new key. */
static int set_unlock_key(struct request *r, const struct cluster *c, struct secrets *fresh,
                          struct cluster_change *change)
{
    bool is_locked = change->spec->encryption.auto_lock;
    bool rotates = request_flag(r, "rotateManagerUnlockKey");
    const char *shown = request_header(r, "X-Unlock-Key");

    if (shown != NULL && unlock_key_parse(shown, fresh->key) < 0)
        return errmsg_set(&r->err, ERR_INVALID,
                          "X-Unlock-Key: must be a key from GET /swarm/unlockkey?next=1");
    if (rotates && !is_locked)
        return errmsg_set(&r->err, ERR_INVALID, "cannot rotate because autolock is not turned on");
    if (rotates || (is_locked && !c->spec.encryption.auto_lock))
        change->unlock_key = slice_of(fresh->key, sizeof(fresh->key));
    return 0;
}

static int make_root(const struct cluster *c, struct ca_root *out)
{
    uint8_t seed[CLUSTER_KEY_LEN];
    int rc;

    if (c->roots.count == 0)
        return ERR_UNAVAILABLE;
    randombytes_buf(seed, sizeof(seed));
    rc = ca_succeed(&c->roots.items[0], &c->id, seed, out);
    sodium_memzero(seed, sizeof(seed));
    return rc;
}

/* Docker's clients ask for a new root by counting ForceRotate up. */
static int change_cluster(struct request *r, struct admit *a, const struct cluster *c,
                          uint64_t version, const struct cluster_spec *spec)
{
    struct cluster_change change = { .spec = spec,
                                     .has_labels = json_is_object(sent_field(r->json, "Labels")) };
    struct ca_root root = { 0 };
    struct secrets fresh;
    int rc;

    set_rotations(r, &fresh, &change);
    rc = set_unlock_key(r, c, &fresh, &change);
    if (rc == 0 && spec->ca.force_rotate != 0 && spec->ca.force_rotate != c->spec.ca.force_rotate) {
        rc = make_root(c, &root);
        change.root = &root;
    }
    if (rc == 0)
        rc = admit_cluster_change(a, version, &change);
    fields_deinit(&ca_root_type, &root);
    sodium_memzero(&fresh, sizeof(fresh));
    return rc;
}

static int change_key_period(struct request *r, struct admit *a, uint64_t version, const char *text)
{
    int64_t ns;

    if (duration_parse(slice_of_str(text), &ns) == 0 && ns >= 0)
        return admit_gossip_key_period(a, version, ns);
    (void)snprintf(r->err.text, sizeof(r->err.text),
                   "gossipKeyPeriod=%.32s: must be a length of time, such as 12h", text);
    return ERR_INVALID;
}

void handle_swarm_update(struct request *r)
{
    const struct cluster *c = store_the_cluster(request_store(r));
    const char *period = request_query(r, "gossipKeyPeriod");
    struct cluster_spec spec = { 0 };
    struct admit a = { 0 };
    uint64_t version;
    int rc;

    if (!request_version(r, &version) || !request_parse(r, &cluster_spec_type, &spec))
        return;
    request_admit(r, &a);
    if (c == NULL) {
        rc = ERR_UNAVAILABLE;
    } else if (period != NULL) {
        rc = change_key_period(r, &a, version, period);
    } else {
        drop_defaults(&spec, &c->spec);
        rc = change_cluster(r, &a, c, version, &spec);
    }
    fields_deinit(&cluster_spec_type, &spec);
    request_commit(r, rc, MHD_HTTP_OK, NULL);
}

/* A client shows it before it makes the change, so that no crash leaves a key that was never seen. */
static void reply_next_unlock_key(struct request *r)
{
    uint8_t key[UNLOCK_KEY_LEN];
    char text[UNLOCK_KEY_TEXT_LEN];

    randombytes_buf(key, sizeof(key));
    unlock_key_format(key, text);
    reply_json(r, MHD_HTTP_OK, json_pack("{s:s}", "Next", text));
    sodium_memzero(key, sizeof(key));
    sodium_memzero(text, sizeof(text));
}

void handle_swarm_unlock_key(struct request *r)
{
    const struct cluster *c = store_the_cluster(request_store(r));
    char text[UNLOCK_KEY_TEXT_LEN] = "";

    if (request_flag(r, "next")) {
        reply_next_unlock_key(r);
        return;
    }
    if (c != NULL && c->spec.encryption.auto_lock && c->unlock_key.len == UNLOCK_KEY_LEN)
        unlock_key_format(c->unlock_key.ptr, text);
    reply_json(r, MHD_HTTP_OK, json_pack("{s:s}", "UnlockKey", text));
    sodium_memzero(text, sizeof(text));
}
