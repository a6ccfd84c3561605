/* The job of a one-off command: its node, its spec, its volumes and its lease. */
#include <errno.h>

#include "node/manager/claims/task_group.h"
#include "node/manager/claims/wanted.h"
#include "node/manager/orchestrator/one_off.h"
#include "node/shared/store/acts_as.h"
#include "tests/unit/node/manager/support_sketch.h"

/* s2 is a one-off job of s1, and t2 its task. */
#define ONE_OFF " s2.spec.name=s1-run-0s2000000000 s2.checks=s1 s2.job_status.last_execution=-1m "

/* Calls `show` with the job, or says why there is none. */
static void with_job(struct plan *p, void (*show)(const struct service *job, const struct node *n))
{
    char word[] = "migrate", variable[] = "B=mine", *args[] = { word }, *env[] = { variable };
    const struct one_off_command command = { .args = { args, 1 }, .env = { env, 1 } };
    struct service job = { .id = sketch_id("s2") };
    struct errmsg why = { "" };
    struct id node;
    int rc =
        one_off_make(p->store, object_service(sketch_get(p, "s1")), &command, &job, &node, &why);

    if (rc == 0)
        show(&job, store_node(p->store, &node));
    else if (rc == -ENOMEM)
        p->err = rc;
    else
        say("%.*s", (int)strcspn(why.text, ",;"), why.text);
    fields_deinit(&service_type, &job);
}

static void show_node(const struct service *job, const struct node *n)
{
    assert_true(service_is_one_off(job));
    assert_non_null(strstr(job->spec.task.placement->constraints.items[0], n->id.text));
    say("%s", node_name(n));
}

static void say_node(struct plan *p)
{
    with_job(p, show_node);
}

TEST(test_it_runs_where_the_data_is_or_not_at_all)
{
    static const struct sketch_case cases[] = {
        { "beside a task", "t1.node_id=h2", "h2" },
        { "that of the lowest slot", "t1.slot=2 t2.node_id=h3", "h3" },
        { "or the primary", "t1 t2.slot=2 t2.node_id=h3 t2.status.primary", "h3" },
        { "on the holder, without a task", "v1.node_id=h3", "h3" },
        { "on the holder, whatever else runs", "t1 v1.node_id=h3", "h3" },
        { "not on a holder of another service's data", "t1 v1.node_id=h3 v1.services.0=x", "h1" },
        { "where a directory without a claim is", LISTS(h2, v1), "h2" },
        { "on a node that takes tasks", "h1.availability=drain", "h2" },
        { "that the service may use", "s1.constraints.0=node.hostname==h3", "h3" },
        { "not without its holder", "v1 h1.state=down", "volume v1 of service s1 is on node h1" },
        { "nor without its directory", LISTS(h2, v1) "h2.state=down",
          "a command of service s1 must run on node h2" },
        { "nor anywhere", "s1.constraints.0=node.hostname==h9",
          "no node fits the placement of service s1" },
        { "not of a check", "s1.checks=s3", "s1 is a job that checks canaries" },
    };

    check_answers("h1 h2 h3" MOUNTS(s1, 0, v1) ".target=/d", cases, say_node);
}

static void show_spec(const struct service *job, UNUSED const struct node *n)
{
    const struct task_container *c = job->spec.task.container;

    assert_null(job->spec.endpoint);
    assert_true(str_is_empty(c->hostname));
    assert_int_equal(job->spec.labels.count, 0);
    assert_int_equal(job->spec.task.networks.items[0].aliases.count, 0);
    assert_int_equal(job->spec.task.restart->condition, RESTART_NONE);
    say("%s", c->args.items[0]);
    for (size_t i = 0; i < c->env.count; i++)
        say(" %s", c->env.items[i]);
    for (size_t i = 0; i < c->mounts.count; i++)
        say(" %s", c->mounts.items[i].source);
    for (size_t i = 0; i < c->labels.count; i++)
        say(" %s", c->labels.items[i].key);
}

static void say_spec(struct plan *p)
{
    with_job(p, show_spec);
}

TEST(test_it_has_the_service_s_data_and_rights_and_none_of_its_names)
{
    static const struct sketch_case cases[] = {
        { "the command", "s1.args.0=serve", "migrate B=mine" },
        { "variables", "s1.env.0=B=theirs s1.env.1=BB=1", "migrate B=mine BB=1" },
        { "the volumes of its model",
          "t1.slot=2 t1.service_name=s1 s1.mounts.0.type=volume .target=/d "
          ".source={{.Service.Name}}-{{.Task.Slot}}",
          "migrate B=mine s1-2" },
        { "rights, but no labels for proxies",
          "s1.container.labels[traefik.enable]=true s1.container.labels[" LABEL_PRIVILEGED "]=true",
          "migrate B=mine " LABEL_PRIVILEGED },
    };

    check_answers(
        "h1 s1.container.hostname=db s1.spec.labels[a]=b s1.spec.task.networks.0.target=n "
        ".aliases.0=db",
        cases, say_spec);
}

static void say_volumes(struct plan *p)
{
    const struct task *t = object_task(sketch_get(p, "t2"));
    const struct wanted_volumes all = volumes_of_task(p, t);

    say("%s: %s", task_acts_as(p->store, t),
        all.count == 0 || all.items[0].is_shared ? "no claim" : "claim");
}

TEST(test_it_claims_only_what_its_service_would)
{
    static const struct sketch_case cases[] = {
        { "one replica", "", "s1: claim" },
        { "a directory on each node", "s1.replicas=3", "s1: no claim" },
        { "a claim that exists", "s1.replicas=3 v1", "s1: claim" },
        { "a global service", "s1.replicated= s1.global", "s1: no claim" },
        { "a user's service of such a name",
          "s1.replicas=3 s2.checks=", "s1-run-0s2000000000: claim" },
    };

    check_answers("h1 s1" ONE_OFF "t2.service_id=s2 t2.service_name=s1-run-0s2000000000" MOUNTS(
                      t2, 0, v1) ".target=/d t2.image=web",
                  cases, say_volumes);
}

static void expire(struct plan *p)
{
    one_off_expire(p, object_service(sketch_get(p, "s2")));
}

TEST(test_the_leader_removes_it_when_its_lease_has_run_out)
{
    static const struct sketch_case cases[] = {
        { "renewed in time", "s2.last_execution=-119s", "" },
        { "not renewed", "s2.last_execution=-120s", "-s2" },
        { "its service is gone", "-s1", "-s2" },
    };

    check_effects("h1 s1" ONE_OFF, cases, expire);
}

#define RUNS " t2.service_id=s2 t2.service_name=s1-run-0s2000000000 t2.desired_state=complete "

TEST(test_the_leader_removes_it_when_it_is_in_the_way)
{
    static const struct sketch_case cases[] = {
        { "nothing happens", CLAIMS(t2, v1) "v1", "" },
        { "a paused node", "h1.availability=pause", "" },
        { "a drain", "h1.availability=drain", "-s2" },
        { "a drain of another node", "h2.availability=drain", "" },
        { "it has ended, and its client gets the status",
          "h1.availability=drain t2.status.state=complete", "" },
        { "a drain that is still copying its volume", CLAIMS(t2, v1) "v1 h1.availability=drain",
          "" },
        { "a move that waits for the volume's tasks",
          CLAIMS(t2, v1) MOVE "v1.move.copy.phase=stopping", "-s2" },
        { "a failover", CLAIMS(t2, v1) "v1.node_id=h2", "-s2" },
    };

    check_effects("h1 h2 s1" ONE_OFF RUNS, cases, expire);
}

static void say_walks(struct plan *p)
{
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_SERVICE, struct service, s)
        say("%.6s ", s->spec.name);
    say("of");
    STORE_EACH_STORED (&it, p->store, OBJECT_SERVICE, struct service, s)
        say(" %.6s", s->spec.name);
}

TEST(test_a_walk_of_services_sees_it_only_if_it_asks)
{
    static const struct sketch_case cases[] = {
        { "last", "s1", "s1 of s1 s1-run" },
        { "first", "s3", "s3 of s1-run s3" },
        { "alone", "", "of s1-run" },
        { "two in a row", "s1 s3.spec.name=s1-run-0s3000000000 s3.checks=s1 s4",
          "s1 s4 of s1 s1-run s1-run s4" },
        { "a check of canaries is a service", "s2.spec.name=check", "check of check" },
    };

    check_answers(ONE_OFF, cases, say_walks);
}

static void say_group(struct plan *p)
{
    say("%zu", group_by_tasks(p, object_volume(sketch_get(p, "v1"))).service_count);
}

TEST(test_it_does_not_tie_a_volume_to_its_node)
{
    static const struct sketch_case cases[] = {
        { "a command", "", "1" },
        { "a job", "s2.checks=", "2" },
    };

    check_answers("h1 v1" MOUNTS(s1, 0, v1) ".target=/d" ONE_OFF MOUNTS(s2, 0, v1) ".target=/d",
                  cases, say_group);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_it_runs_where_the_data_is_or_not_at_all),
        cmocka_unit_test(test_it_has_the_service_s_data_and_rights_and_none_of_its_names),
        cmocka_unit_test(test_it_claims_only_what_its_service_would),
        cmocka_unit_test(test_the_leader_removes_it_when_its_lease_has_run_out),
        cmocka_unit_test(test_the_leader_removes_it_when_it_is_in_the_way),
        cmocka_unit_test(test_a_walk_of_services_sees_it_only_if_it_asks),
        cmocka_unit_test(test_it_does_not_tie_a_volume_to_its_node),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
