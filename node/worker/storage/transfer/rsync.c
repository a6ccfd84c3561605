/* Runs rsync at either end of a volume's copy, with a socket to the other end. */
#include "node/worker/storage/transfer/rsync.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/err.h"
#include "base/log.h"
#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "base/sys/process.h"
#include "base/text/parse.h"
#include "node/worker/storage/reserve.h"
#include "runtime/volume/incomplete.h"

#define MOUNT_NOSYMFOLLOW 256 /* Linux 5.10; older kernels ignore it */
#define EXIT_PARTIAL      23
#define EXIT_VANISHED     24
#define CANCEL_CHECK_MS   50
#define COUNT_EVERY_NS    (250 * NS_PER_MS)
#define EXIT_WAIT_MS      (60 * UINT64_C(1000))

/* XFS shows an ACL also as an xattr, and rsync would delete the ACL along with that. Any rule for xattrs
 * replaces rsync's own, which leaves system.* to -A. SELinux refuses to remove its labels. */
#define ALL_ATTRIBUTES                                                                 \
    "-aHAX", "--numeric-ids", "--filter=-x trusted.SGI_ACL_*", "--filter=-x system.*", \
        "--filter=-x security.selinux"

/* Where rsync writes. */
struct target {
    const char *dir; /* NULL: on another node */
    const struct disk_limit *min_free;
};

/* rsync talks only to a program. This one joins it to descriptor 3, and ends when the other end does. */
static const char remote_shell[] = "sh -c 'exec 4<&0; cat <&4 >&3 & exec cat <&3' relay";

/* In this mode rsync takes its options from the sender, so they need not be known here. */
static const char receiver_config[] = "log file = /dev/null\n"
                                      "reverse lookup = no\n"
                                      "[copy]\n"
                                      "path = data\n"
                                      "use chroot = yes\n"
                                      "uid = 0\n"
                                      "gid = 0\n"
                                      "numeric ids = yes\n"
                                      "munge symlinks = no\n"
                                      "read only = no\n"
                                      "write only = yes\n"
                                      "refuse options = inplace append log-file iconv\n";

static int explain_spawn(struct errmsg *f, int err)
{
    if (err == -ENOENT)
        return errmsg_set(f, err, "rsync is not installed; install the package rsync");
    return errmsg_system(f, err, "cannot run rsync");
}

int rsync_check(struct errmsg *f)
{
    struct buf output;
    int status, rc;

    buf_init(&output, 64);
    rc = process_run((const char *const[]){ "rsync", "--version", NULL }, NULL, -1, EXIT_WAIT_MS,
                     &output, &status);
    buf_deinit(&output);
    return rc < 0 ? explain_spawn(f, rc) : 0;
}

/* Mounts `dir` over itself so that symbolic links in it are not followed. A container or a
 * sender may replace a directory by a link at any moment, which would lead rsync out of the
 * volume. */
static int bind_confined(const char *dir, struct errmsg *f)
{
    if (mount(dir, dir, NULL, MS_BIND, NULL) < 0 ||
        mount(NULL, dir, NULL,
              MS_REMOUNT | MS_BIND | MS_NODEV | MS_NOSUID | MS_NOEXEC | MOUNT_NOSYMFOLLOW,
              NULL) < 0)
        return errmsg_system(f, -errno, "cannot confine rsync to %s", dir);
    return 0;
}

/* `other` may be NULL. */
static int confine(const char *dir, const char *other, struct errmsg *f)
{
    static thread_local bool is_confined;
    int rc;

    if (is_confined)
        return 0;
    if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) < 0)
        return errmsg_system(f, -errno, "cannot confine rsync to %s", dir);
    rc = bind_confined(dir, f);
    if (rc == 0 && other != NULL)
        rc = bind_confined(other, f);
    is_confined = rc == 0;
    return rc;
}

/* Counts rsync's bytes and collects the beginning of its output, until it exits or the job is cancelled.
 * Returns false if the target's disk has reached its reserve of free space. */
static bool watch(struct background_job *bg, struct target to, pid_t pid, int pidfd, int output_fd,
                  char *text, size_t cap)
{
    struct pollfd fds[] = { { output_fd, POLLIN, 0 }, { pidfd, POLLIN, 0 } };
    mono_ns count_at = clock_mono() + COUNT_EVERY_NS;
    size_t len = 0;

    bg->bytes_done = 0;
    while (!bg->is_cancelled) {
        int wait_ms = to.dir == NULL ? CANCEL_CHECK_MS : reserve_wait_ms(to.dir, to.min_free);
        char chunk[4096];
        ssize_t n;

        if (wait_ms == 0)
            return false;
        if (clock_mono() >= count_at) {
            bg->bytes_done = process_bytes_read(pid); /* the first process reads the files */
            count_at = clock_mono() + COUNT_EVERY_NS;
        }
        if (poll(fds, ARRAY_LEN(fds), wait_ms) <= 0)
            continue;
        if (fds[0].revents == 0)
            break;
        n = read(output_fd, chunk, sizeof(chunk));
        if (n <= 0)
            fds[0].fd = -1;
        for (ssize_t i = 0; i < n && len + 1 < cap; i++)
            text[len++] = chunk[i] >= ' ' && chunk[i] <= '~' ? chunk[i] : ' ';
    }
    text[len] = '\0';
    return true;
}

static int judge(struct background_job *bg, int status, const char *text)
{
    int code = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);

    if (bg->is_cancelled)
        return errmsg_set(&bg->errmsg, -ECANCELED, "the copy was cancelled");
    if (code == 0)
        return 0;
    if (strstr(text, "No space left on device") != NULL)
        return errmsg_set(&bg->errmsg, -ENOSPC, "%s", text);
    errmsg_set(&bg->errmsg, -EIO, "rsync exited with code %d: %s", code, text);
    return code == EXIT_VANISHED ? RSYNC_VANISHED : code == EXIT_PARTIAL ? RSYNC_PARTIAL : -EIO;
}

/* The first of `fds` gets its errors. */
static int run(struct background_job *bg, const char *const argv[], const char *dir,
               struct target to, struct process_fds *fds, size_t count)
{
    int output[2], status = 0, pidfd, rc;
    char text[400] = "";
    bool has_room = true;
    pid_t pid;

    if (pipe2(output, O_CLOEXEC) < 0)
        return explain_spawn(&bg->errmsg, -errno);
    fds[0] = (struct process_fds){ .child_fd = 2, .our_fd = output[1] };
    rc = process_spawn(argv, dir, NULL, fds, count, &pid);
    close(output[1]);
    if (rc == 0) {
        pidfd = process_open_child(pid);
        if (pidfd >= 0) {
            has_room = watch(bg, to, pid, pidfd, output[0], text, sizeof(text));
            close(pidfd);
        }
        /* It is not yet reaped. At both signals it ends its children, but at SIGTERM only after a while. */
        (void)kill(pid, has_room ? SIGTERM : SIGUSR1);
        rc = process_wait(pid, EXIT_WAIT_MS, &status);
    }
    close(output[0]);
    if (!has_room)
        return errmsg_set(&bg->errmsg, -ENOSPC, "no space left above --disk-min-free for %s",
                          to.dir);
    return rc < 0 ? explain_spawn(&bg->errmsg, rc) : judge(bg, status, text);
}

/* To a directory of this node, or else through the socket. */
static int transfer(struct background_job *bg, const char *dir, const struct rsync_pass *pass,
                    int socket, struct target to)
{
    const char *argv[21] = { "rsync",         ALL_ATTRIBUTES, "--modify-window=-1", "--force",
                             "--blocking-io", "--rsh",        remote_shell };
    struct process_fds fds[] = { { 0 }, { 3, socket }, { 0, pass->list_fd } };
    size_t n = 0;
    int rc = confine(dir, to.dir, &bg->errmsg);

    if (rc < 0)
        return rc;
    while (argv[n] != NULL)
        n++;
    if (pass->has_holes)
        argv[n++] = "--sparse";
    if (pass->which != RSYNC_DIFFERING)
        argv[n++] = "--ignore-times";
    if (pass->which == RSYNC_LISTED) {
        argv[n++] = "--files-from=-";
        argv[n++] = "--from0";
        argv[n++] = "--ignore-missing-args";
    } else {
        argv[n++] = "--delete";
    }
    argv[n++] = "./";
    argv[n] = str_or(to.dir, "node::copy/");
    if (to.dir != NULL)
        fds[1] = fds[2];
    return run(bg, argv, dir, to, fds, 1u + (to.dir == NULL) + (pass->which == RSYNC_LISTED));
}

int rsync_send(struct background_job *bg, const char *dir, const struct rsync_pass *pass,
               int socket)
{
    return transfer(bg, dir, pass, socket, (struct target){ 0 });
}

int rsync_copy(struct background_job *bg, const char *dir, const struct rsync_pass *pass,
               const char *to, const struct disk_limit *min_free)
{
    return transfer(bg, dir, pass, -1, (struct target){ to, min_free });
}

/* rsync is made to exit with the daemon, because the next daemon empties `to`. The filter
 * protects the attribute that marks `to` as incomplete, which rsync would otherwise remove
 * before it copies the first file. */
int rsync_clone(struct background_job *bg, const char *dir, const char *to,
                const struct disk_limit *min_free)
{
    static const int causes[] = { -EROFS, -EDQUOT, -EOPNOTSUPP, -EPERM, -EACCES, -EFBIG };
    static const char spare_mark[] = "--filter=-x " INCOMPLETE_ATTRIBUTE;
    const char *const argv[] = { "setpriv",
                                 "--pdeathsig",
                                 "USR1",
                                 "rsync",
                                 ALL_ATTRIBUTES,
                                 "--modify-window=-1",
                                 "--sparse",
                                 spare_mark,
                                 "./",
                                 to,
                                 NULL };
    int rc = run(bg, argv, dir, (struct target){ to, min_free }, &(struct process_fds){ 0 }, 1);

    if (rc == 0 && incomplete_is_set(dir))
        incomplete_set(to);
    if (rc == 0 || rc == -ECANCELED)
        return rc;
    log_warn("volumes", "cannot copy to %s: %s", to, bg->errmsg.text);
    for (size_t i = 0; i < ARRAY_LEN(causes); i++)
        if (strstr(bg->errmsg.text, err_text(causes[i])) != NULL)
            return causes[i];
    return rc > 0 ? -EIO : rc;
}

int rsync_receive(struct background_job *bg, const char *staging, int socket,
                  const struct disk_limit *min_free)
{
    static const char *const argv[] = { "rsync", "--server", "--daemon", "--config=rsyncd.conf",
                                        ".",     NULL };
    struct process_fds fds[] = { { 0 }, { 0, socket }, { 1, socket } };
    int rc =
        file_write(path_of("%s/rsyncd.conf", staging).text, slice_of_str(receiver_config), 0600);

    if (rc < 0)
        return errmsg_system(&bg->errmsg, rc, "%s", staging);
    rc = confine(path_of("%s/data", staging).text, NULL, &bg->errmsg);
    return rc < 0
               ? rc
               : run(bg, argv, staging, (struct target){ staging, min_free }, fds, ARRAY_LEN(fds));
}
