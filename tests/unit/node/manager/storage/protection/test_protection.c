/* Labels of a service set the backups, standby copies and mirrors of its volumes. */
#include <string.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/manager/explain/impl.h"
#include "node/manager/stacks/backup/life.h"
#include "node/manager/storage/hooks.h"
#include "node/shared/object/operation.h"
#include "node/shared/object/volume_mirror.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_volume.h"

#define PLACE   "'shoal.backup.repository':'/b','shoal.backup.password-secret':'word'"
#define HOURLY  PLACE ",'shoal.backup.schedule':'@every 1h'"
#define STANDBY "'shoal.standby.every':'5m'"
#define MIRROR  "'shoal.volume.mirror':'64M'"
#define SERVICE(name, volume, labels)                                                 \
    "'Name':'" name "','Labels':{" labels                                             \
    "},'TaskTemplate':{'ContainerSpec':{'Mounts':[{'Type':'volume','Source':'" volume \
    "','Target':'/d'}]}}"
#define DB(labels)    SERVICE("db", "data", labels)
#define REPLICAS(n)   "'Mode':{'Replicated':{'Replicas':" #n "}}"
#define NO_REPOSITORY "there is no repository"

static struct world w;
static struct id db, word;

static const struct volume *data(void)
{
    return claim_of(&w, "data");
}

static void create_secret(const char *name)
{
    struct secret_spec spec = { .name = unconst(name), .data = { unconst("x"), 1 } };

    assert_int_equal(
        world_apply(&w, admit_data_create(world_admit(&w), OBJECT_SECRET, &spec, &word)), 0);
}

static void deploy(const char *json)
{
    assert_int_equal(create_from(&w, json, &db), 0);
    pass(&w, 2);
}

static int set_up(UNUSED void **state)
{
    world_init(&w, 2);
    create_secret("word");
    return 0;
}

static int tear_down(UNUSED void **state)
{
    world_deinit(&w);
    return 0;
}

/* Stores the service with only this label, or none, unchecked as by an older version. */
static void store_label(const char *key, const char *value)
{
    struct service s = *store_service(w.store, &db); /* borrows */

    s.spec.labels = (struct str_map){ 0 };
    assert_true(key == NULL || str_map_set(&s.spec.labels, key, value) == 0);
    assert_int_equal(world_apply(&w, transaction_update(world_admit(&w)->out, OBJECT_SERVICE,
                                                        service_object(&s))),
                     0);
    str_map_clear(&s.spec.labels);
    pass(&w, 1);
}

static void note_job(void *report, UNUSED const struct id *node, const struct copy_command *command)
{
    if (command->backup != NULL || command->action == COPY_INSTALL)
        ((struct copy_report *)report)->command = *command;
}

static void answer(enum copy_action action, const char *error)
{
    struct backup_snapshot one = { .id = unconst("abcdef01"), .time = 1 };
    struct copy_report r = { .has_ended = true,
                             .error = unconst(error),
                             .snapshots = { &one, 1 },
                             .taken_at = error[0] == '\0' ? w.now.wall : 0 };

    if (error[0] != '\0')
        r.failure =
            strcmp(error, NO_REPOSITORY) == 0 ? COPY_FAILURE_NO_REPOSITORY : COPY_FAILURE_OTHER;
    volume_each_command(data(), note_job, &r);
    assert_int_equal(r.command.action, action);
    assert_int_equal(control_reported(w.control, &data()->backup.job->node_id,
                                      &(struct report){ .copies = { &r, 1 } }, w.now),
                     0);
    pass(&w, 3);
}

static void ask(enum backup_step step, struct backup_request r)
{
    assert_int_equal(
        world_apply(&w, admit_volume_backup(world_admit(&w), step, "data", &r, &(struct id){ "" })),
        0);
    pass(&w, 1);
}

static int ask_copy(enum copy_request what, struct id node, int64_t minutes)
{
    int rc = world_apply(&w, admit_volume_copy(world_admit(&w), what, "data", node.text,
                                               minutes * 60 * SECOND, &(struct id){ "" }));

    pass(&w, 1);
    return rc;
}

static void wait_an_hour(void)
{
    world_advance(&w, 3600 * SECOND);
    (void)world_settle(&w);
}

/* NULL: there is none. */
static void assert_finding(const char *text)
{
    struct cluster_health health = { 0 };

    health_check_protection(w.store, w.now.wall, &health);
    assert_int_equal(health.findings.count, text != NULL);
    if (text != NULL && strstr(health.findings.items[0].message, text) == NULL)
        fail_msg("%s", health.findings.items[0].message);
    fields_deinit(&cluster_health_type, &health);
}

/* Creates a service like `model` with a short life of backups, as a pipeline. */
static void create_as_pipeline(struct service_spec *model, const char *name)
{
    struct admit *a = world_admit(&w);
    struct str_list warnings = { 0 };

    assert_int_equal(str_set(&model->name, name), 0);
    assert_int_equal(str_map_set(&model->labels, LABEL_BACKUP_KEEP_LAST, "1"), 0);
    assert_int_equal(str_map_set(&model->labels, LABEL_BACKUP_SCHEDULE, "@every 5s"), 0);
    assert_int_equal(admit_service_create(a, model, &db), 0);
    assert_int_equal(world_apply(&w, backup_life_keep_in(w.store, a->out, &warnings)), 0);
    str_list_clear(&warnings);
    pass(&w, 5);
}

TEST(test_a_pipeline_shortens_no_life_by_replacing_the_service)
{
    struct service_spec spec;
    struct id first;

    deploy(DB(HOURLY ",'shoal.backup.keep-last':'5'"));
    answer(COPY_LIST, NO_REPOSITORY);
    ask(BACKUP_SAVING, (struct backup_request){ 0 });
    answer(COPY_SAVE, "");
    first = db;
    assert_int_equal(fields_copy(&service_spec_type, &store_service(w.store, &db)->spec, &spec), 0);
    create_as_pipeline(&spec, "second");
    assert_int_equal(world_apply(&w, admit_service_remove(world_admit(&w), &first)), 0);
    pass(&w, 5);
    assert_int_equal(data()->backup.settings->keep_last, 5);
    store_label(NULL, NULL);
    assert_null(data()->backup.settings);
    create_as_pipeline(&spec, "third");
    assert_int_equal(data()->backup.settings->keep_last, 5);
    assert_string_equal(data()->backup.settings->schedule, "@every 1h");
    fields_deinit(&service_spec_type, &spec);
}

TEST(test_labels_that_cannot_work_are_refused)
{
    static const char *const cases[][2] = {
        { DB("'shoal.backup.schedule':'@daily'"), "need the labels" },
        { DB(PLACE ",'shoal.backup.schedule':'often'"), "the schedule" },
        { DB(PLACE ",'shoal.backup.keep-last':'-1'"), "keep-last: must be a number" },
        { DB(PLACE ",'shoal.backup.credentials-secret':'key'"), "secret key not found" },
        { DB(PLACE ",'shoal.backup.trial.cmd':'true'"), "no schedule" },
        { DB("'shoal.standby.every':'0s'"), "from 1s" },
        { DB("'shoal.volume.mirror':'1M'"), "from 32M" },
        { DB(STANDBY) "," REPLICAS(2), "several replicas" },
        { SERVICE("db", "", STANDBY), "named volume" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        if (create_from(&w, cases[i][0], &db) != ERR_INVALID ||
            strstr(world_error.text, cases[i][1]) == NULL)
            fail_msg("%s: %s", cases[i][1], world_error.text);
}

TEST(test_a_stored_wrong_label_is_a_finding_that_changes_and_blocks_nothing)
{
    deploy(DB(STANDBY));
    store_label(LABEL_STANDBY_EVERY, "often");
    assert_finding("service db: label shoal.standby.every");
    assert_int_equal(data()->standby->interval, 300 * SECOND);
    assert_int_equal(update_from(&w, &db, REPLICAS(0)), 0);
}

TEST(test_each_slot_follows_the_labels_also_a_new_one_and_one_scaled_away)
{
    deploy(SERVICE("db", "pg15{{.Task.Slot}}", HOURLY));
    assert_int_equal(update_from(&w, &db, REPLICAS(2)), 0);
    pass(&w, 2);
    assert_int_equal(update_from(&w, &db, REPLICAS(1) ",'Labels':{'shoal.backup.keep-daily':'7'}"),
                     0);
    pass(&w, 2);
    assert_int_equal(claim_of(&w, "pg151")->backup.settings->keep_daily, 7);
    assert_int_equal(claim_of(&w, "pg152")->backup.settings->keep_daily, 7);
}

TEST(test_the_secret_of_the_stack_comes_first_and_goes_with_the_service)
{
    create_secret("app_word");
    deploy(DB(HOURLY ",'com.docker.stack.namespace':'app'"));
    answer(COPY_LIST, NO_REPOSITORY);
    assert_string_equal(data()->backup.settings->password, "app_word");
    assert_int_equal(world_apply(&w, admit_data_remove(world_admit(&w), OBJECT_SECRET, &word)),
                     ERR_INVALID);
    assert_int_equal(world_apply(&w, admit_service_remove(world_admit(&w), &db)), 0);
    assert_int_equal(world_apply(&w, admit_data_remove(world_admit(&w), OBJECT_SECRET, &word)), 0);
}

TEST(test_new_data_is_not_saved_over_earlier_backups_until_a_restore)
{
    deploy(DB(HOURLY "," STANDBY));
    answer(COPY_LIST, "");
    change_leader(&w);
    wait_an_hour();
    assert_null(data()->backup.job);
    assert_null(data()->standby);
    assert_finding("backups of earlier data");
    ask(BACKUP_FETCHING, (struct backup_request){ .replaces = true });
    answer(COPY_FETCH, "");
    answer(COPY_INSTALL, "");
    assert_finding(NULL);
    assert_int_equal(data()->standby->copy.epoch, data()->epoch);
    wait_an_hour();
    answer(COPY_SAVE, "");
}

TEST(test_a_repository_is_looked_at_before_each_attempt_at_a_first_backup)
{
    deploy(DB(HOURLY));
    answer(COPY_LIST, NO_REPOSITORY);
    wait_an_hour();
    answer(COPY_LIST, "wrong password for repository /b/data");
    assert_null(data()->backup.job);
    assert_finding("wrong password for its repository)");
    wait_an_hour();
    answer(COPY_LIST, NO_REPOSITORY);
    answer(COPY_SAVE, "no space left");
    wait_an_hour();
    answer(COPY_LIST, "");
    assert_finding("backups of earlier data");
    ask(BACKUP_SAVING, (struct backup_request){ 0 });
    assert_finding(NULL);
}

TEST(test_a_new_password_replaces_the_old_one_only_after_it_has_worked)
{
    const struct id old = word;

    deploy(DB(PLACE));
    ask(BACKUP_SAVING, (struct backup_request){ 0 });
    answer(COPY_SAVE, "");
    create_secret("new");
    assert_int_equal(update_from(&w, &db, "'Labels':{'shoal.backup.password-secret':'new'}"), 0);
    answer(COPY_LIST, "wrong password for repository /b/data");
    assert_finding("restic key add");
    wait_an_hour();
    answer(COPY_LIST, NO_REPOSITORY);
    assert_string_equal(data()->backup.settings->password, "word");
    assert_int_equal(world_apply(&w, admit_data_remove(world_admit(&w), OBJECT_SECRET, &old)),
                     ERR_INVALID);
    wait_an_hour();
    answer(COPY_LIST, "");
    assert_finding(NULL);
    assert_string_equal(data()->backup.settings->password, "new");
}

TEST(test_a_service_that_returns_to_its_data_continues_its_backups)
{
    deploy(DB(HOURLY "," STANDBY));
    ask(BACKUP_SAVING, (struct backup_request){ 0 });
    answer(COPY_SAVE, "");
    assert_int_equal(world_apply(&w, admit_service_remove(world_admit(&w), &db)), 0);
    pass(&w, 2);
    assert_null(data()->backup.settings);
    assert_non_null(data()->standby);
    deploy(DB(HOURLY));
    wait_an_hour();
    answer(COPY_SAVE, "");
}

TEST(test_a_command_overrides_the_labels_while_it_differs)
{
    deploy(DB(HOURLY "," STANDBY));
    answer(COPY_LIST, NO_REPOSITORY);
    assert_int_equal(ask_copy(REQUEST_STANDBY, data()->standby->copy.node_id, 5), 0);
    assert_finding(NULL);
    assert_int_equal(ask_copy(REQUEST_STANDBY, data()->standby->copy.node_id, 1), 0);
    ask(BACKUP_SAVING, (struct backup_request){ .is_off = true });
    assert_null(data()->backup.settings);
    assert_finding("overrides the labels for its backups and standby copy");
    assert_int_equal(ask_copy(REQUEST_PROTECT, (struct id){ "" }, 0), 0);
    assert_non_null(data()->backup.settings);
    assert_int_equal(data()->standby->interval, 300 * SECOND);
    assert_finding(NULL);
}

TEST(test_removing_a_label_ends_only_what_it_began)
{
    deploy(DB(HOURLY "," STANDBY));
    answer(COPY_LIST, NO_REPOSITORY);
    assert_int_equal(ask_copy(REQUEST_STANDBY, data()->standby->copy.node_id, 1), 0);
    store_label(NULL, NULL);
    assert_null(data()->backup.settings);
    assert_finding(NULL);
    assert_int_equal(ask_copy(REQUEST_PROTECT, (struct id){ "" }, 0), ERR_CONFLICT);
    store_label(LABEL_STANDBY_EVERY, "5m");
    assert_int_equal(data()->standby->interval, 60 * SECOND);
    store_label(LABEL_STANDBY_EVERY, "1m");
    store_label(NULL, NULL);
    assert_null(data()->standby);
}

TEST(test_the_copy_of_a_lost_volume_outlasts_its_label)
{
    set_node(&w, 0, AVAILABILITY_PAUSE);
    deploy(DB(STANDBY));
    assert_finding("no other node can take its standby copy");
    set_node(&w, 0, AVAILABILITY_ACTIVE);
    assert_finding(NULL);
    control_heard(w.control, &w.nodes[1], CONTROL_UNREACHABLE, w.now);
    pass(&w, 60);
    store_label(NULL, NULL);
    assert_non_null(data()->standby);
}

TEST(test_services_that_disagree_change_nothing)
{
    deploy(DB(STANDBY));
    deploy(SERVICE("other", "data", "'shoal.standby.every':'1m'"));
    assert_finding("ask for different standby copies");
    assert_int_equal(data()->standby->interval, 300 * SECOND);
}

TEST(test_a_mirror_begins_and_ends_with_the_label_of_the_service)
{
    deploy(DB(MIRROR));
    assert_int_equal(data()->mirror->size, 64 * MIB);
    assert_int_equal(world_count(&w, &db, TASK_RUNNING), 0);
    store_label(NULL, NULL);
    assert_null(data()->mirror);
    pass(&w, 2);
    assert_int_equal(world_count(&w, &db, TASK_RUNNING), 1);
    store_label(LABEL_VOLUME_MIRROR, "128M");
    assert_int_equal(data()->mirror->size, 128 * MIB);
}

#define IN_WORLD(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

/* --- Trials */

#define TRIED PLACE ",'shoal.backup.trial.schedule':'@every 1h'"

static void begin_trial(void)
{
    deploy(DB(TRIED));
    ask(BACKUP_SAVING, (struct backup_request){ 0 });
    answer(COPY_SAVE, "");
    assert_true(volume_is_tried(data()));
}

#define HOOK ",'shoal.backup.hook':'dump'"

TEST(test_the_hook_of_a_label_runs_only_in_the_services_that_have_it)
{
    struct backup_settings own = { .repository = unconst("/b"),
                                   .password = unconst("word"),
                                   .hook = unconst("dump") };
    const struct id_list *services;

    deploy(SERVICE("export", "data", ""));
    deploy(DB(PLACE HOOK));
    ask(BACKUP_SAVING, (struct backup_request){ 0 });
    services = &data()->backup.job->command.hook_services;
    assert_int_equal(services->count, 1);
    assert_string_equal(services->items[0].text, db.text);
    answer(COPY_SAVE, "");
    own.keep_last = 1;
    ask(BACKUP_SAVING, (struct backup_request){ .settings = &own });
    assert_int_equal(data()->backup.job->command.hook_services.count, 0);
}

/* Wrong labels change nothing, so the settings can outlast the label that they came from. */
TEST(test_a_hook_that_no_service_has_any_more_runs_nowhere)
{
    deploy(SERVICE("export", "data", ""));
    deploy(DB(PLACE HOOK));
    store_label(LABEL_BACKUP_SCHEDULE, "often");
    assert_int_equal(admit_volume_backup(world_admit(&w), BACKUP_SAVING, "data",
                                         &(struct backup_request){ 0 }, &(struct id){ "" }),
                     ERR_CONFLICT);
    assert_non_null(strstr(world_error.text, "the hook cannot run"));
}

TEST(test_the_trial_command_of_a_label_runs_in_no_other_service)
{
    deploy(SERVICE("export", "data", ""));
    deploy(DB(TRIED ",'shoal.backup.trial.cmd':'check'"));
    store_label(LABEL_BACKUP_SCHEDULE, "often");
    ask(BACKUP_SAVING, (struct backup_request){ 0 });
    answer(COPY_SAVE, "");
    assert_null(data()->backup.job);
    assert_non_null(strstr(data()->backup.trial.error, "no service that asks for this trial"));
}

TEST(test_the_service_that_asks_for_trials_is_tried)
{
    deploy(SERVICE("writer", "data", ""));
    deploy("'Name':'db','Labels':{" TRIED "},'TaskTemplate':{'ContainerSpec':{'Mounts':[{"
           "'Type':'volume','Source':'data','Target':'/d','ReadOnly':true}]}}");
    ask(BACKUP_SAVING, (struct backup_request){ 0 });
    answer(COPY_SAVE, "");
    assert_string_equal(data()->backup.job->command.trial->service_name, "db");
}

TEST(test_a_trial_begins_again_only_for_a_setting_that_it_uses)
{
    struct id job;

    begin_trial();
    job = data()->backup.job->id;
    assert_int_equal(update_from(&w, &db, "'Labels':{'shoal.backup.keep-last':'2'," STANDBY "}"),
                     0);
    pass(&w, 2);
    assert_int_equal(data()->backup.settings->keep_last, 2);
    assert_non_null(data()->standby);
    assert_string_equal(data()->backup.job->id.text, job.text);
    assert_int_equal(update_from(&w, &db, "'Labels':{'shoal.backup.trial.cmd':'true'}"), 0);
    pass(&w, 2);
    assert_string_equal(data()->backup.job->command.settings.trial_cmd, "true");
}

static void adopt_kept(void)
{
    list_volume(&w, &w.nodes[id_equal(&data()->node_id, &w.nodes[0])],
                &(struct node_volume){ .name = unconst("kept"), .size = 1 });
    assert_int_equal(world_apply(&w, admit_volume_adopt(world_admit(&w), "data", "kept", "",
                                                        &(struct id){ "" })),
                     0);
}

TEST(test_a_trial_gives_way_to_an_adoption)
{
    begin_trial();
    adopt_kept();
    pass(&w, 1);
    assert_null(data()->backup.job);
}

TEST(test_going_back_with_one_volume_keeps_the_way_back_of_the_others)
{
    struct volume wal; /* borrows */

    deploy("'Name':'db','TaskTemplate':{'ContainerSpec':{'Mounts':["
           "{'Type':'volume','Source':'data','Target':'/d'},"
           "{'Type':'volume','Source':'wal','Target':'/w'}]}}");
    wal = *claim_of(&w, "wal");
    wal.backup.expiring = db;
    assert_int_equal(world_apply(&w, transaction_update(world_admit(&w)->out, OBJECT_VOLUME,
                                                        volume_object(&wal))),
                     0);
    adopt_kept();
    assert_true(id_is_none(&claim_of(&w, "wal")->backup.expiring));
}

TEST(test_an_interrupted_trial_does_not_show_the_result_of_the_last)
{
    struct operation op = { 0 };

    begin_trial();
    answer(COPY_FETCH, "");
    wait_an_hour();
    set_node(&w, id_equal(&data()->backup.job->node_id, &w.nodes[1]), AVAILABILITY_DRAIN);
    pass(&w, 1);
    assert_null(data()->backup.job);
    assert_true(operation_of_trial(&op, data()) >= 0);
    assert_int_equal(op.state, OUTCOME_IN_PROGRESS);
    fields_deinit(&operation_type, &op);
}

TEST(test_a_trial_that_cannot_begin_fails_once_and_begins_when_it_can)
{
    struct backup_settings s = { .repository = unconst("/b"),
                                 .password = unconst("word"),
                                 .trial = unconst("@daily") };
    wall_ns written;

    deploy(DB(""));
    ask(BACKUP_SAVING, (struct backup_request){ .settings = &s });
    assert_int_equal(world_apply(&w, admit_service_remove(world_admit(&w), &db)), 0);
    answer(COPY_SAVE, "");
    assert_string_equal(data()->backup.trial.error, "no service mounts the volume");
    written = data()->updated_at;
    wait_an_hour();
    assert_int_equal(data()->updated_at, written);
    deploy(DB(""));
    assert_true(volume_is_tried(data()));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_WORLD(test_labels_that_cannot_work_are_refused),
        IN_WORLD(test_a_stored_wrong_label_is_a_finding_that_changes_and_blocks_nothing),
        IN_WORLD(test_each_slot_follows_the_labels_also_a_new_one_and_one_scaled_away),
        IN_WORLD(test_the_secret_of_the_stack_comes_first_and_goes_with_the_service),
        IN_WORLD(test_new_data_is_not_saved_over_earlier_backups_until_a_restore),
        IN_WORLD(test_a_repository_is_looked_at_before_each_attempt_at_a_first_backup),
        IN_WORLD(test_a_new_password_replaces_the_old_one_only_after_it_has_worked),
        IN_WORLD(test_a_service_that_returns_to_its_data_continues_its_backups),
        IN_WORLD(test_a_command_overrides_the_labels_while_it_differs),
        IN_WORLD(test_removing_a_label_ends_only_what_it_began),
        IN_WORLD(test_the_copy_of_a_lost_volume_outlasts_its_label),
        IN_WORLD(test_services_that_disagree_change_nothing),
        IN_WORLD(test_a_mirror_begins_and_ends_with_the_label_of_the_service),
        IN_WORLD(test_the_hook_of_a_label_runs_only_in_the_services_that_have_it),
        IN_WORLD(test_a_hook_that_no_service_has_any_more_runs_nowhere),
        IN_WORLD(test_the_trial_command_of_a_label_runs_in_no_other_service),
        IN_WORLD(test_the_service_that_asks_for_trials_is_tried),
        IN_WORLD(test_a_trial_begins_again_only_for_a_setting_that_it_uses),
        IN_WORLD(test_a_trial_gives_way_to_an_adoption),
        IN_WORLD(test_going_back_with_one_volume_keeps_the_way_back_of_the_others),
        IN_WORLD(test_an_interrupted_trial_does_not_show_the_result_of_the_last),
        IN_WORLD(test_a_trial_that_cannot_begin_fails_once_and_begins_when_it_can),
        IN_WORLD(test_a_pipeline_shortens_no_life_by_replacing_the_service),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
