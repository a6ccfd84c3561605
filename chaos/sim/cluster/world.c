/* chaos/sim/cluster/world.c - Options, the birth of a cluster, the two phases, the minimiser. */
#include "chaos/sim/cluster/world.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/log.h"
#include "base/unconst.h"
#include "chaos/sim/cluster/sim.h"

#define BIRTH_S    60 /* from the first daemon to a cluster of all founders */
#define LIVENESS_S 120

/* Only what users and administrators do on purpose: the strictest rules apply. */
static void leave_only_changes(struct cluster_options *o, struct prng *p)
{
    o->duration_ms = prng_range(p, 50000, 80000);
    o->think_ms = prng_range(p, 1000, 4000);
    o->partition = o->one_way = o->kill = o->kill_leader = o->power = o->restart = 0;
    o->disk_error = o->pause = o->container = o->bad_images = o->loss = 0;
    o->drain = prng_range(p, 0, 3);
    o->roles = prng_range(p, 0, 2);
    if (o->shutdown > 0) /* its rule applies only to a cluster that has had time to recover */
        o->fault_gap_ms = 20000;
}

void cluster_options_draw(struct cluster_options *o, uint64_t seed)
{
    struct prng root, p;

    memset(o, 0, sizeof(*o));
    prng_init(&root, seed);
    p = prng_fork(&root, "options");
    o->seed = seed;
    o->computers = prng_range(&p, 3, 5);
    o->managers = prng_chance(&p, 0.8) ? 3 : 1;
    o->services = prng_range(&p, 1, 5);
    o->duration_ms = prng_range(&p, 5000, 40000);
    o->think_ms = prng_range(&p, 50, 4000);
    o->delay_us = prng_chance(&p, 0.8) ? prng_range(&p, 100, 1000) : prng_range(&p, 1000, 20000);
    o->loss = sim_maybe(&p, 0.5, 1, 100);
    o->repeat = sim_maybe(&p, 0.4, 1, 100);
    o->disk_us = prng_chance(&p, 0.8) ? prng_range(&p, 30, 300) : prng_range(&p, 300, 5000);
    o->fault_gap_ms = prng_range(&p, 300, 5000);
    o->partition = sim_maybe(&p, 0.4, 1, 10);
    o->one_way = sim_maybe(&p, 0.3, 1, 10);
    o->kill = sim_maybe(&p, 0.5, 1, 10);
    o->kill_leader = sim_maybe(&p, 0.4, 1, 10);
    o->power = sim_maybe(&p, 0.4, 1, 10);
    o->restart = sim_maybe(&p, 0.3, 1, 10);
    o->pause = sim_maybe(&p, 0.3, 1, 10);
    o->container = sim_maybe(&p, 0.6, 1, 20);
    o->drain = sim_maybe(&p, 0.4, 1, 5);
    o->roles = sim_maybe(&p, 0.3, 1, 5);
    o->bad_images = sim_maybe(&p, 0.4, 50, 400);
    p = prng_fork(&root, "computers");
    o->disk_error = sim_maybe(&p, 0.15, 1, 5);
    if (prng_chance(&p, 0.02)) { /* seldom: they take long */
        o->computers = prng_chance(&p, 0.5) ? 9 : FAULTY_COMPUTERS_MAX;
        o->managers = 5;
    }
    o->key_period_s = prng_chance(&p, 0.15) ? 2 : 3600; /* short: faults meet every step */
    p = prng_fork(&root, "membership");
    o->shutdown = sim_maybe(&p, 0.3, 1, 3);
    o->leave = sim_maybe(&p, 0.3, 1, 5);
    o->cert_s = sim_maybe(&p, 0.25, 30, 60);
    p = prng_fork(&root, "changes");
    if (prng_chance(&p, 0.15))
        leave_only_changes(o, &p);
    p = prng_fork(&root, "joiners");
    o->joiners = sim_maybe(&p, 0.3, 1, o->computers - 1);
    p = prng_fork(&root, "volumes");
    o->volumes = sim_maybe(&p, 0.5, 1, 2);
    if (o->volumes == 0)
        o->volumes = sim_maybe(&p, 0.5, 3, 4);
    p = prng_fork(&root, "mix");
    o->mix = sim_maybe(&p, 0.3, 1, 1);
    o->restarts = seed % 4;
}

#define COLUMN(name, text) { #name, offsetof(struct cluster_options, name) },
const struct sim_column cluster_columns[] = {
    CLUSTER_OPTIONS(COLUMN){ "skip", offsetof(struct cluster_options, skip) }, { NULL, 0 }
};

/* --- Everything that is random comes from the seed, also what libsodium gives */

static struct prng sodium_prng;

static const char *random_name(void)
{
    return "simulation";
}

static uint32_t random_word(void)
{
    return (uint32_t)prng_u64(&sodium_prng);
}

static void random_bytes(void *buf, const size_t len)
{
    prng_bytes(&sodium_prng, buf, len);
}

static struct randombytes_implementation simulated_random = {
    .implementation_name = random_name,
    .random = random_word,
    .buf = random_bytes,
};

/* --- The log of the programs, as lines of the trace */

#define LOG_DATE_LEN 21 /* the trace has its own clock */

static struct world *logged;

static void on_log(UNUSED void *arg, UNUSED enum log_level level, struct slice line)
{
    struct sim_loop *l = loop_enter(NULL);

    loop_leave(l);
    if (logged != NULL && l != NULL && line.len > LOG_DATE_LEN)
        sim_trace_line(&logged->trace, logged->clock.now, "%u: log %.*s",
                       computer_of_loop(&l->uv)->index, (int)(line.len - LOG_DATE_LEN) - 1,
                       (const char *)line.ptr + LOG_DATE_LEN);
}

static wall_ns log_wall(UNUSED void *arg)
{
    return 0;
}

static mono_ns log_mono(UNUSED void *arg)
{
    return logged == NULL ? 0 : logged->clock.now;
}

static void set_log(struct world *w)
{
    struct log_config cfg = {
        .sink = on_log, .wall_clock = log_wall, .mono_clock = log_mono, .level = LOG_LEVEL_INFO
    };

    logged = w;
    log_setup(w != NULL && w->trace.text != NULL ? &cfg : NULL);
}

/* --- The world */

void world_fail(struct world *w, const char *format, ...)
{
    va_list args;

    if (w->result.failed || w->over)
        return;
    w->result.failed = true;
    w->result.failed_at = w->clock.now;
    va_start(args, format);
    (void)vsnprintf(w->result.violation, sizeof(w->result.violation), format, args);
    va_end(args);
    sim_trace_line(&w->trace, w->clock.now, "BROKEN: %s", w->result.violation);
}

struct computer *computer_by_id(const struct world *w, const struct id *id)
{
    for (unsigned i = 0; i < w->computer_count; i++)
        if (!w->computers[i].is_outside && id_equal(&w->computers[i].cert.node, id))
            return unconst(&w->computers[i]);
    return NULL;
}

static void computer_init(struct world *w, unsigned index)
{
    struct computer *c = &w->computers[index];

    c->world = w;
    c->index = index;
    c->prng = prng_fork_u64(&w->lives, index);
    (void)snprintf(c->hostname, sizeof(c->hostname), "h%u", index);
    (void)snprintf(c->address, sizeof(c->address), "10.0.%u.%u:2377", (index + 1) / 256,
                   (index + 1) % 256);
    c->options = (struct daemon_options){ .state_dir = STATE_DIR,
                                          .hostname = c->hostname,
                                          .advertise = c->address,
                                          .gossip = "0.0.0.0:7946" };
    c->powered = true;
    c->is_outside = true;
    c->raft_disk = disk_mem_new(256 * MIB);
    CHECK(c->raft_disk != NULL);
    omap_init(&c->stored);
    omap_init(&c->sandboxes);
    omap_init(&c->copies);
    omap_init(&c->kept);
    omap_init(&c->images);
    omap_init(&c->routes);
    list_init(&c->containers);
    omap_init(&c->files);
}

static struct world *world_new(const struct cluster_options *o)
{
    struct world *w = calloc(1, sizeof(*w));
    struct prng root;

    CHECK(w != NULL);
    w->options = *o;
    addresses_narrow(&w->options);
    mirrors_narrow(&w->options);
    shares_narrow(&w->options);
    members_narrow(&w->options);
    receiver_narrow(&w->options);
    recovery_narrow(&w->options);
    overload_narrow(&w->options);
    takeover_narrow(&w->options);
    year_narrow(&w->options);
    story_narrow(&w->options);
    o = &w->options;
    prng_init(&root, o->seed);
    w->adversary = prng_fork(&root, "adversary");
    w->workload = prng_fork(&root, "workload");
    w->lives = prng_fork(&root, "lives");
    w->links_prng = prng_fork(&root, "links");
    sodium_prng = prng_fork(&root, "sodium");
    sim_clock_init(&w->clock);
    w->clock.now = NS_PER_S; /* clocks of machines do not start at 0 */
    sim_trace_init(&w->trace, o->text);
    sim_net_init(&w->net, &w->clock, prng_fork(&root, "net"), udp_deliver, w);
    w->net.delay_mean = MAX(o->delay_us * NS_PER_US, w->net.delay_min);
    list_init(&w->sockets);
    w->computer_count = (unsigned)MIN(MAX(o->computers, UINT64_C(1)), (uint64_t)COMPUTERS_MAX);
    w->founder_count =
        w->computer_count - (unsigned)MIN(o->joiners, (uint64_t)w->computer_count - 1);
    for (unsigned i = 1; i < w->computer_count; i++)
        w->is_behind_nat[i] = w->computer_count - i <= o->nat;
    for (unsigned i = 0; i < w->computer_count; i++)
        computer_init(w, i);
    checks_init(w);
    change_rules_init(w);
    joins_init(w);
    lineage_init(w);
    operators_init(w);
    year_build(w);
    set_log(w);
    return w;
}

static void world_free(struct world *w)
{
    w->over = true;
    daemon_deinit_all(w);
    while (w->clock.count > 0)
        (void)sim_clock_step(&w->clock, MONO_NEVER); /* what is under way frees itself */
    sim_clock_deinit(&w->clock);
    sockets_deinit(w);
    for (unsigned i = 0; i < w->computer_count; i++) {
        struct computer *c = &w->computers[i];

        containers_deinit(c);
        fields_deinit(&leases_type, &c->leases);
        copies_deinit(c);
        sandboxes_clear(c);
        routes_clear(c);
        omap_deinit(&c->images);
        disks_deinit(c);
    }
    daemons_free(w);
    operators_deinit(w);
    joins_deinit(w);
    mix_deinit(w);
    recovery_deinit(w);
    mirrors_deinit(w);
    year_deinit(w);
    receiver_deinit(w);
    lineage_deinit(w);
    change_rules_deinit(w);
    checks_deinit(w);
    set_log(NULL);
    free(w);
}

void world_run_until(struct world *w, mono_ns until)
{
    while (!w->result.failed && sim_clock_step(&w->clock, until))
        ;
}

/* --- Birth: init on the first computer, then the other founders, before anything goes wrong */

static void on_born(void *owner, int err, const char *why)
{
    struct world *w = owner;

    if (err < 0)
        world_fail(w, "the cluster cannot be made: %s", why);
    w->birth_step++;
}

static void on_prepared(void *owner, int err, const struct errmsg *why)
{
    on_born(owner, err, why->text);
}

static void init(void *ctx, UNUSED uint64_t arg)
{
    struct daemon *d = ctx;
    struct cluster_spec spec = { .ca.node_cert_expiry =
                                     (int64_t)(d->world->options.cert_s * NS_PER_S) };

    CHECK(str_map_set(&spec.labels, LABEL_REBALANCE_DELAY, "2s") == 0); /* runs are short */
    member_init(d->member, &(struct init_params){ .spec = &spec }, on_born, d->world);
    fields_deinit(&cluster_spec_type, &spec);
}

/* The period of gossip keys, and the network of the services. */
static void prepare(void *ctx, UNUSED uint64_t arg)
{
    struct daemon *d = ctx;
    char name[] = "net", driver[] = "overlay";
    struct transaction t = { 0 };
    struct errmsg why = { "" };
    struct cluster cluster;
    struct admit a;
    struct id id;

    manager_admit(manager_of(d), &a, &t, &why);
    cluster = *store_the_cluster(a.store); /* borrowed; users may not ask for so short a period */
    cluster.gossip_key_period = (int64_t)(d->world->options.key_period_s * NS_PER_S);
    CHECK(transaction_update(&t, OBJECT_CLUSTER, cluster_object(&cluster)) == 0);
    CHECK(admit_network_create(&a, &(struct network_spec){ .name = name, .driver = driver }, &id) ==
          0);
    manager_propose(manager_of(d), &t, on_prepared, d->world);
}

static void await_birth(struct world *w, unsigned step)
{
    mono_ns limit = w->clock.now + BIRTH_S * NS_PER_S;

    while (w->birth_step == step && !w->result.failed) {
        if (w->clock.now > limit)
            world_fail(w, "the cluster cannot be made: step %u has no outcome", step);
        world_run_until(w, w->clock.now + 5 * NS_PER_MS);
    }
}

void world_await(struct world *w, const char *(*unmet)(struct world *w), mono_ns within,
                 const char *when)
{
    mono_ns limit = w->clock.now + within;
    const char *why = NULL;

    while (!w->result.failed && (why = unmet(w)) != NULL) {
        if (w->clock.now >= limit) {
            world_fail(w, "%s, after %" PRIu64 " s: %s", when, within / NS_PER_S, why);
            return;
        }
        world_run_until(w, w->clock.now + 50 * NS_PER_MS);
    }
}

static void give_birth(struct world *w)
{
    struct daemon *first;

    for (unsigned i = 0; i < w->computer_count; i++)
        daemon_start(&w->computers[i]);
    first = w->computers[0].daemon;
    loop_after(&first->loop, NS_PER_S, init, first, 0); /* all have started by then */
    await_birth(w, 0);
    loop_after(&first->loop, 100 * NS_PER_MS, prepare, first, 0);
    await_birth(w, 1);
    for (unsigned i = 1; i < w->founder_count; i++)
        joins_begin(&w->computers[i], 100);
    world_await(w, check_unsettled, BIRTH_S * NS_PER_S, "the cluster is not made");
    w->is_born = true;
}

/* --- Phases */

static void on_check(void *ctx, UNUSED uint64_t arg)
{
    struct world *w = ctx;

    if (w->over)
        return;
    check_periodically(w);
    sim_clock_after(&w->clock, 200 * NS_PER_MS, on_check, w, 0);
}

static void demand_liveness(struct world *w)
{
    mono_ns began = w->clock.now;

    adversary_end(w);
    world_run_until(w, w->clock.now + 10 * NS_PER_S); /* those about to stop, stop and start */
    world_await(w, check_unsettled, LIVENESS_S * NS_PER_S, "after healing");
    w->result.healed_in = w->clock.now - began;
    operators_stop(w);
    if (!w->result.failed)
        operators_verify(w, leading_daemon(w));
    world_run_until(w, w->clock.now + 5 * NS_PER_S);
    world_await(w, check_unsettled, 30 * NS_PER_S, "after resting"); /* and it stays so */
}

static void run_faults(struct world *w)
{
    const struct cluster_options *o = &w->options;

    receiver_begin(w);
    addresses_begin(w);
    mirrors_begin(w);
    w->calm_since = w->clock.now;
    w->net.loss = (double)o->loss / 1000;
    w->net.repeat = (double)o->repeat / 1000;
    on_check(w, 0);
    operators_begin(w);
    mix_begin(w);
    recovery_begin(w);
    for (unsigned i = w->founder_count; i < w->computer_count; i++)
        joins_begin(&w->computers[i], o->duration_ms * 3 / 4);
    adversary_begin(w);
    world_run_until(w, w->clock.now + o->duration_ms * NS_PER_MS);
    if (!w->result.failed)
        demand_liveness(w);
    receiver_drill(w);
    addresses_drill(w);
    mirrors_drill(w);
    shares_drill(w);
    members_drill(w);
}

void cluster_world_run(const struct cluster_options *o, struct cluster_result *out)
{
    struct world *w;

    CHECK(randombytes_set_implementation(&simulated_random) == 0);
    CHECK(sodium_init() >= 0);
    w = world_new(o);
    give_birth(w);
    if (o->story != 0)
        story_run(w);
    else if (o->overload != 0)
        overload_drill(w);
    else if (o->takeover != 0)
        takeover_run(w);
    else if (o->year != 0)
        year_run(w);
    else
        run_faults(w);
    w->result.hash = w->trace.hash;
    w->result.events = w->clock.ran;
    w->result.simulated = w->clock.now;
    *out = w->result;
    world_free(w);
}

/* --- Minimising: first whole kinds of fault, then single acts, then size */

static bool still_fails(struct cluster_options *o, const struct cluster_options *candidate,
                        struct cluster_result *result)
{
    struct cluster_result r;

    cluster_world_run(candidate, &r);
    if (!r.failed)
        return false;
    *o = *candidate;
    *result = r;
    return true;
}

static bool lower_columns(struct cluster_options *o, struct cluster_result *result, unsigned *runs)
{
    bool better = false;

    for (size_t i = 0; i < ARRAY_LEN(cluster_columns) - 2 && *runs > 0; i++) {
        struct cluster_options candidate = *o;
        uint64_t *value = sim_column_in(&candidate, &cluster_columns[i]);

        if (cluster_columns[i].offset >= offsetof(struct cluster_options, partition))
            *value = 0;
        else if (strcmp(cluster_columns[i].name, "loss") == 0 ||
                 strcmp(cluster_columns[i].name, "repeat") == 0)
            *value = 0;
        else if (strcmp(cluster_columns[i].name, "duration_ms") == 0)
            *value = *value * 3 / 4;
        else if (strcmp(cluster_columns[i].name, "services") == 0 && *value > 1)
            *value -= 1;
        if (*value == *sim_column_in(o, &cluster_columns[i]))
            continue;
        --*runs;
        better = still_fails(o, &candidate, result) || better;
    }
    return better;
}

void cluster_minimise(struct cluster_options *o, struct cluster_result *result, unsigned runs)
{
    bool better = true;

    while (better && runs > 0) {
        better = lower_columns(o, result, &runs);
        for (uint64_t act = 0; act < MIN(result->acts, UINT64_C(64)) && runs > 0; act++) {
            struct cluster_options candidate = *o;

            candidate.skip |= UINT64_C(1) << act;
            if (candidate.skip == o->skip)
                continue;
            runs--;
            better = still_fails(o, &candidate, result) || better;
        }
    }
}
