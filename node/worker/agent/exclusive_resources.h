/* node/worker/agent/exclusive_resources.h - Finds a task's exclusive resources (its slot, its host ports and the volumes that it
 * writes) and decides whether it must wait for another task on its node. Pure.
 *
 * The leader keeps the order of a replacement, but it takes the tasks of a node that is down for stopped,
 * and knows no order between services. So the node checks again before each start. */
#ifndef NODE_WORKER_AGENT_EXCLUSIVE_RESOURCES_H
#define NODE_WORKER_AGENT_EXCLUSIVE_RESOURCES_H

#include "node/shared/object/task.h"

/* It outlives the task's row: a container may still be stopping then. Zeros: not known. */
struct exclusive_resources {
    bool is_known;
    struct id service_id;
    uint64_t slot;
    struct str_list volumes;     /* named ones that it or a sidecar writes; owned */
    struct port_list host_ports; /* only the protocol and the published port of each; owned */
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

/* A task keeps its host ports until its sandbox is destroyed. The leader gives them away earlier, as soon
 * as the task has reported a final state. */
bool exclusive_resources_share_a_port(const struct exclusive_resources *a,
                                      const struct exclusive_resources *b);

#endif /* NODE_WORKER_AGENT_EXCLUSIVE_RESOURCES_H */
