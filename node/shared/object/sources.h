/* node/shared/object/sources.h - Lists the "sources" of a task: the things it needs that Shoal does
 * not manage. A source is the path of a bind mount, a device, or the server of a network share.
 * Pure.
 *
 * The managers send the names of all sources to every node, and each node reports which of them
 * it finds; see observed.h. The name of a source is its path, its CDI (Container Device
 * Interface) name or, for a server, the string "PORT HOST". */
#ifndef NODE_SHARED_OBJECT_SOURCES_H
#define NODE_SHARED_OBJECT_SOURCES_H

#include "node/shared/object/node.h"
#include "node/shared/object/task_spec.h"

enum source_kind {
    SOURCE_IS_BIND,
    SOURCE_IS_DEVICE,
    SOURCE_IS_SERVER,
    SOURCE_IS_DISK,  /* a volume that mounts a block device */
    SOURCE_IS_OTHER, /* nodes cannot check for this source; its name is only for display */
};

struct source {
    enum source_kind kind;
    char name[SOURCE_NAME_LEN_MAX + 1];
    /* If true, a missing path is created on the node as an empty folder. */
    bool is_made;
    /* The path may hold the application's data: it is writable, and is neither a cache nor a system
     * path. */
    bool keeps_data;
};

/* Sets *out to the host path, device or server that the mount needs. Returns false if it needs
 * none, as with a plain named volume or a tmpfs. */
bool source_of_mount(const struct mount *m, struct source *out);

/* Calls `each` for every source of the task's containers. `source` is valid only during the
 * call.
 *   -ENOMEM */
NODISCARD int sources_each(const struct task_spec *spec,
                           void (*each)(void *ctx, const struct source *source), void *ctx);

/* Appends to `names` the host paths, devices and file servers that the task needs. A name is
 * skipped if it is already listed, if the list is full, or if nodes cannot check it
 * (SOURCE_IS_OTHER). Returns 0 or -ENOMEM. */
NODISCARD int sources_add_names(const struct task_spec *spec, struct str_list *names);
/* Returns whether sources_add_names() gives different lists for the two specs. A different order
 * counts as a difference. Either spec may be NULL. Also returns true if allocation fails. */
bool sources_differ(const struct task_spec *a, const struct task_spec *b);

/* Returns the node's report on the source, or NULL if there is none. `n` may be NULL. */
const struct source_report *source_on(const struct node *n, const char *name);

/* Whether the node's report says that the source's files are on a server. `n` may be NULL. */
bool source_is_on_share(const struct node *n, const struct source *source);

/* --- Where a task's data is */

enum data_place {
    DATA_NOWHERE,  /* read-only, a tmpfs, a cache, a socket, a device or a system path */
    DATA_ON_NODE,  /* a volume on the node's disk, with or without a name, or a host's folder */
    DATA_ON_SHARE, /* every node that mounts it sees the same files */
};

/* `labels` are those of the service, whose LABEL_MOUNTS may name the mount's target or the host's path. Without a
 * report of `n`, which may be NULL, a host's folder counts as being on the node. */
enum data_place mount_place(const struct str_map *labels, const struct mount *m,
                            const struct node *n);

/* What LABEL_MOUNTS says about a path; DATA_ON_NODE if it does not name the path. */
enum data_place mount_mark(const struct str_map *labels, const char *path);

/* Takes the next item from the value of LABEL_MOUNTS. A malformed item gives DATA_ON_NODE. */
enum data_place mount_next_mark(struct slice *list, struct slice *out_path);

/* Checks the form of LABEL_MOUNTS.  ERR_INVALID */
NODISCARD int mount_marks_check(const struct str_map *labels, struct errmsg *why);

#endif /* NODE_SHARED_OBJECT_SOURCES_H */
