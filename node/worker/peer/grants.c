/* node/worker/peer/grants.c - Asks a manager for the grant of a credential, and answers such requests. */
#include "node/worker/peer/grants.h"

#include "base/err.h"
#include "node/worker/peer/deadline.h"

#define WAIT_MS 3000 /* a later answer would come after the lease that it is for */

struct question {
    grant_found done;
    void *owner;
};

static void on_answer(void *owner, UNUSED const struct id *node, int err, void *answer)
{
    const struct question *q = owner;

    q->done(q->owner, err, answer);
}

void grants_ask(uv_loop_t *loop, struct links *links, const struct id *manager,
                const struct credential *credential, grant_found done, void *owner)
{
    const struct question q = { done, owner };
    int rc = peer_ask_within(loop, WAIT_MS, links, manager, PEER_GRANT, credential, on_answer, &q,
                             sizeof(q));

    if (rc != 0)
        done(owner, rc == ERR_NOT_FOUND ? ERR_UNAVAILABLE : rc, NULL); /* the node is unknown */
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
