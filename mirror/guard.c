/* Enforces the leases of a node's tasks. Each round reads them anew, and a mark records that the guard has
 * frozen a container, so another guard can continue anywhere.
 *
 * A holder that is cut off says so with an advisory lock on its file `state`. That needs no I/O, and ends with
 * the process. */
#include "mirror/guard.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "base/sys/process.h"

#define FILE_LEN_MAX (64 * MIB)
#define IDLE_NS      NS_PER_S /* shorter than any new lease */
#define ALERT_NS     (50 * NS_PER_MS)

int guard_read_leases(int dir_fd, struct leases *out)
{
    struct buf bytes;
    int rc;

    *out = (struct leases){};
    buf_init(&bytes, FILE_LEN_MAX);
    rc = file_read(dir_fd, LEASES_FILE, &bytes);
    if (rc == 0)
        rc = fields_decode(&leases_type, buf_slice(&bytes), out, &(struct errmsg){});
    buf_deinit(&bytes);
    return rc;
}

/* --- Mirrors */

void guard_tell_cut_off(int state_fd, bool is_cut_off)
{
    (void)fcntl(state_fd, F_OFD_SETLK, &(struct flock){ .l_type = is_cut_off ? F_RDLCK : F_UNLCK });
}

static bool is_any_cut_off(const struct str_list *copies)
{
    bool is_locked = false;

    for (size_t i = 0; i < copies->count && !is_locked; i++) {
        const int file = open(path_of("%s/state", copies->items[i]).text, O_RDONLY | O_CLOEXEC);
        struct flock range = { .l_type = F_WRLCK };

        is_locked = file >= 0 && fcntl(file, F_OFD_GETLK, &range) == 0 && range.l_type != F_UNLCK;
        fd_close(file);
    }
    return is_locked;
}

/* --- Containers */

static const char *freezer_value(const struct fence *f, bool is_frozen)
{
    if (strstr(f->freezer, "/freezer.state") != NULL)
        return is_frozen ? "FROZEN" : "THAWED";
    return is_frozen ? "1" : "0";
}

/* Returns whether it has frozen the container just now. One that a user has paused gets no mark, so it stays paused. */
static bool set_frozen(const struct fence *f, bool must_freeze)
{
    const char *wanted = freezer_value(f, must_freeze);
    struct stat mark;
    const bool is_marked = stat(f->mark, &mark) == 0;
    char state[16];

    if (!must_freeze) {
        if (is_marked && file_write(f->freezer, slice_of_str(wanted), 0600) == 0)
            (void)unlink(f->mark);
        return false;
    }
    if ((is_marked && mark.st_size > 0) || file_read_text(f->freezer, state, sizeof(state)) < 0 ||
        strncmp(state, wanted, strlen(wanted)) == 0)
        return false;
    /* Without room for the mark, it is frozen all the same. */
    fd_close(open(f->mark, O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
    return file_write(f->freezer, slice_of_str(wanted), 0600) == 0;
}

/* --- Rounds */

/* Returns when the lease needs the next round, or MONO_NEVER if it has ended and has no container that runs. */
static mono_ns enforce(const struct held_lease *l, mono_ns now, bool *needs_sync)
{
    const bool has_ended = lease_has_ended(l, now);
    const bool must_freeze = has_ended && lease_freezes(l, is_any_cut_off(&l->copies), now);
    bool runs = false;

    for (size_t i = 0; i < l->fences.count; i++) {
        if (set_frozen(&l->fences.items[i], must_freeze) && l->share_until != 0)
            *needs_sync = true;
        runs = runs || access(l->fences.items[i].freezer, F_OK) == 0;
    }
    if (has_ended)
        return runs ? now + ALERT_NS : MONO_NEVER;
    return MIN(l->share_until == 0 ? MONO_NEVER : l->share_until,
               l->mirror_until == 0 ? MONO_NEVER : l->mirror_until);
}

/* Returns when the next round is due, or MONO_NEVER. */
static mono_ns run_round(struct process_child *syncer)
{
    const mono_ns now = clock_mono();
    mono_ns next = MONO_NEVER;
    bool needs_sync = false;
    struct errmsg ignored;
    struct leases leases;
    const int rc = guard_read_leases(GUARD_DIR_FD, &leases);

    if (rc < 0)
        return rc == -ENOENT ? MONO_NEVER : now + ALERT_NS;
    for (size_t i = 0; i < leases.all.count; i++) {
        const mono_ns due = enforce(&leases.all.items[i], now, &needs_sync);

        next = MIN(next, due);
    }
    fields_deinit(&leases_type, &leases);
    /* What a frozen task has left in the page cache must reach the share before its successor starts. A share
     * that hangs must not hold up the guard. */
    if (process_child_poll(syncer, &ignored) <= 0 && needs_sync)
        IGNORE(process_child_start(syncer, (const char *[]){ "sync", NULL }, NULL, 0, &ignored));
    return next == MONO_NEVER ? next : MIN(next, now + IDLE_NS);
}

void guard_leases(void)
{
    struct process_child syncer = {};

    for (;;) {
        mono_ns next = run_round(&syncer), now;

        /* The daemon may have added a lease since, and found the lock taken. */
        if (next == MONO_NEVER &&
            (flock(GUARD_DIR_FD, LOCK_UN) < 0 || (next = run_round(&syncer)) == MONO_NEVER ||
             flock(GUARD_DIR_FD, LOCK_EX | LOCK_NB) < 0))
            return;
        now = clock_mono();
        (void)poll(NULL, 0, (int)((MAX(next, now) - now + NS_PER_MS - 1) / NS_PER_MS));
    }
}
