/* Where the virtual IP of a service with a primary leads, and which connections end. */
#include <stdlib.h>

#include "overlaynet/rules/vip_leads.h"
#include "support_services.h"
#include "tests/support/unit.h"

enum { READY = 1, PRIMARY = 2, REPLICA = 4 };

static const char *const names[] = { "a", "b" }, *const addresses[] = { "10.0.0.50", "10.0.0.51" };
static struct services_table table;
static struct vip_leads leads;

static int set_up(UNUSED void **state)
{
    services_make(&table);
    services_add_service(&table, "green", "pg", OVERLAY_VIP, "10.0.0.99");
    leads = (struct vip_leads){ 0 };
    return 0;
}

static int tear_down(UNUSED void **state)
{
    services_table_deinit(&table);
    free(leads.items);
    return 0;
}

/* Each backend is on a node of its own name. */
static void set_roles(unsigned first, unsigned second)
{
    const struct id network = services_id("green");
    struct vip_leads before = leads;

    for (size_t i = 0; i < 2; i++) {
        unsigned flags = i == 0 ? first : second;
        const struct overlay_backend b = { .network_id = network,
                                           .endpoint_id = services_id(names[i]),
                                           .node_id = services_id(names[i]),
                                           .service_id = services_id("pg"),
                                           .ip4 = services_ip(addresses[i]),
                                           .ready = (flags & READY) != 0,
                                           .primary = (flags & PRIMARY) != 0,
                                           .replica = (flags & REPLICA) != 0 };

        assert_true(services_table_set_backend(&table, &b) >= 0);
    }
    assert_int_equal(vip_leads_make(&table, &network, 1, &before, &leads), 0);
    free(before.items);
}

/* A letter for each backend: it gets (n)ew connections, (k)eeps its open ones, or those are (r)eset. */
static void assert_routing(const char *expected)
{
    const struct id network = services_id("green");
    const struct ip_addr vip = services_ip("10.0.0.99");
    char seen[3] = "";

    for (size_t i = 0; i < 2; i++) {
        const struct id id = services_id(names[i]);
        const struct backend *b =
            map_get(&services_table_net(&table, &network)->backends, id_slice(&id));
        bool ends = vip_leads_end(&leads, &vip, &b->ip4, /*is_tcp=*/true);

        seen[i] = (ends ? "r!" : "kn")[services_table_prefers(&table, b)];
    }
    assert_string_equal(seen, expected);
}

TEST(test_only_a_single_primary_gets_connections)
{
    set_roles(READY | REPLICA, READY | REPLICA);
    assert_routing("rr");
    set_roles(READY | PRIMARY, READY | REPLICA);
    assert_routing("nr");
    assert_false(leads.has_losses);
    set_roles(READY | PRIMARY, READY | PRIMARY);
    assert_routing("rr");
    assert_true(leads.has_losses);
    set_roles(READY | REPLICA, READY | PRIMARY);
    assert_routing("rn");
}

TEST(test_a_primary_that_is_not_ready_drains_until_it_has_a_successor)
{
    set_roles(READY | PRIMARY, READY | REPLICA);
    set_roles(PRIMARY, READY | REPLICA);
    assert_routing("kr");
    set_roles(PRIMARY, READY | PRIMARY);
    assert_routing("rn");
    assert_true(leads.has_losses);
}

TEST(test_a_task_without_a_check_serves_until_there_is_a_primary)
{
    set_roles(READY, READY | REPLICA);
    assert_routing("nr");
    set_roles(READY, READY | PRIMARY);
    assert_routing("rn");
}

TEST(test_a_primary_on_a_suspect_node_still_serves)
{
    const struct id node = services_id("a");

    assert_int_equal(services_table_suspect(&table, &node, /*suspect=*/true), 1);
    set_roles(READY | PRIMARY, READY | REPLICA);
    assert_routing("nr");
}

int main(void)
{
#define CASE(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        CASE(test_only_a_single_primary_gets_connections),
        CASE(test_a_primary_that_is_not_ready_drains_until_it_has_a_successor),
        CASE(test_a_task_without_a_check_serves_until_there_is_a_primary),
        CASE(test_a_primary_on_a_suspect_node_still_serves),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
