/* Stores a task's order, and then watches the store for its effect. The order stands if the client hangs up, or
 * the answer is late. */
#include "node/daemon/api/containers/order.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "node/shared/object/compose_view.h"

#define LOOK_MS      50
#define PATIENCE_MS  120000 /* beyond the task's grace period */
#define GRACE_MAX_NS (1000000 * NS_PER_S)

struct watch {
    struct request *request; /* held */
    struct task asked;       /* owns nothing */
    enum order_verb verb;
    unsigned status;
    uint64_t deadline_ms;
    uv_timer_t timer;
};

static void on_closed(uv_handle_t *handle)
{
    struct watch *w = handle->data;

    request_release(w->request);
    free(w);
}

static void finish(struct watch *w, int err, const char *why)
{
    request_hold(w->request);
    reply_result_empty(w->request, err, why, w->status);
    uv_close((uv_handle_t *)&w->timer, on_closed);
}

static void look(uv_timer_t *timer)
{
    struct watch *w = timer->data;
    struct request *r = w->request;
    const struct store *store = request_is_over(r) ? NULL : request_store(r);
    const int rc = store == NULL ? ERR_CLOSED : order_outcome(store, &w->asked, w->verb, &r->err);

    if (rc != ERR_UNAVAILABLE)
        finish(w, rc, r->err.text);
    else if (uv_now(timer->loop) >= w->deadline_ms)
        finish(w, ERR_TIMEOUT,
               w->verb == ORDER_STOP
                   ? "the container's node has not confirmed the stop; `shoal doctor` shows why"
                   : "the container does not run yet; `shoal doctor` shows why");
}

/* A report of the task's node may have come first. */
static void on_proposed(void *owner, int err, const struct errmsg *why)
{
    struct watch *w = owner;
    struct request *r = w->request;

    if (err == 0) {
        CHECK(uv_timer_start(&w->timer, look, 0, LOOK_MS) == 0);
    } else if (err == ERR_STALE && !request_is_over(r) && ++r->attempts < REQUEST_RETRIES_MAX) {
        uv_close((uv_handle_t *)&w->timer, on_closed);
        r->is_fresh = false;
        request_ready(r);
    } else {
        finish(w, err, why != NULL ? why->text : NULL);
    }
}

static uint64_t patience_ms(const struct task *t, int64_t grace_ns)
{
    const int64_t *own = t->spec.container == NULL ? NULL : t->spec.container->stop_grace_period;

    return PATIENCE_MS + (uint64_t)(grace_ns >= 0 ? grace_ns : own != NULL ? *own : 0) / NS_PER_MS;
}

static const struct task *task_of(const struct store *s, const struct id *container,
                                  uint8_t *out_number)
{
    const struct task *own = store_task(s, container);
    struct store_iter it;

    *out_number = MAIN_CONTAINER;
    if (own != NULL)
        return own;
    STORE_EACH (&it, s, OBJECT_TASK, struct task, t) {
        if (!view_shows(t) || str_map_get(&t->spec.container->labels, LABEL_SIDECARS) == NULL)
            continue;
        for (*out_number = 1; *out_number < TASK_CONTAINERS_MAX; ++*out_number)
            if (strcmp(task_container_id(&t->id, *out_number).text, container->text) == 0)
                return t;
    }
    return NULL;
}

void order_serve(struct request *r, enum order_verb verb, uint64_t grace_ns, int signal)
{
    const struct api_backend *b = &r->api->cfg.backend;
    const int64_t grace = grace_ns == UINT64_MAX ? -1 : (int64_t)MIN(grace_ns, GRACE_MAX_NS);
    struct order_request asked = { .verb = verb, .grace_ns = grace, .signal = (uint8_t)signal };
    const struct task *t;
    struct admit a = { 0 };
    struct watch *w;
    int rc;

    if (request_refuse_without_manager(r) || request_refresh(r))
        return;
    asked.viewer = store_task(request_store(r), &r->viewer);
    t = task_of(request_store(r), &r->container, &asked.container);
    if (t == NULL) {
        reply_status(r, MHD_HTTP_NOT_FOUND, "No such container: it has just been removed");
        return;
    }
    request_admit(r, &a);
    rc = admit_task_order(&a, t, asked);
    w = rc < 0 ? NULL : malloc(sizeof(*w));
    if (w == NULL) {
        reply_error(r, rc < 0 ? rc : -ENOMEM, r->err.text);
        return;
    }
    *w = (struct watch){
        .request = r,
        .asked = { .id = t->id,
                   .service_id = t->service_id,
                   .slot = t->slot,
                   .node_id = t->node_id },
        .verb = verb,
        .status = order_is_needless(t, verb) ? MHD_HTTP_NOT_MODIFIED : MHD_HTTP_NO_CONTENT,
        .deadline_ms = uv_now(r->api->cfg.loop) + patience_ms(t, grace),
    };
    CHECK(uv_timer_init(r->api->cfg.loop, &w->timer) == 0);
    w->timer.data = w;
    request_hold(r);
    if (r->txn.changes.count == 0)
        on_proposed(w, 0, NULL);
    else
        b->propose(b->ctx, &r->txn, on_proposed, w);
}
