/* The calls of build.h about builds and their cache.
 *
 *     OPENING -> IDLE -> QUEUED -> USING_CACHE -> IDLE -> (closed) REMOVING
 *
 * A build waits for its turn on the loop, not on a thread. The queue is the runtime's list of open
 * calls. Pruning takes a turn like a build. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "base/sys/file.h"
#include "runtime/build/builder.h"
#include "runtime/container/job.h"
#include "runtime/host/tree.h"

enum build_state { BUILD_OPENING, BUILD_IDLE, BUILD_QUEUED, BUILD_USING_CACHE, BUILD_REMOVING };

struct runtime_build {
    struct job job;
    struct open_call open; /* not linked once the runtime closes */
    enum build_state state;
    bool is_closed; /* by its owner */
    atomic_bool cancel;
    int context_fd;
    struct builder builder;
    struct digest id;
    runtime_build_opened on_opened;
    runtime_image_made on_made;
    void *owner;
};

struct prune_job {
    struct job job;
    struct open_call open;
    wall_ns until;
    uint64_t keep_bytes, freed_bytes;
    bool is_in_use;
    void (*done)(void *owner, int err, const char *message, uint64_t freed_bytes);
    void *owner;
};

static void abort_build(struct open_call *call);
static void abort_prune(struct open_call *call);
static void start_run(struct runtime_build *b);

static struct path cache_path(const struct runtime *rt)
{
    return path_of("%s/build-cache", rt->state_dir.text);
}

/* --- The queue */

struct queue {
    size_t build_count;
    bool cache_in_use;
    struct runtime_build *next;
};

static struct queue read_queue(struct runtime *rt)
{
    struct queue q = { .next = NULL };

    LIST_EACH (it, &rt->open_calls) {
        struct open_call *call = CONTAINER_OF(it, struct open_call, link);
        struct runtime_build *b;

        q.cache_in_use |= call->abort == abort_prune;
        if (call->abort != abort_build)
            continue;
        b = CONTAINER_OF(call, struct runtime_build, open);
        q.build_count++;
        q.cache_in_use |= b->state == BUILD_USING_CACHE;
        if (q.next == NULL && b->state == BUILD_QUEUED)
            q.next = b;
    }
    return q;
}

static void run_next(struct runtime *rt)
{
    struct queue q = read_queue(rt);

    if (!q.cache_in_use && q.next != NULL)
        start_run(q.next);
}

static void enqueue(struct runtime *rt, struct open_call *call,
                    void (*on_abort)(struct open_call *))
{
    call->abort = on_abort;
    list_init(&call->link);
    if (!atomic_load(&rt->closing))
        list_push_back(&rt->open_calls, &call->link);
}

/* --- Closing */

static int remove_files(struct job *job)
{
    const char *work = CONTAINER_OF(job, struct runtime_build, job)->builder.buildah.work.text;

    if (work[0] != '\0') /* a refused build has none */
        tree_remove_leftover(work);
    return 0;
}

static void free_build(struct job *job)
{
    struct runtime_build *b = CONTAINER_OF(job, struct runtime_build, job);

    list_remove(&b->open.link);
    builder_deinit(&b->builder);
    free(b);
}

static void become_idle(struct runtime_build *b)
{
    b->state = BUILD_IDLE;
    if (!b->is_closed)
        return;
    if (!list_is_linked(&b->open.link)) {
        free_build(&b->job); /* the next runtime removes the files */
        return;
    }
    b->state = BUILD_REMOVING;
    b->job = (struct job){ .rt = b->job.rt, .run = remove_files, .done = free_build };
    job_start(&b->job, POOL_SLOW);
}

static void cancel(struct runtime_build *b)
{
    atomic_store(&b->cancel, true);
    if (b->state == BUILD_QUEUED)
        start_run(b); /* only reports */
}

static void abort_build(struct open_call *call)
{
    list_remove(&call->link);
    cancel(CONTAINER_OF(call, struct runtime_build, open));
}

void runtime_build_close(struct runtime_build *b)
{
    b->is_closed = true;
    cancel(b);
    if (b->state == BUILD_IDLE)
        become_idle(b);
}

/* --- Opening */

static int run_open(struct job *job)
{
    struct runtime_build *b = CONTAINER_OF(job, struct runtime_build, job);

    b->builder.buildah.work = blob_scratch_path(&job->rt->images.blobs);
    return builder_prepare(&b->builder, b->context_fd, &job->errmsg);
}

static void report_open(struct job *job)
{
    struct runtime_build *b = CONTAINER_OF(job, struct runtime_build, job);

    close(b->context_fd);
    b->on_opened(b->owner, job->err, job_message(job), &b->builder.bases.images);
    if (b->state == BUILD_OPENING) /* else the owner has called runtime_build_run() */
        become_idle(b);
}

struct runtime_build *runtime_build_open(struct runtime *rt, const struct build_options *options,
                                         int context_fd, runtime_build_opened done, void *owner)
{
    struct runtime_build *b = job_new(rt, sizeof(*b), run_open, report_open);

    b->context_fd = context_fd;
    b->on_opened = done;
    b->owner = owner;
    b->builder = (struct builder){
        .buildah = { .storage = cache_path(rt), .cancel = &b->cancel, .output_fd = -1 },
        .store = &rt->images,
        .oci_runtime = rt->oci.runtime.path,
        .cgroups = &rt->cgroup,
        .cgroup = path_of("%s/image-build", rt->cgroup_parent),
    };
    if (read_queue(rt).build_count >= BUILD_COUNT_MAX)
        b->job.err =
            errmsg_set(&b->job.errmsg, ERR_FULL,
                       "%d builds are in progress on this host; try again later", BUILD_COUNT_MAX);
    else if (fields_copy(&build_options_type, options, &b->builder.options) < 0)
        b->job.err = errmsg_system(&b->job.errmsg, -ENOMEM, "build");
    enqueue(rt, &b->open, abort_build);
    job_start(&b->job, POOL_SLOW);
    return b;
}

/* --- Running */

static int run_build(struct job *job)
{
    struct runtime_build *b = CONTAINER_OF(job, struct runtime_build, job);

    (void)utimensat(AT_FDCWD, b->builder.buildah.storage.text, NULL,
                    0); /* its last use, if it exists */
    return builder_run(&b->builder, &b->id, &job->errmsg);
}

static void report_build(struct job *job)
{
    struct runtime_build *b = CONTAINER_OF(job, struct runtime_build, job);
    struct runtime *rt = job->rt;

    close(b->builder.buildah.output_fd);
    b->on_made(b->owner, job->err, job_message(job), b->id.text);
    become_idle(b);
    run_next(rt);
}

static void start_run(struct runtime_build *b)
{
    b->state = BUILD_USING_CACHE;
    b->job = (struct job){ .rt = b->job.rt, .run = run_build, .done = report_build };
    if (atomic_load(&b->cancel))
        b->job.err = errmsg_set(&b->job.errmsg, ERR_CLOSED, "the build was cancelled");
    job_start(&b->job, POOL_SLOW);
}

void runtime_build_set_network(struct runtime_build *b, const char *netns, const char *name_server)
{
    /* The runtime's threads have their own mounts, which lack this one. */
    b->builder.netns = path_of("/proc/%d/root%s", (int)b->job.rt->daemon_pid, netns);
    b->builder.name_server = name_server;
}

void runtime_build_run(struct runtime_build *b, int output_fd, runtime_image_made done)
{
    CHECK(b->on_made == NULL);
    b->on_made = done;
    b->builder.buildah.output_fd = output_fd;
    if (atomic_load(&b->cancel) || !read_queue(b->job.rt).cache_in_use) {
        start_run(b);
        return;
    }
    b->state = BUILD_QUEUED;
    /* Does not block: the socket is empty. */
    buildah_print(&b->builder.buildah, slice_of_str("Waiting for another build on this host\n"));
}

/* --- Pruning */

static void abort_prune(struct open_call *call)
{
    list_remove(&call->link); /* the job finishes by itself */
}

static int run_prune(struct job *job)
{
    struct prune_job *p = CONTAINER_OF(job, struct prune_job, job);
    struct path cache = cache_path(job->rt), aside = blob_scratch_path(&job->rt->images.blobs);
    struct stat st;
    uint64_t size;
    int rc;

    if (p->is_in_use || stat(cache.text, &st) < 0 || st.st_mtime > p->until / (wall_ns)NS_PER_S)
        return 0;
    size = tree_size(cache.text, &job->rt->closing);
    if (size <= p->keep_bytes)
        return 0;
    p->freed_bytes = size;
    /* A crash must not leave half a cache. */
    rc = file_rename(cache.text, aside.text) < 0 ? -errno : tree_remove(aside.text);
    return rc < 0 ? errmsg_system(&job->errmsg, rc, "%s", cache.text) : 0;
}

static void report_prune(struct job *job)
{
    struct prune_job *p = CONTAINER_OF(job, struct prune_job, job);

    list_remove(&p->open.link);
    run_next(job->rt);
    p->done(p->owner, job->err, job_message(job), p->freed_bytes);
    free(p);
}

void runtime_build_prune(struct runtime *rt, wall_ns until, uint64_t keep_bytes,
                         void (*done)(void *owner, int err, const char *message,
                                      uint64_t freed_bytes),
                         void *owner)
{
    struct prune_job *p = job_new(rt, sizeof(*p), run_prune, report_prune);

    p->until = until;
    p->keep_bytes = keep_bytes;
    p->is_in_use = read_queue(rt).cache_in_use;
    p->done = done;
    p->owner = owner;
    enqueue(rt, &p->open, abort_prune);
    job_start(&p->job, POOL_SLOW);
}
