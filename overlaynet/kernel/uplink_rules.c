/* Rules and settings of the host, compared with the desired ones and corrected. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "overlaynet/kernel/forwarding.h"
#include "overlaynet/kernel/netns.h"
#include "overlaynet/kernel/nft.h"
#include "overlaynet/kernel/nft_list.h"
#include "overlaynet/kernel/uplink_impl.h"

#define OTHERS_MAX 4096

struct others {
    const struct uplink *uplink;
    struct forwarding everywhere;
    struct egress_interface *items;
    size_t count;
};

/* nft has no way to write a name with a quote. */
static void add_other(void *ctx, const struct netlink_found *found)
{
    struct others *all = ctx;
    struct egress_interface other = { .is_bridge = strcmp(found->kind, "bridge") == 0 };
    struct forwarding own;

    if (found->index == all->uplink->bridge || found->master == all->uplink->bridge ||
        strchr(found->name, '"') != NULL || all->count == OTHERS_MAX)
        return;
    own = forwarding_read_interface(all->uplink->run_dir, found->name);
    other.forwards4 = own.for_others4 && !all->everywhere.for_others4;
    other.forwards6 = own.for_others6 && !all->everywhere.for_others6;
    memcpy(other.name, found->name, sizeof(other.name));
    if (other.is_bridge || other.forwards4 || other.forwards6)
        all->items[all->count++] = other;
}

/* The port of each container drops forged sources, so the kernel's two checks are not needed. A loose
 * rp_filter of the interface overrides a strict one of the host. */
static bool accept_own_sources(const char *ifname)
{
    char local[64], filter[64];

    (void)snprintf(local, sizeof(local), "ipv4/conf/%s/accept_local", ifname);
    (void)snprintf(filter, sizeof(filter), "ipv4/conf/%s/rp_filter", ifname);
    return netns_sysctl(local, "1") == 0 && netns_sysctl(filter, "2") == 0;
}

static void add_early(void *ctx, const struct netlink_found *found)
{
    struct egress_rules *r = ctx;
    bool has_replies =
        strcmp(found->name, EGRESS_BRIDGE) == 0 ||
        strncmp(found->name, INGRESS_IFNAME_PREFIX, strlen(INGRESS_IFNAME_PREFIX)) == 0;

    if (has_replies && strchr(found->name, '"') == NULL && r->early4_count < EGRESS_EARLY_MAX &&
        accept_own_sources(found->name))
        memcpy(r->early4[r->early4_count++], found->name, OVERLAY_IFNAME_MAX);
}

static int write_rules(struct uplink *u, struct buf *out)
{
    struct forwarding forwarding = forwarding_read(u->run_dir);
    struct others others = { u, forwarding, calloc(OTHERS_MAX, sizeof(*others.items)), 0 };
    struct egress_rules rules = { .subnet4 = u->subnet4,
                                  .subnet6 = u->subnet6,
                                  .drops_others4 = !forwarding.for_others4,
                                  .drops_others6 = !forwarding.for_others6,
                                  .is_for_old_nft = nft_is_old() };
    int rc = others.items == NULL ? -ENOMEM : netlink_list_links(u->nl, add_other, &others);

    rules.others = others.items;
    rules.other_count = others.count;
    /* Other hosts gain nothing, and so their ports need not depend on those settings. */
    if (rc == 0 && netlink_has_source_rules(u->nl))
        rc = netlink_list_links(u->nl, add_early, &rules);
    if (rc == 0)
        rc = egress_write_table(&rules, out);
    if (rc == 0)
        rc = buf_append_byte(out, '\0');
    free(others.items);
    return rc;
}

static int declare_maps(struct errmsg *why)
{
    struct nft_batch b;
    int rc;

    nft_batch_begin(&b, EGRESS_TABLE, NFT_TEXT_MAX);
    egress_declare_maps(&b);
    rc = nft_finish(&b);
    return rc < 0 ? errmsg_system(why, rc, "cannot create the maps of published ports") : 0;
}

int uplink_load_rules(struct uplink *u, unsigned *changes, struct errmsg *why)
{
    bool is_there = u->rules.len > 0 && !nft_has_lost_rules(EGRESS_TABLE, u->rule_count);
    struct buf text;
    int rc;

    buf_init(&text, u->rules.limit);
    rc = write_rules(u, &text);
    if (rc < 0) {
        (void)errmsg_system(why, rc, "rules of external connectivity");
        goto out;
    }
    if (!is_there || text.len != u->rules.len || memcmp(text.ptr, u->rules.ptr, text.len) != 0) {
        rc = nft_is_old() ? declare_maps(why) : 0;
        if (rc == 0)
            rc = nft_load((const char *)text.ptr, why);
        if (rc < 0) {
            u->rules.len = 0; /* the table may be there without them */
            goto out;
        }
        (*changes)++;
        u->rule_count = nft_count_rules(EGRESS_TABLE);
        buf_deinit(&u->rules);
        u->rules = text;
        buf_init(&text, 0);
        if (!is_there && !list_is_empty(&u->published))
            rc = uplink_load_ports(u, why);
    }
    /* Rules first: they drop what would come in otherwise. Without the setting published ports refuse
     * at 127.0.0.1. */
    (void)netns_sysctl("ipv4/conf/" EGRESS_BRIDGE "/route_localnet", "1");
out:
    buf_deinit(&text);
    return rc;
}

int uplink_check(struct uplink *u, unsigned *changes, struct errmsg *why)
{
    int rc;

    /* If someone has deleted the record, the rules would take the host for a router. */
    IGNORE(forwarding_begin(u->run_dir, FORWARDING_HOST_USED));
    rc = uplink_load_rules(u, changes, why);
    if (rc < 0)
        return rc;
    IGNORE(uplink_set_gateways(u)); /* without the bridge, the checks of sandboxes report it */
    IGNORE(netlink_prune_subnet_rules(u->nl)); /* what stays has no effect */
    rc = forwarding_enable(u->run_dir);
    if (rc < 0)
        return errmsg_system(why, rc,
                             "cannot turn on IP forwarding; containers reach only this host");
    return firewalls_accept(&u->firewalls, changes, why);
}
