/* node/manager/control/volumes/wanted.h - Lists the volumes of a task that can be tied to one node. Pure.
 *
 * Those are named, have no options of mount(8), and have the same name for each task of a slot, on any
 * node. A global service has none. */
#ifndef NODE_MANAGER_CONTROL_VOLUMES_WANTED_H
#define NODE_MANAGER_CONTROL_VOLUMES_WANTED_H

#include "node/manager/control/plan/plan.h"

struct wanted_volume {
    const char *name;     /* with its placeholders replaced */
    uint64_t mirror_size; /* by its label, or else its service's; 0: none */
    bool is_mirrored_by_service;
    bool is_cache;
    bool is_read_only; /* in all its mounts */
    bool is_shared;    /* other slots of the service have that name, each on its own node */
};

struct wanted_volumes {
    struct wanted_volume *items; /* borrowed from the plan's arena */
    size_t count;
};

/* Includes the volumes of sidecars, and has each name once. Out of memory: p->err. */
struct wanted_volumes volumes_of_task(struct plan *p, const struct task *t);
/* Lists what the next task of a slot would mount. */
struct wanted_volumes volumes_of_slot(struct plan *p, const struct service *s, uint64_t slot);

/* Whether one of its volumes gets a claim. */
bool service_claims_volumes(struct plan *p, const struct service *s);

bool wanted_has_mirror(const struct wanted_volumes *all);
uint64_t mount_mirror_size(const struct mount *m);

/* NULL: none. */
const struct wanted_volume *wanted_find(const struct wanted_volumes *all, const char *name);

#endif /* NODE_MANAGER_CONTROL_VOLUMES_WANTED_H */
