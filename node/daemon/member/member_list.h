/* node/daemon/member/member_list.h - Keeps the list of the cluster's members as the managers last sent it,
 * and admits peers by it. Pure.
 *
 * Every node checks its peers against this list, because a certificate stays valid after its node
 * was removed or demoted. The rows of peers in the assignment fill it:
 *
 *     member_list_set, member_list_remove     a row has changed
 *     member_list_complete                    the first assignment is here: the list counts
 *     member_list_admit                       whether a peer may have a link, and with which role
 *
 * The leader is special. It may have been promoted or demoted so recently that the list still has its
 * other role, and the next list comes from the leader. So a node that a manager has named as the leader
 * counts as a manager until another one is named. */
#ifndef NODE_DAEMON_MEMBER_MEMBER_LIST_H
#define NODE_DAEMON_MEMBER_MEMBER_LIST_H

#include "base/attr.h"
#include "base/collections/omap.h"
#include "base/id.h"
#include "node/shared/identity/cert.h"
#include "node/shared/object/dispatch.h"

#define MEMBER_LIST_REMOVED_MAX 64

struct member_list {
    struct omap rows;    /* node id -> its role, keys and name; owned */
    struct omap stopped; /* ids of nodes whose daemon is stopped; the value is the list */
    bool is_complete;
    struct id leader;                           /* as a manager has named it; none: unknown */
    struct id removed[MEMBER_LIST_REMOVED_MAX]; /* the latest, in a ring */
    size_t removed_count;                       /* since the start */
};

void member_list_init(struct member_list *l);
void member_list_deinit(struct member_list *l);

/* -ENOMEM */
NODISCARD int member_list_set(struct member_list *l, const struct peer *peer);
void member_list_remove(struct member_list *l, const struct id *node);

/* The daemon of a member was stopped, or has started again. Its containers keep their traffic, so that
 * gossip does not reach the node says nothing about them. */
void member_list_set_stopped(struct member_list *l, const struct id *node, bool stopped);
bool member_list_is_stopped(const struct member_list *l, const struct id *node);
void member_list_complete(struct member_list *l);

/* A manager, or this node's own Raft group, says who leads. */
void member_list_set_leader(struct member_list *l, const struct id *node);

/* Its host name; its id if that is unknown. */
const char *member_list_name(const struct member_list *l, const struct id *node);
bool member_list_has(const struct member_list *l, const struct id *node);

/* Whether the node is listed with other keys. A former manager has the CA's key, and with it can give
 * its own keys any node's id. */
bool member_list_has_other_keys(const struct member_list *l, const struct cert *cert);

/* Whether the node is in the list, and `key` is its public key for connections between nodes. */
bool member_list_has_static_key(const struct member_list *l, const struct id *node,
                                const uint8_t key[CLUSTER_KEY_LEN]);

/* Returns the number of members other than `self`. */
size_t member_list_count_others(const struct member_list *l, const struct id *self);

bool member_list_has_removed(const struct member_list *l, const struct id *node);

/* `role` has the role of the peer's certificate, and is lowered if the list has a lower one.
 *   ERR_REMOVED
 *   ERR_UNAVAILABLE  not in the list: perhaps it has just joined; it should try again */
NODISCARD int member_list_admit(const struct member_list *l, const struct id *node,
                                enum node_role *role);

#endif /* NODE_DAEMON_MEMBER_MEMBER_LIST_H */
