/* node/daemon/periodic_tasks.c - Starts and stops the daemon's periodic tasks. This file only connects them; they
 * make the decisions. */
#include "node/daemon/periodic_tasks.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/check.h"
#include "base/log.h"
#include "node/daemon/backup_timer.h"
#include "node/daemon/catalog/catalog.h"
#include "node/daemon/maintenance/upgrade_agent.h"
#include "node/daemon/member/member_images.h"
#include "node/daemon/notifier.h"
#include "node/daemon/tag_watch.h"
#include "node/daemon/timeline_keeper.h"
#include "node/daemon/usage_meter.h"
#include "node/manager/admission/https.h"
#include "node/manager/role/manager.h"
#include "node/worker/agent/agent_driver.h"
#include "node/worker/host/memory.h"
#include "node/worker/https_watch/watch.h"
#include "node/worker/peer/service_images.h"
#include "node/worker/space/built_gc.h"
#include "node/worker/space/disk_probe.h"
#include "node/worker/space/image_gc.h"
#include "node/worker/storage/replication/mirror_support.h"
#include "runtime/serve.h"

#define TICK_MS    2000
#define TRIM_TICKS 15
#define MEMORY_LOW (64 * MIB) /* until twice as much is available */

struct periodic_tasks {
    struct member *member;
    struct runtime *runtime;
    struct disk_watch disk;
    struct disk_probe probe;
    struct mirror_support *mirror_support;
    bool is_memory_low;
    struct image_gc *images;
    struct built_gc *built_images;
    struct id node;               /* at the last tick; each cluster gives this node another ID */
    struct backup_timer *backups; /* NULL: none are scheduled */
    struct https_watch https;
    struct upgrade_agent *upgrade_agent; /* NULL: opening has failed */
    struct notifier *notifier;           /* the same */
    struct tag_watch *tags;              /* the same */
    struct timeline_keeper *timeline;    /* the same */
    struct catalog *catalog;             /* the same */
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

static int draft_backup(void *ctx, struct backup_draft *out, struct errmsg *why)
{
    return member_draft_backup(ctx, out, why);
}

static int open_backups(struct periodic_tasks *p, const struct backup_options *o)
{
    const struct backup_timer_config cfg = { .loop = p->tick.loop,
                                             .dir = o->dir,
                                             .interval = o->interval,
                                             .keep = o->keep,
                                             .ctx = p->member,
                                             .refresh = refresh_store,
                                             .draft = draft_backup };

    return o->dir == NULL ? 0 : backup_timer_open(&cfg, &p->backups);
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
        agent_driver_prepull_images(agent, add_awaited, &set);
    member_each_kept_image(ctx, add_awaited, &set);
    found = service_images_have(&set, image);
    fields_deinit(&service_images_type, &set);
    return found;
}

static int open_images(struct periodic_tasks *p, const struct daemon_options *o,
                       struct runtime *runtime)
{
    const struct image_gc_config cfg = { .loop = p->tick.loop,
                                         .state_dir = o->state_dir,
                                         .runtime = runtime,
                                         .disk = &p->disk,
                                         .limits = o->images,
                                         .ctx = p->member,
                                         .find_keeper = find_keeper,
                                         .is_awaited = is_awaited };
    const struct built_gc_config built = { .runtime = runtime,
                                           .disk = &p->disk,
                                           .limits = o->images,
                                           .ctx = p->member,
                                           .find_needs = member_confirm_service_images,
                                           .take_announced = member_take_announced_images };
    int rc = image_gc_open(&cfg, &p->images);

    return rc < 0 ? rc : built_gc_open(&built, &p->built_images);
}

void periodic_tasks_on_container(struct periodic_tasks *p, enum container_event_kind kind,
                                 const struct container_info *info)
{
    if (p != NULL)
        usage_meter_on_container(&p->meter, p->member, kind, info);
    if (p != NULL && info->image_id != NULL)
        image_gc_note_use(p->images, info->image_id);
}

static void on_https_refreshed(UNUSED void *owner, int err, UNUSED const struct errmsg *why)
{
    if (err == 0) /* otherwise the next tick tries again */
        log_info("https", "updated the routes of the proxy");
}

/* By the tick and not with each change, so that the services of a stack cost one update. */
static void refresh_https(struct manager *manager)
{
    struct transaction t = { 0 };
    struct errmsg why = { "out of memory" };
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

static void check_machine(struct periodic_tasks *p)
{
    const struct runtime_host *host = runtime_host(p->runtime);
    uint64_t memory = memory_available();
    struct errmsg missing = { "" };

    disk_probe_tick(&p->probe, p->disk.dir);
    member_set_fault(p->member, CONDITION_DISK, p->probe.failure.text);
    for (size_t i = 0; i < ARRAY_LEN(host->programs); i++)
        if (access(host->programs[i], X_OK) < 0)
            (void)errmsg_system(&missing, -errno, "cannot run %s", host->programs[i]);
    member_set_fault(p->member, CONDITION_RUNTIME, missing.text);
    p->is_memory_low = memory != 0 && memory < (p->is_memory_low ? 2 * MEMORY_LOW : MEMORY_LOW);
    member_set_fault(p->member, CONDITION_MEMORY,
                     p->is_memory_low ? "less than 64 MiB of memory were available" : "");
    mirror_support_tick(p->mirror_support);
    member_set_mirror_support(p->member, p->mirror_support);
}

static void collect_built_images(struct periodic_tasks *p)
{
    const struct id *self = member_node_id(p->member);
    const struct id node = self == NULL ? (struct id){ "" } : *self;

    if (!id_equal(&node, &p->node))
        built_gc_forget(p->built_images);
    p->node = node;
    built_gc_tick(p->built_images);
}

static void on_tick(uv_timer_t *timer)
{
    struct periodic_tasks *p = timer->data;
    bool is_full = disk_watch_check(&p->disk) == DISK_FULL;

    member_set_disk(p->member, is_full, p->disk.room);
    runtime_serve_set_disk_full(p->runtime, is_full);
    check_machine(p);
    member_tick(p->member);
    refresh_https(member_manager(p->member));
    https_watch_tick(&p->https, p->runtime);
    usage_meter_tick(&p->meter, p->runtime, p->member);
    timeline_keeper_tick(p->timeline);
    image_gc_tick(p->images);
    collect_built_images(p);
    upgrade_agent_tick(p->upgrade_agent);
    notifier_tick(p->notifier);
    tag_watch_tick(p->tags);
    catalog_tick(p->catalog);
    if (++p->ticks % TRIM_TICKS == 0)
        memory_trim();
}

int periodic_tasks_open(uv_loop_t *loop, const struct daemon_options *options,
                        struct runtime *runtime, struct member *member, struct local *local,
                        struct mirror_support *mirror_support, struct periodic_tasks **out)
{
    struct periodic_tasks *p = calloc(1, sizeof(*p));
    int rc;

    *out = p;
    if (p == NULL)
        return -ENOMEM;
    p->member = member;
    p->meter.local = local;
    p->mirror_support = mirror_support;
    p->disk = (struct disk_watch){ .dir = options->state_dir, .limit = options->disk };
    CHECK(uv_timer_init(loop, &p->tick) == 0);
    p->tick.data = p;
    p->runtime = runtime;
    member_set_https(member, &p->https.served);
    member_set_usage(member, &p->meter.usage);
    member_set_readings(member, &p->meter.readings);
    rc = open_images(p, options, runtime);
    if (rc == 0)
        rc = open_backups(p, &options->backup);
    if (rc == 0)
        rc = upgrade_agent_open(loop, options, member, &p->upgrade_agent);
    if (rc == 0)
        rc = notifier_open(loop, options->state_dir, member, &p->notifier);
    if (rc == 0)
        rc = timeline_keeper_open(loop, options->state_dir, member, &p->meter.readings,
                                  &p->timeline);
    if (rc == 0)
        rc = tag_watch_open(member, runtime, &p->tags);
    if (rc == 0)
        rc = catalog_open(
            &(struct catalog_config){ loop, member, runtime, options->state_dir, options->run_dir },
            &p->catalog);
    return rc < 0 ? rc : uv_timer_start(&p->tick, on_tick, 0, TICK_MS);
}

struct catalog *periodic_tasks_catalog(const struct periodic_tasks *p)
{
    return p->catalog;
}

static void on_tick_closed(uv_handle_t *handle)
{
    struct periodic_tasks *p = handle->data;

    p->on_closed(p->closed_ctx);
    free(p);
}

static void on_part_closed(void *ctx)
{
    struct periodic_tasks *p = ctx;

    if (--p->open_parts == 0)
        uv_close((uv_handle_t *)&p->tick, on_tick_closed);
}

void periodic_tasks_close(struct periodic_tasks *p, void (*on_closed)(void *ctx), void *ctx)
{
    if (p == NULL) {
        on_closed(ctx);
        return;
    }
    p->on_closed = on_closed;
    p->closed_ctx = ctx;
    (void)uv_timer_stop(&p->tick); /* cannot fail */
    member_set_https(p->member, NULL);
    https_watch_deinit(&p->https);
    member_set_usage(p->member, NULL);
    member_set_readings(p->member, NULL);
    disk_probe_deinit(&p->probe);
    image_gc_close(p->images);
    built_gc_close(p->built_images);
    tag_watch_close(p->tags);
    p->open_parts = 1U + (p->backups != NULL) + (p->upgrade_agent != NULL) + (p->notifier != NULL) +
                    (p->timeline != NULL) + (p->catalog != NULL);
    if (p->catalog != NULL)
        catalog_close(p->catalog, on_part_closed, p);
    if (p->timeline != NULL)
        timeline_keeper_close(p->timeline, on_part_closed, p);
    usage_meter_deinit(&p->meter);
    if (p->notifier != NULL)
        notifier_close(p->notifier, on_part_closed, p);
    if (p->backups != NULL)
        backup_timer_close(p->backups, on_part_closed, p);
    if (p->upgrade_agent != NULL)
        upgrade_agent_close(p->upgrade_agent, on_part_closed, p);
    on_part_closed(p);
}
