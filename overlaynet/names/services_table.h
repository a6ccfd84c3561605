/* overlaynet/names/services_table.h - Keeps the services and their backends, the tasks that serve
 * them, network by network. Pure.
 *
 * Copies of the caller's services and backends, indexed for the resolver. A backend may be set
 * before its service: the service then exists as a group without a name. Names are compared
 * without case, as in the DNS, and may have several owners. */
#ifndef OVERLAYNET_NAMES_SERVICES_TABLE_H
#define OVERLAYNET_NAMES_SERVICES_TABLE_H

#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/collections/list.h"
#include "base/collections/map.h"
#include "overlaynet/services.h"

#define SERVICES_NAME_MAX     253   /* of a name in the DNS, as text */
#define SERVICES_MAX          65536 /* in one network */
#define SERVICES_BACKENDS_MAX OVERLAY_ENDPOINTS_MAX

struct service_group;
struct backend;

/* A name and its owners. */
struct name_owner {
    struct list link;
    struct service_group *group; /* one of the two */
    struct backend *backend;
};

struct name_entry {
    struct list owners; /* struct name_owner, in the order in which they came */
    size_t owner_count;
};

struct names {
    char **texts; /* lower case; own names, then aliases */
    struct name_owner *owners;
    size_t count, own_count;
};

struct backend {
    struct list link; /* in its group */
    struct service_group *group;
    struct id endpoint_id, node_id;
    struct ip_addr ip4, ip6;
    uint64_t slot;
    bool ready, starting, fallback, gateway, primary, replica;
    uint8_t mac[OVERLAY_MAC_LEN];
    struct names names;
    size_t target_count;
    struct overlay_target targets[];
};

struct service_group {
    struct service_net *net;
    struct id service_id;
    char service_name[OVERLAY_NAME_MAX]; /* as its backends have it; "" = none */
    struct list backends;                /* in the order in which they came */
    size_t ready_count;
    size_t primary_count; /* ready backends that are primaries */
    /* True once the table has the service's definition; its backends may be added earlier. The
     * fields below are valid only if this is true. */
    bool is_stated;
    char stack[OVERLAY_NAME_MAX]; /* "" = none */
    enum overlay_service_mode mode;
    struct ip_addr vip;
    struct overlay_published *ports;
    size_t port_count;
    bool prefers_local;
    struct names names; /* its name, then aliases */
};

struct service_net {
    struct id id;
    char name[OVERLAY_NAME_MAX]; /* "" = unknown */
    struct map groups;           /* struct service_group, by service id */
    struct map backends;         /* struct backend, by endpoint id; gateways too */
    struct map names;            /* struct name_entry, by lower-case name */
    size_t gateway_count;
};

struct services_table {
    struct hash_seed seed;
    struct map nets;        /* struct service_net, by id */
    struct map unreachable; /* node ids; the values are not used */
    struct map suspect;     /* likewise */
    struct map cut;         /* likewise: this node has no path to them */
    bool is_frozen;         /* nobody updates it, so the backends of other nodes may be gone */
};

void services_table_init(struct services_table *t, const struct hash_seed *seed);
void services_table_deinit(struct services_table *t);

/* The four below return as those of overlay_services, and 1 when something changed. A refused
 * change leaves the table as it was. */
NODISCARD int services_table_set(struct services_table *t, const struct overlay_service *service);
int services_table_remove(struct services_table *t, const struct id *network_id,
                          const struct id *service_id);
NODISCARD int services_table_set_backend(struct services_table *t,
                                         const struct overlay_backend *backend);
int services_table_remove_backend(struct services_table *t, const struct id *network_id,
                                  const struct id *endpoint_id);
/* 1 when this is news.  ERR_FULL, -ENOMEM */
NODISCARD int services_table_reachable(struct services_table *t, const struct id *node_id,
                                       bool reachable);
NODISCARD int services_table_cut(struct services_table *t, const struct id *node_id, bool is_cut);
NODISCARD int services_table_suspect(struct services_table *t, const struct id *node_id,
                                     bool suspect);

/* Frees a network with its services and backends. */
void services_table_forget(struct services_table *t, struct service_net *net);

/* Names a network that has services or backends: "web" is "web.shop" too. */
void services_table_name(struct services_table *t, const struct id *network_id, const char *name);

/* NULL when nothing was stated there. */
struct service_net *services_table_net(const struct services_table *t, const struct id *network_id);

/* Whether new connections may go to it. */
bool services_table_takes(const struct services_table *t, const struct backend *b);
/* Whether it is not ready, but its peers may connect to it. */
bool services_table_starts(const struct services_table *t, const struct backend *b);
/* Whether the backend may get new connections although it is still starting. That requires its
 * `fallback` flag, a reachable node, and a service without any ready backend. */
bool services_table_falls_back(const struct services_table *t, const struct backend *b);
/* Whether its role forbids connections through the virtual IP and published ports, open ones too. */
bool backend_is_barred(const struct backend *b);
/* Whether load balancing chooses it: on a suspect node only if the service has no other. */
bool services_table_prefers(const struct services_table *t, const struct backend *b);

/* The backend's port to which a port of its service leads; 0 = none. */
uint16_t backend_target(const struct backend *b, const struct overlay_published *port);

/* Owners of a name, in upper or lower case; NULL = none. */
const struct name_entry *service_net_find(const struct service_net *net, struct slice name);

/* "web.example" and the like: labels of letters, digits, '-' and '_'. */
bool services_is_name(const char *name);
/* "eth0.7" and the like: a name that begins with a letter and fits an interface. */
bool services_is_interface(const char *name);

#endif /* OVERLAYNET_NAMES_SERVICES_TABLE_H */
