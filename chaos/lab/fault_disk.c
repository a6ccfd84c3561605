/* chaos/lab/fault_disk.c - Disks that are full, paused, read-only, old or damaged, and the check of their images. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <linux/fs.h>

#include "base/err.h"
#include "base/prng.h"
#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "base/sys/process.h"
#include "chaos/lab/guard.h"

static struct path node_path(const struct guard *g, const char *name)
{
    struct path p;

    (void)lab_path(&g->config->dir, g->order->node, name, p.text, sizeof(p.text));
    return p;
}

/* --- disk-full: a file without a name takes all space, and goes with this process */

enum { BLOCK = 4096, LOOK_MS = 20 };

static int filler = -1; /* one per process */

static int fill(struct guard *g)
{
    int top = lab_disk_open(&g->machine->disk), rc;
    off_t at = 0;

    if (top < 0)
        return top;
    filler = openat(top, ".", O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
    rc = filler < 0 ? err_errno() : 0;
    (void)close(top); /* read only */
    for (off_t part = (off_t)GIB; rc == 0 && part >= BLOCK;)
        if (fallocate(filler, 0, at, part) == 0)
            at += part;
        else if (errno == ENOSPC)
            part /= 2;
        else
            rc = err_errno();
    return rc == -ENOSPC ? 0 : rc;
}

static int full_begin(struct guard *g)
{
    int rc = fill(g);

    return rc < 0 ? errmsg_system(&g->why, rc, "cannot fill the node's disk") : 0;
}

static int full_end(UNUSED struct guard *g)
{
    fd_close(filler); /* has no contents */
    filler = -1;
    return 0;
}

/* A disk that has lost its power comes back only when the file is closed. */
static void full_hold(struct guard *g)
{
    while (guard_wait(g, LOOK_MS * NS_PER_MS))
        if (g->machine->disk.is_down)
            IGNORE(full_end(g));
        else if (filler < 0)
            IGNORE(fill(g)); /* fails if the power is lost again */
}

const struct fault_work work_disk_full = { .begin = full_begin,
                                           .hold = full_hold,
                                           .end = full_end };

/* --- disk-pause: the kernel holds every writer, also those in containers */

static int frozen = -1; /* the disk's top folder; one per process */

static int pause_begin(struct guard *g)
{
    frozen = lab_disk_open(&g->machine->disk);
    if (frozen < 0 || ioctl(frozen, FIFREEZE, 0) < 0)
        return errmsg_system(&g->why, frozen < 0 ? frozen : err_errno(),
                             "cannot freeze the node's disk");
    return 0;
}

static int pause_end(struct guard *g)
{
    const int top = frozen >= 0 ? frozen : lab_disk_open(&g->machine->disk);

    if (top >= 0)
        (void)ioctl(top, FITHAW, 0); /* fails if the disk is not frozen */
    fd_close(top);
    frozen = -1;
    return 0;
}

/* A process that waits for a frozen disk cannot be killed, so a loss of power ends the pause. */
static void pause_hold(struct guard *g)
{
    while (guard_wait(g, LOOK_MS * NS_PER_MS))
        if (g->machine->disk.is_down && frozen >= 0)
            IGNORE(pause_end(g));
}

const struct fault_work work_disk_pause = { .begin = pause_begin,
                                            .hold = pause_hold,
                                            .end = pause_end };

/* --- old-disk: a copy at the beginning, which replaces the disk at the end */

static int run_program(struct guard *g, const char *const *argv)
{
    const struct process_fds fds[] = { { STDOUT_FILENO, STDOUT_FILENO },
                                       { STDERR_FILENO, STDERR_FILENO } };
    pid_t pid;
    int status = 0, rc = process_spawn(argv, NULL, process_inherit, fds, ARRAY_LEN(fds), &pid);

    if (rc < 0)
        return errmsg_system(&g->why, rc, "cannot start %s", argv[0]);
    if (waitpid(pid, &status, 0) < 0 || status != 0)
        return errmsg_set(&g->why, -EIO, "%s failed with status %d", argv[0], status);
    return 0;
}

static int copy(struct guard *g, const char *from, const char *to)
{
    struct path source = node_path(g, from), target = node_path(g, to);

    return run_program(g, (const char *[]){ "/bin/cp", "-a", source.text, target.text, NULL });
}

static int empty(struct guard *g, const char *name)
{
    struct path dir = node_path(g, name);
    const char *argv[] = { "/usr/bin/find", dir.text, "-mindepth", "1", "-delete", NULL };

    return run_program(g, argv);
}

/* A later power failure must not take a change back. */
static int flush_disk(struct guard *g)
{
    return run_program(g, (const char *[]){ "/bin/sync", "-f", g->machine->disk.folder, NULL });
}

/* Without power nothing is open. */
static int power_off(struct guard *g)
{
    mono_ns until = mono_after(clock_mono(), 20 * NS_PER_S);

    g->machine->stopping = true;
    g->machine->power_from = MONO_NEVER;
    if (g->machine->process_one > 0)
        (void)kill(g->machine->process_one, SIGKILL);
    while (g->machine->process_one != 0 || g->machine->daemon != 0 || g->machine->disk.is_down) {
        if (clock_mono() > until)
            return errmsg_set(&g->why, ERR_TIMEOUT, "the node's processes do not exit");
        (void)usleep(5000);
    }
    return 0;
}

static int old_begin(struct guard *g)
{
    return copy(g, "state", "old");
}

static int put_back(struct guard *g)
{
    int rc = power_off(g);

    if (rc == 0)
        rc = empty(g, "state");
    if (rc == 0)
        rc = copy(g, "old/.", "state");
    if (rc == 0)
        rc = flush_disk(g);
    return rc < 0 ? rc : empty(g, "old");
}

static int old_end(struct guard *g)
{
    struct path old = node_path(g, "old");
    int rc = access(old.text, F_OK) == 0 ? put_back(g) : 0;

    (void)rmdir(old.text);
    g->machine->power_from = 0;
    return rc;
}

const struct fault_work work_old_disk = { .begin = old_begin, .end = old_end };

/* --- remove, replace: the machine starts again with an empty disk; members.c does the rest */

static int wipe_begin(struct guard *g)
{
    int rc = power_off(g);

    if (rc == 0)
        rc = empty(g, "state");
    return rc < 0 ? rc : flush_disk(g);
}

static int wipe_end(struct guard *g)
{
    g->machine->power_from = 0;
    return 0;
}

const struct fault_work work_wipe = { .begin = wipe_begin, .end = wipe_end };

/* --- disk-read-only: only a new mount ends it, so the node reboots */

static int read_only_begin(struct guard *g)
{
    int rc = lab_disk_make_read_only(&g->machine->disk);

    return rc < 0 ? errmsg_system(&g->why, rc, "cannot make the node's disk read-only") : 0;
}

static int read_only_end(struct guard *g)
{
    pid_t pid = g->machine->process_one;
    int rc;

    if (pid <= 0) /* another fault has taken its power */
        return 0;
    g->machine->stopping = true;
    rc = lab_disk_cut_power(&g->machine->disk);
    (void)kill(pid, SIGKILL);
    return rc < 0 ? errmsg_system(&g->why, rc, "cannot stop the node's disk") : 0;
}

const struct fault_work work_read_only = { .begin = read_only_begin, .end = read_only_end };

/* --- damage: one bit of something that was written */

static int flip_bit(const char *path, struct prng *p)
{
    int fd = open(path, O_RDWR | O_CLOEXEC);
    struct stat st;
    uint8_t byte = 0;
    int rc = -ENOENT;

    if (fd < 0 || fstat(fd, &st) < 0)
        st.st_size = 0;
    for (int i = 0; i < 100000 && st.st_size > 0 && rc < 0; i++) {
        off_t at = (off_t)prng_below(p, (uint64_t)st.st_size);

        if (pread(fd, &byte, 1, at) != 1 || byte == 0) /* zeros were not written yet */
            continue;
        byte ^= (uint8_t)(1U << prng_below(p, 8));
        rc = pwrite(fd, &byte, 1, at) == 1 && fsync(fd) == 0 ? 0 : -EIO;
    }
    if (fd >= 0 && close(fd) < 0)
        rc = -EIO;
    return rc;
}

static int damage_begin(struct guard *g)
{
    struct path folder = node_path(g, "state/raft");
    const struct dirent *e = NULL;
    struct prng p;
    DIR *d;
    int rc = power_off(g);

    prng_init(&p, g->order->id);
    d = opendir(folder.text);
    while (rc == 0 && d != NULL && (e = readdir(d)) != NULL) { /* NOLINT(concurrency-mt-unsafe) */
        struct path file = path_of("%s/%s", folder.text, e->d_name);

        if (strstr(e->d_name, ".wal") != NULL && flip_bit(file.text, &p) == 0)
            break;
    }
    if (rc == 0 && (d == NULL || e == NULL))
        rc = errmsg_set(&g->why, -ENOENT, "the node has no log that could be damaged");
    if (d != NULL)
        (void)closedir(d); /* read only */
    return rc;
}

static int power_on(struct guard *g)
{
    g->machine->power_from = 0;
    return 0;
}

const struct fault_work work_damage = { .begin = damage_begin, .end = power_on };

/* --- rot: while the node runs */

enum { ROT_BITS = 16 }; /* of each image */

static int find_images(struct guard *g, glob_t *out)
{
    const struct path pattern = node_path(g, LAB_VOLUMES "/.mirrors/*/image");

    return glob(pattern.text, 0, NULL, out) == 0 /* NOLINT(concurrency-mt-unsafe) */
               ? 0
               : errmsg_set(&g->why, -ENOENT, "the node has no copy of a mirrored volume");
}

static int rot_begin(struct guard *g)
{
    glob_t images = { 0 };
    int rc = find_images(g, &images);
    struct prng p;

    prng_init(&p, g->order->id);
    for (size_t i = 0; i < images.gl_pathc * ROT_BITS && rc == 0; i++)
        if ((rc = flip_bit(images.gl_pathv[i / ROT_BITS], &p)) < 0)
            errmsg_system(&g->why, rc, "cannot change %s", images.gl_pathv[i / ROT_BITS]);
    globfree(&images);
    return rc;
}

const struct fault_work work_rot = { .begin = rot_begin };

/* --- fsck: of a copy of each image, because replaying the journal writes to it */

enum { TOOL_MS = 600000 };

static int run_tool(struct guard *g, const char *const *argv)
{
    struct buf output;
    int status = 0, rc;

    buf_init(&output, 64 * KIB);
    rc = process_run(argv, NULL, -1, TOOL_MS, &output, &status);
    if (rc < 0) {
        errmsg_system(&g->why, rc, "cannot run %s", argv[0]);
    } else if (status != 0) {
        IGNORE(write(STDERR_FILENO, output.ptr, output.len)); /* too long for a report */
        rc = errmsg_set(&g->why, -EIO, "`%s %s` of an image exited with status %d", argv[0],
                        argv[1], WEXITSTATUS(status));
    }
    buf_deinit(&output);
    return rc;
}

static int fsck_image(struct guard *g, const char *image)
{
    const struct path own = node_path(g, "image");
    int rc = run_tool(g, (const char *[]){ "cp", "--sparse=always", image, own.text, NULL });

    if (rc == 0)
        rc = run_tool(g, (const char *[]){ "e2fsck", "-pEjournal_only", own.text, NULL });
    if (rc == 0)
        rc = run_tool(g, (const char *[]){ "e2fsck", "-fn", own.text, NULL });
    (void)unlink(own.text);
    return rc;
}

static int fsck_begin(struct guard *g)
{
    glob_t images = { 0 };
    int rc = power_off(g);

    if (rc == 0)
        rc = find_images(g, &images);
    for (size_t i = 0; i < images.gl_pathc && rc == 0; i++)
        rc = fsck_image(g, images.gl_pathv[i]);
    globfree(&images);
    return rc;
}

const struct fault_work work_fsck = { .begin = fsck_begin, .end = power_on };
