/* The leader runs a deploy to its end, whoever dies meanwhile. */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "node/manager/explain/health.h"
#include "node/manager/operations/operations.h"
#include "node/manager/orchestrator/outcome.h"
#include "node/manager/stacks/stacks.h"
#include "node/shared/https/hosts.h"
#include "node/shared/https/proxy.h"
#include "node/shared/object/slot_data.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_volume.h"

#define SEEDS 40

/* The stack "s": job waits for db, web for job. The services db and web swap their ports, and their host
 * names, with each version. Even versions have the service extra, and each has a secret of its own. */
enum { DB, JOB, WEB, EXTRA, SERVICES };
static const char *const names[SERVICES] = { "s_db", "s_job", "s_web", "s_extra" };

enum flaw { SOUND, CRASHES, REFUSED };

struct release {
    int number;
    enum flaw flaw;
    int flawed; /* the service */
    struct stack_settings settings;
};

static const struct service *service(const struct world *w, int which)
{
    return object_service(store_find_name(w->store, OBJECT_SERVICE, names[which]));
}

static int version_of(const struct world *w, int which)
{
    const struct service *s = service(w, which);

    return s == NULL ? 0 : s->spec.task.container->env.items[0][2] - '0';
}

static const struct stack *the_stack(const struct world *w)
{
    return stack_named(w->store, "s");
}

static const struct stack_revision *last(const struct world *w)
{
    return stack_last(the_stack(w));
}

static void start_world(struct world *w)
{
    const struct network_spec network = { .name = (char[]){ HTTPS_PROXY } };
    json_t *json = https_proxy_spec();
    struct service_spec spec;
    struct id id;

    world_init(w, 2);
    assert_int_equal(world_apply(w, admit_network_create(world_admit(w), &network, &id)), 0);
    assert_int_equal(fields_from_json(&service_spec_type, json, 0, &spec, &world_error), 0);
    assert_int_equal(world_apply(w, admit_service_create(world_admit(w), &spec, &id)), 0);
    fields_deinit(&service_spec_type, &spec);
    json_decref(json);
}

static json_t *service_json(const struct release *r, int which, const char *secret)
{
    bool is_flawed = r->flawed == which;
    int side = (r->number + (which == WEB)) % 2;
    json_t *spec = json_pack(
        "{s:s, s:{s:s}, s:{s:{s:s, s:[o], s:[{s:s, s:s, s:{s:s}}]}}}", "Name", names[which],
        "Labels", STACK_LABEL, "s", "TaskTemplate", "ContainerSpec", "Image",
        is_flawed && r->flaw == CRASHES ? "bad:1" : "web:1", "Env", json_sprintf("V=%d", r->number),
        "Secrets", "SecretID", STACK_NO_ID, "SecretName", secret, "File", "Name", "word");

    if (is_flawed && r->flaw == REFUSED)
        json_object_set_new(spec, "Networks", json_pack("[{s:s}]", "Target", "nowhere"));
    if (which == JOB)
        json_object_set_new(spec, "Mode", json_pack("{s:{}}", "ReplicatedJob"));
    if (which == DB || which == WEB) {
        json_object_set_new(
            spec, "EndpointSpec",
            json_pack("{s:[{s:i, s:i}]}", "Ports", "TargetPort", 80, "PublishedPort", 8080 + side));
        if (side == 1) /* this port has an address, which has to move with it */
            json_object_set_new(
                json_object_get(json_object_get(spec, "TaskTemplate"), "ContainerSpec"), "Labels",
                json_pack("{s:s}", "shoal.publish.8081.tcp", "127.0.0.1"));
        json_object_set_new(json_object_get(spec, "Labels"), LABEL_HTTPS_HOSTS,
                            json_sprintf("side%d.test", side));
    }
    return json_pack("{s:s, s:o, s:o}", "Name", names[which], "Spec", spec, "After",
                     which == JOB || which == WEB ? json_pack("[s]", names[which - 1])
                                                  : json_array());
}

/* Does what a client does before it asks. The result is owned. */
static struct stack_request prepare(struct world *w, const struct release *r)
{
    struct str_map_item labels[] = { { (char[]){ STACK_LABEL }, (char[]){ "s" } },
                                     { (char[]){ LABEL_STACK_VERSION_OF }, (char[]){ "word" } } };
    char name[16];
    struct secret_spec secret = { .name = name,
                                  .labels = { labels, 2 },
                                  .data = { (uint8_t[]){ "swordfish" }, 9 } };
    json_t *services = json_array(), *parts, *json;
    struct stack_request request;
    struct id id;

    (void)snprintf(name, sizeof(name), "word.%d", r->number);
    if (store_find_name(w->store, OBJECT_SECRET, name) == NULL)
        assert_int_equal(
            world_apply(w, admit_data_create(world_admit(w), OBJECT_SECRET, &secret, &id)), 0);
    for (int i = 0; i < (r->number % 2 == 0 ? SERVICES : EXTRA); i++)
        json_array_append_new(services, service_json(r, i, name));
    parts = json_pack("[{s:s, s:s}]", "Kind", "secrets", "Name", name);
    json = json_pack("{s:o, s:O, s:o, s:o}", "Services", services, "Parts", parts, "Created", parts,
                     "Token", json_sprintf("%llu", (unsigned long long)w->index));
    if (fields_from_json(&stack_request_type, json, FIELDS_JSON_STRICT, &request, &world_error) < 0)
        fail_msg("%s", world_error.text);
    json_decref(json);
    request.settings = r->settings;
    request.settings.prunes = true;
    request.settings.timeout = 60 * SECOND;
    request.sequence = the_stack(w) == NULL ? 0 : the_stack(w)->sequence;
    return request;
}

static int ask(struct world *w, const struct stack_request *request)
{
    struct admit *a = world_admit(w);
    uint64_t revision;

    a->author = "ann";
    return world_apply(w, admit_stack_deploy(a, "s", request, &revision));
}

static void submit(struct world *w, struct release r)
{
    struct stack_request request = prepare(w, &r);

    if (ask(w, &request) < 0)
        fail_msg("%s", world_error.text);
    fields_deinit(&stack_request_type, &request);
}

static void run_agents(struct world *w)
{
    struct store_iter it;

    world_fetch_all(w);
    STORE_EACH (&it, w->store, OBJECT_TASK, struct task, t) {
        enum task_state to = t->desired_state >= TASK_SHUTDOWN ? TASK_SHUTDOWN : t->desired_state;

        if (t->status.state < TASK_ASSIGNED || t->status.state >= to ||
            task_state_is_terminal(t->status.state))
            continue;
        if (to != TASK_SHUTDOWN && to >= TASK_RUNNING &&
            strcmp(t->spec.container->image, "bad:1") == 0)
            to = TASK_FAILED;
        world_report(w, t, to, to == TASK_FAILED);
    }
}

/* A service gets its new spec only after the one before it is ready with its own. */
static void assert_order(struct world *w, const int before[SERVICES])
{
    for (int i = JOB; i <= WEB && !the_stack(w)->deploy.is_undoing; i++) {
        struct change_outcome v;

        if (version_of(w, i) == before[i])
            continue;
        assert_int_equal(version_of(w, i - 1), version_of(w, i));
        assert_int_equal(outcome_read(w->store, w->now.wall, service(w, i - 1), 0, &v), 0);
        if (v.done != v.wanted)
            fail_msg("%s did not wait: %s", names[i], v.reason);
    }
}

/* One pass. `dice` may end the leader before or after its entry is in the log; NULL: it lives. */
static void step(struct world *w, struct prng *dice, unsigned one_in)
{
    bool dies = dice != NULL && prng_u64(dice) % one_in == 0;
    struct control_output out;
    int before[SERVICES];

    for (int i = 0; i < SERVICES; i++)
        before[i] = version_of(w, i);
    assert_int_equal(control_pass(w->control, w->store, w->now, &out), 0);
    if (out.plan.changes.count == 0) {
        fields_deinit(&transaction_type, &out.plan);
        if (out.deadline_ns > w->now.mono)
            world_advance(w, SECOND);
        run_agents(w);
        return;
    }
    if (dies && prng_u64(dice) % 2 == 0)
        fields_deinit(&transaction_type, &out.plan);
    else
        world_plan(w, &out);
    if (dies) {
        change_leader(w);
        run_agents(w);
    }
    if (the_stack(w) != NULL)
        assert_order(w, before);
}

static enum outcome_state finish(struct world *w)
{
    for (int i = 0; i < 2000 && stack_is_deploying(the_stack(w)); i++)
        step(w, NULL, 0);
    return last(w)->state;
}

static enum outcome_state deploy(struct world *w, struct release r)
{
    submit(w, r);
    return finish(w);
}

static void assert_runs(struct world *w, int version)
{
    for (int i = 0; i < SERVICES; i++)
        assert_int_equal(version_of(w, i), i < EXTRA || version % 2 == 0 ? version : 0);
    for (int i = DB; version != 0 && i <= WEB; i += WEB) {
        const struct service *s = service(w, i);
        int side = (version + (i == WEB)) % 2;

        assert_int_equal(s->endpoint.ports.count, 1);
        assert_int_equal(s->endpoint.ports.items[0].published_port, 8080 + side);
        assert_int_equal(str_map_get(&s->spec.labels, LABEL_HTTPS_HOSTS)[4], '0' + side);
        assert_int_equal(world_count(w, &s->id, TASK_RUNNING), 1);
    }
}

static bool has_secret(const struct world *w, const char *name)
{
    return store_find_name(w->store, OBJECT_SECRET, name) != NULL;
}

static bool is_partial(const struct world *w)
{
    bool result;

    assert_int_equal(stack_is_partial(w->store, the_stack(w), w->now.wall, &result), 0);
    return result;
}

/* Returns whether the last release was sound. */
static bool run_seed(struct world *w, struct prng *dice, unsigned one_in, int *version)
{
    struct release r = { .number = 2 };
    struct stack_request request;
    uint64_t replace_at = prng_u64(dice) % 120;

    for (;; r.number++) {
        r.flaw = prng_u64(dice) % 2 == 0 ? SOUND : (enum flaw)(CRASHES + prng_u64(dice) % 2);
        r.flawed = (int)(prng_u64(dice) % EXTRA);
        request = prepare(w, &r);
        assert_int_equal(ask(w, &request), 0);
        for (uint64_t i = 0; i < 300 && stack_is_deploying(the_stack(w)); i++) {
            if (r.number == 2 && i == replace_at)
                break;
            step(w, dice, one_in);
            if (prng_u64(dice) % 16 == 0) /* the answer was lost with the client's manager */
                assert_int_equal(ask(w, &request), 0);
        }
        fields_deinit(&stack_request_type, &request);
        *version = r.number;
        if (r.number > 2 || !stack_is_deploying(the_stack(w)))
            return r.flaw == SOUND;
    }
}

TEST(test_a_deploy_finishes_or_reverts_whenever_the_leader_dies)
{
    static struct world w;
    unsigned ends[2] = { 0 };

    for (unsigned seed = 0; seed < SEEDS; seed++) {
        struct prng dice;
        int version;
        bool is_sound;

        prng_init(&dice, seed);
        start_world(&w);
        assert_int_equal(deploy(&w, (struct release){ .number = 1 }), OUTCOME_DONE);
        is_sound = run_seed(&w, &dice, seed % 2 == 0 ? 1 : 5, &version);
        if (finish(&w) != (is_sound ? OUTCOME_DONE : OUTCOME_ROLLED_BACK))
            fail_msg("seed %u: %d, %s", seed, (int)last(&w)->state, last(&w)->reason);
        assert_runs(&w, is_sound ? version : 1);
        assert_int_equal(last(&w)->number, version);
        assert_int_equal(stack_rollback_target(the_stack(&w), is_partial(&w)), is_sound ? 1 : 0);
        assert_int_equal(store_count(w.store, OBJECT_STACK_CONTENT), is_sound ? 2 : 1);
        assert_int_equal(store_count(w.store, OBJECT_SECRET), is_sound ? 2 : 1);
        if (is_sound && version == 2) /* the job was sent once */
            assert_int_equal(service_iteration(service(&w, JOB)), 1);
        ends[is_sound]++;
        world_deinit(&w);
    }
    assert_true(ends[0] > 0 && ends[1] > 0);
}

static size_t count_findings(struct world *w, enum finding_severity severity)
{
    struct cluster_health health = { 0 };
    size_t count;

    assert_int_equal(health_check_stacks(w->store, w->now.wall, &health), 0);
    count = health.findings.count > 0 && health.findings.items[0].severity == severity;
    fields_deinit(&cluster_health_type, &health);
    return count;
}

TEST(test_a_half_deployed_state_is_never_the_target)
{
    static struct world w;
    struct release bad = { 2, CRASHES, WEB, { .keeps_failure = true } };
    struct stack_request again;

    start_world(&w);
    assert_int_equal(deploy(&w, (struct release){ .number = 1 }), OUTCOME_DONE);
    assert_int_equal(count_findings(&w, SEVERITY_WARNING), 0);
    assert_int_equal(deploy(&w, bad), OUTCOME_FAILED);
    assert_non_null(strstr(last(&w)->reason, "s_web failed"));
    assert_string_equal(last(&w)->author, "ann");
    assert_true(is_partial(&w));
    assert_int_equal(count_findings(&w, SEVERITY_WARNING), 1);
    assert_int_equal(stack_rollback_target(the_stack(&w), true), 1);

    bad.settings.keeps_failure = false; /* the same files again: no spec differs */
    again = prepare(&w, &bad);
    for (size_t i = 0; i < again.services.count; i++) {
        fields_deinit(&service_spec_type, again.services.items[i].spec);
        free(again.services.items[i].spec);
        again.services.items[i].spec = NULL;
    }
    assert_int_equal(ask(&w, &again), 0);
    fields_deinit(&stack_request_type, &again);
    assert_int_equal(finish(&w), OUTCOME_ROLLED_BACK);
    assert_runs(&w, 1);
    assert_false(has_secret(&w, "word.2"));
    assert_int_equal(count_findings(&w, SEVERITY_NOTE), 1);
    world_deinit(&w);
}

TEST(test_a_first_deploy_leaves_nothing_unless_its_failure_was_kept)
{
    static struct world w;
    struct release bad = { 1, REFUSED, WEB, { 0 } };

    start_world(&w);
    assert_int_equal(deploy(&w, bad), OUTCOME_ROLLED_BACK);
    assert_runs(&w, 0);
    assert_false(has_secret(&w, "word.1"));
    bad.settings.keeps_failure = true;
    assert_int_equal(deploy(&w, bad), OUTCOME_FAILED);
    bad.settings.keeps_failure = false;
    assert_int_equal(deploy(&w, bad), OUTCOME_FAILED);
    assert_int_equal(version_of(&w, DB), 1);
    world_deinit(&w);
}

TEST(test_history_is_bounded_and_keeps_the_secrets_of_its_revisions)
{
    static struct world w;
    struct buf bytes;

    start_world(&w);
    assert_int_equal(deploy(&w, (struct release){ .number = 1 }), OUTCOME_DONE);
    assert_int_equal(update_from(&w, &service(&w, DB)->id, "'Labels':{'by':'hand'}"), 0);
    assert_int_equal(deploy(&w, (struct release){ .number = 2 }), OUTCOME_DONE);
    assert_int_equal(stack_revision(the_stack(&w), 2)->cause, STACK_EXTERNAL_CHANGE);
    assert_int_equal(stack_rollback_target(the_stack(&w), false), 2);
    for (int i = 0; i < STACK_REVISIONS_MAX - 1; i++) {
        assert_true(has_secret(&w, "word.1"));
        assert_int_equal(deploy(&w, (struct release){ .number = 3 + i % 2 }), OUTCOME_DONE);
    }
    assert_false(has_secret(&w, "word.1"));
    assert_int_equal(store_count(w.store, OBJECT_STACK_CONTENT), STACK_REVISIONS_MAX);
    for (int i = 0; i < STACK_REVISIONS_MAX; i++) /* failures do not push the targets out */
        assert_int_equal(deploy(&w, (struct release){ 5, REFUSED, DB, { 0 } }),
                         OUTCOME_ROLLED_BACK);
    assert_runs(&w, 3);
    assert_int_equal(the_stack(&w)->revisions.count, STACK_REVISIONS_MAX);
    assert_int_equal(store_count(w.store, OBJECT_STACK_CONTENT), 2);

    buf_init(&bytes, MIB);
    assert_int_equal(store_snapshot(w.store, &bytes), 0);
    assert_int_equal(store_restore(w.store, buf_slice(&bytes)), 0);
    assert_non_null(stack_revision(the_stack(&w), the_stack(&w)->previous));
    buf_deinit(&bytes);
    world_deinit(&w);
}

TEST(test_a_stack_that_is_removed_during_a_deploy_does_not_come_back)
{
    static struct world w;

    start_world(&w);
    assert_int_equal(deploy(&w, (struct release){ .number = 1 }), OUTCOME_DONE);
    submit(&w, (struct release){ .number = 3 });
    step(&w, NULL, 0);
    for (int i = 0; i < EXTRA; i++)
        assert_int_equal(
            world_apply(&w, admit_service_remove(world_admit(&w), &service(&w, i)->id)), 0);
    assert_int_equal(finish(&w), OUTCOME_FAILED);
    assert_runs(&w, 0);
    world_advance(&w, 700 * SECOND);
    (void)world_settle(&w);
    assert_non_null(the_stack(&w));
    while (store_count(w.store, OBJECT_SECRET) > 0) {
        struct store_iter it;
        const struct object *o = store_first(w.store, OBJECT_SECRET, &it);

        assert_int_equal(world_apply(&w, admit_data_remove(world_admit(&w), OBJECT_SECRET, &o->id)),
                         0);
    }
    world_advance(&w, 70 * SECOND);
    (void)world_settle(&w);
    assert_null(the_stack(&w));
    assert_int_equal(store_count(w.store, OBJECT_STACK_CONTENT), 0);
    world_deinit(&w);
}

static void submit_with_canary(struct world *w, int number, uint64_t *rollback_to)
{
    struct stack_request request = prepare(w, &(struct release){ .number = number });

    assert_int_equal(str_map_set(&request.services.items[DB].spec->labels, "shoal.canary", "1"), 0);
    request.rollback_to = rollback_to;
    assert_int_equal(ask(w, &request), 0);
    request.rollback_to = NULL;
    fields_deinit(&stack_request_type, &request);
}

static enum outcome_state shown_state(const struct world *w)
{
    struct stack shown;
    enum outcome_state state;

    assert_int_equal(stack_read(w->store, the_stack(w), w->now.wall, &shown), 0);
    state = stack_last(&shown)->state;
    fields_deinit(&stack_type, &shown);
    return state;
}

#define DELAY (1200 * SECOND)

/* Begins an update of db, which waits DELAY after a task is replaced, and longer before a restart. */
static void start_slow_update(struct world *w)
{
    struct update_config *update = calloc(1, sizeof(*update));
    struct restart_policy restart = { .condition = RESTART_ANY, .delay = &(int64_t){ 2 * DELAY } };
    struct stack_request request;

    assert_non_null(update);
    start_world(w);
    assert_int_equal(deploy(w, (struct release){ .number = 1 }), OUTCOME_DONE);
    request = prepare(w, &(struct release){ .number = 3 });
    *update = (struct update_config){ .order = ORDER_START_FIRST, .delay = DELAY };
    request.services.items[DB].spec->update = update;
    request.services.items[DB].spec->task.restart = &restart;
    assert_int_equal(ask(w, &request), 0);
    request.services.items[DB].spec->task.restart = NULL;
    fields_deinit(&stack_request_type, &request);
}

static void run_for(struct world *w, int64_t time)
{
    for (wall_ns until = w->now.wall + time; w->now.wall < until;)
        step(w, NULL, 0);
}

/* From the last progress of db to the deploy's deadline; 0: there is none. */
static void assert_deadline(const struct world *w, int64_t after_progress)
{
    struct operation op = { 0 };

    assert_int_equal(
        operations_get(w->store, w->now.wall, ACCESS_ADMIN, "deploy:s", &op, &world_error), 0);
    assert_int_equal(op.deadline,
                     after_progress == 0
                         ? 0
                         : the_stack(w)->deploy.steps.items[DB].progressed_at + after_progress);
    fields_deinit(&operation_type, &op);
}

TEST(test_the_delay_of_an_update_does_not_count_towards_the_timeout)
{
    static struct world w;

    start_slow_update(&w);
    run_for(&w, DELAY - 60 * SECOND);
    assert_deadline(&w, DELAY + 60 * SECOND);
    assert_int_equal(finish(&w), OUTCOME_DONE);
    assert_deadline(&w, 0);
    world_deinit(&w);
}

TEST(test_a_deploy_is_stuck_only_after_the_delay)
{
    static struct world w;

    start_slow_update(&w);
    run_for(&w, DELAY - 60 * SECOND);
    assert_int_equal(count_findings(&w, SEVERITY_WARNING), 0);
    world_advance(&w, DELAY);
    assert_int_equal(count_findings(&w, SEVERITY_WARNING), 1);
    world_deinit(&w);
}

TEST(test_an_update_that_has_ended_adds_no_delay)
{
    static struct world w;
    struct stack_request request;
    struct store_iter it;

    start_slow_update(&w);
    assert_int_equal(finish(&w), OUTCOME_DONE);
    STORE_EACH (&it, w.store, OBJECT_TASK, struct task, t)
        if (id_equal(&t->service_id, &service(&w, DB)->id) && t->status.state == TASK_RUNNING)
            world_report(&w, t, TASK_FAILED, 1);
    run_for(&w, SECOND);
    request = prepare(&w, &(struct release){ .number = 5, .settings.keeps_failure = true });
    fields_deinit(&service_spec_type, request.services.items[DB].spec);
    free(request.services.items[DB].spec);
    request.services.items[DB].spec = NULL;
    assert_int_equal(ask(&w, &request), 0);
    run_for(&w, 50 * SECOND);
    assert_deadline(&w, 60 * SECOND);
    run_for(&w, 20 * SECOND);
    assert_int_equal(last(&w)->state, OUTCOME_FAILED);
    assert_deadline(&w, 0);
    fields_deinit(&stack_request_type, &request);
    world_deinit(&w);
}

TEST(test_canaries_hold_the_deploy_until_they_are_promoted_or_reverted)
{
    static struct world w;
    const struct service *db;

    start_world(&w);
    submit_with_canary(&w, 1, NULL);
    assert_int_equal(finish(&w), OUTCOME_DONE);
    submit_with_canary(&w, 3, NULL);
    assert_int_equal(finish(&w), OUTCOME_AWAITING_PROMOTION); /* for longer than the timeout */
    assert_non_null(strstr(last(&w)->reason, "shoal service promote s_db"));
    assert_false(stack_is_busy(the_stack(&w)));
    assert_int_equal(version_of(&w, JOB), 1);
    submit_with_canary(&w, 1, &(uint64_t){ 1 });
    assert_int_equal(finish(&w), OUTCOME_DONE);
    assert_int_equal(world_live(&w, &service(&w, DB)->id), 1);

    submit_with_canary(&w, 3, NULL);
    assert_int_equal(finish(&w), OUTCOME_AWAITING_PROMOTION);
    assert_int_equal(shown_state(&w), OUTCOME_AWAITING_PROMOTION);
    db = service(&w, DB);
    assert_int_equal(
        world_apply(&w, admit_service_promote(world_admit(&w), &db->id, db->version.index)), 0);
    assert_int_equal(shown_state(&w), OUTCOME_IN_PROGRESS); /* before the leader has looked */
    assert_int_equal(finish(&w), OUTCOME_DONE);
    assert_runs(&w, 3);
    world_deinit(&w);
}

TEST(test_requests_that_cannot_work_are_refused_or_end)
{
    static struct world w;
    struct stack_request request;

    world_init(&w, 2);
    request = prepare(&w, &(struct release){ .number = 1 });
    assert_int_equal(str_list_append(&request.services.items[DB].after, names[WEB]), 0);
    assert_int_equal(ask(&w, &request), 0);
    assert_int_equal(finish(&w), OUTCOME_FAILED);
    assert_non_null(strstr(last(&w)->reason, "cycle"));

    assert_int_equal(str_set(&request.token, "another"), 0);
    assert_int_equal(ask(&w, &request), ERR_CONFLICT);
    request.sequence = the_stack(&w)->sequence;
    assert_int_equal(str_set(&request.services.items[DB].name, "other"), 0);
    assert_int_equal(ask(&w, &request), ERR_INVALID);
    fields_deinit(&stack_request_type, &request);
    world_deinit(&w);
}

/* Returns an owned request for the services s_0, s_1 and so on. */
static struct stack_request plain_services(int count)
{
    struct stack_request request = { 0 };

    for (int i = 0; i < count; i++) {
        struct stack_service *s = LIST_ADD(&request.services);
        char name[16];

        (void)snprintf(name, sizeof(name), "s_%d", i);
        s->spec = calloc(1, sizeof(*s->spec));
        s->spec->task.container = calloc(1, sizeof(*s->spec->task.container));
        assert_true(str_set(&s->name, name) == 0 && str_set(&s->spec->name, name) == 0 &&
                    str_set(&s->spec->task.container->image, "web:1") == 0 &&
                    str_map_set(&s->spec->labels, STACK_LABEL, "s") == 0);
    }
    return request;
}

/* Deploys two services; a step of an import has the label that closes the ports on the second. */
static void deploy_plain(struct world *w, const char *image, bool is_step_of_import)
{
    struct stack_request request = plain_services(2);
    struct service_spec *second = request.services.items[1].spec;

    assert_int_equal(str_set(&second->task.container->image, image), 0);
    if (is_step_of_import)
        assert_int_equal(str_map_set(&second->labels, LABEL_PORTS_CLOSED, "true"), 0);
    request.sequence = the_stack(w) == NULL ? 0 : the_stack(w)->sequence;
    assert_int_equal(ask(w, &request), 0);
    fields_deinit(&stack_request_type, &request);
    assert_int_equal(finish(w), OUTCOME_DONE);
}

/* No node has listed a volume, so only the history knows the ID. */
TEST(test_a_rollback_brings_a_service_back_with_the_beginning_of_its_id)
{
    static struct world w;
    struct stack_request request = plain_services(1);
    struct id former;

    world_init(&w, 2);
    deploy_plain(&w, "web:1", /*is_step_of_import=*/false);
    former = store_find_name(w.store, OBJECT_SERVICE, "s_1")->id;
    request.settings.prunes = true;
    request.sequence = the_stack(&w)->sequence;
    assert_int_equal(ask(&w, &request), 0);
    assert_int_equal(finish(&w), OUTCOME_DONE);
    assert_null(store_find_name(w.store, OBJECT_SERVICE, "s_1"));
    fields_deinit(&stack_request_type, &request);

    request = plain_services(2);
    request.sequence = the_stack(&w)->sequence;
    request.rollback_to = malloc(sizeof(*request.rollback_to));
    *request.rollback_to = 1;
    assert_int_equal(stack_keep_mounts(w.store, "s", &request, &world_error), 0);
    assert_int_equal(ask(&w, &request), 0);
    assert_int_equal(finish(&w), OUTCOME_DONE);
    assert_memory_equal(store_find_name(w.store, OBJECT_SERVICE, "s_1")->id.text, former.text,
                        SLOT_ID_LEN);
    fields_deinit(&stack_request_type, &request);
    world_deinit(&w);
}

TEST(test_no_rollback_returns_to_the_first_step_of_an_import)
{
    static struct world w;

    world_init(&w, 2);
    deploy_plain(&w, "web:1", /*is_step_of_import=*/true);
    deploy_plain(&w, "web:1", /*is_step_of_import=*/false);
    assert_int_equal(the_stack(&w)->good, 2);
    assert_int_equal(stack_rollback_target(the_stack(&w), false), 0);
    deploy_plain(&w, "web:2", /*is_step_of_import=*/false);
    assert_int_equal(stack_rollback_target(the_stack(&w), false), 2);
    world_deinit(&w);
}

TEST(test_a_large_stack_sends_its_specs_in_few_entries)
{
    static struct world w;
    struct stack_request request = plain_services(320);
    size_t entries = 0;

    /* Unlike the other labels of Shoal, this one does not end an entry. */
    for (size_t i = 0; i < request.services.count; i += 2)
        assert_int_equal(
            str_map_set(&request.services.items[i].spec->labels, LABEL_SURVIVE, "true"), 0);
    world_init(&w, 2);
    assert_int_equal(ask(&w, &request), 0);
    fields_deinit(&stack_request_type, &request);
    for (size_t count = 0; count < 320; count = store_count(w.store, OBJECT_SERVICE)) {
        step(&w, NULL, 0);
        entries += store_count(w.store, OBJECT_SERVICE) > count;
        assert_true(stack_is_deploying(the_stack(&w)) && entries <= 32);
    }
    assert_int_equal(finish(&w), OUTCOME_DONE);
    world_deinit(&w);
}

/* Admission refuses s_2 in each case. The specs before it could have shared its entry. */
TEST(test_specs_that_are_sent_together_are_admitted_as_if_one_by_one)
{
    static struct world w;

    for (int has_same_port = 0; has_same_port < 2; has_same_port++) {
        struct stack_request request = plain_services(128);

        for (int i = 1; i <= 2 && has_same_port; i++) {
            struct endpoint_spec *e = calloc(1, sizeof(*e));

            *LIST_ADD(&e->ports) = (struct port){ .target_port = 80, .published_port = 8080 };
            request.services.items[i].spec->endpoint = e;
        }
        if (!has_same_port)
            assert_int_equal(
                str_set(&LIST_ADD(&request.services.items[2].spec->task.networks)->target,
                        "nowhere"),
                0);
        request.settings.keeps_failure = true;
        world_init(&w, 2);
        assert_int_equal(ask(&w, &request), 0);
        fields_deinit(&stack_request_type, &request);
        assert_int_equal(finish(&w), OUTCOME_FAILED);
        assert_non_null(strstr(last(&w)->reason, "s_2: "));
        assert_int_equal(store_count(w.store, OBJECT_SERVICE), 2);
        world_deinit(&w);
    }
}

TEST(test_a_stack_of_200_services_makes_small_entries)
{
    static struct world w;
    struct stack_request request = plain_services(200);
    struct transaction t = { 0 };

    world_init(&w, 2);
    assert_int_equal(ask(&w, &request), 0);
    fields_deinit(&stack_request_type, &request);
    assert_int_equal(finish(&w), OUTCOME_DONE);
    assert_int_equal(store_count(w.store, OBJECT_SERVICE), 200);
    assert_int_equal(transaction_update(&t, OBJECT_STACK, stack_object(the_stack(&w))), 0);
    assert_true(t.changes.items[0].object.len < 16 * KIB); /* each step writes this */
    fields_deinit(&transaction_type, &t);
    world_deinit(&w);
}

/* Logs and backups keep these bytes. */
TEST(test_the_encoding_of_a_stack_stays)
{
    static const char hex[] =
        "8701b93030303030303030303030303030303030303030303030303105a1730691840102"
        "0501060107040783018101c302918301a16102040b0304c308010a040c9182010602a16b";
    struct stack_revision revision = {
        .number = 2, .cause = STACK_ROLLBACK, .source = 1, .state = OUTCOME_FAILED
    };
    struct stack_step step = { .name = (char[]){ "a" },
                               .state = STEP_AWAITING_PROMOTION,
                               .revision = 3 };
    struct stack_part part = { STACK_SECRET, (char[]){ "k" } };
    const struct stack st = {
        .id = { "0000000000000000000000001" },
        .name = (char[]){ "s" },
        .revisions = { &revision, 1 },
        .deploy = { .settings.prunes = true, .steps = { &step, 1 }, .is_undoing = true },
        .good = 1,
        .sequence = 4,
        .created = { &part, 1 }
    };
    char text[256] = "";
    struct buf bytes;

    buf_init(&bytes, sizeof(text) / 2 - 1);
    assert_int_equal(fields_encode(&stack_type, &st, &bytes, NULL), 0);
    for (size_t i = 0; i < bytes.len; i++)
        (void)snprintf(text + 2 * i, 3, "%02x", bytes.ptr[i]);
    assert_string_equal(text, hex);
    buf_deinit(&bytes);
}

TEST(test_a_deploy_that_is_replaced_while_it_is_undone_keeps_its_cause)
{
    static struct world w;
    uint64_t failed;

    start_world(&w);
    assert_int_equal(deploy(&w, (struct release){ .number = 1 }), OUTCOME_DONE);
    submit(&w, (struct release){ .number = 2, .flaw = CRASHES, .flawed = WEB });
    while (!the_stack(&w)->deploy.is_undoing)
        step(&w, NULL, 0);
    failed = stack_last(the_stack(&w))->number;
    assert_int_equal(deploy(&w, (struct release){ .number = 3 }), OUTCOME_DONE);
    assert_int_equal(stack_revision(the_stack(&w), failed)->state, OUTCOME_FAILED);
    assert_non_null(strstr(stack_revision(the_stack(&w), failed)->reason, names[WEB]));
    world_deinit(&w);
}

TEST(test_a_deploy_returns_to_a_secret_that_was_removed_meanwhile)
{
    static struct world w;
    struct id old;

    start_world(&w);
    assert_int_equal(deploy(&w, (struct release){ .number = 1 }), OUTCOME_DONE);
    old = store_find_name(w.store, OBJECT_SECRET, "word.1")->id;
    submit(&w, (struct release){ .number = 3, .flaw = CRASHES, .flawed = WEB });
    while (version_of(&w, WEB) != 3)
        step(&w, NULL, 0);
    assert_int_equal(world_apply(&w, admit_data_remove(world_admit(&w), OBJECT_SECRET, &old)), 0);
    assert_false(has_secret(&w, "word.1"));
    assert_int_equal(finish(&w), OUTCOME_ROLLED_BACK);
    assert_runs(&w, 1);
    assert_true(has_secret(&w, "word.1"));
    world_deinit(&w);
}

/* Returns the refusal of release 2, which swaps two ports and two host names, or "". `members` replace
 * those of one service's spec. */
static const char *refusal_of(struct world *w, int which, const char *members, bool prunes)
{
    struct stack_request request = prepare(w, &(struct release){ .number = 2 });
    struct service_spec *spec = request.services.items[which].spec;
    json_t *json = NULL, *more = json_loads(members, 0, NULL);
    struct admit *a = world_admit(w);
    int rc;

    assert_int_equal(fields_to_json(&service_spec_type, spec, FIELDS_JSON_PLAIN, &json), 0);
    assert_int_equal(json_object_update_recursive(json, more), 0);
    fields_deinit(&service_spec_type, spec);
    assert_int_equal(fields_from_json(&service_spec_type, json, 0, spec, &world_error), 0);
    request.settings.prunes = prunes;
    assert_int_equal(str_set(&request.token, ""), 0);
    assert_int_equal(str_set(&request.created.items[0].name, "soon"), 0);
    rc = admit_stack_specs(a, "s", &request);
    assert_int_equal(a->out->changes.count, 0);
    assert_true(rc == 0 || rc == ERR_INVALID);
    fields_deinit(&stack_request_type, &request);
    json_decref(json);
    json_decref(more);
    return rc == 0 ? "" : a->err->text;
}

#define PORT(number) \
    "{\"EndpointSpec\":{\"Ports\":[{\"TargetPort\":1,\"PublishedPort\":" #number "}]}}"
#define CONTAINER(members) "{\"TaskTemplate\":{\"ContainerSpec\":{" members "}}}"
#define SECRET(name)                                                    \
    CONTAINER("\"Secrets\":[{\"SecretID\":\"-\",\"SecretName\":\"" name \
              "\",\"File\":{\"Name\":\"a\"}}]")
#define S3_BACKUP(credentials)                                                                    \
    "{\"Labels\":{\"" LABEL_BACKUP_REPOSITORY                                                     \
    "\":\"s3:https://h/b\",\"" LABEL_BACKUP_PASSWORD_SECRET                                       \
    "\":\"soon\",\"" LABEL_BACKUP_CREDENTIALS_SECRET "\":\"" credentials "\"},\"TaskTemplate\":{" \
    "\"ContainerSpec\":{\"Mounts\":[{\"Type\":\"volume\",\"Source\":\"v\",\"Target\":\"/v\"}]}}}"

TEST(test_all_specs_are_admitted_before_the_first_step)
{
    static const struct {
        const char *rule;
        int service;
        bool prunes;
        const char *members, *refusal;
    } rows[] = {
        { "services may swap ports and host names", WEB, false, "{}", "" },
        { "a spec is checked by itself", WEB, false,
          "{\"TaskTemplate\":{\"Resources\":{\"Limits\":{\"MemoryBytes\":1}}}}",
          "service s_web: invalid memory" },
        { "and as a node would run it", EXTRA, false,
          CONTAINER("\"DNSConfig\":{\"Nameservers\":[\"x\"]}"), "must be an IP address" },
        { "and against the present spec", WEB, false, "{\"Mode\":{\"Global\":{}}}", "mode change" },
        { "its policies count", WEB, false, "{\"Labels\":{\"" LABEL_STANDBY_EVERY "\":\"1h\"}}",
          "named volume" },
        { "its networks must exist", WEB, false, "{\"Networks\":[{\"Target\":\"nowhere\"}]}",
          "nowhere" },
        { "so must its secrets", WEB, false, SECRET("never"), "secret never not found" },
        { "unless the client is about to create them", WEB, false, SECRET("soon"), "" },
        { "also the credentials of a repository, which cannot be read yet", DB, false,
          S3_BACKUP("soon"), "" },
        { "unlike those that exist", DB, false, S3_BACKUP("word.1"), "word.1" },
        { "two services cannot have one port", EXTRA, false, PORT(8080),
          "in use by service 's_db'" },
        { "nor one host name", EXTRA, false,
          "{\"Labels\":{\"" LABEL_HTTPS_HOSTS "\":\"side0.test\"}}", "already leads to s_db" },
        { "a service that stays keeps its port", EXTRA, false, PORT(9000),
          "in use by service 's_old'" },
        { "one that is pruned does not", EXTRA, true, PORT(9000), "" },
    };
    static struct world w;
    struct id old;

    start_world(&w);
    assert_int_equal(deploy(&w, (struct release){ .number = 1 }), OUTCOME_DONE);
    assert_int_equal(create_from(&w,
                                 "'Name':'s_old','Labels':{'" STACK_LABEL "':'s'},"
                                 "'EndpointSpec':{'Ports':[{'TargetPort':1,'PublishedPort':9000}]}",
                                 &old),
                     0);
    (void)world_settle(&w);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const char *text = refusal_of(&w, rows[i].service, rows[i].members, rows[i].prunes);

        if (rows[i].refusal[0] == '\0' ? text[0] != '\0' : strstr(text, rows[i].refusal) == NULL)
            fail_msg("%s: \"%s\"", rows[i].rule, text);
    }
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_deploy_finishes_or_reverts_whenever_the_leader_dies),
        cmocka_unit_test(test_a_half_deployed_state_is_never_the_target),
        cmocka_unit_test(test_a_first_deploy_leaves_nothing_unless_its_failure_was_kept),
        cmocka_unit_test(test_history_is_bounded_and_keeps_the_secrets_of_its_revisions),
        cmocka_unit_test(test_a_stack_that_is_removed_during_a_deploy_does_not_come_back),
        cmocka_unit_test(test_the_delay_of_an_update_does_not_count_towards_the_timeout),
        cmocka_unit_test(test_a_deploy_is_stuck_only_after_the_delay),
        cmocka_unit_test(test_an_update_that_has_ended_adds_no_delay),
        cmocka_unit_test(test_canaries_hold_the_deploy_until_they_are_promoted_or_reverted),
        cmocka_unit_test(test_requests_that_cannot_work_are_refused_or_end),
        cmocka_unit_test(test_a_rollback_brings_a_service_back_with_the_beginning_of_its_id),
        cmocka_unit_test(test_no_rollback_returns_to_the_first_step_of_an_import),
        cmocka_unit_test(test_a_large_stack_sends_its_specs_in_few_entries),
        cmocka_unit_test(test_specs_that_are_sent_together_are_admitted_as_if_one_by_one),
        cmocka_unit_test(test_a_stack_of_200_services_makes_small_entries),
        cmocka_unit_test(test_the_encoding_of_a_stack_stays),
        cmocka_unit_test(test_a_deploy_that_is_replaced_while_it_is_undone_keeps_its_cause),
        cmocka_unit_test(test_a_deploy_returns_to_a_secret_that_was_removed_meanwhile),
        cmocka_unit_test(test_all_specs_are_admitted_before_the_first_step),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
