/* node/daemon/member/member_tokens.c - Answers on a manager a node's request for the tokens of a task: it
 * waits for a read barrier, drafts them from the store, and signs them on a worker thread. */
#include <sodium.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/err.h"
#include "base/sys/clock.h"
#include "node/daemon/member/member_impl.h"
#include "node/shared/oidc/issuer.h"
#include "node/shared/oidc/rs256.h"

#define SIGNINGS_MAX 128 /* the store's writes wait for the same threads */

static size_t signing_count; /* not in the member, which a signing may outlive */

struct signing {
    uv_work_t work;
    struct member *member; /* until the barrier */
    struct peer_reply *reply;
    struct token_order order;
    struct issuer_key key;
    struct issued_tokens issued;
    struct errmsg why; /* "": it has not failed */
};

static void finish(uv_work_t *work, int err)
{
    struct signing *s = CONTAINER_OF(work, struct signing, work);
    const struct issued_tokens refused = { .refusal = s->why.text };

    peer_reply(s->reply, err, str_is_empty(s->why.text) ? &s->issued : &refused);
    fields_deinit(&issuer_key_type, &s->key);
    fields_deinit(&issued_tokens_type, &s->issued);
    free(s);
    signing_count--;
}

static void sign_on_worker(uv_work_t *work)
{
    struct signing *s = CONTAINER_OF(work, struct signing, work);
    int rc = rs256_sign(&s->key, &s->issued.tokens);

    if (rc < 0)
        errmsg_system(&s->why, rc, "the leading manager cannot sign identity tokens");
}

static int draft(struct signing *s, const struct store *store)
{
    const struct issuer *is = issuer_of(store);
    uint8_t random[ID_RANDOM_LEN];
    int rc;

    randombytes_buf(random, sizeof(random));
    s->order.serial = id_from_random(random);
    s->order.now = clock_wall();
    rc = issuer_draft(store, &s->order, &s->issued.tokens, &s->why);
    if (rc < 0)
        return rc;
    s->issued.lifetime = is->lifetime;
    return fields_copy(&issuer_key_type, issuer_signing_key(is), &s->key);
}

static void on_read(void *owner, int err, UNUSED const struct errmsg *why)
{
    struct signing *s = owner;
    const struct manager *manager = member_manager(s->member);

    if (err == 0)
        err = manager == NULL ? ERR_UNAVAILABLE : draft(s, manager_store(manager));
    if (err == 0)
        CHECK(uv_queue_work(s->member->cfg.loop, &s->work, sign_on_worker, finish) == 0);
    else
        finish(&s->work, str_is_empty(s->why.text) ? err : 0); /* a reason travels in the answer */
}

int member_serve_tokens(const struct peer_call *call)
{
    const struct task_api_request *asked = call->request;
    struct manager *manager = member_manager(call->server->ctx);
    struct signing *s;

    if (manager == NULL)
        return ERR_UNAVAILABLE;
    if (signing_count == SIGNINGS_MAX)
        return ERR_FULL;
    s = malloc(sizeof(*s));
    if (s == NULL)
        return -ENOMEM;
    *s = (struct signing){ .member = call->server->ctx,
                           .reply = call->reply,
                           .order = { .task = asked->task_id, .node = *call->from } };
    signing_count++;
    manager_read(manager, on_read, s);
    return 0;
}
