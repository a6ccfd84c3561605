/* The bundle of a container: its root file system, the sources of its mounts, the files that are
 * mounted over /etc, and config.json. On a thread; launch.c has the order of the steps. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/err.h"
#include "base/log.h"
#include "base/slice.h"
#include "runtime/container/bundle/confinement.h"
#include "runtime/container/bundle/fill.h"
#include "runtime/container/bundle/image_mount.h"
#include "runtime/container/bundle/propagation.h"
#include "runtime/container/bundle/rootfs.h"
#include "runtime/container/bundle/sharing.h"
#include "runtime/container/launch.h"
#include "runtime/host/tree.h"

#define USERDB_BYTES_MAX      (4 * MIB)
#define HOSTS_BYTES_MAX       (16 * MIB) /* of the host; some list the names to block */
#define RESOLV_BYTES_MAX      (64 * KIB)
#define CONFIG_JSON_BYTES_MAX (32 * MIB)

/* --- Root file system */

static int open_root(const struct container *c)
{
    struct path p = path_of("%s/rootfs", c->run_dir.text);
    int fd = open(p.text, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0)
        return -errno;
    return fd;
}

/* A missing file is empty. Devices and pipes are never opened: some act on that alone. */
static int read_in_root(int root_fd, const char *path, struct buf *out, struct errmsg *f)
{
    int fd = file_open_in_root(root_fd, path, O_PATH, 0), rc = 0;
    struct stat st;

    if (fd == -EMFILE || fd == -ENFILE || fd == -ENOMEM)
        return errmsg_system(f, fd, "%s", path);
    if (fd < 0)
        return 0;
    if (fstat(fd, &st) == 0 && S_ISREG(st.st_mode))
        rc = file_read(AT_FDCWD, path_of("/proc/self/fd/%d", fd).text, out);
    close(fd);
    if (rc == ERR_TOO_LARGE)
        return errmsg_set(f, ERR_INVALID, "the container's %s is larger than %d MiB", path,
                          (int)(USERDB_BYTES_MAX / MIB));
    return rc < 0 ? errmsg_system(f, rc, "%s", path) : 0;
}

int launch_user_in(int root, const char *user_text, const struct str_list *groups, struct user *out,
                   struct errmsg *f)
{
    struct buf passwd, group;
    int rc;

    buf_init(&passwd, USERDB_BYTES_MAX);
    buf_init(&group, USERDB_BYTES_MAX);
    rc = read_in_root(root, "/etc/passwd", &passwd, f);
    if (rc == 0)
        rc = read_in_root(root, "/etc/group", &group, f);
    if (rc == 0)
        rc = user_resolve(user_text, groups, buf_slice(&passwd), buf_slice(&group), out, f);
    buf_deinit(&passwd);
    buf_deinit(&group);
    return rc;
}

int launch_user(const struct container *c, const char *user_text, const struct str_list *groups,
                struct user *out, struct errmsg *f)
{
    int root = open_root(c);
    int rc;

    if (root < 0)
        return errmsg_system(f, root, "root file system");
    rc = launch_user_in(root, user_text, groups, out, f);
    close(root);
    return rc;
}

/* Docker creates a working directory that is missing. */
int bundle_make_working_dir(const struct container *c, struct errmsg *f)
{
    int root = open_root(c);
    int rc;

    if (root < 0)
        return errmsg_system(f, root, "root file system");
    rc = dir_make_in_root(root, spec_working_dir(&c->record.spec, &c->image), 0755);
    close(root);
    if (rc == -ENOTDIR)
        return errmsg_set(f, ERR_INVALID, "working directory %.300s: not a directory",
                          spec_working_dir(&c->record.spec, &c->image));
    return rc < 0 ? errmsg_system(f, rc, "cannot create working directory %s",
                                  spec_working_dir(&c->record.spec, &c->image))
                  : 0;
}

/* --- Sources of mounts */

struct path bundle_subpath(const struct container *c, size_t mount)
{
    return path_of("%s/subpath.%zu", c->run_dir.text, mount);
}

/* A part of a volume is opened in the volume, so that no link leads out of it, and mounted in the
 * bundle. Its path would not do: the OCI runtime would follow links on the host, and other containers
 * with the volume can change it at any time. launch_clean_up() unmounts it. */
static int mount_subpath(const struct container *c, const struct container_mount *m,
                         struct path *in_out, struct errmsg *f)
{
    struct path target = bundle_subpath(c, (size_t)(m - c->record.spec.mounts.items));
    int volume_fd = open(in_out->text, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int fd = volume_fd < 0 ? -errno : file_open_in_root(volume_fd, m->subpath, O_PATH, 0);
    struct stat st;
    int rc = fd < 0 ? fd : 0;

    if (rc == 0 && fstat(fd, &st) < 0)
        rc = -errno;
    if (rc == 0)
        rc = S_ISDIR(st.st_mode) ? dir_make(target.text, 0755)
                                 : file_write(target.text, slice_of_str(""), 0644);
    if (rc == 0 &&
        mount(path_of("/proc/self/fd/%d", fd).text, target.text, NULL, MS_BIND | MS_REC, NULL) < 0)
        rc = -errno;
    fd_close(fd);
    fd_close(volume_fd);
    if (rc < 0)
        return errmsg_system(f, rc, "cannot access subpath %.300s of the %s", m->subpath,
                             enum_text(&container_mount_kind_names, (int)m->kind));
    *in_out = target;
    return 0;
}

static int fill_volume(struct container *c, const struct container_mount *m, const char *volume,
                       struct errmsg *f)
{
    const int root = open_root(c);
    int rc;

    if (root < 0)
        return errmsg_system(f, root, "root file system");
    rc = bundle_fill_volume(c, (size_t)(m - c->record.spec.mounts.items), root, volume, f);
    close(root);
    return rc;
}

/* Gives an empty, root-owned volume the owner and mode of `image_fd`. That is the empty folder in
 * the container image on which the volume will be mounted.
 *
 * A volume with another owner is left alone, because a container that started earlier may have run
 * chown on it. Such a chown also lasts under Docker Compose, which sets up all volumes before any
 * container runs. */
static int take_first_owner(int image_fd, const char *volume, struct errmsg *f)
{
    const int fd = open(volume, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct stat st = { 0 };
    int rc = fd < 0 || fstat(fd, &st) < 0 ? -errno : 0;

    if (rc == 0 && st.st_uid == 0 && st.st_gid == 0 && dir_check_empty(volume) == 0)
        rc = tree_copy(image_fd, fd);
    fd_close(fd);
    return rc < 0 ? errmsg_system(f, rc, "%s", volume) : 0;
}

static int use_volume(struct container *c, const char *name, const struct container_mount *m,
                      const char *target, struct path *out, struct errmsg *f)
{
    /* A copy of files must not change the volume. After a deploy, a container that has exited still has the
     * project's former files. A container starts only while it has no view. */
    const bool fills = c->view == NULL || c->next.phase == PHASE_CREATED;
    int root = !fills || (m != NULL && m->no_copy) ? -1 : open_root(c);
    int image_fd = root < 0 ? -1 : file_open_in_root(root, target, O_RDONLY | O_DIRECTORY, 0);
    const struct volume_user user = volume_user_of(name, &c->record.spec, m);
    const bool keeps_owner = image_fd >= 0 && m != NULL && m->keeps_owner &&
                             m->driver_options.count == 0 && str_is_empty(m->subpath) &&
                             dir_check_empty(path_of("/proc/self/fd/%d/.", image_fd).text) == 0;
    int rc;

    rc = volume_use(&c->rt->volumes, &user, image_fd < 0 || keeps_owner ? -1 : image_fd,
                    m == NULL ? NULL : m->subpath, out, f);
    if (rc == 0 && keeps_owner && (rc = take_first_owner(image_fd, out->text, f)) < 0)
        volume_unuse(&c->rt->volumes, &user);
    fd_close(image_fd);
    fd_close(root);
    if (rc < 0 || m == NULL)
        return rc;
    if (fills && m->fill != CONTAINER_FILL_NONE)
        rc = fill_volume(c, m, out->text, f);
    if (rc == 0 && !str_is_empty(m->subpath))
        rc = mount_subpath(c, m, out, f);
    if (rc < 0)
        volume_unuse(&c->rt->volumes, &user);
    return rc;
}

static int find_bind(struct container *c, size_t index, struct path *out, bool *out_is_file,
                     struct errmsg *f)
{
    const struct container_mount *m = &c->record.spec.mounts.items[index];
    struct stat st;
    int rc;

    *out = path_of("%s", m->source);
    if (stat(m->source, &st) == 0) {
        *out_is_file = !S_ISDIR(st.st_mode);
        return 0;
    }
    if (errno == ENOENT && m->create_mountpoint) {
        rc = dir_make(m->source, 0755);
        return rc < 0 ? errmsg_system(f, rc, "bind source %s", m->source) : 0;
    }
    if (errno != ENOENT)
        return errmsg_system(f, -errno, "bind source path %s", m->source);
    c->start_fault = (struct start_fault){ START_FAULT_BIND_SOURCE, index };
    return errmsg_set(
        f, ERR_INVALID,
        "bind source path does not exist: %s; create it on this host, or mount a volume",
        m->source);
}

static int read_mount_flags(struct spec_source *s, struct errmsg *f)
{
    struct statvfs mounted;

    if (statvfs(s->host_path, &mounted) < 0)
        return errmsg_system(f, -errno, "cannot read the mount options of %s", s->host_path);
    s->is_nosuid = (mounted.f_flag & ST_NOSUID) != 0;
    s->is_nodev = (mounted.f_flag & ST_NODEV) != 0;
    s->is_noexec = (mounted.f_flag & ST_NOEXEC) != 0;
    return 0;
}

static int find_source(struct container *c, size_t i, struct spec_source *s, struct path *path,
                       struct errmsg *f)
{
    const struct container_mount *m = &c->record.spec.mounts.items[i];
    const char *name = str_or_empty(m->source);
    int rc = 0;

    *s = (struct spec_source){ .target = m->target, .mount = m, .host_path = path->text };
    switch (m->kind) {
    case CONTAINER_MOUNT_TMPFS:
        s->host_path = NULL;
        break;
    case CONTAINER_MOUNT_BIND:
        if (m->read_only_forced && !c->rt->oci.can_read_only_deep)
            return errmsg_set(
                f, ERR_UNSUPPORTED,
                "mount %.300s: recursively read-only mounts need crun 1.4 or runc 1.1", m->target);
        rc = find_bind(c, i, path, &s->is_file, f);
        break;
    case CONTAINER_MOUNT_IMAGE:
        rc = image_mount(c, i, path, f);
        if (rc == 0 && !str_is_empty(m->subpath))
            rc = mount_subpath(c, m, path, f);
        break;
    case CONTAINER_MOUNT_VOLUME:
        if (name[0] == '\0')
            name = str_map_get(&c->record.volumes, m->target);
        rc = use_volume(c, name, m, m->target, path, f);
        if (rc == 0 && (rc = read_mount_flags(s, f)) < 0) {
            const struct volume_user user = volume_user_of(name, &c->record.spec, m);

            volume_unuse(&c->rt->volumes, &user);
        }
        break;
    }
    return rc;
}

void bundle_unuse_volumes(const struct container *c, size_t mount_count, size_t image_count)
{
    const struct container_spec *spec = &c->record.spec;
    size_t seen = 0;

    for (size_t i = 0; i < spec->mounts.count && i < mount_count; i++) {
        const struct container_mount *m = &spec->mounts.items[i];
        const struct volume_user user = volume_user_of(
            !str_is_empty(m->source) ? m->source : str_map_get(&c->record.volumes, m->target), spec,
            m);

        if (m->kind == CONTAINER_MOUNT_VOLUME)
            volume_unuse(&c->rt->volumes, &user);
    }
    for (size_t i = 0; i < c->record.volumes.count && seen < image_count; i++) {
        if (!launch_is_mounted_over(spec, c->record.volumes.items[i].key)) {
            volume_unuse(&c->rt->volumes,
                         &(struct volume_user){ .name = c->record.volumes.items[i].value });
            seen++;
        }
    }
}

int bundle_find_sources(struct container *c, struct sources *out, struct errmsg *f)
{
    const struct container_spec *spec = &c->record.spec;
    size_t max = spec->mounts.count + c->record.volumes.count, image_count = 0;
    int rc = 0;

    out->count = 0;
    out->items = calloc(max + 1, sizeof(*out->items));
    out->paths = calloc(max + 1, sizeof(*out->paths));
    if (out->items == NULL || out->paths == NULL)
        return errmsg_system(f, -ENOMEM, "container %s", id_of(c));
    for (size_t i = 0; rc == 0 && i < spec->mounts.count; i++) {
        rc = find_source(c, i, &out->items[i], &out->paths[i], f);
        out->count += rc == 0;
    }
    if (rc < 0) {
        bundle_unuse_volumes(c, out->count, 0);
        return rc;
    }
    for (size_t i = 0; rc == 0 && i < c->record.volumes.count; i++) {
        const struct str_map_item *v = &c->record.volumes.items[i];
        struct path *path = &out->paths[out->count];

        if (launch_is_mounted_over(spec, v->key))
            continue;
        rc = use_volume(c, v->value, NULL, v->key, path, f);
        if (rc < 0) {
            bundle_unuse_volumes(c, spec->mounts.count, image_count);
            return rc;
        }
        out->items[out->count++] =
            (struct spec_source){ .target = v->key, .host_path = path->text };
        image_count++;
    }
    return 0;
}

/* --- Files of the bundle */

/* The container can write to these files, so they are on disk, as its root file system is. In the run
 * directory it could fill the host's /run. */
static struct path etc_path(const struct container *c, const char *name)
{
    return path_of("%s/%s", c->state_dir.text, name);
}

static int write_text(const struct container *c, const char *name, struct buf *text, int rc,
                      struct errmsg *f)
{
    struct path p = etc_path(c, name);

    (void)unlink(p.text); /* an earlier run may have changed its mode and owner */
    if (rc == 0)
        rc = file_write(p.text, buf_slice(text), 0644);
    buf_clear(text);
    return rc < 0 ? errmsg_system(f, rc, "%s", p.text) : 0;
}

static int hosts_text(const struct container *c, struct slice more, struct buf *out)
{
    const struct container_spec *spec = &c->record.spec;
    struct buf host;
    int rc;

    buf_init(&host, HOSTS_BYTES_MAX);
    if (strcmp(str_or_empty(spec->netns_path), "host") == 0 &&
        file_read(AT_FDCWD, "/etc/hosts", &host) < 0)
        buf_clear(&host); /* then it has the usual lines */
    rc = spec_hosts_text(spec, buf_slice(&host), out);
    buf_deinit(&host);
    return rc < 0 ? rc : buf_append_slice(out, more);
}

/* The file is mounted in the container, so it is overwritten and not replaced. */
int bundle_update_hosts(const struct container *c, struct slice more)
{
    const struct path path = etc_path(c, "hosts");
    struct buf text, present, own;
    int rc;

    buf_init(&text, HOSTS_BYTES_MAX + 3 * MIB);
    buf_init(&present, MIB);
    buf_init(&own, 2 * MIB);
    rc = hosts_text(c, more, &text);
    if (rc == 0 && file_read(AT_FDCWD, path.text, &present) == 0) /* else all of it is replaced */
        rc = spec_own_hosts_text(buf_slice(&present), bytes_slice(&c->more_hosts), buf_slice(&text),
                                 &own);
    if (rc == 0)
        rc = buf_append_slice(&text, buf_slice(&own));
    if (rc == 0)
        rc = file_write(path.text, buf_slice(&text), 0644);
    buf_deinit(&text);
    buf_deinit(&present);
    buf_deinit(&own);
    return rc;
}

/* Programs in a container find its id in the source of this mount, and expect a long one. */
static struct path hostname_path(const struct container *c)
{
    return strcmp(c->long_id, id_of(c)) == 0
               ? etc_path(c, "hostname")
               : path_of("%s/%s/hostname", c->state_dir.text, c->long_id);
}

static int link_hostname(const struct container *c, struct errmsg *f)
{
    const struct path file = etc_path(c, "hostname"), mounted = hostname_path(c);
    int rc;

    if (strcmp(file.text, mounted.text) == 0)
        return 0;
    (void)unlink(mounted.text); /* of an earlier run */
    rc = dir_make(etc_path(c, c->long_id).text, 0755);
    if (rc == 0 && link(file.text, mounted.text) < 0)
        rc = -errno;
    return rc < 0 ? errmsg_system(f, rc, "%s", mounted.text) : 0;
}

static int write_etc(const struct container *c, struct errmsg *f)
{
    const struct container_spec *spec = &c->record.spec;
    struct buf text, resolv;
    int rc;

    buf_init(&text, HOSTS_BYTES_MAX + MIB);
    buf_init(&resolv, RESOLV_BYTES_MAX);
    rc = write_text(c, "hosts", &text, hosts_text(c, bytes_slice(&c->more_hosts), &text), f);
    if (rc == 0)
        rc = write_text(c, "hostname", &text, spec_hostname_text(spec, &text), f);
    if (rc == 0)
        rc = link_hostname(c, f);
    if (rc == 0 && file_read(AT_FDCWD, "/etc/resolv.conf", &resolv) == ERR_TOO_LARGE) /* or none */
        rc = errmsg_set(f, ERR_INVALID,
                        "the host's /etc/resolv.conf is larger than %d KiB; shorten it",
                        (int)(RESOLV_BYTES_MAX / KIB));
    if (rc == 0)
        rc = write_text(c, "resolv.conf", &text, spec_resolv_text(spec, buf_slice(&resolv), &text),
                        f);
    buf_deinit(&text);
    buf_deinit(&resolv);
    return rc;
}

static int write_configs(const struct container *c, struct errmsg *f)
{
    const struct container_file_list *configs = &c->record.spec.configs;

    for (size_t i = 0; i < configs->count; i++) {
        const struct container_file *file = &configs->items[i];
        struct path p = path_of("%s/config.%zu", c->run_dir.text, i);
        int rc = file_write(p.text, bytes_slice(&file->bytes), 0600);

        if (rc == 0 && (chown(p.text, file->uid, file->gid) < 0 ||
                        chmod(p.text, file->mode == 0 ? 0444 : file->mode) < 0))
            rc = -errno;
        if (rc < 0)
            return errmsg_system(f, rc, "%s", p.text);
    }
    return 0;
}

static int check_secrets(const struct container *c, struct errmsg *f)
{
    struct path dir = launch_secrets_dir(c);

    if (c->record.spec.secrets.count > 0 && access(dir.text, F_OK) < 0)
        return errmsg_set(f, ERR_INVALID,
                          "its secrets were kept in memory and lost on reboot; recreate the "
                          "container");
    return 0;
}

/* The path is one of the host's mounts; this thread may be in another mount namespace. */
void launch_netns_path(const struct container *c, char out[PATH_TEXT_MAX])
{
    const char *path = str_or_empty(c->record.spec.netns_path);
    bool prefix = c->rt->mountns.fd >= 0 && path[0] == '/' && strncmp(path, "/proc/", 6) != 0;

    if (prefix)
        (void)snprintf(out, PATH_TEXT_MAX, "/proc/%d/root%s", (int)c->rt->daemon_pid, path);
    else
        (void)snprintf(out, PATH_TEXT_MAX, "%s", path);
}

void launch_spec_input(const struct container *c, struct spec_input *in)
{
    *in = (struct spec_input){ .spec = &c->record.spec,
                               .image = &c->image,
                               .host = c->rt->facts,
                               .apparmor_profile = confinement_profile(c),
                               .cgroup_path = c->cgroup_path,
                               .init_path = c->record.spec.init ? c->rt->init_path : NULL,
                               .cgroup_v2 = c->rt->cgroup.layout == CGROUP_V2,
                               .can_limit_memory = c->rt->cgroup.can_limit_memory,
                               .can_limit_swap = c->rt->cgroup.can_limit_swap,
                               .can_read_only_deep = c->rt->oci.can_read_only_deep };
}

/* Without the program the OCI runtime compiles the profile itself, which only takes longer. */
static int find_seccomp_program(const struct container *c, const struct spec_input *in,
                                struct buf *out, struct errmsg *f)
{
    const struct container_spec *spec = &c->record.spec;
    cap_set caps;
    int rc;

    if (!c->rt->oci.is_crun || spec->seccomp != CONTAINER_SECCOMP_DEFAULT ||
        spec->access.privileged)
        return 0;
    rc = spec_caps(in, &caps, f);
    if (rc < 0)
        return rc;
    rc = seccomp_cache_get(&c->rt->seccomp, caps, out);
    if (rc < 0) {
        buf_clear(out);
        log_warn("runtime", "cannot precompile the seccomp filter (%s); %s will compile it",
                 err_text(rc), c->rt->oci.version);
    }
    return 0;
}

/* Paths of the secrets' files, followed by those of the configs. */
struct file_paths {
    struct path *paths;
    const char **names;
};

static void free_file_paths(struct file_paths *p)
{
    free(p->paths);
    free(p->names);
}

static int find_file_paths(const struct container *c, struct file_paths *out)
{
    const struct container_spec *spec = &c->record.spec;
    struct path secrets = launch_secrets_dir(c);
    size_t count = spec->secrets.count + spec->configs.count;

    out->paths = calloc(count + 1, sizeof(*out->paths));
    out->names = calloc(count + 1, sizeof(*out->names));
    if (out->paths == NULL || out->names == NULL)
        return -ENOMEM;
    for (size_t i = 0; i < count; i++) {
        out->paths[i] = i < spec->secrets.count
                            ? path_of("%s/%zu", secrets.text, i)
                            : path_of("%s/config.%zu", c->run_dir.text, i - spec->secrets.count);
        out->names[i] = out->paths[i].text;
    }
    return 0;
}

/* `in` is complete except for the seccomp program. */
static int write_input(struct container *c, struct spec_input *in, struct errmsg *f)
{
    struct path config = path_of("%s/config.json", c->run_dir.text);
    struct buf text, program;
    int rc;

    buf_init(&text, CONFIG_JSON_BYTES_MAX);
    buf_init(&program, 2 * SECCOMP_PROGRAM_BYTES_MAX);
    rc = find_seccomp_program(c, in, &program, f);
    in->seccomp_program = program.len > 0 ? (const char *)program.ptr : NULL;
    if (rc == 0)
        rc = spec_config_json(in, &text, f);
    if (rc == 0) {
        rc = file_write(config.text, buf_slice(&text), 0600);
        if (rc < 0)
            errmsg_system(f, rc, "%s", config.text);
    }
    buf_deinit(&text);
    buf_deinit(&program);
    return rc;
}

static int write_config_json(struct container *c, const struct sources *sources, struct errmsg *f)
{
    const struct container_spec *spec = &c->record.spec;
    struct path rootfs = path_of("%s/rootfs", c->run_dir.text);
    struct path hosts = etc_path(c, "hosts");
    struct path resolv = etc_path(c, "resolv.conf");
    struct path hostname = hostname_path(c);
    struct file_paths files = { 0 };
    struct sharing sharing = { 0 };
    struct user *user = calloc(1, sizeof(*user));
    int rc = find_file_paths(c, &files);
    char netns[PATH_TEXT_MAX];
    struct spec_input in;

    if (rc < 0 || user == NULL)
        rc = errmsg_system(f, -ENOMEM, "container %s", id_of(c));
    else
        rc = launch_user(c, spec_user_text(spec, &c->image), &spec->groups, user, f);
    if (rc == ERR_INVALID)
        c->start_fault.kind = START_FAULT_ACCOUNT;
    if (rc == 0) {
        launch_spec_input(c, &in);
        launch_netns_path(c, netns);
        in.user = user;
        in.rootfs = rootfs.text;
        in.netns_path = netns;
        in.hosts_path = hosts.text;
        in.resolv_path = resolv.text;
        in.hostname_path = hostname.text;
        in.sources = sources->items;
        in.source_count = sources->count;
        in.secret_paths = files.names;
        in.config_paths = files.names + spec->secrets.count;
        rc = sharing_prepare(c, &sharing, &in, f);
    }
    if (rc == 0)
        rc = write_input(c, &in, f);
    fields_deinit(&device_edits_type, &sharing.edits);
    free_file_paths(&files);
    free(user);
    return rc;
}

int bundle_prepare(struct container *c, struct errmsg *f)
{
    struct sources sources = { 0 };
    int rc = rootfs_mount(c, f);

    if (rc == 0)
        rc = check_secrets(c, f);
    if (rc == 0)
        rc = confinement_check(c, f);
    if (rc == 0)
        rc = bundle_make_working_dir(c, f);
    if (rc == 0)
        rc = write_etc(c, f);
    if (rc == 0)
        rc = write_configs(c, f);
    if (rc == 0)
        rc = bundle_find_sources(c, &sources, f);
    if (rc == 0) {
        rc = propagation_prepare(c, &sources, f);
        if (rc == 0)
            rc = write_config_json(c, &sources, f);
        if (rc < 0)
            bundle_unuse_volumes(c, SIZE_MAX, SIZE_MAX);
    }
    free(sources.items);
    free(sources.paths);
    return rc;
}
