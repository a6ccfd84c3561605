/* node/worker/task_api/sockets.c - Makes and removes the sockets through which tasks of this node reach
 * the API.
 *
 * The sockets follow the runtime's containers and not the assignment, so that they also exist, and
 * say what is wrong, on a node that is locked or has lost its managers.
 *
 * The socket itself is mounted. A mounted directory would outlast the daemon, but needs a link to it at
 * /var/run/docker.sock, which a tmpfs or a volume on /run would hide. */
#include <errno.h>
#include <grp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/err.h"
#include "base/log.h"
#include "node/worker/host/api_socket.h"
#include "node/worker/task_api/impl.h"

#define LISTEN_BACKLOG 64
#define SOCKET_MODE    0666
#define VIEW_MODE      0660 /* as the daemon's own socket, whose powers it has */
#define RESUME_MS      1000

/* --- Accepting */

static void on_resume(uv_timer_t *timer)
{
    struct task_api *t = CONTAINER_OF(timer, struct task_api, resume);

    LIST_EACH_SAFE (it, &t->sockets)
        task_socket_watch(CONTAINER_OF(it, struct task_socket, link));
}

/* One client in each turn of the loop, so that a task cannot keep it busy. */
static void on_client(uv_poll_t *poll, UNUSED int status, UNUSED int events)
{
    struct task_socket *s = poll->data;
    int fd = accept4(s->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    int rc = fd < 0        ? err_errno()
             : s->has_view ? arrival_open(s, fd)
                           : task_client_open(s, fd, NULL, /*is_order=*/false);

    if (rc == 0 || rc == -EAGAIN || rc == -EINTR || rc == -ECONNABORTED) {
        task_socket_watch(s);
        return;
    }
    log_warn_limited("accept", "task-api", "task %s: cannot accept a connection: %s", s->task.text,
                     err_text(rc));
    (void)uv_poll_stop(poll);                                         /* cannot fail */
    (void)uv_timer_start(&s->owner->resume, on_resume, RESUME_MS, 0); /* not closing */
}

void task_socket_watch(struct task_socket *s)
{
    int events =
        s->refused_count < TASK_REFUSALS_MAX && s->arrival_count < ARRIVALS_MAX ? UV_READABLE : 0;

    (void)uv_poll_start(&s->poll, events, on_client); /* has no other watcher; no events: stops */
}

static void on_refresh(uv_timer_t *timer)
{
    struct task_api *t = CONTAINER_OF(timer, struct task_api, refresh);
    bool has_views = false;

    LIST_EACH_SAFE (it, &t->sockets) {
        struct task_socket *s = CONTAINER_OF(it, struct task_socket, link);

        has_views = has_views || s->has_view;
        if (s->has_view)
            view_refresh(s);
    }
    if (!has_views)
        (void)uv_timer_stop(timer); /* cannot fail */
}

/* --- Opening and closing */

static int set_access(int dir_fd, const char *name, bool has_view)
{
    const struct group *g = has_view ? getgrnam("docker") : NULL;

    if (g != NULL && fchownat(dir_fd, name, (uid_t)-1, g->gr_gid, 0) < 0)
        return -1;
    return fchmodat(dir_fd, name, has_view ? VIEW_MODE : SOCKET_MODE, 0);
}

static struct path name_of(const char *container, bool has_view)
{
    return path_of("%s%s", container, has_view ? VIEW_SOCKET_SUFFIX : "");
}

/* Binds through the directory's descriptor, because its path may be too long for an address. */
static int listen_in(int dir_fd, const char *name, bool has_view)
{
    struct sockaddr_un at = { .sun_family = AF_UNIX };
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0), rc;

    if (fd < 0)
        return err_errno();
    (void)snprintf(at.sun_path, sizeof(at.sun_path), "/proc/self/fd/%d/%.64s", dir_fd, name);
    if (bind(fd, (const struct sockaddr *)&at, sizeof(at)) == 0 &&
        set_access(dir_fd, name, has_view) == 0 && listen(fd, LISTEN_BACKLOG) == 0)
        return fd;
    rc = err_errno();
    (void)close(fd); /* nothing was written */
    return rc;
}

static int open_socket(struct task_api *t, const struct id *task, const struct id *container,
                       bool has_view)
{
    const struct path name = name_of(container->text, has_view);
    struct task_socket *s = calloc(1, sizeof(*s));
    int fd = s == NULL ? -ENOMEM : listen_in(t->dir_fd, name.text, has_view);
    int rc = fd < 0 ? fd : uv_poll_init(t->cfg.loop, &s->poll, fd);

    if (rc < 0) {
        fd_close(fd);                            /* nothing was written */
        (void)unlinkat(t->dir_fd, name.text, 0); /* if it was made: the task must not start */
        free(s);
        return rc;
    }
    s->owner = t;
    s->task = *task;
    s->fd = fd;
    s->poll.data = s;
    s->container = *container;
    s->has_view = has_view;
    s->opened_ms = uv_now(t->cfg.loop);
    list_init(&s->clients);
    list_init(&s->arrivals);
    if (has_view && !t->is_closed)
        (void)uv_timer_start(&t->refresh, on_refresh, 0, VIEW_MS); /* not closing */
    list_push_back(&t->sockets, &s->link);
    task_socket_watch(s);
    return 0;
}

static void on_socket_closed(uv_handle_t *handle)
{
    struct task_socket *s = handle->data;

    (void)close(s->fd); /* nothing was written */
    free(s);
}

static void close_socket(struct task_socket *s)
{
    arrivals_close(s);
    task_clients_close(s);
    view_discard(s);
    list_remove(&s->link);
    uv_close((uv_handle_t *)&s->poll, on_socket_closed);
}

/* The files stay, for containers that are being started. */
void task_sockets_close(struct task_api *t)
{
    LIST_EACH_SAFE (it, &t->sockets)
        close_socket(CONTAINER_OF(it, struct task_socket, link));
}

/* --- Containers */

/* NULL: the mount is of something else. */
static const char *socket_name(const struct task_api *t, const struct container_mount *m)
{
    const char *source = str_or_empty(m->source);
    size_t len = strlen(t->dir.text);

    if (m->kind != CONTAINER_MOUNT_BIND || strncmp(source, t->dir.text, len) != 0)
        return NULL;
    return source[len] == '/' ? source + len + 1 : NULL;
}

static bool mounts_own(const struct task_api *t, const struct container_spec *spec, bool has_view)
{
    const struct path name = name_of(spec->id, has_view);

    for (size_t i = 0; i < spec->mounts.count; i++)
        if (strcmp(str_or_empty(socket_name(t, &spec->mounts.items[i])), name.text) == 0)
            return true;
    return false;
}

static void open_kind(struct task_api *t, const struct container_spec *spec, bool has_view)
{
    const char *label = str_map_get(&spec->labels, "com.docker.swarm.task.id");
    struct id task, container;
    int rc;

    if (!mounts_own(t, spec, has_view))
        return;
    rc = id_parse(slice_of_str(spec->id), &container);
    if (rc == 0)
        rc = id_parse(slice_of_str(str_or(label, spec->id)), &task);
    if (rc == 0)
        rc = open_socket(t, &task, &container, has_view);
    if (rc < 0)
        log_warn("task-api", "task %s: cannot make its socket: %s", spec->id, err_text(rc));
}

static void open_for(void *owner, const struct container_info *info)
{
    open_kind(owner, info->spec, /*has_view=*/false);
    open_kind(owner, info->spec, /*has_view=*/true);
}

/* Also in sidecars, which share the mounts of the main container. */
static void remount_in(void *owner, const struct container_info *info)
{
    for (size_t i = 0; info->pid > 0 && i < info->spec->mounts.count; i++) {
        const struct container_mount *m = &info->spec->mounts.items[i];
        int rc;

        if (socket_name(owner, m) == NULL)
            continue;
        rc = api_socket_remount(m->source, info->pid, m->target, m->read_only);
        if (rc < 0)
            log_warn("task-api", "container %s cannot use the API until it is replaced: %s",
                     info->spec->id, err_text(rc));
    }
}

void task_api_start(struct task_api *t)
{
    if (t->is_closed)
        return;
    runtime_container_list(t->cfg.runtime, open_for, t);
    runtime_container_list(t->cfg.runtime, remount_in, t);
}

void task_api_on_container(struct task_api *t, enum container_event_kind kind,
                           const struct container_info *info)
{
    if (kind == CONTAINER_EVENT_CREATED)
        open_for(t, info);
    if (t->is_closed)
        task_sockets_close(t);
    if (kind != CONTAINER_EVENT_REMOVED)
        return;
    LIST_EACH_SAFE (it, &t->sockets) {
        struct task_socket *s = CONTAINER_OF(it, struct task_socket, link);

        if (strcmp(s->container.text, info->spec->id) != 0)
            continue;
        /* else the next daemon removes it */
        (void)unlinkat(t->dir_fd, name_of(s->container.text, s->has_view).text, 0);
        close_socket(s);
    }
}
