/* gossip/patience.h - Lengthens the timeouts of failure detection when many accusations, the claims
 * that a member does not answer, were wrong lately.
 *
 * Every member checks the signatures of every accusation and refutation. Where processor time is
 * short, that work delays more answers, which causes more accusations. Local health cannot end this,
 * because each member is accused only seldom. But all see the refutations, so all slow down together.
 * A member that has failed refutes nothing: failures alone, however many, never slow detection.
 *
 * The host's own timeouts need the same protection, and earlier: see gossip_strain(). */
#ifndef GOSSIP_PATIENCE_H
#define GOSSIP_PATIENCE_H

#include "gossip/state.h"

/* A suspect has answered with a newer record. */
void patience_on_refutation(struct gossip *g);

/* A record has arrived, which every member has to check. */
void patience_on_record(struct gossip *g);

/* This node was called so much later than it had asked. */
void patience_on_stall(struct gossip *g, mono_ns length);

/* The least time that a probe, and then a suspicion, lasts. Usually 0. */
mono_ns patience_get(const struct gossip *g);

/* The pause between two rounds of work that can wait: `interval`, or up to nine times that while this
 * node is starved. Fewer and fuller packets carry the same news for less processor time. */
mono_ns patience_pace(const struct gossip *g, mono_ns interval);

#endif /* GOSSIP_PATIENCE_H */
