/* The host: what the agent decides is carried out, and survives a restart. */
#include <errno.h>
#include <jansson.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/state_file.h"
#include "node/worker/agent/agent_driver_impl.h"
#include "tests/unit/node/worker/agent/support_agent_driver.h"

static enum task_state reported(const struct driver_world *w, const char **err)
{
    const struct id id = id_of(1);

    for (size_t i = 0; i < w->report.tasks.count; i++)
        if (id_equal(&w->report.tasks.items[i].task_id, &id)) {
            if (err != NULL)
                *err = w->report.tasks.items[i].status.err;
            return w->report.tasks.items[i].status.state;
        }
    return TASK_NEW;
}

static bool is_running(struct driver_world *w)
{
    return reported(w, NULL) == TASK_RUNNING;
}

static bool runs_unreported(struct driver_world *w)
{
    (void)w;
    return fake_running;
}

static bool is_over(struct driver_world *w)
{
    return task_state_is_terminal(reported(w, NULL));
}

static bool has_no_sandbox(struct driver_world *w)
{
    (void)w;
    return fake_sandboxes == 0;
}

static void start(struct driver_world *w)
{
    agent_driver_start(w->driver, &(struct leases){});
    agent_driver_connected(w->driver);
}

TEST(test_a_task_runs_and_ends)
{
    struct assign f = { 0 };
    const char *err = NULL;
    struct driver_world w;

    driver_world_open(&w);
    start(&w);
    (void)frame_task(&f, 1, TASK_RUNNING); /* the frame owns it */
    driver_world_assign(&w, &f);
    driver_world_until(&w, is_running);
    assert_int_equal(fake_fetched, 0); /* the image was here */
    assert_string_equal(fake_spec.netns_path + strlen("/run/netns/"), id_of(1).text);
    assert_int_equal(w.report.tasks.items[0].status.container->pid, 77);
    fake_exit(&w, 9);
    driver_world_until(&w, is_over);
    assert_int_equal(reported(&w, &err), TASK_FAILED);
    assert_string_equal(err, "non-zero exit (9)");
    driver_world_until(&w, has_no_sandbox);
    driver_world_deinit(&w);
}

static void publish(struct task *t, enum port_protocol protocol)
{
    struct port *p = LIST_ADD(&t->ports);

    assert_non_null(p);
    *p = (struct port){ .protocol = protocol, .target_port = 80 };
}

static bool was_checked(struct driver_world *w)
{
    return fake_listen_checks >= 2 && reported(w, NULL) >= TASK_STARTING;
}

TEST(test_a_task_with_a_published_port_is_running_once_it_listens)
{
    struct assign f = { 0 };
    struct task *t = frame_task(&f, 1, TASK_RUNNING);
    struct driver_world w;

    driver_world_open(&w);
    start(&w);
    publish(t, PORT_TCP);
    publish(t, PORT_TCP); /* the target counts once */
    driver_world_assign(&w, &f);
    driver_world_until(&w, was_checked);
    assert_true(fake_running);
    assert_int_equal(reported(&w, NULL), TASK_STARTING);
    fake_listens = 80;
    driver_world_until(&w, is_running);
    driver_world_deinit(&w);
}

/* Nothing tells whether a program reads from it. */
TEST(test_a_task_with_a_published_udp_port_is_running_at_once)
{
    struct assign f = { 0 };
    struct driver_world w;

    driver_world_open(&w);
    start(&w);
    publish(frame_task(&f, 1, TASK_RUNNING), PORT_UDP);
    driver_world_assign(&w, &f);
    driver_world_until(&w, is_running);
    assert_int_equal(fake_listen_checks, 0);
    driver_world_deinit(&w);
}

TEST(test_a_task_that_exits_before_it_listens_has_failed)
{
    struct assign f = { 0 };
    struct driver_world w;

    driver_world_open(&w);
    start(&w);
    publish(frame_task(&f, 1, TASK_RUNNING), PORT_TCP);
    driver_world_assign(&w, &f);
    driver_world_until(&w, was_checked);
    fake_exit(&w, 1);
    driver_world_until(&w, is_over);
    assert_int_equal(reported(&w, NULL), TASK_FAILED);
    driver_world_deinit(&w);
}

TEST(test_a_start_that_fails_is_reported_with_its_cause_and_path)
{
    static const struct {
        enum start_fault_kind fault;
        enum task_cause cause;
        const char *path;
    } rows[] = {
        { START_FAULT_BIND_SOURCE, TASK_CAUSE_BIND_SOURCE, "/b" },
        { START_FAULT_PROGRAM, TASK_CAUSE_PROGRAM, "/my app/run" },
        { START_FAULT_ACCOUNT, TASK_CAUSE_ACCOUNT, "" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct assign f = { 0 };
        struct task_container *c = frame_task(&f, 1, TASK_RUNNING)->spec.container;
        struct driver_world w;

        assert_int_equal(str_list_append(&c->args, "/my app/run"), 0);
        for (size_t k = 0; k < 2; k++) {
            struct mount *m = LIST_ADD(&c->mounts);

            assert_non_null(m);
            m->type = MOUNT_BIND;
            assert_int_equal(str_set(&m->source, k == 0 ? "/a" : "/b"), 0);
            assert_int_equal(str_set(&m->target, m->source), 0);
        }
        driver_world_open(&w);
        w.start_fault = rows[i].fault;
        start(&w);
        driver_world_assign(&w, &f);
        driver_world_until(&w, is_over);
        assert_int_equal(w.report.tasks.items[0].status.cause, rows[i].cause);
        assert_string_equal(str_or_empty(w.report.tasks.items[0].status.cause_path), rows[i].path);
        driver_world_deinit(&w);
    }
}

TEST(test_an_unknown_image_is_fetched_or_refused)
{
    struct assign f = { 0 };
    struct driver_world w;

    for (int pass = 0; pass < 2; pass++) {
        driver_world_open(&w);
        w.image_known = false;
        w.fetch_err = pass == 0 ? 0 : ERR_NOT_FOUND;
        start(&w);
        (void)frame_task(&f, 1, TASK_RUNNING); /* the frame owns it */
        driver_world_assign(&w, &f);
        driver_world_until(&w, pass == 0 ? is_running : is_over);
        assert_int_equal(fake_fetched, 1);
        if (pass == 1)
            assert_int_equal(reported(&w, NULL), TASK_REJECTED);
        driver_world_deinit(&w);
    }
}

/* Steps that are done within the call, and nobody who would wake the loop: no manager is in reach.
 */
TEST(test_steps_that_end_at_once_do_not_wait)
{
    struct assign f = { 0 };
    struct network_target *target;
    struct driver_world w;
    struct task *t;

    driver_world_open(&w);
    agent_driver_start(w.driver, &(struct leases){});
    t = frame_task(&f, 1, TASK_RUNNING);
    target = LIST_ADD(&t->spec.networks);
    assert_non_null(target);
    assert_int_equal(str_set(&target->target, "host"), 0);
    driver_world_assign(&w, &f);
    driver_world_until(&w, runs_unreported);
    assert_string_equal(fake_spec.netns_path, "host");
    assert_int_equal(fake_sandboxes, 0);
    driver_world_deinit(&w);
}

static void add_secret(struct assign *f)
{
    struct assigned *row;

    frame_gone(f, "secret", 8);
    row = &f->rows.items[f->rows.count - 1];
    row->gone = false;
    row->secret = calloc(1, sizeof(*row->secret));
    assert_non_null(row->secret);
    row->secret->id = id_of(8);
    assert_int_equal(str_set(&row->secret->spec.name, "key"), 0);
    assert_int_equal(bytes_set(&row->secret->spec.data, slice_of_str("s3")), 0);
}

static void add_task_with_secret(struct assign *f)
{
    struct task *t = frame_task(f, 1, TASK_RUNNING);
    struct secret_ref *ref = LIST_ADD(&t->spec.container->secrets);

    assert_non_null(ref);
    assert_int_equal(str_set(&ref->secret_id, id_of(8).text), 0);
}

/* The task comes before its secret: it is tried again by itself. */
TEST(test_a_secret_may_arrive_later)
{
    struct assign f = { 0 }, more = { .base = 1, .version = 2 };
    struct driver_world w;

    driver_world_open(&w);
    start(&w);
    add_task_with_secret(&f);
    driver_world_assign(&w, &f);
    while (fake_sandboxes == 0)
        (void)uv_run(&w.loop, UV_RUN_ONCE); /* the next step is the container */
    assert_int_equal(fake_created, 0);
    add_secret(&more);
    driver_world_assign(&w, &more);
    driver_world_until(&w, is_running);
    assert_int_equal(fake_spec.secrets.count, 1);
    driver_world_deinit(&w);
}

/* The file has everything else. */
TEST(test_secrets_are_not_saved)
{
    struct assign f = { .version = 41 };
    struct driver_world w;

    driver_world_open(&w);
    start(&w);
    add_task_with_secret(&f);
    add_secret(&f);
    driver_world_assign(&w, &f);
    driver_world_until(&w, is_running);
    driver_world_close(&w);

    driver_world_reopen(&w);
    assert_non_null(agent_driver_task(w.driver, id_of(1).text));
    for (const struct assigned *row = agent_next_row(w.driver->agent, NULL); row != NULL;
         row = agent_next_row(w.driver->agent, row->key))
        assert_null(row->secret);
    start(&w);
    assert_int_equal(w.held_version, 41);
    driver_world_deinit(&w);
}

static bool is_written(struct driver_world *w)
{
    char path[128];

    (void)snprintf(path, sizeof(path), "%s/assignment", w->dir);
    return access(path, R_OK) == 0;
}

TEST(test_after_a_restart_it_holds_what_it_held)
{
    struct assign f = { .version = 41 };
    struct driver_world w;

    driver_world_open(&w);
    start(&w);
    (void)frame_task(&f, 1, TASK_RUNNING); /* the frame owns it */
    driver_world_assign(&w, &f);
    driver_world_until(&w, is_running);
    driver_world_close(&w);
    assert_true(fake_running); /* containers go on */

    driver_world_reopen(&w);
    assert_non_null(agent_driver_task(w.driver, id_of(1).text));
    agent_driver_container_found(w.driver, runtime_container_inspect(NULL, id_of(1).text));
    fields_deinit(&report_type, &w.report);
    fake_created = fake_sandboxes = 0;
    start(&w);
    driver_world_until(&w, is_running); /* said again: who heard it may be gone */
    assert_int_equal(fake_created, 0);
    assert_int_equal(fake_sandboxes, 1);
    driver_world_deinit(&w);
}

/* Whatever the file has become, the host opens, keeps what runs, and sets the file aside. */
TEST(test_a_broken_file_counts_as_none)
{
    static const char *const broken[] = { "", "short",
                                          "as long as a nonce and a tag, which it has neither of" };
    char path[128];
    struct stat st;

    for (size_t i = 0; i <= ARRAY_LEN(broken); i++) {
        struct assign f = { 0 };
        struct driver_world w;

        driver_world_open(&w);
        start(&w);
        (void)frame_task(&f, 1, TASK_RUNNING); /* the frame owns it */
        driver_world_assign(&w, &f);
        driver_world_until(&w, is_running);
        driver_world_close(&w);
        if (i < ARRAY_LEN(broken))
            assert_int_equal(state_file_write(w.dir, "assignment", slice_of_str(broken[i])), 0);
        else
            w.key = 2; /* of another node */
        driver_world_reopen(&w);
        assert_null(agent_driver_task(w.driver, id_of(1).text));
        (void)snprintf(path, sizeof(path), "%s/assignment.corrupt", w.dir);
        assert_int_equal(stat(path, &st), 0);
        agent_driver_container_found(w.driver, runtime_container_inspect(NULL, id_of(1).text));
        start(&w);
        for (int round = 0; round < 20; round++)
            (void)uv_run(&w.loop, UV_RUN_NOWAIT);
        assert_true(fake_running); /* until the managers say otherwise */
        f = (struct assign){ .version = 9 };
        driver_world_assign(&w, &f);
        while (fake_running)
            (void)uv_run(&w.loop, UV_RUN_ONCE);
        driver_world_deinit(&w);
    }
}

TEST(test_it_can_be_closed_while_it_writes)
{
    struct assign f = { 0 };
    struct driver_world w;

    driver_world_open(&w);
    start(&w);
    (void)frame_task(&f, 1, TASK_RUNNING); /* the frame owns it */
    driver_world_assign(&w, &f);
    (void)uv_run(&w.loop, UV_RUN_NOWAIT); /* the write is on its way */
    driver_world_close(&w);
    assert_true(is_written(&w));
    assert_int_equal(fake_created, 0);
    driver_world_reopen(&w);
    assert_non_null(agent_driver_task(w.driver, id_of(1).text));
    driver_world_deinit(&w);
}

static bool is_stopping(struct driver_world *w)
{
    return w->stop_done != NULL;
}

/* The daemon is updated while a container has a minute to stop. */
TEST(test_closing_does_not_wait_for_a_container_s_grace)
{
    struct assign f = { 0 };
    struct driver_world w;

    driver_world_open(&w);
    start(&w);
    (void)frame_task(&f, 1, TASK_RUNNING); /* the frame owns it */
    driver_world_assign(&w, &f);
    driver_world_until(&w, is_running);
    w.never_stops = true;
    f = (struct assign){ .version = 2 };
    (void)frame_task(&f, 1, TASK_SHUTDOWN);
    driver_world_assign(&w, &f);
    driver_world_until(&w, is_stopping);
    driver_world_close(&w);
    w.stop_done(w.stop_owner, ERR_CLOSED, "the runtime is closing"); /* of no consequence */
    driver_world_reopen(&w);
    driver_world_deinit(&w);
}

TEST(test_frames_that_are_not_for_it_are_refused)
{
    struct dispatch empty = { .kind = DISPATCH_ASSIGN }, hello = { .kind = DISPATCH_HELLO };
    struct assign late = { .base = 5, .version = 6 };
    struct dispatch stale = { .kind = DISPATCH_ASSIGN, .assign = &late };
    struct driver_world w;
    size_t hellos;

    driver_world_open(&w);
    start(&w);
    assert_int_equal(agent_driver_frame(w.driver, &empty), ERR_MALFORMED);
    assert_int_equal(agent_driver_frame(w.driver, &hello), ERR_MALFORMED);
    hellos = w.hellos;
    assert_int_equal(agent_driver_frame(w.driver, &stale), 0); /* it asks anew, from where it is */
    assert_int_equal(w.hellos, hellos + 1);
    driver_world_deinit(&w);
}

TEST(test_it_continues_only_with_the_rows_that_the_leader_expects)
{
    uint64_t sum = 0, earlier;
    struct assign f = { .version = 5 };
    struct dispatch frame = { .kind = DISPATCH_ASSIGN, .assign = &f };
    struct driver_world w;

    driver_world_open(&w);
    start(&w);
    assert_int_equal(agent_driver_frame(w.driver, &frame), 0);
    earlier = w.session;
    agent_driver_connected(w.driver);
    assert_int_equal(w.held_version, 5);
    f = (struct assign){ .base = 5, .version = 6, .session = earlier, .part = 1, .sum = &sum };
    assert_int_equal(agent_driver_frame(w.driver, &frame), 0);
    assert_int_equal(agent_version(w.driver->agent), 5);
    f.session = w.session;
    assert_int_equal(agent_driver_frame(w.driver, &frame), 0);
    assert_int_equal(agent_version(w.driver->agent), 6);
    agent_driver_connected(w.driver);
    sum = 1;
    f = (struct assign){ .base = 6, .version = 7, .session = w.session, .part = 1, .sum = &sum };
    assert_int_equal(agent_driver_frame(w.driver, &frame), 0);
    assert_true(w.session != f.session);
    assert_int_equal(w.held_version, 0);
    driver_world_deinit(&w);
}

static bool has_said_goodbye(struct driver_world *w)
{
    return w->report.stopping;
}

/* A HELLO would make it a node that takes tasks again. */
TEST(test_who_shuts_down_says_goodbye_and_no_hello)
{
    struct assign f = { 0 };
    struct driver_world w;
    size_t hellos;

    driver_world_open(&w);
    start(&w);
    (void)frame_task(&f, 1, TASK_RUNNING); /* the frame owns it */
    driver_world_assign(&w, &f);
    driver_world_until(&w, is_running);
    hellos = w.hellos;
    agent_driver_shut_down(w.driver);
    driver_world_until(&w, has_said_goodbye);
    fake_exit(&w, 0);
    driver_world_until(&w, is_over);
    assert_int_equal(reported(&w, NULL), TASK_SHUTDOWN);
    w.report.stopping = false;
    agent_driver_disconnected(w.driver);
    agent_driver_connected(w.driver); /* another manager leads */
    driver_world_until(&w, has_said_goodbye);
    assert_int_equal(w.hellos, hellos);
    driver_world_deinit(&w);
}

TEST(test_more_rows_than_a_message_holds_are_saved)
{
    struct assign f = { .version = 41 };
    struct driver_world w;

    driver_world_open(&w);
    start(&w);
    for (unsigned i = 1; i <= ASSIGNED_MAX + 1; i++)
        frame_network(&f, i);
    driver_world_assign(&w, &f);
    driver_world_until(&w, is_written);
    driver_world_close(&w);
    driver_world_reopen(&w);
    start(&w);
    assert_int_equal(w.held_version, 41);
    driver_world_deinit(&w);
}

TEST(test_a_container_without_a_saved_row_waits_for_a_manager)
{
    const struct container_spec spec = { .id = (char[]){ "0123456789abcdefghijklmno" } };
    struct assign f = { .version = 41 };
    struct driver_world w;

    driver_world_open(&w);
    start(&w);
    driver_world_assign(&w, &f);
    driver_world_until(&w, is_written);
    driver_world_close(&w);
    driver_world_reopen(&w);
    agent_driver_container_found(
        w.driver, &(struct container_info){ .spec = &spec, .state = CONTAINER_RUNNING });
    start(&w);
    for (int round = 0; round < 20; round++)
        (void)uv_run(&w.loop, UV_RUN_NOWAIT);
    assert_false(w.driver->settled); /* or the overlay would remove its sandbox */
    driver_world_deinit(&w);
}

static void *malloc_until_sandbox(size_t len)
{
    return fake_sandboxes == 0 ? malloc(len) : NULL;
}

/* Without the list, the main container would get the secrets of the sidecars. */
TEST(test_no_container_is_created_if_the_sidecars_cannot_be_read)
{
    struct assign f = { 0 };
    struct task *t = frame_task(&f, 1, TASK_READY);
    struct driver_world w;

    assert_int_equal(str_map_set(&t->spec.container->labels, LABEL_SIDECARS,
                                 "[{\"Name\":\"a\",\"ContainerSpec\":{\"Image\":\"web:1\"}}]"),
                     0);
    driver_world_open(&w);
    start(&w);
    json_set_alloc_funcs(malloc_until_sandbox, free);
    driver_world_assign(&w, &f);
    driver_world_until(&w, is_over);
    driver_world_until(&w, has_no_sandbox);
    json_set_alloc_funcs(malloc, free);
    assert_int_equal(fake_created, 0);
    driver_world_deinit(&w);
}

static size_t refusal_count(struct driver_world *w)
{
    struct node_problems problems = { 0 };
    const struct id service = id_of(2);
    size_t count;

    assert_int_equal(agent_driver_refusals(w->driver, &problems.services), 0);
    count = problems.services.count;
    for (size_t i = 0; i < count; i++) {
        assert_true(id_equal(&problems.services.items[i].service_id, &service));
        assert_non_null(strstr(problems.services.items[i].message, "alias 1 "));
    }
    fields_deinit(&node_problems_type, &problems);
    return count;
}

static void assign_alias(struct driver_world *w, const char *alias)
{
    struct assign f = { 0 };
    struct assigned *row = LIST_ADD(&f.rows);

    assert_non_null(row);
    row->service = calloc(1, sizeof(*row->service));
    assert_non_null(row->service);
    *row->service = (struct service_record){ .service_id = id_of(2), .network_id = id_of(3) };
    assert_int_equal(str_set(&row->key, "service/2/3"), 0);
    assert_int_equal(str_set(&row->service->name, "web"), 0);
    assert_int_equal(str_list_append(&row->service->aliases, alias), 0);
    network_row(w->driver, &(struct agent_operation){ .kind = AGENT_NETWORK_SET, .row = row });
    driver_world_assign(w, &f);
}

TEST(test_a_refused_alias_is_reported_until_it_is_changed)
{
    struct driver_world w;

    driver_world_open(&w);
    start(&w);
    assign_alias(&w, "my db");
    assert_int_equal(refusal_count(&w), 1);
    assign_alias(&w, "db");
    assert_int_equal(refusal_count(&w), 0);
    driver_world_deinit(&w);
}

static void add_task_on_port_22(struct assign *f)
{
    struct task *t = frame_task(f, 1, TASK_RUNNING);

    publish(t, PORT_TCP);
    t->ports.items[0].publish_mode = PUBLISH_HOST;
    t->ports.items[0].published_port = 22;
    fake_listens = 80;
    fake_host_listens = 22;
}

static bool has_published(UNUSED struct driver_world *w)
{
    return fake_published == 1;
}

TEST(test_a_running_task_gets_the_port_that_a_program_has_given_up)
{
    struct assign f = { 0 };
    struct driver_world w;
    mono_ns later;

    driver_world_open(&w);
    start(&w);
    add_task_on_port_22(&f);
    driver_world_assign(&w, &f);
    driver_world_until(&w, is_running);
    assert_int_equal(fake_published, 0);
    fake_host_listens = 0;
    later = uv_hrtime() + PORT_CHECK_NS;
    assert_int_equal(publish_decide(w.driver, later), 0);
    assert_int_equal(publish_decide(w.driver, later + PORT_RELEASE_NS), 0);
    agent_driver_described(w.driver); /* wakes it */
    driver_world_until(&w, has_published);
    driver_world_deinit(&w);
}

/* As 0.5 writes it: only the version and the rows. */
static void save_without_ports(const struct driver_world *w, const struct assign *f)
{
    enum { NONCE_LEN = crypto_aead_xchacha20poly1305_ietf_NPUBBYTES };
    static const char domain[] = "shoal assignment 1";
    uint8_t file[1024] = { 0 };
    unsigned long long len;
    struct buf plain;

    buf_init(&plain, sizeof(file) / 2);
    assert_int_equal(fields_encode(&assign_type, f, &plain, NULL), 0);
    assert_int_equal(crypto_aead_xchacha20poly1305_ietf_encrypt(
                         file + NONCE_LEN, &len, plain.ptr, plain.len, (const uint8_t *)domain,
                         sizeof(domain), NULL, file, w->driver->cfg.file_key),
                     0);
    assert_int_equal(assignment_write(w->dir, file, NONCE_LEN + (size_t)len), 0);
    buf_deinit(&plain);
}

TEST(test_a_port_that_an_earlier_version_has_served_stays_served)
{
    struct assign f = { .version = 1 };
    struct driver_world w;

    driver_world_open(&w);
    add_task_on_port_22(&f);
    save_without_ports(&w, &f);
    fields_deinit(&assign_type, &f);
    driver_world_close(&w);
    driver_world_reopen(&w);
    start(&w);
    driver_world_until(&w, is_running);
    assert_int_equal(fake_published, 1);
    driver_world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_task_runs_and_ends),
        cmocka_unit_test(test_a_task_with_a_published_port_is_running_once_it_listens),
        cmocka_unit_test(test_a_task_with_a_published_udp_port_is_running_at_once),
        cmocka_unit_test(test_a_task_that_exits_before_it_listens_has_failed),
        cmocka_unit_test(test_a_start_that_fails_is_reported_with_its_cause_and_path),
        cmocka_unit_test(test_an_unknown_image_is_fetched_or_refused),
        cmocka_unit_test(test_steps_that_end_at_once_do_not_wait),
        cmocka_unit_test(test_a_secret_may_arrive_later),
        cmocka_unit_test(test_a_refused_alias_is_reported_until_it_is_changed),
        cmocka_unit_test(test_a_running_task_gets_the_port_that_a_program_has_given_up),
        cmocka_unit_test(test_a_port_that_an_earlier_version_has_served_stays_served),
        cmocka_unit_test(test_secrets_are_not_saved),
        cmocka_unit_test(test_after_a_restart_it_holds_what_it_held),
        cmocka_unit_test(test_a_broken_file_counts_as_none),
        cmocka_unit_test(test_it_can_be_closed_while_it_writes),
        cmocka_unit_test(test_closing_does_not_wait_for_a_container_s_grace),
        cmocka_unit_test(test_frames_that_are_not_for_it_are_refused),
        cmocka_unit_test(test_it_continues_only_with_the_rows_that_the_leader_expects),
        cmocka_unit_test(test_who_shuts_down_says_goodbye_and_no_hello),
        cmocka_unit_test(test_more_rows_than_a_message_holds_are_saved),
        cmocka_unit_test(test_a_container_without_a_saved_row_waits_for_a_manager),
        cmocka_unit_test(test_no_container_is_created_if_the_sidecars_cannot_be_read),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
