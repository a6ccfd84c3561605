/* node/daemon/backup_timer.c - Makes a manager's scheduled backups of the cluster, in this cycle:
 *
 *     timer -> refresh -> draft -> a worker thread writes it, if it is due -> timer
 *
 * Only the worker touches the directory, which may be on a slow network file system. */
#include "node/daemon/backup_timer.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/log.h"
#include "node/shared/backup/backup_dir.h"

#define ROLE_CHECK_NS (10 * NS_PER_S) /* while this node is not a manager */
#define RETRY_NS      (60 * NS_PER_S)

struct backup_timer {
    struct backup_timer_config cfg;
    uv_timer_t timer; /* stopped while a backup is in progress */
    void (*on_closed)(void *ctx);
    void *closed_ctx;

    /* The worker's, while it runs. */
    uv_work_t work;
    struct backup_draft draft;
    mono_ns age; /* of the newest backup before this one */
    int err;
    struct errmsg why;
};

static void on_timer(uv_timer_t *timer);

static void on_timer_closed(uv_handle_t *handle)
{
    struct backup_timer *t = handle->data;

    t->on_closed(t->closed_ctx);
    free(t);
}

static void wait_for(struct backup_timer *t, mono_ns delay)
{
    if (t->on_closed != NULL)
        uv_close((uv_handle_t *)&t->timer, on_timer_closed);
    else
        CHECK(uv_timer_start(&t->timer, on_timer, MIN(delay, t->cfg.interval) / NS_PER_MS + 1, 0) ==
              0);
}

static void retry(struct backup_timer *t, const struct errmsg *why)
{
    log_error("backup", "scheduled backup to %s failed and will be retried: %s", t->cfg.dir,
              why->text);
    wait_for(t, RETRY_NS);
}

static void write_on_worker(uv_work_t *work)
{
    struct backup_timer *t = work->data;
    const struct backup_record *r = &t->draft.record;
    wall_ns newest = backup_dir_newest(t->cfg.dir, &r->node, r->created_at);

    t->age = newest == 0 ? MONO_NEVER : (mono_ns)(r->created_at - newest);
    t->err =
        t->age < t->cfg.interval ? 0 : backup_dir_add(t->cfg.dir, &t->draft, t->cfg.keep, &t->why);
    backup_draft_deinit(&t->draft);
}

static void on_written(uv_work_t *work, int status)
{
    struct backup_timer *t = work->data;

    (void)status; /* never cancelled */
    if (t->err < 0) {
        retry(t, &t->why);
    } else if (t->age < t->cfg.interval) {
        wait_for(t, t->cfg.interval - t->age);
    } else {
        log_info("backup", "wrote and verified a backup in %s", t->cfg.dir);
        wait_for(t, t->cfg.interval);
    }
}

static void on_refreshed(void *owner, int err, const struct errmsg *why)
{
    struct backup_timer *t = owner;

    if (t->on_closed != NULL)
        wait_for(t, 0);
    else if (err < 0)
        retry(t, why);
    else if (t->cfg.draft(t->cfg.ctx, &t->draft, &t->why) < 0)
        retry(t, &t->why);
    else
        CHECK(uv_queue_work(t->cfg.loop, &t->work, write_on_worker, on_written) == 0);
}

static void on_timer(uv_timer_t *timer)
{
    struct backup_timer *t = timer->data;

    if (!t->cfg.refresh(t->cfg.ctx, on_refreshed, t))
        wait_for(t, ROLE_CHECK_NS);
}

int backup_timer_open(const struct backup_timer_config *cfg, struct backup_timer **out)
{
    struct backup_timer *t = calloc(1, sizeof(*t));

    if (t == NULL)
        return -ENOMEM;
    t->cfg = *cfg;
    CHECK(uv_timer_init(cfg->loop, &t->timer) == 0);
    t->timer.data = t->work.data = t;
    wait_for(t, 0);
    *out = t;
    return 0;
}

void backup_timer_close(struct backup_timer *t, void (*on_closed)(void *ctx), void *ctx)
{
    t->on_closed = on_closed;
    t->closed_ctx = ctx;
    if (uv_is_active((uv_handle_t *)&t->timer))
        uv_close((uv_handle_t *)&t->timer, on_timer_closed);
}
