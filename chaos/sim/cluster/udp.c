/* chaos/sim/cluster/udp.c - UDP of <uv.h> over lossy packets: a daemon's one socket, for gossip. */
#include <arpa/inet.h>

#include "base/check.h"
#include "base/unconst.h"
#include "chaos/sim/cluster/sim.h"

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

int uv_udp_try_send(uv_udp_t *handle, const uv_buf_t bufs[], unsigned nbufs,
                    const struct sockaddr *addr)
{
    const struct daemon *d = daemon_of_loop(handle->loop);

    CHECK(nbufs == 1);
    if (!d->loop.dead)
        sim_net_send(&d->world->net, d->computer->index, computer_at(d->world, addr)->index,
                     slice_of(bufs[0].base, bufs[0].len));
    return (int)bufs[0].len;
}

void udp_deliver(void *ctx, unsigned from, unsigned to, struct slice bytes)
{
    struct world *w = ctx;
    struct daemon *d = w->over ? NULL : w->computers[to].daemon;
    uv_buf_t buf = { .base = unconst(bytes.ptr), .len = bytes.len };
    struct sockaddr_in sender;
    struct sim_loop *before;

    if (d == NULL || d->udp == NULL || d->loop.paused_until > w->clock.now)
        return; /* a socket buffer that overflows loses packets as networks do */
    (void)address_of(&w->computers[from], GOSSIP_PORT, (struct sockaddr *)&sender, &(int){ 0 });
    before = loop_enter(&d->loop);
    d->udp->recv_cb(d->udp, (ssize_t)bytes.len, &buf, (struct sockaddr *)&sender, 0);
    loop_leave(before);
    loop_poke(&d->loop);
}
