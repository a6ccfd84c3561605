/* chaos/sim/cluster/recovery.c - A user with one service and its volume, who makes standby copies, fails over,
 * adopts, prunes, loses disks and restores the cluster, in any order. last_copy.c has the rule.
 *
 * The user gives data up only by `volume rm`, by `standby --off`, by `standby` over a copy that is shown as
 * one of other data, and by pruning the volume itself on a computer that is in no cluster. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/sys/file.h"
#include "chaos/sim/cluster/sim.h"
#include "node/manager/claims/needs.h"
#include "node/manager/claims/recovery.h"
#include "node/manager/claims/stray.h"
#include "node/shared/backup/backup.h"

#define VOLUME  "v0"
#define SERVICE "s0"
#define NOTHING 1 /* to propose */

struct recovery {
    struct world *world;
    struct prng prng;
    struct buf backup; /* an encoded record; empty: none */
    uint64_t habits;   /* two bits for each act, by which this seed shifts its weight */
    bool is_restoring;

    /* Of the present act */
    struct computer *computer;
    struct admit admit;
    const struct volume *claim; /* may be NULL */
};

/* One manager, so that workers outlive the loss of all managers. */
void recovery_narrow(struct cluster_options *o)
{
    if (o->recovery == 0)
        return;
    o->services = o->volumes = o->mix = o->roles = o->joiners = o->cert_s = 0;
    o->managers = 1;
    o->computers = MIN(o->computers, UINT64_C(5));
    o->key_period_s = 3600;
    o->leave = MAX(o->leave, UINT64_C(1));
    o->duration_ms *= 3;
    o->fault_gap_ms *= 3;
    o->think_ms = o->think_ms / 6 + 50;
}

/* --- Requests to the manager */

static int set_replicas(struct recovery *r, uint64_t replicas)
{
    const struct object *s = store_find_name(r->admit.store, OBJECT_SERVICE, SERVICE);
    struct mount mount = { .type = MOUNT_VOLUME,
                           .source = (char[]){ VOLUME },
                           .target = (char[]){ "/data" } };
    struct task_container container = { .image = (char[]){ "web:0" }, .mounts = { &mount, 1 } };
    struct restart_policy restart = { .condition = RESTART_ANY,
                                      .delay = &(int64_t){ 200 * (int64_t)NS_PER_MS } };
    struct service_spec spec = { .update = &(struct update_config){ .parallelism = 1 },
                                 .name = (char[]){ SERVICE },
                                 .task = { .container = &container, .restart = &restart },
                                 .mode.replicated = &(struct replicated){ .replicas = &replicas } };
    struct id id;

    return s == NULL ? admit_service_create(&r->admit, &spec, &id)
                     : admit_service_update(&r->admit, &s->id, s->version.index, &spec);
}

static int scale(struct recovery *r)
{
    return set_replicas(r, prng_chance(&r->prng, 0.7));
}

static int request(struct recovery *r, enum copy_request what, const char *node)
{
    struct id move;

    return admit_volume_copy(&r->admit, what, VOLUME, node,
                             (int64_t)(prng_range(&r->prng, 1, 4) * NS_PER_S), &move);
}

static int move(struct recovery *r)
{
    return request(r, REQUEST_MOVE, r->computer->cert.node.text);
}

static void give_up_copy(struct world *w, const struct id *node, const struct id *id, bool for_good)
{
    const struct computer *c = computer_by_id(w, node);
    struct sim_copy *copy = c == NULL ? NULL : omap_get(&c->copies, id_slice(id));

    if (copy != NULL && for_good)
        copy->is_given_up = true;
    else if (copy != NULL && copy->staged == STAGED_COMPLETE)
        lineage_give_up(w, copy->content);
}

static int set_standby(struct recovery *r, const char *node)
{
    const struct volume_standby *s = r->claim == NULL ? NULL : r->claim->standby;
    int rc = request(r, REQUEST_STANDBY, node);

    if (rc == 0 && s != NULL && (node[0] == '\0' || s->copy.epoch != r->claim->epoch)) {
        give_up_copy(r->world, &s->copy.node_id, &s->copy.id, node[0] == '\0');
        give_up_copy(r->world, &s->former.node_id, &s->former.id, node[0] == '\0');
    }
    return rc;
}

static int standby(struct recovery *r)
{
    return set_standby(r, r->computer->cert.node.text);
}

static int standby_off(struct recovery *r)
{
    return set_standby(r, "");
}

static int fail_over(struct recovery *r)
{
    int rc = request(r, REQUEST_FAILOVER, "");

    r->world->result.tallies[TALLY_FAILOVERS] += rc == 0;
    return rc;
}

static struct path any_volume(struct recovery *r)
{
    const char *name = VOLUME;
    uint64_t count = 1;

    for (const struct omap_node *n = omap_first(&r->computer->kept); n != NULL; n = omap_next(n))
        if (prng_below(&r->prng, ++count) == 0)
            name = ((const struct sim_kept *)omap_value(n))->name;
    return path_of("%s", name);
}

static int adopt(struct recovery *r)
{
    struct id id;
    int rc =
        admit_volume_adopt(&r->admit, VOLUME, any_volume(r).text, r->computer->cert.node.text, &id);

    r->world->result.tallies[TALLY_ADOPTIONS] += rc == 0;
    return rc;
}

static int adopt_stray(struct recovery *r)
{
    const struct stray_copy c =
        stray_copy_awaited(r->admit.store, &(struct wanted_volume){ .name = VOLUME });
    struct node_spec spec;
    struct id id;

    if (c.node == NULL)
        return NOTHING;
    if (c.node->spec.availability == AVAILABILITY_ACTIVE)
        return admit_volume_adopt(&r->admit, VOLUME, c.name, c.node->id.text, &id);
    spec = c.node->spec; /* borrowed */
    spec.availability = AVAILABILITY_ACTIVE;
    return admit_node_update(&r->admit, &c.node->id, c.node->version.index, &spec);
}

static int unbind(struct recovery *r)
{
    const struct node *holder =
        r->claim == NULL ? NULL : store_node(r->admit.store, &r->claim->node_id);
    bool is_stuck = holder != NULL && holder->spec.availability != AVAILABILITY_ACTIVE &&
                    r->claim->move == NULL;

    if (r->claim == NULL &&
        r->world->healing) /* a task may wait for the decision on a stray copy */
        return adopt_stray(r);
    return is_stuck || (r->claim != NULL && volume_is_lost(r->admit.store, r->claim))
               ? admit_volume_unbind(&r->admit, VOLUME)
               : NOTHING;
}

static int remove_node(struct recovery *r)
{
    joins_tidy(r->world);
    return NOTHING;
}

/* --- Commands on a computer */

static bool is_up(const struct computer *c)
{
    return c->daemon != NULL && c->daemon->member != NULL && !c->daemon->stopping &&
           c->daemon->loop.paused_until <= c->world->clock.now;
}

static int delete_one(struct recovery *r, const char *name, enum deletion_cause cause)
{
    struct computer *c = r->computer, *manager = &r->world->computers[0];
    struct volume_needs needs = { 0 };
    struct deletion d = { .cause = cause, .volume = name };

    if (!is_up(c) || volume_is_mounted(c, name))
        return NOTHING;
    if (member_state(c->daemon->member) == MEMBER_NONE ||
        (!c->is_outside && computer_reaches(c, manager) && computer_reaches(manager, c) &&
         volume_needs_of_node(r->admit.store, &c->cert.node, &needs) == 0))
        d.needs = &needs;
    if (deletion_refusal(&d) == NULL) {
        struct sim_loop *before = loop_enter(&c->daemon->loop);
        uint64_t content = volume_take(c, name);

        loop_leave(before);
        if (cause == DELETION_NAMED || (c->is_outside && strcmp(name, VOLUME) == 0))
            lineage_give_up(r->world, content);
        check_deleted(c, name, content, r->world->clock.now);
    } else {
        r->world->result.tallies[TALLY_SPARED]++;
    }
    fields_deinit(&volume_needs_type, &needs);
    return NOTHING;
}

static int prune(struct recovery *r)
{
    return delete_one(r, any_volume(r).text, DELETION_PRUNED);
}

static int expire(struct recovery *r)
{
    const struct path name = any_volume(r);

    return strstr(name.text, ".moved-") == NULL ? NOTHING
                                                : delete_one(r, name.text, DELETION_EXPIRED);
}

static int remove_volume(struct recovery *r)
{
    return delete_one(r, any_volume(r).text, DELETION_NAMED);
}

/* --- Disasters. They end daemons, so they happen outside any loop. */

static void switch_off(struct computer *c)
{
    power_off(c, DISK_MEM_LOSE);
    adversary_restart(c);
}

static void on_disk_lost(void *computer, UNUSED uint64_t arg)
{
    struct computer *c = computer;

    if (c->world->over)
        return;
    switch_off(c);
    containers_deinit(c);
    lineage_lose_disk(c);
}

static int lose_disk(struct recovery *r)
{
    sim_clock_after(&r->world->clock, 0, on_disk_lost, r->computer, 0);
    return NOTHING;
}

static void on_holder_lost(void *computer, UNUSED uint64_t arg)
{
    struct computer *c = computer;

    if (!c->world->over)
        switch_off(c);
}

static int lose_holder(struct recovery *r)
{
    struct computer *c = r->claim == NULL ? NULL : computer_by_id(r->world, &r->claim->node_id);

    if (c != NULL)
        sim_clock_after(&r->world->clock, 0, on_holder_lost, c, 0);
    return NOTHING;
}

static int back_up(struct recovery *r)
{
    struct backup_draft draft;

    CHECK(member_draft_backup(r->world->computers[0].daemon->member, &draft, r->admit.err) == 0);
    buf_clear(&r->backup);
    CHECK(fields_encode(&backup_record_type, &draft.record, &r->backup, NULL) == 0);
    backup_draft_deinit(&draft);
    return NOTHING;
}

/* It keeps only its volumes and copies. */
static void reinstall(struct computer *c)
{
    switch_off(c);
    containers_deinit(c);
    files_remove(c, "");
    store_wipe(c);
    disk_mem_free(c->raft_disk);
    c->raft_disk = disk_mem_new(256 * MIB);
    CHECK(c->raft_disk != NULL);
    c->assignment.journal = NULL;
    c->is_outside = true;
    c->is_manager = false;
}

/* Nodes that the backup lacks have to join again. */
static void on_manager_lost(void *recovery, UNUSED uint64_t arg)
{
    struct recovery *r = recovery;
    struct world *w = r->world;
    struct backup b;

    if (w->over)
        return;
    CHECK(backup_decode_record(buf_slice(&r->backup), &b) == 0);
    reinstall(&w->computers[0]);
    for (struct computer *c = &w->computers[1]; c < w->computers + w->computer_count; c++) {
        if (!c->is_outside && store_node(b.store, &c->cert.node) != NULL)
            continue;
        reinstall(c);
        joins_begin(c, 8000);
    }
    joins_on_restore(w, b.store);
    backup_deinit(&b);
}

static int lose_manager(struct recovery *r)
{
    if (r->backup.len > 0)
        sim_clock_after(&r->world->clock, 0, on_manager_lost, r, 0);
    return NOTHING;
}

static void on_restored(void *recovery, int err, UNUSED const char *why)
{
    struct recovery *r = recovery;

    r->is_restoring = false;
    r->world->result.tallies[TALLY_RESTORES] += err == 0;
}

static void restore(struct recovery *r, struct computer *c)
{
    struct backup b;

    CHECK(backup_decode_record(buf_slice(&r->backup), &b) == 0);
    checks_deinit(r->world); /* the log is another one */
    checks_init(r->world);
    r->world->calm_since = MAX(r->world->calm_since, r->world->clock.now);
    r->is_restoring = true;
    member_restore(c->daemon->member, &b, c->address, on_restored, r);
    backup_deinit(&b);
}

/* --- One act after the other */

static const struct act {
    const char *name;
    int (*run)(struct recovery *r);
    unsigned weight;
} acts[] = {
    { "unbind", unbind, 3 }, /* the only one once all is healed */
    { "scale", scale, 6 },   /* the first one */
    { "move", move, 10 },
    { "standby", standby, 10 },
    { "standby off", standby_off, 1 },
    { "failover", fail_over, 15 },
    { "adopt", adopt, 4 },
    { "node rm", remove_node, 4 },
    { "prune", prune, 20 },
    { "a day passes", expire, 8 },
    { "volume rm", remove_volume, 2 },
    { "lose a disk", lose_disk, 1 },
    { "back up", back_up, 2 },
    { "the holder fails", lose_holder, 2 },
    { "lose the manager", lose_manager, 1 },
};

static const struct act *choose(struct recovery *r)
{
    const struct act *chosen = &acts[0];
    uint64_t total = 0;

    if (store_count(r->admit.store, OBJECT_SERVICE) == 0)
        return &acts[1];
    for (size_t i = 0; i < ARRAY_LEN(acts) && !r->world->healing; i++) {
        uint64_t weight = (uint64_t)acts[i].weight << (r->habits >> 2 * i & 3);

        total += weight;
        if (prng_below(&r->prng, total) < weight)
            chosen = &acts[i];
    }
    return chosen;
}

static void on_proposed(UNUSED void *owner, UNUSED int err, UNUSED const struct errmsg *why)
{
}

static void act(struct recovery *r, struct manager *m)
{
    struct world *w = r->world;
    struct transaction t = { 0 };
    struct errmsg refusal = { "" };
    const struct act *chosen;

    manager_admit(m, &r->admit, &t, &refusal);
    r->claim = object_volume(store_find_name(r->admit.store, OBJECT_VOLUME, VOLUME));
    r->computer = &w->computers[prng_below(&r->prng, w->computer_count)];
    chosen = choose(r);
    if (chosen->run(r) == 0)
        manager_propose(m, &t, on_proposed, r);
    sim_trace_line(&w->trace, w->clock.now, "user: %s, at %u%s%s", chosen->name, r->computer->index,
                   refusal.text[0] == '\0' ? "" : ": ", refusal.text);
    fields_deinit(&transaction_type, &t);
    r->admit = (struct admit){ 0 };
}

static void on_thought(void *recovery, UNUSED uint64_t arg)
{
    struct recovery *r = recovery;
    struct world *w = r->world;
    struct computer *c = &w->computers[0];
    struct sim_loop *before;

    if (w->over)
        return;
    sim_clock_after(&w->clock, prng_range(&r->prng, 1, 2 * w->options.think_ms) * NS_PER_MS,
                    on_thought, r, 0);
    if (!is_up(c) || r->is_restoring)
        return;
    before = loop_enter(&c->daemon->loop);
    if (c->is_outside)
        restore(r, c);
    else if (leading_daemon(w) == c->daemon)
        act(r, manager_of(c->daemon));
    loop_leave(before);
    loop_poke(&c->daemon->loop);
}

void recovery_begin(struct world *w)
{
    if (w->options.recovery == 0)
        return;
    w->recovery = calloc(1, sizeof(*w->recovery));
    CHECK(w->recovery != NULL);
    w->recovery->world = w;
    w->recovery->prng = prng_fork(&w->workload, "recovery");
    w->recovery->habits = prng_u64(&w->recovery->prng);
    buf_init(&w->recovery->backup, BACKUP_LEN_MAX);
    on_thought(w->recovery, 0);
}

void recovery_deinit(struct world *w)
{
    if (w->recovery != NULL)
        buf_deinit(&w->recovery->backup);
    free(w->recovery);
}
