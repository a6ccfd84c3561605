/* overlaynet/rules/vip_leads.h - Tracks the backends that a sandbox's flows to virtual IPs may lead
 * to, and decides which of these flows must end after a change. Pure.
 *
 * UDP leaves a backend as soon as that takes no new flows. TCP stays until the task is gone, or barred
 * by its role. */
#ifndef OVERLAYNET_RULES_VIP_LEADS_H
#define OVERLAYNET_RULES_VIP_LEADS_H

#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/hash.h"
#include "overlaynet/names/services_table.h"

enum vip_lead_state { VIP_LEAD_OPEN, VIP_LEAD_DRAINS, VIP_LEAD_GONE };

struct vip_lead {
    struct ip_addr vip, to;
    uint8_t state; /* enum vip_lead_state; no padding: it is hashed */
};

struct vip_leads {
    struct vip_lead *items; /* sorted; the owner frees it */
    size_t count;
    bool has_losses; /* some flows that were right before must end */
};

/* Backends that take flows, and those of `before` that no longer do.  -ENOMEM */
NODISCARD int vip_leads_make(const struct services_table *table, const struct id *networks,
                             size_t count, const struct vip_leads *before, struct vip_leads *out);

/* Of those that are not gone. */
uint64_t vip_leads_hash(const struct vip_leads *l, const struct hash_seed *seed);

/* Whether a backend of `vip` is gone; NULL: of any. */
bool vip_leads_have_gone(const struct vip_leads *l, const struct ip_addr *vip);

/* Whether a flow that was addressed to `vip` and led to `to` must end. */
bool vip_leads_end(const struct vip_leads *l, const struct ip_addr *vip, const struct ip_addr *to,
                   bool is_tcp);

#endif /* OVERLAYNET_RULES_VIP_LEADS_H */
