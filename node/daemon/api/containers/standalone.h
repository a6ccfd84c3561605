/* node/daemon/api/containers/standalone.h - Reads the fields of requests that set the networks, ports and
 * restart policy of a standalone container, for node/worker/local to serve. Pure. */
#ifndef NODE_DAEMON_API_CONTAINERS_STANDALONE_H
#define NODE_DAEMON_API_CONTAINERS_STANDALONE_H

#include <jansson.h>

#include "node/daemon/api/containers/create.h"
#include "node/worker/local/record.h"

#define PORT_BINDING_FIELDS(X, S)                   \
    X(S, 1, STR, LEN(64), addr, "HostIp", OPTIONAL) \
    X(S, 2, STR, LEN(32), ports, "HostPort", OPTIONAL)
FIELDS_STRUCT(port_binding, PORT_BINDING_FIELDS);

/* Docker has a map of lists, which tables cannot describe: each list is wrapped before it is read. */
#define PORT_BINDINGS_FIELDS(X, S) X(S, 1, LIST, OF(port_binding, 1024), list, "Bindings", OPTIONAL)
FIELDS_STRUCT(port_bindings, PORT_BINDINGS_FIELDS);

#define STANDALONE_HOST_FIELDS(X, S)                                                     \
    X(S, 1, MAP, OF(port_bindings, LOCAL_PORTS_MAX), bindings, "PortBindings", OPTIONAL) \
    X(S, 2, BOOL, ANY, publishes_all, "PublishAllPorts", OPTIONAL)                       \
    X(S, 3, STRUCT, local_restart, restart, "RestartPolicy", OPTIONAL)                   \
    X(S, 4, LIST_STR, COUNT(LOCAL_LINKS_MAX), links, "Links", OPTIONAL)
FIELDS_STRUCT(standalone_host, STANDALONE_HOST_FIELDS);

#define STANDALONE_NETWORKS_FIELDS(X, S) \
    X(S, 1, MAP, OF(local_endpoint, LOCAL_ENDPOINTS_MAX), endpoints, "EndpointsConfig", OPTIONAL)
FIELDS_STRUCT(standalone_networks, STANDALONE_NETWORKS_FIELDS);

/* POST /containers/create; struct container_create has the rest. */
#define STANDALONE_CREATE_FIELDS(X, S)                                                 \
    X(S, 1, STRUCT, standalone_host, host, "HostConfig", OPTIONAL)                     \
    X(S, 2, STRUCT, standalone_networks, networks, "NetworkingConfig", OPTIONAL)       \
    X(S, 3, MAP, OF(create_empty, LOCAL_PORTS_MAX), exposed, "ExposedPorts", OPTIONAL) \
    X(S, 4, BOOL, ANY, no_network, "NetworkDisabled", OPTIONAL)                        \
    X(S, 5, STR, LEN(64), mac, "MacAddress", OPTIONAL)
FIELDS_STRUCT(standalone_create, STANDALONE_CREATE_FIELDS);

/* POST /networks/ID/connect and disconnect */
#define NETWORK_CONNECT_FIELDS(X, S)                            \
    X(S, 1, STR, LEN(1, 256), container, "Container", REQUIRED) \
    X(S, 2, STRUCT, local_endpoint, endpoint, "EndpointConfig", OPTIONAL)
FIELDS_STRUCT(network_connect, NETWORK_CONNECT_FIELDS);

/* The record of a creation's `body`. Moves the network mode and host-gateway entries out
 * of `host`. `image_config` is the image's JSON text, or NULL.  ERR_INVALID, -ENOMEM */
NODISCARD int standalone_record(json_t *body, struct create_host *host, const char *image_config,
                                struct local_record *out, struct errmsg *err);

#endif /* NODE_DAEMON_API_CONTAINERS_STANDALONE_H */
