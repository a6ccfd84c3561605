/* Backups of volumes: settings, the schedule, and the steps of a restore. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/manager/claims/needs.h"
#include "node/manager/operations/operations.h"
#include "node/manager/storage/volumes/copies.h"
#include "node/manager/storage/volumes/findings.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_dispatch.h"
#include "tests/unit/node/manager/support_volume.h"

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

static void note_command(void *ctx, const struct id *node, const struct copy_command *command)
{
    struct answer *a = ctx;

    a->report.command = *command;
    a->node = *node;
}

static void answer_with(struct world *w, const char *name, enum copy_action action,
                        const char *error, wall_ns taken_at)
{
    struct answer a = { .report = { .has_ended = true, .error = unconst(error) } };

    a.report.taken_at = taken_at;
    volume_each_command(claim_of(w, name), note_command, &a);
    assert_int_equal(a.report.command.action, action);
    assert_int_equal(control_reported(w->control, &a.node,
                                      &(struct report){ .copies = { &a.report, 1 } }, w->now),
                     0);
    (void)world_settle(w);
}

static void answer(struct world *w, enum copy_action action, const char *error)
{
    answer_with(w, "data", action, error, str_is_empty(error) ? w->now.wall : 0);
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

    world_init(w, 2);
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

static void test_a_backup_that_waits_long_for_a_move_has_failed(UNUSED void **state)
{
    struct world w;

    (void)begin(&w);
    wait_minutes(&w, 59);
    set_node(&w, 1, AVAILABILITY_DRAIN);
    wait_minutes(&w, 2);
    assert_true(volume_backups_work(claim_of(&w, "data")));
    wait_minutes(&w, 6);
    assert_finding(&w, SEVERITY_ERROR, "the volume is being moved");
    world_deinit(&w);
}

static void test_the_outline_of_an_error_quotes_nothing_that_a_node_has_written(UNUSED void **state)
{
    static const char *const cases[][2] = {
        { "node h2: directory /mnt/b: No such file or directory; create or mount it",
          "node h2: the directory of its repository is missing" },
        { "node h2: wrong password for repository s3:https://h/b/data; name the secret",
          "node h2: wrong password for its repository" },
        { "node h2: the hook exited with code 127: sh: hunter2: not found",
          "node h2: the hook has failed" },
        { "node h2: repository sftp://u@h//b/data: ssh: connect to host 192.0.2.1 port 22",
          "node h2: its repository cannot be reached" },
        { "node h2: restic tries again: hunter2", "node h2: restic tries again after an error" },
        { "node h2: restic tries again: another restic has locked the repository",
          "node h2: another restic has locked its repository" },
        { "node h2: the backup is saved, but old backups were not removed: hunter2",
          "node h2: the backup is saved, but old ones were not removed" },
        { "node h2: repository sftp://u@h//b/data: Fatal: hunter2",
          "node h2: an error that only an admin sees" },
        { "its holder: node h2 is down or stopping", "its holder: node h2 is down or stopping" },
        { "node h2 is down or stopping", "node h2 is down or stopping" },
        { NULL, "" },
    };
    char outline[BACKUP_ERROR_MAX + 1];

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_string_equal(backup_error_outline(cases[i][0], outline), cases[i][1]);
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
    answer(&w, COPY_SAVE, "no space left; make room for repository /b/data");
    assert_finding(&w, SEVERITY_ERROR, "1h0m0s old; its backups fail: node h2: no space left");
    wait_minutes(&w, 5);
    answer(&w, COPY_SAVE, "");
    assert_finding(&w, SEVERITY_NOTE, " 0s old");
    wait_minutes(&w, 60);
    wait_minutes(&w, 71);
    assert_finding(&w, SEVERITY_ERROR, "overdue");
    lose_h2(&w);
    assert_null(backup(&w)->job);
    assert_finding(&w, SEVERITY_ERROR, "h2 is down");
    world_deinit(&w);
}

static void test_the_schedule_does_not_back_up_what_replaced_abandoned_data(UNUSED void **state)
{
    struct world w;

    (void)begin(&w);
    lose_h2(&w);
    assert_int_equal(world_apply(&w, admit_volume_unbind(world_admit(&w), "data")), 0);
    pass(&w, 15);
    wait_minutes(&w, 60);
    assert_null(backup(&w)->job);
    assert_finding(&w, SEVERITY_ERROR, "abandoned");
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

static void assert_names_node_rm(int rc, const struct errmsg *why)
{
    assert_int_equal(rc, ERR_CONFLICT);
    assert_non_null(strstr(why->text, "`shoal node rm h2`"));
}

static void test_the_holder_stays_while_a_restore_is_installed(UNUSED void **state)
{
    struct errmsg why;
    struct world w;
    struct plan p;
    struct id id;

    (void)begin(&w);
    assert_int_equal(ask(&w, BACKUP_FETCHING, "data", (struct backup_request){ .replaces = true }),
                     0);
    answer(&w, COPY_FETCH, "");
    pass(&w, 15);
    lose_h2(&w);
    assert_int_equal(backup(&w)->job->step, BACKUP_INSTALLING);
    assert_names_node_rm(world_apply(&w, admit_volume_unbind(world_admit(&w), "data")),
                         &world_error);
    plan_init(&p, w.store, w.now, world_admit(&w)->ids);
    assert_names_node_rm(failover_request(&p, claim_of(&w, "data"), &id, &why), &why);
    assert_names_node_rm(
        move_request(&p, claim_of(&w, "data"), store_node(w.store, &w.nodes[0]), &id, &why), &why);
    plan_deinit(&p);
    world_deinit(&w);
}

static void test_the_schedule_does_not_back_up_what_replaced_missing_data(UNUSED void **state)
{
    struct world w;

    (void)begin(&w);
    list_volume(&w, &w.nodes[1], NULL);
    pass(&w, 2);
    list_volume(&w, &w.nodes[1], &(struct node_volume){ .name = unconst("data"), .made_at = 6 });
    wait_minutes(&w, 61);
    assert_null(backup(&w)->job);
    assert_finding(&w, SEVERITY_ERROR, "was missing");
    assert_int_equal(save(&w, NULL), 0);
    answer(&w, COPY_SAVE, "");
    wait_minutes(&w, 61);
    assert_non_null(backup(&w)->job);
    world_deinit(&w);
}

static void test_the_schedule_continues_after_the_clock_was_ahead(UNUSED void **state)
{
    const wall_ns week = 7 * INT64_C(86400) * (wall_ns)NS_PER_S;
    struct world w;

    (void)begin(&w);
    w.now.wall += week;
    wait_minutes(&w, 61);
    answer(&w, COPY_SAVE, "");
    w.now.wall -= week;
    wait_minutes(&w, 1);
    assert_null(backup(&w)->job);
    wait_minutes(&w, 61);
    assert_non_null(backup(&w)->job);
    world_deinit(&w);
}

static void complain(struct world *w, const char *words)
{
    struct answer a = { .report = { .complaint = unconst(words) } };

    volume_each_command(claim_of(w, "data"), note_command, &a);
    assert_int_equal(control_reported(w->control, &a.node,
                                      &(struct report){ .copies = { &a.report, 1 } }, w->now),
                     0);
    (void)world_settle(w);
}

static void assert_detail(const struct world *w, enum access_role role, const char *detail)
{
    struct operation op = { 0 };
    struct errmsg why;

    assert_int_equal(operations_get(w->store, w->now.wall, role, "backup:data", &op, &why), 0);
    assert_string_equal(op.details.count == 0 ? "" : op.details.items[0], detail);
    fields_deinit(&operation_type, &op);
}

static void
test_only_an_admin_sees_why_restic_tries_again_and_only_while_it_does(UNUSED void **state)
{
    struct world w;

    (void)begin(&w);
    wait_minutes(&w, 60);
    complain(&w, "Put hunter2: EOF");
    assert_detail(&w, ACCESS_ADMIN, "node h2: restic tries again: Put hunter2: EOF");
    assert_detail(&w, ACCESS_READ, "node h2: restic tries again after an error");
    complain(&w, "");
    assert_detail(&w, ACCESS_ADMIN, "");
    assert_false(backup(&w)->job->is_done);
    world_deinit(&w);
}

static void test_a_failed_retention_brings_no_early_backup(UNUSED void **state)
{
    struct world w;

    (void)begin(&w);
    wait_minutes(&w, 60);
    answer_with(&w, "data", COPY_SAVE, "it is saved, but old ones were not removed: locked",
                w.now.wall);
    wait_minutes(&w, 6);
    assert_null(backup(&w)->job);
    assert_finding(&w, SEVERITY_ERROR, "old ones were not removed");
    world_deinit(&w);
}

static void test_a_repository_is_made_only_before_its_first_good_backup(UNUSED void **state)
{
    struct world w;

    (void)begin(&w);
    assert_int_equal(save(&w, HOURLY), 0);
    assert_true(backup(&w)->job->command.must_exist);
    assert_false(id_is_none(&backup(&w)->job->command.cluster_id));
    answer(&w, COPY_SAVE, "");
    assert_int_equal(save(&w, SETTINGS("/c", .keep_last = 0)), 0);
    assert_false(backup(&w)->job->command.must_exist);
    world_deinit(&w);
}

static void test_a_failed_restore_leaves_no_claim_of_its_own(UNUSED void **state)
{
    struct backup_request r = { .settings = HOURLY };
    struct world w;

    (void)begin(&w);
    list_volume(&w, &w.nodes[0], &(struct node_volume){ .name = unconst("new"), .made_at = 5 });
    assert_int_equal(ask(&w, BACKUP_FETCHING, "new", r), ERR_CONFLICT);
    r.replaces = true;
    assert_int_equal(ask(&w, BACKUP_FETCHING, "new", r), 0);
    answer_with(&w, "new", COPY_FETCH, "wrong password", 0);
    assert_non_null(strstr(claim_of(&w, "new")->backup.last_job_error, "wrong password"));
    assert_string_equal(claim_of(&w, "new")->backup.last_restore.text,
                        claim_of(&w, "new")->backup.last_job.text);
    assert_true(volume_is_paused(claim_of(&w, "new")));
    wait_minutes(&w, 1);
    assert_null(claim_of(&w, "new"));

    assert_int_equal(ask(&w, BACKUP_FETCHING, "new", r), 0);
    wait_minutes(&w, 1);
    answer_with(&w, "new", COPY_FETCH, "", 1);
    pass(&w, 2);
    answer_with(&w, "new", COPY_INSTALL, "", 0);
    wait_minutes(&w, 1);
    assert_int_equal(claim_of(&w, "new")->state, VOLUME_BOUND);
    world_deinit(&w);
}

static void test_a_repository_is_listed_without_a_claim(UNUSED void **state)
{
    struct world w;

    (void)begin(&w);
    assert_int_equal(ask(&w, BACKUP_LISTING, "new", (struct backup_request){ .settings = HOURLY }),
                     0);
    answer_with(&w, "new", COPY_LIST, "", 0);
    wait_minutes(&w, 1);
    assert_null(claim_of(&w, "new"));
    world_deinit(&w);
}

static void test_a_restore_cancels_a_backup(UNUSED void **state)
{
    struct world w;

    (void)begin(&w);
    assert_int_equal(save(&w, NULL), 0);
    assert_int_equal(ask(&w, BACKUP_FETCHING, "data", (struct backup_request){ .replaces = true }),
                     0);
    assert_int_equal(backup(&w)->job->step, BACKUP_FETCHING);
    assert_non_null(strstr(backup(&w)->last_job_error, "cancelled"));
    assert_true(id_is_none(&backup(&w)->last_restore));
    world_deinit(&w);
}

static void test_the_secrets_of_the_settings_and_of_the_job_stay(UNUSED void **state)
{
    struct secret_spec other = { .name = unconst("other"), .data = { unconst("x"), 1 } };
    struct backup_settings s = { .repository = unconst("/c"), .password = other.name };
    struct id ids[2];
    struct world w;

    (void)begin(&w);
    ids[0] = store_find_name(w.store, OBJECT_SECRET, "word")->id;
    assert_int_equal(
        world_apply(&w, admit_data_create(world_admit(&w), OBJECT_SECRET, &other, &ids[1])), 0);
    assert_int_equal(ask(&w, BACKUP_FETCHING, "data",
                         (struct backup_request){ .settings = &s, .replaces = true }),
                     0);
    for (size_t i = 0; i < ARRAY_LEN(ids); i++)
        assert_int_equal(
            world_apply(&w, admit_data_remove(world_admit(&w), OBJECT_SECRET, &ids[i])),
            ERR_INVALID);
    world_deinit(&w);
}

static void test_an_unbound_volume_is_restored_on_its_former_holder(UNUSED void **state)
{
    struct world w;
    struct id db = begin(&w);

    assert_int_equal(update_from(&w, &db, "'TaskTemplate':{'RestartPolicy':{'Condition':'none'}}"),
                     0);
    pass(&w, 15);
    world_report(&w, world_task(&w, &db, 1), TASK_FAILED, 1);
    pass(&w, 2);
    set_node(&w, 0, AVAILABILITY_PAUSE);
    assert_int_equal(world_apply(&w, admit_volume_unbind(world_admit(&w), "data")), 0);
    assert_int_equal(ask(&w, BACKUP_FETCHING, "data", (struct backup_request){ .replaces = true }),
                     0);
    answer(&w, COPY_FETCH, "");
    pass(&w, 2);
    answer(&w, COPY_INSTALL, "");
    assert_string_equal(claim_of(&w, "data")->node_id.text, w.nodes[1].text);
    world_deinit(&w);
}

static void test_a_node_gets_no_more_jobs_than_its_assignment_holds(UNUSED void **state)
{
    char place[1025] = "/", hook[4097] = "", name[16];
    struct backup_request r = { .settings = SETTINGS(place, .hook = hook), .node = unconst("h2") };
    struct dispatcher *d;
    struct holder h2;
    struct world w;
    struct id job;
    int rc = 0, count = 0;

    memset(place + 1, 'p', sizeof(place) - 2);
    memset(hook, 'h', sizeof(hook) - 1);
    (void)begin(&w);
    for (; rc == 0 && count < 1000; count++) {
        (void)snprintf(name, sizeof(name), "v%d", count);
        rc = world_apply(&w, admit_volume_backup(world_admit(&w), BACKUP_LISTING, name, &r, &job));
    }
    assert_int_equal(dispatcher_new(&d), 0);
    holder_init(&h2, &w.nodes[1]);
    holder_hello(&h2, d);
    holders_serve(&h2, 1, d, w.store); /* fails if a row is left out */
    assert_int_equal(rc, ERR_CONFLICT);
    assert_non_null(strstr(world_error.text, "h2 has too many backups and restores in progress"));
    assert_true(count > 570); /* nearly 3 MiB */

    r.node = unconst("h1");
    assert_int_equal(ask(&w, BACKUP_LISTING, name, r), 0);
    holder_deinit(&h2);
    dispatcher_free(d);
    world_deinit(&w);
}

/* --- Trials, and restores under another name */

#define TRIED                                                                        \
    SETTINGS("/b", .schedule = unconst("@every 1h"), .trial = unconst("@every 24h"), \
             .trial_cmd = unconst("true"), .keep_last = 1)

static void begin_trial(struct world *w)
{
    (void)begin(w);
    assert_int_equal(save(w, TRIED), 0);
    assert_true(
        str_is_empty(backup(w)->job->command.settings.trial_cmd)); /* an older node would drop it */
    answer(w, COPY_SAVE, "");
    assert_true(volume_is_tried(claim_of(w, "data")));
}

static void test_a_trial_runs_beside_the_task_and_its_backup_is_spared(UNUSED void **state)
{
    struct world w;

    begin_trial(&w);
    assert_true(id_equal(&backup(&w)->job->node_id, &w.nodes[0]));
    assert_false(volume_is_paused(claim_of(&w, "data")));
    answer_with(&w, "data", COPY_FETCH, "", 77);
    wait_minutes(&w, 61);
    assert_int_equal(backup(&w)->job->command.proven, 77);
    answer(&w, COPY_SAVE, "");
    assert_null(backup(&w)->job);
    wait_minutes(&w, 1440);
    answer(&w, COPY_SAVE, ""); /* both are due */
    answer_with(&w, "data", COPY_FETCH, "damaged", 99);
    assert_string_equal(backup(&w)->trial.error, "node h1: damaged");
    assert_true(volume_backups_work(claim_of(&w, "data")));
    wait_minutes(&w, 61);
    assert_int_equal(backup(&w)->job->command.proven, 77);
    answer(&w, COPY_SAVE, "");
    assert_true(volume_is_tried(claim_of(&w, "data")));
    world_deinit(&w);
}

static void test_a_backup_that_has_failed_its_trial_is_not_called_good(UNUSED void **state)
{
    struct cluster_health health = { 0 };
    struct world w;

    begin_trial(&w);
    answer_with(&w, "data", COPY_FETCH, "damaged", 99);
    assert_int_equal(health_check_backups(w.store, w.now.wall, &health), 0);
    assert_int_equal(health.findings.count, 2);
    for (size_t i = 0; i < health.findings.count; i++)
        assert_null(strstr(health.findings.items[i].message, "good"));
    fields_deinit(&cluster_health_type, &health);
    world_deinit(&w);
}

static void test_a_trial_gives_way_to_a_user_and_stays_due(UNUSED void **state)
{
    struct world w;

    begin_trial(&w);
    assert_int_equal(save(&w, NULL), 0);
    answer(&w, COPY_SAVE, "");
    assert_true(volume_is_tried(claim_of(&w, "data")));
    assert_int_equal(ask(&w, BACKUP_FETCHING, "data", (struct backup_request){ .replaces = true }),
                     0);
    assert_true(volume_is_restored(claim_of(&w, "data")));
    assert_int_equal(backup(&w)->trial.ended_at, 0);
    world_deinit(&w);
}

static void test_a_drained_trial_is_repeated_on_the_holder_for_lack_of_others(UNUSED void **state)
{
    struct world w;

    begin_trial(&w);
    set_node(&w, 0, AVAILABILITY_DRAIN);
    wait_minutes(&w, 0);
    wait_minutes(&w, 2);
    assert_true(id_equal(&backup(&w)->job->node_id, &w.nodes[1]));
    assert_int_equal(backup(&w)->trial.ended_at, 0);
    world_deinit(&w);
}

static void test_a_trial_that_never_ends_lets_backups_pass_and_fails(UNUSED void **state)
{
    struct world w;

    begin_trial(&w);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(backup(&w)->trial.ended_at, 0);
        wait_minutes(&w, 121);
        answer(&w, COPY_SAVE, "");
        wait_minutes(&w, 2);
    }
    assert_non_null(strstr(backup(&w)->trial.error, "delayed the next backup"));
    world_deinit(&w);
}

static void test_a_restore_under_another_name_leaves_the_claim_alone(UNUSED void **state)
{
    struct world w;

    (void)begin(&w);
    assert_int_equal(
        ask(&w, BACKUP_COPYING, "data", (struct backup_request){ .as = unconst("data") }),
        ERR_CONFLICT);
    assert_int_equal(
        ask(&w, BACKUP_COPYING, "data", (struct backup_request){ .as = unconst("../x") }),
        ERR_INVALID);
    assert_int_equal(
        ask(&w, BACKUP_FETCHING, "data", (struct backup_request){ .as = unconst("old") }),
        ERR_INVALID);
    assert_int_equal(
        ask(&w, BACKUP_COPYING, "data", (struct backup_request){ .as = unconst("old") }), 0);
    assert_false(volume_is_paused(claim_of(&w, "data")));
    answer(&w, COPY_FETCH, "");
    assert_string_equal(backup(&w)->restored_as.name, "old");
    assert_int_equal(claim_of(&w, "data")->epoch, 1);
    world_deinit(&w);
}

static void
test_replaced_data_expires_only_on_request_and_while_the_holder_is_up(UNUSED void **state)
{
    for (int expires = 0; expires < 2; expires++) {
        char name[32];
        struct world w;

        (void)begin(&w);
        assert_int_equal(ask(&w, BACKUP_FETCHING, "data",
                             (struct backup_request){ .replaces = true, .expires = expires }),
                         0);
        (void)snprintf(name, sizeof(name), "data.diverged-%.8s", backup(&w)->job->id.text);
        answer(&w, COPY_FETCH, "");
        pass(&w, 3);
        answer(&w, COPY_INSTALL, "");
        assert_int_equal(volume_is_superseded(w.store, &(struct node_volume){ .name = name }),
                         expires);
        assert_false(volume_is_superseded(
            w.store, &(struct node_volume){ .name = unconst("data.diverged-zzzzzzzz") }));
        lose_h2(&w);
        assert_false(volume_is_superseded(w.store, &(struct node_volume){ .name = name }));
        world_deinit(&w);
    }
}

static void remove_h2(struct world *w)
{
    assert_int_equal(world_apply(w, admit_node_remove(world_admit(w), &w->nodes[1], ADMIT_FORCE)),
                     0);
    pass(w, 60);
}

static void test_a_machine_that_joins_again_does_not_inherit_half_a_restore(UNUSED void **state)
{
    struct world w;

    (void)begin(&w);
    assert_int_equal(ask(&w, BACKUP_FETCHING, "data", (struct backup_request){ .replaces = true }),
                     0);
    answer(&w, COPY_FETCH, "");
    pass(&w, 15);
    lose_h2(&w);
    list_volume(&w, &w.nodes[0],
                &(struct node_volume){ .name = unconst("data"), .made_at = 5, .size = 4 });
    remove_h2(&w);
    assert_int_equal(claim_of(&w, "data")->state, VOLUME_MISSING);
    assert_string_equal(claim_of(&w, "data")->node_id.text, w.nodes[1].text);
    assert_int_equal(world_apply(&w, admit_volume_unbind(world_admit(&w), "data")), 0);
    world_deinit(&w);
}

static void test_a_claim_that_was_made_for_a_restore_outlasts_its_lost_node(UNUSED void **state)
{
    struct world w;

    (void)begin(&w);
    assert_int_equal(ask(&w, BACKUP_FETCHING, "new",
                         (struct backup_request){ .settings = HOURLY, .node = unconst("h2") }),
                     0);
    answer_with(&w, "new", COPY_FETCH, "", w.now.wall);
    pass(&w, 15);
    remove_h2(&w);
    assert_non_null(claim_of(&w, "new"));
    assert_int_equal(claim_of(&w, "new")->state, VOLUME_MISSING);
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_settings_that_cannot_work_are_refused),
        cmocka_unit_test(test_a_backup_that_waits_long_for_a_move_has_failed),
        cmocka_unit_test(test_the_outline_of_an_error_quotes_nothing_that_a_node_has_written),
        cmocka_unit_test(test_backups_follow_the_schedule_and_a_failure_is_retried_sooner),
        cmocka_unit_test(test_the_schedule_does_not_back_up_what_replaced_abandoned_data),
        cmocka_unit_test(test_a_restore_stops_tasks_only_after_the_fetch_and_begins_an_epoch),
        cmocka_unit_test(test_a_lost_holder_has_to_put_its_data_aside),
        cmocka_unit_test(test_a_volume_without_a_claim_holds_its_tasks_while_it_is_fetched),
        cmocka_unit_test(test_the_holder_stays_while_a_restore_is_installed),
        cmocka_unit_test(test_the_schedule_does_not_back_up_what_replaced_missing_data),
        cmocka_unit_test(test_the_schedule_continues_after_the_clock_was_ahead),
        cmocka_unit_test(test_only_an_admin_sees_why_restic_tries_again_and_only_while_it_does),
        cmocka_unit_test(test_a_failed_retention_brings_no_early_backup),
        cmocka_unit_test(test_a_repository_is_made_only_before_its_first_good_backup),
        cmocka_unit_test(test_a_failed_restore_leaves_no_claim_of_its_own),
        cmocka_unit_test(test_a_repository_is_listed_without_a_claim),
        cmocka_unit_test(test_a_restore_cancels_a_backup),
        cmocka_unit_test(test_the_secrets_of_the_settings_and_of_the_job_stay),
        cmocka_unit_test(test_an_unbound_volume_is_restored_on_its_former_holder),
        cmocka_unit_test(test_a_node_gets_no_more_jobs_than_its_assignment_holds),
        cmocka_unit_test(test_a_trial_runs_beside_the_task_and_its_backup_is_spared),
        cmocka_unit_test(test_a_backup_that_has_failed_its_trial_is_not_called_good),
        cmocka_unit_test(test_a_trial_gives_way_to_a_user_and_stays_due),
        cmocka_unit_test(test_a_drained_trial_is_repeated_on_the_holder_for_lack_of_others),
        cmocka_unit_test(test_a_trial_that_never_ends_lets_backups_pass_and_fails),
        cmocka_unit_test(test_a_restore_under_another_name_leaves_the_claim_alone),
        cmocka_unit_test(test_replaced_data_expires_only_on_request_and_while_the_holder_is_up),
        cmocka_unit_test(test_a_machine_that_joins_again_does_not_inherit_half_a_restore),
        cmocka_unit_test(test_a_claim_that_was_made_for_a_restore_outlasts_its_lost_node),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
