/* node/shared/object/node.h - A node object describes a machine of the cluster, as the managers know it. */
#ifndef NODE_SHARED_OBJECT_NODE_H
#define NODE_SHARED_OBJECT_NODE_H

#include "base/previous/previous.h"
#include "node/shared/object/claim.h"
#include "node/shared/object/common.h"
#include "node/shared/object/condition.h"
#include "node/shared/object/floating.h"
#include "node/shared/object/node_images.h"
#include "node/shared/object/observed.h"
#include "node/shared/object/volume.h"

#define NODE_ROLE_LIST(E)       \
    E(ROLE_WORKER, 0, "worker") \
    E(ROLE_MANAGER, 1, "manager")
FIELDS_ENUM(node_role, NODE_ROLE_LIST);

#define AVAILABILITY_LIST(E)                             \
    E(AVAILABILITY_ACTIVE, 0, "active")                  \
    E(AVAILABILITY_PAUSE, 1, "pause") /* no new tasks */ \
    E(AVAILABILITY_DRAIN, 2, "drain") /* tasks move away */
FIELDS_ENUM(availability, AVAILABILITY_LIST);

#define NODE_STATE_LIST(E)                                                     \
    E(NODE_UNKNOWN, 0, "unknown") /* no contact since this leader took over */ \
    E(NODE_DOWN, 1, "down")                                                    \
    E(NODE_READY, 2, "ready")                                                  \
    E(NODE_DISCONNECTED, 3, "disconnected") /* left, or announced that it stops */
FIELDS_ENUM(node_state, NODE_STATE_LIST);

#define REACHABILITY_LIST(E)                      \
    E(REACHABILITY_UNKNOWN, 0, "unknown")         \
    E(REACHABILITY_UNREACHABLE, 1, "unreachable") \
    E(REACHABILITY_REACHABLE, 2, "reachable")
FIELDS_ENUM(reachability, REACHABILITY_LIST);

#define NODE_SPEC_FIELDS(X, S)                                           \
    X(S, 1, STR, LEN(OBJECT_NAME_LEN_MAX), name, "Name", OPTIONAL)       \
    X(S, 2, MAP_STR, COUNT(OBJECT_LABELS_MAX), labels, "Labels", ALWAYS) \
    X(S, 3, ENUM, node_role, role, "Role", ALWAYS) /* desired */         \
    X(S, 4, ENUM, availability, availability, "Availability", ALWAYS)
FIELDS_STRUCT(node_spec, NODE_SPEC_FIELDS);

#define ENGINE_PLUGIN_FIELDS(X, S)                \
    X(S, 1, STR, LEN(64), type, "Type", OPTIONAL) \
    X(S, 2, STR, LEN(256), name, "Name", OPTIONAL)
FIELDS_STRUCT(engine_plugin, ENGINE_PLUGIN_FIELDS);

#define ENGINE_FIELDS(X, S)                                                \
    X(S, 1, STR, LEN(64), version, "EngineVersion", OPTIONAL)              \
    X(S, 2, MAP_STR, COUNT(OBJECT_LABELS_MAX), labels, "Labels", OPTIONAL) \
    X(S, 3, LIST, OF(engine_plugin, OBJECT_LIST_MAX), plugins, "Plugins", OPTIONAL)
FIELDS_STRUCT(engine, ENGINE_FIELDS);

/* What a node does not do for a service. */
#define SERVICE_PROBLEMS_MAX 64 /* of one node */
#define SERVICE_PROBLEM_FIELDS(X, S)                                                        \
    X(S, 1, ID, ANY, service_id, NULL, REQUIRED)                                            \
    X(S, 2, U64, ANY, spec_version, NULL, OPTIONAL)    /* that it concerns; 0 = any */      \
    X(S, 3, BOOL, ANY, is_quarantined, NULL, OPTIONAL) /* else a name or port is refused */ \
    X(S, 4, STR, LEN(512), message, NULL, OPTIONAL)
FIELDS_STRUCT(service_problem, SERVICE_PROBLEM_FIELDS);

#define NO_PATH_MAX 4 /* other nodes that are named */
#define NODE_PROBLEMS_FIELDS(X, S)                                                               \
    X(S, 1, BOOL, ANY, disk_full, "DiskFull", OPTIONAL) /* it gets no new tasks */               \
    X(S, 2, BOOL, ANY, log_lags, "LogLags", OPTIONAL)   /* a manager that cannot keep up */      \
    X(S, 3, BOOL, ANY, duplicate_identity, "DuplicateIdentity", OPTIONAL) /* a cloned machine */ \
    X(S, 20, LIST_STR, COUNT(NO_PATH_MAX), no_path, "NoPathTo", OPTIONAL) /* ids of nodes */     \
    X(S, 34, LIST, OF(service_problem, SERVICE_PROBLEMS_MAX), services, NULL, OPTIONAL)          \
    X(S, 35, LIST, OF(condition, CONDITIONS_MAX), faults, NULL, OPTIONAL)                        \
    X(S, 36, LIST, OF(floating_status, FLOATING_MAX), floating, NULL, OPTIONAL)                  \
    X(S, 37, STR, LEN(EVIDENCE_LEN_MAX), mirror_failure, "CannotMountMirrors", OPTIONAL)         \
    X(S, 38, LIST_STR, COUNT_LEN(64, 64), missing_modules, "MissingKernelModules", OPTIONAL)     \
    X(S, 39, BOOL, ANY, lacks_rsync, "LacksRsync", OPTIONAL)                                     \
    X(S, 42, LIST_STR, COUNT_LEN(64, 64), missing_programs, "MissingPrograms", OPTIONAL)         \
    /* The node can grow a volume only while the volume is unmounted. */                         \
    X(S, 41, BOOL, ANY, grows_unmounted, NULL, OPTIONAL)                                         \
    X(S, 40, BOOL, ANY, reserves_nothing, "ReservesNoSpace", OPTIONAL) /* its file system */
FIELDS_STRUCT(node_problems, NODE_PROBLEMS_FIELDS);

#define HOST_NETWORKS_MAX 64

/* Reported by the node when it joins and when something changes. */
#define NODE_DESCRIPTION_FIELDS(X, S)                                                             \
    X(S, 1, STR, LEN(256), hostname, "Hostname", OPTIONAL)                                        \
    X(S, 2, STRUCT, platform, platform, "Platform", ALWAYS)                                       \
    X(S, 3, STRUCT, resources, resources, "Resources", ALWAYS)                                    \
    X(S, 4, STRUCT, engine, engine, "Engine", ALWAYS)                                             \
    X(S, 5, LIST_STR, COUNT(8), link_addrs, NULL, OPTIONAL) /* host:port of its link listener */  \
    X(S, 6, STR, LEN(64), gossip_addr, NULL, OPTIONAL)      /* host:port */                       \
    X(S, 7, LIST_STR, COUNT(8), data_addrs, NULL, OPTIONAL) /* host:port of encrypted data */     \
    X(S, 8, U64, ANY, gossip_key, NULL, OPTIONAL)           /* epoch of its encryption key ... */ \
    X(S, 9, U64, ANY, gossip_key_newest, NULL, OPTIONAL) /* ... and of the newest that it has */  \
    X(S, 10, FIXED, SIZE(32), issuer, NULL,                                                       \
      OPTIONAL) /* root CA key that signed its certificate */                                     \
    X(S, 11, U64, ANY, lost_raft_id, NULL,                                                        \
      OPTIONAL)                                  /* its disk lost the log of that Raft member */  \
    X(S, 12, BOOL, ANY, stopped, NULL, OPTIONAL) /* its daemon is; its containers run */          \
    X(S, 13, STRUCT, node_problems, problems, "Problems", OPTIONAL)                               \
    X(S, 14, TIME, ANY, cert_expires_at, "CertExpiresAt", OPTIONAL)                               \
    X(S, 15, BOOL, ANY, is_departing, NULL, OPTIONAL) /* about to leave or shut down */           \
    X(S, 20, LIST, OF(claim, CLAIMS_MAX), claims, NULL, OPTIONAL)                                 \
    X(S, 30, STRUCT, node_volumes, volumes, NULL, OPTIONAL)                                       \
    X(S, 52, STRUCT, observed, observed, NULL, OPTIONAL)                                          \
    X(S, 44, BOOL, ANY, has_policies, NULL, OPTIONAL) /* PREVIOUS_EXPECTS */                      \
    /* its host's IPv4 addresses, and routes as CIDR */                                           \
    X(S, 50, LIST_STR, COUNT_LEN(HOST_NETWORKS_MAX, 64), host_networks, NULL, OPTIONAL)           \
    /* free bytes above --disk-min-free, as exact as disk_room_margin() says; 0: unknown */       \
    X(S, 51, U64, ANY, disk_room, NULL, OPTIONAL)                                                 \
    X(S, 60, STRUCT, node_images, images, NULL, OPTIONAL)
FIELDS_STRUCT(node_description, NODE_DESCRIPTION_FIELDS);

/* Each change of a description is a log entry, so a node reports its room only when it has changed by more. */
static inline uint64_t disk_room_margin(uint64_t reported)
{
    return reported / 8 + (UINT64_C(8) << 20);
}

#define NODE_STATUS_FIELDS(X, S)                                                                   \
    X(S, 1, ENUM, node_state, state, "State", ALWAYS)                                              \
    X(S, 2, STR, LEN(OBJECT_TEXT_LEN_MAX), message, "Message", OPTIONAL)                           \
    X(S, 3, STR, LEN(64), addr, "Addr", OPTIONAL)                                                  \
    X(S, 4, TIME, ANY, since, NULL, OPTIONAL) /* when this state began */                          \
    X(S, 5, LIST, OF(condition, CONDITIONS_MAX), conditions, "Conditions", OPTIONAL)               \
    /* Tag 6 is reserved. The next field is for a cluster of one manager and one worker. */        \
    /* The worker has started its own cluster with `shoal recover --take-over`, and the manager */ \
    /* has verified this. */                                                                       \
    X(S, 7, BOOL, ANY, has_taken_over, NULL, OPTIONAL)                                             \
    /* It is down, and the leases of its tasks have certainly ended. */                            \
    X(S, 8, BOOL, ANY, have_leases_ended, NULL, OPTIONAL)                                          \
    /* It went down with another node, which may still be extending those leases. */               \
    X(S, 9, BOOL, ANY, was_lost_with_others, NULL, OPTIONAL)
FIELDS_STRUCT(node_status, NODE_STATUS_FIELDS);

#define MANAGER_STATUS_FIELDS(X, S)                                                              \
    X(S, 1, U64, ANY, raft_id, NULL, OPTIONAL)                                                   \
    X(S, 2, BOOL, ANY, leader, "Leader", OPTIONAL) /* filled by the API from raft, not stored */ \
    X(S, 3, ENUM, reachability, reachability, "Reachability", ALWAYS)                            \
    X(S, 4, STR, LEN(64), addr, "Addr", OPTIONAL)
FIELDS_STRUCT(manager_status, MANAGER_STATUS_FIELDS);

#define NODE_FIELDS(X, S)                                                                          \
    OBJECT_HEAD_FIELDS(X, S)                                                                       \
    X(S, 5, STRUCT, node_spec, spec, "Spec", ALWAYS)                                               \
    X(S, 6, STRUCT, node_description, description, "Description", ALWAYS)                          \
    X(S, 7, STRUCT, node_status, status, "Status", ALWAYS)                                         \
    X(S, 8, OPT, manager_status, manager, "ManagerStatus", OPTIONAL)                               \
    /* The role in the node's certificate, which may lag behind the role in `spec`. */             \
    X(S, 9, ENUM, node_role, role, NULL, OPTIONAL)                                                 \
    X(S, 10, FIXED, SIZE(32), identity_key, NULL, OPTIONAL) /* Ed25519, public */                  \
    X(S, 11, FIXED, SIZE(32), static_key, NULL, OPTIONAL)   /* X25519, public */                   \
    X(S, 12, LIST, OF(attachment_ref, OBJECT_LIST_MAX), gateways, NULL,                            \
      OPTIONAL) /* the node's own address on each ingress network */                               \
    /* The object version at which `spec` last changed. */                                         \
    X(S, 13, U64, ANY, spec_since, NULL, OPTIONAL)                                                 \
    X(S, 14, TIME, ANY, drained_at, NULL, OPTIONAL) /* when its last drain began */                \
    /* The leader's answers to this node's requests for IP addresses. The addresses are for */     \
    /* standalone containers on attachable networks; see claim.h. */                               \
    X(S, 20, LIST, OF(claim, CLAIMS_MAX), claims, NULL, OPTIONAL)                                  \
    X(S, 60, LIST, OF(kept_image, NODE_IMAGES_MAX), kept_images, NULL, OPTIONAL)                   \
    /* Lists the container images that the cluster needs and can pull from a registry, so that */  \
    /* no node has to keep a copy. Each entry is a hash from image_registry_key(). There is one */ \
    /* list for the whole cluster, and it is stored in the first manager's node object. */         \
    X(S, 61, LIST_U64, COUNT(REGISTRY_KEYS_MAX), in_registry, NULL, OPTIONAL)

/* The node's address on an ingress network: it forwards connections to published ports from there. */
#define ATTACHMENT_REF_FIELDS(X, S)                                  \
    X(S, 1, ID, ANY, network_id, "NetworkID", REQUIRED)              \
    X(S, 2, STR, LEN(64), addr, "Address", OPTIONAL) /* CIDR text */ \
    X(S, 3, U64, ANY, generation, "Generation", OPTIONAL)            \
    X(S, 4, STR, LEN(64), addr6, "Address6", OPTIONAL) /* absent = IPv4 only */
FIELDS_STRUCT(attachment_ref, ATTACHMENT_REF_FIELDS);
FIELDS_STRUCT(node, NODE_FIELDS);

/* Whether the drained node has yet to report which of its volumes and folders have files. A node of the last release
 * never does. */
static inline bool node_owes_search(const struct node *n)
{
    return (n->description.observed.searched_for != n->drained_at ||
            n->description.volumes.is_stale) &&
           !previous_may_run(release_of(n->description.engine.version));
}

#endif /* NODE_SHARED_OBJECT_NODE_H */
