/* node/shared/object/sources.h - A source is something outside Shoal's care that a task needs from its node: the
 * path of a bind mount, a device, or the server of a network share. Pure.
 *
 * The managers send the names of all services' sources to every node, and each node says what it finds (observed.h).
 * A path and a CDI device have their usual names, and the name of a server is "PORT HOST". */
#ifndef NODE_SHARED_OBJECT_SOURCES_H
#define NODE_SHARED_OBJECT_SOURCES_H

#include "node/shared/object/node.h"
#include "node/shared/object/task_spec.h"

enum source_kind {
    SOURCE_IS_BIND,
    SOURCE_IS_DEVICE,
    SOURCE_IS_SERVER,
    SOURCE_IS_DISK,  /* a volume that mounts a block device */
    SOURCE_IS_OTHER, /* no node can look for it; the name is only for people */
};

struct source {
    enum source_kind kind;
    char name[SOURCE_NAME_LEN_MAX + 1];
    bool is_made; /* as an empty folder, on a node that lacks it */
    bool
        keeps_data; /* the task may write there, and it is neither a cache nor a part of the system */
};

/* False: the mount has no source of that kind, as a named volume or a tmpfs. */
bool source_of_mount(const struct mount *m, struct source *out);

/* Calls `each` for the sources of all containers of the task, and lends it the source.  -ENOMEM */
NODISCARD int sources_each(const struct task_spec *spec,
                           void (*each)(void *ctx, const struct source *source), void *ctx);

/* Adds the names that nodes can look for, unless the list has them or is full.  -ENOMEM */
NODISCARD int sources_add_names(const struct task_spec *spec, struct str_list *names);
bool sources_have(const struct str_list *names, const char *name);
/* Each may be NULL. Without memory the answer is true. */
bool sources_differ(const struct task_spec *a, const struct task_spec *b);

/* NULL: the node has not said. `n` may be NULL. */
const struct source_report *source_on(const struct node *n, const char *name);

#endif /* NODE_SHARED_OBJECT_SOURCES_H */
