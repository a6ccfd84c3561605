/* Services follow their tags, while the registry fails and leaders change. */
#include <stdio.h>

#include "base/err.h"
#include "base/text/parse.h"
#include "node/manager/images/follow/follow.h"
#include "node/manager/orchestrator/followed.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_volume.h"

#define SEEDS    30
#define VERSIONS 12 /* fewer than a service can reject; every third is bad */

#define ZEROS           "00000000000000000000000000000000000000000000000000000000000000"
#define IMAGE(name)     "'TaskTemplate':{'ContainerSpec':{'Image':'" name "'}}"
#define AT(version)     IMAGE("r.test/web:1@sha256:" ZEROS version)
#define EVERY(interval) "'" LABEL_FOLLOW "':'" interval "'"
#define WINDOW(cron)    EVERY("24h") ",'" LABEL_FOLLOW_WINDOW "':'" cron "'"
#define IN_STACK        ",'" STACK_LABEL "':'s'"
#define SLOWLY          ",'UpdateConfig':{'Monitor':100000000000}"
#define FOLLOWS(labels) "'Labels':{" labels "}," AT("01")

static struct {
    struct world w;
    struct follower f;
    unsigned version; /* of the tag; 0: the registry fails */
    uint64_t retry_after_s;
    unsigned checks;
    bool refuses_pulls; /* of all versions but the first */
} lab;

static void start(void)
{
    memset(&lab, 0, sizeof(lab));
    world_init(&lab.w, 2);
    follower_init(&lab.f, 1);
    lab.version = 1;
}

static void stop(void)
{
    follower_clear(&lab.f);
    world_deinit(&lab.w);
}

static struct id create(const char *members)
{
    struct id id;

    if (create_from(&lab.w, members, &id) < 0)
        fail_msg("%s", world_error.text);
    return id;
}

static unsigned version_in(const struct task_spec *spec)
{
    return (unsigned)leading_uint(strrchr(spec->container->image, ':') + 1);
}

static const struct service *service(const struct id *id)
{
    return store_service(lab.w.store, id);
}

static unsigned version_of(const struct id *id)
{
    return version_in(&service(id)->spec.task);
}

static struct tag_check *decide(void)
{
    for (int i = 0; i < 20; i++) {
        struct admit *a = world_admit(&lab.w);

        assert_int_equal(follower_pass(&lab.f, a, lab.w.now.mono), 0);
        if (a->out->changes.count == 0)
            return follower_begin_check(&lab.f, lab.w.store, lab.w.now.mono);
        assert_int_equal(world_apply(&lab.w, 0), 0);
    }
    fail_msg("the follower does not rest");
    return NULL;
}

static void answer(struct tag_check *check)
{
    struct tag_answer a = { .error = "no answer", .retry_after_s = lab.retry_after_s };
    char digest[96];

    (void)snprintf(digest, sizeof(digest), "sha256:%064u", lab.version);
    follower_end_check(&lab.f, check,
                       lab.version == 0 ? a : (struct tag_answer){ .digest = digest },
                       lab.w.now.mono);
    lab.checks++;
}

static void fail_bad_tasks(void)
{
    struct store_iter it;

    STORE_EACH (&it, lab.w.store, OBJECT_TASK, struct task, t)
        if (t->status.state == TASK_RUNNING && version_in(&t->spec) % 3 == 0) {
            world_report(&lab.w, t, TASK_FAILED, 1);
            (void)world_settle(&lab.w);
            fail_bad_tasks();
            return;
        }
}

static void fail_pulls(void)
{
    struct store_iter it;

    STORE_EACH (&it, lab.w.store, OBJECT_TASK, struct task, t) {
        struct reported row = { .task_id = t->id, .status = t->status }; /* borrows */
        char error[] = "too many requests";

        if (t->status.state != TASK_ASSIGNED || version_in(&t->spec) == 1)
            continue;
        row.status.state = TASK_REJECTED;
        row.status.cause = TASK_CAUSE_IMAGE;
        row.status.err = error;
        assert_int_equal(control_reported(lab.w.control, &t->node_id,
                                          &(struct report){ .sequence = 1, .tasks = { &row, 1 } },
                                          lab.w.now),
                         0);
        (void)world_settle(&lab.w);
        fail_pulls();
        return;
    }
}

static void run(int seconds)
{
    while (seconds-- > 0) {
        fail_bad_tasks();
        world_advance(&lab.w, SECOND);
        if (lab.refuses_pulls)
            fail_pulls();
        world_agents(&lab.w);
        for (struct tag_check *c; (c = decide()) != NULL;)
            answer(c);
    }
}

static size_t refresh(const struct id *id)
{
    struct admit *a = world_admit(&lab.w);
    wall_ns at;

    assert_int_equal(admit_follow_refresh(a, service(id), &at), 0);
    return a->out->changes.count > 0 && world_apply(&lab.w, 0) == 0;
}

static void follow_at_random(uint64_t seed)
{
    const struct id ids[] = { create(
                                  FOLLOWS(EVERY("5s")) ",'UpdateConfig':{'FailureAction':'pause'}"),
                              create(FOLLOWS(EVERY("5s"))), create(FOLLOWS(EVERY("5s") IN_STACK)),
                              create(FOLLOWS(EVERY("9s") IN_STACK)) };
    unsigned tries[ARRAY_LEN(ids)][VERSIONS + 1] = { 0 }, had[ARRAY_LEN(ids)] = { 0 }, bad = 0;
    struct prng p;

    prng_init(&p, seed);
    for (int second = 0; second < 600; second++) {
        if (prng_chance(&p, 0.05))
            lab.version = (unsigned)prng_below(&p, VERSIONS + 1);
        if (prng_chance(&p, 0.02)) {
            change_leader(&lab.w);
            follower_clear(&lab.f);
        }
        run(1);
        for (size_t i = 0; i < ARRAY_LEN(ids); i++) {
            unsigned now = version_of(&ids[i]);

            if (now != had[i] && now % 3 == 0 && tries[i][now]++ > 0)
                fail_msg("seed %d: service %zu tries version %u again", (int)seed, i, now);
            bad += now % 3 == 0;
            had[i] = now;
        }
    }
    assert_true(bad > 0);
    lab.version = 2;
    run(300);
    for (size_t i = 0; i < ARRAY_LEN(ids); i++)
        assert_int_equal(version_of(&ids[i]), 2);
}

TEST(test_a_bad_image_is_tried_once_and_a_good_one_arrives)
{
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        start();
        follow_at_random(seed);
        stop();
    }
}

TEST(test_a_users_rollback_and_update_are_not_undone)
{
    struct tag_check *slow;
    struct id id;

    start();
    id = create(FOLLOWS(EVERY("5s")));
    slow = decide();
    assert_int_equal(update_from(&lab.w, &id, AT("02")), 0);
    pass(&lab.w, 20);
    answer(slow);
    assert_null(decide());
    assert_int_equal(version_of(&id), 2);

    lab.version = 2;
    assert_int_equal(world_apply(&lab.w, admit_service_rollback(world_admit(&lab.w), &id,
                                                                service(&id)->version.index)),
                     0);
    run(60);
    assert_int_equal(update_from(&lab.w, &id, "'Labels':{'a':'b'}"), 0);
    run(60);
    assert_int_equal(version_of(&id), 1);
    assert_true(service(&id)->follow->is_stuck);
    assert_int_equal(update_from(&lab.w, &id, AT("02")), 0);
    run(20);
    assert_false(service(&id)->follow->is_stuck);
    stop();
}

TEST(test_an_image_that_could_not_be_fetched_is_tried_again_ever_more_rarely)
{
    static const char *const specs[][2] = {
        { FOLLOWS(EVERY("5s")), FOLLOWS(EVERY("5s")) },
        { FOLLOWS(EVERY("5s") IN_STACK), FOLLOWS(EVERY("5s") IN_STACK) },
        { FOLLOWS(EVERY("5s") IN_STACK) ",'Mode':{'ReplicatedJob':{}}",
          FOLLOWS(EVERY("5s") IN_STACK) },
    };

    for (size_t i = 0; i < ARRAY_LEN(specs); i++) {
        struct id first, second;

        start();
        first = create(specs[i][0]);
        second = create(specs[i][1]);
        run(20);
        lab.version = 2;
        lab.refuses_pulls = true;
        run(400);
        assert_int_equal(version_of(&second), 1);
        assert_in_range(service(&second)->follow->fetch_failures, 3, 7);
        assert_true(why_says(&lab.w, &second, "could not be downloaded"));
        assert_true(service(&second)->follow->is_stuck);
        lab.refuses_pulls = false;
        run(400);
        assert_int_equal(version_of(&first), 2);
        assert_int_equal(version_of(&second), 2);
        assert_false(service(&second)->follow->is_stuck);
        assert_int_equal(service(&second)->follow->retry_at, 0);
        stop();
    }
}

TEST(test_checks_are_shared_and_obey_the_registry)
{
    size_t entries = 0;
    struct id id;

    start();
    id = create(FOLLOWS(EVERY("1h")));
    (void)create(FOLLOWS(EVERY("1m")));
    run(600);
    assert_in_range(lab.checks, 9, 10);
    lab.version = lab.checks = 0;
    run(600);
    assert_int_equal(lab.checks, 4);
    assert_true(why_says(&lab.w, &id, "cannot check the tag: no answer"));

    (void)create("'Labels':{" EVERY("1s") "}," IMAGE("r.test/other:1"));
    lab.retry_after_s = 100;
    lab.checks = 0;
    for (int i = 0; i < 99; i++) {
        entries += refresh(&id);
        run(1);
    }
    (void)create("'Labels':{" EVERY("1s") "}," IMAGE("r.test/later:1"));
    assert_null(decide());
    assert_int_equal(lab.checks, 1);
    assert_in_range(entries, 10, 11);
    stop();
}

TEST(test_an_update_waits_for_its_window_and_takes_the_image_of_that_time)
{
    struct id id;

    start();
    world_advance(&lab.w, 3600 * SECOND - lab.w.now.wall % (3600 * SECOND));
    id = create(FOLLOWS(WINDOW("5 * * * *")));
    run(20);
    lab.version = 2;
    assert_int_equal(refresh(&id), 1);
    run(279);
    assert_int_equal(version_of(&id), 1);
    assert_true(why_says(&lab.w, &id, "waiting for the window"));
    lab.version = 4;
    run(1);
    assert_int_equal(version_of(&id), 4);
    assert_int_equal(lab.checks, 3);
    stop();
}

TEST(test_a_deploy_for_a_tag_and_its_rollback_change_only_images)
{
    for (unsigned version = 2; version <= 3; version++) {
        struct id web, other, added;

        start();
        web = create(FOLLOWS(EVERY("5s") IN_STACK));
        other = create(FOLLOWS("'a':''" IN_STACK));
        run(20);
        lab.version = version;
        for (int i = 0; i < 20 && version_of(&web) == 1; i++)
            run(1);
        assert_int_equal(update_from(&lab.w, &web, "'TaskTemplate':{'ForceUpdate':7}"), 0);
        assert_int_equal(update_from(&lab.w, &other, AT("04")), 0);
        added = create(FOLLOWS("'a':''" IN_STACK));
        run(100);
        assert_non_null(service(&added));
        assert_int_equal(version_of(&other), 4);
        assert_int_equal(version_of(&web), version == 2 ? 2 : 1);
        assert_true(version == 3 || service(&web)->spec.task.force_update == 7);
        stop();
    }
}

TEST(test_a_tag_waits_for_the_change_before_it)
{
    static const char *const specs[] = { FOLLOWS(EVERY("5s")) SLOWLY,
                                         FOLLOWS(EVERY("5s") IN_STACK) SLOWLY };
    static const char *const reasons[] = { "waiting for the change", "is being deployed" };

    for (size_t i = 0; i < ARRAY_LEN(specs); i++) {
        struct id id;

        start();
        id = create(specs[i]);
        run(120);
        lab.version = 2;
        run(30);
        lab.version = 4;
        run(30);
        assert_int_equal(version_of(&id), 2);
        assert_true(why_says(&lab.w, &id, reasons[i]));
        run(120);
        assert_int_equal(version_of(&id), 4);
        stop();
    }
}

TEST(test_different_windows_in_a_stack_are_reported)
{
    struct id a, b;

    start();
    world_advance(&lab.w, 3600 * SECOND - lab.w.now.wall % (3600 * SECOND));
    lab.version = 2;
    a = create(FOLLOWS(WINDOW("10 * * * *") IN_STACK));
    b = create(FOLLOWS(WINDOW("20 * * * *") IN_STACK));
    run(60);
    assert_true(why_says(&lab.w, &a, "different windows") ||
                why_says(&lab.w, &b, "different windows"));
    stop();
}

TEST(test_neither_many_webhooks_nor_an_old_answer_hold_a_service_up)
{
    struct id id;

    start();
    id = create(FOLLOWS(EVERY("24h")));
    for (int i = 0; i < 100; i++) {
        lab.version = i < 30 ? 1 : 3;
        pass(&lab.w, 1);
        (void)refresh(&id);
        fail_bad_tasks();
        for (struct tag_check *c; (c = decide()) != NULL;)
            answer(c);
    }
    assert_true(service(&id)->follow->is_stuck);
    run(30);
    lab.version = 4;
    assert_int_equal(update_from(&lab.w, &id, AT("04")), 0);
    run(30);
    assert_false(service(&id)->follow->is_stuck);
    stop();
}

TEST(test_what_cannot_be_followed_is_refused)
{
    static const char *const specs[] = {
        FOLLOWS(EVERY("0s")),
        FOLLOWS(WINDOW("02:00-04:00")),
        FOLLOWS(WINDOW("@every 1h")),
        FOLLOWS(WINDOW("* * 30 2 *")),
        FOLLOWS(WINDOW("CRON_TZ=Nowhere * * * * *")),
        FOLLOWS("'" LABEL_FOLLOW_WINDOW "':'* * * * *'"),
        "'Labels':{" EVERY("1m") "}," IMAGE("web@sha256:" ZEROS "01"),
        "'Labels':{" EVERY("1m") "}," IMAGE("shoal.alt/web:1"),
        "'Labels':{" EVERY("1m") "},'Mode':{'ReplicatedJob':{}}",
    };
    struct id id;

    start();
    for (size_t i = 0; i < ARRAY_LEN(specs); i++)
        if (create_from(&lab.w, specs[i], &id) != ERR_INVALID ||
            strstr(world_error.text, LABEL_FOLLOW) == NULL)
            fail_msg("%s: %s", specs[i], world_error.text);
    stop();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_bad_image_is_tried_once_and_a_good_one_arrives),
        cmocka_unit_test(test_a_users_rollback_and_update_are_not_undone),
        cmocka_unit_test(test_an_image_that_could_not_be_fetched_is_tried_again_ever_more_rarely),
        cmocka_unit_test(test_checks_are_shared_and_obey_the_registry),
        cmocka_unit_test(test_an_update_waits_for_its_window_and_takes_the_image_of_that_time),
        cmocka_unit_test(test_a_deploy_for_a_tag_and_its_rollback_change_only_images),
        cmocka_unit_test(test_a_tag_waits_for_the_change_before_it),
        cmocka_unit_test(test_different_windows_in_a_stack_are_reported),
        cmocka_unit_test(test_neither_many_webhooks_nor_an_old_answer_hold_a_service_up),
        cmocka_unit_test(test_what_cannot_be_followed_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
