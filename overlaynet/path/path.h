/* overlaynet/path/path.h - Chooses the route that container traffic to one other node takes. Pure.
 *
 * One machine for each peer with which this node has a session. It pings routes, and uses the best
 * one that has answered, in this order:
 *
 *     the peer's configured address, if that is private
 *     another private address
 *     a public address
 *     a relay
 *     the links, which are TCP
 *
 * It stays on a route until a better kind answers or its pings are lost. Unless it has the
 * best kind it searches, less and less often: both nodes offer their addresses and ping those of the
 * other at the same time, which opens the way through two NATs.
 *
 * The host calls path_on_timer() at path_deadline(), sends what the output says, and reads
 * path_route() after every call. */
#ifndef OVERLAYNET_PATH_PATH_H
#define OVERLAYNET_PATH_PATH_H

#include "base/time/round_trip.h"
#include "base/units.h"
#include "overlaynet/path/path_message.h"

#define PATH_ROUTES_MAX       24
#define PATH_THREADS_MAX      7
#define PATH_TRIES            3
#define PATH_WAIT_NS          (500 * NS_PER_MS) /* for a pong; twice the round trip if that is longer */
#define PATH_BUSY_NS          (1 * NS_PER_S) /* between pings while packets are sent .. */
#define PATH_IDLE_NS          (5 * NS_PER_S) /* .. and while not; then only one of the nodes pings */
#define PATH_THREADS_NS       (2 * NS_PER_S) /* between pings from the threads' own ports, while busy */
#define PATH_SEARCH_MIN_NS    (2 * NS_PER_S) /* between searches; it doubles up to .. */
#define PATH_SEARCH_MAX_NS    (70 * NS_PER_S) /* .. this, in which a NAT forgets a failed attempt .. */
#define PATH_SEARCH_DIRECT_NS (600 * NS_PER_S) /* .. or this, on a direct route */

enum path_kind { PATH_NONE, PATH_DIRECT, PATH_RELAY, PATH_LINK };

struct path_route {
    enum path_kind kind;
    struct path_address address; /* PATH_DIRECT */
    uint64_t relay;              /* PATH_RELAY: the number of its key */
};

struct path_candidate {
    struct path_route route; /* PATH_NONE: the slot is free */
    bool is_configured;
    bool is_asked;  /* pings are under way .. */
    unsigned pings; /* .. so many */
    mono_ns added_at, ping_at;
    struct round_trip round_trip;
};

struct peer_path {
    struct path_candidate candidates[PATH_ROUTES_MAX];
    unsigned chosen;
    bool is_working; /* false: no route answers; the last one stays in use */
    mono_ns idle;    /* between pings: longer on the node that does not lead */
    mono_ns answered_at, busy_until;
    mono_ns search_at, pause;
    unsigned thread_count;
    uint8_t own_threads;     /* bit i: packets from the own port of thread i arrive */
    uint8_t threads_pending; /* their last ping is not answered yet */
    uint8_t threads_doubted; /* nor was the one before */
    mono_ns threads_at, chosen_at;
};

struct path_send {
    struct path_route route;
    struct path_message message; /* the host fills in the addresses of an offer or counter */
};

struct path_output {
    struct path_send sends[PATH_ROUTES_MAX + PATH_THREADS_MAX + 1];
    size_t count;
    bool wants_relays;        /* name some by path_suggest() */
    struct path_address seen; /* an address of this node, as the peer sees it; or none */
};

/* `first` has carried the handshake. `leads` is true on one of the two nodes: it pings while idle. */
void path_start(struct peer_path *p, const struct path_route *first, unsigned thread_count,
                bool leads, mono_ns now);

/* Replaces the addresses that the peer is configured with. */
void path_configure(struct peer_path *p, const struct path_address *addresses, size_t count,
                    mono_ns now);

/* A route that may work: it is tried if it would be better. */
void path_suggest(struct peer_path *p, const struct path_route *route, mono_ns now);

/* A handshake has gone both ways on it. */
void path_on_proof(struct peer_path *p, const struct path_route *route, mono_ns now);

/* Packets are being sent to the peer. */
void path_on_used(struct peer_path *p, mono_ns now);

/* Searches at once, and then as often as at the beginning. */
void path_search_anew(struct peer_path *p, mono_ns now);

/* An authentic message. */
void path_on_message(struct peer_path *p, const struct path_message *m,
                     const struct path_route *from, mono_ns now, struct path_output *out);

void path_on_timer(struct peer_path *p, mono_ns now,
                   struct path_output *out); /* harmless when early */
mono_ns path_deadline(const struct peer_path *p);

static inline const struct path_route *path_route(const struct peer_path *p)
{
    return &p->candidates[p->chosen].route;
}

static inline mono_ns path_round_trip(const struct peer_path *p) /* 0 = not measured */
{
    return round_trip_get(&p->candidates[p->chosen].round_trip);
}

bool path_route_equal(const struct path_route *a, const struct path_route *b);

#endif /* OVERLAYNET_PATH_PATH_H */
