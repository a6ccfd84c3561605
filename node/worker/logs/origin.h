/* node/worker/logs/origin.h - Gathers what messages to a log collector say about their container: its
 * name, image, tag, and the chosen labels and variables. */
#ifndef NODE_WORKER_LOGS_ORIGIN_H
#define NODE_WORKER_LOGS_ORIGIN_H

#include "node/worker/logs/message.h"
#include "runtime/runtime.h"

/* Owns its texts. `to` has the tag and the chosen labels and variables.  -ENOMEM */
NODISCARD int log_origin_init(struct log_origin *o, const struct container_info *info,
                              const struct log_collector *to);
void log_origin_deinit(struct log_origin *o);

#endif /* NODE_WORKER_LOGS_ORIGIN_H */
