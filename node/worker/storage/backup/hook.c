/* Runs the user's command before a backup, in the oldest running container that mounts the volume. The
 * hook of a label runs only in a task of a service that has that label.
 *
 * A task runs a hook once, however many volumes of the set it mounts. */
#include <errno.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "node/shared/object/labels.h"
#include "node/worker/storage/copier_impl.h"
#include "node/worker/storage/freeze.h"
#include "node/worker/storage/set.h"

#define CANCEL_CHECK_MS 100
#define LIMIT_MINUTES   60

struct hook {
    struct copy *c;
    struct runtime_stream *stream;
    uv_timer_t timer;
    char errors[300];
    size_t errors_len;
    uint64_t deadline_ms; /* of the loop's clock */
    bool is_late;
    int result;
};

/* Where the hook of one volume would run. Borrows from the runtime until the loop's next turn. */
struct site {
    const struct copy_command *command;
    const char *container; /* NULL: none runs */
    const char *task;      /* or the container, if that is standalone */
    bool is_sidecar;
};

static bool may_run_hook(const struct backup_command *command, const struct container_info *info)
{
    const char *service = str_map_get(&info->spec->labels, "com.docker.swarm.service.id");

    for (size_t i = 0; i < command->hook_services.count; i++)
        if (strcmp(command->hook_services.items[i].text, str_or_empty(service)) == 0)
            return true;
    return command->hook_services.count == 0;
}

static void note_container(void *site, const struct container_info *info)
{
    struct site *s = site;

    if (s->container != NULL || info->state != CONTAINER_RUNNING ||
        !container_mounts_volume(info, s->command->volume) ||
        !may_run_hook(s->command->backup, info))
        return;
    s->container = info->spec->id;
    s->task = str_or(str_map_get(&info->spec->labels, "com.docker.swarm.task.id"), s->container);
    s->is_sidecar = str_map_get(&info->spec->labels, LABEL_SIDECAR) != NULL;
}

static struct site site_of(const struct copy *c)
{
    struct site s = { .command = &c->report.command };

    runtime_container_list(c->copier->cfg.runtime, note_container, &s);
    return s;
}

/* Of the members that have one hook for one task, the first by name runs it. Those in the task's
 * main container come before those in a sidecar. */
static bool is_run_by_another(const struct copy *c, const struct site *own)
{
    LIST_EACH (link, &c->copier->copies) {
        const struct copy *member = CONTAINER_OF(link, struct copy, link);
        const struct copy_command *command = &member->report.command;
        struct site other;

        if (!copy_is_in_set(c) || !id_equal(&command->set.id, &own->command->set.id) ||
            command->backup == NULL ||
            strcmp(command->backup->settings.hook, own->command->backup->settings.hook) != 0)
            continue;
        other = site_of(member);
        if (other.container != NULL && strcmp(other.task, own->task) == 0 &&
            (other.is_sidecar != own->is_sidecar
                 ? own->is_sidecar
                 : strcmp(command->volume, own->command->volume) < 0))
            return true;
    }
    return false;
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
    const struct site site = site_of(h->c);

    if (site.container == NULL) {
        background_job_return(bg, errmsg_set(&bg->errmsg, ERR_NOT_FOUND,
                                             "the hook cannot run: no running %s mounts the "
                                             "volume; start it, or remove the hook",
                                             h->c->report.command.backup->hook_services.count == 0
                                                 ? "container"
                                                 : "task of its service"));
        return;
    }
    if (is_run_by_another(h->c, &site)) {
        background_job_return(bg, 0);
        return;
    }
    CHECK(uv_timer_init(cfg->loop, &h->timer) == 0);
    h->timer.data = h;
    h->deadline_ms = uv_now(cfg->loop) + LIMIT_MINUTES * UINT64_C(60000);
    CHECK(uv_timer_start(&h->timer, on_tick, CANCEL_CHECK_MS, CANCEL_CHECK_MS) == 0);
    h->stream = runtime_exec(
        cfg->runtime, site.container, &(struct exec_spec){ .argv = argv },
        &(struct stream_callbacks){ .owner = h, .on_output = on_output, .on_end = on_end });
}

int run_hook(struct background_job *bg)
{
    return background_job_call(bg, start, &(struct hook){ .c = copy_of(bg) });
}
