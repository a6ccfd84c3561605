/* The answer to "would we survive?", the warnings before a change, and the findings of both. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/manager/explain/health.h"
#include "node/manager/storage/survival/exposure.h"
#include "node/manager/storage/survival/survival.h"
#include "tests/support/oom.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_survival.h"

static enum reachability reach(UNUSED void *ctx, UNUSED const struct id *manager)
{
    return REACHABILITY_REACHABLE;
}

static bool finds(const char *text)
{
    struct cluster_health health = { 0 };
    bool is_found = false;

    assert_int_equal(health_check(t.l.w.store, &(struct health_view){ .reachability = reach },
                                  t.l.w.now.wall, &health),
                     0);
    for (size_t i = 0; i < health.findings.count; i++)
        is_found = is_found || strstr(health.findings.items[i].message, text) != NULL;
    fields_deinit(&cluster_health_type, &health);
    return is_found;
}

/* --- The cost of a loss */

#define REPLICATES ",'" LABEL_SELF_REPLICATING "':'true'"

TEST(test_the_cost_of_losing_the_node_of_a_task)
{
    static const struct {
        struct part part;
        const char *cost;
    } rows[] = {
        { .part = { .name = "s" }, "seconds: service s restarts on h" },
        { .part = { .name = "s", .replicas = 2 }, "nothing" },
        { .part = { .name = "s", .task = ON("node.hostname==h1"), 2 },
          "outage: service s could run nowhere else: no suitable" },
        { .part = { .name = "s", .task = MOUNTS(MOUNT("a")) },
          "data: volume a has no mirror, and no backup" },
        { .part = { .name = "s", .task = MOUNTS(MOUNT("a")), 3 },
          "data: service s has a directory of its own" },
        { .part = { .name = "s", .task = MOUNTS(READS("a")), 3 }, "nothing" },
        { .part = { .name = "s", SURVIVES, MOUNTS(MOUNT("a")), 3 },
          "seconds: volume a fails over to h" },
        { .part = { .name = "s", SURVIVES REPLICATES, MOUNTS(MOUNT("a{{.Task.Slot}}")), 3 },
          "seconds: service s continues with 2 of its 3 members" },
        { .part = { .name = "s", SURVIVES REPLICATES, MOUNTS(MOUNT("a")), 3 },
          "seconds: service s continues with 2 of its 3 members" },
        { .part = { .name = "s", SURVIVES REPLICATES, MOUNTS(MOUNT("a{{.Task.Slot}}")), 2 },
          "outage: only 1 of the 2 members" },
        { .part = { .name = "s",
                    SURVIVES REPLICATES,
                    MOUNTS(MOUNT("a{{.Task.Slot}}")) "," ON("node.hostname==h1"),
                    3 },
          "data: only 0 of the 3 members" },
        { .part = { .name = "s", SURVIVES, MOUNTS(MOUNT("a")) "," ON("node.hostname==h1") },
          "data: volume a has no mirror yet" },
        { .part = { .name = "s",
                    .task = MOUNTS(VOLUME_WITH("a", "'" LABEL_VOLUME_CACHE "':'true'")) },
          "seconds: service s restarts" },
        { .part = { .name = "s", .task = MOUNTS(BIND("/srv/x", "")), 2 },
          "data: service s writes to the host's path /srv/x" },
        { .part = { .name = "s", .task = MOUNTS(BIND("/srv/x", ",'ReadOnly':true")), 2 },
          "nothing" },
        { .part = { .name = "s", .task = MOUNTS(BIND("/var/run/docker.sock", "")), 2 }, "nothing" },
        { .part = { .name = "s", .task = MOUNTS(BIND("/runs", "")), 2 }, "data: " },
        { .part = { .name = "s", .task = MOUNTS("{'Type':'volume','Target':'/x'}"), 2 },
          "data: service s has an anonymous" },
        { .part = { .name = "s", .task = MOUNTS("{'Type':'tmpfs','Target':'/x'}"), 2 }, "nothing" },
        { .part = { .name = "s",
                    .task = MOUNTS("{'Type':'volume','Source':'a{{.Node.ID}}','Target':'/x'}"),
                    2 },
          "data: service s has a volume a{{.Node.ID}} of its own" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct id id;

        begin_reported();
        id = stack_add(rows[i].part);
        expect_loss(node_of(&id), rows[i].cost);
        (void)end(NULL);
    }
    begin_reported();
}

TEST(test_a_global_service_needs_another_node_and_keeps_its_data_on_each)
{
    begin_reported();
    (void)stack_add((struct part){ .name = "all", .more = GLOBAL });
    expect_loss(0, "nothing");
    (void)stack_add(
        (struct part){ .name = "one", .task = ON("node.hostname==h1"), .more = GLOBAL });
    expect_loss(0, "outage: the global service one");
    (void)stack_add((struct part){ .name = "data", .task = MOUNTS(MOUNT("a")), .more = GLOBAL });
    expect_loss(0, "data: service data has a volume a of its own");
}

TEST(test_the_verdict_states_the_longest_write_delay_of_the_lost_volumes)
{
    static const char *const delays[][2] = { { "5s", "30s" }, { "30s", "5s" } };

    for (size_t i = 0; i < ARRAY_LEN(delays); i++) {
        struct errmsg labels[2];

        if (i > 0)
            (void)end(NULL);
        for (size_t k = 0; k < 2; k++)
            errmsg_set(&labels[k], 0,
                       ",'" LABEL_SURVIVE "':'true','" LABEL_VOLUME_WRITE_DELAY "':'%s'",
                       delays[i][k]);
        begin_reported();
        (void)stack_add((struct part){ .name = "x", labels[0].text, MOUNTS(MOUNT("a")) });
        (void)stack_add((struct part){ .name = "y", labels[1].text, MOUNTS(MOUNT("b")) });
        (void)stack_add(
            (struct part){ .name = "both", SURVIVES, MOUNTS(MOUNT("a") "," MOUNT("b")) });
        assert_int_equal(holder_of("a"), holder_of("b"));
        assert_non_null(strstr(loss_of(holder_of("a")).text, "unsynced writes of the last 30 s"));
    }
}

TEST(test_the_mirrors_node_costs_a_pause_and_the_third_nothing)
{
    begin_reported();
    (void)stack_add((struct part){ .name = "db", SURVIVES, MOUNTS(MOUNT("a")) });
    expect_loss(mirror_node("a"), "seconds: writes to volume a pause");
    expect_loss(NODES - holder_of("a") - mirror_node("a"), "nothing");
    assert_false(finds("survive"));
    assert_int_equal(ask("a", (struct mirror_request){ .min_copies = 2 }), 0);
    stack_run(3);
    expect_loss(mirror_node("a"), "outage: writes to volume a would wait for a new mirror");
    expect_loss(holder_of("a"), "outage: writes to volume a would wait for a new mirror");
}

TEST(test_without_a_quorum_only_what_runs_elsewhere_continues)
{
    struct id one;

    begin_reported();
    (void)stack_add((struct part){ .name = "db", SURVIVES, MOUNTS(MOUNT("a")) });
    set_down(&t.l, NODES - holder_of("a") - mirror_node("a"), true);
    stack_run(3);
    expect_loss(holder_of("a"), "outage: the managers would have no quorum, so volume a");
    expect_loss(mirror_node("a"), "outage: the managers would have no quorum, so writes");
    assert_true(finds("stack blog would not survive the loss of h"));
    (void)end(NULL);
    begin_reported();
    set_down(&t.l, 2, true);
    (void)stack_add((struct part){ .name = "two", .replicas = 2 });
    expect_loss(0, "nothing");
    one = stack_add((struct part){ .name = "one" });
    expect_loss(node_of(&one), "outage: the managers would have no quorum, so service one");
    assert_false(finds("survive")); /* it has not asked to */
}

TEST(test_replacements_compete_for_the_room_that_is_left)
{
    begin_reported();
    (void)stack_add(
        (struct part){ .name = "fill", .task = RESERVES(5) "," ON("node.hostname==h2") });
    (void)stack_add(
        (struct part){ .name = "fill2", .task = RESERVES(8) "," ON("node.hostname==h3") });
    (void)stack_add((struct part){ .name = "x", .task = RESERVES(3) });
    expect_loss(0, "seconds: service x restarts on h2");
    (void)stack_add((struct part){ .name = "y", .task = RESERVES(3) });
    expect_loss(0, "outage: service ");
}

TEST(test_a_volume_without_a_mirror_holds_back_its_group)
{
    struct survival all;

    begin_plain();
    make_all_managers();
    mirror_volumes(1);
    expect_loss(t.holder, "data: volume b has no mirror");
    assert_true(finds("volume b has no mirror and no backup"));
    assert_false(finds("volume a has no mirror and"));
    all = rehearse();
    assert_true(all.stacks.items[0].is_service && !all.stacks.items[0].is_asked);
    assert_int_equal(all.stacks.items[0].backups.count, 2);
    assert_int_equal(all.nodes.count, NODES);
    for (size_t i = 1; i < NODES; i++)
        assert_true(strcmp(all.nodes.items[i - 1], all.nodes.items[i]) < 0);
    fields_deinit(&survival_type, &all);
}

static size_t count_idle(void)
{
    struct survival all = rehearse();
    const size_t count = all.stacks.items[0].unknown.count;

    fields_deinit(&survival_type, &all);
    return count;
}

TEST(test_a_service_that_is_not_running_is_named)
{
    struct id id;

    begin_reported();
    id = stack_add_at_once((struct part){ .name = "s" });
    assert_int_equal(count_idle(), 1);
    stack_run(1);
    assert_int_equal(count_idle(), 0);
    world_report(&t.l.w, world_task(&t.l.w, &id, 1), TASK_FAILED, 1);
    (void)world_settle(&t.l.w);
    assert_int_equal(count_idle(), 1);
    for (int i = 0; i < 20 && world_count(&t.l.w, &id, TASK_RUNNING) == 0; i++)
        stack_run(1);
    assert_int_equal(world_count(&t.l.w, &id, TASK_RUNNING), 1);
    assert_int_equal(count_idle(), 1); /* it may fail again at once */
    stack_run(6);
    assert_int_equal(count_idle(), 0);
    (void)stack_add((struct part){ .name = "nowhere", .task = ON("node.hostname==h9") });
    assert_int_equal(count_idle(), 1);
}

TEST(test_plain_volumes_alone_are_no_finding)
{
    begin_plain();
    assert_false(finds("no mirror"));
}

TEST(test_a_mirror_that_could_not_take_over_is_an_outage)
{
    struct node_description d;

    begin_reported();
    (void)stack_add((struct part){ .name = "db", SURVIVES, MOUNTS(MOUNT("a")) });
    d = description_of(mirror_node("a"));
    d.problems.disk_full = true;
    describe_as(mirror_node("a"), &d);
    expect_loss(holder_of("a"), "outage: service db could run nowhere else");
    d = description_of(mirror_node("a"));
    d.problems.mirror_failure = (char[]){ "no FUSE" };
    describe_as(mirror_node("a"), &d);
    expect_loss(holder_of("a"), "outage: volume a could not fail over: node h");
}

TEST(test_a_rehearsal_without_memory_fails_whole)
{
    int rc = -1;

    begin_reported();
    (void)stack_add((struct part){ .name = "db", SURVIVES, MOUNTS(MOUNT("a")), 2, PUBLISHES });
    (void)stack_add((struct part){ .name = "one", .task = MOUNTS(BIND("/srv", "")) });
    for (unsigned n = 1; rc < 0; n++) {
        struct survival all = { 0 };

        oom_fail_at(n);
        rc = survival_rehearse(t.l.w.store, t.l.w.now.wall, SURVIVAL_OF_ALL, &all);
        assert_int_equal(rc, oom_has_failed() ? -ENOMEM : 0);
        assert_int_equal(all.stacks.count, rc == 0);
        fields_deinit(&survival_type, &all);
    }
}

/* --- Warnings */

static struct errmsg warnings_of(struct part part)
{
    const struct id id = stack_add_at_once(part);
    const struct service_spec *spec = &store_service(t.l.w.store, &id)->spec;
    struct str_list texts = { 0 };
    struct errmsg all = { "" };

    assert_int_equal(exposure_warn(t.l.w.store, spec, &texts), 0);
    assert_int_equal(exposure_warn_of_cluster(t.l.w.store, spec, &texts), 0);
    for (size_t i = texts.count; i-- > 0;)
        errmsg_prefix(&all, 0, "%.140s", texts.items[i]);
    str_list_clear(&texts);
    return all;
}

TEST(test_a_change_names_what_would_not_survive)
{
    static const struct {
        struct part part;
        const char *warning; /* NULL: none */
        size_t workers;
    } rows[] = {
        { .part = { .name = "s", SURVIVES, MOUNTS(MOUNT("a")), 3 } },
        { .part = { .name = "s", NULL, MOUNTS(MOUNT("a")), 3 },
          "directory of its own for volume a" },
        { .part = { .name = "s", NULL, MOUNTS(MOUNT("a")) "," ON("node.hostname==h1"), 3 } },
        { .part = { .name = "s", NULL, MOUNTS(READS("a")), 3 } },
        { .part = { .name = "s",
                    NULL,
                    MOUNTS(BIND("/srv", "")) "," ON("node.hostname==h1"),
                    .more = PUBLISHES },
          .workers = 2 },
        { .part = { .name = "s", SURVIVES, MOUNTS(BIND("/srv", "")) }, "host's path /srv" },
        { .part = { .name = "s",
                    SURVIVES,
                    MOUNTS(BIND("/srv", "") ",{'Type':'volume','Target':'/y'}") },
          "anonymous volume at /y" },
        { .part = { .name = "s",
                    SURVIVES,
                    MOUNTS("{'Type':'volume','Source':'a','Target':'/"
                           "a','VolumeOptions':{'DriverConfig':{'Options':{"
                           "'o':'bind','device':'/srv/a'}}}}") },
          "host's path /srv/a" },
        { .part = { .name = "s", SURVIVES, MOUNTS(READS("a")), .more = GLOBAL },
          "global service sees the files" },
        { .part = { .name = "s", SURVIVES, MOUNTS(MOUNT("a")) ",'Placement':{'MaxReplicas':2}", 3 },
          "max_replicas_per_node" },
        { .part = { .name = "s",
                    SURVIVES,
                    MOUNTS(MOUNT("a")) ",'Placement':{'MaxReplicas':3}",
                    3 } },
        { .part = { .name = "s",
                    SURVIVES,
                    MOUNTS(MOUNT("a")),
                    2,
                    ",'EndpointSpec':{'Ports':[{'TargetPort':80,'PublishedPort':80,'PublishMode':'"
                    "host'}]}" },
          "a port in host mode" },
        { .part = { .name = "s", SURVIVES, ON("node.hostname==h2") }, "the loss of h2" },
        { .part = { .name = "s", SURVIVES, ON("node.hostname!=h2") } },
        { .part = { .name = "s", SURVIVES, .more = PUBLISHES }, "no floating address" },
        { .part = { .name = "s", SURVIVES }, "has only two", .workers = 1 },
        { .part = { .name = "s", SURVIVES }, "has only one", .workers = 2 },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct errmsg all;

        begin_reported();
        for (size_t k = 0; k < rows[i].workers; k++)
            set_role(NODES - 1 - k, ROLE_WORKER);
        all = warnings_of(rows[i].part);
        if (rows[i].warning == NULL ? all.text[0] != '\0'
                                    : strstr(all.text, rows[i].warning) == NULL)
            fail_msg("row %zu: \"%s\"", i, all.text);
        (void)end(NULL);
    }
    begin_reported();
}

TEST(test_a_change_that_ends_a_mirror_says_so)
{
    struct str_list texts = { 0 };
    struct service_spec spec;
    struct id db;

    begin_reported();
    db = stack_add((struct part){ .name = "db", SURVIVES, MOUNTS(MOUNT("a")) });
    spec = store_service(t.l.w.store, &db)->spec; /* borrows */
    assert_int_equal(exposure_warn(t.l.w.store, &spec, &texts), 0);
    assert_int_equal(texts.count, 0);
    spec.labels = (struct str_map){ 0 };
    assert_int_equal(exposure_warn(t.l.w.store, &spec, &texts), 0);
    assert_int_equal(texts.count, 1);
    assert_non_null(strstr(texts.items[0], "volume a loses its mirror"));
    str_list_clear(&texts);
}

TEST(test_doctor_never_advises_to_remove_a_directory_that_a_task_uses)
{
    struct id web;

    begin_reported();
    (void)stack_add((struct part){ .name = "worker", NULL, MOUNTS(MOUNT("a")) });
    web = stack_add((struct part){ .name = "web", NULL, MOUNTS(MOUNT("a")), 3 });
    for (size_t node = 0; node < NODES; node++) {
        struct node_volume files = { .name = (char[]){ "a" }, .size = 5, .made_at = 1 };
        struct node_description d = description_of(node);

        d.volumes = (struct node_volumes){ .list = { &files, 1 }, .is_complete = true };
        describe_as(node, &d);
    }
    assert_true(doctor_says("service web uses another volume of that name"));
    assert_false(doctor_says("volume rm"));
    world_change(&t.l.w, &web, 0, "web:1", NULL);
    stack_run(5);
    assert_true(doctor_says("volume rm"));
    (void)stack_add((struct part){ .name = "other",
                                   NULL,
                                   MOUNTS(MOUNT("b") ",{'Type':'tmpfs','Target':'/t'}"),
                                   .more = GLOBAL });
    assert_true(doctor_says("volume rm"));
    (void)stack_add((struct part){ .name = "all", NULL, MOUNTS(READS("a")), .more = GLOBAL });
    assert_true(doctor_says("make the service replicated"));
    assert_false(doctor_says("volume rm"));
}

/* --- The answer and the real loss */

static struct part random_part(struct prng *rng, const char *name, char task[512])
{
    static const char *const mounts[] = { "",         MOUNT("a"), MOUNT("b"),
                                          MOUNT("c"), READS("a"), MOUNT("a") "," MOUNT("b") };
    static const char *const places[] = { "node.role==manager", "node.role==manager",
                                          "node.hostname!=h1", "node.hostname!=h2",
                                          "node.hostname==h3" };

    (void)snprintf(
        task, 512,
        MOUNTS("%s") "," ON("%s") ",'Resources':{'Reservations':{'MemoryBytes':%u000000000}}",
        mounts[prng_below(rng, ARRAY_LEN(mounts))], places[prng_below(rng, ARRAY_LEN(places))],
        1 + (unsigned)prng_below(rng, 3));
    return (struct part){ .name = name,
                          prng_below(rng, 5) == 0 ? NULL : SURVIVES,
                          task,
                          1 + (unsigned)prng_below(rng, 2) };
}

static size_t running_beside(const struct id *service, size_t lost)
{
    return running_on(service, (lost + 1) % NODES) + running_on(service, (lost + 2) % NODES);
}

/* A rehearsal does not wait for moves. One that makes room can end an outage that was foretold. */
static bool has_moved_since(wall_ns then)
{
    struct store_iter it;

    STORE_EACH (&it, t.l.w.store, OBJECT_VOLUME, struct volume, v)
        if (!v->last_move.is_failover && v->last_move.ended_at > then)
            return true;
    return false;
}

/* Returns the cost that was foretold, or COST_DATA for a seed that cannot be judged. */
static enum loss_cost lose_in_seed(uint64_t seed)
{
    static const char *const services[] = { "s1", "s2", "s3", "s4" };
    struct id ids[ARRAY_LEN(services)];
    bool ran[ARRAY_LEN(services)], was_interrupted = false, is_out = false;
    struct errmsg foretold;
    struct prng rng;
    char task[512];
    size_t lost, volumes;
    int cost;

    prng_init(&rng, seed);
    begin_reported();
    for (size_t i = 0; i < ARRAY_LEN(services); i++)
        ids[i] = stack_add(random_part(&rng, services[i], task));
    stack_run(20);
    lost = prng_below(&rng, NODES);
    foretold = loss_of(lost);
    volumes = store_count(t.l.w.store, OBJECT_VOLUME);
    for (size_t i = 0; i < ARRAY_LEN(services); i++) {
        ran[i] = running_on(&ids[i], lost) + running_beside(&ids[i], lost) > 0;
        was_interrupted = was_interrupted || (ran[i] && running_beside(&ids[i], lost) == 0);
    }
    set_down(&t.l, lost, true);
    stack_run(15);
    for (size_t i = 0; i < ARRAY_LEN(services); i++)
        is_out = is_out || (ran[i] && running_beside(&ids[i], lost) == 0);
    /* A service that had never found room has started. Its new volume may have restarted others. */
    if (store_count(t.l.w.store, OBJECT_VOLUME) > volumes) {
        (void)end(NULL);
        return COST_DATA;
    }
    cost = foretold.text[0] == 'n'   ? COST_NOTHING
           : foretold.text[0] == 's' ? COST_SECONDS
           : foretold.text[0] == 'o' ? COST_OUTAGE
                                     : COST_DATA;
    /* Where only some replicas fit, the answer is "outage" even if each service happens to get one. */
    if ((cost == COST_NOTHING && was_interrupted) || (cost < COST_OUTAGE && is_out) ||
        (cost == COST_OUTAGE && !is_out &&
         strstr(foretold.text, "some tasks that use volume") == NULL &&
         !has_moved_since(t.l.w.now.wall - 15 * SECOND)))
        fail_msg("seed %llu, h%zu: %s; in fact %s", (unsigned long long)seed, lost + 1,
                 foretold.text, is_out ? "a service is down" : "all services run");
    (void)end(NULL);
    return (enum loss_cost)cost;
}

TEST(test_the_answer_agrees_with_the_loss_that_follows)
{
    const uint64_t first = strtoull(str_or(getenv("SEED"), "1"), NULL, 10);
    const uint64_t count = strtoull(str_or(getenv("SEEDS"), "300"), NULL, 10);
    unsigned seen = 0;

    for (uint64_t seed = first; seed < first + count; seed++)
        seen |= 1u << lose_in_seed(seed);
    assert_int_equal(seen, 15);
    (void)lose_in_seed(55001394); /* a move took the room of tasks that were failing over */
    (void)lose_in_seed(66000685); /* a reader took the room, and so blocked a failover */
    begin_reported();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(
            test_the_verdict_states_the_longest_write_delay_of_the_lost_volumes, end),
        cmocka_unit_test_teardown(test_the_cost_of_losing_the_node_of_a_task, end),
        cmocka_unit_test_teardown(
            test_a_global_service_needs_another_node_and_keeps_its_data_on_each, end),
        cmocka_unit_test_teardown(test_the_mirrors_node_costs_a_pause_and_the_third_nothing, end),
        cmocka_unit_test_teardown(test_without_a_quorum_only_what_runs_elsewhere_continues, end),
        cmocka_unit_test_teardown(test_replacements_compete_for_the_room_that_is_left, end),
        cmocka_unit_test_teardown(test_a_volume_without_a_mirror_holds_back_its_group, end),
        cmocka_unit_test_teardown(test_a_service_that_is_not_running_is_named, end),
        cmocka_unit_test_teardown(test_plain_volumes_alone_are_no_finding, end),
        cmocka_unit_test_teardown(test_a_mirror_that_could_not_take_over_is_an_outage, end),
        cmocka_unit_test_teardown(test_a_rehearsal_without_memory_fails_whole, end),
        cmocka_unit_test_teardown(test_a_change_names_what_would_not_survive, end),
        cmocka_unit_test_teardown(test_a_change_that_ends_a_mirror_says_so, end),
        cmocka_unit_test_teardown(test_doctor_never_advises_to_remove_a_directory_that_a_task_uses,
                                  end),
        cmocka_unit_test_teardown(test_the_answer_agrees_with_the_loss_that_follows, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
