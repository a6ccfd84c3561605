/* chaos/sim/cluster/mix.c - Users who mix all kinds of change: one has a service with a secret, one a
 * job, one a stack. The rules are in change_rules.c.
 *
 * They mostly wait for an outcome before they ask again. Once all is healed they always do, and then
 * only repair what they have broken: a change without an outcome keeps the cluster unsettled. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/unconst.h"
#include "chaos/sim/cluster/sim.h"
#include "node/manager/orchestrator/canary.h"
#include "node/manager/orchestrator/outcome.h"
#include "node/manager/stacks/stacks.h"

#define JOB       "job"
#define SECRET_OF "key"
#define NO_NODE   "node.hostname==none"
#define TOO_MUCH  (INT64_C(512) << 30) /* memory */
#define IMPATIENT 0.25                 /* chance of a request during a change */
#define BAD       0.3                  /* chance of a change that cannot work */

/* The value of the column `mix` whose users make more mistakes, and keep the default update settings. */
#define MIX_CLUMSY 2

enum role { OF_SERVICE, OF_JOB, OF_STACK, ROLES };

struct mixer {
    struct world *world;
    enum role role;
    struct prng prng;
    struct daemon *at;
    enum update_order order;
    enum failure_action on_failure;
    bool is_global, is_scheduled; /* its job */
    unsigned serial;              /* of images */
    enum tally asked;
};

struct mix {
    struct mixer users[ROLES];
};

/* --- Specs. They borrow from their parts. */

struct parts {
    char image[16], secret_id[ID_LEN + 1], *constraint;
    uint64_t replicas;
    int64_t monitor, deadline, restart_delay;
    struct str_map_item labels[2];
    struct replicated replicated;
    struct replicated_job job;
    struct global global;
    struct task_container container;
    struct restart_policy restart;
    struct update_config update;
    struct placement placement;
    struct resources reservations;
    struct resource_requirements resources;
    struct network_target network;
    struct file_target file;
    struct secret_ref secret;
    struct port port;
    struct endpoint_spec endpoint;
    struct spread zones;
    struct placement_preference preference;
    struct service_spec spec;
};

static bool draws(struct mixer *u, double chance)
{
    return !u->world->healing && prng_chance(&u->prng, chance);
}

static void add_label(struct parts *p, const char *key, const char *value)
{
    CHECK(p->spec.labels.count < ARRAY_LEN(p->labels));
    p->labels[p->spec.labels.count++] = (struct str_map_item){ unconst(key), unconst(value) };
}

bool mix_fits_nowhere(const struct task_spec *spec)
{
    return (spec->placement != NULL && spec->placement->constraints.count > 0 &&
            strcmp(spec->placement->constraints.items[0], NO_NODE) == 0) ||
           (spec->resources != NULL && spec->resources->reservations != NULL &&
            spec->resources->reservations->memory_bytes == TOO_MUCH);
}

/* A spec that cannot work crashes, suits no node, or reserves too much. */
static void begin_spec(struct mixer *u, struct parts *p, const char *name, double bad_chance)
{
    const bool is_clumsy = u->world->options.mix == MIX_CLUMSY;
    bool is_bad = draws(u, is_clumsy ? 2 * bad_chance : bad_chance);
    bool crashes = is_bad && draws(u, is_clumsy ? 0.4 : 0.7);

    *p = (struct parts){ .monitor = (int64_t)NS_PER_S,
                         .deadline = 6 * (int64_t)NS_PER_S,
                         .restart_delay = 400 * (int64_t)NS_PER_MS,
                         .constraint = unconst(NO_NODE),
                         .reservations.memory_bytes = TOO_MUCH };
    (void)snprintf(p->image, sizeof(p->image), "%s:%u", crashes ? "bad" : "web", u->serial);
    p->container.image = p->image;
    p->restart = (struct restart_policy){ .condition = RESTART_ANY, .delay = &p->restart_delay };
    p->update = (struct update_config){ .parallelism = 2,
                                        .failure_action = u->on_failure,
                                        .monitor = &p->monitor,
                                        .order = u->order,
                                        .progress_deadline = &p->deadline };
    p->placement.constraints = (struct str_list){ &p->constraint, 1 };
    p->spec = (struct service_spec){
        .name = unconst(name),
        .labels.items = p->labels,
        .task = { .container = &p->container, .restart = &p->restart },
    };
    p->resources.reservations = &p->reservations;
    if (is_bad && !crashes && u->serial % 2 == 0)
        p->spec.task.placement = &p->placement;
    else if (is_bad && !crashes)
        p->spec.task.resources = &p->resources;
}

static void make_replicated(struct parts *p, uint64_t replicas)
{
    p->replicas = replicas;
    p->replicated.replicas = &p->replicas;
    p->spec.mode.replicated = &p->replicated;
    p->spec.update = p->spec.rollback = &p->update;
}

/* A job has no progress deadline of its own, and no run lasts for the default one. */
static void make_job(struct parts *p, uint64_t completions)
{
    p->replicas = completions;
    p->job = (struct replicated_job){ &p->replicas, &p->replicas };
    p->spec.mode.replicated_job = &p->job;
    p->spec.task.placement = NULL;
    p->spec.task.resources = NULL;
    p->restart.condition = RESTART_NONE;
}

/* What users tune from one version to the next. A bad version may also exit with 0. */
static void vary(struct mixer *u, struct parts *p)
{
    p->port = (struct port){ .published_port = MIX_PORT, .target_port = draws(u, 0.3) ? 8000 : 80 };
    p->endpoint.ports = (struct port_list){ &p->port, 1 };
    p->spec.endpoint = &p->endpoint;
    p->update.parallelism = draws(u, 0.3) ? 1 : 2;
    p->update.max_failure_ratio = draws(u, 0.3) ? 0.4 : 0;
    p->update.delay = draws(u, 0.2) ? 500 * (int64_t)NS_PER_MS : 0;
    p->restart_delay *= draws(u, 0.2) ? 2 : 1;
    p->restart.condition = draws(u, 0.4) ? RESTART_ON_FAILURE : RESTART_ANY;
    if (p->image[0] == 'b' && draws(u, 0.5))
        (void)snprintf(p->image, sizeof(p->image), IMAGE_THAT_QUITS ":%u", u->serial);
    if (!mix_fits_nowhere(&p->spec.task) && draws(u, 0.4)) {
        p->zones.descriptor = unconst("node.labels.zone");
        p->preference.spread = &p->zones;
        p->placement = (struct placement){ .preferences = { &p->preference, 1 } };
        p->spec.task.placement = &p->placement;
    }
}

/* --- Looking */

static const struct service *named(const struct store *s, const char *name)
{
    return object_service(store_find_name(s, OBJECT_SERVICE, name));
}

static bool is_bad_secret(const struct secret *secret)
{
    return secret == NULL || slice_equal(bytes_slice(&secret->spec.data), slice_of_str("bad"));
}

static bool needs_repair(const struct store *store, const struct service *s)
{
    const struct task_container *c = s->spec.task.container;
    enum update_state state = s->update_status == NULL ? UPDATE_NONE : s->update_status->state;
    struct id id;

    if (c->secrets.count > 0 && id_parse(slice_of_str(c->secrets.items[0].secret_id), &id) == 0 &&
        is_bad_secret(store_secret(store, &id)))
        return true;
    if (s->spec.task.restart->condition != RESTART_ANY) /* a task may have ended for good */
        return true;
    return strncmp(c->image, "bad", 3) == 0 || canary_is_active(s) || state == UPDATE_PAUSED ||
           state == UPDATE_ROLLBACK_PAUSED || mix_fits_nowhere(&s->spec.task);
}

static bool stack_needs_repair(const struct store *store)
{
    for (size_t i = 0; i < MIX_STACK_SERVICES; i++) {
        const struct service *s = named(store, mix_stack_services[i]);

        if (s != NULL && !service_is_job(&s->spec) && needs_repair(store, s))
            return true;
    }
    return false;
}

static enum outcome_state outcome_of(const struct admit *a, const struct service *s)
{
    struct change_outcome v;

    CHECK(outcome_read(a->store, a->wall, s, 0, &v) == 0);
    return v.state;
}

const char *mix_unsettled(const struct store *store)
{
    const struct service *s = named(store, MIX_SERVICE);

    return (s != NULL && needs_repair(store, s)) || stack_needs_repair(store)
               ? "a user cannot repair its service"
               : NULL;
}

/* --- Asking. Each returns what it has asked for, or TALLIES. */

/* For requests that have to be admitted, except canaries on top of an unfinished change of ports. */
static enum tally must(struct mixer *u, const struct admit *a, int rc, enum tally what)
{
    if (rc < 0 && strstr(a->err->text, "canaries cannot have other ports") == NULL)
        world_fail(u->world, "a user is refused (%s): %s", tally_names[what], a->err->text);
    return rc < 0 ? TALLIES : what;
}

static int put(struct admit *a, const struct service *s, const struct service_spec *spec)
{
    struct id id;

    return s == NULL ? admit_service_create(a, spec, &id)
                     : admit_service_update(a, &s->id, s->version.index, spec);
}

static enum tally update(struct mixer *u, struct admit *a, const struct service *s,
                         const struct secret *secret)
{
    bool has_canary = s != NULL && draws(u, 0.4), is_bad;
    struct parts p;

    begin_spec(u, &p, MIX_SERVICE, s == NULL ? BAD / 3 : BAD);
    make_replicated(&p, s == NULL ? prng_range(&u->prng, 2, 3) : service_replicas(&s->spec));
    is_bad = p.image[0] == 'b' || mix_fits_nowhere(&p.spec.task);
    vary(u, &p);
    (void)snprintf(p.secret_id, sizeof(p.secret_id), "%s", secret->id.text);
    p.file.name = unconst(SECRET_OF);
    p.secret = (struct secret_ref){ &p.file, p.secret_id, p.file.name };
    p.container.secrets = (struct secret_ref_list){ &p.secret, 1 };
    p.network.target = unconst("net");
    p.spec.task.networks = (struct network_target_list){ &p.network, 1 };
    if (has_canary) /* they must have the ports of the old tasks */
        p.spec.endpoint = s->spec.endpoint;
    if (has_canary)
        add_label(&p, LABEL_CANARY, "1");
    if (has_canary && draws(u, 0.4))
        add_label(&p, LABEL_CANARY_CHECK, draws(u, BAD) ? "false" : "true");
    return must(u, a, put(a, s, &p.spec),
                has_canary ? TALLY_CANARIES
                : is_bad   ? TALLY_BAD_UPDATES
                           : TALLY_UPDATES);
}

static enum tally scale(struct mixer *u, struct admit *a, const struct service *s)
{
    uint64_t replicas = prng_range(&u->prng, 1, 4);
    struct service_spec spec = s->spec; /* borrows */

    spec.mode.replicated = &(struct replicated){ &replicas };
    return must(u, a, put(a, s, &spec), TALLY_SCALINGS);
}

static enum tally change_port(struct mixer *u, struct admit *a, const struct service *s)
{
    struct port port = s->spec.endpoint->ports.items[0];
    struct service_spec spec = s->spec; /* borrows */

    port.target_port++;
    spec.endpoint = &(struct endpoint_spec){ .ports = { &port, 1 } };
    return must(u, a, put(a, s, &spec), TALLY_PORTS);
}

static enum tally change_zone(struct mixer *u, struct admit *a)
{
    const struct computer *c = &u->world->computers[prng_below(&u->prng, u->world->computer_count)];
    const struct node *n = c->is_outside ? NULL : store_node(a->store, &c->cert.node);
    struct str_map_item zone = { unconst("zone"), unconst(draws(u, 0.5) ? "east" : "west") };
    struct node_spec spec;

    if (n == NULL)
        return TALLIES;
    spec = n->spec; /* borrows */
    spec.labels = (struct str_map){ .items = &zone, .count = 1 };
    return must(u, a, admit_node_update(a, &n->id, n->version.index, &spec), TALLY_ZONES);
}

static enum tally rotate(struct mixer *u, struct admit *a, const struct secret *secret)
{
    struct rotated result;
    int rc = admit_data_rotate(a, OBJECT_SECRET, &secret->id,
                               slice_of_str(draws(u, BAD) ? "bad" : "good"), &result);

    fields_deinit(&rotated_type, &result);
    return must(u, a, rc, TALLY_ROTATIONS);
}

/* It may be refused: the spec or its secret can be gone. */
static enum tally roll_back(struct mixer *u, struct admit *a, const struct service *s)
{
    int rc = draws(u, 0.7) ? admit_service_rollback(a, &s->id, s->version.index)
                           : admit_service_restore(a, &s->id, s->version.index,
                                                   prng_range(&u->prng, 1, s->spec_version));

    return rc < 0 ? TALLIES : TALLY_ROLLBACKS;
}

static enum tally create_secret(struct mixer *u, struct admit *a)
{
    struct secret_spec spec = { .name = unconst(SECRET_OF),
                                .data = { .ptr = unconst("good"), .len = 4 } };
    struct id id;

    return must(u, a, admit_data_create(a, OBJECT_SECRET, &spec, &id), TALLY_SECRETS);
}

static enum tally change_service(struct mixer *u, struct admit *a)
{
    const struct secret *secret =
        object_secret(store_find_name(a->store, OBJECT_SECRET, SECRET_OF));
    const struct service *s = named(a->store, MIX_SERVICE);
    enum outcome_state outcome;

    if (secret == NULL || s == NULL)
        return u->world->healing ? TALLIES
               : secret == NULL  ? create_secret(u, a)
                                 : update(u, a, NULL, secret);
    if (draws(u, 0.1))
        return change_zone(u, a);
    outcome = outcome_of(a, s);
    if ((outcome == OUTCOME_IN_PROGRESS && !draws(u, IMPATIENT)) ||
        (u->world->healing && !needs_repair(a->store, s)))
        return TALLIES;
    if (outcome == OUTCOME_AWAITING_PROMOTION && !draws(u, 0.5))
        return must(u, a, admit_service_promote(a, &s->id, s->version.index), TALLY_PROMOTIONS);
    if (u->world->healing ? is_bad_secret(secret) : draws(u, 0.2))
        return rotate(u, a, secret);
    if (draws(u, 0.25))
        return roll_back(u, a, s);
    if (canary_count(&s->spec) == 0 && draws(u, 0.15))
        return change_port(u, a, s);
    return draws(u, 0.3) ? scale(u, a, s) : update(u, a, s, secret);
}

static enum tally change_job(struct mixer *u, struct admit *a)
{
    const struct service *s = named(a->store, JOB);
    struct parts p;

    if (u->world->healing ||
        (s != NULL && (u->is_scheduled || outcome_of(a, s) == OUTCOME_IN_PROGRESS) &&
         !draws(u, IMPATIENT / 2)))
        return TALLIES;
    begin_spec(u, &p, JOB, BAD);
    make_job(&p, prng_range(&u->prng, 1, 2));
    if (u->is_global)
        p.spec.mode = (struct service_mode){ .global_job = &p.global };
    if (u->is_scheduled)
        add_label(&p, LABEL_SCHEDULE, "@every 10s");
    return must(u, a, put(a, s, &p.spec), TALLY_JOBS);
}

const char *const mix_stack_services[MIX_STACK_SERVICES] = { "k_db", "k_migrate", "k_web" };

/* Each service comes after the one before, and some keep their spec. The token tells the rules what was
 * asked for. */
static enum tally deploy(struct mixer *u, struct admit *a)
{
    const struct stack *st = stack_named(a->store, MIX_STACK);
    struct parts parts[MIX_STACK_SERVICES];
    struct stack_service services[MIX_STACK_SERVICES];
    char token[64];
    struct stack_request r = { .services = { services, MIX_STACK_SERVICES },
                               .settings.timeout = 8 * (int64_t)NS_PER_S,
                               .sequence = st == NULL ? 0 : st->sequence,
                               .token = token };
    uint64_t revision;

    if ((st != NULL && stack_is_deploying(st) && !draws(u, IMPATIENT / 2)) ||
        (u->world->healing && !stack_needs_repair(a->store)))
        return TALLIES;
    for (size_t i = 0; i < MIX_STACK_SERVICES; i++) {
        const struct service *live = named(a->store, mix_stack_services[i]);
        struct parts *p = &parts[i];

        begin_spec(u, p, mix_stack_services[i], BAD / 2);
        if (live != NULL && draws(u, 0.3))
            (void)snprintf(p->image, sizeof(p->image), "%s", live->spec.task.container->image);
        if (i == 1)
            make_job(p, 1);
        else
            make_replicated(p, 1 + i / 2);
        add_label(p, STACK_LABEL, MIX_STACK);
        services[i] = (struct stack_service){ .name = p->spec.name, .spec = &p->spec };
        if (i > 0)
            services[i].after = (struct str_list){ &services[i - 1].name, 1 };
    }
    (void)snprintf(token, sizeof(token), "%s %s %s #%u", parts[0].image, parts[1].image,
                   parts[2].image, u->serial);
    return must(u, a, admit_stack_deploy(a, MIX_STACK, &r, &revision), TALLY_DEPLOYS);
}

/* --- Life */

static void think(struct mixer *u);

static void on_proposed(void *owner, int err, UNUSED const struct errmsg *why)
{
    struct mixer *u = owner;

    u->world->result.tallies[u->asked] += err == 0;
    think(u);
}

static void on_read(void *owner, int err, UNUSED const struct errmsg *why)
{
    static enum tally (*const ask[ROLES])(struct mixer *, struct admit *) = { change_service,
                                                                              change_job, deploy };
    struct mixer *u = owner;
    struct transaction t = { 0 };
    struct errmsg refusal = { "" };
    struct admit a;

    if (err < 0 || u->world->over || u->at->loop.dead || u->at->stopping ||
        manager_of(u->at) == NULL) {
        think(u);
        return;
    }
    manager_admit(manager_of(u->at), &a, &t, &refusal);
    u->serial++;
    u->asked = ask[u->role](u, &a);
    if (u->asked == TALLIES) {
        fields_deinit(&transaction_type, &t);
        think(u);
        return;
    }
    sim_trace_line(&u->world->trace, u->world->clock.now, "user asks %u: %s",
                   u->at->computer->index, tally_names[u->asked]);
    manager_propose(manager_of(u->at), &t, on_proposed, u);
}

static void on_thought(void *ctx, UNUSED uint64_t arg)
{
    struct mixer *u = ctx;
    struct sim_loop *before;

    if (u->world->over)
        return;
    u->at = any_manager(u->world, &u->prng);
    if (u->at == NULL) {
        think(u);
        return;
    }
    before = loop_enter(&u->at->loop);
    manager_read(manager_of(u->at), on_read, u);
    loop_leave(before);
    loop_poke(&u->at->loop);
}

static void think(struct mixer *u)
{
    uint64_t mean = u->world->healing ? 1000 : MAX(u->world->options.think_ms, UINT64_C(500));

    if (!u->world->over)
        sim_clock_after(&u->world->clock, prng_range(&u->prng, 1, 2 * mean) * NS_PER_MS, on_thought,
                        u, 0);
}

void mix_begin(struct world *w)
{
    struct prng root = prng_fork(&w->workload, "mix");

    if (w->options.mix == 0)
        return;
    w->mix = calloc(1, sizeof(*w->mix));
    CHECK(w->mix != NULL);
    for (unsigned i = 0; i < ROLES; i++) {
        struct mixer *u = &w->mix->users[i];

        *u = (struct mixer){ .world = w, .role = (enum role)i, .prng = prng_fork_u64(&root, i) };
        u->order = draws(u, 0.7) ? ORDER_START_FIRST : ORDER_STOP_FIRST;
        u->on_failure = (enum failure_action)prng_below(&u->prng, 3);
        if (w->options.mix == MIX_CLUMSY) {
            u->order = ORDER_STOP_FIRST;
            u->on_failure = FAILURE_PAUSE;
        }
        u->is_global = draws(u, 0.3);
        u->is_scheduled = draws(u, 0.4);
        think(u);
    }
}

void mix_deinit(struct world *w)
{
    free(w->mix);
}
