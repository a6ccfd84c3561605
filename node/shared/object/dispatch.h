/* node/shared/object/dispatch.h - The managers and a node's agent exchange these messages.
 *
 * On the dispatch channel of the node's link. The agent opens it:
 *     agent   -> manager   HELLO   { version it has, description of the node }
 *     manager -> agent     ASSIGN  { base, version, rows that changed or are gone }
 *     agent   -> manager   REPORT  { task statuses that changed }, repeated until acknowledged;
 *                                  { version that its routing is at }, when an ASSIGN asked for it
 *     manager -> agent     ACK     { highest report sequence that is in the log }
 * An ASSIGN with base 0 replaces everything. Any other applies only to an agent at exactly that
 * base, and brings it to `version`. The agent persists it before acting.
 * With a `holding` in its HELLO it continues at any leader: docs/formats/dispatch.md.
 * A node follows one manager, the leader; other managers answer REDIRECT. */
#ifndef NODE_SHARED_OBJECT_DISPATCH_H
#define NODE_SHARED_OBJECT_DISPATCH_H

#include "node/shared/object/kind.h"

#define DISPATCH_KIND_LIST(E)       \
    E(DISPATCH_HELLO, 1, "hello")   \
    E(DISPATCH_ASSIGN, 2, "assign") \
    E(DISPATCH_REPORT, 3, "report") \
    E(DISPATCH_ACK, 4, "ack")       \
    E(DISPATCH_REDIRECT, 5, "redirect")
FIELDS_ENUM(dispatch_kind, DISPATCH_KIND_LIST);

/* --- Rows of an assignment */

/* Where a published port leads in a task of another spec than its service's. Target 0: nowhere. */
#define PORT_TARGET_FIELDS(X, S)                                  \
    X(S, 1, ENUM, port_protocol, protocol, NULL, OPTIONAL)        \
    X(S, 2, U32, RANGE(0, 65535), published_port, NULL, OPTIONAL) \
    X(S, 3, U32, RANGE(0, 65535), target_port, NULL, OPTIONAL)
FIELDS_STRUCT(port_target, PORT_TARGET_FIELDS);

/* An endpoint: the address of a task or node on a network. An agent gets those of every network that
 * its node is on. Names and readiness are for the resolver and virtual IPs. Keyed by task (or node)
 * id and network id. */
#define ENDPOINT_FIELDS(X, S)                                                                   \
    X(S, 1, ID, ANY, id, NULL, REQUIRED) /* of the task, or of the node for a gateway */        \
    X(S, 2, ID, ANY, network_id, NULL, REQUIRED)                                                \
    X(S, 3, ID, ANY, node_id, NULL, REQUIRED)                                                   \
    X(S, 4, STR, LEN(64), addr, NULL, OPTIONAL)                                                 \
    X(S, 5, STR, LEN(64), addr6, NULL, OPTIONAL)                                                \
    X(S, 6, U64, ANY, generation, NULL, OPTIONAL)                                               \
    X(S, 7, ID, ANY, service_id, NULL, OPTIONAL)                                                \
    X(S, 8, U64, ANY, slot, NULL, OPTIONAL)                                                     \
    X(S, 9, STR, LEN(256), task_name, NULL, OPTIONAL) /* web.3.<task id> */                     \
    X(S, 10, BOOL, ANY, ready, NULL, OPTIONAL)        /* may receive new connections */         \
    X(S, 11, BOOL, ANY, gateway, NULL, OPTIONAL)      /* a node's own address on the network */ \
    X(S, 12, LIST_STR, COUNT(64), aliases, NULL, OPTIONAL)                                      \
    X(S, 13, STR, LEN(256), hostname, NULL, OPTIONAL) /* if the task's spec has one */          \
    X(S, 14, BOOL, ANY, starting, NULL, OPTIONAL)     /* meant to run, but not ready */         \
    X(S, 15, LIST, OF(port_target, OBJECT_LIST_MAX), targets, NULL, OPTIONAL)                   \
    X(S, 16, BOOL, ANY, primary, NULL, OPTIONAL) /* its primary check passes */                 \
    X(S, 17, BOOL, ANY, replica, NULL, OPTIONAL) /* it has one that does not */                 \
    /* instead of `ready`, which would lead connections to the replica */                       \
    X(S, 18, BOOL, ANY, replica_ready, NULL, OPTIONAL)                                          \
    /* The task is still starting, but gets connections if its service has no ready task. */    \
    X(S, 19, BOOL, ANY, fallback, NULL, OPTIONAL)
FIELDS_STRUCT(endpoint, ENDPOINT_FIELDS);

/* A service as seen from a network. Keyed by service id and network id. */
#define SERVICE_RECORD_FIELDS(X, S)                                                           \
    X(S, 1, ID, ANY, service_id, NULL, REQUIRED)                                              \
    X(S, 2, ID, ANY, network_id, NULL, REQUIRED)                                              \
    X(S, 3, STR, LEN(OBJECT_NAME_LEN_MAX), name, NULL, REQUIRED)                              \
    X(S, 4, LIST_STR, COUNT(64), aliases, NULL, OPTIONAL)                                     \
    X(S, 5, ENUM, endpoint_mode, mode, NULL, OPTIONAL)                                        \
    X(S, 6, STR, LEN(64), vip, NULL, OPTIONAL) /* address text without prefix; NULL = none */ \
    X(S, 7, LIST, OF(port, OBJECT_LIST_MAX), ports, NULL,                                     \
      OPTIONAL) /* published, on the ingress network only */                                  \
    /* those with an address, which are not opened on all */                                  \
    X(S, 8, LIST, OF(port, OBJECT_LIST_MAX), bound_ports, NULL, OPTIONAL)                     \
    X(S, 9, BOOL, ANY, takes_ports, NULL, OPTIONAL) /* port_conflict.h */                     \
    X(S, 10, STR, LEN(OBJECT_NAME_LEN_MAX), stack, NULL, OPTIONAL)                            \
    X(S, 11, BOOL, ANY, prefers_local, NULL, OPTIONAL)
FIELDS_STRUCT(service_record, SERVICE_RECORD_FIELDS);

/* Another node: what the data path and image fetching need. */
#define PEER_FIELDS(X, S)                                                      \
    X(S, 1, ID, ANY, id, NULL, REQUIRED)                                       \
    X(S, 2, STR, LEN(256), hostname, NULL, OPTIONAL)                           \
    X(S, 3, FIXED, SIZE(32), identity_key, NULL, OPTIONAL)                     \
    X(S, 4, FIXED, SIZE(32), static_key, NULL, OPTIONAL)                       \
    X(S, 5, LIST_STR, COUNT(8), link_addrs, NULL, OPTIONAL)                    \
    X(S, 6, STR, LEN(64), gossip_addr, NULL, OPTIONAL)                         \
    X(S, 7, LIST_STR, COUNT(8), data_addrs, NULL, OPTIONAL)                    \
    X(S, 8, ENUM, node_role, role, NULL, OPTIONAL)                             \
    X(S, 9, BOOL, ANY, reachable, NULL, OPTIONAL)                              \
    X(S, 10, BOOL, ANY, stopped, NULL, OPTIONAL)   /* as in its description */ \
    X(S, 20, BOOL, ANY, has_paths, NULL, OPTIONAL) /* PREVIOUS_EXPECTS */
FIELDS_STRUCT(peer, PEER_FIELDS);

/* What every node knows of the cluster: gossip keys, root CA keys, its own role. */
#define CLUSTER_RECORD_FIELDS(X, S)                                                               \
    X(S, 1, ID, ANY, id, NULL, REQUIRED)                                                          \
    X(S, 2, LIST, OF(gossip_secret, OBJECT_LIST_MAX), gossip_keys, NULL, OPTIONAL)                \
    X(S, 3, LIST, OF(ca_root, OBJECT_LIST_MAX), roots, NULL,                                      \
      OPTIONAL) /* the root CAs, without their secret keys */                                     \
    /* The role that the receiving node should have. */                                           \
    X(S, 4, ENUM, node_role, role, NULL, OPTIONAL)                                                \
    X(S, 5, U32, RANGE(0, 65535), data_port, NULL, OPTIONAL)                                      \
    /* The receiving node's Raft ID; 0 if it is not a manager. */                                 \
    X(S, 6, U64, ANY, raft_id, NULL, OPTIONAL)                                                    \
    /* The managers have recorded that the receiving node's daemon is stopping. */                \
    X(S, 7, BOOL, ANY, stopped, NULL, OPTIONAL)                                                   \
    /* A node asks the leader to allocate IP addresses to its standalone containers. This list */ \
    /* holds the replies; see claim.h. */                                                         \
    X(S, 20, LIST, OF(claim, CLAIMS_MAX), claims, NULL, OPTIONAL)                                 \
    /* The host paths, devices and file servers that services need. The node reports which of */  \
    /* them it finds; see sources.h. */                                                           \
    X(S, 52, LIST_STR, COUNT(SOURCES_MAX), sources, NULL, OPTIONAL)                               \
    /* Not 0 while the node is drained. It answers with `searched_for` of observed.h. */          \
    X(S, 53, TIME, ANY, drained_at, NULL, OPTIONAL)                                               \
    X(S, 24, LIST, OF(copy_command, COPY_COMMANDS_MAX), copy_commands, NULL, OPTIONAL)            \
    X(S, 25, LIST, OF(floating_address, FLOATING_MAX), floating, NULL, OPTIONAL)                  \
    X(S, 26, LIST, OF(kept_image, NODE_IMAGES_MAX), kept_images, NULL, OPTIONAL)                  \
    X(S, 27, STR, LEN(16), oldest_release, NULL, OPTIONAL) /* the cluster's version */            \
    X(S, 50, STR, ANY, overlap, NULL, OPTIONAL)            /* a warning about that node's address */
FIELDS_STRUCT(cluster_record, CLUSTER_RECORD_FIELDS);

/* Exactly one member is set, or `gone`. The order of keys is the order in which rows are applied:
 * cluster, config, network, peer, port (an endpoint), secret, service, task. */
#define ASSIGNED_FIELDS(X, S)                                                                 \
    X(S, 1, STR, LEN(1, 64), key, NULL, REQUIRED) /* "task/<id>", "port/<id>/<network>" .. */ \
    X(S, 2, BOOL, ANY, gone, NULL, OPTIONAL)                                                  \
    X(S, 3, OPT, task, task, NULL, OPTIONAL)                                                  \
    X(S, 4, OPT, secret, secret, NULL, OPTIONAL)                                              \
    X(S, 5, OPT, config, config, NULL, OPTIONAL)                                              \
    X(S, 6, OPT, network, network, NULL, OPTIONAL)                                            \
    X(S, 7, OPT, endpoint, endpoint, NULL, OPTIONAL)                                          \
    X(S, 8, OPT, service_record, service, NULL, OPTIONAL)                                     \
    X(S, 9, OPT, peer, peer, NULL, OPTIONAL)                                                  \
    X(S, 10, OPT, cluster_record, cluster, NULL, OPTIONAL)                                    \
    X(S, 11, BOOL, ANY, has_image_login, NULL, OPTIONAL) /* of a task: "secret/<service>" */
FIELDS_STRUCT(assigned, ASSIGNED_FIELDS);

/* Of all its content. Sums of them tell sets of rows apart. */
uint64_t assigned_hash(const struct assigned *row);

/* False: other nodes get the same row. */
bool assigned_is_own(const struct assigned *row, const struct id *node);

#define ASSIGNED_MAX 4096 /* rows per message; more rows need more messages */

#define ASSIGN_FIELDS(X, S)                                                                      \
    X(S, 1, U64, ANY, base, NULL, OPTIONAL) /* 0 = replaces everything */                        \
    X(S, 2, U64, ANY, version, NULL, REQUIRED)                                                   \
    X(S, 3, LIST, OF(assigned, ASSIGNED_MAX), rows, NULL, OPTIONAL)                              \
    X(S, 4, BOOL, ANY, more, NULL, OPTIONAL)    /* continued in the next ASSIGN */               \
    X(S, 5, BOOL, ANY, confirm, NULL, OPTIONAL) /* report `routed` once its rows are in force */ \
    X(S, 6, U64, ANY, session, NULL, OPTIONAL)  /* of the HELLO that it answers */               \
    X(S, 7, U64, ANY, part, NULL, OPTIONAL)     /* counts the frames of a version from 1 */      \
    X(S, 8, OPT_U64, ANY, sum, NULL, OPTIONAL)  /* of assigned_hash() of all rows after it */
FIELDS_STRUCT(assign, ASSIGN_FIELDS);

/* --- Messages of an agent */
#define REPORTED_FIELDS(X, S)                 \
    X(S, 1, ID, ANY, task_id, NULL, REQUIRED) \
    X(S, 2, STRUCT, task_status, status, NULL, REQUIRED)
FIELDS_STRUCT(reported, REPORTED_FIELDS);

#define REPORT_FIELDS(X, S)                                                                       \
    X(S, 1, U64, ANY, sequence, NULL, REQUIRED)                                                   \
    X(S, 2, LIST, OF(reported, ASSIGNED_MAX), tasks, NULL, OPTIONAL)                              \
    X(S, 3, OPT, node_description, description, NULL, OPTIONAL) /* when it has changed */         \
    X(S, 4, BOOL, ANY, stopping, NULL, OPTIONAL)                /* the node shuts down */         \
    X(S, 5, U64, ANY, routed, NULL, OPTIONAL) /* names, virtual IPs, ports are at this version */ \
    X(S, 24, LIST, OF(copy_report, COPY_COMMANDS_MAX), copies, NULL, OPTIONAL) /* repeated */     \
    X(S, 44, LIST, OF(task_load, ASSIGNED_MAX), loads, NULL, OPTIONAL) /* not acknowledged */
FIELDS_STRUCT(report, REPORT_FIELDS);

#define HELD_ROW_FIELDS(X, S)                     \
    X(S, 1, STR, LEN(1, 64), key, NULL, REQUIRED) \
    X(S, 2, U64, ANY, hash, NULL, OPTIONAL) /* assigned_hash() */
FIELDS_STRUCT(held_row, HELD_ROW_FIELDS);

#define HELD_ROWS_MAX 32768 /* a node that has more requests everything */

#define HOLDING_FIELDS(X, S)                                                                   \
    X(S, 1, U64, RANGE(1, INT64_MAX), session, NULL, REQUIRED) /* another one in each HELLO */ \
    X(S, 2, U64, ANY, version, NULL, OPTIONAL)                 /* 0 = none */                  \
    X(S, 3, LIST, OF(held_row, HELD_ROWS_MAX), rows, NULL, OPTIONAL) /* assigned_is_own() */
FIELDS_STRUCT(holding, HOLDING_FIELDS);

/* Tag 1 is reserved. */
#define HELLO_FIELDS(X, S)                                                             \
    X(S, 2, STRUCT, node_description, description, NULL, REQUIRED)                     \
    X(S, 3, U64, ANY, boot, NULL, OPTIONAL)        /* random per start of the agent */ \
    X(S, 4, BOOL, ANY, confirms, NULL, OPTIONAL)   /* PREVIOUS_EXPECTS */              \
    X(S, 5, OPT, holding, holding, NULL, OPTIONAL) /* absent: it holds nothing */      \
    X(S, 6, TIME, ANY, time, NULL, OPTIONAL)       /* by its clock */
FIELDS_STRUCT(hello, HELLO_FIELDS);

#define ACK_FIELDS(X, S) X(S, 1, U64, ANY, sequence, NULL, REQUIRED)
FIELDS_STRUCT(ack, ACK_FIELDS);

#define REDIRECT_FIELDS(X, S)                \
    X(S, 1, ID, ANY, leader, NULL, OPTIONAL) \
    X(S, 2, LIST_STR, COUNT(8), link_addrs, NULL, OPTIONAL)
FIELDS_STRUCT(redirect, REDIRECT_FIELDS);

/* The frame: kind says which member is set. */
#define DISPATCH_FIELDS(X, S)                          \
    X(S, 1, ENUM, dispatch_kind, kind, NULL, REQUIRED) \
    X(S, 2, OPT, hello, hello, NULL, OPTIONAL)         \
    X(S, 3, OPT, assign, assign, NULL, OPTIONAL)       \
    X(S, 4, OPT, report, report, NULL, OPTIONAL)       \
    X(S, 5, OPT, ack, ack, NULL, OPTIONAL)             \
    X(S, 6, OPT, redirect, redirect, NULL, OPTIONAL)
FIELDS_STRUCT(dispatch, DISPATCH_FIELDS);

#endif /* NODE_SHARED_OBJECT_DISPATCH_H */
