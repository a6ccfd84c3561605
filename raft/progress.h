/* raft/progress.h - Tracks what the leader knows about one member's log, and limits how much is
 * sent to that member.
 *
 *     PROBE      how far the logs agree is unknown: one append at a time
 *     REPLICATE  it is known: appends are sent without waiting for acks, within a window of
 *                messages and bytes
 *     SNAPSHOT   the next entry was compacted away: only heartbeats and the snapshot offer
 *
 *     PROBE --ack--> REPLICATE --rejection, broken link--> PROBE
 *     PROBE, REPLICATE --next <= base--> SNAPSHOT --ack at or above base--> REPLICATE
 *
 * match < next, except for the leader's own record; match falls only when the member starts again
 * or reports that its disk lost entries. */
#ifndef RAFT_PROGRESS_H
#define RAFT_PROGRESS_H

#include "base/units.h"
#include "raft/raft.h"

struct inflight {
    raft_index last; /* last entry of the message */
    size_t bytes;
};

struct progress {
    raft_node_id id;
    enum raft_flow flow;
    raft_index match;
    raft_index next;
    mono_ns contact_at;
    uint64_t read_round;    /* newest round answered */
    raft_index commit_sent; /* newest commit index sent */

    bool unfit;   /* it reported that it cannot lead now */
    bool paused;  /* PROBE: an append is unanswered */
    bool stalled; /* something was unanswered when the last heartbeat was sent, and still is */
    struct inflight window[RAFT_INFLIGHT_MAX]; /* ring, ascending by last */
    uint32_t window_start, window_count;
    size_t window_bytes;

    uint64_t start_id; /* of the member's last start, as in RAFT_RECALL_REQ; 0 = not known */
    raft_index
        lost; /* it had acknowledged entries up to this one, and its disk lost some of them */

    raft_index round_target; /* catch-up round: [Diss] 4.2.1 */
    mono_ns round_started;
    bool caught_up; /* the last round was shorter than an election timeout */
};

/* Starts with an unknown member; the first probe begins right after `last`. */
void progress_init(struct progress *p, raft_node_id id, raft_index last, mono_ns now);

/* The member has started again, with a log that ends at `last`: what it acknowledged before does
 * not count any more. */
void progress_restart(struct progress *p, uint64_t start_id, raft_index last);

void progress_probe(struct progress *p, raft_index next);
void progress_snapshot(struct progress *p);

/* An append up to `last` with `bytes` of entries was sent. */
void progress_sent(struct progress *p, raft_index last, size_t count, size_t bytes);

bool progress_is_open(const struct progress *p, const struct raft_config *cfg);

/* The member has the leader's log up to `match`. Returns whether that is further than before. */
bool progress_acked(struct progress *p, raft_index match);

/* The member rejected prev = `rejected`; `probe` is the best guess from its hint. Returns false for
 * a rejection that a later ack has overtaken. */
bool progress_rejected(struct progress *p, raft_index rejected, raft_index probe);

/* A heartbeat was answered: what was sent before it and is still unanswered was lost. */
void progress_answered(struct progress *p, const struct raft_config *cfg);

#endif /* RAFT_PROGRESS_H */
