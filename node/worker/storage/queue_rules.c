/* Decides which background work of a node runs, and which waits. */
#include "node/worker/storage/queue_rules.h"

static struct queue_turn *turn_of(struct list *link)
{
    return CONTAINER_OF(link, struct queue_turn, link);
}

void turns_init(struct queue *q)
{
    list_init(&q->running);
    list_init(&q->waiting);
}

static bool fits(const struct queue *q, const struct queue_turn *t)
{
    unsigned on_node = 0, alike_on_node = 0, at_host = 0, alike_at_host = 0;

    LIST_EACH (link, &q->running) {
        const struct queue_turn *other = turn_of(link);
        const bool shares_host = t->host.len > 0 && slice_equal(t->host, other->host);

        on_node += other->kind != QUEUE_BRIEF;
        alike_on_node += other->kind == t->kind;
        at_host += shares_host;
        alike_at_host += shares_host && other->kind == t->kind;
    }
    return at_host < QUEUE_HOST_MAX &&
           (t->kind == QUEUE_BRIEF ||
            (on_node < QUEUE_NODE_MAX && alike_on_node < QUEUE_NODE_MAX - 1 &&
             alike_at_host < QUEUE_HOST_MAX - 1));
}

static void begin_all_that_fit(struct queue *q)
{
    LIST_EACH_SAFE (link, &q->waiting) {
        if (!fits(q, turn_of(link)))
            continue;
        list_remove(link);
        list_push_back(&q->running, link);
        turn_of(link)->has_begun = true;
    }
}

static bool goes_before(const struct queue_turn *a, const struct queue_turn *b)
{
    return a->kind != b->kind ? a->kind < b->kind : a->since < b->since;
}

void turns_add(struct queue *q, struct queue_turn *t)
{
    struct list *at = q->waiting.next;

    while (at != &q->waiting && !goes_before(t, turn_of(at)))
        at = at->next;
    list_insert_before(at, &t->link);
    begin_all_that_fit(q);
}

void turns_remove(struct queue *q, struct queue_turn *t)
{
    list_remove(&t->link);
    begin_all_that_fit(q);
}
