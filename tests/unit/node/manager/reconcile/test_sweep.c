/* Every member of every request and report, as support_sweep.h varies it: it is refused, or it passes the
 * scheduler, the dispatcher and the translation on a node. */
#include <stdio.h>

#include "node/manager/explain/explain.h"
#include "node/manager/explain/health.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_dispatch.h"
#include "tests/unit/node/manager/support_oci_config.h"
#include "tests/unit/node/manager/support_policy.h"
#include "tests/unit/node/manager/support_sweep.h"

static struct world w;
static struct id secret, config, network;
static size_t admitted, translated;

static void parse(const struct fields *type, void *out, const char *json)
{
    char text[2048];

    (void)snprintf(text, sizeof(text), "%s", json);
    for (char *c = text; (c = strchr(c, '\'')) != NULL;)
        *c = '"';
    if (fields_from_json_text(type, slice_of_str(text), FIELDS_JSON_STRICT, out, &world_error) < 0)
        fail_msg("%s", world_error.text);
}

/* --- What follows a change */

static const struct object *find_row(void *owner, unsigned kind, const char *id)
{
    const struct assigned_list *rows = owner;

    for (size_t i = 0; i < rows->count; i++) {
        const struct object *o = kind == OBJECT_SECRET ? secret_object(rows->items[i].secret)
                                                       : config_object(rows->items[i].config);

        if (o != NULL && strcmp(o->id.text, id) == 0)
            return o;
    }
    return NULL;
}

static void translate_rows(struct assigned_list *rows)
{
    for (size_t i = 0; i < rows->count; i++) {
        const struct task *t = rows->items[i].task;
        struct translate_input in = { .find = find_row, .owner = rows };
        struct errmsg why = { "" };

        if (t == NULL || t->status.state != TASK_ASSIGNED || !task_is_live(t))
            continue;
        in.context =
            (struct template_context){ .task = t,
                                       .node_id = &t->node_id,
                                       .node = &store_node(w.store, &t->node_id)->description };
        if (oci_config_of_task(in, &why) < 0)
            fail_msg("%s: admitted, but the node says: %s", sweep_case, why.text);
        translated++;
    }
}

static void dispatch(void)
{
    struct dispatcher_output out;
    struct dispatcher *d;

    assert_int_equal(dispatcher_new(&d), 0);
    assert_int_equal(dispatcher_hello(d, &w.nodes[0], &(struct hello){ 0 }), 0);
    assert_int_equal(dispatcher_pass(d, w.store, &out), 0);
    if (out.refusal.text[0] != '\0')
        fail_msg("%s: cannot be sent: %s", sweep_case, out.refusal.text);
    for (size_t i = 0; i < out.count; i++) {
        struct assign told = decoded(&out.items[i]);

        translate_rows(&told.rows);
        fields_deinit(&assign_type, &told);
    }
    dispatcher_output_deinit(&out);
    dispatcher_free(d);
}

static enum reachability reachable(UNUSED void *ctx, UNUSED const struct id *manager)
{
    return REACHABILITY_REACHABLE;
}

/* It explains every service. */
static void check_health(void)
{
    struct cluster_health health;

    assert_int_equal(health_check(w.store, &(struct health_view){ .reachability = reachable },
                                  w.now.wall, &health),
                     0);
    fields_deinit(&cluster_health_type, &health);
}

static bool follow(int rc)
{
    if (world_apply(&w, rc) < 0) {
        if (world_error.text[0] == '\0')
            fail_msg("%s: refused without a reason", sweep_case);
        return false;
    }
    admitted++;
    (void)world_settle(&w);
    world_agents(&w); /* the tasks that it replaces stop */
    return true;
}

/* Before any task starts, so that it is translated. */
static bool run(int rc)
{
    if (rc < 0)
        return follow(rc);
    assert_int_equal(world_apply(&w, rc), 0);
    admitted++;
    (void)world_settle(&w);
    dispatch();
    check_health();
    for (int i = 0; i < 2; i++) {
        world_agents(&w);
        world_advance(&w, 6 * SECOND);
    }
    return true;
}

static void fail_tasks(void)
{
    struct store_iter it;

    STORE_EACH (&it, w.store, OBJECT_TASK, struct task, t)
        if (t->status.state == TASK_RUNNING)
            world_report(&w, t, TASK_FAILED, 1);
    (void)world_settle(&w);
    check_health();
}

/* --- A world with one of each */

static const char network_json[] = "{'Name':'net','IPAM':{'Config':[{'Subnet':'10.7.0.0/24'}]}}";
static const char data_json[] = "{'Name':'data','Data':'eA=='}";

static void open_world(void)
{
    struct network_spec n;
    struct secret_spec s;
    struct config_spec c;

    parse(&network_spec_type, &n, "{'Name':'back'}");
    parse(&secret_spec_type, &s, "{'Name':'key','Data':'eA=='}");
    parse(&config_spec_type, &c, "{'Name':'conf','Data':'eA=='}");
    world_init(&w, 1);
    assert_int_equal(world_apply(&w, admit_network_create(world_admit(&w), &n, &network)), 0);
    assert_int_equal(
        world_apply(&w, admit_data_create(world_admit(&w), OBJECT_SECRET, &s, &secret)), 0);
    assert_int_equal(
        world_apply(&w, admit_data_create(world_admit(&w), OBJECT_CONFIG, &c, &config)), 0);
    fields_deinit(&network_spec_type, &n);
    fields_deinit(&secret_spec_type, &s);
    fields_deinit(&config_spec_type, &c);
}

/* Owned. Each world has the same ids. */
static struct service_spec usual_service(void)
{
    struct service_spec spec;
    char json[2048];

    (void)snprintf(json, sizeof(json),
                   "{'Name':'web','TaskTemplate':{'ContainerSpec':{'Image':'web:1',"
                   "'Mounts':[{'Type':'volume','Source':'v','Target':'/v'}],"
                   "'Ulimits':[{'Name':'nofile','Soft':1,'Hard':9}],"
                   "'Secrets':[{'SecretID':'%s'}],'Configs':[{'ConfigID':'%s'}]},"
                   "'Networks':[{'Target':'%s'}]},'EndpointSpec':{'Ports':[{'TargetPort':80}]}}",
                   secret.text, config.text, network.text);
    parse(&service_spec_type, &spec, json);
    return spec;
}

static bool create_usual(struct id *id)
{
    struct service_spec spec = usual_service();
    bool is_admitted = run(admit_service_create(world_admit(&w), &spec, id));

    fields_deinit(&service_spec_type, &spec);
    return is_admitted;
}

static uint64_t version_of(const struct id *service)
{
    return store_service(w.store, service)->version.index;
}

/* Fails if the base is so wrong that hardly any variant gets far. */
static void sweep_json(const struct fields *type, const char *json, void (*use)(const void *))
{
    void *base = malloc(fields_size(type));

    parse(type, base, json);
    admitted = 0;
    assert_true(sweep(type, base, SWEEP_JSON, use) > 5);
    assert_true(admitted > 5);
    fields_deinit(type, base);
    free(base);
}

/* --- Requests */

static void use_service(const void *spec)
{
    struct service_spec plain;
    struct id id;
    bool is_admitted;

    open_world();
    is_admitted = run(admit_service_create(world_admit(&w), spec, &id));
    fail_tasks();
    if (is_admitted)
        assert_true(follow(admit_service_remove(world_admit(&w), &id)));
    world_deinit(&w);

    open_world();
    plain = usual_service();
    assert_true(follow(admit_service_create(world_admit(&w), &plain, &id)));
    if (run(admit_service_update(world_admit(&w), &id, version_of(&id), spec))) {
        assert_true(follow(admit_service_rollback(world_admit(&w), &id, version_of(&id))));
        assert_true(follow(admit_service_rollback(world_admit(&w), &id, version_of(&id))));
        fail_tasks();
    }
    fields_deinit(&service_spec_type, &plain);
    world_deinit(&w);
}

TEST(test_services_at_creation_update_and_rollback)
{
    struct service_spec spec;

    open_world();
    spec = usual_service();
    world_deinit(&w);
    translated = 0;
    assert_true(sweep(&service_spec_type, &spec, SWEEP_JSON, use_service) > 300);
    assert_true(translated > 300);
    fields_deinit(&service_spec_type, &spec);
}

TEST(test_the_longest_waits_do_not_end_at_once)
{
    static const char *const configs[] = {
        "'Parallelism':1,'Delay':9223372036854775807",
        "'Monitor':9223372036854775807",
        "'Parallelism':1,'Delay':900000000000,'ProgressDeadline':9223372036854775807",
    };

    for (size_t i = 0; i < ARRAY_LEN(configs); i++) {
        char json[256];
        struct id id;

        (void)snprintf(json, sizeof(json), "'UpdateConfig':{%s},'TaskTemplate':{'ForceUpdate':1}",
                       configs[i]);
        world_init(&w, 1);
        id = world_service(&w, "web", 2);
        pass(&w, 2);
        assert_int_equal(update_from(&w, &id, json), 0);
        pass(&w, 30);
        assert_int_equal(store_service(w.store, &id)->update_status->state, UPDATE_UPDATING);
        world_deinit(&w);
    }
}

static void use_sidecar(const void *variant)
{
    struct sidecar sidecar = *(const struct sidecar *)variant; /* borrowed */
    struct service_spec spec;
    struct id id;

    world_init(&w, 1);
    parse(&service_spec_type, &spec, "{'TaskTemplate':{'ContainerSpec':{'Image':'web:1'}}}");
    if (sidecars_write(&(struct sidecar_list){ &sidecar, 1 }, &spec.task) == 0)
        (void)run(admit_service_create(world_admit(&w), &spec, &id));
    fields_deinit(&service_spec_type, &spec);
    world_deinit(&w);
}

TEST(test_sidecars)
{
    translated = 0;
    sweep_json(
        &sidecar_type,
        "{'Name':'s','ContainerSpec':{'Image':'s:1','Mounts':[{'Type':'volume','Target':'/v'}]}}",
        use_sidecar);
    assert_true(translated > 50);
}

static void use_network(const void *spec)
{
    struct id id;

    open_world();
    if (follow(admit_network_create(world_admit(&w), spec, &network)))
        (void)create_usual(&id);
    world_deinit(&w);
}

static void use_data(unsigned kind, const void *spec, struct id *data)
{
    struct id id;

    open_world();
    (void)follow(admit_data_update(world_admit(&w), kind, data,
                                   store_get(w.store, kind, data)->version.index, spec,
                                   SENDER_OTHER));
    if (follow(admit_data_create(world_admit(&w), kind, spec, data)))
        (void)create_usual(&id);
    world_deinit(&w);
}

static void use_secret(const void *spec)
{
    use_data(OBJECT_SECRET, spec, &secret);
}

static void use_config(const void *spec)
{
    use_data(OBJECT_CONFIG, spec, &config);
}

static void use_node(const void *spec)
{
    struct id id;

    open_world();
    if (follow(admit_node_update(world_admit(&w), &w.nodes[0],
                                 store_node(w.store, &w.nodes[0])->version.index, spec)))
        assert_true(create_usual(&id));
    world_deinit(&w);
}

static void use_cluster(const void *spec)
{
    struct id id;

    open_world();
    if (follow(admit_cluster_change(world_admit(&w), store_the_cluster(w.store)->version.index,
                                    &(struct cluster_change){ .spec = spec }))) {
        assert_true(create_usual(&id));
        fail_tasks();
    }
    world_deinit(&w);
}

TEST(test_other_requests)
{
    sweep_json(&network_spec_type, network_json, use_network);
    sweep_json(&secret_spec_type, data_json, use_secret);
    sweep_json(&config_spec_type, data_json, use_config);
    sweep_json(&node_spec_type, "{'Role':'manager'}", use_node);
    sweep_json(&cluster_spec_type, "{}", use_cluster);
}

/* --- Reports */

static void use_report(const void *variant)
{
    const struct report *r = variant;
    struct id id;

    open_world();
    assert_true(create_usual(&id));
    assert_int_equal(control_reported(w.control, &w.nodes[0], r, w.now), 0);
    control_measured(w.control, w.store, &w.nodes[0], &r->loads, w.now);
    (void)world_settle(&w);
    check_health();
    world_change(&w, &id, 2, "web:2", NULL);
    dispatch();
    fail_tasks();
    world_deinit(&w);
}

TEST(test_reports_of_nodes)
{
    struct node_description description;
    struct reported row;
    const struct report report = { .sequence = 2,
                                   .tasks = { &row, 1 },
                                   .description = &description };
    const struct task *t;
    struct id id;

    open_world();
    assert_true(create_usual(&id));
    t = world_task(&w, &id, 1);
    row = (struct reported){ .task_id = t->id,
                             .status = { .state = TASK_FAILED, .timestamp = w.now.wall } };
    assert_int_equal(fields_copy(&node_description_type,
                                 &store_node(w.store, &w.nodes[0])->description, &description),
                     0);
    world_deinit(&w);
    assert_true(sweep(&report_type, &report, SWEEP_MSGPACK, use_report) > 150);
    fields_deinit(&node_description_type, &description);
}

static int name_failed_case(UNUSED void **state)
{
    if (sweep_case[0] != '\0')
        print_error("in the variant %s\n", sweep_case);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_services_at_creation_update_and_rollback, name_failed_case),
        cmocka_unit_test(test_the_longest_waits_do_not_end_at_once),
        cmocka_unit_test_teardown(test_sidecars, name_failed_case),
        cmocka_unit_test_teardown(test_other_requests, name_failed_case),
        cmocka_unit_test_teardown(test_reports_of_nodes, name_failed_case),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
