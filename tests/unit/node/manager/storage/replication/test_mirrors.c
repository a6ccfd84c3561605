/* The managers' decisions about mirrored volumes, against nodes that do at once what they are told. */
#include <string.h>

#include "base/err.h"
#include "base/unconst.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_mirrors.h"

static void test_a_pair_in_sync_is_quiet_and_writes_nothing(UNUSED void **state)
{
    uint64_t applied;

    begin_plain();
    make_all_managers();
    run_current_processes();
    for (size_t i = 0; i < NODES; i++)
        t.says[i].spare.is_supported = true;
    mirror_volumes(2);
    applied = store_applied(t.l.w.store);
    run(100);
    assert_int_equal(store_applied(t.l.w.store), applied);
    assert_false(doctor_says("volume"));
}

static void test_the_first_of_two_lost_nodes_to_return_gets_the_volumes(UNUSED void **state)
{
    begin(2);
    t.is_silent[t.mirror] = true; /* but it still counts as ready */
    set_down(&t.l, t.holder, true);
    assert_held_by(t.holder);
    t.is_silent[t.mirror] = false;
    assert_held_by(t.mirror);
    assert_true(doctor_says("has only one copy"));
}

static void test_one_volume_that_is_behind_holds_back_the_failover_of_both(UNUSED void **state)
{
    begin(2);
    t.is_cut[1] = t.says[t.mirror].is_partial = true;
    run(2);
    assert_int_equal(request(&t.l, REQUEST_FAILOVER, "a", 0), ERR_CONFLICT);
    set_down(&t.l, t.holder, true);
    run(700);
    assert_held_by(t.holder);
    assert_int_equal(mirror_node("b"), t.mirror);
    assert_int_equal(request(&t.l, REQUEST_FAILOVER, "a", 0), ERR_CONFLICT);
    assert_non_null(strstr(world_error.text, "volume b has not caught up"));
    t.says[t.mirror].is_partial = false;
    run(1);
    assert_int_equal(request(&t.l, REQUEST_FAILOVER, "a", 0), 0);
    set_down(&t.l, t.holder, false);
    assert_held_by(t.mirror);
    assert_int_equal(t.l.disks[t.holder][1].discards, 0);
}

static void test_a_plain_volume_of_the_task_prevents_a_failover_but_no_move(UNUSED void **state)
{
    begin(1);
    assert_true(doctor_says("also mounts volume b"));
    set_down(&t.l, t.holder, true);
    assert_held_by(t.holder);
    assert_int_equal(request(&t.l, REQUEST_FAILOVER, "a", 0), ERR_CONFLICT);
    assert_non_null(strstr(world_error.text, "also mounts volume b"));
    set_down(&t.l, t.holder, false);
    assert_int_equal(request(&t.l, REQUEST_MOVE, "a", t.third), 0);
    run(10);
    assert_held_by(t.third);
}

static void test_a_holder_whose_disk_fails_hands_over(UNUSED void **state)
{
    begin(2);
    t.says[t.holder].wish = WISH_RESIGN;
    assert_held_by(t.mirror);
}

static void test_a_failover_does_not_wait_for_a_task_that_cannot_stop(UNUSED void **state)
{
    struct store_iter it;
    size_t started = 0;

    begin(2);
    t.says[t.holder].wish = WISH_RESIGN;
    for (int i = 0; i < 5; i++) { /* no agent reports a task */
        answer_all();
        world_advance(&t.l.w, SECOND);
        (void)world_settle(&t.l.w);
    }
    STORE_EACH (&it, t.l.w.store, OBJECT_TASK, struct task, task)
        started +=
            task->desired_state == TASK_RUNNING && id_equal(&task->node_id, &t.l.w.nodes[t.mirror]);
    assert_int_equal(started, 1);
}

static void test_a_disk_that_works_again_causes_no_failover(UNUSED void **state)
{
    begin(2);
    report_fault(&t.l.w, t.holder, CONDITION_DISK, "I/O error");
    report_fault(&t.l.w, t.holder, CONDITION_DISK, NULL);
    assert_held_by(t.holder);
    report_fault(&t.l.w, t.holder, CONDITION_DISK, "I/O error");
    assert_held_by(t.mirror);
}

static void test_a_lost_mirror_is_replaced_after_a_while(UNUSED void **state)
{
    begin(2);
    set_role(t.holder, ROLE_WORKER);
    set_down(&t.l, t.mirror, true);
    run(500);
    assert_int_equal(mirror_node("a"), t.mirror);
    run(120);
    assert_int_equal(mirror_node("b"), t.third);
    assert_true(is_protected());
}

static void test_a_former_mirror_is_deleted_only_when_the_next_is_in_sync(UNUSED void **state)
{
    begin(2);
    t.is_cut[0] = true;
    assert_int_equal(ask("a", (struct mirror_request){ .node = t.l.w.nodes[t.third].text }), 0);
    run(20);
    assert_int_equal(t.l.disks[t.mirror][1].discards, 1);
    set_down(&t.l, t.holder, true);
    run(20);
    assert_int_equal(t.l.disks[t.mirror][0].discards, 0);
}

static void test_a_holder_that_returns_does_not_cost_the_mirror_at_once(UNUSED void **state)
{
    begin(2);
    t.is_cut[0] = t.is_cut[1] = true;
    run(2);
    set_down(&t.l, t.holder, true);
    run(700);
    set_down(&t.l, t.holder, false);
    assert_int_equal(mirror_node("a"), t.mirror);
}

static void
test_a_holder_that_shuts_down_keeps_its_volumes_until_both_are_flushed(UNUSED void **state)
{
    struct node_description leaving;

    begin(2);
    leaving = store_node(t.l.w.store, &t.l.w.nodes[t.holder])->description; /* borrows */
    leaving.is_departing = t.is_silent[t.holder] = true;
    assert_int_equal(control_reported(t.l.w.control, &t.l.w.nodes[t.holder],
                                      &(struct report){ .description = &leaving }, t.l.w.now),
                     0);
    control_heard(t.l.w.control, &t.l.w.nodes[t.holder], CONTROL_LEFT, t.l.w.now);
    t.is_cut[0] = true;
    assert_held_by(t.holder);
    t.is_cut[1] = true;
    assert_held_by(t.mirror);
}

TEST(test_the_mirror_fetches_the_image_of_the_tasks_in_advance)
{
    begin(2);
    assert_int_equal(mirror_of("a")->images.count, 1);
    assert_string_equal(mirror_of("a")->images.items[0],
                        store_service(t.l.w.store, &t.l.service)->spec.task.container->image);
}

TEST(test_a_departing_holder_keeps_both_volumes_while_it_has_one_mounted)
{
    struct node_description leaving;

    begin(2);
    t.is_unmounted[1] = true;
    run(1);
    leaving = store_node(t.l.w.store, &t.l.w.nodes[t.holder])->description; /* borrows */
    leaving.is_departing = t.is_silent[t.holder] = t.is_cut[0] = t.is_cut[1] = true;
    assert_int_equal(control_reported(t.l.w.control, &t.l.w.nodes[t.holder],
                                      &(struct report){ .description = &leaving }, t.l.w.now),
                     0);
    assert_held_by(t.holder);
}

static void test_a_move_fails_if_the_mirror_falls_behind(UNUSED void **state)
{
    begin(2);
    assert_int_equal(request(&t.l, REQUEST_MOVE, "a", t.mirror), 0);
    (void)world_settle(&t.l.w);
    t.is_cut[1] = true;
    assert_held_by(t.holder);
    assert_non_null(strstr(claim_of(&t.l.w, "a")->last_move.error, "fallen behind"));
}

static void test_restored_managers_wait_for_both_nodes_and_learn_from_them(UNUSED void **state)
{
    struct volume_mirror doubted;
    struct volume v;

    begin(2);
    v = *claim_of(&t.l.w, "a"); /* borrows */
    doubted = *v.mirror;
    v.mirror = &doubted;
    mirror_doubt(&doubted);
    assert_int_equal(world_apply(&t.l.w, transaction_update(world_admit(&t.l.w)->out, OBJECT_VOLUME,
                                                            volume_object(&v))),
                     0);
    set_down(&t.l, t.holder, true);
    assert_held_by(t.holder);
    assert_true(doctor_says("which copy is newer"));

    t.says[t.holder].set = doubted.set;
    mirror_set_begin_epoch(&t.says[t.holder].set);
    t.is_cut[0] = true;
    set_down(&t.l, t.holder, false);
    assert_held_by(t.holder);
    assert_false(mirror_is_in_doubt(mirror_of("a")));
    assert_int_equal(mirror_of("a")->set.epoch, doubted.set.epoch + 1);
}

/* The worker is silent when the manager starts, and the first pass already has the reports of the manager's own node. */
static size_t restart_manager_of_two(void)
{
    struct world *w = &t.l.w;
    size_t worker;

    begin_plain();
    worker = MAX(t.holder, (size_t)1);
    remove_node(NODES - worker);
    mirror_volumes(2);
    assert_true(mirror_of("a")->set.is_in_sync);
    t.l.is_down[worker] = true;
    control_start(w->control, w->store, w->now);
    control_doubt_unlinked(w->control, w->store);
    return worker;
}

static void test_the_manager_of_two_machines_waits_for_its_worker_after_a_start(UNUSED void **state)
{
    const size_t worker = restart_manager_of_two();
    const uint64_t version = mirror_of("a")->set.version;

    run(60);
    assert_int_equal(mirror_of("a")->set.version, version);
    assert_true(doctor_says("shoal recover --take-over"));

    set_down(&t.l, worker, false);
    run(30);
    assert_false(mirror_is_in_doubt(mirror_of("a")));

    set_down(&t.l, worker, true); /* a loss that the manager sees needs no user */
    assert_held_by(0);
    assert_false(mirror_of("a")->set.is_in_sync);
}

static void test_the_copies_are_compared_each_week(UNUSED void **state)
{
    begin(2);
    t.says[t.holder].mended = 32 * KIB;
    run(2);
    assert_false(doctor_says("differed"));
    world_advance(&t.l.w, 7 * 24 * 3600 * SECOND);
    run(3);
    assert_true(doctor_says("33 kB on its mirror"));
    assert_false(mirror_of("a")->is_comparing);
}

/* --- Copies that go back in time */

static void begin_with_generations(void)
{
    begin(2);
    for (size_t i = 0; i < NODES; i++)
        t.says[i] = (struct mirror_status){ .generation = 9, .protocol = 2 };
    run(1);
}

static void disconnect_copies(void)
{
    t.is_cut[0] = t.is_cut[1] = true;
}

static void test_a_holder_that_restarts_on_an_older_disk_fails_over(UNUSED void **state)
{
    begin_with_generations();
    disconnect_copies();
    t.says[t.holder] = (struct mirror_status){ .generation = 8, .wish = WISH_RESTART };
    assert_held_by(t.mirror);
    assert_true(doctor_says("had gone back to an earlier state"));
}

static void
test_a_user_cannot_choose_an_older_holder_while_a_failover_is_coming(UNUSED void **state)
{
    begin_with_generations();
    disconnect_copies();
    t.is_silent[t.mirror] = true;
    t.says[t.holder] = (struct mirror_status){ .generation = 8, .wish = WISH_RESTART };
    run(2);
    assert_int_equal(ask("a", (struct mirror_request){ .node = t.l.w.nodes[t.third].text }),
                     ERR_CONFLICT);
    t.is_silent[t.mirror] = false;
    assert_held_by(t.mirror);
}

static void test_a_holder_that_restarts_on_its_own_disk_gets_an_epoch(UNUSED void **state)
{
    uint64_t epoch;

    begin_with_generations();
    epoch = mirror_of("a")->set.epoch;
    disconnect_copies();
    t.says[t.holder].wish = WISH_RESTART;
    run(1);
    assert_int_equal(mirror_of("a")->set.epoch, epoch + 1);
    assert_held_by(t.holder);
    assert_false(doctor_says("gone back"));
}

static void test_a_mirror_on_an_older_disk_is_not_promoted(UNUSED void **state)
{
    begin_with_generations();
    set_down(&t.l, t.holder, true);
    t.says[t.mirror].generation = 8;
    assert_held_by(t.holder);
    assert_false(mirror_of("a")->set.is_in_sync);
}

static void test_a_mirror_that_has_left_is_not_promoted(UNUSED void **state)
{
    begin_with_generations();
    set_down(&t.l, t.holder, true);
    t.says[t.mirror].is_behind = true;
    assert_held_by(t.holder);
}

static void
test_a_holder_that_was_promoted_after_it_had_left_gives_the_role_back(UNUSED void **state)
{
    begin_with_generations();
    set_down(&t.l, t.holder, true);
    assert_held_by(t.mirror);
    disconnect_copies();
    t.says[t.mirror] =
        (struct mirror_status){ .generation = 9, .wish = WISH_RESIGN, .is_behind = true };
    set_down(&t.l, t.holder, false);
    assert_held_by(t.holder);
}

static void test_a_user_decides_about_an_older_holder_whose_mirror_is_behind(UNUSED void **state)
{
    struct mirror_set before;

    begin_with_generations();
    disconnect_copies();
    run(2);
    before = mirror_of("a")->set;
    t.says[t.holder] = (struct mirror_status){ .generation = 8, .wish = WISH_RESTART };
    world_advance(&t.l.w, 3600 * SECOND);
    assert_held_by(t.holder);
    assert_true(fields_equal(&mirror_set_type, &before, &mirror_of("a")->set));
    assert_true(strstr(mirror_of("a")->of_holder.error, "shoal volume failover --yes a") != NULL);

    assert_int_equal(
        ask("a", (struct mirror_request){ .node = unconst(before.mirror.node_id.text) }), 0);
    run(2);
    assert_true(mirror_of("a")->set.epoch > before.epoch);
    assert_false(id_equal(&mirror_of("a")->set.mirror.id, &before.mirror.id));
    assert_true(id_is_none(&mirror_of("a")->former.id)); /* which would be deleted later */
    assert_false(volume_has_leftover_on(claim_of(&t.l.w, "a"), &before.mirror.node_id));
}

static void test_a_user_can_accept_an_older_holder_whose_mirror_is_lost(UNUSED void **state)
{
    struct mirror_set before;

    begin_with_generations();
    before = mirror_of("a")->set;
    set_down(&t.l, t.mirror, true);
    t.says[t.holder] = (struct mirror_status){ .generation = 8, .wish = WISH_RESTART };
    assert_held_by(t.holder);
    assert_int_equal(mirror_of("a")->set.epoch, before.epoch);
    assert_int_equal(
        ask("a", (struct mirror_request){ .node = unconst(t.l.w.nodes[t.third].text) }), 0);
    run(2);
    assert_true(mirror_of("a")->set.epoch > before.epoch);
}

static void
test_a_holder_that_is_behind_does_not_give_the_role_to_an_older_disk(UNUSED void **state)
{
    struct mirror_set before;

    begin_with_generations();
    disconnect_copies();
    t.says[t.mirror].went_back = true;
    run(2);
    before = mirror_of("a")->set;
    t.says[t.holder] =
        (struct mirror_status){ .generation = 9, .wish = WISH_RESIGN, .is_behind = true };
    assert_held_by(t.holder);
    assert_true(fields_equal(&mirror_set_type, &before, &mirror_of("a")->set));
    assert_int_equal(
        ask("a", (struct mirror_request){ .node = unconst(before.mirror.node_id.text) }), 0);
    assert_false(id_equal(&mirror_of("a")->set.mirror.id, &before.mirror.id));
}

static void test_an_older_holder_that_has_served_gets_a_new_mirror(UNUSED void **state)
{
    struct id newer;

    begin_with_generations();
    disconnect_copies();
    run(2);
    newer = mirror_of("a")->set.mirror.id;
    t.says[t.holder].went_back = true;
    run(1);
    t.says[t.holder].went_back = false;
    assert_held_by(t.holder);
    assert_false(id_equal(&mirror_of("a")->set.mirror.id, &newer));
    assert_true(id_is_none(&mirror_of("a")->former.id));
    assert_true(doctor_says("had gone back"));
}

static void test_a_user_can_fail_over_from_an_older_holder(UNUSED void **state)
{
    begin_with_generations();
    disconnect_copies();
    run(2);
    t.is_unmounted[0] = t.is_unmounted[1] = true;
    t.says[t.holder] = (struct mirror_status){ .generation = 8, .wish = WISH_RESTART };
    assert_held_by(t.holder);
    assert_int_equal(request(&t.l, REQUEST_FAILOVER, "a", 0), 0);
    assert_held_by(t.mirror);
    assert_int_equal(t.l.disks[t.holder][0].discards, 0);
}

static void test_a_mirror_that_refuses_a_serving_holder_is_set_aside(UNUSED void **state)
{
    struct id newer;

    begin_with_generations();
    newer = mirror_of("a")->set.mirror.id;
    t.says[t.mirror].has_refused_holder = true;
    run(1); /* while it is in sync, the holder has acknowledged nothing without it */
    assert_true(id_equal(&mirror_of("a")->set.mirror.id, &newer));
    disconnect_copies();
    run(2);
    t.says[t.mirror].has_refused_holder = false;
    assert_held_by(t.holder);
    assert_false(id_equal(&mirror_of("a")->set.mirror.id, &newer));
    assert_int_equal(t.l.disks[t.mirror][0].discards, 0);
    assert_true(doctor_says("had gone back"));
}

/* --- Damage */

static void
test_a_verification_needs_checksums_on_both_copies_and_ends_warnings(UNUSED void **state)
{
    const struct mirror_request verify = { .verifies = true };

    begin(2);
    t.says[t.holder].protocol = 2;
    run(1);
    assert_int_equal(ask("a", verify), ERR_CONFLICT);
    t.says[t.mirror] = (struct mirror_status){ .protocol = 2, .was_not_flushed = true };
    run(1);
    t.says[t.mirror].was_not_flushed = false;
    run(1);
    assert_true(doctor_says("shut down before volume a was flushed"));
    assert_int_equal(ask("a", (struct mirror_request){ .verifies = true, .is_off = true }),
                     ERR_INVALID);
    assert_int_equal(ask("a", (struct mirror_request){ .verifies = true, .size = GIB }),
                     ERR_INVALID);
    assert_int_equal(ask("a", (struct mirror_request){ .verifies = true, .min_copies = 2 }),
                     ERR_INVALID);
    assert_int_equal(
        ask("a", (struct mirror_request){ .verifies = true, .node = t.l.w.nodes[t.third].text }),
        ERR_INVALID);
    assert_int_equal(ask("a", verify), 0);
    assert_true(mirror_of("a")->is_verifying);
    assert_int_equal(mirror_of("a")->verified_at, 0);
    run(2);
    assert_true(mirror_of("a")->verified_at > 0);
    assert_false(mirror_of("a")->is_verifying);
    assert_false(doctor_says("shut down before volume a"));
    disconnect_copies();
    run(2);
    assert_int_equal(ask("a", verify), ERR_CONFLICT);
}

static void test_only_a_verification_ends_the_report_of_a_possible_loss(UNUSED void **state)
{
    begin_with_generations();
    t.says[t.mirror].was_not_flushed = true;
    t.says[t.holder].undecided = 32 * KIB;
    for (int week = 0; week < 2; week++) {
        world_advance(&t.l.w, 7 * 24 * 3600 * SECOND);
        run(3);
        t.says[t.mirror].was_not_flushed = false;
        t.says[t.holder].undecided = 0;
    }
    assert_true(doctor_says("shut down before volume a"));
    assert_true(doctor_says("volume a differed in 33 kB"));
    assert_int_equal(ask("a", (struct mirror_request){ .verifies = true }), 0);
    run(2);
    assert_false(doctor_says("shut down before volume a"));
    assert_false(doctor_says("volume a differed"));
}

static void test_a_disk_that_refuses_repairs_is_reported_until_it_takes_them(UNUSED void **state)
{
    begin_with_generations();
    t.says[t.holder].unrepaired = 4 * KIB;
    run(2);
    assert_true(doctor_says("on the holder node does not store"));
    t.says[t.holder].unrepaired = 0;
    run(2);
    assert_false(doctor_says("does not store"));
    for (int is_mended = 0; is_mended < 2; is_mended++) {
        t.says[t.holder].unmended = is_mended ? 0 : 32 * KIB;
        assert_int_equal(ask("a", (struct mirror_request){ .verifies = true }), 0);
        run(3);
        assert_int_equal(doctor_says("on the mirror node does not store"), !is_mended);
    }
}

static void test_lost_files_are_named_while_the_holder_reports_them(UNUSED void **state)
{
    begin(2);
    memcpy(t.says[t.holder].lost_files, "old/rows", sizeof("old/rows"));
    run(1);
    assert_true(doctor_says("cannot be read, in old/rows"));
    t.says[t.holder].lost_files[0] = 0;
    run(1);
    assert_false(doctor_says("cannot be read"));
}

static void test_the_label_is_refused_where_it_could_have_no_effect(UNUSED void **state)
{
    struct id id;

    begin(1);
    assert_int_equal(
        create_from(
            &t.l.w,
            "'Name':'c','Mode':{'Global':{}},'TaskTemplate':{'ContainerSpec':{'Mounts':[" LABELLED
            "]}}",
            &id),
        ERR_INVALID);
    assert_int_equal(
        create_from(&t.l.w, "'Name':'c','TaskTemplate':{'ContainerSpec':{'Mounts':[" LABELLED "]}}",
                    &id),
        0);
    run(2);
    assert_int_equal(mirror_of("c")->phase, MIRROR_FILLING);
}

static void restore_on(size_t node)
{
    struct backup_settings place = { .repository = unconst("/b"), .password = unconst("word") };
    struct backup_request r = { .settings = &place,
                                .node = t.l.w.nodes[node].text,
                                .replaces = true };

    assert_int_equal(world_apply(&t.l.w, admit_volume_backup(world_admit(&t.l.w), BACKUP_FETCHING,
                                                             "a", &r, &(struct id){ "" })),
                     0);
    run(30);
}

static void adopt_on(size_t node)
{
    list_volume(&t.l.w, &t.l.w.nodes[node],
                &(struct node_volume){ .name = unconst("kept"), .made_at = 5, .size = 9 });
    assert_int_equal(world_apply(&t.l.w, admit_volume_adopt(world_admit(&t.l.w), "a", "kept", "",
                                                            &(struct id){ "" })),
                     0);
    run(30);
}

static void begin_with_password(void)
{
    struct secret_spec word = { .name = unconst("word"), .data = { unconst("x"), 1 } };

    begin(2);
    assert_int_equal(world_apply(&t.l.w, admit_data_create(world_admit(&t.l.w), OBJECT_SECRET,
                                                           &word, &(struct id){ "" })),
                     0);
}

static size_t placed_tasks(void)
{
    struct store_iter it;
    size_t count = 0;

    STORE_EACH (&it, t.l.w.store, OBJECT_TASK, struct task, task)
        count +=
            task->desired_state == TASK_RUNNING && store_node(t.l.w.store, &task->node_id) != NULL;
    return count;
}

static void test_a_holder_that_is_lost_while_it_installs_leaves_the_tasks_waiting(void **state)
{
    void (*const installs[])(size_t) = { restore_on, adopt_on };

    for (size_t i = 0; i < ARRAY_LEN(installs); i++) {
        if (i > 0)
            end(state);
        begin_with_password();
        assert_int_equal(request(&t.l, REQUEST_MOVE, "a", 1),
                         0); /* the manager cannot be removed */
        assert_held_by(1);
        t.never_installs = true;
        installs[i](1);
        set_down(&t.l, 1, true);
        assert_held_by(1);
        assert_int_equal(request(&t.l, REQUEST_FAILOVER, "a", 0), ERR_CONFLICT);
        assert_non_null(strstr(world_error.text, "`shoal node rm h2`"));
        assert_true(doctor_says("`shoal node rm h2`"));
        remove_node(1);
        assert_int_equal(request(&t.l, REQUEST_FAILOVER, "a", 0), ERR_CONFLICT);
        run(30);
        assert_int_equal(request(&t.l, REQUEST_FAILOVER, "a", 0), ERR_CONFLICT);
        assert_int_equal(claim_of(&t.l.w, "a")->state, VOLUME_MISSING);
        assert_int_equal(placed_tasks(), 0);
        assert_true(doctor_says("volume a is incomplete"));
        assert_true(doctor_says("`shoal volume restore"));
        t.never_installs = false;
        restore_on(2);
        assert_false(doctor_says("incomplete"));
        assert_int_equal(placed_tasks(), 1);
    }
}

TEST(test_a_restore_that_is_lost_on_another_node_leaves_the_mirrored_data)
{
    struct id image;

    begin_with_password();
    image = mirror_of("a")->set.holder.id;
    t.never_installs = true;
    restore_on(t.holder == 1 ? 2 : 1);
    assert_int_equal(placed_tasks(), 0);
    remove_node(t.holder == 1 ? 2 : 1);
    assert_held_by(t.holder);
    assert_true(id_equal(&mirror_of("a")->set.holder.id, &image));
    assert_int_equal(placed_tasks(), 1);
}

TEST(test_a_mirror_ends_only_when_another_node_has_installed_its_files)
{
    void (*const installs[])(size_t) = { restore_on, adopt_on };

    for (size_t i = 0; i < ARRAY_LEN(installs); i++) {
        if (i > 0)
            end(NULL);
        begin_with_password();
        t.never_installs = true;
        installs[i](t.third);
        assert_true(mirror_of("a")->set.is_in_sync);
        set_down(&t.l, t.holder, true);
        run(30);
        assert_int_equal(request(&t.l, REQUEST_FAILOVER, "a", 0), ERR_CONFLICT);
        assert_non_null(strstr(world_error.text, "shoal operation cancel"));
        assert_int_equal(number_of(&t.l, &claim_of(&t.l.w, "a")->node_id), t.holder);
        t.never_installs = false;
        run(30);
        assert_int_equal(number_of(&t.l, &claim_of(&t.l.w, "a")->node_id), t.third);
        assert_false(volume_is_mirrored(claim_of(&t.l.w, "a")));
    }
}

/* --- Nodes that cannot mount a mirrored volume */

#define NO_FUSE "cannot use /dev/fuse"

static void report_mirror_failure(size_t node, const char *failure)
{
    struct node_description d = description_of(node);

    d.problems.mirror_failure = unconst(failure);
    describe_as(node, &d);
}

static void assert_names_the_failure(int rc)
{
    assert_int_equal(rc, ERR_CONFLICT);
    assert_non_null(strstr(world_error.text, "cannot mount a mirrored volume: " NO_FUSE));
}

TEST(test_a_holder_that_cannot_mount_refuses_before_its_task_stops)
{
    struct id task;

    begin_plain();
    task = world_task(&t.l.w, &t.l.service, 1)->id;
    report_mirror_failure(t.holder, NO_FUSE);
    assert_names_the_failure(ask("a", (struct mirror_request){ .size = 64 * MIB }));
    assert_names_the_failure(update_from(
        &t.l.w, &t.l.service, "'TaskTemplate':{'ContainerSpec':{'Mounts':[" LABELLED "]}}"));
    run(5);
    assert_true(id_equal(&world_task(&t.l.w, &t.l.service, 1)->id, &task));
    report_mirror_failure(t.holder, "");
    assert_int_equal(ask("a", (struct mirror_request){ .size = 64 * MIB }), 0);
}

TEST(test_a_node_that_cannot_mount_gets_no_mirror)
{
    begin_plain();
    report_mirror_failure(t.mirror, NO_FUSE);
    report_mirror_failure(t.third, NO_FUSE);
    assert_names_the_failure(ask("a", (struct mirror_request){ .size = 64 * MIB }));
    report_mirror_failure(t.third, "");
    assert_int_equal(ask("a", (struct mirror_request){ .size = 64 * MIB }), 0);
    assert_int_equal(mirror_node("a"), t.third);
}

TEST(test_a_label_takes_its_task_to_a_node_that_can_mount)
{
    const char *spec = "'Name':'c','TaskTemplate':{'ContainerSpec':{'Mounts':[" LABELLED "]}}";
    struct id id;

    begin_plain();
    for (size_t i = 0; i < NODES; i++)
        report_mirror_failure(i, NO_FUSE);
    assert_names_the_failure(create_from(&t.l.w, spec, &id));
    report_mirror_failure(t.holder, ""); /* the only node that has a task already */
    assert_int_equal(create_from(&t.l.w, spec, &id), 0);
    run(2);
    assert_int_equal(number_of(&t.l, &claim_of(&t.l.w, "c")->node_id), t.holder);
}

TEST(test_a_task_avoids_the_nodes_that_lack_its_program)
{
    const char *spec =
        "'Name':'c','TaskTemplate':{'ContainerSpec':{'Init':true,'Mounts':[" LABELLED "]}}";
    char *missing[] = { unconst("docker-init") };
    struct id id;

    begin_plain();
    for (size_t i = 0; i < NODES; i++) {
        struct node_description d = description_of(i);

        d.problems.missing_programs = (struct str_list){ .items = missing, .count = i != t.holder };
        describe_as(i, &d);
    }
    assert_int_equal(create_from(&t.l.w, spec, &id), 0);
    run(2);
    assert_int_equal(number_of(&t.l, &claim_of(&t.l.w, "c")->node_id), t.holder);
}

TEST(test_a_task_that_must_run_where_no_mirror_mounts_keeps_a_plain_volume)
{
    struct id id;

    begin_plain();
    report_mirror_failure(t.third, NO_FUSE);
    set_node(&t.l.w, t.holder, AVAILABILITY_PAUSE);
    set_node(&t.l.w, t.mirror, AVAILABILITY_PAUSE);
    assert_int_equal(
        create_from(&t.l.w, "'Name':'c','TaskTemplate':{'ContainerSpec':{'Mounts':[" LABELLED "]}}",
                    &id),
        0);
    run(5);
    assert_int_equal(world_count(&t.l.w, &id, TASK_RUNNING), 1);
    assert_true(doctor_says("volume c is not mirrored"));
    report_mirror_failure(t.third, "");
    assert_int_equal(update_from(&t.l.w, &id, "'TaskTemplate':{'ForceUpdate':1}"), 0);
    run(10);
    assert_int_equal(mirror_of("c")->phase, MIRROR_FILLING);
}

TEST(test_a_failed_test_does_not_stop_a_volume_that_is_mounted)
{
    struct id task;

    begin(2);
    task = world_task(&t.l.w, &t.l.service, 1)->id;
    report_mirror_failure(t.holder, NO_FUSE);
    assert_held_by(t.holder);
    assert_true(mirror_of("a")->is_mounted);
    assert_true(id_equal(&world_task(&t.l.w, &t.l.service, 1)->id, &task));
}

TEST(test_a_node_that_cannot_mount_takes_plain_files_but_no_image)
{
    begin_with_password();
    report_mirror_failure(t.third, NO_FUSE);
    assert_names_the_failure(request(&t.l, REQUEST_MOVE, "a", t.third));
    restore_on(t.third);
    assert_int_equal(number_of(&t.l, &claim_of(&t.l.w, "a")->node_id), t.third);
}

TEST(test_a_mirror_that_returns_waits_a_moment_for_its_holder)
{
    for (int follows = 0; follows < 2; follows++) {
        begin(2);
        set_down(&t.l, t.holder, true);
        set_down(&t.l, t.mirror, true);
        run(30);
        set_down(&t.l, t.mirror, false);
        run(8);
        assert_int_equal(holder(&t.l), t.holder);
        set_down(&t.l, t.holder, !follows);
        run(3);
        assert_held_by(follows ? t.holder : t.mirror);
        if (!follows)
            (void)end(NULL);
    }
}

TEST(test_only_a_user_fails_over_to_a_mirror_that_cannot_mount)
{
    begin(2);
    report_mirror_failure(t.mirror, NO_FUSE);
    set_down(&t.l, t.holder, true);
    assert_held_by(t.holder);
    assert_true(doctor_says(NO_FUSE));
    assert_int_equal(request(&t.l, REQUEST_FAILOVER, "a", 0), 0);
    assert_held_by(t.mirror);
}

TEST(test_only_the_holder_of_a_plain_volume_needs_rsync)
{
    struct node_description d;

    begin_plain();
    for (size_t i = 0; i < NODES; i++) {
        const struct id *node =
            &t.l.w.nodes[(t.holder + 1 + i) % NODES]; /* the holder comes last */

        d = store_node(t.l.w.store, node)->description; /* borrows */
        d.problems.lacks_rsync = true;
        assert_int_equal(
            control_reported(t.l.w.control, node, &(struct report){ .description = &d }, t.l.w.now),
            0);
        (void)world_settle(&t.l.w);
        if (i == NODES - 2)
            assert_int_equal(ask("a", (struct mirror_request){ .size = 64 * MIB }), 0);
    }
    assert_int_equal(ask("b", (struct mirror_request){ .size = 64 * MIB }), ERR_CONFLICT);
    assert_non_null(strstr(world_error.text, "install rsync"));
}

TEST(test_a_restore_replaces_no_data_until_the_holder_has_its_point)
{
    struct id service;

    begin_with_password();
    assert_int_equal(
        create_from(
            &t.l.w,
            "'Name':'past','Mode':{'Replicated':{'Replicas':1}},'Labels':{'" LABEL_VOLUME_REWIND
            "':'1h'},"
            "'TaskTemplate':{'ContainerSpec':{'Mounts':[{'Type':'volume','Source':'a','Target':'/"
            "a'}]}}",
            &service),
        0);
    t.says[t.holder].points.confirms_marks = true;
    run(5);
    restore_on(t.holder);
    assert_int_equal(claim_of(&t.l.w, "a")->backup.job->step, BACKUP_STOPPING);
    assert_int_equal(mirror_of("a")->points.marks.items[0].cause, MARK_RESTORE);
    t.says[t.holder].points.mark_served = t.says[t.holder].points.mark_time =
        mirror_of("a")->points.mark_at;
    run(10);
    assert_null(claim_of(&t.l.w, "a")->backup.job);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(
            test_a_holder_that_shuts_down_keeps_its_volumes_until_both_are_flushed, end),
        cmocka_unit_test_teardown(test_a_former_mirror_is_deleted_only_when_the_next_is_in_sync,
                                  end),
        cmocka_unit_test_teardown(test_a_holder_that_returns_does_not_cost_the_mirror_at_once, end),
        cmocka_unit_test_teardown(test_a_pair_in_sync_is_quiet_and_writes_nothing, end),
        cmocka_unit_test_teardown(test_the_first_of_two_lost_nodes_to_return_gets_the_volumes, end),
        cmocka_unit_test_teardown(test_one_volume_that_is_behind_holds_back_the_failover_of_both,
                                  end),
        cmocka_unit_test_teardown(test_a_plain_volume_of_the_task_prevents_a_failover_but_no_move,
                                  end),
        cmocka_unit_test_teardown(test_a_holder_whose_disk_fails_hands_over, end),
        cmocka_unit_test_teardown(test_a_disk_that_works_again_causes_no_failover, end),
        cmocka_unit_test_teardown(test_a_failover_does_not_wait_for_a_task_that_cannot_stop, end),
        cmocka_unit_test_teardown(test_a_lost_mirror_is_replaced_after_a_while, end),
        cmocka_unit_test_teardown(test_a_move_fails_if_the_mirror_falls_behind, end),
        cmocka_unit_test_teardown(test_restored_managers_wait_for_both_nodes_and_learn_from_them,
                                  end),
        cmocka_unit_test_teardown(
            test_the_manager_of_two_machines_waits_for_its_worker_after_a_start, end),
        cmocka_unit_test_teardown(test_the_copies_are_compared_each_week, end),
        cmocka_unit_test_teardown(
            test_a_holder_that_is_behind_does_not_give_the_role_to_an_older_disk, end),
        cmocka_unit_test_teardown(test_a_user_can_accept_an_older_holder_whose_mirror_is_lost, end),
        cmocka_unit_test_teardown(test_a_holder_that_restarts_on_an_older_disk_fails_over, end),
        cmocka_unit_test_teardown(
            test_a_user_cannot_choose_an_older_holder_while_a_failover_is_coming, end),
        cmocka_unit_test_teardown(test_a_holder_that_restarts_on_its_own_disk_gets_an_epoch, end),
        cmocka_unit_test_teardown(test_a_mirror_on_an_older_disk_is_not_promoted, end),
        cmocka_unit_test_teardown(test_a_mirror_that_has_left_is_not_promoted, end),
        cmocka_unit_test_teardown(
            test_a_holder_that_was_promoted_after_it_had_left_gives_the_role_back, end),
        cmocka_unit_test_teardown(test_a_user_decides_about_an_older_holder_whose_mirror_is_behind,
                                  end),
        cmocka_unit_test_teardown(test_a_user_can_fail_over_from_an_older_holder, end),
        cmocka_unit_test_teardown(test_a_mirror_that_refuses_a_serving_holder_is_set_aside, end),
        cmocka_unit_test_teardown(test_an_older_holder_that_has_served_gets_a_new_mirror, end),
        cmocka_unit_test_teardown(
            test_a_verification_needs_checksums_on_both_copies_and_ends_warnings, end),
        cmocka_unit_test_teardown(test_only_a_verification_ends_the_report_of_a_possible_loss, end),
        cmocka_unit_test_teardown(test_a_disk_that_refuses_repairs_is_reported_until_it_takes_them,
                                  end),
        cmocka_unit_test_teardown(test_lost_files_are_named_while_the_holder_reports_them, end),
        cmocka_unit_test_teardown(test_the_label_is_refused_where_it_could_have_no_effect, end),
        cmocka_unit_test_teardown(
            test_a_holder_that_is_lost_while_it_installs_leaves_the_tasks_waiting, end),
        cmocka_unit_test_teardown(
            test_a_restore_that_is_lost_on_another_node_leaves_the_mirrored_data, end),
        cmocka_unit_test_teardown(test_a_mirror_ends_only_when_another_node_has_installed_its_files,
                                  end),
        cmocka_unit_test_teardown(test_a_holder_that_cannot_mount_refuses_before_its_task_stops,
                                  end),
        cmocka_unit_test_teardown(test_a_node_that_cannot_mount_gets_no_mirror, end),
        cmocka_unit_test_teardown(test_a_label_takes_its_task_to_a_node_that_can_mount, end),
        cmocka_unit_test_teardown(test_a_task_avoids_the_nodes_that_lack_its_program, end),
        cmocka_unit_test_teardown(
            test_a_task_that_must_run_where_no_mirror_mounts_keeps_a_plain_volume, end),
        cmocka_unit_test_teardown(test_a_failed_test_does_not_stop_a_volume_that_is_mounted, end),
        cmocka_unit_test_teardown(test_the_mirror_fetches_the_image_of_the_tasks_in_advance, end),
        cmocka_unit_test_teardown(
            test_a_departing_holder_keeps_both_volumes_while_it_has_one_mounted, end),
        cmocka_unit_test_teardown(test_a_node_that_cannot_mount_takes_plain_files_but_no_image,
                                  end),
        cmocka_unit_test_teardown(test_a_mirror_that_returns_waits_a_moment_for_its_holder, end),
        cmocka_unit_test_teardown(test_only_a_user_fails_over_to_a_mirror_that_cannot_mount, end),
        cmocka_unit_test_teardown(test_only_the_holder_of_a_plain_volume_needs_rsync, end),
        cmocka_unit_test_teardown(test_a_restore_replaces_no_data_until_the_holder_has_its_point,
                                  end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
