/* Answers requests about the past of a mirrored volume that this node holds: lists its points, sends
 * files from a point, compares two points, and makes a new volume of a point. Each request has a thread of its own.
 * The managers' command COPY_POINT is carried out here too. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <sodium.h>

#include "base/err.h"
#include "base/previous/mirror_protocols.h"
#include "base/sys/clock.h"
#include "base/time/time_text.h"
#include "mirror/point_files.h"
#include "mirror/point_view.h"
#include "node/worker/peer/files_call.h"
#include "node/worker/storage/data_dir.h"
#include "node/worker/storage/replication/mirror.h"
#include "node/worker/storage/reserve.h"
#include "node/worker/storage/rewind/tree_diff.h"
#include "node/worker/storage/staging.h"
#include "node/worker/storage/transfer/rsync.h"
#include "runtime/copy/tar.h"
#include "runtime/host/tree.h"

#define LISTING_LEN_MAX MIB
#define PIECE_LEN       (64 * KIB)
#define IMAGE_WAIT_NS   (60 * NS_PER_S)
#define IMAGE_POLL_US   100000

struct point_call {
    struct point_reading reading;
    struct copier *copier;
    struct files_call call;
    struct path dir, path;
    /* The directory for the volume's current files. The volume is not always mounted there. */
    struct path in_use;
    struct channel channel;
};

static struct point_call *call_of(struct background_job *bg)
{
    return CONTAINER_OF(bg, struct point_call, reading.job);
}

static bool is_cancelled(void *job)
{
    return ((struct background_job *)job)->is_cancelled;
}

static void tell_found(struct background_job *bg, void *mode)
{
    const struct files_call *call = &call_of(bg)->call;

    call->on_found(call->owner,
                   &(struct path_info){ .name = "", .link_target = "", .mode = *(mode_t *)mode });
    background_job_return(bg, 0);
}

static int send_all(struct channel *to, struct slice bytes)
{
    for (size_t at = 0; at < bytes.len;) {
        const ssize_t sent = channel_send(to, slice_of(bytes.ptr + at, bytes.len - at));

        if (sent < 0)
            return to->err;
        at += (size_t)sent;
    }
    return 0;
}

/* --- Listing */

static int describe(const struct point_list *all, struct point_spans *out)
{
    for (const struct point *p = all->items; p < all->items + all->count; p++) {
        const uint64_t len = p->next != 0 ? p->len : p->synced_len;
        struct point_span *span;

        out->size += p->len;
        if (p->is_confirmed) {
            if ((span = LIST_ADD(&out->spans)) == NULL)
                return -ENOMEM;
            *span = (struct point_span){ .since = p->since,
                                         .until = p->until,
                                         .is_marked = p->is_marked };
        }
        /* Estimate the amount of change from the length of the rewind point's file. That file holds
         * the old contents of the blocks that were overwritten afterwards. */
        if (out->spans.count > 0) {
            span = &out->spans.items[out->spans.count - 1];
            span->changed += len - MIN(len, POINT_HEADER_LEN);
            span->added += p->added;
        }
    }
    return 0;
}

static int send_listing(struct point_call *c)
{
    /* The time is read first, because the current point may end while the files are listed. */
    struct point_spans spans = { .now = clock_wall_exact(),
                                 .room =
                                     MAX(reserve_room(c->dir.text, &c->copier->cfg.min_free), 1u) };
    struct point_list all;
    int rc = point_files_list(c->dir.text, &all);
    struct buf text;

    buf_init(&text, LISTING_LEN_MAX);
    points_withdraw_hidden(&all);
    if (rc == 0)
        rc = describe(&all, &spans);
    if (rc == 0)
        rc = fields_to_json_text(&point_spans_type, &spans, FIELDS_JSON_PLAIN, &text);
    if (rc == 0)
        rc = background_job_call(&c->reading.job, tell_found, &(mode_t){ S_IFREG });
    if (rc == 0)
        rc = send_all(&c->channel, buf_slice(&text));
    buf_deinit(&text);
    fields_deinit(&point_spans_type, &spans);
    free(all.items);
    return rc;
}

/* --- Files */

static int send_content(struct point_call *c, int root)
{
    const int fd = file_open_in_root(root, c->path.text, O_RDONLY, 0);
    uint8_t piece[PIECE_LEN];
    int rc = MIN(fd, 0);

    for (ssize_t len; rc == 0 && (len = read(fd, piece, sizeof(piece))) != 0;)
        rc = len < 0 ? -errno : send_all(&c->channel, slice_of(piece, (size_t)len));
    fd_close(fd);
    return rc;
}

/* Sends the content of a file, or a tar archive of what is in a directory. No link leads out of the
 * volume, and no device in it is opened. */
static int send_path(struct point_call *c, const char *files)
{
    struct errmsg *why = &c->reading.job.errmsg;
    const int root = open(files, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    const int fd = root < 0 ? -errno : file_open_in_root(root, c->path.text, O_PATH, 0);
    struct stat st = { 0 };
    int rc = fd < 0 ? fd : fstat(fd, &st) < 0 ? -errno : 0;

    if (rc == -ENOENT || rc == -ENOTDIR)
        rc = errmsg_set(
            why, ERR_NOT_FOUND,
            "the volume had no file %.300s at that time; use a path relative to the volume's root",
            c->path.text);
    else if (rc == 0 && !S_ISREG(st.st_mode) && !S_ISDIR(st.st_mode))
        rc = errmsg_set(why, ERR_INVALID, "%.300s is neither a file nor a directory", c->path.text);
    if (rc == 0)
        rc = background_job_call(&c->reading.job, tell_found, &st.st_mode);
    if (rc == 0)
        rc = S_ISDIR(st.st_mode) ? tar_send(fd, NULL, &c->channel, why) : send_content(c, root);
    fd_close(fd);
    fd_close(root);
    return rc;
}

/* --- Comparisons */

/* Mounts the volume as it was at `time`, and returns a descriptor of its root directory. The mount
 * is detached at once, but its files stay readable through the descriptor. The caller can then
 * mount a second rewind point on the same path, to compare the two. */
static int open_point(struct point_call *c, wall_ns time, struct point_view *view)
{
    const uint64_t room = reserve_room(c->dir.text, &c->copier->cfg.min_free);
    int fd = point_view_open(view, c->dir.text, time, c->call.later != 0 ? room / 2 : room,
                             &c->reading.job.errmsg);

    if (fd == 0 && (fd = open(view->files.text, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)) < 0)
        fd = err_errno();
    point_view_detach(view);
    return fd;
}

static int open_in_use(struct point_call *c)
{
    int fd;

    if (!dir_is_mount_point(c->in_use.text))
        return errmsg_set(&c->reading.job.errmsg, ERR_CONFLICT,
                          "the volume is not mounted, so its current files cannot be read; use "
                          "--to to compare two past states instead");
    if ((fd = open(c->in_use.text, O_PATH | O_DIRECTORY | O_CLOEXEC)) < 0)
        return err_errno();
    return fd;
}

static int send_change(void *call, enum tree_change change, const char *path)
{
    struct channel *to = &((struct point_call *)call)->channel;
    const int rc = send_all(to, slice_of((char[]){ (char)change, ' ' }, 2));

    return rc < 0 ? rc : send_all(to, slice_of(path, strlen(path) + 1));
}

static int open_path(const struct point_call *c, int root)
{
    const int fd = file_open_in_root(root, c->path.text, O_PATH, 0);

    return fd == -ENOTDIR ? -ENOENT : fd;
}

static int send_changes(struct point_call *c, int earlier_root, int later_root)
{
    struct background_job *bg = &c->reading.job;
    const int before = open_path(c, earlier_root), after = open_path(c, later_root);
    int rc = before == -ENOENT && after == -ENOENT
                 ? errmsg_set(&bg->errmsg, ERR_NOT_FOUND,
                              "the volume had no file %.300s at either time; use a path relative "
                              "to the volume's root",
                              c->path.text)
                 : background_job_call(bg, tell_found, &(mode_t){ S_IFREG });

    if (rc == 0)
        rc = tree_diff(&(struct tree_diff){ send_change, c, &bg->is_cancelled }, before, after,
                       c->path.text);
    fd_close(before);
    fd_close(after);
    return rc;
}

static int compare_points(struct point_call *c)
{
    struct errmsg *why = &c->reading.job.errmsg;
    struct point_view earlier, later = { 0 };
    const int before = open_point(c, c->call.time, &earlier),
              after = before < 0           ? before
                      : c->call.later == 0 ? open_in_use(c)
                                           : open_point(c, c->call.later, &later);
    const int rc = after < 0 ? after : send_changes(c, before, after);

    fd_close(before);
    fd_close(after);
    return point_view_close(&earlier, point_view_close(&later, rc, why), why);
}

/* --- New volumes */

static void on_created(void *job, int err, const char *message, UNUSED const struct volume_info *v)
{
    background_job_on_done(job, err, message);
}

static void create_volume(struct background_job *bg, UNUSED void *arg)
{
    const struct point_call *c = call_of(bg);

    runtime_volume_create(c->copier->cfg.runtime, c->path.text, &(struct str_map){ 0 }, NULL,
                          on_created, bg);
}

/* Stops short of the disk's reserve, at which the node would begin to delete points. */
static int copy_files(struct background_job *bg, const struct copier *copier, const char *files,
                      const char *staging)
{
    const char *disk = copier->volumes_dir.text;
    const struct disk_limit *reserve = &copier->cfg.min_free;
    const struct disk_limit min_free =
        reserve_raised(disk, reserve, point_view_margin(reserve_room(disk, reserve)));
    const uint64_t bytes = changes_size(files, &bg->is_cancelled).bytes;
    const int rc = staging_prepare(staging, bytes, &min_free, &bg->errmsg);

    bg->bytes_total = bytes;
    return rc < 0 ? rc : rsync_clone(bg, files, path_of("%s/data", staging).text, &min_free);
}

/* The files get the volume's name only when all are on disk. Until then they are in a directory without
 * a command, which the next daemon would sweep away. */
static int make_volume(struct point_call *c, const char *files)
{
    struct background_job *bg = &c->reading.job;
    const struct path staging = path_of("%s/%s", c->copier->copies_dir.text, c->reading.id.text),
                      data = path_of("%s/data", staging.text);
    int rc = copy_files(bg, c->copier, files, staging.text);

    if (rc == 0)
        rc = file_system_sync(data.text);
    if (rc == 0)
        rc = background_job_call(bg, create_volume, NULL);
    if (rc == 0)
        rc = file_rename(data.text,
                         path_of("%s/%s/_data", c->copier->volumes_dir.text, c->path.text).text);
    if (rc == -ENOTEMPTY || rc == -EEXIST)
        errmsg_set(&bg->errmsg, rc, "volume %.253s has data; choose another name", c->path.text);
    tree_remove_leftover(staging.text);
    return rc < 0 ? rc : file_system_sync(c->copier->volumes_dir.text);
}

/* --- The managers' command */

static void find_image(struct background_job *bg, void *dir)
{
    const struct copy *c = copy_of(bg),
                      *image = copier_find(c->copier, &c->report.command.point.image);

    if (copy_serves_points(image))
        *(struct path *)dir = mirror_dir(image);
    background_job_return(bg, copy_serves_points(image) ? 0 : ERR_UNAVAILABLE);
}

/* Waits until the volume's rewind points can be read, and stores their directory in `out_dir`.
 * After the daemon starts, they are unavailable until the volume's `shoal-mirror` process reports
 * its status. */
static int await_image(struct background_job *bg, struct path *out_dir)
{
    const mono_ns deadline = uv_hrtime() + IMAGE_WAIT_NS;
    int rc;

    while ((rc = background_job_call(bg, find_image, out_dir)) == ERR_UNAVAILABLE &&
           !bg->is_cancelled) {
        if (uv_hrtime() >= deadline)
            return errmsg_set(
                &bg->errmsg, rc,
                "the volume's past states cannot be read at the moment; see `shoal volume status`");
        (void)usleep(IMAGE_POLL_US);
    }
    return rc;
}

static int check_point(const char *image_dir, wall_ns time, struct errmsg *why)
{
    char text[TIME_TEXT_MAX];
    struct point_list all;
    int rc = point_files_list(image_dir, &all);

    time_format(time, text);
    if (rc == 0 && points_find(&all, time) == NULL)
        rc = errmsg_set(why, ERR_NOT_FOUND, POINT_IS_MISSING, text);
    free(all.items);
    return rc;
}

/* Copies the volume's files, as they were at `time`, into a staging directory. A later COPY_INSTALL
 * command turns that directory into a volume. */
static int stage_point(struct copy *c, const char *image_dir, wall_ns time)
{
    struct errmsg *why = &c->job.errmsg;
    struct point_view view;
    int rc = tree_remove(c->dir.text); /* removes what an interrupted attempt has left */

    if (rc < 0)
        return rc;
    rc = point_view_open(&view, image_dir, time, reserve_room(image_dir, &c->copier->cfg.min_free),
                         why);
    if (rc == 0)
        rc = copy_files(&c->job, c->copier, view.files.text, c->dir.text);
    rc = point_view_close(&view, rc, why);
    /* Make the directory look like a downloaded backup, which copy_is_fetched() recognizes by its
     * file "labels". Such a directory is disposable, because its data exists elsewhere. So if
     * `shoal stack clone` is cancelled, the directory is deleted instead of being kept as a
     * volume. */
    if (rc == 0)
        rc = file_write(path_of("%s/labels", c->dir.text).text, slice_of_str(""), 0600);
    return rc < 0 ? rc
                  : staging_sync(c->dir.text,
                                 &(struct volume_sync){ .copy_id = c->id, .taken_at = time }, why);
}

int run_point(struct background_job *bg)
{
    struct copy *c = copy_of(bg);
    const struct point_source *point = &c->report.command.point;
    struct path dir = { "" };
    int rc;

    if (staging_describe(c->dir.text, NULL, &(struct errmsg){ "" }) >= 0)
        return 0; /* the copy was completed before the daemon restarted */
    rc = await_image(bg, &dir);
    if (rc == 0)
        rc = check_point(dir.text, point->time, &bg->errmsg);
    return rc < 0 || point->is_check ? rc : stage_point(c, dir.text, point->time);
}

/* --- Calls */

static int run_call(struct background_job *bg)
{
    struct point_call *c = call_of(bg);
    struct point_view view;
    int rc;

    if (c->call.kind == FILES_LIST_POINTS)
        return send_listing(c);
    if (c->call.kind == FILES_COMPARE_POINTS)
        return compare_points(c);
    rc = point_view_open(&view, c->dir.text, c->call.time,
                         reserve_room(c->dir.text, &c->copier->cfg.min_free), &bg->errmsg);
    if (rc == 0)
        rc = (c->call.kind == FILES_READ_POINT ? send_path : make_volume)(c, view.files.text);
    return point_view_close(&view, rc, &bg->errmsg);
}

static void on_call_ended(struct background_job *bg, int err)
{
    struct point_call *c = call_of(bg);
    struct copier *copier = c->copier;

    fd_close(c->call.socket);
    c->call.done(c->call.owner, err, err < 0 ? str_or(bg->errmsg.text, err_text(err)) : "");
    list_remove(&c->reading.link);
    free(c);
    copier_call_ended(copier);
}

bool copy_serves_points(const struct copy *c)
{
    const struct mirror_command *m = c != NULL && c->is_wanted ? c->wanted.mirror : NULL;

    /* A process of an older release writes without records, so the files that it finds are outdated. */
    return m != NULL && id_equal(&m->set.holder.id, &c->id) &&
           !previous_mirror_lacks_points(c->protocol);
}

int copier_read_points(struct copier *copier, const struct id *copy_id,
                       const struct files_call *call)
{
    const struct copy *copy = copier == NULL ? NULL : copier_find(copier, copy_id);
    struct point_call *c;
    uint8_t random[ID_RANDOM_LEN];
    int rc;

    if (!copy_serves_points(copy))
        return ERR_UNAVAILABLE;
    if (strlen(str_or_empty(call->path)) >= PATH_MAX)
        return -ENAMETOOLONG;
    if ((c = calloc(1, sizeof(*c))) == NULL)
        return -ENOMEM;
    randombytes_buf(random, sizeof(random));
    c->reading.id = id_from_random(random);
    c->copier = copier;
    c->call = *call;
    c->dir = mirror_dir(copy);
    c->in_use = copy_data_dir(copy, copy->wanted.volume);
    c->path = path_of("%s", str_or_empty(call->path));
    c->channel = (struct channel){ .socket = call->socket,
                                   .is_cancelled = is_cancelled,
                                   .arg = &c->reading.job };
    c->reading.job.run = run_call;
    c->reading.job.done = on_call_ended;
    rc = background_job_start(&c->reading.job, copier->cfg.loop);
    if (rc < 0) {
        free(c);
        return rc;
    }
    list_push_back(&copier->readings, &c->reading.link);
    copier->calls++;
    return 0;
}
