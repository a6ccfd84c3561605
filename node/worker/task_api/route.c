/* node/worker/task_api/route.c - Hands each connection to a task's docker.sock to this node's API, or to the
 * node of the container that its request names. The request stays unread in the socket, and the API ends
 * the connection after its answer. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "node/worker/task_api/impl.h"
#include "node/worker/task_api/request_line.h"

struct arrival {
    struct list link;
    struct task_socket *of;
    int fd;
    uv_poll_t poll;
    uv_timer_t timer;
    int open_handles;
    uint64_t since_ms;
    uint64_t needed; /* the question whose answer its request waits for; 0: it has sent none */
    uint64_t patient_until_ms;
};

static void on_handle_closed(uv_handle_t *handle)
{
    struct arrival *a = handle->data;

    if (--a->open_handles == 0)
        free(a);
}

/* Returns the connection. */
static int release(struct arrival *a)
{
    list_remove(&a->link);
    a->of->arrival_count--;
    uv_close((uv_handle_t *)&a->poll, on_handle_closed);
    uv_close((uv_handle_t *)&a->timer, on_handle_closed);
    task_socket_watch(a->of);
    return a->fd;
}

void arrivals_close(struct task_socket *s)
{
    LIST_EACH_SAFE (it, &s->arrivals)
        (void)close(release(CONTAINER_OF(it, struct arrival, link))); /* nothing was written */
}

/* NULL: the name means what it does to any client of this node. */
static const struct view_container *find(const struct task_socket *s, enum request_subject subject,
                                         char name[REQUEST_NAME_MAX])
{
    const struct container_info *own;
    const struct view_container *named;
    char long_id[CONTAINER_LONG_ID_LEN + 1];
    const char *id = name;

    if (subject == SUBJECT_OTHER)
        return NULL;
    if (subject == SUBJECT_EXEC) {
        name[VIEW_EXEC_PREFIX_LEN] = '\0';
        return view_find_id(&s->view, name);
    }
    own = runtime_container_inspect(s->owner->cfg.runtime, name);
    if (own != NULL && strcmp(str_or_empty(own->spec->name), name) == 0)
        return NULL;
    if (own != NULL) {
        container_long_id(own->spec->id, long_id);
        id = long_id;
    }
    named = view_find_name(&s->view, name);
    if (named == NULL)
        named = view_find_former(&s->view, id);
    return named != NULL ? named : view_find_id(&s->view, id);
}

void route_to_own_api(const struct task_socket *s, int fd, struct id container)
{
    const struct task_api_config *cfg = &s->owner->cfg;
    char user[48];
    const struct task_client client = {
        .user = user, .from = "", .viewer = s->container, .container = container
    };

    (void)snprintf(user, sizeof(user), "task:%s", s->task.text);
    IGNORE(cfg->answer(cfg->ctx, fd, &client)); /* else the connection is closed */
}

static void route(struct task_socket *s, int fd, enum request_subject subject,
                  char name[REQUEST_NAME_MAX])
{
    const struct task_api *t = s->owner;
    const struct view_container *c = find(s, subject, name);
    const struct id self = task_api_cluster_now(t).self;
    const bool is_order =
        c != NULL && c->takes_orders &&
        (subject == SUBJECT_ORDER || (subject == SUBJECT_REMOVAL && c->is_stopped));
    const struct id container =
        c == NULL ? (struct id){ "" } : task_container_id(&c->task_id, c->number);

    if (is_order || (c != NULL && subject != SUBJECT_INSPECTION && !id_equal(&c->node_id, &self) &&
                     runtime_container_inspect(t->cfg.runtime, container.text) == NULL))
        IGNORE(task_client_open(s, fd, c, is_order)); /* else the connection is closed */
    else
        route_to_own_api(s, fd, container);
}

static void on_timer(uv_timer_t *timer);

/* A request waits a moment for the socket's first view, so that a proxy does not begin with half a list. It also
 * waits for one that shows the effect of earlier orders, whose answers come before their connections end. */
static bool has_current_view(struct arrival *a, uint64_t now)
{
    struct task_socket *s = a->of;

    if (a->needed == 0) {
        a->needed = s->order_count > 0 ? s->questions + 1 : MAX(s->needed, UINT64_C(1));
        a->patient_until_ms = (s->answered == 0 ? s->opened_ms : now) + VIEW_WAIT_MS;
    }
    if (s->answered >= a->needed)
        return true;
    if (now < a->patient_until_ms) {
        view_refresh(s);
        return false;
    }
    s->needed = 0; /* no manager answers: the last view stays */
    return true;
}

static void look(struct arrival *a)
{
    struct task_socket *s = a->of;
    const uint64_t now = uv_now(a->timer.loop);
    char start[REQUEST_LINE_PEEK], name[REQUEST_NAME_MAX];
    const ssize_t n = recv(a->fd, start, sizeof(start), MSG_PEEK);
    const enum request_subject subject =
        request_line_read(slice_of(start, n > 0 ? (size_t)n : 0), name);

    if (subject != SUBJECT_UNDECIDED && has_current_view(a, now)) {
        s->was_seen = true;
        route(s, release(a), subject, name);
    } else if (n == 0 || (n < 0 && errno != EAGAIN) || now >= a->since_ms + SILENCE_MS) {
        (void)close(release(a)); /* nothing was written */
    } else if (n > 0) {          /* the bytes stay, so the socket would wake the loop without end */
        (void)uv_poll_stop(&a->poll);                                   /* cannot fail */
        (void)uv_timer_start(&a->timer, on_timer, MANAGER_RETRY_MS, 0); /* not closing */
    }
}

static void on_timer(uv_timer_t *timer)
{
    look(timer->data);
}

static void on_readable(uv_poll_t *poll, UNUSED int status, UNUSED int events)
{
    look(poll->data);
}

int arrival_open(struct task_socket *s, int fd)
{
    uv_loop_t *loop = s->owner->cfg.loop;
    struct arrival *a = calloc(1, sizeof(*a));
    int rc = a == NULL ? -ENOMEM : uv_poll_init(loop, &a->poll, fd);

    if (rc != 0) {
        (void)close(fd); /* nothing was written */
        free(a);
        return rc;
    }
    a->of = s;
    a->fd = fd;
    a->poll.data = a->timer.data = a;
    a->open_handles = 2;
    a->since_ms = uv_now(loop);
    list_push_back(&s->arrivals, &a->link);
    s->arrival_count++;
    CHECK(uv_timer_init(loop, &a->timer) == 0);
    CHECK(uv_timer_start(&a->timer, on_timer, SILENCE_MS, 0) == 0);
    CHECK(uv_poll_start(&a->poll, UV_READABLE, on_readable) == 0);
    if (s->answered == 0)
        view_refresh(s);
    return 0;
}
