/* Ingress networks: every node has an address on each, of every family that the network has; also
 * on those that older versions made. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/explain/health.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_cluster.h"

static const struct network *ingress(const struct world *w)
{
    struct store_iter it;

    STORE_EACH (&it, w->store, OBJECT_NETWORK, struct network, n)
        if (n->spec.ingress)
            return n;
    fail_msg("there is no ingress network");
    return NULL;
}

static const struct attachment_ref *gateway(const struct world *w, size_t node)
{
    const struct node *n = store_node(w->store, &w->nodes[node]);

    assert_int_equal(n->gateways.count, 1);
    assert_true(id_equal(&n->gateways.items[0].network_id, &ingress(w)->id));
    return &n->gateways.items[0];
}

/* How nodes looked before published ports answered over IPv6. */
static void forget_gateways_ip6(struct world *w)
{
    for (size_t i = 0; i < w->node_count; i++) {
        struct admit *a = world_admit(w);
        struct node n;

        assert_int_equal(fields_copy(&node_type, store_node(w->store, &w->nodes[i]), &n), 0);
        assert_int_equal(str_set(&n.gateways.items[0].addr6, NULL), 0);
        assert_int_equal(transaction_update(a->out, OBJECT_NODE, node_object(&n)), 0);
        assert_int_equal(world_apply(w, 0), 0);
        fields_deinit(&node_type, &n);
    }
}

/* How the ingress network looked then, unless it was asked for with IPv6. */
static void forget_networks_ip6(struct world *w)
{
    struct admit *a = world_admit(w);
    struct network n;

    assert_int_equal(fields_copy(&network_type, ingress(w), &n), 0);
    assert_int_equal(n.subnets.count, 2);
    n.spec.enable_ipv6 = false;
    fields_deinit(&subnet_config_type, &n.subnets.items[--n.subnets.count]);
    assert_int_equal(transaction_update(a->out, OBJECT_NETWORK, network_object(&n)), 0);
    assert_int_equal(world_apply(w, 0), 0);
    fields_deinit(&network_type, &n);
}

/* The manager that leads now knows only the store, and which nodes are alive. */
static size_t another_leads(struct world *w)
{
    control_stop(w->control);
    control_start(w->control, w->store, w->now);
    for (size_t i = 0; i < w->node_count; i++)
        control_heard(w->control, &w->nodes[i], CONTROL_ALIVE, w->now);
    return world_settle(w);
}

static struct id publish(struct world *w)
{
    struct port port = { .target_port = 80, .published_port = 8080 };
    struct endpoint_spec endpoint = { .ports = { .items = &port, .count = 1 } };

    return world_create(w, "web", 1, (struct task_spec){ 0 }, &endpoint);
}

TEST(test_every_node_has_an_address_of_both_families)
{
    struct world w;

    world_init(&w, 3);
    for (size_t i = 0; i < w.node_count; i++) {
        assert_false(str_is_empty(gateway(&w, i)->addr));
        assert_non_null(strchr(gateway(&w, i)->addr6, ':'));
        assert_true(i == 0 || strcmp(gateway(&w, i)->addr6, gateway(&w, 0)->addr6) != 0);
    }
    world_deinit(&w);
}

/* A network that was made with IPv6 when nodes had no addresses in it of that family. */
TEST(test_what_an_older_version_left_out_is_made_up_for)
{
    char addr[64];
    uint64_t generation;
    struct world w;

    world_init(&w, 3);
    forget_gateways_ip6(&w);
    (void)snprintf(addr, sizeof(addr), "%s", gateway(&w, 1)->addr);
    generation = gateway(&w, 1)->generation;
    assert_int_equal(another_leads(&w), 1);
    for (size_t i = 0; i < w.node_count; i++) {
        assert_false(str_is_empty(gateway(&w, i)->addr6));
        assert_true(i == 0 || strcmp(gateway(&w, i)->addr6, gateway(&w, 0)->addr6) != 0);
    }
    assert_string_equal(gateway(&w, 1)->addr, addr); /* connections go through it */
    assert_true(gateway(&w, 1)->generation == generation);
    assert_int_equal(another_leads(&w), 0);
    world_deinit(&w);
}

TEST(test_an_ingress_network_of_one_family_stays_so)
{
    const struct task *t;
    struct id service;
    struct world w;

    world_init(&w, 2);
    forget_networks_ip6(&w);
    forget_gateways_ip6(&w);
    assert_int_equal(another_leads(&w), 0);
    for (size_t i = 0; i < w.node_count; i++) {
        assert_false(str_is_empty(gateway(&w, i)->addr));
        assert_true(str_is_empty(gateway(&w, i)->addr6));
    }
    service = publish(&w);
    world_agents(&w);
    assert_int_equal(world_count(&w, &service, TASK_RUNNING), 1);
    t = world_task(&w, &service, 1);
    assert_int_equal(t->attachments.count, 1);
    assert_true(id_equal(&t->attachments.items[0].network_id, &ingress(&w)->id));
    assert_false(str_is_empty(t->attachments.items[0].addr));
    assert_true(str_is_empty(t->attachments.items[0].addr6));
    world_deinit(&w);
}

TEST(test_with_the_network_go_the_addresses_on_it)
{
    char name[] = "ingress";
    struct network_spec spec = { .name = name, .ingress = true };
    struct id id;
    struct world w;

    world_init(&w, 2);
    id = ingress(&w)->id;
    assert_int_equal(world_apply(&w, admit_network_remove(world_admit(&w), &id)), 0);
    (void)world_settle(&w);
    for (size_t i = 0; i < w.node_count; i++)
        assert_int_equal(store_node(w.store, &w.nodes[i])->gateways.count, 0);
    assert_int_equal(world_apply(&w, admit_network_create(world_admit(&w), &spec, &id)), 0);
    (void)world_settle(&w);
    for (size_t i = 0; i < w.node_count; i++)
        assert_false(str_is_empty(gateway(&w, i)->addr6));
    world_deinit(&w);
}

static void set_host(struct world *w, size_t node, const char *address, const char *route)
{
    struct admit *a = world_admit(w);
    struct node n;

    assert_int_equal(fields_copy(&node_type, store_node(w->store, &w->nodes[node]), &n), 0);
    assert_int_equal(str_list_append(&n.description.host_networks, address), 0);
    assert_int_equal(str_list_append(&n.description.host_networks, route), 0);
    assert_int_equal(transaction_update(a->out, OBJECT_NODE, node_object(&n)), 0);
    assert_int_equal(world_apply(w, 0), 0);
    fields_deinit(&node_type, &n);
    (void)world_settle(w);
}

static const char *subnet_of_new(struct world *w, const char *name, bool is_ingress)
{
    char copy[16];
    struct network_spec spec = { .name = copy, .ingress = is_ingress };
    struct id id;

    (void)snprintf(copy, sizeof(copy), "%s", name);
    assert_int_equal(world_apply(w, admit_network_create(world_admit(w), &spec, &id)), 0);
    (void)world_settle(w);
    return store_network(w->store, &id)->subnets.items[0].subnet;
}

TEST(test_new_networks_avoid_the_routes_of_every_host)
{
    struct world w;

    world_init(&w, 2);
    assert_string_equal(ingress(&w)->subnets.items[0].subnet, "10.255.0.0/16");
    assert_string_equal(subnet_of_new(&w, "a", false), "10.0.1.0/24");
    set_host(&w, 1, "10.0.5.2", "10.0.5.0/24"); /* its neighbours are behind the default route */
    assert_string_equal(subnet_of_new(&w, "d", false), "10.1.0.0/24");
    set_host(&w, 1, "10.2.0.2", "10.1.0.0/16");
    assert_string_equal(subnet_of_new(&w, "b", false), "10.3.0.0/24");
    set_host(&w, 0, "192.168.0.2", "10.0.0.0/8");
    assert_memory_equal(subnet_of_new(&w, "c", false), "198.18.", 7);
    world_deinit(&w);
}

static enum reachability all_reachable(UNUSED void *ctx, UNUSED const struct id *manager)
{
    return REACHABILITY_REACHABLE;
}

static bool has_overlap(const struct world *w, const char *words)
{
    const struct health_view view = { .reachability = all_reachable };
    struct cluster_health health;
    const struct finding *f;
    bool has;

    assert_int_equal(health_check(w->store, &view, w->now.wall, &health), 0);
    f = finding_find(&health, FINDING_SUBNET_OVERLAP, &w->nodes[1]);
    has = f != NULL && strstr(f->message, words) != NULL;
    fields_deinit(&cluster_health_type, &health);
    return has;
}

/* As after an upgrade, when it reports its addresses for the first time. */
TEST(test_a_host_that_has_published_ports_keeps_them_despite_an_overlap)
{
    struct world w;

    world_init(&w, 2);
    set_host(&w, 1, "10.255.0.9", "10.255.0.0/24");
    assert_int_equal(store_node(w.store, &w.nodes[1])->gateways.count, 1);
    assert_true(has_overlap(&w, "may not reach"));
    world_deinit(&w);
}

TEST(test_a_host_that_joins_inside_ingress_stays_out_of_it_until_it_is_replaced)
{
    struct id service;
    struct world w;
    struct node n;

    world_init(&w, 2);
    service = publish(&w);
    world_agents(&w);
    set_host(&w, 0, "10.255.0.8", "10.255.0.0/24");
    set_host(&w, 1, "10.255.0.9", "10.255.0.0/24");
    n = *store_node(w.store, &w.nodes[1]); /* borrowed */
    n.gateways.count = 0;
    assert_int_equal(
        world_apply(&w, transaction_update(world_admit(&w)->out, OBJECT_NODE, node_object(&n))), 0);
    (void)world_settle(&w);
    assert_int_equal(store_node(w.store, &w.nodes[1])->gateways.count, 0);
    assert_true(has_overlap(&w, "ports are closed"));
    assert_string_equal(subnet_of_new(&w, "ingress", true), "10.254.0.0/16");
    for (int i = 0; i < 4; i++) {
        world_agents(&w);
        world_advance(&w, 5 * SECOND);
    }
    assert_false(has_overlap(&w, ""));
    assert_memory_equal(gateway(&w, 1)->addr, "10.254.", 7);
    assert_memory_equal(world_task(&w, &service, 1)->attachments.items[0].addr, "10.254.", 7);
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_node_has_an_address_of_both_families),
        cmocka_unit_test(test_what_an_older_version_left_out_is_made_up_for),
        cmocka_unit_test(test_an_ingress_network_of_one_family_stays_so),
        cmocka_unit_test(test_with_the_network_go_the_addresses_on_it),
        cmocka_unit_test(test_new_networks_avoid_the_routes_of_every_host),
        cmocka_unit_test(test_a_host_that_has_published_ports_keeps_them_despite_an_overlap),
        cmocka_unit_test(
            test_a_host_that_joins_inside_ingress_stays_out_of_it_until_it_is_replaced),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
