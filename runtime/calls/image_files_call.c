/* The call of image_files.h: a job that walks the image's unpacked layer. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/err.h"
#include "runtime/container/job.h"
#include "runtime/image_files.h"

struct files_job {
    struct job job;
    char name[REFERENCE_LEN_MAX + 1];
    const char *top;
    struct path at; /* the entry being visited */
    size_t top_len; /* of the part of `at` that is not reported */
    struct str_list paths;
    runtime_paths_done done;
    void *owner;
};

static int visit(void *job, UNUSED int dir_fd, const char *name)
{
    struct files_job *j = job;
    const size_t len = strlen(j->at.text), room = sizeof(j->at.text) - len;
    struct stat st;
    int rc;

    if ((size_t)snprintf(j->at.text + len, room, "/%s", name) >= room)
        return -ENAMETOOLONG;
    if (lstat(j->at.text, &st) < 0)
        return -errno;
    if (j->paths.count == IMAGE_FILES_MAX)
        return ERR_TOO_LARGE;
    rc = S_ISDIR(st.st_mode) ? dir_each(j->at.text, visit, j)
                             : str_list_append(&j->paths, j->at.text + j->top_len);
    j->at.text[len] = '\0';
    return rc;
}

static int run(struct job *job)
{
    struct files_job *j = CONTAINER_OF(job, struct files_job, job);
    struct image image;
    int rc = image_resolve(&job->rt->images, j->name, &image, &job->errmsg);

    if (rc < 0)
        return rc;
    rc = image_only_layer(&job->rt->images, &image, &j->at, &job->errmsg);
    image_deinit(&image);
    if (rc < 0)
        return rc;
    j->top_len = strlen(j->at.text) + 1 + strlen(j->top);
    rc = visit(j, AT_FDCWD, j->top);
    return rc < 0
               ? errmsg_system(&job->errmsg, rc, "cannot list the files of image %.300s", j->name)
               : 0;
}

static void report(struct job *job)
{
    struct files_job *j = CONTAINER_OF(job, struct files_job, job);

    j->done(j->owner, job->err, job_message(job), &j->paths);
    str_list_clear(&j->paths);
    free(j);
}

void runtime_image_files(struct runtime *rt, const char *name, const char *top,
                         runtime_paths_done done, void *owner)
{
    struct files_job *j = job_new(rt, sizeof(*j), run, report);

    (void)snprintf(j->name, sizeof(j->name), "%s", name); /* a longer one is not found */
    j->top = top;
    j->done = done;
    j->owner = owner;
    job_start(&j->job, POOL_SLOW);
}
