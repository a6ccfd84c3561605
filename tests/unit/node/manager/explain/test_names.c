/* Which shared names are collisions, for `doctor` and for the warnings of a deploy. */
#include "node/manager/explain/names.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/manager/explain/health.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_cluster.h"

static struct world w;

static int set_up(UNUSED void **state)
{
    struct id id;

    world_init(&w, 1);
    for (char name[] = "a"; name[0] <= 'c'; name[0]++)
        assert_int_equal(
            world_apply(&w, admit_network_create(world_admit(&w),
                                                 &(struct network_spec){ .name = name }, &id)),
            0);
    return 0;
}

static int tear_down(UNUSED void **state)
{
    world_deinit(&w);
    return 0;
}

/* Each letter of `networks` is one. Returns the number of warnings. */
static size_t deploy(const char *stack, const char *alias, const char *networks)
{
    struct service_spec spec = { .task.container = calloc(1, sizeof(struct task_container)) };
    struct str_list warnings = { 0 };
    char name[64];
    struct stack_service changed = { .name = name, .spec = &spec };
    struct id id;
    size_t count;

    (void)snprintf(name, sizeof(name), "%s_%s%zu", stack, alias,
                   store_count(w.store, OBJECT_SERVICE));
    assert_int_equal(str_set(&spec.name, name), 0);
    assert_int_equal(str_set(&spec.task.container->image, "web:1"), 0);
    assert_int_equal(str_map_set(&spec.labels, STACK_LABEL, stack), 0);
    for (; *networks != '\0'; networks++) {
        struct network_target *t = LIST_ADD(&spec.task.networks);

        assert_int_equal(str_set(&t->target, (char[]){ *networks, '\0' }), 0);
        assert_int_equal(str_list_append(&t->aliases, alias), 0);
    }
    assert_int_equal(names_warn(w.store, &(struct stack_service_list){ &changed, 1 }, &warnings),
                     0);
    assert_int_equal(world_apply(&w, admit_service_create(world_admit(&w), &spec, &id)), 0);
    count = warnings.count;
    str_list_clear(&warnings);
    fields_deinit(&service_spec_type, &spec);
    return count;
}

static enum reachability reachable(UNUSED void *ctx, UNUSED const struct id *manager)
{
    return REACHABILITY_REACHABLE;
}

static bool doctor_says(const char *text)
{
    const struct health_view view = { .reachability = reachable };
    struct cluster_health health;
    const struct finding *f;
    bool says;

    assert_int_equal(health_check(w.store, &view, w.now.wall, &health), 0);
    f = finding_find(&health, FINDING_NAME_COLLISION, NULL);
    says = f != NULL && strstr(f->message, text) != NULL;
    fields_deinit(&cluster_health_type, &health);
    return says;
}

TEST(test_names_on_two_networks_collide_once_a_service_joins_both)
{
    assert_int_equal(deploy("shop", "db", "a"), 0);
    assert_int_equal(deploy("admin", "db", "bc"), 0);
    assert_false(doctor_says(""));
    assert_int_equal(deploy("shop", "app", "ac"), 1);
    assert_true(doctor_says("shop_db0 on network a"));
    assert_true(doctor_says("admin_db1 on network c"));
    assert_int_equal(deploy("shop", "cache", "a"), 0);
    assert_int_equal(deploy("admin", "CACHE", "c"), 1);
}

TEST(test_only_one_stack_may_share_an_alias)
{
    assert_int_equal(deploy("shop", "api", "ab"), 0);
    assert_int_equal(deploy("shop", "api", "ab"), 0);
    assert_false(doctor_says(""));
    assert_int_equal(deploy("blog", "api", "b"), 1);
    assert_true(doctor_says("blog_api2 on network b"));
}

int main(void)
{
#define CASE(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        CASE(test_names_on_two_networks_collide_once_a_service_joins_both),
        CASE(test_only_one_stack_may_share_an_alias),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
