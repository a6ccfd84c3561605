/* node/worker/host/description.h - Describes this machine: name, platform, resources, addresses. */
#ifndef NODE_WORKER_HOST_DESCRIPTION_H
#define NODE_WORKER_HOST_DESCRIPTION_H

#include "node/shared/object/node.h"

struct machine_addresses {
    const char *hostname;        /* NULL: the machine's */
    const char *advertise;       /* address that other nodes use, without port */
    const char *listen, *gossip; /* "0.0.0.0:2377": only the ports count */
    const char *data;            /* address for container traffic, without port */
    unsigned data_port;
    const struct str_list *generic; /* resources, as generic_parse() takes them; NULL: none */
    const struct str_list *allowed_devices; /* NULL: none */
    bool allows_privileged;
};

/* Reads the machine. The caller owns *out (node_description_type).  -ENOMEM, negative errno */
NODISCARD int description_of_machine(const struct machine_addresses *a,
                                     struct node_description *out);

/* Sets only the version and the plugins, which are the same on each machine.  -ENOMEM */
NODISCARD int describe_engine(struct node_description *out);

#endif /* NODE_WORKER_HOST_DESCRIPTION_H */
