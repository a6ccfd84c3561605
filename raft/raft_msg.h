/* raft/raft_msg.h - Declares the messages between the members of a Raft group, and encodes and
 * decodes them.
 *
 * An envelope (kind, cluster, epoch, sender, receiver, term) and one body per kind. The bytes are
 * described in docs/formats/wal.md. Decoding checks every bound; raft_step() checks whether the
 * fields fit together. */
#ifndef RAFT_RAFT_MSG_H
#define RAFT_RAFT_MSG_H

#include "base/attr.h"
#include "raft/types.h"

/* Numbers are on the wire. */
enum raft_message_type {
    RAFT_VOTE_REQ = 1, /* also the pre-vote: vote.pre */
    RAFT_VOTE_RES = 2,
    RAFT_APPEND = 3,
    RAFT_APPEND_RES = 4,
    RAFT_HEARTBEAT = 5,
    RAFT_HEARTBEAT_RES = 6,
    RAFT_TIMEOUT_NOW = 7, /* leadership transfer: campaign at once. [Diss] 3.10 */
    RAFT_READ_REQ = 8,    /* a follower asks for a read index. [Diss] 6.4 */
    RAFT_READ_RES = 9,
    RAFT_SNAPSHOT_OFFER = 10, /* the follower's next entry was compacted away: fetch this instead */
    RAFT_SNAPSHOT_REQ = 11,   /* the receiver requests chunks, from any holder */
    RAFT_SNAPSHOT_RES = 12,
    RAFT_REFUSED = 13,    /* the sender does not accept messages of the receiver, and why */
    RAFT_RECALL_REQ = 14, /* after a start: how far is the receiver? Unknown to older versions */
    RAFT_RECALL_RES = 15,
};

/* In a pre-vote, the envelope's term is the term that the sender would campaign in; it has not
 * entered it. [Diss] 9.6 */
struct raft_vote_req {
    bool pre;
    bool transfer;             /* the leader asked for this election: grant although it is alive */
    struct raft_entry_id last; /* candidate's last entry */
};

/* A granted pre-vote carries the requested term, every other answer the voter's term. */
struct raft_vote_res {
    bool pre;
    bool granted;
};

struct raft_append {
    struct raft_entry_id prev; /* the entry just before entries[0] */
    raft_index commit;         /* leader's commit index */
    uint64_t read_round;       /* see raft_heartbeat */
    const struct raft_entry *entries;
    size_t entry_count;
};

struct raft_append_res {
    bool rejected;
    bool repair;      /* rejected, and entries that were acknowledged before are gone: raft_start */
    raft_index match; /* accepted: everything up to here is on disk and equals the leader's log.
                         Rejected: the prev.index that did not match. */
    struct raft_entry_id hint; /* rejected: the last entry that may still match */
    uint64_t read_round;
};

struct raft_heartbeat {
    raft_index commit;   /* never above what the receiver is known to hold */
    uint64_t read_round; /* rises with every batch of reads, never reused in a term: an answer with
                            n confirms the leader for all reads of rounds up to n */
    bool quiet;          /* only carries the commit index; not answered */
};

struct raft_heartbeat_res {
    uint64_t read_round;
    bool unfit; /* cannot lead now: it stops, installs a snapshot, or its log is being repaired */
};

struct raft_read_req {
    uint64_t id; /* chosen by the sender; never reused, not even after a restart */
};

struct raft_read_res {
    uint64_t id;
    bool rejected; /* not the leader, or too busy: retry */
    raft_index index;
};

struct raft_snapshot_offer {
    struct raft_snapshot snapshot;
};

struct raft_snapshot_req {
    uint8_t hash[RAFT_HASH_LEN];
    uint64_t offset; /* a multiple of RAFT_CHUNK_LEN */
};

struct raft_snapshot_res {
    uint8_t hash[RAFT_HASH_LEN];
    uint64_t offset;
    bool missing; /* the sender does not hold this snapshot */
    struct slice data;
};

/* Numbers are on the wire. */
enum raft_refusal {
    RAFT_REFUSED_CLUSTER = 1, /* another cluster */
    RAFT_REFUSED_EPOCH = 2,   /* before or after a forced new cluster */
    RAFT_REFUSED_REMOVED = 3, /* the sender was removed */
};

struct raft_refused {
    enum raft_refusal reason;
};

struct raft_recall_req {
    uint64_t id;               /* random, one for each start of the sender */
    struct raft_entry_id last; /* of the sender's log */
};

struct raft_recall_res {
    uint64_t id;
    struct raft_entry_id last; /* of the answering member's log */

    /* From a leader to which the receiver had acknowledged more than its log now has: the last
     * entry that it acknowledged. Otherwise 0. */
    raft_index acknowledged;
};

/* Why a vote is refused. Not sent: for traces. */
enum raft_denial {
    RAFT_GRANTED,
    RAFT_DENIED_TERM,      /* the term is over */
    RAFT_DENIED_LEADER,    /* a leader is alive */
    RAFT_DENIED_LOG,       /* the candidate's log is behind this one */
    RAFT_DENIED_VOTED,     /* voted for another candidate in this term */
    RAFT_DENIED_FORGOTTEN, /* may have voted in this term before a restart */
    RAFT_DENIED_LOST,      /* the candidate lacks entries that this node acknowledged and lost */
};

/* "a leader is alive". Static. */
const char *raft_denial_text(enum raft_denial denial);

struct raft_message {
    enum raft_message_type type;
    uint64_t cluster; /* raft_config.cluster */
    uint64_t epoch;   /* raft_conf.epoch of the sender; 0 = it has no configuration yet */
    raft_node_id from;
    raft_node_id to;
    raft_term term;
    union {
        struct raft_vote_req vote;
        struct raft_vote_res vote_res;
        struct raft_append append;
        struct raft_append_res append_res;
        struct raft_heartbeat heartbeat;
        struct raft_heartbeat_res heartbeat_res;
        struct raft_read_req read;
        struct raft_read_res read_res;
        struct raft_snapshot_offer offer;
        struct raft_snapshot_req chunk;
        struct raft_snapshot_res chunk_res;
        struct raft_refused refused;
        struct raft_recall_req recall;
        struct raft_recall_res recall_res;
    };

    /* Not sent. */
    raft_write after;        /* the write that must be durable before the message is sent */
    enum raft_denial denial; /* of a VOTE_RES */
};

/* Static name of a kind: "append"; "?" for others. */
const char *raft_message_name(enum raft_message_type type);

/* Upper bound of the encoded length of `m`. */
size_t raft_message_encoded_max(const struct raft_message *m);

/* Encodes `m`, except `after` and tickets, into `buf`. Returns the length written.
 *   ERR_FULL  `cap` is less than raft_message_encoded_max() */
NODISCARD int64_t raft_message_encode(const struct raft_message *m, uint8_t *buf, size_t cap);

/* Decodes one message. Slices and entry data in *out borrow `bytes`; the entry array borrows
 * `entries`, which has room for RAFT_MESSAGE_ENTRIES_MAX.
 *   ERR_MALFORMED  truncated, over a limit, an unknown kind, or bytes left over */
NODISCARD int raft_message_decode(struct slice bytes, struct raft_entry *entries,
                                  struct raft_message *out);

#endif /* RAFT_RAFT_MSG_H */
