/* gossip/candidate.h - Holds the records of nodes that the host has neither trusted nor refused
 * yet.
 *
 * They are kept unverified in a table of fixed size; a new one replaces the one that has not
 * changed for the longest time. They are not forwarded, not probed and not part of the digest. Only
 * a node with the cluster's gossip key can fill the table, and displaced records are sent again. */
#ifndef GOSSIP_CANDIDATE_H
#define GOSSIP_CANDIDATE_H

#include "gossip/state.h"

void candidate_hold(struct gossip *g, node_ref ref, const struct record *r, struct slice bytes,
                    struct slice meta, const struct member *source);

/* The host trusts this new member: accepts the record that it has as a candidate. */
void candidate_admit(struct gossip *g, struct member *m);

/* The host refuses the id: it is not reported again for a while. */
void candidate_refuse(struct gossip *g, const struct id *id);

/* Candidates whose metadata has not arrived, so the host cannot verify them. */
size_t candidate_missing(const struct gossip *g, node_ref *out, size_t cap, node_ref *out_source);

/* True when the record of an unknown peer would be new to the host. */
bool candidate_is_welcome(const struct gossip *g, node_ref ref);

/* The record of the nth candidate whose metadata is missing, or NULL. Request it from the
 * candidate. */
const struct blob *candidate_incomplete(const struct gossip *g, size_t nth);

void candidates_deinit(struct gossip *g);

#endif /* GOSSIP_CANDIDATE_H */
