/* Backups of volumes: settings, the schedule, and the steps of a restore. */
#include <string.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/control/explain/volumes.h"
#include "tests/support/unit.h"
#include "tests/unit/node_control/support_volume.h"

#define SETTINGS(place, ...)    \
    (&(struct backup_settings){ \
        .repository = unconst(place), .password = unconst("word"), __VA_ARGS__ })
#define HOURLY SETTINGS("/b", .schedule = unconst("@every 1h"))

static const struct volume_backup *backup(const struct world *w)
{
    return &claim_of(w, "data")->backup;
}

static int ask(struct world *w, enum backup_step step, const char *name, struct backup_request r)
{
    struct id job;
    int rc = world_apply(w, admit_volume_backup(world_admit(w), step, name, &r, &job));

    pass(w, 1);
    return rc;
}

static int save(struct world *w, struct backup_settings *s)
{
    return ask(w, BACKUP_SAVING, "data", (struct backup_request){ .settings = s });
}

struct answer {
    struct copy_report report;
    struct id node;
};

static void note_order(void *ctx, const struct id *node, const struct copy_order *order)
{
    struct answer *a = ctx;

    a->report.order = *order;
    a->node = *node;
}

static void answer(struct world *w, enum copy_action action, const char *error)
{
    struct answer a = { .report = { .has_ended = true, .error = unconst(error) } };

    a.report.taken_at = str_is_empty(error) ? w->now.wall : 0;
    volume_orders(claim_of(w, "data"), note_order, &a);
    assert_int_equal(a.report.order.action, action);
    assert_int_equal(control_reported(w->control, &a.node,
                                      &(struct report){ .copies = { &a.report, 1 } }, w->now),
                     0);
    (void)world_settle(w);
}

static void wait_minutes(struct world *w, int64_t minutes)
{
    world_advance(w, minutes * 60 * SECOND);
    (void)world_settle(w);
}

/* The service db runs on h2, and has a backup. */
static struct id begin(struct world *w)
{
    struct secret_spec word = { .name = unconst("word"), .data = { unconst("x"), 1 } };
    struct id id;

    world_init_current(w, 2);
    assert_int_equal(world_apply(w, admit_data_create(world_admit(w), OBJECT_SECRET, &word, &id)),
                     0);
    list_volume(w, &w->nodes[1],
                &(struct node_volume){ .name = unconst("data"), .made_at = 5, .size = 9 });
    assert_int_equal(create_from(w,
                                 "'Name':'db','TaskTemplate':{'ContainerSpec':{'Mounts':[{'Type':'"
                                 "volume','Source':'data','Target':'/d'}]}}",
                                 &id),
                     0);
    pass(w, 2);
    assert_int_equal(save(w, HOURLY), 0);
    answer(w, COPY_SAVE, "");
    return id;
}

static void lose_h2(struct world *w)
{
    control_heard(w->control, &w->nodes[1], CONTROL_UNREACHABLE, w->now);
    (void)world_settle(w);
    pass(w, 60);
}

static void assert_finding(struct world *w, enum finding_severity severity, const char *text)
{
    struct cluster_health health = { 0 };

    assert_int_equal(health_check_backups(w->store, w->now.wall, &health), 0);
    assert_int_equal(health.findings.count, 1);
    assert_int_equal(health.findings.items[0].severity, severity);
    assert_non_null(strstr(health.findings.items[0].message, text));
    fields_deinit(&cluster_health_type, &health);
}

static void test_settings_that_cannot_work_are_refused(UNUSED void **state)
{
    struct backup_settings *const all[] = {
        SETTINGS("relative", .keep_last = 0),
        SETTINGS("sftp://u:hidden@h//b", .credentials = unconst("word"), .host_key = unconst("k")),
        SETTINGS("sftp://u@h -oX//b", .credentials = unconst("word"), .host_key = unconst("k")),
        SETTINGS("sftp://u@h//b", .credentials = unconst("word")),
        SETTINGS("s3:https://h/b", .keep_last = 0),
        SETTINGS("s3:https://h/b", .credentials = unconst("word")),
        SETTINGS("/b", .schedule = unconst("0 0 30 2 *")),
        SETTINGS("/b", .schedule = unconst("often")),
    };
    struct world w;

    (void)begin(&w);
    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        assert_int_equal(save(&w, all[i]), ERR_INVALID);
        assert_null(strstr(world_error.text, "hidden"));
    }
    assert_string_equal(backup(&w)->settings->repository, "/b");
    world_deinit(&w);
}

static void test_backups_follow_the_schedule_and_a_failure_is_retried_sooner(UNUSED void **state)
{
    struct world w;

    (void)begin(&w);
    wait_minutes(&w, 59);
    assert_null(backup(&w)->job);
    assert_finding(&w, SEVERITY_NOTE, "59m0s old");
    wait_minutes(&w, 1);
    answer(&w, COPY_SAVE, "full");
    assert_finding(&w, SEVERITY_WARNING, "1h0m0s old; its backups fail: node h2: full");
    wait_minutes(&w, 5);
    answer(&w, COPY_SAVE, "");
    assert_finding(&w, SEVERITY_NOTE, " 0s old");
    wait_minutes(&w, 60);
    wait_minutes(&w, 71);
    assert_finding(&w, SEVERITY_WARNING, "overdue");
    lose_h2(&w);
    assert_null(backup(&w)->job);
    assert_finding(&w, SEVERITY_WARNING, "h2 is down");
    world_deinit(&w);
}

static void test_the_schedule_does_not_back_up_what_replaced_abandoned_data(UNUSED void **state)
{
    struct world w;

    (void)begin(&w);
    lose_h2(&w);
    assert_int_equal(world_apply(&w, admit_volume_abandon(world_admit(&w), "data")), 0);
    pass(&w, 15);
    wait_minutes(&w, 60);
    assert_null(backup(&w)->job);
    assert_finding(&w, SEVERITY_WARNING, "abandoned");
    assert_int_equal(save(&w, NULL), 0);
    answer(&w, COPY_SAVE, "");
    assert_finding(&w, SEVERITY_NOTE, " 0s old");
    world_deinit(&w);
}

static void test_a_restore_stops_tasks_only_after_the_fetch_and_begins_an_epoch(UNUSED void **state)
{
    const struct backup_request replace = { .replaces = true };
    struct world w;
    struct id db = begin(&w);
    uint64_t epoch = claim_of(&w, "data")->epoch;

    assert_int_equal(ask(&w, BACKUP_FETCHING, "data", (struct backup_request){ 0 }), ERR_CONFLICT);
    assert_int_equal(ask(&w, BACKUP_FETCHING, "data", replace), 0);
    answer(&w, COPY_FETCH, "wrong password");
    assert_int_equal(claim_of(&w, "data")->epoch, epoch);
    assert_int_equal(ask(&w, BACKUP_FETCHING, "data", replace), 0);
    assert_int_equal(world_count(&w, &db, TASK_RUNNING), 1);
    answer(&w, COPY_FETCH, "");
    assert_int_equal(backup(&w)->job->step, BACKUP_STOPPING);
    pass(&w, 15);
    assert_int_equal(world_count(&w, &db, TASK_RUNNING), 0);
    answer(&w, COPY_INSTALL, "");
    pass(&w, 15);
    assert_int_equal(claim_of(&w, "data")->epoch, epoch + 1);
    assert_int_equal(world_count(&w, &db, TASK_RUNNING), 1);
    world_deinit(&w);
}

static void test_a_lost_holder_has_to_put_its_data_aside(UNUSED void **state)
{
    struct world w;
    struct id db = begin(&w);

    lose_h2(&w);
    assert_int_equal(ask(&w, BACKUP_FETCHING, "data", (struct backup_request){ .replaces = true }),
                     0);
    answer(&w, COPY_FETCH, "");
    pass(&w, 2);
    answer(&w, COPY_INSTALL, "");
    pass(&w, 15);
    assert_string_equal(world_task(&w, &db, 1)->node_id.text, w.nodes[0].text);
    assert_true(volume_has_leftover_on(claim_of(&w, "data"), &w.nodes[1]));
    world_deinit(&w);
}

static void test_a_volume_without_a_claim_holds_its_tasks_while_it_is_fetched(UNUSED void **state)
{
    struct world w;

    (void)begin(&w);
    assert_int_equal(ask(&w, BACKUP_FETCHING, "new", (struct backup_request){ 0 }), ERR_NOT_FOUND);
    assert_int_equal(ask(&w, BACKUP_FETCHING, "new", (struct backup_request){ .settings = HOURLY }),
                     0);
    assert_true(volume_is_paused(claim_of(&w, "new")));
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_settings_that_cannot_work_are_refused),
        cmocka_unit_test(test_backups_follow_the_schedule_and_a_failure_is_retried_sooner),
        cmocka_unit_test(test_the_schedule_does_not_back_up_what_replaced_abandoned_data),
        cmocka_unit_test(test_a_restore_stops_tasks_only_after_the_fetch_and_begins_an_epoch),
        cmocka_unit_test(test_a_lost_holder_has_to_put_its_data_aside),
        cmocka_unit_test(test_a_volume_without_a_claim_holds_its_tasks_while_it_is_fetched),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
