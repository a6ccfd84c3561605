/* Removing networks that are still in use by tasks that stop, and late reuse of addresses. */
#include <errno.h>
#include <stdio.h>

#include "base/err.h"
#include "node/manager/allocator/allocate.h"
#include "node/manager/dispatcher/rows.h"
#include "tests/support/oom.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_cluster.h"

static char net[] = "back";
static struct network_target target = { .target = net };

static struct id create_network(struct world *w, struct ipam_options *ipam)
{
    struct network_spec spec = { .name = net, .ipam = ipam };
    struct id id;

    if (world_apply(w, admit_network_create(world_admit(w), &spec, &id)) < 0)
        fail_msg("%s", world_error.text);
    (void)world_settle(w);
    return id;
}

static struct id create_service(struct world *w, uint64_t replicas)
{
    struct id id =
        world_create(w, "web", replicas, (struct task_spec){ .networks = { &target, 1 } }, NULL);

    world_agents(w);
    world_agents(w);
    assert_int_equal(world_count(w, &id, TASK_RUNNING), replicas);
    return id;
}

static int remove_network(struct world *w, const struct id *id)
{
    return world_apply(w, admit_network_remove(world_admit(w), id));
}

TEST(test_a_network_of_a_service_is_in_use)
{
    struct world w;
    struct id network;

    world_init(&w, 1);
    network = create_network(&w, NULL);
    (void)create_service(&w, 1);
    assert_int_equal(remove_network(&w, &network), ERR_IN_USE);
    assert_non_null(strstr(world_error.text, "service web"));
    world_deinit(&w);
}

/* `docker stack rm` removes the services, then at once the networks. */
TEST(test_a_network_is_removed_after_its_last_task)
{
    struct world w;
    struct id network, service;

    world_init(&w, 2);
    network = create_network(&w, NULL);
    service = create_service(&w, 2);
    assert_int_equal(world_apply(&w, admit_service_remove(world_admit(&w), &service)), 0);
    assert_int_equal(remove_network(&w, &network), 0);
    (void)world_settle(&w);
    assert_true(store_network(w.store, &network)->pending_delete); /* tasks still stop there */
    assert_int_equal(remove_network(&w, &network), ERR_NOT_FOUND);
    assert_null(store_find_name(w.store, OBJECT_NETWORK, net));
    world_agents(&w);
    assert_null(store_network(w.store, &network));
    world_deinit(&w);
}

/* Deploying again does not wait for the old tasks, even if the subnet is the same. */
TEST(test_a_network_of_the_same_name_can_be_created_at_once)
{
    char subnet[] = "10.9.0.0/24";
    struct subnet_config config = { .subnet = subnet };
    struct ipam_options ipam = { .configs = { &config, 1 } };
    struct world w;
    struct id old, new, service;

    world_init(&w, 1);
    old = create_network(&w, &ipam);
    service = create_service(&w, 1);
    assert_int_equal(world_apply(&w, admit_service_remove(world_admit(&w), &service)), 0);
    assert_int_equal(remove_network(&w, &old), 0);
    new = create_network(&w, &ipam);
    service = world_create(&w, "web", 1, (struct task_spec){ .networks = { &target, 1 } }, NULL);
    assert_int_equal(world_count(&w, &service, TASK_NEW), 1); /* the subnet is not free yet */
    world_agents(&w);
    world_agents(&w);
    assert_int_equal(world_count(&w, &service, TASK_RUNNING), 1);
    assert_null(store_network(w.store, &old));
    assert_string_equal(store_network(w.store, &new)->subnets.items[0].subnet, subnet);
    world_deinit(&w);
}

/* --- Addresses */

static const char *address_of(struct world *w, const struct id *service, uint64_t slot)
{
    return world_task(w, service, slot)->attachments.items[0].addr;
}

/* Neighbour caches have the old owner's MAC for a while. */
TEST(test_an_address_is_not_reused_at_once)
{
    char used[8][32];
    struct world w;
    struct id web;

    world_init(&w, 1);
    (void)create_network(&w, NULL);
    web = create_service(&w, 1);
    for (size_t round = 0; round < ARRAY_LEN(used); round++) {
        world_change(&w, &web, 2, "web:1", NULL);
        world_agents(&w);
        world_agents(&w);
        (void)snprintf(used[round], sizeof(used[round]), "%s", address_of(&w, &web, 2));
        for (size_t i = 0; i < round; i++)
            assert_string_not_equal(used[i], used[round]);
        world_change(&w, &web, 1, "web:1", NULL);
        world_agents(&w);
        if (round == 3) { /* a plan that was refused */
            control_reset(w.control);
            (void)world_settle(&w);
        }
    }
    world_deinit(&w);
}

/* A new leader does not know what was released lately: it starts somewhere in the subnet. */
TEST(test_a_new_leader_does_not_reuse_the_last_addresses)
{
    char last[32];
    struct world w;
    struct id web;

    world_init(&w, 1);
    (void)create_network(&w, NULL);
    web = create_service(&w, 2);
    (void)snprintf(last, sizeof(last), "%s", address_of(&w, &web, 2));
    world_change(&w, &web, 1, "web:1", NULL);
    world_agents(&w);
    control_stop(w.control);
    control_start(w.control, w.store, w.now);
    (void)world_settle(&w);
    world_change(&w, &web, 2, "web:1", NULL);
    assert_string_not_equal(address_of(&w, &web, 2), last);
    world_deinit(&w);
}

static void print_targets(void *text, const struct assigned *row)
{
    const struct port_target_list *all = &row->endpoint->targets;

    for (size_t i = 0; i < all->count; i++)
        (void)sprintf(strchr(text, '\0'), "%u:%u ", all->items[i].published_port,
                      all->items[i].target_port);
}

TEST(test_nothing_is_allocated_if_a_lease_cannot_be_restored)
{
    bool has_failed = true;
    struct world w;

    world_init(&w, 2);
    (void)create_network(&w, NULL);
    (void)create_service(&w, 2);
    for (unsigned n = 1; has_failed; n++) {
        struct plan p = { .store = w.store };
        struct allocator *a;
        bool is_ready;

        assert_int_equal(allocator_new(1, &a), 0);
        oom_fail_at(n);
        is_ready = allocator_begin(a, &p);
        has_failed = oom_has_failed();
        assert_int_equal(is_ready, !has_failed);
        assert_int_equal(p.err, has_failed ? -ENOMEM : 0);
        assert_true(allocator_begin(a, &p));
        allocator_free(a);
    }
    world_deinit(&w);
}

TEST(test_a_task_of_another_spec_is_reached_at_its_own_ports)
{
    struct port now[] = { { .published_port = 8080, .target_port = 8000 },
                          { .published_port = 8081, .target_port = 80 },
                          { .published_port = 8082, .target_port = 82 } };
    struct port before = { .published_port = 8080, .target_port = 80 };
    struct id id, none = { "" };
    struct omap unreachable;
    char text[64] = "";
    struct derivation d = {
        .unreachable = &unreachable, .node = &none, .ctx = text, .on_row = print_targets
    };
    struct world w;
    struct task t;

    world_init(&w, 1);
    omap_init(&unreachable);
    d.store = w.store;
    id = world_create(&w, "web", 1, (struct task_spec){ 0 },
                      &(struct endpoint_spec){ .ports = { now, 3 } });
    t = *world_task(&w, &id, 1);
    dispatcher_shared_rows_of_task(&d, &t);
    assert_string_equal(text, "");
    t.ports = (struct port_list){ &before, 1 };
    dispatcher_shared_rows_of_task(&d, &t);
    assert_string_equal(text, "8080:80 8082:0 ");
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_network_of_a_service_is_in_use),
        cmocka_unit_test(test_a_network_is_removed_after_its_last_task),
        cmocka_unit_test(test_a_network_of_the_same_name_can_be_created_at_once),
        cmocka_unit_test(test_an_address_is_not_reused_at_once),
        cmocka_unit_test(test_a_new_leader_does_not_reuse_the_last_addresses),
        cmocka_unit_test(test_nothing_is_allocated_if_a_lease_cannot_be_restored),
        cmocka_unit_test(test_a_task_of_another_spec_is_reached_at_its_own_ports),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
