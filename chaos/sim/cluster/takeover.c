/* chaos/sim/cluster/takeover.c - Two computers, of which one or both are managers, and a service whose
 * volume has a standby copy or a mirror. One computer is switched off or only cut off. The other takes
 * over, and crashes between the steps. Then the lost one returns. The rules:
 *   - A takeover that was accepted ends without another request, and the task runs on the survivor's data.
 *   - Two computers that reach each other never both write, once they have had MEETING_NS to notice. */
#include <string.h>

#include "base/check.h"
#include "chaos/sim/cluster/mirrors.h"
#include "node/shared/object/volume_mirror.h"

#define VOLUME       "v0"
#define SETTLE_NS    (60 * NS_PER_S)
#define MEETING_NS   (30 * NS_PER_S) /* a refused node dials again after 20 s */
#define CRASH_CHANCE 0.3             /* at each step */
#define CRASHES_MAX  6

struct pair {
    struct world *world;
    struct prng prng;
    struct computer *survivor, *lost;
    bool is_mirrored;
    int answer; /* to the last request; 1: none yet */
};

void takeover_narrow(struct cluster_options *o)
{
    if (o->takeover == 0)
        return;
    drill_narrow(o);
    o->computers = 2;
    o->managers = 1 + o->seed % 2;
    o->services = 0;
}

/* --- Before the loss */

static int create_service(struct admit *a, const void *pair)
{
    struct volume_options options = { 0 };
    struct mount mount = { .type = MOUNT_VOLUME,
                           .source = (char[]){ VOLUME },
                           .target = (char[]){ "/data" },
                           .volume_options = &options };
    struct task_container container = { .image = (char[]){ "db:0" }, .mounts = { &mount, 1 } };
    struct service_spec spec = { .name = (char[]){ "db" },
                                 .task.container = &container,
                                 .mode.replicated =
                                     &(struct replicated){ .replicas = &(uint64_t){ 1 } } };
    struct id id;
    int rc;

    if (((const struct pair *)pair)->is_mirrored)
        CHECK(str_map_set(&options.labels, LABEL_VOLUME_MIRROR, "64M") == 0);
    rc = admit_service_create(a, &spec, &id);
    fields_deinit(&volume_options_type, &options);
    return rc;
}

static int add_standby(struct admit *a, const void *computer)
{
    const struct computer *c = computer;
    struct id id;

    return admit_volume_copy(a, REQUEST_STANDBY, VOLUME, c->cert.node.text, 5 * (int64_t)NS_PER_S,
                             &id);
}

static const char *has_no_writer(struct world *w)
{
    return volume_is_written(&w->computers[0], VOLUME) ||
                   volume_is_written(&w->computers[1], VOLUME)
               ? check_unsettled(w)
               : "no task runs";
}

static const char *has_no_copy(struct world *w)
{
    const struct volume *v = mirror_claim(w);

    return volume_standby_works(v) || (volume_is_mirrored(v) && v->mirror->set.is_in_sync)
               ? NULL
               : "the volume has no second copy";
}

static void prepare(struct pair *p)
{
    struct world *w = p->world;

    if (p->is_mirrored)
        mirrors_open(w);
    drill_request(w, create_service, p);
    world_await(w, has_no_writer, SETTLE_NS, "at first");
    if (!p->is_mirrored)
        drill_request(w, add_standby, &w->computers[volume_is_written(&w->computers[0], VOLUME)]);
    world_await(w, has_no_copy, SETTLE_NS, "at first");
    drill_wait(w, prng_range(&p->prng, 1000, 8000) * NS_PER_MS);
}

/* The newest data that the survivor has. */
static uint64_t content_on(struct computer *c)
{
    uint64_t content = volume_on(c, VOLUME)->content;

    for (const struct omap_node *n = omap_first(&c->copies); n != NULL; n = omap_next(n))
        content = MAX(content, ((const struct sim_copy *)omap_value(n))->content);
    return content;
}

/* --- The takeover */

static void on_answer(void *pair, int err, const char *why, const struct takeover *t)
{
    struct pair *p = pair;

    p->answer = err;
    if (err < 0)
        sim_trace_line(&p->world->trace, p->world->clock.now, "user: take over: %s", why);
    for (size_t i = 0; t != NULL && i < t->copies.count; i++)
        if (t->copies.items[i].state == TAKEOVER_FAILED)
            world_fail(p->world, "the takeover fails: %s", t->copies.items[i].message);
}

static bool is_under_way(const struct computer *c)
{
    return omap_get(&c->files, slice_of_str(STATE_DIR "/takeover")) != NULL;
}

/* It is refused until the other computer counts as lost. */
static void request(struct pair *p)
{
    struct world *w = p->world;
    struct daemon *d = p->survivor->daemon;
    const mono_ns limit = w->clock.now + SETTLE_NS;

    for (p->answer = -1; !is_under_way(p->survivor) && p->answer != 0 && !w->result.failed;) {
        if (w->clock.now > limit)
            world_fail(w, "the takeover is refused although the other computer is lost");
        if (p->answer < 0) {
            struct sim_loop *before;

            drill_wait(w, NS_PER_S);
            before = loop_enter(&d->loop);
            p->answer = 1;
            member_take_over(d->member, /*is_dry_run=*/false, on_answer, p);
            loop_leave(before);
            loop_poke(&d->loop);
        } else {
            drill_wait(w, NS_PER_MS);
        }
    }
}

/* A number that changes with each step. */
static uint64_t progress_of(const struct computer *c)
{
    const struct member *m = c->daemon == NULL ? NULL : c->daemon->member;

    if (m == NULL)
        return 0;
    return (m->manager == NULL ? 0 : store_applied(manager_store(m->manager))) << 8 |
           (uint64_t)m->state << 4 | (uint64_t)m->is_closing << 3 |
           (uint64_t)m->file.recovers << 2 | (uint64_t)m->closing_manager << 1 | 1;
}

static void crash(struct pair *p)
{
    if (prng_chance(&p->prng, 0.5))
        daemon_kill(p->survivor, DISK_MEM_KEEP);
    else
        power_off(p->survivor, DISK_MEM_LOSE);
    drill_wait(p->world, prng_range(&p->prng, 1, 3000) * NS_PER_MS);
    power_on(p->survivor);
    p->world->result.kills++;
}

static void await_end(struct pair *p)
{
    struct world *w = p->world;
    const mono_ns limit = w->clock.now + 3 * SETTLE_NS;
    uint64_t seen = 0;

    for (unsigned crashes = 0; is_under_way(p->survivor) && !w->result.failed;) {
        const uint64_t progress = progress_of(p->survivor);

        if (w->clock.now > limit)
            world_fail(w, "the takeover does not end");
        if (progress != seen && crashes < CRASHES_MAX && prng_chance(&p->prng, CRASH_CHANCE)) {
            crashes++;
            crash(p);
        }
        seen = progress;
        (void)sim_clock_step(&w->clock, limit + 1);
    }
}

static void check_survivor(struct pair *p, uint64_t content)
{
    struct world *w = p->world;
    const mono_ns limit = w->clock.now + SETTLE_NS;

    while (!volume_is_written(p->survivor, VOLUME) && !w->result.failed) {
        if (w->clock.now > limit)
            world_fail(w, "no task runs after the takeover");
        drill_wait(w, 50 * NS_PER_MS);
    }
    if (!p->is_mirrored && /* else mirror_rules.c checks that */
        !lineage_includes(w, volume_on(p->survivor, VOLUME)->content, content))
        world_fail(w, "the survivor continues without the data that it had");
}

static void on_proposed(UNUSED void *owner, UNUSED int err, UNUSED const struct errmsg *why)
{
}

/* The lost computer may lead too, so this is no drill_request(). */
static void deploy_again(struct pair *p)
{
    struct daemon *d = p->survivor->daemon;
    struct sim_loop *before = loop_enter(&d->loop);
    struct transaction t = { 0 };
    struct admit a;

    manager_admit(manager_of(d), &a, &t, &(struct errmsg){ "" });
    CHECK(create_service(&a, p) == 0);
    manager_propose(manager_of(d), &t, on_proposed, NULL);
    loop_leave(before);
    loop_poke(&d->loop);
}

/* --- The return */

static void meet(struct pair *p)
{
    struct world *w = p->world;

    sim_trace_line(&w->trace, w->clock.now, "drill: %u returns", p->lost->index);
    sim_net_heal(&w->net);
    power_on(p->lost);
    drill_wait(w, MEETING_NS);
    for (mono_ns end = w->clock.now + SETTLE_NS; w->clock.now < end && !w->result.failed;) {
        if (volume_is_written(p->survivor, VOLUME) && volume_is_written(p->lost, VOLUME))
            world_fail(w, "two computers reach each other after a takeover, and both write");
        if (prng_chance(&p->prng, 0.002)) {
            daemon_kill(p->lost, DISK_MEM_KEEP);
            daemon_start(p->lost);
        }
        drill_wait(w, 50 * NS_PER_MS);
    }
    if (!volume_is_written(p->survivor, VOLUME))
        world_fail(w, "the return of the lost computer stops the survivor");
}

void takeover_run(struct world *w)
{
    struct pair p = { .world = w, .prng = prng_fork(&w->workload, "takeover") };
    uint64_t content;
    bool was_manager;

    p.survivor = &w->computers[prng_below(&p.prng, 2)];
    p.lost = &w->computers[1 - p.survivor->index];
    was_manager = p.survivor->is_manager;
    p.is_mirrored =
        was_manager && prng_chance(&p.prng, 0.5); /* no image is turned into files here */
    prepare(&p);
    w->is_split = true;
    if (prng_chance(&p.prng, 0.3))
        drill_switch_off(p.lost);
    else
        drill_cut_off(p.lost);
    content = content_on(p.survivor);
    request(&p);
    await_end(&p);
    if (!was_manager && !w->result.failed)
        deploy_again(&p);
    check_survivor(&p, content);
    meet(&p);
    w->result.tallies[TALLY_TAKEOVERS] += !w->result.failed;
    w->over = true;
    daemon_kill(p.survivor, DISK_MEM_KEEP); /* a request that waits refers to `p` */
}
