/* A stack is saved at one instant, with keys that have worked, and its backups are tried. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/manager/admission/impl.h"
#include "node/manager/explain/impl.h"
#include "node/manager/images/image_sources.h"
#include "node/manager/operations/operations.h"
#include "node/manager/scope/scope.h"
#include "node/manager/stacks/backup/life.h"
#include "node/manager/stacks/stacks.h"
#include "node/manager/storage/hooks.h"
#include "node/manager/storage/requests.h"
#include "node/manager/storage/volumes/impl.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_stack_backups.h"

#define OF_STACK                                                                      \
    "'" STACK_LABEL "':'s','" LABEL_BACKUP_STACK "':'true','" LABEL_BACKUP_REPOSITORY \
    "':'/b','" LABEL_BACKUP_PASSWORD_SECRET "':'word'"

static void remove_named(const char *service)
{
    const struct id id = store_find_name(site.w.store, OBJECT_SERVICE, service)->id;

    assert_int_equal(world_apply(&site.w, admit_service_remove(world_admit(&site.w), &id)), 0);
}

static const struct backup_job *job_of(const char *volume)
{
    return claim_of(&site.w, volume)->backup.job;
}

static void assert_operation(const char *id, enum outcome_state state)
{
    struct operation op = { 0 };

    assert_int_equal(
        operations_get(site.w.store, site.w.now.wall, ACCESS_READ, id, &op, &world_error), 0);
    if (op.state != state || strstr(op.message, "private") != NULL)
        fail_msg("%s: %s", id, op.message);
    fields_deinit(&operation_type, &op);
}

/* NULL: there is none. */
static void assert_finding(const char *code)
{
    struct cluster_health health = { 0 };

    assert_int_equal(health_check_stack_backups(site.w.store, site.w.now.wall, &health), 0);
    assert_int_equal(health.findings.count, code != NULL);
    if (code != NULL) {
        assert_string_equal(enum_text(&finding_kind_names, (int)health.findings.items[0].kind),
                            code);
        assert_null(strstr(health.findings.items[0].message, "private"));
    }
    fields_deinit(&cluster_health_type, &health);
}

static void back_up(void)
{
    assert_int_equal(site_ask(STACK_WORK_BACKUP), 0);
    site_run(10);
}

static void wait_minutes(int64_t minutes)
{
    world_advance(&site.w, minutes * 60 * SECOND);
    site_run(10);
}

static int cancel(const char *id)
{
    return world_apply(
        &site.w, admit_operation_cancel(world_admit(&site.w), id, &(enum outcome_state){ 0 }));
}

/* --- Saving */

TEST(test_the_schedule_makes_one_backup_each_time)
{
    wait_minutes((site_backups()->next_at - site.w.now.wall) / (60 * SECOND) - 1);
    assert_int_equal(site.recorded, 1);
    wait_minutes(2);
    wait_minutes(60);
    assert_int_equal(site.recorded, 2);
    assert_finding(NULL);
}

TEST(test_no_node_passes_a_barrier_before_all_have_reached_it)
{
    site.stops_before[1] = BARRIER_READY;
    back_up();
    assert_int_equal(job_of("s_a")->command.part.passed, BARRIER_NONE);
    site.stops_before[1] = BARRIER_FROZEN;
    site_run(5);
    assert_int_equal(job_of("s_a")->command.part.passed, BARRIER_READY);
    assert_operation("stack-backup:s:2", OUTCOME_IN_PROGRESS);
    change_leader(&site.w);
    site.stops_before[1] = BARRIER_NONE;
    site_run(5);
    assert_operation("stack-backup:s:2", OUTCOME_DONE);
}

TEST(test_a_volume_that_fails_ends_the_whole_backup_which_is_repeated_later)
{
    const wall_ns good_at = site_backups()->good_at;

    site.node_error[1] = "the hook has printed something private";
    back_up();
    assert_null(job_of("s_a"));
    assert_int_equal(site_backups()->good_at, good_at);
    assert_operation("stack-backup:s", OUTCOME_FAILED);
    assert_finding("stack_backup");
    site.node_error[1] = NULL;
    wait_minutes(5);
    assert_int_equal(site.recorded, 2);
    assert_finding(NULL);
}

TEST(test_a_backup_that_a_growth_has_interrupted_begins_again_under_its_number)
{
    struct admit *a;
    struct volume *v;
    struct plan p;

    site.stops_before[1] = BARRIER_READY;
    back_up();
    admit_plan_begin(a = world_admit(&site.w), &p);
    v = plan_edit_volume(&p, &claim_of(&site.w, "s_b")->id);
    v->backup.last_job = v->backup.job->id;
    assert_int_equal(str_set(&v->backup.last_job_error, BACKUP_MET_GROWTH), 0);
    backup_drop_job(v);
    assert_int_equal(world_apply(&site.w, admit_plan_end(a, &p, 0)), 0);
    site.stops_before[1] = BARRIER_NONE;
    site_run(10);
    assert_operation("stack-backup:s:2", OUTCOME_DONE);
}

TEST(test_a_backup_that_fails_beside_a_deploy_is_repeated_once_right_after_it)
{
    uint64_t number;

    site.stops_before[1] = BARRIER_FROZEN + 1;
    back_up();
    assert_int_equal(site_backups()->saving.phase, SAVING_UPLOADING);
    number = site_backups()->number;
    site_deploy("version", "2");
    site.node_error[1] = "it is not mounted";
    site.stops_before[1] = BARRIER_NONE;
    site_run(60);
    assert_int_equal(site_backups()->number, number + 1);
}

TEST(test_a_backup_that_fails_while_a_deploy_protects_is_repeated_once_after_that)
{
    uint64_t number;

    site.is_leader_idle = true; /* so the deploy waits for the test of the new password */
    site_deploy(LABEL_BACKUP_PASSWORD_SECRET, "other");
    site_run(20);
    site.node_error[1] = "it is not mounted";
    back_up();
    assert_int_equal(stack_last(site_stack())->protection, STACK_PROTECTING);
    assert_operation("stack-backup:s", OUTCOME_FAILED);
    assert_true(site_backups()->next_at <= site.w.now.wall);
    number = site_backups()->number;
    site_run(10);
    assert_int_equal(site_backups()->number, number);
    site.is_leader_idle = false;
    site_run(60);
    assert_int_equal(site_backups()->number, number + 1);
}

TEST(test_a_backup_that_the_catalog_lacks_does_not_count)
{
    const size_t contents = store_count(site.w.store, OBJECT_STACK_CONTENT);
    const wall_ns good_at = site_backups()->good_at;

    site.leader_error[CATALOG_SAVE] = "node h1: private";
    back_up();
    assert_int_equal(site_backups()->good_at, good_at);
    assert_finding("stack_backup");
    assert_int_equal(store_count(site.w.store, OBJECT_STACK_CONTENT), contents);
}

TEST(test_a_deploy_before_the_freeze_restarts_the_backup_and_one_after_it_is_left_out)
{
    struct stack_manifest m;
    struct id first;

    site.is_leader_idle = true;
    site.stops_before[1] = BARRIER_READY;
    back_up();
    first = site_backups()->saving.id;
    site_deploy("version", "2");
    site.stops_before[1] = BARRIER_NONE;
    site_run(20);
    assert_false(id_equal(&first, &site_backups()->saving.id));
    site_deploy("version", "3");
    site_run(20);
    assert_int_equal(manifest_capture(site.w.store, site_stack(), &m, &world_error), 0);
    assert_string_equal(str_map_get(&m.services.items[0].spec->labels, "version"), "2");
    fields_deinit(&stack_manifest_type, &m);
}

static void hear_from_registry(void)
{
    struct node n = *store_node(site.w.store, &site.w.nodes[0]); /* borrows */
    uint64_t key = image_registry_key("web:1");

    n.description.images.in_registry = (struct u64_list){ &key, 1 };
    assert_int_equal(world_apply(&site.w, transaction_update(world_admit(&site.w)->out, OBJECT_NODE,
                                                             node_object(&n))),
                     0);
}

TEST(test_an_image_is_saved_though_its_registry_has_answered)
{
    struct stack_manifest m;

    hear_from_registry();
    back_up();
    assert_true(image_is_in_registry(site.w.store, "web:1"));
    assert_int_equal(stack_manifest_read(buf_slice(&site.manifest), &m, &world_error), 0);
    assert_int_equal(m.images.count, 1);
    fields_deinit(&stack_manifest_type, &m);
}

static int may_lack(const struct node *leader)
{
    struct stack_manifest m;
    int rc;

    assert_int_equal(stack_manifest_read(buf_slice(&site.manifest), &m, &world_error), 0);
    rc = manifest_may_lack(site.w.store, &m, leader, "web:1");
    fields_deinit(&stack_manifest_type, &m);
    return rc;
}

TEST(test_a_backup_may_lack_only_a_registry_image_that_no_node_like_the_leader_runs)
{
    const struct node foreign = { .description.platform.architecture = unconst("riscv64") };

    assert_int_equal(may_lack(&foreign), 0);
    hear_from_registry();
    assert_int_equal(may_lack(&foreign), 1);
    for (size_t i = 0; i < 2; i++) {
        const struct id id =
            store_find_name(site.w.store, OBJECT_SERVICE, i == 0 ? "s_a" : "s_b")->id;

        assert_int_equal(may_lack(store_node(site.w.store, &site.w.nodes[0])), 0);
        assert_int_equal(update_from(&site.w, &id, "'Mode':{'Replicated':{'Replicas':0}}"), 0);
        site_run(10);
    }
    assert_int_equal(may_lack(store_node(site.w.store, &site.w.nodes[0])), 1);
}

TEST(test_a_backup_succeeds_and_names_the_image_that_it_has_left_out)
{
    struct catalog_result result = {
        .work = CATALOG_SAVE, .error = "", .snapshot = A_SNAPSHOT, .left_out = "the image tool:1"
    };
    struct operation op = { 0 };

    site.is_leader_idle = true;
    back_up();
    result.id = site_backups()->saving.id;
    assert_int_equal(
        world_apply(&site.w, admit_catalog_result(world_admit(&site.w), site_stack(), &result)), 0);
    assert_int_equal(operations_get(site.w.store, site.w.now.wall, ACCESS_READ, "stack-backup:s",
                                    &op, &world_error),
                     0);
    assert_int_equal(op.state, OUTCOME_DONE);
    assert_non_null(strstr(op.message, result.left_out));
    assert_finding(NULL);
    fields_deinit(&operation_type, &op);
}

TEST(test_a_lost_holder_fails_the_backup)
{
    control_heard(site.w.control, &site.w.nodes[1], CONTROL_UNREACHABLE, site.w.now);
    site_run(60);
    back_up();
    assert_operation("stack-backup:s:2", OUTCOME_IN_PROGRESS);
    wait_minutes(5);
    assert_operation("stack-backup:s:2", OUTCOME_FAILED);
    assert_int_equal(site.recorded, 1);
}

TEST(test_only_the_running_backup_can_be_cancelled)
{
    assert_int_equal(cancel("stack-backup:s"), ERR_CONFLICT);
    site.stops_before[1] = BARRIER_READY;
    back_up();
    assert_int_equal(cancel("stack-backup:s:1"), ERR_CONFLICT);
    assert_int_equal(cancel("stack-backup:s:2"), 0);
    site_run(3);
    assert_null(job_of("s_a"));
    assert_operation("stack-backup:s:2", OUTCOME_FAILED);
}

static void disturb(struct prng *p)
{
    const uint64_t what = prng_below(p, 16), n = prng_below(p, 2);

    if (what == 0)
        change_leader(&site.w);
    else if (what == 1 && !stack_is_busy(site_stack()))
        site_deploy(LABEL_BACKUP_KEEP_LAST, n == 0 ? "1" : "2");
    else if (what == 2)
        site.node_error[n] = prng_chance(p, 0.3) ? "no space left" : NULL;
    else if (what == 3)
        (void)cancel("stack-backup:s");
    else if (what < 7)
        site.stops_before[n] =
            prng_chance(p, 0.5) ? BARRIER_NONE : (enum barrier)prng_range(p, 1, 2);
    else if (what < 10)
        assert_int_equal(site_ask(STACK_WORK_BACKUP), 0);
}

TEST(test_a_backup_is_recorded_only_with_all_its_parts_whatever_happens)
{
    for (uint64_t seed = 0; seed < 20; seed++) {
        struct prng p;

        prng_init(&p, seed);
        for (int i = 0; i < 100; i++) {
            const struct stack_saving *s = &site_backups()->saving;

            for (size_t k = 0; s->phase == SAVING_RECORDING && k < 2; k++) {
                const struct volume_backup *b =
                    &claim_of(&site.w, s->volumes.items[k].name)->backup;

                assert_true(id_equal(&b->last_job, &s->volumes.items[k].job));
                assert_true(b->good_at >= s->taken_at);
            }
            disturb(&p);
            site_run(1);
        }
        site.node_error[0] = site.node_error[1] = NULL;
        site.stops_before[0] = site.stops_before[1] = BARRIER_NONE;
        site_run(30);
        back_up();
        assert_operation("stack-backup:s", OUTCOME_DONE);
    }
}

/* --- Settings */

TEST(test_a_new_password_counts_only_after_it_has_opened_the_repository)
{
    struct stack_manifest m;

    site.leader_error[CATALOG_TEST_KEYS] = "node h1: wrong password for private";
    site_deploy(LABEL_BACKUP_PASSWORD_SECRET, "other");
    site_run(20);
    assert_operation("deploy:s", OUTCOME_FAILED);
    assert_finding("stack_backup_keys");
    assert_int_equal(site_remove_secret("word"), ERR_INVALID);
    back_up();
    assert_int_equal(site.recorded, 2);
    assert_int_equal(stack_manifest_read(buf_slice(&site.manifest), &m, &world_error), 0);
    assert_string_equal(m.secrets.items[0].name, "word");
    fields_deinit(&stack_manifest_type, &m);
    site.leader_error[CATALOG_TEST_KEYS] = NULL;
    site_deploy("version", "2");
    site_run(20);
    assert_operation("deploy:s", OUTCOME_DONE);
    assert_string_equal(claim_of(&site.w, "s_b")->backup.settings->password, "other");
    assert_int_equal(site_remove_secret("word"), 0);
}

TEST(test_a_new_repository_gets_a_backup_at_once_and_a_new_schedule_does_not)
{
    site_deploy(LABEL_BACKUP_SCHEDULE, "0 0 29 2 *");
    wait_minutes(0);
    wait_minutes(1500);
    assert_int_equal(site.recorded, 1);
    site_deploy(LABEL_BACKUP_REPOSITORY, "/c");
    site_run(30);
    assert_int_equal(site.recorded, 2);
}

static int severity_of_finding(void)
{
    struct cluster_health health = { 0 };
    int severity;

    assert_int_equal(health_check_stack_backups(site.w.store, site.w.now.wall, &health), 0);
    assert_int_equal(health.findings.count, 1);
    assert_non_null(strstr(health.findings.items[0].message, "no longer backed up"));
    severity = (int)health.findings.items[0].severity;
    fields_deinit(&cluster_health_type, &health);
    return severity;
}

TEST(test_doctor_keeps_saying_that_backups_have_ended_until_the_services_are_gone)
{
    site_deploy(NULL, NULL);
    site_run(20);
    assert_int_equal(severity_of_finding(), SEVERITY_WARNING);
    wait_minutes(24 * INT64_C(60));
    assert_int_equal(severity_of_finding(), SEVERITY_NOTE);
    remove_named("s_a");
    remove_named("s_b");
    assert_finding(NULL);
}

static const struct service *service_of(const char *name)
{
    return object_service(store_find_name(site.w.store, OBJECT_SERVICE, name));
}

TEST(test_a_new_setting_is_no_change_of_a_service_and_reaches_all_their_specs)
{
    const uint64_t version = service_of("s_a")->spec_version;

    assert_int_equal(
        create_from(&site.w, "'Name':'s_left','Labels':{" OF_STACK "}", &(struct id){ "" }), 0);
    site_deploy(LABEL_BACKUP_KEEP_LAST, "6");
    site_run(20);
    assert_operation("deploy:s", OUTCOME_DONE);
    assert_int_equal(site_backups()->settings->keep_last, 6);
    assert_int_equal(service_of("s_a")->spec_version, version);
    assert_int_equal(site_stack()->deploy.steps.items[0].state, STEP_SKIPPED);
    assert_int_equal(
        label_number(&service_of("s_a")->previous_spec->labels, LABEL_BACKUP_KEEP_LAST), 6);
    assert_int_equal(label_number(&service_of("s_left")->spec.labels, LABEL_BACKUP_KEEP_LAST), 6);
}

TEST(test_doctor_keeps_saying_that_a_removed_stack_is_not_backed_up_also_after_its_return)
{
    struct service_spec spec;
    struct stack_service asked = { .name = unconst("s_a"), .spec = &spec };
    const struct stack_request r = { .services = { &asked, 1 } };
    struct str_list warnings = { 0 };

    assert_int_equal(fields_copy(&service_spec_type, &service_of("s_a")->spec, &spec), 0);
    assert_int_equal(world_apply(&site.w, admit_stack_remove(world_admit(&site.w), "s")), 0);
    remove_named("s_a");
    remove_named("s_b");
    wait_minutes(20);
    assert_int_equal(severity_of_finding(), SEVERITY_NOTE);
    assert_int_equal(stack_backup_warn_of_end(site.w.store, "s", &r.services, &warnings), 0);
    assert_int_equal(warnings.count, 0);
    str_map_clear(&spec.labels);
    assert_int_equal(str_map_set(&spec.labels, STACK_LABEL, "s"), 0);
    assert_int_equal(stack_backup_warn_of_end(site.w.store, "s", &r.services, &warnings), 0);
    assert_int_equal(warnings.count, 1);
    assert_int_equal(
        world_apply(&site.w, admit_stack_deploy(world_admit(&site.w), "s", &r, &(uint64_t){ 0 })),
        0);
    site_run(20);
    assert_int_equal(severity_of_finding(), SEVERITY_WARNING);
    str_list_clear(&warnings);
    fields_deinit(&service_spec_type, &spec);
}

TEST(test_backups_end_with_their_labels)
{
    assert_int_equal(create_from(&site.w,
                                 "'Name':'s_unpruned','Labels':{'" STACK_LABEL
                                 "':'s','" LABEL_BACKUP_STACK "':'true','" LABEL_BACKUP_REPOSITORY
                                 "':'/b','" LABEL_BACKUP_PASSWORD_SECRET "':'other'}",
                                 &(struct id){ "" }),
                     0);
    site.stops_before[1] = BARRIER_READY;
    back_up();
    site_deploy(NULL, NULL);
    site_run(20);
    assert_null(job_of("s_a"));
    assert_null(claim_of(&site.w, "s_a")->backup.settings);
    assert_int_equal(site_ask(STACK_WORK_BACKUP), ERR_CONFLICT);
    assert_int_equal(site_remove_secret("word"), 0);
}

static int update_as_pipeline(const char *key, const char *value)
{
    char *any[] = { unconst("*") }, *stacks[] = { unconst("s") }, *places[] = { unconst("/own") };
    const struct grant g = { .name = unconst("ci"),
                             .role = ACCESS_DEPLOY,
                             .scope = { .stacks = { stacks, 1 },
                                        .images = { any, 1 },
                                        .volumes = { any, 1 },
                                        .secrets = { any, 1 },
                                        .backup_repositories = { places, 1 } } };
    const struct service *s = object_service(store_find_name(site.w.store, OBJECT_SERVICE, "s_b"));
    struct admit *a = world_admit(&site.w);
    struct service_spec spec;
    int rc;

    assert_int_equal(fields_copy(&service_spec_type, &s->spec, &spec), 0);
    str_map_remove(&spec.labels, "version");
    assert_int_equal(str_map_set(&spec.labels, key, value), 0);
    assert_int_equal(admit_service_update(a, &s->id, s->version.index, &spec), 0);
    rc = scope_check_changes(site.w.store, &g, a->out, &world_error);
    fields_deinit(&service_spec_type, &spec);
    return world_apply(&site.w, rc);
}

TEST(test_a_pipeline_cannot_choose_the_repository_or_the_password)
{
    assert_int_equal(update_as_pipeline(LABEL_BACKUP_SCHEDULE, "@hourly"), 0);
    assert_int_equal(update_as_pipeline(LABEL_BACKUP_REPOSITORY, "/own"), ERR_FORBIDDEN);
    assert_int_equal(update_as_pipeline(LABEL_BACKUP_PASSWORD_SECRET, "other"), ERR_FORBIDDEN);
}

TEST(test_a_pipeline_can_only_lengthen_the_life_of_backups)
{
    static const struct {
        const char *keep_last, *key, *asked, *stored;
    } rows[] = {
        { "0", LABEL_BACKUP_KEEP_LAST, "100", "" },
        { "0", LABEL_BACKUP_SCHEDULE, "@hourly", "@hourly" },
        { "3", LABEL_BACKUP_KEEP_LAST, "2", "3" },
        { "3", LABEL_BACKUP_KEEP_LAST, "4", "4" },
        { "3", LABEL_BACKUP_KEEP_LAST, "", "" },
        { "3", LABEL_BACKUP_KEEP_DAILY, "1", "1" },
        { "3", LABEL_BACKUP_SCHEDULE, "@hourly", "@every 24h" },
        { "3", LABEL_BACKUP_STACK, "", "true" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct service_spec spec;
        struct stack_service asked = { .spec = &spec };
        struct str_list warnings = { 0 };

        site_deploy(LABEL_BACKUP_KEEP_LAST, rows[i].keep_last);
        site_run(20);
        assert_int_equal(
            fields_copy(&service_spec_type,
                        &object_service(store_find_name(site.w.store, OBJECT_SERVICE, "s_a"))->spec,
                        &spec),
            0);
        str_map_remove(&spec.labels, rows[i].key);
        assert_true(rows[i].asked[0] == '\0' ||
                    str_map_set(&spec.labels, rows[i].key, rows[i].asked) == 0);
        assert_int_equal(
            backup_life_keep(site.w.store, &(struct stack_service_list){ &asked, 1 }, &warnings),
            0);
        assert_string_equal(str_or_empty(str_map_get(&spec.labels, rows[i].key)), rows[i].stored);
        assert_int_equal(warnings.count, strcmp(rows[i].asked, rows[i].stored) != 0);
        str_list_clear(&warnings);
        fields_deinit(&service_spec_type, &spec);
    }
}

TEST(test_the_labels_of_a_service_that_was_left_out_shorten_no_life)
{
    struct stack_service unchanged = { 0 };
    struct str_list warnings = { 0 };

    assert_int_equal(create_from(&site.w,
                                 "'Name':'s_old','Labels':{" OF_STACK ",'" LABEL_BACKUP_KEEP_LAST
                                 "':'1'}",
                                 &(struct id){ "" }),
                     0);
    remove_named("s_a");
    remove_named("s_b");
    site_run(20);
    assert_int_equal(site_backups()->settings->keep_last, 0);
    assert_int_equal(str_set(&unchanged.name, "s_old"), 0);
    assert_int_equal(
        backup_life_keep(site.w.store, &(struct stack_service_list){ &unchanged, 1 }, &warnings),
        0);
    assert_null(str_map_get(&unchanged.spec->labels, LABEL_BACKUP_KEEP_LAST));
    str_list_clear(&warnings);
    fields_deinit(&stack_service_type, &unchanged);
}

/* --- Trials */

TEST(test_a_trial_passes_once_its_copy_runs_and_then_removes_only_that_copy)
{
    assert_int_equal(site_ask(STACK_WORK_TRIAL), 0);
    site.stops_before[1] = BARRIER_READY;
    site_run(20);
    assert_operation("stack-trial:s:1", OUTCOME_IN_PROGRESS);
    site.stops_before[1] = BARRIER_NONE;
    site_run(40);
    assert_operation("stack-trial:s:1", OUTCOME_DONE);
    assert_string_equal(site_backups()->trial.proven, A_SNAPSHOT);
    assert_int_equal(store_count(site.w.store, OBJECT_SERVICE), 2);
    assert_int_equal(store_count(site.w.store, OBJECT_SECRET), 2);
    assert_int_equal(claim_of(&site.w, "s_a")->state, VOLUME_BOUND);
}

static void prove_backup(void)
{
    site_deploy(LABEL_BACKUP_TRIAL_CMD, "check");
    site_run(20);
    assert_int_equal(site_ask(STACK_WORK_TRIAL), 0);
    site_run(60);
    assert_string_equal(site_backups()->trial.proven, A_SNAPSHOT);
}

TEST(test_a_pipeline_keeps_the_backups_and_their_trial_command_under_any_name)
{
    static const char *const names[] = { "s_a", "s_renamed" };

    prove_backup();
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        struct service_spec spec;
        struct stack_service asked = { .name = unconst(names[i]), .spec = &spec };
        struct str_list warnings = { 0 };

        assert_int_equal(
            fields_copy(&service_spec_type,
                        &object_service(store_find_name(site.w.store, OBJECT_SERVICE, "s_a"))->spec,
                        &spec),
            0);
        str_map_clear(&spec.labels);
        assert_int_equal(str_set(&spec.name, names[i]), 0);
        assert_int_equal(str_map_set(&spec.labels, STACK_LABEL, "s"), 0);
        assert_int_equal(
            backup_life_keep(site.w.store, &(struct stack_service_list){ &asked, 1 }, &warnings),
            0);
        assert_non_null(str_map_get(&spec.labels, LABEL_BACKUP_STACK));
        assert_string_equal(str_or_empty(str_map_get(&spec.labels, LABEL_BACKUP_TRIAL_CMD)),
                            "check");
        assert_int_equal(warnings.count, 1);
        str_list_clear(&warnings);
        fields_deinit(&service_spec_type, &spec);
    }
}

TEST(test_a_backup_stays_proven_when_the_services_are_removed)
{
    prove_backup();
    assert_int_equal(world_apply(&site.w, admit_stack_retire(world_admit(&site.w), "s")), 0);
    remove_named("s_a");
    remove_named("s_b");
    site_run(20);
    assert_null(site_backups()->settings);
    assert_string_equal(site_backups()->trial.proven, A_SNAPSHOT);
}

TEST(test_a_failed_trial_proves_nothing_and_is_repeated_with_the_next_backup)
{
    site.node_error[1] = "private";
    site_deploy(LABEL_BACKUP_TRIAL_SCHEDULE, "0 0 29 2 *");
    site_run(40);
    assert_operation("stack-trial:s:1", OUTCOME_FAILED);
    assert_finding("stack_trial");
    assert_string_equal(site_backups()->trial.proven, "");
    site.node_error[1] = NULL;
    back_up();
    site_run(40);
    assert_operation("stack-trial:s:2", OUTCOME_DONE);
}

/* --- What is left out */

TEST(test_each_mount_whose_data_is_not_saved_is_named)
{
    static const struct {
        const char *mount;
        size_t omissions;
    } rows[] = {
        { "'Type':'bind','Source':'/run/media/disk'", 1 },
        { "'Type':'bind','Source':'/system.conf','ReadOnly':true", 1 },
        { "'Type':'bind','Source':'/etc/localtime','ReadOnly':true", 0 },
        { "'Type':'bind','Source':'/var/run/docker.sock'", 0 },
        { "'Type':'tmpfs'", 0 },
        { "'Type':'volume'", 0 },
        { "'Type':'volume','VolumeOptions':{'Labels':{'" LABEL_VOLUME_CACHE "':'true'}}", 1 },
        { "'Type':'volume','Source':'media','ReadOnly':true", 0 },
        { "'Type':'volume','Source':'s_a','ReadOnly':true", 0 },
        { "'Type':'volume','Source':'new'", 0 },
    };
    const struct id b = store_find_name(site.w.store, OBJECT_SERVICE, "s_b")->id;

    list_volume(&site.w, &site.w.nodes[1], &(struct node_volume){ .name = unconst("media") });
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct str_list named = { 0 };
        char json[256];

        (void)snprintf(json, sizeof(json),
                       "'TaskTemplate':{'ContainerSpec':{'Mounts':[{'Target':'/d',%s}]}}",
                       rows[i].mount);
        assert_int_equal(update_from(&site.w, &b, json), 0);
        assert_int_equal(
            stack_backup_omissions(site.w.store, &store_service(site.w.store, &b)->spec, &named),
            0);
        if (named.count != rows[i].omissions)
            fail_msg("%s", rows[i].mount);
        str_list_clear(&named);
    }
}

TEST(test_a_volume_is_named_whatever_keeps_it_out_of_the_backup)
{
    static const struct {
        const char *mode, *mount;
    } rows[] = {
        { "'Global':{}", "'Source':'share'" },
        { "'Global':{}",
          "'Source':'c','VolumeOptions':{'Labels':{'" LABEL_VOLUME_CACHE "':'true'}}" },
        { "'Replicated':{}", "'Source':'share','ReadOnly':true" },
        { "'Replicated':{}",
          "'Source':'c','VolumeOptions':{'Labels':{'" LABEL_VOLUME_CACHE "':'true'}}" },
    };

    list_volume(&site.w, &site.w.nodes[1],
                &(struct node_volume){ .name = unconst("share"), .has_options = true });
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct str_list named = { 0 };
        char json[512];
        struct id id;

        (void)snprintf(json, sizeof(json),
                       "'Name':'s_c%zu','Labels':{" OF_STACK "},'Mode':{%s},'TaskTemplate':{"
                       "'ContainerSpec':{'Mounts':[{'Type':'volume','Target':'/d',%s}]}}",
                       i, rows[i].mode, rows[i].mount);
        assert_int_equal(create_from(&site.w, json, &id), 0);
        assert_int_equal(
            stack_backup_omissions(site.w.store, &store_service(site.w.store, &id)->spec, &named),
            0);
        if (named.count != 1)
            fail_msg("%s", json);
        str_list_clear(&named);
    }
}

TEST(test_the_volumes_that_a_sidecars_image_declares_are_named)
{
    const struct id b = store_find_name(site.w.store, OBJECT_SERVICE, "s_b")->id;
    const struct task *t = world_task(&site.w, &b, 1);
    struct reported row = { .task_id = t->id, .status = t->status }; /* borrows */
    struct str_list named = { 0 };

    row.status.container = &(struct container_status){ .sidecar_has_volumes = true };
    assert_int_equal(control_reported(site.w.control, &t->node_id,
                                      &(struct report){ .sequence = 1, .tasks = { &row, 1 } },
                                      site.w.now),
                     0);
    (void)world_settle(&site.w);
    assert_int_equal(
        stack_backup_omissions(site.w.store, &store_service(site.w.store, &b)->spec, &named), 0);
    assert_int_equal(named.count, 1);
    assert_non_null(strstr(named.items[0], "sidecar"));
    str_list_clear(&named);
}

#define CASE(test) cmocka_unit_test_setup_teardown(test, site_set_up, site_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(test_the_schedule_makes_one_backup_each_time),
        CASE(test_no_node_passes_a_barrier_before_all_have_reached_it),
        CASE(test_a_volume_that_fails_ends_the_whole_backup_which_is_repeated_later),
        CASE(test_a_backup_that_a_growth_has_interrupted_begins_again_under_its_number),
        CASE(test_a_backup_that_fails_beside_a_deploy_is_repeated_once_right_after_it),
        CASE(test_a_backup_that_fails_while_a_deploy_protects_is_repeated_once_after_that),
        CASE(test_a_backup_that_the_catalog_lacks_does_not_count),
        CASE(test_a_deploy_before_the_freeze_restarts_the_backup_and_one_after_it_is_left_out),
        CASE(test_an_image_is_saved_though_its_registry_has_answered),
        CASE(test_a_backup_may_lack_only_a_registry_image_that_no_node_like_the_leader_runs),
        CASE(test_a_backup_succeeds_and_names_the_image_that_it_has_left_out),
        CASE(test_a_lost_holder_fails_the_backup),
        CASE(test_only_the_running_backup_can_be_cancelled),
        CASE(test_a_backup_is_recorded_only_with_all_its_parts_whatever_happens),
        CASE(test_a_new_password_counts_only_after_it_has_opened_the_repository),
        CASE(test_a_new_repository_gets_a_backup_at_once_and_a_new_schedule_does_not),
        CASE(test_doctor_keeps_saying_that_backups_have_ended_until_the_services_are_gone),
        CASE(test_a_new_setting_is_no_change_of_a_service_and_reaches_all_their_specs),
        CASE(test_doctor_keeps_saying_that_a_removed_stack_is_not_backed_up_also_after_its_return),
        CASE(test_backups_end_with_their_labels),
        CASE(test_a_pipeline_cannot_choose_the_repository_or_the_password),
        CASE(test_a_pipeline_can_only_lengthen_the_life_of_backups),
        CASE(test_the_labels_of_a_service_that_was_left_out_shorten_no_life),
        CASE(test_a_trial_passes_once_its_copy_runs_and_then_removes_only_that_copy),
        CASE(test_a_pipeline_keeps_the_backups_and_their_trial_command_under_any_name),
        CASE(test_a_backup_stays_proven_when_the_services_are_removed),
        CASE(test_a_failed_trial_proves_nothing_and_is_repeated_with_the_next_backup),
        CASE(test_each_mount_whose_data_is_not_saved_is_named),
        CASE(test_the_volumes_that_a_sidecars_image_declares_are_named),
        CASE(test_a_volume_is_named_whatever_keeps_it_out_of_the_backup),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
