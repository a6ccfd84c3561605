/* node/worker/agent/exclusive_resources.h - Decides whether a task must wait for another task on
 * the same node, because both need the same slot, host port or writable volume. Pure.
 *
 * The leader already delays a new task until the task that it replaces has stopped. But the
 * leader assumes that the tasks of an unreachable node have stopped, and it does not coordinate
 * tasks of different services. So the node checks again before it starts a task. */
#ifndef NODE_WORKER_AGENT_EXCLUSIVE_RESOURCES_H
#define NODE_WORKER_AGENT_EXCLUSIVE_RESOURCES_H

#include "node/shared/object/task.h"

/* The resources that a task occupies. This record is kept after the managers remove the task,
 * because a container may still be stopping. It is all zeros if the resources are unknown. */
struct exclusive_resources {
    bool is_known;
    struct id service_id;
    uint64_t slot;
    struct str_list volumes; /* named volumes that the task or its sidecars write to; owned */
    struct str_list binds;   /* the same for host paths, apart from the system's own */
    /* The ports that the task binds on the host. This struct owns the list. The name and address of
     * each port are left unset. */
    struct port_list host_ports;
};

/* -ENOMEM: *out is unchanged */
NODISCARD int exclusive_resources_read(const struct task *t, const struct id *node_id,
                                       struct exclusive_resources *out);
void exclusive_resources_deinit(struct exclusive_resources *f);

enum other_task_state { OTHER_TASK_STAYS, OTHER_TASK_STOPS };

/* Whether `t`, with the resources `own`, must wait for a task whose containers run. Services may share a
 * volume on purpose, so a volume makes it wait only for a task that stops. */
bool exclusive_resources_must_wait(const struct task *t, const struct exclusive_resources *own,
                                   const struct exclusive_resources *other,
                                   enum other_task_state state);

#endif /* NODE_WORKER_AGENT_EXCLUSIVE_RESOURCES_H */
