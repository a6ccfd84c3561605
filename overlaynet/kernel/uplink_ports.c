/* Ports of the host that are published to one sandbox each. */
#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "overlaynet/kernel/conntrack.h"
#include "overlaynet/kernel/forwarding.h"
#include "overlaynet/kernel/nft.h"
#include "overlaynet/kernel/uplink_impl.h"
#include "overlaynet/publish_set.h"

#define BATCH_MAX (64u << 20)

static void add_ports(const struct uplink *u, const struct published *p, uint8_t family,
                      struct nft_batch *b)
{
    struct ip_addr addr = uplink_addr4(u, &p->sandbox_id);

    if (family == IP6_LEN)
        addr = uplink_addr6(u, &addr);
    for (size_t i = 0; i < p->count; i++)
        egress_add_port(b, &p->ports[i], &addr);
}

/* Writes all of both maps in one transaction. */
int uplink_load_ports(struct uplink *u, struct errmsg *why)
{
    struct nft_batch b;
    int rc;

    nft_batch_begin(&b, EGRESS_TABLE, BATCH_MAX);
    egress_flush_ports(&b);
    LIST_EACH (it, &u->published)
        /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): what was freed has left the list */
        add_ports(u, CONTAINER_OF(it, struct published, link), IP4_LEN, &b);
    LIST_EACH (it, &u->published)
        /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): as above */
        add_ports(u, CONTAINER_OF(it, struct published, link), IP6_LEN, &b);
    rc = nft_finish(&b);
    u->is_stale = rc < 0;
    return rc < 0 ? errmsg_system(why, rc, "rules of published ports") : 0;
}

/* Only adds if it can: deleting is slow (nft_send), and until all sandboxes are set again after a restart,
 * ports of the others must stay open. */
static int open_ports(struct uplink *u, const struct published *p, struct errmsg *why)
{
    struct nft_batch b;

    if (u->is_stale)
        return uplink_load_ports(u, why);
    if (p->count == 0)
        return 0;
    nft_batch_begin(&b, EGRESS_TABLE, BATCH_MAX);
    add_ports(u, p, IP4_LEN, &b);
    add_ports(u, p, IP6_LEN, &b);
    return nft_finish(&b) == 0 ? 0 : uplink_load_ports(u, why); /* a port led elsewhere */
}

/* The kernel takes replies to ::1 from the bridge only by a route of their own. */
static int open_loopback6(const struct published *p, struct errmsg *why)
{
    static const struct ip_addr loopback6 = { .len = IP6_LEN, .bytes[IP6_LEN - 1] = 1 };

    for (size_t i = 0; i < p->count; i++) {
        if (ip_equal(&p->ports[i].host_addr, &loopback6)) {
            const int rc = forwarding_allow_loopback(EGRESS_BRIDGE, /*has_ip6=*/true);

            return rc < 0 ? errmsg_system(why, rc, "route for a port at ::1") : 0;
        }
    }
    return 0;
}

enum port_change { PORTS_OPENED, PORTS_CLOSED };

/* UDP flows keep their destination: conntrack.h. Those that cannot be deleted expire. */
static void forget_flows(const struct uplink *u, const struct published *p, enum port_change change)
{
    struct ingress_target *targets = calloc(2 * p->count + 1, sizeof(*targets));
    struct ip_addr addr4 = uplink_addr4(u, &p->sandbox_id);
    size_t count = 0;

    if (targets == NULL)
        return;
    for (size_t i = 0; i < p->count; i++) {
        uint16_t port = p->ports[i].host_port;

        if (p->ports[i].protocol != IPPROTO_UDP)
            continue;
        targets[count++] = (struct ingress_target){ .port = port, .addr = addr4 };
        targets[count++] = (struct ingress_target){ .port = port, .addr = uplink_addr6(u, &addr4) };
    }
    qsort(targets, count, sizeof(*targets), ingress_target_cmp);
    if (count > 0 && change == PORTS_OPENED)
        IGNORE(conntrack_forget_published(NULL, 0, targets, count));
    else if (count > 0)
        IGNORE(conntrack_forget_published(targets, count, NULL, 0));
    free(targets);
}

static struct published *find_published(const struct uplink *u, const struct id *sandbox_id)
{
    LIST_EACH (it, &u->published) {
        struct published *p = CONTAINER_OF(it, struct published, link);

        if (id_equal(&p->sandbox_id, sandbox_id))
            return p;
    }
    return NULL;
}

void uplink_close_ports(struct uplink *u, const struct id *sandbox_id)
{
    struct published *p = find_published(u, sandbox_id);
    struct errmsg why;

    if (p == NULL)
        return;
    list_remove(&p->link);
    IGNORE(uplink_load_ports(u, &why)); /* stale then */
    forget_flows(u, p, PORTS_CLOSED);
    free(p);
}

void uplink_free_ports(struct uplink *u)
{
    LIST_EACH_SAFE (it, &u->published)
        free(CONTAINER_OF(it, struct published, link));
}

/* --- Conflicts ------------------------------------------------------------------------------- */

static bool overlaps(const struct overlay_publish *port, const struct overlay_publish *others,
                     size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (overlay_publish_overlap(port, &others[i]))
            return true;
    return false;
}

static bool is_taken(const struct uplink *u, const struct published *wanted, size_t index)
{
    const struct overlay_publish *port = &wanted->ports[index];

    LIST_EACH (it, &u->published) {
        const struct published *p = CONTAINER_OF(it, struct published, link);

        if (!id_equal(&p->sandbox_id, &wanted->sandbox_id) && overlaps(port, p->ports, p->count))
            return true;
    }
    return overlaps(port, wanted->ports, index);
}

static int check_conflicts(const struct uplink *u, const struct published *wanted,
                           struct errmsg *why)
{
    struct publish_set seen = { 0 };

    LIST_EACH (it, &u->published) {
        const struct published *p = CONTAINER_OF(it, struct published, link);

        for (size_t i = 0; i < p->count && !id_equal(&p->sandbox_id, &wanted->sandbox_id); i++)
            publish_set_add(&seen, &p->ports[i]);
    }
    for (size_t i = 0; i < wanted->count; i++) {
        const struct overlay_publish *port = &wanted->ports[i];

        if (publish_set_has(&seen, port) && is_taken(u, wanted, i))
            return errmsg_set(why, ERR_CONFLICT, "port %u of this host leads to another sandbox",
                              port->host_port);
        publish_set_add(&seen, port);
    }
    return 0;
}

int uplink_publish(struct uplink *u, const struct id *sandbox_id,
                   const struct overlay_publish *ports, size_t count, struct errmsg *why)
{
    struct published *old = find_published(u, sandbox_id), *p;
    size_t len = count * sizeof(*ports);
    int rc;

    if (!u->is_stale &&
        (old == NULL ? count == 0
                     : old->count == count && (len == 0 || memcmp(old->ports, ports, len) == 0)))
        return 0;
    p = malloc(sizeof(*p) + len);
    if (p == NULL)
        return errmsg_system(why, -ENOMEM, "published ports");
    p->sandbox_id = *sandbox_id;
    p->count = count;
    if (count > 0)
        memcpy(p->ports, ports, len);
    rc = check_conflicts(u, p, why);
    if (rc < 0) {
        free(p);
        uplink_close_ports(u, sandbox_id);
        return rc;
    }
    if (old != NULL) {
        u->is_stale |= u->is_settled; /* the maps have its previous ports */
        list_remove(&old->link);
        free(old);
    }
    list_push_back(&u->published, &p->link);
    rc = open_ports(u, p, why);
    if (rc == 0)
        rc = open_loopback6(p, why);
    if (rc == 0)
        forget_flows(u, p, PORTS_OPENED);
    return rc;
}
