/* Replaces a volume's data on this node with a prepared copy. The volume keeps its name. The old
 * data is "set aside": it becomes a volume with another name, which can be listed, mounted and
 * removed like any other. Each command can be repeated after a crash. */
#include <errno.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/log.h"
#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "node/shared/object/deletion.h"
#include "node/worker/storage/copier_impl.h"
#include "node/worker/storage/data_dir.h"
#include "node/worker/storage/freeze.h"
#include "node/worker/storage/replication/fetched_image.h"
#include "node/worker/storage/replication/mirror.h"
#include "node/worker/storage/staging.h"
#include "runtime/volume/incomplete.h"
#include "runtime/volume/mirrored.h"
#include "runtime/volume/retired.h"

struct creation {
    const char *name;
    const struct str_map *labels;
};

static void on_created(void *job, int err, const char *message, const struct volume_info *v)
{
    struct background_job *bg = job;

    if (err == 0 && v->options->count > 0)
        background_job_return(
            bg,
            errmsg_set(&bg->errmsg, ERR_CONFLICT,
                       "the node already has a volume %s with mount options; remove that volume",
                       v->name));
    else
        background_job_on_done(bg, err, message);
}

static void create_volume(struct background_job *bg, void *arg)
{
    const struct creation *wish = arg;

    runtime_volume_create(copy_of(bg)->copier->cfg.runtime, wish->name, wish->labels, NULL,
                          on_created, bg);
}

int names_create(struct background_job *bg, const char *volume)
{
    return background_job_call(bg, create_volume,
                               &(struct creation){ volume, &(struct str_map){ 0 } });
}

/* Creates a volume that will keep old data for a day. A label on the volume gives the expiry time.
 * The label alone does not cause deletion: after moving the data in, the caller must also call
 * retired_set() to allow it. */
static int create_expiring(struct background_job *bg, const char *volume)
{
    char key[] = LABEL_VOLUME_EXPIRES, expires[24];
    struct str_map_item label = { key, expires };

    (void)snprintf(expires, sizeof(expires), "%" PRIu64,
                   (uint64_t)clock_wall_exact() / NS_PER_S + SET_ASIDE_S);
    return background_job_call(bg, create_volume,
                               &(struct creation){ volume, &(struct str_map){ &label, 1 } });
}

static void remove_volume(struct background_job *bg, void *name)
{
    runtime_volume_remove(copy_of(bg)->copier->cfg.runtime, name, background_job_on_done, bg);
}

/* Removes the volume if it has no data. The volume cannot be removed while a stopped container
 * refers to it, or a disk is mounted on it. It is then only marked as retired. */
static int remove_if_empty(struct background_job *bg, char *name)
{
    const struct path path = copy_data_dir(copy_of(bg), name);
    const char *data_dir = path.text;
    int rc;

    if (deletion_refusal(&(struct deletion){ .is_worthless = data_dir_is_empty(data_dir) &&
                                                             !mirrored_is_stand_in(data_dir) }) !=
        NULL)
        return 0;
    rc = retired_set(data_dir);
    if (!dir_is_mount_point(data_dir))
        (void)background_job_call(bg, remove_volume, name);
    return rc < 0 && rc != -ENOENT ? errmsg_system(&bg->errmsg, rc, "cannot mark %s", data_dir) : 0;
}

int names_while_unused(struct background_job *bg, int (*pass)(void *job))
{
    const struct copy *c = copy_of(bg);

    return freeze_during(bg, &(struct freeze_request){ .runtime = c->copier->cfg.runtime,
                                                       .volume = c->report.command.volume,
                                                       .pass = pass,
                                                       .arg = bg });
}

struct recovery {
    struct background_job *bg;
    struct path volume;
};

static int empty_partial(void *recovery)
{
    struct recovery *r = recovery;
    const struct path data_dir = copy_data_dir(copy_of(r->bg), r->volume.text);
    int rc = data_dir_recover(r->bg, data_dir.text);

    return rc < 0 ? errmsg_system(&r->bg->errmsg, rc, "cannot empty %s", data_dir.text)
                  : remove_if_empty(r->bg, r->volume.text);
}

/* Empties a mount point that a crash has left with a part of the data, while the whole is still in place. */
static int recover(struct background_job *bg, const char *volume)
{
    const struct copy *c = copy_of(bg);
    struct recovery r = { bg, path_of("%s", volume) };

    if (!data_dir_needs_recovery(bg, copy_data_dir(c, volume).text))
        return 0;
    return freeze_during(bg, &(struct freeze_request){ .runtime = c->copier->cfg.runtime,
                                                       .volume = volume,
                                                       .pass = empty_partial,
                                                       .arg = &r });
}

static struct path aside_name(const struct copy *c, enum copy_action how)
{
    return path_of("%.200s.%s-%.8s", c->report.command.volume,
                   how == COPY_RETIRE ? "moved" : "diverged", c->id.text);
}

int names_set_aside(struct background_job *bg, const char *data_dir, enum copy_action how)
{
    const struct copy *c = copy_of(bg);
    const struct path aside = aside_name(c, how);
    const char *name = aside.text;
    const struct backup_command *restore = c->report.command.backup;
    bool does_expire = how == COPY_RETIRE || (restore != NULL && restore->expires);
    int rc = data_dir_recover(bg, data_dir);

    if (rc < 0)
        return errmsg_system(&bg->errmsg, rc, "cannot empty %s", data_dir);
    if (data_dir_is_empty(data_dir))
        return 0;
    rc = data_dir_check_local(data_dir, &bg->errmsg);
    if (rc < 0)
        return rc;
    rc = does_expire ? create_expiring(bg, name) : names_create(bg, name);
    if (rc < 0)
        return rc;
    rc = data_dir_vacate(bg, data_dir, copy_data_dir(c, name).text);
    if (rc < 0)
        return errmsg_system(&bg->errmsg, rc, "cannot move %s to volume %s", data_dir, name);
    if (does_expire)
        IGNORE(retired_set(copy_data_dir(c, name).text)); /* without the mark it is kept */
    log_info("volumes", "volume %s: its data on this node is set aside as volume %s",
             c->report.command.volume, name);
    return 0;
}

static int retire(void *job)
{
    struct background_job *bg = job;
    const struct copy_command *command = &copy_of(bg)->report.command;
    struct path data_dir = copy_data_dir(copy_of(bg), command->volume);
    int rc;

    /* Refuse while the disk image of a formerly mirrored volume is still mounted. The mount could
     * disappear while we are moving files out of it. No data is lost: after the unmount, the files
     * in the disk image are saved as a separate volume. */
    if (mirrored_is_set(data_dir.text) && dir_is_mount_point(data_dir.text))
        return errmsg_set(&bg->errmsg, ERR_IN_USE,
                          "cannot set aside the volume's data yet. The volume used to be mirrored, "
                          "and its disk image is still mounted on this node");
    rc = names_set_aside(bg, data_dir.text, command->action);
    if (rc == 0)
        rc = remove_if_empty(bg, command->volume);
    /* -ENOTEMPTY means that this command has run before, and the volume has got new data since.
     * Keep the new data, and report success. */
    return rc == -ENOTEMPTY ? 0 : rc;
}

struct path names_copied(const char *volume, const struct id *copy)
{
    return path_of("%.200s.copied-%.8s", volume, copy->text);
}

/* Makes a volume of a complete copy that was never installed, as it may be all that is left of the data.
 * Returns 1 if there was such a copy. */
static int keep_staged(struct background_job *bg, const char *volume)
{
    const struct copy *c = copy_of(bg);
    const struct path name = names_copied(volume, &c->id);
    const struct path data_dir = copy_data_dir(c, name.text);
    int rc = staging_describe(c->dir.text, NULL, &(struct errmsg){ "" });

    if (rc == 0 || rc == ERR_NOT_FOUND)
        return !data_dir_is_empty(data_dir.text); /* done before */
    /* The files are kept also if their labels are damaged. */
    rc = names_create(bg, name.text);
    if (rc == 0)
        rc = staging_install(c->dir.text, data_dir.text, bg);
    if (rc < 0)
        return rc;
    log_warn("volumes",
             "volume %s: this node's copy is set aside as the volume %s, because it may be the "
             "last copy of the data; if you do not need it, run `shoal volume rm %s`",
             volume, name.text, name.text);
    return 1;
}

void names_add_stand_in(struct background_job *bg, const char *volume)
{
    const struct copy *c = copy_of(bg);
    const struct removed_name name = removed_name_of(volume, &c->id);
    const struct path data_dir = copy_data_dir(c, name.text);
    const struct errmsg cause = bg->errmsg;

    if (data_dir_is_empty(data_dir.text) && mirrored_set_stand_in(data_dir.text, c->id.text) == 0)
        IGNORE(create_expiring(bg, name.text)); /* the next sweep tries again */
    bg->errmsg = cause;
}

void names_remove_stand_in(struct background_job *bg, const char *volume)
{
    const struct copy *c = copy_of(bg);
    struct removed_name name = removed_name_of(volume, &c->id);
    const struct path data_dir = copy_data_dir(c, name.text);

    if (!mirrored_is_stand_in(data_dir.text))
        return;
    mirrored_clear_stand_in(data_dir.text);
    IGNORE(remove_if_empty(bg, name.text)); /* an empty volume does no harm */
}

/* Saves the files of a removed mirrored volume as a new volume that expires in a day. The files
 * must already have been copied out of the disk image. Without any files, no volume is made. */
static int keep_removed(struct background_job *bg, const char *volume)
{
    const struct copy *c = copy_of(bg);
    const struct removed_name name = removed_name_of(volume, &c->id);
    const struct path data_dir = copy_data_dir(c, name.text);
    const bool was_stand_in = mirrored_is_stand_in(data_dir.text);
    int rc = staging_describe(c->dir.text, NULL, &(struct errmsg){ "" });

    if (rc == ERR_NOT_FOUND || (rc == 1 && dir_check_empty(staging_files(c->dir.text).text) == 0)) {
        names_remove_stand_in(bg, volume);
        return 0;
    }
    if (rc != 0 && (rc = create_expiring(bg, name.text)) == 0)
        rc = staging_install(c->dir.text, data_dir.text, bg);
    if (rc < 0)
        return rc;
    mirrored_clear_stand_in(data_dir.text);
    if (was_stand_in)
        IGNORE(create_expiring(bg, name.text)); /* it exists; this renews the managers' list */
    IGNORE(retired_set(data_dir.text));         /* on failure, the volume does not expire */
    log_info("volumes", "volume %s is removed; its data is set aside as volume %s", volume,
             name.text);
    return 0;
}

/* A copy without a command is kept, because the managers may be new or have gone back to a backup. A stored
 * copy may lack the name of its volume. */
int keep_without_command(struct background_job *bg)
{
    const struct copy *c = copy_of(bg);
    const struct path noted = staging_name(c->dir.text);
    int rc = staging_describe(c->dir.text, NULL, &(struct errmsg){ "" });
    bool is_worthless = rc == 0 || rc == ERR_NOT_FOUND || copy_is_fetched(c->dir.text);

    /* One attempt: a container that uses the mount point by now may write to it. */
    rc = str_is_empty(noted.text) ? 0 : recover(bg, noted.text);
    if (rc < 0)
        log_warn("volumes", "volume %s may have only a part of its data: %s", noted.text,
                 bg->errmsg.text);
    if (access(path_of("%s/" MIRROR_REMOVED, c->dir.text).text, F_OK) == 0)
        return keep_removed(bg, str_or(noted.text, "unnamed"));
    if (deletion_refusal(&(struct deletion){ .is_worthless = is_worthless }) == NULL)
        return 0;
    rc = keep_staged(bg, str_or(noted.text, str_or(c->report.command.volume, "unnamed")));
    return MIN(rc, 0);
}

int run_retire(struct background_job *bg)
{
    const struct copy *c = copy_of(bg);
    int rc = recover(bg, c->report.command.volume);

    if (rc == 0 && c->report.command.action == COPY_DIVERGE)
        rc = keep_staged(bg, c->report.command.volume);
    /* If the copy never left staging, a local volume of this name is unrelated. Leave it alone. */
    return rc == 0 ? names_while_unused(bg, retire) : MIN(rc, 0);
}

static int install(void *job)
{
    struct background_job *bg = job;
    const struct copy *c = copy_of(bg);
    struct path data_dir = copy_data_dir(c, c->report.command.volume);
    int rc = names_set_aside(bg, data_dir.text, COPY_DIVERGE);

    if (rc < 0)
        return rc;
    data_dir_mark_if_replaced(bg, data_dir.text);
    rc = staging_install(c->dir.text, data_dir.text, bg);
    return rc == -ENOSPC && !id_is_none(&c->image)
               ? data_dir_refuse_as_too_small(bg, staging_files(c->dir.text).text, data_dir.text)
               : rc;
}

static int try_install(struct background_job *bg, bool *has_volume)
{
    const struct copy *c = copy_of(bg);
    struct volume_sync meta = { 0 };
    int rc = staging_describe(c->dir.text, &meta, &bg->errmsg);

    if (rc <= 0)
        return rc;
    rc = background_job_call(bg, create_volume,
                             &(struct creation){ c->report.command.volume, &meta.labels });
    fields_deinit(&volume_sync_type, &meta);
    if (rc < 0)
        return rc;
    *has_volume = true;
    return names_while_unused(bg, install);
}

static int install_as(void *job)
{
    struct background_job *bg = job;
    const struct copy *c = copy_of(bg);

    return staging_install(c->dir.text, copy_data_dir(c, c->report.command.backup->as).text, bg);
}

/* The new volume gets no labels, because they would make it a part of the original's stack. */
int names_install_as(struct background_job *bg)
{
    const struct copy *c = copy_of(bg);
    const char *name = c->report.command.backup->as;
    int rc = names_create(bg, name);

    if (rc == 0)
        rc = freeze_during(bg, &(struct freeze_request){ .runtime = c->copier->cfg.runtime,
                                                         .volume = name,
                                                         .pass = install_as,
                                                         .arg = bg });
    return rc != -ENOTEMPTY
               ? rc
               : errmsg_set(&bg->errmsg, rc, "volume %s has data; choose another name", name);
}

struct source {
    struct background_job *bg;
    struct volume_sync meta;
};

static void on_source(void *source, int err, const char *message, const struct volume_info *v)
{
    struct source *s = source;

    if (err < 0) {
        background_job_on_done(s->bg, err == ERR_NOT_FOUND ? 0 : err, message);
        return;
    }
    if (v->options->count > 0)
        err = errmsg_set(&s->bg->errmsg, ERR_CONFLICT,
                         "volume %s has mount options; copy its data to a volume that has none",
                         v->name);
    background_job_return(s->bg, err < 0 ? err : copy_labels(v->labels, &s->meta.labels));
}

static void inspect_source(struct background_job *bg, void *source)
{
    const struct copy *c = copy_of(bg);

    runtime_volume_inspect(c->copier->cfg.runtime, c->report.command.source, on_source, source);
}

/* Returns whether `volume adopt` may accept an empty source volume. An empty source usually means a
 * mistake, so it is accepted only if both of these are true:
 * - The source is named NAME.copied-ID. It was then a mirror or standby copy of the volume NAME,
 *   which may really have had no files.
 * - The destination volume is empty too, so no data is replaced. */
static bool may_be_empty(const struct copy *c)
{
    const struct copy_command *command = &c->report.command;

    return kept_name_of(command->source).how == KEPT_COPIED &&
           access(copy_data_dir(c, command->source).text, F_OK) == 0 &&
           data_dir_is_empty(copy_data_dir(c, command->volume).text);
}

static int take_source(void *job)
{
    struct background_job *bg = job;
    const struct copy *c = copy_of(bg);
    const struct copy_command *command = &c->report.command;
    const struct path from = copy_data_dir(c, command->source);
    struct source source = { bg, { .copy_id = c->id } };
    int rc;

    if (data_dir_is_empty(from.text) && !may_be_empty(c))
        return errmsg_set(&bg->errmsg, ERR_NOT_FOUND, "volume %s is empty or gone",
                          command->source);
    if (incomplete_check(from.text, &bg->errmsg) < 0)
        return errmsg_prefix(&bg->errmsg, ERR_UNAVAILABLE, "volume %s", command->source);
    rc = data_dir_check_local(from.text, &bg->errmsg);
    if (rc == 0)
        rc = background_job_call(bg, inspect_source, &source);
    if (rc == 0)
        rc = dir_make(c->dir.text, 0700);
    if (rc == 0)
        rc = staging_set_name(c->dir.text, command->volume, &bg->errmsg);
    if (rc == 0)
        rc = staging_take(c->dir.text, &source.meta, from.text, bg);
    fields_deinit(&volume_sync_type, &source.meta);
    return rc < 0 || strcmp(command->source, command->volume) == 0
               ? rc
               : remove_if_empty(bg, command->source);
}

/* The first step of an adoption: turns the adopted volume into this node's complete copy. A
 * complete copy is kept whatever fails afterwards. */
static int stage_source(struct background_job *bg)
{
    const struct copy *c = copy_of(bg);

    if (staging_describe(c->dir.text, NULL, &(struct errmsg){ "" }) != ERR_NOT_FOUND)
        return recover(bg, c->report.command.source); /* done before */
    return freeze_during(bg, &(struct freeze_request){ .runtime = c->copier->cfg.runtime,
                                                       .volume = c->report.command.source,
                                                       .pass = take_source,
                                                       .arg = bg });
}

/* Checks that a mirrored volume is mounted. Files written to the bare mount point would be hidden
 * by the next mount. */
static int check_mounted(struct background_job *bg)
{
    const struct copy *c = copy_of(bg);

    return id_is_none(&c->image) ||
                   dir_is_mount_point(copy_data_dir(c, c->report.command.volume).text)
               ? 0
               : errmsg_set(&bg->errmsg, -EINPROGRESS,
                            "the mirrored volume is not mounted; see `shoal volume status`");
}

/* Checks that the source volume's data fits into the mirrored volume, before anything is replaced.
 * Returns -EINPROGRESS if the mirrored volume must grow first, or -ENOSPC if it is too small and
 * may not grow. Data from a backup is checked elsewhere, after its download. */
static int check_source_fits(struct background_job *bg)
{
    const struct copy *c = copy_of(bg);
    const struct copy_command *command = &c->report.command;

    if (id_is_none(&c->image) ||
        staging_describe(c->dir.text, NULL, &(struct errmsg){ "" }) != ERR_NOT_FOUND ||
        data_dir_check_image(bg, copy_data_dir(c, command->source).text,
                             copy_data_dir(c, command->volume).text) == 0)
        return 0;
    return copy_may_grow(c) ? -EINPROGRESS : -ENOSPC;
}

/* Returns -EINPROGRESS if the command must be retried instead of failing. That applies once a
 * restore or adoption has created the volume or set its data aside, because tasks would
 * otherwise start on an empty directory. */
int run_install(struct background_job *bg)
{
    const struct copy *c = copy_of(bg);
    bool has_volume = false, adopts = !str_is_empty(c->report.command.source);
    int rc = command_replaces_data(&c->report.command) ? check_mounted(bg) : 0;

    if (rc == 0 && adopts)
        rc = check_source_fits(bg);
    if (rc == 0 && !fetched_image_is_wanted(c))
        rc = adopts ? stage_source(bg) : mirror_extract(copy_of(bg), /*is_orphan=*/false);
    if (rc == 0)
        rc = try_install(bg, &has_volume);
    if (rc == 0 && fetched_image_is_wanted(c))
        rc = fetched_image_install(copy_of(bg));
    if (rc < 0 && c->report.command.mirror != NULL &&
        staging_describe(c->dir.text, NULL, &(struct errmsg){ "" }) == 1)
        return -EINPROGRESS; /* its image may be gone */
    if (rc == ERR_IN_USE && !data_dir_is_empty(copy_data_dir(c, c->report.command.volume).text))
        has_volume = false; /* its data is untouched */
    if (rc < 0 && (adopts || c->report.command.backup != NULL) &&
        (has_volume || !data_dir_is_empty(copy_data_dir(c, aside_name(c, COPY_DIVERGE).text).text)))
        return -EINPROGRESS;
    return rc;
}

static int uninstall(void *job)
{
    struct background_job *bg = job;
    const struct copy *c = copy_of(bg);
    struct path data_dir = copy_data_dir(c, c->report.command.volume);
    int rc = staging_uninstall(c->dir.text, data_dir.text, bg);

    return rc == 1 ? remove_if_empty(bg, c->report.command.volume) : rc;
}

/* --- Undoing a restore or an adoption, from any point that installing has reached */

static int put_former_back(void *job)
{
    struct background_job *bg = job;
    const struct copy *c = copy_of(bg);
    struct path aside = aside_name(c, COPY_DIVERGE);
    const struct path data_dir = copy_data_dir(c, c->report.command.volume),
                      former = copy_data_dir(c, aside.text);
    int rc = data_dir_recover(bg, data_dir.text);

    if (rc == 0 && (rc = staging_uninstall(c->dir.text, data_dir.text, bg)) < 0)
        return rc;
    if (rc >= 0 && !data_dir_is_empty(former.text))
        rc = data_dir_fill(bg, former.text, data_dir.text);
    else if (rc >= 0 && data_dir_is_empty(data_dir.text) && incomplete_is_set(data_dir.text))
        rc = incomplete_clear(data_dir.text); /* the volume had no files */
    if (rc == -ENOSPC && !id_is_none(&c->image))
        return data_dir_refuse_as_too_small(bg, former.text, data_dir.text);
    if (rc < 0)
        return errmsg_system(&bg->errmsg, rc,
                             "cannot move the previous data, which was set aside as volume %s, "
                             "back to the directory %s",
                             aside.text, data_dir.text);
    /* The data may have been moved back by renaming its directory, which leaves the volume
     * `aside` without a data directory. Create a new one. If `aside` does not exist, mkdir()
     * fails harmlessly. */
    (void)mkdir(former.text, 0755);
    rc = remove_if_empty(bg, aside.text);
    return rc < 0 || c->report.command.keeps_empty ? rc
                                                   : remove_if_empty(bg, c->report.command.volume);
}

static int fill_source(void *job)
{
    struct background_job *bg = job;
    const struct copy *c = copy_of(bg);
    const struct path to = copy_data_dir(c, c->report.command.source);
    int rc = data_dir_recover(bg, to.text);

    return rc < 0 ? errmsg_system(&bg->errmsg, rc, "cannot empty %s", to.text)
                  : staging_give_back(c->dir.text, to.text, bg);
}

static int give_source_back(struct background_job *bg)
{
    const struct copy *c = copy_of(bg);
    const char *source = c->report.command.source;
    struct volume_sync meta = { 0 };
    int rc = staging_describe(c->dir.text, &meta, &bg->errmsg);

    if (rc == ERR_NOT_FOUND)
        return recover(bg, source); /* the source's data was never moved, or is back already */
    if (rc >= 0)
        rc = background_job_call(bg, create_volume, &(struct creation){ source, &meta.labels });
    fields_deinit(&volume_sync_type, &meta);
    return rc < 0 ? rc
                  : freeze_during(bg, &(struct freeze_request){ .runtime = c->copier->cfg.runtime,
                                                                .volume = source,
                                                                .pass = fill_source,
                                                                .arg = bg });
}

/* Undoes a restore or a `shoal volume adopt`, by putting the volume's former data back.
 *
 * If the operation has already changed the volume, files must be moved back. That requires that no
 * container uses the volume. If the volume is mirrored, its disk image must also be mounted on this
 * node.
 *
 * If the volume is still unchanged, neither requirement applies. The operation may be stuck on one
 * of those same requirements, and it must still be possible to cancel it. */
static int undo(struct background_job *bg)
{
    const struct copy *c = copy_of(bg);
    const bool is_touched =
        staging_has_begun_install(c->dir.text) ||
        data_dir_needs_recovery(bg, copy_data_dir(c, c->report.command.volume).text) ||
        !data_dir_is_empty(copy_data_dir(c, aside_name(c, COPY_DIVERGE).text).text);
    int rc = is_touched ? check_mounted(bg) : put_former_back(bg);

    if (rc == 0 && is_touched)
        rc = names_while_unused(bg, put_former_back);
    return rc < 0 || str_is_empty(c->report.command.source) ? rc : give_source_back(bg);
}

int run_uninstall(struct background_job *bg)
{
    int rc;

    if (command_replaces_data(&copy_of(bg)->report.command))
        return undo(bg);
    rc = staging_describe(copy_of(bg)->dir.text, NULL, &(struct errmsg){ "" });
    /* If the copy was never installed, a local volume of this name is unrelated, and may be in use. */
    return rc == 0 ? names_while_unused(bg, uninstall)
                   : recover(bg, copy_of(bg)->report.command.volume);
}
