/* node/manager/role/membership.h - Derives the members that Raft should have from the nodes in the
 * store, and the next change towards them. Pure.
 *
 * A node whose desired role is manager and that has a Raft id becomes a voter; Raft lets it catch up
 * as a learner first. A node that has lost its Raft id by a demotion, or that was removed, leaves Raft;
 * then it gets another certificate. One change at a time, additions first, the leader last: it
 * transfers leadership before it leaves. */
#ifndef NODE_MANAGER_ROLE_MEMBERSHIP_H
#define NODE_MANAGER_ROLE_MEMBERSHIP_H

#include "node/shared/store/store.h"
#include "raft/raft.h"

enum membership_step { MEMBERSHIP_DONE, MEMBERSHIP_CHANGE, MEMBERSHIP_TRANSFER };

/* The node that a member of Raft stands for; none if its context is no id. */
struct id membership_node_id(const struct raft_member *member);

/* What the leader `self` should do next; for MEMBERSHIP_CHANGE *op is the change. Borrows from the
 * store. */
enum membership_step membership_next(const struct store *s, const struct raft_conf *conf,
                                     raft_node_id self, struct raft_conf_op *op);

/* Whether a transaction may be applied, with the same result on every manager. Each request was
 * checked when it was made, but two together could leave the cluster without a manager.
 *   ERR_INVALID (no manager would remain), -ENOMEM */
NODISCARD int membership_check(const struct store *s, const struct transaction *t,
                               struct errmsg *why);

#endif /* NODE_MANAGER_ROLE_MEMBERSHIP_H */
