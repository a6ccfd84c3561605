/* Secrets, configs and networks that are removed while an update may roll back to them. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_change.h"
#include "tests/unit/node/manager/support_policy.h"

static struct world w;
static struct id web, old;
static char user[256]; /* the spec of a service that uses `old` */

static struct id create(unsigned kind)
{
    char name[] = "part";
    uint8_t data[] = "data";
    const struct secret_spec secret = { .name = name, .data = { data, sizeof(data) } };
    const struct config_spec config = { .name = name, .data = { data, sizeof(data) } };
    struct id id;
    int rc;

    if (kind == OBJECT_NETWORK)
        rc = admit_network_create(world_admit(&w), &(struct network_spec){ .name = name }, &id);
    else if (kind == OBJECT_SECRET)
        rc = admit_data_create(world_admit(&w), kind, &secret, &id);
    else
        rc = admit_data_create(world_admit(&w), kind, &config, &id);
    assert_int_equal(world_apply(&w, rc), 0);
    return id;
}

static int remove_old(unsigned kind)
{
    return world_apply(&w, kind == OBJECT_NETWORK ? admit_network_remove(world_admit(&w), &old)
                                                  : admit_data_remove(world_admit(&w), kind, &old));
}

static bool resolves_to(unsigned kind, const char *reference, const struct id *id)
{
    const struct object *o;

    return admit_resolve(w.store, kind, reference, &o, &world_error) == 0 && id_equal(&o->id, id);
}

static void drop_old(void)
{
    assert_int_equal(
        update_from(&w, &web,
                    "'TaskTemplate':{'Networks':[],'ContainerSpec':{'Secrets':[],'Configs':[]}},"
                    "'UpdateConfig':{'FailureAction':'rollback','Monitor':60000000000}"),
        0);
    pass(&w, 10);
}

/* Leaves the update in its monitor time, and `old` removed. */
static void start(unsigned kind)
{
    world_init(&w, 1);
    old = create(kind);
    (void)snprintf(user, sizeof(user), "'TaskTemplate':{%s:'%s'}]}%s",
                   kind == OBJECT_NETWORK  ? "'Networks':[{'Target'"
                   : kind == OBJECT_SECRET ? "'ContainerSpec':{'Secrets':[{'SecretID'"
                                           : "'ContainerSpec':{'Configs':[{'ConfigID'",
                   old.text, kind == OBJECT_NETWORK ? "" : "}");
    assert_int_equal(create_from(&w, user, &web), 0);
    pass(&w, 10);
    drop_old();
    assert_int_equal(remove_old(kind), 0);
    change_leader(&w);
    pass(&w, 10);
}

static void fail_update(void)
{
    world_report(&w, world_task(&w, &web, 1), TASK_FAILED, 1);
    pass(&w, 20);
}

TEST(test_it_is_hidden_at_once_and_deleted_after_the_update)
{
    for (unsigned kind = OBJECT_NETWORK; kind <= OBJECT_CONFIG; kind++) {
        struct id other;

        start(kind);
        assert_non_null(store_get(w.store, kind, &old));
        assert_false(resolves_to(kind, "part", &old) || resolves_to(kind, old.text, &old));
        assert_int_equal(remove_old(kind), ERR_NOT_FOUND);
        assert_true(create_from(&w, user, &other) < 0);
        pass(&w, 60);
        assert_null(store_get(w.store, kind, &old));
        world_deinit(&w);
    }
}

TEST(test_an_automatic_rollback_brings_it_back_for_good)
{
    for (unsigned kind = OBJECT_NETWORK; kind <= OBJECT_CONFIG; kind++) {
        start(kind);
        fail_update();
        assert_outcome(&w, &web, "rolled_back");
        assert_true(kind != OBJECT_NETWORK || task_is_attached(world_task(&w, &web, 1), &old));
        drop_old();
        pass(&w, 70);
        assert_true(resolves_to(kind, "part", &old));
        assert_int_equal(remove_old(kind), 0);
        assert_null(store_get(w.store, kind, &old));
        world_deinit(&w);
    }
}

TEST(test_a_rollback_leaves_its_name_to_a_new_object)
{
    for (unsigned kind = OBJECT_NETWORK; kind <= OBJECT_CONFIG; kind++) {
        struct id other;

        start(kind);
        other = create(kind);
        assert_int_equal(change_roll_back(&w, &web, 0), 0);
        pass(&w, 20);
        assert_true(resolves_to(kind, "part", &other) && resolves_to(kind, old.text, &old));
        assert_true(kind != OBJECT_NETWORK || task_is_attached(world_task(&w, &web, 1), &old));
        world_deinit(&w);
    }
}

TEST(test_an_update_pauses_if_an_older_manager_has_deleted_it)
{
    const struct object *o;

    start(OBJECT_SECRET);
    o = store_get(w.store, OBJECT_SECRET, &old);
    assert_non_null(o);
    assert_int_equal(world_apply(&w, transaction_remove(world_admit(&w)->out, OBJECT_SECRET, o)),
                     0);
    fail_update();
    assert_outcome(&w, &web, "paused");
    assert_non_null(strstr(change_outcome_of(&w, &web, 0).reason, "cannot roll back"));
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_it_is_hidden_at_once_and_deleted_after_the_update),
        cmocka_unit_test(test_an_automatic_rollback_brings_it_back_for_good),
        cmocka_unit_test(test_a_rollback_leaves_its_name_to_a_new_object),
        cmocka_unit_test(test_an_update_pauses_if_an_older_manager_has_deleted_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
