/* node/manager/allocator/allocate.h - Allocates the addresses of services, tasks and nodes, the
 * subnets and VNIs (numbers on the wire) of networks, and published ports. Pure.
 *
 * Leases are not stored: they follow from the addresses of services, tasks and nodes in the store. A
 * new leader rebuilds them, then keeps them up to date. */
#ifndef NODE_MANAGER_ALLOCATOR_ALLOCATE_H
#define NODE_MANAGER_ALLOCATOR_ALLOCATE_H

#include "node/manager/plan/plan.h"

struct allocator;

NODISCARD int allocator_new(uint64_t seed, struct allocator **out); /* -ENOMEM */
void allocator_free(struct allocator *a);

/* Leadership begins. */
void allocator_start(struct allocator *a);
/* The next passes rebuild the leases from the store. Addresses released lately stay last in line. */
void allocator_reset(struct allocator *a);
/* Releases the addresses of what has stopped or is gone. */
void allocator_changed(struct allocator *a, const struct store_changes *changes);
/* Before the other functions, each pass. False: it is still rebuilding the leases, or p->err says why it
 * cannot; nothing may be allocated in this pass. */
bool allocator_begin(struct allocator *a, struct plan *p);

/* Gives networks their VNI and subnets, and nodes their addresses on ingress networks. */
void allocate_networks(struct allocator *a, struct plan *p);

/* Published ports and virtual IPs. False: there is none free; `why` says so. */
bool allocate_service(struct allocator *a, struct plan *p, const struct id *service_id,
                      struct errmsg *why);

/* Gives a NEW task its addresses and makes it PENDING, or sets status.err. */
void allocate_task(struct allocator *a, struct plan *p, const struct id *task_id);

/* The service's address in that network, or NULL. Borrowed. */
const struct virtual_ip *service_find_vip(const struct service *s, const struct id *network);

/* The networks that tasks of this service join: its own, and the ingress network when it
 * publishes ports there. Ids; borrowed from the arena. */
struct network_wish {
    struct id network_id;
    const struct str_list *aliases; /* NULL: none */
};
size_t allocate_wishes(struct plan *p, const struct service *s, struct network_wish **out);

/* False from a change of the spec's ports until the leader has allocated them. */
bool service_ports_follow_spec(const struct service *s);

#endif /* NODE_MANAGER_ALLOCATOR_ALLOCATE_H */
