/* chaos/sim/cluster/notifications.c - Stands in for what node/daemon/notifier.c needs from its machine: a
 * thread that saves the history, requests to the other managers, and HTTP requests to the receiver.
 *
 * The receiver is outside the cluster's network, so no cut hides it. While there are faults, some
 * deliveries fail, either before the receiver has the message or afterwards. */
#include <errno.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/err.h"
#include "base/threads/background_job.h"
#include "chaos/sim/cluster/sim.h"
#include "node/daemon/notify/delivery.h"
#include "node/manager/history/history.h"
#include "node/worker/peer/requests.h"

#define FAILURE_CHANCE 0.1

static void nothing(UNUSED uv_work_t *req)
{
}

/* --- The thread */

struct thread {
    uv_work_t req;
    struct background_job *job;
};

static void on_thread_due(uv_work_t *req, UNUSED int status)
{
    struct thread *t = CONTAINER_OF(req, struct thread, req);

    t->job->done(t->job, t->job->run(t->job));
    free(t);
}

int background_job_start(struct background_job *bg, uv_loop_t *loop)
{
    struct thread *t = calloc(1, sizeof(*t));

    CHECK(t != NULL);
    t->job = bg;
    return uv_queue_work(loop, &t->req, nothing, on_thread_due);
}

/* --- The history of another manager */

struct question {
    uv_work_t req;
    struct daemon *daemon;
    struct id node;
    uint64_t after;
    peer_answered done;
    void *owner;
};

static const struct history *history_of(const struct daemon *asking, const struct id *node)
{
    const struct computer *from = asking->computer, *to = computer_by_id(asking->world, node);

    if (asking->loop.dead || to == NULL || to->daemon == NULL || to->daemon->member == NULL ||
        !computer_reaches(from, to) || !computer_reaches(to, from))
        return NULL;
    return member_history(to->daemon->member);
}

static void on_question_due(uv_work_t *req, UNUSED int status)
{
    struct question *q = CONTAINER_OF(req, struct question, req);
    const struct history *other = history_of(q->daemon, &q->node);
    struct notice room[HISTORY_PAGE_LEN];
    struct history page;

    if (other == NULL) {
        q->done(q->owner, &q->node, ERR_UNAVAILABLE, NULL);
    } else {
        page = history_page(other, q->after, room);
        q->done(q->owner, &q->node, 0, &page);
    }
    free(q);
}

int peer_ask(UNUSED struct links *links, const struct id *node, enum peer_request kind,
             const void *request, peer_answered done, void *owner, UNUSED struct peer_stream **out)
{
    struct daemon *d = running_daemon();
    struct question *q = calloc(1, sizeof(*q));

    CHECK(kind == PEER_HISTORY);
    CHECK(q != NULL);
    *q = (struct question){ .daemon = d,
                            .node = *node,
                            .after = ((const struct history *)request)->change,
                            .done = done,
                            .owner = owner };
    loop_work(&d->loop, 2 * d->world->net.delay_mean, &q->req, nothing, on_question_due);
    return 0;
}

/* --- Deliveries */

struct delivery {
    uv_work_t req;
    struct daemon *daemon;
    struct history message; /* owns copies of the notices */
    bool is_cancelled;
    delivery_done done;
    void *owner;
};

static bool fails_at_random(struct daemon *d)
{
    return !d->world->healing && prng_chance(&d->prng, FAILURE_CHANCE);
}

static void on_delivery_due(uv_work_t *req, UNUSED int status)
{
    static const struct delivery_report delivered = { { .kind = OUTSIDE_DONE }, "" },
                                        failed = { { .kind = OUTSIDE_LATER },
                                                   "it does not answer" };
    struct delivery *m = CONTAINER_OF(req, struct delivery, req);
    struct daemon *d = m->daemon;
    bool arrives =
        !d->loop.dead && !m->is_cancelled && receiver_is_up(d->world) && !fails_at_random(d);
    bool is_confirmed = arrives && !fails_at_random(d);

    for (size_t i = 0; arrives && i < m->message.notices.count; i++)
        receiver_take(d, &m->message.notices.items[i], is_confirmed ? d : NULL);
    m->done(m->owner, is_confirmed ? &delivered : &failed);
    fields_deinit(&history_type, &m->message);
    free(m);
}

int delivery_start(uv_loop_t *loop, UNUSED const struct receiver *to,
                   const struct message_content *content, delivery_done done, void *owner,
                   struct delivery **out)
{
    struct daemon *d = daemon_of_loop(loop);
    struct delivery *m = calloc(1, sizeof(*m));

    CHECK(m != NULL);
    *m = (struct delivery){ .daemon = d, .done = done, .owner = owner };
    for (size_t i = 0; i < content->count; i++) {
        struct notice *copy = LIST_ADD(&m->message.notices);

        CHECK(copy != NULL);
        CHECK(fields_copy(&notice_type, content->notices[i], copy) == 0);
    }
    loop_work(&d->loop, prng_range(&d->prng, 5, 500) * NS_PER_MS, &m->req, nothing,
              on_delivery_due);
    *out = m;
    return 0;
}

void delivery_cancel(struct delivery *d)
{
    d->is_cancelled = true;
}
