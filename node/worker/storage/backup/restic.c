/* Runs restic on the backup repository of one volume. */
#include "node/worker/storage/backup/restic.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <limits.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "base/sys/clock.h"
#include "base/sys/process.h"
#include "base/text/encoding.h"
#include "base/text/parse.h"
#include "base/time/timer_scale.h"
#include "node/shared/object/text/s3_credentials.h"
#include "node/shared/object/volume_copy.h"
#include "node/worker/storage/data_dir.h"
#include "node/worker/storage/queue.h"
#include "node/worker/storage/reserve.h"
#include "node/worker/storage/transfer/holes.h"

#define ARGS_MAX        (RESTIC_ARGS_MAX + COPY_COMMANDS_MAX) /* each volume of a set adds a tag */
#define CANCEL_CHECK_MS 100
#define EXIT_WAIT_MS    10000
#define EXIT_INCOMPLETE 3
#define EXIT_NOT_FOUND  127
#define LISTING_LEN_MAX (64 * MIB)
#define RESUME_ROOM     (8 * MIB)
#define TELL_NS         (5 * NS_PER_S) /* each complaint costs the managers a log entry */

/* restic renews its lock every 5 minutes, under a new name, and may take as long to find that it cannot. */
#define LOCK_RENEWAL_NS  (300 * NS_PER_S)
#define LOCK_IS_DEAD_NS  timer_scaled(2 * LOCK_RENEWAL_NS + 60 * NS_PER_S)
#define LOCK_CHECK_NS    timer_scaled(15 * NS_PER_S)
#define LOCK_WAIT_NS_MAX (3600 * NS_PER_S)

#define NAME_ID_LEN   8
#define NAME_REST_MAX (HOST_NAME_MAX - NAME_ID_LEN - 1)

/* ssh refuses a key that others may read, or whose last line is not ended. */
static int memory_file(const char *prefix, struct slice bytes)
{
    int fd = memfd_create("restic", MFD_CLOEXEC), rc;

    if (fd < 0)
        return err_errno();
    rc = fchmod(fd, 0600) < 0 ? err_errno() : file_write_all(fd, slice_of_str(prefix));
    if (rc == 0)
        rc = file_write_all(fd, bytes);
    if (rc == 0 && bytes.len > 0)
        rc = file_write_all(fd, slice_of_str("\n"));
    if (rc < 0)
        close(fd);
    return rc < 0 ? rc : fd;
}

static struct path path_of_fd(int fd)
{
    return path_of("/proc/%d/fd/%d", (int)getpid(), fd);
}

/* Returns the descriptor of a credentials file for restic. Only the access keys are copied from
 * the secret, because such a file can also name a program to run. */
static int s3_file(const char *name, struct slice secret, struct errmsg *why)
{
    struct s3_credentials keys;
    struct buf text;
    int rc = s3_credentials_parse(name, secret, &keys, why);

    if (rc < 0)
        return errmsg_prefix(why, rc, "its S3 credentials are invalid");
    buf_init(&text, secret.len + KIB);
    rc = s3_credentials_write(&keys, &text);
    if (rc == 0)
        rc = memory_file("", buf_slice(&text));
    buf_wipe(&text);
    return rc;
}

static int open_authorities(struct restic *r, struct slice secret)
{
    struct buf text;
    int rc;

    buf_init(&text, secret.len + KIB);
    rc = s3_credentials_write_authorities(secret, &text);
    if (rc == 0 && text.len > 0)
        rc = r->authorities_fd = memory_file("", buf_slice(&text));
    buf_wipe(&text);
    return rc;
}

static int credentials_file(struct restic *r, const char *name, struct slice secret)
{
    struct buf text;
    int rc;

    buf_init(&text, 2 * secret.len + 1);
    rc = text_decode_key(name, secret, &text, &r->job->errmsg);
    if (rc == ERR_MALFORMED)
        rc = errmsg_prefix(&r->job->errmsg, ERR_INVALID, "its credentials are invalid");
    if (rc >= 0 && r->kind == REPOSITORY_S3)
        rc = open_authorities(r, buf_slice(&text));
    if (rc >= 0)
        rc = r->kind == REPOSITORY_S3 ? s3_file(name, buf_slice(&text), &r->job->errmsg)
                                      : memory_file("", buf_slice(&text));
    buf_wipe(&text);
    return rc;
}

/* A password is bytes, which restic trims. Only one in UTF-16 is decoded first. */
static int open_passwords(struct restic *r, struct slice secret)
{
    struct errmsg why;
    struct buf text;
    int rc = r->password_fd = memory_file("", secret);

    buf_init(&text, 2 * secret.len + 1);
    if (rc >= 0 && text_is_utf16(secret) && text_decode_key("", secret, &text, &why) == 0) {
        r->undecoded_password_fd = r->password_fd;
        rc = r->password_fd = memory_file("", buf_slice(&text));
    }
    buf_wipe(&text);
    return rc;
}

/* Returns the address of a volume's repository. In an S3 address, repeated slashes after the first
 * "//" are collapsed, because restic can create a repository at such a path but cannot open it. */
static struct path repository_of(const char *place, const char *volume)
{
    struct path joined = path_of("%s/%s", place, volume);
    char *to = strncmp(place, "s3:", strlen("s3:")) == 0 ? strstr(joined.text, "//") : NULL;

    if (to == NULL)
        return joined;
    for (const char *from = ++to + 1; *to != '\0'; from++)
        if (*from != '/' || *to != '/')
            *++to = *from;
    return joined;
}

/* Returns HOST[:PORT] of a valid place. A directory stands for itself, since it may be a share. */
static struct slice host_of(const char *place, enum repository_kind kind)
{
    const char *host;

    if (kind == REPOSITORY_DIRECTORY)
        return slice_of_str(place);
    host = kind == REPOSITORY_SFTP ? strchr(place, '@') + 1 : strstr(place, "//") + 2;
    return slice_of(host, strcspn(host, "/"));
}

int restic_open(struct restic *r, struct background_job *bg, const struct backup_settings *s,
                const char *volume, const char *dir, struct slice password,
                struct slice credentials)
{
    int rc;

    *r = (struct restic){ .job = bg,
                          .dir = dir,
                          .since = uv_hrtime(),
                          .repository = repository_of(s->repository, volume),
                          .password_fd = -1,
                          .undecoded_password_fd = -1,
                          .credentials_fd = -1,
                          .authorities_fd = -1,
                          .host_key_fd = memory_file("* ", slice_of_str(s->host_key)) };
    rc = repository_parse(s->repository, &r->kind, &r->server, &bg->errmsg);
    if (rc < 0)
        return rc;
    r->host = host_of(s->repository, r->kind);
    r->credentials_fd = credentials_file(r, str_or_empty(s->credentials), credentials);
    rc = open_passwords(r, password);
    rc = MIN(rc, MIN(r->credentials_fd, r->host_key_fd));
    if (rc < 0)
        return rc == ERR_INVALID
                   ? rc
                   : errmsg_system(&bg->errmsg, rc, "cannot pass the secrets to restic");
    /* restic would create a missing directory, which would hide that a disk is not mounted. */
    if (r->kind == REPOSITORY_DIRECTORY && access(s->repository, F_OK) < 0)
        return errmsg_set(&bg->errmsg, -ENOENT, "directory %.400s: %s; create or mount it",
                          s->repository, err_text(err_errno()));
    return 0;
}

void restic_close(struct restic *r)
{
    const int fds[] = { r->password_fd, r->undecoded_password_fd, r->credentials_fd, r->host_key_fd,
                        r->authorities_fd };

    for (size_t i = 0; i < ARRAY_LEN(fds); i++)
        fd_close(fds[i]);
}

/* ssh writes its errors to the file itself, because restic may end before it has passed them on. */
static struct path ssh_option(const struct restic *r, int errors_fd)
{
    return path_of("sftp.command=ssh -F /dev/null -o BatchMode=yes -o IdentitiesOnly=yes "
                   "-o StrictHostKeyChecking=yes -o GlobalKnownHostsFile=/dev/null "
                   "-o UpdateHostKeys=no -o ConnectTimeout=30 -o ServerAliveInterval=30 "
                   "-o UserKnownHostsFile=%s -i %s -E %s -s ssh://%.*s sftp",
                   path_of_fd(r->host_key_fd).text, path_of_fd(r->credentials_fd).text,
                   path_of_fd(errors_fd).text, (int)r->server.len, (const char *)r->server.ptr);
}

/* Appends those of the daemon's variables that choose a proxy for HTTP. */
static void add_proxies(const char *variables[PROCESS_VARIABLES_MAX + 1], size_t count)
{
    static const char *const names[] = { "http_proxy=", "https_proxy=", "no_proxy=",
                                         "HTTP_PROXY=", "HTTPS_PROXY=", "NO_PROXY=" };

    for (char **each = environ; *each != NULL; each++)
        for (size_t i = 0; i < ARRAY_LEN(names) && count < PROCESS_VARIABLES_MAX; i++)
            if (strncmp(*each, names[i], strlen(names[i])) == 0)
                variables[count++] = *each;
}

/* Returns a hint for error messages if restic uses a proxy. A proxy that cannot reach the server
 * answers by itself, and that answer looks like a refusal by the server. The hint omits the
 * proxy's address, which may contain a password. */
static const char *proxy_advice(const struct restic *r)
{
    bool is_tls = strncmp(r->repository.text, "s3:https:", strlen("s3:https:")) == 0;

    if (r->kind != REPOSITORY_S3 || (str_is_empty(getenv(is_tls ? "https_proxy" : "http_proxy")) &&
                                     str_is_empty(getenv(is_tls ? "HTTPS_PROXY" : "HTTP_PROXY"))))
        return "";
    return " (through the daemon's proxy, unless no_proxy names its server)";
}

/* Appends `args` to `out`, with a --tag for each tag of a backup: before 0.12, restic takes "a,b" for one. */
static int split_tags(const char *const *args, struct str_list *out)
{
    const bool saves = strcmp(args[0], "backup") == 0;
    int rc = 0;

    for (; rc == 0 && *args != NULL; args++) {
        if (!saves || strcmp(*args, "--tag") != 0) {
            rc = str_list_append(out, *args);
            continue;
        }
        for (const char *tag = *++args; rc == 0 && *tag != '\0'; tag += *tag == ',') {
            const size_t len = strcspn(tag, ",");

            rc = str_list_append(out, path_of("--tag=%.*s", (int)len, tag).text);
            tag += len;
        }
    }
    return rc;
}

/* restic takes a lock for dead if it has this host name, and no process here has its ID. Machines may
 * share a name, so restic gets one that begins with the node's ID. The domain stays, because resolvers
 * search it.
 *
 * Moves this thread into a namespace with that name, and returns the descriptor of its former one.
 * Without the privilege for that it returns -1, and restic has the machine's name. */
static int take_own_name(const struct id *node)
{
    char machine[HOST_NAME_MAX + 1] = "", name[2 * HOST_NAME_MAX];
    const int former = open("/proc/thread-self/ns/uts", O_RDONLY | O_CLOEXEC);
    const char *domain;
    size_t domain_len;

    if (former < 0 || gethostname(machine, sizeof(machine)) < 0 || unshare(CLONE_NEWUTS) < 0) {
        fd_close(former);
        return -1;
    }
    domain = machine + strcspn(machine, ".");
    domain_len = MIN(strlen(domain), (size_t)NAME_REST_MAX);
    (void)snprintf(name, sizeof(name), "%.*s-%.*s%.*s", NAME_ID_LEN, node->text,
                   (int)MIN((size_t)(domain - machine), NAME_REST_MAX - domain_len), machine,
                   (int)domain_len, domain);
    IGNORE(sethostname(name, strlen(name)));
    return former;
}

/* Starts restic through setpriv, which signals restic when the daemon dies. The signal is
 * normally SIGINT, at which restic removes its lock. A restore gets SIGKILL: it has no lock, and
 * may be suspended by make_room(). */
static int spawn(const struct restic *r, const char *const *args, bool restores, int output_fd,
                 int errors_fd, pid_t *out)
{
    struct path password = path_of_fd(r->password_fd), ssh = ssh_option(r, errors_fd);
    struct path authorities = path_of("--cacert=%s", path_of_fd(r->authorities_fd).text);
    struct path temporary = path_of("TMPDIR=%s", r->dir);
    struct path s3 = path_of("AWS_SHARED_CREDENTIALS_FILE=%s", path_of_fd(r->credentials_fd).text);
    const char *variables[PROCESS_VARIABLES_MAX + 1] = { temporary.text };
    const char *argv[ARGS_MAX] = { "setpriv",    "--pdeathsig",      restores ? "KILL" : "INT",
                                   "restic",     "--no-cache",       "--quiet",
                                   "--repo",     r->repository.text, "--password-file",
                                   password.text };
    struct process_fds fds[] = { { 2, errors_fd }, { 1, output_fd } };
    struct str_list words = { 0 };
    int rc = split_tags(args, &words), former;
    size_t n = 10;

    if (r->kind == REPOSITORY_S3) {
        variables[1] = s3.text;
        add_proxies(variables, 2);
    }
    if (r->authorities_fd >= 0)
        argv[n++] = authorities.text;
    if (r->kind == REPOSITORY_SFTP) {
        argv[n++] = "--option";
        argv[n++] = ssh.text;
    }
    if (rc == 0 && n + words.count >= ARGS_MAX)
        rc = -E2BIG;
    for (size_t i = 0; rc == 0 && i < words.count; i++)
        argv[n++] = words.items[i];
    former = id_is_none(&r->node) ? -1 : take_own_name(&r->node);
    if (rc == 0)
        rc = process_spawn(argv, r->dir, variables, fds, output_fd < 0 ? 1 : 2, out);
    if (former >= 0)
        IGNORE(setns(former, CLONE_NEWUTS)); /* or the namespace ends with the job's thread */
    fd_close(former);
    str_list_clear(&words);
    return rc;
}

/* Suspends a restore that is running out of space, and turns the zeros that it has written into
 * holes. Returns whether that has freed enough, in which case the restore continues. */
static bool make_room(const struct restic *r, pid_t pid, const struct disk_limit *min_free)
{
    siginfo_t info;

    return kill(pid, SIGSTOP) == 0 &&
           waitid(P_PID, (id_t)pid, &info, WSTOPPED | WEXITED | WNOWAIT) == 0 &&
           holes_dig(r->dir, &r->job->is_cancelled) == 0 && file_system_sync(r->dir) == 0 &&
           reserve_has_room(r->dir, RESUME_ROOM, min_free) && kill(pid, SIGCONT) == 0;
}

/* One run of restic. */
struct run {
    const struct restic *restic;
    const char *const *args;
    const struct disk_limit *min_free; /* only of a restore */
    bool is_look;                      /* the first at the repository, which has a time limit */
    bool deletes;                      /* it is stopped if the storage refuses that */
    bool was_killed;                   /* by a signal, so that its lock may remain */
    bool was_stopped;                  /* by has_said_enough() */
    enum restic_cause cause;           /* of its failure */
    int errors_fd;
    off_t errors_len; /* that `errors` has read */
    struct restic_output errors;
    char told[RESTIC_WORDS_LEN + 1];
    mono_ns tell_at;
};

static void read_errors(struct run *run)
{
    char bytes[4096];
    ssize_t len;

    while ((len = pread(run->errors_fd, bytes, sizeof(bytes), run->errors_len)) > 0) {
        run->errors_len += len;
        restic_output_add(&run->errors, slice_of(bytes, (size_t)len));
    }
}

static void tell(struct run *run, const char *words)
{
    const struct restic *r = run->restic;

    if (r->on_complaint == NULL || strcmp(run->told, words) == 0)
        return;
    (void)snprintf(run->told, sizeof(run->told), "%s", words);
    run->tell_at = uv_hrtime() + TELL_NS;
    (void)background_job_call(r->job, r->on_complaint, run->told);
}

/* restic 0.14 repeats each request that has failed for 45 s, and 0.18 some for 15 minutes. */
static bool has_said_enough(const struct run *run, mono_ns elapsed)
{
    return (run->is_look && restic_output_is_hopeless(&run->errors, elapsed)) ||
           (run->deletes && run->errors.cannot_delete) ||
           (run->errors.cannot_lock && run->errors.retry_cause == RESTIC_REFUSED) ||
           /* Another machine will take its lock for dead. */
           (run->deletes && run->errors.cannot_lock && elapsed >= LOCK_RENEWAL_NS) ||
           (strcmp(run->args[0], "check") == 0 && run->errors.damage.is_index_wrong);
}

static void count_bytes(const struct run *run, pid_t pid)
{
    if (strcmp(run->args[0], "backup") == 0)
        run->restic->job->bytes_done = process_bytes_read(pid);
    else if (strcmp(run->args[0], "restore") == 0)
        run->restic->job->bytes_done = process_bytes_written(pid);
}

static int await(struct run *run, pid_t pid, int *status)
{
    const struct restic *r = run->restic;
    const mono_ns began = uv_hrtime();
    int pidfd = process_open_child(pid), rc;
    bool has_room = true;

    while (pidfd >= 0 && !r->job->is_cancelled && has_room && !run->was_stopped) {
        int wait_ms =
            run->min_free == NULL ? CANCEL_CHECK_MS : reserve_wait_ms(r->dir, run->min_free);

        if (wait_ms == 0)
            has_room = make_room(r, pid, run->min_free);
        else if (process_wait_fd(pidfd, (uint64_t)wait_ms) != -ETIMEDOUT)
            break;
        read_errors(run);
        count_bytes(run, pid);
        run->was_stopped = has_said_enough(run, uv_hrtime() - began);
        if (!run->was_stopped && uv_hrtime() >= run->tell_at)
            tell(run, restic_output_complaint(&run->errors, uv_hrtime()));
    }
    fd_close(pidfd);
    r->job->bytes_done = 0;
    (void)kill(pid, has_room ? SIGINT : SIGKILL); /* not yet reaped */
    rc = process_wait(pid, EXIT_WAIT_MS, status);
    tell(run, "");
    if (run->was_stopped && (rc == -ETIMEDOUT || *status != 0)) {
        *status = -1;
        return 0;
    }
    return has_room ? rc : -ENOSPC;
}

/* Turns restic's failure into a message. backup_error_outline() matches some of these texts, so
 * change both together. */
static int explain(struct run *run, int status)
{
    const char *repository = run->restic->repository.text, *words;
    const char *proxy = run->is_look ? proxy_advice(run->restic) : "";
    int code = !run->was_stopped && WIFEXITED(status) ? WEXITSTATUS(status) : -1;
    struct errmsg *f = &run->restic->job->errmsg;

    run->cause = restic_output_end(&run->errors, code, &words);
    if (run->restic->out_cause != NULL)
        *run->restic->out_cause = run->cause;
    if (code == EXIT_NOT_FOUND)
        return errmsg_set(f, -ENOENT, "restic is not installed; install the package restic");
    /* From restic 0.19 on, `forget` fails with this code too. */
    if (code == EXIT_INCOMPLETE && strcmp(run->args[0], "backup") == 0)
        return errmsg_set(f, -ENODATA, "restic could not read all files: %s", words);
    switch (run->cause) {
    case RESTIC_WRONG_PASSWORD:
        return errmsg_set(f, ERR_FORBIDDEN,
                          "wrong password for repository %.400s; name the secret that it was made "
                          "with",
                          repository);
    case RESTIC_WRONG_HOST_KEY:
        return errmsg_set(
            f, ERR_UNAUTHENTICATED,
            "the server of repository %.400s has a key that does not match --host-key", repository);
    case RESTIC_REFUSED:
        if (strstr(words, "signed by unknown authority") != NULL)
            return errmsg_set(
                f, ERR_FORBIDDEN,
                "repository %.150s%s has a certificate of an unknown authority; append "
                "that authority's certificate to the file of credentials: %s",
                repository, proxy, words);
        return errmsg_set(
            f, ERR_FORBIDDEN,
            "repository %.150s%s has refused the request; check its address and credentials: %s",
            repository, proxy, words);
    case RESTIC_NO_SPACE:
        return errmsg_set(f, -ENOSPC, "no space left; make room for repository %.150s: %s",
                          repository, words);
    case RESTIC_LOCKED:
        return errmsg_set(f, -EBUSY,
                          "repository %.150s is locked by another restic; try again later: %s",
                          repository, words);
    case RESTIC_TOO_OLD:
        return errmsg_set(f, ERR_UNSUPPORTED,
                          "restic is too old for repository %.400s; install restic 0.14 or later",
                          repository);
    case RESTIC_NO_REPOSITORY:
        return errmsg_set(f, ERR_NOT_FOUND, "repository %.150s%s: %s", repository, proxy, words);
    case RESTIC_OTHER:
        break;
    }
    if (run->was_stopped)
        return errmsg_set(f, -ETIMEDOUT, "repository %.150s%s cannot be reached: %s", repository,
                          proxy, str_or(words, "its server does not answer"));
    return errmsg_set(f, -EIO, "repository %.150s%s: %s", repository, proxy,
                      str_or(words, "restic was killed"));
}

static enum queue_kind kind_of(const char *command)
{
    static const char *const long_ones[] = { "backup", "check", "prune", "rebuild-index",
                                             "repair" };

    for (size_t i = 0; i < ARRAY_LEN(long_ones); i++)
        if (strcmp(command, long_ones[i]) == 0)
            return QUEUE_BACKUP;
    return strcmp(command, "restore") == 0 ? QUEUE_RESTORE : QUEUE_BRIEF;
}

/* A turn lasts for one run, because between two runs a job may wait for the other jobs of its set. */
static int run_in_turn(struct run *run, int output_fd, int *status)
{
    const struct restic *r = run->restic;
    struct queue_turn turn = { .kind = kind_of(run->args[0]), .host = r->host, .since = r->since };
    pid_t pid = 0;
    int rc;

    r->job->bytes_done = r->job->bytes_total = 0;
    if ((rc = queue_await(r->job, &turn)) < 0)
        return rc;
    rc = spawn(r, run->args, run->min_free != NULL, output_fd, run->errors_fd, &pid);
    if (rc == 0)
        rc = await(run, pid, status);
    queue_leave(&turn);
    return rc;
}

static int perform_once(struct run *run, struct buf *output)
{
    const struct restic *r = run->restic;
    int output_fd = output == NULL ? -1 : memory_file("", slice_of("", 0)), status = 0, rc;

    run->errors_fd = memory_file("", slice_of("", 0));
    rc = MIN(run->errors_fd, output == NULL ? 0 : output_fd);
    if (rc >= 0 && fcntl(run->errors_fd, F_SETFL, O_APPEND) < 0) /* ssh opens it too */
        rc = err_errno();
    if (rc >= 0)
        rc = run_in_turn(run, output_fd, &status);
    run->was_killed = rc == 0 && !run->was_stopped && WIFSIGNALED(status);
    if (rc == 0 && status == 0 && output != NULL)
        rc = lseek(output_fd, 0, SEEK_SET) < 0 ? err_errno() : file_read_fd(output_fd, output);
    if (rc == 0 && !run->was_stopped)
        read_errors(run);
    if (rc < 0)
        errmsg_system(&r->job->errmsg, rc, "cannot run restic through setpriv");
    else if (run->deletes && run->errors.cannot_delete)
        rc = errmsg_set(&r->job->errmsg, -EROFS,
                        "the storage of repository %.400s allows no deleting", r->repository.text);
    else if (status != 0)
        rc = explain(run, status);
    fd_close(run->errors_fd);
    fd_close(output_fd);
    return rc;
}

static int perform_with_either_password(struct run *run, struct buf *output)
{
    const struct run fresh = *run;
    struct restic other = *run->restic; /* borrows */
    int rc = perform_once(run, output);

    if (run->cause != RESTIC_WRONG_PASSWORD || other.undecoded_password_fd < 0)
        return rc;
    other.password_fd = other.undecoded_password_fd;
    other.job->errmsg.text[0] = '\0';
    *run = fresh;
    run->restic = &other;
    rc = perform_once(run, output);
    run->restic = fresh.restic;
    return rc;
}

/* Runs a command about locks, and keeps the job's error message. */
static int tend_locks(const struct restic *r, const char *const *args, struct buf *output)
{
    const struct errmsg cause = r->job->errmsg;
    const int rc = perform_with_either_password(
        &(struct run){ .restic = r, .args = args, .deletes = true }, output);

    r->job->errmsg = cause;
    return rc;
}
#define TEND_LOCKS(r, output, ...) tend_locks(r, (const char *const[]){ __VA_ARGS__, NULL }, output)

struct lock_watch {
    struct buf names; /* of the locks, as last listed */
    mono_ns since;    /* they have been the same */
};

/* Pauses, and then removes the locks that are dead. Fails if there is no use in waiting. */
static int await_lock(struct run *run, struct lock_watch *w)
{
    const struct restic *r = run->restic;
    const mono_ns until = uv_hrtime() + LOCK_CHECK_NS;
    struct buf names;
    int rc;

    tell(run, "another restic has locked the repository");
    while (uv_hrtime() < until && !r->job->is_cancelled)
        uv_sleep(CANCEL_CHECK_MS);
    buf_init(&names, LISTING_LEN_MAX);
    rc = TEND_LOCKS(r, &names, "list", "locks", "--no-lock");
    if (rc == 0 && names.len > 0 && slice_equal(buf_slice(&names), buf_slice(&w->names)) &&
        uv_hrtime() - w->since >= LOCK_IS_DEAD_NS)
        rc = TEND_LOCKS(r, NULL, "unlock", "--remove-all");
    else if (rc == 0)
        rc = TEND_LOCKS(r, NULL, "unlock");
    if (!slice_equal(buf_slice(&names), buf_slice(&w->names)))
        w->since = uv_hrtime();
    buf_deinit(&w->names);
    w->names = names;
    return rc;
}

/* These commands share the repository, so only a lock for deleting stops them. The second begins a repair. */
static bool waits_for_locks(const struct run *run)
{
    return !run->is_look &&
           (strcmp(run->args[0], "backup") == 0 || strcmp(run->args[0], "cat") == 0);
}

/* restic itself removes a dead lock at once only on the machine that has made it, and elsewhere after 30 minutes. */
static int perform(struct run *run, struct buf *output)
{
    const struct run fresh = *run;
    const struct restic *r = run->restic;
    const mono_ns deadline = uv_hrtime() + LOCK_WAIT_NS_MAX;
    struct lock_watch watch = { .since = uv_hrtime() };
    int rc = perform_with_either_password(run, output);

    buf_init(&watch.names, LISTING_LEN_MAX);
    while (run->cause == RESTIC_LOCKED && waits_for_locks(run) && uv_hrtime() < deadline) {
        const int waited = await_lock(run, &watch);

        tell(run, "");
        if (waited < 0)
            break;
        r->job->errmsg.text[0] = '\0';
        *run = fresh;
        rc = perform_with_either_password(run, output);
    }
    buf_deinit(&watch.names);
    if (run->was_killed && !r->job->is_cancelled)
        IGNORE(TEND_LOCKS(r, NULL, "unlock"));
    return rc;
}

int restic_run(const struct restic *r, const char *const *args)
{
    return perform(&(struct run){ .restic = r, .args = args }, NULL);
}

/* A disk that spins up, or a busy machine, is no reason to fail a backup to a directory. */
int restic_probe(const struct restic *r, const char *const *args)
{
    return perform(
        &(struct run){ .restic = r, .args = args, .is_look = r->kind != REPOSITORY_DIRECTORY },
        NULL);
}

int restic_delete(const struct restic *r, const char *const *args)
{
    struct run run = { .restic = r, .args = args, .deletes = true };
    const int rc = perform(&run, NULL);

    /* `forget` of restic 0.17 and 0.18 exits with 0 after this. */
    return rc == 0 && strstr(run.errors.words, "unable to remove") != NULL
               ? errmsg_set(&r->job->errmsg, -EIO, "repository %.150s: %s", r->repository.text,
                            run.errors.words)
               : rc;
}

int restic_prune(const struct restic *r)
{
    struct run run = { .restic = r,
                       .args = (const char *const[]){ "prune", NULL },
                       .deletes = true };
    const int rc = perform(&run, NULL);

    return rc == -EIO && run.errors.damage.lacks_data ? 0 : rc;
}

int restic_check(const struct restic *r, struct data_part part, struct restic_damage *out)
{
    const struct path subset = path_of("--read-data-subset=%u/%u", part.number, part.count);
    const char *const args[] = { "check", "--no-lock", part.number == 0 ? NULL : subset.text,
                                 NULL };
    struct run run = { .restic = r, .args = args };
    const int rc = perform(&run, NULL);

    *out = run.errors.damage;
    out->is_found = out->is_found || out->is_index_wrong;
    return out->is_found && !r->job->is_cancelled ? 0 : rc;
}

int restic_reach(const struct restic *r)
{
    return r->kind == REPOSITORY_DIRECTORY ? 0 : RESTIC_PROBE(r, "cat", "config", "--no-lock");
}

/* As restic_probe(), and fails as restic_delete(). */
static int probe_locks(const struct restic *r, const char *const *args)
{
    return perform(&(struct run){ .restic = r,
                                  .args = args,
                                  .is_look = r->kind != REPOSITORY_DIRECTORY,
                                  .deletes = true },
                   NULL);
}

int restic_try_writing(const struct restic *r)
{
    const int rc = probe_locks(r, (const char *const[]){ "cat", "config", NULL });

    return rc == -EROFS ? 0 : rc;
}

int restic_unlock(const struct restic *r)
{
    const int rc = probe_locks(r, (const char *const[]){ "unlock", NULL });

    if (rc < 0 && rc != -EROFS)
        return rc;
    r->job->errmsg.text[0] = '\0';
    return rc == -EROFS;
}

/* Creates a repository in format version 1. Releases of restic before 0.14 always use that format,
 * and reject the option that selects it. For them, the command is repeated without the option. */
int restic_init(const struct restic *r)
{
    int rc = RESTIC_PROBE(r, "init", "--repository-version", "1");

    if (rc < 0 && strstr(r->job->errmsg.text, "unknown flag") != NULL)
        rc = RESTIC_PROBE(r, "init");
    return rc;
}

int restic_capture(const struct restic *r, const char *const *args, struct buf *out)
{
    return perform(&(struct run){ .restic = r, .args = args }, out);
}

static int perform_for_json(struct run *run, json_t **out)
{
    struct buf text;
    int rc;

    *out = NULL;
    buf_init(&text, LISTING_LEN_MAX);
    rc = perform(run, &text);
    if (rc == 0 && text.len > 0 &&
        (*out = json_loadb((const char *)text.ptr, text.len, JSON_DECODE_ANY, NULL)) == NULL)
        rc = errmsg_set(&run->restic->job->errmsg, ERR_MALFORMED, "`restic %s` has printed no JSON",
                        run->args[0]);
    buf_deinit(&text);
    return rc;
}

int restic_json(const struct restic *r, const char *const *args, json_t **out)
{
    return perform_for_json(&(struct run){ .restic = r, .args = args }, out);
}

static int compare_times(const void *a, const void *b)
{
    wall_ns x = ((const struct snapshot_record *)a)->time;
    wall_ns y = ((const struct snapshot_record *)b)->time;

    return (x > y) - (x < y);
}

int restic_list(const struct restic *r, struct backup_history *out)
{
    json_auto_t *all = NULL;
    const char *const args[] = { "snapshots", "--no-lock", "--host", "shoal", "--json", NULL };
    struct run run = { .restic = r, .args = args };
    int rc = perform_for_json(&run, &all);

    if (rc == 0)
        rc = str_set(&out->unreadable, run.errors.damage.snapshot);
    for (size_t i = 0; i < json_array_size(all); i++) {
        struct snapshot_record *s = LIST_ADD(&out->list);

        rc = s == NULL ? -ENOMEM
                       : fields_from_json(&snapshot_record_type, json_array_get(all, i),
                                          FIELDS_JSON_PLAIN, s, NULL);
        if (rc < 0)
            return errmsg_system(&r->job->errmsg, rc, "cannot read restic's list of snapshots");
    }
    out->listed_at = clock_wall_exact();
    if (out->list.count > 1)
        qsort(out->list.items, out->list.count, sizeof(*out->list.items), compare_times);
    return rc;
}

/* A link in the place of an entry would lead rsync and containers to any directory of the node. */
static int check_entry(const struct restic *r, const char *id, const char *name, mode_t type)
{
    struct stat entry;

    if (lstat(path_of("%s/%s", r->dir, name).text, &entry) == 0 && (entry.st_mode & S_IFMT) == type)
        return 0;
    return errmsg_set(&r->job->errmsg, ERR_MALFORMED,
                      "backup %.8s was not made by Shoal: /%s must be a %s; restore another one",
                      id, name, type == S_IFDIR ? "directory" : "file");
}

/* Returns whether this restic's exit status reflects all restore errors. Older versions can exit
 * with 0 after a failed hash check, so the files that they restore must be read again. */
static bool reports_all_errors(const struct restic *r)
{
    static const char start[] = "restic 0.";
    struct buf text;
    bool does;

    buf_init(&text, 4 * KIB);
    does = restic_capture(r, (const char *const[]){ "version", NULL }, &text) == 0 &&
           buf_append(&text, "", 1) == 0 &&
           strncmp((const char *)text.ptr, start, strlen(start)) == 0 &&
           leading_uint((const char *)text.ptr + strlen(start)) >= 14;
    buf_deinit(&text);
    return does;
}

/* Turns the failure of a restore that has lacked only data into an error that says so, or with `skipped` into a
 * success. */
static int judge_damage(const struct run *run, const char *id, int rc, struct errmsg *skipped)
{
    const struct restic_damage *d = &run->errors.damage;
    const struct path labels = path_of("%s/labels", run->restic->dir);
    const char *more = d->has_more_files ? ", and more" : "";
    struct stat entry;

    if (rc != -EIO || !d->lacks_data || !d->has_tried_all)
        return rc;
    if (skipped == NULL)
        return errmsg_set(&run->restic->job->errmsg, rc,
                          "backup %.8s is damaged; restore another one, or all that is left of it "
                          "with --skip-damaged. These files cannot be read: %s%s",
                          id, d->files, more);
    errmsg_set(skipped, 0, "%s%s", d->files, more);
    run->restic->job->errmsg.text[0] = '\0';
    return lstat(labels.text, &entry) == 0 ? 0 : file_write(labels.text, slice_of("", 0), 0600);
}

/* The restore takes no lock, so that it also works with a full or read-only repository. Only
 * `data` and `labels` are restored. Any other entry of a snapshot could pass for one of the
 * node's own files in that directory, such as the note that names a volume to empty. */
static int restore(const struct restic *r, const char *id, const struct disk_limit *min_free,
                   struct errmsg *skipped)
{
    const char *verify = reports_all_errors(r) ? NULL : "--verify";
    const char *const args[] = { "restore",   "--no-lock", "--include", "/data",
                                 "--include", "/labels",   "--target",  r->dir,
                                 id,          verify,      NULL };
    struct run run = { .restic = r, .args = args, .min_free = min_free };
    int rc;

    IGNORE(holes_forbid_preallocation()); /* without that, a sparse file needs its full size */
    rc = judge_damage(&run, id, perform(&run, NULL), skipped);
    if (rc == 0)
        rc = check_entry(r, id, "data", S_IFDIR);
    if (rc == 0)
        rc = check_entry(r, id, "labels", S_IFREG);
    if (rc == 0 && (rc = holes_dig(r->dir, &r->job->is_cancelled)) < 0)
        errmsg_system(&r->job->errmsg, rc, "cannot make the restored files sparse");
    return rc;
}

int restic_restore(const struct restic *r, const char *id, const struct disk_limit *min_free)
{
    return restore(r, id, min_free, NULL);
}

int restic_salvage(const struct restic *r, const char *id, const struct disk_limit *min_free,
                   struct errmsg *skipped)
{
    return restore(r, id, min_free, skipped);
}
