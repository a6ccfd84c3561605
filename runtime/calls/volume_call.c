/* The calls of runtime.h about volumes. Infos borrow from the store, whose mutex is held only on
 * the thread, so what is reported on the loop are copies. */
#include <errno.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/slice.h"
#include "runtime/container/job.h"
#include "runtime/host/tree.h"
#include "runtime/volume/mirrored.h"
#include "runtime/volume/retired.h"
#include "runtime/withdrawal.h"

struct copy {
    struct volume_info info;
    char name[CONTAINER_NAME_LEN_MAX + 1];
    struct path mountpoint;
    struct str_map labels, options;
    uint64_t bytes;
};

struct volume_job {
    struct job job;
    char name[CONTAINER_NAME_LEN_MAX + 2];
    char heir[CONTAINER_NAME_LEN_MAX + 2];
    struct volume_meta wish;
    struct str_list names;
    void (*each)(void *owner, const struct volume_info *volume);
    void (*each_size)(void *owner, const char *name, uint64_t bytes);
    runtime_volume_done done;
    runtime_done plain_done;
    void *owner;
    struct copy *copies;
    size_t count;
    int copy_err;
    bool has_heir;
};

static int copy_map(const struct str_map *from, struct str_map *to)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && from != NULL && i < from->count; i++)
        rc = str_map_set(to, from->items[i].key, from->items[i].value);
    return rc;
}

static void note_volume(void *arg, const struct volume_info *v)
{
    struct volume_job *j = arg;
    struct copy *more = realloc(j->copies, (j->count + 1) * sizeof(*more));
    struct copy *c;
    int rc;

    if (more == NULL) {
        j->copy_err = -ENOMEM;
        return;
    }
    j->copies = more;
    c = &more[j->count++];
    *c = (struct copy){ .info = *v };
    (void)snprintf(c->name, sizeof(c->name), "%s", v->name);
    c->mountpoint = path_of("%s", v->mountpoint);
    rc = copy_map(v->labels, &c->labels);
    if (rc == 0)
        rc = copy_map(v->options, &c->options);
    j->copy_err = rc < 0 ? rc : j->copy_err;
}

/* The array has stopped moving: the pointers into it can be set. */
static const struct volume_info *info_of(struct copy *c)
{
    c->info.name = c->name;
    c->info.mountpoint = c->mountpoint.text;
    c->info.labels = &c->labels;
    c->info.options = &c->options;
    return &c->info;
}

static void free_job(struct volume_job *j)
{
    for (size_t i = 0; i < j->count; i++) {
        str_map_clear(&j->copies[i].labels);
        str_map_clear(&j->copies[i].options);
    }
    free(j->copies);
    str_list_clear(&j->names);
    fields_deinit(&volume_meta_type, &j->wish);
    free(j);
}

static void report_volume(struct job *job)
{
    struct volume_job *j = CONTAINER_OF(job, struct volume_job, job);

    j->done(j->owner, job->err, job_message(job), job->err == 0 ? info_of(&j->copies[0]) : NULL);
    free_job(j);
}

static void report_plain(struct job *job)
{
    struct volume_job *j = CONTAINER_OF(job, struct volume_job, job);

    for (size_t i = 0; job->err == 0 && i < j->count; i++)
        j->each(j->owner, info_of(&j->copies[i]));
    j->plain_done(j->owner, job->err, job_message(job));
    free_job(j);
}

/* Also after a failure: a volume that cannot be removed may have been retired. */
static void tell_watcher(const struct job *job)
{
    if (job->rt->on_volumes != NULL)
        job->rt->on_volumes(job->rt->volumes_owner);
}

static void report_created(struct job *job)
{
    tell_watcher(job);
    report_volume(job);
}

static void report_removed(struct job *job)
{
    tell_watcher(job);
    report_plain(job);
}

void runtime_volume_watch(struct runtime *rt, void (*changed)(void *owner), void *owner)
{
    rt->on_volumes = changed;
    rt->volumes_owner = owner;
}

static struct volume_job *new_job(struct runtime *rt, const char *name, int (*run)(struct job *),
                                  void (*done)(struct job *), void *owner)
{
    struct volume_job *j = job_new(rt, sizeof(*j), run, done);

    (void)snprintf(j->name, sizeof(j->name), "%s", str_or_empty(name));
    j->owner = owner;
    return j;
}

static int find(struct volume_job *j, const char *name)
{
    int rc = volume_find(&j->job.rt->volumes, name, note_volume, j, &j->job.errmsg);

    if (rc == 0 && j->copy_err < 0)
        rc = errmsg_system(&j->job.errmsg, j->copy_err, "volume %s", name);
    return rc;
}

static int run_create(struct job *job)
{
    struct volume_job *j = CONTAINER_OF(job, struct volume_job, job);
    const struct volume_wish wish = { .name = j->name,
                                      .labels = &j->wish.labels,
                                      .options = &j->wish.options,
                                      .now = clock_wall_exact() };
    char name[CONTAINER_NAME_LEN_MAX + 1];
    int rc = volume_ensure(&job->rt->volumes, &wish, name, &job->errmsg);

    return rc < 0 ? rc : find(j, name);
}

void runtime_volume_create(struct runtime *rt, const char *name, const struct str_map *labels,
                           const struct str_map *options, runtime_volume_done done, void *owner)
{
    struct volume_job *j = new_job(rt, name, run_create, report_created, owner);
    int rc = copy_map(labels, &j->wish.labels);

    if (rc == 0)
        rc = copy_map(options, &j->wish.options);
    if (rc < 0)
        j->job.err = errmsg_system(&j->job.errmsg, rc, "volume");
    j->done = done;
    job_start(&j->job, POOL_SLOW); /* it waits for the removal of one with that name */
}

static int run_inspect(struct job *job)
{
    struct volume_job *j = CONTAINER_OF(job, struct volume_job, job);

    return find(j, j->name);
}

void runtime_volume_inspect(struct runtime *rt, const char *name, runtime_volume_done done,
                            void *owner)
{
    struct volume_job *j = new_job(rt, name, run_inspect, report_volume, owner);

    j->done = done;
    job_start(&j->job, POOL_QUICK);
}

static int run_list(struct job *job)
{
    struct volume_job *j = CONTAINER_OF(job, struct volume_job, job);

    volume_each(&job->rt->volumes, note_volume, j);
    return j->copy_err < 0 ? errmsg_system(&job->errmsg, j->copy_err, "volumes") : 0;
}

void runtime_volume_list(struct runtime *rt,
                         void (*each)(void *owner, const struct volume_info *volume),
                         runtime_done done, void *owner)
{
    struct volume_job *j = new_job(rt, NULL, run_list, report_plain, owner);

    j->each = each;
    j->plain_done = done;
    job_start(&j->job, POOL_QUICK);
}

static void note_if_measured(void *arg, const struct volume_info *v)
{
    if (!v->anonymous && v->options->count == 0)
        note_volume(arg, v);
}

/* The files are counted outside the store's mutex, which starting containers need. */
static int run_sizes(struct job *job)
{
    struct volume_job *j = CONTAINER_OF(job, struct volume_job, job);

    volume_each(&job->rt->volumes, note_if_measured, j);
    for (size_t i = 0; i < j->count; i++)
        j->copies[i].bytes = tree_size(j->copies[i].mountpoint.text, &job->rt->closing);
    if (atomic_load(&job->rt->closing))
        return errmsg_set(&job->errmsg, ERR_CLOSED, "the runtime is closing");
    return j->copy_err < 0 ? errmsg_system(&job->errmsg, j->copy_err, "volumes") : 0;
}

static void report_sizes(struct job *job)
{
    struct volume_job *j = CONTAINER_OF(job, struct volume_job, job);

    for (size_t i = 0; job->err == 0 && i < j->count; i++)
        j->each_size(j->owner, j->copies[i].name, j->copies[i].bytes);
    j->plain_done(j->owner, job->err, job_message(job));
    free_job(j);
}

void runtime_volume_sizes(struct runtime *rt,
                          void (*each)(void *owner, const char *name, uint64_t bytes),
                          runtime_done done, void *owner)
{
    struct volume_job *j = new_job(rt, NULL, run_sizes, report_sizes, owner);

    j->each_size = each;
    j->plain_done = done;
    job_start(&j->job, POOL_SLOW);
}

/* A look into a mirrored volume could wait for its mirror. */
static int run_find_filled(struct job *job)
{
    struct volume_job *j = CONTAINER_OF(job, struct volume_job, job);

    for (size_t i = 0; i < j->names.count; i++)
        IGNORE(volume_find(&job->rt->volumes, j->names.items[i], note_if_measured, j,
                           &(struct errmsg){}));
    for (size_t i = 0; i < j->count; i++)
        j->copies[i].bytes = !mirrored_is_set(j->copies[i].mountpoint.text) &&
                             tree_has_files(j->copies[i].mountpoint.text);
    return j->copy_err < 0 ? errmsg_system(&job->errmsg, j->copy_err, "volumes") : 0;
}

void runtime_volume_find_filled(struct runtime *rt, struct str_list *names,
                                void (*each)(void *owner, const char *name, uint64_t bytes),
                                runtime_done done, void *owner)
{
    struct volume_job *j = new_job(rt, NULL, run_find_filled, report_sizes, owner);

    j->names = *names;
    *names = (struct str_list){};
    j->each_size = each;
    j->plain_done = done;
    job_start(&j->job, POOL_QUICK);
}

static int run_remove(struct job *job)
{
    struct volume_job *j = CONTAINER_OF(job, struct volume_job, job);

    return volume_remove(&job->rt->volumes, j->name, &job->errmsg);
}

void runtime_volume_remove(struct runtime *rt, const char *name, runtime_done done, void *owner)
{
    struct volume_job *j = new_job(rt, name, run_remove, report_removed, owner);

    j->plain_done = done;
    job_start(&j->job, POOL_SLOW);
}

/* Creates the volume named `j->heir`, which will receive the files of the volume being removed.
 * Appends the new volume's description to `j->copies`. */
static int create_heir(struct volume_job *j)
{
    const struct str_map *own = &j->copies[0].labels;
    struct str_map *labels = &j->wish.labels;
    char name[CONTAINER_NAME_LEN_MAX + 1];
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < own->count && labels->count < VOLUME_LABELS_MAX; i++)
        if (str_map_get(labels, own->items[i].key) == NULL)
            rc = str_map_set(labels, own->items[i].key, own->items[i].value);
    if (rc < 0)
        return errmsg_system(&j->job.errmsg, rc, "volume %s", j->name);
    rc = volume_ensure(
        &j->job.rt->volumes,
        &(struct volume_wish){ .name = j->heir, .labels = labels, .now = clock_wall_exact() }, name,
        &j->job.errmsg);
    return rc < 0 ? rc : find(j, j->heir);
}

static int run_set_aside(struct job *job)
{
    struct volume_job *j = CONTAINER_OF(job, struct volume_job, job);
    const char *into;
    int rc = find(j, j->name);

    if (rc == 0)
        rc = retired_check(j->copies[0].mountpoint.text, j->name, &job->errmsg);
    /* Unless its image is mounted, only the name of a mirrored volume would go. */
    if (rc == 0 && mirrored_check(j->copies[0].mountpoint.text, &job->errmsg) < 0)
        rc = errmsg_prefix(&job->errmsg, ERR_CONFLICT, "volume %s", j->name);
    if (rc == 0)
        rc = create_heir(j);
    if (rc == -ENOSPC || rc == -EDQUOT || rc == ERR_FULL)
        return run_remove(job);
    if (rc < 0)
        return rc;
    into = j->copies[1].mountpoint.text;
    rc = volume_remove_into(&job->rt->volumes, j->name, into, &job->errmsg);
    /* `j->heir` exists only to keep the removed volume's files for a while, so allow it to be
     * deleted when it expires; see volume/retired.h. If this call fails, `j->heir` stays until a
     * user removes it. */
    IGNORE(retired_set(into));
    j->has_heir = dir_check_empty(into) != 0;
    /* If `j->heir` received no files, it has nothing to keep, so remove it. A failure is harmless,
     * because an empty volume with the flag set above is treated as absent. */
    if (!j->has_heir)
        IGNORE(volume_remove(&job->rt->volumes, j->heir, &(struct errmsg){ "" }));
    return rc;
}

static void report_set_aside(struct job *job)
{
    struct volume_job *j = CONTAINER_OF(job, struct volume_job, job);

    tell_watcher(job);
    j->done(j->owner, job->err, job_message(job),
            job->err == 0 && j->has_heir ? info_of(&j->copies[1]) : NULL);
    free_job(j);
}

void runtime_volume_set_aside(struct runtime *rt, const char *name, const char *heir,
                              const struct str_map *labels, runtime_volume_done done, void *owner)
{
    struct volume_job *j = new_job(rt, name, run_set_aside, report_set_aside, owner);
    const int rc = copy_map(labels, &j->wish.labels);

    if (rc < 0)
        j->job.err = errmsg_system(&j->job.errmsg, rc, "volume");
    else
        j->job.err = runtime_volume_check_withdrawn(rt, name, &j->job.errmsg);
    (void)snprintf(j->heir, sizeof(j->heir), "%s", heir);
    j->done = done;
    job_start(&j->job, POOL_SLOW);
}
