/* node/worker/logs/queue.c - Queues the packets for a log collector, and counts those that it drops. */
#include "node/worker/logs/queue.h"

#include <stdlib.h>
#include <string.h>

void log_queue_init(struct log_queue *q, size_t bytes_max, uint64_t count_max)
{
    *q = (struct log_queue){ .bytes_max = bytes_max, .count_max = count_max };
    list_init(&q->packets);
}

void log_queue_deinit(struct log_queue *q)
{
    while (!list_is_empty(&q->packets))
        log_queue_pop(q);
}

void log_queue_push(struct log_queue *q, struct log_offset resume, struct slice packet)
{
    struct log_packet *p = NULL;

    /* One packet always fits, or a small buffer would never send a long line. */
    if (q->bytes == 0 || (q->bytes + packet.len <= q->bytes_max && q->count != q->count_max))
        p = malloc(sizeof(*p) + packet.len);
    if (p == NULL) {
        q->dropped++;
        return;
    }
    p->resume = resume;
    p->len = packet.len;
    memcpy(p->bytes, packet.ptr, packet.len);
    list_push_back(&q->packets, &p->link);
    q->bytes += packet.len;
    q->count++;
}

const struct log_packet *log_queue_first(const struct log_queue *q)
{
    struct list *first = list_first(&q->packets);

    return first == NULL ? NULL : CONTAINER_OF(first, struct log_packet, link);
}

void log_queue_pop(struct log_queue *q)
{
    struct list *first = list_pop_front(&q->packets);
    struct log_packet *p = first == NULL ? NULL : CONTAINER_OF(first, struct log_packet, link);

    q->bytes -= p == NULL ? 0 : p->len;
    q->count -= p != NULL;
    free(p);
}
