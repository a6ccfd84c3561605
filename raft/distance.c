/* raft/distance.c - Election timeouts that grow with the round trip.
 *
 * Over TCP a lost packet holds up all later messages for some round trips, and a lost
 * retransmission for twice as long. So a member waits ten round trips before it counts another
 * member as silent. Each pair of members has its own timeout, so one distant member does not slow
 * down the replacement of a leader among members that are near each other.
 *
 * Without a leader, a member's timeout follows the round trip to the nearest majority, because late
 * pre-votes still count. Late votes do not count, so a candidate waits for the farthest member that
 * granted its pre-vote.
 *
 * Members need not agree on timeouts, and earlier versions always use the configured timeout.
 * Elections and reads are safe with any timeout, because there are no leases. If two members
 * disagree, the shorter timeout can end a term sooner, and the longer timeout can make votes be
 * refused for longer. Only counted_match() in replication.c depends on a time for its safety, and
 * it uses the configured timeout. */
#include "base/time/round_trip.h"
#include "raft/core.h"

#define SILENCE_TRIPS  10
#define BALLOT_TRIPS   4
#define TIMEOUT_MAX_NS (5 * NS_PER_S)

mono_ns round_trip_to(const struct raft *r, raft_node_id id)
{
    for (size_t i = 0; i < r->distance_count; i++)
        if (r->distances[i].peer == id)
            return r->distances[i].round_trip;
    return 0;
}

mono_ns longest_round_trip(const struct raft *r)
{
    const struct raft_conf *c = current_conf(r);
    mono_ns longest = 0;

    for (uint32_t i = 0; i < c->member_count; i++)
        if ((c->members[i].flags & (RAFT_VOTER | RAFT_VOTER_OLD)) != 0)
            longest = MAX(longest, round_trip_to(r, c->members[i].id));
    return longest;
}

static mono_ns majority_round_trip(const struct raft *r)
{
    const struct raft_conf *c = current_conf(r);
    uint64_t nearness[RAFT_MEMBERS_MAX];

    for (uint32_t i = 0; i < c->member_count; i++)
        nearness[i] = MONO_NEVER - round_trip_to(r, c->members[i].id);
    return c->member_count == 0 ? 0 : MONO_NEVER - quorum_reached(c, nearness);
}

mono_ns granted_round_trip(const struct raft *r)
{
    mono_ns longest = 0;

    for (size_t i = 0; i < r->ballot_count; i++)
        if (r->ballots[i].ballot == BALLOT_GRANTED)
            longest = MAX(longest, round_trip_to(r, r->ballots[i].id));
    return longest;
}

static mono_ns stretch(const struct raft *r, unsigned trips, mono_ns round_trip)
{
    return MAX(r->cfg.election_timeout_ns,
               MIN(round_trip_wait(0, trips, round_trip), TIMEOUT_MAX_NS));
}

mono_ns timeout_for(const struct raft *r, raft_node_id id)
{
    return stretch(r, SILENCE_TRIPS, id == 0 ? longest_round_trip(r) : round_trip_to(r, id));
}

mono_ns election_timeout(const struct raft *r)
{
    if (r->leader != 0)
        return timeout_for(r, r->leader);
    return stretch(r, BALLOT_TRIPS,
                   r->role == RAFT_CANDIDATE ? r->ballot_round_trip : majority_round_trip(r));
}

bool is_active(const struct raft *r, const struct progress *p)
{
    return r->now - p->contact_at < timeout_for(r, p->id);
}

/* The entries of former members are dropped first, so the array always has room for a present
 * member. */
void note_distance(struct raft *r, const struct raft_distance *d)
{
    const struct raft_conf *c = current_conf(r);
    size_t kept = 0;

    if (raft_conf_find(c, d->peer) == NULL)
        return;
    for (size_t i = 0; i < r->distance_count; i++)
        if (r->distances[i].peer != d->peer && raft_conf_find(c, r->distances[i].peer) != NULL)
            r->distances[kept++] = r->distances[i];
    r->distances[kept] = *d;
    r->distance_count = kept + 1;
}
