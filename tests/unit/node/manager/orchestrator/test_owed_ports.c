/* The ports on which a task must listen, because its predecessor did. */
#include <stdlib.h>

#include "node/manager/orchestrator/owed_ports.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_change.h"
#include "tests/unit/node/manager/support_policy.h"

enum difference { RESTART, FORCED_UPDATE, NEW_IMAGE, NEW_TARGET };

/* Both tasks publish the ports 80 and 81, and NEW_TARGET moves the latter to 91. Each list ends with 0. */
struct example {
    enum difference change;
    uint64_t owed_before[3], listened[3], owed_after[3];
    uint32_t early_ports;
};

static struct u64_list list_of(uint64_t *numbers)
{
    struct u64_list list = { numbers, 0 };

    while (numbers[list.count] != 0)
        list.count++;
    return list;
}

static void check(struct example e)
{
    char first[] = "web:1", second[] = "web:2";
    struct task_container containers[] = { { .image = first },
                                           { .image = e.change == NEW_IMAGE ? second : first } };
    struct port before[] = {
        { .protocol = PORT_TCP, .published_port = 8080, .target_port = 80 },
        { .protocol = PORT_TCP, .published_port = 8081, .target_port = 81 },
    };
    struct port after[] = { before[0], before[1] };
    const struct task old = { .spec.container = &containers[0],
                              .ports = { before, 2 },
                              .owed_ports = list_of(e.owed_before),
                              .status = { .listened = list_of(e.listened),
                                          .early_ports = e.early_ports } };
    struct task next = { .spec = { .container = &containers[1],
                                   .force_update = e.change == FORCED_UPDATE },
                         .ports = { after, 2 } };

    if (e.change == NEW_TARGET)
        after[1].target_port = 91;
    owed_ports_pass_on(&(struct plan){},
                       &(struct service){ .spec_version = e.change == NEW_TARGET }, &old, &next);
    assert_int_equal(next.may_exchange_ports, e.change == RESTART && e.listened[0] != 0);
    assert_int_equal(next.owed_ports.count, list_of(e.owed_after).count);
    for (size_t i = 0; i < next.owed_ports.count; i++)
        assert_int_equal(next.owed_ports.items[i], e.owed_after[i]);
    free(next.owed_ports.items);
}

TEST(test_a_new_version_owes_the_ports_that_are_open)
{
    check((struct example){ NEW_IMAGE, .listened = { 81, 80 }, .owed_after = { 80, 81 } });
    check((struct example){ NEW_IMAGE, { 81 }, .listened = { 80 }, .owed_after = { 80 } });
    check((struct example){ .change = NEW_IMAGE });
}

TEST(test_the_same_version_owes_no_port_that_it_may_open_on_demand)
{
    check((struct example){ RESTART, .listened = { 81, 80 }, .owed_after = { 81 } });
    check((struct example){ RESTART, .listened = { 80, 81 }, .owed_after = { 80 },
                            .early_ports = 2 });
    check((struct example){ FORCED_UPDATE, .listened = { 81, 80 }, .owed_after = { 80, 81 },
                            .early_ports = 2 });
    check((struct example){ FORCED_UPDATE, .listened = { 80, 81 }, .owed_after = { 80 } });
}

TEST(test_a_published_port_that_answered_is_owed_at_its_new_target)
{
    check((struct example){ NEW_TARGET, .listened = { 80, 81 }, .owed_after = { 80, 91 } });
    check((struct example){ NEW_TARGET, .listened = { 80 }, .owed_after = { 80 } });
}

TEST(test_a_deaf_task_passes_all_that_it_owes_on)
{
    check((struct example){ RESTART, { 80, 81 }, .owed_after = { 80, 81 } });
    check((struct example){ NEW_IMAGE, { 80, 81 }, .owed_after = { 80, 81 } });
}

#define REPLICAS(count) "'Mode':{'Replicated':{'Replicas':" #count "}}"
#define IMAGE(name)     "'TaskTemplate':{'ContainerSpec':{'Image':'" name "'}}"

static void report_port_80(struct world *w, const struct task *t)
{
    struct reported row = { .task_id = t->id, .status = t->status }; /* borrows */
    const struct report report = { .sequence = 1, .tasks = { .items = &row, .count = 1 } };

    row.status.listened = (struct u64_list){ (uint64_t[]){ 80 }, 1 };
    assert_int_equal(control_reported(w->control, &t->node_id, &report, w->now), 0);
    (void)world_settle(w);
}

TEST(test_a_new_slot_owes_ports_only_if_its_change_brings_a_new_version)
{
    for (size_t is_new = 0; is_new < 2; is_new++) {
        struct world w;
        struct id web;

        world_init(&w, 1);
        assert_int_equal(
            create_from(&w, REPLICAS(1) ",'EndpointSpec':{'Ports':[{'TargetPort':80}]}", &web), 0);
        change_run(&w, 10);
        report_port_80(&w, world_task(&w, &web, 1));
        assert_int_equal(
            update_from(&w, &web, is_new ? REPLICAS(2) "," IMAGE("web:2") : REPLICAS(2)), 0);
        assert_int_equal(world_task(&w, &web, 2)->owed_ports.count, is_new);
        world_deinit(&w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_new_version_owes_the_ports_that_are_open),
        cmocka_unit_test(test_the_same_version_owes_no_port_that_it_may_open_on_demand),
        cmocka_unit_test(test_a_published_port_that_answered_is_owed_at_its_new_target),
        cmocka_unit_test(test_a_deaf_task_passes_all_that_it_owes_on),
        cmocka_unit_test(test_a_new_slot_owes_ports_only_if_its_change_brings_a_new_version),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
