/* node/manager/storage/requests.h - Admits users' requests about volumes, and the part of other
 * requests that concerns them. admission/admit.h lists the errors. Pure. */
#ifndef NODE_MANAGER_STORAGE_REQUESTS_H
#define NODE_MANAGER_STORAGE_REQUESTS_H

#include "node/manager/plan/request.h"
#include "node/shared/object/operation.h"

/* --- Volumes. Ends the claim, unless a task uses it and has no reason to go elsewhere. No data is removed. */
NODISCARD int admit_volume_unbind(struct admit *a, const char *name);

/* --- Copies of a volume: node/manager/storage/volumes/copies.h. `node` may be empty for a failover, and to end a
 * standby copy. *out_move is set if a move is in progress. */
enum copy_request { REQUEST_MOVE, REQUEST_STANDBY, REQUEST_FAILOVER, REQUEST_PROTECT };
NODISCARD int admit_volume_copy(struct admit *a, enum copy_request what, const char *name,
                                const char *node, int64_t interval, struct id *out_move);
/* Evens out the nodes' load by swapping the holder and the mirror of some volumes. Each swap is a
 * move, and is appended to `out`. If `out` stays empty, there is nothing to commit. `out` may have
 * entries even after an error. */
struct begun_move_list;
NODISCARD int admit_volume_rebalance(struct admit *a, struct begun_move_list *out);
struct mirror_request;
NODISCARD int admit_volume_mirror(struct admit *a, const char *name,
                                  const struct mirror_request *r);
struct rewind_request;
NODISCARD int admit_volume_rewind(struct admit *a, const struct rewind_request *r,
                                  struct id *out_id);
/* These two change nothing. The first finds a volume whose points can be read now, and the second
 * fails unless a new volume can have the name. */
NODISCARD int admit_volume_with_points(const struct store *s, const char *name,
                                       const struct volume **out, struct errmsg *why);
NODISCARD int admit_volume_name(struct admit *a, const char *name);
/* The volume `source` becomes the data of `name`. `node` may be empty if only one has it. */
NODISCARD int admit_volume_adopt(struct admit *a, const char *name, const char *source,
                                 const char *node, struct id *out_move);
/* `step` is the first of the job: saving, listing or fetching. *out_job is none if it begins none. */
NODISCARD int admit_volume_backup(struct admit *a, enum backup_step step, const char *name,
                                  const struct backup_request *r, struct id *out_job);

/* Cancels the operation `id`. Returns 0 if committing the transaction ends the operation, or 1 if a
 * node still has to undo its work afterwards. Sets *out_end to the state that the operation will
 * have once its work is undone.
 *   ERR_INVALID    `id` is not an operation ID
 *   ERR_NOT_FOUND  the operation's target does not exist
 *   ERR_CONFLICT   the operation is not running, or cannot be cancelled this way */
NODISCARD int admit_operation_cancel(struct admit *a, const char *id, enum outcome_state *out_end);

/* --- What storage has to say about other requests */

NODISCARD int check_mirror_labels(struct admit *a, const struct service_spec *spec);
/* Refuses a spec that begins to ask for a mirror which its nodes cannot mount. `self` is the service's ID. */
NODISCARD int check_mirror_nodes(struct admit *a, const struct service_spec *spec,
                                 const struct id *self);
/* Refuses to remove a secret that backups need. */
NODISCARD int check_backups_spare(struct admit *a, const struct id *secret, const char *name);
/* Refuses a volume that belongs to another stack. */
NODISCARD int check_volume_owners(struct admit *a, const struct service_spec *spec);
/* Checks the labels for backups, standby copies and mirrors. `s` has its new spec. */
NODISCARD int check_protection_labels(struct admit *a, const struct service *s);
/* Validates the cluster label that sets the time window for automatic rebalancing. ERR_INVALID */
NODISCARD int rebalance_check_window(const struct str_map *labels, struct errmsg *why);
/* Fails if node `n` has the last copy of a needed volume or image, and so must not be removed.
 * ERR_IN_USE, -ENOMEM */
NODISCARD int last_copies_check(const struct store *s, const struct node *n, struct errmsg *why);
bool protection_uses_secret(const struct store *s, const struct service_spec *spec,
                            const char *name);

#endif /* NODE_MANAGER_STORAGE_REQUESTS_H */
