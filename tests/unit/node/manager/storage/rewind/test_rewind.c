/* Mirrored volumes go back to a point together, or not at all, whatever fails meanwhile. */
#include <string.h>

#include "base/err.h"
#include "node/manager/operations/operations.h"
#include "node/manager/storage/hooks.h"
#include "node/manager/storage/requests.h"
#include "node/shared/object/operation.h"
#include "node/shared/object/point_marks.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_mirrors.h"

#define SPEC(labels)                                                                         \
    "'Name':'past','Mode':{'Replicated':{'Replicas':1}},'Labels':{" labels                   \
    "},'TaskTemplate':{'ContainerSpec':{'Mounts':[{'Type':'volume','Source':'a','Target':'/" \
    "a'},{'Type':'volume','Source':'b','Target':'/b'}]}}"
#define FOR_AN_HOUR "'" LABEL_VOLUME_REWIND "':'1h'"
#define ORIGIN      1234

static struct id service;
static wall_ns target;

static const struct volume_rewind *rewind_of(const char *name)
{
    return &mirror_of(name)->points.rewind;
}

/* The nodes have the points, and never finish writing until a test says so. */
static void ask_for_points(void)
{
    assert_int_equal(create_from(&t.l.w, SPEC(FOR_AN_HOUR), &service), 0);
    target = t.l.w.now.wall;
    for (size_t i = 0; i < NODES; i++) {
        t.says[i].protocol = 3;
        t.says[i].points = (struct points_status){
            .oldest = target, .current = ORIGIN, .has_target = true, .has_undo_point = true
        };
    }
    run(5);
}

static void begin_with_points(void)
{
    begin(2);
    ask_for_points();
}

static int ask_rewind_as(wall_ns time, bool has_no_undo)
{
    char a[] = "a", b[] = "b";
    struct rewind_target both[] = { { a, time }, { b, time } };
    struct id id;

    return world_apply(
        &t.l.w, admit_volume_rewind(world_admit(&t.l.w),
                                    &(struct rewind_request){ { both, 2 }, has_no_undo }, &id));
}

static int ask_rewind(wall_ns time)
{
    return ask_rewind_as(time, /*has_no_undo=*/false);
}

static void expect_step(enum rewind_step step)
{
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        assert_int_equal(rewind_of(names[i])->step, step);
        assert_int_equal(volume_is_paused(claim_of(&t.l.w, names[i])), step >= REWIND_STOPPING);
    }
}

static void begin_writing(void)
{
    begin_with_points();
    assert_int_equal(ask_rewind(target), 0);
    run(15);
    expect_step(REWIND_WRITING);
}

static void expect_end(enum outcome_state state, const char *words)
{
    struct operation op = { 0 };

    run(5);
    expect_step(REWIND_NONE);
    assert_int_equal(operation_init(&op, OPERATION_MIRROR, "b", "rewind"), 0);
    assert_int_equal(operation_of_mirror(&op, claim_of(&t.l.w, "b")), 0);
    assert_int_equal(op.state, state);
    assert_non_null(strstr(op.message, words));
    fields_deinit(&operation_type, &op);
}

TEST(test_labels_turn_points_on_and_off)
{
    begin(2);
    assert_int_equal(ask_rewind(t.l.w.now.wall), ERR_CONFLICT);
    assert_non_null(strstr(world_error.text, "keeps no points"));
    assert_int_equal(create_from(&t.l.w, SPEC("'" LABEL_SURVIVE "':'true'"), &service), 0);
    run(5);
    assert_int_equal(mirror_of("a")->points.keep, POINTS_OF_SURVIVOR_NS);
    assert_int_equal(update_from(&t.l.w, &service,
                                 SPEC("'" LABEL_SURVIVE "':'true','" LABEL_VOLUME_REWIND "':'0s'")),
                     0);
    run(5);
    assert_int_equal(mirror_of("a")->points.keep, 0);
}

TEST(test_the_volumes_stay_unmounted_until_all_are_written)
{
    begin_writing();
    assert_int_equal(ask_rewind(target), ERR_CONFLICT);
    t.says[t.holder].points.outcome = REWIND_WRITTEN;
    answer_for(claim_of(&t.l.w, "a"));
    pass(&t.l.w, 1);
    expect_step(REWIND_WRITING);
    t.says[t.holder].is_attached = true;
    run(3);
    expect_step(REWIND_WRITING);
    t.says[t.holder].is_attached = false;
    expect_end(OUTCOME_DONE, "has the data of");
    assert_int_equal(mirror_of("a")->points.undo_to, ORIGIN);
}

/* Programs written for 0.14.0 look for this ID. */
TEST(test_a_list_shows_a_rewind_under_the_id_of_the_mirror)
{
    struct operation_list all;
    size_t found = 0;

    begin_with_points();
    assert_int_equal(ask_rewind(target), 0);
    assert_int_equal(operations_list(t.l.w.store, t.l.w.now.wall, ACCESS_READ, &all), 0);
    for (const struct operation *op = all.items; op < all.items + all.count; op++) {
        if (op->kind != OPERATION_MIRROR || strcmp(op->target, "b") != 0)
            continue;
        found++;
        assert_string_equal(op->id, "mirror:b");
        assert_int_equal(op->state, OUTCOME_IN_PROGRESS);
        assert_string_equal(op->phase, enum_text(&rewind_step_names, (int)rewind_of("b")->step));
    }
    assert_int_equal(found, 1);
    operations_deinit(&all);
}

TEST(test_a_missing_point_or_a_full_disk_stops_no_task)
{
    struct id task;

    begin_with_points();
    task = db_task();
    assert_int_equal(ask_rewind(t.l.w.now.wall + 2 * POINTS_INTERVAL_NS), ERR_INVALID);
    t.says[t.holder].points.lacks_room = true;
    assert_int_equal(ask_rewind(target), 0);
    expect_end(OUTCOME_FAILED, "free space");
    t.says[t.holder].points.has_target = false;
    assert_int_equal(ask_rewind(target), 0);
    expect_end(OUTCOME_FAILED, "has no saved state");
    assert_true(db_still_runs(task));
}

static void begin_writing_without_undo(void)
{
    begin_with_points();
    t.says[t.holder].points.lacks_room = true;
    assert_int_equal(ask_rewind(target), 0);
    expect_end(OUTCOME_FAILED, "--no-undo");
    assert_int_equal(ask_rewind_as(target, /*has_no_undo=*/true), 0);
    run(15);
    expect_step(REWIND_WRITING);
}

TEST(test_a_rewind_without_an_undo_needs_no_room_and_is_not_cancelled)
{
    begin_writing_without_undo();
    assert_true(points_command_of(&mirror_of("a")->points, 0).has_no_undo);
    assert_int_equal(
        admit_operation_cancel(world_admit(&t.l.w), "mirror:a:rewind", &(enum outcome_state){ 0 }),
        ERR_CONFLICT);
    assert_non_null(strstr(world_error.text, "the rewind was started with --no-undo"));
    t.says[t.holder].points.outcome = REWIND_WRITTEN;
    expect_end(OUTCOME_DONE, "has the data of");
    assert_int_equal(mirror_of("a")->points.undo_to, 0);
}

TEST(test_a_rewind_without_an_undo_never_returns)
{
    begin_writing_without_undo();
    t.says[t.holder].points.outcome = REWIND_UNREADABLE;
    answer_for(claim_of(&t.l.w, "a"));
    pass(&t.l.w, 1);
    expect_step(REWIND_WRITING);
    assert_int_equal(points_command_of(&mirror_of("b")->points, 0).target, target);
    t.says[t.holder].points.outcome = REWIND_WRITTEN;
    answer_for(claim_of(&t.l.w, "b"));
    pass(&t.l.w, 1);
    expect_end(OUTCOME_FAILED, "not all volumes were rewound: volume a");
}

TEST(test_naming_a_mirror_warns_of_the_points_of_all_volumes_that_go_with_it)
{
    struct operation op = { 0 };
    struct volume_mirror m;
    struct volume v;

    begin_with_points();
    set_down(&t.l, t.third, true);
    v = *claim_of(&t.l.w, "b"); /* borrows */
    m = *v.mirror;
    m.set.spare = (struct mirror_copy){ .id = service, .node_id = t.l.w.nodes[t.third] };
    m.spare.cause = SPARE_FOR_RETURN;
    m.spare.needs_mirror = m.points.is_short = true;
    v.mirror = &m;
    store_as(OBJECT_VOLUME, volume_object(&v));
    assert_int_equal(ask("a", (struct mirror_request){ .node = t.l.w.nodes[t.mirror].text }),
                     ERR_CONFLICT);
    assert_int_equal(ask("a", (struct mirror_request){ .node = t.l.w.nodes[t.mirror].text,
                                                       .drops_points = true }),
                     0);
    assert_int_equal(operation_init(&op, OPERATION_MIRROR, "a", ""), 0);
    assert_int_equal(
        operation_of_volume(&(struct operation_view){ .store = t.l.w.store, .now = t.l.w.now.wall },
                            claim_of(&t.l.w, "a"), &op),
        0);
    assert_int_equal(op.details.count, 1);
    assert_non_null(strstr(op.details.items[0], "volume b can now go back only to"));
    fields_deinit(&operation_type, &op);
}

TEST(test_new_points_are_packed)
{
    begin_with_points();
    assert_true(points_command_of(&mirror_of("a")->points, 0).packs);
}

TEST(test_an_undo_that_exceeds_the_room_may_cost_earlier_points)
{
    struct point_span spans[] = { { 10, 15, false, 500, 0 },
                                  { 20, 25, false, 60, 0 },
                                  { 30, 35, false, 41, 0 } };
    struct point_spans all = { .spans = { spans, ARRAY_LEN(spans) }, .room = 100 };

    assert_true(points_undo_may_evict(&all, 22, 1000));
    assert_false(points_undo_may_evict(&all, 30, 1000));
    assert_false(points_undo_may_evict(&all, 22, 100));  /* the whole volume fits */
    assert_false(points_undo_may_evict(&all, 10, 1000)); /* no point is earlier */
    all.room = 0;
    assert_false(points_undo_may_evict(&all, 22, 1000));
}

TEST(test_a_container_that_keeps_the_mount_ends_the_rewind)
{
    begin_with_points();
    t.never_unmounts = true;
    assert_int_equal(ask_rewind(target), 0);
    run(10);
    expect_end(OUTCOME_FAILED, "container x uses the volume");
}

/* As after a failover during the check. The writes of that mount would end the undo point. */
TEST(test_no_undo_point_is_taken_before_a_mount_under_way_is_undone)
{
    begin_with_points();
    t.is_unmounted[0] = t.is_unmounted[1] = true;
    assert_int_equal(ask_rewind(target), 0);
    run(1);
    t.is_silent[t.holder] = true;
    run(10);
    assert_int_equal(mirror_of("a")->phase, MIRROR_UNMOUNTING);
    expect_step(REWIND_STOPPING);
    t.is_silent[t.holder] = false;
    t.says[t.holder].is_attached = true;
    run(3);
    expect_step(REWIND_STOPPING);
    t.says[t.holder].is_attached = false;
    run(3);
    expect_step(REWIND_WRITING);
}

static void note_fsck(void *is_asked, UNUSED const struct id *node,
                      const struct copy_command *command)
{
    if (command->mirror != NULL && command->mirror->fsck != 0)
        *(bool *)is_asked = true;
}

static bool is_fsck_commanded(void)
{
    bool is_asked = false;

    volume_each_command(claim_of(&t.l.w, "a"), note_fsck, &is_asked);
    return is_asked;
}

TEST(test_a_check_of_the_file_system_waits_for_the_end_of_a_rewind)
{
    begin_with_points();
    assert_int_equal(ask_rewind(target), 0);
    assert_int_equal(ask("a", (struct mirror_request){ .runs_fsck = true }), 0);
    for (int i = 0; i < 15; i++) {
        run(1);
        assert_false(is_fsck_commanded());
    }
    expect_step(REWIND_WRITING);
    t.says[t.holder].points.outcome = REWIND_WRITTEN;
    run(5);
    assert_int_equal(rewind_of("a")->step, REWIND_NONE);
    assert_true(is_fsck_commanded());
}

TEST(test_one_unreadable_point_returns_all_volumes_to_their_undo_point)
{
    begin_writing();
    t.says[t.holder].points.outcome = REWIND_UNREADABLE;
    answer_for(claim_of(&t.l.w, "a"));
    t.says[t.holder].points.outcome = REWIND_PENDING;
    run(700); /* no timeout may mount a mixture */
    expect_step(REWIND_WRITING);
    assert_int_equal(points_command_of(&mirror_of("b")->points, 0).target, ORIGIN);
    t.says[t.holder].points.outcome = REWIND_WRITTEN;
    expect_end(OUTCOME_FAILED, "cannot read the point");
    assert_int_equal(mirror_of("a")->points.undo_to, 0);
}

TEST(test_the_mirror_takes_over_only_with_the_undo_point_and_repeats_the_writing)
{
    begin_writing();
    t.says[t.holder].points.outcome = REWIND_WRITTEN;
    answer_for(claim_of(&t.l.w, "a"));
    t.says[t.mirror].points.has_undo_point = false;
    set_down(&t.l, t.holder, true);
    assert_held_by(t.holder);
    assert_int_equal(request(&t.l, REQUEST_FAILOVER, "a", NODES), ERR_CONFLICT);
    t.says[t.mirror].points.has_undo_point = true;
    assert_held_by(t.mirror);
    expect_step(REWIND_WRITING);
    assert_false(rewind_of("a")->is_done);
    t.says[t.mirror].points.outcome = REWIND_WRITTEN;
    expect_end(OUTCOME_DONE, "has the data of");
}

TEST(test_a_mirror_that_has_missed_the_end_cannot_be_forced_into_service)
{
    begin_writing();
    t.is_cut[0] = t.is_cut[1] = true;
    run(5);
    t.says[t.holder].points.outcome = REWIND_WRITTEN;
    expect_end(OUTCOME_DONE, "has the data of");
    set_down(&t.l, t.holder, true);
    run(5);
    assert_int_equal(request(&t.l, REQUEST_FAILOVER, "a", NODES), ERR_CONFLICT);
    assert_non_null(strstr(world_error.text, "has not caught up"));
}

TEST(test_a_rewind_that_a_recovery_cancels_has_not_succeeded)
{
    struct operation op = { 0 };
    struct volume_mirror doubted;
    struct volume v;

    begin_with_points();
    assert_int_equal(ask_rewind(target), 0);
    v = *claim_of(&t.l.w, "b"); /* borrows */
    doubted = *v.mirror;
    v.mirror = &doubted;
    mirror_doubt(&doubted);
    assert_int_equal(operation_init(&op, OPERATION_MIRROR, "b", "rewind"), 0);
    assert_int_equal(operation_of_mirror(&op, &v), 0);
    assert_int_equal(op.state, OUTCOME_FAILED);
    fields_deinit(&operation_type, &op);
}

TEST(test_no_conversion_begins_on_a_mixture)
{
    begin_writing();
    assert_int_equal(ask("a", (struct mirror_request){ .is_off = true }), 0);
    run(5);
    assert_int_equal(mirror_of("a")->phase, MIRROR_UNMOUNTING);
}

TEST(test_points_that_reach_less_far_than_asked_are_a_finding)
{
    begin_with_points();
    run(700);
    assert_false(doctor_says("can go back only to"));
    t.says[t.holder].points.oldest = t.l.w.now.wall;
    run(2);
    assert_true(doctor_says("can go back only to"));
}

/* Returns the present after a rewind from `undo_point` to `time`. */
static wall_ns rewind_from(wall_ns undo_point, wall_ns time)
{
    t.says[t.holder].points.current = undo_point;
    t.says[t.holder].points.outcome = REWIND_WRITTEN;
    assert_int_equal(ask_rewind(time), 0);
    run(20);
    expect_end(OUTCOME_DONE, "has the data of");
    assert_int_equal(mirror_of("a")->points.undo_to, undo_point);
    return mirror_of("a")->points.present;
}

TEST(test_the_present_is_the_state_before_the_first_of_several_rewinds)
{
    const int64_t hour = 3600 * (int64_t)NS_PER_S;
    wall_ns ahead;

    begin_with_points();
    assert_int_equal(update_from(&t.l.w, &service, SPEC("'" LABEL_VOLUME_REWIND "':'3h'")), 0);
    ahead = target + hour; /* by the holder's clock */
    assert_int_equal(rewind_from(ahead, target), ahead);
    assert_int_equal(rewind_from(target + 2, target + 1), ahead);
    assert_int_equal(rewind_from(target + 3, target + 2), ahead);
    assert_int_equal(rewind_from(target + 4, ahead), 0);
    assert_int_equal(
        marks_holder_time(&mirror_of("b")->points, mirror_of("a")->points.marks.items[0].time),
        ahead);

    assert_int_equal(rewind_from(target + 5, target), target + 5);
    t.l.w.now.wall += 2 * hour;
    assert_int_equal(rewind_from(target + 6, target), target + 5);
    t.l.w.now.wall += 2 * hour;
    assert_int_equal(rewind_from(target + 7, t.l.w.now.wall), target + 7);
    t.l.w.now.wall += 4 * hour;
    run(2);
    assert_int_equal(mirror_of("a")->points.present, 0);
}

TEST(test_a_failed_rewind_leaves_the_record_of_the_last_good_one)
{
    struct id good;

    begin_with_points();
    (void)rewind_from(ORIGIN, target);
    good = rewind_of("a")->id;
    t.says[t.holder].points.lacks_room = true;
    for (int attempt = 0; attempt < 2; attempt++) {
        assert_int_equal(ask_rewind(ORIGIN), 0);
        expect_end(OUTCOME_FAILED, "free space");
        assert_string_equal(points_last_good_rewind(&mirror_of("b")->points).id.text, good.text);
        assert_int_equal(mirror_of("b")->points.undo_to, ORIGIN);
    }
}

TEST(test_a_request_for_a_time_within_a_rewind_gets_the_point_before)
{
    wall_ns within;

    begin_writing();
    within = t.l.w.now.wall;
    run(2);
    t.says[t.holder].points.outcome = REWIND_WRITTEN;
    expect_end(OUTCOME_DONE, "has the data of");
    assert_int_equal(mirror_of("b")->points.marks.count, 1);
    assert_int_equal(ask_rewind(within), 0);
    assert_int_equal(rewind_of("a")->target, ORIGIN);
}

TEST(test_a_holder_without_room_for_the_undo_point_ends_the_rewind)
{
    begin_with_points();
    t.says[t.holder].points.current = 0;
    assert_int_equal(ask_rewind(target), 0);
    run(15);
    expect_step(REWIND_MARKING);
    t.says[t.holder].points.lacks_room = true;
    expect_end(OUTCOME_FAILED, "too full to begin a rewind");
}

TEST(test_a_full_mirror_refuses_a_rewind_only_if_writes_need_it)
{
    struct id task;

    begin_writing();
    t.says[t.holder].points.outcome = REWIND_WRITTEN;
    expect_end(OUTCOME_DONE, "has the data of");
    assert_int_equal(ask("a", (struct mirror_request){ .min_copies = 2 }), 0);
    run(5);
    task = db_task();
    t.says[t.mirror].points.lacks_room = true;
    assert_int_equal(ask_rewind(target), 0);
    expect_end(OUTCOME_FAILED, "the node of its mirror needs");
    assert_true(db_still_runs(task));

    t.says[t.mirror].points.lacks_room = false;
    assert_int_equal(ask_rewind(target), 0);
    run(15);
    expect_end(OUTCOME_DONE, "has the data of");

    t.says[t.mirror].points.lacks_room = true;
    assert_int_equal(ask("a", (struct mirror_request){ .min_copies = 1 }), 0);
    run(5);
    assert_int_equal(ask_rewind(target), 0);
    run(15);
    expect_end(OUTCOME_DONE, "has the data of");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_labels_turn_points_on_and_off, end),
        cmocka_unit_test_teardown(test_the_volumes_stay_unmounted_until_all_are_written, end),
        cmocka_unit_test_teardown(test_a_list_shows_a_rewind_under_the_id_of_the_mirror, end),
        cmocka_unit_test_teardown(test_a_missing_point_or_a_full_disk_stops_no_task, end),
        cmocka_unit_test_teardown(test_a_rewind_without_an_undo_needs_no_room_and_is_not_cancelled,
                                  end),
        cmocka_unit_test_teardown(test_a_rewind_without_an_undo_never_returns, end),
        cmocka_unit_test_teardown(test_new_points_are_packed, end),
        cmocka_unit_test(test_an_undo_that_exceeds_the_room_may_cost_earlier_points),
        cmocka_unit_test_teardown(test_a_container_that_keeps_the_mount_ends_the_rewind, end),
        cmocka_unit_test_teardown(
            test_naming_a_mirror_warns_of_the_points_of_all_volumes_that_go_with_it, end),
        cmocka_unit_test_teardown(test_no_undo_point_is_taken_before_a_mount_under_way_is_undone,
                                  end),
        cmocka_unit_test_teardown(test_a_check_of_the_file_system_waits_for_the_end_of_a_rewind,
                                  end),
        cmocka_unit_test_teardown(test_one_unreadable_point_returns_all_volumes_to_their_undo_point,
                                  end),
        cmocka_unit_test_teardown(
            test_the_mirror_takes_over_only_with_the_undo_point_and_repeats_the_writing, end),
        cmocka_unit_test_teardown(
            test_a_mirror_that_has_missed_the_end_cannot_be_forced_into_service, end),
        cmocka_unit_test_teardown(test_a_rewind_that_a_recovery_cancels_has_not_succeeded, end),
        cmocka_unit_test_teardown(test_no_conversion_begins_on_a_mixture, end),
        cmocka_unit_test_teardown(test_points_that_reach_less_far_than_asked_are_a_finding, end),
        cmocka_unit_test_teardown(test_the_present_is_the_state_before_the_first_of_several_rewinds,
                                  end),
        cmocka_unit_test_teardown(test_a_failed_rewind_leaves_the_record_of_the_last_good_one, end),
        cmocka_unit_test_teardown(test_a_request_for_a_time_within_a_rewind_gets_the_point_before,
                                  end),
        cmocka_unit_test_teardown(test_a_holder_without_room_for_the_undo_point_ends_the_rewind,
                                  end),
        cmocka_unit_test_teardown(test_a_full_mirror_refuses_a_rewind_only_if_writes_need_it, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
