/* raft/replication.c - Copies the leader's log to the other members, and decides which entries are
 * committed and which may be compacted.
 *
 * Terms:
 *   - For each member, `match` is the last index up to which its log is known to equal the
 *     leader's, and `next` is the next index to send. progress.h has the states of that record.
 *   - An entry is stable once it is durable on this node's disk.
 *   - The base is the last entry that compaction has dropped. A member that needs an entry up to
 *     the base gets a snapshot instead.
 *
 * Invariants:
 *   - Only durable entries count towards a commit. The leader sends entries while its own disk is
 *     still writing them, but counts itself only for stable entries ([Diss] 10.2.1). A follower's
 *     acknowledgement waits for its write.
 *   - A follower acknowledges only entries that are committed, or that the request has shown to
 *     equal the leader's. Any further entries that it holds may be from a deposed leader.
 *   - A committed entry is never truncated, and the commit index never falls. */
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "raft/core.h"

struct progress *find_peer(struct raft *r, raft_node_id id)
{
    if (r->role != RAFT_LEADER)
        return NULL;
    for (size_t i = 0; i < r->peer_count; i++)
        if (r->peers[i].id == id)
            return &r->peers[i];
    return NULL;
}

/* Appends an entry of this leader; memory was reserved when the step began. Takes e->data. */
void append_own(struct raft *r, struct raft_entry *e)
{
    CHECK(r->role == RAFT_LEADER);
    e->id = (struct raft_entry_id){ .term = r->term, .index = log_last(&r->log).index + 1 };
    log_append_taken(&r->log, e);
    r->uncommitted_bytes += log_entry_bytes(e);
    if (r->out.append_from == 0)
        r->out.append_from = e->id.index;
}

bool has_committed_own_term(const struct raft *r)
{
    return r->commit_index >= r->term_start;
}

/* --- leader: sending */

/* Returns how many entries from `first` on fit into one message. The first entry is included even
 * if it exceeds the byte limit, or it could never be sent. */
static size_t portion(const struct raft *r, raft_index first, size_t *out_bytes)
{
    raft_index last = log_last(&r->log).index;
    size_t count = 0, bytes = 0;

    for (raft_index i = first; i <= last && count < RAFT_MESSAGE_ENTRIES_MAX; i++) {
        size_t next = log_entry_bytes(log_at(&r->log, i));

        if (count > 0 && bytes + next > r->cfg.append_bytes_max)
            break;
        bytes += next;
        count++;
    }
    *out_bytes = bytes;
    return count;
}

/* Sends one append with the entries from p->next on. An append without entries still tests whether
 * the member's log matches the leader's. */
static void send_append(struct raft *r, struct progress *p)
{
    struct raft_entry_id prev = { .index = p->next - 1 };
    struct raft_message *m;
    size_t bytes = 0, count;

    if (!log_term(&r->log, prev.index, &prev.term)) { /* compacted away */
        progress_snapshot(p);
        offer_snapshot(r, p);
        return;
    }
    count = portion(r, p->next, &bytes);
    m = out_message(r, p->id, RAFT_APPEND);
    m->append = (struct raft_append){
        .prev = prev,
        .commit = r->commit_index,
        .read_round = r->read_round,
        .entries = count == 0 ? NULL : log_at(&r->log, p->next),
        .entry_count = count,
    };
    p->commit_sent = r->commit_index;
    progress_sent(p, prev.index + count, count, bytes);
}

/* Sends what the window and the limit of one step allow; later acks trigger the rest. */
static void send_appends(struct raft *r, struct progress *p)
{
    for (int burst = 0; burst < RAFT_BURST_MAX; burst++) {
        if (p->next > log_last(&r->log).index || !progress_is_open(p, &r->cfg))
            return;
        send_append(r, p);
    }
}

/* A heartbeat does not compare logs, so its commit index is limited to the member's `match`. Beyond
 * that index the member may hold other entries than the leader, and must not commit them. A quiet
 * heartbeat only delivers the commit index, and is not answered. */
static void send_heartbeat(struct raft *r, struct progress *p, bool quiet)
{
    struct raft_message *m = out_message(r, p->id, RAFT_HEARTBEAT);

    m->heartbeat = (struct raft_heartbeat){
        .commit = MIN(r->commit_index, p->match),
        .read_round = r->read_round,
        .quiet = quiet,
    };
    p->commit_sent = m->heartbeat.commit;
}

void broadcast_heartbeat(struct raft *r)
{
    for (size_t i = 0; i < r->peer_count; i++) {
        struct progress *p = &r->peers[i];

        if (p->id == r->cfg.id)
            continue;
        send_heartbeat(r, p, /*quiet=*/false);
        if (p->flow == RAFT_SNAPSHOT)
            offer_snapshot(r, p);
        /* Record whether an append is still unanswered. If the member answers this heartbeat but
         * not the earlier append, the append was lost, and handle_heartbeat_res() sends another
         * append. */
        p->stalled = p->flow == RAFT_PROBE ? p->paused : p->match + 1 < p->next;
    }
    r->heartbeat_at = mono_after(r->now, r->cfg.heartbeat_ns);
}

/* Sends new entries to each member whose window is open, and a new commit index to the others. */
void replicate(struct raft *r)
{
    for (size_t i = 0; i < r->peer_count; i++) {
        struct progress *p = &r->peers[i];

        if (p->id == r->cfg.id)
            continue;
        send_appends(r, p);
        if (p->flow == RAFT_REPLICATE && p->commit_sent < MIN(r->commit_index, p->match))
            send_heartbeat(r, p, /*quiet=*/true);
    }
}

/* --- follower: receiving */

/* Validates an append before any state changes, so that a malformed message cannot reach a
 * CHECK. */
int check_append(const struct raft *r, const struct raft_message *m)
{
    const struct raft_append *a = &m->append;
    struct raft_entry_id prev = a->prev;

    if (prev.term > m->term || prev.index > UINT64_MAX - RAFT_MESSAGE_ENTRIES_MAX ||
        a->entry_count > RAFT_MESSAGE_ENTRIES_MAX)
        return ERR_MALFORMED;
    for (size_t i = 0; i < a->entry_count; i++) {
        const struct raft_entry *e = &a->entries[i];
        raft_term ours;

        if (e->id.index != prev.index + 1 || e->id.term < prev.term || e->id.term > m->term ||
            e->id.term == 0 || e->data.len > RAFT_ENTRY_LEN_MAX)
            return ERR_MALFORMED;
        /* Every current leader has the committed entries ([Raft] 5.4.3), so a message that
         * contradicts one is corrupt. A deposed leader's message may differ legitimately. */
        if (m->term >= r->term && e->id.index <= r->commit_index &&
            log_term(&r->log, e->id.index, &ours) && ours != e->id.term)
            return ERR_MALFORMED;
        prev = e->id;
    }
    return 0;
}

void respond_append(struct raft *r, raft_node_id to, raft_index match, uint64_t read_round)
{
    struct raft_message *m = out_message(r, to, RAFT_APPEND_RES);

    m->append_res.match = match;
    m->append_res.read_round = read_round;
    /* Hold the answer until the entries are durable, or a crash could lose a committed entry. */
    if (match > r->log.stable)
        m->after |= WAIT_LOG;
}

/* Rejects an append whose previous entry is not in this log. The hint names the last entry at which
 * the logs may agree, so that the leader need not step back one entry at a time. */
static void reject_append(struct raft *r, const struct raft_message *m)
{
    struct raft_message *answer = out_message(r, m->from, RAFT_APPEND_RES);
    const struct raft_append *a = &m->append;

    answer->append_res.rejected = true;
    answer->append_res.repair = is_repairing(r);
    answer->append_res.match = a->prev.index;
    answer->append_res.hint = log_last_with_term(&r->log, a->prev.index, a->prev.term);
    answer->append_res.read_round = a->read_round;
}

/* Returns how many of the append's first entries are already in the log. They must not be truncated
 * and appended again: a delayed append would then remove entries that a newer append has added, and
 * that this node has acknowledged. */
static size_t count_present(const struct raft *r, const struct raft_append *a)
{
    size_t n = 0;

    while (n < a->entry_count && log_matches(&r->log, a->entries[n].id))
        n++;
    return n;
}

static void truncate_after(struct raft *r, raft_index last)
{
    CHECK(last >= r->commit_index);
    log_truncate(&r->log, last);
    pop_confs_after(r, last);
    r->out.truncated = true;
    r->out.truncated_to = last;
}

static void append_missing(struct raft *r, const struct raft_append *a)
{
    size_t present = count_present(r, a);
    raft_index first = a->prev.index + 1 + present;

    if (present == a->entry_count)
        return;
    if (first <= log_last(&r->log).index)
        truncate_after(r, first - 1);
    log_append_staged(&r->log, present);
    for (size_t i = 0; i < a->entry_count; i++) {
        struct raft_conf *conf;

        if (a->entries[i].type != RAFT_ENTRY_CONF)
            continue;
        conf = r->spare_confs[r->spare_next];
        if (i >= present) {
            r->spare_confs[r->spare_next] = NULL;
            push_conf(r, a->entries[i].id.index, conf); /* takes effect at once: [Raft] 6 */
        }
        r->spare_next++;
    }
    r->out.append_from = first;
}

void handle_append(struct raft *r, const struct raft_message *m)
{
    const struct raft_append *a = &m->append;
    raft_index matched = a->prev.index + a->entry_count;

    note_leader(r, m->from);
    if (is_installing(r))
        return; /* a snapshot is about to replace the log; the leader retries */
    /* The append has only entries that are committed here. Committed entries equal the leader's, so
     * acknowledge all of them. */
    if (a->prev.index < r->commit_index && matched <= r->commit_index) {
        respond_append(r, m->from, r->commit_index, a->read_round);
        return;
    }
    /* The consistency check: entries are accepted only after an entry that both logs share.
     * [Raft] 5.3 */
    if (a->prev.index >= r->log.base.last.index && !log_matches(&r->log, a->prev)) {
        reject_append(r, m);
        return;
    }
    if (a->prev.index < r->log.base.last.index) {
        /* The previous entry was compacted, and cannot be compared. Acknowledge the committed
         * entries; the leader then sends the rest again. */
        respond_append(r, m->from, r->commit_index, a->read_round);
        return;
    }
    append_missing(r, a);
    /* Commit no further than this append has verified. Later entries may differ from the
     * leader's. */
    commit_to(r, MAX(r->commit_index, MIN(a->commit, matched)));
    respond_append(r, m->from, matched, a->read_round);
}

/* Tells the leader where this node's log ends after its disk has lost entries. An idle leader sends
 * no appends, and so would not notice the loss by itself. */
static void report_loss(struct raft *r, const struct raft_message *m)
{
    struct raft_message *answer = out_message(r, m->from, RAFT_APPEND_RES);

    answer->append_res.rejected = true;
    answer->append_res.repair = true;
    answer->append_res.match = m->heartbeat.commit;
    answer->append_res.hint = log_last(&r->log);
    answer->append_res.read_round = m->heartbeat.read_round;
}

void handle_heartbeat(struct raft *r, const struct raft_message *m)
{
    note_leader(r, m->from);
    if (!is_installing(r) && m->heartbeat.commit <= log_last(&r->log).index) {
        commit_to(r, MAX(r->commit_index, m->heartbeat.commit));
    }
    /* A heartbeat's commit index is never above what this node has acknowledged. If the log is
     * shorter than that, the disk has lost entries. */
    if (!is_installing(r) && m->heartbeat.commit > log_last(&r->log).index) {
        note_loss(r, m->term, m->heartbeat.commit);
        report_loss(r, m);
        return;
    }
    if (!m->heartbeat.quiet) {
        struct raft_message *answer = out_message(r, m->from, RAFT_HEARTBEAT_RES);

        answer->heartbeat_res.read_round = m->heartbeat.read_round;
        answer->heartbeat_res.unfit = !may_campaign(r);
    }
}

/* --- leader: acknowledgements */

static void note_round(struct progress *p, uint64_t read_round)
{
    if (read_round > p->read_round)
        p->read_round = read_round;
}

/* Measures whether a member has caught up, in rounds. A round ends when the member has all entries
 * that the leader had at the round's start. If that took less than an election timeout, the member
 * can become a voter without stalling commits. [Diss] 4.2.1 */
static void note_catch_up(struct raft *r, struct progress *p)
{
    if (p->match < p->round_target)
        return;
    p->caught_up = r->now - p->round_started < timeout_for(r, p->id);
    p->round_target = log_last(&r->log).index;
    p->round_started = r->now;
}

static void handle_rejection(struct raft *r, struct progress *p, const struct raft_append_res *a)
{
    struct raft_entry_id probe = log_last_with_term(&r->log, a->hint.index, a->hint.term);

    if (a->repair && a->hint.index < p->match) {
        p->match = a->hint.index; /* its disk lost entries that it had acknowledged */
        progress_probe(p, p->match + 1);
    } else if (!progress_rejected(p, a->match, probe.index + 1)) {
        return;
    }
    send_append(r, p);
}

void handle_append_res(struct raft *r, const struct raft_message *m)
{
    const struct raft_append_res *a = &m->append_res;
    struct progress *p = find_peer(r, m->from);

    if (p == NULL)
        return;
    p->contact_at = r->now;
    note_round(p, a->read_round);
    if (a->rejected) {
        handle_rejection(r, p, a);
        return;
    }
    if (a->match > log_last(&r->log).index)
        return;                        /* invalid, or about a log that was replaced */
    (void)progress_acked(p, a->match); /* even an outdated ack ends the probing, below */
    if (p->flow == RAFT_PROBE || (p->flow == RAFT_SNAPSHOT && p->match >= r->log.base.last.index)) {
        progress_probe(p, p->match + 1);
        p->flow = RAFT_REPLICATE;
    }
    note_catch_up(r, p);
    if (r->transfer_to == p->id)
        advance_transfer(r, p);
}

void handle_heartbeat_res(struct raft *r, const struct raft_message *m)
{
    struct progress *p = find_peer(r, m->from);

    if (p == NULL)
        return;
    p->contact_at = r->now;
    p->unfit = m->heartbeat_res.unfit;
    note_round(p, m->heartbeat_res.read_round);
    note_catch_up(r, p); /* an idle cluster has no appends that would end a round */
    progress_answered(p, &r->cfg);
    if ((p->flow == RAFT_PROBE && !p->paused) || (p->flow == RAFT_REPLICATE && p->stalled))
        send_append(r, p); /* may be empty: the answer shows which messages were lost */
}

/* --- commit and apply */

void commit_to(struct raft *r, raft_index index)
{
    CHECK(index >= r->commit_index); /* "increases monotonically": [Raft] Fig. 2 */
    CHECK(index <= log_last(&r->log).index);
    if (r->role == RAFT_LEADER)
        for (raft_index i = MAX(r->commit_index + 1, r->term_start); i <= index; i++)
            r->uncommitted_bytes -= log_entry_bytes(log_at(&r->log, i));
    r->commit_index = index;
}

/* Returns how far a member's acknowledgements count towards a commit. A member that has been silent
 * for an election timeout may have been restarted from an older copy of its disk. Its earlier
 * acknowledgements therefore commit nothing new until it answers again. The limit does not grow
 * with the round trip, because replacing a disk takes no longer on a distant node.
 * docs/decisions/managers.md has the argument. */
static raft_index counted_match(const struct raft *r, const struct progress *p)
{
    bool silent = r->now - p->contact_at >= r->cfg.election_timeout_ns;

    return silent ? MIN(p->match, r->commit_index) : p->match;
}

void advance_commit(struct raft *r)
{
    const struct raft_conf *c = current_conf(r);
    uint64_t match[RAFT_MEMBERS_MAX];
    raft_index reached;
    raft_term term;

    for (uint32_t i = 0; i < c->member_count; i++)
        match[i] = c->members[i].id == r->cfg.id ? r->log.stable : counted_match(r, &r->peers[i]);
    reached = quorum_reached(c, match);
    /* Only an entry of the leader's own term is committed by counting its copies. An entry of an
     * earlier term can still be overwritten although a majority has it, so it is committed only
     * together with a later entry. [Raft] 5.4.2, Figure 8 */
    if (reached > r->commit_index && log_term(&r->log, reached, &term) && term == r->term)
        commit_to(r, reached);
}

void handle_applied(struct raft *r, raft_index applied, raft_index durable)
{
    for (raft_index i = r->applied_index + 1; i <= applied; i++)
        r->applying_bytes -= log_entry_bytes(log_at(&r->log, i));
    if (applied > r->applied_index)
        r->applied_index = applied;
    if (durable > r->durable_index)
        r->durable_index = durable;
}

/* Returns the number of entries `configured`, but at most the cost of a snapshot, counted in
 * entries, divided by `divisor`. If the state is small, a follower that is far behind is served
 * faster by a snapshot, so a longer log would only take memory. */
static uint64_t bound_by_state(const struct raft *r, uint64_t configured, uint64_t divisor)
{
    return r->snapshot_cost == 0 ? configured : MIN(configured, r->snapshot_cost / divisor);
}

/* Returns the last entry that may be compacted. An entry is needed until its effect is durable in
 * the state machine. Beyond that, the log keeps `keep_count` entries and whatever active followers
 * still need, to spare them a snapshot. Once the log has reached half of its size limit, it keeps
 * no such extra entries, so that a slow follower cannot fill it. */
static raft_index compaction_point(const struct raft *r)
{
    raft_index point = MIN(r->durable_index, r->log.stable);
    raft_index base = r->log.base.last.index;
    uint64_t keep_count = bound_by_state(r, r->cfg.keep_count, 1);
    bool crowded = r->log.bytes > r->cfg.log_bytes_max / 2;

    if (point < base + keep_count)
        return crowded ? point : base;
    point -= crowded ? 0 : keep_count;
    if (r->role == RAFT_LEADER && !crowded) {
        for (size_t i = 0; i < r->peer_count; i++) {
            const struct progress *p = &r->peers[i];

            if (p->id == r->cfg.id || !is_active(r, p))
                continue;
            if (p->flow != RAFT_SNAPSHOT)
                point = MIN(point, p->match);
            else if (r->held.held)
                /* The member is fetching this snapshot, and will need the entries that follow
                 * it. */
                point = MIN(point, r->held.snapshot.base.last.index);
        }
    }
    return point;
}

/* Drops entries whose effects are durable, once there are enough of them. */
void compact_log(struct raft *r)
{
    raft_index base = r->log.base.last.index, point = compaction_point(r);
    struct raft_entry_id last = { .index = point };
    const struct raft_conf *conf;
    size_t len;

    if (r->base_bytes == NULL || point <= base)
        return;
    /* Each compaction writes a record to disk, so wait until enough has accumulated:
     * `compact_count` entries, or a quarter of a snapshot's cost if that is less, or
     * `compact_bytes`. */
    if (point - base < bound_by_state(r, r->cfg.compact_count, 4) &&
        r->log.bytes < r->cfg.compact_bytes)
        return;
    CHECK(log_term(&r->log, point, &last.term));
    conf = conf_at(r, point);
    len = conf->member_count == 0 ? 0 : raft_conf_encode(conf, r->base_bytes);
    log_compact(&r->log, last, slice_of(r->base_bytes, len));
    r->base_bytes = NULL;
    drop_confs_before(r, point);
    r->out.compacted = true;
}
