/* Decides when this node takes a floating address, announces it, defends it and releases it. The
 * managers choose the holder (node/manager/policy/floating.c). This state machine follows
 * their choice, also while the node cannot reach them, and floating.c carries out its output.
 *
 * Terms:
 *   - The assignment is the last decision that this node has received from the managers. Its epoch
 *     grows with each new holder, and is never 0.
 *   - The lease is the address on this node's interface. The kernel deletes it after
 *     HOLDING_LEASE_S unless it is renewed, so a crashed daemon does not leave the address behind.
 *   - A probe asks the LAN which machine has the address. An announcement (gratuitous ARP, or an
 *     unsolicited neighbour advertisement) tells the LAN to send the traffic to this node.
 *   - A claim is any frame in which another machine uses or announces the address.
 *
 * The address does not expire when the leader is lost, because a loss of quorum would then cut off
 * all clients. Two nodes may therefore have the address for a while, which endangers connections
 * but not data. The invariants in holding.h settle such a conflict: only a node with a leader
 * announces, and a node without a leader yields to any announcement. */
#include "node/worker/floating/holding.h"

#include "base/attr.h"
#include "base/invariant.h"

/* After this long with a leader, the node's assignment counts as current. */
#define CURRENT_NS      NS_PER_S
#define PROBING_NS      NS_PER_S          /* how long a new address is probed before it is taken */
#define DEFEND_NS       (500 * NS_PER_MS) /* from an announcement to the next defence */
#define DEFEND_AGAIN_NS (10 * NS_PER_S)   /* between two defences: RFC 5227, 2.4 */
#define BURST_NS        (2 * NS_PER_S)    /* three announcements, a second apart: RFC 4861 7.2.6 */
/* For this long after a move, the former holder's lease may still be alive. */
#define OVERLAP_NS  (HOLDING_LEASE_S * NS_PER_S)
#define PROBE_NS    (15 * NS_PER_S) /* between probes for a conflict */
#define ANNOUNCE_NS (60 * NS_PER_S) /* between routine announcements */

static void enter(struct address_holding *h, enum holding_state state, mono_ns now)
{
    h->state = state;
    h->since = h->renew_at = h->announce_at = now;
    /* A new holder delays its probes, because the former holder could still answer them. */
    h->probe_at = state == HOLDING_HELD ? now + OVERLAP_NS : now;
}

/* Returns whether the time `*at` has come. If so, sets `*at` to `interval` from now. */
static bool is_due(mono_ns *at, mono_ns now, mono_ns interval)
{
    if (now < *at)
        return false;
    *at = now + interval;
    return true;
}

/* Returns the time until the next announcement, for an address that has been held for `age`. The
 * node announces in a burst at first, because frames get lost; again when the former holder's lease
 * has expired; and then at long intervals. */
static mono_ns announce_interval(mono_ns age)
{
    if (age < BURST_NS)
        return NS_PER_S;
    return age < OVERLAP_NS ? OVERLAP_NS - age : ANNOUNCE_NS;
}

static void change_state(struct address_holding *h, const struct holding_input *in, mono_ns now)
{
    /* An epoch that changes while the node has a leader is a fresh decision of the managers, and
     * can be followed at once. Any other assignment may date from before a reboot or a partition,
     * so the node waits CURRENT_NS for the leader to correct the assignment. h->epoch is 0 only in
     * the first step after the daemon's start. */
    bool is_reassigned = in->has_leader && h->epoch != 0 && in->epoch != h->epoch;
    bool is_current = is_reassigned || (in->has_leader && now - h->in_contact_since >= CURRENT_NS);

    /* Give the address up in these cases:
     *   - The managers have assigned it to another node.
     *   - The carrier is lost. The managers may move the address meanwhile, so the node must not
     *     simply resume when the carrier returns.
     *   - The node has no leader and another machine announces the address. The managers have
     *     probably moved it, and could not tell this node.
     *   - The node has no leader while it probes. It sends no probes then, so silence would not
     *     show that the address is free. */
    if (!in->is_assigned || !in->has_carrier ||
        (!in->has_leader && (in->was_announced || h->state == HOLDING_PROBING)))
        enter(h, HOLDING_IDLE, now);
    /* The previous daemon's lease is still alive. Keep it, even without a leader, or each restart
     * of the daemon would break the connections. */
    else if (h->epoch == 0 && in->is_leased)
        enter(h, HOLDING_HELD, now);
    /* Take the address only on a current assignment, or a stale assignment would steal the traffic
     * from the real holder. A new address is probed first, because a machine outside the cluster
     * may be using it. */
    else if (is_reassigned || (h->state == HOLDING_IDLE && is_current))
        enter(h, in->is_new && !in->is_leased ? HOLDING_PROBING : HOLDING_HELD, now);
    /* Probing ends only when no other machine has claimed the address recently. */
    if (h->state == HOLDING_PROBING && now - h->since >= PROBING_NS && now >= h->conflict_until)
        enter(h, HOLDING_HELD, now);
    h->epoch = in->epoch;
}

/* Checks the invariants of holding.h for the step from `before` to `h`. */
static void check_invariants(const struct address_holding *before, const struct address_holding *h,
                             const struct holding_input *in, const struct holding_output *out)
{
    bool may_hold = in->is_assigned && in->has_carrier;
    bool inherits_lease = before->epoch == 0 && in->is_leased;

    if (!DCHECK_IS_ON)
        return;
    CHECK(IMPLIES(h->state != HOLDING_IDLE, may_hold));
    CHECK(IMPLIES(out->renews || out->announces, h->state == HOLDING_HELD && !out->releases));
    if (!in->has_leader) {
        bool had_address = before->state == HOLDING_HELD || inherits_lease;

        CHECK(!out->probes && !out->announces);
        CHECK((h->state == HOLDING_HELD) == (had_address && may_hold && !in->was_announced));
    } else if (h->state == HOLDING_HELD && in->was_claimed) {
        CHECK(out->announces || h->announce_at <= h->announced_at + DEFEND_AGAIN_NS);
    }
}

struct holding_output holding_step(struct address_holding *h, const struct holding_input *in,
                                   mono_ns now)
{
    const struct address_holding before = *h;
    struct holding_output out = { 0 };
    mono_ns age;

    /* Restart the wait of CURRENT_NS whenever the node may be missing a new assignment. */
    if (!in->has_leader || !in->has_carrier || h->epoch == 0)
        h->in_contact_since = now;
    /* Record a conflict, unless the claim may come from the former holder's remaining lease. The
     * record lasts for three probe intervals, so that a single lost answer does not clear it. */
    if (in->was_claimed &&
        (h->state == HOLDING_PROBING || (h->state == HOLDING_HELD && now - h->since >= OVERLAP_NS)))
        h->conflict_until = now + 3 * PROBE_NS;
    change_state(h, in, now);
    age = now - h->since;
    out.releases = h->state != HOLDING_HELD && in->is_leased;
    out.renews = h->state == HOLDING_HELD && is_due(&h->renew_at, now, NS_PER_S);
    out.probes = h->state != HOLDING_IDLE && in->has_leader &&
                 is_due(&h->probe_at, now, age < PROBING_NS ? PROBING_NS / 4 : PROBE_NS);
    /* Defend the address: another machine's claim may have redirected the neighbours' caches, so
     * announce early. DEFEND_AGAIN_NS keeps two machines that both defend from flooding the LAN.
     * That limit does not apply just after a move, when claims by the former holder are expected
     * and end by themselves. */
    if (in->was_claimed) {
        h->announce_at = MIN(h->announce_at,
                             MAX(h->announced_at + DEFEND_NS, age < OVERLAP_NS ? 0 : h->defend_at));
        h->owes_defence = age >= OVERLAP_NS;
    }
    /* Without a leader the node stays silent, because its assignment may be stale. */
    out.announces = h->state == HOLDING_HELD && in->has_leader &&
                    is_due(&h->announce_at, now, announce_interval(age));
    if (out.announces) {
        h->announced_at = now;
        h->defend_at = h->owes_defence ? now + DEFEND_AGAIN_NS : h->defend_at;
        h->owes_defence = false;
    }
    check_invariants(&before, h, in, &out);
    return out;
}
