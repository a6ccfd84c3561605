/* node/manager/storage/volumes/moments.h - Warns when a task's volumes come back from different moments. Pure. */
#ifndef NODE_MANAGER_STORAGE_VOLUMES_MOMENTS_H
#define NODE_MANAGER_STORAGE_VOLUMES_MOMENTS_H

#include "node/shared/store/store.h"

enum data_change { BEFORE_ADOPTION, BEFORE_FAILOVER, AFTER_RESTORE };

/* Appends at most one warning about the volume of that name.  -ENOMEM */
NODISCARD int moments_warn(const struct store *s, const char *name, enum data_change change,
                           struct str_list *out);

#endif /* NODE_MANAGER_STORAGE_VOLUMES_MOMENTS_H */
