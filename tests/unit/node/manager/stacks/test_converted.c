/* A failed deploy leaves a service on the volume that its bind has become, once it may have served from it. */
#include "node/manager/stacks/run.h"
#include "node/shared/object/project_files.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_sketch.h"

/* s1 has failed the deploy with a volume, where its earlier spec, that of s2, has a bind. */
#define VOLUME_OF_PATH                                                           \
    MOUNTS(s1, 0, v1)                                                            \
    ".target=/d s1.spec.labels[" LABEL_STACK_READING "]=compose "                \
    "s1.container.labels[" LABEL_FILES "]=[{\"Target\":\"/d\",\"Path\":\"./d\"," \
    "\"Use\":\"data\"}] "
#define BASELINE "h1 " VOLUME_OF_PATH "s2.image=web .mounts.0.type=bind .source=/srv/d .target=/d"

#define RUNS(t, since)             " " #t ".running_since=" since " .updated_at=" since " .container_id=c "
#define ENDED(t, state, since, at) RUNS(t, since) #t ".state=" #state " .timestamp=" at " "
#define CRASHED(t)                 ENDED(t, failed, "-60s", "-59s")

static void ask_if_blamed(struct plan *p, const char *blamed)
{
    const struct service_spec *failed = &object_service(sketch_get(p, "s1"))->spec;
    struct service_spec good = object_service(sketch_get(p, "s2"))->spec; /* borrows */
    int rc;

    good.name = failed->name;
    rc = conversion_is_in_use(p->store, &(struct conversion){ &good, failed, blamed }, STATE_NOW);
    p->err = MIN(rc, 0);
    say_whether(rc > 0);
}

static void ask_of_blamed(struct plan *p)
{
    ask_if_blamed(p, "s1");
}

static void ask_of_bystander(struct plan *p)
{
    ask_if_blamed(p, "s3");
}

TEST(test_the_failed_service_leaves_its_volume_only_if_it_never_came_up)
{
    static const struct sketch_case cases[] = {
        { "it has no task", "", "no" },
        { "its task got no container", "t1.state=rejected", "no" },
        { "it crashes at each start", CRASHED(t1) CRASHED(t2), "no" },
        { "it crashed just too early", ENDED(t1, failed, "-60s", "-55001ms"), "no" },
        { "it crashed after it had served", ENDED(t1, failed, "-60s", "-55s"), "yes" },
        { "it was stopped, and never crashed", ENDED(t1, shutdown, "-60s", "-59s"), "yes" },
        { "the next attempt has just begun", CRASHED(t1) RUNS(t2, "-1s"), "no" },
        { "the next attempt is not ready", CRASHED(t1) "t2.state=starting .container_id=c", "no" },
        { "another task serves", CRASHED(t1) RUNS(t2, "-5s"), "yes" },
        { "the clock of that task's node is ahead",
          CRASHED(t1) RUNS(t2, "-30s") "t2.running_since=+20s", "yes" },
        { "a task that serves has no such volume", CRASHED(t1) RUNS(t2, "-1h") "t2.image=old",
          "no" },
    };

    check_answers(BASELINE, cases, ask_of_blamed);
}

TEST(test_another_service_keeps_its_volume_once_it_has_started)
{
    static const struct sketch_case cases[] = {
        { "it has no task", "", "no" },
        { "it has just started", RUNS(t1, "-1s"), "yes" },
        { "it has crashed too", CRASHED(t1), "yes" },
    };

    check_answers(BASELINE, cases, ask_of_bystander);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_failed_service_leaves_its_volume_only_if_it_never_came_up),
        cmocka_unit_test(test_another_service_keeps_its_volume_once_it_has_started),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
