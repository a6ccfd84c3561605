/* Connects the parts; they make the decisions. */
#include "node/upkeep.h"

#include <errno.h>
#include <stdlib.h>

#include "base/check.h"
#include "node/backup/backup_timer.h"
#include "node/manager/manager.h"

#define TICK_MS 2000

struct upkeep {
    struct member *member;
    struct backup_timer *backups; /* NULL: none are scheduled */
    uv_timer_t tick;
    void (*on_closed)(void *ctx);
    void *closed_ctx;
};

static bool refresh_store(void *ctx, backup_refreshed done, void *owner)
{
    struct manager *manager = member_manager(ctx);

    if (manager != NULL)
        manager_read(manager, done, owner);
    return manager != NULL;
}

static int draft_backup(void *ctx, struct backup_draft *out, struct fault *why)
{
    return member_draft_backup(ctx, out, why);
}

static int open_backups(struct upkeep *u, const struct backup_options *o)
{
    const struct backup_timer_config cfg = { .loop = u->tick.loop,
                                             .dir = o->dir,
                                             .interval = o->interval,
                                             .keep = o->keep,
                                             .ctx = u->member,
                                             .refresh = refresh_store,
                                             .draft = draft_backup };

    return o->dir == NULL ? 0 : backup_timer_open(&cfg, &u->backups);
}

static void on_tick(uv_timer_t *timer)
{
    struct upkeep *u = timer->data;

    member_tick(u->member);
}

int upkeep_open(uv_loop_t *loop, const struct daemon_options *options, struct member *member,
                struct upkeep **out)
{
    struct upkeep *u = calloc(1, sizeof(*u));
    int rc;

    *out = u;
    if (u == NULL)
        return -ENOMEM;
    u->member = member;
    CHECK(uv_timer_init(loop, &u->tick) == 0);
    u->tick.data = u;
    rc = open_backups(u, &options->backup);
    return rc < 0 ? rc : uv_timer_start(&u->tick, on_tick, 0, TICK_MS);
}

static void on_tick_closed(uv_handle_t *handle)
{
    struct upkeep *u = handle->data;

    u->on_closed(u->closed_ctx);
    free(u);
}

static void close_tick(void *ctx)
{
    struct upkeep *u = ctx;

    uv_close((uv_handle_t *)&u->tick, on_tick_closed);
}

void upkeep_close(struct upkeep *u, void (*on_closed)(void *ctx), void *ctx)
{
    if (u == NULL) {
        on_closed(ctx);
        return;
    }
    u->on_closed = on_closed;
    u->closed_ctx = ctx;
    (void)uv_timer_stop(&u->tick); /* cannot fail */
    if (u->backups != NULL)
        backup_timer_close(u->backups, close_tick, u);
    else
        close_tick(u);
}
