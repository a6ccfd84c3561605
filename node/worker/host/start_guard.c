/* node/worker/host/start_guard.c - Counts failed starts, and looks for the mount of the state directory. */
#include "node/worker/host/start_guard.h"

#include <inttypes.h>
#include <limits.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/text/parse.h"
#include "base/time/backoff.h"

#define FAILURES_MAX 1000000

/* --- Failed starts */

static struct path starts_file(const char *run_dir)
{
    return path_of("%s/starts", run_dir);
}

unsigned starts_take_failures(const char *run_dir, mono_ns now)
{
    char text[64];
    const char *at = text;
    uint64_t began;

    if (file_read_text(starts_file(run_dir).text, text, sizeof(text)) < 0)
        return 0;
    starts_forget(run_dir);
    if (!take_uint(&at, 0, now, &began) || *at != ' ' || now - began >= START_STABLE_S * NS_PER_S)
        return 0;
    return (unsigned)MIN(leading_uint(at + 1), (uint64_t)FAILURES_MAX) + 1;
}

unsigned starts_pause_s(unsigned failures)
{
    if (failures <= START_FREE_FAILURES)
        return 0;
    return (unsigned)(backoff_doubling(NS_PER_S, START_PAUSE_MAX_S * NS_PER_S,
                                       failures - START_FREE_FAILURES) /
                      NS_PER_S);
}

void starts_note(const char *run_dir, unsigned failures, mono_ns now)
{
    char text[64];

    (void)snprintf(text, sizeof(text), "%" PRIu64 " %u\n", now, failures);
    if (dir_make(run_dir, 0711) == 0)
        IGNORE(file_write(starts_file(run_dir).text, slice_of_str(text), 0600));
}

void starts_forget(const char *run_dir)
{
    (void)unlink(starts_file(run_dir).text); /* it may be absent */
}

/* --- Mounts */

/* Resolves the links in as much of the path as exists. */
static struct path resolved(const char *path)
{
    struct path known = path_of("%s", path);
    char real[PATH_MAX];
    size_t len = strlen(known.text);

    while (len > 0 && realpath(known.text, real) == NULL) {
        const char *slash = strrchr(known.text, '/');

        len = slash == NULL ? 0 : (size_t)(slash - known.text);
        known.text[len] = '\0';
    }
    return path_of("%s%s", len > 0 ? real : "", path + len);
}

static bool is_within(const char *path, const char *top)
{
    size_t len = strlen(top);

    return strncmp(path, top, len) == 0 && (path[len] == '\0' || path[len] == '/');
}

static bool is_listed(const char *mounts, const char *point)
{
    FILE *table = setmntent(mounts, "re");
    char line[2 * PATH_MAX];
    struct mntent entry;
    bool is_found = false;

    if (table == NULL)
        return true; /* nothing shows that it is missing */
    while (!is_found && getmntent_r(table, &entry, line, sizeof(line)) != NULL)
        is_found = strcmp(entry.mnt_dir, point) == 0;
    (void)endmntent(table);
    return is_found;
}

int start_check_mounts(const char *dir, const char *fstab, const char *mounts, struct errmsg *why)
{
    const struct path real = resolved(dir);
    FILE *table = setmntent(fstab, "re");
    char line[2 * PATH_MAX];
    struct mntent entry;
    int rc = 0;

    if (table == NULL)
        return 0;
    while (rc == 0 && getmntent_r(table, &entry, line, sizeof(line)) != NULL) {
        struct path point;

        if (entry.mnt_dir[0] != '/' || hasmntopt(&entry, MNTOPT_NOAUTO) != NULL)
            continue;
        point =
            path_of("%s", entry.mnt_dir); /* not resolved: another mount, as of NFS, may block */
        for (size_t len = strlen(point.text); len > 0 && point.text[len - 1] == '/'; len--)
            point.text[len - 1] = '\0';
        if (point.text[0] != '\0' && is_within(real.text, point.text) &&
            !is_listed(mounts, point.text))
            rc = errmsg_set(why, ERR_UNAVAILABLE,
                            "the state directory %.200s is on %.200s, which is not mounted; mount "
                            "it, or remove it from %s",
                            dir, point.text, fstab);
    }
    (void)endmntent(table);
    return rc;
}
