/* Another container belongs to the loop, so this thread reads its record from disk. */
#include "runtime/container/bundle/sharing.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "base/err.h"
#include "base/sys/mount_tree.h"
#include "base/sys/process.h"
#include "runtime/host/devices.h"
#include "runtime/spec/access.h"

/* "" = its /dev/shm exists only inside it. */
static struct path shm_of(const struct runtime *rt, const struct container_spec *spec)
{
    if (access_mode_is(spec->access.ipc_mode, "shareable"))
        return path_of("%s/containers/%s/shm", rt->run_dir.text, spec->id);
    return path_of("%s", access_mode_is(spec->access.ipc_mode, "host") ? "/dev/shm" : "");
}

static bool is_alive(const struct runtime *rt, const struct container_state_record *s)
{
    uint64_t ticks;

    return s->phase == PHASE_RUNNING && !str_is_empty(s->boot_id) &&
           strcmp(s->boot_id, rt->boot_id) == 0 &&
           process_start_ticks((pid_t)s->pid, &ticks) == 0 && ticks == s->pid_ticks;
}

/* `out_shm` may be NULL. */
static int find_other(const struct runtime *rt, const char *id, const char *kind,
                      struct path *out_ns, struct path *out_shm, struct errmsg *f)
{
    struct container_record record = { 0 };
    struct container_state_record state = { 0 };
    int rc =
        record_load(path_of("%s/containers/%s", rt->state_dir.text, id).text, &record, &state, f);

    if (rc == -ENOENT || (rc == 0 && !is_alive(rt, &state)))
        rc = errmsg_set(f, -ESRCH,
                        "failed to join %s namespace: container %s is not running; start it first",
                        strcmp(kind, "pid") == 0 ? "PID" : "IPC", id);
    if (rc == 0)
        *out_ns = path_of("/proc/%d/ns/%s", (int)state.pid, kind);
    if (rc == 0 && out_shm != NULL)
        *out_shm = shm_of(rt, &record.spec);
    fields_deinit(&container_record_type, &record);
    fields_deinit(&container_state_record_type, &state);
    return rc;
}

/* On the host, also if the runtime has its own mounts. Removing the directory unmounts it there. */
static int mount_shm(const struct runtime *rt, const char *dir, uint64_t bytes, struct errmsg *f)
{
    struct path options = path_of("mode=1777,size=%llu",
                                  (unsigned long long)(bytes > 0 ? bytes : CONTAINER_SHM_BYTES));
    int rc = dir_make(dir, 0700);
    int tree = rc < 0 ? rc : mount_tree_of_new_shm(rt->daemon_pid, dir, options.text);

    rc = MIN(tree, 0);
    if (rc == 0 && !dir_is_mount_point(dir)) { /* the host's mounts do not propagate to here */
        int target = open(dir, O_PATH | O_CLOEXEC);

        rc = target < 0 ? -errno : mount_tree_attach(tree, target);
        fd_close(target);
    }
    fd_close(tree);
    return rc < 0 ? errmsg_system(f, rc, "%s", dir) : 0;
}

static int prepare_ipc(const struct container *c, struct sharing *s, struct errmsg *f)
{
    const struct container_spec *spec = &c->record.spec;
    const char *other = access_joined(spec->access.ipc_mode);
    int rc;

    s->shm = shm_of(c->rt, spec);
    if (access_mode_is(spec->access.ipc_mode, "shareable"))
        return mount_shm(c->rt, s->shm.text, spec->shm_bytes, f);
    if (other == NULL)
        return 0;
    rc = find_other(c->rt, other, "ipc", &s->ipcns, &s->shm, f);
    if (rc == 0 && s->shm.text[0] == '\0')
        return errmsg_set(f, ERR_INVALID,
                          "container %s: non-shareable IPC; create it with --ipc shareable", other);
    return rc;
}

static const char *text_or_null(const struct path *p)
{
    return p->text[0] != '\0' ? p->text : NULL;
}

int sharing_prepare(const struct container *c, struct sharing *s, struct spec_input *in,
                    struct errmsg *f)
{
    const char *other = access_joined(c->record.spec.access.pid_mode);
    int rc = devices_find(&c->record.spec.access, in->user, &s->edits, f);

    if (rc == 0 && other != NULL)
        rc = find_other(c->rt, other, "pid", &s->pidns, NULL, f);
    if (rc == 0)
        rc = prepare_ipc(c, s, f);
    in->edits = s->edits;
    in->pidns_path = text_or_null(&s->pidns);
    in->ipcns_path = text_or_null(&s->ipcns);
    in->shm_path = text_or_null(&s->shm);
    return rc;
}
