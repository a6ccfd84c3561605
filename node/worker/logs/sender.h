/* node/worker/logs/sender.h - Sends a queue's packets to a log collector, and connects again until that
 * succeeds. */
#ifndef NODE_WORKER_LOGS_SENDER_H
#define NODE_WORKER_LOGS_SENDER_H

#include <uv.h>

#include "base/attr.h"
#include "node/shared/object/text/log_collector.h"
#include "node/worker/logs/queue.h"

struct log_sender;

struct log_sender_config {
    uv_loop_t *loop;
    const struct log_collector *to; /* borrowed until it is closed, as is the queue */
    struct log_queue *queue;
    void *owner;
    /* 0: the collector takes packets; else why it does not. Only when that changes. */
    void (*on_change)(void *owner, int err);
};

/* -ENOMEM, libuv's codes */
NODISCARD int log_sender_open(const struct log_sender_config *config, struct log_sender **out);
void log_sender_poke(struct log_sender *s); /* the queue has more */
void log_sender_close(struct log_sender *s, void (*on_closed)(void *owner), void *owner);

#endif /* NODE_WORKER_LOGS_SENDER_H */
