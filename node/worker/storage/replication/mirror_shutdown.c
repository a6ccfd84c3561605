/* Takes the mirrored copies of a machine out of service when the machine shuts down. No daemon runs at the
 * end, and the managers may be gone too, so the copies settle it between themselves:
 *
 *   1. Each mirror here tells its holder to continue alone.
 *   2. The containers stop, and save their work.
 *   3. All volumes that are held here are flushed and unmounted at once.
 *   4. The processes of the copies exit. A flush that still waits then fails, and is recorded. */
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/log.h"
#include "base/sys/clock.h"
#include "mirror/control.h"
#include "mirror/image.h"
#include "node/worker/storage/replication/mirror.h"
#include "node/worker/storage/staging.h"
#include "runtime/volume/mirrored.h"

#define POLL_MS  20
#define STALL_NS (30 * NS_PER_S) /* without a write to its image, a flush is given up */
#define EXIT_NS  (4 * NS_PER_S)  /* a mirror waits less than this for its holder's answer */

struct last_flush {
    struct last_flush *next;
    struct path dir, volume;
    struct process_child unmounter;
    struct timespec written_at; /* the image's time of modification */
    mono_ns stalls_at;
};

struct shutdown {
    struct path volumes;
    const char *run_dir;
    struct last_flush *flushes; /* that have not ended */
    int err;
};

static struct path mirrors_dir(const char *state_dir)
{
    return path_of("%s/" VOLUMES_DIR "/" MIRRORS_DIR, state_dir);
}

static int tell_of_departure(void *mirrors, UNUSED int dir_fd, const char *id)
{
    /* The copy may have no process. */
    IGNORE(
        mirror_control_tell(path_of("%s/%s", (const char *)mirrors, id).text, MIRROR_DEPART, -1));
    return 0;
}

void mirrors_depart(const char *state_dir)
{
    struct path mirrors = mirrors_dir(state_dir);

    IGNORE(dir_each(mirrors.text, tell_of_departure, mirrors.text)); /* usually absent */
}

/* --- The last flush */

/* Records in a file that the last flush has failed, so that the next daemon tells the managers.
 * The log alone would probably go unread. */
static void give_up(struct shutdown *s, const struct last_flush *f, const char *reason)
{
    s->err = -EIO;
    log_error("volumes", "the last writes to volume %s were not flushed: %s", f->volume.text,
              reason);
    IGNORE(file_replace_in(f->dir.text, MIRROR_NOT_FLUSHED, slice_of_str(""), 0600, FILE_SYNCED));
}

static int begin_flush(void *shutdown, UNUSED int dir_fd, const char *id)
{
    struct shutdown *s = shutdown;
    struct last_flush flush = { s->flushes, path_of("%s/" MIRRORS_DIR "/%s", s->volumes.text, id),
                                .stalls_at = clock_mono() + STALL_NS };
    struct path target;
    struct errmsg why = { "out of memory" };
    struct last_flush *f;

    flush.volume = staging_name(flush.dir.text);
    target = path_of("%s/%s/_data", s->volumes.text, flush.volume.text);
    if (!mirrored_by(target.text, id))
        return 0;
    f = malloc(sizeof(*f));
    if (f == NULL || mirror_run_mounter(&flush.unmounter, "shut-down", flush.dir.text, target.text,
                                        s->run_dir, &why) < 0) {
        give_up(s, &flush, why.text);
        free(f);
        return 0;
    }
    *f = flush;
    s->flushes = f;
    return 0;
}

/* Over a slow link a flush takes minutes. It makes progress as long as the image is being written. */
static bool has_stalled(struct last_flush *f)
{
    struct stat st;

    if (stat(path_of("%s/image", f->dir.text).text, &st) == 0 &&
        (st.st_mtim.tv_sec != f->written_at.tv_sec ||
         st.st_mtim.tv_nsec != f->written_at.tv_nsec)) {
        f->written_at = st.st_mtim;
        f->stalls_at = clock_mono() + STALL_NS;
    }
    return clock_mono() >= f->stalls_at;
}

static bool has_ended(struct shutdown *s, struct last_flush *f, mono_ns deadline)
{
    struct errmsg why = { "" };
    int rc = process_child_poll(&f->unmounter, &why);

    if (rc < 0)
        give_up(s, f, why.text);
    else if (rc > 0 && has_stalled(f))
        give_up(s, f, "its mirror or its disk has not answered for 30 s");
    else if (rc > 0 && clock_mono() >= deadline)
        give_up(s, f, "the shutdown has no time left, because the link to its mirror is too slow");
    else if (rc > 0)
        return false;
    process_child_forget(&f->unmounter);
    return true;
}

static void await_flushes(struct shutdown *s, mono_ns deadline)
{
    for (; s->flushes != NULL; uv_sleep(POLL_MS))
        for (struct last_flush **link = &s->flushes, *f; (f = *link) != NULL;) {
            if (has_ended(s, f, deadline)) {
                *link = f->next;
                free(f);
            } else {
                link = &f->next;
            }
        }
}

/* --- The processes */

struct exits {
    struct path mirrors;
    size_t running;
};

static int tell_to_exit(void *exits, UNUSED int dir_fd, const char *id)
{
    struct exits *e = exits;

    e->running +=
        mirror_control_tell(path_of("%s/%s", e->mirrors.text, id).text, MIRROR_EXIT, -1) == 0;
    return 0;
}

/* The network must stay up until each mirror has told its holder. */
static void end_processes(const char *state_dir)
{
    const mono_ns deadline = clock_mono() + EXIT_NS;

    for (struct exits e = { mirrors_dir(state_dir), 0 }; clock_mono() < deadline; e.running = 0) {
        if (dir_each(e.mirrors.text, tell_to_exit, &e) < 0 || e.running == 0)
            return;
        uv_sleep(POLL_MS);
    }
}

int mirrors_shut_down(const char *state_dir, const char *run_dir, mono_ns deadline)
{
    struct shutdown s = { path_of("%s/" VOLUMES_DIR, state_dir), run_dir, NULL, 0 };

    /* The daemon may have started a process since the shutdown began. */
    mirrors_depart(state_dir);
    IGNORE(dir_each(mirrors_dir(state_dir).text, begin_flush, &s)); /* usually absent */
    await_flushes(&s, deadline);
    end_processes(state_dir);
    return s.err;
}
