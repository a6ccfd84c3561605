/* node/manager/claims/recovery.h - Tells users how to get back the data of a volume whose holder is
 * lost. Pure. */
#ifndef NODE_MANAGER_CLAIMS_RECOVERY_H
#define NODE_MANAGER_CLAIMS_RECOVERY_H

#include "node/manager/claims/claim.h"

/* True if the holder is down or removed, or has lost the volume. */
bool volume_is_lost(const struct store *s, const struct volume *v);

/* True while a node installs a restore or an adoption as the volume's only data: on the holder, or without one.
 * That data, and a mirror of it, may be empty or a part. */
bool volume_is_rewritten(const struct volume *v);

/* True if that node was removed before it had finished. */
bool volume_is_incomplete(const struct store *s, const struct volume *v);

/* "--replace " where a restore needs it: a holder that is only down still has the data. Else "". */
const char *volume_restore_option(const struct store *s, const struct volume *v);

/* The arguments of `shoal volume standby` that put the copy of `v` on the standby node of `like`, which may
 * be `v`. They keep its interval, if it has one. */
#define STANDBY_ARGUMENTS_MAX 384
void standby_arguments(const struct store *s, const struct volume *v, const struct volume *like,
                       char out[STANDBY_ARGUMENTS_MAX]);

/* The time of the standby copy that a failover would use; 0: there is none. */
wall_ns failover_time(const struct store *s, const struct volume *v);

/* True if a failover would use its mirror, and not a standby copy. */
bool volume_prefers_mirror(const struct store *s, const struct volume *v);

#endif /* NODE_MANAGER_CLAIMS_RECOVERY_H */
