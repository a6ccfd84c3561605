/* chaos/sim/cluster/daemon.c - One life of the program: it starts and stops a member, as node/daemon/daemon.c
 * does, or is killed. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/sys/clock.h"
#include "base/sys/state_file.h"
#include "chaos/sim/cluster/sim.h"
#include "node/daemon/notifier.h"

#define TICK_NS          (5 * NS_PER_S)
#define NOTIFIER_TICK_NS (2 * NS_PER_S)
#define ANNOUNCE_NS      (500 * NS_PER_MS)
#define END_NS           (90 * NS_PER_S) /* from a signal to the exit, with pauses */

struct daemon *daemon_of_loop(const uv_loop_t *loop)
{
    return CONTAINER_OF(CONTAINER_OF((uv_loop_t *)(uintptr_t)loop, struct sim_loop, uv),
                        struct daemon, loop);
}

struct computer *computer_of_loop(const uv_loop_t *loop)
{
    return daemon_of_loop(loop)->computer;
}

struct daemon *running_daemon(void)
{
    struct sim_loop *l = loop_enter(NULL);

    loop_leave(l);
    return CONTAINER_OF(l, struct daemon, loop);
}

struct manager *manager_of(const struct daemon *d)
{
    return d == NULL || d->member == NULL ? NULL : member_manager(d->member);
}

struct daemon *leading_daemon(struct world *w)
{
    struct daemon *best = NULL;

    for (unsigned i = 0; i < w->computer_count; i++) {
        struct daemon *d = w->computers[i].daemon;

        if (manager_of(d) != NULL && manager_is_leader(manager_of(d)) &&
            (best == NULL || store_applied(manager_store(manager_of(d))) >
                                 store_applied(manager_store(manager_of(best)))))
            best = d;
    }
    return best;
}

const struct store *leading_store(struct world *w)
{
    const struct daemon *leader = leading_daemon(w);

    return leader == NULL ? NULL : manager_store(manager_of(leader));
}

/* --- What the world sees of a member */

typeof(identity_save_membership) __real_identity_save_membership, __wrap_identity_save_membership;

/* This file makes a computer a node, and its removal ends that. */
int __wrap_identity_save_membership(const char *dir, const struct identity *id)
{
    const struct daemon *d = running_daemon();
    struct computer *c = d->computer;
    mono_ns now = d->world->clock.now;
    int rc = __real_identity_save_membership(dir, id);

    if (id->is_member && c->is_outside && !d->loop.dead && !d->world->is_split)
        joins_on_grant(c, &id->cert);
    if (rc < 0 || d->loop.dead)
        return rc;
    if (!c->is_outside && !id->is_member && !list_is_empty(&c->containers))
        world_fail(d->world, "%u forgets its membership, but keeps containers of tasks", c->index);
    if (c->is_outside)
        c->joined_at = now;
    else if (!id->is_member && !d->world->is_split)
        joins_begin(c, 8000); /* it has left, and comes back as a new node */
    if (c->cert.not_after != id->cert.not_after) {
        d->world->result.renewals += !c->is_outside;
        c->certified_at = now;
        c->cert_ends = now + (mono_ns)(id->cert.not_after - clock_wall());
    }
    c->cert = id->cert;
    c->is_outside = !id->is_member;
    c->is_manager = id->is_member && d->member->file.raft_id != 0;
    return 0;
}

typeof(identity_save) __real_identity_save, __wrap_identity_save;

/* A restore saves the membership by this, and the linker wraps no call within a file. */
int __wrap_identity_save(const char *dir, const struct identity *id)
{
    int rc = __real_identity_save(dir, id);

    return rc < 0 || !id->is_member ? rc : __wrap_identity_save_membership(dir, id);
}

/* --- Start */

static void on_failed_later(void *ctx, UNUSED uint64_t arg)
{
    struct daemon *d = ctx;

    if (d->computer->daemon == d && !d->world->over) {
        daemon_kill(d->computer, DISK_MEM_KEEP);
        daemon_start(d->computer);
    }
}

/* The failure may be reported after the disk has recovered, so the time does not tell. */
static bool is_disk_fault(const struct computer *c, const char *why)
{
    return c->disk_fails_until != 0 && (strstr(why, err_text(-EIO)) != NULL ||
                                        strstr(why, "cannot save the new certificate") != NULL);
}

static void on_failed(void *ctx, const char *why)
{
    struct daemon *d = ctx;
    struct world *w = d->world;

    if (d->loop.dead)
        return;
    w->calm_since = MAX(w->calm_since, w->clock.now);
    if (!is_disk_fault(d->computer, why))
        world_fail(w, "%u: the daemon gives up: %s", d->computer->index, why);
    sim_clock_after(&w->clock, NS_PER_MS, on_failed_later, d, 0);
}

static void on_changed(void *ctx, const struct store_changes *changes)
{
    check_changes(ctx, changes);
}

static void on_tick(void *ctx, UNUSED uint64_t arg)
{
    struct daemon *d = ctx;

    if (d->is_closing)
        return;
    if (d->computer->machine.disk != 0)
        member_set_disk(d->member, /*is_full=*/false, mirrors_room(d->computer));
    member_tick(d->member);
    loop_after(&d->loop, TICK_NS, on_tick, d, 0);
}

static void on_notifier_tick(void *ctx, UNUSED uint64_t arg)
{
    struct daemon *d = ctx;

    if (d->is_closing)
        return;
    notifier_tick(d->notifier);
    loop_after(&d->loop, NOTIFIER_TICK_NS, on_notifier_tick, d, 0);
}

static void on_boot(void *ctx, UNUSED uint64_t arg)
{
    struct daemon *d = ctx;
    const struct member_config cfg = { .loop = &d->loop.uv,
                                       .options = &d->computer->options,
                                       .runtime = d->runtime,
                                       .ctx = d,
                                       .on_changed = on_changed,
                                       .on_failed = on_failed };

    CHECK(member_new(&cfg, &d->member) == 0);
    if (member_state(d->member) == MEMBER_ERROR)
        on_failed(d, member_error(d->member));
    member_start(d->member);
    loop_after(&d->loop, TICK_NS, on_tick, d, 0);
    if (d->world->options.receivers == 0)
        return;
    IGNORE(state_dir_make(STATE_DIR)); /* it succeeds at the first start, before any fault */
    CHECK(notifier_open(&d->loop.uv, STATE_DIR, d->member, &d->notifier) == 0);
    loop_after(&d->loop, 0, on_notifier_tick, d, 0);
}

/* Where processor time counts, a start needs some milliseconds of it. They are spent one by one,
 * because the processor may become faster meanwhile. */
static void on_loading(void *ctx, uint64_t ms)
{
    struct daemon *d = ctx;

    if (ms == 0) {
        on_boot(d, 0);
        return;
    }
    loop_spend(NS_PER_MS);
    loop_after(&d->loop, 0, on_loading, d, ms - 1);
}

void daemon_start(struct computer *c)
{
    struct daemon *d;

    if (!c->powered || c->daemon != NULL)
        return;
    d = calloc(1, sizeof(*d));
    CHECK(d != NULL);
    d->world = c->world;
    d->computer = c;
    d->next = c->world->daemons;
    c->world->daemons = d;
    c->daemon = d;
    c->lives++;
    buf_init(&d->journal, GIB);
    buf_init(&d->unread, MIB);
    d->prng = prng_fork_u64(&c->prng, c->lives);
    loop_init(&d->loop, &c->world->clock, prng_fork(&d->prng, "loop"));
    d->loop.slowdown = c->world->slowdown;
    d->runtime = runtime_begin(d);
    d->overlay = overlay_begin(d);
    d->services = services_begin(d);
    sim_trace_line(&c->world->trace, c->world->clock.now, "%u: daemon starts, life %u", c->index,
                   c->lives);
    loop_after(&d->loop, prng_range(&d->prng, 5, 200) * NS_PER_MS, on_loading, d,
               d->loop.slowdown == 0 ? 0 : prng_range(&d->prng, 10, 100));
}

/* --- The end */

static void on_exit_due(void *ctx, UNUSED uint64_t arg)
{
    struct daemon *d = ctx;
    struct computer *c = d->computer;

    if (c->daemon != d)
        return; /* killed meanwhile */
    daemon_kill(c, DISK_MEM_KEEP);
    if (d->has_departed)
        power_off(c, DISK_MEM_KEEP);
    if (d->has_departed)
        adversary_restart(c);
}

static void on_closed(void *ctx)
{
    struct daemon *d = ctx;

    d->member = NULL;
    d->is_closed = true;
    if (!d->loop.dead)
        sim_clock_after(&d->world->clock, NS_PER_MS, on_exit_due, d, 0);
}

static void on_notifier_closed(void *ctx)
{
    struct daemon *d = ctx;

    d->notifier = NULL;
    member_close(d->member, on_closed, d);
}

static void close_member(void *ctx, UNUSED uint64_t arg)
{
    struct daemon *d = ctx;

    if (d->is_closing)
        return;
    d->is_closing = true;
    if (d->notifier != NULL)
        notifier_close(d->notifier, on_notifier_closed, d);
    else
        member_close(d->member, on_closed, d);
}

/* Its memory comes back through its own closing, which no one else notices. */
static void bury(struct daemon *d)
{
    struct sim_loop *before = loop_enter(&d->loop);

    if (d->member != NULL)
        close_member(d, 0);
    if (d->member != NULL && !loop_run_dead(&d->loop, &d->is_closed))
        world_fail(d->world, "%u: a member does not close", d->computer->index);
    loop_finish_works(&d->loop); /* containers that still stop do not hold up a daemon */
    runtime_end(d->runtime);
    services_end(d->services);
    overlay_end(d->overlay);
    loop_leave(before);
}

static uint64_t draw(void *ctx)
{
    return prng_u64(ctx);
}

void daemon_kill(struct computer *c, enum disk_mem_crash_mode mode)
{
    struct daemon *d = c->daemon;

    if (d == NULL)
        return;
    sim_trace_line(&c->world->trace, c->world->clock.now, "%u: daemon %s%s", c->index,
                   d->is_closed ? "has stopped" : "is killed",
                   mode == DISK_MEM_KEEP ? "" : " by power loss");
    sim_trace_number(&c->world->trace, UINT64_C(0xdead) << 8 | c->index);
    c->daemon = NULL;
    loop_kill(&d->loop);
    sockets_on_process_gone(c, mode == DISK_MEM_KEEP);
    bury(d);
    disk_mem_crash(c->raft_disk, mode, draw, &c->prng);
    LIST_EACH (link, &c->containers)
        CONTAINER_OF(link, struct sim_container, link)->exit_untold = false;
}

static void on_overdue(void *ctx, UNUSED uint64_t arg)
{
    struct daemon *d = ctx;

    world_fail(d->world, "%u: the daemon does not stop", d->computer->index);
}

static void send_signal(struct computer *c, sim_action *handler, const char *what)
{
    struct daemon *d = c->daemon;

    if (d == NULL || d->member == NULL || d->stopping)
        return;
    sim_trace_line(&c->world->trace, c->world->clock.now, "%u: is asked to %s", c->index, what);
    d->stopping = true;
    loop_after(&d->loop, 0, handler, d, 0);
    loop_after(&d->loop, END_NS, on_overdue, d, 0);
}

static void on_announced(void *ctx)
{
    struct daemon *d = ctx;

    loop_after(&d->loop, 0, close_member, d, 0);
}

static void on_stop(void *ctx, UNUSED uint64_t arg)
{
    struct daemon *d = ctx;
    bool waits = member_announce_stop(d->member, on_announced, d);

    loop_after(&d->loop, waits ? ANNOUNCE_NS : 0, close_member, d, 0);
}

void daemon_stop(struct computer *c)
{
    send_signal(c, on_stop, "stop");
}

static void on_departed(void *owner, UNUSED int err, UNUSED const char *why)
{
    struct daemon *d = owner;
    struct world *w = d->world;

    if (d->is_closing)
        return;
    member_shut_down(d->member);
    d->has_departed = true;
    LIST_EACH (link, &d->computer->containers) {
        struct sim_container *k = CONTAINER_OF(link, struct sim_container, link);

        check_container_stopping(d->computer, k);
        container_exit(d->computer, k, 0);
    }
    w->calm_since = MAX(w->calm_since, w->clock.now);
    w->result.shutdowns++;
    loop_after(&d->loop, prng_range(&d->prng, 1, 2000) * NS_PER_MS, close_member, d, 0);
}

static void on_shut_down(void *ctx, UNUSED uint64_t arg)
{
    struct daemon *d = ctx;

    member_depart(d->member, on_departed, d);
}

void daemon_shut_down(struct computer *c)
{
    send_signal(c, on_shut_down, "shut down");
}

void power_off(struct computer *c, enum disk_mem_crash_mode mode)
{
    if (!c->powered)
        return;
    daemon_kill(c, mode);
    c->powered = false;
    c->lan.leased_until = 0;
    mirrors_lose_power(c);
    fields_deinit(&leases_type, &c->leases);
    LIST_EACH (link, &c->containers) {
        struct sim_container *k = CONTAINER_OF(link, struct sim_container, link);

        if (k->state == CONTAINER_RUNNING)
            k->exit_code = CONTAINER_EXIT_UNKNOWN;
        if (k->state == CONTAINER_RUNNING)
            k->state = CONTAINER_EXITED;
    }
    sandboxes_clear(c);
    routes_clear(c);
}

void power_on(struct computer *c)
{
    c->powered = true;
    daemon_start(c);
}

void daemon_deinit_all(struct world *w)
{
    for (unsigned i = 0; i < w->computer_count; i++)
        daemon_kill(&w->computers[i], DISK_MEM_KEEP);
}

void daemons_free(struct world *w)
{
    while (w->daemons != NULL) {
        struct daemon *d = w->daemons;

        w->daemons = d->next;
        buf_deinit(&d->journal);
        buf_deinit(&d->unread);
        free(d);
    }
}
