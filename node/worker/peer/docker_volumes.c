/* node/worker/peer/docker_volumes.c - Measures volumes of Docker, which keeps the files of each in
 * DATA-ROOT/volumes/NAME/_data. */
#include "node/worker/peer/docker_volumes.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#include "base/check.h"
#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "node/worker/peer/absent_path.h"
#include "runtime/volume/retired.h"

/* The time limit for listing Docker's volumes. It is short, because a deploy waits for the list. */
#define LIST_NS   NS_PER_S
#define DEPTH_MAX 32

/* Docker's own packages, and the snap that Ubuntu offers. */
static const struct {
    const char *settings, *usual_root;
} installations[] = {
    { "/etc/docker/daemon.json", "/var/lib/docker" },
    { "/var/snap/docker/current/config/daemon.json", "/var/snap/docker/common/var-lib-docker" },
};

/* Docker does not start with settings that are not JSON, so its data is then in the usual place, if anywhere. */
static struct path find_data_root(const char *root, size_t installation)
{
    json_auto_t *settings =
        json_load_file(path_of("%s%s", root, installations[installation].settings).text, 0, NULL);

    return path_of("%s%.2048s", root,
                   str_or(json_string_value(json_object_get(settings, "data-root")),
                          installations[installation].usual_root));
}

struct walk {
    struct docker_volume volume;
    size_t entries;
    mono_ns deadline;
};

static void count(struct walk *w, const struct stat *st)
{
    const int64_t seconds = MIN(MAX(st->st_mtime, 0), INT64_MAX / (int64_t)NS_PER_S);

    w->entries++;
    w->volume.size += (uint64_t)st->st_blocks * 512;
    w->volume.written_at = MAX(w->volume.written_at, seconds * (int64_t)NS_PER_S);
}

/* Takes `fd`, which may be negative. */
static void walk(struct walk *w, int fd, unsigned depth)
{
    DIR *dir = fd < 0 || depth == DEPTH_MAX ? NULL : fdopendir(fd);
    const struct dirent *entry;
    struct stat st;

    if (dir == NULL) {
        fd_close(fd);
        w->volume.is_partial = true;
        return;
    }
    while ((entry = readdir(dir)) != NULL) {
        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0 ||
            fstatat(fd, entry->d_name, &st, AT_SYMLINK_NOFOLLOW) < 0)
            continue;
        if (w->entries > 0 && clock_mono() > w->deadline) {
            w->volume.is_partial = true;
            break;
        }
        count(w, &st);
        if (S_ISDIR(st.st_mode))
            walk(w,
                 openat(fd, entry->d_name,
                        O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_NOATIME | O_CLOEXEC),
                 depth + 1);
    }
    (void)closedir(dir); /* nothing was written */
}

static int read_volume(const char *data_root, const char *name, mono_ns deadline,
                       struct docker_volumes *out)
{
    struct walk w = { .deadline = deadline };
    struct docker_volume *added;

    /* The name comes from another node, and must not lead out of Docker's volumes. */
    if (name[0] == '\0' || name[0] == '.' || strchr(name, '/') != NULL ||
        out->list.count == DOCKER_VOLUMES_MAX)
        return 0;
    walk(&w,
         open(path_of("%s/volumes/%.253s/_data", data_root, name).text,
              O_RDONLY | O_DIRECTORY | O_NOATIME | O_CLOEXEC),
         0);
    if (w.entries == 0)
        return 0;
    added = LIST_ADD(&out->list);
    if (added == NULL)
        return -ENOMEM;
    *added = w.volume;
    return str_set(&added->name, name);
}

static bool has_own_volume(const char *state_dir, const char *name)
{
    const struct path data = path_of("%s/runtime/volumes/%.253s/_data", state_dir, name);

    return strchr(name, '/') == NULL && access(data.text, F_OK) == 0 &&
           !retired_is_vacant(data.text);
}

int docker_volumes_read(const char *root, const char *state_dir, const struct docker_question *q,
                        mono_ns deadline, struct docker_volumes *out)
{
    int rc = 0;

    *out = (struct docker_volumes){ 0 };
    for (size_t i = 0; i < ARRAY_LEN(installations); i++) {
        const struct path data_root = find_data_root(root, i);

        for (size_t k = 0; k < q->names.count && rc == 0; k++)
            rc = read_volume(data_root.text, str_or_empty(q->names.items[k]), deadline, out);
    }
    for (size_t i = 0; i < q->names.count && rc == 0; i++)
        if (has_own_volume(state_dir, str_or_empty(q->names.items[i])))
            rc = str_list_append(&out->of_shoal, q->names.items[i]);
    for (size_t i = 0; i < q->paths.count && rc == 0; i++) {
        const enum path_presence found = path_presence(root, str_or_empty(q->paths.items[i]));

        if (found != PATH_MAY_EXIST)
            rc = str_list_append(found == PATH_IS_ABSENT ? &out->absent : &out->away,
                                 q->paths.items[i]);
    }
    return rc;
}

/* --- On a thread */

struct listing {
    uv_work_t work;
    struct path state_dir;
    struct docker_question question;
    struct docker_volumes found;
    mono_ns deadline;
    int err;
    docker_volumes_done done;
    void *owner;
};

static void read_on_worker(uv_work_t *work)
{
    struct listing *l = work->data;

    l->err = docker_volumes_read("", l->state_dir.text, &l->question, l->deadline, &l->found);
}

static void on_read(uv_work_t *work, int status)
{
    struct listing *l = work->data;

    l->done(l->owner, status < 0 ? status : l->err, &l->found);
    fields_deinit(&docker_question_type, &l->question);
    fields_deinit(&docker_volumes_type, &l->found);
    free(l);
}

int docker_volumes_list(uv_loop_t *loop, const char *state_dir, const struct docker_question *q,
                        docker_volumes_done done, void *owner)
{
    struct listing *l = malloc(sizeof(*l));

    if (l == NULL)
        return -ENOMEM;
    *l = (struct listing){ .work.data = l,
                           .state_dir = path_of("%s", state_dir),
                           .deadline = clock_mono() + LIST_NS,
                           .done = done,
                           .owner = owner };
    if (fields_copy(&docker_question_type, q, &l->question) < 0) {
        free(l);
        return -ENOMEM;
    }
    CHECK(uv_queue_work(loop, &l->work, read_on_worker, on_read) == 0);
    return 0;
}
