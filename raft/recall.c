/* raft/recall.c - After a start, asks the other voters what this node's disk may have lost.
 *
 * A disk can be put back to an older copy: from a backup, or with the snapshot of a virtual
 * machine. The node then lacks votes that it cast and entries that it acknowledged, and its disk
 * does not show it. So after a start it asks the other voters how far they are, and takes no part
 * until a majority of them has answered:
 *
 *     start --> asking --a majority of the others answered, or recall_ns passed--> done
 *
 * Every majority that included this node has another member among those that answered. So none of
 * its votes was in a later term than the highest one reported, and no entry that was committed with
 * its help is after the longest log reported. From then on it votes only in later terms, only for
 * logs at least that long, and does not campaign until its own log is that long.
 *
 * A leader that was elected before the start still counts what the node acknowledged earlier. The
 * leader stops counting that when it gets the node's request, so the node ignores the leader's
 * messages until the leader has answered.
 *
 * docs/decisions/managers.md has the argument and its limits. */
#include <string.h>

#include "raft/core.h"

#define ASKING UINT64_MAX /* recall.floor: no term is safe yet */

bool is_recalling(const struct raft *r)
{
    return r->recall.floor == ASKING;
}

static bool has_answered(const struct raft *r, raft_node_id id)
{
    for (size_t i = 0; i < r->recall.answered_count; i++)
        if (r->recall.answered[i] == id)
            return true;
    return false;
}

static void ask(struct raft *r, raft_node_id id)
{
    struct raft_message *m = out_message(r, id, RAFT_RECALL_REQ);

    m->recall.id = r->recall.id;
    m->recall.last = log_last(&r->log);
}

/* Returns whether a majority of the voters other than this node has answered, in each half of a
 * joint configuration. */
static bool enough_answered(const struct raft *r)
{
    const struct raft_conf *c = current_conf(r);
    enum ballot ballots[RAFT_MEMBERS_MAX];

    for (uint32_t i = 0; i < c->member_count; i++)
        ballots[i] = has_answered(r, c->members[i].id) ? BALLOT_GRANTED : BALLOT_OPEN;
    return quorum_without(c, r->cfg.id, ballots);
}

void begin_recall(struct raft *r)
{
    r->recall = (struct recall){ 0 };
    if (current_conf(r)->member_count == 0 || enough_answered(r))
        return;                            /* no other voter */
    r->recall.id = prng_u64(&r->prng) | 1; /* not 0 */
    r->recall.floor = ASKING;
    r->recall.ask_at = r->now;
    r->recall.ends_at = mono_after(r->now, r->cfg.recall_ns);
}

/* Returns whether the message may be handled. While the node is asking, it handles only the
 * messages of the recall. Afterwards it still ignores a leader that was elected before the
 * start, until that leader has answered the recall. */
bool recall_admits(struct raft *r, const struct raft_message *m)
{
    if (m->type == RAFT_RECALL_REQ || m->type == RAFT_RECALL_RES || m->term > r->recall.floor)
        return true;
    if (!is_from_leader(m->type))
        return !is_recalling(r);
    if (has_answered(r, m->from))
        return !is_recalling(r);
    ask(r, m->from);
    return false;
}

/* Entries up to `index` were acknowledged to the leader of `term` and are not on this disk. */
void note_loss(struct raft *r, raft_term term, raft_index index)
{
    struct raft_entry_id lost = { .term = term, .index = index };

    if (raft_entry_id_cmp(lost, r->acknowledged) <= 0)
        return;
    r->acknowledged = lost;
    out_loss(r, r->cfg.id, log_last(&r->log).index, index);
}

void handle_recall_req(struct raft *r, const struct raft_message *m)
{
    struct progress *p = find_peer(r, m->from);
    struct raft_message *answer = out_message(r, m->from, RAFT_RECALL_RES);

    answer->recall_res.id = m->recall.id;
    answer->recall_res.last = log_last(&r->log);
    if (p == NULL)
        return;
    p->contact_at = r->now;
    if (p->start_id != m->recall.id) {
        progress_restart(p, m->recall.id, MIN(m->recall.last.index, log_last(&r->log).index));
        if (p->lost > 0)
            out_loss(r, p->id, m->recall.last.index, p->lost);
    }
    answer->recall_res.acknowledged = p->lost;
}

void handle_recall_res(struct raft *r, const struct raft_message *m)
{
    const struct raft_recall_res *a = &m->recall_res;

    if (a->id != r->recall.id || has_answered(r, m->from) ||
        r->recall.answered_count == RAFT_MEMBERS_MAX)
        return;
    r->recall.answered[r->recall.answered_count++] = m->from;
    if (raft_entry_id_cmp(a->last, r->recall.last) > 0)
        r->recall.last = a->last;
    if (a->acknowledged > log_last(&r->log).index)
        note_loss(r, m->term, a->acknowledged);
}

/* Returns whether the log is shorter than the longest log that the voters reported, and so may lack
 * entries that this node has acknowledged. */
bool is_behind_recall(const struct raft *r)
{
    return raft_entry_id_cmp(log_last(&r->log), r->recall.last) < 0;
}

static void ask_others(struct raft *r)
{
    const struct raft_conf *c = current_conf(r);

    for (uint32_t i = 0; i < c->member_count; i++)
        if (c->members[i].id != r->cfg.id && !has_answered(r, c->members[i].id) &&
            (c->members[i].flags & (RAFT_VOTER | RAFT_VOTER_OLD)) != 0)
            ask(r, c->members[i].id);
    r->recall.ask_at = mono_after(r->now, r->cfg.heartbeat_ns);
}

/* Without enough answers the node relies on its own disk. */
static void end_recall(struct raft *r)
{
    if (r->now >= r->recall.ends_at)
        r->recall = (struct recall){ 0 };
    else
        r->recall.floor = r->term; /* the answers have raised the term to their highest */
    r->recall.ask_at = mono_after(r->now, timeout_for(r, 0));
    become_follower(r, r->term, 0);
}

/* Returns when a node whose log is shorter than the reported one asks the voters again. Messages
 * from a leader postpone this, because the leader will send the missing entries. */
static mono_ns next_recall_at(const struct raft *r)
{
    return MAX(r->recall.ask_at, mono_after(r->leader_contact_at, timeout_for(r, r->leader)));
}

void run_recall(struct raft *r)
{
    if (!is_recalling(r) && r->now >= r->recall.ends_at)
        r->recall.floor = 0;
    /* Ask again, because the longer log that was reported may have been lost meanwhile. Its
     * entries were then never committed, and this node need not wait for them. */
    if (!is_recalling(r) && is_behind_recall(r) && r->now >= next_recall_at(r))
        begin_recall(r);
    if (!is_recalling(r))
        return;
    if (enough_answered(r) || r->now >= r->recall.ends_at)
        end_recall(r);
    else if (r->now >= r->recall.ask_at)
        ask_others(r);
}

mono_ns recall_deadline(const struct raft *r)
{
    if (is_recalling(r))
        return MIN(r->recall.ask_at, r->recall.ends_at);
    return is_behind_recall(r) ? next_recall_at(r) : MONO_NEVER;
}
