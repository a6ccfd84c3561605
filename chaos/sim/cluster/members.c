/* chaos/sim/cluster/members.c - Drills a service of three members. Updates, drains, moves, reboots and upgrades overlap at
 * random, also while a machine is off. budget.c judges each stop. Afterwards all members must run the last spec,
 * each on a machine of its own. */
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/unconst.h"
#include "base/version.h"
#include "chaos/sim/cluster/sim.h"
#include "node/manager/maintenance/coordinator.h"
#include "node/manager/maintenance/request.h"

#define SERVICE  "db"
#define ACTS     14
#define TICK_NS  (250 * NS_PER_MS)
#define LIMIT_NS (400 * NS_PER_S)

enum { MEMBERS = 3, WITH_VOLUMES = 1 };

struct drill {
    struct world *w;
    struct prng prng;
    char image[16];
    unsigned versions;
    struct computer *target;
    struct coordinator coordinator;
    bool is_rebooting[COMPUTERS_MAX];
};

void members_narrow(struct cluster_options *o)
{
    if (o->members == 0)
        return;
    drill_narrow(o);
    o->managers = 3;
    o->computers = 4 + o->seed % 2;
    o->services = 0;
    o->duration_ms = 1000;
}

/* --- Requests */

static int admit_spec(struct admit *a, const void *ctx)
{
    const struct drill *d = ctx;
    const bool has_volumes = d->w->options.members == WITH_VOLUMES;
    const struct service *s = object_service(store_find_name(a->store, OBJECT_SERVICE, SERVICE));
    struct mount mount = { .type = MOUNT_VOLUME,
                           .source = (char[]){ "v{{.Task.Slot}}" },
                           .target = (char[]){ "/data" } };
    struct str_map_item label = { (char[]){ LABEL_SELF_REPLICATING }, (char[]){ "true" } };
    char image[sizeof(d->image)];
    struct task_container container = { .image = image, .mounts = { &mount, has_volumes } };
    struct update_config update = { .parallelism = d->w->options.seed % 3,
                                    .failure_action = FAILURE_ROLLBACK,
                                    .monitor = &(int64_t){ 2 * NS_PER_S },
                                    .progress_deadline = &(int64_t){ 40 * NS_PER_S } };
    const struct service_spec spec = {
        .name = (char[]){ SERVICE },
        .labels = { &label, !has_volumes },
        .update = &update,
        .rollback = &update,
        .task.container = &container,
        .mode.replicated = &(struct replicated){ .replicas = &(uint64_t){ MEMBERS } },
    };

    (void)snprintf(image, sizeof(image), "%s", d->image);
    return s == NULL ? admit_service_create(a, &spec, &(struct id){})
                     : admit_service_update(a, &s->id, s->version.index, &spec);
}

static int admit_drain_or_return(struct admit *a, const void *ctx)
{
    const struct node *n = store_node(a->store, &((const struct drill *)ctx)->target->cert.node);
    struct node_spec spec = n->spec; /* borrows */

    spec.availability =
        spec.availability == AVAILABILITY_DRAIN ? AVAILABILITY_ACTIVE : AVAILABILITY_DRAIN;
    return admit_node_update(a, &n->id, n->version.index, &spec);
}

static int admit_move(struct admit *a, const void *ctx)
{
    const struct drill *d = ctx;

    return admit_volume_copy(a, REQUEST_MOVE,
                             (char[]){ 'v', (char)('1' + d->versions % MEMBERS), '\0' },
                             d->target->cert.node.text, 0, &(struct id){});
}

static int admit_reboot(struct admit *a, const void *ctx)
{
    const struct drill *d = ctx;
    const struct maintenance_request r = { .action = MAINTENANCE_REBOOT,
                                           .nodes = { &(char *){ d->target->cert.node.text }, 1 } };

    return admit_maintenance(a, &r, &d->target->cert.node, &(struct id){});
}

/* The nodes claim an earlier version until they are asked to install this one. */
static int admit_upgrade(struct admit *a, const void *ctx)
{
    char name[64], digest[80];
    const struct maintenance_request r = {
        .action = MAINTENANCE_UPGRADE, .files = { &(struct maintenance_file){ name, digest }, 1 }
    };

    (void)snprintf(name, sizeof(name), "shoal_%s~debian12_amd64.deb", shoal_version);
    (void)snprintf(digest, sizeof(digest), "sha256:%064d", 0);
    return admit_maintenance(a, &r, &((const struct drill *)ctx)->target->cert.node,
                             &(struct id){});
}

static void set_image(struct drill *d, const char *name)
{
    (void)snprintf(d->image, sizeof(d->image), "%s:%u", name, ++d->versions);
}

/* --- The leader's part of a reboot or an upgrade, which the daemon's driver does outside the simulated code */

static bool is_reachable(void *ctx, const struct id *manager)
{
    return computer_by_id(((struct drill *)ctx)->w, manager)->daemon != NULL;
}

static void obey(void *ctx, const struct id *node, const struct maintenance_command *command)
{
    struct drill *d = ctx;
    struct computer *c = computer_by_id(d->w, node);
    struct maintenance_answer answer = {
        .run = command->run, .verb = command->verb, .outcome = COMMAND_DONE, .applied = UINT64_MAX
    };
    char boot[16];

    if (c->daemon == NULL || c->daemon->stopping)
        return;
    (void)snprintf(boot, sizeof(boot), "%u", c->lives);
    if (command->verb == COMMAND_REBOOT && strcmp(boot, command->boot_id) == 0) {
        d->is_rebooting[c->index] = true;
        return;
    }
    CHECK(str_set(&answer.boot_id, boot) == 0);
    CHECK(str_set(&answer.version, command->verb == COMMAND_INSTALL ? shoal_version : "0.0.1") ==
          0);
    CHECK(str_set(&answer.machine, "system=debian12\narch=x86_64\ninstalled=deb\n") == 0);
    coordinator_heard(&d->coordinator, node, &answer, d->w->clock.now);
    fields_deinit(&maintenance_answer_type, &answer);
}

static void keep_leading(UNUSED void *ctx)
{
}

static int admit_round(struct admit *a, const void *ctx)
{
    struct drill *d = unconst(ctx);

    return coordinator_pass(&d->coordinator,
                            &(struct coordinator_host){ .now = d->w->clock.now,
                                                        .voters = 3,
                                                        .ctx = d,
                                                        .is_reachable = is_reachable,
                                                        .send = obey,
                                                        .hand_over = keep_leading },
                            a);
}

static bool has_maintenance(struct drill *d)
{
    return leading_store(d->w) != NULL && maintenance_in_progress(leading_store(d->w)) != NULL;
}

static void pass_time(struct drill *d, mono_ns time)
{
    for (const mono_ns end = d->w->clock.now + time; d->w->clock.now < end && !d->w->result.failed;
         drill_wait(d->w, TICK_NS)) {
        if (has_maintenance(d))
            (void)drill_try(d->w, admit_round, d, &(struct errmsg){});
        for (unsigned i = 0; i < d->w->computer_count; i++) {
            if (d->is_rebooting[i] && d->w->computers[i].daemon != NULL)
                daemon_shut_down(&d->w->computers[i]);
            d->is_rebooting[i] = false;
        }
    }
}

/* --- The drill */

static void act(struct drill *d)
{
    static int (*const requests[])(struct admit * a, const void *ctx) = {
        admit_spec, admit_drain_or_return, admit_drain_or_return,
        admit_move, admit_reboot,          admit_upgrade,
    };
    struct world *w = d->w;
    const size_t choice = prng_below(&d->prng, ARRAY_LEN(requests) + 1);

    d->target = &w->computers[prng_below(&d->prng, w->computer_count)];
    set_image(d, prng_chance(&d->prng, 0.3) ? "bad" : "db");
    sim_trace_line(&w->trace, w->clock.now, "drill: act %zu on %u", choice, d->target->index);
    if (choice < ARRAY_LEN(requests)) {
        (void)drill_try(w, requests[choice], d, &(struct errmsg){}); /* many are refused */
    } else if (d->target->powered) {
        power_off(d->target, DISK_MEM_LOSE);
        sim_clock_after(&w->clock, prng_range(&d->prng, 10, 50) * NS_PER_S, adversary_on_restart,
                        d->target, 0);
    }
}

static const char *is_not_spread(struct world *w)
{
    const struct store *s = leading_store(w);
    const char *unsettled = check_unsettled(w);
    struct store_iter it, others;

    if (unsettled != NULL)
        return unsettled;
    STORE_EACH (&it, s, OBJECT_TASK, struct task, t)
        STORE_EACH_OF_NODE (&others, s, &t->node_id, other)
            if (other != t && task_is_live(t) && task_is_live(other))
                return "two members share a machine";
    return NULL;
}

static int admit_activation(struct admit *a, UNUSED const void *ctx)
{
    struct store_iter it;
    int rc = 0;

    STORE_EACH (&it, a->store, OBJECT_NODE, struct node, n) {
        struct node_spec spec = n->spec; /* borrows */

        spec.availability = AVAILABILITY_ACTIVE;
        if (rc == 0 && n->spec.availability != AVAILABILITY_ACTIVE)
            rc = admit_node_update(a, &n->id, n->version.index, &spec);
    }
    return rc;
}

void members_drill(struct world *w)
{
    struct drill d = { .w = w, .prng = prng_fork(&w->workload, "members") };

    if (w->options.members == 0 || w->result.failed)
        return;
    drill_activate_all(w);
    set_image(&d, "db");
    drill_request(w, admit_spec, &d);
    world_await(w, is_not_spread, LIMIT_NS, "before the drill");
    (void)drill_begin_fault(&w->computers[0], "and the others may be switched off");
    for (unsigned i = 0; i < ACTS && !w->result.failed; i++) {
        act(&d);
        pass_time(&d, prng_chance(&d.prng, 0.4) ? 0 : prng_range(&d.prng, 1, 12) * NS_PER_S);
    }
    pass_time(&d, 60 * NS_PER_S); /* all machines return */
    (void)drill_try(w, admit_activation, &d, &(struct errmsg){});
    set_image(&d, "db");
    drill_request(w, admit_spec, &d);
    for (mono_ns waited = 0; has_maintenance(&d) && waited < LIMIT_NS; waited += NS_PER_S)
        pass_time(&d, NS_PER_S);
    if (has_maintenance(&d))
        world_fail(w, "a reboot or an upgrade does not end");
    (void)drill_try(w, admit_activation, &d, &(struct errmsg){});
    drill_request(w, admit_spec, &d); /* the reboot may have held the update until its deadline */
    w->calm_since = w->clock.now;
    world_await(w, is_not_spread, LIMIT_NS, "after the drill");
    coordinator_deinit(&d.coordinator);
}
