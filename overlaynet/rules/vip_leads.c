#include "overlaynet/rules/vip_leads.h"

#include <errno.h>
#include <stdlib.h>

static int compare_vips(const void *a, const void *b)
{
    const struct vip_lead *x = a, *y = b;

    return ip_cmp(&x->vip, &y->vip);
}

static int compare_leads(const void *a, const void *b)
{
    const struct vip_lead *x = a, *y = b;
    int by_vip = compare_vips(a, b);

    return by_vip != 0 ? by_vip : ip_cmp(&x->to, &y->to);
}

static const struct vip_lead *find(const struct vip_leads *l, const struct vip_lead *key,
                                   int (*compare)(const void *, const void *))
{
    return l->count == 0 ? NULL : bsearch(key, l->items, l->count, sizeof(*key), compare);
}

static void sort(struct vip_leads *l)
{
    qsort(l->items, l->count, sizeof(*l->items), compare_leads);
}

static bool has_vip(const struct service_group *g)
{
    return g->is_stated && g->mode == OVERLAY_VIP && !ip_is_none(&g->vip);
}

static void add_group(const struct services_table *t, const struct service_group *g,
                      const struct vip_leads *before, struct vip_leads *out)
{
    if (!has_vip(g))
        return;
    LIST_EACH (it, &g->backends) {
        const struct backend *b = CONTAINER_OF(it, struct backend, link);
        struct vip_lead lead = { .vip = g->vip, .to = g->vip.len == IP4_LEN ? b->ip4 : b->ip6 };

        if (backend_is_barred(b)) { /* always listed: a new daemon does not know what it was */
            const struct vip_lead *was = find(before, &lead, compare_leads);

            lead.state = VIP_LEAD_GONE;
            out->has_losses = out->has_losses || (was != NULL && was->state != VIP_LEAD_GONE);
        } else if (!services_table_takes(t, b) && !services_table_falls_back(t, b)) {
            const struct vip_lead *was = find(before, &lead, compare_leads);

            if (was == NULL || was->state == VIP_LEAD_GONE)
                continue;
            lead.state = VIP_LEAD_DRAINS;
            out->has_losses = out->has_losses || was->state == VIP_LEAD_OPEN;
        }
        out->items[out->count++] = lead;
    }
}

/* A service loses its virtual IP at once when it leaves a network; its tasks stop later. */
static bool outlasts_vip(const struct service_net *net, const struct ip_addr *to)
{
    struct map_iter groups = { 0 };

    while (net != NULL && map_next(&net->groups, &groups)) {
        const struct service_group *g = groups.value;

        if (has_vip(g))
            continue;
        LIST_EACH (it, &g->backends) {
            const struct backend *b = CONTAINER_OF(it, struct backend, link);

            if (ip_cmp(to, to->len == IP4_LEN ? &b->ip4 : &b->ip6) == 0)
                return true;
        }
    }
    return false;
}

static void add_former(const struct services_table *table, const struct id *networks, size_t count,
                       const struct vip_leads *before, struct vip_leads *out)
{
    const struct vip_leads living = *out;

    for (size_t i = 0; i < before->count; i++) {
        struct vip_lead lead = before->items[i];

        if (lead.state == VIP_LEAD_GONE || find(&living, &lead, compare_leads) != NULL)
            continue;
        lead.state = VIP_LEAD_GONE;
        for (size_t k = 0; k < count; k++)
            if (outlasts_vip(services_table_net(table, &networks[k]), &lead.to))
                lead.state = VIP_LEAD_DRAINS;
        out->items[out->count++] = lead;
        out->has_losses = out->has_losses || lead.state != before->items[i].state;
    }
    if (out->count > living.count)
        sort(out);
}

int vip_leads_make(const struct services_table *table, const struct id *networks, size_t count,
                   const struct vip_leads *before, struct vip_leads *out)
{
    size_t most = before->count;

    for (size_t i = 0; i < count; i++) {
        const struct service_net *net = services_table_net(table, &networks[i]);

        most += net == NULL ? 0 : net->backends.count;
    }
    *out = (struct vip_leads){ .items = calloc(most + 1, sizeof(*out->items)) };
    if (out->items == NULL)
        return -ENOMEM;
    for (size_t i = 0; i < count; i++) {
        const struct service_net *net = services_table_net(table, &networks[i]);
        struct map_iter it = { 0 };

        while (net != NULL && map_next(&net->groups, &it))
            add_group(table, it.value, before, out);
    }
    sort(out);
    add_former(table, networks, count, before, out);
    return 0;
}

uint64_t vip_leads_hash(const struct vip_leads *l, const struct hash_seed *seed)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < l->count; i++)
        if (l->items[i].state != VIP_LEAD_GONE)
            sum += hash_bytes(seed, slice_of(&l->items[i], sizeof(l->items[i])));
    return sum;
}

bool vip_leads_have_gone(const struct vip_leads *l, const struct ip_addr *vip)
{
    for (size_t i = 0; i < l->count; i++)
        if (l->items[i].state == VIP_LEAD_GONE && (vip == NULL || ip_equal(vip, &l->items[i].vip)))
            return true;
    return false;
}

bool vip_leads_end(const struct vip_leads *l, const struct ip_addr *vip, const struct ip_addr *to,
                   bool is_tcp)
{
    const struct vip_lead key = { .vip = *vip, .to = *to };
    const struct vip_lead *lead = find(l, &key, compare_leads);

    if (lead == NULL) /* from before the daemon started; a TCP connection may still drain */
        return !is_tcp && find(l, &key, compare_vips) != NULL;
    return is_tcp ? lead->state == VIP_LEAD_GONE : lead->state != VIP_LEAD_OPEN;
}
