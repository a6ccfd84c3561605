/* node/shared/object/compose_view.h - Shows the tasks of stacks with `survive` as the containers that Compose
 * would have made on one machine: docs/reference/tasks.md. Pure.
 *
 * A viewer is such a task that mounts docker.sock. Its node gets the view from the leader, who leaves out
 * what that node may not know. */
#ifndef NODE_SHARED_OBJECT_COMPOSE_VIEW_H
#define NODE_SHARED_OBJECT_COMPOSE_VIEW_H

#include "node/shared/object/network.h"
#include "node/shared/object/sidecar.h"
#include "node/shared/object/task.h"

/* Labels of a service, which the leader keeps up to date in its running tasks. Those with a final point are
 * followed by the key of a service in the Compose file, which may be a sidecar's. They are not the container's,
 * so that adding them restarts nothing. */
#define COMPOSE_LABEL_PREFIX "com.docker.stack.compose."
#define COMPOSE_NAME_LABEL   COMPOSE_LABEL_PREFIX "container_name."
#define COMPOSE_EXPOSE_LABEL COMPOSE_LABEL_PREFIX "expose." /* "80/tcp,53/udp" */
#define COMPOSE_RESTART_LABEL \
    COMPOSE_LABEL_PREFIX "restart." /* of a sidecar: "always" or "on-failure" */
#define COMPOSE_KEY_LABEL COMPOSE_LABEL_PREFIX "service" /* if the service's name is shortened */
#define COMPOSE_FOLDER_LABEL \
    COMPOSE_LABEL_PREFIX "folder." /* followed by the stack; of its project */
/* The IDs of the nodes that lacked a bind at the service's first deploy; the scheduler ranks them last. */
#define COMPOSE_AVOID_LABEL COMPOSE_LABEL_PREFIX "avoid"
/* The service is shown before it has LABEL_SURVIVE, as in an import. On a container, it only replaces a task
 * that may have its node's socket. */
#define COMPOSE_VIEW_LABEL COMPOSE_LABEL_PREFIX "view"

#define VIEW_SOCKET_SUFFIX ".view" /* of the socket's file, after the container's ID */
#define VIEW_LEN_MAX       (16 * MIB)
#define VIEW_FORMER_MAX    4096
#define VIEW_ACTIONS_MAX   5

/* The ID of a viewer's command begins with so much of its container's long ID, which leads to its node. */
#define VIEW_EXEC_PREFIX_LEN 24

/* Numbers on the wire. */
enum view_state { VIEW_CREATED = 0, VIEW_RUNNING = 1, VIEW_EXITED = 2 };
enum view_health { VIEW_UNCHECKED = 0, VIEW_STARTING = 1, VIEW_HEALTHY = 2, VIEW_UNHEALTHY = 3 };

/* What a viewer may do with a container on another node. Each level includes those before it. */
enum view_access {
    VIEW_DISCOVER = 0, /* sees its name, labels, addresses and state */
    VIEW_INSPECT = 1,  /* sees its variables */
    VIEW_CONTROL = 2,  /* makes any request about it */
};

#define VIEW_ENDPOINT_FIELDS(X, S)                   \
    X(S, 1, STR, LEN(1024), network, NULL, OPTIONAL) \
    X(S, 2, ID, ANY, network_id, NULL, OPTIONAL)     \
    X(S, 3, STR, LEN(64), addr, NULL, OPTIONAL)      \
    X(S, 4, STR, LEN(64), addr6, NULL, OPTIONAL)     \
    X(S, 5, LIST_STR, COUNT(64), aliases, NULL, OPTIONAL)
FIELDS_STRUCT(view_endpoint, VIEW_ENDPOINT_FIELDS);

/* Without the options of a volume, which may have a password. */
#define VIEW_MOUNT_FIELDS(X, S)                                           \
    X(S, 1, BOOL, ANY, is_volume, NULL, OPTIONAL) /* else a bind mount */ \
    X(S, 2, STR, ANY, source, NULL, OPTIONAL)                             \
    X(S, 3, STR, ANY, target, NULL, OPTIONAL)                             \
    X(S, 4, BOOL, ANY, read_only, NULL, OPTIONAL)
FIELDS_STRUCT(view_mount, VIEW_MOUNT_FIELDS);

#define VIEW_CONTAINER_FIELDS(X, S)                                                              \
    X(S, 1, ID, ANY, task_id, NULL, REQUIRED)                                                    \
    X(S, 2, U32, RANGE(0, SIDECARS_MAX), number, NULL, OPTIONAL) /* in the task */               \
    X(S, 3, STR, LEN(64), long_id, NULL, OPTIONAL)               /* the ID that a viewer sees */ \
    X(S, 4, ID, ANY, node_id, NULL, OPTIONAL)                                                    \
    X(S, 5, STR, ANY, name, NULL, OPTIONAL)                                                      \
    X(S, 6, STR, ANY, image, NULL, OPTIONAL)                                                     \
    X(S, 7, MAP_STR, COUNT(2 * OBJECT_LABELS_MAX), labels, NULL, OPTIONAL)                       \
    X(S, 8, LIST_STR, COUNT(OBJECT_LIST_MAX), env, NULL, OPTIONAL)                               \
    X(S, 9, BOOL, ANY, tty, NULL, OPTIONAL)                                                      \
    X(S, 10, U32, ANY, state, NULL, OPTIONAL)  /* enum view_state */                             \
    X(S, 11, U32, ANY, health, NULL, OPTIONAL) /* enum view_health */                            \
    X(S, 12, U32, ANY, access, NULL, OPTIONAL) /* enum view_access */                            \
    X(S, 13, I32, ANY, exit_code, NULL, OPTIONAL)                                                \
    X(S, 14, TIME, ANY, created, NULL, OPTIONAL)                                                 \
    X(S, 15, TIME, ANY, started, NULL, OPTIONAL)                                                 \
    X(S, 16, TIME, ANY, finished, NULL, OPTIONAL)                                                \
    X(S, 17, LIST, OF(view_endpoint, OBJECT_LIST_MAX), endpoints, NULL, OPTIONAL)                \
    /* "80/tcp" -> the port at which it is published, or "" */                                   \
    X(S, 18, MAP_STR, COUNT(65536), ports, NULL, OPTIONAL)                                       \
    X(S, 19, LIST, OF(view_mount, OBJECT_LIST_MAX), mounts, NULL, OPTIONAL)                      \
    X(S, 20, BOOL, ANY, takes_orders, NULL, OPTIONAL) /* from this viewer: enum task_order */    \
    X(S, 21, BOOL, ANY, is_stopped, NULL, OPTIONAL)   /* by an order */
FIELDS_STRUCT(view_container, VIEW_CONTAINER_FIELDS);

#define COMPOSE_VIEW_FIELDS(X, S)                                                         \
    X(S, 1, U64, ANY, applied, NULL, OPTIONAL) /* the leader's store was at this index */ \
    X(S, 2, LIST, OF(view_container, 65536), containers, NULL, OPTIONAL)                  \
    /* the long ID that a container had before it was started again -> its name */        \
    X(S, 3, MAP_STR, COUNT(VIEW_FORMER_MAX), former, NULL, OPTIONAL)
FIELDS_STRUCT(compose_view, COMPOSE_VIEW_FIELDS);

bool view_shows(const struct task *t);

/* Whether the labels of a task differ from its service's in what a view reads; and the change that ends
 * that.  -ENOMEM */
bool view_labels_differ(const struct str_map *service, const struct str_map *task);
NODISCARD int view_labels_follow(const struct str_map *service, struct str_map *task);

bool view_is_socket(const char *source); /* of a bind mount */
/* Whether a container of the task mounts docker.sock. */
bool view_is_wanted(const struct task_spec *spec);

/* Returns the value of COMPOSE_RESTART_LABEL for the sidecar, or "". */
const char *compose_restart_of(const struct task *t, const struct sidecar *s);

/* Whether the task gets the view in place of this mount, which is of one of its containers. */
bool view_replaces_mount(const struct task *t, const struct mount *m);

/* Whether `node` may ask in the name of the task, which may be NULL. As api_access_is_granted(). */
bool view_is_granted(const struct task *t, const struct id *node);

enum view_access view_access_of(const struct task *viewer, bool is_on_manager,
                                const struct task *target);

/* Whether the managers stop and start the target for the viewer. If not, only the target's node is asked. */
bool view_takes_orders(const struct task *viewer, const struct task *target);

struct view_source {
    const struct task *task;
    unsigned number; /* of the container in it */
    enum view_access access;
    bool takes_orders;
    const char *long_id;
    const char *exposed;   /* by its image, as in struct container_status; may be NULL */
    const char *node_addr; /* shown for a task in its host's network; NULL: nothing is */
    const struct network *(*network)(void *ctx, const struct id *id); /* NULL: unknown */
    void *ctx;
};

/* The caller owns *out, also after an error.  ERR_NOT_FOUND (the task has no such container), -ENOMEM */
NODISCARD int view_describe(const struct view_source *from, struct view_container *out);

/* Each borrows from the view, and returns NULL if it has no such container. Of several with one name,
 * one that runs is preferred, and then the newest. A prefix of either ID needs 12 characters. */
const struct view_container *view_find_name(const struct compose_view *v, const char *name);
const struct view_container *view_find_id(const struct compose_view *v, const char *prefix);
/* Docker keeps a container's ID when it starts again, so programs go on using it. */
const struct view_container *view_find_former(const struct compose_view *v, const char *prefix);

/* Whether `reference` names the container's image, with or without its digest. */
bool view_has_image(const struct view_container *c, const char *reference);

/* Lists Docker's events that lead from one state of a container to the next, and returns their number.
 * NULL: the view lacks it. The texts are static. */
size_t view_actions(const struct view_container *old, const struct view_container *new,
                    const char *out[VIEW_ACTIONS_MAX]);

#endif /* NODE_SHARED_OBJECT_COMPOSE_VIEW_H */
