/* This file admits requests about the cluster: its settings, its root CA keys and its tokens. */
#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/release.h"
#include "node/manager/admission/impl.h"
#include "node/manager/keys/gossip_key.h"
#include "node/shared/identity/backup_key.h"
#include "node/shared/object/labels.h"
#include "overlaynet/address/ip.h"

#define HEARTBEAT_PERIOD_MAX_NS (INT64_C(8) * 3600 * 1000000000)

/* --- Creation */

static int create_ingress(struct admit *a)
{
    struct network n = { .id = admit_fresh_id(a), .encrypted = true };
    struct ipam_options *ipam;
    int rc = str_set(&n.spec.name, "ingress");

    n.spec.ingress = true;
    n.spec.enable_ipv6 = true; /* published ports answer at the hosts' addresses of both families */
    if (rc == 0)
        rc = str_set(&n.spec.driver, "overlay");
    if (rc == 0)
        rc = str_set(&n.spec.scope, "swarm");
    ipam = calloc(1, sizeof(*ipam));
    n.spec.ipam = ipam;
    if (rc == 0 && (ipam == NULL || str_set(&ipam->driver, "default") < 0))
        rc = -ENOMEM;
    if (rc == 0)
        rc = transaction_create(a->out, OBJECT_NETWORK, network_object(&n));
    fields_deinit(&network_type, &n);
    return rc;
}

int admit_cluster_init(struct admit *a, const struct cluster *cluster, const struct node *first)
{
    struct release_name release = release_name(release_current());
    struct cluster new = *cluster; /* both borrow */
    struct node node = *first;
    int rc;

    if (store_the_cluster(a->store) != NULL)
        return refuse(a, ERR_EXISTS, "the cluster is already initialised");
    for (size_t i = 0; i < cluster->address_pools.count; i++) {
        struct ip_prefix prefix;

        if (ip_prefix_parse(slice_of_str(cluster->address_pools.items[i]), &prefix) < 0)
            return refuse(a, ERR_INVALID,
                          "address pool %.60s: must be a network such as 10.0.0.0/8",
                          cluster->address_pools.items[i]);
    }
    node.spec_since = 1; /* it is new */
    new.oldest_release = release.text;
    rc = transaction_create(a->out, OBJECT_CLUSTER, cluster_object(&new));
    if (rc == 0)
        rc = transaction_create(a->out, OBJECT_NODE, node_object(&node));
    return rc < 0 ? rc : create_ingress(a);
}

/* --- Settings */

static int edit_cluster(struct admit *a, struct cluster *copy)
{
    const struct cluster *c = store_the_cluster(a->store);

    if (c == NULL)
        return refuse(a, ERR_UNAVAILABLE, "the cluster is not initialised yet");
    return fields_copy(&cluster_type, c, copy);
}

static int check_heartbeat(struct admit *a, int64_t period)
{
    if (period > HEARTBEAT_PERIOD_MAX_NS)
        return refuse(a, ERR_INVALID,
                      "the time until a node counts as down may be 24h at most, which is a "
                      "heartbeat period of 8h");
    return 0;
}

int admit_cluster_spec(struct admit *a, const struct cluster_spec *spec)
{
    if (!str_is_empty(spec->name) && strcmp(spec->name, "default") != 0)
        return refuse(a, ERR_INVALID, "swarm spec must be named \"default\"");
    if (spec->ca.node_cert_expiry != 0 && spec->ca.node_cert_expiry < ADMIT_CERT_EXPIRY_MIN_NS)
        return refuse(a, ERR_INVALID, "minimum certificate expiry time is 1h0m0s");
    if (labels_check(&spec->labels, LABEL_ON_CLUSTER, a->err) < 0 ||
        rebalance_check_window(&spec->labels, a->err) < 0)
        return ERR_INVALID;
    return check_heartbeat(a, spec->dispatcher.heartbeat_period);
}

/* The backup key must outlive the root that it may be derived from.  -ENOMEM */
static int store_backup_key(struct cluster *c)
{
    uint8_t key[BACKUP_KEY_LEN];
    int rc = backup_key_of(c, key) < 0 ? 0 : bytes_set(&c->backup_key, slice_of(key, sizeof(key)));

    sodium_memzero(key, sizeof(key));
    return rc;
}

/* A root that nodes would reject is refused here. */
static int add_root(struct admit *a, struct cluster *c, const struct ca_root *root)
{
    struct ca_root copy;

    if (c->roots.count >= CLUSTER_ROOTS_MAX)
        return refuse(a, ERR_UNAVAILABLE,
                      "%zu root CA rotations are in progress; `shoal ca` lists the nodes still "
                      "pending. Bring them back or remove them",
                      c->roots.count - 1);
    if (c->roots.count == 0 || root->cross_signature.len == 0)
        return refuse(a, ERR_INVALID, "the new root CA key is not signed by the previous one");
    if (store_backup_key(c) < 0 || LIST_ADD(&c->roots) == NULL ||
        fields_copy(&ca_root_type, root, &copy) < 0)
        return -ENOMEM;
    memmove(&c->roots.items[1], &c->roots.items[0], (c->roots.count - 1) * sizeof(*c->roots.items));
    c->roots.items[0] = copy;
    return 0;
}

static void merge_raft(const struct raft_spec *request, struct raft_spec *merged)
{
    if (request->snapshot_interval != 0)
        merged->snapshot_interval = request->snapshot_interval;
    if (request->keep_old_snapshots != NULL)
        merged->keep_old_snapshots = request->keep_old_snapshots;
    if (request->trailing_entries != 0)
        merged->trailing_entries = request->trailing_entries;
    if (request->election_tick != 0)
        merged->election_tick = request->election_tick;
    if (request->heartbeat_tick != 0)
        merged->heartbeat_tick = request->heartbeat_tick;
}

/* What a request leaves out, or gives as 0, stays as it is. */
static int merge_spec(const struct cluster_change *change, struct cluster_spec *stored)
{
    const struct cluster_spec *request = change->spec;
    struct cluster_spec merged = *stored, copy; /* `merged` borrows from both */
    int rc;

    if (!str_is_empty(request->name))
        merged.name = request->name;
    if (request->labels.count > 0 || change->has_labels)
        merged.labels = request->labels;
    if (request->orchestration.task_history != NULL)
        merged.orchestration = request->orchestration;
    if (request->dispatcher.heartbeat_period != 0)
        merged.dispatcher = request->dispatcher;
    if (request->ca.node_cert_expiry != 0)
        merged.ca.node_cert_expiry = request->ca.node_cert_expiry;
    if (request->ca.force_rotate != 0)
        merged.ca.force_rotate = request->ca.force_rotate;
    if (request->task_defaults.log_driver != NULL)
        merged.task_defaults = request->task_defaults;
    merge_raft(&request->raft, &merged.raft);
    merged.encryption = request->encryption; /* a client sends what it read */
    rc = fields_copy(&cluster_spec_type, &merged, &copy);
    if (rc < 0)
        return rc;
    fields_deinit(&cluster_spec_type, stored);
    *stored = copy;
    return 0;
}

static int set_secrets(struct cluster *c, const struct cluster_change *change)
{
    int rc = 0;

    if (change->worker_token.len > 0)
        rc = bytes_set(&c->join.worker, change->worker_token);
    if (rc == 0 && change->manager_token.len > 0)
        rc = bytes_set(&c->join.manager, change->manager_token);
    if (rc == 0 && change->unlock_key.len > 0)
        rc = bytes_set(&c->unlock_key, change->unlock_key);
    if (rc == 0 && change->backup_key.len > 0)
        rc = bytes_set(&c->backup_key, change->backup_key);
    return rc;
}

int admit_cluster_change(struct admit *a, uint64_t version, const struct cluster_change *change)
{
    struct cluster copy;
    int rc = edit_cluster(a, &copy);

    if (rc < 0)
        return rc;
    rc = check_version(a, &copy.version, version);
    if (rc == 0 && change->spec != NULL)
        rc = admit_cluster_spec(a, change->spec);
    if (rc == 0 && change->root != NULL)
        rc = add_root(a, &copy, change->root);
    if (rc == 0 && change->spec != NULL)
        rc = merge_spec(change, &copy.spec);
    if (rc == 0)
        rc = set_secrets(&copy, change);
    if (rc == 0)
        rc = transaction_update(a->out, OBJECT_CLUSTER, cluster_object(&copy));
    fields_deinit(&cluster_type, &copy);
    return rc;
}

int admit_rotate(struct admit *a, unsigned what, struct slice fresh_secret)
{
    const struct cluster *c = store_the_cluster(a->store);
    struct cluster_change change = { 0 };

    if ((what & ROTATE_WORKER_TOKEN) != 0)
        change.worker_token = fresh_secret;
    if ((what & ROTATE_MANAGER_TOKEN) != 0)
        change.manager_token = fresh_secret;
    if ((what & ROTATE_UNLOCK_KEY) != 0)
        change.unlock_key = fresh_secret;
    if ((what & ROTATE_BACKUP_KEY) != 0)
        change.backup_key = fresh_secret;
    return admit_cluster_change(a, c == NULL ? 0 : c->version.index, &change);
}

int admit_gossip_key_period(struct admit *a, uint64_t version, int64_t period)
{
    struct cluster copy;
    int rc = edit_cluster(a, &copy);

    if (rc < 0)
        return rc;
    copy.gossip_key_period = period;
    rc = check_version(a, &copy.version, version);
    if (rc == 0 && period != 0 && period < GOSSIP_KEY_PERIOD_MIN_NS)
        rc = refuse(a, ERR_INVALID, "the gossip key period must be at least 1m0s");
    if (rc == 0)
        rc = transaction_update(a->out, OBJECT_CLUSTER, cluster_object(&copy));
    fields_deinit(&cluster_type, &copy);
    return rc;
}
