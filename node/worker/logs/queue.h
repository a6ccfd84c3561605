/* node/worker/logs/queue.h - Queues the packets of a container's output that wait for its log collector.
 * Pure.
 *
 * What does not fit is dropped and counted: a container is never held up. */
#ifndef NODE_WORKER_LOGS_QUEUE_H
#define NODE_WORKER_LOGS_QUEUE_H

#include "base/collections/list.h"
#include "base/slice.h"
#include "node/worker/logs/progress.h"

struct log_packet {
    struct list link;
    struct log_offset resume; /* where a restarted daemon continues if this packet was not sent */
    size_t len;
    uint8_t bytes[];
};

struct log_queue {
    struct list packets;
    size_t bytes, bytes_max;
    uint64_t count, count_max; /* 0: any number */
    uint64_t dropped;
};

void log_queue_init(struct log_queue *q, size_t bytes_max, uint64_t count_max);
void log_queue_deinit(struct log_queue *q);

void log_queue_push(struct log_queue *q, struct log_offset resume, struct slice packet);
const struct log_packet *log_queue_first(const struct log_queue *q); /* NULL: empty */
void log_queue_pop(struct log_queue *q);                             /* the first, if any */

#endif /* NODE_WORKER_LOGS_QUEUE_H */
