/* Volumes belong to the stack that has used them first, and a grant's stacks stay within its limits. */
#include <jansson.h>
#include <stdio.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/manager/control/explain/health.h"
#include "node/manager/control/scope/scope.h"
#include "node/manager/control/stacks/stacks.h"
#include "node/manager/control/volumes/needs.h"
#include "node/manager/control/volumes/owner.h"
#include "tests/support/unit.h"
#include "tests/unit/node_control/support_volume.h"

#define OF(stack) "'Labels':{'" STACK_LABEL "':'" stack "'}"

static struct world w;

static int set_up(UNUSED void **state)
{
    world_init_current(&w, 2);
    return 0;
}

static int tear_down(UNUSED void **state)
{
    world_deinit(&w);
    return 0;
}

static void read_spec(const char *members, struct service_spec *out)
{
    char text[1024];
    json_t *json;

    (void)snprintf(text, sizeof(text), "{%s}", members);
    for (char *c = text; (c = strchr(c, '\'')) != NULL;)
        *c = '"';
    json = json_loads(text, 0, NULL);
    assert_non_null(json);
    if (fields_from_json(&service_spec_type, json, FIELDS_JSON_PLAIN, out, &world_error) < 0)
        fail_msg("%s", world_error.text);
    json_decref(json);
}

static const struct service *service_called(const char *name)
{
    return object_service(store_find_name(w.store, OBJECT_SERVICE, name));
}

/* Applies what admission has made, if the grant allows it. `g` is NULL for an admin. */
static int commit(const struct grant *g, const struct admit *a, int rc)
{
    if (rc == 0 && g != NULL)
        rc = scope_check_changes(w.store, g, a->out, &world_error);
    return world_apply(&w, rc);
}

/* Creates or updates a service, by itself or as the only service of a deploy. */
static int put(const struct grant *g, const char *members, bool is_deploy)
{
    struct admit *a = world_admit(&w);
    const struct service *old;
    const struct stack *st;
    struct service_spec spec;
    uint64_t revision;
    struct id id;
    int rc;

    read_spec(members, &spec);
    old = service_called(spec.name);
    st = stack_named(w.store, stack_of(&spec));
    if (is_deploy) {
        const struct stack_request r = {
            .services = { &(struct stack_service){ .name = spec.name, .spec = &spec }, 1 },
            .sequence = st == NULL ? 0 : st->sequence
        };

        rc = admit_stack_deploy(a, stack_of(&spec), &r, &revision);
        if (rc == 0)
            rc = admit_stack_specs(a, stack_of(&spec), &r);
    } else {
        rc = old == NULL ? admit_service_create(a, &spec, &id)
                         : admit_service_update(a, &old->id, old->version.index, &spec);
    }
    fields_deinit(&service_spec_type, &spec);
    return commit(g, a, rc);
}

enum { DEFINED = 0, EXTERNAL = 1, DEPLOY = 2 };

/* The service STACK_NAME mounts the volume. */
static int mount_volume(const struct grant *g, const char *stack, const char *name,
                        const char *volume, unsigned how)
{
    char members[768], options[160] = "";

    if ((how & EXTERNAL) == 0)
        (void)snprintf(options, sizeof(options), ",'VolumeOptions':{" OF("%s") "}", stack);
    (void)snprintf(
        members, sizeof(members),
        "'Name':'%s_%s'," OF(
            "%s") ",'TaskTemplate':{'ContainerSpec':{'Image':'web:1','Mounts':[{'Type':'volume',"
                  "'Target':'/d','Source':'%s'%s}]}}",
        stack, name, stack, volume, options);
    return put(g, members, (how & DEPLOY) != 0);
}

static int remove_service(const struct grant *g, const char *name)
{
    struct admit *a = world_admit(&w);

    return commit(g, a, admit_service_remove(a, &service_called(name)->id));
}

static struct grant grant_for(const char *const *stack)
{
    static char web[] = "web", *images[] = { web };

    return (struct grant){ .name = unconst(*stack),
                           .role = ACCESS_DEPLOY,
                           .scope = { .stacks = { unconst(stack), 1 }, .images = { images, 1 } } };
}

static const char *const stacks[] = { "shop", "shop_eu", "shop_eu_test" };

/* --- Owners */

TEST(test_a_later_stack_neither_gets_a_volume_nor_takes_it_away)
{
    const struct grant shop = grant_for(&stacks[0]), eu = grant_for(&stacks[1]);

    assert_int_equal(mount_volume(&shop, "shop", "eu_web", "shop_eu_db", DEFINED), 0);
    assert_int_equal(mount_volume(NULL, "shop_eu", "a", "shop_eu_db", DEFINED), ERR_INVALID);
    assert_non_null(
        strstr(world_error.text, "volume shop_eu_db exists, and belongs to stack shop;"));
    pass(&w, 10);
    assert_string_equal(claim_of(&w, "shop_eu_db")->stack, "shop");

    assert_int_equal(mount_volume(&eu, "shop_eu", "a", "shop_eu_files", DEFINED), 0);
    assert_int_equal(mount_volume(&shop, "shop", "b", "shop_eu_db", DEFINED), 0);
    assert_int_equal(mount_volume(&shop, "shop", "eu_web", "shop_db", DEFINED), 0);
    assert_int_equal(mount_volume(&shop, "shop", "eu_new", "shop_db", DEFINED), ERR_FORBIDDEN);
    assert_int_equal(mount_volume(&shop, "shop", "c", "shop_eu_new", DEFINED), ERR_FORBIDDEN);
    assert_int_equal(mount_volume(&eu, "shop_eu", "b", "shop_eu_db.moved-abcd1234", EXTERNAL),
                     ERR_FORBIDDEN);
    assert_int_equal(remove_service(&shop, "shop_eu_web"), 0);
    assert_int_equal(remove_service(&shop, "shop_b"), 0);
    pass(&w, 10);

    /* The claim outlasts the services. */
    assert_int_equal(mount_volume(&eu, "shop_eu", "a", "shop_eu_db", EXTERNAL), ERR_FORBIDDEN);
    assert_int_equal(mount_volume(NULL, "shop_eu", "a", "shop_eu_db", DEFINED), ERR_INVALID);
    assert_int_equal(mount_volume(NULL, "shop_eu", "a", "shop_eu_db", EXTERNAL), 0);
    pass(&w, 10);
    assert_string_equal(claim_of(&w, "shop_eu_db")->stack, "shop");
}

TEST(test_a_stack_that_shares_a_volume_already_keeps_it)
{
    struct volume_mixup m;

    assert_int_equal(mount_volume(NULL, "shop", "a", "shop_eu_db", DEFINED), 0);
    pass(&w, 10);
    assert_int_equal(mount_volume(NULL, "shop_eu", "a", "shop_eu_db", EXTERNAL), 0);
    assert_int_equal(mount_volume(NULL, "shop_eu", "a", "shop_eu_db", DEFINED), 0);
    assert_int_equal(volume_find_mixup(w.store, &service_called("shop_eu_a")->spec, &m), 0);
    assert_true(m.is_in_use);
    assert_string_equal(m.owner, "shop");
    /* A name without the stack's prefix was chosen on purpose. */
    assert_int_equal(mount_volume(NULL, "blog", "a", "shop_eu_db", DEFINED), 0);
}

TEST(test_a_volume_without_a_claim_belongs_to_the_stack_on_its_label)
{
    const struct grant shop = grant_for(&stacks[0]);
    struct store_iter it;

    list_volume(
        &w, &store_first(w.store, OBJECT_NODE, &it)->id,
        &(struct node_volume){ .name = unconst("shop_eu_db2"), .stack = unconst("shop_eu") });
    assert_int_equal(mount_volume(&shop, "shop", "a", "shop_eu_db2", EXTERNAL), ERR_FORBIDDEN);
    assert_int_equal(mount_volume(&shop, "shop", "a", "shop_eu_db{{.Task.Slot}}", EXTERNAL),
                     ERR_FORBIDDEN);
    assert_int_equal(mount_volume(&shop, "shop", "a", "shop_eu_db", EXTERNAL), 0);
    assert_int_equal(
        put(&shop,
            "'Name':'shop_b'," OF(
                "shop") ",'TaskTemplate':{'ContainerSpec':{'Image':'web:1','Mounts':["
                        "{'Type':'volume','Target':'/d','Source':'shop_eu_x','VolumeOptions':{" OF(
                            "shop_eu") "}}]}}",
            /*is_deploy=*/false),
        ERR_FORBIDDEN);
}

TEST(test_a_service_that_joins_a_volume_does_not_get_its_claim)
{
    struct store_iter it;

    list_volume(
        &w, &store_first(w.store, OBJECT_NODE, &it)->id,
        &(struct node_volume){ .name = unconst("shop_eu_db"), .stack = unconst("shop_eu") });
    assert_int_equal(mount_volume(NULL, "shop", "a", "shop_eu_db", EXTERNAL), 0);
    pass(&w, 10);
    assert_true(str_is_empty(claim_of(&w, "shop_eu_db")->stack));
    assert_int_equal(mount_volume(NULL, "shop_eu", "a", "shop_eu_db", EXTERNAL), 0);
    pass(&w, 10);
    assert_string_equal(claim_of(&w, "shop_eu_db")->stack, "shop_eu");
}

TEST(test_no_prune_takes_a_volume_without_a_claim_that_a_service_mounts)
{
    struct store_iter it;
    const struct id node = store_first(w.store, OBJECT_NODE, &it)->id;
    struct volume_needs needs;

    list_volume(&w, &node, &(struct node_volume){ .name = unconst("logs") });
    assert_int_equal(
        put(NULL,
            "'Name':'agent','Mode':{'Global':{}},'TaskTemplate':{'ContainerSpec':{'Image':'web:1',"
            "'Mounts':[{'Type':'volume','Target':'/d','Source':'logs'}]}}",
            /*is_deploy=*/false),
        0);
    assert_int_equal(volume_needs_of_node(w.store, &node, &needs), 0);
    assert_int_equal(needs.list.count, 1);
    assert_true(needs.list.items[0].has_service);
    fields_deinit(&volume_needs_type, &needs);
}

TEST(test_a_slot_stands_only_for_numbers)
{
    assert_int_equal(mount_volume(NULL, "shop", "a", "shop_eu_{{.Task.Slot}}", DEFINED), 0);
    assert_int_equal(mount_volume(NULL, "shop_eu", "b", "shop_eu_data", DEFINED), 0);
    assert_int_equal(mount_volume(NULL, "shop_eu", "c", "shop_eu_12", DEFINED), ERR_INVALID);
    assert_int_equal(mount_volume(NULL, "shop_eu", "d", "shop_eu_1{{.Task.Slot}}", DEFINED),
                     ERR_INVALID);
}

static const char *const volumes[] = { "shop_db", "shop_eu_db", "shop_eu_test_db",
                                       "shop_eu_test_log" };

/* `first` has the stack that has first run a task on each volume. */
static void check_tasks(const char *first[ARRAY_LEN(volumes)], uint64_t seed)
{
    struct store_iter it;

    STORE_EACH (&it, w.store, OBJECT_TASK, struct task, t) {
        const struct service *s = store_service(w.store, &t->service_id);

        for (size_t v = 0; s != NULL && t->running_since != 0 && v < ARRAY_LEN(volumes); v++) {
            const char *stack = NULL;

            if (strcmp(t->spec.container->mounts.items[0].source, volumes[v]) != 0)
                continue;
            for (size_t k = 0; k < ARRAY_LEN(stacks); k++)
                stack = strcmp(stack_of(&s->spec), stacks[k]) == 0 ? stacks[k] : stack;
            first[v] = first[v] == NULL ? stack : first[v];
            if (first[v] != stack)
                fail_msg("seed %u: %s runs on %s, which is that of %s", (unsigned)seed,
                         s->spec.name, volumes[v], first[v]);
        }
    }
}

/* The first two stacks have a grant each. An admin deploys the third, and calls no volume external. */
static void act(struct prng *dice, size_t *accepted)
{
    static const char *const names[] = { "web", "eu_web", "test_web", "eu_test_web" };
    const size_t who = prng_range(dice, 0, ARRAY_LEN(stacks) - 1);
    const struct grant grant = grant_for(&stacks[who]), *g = who == 2 ? NULL : &grant;
    const char *name = names[prng_range(dice, 0, ARRAY_LEN(names) - 1)];
    const char *volume = volumes[prng_range(dice, g == NULL ? 2 : 0, ARRAY_LEN(volumes) - 1)];
    const unsigned how =
        (unsigned)prng_range(dice, 0, 3) & (g == NULL ? DEPLOY : DEPLOY | EXTERNAL);
    const uint64_t action = prng_range(dice, 0, 5);
    const struct service *old;
    char full[64];
    bool is_own;
    int rc;

    (void)snprintf(full, sizeof(full), "%s_%s", stacks[who], name);
    old = service_called(full);
    is_own = old == NULL || strcmp(stack_of(&old->spec), stacks[who]) == 0;
    if (g == NULL && !is_own)
        return;
    if (old != NULL && action == 0) {
        rc = remove_service(g, full);
    } else if (old != NULL && action == 1) {
        struct admit *a = world_admit(&w);

        rc = commit(g, a, admit_service_rollback(a, &old->id, old->version.index));
    } else {
        rc = mount_volume(g, stacks[who], name, volume, how);
    }
    assert_true(rc < 0 || is_own);
    *accepted += rc == 0;
}

TEST(test_no_stack_ever_runs_on_the_volume_of_another)
{
    size_t accepted = 0;

    for (uint64_t seed = 1; seed <= 120; seed++) {
        const char *first[ARRAY_LEN(volumes)] = { NULL };
        struct prng dice;

        prng_init(&dice, seed);
        for (int step = 0; step < 40; step++) {
            act(&dice, &accepted);
            if (prng_chance(&dice, 0.1))
                change_leader(&w);
            pass(&w, (int)prng_range(&dice, 0, 3));
            check_tasks(first, seed);
        }
        world_deinit(&w);
        world_init_current(&w, 2);
    }
    assert_true(accepted > 1000);
}

/* --- Limits */

#define SERVICE(name, more) "'Name':'shop_" name "'," OF("shop") "," more
#define TASKS(members)      "'TaskTemplate':{'ContainerSpec':{'Image':'web:1'}" members "}"
#define REPLICAS(n)         "'Mode':{'Replicated':{'Replicas':" #n "}},"
#define MEMORY(bytes)       ",'Resources':{'Limits':{'MemoryBytes':" #bytes "}}"
#define MIRRORED(name, size)                                                                     \
    "'TaskTemplate':{'ContainerSpec':{'Image':'web:1','Mounts':[{'Type':'volume','Target':'/d'," \
    "'Source':'" name "','VolumeOptions':{'Labels':{'" LABEL_VOLUME_MIRROR "':'" size "'}}}]}}"

TEST(test_a_change_is_refused_if_it_raises_a_sum_above_its_limit)
{
    static const struct {
        const char *why;
        struct grant_limits limits;
        const char *spec, *refusal;
    } cases[] = {
        { "replicas at the limit", { .replicas = 5 }, SERVICE("b", REPLICAS(2) TASKS("")), NULL },
        { "one more",
          { .replicas = 5 },
          SERVICE("b", REPLICAS(3) TASKS("")),
          "6 replicas, and its limit is 5" },
        { "a service counts once", { .replicas = 5 }, SERVICE("a", REPLICAS(5) TASKS("")), NULL },
        { "a stack above its limit shrinks",
          { .replicas = 1 },
          SERVICE("a", REPLICAS(2) TASKS("")),
          NULL },
        { "a global service",
          { .replicas = 4 },
          SERVICE("b", "'Mode':{'Global':{}}," TASKS("")),
          "5 replicas" },
        { "a job",
          { .replicas = 5 },
          SERVICE("b", "'Mode':{'ReplicatedJob':{'MaxConcurrent':9}}," TASKS("")),
          "12 replicas" },
        { "a job with two at a time",
          { .replicas = 5 },
          SERVICE("b",
                  "'Mode':{'ReplicatedJob':{'MaxConcurrent':2,'TotalCompletions':9}}," TASKS("")),
          NULL },
        { "autoscaling",
          { .replicas = 5 },
          "'Name':'shop_b','Labels':{'" STACK_LABEL "':'shop','" LABEL_AUTOSCALE_MAX
          "':'9','" LABEL_AUTOSCALE_CPU "':'0.5'}," TASKS(MEMORY(67108864)),
          "12 replicas" },
        { "memory at the limit",
          { .memory = 320 * MIB },
          SERVICE("b", REPLICAS(2) TASKS(MEMORY(67108864))),
          NULL },
        { "more memory",
          { .memory = 319 * MIB },
          SERVICE("b", REPLICAS(2) TASKS(MEMORY(67108864))),
          "320 MiB of memory" },
        { "no memory limit",
          { .memory = 320 * MIB },
          SERVICE("b", TASKS("")),
          "each container needs a memory limit" },
        { "a check of canaries",
          { .memory = 320 * MIB },
          "'Name':'shop_b','Labels':{'" STACK_LABEL "':'shop','" LABEL_CANARY
          "':'1','" LABEL_CANARY_CHECK "':'true'}," TASKS(MEMORY(67108864)),
          "a check of canaries" },
        { "a sidecar's memory",
          { .memory = 319 * MIB },
          SERVICE("b",
                  "'TaskTemplate':{'ContainerSpec':{'Image':'web:1','Labels':{'" LABEL_SIDECARS "':"
                  "'[{\\'Name\\':\\'s\\',\\'ContainerSpec\\':{\\'Image\\':\\'web\\'},\\'Limits\\':{"
                  "\\'MemoryBytes\\':67108864}}]'}}" MEMORY(67108864) "}"),
          "320 MiB of memory" },
        { "a product that overflows",
          { .memory = 320 * MIB },
          SERVICE("b", REPLICAS(4) TASKS(MEMORY(4611686018427387904))),
          "MiB of memory" },
        { "a mirror at the limit",
          { .disk = 128 * MIB },
          SERVICE("b", MIRRORED("shop_v", "128m")),
          NULL },
        { "a larger mirror",
          { .disk = 128 * MIB },
          SERVICE("b", MIRRORED("shop_v", "256m")),
          "256 MiB of volumes" },
        { "a mirror by the service's label",
          { .disk = 128 * MIB },
          "'Name':'shop_b','Labels':{'" STACK_LABEL "':'shop','" LABEL_VOLUME_MIRROR
          "':'1g'},'TaskTemplate':{'ContainerSpec':{'Image':'web:1',"
          "'Mounts':[{'Type':'volume','Target':'/d','Source':'shop_v'}]}}",
          "1024 MiB of volumes" },
        { "a mirror for each run of a job",
          { .disk = 128 * MIB },
          SERVICE("b",
                  "'Mode':{'ReplicatedJob':{'MaxConcurrent':1,'TotalCompletions':1000}}," MIRRORED(
                      "shop_v{{.Task.Slot}}", "128m")),
          "128000 MiB of volumes" },
        { "a mirror for each replica",
          { .disk = 128 * MIB },
          SERVICE("b", REPLICAS(2) MIRRORED("shop_v{{.Task.Slot}}", "128m")),
          "256 MiB of volumes" },
    };

    for (size_t i = 0; i < 2 * ARRAY_LEN(cases); i++) {
        struct grant g = grant_for(&stacks[0]);
        const char *refusal = cases[i / 2].refusal;
        int rc;

        print_message("  %s\n", cases[i / 2].why);
        g.limits = cases[i / 2].limits;
        assert_int_equal(
            put(NULL, SERVICE("a", REPLICAS(3) TASKS(MEMORY(67108864))), /*is_deploy=*/false), 0);
        assert_int_equal(put(NULL, "'Name':'other'," REPLICAS(9) TASKS(""), /*is_deploy=*/false),
                         0);
        rc = put(&g, cases[i / 2].spec, /*is_deploy=*/i % 2 == 1);
        if (refusal == NULL ? rc != 0
                            : rc != ERR_FORBIDDEN || strstr(world_error.text, refusal) == NULL)
            fail_msg("%d: %s", rc, world_error.text);
        world_deinit(&w);
        world_init_current(&w, 2);
    }
}

TEST(test_a_deploy_under_way_and_tasks_that_still_run_count)
{
    struct grant g = grant_for(&stacks[0]);

    g.limits.replicas = 4;
    assert_int_equal(put(&g, SERVICE("a", REPLICAS(3) TASKS("")), /*is_deploy=*/true), 0);
    assert_int_equal(put(&g, SERVICE("b", REPLICAS(2) TASKS("")), /*is_deploy=*/false),
                     ERR_FORBIDDEN);
    pass(&w, 30);
    assert_int_equal(put(&g, SERVICE("a", REPLICAS(0) TASKS("")), /*is_deploy=*/false), 0);
    assert_int_equal(put(&g, SERVICE("b", REPLICAS(2) TASKS("")), /*is_deploy=*/false),
                     ERR_FORBIDDEN);
    pass(&w, 30);
    assert_int_equal(put(&g, SERVICE("b", REPLICAS(4) TASKS("")), /*is_deploy=*/false), 0);
}

static enum reachability is_reachable(UNUSED void *ctx, UNUSED const struct id *manager)
{
    return REACHABILITY_REACHABLE;
}

TEST(test_volumes_that_outgrow_the_limit_are_reported)
{
    struct grant g = grant_for(&stacks[0]);
    struct id id;

    g.limits.disk = 100 * MIB;
    g.credential = (struct credential){ CREDENTIAL_SSH_KEY, { 1 } };
    assert_int_equal(world_apply(&w, admit_grant_create(world_admit(&w), &g, &id)), 0);
    assert_int_equal(mount_volume(&g, "shop", "a", "shop_db", DEFINED), 0);
    pass(&w, 10);
    for (uint64_t more = 0; more <= 1; more++) {
        struct cluster_health health;

        id = claim_of(&w, "shop_db")->node_id;
        list_volume(&w, &id,
                    &(struct node_volume){ unconst("shop_db"), 1, 100 * MIB + more,
                                           .stack = unconst("shop") });
        assert_int_equal(health_check(w.store,
                                      &(struct health_view){ .reachability = is_reachable },
                                      w.now.wall, &health),
                         0);
        assert_int_equal(finding_find(&health, FINDING_OVER_LIMIT, NULL) != NULL, more);
        fields_deinit(&cluster_health_type, &health);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_later_stack_neither_gets_a_volume_nor_takes_it_away,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_stack_that_shares_a_volume_already_keeps_it, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(
            test_a_volume_without_a_claim_belongs_to_the_stack_on_its_label, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_service_that_joins_a_volume_does_not_get_its_claim,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            test_no_prune_takes_a_volume_without_a_claim_that_a_service_mounts, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_slot_stands_only_for_numbers, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_no_stack_ever_runs_on_the_volume_of_another, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_a_change_is_refused_if_it_raises_a_sum_above_its_limit,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_deploy_under_way_and_tasks_that_still_run_count,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_volumes_that_outgrow_the_limit_are_reported, set_up,
                                        tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
