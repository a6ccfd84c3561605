/* node/manager/storage/claims/claim.h - Reads and changes claims, which say what node holds the data of a
 * named volume: docs/guides/volumes.md. Pure. */
#ifndef NODE_MANAGER_STORAGE_CLAIMS_CLAIM_H
#define NODE_MANAGER_STORAGE_CLAIMS_CLAIM_H

#include "node/manager/storage/claims/wanted.h"

struct id fresh_id(struct plan *p); /* for a copy, a move or a job */

/* Returns the claim as the plan has it, or NULL. */
const struct volume *volume_named(const struct plan *p, const char *name);

/* A claim that keeps the task's slot on the task's node: a replacement could go nowhere else. NULL: none,
 * as for a task without a node, a cache, and a volume that was unbound or has moved. */
const struct volume *task_tying_volume(const struct plan *p, const struct task *t);

static inline bool task_is_tied(const struct plan *p, const struct task *t)
{
    return task_tying_volume(p, t) != NULL;
}

/* The first mirrored volume that the task mounts, or will mount once it has a node. NULL: none. */
const struct volume *task_mirrored_volume(struct plan *p, const struct task *t);

/* Makes `n` the holder, in the next epoch. The state is NEW until `n` lists data in it or runs a task on
 * it. `v` is being edited in `p`. */
void volume_hand_over(struct plan *p, struct volume *v, const struct node *n);

/* After a handover in which the data has followed the volume: its backups are still its own. */
void volume_keep_backups(struct volume *v);

void volume_unbind(struct volume *v, wall_ns now);

/* Tells a node to put its data of that name away; the command stands until the node reports success. `v` is
 * being edited in `p`. Returns the new entry of `v`, or NULL if memory is short. */
struct volume_leftover *volume_add_leftover(struct plan *p, struct volume *v, struct id copy_id,
                                            struct id node, enum copy_action action);

/* Has a node delete a copy; without this, it keeps a complete one as a volume. Only for a copy that a user
 * has given up, or of which a newer whole one was seen. `v` is being edited in `p`. */
void volume_discard_copy(struct plan *p, struct volume *v, struct id copy_id, struct id node);
void volume_discard_standby(struct plan *p, struct volume *v); /* also the former one */

/* Forgets the standby copy, if there is one. */
void volume_end_standby(struct volume *v);

/* A node that is up has not yet agreed to delete a copy. */
bool volume_awaits_discard(const struct plan *p, const struct volume *v);

/* Ends the claim of a volume that a user has removed. The commands to delete its copies are part of the claim,
 * which stays for that moment without a holder, and holds tasks back. `v` may be freed. */
void volume_release(struct plan *p, struct volume *v);

/* Whether its holder and all managers have CAPABILITY_ONLINE_MIRRORS. */
bool volume_changes_online(const struct plan *p, const struct volume *v);

/* Begins to mirror the volume, or changes the size that it is to have; 0 keeps that. False: out of memory. */
bool volume_want_mirror(struct plan *p, struct volume *v, uint64_t size);

/* Before a task is placed on `n`: claims the volume there and asks for its mirror, if its label says so. */
void volume_follow_label(struct plan *p, const struct wanted_volume *w, const struct node *n);

/* Both have the nodes delete the two images. The second also forgets the mirror, if there is one. */
void volume_discard_mirror(struct plan *p, struct volume *v);
void volume_end_mirror(struct plan *p, struct volume *v);

/* Whether a name without a claim may get one. It may not while a manager is too old to store claims, or if
 * a node mounts a volume of that name from elsewhere. */
bool volume_may_be_claimed(const struct plan *p, const char *name);

/* NULL: out of memory. */
struct volume *volume_create(struct plan *p, const char *name, const struct node *holder);

/* Makes the task's node the holder, and notes the claim in the task. Data on another node is abandoned.
 * NULL: out of memory. */
const struct volume *volume_claim_for(struct plan *p, const struct id *task_id,
                                      const struct wanted_volume *w);

/* Whether the claim has placed a task of that service, or found one on its holder. A claim that cannot
 * tell says yes. */
bool volume_serves(const struct volume *v, const char *service_name);

/* A live task with a node that mounts `name` as a claim would have it, of another service than that of `t`.
 * A running writer comes first, and of those the one with the largest copy. NULL: none. */
const struct task *volume_other_user(struct plan *p, const struct task *t, const char *name);

/* The size of the copy on the task's node, as far as it is listed. */
uint64_t task_copy_size(const struct plan *p, const struct task *t, const char *name);

/* True if the task runs, and may write to the volume. */
bool task_writes(struct plan *p, const struct task *t, const char *name);

/* A volume is a cache only if every service that mounts it says so. */
bool volume_is_cache(struct plan *p, const struct task *t, const struct wanted_volume *w);

/* True if the task is meant to run, its node is fine, and no task of its service waits for a node. */
bool task_is_settled(const struct store *s, const struct task *t);

/* The volume with that name on the node's own disk, as far as it has listed it; NULL: none. */
const struct node_volume *node_copy(const struct node *n, const char *name);

/* Refuses a node that has failed its test of mounting a mirrored volume. A node of 0.13 or older makes no
 * such test, and passes, as does NULL.  ERR_CONFLICT */
NODISCARD int check_mounts_mirrors(const struct node *n, struct errmsg *why);
/* The same for the holder of a plain volume, which must also copy the files into the first image. */
NODISCARD int check_converts_to_mirror(const struct node *n, struct errmsg *why);

#endif /* NODE_MANAGER_STORAGE_CLAIMS_CLAIM_H */
