/* chaos/sim/cluster/udp.c - UDP of <uv.h> over lossy packets: a daemon's one socket, for gossip. */
#include <arpa/inet.h>
#include <string.h>

#include "base/check.h"
#include "base/unconst.h"
#include "chaos/sim/cluster/sim.h"

#define PACKET_COST_NS    (40 * NS_PER_US) /* to send it, and the same to receive it */
#define SOCKET_BUFFER_LEN (100 * KIB)      /* about what fits into Linux's default */
#define READS_MAX         32               /* in one turn, as in libuv */

struct header { /* before the bytes of a packet */
    struct sockaddr_in from, to;
};

static void on_closing(uv_handle_t *handle)
{
    daemon_of_loop(handle->loop)->udp = NULL;
}

int uv_udp_init_ex(uv_loop_t *loop, uv_udp_t *handle, UNUSED unsigned flags)
{
    loop_add_socket(loop, (uv_handle_t *)handle, on_closing);
    return 0;
}

int uv_udp_bind(UNUSED uv_udp_t *handle, UNUSED const struct sockaddr *addr, UNUSED unsigned flags)
{
    return 0;
}

int uv_udp_set_broadcast(UNUSED uv_udp_t *handle, UNUSED int on)
{
    return 0;
}

int uv_udp_getsockname(const uv_udp_t *handle, struct sockaddr *name, int *namelen)
{
    return address_of(computer_of_loop(handle->loop), GOSSIP_PORT, name, namelen);
}

int uv_udp_recv_start(uv_udp_t *handle, UNUSED uv_alloc_cb alloc_cb, uv_udp_recv_cb recv_cb)
{
    handle->recv_cb = recv_cb;
    daemon_of_loop(handle->loop)->udp = handle;
    return 0;
}

static void send_packet(struct computer *c, const struct sockaddr *to, const uv_buf_t *bytes)
{
    struct world *w = c->world;
    const struct computer *peer = computer_at(w, to);
    struct header h;
    struct buf packet;

    (void)address_of(c, GOSSIP_PORT, (struct sockaddr *)&h.from, &(int){ 0 });
    memcpy(&h.to, to, sizeof(h.to));
    if (passes_gateway(c, peer)) {
        h.from.sin_addr.s_addr |= htonl(GATEWAY_BIT);
        h.from.sin_port =
            htons(sim_nat_out(&w->nats[c->index], GOSSIP_PORT, peer->index, w->clock.now));
    }
    buf_init(&packet, MIB);
    CHECK(buf_append(&packet, &h, sizeof(h)) == 0 &&
          buf_append(&packet, bytes->base, bytes->len) == 0);
    sim_net_send(&w->net, c->index, peer->index, buf_slice(&packet));
    buf_deinit(&packet);
}

int uv_udp_try_send(uv_udp_t *handle, const uv_buf_t bufs[], unsigned nbufs,
                    const struct sockaddr *addr)
{
    const struct daemon *d = daemon_of_loop(handle->loop);

    CHECK(nbufs == 1);
    loop_spend(PACKET_COST_NS);
    if (!d->loop.dead)
        send_packet(d->computer, addr, &bufs[0]);
    return (int)bufs[0].len;
}

/* An address behind a gateway has no route from outside. */
static bool gets_in(struct world *w, unsigned from, unsigned to, const struct sockaddr_in *address)
{
    return !passes_gateway(&w->computers[to], &w->computers[from]) ||
           ((ntohl(address->sin_addr.s_addr) & GATEWAY_BIT) != 0 &&
            sim_nat_in(&w->nats[to], ntohs(address->sin_port), from, w->clock.now) == GOSSIP_PORT);
}

static void receive(struct daemon *d, struct slice packet)
{
    struct header h;
    uv_buf_t buf = { .base = unconst(packet.ptr + sizeof(h)), .len = packet.len - sizeof(h) };
    struct sim_loop *before = loop_enter(&d->loop);

    memcpy(&h, packet.ptr, sizeof(h));
    loop_spend(PACKET_COST_NS);
    d->udp->recv_cb(d->udp, (ssize_t)buf.len, &buf, (struct sockaddr *)&h.from, 0);
    loop_leave(before);
    loop_poke(&d->loop);
}

/* Each packet in `unread` follows its length. */
static void on_readable(void *daemon, UNUSED uint64_t arg)
{
    struct daemon *d = daemon;
    size_t used = 0, len;

    if (d->udp == NULL || loop_defers(&d->loop, on_readable, d, 0))
        return;
    for (unsigned i = 0; i < READS_MAX && used < d->unread.len; i++) {
        memcpy(&len, d->unread.ptr + used, sizeof(len));
        receive(d, slice_of(d->unread.ptr + used + sizeof(len), len));
        used += sizeof(len) + len;
    }
    buf_consume(&d->unread, used);
    if (d->unread.len > 0)
        sim_clock_after(&d->world->clock, 0, on_readable, d, 0);
}

void udp_deliver(void *ctx, unsigned from, unsigned to, struct slice bytes)
{
    struct world *w = ctx;
    struct daemon *d = w->over ? NULL : w->computers[to].daemon;
    struct header h;
    bool was_empty;

    if (d == NULL || d->udp == NULL || d->loop.paused_until > w->clock.now ||
        d->unread.len > SOCKET_BUFFER_LEN)
        return; /* a socket buffer that overflows loses packets as networks do */
    memcpy(&h, bytes.ptr, sizeof(h));
    if (!gets_in(w, from, to, &h.to))
        return;
    was_empty = d->unread.len == 0;
    CHECK(buf_append(&d->unread, &bytes.len, sizeof(bytes.len)) == 0 &&
          buf_append_slice(&d->unread, bytes) == 0);
    if (was_empty)
        on_readable(d, 0);
}
