/* What rules say: virtual IPs in sandboxes, as a plan. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "overlaynet/rules/vip.h"
#include "support_services.h"
#include "tests/support/unit.h"

static struct services_table table;
static struct vip_plan plan, former;

static int set_up(UNUSED void **state)
{
    services_make(&table);
    return 0;
}

static int tear_down(UNUSED void **state)
{
    services_table_deinit(&table);
    vip_plan_deinit(&plan);
    vip_plan_deinit(&former);
    return 0;
}

/* The next plan of a sandbox on that network. */
static void plan_sandbox(const char *network, uint32_t salt)
{
    const struct id id = services_id(network), node = services_id("near");

    vip_plan_deinit(&former);
    former = plan;
    assert_int_equal(vip_plan_make(&table, &node, &id, 1, salt, &former, &plan), 0);
}

/* Elements of the map that lead from `vip` to `to`; NULL = any. */
static size_t leads(const char *vip, const char *to)
{
    const struct ip_addr from = services_ip(vip), back = services_ip(to);
    size_t n = 0;

    for (size_t i = 0; i < plan.served_count * plan.slots; i++)
        n += (vip == NULL || ip_equal(&plan.served[i / plan.slots], &from)) &&
             (to == NULL || ip_equal(&plan.to[i], &back));
    return n;
}

static bool is_idle(const char *vip)
{
    const struct ip_addr addr = services_ip(vip);

    for (size_t i = 0; i < plan.idle_count; i++)
        if (ip_equal(&plan.idle[i], &addr))
            return true;
    return false;
}

TEST(test_every_slot_leads_to_a_ready_backend)
{
    for (uint32_t salt = 0; salt < 3; salt++) {
        plan_sandbox("blue", salt * (UINT32_MAX / 2));
        assert_int_equal(plan.slots, VIP_SLOTS_MIN);
        assert_int_equal(leads("10.0.0.100", NULL), VIP_SLOTS_MIN);
        assert_int_equal(leads("10.0.0.100", "10.0.0.2"), VIP_SLOTS_MIN / 2);
        assert_int_equal(leads("10.0.0.100", "10.0.0.3"), VIP_SLOTS_MIN / 2);
        assert_int_equal(leads(NULL, NULL), VIP_SLOTS_MIN); /* nothing of "red", nothing unready */
    }
}

TEST(test_salt_decides_who_gets_more_when_shares_cannot_be_equal)
{
    size_t most = 0, least = SIZE_MAX;

    services_add_backend(&table, "blue", "web", 7, true);
    for (uint32_t salt = 0; salt < 3; salt++) {
        size_t n;

        plan_sandbox("blue", salt * (UINT32_MAX / 2));
        n = leads(NULL, "10.0.0.7");
        most = n > most ? n : most;
        least = n < least ? n : least;
    }
    assert_int_equal(least, 5);
    assert_int_equal(most, 6);
}

TEST(test_a_virtual_ip_without_ready_backend_refuses)
{
    plan_sandbox("red", 0);
    assert_int_equal(leads(NULL, NULL), 0);
    assert_int_equal(plan.idle_count, 2);
    assert_true(is_idle("10.9.0.100"));
    assert_true(is_idle("10.9.0.101"));
}

TEST(test_many_backends_get_more_slots)
{
    for (unsigned i = 0; i < 40; i++)
        services_add_backend(&table, "blue", "web", 300 + i, true);
    plan_sandbox("blue", 0);
    assert_int_equal(plan.slots, 64);
    assert_int_equal(leads(NULL, NULL), 64);
    for (unsigned i = 0; i < 1000; i++)
        services_add_backend(&table, "blue", "web", 1000 + i, true);
    plan_sandbox("blue", 0);
    assert_int_equal(plan.slots, VIP_SLOTS_MAX);
}

/* The sandboxes have planned after each backend, as while a service grows. */
TEST(test_late_backends_get_the_same_share_of_all_sandboxes)
{
    enum { SANDBOXES = 100, BACKENDS = 100 };
    const struct id id = services_id("blue"), node = services_id("near");
    struct vip_plan plans[SANDBOXES] = { { 0 } };
    size_t slots[256] = { 0 };

    for (unsigned n = 0; n < BACKENDS - 2; n++) {
        services_add_backend(&table, "blue", "web", 110 + n, true);
        for (uint32_t i = 0; i < SANDBOXES; i++) {
            struct vip_plan before = plans[i];
            uint32_t salt = i * (UINT32_MAX / SANDBOXES) + UINT16_MAX;

            assert_int_equal(vip_plan_make(&table, &node, &id, 1, salt, &before, &plans[i]), 0);
            vip_plan_deinit(&before);
        }
    }
    for (size_t i = 0; i < SANDBOXES; i++) {
        for (size_t s = 0; s < plans[i].slots; s++)
            slots[plans[i].to[s].bytes[3]]++;
        vip_plan_deinit(&plans[i]);
    }
    for (unsigned n = 0; n < BACKENDS - 2; n++)
        assert_int_equal(slots[110 + n], 128);
}

TEST(test_a_backend_that_leaves_moves_few_slots)
{
    for (unsigned n = 0; n < 100; n++)
        services_add_backend(&table, "blue", "web", 110 + n, true);
    plan_sandbox("blue", UINT32_MAX / 3);
    for (unsigned n = 0; n < 30; n++) {
        char gone[IP_TEXT_MAX];
        size_t moved = 0;

        services_add_backend(&table, "blue", "web", 110 + 3 * n, false);
        plan_sandbox("blue", UINT32_MAX / 3);
        for (size_t s = 0; s < plan.slots; s++)
            moved += !ip_equal(&plan.to[s], &former.to[s]);
        assert_in_range(moved, 1, 3);
        (void)snprintf(gone, sizeof(gone), "10.0.0.%u", 110 + 3 * n);
        assert_int_equal(leads(NULL, gone), 0);
    }
}

TEST(test_a_plan_s_hash_tells_what_is_in_it)
{
    static const struct hash_seed seed;
    uint64_t before, after;

    plan_sandbox("blue", 0);
    before = vip_plan_hash(&plan, &seed);
    plan_sandbox("blue", 0);
    assert_true(vip_plan_hash(&plan, &seed) == before);
    services_add_backend(&table, "blue", "web", 7, false); /* not ready: nothing changes */
    plan_sandbox("blue", 0);
    assert_true(vip_plan_hash(&plan, &seed) == before);
    services_add_backend(&table, "blue", "web", 8, true);
    plan_sandbox("blue", 0);
    after = vip_plan_hash(&plan, &seed);
    assert_true(after != before);
    services_add_service(&table, "blue", "idle", OVERLAY_VIP, "10.0.0.200"); /* must refuse */
    plan_sandbox("blue", 0);
    assert_true(vip_plan_hash(&plan, &seed) != after);
}

TEST(test_a_suspect_node_is_avoided_while_another_serves)
{
    const struct id far = services_id("far"), here = services_id("near");

    assert_int_equal(services_table_suspect(&table, &far, /*suspect=*/true), 1);
    plan_sandbox("blue", 0);
    assert_int_equal(leads("10.0.0.100", "10.0.0.2"), VIP_SLOTS_MIN);
    assert_int_equal(services_table_reachable(&table, &here, /*reachable=*/false), 1);
    plan_sandbox("blue", 0);
    assert_int_equal(leads("10.0.0.100", "10.0.0.3"), VIP_SLOTS_MIN);
    assert_int_equal(services_table_reachable(&table, &here, /*reachable=*/true), 1);
    assert_int_equal(services_table_suspect(&table, &far, /*suspect=*/false), 1);
    plan_sandbox("blue", 0);
    assert_int_equal(leads("10.0.0.100", "10.0.0.3"), VIP_SLOTS_MIN / 2);
}

TEST(test_a_service_can_prefer_the_ready_backends_of_this_node)
{
    const struct overlay_service web = { .network_id = services_id("blue"),
                                         .service_id = services_id("web"),
                                         .name = "web",
                                         .vip = services_ip("10.0.0.100"),
                                         .prefers_local = true };
    const struct id ready = services_id("a");

    assert_int_equal(services_table_set(&table, &web), 1);
    plan_sandbox("blue", 0);
    assert_int_equal(leads("10.0.0.100", "10.0.0.2"), VIP_SLOTS_MIN);
    assert_int_equal(services_table_remove_backend(&table, &web.network_id, &ready), 1);
    plan_sandbox("blue", 0); /* the other backend of this node is not ready */
    assert_int_equal(leads("10.0.0.100", "10.0.0.3"), VIP_SLOTS_MIN);
}

int main(void)
{
#define CASE(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        CASE(test_every_slot_leads_to_a_ready_backend),
        CASE(test_salt_decides_who_gets_more_when_shares_cannot_be_equal),
        CASE(test_a_virtual_ip_without_ready_backend_refuses),
        CASE(test_many_backends_get_more_slots),
        CASE(test_late_backends_get_the_same_share_of_all_sandboxes),
        CASE(test_a_backend_that_leaves_moves_few_slots),
        CASE(test_a_plan_s_hash_tells_what_is_in_it),
        CASE(test_a_suspect_node_is_avoided_while_another_serves),
        CASE(test_a_service_can_prefer_the_ready_backends_of_this_node),
    };

    return cmocka_run_group_tests_name("vip", tests, NULL, NULL);
}
