/* Points that the labels no longer ask for are set aside, and a client's silence does not remove the key. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/manager/stacks/stacks.h"
#include "node/manager/storage/survival/exposure.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_mirrors.h"

#define HOUR (3600 * (int64_t)NS_PER_S)
#define SIZE (64 * (uint64_t)MIB)

#define SPEC(labels)                                                                         \
    "'Name':'past','Mode':{'Replicated':{'Replicas':1}},'Labels':{" labels                   \
    "},'TaskTemplate':{'ContainerSpec':{'Mounts':[{'Type':'volume','Source':'a','Target':'/" \
    "a'},{'Type':'volume','Source':'b','Target':'/b'}]}}"
#define KEY        "'" LABEL_SURVIVE "':'true'"
#define MIRROR     "'" LABEL_VOLUME_MIRROR "':'64M'"
#define SIZED      KEY "," MIRROR
#define KEEP(time) "'" LABEL_VOLUME_REWIND "':'" time "'"

static struct id service;

static void begin_with(const char *spec)
{
    begin_plain();
    for (size_t i = 0; i < NODES; i++)
        t.says[i] = (struct mirror_status){ .protocol = 3, .points.oldest = t.l.w.now.wall };
    assert_int_equal(create_from(&t.l.w, spec, &service), 0);
    run(20);
    t.holder = holder(&t.l);
    t.mirror = mirror_node("a");
}

/* Leaves the service with only this label, or with none if `key` is NULL. */
static void relabel(const char *key, const char *value)
{
    const struct service *s = store_service(t.l.w.store, &service);
    struct str_map_item label = { unconst(key), unconst(value) };
    struct service_spec spec = s->spec; /* borrows */

    spec.labels = (struct str_map){ &label, key != NULL };
    assert_int_equal(world_apply(&t.l.w, admit_service_update(world_admit(&t.l.w), &service,
                                                              s->version.index, &spec)),
                     0);
    run(5);
}

static int64_t commanded_keep(void)
{
    return points_command_of(&mirror_of("a")->points, SIZE).keep;
}

static bool stays_mirrored(void)
{
    run(5);
    return mirror_of("a") != NULL && mirror_of("a")->size != 0;
}

TEST(test_the_copies_keep_the_highest_limits_until_the_labels_reach_them_again)
{
    static const struct {
        const char *why;
        struct {
            int64_t hours;
            uint64_t budget;
        } labels[3], commanded; /* the labels at the hours 0, 1 and 2 */
        int64_t until;          /* the hour; 0: nothing is set aside */
    } rows[] = {
        { "higher limits", { { 1, MIB }, { 2, 0 }, { 3, 2 * SIZE } }, { 3, 2 * SIZE }, 0 },
        { "no points", { { 24, 0 }, { 0, 0 }, { 0, 0 } }, { 24, SIZE }, 25 },
        { "less time", { { 24, 0 }, { 24, 0 }, { 5, 0 } }, { 24, SIZE }, 26 },
        { "less space", { { 5, 0 }, { 5, MIB }, { 5, MIB } }, { 5, SIZE }, 6 },
        { "the default space", { { 5, 2 * SIZE }, { 5, 0 }, { 5, 0 } }, { 5, 2 * SIZE }, 6 },
        { "less time, more space", { { 5, MIB }, { 1, 0 }, { 1, 0 } }, { 5, SIZE }, 6 },
        { "in two steps", { { 24, 0 }, { 5, MIB }, { 0, 0 } }, { 24, SIZE }, 25 },
        { "more space, then none", { { 5, MIB }, { 1, 0 }, { 0, 0 } }, { 5, SIZE }, 6 },
        { "the former limits", { { 24, MIB }, { 0, 0 }, { 24, MIB } }, { 24, MIB }, 0 },
        { "only the former time", { { 24, 0 }, { 0, 0 }, { 24, MIB } }, { 24, SIZE }, 25 },
        { "only the former space", { { 24, 0 }, { 0, 0 }, { 23, 0 } }, { 24, SIZE }, 25 },
    };

    begin_plain();
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct volume_points p = { .oldest = 1 };

        print_message("  %s\n", rows[i].why);
        for (int hour = 0; hour < 3; hour++)
            points_set_limits(&p, rows[i].labels[hour].hours * HOUR, rows[i].labels[hour].budget,
                              SIZE, hour * HOUR);
        assert_int_equal(points_command_of(&p, SIZE).keep, rows[i].commanded.hours * HOUR);
        assert_int_equal(points_command_of(&p, SIZE).budget, rows[i].commanded.budget);
        assert_int_equal(p.aside.until, rows[i].until * HOUR);
    }
}

TEST(test_the_points_outlast_the_key_and_return_with_it_without_a_restart)
{
    struct id task;

    begin_with(SPEC(KEY));
    task = db_task();
    relabel(NULL, NULL);
    assert_true(stays_mirrored());
    assert_int_equal(commanded_keep(), POINTS_OF_SURVIVOR_NS);
    assert_true(doctor_says("volume a has points that will be deleted at"));
    relabel(LABEL_SURVIVE, "true");
    assert_false(doctor_says("set aside") || doctor_says("will be deleted"));
    assert_int_equal(commanded_keep(), POINTS_OF_SURVIVOR_NS);
    assert_true(db_still_runs(task));
}

TEST(test_the_mirror_ends_when_its_points_would_have_expired)
{
    begin_with(SPEC(MIRROR "," KEEP("2m")));
    relabel(LABEL_VOLUME_REWIND, "2m");
    run(100);
    assert_true(stays_mirrored());
    run(20);
    assert_false(stays_mirrored());
}

TEST(test_the_mirror_ends_early_once_both_copies_have_dropped_the_points)
{
    begin_with(SPEC(KEY));
    relabel(NULL, NULL);
    t.says[t.holder].points.oldest = t.l.w.now.wall;
    assert_true(stays_mirrored());
    t.says[t.mirror].points.oldest = t.l.w.now.wall;
    assert_false(stays_mirrored());
}

TEST(test_a_volume_that_keeps_its_mirror_for_the_points_still_grows)
{
    begin_with(SPEC(MIRROR "," KEEP("1h")));
    relabel(NULL, NULL);
    assert_int_equal(mirror_of("a")->size, SIZE);
    t.says[t.holder].used_percent = 90;
    run(2);
    assert_true(mirror_of("a")->size > SIZE);
}

TEST(test_a_user_frees_only_points_that_are_set_aside)
{
    begin_with(SPEC(KEY));
    assert_int_equal(ask("a", (struct mirror_request){ .frees_points = true }), ERR_CONFLICT);
    assert_int_equal(update_from(&t.l.w, &service, SPEC(KEEP("1h"))), 0);
    run(5);
    assert_int_equal(commanded_keep(), POINTS_OF_SURVIVOR_NS);
    assert_int_equal(ask("a", (struct mirror_request){ .frees_points = true, .is_off = true }),
                     ERR_INVALID);
    assert_int_equal(ask("a", (struct mirror_request){ .frees_points = true }), 0);
    assert_true(stays_mirrored());
    assert_int_equal(commanded_keep(), HOUR);
}

TEST(test_a_change_that_sets_points_aside_says_what_frees_them)
{
    struct str_list texts = { 0 };
    struct service_spec spec;

    begin_with(SPEC(KEY));
    spec = store_service(t.l.w.store, &service)->spec; /* borrows */
    assert_int_equal(exposure_warn_of_rollback(t.l.w.store, &spec, &texts), 0);
    assert_int_equal(texts.count, 0);
    spec.labels = (struct str_map){ 0 };
    assert_int_equal(exposure_warn_of_rollback(t.l.w.store, &spec, &texts), 0);
    assert_int_equal(texts.count, 2);
    assert_non_null(strstr(texts.items[0], "set aside for 24h"));
    assert_non_null(strstr(texts.items[0], "`shoal volume points --free a`"));
    str_list_clear(&texts);
}

static struct str_map labels_with_space(const char *space)
{
    struct str_map labels = { 0 };

    assert_int_equal(str_map_set(&labels, LABEL_SURVIVE, "true"), 0);
    assert_int_equal(str_map_set(&labels, LABEL_VOLUME_MIRROR, "64M"), 0);
    assert_true(space == NULL || str_map_set(&labels, LABEL_VOLUME_REWIND_SPACE, space) == 0);
    return labels;
}

/* NULL removes the limit. */
static void limit_space(const char *space)
{
    const struct service *s = store_service(t.l.w.store, &service);
    struct service_spec spec = s->spec; /* borrows */

    spec.labels = labels_with_space(space);
    assert_int_equal(world_apply(&t.l.w, admit_service_update(world_admit(&t.l.w), &service,
                                                              s->version.index, &spec)),
                     0);
    str_map_clear(&spec.labels);
    run(5);
}

TEST(test_a_first_space_limit_sets_aside_the_points_that_exceed_it)
{
    static const struct {
        const char *why;
        uint64_t used_mib;
        const char *space;
        bool is_aside;
    } steps[] = {
        { "no limit", 320, NULL, false },
        { "a limit above the volume's size", 320, "200M", true },
        { "lowered further", 320, "100M", true },
        { "the report is rounded down", 320, "335M", true },
        { "the default guarantees less", 320, NULL, true },
        { "the points have grown", 640, "600M", true },
        { "a low report alone frees nothing", 320, "600M", true },
        { "a limit that they fit", 320, "700M", false },
        { "the limit is removed", 320, NULL, true },
        { "and is back when they have outgrown it", 960, "700M", true },
        { "both former limits stay", 960, "100M", true },
    };

    begin_with(SPEC(SIZED));
    for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
        const struct volume_points *p;

        print_message("  %s\n", steps[i].why);
        t.says[t.holder].points.used = steps[i].used_mib * MIB;
        run(2);
        limit_space(steps[i].space);
        p = &mirror_of("a")->points;
        assert_int_equal(p->aside.keep != 0, steps[i].is_aside);
        assert_int_equal(points_command_of(p, SIZE).follows_disk,
                         steps[i].is_aside || p->budget == 0);
    }
    assert_int_equal(points_command_of(&mirror_of("a")->points, SIZE).budget, 700 * MIB);
}

TEST(test_a_first_space_limit_warns_only_if_the_points_exceed_it)
{
    struct str_map labels = labels_with_space("200M");

    begin_with(SPEC(SIZED));
    for (uint64_t sizes = 2; sizes <= 4; sizes += 2) {
        struct str_list texts = { 0 };
        struct service_spec spec;

        t.says[t.holder].points.used = sizes * SIZE;
        run(2);
        spec = store_service(t.l.w.store, &service)->spec; /* borrows */
        spec.labels = labels;
        assert_int_equal(exposure_warn_of_rollback(t.l.w.store, &spec, &texts), 0);
        assert_int_equal(texts.count, sizes == 2 ? 0 : 2);
        str_list_clear(&texts);
    }
    str_map_clear(&labels);
}

TEST(test_a_holder_whose_process_is_from_before_the_upgrade_is_named_with_its_remedy)
{
    const struct volume *v = NULL;
    struct errmsg why;

    begin_with(SPEC(KEY));
    assert_false(doctor_says("no points"));
    t.says[t.holder] = (struct mirror_status){ 0 };
    run(2);
    assert_true(doctor_says("It also has no checksums and no points"));
    assert_true(doctor_says("`shoal volume fsck a`"));
    assert_int_equal(admit_volume_with_points(t.l.w.store, "a", &v, &why), ERR_CONFLICT);
    assert_non_null(strstr(why.text, "`shoal doctor` names the command"));
}

#define IN_STACK(name, labels) "'Name':'" name "','Labels':{'" STACK_LABEL "':'s'" labels "}"

TEST(test_a_spec_without_the_label_gets_it_only_where_the_key_would_have_given_it)
{
    static const struct {
        const char *why, *other; /* a second service of the stack, which has s_db with the key */
        const char *name, *stack, *label, *result;
    } rows[] = {
        { "the service has it", IN_STACK("s_web", ""), "s_db", "s", NULL, "true" },
        { "the spec turns it off", NULL, "s_db", "s", "false", "false" },
        { "the service lacks it", IN_STACK("s_web", ""), "s_web", "s", NULL, "" },
        { "a new service", NULL, "s_new", "s", NULL, "true" },
        { "beside one that has opted out", IN_STACK("s_web", ",'" LABEL_SURVIVE "':'false'"),
          "s_new", "s", NULL, "true" },
        { "in a stack without the key", IN_STACK("s_web", ""), "s_new", "s", NULL, "" },
        { "in a new stack", NULL, "n_new", "n", NULL, "" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct service_spec spec = { .name = unconst(rows[i].name) };
        struct str_list texts = { 0 };

        print_message("  %s\n", rows[i].why);
        begin_plain();
        assert_int_equal(create_from(&t.l.w, IN_STACK("s_db", "," KEY), &service), 0);
        assert_true(rows[i].other == NULL || create_from(&t.l.w, rows[i].other, &service) == 0);
        assert_int_equal(str_map_set(&spec.labels, STACK_LABEL, rows[i].stack), 0);
        assert_true(rows[i].label == NULL ||
                    str_map_set(&spec.labels, LABEL_SURVIVE, rows[i].label) == 0);
        assert_int_equal(stack_keep_key(t.l.w.store, &spec, &texts, &(struct errmsg){ "" }), 0);
        assert_string_equal(str_or_empty(str_map_get(&spec.labels, LABEL_SURVIVE)), rows[i].result);
        assert_int_equal(texts.count, strcmp(rows[i].result, "true") == 0);
        str_list_clear(&texts);
        str_map_clear(&spec.labels);
        (void)end(NULL);
    }
    begin_plain();
}

TEST(test_a_client_that_ignores_the_key_cannot_replace_a_volume_by_a_directory)
{
    struct mount bind = { .type = MOUNT_BIND, .source = unconst("/srv"), .target = unconst("/a") };
    struct task_container container = { .mounts = { &bind, 1 } };
    struct service_spec spec = { .name = unconst("past"), .task.container = &container };
    struct str_list texts = { 0 };
    struct errmsg why;

    begin_with(SPEC(KEY));
    assert_int_equal(str_map_set(&spec.labels, STACK_LABEL, "s"), 0);
    assert_int_equal(stack_keep_key(t.l.w.store, &spec, &texts, &why), ERR_INVALID);
    assert_non_null(strstr(why.text, "instead of volume a"));
    bind.target = unconst("/other");
    assert_int_equal(stack_keep_key(t.l.w.store, &spec, &texts, &why), 0);
    str_list_clear(&texts);
    str_map_clear(&spec.labels);
}

TEST(test_a_client_that_reads_as_swarm_does_takes_nothing_from_a_stack_with_compose_s_meaning)
{
#define ENV(list) "'Env':[" list "]"
#define KEPT      "'Mounts':[{'Type':'volume','Source':'s_db-a_volume','Target':'/a'}]"
    static const struct {
        const char *held, *sent; /* members of the container */
        const char *name, *loss; /* NULL: it is accepted */
    } rows[] = {
        { ENV("'A=1'"), ENV("'A=2','B=$3'"), "s_db", NULL },
        { KEPT, KEPT, "s_db", NULL },
        { KEPT, ENV(""), "s_db", "would lose its mount at /a; deploy with `shoal stack deploy`" },
        { KEPT, "'Mounts':[{'Type':'volume','Target':'/a'}]", "s_db", "its mount at /a" },
        { ENV("'A=secret'"), ENV("'A=secret # for now'"), "s_db", "the value of A;" },
        { ENV("'A=1'"), ENV(""), "s_db", "the value of A;" },
        { ENV(""), ENV(""), "s_new", "service s_new would lose" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct service_spec spec = { 0 };
        struct str_list texts = { 0 };
        struct errmsg why = { "" };
        json_auto_t *json = NULL;
        char text[512];

        begin_plain();
        (void)snprintf(text, sizeof(text),
                       IN_STACK("s_db",
                                ",'" LABEL_STACK_READING
                                "':'compose'") ",'TaskTemplate':{'RestartPolicy':{'Condition':'on-"
                                               "failure'},'ContainerSpec':{'Hostname':'kept',%s}}",
                       rows[i].held);
        assert_int_equal(create_from(&t.l.w, text, &service), 0);
        (void)snprintf(
            text, sizeof(text),
            "{" IN_STACK("%s", "") ",'TaskTemplate':{'ContainerSpec':{'Image':'web:1',%s}}}",
            rows[i].name, rows[i].sent);
        for (char *c = text; (c = strchr(c, '\'')) != NULL;)
            *c = '"';
        json = json_loads(text, 0, NULL);
        assert_int_equal(
            fields_from_json(&service_spec_type, json, FIELDS_JSON_STRICT, &spec, &why), 0);
        assert_int_equal(stack_keep_key(t.l.w.store, &spec, &texts, &why),
                         rows[i].loss == NULL ? 0 : ERR_INVALID);
        assert_non_null(strstr(why.text, str_or_empty(rows[i].loss)));
        if (rows[i].loss == NULL) {
            assert_non_null(str_map_get(&spec.labels, LABEL_STACK_READING));
            assert_string_equal(spec.task.container->hostname, "kept");
            assert_int_equal(spec.task.restart->condition, RESTART_ON_FAILURE);
        }
        str_list_clear(&texts);
        fields_deinit(&service_spec_type, &spec);
        (void)end(NULL);
    }
    begin_plain();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(
            test_the_copies_keep_the_highest_limits_until_the_labels_reach_them_again, end),
        cmocka_unit_test_teardown(
            test_the_points_outlast_the_key_and_return_with_it_without_a_restart, end),
        cmocka_unit_test_teardown(test_the_mirror_ends_when_its_points_would_have_expired, end),
        cmocka_unit_test_teardown(
            test_the_mirror_ends_early_once_both_copies_have_dropped_the_points, end),
        cmocka_unit_test_teardown(test_a_volume_that_keeps_its_mirror_for_the_points_still_grows,
                                  end),
        cmocka_unit_test_teardown(test_a_user_frees_only_points_that_are_set_aside, end),
        cmocka_unit_test_teardown(test_a_change_that_sets_points_aside_says_what_frees_them, end),
        cmocka_unit_test_teardown(
            test_a_holder_whose_process_is_from_before_the_upgrade_is_named_with_its_remedy, end),
        cmocka_unit_test_teardown(
            test_a_spec_without_the_label_gets_it_only_where_the_key_would_have_given_it, end),
        cmocka_unit_test_teardown(
            test_a_client_that_ignores_the_key_cannot_replace_a_volume_by_a_directory, end),
        cmocka_unit_test_teardown(
            test_a_client_that_reads_as_swarm_does_takes_nothing_from_a_stack_with_compose_s_meaning,
            end),
        cmocka_unit_test_teardown(test_a_first_space_limit_sets_aside_the_points_that_exceed_it,
                                  end),
        cmocka_unit_test_teardown(test_a_first_space_limit_warns_only_if_the_points_exceed_it, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
