/* gossip/digest.h - Synchronises what two members know about the group, their views, with packets.
 *
 * Every packet carries the sum of the hashes of all records and accusations that its sender holds.
 * If it stays different from ours, the two members compare:
 *     SUMMARY  hash of each of 256 buckets of members (large groups only)
 *     ITEMS    (ref, version) of each member of the buckets that differ, as many as fit
 *     RECORD, ACCUSATION, WANT   what the other member lacks or has in another version, both ways
 * One datagram each way per step, one comparison at a time; after a loss the next packet shows
 * the difference again. If that does not converge, or too much differs, a stream is used:
 * exchange.h. */
#ifndef GOSSIP_DIGEST_H
#define GOSSIP_DIGEST_H

#include "gossip/state.h"

/* A packet of `from`, at `addr`, had `digest`. */
void digest_received(struct gossip *g, struct member *from, const struct gossip_addr *addr,
                     uint64_t digest);

/* The same for a node whose record is not here. It may have restarted without any contacts; then
 * this answer is its only way to find the other members. At most once a second. */
void digest_of_unknown_peer(struct gossip *g, const struct gossip_addr *addr, uint64_t digest);

/* Each returns false when the message is malformed. */
bool digest_on_summary(struct gossip *g, const struct member *from, const struct gossip_addr *addr,
                       struct slice body);
bool digest_on_items(struct gossip *g, const struct gossip_addr *addr, struct slice body);
bool digest_on_want(struct gossip *g, const struct gossip_addr *addr, struct slice body);

#endif /* GOSSIP_DIGEST_H */
