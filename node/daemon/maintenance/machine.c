/* node/daemon/maintenance/machine.c - Carries out the steps of an upgrade or a reboot on this machine. */
#include "node/daemon/maintenance/machine.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/err.h"
#include "base/log.h"
#include "base/previous/previous.h"
#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "base/sys/process.h"
#include "base/sys/state_file.h"
#include "base/version.h"
#include "node/daemon/maintenance/package_cache/package_cache.h"
#include "node/shared/release/installer.h"
#include "node/shared/release/release.h"
#include "runtime/host/tree.h"

#define ARGUMENTS_MAX     256
#define ARGUMENTS_LEN_MAX 65536
#define COMMAND_MS        20000
#define INSTALLED         "installed" /* guard.sh's result on success */

static const char guard_text[] = {
#embed "guard.sh" suffix(, 0)
};

static enum command_outcome fail(struct errmsg *why, const char *format, ...) PRINTF_LIKE(2, 3);
static enum command_outcome fail(struct errmsg *why, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    (void)vsnprintf(why->text, sizeof(why->text), format, args);
    va_end(args);
    return COMMAND_FAILED;
}

enum command_outcome machine_decline(enum maintenance_action action, struct errmsg *why)
{
    (void)snprintf(why->text, sizeof(why->text), "its daemon has the option no-cluster-%s",
                   enum_text(&maintenance_action_names, (int)action));
    return COMMAND_DECLINED;
}

static void trim(char *text)
{
    for (size_t len = strlen(text); len > 0 && text[len - 1] == '\n'; len--)
        text[len - 1] = '\0';
}

/* `said` gets its output, or why it could not run. */
static bool run(const char *const argv[], char said[MACHINE_TEXT_CAP])
{
    struct buf output;
    int status = 0, rc;

    buf_init(&output, MACHINE_TEXT_CAP - 1);
    rc = process_run(argv, NULL, -1, COMMAND_MS, &output, &status);
    if (rc == -ETIMEDOUT)
        (void)snprintf(said, MACHINE_TEXT_CAP,
                       "%s took more than %d s; try again when the machine is less busy", argv[0],
                       COMMAND_MS / 1000);
    else if (rc < 0)
        (void)snprintf(said, MACHINE_TEXT_CAP, "%s: %s", argv[0], err_text(rc));
    else
        (void)snprintf(said, MACHINE_TEXT_CAP, "%.*s", (int)output.len,
                       output.len > 0 ? (const char *)output.ptr : "");
    trim(said);
    buf_deinit(&output);
    return rc == 0 && WIFEXITED(status) && WEXITSTATUS(status) == 0;
}

static enum command_outcome check_allowed(struct machine *m, enum maintenance_action action,
                                          struct errmsg *why)
{
    static const char *const argv[] = { "systemctl", "show",          "-p", "MainPID",
                                        "--value",   "shoal.service", NULL };
    bool is_upgrade = action == MAINTENANCE_UPGRADE;
    char said[MACHINE_TEXT_CAP], pid[16];

    if (is_upgrade ? m->declines_upgrades : m->declines_reboots)
        return machine_decline(action, why);
    (void)snprintf(pid, sizeof(pid), "%d", (int)getpid());
    m->is_service = m->is_service || (run(argv, said) && strcmp(said, pid) == 0);
    if (!m->is_service)
        return fail(why,
                    "its daemon does not run as systemd's shoal.service; start the daemon with "
                    "systemctl, or with --no-cluster-%s to skip this node",
                    is_upgrade ? "upgrade" : "reboot");
    return COMMAND_DONE;
}

/* With a mistake in the configuration file, which may be newer than this process, no version starts. */
static bool could_start_again(char said[MACHINE_TEXT_CAP])
{
    const char *argv[ARGUMENTS_MAX + 2] = { NULL };
    struct buf line;
    size_t count = 0, at = 0;
    bool could = true; /* also if it cannot be checked */

    buf_init(&line, ARGUMENTS_LEN_MAX);
    if (file_read(AT_FDCWD, "/proc/self/cmdline", &line) == 0 && buf_append_byte(&line, 0) == 0) {
        for (; at + 1 < line.len && count < ARGUMENTS_MAX; count++) {
            argv[count] = (const char *)line.ptr + at;
            at += strlen(argv[count]) + 1;
        }
        argv[count] = "--check";
        could = at + 1 < line.len || run(argv, said);
    }
    buf_deinit(&line);
    return could;
}

/* --- The directory of guard.sh */

static struct path job_of(const struct machine *m)
{
    return path_of("%s/upgrade/job", m->state_dir);
}

static bool job_read(const struct machine *m, const char *name, char *out, size_t cap)
{
    int rc = file_read_text(path_of("%s/%s", job_of(m).text, name).text, out, cap);

    trim(out);
    return rc >= 0;
}

bool machine_is_installing(const struct machine *m)
{
    char text[8];

    return job_read(m, "run", text, sizeof(text)) && !job_read(m, "result", text, sizeof(text));
}

int machine_check_installation(const struct machine *m, struct errmsg *why)
{
    DIR *saved =
        machine_is_installing(m) ? opendir(path_of("%s/previous", job_of(m).text).text) : NULL;
    struct release_file file;
    int rc = 0;

    for (const struct dirent *e; saved != NULL && (e = readdir(saved)) != NULL;)
        if (release_file_parse(e->d_name, &file) && release_of(file.version) < RELEASE_PREVIOUS)
            rc = errmsg_set(why, ERR_UNSUPPORTED,
                            "version %s cannot join a running cluster of %s; upgrade to %s first",
                            shoal_version, file.version, release_name(RELEASE_PREVIOUS).text);
    if (saved != NULL)
        closedir(saved);
    return rc;
}

static bool guard_runs(const struct machine *m)
{
    int fd = open(path_of("%s/lock", job_of(m).text).text, O_RDONLY | O_CLOEXEC);
    bool is_held = fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) < 0;

    fd_close(fd); /* was only locked */
    return is_held;
}

/* A second guard waits for the first, and then finds its result. So each has a name of its own. */
static bool guard_start(const struct machine *m, struct errmsg *why)
{
    struct path job = job_of(m), script = path_of("%s/guard.sh", job.text);
    char unit[64], seconds[16], said[MACHINE_TEXT_CAP];
    const char *const argv[] = { "systemd-run", unit,     "--collect", "--quiet", "/bin/sh",
                                 script.text,   job.text, seconds,     NULL };

    (void)snprintf(unit, sizeof(unit), "--unit=shoal-upgrade-%lld",
                   (long long)(clock_wall() / (wall_ns)NS_PER_MS));
    (void)snprintf(seconds, sizeof(seconds), "%d", MACHINE_READY_S);
    if (guard_runs(m) || run(argv, said))
        return true;
    (void)fail(why, "cannot start the installation: %.300s", said);
    return false;
}

/* `run` comes last: without it there was no job. */
static int job_write(const struct machine *m, const struct maintenance_command *command)
{
    struct path job = job_of(m), files = path_of("%s/new", job.text), file;
    int rc = state_file_remove(job.text, "run");

    if (rc == 0 || rc == -ENOENT)
        rc = tree_remove(job.text);
    if (rc == 0)
        rc = state_dir_make(files.text);
    if (rc == 0)
        rc = package_cache_find(m->state_dir, command->file->name, &file);
    if (rc == 0 && link(file.text, path_of("%s/%s", files.text, command->file->name).text) < 0)
        rc = err_errno();
    if (rc == 0)
        rc = dir_sync(files.text);
    if (rc == 0)
        rc = state_file_write(job.text, "shoal-install", slice_of_str(release_installer()));
    if (rc == 0)
        rc = state_file_write(job.text, "guard.sh", slice_of_str(guard_text));
    return rc < 0 ? rc : state_file_write(job.text, "run", id_slice(&command->run));
}

static enum command_outcome job_begin(struct machine *m, const struct maintenance_command *command,
                                      struct errmsg *why)
{
    enum command_outcome allowed = check_allowed(m, MAINTENANCE_UPGRADE, why);
    struct release_file file;
    int rc;

    if (allowed != COMMAND_DONE)
        return allowed;
    if (!release_file_parse(command->file->name, &file) ||
        version_compare(file.version, shoal_version) < 0)
        return fail(why, "the node runs %s, and %s is not a newer version", shoal_version,
                    command->file->name);
    rc = package_cache_verify(m->state_dir, command->file);
    if (rc == 0)
        rc = job_write(m, command);
    if (rc < 0)
        return fail(why, "cannot prepare the installation of %s: %s", command->file->name,
                    err_text(rc));
    log_info("upgrade", "installing %s", command->file->name);
    if (guard_start(m, why))
        return COMMAND_PENDING;
    IGNORE(
        state_file_write(job_of(m).text, "result", slice_of_str(why->text))); /* or it is retried */
    return COMMAND_FAILED;
}

/* --- Commands */

enum command_outcome machine_describe(struct machine *m, enum maintenance_action action,
                                      char system[MACHINE_TEXT_CAP], struct errmsg *why)
{
    const char *const argv[] = { "sh", "-c", release_installer(), "shoal-install", "system", NULL };
    enum command_outcome allowed = check_allowed(m, action, why);
    char said[MACHINE_TEXT_CAP];

    if (allowed != COMMAND_DONE)
        return allowed;
    if (machine_is_installing(m)) {
        (void)guard_start(m, why); /* it may have been killed; a failure shows in the same way */
        return COMMAND_PENDING;
    }
    if (!could_start_again(said))
        return fail(why, "its daemon would not start again: %.300s", said);
    if (action == MAINTENANCE_UPGRADE && !run(argv, system))
        return fail(why, "cannot detect the node's operating system: %.300s", system);
    return COMMAND_DONE;
}

enum command_outcome machine_install(struct machine *m, const struct maintenance_command *command,
                                     bool is_proven, struct errmsg *why)
{
    char run_id[ID_LEN + 2];
    bool is_ours =
        job_read(m, "run", run_id, sizeof(run_id)) && strcmp(run_id, command->run.text) == 0;

    if (is_ours && job_read(m, "result", why->text, sizeof(why->text)))
        return strcmp(why->text, INSTALLED) == 0 ? COMMAND_DONE : COMMAND_FAILED;
    if (!is_ours && !machine_is_installing(m))
        return job_begin(m, command, why);
    if (is_ours && is_proven) /* the next command tries again */
        IGNORE(state_file_write(job_of(m).text, "confirmed", slice_of_str("")));
    if (check_allowed(m, MAINTENANCE_UPGRADE, why) == COMMAND_DONE)
        (void)guard_start(m, why); /* the same */
    return COMMAND_PENDING;
}

enum command_outcome machine_reboot(struct machine *m, const struct maintenance_command *command,
                                    struct errmsg *why)
{
    static const char *const argv[] = { "systemctl", "reboot", NULL };
    char said[MACHINE_TEXT_CAP];
    enum command_outcome allowed;

    if (str_is_empty(command->boot_id) || m->boot_id[0] == '\0')
        return fail(why, "the node has no boot id, so a reboot could not be verified");
    if (strcmp(command->boot_id, m->boot_id) != 0)
        return COMMAND_DONE;
    if (m->is_rebooting)
        return COMMAND_PENDING;
    allowed = check_allowed(m, MAINTENANCE_REBOOT, why);
    if (allowed != COMMAND_DONE)
        return allowed;
    log_info("reboot", "rebooting this machine, as a manager has asked");
    m->is_rebooting = run(argv, said);
    return m->is_rebooting ? COMMAND_PENDING : fail(why, "the node cannot reboot: %.300s", said);
}
