/* Checks on a separate thread whether a host path or a CDI device exists, or whether a file server
 * answers. The thread and the caller each hold a reference to the check. The check is freed when
 * both references are released. */
#include "node/worker/host/source_check.h"

#include <dirent.h>
#include <mntent.h>
#include <netdb.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "runtime/host/cdi.h"
#include "runtime/host/tree.h"

#define CONNECT_S 3

struct source_check {
    atomic_int owners;
    struct source_report report; /* its strings point to `name` and `server` below */
    char name[SOURCE_NAME_LEN_MAX + 1], server[65];
};

void source_check_free(struct source_check *c)
{
    if (c != NULL && atomic_fetch_sub(&c->owners, 1) == 1)
        free(c);
}

/* --- Paths */

/* Returns whether the directory has any entries. "lost+found" does not count, because even a new
 * file system has it. */
static bool has_entries(const char *path)
{
    DIR *dir = opendir(path);
    const struct dirent *e = NULL;

    if (dir == NULL)
        return false;
    while ((e = readdir(dir)) != NULL &&
           (strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0 ||
            strcmp(e->d_name, "lost+found") == 0))
        ;
    (void)closedir(dir); /* an error cannot lose data, because nothing was written */
    return e != NULL;
}

static bool is_in_folder(const char *path, const char *folder)
{
    const size_t len = strlen(folder);

    return strncmp(path, folder, len) == 0 && (len == 1 || path[len] == '\0' || path[len] == '/');
}

bool source_type_is_shared(const char *type)
{
    static const char *const shared[] = {
        "9p",      "afs",       "beegfs",    "ceph",  "ceph-fuse", "cifs",     "davfs",
        "gcsfuse", "gfs2",      "glusterfs", "gpfs",  "juicefs",   "lizardfs", "lustre",
        "mfs",     "moosefs",   "nfs",       "nfs4",  "ocfs2",     "pvfs2",    "rclone",
        "s3fs",    "seaweedfs", "smb3",      "sshfs", "vboxsf",    "virtiofs",
    };
    const char *name = strncmp(type, "fuse.", 5) == 0 ? type + 5 : type;

    for (size_t i = 0; i < ARRAY_LEN(shared); i++)
        if (strcmp(name, shared[i]) == 0)
            return true;
    return false;
}

/* Notes whether the path is on a share, and copies the file server's address from the mount option
 * "addr", which NFS and CIFS have. If several mounts contain the path, the last one counts, because it
 * hides the earlier ones. */
static void find_share(struct source_check *c)
{
    char *path = realpath(c->name, NULL), line[8192];
    FILE *mounts = path == NULL ? NULL : setmntent("/proc/self/mounts", "re");
    struct mntent m;

    while (mounts != NULL && getmntent_r(mounts, &m, line, sizeof(line)) != NULL) {
        const char *option = hasmntopt(&m, "addr");

        if (!is_in_folder(path, m.mnt_dir))
            continue;
        c->report.is_shared = source_type_is_shared(m.mnt_type);
        option = option == NULL ? "" : option + strlen("addr=");
        (void)snprintf(c->server, sizeof(c->server), "%.*s", (int)strcspn(option, ","), option);
    }
    if (mounts != NULL)
        (void)endmntent(mounts); /* always succeeds */
    free(path);
}

static enum source_state check_path(struct source_check *c)
{
    struct stat st;

    if (stat(c->name, &st) < 0)
        return SOURCE_MISSING;
    find_share(c);
    if (S_ISDIR(st.st_mode) && !has_entries(c->name))
        return SOURCE_EMPTY;
    c->report.has_no_data = !c->report.is_shared && !tree_has_files(c->name);
    return S_ISDIR(st.st_mode) ? SOURCE_FOLDER : SOURCE_FILE;
}

static enum source_state check_cdi_device(const struct source_check *c)
{
    struct str_map all = { 0 };
    bool exists;

    cdi_list(&all);
    exists = str_map_get(&all, c->name) != NULL;
    str_map_clear(&all);
    return exists ? SOURCE_FILE : SOURCE_MISSING;
}

/* --- Servers */

static bool accepts_connection(const struct addrinfo *a)
{
    const struct timeval limit = { .tv_sec = CONNECT_S };
    int fd = socket(a->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool accepts = fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)) == 0 &&
                   connect(fd, a->ai_addr, a->ai_addrlen) == 0;

    fd_close(fd);
    return accepts;
}

/* Tries to connect to the file server. Prefers the server's IPv4 address, because mounting a
 * network share does the same. */
static enum source_state check_server(struct source_check *c)
{
    const char *host = strchr(c->name, ' ');
    struct addrinfo *all, *best;
    bool answers;

    if (host == NULL ||
        getaddrinfo(host + 1, path_of("%.*s", (int)(host - c->name), c->name).text,
                    &(struct addrinfo){ .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV },
                    &all) != 0)
        return SOURCE_MISSING;
    for (best = all; best->ai_family != AF_INET && best->ai_next != NULL;)
        best = best->ai_next;
    answers = getnameinfo(best->ai_addr, best->ai_addrlen, c->server, sizeof(c->server), NULL, 0,
                          NI_NUMERICHOST) == 0 &&
              accepts_connection(best);
    freeaddrinfo(all);
    return answers ? SOURCE_SERVER : SOURCE_MISSING;
}

/* --- The thread */

static void *run(void *check)
{
    struct source_check *c = check;

    c->report.state = c->name[0] == '/'              ? check_path(c)
                      : strchr(c->name, ' ') != NULL ? check_server(c)
                                                     : check_cdi_device(c);
    source_check_free(c);
    return NULL;
}

struct source_check *source_check_begin(const char *name)
{
    struct source_check *c = calloc(1, sizeof(*c));
    pthread_t thread;

    if (c == NULL)
        return NULL;
    atomic_init(&c->owners, 2);
    (void)snprintf(c->name, sizeof(c->name), "%s", name);
    c->report = (struct source_report){ .name = c->name, .server = c->server };
    if (pthread_create(&thread, NULL, run, c) != 0) {
        free(c);
        return NULL;
    }
    (void)pthread_detach(thread); /* cannot fail */
    return c;
}

const struct source_report *source_check_result(const struct source_check *c)
{
    return atomic_load(&c->owners) == 1 ? &c->report : NULL;
}
