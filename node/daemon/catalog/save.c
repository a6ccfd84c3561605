/* Completes a stack's backup after its volumes have been saved, and then removes old backups. To
 * complete a backup, this file writes a manifest (a description of the backup) to a restic
 * repository called the catalog.
 *
 * Invariant: every backup in the catalog has all of its data. So a manifest is written after the
 * data, and removed before the data. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/text/parse.h"
#include "node/daemon/catalog/entries.h"
#include "node/daemon/catalog/job.h"
#include "node/daemon/catalog/missing.h"
#include "node/worker/storage/backup/repair.h"
#include "node/worker/storage/backup/retention.h"

#define PREVIOUS_ATTEMPTS_MAX 3

/* --- New keys */

static int list_volumes_in_use(struct admit *a, void *job)
{
    struct catalog_job *j = job;
    struct saved_volume *added;
    struct store_iter it;

    STORE_EACH (&it, a->store, OBJECT_VOLUME, struct volume, v)
        if (v->protection.is_saved_with_stack && v->backup.good_at != 0 &&
            v->backup.settings != NULL &&
            strcmp(v->backup.settings->repository, j->request.repository) == 0 &&
            strcmp(v->backup.settings->password, j->record.settings->password) == 0 &&
            ((added = LIST_ADD(&j->manifest.volumes)) == NULL ||
             str_set(&added->name, v->name) < 0))
            return -ENOMEM;
    return 0;
}

/* Tests the stack's new backup password and credentials on the volumes that were backed up with the
 * old password. Each volume has its own restic repository, with its own list of passwords, so each
 * needs a test. */
static int test_volumes(struct catalog_job *j)
{
    int rc = job_propose(j, list_volumes_in_use, j);

    for (size_t i = 0; rc == 0 && i < j->manifest.volumes.count; i++) {
        struct restic r;

        rc = job_open_repository(j, j->manifest.volumes.items[i].name, &r);
        if (rc == 0)
            rc = RESTIC_PROBE(&r, "cat", "config", "--no-lock");
        restic_close(&r);
    }
    return rc;
}

/* Tests a new password and credentials by reading the catalog's configuration with them. restic
 * writes a lock file while it reads, so this tests write access too. */
int catalog_test_keys(struct catalog_job *j)
{
    const bool has_backups = j->record.good_at != 0 &&
                             strcmp(j->record.settings->repository, j->request.repository) == 0;
    int rc = restic_try_writing(&j->restic);

    /* -EBUSY means that the repository is locked, perhaps by a previous leader's job. A lock does
     * not show that the password or credentials are wrong. */
    if (rc == -EBUSY)
        rc = 0;
    if (rc == ERR_NOT_FOUND && !has_backups && (rc = restic_init(&j->restic)) == 0)
        /* Read the new repository, because the credentials may allow writing but not listing. */
        return restic_try_writing(&j->restic);
    if (rc == ERR_FORBIDDEN && j->record.settings == NULL && j->cause == RESTIC_WRONG_PASSWORD)
        return errmsg_prefix(&j->bg.errmsg, rc,
                             "all stacks in one repository need the same password");
    return rc == 0 && has_backups ? test_volumes(j) : rc;
}

/* --- Writing */

/* A volume without a claim may be on any node, also on one that has another folder at the
 * repository's path. That must not cost the backup of the other volumes. Returns 1 or -ENOMEM. */
static int leave_out(struct catalog_job *j, const struct saved_volume *v)
{
    struct errmsg text;

    j->bg.errmsg.text[0] = '\0';
    errmsg_set(
        &text, 0,
        "the backup leaves out %s, because its node did not see the same storage as the leader",
        str_or(v->folder, v->name));
    return stack_manifest_add_unsaved(&j->manifest, v) < 0 ||
                   stack_manifest_omit(&j->manifest, text.text, /*is_gap=*/true) < 0
               ? -ENOMEM
               : 1;
}

static int list_volume(struct catalog_job *j, const char *name, struct backup_history *h)
{
    struct restic r;
    int rc = job_open_repository(j, name, &r);

    if (rc == 0)
        rc = restic_list(&r, h);
    restic_close(&r);
    return rc < 0 ? rc : str_set(&h->volume, name);
}

/* Returns 1 if the backup does without the part. */
static int find_part(struct catalog_job *j, struct saved_volume *v, struct backup_history *h)
{
    const struct snapshot_record *s;
    const int rc = list_volume(j, v->name, h);

    if (rc < 0 && rc != ERR_NOT_FOUND)
        return rc;
    if ((s = entries_find(h, TAG_BACKUP, j->id.text)) == NULL && !id_is_none(&v->stand_in))
        return leave_out(j, v);
    if (s == NULL)
        return errmsg_set(&j->bg.errmsg, ERR_NOT_FOUND,
                          "volume %s was backed up, but the manager cannot find that backup in "
                          "repository %.400s; all nodes must see the same storage at that location",
                          v->name, j->request.repository);
    if (!str_is_empty(snapshot_tag(s, TAG_DAMAGED)))
        errmsg_set(
            &j->shortfall, 0,
            "the backup is saved, but may be incomplete; the repository of volume %s is "
            "damaged and could not be repaired. `restic check --read-data` names the "
            "damaged files; move them out of it, run `restic rebuild-index`, and back up again",
            v->name);
    v->files = leading_uint(snapshot_tag(s, TAG_SIZE));
    v->form = (uint32_t)MIN(leading_uint(snapshot_tag(s, TAG_FORM)), (uint64_t)SAVED_NOTHING);
    return str_set(&v->snapshot, s->id);
}

/* Fills `out` with the snapshots of each volume that stays in the manifest. */
static int find_parts(struct catalog_job *j, struct backup_history_list *out)
{
    struct saved_volume_list *all = &j->manifest.volumes;
    struct backup_history *h;
    int rc = 0;

    while (rc >= 0 && out->count < all->count) {
        struct saved_volume *v = &all->items[out->count];

        if ((h = LIST_ADD(out)) == NULL)
            return -ENOMEM;
        if ((rc = find_part(j, v, h)) != 1)
            continue;
        fields_deinit(&backup_history_type, &out->items[--out->count]);
        fields_deinit(&saved_volume_type, v);
        *v = all->items[--all->count];
    }
    return MIN(rc, 0);
}

/* Writes the manifest twice: as "manifest" for Shoal, and as "stack.json" for people. */
static int write_manifest(struct catalog_job *j)
{
    struct buf bytes;
    int rc;

    buf_init(&bytes, MANIFEST_LEN_MAX);
    rc = fields_encode(&stack_manifest_type, &j->manifest, &bytes, NULL);
    if (rc == 0)
        rc = file_write(path_of("%s/manifest", j->memory_dir.text).text, buf_slice(&bytes), 0600);
    buf_clear(&bytes);
    if (rc == 0)
        rc = fields_to_json_text(&stack_manifest_type, &j->manifest, FIELDS_JSON_SECRETS, &bytes);
    if (rc == 0)
        rc = file_write(path_of("%s/stack.json", j->memory_dir.text).text, buf_slice(&bytes), 0600);
    buf_wipe(&bytes);
    return rc < 0 ? errmsg_system(&j->bg.errmsg, rc,
                                  "cannot write the description of the stack for its backup to %s",
                                  j->memory_dir.text)
                  : 0;
}

static int add_manifest(struct catalog_job *j, wall_ns since, const char *damage)
{
    const struct stack_manifest *m = &j->manifest;
    struct restic r = j->restic; /* borrows */
    uint64_t size = 0;
    struct buf tags;
    int rc = write_manifest(j);

    for (size_t i = 0; i < m->volumes.count; i++)
        size += m->volumes.items[i].files;
    buf_init(&tags, MANIFEST_LEN_MAX);
    if (rc == 0)
        rc = buf_printf(&tags,
                        TAG_CLUSTER "%s," TAG_STACK "%s," TAG_BACKUP "%s," TAG_TAKEN "%" PRId64
                                    "," TAG_SIZE "%" PRIu64 "," TAG_USES "%s," TAG_SINCE "%" PRId64
                                    "%s%s",
                        j->cluster.text, m->stack, j->id.text, m->taken_at, size,
                        str_or(m->images_snapshot, "none"), since,
                        damage[0] == '\0' ? "" : "," TAG_DAMAGED, damage);
    for (size_t i = 0; rc == 0 && i < m->volumes.count; i++)
        if (!id_is_none(&m->volumes.items[i].stand_in) && !m->volumes.items[i].is_share)
            rc = buf_printf(&tags, ",%s", entries_copy_tag(&m->volumes.items[i]).text);
    if (rc == 0 && !str_is_empty(m->gap))
        rc = buf_printf(&tags, "," TAG_INCOMPLETE "1");
    if (rc == 0 && m->missing.count > 0)
        rc = buf_printf(&tags, "," TAG_MISSING "%zu", m->missing.count);
    if (rc == 0)
        rc = buf_append_byte(&tags, '\0');
    r.dir = j->memory_dir.text;
    if (rc == 0)
        rc = RESTIC(&r, "backup", "--host", "shoal", "--tag", (const char *)buf_slice(&tags).ptr,
                    "manifest", "stack.json");
    buf_deinit(&tags);
    return rc;
}

static wall_ns find_since(const struct catalog_job *j, const struct backup_history *catalog)
{
    const wall_ns since =
        MAX(j->restored_at, entries_since(catalog, j->manifest.stack, j->cluster.text));

    return since != 0 ? since : j->manifest.taken_at;
}

static bool is_of_stack(const struct snapshot_record *s, const struct catalog_job *j)
{
    return strcmp(snapshot_tag(s, TAG_STACK), j->manifest.stack) == 0;
}

/* Reads the manifest of this cluster's previous backup. A damaged one must not stop all later backups,
 * so the one before it stands in. Returns whether there is one. */
static bool read_previous(struct catalog_job *j, const struct backup_history *catalog,
                          struct stack_manifest *out)
{
    unsigned attempts = 0;

    for (size_t i = catalog->list.count; attempts < PREVIOUS_ATTEMPTS_MAX && i-- > 0;) {
        const struct snapshot_record *s = &catalog->list.items[i];

        if (!is_of_stack(s, j) || !snapshot_is_of(s, &j->cluster) ||
            strcmp(snapshot_tag(s, TAG_BACKUP), j->id.text) == 0)
            continue;
        /* Most stacks have nothing to compare, and save the run of restic. */
        if (str_is_empty(snapshot_tag(s, TAG_COPY)) && str_is_empty(snapshot_tag(s, TAG_MISSING)))
            return false;
        if (job_read_manifest(j, s->id, out) == 0)
            return true;
        fields_deinit(&stack_manifest_type, out);
        j->bg.errmsg.text[0] = '\0';
        attempts++;
    }
    return false;
}

static int find_missing(struct catalog_job *j, const struct backup_history *catalog)
{
    struct stack_manifest previous = { 0 };
    struct str_list sentences = { 0 };
    int rc = read_previous(j, catalog, &previous)
                 ? missing_follow(&j->manifest, &previous, catalog, j->restored_from)
                 : 0;

    if (rc == 0)
        rc = missing_describe(&j->manifest, catalog, &sentences);
    j->missing = missing_summarize(j->manifest.stack, &sentences);
    str_list_clear(&sentences);
    fields_deinit(&stack_manifest_type, &previous);
    return rc;
}

static int record(struct catalog_job *j, struct backup_history *catalog)
{
    struct repair repair = { .remark = "" };
    int rc = job_list(j, catalog);
    const wall_ns since = find_since(j, catalog);

    j->rival_at =
        entries_rival(catalog, j->manifest.stack, j->cluster.text, MAX(since, j->record.good_at));
    if (rc == 0 && (catalog->list.count > 0 || !str_is_empty(catalog->unreadable)))
        repair_repository(&j->restic, catalog, &repair);
    j->is_catalog_damaged = repair.was_damaged;
    j->remark = str_or(j->remark, repair.remark);
    if (repair.damage[0] != '\0')
        j->shortfall = repair.error;
    if (rc == 0)
        rc = find_missing(j, catalog);
    if (rc == 0)
        rc = catalog_save_images(j, catalog);
    if (rc == 0)
        rc = catalog_read_certificates(j);
    /* The previous leader may have added this backup already. */
    if (rc < 0 || entries_find(catalog, TAG_BACKUP, j->id.text) != NULL)
        return rc;
    rc = add_manifest(j, since, repair.damage);
    return rc < 0 ? rc : job_list(j, catalog);
}

/* --- The retention */

/* Applies the retention rules to the stack's backups, and marks the surplus ones as expired. Only
 * backups older than the one just saved can expire. The last backup that passed a trial restore
 * never expires. */
static int mark_expired(struct catalog_job *j, struct backup_history *catalog, wall_ns saved_at)
{
    /* This stack's snapshots, as shallow copies of those in `catalog`. */
    struct backup_history own = { .listed_at = catalog->listed_at };
    struct snapshot_record *added;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < catalog->list.count; i++) {
        if (!is_of_stack(&catalog->list.items[i], j))
            continue;
        if ((added = LIST_ADD(&own.list)) == NULL)
            rc = -ENOMEM;
        else
            *added = catalog->list.items[i];
    }
    if (rc == 0)
        rc = retention_mark(
            &j->restic, j->record.settings, &j->cluster,
            path_of(TAG_CLUSTER "%s," TAG_STACK "%s", j->cluster.text, j->manifest.stack).text,
            &own);
    entries_spare_complete(&own);
    history_spare_shrinks(&own, &j->cluster);
    if (rc == 0)
        rc = missing_spare(&own, &j->manifest);
    for (size_t i = 0, k = 0; rc == 0 && k < own.list.count; i++) {
        struct snapshot_record *s = &catalog->list.items[i];

        if (is_of_stack(s, j))
            s->is_expired = own.list.items[k++].is_expired && s->time < saved_at &&
                            strcmp(s->id, j->record.trial.proven) != 0;
    }
    free(own.list.items);
    return rc;
}

static int remove_old(struct catalog_job *j, struct backup_history *catalog,
                      const struct backup_history_list *volumes, wall_ns saved_at)
{
    int rc = mark_expired(j, catalog, saved_at);

    entries_expire_images(catalog, &j->cluster);
    for (size_t i = 0; i < volumes->count; i++) {
        entries_expire_parts(&volumes->items[i], catalog, &j->cluster, &j->unfinished);
        history_spare_shrinks(&volumes->items[i], &j->cluster);
    }
    if (rc == 0)
        rc = retention_forget(&j->restic, catalog);
    for (size_t i = 0; rc == 0 && i < volumes->count; i++) {
        struct restic r;

        rc = job_open_repository(j, volumes->items[i].volume, &r);
        if (rc == 0)
            rc = retention_forget(&r, &volumes->items[i]);
        restic_close(&r);
    }
    if (rc == -EROFS) {
        j->remark = str_or(j->remark, NOTHING_WAS_REMOVED);
        return 0;
    }
    return rc < 0 ? errmsg_prefix(&j->bg.errmsg, rc,
                                  "the backup is saved, but old backups were not removed")
                  : 0;
}

/* Records the new backup's ID and removes old backups. Nothing is removed if the new backup is
 * incomplete. Nor is anything removed during a trial restore, because restic would repack data that
 * the trial is reading. */
static int conclude(struct catalog_job *j, struct backup_history *catalog,
                    const struct backup_history_list *volumes)
{
    const struct snapshot_record *saved = entries_find(catalog, TAG_BACKUP, j->id.text);

    if (saved == NULL)
        return errmsg_set(&j->bg.errmsg, -EIO,
                          "the repository does not list the backup that was just written; check "
                          "the server that stores the repository");
    (void)snprintf(j->snapshot, sizeof(j->snapshot), "%s", saved->id);
    /* The parts of a backup that cannot be read would count as those of a failed one. */
    if (!str_is_empty(catalog->unreadable) && j->shortfall.text[0] == '\0')
        return errmsg_set(&j->bg.errmsg, ERR_MALFORMED,
                          "the backup is saved, but old backups were not removed: snapshot %s "
                          "cannot be read; move that file out of the folder " CATALOG_NAME
                          "/snapshots of the repository",
                          catalog->unreadable);
    return j->shortfall.text[0] != '\0' || !str_is_empty(j->manifest.gap) ||
                   !str_is_empty(j->record.trial.stack)
               ? 0
               : remove_old(j, catalog, volumes, saved->time);
}

static int list_unfinished(struct admit *a, void *job)
{
    struct catalog_job *j = job;
    struct store_iter it;

    STORE_EACH (&it, a->store, OBJECT_STACK, struct stack, st)
        if (st->backups.saving.phase != SAVING_NONE &&
            str_list_append(&j->unfinished, st->backups.saving.id.text) < 0)
            return -ENOMEM;
    return 0;
}

static bool is_listed(const struct backup_history_list *all, const char *volume)
{
    for (size_t i = 0; i < all->count; i++)
        if (strcmp(all->items[i].volume, volume) == 0)
            return true;
    return false;
}

/* Appends the snapshots of the missing volumes, so that they go with their backups. A repository that
 * cannot be read may have been deleted by its owner. */
static int list_missing(struct catalog_job *j, struct backup_history *catalog,
                        struct backup_history_list *out)
{
    const size_t before = out->count;
    struct backup_history *h;
    int rc;

    for (size_t i = 0; i < j->manifest.missing.count; i++) {
        const char *name = j->manifest.missing.items[i].part.name;

        if (is_listed(out, name))
            continue;
        if ((h = LIST_ADD(out)) == NULL)
            return -ENOMEM;
        if (list_volume(j, name, h) < 0)
            fields_deinit(&backup_history_type, &out->items[--out->count]);
        j->bg.errmsg.text[0] = '\0';
    }
    if (out->count == before)
        return 0;
    rc = job_propose(j, list_unfinished, j); /* in the order of catalog_save() */
    return rc < 0 ? rc : job_list(j, catalog);
}

int catalog_save(struct catalog_job *j)
{
    struct backup_history catalog = { 0 };
    struct set_history volumes = { 0 };
    int rc = restic_unlock(&j->restic);

    if (rc == ERR_NOT_FOUND)
        errmsg_prefix(
            &j->bg.errmsg, rc,
            "the stack's earlier backups are not found. Check that every manager can reach their "
            "storage. To start afresh, set `repository` to a new folder and deploy again");
    if (rc >= 0)
        rc = find_parts(j, &volumes.members);
    /* After the parts are listed, and before the catalog is: the backup of each part is then
     * unfinished, in the catalog, or gone for good. */
    if (rc == 0)
        rc = job_propose(j, list_unfinished, j);
    if (rc == 0)
        rc = record(j, &catalog);
    if (rc == 0)
        rc = list_missing(j, &catalog, &volumes.members);
    if (rc == 0)
        rc = conclude(j, &catalog, &volumes.members);
    fields_deinit(&backup_history_type, &catalog);
    fields_deinit(&set_history_type, &volumes);
    return rc;
}
