/* Moves, standby copies and failover, against nodes that only count writes. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/claims/needs.h"
#include "node/manager/storage/volumes/findings.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_explain.h"
#include "tests/unit/node/manager/support_moves.h"

static struct lab lab;

static void test_a_failure_in_any_phase_leaves_one_holder_with_every_write(UNUSED void **state)
{
    enum { SOURCE, TARGET, LEADER, DISK, FAULTS };
    bool seen[FAULTS][PHASE_INSTALLING + 1] = { { false } };
    struct lab *l = &lab;
    struct prng rng;

    prng_init(&rng, 1);
    lab_init(l);
    for (int i = 0; i < 200; i++) {
        size_t from = holder(l), to = (from + 1 + prng_u64(&rng) % 2) % NODES;
        uint64_t fault = prng_u64(&rng) % FAULTS, epoch = claim_of(&l->w, "a")->epoch;
        bool has_moved;

        assert_int_equal(request(l, REQUEST_MOVE, names[i % 2], to), 0);
        steps(l, (int)(prng_u64(&rng) % 8));
        seen[fault][phase(l)] = true;
        has_moved = phase(l) == PHASE_IDLE || fault == LEADER ||
                    (fault == SOURCE && phase(l) == PHASE_INSTALLING);
        if (fault == LEADER)
            change_leader(&l->w);
        else if (fault == DISK)
            l->failing = to;
        else
            set_down(l, fault == SOURCE ? from : to, true);
        steps(l, 2);
        l->failing = NODES;
        for (size_t n = 0; n < NODES; n++)
            set_down(l, n, false);
        assert_settled_on(l, has_moved ? to : from);
        assert_int_equal(claim_of(&l->w, "a")->epoch, epoch + has_moved);
        assert_int_equal(str_is_empty(claim_of(&l->w, "b")->last_move.error), has_moved);
    }
    for (int fault = 0; fault < FAULTS; fault++)
        for (int p = PHASE_IDLE; p <= PHASE_INSTALLING; p++)
            assert_int_equal(seen[fault][p], p != PHASE_WAITING);
    world_deinit(&l->w);
}

static void test_a_drain_waits_above_the_limit_until_the_pause_is_accepted(UNUSED void **state)
{
    struct lab *l = &lab;
    size_t from, to;

    lab_init(l);
    from = holder(l);
    l->pause = 31 * SECOND;
    set_node(&l->w, from, AVAILABILITY_DRAIN);
    steps(l, 10);
    assert_int_equal(phase(l), PHASE_WAITING);
    assert_true(why_says(&l->w, &l->service, "would pause it for 31.0s"));
    to = number_of(l, &claim_of(&l->w, "a")->move->copy.node_id);
    assert_int_equal(request(l, REQUEST_MOVE, "a", to), 0);
    assert_settled_on(l, to);
    assert_int_equal(request(l, REQUEST_MOVE, "a", from), ERR_CONFLICT);

    l->pause = SECOND;
    set_node(&l->w, to, AVAILABILITY_DRAIN);
    assert_settled_on(l, NODES - from - to);
    world_deinit(&l->w);
}

/* The nodes carry out the commands of one volume, and those of the other wait. */
static void step_volume(struct lab *l, size_t volume)
{
    l->volume = volume;
    volume_each_command(claim_of(&l->w, names[volume]), obey, l);
    (void)world_settle(&l->w);
}

static void test_either_volume_holds_back_or_fails_the_move_of_both(UNUSED void **state)
{
    struct lab *l = &lab;

    for (size_t slow = 0; slow < ARRAY_LEN(names); slow++) {
        size_t from;

        lab_init(l);
        from = holder(l);
        set_node(&l->w, from, AVAILABILITY_DRAIN);
        step_volume(l, 1 - slow);
        assert_int_equal(phase(l), PHASE_PREPARING);
        step_volume(l, slow);
        l->pause = SECOND;
        step_volume(l, 1 - slow);
        assert_int_equal(phase(l), PHASE_COPYING);
        l->pause = 31 * SECOND;
        step_volume(l, slow);
        assert_int_equal(phase(l), PHASE_WAITING);

        l->failing = number_of(l, &claim_of(&l->w, "a")->move->copy.node_id);
        step_volume(l, slow);
        for (size_t i = 0; i < ARRAY_LEN(names); i++) {
            assert_null(claim_of(&l->w, names[i])->move);
            assert_true(move_has_just_failed(&claim_of(&l->w, names[i])->last_move));
        }
        assert_int_equal(holder(l), from);
        world_deinit(&l->w);
    }
}

static void test_a_failover_continues_from_the_standby_copy(UNUSED void **state)
{
    struct lab *l = &lab;
    size_t from, to;

    lab_init(l);
    from = holder(l);
    to = (from + 1) % NODES;
    assert_int_equal(request(l, REQUEST_STANDBY, "a", from), ERR_INVALID);
    assert_int_equal(request(l, REQUEST_STANDBY, "a", to), 0);
    assert_int_equal(request(l, REQUEST_STANDBY, "b", to), 0);
    assert_int_equal(request(l, REQUEST_FAILOVER, "a", to), ERR_CONFLICT);
    steps(l, 20);
    assert_in_range(l->disks[to][0].staged, l->writes - 20, l->writes);
    assert_int_equal(request(l, REQUEST_FAILOVER, "a", to), ERR_CONFLICT);
    assert_non_null(strstr(world_error.text, "is not down"));

    set_down(l, from, true);
    steps(l, 20);
    assert_int_equal(holder(l), from);
    assert_int_equal(request(l, REQUEST_FAILOVER, "a", to), 0);
    l->writes = l->disks[to][0].staged;
    steps(l, 10);
    assert_int_equal(claim_of(&l->w, "a")->leftovers.items[0].action, COPY_DIVERGE);
    assert_true(l->writes > l->disks[to][0].staged);
    set_down(l, from, false);
    world_agents(&l->w);
    assert_settled_on(l, to);
    assert_true(l->disks[from][0].staged > 0);
    world_deinit(&l->w);
}

static void step_to(struct lab *l, enum copy_phase wanted)
{
    for (int i = 0; i < 20 && phase(l) != wanted; i++)
        step(l);
    assert_int_equal(phase(l), wanted);
}

static void test_a_volume_that_is_made_again_spares_the_standby_copy(UNUSED void **state)
{
    for (int was_missed = 0; was_missed < 2; was_missed++) {
        struct node_volume listed = { .name = (char[]){ "a" }, .made_at = 5, .size = 1 };
        struct lab *l = &lab;
        size_t from, to;
        uint64_t staged;

        lab_init(l);
        from = holder(l);
        to = (from + 1) % NODES;
        list_volume(&l->w, &l->w.nodes[from], &listed);
        assert_int_equal(request(l, REQUEST_STANDBY, "a", to), 0);
        assert_int_equal(request(l, REQUEST_STANDBY, "b", to), 0);
        steps(l, 10);
        staged = l->disks[to][0].staged;
        if (was_missed)
            list_volume(&l->w, &l->w.nodes[from], NULL);
        listed.made_at++;
        list_volume(&l->w, &l->w.nodes[from], &listed);
        steps(l, 20);
        assert_int_equal(l->disks[to][0].staged, staged);
        assert_int_equal(request(l, REQUEST_FAILOVER, "a", to), 0);
        world_deinit(&l->w);
    }
}

struct wanted_node {
    const struct id *node;
    bool has_command;
};

static void note_command(void *ctx, const struct id *node,
                         UNUSED const struct copy_command *command)
{
    struct wanted_node *w = ctx;

    w->has_command = w->has_command || id_equal(node, w->node);
}

static bool has_command(const struct lab *l, size_t node)
{
    struct wanted_node w = { .node = &l->w.nodes[node] };

    volume_each_command(claim_of(&l->w, "a"), note_command, &w);
    return w.has_command;
}

/* Returns the node that has complete copies of both volumes. */
static size_t lab_init_with_standby(struct lab *l)
{
    size_t to;

    lab_init(l);
    to = (holder(l) + 1) % NODES;
    assert_int_equal(request(l, REQUEST_STANDBY, "a", to), 0);
    assert_int_equal(request(l, REQUEST_STANDBY, "b", to), 0);
    steps(l, 10);
    return to;
}

static void test_the_old_standby_copy_goes_when_the_new_one_is_complete(UNUSED void **state)
{
    struct lab *l = &lab;
    size_t old = lab_init_with_standby(l), new = (old + 1) % NODES;

    l->failing = new;
    assert_int_equal(request(l, REQUEST_STANDBY, "a", new), 0);
    steps(l, 20);
    assert_true(has_command(l, old));
    assert_int_equal(l->disks[old][0].discards, 0);
    l->failing = NODES;
    steps(l, 20);
    assert_false(has_command(l, old));
    assert_int_equal(l->disks[old][0].discards, 1);
    assert_int_equal(l->disks[new][0].discards, 0);
    world_deinit(&l->w);
}

static void test_the_old_standby_copy_serves_until_the_new_one_is_complete(UNUSED void **state)
{
    struct lab *l = &lab;
    size_t old = lab_init_with_standby(l), new = (old + 1) % NODES;
    const struct id copy = claim_of(&l->w, "a")->standby->copy.id;

    l->failing = new;
    assert_int_equal(request(l, REQUEST_STANDBY, "a", new), 0);
    assert_int_equal(request(l, REQUEST_STANDBY, "a", old), 0);
    assert_string_equal(claim_of(&l->w, "a")->standby->copy.id.text, copy.text);
    assert_int_equal(request(l, REQUEST_STANDBY, "a", new), 0);
    assert_int_equal(request(l, REQUEST_STANDBY, "b", new), 0);
    steps(l, 10);
    set_down(l, holder(l), true);
    assert_int_equal(request(l, REQUEST_FAILOVER, "a", old), 0);
    assert_string_equal(claim_of(&l->w, "a")->move->copy.id.text, copy.text);
    l->writes = l->disks[old][0].staged;
    steps(l, 10);
    assert_int_equal(holder(l), old);
    assert_int_equal(l->disks[old][0].discards, 0);
    world_deinit(&l->w);
}

static void test_off_discards_the_copies_also_on_nodes_that_were_away(UNUSED void **state)
{
    struct lab *l = &lab;
    size_t old = lab_init_with_standby(l), new = (old + 1) % NODES;
    struct id move;

    l->failing = new;
    assert_int_equal(request(l, REQUEST_STANDBY, "a", new), 0);
    set_down(l, old, true);
    assert_int_equal(world_apply(&l->w, admit_volume_copy(world_admit(&l->w), REQUEST_STANDBY, "a",
                                                          "", 0, &move)),
                     0);
    steps(l, 5);
    set_down(l, old, false);
    steps(l, 2);
    assert_int_equal(l->disks[old][0].discards, 1);
    assert_int_equal(l->disks[new][0].discards, 1);
    assert_false(has_command(l, old) || has_command(l, new));
    world_deinit(&l->w);
}

static void test_a_removal_discards_only_a_copy_of_the_removed_data(UNUSED void **state)
{
    for (int is_other_data = 0; is_other_data < 2; is_other_data++) {
        struct node_volume listed = { .name = (char[]){ "a" }, .made_at = 5, .size = 1 };
        struct lab *l = &lab;
        size_t to = lab_init_with_standby(l);
        const struct id *from = &l->w.nodes[holder(l)];

        list_volume(&l->w, from, &listed);
        assert_int_equal(world_apply(&l->w, admit_service_remove(world_admit(&l->w), &l->service)),
                         0);
        pass(&l->w, 4);
        listed.made_at += is_other_data;
        list_volume(&l->w, from, &listed);
        listed.is_removed = true;
        list_volume(&l->w, from, &listed);
        l->volume = 0;
        if (!is_other_data)
            volume_each_command(claim_of(&l->w, "a"), obey, l);
        (void)world_settle(&l->w);
        assert_null(claim_of(&l->w, "a"));
        assert_int_equal(l->disks[to][0].discards, !is_other_data);
        world_deinit(&l->w);
    }
}

static void test_a_move_to_the_standby_node_discards_the_copy_there(UNUSED void **state)
{
    struct lab *l = &lab;
    size_t to = lab_init_with_standby(l);

    assert_int_equal(request(l, REQUEST_MOVE, "a", to), 0);
    assert_settled_on(l, to);
    assert_int_equal(l->disks[to][0].discards, 1);
    world_deinit(&l->w);
}

static void test_a_failed_move_discards_its_copy_only_if_the_source_is_up(UNUSED void **state)
{
    for (int i = 0; i < 4; i++) {
        bool is_source_lost = i % 2 == 1;
        struct lab *l = &lab;
        size_t from, to;

        lab_init(l);
        from = holder(l);
        to = (from + 1) % NODES;
        assert_int_equal(request(l, REQUEST_MOVE, "a", to), 0);
        step_to(l, i < 2 ? PHASE_FINAL_SYNC : PHASE_INSTALLING);
        set_down(l, from, is_source_lost);
        set_down(l, to, true);
        set_down(l, to, false);
        steps(l, 4);
        assert_false(has_command(l, to));
        assert_int_equal(l->disks[to][0].discards, !is_source_lost);
        world_deinit(&l->w);
    }
}

static void test_a_copy_whose_deletion_waits_is_kept_if_the_newer_data_is_lost(UNUSED void **state)
{
    enum { NOTHING, HOLDER_DOWN, DISK_FAILS, MISSING, MADE_AGAIN, UNBOUND, CASES };

    for (int loss = 0; loss < CASES; loss++) {
        struct node_volume listed = { .name = (char[]){ "a" }, .made_at = 5, .size = 1 };
        struct lab *l = &lab;
        size_t old = lab_init_with_standby(l), new = (old + 1) % NODES, from = holder(l);

        list_volume(&l->w, &l->w.nodes[from], &listed);
        set_down(l, old, true);
        assert_int_equal(request(l, REQUEST_STANDBY, "a", new), 0);
        steps(l, 10);
        assert_int_equal(claim_of(&l->w, "a")->leftovers.count, 1);
        set_down(l, new, true);
        set_node(&l->w, from, AVAILABILITY_PAUSE);
        set_down(l, from, loss == HOLDER_DOWN);
        if (loss == DISK_FAILS)
            report_fault(&l->w, from, CONDITION_DISK, "I/O error");
        listed.made_at += loss == MADE_AGAIN;
        list_volume(&l->w, &l->w.nodes[from], loss == MISSING ? NULL : &listed);
        if (loss == UNBOUND)
            assert_int_equal(world_apply(&l->w, admit_volume_unbind(world_admit(&l->w), "a")), 0);
        set_down(l, old, false);
        l->volume = 0;
        volume_each_command(claim_of(&l->w, "a"), obey, l);
        (void)world_settle(&l->w);
        assert_false(has_command(l, old));
        assert_int_equal(l->disks[old][0].discards, loss == NOTHING);
        world_deinit(&l->w);
    }
}

TEST(test_what_a_move_has_left_does_not_expire_while_the_new_disk_fails)
{
    struct node_volume listed = { .name = (char[]){ "a" }, .made_at = 5, .size = 1 };
    struct lab *l = &lab;
    char kept[32];
    size_t to;

    lab_init(l);
    to = (holder(l) + 1) % NODES;
    assert_int_equal(request(l, REQUEST_MOVE, "a", to), 0);
    (void)snprintf(kept, sizeof(kept), "a.moved-%.8s", claim_of(&l->w, "a")->move->copy.id.text);
    assert_settled_on(l, to);
    list_volume(&l->w, &l->w.nodes[to], &listed);
    assert_true(volume_is_superseded(l->w.store, &(struct node_volume){ .name = kept }));
    report_fault(&l->w, to, CONDITION_DISK, "I/O error");
    assert_false(volume_is_superseded(l->w.store, &(struct node_volume){ .name = kept }));
    world_deinit(&l->w);
}

TEST(test_no_volume_moves_to_a_node_that_cannot_start_its_task)
{
    for (size_t i = 1; i < NODES; i++) {
        struct lab *l = &lab;
        size_t from;

        lab_init(l);
        from = holder(l);
        report_fault(&l->w, (from + i) % NODES, CONDITION_RUNTIME, "crun is gone");
        assert_int_equal(request(l, REQUEST_MOVE, "a", (from + i) % NODES), ERR_CONFLICT);
        set_node(&l->w, from, AVAILABILITY_DRAIN);
        assert_settled_on(l, (from + NODES - i) % NODES);
        world_deinit(&l->w);
    }
}

static void test_off_discards_the_copy_also_if_the_holder_is_down(UNUSED void **state)
{
    struct lab *l = &lab;
    size_t to = lab_init_with_standby(l);
    struct id move;

    set_down(l, holder(l), true);
    assert_int_equal(world_apply(&l->w, admit_volume_copy(world_admit(&l->w), REQUEST_STANDBY, "a",
                                                          "", 0, &move)),
                     0);
    (void)world_settle(&l->w);
    step(l);
    assert_int_equal(l->disks[to][0].discards, 1);
    world_deinit(&l->w);
}

/* The standby node is up, and does not answer. */
static void test_a_removed_volume_holds_its_name_only_for_a_while(UNUSED void **state)
{
    struct node_volume listed = { .name = (char[]){ "a" }, .made_at = 5, .size = 1 };
    struct lab *l = &lab;
    const struct id *from;
    const char *err = "";
    struct store_iter it;
    struct id removed;

    (void)lab_init_with_standby(l);
    from = &l->w.nodes[holder(l)];
    removed = claim_of(&l->w, "a")->id;
    list_volume(&l->w, from, &listed);
    assert_int_equal(world_apply(&l->w, admit_service_remove(world_admit(&l->w), &l->service)), 0);
    pass(&l->w, 4);
    listed.is_removed = true;
    list_volume(&l->w, from, &listed);
    assert_int_equal(
        create_from(&l->w,
                    "'Name':'db','TaskTemplate':{'ContainerSpec':{'Mounts':[" MOUNT("a") "]}}",
                    &l->service),
        0);
    pass(&l->w, 2);
    STORE_EACH_OF_SERVICE (&it, l->w.store, &l->service, t)
        err = t->status.err;
    assert_string_equal(err, "waiting for volume a, whose standby copy is being deleted");
    pass(&l->w, 15);
    assert_string_not_equal(claim_of(&l->w, "a")->id.text, removed.text);
    assert_int_equal(claim_of(&l->w, "a")->state, VOLUME_BOUND);
    world_deinit(&l->w);
}

static bool doctor_advises(const struct lab *l, enum finding_kind code, const char *text)
{
    struct cluster_health health = { 0 };
    bool is_found = false;

    assert_int_equal(health_check_volumes(l->w.store, l->w.now.wall, &health), 0);
    for (size_t i = 0; i < health.findings.count; i++)
        is_found =
            is_found || (strcmp(enum_text(&finding_kind_names, (int)health.findings.items[i].kind),
                                enum_text(&finding_kind_names, (int)code)) == 0 &&
                         strstr(health.findings.items[i].remedy, text) != NULL);
    fields_deinit(&cluster_health_type, &health);
    return is_found;
}

static void test_doctor_names_a_copy_that_has_become_a_volume(UNUSED void **state)
{
    struct node_volume kept = { .name = (char[]){ "a.copied-12345678" }, .made_at = 5 };
    struct lab *l = &lab;
    const struct id *other;

    lab_init(l);
    other = &l->w.nodes[(holder(l) + 1) % NODES];
    list_volume(&l->w, other, &kept);
    assert_true(doctor_advises(l, FINDING_VOLUME_COPY, "`shoal volume rm a.copied-12345678`"));
    set_down(l, holder(l), true);
    assert_true(doctor_advises(l, FINDING_VOLUME_LOST, "of it as the volume a.copied-12345678"));
    kept.is_removed = true;
    list_volume(&l->w, other, &kept);
    assert_false(doctor_advises(l, FINDING_VOLUME_COPY, "copied"));
    assert_false(doctor_advises(l, FINDING_VOLUME_LOST, "copied"));
    world_deinit(&l->w);
}

static bool why_advises(struct lab *l, const char *text)
{
    struct service_why why = explain(&l->w, &l->service);
    bool is_found;

    assert_int_equal(why.slots.count, 1);
    assert_int_equal(why.slots.items[0].code, WHY_WAITS_FOR_VOLUME);
    is_found = strstr(why.slots.items[0].message, text) != NULL;
    fields_deinit(&service_why_type, &why);
    return is_found;
}

/* After a restore the standby copy on record may be gone, and a kept one may be the newest. */
static void test_the_advice_for_a_lost_volume_names_all_that_is_kept(UNUSED void **state)
{
    struct node_volume kept[] = { { .name = (char[]){ "a.copied-11111111" }, .made_at = 5 },
                                  { .name = (char[]){ "a.copied-22222222" }, .made_at = 5 },
                                  { .name = (char[]){ "a.moved-33333333" }, .made_at = 5 } };
    struct lab *l = &lab;

    for (int is_missing = 0; is_missing < 2; is_missing++) {
        size_t from;

        lab_init(l);
        from = holder(l);
        list_volume(&l->w, &l->w.nodes[from],
                    &(struct node_volume){ .name = (char[]){ "a" }, .made_at = 5, .size = 1 });
        assert_int_equal(request(l, REQUEST_STANDBY, "a", (from + 1) % NODES), 0);
        assert_int_equal(request(l, REQUEST_STANDBY, "b", (from + 1) % NODES), 0);
        steps(l, 10);
        if (is_missing) {
            const struct task *running = NULL;
            struct store_iter it;

            list_volume(&l->w, &l->w.nodes[from], NULL);
            STORE_EACH_OF_SERVICE (&it, l->w.store, &l->service, t)
                running = t;
            report(&l->w, running, TASK_FAILED, "exit 1");
            pass(&l->w, 10);
        } else {
            set_down(l, from, true);
        }
        for (size_t i = 0; i < ARRAY_LEN(kept); i++) {
            list_volume(&l->w, &l->w.nodes[(from + 1 + (i > 0)) % NODES], &kept[i]);
            assert_true(doctor_advises(l, FINDING_VOLUME_LOST, "`shoal volume failover a`"));
            assert_true(doctor_advises(l, FINDING_VOLUME_LOST, kept[0].name));
            assert_true(doctor_advises(l, FINDING_VOLUME_LOST, kept[i].name));
            assert_true(why_advises(l, "`shoal volume failover a`"));
            assert_true(why_advises(l, kept[0].name));
            assert_true(why_advises(l, kept[i].name));
        }
        assert_false(why_advises(l, kept[1].name)); /* its node lists only the last one */
        world_deinit(&l->w);
    }
}

static void test_a_removed_standby_node_is_not_said_to_keep_data(UNUSED void **state)
{
    struct node_volume listed = { .name = (char[]){ "a" }, .made_at = 5, .size = 1 };
    struct lab *l = &lab;
    size_t from, to;

    lab_init(l);
    from = holder(l);
    to = (from + 1) % NODES;
    list_volume(&l->w, &l->w.nodes[from], &listed);
    assert_int_equal(request(l, REQUEST_STANDBY, "a", to), 0);
    steps(l, 10);
    listed.made_at++;
    list_volume(&l->w, &l->w.nodes[from], &listed);
    assert_int_equal(
        world_apply(&l->w, admit_node_remove(world_admit(&l->w), &l->w.nodes[to], ADMIT_FORCE)), 0);
    (void)world_settle(&l->w);
    assert_string_equal(claim_of(&l->w, "a")->standby->copy.error, "the node was removed");
    world_deinit(&l->w);
}

static void test_what_a_move_has_left_is_kept_after_an_unbind(UNUSED void **state)
{
    struct lab *l = &lab;
    size_t from, to;

    lab_init(l);
    from = holder(l);
    to = (from + 1) % NODES;
    set_node(&l->w, NODES - from - to, AVAILABILITY_PAUSE);
    assert_int_equal(request(l, REQUEST_MOVE, "a", to), 0);
    step_to(l, PHASE_INSTALLING);
    step_to(l, PHASE_IDLE);
    set_down(l, from, true);
    set_down(l, to, true);
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        assert_int_equal(world_apply(&l->w, admit_volume_unbind(world_admit(&l->w), names[i])), 0);
    assert_int_equal(claim_of(&l->w, "a")->leftovers.items[0].action, COPY_DIVERGE);
    set_down(l, from, false);
    pass(&l->w, 20);
    assert_int_equal(claim_of(&l->w, "a")->state, VOLUME_UNBOUND);
    l->writes = 0;
    assert_true(l->disks[from][0].named > 0);
    steps(l, 10);
    assert_int_equal(holder(l), from);
    assert_true(l->writes > 0);
    world_deinit(&l->w);
}

static void test_a_task_returns_to_its_drained_holder_if_the_move_fails(UNUSED void **state)
{
    struct lab *l = &lab;
    size_t from;

    lab_init(l);
    from = holder(l);
    set_node(&l->w, from, AVAILABILITY_DRAIN);
    step_to(l, PHASE_FINAL_SYNC);
    l->failing = from;
    step_to(l, PHASE_IDLE);
    assert_settled_on(l, from);
    world_deinit(&l->w);
}

static void test_a_drain_does_not_wait_because_of_a_failure_before_it(UNUSED void **state)
{
    struct lab *l = &lab;
    size_t from;

    lab_init(l);
    from = holder(l);
    l->failing = (from + 1) % NODES;
    assert_int_equal(request(l, REQUEST_MOVE, "a", l->failing), 0);
    step_to(l, PHASE_IDLE);
    l->failing = from;
    steps(l, 2);
    for (int drains = 0; drains < 2; drains++) {
        set_node(&l->w, from, AVAILABILITY_DRAIN);
        assert_int_not_equal(phase(l), PHASE_IDLE);
        step_to(l, PHASE_IDLE);
        steps(l, 5);
        assert_int_equal(phase(l), PHASE_IDLE); /* its own failure is not tried again at once */
        set_node(&l->w, from, AVAILABILITY_ACTIVE);
    }
    world_deinit(&l->w);
}

static void test_a_move_stops_nothing_if_a_user_would_remain(UNUSED void **state)
{
    struct lab *l = &lab;
    struct id other;

    lab_init(l);
    assert_int_equal(create_from(&l->w,
                                 "'Name':'all','Mode':{'Replicated':null,'Global':{}},'"
                                 "TaskTemplate':{'ContainerSpec':{'Mounts':[" MOUNT("a") "]}}",
                                 &other),
                     0);
    steps(l, 4);
    assert_int_equal(request(l, REQUEST_MOVE, "a", (holder(l) + 1) % NODES), 0);
    step_to(l, PHASE_IDLE);
    assert_non_null(strstr(claim_of(&l->w, "a")->last_move.error, "service all"));
    assert_int_equal(claim_of(&l->w, "a")->last_move.pause, 0);
    world_deinit(&l->w);
}

static void test_a_move_does_not_displace_the_copy_of_another_service(UNUSED void **state)
{
    struct node_volume listed = { .name = (char[]){ "a" }, .made_at = 5, .size = 1 };
    struct lab *l = &lab;
    struct id other;
    char spec[512];
    size_t to;

    lab_init(l);
    to = (holder(l) + 1) % NODES;
    list_volume(&l->w, &l->w.nodes[to], &listed);
    (void)snprintf(spec, sizeof(spec),
                   "'Name':'other','TaskTemplate':{'Placement':{'Constraints':['node.id==%s']},"
                   "'ContainerSpec':{'Mounts':[" MOUNT("a") "]}}",
                   l->w.nodes[to].text);
    assert_int_equal(create_from(&l->w, spec, &other), 0);
    pass(&l->w, 4);
    assert_int_equal(request(l, REQUEST_MOVE, "a", to), ERR_CONFLICT);
    assert_non_null(strstr(world_error.text, "service other has its own volume a"));
    world_deinit(&l->w);
}

static void test_an_unbound_claim_keeps_its_standby_copy(UNUSED void **state)
{
    struct lab *l = &lab;
    size_t from, to;

    lab_init(l);
    from = holder(l);
    to = (from + 1) % NODES;
    assert_int_equal(request(l, REQUEST_STANDBY, "a", to), 0);
    steps(l, 10);
    for (size_t i = 0; i < NODES; i++)
        set_node(&l->w, i, AVAILABILITY_PAUSE);
    set_down(l, from, true);
    assert_int_equal(world_apply(&l->w, admit_volume_unbind(world_admit(&l->w), "a")), 0);
    pass(&l->w, 2);
    l->w.now.wall += INT64_C(25) * 3600 * SECOND;
    set_node(&l->w, from, AVAILABILITY_ACTIVE); /* claims are looked at when a node changes */
    pass(&l->w, 2);
    assert_non_null(claim_of(&l->w, "a"));
    assert_non_null(claim_of(&l->w, "a")->standby);
    world_deinit(&l->w);
}

static void test_a_refresh_that_a_move_interrupts_is_still_due(UNUSED void **state)
{
    struct lab *l = &lab;

    lab_init(l);
    assert_int_equal(request(l, REQUEST_STANDBY, "a", (holder(l) + 1) % NODES), 0);
    step(l);
    assert_int_not_equal(claim_of(&l->w, "a")->standby->copy.phase, PHASE_IDLE);
    assert_int_equal(request(l, REQUEST_MOVE, "a", (holder(l) + 2) % NODES), 0);
    (void)world_settle(&l->w);
    assert_int_equal(claim_of(&l->w, "a")->standby->copy.phase, PHASE_IDLE);
    assert_int_equal(claim_of(&l->w, "a")->standby->copy.since, 0);
    world_deinit(&l->w);
}

static void test_a_target_that_returns_keeps_its_copy_if_the_source_is_lost(UNUSED void **state)
{
    struct lab *l = &lab;
    size_t from, to;

    lab_init(l);
    from = holder(l);
    to = (from + 1) % NODES;
    assert_int_equal(request(l, REQUEST_MOVE, "a", to), 0);
    step_to(l, PHASE_INSTALLING);
    set_down(l, from, true);
    set_down(l, to, true);
    assert_int_equal(claim_of(&l->w, "a")->leftovers.items[0].action, COPY_UNINSTALL);
    set_down(l, to, false);
    step(l);
    assert_int_equal(claim_of(&l->w, "a")->leftovers.count, 1);
    assert_int_equal(claim_of(&l->w, "a")->leftovers.items[0].action, COPY_DIVERGE);
    step(l);
    assert_int_equal(claim_of(&l->w, "a")->leftovers.count, 0);
    world_deinit(&l->w);
}

static void fail_final_sync(struct lab *l)
{
    step_to(l, PHASE_FINAL_SYNC);
    l->failing = holder(l);
    step_to(l, PHASE_IDLE);
    l->failing = NODES;
}

static void test_a_drain_whose_final_sync_fails_waits_longer_and_gives_up(UNUSED void **state)
{
    struct lab *l = &lab;
    size_t from;

    lab_init(l);
    from = holder(l);
    set_node(&l->w, from, AVAILABILITY_DRAIN);
    for (int minutes = 1; minutes <= 8; minutes *= 2) {
        fail_final_sync(l);
        change_leader(&l->w);
        for (size_t i = 0; i < NODES; i++)
            set_down(l, i, false);
        steps(l, minutes * 60 - 5);
        assert_int_equal(phase(l), PHASE_IDLE);
        assert_int_equal(holder(l), from);
    }
    fail_final_sync(l);
    steps(l, 1200);
    assert_settled_on(l, from);
    assert_true(why_says(&l->w, &l->service, "the drain has given up after 5 attempts"));

    set_node(&l->w, from, AVAILABILITY_ACTIVE);
    set_node(&l->w, from, AVAILABILITY_DRAIN);
    fail_final_sync(l);
    steps(l, 80);
    assert_int_not_equal(holder(l), from);
    world_deinit(&l->w);
}

static void test_a_refresh_that_gives_way_for_long_has_failed(UNUSED void **state)
{
    struct lab *l = &lab;

    (void)lab_init_with_standby(l);
    l->pause = 31 * SECOND;
    set_node(&l->w, holder(l), AVAILABILITY_DRAIN);
    steps(l, 60);
    assert_true(volume_standby_works(claim_of(&l->w, "a")));
    steps(l, 600);
    assert_non_null(strstr(claim_of(&l->w, "a")->standby->copy.error, "is being moved"));
    set_node(&l->w, holder(l), AVAILABILITY_ACTIVE);
    steps(l, 10);
    assert_true(volume_standby_works(claim_of(&l->w, "a")));
    world_deinit(&l->w);
}

static void test_a_large_volume_fails_over_from_a_dead_disk_in_an_hour(UNUSED void **state)
{
    struct lab *l = &lab;
    size_t to = lab_init_with_standby(l);

    list_volume(&l->w, &l->w.nodes[holder(l)],
                &(struct node_volume){ .name = (char[]){ "a" }, .size = UINT64_C(100) << 30 });
    report_fault(&l->w, holder(l), CONDITION_DISK, "I/O error");
    assert_int_equal(request(l, REQUEST_FAILOVER, "a", to), 0);
    world_advance(&l->w, 3600 * SECOND);
    (void)world_settle(&l->w);
    step_volume(l, 0);
    step_volume(l, 1);
    assert_int_equal(holder(l), to);
    world_deinit(&l->w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_failure_in_any_phase_leaves_one_holder_with_every_write),
        cmocka_unit_test(test_a_drain_waits_above_the_limit_until_the_pause_is_accepted),
        cmocka_unit_test(test_either_volume_holds_back_or_fails_the_move_of_both),
        cmocka_unit_test(test_a_failover_continues_from_the_standby_copy),
        cmocka_unit_test(test_a_volume_that_is_made_again_spares_the_standby_copy),
        cmocka_unit_test(test_the_old_standby_copy_goes_when_the_new_one_is_complete),
        cmocka_unit_test(test_the_old_standby_copy_serves_until_the_new_one_is_complete),
        cmocka_unit_test(test_off_discards_the_copies_also_on_nodes_that_were_away),
        cmocka_unit_test(test_a_removal_discards_only_a_copy_of_the_removed_data),
        cmocka_unit_test(test_a_move_to_the_standby_node_discards_the_copy_there),
        cmocka_unit_test(test_a_failed_move_discards_its_copy_only_if_the_source_is_up),
        cmocka_unit_test(test_a_copy_whose_deletion_waits_is_kept_if_the_newer_data_is_lost),
        cmocka_unit_test(test_what_a_move_has_left_does_not_expire_while_the_new_disk_fails),
        cmocka_unit_test(test_no_volume_moves_to_a_node_that_cannot_start_its_task),
        cmocka_unit_test(test_off_discards_the_copy_also_if_the_holder_is_down),
        cmocka_unit_test(test_a_removed_volume_holds_its_name_only_for_a_while),
        cmocka_unit_test(test_doctor_names_a_copy_that_has_become_a_volume),
        cmocka_unit_test(test_the_advice_for_a_lost_volume_names_all_that_is_kept),
        cmocka_unit_test(test_a_removed_standby_node_is_not_said_to_keep_data),
        cmocka_unit_test(test_what_a_move_has_left_is_kept_after_an_unbind),
        cmocka_unit_test(test_a_task_returns_to_its_drained_holder_if_the_move_fails),
        cmocka_unit_test(test_a_drain_does_not_wait_because_of_a_failure_before_it),
        cmocka_unit_test(test_a_move_stops_nothing_if_a_user_would_remain),
        cmocka_unit_test(test_a_move_does_not_displace_the_copy_of_another_service),
        cmocka_unit_test(test_an_unbound_claim_keeps_its_standby_copy),
        cmocka_unit_test(test_a_refresh_that_a_move_interrupts_is_still_due),
        cmocka_unit_test(test_a_refresh_that_gives_way_for_long_has_failed),
        cmocka_unit_test(test_a_large_volume_fails_over_from_a_dead_disk_in_an_hour),
        cmocka_unit_test(test_a_target_that_returns_keeps_its_copy_if_the_source_is_lost),
        cmocka_unit_test(test_a_drain_whose_final_sync_fails_waits_longer_and_gives_up),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
