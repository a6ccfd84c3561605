/* node/daemon/leftovers.c - Removes what a stopped daemon has left on the host for the next one. */
#include "node/daemon/leftovers.h"

#include <errno.h>
#include <limits.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/sys/socket.h"
#include "mirror/state/leases.h"
#include "node/worker/host/api_socket.h"
#include "node/worker/host/start_guard.h"
#include "node/worker/storage/replication/mirror_support.h"
#include "runtime/host/cgroup.h"
#include "runtime/host/conmon_cgroup.h"
#include "runtime/host/tree.h"

#define EXIT_WAIT_MS 3000 /* all of it only if another daemon has the same parent group */
#define EXIT_POLL_MS 10

/* --- Containers and control groups */

struct groups {
    struct cgroup_host host;
    const char *parent;
};

/* False: this host has no control groups that the runtime could have used. */
static bool find_groups(const struct daemon_options *o, struct groups *out)
{
    struct errmsg ignored;

    out->parent = o->cgroup_parent == NULL ? "/shoal" : o->cgroup_parent;
    return cgroup_detect(&out->host, &ignored) == 0;
}

/* A container has a directory here from before its start until after its end. */
static struct path bundles_of(const struct daemon_options *o)
{
    return path_of("%s/runtime/containers", o->run_dir);
}

bool leftovers_have_containers(const struct daemon_options *options)
{
    return dir_check_empty(bundles_of(options).text) == -ENOTEMPTY;
}

static int kill_container(void *arg, UNUSED int dir_fd, const char *id)
{
    const struct groups *g = arg;
    char long_id[CONTAINER_LONG_ID_LEN + 1];

    container_long_id(id, long_id);
    cgroup_remove(&g->host, path_of("%s/" CONTAINER_CGROUP_FORMAT, g->parent, long_id).text);
    cgroup_remove(&g->host, path_of("%s/%s", g->parent, id).text); /* of an earlier version */
    return 0;
}

void leftovers_kill_containers(const struct daemon_options *options)
{
    struct groups g;

    if (find_groups(options, &g))
        IGNORE(dir_each(bundles_of(options).text, kill_container, &g)); /* it may not exist */
}

static void note_member(void *arg, UNUSED pid_t pid)
{
    *(bool *)arg = true;
}

/* Monitors and the traffic process are members until a moment after they have released their locks. */
static void await_monitors(const struct groups *g)
{
    for (unsigned waited = 0; waited < EXIT_WAIT_MS; waited += EXIT_POLL_MS) {
        bool has_member = false;

        cgroup_each_process(&g->host, path_of("%s/_conmon", g->parent).text, note_member,
                            &has_member);
        if (!has_member)
            return;
        uv_sleep(EXIT_POLL_MS);
    }
}

static void remove_groups(const struct daemon_options *o)
{
    struct conmon_cgroup monitors;
    struct errmsg ignored;
    struct groups g;

    if (!find_groups(o, &g) || conmon_cgroup_open(&monitors, g.host.layout, g.parent, &ignored) < 0)
        return;
    await_monitors(&g);
    conmon_cgroup_remove(&monitors);
    conmon_cgroup_close(&monitors);
    cgroup_remove_empty(&g.host, g.parent);
}

/* --- The run directory */

/* Returns 1 and the first mount below `dir`, 0 if there is none, or an error. */
static int find_mount_below(const char *dir, struct path *out)
{
    FILE *mounts = setmntent("/proc/self/mounts", "re");
    size_t len = strlen(dir);
    char line[4 * PATH_MAX];
    struct mntent entry;
    int found = 0;

    if (mounts == NULL) /* a chroot may have no /proc; tree_remove() enters no mount */
        return errno == ENOENT ? 0 : err_errno();
    while (!found && getmntent_r(mounts, &entry, line, sizeof(line)) != NULL) {
        found = strncmp(entry.mnt_dir, dir, len) == 0 && entry.mnt_dir[len] == '/' &&
                strlen(entry.mnt_dir) < PATH_MAX;
        if (found)
            *out = path_of("%s", entry.mnt_dir);
    }
    (void)endmntent(mounts); /* always 1 */
    return found;
}

/* Nothing is deleted while anything is mounted there: it may be a user's data. */
static int remove_part(const char *path, struct errmsg *why)
{
    char dir[PATH_MAX];
    struct path mounted;
    int rc;

    if (realpath(path, dir) == NULL)
        return errno == ENOENT ? 0 : errmsg_system(why, -errno, "%s", path);
    while ((rc = find_mount_below(dir, &mounted)) > 0) {
        /* Otherwise, unmounting a copy of the host's mounts would unmount the originals too. */
        if (mount(NULL, mounted.text, NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
            umount2(mounted.text, MNT_DETACH) < 0)
            return errmsg_system(why, -errno, "cannot unmount %s", mounted.text);
    }
    if (rc == 0)
        rc = tree_remove(path);
    return rc < 0 ? errmsg_system(why, rc, "cannot remove %s", path) : 0;
}

static void remove_sockets(const struct daemon_options *o)
{
    char target[PATH_MAX] = "";
    struct stat st;

    if (o->docker_socket != NULL && readlink(o->docker_socket, target, sizeof(target) - 1) > 0 &&
        strcmp(target, o->socket) == 0)
        (void)unlink(o->docker_socket); /* a link to nothing does no harm */
    if (lstat(o->socket, &st) == 0 && S_ISSOCK(st.st_mode) && socket_probe(o->socket) == 0)
        (void)unlink(o->socket); /* of a daemon that was killed; usually there is none */
}

int leftovers_remove(const struct daemon_options *options, struct errmsg *why)
{
    static const char *const parts[] = { "runtime", "task-api", "task-tokens",
                                         "frozen",  LEASES_DIR, MIRROR_TEST_PASSED };
    int rc = 0;

    /* The guard exits without this file. */
    (void)unlink(path_of("%s/" LEASES_DIR "/" LEASES_FILE, options->run_dir).text);
    remove_groups(options);
    remove_sockets(options);
    starts_forget(options->run_dir);
    if (api_socket_is_at(options->run_dir, options->state_dir))
        return 0; /* then "runtime" has the images and volumes too */
    for (size_t i = 0; rc == 0 && i < ARRAY_LEN(parts); i++)
        rc = remove_part(path_of("%s/%s", options->run_dir, parts[i]).text, why);
    if (rc == 0)
        (void)rmdir(options->run_dir); /* unless it is a mount point, or others have files there */
    return rc;
}
