/* node/periodic_tasks.c - Starts and stops the daemon's periodic tasks. This file only connects them; they
 * make the decisions. */
#include "node/periodic_tasks.h"

#include <errno.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/log.h"
#include "node/agent/agent_driver.h"
#include "node/backup_timer.h"
#include "node/control/admit/https.h"
#include "node/host/memory.h"
#include "node/https/watch/watch.h"
#include "node/maintenance/upgrade_agent.h"
#include "node/manager/manager.h"
#include "node/peer/service_images.h"
#include "node/space/image_gc.h"
#include "node/usage_meter.h"
#include "runtime/serve.h"

#define TICK_MS    2000
#define TRIM_TICKS 15

struct upkeep {
    struct member *member;
    struct runtime *runtime;
    struct disk_watch disk;
    struct image_gc *images;
    struct backup_timer *backups; /* NULL: none are scheduled */
    struct https_watch https;
    struct maintainer *maintainer; /* NULL: opening has failed */
    struct usage_meter meter;
    uv_timer_t tick;
    unsigned ticks;
    unsigned open_parts; /* while closing */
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

static void find_keeper(void *ctx, const char *reference, bool wants_source, image_gc_found done,
                        void *owner)
{
    member_find_image_keeper(ctx, reference, wants_source, done, owner);
}

static void add_awaited(void *set, const char *image)
{
    IGNORE(service_images_add(set, image)); /* at worst the new task fetches it again */
}

static bool is_awaited(void *ctx, const struct image_info *image)
{
    const struct agent_driver *agent = member_agent(ctx);
    struct service_images set = { 0 };
    bool found;

    if (agent != NULL)
        agent_driver_images_ahead(agent, add_awaited, &set);
    found = service_images_have(&set, image);
    fields_deinit(&service_images_type, &set);
    return found;
}

static int open_images(struct upkeep *u, const struct daemon_options *o, struct runtime *runtime)
{
    const struct image_gc_config cfg = { .loop = u->tick.loop,
                                         .state_dir = o->state_dir,
                                         .runtime = runtime,
                                         .disk = &u->disk,
                                         .limits = o->images,
                                         .ctx = u->member,
                                         .find_keeper = find_keeper,
                                         .is_awaited = is_awaited };

    return image_gc_open(&cfg, &u->images);
}

void upkeep_on_container(struct upkeep *u, const struct container_info *info)
{
    if (u != NULL && info->image_id != NULL)
        image_gc_note_use(u->images, info->image_id);
}

static void on_https_refreshed(UNUSED void *owner, int err, UNUSED const struct fault *why)
{
    if (err == 0) /* otherwise the next tick tries again */
        log_info("https", "updated the routes of the proxy");
}

/* By the tick and not with each change, so that the services of a stack cost one update. */
static void refresh_https(struct manager *manager)
{
    struct transaction t = { 0 };
    struct fault why = { "out of memory" };
    struct admit a;

    if (manager == NULL || !manager_is_leader(manager))
        return;
    manager_admit(manager, &a, &t, &why);
    if (admit_https_refresh(&a) < 0)
        log_warn_limited("refresh", "https", "cannot update the routes of the proxy: %s", why.text);
    else if (t.changes.count > 0)
        manager_propose(manager, &t, on_https_refreshed, NULL);
    fields_deinit(&transaction_type, &t);
}

static void on_tick(uv_timer_t *timer)
{
    struct upkeep *u = timer->data;
    bool is_full = disk_watch_check(&u->disk) == DISK_FULL;

    member_set_disk_full(u->member, is_full);
    runtime_serve_set_disk_full(u->runtime, is_full);
    member_tick(u->member);
    refresh_https(member_manager(u->member));
    https_watch_tick(&u->https, u->runtime);
    usage_meter_tick(&u->meter, u->runtime, member_agent(u->member));
    image_gc_tick(u->images);
    maintainer_tick(u->maintainer);
    if (++u->ticks % TRIM_TICKS == 0)
        memory_trim();
}

int upkeep_open(uv_loop_t *loop, const struct daemon_options *options, struct runtime *runtime,
                struct member *member, struct upkeep **out)
{
    struct upkeep *u = calloc(1, sizeof(*u));
    int rc;

    *out = u;
    if (u == NULL)
        return -ENOMEM;
    u->member = member;
    u->disk = (struct disk_watch){ .dir = options->state_dir, .limit = options->disk };
    CHECK(uv_timer_init(loop, &u->tick) == 0);
    u->tick.data = u;
    u->runtime = runtime;
    member_set_https(member, &u->https.served);
    member_set_usage(member, &u->meter.usage);
    rc = open_images(u, options, runtime);
    if (rc == 0)
        rc = open_backups(u, &options->backup);
    if (rc == 0)
        rc = maintainer_open(loop, options, member, &u->maintainer);
    return rc < 0 ? rc : uv_timer_start(&u->tick, on_tick, 0, TICK_MS);
}

static void on_tick_closed(uv_handle_t *handle)
{
    struct upkeep *u = handle->data;

    u->on_closed(u->closed_ctx);
    free(u);
}

static void on_part_closed(void *ctx)
{
    struct upkeep *u = ctx;

    if (--u->open_parts == 0)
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
    member_set_https(u->member, NULL);
    https_watch_deinit(&u->https);
    member_set_usage(u->member, NULL);
    usage_meter_deinit(&u->meter);
    image_gc_close(u->images);
    u->open_parts = 1U + (u->backups != NULL) + (u->maintainer != NULL);
    if (u->backups != NULL)
        backup_timer_close(u->backups, on_part_closed, u);
    if (u->maintainer != NULL)
        maintainer_close(u->maintainer, on_part_closed, u);
    on_part_closed(u);
}
