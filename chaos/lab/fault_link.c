/* chaos/lab/fault_link.c - A bad link: the node's port is taken off the bridge, and its packets pass
 * through this process.
 *
 *     before:   node --- pN [br0]
 *     during:   node --- pN [xN] aN === this process === bN [br0]
 *
 * aN and bN are tap devices. Only as long as the fault lasts is anything between node and bridge.
 * The delay and the path MTU of a site are such a fault of its gateway, without an end. */
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <linux/if.h>
#include <linux/if_tun.h>

#include "base/collections/heap.h"
#include "base/err.h"
#include "base/sys/clock.h"
#include "chaos/lab/guard.h"
#include "chaos/lab/sites/wiring.h"
#include "chaos/scenario/shaper.h"
#include "overlaynet/kernel/netlink.h"

enum { FRAME_MAX = 2048, FRAMES_MAX = 20000, BATCH = 64 };

struct frame {
    struct heap_node node; /* by when it arrives */
    int to;
    size_t len;
    uint8_t bytes[];
};

struct link {
    int taps[2]; /* towards the node, towards the bridge */
    struct shaper shapers[2];
    struct heap waiting;
};

static struct link bad_link = { .taps = { -1, -1 } }; /* one per process */

static int open_tap(char kind, size_t node)
{
    struct ifreq r = { .ifr_flags = IFF_TAP | IFF_NO_PI };
    int fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC), rc;

    if (fd < 0)
        return err_errno();
    (void)snprintf(r.ifr_name, sizeof(r.ifr_name), "%s", link_name(kind, node).text);
    if (ioctl(fd, TUNSETIFF, &r) == 0)
        return fd;
    rc = err_errno();
    (void)close(fd); /* nothing was written */
    return rc;
}

static int set_master(struct netlink *nl, char kind, size_t node, struct link_name bridge)
{
    struct netlink_link up = { .master = netlink_index(nl, bridge.text), .up = true };

    return netlink_set_link(nl, netlink_index(nl, link_name(kind, node).text), &up);
}

static int begin(struct guard *g)
{
    size_t node = g->order->node;
    struct link_name side = link_name('x', node);
    struct netlink_link bridge = { .name = side.text, .up = true };
    struct netlink *nl = NULL;
    int rc = netlink_open(&nl);

    if (rc == 0 && netlink_index(nl, side.text) != 0)
        rc = errmsg_set(&g->why, ERR_EXISTS, "the node's link is bad already");
    if (rc == 0)
        rc = netlink_add_bridge(nl, &bridge);
    for (int i = 0; i < 2 && rc == 0; i++) {
        bad_link.taps[i] = open_tap(i == 0 ? 'a' : 'b', node);
        rc = MIN(bad_link.taps[i], 0);
        shaper_init(&bad_link.shapers[i], g->order->options, g->order->id * 2 + (uint64_t)i);
    }
    if (rc == 0)
        rc = set_master(nl, 'a', node, side);
    if (rc == 0)
        rc = set_master(nl, 'b', node, first_bridge(g->config, node));
    if (rc == 0)
        rc = set_master(nl, 'p', node, side);
    netlink_close(nl);
    heap_init(&bad_link.waiting);
    return rc < 0 && g->why.text[0] == '\0'
               ? errmsg_system(&g->why, rc, "cannot take over the link")
               : rc;
}

static int end(struct guard *g)
{
    size_t node = g->order->node;
    struct netlink *nl = NULL;
    int rc = netlink_open(&nl);
    uint32_t index;

    if (rc < 0)
        return errmsg_system(&g->why, rc, "cannot restore the link");
    index = netlink_index(nl, link_name('x', node).text);
    if (index != 0) {
        IGNORE(set_master(nl, 'p', node, first_bridge(g->config, node))); /* gone with its power */
        rc = netlink_delete_link(nl, index);
    }
    netlink_close(nl);
    return rc;
}

/* --- Packets */

static void keep(const uint8_t *bytes, size_t len, int to, const struct shaped *how)
{
    struct frame *f = bad_link.waiting.count >= FRAMES_MAX ? NULL : malloc(sizeof(*f) + len);

    if (f == NULL)
        return; /* lost, as everything that a full link gets */
    *f = (struct frame){ .to = to, .len = len };
    memcpy(f->bytes, bytes, len);
    if (how->damaged_bit >= 0)
        f->bytes[how->damaged_bit / 8] ^= (uint8_t)(1U << how->damaged_bit % 8);
    heap_set(&bad_link.waiting, &f->node, how->at);
}

static void take_in(int from)
{
    uint8_t bytes[FRAME_MAX];
    struct shaped out[2];

    for (int i = 0; i < BATCH; i++) {
        ssize_t len = read(bad_link.taps[from], bytes, sizeof(bytes));
        size_t copies;

        if (len <= 0)
            return;
        copies = shaper_pass(&bad_link.shapers[from], clock_mono(), (size_t)len, out);
        for (size_t c = 0; c < copies; c++)
            keep(bytes, (size_t)len, 1 - from, &out[c]);
    }
}

/* Returns how long until the next one is due. */
static mono_ns send_due(void)
{
    struct heap_node *first;
    mono_ns now = clock_mono();

    while ((first = heap_min(&bad_link.waiting)) != NULL && first->deadline <= now) {
        struct frame *f = CONTAINER_OF(first, struct frame, node);

        heap_remove(&bad_link.waiting, first);
        IGNORE(write(bad_link.taps[f->to], f->bytes, f->len)); /* lost: so are packets */
        free(f);
    }
    return first == NULL ? NS_PER_S : first->deadline - now;
}

static void hold(struct guard *g)
{
    struct pollfd fds[] = { { .fd = g->lab },
                            { .fd = bad_link.taps[0], .events = POLLIN },
                            { .fd = bad_link.taps[1], .events = POLLIN } };

    while (guard_poll(g, fds, ARRAY_LEN(fds), send_due())) {
        if (fds[1].revents != 0)
            take_in(0);
        if (fds[2].revents != 0)
            take_in(1);
    }
}

const struct fault_work work_link = { .begin = begin, .hold = hold, .end = end };
