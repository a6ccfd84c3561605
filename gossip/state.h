/* gossip/state.h - Declares the whole state of gossip on one node, for the files of this folder.
 *
 * Each file owns its part and offers x_run(g), which does what is due, and x_deadline(g). Times
 * are this node's running time (g->now): see gossip.c on stalls. */
#ifndef GOSSIP_STATE_H
#define GOSSIP_STATE_H

#include "base/collections/heap.h"
#include "base/prng.h"
#include "gossip/gossip.h"
#include "gossip/member.h"
#include "gossip/output.h"
#include "gossip/seal.h"

/* --- dissemination.c */
enum priority { PRIORITY_URGENT, PRIORITY_NORMAL, PRIORITY_COUNT };
#define TRANSMITS_MAX 32 /* 4 for each decimal digit of the largest membership, and slack */

struct queue {
    struct list by_transmits[PRIORITY_COUNT]
                            [TRANSMITS_MAX]; /* oldest first, so that every item is sent */
    size_t count;
    mono_ns next; /* next round of gossip; MONO_NEVER while the queue is empty */
};

/* --- probe.c */
enum probe_purpose {
    PROBE_OWN,     /* regular, or to check an accusation; a failure makes an accusation */
    PROBE_HELP,    /* for `requester`; a failure makes a NACK */
    PROBE_CONTACT, /* an address that may be reachable again; failures are expected */
};

struct probe {
    bool used;
    bool indirect;    /* helpers were asked */
    unsigned repeats; /* pings since then */
    bool resent;      /* the answer does not measure the round trip: Karn's rule */
    enum probe_purpose purpose;
    uint32_t seq;    /* odd; repeated pings carry one less */
    node_ref target; /* 0: any node at `addr` */
    struct gossip_addr addr;
    mono_ns sent;
    mono_ns deadline; /* of the current phase */
    unsigned nacks_due;
    uint32_t requester_seq;
    struct gossip_addr requester;
};

struct probes {
    struct probe list[GOSSIP_PROBES_MAX];
    size_t used_count;
    size_t cursor;    /* in members.live: one round goes through all */
    mono_ns farthest; /* of the members that answered lately: assumed for those that never have */
    mono_ns next;
};

/* --- contact.c */
struct contact {
    struct id id; /* none when only the address is known */
    struct gossip_addr addr;
    node_ref ref; /* of id, or of the node that last answered there; 0 = none yet */
    mono_ns next;
    mono_ns interval;
};

struct contacts {
    struct contact list[GOSSIP_CONTACTS_MAX];
    size_t count;
    mono_ns slot; /* earliest time of the next attempt at an unreachable member */
};

/* --- candidate.c */
struct candidate {
    node_ref ref; /* 0 = free */
    struct blob *record;
    struct blob *meta;
    node_ref source; /* the member that sent it last */
    mono_ns touched;
    mono_ns ask_after;     /* earliest time to report it to the host again */
    mono_ns refused_until; /* 0 = not refused */
};

struct candidates {
    struct candidate *list; /* GOSSIP_CANDIDATES_MAX, allocated at the first; NULL before */
    size_t count;
};

/* --- digest.c */
struct reconcile {
    node_ref peer;             /* the member that we are comparing with; 0 = none */
    mono_ns deadline;          /* end of the comparison, even without an answer */
    mono_ns next;              /* earliest time of the next comparison */
    mono_ns backoff;           /* grows while comparing changes nothing */
    unsigned fruitless;        /* comparisons in a row that changed nothing */
    mono_ns mismatch_since;    /* 0 = the last digest received was equal to ours */
    uint64_t digest_before;    /* ours when the comparison began */
    mono_ns unknown_peer_next; /* next answer to the digest of an unknown peer */
};

/* --- exchange.c */
enum exchange_state {
    EXCHANGE_FREE,
    EXCHANGE_CONNECTING, /* opener: until writable */
    EXCHANGE_LISTING,    /* opener: lists its records, or only those that it requests */
    EXCHANGE_AWAITING,   /* reads until the other side's END */
    EXCHANGE_ANSWERING,  /* sends the records that the other side lacks, then END */
    EXCHANGE_CLOSING,    /* CLOSE was sent to the host */
};

struct exchange {
    enum exchange_state state;
    bool opener;
    bool pull;       /* no comparison, only requests */
    bool idle;       /* may send: the last frame was sent */
    bool said_wants; /* responder: it has sent WANT */
    bool is_first;   /* this node knew no other when it opened the stream */
    bool said_end;
    uint64_t stream;
    node_ref peer; /* 0 = not known yet */
    mono_ns deadline;
    size_t cursor;       /* slot, or index in `answers`, at which to continue */
    uint8_t *unlike;     /* responder: bit per slot that is missing or different at the opener */
    size_t unlike_slots; /* bits in it */
    node_ref *wants;     /* records to request */
    size_t want_count;
    node_ref *answers; /* records that the other side requested */
    size_t answer_count;
    uint8_t *in; /* length and frame, as far as received; NULL = nothing yet */
    size_t in_len;
    uint64_t in_total; /* bytes read in this exchange, bounded */
    size_t records;    /* read in this exchange */
};

struct exchanges {
    struct exchange list[GOSSIP_STREAMS_IN_MAX + GOSSIP_STREAMS_OUT_MAX];
    uint64_t last_stream; /* odd */
};

struct gossip {
    struct gossip_config cfg; /* meta and key material are kept elsewhere and cleared here */
    uint8_t secret_key[GOSSIP_SECRET_KEY_LEN];
    struct sealer sealer;
    struct prng prng;
    struct gossip_pool *pool;
    bool owns_pool;
    bool started;
    bool oom;   /* an allocation failed in this step */
    bool quiet; /* many records arrive over a stream: do not queue them for gossip */

    struct members members;
    struct member *self;
    struct gossip_incarnation incarnation;
    bool leaving;
    bool left;
    mono_ns leave_done;
    unsigned epoch_jumps; /* how often others had a newer record of this node */
    mono_ns epoch_jump_after;

    uint64_t digest;      /* sum of the hashes of all records and accusations held */
    mono_ns changed;      /* when it last changed */
    size_t record_count;  /* members with a record, self included */
    size_t missing_count; /* members whose metadata has not arrived */
    mono_ns pull_next;    /* when pull.c requests metadata; MONO_NEVER = none is missing */
    size_t pull_cursor;

    struct queue queue;
    struct probes probes;
    struct heap suspicions; /* every suspicion, by its timer */
    struct contacts contacts;
    struct candidates candidates;
    struct reconcile reconcile;
    struct exchanges exchanges;
    unsigned health;               /* local health: 0 is well; [Lifeguard] IV-A */
    mono_ns calm_at;               /* when the refutations seen so far are forgotten: patience.h */
    mono_ns settled_at, rested_at; /* the same for new records, and for stalls of this node */

    mono_ns started_at;
    mono_ns now;     /* running time */
    mono_ns stalled; /* real time minus running time */
    mono_ns asked;   /* deadline returned last, running time */

    struct output out;
    struct gossip_stats stats;
};

/* Live others and this node: the n of every formula. */
static inline size_t group_size(const struct gossip *g)
{
    return g->members.live_count + 1;
}

/* ceil(log10(n + 1)), at least 1: the scale of retransmissions. */
unsigned log10_ceil(size_t n);

void health_add(struct gossip *g, int delta);

#endif /* GOSSIP_STATE_H */
