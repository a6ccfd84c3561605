/* chaos/lab/fault_preload.c - Clocks and disks that misbehave: numbers that the library in the
 * daemon reads (preload/preload.h). The library is part of this program, and written to a file. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "chaos/lab/guard.h"
#include "chaos/lab/preload/preload.h"

static const unsigned char preload[] = {
#embed PRELOAD_FILE
};

int preload_install(const struct lab_dir *dir, size_t nodes, char *out, size_t len)
{
    struct preload_control control = { 0 };
    char path[LAB_PATH_MAX + 32];
    struct stat st;
    int rc;

    (void)snprintf(out, len, "%s/preload.so", dir->path);
    rc = file_write(out, slice_of(preload, sizeof(preload)), 0755);
    for (size_t i = 0; i < nodes && rc == 0; i++) {
        if (stat(lab_path(dir, i, "state", path, sizeof(path)), &st) < 0)
            return err_errno();
        control.device = st.st_dev;
        rc = file_write(lab_path(dir, i, "control", path, sizeof(path)),
                        slice_of(&control, sizeof(control)), 0600);
    }
    return rc;
}

static struct preload_control *open_control(struct guard *g)
{
    char path[LAB_PATH_MAX + 32];
    int fd = open(lab_path(&g->config->dir, g->order->node, "control", path, sizeof(path)),
                  O_RDWR | O_CLOEXEC);
    void *mapped = fd < 0 ? MAP_FAILED
                          : mmap(NULL, sizeof(struct preload_control), PROT_READ | PROT_WRITE,
                                 MAP_SHARED, fd, 0);

    fd_close(fd); /* stays mapped */
    return mapped == MAP_FAILED ? NULL : mapped;
}

static int begin(struct guard *g)
{
    struct preload_control *c = open_control(g);
    const int64_t *options = g->order->options;
    struct timespec now;

    if (c == NULL)
        return errmsg_system(&g->why, err_errno(), "cannot reach the node's clock and disk");
    (void)clock_gettime(CLOCK_REALTIME, &now); /* always there */
    if (g->order->kind == FAULT_CLOCK) {
        c->speed_from = (int64_t)now.tv_sec * (int64_t)NS_PER_S + now.tv_nsec;
        c->speed = options[OPTION_SPEED] == 0 ? 0 : options[OPTION_SPEED] - 1000000;
        c->offset_ns = options[OPTION_OFFSET];
    } else if (g->order->kind == FAULT_DISK_SLOW) {
        c->flush_ns =
            options[OPTION_FLUSH] == 0 ? (int64_t)(100 * NS_PER_MS) : options[OPTION_FLUSH];
    } else if (g->order->kind == FAULT_BAD_SECTORS) {
        c->bad_sectors = g->order->id + 1;
    } else if (g->order->kind == FAULT_DISK_HANG) {
        c->hangs = 1; /* a frozen file system would outlive a lab whose processes are all killed */
    } else {
        c->write_error = EIO;
    }
    return 0;
}

static int end(struct guard *g)
{
    struct preload_control *c = open_control(g);

    if (c == NULL)
        return errmsg_system(&g->why, err_errno(), "cannot reach the node's clock and disk");
    if (g->order->kind == FAULT_CLOCK)
        c->speed = c->offset_ns = 0;
    else if (g->order->kind == FAULT_DISK_SLOW)
        c->flush_ns = 0;
    else if (g->order->kind == FAULT_BAD_SECTORS)
        c->bad_sectors = 0;
    else if (g->order->kind == FAULT_DISK_HANG)
        c->hangs = 0;
    else
        c->write_error = 0;
    return 0;
}

const struct fault_work work_preload = { .begin = begin, .end = end };
