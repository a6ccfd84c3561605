/* node/shared/object/membership.h - A node needs these settings to create or join a cluster. */
#ifndef NODE_SHARED_OBJECT_MEMBERSHIP_H
#define NODE_SHARED_OBJECT_MEMBERSHIP_H

#include "node/shared/object/node.h"

struct cluster_spec;

struct remote_manager {
    struct id node_id;
    char addr[64]; /* "10.0.0.1:2377" */
};

struct init_params {
    const char *listen;    /* "0.0.0.0:2377", or NULL: as configured */
    const char *advertise; /* NULL: chosen */
    const char *data_addr; /* for container traffic; NULL: as advertise */
    const struct cluster_spec *spec;
    const char *const *address_pools; /* CIDR */
    size_t address_pool_count;
    unsigned subnet_size; /* 0: default */
    unsigned data_port;   /* 0: as configured */
    enum availability availability;
    bool force_new_cluster; /* recover the cluster from this manager */
};

struct join_params {
    const char *listen, *advertise, *data_addr; /* as above */
    const char *const *remotes;                 /* "host:2377" */
    size_t remote_count;
    const char *token;
    struct str_map labels; /* of the node; borrowed */
    enum availability availability;
};

#endif /* NODE_SHARED_OBJECT_MEMBERSHIP_H */
