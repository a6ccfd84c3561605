/* The claims on a slot's volumes without a name, and on its folders. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/manager/claims/claims.h"
#include "node/manager/orchestrator/writers.h"
#include "node/manager/storage/volumes/last_copies.h"
#include "node/shared/object/image_volumes.h"
#include "node/shared/object/sources.h"
#include "runtime/spec/names.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_volume.h"

#define BIND(path, more) \
    "'ContainerSpec':{'Mounts':[{'Type':'bind','Source':'" path "','Target':'/data'" more "}]}"
#define FOLDER   BIND("/srv", "")
#define PLAIN    "'ContainerSpec':{}"
#define UPLOADS  "'ContainerSpec':{'Mounts':[{'Type':'volume','Source':'up','Target':'/up'}]}"
#define ON(h)    ",'Placement':{'Constraints':['node.hostname==" h "']}"
#define ANY      "'TaskTemplate':{'Placement':{'Constraints':[]}}"
#define FORCE    "'TaskTemplate':{'ForceUpdate':1}"
#define SCALE(n) "'Mode':{'Replicated':{'Replicas':" #n "}}"
#define MARK(m)  "'Labels':{'shoal.mounts':'" m "'}"
#define COMPOSE  ",'Labels':{'" STACK_LABEL "':'s','" LABEL_STACK_READING "':'compose'}"

static struct id create(struct world *w, const char *name, const char *task, const char *rest)
{
    char json[1024];
    struct id id;

    (void)snprintf(json, sizeof(json), "'Name':'%s','TaskTemplate':{%s}%s", name, task, rest);
    assert_int_equal(create_from(w, json, &id), 0);
    pass(w, 2);
    return id;
}

static void change(struct world *w, const struct id *id, const char *json)
{
    assert_int_equal(update_from(w, id, json), 0);
    pass(w, 15);
}

/* On h2, which the scheduler would not choose again. */
static struct id create_on_h2(struct world *w, const char *task)
{
    char text[512];
    struct id id;

    world_init(w, 3);
    (void)snprintf(text, sizeof(text), "%s" ON("h2"), task);
    id = create(w, "db", text, "");
    change(w, &id, ANY);
    (void)create(w, "busy", PLAIN ON("h2"), "," SCALE(3));
    return id;
}

static void report_folder(struct world *w, size_t node, struct source_report report)
{
    struct node_description d = store_node(w->store, &w->nodes[node])->description; /* borrows */

    report.name = unconst("/srv");
    d.observed.sources = (struct source_report_list){ .items = &report, .count = 1 };
    describe_node(w, &w->nodes[node], &d);
    pass(w, 1);
}

static void fill_folder(struct world *w, size_t node)
{
    report_folder(w, node, (struct source_report){ .state = SOURCE_FOLDER });
}

static struct kept_volume_name volume_of(const struct id *service)
{
    return kept_volume_name(slot_volume_prefix("db", service->text, 1, nullptr).text,
                            slice_of_str("/data"));
}

static void list_size(struct world *w, size_t node, const char *name, uint64_t size)
{
    list_volume(w, &w->nodes[node],
                &(struct node_volume){ .name = unconst(name), .made_at = 5, .size = size });
    pass(w, 1);
}

static void lose(struct world *w, size_t node)
{
    control_heard(w->control, &w->nodes[node], CONTROL_UNREACHABLE, w->now);
    (void)world_settle(w);
    pass(w, 60);
}

static size_t node_of(struct world *w, const struct id *service, uint64_t slot)
{
    size_t node = 0;

    while (node < 3 && !id_equal(&world_task(w, service, slot)->node_id, &w->nodes[node]))
        node++;
    return node;
}

static bool runs_off(struct world *w, const struct id *service, uint64_t slot, size_t node)
{
    return world_task(w, service, slot)->status.state == TASK_RUNNING &&
           node_of(w, service, slot) != node;
}

static bool slot_says(struct world *w, const struct id *service, const char *text)
{
    struct service_why why = explain(w, service);
    const bool says = why.slots.count > 0 && strstr(why.slots.items[0].message, text) != nullptr;

    fields_deinit(&service_why_type, &why);
    return says;
}

TEST(test_a_name_tells_its_slot)
{
    static const struct {
        const char *name, *service;
        uint64_t slot;
    } rows[] = { { "db.1.x7k2m9qa-data", "db", 1 },
                 { "a.2.b.12.x7k2m9qa.cron-tmp", "a.2.b", 12 },
                 { "db.3:/srv/a.1:b", "db", 3 },
                 { "db.1.x7k2m9qa", "", 0 },
                 { "db.1.data", "", 0 },
                 { "db.", "", 0 } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct slot_name service = {};

        assert_int_equal(slot_of_name(rows[i].name, &service), rows[i].slot);
        assert_string_equal(service.text, rows[i].service);
    }
}

TEST(test_different_paths_get_different_volumes)
{
    char a[400] = "/", b[400] = "/", path[NORMAL_PATH_MAX];

    assert_string_equal(kept_volume_name("p", slice_of_str("//a/b/")).text, "p-a-b");
    assert_string_equal(kept_volume_name("p", slice_of_str("/a-b")).text, "p-a.2db");
    memset(a + 1, 'x', 250);
    memset(b + 1, 'x', 251);
    assert_string_not_equal(kept_volume_name("p", slice_of_str(a)).text,
                            kept_volume_name("p", slice_of_str(b)).text);
    assert_true(name_is_valid(kept_volume_name("p", slice_of_str(a)).text));
    assert_false(kept_volume_path("p", kept_volume_name("p", slice_of_str(a)).text, path));
    assert_false(kept_volume_path("p", "p.cron-tmp", path));
    assert_true(kept_volume_path("p", "p-a.2db.2e-c.20", path));
    assert_string_equal(path, "/a-b./c ");
}

TEST(test_only_a_local_folder_with_files_keeps_its_task_on_a_lost_node)
{
    static const struct {
        const char *task, *change;
        struct source_report report;
        bool waits;
    } rows[] = {
        { FOLDER, nullptr, { .state = SOURCE_FOLDER }, true },
        { FOLDER, nullptr, { .state = SOURCE_FILE }, true },
        { FOLDER, nullptr, { .state = SOURCE_EMPTY }, false },
        { FOLDER, nullptr, { .state = SOURCE_FILE, .has_no_data = true }, false },
        { FOLDER, MARK("/data=cache"), { .state = SOURCE_FOLDER }, false },
        { BIND("/srv", ",'ReadOnly':true"), nullptr, { .state = SOURCE_FOLDER }, false },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct world w;
        const struct id db = create_on_h2(&w, rows[i].task);

        report_folder(&w, 1, rows[i].report);
        if (rows[i].change != nullptr)
            change(&w, &db, rows[i].change);
        lose(&w, 1);
        assert_int_equal(runs_off(&w, &db, 1, 1), !rows[i].waits);
        assert_int_equal(slot_says(&w, &db, "`shoal volume unbind db.1:/srv`"), rows[i].waits);
        world_deinit(&w);
    }
}

TEST(test_an_images_volume_that_shoal_has_named_ties_its_task_unless_it_is_marked)
{
    for (int is_marked = 0; is_marked < 2; is_marked++) {
        struct world w;
        const struct id db = create_on_h2(
            &w, "'ContainerSpec':{'Mounts':[{'Type':'volume','Source':'s_db-data_volume',"
                "'Target':'/data','VolumeOptions':{'Labels':{'" LABEL_VOLUME_CACHE "':'true'}}}]}");

        if (is_marked)
            change(&w, &db, MARK("/data=cache"));
        lose(&w, 1);
        assert_int_equal(runs_off(&w, &db, 1, 1), is_marked);
        world_deinit(&w);
    }
}

TEST(test_a_users_own_cache_label_counts_on_a_volume_that_compose_mode_has_named)
{
    struct service_spec spec = {};
    json_auto_t *json =
        json_pack("{s:s, s:{s:{s:s, s:[{s:s, s:s, s:{s:{s:s}}}]}}}", "Name", "s_db", "TaskTemplate",
                  "ContainerSpec", "Image", "db", "Mounts", "Type", "volume", "Target", "/data",
                  "VolumeOptions", "Labels", LABEL_VOLUME_CACHE, "true");

    assert_int_equal(fields_from_json(&service_spec_type, json, 0, &spec, &world_error), 0);
    assert_int_equal(str_map_set(&spec.labels, LABEL_STACK_READING, "compose"), 0);
    assert_int_equal(image_volumes_name(&(struct image_volumes){}, &spec, &world_error), 0);
    assert_string_equal(spec.task.container->mounts.items[0].source, "s_db-data_volume");
    assert_true(mount_is_cache(&spec, &spec.task.container->mounts.items[0]));
    fields_deinit(&service_spec_type, &spec);
}

TEST(test_a_folder_draws_its_slot_back_even_after_the_service_was_removed)
{
    struct world w;
    struct id db = create_on_h2(&w, FOLDER);

    fill_folder(&w, 1);
    change(&w, &db, SCALE(0));
    change(&w, &db, SCALE(1));
    assert_int_equal(node_of(&w, &db, 1), 1);
    assert_int_equal(world_apply(&w, admit_service_remove(world_admit(&w), &db)), 0);
    pass(&w, 15);
    db = create(&w, "db", FOLDER, "");
    assert_int_equal(node_of(&w, &db, 1), 1);
    world_deinit(&w);
}

TEST(test_a_folder_is_claimed_for_a_task_that_has_ended_before_the_report)
{
    struct world w;
    const struct id db = create_on_h2(&w, FOLDER ",'RestartPolicy':{'Condition':'none'}");

    report(&w, world_task(&w, &db, 1), TASK_FAILED, "");
    pass(&w, 1);
    fill_folder(&w, 1);
    assert_non_null(claim_of(&w, "db.1:/srv"));
    world_deinit(&w);
}

TEST(test_an_update_stays_with_a_folder_that_no_node_has_reported_yet)
{
    struct world w;
    const struct id db = create_on_h2(&w, FOLDER);

    change(&w, &db, FORCE);
    assert_int_equal(node_of(&w, &db, 1), 1);
    world_deinit(&w);
}

TEST(test_a_drain_waits_for_a_folder_until_its_claim_is_unbound)
{
    struct world w;
    const struct id db = create_on_h2(&w, FOLDER);

    fill_folder(&w, 1);
    set_node(&w, 1, AVAILABILITY_DRAIN);
    pass(&w, 600);
    assert_int_equal(node_of(&w, &db, 1), 1);
    assert_null(claim_of(&w, "db.1:/srv")->move);
    assert_true(why_says(&w, &db, "the folder /srv has data"));
    assert_int_equal(world_apply(&w, admit_volume_unbind(world_admit(&w), "db.1:/srv")), 0);
    pass(&w, 30);
    assert_true(runs_off(&w, &db, 1, 1));
    world_deinit(&w);
}

static void drain_h2(struct world *w, const char *version)
{
    struct node_description d = store_node(w->store, &w->nodes[1])->description; /* borrows */

    d.engine.version = unconst(version);
    describe_node(w, &w->nodes[1], &d);
    set_node(w, 1, AVAILABILITY_DRAIN);
    pass(w, 600);
}

/* One report has both the answer and the files. */
static void answer_drain(struct world *w, enum source_state state)
{
    const struct node *n = store_node(w->store, &w->nodes[1]);
    struct node_description d = n->description; /* borrows */

    d.observed.searched_for = n->drained_at;
    d.observed.sources = (struct source_report_list){
        .items = &(struct source_report){ .name = unconst("/srv"), .state = state }, .count = 1
    };
    describe_node(w, &w->nodes[1], &d);
    pass(w, 30);
}

TEST(test_a_drain_waits_until_the_node_has_looked_for_first_files)
{
    for (int is_filled = 0; is_filled < 2; is_filled++) {
        struct world w;
        const struct id db = create_on_h2(&w, FOLDER);

        drain_h2(&w, "0.17.0");
        assert_int_equal(node_of(&w, &db, 1), 1);
        assert_true(why_says(&w, &db, "has yet to report"));
        answer_drain(&w, is_filled ? SOURCE_FOLDER : SOURCE_EMPTY);
        assert_int_equal(runs_off(&w, &db, 1, 1), !is_filled);
        world_deinit(&w);
    }
}

TEST(test_a_drain_does_not_move_a_volume_before_its_task_may_get_another_claim)
{
    struct world w;
    const struct id db = create_on_h2(&w, FOLDER);

    change(
        &w, &db,
        "'TaskTemplate':{'ContainerSpec':{'Mounts':[{'Type':'volume','Source':'up','Target':'/up'},"
        "{'Type':'bind','Source':'/srv','Target':'/data'}]}}");
    list_size(&w, 1, "up", 1);
    drain_h2(&w, "0.17.0");
    assert_null(claim_of(&w, "up")->move);
    answer_drain(&w, SOURCE_EMPTY);
    assert_non_null(claim_of(&w, "up")->move);
    world_deinit(&w);
}

TEST(test_a_drain_waits_for_no_answer_of_a_lost_node_or_of_the_last_release)
{
    for (int is_lost = 0; is_lost < 2; is_lost++) {
        struct world w;
        const struct id db = create_on_h2(&w, FOLDER);
        struct cluster c = *store_the_cluster(w.store); /* borrows */

        c.oldest_release = unconst("0.16");
        assert_int_equal(world_apply(&w, transaction_update(world_admit(&w)->out, OBJECT_CLUSTER,
                                                            cluster_object(&c))),
                         0);
        report_folder(&w, 1, (struct source_report){ .state = SOURCE_EMPTY });
        drain_h2(&w, is_lost ? "0.17.0" : "0.16.0");
        if (is_lost)
            lose(&w, 1);
        assert_true(runs_off(&w, &db, 1, 1));
        world_deinit(&w);
    }
}

TEST(test_a_volume_is_claimed_with_its_first_file_and_then_counts_as_a_named_one)
{
    struct world w;
    const struct id db = create_on_h2(&w, PLAIN);
    const struct kept_volume_name name = volume_of(&db);
    struct plan p;

    list_size(&w, 1, name.text, 0);
    assert_null(claim_of(&w, name.text));
    list_size(&w, 1, name.text, 1);
    assert_non_null(task_volume_find(&world_task(&w, &db, 1)->volumes, name.text));
    plan_init(&p, w.store, w.now, nullptr);
    assert_false(
        writers_may_overlap(&p, &store_service(w.store, &db)->spec, world_task(&w, &db, 1)));
    plan_deinit(&p);
    assert_int_equal(
        last_copies_check(w.store, store_node(w.store, &w.nodes[1]), &(struct errmsg){}),
        ERR_IN_USE);
    change(&w, &db, SCALE(0));
    change(&w, &db, SCALE(1));
    assert_int_equal(node_of(&w, &db, 1), 1);
    assert_true(task_volume_find(&world_task(&w, &db, 1)->volumes, name.text)->must_exist);
    set_node(&w, 1, AVAILABILITY_DRAIN);
    pass(&w, 2);
    assert_non_null(claim_of(&w, name.text)->move);
    set_node(&w, 1, AVAILABILITY_ACTIVE);
    world_deinit(&w);
}

TEST(test_the_claim_on_a_volume_ends_with_its_service_or_with_a_mark)
{
    for (int removes = 0; removes < 2; removes++) {
        struct world w;
        const struct id db = create_on_h2(&w, PLAIN);
        const struct kept_volume_name name = volume_of(&db);

        list_size(&w, 1, name.text, 1);
        if (removes)
            assert_int_equal(world_apply(&w, admit_service_remove(world_admit(&w), &db)), 0);
        else
            change(&w, &db, MARK("/data=cache"));
        pass(&w, 15);
        assert_null(claim_of(&w, name.text));
        world_deinit(&w);
    }
}

TEST(test_files_that_a_slot_has_left_behind_get_no_claim)
{
    struct world w;
    const struct id db = create_on_h2(&w, PLAIN);

    list_size(&w, 0, volume_of(&db).text, 1);
    assert_null(claim_of(&w, volume_of(&db).text));
    world_deinit(&w);
}

TEST(test_one_of_several_replicas_leaves_a_lost_node_but_waits_for_a_reboot)
{
    for (int is_announced = 0; is_announced < 2; is_announced++) {
        struct world w;
        const struct id db = create_on_h2(&w, FOLDER);
        struct node_description d;

        change(&w, &db, SCALE(2));
        fill_folder(&w, 1);
        d = store_node(w.store, &w.nodes[1])->description; /* borrows */
        d.is_departing = is_announced;
        describe_node(&w, &w.nodes[1], &d);
        lose(&w, 1);
        assert_int_equal(runs_off(&w, &db, 1, 1), !is_announced);
        pass(&w, 300);
        assert_true(runs_off(&w, &db, 1, 1));
        assert_int_not_equal(claim_of(&w, "db.1:/srv")->unbound_at, 0);
        assert_false(task_volume_find(&world_task(&w, &db, 1)->volumes, "db.1:/srv")->is_cache);
        world_deinit(&w);
    }
}

TEST(test_a_replica_stays_with_the_directory_of_a_volume_that_all_replicas_mount)
{
    struct world w;
    struct id web;
    size_t node;

    world_init(&w, 3);
    web = create(&w, "web", UPLOADS, "," SCALE(2));
    node = node_of(&w, &web, 2);
    list_size(&w, node, "up", 9);
    change(&w, &web, FORCE);
    set_node(&w, node, AVAILABILITY_DRAIN);
    pass(&w, 60);
    assert_int_equal(node_of(&w, &web, 2), node);
    assert_true(why_says(&w, &web, "the folder up has data"));
    lose(&w, node);
    assert_true(runs_off(&w, &web, 2, node));
    world_deinit(&w);
}

TEST(test_replicas_that_were_scaled_away_return_to_their_directories)
{
    struct world w;
    struct id web;
    size_t nodes[2];

    world_init(&w, 3);
    web = create(&w, "web", UPLOADS, "," SCALE(2));
    for (size_t i = 0; i < 2; i++)
        list_size(&w, nodes[i] = node_of(&w, &web, i + 1), "up", 9 + i);
    change(&w, &web, SCALE(0));
    change(&w, &web, SCALE(1));
    assert_null(claim_of(&w, "up"));
    assert_int_equal(node_of(&w, &web, 1), nodes[0]);
    change(&w, &web, SCALE(2));
    assert_int_equal(node_of(&w, &web, 2), nodes[1]);
    world_deinit(&w);
}

TEST(test_services_of_a_compose_project_that_share_a_folder_run_on_one_node)
{
    static const struct {
        const char *first, *second, *labels;
        bool are_together;
    } rows[] = {
        { FOLDER, FOLDER, COMPOSE, true },
        { FOLDER, BIND("/srv/tv", ",'ReadOnly':true"), COMPOSE, true },
        { BIND("/srv/tv", ",'ReadOnly':true"), FOLDER, COMPOSE, true },
        { BIND("/srv", ",'ReadOnly':true"), BIND("/srv", ",'ReadOnly':true"), COMPOSE, false },
        { FOLDER, BIND("/srv2", ""), COMPOSE, false },
        { FOLDER ON("h1"), FOLDER ON("h2"), COMPOSE, false },
        { FOLDER, FOLDER, "", false },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct world w;
        struct id a, b;

        world_init(&w, 3);
        a = create(&w, "s_a", rows[i].first, rows[i].labels);
        b = create(&w, "s_b", rows[i].second, rows[i].labels);
        assert_int_equal(world_task(&w, &b, 1)->status.state, TASK_RUNNING);
        assert_int_equal(node_of(&w, &a, 1) == node_of(&w, &b, 1), rows[i].are_together);
        world_deinit(&w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_name_tells_its_slot),
        cmocka_unit_test(test_different_paths_get_different_volumes),
        cmocka_unit_test(test_only_a_local_folder_with_files_keeps_its_task_on_a_lost_node),
        cmocka_unit_test(
            test_an_images_volume_that_shoal_has_named_ties_its_task_unless_it_is_marked),
        cmocka_unit_test(
            test_a_users_own_cache_label_counts_on_a_volume_that_compose_mode_has_named),
        cmocka_unit_test(test_a_folder_draws_its_slot_back_even_after_the_service_was_removed),
        cmocka_unit_test(test_a_folder_is_claimed_for_a_task_that_has_ended_before_the_report),
        cmocka_unit_test(test_an_update_stays_with_a_folder_that_no_node_has_reported_yet),
        cmocka_unit_test(test_a_drain_waits_for_a_folder_until_its_claim_is_unbound),
        cmocka_unit_test(test_a_drain_waits_until_the_node_has_looked_for_first_files),
        cmocka_unit_test(test_a_drain_does_not_move_a_volume_before_its_task_may_get_another_claim),
        cmocka_unit_test(test_a_drain_waits_for_no_answer_of_a_lost_node_or_of_the_last_release),
        cmocka_unit_test(
            test_a_volume_is_claimed_with_its_first_file_and_then_counts_as_a_named_one),
        cmocka_unit_test(test_the_claim_on_a_volume_ends_with_its_service_or_with_a_mark),
        cmocka_unit_test(test_files_that_a_slot_has_left_behind_get_no_claim),
        cmocka_unit_test(test_one_of_several_replicas_leaves_a_lost_node_but_waits_for_a_reboot),
        cmocka_unit_test(
            test_a_replica_stays_with_the_directory_of_a_volume_that_all_replicas_mount),
        cmocka_unit_test(test_replicas_that_were_scaled_away_return_to_their_directories),
        cmocka_unit_test(test_services_of_a_compose_project_that_share_a_folder_run_on_one_node),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
