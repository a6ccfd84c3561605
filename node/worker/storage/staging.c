/* Changes the directory of a copy by steps that survive a crash. staging.h has its layout. */
#include "node/worker/storage/staging.h"

#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "base/sys/file.h"
#include "base/sys/process.h"
#include "base/sys/state_file.h"
#include "base/text/parse.h"
#include "node/shared/object/deletion.h"
#include "node/worker/storage/data_dir.h"
#include "node/worker/storage/reserve.h"
#include "runtime/host/tree.h"

#define COPY_PREFIX     "copy-"
#define LINK_TIMEOUT_MS (UINT64_C(3600) * 1000)

static bool exists(const char *path)
{
    return access(path, F_OK) == 0;
}

static int note_copy(void *arg, UNUSED int dir_fd, const char *name)
{
    uint64_t *newest = arg;

    if (strncmp(name, COPY_PREFIX, strlen(COPY_PREFIX)) == 0)
        *newest = MAX(*newest, leading_uint(name + strlen(COPY_PREFIX)));
    return 0;
}

/* Returns the time in the name of the last complete copy, or 0 if there is none. */
static uint64_t newest_copy(const char *dir)
{
    uint64_t newest = 0;

    IGNORE(dir_each(dir, note_copy, &newest));
    return newest;
}

static struct path copy_path(const char *dir, uint64_t time)
{
    return path_of("%s/" COPY_PREFIX "%" PRIu64, dir, time);
}

static int link_copy(const char *dir, uint64_t time, struct errmsg *f)
{
    struct path from = copy_path(dir, time), to = path_of("%s/linking", dir);
    int status = 0, rc = tree_remove(to.text);
    struct buf output;

    buf_init(&output, 300);
    if (rc == 0)
        rc = process_run((const char *const[]){ "cp", "-al", "--", from.text, to.text, NULL }, NULL,
                         -1, LINK_TIMEOUT_MS, &output, &status);
    if (rc == 0 && status != 0)
        rc = errmsg_set(f, -EIO, "cannot link the files of the last copy: %.*s", (int)output.len,
                        output.len == 0 ? "" : (const char *)buf_slice(&output).ptr);
    buf_deinit(&output);
    return rc < 0 ? rc : file_rename(to.text, path_of("%s/data", dir).text);
}

/* --- Completing a copy, or a set of them
 *
 * A set is complete from the moment at which all its directories have a `ready` of the same
 * time. A crash may interrupt the renames that follow, so each function that uses such a
 * directory finishes them first. `ready` is removed before data/ is changed again. */

static pthread_mutex_t sets_lock = PTHREAD_MUTEX_INITIALIZER;

static int write_request(const char *dir, const char *name, const struct volume_sync *request)
{
    struct buf bytes;
    int rc;

    buf_init(&bytes, LINK_HEADER_LEN_MAX);
    rc = fields_encode(&volume_sync_type, request, &bytes, NULL);
    if (rc == 0)
        rc = state_file_write(dir, name, buf_slice(&bytes));
    buf_deinit(&bytes);
    return rc;
}

static int read_request(const char *dir, const char *name, struct volume_sync *out)
{
    struct buf bytes;
    int rc;

    buf_init(&bytes, LINK_HEADER_LEN_MAX);
    rc = state_file_read(dir, name, &bytes);
    if (rc == 0)
        rc = fields_decode(&volume_sync_type, buf_slice(&bytes), out, NULL);
    buf_deinit(&bytes);
    return rc;
}

static int complete(const char *dir, const struct volume_sync *request, const char *data_dir)
{
    /* The sender's clock may have been set back. */
    uint64_t time = MAX((uint64_t)MAX(request->taken_at, 1), newest_copy(dir) + 1);
    int rc = write_request(dir, "meta", request);

    return rc < 0 ? rc : data_dir_rename(data_dir, copy_path(dir, time).text);
}

static struct path sibling_of(const char *dir, const struct id *id)
{
    return path_of("%s/../%s", dir, id->text);
}

enum set_step { SET_CHECK, SET_RENAME, SET_TIDY };

/* ERR_NOT_FOUND: this copy is not ready. */
static int step_member(const char *dir, wall_ns taken_at, enum set_step step)
{
    const struct path data = path_of("%s/data", dir);
    struct volume_sync ready = { 0 };
    int rc = read_request(dir, "ready", &ready);

    if (rc == -ENOENT || (rc == 0 && ready.taken_at != taken_at))
        rc = ERR_NOT_FOUND;
    else if (rc == 0 && step == SET_RENAME && exists(data.text))
        rc = complete(dir, &ready, data.text);
    else if (rc == 0 && step == SET_TIDY)
        rc = state_file_remove(dir, "ready");
    fields_deinit(&volume_sync_type, &ready);
    return rc;
}

/* Completes the set of `dir` if all its copies are ready, and then returns 1. Otherwise, with
 * `leaves`, this copy's `ready` is removed, so that the set can never be completed. */
static int settle(const char *dir, bool leaves)
{
    struct volume_sync own = { 0 };
    int rc;

    if (!exists(path_of("%s/ready", dir).text))
        return 0;
    CHECK(pthread_mutex_lock(&sets_lock) == 0);
    rc = read_request(dir, "ready", &own);
    for (enum set_step step = SET_CHECK; step <= SET_TIDY; step++)
        for (size_t i = 0; i < own.set.count && rc == 0; i++)
            rc = step_member(sibling_of(dir, &own.set.items[i]).text, own.taken_at, step);
    if (rc == 0)
        rc = 1;
    else if (rc == ERR_NOT_FOUND || (rc == -ENOENT && own.set.count == 0))
        rc = leaves ? state_file_remove(dir, "ready") : 0;
    CHECK(pthread_mutex_unlock(&sets_lock) == 0);
    fields_deinit(&volume_sync_type, &own);
    return rc;
}

/* --- The calls */

int staging_prepare(const char *dir, uint64_t room, const struct disk_limit *min_free,
                    struct errmsg *f)
{
    struct path data = path_of("%s/data", dir);
    int rc = settle(dir, /*leaves=*/true);
    uint64_t newest = newest_copy(dir);

    if (rc >= 0)
        rc = dir_make(dir, 0700);
    if (rc == 0 && !exists(data.text))
        rc = newest == 0 ? dir_make(data.text, 0700) : link_copy(dir, newest, f);
    if (rc == 0 && !reserve_has_room(dir, room, min_free))
        rc = -ENOSPC;
    return rc < 0 && f->text[0] == '\0' ? errmsg_system(f, rc, "%s", dir) : rc;
}

void staging_drop_partial(const char *dir)
{
    const struct path data = path_of("%s/data", dir);
    const char *const argv[] = { "find", data.text, "-type", "f", "-links", "1", "-delete", NULL };
    struct buf output;
    int status;

    if (settle(dir, /*leaves=*/true) < 0)
        return; /* data/ may belong to a complete set */
    buf_init(&output, 300);
    IGNORE(process_run(argv, NULL, -1, LINK_TIMEOUT_MS, &output, &status));
    buf_deinit(&output);
}

struct path staging_name(const char *dir)
{
    struct path name = { "" };
    struct buf bytes;

    buf_init(&bytes, VOLUME_NAME_LEN_MAX);
    if (state_file_read(dir, "volume", &bytes) == 0 && bytes.len > 0)
        name = path_of("%.*s", (int)bytes.len, (const char *)bytes.ptr);
    buf_deinit(&bytes);
    return name;
}

int staging_set_name(const char *dir, const char *volume, struct errmsg *f)
{
    int rc = strcmp(staging_name(dir).text, volume) == 0
                 ? 0
                 : state_file_write(dir, "volume", slice_of_str(volume));

    return rc < 0 ? errmsg_system(f, rc, "%s/volume", dir) : 0;
}

uint64_t staging_epoch(const char *dir)
{
    uint64_t epoch = 0;

    return file_read_number(path_of("%s/epoch", dir).text, &epoch) < 0 ? 0 : epoch;
}

int staging_set_epoch(const char *dir, uint64_t epoch, struct errmsg *f)
{
    int rc =
        epoch <= staging_epoch(dir)
            ? 0
            : state_file_write(dir, "epoch", slice_of_str(path_of("%" PRIu64 "\n", epoch).text));

    return rc < 0 ? errmsg_system(f, rc, "%s/epoch", dir) : 0;
}

/* A full disk may refuse a new name, but not a removal. */
int staging_discard(const char *dir, struct errmsg *f)
{
    uint64_t time;
    int rc = settle(dir, /*leaves=*/true);

    while (rc >= 0 && (time = newest_copy(dir)) != 0)
        rc = data_dir_rename(copy_path(dir, time).text,
                             path_of("%s/discarded-%" PRIu64, dir, time).text);
    if (rc < 0)
        rc = tree_remove(dir);
    return rc < 0 ? errmsg_system(f, rc, "cannot delete the copy in %s", dir) : 0;
}

static int remove_older(void *arg, UNUSED int dir_fd, const char *name)
{
    const char *dir = arg;
    uint64_t time = 0;

    (void)note_copy(&time, -1, name);
    if (time != 0 &&
        deletion_refusal(&(struct deletion){
            .cause = DELETION_REPLACED, .own = time, .other = newest_copy(dir) }) == NULL)
        tree_remove_leftover(copy_path(dir, time).text);
    return 0;
}

int staging_take(const char *dir, const struct volume_sync *meta, const char *data_dir,
                 struct background_job *bg)
{
    int rc = file_system_sync(dir); /* `dir` is new, and must outlast a crash */

    if (rc == 0)
        rc = write_request(dir, "meta", meta);
    if (rc == 0)
        rc = data_dir_vacate(bg, data_dir, copy_path(dir, newest_copy(dir) + 1).text);
    return rc < 0 ? errmsg_system(&bg->errmsg, rc, "cannot move %s", data_dir) : 0;
}

static void remove_replaced(struct path dir)
{
    IGNORE(dir_each(dir.text, remove_older, dir.text)); /* the next copy tries again */
}

static int offer_to_set(const char *dir, const struct volume_sync *request)
{
    int rc = write_request(dir, "ready", request);

    if (rc == 0)
        rc = settle(dir, /*leaves=*/false);
    for (size_t i = 0; i < request->set.count && rc == 1; i++)
        remove_replaced(sibling_of(dir, &request->set.items[i]));
    return rc;
}

int staging_sync(const char *dir, const struct volume_sync *request, struct errmsg *f)
{
    int rc = file_system_sync(dir);

    if (rc == 0 && request->set.count > 0) {
        rc = offer_to_set(dir, request);
    } else if (rc == 0 && request->taken_at != 0) {
        rc = complete(dir, request, path_of("%s/data", dir).text);
        remove_replaced(path_of("%s", dir));
    }
    return rc < 0 ? errmsg_system(f, rc, "cannot write the copy to disk") : 0;
}

/* Returns the time of the copy that was noted for installing and has left the directory, or 0. */
static uint64_t installed_copy(const char *dir)
{
    uint64_t time = 0;

    if (file_read_number(path_of("%s/installed", dir).text, &time) < 0)
        return 0;
    return exists(copy_path(dir, time).text) || newest_copy(dir) > time ? 0 : time;
}

int staging_describe(const char *dir, struct volume_sync *out, struct errmsg *f)
{
    struct volume_sync unwanted = { 0 };
    uint64_t newest = 0;
    int rc = settle(dir, /*leaves=*/false);

    if (rc >= 0)
        rc = dir_each(dir, note_copy, &newest);
    if (rc < 0 && rc != -ENOENT)
        return errmsg_system(f, rc, "cannot read %s", dir);
    if (installed_copy(dir) != 0)
        return 0;
    if (newest == 0)
        return errmsg_set(f, ERR_NOT_FOUND, "there is no complete copy in %s", dir);
    rc = read_request(dir, "meta", out != NULL ? out : &unwanted);
    fields_deinit(&volume_sync_type, &unwanted);
    return rc < 0 ? errmsg_system(f, rc, "%s/meta", dir) : 1;
}

int staging_install(const char *dir, const char *data_dir, struct background_job *bg)
{
    int rc = settle(dir, /*leaves=*/true);
    uint64_t time = newest_copy(dir);

    /* The files in data/ are hard links to those of the complete copy. Remove them, or the
     * installed files would have too high a link count. */
    if (rc >= 0)
        rc = tree_remove(path_of("%s/data", dir).text);
    if (rc == 0)
        rc = state_file_write(dir, "installed", slice_of_str(path_of("%" PRIu64 "\n", time).text));
    if (rc == 0)
        rc = data_dir_fill(bg, copy_path(dir, time).text, data_dir);
    return rc < 0 ? errmsg_system(&bg->errmsg, rc, "cannot move the copy to %s", data_dir) : 0;
}

int staging_uninstall(const char *dir, const char *data_dir, struct background_job *bg)
{
    uint64_t time = installed_copy(dir);
    int rc = time == 0 || !exists(data_dir)
                 ? 0
                 : data_dir_vacate(bg, data_dir, copy_path(dir, time).text);

    return rc < 0
               ? errmsg_system(&bg->errmsg, rc, "cannot undo the move of the copy to %s", data_dir)
               : time != 0;
}

int staging_give_back(const char *dir, const char *data_dir, struct background_job *bg)
{
    int rc = staging_has_begun_install(dir) ? state_file_remove(dir, "installed") : 0;

    if (rc == 0)
        rc = data_dir_fill(bg, staging_files(dir).text, data_dir);
    return rc < 0
               ? errmsg_system(&bg->errmsg, rc,
                               "cannot move the data back to its original directory %s", data_dir)
               : 0;
}

bool staging_has_begun_install(const char *dir)
{
    return exists(path_of("%s/installed", dir).text);
}

struct path staging_files(const char *dir)
{
    return copy_path(dir, newest_copy(dir));
}
