/* node/worker/logs/forwarder.h - Sends the output of containers to the collectors that their log drivers name.
 *
 * Containers write to files, as with every driver. The forwarder follows these files, so a collector
 * that is away holds up no container, and a daemon that was away sends what was printed meanwhile. */
#ifndef NODE_WORKER_LOGS_FORWARDER_H
#define NODE_WORKER_LOGS_FORWARDER_H

#include "base/attr.h"
#include "runtime/runtime.h"

struct log_forwarder;

/* `state_dir` has the file with how far each container's output has been sent.  -ENOMEM, libuv's codes */
NODISCARD int log_forwarder_open(uv_loop_t *loop, struct runtime *rt, const char *state_dir,
                                 struct log_forwarder **out);

void log_forwarder_on_container(struct log_forwarder *f, enum container_event_kind kind,
                                const struct container_info *info);

/* The runtime knows all its containers now, so the files of others can go. */
void log_forwarder_settle(struct log_forwarder *f);

/* Before the runtime is closed. */
void log_forwarder_close(struct log_forwarder *f, void (*on_closed)(void *owner), void *owner);

#endif /* NODE_WORKER_LOGS_FORWARDER_H */
