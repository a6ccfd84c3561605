/* Rotation: services follow, and a version exists exactly as long as it is needed. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/policy/data_versions.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_policy.h"

static const struct id *current(const struct world *w)
{
    return &store_find_name(w->store, OBJECT_SECRET, "key")->id;
}

static void start(struct world *w)
{
    char name[] = "key";
    uint8_t data[] = "first";
    struct secret_spec spec = { .name = name, .data = { data, sizeof(data) } };
    struct id id;

    world_init(w, 2);
    assert_int_equal(world_apply(w, admit_data_create(world_admit(w), OBJECT_SECRET, &spec, &id)),
                     0);
}

static struct id add_user(struct world *w, const char *more)
{
    char json[512];
    struct id id;

    (void)snprintf(json, sizeof(json),
                   "'TaskTemplate':{'ContainerSpec':{'Secrets':[{'SecretID':'%s'}]}},%s",
                   current(w)->text, more);
    assert_int_equal(create_from(w, json, &id), 0);
    pass(w, 3);
    return id;
}

static void assert_secret_exists(const struct world *w, const struct task_spec *spec)
{
    struct id id;

    assert_int_equal(id_parse(slice_of_str(spec->container->secrets.items[0].secret_id), &id), 0);
    assert_non_null(store_secret(w->store, &id));
}

static void check_and_fail_some(struct world *w, struct prng *p)
{
    struct store_iter it;

    STORE_EACH (&it, w->store, OBJECT_SERVICE, struct service, s)
        assert_secret_exists(w, &s->spec.task);
    STORE_EACH (&it, w->store, OBJECT_TASK, struct task, t)
        if (t->status.state >= TASK_ASSIGNED && !task_state_is_terminal(t->status.state)) {
            assert_secret_exists(w, &t->spec);
            if (prng_chance(p, 0.01))
                world_report(w, t, TASK_FAILED, 1);
        }
}

TEST(test_no_task_loses_its_version_and_one_version_remains)
{
    for (uint64_t seed = 0; seed < 60; seed++) {
        struct store_iter it;
        struct world w;
        struct prng p;

        prng_init(&p, seed);
        start(&w);
        (void)add_user(&w, "'UpdateConfig':{'FailureAction':'rollback','Monitor':20000000000}");
        (void)add_user(&w, "'Mode':{'Replicated':{'Replicas':3}}");
        for (int i = 0; i < 200; i++) {
            if (prng_chance(&p, 0.05))
                assert_int_equal(rotate_secret(&w, current(&w), "next"), 0);
            if (prng_chance(&p, 0.03))
                change_leader(&w);
            check_and_fail_some(&w, &p);
            pass(&w, 1);
        }
        assert_int_equal(rotate_secret(&w, current(&w), "next"), 0);
        change_leader(&w);
        pass(&w, 60);
        assert_int_equal(store_count(w.store, OBJECT_SECRET), 1);
        STORE_EACH (&it, w.store, OBJECT_TASK, struct task, t)
            assert_true(!task_is_live(t) || data_is_used_by(&t->spec, OBJECT_SECRET, current(&w)));
        world_deinit(&w);
    }
}

TEST(test_a_job_gets_the_version_without_running_again)
{
    struct world w;
    struct id job, first;

    start(&w);
    first = *current(&w);
    job = add_user(&w, "'Mode':{'ReplicatedJob':{}}");
    assert_int_equal(rotate_secret(&w, &first, "next"), 0);
    assert_string_equal(store_secret(w.store, &first)->spec.name, "key.v1");
    assert_int_equal(rotate_secret(&w, &first, "next"), ERR_CONFLICT);
    pass(&w, 10);
    assert_null(store_secret(w.store, &first));
    assert_int_equal(store_count(w.store, OBJECT_TASK), 1);
    assert_secret_exists(&w, &store_service(w.store, &job)->spec.task);
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_no_task_loses_its_version_and_one_version_remains),
        cmocka_unit_test(test_a_job_gets_the_version_without_running_again),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
