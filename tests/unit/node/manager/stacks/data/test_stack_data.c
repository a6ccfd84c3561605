/* The managers carry out a rollback with data and a clone, and each has an exit. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/manager/explain/health.h"
#include "node/manager/stacks/stacks.h"
#include "node/manager/storage/requests.h"
#include "node/shared/object/answers.h"
#include "node/shared/object/point_marks.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_stack.h"

#define KEEPS(time) ",'" LABEL_VOLUME_MIRROR "':'64M','" LABEL_VOLUME_REWIND "':'" time "'"
#define DB(version, more)                                                                       \
    "'ContainerSpec':{'Env':['V=" version "'],'Mounts':[{'Type':'volume','Source':'blog_data'," \
    "'Target':'/data'}]" more "}"
#define WORD ",'Secrets':[{'SecretID':'%s','SecretName':'word','File':{'Name':'word'}}]"

static struct id db;
static struct clone_answer answer;

static const struct stack *stack(const char *name)
{
    return stack_named(t.l.w.store, name);
}

static const struct service *service(const char *name)
{
    return object_service(store_find_name(t.l.w.store, OBJECT_SERVICE, name));
}

static const struct volume *claim(const char *name)
{
    return object_volume(store_find_name(t.l.w.store, OBJECT_VOLUME, name));
}

static const struct volume_points *points(void)
{
    return &claim("blog_data")->mirror->points;
}

static const char *version_of(const char *name)
{
    return service(name)->spec.task.container->env.items[0] + strlen("V=");
}

static void update(const char *labels, const char *task)
{
    char spec[1024];

    stack_spec(&(struct part){ "blog_db", labels, .task = task }, spec, sizeof(spec));
    assert_int_equal(update_from(&t.l.w, &db, spec), 0);
    stack_run(12);
}

/* Records the present service as a revision. */
static void deploy(void)
{
    struct stack_service same = { .name = unconst("blog_db") };
    const struct stack_request r = { .services = { &same, 1 },
                                     .sequence =
                                         stack("blog") == NULL ? 0 : stack("blog")->sequence };

    assert_int_equal(
        world_apply(&t.l.w, admit_stack_deploy(world_admit(&t.l.w), "blog", &r, &(uint64_t){ 0 })),
        0);
    stack_run(8);
}

static int set_up(UNUSED void **state)
{
    stack_begin();
    for (size_t i = 0; i < NODES; i++) {
        t.says[i].protocol = 3;
        t.says[i].points = (struct points_status){
            .oldest = t.l.w.now.wall, .current = 1, .has_target = true, .has_undo_point = true
        };
    }
    db = stack_add((struct part){ "blog_db", KEEPS("1h"), .task = DB("1", "") });
    deploy();
    t.holder = holder_of("blog_data");
    return 0;
}

static int tear_down(void **state)
{
    fields_deinit(&clone_answer_type, &answer);
    return end(state);
}

static void expect_end(const char *name, enum outcome_state state, const char *words)
{
    stack_run(25);
    if (stack_last(stack(name))->state != state ||
        strstr(stack_last(stack(name))->reason, words) == NULL)
        fail_msg("state %d: %s", stack_last(stack(name))->state, stack_last(stack(name))->reason);
    assert_int_equal(points()->pins.count, 0);
}

/* Returns the state in which the managers say that it will end. */
static enum outcome_state cancel(const char *name)
{
    enum outcome_state promised;
    char id[80];
    int rc;

    (void)snprintf(id, sizeof(id), "deploy:%s", name);
    rc = admit_operation_cancel(world_admit(&t.l.w), id, &promised);
    assert_int_equal(rc, 1);
    assert_int_equal(world_apply(&t.l.w, 0), 0);
    return promised;
}

/* --- Rollbacks */

/* Returns the time of the point. The revision that it returns to keeps points for an hour, and the present for two. */
static wall_ns begin_rollback(void)
{
    const wall_ns time = t.l.w.now.wall;
    struct rewind_target point = { unconst("blog_data"), time };
    struct stack_request r = { .rollback_to = &(uint64_t){ stack("blog")->good },
                               .rewind = { &point, 1 },
                               .settings.timeout = 60 * SECOND };

    update(KEEPS("2h"), DB("2", ""));
    deploy();
    r.services =
        store_stack_content(t.l.w.store, &stack_revision(stack("blog"), *r.rollback_to)->content)
            ->services;
    r.sequence = stack("blog")->sequence;
    assert_int_equal(
        world_apply(&t.l.w, admit_stack_deploy(world_admit(&t.l.w), "blog", &r, &(uint64_t){ 0 })),
        0);
    return time;
}

static void let_rewind_end(enum rewind_outcome outcome)
{
    for (size_t i = 0; i < NODES; i++)
        t.says[i].points.outcome = outcome;
}

TEST(test_the_point_is_pinned_until_the_data_has_followed_the_services)
{
    const wall_ns time = begin_rollback();

    assert_int_equal(points_command_of(points(), 0).target, time);
    stack_run(30);
    assert_string_equal(version_of("blog_db"), "1");
    assert_int_equal(points()->rewind.step, REWIND_WRITING);
    assert_int_equal(points()->rewind.target, time);
    assert_int_equal(points()->keep, 7200 * SECOND);
    assert_int_equal(stack_last(stack("blog"))->state, OUTCOME_IN_PROGRESS);
    let_rewind_end(REWIND_WRITTEN);
    expect_end("blog", OUTCOME_DONE, "");
    assert_int_equal(points()->keep, 3600 * SECOND);
    assert_int_equal(points_command_of(points(), 0).target, 0);
}

TEST(test_no_service_changes_unless_the_holder_has_the_point)
{
    uint64_t version;

    (void)begin_rollback();
    version = service("blog_db")->spec_version;
    t.l.failing = t.holder;
    expect_end("blog", OUTCOME_ROLLED_BACK, "checking the point of volume blog_data failed: node");
    assert_int_equal(service("blog_db")->spec_version, version);
}

TEST(test_the_newer_services_return_if_the_rewind_fails)
{
    (void)begin_rollback();
    t.says[t.holder].points.lacks_room = true;
    stack_run(15);
    expect_end("blog", OUTCOME_ROLLED_BACK, "free space");
    assert_string_equal(version_of("blog_db"), "2");
}

TEST(test_a_rollback_that_is_cancelled_leaves_the_state_before_it)
{
    (void)begin_rollback();
    while (strcmp(version_of("blog_db"), "1") != 0 && stack_is_deploying(stack("blog")))
        stack_run(1);
    assert_int_equal(cancel("blog"), OUTCOME_ROLLED_BACK);
    expect_end("blog", OUTCOME_ROLLED_BACK, "cancelled");
    assert_string_equal(version_of("blog_db"), "2");
    assert_true(id_is_none(&points()->rewind.id));
}

TEST(test_the_id_of_an_earlier_revision_cancels_no_rollback)
{
    (void)begin_rollback();
    assert_int_equal(stack_last(stack("blog"))->number, 5);
    assert_int_equal(admit_operation_cancel(world_admit(&t.l.w), "deploy:blog:4",
                                            &(enum outcome_state){ OUTCOME_UNKNOWN }),
                     ERR_CONFLICT);
    assert_non_null(strstr(world_error.text, "deploy:blog:5"));
    assert_int_equal(cancel("blog:5"), OUTCOME_ROLLED_BACK);
    stack_run(15);
    expect_end("blog", OUTCOME_ROLLED_BACK, "cancelled");
}

TEST(test_a_rollback_can_also_be_cancelled_while_its_rewind_writes)
{
    (void)begin_rollback();
    stack_run(30);
    assert_int_equal(points()->rewind.step, REWIND_WRITING);
    assert_int_equal(cancel("blog"), OUTCOME_ROLLED_BACK);
    stack_run(1);
    let_rewind_end(REWIND_WRITTEN);
    expect_end("blog", OUTCOME_ROLLED_BACK, "cancelled");
    assert_string_equal(version_of("blog_db"), "2");
}

TEST(test_a_rollback_follows_its_volume_off_a_drained_node)
{
    (void)begin_rollback();
    set_node(&t.l.w, t.holder, AVAILABILITY_DRAIN);
    stack_run(40);
    assert_int_not_equal(holder_of("blog_data"), t.holder);
    assert_int_equal(points()->rewind.step, REWIND_WRITING);
    let_rewind_end(REWIND_WRITTEN);
    expect_end("blog", OUTCOME_DONE, "");
    assert_int_equal(running_on(&db, holder_of("blog_data")), 1);
}

TEST(test_points_are_freed_once_no_pin_needs_them)
{
    update(KEEPS("3h"), DB("1", ""));
    deploy();
    (void)begin_rollback();
    assert_int_equal(ask("blog_data", (struct mirror_request){ .frees_points = true }), 0);
    stack_run(3);
    assert_int_equal(points_command_of(points(), 0).keep, 3 * 3600 * SECOND);
    (void)cancel("blog");
    expect_end("blog", OUTCOME_ROLLED_BACK, "cancelled");
    assert_int_equal(points_command_of(points(), 0).keep, 2 * 3600 * SECOND);
}

TEST(test_a_pin_ends_with_its_stack)
{
    (void)begin_rollback();
    assert_int_equal(points()->pins.count, 1);
    assert_int_equal(world_apply(&t.l.w, admit_stack_remove(world_admit(&t.l.w), "blog")), 0);
    stack_run(2);
    assert_int_equal(points()->pins.count, 0);
}

TEST(test_a_write_delay_gives_the_holder_longer_before_the_point_of_a_deploy)
{
    static const struct {
        const char *labels;
        wall_ns lead;
    } rows[] = { { KEEPS("1h"), 750 * (wall_ns)NS_PER_MS },
                 { KEEPS("1h") ",'" LABEL_VOLUME_WRITE_DELAY "':'30s'", 10 * SECOND } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct stack_service same = { .name = unconst("blog_db") };
        struct service_spec spec;
        wall_ns began;

        update(rows[i].labels, DB("1", ""));
        spec = service("blog_db")->spec; /* borrows */
        spec.task.force_update++;
        same.spec = &spec;
        began = t.l.w.now.wall;
        assert_int_equal(
            world_apply(&t.l.w, admit_stack_deploy(
                                    world_admit(&t.l.w), "blog",
                                    &(struct stack_request){ .services = { &same, 1 },
                                                             .sequence = stack("blog")->sequence },
                                    &(uint64_t){ 0 })),
            0);
        stack_run(40);
        assert_in_range(stack_last(stack("blog"))->point_at - began, rows[i].lead,
                        rows[i].lead + 2 * SECOND);
        assert_int_equal(stack_last(stack("blog"))->point_at % SECOND, 0);
        assert_int_equal(points()->mark_at, stack_last(stack("blog"))->point_at);
    }
}

/* --- Clones */

static void remove_stack(void)
{
    assert_int_equal(world_apply(&t.l.w, admit_stack_remove(world_admit(&t.l.w), "blog")), 0);
    assert_int_equal(world_apply(&t.l.w, admit_service_remove(world_admit(&t.l.w), &db)), 0);
    stack_run(70);
}

static int ask_clone(const char *name, wall_ns time)
{
    fields_deinit(&clone_answer_type, &answer);
    return world_apply(
        &t.l.w, admit_stack_clone(world_admit(&t.l.w), name,
                                  &(struct clone_request){ .from = unconst("blog"), .time = time },
                                  &answer));
}

static void expect_clone(const char *name, wall_ns time, const char *version, size_t warnings)
{
    char own[16];

    if (ask_clone(name, time) < 0)
        fail_msg("%s", world_error.text);
    assert_int_equal(answer.warnings.count, warnings);
    expect_end(name, OUTCOME_DONE, "");
    (void)snprintf(own, sizeof(own), "%s_db", name);
    assert_string_equal(version_of(own), version);
}

TEST(test_a_clone_has_the_spec_of_its_time_and_starts_on_its_copy)
{
    wall_ns times[3];

    times[0] = t.l.w.now.wall - SECOND;
    update(KEEPS("1h"), DB("2", ""));
    times[1] = t.l.w.now.wall - SECOND;
    update(KEEPS("1h"), DB("3", ""));
    times[2] = t.l.w.now.wall - SECOND;
    expect_clone("a", times[0], "1", 0);
    expect_clone("b", times[1], "2", 0);
    expect_clone("c", times[2], "3", 0);
    assert_int_equal(running_on(&service("c_db")->id, t.holder), 1);
    assert_true(
        object_network(store_find_name(t.l.w.store, OBJECT_NETWORK, "c_default"))->spec.internal);
    assert_true(id_is_none(&claim("c_data")->clone.id));
    assert_int_equal(ask_clone("c", times[2]), ERR_CONFLICT);

    /* The history of a service ends with it, so the version in between is lost. */
    remove_stack();
    expect_clone("d", times[1], "1", 1);
    expect_clone("e", times[2], "3", 0);
}

TEST(test_the_specs_of_a_removed_stack_go_with_its_points)
{
    remove_stack();
    assert_true(store_count(t.l.w.store, OBJECT_STACK_CONTENT) > 0);
    assert_int_equal(world_apply(&t.l.w, admit_volume_unbind(world_admit(&t.l.w), "blog_data")), 0);
    stack_run(70);
    assert_int_equal(store_count(t.l.w.store, OBJECT_STACK_CONTENT), 0);
}

TEST(test_a_missing_secret_is_refused_before_anything_is_copied)
{
    const struct secret_spec word = { .name = unconst("word"), .data = { (uint8_t[]){ "x" }, 1 } };
    char task[400];
    wall_ns time;
    struct id id;

    assert_int_equal(
        world_apply(&t.l.w, admit_data_create(world_admit(&t.l.w), OBJECT_SECRET, &word, &id)), 0);
    (void)snprintf(task, sizeof(task), DB("2", WORD), id.text);
    update(KEEPS("1h"), task);
    time = t.l.w.now.wall - SECOND;
    update(KEEPS("1h"), DB("3", ",'Secrets':[]"));
    if (world_apply(&t.l.w, admit_data_remove(world_admit(&t.l.w), OBJECT_SECRET, &id)) < 0)
        fail_msg("%s", world_error.text);
    assert_int_equal(ask_clone("old", time), ERR_INVALID);
    assert_non_null(strstr(world_error.text, "secret word not found"));
    assert_null(claim("old_data"));
    assert_null(stack("old"));
}

TEST(test_a_volume_becomes_plain_once_its_clone_is_copied)
{
    const wall_ns time = t.l.w.now.wall;

    remove_stack();
    t.never_installs = true;
    assert_int_equal(ask_clone("old", time), 0);
    assert_int_equal(ask("blog_data", (struct mirror_request){ .is_off = true }), 0);
    stack_run(10);
    assert_int_equal(claim("blog_data")->mirror->phase, MIRROR_ON);
    t.never_installs = false;
    stack_run(25);
    assert_int_equal(stack_last(stack("old"))->state, OUTCOME_DONE);
    assert_null(claim("blog_data")->mirror);
}

static struct id add_own_secret(const char *value)
{
    struct str_map_item label = { unconst(STACK_LABEL), unconst("blog") };
    const struct secret_spec word = { .name = unconst("word"),
                                      .labels = { &label, 1 },
                                      .data = { unconst(value), strlen(value) } };
    struct id id;

    assert_int_equal(
        world_apply(&t.l.w, admit_data_create(world_admit(&t.l.w), OBJECT_SECRET, &word, &id)), 0);
    return id;
}

/* Docker's client does not tell the managers of the stack's removal. Returns a time before that. */
static wall_ns remove_stack_with_secret(bool is_told)
{
    const struct id id = add_own_secret("a");
    char task[400];
    wall_ns time;

    (void)snprintf(task, sizeof(task), DB("2", WORD), id.text);
    update(KEEPS("1h"), task);
    deploy();
    time = t.l.w.now.wall;
    if (is_told)
        assert_int_equal(world_apply(&t.l.w, admit_stack_remove(world_admit(&t.l.w), "blog")), 0);
    assert_int_equal(world_apply(&t.l.w, admit_service_remove(world_admit(&t.l.w), &db)), 0);
    stack_run(5);
    assert_int_equal(
        world_apply(&t.l.w, admit_data_remove(world_admit(&t.l.w), OBJECT_SECRET, &id)), 0);
    stack_run(is_told ? 70 : 700);
    assert_null(store_find_name(t.l.w.store, OBJECT_SECRET, "word"));
    return time;
}

static void expect_secret(const char *name, const char *value)
{
    const struct secret *s = object_secret(
        store_find_name(t.l.w.store, OBJECT_SECRET,
                        service(name)->spec.task.container->secrets.items[0].secret_name));

    assert_true(slice_equal(bytes_slice(&s->spec.data), slice_of_str(value)));
    assert_string_equal(str_map_get(&s->spec.labels, STACK_LABEL), stack_of(&service(name)->spec));
}

TEST(test_a_clone_gets_the_secret_that_was_removed_with_the_stack)
{
    const wall_ns time = remove_stack_with_secret(/*is_told=*/true);

    expect_clone("old", time, "2", 0);
    expect_secret("old_db", "a");
    (void)add_own_secret("b");
    expect_clone("older", time, "2", 0);
    expect_secret("older_db", "a");
}

TEST(test_the_secret_of_a_removed_stack_goes_with_its_points)
{
    (void)remove_stack_with_secret(/*is_told=*/false);
    assert_null(stack("blog"));
    assert_int_equal(store_count(t.l.w.store, OBJECT_SECRET), 1);
    assert_int_equal(world_apply(&t.l.w, admit_volume_unbind(world_admit(&t.l.w), "blog_data")), 0);
    stack_run(70);
    assert_int_equal(store_count(t.l.w.store, OBJECT_SECRET), 0);
}

static int set_up_without_stack(UNUSED void **state)
{
    stack_begin();
    return 0;
}

/* The stack has got `survive` later, and has no volume. */
static void deploy_with_bind(bool is_read_only)
{
    char task[256];

    (void)snprintf(task, sizeof(task),
                   "'ContainerSpec':{'Mounts':[{'Type':'bind','Source':'/srv/blog/pages',"
                   "'Target':'/pages','ReadOnly':%s}]}",
                   is_read_only ? "true" : "false");
    db = stack_add((struct part){ "blog_db", ",'" LABEL_SURVIVE "':'true'", .task = task });
    deploy();
    assert_int_equal(store_count(t.l.w.store, OBJECT_VOLUME), 0);
}

TEST(test_a_removed_stack_with_a_writable_bind_keeps_its_reading_but_no_secret)
{
    const struct id secret = add_own_secret("a");

    deploy_with_bind(/*is_read_only=*/false);
    remove_stack();
    assert_int_equal(
        world_apply(&t.l.w, admit_data_remove(world_admit(&t.l.w), OBJECT_SECRET, &secret)), 0);
    stack_run(70);
    assert_string_equal(stack_former_reading(t.l.w.store, "blog"), "swarm");
    assert_int_equal(store_count(t.l.w.store, OBJECT_SECRET), 0);
}

TEST(test_a_removed_stack_without_data_leaves_nothing)
{
    deploy_with_bind(/*is_read_only=*/true);
    remove_stack();
    assert_int_equal(store_count(t.l.w.store, OBJECT_STACK_CONTENT), 0);
}

TEST(test_a_secret_of_a_running_stack_is_deleted_at_once)
{
    const struct id id = add_own_secret("a");

    assert_int_equal(
        world_apply(&t.l.w, admit_data_remove(world_admit(&t.l.w), OBJECT_SECRET, &id)), 0);
    assert_int_equal(store_count(t.l.w.store, OBJECT_SECRET), 0);
}

TEST(test_a_stack_that_is_too_large_keeps_what_fits_and_names_the_rest)
{
    static char text[60000];
    struct str_map_item labels[] = { { unconst(STACK_LABEL), unconst("blog") },
                                     { unconst("text"), text } };
    struct service_spec spec = service("blog_db")->spec; /* borrows */
    struct task_container container = { .image = spec.task.container->image };
    struct str_list unkept = { 0 };
    struct id ids[24];
    char name[16];
    wall_ns time;

    memset(text, 'x', sizeof(text) - 1);
    spec.name = name;
    spec.labels = (struct str_map){ labels, ARRAY_LEN(labels) };
    spec.task.container = &container;
    for (size_t i = 0; i < ARRAY_LEN(ids); i++) {
        (void)snprintf(name, sizeof(name), "blog_%zu", i);
        assert_int_equal(
            world_apply(&t.l.w, admit_service_create(world_admit(&t.l.w), &spec, &ids[i])), 0);
    }
    remove_stack();
    time = t.l.w.now.wall;
    for (size_t i = 0; i < ARRAY_LEN(ids); i++)
        assert_int_equal(world_apply(&t.l.w, admit_service_remove(world_admit(&t.l.w), &ids[i])),
                         0);
    stack_run(10);
    assert_int_equal(stack_unkept_services(t.l.w.store, "blog", &unkept), 0);
    assert_in_range(unkept.count, 1, ARRAY_LEN(ids) / 2);
    assert_int_equal(ask_clone("old", time), 0);
    assert_int_equal(answer.warnings.count, unkept.count);
    assert_int_equal(answer.services.count + unkept.count, ARRAY_LEN(ids) + 1);
    str_list_clear(&unkept);
}

TEST(test_doctor_advises_to_cancel_a_clone_that_makes_no_progress)
{
    struct cluster_health health = { 0 };

    t.never_installs = true;
    assert_int_equal(ask_clone("old", t.l.w.now.wall), 0);
    stack_run(10);
    assert_int_equal(health_check_stacks(t.l.w.store, t.l.w.now.wall, &health), 0);
    assert_int_equal(health.findings.count, 0);
    assert_int_equal(health_check_stacks(t.l.w.store, t.l.w.now.wall + 1000 * SECOND, &health), 0);
    assert_int_equal(health.findings.count, 1);
    assert_non_null(strstr(health.findings.items[0].remedy, "`shoal operation cancel deploy:old`"));
    fields_deinit(&cluster_health_type, &health);
}

TEST(test_a_failed_clone_does_not_block_the_next)
{
    const wall_ns time = t.l.w.now.wall;

    t.l.failing = t.holder;
    assert_int_equal(ask_clone("old", time), 0);
    expect_end("old", OUTCOME_FAILED, "copying volume blog_data failed: node");
    assert_null(claim("old_data"));
    t.l.failing = NODES;

    t.never_installs = true;
    assert_int_equal(ask_clone("old", time), 0);
    stack_run(10);
    assert_int_equal(stack("old")->deploy.data.phase, DATA_INSTALLING);
    assert_null(service("old_db"));
    assert_int_equal(ask_clone("old", time), ERR_CONFLICT);
    assert_int_equal(cancel("old"), OUTCOME_FAILED);
    expect_end("old", OUTCOME_FAILED, "cancelled");
    t.never_installs = false;

    /* Its deploy fails once it has its volume and its service. */
    assert_int_equal(ask_clone("old", time), 0);
    while (service("old_db") == NULL && stack_is_deploying(stack("old")))
        stack_run(1);
    assert_int_equal(
        world_apply(&t.l.w, admit_service_remove(world_admit(&t.l.w), &service("old_db")->id)), 0);
    expect_end("old", OUTCOME_FAILED, "was removed");
    expect_clone("old", time, "1", 0);
}

/* --- Confirmed points */

/* Returns the time of the deploy's point, for which it waits. */
static wall_ns deploy_unconfirmed(void)
{
    struct service_spec spec;
    struct stack_service changed = { .name = unconst("blog_db"), .spec = &spec };

    t.says[t.holder].points.confirms_marks = true;
    stack_run(2);
    spec = service("blog_db")->spec; /* borrows */
    spec.task.force_update = 1;
    assert_int_equal(
        world_apply(&t.l.w, admit_stack_deploy(
                                world_admit(&t.l.w), "blog",
                                &(struct stack_request){ .services = { &changed, 1 },
                                                         .sequence = stack("blog")->sequence },
                                &(uint64_t){ 0 })),
        0);
    stack_run(20);
    assert_int_equal(service("blog_db")->spec.task.force_update, 0);
    assert_int_not_equal(points()->mark_at, 0);
    return stack_last(stack("blog"))->point_at;
}

static void confirm(wall_ns asked, wall_ns own)
{
    t.says[t.holder].points.mark_served = asked;
    t.says[t.holder].points.mark_time = own;
}

static void expect_deployed(size_t without_point)
{
    expect_end("blog", OUTCOME_DONE, "");
    assert_int_equal(service("blog_db")->spec.task.force_update, 1);
    assert_int_equal(stack_last(stack("blog"))->without_point.count, without_point);
}

/* Confirms the point of `asked` with a later time, and returns the time of the point that replaces it. */
static wall_ns confirm_late(wall_ns asked)
{
    confirm(asked, asked + 1);
    for (int i = 0; i < 20 && stack_last(stack("blog"))->point_at == asked; i++)
        stack_run(1);
    assert_true(stack_last(stack("blog"))->point_at > asked);
    assert_int_equal(points()->mark_at, stack_last(stack("blog"))->point_at);
    assert_null(marks_find(points(), asked));
    assert_int_equal(service("blog_db")->spec.task.force_update, 0);
    return points()->mark_at;
}

TEST(test_a_deploy_replaces_a_point_that_was_late)
{
    const wall_ns again = confirm_late(deploy_unconfirmed());

    confirm(again, again);
    expect_deployed(0);
    assert_int_equal(stack_last(stack("blog"))->point_at, again);
    assert_int_equal(marks_find(points(), again)->cause, MARK_DEPLOY);
    assert_int_equal(marks_find(points(), again)->revision, stack_last(stack("blog"))->number);
}

TEST(test_a_deploy_names_a_volume_whose_points_are_always_late)
{
    wall_ns asked = deploy_unconfirmed();

    for (int i = 0; i < 2; i++) {
        asked = confirm_late(asked);
        stack_run(20);
    }
    confirm(asked, asked + 1);
    expect_deployed(1);
    assert_true(marks_find(points(), asked)->is_late);
}

TEST(test_a_deploy_waits_for_its_point_and_requests_get_the_holders_time_of_it)
{
    /* A holder whose clock is ahead is not late if it answers before the time of the mark. */
    const wall_ns asked = confirm_late(deploy_unconfirmed()), own = asked + 3600 * SECOND;
    struct rewind_target target = { unconst("blog_data"), asked };

    confirm(asked, own);
    expect_deployed(0);
    assert_string_equal(marks_find(points(), asked)->name, "blog");
    assert_int_equal(ask_clone("old", asked), 0);
    assert_int_equal(points()->pins.items[0].time, own);
    assert_int_equal(claim("old_data")->clone.point.time, own);
    expect_end("old", OUTCOME_DONE, "");
    assert_int_equal(world_apply(&t.l.w, admit_volume_rewind(
                                             world_admit(&t.l.w),
                                             &(struct rewind_request){ .targets = { &target, 1 } },
                                             &(struct id){ "" })),
                     0);
    assert_int_equal(points()->rewind.target, own);
}

TEST(test_a_deploy_names_a_volume_whose_holder_has_no_room_for_its_point)
{
    confirm(deploy_unconfirmed(), 0);
    expect_deployed(1);
}

TEST(test_a_deploy_waits_only_so_long_for_its_point)
{
    (void)deploy_unconfirmed();
    stack_run(45);
    expect_deployed(1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            test_the_point_is_pinned_until_the_data_has_followed_the_services, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_no_service_changes_unless_the_holder_has_the_point,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_the_newer_services_return_if_the_rewind_fails, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(
            test_a_rollback_that_is_cancelled_leaves_the_state_before_it, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            test_a_rollback_can_also_be_cancelled_while_its_rewind_writes, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_pin_ends_with_its_stack, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_deploy_replaces_a_point_that_was_late, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_a_deploy_names_a_volume_whose_points_are_always_late,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            test_a_clone_has_the_spec_of_its_time_and_starts_on_its_copy, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            test_a_removed_stack_with_a_writable_bind_keeps_its_reading_but_no_secret,
            set_up_without_stack, tear_down),
        cmocka_unit_test_setup_teardown(test_a_removed_stack_without_data_leaves_nothing,
                                        set_up_without_stack, tear_down),
        cmocka_unit_test_setup_teardown(test_the_specs_of_a_removed_stack_go_with_its_points,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_missing_secret_is_refused_before_anything_is_copied,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_the_id_of_an_earlier_revision_cancels_no_rollback,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            test_a_write_delay_gives_the_holder_longer_before_the_point_of_a_deploy, set_up,
            tear_down),
        cmocka_unit_test_setup_teardown(test_a_failed_clone_does_not_block_the_next, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_a_rollback_follows_its_volume_off_a_drained_node,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_points_are_freed_once_no_pin_needs_them, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_a_volume_becomes_plain_once_its_clone_is_copied,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            test_a_clone_gets_the_secret_that_was_removed_with_the_stack, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_the_secret_of_a_removed_stack_goes_with_its_points,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_secret_of_a_running_stack_is_deleted_at_once, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(
            test_a_stack_that_is_too_large_keeps_what_fits_and_names_the_rest, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            test_doctor_advises_to_cancel_a_clone_that_makes_no_progress, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            test_a_deploy_waits_for_its_point_and_requests_get_the_holders_time_of_it, set_up,
            tear_down),
        cmocka_unit_test_setup_teardown(
            test_a_deploy_names_a_volume_whose_holder_has_no_room_for_its_point, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_deploy_waits_only_so_long_for_its_point, set_up,
                                        tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
