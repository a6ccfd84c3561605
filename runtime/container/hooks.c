/* Runs the hooks of a container: its spec's `post_start` after each start, and `pre_stop` before
 * the stop signal.
 *
 * The hooks of a list run one after the other, and the first failure ends the list. A container
 * runs one list at a time, so a stop cancels `post_start`. A hook ends with the daemon. Therefore a
 * file in the bundle marks a list that has succeeded, and the next daemon repeats any other. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/log.h"
#include "base/sys/process.h"
#include "base/utf8.h"
#include "runtime/container/container.h"

/* The end of a container also ends its hook, which is no failure of the hook. That hook's exit
 * can be seen first, so a failure is reported only if the container still runs this much later. */
#define EXITING_NS (200 * NS_PER_MS)

struct hooks {
    struct container *container; /* NULL: cancelled, while `running` has yet to end */
    const struct container_hook_list *list;
    const char *name;
    enum container_event_kind event;
    size_t next;
    struct runtime_stream *running;
    size_t output_len;
    char output[HOOK_ERROR_MAX / 2]; /* the end of what the last hook has printed */
};

static struct path mark_of(const struct hooks *h)
{
    return path_of("%s/%s.done", h->container->run_dir.text, h->name);
}

void hooks_cancel(struct container *c)
{
    struct hooks *h = c->hooks;

    if (h == nullptr)
        return;
    c->hooks = nullptr;
    h->container = nullptr;
    if (c->hook_timer.is_open)
        (void)uv_timer_stop(&c->hook_timer.handle); /* cannot fail */
    if (h->running != nullptr)
        runtime_stream_close(h->running);
    else
        free(h);
}

static void end(struct container *c, enum container_event_kind event)
{
    const bool has_failed = c->info.hook_error[0] != '\0';

    hooks_cancel(c);
    if (has_failed)
        log_warn("runtime", "container %s: %s", c->record.spec.id, c->info.hook_error);
    if (event == CONTAINER_EVENT_POST_START)
        c->info.post_start = has_failed ? HEALTH_UNHEALTHY : HEALTH_HEALTHY;
    container_emit(c, event);
    if (event == CONTAINER_EVENT_PRE_STOP)
        container_send_stop_signal(c);
}

static void note_failure(struct hooks *h, const char *what)
{
    char *text = h->container->info.hook_error;

    while (h->output_len > 0 && h->output[h->output_len - 1] == ' ')
        h->output_len--;
    (void)snprintf(text, HOOK_ERROR_MAX, "%s hook %zu %.150s%s%.*s", h->name, h->next, what,
                   h->output_len > 0 ? ": " : "", (int)h->output_len, h->output);
    utf8_repair(text);
}

/* Either a hook has failed a moment ago, or the time limit is reached. */
static void on_timer(uv_timer_t *timer)
{
    struct container *c = timer->data;

    if (c->collecting || c->end_seen || process_wait_fd(c->init_fd, 0) == 0) {
        c->info.hook_error[0] = '\0';
        hooks_cancel(c);
        return;
    }
    if (c->hooks->running != nullptr)
        note_failure(c->hooks, "did not end within the grace period, and was killed");
    end(c, c->hooks->event);
}

static void on_output(void *owner, UNUSED enum stream_source source, struct slice bytes)
{
    struct hooks *h = owner;

    for (size_t i = bytes.len - MIN(bytes.len, sizeof(h->output)); i < bytes.len; i++) {
        if (h->output_len == sizeof(h->output))
            memmove(h->output, h->output + 1, --h->output_len);
        h->output[h->output_len++] = bytes.ptr[i] < ' ' ? ' ' : (char)bytes.ptr[i];
    }
}

static void fail(struct hooks *h, const char *what)
{
    note_failure(h, what);
    if (container_start_timer(h->container, &h->container->hook_timer, on_timer, EXITING_NS) < 0)
        end(h->container, h->event);
}

static void run_next(struct hooks *h);

static void on_end(void *owner, int err, const char *message, int exit_code)
{
    struct hooks *h = owner;
    char what[32];

    h->running = nullptr;
    if (h->container == nullptr) {
        free(h);
    } else if (err < 0) {
        on_output(h, STREAM_STDERR, slice_of_str(message));
        fail(h, "cannot run");
    } else if (exit_code != 0) {
        (void)snprintf(what, sizeof(what), "exited with %d", exit_code);
        fail(h, what);
    } else if (h->next < h->list->count) {
        run_next(h);
    } else {
        IGNORE(file_write(mark_of(h).text, slice_of_str(""), 0600)); /* or they may run again */
        end(h->container, h->event);
    }
}

static void run_next(struct hooks *h)
{
    const struct container_hook *hook = &h->list->items[h->next++];
    const char *argv[HOOK_WORDS_MAX + 1] = {}, *env[HOOK_WORDS_MAX + 1] = {};

    for (size_t i = 0; i < hook->command.count; i++)
        argv[i] = str_or_empty(hook->command.items[i]);
    for (size_t i = 0; i < hook->env.count; i++)
        env[i] = str_or_empty(hook->env.items[i]);
    h->output_len = 0;
    h->running = runtime_exec(
        h->container->rt, h->container->record.spec.id,
        &(struct exec_spec){ .argv = argv,
                             .env = env,
                             .dir = hook->dir,
                             .user = hook->user,
                             .privileged = hook->privileged },
        &(struct stream_callbacks){ .owner = h, .on_output = on_output, .on_end = on_end });
}

/* Returns false if there is nothing to run. Otherwise `wanted.event` follows, unless the container exits. */
static bool begin(struct hooks wanted)
{
    struct container *c = wanted.container;

    hooks_cancel(c);
    if (wanted.list->count == 0 || access(mark_of(&wanted).text, F_OK) == 0)
        return false;
    c->info.hook_error[0] = '\0';
    c->hooks = malloc(sizeof(*c->hooks));
    CHECK(c->hooks != nullptr); /* as for the stream, which is far larger */
    *c->hooks = wanted;
    run_next(c->hooks);
    return true;
}

void hooks_after_start(struct container *c)
{
    const bool has_begun = begin((struct hooks){ .container = c,
                                                 .list = &c->record.spec.hooks.post_start,
                                                 .name = "post_start",
                                                 .event = CONTAINER_EVENT_POST_START });

    c->info.post_start = has_begun ? HEALTH_STARTING : HEALTH_NONE;
}

bool hooks_before_stop(struct container *c, uint64_t limit_ns)
{
    if (!begin((struct hooks){ .container = c,
                               .list = &c->record.spec.hooks.pre_stop,
                               .name = "pre_stop",
                               .event = CONTAINER_EVENT_PRE_STOP }))
        return false;
    /* Without this timer, the end of the grace period still ends the hooks. */
    (void)container_start_timer(c, &c->hook_timer, on_timer, limit_ns);
    return true;
}
