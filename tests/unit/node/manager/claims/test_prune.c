/* A prune spares each volume that a service mounts, or would mount after a rollback. */
#include <stdio.h>
#include <string.h>

#include "base/unconst.h"
#include "node/manager/claims/needs.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_volume.h"

static struct world w;

static int set_up(UNUSED void **state)
{
    world_init(&w, 2);
    return 0;
}

static int tear_down(UNUSED void **state)
{
    world_deinit(&w);
    return 0;
}

/* Creates the only service, or updates it. */
static void put(const char *members)
{
    struct store_iter it;
    const struct object *old = store_first(w.store, OBJECT_SERVICE, &it);
    struct id id = old == NULL ? (struct id){ 0 } : old->id;

    assert_int_equal(old == NULL ? create_from(&w, members, &id) : update_from(&w, &id, members),
                     0);
}

static bool is_needed(const char *volume)
{
    struct store_iter it;
    const struct id node = store_first(w.store, OBJECT_NODE, &it)->id;
    struct volume_needs needs;
    bool has_service = false;

    list_volume(&w, &node, &(struct node_volume){ .name = unconst(volume) });
    assert_int_equal(volume_needs_of_node(w.store, &node, &needs), 0);
    for (size_t i = 0; i < needs.list.count; i++)
        if (strcmp(needs.list.items[i].name, volume) == 0)
            has_service = needs.list.items[i].has_service;
    fields_deinit(&volume_needs_type, &needs);
    return has_service;
}

static bool is_needed_when_agent_mounts(const char *source)
{
    char spec[256];

    (void)snprintf(
        spec, sizeof(spec),
        "'Name':'agent','Mode':{'Global':{}},'TaskTemplate':{'ContainerSpec':{'Image':'web:1',"
        "'Mounts':[{'Type':'volume','Target':'/d','Source':'%s'}]}}",
        source);
    put(spec);
    return is_needed("agent_logs");
}

TEST(test_no_prune_takes_a_volume_without_a_claim_that_a_service_mounts)
{
    assert_false(is_needed_when_agent_mounts("agent_{{.Task.ID}}"));
    assert_true(is_needed_when_agent_mounts("{{.Service.Name}}_logs"));
    assert_true(is_needed_when_agent_mounts("agent_logs"));
    assert_true(is_needed_when_agent_mounts("other")); /* by a rollback */
    assert_false(is_needed_when_agent_mounts("third"));
}

TEST(test_no_prune_takes_what_any_slot_would_mount_after_a_rollback)
{
    static const char before[] =
        "'Name':'db','Mode':{'Replicated':{'Replicas':3}},'TaskTemplate':{'ContainerSpec':{"
        "'Image':'web:1','Mounts':[{'Type':'volume','Target':'/d','Source':'d-{{.Task.Slot}}'}]}}";
    static const char after[] = "'TaskTemplate':{'ContainerSpec':{'Mounts':[]}}";

    put(before);
    put(after);
    assert_false(is_needed("d-0"));
    assert_true(is_needed("d-1"));
    assert_true(is_needed("d-3"));
    assert_false(is_needed("d-4"));
}

#define IN_WORLD(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_WORLD(test_no_prune_takes_a_volume_without_a_claim_that_a_service_mounts),
        IN_WORLD(test_no_prune_takes_what_any_slot_would_mount_after_a_rollback),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
