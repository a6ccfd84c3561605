/* The root is put together on a tmpfs. Its mount point is in the program's working directory, so the
 * directories that contain it are bound without their submounts. */
#include "runtime/build/confine_root.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sched.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/err.h"
#include "base/slice.h"
#include "base/sys/file.h"
#include "base/units.h"

#define PACKAGED_SETTINGS "/usr/share/containers" /* with mounts and hooks for every step */

/* Programs, libraries, and the settings that they read. None holds a secret; each may be missing. */
static const char *const host_paths[] = {
    "/usr",
    "/bin",
    "/sbin",
    "/lib",
    "/lib32",
    "/lib64",
    "/etc/alternatives",
    "/etc/ld.so.cache",
    "/etc/passwd",
    "/etc/group",
    "/etc/nsswitch.conf",
    "/etc/hosts",
    "/etc/ssl/certs",
    "/etc/pki/tls/certs",
    "/etc/pki/ca-trust",
    "/etc/ca-certificates",
};

/* All settings that buildah finds. Left to itself, it chooses a network backend by what is installed,
 * and remembers the choice in its storage. It never runs one here, so an empty file stands for it. */
static const struct {
    const char *dir, *name;
    mode_t mode;
    const char *text;
} own_files[] = {
    { "etc/containers", "containers.conf", 0644,
      "[containers]\n"
      "default_capabilities = ['CHOWN', 'DAC_OVERRIDE', 'FOWNER', 'FSETID', 'KILL',\n"
      "  'NET_BIND_SERVICE', 'SETFCAP', 'SETGID', 'SETPCAP', 'SETUID', 'SYS_CHROOT']\n"
      "default_sysctls = ['net.ipv4.ping_group_range=0 0']\n"
      "[network]\n"
      "network_backend = 'netavark'\n"
      "network_config_dir = '/run/networks'\n"
      "[engine]\n"
      "helper_binaries_dir = ['/shoal']\n" },
    { "etc/containers", "policy.json", 0644, /* Images come only from the image store. */
      "{\"default\": [{\"type\": \"insecureAcceptAnything\"}]}\n" },
    { "shoal", "netavark", 0700, "" },
};
static const char *const devices[] = { "/dev/null",   "/dev/zero",    "/dev/full",
                                       "/dev/random", "/dev/urandom", "/dev/tty" };
static const char *const scratch_dirs[] = { "/run", "/tmp", "/var", "/dev/shm" };

/* --- Mounts. `to` is a path in the new root, which is the working directory. */

static int mount_new(const char *type, const char *to, const char *options, struct errmsg *f)
{
    int rc = dir_make(to + 1, 0755);

    if (rc == 0 && mount(type, to + 1, type, MS_NOSUID | MS_NODEV, options) < 0)
        rc = err_errno();
    return rc < 0 ? errmsg_system(f, rc, "%s", to) : 0;
}

static int make_mount_point(const char *path, bool is_dir)
{
    const char *slash = strrchr(path, '/');
    int rc = 0;

    if (is_dir)
        return dir_make(path, 0755);
    if (slash != NULL)
        rc = dir_make(path_of("%.*s", (int)(slash - path), path).text, 0755);
    return rc < 0 ? rc : file_write(path, slice_of_str(""), 0644);
}

static int make_read_only(const char *path)
{
    struct statvfs st;
    unsigned long kept;

    if (statvfs(path, &st) < 0)
        return err_errno();
    kept = st.f_flag & (ST_NOSUID | ST_NODEV | ST_NOEXEC); /* the same bits as MS_.. */
    return mount(NULL, path, NULL, MS_REMOUNT | MS_BIND | MS_RDONLY | kept, NULL) < 0 ? err_errno()
                                                                                      : 0;
}

/* `flags`: MS_RDONLY, MS_REC or none. */
static int bind_path(const char *from, const char *to, unsigned long flags, struct errmsg *f)
{
    struct stat st;
    int rc = stat(from, &st) < 0 ? err_errno() : make_mount_point(to + 1, S_ISDIR(st.st_mode));

    if (rc == 0 && mount(from, to + 1, NULL, MS_BIND | (flags & MS_REC), NULL) < 0)
        rc = err_errno();
    if (rc == 0 && (flags & MS_RDONLY) != 0)
        rc = make_read_only(to + 1);
    return rc < 0 ? errmsg_system(f, rc, "%s", from) : 0;
}

/* --- Contents */

static int add_system(struct errmsg *f)
{
    int rc = mount_new("proc", "/proc", NULL, f);

    if (rc == 0)
        rc = bind_path("/sys", "/sys", MS_REC, f);
    for (size_t i = 0; rc == 0 && i < ARRAY_LEN(scratch_dirs); i++)
        rc = mount_new("tmpfs", scratch_dirs[i], "mode=755,size=64m", f);
    for (size_t i = 0; rc == 0 && i < ARRAY_LEN(devices); i++)
        rc = bind_path(devices[i], devices[i], 0, f);
    for (size_t i = 0; rc == 0 && i < ARRAY_LEN(host_paths); i++)
        if (access(host_paths[i], F_OK) == 0)
            rc = bind_path(host_paths[i], host_paths[i], MS_RDONLY, f);
    if (rc == 0 && (dir_make("var/tmp", 0755) < 0 || symlink("../run", "var/run") < 0))
        rc = errmsg_system(f, err_errno(), "/var");
    return rc;
}

/* buildah needs the file, also where the host has none. */
static int add_resolv_conf(struct errmsg *f)
{
    char text[16 * KIB];
    int rc;

    if (file_read_text("/etc/resolv.conf", text, sizeof(text)) < 0)
        text[0] = '\0';
    rc = file_write("etc/resolv.conf", slice_of_str(text), 0644);
    return rc < 0 ? errmsg_system(f, rc, "/etc/resolv.conf") : 0;
}

static int add_settings(struct errmsg *f)
{
    for (size_t i = 0; i < ARRAY_LEN(own_files); i++) {
        struct path path = path_of("%s/%s", own_files[i].dir, own_files[i].name);
        int rc = dir_make(own_files[i].dir, 0755);

        if (rc == 0)
            rc = file_write(path.text, slice_of_str(own_files[i].text), own_files[i].mode);
        if (rc < 0)
            return errmsg_system(f, rc, "/%s", path.text);
    }
    if (access(PACKAGED_SETTINGS, F_OK) == 0 &&
        mount("tmpfs", &PACKAGED_SETTINGS[1], "tmpfs", MS_RDONLY, "mode=755") < 0)
        return errmsg_system(f, err_errno(), PACKAGED_SETTINGS);
    return 0;
}

/* A copy: after an upgrade the running executable has no name that could be bound. */
static int copy_executable(const char *to, struct errmsg *f)
{
    int from = open("/proc/self/exe", O_RDONLY | O_CLOEXEC);
    int fd = from < 0 ? -1 : open(to + 1, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0700), rc;
    ssize_t n = fd < 0 ? -1 : 1;

    while (n > 0)
        n = sendfile(fd, from, NULL, 16 * MIB);
    rc = n < 0 ? errmsg_system(f, err_errno(), "%s", to) : 0;
    fd_close(fd);
    fd_close(from);
    return rc;
}

static int fill(const struct confinement *c, struct errmsg *f)
{
    int rc = add_system(f);

    if (rc == 0)
        rc = add_resolv_conf(f);
    if (rc == 0)
        rc = add_settings(f);
    if (rc == 0 && !str_is_empty(c->readable))
        rc = bind_path(c->readable, c->readable, MS_RDONLY, f);
    for (size_t i = 0; rc == 0 && i < c->writable.count; i++)
        rc = bind_path(c->writable.items[i], c->writable.items[i], 0, f);
    if (rc < 0 || str_is_empty(c->oci_runtime))
        return rc;
    rc = bind_path(c->oci_runtime, CONFINE_REAL_RUNTIME, MS_RDONLY, f);
    if (rc == 0)
        rc = bind_path("/proc/self/ns/net", CONFINE_STEP_NETNS, 0, f);
    return rc < 0 ? rc : copy_executable(CONFINE_RUNTIME, f);
}

/* --- Entering */

static int wait_for_signal(UNUSED void *unused)
{
    return pause();
}

/* Mounts that were copied into another user namespace are locked: not even root can make them writable
 * again, as the OCI runtime would for a step that asks for it. Passing through one keeps the locks.
 * Where the kernel allows none, confine_may_mount() alone protects them. */
static int lock_mounts(struct errmsg *f)
{
    static _Alignas(16) char stack[64 * KIB];
    pid_t pid =
        clone(wait_for_signal, stack + sizeof(stack), CLONE_NEWUSER | CLONE_NEWNS | SIGCHLD, NULL);
    int fd, rc = 0;

    if (pid < 0)
        return 0;
    fd = open(path_of("/proc/%d/ns/mnt", pid).text, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || setns(fd, CLONE_NEWNS) < 0 || unshare(CLONE_NEWNS) < 0)
        rc = errmsg_system(f, err_errno(), "user namespace");
    fd_close(fd);
    (void)kill(pid, SIGKILL);
    (void)waitpid(pid, NULL, 0);
    return rc;
}

int confine_enter_root(const struct confinement *c, struct errmsg *f)
{
    const char *work = c->writable.items[0];
    struct path root = path_of("%s/root", work);
    int rc = mount_new("tmpfs", path_of("/%s", root.text).text, "mode=755", f);

    if (rc == 0)
        rc = chdir(root.text) < 0 ? errmsg_system(f, err_errno(), "%s", root.text) : fill(c, f);
    if (rc < 0)
        return rc;
    if (syscall(SYS_pivot_root, ".", ".") < 0 || umount2(".", MNT_DETACH) < 0 || chdir("/") < 0 ||
        make_read_only("/") < 0)
        return errmsg_system(f, err_errno(), "pivot_root");
    rc = lock_mounts(f);
    return rc == 0 && chdir(work) < 0 ? errmsg_system(f, err_errno(), "%s", work) : rc;
}

/* --- Mounts of steps */

static bool is_on_device_of(const struct stat *st, const char *path)
{
    struct stat other;

    return stat(path, &other) == 0 && other.st_dev == st->st_dev;
}

/* The working directory is on the file system of the cache. /usr may be too, but is read-only. */
bool confine_may_mount(const char *path)
{
    struct statfs fs;
    struct stat st;

    if (stat(path, &st) < 0 || statfs(path, &fs) < 0 || (fs.f_flags & ST_RDONLY) != 0)
        return false;
    return fs.f_type == OVERLAYFS_SUPER_MAGIC || is_on_device_of(&st, "/proc/1/cwd");
}
