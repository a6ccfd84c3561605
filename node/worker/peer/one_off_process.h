/* node/worker/peer/one_off_process.h - Connects to the container of a one-off command before it starts.
 *
 *     awaited --the agent creates the container--> attached --its output ends--> exiting --> on_end
 *
 * on_end has the container's exit code. Closing the process stops the container. */
#ifndef NODE_WORKER_PEER_ONE_OFF_PROCESS_H
#define NODE_WORKER_PEER_ONE_OFF_PROCESS_H

#include "node/worker/peer/process.h"
#include "node/worker/peer/requests.h"

/* Valid until on_end, which does not come before this returns. NULL: out of memory. */
struct one_off_process *one_off_process_await(struct peer_server *server, const struct id *job,
                                              const struct stream_callbacks *callbacks);
extern const struct process_ops one_off_process_ops;

/* Call it with each event of the runtime, before the agent may start the container. */
void one_off_processes_on_container(const struct peer_server *server,
                                    enum container_event_kind kind,
                                    const struct container_info *info);

#endif /* NODE_WORKER_PEER_ONE_OFF_PROCESS_H */
