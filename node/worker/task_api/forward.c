/* node/worker/task_api/forward.c - Passes a task's connection to the API on to a manager. This runs on the
 * task's node, where a connection has these states:
 *
 *     asking --a manager greets--> passing bytes --either end closes--> closed
 *        \--refused, or late--> waiting for the request, which gets an error --> closed
 *
 * A manager asks itself first. After that, and on workers, the manager that serves this node is asked:
 * the agent keeps a link to it, and finds another one when it is lost. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "base/sys/socket.h"
#include "node/worker/peer/requests.h"
#include "node/worker/peer/socket_stream.h"
#include "node/worker/task_api/impl.h"

#define REFUSAL_LEN_MAX 400

struct client {
    struct list link;
    struct task_socket *of; /* NULL: closing */
    size_t *counted_in;     /* one of the counts of `of` */
    struct socket_stream socket;
    uv_timer_t timer; /* until a manager greets */
    int open_handles;
    uint64_t deadline_ms;
    bool has_asked, asks_leader;
    int refusal;                 /* 0: none */
    struct view_request request; /* without a target: for a manager's API */
    enum view_access access;     /* to that target */
};

/* --- Closing */

static void on_handle_closed(uv_handle_t *handle)
{
    struct client *c = handle->data;

    if (--c->open_handles > 0)
        return;
    (void)close(c->socket.fd); /* what was sent stays readable */
    free(c);
}

static void close_client(struct client *c)
{
    struct task_socket *s = c->of;

    c->of = NULL;
    list_remove(&c->link);
    if (c->counted_in == &s->forwarded_count)
        s->owner->forwarded_count--;
    --*c->counted_in;
    if (c->request.is_order) {
        s->order_count--;
        s->needed = s->questions + 1;
    }
    if (c->socket.is_open)
        peer_stream_abort(&c->socket.stream, ERR_CLOSED);
    uv_close((uv_handle_t *)&c->socket.poll, on_handle_closed);
    uv_close((uv_handle_t *)&c->timer, on_handle_closed);
    task_socket_watch(s);
}

void task_clients_close(struct task_socket *s)
{
    LIST_EACH_SAFE (it, &s->clients)
        close_client(CONTAINER_OF(it, struct client, link));
}

/* --- Refusing */

static int connections_max(const struct client *c)
{
    return c->of->has_view ? NODE_CONNECTIONS_MAX : TASK_CONNECTIONS_MAX;
}

static void describe_refusal(const struct client *c, char out[REFUSAL_LEN_MAX])
{
    const char *text = "no manager answers this node; `shoal doctor` there shows why";

    if (c->access != VIEW_CONTROL)
        text = "the container is on another node, and this task runs on a worker; an admin can "
               "let it control all stacks that set `survive`: in its service, set the label "
               "`" LABEL_SOCKET_CONTROL ": true`, and deploy";
    else if (c->refusal == ERR_FORBIDDEN)
        text = "this task has no access to the API any more: it was told to stop";
    else if (c->refusal == ERR_NOT_FOUND)
        text = "No such container: it has just been removed";
    else if (c->refusal == ERR_FULL && c->has_asked)
        text = "the leading manager has reached its limit of connections from tasks";
    else if (c->refusal == ERR_FULL)
        text = NULL;
    if (text != NULL)
        (void)snprintf(out, REFUSAL_LEN_MAX, "%s", text);
    else
        (void)snprintf(out, REFUSAL_LEN_MAX,
                       "too many connections: a task may have %d, and all tasks of a node %d",
                       connections_max(c), NODE_CONNECTIONS_MAX);
}

void refusal_send(int fd, int err, const char *why)
{
    char body[REFUSAL_LEN_MAX + 32], answer[2 * REFUSAL_LEN_MAX];

    (void)snprintf(body, sizeof(body), "{\"message\":\"%s\"}\n", why);
    (void)snprintf(answer, sizeof(answer),
                   "HTTP/1.1 %s\r\nContent-Type: application/json\r\nContent-Length: %zu\r\n"
                   "Connection: close\r\n\r\n%s",
                   err == ERR_FORBIDDEN   ? "403 Forbidden"
                   : err == ERR_NOT_FOUND ? "404 Not Found"
                                          : "503 Service Unavailable",
                   strlen(body), body);
    IGNORE(socket_send(fd, slice_of_str(answer))); /* fits, unless the client has gone */
}

static void send_refusal(const struct client *c)
{
    char why[REFUSAL_LEN_MAX];

    describe_refusal(c, why);
    log_warn_limited("refused", "task-api", "task %s: connection refused: %s", c->of->task.text,
                     why);
    refusal_send(c->socket.fd, c->refusal, why);
}

/* Clients take an answer that comes before their request for a broken connection. */
static bool has_spoken(const struct client *c)
{
    char request[4 * KIB];

    return read(c->socket.fd, request, sizeof(request)) >= 0 || errno != EAGAIN;
}

/* --- Asking */

/* Only the leader's refusal is final: the store of another manager may not have the task yet. */
static void on_end(struct socket_stream *socket, int outcome)
{
    struct client *c = CONTAINER_OF(socket, struct client, socket);

    if (c->of == NULL)
        return;
    if (!socket->awaits_greeting)
        close_client(c);
    else if (c->asks_leader && (outcome == ERR_FORBIDDEN || outcome == ERR_FULL ||
                                outcome == ERR_UNSUPPORTED || outcome == ERR_NOT_FOUND))
        c->refusal = outcome;
}

/* After a failure the timer tries again. */
static void ask(struct client *c)
{
    struct task_api_cluster cluster = task_api_cluster_now(c->of->owner);
    const struct id *manager =
        cluster.store != NULL && !c->has_asked ? &cluster.self : &cluster.leader;
    const struct task_api_request own = { .task_id = c->of->task };

    if (cluster.links == NULL || id_is_none(manager))
        return;
    c->has_asked = true;
    c->asks_leader = id_equal(manager, &cluster.leader);
    if (peer_open(cluster.links, manager, c->of->has_view ? PEER_VIEW_RELAY : PEER_TASK_API,
                  c->of->has_view ? (const void *)&c->request : &own, &socket_stream_peer_ops,
                  &c->socket.stream) == 0)
        socket_stream_start(&c->socket);
}

/* A node controls its own containers without a manager too, although such a stop does not last. */
static bool pass_to_own_api(const struct client *c)
{
    const struct id container = task_container_id(&c->request.task_id, c->request.number);
    int fd = -1;

    if (c->request.is_order && c->refusal == 0 &&
        runtime_container_inspect(c->of->owner->cfg.runtime, container.text) != NULL)
        fd = fcntl(c->socket.fd, F_DUPFD_CLOEXEC, 0);
    if (fd >= 0)
        route_to_own_api(c->of, fd, container);
    return fd >= 0;
}

static void on_timer(uv_timer_t *timer)
{
    struct client *c = timer->data;
    bool is_late = uv_now(timer->loop) >= c->deadline_ms;

    if (!c->socket.awaits_greeting) {
        (void)uv_timer_stop(timer); /* cannot fail */
    } else if (c->refusal == 0 && !is_late) {
        if (!c->socket.is_open)
            ask(c);
    } else if (pass_to_own_api(c)) {
        close_client(c);
    } else if (has_spoken(c) || is_late) {
        send_refusal(c);
        close_client(c);
    }
}

int task_client_open(struct task_socket *s, int fd, const struct view_container *target,
                     bool is_order)
{
    static const struct socket_stream_ops ops = { .on_end = on_end };
    struct task_api *t = s->owner;
    const struct id self = task_api_cluster_now(t).self;
    struct client *c = calloc(1, sizeof(*c));
    int rc = c == NULL ? -ENOMEM : uv_poll_init(t->cfg.loop, &c->socket.poll, fd);

    if (rc != 0) {
        (void)close(fd); /* nothing was written */
        free(c);
        return rc;
    }
    c->of = s;
    c->socket.ops = &ops;
    c->socket.fd = fd;
    c->socket.awaits_greeting = true;
    c->socket.poll.data = c->timer.data = c;
    c->open_handles = 2;
    c->access = target == NULL || id_equal(&target->node_id, &self)
                    ? VIEW_CONTROL
                    : MIN(target->access, (uint32_t)VIEW_CONTROL);
    if (target != NULL)
        c->request = (struct view_request){ .viewer_id = s->task,
                                            .task_id = target->task_id,
                                            .number = target->number,
                                            .is_order = is_order };
    s->order_count += c->request.is_order;
    c->deadline_ms = uv_now(t->cfg.loop) + MANAGER_WAIT_MS;
    list_push_back(&s->clients, &c->link);
    CHECK(uv_timer_init(t->cfg.loop, &c->timer) == 0);
    CHECK(uv_timer_start(&c->timer, on_timer, MANAGER_RETRY_MS, MANAGER_RETRY_MS) == 0);
    if (c->access != VIEW_CONTROL || s->forwarded_count >= (size_t)connections_max(c) ||
        t->forwarded_count >= NODE_CONNECTIONS_MAX) {
        c->refusal = c->access != VIEW_CONTROL ? ERR_FORBIDDEN : ERR_FULL;
        c->counted_in = &s->refused_count;
    } else {
        c->counted_in = &s->forwarded_count;
        t->forwarded_count++;
        ask(c);
    }
    ++*c->counted_in;
    return 0;
}
