/* Flushes a mounted volume in rounds, so that writes without fsync also reach the mirror soon.
 * protocol/rounds.h decides when. The mount itself records its write delay (ext4.h), so this process
 * looks again whenever the table of mounts changes.
 *
 * The process publishes its progress as an advisory lock on the image. The lock covers one byte
 * for each millisecond of the monotonic clock up to which everything is flushed. This lock also
 * keeps a second process out, can be read by any daemon without I/O, and disappears with its
 * owner. A lock on the directory covers one byte for each second of the delay that it keeps.
 *
 * A second thread notices a round that does not end, because a freeze may be the cause (freeze_watch.h).
 * A third one watches for the journals of SQLite (journals.h). */
#include "mirror/write_back.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <sys/file.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "mirror/ext4.h"
#include "mirror/freeze_watch.h"
#include "mirror/gauges.h"
#include "mirror/journals.h"

/* The write-back process tells the daemon the time of its last flush by locking a byte range of
 * this file. The length of the range encodes the time. The file is the volume's disk image, because
 * creating a separate file would fail on a full disk. */
#define LOCK_FILE "image"
#define STALL_S   1 /* after a stall this long, check for a frozen file system */
/* The volume's limit on dirty data drifts: the kernel stores it as a fraction of the machine's
 * limit, which depends on the free memory. So the volume's limit is set again after a flush. While
 * the volume is idle, that is done at most once per LIMIT_LASTS_NS. */
#define LIMIT_LASTS_NS (10 * NS_PER_S)
/* If the kernel cannot limit the volume's dirty data, this process has to check the amount itself.
 *   - With fanotify, it waits for a write, pauses for CHECK_MS, and then checks.
 *   - Without fanotify, it checks at intervals of BLIND_CHECK_NS. */
#define CHECK_MS       10
#define BLIND_CHECK_NS (100 * NS_PER_MS)

/* The state of the write-back process. The other threads use only the first
 * four members, which never change. */
struct write_back {
    const char *target;
    int image;
    int alarm; /* a timerfd that expires only if the main thread is stuck */
    int journals;
    int dir, mounts;
    struct gauges gauges;
    struct rounds rounds;
    uint32_t delay_s, announced_delay_s;
    bool is_limited; /* the kernel limits the volume's dirty data */
    bool is_throttled;
    mono_ns limited_at;
    /* The total bytes written to the volume's block device, as of the end of the last flush. */
    uint64_t written;
    /* The block device's I/O statistics, as has_stalled() last read them. */
    struct device_counts seen;
    mono_ns seen_at;
};

/* --- What the process publishes */

static int announce(int file, mono_ns flushed_until)
{
    struct flock range = { .l_type = F_WRLCK, .l_len = (off_t)(flushed_until / NS_PER_MS) + 1 };

    return fcntl(file, F_OFD_SETLK, &range) < 0 ? -errno : 0;
}

static void announce_delay(struct write_back *w)
{
    struct flock own = { .l_type = F_RDLCK, .l_len = w->delay_s };
    struct flock rest = { .l_type = F_UNLCK, .l_start = w->delay_s };

    if (w->delay_s != w->announced_delay_s && fcntl(w->dir, F_OFD_SETLK, &own) == 0 &&
        fcntl(w->dir, F_OFD_SETLK, &rest) == 0)
        w->announced_delay_s = w->delay_s;
}

/* Returns the length of the advisory lock on the file, or 0 if it has none. */
static uint64_t locked_len(const char *path)
{
    const int file = open(path, O_RDONLY | O_CLOEXEC);
    struct flock range = { .l_type = F_WRLCK };
    const bool is_locked =
        file >= 0 && fcntl(file, F_OFD_GETLK, &range) == 0 && range.l_type != F_UNLCK;

    fd_close(file);
    return is_locked ? (uint64_t)range.l_len : 0;
}

mono_ns write_back_progress(const char *dir)
{
    const uint64_t len = locked_len(path_of("%s/" LOCK_FILE, dir).text);

    return len == 0 ? MONO_NEVER : (len - 1) * NS_PER_MS;
}

uint32_t write_back_delay(const char *dir)
{
    const uint32_t len = (uint32_t)locked_len(dir);

    return MAX(len, 1);
}

/* --- Rounds */

static void limit_dirty_data(struct write_back *w)
{
    w->limited_at = clock_mono();
    w->is_limited = ext4_limit_dirty_data(w->target);
    if (!w->is_limited)
        gauges_watch_writes(&w->gauges, w->target);
}

/* Reads the mount's current settings into `w`, including whether writes are throttled. Writes are
 * normally throttled only during a flush, but an earlier write-back process may have been killed in
 * the middle of one. The next flush then turns throttling off. */
static void follow_mount(struct write_back *w)
{
    const struct ext4_state fs = ext4_examine(w->target);

    w->delay_s = fs.write_delay_s;
    w->is_throttled = fs.is_throttled;
    journals_watch(w->journals, w->target);
    gauges_follow(&w->gauges, w->target);
    limit_dirty_data(w);
}

/* Flushes the volume once. If `throttles` is set, programs that write to the volume are slowed down
 * during the flush. Holds a lock on the copy's directory, so that the volume is not mounted or
 * unmounted meanwhile. Returns false if nothing is mounted. */
static bool run_round(struct write_back *w, bool throttles)
{
    struct round round = { .has_throttled = throttles };
    uint64_t written;

    if (flock(w->dir, LOCK_SH) < 0 || !dir_is_mount_point(w->target))
        return false;
    /* Throttling remounts the volume. Do it before the flush, because a remount would have to wait
     * for a running flush to finish. */
    if (throttles) {
        ext4_throttle(w->target);
        w->is_throttled = true;
    }
    round.began = clock_mono();
    /* This causes no I/O if nothing was written. No descriptor stays open, which would outlast an unmount. */
    if (file_system_sync(w->target) == 0)
        /* If announce() fails, the daemon merely overestimates the age of unflushed writes. */
        IGNORE(announce(w->image, round.began));
    announce_delay(w);
    written = gauges_of_device(&w->gauges).written;
    round.written = written - MIN(w->written, written);
    w->written = written;
    if (!w->is_limited)
        round.dirty_of_host = gauges_dirty_data(&w->gauges).of_host;
    if (w->is_throttled)
        w->is_throttled = !ext4_end_throttle(w->target);
    (void)flock(w->dir, LOCK_UN);
    round.ended = clock_mono();
    rounds_end(&w->rounds, round);
    if (round.written > 0 || round.ended >= w->limited_at + LIMIT_LASTS_NS)
        limit_dirty_data(w);
    return true;
}

/* --- Between rounds */

/* Returns whether the volume's block device has pending requests but makes no progress. The cause
 * may be a deadlock between frozen file systems (see freeze_watch.h).
 *
 * A second thread looks for that deadlock, but only while the main thread hangs. So the caller
 * reacts to a stall by starting a flush, which makes the main thread hang. That is unnecessary if
 * the volume is flushed every second anyway, so the result is always false if `delay_s` is 1. */
static bool has_stalled(struct write_back *w, mono_ns now)
{
    const struct device_counts before = w->seen;

    if (w->delay_s == 1 || now < w->seen_at + STALL_S * NS_PER_S)
        return false;
    w->seen = gauges_of_device(&w->gauges);
    w->seen_at = now;
    return before.has_requests && w->seen.has_requests && before.written == w->seen.written;
}

/* Waits for a write or a change of the mount table, until `due` at most. Returns false if the
 * volume is no longer mounted. */
static bool await_event(struct write_back *w, mono_ns due)
{
    struct pollfd polls[] = { { w->mounts, POLLPRI, 0 }, { w->gauges.writes, POLLIN, 0 } };
    const bool is_blind = !w->is_limited && w->gauges.writes < 0;
    const mono_ns now = clock_mono(), longest = is_blind ? BLIND_CHECK_NS : STALL_S * NS_PER_S;
    const mono_ns pause = MIN(due - MIN(now, due), longest);
    const struct itimerspec alarm = {
        .it_value = { (time_t)(pause / NS_PER_S) + STALL_S, (long)(pause % NS_PER_S) },
        .it_interval = { .tv_sec = STALL_S },
    };

    (void)timerfd_settime(w->alarm, 0, &alarm, NULL);
    if (poll(polls, ARRAY_LEN(polls), (int)((pause + NS_PER_MS - 1) / NS_PER_MS)) <= 0)
        return true;
    if (polls[1].revents != 0) {
        (void)poll(NULL, 0, CHECK_MS);
        gauges_clear_writes(&w->gauges);
    }
    if (polls[0].revents == 0)
        return true;
    if (!dir_is_mount_point(w->target))
        return false;
    follow_mount(w);
    return true;
}

static void run_rounds(struct write_back *w)
{
    bool is_mounted = dir_is_mount_point(w->target);

    if (is_mounted)
        follow_mount(w);
    while (is_mounted && await_event(w, rounds_due(&w->rounds, w->delay_s))) {
        const mono_ns now = clock_mono();
        const bool throttles =
            !w->is_limited && rounds_must_throttle(&w->rounds, gauges_dirty_data(&w->gauges), now);

        if (throttles || now >= rounds_due(&w->rounds, w->delay_s) ||
            w->delay_s != w->announced_delay_s || has_stalled(w, now))
            is_mounted = run_round(w, throttles);
    }
}

static void *watch_rounds(void *write_back)
{
    const struct write_back *w = write_back;
    uint64_t expirations;

    while (read(w->alarm, &expirations, sizeof(expirations)) >= 0 || errno == EINTR)
        freeze_watch_release(w->image, w->target);
    return NULL;
}

static void *watch_journals(void *write_back)
{
    const struct write_back *w = write_back;

    journals_run(w->journals, w->target);
    return NULL;
}

int write_back_run(const char *dir, const char *target, struct errmsg *why)
{
    /* `w` is static, because the watcher thread may still use it after this function returns. */
    static struct write_back w = { .gauges = GAUGES_NONE };
    const struct itimerspec alarm = { { .tv_sec = STALL_S }, { .tv_sec = STALL_S } };
    pthread_t watcher;
    int rc;

    w.target = target;
    w.dir = open(dir, O_RDONLY | O_CLOEXEC);
    w.image = w.dir < 0 ? -1 : openat(w.dir, LOCK_FILE, O_WRONLY | O_CLOEXEC);
    rc = w.image < 0 ? -errno : announce(w.image, 0);
    if (rc == -EAGAIN)
        return 0;
    if (rc < 0)
        return errmsg_system(why, rc, "%s/" LOCK_FILE, dir);
    w.mounts = open("/proc/self/mountinfo", O_RDONLY | O_CLOEXEC);
    w.alarm = w.mounts < 0 ? -1 : timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
    if (w.alarm < 0 || timerfd_settime(w.alarm, 0, &alarm, NULL) < 0)
        return errmsg_system(why, -errno, "cannot monitor the volume mounted at %s", target);
    w.journals = journals_open(); /* without it, the volume was mounted with `dirsync` */
    rc = -pthread_create(&watcher, NULL, watch_rounds, &w);
    if (rc == 0 && w.journals >= 0)
        rc = -pthread_create(&watcher, NULL, watch_journals, &w);
    if (rc < 0)
        return errmsg_system(why, rc, "cannot start a thread");
    run_rounds(&w);
    return 0;
}
