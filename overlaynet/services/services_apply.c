/* Enters the namespace, loads the rules, makes the routes, leaves. A change of backends concerns every
 * sandbox of their network, and has a short way: only the difference, through a socket that stays open. */
#include "overlaynet/services/services_apply.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/log.h"
#include "overlaynet/kernel/conntrack.h"
#include "overlaynet/kernel/forwarding.h"
#include "overlaynet/kernel/netlink.h"
#include "overlaynet/kernel/netns.h"
#include "overlaynet/kernel/nft.h"
#include "overlaynet/kernel/nft_list.h"
#include "overlaynet/rules/entrance.h"

/* Replies to a connection through a gateway leave by another interface than the route to the client,
 * and what arrives seems to come in at the wrong one. */
static void allow_marked_routes(const struct services_apply_sandbox *a)
{
    char name[96];

    (void)netns_sysctl("ipv4/tcp_fwmark_accept", "1");
    (void)netns_sysctl("ipv4/fwmark_reflect", "1");
    (void)netns_sysctl("ipv6/fwmark_reflect", "1");
    (void)netns_sysctl("ipv4/conf/all/rp_filter", "0");
    for (size_t i = 0; i < a->interface_count; i++) {
        (void)snprintf(name, sizeof(name), "ipv4/conf/%s/rp_filter", a->ifnames[i]);
        (void)netns_sysctl(name, "0"); /* absent if the interface was removed meanwhile */
    }
}

/* The kernel remembers a connection that the server has reset for 10 s, and one that got no answer for 120 s.
 * It leads a new one from the same port to the same task, which may have stopped. Without these settings only
 * those few fail. */
static void forget_failures_soon(void)
{
    (void)netns_sysctl("netfilter/nf_conntrack_tcp_timeout_close", "0");
    (void)netns_sysctl("netfilter/nf_conntrack_tcp_timeout_syn_sent", "5");
}

static int make_marked_route(struct netlink *nl, const struct ingress_gateway *g)
{
    uint32_t mark = ingress_mark(&g->ip4);
    int rc = netlink_set_marked_route(nl, mark, &g->ip4);

    if (rc == 0 && !ip_is_none(&g->ip6))
        rc = netlink_set_marked_route(nl, mark, &g->ip6);
    return rc;
}

/* An unmarked answer must find some route before the rules can say which. */
static int make_last_routes(struct netlink *nl, const struct services_apply_sandbox *a)
{
    int rc = netlink_set_last_udp_table(nl, ingress_mark(&a->gateways[0].ip4), IP4_LEN);

    for (size_t i = 0; rc == 0 && i < a->gateway_count; i++)
        if (!ip_is_none(&a->gateways[i].ip6))
            return netlink_set_last_udp_table(nl, ingress_mark(&a->gateways[i].ip4), IP6_LEN);
    return rc;
}

static int make_marked_routes(const struct services_apply_sandbox *a)
{
    struct netlink *nl = NULL;
    int rc = 0;

    if (a->gateway_count == 0)
        return 0;
    allow_marked_routes(a);
    rc = netlink_open(&nl);
    if (rc == 0 && a->is_check && a->counts->routes != 0 &&
        a->counts->routes == netlink_hash_marked_routes(nl)) {
        netlink_close(nl);
        return 0;
    }
    for (size_t i = 0; rc == 0 && i < a->gateway_count; i++)
        rc = make_marked_route(nl, &a->gateways[i]);
    if (rc == 0)
        rc = make_last_routes(nl, a);
    a->counts->routes = rc == 0 ? netlink_hash_marked_routes(nl) : 0;
    netlink_close(nl);
    return rc;
}

/* Counters at zero say that the sandbox has never sent UDP to a virtual IP. So a new table gets none unless
 * that is known. */
static void write_table(const struct services_apply_sandbox *a, struct nft_batch *batch)
{
    const struct vip_ports ports = { .udp = a->sockets->udp_port, .tcp = a->sockets->tcp_port };
    bool has_table = nft_has_table(VIP_TABLE);

    if (has_table) /* deleting is slow: nft_send() */
        nft_table_remove(batch, VIP_TABLE);
    vip_write_table(a->plan, &ports,
                    has_table ? nft_has_counted_nothing(VIP_TABLE) : a->counts->main == 0, batch);
}

static int send_rules(const struct services_apply_sandbox *a)
{
    struct nft_batch batch;
    int rc;

    if (a->is_whole) { /* the namespace may be a new one */
        nft_close(*a->netlink);
        *a->netlink = NULL;
    }
    nft_batch_begin(&batch, VIP_TABLE, SERVICES_RULES_MAX);
    if (a->is_whole)
        write_table(a, &batch);
    else
        vip_write_contents(a->plan, &batch);
    if (a->is_whole && a->clears_text && nft_has_table(SERVICES_MARKS_TABLE))
        nft_table_remove(&batch, SERVICES_MARKS_TABLE);
    if (a->allowed_before != NULL)
        allow_write_changes(a->allowed_before, a->allowed, &batch);
    else if (a->allow_text == NULL && nft_has_table(ALLOW_TABLE))
        nft_table_remove(&batch, ALLOW_TABLE);
    rc = nft_batch_end(&batch);
    if (rc == 0)
        rc = nft_send_keeping(&batch, a->netlink);
    nft_batch_deinit(&batch);
    return rc;
}

/* Without zones, which a kernel may lack, only connections with equal source ports suffer. */
static int load_text(const struct services_apply_sandbox *a, struct errmsg *why)
{
    const char *text = (const char *)a->text->ptr;

    if (!nft_has_table(SERVICES_MARKS_TABLE) && nft_load(text, why) == 0)
        return 0;
    return nft_load(text + a->zones_len, why);
}

static int load_allow(const struct services_apply_sandbox *a, struct errmsg *why)
{
    struct buf text;
    int rc;

    buf_init(&text, SERVICES_RULES_MAX);
    buf_put(&text, a->allow_text->ptr, a->allow_text->len);
    rc = allow_write_elements(a->allowed, &text);
    if (rc == 0)
        rc = buf_append_byte(&text, '\0');
    if (rc == 0)
        rc = nft_load((const char *)text.ptr, why);
    buf_deinit(&text);
    a->counts->allow = nft_count_rules(ALLOW_TABLE);
    if (rc < 0) /* -ENOENT would tell callers that the sandbox is gone */
        return errmsg_prefix(why, rc == -ENOENT ? ERR_UNSUPPORTED : rc, "network rules");
    return 0;
}

static int load(const struct services_apply_sandbox *a, struct errmsg *why)
{
    int rc = a->allow_text != NULL && a->allowed_before == NULL ? load_allow(a, why) : 0;

    if (rc < 0)
        return rc;
    rc = send_rules(a);
    if (rc == -ENOENT) { /* which tells callers that the sandbox is gone */
        (void)errmsg_set(why, rc, "rules of virtual IPs: %s",
                         a->is_whole ? "the kernel lacks an expression of nf_tables"
                                     : "another program removed them");
        return ERR_UNSUPPORTED;
    }
    if (rc < 0) {
        (void)errmsg_set(why, rc, "rules of virtual IPs: %s", err_text(rc));
        return rc;
    }
    if (a->plan->served_count > 0)
        forget_failures_soon();
    if (a->is_whole)
        a->counts->main = nft_count_rules(VIP_TABLE);
    if (a->clears_text)
        a->counts->marks = a->counts->datagrams = 0;
    if (!a->has_text)
        return 0;
    rc = load_text(a, why);
    a->counts->marks = nft_count_rules(SERVICES_MARKS_TABLE);
    a->counts->datagrams = nft_count_rules(SERVICES_DATAGRAMS_TABLE);
    return rc;
}

static int restore_rules(const struct services_apply_sandbox *a, struct errmsg *why)
{
    struct services_apply_sandbox whole = *a;

    if (a->allow_text != NULL && nft_has_lost_rules(ALLOW_TABLE, a->counts->allow))
        whole.allowed_before = NULL;
    else if (!nft_has_lost_rules(VIP_TABLE, a->counts->main) &&
             (a->clears_text ||
              (!nft_has_lost_rules(SERVICES_MARKS_TABLE, a->counts->marks) &&
               !nft_has_lost_rules(SERVICES_DATAGRAMS_TABLE, a->counts->datagrams))))
        return 0;
    log_info("services", "restoring the rules in %s", a->netns_path);
    whole.is_whole = true;
    whole.has_text = !a->clears_text;
    return load(&whole, why);
}

/* A sandbox that is adopted may have lost backends while the daemon was stopped. */
static bool must_end_flows(const struct services_apply_sandbox *a)
{
    return (a->leads->has_losses || (a->opens_sockets && a->leads->count > 0)) &&
           conntrack_has_flows(*a->netlink);
}

static int end_flows(const struct services_apply_sandbox *a, struct errmsg *why)
{
    int rc = must_end_flows(a)
                 ? conntrack_forget_leads(a->leads, nft_has_counted_nothing(VIP_TABLE))
                 : 0;

    if (rc < 0)
        (void)errmsg_system(why, rc, "flows to virtual IPs");
    return rc;
}

/* A failure does not fail the sandbox, because most programs listen on all addresses and need no such table. */
static void load_entrance(const struct services_apply_sandbox *a)
{
    const bool exists = nft_has_table(ENTRANCE_TABLE);
    struct nft_batch removal;
    int rc = 0;

    if (exists && !a->replaces_entrance)
        return;
    if (exists) {
        nft_batch_begin(&removal, ENTRANCE_TABLE, SERVICES_RULES_MAX);
        nft_table_remove(&removal, ENTRANCE_TABLE);
        rc = nft_finish(&removal);
    }
    if (rc == 0)
        rc = nft_send_keeping(a->entrance, a->netlink);
    if (rc < 0)
        log_warn_limited("entrance", "services",
                         "published ports reach only programs that listen on all addresses: %s",
                         rc == -ENOENT ? "the kernel lacks the module nft_socket" : err_text(rc));
}

static int apply_inside(const struct services_apply_sandbox *a, struct errmsg *why)
{
    int rc = a->opens_sockets ? resolver_sockets_open(a->sockets) : 0;

    if (rc < 0) {
        (void)errmsg_set(why, rc, "resolver at " OVERLAY_RESOLVER_ADDRESS ": %s", err_text(rc));
        return rc;
    }
    rc = a->is_check ? restore_rules(a, why) : load(a, why);
    if (rc == 0 && a->entrance != NULL)
        load_entrance(a);
    if (rc == 0 && (a->has_text || (a->is_check && !a->clears_text))) {
        rc = make_marked_routes(a);
        if (rc < 0)
            (void)errmsg_set(why, rc,
                             "cannot set up the routes by which the container answers connections "
                             "to its published ports: %s",
                             err_text(rc));
    }
    if (rc == 0)
        rc = end_flows(a, why);
    if (rc < 0 && a->opens_sockets)
        resolver_sockets_close(a->sockets);
    return rc;
}

/* The first backend needs forget_failures_soon() too. After a failed attach there may be no socket, and
 * one must be opened inside. */
static bool changes_only_elements(const struct services_apply_sandbox *a)
{
    return !a->is_whole && !a->is_check && !a->has_text && a->allowed_before != NULL &&
           *a->netlink != NULL && (a->plan_before->served_count > 0 || a->plan->served_count == 0);
}

/* It fails if another program has changed the elements. */
static int send_changes(const struct services_apply_sandbox *a)
{
    struct nft_batch batch;
    int rc = 0;

    nft_batch_begin(&batch, VIP_TABLE, SERVICES_RULES_MAX);
    vip_write_changes(a->plan_before, a->plan, &batch);
    allow_write_changes(a->allowed_before, a->allowed, &batch);
    if (!nft_batch_is_empty(&batch)) {
        rc = nft_batch_end(&batch);
        if (rc == 0)
            rc = nft_send_keeping(&batch, a->netlink);
    }
    nft_batch_deinit(&batch);
    return rc;
}

static int run_inside(const struct services_apply_sandbox *a,
                      int (*run)(const struct services_apply_sandbox *a, struct errmsg *why),
                      struct errmsg *why)
{
    int netns = netns_open_existing(a->netns_path);
    int home, rc;

    rc = netns < 0 ? netns : netns_enter(netns, &home);
    if (rc < 0) {
        (void)errmsg_set(why, rc, "namespace of the sandbox: %s", err_text(rc));
    } else {
        rc = run(a, why);
        netns_leave(home);
    }
    if (netns >= 0)
        (void)close(netns);
    return rc;
}

int services_apply_sandbox(const struct services_apply_sandbox *a, struct errmsg *why)
{
    if (changes_only_elements(a) && send_changes(a) == 0)
        return must_end_flows(a) ? run_inside(a, end_flows, why) : 0;
    return run_inside(a, apply_inside, why);
}

static uint32_t gateway_index(struct netlink *nl, const struct id *network)
{
    char ifname[OVERLAY_IFNAME_MAX];

    (void)snprintf(ifname, sizeof(ifname), INGRESS_IFNAME_FORMAT, network->text);
    return netlink_index(nl, ifname);
}

/* Both lists are sorted: what is in the first alone has gone. */
static void forget_neighbours(struct netlink *nl, const struct services_apply_host *a)
{
    size_t k = 0;

    for (size_t i = 0; i < a->before_count; i++) {
        const struct ingress_neighbour *was = &a->before[i];
        uint32_t index;

        while (k < a->neighbour_count && ingress_neighbour_cmp(&a->neighbours[k], was) < 0)
            k++;
        if (k < a->neighbour_count && ingress_neighbour_cmp(&a->neighbours[k], was) == 0)
            continue;
        index = gateway_index(nl, &was->network_id);
        if (index != 0)
            (void)netlink_delete_neighbour(nl, index, &was->addr); /* right or unused */
    }
}

static int set_neighbours(const struct services_apply_host *a)
{
    struct netlink *nl = NULL;
    int rc = netlink_open(&nl);

    for (size_t i = 0; rc == 0 && i < a->neighbour_count; i++) {
        const struct ingress_neighbour *n = &a->neighbours[i];
        uint32_t index = gateway_index(nl, &n->network_id);

        rc = index == 0 ? -ENOENT : netlink_set_neighbour(nl, index, &n->addr, n->mac);
    }
    if (rc == 0)
        forget_neighbours(nl, a);
    netlink_close(nl);
    return rc;
}

/* So that published ports also answer at 127.0.0.1 and ::1; the rules and the kernel drop what
 * others would send there. */
static int allow_loopback(const struct id *network, bool has_ip6)
{
    char ifname[OVERLAY_IFNAME_MAX];

    (void)snprintf(ifname, sizeof(ifname), INGRESS_IFNAME_FORMAT, network->text);
    return forwarding_allow_loopback(ifname, has_ip6);
}

/* Flows follow the rules only when they are new. */
static int renew_flows(const struct services_apply_host *a)
{
    if (a->port_target_count == a->port_targets_before_count &&
        (a->port_target_count == 0 || memcmp(a->port_targets, a->port_targets_before,
                                             a->port_target_count * sizeof(*a->port_targets)) == 0))
        return 0;
    return conntrack_forget_published(a->port_targets_before, a->port_targets_before_count,
                                      a->port_targets, a->port_target_count);
}

static int load_host(const struct services_apply_host *a, struct errmsg *why)
{
    bool is_intact = !nft_has_lost_rules(INGRESS_TABLE, a->counts->main);
    int rc;

    if (is_intact &&
        (a->is_check || (a->contents != NULL && nft_send_keeping(a->contents, a->netlink) == 0)))
        return 0;
    rc = nft_load((const char *)a->rules->ptr, why);
    a->counts->main = nft_count_rules(INGRESS_TABLE);
    return rc;
}

int services_apply_host(const struct services_apply_host *a, struct errmsg *why)
{
    int rc = load_host(a, why);

    if (rc == 0) {
        rc = renew_flows(a);
        if (rc < 0)
            (void)errmsg_system(why, rc, "flows to published ports");
    }

    if (rc < 0 || a->network_count == 0)
        return rc;
    forwarding_forget_resets_soon(a->run_dir); /* the rules make clients wait that long */
    rc = forwarding_enable(a->run_dir);
    if (rc < 0)
        (void)errmsg_system(why, rc, "cannot turn on IP forwarding");
    for (size_t i = 0; rc == 0 && i < a->network_count; i++) {
        rc = allow_loopback(&a->networks[i], a->has_ip6[i]);
        if (rc < 0)
            (void)errmsg_set(why, rc, "the host has no interface on ingress network %s yet",
                             a->networks[i].text);
    }
    if (rc == 0 && overlay_services_ip6()) {
        rc = set_neighbours(a);
        if (rc < 0)
            (void)errmsg_set(why, rc, "IPv6 neighbours on the ingress network: %s", err_text(rc));
    }
    return rc == -ENOENT ? ERR_UNAVAILABLE : rc;
}
