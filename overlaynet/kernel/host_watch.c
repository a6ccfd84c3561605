/* Two sockets, polled by the loop: one for nf_tables, whose filter passes only the message that ends a
 * transaction, and one for forwarding and routing rules. What they carry does not matter, only that something came. */
#include "overlaynet/kernel/host_watch.h"

#include <errno.h>
#include <fcntl.h>
#include <libmnl/libmnl.h>
#include <linux/filter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/rtnetlink.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include <uv.h>

#include <linux/netfilter_ipv4/ip_tables.h>
#include <linux/netfilter_ipv6/ip6_tables.h>

enum { RULES, FORWARDING, SOURCES };

struct source {
    struct host_watch *watch;
    struct mnl_socket *socket;
    uv_poll_t poll;
};

struct host_watch {
    struct source sources[SOURCES];
    uv_timer_t pause, legacy;
    uint64_t called_at; /* ms of the loop */
    unsigned legacy_seen[2];
    unsigned open_handles;
    void (*changed)(void *ctx);
    void *ctx;
    void (*closed)(void *ctx);
    void *closed_ctx;
};

static void on_pause(uv_timer_t *timer)
{
    struct host_watch *w = CONTAINER_OF(timer, struct host_watch, pause);

    w->called_at = uv_now(timer->loop);
    w->changed(w->ctx);
}

static void call_soon(struct host_watch *w)
{
    uint64_t now = uv_now(w->pause.loop), due = now + HOST_WATCH_DELAY_MS;

    if (uv_is_active((const uv_handle_t *)&w->pause) != 0)
        return;
    if (w->called_at != 0)
        due = MAX(due, w->called_at + HOST_WATCH_PAUSE_MS);
    (void)uv_timer_start(&w->pause, on_pause, due - now, 0); /* fails on a closing handle only */
}

static void on_message(uv_poll_t *poll, UNUSED int status, UNUSED int events)
{
    struct source *s = CONTAINER_OF(poll, struct source, poll);
    char bytes[4096];

    while (recv(mnl_socket_get_fd(s->socket), bytes, sizeof(bytes), MSG_DONTWAIT) >= 0 ||
           errno == ENOBUFS)
        ; /* lost messages are changes, too */
    call_soon(s->watch);
}

/* --- iptables-legacy ------------------------------------------------------------------------- */

/* A number that changes with the rules; 0 = no table. To ask for a table that is not in use would
 * create it. */
static unsigned read_legacy(const char *names_path, int family, int level, int option)
{
    struct ipt_getinfo info = { .name = "filter" }; /* that of IPv6 has the same layout */
    socklen_t len = sizeof(info);
    char names[256] = "";
    unsigned number = 0;
    int fd = open(names_path, O_RDONLY | O_CLOEXEC);

    if (fd < 0)
        return 0;
    if (read(fd, names, sizeof(names) - 1) <= 0 || strstr(names, "filter\n") == NULL) {
        (void)close(fd);
        return 0;
    }
    (void)close(fd);
    fd = socket(family, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW);
    if (fd >= 0 && getsockopt(fd, level, option, &info, &len) == 0)
        number = info.size * 31 + info.hook_entry[2] * 7 + info.num_entries;
    if (fd >= 0)
        (void)close(fd);
    return number;
}

static void on_legacy(uv_timer_t *timer)
{
    struct host_watch *w = CONTAINER_OF(timer, struct host_watch, legacy);
    unsigned now[] = {
        read_legacy("/proc/self/net/ip_tables_names", AF_INET, IPPROTO_IP, IPT_SO_GET_INFO),
        read_legacy("/proc/self/net/ip6_tables_names", AF_INET6, IPPROTO_IPV6, IP6T_SO_GET_INFO)
    };

    if (memcmp(now, w->legacy_seen, sizeof(now)) == 0)
        return;
    memcpy(w->legacy_seen, now, sizeof(now));
    call_soon(w);
}

/* --- Life ------------------------------------------------------------------------------------ */

/* Passes messages of one type, which is at byte 4. */
static int filter_type(int fd, uint16_t type)
{
    const uint8_t *bytes = (const uint8_t *)&type; /* the message has the host's order */
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_H | BPF_ABS, offsetof(struct nlmsghdr, nlmsg_type)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, (uint32_t)bytes[0] << 8 | bytes[1], 0, 1),
        BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
        BPF_STMT(BPF_RET | BPF_K, 0),
    };
    struct sock_fprog program = { .len = ARRAY_LEN(code), .filter = code };

    return setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program)) < 0 ? -errno : 0;
}

static int open_source(struct host_watch *w, int which, int bus, const int *groups, size_t count)
{
    struct source *s = &w->sources[which];
    int rc = 0;

    s->watch = w;
    s->socket = mnl_socket_open2(bus, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (s->socket == NULL || mnl_socket_bind(s->socket, 0, MNL_SOCKET_AUTOPID) < 0)
        return -errno;
    if (bus == NETLINK_NETFILTER)
        rc = filter_type(mnl_socket_get_fd(s->socket),
                         (uint16_t)(NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_NEWGEN));
    for (size_t i = 0; rc == 0 && i < count; i++) {
        int group = groups[i];

        if (mnl_socket_setsockopt(s->socket, NETLINK_ADD_MEMBERSHIP, &group, sizeof(group)) < 0)
            rc = -errno;
    }
    return rc;
}

static void close_sockets(struct host_watch *w)
{
    for (int i = 0; i < SOURCES; i++)
        if (w->sources[i].socket != NULL)
            (void)mnl_socket_close(w->sources[i].socket); /* nothing was buffered */
}

int host_watch_new(uv_loop_t *loop, void (*changed)(void *ctx), void *ctx, struct host_watch **out)
{
    static const int rules[] = { NFNLGRP_NFTABLES };
    static const int forwarding[] = { RTNLGRP_IPV4_NETCONF, RTNLGRP_IPV6_NETCONF,
                                      RTNLGRP_IPV4_RULE };
    struct host_watch *w = calloc(1, sizeof(*w));
    int rc;

    if (w == NULL)
        return -ENOMEM;
    w->changed = changed;
    w->ctx = ctx;
    rc = open_source(w, RULES, NETLINK_NETFILTER, rules, ARRAY_LEN(rules));
    if (rc == 0)
        rc = open_source(w, FORWARDING, NETLINK_ROUTE, forwarding, ARRAY_LEN(forwarding));
    if (rc < 0) {
        close_sockets(w);
        free(w);
        return rc;
    }
    for (int i = 0; i < SOURCES; i++) { /* none of these fails with a socket of its own */
        (void)uv_poll_init(loop, &w->sources[i].poll, mnl_socket_get_fd(w->sources[i].socket));
        (void)uv_poll_start(&w->sources[i].poll, UV_READABLE, on_message);
    }
    (void)uv_timer_init(loop, &w->pause);
    (void)uv_timer_init(loop, &w->legacy);
    (void)uv_timer_start(&w->legacy, on_legacy, HOST_WATCH_LEGACY_MS, HOST_WATCH_LEGACY_MS);
    w->open_handles = SOURCES + 2;
    *out = w;
    return 0;
}

static void on_closed(uv_handle_t *handle)
{
    struct host_watch *w = handle->data;

    if (--w->open_handles > 0)
        return;
    close_sockets(w);
    w->closed(w->closed_ctx);
    free(w);
}

static void close_handle(struct host_watch *w, uv_handle_t *handle)
{
    handle->data = w;
    uv_close(handle, on_closed);
}

void host_watch_close(struct host_watch *w, void (*closed)(void *ctx), void *ctx)
{
    if (w == NULL) {
        closed(ctx);
        return;
    }
    w->closed = closed;
    w->closed_ctx = ctx;
    for (int i = 0; i < SOURCES; i++)
        close_handle(w, (uv_handle_t *)&w->sources[i].poll);
    close_handle(w, (uv_handle_t *)&w->pause);
    close_handle(w, (uv_handle_t *)&w->legacy);
}
