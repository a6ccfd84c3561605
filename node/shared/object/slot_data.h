/* node/shared/object/slot_data.h - Names the data of a slot that the user has not named. Pure.
 *
 *     db.1.x7k2m9qa-var-lib-data    the volume that a mount without a source, or an image's VOLUME, has at /var/lib/data
 *     db.1.x7k2m9qa.cron-tmp        the same for the sidecar `cron`
 *     db.1:/srv/data                the claim on a host's folder, which no node lists as a volume
 *     web.2:uploads                 the same for its node's directory of a volume that all replicas mount
 *
 * The name of a volume has the beginning of the service's ID, so a later service of the same name starts afresh, as
 * it does under Docker. A folder outlives its service, and so does the claim on it. */
#ifndef NODE_SHARED_OBJECT_SLOT_DATA_H
#define NODE_SHARED_OBJECT_SLOT_DATA_H

#include "node/shared/object/task.h"

#define SLOT_ID_LEN 8 /* of the service's ID */

struct slot_name {
    char text[VOLUME_NAME_LEN_MAX + 1];
};

/* What the names of a container's volumes begin with. `sidecar` is NULL for the main container. */
struct slot_name slot_volume_prefix(const char *service, const char *service_id, uint64_t slot,
                                    const char *sidecar);
struct slot_name slot_folder_name(const char *service, uint64_t slot, const char *path);

/* Returns the path in the name of a folder's claim, or NULL for any other name. */
const char *slot_folder_path(const char *name);

/* Returns the slot in such a name, and sets *out_service. Returns 0 if the name has another shape. */
uint64_t slot_of_name(const char *name, struct slot_name *out_service);

/* Returns where the name of such a volume has the service's ID, and sets *out_service; or returns NULL. */
const char *slot_service_id(const char *name, struct slot_name *out_service);

/* Whether it is an anonymous mount whose volume the tasks of a slot pass on. `labels` are the service's. */
bool slot_keeps_mount(const struct str_map *labels, const struct mount *m);

/* Appends the names that the container does not use: those of the paths at which it mounts something else, or
 * which `labels`, the service's, mark as a cache.  -ENOMEM */
NODISCARD int slot_list_unkept(const struct str_map *labels, const struct task_container *c,
                               const char *prefix, struct str_list *out);

#endif /* NODE_SHARED_OBJECT_SLOT_DATA_H */
