/* A restore fills the volumes first and opens the ports last. It can be repeated, and replaces nothing unasked. */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/manager/stacks/stacks.h"
#include "node/shared/object/volume_mirror.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_dispatch.h"
#include "tests/unit/node/manager/support_stack_backups.h"

static int restore(const char *as)
{
    return site_restore((struct catalog_request){ .as = unconst(as) });
}

static void assert_ends(const char *stack, enum outcome_state state)
{
    const struct stack_revision *last;

    site_run(30);
    last = stack_last(stack_named(site.w.store, stack));
    if (last->state != state)
        fail_msg("state %d: %s", last->state, last->reason);
}

static const struct service_spec *spec_of(const char *name)
{
    return &object_service(store_find_name(site.w.store, OBJECT_SERVICE, name))->spec;
}

static size_t open_ports(struct holder *h)
{
    size_t count = 0;

    holders_serve(h, 1, site.w.dispatcher, site.w.store);
    for (const struct omap_node *n = omap_first(&h->rows.by_key); n != NULL; n = omap_next(n)) {
        const struct assigned *row = omap_value(n);

        count += row->service == NULL ? 0 : row->service->ports.count;
    }
    return count;
}

TEST(test_volumes_come_first_and_ports_last)
{
    struct holder h;

    site_replace_cluster(2);
    assert_int_equal(dispatcher_new(&site.w.dispatcher), 0);
    holder_init(&h, &site.w.nodes[0]);
    holder_hello(&h, site.w.dispatcher);
    site.stops_before[1] = BARRIER_READY;
    assert_int_equal(restore(NULL), 0);
    assert_ends("s", OUTCOME_IN_PROGRESS);
    assert_int_equal(store_count(site.w.store, OBJECT_SERVICE), 0);
    change_leader(&site.w);
    site.stops_before[1] = BARRIER_NONE;
    for (int i = 0; i < 60 && stack_is_deploying(site_stack()); i++) {
        assert_int_equal(open_ports(&h), 0);
        site_run(1);
    }
    assert_int_equal(open_ports(&h), 1);
    assert_ends("s", OUTCOME_DONE);
    assert_true(id_equal(&claim_of(&site.w, "s_b")->node_id, &site.w.nodes[1]));
    assert_int_equal(store_count(site.w.store, OBJECT_SECRET), 1);
    holder_deinit(&h);
    dispatcher_free(site.w.dispatcher);
}

TEST(test_only_a_constraint_that_no_node_meets_is_dropped)
{
    site_replace_cluster(1);
    assert_int_equal(restore(NULL), 0);
    assert_int_equal(site.answer.warnings.count, 1);
    assert_ends("s", OUTCOME_DONE);
    assert_int_equal(spec_of("s_a")->task.placement->constraints.count, 1);
    assert_int_equal(spec_of("s_b")->task.placement->constraints.count, 0);
}

TEST(test_a_repeated_request_follows_the_first_for_an_hour)
{
    site_replace_cluster(2);
    assert_int_equal(restore(NULL), 0);
    assert_int_equal(restore(NULL), 0);
    assert_ends("s", OUTCOME_DONE);
    assert_int_equal(restore(NULL), 0);
    assert_int_equal(site.answer.revision, 1);
    assert_int_equal(site.fetched, 2);
    world_advance(&site.w, 3600 * SECOND);
    assert_int_equal(restore(NULL), ERR_CONFLICT);
}

TEST(test_after_a_failure_only_the_missing_volume_is_fetched)
{
    site_replace_cluster(2);
    site.stops_before[1] = BARRIER_READY;
    assert_int_equal(restore(NULL), 0);
    site_run(10);
    site.stops_before[1] = BARRIER_NONE;
    site.node_error[1] = "no space left";
    assert_ends("s", OUTCOME_FAILED);
    site.node_error[1] = NULL;
    assert_int_equal(restore(NULL), 0);
    assert_ends("s", OUTCOME_DONE);
    assert_int_equal(site.fetched, 2);
}

TEST(test_a_stack_or_volume_that_exists_is_not_replaced)
{
    assert_int_equal(restore(NULL), ERR_CONFLICT);
    site_replace_cluster(2);
    list_volume(&site.w, &site.w.nodes[1], &(struct node_volume){ .name = unconst("s_a") });
    assert_int_equal(restore(NULL), ERR_CONFLICT);
    assert_int_equal(store_count(site.w.store, OBJECT_SECRET), 0);
}

TEST(test_an_external_secret_that_differs_stays_with_a_warning)
{
    site_replace_cluster(2);
    site_add_secret("word", "newer", NULL);
    assert_int_equal(restore(NULL), 0);
    assert_int_equal(site.answer.warnings.count, 1);
    assert_int_equal(
        object_secret(store_find_name(site.w.store, OBJECT_SECRET, "word"))->spec.data.len, 5);
}

TEST(test_a_copy_has_its_own_volumes_and_neither_ports_nor_backups)
{
    const struct service_spec *copy;

    assert_int_equal(restore("copy"), 0);
    assert_ends("copy", OUTCOME_DONE);
    copy = spec_of("copy_a");
    assert_string_equal(copy->task.container->mounts.items[0].source, "copy_a");
    assert_true(copy->endpoint == NULL || copy->endpoint->ports.count == 0);
    assert_null(labels_first_of(&copy->labels, LABEL_BACKUP_PREFIX));
    assert_int_equal(store_count(site.w.store, OBJECT_SECRET), 2);
}

/* Restores the stack as if s_a had had `survive: true`, until only s_b is left to fetch. */
static const struct volume *restore_surviving(void)
{
    struct stack_manifest m;

    assert_int_equal(stack_manifest_read(buf_slice(&site.manifest), &m, &world_error), 0);
    for (size_t i = 0; i < m.services.count; i++)
        if (strcmp(m.services.items[i].name, "s_a") == 0) {
            assert_int_equal(str_map_set(&m.services.items[i].spec->labels, LABEL_SURVIVE, "true"),
                             0);
            assert_int_equal(
                str_set(&m.services.items[i].spec->task.placement->constraints.items[0],
                        "node.hostname==h3"),
                0);
        }
    buf_clear(&site.manifest);
    assert_int_equal(fields_encode(&stack_manifest_type, &m, &site.manifest, NULL), 0);
    fields_deinit(&stack_manifest_type, &m);
    site.stops_before[1] = BARRIER_READY;
    assert_int_equal(restore(NULL), 0);
    site_run(10);
    assert_int_equal(site.fetched, 1);
    assert_int_equal(claim_of(&site.w, "s_a")->state, VOLUME_BOUND);
    return claim_of(&site.w, "s_a");
}

TEST(test_a_volume_that_is_to_survive_is_fetched_into_its_image)
{
    const struct volume *v;

    site_replace_cluster(3);
    v = restore_surviving();
    assert_true(volume_is_mirrored(v) && mirror_copy_is_made(&v->mirror->set.holder));
    assert_true(id_equal(&v->mirror->set.holder.id, &v->backup.last_job));
    assert_true(id_equal(&v->mirror->set.holder.node_id, &v->node_id));
    assert_int_equal(v->mirror->set.epoch, 1);
    assert_int_equal(v->protection.mirror, ORIGIN_LABELS);
    assert_true(id_is_none(&v->mirror->set.mirror.node_id)); /* its service will have a say */
    assert_int_equal(claim_of(&site.w, "s_b")->backup.job->command.image.size, 0);
}

TEST(test_a_node_that_has_fetched_plain_files_keeps_them)
{
    site_replace_cluster(3);
    site.fetches_plain_files = true;
    assert_null(restore_surviving()->mirror);
}

static int read_changed(const char *volume, const char *snapshot, uint32_t format)
{
    struct stack_manifest m;
    int rc;

    assert_int_equal(fields_decode(&stack_manifest_type, buf_slice(&site.manifest), &m, NULL), 0);
    assert_int_equal(str_set(&m.volumes.items[0].name, volume), 0);
    assert_int_equal(str_set(&m.volumes.items[0].snapshot, snapshot), 0);
    m.format = format;
    buf_clear(&site.manifest);
    assert_int_equal(fields_encode(&stack_manifest_type, &m, &site.manifest, NULL), 0);
    fields_deinit(&stack_manifest_type, &m);
    rc = stack_manifest_read(buf_slice(&site.manifest), &m, &world_error);
    fields_deinit(&stack_manifest_type, &m);
    return rc;
}

TEST(test_a_manifest_cannot_name_another_path_or_an_option)
{
    assert_int_equal(read_changed("v", A_SNAPSHOT, MANIFEST_FORMAT), 0);
    assert_int_equal(read_changed("v", A_SNAPSHOT, MANIFEST_FORMAT + 1), ERR_UNSUPPORTED);
    assert_int_equal(read_changed("..", A_SNAPSHOT, MANIFEST_FORMAT), ERR_MALFORMED);
    assert_int_equal(read_changed("v/w", A_SNAPSHOT, MANIFEST_FORMAT), ERR_MALFORMED);
    assert_int_equal(read_changed("v", "--help", MANIFEST_FORMAT), ERR_MALFORMED);
}

TEST(test_a_restored_stack_waits_for_its_schedule)
{
    const wall_ns taken_at = site_backups()->good_at;

    site_replace_cluster(2);
    assert_int_equal(restore(NULL), 0);
    assert_ends("s", OUTCOME_DONE);
    assert_int_equal(site_backups()->good_at, taken_at);
    assert_int_equal(site.recorded, 1);
    assert_int_equal(site_ask(STACK_WORK_TRIAL), ERR_CONFLICT);
    world_advance(&site.w, 24 * 3600 * SECOND);
    site_run(20);
    assert_int_equal(site.recorded, 2);
}

TEST(test_backups_continue_with_a_newer_key_of_the_request)
{
    struct catalog_request in_use = { .stack = NULL };

    site_replace_cluster(2);
    assert_int_equal(site_restore((struct catalog_request){ .password = { unconst("xy"), 2 } }), 0);
    assert_ends("s", OUTCOME_DONE);
    assert_int_equal(
        catalog_request_take_keys(site.w.store, site_backups()->settings, &in_use, &world_error),
        0);
    assert_int_equal(in_use.password.len, 2);
    fields_deinit(&catalog_request_type, &in_use);
}

/* --- Replacing the data of a running stack */

static int replace(void)
{
    return site_restore((struct catalog_request){ .replaces = true });
}

static void assert_steps(enum backup_step step)
{
    assert_int_equal(claim_of(&site.w, "s_a")->backup.job->step, step);
    assert_int_equal(claim_of(&site.w, "s_b")->backup.job->step, step);
}

static size_t running_tasks(void)
{
    struct store_iter it;
    size_t count = 0;

    STORE_EACH (&it, site.w.store, OBJECT_TASK, struct task, t)
        count += t->status.state == TASK_RUNNING;
    return count;
}

/* Both volumes have the backup's data, or after an error their former data, and the tasks run. */
static void assert_replaced(const char *error)
{
    static const char *const names[] = { "s_a", "s_b" };

    site_run(30);
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        const struct volume_backup *b = &claim_of(&site.w, names[i])->backup;

        assert_null(b->job);
        assert_int_equal(b->restored_from != 0, error[0] == '\0');
        assert_non_null(strstr(str_or_empty(b->last_job_error), error));
    }
    assert_int_equal(running_tasks(), 2);
}

static void run_until_installing(void)
{
    for (int i = 0; i < 30 && claim_of(&site.w, "s_a")->backup.job->step != BACKUP_INSTALLING; i++)
        site_run(1);
    assert_steps(BACKUP_INSTALLING);
}

TEST(test_no_task_stops_before_all_is_fetched_or_starts_before_all_is_installed)
{
    site.stops_before[1] = BARRIER_READY;
    assert_int_equal(replace(), 0);
    assert_int_equal(site.answer.operations.count, 2);
    site_run(10);
    assert_steps(BACKUP_FETCHING);
    assert_int_equal(running_tasks(), 2);
    assert_int_equal(replace(), 0); /* follows the first request */
    site.stops_before[1] = BARRIER_NONE;
    run_until_installing();
    site.stops_before[1] = BARRIER_READY;
    change_leader(&site.w);
    site_run(10);
    assert_steps(BACKUP_INSTALLING);
    assert_int_equal(running_tasks(), 0);
    site.stops_before[1] = BARRIER_NONE;
    assert_replaced("");
    assert_int_equal(store_count(site.w.store, OBJECT_SECRET), 2);
}

TEST(test_a_failed_fetch_replaces_no_volume)
{
    site.node_error[1] = "no space left";
    assert_int_equal(replace(), 0);
    assert_replaced("no space left");
}

TEST(test_a_node_that_cannot_install_makes_the_others_return)
{
    assert_int_equal(replace(), 0);
    run_until_installing();
    site.node_error[1] = "the copy is gone";
    site_run(1);
    site.node_error[1] = NULL;
    assert_true(claim_of(&site.w, "s_a")->backup.job->installation.is_cancelled);
    assert_int_equal(running_tasks(), 0);
    assert_replaced("the copy is gone");
}

TEST(test_other_keys_become_secrets_of_the_replacement)
{
    assert_int_equal(site_restore((struct catalog_request){ .replaces = true,
                                                            .password = { unconst("xy"), 2 } }),
                     0);
    assert_non_null(
        strstr(claim_of(&site.w, "s_a")->backup.job->command.settings.password, "restore-key"));
    assert_replaced("");
}

TEST(test_a_replacement_ends_a_backup_that_is_being_recorded)
{
    site.is_leader_idle = true;
    assert_int_equal(site_ask(STACK_WORK_BACKUP), 0);
    site_run(15);
    assert_int_equal(site_backups()->saving.phase, SAVING_RECORDING);
    assert_int_equal(replace(), 0);
    assert_replaced("");
    assert_non_null(strstr(site_backups()->error, "cancelled by a restore"));
}

TEST(test_without_the_stack_a_replacement_is_a_restore)
{
    site_replace_cluster(2);
    assert_int_equal(replace(), 0);
    assert_ends("s", OUTCOME_DONE);
    assert_int_equal(replace(), 0);
    assert_int_equal(site.answer.operations.count, 2);
}

static void edit_manifest(void (*edit)(struct stack_manifest *m))
{
    struct stack_manifest m;

    assert_int_equal(stack_manifest_read(buf_slice(&site.manifest), &m, &world_error), 0);
    edit(&m);
    buf_clear(&site.manifest);
    assert_int_equal(fields_encode(&stack_manifest_type, &m, &site.manifest, NULL), 0);
    fields_deinit(&stack_manifest_type, &m);
}

static void grow_beyond_label(struct stack_manifest *m)
{
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(
            str_map_set(&m->services.items[i].spec->labels, LABEL_VOLUME_MIRROR, "32M"), 0);
        m->volumes.items[i].files = 60 * MIB;
        m->volumes.items[i].size =
            strcmp(m->volumes.items[i].name, "s_a") == 0 ? 128 * MIB : 4 * GIB;
    }
}

TEST(test_a_volume_that_has_outgrown_its_label_gets_its_former_size)
{
    edit_manifest(grow_beyond_label);
    site_replace_cluster(2);
    assert_int_equal(restore(NULL), 0);
    site_run(10);
    assert_int_equal(claim_of(&site.w, "s_a")->mirror->set.size, 128 * MIB);
    assert_int_equal(claim_of(&site.w, "s_b")->mirror->set.size, 180 * MIB);
}

static void add_binds(struct stack_manifest *m)
{
    static const char *const paths[] = { "/srv/data", "/etc/localtime" };

    for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
        struct mount *added = LIST_ADD(&m->services.items[0].spec->task.container->mounts);

        assert_non_null(added);
        added->type = MOUNT_BIND;
        assert_int_equal(str_set(&added->source, paths[i]), 0);
        assert_int_equal(str_set(&added->target, paths[i]), 0);
    }
}

TEST(test_a_trial_gets_no_folder_of_the_host_but_a_copy_does)
{
    const struct mount_list *mounts;

    edit_manifest(add_binds);
    assert_int_equal(restore("copy"), 0);
    assert_ends("copy", OUTCOME_DONE);
    assert_int_equal(spec_of("copy_a")->task.container->mounts.count, 3);
    assert_int_equal(site_restore((struct catalog_request){ .as = unconst("t"),
                                                            .trial_of = unconst(A_SNAPSHOT) }),
                     0);
    mounts =
        &store_stack_content(site.w.store, &stack_last(stack_named(site.w.store, "t"))->content)
             ->services.items[0]
             .spec->task.container->mounts;
    assert_int_equal(mounts->count, 2);
    assert_string_equal(mounts->items[1].source, "/etc/localtime");
}

/* The stack t mounts s_a, and has its own volume t_b. */
static void make_second_stack(struct stack_manifest *m)
{
    m->stack[0] = 't';
    for (size_t i = 0; i < 2; i++) {
        struct service_spec *spec = m->services.items[i].spec;

        spec->name[0] = m->services.items[i].name[0] = 't';
        if (strcmp(spec->name, "t_b") == 0)
            spec->task.container->mounts.items[0].source[0] = 't';
        if (strcmp(m->volumes.items[i].name, "s_b") == 0)
            m->volumes.items[i].name[0] = m->volumes.items[i].services.items[0][0] = 't';
        if (spec->endpoint != NULL)
            fields_deinit(&endpoint_spec_type, spec->endpoint);
        assert_int_equal(str_map_set(&spec->labels, STACK_LABEL, "t"), 0);
    }
}

TEST(test_a_volume_that_another_stack_has_brought_back_is_shared)
{
    site_replace_cluster(2);
    assert_int_equal(restore(NULL), 0);
    assert_ends("s", OUTCOME_DONE);
    edit_manifest(make_second_stack);
    assert_int_equal(restore(NULL), 0);
    assert_non_null(strstr(site.answer.warnings.items[0], "volume s_a stays as it is"));
    assert_non_null(strstr(site.answer.warnings.items[0], "--replace --at "));
    assert_null(strstr(site.answer.warnings.items[0], "no scheduled backup"));
    assert_ends("t", OUTCOME_DONE);
    assert_int_equal(site.fetched, 3);
}

static void make_older_stack(struct stack_manifest *m)
{
    make_second_stack(m);
    m->taken_at -= SECOND;
    for (size_t i = 0; i < 2; i++) {
        str_map_clear(&m->services.items[i].spec->labels);
        assert_int_equal(str_map_set(&m->services.items[i].spec->labels, STACK_LABEL, "t"), 0);
    }
}

/* Restores t from an older backup, and then s, whose schedule becomes due. */
static void restore_after_older_stack(void)
{
    struct buf of_s;

    buf_init(&of_s, MANIFEST_LEN_MAX);
    assert_int_equal(buf_append_slice(&of_s, buf_slice(&site.manifest)), 0);
    site_replace_cluster(2);
    world_advance(&site.w, 3600 * SECOND); /* its clock has begun again */
    edit_manifest(make_older_stack);
    assert_int_equal(restore(NULL), 0);
    assert_ends("t", OUTCOME_DONE);
    buf_deinit(&site.manifest);
    site.manifest = of_s;
    assert_int_equal(restore(NULL), 0);
    assert_non_null(strstr(site.answer.warnings.items[0], "restored from an older backup"));
    assert_ends("s", OUTCOME_DONE);
    world_advance(&site.w, 24 * 3600 * SECOND);
    site_run(20);
}

static void assert_backups_after_a_day(unsigned count)
{
    world_advance(&site.w, 24 * 3600 * SECOND);
    site_run(20);
    assert_string_equal(str_or_empty(site_backups()->error), "");
    assert_int_equal(site.recorded, count);
}

TEST(test_older_data_of_a_shared_volume_holds_the_schedule_until_it_is_replaced)
{
    restore_after_older_stack();
    assert_int_equal(site.recorded, 1);
    assert_non_null(strstr(site_backups()->error, "volume s_a was restored with older data"));
    assert_int_equal(site_restore((struct catalog_request){ .replaces = true }), 0);
    site_run(60);
    assert_backups_after_a_day(2);
}

TEST(test_a_users_backup_accepts_the_older_data_of_a_shared_volume)
{
    restore_after_older_stack();
    assert_int_equal(site.recorded, 1);
    assert_int_equal(site_ask(STACK_WORK_BACKUP), 0);
    site_run(20);
    assert_int_equal(site.recorded, 2);
    assert_backups_after_a_day(3);
}

static void mount_read_only(struct stack_manifest *m)
{
    for (size_t i = 0; i < 2; i++)
        m->services.items[i].spec->task.container->mounts.items[0].read_only = true;
}

TEST(test_older_data_does_not_hold_the_schedule_of_a_stack_that_only_reads_it)
{
    edit_manifest(mount_read_only);
    restore_after_older_stack();
    assert_int_equal(site.recorded, 2);
}

static void make_global(struct stack_manifest *m)
{
    for (size_t i = 0; i < 2; i++) {
        struct service_mode *mode = &m->services.items[i].spec->mode;

        fields_deinit(&service_mode_type, mode);
        assert_non_null(mode->global = calloc(1, sizeof(*mode->global)));
    }
}

static void make_replicas(struct stack_manifest *m)
{
    for (size_t i = 0; i < 2; i++) {
        *m->services.items[i].spec->mode.replicated->replicas = 2;
        m->volumes.items[i].stand_in = m->volumes.items[i].job;
    }
}

static void assert_held_without_replacement(void (*edit)(struct stack_manifest *m))
{
    edit_manifest(edit);
    restore_after_older_stack();
    assert_non_null(strstr(site.answer.warnings.items[0], "no scheduled backup"));
    assert_null(strstr(site.answer.warnings.items[0], "--replace"));
    assert_non_null(strstr(site_backups()->error, "volume s_a was restored with older data"));
    assert_int_equal(site.recorded, 1);
}

TEST(test_older_data_holds_the_schedule_of_a_global_writer)
{
    assert_held_without_replacement(make_global);
}

TEST(test_older_data_holds_the_schedule_of_replicas_that_have_no_claim)
{
    assert_held_without_replacement(make_replicas);
}

TEST(test_a_volume_remembers_the_age_of_its_data_when_it_gets_backup_settings)
{
    site_replace_cluster(2);
    world_advance(&site.w, 3600 * SECOND);
    assert_int_equal(restore(NULL), 0);
    assert_ends("s", OUTCOME_DONE);
    site_run(20);
    assert_non_null(claim_of(&site.w, "s_a")->backup.settings);
    edit_manifest(make_older_stack);
    assert_int_equal(restore(NULL), 0);
    assert_non_null(strstr(site.answer.warnings.items[0], "restored from a newer backup"));
}

TEST(test_restored_data_is_not_older_than_a_backup_that_was_made_of_it)
{
    site_replace_cluster(2);
    assert_int_equal(restore(NULL), 0);
    assert_ends("s", OUTCOME_DONE);
    assert_backups_after_a_day(2);
    edit_manifest(make_second_stack);
    assert_int_equal(restore(NULL), 0);
    assert_non_null(strstr(site.answer.warnings.items[0], "volume s_a stays as it is"));
    assert_null(strstr(site.answer.warnings.items[0], "older backup"));
}

#define CASE(test) cmocka_unit_test_setup_teardown(test, site_set_up, site_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(test_volumes_come_first_and_ports_last),
        CASE(test_only_a_constraint_that_no_node_meets_is_dropped),
        CASE(test_a_repeated_request_follows_the_first_for_an_hour),
        CASE(test_after_a_failure_only_the_missing_volume_is_fetched),
        CASE(test_a_stack_or_volume_that_exists_is_not_replaced),
        CASE(test_an_external_secret_that_differs_stays_with_a_warning),
        CASE(test_a_copy_has_its_own_volumes_and_neither_ports_nor_backups),
        CASE(test_a_volume_that_is_to_survive_is_fetched_into_its_image),
        CASE(test_a_volume_that_has_outgrown_its_label_gets_its_former_size),
        CASE(test_a_node_that_has_fetched_plain_files_keeps_them),
        CASE(test_a_manifest_cannot_name_another_path_or_an_option),
        CASE(test_a_restored_stack_waits_for_its_schedule),
        CASE(test_backups_continue_with_a_newer_key_of_the_request),
        CASE(test_no_task_stops_before_all_is_fetched_or_starts_before_all_is_installed),
        CASE(test_a_failed_fetch_replaces_no_volume),
        CASE(test_a_node_that_cannot_install_makes_the_others_return),
        CASE(test_other_keys_become_secrets_of_the_replacement),
        CASE(test_a_replacement_ends_a_backup_that_is_being_recorded),
        CASE(test_without_the_stack_a_replacement_is_a_restore),
        CASE(test_a_trial_gets_no_folder_of_the_host_but_a_copy_does),
        CASE(test_a_volume_that_another_stack_has_brought_back_is_shared),
        CASE(test_older_data_of_a_shared_volume_holds_the_schedule_until_it_is_replaced),
        CASE(test_a_users_backup_accepts_the_older_data_of_a_shared_volume),
        CASE(test_older_data_does_not_hold_the_schedule_of_a_stack_that_only_reads_it),
        CASE(test_older_data_holds_the_schedule_of_a_global_writer),
        CASE(test_older_data_holds_the_schedule_of_replicas_that_have_no_claim),
        CASE(test_a_volume_remembers_the_age_of_its_data_when_it_gets_backup_settings),
        CASE(test_restored_data_is_not_older_than_a_backup_that_was_made_of_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
