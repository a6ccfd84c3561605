/* node/shared/backup/restore.h - Changes the objects of a backup so that the cluster can continue from
 * them with one manager. Pure. */
#ifndef NODE_SHARED_BACKUP_RESTORE_H
#define NODE_SHARED_BACKUP_RESTORE_H

#include "node/shared/store/store.h"

/* Makes `self` the only manager, as the Raft member `raft_id`. The applied index jumps beyond any that
 * the cluster can have reached after the backup: workers and clients that have survived must never see
 * a version decrease or repeat. The grants are suspended, and `join` replaces the secrets of the join tokens.
 * -ENOMEM, errors of store_apply() */
NODISCARD int restore_prepare(struct store *s, const struct id *self, uint64_t raft_id,
                              const struct join_secrets *join, wall_ns now);

#endif /* NODE_SHARED_BACKUP_RESTORE_H */
