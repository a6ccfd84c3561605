/* node/worker/peer/deadline.c - Cancels a request to another node when its time is over. */
#include "node/worker/peer/deadline.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"

struct timed_request {
    uv_timer_t deadline;
    struct peer_stream *stream;
    peer_answered done;
    max_align_t context[];
};

static void on_closed(uv_handle_t *handle)
{
    free(handle->data);
}

static void on_answer(void *owner, const struct id *node, int err, void *answer)
{
    struct timed_request *t = owner;

    uv_close((uv_handle_t *)&t->deadline, on_closed);
    t->done(t->context, node, err, answer);
}

static void on_deadline(uv_timer_t *timer)
{
    const struct timed_request *t = timer->data;

    peer_stream_abort(t->stream, ERR_TIMEOUT);
}

int peer_ask_within(uv_loop_t *loop, uint64_t wait_ms, struct links *links, const struct id *node,
                    enum peer_request kind, const void *request, peer_answered done,
                    const void *context, size_t context_len)
{
    struct timed_request *t = calloc(1, sizeof(*t) + context_len);
    int rc = t == NULL ? -ENOMEM : peer_ask(links, node, kind, request, on_answer, t, &t->stream);

    if (rc != 0) {
        free(t);
        return rc;
    }
    memcpy(t->context, context, context_len);
    t->done = done;
    t->deadline.data = t;
    CHECK(uv_timer_init(loop, &t->deadline) == 0);
    CHECK(uv_timer_start(&t->deadline, on_deadline, wait_ms, 0) == 0);
    return 0;
}
