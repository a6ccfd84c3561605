/* Health, readiness and primary checks. One timer for each; a check is an exec whose exit status decides.
 *
 *     starting --ok--> healthy <--ok / `retries` failures--> unhealthy
 *
 * During the start period failures do not count, and checks come at the start interval until
 * the first success, as with Docker. The next check begins an interval after the last ended. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/log.h"
#include "base/slice.h"
#include "base/time/time_text.h"
#include "runtime/container/container.h"
#include "runtime/container/stream/stream.h"

/* Where the results of a check go. Points into the container. */
struct results {
    enum container_health *state;
    enum container_event_kind event;
};

struct health {
    struct container *container; /* NULL: it has exited, but a check is still running */
    struct runtime *rt;
    struct spec_health check;
    struct results results;
    uint32_t failures; /* in a row */
    uv_timer_t timer;
    struct runtime_stream *running;
    bool closed;
    mono_ns started;
    wall_ns check_started;
    size_t output_len;
    char output[HEALTH_OUTPUT_MAX + 1];
};

static void free_if_unused(struct health *h)
{
    if (h->closed && h->running == NULL)
        free(h);
}

static bool in_start_period(const struct health *h)
{
    return uv_hrtime() - h->started < h->check.start_period_ns;
}

static void on_timer(uv_timer_t *timer);

static void schedule(struct health *h)
{
    bool eager = in_start_period(h) && *h->results.state == HEALTH_STARTING;
    uint64_t ns =
        eager ? MIN(h->check.start_interval_ns, h->check.interval_ns) : h->check.interval_ns;

    (void)uv_timer_start(&h->timer, on_timer, MAX(ns / NS_PER_MS, 1), 0); /* it has a callback */
}

static void set_state(struct health *h, enum container_health state)
{
    if (*h->results.state == state)
        return;
    *h->results.state = state;
    container_emit(h->container, h->results.event);
}

void health_clear_log(struct container *c)
{
    while (c->info.health_log_count > 0)
        str_clear(&c->health_log[--c->info.health_log_count].output);
}

static void add_to_log(const struct health *h, int exit_code)
{
    struct health_result *log = h->container->health_log;
    size_t *count = &h->container->info.health_log_count;
    struct health_result result = { .started = h->check_started,
                                    .ended = clock_wall_exact(),
                                    .exit_code = exit_code };

    if (str_set(&result.output, h->output) < 0)
        return; /* the state still changes */
    if (*count == HEALTH_LOG_MAX) {
        str_clear(&log[0].output);
        memmove(log, log + 1, --*count * sizeof(*log));
    }
    log[(*count)++] = result;
}

static void show_output(struct health *h, int exit_code)
{
    h->output[h->output_len] = '\0';
    if (h == h->container->health)
        add_to_log(h, exit_code);
    else if (h == h->container->readiness)
        memcpy(h->container->readiness_output, h->output, h->output_len + 1);
}

/* Then the check says nothing about the container, and a replacement could not start either. */
static bool is_shortage(int err)
{
    return err == -ENOSPC || err == -ENOMEM || err == -EMFILE || err == -ENFILE || err == -EAGAIN;
}

static void take_result(struct health *h, bool ok)
{
    if (!ok && *h->results.state == HEALTH_STARTING && in_start_period(h))
        return;
    h->failures = ok ? 0 : h->failures + 1;
    if (h == h->container->health)
        h->container->info.failing_streak = h->failures;
    if (ok)
        set_state(h, HEALTH_HEALTHY);
    else if (h->failures >= h->check.retries)
        set_state(h, HEALTH_UNHEALTHY);
}

static void on_output(void *owner, UNUSED enum stream_source source, struct slice bytes)
{
    struct health *h = owner;
    size_t room = HEALTH_OUTPUT_MAX - h->output_len;
    size_t len = MIN(bytes.len, room);

    if (len > 0)
        memcpy(h->output + h->output_len, bytes.ptr, len);
    h->output_len += len;
}

/* In Docker's words, before what the check has printed. */
static void note_timeout(struct health *h)
{
    char limit[DURATION_TEXT_MAX], text[sizeof(h->output)];
    int len;

    duration_format((int64_t)h->check.timeout_ns, limit);
    len = snprintf(text, sizeof(text), "Health check exceeded timeout (%s)%s%.*s", limit,
                   h->output_len > 0 ? ": " : "", (int)h->output_len, h->output);
    h->output_len = 0;
    on_output(h, STREAM_STDERR, slice_of(text, MIN((size_t)len, sizeof(text) - 1)));
}

static void on_end(void *owner, int err, const char *message, int exit_code)
{
    struct health *h = owner;

    h->running = NULL;
    if (h->container == NULL) {
        free_if_unused(h);
        return;
    }
    if (err == ERR_TIMEOUT)
        note_timeout(h);
    else if (err < 0 && err != ERR_CLOSED)
        on_output(h, STREAM_STDERR, slice_of_str(message));
    if (is_shortage(err)) {
        show_output(h, -1);
        log_warn_limited("health", "runtime", "container %s: cannot start its check: %s",
                         h->container->record.spec.id, message);
    } else if (err != ERR_CLOSED && err != ERR_CONFLICT && /* not paused or stopping */
               !container_is_fenced(h->container)) {
        show_output(h, err < 0 ? -1 : exit_code);
        take_result(h, err == 0 && exit_code == 0);
    }
    if (h->container != NULL)
        schedule(h);
}

static void on_timer(uv_timer_t *timer)
{
    struct health *h = timer->data;
    struct container *c = h->container;
    const struct str_list *test = h->check.test;
    const struct str_list shell = spec_effective(&c->record.spec, &c->image.config).shell;
    const char **argv = calloc(test->count + shell.count + 3, sizeof(*argv));
    const struct stream_callbacks callbacks = { .owner = h,
                                                .on_output = on_output,
                                                .on_end = on_end };
    struct exec_spec spec = { .argv = argv };
    size_t n = 0;

    if (argv == NULL) {
        schedule(h);
        return;
    }
    if (strcmp(test->items[0], "CMD-SHELL") == 0) {
        for (size_t i = 0; i < shell.count; i++)
            argv[n++] = shell.items[i];
        if (n == 0) {
            argv[n++] = "/bin/sh";
            argv[n++] = "-c";
        }
        argv[n++] = test->items[1];
    } else {
        for (size_t i = 1; i < test->count; i++)
            argv[n++] = str_or_empty(test->items[i]);
    }
    h->output_len = 0;
    h->check_started = clock_wall_exact();
    h->running = stream_exec(c, &spec, MAX(h->check.timeout_ns / NS_PER_MS, 1), &callbacks);
    free(argv);
}

static void start(struct container *c, const struct spec_health *check, struct results results,
                  struct health **out)
{
    struct health *h = calloc(1, sizeof(*h));

    if (h == NULL || uv_timer_init(c->rt->loop, &h->timer) < 0) {
        free(h); /* without checks it stays "starting" */
        *results.state = HEALTH_STARTING;
        return;
    }
    h->container = c;
    h->rt = c->rt;
    h->check = *check;
    h->results = results;
    h->started = uv_hrtime();
    h->timer.data = h;
    c->rt->open_handles++;
    *out = h;
    set_state(h, HEALTH_STARTING);
    schedule(h);
}

/* Of a check that an image cannot set. */
static bool own_check(struct container_health_check *given, struct spec_health *out)
{
    static const struct image_config no_image;

    return spec_health_check(&(struct container_spec){ .health_check = given }, &no_image, out);
}

void health_start(struct container *c)
{
    const struct results health = { &c->info.health, CONTAINER_EVENT_HEALTH };
    const struct results readiness = { &c->info.readiness, CONTAINER_EVENT_READINESS };
    const struct results primary = { &c->info.primary, CONTAINER_EVENT_PRIMARY };
    struct spec_health check;

    c->info.failing_streak = 0;
    health_clear_log(c);
    c->readiness_output[0] = '\0';
    c->info.health = c->info.readiness = c->info.primary = HEALTH_NONE;
    if (spec_health_check(&c->record.spec, &c->image, &check))
        start(c, &check, health, &c->health);
    if (own_check(c->record.spec.readiness_check, &check))
        start(c, &check, readiness, &c->readiness);
    if (own_check(c->record.spec.primary_check, &check))
        start(c, &check, primary, &c->primary);
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct health *h = handle->data;
    struct runtime *rt = h->rt;

    h->closed = true;
    free_if_unused(h);
    runtime_handle_closed(rt);
}

static void stop(struct health **member)
{
    struct health *h = *member;

    if (h == NULL)
        return;
    *member = NULL;
    h->container = NULL;
    if (h->running != NULL)
        runtime_stream_close(h->running);
    uv_close((uv_handle_t *)&h->timer, on_timer_closed);
}

void health_stop(struct container *c)
{
    stop(&c->health);
    stop(&c->readiness);
    stop(&c->primary);
}
