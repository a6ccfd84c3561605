/* node/daemon/member/member_paths.c - Joins the overlay network's paths and the links between nodes: each
 * carries for the other what cannot go directly, and learns the addresses that the other has found.
 * This file also follows changes of this node's own address. */
#include <net/if.h>

#include "base/err.h"
#include "base/log.h"
#include "base/text/endpoint.h"
#include "node/daemon/member/member_impl.h"
#include "node/transport/driver/gossip_detour.h"

static bool is_gossip(struct slice datagram)
{
    struct detour_message message;

    return detour_read(datagram, &message) == 0;
}

void paths_carry(void *member, const struct id *to, struct slice packet, bool is_route)
{
    struct member *m = member;

    if (m->links == NULL)
        return;
    if (is_route)
        link_wish(m->links, to);
    link_send_datagram(m->links, to, packet);
}

void paths_on_message(void *member, const struct id *from, struct slice message)
{
    detour_receive(member, from, message);
}

void paths_on_datagram(void *member, const struct id *from, struct slice datagram)
{
    struct member *m = member;

    if (is_gossip(datagram))
        detour_receive(m, from, datagram);
    else if (m->overlay != NULL)
        overlay_carried(m->overlay, datagram);
}

bool paths_may_forward(void *member, struct slice datagram)
{
    struct member *m = member;

    return is_gossip(datagram) || (m->overlay != NULL && overlay_may_forward(m->overlay, datagram));
}

void paths_learn(struct member *m, const struct id *node)
{
    struct overlay_peer_status peer;
    char host[IP_TEXT_MAX], text[HOST_ADDRESS_LEN];

    if (m->links == NULL || m->overlay == NULL ||
        overlay_peer_status(m->overlay, node, &peer) < 0 || peer.route != OVERLAY_ROUTE_DIRECT ||
        peer.is_configured)
        return;
    host_address_with_port(ip_format(&peer.addr.addr, host), "", peer.addr.port, text);
    link_learn_host(m->links, node, text);
}

/* A manager behind 1:1 NAT may advertise its private address, and know no other until a packet arrives. */
static void suggest_link_address(struct member *m, const struct id *manager)
{
    struct endpoint_text parts;
    struct link_info link;
    char host[IP_TEXT_MAX];
    struct ip_addr addr;

    if (m->links != NULL && m->overlay != NULL && link_get_info(m->links, manager, &link) == 0 &&
        endpoint_split(link.peer.address, &parts) && endpoint_host(&parts, host, sizeof(host)) &&
        ip_parse(slice_of_str(host), &addr) == 0)
        overlay_peer_suggest(m->overlay, manager, &addr);
}

int paths_list_missing(const struct member *m, struct str_list *out)
{
    struct overlay_status status = { 0 };
    int rc = 0;

    if (m->overlay != NULL)
        overlay_status(m->overlay, &status);
    for (const struct omap_node *n = omap_first(&m->members.rows);
         n != NULL && status.peers_cut > 0 && rc == 0 && out->count < NO_PATH_MAX;
         n = omap_next(n)) {
        struct overlay_peer_status peer;
        struct id id;

        if (id_parse(omap_key(n), &id) == 0 && overlay_peer_status(m->overlay, &id, &peer) == 0 &&
            peer.cut_ns >= NO_PATH_NS)
            rc = str_list_append(out, id.text);
    }
    return rc;
}

/* --- This node's address */

/* An address that the user gave stays, and looking up a host name would block. */
static bool has_moved(const struct member *m)
{
    const char *wanted = str_or(m->cfg.options->advertise, str_or(m->file.advertise_as, NULL));
    char found[HOST_ADDRESS_LEN];
    struct ip_addr given;

    if (wanted == NULL ? !m->file.is_chosen : ip_parse(slice_of_str(wanted), &given) == 0)
        return false;
    if (host_address_is_own(m->file.advertise))
        return false;
    if (wanted == NULL)
        return host_address_only(found, sizeof(found)) == 0;
    return if_nametoindex(wanted) != 0 && host_address_resolve(wanted, found) == 0;
}

static void swap_addresses(struct node_description *a, struct node_description *b)
{
    const struct node_description kept = *a;

    a->link_addrs = b->link_addrs;
    a->gossip_addr = b->gossip_addr;
    a->data_addrs = b->data_addrs;
    b->link_addrs = kept.link_addrs;
    b->gossip_addr = kept.gossip_addr;
    b->data_addrs = kept.data_addrs;
}

static int move(struct member *m)
{
    struct node_description now = { 0 };
    struct gossip_addr addr;
    int rc = member_resolve_addresses(m);

    if (rc == 0)
        rc = member_describe(m, &now);
    if (rc == 0)
        swap_addresses(&m->description, &now);
    fields_deinit(&node_description_type, &now);
    if (rc < 0)
        return rc;
    if (m->gossip != NULL && gossip_addr_parse(m->description.gossip_addr, &addr) == 0)
        gossip_driver_address(m->gossip, &addr);
    traffic_describe(m);
    saver_request(m, SAVE_FILE);
    return 0;
}

void paths_tick(struct member *m)
{
    int rc = !m->is_closing && has_moved(m) ? move(m) : 0;

    if (rc < 0)
        log_warn("member", "cannot announce this node's new address: %s",
                 str_or(m->error, err_text(rc)));
    for (size_t i = 0; i < m->finder.manager_count; i++) {
        if (m->lost_since != 0)
            paths_learn(m, &m->finder.managers[i]);
        suggest_link_address(m, &m->finder.managers[i]);
    }
}
