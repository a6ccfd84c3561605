/* node/shared/object/kind.h - This file lists the kinds of objects that the cluster stores.
 *
 * Code for all kinds (store, snapshots, events, dispatch) uses this list; a new kind is one row here
 * and one header with its fields. */
#ifndef NODE_SHARED_OBJECT_KIND_H
#define NODE_SHARED_OBJECT_KIND_H

#include "base/slice.h"
#include "node/shared/object/cluster.h"
#include "node/shared/object/grant.h"
#include "node/shared/object/maintenance.h"
#include "node/shared/object/network.h"
#include "node/shared/object/node.h"
#include "node/shared/object/secret.h"
#include "node/shared/object/service.h"
#include "node/shared/object/stack.h"
#include "node/shared/object/task.h"
#include "node/shared/object/volume.h"

/* X(KIND, number, struct, text). Numbers never change: they are in the log. */
#define OBJECT_KIND_LIST(X)                                          \
    X(OBJECT_CLUSTER, 1, cluster, "cluster")                         \
    X(OBJECT_NODE, 2, node, "node")                                  \
    X(OBJECT_SERVICE, 3, service, "service")                         \
    X(OBJECT_TASK, 4, task, "task")                                  \
    X(OBJECT_NETWORK, 5, network, "network")                         \
    X(OBJECT_SECRET, 6, secret, "secret")                            \
    X(OBJECT_CONFIG, 7, config, "config")                            \
    X(OBJECT_REMOVAL, 8, removal, "removal")                         \
    X(OBJECT_VOLUME, 9, volume, "volume")                            \
    X(OBJECT_STACK, 10, stack, "stack")                              \
    X(OBJECT_STACK_CONTENT, 11, stack_content, "content of a stack") \
    X(OBJECT_MAINTENANCE, 12, maintenance, "maintenance")            \
    X(OBJECT_GRANT, 13, grant, "grant")

enum object_kind {
#define OBJECT_KIND_ENUM(KIND, number, type, text) KIND = (number),
    OBJECT_KIND_LIST(OBJECT_KIND_ENUM)
#undef OBJECT_KIND_ENUM
        OBJECT_KIND_MAX = 13
};

/* Every object begins with the fields of struct object. For each kind:
 *     const struct task *object_task(const struct object *o)     the object, which is of that kind
 *     const struct object *task_object(const struct task *t)     its head, for functions of all kinds
 *     struct task *task_borrowed(const struct task *t)           for a message that only refers to it */
#define OBJECT_CASTS(KIND, number, type, text)                             \
    static inline const struct type *object_##type(const struct object *o) \
    {                                                                      \
        return (const struct type *)(const void *)o;                       \
    }                                                                      \
    static inline const struct object *type##_object(const struct type *o) \
    {                                                                      \
        return (const struct object *)(const void *)o;                     \
    }                                                                      \
    static inline struct type *type##_borrowed(const struct type *o)       \
    {                                                                      \
        return (struct type *)(uintptr_t)o;                                \
    }
OBJECT_KIND_LIST(OBJECT_CASTS)
#undef OBJECT_CASTS

/* The field table of a kind; NULL: unknown kind. */
const struct fields *object_kind_type(unsigned kind);

/* "service"; "unknown". */
const char *object_kind_text(unsigned kind);

/* The name, unique within its kind; NULL if it has none, as tasks and nodes. */
const char *object_name(unsigned kind, const struct object *object);

/* Allocates a zeroed object, copies one, frees one, all deep. `object_copy` returns owned.
 * NULL: out of memory. */
struct object *object_new(unsigned kind);
struct object *object_copy(unsigned kind, const struct object *object);
void object_free(unsigned kind, struct object *object);

#endif /* NODE_SHARED_OBJECT_KIND_H */
