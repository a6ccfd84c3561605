/* node/worker/logs/forwarder.c - Follows the log files of containers, and sends their output to log
 * collectors.
 *
 * Each container with a collector has a reader of its log files, a queue and a sender. The reader
 * never waits for the sender, so what the queue cannot take is lost and counted. Once a second the
 * forwarder looks how far each has come. */
#include "node/worker/logs/forwarder.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/err.h"
#include "base/log.h"
#include "node/worker/logs/json_file.h"
#include "node/worker/logs/origin.h"
#include "node/worker/logs/positions.h"
#include "node/worker/logs/sender.h"

#define TICK_MS     1000
#define SAVE_TICKS  10
#define SWEEP_TICKS 10 /* for a shipper to read the last lines */
#define LAST_TICKS  60 /* for what a removed container has printed last */

struct forward {
    struct list link;
    struct log_forwarder *forwarder;
    struct str_map options; /* `collector` borrows from them */
    struct log_collector collector;
    struct log_origin origin;
    struct log_queue queue;
    struct log_progress progress;
    struct log_offset line_resume; /* of the line that is being queued */
    struct log_part parts[STREAM_STDERR + 1];
    bool is_at_end;               /* of the log: what comes ends its line */
    struct json_file_config json; /* with the driver json-file */
    /* One of the two takes the queue's packets. Both are NULL once everything is sent. */
    struct log_sender *sender;
    struct json_file *file;
    bool is_sender_closing;
    struct runtime_logs *logs; /* NULL: everything is read */
    bool read_again;           /* it has restarted meanwhile */
    struct log_offset sent;
    uint64_t dropped_told;
    bool is_removed;
    unsigned ticks_left; /* once it is removed */
};

struct log_forwarder {
    uv_loop_t *loop;
    struct runtime *runtime;
    char *state_dir;
    struct list forwards;
    uv_timer_t tick;
    unsigned ticks;
    struct log_positions saved; /* of the daemon before this one, then as last saved */
    bool is_changed, is_saving;
    unsigned
        sweep_ticks; /* until the JSON files of removed containers are deleted; 0 = there are none */
    uv_work_t save;
    int save_err;
    int open; /* handles, senders, readers and work that still call back */
    bool closing;
    void (*on_closed)(void *owner);
    void *owner;
};

/* --- How far: in memory and on disk */

static void update_sent(struct forward *w)
{
    const struct log_packet *first = log_queue_first(&w->queue);
    const struct log_offset now = first != NULL ? first->resume : log_progress_offset(&w->progress);

    if (now.time != w->sent.time || now.count != w->sent.count)
        w->forwarder->is_changed = true;
    w->sent = now;
}

static int gather(const struct log_forwarder *f, struct log_positions *out)
{
    *out = (struct log_positions){ 0 };
    LIST_EACH (it, &f->forwards) {
        const struct forward *w = CONTAINER_OF(it, struct forward, link);

        if (!w->is_removed && log_positions_add(out, w->origin.id, w->sent) < 0) {
            fields_deinit(&log_positions_type, out);
            return -ENOMEM;
        }
    }
    return 0;
}

static void replace_saved(struct log_forwarder *f)
{
    struct log_positions now;

    if (gather(f, &now) < 0)
        return; /* the next time */
    fields_deinit(&log_positions_type, &f->saved);
    f->saved = now;
    f->is_changed = false;
}

static void tell_saved(int err)
{
    if (err < 0)
        log_warn_limited("positions", "logs",
                         "cannot save how far logs have been sent: %s; they may be "
                         "sent twice after a restart",
                         err_text(err));
}

static void free_if_closed(struct log_forwarder *f);

static void run_save(uv_work_t *work)
{
    struct log_forwarder *f = work->data;

    f->save_err = log_positions_save(f->state_dir, &f->saved);
}

static void on_saved(uv_work_t *work, int status)
{
    struct log_forwarder *f = work->data;

    tell_saved(status < 0 ? status : f->save_err);
    f->is_saving = false;
    f->open--;
    free_if_closed(f);
}

static void save(struct log_forwarder *f)
{
    if (!f->is_changed || f->is_saving)
        return;
    replace_saved(f);
    f->save.data = f;
    if (uv_queue_work(f->loop, &f->save, run_save, on_saved) < 0)
        return;
    f->is_saving = true;
    f->open++;
}

/* Only now that no write is under way is it known how far each log was sent. */
static void save_at_end(struct log_forwarder *f)
{
    LIST_EACH (it, &f->forwards)
        update_sent(CONTAINER_OF(it, struct forward, link));
    if (!f->is_changed)
        return; /* the file may have containers that the runtime has not reported yet */
    replace_saved(f);
    tell_saved(log_positions_save(f->state_dir, &f->saved));
}

static void free_forward(struct forward *w);

static void free_if_closed(struct log_forwarder *f)
{
    if (!f->closing || f->open > 0)
        return;
    save_at_end(f);
    LIST_EACH_SAFE (it, &f->forwards)
        free_forward(CONTAINER_OF(it, struct forward, link));
    fields_deinit(&log_positions_type, &f->saved);
    f->on_closed(f->owner);
    free(f->state_dir);
    free(f);
}

/* --- One container */

static bool is_sending(const struct forward *w)
{
    return w->sender != NULL || w->file != NULL;
}

static void free_forward(struct forward *w)
{
    if (w->collector.driver == LOG_JSON_FILE && w->forwarder->sweep_ticks == 0)
        w->forwarder->sweep_ticks = SWEEP_TICKS;
    list_remove(&w->link);
    log_progress_deinit(&w->progress);
    log_queue_deinit(&w->queue);
    log_origin_deinit(&w->origin);
    str_map_clear(&w->options);
    free(w);
}

static void free_if_over(struct forward *w)
{
    if (w->is_removed && w->logs == NULL && !is_sending(w))
        free_forward(w);
}

static void on_change(void *owner, int err)
{
    const struct forward *w = owner;
    const struct log_collector *to = &w->collector;

    if (err < 0)
        log_warn(
            "logs",
            "container %s: its log collector %s%s%s does not answer: %s; lines wait in memory, "
            "up to %" PRIu64 " KiB",
            w->origin.name, to->host, to->port[0] == '\0' ? "" : ":", to->port, err_text(err),
            to->buffer_max / KIB);
    else
        log_info("logs", "container %s: its log collector %s%s%s is accepting lines",
                 w->origin.name, to->host, to->port[0] == '\0' ? "" : ":", to->port);
}

static void open_sender(struct forward *w);

static void on_sender_closed(void *owner)
{
    struct forward *w = owner;
    struct log_forwarder *f = w->forwarder;

    w->sender = NULL;
    w->file = NULL;
    w->is_sender_closing = false;
    f->open--;
    if (w->logs != NULL && !f->closing)
        open_sender(w); /* it has restarted meanwhile */
    else
        free_if_over(w);
    free_if_closed(f);
}

static void close_sender(struct forward *w)
{
    if (!is_sending(w) || w->is_sender_closing)
        return;
    w->is_sender_closing = true;
    if (w->file != NULL)
        json_file_close(w->file, on_sender_closed, w);
    else
        log_sender_close(w->sender, on_sender_closed, w);
}

static void open_sender(struct forward *w)
{
    const struct log_sender_config config = { .loop = w->forwarder->loop,
                                              .to = &w->collector,
                                              .queue = &w->queue,
                                              .owner = w,
                                              .on_change = on_change };
    int rc = w->collector.driver == LOG_JSON_FILE ? json_file_open(&w->json, &w->file)
                                                  : log_sender_open(&config, &w->sender);

    if (rc == 0)
        w->forwarder->open++;
    else
        log_warn("logs", "container %s: cannot forward its log: %s", w->origin.name, err_text(rc));
}

static void add_packet(void *ctx, struct slice packet)
{
    struct forward *w = ctx;

    log_queue_push(&w->queue, w->line_resume, packet);
}

static void on_line(void *owner, enum stream_source source, wall_ns time, struct slice text,
                    struct log_offset resume)
{
    struct forward *w = owner;
    time_t seconds = (time_t)(time / (wall_ns)NS_PER_S);
    struct tm local = { 0 };
    bool is_whole = text.len > 0 && text.ptr[text.len - 1] == '\n';
    struct log_line line = { .is_error = source == STREAM_STDERR,
                             .is_partial = !is_whole,
                             .time = time,
                             .offset_s =
                                 localtime_r(&seconds, &local) == NULL ? 0 : local.tm_gmtoff,
                             .text = slice_of(text.ptr, text.len - is_whole) };

    log_part_advance(&w->parts[source], time, is_whole || w->is_at_end);
    line.part = w->parts[source];
    w->line_resume = resume;
    if (log_message_send(&w->collector, &w->origin, &line, add_packet, w) < 0)
        w->queue.dropped++;
}

static void poke(struct forward *w)
{
    if (w->is_sender_closing)
        return;
    if (w->file != NULL)
        json_file_poke(w->file);
    if (w->sender != NULL)
        log_sender_poke(w->sender);
}

static void on_record(void *owner, enum stream_source source, wall_ns time, struct slice text,
                      bool partial)
{
    struct forward *w = owner;

    log_progress_add(&w->progress, source, time, text, partial);
    poke(w);
}

static void read_logs(struct forward *w);

static void on_read(void *owner, int err, const char *message)
{
    struct forward *w = owner;
    struct log_forwarder *f = w->forwarder;
    const struct container_info *info;

    if (err < 0 && !f->closing)
        log_warn_limited(w->origin.id, "logs", "container %s: cannot forward its log: %s",
                         w->origin.name, message);
    w->logs = NULL;
    f->open--;
    w->is_at_end = true;
    log_progress_finish(&w->progress);
    w->is_at_end = false;
    poke(w);
    info = f->closing ? NULL : runtime_container_inspect(f->runtime, w->origin.id);
    if (err == 0 && info != NULL && info->state == CONTAINER_EXITED)
        log_progress_pass_exit(&w->progress,
                               info->finished); /* the next daemon need not look again */
    if (f->closing)
        close_sender(w);
    if (w->read_again && !f->closing)
        read_logs(w);
    else
        free_if_over(w);
    free_if_closed(f);
}

static void read_logs(struct forward *w)
{
    struct log_forwarder *f = w->forwarder;
    const struct logs_options all = { .follow = true,
                                      .is_resuming = true,
                                      .since = log_progress_rewind(&w->progress),
                                      .tail = LOGS_TAIL_ALL };

    w->read_again = false;
    if (!is_sending(w))
        open_sender(w);
    f->open++;
    w->logs = runtime_logs_open(f->runtime, w->origin.id, &all, on_record, on_read, w);
}

static struct forward *find(const struct log_forwarder *f, const char *id)
{
    LIST_EACH (it, &f->forwards) {
        struct forward *w = CONTAINER_OF(it, struct forward, link);

        if (!w->is_removed && strcmp(w->origin.id, id) == 0)
            return w;
    }
    return NULL;
}

static int new_forward(struct log_forwarder *f, const struct container_info *info,
                       struct forward **out)
{
    const struct str_map *options = &info->spec->log_options;
    struct forward *w = calloc(1, sizeof(*w));
    struct errmsg why = { "" };
    int rc = w == NULL ? -ENOMEM : 0;

    for (size_t i = 0; i < options->count && rc == 0; i++)
        rc = str_map_set(&w->options, options->items[i].key, options->items[i].value);
    if (rc == 0 && info->spec->log_json)
        w->collector = log_collector_of_json_file(&w->options);
    else if (rc == 0)
        rc = log_collector_read(info->spec->log_driver, &w->options, &w->collector, &why);
    if (rc == 0)
        rc = log_origin_init(&w->origin, info, &w->collector);
    if (rc < 0) {
        log_warn("logs", "container %s: cannot forward its log: %s", info->spec->id,
                 why.text[0] != '\0' ? why.text : err_text(rc));
        if (w != NULL)
            str_map_clear(&w->options);
        free(w);
        return rc;
    }
    w->forwarder = f;
    w->json = (struct json_file_config){ .loop = f->loop,
                                         .path = json_file_path(f->state_dir, info),
                                         .bytes_max = info->spec->log_file_bytes_max,
                                         .count_max = info->spec->log_file_count_max,
                                         .queue = &w->queue };
    w->sent = log_positions_find(&f->saved, info->spec->id);
    log_queue_init(&w->queue, w->collector.buffer_max, w->collector.lines_max);
    log_progress_init(&w->progress, w->sent, on_line, w);
    list_push_back(&f->forwards, &w->link);
    *out = w;
    return 0;
}

void log_forwarder_on_container(struct log_forwarder *f, enum container_event_kind kind,
                                const struct container_info *info)
{
    struct forward *w;

    if (f->closing || (str_is_empty(info->spec->log_driver) && !info->spec->log_json))
        return;
    w = find(f, info->spec->id);
    if (kind == CONTAINER_EVENT_REMOVED && w != NULL) {
        w->is_removed = f->is_changed = true;
        w->ticks_left = LAST_TICKS;
    }
    if (kind != CONTAINER_EVENT_FOUND && kind != CONTAINER_EVENT_STARTED)
        return;
    if (w == NULL && new_forward(f, info, &w) < 0)
        return;
    if (w->logs != NULL)
        w->read_again = true;
    else if (kind == CONTAINER_EVENT_STARTED || info->finished == 0 ||
             info->finished >= w->sent.time)
        read_logs(w);
}

/* --- Once a second */

static void look_at(struct forward *w)
{
    bool is_sent = log_queue_first(&w->queue) == NULL;

    update_sent(w);
    if (w->queue.dropped > w->dropped_told) {
        log_warn_limited(w->origin.id, "logs",
                         "container %s: lines that its log collector did not take in time: %" PRIu64
                         "; `shoal service logs` has them",
                         w->origin.name, w->queue.dropped);
        w->dropped_told = w->queue.dropped;
    }
    if (w->is_removed && w->ticks_left > 0)
        w->ticks_left--;
    if (w->logs == NULL && (is_sent || (w->is_removed && w->ticks_left == 0)))
        close_sender(w);
}

/* The last lines of a removed container may still be on their way. */
static bool has_json_file(void *forwarder, const char *long_id)
{
    const struct log_forwarder *f = forwarder;

    LIST_EACH (it, &f->forwards)
        if (strstr(CONTAINER_OF(it, struct forward, link)->json.path.text, long_id) != NULL)
            return true;
    return runtime_container_inspect(f->runtime, long_id) != NULL;
}

static void on_tick(uv_timer_t *timer)
{
    struct log_forwarder *f = timer->data;

    LIST_EACH_SAFE (it, &f->forwards) {
        struct forward *w = CONTAINER_OF(it, struct forward, link);

        look_at(w);
        free_if_over(w);
    }
    if (f->sweep_ticks > 0 && --f->sweep_ticks == 0)
        json_file_sweep(f->state_dir, has_json_file, f);
    if (++f->ticks % SAVE_TICKS == 0)
        save(f);
}

/* --- The interface */

int log_forwarder_open(uv_loop_t *loop, struct runtime *rt, const char *state_dir,
                       struct log_forwarder **out)
{
    struct log_forwarder *f = calloc(1, sizeof(*f));
    int rc = f == NULL ? -ENOMEM : 0;

    if (rc == 0)
        f->state_dir = strdup(state_dir);
    if (rc == 0)
        rc = f->state_dir == NULL ? -ENOMEM : uv_timer_init(loop, &f->tick);
    if (rc < 0) {
        if (f != NULL)
            free(f->state_dir);
        free(f);
        return rc;
    }
    f->loop = loop;
    f->runtime = rt;
    list_init(&f->forwards);
    rc = log_positions_load(state_dir, &f->saved);
    if (rc < 0)
        log_warn("logs", "cannot read how far logs have been sent: %s; lines may be sent twice",
                 err_text(rc));
    f->tick.data = f;
    f->open = 1;
    *out = f;
    return uv_timer_start(&f->tick, on_tick, TICK_MS, TICK_MS);
}

void log_forwarder_settle(struct log_forwarder *f)
{
    f->sweep_ticks = SWEEP_TICKS;
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct log_forwarder *f = handle->data;

    f->open--;
    free_if_closed(f);
}

void log_forwarder_close(struct log_forwarder *f, void (*on_closed)(void *owner), void *owner)
{
    f->closing = true;
    f->on_closed = on_closed;
    f->owner = owner;
    LIST_EACH_SAFE (it, &f->forwards) {
        struct forward *w = CONTAINER_OF(it, struct forward, link);

        look_at(w);
        if (w->logs != NULL)
            runtime_logs_close(w->logs);
        /* A file stays open for the reader's unfinished lines. A collector gets them whole, later. */
        if (w->logs == NULL || w->file == NULL)
            close_sender(w);
    }
    uv_close((uv_handle_t *)&f->tick, on_timer_closed);
}
