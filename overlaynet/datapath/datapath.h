/* overlaynet/datapath/datapath.h - Runs a data-path thread, which carries container traffic between TAP
 * queues on one side and a UDP socket on the other.
 *
 * A thread takes large frames from its queue of each network's TAP, checks them, cuts them, encrypts
 * the pieces into one buffer and sends that with one call (UDP segmentation offload); and takes
 * what the kernel has gathered from its socket, opens it in place, checks it, joins it and hands
 * it to the TAP as one frame. No lock is taken on the way, and nothing is allocated once there
 * are keys.
 *
 * The kernel steers packets to threads by the session index in them (a socket filter on the
 * SO_REUSEPORT group), so the windows and counters of a session have one writer. Thread 0 sends from
 * the data port. The others send from ports of their own where those get through, so that flows
 * spread over the receiver's queues and are gathered separately. Packets of several threads that
 * were gathered together are handed to the right one.
 *
 * A pair of Unix sockets is the thread's hatch: packets come in through it from other such threads and from
 * the links, and parcels go out to the control thread.
 *
 * What a kernel does not offer is replaced by slower calls: without UDP segmentation each packet
 * is sent by itself (in batches), without gathering each is received so. */
#ifndef OVERLAYNET_DATAPATH_DATAPATH_H
#define OVERLAYNET_DATAPATH_DATAPATH_H

#include <pthread.h>
#include <sys/uio.h>

#include "overlaynet/datapath/backlog.h"
#include "overlaynet/datapath/fabric.h"
#include "overlaynet/wire/pace.h"
#include "overlaynet/wire/segment.h"

#define DATAPATH_FRAME_ROOM      (FRAME_LEN_MAX + 64)
#define DATAPATH_BURST_MAX       65000 /* bytes of one UDP call: below 65507 on both families */
#define DATAPATH_BURST_PACKETS   64    /* UDP_MAX_SEGMENTS of all kernels that have the offload */
#define DATAPATH_FRAMES_PER_TURN 64    /* of a TAP: the datagrams of one UDP call */
#define DATAPATH_BYTES_PER_TURN  (2 << 20) /* the wire is not kept waiting for longer */
#define DATAPATH_MESSAGES        16        /* of one recvmmsg */
#define DATAPATH_MESSAGE_ROOM    65536
#define DATAPATH_JOINS           8   /* flows that are joined at a time */
#define DATAPATH_KEYS            64  /* prepared keys in each direction */
#define DATAPATH_NICE            -10 /* before ordinary work of the host, behind the kernel's own */
#define DATAPATH_TIMER_SLACK_NS  1000UL
#define DATAPATH_NOTES           256
#define DATAPATH_HATCH_BYTES     (1 << 20) /* may wait in each direction; more are dropped */
#define DATAPATH_PARCEL_MAX      (sizeof(struct fabric_parcel) + DATAPATH_MESSAGE_ROOM)
#define DATAPATH_SEND_WAIT_MS    5 /* for room in a full socket, then packets are dropped */

/* Bounded, one writer (the thread), one reader (the control thread). */
struct datapath_ring {
    alignas(64) _Atomic uint32_t head; /* next to read */
    alignas(64) _Atomic uint32_t tail; /* next to write */
    struct fabric_note notes[DATAPATH_NOTES];
};

struct datapath_key {
    uint64_t serial; /* 0 = empty */
    struct aead_key key;
};

/* Packets of one size for one destination, encrypted and waiting to be sent. */
struct datapath_burst {
    const struct fabric_path *path; /* NULL = empty; lives as long as the turn */
    struct fabric_counters *counters;
    size_t packet_len; /* of all but the last */
    size_t len;
    unsigned count;
    bool is_closed; /* a shorter packet was last */
    uint8_t *bytes;
};

/* Opened frames of one flow waiting to be handed to a TAP as one. */
struct datapath_join {
    struct segment_join join;
    struct fabric_port *port;
    unsigned iov_count; /* entries in use of iov; the first is the vnet header */
    struct iovec iov[SEGMENT_JOIN_MAX + 1];
    struct vnet_header vnet;
};

/* What the last packet was found to be: packets come in runs. */
struct datapath_memo {
    const struct fabric_rx *rx;
    const struct fabric_endpoint *source;
    struct fabric_port *port;
    uint32_t vni;
    uint8_t macs[2 * FRAME_MAC_LEN];
};

struct datapath_thread {
    struct fabric *fabric;
    unsigned index;
    pthread_t thread;
    bool has_thread;
    int epoll_fd, wake_fd;
    int udp_fd;               /* receives; thread 0 sends from it too */
    int send_fd;              /* = udp_fd in thread 0 */
    int link_port_fd;         /* as udp_fd, at the port number of the links; -1: none */
    int family;               /* of these sockets */
    int hatch_fd, outside_fd; /* the thread's end, and that of all other threads */
    _Atomic bool has_parcels;
    struct reclaim_reader *reader;
    struct fabric_counters *common;
    _Atomic bool is_stopping, purge_keys;
    void (*on_note)(void *ctx); /* wakes the control thread; called from the thread */
    void *ctx;
    _Atomic uint32_t poke_credit; /* refilled by the control thread */
    struct datapath_ring ring;
    struct datapath_key *tx_keys, *rx_keys;
    uint8_t *frame;    /* DATAPATH_FRAME_ROOM, from a TAP */
    uint8_t *received; /* DATAPATH_MESSAGES * DATAPATH_MESSAGE_ROOM */
    struct backlog backlog;
    struct datapath_burst burst;
    struct datapath_join joins[DATAPATH_JOINS];
    unsigned last_join; /* where the last packet went */
    struct datapath_memo memo;
    struct pace pace;
    struct pace_turn turn; /* what this turn has handled so far */
};

struct datapath_config {
    struct fabric *fabric;
    unsigned index;
    int udp_fd, send_fd, family; /* taken */
    void (*on_note)(void *ctx);
    void *ctx;
};

/* Creates a thread, not running.  -ENOMEM, errors of epoll_create1 and eventfd */
NODISCARD int datapath_new(const struct datapath_config *cfg, struct datapath_thread **out);
/* before it runs; takes `fd` */
NODISCARD int datapath_take_link_port(struct datapath_thread *dp, int fd);
NODISCARD int datapath_run(struct datapath_thread *dp); /* errors of pthread_create */
/* until datapath_run(): packets wait in the kernel */
void datapath_pause(struct datapath_thread *dp);
void datapath_free(struct datapath_thread *dp); /* stops and joins first; accepts NULL */

/* Control thread: starts and stops watching a network's TAP queue; the descriptor may be closed
 * after the reclaimer's grace. */
NODISCARD int datapath_watch(struct datapath_thread *dp, struct fabric_port *port);
void datapath_unwatch(struct datapath_thread *dp, struct fabric_port *port);

/* Control thread: prepared keys of retired sessions are wiped at the next turn. */
void datapath_purge_keys(struct datapath_thread *dp);

/* Control thread: a peer has keys now; frames that wait for it are sent. */
void datapath_wake(struct datapath_thread *dp);

/* Control thread: takes the oldest note; false when there is none. */
bool datapath_take_note(struct datapath_thread *dp, struct fabric_note *out);

/* Control thread: takes the oldest parcel into DATAPATH_PARCEL_MAX bytes; its length, or 0. */
size_t datapath_take_parcel(struct datapath_thread *dp, uint8_t *out);

/* Any thread: gives a packet to the thread that keeps its window. False: there is no room. */
bool datapath_hand_over(const struct fabric *f, const struct packet_header *h, struct slice packet,
                        const struct path_route *from);

/* --- Between the files of the data path ------------------------------------------------------- */

/* The thread that keeps the window of a packet, as the kernel's steering finds it. */
static inline unsigned datapath_of(const struct fabric *f, const struct packet_header *h)
{
    unsigned thread = h->session & PACKET_THREAD_MASK;

    return thread == PACKET_THREAD_CONTROL ? 0 : thread % f->thread_count;
}

/* false: full; that is counted */
bool datapath_note(struct datapath_thread *dp, const struct fabric_note *note);
const struct aead_key *datapath_key(struct datapath_key *keys, uint64_t serial,
                                    enum aead_suite suite, const uint8_t key[AEAD_KEY_LEN]);
void datapath_read_tap(struct datapath_thread *dp, struct fabric_port *port);
void datapath_send_backlog(struct datapath_thread *dp);
void datapath_trim_backlog(struct datapath_thread *dp);
void datapath_flush_burst(struct datapath_thread *dp);
void datapath_read_udp(struct datapath_thread *dp, int fd);
void datapath_read_hatch(struct datapath_thread *dp);
bool datapath_send_parcel(struct datapath_thread *dp, const struct fabric_parcel *parcel,
                          struct slice bytes);
/* Sends a packet of another node on to the one with that number. */
void datapath_forward(struct datapath_thread *dp, uint64_t number, enum packet_type type,
                      struct slice packet);
struct fabric_endpoint *datapath_find_ip(const struct fabric *f, const struct fabric_network *n,
                                         const struct ip_addr *a);

#endif /* OVERLAYNET_DATAPATH_DATAPATH_H */
