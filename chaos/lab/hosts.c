/* chaos/lab/hosts.c - The containers that really run on each host, and what their volumes hold.
 *
 * A node's daemon says which containers there are, also while it is cut off. Whether they still run
 * is asked of the kernel, so it is known while the daemon is away, too. */
#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "base/sys/process.h"
#include "base/text/parse.h"
#include "chaos/lab/api.h"
#include "chaos/lab/lab_impl.h"

enum { ASK_MS = 1000, DEPTH_MAX = 6 };

/* --- Volumes */

static wall_ns wall_of(struct statx_timestamp t)
{
    return (wall_ns)t.tv_sec * (wall_ns)NS_PER_S + t.tv_nsec;
}

struct survey {
    wall_ns lab_began, started; /* of the container */
    bool had_data, has_data, was_written;
    wall_ns filled; /* the last change before `started` */
    bool is_quick;  /* ends at the first file that was written */
};

static void survey_entry(struct survey *s, const struct statx *st)
{
    wall_ns written = wall_of(st->stx_mtime), changed = wall_of(st->stx_ctime);
    wall_ns born = (st->stx_mask & STATX_BTIME) != 0 ? wall_of(st->stx_btime) : changed;

    if (MIN(born, changed) < s->started)
        s->filled = MAX(s->filled, changed < s->started ? changed : born);
    if (!S_ISREG(st->stx_mode) || written < s->lab_began) /* a new volume gets the image's files */
        return;
    s->has_data = true;
    s->had_data = s->had_data || MIN(written, born) < s->started;
    s->was_written = s->was_written || written >= s->started;
}

static void survey_path(struct survey *s, int parent, const char *path,
                        unsigned depth) /* NOLINT(misc-no-recursion): bounded */
{
    const struct dirent *e;
    struct statx st;
    DIR *folder;
    int fd;

    if (statx(parent, path, AT_SYMLINK_NOFOLLOW, STATX_BASIC_STATS | STATX_BTIME, &st) < 0)
        return;
    survey_entry(s, &st);
    if (!S_ISDIR(st.stx_mode) || depth > DEPTH_MAX)
        return;
    fd = openat(parent, path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    folder = fd < 0 ? NULL : fdopendir(fd);
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread has this stream */
    while (folder != NULL && !(s->is_quick && s->was_written) && (e = readdir(folder)) != NULL)
        if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0)
            survey_path(s, fd, e->d_name, depth + 1);
    if (folder != NULL)
        (void)closedir(folder); /* read only */
    else if (fd >= 0)
        (void)close(fd);
}

static wall_ns start_of(const struct host_container *c)
{
    struct timespec up = { 0 };

    (void)clock_gettime(CLOCK_BOOTTIME, &up); /* cannot fail */
    return clock_wall_exact() - ((wall_ns)up.tv_sec * (wall_ns)NS_PER_S + up.tv_nsec) +
           (wall_ns)c->ticks * ((wall_ns)NS_PER_S / sysconf(_SC_CLK_TCK));
}

/* A server fills an empty volume before anyone can look, so the age of the files tells. */
static void look_at_volume(const struct lab *lab, const struct host_container *c,
                           struct record_volume *v, bool is_first)
{
    const struct record *r = lab->record;
    struct survey s = { .lab_began = r->wall, .started = start_of(c), .is_quick = !is_first };
    char path[320];

    (void)snprintf(path, sizeof(path), "/proc/%d/root%.255s/.", (int)c->pid, v->target);
    survey_path(&s, AT_FDCWD, path, 0);
    v->has_data = v->has_data || s.has_data;
    v->was_written = s.was_written;
    if (!is_first)
        return;
    v->had_data = s.had_data;
    v->filled = r->began + (mono_ns)(MAX(s.filled, r->wall) - r->wall);
}

static bool is_cache(const json_t *labels)
{
    const json_t *label = json_object_get(labels, "shoal.volume.cache");

    return strcmp(str_or_empty(json_string_value(label)), "true") == 0;
}

/* A volume that the node had before the service can have options that no mount names. */
static bool is_made_unclaimed(const struct lab *lab, size_t node, const char *name)
{
    char url[160];
    struct api_request r = {
        .socket = lab->nodes[node].socket, .method = "GET", .url = url, .timeout_ms = ASK_MS
    };
    json_t *volume = NULL;
    bool is_so;

    (void)snprintf(url, sizeof(url), "/volumes/%.127s", name);
    IGNORE(api_call(&r, &volume, NULL, 0)); /* then only the specs tell */
    is_so = json_object_size(api_at(volume, "Options")) > 0 || is_cache(api_at(volume, "Labels"));
    json_decref(volume);
    return is_so;
}

static bool is_mirrored(const struct lab *lab, size_t node, const char *name)
{
    char volumes[LAB_PATH_MAX + 32];
    struct stat st;

    (void)lab_path(&lab->dir, node, LAB_VOLUMES, volumes, sizeof(volumes));
    return lstat(path_of("/proc/%d/root%s/%s/mirrored", (int)keeper_pid(lab->keeper), volumes, name)
                     .text,
                 &st) == 0;
}

static void take_volumes(const struct lab *lab, const json_t *mounts,
                         const struct host_container *c, struct record_run *run)
{
    for (size_t i = 0; i < json_array_size(mounts) && run->volume_count < RUN_VOLUMES_MAX; i++) {
        const json_t *m = json_array_get(mounts, i);
        struct record_volume *v = &run->volumes[run->volume_count];

        if (strcmp(api_text(m, "Type"), "volume") != 0 || !json_is_true(api_at(m, "RW")))
            continue;
        run->volume_count++;
        (void)snprintf(v->name, sizeof(v->name), "%s", api_text(m, "Name"));
        (void)snprintf(v->target, sizeof(v->target), "%s", api_text(m, "Destination"));
        v->is_mirrored = is_mirrored(lab, run->node, v->name);
        look_at_volume(lab, c, v, true);
        v->is_unclaimed = is_made_unclaimed(lab, run->node, v->name);
    }
}

/* NULL: it is a sidecar's, or the image's. */
static const json_t *mount_at(const json_t *task, const char *target)
{
    const json_t *mounts = api_at(task, "Spec.ContainerSpec.Mounts");

    for (size_t i = 0; i < json_array_size(mounts); i++)
        if (strcmp(api_text(json_array_get(mounts, i), "Target"), target) == 0)
            return json_array_get(mounts, i);
    return NULL;
}

void run_take_specs(struct record_run *run, const json_t *service, const json_t *task)
{
    bool has_slots = api_number(service, "Spec.Mode.Replicated.Replicas") > 1 ||
                     api_number(service, "Spec.Mode.ReplicatedJob.TotalCompletions") > 1 ||
                     api_number(service, "Spec.Mode.ReplicatedJob.MaxConcurrent") > 1;

    run->starts_first |= strcmp(api_text(service, "Spec.UpdateConfig.Order"), "start-first") == 0 ||
                         strcmp(api_text(service, "Spec.RollbackConfig.Order"), "start-first") == 0;
    for (struct record_volume *v = run->volumes; v < run->volumes + run->volume_count; v++) {
        const json_t *m = mount_at(task, v->target);

        v->is_unclaimed |= (has_slots && strstr(api_text(m, "Source"), ".Task.Slot") == NULL) ||
                           is_cache(api_at(m, "VolumeOptions.Labels")) ||
                           json_object_size(api_at(m, "VolumeOptions.DriverConfig.Options")) > 0;
    }
}

/* --- Containers */

static bool is_alive(const struct host_container *c)
{
    char path[64];
    uint64_t ticks = 0;

    (void)snprintf(path, sizeof(path), "/proc/%d/root/.", (int)c->pid); /* a zombie has none */
    return access(path, F_OK) == 0 && process_start_ticks(c->pid, &ticks) == 0 && ticks == c->ticks;
}

static const char *label(const json_t *container, const char *name)
{
    return str_or_empty(json_string_value(json_object_get(api_at(container, "Labels"), name)));
}

/* Tasks are named SERVICE.SLOT.ID, or SERVICE.NODE.ID without a slot. */
static unsigned slot_of(const char *task, const char *service)
{
    const char *at = task + MIN(strlen(service) + 1, strlen(task));
    uint64_t slot = 0;

    return take_uint(&at, 1, UINT32_MAX, &slot) && *at == '.' ? (unsigned)slot : 0;
}

/* Runs its own program: before that, the process is the runtime's and has the host's files. */
static bool has_started(pid_t pid)
{
    char path[64];
    struct stat own, its;

    (void)snprintf(path, sizeof(path), "/proc/%d/root/.", (int)pid);
    return stat(path, &its) == 0 && stat("/", &own) == 0 && its.st_dev != own.st_dev;
}

static void add_container(struct lab *lab, size_t node, const json_t *listed,
                          struct host_container *out)
{
    struct host_container c = { .pid = container_process(lab, node, api_text(listed, "Id")) };
    struct record_run run = { .node = node };

    if (c.pid == 0 || !has_started(c.pid) || process_start_ticks(c.pid, &c.ticks) < 0)
        return;
    (void)snprintf(c.id, sizeof(c.id), "%s", api_text(listed, "Id"));
    (void)snprintf(run.service, sizeof(run.service), "%s",
                   label(listed, "com.docker.swarm.service.name"));
    (void)snprintf(run.task, sizeof(run.task), "%s", label(listed, "com.docker.swarm.task.id"));
    run.slot = slot_of(label(listed, "com.docker.swarm.task.name"), run.service);
    take_volumes(lab, api_at(listed, "Mounts"), &c, &run);
    if (run.task[0] == '\0' || !is_alive(&c)) /* then its volumes only seemed to be empty */
        return;
    (void)pthread_mutex_lock(&lab->lock);
    run.began = run.seen = clock_mono();
    c.run = lab->record->run_count;
    if (record_run(lab->record, &run))
        *out = c;
    (void)pthread_mutex_unlock(&lab->lock);
}

static void find_new(struct lab *lab, size_t node)
{
    struct api_request r = { .socket = lab->nodes[node].socket,
                             .method = "GET",
                             .url = "/containers/json",
                             .timeout_ms = ASK_MS };
    struct host_container *all = lab->nodes[node].containers;
    json_t *list = NULL;

    IGNORE(api_call(&r, &list, NULL, 0)); /* then the list is empty */
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *listed = json_array_get(list, i);
        struct host_container *unused = NULL;
        bool known = false;

        for (struct host_container *c = all; c < all + HOST_CONTAINERS_MAX; c++) {
            known = known || (c->pid != 0 && strcmp(c->id, api_text(listed, "Id")) == 0);
            unused = unused == NULL && c->pid == 0 ? c : unused;
        }
        if (!known && unused != NULL)
            add_container(lab, node, listed, unused);
    }
    json_decref(list);
}

static void follow(struct lab *lab, struct host_container *c)
{
    mono_ns now = clock_mono();
    bool alive = is_alive(c);
    struct record_run *run;

    (void)pthread_mutex_lock(&lab->lock);
    run = &lab->record->runs[c->run];
    if (alive)
        run->seen = now;
    for (size_t i = 0; alive && i < run->volume_count; i++) {
        struct record_volume *v = &run->volumes[i];

        if (v->is_mirrored ? !v->has_data : !v->was_written) /* a fault can make its reads wait */
            look_at_volume(lab, c, v, false);
    }
    if (!alive)
        c->pid = 0;
    (void)pthread_mutex_unlock(&lab->lock);
}

void host_look(struct lab *lab, size_t node, bool answers)
{
    for (size_t i = 0; i < HOST_CONTAINERS_MAX; i++)
        if (lab->nodes[node].containers[i].pid != 0)
            follow(lab, &lab->nodes[node].containers[i]);
    if (answers)
        find_new(lab, node);
}

pid_t host_process_of(struct lab *lab, size_t node, const char *service)
{
    const struct host_container *all = lab->nodes[node].containers;
    pid_t found = 0;

    (void)pthread_mutex_lock(&lab->lock);
    for (const struct host_container *c = all; c < all + HOST_CONTAINERS_MAX; c++)
        if (c->pid != 0 && strcmp(lab->record->runs[c->run].service, service) == 0 && is_alive(c))
            found = c->pid;
    (void)pthread_mutex_unlock(&lab->lock);
    return found;
}
