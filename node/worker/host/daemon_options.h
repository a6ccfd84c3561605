/* node/worker/host/daemon_options.h - Declares the settings of `shoal daemon`. node/daemon/daemon_options.h reads
 * them from the command line and the configuration file. */
#ifndef NODE_WORKER_HOST_DAEMON_OPTIONS_H
#define NODE_WORKER_HOST_DAEMON_OPTIONS_H

#include "base/log.h"
#include "node/worker/space/space_rules.h"

#define DAEMON_PATH_MAX   3072
#define DAEMON_CGROUP_MAX 200 /* what runtime_open accepts */

#define GOSSIP_PORT 7946 /* if the option names none */

struct str_list;

struct backup_options {
    const char *dir; /* of scheduled backups; NULL = none */
    mono_ns interval;
    unsigned keep;
};

struct daemon_options {
    const char *state_dir;     /* survives reboots */
    const char *run_dir;       /* on a tmpfs */
    const char *socket;        /* of the API */
    const char *docker_socket; /* a link to it for Docker's clients; NULL = none */
    const char *hostname;      /* NULL = the machine's */
    const char *listen;        /* links; NULL = as given at init or join, else "0.0.0.0:2377" */
    const char *gossip;        /* "0.0.0.0:7946" */
    const char *advertise;     /* address, interface or host name; NULL = the same, or chosen */
    unsigned data_port;        /* encrypted container traffic, UDP; 0 = the cluster's */
    bool no_relay;             /* forwards no traffic of other nodes' containers */
    uint64_t relay_rate;       /* bytes a second of it; 0 = no limit */
    const char *egress_subnet; /* of containers on this host; NULL = 172.31.192.0/18 */
    const char *address_pool;  /* of a new cluster; NULL = 10.0.0.0/8 */
    const char *address_hook;  /* NULL = none */
    mono_ns address_hook_limit;
    const char *public_address; /* this node's address on the internet; NULL = not configured */
    const char *oci_runtime;
    const char *cgroup_parent; /* of every container; NULL = the runtime's choice */
    const char *registries;    /* path of the file that docs/guides/registries.md describes */
    bool logs_json;            /* the default log driver is json-file */
    bool shut_down;            /* stop all containers instead of running a node */
    struct backup_options backup;
    struct disk_limit disk;
    struct image_limits images;
    enum log_level log_level;
    enum log_format log_format;
    const char *tls_listen, *metrics_listen; /* TCP addresses of the API; NULL = none */
    const char *tls_dir;
    bool tls_allows_tokens;
    const struct str_list *generic_resources; /* as given; they are valid. NULL = none */
    const struct str_list *allowed_devices;   /* likewise */
    bool allows_privileged;
    bool declines_upgrades, declines_reboots; /* that a manager asks for */
};

#endif /* NODE_WORKER_HOST_DAEMON_OPTIONS_H */
