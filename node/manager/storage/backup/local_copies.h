/* node/manager/storage/backup/local_copies.h - Finds the volumes that a stack mounts and that no
 * claim brings into its backups. Pure.
 *
 * Such a "local copy" is a directory on one node. It belongs to a global service or to several
 * replicas, is only read, has no name, has had no task, or is a folder (saved_folders.h). */
#ifndef NODE_MANAGER_STORAGE_BACKUP_LOCAL_COPIES_H
#define NODE_MANAGER_STORAGE_BACKUP_LOCAL_COPIES_H

#include "node/manager/plan/plan.h"
#include "node/shared/object/sources.h"

/* The texts are in the plan's arena or in the store. */
struct local_copy {
    const char *name;   /* under which a restore mounts it */
    const char *volume; /* on the node; differs from `name` if it is anonymous */
    const struct node *node;
    const struct service *service;
    const char *path, *mounted_as; /* only if it is anonymous; as in struct saved_volume */
    const char *folder,
        *source;   /* only for a folder: its source, and the same as its mount has it */
    wall_ns since; /* no data of the service was in it before; 0: not known */
    bool is_share;
    bool is_only_read; /* a folder that is saved only if another mount writes to it */
    bool is_per_node;  /* the service's tasks use that name on any node */
    bool is_in_use;
    bool is_astray; /* it is anonymous, and nothing says at which path of the main container */
    bool is_held;   /* its node holds a claim, by which the stack's backups do not save it */
    uint64_t size;
};

struct local_copies {
    struct local_copy *items; /* the caller frees this array */
    size_t count;
};

/* Appends those of the service, also on nodes that are down. Out of memory: p->err. */
void local_copies_add(struct plan *p, const struct service *s, struct local_copies *all);

/* Returns why no backup can save the copy now, or NULL. */
const char *local_copy_obstacle(const struct plan *p, const struct local_copy *c);

#define NAME_THE_SHARE \
    "it is a share, which may be huge; name it in `backup.include` or `backup.exclude`"

/* Whether the list in the label `key` names the volume or the host's path. */
bool backup_names(const struct service_spec *spec, const char *key, const char *source);
/* Whether LABEL_BACKUP_EXCLUDE of `settings` names the unnamed volume at `path` of `service`. */
bool backup_excludes_path(const struct service_spec *settings, const char *service,
                          const char *path);

/* Whether the mount is a folder. */
bool mount_is_folder(const struct plan *p, const struct mount *m);
/* As mount_place(), for a folder. `n` may be NULL. */
enum data_place folder_place(const struct service_spec *spec, const struct mount *m,
                             const struct node *n);

/* Whether a user has excluded the volume with `volume backup --off`. Accepts NULL. */
bool volume_is_left_out(const struct volume *v);

#endif /* NODE_MANAGER_STORAGE_BACKUP_LOCAL_COPIES_H */
