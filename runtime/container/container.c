/* A container in memory: allocated, listed by id and name, described to callers, freed.
 *
 * Its memory is freed with the last of its handles, which close when the loop runs. Operations on it
 * are in container_queue.c, the exit of its process in container_end.c. */
#include <stdlib.h>
#include <unistd.h>

#include "base/check.h"
#include "base/slice.h"
#include "runtime/container/bundle/confinement.h"
#include "runtime/container/container.h"
#include "runtime/host/digest.h"
#include "runtime/spec/names.h"

/* --- Memory and handles */

int container_new(struct runtime *rt, struct container **out)
{
    struct container *c = calloc(1, sizeof(*c));

    if (c == NULL)
        return -ENOMEM;
    c->rt = rt;
    c->conmon_fd = c->init_fd = -1;
    list_init(&c->link);
    list_init(&c->ops);
    list_init(&c->waiters);
    list_init(&c->attaches);
    list_init(&c->execs);
    list_init(&c->attaching);
    *out = c;
    return 0;
}

void container_long_id(const char *id, char out[CONTAINER_LONG_ID_LEN + 1])
{
    const bool is_long = strspn(id, "0123456789abcdef") == CONTAINER_LONG_ID_LEN;
    const struct digest hash = digest_of(slice_of_str(id));

    (void)snprintf(out, CONTAINER_LONG_ID_LEN + 1, "%.64s",
                   is_long ? id : strchr(hash.text, ':') + 1);
}

static void set_cgroup_path(struct container *c, const char *name)
{
    char parent[NORMAL_PATH_MAX];

    /* Below a name of its own, no parent can be a group that is removed with all its processes. */
    if (path_normalize_in_root(str_or_empty(c->record.spec.cgroup_parent), PATH_REFUSE_PARENTS,
                               parent))
        (void)snprintf(c->cgroup_path, sizeof(c->cgroup_path), "%.200s/_parents%.101s/%.71s",
                       c->rt->cgroup_parent, parent, name);
    else
        (void)snprintf(c->cgroup_path, sizeof(c->cgroup_path), "%s/%.71s", c->rt->cgroup_parent,
                       name);
}

void container_set_paths(struct container *c, const char *id)
{
    c->state_dir = path_of("%s/containers/%s", c->rt->state_dir.text, id);
    c->run_dir = path_of("%s/containers/%s", c->rt->run_dir.text, id);
    container_long_id(id, c->long_id);
    set_cgroup_path(c, path_of(CONTAINER_CGROUP_FORMAT, c->long_id).text);
}

void container_find_paths(struct container *c, const char *id)
{
    container_set_paths(c, id);
    if (cgroup_exists(&c->rt->cgroup, c->cgroup_path))
        return;
    set_cgroup_path(c, id); /* where an earlier version has started it */
    if (!cgroup_exists(&c->rt->cgroup, c->cgroup_path))
        container_set_paths(c, id);
}

void container_release(struct container *c)
{
    health_clear_log(c);
    fields_deinit(&container_record_type, &c->record);
    fields_deinit(&container_state_record_type, &c->state);
    fields_deinit(&container_state_record_type, &c->next);
    fields_deinit(&image_config_type, &c->image);
    str_list_clear(&c->event_volumes);
    bytes_clear(&c->more_hosts);
    free(c);
}

void container_ref(struct container *c)
{
    c->open_handles++;
}

void container_unref(struct container *c)
{
    if (--c->open_handles == 0 && c->freed)
        container_release(c);
}

void container_handle_closed(uv_handle_t *handle)
{
    struct container *c = handle->data;
    struct runtime *rt = c->rt;

    container_unref(c);
    runtime_handle_closed(rt);
}

void container_unlist(struct container *c)
{
    struct runtime *rt = c->rt;
    const char *name = str_or_empty(c->record.spec.name);

    if (!c->listed)
        return;
    list_remove(&c->link);
    (void)omap_remove(&rt->by_id, slice_of_str(c->record.spec.id));
    if (name[0] != '\0' && omap_get(&rt->by_name, slice_of_str(name)) == c)
        (void)omap_remove(&rt->by_name, slice_of_str(name));
    c->listed = false;
    rt->container_count--;
}

int container_start_timer(struct container *c, struct container_timer *t, uv_timer_cb run,
                          uint64_t ns)
{
    if (!t->is_open) {
        int rc = uv_timer_init(c->rt->loop, &t->handle);

        if (rc < 0)
            return rc;
        t->handle.data = c;
        t->is_open = true;
        c->open_handles++;
        c->rt->open_handles++;
    }
    return uv_timer_start(&t->handle, run, ns / NS_PER_MS + (ns % NS_PER_MS != 0), 0);
}

static void close_timer(struct container_timer *t)
{
    if (t->is_open)
        uv_close((uv_handle_t *)&t->handle, container_handle_closed);
    t->is_open = false;
}

void container_free(struct container *c)
{
    CHECK(list_is_empty(&c->ops) && !c->busy && !c->on_thread);
    health_stop(c);
    hooks_cancel(c);
    container_unlist(c);
    c->freed = true;
    container_send_held_signals(c);
    container_forget_process(c);
    close_timer(&c->stop_timer);
    close_timer(&c->signal_timer);
    close_timer(&c->hook_timer);
    if (c->open_handles == 0)
        container_release(c);
}

int container_list(struct container *c)
{
    struct runtime *rt = c->rt;
    const char *name = str_or_empty(c->record.spec.name);
    int rc = omap_set(&rt->by_id, slice_of_str(c->record.spec.id), c);

    if (rc == 0 && name[0] != '\0') {
        rc = omap_set(&rt->by_name, slice_of_str(name), c);
        if (rc < 0)
            (void)omap_remove(&rt->by_id, slice_of_str(c->record.spec.id));
    }
    if (rc < 0)
        return rc;
    list_push_back(&rt->containers, &c->link);
    rt->container_count++;
    c->listed = true;
    return 0;
}

/* --- What callers see */

/* Empty lists of the image are not lent: the thread that creates the container may fill them. */
static void refresh_command(struct container *c)
{
    const struct container_spec *spec = &c->record.spec;
    const struct image_run *image = &c->image.config;

    c->info.command = &spec->command;
    c->info.args = &spec->args;
    if (spec->command.count > 0)
        return;
    if (image->entrypoint.count > 0)
        c->info.command = &image->entrypoint;
    if (spec->args.count == 0 && image->cmd.count > 0)
        c->info.args = &image->cmd;
}

static void refresh_exposed(struct container *c)
{
    const struct image_set_mark_map *ports = &c->image.config.exposed_ports;
    size_t len = 0;

    c->exposed[0] = '\0';
    for (size_t i = 0;
         i < ports->count && len + 1 + strlen(ports->items[i].key) < sizeof(c->exposed); i++)
        len += (size_t)snprintf(c->exposed + len, sizeof(c->exposed) - len, "%s%s",
                                i > 0 ? "," : "", ports->items[i].key);
    c->info.exposed = c->exposed;
}

void container_refresh(struct container *c)
{
    const struct container_state_record *s = &c->state;
    struct container_info *i = &c->info;

    i->spec = &c->record.spec;
    i->long_id = c->long_id;
    i->image_id = str_or_empty(c->record.image_id);
    i->volumes = &c->record.volumes;
    i->volumes_dir = c->rt->volumes.dir.text;
    i->dir = c->state_dir.text;
    i->apparmor_profile = confinement_profile(c);
    refresh_command(c);
    refresh_exposed(c);
    switch (s->phase) {
    case PHASE_CREATED:
    case PHASE_STARTING:
        i->state = CONTAINER_CREATED;
        break;
    case PHASE_RUNNING:
        i->state = s->paused ? CONTAINER_PAUSED : CONTAINER_RUNNING;
        break;
    case PHASE_EXITED:
        i->state = CONTAINER_EXITED;
        break;
    }
    i->pid = s->phase == PHASE_RUNNING ? (pid_t)s->pid : 0;
    i->exit_code = (int)s->exit_code;
    i->signal = s->exit_code > 128 && s->exit_code <= 128 + 64 ? (int)s->exit_code - 128 : 0;
    i->oom_killed = s->oom_killed;
    i->was_shut_down = s->was_shut_down;
    i->error = str_or_empty(s->error);
    i->created = c->record.created;
    i->started = s->started;
    i->finished = s->finished;
    i->stop_signal = spec_stop_signal(&c->record.spec, &c->image);
    i->is_restart_due = s->restart_due;
    i->health_log = c->health_log;
    i->readiness_output = c->readiness_output;
}

void container_emit(struct container *c, enum container_event_kind kind)
{
    bool has_volumes = kind == CONTAINER_EVENT_CREATED || kind == CONTAINER_EVENT_REMOVED;

    c->info.event_volumes = has_volumes ? &c->event_volumes : NULL;
    c->info.last_lines = kind == CONTAINER_EVENT_EXITED ? c->last_lines : NULL;
    c->info.oom_kills = kind == CONTAINER_EVENT_EXITED ? c->oom_kills : 0;
    if (!atomic_load(&c->rt->closing) && c->rt->config.on_event != NULL)
        c->rt->config.on_event(c->rt->config.owner, kind, &c->info);
    c->info.event_volumes = NULL;
    c->info.last_lines = NULL;
}

bool container_is_running(const struct container *c)
{
    return c->state.phase == PHASE_RUNNING;
}

enum work_pool container_pool(const struct container *c)
{
    const struct container_spec *spec = &c->record.spec;

    for (size_t i = 0; i < spec->mounts.count; i++) {
        if (spec->mounts.items[i].kind != CONTAINER_MOUNT_TMPFS)
            return POOL_SLOW;
    }
    return c->record.volumes.count > 0 ? POOL_SLOW : POOL_QUICK;
}
