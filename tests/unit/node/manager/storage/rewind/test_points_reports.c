/* What the managers do about the points that a copy lacks, and about a reach that will fall short. */
#include <jansson.h>
#include <stdio.h>

#include "base/fields/answer.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_mirrors.h"

#define HOUR (3600 * (int64_t)NS_PER_S)

static void begin_with_points(const char *more_labels)
{
    char spec[512];
    struct id id;

    begin(2);
    (void)snprintf(
        spec, sizeof(spec),
        "'Name':'keeper','Mode':{'Replicated':{'Replicas':1}},'Labels':{'" LABEL_VOLUME_REWIND
        "':'24h'%s},"
        "'TaskTemplate':{'ContainerSpec':{'Mounts':[" MOUNT("a") "," MOUNT("b") "]}}",
        more_labels);
    assert_int_equal(create_from(&t.l.w, spec, &id), 0);
    for (size_t i = 0; i < NODES; i++)
        t.says[i] = (struct mirror_status){ .protocol = 4, .points.oldest = t.l.w.now.wall };
    run(5);
    assert_int_equal(mirror_of("a")->points.keep, 24 * HOUR);
}

static void drain(size_t node)
{
    struct node n = *store_node(t.l.w.store, &t.l.w.nodes[node]); /* borrows */

    n.spec.availability = AVAILABILITY_DRAIN;
    store_as(OBJECT_NODE, node_object(&n));
}

TEST(test_a_mirror_stays_while_the_holder_fetches_its_points)
{
    begin_with_points("");
    t.says[t.holder].points.lacks_past = true;
    run(2);
    drain(t.mirror);
    run(30);
    assert_int_equal(mirror_node("a"), t.mirror);
    assert_int_equal(mirror_node("b"), t.mirror);
    t.says[t.holder].points.lacks_past = false;
    run(30);
    assert_int_equal(mirror_node("a"), t.third);
}

TEST(test_a_client_learns_that_the_holder_fetches_its_points)
{
    struct volume_points seen = { 0 };
    struct errmsg why = { "" };
    json_t *json = NULL;

    begin_with_points("");
    t.says[t.holder].points.lacks_past = true;
    run(2);
    assert_int_equal(fields_to_json(&volume_points_type, &mirror_of("a")->points, 0, &json), 0);
    assert_int_equal(fields_from_answer(&volume_points_type, json, &seen, &why), 0);
    assert_true(seen.holder_lacks_past);
    fields_deinit(&volume_points_type, &seen);
    json_decref(json);
}

TEST(test_the_former_mirror_stays_until_the_new_one_has_the_points)
{
    begin_with_points("");
    t.says[t.third].points.lacks_past = true;
    drain(t.mirror);
    run(30);
    assert_true(mirror_node("a") == t.third && mirror_of("a")->set.is_in_sync);
    assert_true(id_equal(&mirror_of("a")->former.node_id, &t.l.w.nodes[t.mirror]));
    t.says[t.third].points.lacks_past = false;
    run(5);
    assert_true(id_is_none(&mirror_of("a")->former.id));
}

TEST(test_a_move_waits_until_its_target_has_the_points)
{
    struct id task;

    begin_with_points("");
    task = db_task();
    t.says[t.mirror].points.lacks_past = t.says[t.third].points.lacks_past = true;
    run(2);
    drain(t.holder);
    run(30);
    assert_true(db_still_runs(task));
    t.says[t.mirror].points.lacks_past = false;
    assert_held_by(t.mirror);
}

TEST(test_doctor_warns_before_the_reach_falls_short)
{
    begin_with_points("");
    t.says[t.holder].points.reach = 24 * HOUR;
    run(2);
    assert_int_equal(mirror_of("a")->points.reach, 24 * HOUR);
    assert_false(doctor_says("to go back about"));

    t.says[t.holder].points.reach = 23 * HOUR + 1;
    t.says[t.holder].points.needed = 700 * MIB;
    run(2);
    assert_true(doctor_says("there is only enough space to go back about 23h"));
    assert_int_equal(mirror_of("a")->points.needed, 700 * MIB);

    t.says[t.holder].points.reach = 22 * HOUR; /* too little for a log entry */
    run(2);
    assert_true(doctor_says("about 23h"));
    t.says[t.holder].points.reach = 6 * HOUR;
    run(2);
    assert_true(doctor_says("about 6h"));
    t.says[t.holder].points.reach = 24 * HOUR;
    run(2);
    assert_false(doctor_says("to go back about"));
}

TEST(test_the_oldest_point_is_updated_at_once_when_a_marked_one_is_gone)
{
    struct point_mark mark = { .cause = MARK_DEPLOY, .state = MARK_TAKEN };
    struct volume_mirror m;
    struct volume v;
    wall_ns first;

    begin_with_points("");
    v = *claim_of(&t.l.w, "a"); /* borrows */
    m = *v.mirror;
    first = m.points.oldest;
    mark.time = first + 2;
    m.points.marks = (struct point_mark_list){ .items = &mark, .count = 1 };
    v.mirror = &m;
    store_as(OBJECT_VOLUME, volume_object(&v));

    t.says[t.holder].points.oldest = mark.time;
    run(2);
    assert_int_equal(mirror_of("a")->points.oldest, first);
    t.says[t.holder].points.oldest = mark.time + 1;
    run(2);
    assert_int_equal(mirror_of("a")->points.oldest, mark.time + 1);
}

TEST(test_the_budget_follows_the_disk_unless_a_label_sets_it)
{
    begin_with_points("");
    assert_true(points_command_of(&mirror_of("a")->points, GIB).follows_disk);
    (void)end(NULL);
    begin_with_points(",'" LABEL_VOLUME_REWIND_SPACE "':'100g'");
    assert_false(points_command_of(&mirror_of("a")->points, GIB).follows_disk);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_a_mirror_stays_while_the_holder_fetches_its_points, end),
        cmocka_unit_test_teardown(test_a_client_learns_that_the_holder_fetches_its_points, end),
        cmocka_unit_test_teardown(test_the_former_mirror_stays_until_the_new_one_has_the_points,
                                  end),
        cmocka_unit_test_teardown(test_a_move_waits_until_its_target_has_the_points, end),
        cmocka_unit_test_teardown(test_doctor_warns_before_the_reach_falls_short, end),
        cmocka_unit_test_teardown(
            test_the_oldest_point_is_updated_at_once_when_a_marked_one_is_gone, end),
        cmocka_unit_test_teardown(test_the_budget_follows_the_disk_unless_a_label_sets_it, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
