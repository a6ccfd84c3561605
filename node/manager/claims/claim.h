/* node/manager/claims/claim.h - Reads and changes claims, which say what node holds the data of a
 * named volume: docs/guides/volumes.md. Pure. */
#ifndef NODE_MANAGER_CLAIMS_CLAIM_H
#define NODE_MANAGER_CLAIMS_CLAIM_H

#include "node/manager/claims/claims.h"

struct id fresh_id(struct plan *p); /* for a copy, a move or a job */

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

/* Returns the size of an image for which `size` is requested. */
uint64_t mirror_whole_extents(uint64_t size);

/* Begins to mirror the volume, or changes the size that it is to have; 0 keeps that. False: out of memory. */
bool volume_want_mirror(struct plan *p, struct volume *v, uint64_t size);
/* The same for a plain volume with about `files` bytes, whose images are to be thin. */
bool volume_want_thin_mirror(struct plan *p, struct volume *v, uint64_t size, uint64_t files);

/* Both have the nodes delete the two images. The second also forgets the mirror, if there is one. */
void volume_discard_mirror(struct plan *p, struct volume *v);
void volume_end_mirror(struct plan *p, struct volume *v);

/* The node's step in a reboot of the cluster that is under way, or NULL. */
struct node_step;
const struct node_step *reboot_step_of(const struct store *s, const struct id *node);

/* Refuses a node that has failed its test of mounting a mirrored volume. A node that has reported no
 * such test passes, as does NULL.  ERR_CONFLICT */
NODISCARD int check_mounts_mirrors(const struct node *n, struct errmsg *why);
/* The same for the holder of a plain volume, which must also copy the files into the first image. */
NODISCARD int check_converts_to_mirror(const struct node *n, struct errmsg *why);

#endif /* NODE_MANAGER_CLAIMS_CLAIM_H */
