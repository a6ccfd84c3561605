/* A deploy includes the copies of volumes that its labels ask for. */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/operations/operations.h"
#include "node/manager/stacks/stacks.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_mirrors.h"

#define TIMEOUT 60

/* The labels that a file gives to db and its two mounts. NULL: none. */
struct file {
    const char *mirror;
    const char *key, *value; /* of the service */
};

static struct operation op;

static const struct stack *the_stack(void)
{
    return stack_named(t.l.w.store, "s");
}

static const struct service *db(void)
{
    return store_service(t.l.w.store, &t.l.service);
}

/* A spec of NULL says that no spec differs. */
static void submit(struct service_spec *spec, uint64_t *rollback_to)
{
    struct stack_service service = { .name = db()->spec.name, .spec = spec };
    const struct stack_request r = { .services = { &service, 1 },
                                     .settings.timeout = TIMEOUT * SECOND,
                                     .rollback_to = rollback_to,
                                     .sequence = the_stack() == NULL ? 0 : the_stack()->sequence };
    uint64_t revision;

    if (world_apply(&t.l.w, admit_stack_deploy(world_admit(&t.l.w), "s", &r, &revision)) < 0)
        fail_msg("%s", world_error.text);
}

static void submit_file(struct file f, uint64_t *rollback_to)
{
    struct service_spec spec;

    assert_int_equal(fields_copy(&service_spec_type, &db()->spec, &spec), 0);
    if (f.key != NULL)
        assert_int_equal(str_map_set(&spec.labels, f.key, f.value), 0);
    for (size_t i = 0; f.mirror != NULL && i < ARRAY_LEN(names); i++) {
        struct mount *m = &spec.task.container->mounts.items[i];

        if (m->volume_options == NULL)
            m->volume_options = calloc(1, sizeof(*m->volume_options));
        assert_non_null(m->volume_options);
        assert_int_equal(str_map_set(&m->volume_options->labels, LABEL_VOLUME_MIRROR, f.mirror), 0);
    }
    submit(&spec, rollback_to);
    fields_deinit(&service_spec_type, &spec);
}

static enum outcome_state outcome(void)
{
    fields_deinit(&operation_type, &op);
    assert_int_equal(
        operations_get(t.l.w.store, t.l.w.now.wall, ACCESS_READ, "deploy:s", &op, &world_error), 0);
    return op.state;
}

static enum outcome_state outcome_within(int seconds)
{
    for (int i = 0; i < seconds && outcome() == OUTCOME_IN_PROGRESS; i++)
        run(1);
    return outcome();
}

static enum outcome_state deploy(struct file f)
{
    submit_file(f, NULL);
    return outcome_within(TIMEOUT / 2);
}

static enum outcome_state deploy_again(void)
{
    submit(NULL, NULL);
    return outcome_within(TIMEOUT / 2);
}

static bool has_detail(const char *text)
{
    for (size_t i = 0; i < op.details.count; i++)
        if (strstr(op.details.items[i], text) != NULL)
            return true;
    return false;
}

static bool lacks_protection(void)
{
    bool lacks;

    assert_int_equal(stack_lacks_protection(t.l.w.store, the_stack(), &lacks), 0);
    return lacks;
}

static int start(UNUSED void **state)
{
    begin_plain();
    assert_int_equal(update_from(&t.l.w, &t.l.service, "'Labels':{'" STACK_LABEL "':'s'}"), 0);
    return 0;
}

static int stop(void **state)
{
    fields_deinit(&operation_type, &op);
    return end(state);
}

TEST(test_a_deploy_waits_for_its_mirrors_and_keeps_no_other_waiting)
{
    t.is_cut[1] = true;
    assert_int_equal(deploy((struct file){ .mirror = "64M" }), OUTCOME_IN_PROGRESS);
    assert_string_equal(op.message, "waiting for volume b (connecting to the mirror)");
    assert_int_equal(op.done, 1);
    assert_false(stack_is_busy(the_stack()));
    change_leader(&t.l.w);
    t.is_cut[1] = false;
    assert_int_equal(outcome_within(10), OUTCOME_DONE);
    assert_true(mirror_of("b")->set.is_in_sync);
    assert_false(lacks_protection());
}

TEST(test_a_missing_mirror_is_only_a_warning_on_a_single_machine)
{
    const size_t first = t.holder == 0 ? 1 : t.holder, second = NODES - first;

    if (t.holder != 0) /* the only manager cannot be removed */
        assert_int_equal(request(&t.l, REQUEST_MOVE, "a", 0), 0);
    run(20);
    set_down(&t.l, first, true);
    remove_node(first);
    set_down(&t.l, second, true);
    assert_int_equal(deploy((struct file){ .mirror = "64M" }), OUTCOME_FAILED);
    remove_node(second);
    assert_int_equal(deploy_again(), OUTCOME_DONE);
    assert_true(has_detail("has only one copy"));
}

TEST(test_a_stack_that_is_to_survive_needs_a_mirror_that_could_take_over)
{
    struct node_description d;

    make_all_managers();
    assert_int_equal(deploy((struct file){ .key = LABEL_SURVIVE, .value = "true" }), OUTCOME_DONE);
    d = description_of(mirror_node("a"));
    d.problems.disk_full = true;
    describe_as(mirror_node("a"), &d);
    run(3);
    assert_int_equal(deploy_again(), OUTCOME_FAILED);
    assert_true(has_detail("a full disk"));
}

TEST(test_a_mirror_without_progress_ends_the_deploy_after_the_timeout)
{
    t.is_cut[0] = true;
    assert_int_equal(deploy((struct file){ .mirror = "64M" }), OUTCOME_IN_PROGRESS);
    assert_int_equal(outcome_within(TIMEOUT), OUTCOME_FAILED);
    assert_non_null(strstr(op.message, "volume a is not protected within --timeout"));
    assert_true(has_detail("its holder has no connection"));
}

TEST(test_a_mirror_that_catches_up_may_take_longer_than_the_timeout)
{
    t.says[t.holder].wish = WISH_DROP;
    submit_file((struct file){ .mirror = "64M" }, NULL);
    for (uint64_t left = 60; left > 20; left -= 10) {
        t.says[t.holder].remaining = left * MIB;
        assert_int_equal(outcome_within(TIMEOUT / 2), OUTCOME_IN_PROGRESS);
    }
    t.says[t.holder] = (struct mirror_status){ 0 };
    assert_int_equal(outcome_within(10), OUTCOME_DONE);
}

TEST(test_a_copy_that_advances_shows_its_pace_and_outlasts_the_timeout)
{
    t.says[t.holder].wish = WISH_DROP;
    submit_file((struct file){ .mirror = "64M" }, NULL);
    for (uint64_t megabytes = 2; megabytes <= 6 * TIMEOUT; megabytes += 2) {
        t.paces[t.holder] = (struct copy_pace){ megabytes * 1000000, 400000000, 2000000 };
        assert_int_equal(outcome_within(1), OUTCOME_IN_PROGRESS);
    }
    assert_non_null(strstr(op.message, ": 360 of 400 MB, 2.0 MB/s, 20s left"));
    t.paces[t.holder] = (struct copy_pace){ 0 };
    assert_int_equal(outcome_within(TIMEOUT - 5), OUTCOME_IN_PROGRESS);
    assert_null(strstr(op.message, "MB/s"));
    assert_int_equal(outcome_within(10), OUTCOME_FAILED);
}

TEST(test_without_a_node_for_the_mirror_the_deploy_fails_and_its_services_stay)
{
    remove_node(t.holder == 1 ? 2 : 1);
    set_down(&t.l, t.holder == 0 ? 2 : 0, true);
    assert_int_equal(deploy((struct file){ .mirror = "64M" }), OUTCOME_FAILED);
    assert_true(has_detail("no node can take its mirror"));
    assert_true(has_detail("shoal volume mirror a NODE"));
    assert_true(db_still_runs(db_task()));
    assert_non_null(db()->spec.task.container->mounts.items[0].volume_options);
    assert_int_equal(the_stack()->good, stack_last(the_stack())->number);
}

TEST(test_the_next_deploy_repeats_a_conversion_that_has_failed)
{
    uint64_t target;

    t.errors[t.holder] = "the files do not fit";
    assert_int_equal(deploy((struct file){ .mirror = "64M" }), OUTCOME_FAILED);
    assert_true(has_detail("volume a is not mirrored"));
    assert_int_equal(deploy_again(), OUTCOME_FAILED);
    target = stack_rollback_target(the_stack(), false);
    t.errors[t.holder] = NULL;
    run(10);
    assert_true(lacks_protection());
    assert_int_equal(deploy_again(), OUTCOME_DONE);
    assert_true(mirror_of("a")->set.is_in_sync);
    assert_true(db_still_runs(db_task()));
    assert_int_equal(target, 1);
    assert_int_equal(stack_rollback_target(the_stack(), false), target);
}

TEST(test_a_smaller_size_is_tried_after_a_larger_one_has_failed)
{
    t.errors[t.holder] = "no space";
    assert_int_equal(deploy((struct file){ .mirror = "20G" }), OUTCOME_FAILED);
    t.errors[t.holder] = NULL;
    assert_int_equal(deploy((struct file){ .mirror = "64M" }), OUTCOME_DONE);
    assert_int_equal(mirror_of("a")->set.size, 64 * MIB);
}

TEST(test_the_next_deploy_repeats_a_growth_that_was_refused)
{
    const struct file larger = { .key = LABEL_VOLUME_MIRROR, .value = "1G" };
    size_t mirror;

    assert_int_equal(deploy((struct file){ .key = LABEL_VOLUME_MIRROR, .value = "64M" }),
                     OUTCOME_DONE);
    assert_true(db_still_runs(db_task()));
    mirror = mirror_node("a");
    t.says[mirror].room = 64 * MIB;
    t.errors[mirror] = "no space";
    assert_int_equal(deploy(larger), OUTCOME_FAILED);
    t.says[mirror].room = 0;
    t.errors[mirror] = NULL;
    run(5);
    assert_int_equal(mirror_of("a")->set.size, 64 * MIB);
    assert_int_equal(deploy_again(), OUTCOME_DONE);
    assert_int_equal(mirror_of("a")->set.size, 1024 * MIB);
}

TEST(test_a_stack_stays_deployable_while_the_node_of_its_mirror_is_down)
{
    assert_int_equal(deploy((struct file){ .mirror = "64M" }), OUTCOME_DONE);
    set_down(&t.l, mirror_node("a"), true);
    assert_int_equal(deploy((struct file){ .key = "version", .value = "2" }), OUTCOME_DONE);
    assert_true(has_detail("volume a has only one copy"));
}

TEST(test_a_rollback_does_not_wait_for_copies)
{
    t.is_cut[0] = true;
    assert_int_equal(deploy((struct file){ .mirror = "64M" }), OUTCOME_IN_PROGRESS);
    submit_file((struct file){ .key = "version", .value = "0" }, &(uint64_t){ 1 });
    assert_int_equal(outcome_within(10), OUTCOME_DONE);
    assert_int_equal(stack_revision(the_stack(), 2)->protection, STACK_UNPROTECTED);
}

TEST(test_a_deploy_includes_the_first_standby_copy)
{
    t.l.failing = t.holder;
    assert_int_equal(deploy((struct file){ .key = LABEL_STANDBY_EVERY, .value = "1h" }),
                     OUTCOME_FAILED);
    assert_true(has_detail("the standby copy of volume a is not refreshed"));
    t.l.failing = NODES;
    assert_int_equal(deploy_again(), OUTCOME_DONE);
    assert_int_not_equal(claim_of(&t.l.w, "a")->standby->taken_at, 0);
}

TEST(test_a_deploy_includes_a_repository_that_can_be_read)
{
    const struct secret_spec word = { .name = (char[]){ "word" },
                                      .data = { (uint8_t[]){ "x" }, 1 } };
    struct id id;

    assert_int_equal(
        world_apply(&t.l.w, admit_data_create(world_admit(&t.l.w), OBJECT_SECRET, &word, &id)), 0);
    t.l.failing = t.holder;
    assert_int_equal(update_from(&t.l.w, &t.l.service,
                                 "'Labels':{'" LABEL_BACKUP_REPOSITORY
                                 "':'/r','" LABEL_BACKUP_PASSWORD_SECRET "':'word'}"),
                     0);
    assert_int_equal(deploy((struct file){ 0 }), OUTCOME_FAILED);
    assert_true(has_detail("its repository cannot be read"));
    t.l.failing = NODES;
    assert_int_equal(deploy_again(), OUTCOME_DONE);
}

#define CASE(test) cmocka_unit_test_setup_teardown(test, start, stop)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(test_a_deploy_waits_for_its_mirrors_and_keeps_no_other_waiting),
        CASE(test_a_missing_mirror_is_only_a_warning_on_a_single_machine),
        CASE(test_a_stack_that_is_to_survive_needs_a_mirror_that_could_take_over),
        CASE(test_a_mirror_without_progress_ends_the_deploy_after_the_timeout),
        CASE(test_a_mirror_that_catches_up_may_take_longer_than_the_timeout),
        CASE(test_a_copy_that_advances_shows_its_pace_and_outlasts_the_timeout),
        CASE(test_without_a_node_for_the_mirror_the_deploy_fails_and_its_services_stay),
        CASE(test_the_next_deploy_repeats_a_conversion_that_has_failed),
        CASE(test_a_smaller_size_is_tried_after_a_larger_one_has_failed),
        CASE(test_the_next_deploy_repeats_a_growth_that_was_refused),
        CASE(test_a_stack_stays_deployable_while_the_node_of_its_mirror_is_down),
        CASE(test_a_rollback_does_not_wait_for_copies),
        CASE(test_a_deploy_includes_the_first_standby_copy),
        CASE(test_a_deploy_includes_a_repository_that_can_be_read),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
