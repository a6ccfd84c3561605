/* The leader's work on an event grows with what the event changes, and not with all services and volumes.
 * Work is counted in allocations. A name with a template costs some each time that its service is read. */
#include <stdio.h>

#include "tests/support/oom.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_stack.h"

#define FEW  3
#define MANY 30
/* Of the work with MANY services to that with FEW. Each of ten times as many takes part in the event. */
#define RATIO_MAX 13

static void begin_with(unsigned services)
{
    stack_begin();
    for (unsigned i = 0; i < services; i++) {
        char name[16], task[512];

        (void)snprintf(name, sizeof(name), "app%u", i);
        (void)snprintf(task, sizeof(task),
                       MOUNTS("{'Type':'volume','Source':'%s_a','Target':'/a'},"
                              "{'Type':'volume','Source':'%s_b{{.Task.Slot}}','Target':'/b'}"),
                       name, name);
        (void)stack_add_at_once((struct part){ .name = name, SURVIVES, task });
    }
    stack_run(12);
    assert_int_equal(store_count(t.l.w.store, OBJECT_VOLUME), 2 * services);
}

static size_t held_by(size_t node)
{
    struct store_iter it;
    size_t count = 0;

    STORE_EACH (&it, t.l.w.store, OBJECT_VOLUME, struct volume, v)
        count += id_equal(&v->node_id, &t.l.w.nodes[node]);
    return count;
}

static void stay_idle(void)
{
    const uint64_t index = t.l.w.index;

    stack_run(5);
    assert_int_equal(t.l.w.index, index);
}

static void lose_node(void)
{
    const size_t node = holder_of("app0_a");

    set_down(&t.l, node, true);
    stack_run(10);
    assert_int_equal(held_by(node), 0);
}

static void drain_node(void)
{
    const size_t node = holder_of("app0_a");

    set_node(&t.l.w, node, AVAILABILITY_DRAIN);
    for (int i = 0; i < 1000 && held_by(node) > 0; i++)
        stack_run(1);
    assert_int_equal(held_by(node), 0);
}

static unsigned long work_of(void (*event)(void), unsigned services)
{
    unsigned long work;

    begin_with(services);
    work = oom_allocations();
    event();
    work = oom_allocations() - work;
    (void)end(NULL);
    return work;
}

static void assert_linear(void (*event)(void))
{
    const unsigned long few = work_of(event, FEW), many = work_of(event, MANY);

    print_message("%lu allocations with %d services, %lu with %d\n", few, FEW, many, MANY);
    assert_in_range(many, few, RATIO_MAX * few);
}

TEST(test_idle_mirrors_cost_in_proportion_to_their_number)
{
    assert_linear(stay_idle);
}

TEST(test_a_loss_costs_in_proportion_to_its_volumes)
{
    assert_linear(lose_node);
}

TEST(test_a_drain_costs_in_proportion_to_its_volumes)
{
    assert_linear(drain_node);
}

TEST(test_only_the_newest_report_of_a_copy_counts)
{
    struct id task;

    begin(2);
    task = db_task();
    t.says[t.holder].wish = WISH_RESIGN;
    answer_all();
    t.says[t.holder].wish = WISH_NONE;
    answer_all();
    run(5);
    assert_int_equal(holder(&t.l), t.holder);
    assert_true(db_still_runs(task));
    t.says[t.holder].wish = WISH_RESIGN;
    answer_all();
    (void)world_settle(&t.l.w);
    assert_int_equal(holder(&t.l), t.mirror);
    (void)end(NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_idle_mirrors_cost_in_proportion_to_their_number),
        cmocka_unit_test(test_a_loss_costs_in_proportion_to_its_volumes),
        cmocka_unit_test(test_a_drain_costs_in_proportion_to_its_volumes),
        cmocka_unit_test(test_only_the_newest_report_of_a_copy_counts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
