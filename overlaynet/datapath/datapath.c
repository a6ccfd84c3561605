/* The loop of a thread: sleep, then one turn over everything that is ready. */
#include "overlaynet/datapath/datapath.h"
#include "base/attr.h"
#include "base/sys/clock.h"

#include <errno.h>
#include <poll.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "base/unconst.h"

#define EVENTS_MAX       64
#define BACKLOG_CHECK_MS 250

/* What an event is about: the VNI of a TAP, or one of these, which are no VNIs. */
#define EVENT_UDP       UINT64_C(1)
#define EVENT_WAKE      UINT64_C(2)
#define EVENT_LINK_PORT (UINT64_C(1) << 32)
#define EVENT_HATCH     (UINT64_C(2) << 32)

/* --- Notes ----------------------------------------------------------------------------------- */

bool datapath_note(struct datapath_thread *dp, const struct fabric_note *note)
{
    uint32_t tail = atomic_load_explicit(&dp->ring.tail, memory_order_relaxed);
    uint32_t head = atomic_load_explicit(&dp->ring.head, memory_order_acquire);

    if (tail - head == DATAPATH_NOTES) {
        fabric_count(&dp->common->drop_handshake_overflow, 1);
        return false;
    }
    dp->ring.notes[tail % DATAPATH_NOTES] = *note;
    atomic_store_explicit(&dp->ring.tail, tail + 1, memory_order_release);
    dp->on_note(dp->ctx);
    return true;
}

bool datapath_take_note(struct datapath_thread *dp, struct fabric_note *out)
{
    uint32_t head = atomic_load_explicit(&dp->ring.head, memory_order_relaxed);

    if (head == atomic_load_explicit(&dp->ring.tail, memory_order_acquire))
        return false;
    *out = dp->ring.notes[head % DATAPATH_NOTES];
    atomic_store_explicit(&dp->ring.head, head + 1, memory_order_release);
    return true;
}

/* --- The hatch ------------------------------------------------------------------------------- */

static bool send_both(int fd, struct slice head, struct slice bytes)
{
    struct iovec iov[2] = { { .iov_base = unconst(head.ptr), .iov_len = head.len },
                            { .iov_base = unconst(bytes.ptr), .iov_len = bytes.len } };

    return sendmsg(fd, &(struct msghdr){ .msg_iov = iov, .msg_iovlen = 2 }, MSG_NOSIGNAL) >= 0;
}

bool datapath_send_parcel(struct datapath_thread *dp, const struct fabric_parcel *parcel,
                          struct slice bytes)
{
    if (!send_both(dp->hatch_fd, slice_of(parcel, sizeof(*parcel)), bytes))
        return false;
    atomic_store(&dp->has_parcels, true);
    dp->on_note(dp->ctx);
    return true;
}

size_t datapath_take_parcel(struct datapath_thread *dp, uint8_t *out)
{
    ssize_t len;

    if (!atomic_exchange(&dp->has_parcels, false))
        return 0;
    len = recv(dp->outside_fd, out, DATAPATH_PARCEL_MAX, 0);
    if (len <= 0)
        return 0;
    atomic_store(&dp->has_parcels, true);
    return (size_t)len;
}

bool datapath_hand_over(const struct fabric *f, const struct packet_header *h, struct slice packet,
                        const struct path_route *from)
{
    return packet.len <= DATAPATH_MESSAGE_ROOM &&
           send_both(f->threads[datapath_of(f, h)]->outside_fd, slice_of(from, sizeof(*from)),
                     packet);
}

/* --- Prepared keys --------------------------------------------------------------------------- */

/* An expanded key is 30 times as large as the key itself, and few peers are busy at a time. */
const struct aead_key *datapath_key(struct datapath_key *keys, uint64_t serial,
                                    enum aead_suite suite, const uint8_t key[AEAD_KEY_LEN])
{
    struct datapath_key *k = &keys[serial % DATAPATH_KEYS];

    if (k->serial != serial) {
        aead_prepare(&k->key, suite, key);
        k->serial = serial;
    }
    return &k->key;
}

static void purge_keys(struct datapath_thread *dp)
{
    sodium_memzero(dp->tx_keys, DATAPATH_KEYS * sizeof(*dp->tx_keys));
    sodium_memzero(dp->rx_keys, DATAPATH_KEYS * sizeof(*dp->rx_keys));
}

void datapath_wake(struct datapath_thread *dp)
{
    uint64_t one = 1;

    IGNORE(write(dp->wake_fd, &one, sizeof(one))); /* full means that it is awake already */
}

void datapath_purge_keys(struct datapath_thread *dp)
{
    atomic_store_explicit(&dp->purge_keys, true, memory_order_release);
    datapath_wake(dp);
}

/* --- Loop ------------------------------------------------------------------------------------ */

static void drain_wake(struct datapath_thread *dp)
{
    uint64_t count;

    IGNORE(read(dp->wake_fd, &count, sizeof(count))); /* its only purpose was to end the sleep */
    if (atomic_exchange_explicit(&dp->purge_keys, false, memory_order_acquire))
        purge_keys(dp);
    datapath_send_backlog(dp);
}

static void turn(struct datapath_thread *dp, const struct epoll_event *events, int count)
{
    dp->memo.rx = NULL; /* shared objects are known for one turn */
    dp->turn = (struct pace_turn){ 0 };
    for (int i = 0; i < count; i++) {
        uint64_t what = events[i].data.u64;
        struct fabric_network *n;

        if (what == EVENT_UDP) {
            datapath_read_udp(dp, dp->udp_fd);
        } else if (what == EVENT_LINK_PORT) {
            datapath_read_udp(dp, dp->link_port_fd);
        } else if (what == EVENT_HATCH) {
            datapath_read_hatch(dp);
        } else if (what == EVENT_WAKE) {
            drain_wake(dp);
        } else {
            n = table_get(&dp->fabric->networks, what); /* may have gone while we slept */
            if (n != NULL)
                datapath_read_tap(dp, &n->ports[dp->index]);
        }
    }
    datapath_flush_burst(dp);
    datapath_trim_backlog(dp);
}

/* Waits for containers and the control thread; the wire is read afterwards. */
static void wait_for_containers(struct datapath_thread *dp, const struct timespec *at_most)
{
    struct epoll_event e = { .data.u64 = EVENT_UDP };
    struct pollfd p = { .fd = dp->epoll_fd, .events = POLLIN };

    /* it is there, so neither fails */
    (void)epoll_ctl(dp->epoll_fd, EPOLL_CTL_MOD, dp->udp_fd, &e);
    (void)ppoll(&p, 1, at_most, NULL);
    e.events = EPOLLIN;
    (void)epoll_ctl(dp->epoll_fd, EPOLL_CTL_MOD, dp->udp_fd, &e);
}

/* Waits for the wire and the control thread; containers are read afterwards. */
static void wait_for_wire(struct datapath_thread *dp, const struct timespec *at_most)
{
    struct pollfd p[] = { { .fd = dp->udp_fd, .events = POLLIN },
                          { .fd = dp->link_port_fd, .events = POLLIN },
                          { .fd = dp->wake_fd, .events = POLLIN } };

    (void)ppoll(p, ARRAY_LEN(p), at_most, NULL);
}

/* Leaves datagrams in the queue that they come from; everything else is handled at once. */
static void gather_datagrams(struct datapath_thread *dp)
{
    struct timespec at_most = { 0 };

    if (dp->turn.sent + dp->turn.received == 0 && pace_is_idle(&dp->pace))
        return; /* no need to ask for the time */
    at_most.tv_nsec = (long)pace_after(&dp->pace, &dp->turn, clock_mono());
    if (at_most.tv_nsec == 0)
        return;
    fabric_count(&dp->common->gathered, 1);
    if (dp->turn.received > 0)
        wait_for_containers(dp, &at_most);
    else
        wait_for_wire(dp, &at_most);
}

static void *run(void *arg)
{
    struct datapath_thread *dp = arg;
    struct epoll_event events[EVENTS_MAX];

    /* Packets should not queue behind what the host computes; refused without the privilege. */
    (void)setpriority(PRIO_PROCESS, (id_t)gettid(), DATAPATH_NICE);
    /* A wait would end up to 50 us late otherwise: twice as long as it should be. */
    (void)prctl(PR_SET_TIMERSLACK, DATAPATH_TIMER_SLACK_NS);
    while (!atomic_load_explicit(&dp->is_stopping, memory_order_acquire)) {
        int count = epoll_wait(dp->epoll_fd, events, EVENTS_MAX,
                               dp->backlog.bytes > 0 ? BACKLOG_CHECK_MS : -1);

        if (count < 0)
            continue; /* a signal */
        reclaim_enter(&dp->fabric->reclaim, dp->reader);
        turn(dp, events, count);
        reclaim_leave(dp->reader);
        gather_datagrams(dp);
    }
    return NULL;
}

/* --- Life ------------------------------------------------------------------------------------ */

static int watch(struct datapath_thread *dp, int fd, uint64_t what)
{
    struct epoll_event e = { .events = EPOLLIN, .data.u64 = what };

    return epoll_ctl(dp->epoll_fd, EPOLL_CTL_ADD, fd, &e) < 0 ? -errno : 0;
}

int datapath_watch(struct datapath_thread *dp, struct fabric_port *port)
{
    return watch(dp, port->tap_fd, port->network->vni);
}

void datapath_unwatch(struct datapath_thread *dp, struct fabric_port *port)
{
    (void)epoll_ctl(dp->epoll_fd, EPOLL_CTL_DEL, port->tap_fd, NULL); /* not there is as good */
}

int datapath_take_link_port(struct datapath_thread *dp, int fd)
{
    dp->link_port_fd = fd;
    return watch(dp, fd, EVENT_LINK_PORT);
}

static int open_hatch(struct datapath_thread *dp)
{
    int pair[2], bytes = DATAPATH_HATCH_BYTES;

    if (socketpair(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) < 0)
        return -errno;
    dp->hatch_fd = pair[0];
    dp->outside_fd = pair[1];
    for (int i = 0; i < 2; i++) /* without the privilege, less may wait */
        (void)setsockopt(pair[i], SOL_SOCKET, SO_SNDBUFFORCE, &bytes, sizeof(bytes));
    return watch(dp, dp->hatch_fd, EVENT_HATCH);
}

int datapath_new(const struct datapath_config *cfg, struct datapath_thread **out)
{
    struct datapath_thread *dp = aligned_alloc(64, (sizeof(*dp) + 63) / 64 * 64);
    int rc = -ENOMEM;

    if (dp == NULL)
        return rc;
    memset(dp, 0, sizeof(*dp));
    backlog_init(&dp->backlog);
    dp->fabric = cfg->fabric;
    dp->index = cfg->index;
    dp->udp_fd = cfg->udp_fd;
    dp->send_fd = cfg->send_fd;
    dp->family = cfg->family;
    dp->reader = &cfg->fabric->reclaim.readers[cfg->index];
    dp->common = &cfg->fabric->common[cfg->index];
    dp->on_note = cfg->on_note;
    dp->ctx = cfg->ctx;
    dp->poke_credit = 1; /* the first note makes the control thread refill it */
    dp->epoll_fd = dp->wake_fd = dp->link_port_fd = dp->hatch_fd = dp->outside_fd = -1;
    dp->tx_keys = aligned_alloc(64, DATAPATH_KEYS * sizeof(*dp->tx_keys));
    dp->rx_keys = aligned_alloc(64, DATAPATH_KEYS * sizeof(*dp->rx_keys));
    dp->frame = malloc(DATAPATH_FRAME_ROOM);
    dp->burst.bytes = malloc(DATAPATH_BURST_MAX + DATAPATH_MESSAGE_ROOM);
    dp->received = malloc((size_t)DATAPATH_MESSAGES * DATAPATH_MESSAGE_ROOM);
    if (dp->tx_keys == NULL || dp->rx_keys == NULL || dp->frame == NULL ||
        dp->burst.bytes == NULL || dp->received == NULL)
        goto fail;
    purge_keys(dp);
    dp->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
    dp->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (dp->epoll_fd < 0 || dp->wake_fd < 0) {
        rc = -errno;
        goto fail;
    }
    rc = watch(dp, dp->udp_fd, EVENT_UDP);
    if (rc == 0)
        rc = watch(dp, dp->wake_fd, EVENT_WAKE);
    if (rc == 0)
        rc = open_hatch(dp);
    if (rc < 0)
        goto fail;
    *out = dp;
    return 0;
fail:
    datapath_free(dp);
    return rc;
}

int datapath_run(struct datapath_thread *dp)
{
    int rc;

    atomic_store_explicit(&dp->is_stopping, false, memory_order_relaxed); /* no thread reads it */
    rc = pthread_create(&dp->thread, NULL, run, dp);
    dp->has_thread = rc == 0;
    return -rc;
}

void datapath_pause(struct datapath_thread *dp)
{
    if (!dp->has_thread)
        return;
    atomic_store_explicit(&dp->is_stopping, true, memory_order_release);
    datapath_wake(dp);
    (void)pthread_join(dp->thread, NULL); /* it is joinable and not us */
    dp->has_thread = false;
}

static void close_fd(int fd)
{
    if (fd >= 0)
        (void)close(fd); /* nothing was buffered */
}

void datapath_free(struct datapath_thread *dp)
{
    if (dp == NULL)
        return;
    datapath_pause(dp);
    if (dp->tx_keys != NULL && dp->rx_keys != NULL)
        purge_keys(dp);
    close_fd(dp->epoll_fd);
    close_fd(dp->wake_fd);
    close_fd(dp->udp_fd);
    close_fd(dp->link_port_fd);
    close_fd(dp->hatch_fd);
    close_fd(dp->outside_fd);
    if (dp->send_fd != dp->udp_fd)
        close_fd(dp->send_fd);
    backlog_deinit(&dp->backlog);
    free(dp->tx_keys);
    free(dp->rx_keys);
    free(dp->frame);
    free(dp->burst.bytes);
    free(dp->received);
    free(dp);
}
