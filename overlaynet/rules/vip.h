/* overlaynet/rules/vip.h - Builds the nf_tables rules inside a sandbox that lead connections from a
 * service's virtual IP to one of its tasks. Pure.
 *
 * Where a connection begins, in the sandbox of the client, its destination is changed to a ready
 * backend: one rule looks up (virtual IP, random slot) in one flat map. After that it is an
 * ordinary connection between two containers: no hop, no change of source, and conntrack keeps
 * what is established when a backend leaves the map. A virtual IP without a ready backend refuses
 * at once. Why so: docs/decisions/network-rules.md.
 *
 * What is in the map is a plan. It goes to the kernel as a whole table, as new contents of the maps,
 * or as its difference from the plan in force, which is a few slots for each backend that came or left. */
#ifndef OVERLAYNET_RULES_VIP_H
#define OVERLAYNET_RULES_VIP_H

#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/hash.h"
#include "overlaynet/names/services_table.h"
#include "overlaynet/rules/nft_batch.h"

#define VIP_TABLE        "shoal_services"
#define VIP_SLOTS_MIN    16 /* for each virtual IP: so many backends get the same share */
#define VIP_SLOTS_MAX    256
#define VIP_ELEMENTS_MAX 65536 /* of the map, before slots become fewer than backends */

struct vip_plan {
    unsigned slots;         /* of each virtual IP: a power of two */
    struct ip_addr *served; /* virtual IPs with a ready backend, sorted */
    size_t served_count;
    struct ip_addr *to;   /* slot s of served[i] leads to to[i * slots + s] */
    struct ip_addr *idle; /* the other virtual IPs, sorted */
    size_t idle_count;
};

/* Fills *out, for vip_plan_deinit(). `salt` is random for each sandbox, so that a share that cannot
 * be equal falls on other backends in each. Slots stay as in `before`, which may be zeroed, as far as
 * the shares allow.  -ENOMEM */
NODISCARD int vip_plan_make(const struct services_table *table, const struct id *node_id,
                            const struct id *networks, size_t count, uint32_t salt,
                            const struct vip_plan *before, struct vip_plan *out);
void vip_plan_deinit(struct vip_plan *p);
uint64_t vip_plan_hash(const struct vip_plan *p, const struct hash_seed *seed);

/* The resolver's ports at OVERLAY_RESOLVER_ADDRESS. */
struct vip_ports {
    uint16_t udp, tcp;
};

/* Writes the whole table, which must not exist: resolver and virtual IPs. With `counts_udp` it has counters,
 * of the UDP flows that it leads to backends. */
void vip_write_table(const struct vip_plan *p, const struct vip_ports *ports, bool counts_udp,
                     struct nft_batch *b);
/* Writes new contents of the maps. The table in force has the same `slots`. */
void vip_write_contents(const struct vip_plan *p, struct nft_batch *b);
/* The same if the maps have exactly `before`. It may write nothing. */
void vip_write_changes(const struct vip_plan *before, const struct vip_plan *p,
                       struct nft_batch *b);

#endif /* OVERLAYNET_RULES_VIP_H */
