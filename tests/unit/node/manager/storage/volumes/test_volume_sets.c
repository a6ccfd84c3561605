/* The volumes "a" and "b" of one task are refreshed, backed up and restored as one set. */
#include <string.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/manager/storage/volumes/findings.h"
#include "node/manager/storage/volumes/moments.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_volume.h"

#define MOUNT(name) "{'Type':'volume','Source':'" name "','Target':'/" name "'}"

static struct world w;
static struct id service, holder, others[2];

static const struct volume *claim(const char *name)
{
    return claim_of(&w, name);
}

struct found {
    struct copy_command command; /* borrows */
    struct id node;
};

static void note_command(void *found, const struct id *node, const struct copy_command *command)
{
    if (command->action == ((struct found *)found)->command.action)
        *(struct found *)found = (struct found){ *command, *node };
}

static struct found command_of(const char *name, enum copy_action action)
{
    struct found f = { .command.action = action };

    volume_each_command(claim(name), note_command, &f);
    assert_false(id_is_none(&f.node));
    return f;
}

static void answer(const char *name, enum copy_action action, const char *error, wall_ns taken_at)
{
    const struct found f = command_of(name, action);
    struct copy_report r = {
        .command = f.command, .has_ended = true, .error = unconst(error), .taken_at = taken_at
    };

    assert_int_equal(
        control_reported(w.control, &f.node, &(struct report){ .copies = { &r, 1 } }, w.now), 0);
    (void)world_settle(&w);
}

static void answer_both(enum copy_action action)
{
    answer("a", action, "", w.now.wall);
    answer("b", action, "", w.now.wall);
}

static void assert_one_set(enum copy_action action)
{
    const struct found a = command_of("a", action), b = command_of("b", action);

    assert_int_equal(a.command.set.size, 2);
    assert_true(fields_equal(&volume_set_type, &a.command.set, &b.command.set));
}

static int ask_copy(enum copy_request what, const char *name, const struct id *node)
{
    struct id move;
    int rc = world_apply(
        &w, admit_volume_copy(world_admit(&w), what, name, node->text, 600 * SECOND, &move));

    (void)world_settle(&w);
    return rc;
}

static int ask(enum backup_step step, const char *name, struct backup_request r)
{
    struct id job;
    int rc = world_apply(&w, admit_volume_backup(world_admit(&w), step, name, &r, &job));

    (void)world_settle(&w);
    return rc;
}

static void back_up(const char *name, const char *schedule)
{
    struct backup_settings s = { .repository = unconst("/r"),
                                 .password = unconst("word"),
                                 .schedule = unconst(schedule) };

    assert_int_equal(ask(BACKUP_SAVING, name, (struct backup_request){ .settings = &s }), 0);
}

static void wait_minutes(int64_t minutes)
{
    world_advance(&w, minutes * 60 * SECOND);
    (void)world_settle(&w);
}

static void refresh(void)
{
    answer_both(COPY_RECEIVE);
    assert_one_set(COPY_SEND_FROZEN);
    answer("a", COPY_SEND_FROZEN, "", w.now.wall);
}

static void begin_standby(void)
{
    assert_int_equal(ask_copy(REQUEST_STANDBY, "a", &others[0]), 0);
    answer("a", COPY_RECEIVE, "", 0);
    assert_int_equal(ask_copy(REQUEST_STANDBY, "b", &others[0]), 0);
    answer("a", COPY_SEND_FROZEN, "", 1);
    refresh();
}

static void begin_restore(void)
{
    assert_int_equal(ask(BACKUP_FETCHING, "a", (struct backup_request){ .replaces = true }), 0);
    assert_one_set(COPY_FETCH);
}

static void fail_over(void)
{
    control_heard(w.control, &holder, CONTROL_LEFT, w.now);
    (void)world_settle(&w);
    assert_int_equal(ask_copy(REQUEST_FAILOVER, "b", &holder), 0);
    answer_both(COPY_INSTALL);
    assert_string_equal(claim("a")->node_id.text, others[0].text);
}

static bool warns(enum data_change change)
{
    struct str_list texts = { 0 };
    bool has_warned;

    assert_int_equal(moments_warn(w.store, "a", change, &texts), 0);
    has_warned = texts.count == 1 && strstr(texts.items[0], "volumes a and b") != NULL;
    str_list_clear(&texts);
    return has_warned;
}

static bool doctor_advises(const char *text)
{
    struct cluster_health health = { 0 };
    bool is_found = false;

    assert_int_equal(health_check_volumes(w.store, w.now.wall, &health), 0);
    for (size_t i = 0; i < health.findings.count; i++)
        is_found = is_found || strstr(health.findings.items[i].remedy, text) != NULL;
    fields_deinit(&cluster_health_type, &health);
    return is_found;
}

static void copy_alone(const char *name, const struct id *node)
{
    assert_int_equal(ask_copy(REQUEST_STANDBY, name, node), 0);
    answer(name, COPY_RECEIVE, "", 0);
    answer(name, COPY_SEND_FROZEN, "", w.now.wall);
    pass(&w, 1);
}

static void lose_holder_of_incomplete_set(void)
{
    assert_true(doctor_advises("`shoal volume standby --every 10m0s b h"));
    assert_false(doctor_advises("10m0s a h"));
    control_heard(w.control, &holder, CONTROL_LEFT, w.now);
    pass(&w, 3);
    assert_true(doctor_advises("incomplete set"));
    assert_false(doctor_advises("volume failover"));
    assert_false(why_says(&w, &service, "volume failover"));
    assert_int_equal(ask_copy(REQUEST_FAILOVER, "a", &holder), ERR_CONFLICT);
}

TEST(test_a_copy_of_only_one_volume_is_warned_of)
{
    copy_alone("a", &others[0]);
    lose_holder_of_incomplete_set();
}

TEST(test_the_advice_for_copies_on_two_nodes_brings_both_back)
{
    copy_alone("a", &others[0]);
    copy_alone("b", &others[1]);
    assert_true(warns(BEFORE_FAILOVER));
    lose_holder_of_incomplete_set();
    assert_int_equal(update_from(&w, &service, "'Mode':{'Replicated':{'Replicas':0}}"), 0);
    assert_int_equal(world_apply(&w, admit_volume_unbind(world_admit(&w), "b")), 0);
    pass(&w, 60);
    assert_int_equal(ask_copy(REQUEST_FAILOVER, "b", &holder), 0);
    answer("b", COPY_INSTALL, "", 0);
    assert_int_equal(ask_copy(REQUEST_MOVE, "b", &others[0]), 0);
    answer("b", COPY_RECEIVE, "", 0);
    answer("b", COPY_SEND_LIVE, "", 0);
    answer("b", COPY_SEND_LAST, "", 0);
    answer("b", COPY_INSTALL, "", 0);
    assert_true(warns(BEFORE_FAILOVER));
    assert_int_equal(ask_copy(REQUEST_FAILOVER, "a", &holder), 0);
    answer("a", COPY_INSTALL, "", 0);
    assert_string_equal(claim("a")->node_id.text, others[0].text);
    assert_string_equal(claim("b")->node_id.text, others[0].text);
}

TEST(test_a_lost_holder_is_not_told_to_remove_its_data)
{
    const struct node_volume a = { .name = unconst("a"), .made_at = 1, .size = 1 };

    begin_standby();
    list_volume(&w, &holder, &a);
    fail_over();
    list_volume(&w, &others[0], &a);
    assert_false(doctor_advises("volume rm"));
    list_volume(&w, &others[1], &a);
    assert_true(doctor_advises("volume rm"));
}

TEST(test_an_adoption_on_the_standby_node_moves_the_standby_and_deletes_no_copy)
{
    struct id move;

    begin_standby();
    list_volume(&w, &others[0], &(struct node_volume){ .name = unconst("kept"), .size = 1 });
    assert_true(warns(BEFORE_ADOPTION));
    assert_int_equal(world_apply(&w, admit_volume_adopt(world_admit(&w), "a", "kept", "", &move)),
                     0);
    pass(&w, 3);
    answer("a", COPY_INSTALL, "", 0);
    assert_string_equal(claim("a")->node_id.text, others[0].text);
    assert_string_equal(claim("a")->standby->copy.node_id.text, holder.text);
    assert_int_equal(claim("a")->leftovers.count, 1);
    answer("a", COPY_DIVERGE, "", 0);
    assert_int_equal(claim("a")->standby->copy.phase, PHASE_PREPARING);
}

TEST(test_the_first_refresh_of_a_set_allows_a_failover)
{
    begin_standby();
    assert_int_equal(claim("a")->standby->taken_at, claim("b")->standby->taken_at);
    assert_false(doctor_advises("volume standby"));
    assert_false(warns(BEFORE_FAILOVER));
    fail_over();
}

TEST(test_a_set_changes_its_node_together_and_a_failure_keeps_the_previous_set)
{
    begin_standby();
    assert_int_equal(ask_copy(REQUEST_STANDBY, "a", &others[1]), 0);
    answer_both(COPY_RECEIVE);
    assert_one_set(COPY_SEND_FROZEN);
    answer("b", COPY_SEND_FROZEN, "full", 0);
    assert_non_null(strstr(claim("a")->standby->copy.error, "full"));
    fail_over();
}

TEST(test_a_restore_leaves_the_standby_copies_until_a_user_has_named_each)
{
    begin_standby();
    begin_restore();
    wait_minutes(11);
    assert_int_equal(claim("a")->standby->copy.phase, PHASE_IDLE);
    answer_both(COPY_FETCH);
    pass(&w, 3);
    answer_both(COPY_INSTALL);
    for (size_t i = 0; i < ARRAY_LEN(others); i++) {
        assert_int_equal(ask_copy(REQUEST_STANDBY, "a", &others[i]), 0);
        assert_int_equal(claim("a")->standby->copy.phase, PHASE_IDLE);
        assert_int_equal(claim("b")->standby->copy.phase, PHASE_IDLE);
        assert_non_null(strstr(claim("a")->standby->copy.error, "copy of volume b"));
        assert_non_null(strstr(claim("b")->standby->copy.error, "standby --every 10m0s b h"));
    }
    assert_int_equal(ask_copy(REQUEST_STANDBY, "b", &others[1]), 0);
    refresh();
}

TEST(test_the_rarer_volume_is_a_companion_and_keeps_its_schedule)
{
    for (int hour = 1; hour <= 3; hour++) {
        wait_minutes(60);
        assert_one_set(COPY_SAVE);
        assert_false(claim("a")->backup.job->command.is_companion);
        assert_int_equal(claim("b")->backup.job->command.is_companion, hour < 3);
        answer("a", COPY_SAVE, "", w.now.wall);
        assert_non_null(claim("a")->backup.job);
        answer("b", COPY_SAVE, "", w.now.wall);
        assert_int_equal(claim("b")->backup.good_at, w.now.wall);
    }
}

TEST(test_a_request_for_a_companion_joins_the_backup_and_off_ends_it)
{
    back_up("a", "");
    back_up("b", "");
    assert_one_set(COPY_SAVE);
    assert_false(claim("b")->backup.job->command.is_companion);
    assert_int_equal(ask(BACKUP_SAVING, "b", (struct backup_request){ .is_off = true }), 0);
    assert_string_equal(claim("a")->backup.error, SET_IS_BROKEN);
}

TEST(test_a_set_is_restored_whole_or_not_at_all)
{
    begin_restore();
    answer("a", COPY_FETCH, "", 5);
    assert_false(volume_is_paused(claim("a")));
    answer("b", COPY_FETCH, "full", 0);
    assert_non_null(strstr(claim("a")->backup.last_job_error, "full"));

    begin_restore();
    answer_both(COPY_FETCH);
    pass(&w, 3);
    answer("a", COPY_INSTALL, "", 0);
    assert_true(volume_is_paused(claim("a")));
    assert_int_equal(claim("a")->epoch, 1);
    answer("b", COPY_INSTALL, "", 0);
    assert_int_equal(claim("a")->epoch, 2);
    assert_int_equal(claim("b")->epoch, 2);
    assert_false(warns(AFTER_RESTORE));
}

TEST(test_a_backup_of_one_volume_restores_only_that)
{
    begin_restore();
    answer("a", COPY_FETCH, "", 5);
    answer("b", COPY_FETCH, "", 0);
    pass(&w, 3);
    answer("a", COPY_INSTALL, "", 0);
    assert_int_equal(claim("a")->epoch, 2);
    assert_int_equal(claim("b")->epoch, 1);
    assert_true(warns(AFTER_RESTORE));
    assert_null(claim("b")->backup.job);
}

static int set_up(UNUSED void **state)
{
    struct secret_spec word = { .name = unconst("word"), .data = { unconst("x"), 1 } };
    struct id id;

    world_init(&w, 3);
    assert_int_equal(world_apply(&w, admit_data_create(world_admit(&w), OBJECT_SECRET, &word, &id)),
                     0);
    assert_int_equal(create_from(&w,
                                 "'Name':'db','TaskTemplate':{'ContainerSpec':{'Mounts':[" MOUNT(
                                     "a") "," MOUNT("b") "]}}",
                                 &id),
                     0);
    pass(&w, 3);
    service = id;
    holder = claim("a")->node_id;
    for (size_t i = 0; i < ARRAY_LEN(others); i++)
        others[i] = w.nodes[id_equal(&w.nodes[i], &holder) ? 2 : i];
    back_up("a", "@every 1h");
    back_up("b", "@every 3h");
    answer_both(COPY_SAVE);
    return 0;
}

static int tear_down(UNUSED void **state)
{
    world_deinit(&w);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_copy_of_only_one_volume_is_warned_of, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_the_advice_for_copies_on_two_nodes_brings_both_back,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_lost_holder_is_not_told_to_remove_its_data, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(
            test_an_adoption_on_the_standby_node_moves_the_standby_and_deletes_no_copy, set_up,
            tear_down),
        cmocka_unit_test_setup_teardown(test_the_first_refresh_of_a_set_allows_a_failover, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(
            test_a_set_changes_its_node_together_and_a_failure_keeps_the_previous_set, set_up,
            tear_down),
        cmocka_unit_test_setup_teardown(
            test_a_restore_leaves_the_standby_copies_until_a_user_has_named_each, set_up,
            tear_down),
        cmocka_unit_test_setup_teardown(test_the_rarer_volume_is_a_companion_and_keeps_its_schedule,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            test_a_request_for_a_companion_joins_the_backup_and_off_ends_it, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_set_is_restored_whole_or_not_at_all, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_a_backup_of_one_volume_restores_only_that, set_up,
                                        tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
