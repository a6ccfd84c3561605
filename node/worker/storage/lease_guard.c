/* Writes the file of leases, and keeps the guard running. The run directory is in memory, so nothing here waits
 * for a disk. */
#include "node/worker/storage/lease_guard.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>

#include "mirror/control.h"
#include "mirror/guard.h"
#include "node/shared/object/sidecar.h"
#include "runtime/fence.h"

static int open_dir(const char *run_dir)
{
    return open(path_of("%s/" LEASES_DIR, run_dir).text, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

struct leases lease_guard_found(const char *run_dir)
{
    const int dir = open_dir(run_dir);
    struct leases found = {};

    if (dir >= 0)
        IGNORE(guard_read_leases(dir, &found)); /* then the leases count as ended */
    fd_close(dir);
    return found;
}

static int add_container(struct runtime *runtime, const struct container_info *c,
                         struct held_lease *l)
{
    struct fence *f = LIST_ADD(&l->fences);
    struct path freezer, mark;

    runtime_container_fence_paths(runtime, c->spec->id, &freezer, &mark);
    if (f == NULL || str_set(&f->freezer, freezer.text) < 0 || str_set(&f->mark, mark.text) < 0)
        return -ENOMEM;
    /* Only a mirrored volume has this link: runtime/volume/mirrored.h. */
    for (size_t i = 0; i < c->spec->mounts.count && l->mirror_until != 0; i++) {
        const struct container_mount *m = &c->spec->mounts.items[i];

        if (m->kind == CONTAINER_MOUNT_VOLUME && !str_is_empty(m->source) &&
            str_list_append(&l->copies, path_of("%s/%s/mirrored", c->volumes_dir, m->source).text) <
                0)
            return -ENOMEM;
    }
    return 0;
}

static int write_leases(struct runtime *runtime, const char *dir, struct leases *leases)
{
    struct buf bytes;
    int rc = dir_make(dir, 0700);

    for (size_t i = 0; i < leases->all.count; i++)
        for (unsigned number = 0; number < TASK_CONTAINERS_MAX && rc == 0; number++) {
            struct held_lease *l = &leases->all.items[i];
            const struct container_info *c =
                runtime_container_inspect(runtime, task_container_id(&l->task_id, number).text);

            if (c == NULL)
                break;
            rc = add_container(runtime, c, l);
        }
    buf_init(&bytes, 64 * MIB);
    if (rc == 0)
        rc = fields_encode(&leases_type, leases, &bytes, &(struct errmsg){});
    if (rc == 0)
        rc = file_replace_in(dir, LEASES_FILE, buf_slice(&bytes), 0600, FILE_CACHED);
    buf_deinit(&bytes);
    return rc;
}

int lease_guard_set(struct process_child *guard, struct runtime *runtime, const char *run_dir,
                    struct leases *leases, struct errmsg *why)
{
    const struct path path = path_of("%s/" LEASES_DIR, run_dir);
    int rc = write_leases(runtime, path.text, leases), dir;

    if (rc < 0 || (dir = open_dir(run_dir)) < 0)
        return errmsg_system(why, rc < 0 ? rc : -errno, "%s", path.text);
    rc = process_child_poll(guard, why) < 0 ? -EIO : 0;
    if (leases->all.count > 0 && flock(dir, LOCK_EX | LOCK_NB) == 0) {
        int started;

        process_child_forget(guard);
        started = process_child_start(
            guard,
            (const char *[]){ process_companion(MIRROR_PROGRAM).text, "guard", path.text, NULL },
            &(struct process_fds){ GUARD_DIR_FD, dir }, 1, why);
        if (started == 0)
            runtime_outlive_service(runtime, guard->pid);
        rc = MIN(rc, started);
    }
    fd_close(dir);
    return rc;
}
