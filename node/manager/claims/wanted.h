/* node/manager/claims/wanted.h - Lists the volumes of a task that can be tied to one node. Pure.
 *
 * Those are named, have no options of mount(8), and have the same name for each task of a slot, on any
 * node. A global service has none. */
#ifndef NODE_MANAGER_CLAIMS_WANTED_H
#define NODE_MANAGER_CLAIMS_WANTED_H

#include "node/manager/plan/plan.h"

struct wanted_volume {
    const char *name; /* the volume's name, with templates such as {{.Task.Slot}} expanded */
    /* The size of the mirrored volume, or 0 for no mirror. It comes from the volume's label, or
     * else from the service's label. Without either, `survive: true` sets it to MIRROR_SIZE_MIN. */
    uint64_t mirror_size;
    /* The total size of the Compose project's files that will be copied into the new volume. */
    uint64_t first_bytes;
    bool is_thin; /* a new image is; `first_bytes` then has all the files that it gets */
    bool is_mirrored_by_service;
    /* If set, Shoal chooses the size, and `mirror_size` is only the minimum. See mirror_size.h. */
    bool is_sized_by_shoal;
    bool is_to_survive; /* the service has `survive: true`, and that applies to this volume */
    bool is_cache;
    bool is_of_slot;     /* the user has not named it: slot_claims.h */
    bool is_read_only;   /* in all its mounts */
    bool is_of_replicas; /* other slots of the service have that name too */
    bool is_shared; /* so, and it is not mirrored: each node has its own directory of that name */
};

/* A task that only reads a volume goes where a writer has put the data, and does not choose a holder. A mirror
 * needs a holder, though, even if the readers come first. */
static inline bool wanted_chooses_holder(const struct wanted_volume *w)
{
    return !w->is_read_only || w->mirror_size != 0;
}

/* Replicas that had a directory on each node get one for all when their service is to survive. The other
 * directories stay on their nodes, unused. Without that request, a task keeps the data that it has. */
static inline bool wanted_leaves_own_copy(const struct wanted_volume *w)
{
    return w->is_to_survive && w->is_of_replicas;
}

/* Whether the service has the label that `x-shoal: {survive: true}` sets. */
bool service_is_to_survive(const struct service_spec *spec);
/* Whether its replicas copy the data among themselves. `survive` then mirrors none of its volumes. */
bool service_replicates_itself(const struct service_spec *spec);

struct wanted_volumes {
    struct wanted_volume *items; /* borrowed from the plan's arena */
    size_t count;
};

/* Includes the volumes of sidecars and the data of slot_claims.h, and has each name once. Out of memory: p->err. */
struct wanted_volumes volumes_of_task(struct plan *p, const struct task *t);
/* The same for the next task of a slot. */
struct wanted_volumes data_of_slot(struct plan *p, const struct service *s, uint64_t slot);
/* Lists only the named volumes of that task. */
struct wanted_volumes volumes_of_slot(struct plan *p, const struct service *s, uint64_t slot);

/* Whether one of its volumes gets a claim. */
bool service_claims_volumes(struct plan *p, const struct service *s);

/* Whether each slot has a named volume of its own, or the service has a primary check or replicates itself. A single
 * replica is no member, because it has no majority to keep. `s` may be NULL. */
bool service_has_members(struct plan *p, const struct service *s);

bool wanted_has_mirror(const struct wanted_volumes *all);
uint64_t mount_mirror_size(const struct mount *m);
bool mount_is_cache(const struct service_spec *spec,
                    const struct mount *m);    /* by the user's word */
bool mount_has_options(const struct mount *m); /* it is a volume whose data is elsewhere */
/* Whether it is a named volume on the node's disk that gets no claim, because the service is global or the name
 * differs from node to node or from task to task. */
bool mount_is_per_node(struct plan *p, const struct service *s, const struct mount *m);

/* Whether the task has a volume of that name on its node's disk, with or without a claim. */
bool task_mounts(struct plan *p, const struct task *t, const char *name);

/* NULL: none. */
const struct wanted_volume *wanted_find(const struct wanted_volumes *all, const char *name);

#endif /* NODE_MANAGER_CLAIMS_WANTED_H */
