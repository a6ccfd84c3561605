/* The history of a service, and what a rollback returns to. */
#include <string.h>

#include "base/err.h"
#include "node/manager/orchestrator/revisions.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_change.h"

static struct id with_secret(struct world *w)
{
    char name[] = "key";
    uint8_t data[] = "1";
    struct secret_spec secret = { .name = name, .data = { data, 1 } };
    struct service_spec spec;
    struct secret_ref *ref;
    struct id web, key;

    world_init(w, 2);
    assert_int_equal(
        world_apply(w, admit_data_create(world_admit(w), OBJECT_SECRET, &secret, &key)), 0);
    web = world_service(w, "web", 3);
    spec = change_spec(w, &web);
    ref = LIST_ADD(&spec.task.container->secrets);
    assert_non_null(ref);
    assert_int_equal(str_set(&ref->secret_id, key.text), 0);
    assert_int_equal(str_set(&ref->secret_name, name), 0);
    assert_int_equal(change_submit(w, &web, &spec), 0);
    change_run(w, 10);
    assert_outcome(w, &web, "done");
    return web;
}

static struct id rotate(struct world *w)
{
    struct id key = store_find_name(w->store, OBJECT_SECRET, "key")->id;
    struct rotated out;

    assert_int_equal(world_apply(w, admit_data_rotate(world_admit(w), OBJECT_SECRET, &key,
                                                      slice_of_str("next"), &out)),
                     0);
    key = out.id;
    fields_deinit(&rotated_type, &out);
    (void)world_settle(w);
    return key;
}

static void assert_tasks_use(struct world *w, const struct id *service, const struct id *secret)
{
    for (uint64_t slot = 1; slot <= 3; slot++)
        assert_string_equal(
            world_task(w, service, slot)->spec.container->secrets.items[0].secret_id, secret->text);
}

TEST(test_rotation_keeps_a_pause_and_the_target_of_a_rollback)
{
    struct world w;
    struct id web = with_secret(&w);
    size_t good;

    world_change(&w, &web, 3, "bad", NULL);
    change_run(&w, 10);
    good = change_running(&w, &web, "web:1");
    assert_in_range(good, 1, 2);
    for (int i = 0; i < 2 * REVISIONS_MAX; i++) {
        (void)rotate(&w);
        assert_outcome(&w, &web, "paused");
        change_run(&w, 6);
    }
    assert_int_equal(change_running(&w, &web, "web:1"), good);
    assert_int_equal(revision_find(store_service(w.store, &web), 3)->outcome, OUTCOME_PAUSED);
    assert_int_equal(change_roll_back(&w, &web, 0), 0);
    change_run(&w, 20);
    assert_int_equal(change_running(&w, &web, "web:1"), 3);
    assert_outcome(&w, &web, "done");
    world_deinit(&w);
}

TEST(test_the_rollback_of_a_release_leaves_a_secret_rotated)
{
    for (int i = 0; i < 4; i++) {
        bool names_revision = (i & 1) != 0, release_has_secret = (i & 2) != 0;
        struct world w;
        struct id web = with_secret(&w), key;
        struct service_spec spec = change_spec(&w, &web);

        assert_int_equal(str_set(&spec.task.container->image, "bad"), 0);
        if (!release_has_secret)
            fields_deinit(
                &secret_ref_type,
                &spec.task.container->secrets.items[--spec.task.container->secrets.count]);
        assert_int_equal(change_submit(&w, &web, &spec), 0);
        change_run(&w, 10);
        key = rotate(&w);
        assert_outcome(&w, &web, "paused");
        assert_int_equal(change_roll_back(&w, &web, names_revision ? 2 : 0), 0);
        change_run(&w, 60);
        assert_int_equal(change_running(&w, &web, "web:1"), 3);
        assert_tasks_use(&w, &web, &key);
        assert_int_equal(store_count(w.store, OBJECT_SECRET), 1);
        world_deinit(&w);
    }
}

TEST(test_a_rotation_that_was_rolled_back_does_not_return_with_a_later_rollback)
{
    struct world w;
    struct id web = with_secret(&w), old = store_find_name(w.store, OBJECT_SECRET, "key")->id;

    (void)rotate(&w);
    assert_int_equal(change_roll_back(&w, &web, 0), 0);
    change_run(&w, 30);
    assert_tasks_use(&w, &web, &old);
    world_change(&w, &web, 3, "bad", NULL);
    change_run(&w, 10);
    assert_int_equal(change_roll_back(&w, &web, 0), 0);
    change_run(&w, 30);
    assert_tasks_use(&w, &web, &old);
    assert_true(change_doctor_says(&w, "uses key.v1, an earlier version of secret key"));
    (void)rotate(&w);
    assert_false(change_doctor_says(&w, "an earlier version"));
    world_deinit(&w);
}

/* An old key beside the new one, to read what it has encrypted. */
TEST(test_a_rollback_leaves_two_versions_of_a_secret_side_by_side)
{
    struct world w;
    struct id web = with_secret(&w), old = store_find_name(w.store, OBJECT_SECRET, "key")->id;
    struct id key = rotate(&w);
    struct service_spec spec = change_spec(&w, &web);
    struct secret_ref *ref = LIST_ADD(&spec.task.container->secrets);
    const struct task_container *c;

    assert_non_null(ref);
    assert_int_equal(str_set(&ref->secret_id, old.text), 0);
    assert_int_equal(str_set(&ref->secret_name, "key.v1"), 0);
    assert_int_equal(change_submit(&w, &web, &spec), 0);
    change_run(&w, 30);
    world_change(&w, &web, 3, "bad", NULL);
    change_run(&w, 10);
    assert_int_equal(change_roll_back(&w, &web, 0), 0);
    c = store_service(w.store, &web)->spec.task.container;
    assert_string_equal(c->secrets.items[0].secret_id, key.text);
    assert_string_equal(c->secrets.items[1].secret_id, old.text);
    world_deinit(&w);
}

TEST(test_a_rotation_that_has_left_the_history_keeps_its_outcome)
{
    struct world w;
    struct id web = with_secret(&w);

    for (int i = 0; i < REVISIONS_MAX + 2; i++)
        (void)rotate(&w);
    assert_null(revision_find(store_service(w.store, &web), 3));
    assert_int_equal(change_outcome_of(&w, &web, 3).state, OUTCOME_IN_PROGRESS);
    change_run(&w, 40);
    assert_int_equal(change_outcome_of(&w, &web, 3).state, OUTCOME_DONE);
    world_deinit(&w);
}

TEST(test_an_old_revision_keeps_no_secret_and_gets_its_present_version)
{
    struct world w;
    struct id web = with_secret(&w), key;

    world_change(&w, &web, 3, "web:2", NULL);
    change_run(&w, 30);
    key = rotate(&w);
    change_run(&w, 40);
    assert_int_equal(store_count(w.store, OBJECT_SECRET), 1);
    assert_int_equal(change_roll_back(&w, &web, 2), 0);
    change_run(&w, 30);
    assert_int_equal(change_running(&w, &web, "web:1"), 3);
    assert_string_equal(world_task(&w, &web, 1)->spec.container->secrets.items[0].secret_id,
                        key.text);
    assert_int_equal(change_roll_back(&w, &web, 1), 0); /* it had no secret */
    assert_int_equal(world_apply(&w, admit_data_remove(world_admit(&w), OBJECT_SECRET, &key)), 0);
    assert_int_equal(change_roll_back(&w, &web, 2), ERR_INVALID);
    assert_non_null(strstr(world_error.text, "secret key, which was removed"));
    assert_int_equal(change_roll_back(&w, &web, 99), ERR_INVALID);
    world_deinit(&w);
}

TEST(test_the_old_tasks_beside_canaries_keep_their_secret)
{
    struct world w;
    struct id web = with_secret(&w), key = store_find_name(w.store, OBJECT_SECRET, "key")->id;
    struct service_spec spec = change_spec(&w, &web);

    fields_deinit(&secret_ref_type, &spec.task.container->secrets.items[0]);
    spec.task.container->secrets.count = 0;
    assert_int_equal(str_map_set(&spec.labels, LABEL_CANARY, "1"), 0);
    assert_int_equal(change_submit(&w, &web, &spec), 0);
    assert_int_equal(world_apply(&w, admit_data_remove(world_admit(&w), OBJECT_SECRET, &key)),
                     ERR_INVALID);
    world_deinit(&w);
}

TEST(test_a_target_whose_secret_is_gone_is_not_kept)
{
    struct world w;
    struct id web = with_secret(&w), key = store_find_name(w.store, OBJECT_SECRET, "key")->id;
    struct service_spec spec = change_spec(&w, &web);

    fields_deinit(&secret_ref_type, &spec.task.container->secrets.items[0]);
    spec.task.container->secrets.count = 0;
    assert_int_equal(change_submit(&w, &web, &spec), 0);
    /* As a manager of 0.6 does, which keeps nothing for a rollback. */
    assert_int_equal(world_apply(&w, transaction_remove(world_admit(&w)->out, OBJECT_SECRET,
                                                        store_get(w.store, OBJECT_SECRET, &key))),
                     0);
    world_change(&w, &web, 3, "web:1", NULL); /* the same again */
    assert_int_equal(store_service(w.store, &web)->previous_spec->task.container->secrets.count, 0);
    world_deinit(&w);
}

TEST(test_the_history_is_bounded_and_spares_what_converged_last)
{
    char large[5000] = "A=";
    struct world w;
    struct id web = with_secret(&w);
    const struct service *s;
    size_t len = 0;

    memset(large + 2, 'x', sizeof(large) - 3);
    world_change(&w, &web, 3, "slow", NULL);
    for (int i = 0; i < 2 * REVISIONS_MAX; i++) {
        struct service_spec spec = change_spec(&w, &web);

        assert_int_equal(str_map_set(&spec.labels, "large", large + i), 0);
        assert_int_equal(bytes_set(&spec.image_login, slice_of_str("password")), 0);
        assert_int_equal(change_submit(&w, &web, &spec), 0);
    }
    s = store_service(w.store, &web);
    assert_int_equal(s->revisions.count, REVISIONS_MAX);
    for (size_t i = 0; i < s->revisions.count; i++) {
        const struct bytes *spec = &s->revisions.items[i].spec;

        len += spec->len;
        assert_true(spec->len == 0 || memmem(spec->ptr, spec->len, "password", 8) == NULL);
    }
    assert_in_range(len, 3 * 4900, REVISION_SPECS_LEN_MAX);
    assert_int_equal(change_roll_back(&w, &web, 2), 0);
    change_run(&w, 20);
    assert_int_equal(change_running(&w, &web, "web:1"), 3);
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_rotation_keeps_a_pause_and_the_target_of_a_rollback),
        cmocka_unit_test(test_the_rollback_of_a_release_leaves_a_secret_rotated),
        cmocka_unit_test(
            test_a_rotation_that_was_rolled_back_does_not_return_with_a_later_rollback),
        cmocka_unit_test(test_a_rollback_leaves_two_versions_of_a_secret_side_by_side),
        cmocka_unit_test(test_a_rotation_that_has_left_the_history_keeps_its_outcome),
        cmocka_unit_test(test_an_old_revision_keeps_no_secret_and_gets_its_present_version),
        cmocka_unit_test(test_the_old_tasks_beside_canaries_keep_their_secret),
        cmocka_unit_test(test_a_target_whose_secret_is_gone_is_not_kept),
        cmocka_unit_test(test_the_history_is_bounded_and_spares_what_converged_last),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
