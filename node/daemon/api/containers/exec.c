/* node/daemon/api/containers/exec.c - Serves /exec and /containers/ID/exec, with which `docker exec` runs
 * a command in a container.
 *
 * The connection that starts a command is taken over (upgraded.h). The exit code is there for GET
 * /exec/ID/json before that connection closes. A command in a task of another node goes through the
 * program (api_backend.exec_open) and looks the same from here on. So does the one-off command that
 * POST /services/ID/run creates (one_off.h). */
#include "node/daemon/api/containers/exec.h"

#include <stdio.h>
#include <stdlib.h>

#include <sodium.h>

#include "base/err.h"
#include "base/fields/json_builder.h"
#include "base/slice.h"
#include "node/daemon/api/containers/one_off.h"
#include "node/daemon/api/containers/target.h"
#include "node/daemon/api/http/messages.h"
#include "node/daemon/api/http/upgraded.h"
#include "node/daemon/api/json/list.h"
#include "node/manager/orchestrator/one_off.h"
#include "node/manager/plan/nodes.h"
#include "node/shared/object/compose_view.h"
#include "runtime/change.h"

#define EXEC_ID_LEN 64

struct exec {
    struct list link;
    struct upgraded upgraded;
    char id[EXEC_ID_LEN + 1];
    char *container;
    struct id task, node; /* none: of this host */
    struct exec_create spec;
    struct service job; /* of a one-off command, whose `task` is its id; else zero */
    bool started, detached;
    int pid;                 /* with Detach: shown also after its end */
    bool is_reported;        /* a client has read its exit code */
    struct request *starter; /* with Detach: answered once the command runs, or cannot */
};

static bool is_one_off(const struct exec *e)
{
    return !id_is_none(&e->job.id);
}

static struct exec *find(const struct api *api, const char *id)
{
    LIST_EACH (it, &api->execs) {
        struct exec *e = CONTAINER_OF(it, struct exec, link);

        if (strcmp(e->id, id) == 0)
            return e;
    }
    return NULL;
}

static void free_exec(struct api *api, struct exec *e)
{
    list_remove(&e->link);
    api->exec_count--;
    fields_deinit(&exec_create_type, &e->spec);
    fields_deinit(&service_type, &e->job);
    free(e->container);
    free(e);
}

/* --- The command ---------------------------------------------------------------------------- */

/* Publishes "KIND: command". Commands in tasks of other nodes have no events here. */
static void announce(const struct exec *e, const char *kind)
{
    char action[256];
    size_t len = (size_t)snprintf(action, sizeof(action), "%s:", kind);

    for (size_t i = 0;
         i < e->spec.argv.count && len + 1 + strlen(e->spec.argv.items[i]) < sizeof(action); i++)
        len += (size_t)snprintf(action + len, sizeof(action) - len, " %s", e->spec.argv.items[i]);
    events_of_container(e->upgraded.api, action, e->container, json_pack("{s:s}", "execID", e->id));
}

/* NULL: it is this one, or has been removed. */
static const struct node *other_node(const struct exec *e)
{
    const struct api_backend *b = &e->upgraded.api->cfg.backend;
    const struct store *store = id_is_none(&e->task) ? NULL : b->store(b->ctx);

    return store == NULL ? NULL : store_node(store, &e->node);
}

/* By its host name, if it has one. */
static const char *node_title(const struct exec *e)
{
    const struct node *n = other_node(e);

    return n == NULL ? e->node.text : node_name(n);
}

static void on_detach(struct upgraded *upgraded)
{
    const struct exec *e = CONTAINER_OF(upgraded, struct exec, upgraded);

    events_of_container(upgraded->api, "exec_detach", e->container,
                        json_pack("{s:s}", "execID", e->id));
}

static void answer_starter(struct exec *e, int err, const char *message)
{
    struct request *r = e->starter;

    e->starter = NULL;
    if (r != NULL)
        reply_result_empty(r, err, message, MHD_HTTP_OK);
}

/* 0: it does not run on this host. */
static int pid_of(const struct exec *e)
{
    return e->pid == 0 && id_is_none(&e->task) && e->upgraded.process != NULL
               ? runtime_stream_pid(e->upgraded.process)
               : e->pid;
}

static void on_started(void *owner)
{
    struct exec *e = CONTAINER_OF(owner, struct exec, upgraded);

    e->pid = pid_of(e);
    answer_starter(e, 0, NULL);
}

static void on_output(void *owner, enum stream_source source, struct slice bytes)
{
    const struct exec *e = CONTAINER_OF(owner, struct exec, upgraded);
    char *why = e->starter != NULL ? e->starter->err.text : NULL;

    if (why != NULL && why[0] == '\0') { /* perhaps the OCI runtime's reason */
        (void)snprintf(why, sizeof(e->starter->err.text), "%.*s", (int)bytes.len, bytes.ptr);
        why[strcspn(why, "\r\n")] = '\0';
    }
    if (source == STREAM_STDERR && !e->spec.tty ? e->spec.attach_stderr : e->spec.attach_stdout)
        upgraded_on_output(owner, source, bytes);
}

static void on_end(void *owner, int err, const char *message, int exit_code)
{
    struct exec *e = CONTAINER_OF(owner, struct exec, upgraded);
    const char *id = id_is_none(&e->task) ? NULL : strstr(str_or_empty(message), e->node.text);
    char named[1024];

    if (id != NULL) { /* the links know nodes only by id */
        (void)snprintf(named, sizeof(named), "%.*s%s%s", (int)(id - message), message,
                       node_title(e), id + strlen(e->node.text));
        message = named;
    }
    if (e->starter != NULL)
        answer_starter(e, err < 0 ? err : ERR_INVALID,
                       err < 0 ? message
                               : str_or(e->starter->err.text, "the command cannot be started"));
    events_of_container(
        e->upgraded.api, "exec_die", e->container,
        json_pack("{s:s,s:o}", "execID", e->id, "exitCode", json_sprintf("%d", exit_code)));
    upgraded_on_end(owner, err, message, exit_code);
}

static int open_process(struct exec *e, const struct exec_spec *spec, void **out)
{
    const struct api *api = e->upgraded.api;
    const struct api_backend *b = &api->cfg.backend;
    const struct stream_callbacks callbacks = { .owner = &e->upgraded,
                                                .on_output = on_output,
                                                .on_end = on_end,
                                                .on_started =
                                                    e->starter != NULL ? on_started : NULL };

    if (id_is_none(&e->task)) {
        *out = runtime_exec(api->cfg.runtime, e->container, spec, &callbacks);
        return 0;
    }
    if (b->exec_open == NULL)
        return ERR_UNSUPPORTED;
    if (is_one_off(e))
        return one_off_open(e->upgraded.api, &e->job, &e->node, &callbacks, out);
    return b->exec_open(
        b->ctx,
        &(struct task_command){
            .task = e->task, .node = e->node, .spec = *spec, .detach = e->detached },
        &callbacks, out);
}

/* Of [rows, columns]; 0: not given, or no such size. */
static uint16_t size_at(const struct u64_list *size, size_t i)
{
    return size->count == 2 && size->items[i] <= UINT16_MAX ? (uint16_t)size->items[i] : 0;
}

static void run_argv(struct exec *e, const char **argv, const char **env)
{
    const struct exec_create *s = &e->spec;
    char why[256];
    void *process;
    int rc;

    for (size_t i = 0; i < s->argv.count; i++)
        argv[i] = s->argv.items[i];
    for (size_t i = 0; i < s->env.count; i++)
        env[i] = s->env.items[i];
    rc = open_process(e,
                      &(struct exec_spec){ .argv = argv,
                                           .env = env,
                                           .dir = s->dir,
                                           .user = s->user,
                                           .tty = s->tty,
                                           .open_stdin = s->attach_stdin,
                                           .rows = size_at(&s->console_size, 0),
                                           .columns = size_at(&s->console_size, 1) },
                      &process);
    if (rc == ERR_TOO_LARGE)
        (void)snprintf(
            why, sizeof(why),
            "command and environment are too long to send to node %s; put the command in "
            "a script in the image",
            node_title(e));
    else
        (void)snprintf(why, sizeof(why), "cannot reach node %s: %s", node_title(e), err_text(rc));
    if (rc == 0) {
        upgraded_begun(&e->upgraded,
                       id_is_none(&e->task) ? &process_local_ops
                       : is_one_off(e)      ? &one_off_ops
                                            : e->upgraded.api->cfg.backend.exec_ops,
                       process);
    } else {
        answer_starter(e, rc, why);
        upgraded_not_begun(&e->upgraded, rc, why);
    }
}

/* Runs it. It may end only later than this returns. */
static void run(struct upgraded *upgraded)
{
    struct exec *e = CONTAINER_OF(upgraded, struct exec, upgraded);
    const char **argv = calloc(e->spec.argv.count + 1, sizeof(*argv));
    const char **env = calloc(e->spec.env.count + 1, sizeof(*env));

    upgraded_begin(upgraded, upgraded->api);
    announce(e, "exec_start");
    if (argv != NULL && env != NULL)
        run_argv(e, argv, env);
    else
        upgraded_not_begun(upgraded, -ENOMEM, NULL);
    free(argv);
    free(env);
    if (!e->spec.attach_stdin && upgraded->process != NULL && !is_one_off(e))
        upgraded->ops->shut_input(upgraded->process);
    if (is_one_off(e) && upgraded->process != NULL)
        upgraded->ops->resize(upgraded->process, size_at(&e->spec.console_size, 0),
                              size_at(&e->spec.console_size, 1));
}

/* --- Requests ------------------------------------------------------------------------------- */

static struct exec *find_exec(struct request *r)
{
    struct exec *e = find(r->api, r->args[0]);

    if (e != NULL && !id_is_none(&r->container) && strcmp(e->container, r->container.text) != 0)
        e = NULL;
    if (e == NULL)
        reply_status(r, MHD_HTTP_NOT_FOUND, "No such exec instance: %s", r->args[0]);
    return e;
}

/* Makes room for one more. False: all are running. */
static bool make_room(struct api *api)
{
    if (api->exec_count < EXECS_MAX)
        return true;
    LIST_EACH_SAFE (it, &api->execs) {
        struct exec *e = CONTAINER_OF(it, struct exec, link);

        if (!e->upgraded.listed) {
            free_exec(api, e);
            return true;
        }
    }
    return false;
}

/* True: answered. */
static bool refuse_without_room(struct request *r)
{
    if (make_room(r->api))
        return false;
    reply_status(
        r, MHD_HTTP_SERVICE_UNAVAILABLE,
        "the limit of %d running exec commands is reached; try again when a command has exited",
        EXECS_MAX);
    return true;
}

/* Takes the contents of `spec`. NULL: no memory. */
static struct exec *new_exec(struct api *api, const struct target *at, struct exec_create *spec)
{
    struct exec *e = calloc(1, sizeof(*e));
    uint8_t random[EXEC_ID_LEN / 2];

    if (e != NULL)
        e->container = strdup(at->local != NULL ? at->local->spec->id : at->container.text);
    if (e == NULL || e->container == NULL) {
        free(e);
        return NULL;
    }
    if (at->local == NULL) {
        e->task = at->container;
        e->node = at->task->node_id;
    }
    randombytes_buf(random, sizeof(random));
    (void)sodium_bin2hex(e->id, sizeof(e->id), random, sizeof(random));
    e->spec = *spec;
    *spec = (struct exec_create){ 0 };
    e->upgraded = (struct upgraded){ .api = api,
                                     .tty = e->spec.tty,
                                     .input = e->spec.attach_stdin,
                                     .outlives_detach = true,
                                     .on_detach = on_detach };
    list_push_back(&api->execs, &e->link);
    api->exec_count++;
    return e;
}

/* A task that has never been ready is still starting, although its containers run. */
static bool is_running(const struct target *at)
{
    return at->local != NULL
               ? at->local->state == CONTAINER_RUNNING || at->local->state == CONTAINER_PAUSED
               : at->task->status.state == TASK_RUNNING || at->task->status.state == TASK_STARTING;
}

/* True: answered. `info` may be NULL. */
static bool refuse_paused(struct request *r, const struct container_info *info, const char *name)
{
    if (info == NULL || info->state != CONTAINER_PAUSED || info->is_pause_brief)
        return false;
    reply_status(r, MHD_HTTP_CONFLICT, "Container %s is paused, unpause the container before exec",
                 name);
    return true;
}

static void create(struct request *r, const struct target *at, struct exec_create *spec)
{
    struct detach_keys keys;
    struct exec *e;

    if (refuse_paused(r, at->local, r->args[0]))
        return;
    if (spec->argv.count == 0) {
        reply_status(r, MHD_HTTP_BAD_REQUEST, "No exec command specified");
    } else if (detach_keys_parse(spec->detach_keys, &keys) < 0) {
        reply_status(r, MHD_HTTP_BAD_REQUEST,
                     "invalid DetachKeys '%.64s': must be keys such as ctrl-p,ctrl-q or a",
                     spec->detach_keys);
    } else if (!is_running(at)) {
        reply_status(r, MHD_HTTP_CONFLICT, "container %s is not running", r->args[0]);
    } else if (!refuse_without_room(r)) {
        e = new_exec(r->api, at, spec);
        if (e == NULL) {
            reply_error(r, -ENOMEM, NULL);
        } else {
            if (at->local != NULL && !id_is_none(&r->container))
                memcpy(e->id, at->local->long_id, VIEW_EXEC_PREFIX_LEN);
            e->upgraded.keys = keys;
            announce(e, "exec_create");
            reply_json(r, MHD_HTTP_CREATED, json_pack("{s:s}", "Id", e->id));
        }
    }
}

static void on_settled(void *owner, UNUSED int err, UNUSED const char *message)
{
    struct request *r = owner;

    if (!request_is_over(r))
        request_ready(r); /* it finds what has become of the container */
    request_release(r);
}

static void on_user_checked(void *owner, int err, const char *message)
{
    if (err == ERR_INVALID)
        reply_result_empty(owner, err, message, MHD_HTTP_OK);
    else
        on_settled(owner, err, message);
}

/* What a creation has waited for; the handler is called again after each. */
struct waits {
    bool for_start, for_user;
};

/* A task shows its container while that starts. */
static bool await_start(struct request *r, const struct target *at, struct waits *done)
{
    if (done->for_start || at->local == NULL || at->local->state != CONTAINER_CREATED)
        return false;
    done->for_start = true;
    request_hold(r);
    runtime_container_settle(r->api->cfg.runtime, at->local->spec->id, on_settled, r);
    return true;
}

/* At the start, the only place for this error would be the command's output. */
static bool await_user(struct request *r, const struct target *at, const char *user,
                       struct waits *done)
{
    if (done->for_user || at->local == NULL || str_is_empty(user))
        return false;
    done->for_user = true;
    request_hold(r);
    runtime_container_check_user(r->api->cfg.runtime, at->local->spec->id, user, on_user_checked,
                                 r);
    return true;
}

void handle_exec_create(struct request *r)
{
    struct waits *done = r->state != NULL ? r->state : request_state(r, sizeof(*done));
    struct exec_create spec = { 0 };
    struct target at;

    if (done == NULL || !target_find(r, &at) || await_start(r, &at, done) ||
        !request_parse(r, &exec_create_type, &spec))
        return;
    if (!await_user(r, &at, spec.user, done))
        create(r, &at, &spec);
    fields_deinit(&exec_create_type, &spec);
}

/* Takes the contents of `job`, unless it returns NULL: no memory. It has no keys that detach. */
static const struct exec *new_one_off(struct api *api, const struct service_run *msg,
                                      struct service *job, const struct id *node)
{
    const struct target at = { .task = &(struct task){ .node_id = *node }, .container = job->id };
    struct exec_create spec = { .tty = msg->tty,
                                .attach_stdin = msg->open_stdin,
                                .attach_stdout = true,
                                .attach_stderr = true };
    const struct str_list *words = msg->entrypoint.count > 0 ? &msg->entrypoint : &msg->args;
    struct exec *e =
        str_list_append(&spec.argv, words->items[0]) < 0 ? NULL : new_exec(api, &at, &spec);

    fields_deinit(&exec_create_type, &spec);
    if (e == NULL)
        return NULL;
    e->job = *job;
    *job = (struct service){ 0 };
    return e;
}

static void create_one_off(struct request *r, const struct service *s,
                           const struct service_run *msg)
{
    const struct one_off_command command = { .entrypoint = msg->entrypoint,
                                             .args = msg->args,
                                             .env = msg->env,
                                             .user = msg->user,
                                             .dir = msg->dir,
                                             .tty = msg->tty,
                                             .open_stdin = msg->open_stdin };
    struct service job = { 0 };
    const struct exec *e = NULL;
    uint8_t random[ID_RANDOM_LEN];
    struct id node;
    int rc;

    randombytes_buf(random, sizeof(random));
    job.id = id_from_random(random);
    rc = one_off_make(request_store(r), s, &command, &job, &node, &r->err);
    if (rc == 0)
        e = new_one_off(r->api, msg, &job, &node);
    if (e == NULL)
        reply_error(r, rc < 0 ? rc : -ENOMEM, r->err.text);
    else
        reply_json(r, MHD_HTTP_CREATED, json_pack("{s:s,s:s}", "Id", e->id, "NodeID", node.text));
    fields_deinit(&service_type, &job);
}

/* Without a command, the container would be a second server on the service's data. */
void handle_service_run(struct request *r)
{
    const struct service *s = object_service(request_object(r, OBJECT_SERVICE));
    struct service_run msg;

    if (s == NULL || !request_parse(r, &service_run_type, &msg))
        return;
    if (msg.args.count + msg.entrypoint.count == 0)
        reply_status(r, MHD_HTTP_BAD_REQUEST, "no command is given: set Cmd or Entrypoint");
    else if (!refuse_without_room(r))
        create_one_off(r, s, &msg);
    fields_deinit(&service_run_type, &msg);
}

/* NULL: it is on another node, or has been removed. */
static const struct container_info *container_of(const struct exec *e)
{
    return id_is_none(&e->task)
               ? runtime_container_inspect(e->upgraded.api->cfg.runtime, e->container)
               : NULL;
}

/* Compose starts a command twice, and does not read the second answer. dockerd complains in the stream. */
static void refuse_again(struct request *r, const struct exec *e, const struct exec_start *msg)
{
    char text[160];
    int len = snprintf(text, sizeof(text), "exec %s has been started already", e->id);
    const uint8_t frame[8] = { STREAM_STDOUT, [7] = (uint8_t)(len + 2) };
    struct buf body;

    if (msg->detach || request_header(r, "Upgrade") != NULL) {
        reply_status(r, MHD_HTTP_CONFLICT, "%s", text);
        return;
    }
    buf_init(&body, 2 * sizeof(text));
    if (buf_append(&body, frame, msg->tty ? 0 : sizeof(frame)) < 0 ||
        buf_printf(&body, "%s\r\n", text) < 0)
        reply_error(r, -ENOMEM, NULL);
    else
        reply_buffer(r, "application/vnd.docker.raw-stream", &body);
    buf_deinit(&body);
}

static void start_detached(struct request *r, struct exec *e)
{
    request_hold(r);
    e->starter = r;
    run(&e->upgraded);
    if (e->upgraded.process == NULL)
        answer_starter(e, -ENOMEM, NULL); /* on_end will not come */
}

static void start(struct request *r, struct exec *e, struct exec_start *msg)
{
    e->started = true;
    e->detached = msg->detach;
    e->upgraded.tty = msg->tty; /* how this client reads the output; the command has spec.tty */
    if (msg->console_size.count > 0) { /* newer than that of the creation */
        struct u64_list older = e->spec.console_size;

        e->spec.console_size = msg->console_size;
        msg->console_size = older;
    }
    if (msg->detach)
        start_detached(r, e);
    else
        upgraded_take(r, &e->upgraded, run);
}

void handle_exec_start(struct request *r)
{
    struct exec *e = find_exec(r);
    struct exec_start msg = { 0 };

    if (e == NULL || !request_parse(r, &exec_start_type, &msg))
        return;
    if (e->started)
        refuse_again(r, e, &msg);
    else if (is_one_off(e) && msg.detach)
        reply_status(r, MHD_HTTP_BAD_REQUEST,
                     "a one-off command ends with its client, so it cannot be detached; create a "
                     "service of mode replicated-job instead");
    else if (!refuse_paused(r, container_of(e), e->container))
        start(r, e, &msg);
    fields_deinit(&exec_start_type, &msg);
}

void handle_exec_inspect(struct request *r)
{
    struct json_builder b = { 0 };
    struct exec *e = find_exec(r);
    json_t *arguments;

    if (e == NULL)
        return;
    e->is_reported = e->upgraded.ended;
    arguments = json_array();
    for (size_t i = 1; i < e->spec.argv.count; i++)
        list_json_add(&arguments, json_string(e->spec.argv.items[i]));
    json_put_text(&b, "ID", e->id);
    json_put_bool(&b, "Running", e->upgraded.process != NULL);
    json_put(&b, "ExitCode", e->upgraded.ended ? json_integer(e->upgraded.exit_code) : json_null());
    json_put_bool(&b, "ProcessConfig.tty", e->spec.tty);
    json_put_text(&b, "ProcessConfig.entrypoint", e->spec.argv.items[0]);
    json_put(&b, "ProcessConfig.arguments", arguments);
    json_put_bool(&b, "ProcessConfig.privileged", e->spec.privileged);
    json_put_text(&b, "ProcessConfig.user", str_or_empty(e->spec.user));
    json_put_bool(&b, "OpenStdin", e->spec.attach_stdin);
    json_put_bool(&b, "OpenStderr", e->spec.attach_stderr);
    json_put_bool(&b, "OpenStdout", e->spec.attach_stdout);
    json_put_bool(&b, "CanRemove", false);
    json_put_text(&b, "ContainerID", e->container);
    json_put_text(&b, "DetachKeys", "");
    json_put_int(&b, "Pid", pid_of(e));
    reply_json(r, MHD_HTTP_OK, json_built(&b));
}

void handle_exec_resize(struct request *r)
{
    uint16_t rows, columns;
    const struct exec *e = request_window(r, &rows, &columns) ? find_exec(r) : NULL;
    const struct container_info *info = e != NULL ? container_of(e) : NULL;

    if (e == NULL)
        return;
    if (info != NULL && info->state == CONTAINER_EXITED) {
        reply_status(r, MHD_HTTP_CONFLICT, "container %s is not running", e->container);
        return;
    }
    if (e->upgraded.process != NULL)
        e->upgraded.ops->resize(e->upgraded.process, rows, columns);
    reply_empty(r, MHD_HTTP_OK);
}

/* --- Of the server -------------------------------------------------------------------------- */

json_t *execs_ids_json(const struct api *api, const char *container)
{
    json_t *ids = json_array();

    LIST_EACH (it, &api->execs) {
        const struct exec *e = CONTAINER_OF(it, struct exec, link);

        if ((!e->started || e->upgraded.process != NULL || e->upgraded.awaited) &&
            strcmp(e->container, container) == 0)
            list_json_add(&ids, json_string(e->id));
    }
    if (ids == NULL || json_array_size(ids) > 0)
        return ids;
    json_decref(ids);
    return json_null();
}

/* A command may have ended its container, and with --rm removed it: its client still gets the exit code. */
void execs_on_container(struct api *api, enum container_event_kind kind,
                        const struct container_info *info)
{
    if (kind != CONTAINER_EVENT_EXITED && kind != CONTAINER_EVENT_REMOVED)
        return;
    LIST_EACH_SAFE (it, &api->execs) {
        struct exec *e = CONTAINER_OF(it, struct exec, link);
        bool is_over = kind == CONTAINER_EVENT_REMOVED && e->is_reported && !e->upgraded.listed;

        if ((!e->started || is_over) && strcmp(e->container, info->spec->id) == 0)
            free_exec(api, e);
    }
}

void execs_free(struct api *api)
{
    LIST_EACH_SAFE (it, &api->execs)
        free_exec(api, CONTAINER_OF(it, struct exec, link));
}
