/* raft/election.c - Decides about terms, votes and leadership.
 *
 *     FOLLOWER --timeout--> PRE_CANDIDATE --majority of pre-votes--> CANDIDATE --majority--> LEADER
 *        ^--- message of a leader or of a higher term ---+--------------+----------------------'
 *                                           leader: also when no majority answers any more
 *
 * Terms:
 *   - A pre-vote asks whether a member would vote for this node, and changes no member's term. A
 *     node starts a real election only after a majority has said yes. [Diss] 9.6
 *   - Check-quorum makes a leader step down when no majority has answered it for an election
 *     timeout. [Diss] 6.2
 *   - A transfer is an election that the leader itself asks a successor to start.
 *
 * Pre-vote and check-quorum need each other. With pre-vote alone, a leader without a majority
 * blocks elections for ever. With check-quorum alone, a returning node with a high term deposes a
 * working leader.
 *
 * Invariants:
 *   - A node's term never falls, and the node votes at most once in each term. So a term has at
 *     most one leader. [Raft] 5.2
 *   - A node votes only for a log that is at least as up to date as every entry that it has
 *     acknowledged, even if its disk has lost the entry. So a leader has all committed entries.
 *
 * Three rules keep elections from deadlocking:
 *   - A pre-candidate forgets its leader, and so grants the pre-votes of other nodes.
 *   - Every request is answered, and the answer carries the higher term, so a node with an old term
 *     catches up.
 *   - A voter does not check whether its own configuration lists the candidate, because that
 *     configuration may be out of date. */
#include "base/check.h"
#include "base/err.h"
#include "raft/core.h"

/* Terms only rise, so a vote once cast in a term is final. */
static void enter_term(struct raft *r, raft_term term, raft_node_id vote)
{
    CHECK(term >= r->term);
    if (term == r->term && vote == r->vote)
        return;
    CHECK(term > r->term || r->vote == 0); /* one vote per term: [Raft] 5.2 */
    r->term = term;
    r->vote = vote;
    r->out.hard_state_changed = true;
}

static void start_election_timer(struct raft *r, mono_ns since)
{
    mono_ns shortest = election_timeout(r);

    r->random_timeout = prng_range(&r->prng, shortest, 2 * shortest - 1);
    r->election_deadline = mono_after(since, r->random_timeout);
}

static void reset_election_timer(struct raft *r)
{
    start_election_timer(r, r->now);
}

/* Records a new round-trip time, which may change the election timeout. The running timer keeps its
 * start time, or frequent measurements could postpone an election for ever. */
void handle_distance(struct raft *r, const struct raft_distance *d)
{
    mono_ns before = election_timeout(r);

    note_distance(r, d);
    if (election_timeout(r) != before)
        start_election_timer(r, r->election_deadline - r->random_timeout);
}

static void change_role(struct raft *r, enum raft_role role, raft_node_id leader)
{
    if (role != r->role || leader != r->leader)
        r->out.role_changed = true;
    r->role = role;
    r->leader = leader;
}

void become_follower(struct raft *r, raft_term term, raft_node_id leader)
{
    bool was_leader = r->role == RAFT_LEADER;

    if (was_leader || leader != r->leader)
        fail_reads(r);
    if (term > r->term) {
        enter_term(r, term, 0);
        r->out.role_changed = true;
    }
    change_role(r, RAFT_FOLLOWER, leader);
    r->transfer_to = 0;
    r->uncommitted_bytes = 0;
    if (leader != 0)
        r->leader_contact_at = r->now;
    reset_election_timer(r);
}

/* Handles any append, heartbeat or snapshot offer from the leader of the current term: this node
 * follows that leader, and postpones its next election. [Raft] 5.2 */
void note_leader(struct raft *r, raft_node_id leader)
{
    if (r->role != RAFT_FOLLOWER || r->leader != leader) {
        become_follower(r, r->term, leader);
        return;
    }
    r->leader_contact_at = r->now;
    r->election_deadline = mono_after(r->now, r->random_timeout);
}

/* Returns whether this node is a voter in the newest configuration or in the last committed
 * configuration. Until the newest is committed, a node that it demotes or removes may be the only
 * node whose log can win an election. [Diss] 4.2.2 */
static bool is_voter(const struct raft *r)
{
    const struct raft_member *m = raft_conf_find(conf_at(r, r->commit_index), r->cfg.id);
    uint32_t flags = own_flags(r) | (m == NULL ? 0 : m->flags);

    return (flags & (RAFT_VOTER | RAFT_VOTER_OLD)) != 0;
}

/* Only a voter with a complete log may campaign. A node whose disk has lost entries, or may have
 * (recall.c), could win without entries that were committed with its help. A node that is
 * installing a snapshot is about to replace its log. */
bool may_campaign(const struct raft *r)
{
    return r->started && !r->stopping && !is_recalling(r) && !is_behind_recall(r) &&
           !is_repairing(r) && !is_installing(r) && is_voter(r);
}

/* Returns whether the election timer runs. It also runs on a member that may not campaign, where it
 * triggers ask_for_refusal(). It does not run during the recall after a start (recall.c), because
 * the recall's requests also reveal a removal. */
bool has_election_timer(const struct raft *r)
{
    const struct raft_conf *c = current_conf(r);

    return may_campaign(r) || (r->started && !r->stopping && !is_recalling(r) &&
                               c->member_count > 0 && !raft_conf_is_removed(c, r->cfg.id));
}

static void become_leader(struct raft *r)
{
    struct raft_entry noop = { .type = RAFT_ENTRY_NOOP };
    raft_index last = log_last(&r->log).index;

    CHECK(r->role == RAFT_CANDIDATE);
    fail_reads(r);
    change_role(r, RAFT_LEADER, r->cfg.id);
    r->term_start = last + 1;
    r->uncommitted_bytes = 0;
    r->transfer_to = 0;
    r->read_round = 0;
    r->round_open = false;
    r->peer_count = 0;
    sync_peers(r);
    /* Entries of earlier terms are committed only together with an entry of this term. Without the
     * no-op they would wait for the next proposal. [Raft] 5.4.2 */
    append_own(r, &noop);
    broadcast_heartbeat(r);
}

static enum tally count_ballots(const struct raft *r)
{
    const struct raft_conf *c = current_conf(r);
    enum ballot ballots[RAFT_MEMBERS_MAX];

    for (uint32_t i = 0; i < c->member_count; i++) {
        ballots[i] = BALLOT_OPEN;
        for (size_t k = 0; k < r->ballot_count; k++)
            if (r->ballots[k].id == c->members[i].id)
                ballots[i] = r->ballots[k].ballot;
    }
    return quorum_tally(c, ballots);
}

static void note_ballot(struct raft *r, raft_node_id id, enum ballot ballot)
{
    for (size_t i = 0; i < r->ballot_count; i++)
        if (r->ballots[i].id == id)
            return; /* only the first answer counts */
    if (r->ballot_count == RAFT_MEMBERS_MAX)
        return;
    r->ballots[r->ballot_count].id = id;
    r->ballots[r->ballot_count++].ballot = ballot;
}

static void ask_for_votes(struct raft *r, raft_term term, bool pre)
{
    const struct raft_conf *c = current_conf(r);

    for (uint32_t i = 0; i < c->member_count; i++) {
        struct raft_message *m;

        if (c->members[i].id == r->cfg.id ||
            (c->members[i].flags & (RAFT_VOTER | RAFT_VOTER_OLD)) == 0)
            continue;
        m = out_message(r, c->members[i].id, RAFT_VOTE_REQ);
        m->term = term;
        m->vote.pre = pre;
        m->vote.transfer = r->transfer_election;
        m->vote.last = log_last(&r->log);
    }
}

static void count_votes(struct raft *r);

static void become_candidate(struct raft *r)
{
    enter_term(r, r->term + 1, 0);
    enter_term(r, r->term, r->cfg.id);
    change_role(r, RAFT_CANDIDATE, 0);
    r->out.role_changed = true;
    r->ballot_round_trip = r->transfer_election ? longest_round_trip(r) : granted_round_trip(r);
    r->ballot_count = 0; /* pre-votes do not count as votes */
    note_ballot(r, r->cfg.id, BALLOT_GRANTED);
    reset_election_timer(r);
    ask_for_votes(r, r->term, /*pre=*/false);
    count_votes(r);
}

static void become_pre_candidate(struct raft *r)
{
    fail_reads(r);
    /* Forget the leader. A node that knows a leader refuses pre-votes, so pre-candidates that kept
     * their leader could refuse each other for ever. */
    change_role(r, RAFT_PRE_CANDIDATE, 0);
    r->ballot_count = 0;
    r->transfer_election = false;
    note_ballot(r, r->cfg.id, BALLOT_GRANTED);
    reset_election_timer(r);
    ask_for_votes(r, r->term + 1, /*pre=*/true);
    count_votes(r);
}

static void count_votes(struct raft *r)
{
    switch (count_ballots(r)) {
    case TALLY_OPEN:
        break;
    case TALLY_WON:
        if (r->role == RAFT_PRE_CANDIDATE)
            become_candidate(r);
        else
            become_leader(r);
        break;
    case TALLY_LOST:
        become_follower(r, r->term, 0);
        break;
    }
}

void campaign(struct raft *r)
{
    become_pre_candidate(r);
}

/* Returns whether this node believes that a leader is working. A follower believes so for the
 * shortest election timeout after the leader's last message. A leader believes so until
 * check-quorum makes it step down. Time is measured by `received_until`, not by `now`, so that a
 * node that is slow to read its messages does not blame the leader. */
static bool leader_is_live(const struct raft *r)
{
    return r->role == RAFT_LEADER ||
           (r->leader != 0 &&
            r->received_until < mono_after(r->leader_contact_at, timeout_for(r, r->leader)));
}

/* Returns whether the disk has lost entries that this node had acknowledged, and no leader has sent
 * them again yet. */
bool is_repairing(const struct raft *r)
{
    return raft_entry_id_cmp(log_last(&r->log), r->acknowledged) < 0;
}

static void answer_vote(struct raft *r, const struct raft_message *req, enum raft_denial denial)
{
    struct raft_message *m = out_message(r, req->from, RAFT_VOTE_RES);

    m->vote_res.pre = req->vote.pre;
    m->vote_res.granted = denial == RAFT_GRANTED;
    m->denial = denial;
    /* A granted pre-vote carries the proposed term, so that the candidate can match it to its
     * request. A refusal carries this node's term, so that a candidate that is behind catches
     * up. */
    if (req->vote.pre && m->vote_res.granted)
        m->term = req->term;
}

/* Decides whether this node would enter the candidate's term. */
static enum raft_denial judge_term(const struct raft *r, const struct raft_message *m)
{
    /* The request is out of date. A pre-vote proposes a new term, which must be above this
     * node's. */
    if (m->term < r->term || (m->vote.pre && m->term == r->term))
        return RAFT_DENIED_TERM;
    /* This node may have voted in the candidate's term and lost the record of that vote, so it
     * could vote twice. */
    if (m->term <= r->recall.floor)
        return RAFT_DENIED_FORGOTTEN;
    /* A candidate that merely cannot reach the leader must not depose it. A transfer is exempt,
     * because the leader has asked for the election. [Diss] 4.2.3 */
    if (m->term > r->term && leader_is_live(r) && !m->vote.transfer)
        return RAFT_DENIED_LEADER;
    return RAFT_GRANTED;
}

/* Decides whether the candidate's log, which ends with `last`, is up to date: [Raft] 5.4.1. Entries
 * that this node has or may have acknowledged count even if its disk has lost them, because a
 * leader may have committed them on the strength of that acknowledgement. */
static enum raft_denial judge_log(const struct raft *r, struct raft_entry_id last)
{
    if (raft_entry_id_cmp(last, log_last(&r->log)) < 0)
        return RAFT_DENIED_LOG;
    if (raft_entry_id_cmp(last, r->acknowledged) < 0 || raft_entry_id_cmp(last, r->recall.last) < 0)
        return RAFT_DENIED_LOST;
    return RAFT_GRANTED;
}

/* Decides whether this node's one vote of the term is available: [Raft] 5.2. The same candidate
 * gets the vote again, because the first answer may have been lost. */
static enum raft_denial judge_candidate(const struct raft *r, raft_node_id candidate)
{
    if (r->leader != 0)
        return RAFT_DENIED_LEADER;
    return r->vote != 0 && r->vote != candidate ? RAFT_DENIED_VOTED : RAFT_GRANTED;
}

void handle_vote_req(struct raft *r, const struct raft_message *m)
{
    enum raft_denial denial = judge_term(r, m);

    /* A real request moves this node to the higher term, even if the vote is then denied. */
    if (denial == RAFT_GRANTED && !m->vote.pre && m->term > r->term)
        become_follower(r, m->term, 0);
    if (denial == RAFT_GRANTED)
        denial = judge_log(r, m->vote.last);
    if (m->vote.pre) { /* a pre-vote promises nothing, so no state changes */
        answer_vote(r, m, denial);
        return;
    }
    if (denial == RAFT_GRANTED)
        denial = judge_candidate(r, m->from);
    if (denial == RAFT_GRANTED) {
        /* The answer is sent only when the vote is on disk. Only a granted vote resets the timer,
         * or a candidate that cannot win could keep this node from campaigning. */
        enter_term(r, r->term, m->from);
        reset_election_timer(r);
    }
    answer_vote(r, m, denial);
}

/* A vote counts only in the round that requested it: a late pre-vote is not a vote. */
void handle_vote_res(struct raft *r, const struct raft_message *m)
{
    bool mine = m->vote_res.pre ? r->role == RAFT_PRE_CANDIDATE : r->role == RAFT_CANDIDATE;
    raft_term asked = m->vote_res.pre && m->vote_res.granted ? r->term + 1 : r->term;

    if (!mine || m->term != asked)
        return;
    note_ballot(r, m->from, m->vote_res.granted ? BALLOT_GRANTED : BALLOT_REJECTED);
    count_votes(r);
}

/* The leader transfers leadership to this node: skip the pre-vote, which would fail because the
 * leader is still alive. */
void handle_timeout_now(struct raft *r, const struct raft_message *m)
{
    if (r->role == RAFT_LEADER || m->from != r->leader || !may_campaign(r))
        return;
    fail_reads(r);
    r->transfer_election = true;
    become_candidate(r);
    r->transfer_election = false;
}

/* Returns the time at which the leader will no longer have heard from a majority within an election
 * timeout, unless more messages arrive. */
mono_ns quorum_lapses_at(const struct raft *r)
{
    const struct raft_conf *c = current_conf(r);
    uint64_t lapses[RAFT_MEMBERS_MAX];

    for (uint32_t i = 0; i < c->member_count; i++) {
        raft_node_id id = c->members[i].id;

        lapses[i] =
            id == r->cfg.id ? MONO_NEVER : mono_after(r->peers[i].contact_at, timeout_for(r, id));
    }
    return quorum_reached(c, lapses);
}

/* Returns the voter with the longest matching log among those that answer and can campaign, or NULL
 * if there is none. That voter needs the fewest entries before it can take over. */
static struct progress *best_successor(struct raft *r)
{
    const struct raft_conf *c = current_conf(r);
    struct progress *best = NULL;

    for (size_t i = 0; i < r->peer_count; i++) {
        struct progress *p = &r->peers[i];

        if (p->id == r->cfg.id || p->unfit || (c->members[i].flags & RAFT_VOTER) == 0 ||
            !is_active(r, p))
            continue;
        if (best == NULL || p->match > best->match)
            best = p;
    }
    return best;
}

int start_transfer(struct raft *r, raft_node_id to)
{
    const struct raft_member *member;
    struct progress *p;

    if (r->role != RAFT_LEADER)
        return ERR_NOT_LEADER;
    if (to == r->cfg.id)
        return 0; /* this node leads already */
    p = to == 0 ? best_successor(r) : find_peer(r, to);
    if (p == NULL)
        return ERR_NOT_FOUND;
    member = raft_conf_find(current_conf(r), p->id);
    if ((member->flags & RAFT_VOTER) == 0)
        return ERR_NOT_FOUND;
    if (r->transfer_to == p->id)
        return 0; /* a repeated request must not extend the deadline */
    r->transfer_to = p->id;
    r->transfer_deadline = mono_after(r->now, timeout_for(r, 0));
    advance_transfer(r, p);
    return 0;
}

/* Tells the successor to campaign once it has the whole log; with a shorter log it could lose the
 * election. The leader accepts no proposals during a transfer, so the successor can catch up. */
void advance_transfer(struct raft *r, const struct progress *p)
{
    if (r->transfer_to != p->id || p->match != log_last(&r->log).index)
        return;
    (void)out_message(r, p->id, RAFT_TIMEOUT_NOW); /* this message has no fields to fill in */
}

/* Abandons a transfer whose successor is no longer a voter or has missed the deadline, so that the
 * leader accepts proposals again. A leader that is stopping starts a transfer by itself, to spare
 * the cluster an election timeout. */
static void run_transfer(struct raft *r)
{
    const struct raft_conf *c = current_conf(r);

    if (r->transfer_to != 0) {
        const struct raft_member *m = raft_conf_find(c, r->transfer_to);

        if (m == NULL || (m->flags & RAFT_VOTER) == 0) {
            r->transfer_to = 0;
        } else if (r->now >= r->transfer_deadline) {
            r->transfer_to = 0; /* the successor did not take over: continue to lead */
            r->stop_gave_up = r->stopping;
        }
    }
    if (r->stopping && r->transfer_to == 0 && !r->stop_gave_up && start_transfer(r, 0) < 0)
        r->stop_gave_up = true; /* no member can take over */
}

static void run_leader_timers(struct raft *r)
{
    /* Check-quorum. A leader without a majority cannot commit, and its heartbeats would keep the
     * followers that it still reaches from voting for another node. */
    if (r->received_until >= quorum_lapses_at(r)) {
        become_follower(r, r->term, 0);
        return;
    }
    run_transfer(r);
    if (r->now < r->heartbeat_at)
        return;
    broadcast_heartbeat(r);
    if (r->transfer_to != 0)
        advance_transfer(r, find_peer(r, r->transfer_to));
}

/* Lets a member that does not campaign, such as a learner, find out whether it was removed while it
 * was away. The leader no longer contacts a removed member, so the member must send something. A
 * pre-vote request changes nothing at the voters, and they refuse it if the sender was removed.
 * Ordinary answers to the request are ignored. */
static void ask_for_refusal(struct raft *r)
{
    reset_election_timer(r);
    ask_for_votes(r, r->term + 1, /*pre=*/true);
}

void run_election_timers(struct raft *r)
{
    if (r->role == RAFT_LEADER)
        run_leader_timers(r);
    else if (r->received_until < r->election_deadline)
        return;
    else if (may_campaign(r))
        campaign(r);
    else if (has_election_timer(r))
        ask_for_refusal(r);
}
