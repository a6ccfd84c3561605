/* Network rules: what is admitted, what tasks get, and who waits for whom. */
#include <stdio.h>

#include "base/err.h"
#include "node/shared/https/proxy.h"
#include "node/shared/object/allow.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_change.h"
#include "tests/unit/node/manager/support_policy.h"

#define ON_BACK "'TaskTemplate':{'Networks':[{'Target':'back'}]}"

/* Only its manager is of this version. */
static void begin(struct world *w, size_t nodes)
{
    struct id id;

    world_init(w, nodes);
    for (size_t i = 0; i < 2; i++) {
        const struct network_spec network = { .name = i == 0 ? (char[]){ "back" }
                                                             : (char[]){ HTTPS_PROXY } };

        assert_int_equal(world_apply(w, admit_network_create(world_admit(w), &network, &id)), 0);
    }
    (void)world_settle(w);
}

static struct id create(struct world *w, const char *json)
{
    struct id id;

    if (create_from(w, json, &id) != 0)
        fail_msg("%s", world_error.text);
    return id;
}

static struct id create_proxy(struct world *w)
{
    return create(w, "'Name':'shoal-https','Labels':{'shoal.https.acme':'off'},"
                     "'TaskTemplate':{'Networks':[{'Target':'shoal-https'}]}");
}

static const char *label(struct world *w, const struct id *service, const char *key)
{
    return str_or(str_map_get(&world_task(w, service, 1)->labels, key), "none");
}

static void confirm(struct world *w)
{
    (void)control_routed(w->control, w->index);
    (void)world_settle(w);
}

TEST(test_rules_that_would_have_no_effect_are_refused)
{
    static const char *const refused[][2] = {
        { "'Labels':{'shoal.allow':'web:80,db:0'}", "rule 2: must be SERVICE" },
        { "'Labels':{'shoal.allow':'web:65536'}", "must be SERVICE" },
        { "'Labels':{'shoal.allow':'web:80/sctp'}", "must be SERVICE" },
        { "'Labels':{'shoal.allow':'web:80/tcp/udp'}", "must be SERVICE" },
        { "'Labels':{'shoal.allow':'web/udp'}", "must be SERVICE" },
        { "'Labels':{'shoal.allow':':80'}", "must be SERVICE" },
        { "'Labels':{'shoal.allow':'*'}", "must be SERVICE" },
        { "'Labels':{'shoal.allow.mode':'on'}", "enforce, audit or off" },
        { "'Labels':{'shoal.allow.only':'x'}", "unknown setting" },
        { "'Labels':{'shoal.https.isolate':'true'}", "only for the proxy" },
        { "'TaskTemplate':{'ContainerSpec':{'Labels':{'shoal.allow':'web'}}}", "inside `deploy`" },
        { "'Labels':{'shoal.allow':'web'},'TaskTemplate':{'Networks':[{'Target':'host'}]}",
          "`host`" },
        { "'Labels':{'shoal.allow':'web'},'Networks':[{'Target':'host'}]", "`host`" },
    };
    struct world w;
    struct id id;

    begin(&w, 1);
    for (size_t i = 0; i < ARRAY_LEN(refused); i++)
        if (create_from(&w, refused[i][0], &id) != ERR_INVALID ||
            strstr(world_error.text, refused[i][1]) == NULL)
            fail_msg("%s: %s", refused[i][0], world_error.text);
    world_deinit(&w);
}

TEST(test_running_tasks_follow_the_rules_with_full_names)
{
    struct world w;
    struct id db, task;

    begin(&w, 1);
    (void)create_proxy(&w);
    db = create(&w,
                "'Labels':{'com.docker.stack.namespace':'shop','shoal.https.hosts':'a.test:81'}");
    world_agents(&w);
    task = world_task(&w, &db, 1)->id;
    assert_string_equal(label(&w, &db, LABEL_ALLOW_MODE), "off");
    assert_int_equal(update_from(&w, &db, "'Labels':{'shoal.allow':'web:5432 /dns:53/udp,db'}"), 0);
    assert_string_equal(label(&w, &db, LABEL_ALLOW),
                        "/shop_web:5432/tcp,/dns:53/udp,/shop_db,/shoal-https:81/tcp");
    assert_string_equal(label(&w, &db, LABEL_ALLOW_MODE), "enforce");
    assert_true(why_says(&w, &db, "the service shop_web does not exist"));
    assert_int_equal(change_roll_back(&w, &db, 0), 0);
    assert_string_equal(label(&w, &db, LABEL_ALLOW), "none");
    assert_string_equal(label(&w, &db, LABEL_ALLOW_MODE), "off");
    assert_string_equal(world_task(&w, &db, 1)->id.text, task.text);
    world_deinit(&w);
}

TEST(test_isolation_reaches_the_tasks_of_other_services)
{
    struct world w;
    struct id proxy, app, other;

    begin(&w, 1);
    proxy = create_proxy(&w);
    app = create(&w, "'Labels':{'shoal.https.hosts':'a.test'}");
    other = create(&w, ON_BACK);
    assert_non_null(strstr(label(&w, &app, LABEL_ALLOW_ONLY), ":" HTTPS_PROXY));
    assert_string_equal(label(&w, &other, LABEL_ALLOW_ONLY), "none");
    assert_int_equal(update_from(&w, &proxy, "'Labels':{'shoal.https.isolate':'false'}"), 0);
    assert_string_equal(label(&w, &app, LABEL_ALLOW_ONLY), "none");
    assert_int_equal(update_from(&w, &proxy, "'Labels':{'shoal.https.isolate':'true'}"), 0);
    assert_non_null(strstr(label(&w, &app, LABEL_ALLOW_ONLY), ":" HTTPS_PROXY));
    world_deinit(&w);
}

TEST(test_a_task_starts_when_the_nodes_know_its_address)
{
    struct world w;
    struct id web, alone;

    begin(&w, 1);
    (void)create(&w, "'Labels':{'shoal.allow':'web:80'}," ON_BACK);
    confirm(&w);
    web = create(&w, "'Name':'web','UpdateConfig':{'Order':'start-first'}," ON_BACK);
    alone = create(&w, "'TaskTemplate':{'Networks':[{'Target':'shoal-https'}]}");
    assert_int_equal(world_task(&w, &alone, 1)->desired_state, TASK_RUNNING);
    assert_int_equal(world_task(&w, &web, 1)->desired_state, TASK_READY);
    confirm(&w);
    world_agents(&w);
    assert_int_equal(world_count(&w, &web, TASK_RUNNING), 1);

    world_change(&w, &web, 1, "web:2", NULL);
    world_agents(&w);
    assert_int_equal(world_count(&w, &web, TASK_READY), 1);
    pass(&w, 6); /* a node that does not confirm */
    assert_int_equal(change_running(&w, &web, "web:2"), 1);
    world_deinit(&w);
}

TEST(test_a_change_of_rules_is_done_when_the_nodes_have_confirmed_it)
{
    struct world w;
    struct id db;

    begin(&w, 1);
    db = create(&w, ON_BACK);
    pass(&w, 10);
    confirm(&w);
    assert_int_equal(update_from(&w, &db, "'Labels':{'shoal.allow':'web:80'}"), 0);
    assert_outcome(&w, &db, "in_progress");
    confirm(&w);
    assert_outcome(&w, &db, "done");
    world_deinit(&w);
}

static uint64_t h2_stalls_at;

static uint64_t routed_by_all_but_h2(void *world, const struct id *node)
{
    const struct world *w = world;

    return id_equal(node, &w->nodes[1]) ? h2_stalls_at : w->index;
}

TEST(test_a_change_of_rules_names_the_nodes_that_have_not_confirmed_it)
{
    struct world w;
    struct id db;

    begin(&w, 2);
    db = create(&w, "'Mode':{'Replicated':{'Replicas':4}}," ON_BACK);
    pass(&w, 10);
    confirm(&w);
    h2_stalls_at = 0;
    control_set_routed_by(w.control, routed_by_all_but_h2, &w);
    assert_int_equal(update_from(&w, &db, "'Labels':{'shoal.allow':'web:80'}"), 0);
    pass(&w, 6);
    assert_outcome(&w, &db, "done");
    assert_non_null(strstr(change_outcome_of(&w, &db, 0).reason, "not confirmed by h2;"));
    world_deinit(&w);
}

static int remove_labels(struct world *w, const struct id *service)
{
    const struct service *s = store_service(w->store, service);
    struct service_spec spec = s->spec; /* borrowed */
    int rc;

    spec.labels = (struct str_map){ 0 };
    rc = world_apply(w, admit_service_update(world_admit(w), service, s->version.index, &spec));
    (void)world_settle(w);
    return rc;
}

static int empty_rules(struct world *w, const struct id *service)
{
    return update_from(w, service, "'Labels':{'shoal.allow':''}");
}

static int turn_off(struct world *w, const struct id *service)
{
    return update_from(w, service, "'Labels':{'shoal.allow.mode':'off'}");
}

static int roll_back(struct world *w, const struct id *service)
{
    return change_roll_back(w, service, 0);
}

TEST(test_every_way_to_remove_all_rules_names_the_nodes_that_have_not_confirmed_it)
{
    static int (*const ways[])(struct world *, const struct id *) = { remove_labels, empty_rules,
                                                                      turn_off, roll_back };

    for (size_t i = 0; i < ARRAY_LEN(ways); i++) {
        struct world w;
        struct id db;

        begin(&w, 2);
        db = create(&w, "'Mode':{'Replicated':{'Replicas':4}}," ON_BACK);
        pass(&w, 10);
        assert_int_equal(update_from(&w, &db, "'Labels':{'shoal.allow':'web:80'}"), 0);
        pass(&w, 10);
        confirm(&w);
        h2_stalls_at = w.index;
        control_set_routed_by(w.control, routed_by_all_but_h2, &w);
        assert_int_equal(ways[i](&w, &db), 0);
        pass(&w, 6);
        assert_outcome(&w, &db, "done");
        if (strstr(change_outcome_of(&w, &db, 0).reason, "not confirmed by h2;") == NULL)
            fail_msg("way %zu gives no warning", i);
        world_deinit(&w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_rules_that_would_have_no_effect_are_refused),
        cmocka_unit_test(test_running_tasks_follow_the_rules_with_full_names),
        cmocka_unit_test(test_isolation_reaches_the_tasks_of_other_services),
        cmocka_unit_test(test_a_task_starts_when_the_nodes_know_its_address),
        cmocka_unit_test(test_a_change_of_rules_is_done_when_the_nodes_have_confirmed_it),
        cmocka_unit_test(test_a_change_of_rules_names_the_nodes_that_have_not_confirmed_it),
        cmocka_unit_test(
            test_every_way_to_remove_all_rules_names_the_nodes_that_have_not_confirmed_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
