/* Where the task goes that replaces another. */
#include <stdio.h>

#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_volume.h"

#define VOLUME "'ContainerSpec':{'Mounts':[{'Type':'volume','Source':'data','Target':'/data'}]}"
#define CACHE                                                                       \
    "'ContainerSpec':{'Mounts':[{'Type':'volume','Source':'data','Target':'/data'," \
    "'VolumeOptions':{'Labels':{'shoal.volume.cache':'true'}}}]}"
#define OTHER      "'ContainerSpec':{'Mounts':[{'Type':'volume','Source':'other','Target':'/data'}]}"
#define PLAIN      "'ContainerSpec':{}"
#define RESERVES   ",'Resources':{'Reservations':{'MemoryBytes':6000000000}}" /* of 8 GiB */
#define FITS_TWICE ",'Resources':{'Reservations':{'MemoryBytes':3000000000}}"
#define ONE_EACH   ",'Placement':{'MaxReplicas':1}"
#define HOST_PORT \
    ",'EndpointSpec':{'Ports':[{'TargetPort':80,'PublishedPort':80,'PublishMode':'host'}]}"
#define START_FIRST                                            \
    ",'UpdateConfig':{'Parallelism':1,'Order':'start-first'}," \
    "'Labels':{'" LABEL_VOLUME_TWO_WRITERS "':'true'}"
#define ALL_AT_ONCE  ",'UpdateConfig':{'Parallelism':0}"
#define REPLICAS_MAX 6

static struct id create(struct world *w, unsigned replicas, const char *task, const char *rest)
{
    char json[768];
    struct id id;

    (void)snprintf(json, sizeof(json),
                   "'Name':'db','Mode':{'Replicated':{'Replicas':%u}},'TaskTemplate':{%s}%s",
                   replicas, task, rest);
    assert_int_equal(create_from(w, json, &id), 0);
    pass(w, 2);
    return id;
}

static void load_node(struct world *w, const struct id *node)
{
    char json[256];
    struct id id;

    (void)snprintf(json, sizeof(json),
                   "'Name':'busy','Mode':{'Replicated':{'Replicas':3}},"
                   "'TaskTemplate':{'Placement':{'Constraints':['node.id==%s']}}",
                   node->text);
    assert_int_equal(create_from(w, json, &id), 0);
    pass(w, 2);
}

static void update(struct world *w, const struct id *id, int version)
{
    char json[64];

    (void)snprintf(json, sizeof(json), "'TaskTemplate':{'ForceUpdate':%d}", version);
    assert_int_equal(update_from(w, id, json), 0);
}

/* The node on which the slot runs the current spec. */
static struct id node_of(struct world *w, const struct id *id, uint64_t slot)
{
    const struct task *t = world_task(w, id, slot);

    assert_int_equal(t->status.state, TASK_RUNNING);
    assert_int_equal(t->spec.force_update, store_service(w->store, id)->spec.task.force_update);
    return t->node_id;
}

TEST(test_an_update_leaves_each_slot_on_its_node)
{
    static const struct {
        unsigned replicas;
        const char *task, *rest;
        bool is_uneven;
    } rows[] = {
        { 1, PLAIN, "", false },
        { 1, PLAIN, START_FIRST, false },
        { 1, PLAIN RESERVES, "", false },
        { 1, PLAIN, HOST_PORT, false },
        { 6, PLAIN, ALL_AT_ONCE, false },
        { 1, VOLUME, "", true },
        { 1, VOLUME, START_FIRST, true },
        { 1, VOLUME RESERVES, "", true },
        { 1, VOLUME RESERVES, START_FIRST, true },
        { 2, VOLUME RESERVES, ALL_AT_ONCE, true },
        { 2, VOLUME, HOST_PORT START_FIRST, true },
        { 2, VOLUME ONE_EACH, ALL_AT_ONCE, true },
        { 2, VOLUME ONE_EACH, START_FIRST, true },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct id id, nodes[REPLICAS_MAX];
        struct world w;

        print_message("  %s%s\n", rows[i].task, rows[i].rest);
        world_init(&w, 3);
        id = create(&w, rows[i].replicas, rows[i].task, rows[i].rest);
        for (unsigned k = 0; k < rows[i].replicas; k++)
            nodes[k] = node_of(&w, &id, k + 1);
        if (rows[i].is_uneven)
            load_node(&w, &nodes[0]);
        for (int version = 1; version < 4; version++) {
            update(&w, &id, version);
            pass(&w, 15);
            for (unsigned k = 0; k < rows[i].replicas; k++)
                assert_string_equal(node_of(&w, &id, k + 1).text, nodes[k].text);
        }
        world_deinit(&w);
    }
}

TEST(test_a_replacement_moves_if_it_has_no_volume_or_its_cache_does_not_fit)
{
    for (int has_volume = 0; has_volume < 2; has_volume++) {
        struct id id, node;
        struct world w;

        world_init(&w, 2);
        id = create(&w, 1, has_volume ? CACHE : PLAIN, "");
        node = node_of(&w, &id, 1);
        load_node(&w, &node);
        if (has_volume)
            set_node(&w, id_equal(&node, &w.nodes[0]) ? 0 : 1, AVAILABILITY_PAUSE);
        update(&w, &id, 1);
        pass(&w, 15);
        assert_string_not_equal(node_of(&w, &id, 1).text, node.text);
        world_deinit(&w);
    }
}

/* As in a stack: the nodes are counted before the second service stops its task. */
TEST(test_services_that_are_updated_in_one_pass_stay)
{
    struct id ids[2], nodes[2];
    struct world w;

    world_init(&w, 3);
    assert_int_equal(create_from(&w, "'Name':'a','TaskTemplate':{" OTHER RESERVES "}", &ids[0]), 0);
    ids[1] = create(&w, 1, VOLUME RESERVES, "");
    for (size_t i = 0; i < 2; i++) {
        const struct service *s = store_service(w.store, &ids[i]);
        struct service_spec spec = s->spec;

        nodes[i] = node_of(&w, &ids[i], 1);
        spec.task.force_update++;
        assert_int_equal(world_apply(&w, admit_service_update(world_admit(&w), &ids[i],
                                                              s->version.index, &spec)),
                         0);
    }
    pass(&w, 15);
    for (size_t i = 0; i < 2; i++)
        assert_string_equal(node_of(&w, &ids[i], 1).text, nodes[i].text);
    world_deinit(&w);
}

/* Returns the node that has rejected the task. */
static struct id reject(struct world *w, const struct id *id)
{
    struct id node = world_task(w, id, 1)->node_id;

    world_report(w, world_task(w, id, 1), TASK_REJECTED, 0);
    (void)world_settle(w);
    for (int s = 0; s < 600 && world_task(w, id, 1)->status.state == TASK_REJECTED; s++) {
        world_advance(w, SECOND);
        (void)world_settle(w);
    }
    return node;
}

TEST(test_a_slot_that_never_ran_leaves_a_node_that_rejects_it)
{
    for (int before = 1; before < 16; before += 7) {
        struct id id, node;
        struct world w;

        world_init(&w, 2);
        withhold_claim(&w);
        assert_int_equal(create_from(&w, "'Name':'db','TaskTemplate':{" VOLUME "}", &id), 0);
        for (int i = 0; i < before; i++)
            (void)reject(&w, &id);
        update(&w, &id, 1);
        world_agents(&w);
        node = reject(&w, &id);
        assert_string_not_equal(world_task(&w, &id, 1)->node_id.text, node.text);
        world_deinit(&w);
    }
}

TEST(test_a_slot_that_ran_stays_on_a_node_that_rejects_it)
{
    struct id id, node;
    struct world w;

    world_init(&w, 2);
    id = create(&w, 1, VOLUME, "");
    node = node_of(&w, &id, 1);
    load_node(&w, &node);
    for (int i = 0; i < 9; i++)
        assert_string_equal(reject(&w, &id).text, node.text);
    world_deinit(&w);
}

static struct id create_on(struct world *w, const struct id *node, const char *name, int gigabytes)
{
    char json[256];
    struct id id;

    (void)snprintf(json, sizeof(json),
                   "'Name':'%s','TaskTemplate':{'Placement':{'Constraints':['node.id==%s']},"
                   "'Resources':{'Reservations':{'MemoryBytes':%d000000000}}}",
                   name, node->text, gigabytes);
    assert_int_equal(create_from(w, json, &id), 0);
    return id;
}

/* A new leader gives all services a pass, the rivals perhaps first. */
TEST(test_a_waiting_replacement_keeps_its_room)
{
    struct id id, node, old;
    struct world w;

    world_init(&w, 2);
    id = create(&w, 1, VOLUME FITS_TWICE, "");
    node = node_of(&w, &id, 1);
    old = world_task(&w, &id, 1)->id;
    assert_int_equal(update_from(&w, &id, "'TaskTemplate':{" VOLUME RESERVES "}"), 0);
    for (char name[] = "a"; name[0] < 'i'; name[0]++)
        (void)create_on(&w, &node, name, 4); /* fits beside the old task only */
    change_leader(&w);
    world_report(&w, store_task(w.store, &old), TASK_SHUTDOWN, 0);
    pass(&w, 15);
    assert_string_equal(node_of(&w, &id, 1).text, node.text);
    world_deinit(&w);
}

TEST(test_a_waiting_replacement_says_why)
{
    for (size_t nodes = 1; nodes < 3; nodes++) {
        struct id id, node;
        struct service_why why;
        struct world w;
        char text[128];

        world_init(&w, nodes);
        id = create(&w, 1, VOLUME RESERVES, "");
        node = node_of(&w, &id, 1);
        (void)snprintf(text, sizeof(text), "waiting for a task to stop on %s",
                       store_node(w.store, &node)->description.hostname);
        update(&w, &id, 1);
        assert_false(str_is_empty(world_task(&w, &id, 1)->status.err));
        assert_string_equal(world_task(&w, &id, 1)->status.err, text);
        why = explain(&w, &id);
        assert_int_equal(why.slots.count, 1);
        assert_int_equal(why.slots.items[0].code, WHY_WAITS_FOR_PREDECESSOR);
        assert_string_equal(why.slots.items[0].message, text);
        fields_deinit(&service_why_type, &why);
        pass(&w, 15);
        assert_true(str_is_empty(world_task(&w, &id, 1)->status.err));
        world_deinit(&w);
    }
}

TEST(test_a_replacement_does_not_wait_for_too_little_room)
{
    struct id id, node;
    struct world w;

    world_init(&w, 2);
    id = create(&w, 1, CACHE, "");
    node = node_of(&w, &id, 1);
    (void)create_on(&w, &node, "other", 4);
    assert_int_equal(update_from(&w, &id, "'TaskTemplate':{" CACHE RESERVES "}"), 0);
    assert_int_equal(world_task(&w, &id, 1)->status.state, TASK_ASSIGNED);
    assert_string_not_equal(world_task(&w, &id, 1)->node_id.text, node.text);
    world_deinit(&w);
}

/* More failures than the history keeps, and than it takes for a node to count as full. */
TEST(test_failures_and_the_way_back_stay_with_the_volume)
{
    struct id id, node;
    struct world w;

    world_init(&w, 2);
    id = create(&w, 1, VOLUME, "");
    node = node_of(&w, &id, 1);
    update(&w, &id, 1);
    for (int i = 0; i < 8; i++) {
        assert_string_equal(world_task(&w, &id, 1)->node_id.text, node.text);
        world_report(&w, world_task(&w, &id, 1), TASK_REJECTED, 0);
        world_agents(&w);
        for (int s = 0; s < 600 && world_task(&w, &id, 1)->status.state == TASK_REJECTED; s++)
            world_advance(&w, SECOND);
    }
    update(&w, &id, 0);
    pass(&w, 15);
    assert_string_equal(node_of(&w, &id, 1).text, node.text);
    world_deinit(&w);
}

TEST(test_pending_tasks_that_are_placed_in_one_pass_do_not_share_a_host_port)
{
    struct world w;
    struct id id;

    world_init(&w, 1);
    set_node(&w, 0, AVAILABILITY_PAUSE);
    id = create(&w, 2, PLAIN, HOST_PORT);
    assert_int_equal(world_count(&w, &id, TASK_PENDING), 2);
    set_node(&w, 0, AVAILABILITY_ACTIVE);
    assert_int_equal(world_count(&w, &id, TASK_ASSIGNED), 1);
    world_deinit(&w);
}

/* A list of all changed tasks for each of them would exceed the memory of a plan. */
TEST(test_thousands_of_replacements_wait_at_once)
{
    struct world w;
    struct id id;

    world_init(&w, 450);
    assert_int_equal(
        create_from(&w,
                    "'Name':'db','Mode':{'Replicated':{'Replicas':4500}},'TaskTemplate':{"
                    "'Resources':{'Reservations':{'MemoryBytes':850000000}}}" ALL_AT_ONCE,
                    &id),
        0);
    assert_int_equal(world_count(&w, &id, TASK_ASSIGNED), 4500);
    update(&w, &id, 1);
    assert_int_equal(world_count(&w, &id, TASK_PENDING), 4500);
    world_deinit(&w);
}

/* The task of the first update has not run yet. */
TEST(test_a_second_start_first_update_stays_with_the_volume)
{
    static const struct {
        size_t nodes;
        bool is_placed, has_rivals;
    } rows[] = {
        { 2, true, false }, { 2, false, false }, { 2, false, true },
        { 1, true, false }, { 1, false, false },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct id id, node;
        struct world w;

        world_init(&w, rows[i].nodes);
        id = create(&w, 1, VOLUME RESERVES, START_FIRST);
        node = node_of(&w, &id, 1);
        update(&w, &id, 1);
        if (rows[i].is_placed)
            world_agents(&w);
        assert_int_equal(world_task(&w, &id, 1)->status.state,
                         rows[i].is_placed ? TASK_ASSIGNED : TASK_PENDING);
        if (rows[i].has_rivals) { /* in their turn, the outdated task still claims the room */
            for (char name[] = "a"; name[0] < 'i'; name[0]++)
                (void)create_on(&w, &node, name, 4);
            change_leader(&w);
        }
        update(&w, &id, 2);
        pass(&w, 15);
        assert_int_equal(world_live(&w, &id), 1);
        assert_string_equal(node_of(&w, &id, 1).text, node.text);
        world_deinit(&w);
    }
}

TEST(test_a_predecessor_runs_on_if_a_stopping_task_frees_enough)
{
    struct id id, node, old, other;
    struct world w;

    world_init(&w, 2);
    id = create(&w, 1, VOLUME FITS_TWICE, START_FIRST);
    node = node_of(&w, &id, 1);
    old = world_task(&w, &id, 1)->id;
    other = create_on(&w, &node, "other", 4);
    pass(&w, 2);
    assert_int_equal(update_from(&w, &other, "'Mode':{'Replicated':{'Replicas':0}}"), 0);
    update(&w, &id, 1);
    assert_int_equal(world_count(&w, &id, TASK_PENDING), 1);
    world_agents(&w);
    assert_int_equal(world_count(&w, &id, TASK_ASSIGNED), 1);
    assert_true(task_is_live(store_task(w.store, &old)));
    pass(&w, 15);
    assert_string_equal(node_of(&w, &id, 1).text, node.text);
    world_deinit(&w);
}

TEST(test_a_predecessor_does_not_run_on_in_the_room_of_another_slot)
{
    for (uint64_t runs = 1; runs < 3; runs++) {
        struct world w;
        struct id id;

        world_init(&w, 2);
        set_node(&w, 1, AVAILABILITY_PAUSE);
        id = create(&w, 2, VOLUME FITS_TWICE,
                    ",'UpdateConfig':{'Parallelism':0,'Order':'start-first'}");
        set_node(&w, 1, AVAILABILITY_ACTIVE);
        update(&w, &id, 1);
        world_agents(&w);
        world_report(&w, world_task(&w, &id, runs), TASK_RUNNING, 0);
        (void)world_settle(&w);
        update(&w, &id, 2);
        pass(&w, 15);
        for (uint64_t slot = 1; slot < 3; slot++)
            assert_string_equal(node_of(&w, &id, slot).text, w.nodes[0].text);
        world_deinit(&w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_update_leaves_each_slot_on_its_node),
        cmocka_unit_test(test_a_replacement_moves_if_it_has_no_volume_or_its_cache_does_not_fit),
        cmocka_unit_test(test_services_that_are_updated_in_one_pass_stay),
        cmocka_unit_test(test_a_slot_that_never_ran_leaves_a_node_that_rejects_it),
        cmocka_unit_test(test_a_slot_that_ran_stays_on_a_node_that_rejects_it),
        cmocka_unit_test(test_a_waiting_replacement_keeps_its_room),
        cmocka_unit_test(test_a_waiting_replacement_says_why),
        cmocka_unit_test(test_a_replacement_does_not_wait_for_too_little_room),
        cmocka_unit_test(test_failures_and_the_way_back_stay_with_the_volume),
        cmocka_unit_test(test_pending_tasks_that_are_placed_in_one_pass_do_not_share_a_host_port),
        cmocka_unit_test(test_thousands_of_replacements_wait_at_once),
        cmocka_unit_test(test_a_second_start_first_update_stays_with_the_volume),
        cmocka_unit_test(test_a_predecessor_runs_on_if_a_stopping_task_frees_enough),
        cmocka_unit_test(test_a_predecessor_does_not_run_on_in_the_room_of_another_slot),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
