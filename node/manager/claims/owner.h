/* node/manager/claims/owner.h - Says which stack a volume belongs to. Pure. */
#ifndef NODE_MANAGER_CLAIMS_OWNER_H
#define NODE_MANAGER_CLAIMS_OWNER_H

#include "node/manager/claims/claims.h"

/* A volume that a stack's file defines for that stack, although it is another stack's. */
struct volume_mixup {
    char name[VOLUME_NAME_LEN_MAX + 1]; /* "": there is none */
    const char *owner;                  /* borrowed from the store */
    bool is_in_use;                     /* by the spec's stack already */
};

/* Finds one among the mounts of the spec and its sidecars, preferably one that is not in use yet.  -ENOMEM */
NODISCARD int volume_find_mixup(const struct store *s, const struct service_spec *spec,
                                struct volume_mixup *out);

/* Calls `each` for the named volumes of the task and its sidecars, until it returns an error.  -ENOMEM */
NODISCARD int volumes_each_mount(const struct task_spec *task,
                                 int (*each)(void *ctx, const struct mount *m), void *ctx);

/* Records the service's stack in the claim, unless that has an owner. `v` may be NULL. */
void volume_note_owner(struct plan *p, const struct volume *v, const struct service *service);

#endif /* NODE_MANAGER_CLAIMS_OWNER_H */
