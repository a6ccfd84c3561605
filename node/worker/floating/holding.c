/* Decides when this node takes a floating address, announces it, defends it and gives it up. */
#include "node/worker/floating/holding.h"

#include "base/attr.h"

#define CURRENT_NS  NS_PER_S /* with a leader for so long, the node has its last word */
#define PROBING_NS  NS_PER_S
#define DEFEND_NS   (500 * NS_PER_MS)
#define BURST_NS    (2 * NS_PER_S) /* three announcements, a second apart: RFC 4861 7.2.6 */
#define OVERLAP_NS  (HOLDING_LEASE_S * NS_PER_S) /* a former holder's kernel may still answer */
#define PROBE_NS    (15 * NS_PER_S)
#define ANNOUNCE_NS (60 * NS_PER_S)

static void enter(struct holding *h, enum holding_state state, mono_ns now)
{
    h->state = state;
    h->since = h->renew_at = h->announce_at = now;
    h->probe_at = state == HOLDING_HELD ? now + OVERLAP_NS : now;
}

static bool is_due(mono_ns *at, mono_ns now, mono_ns then)
{
    bool is = now >= *at;

    if (is)
        *at = now + then;
    return is;
}

static void change_state(struct holding *h, const struct holding_input *in, mono_ns now)
{
    bool is_news = in->has_leader && h->epoch != 0 && in->epoch != h->epoch;
    bool is_current = is_news || (in->has_leader && now - h->led_since >= CURRENT_NS);

    if (!in->is_assigned || !in->has_carrier ||
        (!in->has_leader && (in->was_announced || h->state == HOLDING_PROBING)))
        enter(h, HOLDING_IDLE, now);
    else if (h->epoch == 0 && in->is_leased)
        enter(h, HOLDING_HELD, now);
    else if (is_news || (h->state == HOLDING_IDLE && is_current))
        enter(h, in->is_new && !in->is_leased ? HOLDING_PROBING : HOLDING_HELD, now);
    if (h->state == HOLDING_PROBING && now - h->since >= PROBING_NS && now >= h->rival_until)
        enter(h, HOLDING_HELD, now);
    h->epoch = in->epoch;
}

struct holding_output holding_step(struct holding *h, const struct holding_input *in, mono_ns now)
{
    struct holding_output out = { 0 };
    mono_ns age;

    if (!in->has_leader || !in->has_carrier || h->epoch == 0)
        h->led_since = now;
    if (in->was_claimed &&
        (h->state == HOLDING_PROBING || (h->state == HOLDING_HELD && now - h->since >= OVERLAP_NS)))
        h->rival_until = now + 3 * PROBE_NS;
    change_state(h, in, now);
    age = now - h->since;
    out.releases = h->state != HOLDING_HELD && in->is_leased;
    out.renews = h->state == HOLDING_HELD && is_due(&h->renew_at, now, NS_PER_S);
    out.probes = h->state != HOLDING_IDLE && in->has_leader &&
                 is_due(&h->probe_at, now, age < PROBING_NS ? PROBING_NS / 4 : PROBE_NS);
    if (in->was_claimed)
        h->announce_at = MIN(h->announce_at, h->announced_at + DEFEND_NS);
    out.announces = h->state == HOLDING_HELD && in->has_leader &&
                    is_due(&h->announce_at, now,
                           age < BURST_NS     ? NS_PER_S
                           : age < OVERLAP_NS ? OVERLAP_NS - age
                                              : ANNOUNCE_NS);
    if (out.announces)
        h->announced_at = now;
    return out;
}
