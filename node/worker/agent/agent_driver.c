/* node/worker/agent/agent_driver.c - Runs the agent on the event loop, in a function called the pump.
 *
 * The order within one iteration of the loop is fixed: frames and results have been noted; if rows
 * changed, they are written first and the agent waits until they are on disk; then the agent
 * decides, operations start, and the report goes out. */
#include "node/worker/agent/agent_driver.h"
#include "base/previous/announce.h"
#include "base/sys/clock.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "node/shared/object/backlog.h"
#include "node/shared/object/work.h"
#include "node/worker/agent/agent_driver_impl.h"
#include "node/worker/agent/data.h"

static void wake(struct agent_driver *d)
{
    d->awake = true;
}

/* --- The file */

static void finish_close(struct agent_driver *d);

static void write_on_worker(uv_work_t *req)
{
    struct agent_driver *d = CONTAINER_OF(req, struct agent_driver, write);

    d->write_err = assignment_write(d->cfg.state_dir, d->write_bytes, d->write_len);
}

static void on_written(uv_work_t *req, int status)
{
    struct agent_driver *d = CONTAINER_OF(req, struct agent_driver, write);

    d->writing = false;
    free(d->write_bytes);
    d->write_bytes = NULL;
    if (status == 0 && d->write_err < 0) {
        log_error("agent",
                  "cannot save the assignment in %s: %s; after a restart this node requests all of "
                  "it from a manager",
                  d->cfg.state_dir, err_text(d->write_err));
    }
    wake(d);
    if (d->phase == AGENT_CLOSING)
        finish_close(d);
}

static int start_writing(struct agent_driver *d)
{
    int rc = assignment_encrypt(d, &d->write_bytes, &d->write_len);

    if (rc < 0)
        return rc;
    rc = uv_queue_work(d->cfg.loop, &d->write, write_on_worker, on_written);
    if (rc < 0) {
        free(d->write_bytes);
        d->write_bytes = NULL;
        return rc;
    }
    d->row_changed = false;
    d->writing = true;
    return 0;
}

/* --- The pump */

static void on_timer(uv_timer_t *timer)
{
    wake(timer->data);
}

static void set_deadline(struct agent_driver *d, mono_ns deadline)
{
    uint64_t now = uv_hrtime();

    if (deadline == MONO_NEVER) {
        (void)uv_timer_stop(&d->timer); /* fails only for handles that are closing */
        return;
    }
    (void)uv_timer_start(&d->timer, on_timer,
                         deadline <= now ? 0 : (deadline - now) / NS_PER_MS + 1, 0);
}

static void send_report(struct agent_driver *d, const struct report *report)
{
    struct report copy = *report; /* borrowed by the frame */
    struct dispatch frame = { .kind = DISPATCH_REPORT, .report = &copy };

    d->cfg.send(d->cfg.ctx, &frame);
}

/* Once an assignment is carried out, what the last run left and no row needs is removed. */
static void settle(struct agent_driver *d)
{
    if (d->settled || !list_is_empty(&d->operations) || agent_version(d->agent) == 0 ||
        agent_awaits_answer(d->agent))
        return;
    d->settled = true;
    overlay_settle(d->cfg.overlay);
    if (d->cfg.services != NULL)
        overlay_services_settle(d->cfg.services);
}

static void on_applied(void *ctx)
{
    struct agent_driver *d = ctx;

    agent_routed(d->agent, d->confirming);
    wake(d);
}

static void confirm(struct agent_driver *d, uint64_t version)
{
    d->confirming = version;
    if (d->cfg.services == NULL) {
        on_applied(d);
        return;
    }
    /* The rows are the managers' present ones: rules of the last run must not outlive them until all
     * operations are done. */
    if (!d->settled)
        overlay_services_settle(d->cfg.services);
    overlay_services_when_applied(d->cfg.services, on_applied, d);
}

/* The agent gives no task to operations of one that is quarantined. */
static void start_noted(struct agent_driver *d, const struct agent_operation *op)
{
    if (op->task != NULL)
        IGNORE(work_begin(WORK_AGENT, &op->task->service_id, op->task->spec_version));
    operation_start(d, op);
    work_end();
}

static void run_pass(struct agent_driver *d)
{
    mono_ns listen_at = listen_pass(d, uv_hrtime());
    mono_ns load_at = load_pass(d, uv_hrtime());
    struct agent_output out;
    mono_ns stop_at, publish_at;

    leases_pass(d);
    d->awake = false;
    agent_pass(d->agent, uv_hrtime(), clock_wall(), &out);
    out.deadline_ns = MIN(out.deadline_ns, load_at);
    if (out.report != NULL)
        send_report(d, out.report);
    for (size_t i = 0; i < out.operations.count; i++)
        start_noted(d, &out.operations.items[i]);
    stop_at = stop_pass(d, uv_hrtime());
    out.deadline_ns = MIN(out.deadline_ns, stop_at);
    publish_at = publish_pass(d, uv_hrtime());
    out.deadline_ns = MIN(out.deadline_ns, publish_at);
    if (out.confirm != 0)
        confirm(d, out.confirm);
    settle(d);
    /* Operations that completed while they were started need another pass: nothing else would wake
     * the loop. */
    set_deadline(d, d->awake ? 0 : MIN(out.deadline_ns, listen_at));
}

static void on_pump(uv_prepare_t *pump)
{
    struct agent_driver *d = pump->data;

    if (!d->awake || d->phase < AGENT_RUNNING || d->phase == AGENT_CLOSING || d->writing)
        return;
    if (publish_decide(d, uv_hrtime()) < 0) {
        set_deadline(d, mono_after(uv_hrtime(), 100 * NS_PER_MS)); /* there may be memory then */
        return;
    }
    if (d->row_changed && start_writing(d) == 0)
        return;
    run_pass(d);
}

/* --- Inputs */

int agent_driver_frame(struct agent_driver *d, const struct dispatch *frame)
{
    bool is_complete = frame->assign != NULL && frame->assign->base == 0 && !frame->assign->more;
    int rc;

    if (d->phase == AGENT_CLOSING)
        return 0;
    if (frame->kind == DISPATCH_ACK && frame->ack != NULL) {
        agent_acknowledged(d->agent, frame->ack->sequence);
        return 0;
    }
    if (frame->kind != DISPATCH_ASSIGN || frame->assign == NULL)
        return ERR_MALFORMED;
    d->are_ports_stale = true;
    rc = agent_assign(d->agent, frame->assign);
    if (rc == ERR_MALFORMED)
        return rc;
    if (rc == -ECANCELED)
        return 0;
    if (rc < 0) { /* request it again, from the present version */
        if (rc == ERR_STALE && frame->assign->sum != NULL)
            log_info("agent", "cannot continue from the previous assignment; requesting all of it");
        else
            log_warn("agent", "cannot apply the assignment: %s; requesting it again", err_text(rc));
        agent_driver_connected(d);
        return 0;
    }
    load_note(d, frame->assign);
    if (is_complete || (frame->assign->base != 0 && frame->assign->rows.count > 0))
        d->row_changed = true;
    wake(d);
    return 0;
}

static void send_hello(struct agent_driver *d)
{
    struct holding holding;
    struct hello hello = { .boot = d->boot, .holding = &holding, .time = clock_wall() };
    struct dispatch frame = { .kind = DISPATCH_HELLO, .hello = &hello };

    hello.description = *d->cfg.description; /* borrowed for the call */
    hello.confirms = PREVIOUS_EXPECTS;
    agent_hold(d->agent, d->boot / 4 + ++d->hellos, &holding); /* not one of an earlier start */
    d->cfg.send(d->cfg.ctx, &frame);
    fields_deinit(&holding_type, &holding);
}

void agent_driver_connected(struct agent_driver *d)
{
    agent_connected(d->agent, uv_hrtime());
    if (!agent_says_goodbye(d->agent)) /* else its goodbye is all that a manager needs */
        send_hello(d);
    wake(d);
}

void agent_driver_disconnected(struct agent_driver *d)
{
    agent_disconnected(d->agent, uv_hrtime());
    wake(d);
}

void agent_driver_described(struct agent_driver *d)
{
    agent_driver_connected(
        d); /* HELLO carries it; the assignment continues from the same version */
}

void agent_driver_reachable(struct agent_driver *d, const struct id *node, bool reachable)
{
    if (d->cfg.services != NULL)
        overlay_services_reachable(d->cfg.services, node, reachable);
}

bool agent_driver_may_depart(const struct agent_driver *d, mono_ns waited)
{
    return agent_may_depart(d->agent, waited);
}

void agent_driver_stop_tasks(struct agent_driver *d, const char *reason)
{
    agent_stop_tasks(d->agent, reason);
    wake(d);
}

bool agent_driver_tasks_have_stopped(const struct agent_driver *d, mono_ns waited)
{
    return agent_tasks_have_stopped(d->agent, waited);
}

void agent_driver_shut_down(struct agent_driver *d)
{
    if (d->phase == AGENT_RUNNING)
        d->phase = AGENT_SHUTTING_DOWN;
    agent_shut_down(d->agent);
    wake(d);
}

void agent_driver_backlog(const struct agent_driver *d, struct backlog *out)
{
    out->agent_is_busy = d->awake || d->writing || !list_is_empty(&d->operations) ||
                         listen_is_awaited(d) || !agent_is_idle(d->agent);
    out->version_held = agent_version(d->agent);
}

const struct task *agent_driver_task(const struct agent_driver *d, const char *task_id)
{
    const struct assigned *row;
    char key[64];

    (void)snprintf(key, sizeof(key), "task/%.50s", task_id);
    row = agent_row(d->agent, key);
    return row == NULL ? NULL : row->task;
}

const struct object *agent_driver_data(const struct agent_driver *d, unsigned kind, const char *id)
{
    return agent_find_data(d->agent, kind, id);
}

const struct network *agent_driver_network(const struct agent_driver *d, const struct id *network)
{
    const struct assigned *row;
    char key[64];

    (void)snprintf(key, sizeof(key), "network/%s", network->text);
    row = agent_row(d->agent, key);
    return row == NULL ? NULL : row->network;
}

void agent_driver_prepull_images(const struct agent_driver *d,
                                 void (*on_image)(void *ctx, const char *image), void *ctx)
{
    const struct assigned *row = agent_next_row(d->agent, "task/");

    for (; row != NULL && row->task != NULL; row = agent_next_row(d->agent, row->key)) {
        const struct task *t = row->task;

        if (t->prepull == NULL || task_state_is_terminal(t->status.state))
            continue;
        for (size_t i = 0; i < t->prepull->images.count; i++)
            on_image(ctx, t->prepull->images.items[i]);
    }
}

/* --- Life */

/* A stored file that has secrets is replaced. */
static void note_secrets(struct agent_driver *d, const struct assign *rows)
{
    for (size_t i = 0; i < rows->rows.count; i++)
        d->row_changed = d->row_changed || rows->rows.items[i].secret != NULL;
}

static void load(struct agent_driver *d)
{
    struct assign rows = { 0 };
    int rc = assignment_load(d, &rows);

    if (rc == 0) {
        rc = agent_load(d->agent, &rows);
        if (rc == 0)
            rc = publish_loaded(d, uv_hrtime());
        note_secrets(d, &rows);
        fields_deinit(&assign_type, &rows);
    }
    if (rc < 0 && rc != -ENOENT)
        log_warn("agent",
                 "cannot read the saved assignment in %s: %s; running containers are kept until a "
                 "manager sends a new one",
                 d->cfg.state_dir, err_text(rc));
}

int agent_driver_open(const struct agent_driver_config *cfg, struct agent_driver **out)
{
    struct agent_driver *d = calloc(1, sizeof(*d));
    int rc;

    if (d == NULL)
        return -ENOMEM;
    d->cfg = *cfg;
    d->state_dir = strdup(cfg->state_dir);
    d->cfg.state_dir = d->state_dir;
    d->ports = malloc(sizeof(*d->ports));
    list_init(&d->operations);
    list_init(&d->listen_waits);
    randombytes_buf(&d->boot, sizeof(d->boot));
    rc = d->state_dir == NULL || d->ports == NULL ? -ENOMEM : agent_new(&cfg->node_id, &d->agent);
    if (rc < 0) {
        free(d->ports);
        free(d->state_dir);
        free(d);
        return rc;
    }
    ports_init(d->ports);
    load(d);
    CHECK(uv_prepare_init(cfg->loop, &d->pump) == 0); /* cannot fail */
    CHECK(uv_timer_init(cfg->loop, &d->timer) == 0);
    CHECK(uv_timer_init(cfg->loop, &d->lease_timer) == 0);
    d->pump.data = d->timer.data = d->lease_timer.data = d;
    d->open_handles = 3;
    CHECK(uv_prepare_start(&d->pump, on_pump) == 0);
    *out = d;
    return 0;
}

void agent_driver_start(struct agent_driver *d, const struct leases *found)
{
    CHECK(d->phase == AGENT_OPEN);
    d->phase = AGENT_RUNNING;
    for (size_t i = 0; i < found->all.count; i++)
        agent_found_lease(d->agent, &found->all.items[i]);
    d->has_leases = found->all.count > 0;
    agent_started(d->agent, uv_hrtime());
    leases_pass(d); /* before a manager's answer makes the saved rows look fresh */
    wake(d);
}

static void finish_close(struct agent_driver *d)
{
    void (*on_closed)(void *ctx) = d->on_closed;
    void *ctx = d->closed_ctx;

    if (d->open_handles > 0 || d->writing)
        return;
    agent_free(d->agent);
    str_map_clear(&d->refusals);
    ports_deinit(d->ports);
    free(d->ports);
    sodium_memzero(d->cfg.file_key, sizeof(d->cfg.file_key));
    free(d->state_dir);
    free(d);
    on_closed(ctx);
}

static void on_handle_closed(uv_handle_t *handle)
{
    struct agent_driver *d = handle->data;

    d->open_handles--;
    finish_close(d);
}

void agent_driver_close(struct agent_driver *d, void (*on_closed)(void *ctx), void *ctx)
{
    const struct report *last = agent_last_report(d->agent);
    struct list *link;

    if (last != NULL)
        send_report(d, last);
    if (d->phase != AGENT_OPEN)
        leases_pass(d);             /* the last rows lift the leases of a daemon that stops */
    (void)stop_pass(d, MONO_NEVER); /* sends the signals that wait */
    while ((link = list_pop_front(&d->operations)) != NULL)
        CONTAINER_OF(link, struct driver_operation, link)->driver = NULL;
    listen_clear(d);
    if (d->cfg.services != NULL)
        overlay_services_when_applied(d->cfg.services, NULL, NULL);
    load_close(d);
    d->phase = AGENT_CLOSING;
    d->on_closed = on_closed;
    d->closed_ctx = ctx;
    uv_close((uv_handle_t *)&d->pump, on_handle_closed);
    uv_close((uv_handle_t *)&d->timer, on_handle_closed);
    uv_close((uv_handle_t *)&d->lease_timer, on_handle_closed);
}

void operation_done(void *operation, int err, const char *message)
{
    struct driver_operation *op = operation;
    struct agent_driver *d = op->driver;

    if (d != NULL) {
        list_remove(&op->link);
        operation_report(d, op, err, message);
        if (op->kind == AGENT_SANDBOX_DESTROY)
            network_retry(d);
        wake(d);
    }
    fields_deinit(&task_type, &op->task);
    sidecars_clear(&op->sidecars);
    str_list_clear(&op->images);
    free(op->layers);
    free(op);
}
