#include "runtime/host/cgroup.h"
#include "base/attr.h"
#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "base/text/parse.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "runtime/spec/resources.h"

#define ROOT                  "/sys/fs/cgroup"
#define CGROUP_FILE_BYTES_MAX (256 * KIB)

/* Hierarchies that may be mounted, each a directory under ROOT in v1. */
static const char *const controllers[] = { "cpu",     "cpuacct", "cpuset",   "memory",
                                           "pids",    "freezer", "devices",  "blkio",
                                           "systemd", "net_cls", "net_prio", "perf_event",
                                           "hugetlb", "rdma",    "misc" };

const char *cgroup_layout_name(enum cgroup_layout layout)
{
    static const char *const names[] = { "v1", "v2", "hybrid" };

    return names[layout];
}

static struct path first_line(const char *file, const char *otherwise)
{
    struct path line = path_of("%s", otherwise);
    struct buf text;

    buf_init(&text, sizeof(line.text) - 1);
    if (file_read(AT_FDCWD, file, &text) == 0 && text.len > 0)
        line = path_of("%.*s", (int)text.len, (const char *)text.ptr);
    buf_deinit(&text);
    line.text[strcspn(line.text, "\n")] = '\0';
    return line;
}

static int check_cpuset(const char *list, const char *what, const char *file, struct errmsg *f)
{
    struct path online;

    if (str_is_empty(list))
        return 0;
    online = first_line(file, "0");
    if (resources_cpuset_within(list, online.text))
        return 0;
    return errmsg_set(f, ERR_INVALID,
                      "Requested %s are not available - requested %.200s, available: %.200s", what,
                      list, online.text);
}

int cgroup_check_cpusets(const struct container_limits *limits, struct errmsg *f)
{
    int rc = check_cpuset(limits->cpuset_cpus, "CPUs", "/sys/devices/system/cpu/online", f);

    return rc < 0 ? rc
                  : check_cpuset(limits->cpuset_mems, "memory nodes",
                                 "/sys/devices/system/node/online", f);
}

int cgroup_detect(struct cgroup_host *out, struct errmsg *f)
{
    struct statfs fs;
    struct stat st;

    if (statfs(ROOT, &fs) < 0)
        return errmsg_system(f, -errno, ROOT);
    if (fs.f_type == CGROUP2_SUPER_MAGIC) {
        out->layout = CGROUP_V2;
        out->can_limit_memory = out->can_limit_swap =
            strstr(first_line(ROOT "/cgroup.controllers", "").text, "memory") != NULL;
        return 0;
    }
    if (stat(ROOT "/pids", &st) < 0)
        return errmsg_set(
            f, ERR_UNSUPPORTED,
            ROOT ": neither cgroup v2 nor v1 with the pids controller is mounted; mount one");
    out->can_limit_memory = first_line(ROOT "/memory/memory.limit_in_bytes", "").text[0] != '\0';
    out->layout = statfs(ROOT "/unified", &fs) == 0 && fs.f_type == CGROUP2_SUPER_MAGIC
                      ? CGROUP_HYBRID
                      : CGROUP_V1;
    out->can_limit_swap = stat(ROOT "/memory/memory.memsw.limit_in_bytes", &st) == 0;
    return 0;
}

/* --- Reading */

/* The file's text with a NUL, or "" when it cannot be read. `controller` is ignored in v2. */
static const char *read_text(const struct cgroup_host *host, const char *controller,
                             const char *path, const char *file, struct buf *text)
{
    struct path p = host->layout == CGROUP_V2 ? path_of(ROOT "%s/%s", path, file)
                                              : path_of(ROOT "/%s%s/%s", controller, path, file);

    buf_clear(text);
    if (file_read(AT_FDCWD, p.text, text) < 0 || buf_append_byte(text, '\0') < 0)
        return "";
    return (const char *)text->ptr;
}

/* "max" and nonsense read as 0. */
static uint64_t read_number(const struct cgroup_host *host, const char *controller,
                            const char *path, const char *file, struct buf *text)
{
    return leading_uint(read_text(host, controller, path, file, text));
}

/* The number behind `key` in lines of "key number". */
static uint64_t number_after(const char *text, const char *key)
{
    size_t len = strlen(key);

    for (const char *line = text; line != NULL && *line != '\0';
         line = strchr(line, '\n'), line += line != NULL) {
        if (strncmp(line, key, len) == 0 && (line[len] == ' ' || line[len] == '='))
            return leading_uint(line + len + 1);
    }
    return 0;
}

/* Under version 1 it asks the hierarchy of devices, which every container needs. */
bool cgroup_exists(const struct cgroup_host *host, const char *path)
{
    return access(path_of(ROOT "%s%s", host->layout == CGROUP_V2 ? "" : "/devices", path).text,
                  F_OK) == 0;
}

uint64_t cgroup_oom_kills(const struct cgroup_host *host, const char *path)
{
    struct buf text;
    uint64_t kills;

    buf_init(&text, CGROUP_FILE_BYTES_MAX);
    kills = number_after(
        read_text(host, "memory", path,
                  host->layout == CGROUP_V2 ? "memory.events" : "memory.oom_control", &text),
        "oom_kill");
    buf_deinit(&text);
    return kills;
}

static void stats_v2(const struct cgroup_host *host, const char *path, struct container_stats *s,
                     struct buf *text)
{
    const char *t = read_text(host, "", path, "cpu.stat", text);

    s->cpu_ns = number_after(t, "usage_usec") * 1000;
    s->throttled_ns = number_after(t, "throttled_usec") * 1000;
    s->memory_bytes = read_number(host, "", path, "memory.current", text);
    s->memory_limit_bytes = read_number(host, "", path, "memory.max", text);
    s->memory_cache_bytes =
        number_after(read_text(host, "", path, "memory.stat", text), "inactive_file");
    s->pids = read_number(host, "", path, "pids.current", text);
    s->pids_limit = read_number(host, "", path, "pids.max", text);
    t = read_text(host, "", path, "io.stat", text);
    for (const char *p = t; (p = strstr(p, "bytes=")) != NULL; p += 6) {
        uint64_t n = leading_uint(p + 6);

        if (p > t && p[-1] == 'r')
            s->block_read_bytes += n;
        else if (p > t && p[-1] == 'w')
            s->block_write_bytes += n;
    }
}

/* "12 0 345 " */
static void add_cpus(const char *text, struct container_stats *s)
{
    uint64_t ns;

    while (take_uint(&text, 0, UINT64_MAX, &ns)) {
        if (s->cpu_count == STATS_CPUS_MAX) {
            s->cpu_count = 0; /* clients take their number from the list */
            return;
        }
        s->each_cpu_ns[s->cpu_count++] = ns;
        text += strspn(text, " ");
    }
}

static void stats_v1(const struct cgroup_host *host, const char *path, struct container_stats *s,
                     struct buf *text)
{
    const char *t;

    s->cpu_ns = read_number(host, "cpuacct", path, "cpuacct.usage", text);
    add_cpus(read_text(host, "cpuacct", path, "cpuacct.usage_percpu", text), s);
    s->throttled_ns =
        number_after(read_text(host, "cpu", path, "cpu.stat", text), "throttled_time");
    s->memory_bytes = read_number(host, "memory", path, "memory.usage_in_bytes", text);
    s->memory_limit_bytes = read_number(host, "memory", path, "memory.limit_in_bytes", text);
    s->memory_cache_bytes =
        number_after(read_text(host, "memory", path, "memory.stat", text), "total_inactive_file");
    s->pids = read_number(host, "pids", path, "pids.current", text);
    s->pids_limit = read_number(host, "pids", path, "pids.max", text);
    t = read_text(host, "blkio", path, "blkio.throttle.io_service_bytes", text);
    for (const char *p = t; (p = strstr(p, " Read ")) != NULL; p += 6)
        s->block_read_bytes += leading_uint(p + 6);
    for (const char *p = t; (p = strstr(p, " Write ")) != NULL; p += 7)
        s->block_write_bytes += leading_uint(p + 7);
}

int cgroup_stats(const struct cgroup_host *host, const char *path, struct container_stats *out)
{
    struct container_stats s = { 0 };
    uint64_t host_bytes = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
    struct path dir =
        host->layout == CGROUP_V2 ? path_of(ROOT "%s", path) : path_of(ROOT "/pids%s", path);
    struct buf text;

    if (access(dir.text, F_OK) < 0)
        return ERR_NOT_FOUND;
    buf_init(&text, CGROUP_FILE_BYTES_MAX);
    if (host->layout == CGROUP_V2)
        stats_v2(host, path, &s, &text);
    else
        stats_v1(host, path, &s, &text);
    buf_deinit(&text);
    if (s.memory_limit_bytes == 0 || s.memory_limit_bytes > host_bytes)
        s.memory_limit_bytes = host_bytes;
    s.oom_kills = cgroup_oom_kills(host, path);
    s.read_at = clock_wall_exact();
    *out = s;
    return 0;
}

/* --- Limits */

int cgroup_lift_quota(const struct cgroup_host *host, const char *path)
{
    if (host->layout == CGROUP_V2)
        return file_write(path_of(ROOT "%s/cpu.max", path).text, slice_of_str("max"), 0644);
    return file_write(path_of(ROOT "/cpu%s/cpu.cfs_quota_us", path).text, slice_of_str("-1"), 0644);
}

int cgroup_lift_pids(const struct cgroup_host *host, const char *path)
{
    struct path file =
        path_of(ROOT "%s%s/pids.max", host->layout == CGROUP_V2 ? "" : "/pids", path);

    return file_write(file.text, slice_of_str("max"), 0644);
}

/* --- Processes */

static void each_member(const char *dir, void (*each)(void *arg, pid_t pid), void *arg)
{
    struct path procs = path_of("%s/cgroup.procs", dir);
    struct buf text;

    buf_init(&text, CGROUP_FILE_BYTES_MAX);
    if (file_read(AT_FDCWD, procs.text, &text) == 0 && buf_append_byte(&text, '\0') == 0) {
        const char *at = (const char *)text.ptr;
        int64_t pid;

        while (take_int(&at, 0, INT32_MAX, &pid))
            if (pid > 1)
                each(arg, (pid_t)pid);
    }
    buf_deinit(&text);
}

struct walk {
    const char *dir;
    void (*each)(void *arg, pid_t pid);
    void *arg;
};

static int walk_below(void *arg, int dir_fd, const char *name)
{
    const struct walk *above = arg;
    struct path sub = path_of("%s/%s", above->dir, name);
    struct walk w = { .dir = sub.text, .each = above->each, .arg = above->arg };
    struct stat st;

    if (fstatat(dir_fd, name, &st, AT_SYMLINK_NOFOLLOW) < 0 || !S_ISDIR(st.st_mode))
        return 0;
    each_member(sub.text, w.each, w.arg);
    return dir_each(sub.text, walk_below, &w);
}

void cgroup_each_process(const struct cgroup_host *host, const char *path,
                         void (*each)(void *arg, pid_t pid), void *arg)
{
    struct path dir =
        host->layout == CGROUP_V2 ? path_of(ROOT "%s", path) : path_of(ROOT "/pids%s", path);
    struct walk w = { .dir = dir.text, .each = each, .arg = arg };

    each_member(dir.text, each, arg);
    IGNORE(dir_each(dir.text, walk_below, &w)); /* groups come and go meanwhile */
}

/* --- Removing */

static void kill_one(UNUSED void *arg, pid_t pid)
{
    (void)kill(pid, SIGKILL); /* gone already is fine */
}

struct path cgroup_freezer(const struct cgroup_host *host, const char *path)
{
    return host->layout == CGROUP_V2 ? path_of(ROOT "%s/cgroup.freeze", path)
                                     : path_of(ROOT "/freezer%s/freezer.state", path);
}

void cgroup_kill_frozen(const struct cgroup_host *host, const char *path)
{
    cgroup_each_process(host, path, kill_one, NULL);
    IGNORE(file_write(cgroup_freezer(host, path).text,
                      slice_of_str(host->layout == CGROUP_V2 ? "0" : "THAWED"),
                      0644)); /* it may be gone */
}

static void kill_members(const char *dir)
{
    each_member(dir, kill_one, NULL);
}

static int remove_below(void *arg, int dir_fd, const char *name)
{
    const char *parent = arg;
    struct path sub = path_of("%s/%s", parent, name);
    struct stat st;

    if (fstatat(dir_fd, name, &st, AT_SYMLINK_NOFOLLOW) < 0 || !S_ISDIR(st.st_mode))
        return 0;
    kill_members(sub.text);
    IGNORE(dir_each(sub.text, remove_below, sub.text)); /* best effort: the next start retries */
    (void)rmdir(sub.text);
    return 0;
}

static void remove_dir(const char *dir)
{
    /* Usually it is empty or gone, and looking into it would list forty files. */
    if (rmdir(dir) == 0 || errno == ENOENT)
        return;
    /* Killed processes leave the group when they are reaped, a moment later. */
    for (int i = 0; i < 100; i++) {
        kill_members(dir);
        IGNORE(dir_each(dir, remove_below, (void *)(uintptr_t)dir));
        if (rmdir(dir) == 0 || errno == ENOENT)
            return;
        (void)nanosleep(&(struct timespec){ .tv_nsec = 5000000 }, NULL);
    }
}

void cgroup_remove(const struct cgroup_host *host, const char *path)
{
    struct path dir = path_of(ROOT "%s", path);

    if (host->layout == CGROUP_V2) {
        remove_dir(dir.text);
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(controllers); i++) {
        dir = path_of(ROOT "/%s%s", controllers[i], path);
        remove_dir(dir.text);
    }
}

void cgroup_remove_empty(const struct cgroup_host *host, const char *path)
{
    struct path dir = path_of(ROOT "%s", path);

    if (host->layout == CGROUP_V2) {
        (void)rmdir(dir.text); /* fails when it is not empty: that is the point */
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(controllers); i++) {
        dir = path_of(ROOT "/%s%s", controllers[i], path);
        (void)rmdir(dir.text);
    }
}
