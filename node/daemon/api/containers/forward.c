/* node/daemon/api/containers/forward.c - Serves POST /services/ID/forward, which makes the client's connection
 * one to a TCP port of a task, and GET /services/ID/task, which names that task.
 *
 * The answer to the first waits until the task has accepted the connection, so that a failure is an ordinary error. After
 * status 101 the bytes pass unchanged in both directions. */
#include <errno.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/text/parse.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/http/upgraded.h"
#include "node/manager/orchestrator/one_off.h"
#include "node/manager/plan/nodes.h"

struct forward {
    struct upgraded upgraded; /* first, because it is also the owner of the callbacks */
    struct request *request;  /* NULL: it is answered */
};

static void on_idle(struct upgraded *s)
{
    free(CONTAINER_OF(s, struct forward, upgraded));
}

static void on_taken(struct upgraded *s)
{
    if (s->process != NULL)
        s->ops->hold(s->process, /*is_held=*/false);
}

/* What the task sends first is held back until the connection has been taken over. */
static void on_connected(void *owner)
{
    struct forward *f = owner;
    struct request *r = f->request;

    if (r == NULL)
        return;
    f->request = NULL;
    f->upgraded.ops->hold(f->upgraded.process, /*is_held=*/true);
    if (request_is_over(r))
        upgraded_lost(&f->upgraded);
    else
        upgraded_take(r, &f->upgraded, on_taken);
    request_release(r);
}

/* A message must not get among the task's bytes. */
static void on_end(void *owner, int err, const char *message, UNUSED int exit_code)
{
    struct forward *f = owner;

    if (f->request != NULL)
        reply_result_empty(f->request, ERR_UNAVAILABLE, str_or(message, err_text(err)), 0);
    f->request = NULL;
    upgraded_on_end(&f->upgraded, 0, NULL, 0);
}

static void connect_to(struct request *r, const struct task *t, uint16_t port)
{
    const struct api_backend *b = &r->api->cfg.backend;
    const struct task_command command = {
        .kind = COMMAND_CONNECT, .port = port, .task = t->id, .node = t->node_id
    };
    struct forward *f = calloc(1, sizeof(*f));
    const struct stream_callbacks callbacks = {
        .owner = f, .on_output = upgraded_on_output, .on_end = on_end, .on_started = on_connected
    };
    void *process = NULL;
    int rc = f == NULL              ? -ENOMEM
             : b->exec_open == NULL ? ERR_UNSUPPORTED
                                    : b->exec_open(b->ctx, &command, &callbacks, &process);

    if (rc != 0) {
        free(f);
        reply_status(r, MHD_HTTP_SERVICE_UNAVAILABLE, "cannot reach the node of task %s: %s",
                     t->id.text, err_text(rc));
        return;
    }
    f->upgraded = (struct upgraded){ .tty = true, .input = true, .on_idle = on_idle };
    f->request = r;
    request_hold(r);
    upgraded_begin(&f->upgraded, r->api);
    upgraded_begun(&f->upgraded, b->exec_ops, process);
}

static void refuse_without_task(struct request *r, const struct service *s)
{
    reply_status(r, MHD_HTTP_CONFLICT,
                 "service %s has no running task; `shoal service why %s` says why, and `shoal "
                 "service run` needs none",
                 s->spec.name, s->spec.name);
}

void handle_service_task(struct request *r)
{
    const struct store *store = request_store(r);
    const struct service *s = object_service(request_object(r, OBJECT_SERVICE));
    const struct task *t = s == NULL ? NULL : service_first_task(store, &s->id);
    struct store_iter it;
    int running = 0;

    if (t == NULL) {
        if (s != NULL)
            refuse_without_task(r, s);
        return;
    }
    STORE_EACH_OF_SERVICE (&it, store, &s->id, other)
        running += other->status.state == TASK_RUNNING && task_is_live(other);
    reply_json(r, MHD_HTTP_OK,
               json_pack("{s:s,s:o,s:s,s:i}", "ID", t->id.text, "Name",
                         t->slot == 0
                             ? json_sprintf("%s.%s", s->spec.name, t->node_id.text)
                             : json_sprintf("%s.%llu", s->spec.name, (unsigned long long)t->slot),
                         "Node", node_name(store_node(store, &t->node_id)), "Running", running));
}

void handle_service_forward(struct request *r)
{
    const struct service *s = object_service(request_object(r, OBJECT_SERVICE));
    const struct task *t = s == NULL ? NULL : service_first_task(request_store(r), &s->id);
    const char *text = str_or_empty(request_query(r, "port"));
    uint64_t port;

    if (s == NULL)
        return;
    if (!parse_uint(text, 1, UINT16_MAX, &port))
        reply_status(r, MHD_HTTP_BAD_REQUEST, "invalid port '%.32s': must be 1 to 65535", text);
    else if (request_header(r, "Upgrade") == NULL)
        reply_status(r, MHD_HTTP_BAD_REQUEST,
                     "the request needs the headers Connection: Upgrade and Upgrade: tcp");
    else if (t == NULL)
        refuse_without_task(r, s);
    else
        connect_to(r, t, (uint16_t)port);
}
