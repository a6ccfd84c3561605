/* Runs the user's command before a backup, in the oldest running container that mounts the volume. The
 * hook of a label runs only in a task of a service that has that label. */
#include <errno.h>

#include "base/check.h"
#include "base/err.h"
#include "node/worker/volumes/copier_impl.h"
#include "node/worker/volumes/freeze.h"

#define CANCEL_CHECK_MS 100
#define LIMIT_MINUTES   60

struct hook {
    struct copy *c;
    const char *container; /* borrowed while it is looked for */
    struct runtime_stream *stream;
    uv_timer_t timer;
    char errors[300];
    size_t errors_len;
    uint64_t deadline_ms; /* of the loop's clock */
    bool is_late;
    int result;
};

static bool may_run_hook(const struct backup_command *command, const struct container_info *info)
{
    const char *service = str_map_get(&info->spec->labels, "com.docker.swarm.service.id");

    for (size_t i = 0; i < command->hook_services.count; i++)
        if (strcmp(command->hook_services.items[i].text, str_or_empty(service)) == 0)
            return true;
    return command->hook_services.count == 0;
}

static void note_container(void *owner, const struct container_info *info)
{
    struct hook *h = owner;

    if (h->container == NULL && info->state == CONTAINER_RUNNING &&
        container_mounts_volume(info, h->c->report.command.volume) &&
        may_run_hook(h->c->report.command.backup, info))
        h->container = info->spec->id;
}

static void on_output(void *owner, enum stream_source source, struct slice bytes)
{
    struct hook *h = owner;

    for (size_t i = 0; i < bytes.len && h->errors_len + 1 < sizeof(h->errors); i++)
        if (source == STREAM_STDERR)
            h->errors[h->errors_len++] =
                (char)(bytes.ptr[i] >= ' ' && bytes.ptr[i] <= '~' ? bytes.ptr[i] : ' ');
}

static void on_timer_closed(uv_handle_t *timer)
{
    struct hook *h = timer->data;

    background_job_return(&h->c->job, h->result);
}

static void on_end(void *owner, int err, const char *message, int exit_code)
{
    struct hook *h = owner;
    struct errmsg *f = &h->c->job.errmsg;

    if (h->is_late)
        h->result = errmsg_set(f, -ETIMEDOUT, "the hook was killed at its time limit of %d minutes",
                               LIMIT_MINUTES);
    else if (err < 0)
        h->result = errmsg_set(f, err, "the hook cannot run: %s", message);
    else if (exit_code != 0)
        h->result = errmsg_set(f, -EIO, "the hook exited with code %d: %s", exit_code, h->errors);
    uv_close((uv_handle_t *)&h->timer, on_timer_closed);
}

static void on_tick(uv_timer_t *timer)
{
    struct hook *h = timer->data;

    h->is_late = uv_now(timer->loop) >= h->deadline_ms;
    if (!h->is_late && !h->c->job.is_cancelled)
        return;
    (void)uv_timer_stop(timer);
    runtime_stream_close(h->stream);
}

static void start(struct background_job *bg, void *arg)
{
    struct hook *h = arg;
    const struct copier_config *cfg = &h->c->copier->cfg;
    const char *argv[] = { "/bin/sh", "-c", h->c->report.command.backup->settings.hook, NULL };

    runtime_container_list(cfg->runtime, note_container, h);
    if (h->container == NULL) {
        background_job_return(bg, errmsg_set(&bg->errmsg, ERR_NOT_FOUND,
                                             "the hook cannot run: no running %s mounts the "
                                             "volume; start it, or remove the hook",
                                             h->c->report.command.backup->hook_services.count == 0
                                                 ? "container"
                                                 : "task of its service"));
        return;
    }
    CHECK(uv_timer_init(cfg->loop, &h->timer) == 0);
    h->timer.data = h;
    h->deadline_ms = uv_now(cfg->loop) + LIMIT_MINUTES * UINT64_C(60000);
    CHECK(uv_timer_start(&h->timer, on_tick, CANCEL_CHECK_MS, CANCEL_CHECK_MS) == 0);
    h->stream = runtime_exec(
        cfg->runtime, h->container, &(struct exec_spec){ .argv = argv },
        &(struct stream_callbacks){ .owner = h, .on_output = on_output, .on_end = on_end });
}

int run_hook(struct background_job *bg)
{
    return background_job_call(bg, start, &(struct hook){ .c = copy_of(bg) });
}
