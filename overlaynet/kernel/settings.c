/* One file for each setting, replaced as a whole: a crash leaves no half of a record. */
#include "overlaynet/kernel/settings.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "overlaynet/kernel/netns.h"

#define NAMESPACE "namespace"

static int read_number(const char *path)
{
    uint64_t value;

    return file_read_number(path, &value) < 0 || value > INT_MAX ? SETTING_NONE : (int)value;
}

int setting_read(const char *name)
{
    return read_number(path_of("/proc/sys/net/%s", name).text);
}

int setting_write(const char *name, int value)
{
    char text[16];
    int rc;

    (void)snprintf(text, sizeof(text), "%d", value);
    rc = netns_sysctl(name, text);
    return rc == -ENOENT ? 0 : rc;
}

static struct path record_dir(const char *run_dir)
{
    return path_of("%s/sysctl", run_dir);
}

/* The name of an interface may have a dot, but no colon. */
static struct path record_file(const char *run_dir, const char *name)
{
    struct path file = path_of("%s", name);

    for (char *slash = strchr(file.text, '/'); slash != NULL; slash = strchr(slash, '/'))
        *slash = ':';
    return path_of("%s/%s", record_dir(run_dir).text, file.text);
}

int setting_recorded(const char *run_dir, const char *name)
{
    return read_number(record_file(run_dir, name).text);
}

int setting_record(const char *run_dir, const char *name, int value)
{
    char text[16];
    int rc;

    if (setting_recorded(run_dir, name) == value)
        return 0;
    rc = dir_make(record_dir(run_dir).text, 0700);
    if (rc < 0)
        return rc;
    (void)snprintf(text, sizeof(text), "%d\n", value);
    return file_replace(record_file(run_dir, name).text, slice_of_str(text), 0600, FILE_CACHED);
}

int setting_change(const char *run_dir, const char *name, int value)
{
    int present = setting_read(name);
    int rc;

    if (present == SETTING_NONE || present == value)
        return 0;
    rc = setting_record(run_dir, name, present);
    return rc < 0 ? rc : setting_write(name, value);
}

/* The inode numbers of all namespaces have the highest of 32 bits set. */
static int own_namespace(void)
{
    struct stat st;

    return stat("/proc/thread-self/ns/net", &st) < 0 ? -errno : (int)(st.st_ino & INT_MAX);
}

int settings_record_namespace(const char *run_dir)
{
    int own = own_namespace();

    return own < 0 ? own : setting_record(run_dir, NAMESPACE, own);
}

bool settings_are_of_other_namespace(const char *run_dir)
{
    int recorded = setting_recorded(run_dir, NAMESPACE);

    return recorded != SETTING_NONE && recorded != own_namespace();
}

static int delete_file(UNUSED void *arg, int dir_fd, const char *name)
{
    return unlinkat(dir_fd, name, 0) < 0 ? -errno : 0;
}

void settings_forget(const char *run_dir)
{
    struct path dir = record_dir(run_dir);

    if (dir_each(dir.text, delete_file, NULL) == 0)
        (void)rmdir(dir.text); /* an empty one records nothing */
}
