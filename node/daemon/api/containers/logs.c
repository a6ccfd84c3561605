/* node/daemon/api/containers/logs.c - Serves logs: GET /stacks/NAME/logs, /services/ID/logs,
 * /tasks/ID/logs and /containers/ID/logs. The ID of a service may also name one of its replicas.
 *
 * One stream to the client, fed by one source per task (the program brings them from whatever
 * node they run on) or by the runtime for a container of this host. When the client is slow all
 * sources are held. The stream ends with the last source, except when a
 * service or stack is followed: then it waits for the next tasks. If a log is missing or cut, a line says so and the
 * stream ends as tell_failure() describes. A service may have thousands of ended tasks: their logs wait in a queue.
 *
 * While a service or stack is followed, a source that fails is lost, and is opened again each second for as long as
 * its task and node exist. It continues after the last line that it has sent. */
#include "node/daemon/api/containers/logs.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "base/text/parse.h"
#include "node/daemon/api/containers/log_details.h"
#include "node/daemon/api/http/replicas.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/http/upgraded.h"
#include "node/shared/object/sidecar.h"
#include "node/shared/object/stack.h"
#include "node/shared/remote/log_position.h"
#include "runtime/log_lines.h"

#define READS_AT_ONCE 128 /* logs that are read to their end; followed ones never wait */
#define TIMESTAMP_MAX 40
#define TASK_NAME_MAX 136
#define FRAME_ERROR   3 /* the stream in which Docker sends an error of the daemon */

struct source {
    struct list link;
    struct request *r;
    struct id task; /* or its sidecar; none: a container of this host */
    struct id node;
    bool is_followed;
    void *handle; /* of the program or of the runtime; NULL once it has ended */
    const struct process_ops *ops;
    char details[LOG_DETAILS_MAX];
    char prefix[TASK_NAME_MAX + SIDECAR_NAME_LEN_MAX + sizeof("[] ")]; /* "web.1 | [sidecar] " */
    bool is_optional; /* one of several containers: it is removed if it never starts */
    bool mid_line[STREAM_STDERR + 1]; /* the last record of the stream was only a piece */
    struct log_lines lines;           /* of a task */
    struct log_position positions[STREAM_STDERR + 1];
    bool starts_at_positions; /* and not where the request says */
    bool is_reported;         /* it has failed, and has sent no line since */
    struct id of_task;
};

struct log_request {
    struct logs_options options;
    bool timestamps, details, framed, marks;
    wall_ns floor;       /* log_position.h */
    bool has_begun;      /* tasks that are opened from now on have started after the request */
    bool closing;        /* the client has disconnected */
    struct list sources; /* open */
    struct list waiting, lost;
    size_t count, read_count; /* of `sources`; those that are not followed */
    int outcome;
    struct replicas of; /* its service is none if the log is not of a service */
    const char *stack;  /* NULL: not of a stack */
};

/* --- Records to bytes ----------------------------------------------------------------------- */

/* RFC 3339 with all nine decimals, so that lines align. */
static void format_time(wall_ns t, char out[TIMESTAMP_MAX])
{
    time_t seconds = (time_t)(t / (wall_ns)NS_PER_S);
    struct tm tm;
    size_t len = 0;

    if (gmtime_r(&seconds, &tm) != NULL)
        len = strftime(out, TIMESTAMP_MAX, "%Y-%m-%dT%H:%M:%S", &tm);
    (void)snprintf(out + len, TIMESTAMP_MAX - len, ".%09lldZ ", (long long)(t % (wall_ns)NS_PER_S));
}

static void send_text(struct source *s, enum stream_source stream, wall_ns time, struct slice text,
                      bool line_start)
{
    struct log_request *l = s->r->state;
    uint8_t frame[8] = { (uint8_t)stream };
    char head[sizeof(frame) + TIMESTAMP_MAX + sizeof(s->details) + sizeof(s->prefix)];
    size_t frame_len = l->framed ? sizeof(frame) : 0, head_len, len;
    char *end = head + frame_len;

    if (line_start && l->timestamps) {
        format_time(time, end);
        end += strlen(end);
    }
    if (line_start && l->details && s->details[0] != '\0')
        end = stpcpy(stpcpy(end, s->details), " ");
    if (line_start)
        end = stpcpy(end, s->prefix);
    head_len = (size_t)(end - head);
    len = head_len - frame_len + text.len;
    for (size_t i = 0; i < 4; i++)
        frame[4 + i] = (uint8_t)(len >> (8 * (3 - i)));
    memcpy(head, frame, frame_len);
    (void)stream_write(s->r, slice_of(head, head_len), text); /* false: cut off */
}

static void send_mark(struct request *r, const struct log_mark *mark)
{
    uint8_t frame[8] = { LOG_MARK_STREAM };
    char text[LOG_MARK_LEN_MAX];

    if (!((const struct log_request *)r->state)->marks)
        return;
    frame[7] = (uint8_t)log_mark_format(mark, text);
    (void)stream_write(r, slice_of(frame, sizeof(frame)), slice_of_str(text)); /* false: cut off */
}

/* False: it was sent before the source was lost. */
static bool pass_position(struct source *s, enum stream_source stream, wall_ns time)
{
    if (!log_position_advance(&s->positions[stream], time))
        return false;
    s->is_reported = false;
    return true;
}

/* Docker's client expects the details of the task at the start of each frame and prints its name there. */
static void on_line(void *owner, enum stream_source stream, wall_ns time, struct slice text)
{
    struct source *s = owner;
    const struct log_request *l = s->r->state;

    if (!pass_position(s, stream, time))
        return;
    send_mark(s->r, &(struct log_mark){ time, s->task });
    send_text(s, stream, time, text, /*line_start=*/true);
    if (l->stack != NULL && (text.len == 0 || text.ptr[text.len - 1] != '\n'))
        send_text(s, stream, time, slice_of_str("\n"), /*line_start=*/false);
}

static void on_record(void *owner, enum stream_source stream, wall_ns time, struct slice text,
                      bool partial)
{
    struct source *s = owner;
    const struct log_request *l = s->r->state;

    if (l->closing)
        return;
    if (l->framed && !id_is_none(&s->task)) {
        log_lines_add(&s->lines, stream, time, text, partial);
    } else if (pass_position(s, stream, time)) {
        send_text(s, stream, time, text, !s->mid_line[stream]);
        s->mid_line[stream] = partial;
    }
}

/* --- Sources -------------------------------------------------------------------------------- */

/* The tasks of one replica have run one after the other, and their logs are sent in that order. */
static size_t reads_max(const struct log_request *l)
{
    return replicas_are_all(&l->of) ? READS_AT_ONCE : 1;
}

static bool is_endless(const struct log_request *l)
{
    return l->options.follow && (l->stack != NULL || !id_is_none(&l->of.service_id));
}

static bool is_done(const struct log_request *l)
{
    return l->count == 0 && !is_endless(l);
}

/* The last frame makes Docker's clients fail. The log of a terminal has no frames, so Docker's command
 * needs the broken connection there. Shoal's commands always do; the web page, which comes through one
 * of them, has no parameter `follow`. */
static bool tell_failure(struct request *r, const char *why)
{
    const struct log_request *l = r->state;
    uint8_t head[8] = { FRAME_ERROR };
    char text[UINT8_MAX];

    if (l->closing || (request_is_of_shoal(r) && request_query(r, "follow") != NULL) ||
        (request_is_of_docker(r) && !l->framed))
        return false;
    (void)snprintf(text, sizeof(text), "the logs are incomplete: %.200s\n", why);
    head[7] = (uint8_t)strlen(text);
    return stream_write(r, slice_of(head, l->framed ? sizeof(head) : 0), slice_of_str(text));
}

static void finish(struct request *r)
{
    const struct log_request *l = r->state;

    if (l->outcome < 0)
        stream_fail(r, l->outcome,
                    "a node cannot be reached, or a log cannot be read; see the errors on stderr");
    else
        stream_end(r, 0);
}

static void free_source(struct source *s)
{
    log_lines_deinit(&s->lines);
    list_remove(&s->link);
    free(s);
}

static void report_failure(struct source *s, int err, const char *why)
{
    const struct store *store = id_is_none(&s->task) ? NULL : request_store(s->r);
    const struct node *node = store == NULL ? NULL : store_node(store, &s->node);
    const char *cause = str_or(why, err_text(err));
    char text[512];
    int n = id_is_none(&s->task)
                ? snprintf(text, sizeof(text), "error from daemon: %s: %s\n", s->r->args[0], cause)
                : snprintf(text, sizeof(text),
                           "error from daemon: cannot read the log of task %s on node %s: %s\n",
                           s->task.text,
                           node == NULL ? s->node.text
                                        : str_or(node->description.hostname, s->node.text),
                           err == ERR_UNAVAILABLE ? "the node cannot be reached" : cause);

    ((struct log_request *)s->r->state)->outcome = err;
    if (s->is_reported)
        return;
    s->is_reported = true;
    memset(s->mid_line, 0, sizeof(s->mid_line));
    send_mark(s->r, &(struct log_mark){ 0 });
    send_text(s, STREAM_STDERR, clock_wall(), slice_of(text, MIN((size_t)n, sizeof(text) - 1)),
              /*line_start=*/true);
}

static void start_at_positions(struct source *s)
{
    s->starts_at_positions = true;
    log_position_rewind(&s->positions[STREAM_STDOUT]);
    log_position_rewind(&s->positions[STREAM_STDERR]);
}

/* `err` is the reason why the source has ended. */
static void drop_source(struct source *s, int err)
{
    struct request *r = s->r;
    struct log_request *l = r->state;

    l->count--;
    l->read_count -= !s->is_followed;
    if (err < 0 && is_endless(l) && !l->closing) {
        log_lines_deinit(&s->lines); /* an unfinished line will be read again */
        log_lines_init(&s->lines, on_line, s);
        start_at_positions(s);
        list_remove(&s->link);
        list_push_back(&l->lost, &s->link);
    } else {
        free_source(s);
    }
    request_release(r);
}

static void open_waiting(struct request *r);

static void on_end(void *owner, int err, const char *why)
{
    struct source *s = owner;
    struct request *r = s->r;
    struct log_request *l = r->state;

    s->handle = NULL;
    if (err == ERR_NOT_FOUND && s->is_optional)
        err = 0;
    request_hold(r);
    if (!l->closing && (err == 0 || !is_endless(l)))
        log_lines_finish(&s->lines);
    if (err < 0 && !l->closing)
        report_failure(s, err, why);
    drop_source(s, err);
    open_waiting(r);
    if (is_done(l))
        finish(r);
    request_release(r);
}

static struct source *new_source(struct request *r)
{
    struct log_request *l = r->state;
    struct source *s = calloc(1, sizeof(*s));

    if (s == NULL) {
        stream_fail(r, -ENOMEM, NULL);
        return NULL;
    }
    s->r = r;
    s->positions[STREAM_STDOUT] = s->positions[STREAM_STDERR] = log_position_at(l->floor);
    log_lines_init(&s->lines, on_line, s);
    list_push_back(&l->waiting, &s->link);
    return s;
}

static void count_as_open(struct source *s)
{
    struct log_request *l = s->r->state;

    list_remove(&s->link);
    list_push_back(&l->sources, &s->link);
    l->count++;
    l->read_count += !s->is_followed;
    request_hold(s->r);
}

static void open_source(struct source *s)
{
    struct request *r = s->r;
    const struct api_backend *b = &r->api->cfg.backend;
    const struct task where = { .id = s->task, .node_id = s->node };
    struct logs_options options = ((struct log_request *)r->state)->options;

    count_as_open(s);
    options.follow = s->is_followed;
    if (s->starts_at_positions) {
        /* A position may lie inside a line, whose start is older. So all is read again from the floor. */
        options.since = s->positions[STREAM_STDOUT].floor;
        options.tail = LOGS_TAIL_ALL;
    }
    s->ops = b->logs_ops;
    s->handle = b->logs_open(
        b->ctx, &where, &options,
        &(struct task_log_callbacks){ .owner = s, .on_record = on_record, .on_end = on_end });
    if (s->handle == NULL) {
        report_failure(s, ERR_UNAVAILABLE, NULL);
        drop_source(s, ERR_UNAVAILABLE);
    } else if (r->stream.out.is_held) {
        s->ops->hold(s->handle, /*is_held=*/true);
    }
}

static void open_waiting(struct request *r)
{
    struct log_request *l = r->state;
    struct list *link;

    while (l->read_count < reads_max(l) && !r->stream.ended &&
           (link = list_pop_front(&l->waiting)) != NULL)
        open_source(CONTAINER_OF(link, struct source, link));
}

static void describe_task(const struct request *r, const struct task *t, char out[LOG_DETAILS_MAX])
{
    (void)snprintf(out, LOG_DETAILS_MAX,
                   "com.docker.swarm.node.id=%s,com.docker.swarm.service.id=%s,"
                   "com.docker.swarm.task.id=%s",
                   t->node_id.text, t->service_id.text, t->id.text);
    if (t->spec.log_driver != NULL && t->spec.container != NULL)
        log_details_append(out, &(struct log_subject){ .options = &t->spec.log_driver->options,
                                                       .labels = &t->spec.container->labels,
                                                       .env = &t->spec.container->env,
                                                       .role = r->role });
}

static void describe_container(const struct request *r, const struct container_info *info,
                               char out[LOG_DETAILS_MAX])
{
    const struct container_spec *spec = info->spec;
    const struct log_tag_values tag = { .id = spec->id,
                                        .name = str_or(spec->name, spec->id),
                                        .image_id = info->image_id,
                                        .image_name = spec->image };

    log_details_append(out, &(struct log_subject){ .options = &spec->log_options,
                                                   .labels = &spec->labels,
                                                   .env = &spec->env,
                                                   .role = r->role,
                                                   .tag = &tag });
}

static bool has_source(const struct list *sources, const struct id *container)
{
    LIST_EACH (it, sources) {
        if (id_equal(&CONTAINER_OF(it, struct source, link)->task, container))
            return true;
    }
    return false;
}

/* By its slot, or in a global service by its node. */
static void name_task(const struct store *store, const struct task *t, char out[TASK_NAME_MAX])
{
    const struct service *service = store_service(store, &t->service_id);
    const struct node *node = store_node(store, &t->node_id);

    if (service == NULL || node == NULL)
        return;
    if (t->slot > 0)
        (void)snprintf(out, TASK_NAME_MAX, "%.63s.%llu | ", service->spec.name,
                       (unsigned long long)t->slot);
    else
        (void)snprintf(out, TASK_NAME_MAX, "%.63s.%.64s | ", service->spec.name,
                       node->description.hostname);
}

static void open_container(struct request *r, const struct task *t,
                           const struct sidecar_list *sidecars, unsigned number)
{
    const struct sidecar *sidecar = sidecars_get(sidecars, number);
    const struct id container = task_container_id(&t->id, number);
    struct log_request *l = r->state;
    struct source *s = has_source(&l->sources, &container) || has_source(&l->lost, &container)
                           ? NULL
                           : new_source(r);

    if (s == NULL)
        return;
    s->task = container;
    s->of_task = t->id;
    s->node = t->node_id;
    /* A tail would cut off the first lines of a task that has started since the request. */
    s->starts_at_positions = l->has_begun && l->options.tail != LOGS_TAIL_ALL;
    s->is_followed = l->options.follow && !task_state_is_terminal(t->status.state);
    s->is_optional = sidecars->count > 0;
    if (l->stack != NULL)
        name_task(request_store(r), t, s->prefix);
    if (sidecar != NULL)
        (void)snprintf(s->prefix + strlen(s->prefix), sizeof(s->prefix) - TASK_NAME_MAX, "[%s] ",
                       sidecar->name);
    describe_task(s->r, t, s->details);
    if (s->is_followed)
        open_source(s);
    else
        open_waiting(r);
}

/* Opens those of its containers that are not open yet. */
static void open_task(struct request *r, const struct task *t)
{
    struct sidecar_list sidecars;

    IGNORE(sidecars_read(&t->spec, &sidecars, &(struct errmsg){ "" })); /* then the main one only */
    for (unsigned number = 0; number <= sidecars.count; number++)
        open_container(r, t, &sidecars, number);
    sidecars_clear(&sidecars);
}

/* A resumed source may fill the stream again. Each goes to the back, so that the others get their turn. */
static void hold(struct request *r, bool is_held)
{
    struct log_request *l = r->state;

    for (size_t left = l->count; left > 0 && r->stream.out.is_held == is_held; left--) {
        struct list *first = list_pop_front(&l->sources);
        struct source *s;

        if (first == NULL)
            return; /* the sources that were resumed have ended */
        s = CONTAINER_OF(first, struct source, link);
        list_push_back(&l->sources, &s->link);
        if (s->handle != NULL)
            s->ops->hold(s->handle, is_held);
    }
}

static void open_lost(struct request *r)
{
    const struct store *store = request_store(r);
    struct log_request *l = r->state;
    struct list lost, *link;

    if (store == NULL || l->closing)
        return;
    list_init(&lost);
    list_splice_back(&lost, &l->lost);
    request_hold(r); /* sources may end at once */
    while ((link = list_pop_front(&lost)) != NULL) {
        struct source *s = CONTAINER_OF(link, struct source, link);

        list_push_back(&l->lost, link);
        if (l->closing || store_task(store, &s->of_task) == NULL ||
            store_node(store, &s->node) == NULL)
            free_source(s);
        else if (s->is_followed || l->read_count < reads_max(l))
            open_source(s);
    }
    request_release(r);
}

static void let_go(struct request *r)
{
    struct log_request *l = r->state;

    l->closing = true;
    LIST_EACH_SAFE (it, &l->waiting)
        free_source(CONTAINER_OF(it, struct source, link));
    LIST_EACH_SAFE (it, &l->lost)
        free_source(CONTAINER_OF(it, struct source, link));
    request_hold(r); /* the last source may end at once */
    LIST_EACH_SAFE (it, &l->sources) {
        struct source *s = CONTAINER_OF(it, struct source, link);

        if (s->handle != NULL)
            s->ops->close(s->handle);
    }
    request_release(r);
}

/* --- Requests ------------------------------------------------------------------------------- */

/* As in Docker, whatever is not a number of lines means all. */
static uint64_t parse_tail(const char *text)
{
    uint64_t count;

    return parse_uint(text + strspn(text, " +"), 0, UINT64_MAX, &count) ? count : LOGS_TAIL_ALL;
}

/* Opens the stream. NULL: answered. */
static struct log_request *begin(struct request *r, bool tty)
{
    struct log_request *l = request_state(r, sizeof(*l));

    if (l == NULL)
        return NULL;
    list_init(&l->sources);
    list_init(&l->waiting);
    list_init(&l->lost);
    l->options.out = request_flag(r, "stdout");
    l->options.err = request_flag(r, "stderr");
    l->options.follow = request_flag(r, "follow");
    l->timestamps = request_flag(r, "timestamps");
    l->details = request_flag(r, "details");
    l->framed = !tty;
    if (!l->options.out && !l->options.err) {
        reply_status(r, MHD_HTTP_BAD_REQUEST,
                     "Bad parameters: must specify at least one of 'stdout' or 'stderr'");
        return NULL;
    }
    l->options.tail = parse_tail(str_or_empty(request_query(r, "tail")));
    if (!request_moment(r, "since", &l->options.since) ||
        !request_moment(r, "until", &l->options.until)) {
        reply_status(r, MHD_HTTP_BAD_REQUEST,
                     "invalid since or until: must be "
                     "seconds, a time such as 2026-11-23T10:00:00Z, or an age such as 10m");
        return NULL;
    }
    l->floor = MAX(l->options.since, l->options.tail == LOGS_TAIL_ALL ? 0 : clock_wall());
    r->stream.on_sweep = open_lost;
    r->stream.on_hold = hold;
    r->stream.on_gone = let_go;
    r->stream.tell_failure = tell_failure;
    if (!stream_open(r, tty || r->minor < 42 ? "application/vnd.docker.raw-stream"
                                             : "application/vnd.docker.multiplexed-stream"))
        return NULL;
    return l;
}

/* The same for a service or stack, whose client may ask for marks. */
static struct log_request *begin_with_marks(struct request *r, bool tty)
{
    const bool marks = request_flag(r, "marks");
    struct log_request *l = begin(r, tty && !marks);

    if (l != NULL) {
        l->marks = marks;
        send_mark(r, &(struct log_mark){ .time = l->floor });
    }
    return l;
}

/* Whether its node has a container with logs. */
static bool has_logs(const struct task *t)
{
    return !id_is_none(&t->node_id) && t->status.state >= TASK_STARTING &&
           t->status.state != TASK_REJECTED && t->status.state != TASK_ORPHANED;
}

/* A log that nothing can bring back must not fail every request for those of its service. */
static bool is_lost(const struct store *store, const struct task *t)
{
    const struct driver *driver = t->spec.log_driver;
    bool is_old = task_state_is_terminal(t->status.state) || t->desired_state > TASK_RUNNING;

    return store_get(store, OBJECT_NODE, &t->node_id) == NULL ||
           (is_old && driver != NULL && strcmp(driver->name, "none") == 0);
}

static bool is_tty(const struct task_spec *spec)
{
    return spec->container != NULL && spec->container->tty;
}

static void open_service(struct request *r, const struct service *s)
{
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, request_store(r), &s->id, t) {
        if (has_logs(t) && !is_lost(request_store(r), t))
            open_task(r, t);
    }
}

static int compare_ages(const void *left, const void *right)
{
    const struct task *a = *(const struct task *const *)left,
                      *b = *(const struct task *const *)right;

    return (a->created_at > b->created_at) - (a->created_at < b->created_at);
}

static void open_replica(struct request *r, const struct replicas *which)
{
    const struct store *store = request_store(r);
    const struct task **tasks = calloc(store_count(store, OBJECT_TASK), sizeof(*tasks));
    struct store_iter it;
    size_t count = 0;

    if (tasks == NULL) {
        stream_fail(r, -ENOMEM, NULL);
        return;
    }
    STORE_EACH_OF_SERVICE (&it, store, &which->service_id, t) {
        if (replicas_have(which, t) && has_logs(t) && !is_lost(store, t))
            tasks[count++] = t;
    }
    qsort((void *)tasks, count, sizeof(*tasks), compare_ages);
    for (size_t i = 0; i < count; i++)
        open_task(r, tasks[i]);
    free((void *)tasks);
}

void handle_service_logs(struct request *r)
{
    struct replicas which;
    const struct service *s = request_replicas(r, &which);
    struct log_request *l = s != NULL ? begin_with_marks(r, is_tty(&s->spec.task)) : NULL;

    if (l == NULL)
        return;
    l->of = which;
    request_hold(r); /* sources may end at once */
    if (replicas_are_all(&which))
        open_service(r, s);
    else
        open_replica(r, &which);
    if (is_done(l))
        finish(r);
    request_release(r);
}

static bool is_of_stack(const struct service *s, const char *stack)
{
    return s != NULL && !str_is_empty(stack) && strcmp(stack_of(&s->spec), stack) == 0;
}

/* False: answered. */
static bool find_stack(struct request *r)
{
    struct store_iter it;

    STORE_EACH (&it, request_store(r), OBJECT_SERVICE, struct service, s) {
        if (is_of_stack(s, r->args[0]))
            return true;
    }
    reply_status(r, MHD_HTTP_NOT_FOUND, "stack %s not found", r->args[0]);
    return false;
}

void handle_stack_logs(struct request *r)
{
    struct log_request *l = find_stack(r) ? begin_with_marks(r, /*tty=*/false) : NULL;
    struct store_iter it;

    if (l == NULL)
        return;
    l->stack = r->args[0];
    request_hold(r); /* sources may end at once */
    STORE_EACH (&it, request_store(r), OBJECT_SERVICE, struct service, s) {
        if (is_of_stack(s, l->stack))
            open_service(r, s);
    }
    if (is_done(l))
        finish(r);
    request_release(r);
}

void handle_task_logs(struct request *r)
{
    const struct object *o = request_object(r, OBJECT_TASK);
    const struct task *t = object_task(o);
    struct log_request *l = t != NULL ? begin(r, is_tty(&t->spec)) : NULL;

    if (l == NULL)
        return;
    request_hold(r); /* the source may end at once */
    if (has_logs(t))
        open_task(r, t);
    if (is_done(l))
        finish(r);
    request_release(r);
}

/* Its containers stop one by one. The log of one that has exited must not be sent again. */
static bool is_stopping(const struct task *t)
{
    return t->status.cause == TASK_CAUSE_STOPPING;
}

void logs_on_task(struct api *api, const struct task *task)
{
    if (!has_logs(task) || task_state_is_terminal(task->status.state) || is_stopping(task))
        return;
    LIST_EACH_SAFE (it, &api->requests) {
        struct request *r = CONTAINER_OF(it, struct request, link);
        struct log_request *l = r->state;

        if (r->stream.on_gone != let_go || !r->stream.open || r->stream.ended ||
            !l->options.follow || request_store(r) == NULL || is_lost(request_store(r), task))
            continue;
        l->has_begun = true;
        if (replicas_have(&l->of, task) ||
            is_of_stack(store_service(request_store(r), &task->service_id), l->stack))
            open_task(r, task);
    }
}

void handle_container_logs(struct request *r)
{
    struct runtime *rt = request_runtime(r);
    const struct container_info *info = rt != NULL ? request_container(r) : NULL;
    struct log_request *l;
    struct source *s;

    if (info != NULL && info->spec->log_none) {
        reply_status(r, MHD_HTTP_NOT_IMPLEMENTED,
                     "configured logging driver does not support reading: container %s was created "
                     "with the log driver none",
                     r->args[0]);
        return;
    }
    l = info != NULL ? begin(r, info->spec->tty) : NULL;
    if (l == NULL)
        return;
    s = new_source(r);
    if (s != NULL) {
        count_as_open(s);
        describe_container(r, info, s->details);
        s->ops = &upgraded_log_ops;
        s->handle = runtime_logs_open(rt, info->spec->id, &l->options, on_record, on_end, s);
    }
    if (s != NULL && s->handle == NULL)
        drop_source(s, -ENOMEM);
    if (l->count == 0)
        stream_fail(r, -ENOMEM, NULL);
}
