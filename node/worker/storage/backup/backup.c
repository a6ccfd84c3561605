/* Carries out the commands that use a backup repository. A snapshot has two entries of the copy's directory: data/, and the
 * volume's labels. What is fetched becomes a complete copy (staging.h), which is installed like any other. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/log.h"
#include "base/sys/clock.h"
#include "base/text/parse.h"
#include "base/unconst.h"
#include "node/shared/object/catalog.h"
#include "node/shared/object/saved_folders.h"
#include "node/shared/object/secret.h"
#include "node/shared/object/stack.h"
#include "node/worker/storage/backup/folder.h"
#include "node/worker/storage/backup/links.h"
#include "node/worker/storage/backup/repair.h"
#include "node/worker/storage/backup/retention.h"
#include "node/worker/storage/btrfs.h"
#include "node/worker/storage/copier_impl.h"
#include "node/worker/storage/data_dir.h"
#include "node/worker/storage/replication/fetched_image.h"
#include "node/worker/storage/replication/mirror.h"
#include "node/worker/storage/set.h"
#include "node/worker/storage/staging.h"
#include "runtime/host/tree.h"
#include "runtime/runtime.h"
#include "runtime/volume/incomplete.h"
#include "runtime/volume/mirrored.h"

#define SECRET_POLL_US 100000
#define SECRET_WAIT_S  300
#define BOOT_ID_LEN    36
#define TAGS_LEN_MAX   (128 * KIB) /* of one argument */
#define IMAGE_FREE_MIN MIB         /* at which a restore into an image turns its zeros into holes */

/* --- On the loop */

struct secret_call {
    const struct id *id;
    struct secret *out;
};

static void copy_secret(struct background_job *bg, void *arg)
{
    const struct copier_config *cfg = &copy_of(bg)->copier->cfg;
    const struct secret_call *call = arg;
    const struct secret *s = object_secret(cfg->find_data(cfg->ctx, OBJECT_SECRET, call->id->text));

    background_job_return(bg, s == NULL ? ERR_NOT_FOUND : fields_copy(&secret_type, s, call->out));
}

struct labels_call {
    struct copy *c;
    struct buf bytes;
};

static void on_inspected(void *owner, int err, const char *message, const struct volume_info *v)
{
    struct labels_call *call = owner;

    if (err == 0)
        err = fields_encode(&volume_sync_type,
                            &(struct volume_sync){ .copy_id = call->c->id, .labels = *v->labels },
                            &call->bytes, NULL);
    background_job_on_done(&call->c->job, err, str_or(message, err_text(err)));
}

static void encode_labels(struct background_job *bg, void *call)
{
    const struct copy *c = copy_of(bg);

    runtime_volume_inspect(c->copier->cfg.runtime, c->report.command.volume, on_inspected, call);
}

static void swap_listing(struct background_job *bg, void *arg)
{
    struct backup_snapshot_list *list = arg, old = copy_of(bg)->report.snapshots;

    copy_of(bg)->report.snapshots = *list;
    *list = old;
    background_job_return(bg, 0);
}

static void set_complaint(struct background_job *bg, void *words)
{
    struct copy *c = copy_of(bg);
    int rc = copy_error_set(&c->report.complaint, words);

    copy_report_change(c);
    background_job_return(bg, rc);
}

static void set_remark(struct background_job *bg, void *words)
{
    background_job_return(bg, copy_error_set(&copy_of(bg)->report.remark, words));
}

/* --- On the thread */

static int remark(struct copy *c, const char *words)
{
    return words[0] == '\0' ? 0 : background_job_call(&c->job, set_remark, unconst(words));
}

/* Waits until the node has the secret. A daemon that has just started reads its commands from
 * disk, but has to get the secrets from a manager. */
static int await_secret(struct background_job *bg, const struct id *id, struct secret *out)
{
    mono_ns deadline = uv_hrtime() + SECRET_WAIT_S * (mono_ns)NS_PER_S;
    int rc = 0;

    while (!id_is_none(id) &&
           (rc = background_job_call(bg, copy_secret, &(struct secret_call){ id, out })) ==
               ERR_NOT_FOUND &&
           !bg->is_cancelled) {
        if (uv_hrtime() >= deadline)
            return errmsg_set(&bg->errmsg, rc,
                              "no manager has sent secret %s within %d s; try again", id->text,
                              SECRET_WAIT_S);
        (void)usleep(SECRET_POLL_US);
    }
    return rc;
}

/* Lists the repository's snapshots, and puts the newest ones into the job's report. If the job has
 * just backed up a single volume, this function also removes the expired snapshots. For backups of
 * a whole stack, the cluster's leader is responsible for removing them. */
static int list(struct copy *c, const struct restic *r)
{
    struct volume_backup newest = { 0 };
    struct backup_history h = { 0 };
    int rc = restic_list(r, &h);

    if (rc == 0 && c->report.command.action == COPY_SAVE &&
        !backup_is_part(c->report.command.backup))
        rc = retention_apply(c, r, &h);
    if (rc == -EROFS)
        rc = remark(c, NOTHING_WAS_REMOVED);
    for (size_t i = h.list.count - MIN(h.list.count, BACKUP_SNAPSHOTS_MAX);
         rc == 0 && i < h.list.count; i++) {
        struct backup_snapshot *s = LIST_ADD(&newest.snapshots);

        rc = s == NULL ? -ENOMEM : str_set(&s->id, h.list.items[i].id);
        if (rc < 0)
            break;
        s->time = h.list.items[i].time;
        s->is_local = snapshot_is_local(&h.list.items[i], &c->report.command.backup->cluster_id,
                                        &c->copier->cfg.node_id);
    }
    if (rc == 0)
        rc = background_job_call(&c->job, swap_listing, &newest.snapshots);
    fields_deinit(&volume_backup_type, &newest);
    fields_deinit(&backup_history_type, &h);
    return rc;
}

static int write_labels(struct copy *c)
{
    struct labels_call call = { .c = c };
    int rc;

    buf_init(&call.bytes, LABELS_LEN_MAX);
    rc = folder_is_saved_by(c)
             ? fields_encode(&volume_sync_type, &(struct volume_sync){ .copy_id = c->id },
                             &call.bytes, NULL)
             : background_job_call(&c->job, encode_labels, &call);
    if (rc == 0)
        rc = file_write(path_of("%s/labels", c->dir.text).text, buf_slice(&call.bytes), 0600);
    buf_deinit(&call.bytes);
    return rc;
}

static bool take_snapshot(struct copy *c, bool (*take)(const char *data_dir, const char *dir))
{
    const wall_ns began = clock_wall_exact();

    if (!take(copy_data_dir(c, c->report.command.volume).text, c->dir.text))
        return false;
    c->synced_at = began;
    c->captured_at = clock_wall_exact();
    return true;
}

static int renew_snapshot(void *copy)
{
    struct copy *c = copy;

    return take_snapshot(c, btrfs_snapshot_renew)
               ? 0
               : errmsg_set(&c->job.errmsg, -EIO, "cannot take a btrfs snapshot; try again");
}

/* Gets the files of one moment: from a point or a btrfs snapshot if possible, and otherwise as a copy by
 * rsync. In a set, the first snapshot only tests that btrfs works; the snapshot is taken again
 * while all volumes of the set are frozen. */
static int make_consistent(struct copy *c, struct point_view *view)
{
    const struct path data_dir = copy_data_dir(c, c->report.command.volume);
    int rc = incomplete_check(data_dir.text, &c->job.errmsg);

    if (rc < 0)
        return rc; /* partial data must not become the newest backup */
    rc = mirror_mount_for_backup(c, view);
    if (rc != 0)
        return MIN(rc, 0);
    c->taken_at = clock_wall_exact();
    if ((!folder_is_saved_by(c) && mirrored_is_set(data_dir.text)) ||
        !take_snapshot(c, btrfs_snapshot))
        return run_send(&c->job);
    rc = set_meet(c); /* as run_send() does */
    if (rc < 0 || !(copy_is_in_set(c) || backup_is_part(c->report.command.backup)))
        return rc;
    return set_freeze_during(c, renew_snapshot, c);
}

/* Names the history within which a file with the same inode, size and times has the same contents.
 * A crash ends it, since a write may have reached the disk without its time. Returns "" if it is
 * unknown, and for a copy, whose inodes are new each time. */
static struct path lineage_of(const struct copy *c, const struct point_view *view)
{
    const struct id *since_rewind = &c->report.command.backup->lineage;
    char boot[BOOT_ID_LEN + 1];

    if (c->point_at != 0 && !id_is_none(since_rewind) && view->lineage.text[0] != '\0')
        return path_of("%s-%s", since_rewind->text, view->lineage.text);
    if (c->point_at == 0 && c->captured_at != 0 &&
        file_read_text("/proc/sys/kernel/random/boot_id", boot, sizeof(boot)) >= 0)
        return path_of("btrfs-%s", boot);
    return (struct path){ "" };
}

static wall_ns time_in_tag(const struct snapshot_record *s, const char *prefix)
{
    return (wall_ns)MIN(leading_uint(snapshot_tag(s, prefix)), (uint64_t)INT64_MAX);
}

/* Returns whether a file may differ from the one in `parent`, and yet look unchanged:
 *   - It was last written while the parent was captured, so the parent may lack that write.
 *   - It was written just before this backup's point, which has the data but not yet the time.
 *     A stack's backup rules that out, by syncing while the tasks are frozen. */
static bool may_miss_writes(struct copy *c, const struct snapshot_record *parent)
{
    const struct path data = path_of("%s/data", c->dir.text);
    const wall_ns captured_at = time_in_tag(parent, TAG_CAPTURED);

    if (changes_are_between(data.text, time_in_tag(parent, TAG_SYNCED), captured_at,
                            &c->job.is_cancelled))
        return true;
    return c->point_at != 0 && !backup_is_part(c->report.command.backup) &&
           changes_are_pending(data.text, copy_data_dir(c, c->report.command.volume).text,
                               captured_at, &c->job.is_cancelled);
}

/* Checks and repairs the repository. Returns the ID of the snapshot from which restic may take the
 * files that look unchanged, or "". Without a parent a backup is only slower, so errors do not count. */
static struct path prepare_repository(struct copy *c, const struct restic *r, const char *lineage,
                                      struct repair *repair)
{
    const struct snapshot_record *s = NULL;
    struct backup_history h = { 0 };
    struct path id = { "" };
    const bool is_listed = restic_list(r, &h) == 0;

    if (!is_listed || h.list.count > 0 || !str_is_empty(h.unreadable))
        repair_repository(r, &h, repair);
    if (is_listed && lineage[0] != '\0' && !repair->has_lost_data)
        s = history_parent(&h, &c->report.command.backup->cluster_id, lineage);
    if (s != NULL && !may_miss_writes(c, s))
        id = path_of("%s", s->id);
    fields_deinit(&backup_history_type, &h);
    c->job.errmsg.text[0] = '\0';
    return id;
}

/* Saves the copy in the repository. A set is identified by the time of its freeze, and not by
 * its job's ID: a job that is repeated keeps its ID, but copies another moment. */
static int add_snapshot(struct copy *c, const struct restic *r, const char *lineage,
                        const char *parent, const char *damage)
{
    const struct backup_command *command = c->report.command.backup;
    const struct path from_parent = path_of("--parent=%s", parent);
    struct set_members all = { 0 };
    int rc = copy_is_in_set(c) ? set_find_all(c, &all) : 0;
    struct buf tags;

    buf_init(&tags, TAGS_LEN_MAX);
    buf_putf(&tags, "%s%s," TAG_JOB "%s," TAG_SIZE "%" PRIu64,
             backup_is_part(command) ? TAG_PART
             : command->is_companion ? TAG_COMPANION
                                     : TAG_CLUSTER,
             command->cluster_id.text, c->id.text,
             tree_size(path_of("%s/data", c->dir.text).text, &c->job.is_cancelled));
    if (backup_is_part(command))
        buf_putf(&tags, "," TAG_BACKUP "%s", command->part.of.text);
    if (!str_is_empty(command->part.source))
        buf_putf(&tags, "," TAG_LOCAL "%s," TAG_NODE "%s", command->cluster_id.text,
                 c->copier->cfg.node_id.text);
    if (lineage[0] != '\0')
        buf_putf(&tags, "," TAG_LINEAGE "%s," TAG_SYNCED "%" PRId64 "," TAG_CAPTURED "%" PRId64,
                 lineage, c->synced_at, c->captured_at);
    if (c->form != SAVED_DIRECTORY)
        buf_putf(&tags, "," TAG_FORM "%d", c->form);
    if (damage[0] != '\0')
        buf_putf(&tags, "," TAG_DAMAGED "%s", damage);
    if (copy_is_in_set(c))
        buf_putf(&tags, "," TAG_SET "%" PRId64, c->taken_at);
    for (size_t i = 0; i < all.volumes.count; i++)
        if (all.volumes.items[i][0] != '/')
            buf_putf(&tags, "," TAG_MEMBER "%s", all.volumes.items[i]);
    buf_put_byte(&tags, 0);
    if (rc == 0)
        rc = buf_error(&tags);
    if (rc == 0)
        rc = RESTIC(r, "backup", "--host", "shoal", "--tag", (const char *)tags.ptr,
                    parent[0] != '\0' ? from_parent.text : "--force", "data", "labels");
    buf_deinit(&tags);
    fields_deinit(&set_members_type, &all);
    return rc;
}

static int upload(struct copy *c, const struct restic *r, const char *lineage,
                  struct repair *repair)
{
    const struct path tag = path_of(TAG_JOB "%s", c->id.text);
    const struct path parent = prepare_repository(c, r, lineage, repair);
    int rc = add_snapshot(c, r, lineage, parent.text, repair->damage);
    struct errmsg cause;

    /* A damaged parent must not fail every later backup. */
    if (rc == -ENODATA && parent.text[0] != '\0' &&
        RESTIC_DELETE(r, "forget", "--tag", tag.text, "latest") == 0)
        rc = add_snapshot(c, r, lineage, "", repair->damage);
    if (rc == 0 && set_meet(c) < 0)
        rc = -ENODATA; /* its set lacks a volume */
    cause = c->job.errmsg;
    /* Remove the data of the failed backup, or it would keep the repository full. */
    if (rc == -ENOSPC)
        IGNORE(RESTIC(r, "prune", "--max-repack-size", "0"));
    /* Remove the incomplete snapshot. It would be restored as the newest backup, and would count
     * for the retention. */
    if (deletion_refusal(&(struct deletion){ .is_worthless = rc == -ENODATA }) == NULL &&
        RESTIC_DELETE(r, "forget", "--tag", tag.text, "latest") < 0)
        errmsg_prefix(&cause, rc,
                      "remove the incomplete snapshot with the tag %s by `restic forget`",
                      tag.text);
    c->job.errmsg = cause;
    return rc;
}

/* Makes one backup. The repository is tried first, so that the task is not frozen for nothing.
 * `restic unlock` serves as that test, and removes only stale locks. */
static int save(struct copy *c, const struct restic *r)
{
    const struct backup_settings *s = &c->report.command.backup->settings;
    struct point_view view = { 0 };
    struct repair repair = { .remark = "" };
    int rc = c->form = folder_is_saved_by(c) ? folder_examine(c) : SAVED_DIRECTORY;

    if (rc < 0)
        return rc;
    rc = restic_unlock(r);
    if (rc == ERR_NOT_FOUND && c->report.command.backup->must_exist)
        return errmsg_prefix(&c->job.errmsg, rc,
                             "the volume's earlier backups are not found. Check that the backup "
                             "storage is mounted. To start over without those backups, %s",
                             backup_is_part(c->report.command.backup)
                                 ? "deploy the stack with `repository` set to a new folder"
                                 : "run `shoal volume backup --off` and set up backups again");
    if (rc == ERR_NOT_FOUND)
        rc = restic_init(r);
    if (rc >= 0) {
        c->job.errmsg.text[0] = '\0';
        rc = write_labels(c);
    }
    if (rc == 0)
        rc = set_meet(c);
    if (rc == 0 && !str_is_empty(s->hook))
        rc = run_hook(&c->job);
    if (rc == 0)
        rc = set_meet(c); /* another member's hook may write to this volume */
    if (rc == 0)
        rc = c->form == SAVED_DIRECTORY ? make_consistent(c, &view)
                                        : folder_copy_file(c, (enum saved_form)c->form);
    if (rc == 0 && (rc = links_save(c->dir.text, &c->job.is_cancelled)) < 0)
        errmsg_system(&c->job.errmsg, rc, "cannot record the symbolic links");
    if (rc == LINKS_LEFT_OUT)
        rc = remark(c, "restic 0.14 may not restore all symbolic links whole, because too many "
                       "have xattrs or a target that is not UTF-8");
    if (rc == 0)
        rc = upload(c, r, lineage_of(c, &view).text, &repair);
    rc = mirror_unmount_after_backup(c, &view, rc);
    if (rc < 0) {
        c->taken_at = 0;
        return rc;
    }
    c->taken_at = MAX(c->taken_at, c->point_at);
    /* The leader finds the tag on a stack's part, and still records that backup. */
    if (repair.damage[0] != '\0' && !backup_is_part(c->report.command.backup))
        return errmsg_set(&c->job.errmsg, -EIO, "%s", repair.error.text);
    rc = list(c, r);
    if (rc == 0)
        rc = remark(c, repair.remark);
    return rc < 0 ? errmsg_prefix(&c->job.errmsg, rc,
                                  "the backup is saved, but old backups were not removed")
                  : 0;
}

bool copy_is_fetched(const char *dir)
{
    return access(path_of("%s/labels", dir).text, F_OK) == 0;
}

/* Replaces a volume's labels if the volume is restored from a stack's backup under a new name. The
 * labels in the backup name the original stack, to which the new volume does not belong. A folder had none. */
static int relabel_copy(const struct copy_command *command, struct str_map *labels)
{
    if (!backup_is_part(command->backup) ||
        (strcmp(command->backup->part.source, command->volume) == 0 &&
         (labels->count > 0 || !folder_is_volume_name(command->volume))))
        return 0;
    str_map_clear(labels);
    return str_map_set(labels, STACK_LABEL, command->backup->part.stack);
}

static int complete_fetched(struct copy *c, bool is_damaged)
{
    struct volume_sync meta = { 0 };
    struct buf bytes;
    int rc;

    buf_init(&bytes, LABELS_LEN_MAX);
    rc = file_read(AT_FDCWD, path_of("%s/labels", c->dir.text).text, &bytes);
    if (rc == 0)
        rc = fields_decode(&volume_sync_type, buf_slice(&bytes), &meta, NULL);
    buf_deinit(&bytes);
    if (rc < 0 && is_damaged) { /* the volume does without its labels */
        meta = (struct volume_sync){ .copy_id = c->id };
        rc = 0;
    }
    if (rc < 0)
        return errmsg_system(&c->job.errmsg, rc, "cannot read the volume's labels from the backup");
    meta.taken_at = c->taken_at;
    rc = relabel_copy(&c->report.command, &meta.labels);
    if (rc == 0)
        rc = staging_sync(c->dir.text, &meta, &c->job.errmsg);
    fields_deinit(&volume_sync_type, &meta);
    return rc;
}

struct download {
    struct restic restic; /* borrows; its directory gets the snapshot's two entries */
    const char *id;
    struct errmsg skipped;
    int result;
};

static int download(struct copy *c, struct download *d, const struct disk_limit *min_free)
{
    d->result = c->report.command.backup->skips_damaged
                    ? restic_salvage(&d->restic, d->id, min_free, &d->skipped)
                    : restic_restore(&d->restic, d->id, min_free);
    if (d->result == 0 && (d->result = links_restore(d->restic.dir)) < 0)
        errmsg_system(&c->job.errmsg, d->result, "cannot restore the symbolic links");
    return d->result;
}

/* A snapshot and an image have the files in a directory of the same name. */
static int download_into_mount(struct copy *c, UNUSED const char *inner, void *arg)
{
    struct download *d = arg;
    const struct path labels = path_of("%s/labels", d->restic.dir);
    int rc = download(c, d, &(struct disk_limit){ .bytes = IMAGE_FREE_MIN, .percent = 100 });
    struct buf bytes;

    buf_init(&bytes, LABELS_LEN_MAX);
    if (rc == 0)
        rc = file_read(AT_FDCWD, labels.text, &bytes);
    if (rc == 0)
        rc = file_write(path_of("%s/labels", c->dir.text).text, buf_slice(&bytes), 0600);
    buf_deinit(&bytes);
    return rc < 0 ? rc : tree_remove(labels.text);
}

/* Plain files are the way out if the image is at fault: the data then comes back all the same. */
static int download_to_disk(struct copy *c, struct download *d)
{
    const struct path image_dir = mirror_dir(c);
    int rc;

    if (c->report.command.backup->image.size != 0) {
        d->restic.dir = image_dir.text;
        rc = fetched_image_fill(c, &(struct image_work){ .run = download_into_mount, .arg = d });
        d->restic.dir = c->dir.text;
        if (rc == 0 || c->job.is_cancelled || (d->result < 0 && d->result != -ENOSPC))
            return rc;
        log_warn("volumes", "volume %s is restored as plain files first: %s",
                 c->report.command.volume, str_or(c->job.errmsg.text, err_text(rc)));
        c->job.errmsg.text[0] = d->skipped.text[0] = '\0';
        if ((rc = fetched_image_discard(c)) < 0)
            return rc;
    }
    return download(c, d, &c->copier->cfg.min_free);
}

static int fetch_snapshot(struct copy *c, const struct restic *r, const struct snapshot_record *s)
{
    const struct backup_command *command = c->report.command.backup;
    struct download d = { .restic = *r, .id = s->id };
    int rc = download_to_disk(c, &d);

    if (rc == 0)
        rc = remark(c, d.skipped.text);
    c->taken_at = MAX(s->time, 1);
    if (rc == -ENOSPC)
        return errmsg_set(&c->job.errmsg, rc, "no space left on its disk; make room there");
    if (rc < 0 || command->trial != NULL)
        return rc;
    rc = data_dir_check_exchange(
        &c->job, path_of("%s/data", c->dir.text).text,
        copy_data_dir(c, str_or(command->as, c->report.command.volume)).text);
    /* Refuse a volume that a standalone container uses now, because the installing of a set
     * cannot be given up later. */
    if (rc == 0 && copy_is_in_set(c))
        rc = copy_refuse_standalone(c);
    return rc < 0 ? rc : complete_fetched(c, d.skipped.text[0] != '\0');
}

struct keys {
    struct secret password, credentials;
};

static int open_repository(struct copy *c, const char *name, const struct keys *keys,
                           struct restic *out)
{
    const int rc = restic_open(out, &c->job, &c->report.command.backup->settings, name, c->dir.text,
                               bytes_slice(&keys->password.spec.data),
                               bytes_slice(&keys->credentials.spec.data));

    out->node = c->copier->cfg.node_id;
    out->on_complaint = set_complaint;
    return rc;
}

/* Leaves in `h` only those parts of a stack's backups that the catalog lists. A volume's repository
 * that was copied to a place without the catalog stands for itself. */
static int ask_catalog(struct copy *c, const struct keys *keys, struct backup_history *h)
{
    struct backup_history catalog = { 0 };
    struct restic r;
    int rc = open_repository(c, CATALOG_NAME, keys, &r);

    if (rc == 0)
        rc = restic_reach(&r);
    if (rc == 0)
        rc = restic_list(&r, &catalog);
    restic_close(&r);
    if (rc == 0) {
        rc = history_drop_unlisted(h, &catalog, &c->job.errmsg);
    } else if (rc == ERR_NOT_FOUND) {
        c->job.errmsg.text[0] = '\0';
        rc = 0;
    } else {
        errmsg_prefix(&c->job.errmsg, rc,
                      "cannot tell which backups of the stack are complete; name a backup, or "
                      "repair the folder " CATALOG_NAME " of the repository");
    }
    fields_deinit(&backup_history_type, &catalog);
    return rc;
}

/* Fetches this volume's part of the chosen backup. If the backup does not include a companion's
 * volume, that companion succeeds even without its repository, and reports no time. */
static int fetch(struct copy *c, const struct restic *r, const struct keys *keys, int opened)
{
    const struct backup_command *command = c->report.command.backup;
    const struct snapshot_record *s = NULL;
    struct backup_history h = { 0 };
    struct set_history all = { 0 };
    int rc = opened < 0 ? opened : restic_list(r, &h);

    if (rc < 0 && command->is_companion) {
        fields_deinit(&backup_history_type, &h);
        rc = copy_error_set(&h.error, str_or(c->job.errmsg.text, err_text(rc)));
    }
    if (rc == 0 && !command->is_companion && str_is_empty(command->snapshot) &&
        !str_is_empty(h.unreadable))
        rc = errmsg_set(
            &c->job.errmsg, ERR_MALFORMED,
            "backup %s cannot be read, and may be the newest; name one that `shoal "
            "volume backups` lists, or move that file out of the repository's folder snapshots",
            h.unreadable);
    if (rc == 0 && !command->is_companion && str_is_empty(command->snapshot) &&
        history_has_parts(&h))
        rc = ask_catalog(c, keys, &h);
    if (rc == 0)
        rc = set_share(c, &h, &all);
    if (rc == 0)
        rc = history_choose(&all, command->snapshot, &command->cluster_id, h.volume, &s,
                            &c->job.errmsg);
    if (s != NULL)
        rc = fetch_snapshot(c, r, s);
    fields_deinit(&backup_history_type, &h);
    fields_deinit(&set_history_type, &all);
    return rc < 0 ? rc : set_meet(c);
}

/* Downloads this volume's snapshot from a backup of a whole stack. The command already has the
 * snapshot's ID, so the repository need not be listed. */
static int fetch_part(struct copy *c, const struct restic *r)
{
    const struct backup_command *command = c->report.command.backup;

    return fetch_snapshot(
        c, r, &(struct snapshot_record){ .id = command->snapshot, .time = command->part.taken_at });
}

static int use_repository(struct copy *c, const struct keys *keys)
{
    const struct copy_command *command = &c->report.command;
    struct restic r;
    int rc = open_repository(c, str_or(command->backup->part.source, command->volume), keys, &r);

    if (rc == 0 && command->action != COPY_SAVE && !backup_is_part(command->backup))
        rc = restic_reach(&r);
    if (command->action == COPY_FETCH && backup_is_part(command->backup))
        rc = rc < 0 ? rc : fetch_part(c, &r);
    else if (command->action == COPY_FETCH)
        rc = fetch(c, &r, keys, rc);
    else if (rc == 0)
        rc = command->action == COPY_SAVE ? save(c, &r) : list(c, &r);
    c->lacks_repository = command->action == COPY_LIST && rc == ERR_NOT_FOUND;
    restic_close(&r);
    return rc;
}

static int use_secrets(struct background_job *bg)
{
    struct copy *c = copy_of(bg);
    const struct backup_command *command = c->report.command.backup;
    struct keys keys = { 0 };
    int rc = await_secret(bg, &command->password_id, &keys.password);

    baseline_clear(&c->baseline);
    btrfs_snapshot_remove(c->dir.text);
    if (rc == 0)
        rc = await_secret(bg, &command->credentials_id, &keys.credentials);
    if (rc == 0)
        rc = fetched_image_discard(c);
    if (rc == 0)
        rc = tree_remove(c->dir.text); /* of an attempt that was cut short */
    if (rc == 0)
        rc = dir_make(c->dir.text, 0700);
    if (rc == 0)
        rc = use_repository(c, &keys);
    fields_deinit(&secret_type, &keys.password);
    fields_deinit(&secret_type, &keys.credentials);
    return rc;
}

int run_backup(struct background_job *bg)
{
    struct copy *c = copy_of(bg);
    const struct backup_command *command = c->report.command.backup;
    int rc = command == NULL ? ERR_MALFORMED : trial_clear(c);

    c->taken_at = c->point_at = c->synced_at = c->captured_at = 0;
    if (rc < 0)
        return rc;
    if (!str_is_empty(command->as) &&
        staging_describe(c->dir.text, NULL, &(struct errmsg){ "" }) == 0)
        return 0; /* the previous daemon has finished the job */
    rc = use_secrets(bg);
    if (rc == 0 && !str_is_empty(command->as))
        rc = names_install_as(bg);
    return rc == 0 && command->trial != NULL ? trial_run(c) : rc;
}
