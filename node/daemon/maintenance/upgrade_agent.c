/* node/daemon/maintenance/upgrade_agent.c - Opens and closes the upgrade agent, which does this node's part
 * in upgrades and reboots. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/log.h"
#include "base/sys/file.h"
#include "node/daemon/maintenance/impl.h"
#include "node/daemon/member/migrate/format.h"

int upgrade_agent_open(uv_loop_t *loop, const struct daemon_options *options, struct member *member,
                       struct upgrade_agent **out)
{
    struct upgrade_agent *m = calloc(1, sizeof(*m));

    if (m == NULL)
        return -ENOMEM;
    m->member = member;
    m->holds = 1;
    m->opened_at = uv_hrtime();
    if (realpath(options->state_dir, m->state_dir) == NULL) /* guard.sh runs in another directory */
        (void)snprintf(m->state_dir, sizeof(m->state_dir), "%s", options->state_dir);
    m->machine = (struct machine){ .state_dir = m->state_dir,
                                   .declines_upgrades = options->declines_upgrades,
                                   .declines_reboots = options->declines_reboots };
    IGNORE(file_read_text("/proc/sys/kernel/random/boot_id", m->machine.boot_id,
                          sizeof(m->machine.boot_id))); /* without one it does not reboot */
    m->machine.boot_id[strcspn(m->machine.boot_id, "\n")] = '\0';
    list_init(&m->questions);
    CHECK(uv_timer_init(loop, &m->timer) == 0);
    m->timer.data = m;
    member_set_upgrade_agent(member,
                             &(struct peer_upgrade_agent){ m, commands_serve, pieces_serve });
    *out = m;
    return 0;
}

/* While this node's installation can still be undone, its state must stay open to the last release. */
static void raise_format(uv_work_t *work)
{
    struct upgrade_agent *m = CONTAINER_OF(work, struct upgrade_agent, raising);
    struct errmsg why;

    if (machine_is_installing(&(struct machine){ .state_dir = m->state_dir }))
        return;
    if (format_raise(m->state_dir, m->raising_to, &why) == 0)
        m->format = m->raising_to;
    else
        log_warn_limited("format", "upgrade", "%s; trying again", why.text);
}

static void on_format_raised(uv_work_t *work, UNUSED int status)
{
    struct upgrade_agent *m = CONTAINER_OF(work, struct upgrade_agent, raising);

    m->raising_to = 0;
    upgrade_agent_release(m);
}

void upgrade_agent_follow_version(struct upgrade_agent *m)
{
    const release_number version = MIN(member_cluster_version(m->member), release_current());

    if (m->raising_to != 0 || version <= m->format)
        return;
    m->raising_to = version;
    m->holds++;
    CHECK(uv_queue_work(m->timer.loop, &m->raising, raise_format, on_format_raised) == 0);
}

void upgrade_agent_release(struct upgrade_agent *m)
{
    if (--m->holds > 0)
        return;
    coordinator_deinit(&m->coordinator);
    download_deinit(&m->download);
    m->on_closed(m->closed_ctx);
    free(m);
}

static void on_timer_closed(uv_handle_t *handle)
{
    upgrade_agent_release(handle->data);
}

void upgrade_agent_close(struct upgrade_agent *m, void (*on_closed)(void *ctx), void *ctx)
{
    member_set_upgrade_agent(m->member, &(struct peer_upgrade_agent){ 0 });
    m->member = NULL;
    m->on_closed = on_closed;
    m->closed_ctx = ctx;
    uv_close((uv_handle_t *)&m->timer, on_timer_closed);
}
