/* node/shared/object/task.h - A task is one attempt to run one container, with its sidecars, on one node.
 *
 * The state only goes forward: of two observations the greater one is newer. A task's node never
 * changes; restarting a slot makes a new task. Who sets which state:
 *   NEW, PENDING                         control (allocation, scheduling)
 *   ASSIGNED .. RUNNING                  the node's agent
 *   ORPHANED                             control, when the node was removed
 * A task that serves on a network leaves the routing before it stops: docs/decisions/draining.md.
 * Desired states used: READY, RUNNING, COMPLETE (jobs), SHUTDOWN, REMOVE; they too only
 * go forward. */
#ifndef NODE_SHARED_OBJECT_TASK_H
#define NODE_SHARED_OBJECT_TASK_H

#include "base/previous/errors.h"
#include "node/shared/object/task_spec.h"
#include "node/shared/object/volume.h"

/* The gaps leave room for states between. */
#define TASK_STATE_LIST(E)                           \
    E(TASK_NEW, 0, "new")                            \
    E(TASK_PENDING, 64, "pending")                   \
    E(TASK_ASSIGNED, 192, "assigned")                \
    E(TASK_ACCEPTED, 256, "accepted")                \
    E(TASK_PREPARING, 320, "preparing")              \
    E(TASK_READY, 384, "ready")                      \
    E(TASK_STARTING, 448, "starting")                \
    E(TASK_RUNNING, 512, "running")                  \
    E(TASK_COMPLETE, 576, "complete")                \
    E(TASK_SHUTDOWN, 640, "shutdown")                \
    E(TASK_FAILED, 704, "failed")                    \
    E(TASK_REJECTED, 768, "rejected")                \
    E(TASK_REMOVE, 800, "remove") /* desired only */ \
    E(TASK_ORPHANED, 832, "orphaned")
FIELDS_ENUM(task_state, TASK_STATE_LIST);

#define STATUS_VOLUMES_MAX 16

#define CONTAINER_STATUS_FIELDS(X, S)                                                         \
    X(S, 1, STR, LEN(64), container_id, "ContainerID", OPTIONAL)                              \
    X(S, 2, I64, ANY, pid, "PID", OPTIONAL)                                                   \
    X(S, 3, I64, ANY, exit_code, "ExitCode", OPTIONAL)                                        \
    /* Whether the container has anonymous volumes, including any that its image declares. */ \
    X(S, 44, BOOL, ANY, has_volumes, NULL, OPTIONAL)                                          \
    /* The first STATUS_VOLUMES_MAX anonymous volumes, keyed by mount path. */                \
    X(S, 45, MAP_STR, COUNT(STATUS_VOLUMES_MAX), volumes, NULL, OPTIONAL)                     \
    X(S, 46, BOOL, ANY, sidecar_has_volumes, NULL, OPTIONAL)                                  \
    X(S, 47, STR, LEN(1024), exposed, NULL, OPTIONAL) /* by its image: "80/tcp,53/udp" */
FIELDS_STRUCT(container_status, CONTAINER_STATUS_FIELDS);

#define PORT_STATUS_FIELDS(X, S) X(S, 1, LIST, OF(port, OBJECT_LIST_MAX), ports, "Ports", OPTIONAL)
FIELDS_STRUCT(port_status, PORT_STATUS_FIELDS);

/* The images of an update, which the node fetches while this task still runs:
 * node/manager/orchestrator/prepull.h. */
#define FETCH_COMMAND_FIELDS(X, S)                                                        \
    X(S, 1, U64, ANY, spec_version, NULL, OPTIONAL)      /* of the service */             \
    X(S, 2, LIST_STR, COUNT(64), images, NULL, OPTIONAL) /* the main container's first */ \
    X(S, 3, BOOL, ANY, is_rejected, NULL, OPTIONAL)      /* the leader has counted its failure */
FIELDS_STRUCT(fetch_command, FETCH_COMMAND_FIELDS);

/* The node's answer. While it has not ended, `err` is that of the last attempt. */
#define FETCH_STATUS_FIELDS(X, S)                                               \
    X(S, 1, U64, ANY, spec_version, NULL, OPTIONAL) /* of the command */        \
    X(S, 2, BOOL, ANY, has_ended, NULL, OPTIONAL)                               \
    X(S, 3, STR, LEN(OBJECT_TEXT_LEN_MAX), message, NULL, DIAGNOSTIC(OPTIONAL)) \
    X(S, 4, STR, LEN(OBJECT_TEXT_LEN_MAX), err, NULL, DIAGNOSTIC(OPTIONAL))
FIELDS_STRUCT(fetch_status, FETCH_STATUS_FIELDS);

#define TASK_STATUS_FIELDS(X, S)                                                                   \
    X(S, 1, TIME, ANY, timestamp, "Timestamp", OPTIONAL)                                           \
    X(S, 2, ENUM, task_state, state, "State", ALWAYS)                                              \
    X(S, 3, STR, LEN(OBJECT_TEXT_LEN_MAX), message, "Message", DIAGNOSTIC(OPTIONAL))               \
    X(S, 4, STR, LEN(OBJECT_TEXT_LEN_MAX), err, "Err", DIAGNOSTIC(OPTIONAL))                       \
    X(S, 5, OPT, container_status, container, "ContainerStatus", OPTIONAL)                         \
    X(S, 6, STRUCT, port_status, ports, "PortStatus", ALWAYS)                                      \
    X(S, 7, BOOL, ANY, healthy, NULL, OPTIONAL) /* runs, and may receive connections */            \
    X(S, 8, U32, ANY, cause, NULL, OPTIONAL)    /* enum task_cause, of `err` */                    \
    X(S, 9, BOOL, ANY, primary, NULL, OPTIONAL) /* its primary check passes */                     \
    /* why it has failed, in its own words: its health check's output, or its last lines */        \
    X(S, 10, STR, LEN(OBJECT_TEXT_LEN_MAX), last_words, NULL, DIAGNOSTIC(OPTIONAL))                \
    X(S, 11, STR, LEN(OBJECT_TEXT_LEN_MAX), cause_path, NULL, DIAGNOSTIC(OPTIONAL))                \
    X(S, 12, U64, ANY, lease, NULL, OPTIONAL) /* the number of the lease that its node enforces */ \
    X(S, 13, BOOL, ANY, has_lease_ended, NULL, OPTIONAL)                                           \
    /* The targets of its open published TCP ports, oldest first; none while it is deaf. */        \
    X(S, 14, LIST_U64, COUNT(OBJECT_LIST_MAX), listened, NULL, OPTIONAL)                           \
    X(S, 15, U32, ANY, early_ports, NULL, OPTIONAL) /* how many of them opened before it ran */    \
    X(S, 50, OPT, fetch_status, prepull, NULL, OPTIONAL)
FIELDS_STRUCT(task_status, TASK_STATUS_FIELDS);

/* What `err` is about, for programs. A number on the wire, because a node would refuse a constant
 * that it does not know. A stored task may lack it. */
enum task_cause {
    TASK_CAUSE_UNKNOWN = 0,
    TASK_CAUSE_IMAGE = 1,     /* the image is not on the node and could not be fetched */
    TASK_CAUSE_READINESS = 2, /* it runs, but its readiness check fails or a port is deaf */
    TASK_CAUSE_SIDECAR = 3,   /* `message` names the sidecar that it waits for */
    TASK_CAUSE_STOPPING = 4,  /* it has failed or finished; some of its containers still run */
    TASK_CAUSE_RIVAL = 20,    /* `message` names the task that has to stop before this one starts */
    TASK_CAUSE_MACHINE = 21,  /* it has failed because its container was lost, as in a power cut */
    TASK_CAUSE_MEMORY = 22,   /* the kernel has killed its container for lack of memory */
    TASK_CAUSE_BIND_SOURCE = 23, /* `cause_path`, the source of a bind mount, is not on the node */
    TASK_CAUSE_PROGRAM = 24,     /* `cause_path`, its program, is missing or cannot be executed */
    TASK_CAUSE_ACCOUNT = 25,     /* its user or one of its groups is not in the image */
    TASK_CAUSE_HOOKS = 26,       /* `message` says that its `post_start` hooks have not ended */
};

/* Whether a task may run on its node beside another one of its slot. A number on the wire, too. */
enum task_sharing {
    TASK_SHARING_UNKNOWN = 0, /* stored without this field */
    TASK_SHARING_ALONE = 1,
    TASK_SHARING_BESIDE = 2, /* in a start-first update */
};

/* What a task takes the place of: node/manager/orchestrator/replace.h. */
#define SUCCESSION_FIELDS(X, S)                                        \
    X(S, 1, ID, ANY, old_id, NULL, OPTIONAL)                           \
    X(S, 2, U32, ANY, cause, NULL, OPTIONAL)  /* enum replace_cause */ \
    X(S, 3, TIME, ANY, since, NULL, OPTIONAL) /* of the first attempt */
FIELDS_STRUCT(succession, SUCCESSION_FIELDS);

/* A task's addresses on one network, until it has stopped. */
#define ATTACHMENT_FIELDS(X, S)                                                                 \
    X(S, 1, ID, ANY, network_id, "NetworkID", REQUIRED)                                         \
    X(S, 2, STR, LEN(64), addr, "Address", OPTIONAL)      /* CIDR text, IPv4 */                 \
    X(S, 3, STR, LEN(64), addr6, "Address6", OPTIONAL)    /* CIDR text, IPv6; NULL = none */    \
    X(S, 4, U64, ANY, generation, "Generation", OPTIONAL) /* of the address; part of the MAC */ \
    X(S, 5, LIST_STR, COUNT(64), aliases, "Aliases", OPTIONAL)
FIELDS_STRUCT(attachment, ATTACHMENT_FIELDS);

/* What a program has asked for a task's container, in place of the restart policy. With either order, the node
 * stops the task, which stays its slot's live task. Numbers on the wire. */
enum task_order {
    TASK_ORDER_NONE = 0,
    TASK_ORDER_STOP = 1,    /* no task follows */
    TASK_ORDER_RESTART = 2, /* a task follows at once */
};

/* What a task must stop writing to when its node is cut off: docs/decisions/leases.md. */
#define TASK_LEASE_FIELDS(X, S)                                                                   \
    X(S, 1, U64, ANY, number, NULL, OPTIONAL) /* rises with each change, and with each renewal */ \
    X(S, 2, BOOL, ANY, guards_share, NULL, OPTIONAL)                                              \
    X(S, 3, BOOL, ANY, guards_mirror, NULL, OPTIONAL)                                             \
    /* The task writes to a share, but has never been told to start. */                           \
    X(S, 4, BOOL, ANY, is_held, NULL, OPTIONAL)                                                   \
    /* No other slot writes to that share. This still counts once the service is removed. */      \
    X(S, 5, BOOL, ANY, owns_share, NULL, OPTIONAL)
FIELDS_STRUCT(task_lease, TASK_LEASE_FIELDS);

#define TASK_FIELDS(X, S)                                                                         \
    OBJECT_HEAD_FIELDS(X, S)                                                                      \
    X(S, 5, STRUCT, task_spec, spec, "Spec", ALWAYS)                                              \
    X(S, 6, ID, ANY, service_id, "ServiceID", OPTIONAL)                                           \
    X(S, 7, U64, ANY, slot, "Slot", OPTIONAL) /* 0 for global services */                         \
    X(S, 8, ID, ANY, node_id, "NodeID", OPTIONAL)                                                 \
    X(S, 9, STRUCT, task_status, status, "Status", ALWAYS)                                        \
    X(S, 10, ENUM, task_state, desired_state, "DesiredState", ALWAYS)                             \
    X(S, 11, LIST, OF(attachment, OBJECT_LIST_MAX), attachments, NULL, OPTIONAL)                  \
    X(S, 12, STR, LEN(OBJECT_NAME_LEN_MAX), service_name, NULL, OPTIONAL)                         \
    X(S, 13, MAP_STR, COUNT(OBJECT_LABELS_MAX), labels, "Labels", OPTIONAL)                       \
    X(S, 14, U64, ANY, spec_version, NULL,                                                        \
      OPTIONAL) /* of the service when the task was created */                                    \
    X(S, 15, LIST, OF(port, OBJECT_LIST_MAX), ports, NULL,                                        \
      OPTIONAL) /* the service's, as allocated */                                                 \
    X(S, 16, TIME, ANY, start_after, NULL,                                                        \
      OPTIONAL) /* restart delay: desired RUNNING not before */                                   \
    X(S, 17, U64, ANY, restart_count, NULL, OPTIONAL) /* of its slot in the current window */     \
    X(S, 18, OPT, version, job_iteration, "JobIteration", OPTIONAL)                               \
    X(S, 19, LIST, OF(generic_resource, OBJECT_LIST_MAX), assigned_generic,                       \
      "AssignedGenericResources", OPTIONAL)                                                       \
    X(S, 20, TIME, ANY, running_since, NULL, OPTIONAL)                                            \
    X(S, 21, OPT_DURATION, RANGE(0, INT64_MAX), stop_grace, NULL,                                 \
      OPTIONAL) /* of its service when it was told to stop; absent: that of `spec` */             \
    X(S, 22, ENUM, task_state, leaving, NULL,                                                     \
      OPTIONAL) /* desired once no node routes to it; 0: it is not leaving */                     \
    X(S, 23, TIME, ANY, leave_by, NULL, OPTIONAL) /* then whether they do or not */               \
    X(S, 30, LIST, OF(task_volume, OBJECT_LIST_MAX), volumes, NULL, OPTIONAL)                     \
    X(S, 36, U32, ANY, sharing, NULL, OPTIONAL) /* enum task_sharing */                           \
    X(S, 37, STRUCT, succession, succession, NULL, OPTIONAL)                                      \
    X(S, 44, BOOL, ANY, rebalanced, "Rebalanced", OPTIONAL) /* made to improve the spread */      \
    X(S, 45, BOOL, ANY, measured, NULL, OPTIONAL)           /* its node reports its load */       \
    X(S, 46, STRUCT, task_lease, lease, NULL, OPTIONAL)                                           \
    /* It is not running until it listens on these ports, as its predecessor did. */              \
    X(S, 47, LIST_U64, COUNT(OBJECT_LIST_MAX), owed_ports, NULL, OPTIONAL)                        \
    X(S, 48, BOOL, ANY, may_exchange_ports, NULL, OPTIONAL) /* for other published ports */       \
    X(S, 49, BOOL, ANY, follows_run, NULL, OPTIONAL)        /* an earlier task in the slot ran */ \
    X(S, 50, OPT, fetch_command, prepull, NULL, OPTIONAL)                                         \
    /* A user has asked for a restart of its replica, so an update replaces it. */                \
    X(S, 61, BOOL, ANY, is_restart_wanted, NULL, OPTIONAL)                                        \
    X(S, 60, U32, ANY, order, NULL, OPTIONAL) /* see task_order.h */
FIELDS_STRUCT(task, TASK_FIELDS);

/* A final state: the container does not run any more. */
static inline bool task_state_is_terminal(enum task_state state)
{
    return state > TASK_RUNNING;
}

/* It was ended from outside, which says nothing about its program. */
static inline bool task_was_interrupted(const struct task_status *s)
{
    return s->state == TASK_SHUTDOWN || (s->state == TASK_FAILED && s->cause == TASK_CAUSE_MACHINE);
}

/* Its program has failed, or could not be started. */
static inline bool task_has_failed(const struct task_status *s)
{
    return (s->state == TASK_FAILED || s->state == TASK_REJECTED) && !task_was_interrupted(s);
}

static inline bool task_lacked_bind_source(const struct task_status *s)
{
    return s->cause == TASK_CAUSE_BIND_SOURCE ||
           previous_error_bind_source(str_or_empty(s->err)).ptr != NULL;
}

/* What is desired of the task in the end: it may have to leave the routing first. */
static inline enum task_state task_target(const struct task *t)
{
    return t->leaving > t->desired_state ? t->leaving : t->desired_state;
}

/* Only members record `follows_run`. */
static inline bool task_slot_has_run(const struct task *t)
{
    return t->running_since != 0 || t->follows_run;
}

/* Meant to run, or to have run. */
static inline bool task_is_live(const struct task *t)
{
    return task_target(t) <= TASK_COMPLETE;
}

static inline bool port_numbers_have(const struct u64_list *all, uint64_t port)
{
    for (size_t i = 0; i < all->count; i++)
        if (all->items[i] == port)
            return true;
    return false;
}

/* Checks whether two tasks with the port lists `a` and `b` would bind the same port on one node.
 * Returns the conflicting entry of `a`, or NULL. Only ports in host mode can conflict. Port 0
 * cannot, because it means "any free port". */
static inline const struct port *task_ports_find_clash(const struct port_list *a,
                                                       const struct port_list *b)
{
    for (size_t i = 0; i < a->count; i++)
        for (size_t j = 0; j < b->count; j++)
            if (a->items[i].publish_mode == PUBLISH_HOST &&
                b->items[j].publish_mode == PUBLISH_HOST && a->items[i].published_port != 0 &&
                a->items[i].published_port == b->items[j].published_port &&
                a->items[i].protocol == b->items[j].protocol)
                return &a->items[i];
    return NULL;
}

/* Whether it holds, or will hold, an address on the network. */
static inline bool task_is_attached(const struct task *t, const struct id *network)
{
    for (size_t i = 0; i < t->attachments.count && !task_state_is_terminal(t->status.state); i++)
        if (id_equal(&t->attachments.items[i].network_id, network))
            return true;
    return false;
}

#endif /* NODE_SHARED_OBJECT_TASK_H */
