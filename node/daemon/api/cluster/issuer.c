/* The issuer of tasks' tokens: its settings, its keys, and the documents that users publish. */
#include "node/manager/admission/issuer.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/err.h"
#include "base/sys/clock.h"
#include "node/daemon/api/http/server.h"
#include "node/shared/oidc/issuer.h"
#include "node/shared/oidc/rs256.h"

/* NULL: answered. */
static const struct issuer *find_issuer(struct request *r)
{
    const struct issuer *is = issuer_of(request_store(r));

    if (is == NULL)
        reply_error(r, ERR_NOT_FOUND, ISSUER_IS_OFF);
    return is;
}

void handle_issuer_discovery(struct request *r)
{
    const struct issuer *is = find_issuer(r);

    if (is != NULL)
        reply_json(r, MHD_HTTP_OK, issuer_discovery(is));
}

void handle_issuer_keys(struct request *r)
{
    const struct issuer *is = find_issuer(r);

    if (is != NULL)
        reply_json(r, MHD_HTTP_OK, issuer_key_set(is, clock_wall()));
}

/* --- Changes that need a new key */

typedef void (*key_user)(struct request *r, const struct issuer_key *fresh);

struct generation {
    uv_work_t work;
    key_user then;
    struct issuer_key key;
    int err;
};

static void generate_on_worker(uv_work_t *work)
{
    struct generation *g = CONTAINER_OF(work, struct generation, work);

    g->err = rs256_generate(&g->key);
}

static void on_generated(uv_work_t *work, UNUSED int status)
{
    struct generation *g = CONTAINER_OF(work, struct generation, work);
    struct request *r = work->data;

    if (!request_is_over(r) && g->err < 0)
        reply_error(r, g->err, "OpenSSL cannot make an RSA key of 2048 bits on this manager");
    else if (!request_is_over(r) && !request_refuse_without_manager(r))
        g->then(r, &g->key);
    fields_deinit(&issuer_key_type, &g->key);
    free(g);
    request_release(r);
}

static void generate(struct request *r, key_user then)
{
    struct generation *g = malloc(sizeof(*g));

    if (g == NULL) {
        reply_error(r, -ENOMEM, NULL);
        return;
    }
    *g = (struct generation){ .work.data = r, .then = then };
    request_hold(r);
    CHECK(uv_queue_work(r->api->cfg.loop, &g->work, generate_on_worker, on_generated) == 0);
}

static void enable(struct request *r, const struct issuer_key *fresh)
{
    struct issuer asked = { 0 };
    struct admit a = { 0 };

    if (!request_parse(r, &issuer_type, &asked))
        return;
    request_admit(r, &a);
    request_commit(r, admit_issuer_enable(&a, &asked, fresh), MHD_HTTP_NO_CONTENT, NULL);
    fields_deinit(&issuer_type, &asked);
}

static void rotate(struct request *r, const struct issuer_key *fresh)
{
    struct admit a = { 0 };

    request_admit(r, &a);
    request_commit(r, admit_issuer_rotate(&a, fresh), MHD_HTTP_NO_CONTENT, NULL);
}

void handle_issuer_enable(struct request *r)
{
    if (issuer_of(request_store(r)) != NULL)
        enable(r, &(struct issuer_key){ 0 });
    else if (request_json(r) != NULL)
        generate(r, enable);
}

void handle_issuer_rotate(struct request *r)
{
    if (find_issuer(r) != NULL)
        generate(r, rotate);
}

/* --- Other changes */

void handle_issuer_finish(struct request *r)
{
    struct admit a = { 0 };

    request_admit(r, &a);
    request_commit(r, admit_issuer_finish(&a), MHD_HTTP_NO_CONTENT, NULL);
}

void handle_issuer_disable(struct request *r)
{
    struct admit a = { 0 };

    request_admit(r, &a);
    request_commit(r, admit_issuer_disable(&a), MHD_HTTP_NO_CONTENT, NULL);
}
