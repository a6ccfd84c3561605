/* overlaynet/datapath/fabric.h - Declares the tables, keys and counters that the overlay's control
 * thread shares with the data-path threads.
 *
 * The control thread writes, data-path threads read; objects are replaced, never changed under a reader, and
 * freed through the reclaimer. Each data-path thread owns its own part of a session (one key and counter for
 * sending, one key and replay window for each thread of the peer that is steered to it), its
 * sockets, its TAP queues and its counters, so nothing on the path of a packet is locked.
 * Only a few flags are shared for writing; they are written when they change.
 *
 *     control --(tables, sessions)--> data path --(ring: handshakes, control packets, hints)--> control
 */
#ifndef OVERLAYNET_DATAPATH_FABRIC_H
#define OVERLAYNET_DATAPATH_FABRIC_H

#include <netinet/in.h>
#include <stdatomic.h>
#include <stdint.h>
#include <sys/socket.h>

#include "base/id.h"
#include "overlaynet/datapath/aead.h"
#include "overlaynet/datapath/reclaim.h"
#include "overlaynet/datapath/table.h"
#include "overlaynet/overlay.h"
#include "overlaynet/path/path.h"
#include "overlaynet/wire/guard.h"
#include "overlaynet/wire/packet.h"
#include "overlaynet/wire/replay.h"
#include "overlaynet/wire/session.h"

struct datapath_thread;

/* Where packets to a peer go. Immutable; replaced when the peer moves. */
struct fabric_path {
    struct sockaddr_storage addr;
    socklen_t addr_len;
    size_t piece_max;   /* largest inner frame that is known to fit the path in one packet */
    size_t piece_limit; /* frames that cannot be divided are sent up to this length */
    enum path_kind kind;
    bool is_link_port; /* PATH_DIRECT: packets leave from that port .. */
    /* .. except those of data-path thread i if bit i is set, which leave from its own */
    uint8_t own_threads;
    uint64_t number; /* of the peer's key */
    uint64_t relay;  /* PATH_RELAY: of the relay's; its path is used */
};

/* Keys to send under. Each data-path thread advances its own counter only. */
struct fabric_tx_thread {
    alignas(64) uint64_t counter;
    uint64_t serial; /* names the key for ever: data-path threads keep prepared keys by it */
    uint8_t key[AEAD_KEY_LEN];
    bool spent_told;
};

struct fabric_tx {
    uint16_t remote_block;
    enum aead_suite suite;
    uint8_t control_key[AEAD_KEY_LEN]; /* control thread only, as the next */
    uint64_t control_counter;
    unsigned thread_count;
    struct fabric_tx_thread threads[]; /* one for each of our data-path threads */
};

/* Keys to open with. A data-path thread touches only those parts that are steered to it. */
struct fabric_rx_thread {
    uint64_t serial;
    uint64_t forgeries;
    bool is_heard; /* the control thread was told that the session is proven */
    uint8_t key[AEAD_KEY_LEN];
    struct replay replay;
};

struct fabric_rx {
    struct fabric_peer *peer;
    uint64_t number; /* of its key */
    uint16_t block;
    bool is_ready; /* false: only waiting for a WELCOME */
    enum aead_suite suite;
    uint8_t control_key[AEAD_KEY_LEN]; /* data-path thread 0 only, as the next */
    uint64_t control_next;             /* above every counter that has arrived */
    uint64_t control_seen;             /* bit i: control_next - 1 - i has arrived */
    unsigned thread_count;
    struct fabric_rx_thread threads[]; /* one for each data-path thread of the peer */
};

/* Whether a peer has sent data since a TCP SYN went to it. */
enum fabric_syn {
    FABRIC_SYN_ANSWERED, /* set by data-path threads */
    FABRIC_SYN_SENT,     /* set by data-path threads */
    FABRIC_SYN_WAITING,  /* set by the control thread: sent before its last check */
};

/* A node. Exists while it was stated, or endpoints refer to it. */
struct fabric_peer {
    struct id node_id;
    _Atomic(struct fabric_tx *) tx;     /* NULL = no keys: nothing is sent */
    _Atomic(struct fabric_path *) path; /* set before tx */
    _Atomic uint64_t stamp_seen;        /* data-path threads drop older HELLOs at once */
    _Atomic bool is_used;        /* set by data-path threads when they send; cleared by its timer */
    _Atomic bool has_own_frames; /* the same, but not for what concerns it only as a relay */
    _Atomic(enum fabric_syn) syn;
    bool is_stated;         /* the key below is valid */
    struct session session; /* control thread, except its immutable MAC keys */
    size_t endpoint_count;
};

struct fabric_endpoint {
    struct fabric_peer *peer; /* NULL = on this node */
    struct guard_identity identity;
    struct id endpoint_id;
    uint64_t generation;
};

#define FABRIC_COUNTER_LIST(X) \
    X(tx_frames)               \
    X(tx_bytes)                \
    X(tx_packets)              \
    X(rx_frames)               \
    X(rx_bytes) X(rx_packets) X(answered) X(gathered) X(relayed_packets) X(relayed_bytes)

/* Written by one data-path thread; read by anyone. */
struct fabric_counters {
#define FABRIC_MEMBER(name) _Atomic uint64_t name;
    FABRIC_COUNTER_LIST(FABRIC_MEMBER)
#undef FABRIC_MEMBER
#define FABRIC_DROP(name, meaning) _Atomic uint64_t drop_##name;
    OVERLAY_DROP_LIST(FABRIC_DROP)
#undef FABRIC_DROP
};

/* One data-path thread's end of a network. */
struct fabric_port {
    struct fabric_network *network;
    int tap_fd;
    alignas(64) struct fabric_counters counters;
};

/* An encrypted network of this node. */
struct fabric_network {
    uint32_t vni;
    struct ip_prefix subnet4, subnet6;
    struct table by_mac; /* struct fabric_endpoint, by fabric_mac_key() */
    struct table by_ip;  /* the same, by fabric_ip_key() */
    unsigned port_count;
    struct fabric_port ports[]; /* one for each data-path thread */
};

struct fabric {
    struct reclaim reclaim;
    struct table networks; /* struct fabric_network, by VNI */
    struct table key_ids;  /* struct fabric_peer, by the number of its key id */
    _Atomic(struct fabric_rx *) rx[PACKET_BLOCKS];
    uint64_t ip_secret[2]; /* hash key of by_ip */
    unsigned thread_count;
    struct datapath_thread *threads[OVERLAY_THREADS_MAX];
    struct fabric_counters *common; /* one for each data-path thread: what belongs to no network */
    _Atomic bool udp_gso;           /* switched off when a device refuses it */
    _Atomic bool is_settled;        /* all endpoints are known: other addresses are refused */
    _Atomic bool has_sent_syn; /* set by data-path threads; cleared by the check of all peers */
    bool udp_gro, tap_uso;
    uint64_t number;           /* of this node's key */
    bool relays;               /* it forwards packets between others .. */
    uint64_t relay_rate;       /* .. up to so many bytes of data a second; 0: any number */
    _Atomic uint64_t relay_at; /* the time at which all that was forwarded is paid for */
};

/* Any thread: whether a packet may be forwarded now. Only data counts against the rate. */
bool fabric_may_relay(struct fabric *f, enum packet_type type, size_t len);

static inline uint64_t fabric_mac_key(const uint8_t mac[FRAME_MAC_LEN])
{
    uint64_t k = UINT64_C(1) << 63; /* never zero */

    for (int i = 0; i < FRAME_MAC_LEN; i++)
        k |= (uint64_t)mac[i] << (40 - 8 * i);
    return k;
}

/* An IPv4 address is its own key; an IPv6 one is hashed, so compare on a hit. */
uint64_t fabric_ip_key(const struct fabric *f, const struct ip_addr *a);

static inline void fabric_count(_Atomic uint64_t *counter, uint64_t n)
{
    /* One writer: no read-modify-write is needed. */
    atomic_store_explicit(counter, atomic_load_explicit(counter, memory_order_relaxed) + n,
                          memory_order_relaxed);
}

/* --- From data-path threads to the control thread --------------------------------------------- */

enum fabric_note_kind {
    FABRIC_HANDSHAKE, /* bytes: a packet whose MAC is right */
    FABRIC_CONTROL,   /* a control packet that opened */
    FABRIC_HEARD,     /* first data under an unproven session */
    FABRIC_SPENT,     /* a key of the peer's session nears its limit */
    FABRIC_USED,      /* the peer's is_used was set */
    FABRIC_SYN,       /* has_sent_syn was set */
    FABRIC_POKE,      /* a packet under an unknown session */
};

struct fabric_note {
    enum fabric_note_kind kind;
    uint16_t block;
    struct packet_control control;
    struct fabric_peer *peer; /* compare before use, it may be gone */
    struct path_route from;
    uint16_t len;
    uint8_t bytes[PATH_MESSAGE_LEN_MAX]; /* of a handshake, or of PACKET_PATH */
};

/* What is too long for a note. The bytes follow. */
struct fabric_parcel {
    uint64_t number; /* of the peer's key */
    uint64_t
        packet_len; /* packets for it over the links, the last one maybe shorter; 0: its message */
};

#endif /* OVERLAYNET_DATAPATH_FABRIC_H */
