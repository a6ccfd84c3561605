/* chaos/lab/sites/sites.c - Addresses as texts, and the verdict on a cluster that does not form. */
#include "chaos/lab/sites/sites.h"

#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/sys/clock.h"

enum { JOIN_PORT = 2377 };

static struct address_text endpoint(const char *address, unsigned port)
{
    bool is_ip6 = strchr(address, ':') != NULL;
    struct address_text out;

    (void)snprintf(out.text, sizeof(out.text), "%s%.47s%s:%u", is_ip6 ? "[" : "", address,
                   is_ip6 ? "]" : "", (uint16_t)port);
    return out;
}

struct address_text advertised_address(const struct lab *lab, size_t node)
{
    const struct topology *t = &lab->scenario->topology;
    struct ip_addr address = topology_advertised(t, node);
    struct ip_addr own = topology_interface(t, node, /*is_renumbered=*/false).addr;
    struct address_text out = { "" };

    if (!t->is_given || topology_network_of(t, node) != NULL || !ip_equal(&address, &own))
        (void)ip_format(&address, out.text);
    return out;
}

struct address_text join_address(const struct lab *lab, size_t manager, size_t joiner)
{
    struct ip_addr address = topology_address_for(&lab->scenario->topology, manager, joiner);
    char text[IP_TEXT_MAX];

    return endpoint(ip_format(&address, text), JOIN_PORT);
}

struct address_text client_endpoint(const struct lab *lab, size_t node, unsigned port)
{
    return endpoint(lab->nodes[node].address, port);
}

socklen_t client_socket_address(const struct lab *lab, size_t node, unsigned port,
                                struct sockaddr_storage *out)
{
    struct sockaddr_in in = { .sin_family = AF_INET, .sin_port = htons((uint16_t)port) };
    struct sockaddr_in6 in6 = { .sin6_family = AF_INET6, .sin6_port = in.sin_port };
    struct ip_addr address = { 0 };

    IGNORE(ip_parse(slice_of_str(lab->nodes[node].address), &address)); /* then it is 0.0.0.0 */
    memcpy(&in.sin_addr, address.bytes, IP4_LEN);
    memcpy(&in6.sin6_addr, address.bytes, IP6_LEN);
    if (address.len == IP6_LEN) {
        memcpy(out, &in6, sizeof(in6));
        return sizeof(in6);
    }
    memcpy(out, &in, sizeof(in));
    return sizeof(in);
}

int sites_judge_start(struct lab *lab, int rc, const struct errmsg *why)
{
    struct record *r = lab->record;
    struct buf obstacles;

    if (rc != ERR_UNAVAILABLE || !lab->scenario->topology.is_given || !lab->is_ready ||
        r->phase_count > 0 || lab_is_interrupted())
        return rc;
    buf_init(&obstacles, 4096);
    topology_obstacles(&lab->scenario->topology, &obstacles);
    record_finding(r, RULE_RECOVERY, clock_mono(), "%s on this network: %.200s%.*s",
                   r->ready_in == 0 ? "the cluster does not form" : "the services do not work",
                   why->text, (int)obstacles.len,
                   obstacles.len == 0 ? "" : (const char *)obstacles.ptr);
    buf_deinit(&obstacles);
    r->incomplete = true; /* no fault was made */
    return 0;
}
