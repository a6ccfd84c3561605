/* What the label shoal.survive does: one directory for each name, placed and sized by Shoal. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/claims/mirror_size.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_stack.h"

#define SIZED(size) "'" LABEL_VOLUME_MIRROR "':'" size "'"

static bool works(const char *name)
{
    return volume_mirror_works(claim_of(&t.l.w, name));
}

static void scale(const struct id *service, uint64_t replicas)
{
    world_change(&t.l.w, service, replicas, "web:1", NULL);
    stack_run(8);
}

/* --- One name is one directory */

TEST(test_replicas_run_on_the_holder_and_fail_over_together)
{
    static const struct part ways[] = {
        { .name = "web", SURVIVES, MOUNTS(MOUNT("a")), 3 },
        { .name = "web", "," SIZED("64M"), MOUNTS(MOUNT("a")), 3 },
        { .name = "web", NULL, MOUNTS(VOLUME_WITH("a", SIZED("64M"))), 3 },
        { .name = "web", SURVIVES, MOUNTS(READS("a")), 3 },
    };

    for (size_t i = 0; i < ARRAY_LEN(ways); i++) {
        struct id web, worker;
        size_t was, next;

        stack_begin();
        web = stack_add(ways[i]);
        worker = stack_add((struct part){ .name = "worker", NULL, MOUNTS(MOUNT("a")), 2 });
        was = holder_of("a");
        next = mirror_node("a");
        assert_true(works("a"));
        assert_int_equal(running_on(&web, was), 3);
        assert_int_equal(running_on(&worker, was), 2);
        set_down(&t.l, was, true);
        stack_run(10);
        assert_int_equal(running_on(&web, next), 3);
        assert_int_equal(running_on(&worker, next), 2);
        (void)end(NULL);
    }
    stack_begin();
}

TEST(test_replicas_without_a_mirror_are_spread_as_before)
{
    struct id web;

    stack_begin();
    web = stack_add((struct part){ .name = "web", NULL, MOUNTS(MOUNT("a")), 3 });
    for (size_t node = 0; node < NODES; node++)
        assert_int_equal(running_on(&web, node), 1);
}

TEST(test_new_replicas_join_a_volume_that_a_command_has_mirrored)
{
    struct id web;

    stack_begin();
    web = stack_add((struct part){ .name = "web", NULL, MOUNTS(MOUNT("a")) });
    assert_int_equal(ask("a", (struct mirror_request){ .size = 64 * MIB }), 0);
    stack_run(10);
    scale(&web, 3);
    assert_int_equal(running_on(&web, holder_of("a")), 3);
}

TEST(test_members_that_share_a_volume_are_not_moved_to_spread_them)
{
    struct id web;
    size_t holder;

    stack_begin();
    web = stack_add(
        (struct part){ .name = "web", SURVIVES, MOUNTS(MOUNT("a") "," MOUNT("b{{.Task.Slot}}")) });
    holder = holder_of("a");
    scale(&web, 2);
    for (int i = 0; i < 400; i++) {
        stack_run(1);
        assert_int_equal(running_on(&web, holder), 2);
    }
}

TEST(test_start_first_keeps_all_replicas_serving_on_the_holder)
{
    struct id web;
    size_t most = 0;

    stack_begin();
    web = stack_add((struct part){ .name = "web",
                                   SURVIVES,
                                   MOUNTS(MOUNT("a")),
                                   3,
                                   ",'UpdateConfig':{'Order':'start-first','Parallelism':1}" });
    assert_false(doctor_says("both write"));
    world_change(&t.l.w, &web, 3, "web:2", NULL);
    for (int i = 0; i < 40; i++) {
        stack_run(1);
        assert_true(running_on(&web, holder_of("a")) >= 3);
        most = MAX(most, running_on(&web, holder_of("a")));
    }
    assert_int_equal(most, 4);
    assert_string_equal(world_task(&t.l.w, &web, 3)->spec.container->image, "web:2");
}

static void list_directories(const uint64_t sizes[NODES])
{
    for (size_t node = 0; node < NODES; node++) {
        struct node_volume files = { .name = (char[]){ "a" }, .size = sizes[node], .made_at = 1 };
        struct node_description d = description_of(node);

        d.volumes = (struct node_volumes){ .list = { &files, 1 }, .is_complete = true };
        describe_as(node, &d);
    }
}

TEST(test_the_label_brings_running_replicas_to_the_largest_directory)
{
    for (size_t i = 0; i < 2 * NODES; i++) {
        uint64_t sizes[NODES] = { 5, 5, 5 };
        struct id web;

        stack_begin();
        web = stack_add((struct part){ .name = "web", NULL, MOUNTS(MOUNT("a")), 3 });
        sizes[i % NODES] = 9;
        list_directories(sizes);
        assert_int_equal(update_from(&t.l.w, &web,
                                     i < NODES ? "'Labels':{'" LABEL_SURVIVE "':'true'}"
                                               : "'Labels':{'" LABEL_SURVIVE
                                                 "':'true'},'TaskTemplate':{'ForceUpdate':1}"),
                         0);
        stack_run(40);
        assert_int_equal(running_on(&web, i % NODES), 3);
        assert_true(doctor_says("has another volume of that name"));
        (void)end(NULL);
    }
    stack_begin();
}

TEST(test_replicas_that_the_holder_cannot_run_keep_running)
{
    struct id web;

    stack_begin();
    (void)stack_add(
        (struct part){ .name = "db", NULL, MOUNTS(MOUNT("a")) "," ON("node.hostname==h1") });
    web = stack_add(
        (struct part){ .name = "web", NULL, MOUNTS(MOUNT("a")) "," ON("node.hostname!=h1"), 2 });
    assert_int_equal(update_from(&t.l.w, &web, "'Labels':{'" LABEL_SURVIVE "':'true'}"), 0);
    assert_int_equal(create_from(&t.l.w,
                                 "'Name':'x','Labels':{'" LABEL_SURVIVE
                                 "':'true'},'TaskTemplate':{" MOUNTS(MOUNT("a")) "}",
                                 &t.l.service),
                     0);
    stack_run(30);
    assert_true(volume_is_mirrored(claim_of(&t.l.w, "a")));
    assert_int_equal(running_on(&web, 1) + running_on(&web, 2), 2);
}

TEST(test_the_first_task_of_a_cluster_waits_for_its_mirrored_volume)
{
    struct id db;

    stack_begin();
    db = stack_add((struct part){ .name = "db", SURVIVES, MOUNTS(MOUNT("a")) });
    assert_int_equal(world_count(&t.l.w, &db, TASK_RUNNING), 1);
    assert_int_equal(store_count(t.l.w.store, OBJECT_TASK), 1);
}

TEST(test_tasks_return_if_another_container_keeps_the_volume_mounted)
{
    for (int is_growth = 0; is_growth < 2; is_growth++) {
        struct id db;

        stack_begin();
        for (size_t node = 0; node < NODES; node++)
            t.says[node] = (struct mirror_status){ .protocol = 2, .cannot_grow_mounted = true };
        db = stack_add((struct part){ .name = "db", SURVIVES, MOUNTS(MOUNT("a")) });
        t.says[holder_of("a")].fsck = (struct fsck_result){ 5, FSCK_CLEAN }; /* an earlier check */
        t.never_unmounts = true;
        if (is_growth)
            t.says[holder_of("a")].used_percent = 60;
        else
            assert_int_equal(ask("a", (struct mirror_request){ .runs_fsck = true }), 0);
        stack_run(30);
        assert_int_equal(running_on(&db, holder_of("a")), 1);
        assert_int_equal(store_count(t.l.w.store, OBJECT_TASK), 2);
        assert_int_equal(mirror_of("a")->set.size, (is_growth ? 4 : 2) * GIB);
        assert_true(doctor_says("stop it first"));
        assert_int_equal(mirror_of("a")->fsck.outcome, is_growth ? FSCK_CLEAN : FSCK_FAILED);
        (void)end(NULL);
    }
    stack_begin();
}

TEST(test_a_refused_growth_is_tried_again_when_the_volume_gets_fuller)
{
    size_t mirror;

    stack_begin();
    for (size_t node = 0; node < NODES; node++)
        t.says[node].protocol = 2;
    (void)stack_add((struct part){ .name = "db", SURVIVES, MOUNTS(MOUNT("a")) });
    mirror = mirror_node("a");
    t.says[mirror].room = 2 * GIB;
    t.errors[mirror] = "no space";
    t.says[holder_of("a")].used_percent = 60;
    stack_run(30);
    t.says[mirror].room = 0;
    t.errors[mirror] = NULL;
    stack_run(5);
    assert_int_equal(mirror_of("a")->size, 2 * GIB);
    t.says[holder_of("a")].used_percent = 63;
    stack_run(1);
    assert_int_equal(mirror_of("a")->size, 4 * GIB);
}

TEST(test_without_the_label_a_replica_keeps_the_directory_that_it_has_written)
{
    struct id web;
    size_t other;

    stack_begin();
    web = stack_add((struct part){ .name = "web", NULL, MOUNTS(MOUNT("a")), 3 });
    assert_int_equal(
        update_from(&t.l.w, &web, "'Labels':{" SIZED("64M") "},'TaskTemplate':{'ForceUpdate':1}"),
        0);
    stack_run(40);
    other = (holder_of("a") + 1) % NODES;
    assert_int_equal(running_on(&web, other), 1);
    scale(&web, 0);
    for (size_t node = 0; node < NODES; node++) { /* the user removes the other directories */
        struct node_description d = description_of(node);

        d.volumes.is_complete = node != holder_of("a");
        describe_as(node, &d);
    }
    scale(&web, 3);
    assert_int_equal(running_on(&web, holder_of("a")), 3);
}

TEST(test_a_service_that_cannot_reach_the_holder_gets_no_second_directory)
{
    struct id other;

    stack_begin();
    (void)stack_add(
        (struct part){ .name = "db", SURVIVES, MOUNTS(MOUNT("a")) "," ON("node.hostname!=h3") });
    other = stack_add(
        (struct part){ .name = "x", SURVIVES, MOUNTS(MOUNT("a")) "," ON("node.hostname==h3") });
    assert_int_equal(running_on(&other, 2), 0);
}

TEST(test_the_mirror_needs_room_for_all_replicas)
{
    stack_begin();
    (void)stack_add((struct part){
        .name = "web",
        SURVIVES,
        MOUNTS(MOUNT("a")) ",'Resources':{'Reservations':{'MemoryBytes':2000000000}}",
        3 });
    for (size_t node = 0; node < NODES; node++) {
        struct node_description d = description_of(node);

        d.resources.memory_bytes = node == holder_of("a") ? d.resources.memory_bytes : 5000000000;
        describe_as(node, &d);
    }
    stack_run(3);
    assert_true(doctor_says("because of its reservations"));
    assert_false(mirror_of("a")->is_misplaced); /* two replicas there are better than none */
}

/* --- Which volumes, and where */

TEST(test_caches_and_shares_get_no_mirror)
{
    stack_begin();
    (void)stack_add((struct part){
        .name = "db",
        SURVIVES,
        MOUNTS(MOUNT("a") "," VOLUME_WITH(
            "b", "'" LABEL_VOLUME_CACHE
                 "':'true'") ","
                             "{'Type':'volume','Source':'c','Target':'/"
                             "c','VolumeOptions':{'DriverConfig':{'Options':{'type':'nfs'}}}}") });
    assert_true(works("a"));
    assert_null(mirror_of("b"));
    assert_null(store_find_name(t.l.w.store, OBJECT_VOLUME, "c"));
}

static void add_outside_stack(const char *name, const char *mount)
{
    char spec[512];

    (void)snprintf(spec, sizeof(spec),
                   "'Name':'%s','Labels':{'" LABEL_SURVIVE
                   "':'true'},'TaskTemplate':{" MOUNTS("%s") "}",
                   name, mount);
    assert_int_equal(create_from(&t.l.w, spec, &(struct id){ "" }), 0);
}

TEST(test_holders_are_spread_although_one_node_has_fewer_tasks)
{
    stack_begin();
    (void)stack_add((struct part){ .name = "busy", NULL, ON("node.hostname!=h1"), 8 });
    add_outside_stack("x", MOUNT("a"));
    add_outside_stack("y", MOUNT("b"));
    (void)stack_add((struct part){ .name = "z", SURVIVES, MOUNTS(MOUNT("c")) });
    assert_int_equal(1u << holder_of("a") | 1u << holder_of("b") | 1u << holder_of("c"), 7);
}

TEST(test_volumes_of_two_nodes_are_gathered_for_a_service_that_mounts_both)
{
    struct id both;

    stack_begin();
    (void)stack_add((struct part){ .name = "x", SURVIVES, MOUNTS(MOUNT("a")) });
    add_outside_stack("y", MOUNT("b"));
    stack_run(10);
    assert_int_not_equal(holder_of("a"), holder_of("b"));
    both = stack_add((struct part){ .name = "both", SURVIVES, MOUNTS(MOUNT("a") "," READS("b")) });
    stack_run(20);
    assert_int_equal(holder_of("a"), holder_of("b"));
    assert_int_equal(running_on(&both, holder_of("a")), 1);
    assert_int_equal(mirror_node("a"), mirror_node("b"));
    assert_true(works("a") && works("b"));
}

static void set_size(const char *name, uint64_t size)
{
    struct volume v = *claim_of(&t.l.w, name); /* borrows */

    v.size = size;
    store_as(OBJECT_VOLUME, volume_object(&v));
}

TEST(test_the_smaller_volume_moves_unless_a_constraint_forbids_that)
{
    for (size_t i = 0; i < 4; i++) {
        const size_t small = i % 2, large = 1 - small;
        const bool is_forbidden = i >= 2;
        /* The service of "a" starts on h1, and that of "b" on h2. Both may run on h3. */
        const char *const tasks[2][2] = {
            { MOUNTS(MOUNT("a")), MOUNTS(MOUNT("a")) "," ON("node.hostname!=h2") },
            { MOUNTS(MOUNT("b")), MOUNTS(MOUNT("b")) "," ON("node.hostname!=h1") },
        };

        stack_begin();
        for (size_t k = 0; k < 2; k++) {
            set_down(&t.l, 1 - k, true);
            set_down(&t.l, 2, true);
            (void)stack_add_at_once(
                (struct part){ .name = names[k], SURVIVES, tasks[k][is_forbidden && k == small] });
            set_down(&t.l, 1 - k, false);
            set_down(&t.l, 2, false);
            stack_run(12);
        }
        set_size(names[small], 5);
        set_size(names[large], 9);
        (void)stack_add(
            (struct part){ .name = "both", SURVIVES, MOUNTS(MOUNT("a") "," MOUNT("b")) });
        stack_run(20);
        assert_int_equal(holder_of("a"), is_forbidden ? small : large);
        assert_int_equal(holder_of("b"), holder_of("a"));
        (void)end(NULL);
    }
    stack_begin();
}

TEST(test_a_further_volume_of_a_task_gets_its_mirror_beside_the_first)
{
    begin_plain();
    assert_int_equal(ask("a", (struct mirror_request){ .size = 64 * MIB }), 0);
    run(10);
    t.mirror = mirror_node("a");
    assert_int_equal(ask("b", (struct mirror_request){ .size = 64 * MIB }), 0);
    run(10);
    assert_int_equal(mirror_node("a"), t.mirror);
    assert_int_equal(mirror_node("b"), t.mirror);
}

TEST(test_without_the_label_a_user_gathers_the_volumes)
{
    stack_begin();
    (void)stack_add((struct part){ .name = "x", SURVIVES, MOUNTS(MOUNT("a")) });
    add_outside_stack("y", MOUNT("b"));
    stack_run(10);
    (void)stack_add((struct part){ .name = "both", NULL, MOUNTS(MOUNT("a") "," MOUNT("b")) });
    assert_int_not_equal(holder_of("a"), holder_of("b"));
}

TEST(test_the_label_converts_a_running_volume_and_its_removal_converts_it_back)
{
    struct id db;

    stack_begin();
    db = stack_add((struct part){ .name = "db", NULL, MOUNTS(MOUNT("a")) });
    assert_int_equal(update_from(&t.l.w, &db, "'Labels':{'" LABEL_SURVIVE "':'true'}"), 0);
    stack_run(15);
    assert_true(works("a"));
    assert_int_equal(update_from(&t.l.w, &db, "'Labels':{'" LABEL_SURVIVE "':'false'}"), 0);
    stack_run(15);
    assert_null(mirror_of("a"));
    assert_int_equal(running_on(&db, holder_of("a")), 1);
}

/* --- Sizes */

static void set_rooms(uint64_t room)
{
    for (size_t node = 0; node < NODES; node++) {
        struct node_description d = description_of(node);

        d.disk_room = room;
        describe_as(node, &d);
    }
}

TEST(test_a_stack_stays_together_and_off_a_small_machine)
{
    for (size_t small = 0; small < NODES; small++) {
        struct node_description d;

        stack_begin();
        set_rooms(40 * (uint64_t)GIB);
        d = description_of(small);
        d.disk_room = 10 * (uint64_t)GIB;
        describe_as(small, &d);
        (void)stack_add_at_once((struct part){ .name = "db", SURVIVES, MOUNTS(MOUNT("a")) });
        (void)stack_add((struct part){ .name = "web", SURVIVES, MOUNTS(MOUNT("b")) });
        assert_int_not_equal(holder_of("a"), small);
        assert_int_not_equal(mirror_node("a"), small);
        assert_int_equal(holder_of("b"), holder_of("a"));
        assert_int_equal(mirror_node("b"), mirror_node("a"));
        (void)end(NULL);
    }
    stack_begin();
}

TEST(test_a_thin_volume_takes_only_its_margin)
{
    stack_begin();
    set_rooms(40 * (uint64_t)GIB);
    (void)stack_add((struct part){ .name = "db", SURVIVES, MOUNTS(MOUNT("a")) });
    assert_int_equal(mirror_of("a")->set.size, 40 * (uint64_t)GIB);
    assert_int_equal(mirror_space(mirror_of("a")), MIRROR_MARGIN);
}

static int ask_for_empty(const char *name)
{
    return ask(name, (struct mirror_request){ .holder = t.l.w.nodes[1].text, .files = 9 * GIB });
}

TEST(test_an_imported_volume_stays_an_image_and_gets_its_mirror_with_the_label)
{
    struct id db, image;

    stack_begin();
    set_rooms(40 * (uint64_t)GIB);
    assert_int_equal(ask_for_empty("a"), 0);
    stack_run(10);
    assert_true(mirror_is_thin(mirror_of("a")) && mirror_of("a")->is_mounted);
    image = mirror_of("a")->set.holder.id;
    db = stack_add((struct part){ .name = "db", NULL, MOUNTS(MOUNT("a")) });
    assert_int_equal(running_on(&db, 1), 1);
    assert_true(id_is_none(&mirror_of("a")->set.mirror.node_id));
    assert_int_equal(update_from(&t.l.w, &db, "'Labels':{'" LABEL_SURVIVE "':'true'}"), 0);
    stack_run(15);
    assert_true(works("a"));
    assert_true(id_equal(&mirror_of("a")->set.holder.id, &image));
    assert_int_equal(update_from(&t.l.w, &db, "'Labels':{'" LABEL_SURVIVE "':'false'}"), 0);
    stack_run(15);
    assert_false(volume_is_mirrored(claim_of(&t.l.w, "a")));
}

TEST(test_a_command_gives_the_volume_of_an_unfinished_import_its_mirror)
{
    stack_begin();
    set_rooms(40 * (uint64_t)GIB);
    assert_int_equal(ask_for_empty("a"), 0);
    (void)stack_add((struct part){ .name = "db", NULL, MOUNTS(MOUNT("a")) });
    assert_int_equal(ask("a", (struct mirror_request){ .min_copies = 2 }), 0);
    stack_run(15);
    assert_true(works("a"));
}

TEST(test_only_a_new_name_on_a_roomy_node_begins_empty)
{
    stack_begin();
    set_rooms(40 * (uint64_t)GIB);
    (void)stack_add((struct part){ .name = "db", NULL, MOUNTS(MOUNT("a")) });
    assert_int_equal(ask_for_empty("a"), ERR_CONFLICT);
    assert_int_equal(ask("b", (struct mirror_request){ .files = GIB }), ERR_INVALID);
    assert_int_equal(
        ask("b", (struct mirror_request){ .holder = t.l.w.nodes[1].text, .size = GIB }),
        ERR_INVALID);
    set_rooms(GIB);
    assert_int_equal(ask("b", (struct mirror_request){ .holder = t.l.w.nodes[1].text }),
                     ERR_CONFLICT);
}

TEST(test_the_first_size_follows_the_files_and_the_disk)
{
    static const struct {
        const char *rule;
        uint64_t files_mib, room_mib, size_mib;
    } rows[] = {
        { "an empty volume gets 2 GiB if the free space is unknown", 0, 0, 2048 },
        { "or a sixteenth of the free space", 0, 4095, 128 },
        { "and at least 128 MiB", 0, 500, 128 },
        { "files fill less than half of it", 1000, 0, 2560 },
        { "and less than 70 % of a large one", 20000, 0, 32064 },
        { "it leaves half of the free space", 1000, 3000, 1536 },
        { "but the files must fit", 1000, 1500, 1280 },
    };

    stack_begin();
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct node_volume files = { .name = (char[]){ "a" }, .size = rows[i].files_mib * MIB };
        const struct node n = { .description = { .disk_room = rows[i].room_mib * MIB,
                                                 .volumes.list = { &files, 1 } } };
        const struct wanted_volume w = { "a", MIRROR_SIZE_MIN, .is_sized_by_shoal = true };
        struct plan p;
        uint64_t size;

        plan_init(&p, t.l.w.store, t.l.w.now, NULL);
        size = mirror_size_at_first(&p, &w, &n).mirror_size;
        plan_deinit(&p);
        if (size != rows[i].size_mib * MIB)
            fail_msg("%s: %llu MiB", rows[i].rule, (unsigned long long)(size / MIB));
    }
}

TEST(test_a_volume_grows_ahead_of_its_files)
{
    static const struct {
        const char *rule;
        uint64_t size_mib;
        unsigned percent;
        uint64_t room_mib, next_mib, refused_mib;
        enum mirror_growth growth;
    } rows[] = {
        { .rule = "an empty volume stays small", 512, 15, 40000, 512 },
        { .rule = "one in use gets ahead of an import", 512, 16, 40000, 2048 },
        { .rule = "with a sixteenth of the free space", 512, 16, 20000, 1024 },
        { .rule = "then half full is not enough", 2048, 50, 100000, 2048 },
        { .rule = "beyond that it doubles", 1024, 51, 100000, 2048 },
        { .rule = "up to 16 GiB", 16384, 51, 100000, 32768 },
        { .rule = "a larger one waits for 70 %", 32768, 70, 100000, 32768 },
        { .rule = "and gains 16 GiB", 32768, 71, 100000, 49152 },
        { .rule = "or a quarter", 131072, 71, 100000, 163840 },
        { .rule = "it leaves half of the free space", 1024, 90, 1000, 1472 },
        { .rule = "and takes no tiny step", 1024, 90, 100, 1024 },
        { .rule = "a refusal halves the step", 1024, 90, 100000, 1536, .refused_mib = 2048 },
        { .rule = "until none is left", 1024, 90, 100000, 1024, .refused_mib = 1088 },
        { .rule = "a size that was reached later is no refusal",
          1024,
          90,
          100000,
          2048,
          .refused_mib = 1024 },
        { .rule = "the file system must have grown first",
          1024,
          90,
          100000,
          1024,
          .growth = GROWTH_RESIZING },
    };

    stack_begin();
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct volume_mirror m = { .set = { .size = rows[i].size_mib * MIB,
                                            .mirror.node_id = t.l.w.nodes[1] },
                                   .size = rows[i].size_mib * MIB,
                                   .refused_size = rows[i].refused_mib * MIB,
                                   .used_percent = rows[i].percent,
                                   .growth = rows[i].growth,
                                   .is_mounted = true };
        struct plan p;
        uint64_t size;

        set_rooms(rows[i].room_mib * MIB);
        plan_init(&p, t.l.w.store, t.l.w.now, NULL);
        size = mirror_size_next(&p, &(struct volume){ .node_id = t.l.w.nodes[0], .mirror = &m });
        plan_deinit(&p);
        if (size != rows[i].next_mib * MIB)
            fail_msg("%s: %llu MiB", rows[i].rule, (unsigned long long)(size / MIB));
    }
}

TEST(test_only_a_size_that_shoal_has_chosen_grows_by_itself)
{
    struct id db;

    stack_begin();
    for (size_t node = 0; node < NODES; node++)
        t.says[node].protocol = 2;
    db = stack_add((struct part){
        .name = "db", SURVIVES, MOUNTS(MOUNT("a") "," VOLUME_WITH("b", SIZED("64M"))) });
    assert_int_equal(mirror_of("a")->set.size, 2 * GIB);
    t.l.service = db;
    {
        const struct id task = db_task();

        t.says[holder_of("a")].used_percent = 60;
        stack_run(1);
        t.says[holder_of("a")].used_percent = 30;
        stack_run(10);
        assert_int_equal(mirror_of("a")->set.size, 4 * GIB);
        assert_int_equal(mirror_of("b")->set.size, 64 * MIB);
        assert_true(db_still_runs(task));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_replicas_run_on_the_holder_and_fail_over_together, end),
        cmocka_unit_test_teardown(test_replicas_without_a_mirror_are_spread_as_before, end),
        cmocka_unit_test_teardown(test_new_replicas_join_a_volume_that_a_command_has_mirrored, end),
        cmocka_unit_test_teardown(test_members_that_share_a_volume_are_not_moved_to_spread_them,
                                  end),
        cmocka_unit_test_teardown(test_start_first_keeps_all_replicas_serving_on_the_holder, end),
        cmocka_unit_test_teardown(test_the_label_brings_running_replicas_to_the_largest_directory,
                                  end),
        cmocka_unit_test_teardown(test_replicas_that_the_holder_cannot_run_keep_running, end),
        cmocka_unit_test_teardown(test_the_first_task_of_a_cluster_waits_for_its_mirrored_volume,
                                  end),
        cmocka_unit_test_teardown(test_tasks_return_if_another_container_keeps_the_volume_mounted,
                                  end),
        cmocka_unit_test_teardown(test_a_refused_growth_is_tried_again_when_the_volume_gets_fuller,
                                  end),
        cmocka_unit_test_teardown(
            test_without_the_label_a_replica_keeps_the_directory_that_it_has_written, end),
        cmocka_unit_test_teardown(
            test_a_service_that_cannot_reach_the_holder_gets_no_second_directory, end),
        cmocka_unit_test_teardown(test_the_mirror_needs_room_for_all_replicas, end),
        cmocka_unit_test_teardown(test_caches_and_shares_get_no_mirror, end),
        cmocka_unit_test_teardown(test_holders_are_spread_although_one_node_has_fewer_tasks, end),
        cmocka_unit_test_teardown(
            test_volumes_of_two_nodes_are_gathered_for_a_service_that_mounts_both, end),
        cmocka_unit_test_teardown(test_the_smaller_volume_moves_unless_a_constraint_forbids_that,
                                  end),
        cmocka_unit_test_teardown(test_a_further_volume_of_a_task_gets_its_mirror_beside_the_first,
                                  end),
        cmocka_unit_test_teardown(test_without_the_label_a_user_gathers_the_volumes, end),
        cmocka_unit_test_teardown(
            test_the_label_converts_a_running_volume_and_its_removal_converts_it_back, end),
        cmocka_unit_test_teardown(test_a_stack_stays_together_and_off_a_small_machine, end),
        cmocka_unit_test_teardown(test_the_first_size_follows_the_files_and_the_disk, end),
        cmocka_unit_test_teardown(test_a_thin_volume_takes_only_its_margin, end),
        cmocka_unit_test_teardown(
            test_an_imported_volume_stays_an_image_and_gets_its_mirror_with_the_label, end),
        cmocka_unit_test_teardown(test_only_a_new_name_on_a_roomy_node_begins_empty, end),
        cmocka_unit_test_teardown(
            test_a_command_gives_the_volume_of_an_unfinished_import_its_mirror, end),
        cmocka_unit_test_teardown(test_a_volume_grows_ahead_of_its_files, end),
        cmocka_unit_test_teardown(test_only_a_size_that_shoal_has_chosen_grows_by_itself, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
