/* A round belongs to its thread and to the probe, and the last of the two frees it. */
#include "node/worker/space/disk_probe.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/sys/file.h"

#define PERIOD_TICKS 3
#define HANG_TICKS   10

struct probe_round {
    atomic_int owners;
    struct path state_dir;
    struct errmsg failure;
};

static void release(struct probe_round *r)
{
    if (atomic_fetch_sub(&r->owners, 1) == 1)
        free(r);
}

static int write_and_flush(const char *dir)
{
    int fd =
        open(path_of("%s/.probe", dir).text, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    int rc = fd < 0 || pwrite(fd, "\n", 1, 0) < 0 || fdatasync(fd) < 0 ? -errno : 0;

    if (fd >= 0)
        (void)close(fd); /* it is flushed */
    return rc == -EIO || rc == -EROFS || rc == -EUCLEAN || rc == -ESTALE || rc == -ENOTCONN ? rc
                                                                                            : 0;
}

static void *run_round(void *round)
{
    /* Where people mount disks. */
    static const char *const parts[] = { "", "/runtime", "/runtime/volumes" };
    struct probe_round *r = round;
    dev_t last = 0;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < ARRAY_LEN(parts); i++) {
        const struct path dir = path_of("%s%s", r->state_dir.text, parts[i]);
        struct stat st = { 0 };

        if (stat(dir.text, &st) < 0 || st.st_dev != last)
            rc = write_and_flush(dir.text);
        if (rc < 0)
            (void)errmsg_system(&r->failure, rc, "cannot write in %s", dir.text);
        last = st.st_dev;
    }
    release(r);
    return NULL;
}

/* NULL: the next tick tries again. */
static struct probe_round *begin_round(const char *state_dir)
{
    struct probe_round *r = calloc(1, sizeof(*r));
    pthread_t thread;

    if (r == NULL)
        return NULL;
    atomic_init(&r->owners, 2);
    r->state_dir = path_of("%s", state_dir);
    if (pthread_create(&thread, NULL, run_round, r) != 0) {
        free(r);
        return NULL;
    }
    (void)pthread_detach(thread); /* cannot fail */
    return r;
}

void disk_probe_tick(struct disk_probe *p, const char *state_dir)
{
    p->ticks++;
    if (p->round != NULL && atomic_load(&p->round->owners) == 1) {
        p->failure = p->round->failure;
        disk_probe_deinit(p);
    }
    if (p->round != NULL && p->ticks == HANG_TICKS)
        (void)errmsg_set(&p->failure, -ETIMEDOUT, "a write in %s has not returned for 20 s",
                         state_dir);
    if (p->round == NULL && p->ticks >= PERIOD_TICKS) {
        p->round = begin_round(state_dir);
        p->ticks = 0;
    }
}

void disk_probe_deinit(struct disk_probe *p)
{
    if (p->round != NULL)
        release(p->round);
    p->round = NULL;
}
