/* Opening, in three parts:
 *
 *     on a thread of libuv's   directories, programs, cgroups, mount namespace, stores
 *     on a thread of our own   records of containers, what is true of each (found.c)
 *     on the loop              events; collections of what ended; then ready
 *
 * The first runs on libuv's pool because our own threads enter the mount namespace that it creates.
 * The runtime may be closed between any two of them. */
#include "runtime/container/opening.h"
#include "base/init_programs.h"
#include "base/sys/process.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "runtime/container/bundle/confinement.h"
#include "runtime/container/bundle/rootfs.h"
#include "runtime/host/cdi.h"
#include "runtime/host/facts.h"

#define LOG_CHECK_MS    500 /* a log exceeds its limit by what is written in this time */
#define DEFAULT_THREADS 8   /* of each kind; a start mostly waits: for children, for the kernel */

/* --- First part: no container is touched yet */

static int make_dirs(struct runtime *rt, struct errmsg *f)
{
    static const char *const state[] = { "containers", "exits" };
    static const char *const run[] = { "containers", "secrets" };
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < ARRAY_LEN(state); i++) {
        struct path p = path_of("%s/%s", rt->state_dir.text, state[i]);

        rc = dir_make(p.text, 0711);
        if (rc < 0)
            return errmsg_system(f, rc, "%s", p.text);
    }
    for (size_t i = 0; rc == 0 && i < ARRAY_LEN(run); i++) {
        struct path p = path_of("%s/%s", rt->run_dir.text, run[i]);

        rc = dir_make(p.text, 0711);
        if (rc < 0)
            return errmsg_system(f, rc, "%s", p.text);
    }
    return 0;
}

static int read_boot_id(struct runtime *rt, struct errmsg *f)
{
    struct buf text;
    int rc;

    buf_init(&text, sizeof(rt->boot_id) - 1);
    rc = file_read(AT_FDCWD, "/proc/sys/kernel/random/boot_id", &text);
    if (rc == 0 && text.len > 0) {
        memcpy(rt->boot_id, text.ptr, text.len);
        rt->boot_id[strcspn(rt->boot_id, "\n")] = '\0';
    }
    buf_deinit(&text);
    return rc < 0 ? errmsg_system(f, rc, "/proc/sys/kernel/random/boot_id") : 0;
}

static void find_init(struct runtime *rt)
{
    static const char *const names[] = { INIT_PROGRAMS };

    if (rt->config.init != NULL) {
        (void)snprintf(rt->init_path, sizeof(rt->init_path), "%s", rt->config.init);
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (process_find(names[i], rt->init_path, sizeof(rt->init_path)))
            return;
    }
    rt->init_path[0] = '\0';
}

static int open_host(struct opening *o)
{
    struct runtime *rt = o->rt;
    struct errmsg *f = &o->errmsg;
    int rc = make_dirs(rt, f);

    if (rc == 0)
        rc = read_boot_id(rt, f);
    if (rc == 0)
        rc = oci_init(&rt->oci, rt->config.oci_runtime, rt->config.conmon, rt->run_dir.text, f);
    if (rc == 0)
        rc = cgroup_detect(&rt->cgroup, f);
    if (rc == 0)
        rc = conmon_cgroup_open(&rt->monitors, rt->cgroup.layout, rt->cgroup_parent, f);
    if (rc == 0 && rt->cgroup.layout == CGROUP_HYBRID)
        rc = mountns_open(&rt->mountns, rt->run_dir.text, f);
    if (rc == 0) {
        rc = image_store_init(&rt->images, rt->state_dir.text, f);
        o->images_open = rc == 0;
    }
    if (rc == 0) {
        build_cache_init(&rt->build_cache, &rt->images.layers);
        rc = rootfs_make_lowest(rt, f);
    }
    if (rc == 0) {
        rc = volume_store_init(&rt->volumes, rt->state_dir.text, f);
        o->volumes_open = rc == 0;
    }
    if (rc == 0) {
        rc = seccomp_cache_init(&rt->seccomp);
        o->seccomp_open = rc == 0;
        if (rc < 0)
            errmsg_system(f, rc, "system call filters");
    }
    find_init(rt);
    rt->facts = facts_find();
    if (rc == 0)
        confinement_open(rt);
    return rc;
}

static void run_open_host(uv_work_t *request)
{
    struct opening *o = CONTAINER_OF(request, struct opening, request);

    o->err = open_host(o);
}

/* --- Third part: events on the loop */

static void ready(struct runtime *rt, int err)
{
    struct opening *o = rt->opening;
    struct errmsg f = o->errmsg;

    rt->is_ready = err == 0;
    if (!atomic_load(&rt->closing)) {
        rt->config.on_ready(rt->config.owner, err, err == 0 ? "" : f.text);
    }
}

void runtime_ready_if_settled(struct runtime *rt)
{
    CHECK(rt->opening->unsettled > 0);
    if (--rt->opening->unsettled == 0)
        ready(rt, 0);
}

static int compare_ages(const void *a, const void *b)
{
    const struct container *const *x = a, *const *y = b;

    return ((*x)->record.created > (*y)->record.created) -
           ((*x)->record.created < (*y)->record.created);
}

static int sort_oldest_first(struct list *found)
{
    struct container **all;
    size_t count = 0;

    LIST_EACH (it, found)
        count++;
    all = calloc(count + 1, sizeof(*all));
    if (all == NULL)
        return -ENOMEM;
    count = 0;
    LIST_EACH_SAFE (it, found) {
        all[count++] = CONTAINER_OF(it, struct container, link);
        list_remove(it);
    }
    qsort(all, count, sizeof(*all), compare_ages);
    for (size_t i = 0; i < count; i++)
        list_push_back(found, &all[i]->link);
    free(all);
    return 0;
}

static void announce(struct runtime *rt, struct container *c)
{
    bool ended = c->found_ended, running = c->state.phase == PHASE_RUNNING;
    int rc = container_list(c);

    if (rc < 0) {
        log_error("runtime", "container %s: %s; unsupervised until the daemon restarts",
                  c->record.spec.id, err_text(rc));
        container_release(c);
        return;
    }
    container_refresh(c);
    container_emit(c, CONTAINER_EVENT_FOUND);
    if (!running)
        return;
    if (ended)
        rt->opening->unsettled++;
    if (!ended) {
        health_start(c);
        hooks_after_start(c);
    }
    container_adopt_running(c); /* collects, if it has ended */
}

static void on_log_timer(uv_timer_t *timer)
{
    log_rotate_all(CONTAINER_OF(timer, struct runtime, log_timer));
}

static void on_loaded(struct work *w)
{
    struct opening *o = CONTAINER_OF(w, struct opening, work);
    struct runtime *rt = o->rt;

    if (o->err == 0 && sort_oldest_first(&o->found) < 0)
        o->err = errmsg_system(&o->errmsg, -ENOMEM, "containers");
    o->unsettled = 1; /* this function */
    LIST_EACH_SAFE (it, &o->found) {
        struct container *c = CONTAINER_OF(it, struct container, link);

        list_remove(it);
        if (o->err < 0 || atomic_load(&rt->closing))
            container_release(c);
        else
            announce(rt, c);
    }
    if (o->err < 0) {
        ready(rt, o->err);
        return;
    }
    rt->host.has_apparmor = rt->has_apparmor;
    rt->host.init_path = rt->init_path;
    rt->host.registry_config = rt->config.registry_config;
    rt->host.cdi_dirs = cdi_dirs;
    rt->host.oci_runtime = rt->oci.version;
    rt->host.programs[0] = rt->oci.runtime.path;
    rt->host.programs[1] = rt->oci.conmon;
    rt->host.cgroup_layout = cgroup_layout_name(rt->cgroup.layout);
    if (!rt->cgroup.can_limit_memory) {
        rt->host.memory_warning = "memory limits are ignored: the kernel's memory controller is "
                                  "off; boot with cgroup_enable=memory";
        log_warn("runtime", "%s", rt->host.memory_warning);
    }
    if (!atomic_load(&rt->closing))
        (void)uv_timer_start(&rt->log_timer, on_log_timer, LOG_CHECK_MS, LOG_CHECK_MS);
    runtime_ready_if_settled(rt);
}

static void enter_thread(void *arg)
{
    struct runtime *rt = arg;
    int rc = mountns_enter(&rt->mountns);

    if (rc < 0) /* every OCI command will fail */
        log_error("runtime", "cannot enter the mount namespace at %s: %s", rt->mountns.dir.text,
                  err_text(rc));
}

static void on_host_open(uv_work_t *request, int status)
{
    struct opening *o = CONTAINER_OF(request, struct opening, request);
    struct runtime *rt = o->rt;
    const uint32_t threads = rt->config.threads != 0 ? rt->config.threads : DEFAULT_THREADS;
    const struct work_config pools = { .threads = { threads, threads },
                                       .enter = enter_thread,
                                       .arg = rt,
                                       .area = "runtime",
                                       .slow_work = "operations on images, volumes and files" };
    int rc = status < 0 ? status : o->err;

    if (rc == 0 && !atomic_load(&rt->closing)) {
        rc = work_pools_new(rt->loop, &pools, &rt->pools);
        if (rc < 0)
            errmsg_system(&o->errmsg, rc, "threads");
    }
    o->request.loop = NULL; /* done with */
    if (atomic_load(&rt->closing)) {
        runtime_close_rest(rt);
        return;
    }
    if (rc < 0) {
        ready(rt, rc);
        return;
    }
    o->work.run = opening_find_containers;
    o->work.done = on_loaded;
    work_submit(rt->pools, POOL_QUICK, &o->work);
}

void opening_begin(struct runtime *rt)
{
    int rc = uv_queue_work(rt->loop, &rt->opening->request, run_open_host, on_host_open);

    CHECK(rc == 0); /* documented to fail only without a function */
}
