/* runtime_container_commit(). */
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/err.h"
#include "base/slice.h"
#include "base/sys/clock.h"
#include "base/time/time_text.h"
#include "runtime/build.h"
#include "runtime/build/layer_pack.h"
#include "runtime/container/job.h"
#include "runtime/image/compose.h"

struct commit_job {
    struct job job;
    struct path dir; /* of the container */
    struct digest manifest;
    struct image_meaning made;
    struct str_list names;
    json_t *members; /* replace those of the image's config */
    json_t *history; /* its new entry */
    runtime_image_made done;
    void *owner;
};

static int add_layer(struct commit_job *j, struct layer_blobs *layers)
{
    struct runtime *rt = j->job.rt;
    struct errmsg *f = &j->job.errmsg;
    int rc;

    if (layers->count == LAYER_COUNT_MAX)
        return errmsg_set(f, ERR_TOO_LARGE,
                          "its image has the maximum of %d layers; export and import the container",
                          LAYER_COUNT_MAX);
    rc = layer_pack(&rt->images.blobs, path_of("%s/upper", j->dir.text).text, &rt->closing,
                    &layers->items[layers->count++], f);
    /* A removal begins with this file. */
    if (access(path_of("%s/spec", j->dir.text).text, F_OK) < 0)
        return errmsg_set(f, ERR_NOT_FOUND, "it was removed meanwhile");
    return rc;
}

static int store_image(struct commit_job *j, json_t *config, const struct layer_blobs *layers)
{
    json_t *diff_ids = json_object_get(json_object_get(config, "rootfs"), "diff_ids");
    struct composition image = { .layers = layers,
                                 .names = &j->names,
                                 .cancel = &j->job.rt->closing };
    char *text = NULL;
    int rc;

    if (json_array_append_new(diff_ids, json_string(layers->items[layers->count - 1].text)) == 0 &&
        json_array_append(json_object_get(config, "history"), j->history) == 0 &&
        json_object_update(config, j->members) == 0)
        text = json_dumps(config, JSON_COMPACT);
    if (text == NULL)
        return errmsg_system(&j->job.errmsg, -ENOMEM, "image config");
    image.config = slice_of_str(text);
    rc = compose_image(&j->job.rt->images, &image, &j->made, &j->job.errmsg);
    free(text);
    return rc;
}

static int run_commit(struct job *job)
{
    struct commit_job *j = CONTAINER_OF(job, struct commit_job, job);
    struct image_store *store = &job->rt->images;
    struct layer_blobs layers;
    struct blob_use use;
    struct image base;
    json_t *config = NULL;
    int rc = image_open(store, &j->manifest, &base, &job->errmsg);

    if (rc < 0)
        return rc;
    blob_use_begin(&store->blobs, &use);
    rc = compose_read_config(store, &base, &config, &job->errmsg);
    if (rc == 0)
        rc = layer_blobs_read(store, &j->manifest, &layers, &job->errmsg);
    if (rc == 0)
        rc = add_layer(j, &layers);
    if (rc == 0)
        rc = store_image(j, config, &layers);
    blob_use_end(&store->blobs, &use);
    json_decref(config);
    image_deinit(&base);
    return rc < 0 ? errmsg_prefix(&job->errmsg, rc, "cannot commit the container") : 0;
}

static void report_commit(struct job *job)
{
    struct commit_job *j = CONTAINER_OF(job, struct commit_job, job);

    j->done(j->owner, job->err, job_message(job), j->made.config.text);
    str_list_clear(&j->names);
    json_decref(j->members);
    json_decref(j->history);
    free(j);
}

static int copy_options(struct commit_job *j, const struct commit_options *o)
{
    const char *author = str_or_empty(o->author), *comment = str_or_empty(o->comment);
    char now[TIME_TEXT_MAX];

    time_format(clock_wall_exact(), now);
    j->history = json_pack("{s:s,s:s,s:s}", "created", now, "author", author, "comment", comment);
    j->members = json_deep_copy(j->history);
    if (json_object_set_new(j->members, "config", json_loads(o->config, 0, NULL)) < 0 ||
        (o->name != NULL && str_list_append(&j->names, o->name) < 0))
        return errmsg_system(&j->job.errmsg, -ENOMEM, "commit");
    return compose_check_names(&j->names, &j->job.errmsg);
}

void runtime_container_commit(struct runtime *rt, const char *id,
                              const struct commit_options *options, runtime_image_made done,
                              void *owner)
{
    struct commit_job *j = job_new(rt, sizeof(*j), run_commit, report_commit);
    const struct container *c = runtime_find_id(rt, id);

    j->done = done;
    j->owner = owner;
    if (c == NULL || !c->listed ||
        digest_parse(slice_of_str(c->record.manifest), &j->manifest) < 0) {
        j->job.err = errmsg_set(&j->job.errmsg, ERR_NOT_FOUND, "No such container: %.200s", id);
    } else {
        j->dir = c->state_dir;
        j->job.err = copy_options(j, options);
    }
    job_start(&j->job, POOL_SLOW);
}
