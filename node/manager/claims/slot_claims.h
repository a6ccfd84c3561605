/* node/manager/claims/slot_claims.h - Gives claims to the data of a slot that the user has not named: its
 * volumes without a name, and its folders on the host. slot_data.h has their names. Pure. */
#ifndef NODE_MANAGER_CLAIMS_SLOT_CLAIMS_H
#define NODE_MANAGER_CLAIMS_SLOT_CLAIMS_H

#include "node/manager/claims/wanted.h"
#include "node/shared/object/slot_data.h"

static inline bool volume_is_of_slot(const struct volume *v)
{
    return slot_of_name(v->name, &(struct slot_name){}) != 0;
}

static inline bool volume_is_folder(const struct volume *v)
{
    return slot_folder_path(v->name) != nullptr;
}

static inline bool task_has_unnamed_volumes(const struct task *t)
{
    return t->status.container != nullptr &&
           (t->status.container->has_volumes || t->status.container->sidecar_has_volumes);
}

/* Says how the user lets a task go without the folder of that claim. */
static inline const char *folder_way_out(const struct volume *v)
{
    return slot_folder_path(v->name)[0] == '/'
               ? "mark the folder as a cache or a share with the label " LABEL_MOUNTS
               : "give the mount the label " LABEL_VOLUME_CACHE "=true";
}

/* Returns the service whose slot has the data of that name, or nullptr. */
const struct service *slot_claims_service(const struct store *s, const char *name,
                                          uint64_t *out_slot);

/* Appends the names of the claims that the slots of a stored service have on a node.  -ENOMEM */
NODISCARD int slot_claims_list(const struct store *store, const struct service *s,
                               struct str_list *out);

/* Returns the lowest slot above `after` that has a claim on the folder `path`, or 0. `node` may be nullptr for any. */
uint64_t slot_claims_next(const struct store *store, const struct service *s, const char *path,
                          const struct id *node, uint64_t after);

/* Appends the task's data to `all`, which has its named volumes. */
void slot_claims_add(struct plan *p, const struct service *s, const struct task *t,
                     struct wanted_volumes *all);

/* Whether a slot of the service has such a claim, or may get one for a folder. */
bool slot_claims_concern(struct plan *p, const struct service *s);

/* Claims the volumes in which the nodes have found files, and ends the claims that no service needs. */
void slot_claims_follow(struct plan *p);

/* Claims the folders in which the node of a task that has run has found files. */
void slot_claims_follow_task(struct plan *p, const struct service *s, const struct task *t);

/* Whether a drain has to leave the task alone, because its node has yet to report whether it has files. */
bool slot_claims_delay_drain(struct plan *p, const struct service *s, const struct task *t);

/* Returns the newest volume without a name that a service of that name, perhaps a removed one, has made, or nullptr. */
const struct node_volume *slot_claims_find_volume(const struct store *store, const char *service,
                                                  const struct node **out_node);

/* Appends a notice if `spec` is that of a new service whose folders will tie its tasks.  -ENOMEM */
NODISCARD int slot_claims_warn(const struct store *store, const struct service_spec *spec,
                               struct str_list *out);

/* Returns the node on which another service of the task's stack uses one of its folders, or nullptr. Only a stack
 * that is read as Compose does counts. *out_name is the name of that service's claim, which may not exist yet. */
const struct id *slot_claims_neighbour(struct plan *p, const struct task *t,
                                       struct slot_name *out_name);

#endif /* NODE_MANAGER_CLAIMS_SLOT_CLAIMS_H */
