/* node/daemon/member/member_report.c - Collects the health reports of this node and of others. Only facts
 * are collected here; node/manager/explain/node_report.c decides what they mean. */
#include "node/daemon/member/member_report.h"

#include <ifaddrs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "base/text/parse.h"
#include "node/daemon/member/member_impl.h"
#include "node/transport/link/address.h"
#include "node/worker/host/memory.h"
#include "node/worker/peer/reports.h"

#define INODES_FREE_MIN   256
#define GOSSIP_SILENCE_NS (10 * NS_PER_S)
#define DUPLICATE_KEPT_NS (150 * NS_PER_S) /* gossip repeats its notice at least once a minute */

static void read_machine(const char *state_dir, struct node_report *out)
{
    long cpus = sysconf(_SC_NPROCESSORS_ONLN);
    struct statvfs fs;
    double load;

    out->time = clock_wall();
    out->memory = uv_get_total_memory();
    out->memory_free = memory_available();
    if (cpus > 0 && getloadavg(&load, 1) == 1)
        out->load = (uint64_t)(100 * load / (double)cpus);
    if (statvfs(state_dir, &fs) == 0) {
        out->disk = (uint64_t)fs.f_blocks * fs.f_frsize;
        out->disk_free = (uint64_t)fs.f_bavail * fs.f_frsize;
        out->lacks_inodes = fs.f_files > 0 && fs.f_favail < INODES_FREE_MIN;
    }
}

static bool is_foreign(const char *address)
{
    char text[LINK_ADDRESS_LEN] = "";
    struct ifaddrs *all;

    if (getifaddrs(&all) < 0)
        return false;
    for (const struct ifaddrs *i = all; i != NULL && strcmp(text, address) != 0; i = i->ifa_next)
        if (i->ifa_addr != NULL &&
            (i->ifa_addr->sa_family == AF_INET || i->ifa_addr->sa_family == AF_INET6))
            address_format_host(i->ifa_addr, text);
    freeifaddrs(all);
    return strcmp(text, address) != 0;
}

static bool is_behind_nat(const struct member *m)
{
    struct ip_addr advertised;

    return ip_parse(slice_of_str(m->file.advertise), &advertised) == 0 &&
           overlay_is_seen_at(m->overlay, &advertised);
}

static bool is_gossip_silent(const struct member *m)
{
    if (m->gossip == NULL)
        return m->has_record; /* it could not start */
    return uv_hrtime() - gossip_driver_silent_since(m->gossip) > GOSSIP_SILENCE_NS;
}

static int describe_route(const struct member *m, const struct overlay_peer_status *peer,
                          struct node_path *out)
{
    char host[IP_TEXT_MAX], address[HOST_ADDRESS_LEN], reason[256];
    const char *others = "and no other address, relay or TCP link reaches the node";

    host_address_with_port(ip_format(&peer->addr.addr, host), "", peer->addr.port, address);
    switch (peer->route) {
    case OVERLAY_ROUTE_DIRECT:
        out->route = ROUTE_DIRECT;
        return str_set(&out->via, address);
    case OVERLAY_ROUTE_RELAY:
        out->route = ROUTE_RELAY;
        others = "nor does another address: a firewall or NAT is between the two nodes";
        if (str_set(&out->via, member_list_name(&m->members, &peer->relay)) < 0)
            return -ENOMEM;
        break;
    case OVERLAY_ROUTE_CARRIED:
        out->route = ROUTE_TCP;
        others = "nor does another address or a relay";
        break;
    case OVERLAY_ROUTE_NONE:
        break;
    }
    (void)snprintf(reason, sizeof(reason), "%s/udp does not answer, %s", address, others);
    return str_set(&out->reason, reason);
}

static int add_path(const struct member *m, const struct id *id,
                    const struct overlay_peer_status *peer, struct node_report *out)
{
    struct node_path *path;

    out->peers_cut += peer->route == OVERLAY_ROUTE_NONE;
    if (out->paths.count == REPORT_PATHS_MAX) {
        out->paths_left_out++;
        return 0;
    }
    path = LIST_ADD(&out->paths);
    if (path == NULL || str_set(&path->name, member_list_name(&m->members, id)) < 0)
        return -ENOMEM;
    path->node = *id;
    path->rtt_us = (peer->rtt_ns + NS_PER_US - 1) / NS_PER_US;
    if (peer->route == OVERLAY_ROUTE_DIRECT || peer->route == OVERLAY_ROUTE_RELAY)
        path->mtu = peer->path_mtu;
    return describe_route(m, peer, path);
}

/* Peers that need no path are left out. */
static int add_paths(const struct member *m, enum overlay_route route, struct node_report *out)
{
    int rc = 0;

    for (const struct omap_node *n = omap_first(&m->members.rows); n != NULL && rc == 0;
         n = omap_next(n)) {
        struct overlay_peer_status peer;
        struct id id;

        if (id_parse(omap_key(n), &id) == 0 && overlay_peer_status(m->overlay, &id, &peer) == 0 &&
            peer.route == route && (route != OVERLAY_ROUTE_NONE || peer.cut_ns >= NO_PATH_NS))
            rc = add_path(m, &id, &peer, out);
    }
    return rc;
}

static int read_overlay(const struct member *m, struct node_report *out)
{
    static const enum overlay_route worst_first[] = { OVERLAY_ROUTE_NONE, OVERLAY_ROUTE_CARRIED,
                                                      OVERLAY_ROUTE_RELAY, OVERLAY_ROUTE_DIRECT };
    const struct overlay_unrouted unrouted = overlay_unrouted(m->overlay);
    struct overlay_counters counters;
    struct overlay_status status;
    int rc = overlay_stats(m->overlay, NULL, &counters);

    if (rc < 0)
        return rc;
    overlay_status(m->overlay, &status);
    out->data_port = m->data_port;
    out->relayed_bytes = counters.relayed_bytes + links_counters(m->links)->forwarded_bytes;
    out->relay_refused = counters.drops.relay_limit;
    rc = str_set(&out->firewall_error, status.host_error);
    if (rc == 0)
        rc = str_set(&out->unrouted4, unrouted.ip4);
    if (rc == 0)
        rc = str_set(&out->unrouted6, unrouted.ip6);
    for (size_t i = 0; i < ARRAY_LEN(worst_first) && rc == 0; i++)
        rc = add_paths(m, worst_first[i], out);
    return rc;
}

static int read_hidden_names(const struct member *m, struct node_report *out)
{
    struct overlay_hidden_name all[OVERLAY_HIDDEN_NAMES_MAX];
    const size_t count = m->services == NULL ? 0 : overlay_services_hidden_names(m->services, all);

    for (size_t i = 0; i < count && i < REPORT_HIDDEN_MAX; i++) {
        struct hidden_name *h = LIST_ADD(&out->hidden_names);
        char text[IP_TEXT_MAX];

        if (h == NULL || str_set(&h->name, all[i].name) < 0 ||
            str_set(&h->network, all[i].network) < 0 ||
            str_set(&h->address, ip_format(&all[i].address, text)) < 0)
            return -ENOMEM;
    }
    return 0;
}

static int read_refusals(const struct member *m, struct node_report *out)
{
    size_t count = 0;
    const struct overlay_refusal *all =
        m->services == NULL ? NULL : overlay_services_refusals(m->services, &count);

    for (size_t i = 0; i < count && i < REPORT_REFUSED_MAX; i++) {
        struct refused_source *r = LIST_ADD(&out->refused);

        if (r == NULL || str_set(&r->service, all[i].service) < 0 ||
            str_set(&r->source, all[i].source) < 0 ||
            str_set(&r->protocol, all[i].protocol == IPPROTO_UDP ? "udp" : "tcp") < 0)
            return -ENOMEM;
        r->port = all[i].port;
        r->count = all[i].count;
        r->is_audit = all[i].is_audit;
    }
    return 0;
}

/* A new link may take a relay only because the other manager was just starting. */
static int find_relayed_manager(const struct member *m, struct node_report *out)
{
    for (size_t i = 0; i < m->finder.manager_count; i++) {
        const struct id *id = &m->finder.managers[i];
        struct link_info link;

        if (link_get_info(m->links, id, &link) == 0 && link.is_relayed &&
            link.peer.role == ROLE_MANAGER && uv_hrtime() - link.since >= NO_PATH_NS)
            return str_set(&out->relayed_manager, member_list_name(&m->members, id));
    }
    return 0;
}

static int read_refused_links(const struct member *m, struct node_report *out)
{
    for (size_t i = 0; i < LINK_REFUSALS_MAX; i++) {
        const struct link_refusal *r = &links_refusals(m->links)[i];
        struct refused_link *link;

        if (!refusal_is_worth_reporting(m, r))
            continue;
        link = LIST_ADD(&out->refused_links);
        if (link == NULL || str_set(&link->name, member_list_has(&m->members, &r->node)
                                                     ? member_list_name(&m->members, &r->node)
                                                     : str_or(r->host, r->node.text)) < 0)
            return -ENOMEM;
        link->node = r->node;
        link->is_by_peer = r->is_by_peer;
        if (r->reason == ERR_EXPIRED)
            link->cause = r->has_lapsed ? REFUSAL_LAPSED : REFUSAL_DATE;
        else
            link->cause = r->reason == ERR_UNAVAILABLE || r->reason == ERR_REMOVED
                              ? REFUSAL_NO_MEMBER
                              : REFUSAL_ROOT;
    }
    return 0;
}

void member_set_https(struct member *m, const struct served *served)
{
    m->https = served;
}

void member_set_usage(struct member *m, const struct node_usage *usage)
{
    m->usage = usage;
}

void member_set_crashed(struct member *m, const struct crashed_container_list *crashed)
{
    m->crashed = crashed;
}

static int count_grants(const struct store *s, struct node_report *out)
{
    struct store_iter it;

    out->grants = malloc(sizeof(*out->grants));
    if (out->grants == NULL)
        return -ENOMEM;
    *out->grants = store_count(s, OBJECT_GRANT);
    STORE_EACH (&it, s, OBJECT_GRANT, struct grant, g)
        out->newest_grant = MAX(out->newest_grant, g->version.index);
    return 0;
}

static int read_crashed(const struct member *m, struct node_report *out)
{
    for (size_t i = 0; m->crashed != NULL && i < m->crashed->count; i++) {
        struct crashed_container *copy = LIST_ADD(&out->crashed);

        if (copy == NULL || fields_copy(&crashed_container_type, &m->crashed->items[i], copy) < 0)
            return -ENOMEM;
    }
    return 0;
}

const struct node_usage *member_usage(void *member)
{
    const struct member *m = member;

    return m->usage;
}

static int read_misdirected(const struct member *m, struct node_report *out)
{
    struct overlay_misdirected all[OVERLAY_MISDIRECTED_MAX];
    const size_t count = m->services == NULL ? 0 : overlay_services_misdirected(m->services, all);

    for (size_t i = 0; i < count && i < REPORT_MISDIRECTED_MAX; i++) {
        struct misdirected_port *p = LIST_ADD(&out->misdirected);
        const struct ip_addr *addr = &all[i].listens_at.addr;
        char text[IP_TEXT_MAX];

        if (p == NULL || str_set(&p->name, all[i].owner) < 0 ||
            (!ip_is_none(addr) && str_set(&p->address, ip_format(addr, text)) < 0))
            return -ENOMEM;
        p->is_standalone = all[i].is_local;
        p->port = all[i].port;
        p->listen_port = all[i].listens_at.port;
    }
    return 0;
}

void member_backlog(void *member, struct backlog *out)
{
    const struct member *m = member;

    *out = (struct backlog){ .agent_is_busy = m->state != MEMBER_NONE };
    if (member_agent(m) != NULL)
        agent_driver_backlog(member_agent(m), out);
    if (member_manager(m) != NULL)
        manager_backlog(member_manager(m), out);
}

int member_report_ports(void *member, const struct port_question *q, struct node_report *out)
{
    const struct member *m = member;

    if (m->agent == NULL || m->is_closing)
        return 0;
    /* A question with ports is about a change that is yet to come. */
    if ((q == NULL || q->ranges.count == 0) && read_misdirected(m, out) < 0)
        return -ENOMEM;
    return agent_driver_port_conflicts(m->agent, q, &out->ports);
}

int member_report(void *member, struct node_report *out)
{
    const struct member *m = member;
    const struct manager *manager = member_manager(m);
    int rc;

    read_machine(m->cfg.options->state_dir, out);
    if (m->state != MEMBER_ACTIVE || m->is_closing || m->overlay == NULL)
        return 0;
    out->cert_start = m->identity.cert.not_before;
    out->cert_end = m->identity.cert.not_after;
    out->applied = manager == NULL ? 0 : store_applied(manager_store(manager));
    out->lacks_manager = manager == NULL && m->is_searching;
    out->is_refused = refusals_by_managers(m);
    rc = read_overlay(m, out);
    if (rc == 0)
        rc = read_refused_links(m, out);
    for (size_t i = 0; i < CONDITION_MEMORY && rc == 0 && manager == NULL; i++)
        if (m->problems.faults[i][0] != '\0')
            rc = copy_error_set(&out->fault, m->problems.faults[i]);
    if (rc == 0)
        rc = read_refusals(m, out);
    if (rc == 0)
        rc = read_hidden_names(m, out);
    if (rc == 0)
        rc = read_crashed(m, out);
    if (rc == 0)
        rc = member_report_ports(member, NULL, out);
    if (rc == 0 && manager != NULL)
        rc = find_relayed_manager(m, out);
    if (rc == 0 && manager != NULL)
        rc = count_grants(manager_store(manager), out);
    if (rc == 0 && uv_hrtime() - m->duplicate_at < DUPLICATE_KEPT_NS)
        rc = str_set(&out->duplicate, m->duplicate);
    if (rc == 0 && m->https != NULL)
        rc = fields_copy(&served_type, m->https, &out->https);
    if (rc == 0 && is_foreign(m->file.advertise) && !is_behind_nat(m))
        rc = str_set(&out->foreign_addr, m->file.advertise);
    if (rc == 0 && is_gossip_silent(m))
        rc = str_set(&out->silent_addr, m->description.gossip_addr);
    return rc;
}

int member_survey(void *member, struct survey *survey, void (*done)(void *owner), void *owner)
{
    const struct member *m = member;
    struct links *links = member_links(m);

    if (links == NULL)
        return ERR_UNAVAILABLE;
    for (size_t i = 0; i < survey->probes.count; i++) {
        struct node_probe *p = &survey->probes.items[i];

        if (!id_equal(&p->node, &m->identity.cert.node))
            continue;
        p->is_own = p->wants_docker != NULL; /* the collection answers it, on a thread */
        if (p->is_own)
            continue;
        if (p->wants_ports != NULL)
            IGNORE(member_report_ports(member, p->wants_ports, &p->report)); /* others may know */
        if (p->wants_usage != NULL && usage_select(m->usage, p->wants_usage, &p->usage) < 0)
            return -ENOMEM;
        p->result = PROBE_ANSWERED; /* there is no link to itself */
    }
    return reports_collect(m->cfg.loop, m->cfg.options->state_dir, links, survey, done, owner);
}
