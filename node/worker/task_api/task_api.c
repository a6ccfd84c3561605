/* node/worker/task_api/task_api.c - Opens and closes the part of the daemon that gives tasks access to the
 * API. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "base/sys/state_file.h"
#include "node/worker/task_api/impl.h"

/* Containers keep their mounts of it. */
static int remove_socket(UNUSED void *arg, int dir_fd, const char *name)
{
    return unlinkat(dir_fd, name, 0) < 0 ? err_errno() : 0;
}

/* Only root may enter it, because the sockets are open to every user of their containers. */
static int open_dir(const char *dir)
{
    int rc = state_dir_make(dir), fd;

    if (rc == 0)
        rc = dir_each(dir, remove_socket, NULL);
    if (rc < 0)
        return rc;
    fd = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return err_errno();
    return fd;
}

int task_api_open(const struct task_api_config *cfg, struct task_api **out, struct errmsg *why)
{
    const struct path dir = path_of("%s/task-api", cfg->run_dir);
    struct task_api *t = calloc(1, sizeof(*t));
    int dir_fd = t == NULL ? -ENOMEM : open_dir(dir.text);
    struct rlimit files;

    if (dir_fd < 0) {
        free(t);
        return errmsg_system(why, dir_fd, "directory %s", dir.text);
    }
    t->cfg = *cfg;
    t->cfg.run_dir = NULL;
    t->dir = dir;
    t->dir_fd = dir_fd;
    list_init(&t->sockets);
    list_init(&t->served);
    list_init(&t->relays);
    CHECK(getrlimit(RLIMIT_NOFILE, &files) == 0);
    t->served_max = MIN(files.rlim_cur / MANAGER_DESCRIPTORS_SHARE, MANAGER_CONNECTIONS_MAX);
    CHECK(uv_timer_init(cfg->loop, &t->resume) == 0);
    CHECK(uv_timer_init(cfg->loop, &t->recheck) == 0);
    CHECK(uv_timer_init(cfg->loop, &t->refresh) == 0);
    *out = t;
    return 0;
}

void task_api_close(struct task_api *t)
{
    t->is_closed = true;
    task_sockets_close(t);
    served_clients_close(t);
    view_relays_close(t);
    uv_close((uv_handle_t *)&t->refresh, NULL);
    uv_close((uv_handle_t *)&t->resume, NULL);
    uv_close((uv_handle_t *)&t->recheck, NULL);
}

void task_api_free(struct task_api *t)
{
    if (t != NULL)
        (void)close(t->dir_fd); /* nothing was written */
    free(t);
}

const char *task_api_dir(const struct task_api *t)
{
    return t->dir.text;
}

struct task_api_cluster task_api_cluster_now(const struct task_api *t)
{
    struct task_api_cluster now = { 0 };

    if (!t->is_closed)
        t->cfg.cluster(t->cfg.ctx, &now);
    return now;
}
