/* node/worker/local/record.h - Declares what this host stores about its own networks and standalone
 * containers. Pure.
 *
 * The file is described in docs/formats/runtime.md. The runtime stores the rest of a container. */
#ifndef NODE_WORKER_LOCAL_RECORD_H
#define NODE_WORKER_LOCAL_RECORD_H

#include "node/shared/object/network.h"

#define LOCAL_DEFAULT_NETWORK "bridge"
#define LOCAL_NETWORKS_MAX    1024
#define LOCAL_CONTAINERS_MAX  4096
#define LOCAL_ENDPOINTS_MAX   64                  /* of one container, as the following */
#define LOCAL_UNNUMBERED      LOCAL_ENDPOINTS_MAX /* an interface whose name is not ethN */
#define LOCAL_PORTS_MAX       65535               /* exposed or published */
#define LOCAL_ALIASES_MAX     60                  /* on one network */
#define LOCAL_LINKS_MAX       256

#define LOCAL_POLICY_ENUM(X)                     \
    X(LOCAL_NEVER, 0, "no")                      \
    X(LOCAL_ALWAYS, 1, "always")                 \
    X(LOCAL_UNLESS_STOPPED, 2, "unless-stopped") \
    X(LOCAL_ON_FAILURE, 3, "on-failure")
FIELDS_ENUM(local_policy, LOCAL_POLICY_ENUM);

#define LOCAL_RESTART_FIELDS(X, S)                      \
    X(S, 1, ENUM, local_policy, policy, "Name", ALWAYS) \
    X(S, 2, U32, ANY, count_max, "MaximumRetryCount", ALWAYS) /* 0 = no limit */
FIELDS_STRUCT(local_restart, LOCAL_RESTART_FIELDS);

#define LOCAL_PORT_FIELDS(X, S)                                                                   \
    X(S, 1, ENUM, port_protocol, protocol, NULL, OPTIONAL)                                        \
    X(S, 2, U32, RANGE(1, 65535), target, NULL, REQUIRED)                                         \
    X(S, 3, BOOL, ANY, is_bound, NULL, OPTIONAL)         /* by -p; else only exposed */           \
    X(S, 4, STR, LEN(64), host_addr, NULL, OPTIONAL)     /* none = all */                         \
    X(S, 5, U32, RANGE(0, 65535), first, NULL, OPTIONAL) /* host ports to choose from; 0 = any */ \
    X(S, 6, U32, RANGE(0, 65535), last, NULL, OPTIONAL)                                           \
    X(S, 7, U32, RANGE(0, 65535), chosen, NULL, OPTIONAL) /* at the last start */
FIELDS_STRUCT(local_port, LOCAL_PORT_FIELDS);

#define LOCAL_ADDRS_FIELDS(X, S)                        \
    X(S, 1, STR, LEN(64), ip4, "IPv4Address", OPTIONAL) \
    X(S, 2, STR, LEN(64), ip6, "IPv6Address", OPTIONAL)
FIELDS_STRUCT(local_addrs, LOCAL_ADDRS_FIELDS);

/* A container's place on a network; in JSON, Docker's EndpointSettings. A link is "container:alias". */
#define LOCAL_ENDPOINT_FIELDS(X, S)                                                                \
    X(S, 1, STR, LEN(NETWORK_NAME_LEN_MAX), network, NULL, OPTIONAL) /* its name */                \
    X(S, 2, STRUCT, local_addrs, fixed, "IPAMConfig", OPTIONAL)                                    \
    X(S, 3, LIST_STR, COUNT_LEN(LOCAL_ALIASES_MAX, 253), aliases, "Aliases", OPTIONAL)             \
    X(S, 4, LIST_STR, COUNT_LEN(LOCAL_LINKS_MAX, 512), links, "Links", OPTIONAL)                   \
    X(S, 5, U32, RANGE(0, LOCAL_ENDPOINTS_MAX), interface, NULL, OPTIONAL) /* N of ethN */         \
    X(S, 6, STRUCT, local_addrs, leased, NULL, OPTIONAL)                   /* at the last start */ \
    X(S, 7, BOOL, ANY, is_of_cluster, NULL, OPTIONAL)   /* the network; then also: */              \
    X(S, 8, ID, ANY, network_id, NULL, OPTIONAL)        /* once it is known */                     \
    X(S, 9, U64, ANY, generation, NULL, OPTIONAL)       /* of its claim; 0 = none */               \
    X(S, 10, STR, LEN(64), mac, "MacAddress", OPTIONAL) /* none = overlay_mac() */                 \
    X(S, 11, MAP_STR, COUNT(16), options, "DriverOpts", OPTIONAL)                                  \
    X(S, 12, STR, LEN(64), reported_ip4, "IPAddress", OPTIONAL) /* only in a request */
FIELDS_STRUCT(local_endpoint, LOCAL_ENDPOINT_FIELDS);

#define LOCAL_RECORD_FIELDS(X, S)                                                             \
    X(S, 1, STR, LEN(1, 64), id, NULL, REQUIRED)                                              \
    X(S, 2, STR, LEN(1, 256), mode, NULL, REQUIRED) /* a network, host, none, container:ID */ \
    X(S, 3, ID, ANY, sandbox_id, NULL, OPTIONAL)    /* if the mode is a network */            \
    X(S, 4, LIST, OF(local_endpoint, LOCAL_ENDPOINTS_MAX), endpoints, NULL, OPTIONAL)         \
    X(S, 5, LIST, OF(local_port, LOCAL_PORTS_MAX), ports, NULL, OPTIONAL)                     \
    X(S, 6, BOOL, ANY, publishes_all, NULL, OPTIONAL)                                         \
    X(S, 7, LIST_STR, COUNT(16), name_servers, NULL, OPTIONAL)                                \
    X(S, 8, LIST_STR, COUNT(4096), gateway_names, NULL, OPTIONAL) /* NAME:host-gateway */     \
    X(S, 9, STRUCT, local_restart, restart, NULL, OPTIONAL)                                   \
    X(S, 10, BOOL, ANY, auto_remove, NULL, OPTIONAL)                                          \
    X(S, 11, BOOL, ANY, is_connected, NULL, OPTIONAL) /* holds its addresses and ports */     \
    X(S, 12, BOOL, ANY, is_stopped, NULL, OPTIONAL)   /* by a user */                         \
    X(S, 13, U32, ANY, restart_count, NULL, OPTIONAL) /* since a user started it */
FIELDS_STRUCT(local_record, LOCAL_RECORD_FIELDS);

#define LOCAL_FILE_FIELDS(X, S)                                              \
    X(S, 1, LIST, OF(network, LOCAL_NETWORKS_MAX), networks, NULL, OPTIONAL) \
    X(S, 2, LIST, OF(local_record, LOCAL_CONTAINERS_MAX), containers, NULL, OPTIONAL)
FIELDS_STRUCT(local_file, LOCAL_FILE_FIELDS);

bool record_has_networks(const struct local_record *r); /* its mode is a network */

/* The container whose network it uses, borrowed; NULL = none. */
const char *record_shared_container(const struct local_record *r);
NODISCARD int record_share_container(struct local_record *r, const char *id); /* -ENOMEM */

/* The format of the message for what such a container cannot have; its argument is the other one. */
#define LOCAL_CONFLICT(what)                                                                  \
    "conflicting options: " what " and the container type network mode; set it on container " \
    "%.100s"

/* By the name of its network, or the id of one of the cluster; NULL = none. */
struct local_endpoint *record_endpoint(const struct local_record *r, const char *network);

/* Takes the contents of `e` and gives it the first free interface, from the one that it has.  ERR_FULL, -ENOMEM */
NODISCARD int record_add_endpoint(struct local_record *r, struct local_endpoint *e);
void record_remove_endpoint(struct local_record *r, struct local_endpoint *e);

#endif /* NODE_WORKER_LOCAL_RECORD_H */
