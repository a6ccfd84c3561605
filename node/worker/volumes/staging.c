/* Changes the directory of a copy by steps that survive a crash. staging.h has its layout. */
#include "node/worker/volumes/staging.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/sys/process.h"
#include "base/sys/state_file.h"
#include "base/text/parse.h"
#include "node/shared/object/deletion.h"
#include "node/worker/volumes/data_dir.h"
#include "node/worker/volumes/reserve.h"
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

int staging_prepare(const char *dir, uint64_t room, const struct disk_limit *min_free,
                    struct errmsg *f)
{
    struct path data = path_of("%s/data", dir);
    uint64_t newest = newest_copy(dir);
    int rc = dir_make(dir, 0700);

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
    int rc = 0;

    while (rc == 0 && (time = newest_copy(dir)) != 0)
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

static int complete(const char *dir, const struct volume_sync *request, const char *data_dir)
{
    /* The sender's clock may have been set back. */
    uint64_t time = MAX((uint64_t)MAX(request->taken_at, 1), newest_copy(dir) + 1);
    struct path own = path_of("%s", dir);
    struct buf bytes;
    int rc;

    buf_init(&bytes, LINK_HEADER_LEN_MAX);
    rc = fields_encode(&volume_sync_type, request, &bytes, NULL);
    if (rc == 0)
        rc = state_file_write(dir, "meta", buf_slice(&bytes));
    buf_deinit(&bytes);
    if (rc == 0)
        rc = data_dir_rename(data_dir, copy_path(dir, time).text);
    return rc < 0 ? rc : dir_each(dir, remove_older, own.text);
}

int staging_take(const char *dir, const struct volume_sync *meta, const char *data_dir,
                 struct errmsg *f)
{
    int rc = file_system_sync(dir); /* `dir` is new, and must outlast a crash */

    if (rc == 0)
        rc = complete(dir, meta, data_dir);
    if (rc == 0)
        rc = dir_make(data_dir, 0755);
    return rc < 0 ? errmsg_system(f, rc, "cannot move %s", data_dir) : 0;
}

int staging_sync(const char *dir, const struct volume_sync *request, struct errmsg *f)
{
    int rc = file_system_sync(dir);

    if (rc == 0 && request->taken_at != 0)
        rc = complete(dir, request, path_of("%s/data", dir).text);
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
    struct buf bytes;
    int rc = dir_each(dir, note_copy, &newest);

    if (rc < 0 && rc != -ENOENT)
        return errmsg_system(f, rc, "cannot read %s", dir);
    if (installed_copy(dir) != 0)
        return 0;
    if (newest == 0)
        return errmsg_set(f, ERR_NOT_FOUND, "there is no complete copy in %s", dir);
    buf_init(&bytes, LINK_HEADER_LEN_MAX);
    rc = state_file_read(dir, "meta", &bytes);
    if (rc == 0)
        rc = fields_decode(&volume_sync_type, buf_slice(&bytes), out != NULL ? out : &unwanted,
                           NULL);
    fields_deinit(&volume_sync_type, &unwanted);
    buf_deinit(&bytes);
    return rc < 0 ? errmsg_system(f, rc, "%s/meta", dir) : 1;
}

int staging_install(const char *dir, const char *data_dir, struct background_job *bg)
{
    uint64_t time = newest_copy(dir);
    /* Its files are also the copy's, whose counts of links would be wrong. */
    int rc = tree_remove(path_of("%s/data", dir).text);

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

    return rc < 0 ? errmsg_system(&bg->errmsg, rc, "cannot take the copy back from %s", data_dir)
                  : time != 0;
}
