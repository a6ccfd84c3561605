/* overlaynet/datapath/datapath.h - Runs a data-path thread, which carries container traffic between TAP
 * queues on one side and a UDP socket on the other.
 *
 * A lane takes large frames from its queue of each network's TAP, checks them, cuts them, encrypts
 * the pieces into one buffer and sends that with one call (UDP segmentation offload); and takes
 * what the kernel has gathered from its socket, opens it in place, checks it, joins it and hands
 * it to the TAP as one frame. No lock is taken on the way, and nothing is allocated once there
 * are keys.
 *
 * The kernel steers packets to lanes by the session index in them (a socket filter on the
 * SO_REUSEPORT group), so the windows and counters of a session have one writer. Lane 0 sends from
 * the data port. The others send from ports of their own where those get through, so that flows
 * spread over the receiver's queues and are gathered separately. Packets of several lanes that
 * were gathered together are handed to the right one.
 *
 * A pair of Unix sockets is the lane's hatch: packets come in through it from other lanes and from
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

#define LANE_FRAME_ROOM      (FRAME_LEN_MAX + 64)
#define LANE_BURST_MAX       65000     /* bytes of one UDP call: below 65507 on both families */
#define LANE_BURST_PACKETS   64        /* UDP_MAX_SEGMENTS of all kernels that have the offload */
#define LANE_FRAMES_PER_TURN 64        /* of a TAP: the datagrams of one UDP call */
#define LANE_BYTES_PER_TURN  (2 << 20) /* the wire is not kept waiting for longer */
#define LANE_MESSAGES        16        /* of one recvmmsg */
#define LANE_MESSAGE_ROOM    65536
#define LANE_JOINS           8   /* flows that are joined at a time */
#define LANE_KEYS            64  /* prepared keys in each direction */
#define LANE_NICE            -10 /* before ordinary work of the host, behind the kernel's own */
#define LANE_TIMER_SLACK_NS  1000UL
#define LANE_NOTES           256
#define LANE_HATCH_BYTES     (1 << 20) /* may wait in each direction; more are dropped */
#define LANE_PARCEL_MAX      (sizeof(struct fabric_parcel) + LANE_MESSAGE_ROOM)
#define LANE_SEND_WAIT_MS    5 /* for room in a full socket, then packets are dropped */

/* Bounded, one writer (the lane), one reader (the control thread). */
struct lane_ring {
    _Alignas(64) _Atomic uint32_t head; /* next to read */
    _Alignas(64) _Atomic uint32_t tail; /* next to write */
    struct fabric_note notes[LANE_NOTES];
};

struct lane_key {
    uint64_t serial; /* 0 = empty */
    struct aead_key key;
};

/* Packets of one size for one destination, encrypted and waiting to be sent. */
struct lane_burst {
    const struct fabric_path *path; /* NULL = empty; lives as long as the turn */
    struct fabric_counters *counters;
    size_t packet_len; /* of all but the last */
    size_t len;
    unsigned count;
    bool is_closed; /* a shorter packet was last */
    uint8_t *bytes;
};

/* Opened frames of one flow waiting to be handed to a TAP as one. */
struct lane_join {
    struct segment_join join;
    struct fabric_port *port;
    unsigned iov_count; /* entries in use of iov; the first is the vnet header */
    struct iovec iov[SEGMENT_JOIN_MAX + 1];
    struct vnet_header vnet;
};

/* What the last packet was found to be: packets come in runs. */
struct lane_memo {
    const struct fabric_rx *rx;
    const struct fabric_endpoint *source;
    struct fabric_port *port;
    uint32_t vni;
    uint8_t macs[2 * FRAME_MAC_LEN];
};

struct lane {
    struct fabric *fabric;
    unsigned index;
    pthread_t thread;
    bool has_thread;
    int epoll_fd, wake_fd;
    int udp_fd;               /* receives; lane 0 sends from it too */
    int send_fd;              /* = udp_fd in lane 0 */
    int link_port_fd;         /* as udp_fd, at the port number of the links; -1: none */
    int family;               /* of these sockets */
    int hatch_fd, outside_fd; /* the lane's end, and that of all other threads */
    _Atomic bool has_parcels;
    struct reclaim_reader *reader;
    struct fabric_counters *common;
    _Atomic bool is_stopping, purge_keys;
    void (*on_note)(void *ctx); /* wakes the control thread; called from the lane */
    void *ctx;
    _Atomic uint32_t poke_credit; /* refilled by the control thread */
    struct lane_ring ring;
    struct lane_key *tx_keys, *rx_keys;
    uint8_t *frame;    /* LANE_FRAME_ROOM, from a TAP */
    uint8_t *received; /* LANE_MESSAGES * LANE_MESSAGE_ROOM */
    struct backlog backlog;
    struct lane_burst burst;
    struct lane_join joins[LANE_JOINS];
    unsigned last_join; /* where the last packet went */
    struct lane_memo memo;
    struct pace pace;
    struct pace_turn turn; /* what this turn has handled so far */
};

struct lane_config {
    struct fabric *fabric;
    unsigned index;
    int udp_fd, send_fd, family; /* taken */
    void (*on_note)(void *ctx);
    void *ctx;
};

/* Creates a lane, not running.  -ENOMEM, errors of epoll_create1 and eventfd */
NODISCARD int lane_new(const struct lane_config *cfg, struct lane **out);
NODISCARD int lane_take_link_port(struct lane *l, int fd); /* before it runs; takes `fd` */
NODISCARD int lane_run(struct lane *l);                    /* errors of pthread_create */
void lane_pause(struct lane *l); /* until lane_run(): packets wait in the kernel */
void lane_free(struct lane *l);  /* stops and joins first; accepts NULL */

/* Control thread: starts and stops watching a network's TAP queue; the descriptor may be closed
 * after the reclaimer's grace. */
NODISCARD int lane_watch(struct lane *l, struct fabric_port *port);
void lane_unwatch(struct lane *l, struct fabric_port *port);

/* Control thread: prepared keys of retired sessions are wiped at the next turn. */
void lane_purge_keys(struct lane *l);

/* Control thread: a peer has keys now; frames that wait for it are sent. */
void lane_wake(struct lane *l);

/* Control thread: takes the oldest note; false when there is none. */
bool lane_take_note(struct lane *l, struct fabric_note *out);

/* Control thread: takes the oldest parcel into LANE_PARCEL_MAX bytes; its length, or 0. */
size_t lane_take_parcel(struct lane *l, uint8_t *out);

/* Any thread: gives a packet to the lane that keeps its window. False: there is no room. */
bool lane_hand_over(const struct fabric *f, const struct packet_header *h, struct slice packet,
                    const struct path_route *from);

/* --- Between the files of the lane ------------------------------------------------------------ */

/* The lane that keeps the window of a packet, as the kernel's steering finds it. */
static inline unsigned lane_of(const struct fabric *f, const struct packet_header *h)
{
    unsigned lane = h->session & PACKET_LANE_MASK;

    return lane == PACKET_LANE_CONTROL ? 0 : lane % f->lane_count;
}

bool lane_note(struct lane *l, const struct fabric_note *note); /* false: full; that is counted */
const struct aead_key *lane_key(struct lane_key *keys, uint64_t serial, enum aead_suite suite,
                                const uint8_t key[AEAD_KEY_LEN]);
void lane_read_tap(struct lane *l, struct fabric_port *port);
void lane_send_backlog(struct lane *l);
void lane_trim_backlog(struct lane *l);
void lane_flush_burst(struct lane *l);
void lane_read_udp(struct lane *l, int fd);
void lane_read_hatch(struct lane *l);
bool lane_send_parcel(struct lane *l, const struct fabric_parcel *parcel, struct slice bytes);
/* Sends a packet of another node on to the one with that number. */
void lane_forward(struct lane *l, uint64_t number, enum packet_type type, struct slice packet);
struct fabric_endpoint *lane_find_ip(const struct fabric *f, const struct fabric_network *n,
                                     const struct ip_addr *a);

#endif /* OVERLAYNET_DATAPATH_DATAPATH_H */
