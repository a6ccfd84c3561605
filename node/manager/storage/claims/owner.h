/* node/manager/storage/claims/owner.h - Says which stack a volume belongs to. Pure. */
#ifndef NODE_MANAGER_STORAGE_CLAIMS_OWNER_H
#define NODE_MANAGER_STORAGE_CLAIMS_OWNER_H

#include "node/manager/plan/plan.h"

struct volume_owner {
    bool is_own;       /* its claim or a label says that one of the asking stacks has the volume */
    const char *other; /* a stack outside those that has it; borrowed from the store; NULL: none */
    bool has_unlabelled_copy; /* a node has data of that name, and no record says whose it is */
};

/* `source` is that of a mount, and may end with the template of a task's slot.  -ENOMEM */
NODISCARD int volume_find_owner(const struct store *s, const char *source,
                                const struct str_list *stacks, struct volume_owner *out);

/* Returns 1 if a spec of one of the stacks mounts the volume already, or else 0.  -ENOMEM */
NODISCARD int volume_is_used_by(const struct store *s, const char *source,
                                const struct str_list *stacks);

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

#endif /* NODE_MANAGER_STORAGE_CLAIMS_OWNER_H */
