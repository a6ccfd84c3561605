/* node/shared/backup/backup_dir.c - Keeps a manager's scheduled backups in a directory, and removes the
 * oldest. */
#include "node/shared/backup/backup_dir.h"

#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/state_file.h"
#include "node/shared/backup/backup_file.h"

#define NAME_LEN_MAX 80
#define PREFIX_LEN   (sizeof("shoal--") - 1 + ID_LEN)
#define TIME_FORMAT  "%Y%m%dT%H%M%SZ"

static void name_of(const struct id *node, time_t time, char out[NAME_LEN_MAX])
{
    char text[32] = "";
    struct tm tm;

    if (gmtime_r(&time, &tm) != NULL)
        (void)strftime(text, sizeof(text), TIME_FORMAT, &tm); /* it fits */
    (void)snprintf(out, NAME_LEN_MAX, "shoal-%s-%s.backup", node->text, text);
}

/* 0: name_of() does not make that name. */
static time_t time_of(const struct id *node, const char *name)
{
    char expected[NAME_LEN_MAX];
    struct tm tm = { 0 };
    time_t time;

    if (strlen(name) < PREFIX_LEN || strptime(name + PREFIX_LEN, TIME_FORMAT, &tm) == NULL)
        return 0;
    time = timegm(&tm);
    name_of(node, time, expected);
    return time > 0 && strcmp(name, expected) == 0 ? time : 0;
}

struct survey {
    size_t count;
    time_t oldest; /* other than the one of `now`; 0: none */
    time_t newest; /* up to `now`; 0: none */
};

static struct survey survey(const char *dir, const struct id *node, time_t now)
{
    struct survey s = { 0 };
    const struct dirent *entry;
    DIR *d = opendir(dir);

    if (d == NULL)
        return s;
    while ((entry = readdir(d)) != NULL) { /* NOLINT(concurrency-mt-unsafe): `d` is not shared */
        time_t time = time_of(node, entry->d_name);

        if (time == 0)
            continue;
        s.count++;
        if (time != now && (s.oldest == 0 || time < s.oldest))
            s.oldest = time;
        if (time <= now)
            s.newest = MAX(s.newest, time);
    }
    (void)closedir(d); /* read only */
    return s;
}

wall_ns backup_dir_newest(const char *dir, const struct id *node, wall_ns now)
{
    return survey(dir, node, now / (wall_ns)NS_PER_S).newest * (wall_ns)NS_PER_S;
}

static const char *path_of(const char *dir, const struct id *node, time_t time, char out[PATH_MAX])
{
    char name[NAME_LEN_MAX];

    name_of(node, time, name);
    (void)snprintf(out, PATH_MAX, "%s/%s", dir, name);
    return out;
}

static int write_draft(const char *path, const struct backup_draft *draft, struct errmsg *why)
{
    struct backup verified = { 0 };
    struct buf bytes;
    int rc;

    buf_init(&bytes, BACKUP_LEN_MAX);
    rc = backup_encode(draft, &bytes);
    rc = rc < 0 ? errmsg_system(why, rc, "cannot encode the backup")
                : backup_file_write(path, buf_slice(&bytes), draft->key, &verified, why);
    backup_deinit(&verified);
    buf_deinit(&bytes);
    return rc;
}

int backup_dir_add(const char *dir, const struct backup_draft *draft, unsigned keep,
                   struct errmsg *why)
{
    const struct id *node = &draft->record.node;
    time_t now = draft->record.created_at / (wall_ns)NS_PER_S;
    char path[PATH_MAX];
    int rc = state_dir_make(dir);

    if (rc < 0)
        return errmsg_system(why, rc, "cannot create the directory");
    rc = write_draft(path_of(dir, node, now, path), draft, why);
    if (rc < 0)
        return rc;
    for (struct survey s = survey(dir, node, now); s.count > keep; s = survey(dir, node, now))
        if (unlink(path_of(dir, node, s.oldest, path)) < 0)
            return errmsg_system(why, err_errno(), "cannot remove the old backup %s", path);
    return 0;
}
