/* node/worker/peer/grants.c - Asks a manager for the grant of a credential, and answers such requests. */
#include "node/worker/peer/grants.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/err.h"
#include "node/worker/peer/requests.h"

#define WAIT_MS 3000 /* a later answer would come after the lease that it is for */

struct question {
    uv_timer_t deadline;
    struct peer_stream *stream;
    grant_found done;
    void *owner;
};

static void on_closed(uv_handle_t *handle)
{
    free(handle->data);
}

static void on_answer(void *owner, UNUSED const struct id *node, int err, void *answer)
{
    struct question *q = owner;

    uv_close((uv_handle_t *)&q->deadline, on_closed);
    /* No grant is made while a manager is too old to know of them. */
    q->done(q->owner, err == ERR_UNSUPPORTED ? ERR_NOT_FOUND : err, answer);
}

static void on_deadline(uv_timer_t *timer)
{
    const struct question *q = timer->data;

    peer_stream_abort(q->stream, ERR_TIMEOUT);
}

void grants_ask(uv_loop_t *loop, struct links *links, const struct id *manager,
                const struct credential *credential, grant_found done, void *owner)
{
    struct question *q = calloc(1, sizeof(*q));
    int rc = q == NULL ? -ENOMEM
                       : peer_ask(links, manager, PEER_GRANT, credential, on_answer, q, &q->stream);

    if (rc != 0) {
        free(q);
        done(owner, rc == ERR_NOT_FOUND ? ERR_UNAVAILABLE : rc, NULL); /* that was about the node */
        return;
    }
    q->done = done;
    q->owner = owner;
    q->deadline.data = q;
    CHECK(uv_timer_init(loop, &q->deadline) == 0);
    CHECK(uv_timer_start(&q->deadline, on_deadline, WAIT_MS, 0) == 0);
}

static void on_found(void *reply, int err, const struct grant *grant)
{
    peer_reply(reply, err, grant);
}

int grants_serve(const struct peer_call *call)
{
    const struct peer_server *server = call->server;

    if (server->read_grant == NULL)
        return ERR_UNAVAILABLE;
    server->read_grant(server->ctx, call->request, on_found, call->reply);
    return 0;
}
