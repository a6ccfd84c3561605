/* node/manager/admission/admit.h - Admission turns users' requests into transactions, or refuses them.
 *
 * Each function validates one request against the store, fills in defaults, resolves names to ids
 * and appends the changes to `out`. Reconcilers allocate and schedule later, but what can never
 * work is refused here.
 * Messages are those of the Docker Engine API where clients match on them.
 *
 * Common errors, with a sentence for people in `err`:
 *   ERR_INVALID (400)  ERR_NOT_FOUND (404)  ERR_CONFLICT, ERR_EXISTS, ERR_IN_USE (409)
 *   ERR_STALE (the given version is out of date)  ERR_FORBIDDEN (403)  -ENOMEM
 *
 * Pure. `ids` gives the random bits of new objects. */
#ifndef NODE_MANAGER_ADMISSION_ADMIT_H
#define NODE_MANAGER_ADMISSION_ADMIT_H

#include "node/manager/plan/request.h"
#include "node/manager/storage/requests.h"

/* --- Cluster. `init` makes the first objects: cluster, this node, the ingress network. */
NODISCARD int admit_cluster_init(struct admit *a, const struct cluster *cluster,
                                 const struct node *first);
/* A change of the settings, of secrets, or both. */
struct cluster_change {
    const struct cluster_spec *spec; /* NULL: none; what it leaves out, or has as 0, is kept */
    const struct ca_root *root; /* NULL: none; newly made, signed by the newest, when spec has a
                                 * force_rotate that is neither 0 nor the stored one */
    struct slice worker_token, manager_token, unlock_key, backup_key; /* newly made; empty: kept */
    bool has_labels; /* those of `spec` replace the stored ones even if there are none */
};
/* ERR_UNAVAILABLE (a root, but too many rotations are in progress) */
NODISCARD int admit_cluster_change(struct admit *a, uint64_t version,
                                   const struct cluster_change *change);
#define ADMIT_CERT_EXPIRY_MIN_NS (INT64_C(3600) * 1000000000)
NODISCARD int admit_cluster_spec(struct admit *a, const struct cluster_spec *spec); /* checks it */
/* How often the gossip key is rotated; 0 = 12 h. Not part of the spec: Docker's clients would drop
 * it with their next update. */
NODISCARD int admit_gossip_key_period(struct admit *a, uint64_t version, int64_t period);
enum admit_rotation {
    ROTATE_WORKER_TOKEN = 1,
    ROTATE_MANAGER_TOKEN = 2,
    ROTATE_UNLOCK_KEY = 4,
    ROTATE_BACKUP_KEY = 8,
};
NODISCARD int admit_rotate(struct admit *a, unsigned what, struct slice fresh_secret);

/* --- Nodes. An update is out of sequence when the spec has changed since `version`; other changes of
 * the node do not matter. */
NODISCARD int admit_node_join(struct admit *a, const struct node *node);
NODISCARD int admit_node_update(struct admit *a, const struct id *id, uint64_t version,
                                const struct node_spec *spec);
enum admit_force { ADMIT_CAREFUL, ADMIT_FORCE };
NODISCARD int admit_node_remove(struct admit *a, const struct id *id, enum admit_force force);
/* Only checks that the managers keep their reachable majority without the node.
 *   ERR_INVALID  "NODE cannot ACTION: .." */
NODISCARD int admit_node_absence(struct admit *a, const struct id *id, const char *action);

/* --- Services. A rollback exchanges the spec with the previous one. */
NODISCARD int admit_service_create(struct admit *a, const struct service_spec *spec,
                                   struct id *out_id);
NODISCARD int admit_service_update(struct admit *a, const struct id *id, uint64_t version,
                                   const struct service_spec *spec);
NODISCARD int admit_service_rollback(struct admit *a, const struct id *id, uint64_t version);
/* To a spec of its history. Secrets and configs that are gone are taken by their names. */
NODISCARD int admit_service_restore(struct admit *a, const struct id *id, uint64_t version,
                                    uint64_t revision);
/* Lets an update continue after its canaries. */
NODISCARD int admit_service_promote(struct admit *a, const struct id *id, uint64_t version);
/* An update to a spec that it had in a revision of its stack. */
NODISCARD int admit_service_return(struct admit *a, const struct id *id, uint64_t version,
                                   const struct service_spec *spec);
NODISCARD int admit_service_remove(struct admit *a, const struct id *id);

/* --- Networks. One whose last tasks still stop is only marked (pending_delete): it counts as gone, its
 * name is free, and control removes it after those tasks. So is one that a rollback may need. */
NODISCARD int admit_network_create(struct admit *a, const struct network_spec *spec,
                                   struct id *out_id);
NODISCARD int admit_network_remove(struct admit *a, const struct id *id);

/* --- Grants. Of `grant` the name, role, scope, credential and expiry count. */
NODISCARD int admit_grant_create(struct admit *a, const struct grant *grant, struct id *out_id);
NODISCARD int admit_grant_resume(struct admit *a, const char *name); /* after a restore */
NODISCARD int admit_grant_revoke(struct admit *a, const char *name);

/* --- Secrets and configs: `kind` is OBJECT_SECRET or OBJECT_CONFIG, and `spec` is a
 * struct secret_spec or config_spec accordingly. */
NODISCARD int admit_data_create(struct admit *a, unsigned kind, const void *spec,
                                struct id *out_id);
/* Who sends the data in an update. An update never changes the data; it succeeds only if the sender has
 * nothing new. */
enum data_sender {
    SENDER_OTHER,
    SENDER_DIFF,   /* compares a stack's file */
    SENDER_DEPLOY, /* the same, and the file is recorded as the one that was last sent */
};
/* Returns 1 if the data was accepted only because there is no record of the file that was last sent. */
NODISCARD int admit_data_update(struct admit *a, unsigned kind, const struct id *id,
                                uint64_t version, const void *spec, enum data_sender sender);
NODISCARD int admit_data_remove(struct admit *a, unsigned kind, const struct id *id);

#define ROTATED_FIELDS(X, S)                                                                     \
    X(S, 1, ID, ANY, id, "ID", REQUIRED)                                /* of the new version */ \
    X(S, 2, LIST_STR, COUNT(CHANGES_MAX), services, "Services", ALWAYS) /* now being updated */
FIELDS_STRUCT(rotated, ROTATED_FIELDS);

/* The next version, and an update of every service that uses it. The caller owns *out
 * (rotated_type), also after an error. */
NODISCARD int admit_data_rotate(struct admit *a, unsigned kind, const struct id *id,
                                struct slice data, struct rotated *out);

/* --- Floating addresses */

NODISCARD int admit_floating_create(struct admit *a, const struct floating_address *asked);
NODISCARD int admit_floating_remove(struct admit *a, const char *name);

/* --- Receivers of notifications */

#define RECEIVER_NOT_FOUND "receiver %.100s not found; `shoal notify ls` lists all"
const struct receiver *receiver_named(const struct store *s, const char *name); /* NULL: none */
NODISCARD int admit_receiver_add(struct admit *a, const struct receiver *asked);
NODISCARD int admit_receiver_remove(struct admit *a, const char *name);

#endif /* NODE_MANAGER_ADMISSION_ADMIT_H */
