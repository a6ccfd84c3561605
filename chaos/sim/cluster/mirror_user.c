/* chaos/sim/cluster/mirror_user.c - A user with one service on a mirrored volume, who moves the volume
 * and restores it from a backup, but never accepts a loss of data. The rules, beside those of mirror_rules.c:
 *   - The volume stays mirrored.
 *   - When the holder alone is lost and the mirror is in sync, the task runs on the mirror's computer
 *     within FAILOVER_NS. By then the former holder's task stands still.
 *   - A holder that is cut off while nobody can replace it serves again afterwards. */
#include "base/check.h"
#include "base/unconst.h"
#include "chaos/sim/cluster/mirrors.h"
#include "node/manager/storage/survival/survival.h"

#define STEP_NS         (25 * NS_PER_MS)
#define FAILOVER_NS     (10 * NS_PER_S)
#define PROTECT_NS      (30 * NS_PER_S)
#define DRILLS_PER_SEED 4
#define SECRET_NAME     "password"

void mirrors_narrow(struct cluster_options *o)
{
    if (o->mirrors == 0)
        return;
    drill_narrow(o);
    o->services = 0;
    o->power = MAX(o->power, UINT64_C(2));
    o->duration_ms = o->mirrors >= 2 ? o->duration_ms / 8 : o->duration_ms * 2;
    o->fault_gap_ms *= 3;
}

const struct volume *mirror_claim(struct world *w)
{
    const struct store *s = leading_store(w);

    return s == NULL ? NULL : object_volume(store_find_name(s, OBJECT_VOLUME, MIRRORED_VOLUME));
}

/* --- The rules */

static void on_step(void *world, UNUSED uint64_t arg)
{
    struct world *w = world;
    const struct volume *v = w->over ? NULL : mirror_claim(w);

    if (w->over)
        return;
    if (v != NULL && v->mirror != NULL && !volume_is_mirrored(v))
        world_fail(w, "the volume is no longer mirrored: %s", str_or_empty(v->mirror->failure));
    sim_clock_after(&w->clock, STEP_NS, on_step, w, 0);
}

const char *mirror_unprotected(struct world *w)
{
    const struct volume *v = mirror_claim(w);

    if (!volume_mirror_works(v))
        return "the mirror cannot take over";
    if (v->move != NULL || v->backup.job != NULL)
        return "a move or restore of the volume does not end";
    return volume_is_written(computer_by_id(w, &v->node_id), MIRRORED_VOLUME)
               ? NULL
               : "no task runs on the holder";
}

/* --- Requests */

static int create_secret(struct admit *a, UNUSED const void *ctx)
{
    struct secret_spec spec = { .name = (char[]){ SECRET_NAME },
                                .data = { .ptr = unconst("word"), .len = 4 } };
    struct id id;

    return admit_data_create(a, OBJECT_SECRET, &spec, &id);
}

static int create_service(struct admit *a, const void *world)
{
    struct volume_options options = { 0 };
    struct mount mount = { .type = MOUNT_VOLUME,
                           .source = (char[]){ MIRRORED_VOLUME },
                           .target = (char[]){ "/data" },
                           .volume_options = &options };
    struct task_container container = { .image = (char[]){ "db:0" }, .mounts = { &mount, 1 } };
    struct restart_policy restart = { .condition = RESTART_ANY,
                                      .delay = &(int64_t){ 200 * (int64_t)NS_PER_MS } };
    struct service_spec spec = { .name = (char[]){ "db" },
                                 .update = &(struct update_config){ .parallelism = 1 },
                                 .task = { .container = &container, .restart = &restart },
                                 .mode.replicated =
                                     &(struct replicated){ .replicas = &(uint64_t){ 1 } } };
    struct id id;
    int rc;

    CHECK(str_map_set(&options.labels, LABEL_VOLUME_MIRROR, "64M") == 0);
    if (((const struct world *)world)->options.mirrors == 2) {
        CHECK(str_map_set(&spec.labels, LABEL_VOLUME_REWIND, "1h") == 0);
        CHECK(str_map_set(&spec.labels, STACK_LABEL, MIRRORED_STACK) == 0);
    }
    rc = admit_service_create(a, &spec, &id);
    str_map_clear(&spec.labels);
    fields_deinit(&volume_options_type, &options);
    return rc;
}

int mirror_request_restore(struct admit *a, const void *node)
{
    struct backup_settings settings = { .repository = (char[]){ "/backups" },
                                        .password = (char[]){ SECRET_NAME } };
    const struct volume *v =
        object_volume(store_find_name(a->store, OBJECT_VOLUME, MIRRORED_VOLUME));
    const struct id *on = node != NULL ? node : &v->node_id;
    struct id job;

    return admit_volume_backup(a, BACKUP_FETCHING, MIRRORED_VOLUME,
                               &(struct backup_request){ .settings = &settings,
                                                         .node = unconst(on->text),
                                                         .replaces = true },
                               &job);
}

static void on_proposed(UNUSED void *owner, UNUSED int err, UNUSED const struct errmsg *why)
{
}

static void move_or_restore(struct world *w, struct daemon *leader)
{
    struct prng *p = &w->mirrors->prng;
    const struct computer *target = &w->computers[prng_below(p, w->computer_count)];
    struct sim_loop *before = loop_enter(&leader->loop);
    bool moves = prng_chance(p, 0.5);
    struct transaction t = { 0 };
    struct errmsg refusal = { "" };
    struct admit a;
    struct id id;
    int rc;

    manager_admit(manager_of(leader), &a, &t, &refusal);
    rc = moves
             ? admit_volume_copy(&a, REQUEST_MOVE, MIRRORED_VOLUME, target->cert.node.text, 0, &id)
             : mirror_request_restore(&a, NULL);
    if (rc == 0)
        manager_propose(manager_of(leader), &t, on_proposed, w);
    w->result.tallies[TALLY_MOVE_REQUESTS] += moves && rc == 0;
    sim_trace_line(&w->trace, w->clock.now, "user: %s: %s", moves ? "move" : "restore",
                   str_or(refusal.text, "accepted"));
    fields_deinit(&transaction_type, &t);
    loop_leave(before);
    loop_poke(&leader->loop);
}

/* The adversary also aims at the two computers that have the volume. */
static void on_thought(void *world, UNUSED uint64_t arg)
{
    struct world *w = world;
    struct prng *p = &w->mirrors->prng;
    const struct volume *v = w->over ? NULL : mirror_claim(w);
    struct computer *victim;

    if (w->over || w->healing)
        return;
    sim_clock_after(&w->clock, prng_range(p, 1, 8000) * NS_PER_MS, on_thought, w, 0);
    if (!volume_is_mirrored(v) || leading_daemon(w)->stopping)
        return;
    victim = computer_by_id(w, prng_chance(p, 0.6) ? &v->node_id : &v->mirror->set.mirror.node_id);
    if (victim != NULL && prng_chance(p, 0.5))
        adversary_strike(victim, prng_range(p, 0, 4000) * NS_PER_MS);
    if (prng_chance(p, 0.5))
        move_or_restore(w, leading_daemon(w));
}

void mirrors_create_database(struct world *w)
{
    mirrors_open(w);
    on_step(w, 0);
    drill_request(w, create_secret, NULL);
    drill_request(w, create_service, w);
    world_await(w, mirror_unprotected, PROTECT_NS, "after the service was created");
}

void mirrors_begin(struct world *w)
{
    if (w->options.mirrors == 0)
        return;
    mirrors_create_database(w);
    sim_clock_after(&w->clock, NS_PER_S, on_thought, w, 0);
}

/* --- Drills */

static const char *has_not_failed_over(struct world *w)
{
    return volume_is_written(w->mirrors->mirror, MIRRORED_VOLUME) ? NULL
                                                                  : "no task runs on the mirror";
}

/* Fails unless `shoal survival` foretells that cost for the loss of the holder, which the drill then causes. */
static void expect_foretold(struct world *w, enum loss_cost cost)
{
    const struct store *s = leading_store(w);
    enum loss_cost foretold = COST_NOTHING;
    struct survival all = { 0 };

    if (s == NULL || w->result.failed)
        return;
    CHECK(survival_rehearse(s, store_the_cluster(s)->updated_at, SURVIVAL_OF_ALL, &all) == 0);
    for (size_t i = 0; i < all.stacks.count; i++) {
        const struct stack_loss_list *losses = &all.stacks.items[i].losses;

        for (size_t k = 0; k < losses->count; k++)
            if (id_equal(&losses->items[k].node_id, &w->mirrors->holder->cert.node))
                foretold = MAX(foretold, losses->items[k].cost);
    }
    fields_deinit(&survival_type, &all);
    if (foretold != cost)
        world_fail(w, "the loss of the holder is said to cost %s, and costs %s",
                   enum_text(&loss_cost_names, (int)foretold),
                   enum_text(&loss_cost_names, (int)cost));
}

static void lose_holder(struct world *w)
{
    expect_foretold(w, COST_SECONDS);
    if (w->options.seed % 4 < 2)
        drill_switch_off(w->mirrors->holder);
    else
        drill_cut_off(w->mirrors->holder);
    w->allows_no_overlap = true;
    world_await(w, has_not_failed_over, FAILOVER_NS, "when the holder is lost");
    drill_wait(w, FAILOVER_NS);
    w->allows_no_overlap = false;
    w->result.tallies[TALLY_FAILOVERS] += !w->result.failed;
}

static const char *holder_stands_still(struct world *w)
{
    LIST_EACH (link, &w->mirrors->holder->containers) {
        const struct sim_container *k = CONTAINER_OF(link, struct sim_container, link);

        if (k->spec.mounts.count > 0 && container_works(w->mirrors->holder, k))
            return NULL;
    }
    return "the holder's task stands still";
}

/* No part has a quorum. Then the holder reaches the computer of its mirror again. */
static void cut_all_links(struct world *w)
{
    const struct computer *holder = w->mirrors->holder, *mirror = w->mirrors->mirror;

    for (unsigned i = 0; i < w->computer_count; i++)
        drill_cut_off(&w->computers[i]);
    drill_wait(w, FAILOVER_NS);
    if (holder_stands_still(w) == NULL)
        world_fail(w, "a holder serves without its mirror and the managers");
    w->net.cut[holder->index][mirror->index] = w->net.cut[mirror->index][holder->index] = false;
    world_await(w, holder_stands_still, FAILOVER_NS, "when the holder has its mirror again");
    w->result.tallies[TALLY_THAWS] += !w->result.failed;
}

static const char *is_not_behind(struct world *w)
{
    const struct volume *v = mirror_claim(w);
    const struct sim_image *m =
        v == NULL ? NULL : image_find(w->mirrors->mirror, &v->mirror->set.mirror.id);

    return m != NULL && !lineage_includes(w, m->cache.content,
                                          mirrored_of(w, MIRRORED_VOLUME)->acknowledged)
               ? NULL
               : "the holder does not continue alone";
}

static void lose_holder_of_stale_mirror(struct world *w)
{
    drill_cut_off(w->mirrors->mirror);
    world_await(w, is_not_behind, FAILOVER_NS, "when the mirror is cut off");
    expect_foretold(w, COST_DATA);
    drill_switch_off(w->mirrors->holder);
    sim_net_heal(&w->net);
    drill_wait(w, 2 * FAILOVER_NS);
}

static const char *is_not_half_restored(struct world *w)
{
    const struct sim_image *m = image_mounted_on(w->mirrors->holder, MIRRORED_VOLUME);

    return m != NULL && m->flush == 0 && !blocks_are_complete(&m->cache) ? NULL
                                                                         : "it does not begin";
}

static void lose_holder_during_restore(struct world *w)
{
    drill_request(w, mirror_request_restore, NULL);
    world_await(w, is_not_half_restored, PROTECT_NS, "when a restore is requested");
    drill_switch_off(w->mirrors->holder);
    drill_wait(w, FAILOVER_NS);
}

static void run_drill(struct world *w, void (*drill)(struct world *w))
{
    const struct volume *v;

    drill_activate_all(w);
    world_await(w, mirror_unprotected, PROTECT_NS, "before a drill");
    drill_wait(w, 2 * NS_PER_S); /* a request would conflict with the last reports of the copies */
    v = mirror_claim(w);
    if (w->result.failed || v == NULL)
        return;
    w->mirrors->holder = computer_by_id(w, &v->node_id);
    w->mirrors->mirror = computer_by_id(w, &v->mirror->set.mirror.node_id);
    drill(w);
    drill_heal(w);
    world_await(w, mirror_unprotected, PROTECT_NS, "after a drill");
}

/* Each seed has one loss of the holder that must cause a failover, and one that must not. */
void mirrors_drill(struct world *w)
{
    if (w->options.mirrors == 0)
        return;
    if (w->options.mirrors >= 2) {
        for (unsigned i = 0; i < DRILLS_PER_SEED; i++)
            run_drill(w, w->options.mirrors == 2 ? exits_drill : moves_drill);
        return;
    }
    run_drill(w, lose_holder);
    run_drill(w, cut_all_links);
    run_drill(w,
              w->options.seed % 2 == 0 ? lose_holder_of_stale_mirror : lose_holder_during_restore);
}
