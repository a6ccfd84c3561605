/* Networks of the cluster, from HTTP to the store and back. */
#include <jansson.h>
#include <stdio.h>

#include "base/err.h"
#include "node/manager/allocator/claims.h"
#include "tests/unit/node/daemon/api/support_api.h"

#define OVERLAY(name, members) "{\"Name\":\"" name "\",\"Driver\":\"overlay\"" members "}"
#define SUBNET(members)        ",\"IPAM\":{\"Config\":[{\"Subnet\":\"10.7.0.0/16\"" members "}]}"
#define SERVICE(task, members) \
    "{\"Name\":\"web\",\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":\"a\"}" task "}" members "}"
#define PUBLISHES ",\"EndpointSpec\":{\"Ports\":[{\"TargetPort\":80,\"PublishedPort\":8080}]}"

static void create(struct world *w, const char *body)
{
    json_decref(ask_json(w, "POST", "/networks/create", body, 201));
}

static void expect_refusal(struct world *w, const char *body, int status, const char *part)
{
    assert_refused(w, "POST", "/networks/create", body, status, part);
}

static const struct service *web(const struct world *w)
{
    return object_service(store_find_name(w->store, OBJECT_SERVICE, "web"));
}

static const char *update_path(const struct world *w, char out[128])
{
    (void)snprintf(out, 128, "/services/web/update?version=%d", (int)web(w)->version.index);
    return out;
}

static void add_task(struct world *w, const char *network)
{
    char addr[] = "10.7.0.3/16", name[] = "web";
    struct attachment a = { .network_id = store_find_name(w->store, OBJECT_NETWORK, network)->id,
                            .addr = addr };
    struct task task = { .id = id_from_random((const uint8_t[ID_RANDOM_LEN]){ 9 }),
                         .service_id = web(w)->id,
                         .service_name = name,
                         .node_id = w->node_id,
                         .slot = 1,
                         .spec = web(w)->spec.task,
                         .attachments = { &a, 1 },
                         .status.state = TASK_RUNNING,
                         .desired_state = TASK_RUNNING };
    struct transaction t = { 0 };

    assert_int_equal(transaction_create(&t, OBJECT_TASK, task_object(&task)), 0);
    assert_int_equal(world_apply(w, &t), 0);
}

TEST(test_names_that_are_taken)
{
    struct world w;

    world_open_member(&w);
    create(&w, OVERLAY("a", ""));
    expect_refusal(&w, OVERLAY("a", ""), 409, "network with name a already exists");
    expect_refusal(&w, "{\"Name\":\"bridge\",\"Driver\":\"bridge\"}", 403,
                   "not permitted on predefined bridge");
    create(&w, OVERLAY("none", "")); /* services can use it */
    world_close(&w);
}

TEST(test_a_cluster_has_one_ingress_network)
{
    char path[128];
    struct world w;

    world_open_member(&w);
    expect_refusal(&w, OVERLAY("b", ",\"Ingress\":true"), 409, "is already present");
    json_decref(ask_json(&w, "POST", "/services/create", SERVICE("", PUBLISHES), 201));
    assert_refused(&w, "DELETE", "/networks/ingress", NULL, 409, "because service web");
    add_task(&w, "ingress");
    json_decref(ask_json(&w, "POST", update_path(&w, path), SERVICE("", ""), 200));
    json_decref(ask_json(&w, "DELETE", "/networks/ingress", NULL, 204));
    assert_refused(&w, "POST", update_path(&w, path), SERVICE("", PUBLISHES), 400,
                   "no ingress network is present");
    create(&w, OVERLAY("b", ",\"Ingress\":true"));
    json_decref(ask_json(&w, "POST", update_path(&w, path), SERVICE("", PUBLISHES), 200));
    world_close(&w);
}

TEST(test_a_network_without_a_driver_takes_containers_and_services)
{
    const struct network *n;
    struct errmsg why;
    struct world w;

    world_open_member(&w);
    create(&w, "{\"Name\":\"open\"}");
    create(&w, OVERLAY("closed", ""));
    assert_int_equal(claims_network(w.store, "open", &n, &why), 0);
    assert_int_equal(claims_network(w.store, "closed", &n, &why), ERR_FORBIDDEN);
    create(&w, "{\"Name\":\"scoped\",\"Scope\":\"swarm\"}");
    assert_int_equal(claims_network(w.store, "scoped", &n, &why), ERR_FORBIDDEN);
    json_decref(ask_json(&w, "POST", "/services/create",
                         SERVICE(",\"Networks\":[{\"Target\":\"open\"}]", ""), 201));
    world_close(&w);
}

TEST(test_a_range_lies_in_its_subnet)
{
    struct world w;

    world_open_member(&w);
    expect_refusal(&w, OVERLAY("a", SUBNET(",\"IPRange\":\"10.8.0.0/24\"")), 400,
                   "range 10.8.0.0/24");
    expect_refusal(&w, OVERLAY("a", SUBNET(",\"IPRange\":\"10.6.0.0/15\"")), 400,
                   "range 10.6.0.0/15");
    expect_refusal(&w, OVERLAY("a", SUBNET(",\"IPRange\":\"x\"")), 400, "range x");
    expect_refusal(&w, OVERLAY("a", ",\"IPAM\":{\"Config\":[{\"IPRange\":\"10.8.0.0/24\"}]}"), 400,
                   "range 10.8.0.0/24");
    create(&w, OVERLAY("a", SUBNET(",\"IPRange\":\"10.7.5.0/24\"")));
    world_close(&w);
}

TEST(test_options_without_effect_give_a_warning)
{
    json_auto_t *json = NULL;
    struct world w;

    world_open_member(&w);
    json = ask_json(&w, "POST", "/networks/create",
                    OVERLAY("a", ",\"IPAM\":{\"Options\":{\"a\":\"b\"}}"), 201);
    assert_non_null(strstr(json_string_value(json_object_get(json, "Warning")), "IPAM.Options"));
    assert_refused(
        &w, "POST", "/networks/create",
        OVERLAY("b", ",\"Options\":{\"com.docker.network.bridge.enable_icc\":\"false\"}"), 400,
        "cannot apply it");
    world_close(&w);
}

TEST(test_a_verbose_inspection_has_services_and_their_tasks)
{
    json_auto_t *plain = NULL, *verbose = NULL;
    const char *name, *addr, *host;
    struct world w;

    world_open_member(&w);
    create(&w, OVERLAY("a", SUBNET("")));
    json_decref(ask_json(&w, "POST", "/services/create",
                         SERVICE(",\"Networks\":[{\"Target\":\"a\"}]", ""), 201));
    add_task(&w, "a");
    plain = ask_json(&w, "GET", "/networks/a?verbose=false", NULL, 200);
    assert_null(json_object_get(plain, "Services"));
    verbose = ask_json(&w, "GET", "/networks/a?verbose=true", NULL, 200);
    assert_int_equal(json_unpack(verbose, "{s:{s:{s:[{s:s,s:s,s:{s:s}}!]}}}", "Services", "web",
                                 "Tasks", "Name", &name, "EndpointIP", &addr, "Info", "Host IP",
                                 &host),
                     0);
    assert_memory_equal(name, "web.1.", 6);
    assert_string_equal(addr, "10.7.0.3");
    assert_string_equal(host, "10.0.0.1");
    assert_refused(&w, "GET", "/networks/a?scope=local", NULL, 404, "not found");
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_names_that_are_taken),
        cmocka_unit_test(test_a_cluster_has_one_ingress_network),
        cmocka_unit_test(test_a_network_without_a_driver_takes_containers_and_services),
        cmocka_unit_test(test_a_range_lies_in_its_subnet),
        cmocka_unit_test(test_options_without_effect_give_a_warning),
        cmocka_unit_test(test_a_verbose_inspection_has_services_and_their_tasks),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
