/* gossip/pull.h - Requests a member's metadata when it did not come with the member's record. */
#ifndef GOSSIP_PULL_H
#define GOSSIP_PULL_H

#include "gossip/state.h"

void pull_wake(struct gossip *g); /* a record arrived without its metadata */
void pull_run(struct gossip *g);
mono_ns pull_deadline(const struct gossip *g);

#endif /* GOSSIP_PULL_H */
