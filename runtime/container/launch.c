/* Starting a container and cleaning up after it, on a thread. The steps, in order; if one fails,
 * launch_clean_up() undoes those before it:
 *
 *     RUN/containers/ID/           bundle directory; `conmon holds `lock` in it from here on
 *     overlay at rootfs/           the image's layers below the container's own upper/
 *     volumes, files in /etc       sources of mounts
 *     config.json                  spec.c
 *     conmon -> crun create        record: starting, with both pids; attaches that wait connect
 *     crun start, or its equal     record: running
 *
 * If the daemon is killed in between, the record tells launch_recover() how far it was. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/err.h"
#include "base/log.h"
#include "base/slice.h"
#include "base/sys/process.h"
#include "runtime/container/bundle/confinement.h"
#include "runtime/container/bundle/image_mount.h"
#include "runtime/container/bundle/propagation.h"
#include "runtime/container/launch.h"
#include "runtime/host/throttle.h"
#include "runtime/host/tree.h"
#include "runtime/spec/names.h"
#include "runtime/spec/refusal.h"
#include "runtime/volume/retired.h"

struct path launch_secrets_dir(const struct container *c)
{
    return path_of("%s/secrets/%s", c->rt->run_dir.text, id_of(c));
}

static struct path exit_path(const struct container *c)
{
    return path_of("%s/exits/%s", c->rt->state_dir.text, id_of(c));
}

/* --- Create */

int launch_write_secrets(struct container *c, struct errmsg *f)
{
    struct container_file_list *secrets = &c->record.spec.secrets;
    struct path dir = launch_secrets_dir(c);
    int rc;

    if (secrets->count == 0)
        return 0;
    rc = dir_make(dir.text, 0700);
    for (size_t i = 0; rc == 0 && i < secrets->count; i++) {
        struct container_file *s = &secrets->items[i];
        struct path p = path_of("%s/%zu", dir.text, i);

        rc = file_write(p.text, bytes_slice(&s->bytes), 0600);
        if (rc == 0 &&
            (chown(p.text, s->uid, s->gid) < 0 || chmod(p.text, s->mode == 0 ? 0444 : s->mode) < 0))
            rc = -errno;
        sodium_memzero(s->bytes.ptr, s->bytes.len);
        bytes_clear(&s->bytes);
    }
    return rc < 0 ? errmsg_system(f, rc, "cannot store the secrets") : 0;
}

/* A volume for the mount `m`, or for the image's own VOLUME `target` when `m` is NULL. */
static int attach_volume(struct container *c, const struct container_mount *m, const char *target,
                         struct errmsg *f)
{
    struct volume_wish wish = { .now = c->record.created, .created = &c->event_volumes };
    const struct container_spec *spec = &c->record.spec;
    const struct kept_volume_name kept =
        kept_volume_name(str_or_empty(spec->volume_prefix), slice_of_str(target));
    const bool is_unnamed = m == NULL || str_is_empty(m->source);
    char name[CONTAINER_NAME_LEN_MAX + 1];
    int rc = 0;

    if (m != NULL) {
        wish.name = m->source;
        wish.labels = &m->labels;
        wish.options = &m->driver_options;
        wish.must_exist = m->must_exist;
        wish.accepts_others = volume_user_of(m->source, &c->record.spec, m).options != NULL;
    }
    if (is_unnamed && !str_is_empty(spec->volume_prefix) &&
        !str_list_has(&spec->unkept_volumes, kept.text)) {
        wish.name = kept.text;
        wish.is_kept = wish.accepts_others = true;
        wish.must_exist = str_list_has(&spec->awaited_volumes, kept.text);
        wish.must_be_unused =
            spec->keeps_volumes_alone &&
            tree_has_files(path_of("%s/%s/_data", c->rt->volumes.dir.text, kept.text).text);
    }
    /* A task may bring back a name whose data has left, because the managers have placed it here. */
    if (!str_is_empty(wish.name) && !wish.accepts_others)
        rc = retired_check_use(path_of("%s/%s/_data", c->rt->volumes.dir.text, wish.name).text,
                               wish.name, f);
    if (rc == 0)
        rc = volume_ensure(&c->rt->volumes, &wish, name, f);
    if (rc == 0)
        rc = volume_ref(&c->rt->volumes, name, f);
    if (rc == 0 && is_unnamed) {
        rc = str_map_set(&c->record.volumes, target, name);
        if (rc < 0)
            errmsg_system(f, rc, "container %s", id_of(c));
    }
    return rc;
}

bool launch_is_mounted_over(const struct container_spec *spec, const char *target)
{
    for (size_t i = 0; i < spec->mounts.count; i++) {
        if (strcmp(spec->mounts.items[i].target, target) == 0)
            return true;
    }
    return false;
}

static bool mounts_volume(const struct container *c, const char *name)
{
    for (size_t i = 0; i < c->record.volumes.count; i++)
        if (strcmp(c->record.volumes.items[i].value, name) == 0)
            return true;
    for (size_t i = 0; i < c->record.spec.mounts.count; i++)
        if (strcmp(str_or_empty(c->record.spec.mounts.items[i].source), name) == 0)
            return true;
    return false;
}

/* Whether the container has a kept volume in which the managers know of no data. */
static bool has_fresh_volume(const struct container *c)
{
    const struct container_spec *spec = &c->record.spec;
    char path[NORMAL_PATH_MAX];

    for (size_t i = 0; i < c->record.volumes.count; i++)
        if (kept_volume_path(spec->volume_prefix, c->record.volumes.items[i].value, path) &&
            !str_list_has(&spec->awaited_volumes, c->record.volumes.items[i].value))
            return true;
    return false;
}

/* An image that has moved or dropped its VOLUME would start without the data. */
static int check_awaited(const struct container *c, struct errmsg *f)
{
    const struct container_spec *spec = &c->record.spec;
    const char *expected = str_map_get(&spec->labels, LABEL_EXPECTED_VOLUMES);
    /* The managers have checked an image with a digest. Any other may change with each task. */
    const bool expects_all =
        expected == NULL && strchr(str_or_empty(spec->image), '@') == NULL && has_fresh_volume(c);
    char path[NORMAL_PATH_MAX];

    for (size_t i = 0; i < spec->awaited_volumes.count; i++) {
        const char *name = spec->awaited_volumes.items[i];

        if (!kept_volume_path(spec->volume_prefix, name, path))
            (void)snprintf(path, sizeof(path), "OLD-PATH");
        if (!mounts_volume(c, name) && (expects_all || name_is_listed(expected, path)))
            return errmsg_set(
                f, ERR_INVALID,
                "the image no longer declares the VOLUME %.100s, whose data is in %.200s; mount "
                "that volume by its name where the image expects the data, or start without it "
                "with the label " LABEL_MOUNTS "=%.100s=cache",
                path, name, path);
    }
    return 0;
}

/* *count is the number of mounts that are attached, also after an error. */
static int attach_volumes(struct container *c, size_t *count, struct errmsg *f)
{
    const struct container_spec *spec = &c->record.spec;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < spec->mounts.count; i++) {
        if (spec->mounts.items[i].kind == CONTAINER_MOUNT_VOLUME)
            rc = attach_volume(c, &spec->mounts.items[i], spec->mounts.items[i].target, f);
        *count += rc == 0;
    }
    for (size_t i = 0; rc == 0 && i < c->image.config.volumes.count; i++) {
        char target[NORMAL_PATH_MAX];

        if (path_normalize_in_root(c->image.config.volumes.items[i].key, PATH_RESOLVE_PARENTS,
                                   target) &&
            !launch_is_mounted_over(spec, target) &&
            str_map_get(&c->record.volumes, target) == NULL)
            rc = attach_volume(c, NULL, target, f);
    }
    return rc < 0 ? rc : check_awaited(c, f);
}

static void note_anonymous(void *arg, const struct volume_info *v)
{
    *(bool *)arg = v->anonymous;
}

/* The container that it was created for may have been removed first. The mounts of sidecars of
 * older versions do not say whether it is anonymous. */
static bool is_inherited_anonymous(struct container *c, const struct container_mount *m)
{
    bool anonymous = m->was_anonymous;
    struct errmsg ignored;

    if (m->origin == ORIGIN_INHERITED && c->record.spec.runs_once)
        IGNORE(volume_find(&c->rt->volumes, m->source, note_anonymous, &anonymous, &ignored));
    return anonymous;
}

static void detach_volume(struct container *c, const char *name, bool removes)
{
    struct errmsg ignored;
    bool is_anonymous = false;

    volume_unref(&c->rt->volumes, name);
    if (removes)
        IGNORE(volume_find(&c->rt->volumes, name, note_anonymous, &is_anonymous, &ignored));
    if (removes &&
        (is_anonymous ||
         !tree_has_files(path_of("%s/%s/_data", c->rt->volumes.dir.text, name).text)) &&
        volume_remove(&c->rt->volumes, name, &ignored) == 0) /* unless another one mounts it */
        IGNORE(str_list_append(&c->event_volumes, name));    /* only an event is lost */
}

static void detach_volumes(struct container *c, size_t mount_count, enum container_remove how)
{
    bool removes = how == REMOVE_STOPPED_VOLUMES || how == REMOVE_FORCE_VOLUMES;

    str_list_clear(&c->event_volumes);
    for (size_t i = 0; i < mount_count; i++) {
        const struct container_mount *m = &c->record.spec.mounts.items[i];

        if (m->kind == CONTAINER_MOUNT_VOLUME && !str_is_empty(m->source))
            detach_volume(c, m->source, removes && is_inherited_anonymous(c, m));
    }
    for (size_t i = 0; i < c->record.volumes.count; i++)
        detach_volume(c, c->record.volumes.items[i].value, removes);
}

int launch_load_image(struct container *c, struct errmsg *f)
{
    struct image *image = calloc(1, sizeof(*image));
    struct digest manifest;
    int rc;

    if (image == NULL)
        return errmsg_system(f, -ENOMEM, "container %s", id_of(c));
    rc = digest_parse(slice_of_str(c->record.manifest), &manifest);
    if (rc == 0)
        rc = image_open(&c->rt->images, &manifest, image, f);
    if (rc == 0) {
        rc = image_find_layers(&c->rt->images, image, f);
        if (rc == 0) {
            c->image = image->config;
            c->layer_count = image->layer_count;
            memcpy(c->layers, image->layers, sizeof(c->layers));
            c->manifest = image->manifest;
        } else {
            image_deinit(image);
        }
    }
    free(image);
    return rc;
}

static int find_image(struct container *c, struct errmsg *f)
{
    struct image *image = calloc(1, sizeof(*image));
    int rc;

    if (image == NULL)
        return errmsg_system(f, -ENOMEM, "container %s", id_of(c));
    rc = image_resolve(&c->rt->images, c->record.spec.image, image, f);
    if (rc == 0) {
        rc = str_set(&c->record.image_id, image->config_digest.text);
        if (rc == 0)
            rc = str_set(&c->record.manifest, image->manifest.text);
        if (rc < 0)
            errmsg_system(f, rc, "container %s", id_of(c));
        image_deinit(image);
    }
    free(image);
    atomic_store(&c->is_resolving_image, false); /* from here on, a removal spares the image */
    return rc == 0 ? launch_load_image(c, f) : rc;
}

static int make_dirs(struct container *c, struct errmsg *f)
{
    struct path upper = path_of("%s/upper", c->state_dir.text);
    struct path work = path_of("%s/work", c->state_dir.text);
    int rc = dir_make(upper.text, 0700);

    /* The upper directory's mode is that of the container's "/". */
    if (rc == 0 && chmod(upper.text, 0755) < 0)
        rc = -errno;
    if (rc == 0)
        rc = dir_make(work.text, 0700);
    return rc < 0 ? errmsg_system(f, rc, "%s", c->state_dir.text) : 0;
}

int launch_create(struct container *c, struct errmsg *f)
{
    struct blob_use use;
    size_t attached = 0;
    int rc;

    blob_use_begin(&c->rt->images.blobs, &use);
    rc = find_image(c, f);
    if (rc == 0)
        rc = image_mounts_resolve(c, f);
    if (rc == 0)
        rc = cgroup_check_cpusets(&c->record.spec.limits, f);
    if (rc == 0)
        rc = make_dirs(c, f);
    if (rc == 0)
        rc = confinement_choose(c, f);
    if (rc == 0)
        rc = launch_write_secrets(c, f);
    if (rc == 0)
        rc = attach_volumes(c, &attached, f);
    if (rc == 0)
        rc = record_write_state(c->state_dir.text, &c->next, f);
    if (rc == 0) /* last: a directory with a spec is a container */
        rc = record_write(c->state_dir.text, &c->record, f);
    blob_use_end(&c->rt->images.blobs, &use);
    if (rc < 0) {
        struct path secrets = launch_secrets_dir(c);

        detach_volumes(c, attached, REMOVE_FORCE_VOLUMES);
        IGNORE(tree_remove(secrets.text)); /* if it fails, the next opening retries */
        IGNORE(tree_remove(c->state_dir.text));
    }
    return rc;
}

/* --- Start */

void launch_throttle(const struct container *c, const struct container_limits *from,
                     const struct container_limits *to)
{
    struct errmsg f;

    if (throttle_change(&c->rt->cgroup, c->cgroup_path, from, to, &f) < 0)
        log_warn("runtime", "container %s: %s", id_of(c), f.text);
}

static int open_lock(const struct container *c)
{
    struct path p = path_of("%s/lock", c->run_dir.text);
    int fd = open(p.text, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

    if (fd < 0)
        return -errno;
    if (flock(fd, LOCK_EX | LOCK_NB) < 0) {
        int rc = -errno;

        close(fd);
        return rc;
    }
    return fd;
}

static uint64_t unrotated_bytes_max(const struct container *c)
{
    uint64_t own = c->record.spec.log_file_bytes_max;

    return MIN(own != 0 ? own : c->rt->log_file_bytes_max, INT64_MAX - LOG_EXCESS_BYTES_MAX) +
           LOG_EXCESS_BYTES_MAX;
}

static int create_process(struct container *c, struct errmsg *f)
{
    const struct container_spec *spec = &c->record.spec;
    struct path log = path_of("%s/log", c->state_dir.text);
    struct path exits = path_of("%s/exits", c->rt->state_dir.text);
    struct oci_create args = { .id = id_of(c),
                               .bundle = c->run_dir.text,
                               .log_path = spec->log_none ? NULL : log.text,
                               .log_bytes_max = unrotated_bytes_max(c),
                               .exit_dir = exits.text,
                               .tty = spec->tty,
                               .open_stdin = spec->open_stdin,
                               .stdin_once = spec->stdin_once,
                               .monitors = &c->rt->monitors };
    struct oci_created created;
    int rc;

    args.lock_fd = open_lock(c);
    if (args.lock_fd < 0)
        return errmsg_system(f, args.lock_fd, "cannot lock %s", c->run_dir.text);
    rc = oci_create(&c->rt->oci, &args, &created, f);
    close(args.lock_fd);
    if (rc < 0)
        return rc;
    c->next.pid = (uint64_t)created.pid;
    c->next.conmon_pid = (uint64_t)created.conmon_pid;
    /* If it has exited already, the ticks stay 0, which match no process: it is collected. */
    IGNORE(process_start_ticks(created.pid, &c->next.pid_ticks));
    IGNORE(process_start_ticks(created.conmon_pid, &c->next.conmon_ticks));
    return 0;
}

void launch_mark_exited(struct container *c, uint32_t exit_code, const char *error)
{
    c->next.phase = PHASE_EXITED;
    c->next.exit_code = exit_code;
    c->next.paused = false;
    c->next.pid = c->next.pid_ticks = c->next.conmon_pid = c->next.conmon_ticks = 0;
    c->next.finished = clock_wall_exact();
    IGNORE(str_set(&c->next.error, error)); /* without it the exit code must do */
}

static int run_start(struct container *c, struct errmsg *f)
{
    struct path exit_file = exit_path(c);
    int rc;

    (void)unlink(exit_file.text); /* of an earlier run */
    c->next.phase = PHASE_STARTING;
    c->next.exit_code = 0;
    c->next.oom_killed = c->next.paused = c->next.was_shut_down = false;
    c->next.finished = 0;
    rc = str_set(&c->next.error, NULL);
    if (rc == 0)
        rc = str_set(&c->next.boot_id, c->rt->boot_id);
    if (rc < 0)
        return errmsg_system(f, rc, "container %s", id_of(c));
    rc = create_process(c, f);
    propagation_release(c);
    if (rc == 0)
        rc = record_write_state(c->state_dir.text, &c->next, f);
    if (rc == 0) {
        launch_throttle(c, NULL, &c->record.spec.limits);
        attach_created(c);
        rc = oci_start(&c->rt->oci, id_of(c), f);
    }
    if (rc < 0)
        return rc;
    c->next.phase = PHASE_RUNNING;
    c->next.started = clock_wall_exact();
    return record_write_state(c->state_dir.text, &c->next, f);
}

int launch_start(struct container *c, struct errmsg *f)
{
    struct errmsg ignored;
    bool volumes_used = false;
    int exit_code, rc;

    c->next.restart_due = false;
    c->start_fault = (struct start_fault){ 0 };
    launch_clean_up(c); /* whatever an earlier run left */
    rc = dir_make(c->run_dir.text, 0711);
    if (rc < 0)
        errmsg_system(f, rc, "%s", c->run_dir.text);
    if (rc == 0)
        rc = bundle_prepare(c, f);
    if (rc == 0) {
        volumes_used = true;
        rc = run_start(c, f);
    }
    if (rc == 0)
        return 0;
    launch_clean_up(c);
    if (volumes_used)
        bundle_unuse_volumes(c, SIZE_MAX, SIZE_MAX);
    exit_code = refusal_explain(f, spec_program(&c->record.spec, &c->image));
    if (exit_code != REFUSAL_OTHER)
        c->start_fault.kind = START_FAULT_PROGRAM;
    launch_mark_exited(c, (uint32_t)exit_code, f->text);
    IGNORE(record_write_state(c->state_dir.text, &c->next, &ignored)); /* report the first error */
    return rc;
}

/* --- The end */

int launch_read_exit_code(const struct container *c, uint32_t *out)
{
    struct path p = exit_path(c);
    uint64_t code;
    int rc = file_read_number(p.text, &code);

    if (rc == 0)
        *out = (uint32_t)code & 0xff;
    return rc;
}

/* A conmon that still runs holds the lock; it is killed by its pid. */
static void end_conmon(const struct container *c)
{
    struct path pid_file = path_of("%s/conmon.pid", c->run_dir.text);

    for (int i = 0; i < 200; i++) {
        int lock = open_lock(c), fd;
        uint64_t ticks, pid;

        if (lock != -EWOULDBLOCK) {
            fd_close(lock);
            return;
        }
        if (i > 20 && file_read_number(pid_file.text, &pid) == 0 &&
            process_start_ticks((pid_t)pid, &ticks) == 0) {
            fd = process_open((pid_t)pid, ticks);
            if (fd >= 0) {
                IGNORE(process_signal(fd, SIGKILL)); /* gone is fine */
                close(fd);
            }
        }
        (void)nanosleep(&(struct timespec){ .tv_nsec = 10000000 }, NULL);
    }
}

static int detach_entry(void *arg, UNUSED int dir_fd, const char *name)
{
    const struct container *c = arg;

    (void)umount2(path_of("%s/%s", c->run_dir.text, name).text,
                  MNT_DETACH); /* most are no mounts */
    return 0;
}

/* Control groups, mounts and directories of a container without processes. */
static void remove_traces(struct container *c)
{
    struct path rootfs = path_of("%s/rootfs", c->run_dir.text);
    struct path oci_state = path_of("%s/%s", c->rt->oci.root.text, id_of(c));
    int rc;

    cgroup_remove(&c->rt->cgroup, c->cgroup_path); /* kills the processes in it */
    (void)umount2(rootfs.text, MNT_DETACH);        /* it may not be mounted */
    propagation_release(c);
    rc = tree_remove(c->run_dir.text);
    if (rc == -EBUSY) { /* images, subpaths of volumes or shared memory are mounted in it */
        IGNORE(dir_each(c->run_dir.text, detach_entry, c));
        rc = tree_remove(c->run_dir.text);
    }
    if (rc == 0)
        rc = tree_remove(oci_state.text);
    if (rc < 0)
        log_warn("runtime", "container %s: cannot clean up: %s; retrying at the next start",
                 id_of(c), err_text(rc));
}

/* If the daemon was killed during a create, that create may still be running. So the OCI runtime
 * deletes the container before and after conmon has exited, and its state directory is removed in
 * any case, because it cannot delete a container that was only half created. */
void launch_clean_up(struct container *c)
{
    struct errmsg f;
    int rc = oci_delete(&c->rt->oci, id_of(c), &f);

    if (access(c->run_dir.text, F_OK) == 0) {
        end_conmon(c);
        rc = oci_delete(&c->rt->oci, id_of(c), &f);
    }
    if (rc < 0)
        log_warn("runtime", "container %s: %s; removing its files directly", id_of(c), f.text);
    remove_traces(c);
}

/* conmon writes the exit status before it exits. If there is none, conmon was killed and the
 * container is unsupervised, so kill it too. */
void launch_collect(struct container *c)
{
    struct path exit_file = exit_path(c);
    struct errmsg f;
    uint32_t code = CONTAINER_EXIT_UNKNOWN;
    const char *error = "";
    bool has_status = launch_read_exit_code(c, &code) == 0;

    if (!has_status)
        error = !str_is_empty(c->next.boot_id) && strcmp(c->next.boot_id, c->rt->boot_id) != 0
                    ? "the host went down while it was running"
                    : "its monitor, conmon, exited without reporting an exit status";
    c->oom_kills = cgroup_oom_kills(&c->rt->cgroup, c->cgroup_path);
    c->next.oom_killed = c->oom_kills > 0;
    launch_mark_exited(c, code, error);
    if (has_status && code != 0)
        log_last_lines(c->state_dir.text, c->last_lines);
    else
        c->last_lines[0] = '\0';
    /* After a normal exit the OCI runtime's delete would do no more than this, and running it
     * costs as much as everything else here. */
    if (has_status)
        remove_traces(c);
    else
        launch_clean_up(c);
    bundle_unuse_volumes(c, SIZE_MAX, SIZE_MAX);
    if (c->record.spec.runs_once && tree_remove(launch_secrets_dir(c).text) < 0)
        log_warn(
            "runtime",
            "container %s: cannot delete its secrets; they stay until the container is removed",
            id_of(c));
    if (record_write_state(c->state_dir.text, &c->next, &f) < 0)
        log_error("runtime", "container %s: cannot store its exit code %u: %s", id_of(c),
                  (unsigned)code, f.text);
    else
        (void)unlink(exit_file.text); /* the record has it now */
}

int launch_remove(struct container *c, enum container_remove how, struct errmsg *f)
{
    struct path spec = path_of("%s/spec", c->state_dir.text);
    struct path exit_file = exit_path(c);
    struct path secrets = launch_secrets_dir(c);
    int rc;

    if (unlink(spec.text) < 0 && errno != ENOENT) /* now it is no container any more */
        return errmsg_system(f, -errno, "container %s", id_of(c));
    launch_clean_up(c);
    (void)unlink(exit_file.text); /* usually taken already */
    rc = tree_remove(secrets.text);
    if (rc == 0)
        rc = tree_remove(c->state_dir.text);
    if (rc < 0)
        log_warn("runtime", "container %s: cannot remove its files: %s; retrying at the next start",
                 id_of(c), err_text(rc));
    detach_volumes(c, c->record.spec.mounts.count, how);
    return 0;
}
