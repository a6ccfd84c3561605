/* overlaynet/services/linger.c - The traffic of a node whose daemon has stopped.
 *
 * The child has the parent's memory: tables, sessions and their keys, sockets, TAPs. It runs the same
 * code on the same loop; its desired state no longer changes. */
#include <unistd.h>

#include "overlaynet/control/overlay_impl.h"
#include "overlaynet/control/succession.h"
#include "overlaynet/services/services_impl.h"

void overlay_services_pause(struct overlay_services *s)
{
    overlay_pause(s->cfg.overlay);
    work_pools_pause(s->worker);
    /* A wake-up that is still on its way would be lost in the child, and with it all later ones. */
    (void)uv_run(s->cfg.loop, UV_RUN_NOWAIT);
}

static void end_if_over(const struct overlay *o)
{
    if (succession_is_over(o->state_dir, o->boot))
        _exit(0);
}

static void on_change(uv_fs_event_t *watch, UNUSED const char *name, UNUSED int events,
                      UNUSED int status)
{
    end_if_over(watch->data);
}

static void on_limit(UNUSED uv_timer_t *limit)
{
    _exit(0);
}

static int resume(struct overlay_services *s)
{
    int rc = uv_loop_fork(s->cfg.loop);

    if (rc == 0)
        rc = work_pools_resume(s->worker);
    return rc < 0 ? rc : overlay_resume(s->cfg.overlay);
}

[[noreturn]] void overlay_services_linger(struct overlay_services *s)
{
    struct overlay *o = s->cfg.overlay;
    uv_fs_event_t watch = { .data = o };
    uv_timer_t limit;

    overlay_stop_events(o); /* the parts that they were for are gone */
    s->on_applied = NULL;
    if (resume(s) < 0 || uv_timer_init(s->cfg.loop, &limit) < 0 ||
        uv_timer_start(&limit, on_limit, OVERLAY_LINGER_MS, 0) < 0 ||
        uv_fs_event_init(s->cfg.loop, &watch) < 0 ||
        uv_fs_event_start(&watch, on_change, o->state_dir, 0) < 0)
        _exit(1);
    end_if_over(o); /* announced before it was watched */
    services_freeze(s);
    (void)uv_run(s->cfg.loop, UV_RUN_DEFAULT);
    _exit(0);
}
