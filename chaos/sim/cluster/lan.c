/* chaos/sim/cluster/lan.c - Stands in for the kernel and the LAN under node/worker/floating.
 *
 * There is one floating address. A computer has it for as long as its lease lasts, also without a
 * daemon, and answers probes for it. With `addresses=1` the LAN is the cluster's network, and shares
 * its cuts. With `addresses=2` it is a second network, which has no cuts. Both lose frames. */
#include "node/worker/floating/lan.h"

#include <ifaddrs.h>
#include <string.h>
#include <sys/socket.h>

#include "base/sys/file.h"
#include "chaos/sim/cluster/sim.h"
#include "overlaynet/kernel/netlink.h"

#define INTERFACE_INDEX 2
#define PACKET_SOCKET   0x7fff0000 /* no real descriptor is so large */

static bool has_carrier(const struct computer *c)
{
    return c->powered && c->world->clock.now >= c->lan.no_carrier_until;
}

static bool has_lease(const struct computer *c)
{
    return c->world->clock.now < c->lan.leased_until;
}

static bool carries(const struct computer *from, const struct computer *to)
{
    const struct world *w = from->world;

    return has_carrier(from) && has_carrier(to) &&
           (w->options.addresses == 2 || !w->net.cut[from->index][to->index]);
}

bool lan_gets_answer(const struct computer *client, const struct computer *c)
{
    return has_lease(c) && carries(client, c) && carries(c, client);
}

/* --- Frames */

static void deliver(const struct computer *from, struct computer *to, enum neigh_claim claim)
{
    struct world *w = to->world;

    if (from == to || !carries(from, to) || prng_chance(&w->links_prng, w->net.loss))
        return;
    if (claim == NEIGH_ANNOUNCEMENT)
        to->lan.announcer = from;
    if (to->lan.is_listening && claim > to->lan.claim) {
        to->lan.claim = claim;
        to->lan.claimant = from->index;
    }
}

typeof(send) __real_send, __wrap_send;

/* A frame that is no announcement is a probe. */
ssize_t __wrap_send(int fd, const void *frame, size_t len, int flags)
{
    struct computer *c;
    enum neigh_claim claim;

    if (fd != PACKET_SOCKET)
        return __real_send(fd, frame, len, flags);
    c = running_daemon()->computer;
    claim = neigh_claim_of(slice_of(frame, len), &c->lan.address);
    for (unsigned i = 0; i < c->world->computer_count && !running_daemon()->loop.dead; i++) {
        struct computer *other = &c->world->computers[i];

        if (claim == NEIGH_ANNOUNCEMENT)
            deliver(c, other, claim);
        else if (lan_gets_answer(c, other))
            deliver(other, c, NEIGH_USE);
    }
    return (ssize_t)len;
}

struct lan lan_find(UNUSED const struct ifaddrs *all, UNUSED const struct ip_addr *address)
{
    const struct computer *c = running_daemon()->computer;

    return (struct lan){ .index = INTERFACE_INDEX,
                         .mac = { 2, 0, 0, 0, 0, (uint8_t)c->index },
                         .has_carrier = has_carrier(c),
                         .has_address = has_lease(c) };
}

struct ip_addr lan_public_address(UNUSED const struct ifaddrs *all,
                                  UNUSED bool (*is_floating)(void *ctx, const struct ip_addr *a),
                                  UNUSED void *ctx)
{
    return (struct ip_addr){ 0 };
}

int lan_open(UNUSED const struct lan *lan, const struct ip_addr *address)
{
    struct sim_lan *own = &running_daemon()->computer->lan;

    own->address = *address;
    own->is_listening = true;
    own->claim = NEIGH_NO_CLAIM;
    return PACKET_SOCKET;
}

enum neigh_claim lan_read(UNUSED int fd, UNUSED const struct ifaddrs *all,
                          UNUSED const struct ip_addr *address, uint8_t out_mac[FRAME_MAC_LEN])
{
    struct sim_lan *own = &running_daemon()->computer->lan;
    enum neigh_claim claim = own->claim;

    if (claim != NEIGH_NO_CLAIM)
        memcpy(out_mac, (uint8_t[]){ 2, 0, 0, 0, 0, (uint8_t)own->claimant }, FRAME_MAC_LEN);
    own->claim = NEIGH_NO_CLAIM;
    return claim;
}

typeof(fd_close) __real_fd_close, __wrap_fd_close;

void __wrap_fd_close(int fd)
{
    if (fd == PACKET_SOCKET)
        running_daemon()->computer->lan.is_listening = false;
    else
        __real_fd_close(fd);
}

/* --- The kernel */

typeof(getifaddrs) __wrap_getifaddrs;

/* lan_find() needs no list, and that of the real machine would change the run. */
int __wrap_getifaddrs(struct ifaddrs **out)
{
    *out = NULL;
    return 0;
}

int netlink_open(struct netlink **out)
{
    *out = NULL;
    return 0;
}

void netlink_close(UNUSED struct netlink *nl)
{
}

/* A daemon that was killed is closed afterwards, which must not change its kernel. */
static void set_lease(uint32_t seconds)
{
    struct daemon *d = running_daemon();

    if (!d->loop.dead)
        d->computer->lan.leased_until = d->world->clock.now + seconds * NS_PER_S;
}

int netlink_lease_addr(UNUSED struct netlink *nl, UNUSED uint32_t index,
                       UNUSED const struct ip_addr *addr, uint32_t seconds)
{
    set_lease(seconds);
    return 0;
}

int netlink_delete_addr(UNUSED struct netlink *nl, UNUSED uint32_t index,
                        UNUSED const struct ip_addr *addr, UNUSED uint8_t bits)
{
    set_lease(0);
    return 0;
}

uint32_t netlink_find_lease(UNUSED struct netlink *nl, UNUSED const struct ip_addr *addr)
{
    return has_lease(running_daemon()->computer) ? INTERFACE_INDEX : 0;
}
