/* Keeps the backups that labels request from burying the backups of lost data.
 *
 * A stack that is deployed on a new cluster starts with empty volumes. A backup of such a volume
 * would become the newest backup, which a restore takes by default. So until a volume has been saved
 * or restored, its holder lists the repository: at once, and again before each scheduled backup,
 * since a disk may have been mounted meanwhile. If the repository has backups, the volume is treated
 * as if its data were missing, until a user restores it or backs it up.
 *
 * Terms:
 *   - A listing (`protection.listing_id`) is the job that searches the repository for earlier backups.
 *   - A volume owns the backups in a repository if its present data was saved there or restored. */
#include <errno.h>
#include <string.h>

#include "node/manager/storage/backup/backup_jobs.h"
#include "node/manager/storage/volumes/impl.h"

static bool is_listing(const struct volume *v)
{
    return v->backup.job != NULL && id_equal(&v->backup.job->id, &v->protection.listing_id);
}

void earlier_backups_drop_listing(struct volume *v)
{
    if (is_listing(v))
        backup_drop_job(v);
}

static bool was_saved_or_restored(const struct volume_backup *b)
{
    return b->good_at != 0 || b->restored_from != 0;
}

/* Records whether the volume owns the backups in `repository`. The record outlasts the backup
 * settings, so that a stack which is removed and deployed again continues its backups. */
static void note_owner(struct plan *p, struct volume *v, const char *repository)
{
    if (v->backup.was_missing) {
        v->protection.own_epoch = 0;
    } else if (was_saved_or_restored(&v->backup) && v->backup.unbound_at == v->unbound_at) {
        v->protection.own_epoch = v->epoch;
        if (str_set(&v->protection.own_repository, repository) < 0)
            p->err = -ENOMEM;
    }
}

void earlier_backups_configure(struct plan *p, struct volume *v, const struct backup_settings *s)
{
    const struct backup_settings *old = v->backup.settings;
    bool changes_repository =
        old == NULL || s == NULL || strcmp(old->repository, s->repository) != 0;

    if (old != NULL || s != NULL)
        note_owner(p, v, old != NULL ? old->repository : s->repository);
    earlier_backups_drop_listing(v);
    backup_configure(p, v, s);
    v->protection.listed_at = 0;
    str_clear(&v->protection.listing_error);
    /* The schedule may have been suspended because the old repository had earlier backups. Lift the
     * suspension; a listing of the new repository decides again. */
    if (changes_repository) {
        v->backup.unbound_at = v->unbound_at;
        v->backup.was_missing = v->protection.awaits_restore = false;
    }
}

static void take_result(struct plan *p, struct volume *v)
{
    struct volume_backup *b = &v->backup;
    const char *error = str_or_empty(b->job->error);
    bool has_failed = error[0] != '\0' && !backup_job_lacks_repository(b->job);
    char outline[BACKUP_ERROR_MAX + 1];

    v->protection.listed_at = p->now.wall;
    copy_set_error(p, &v->protection.listing_error,
                   has_failed ? backup_error_outline(error, outline) : "");
    /* After a failed listing, postpone the next backup until the listing is retried. The volume may
     * be an empty replacement for lost data whose backups are in the repository. A backup of the
     * empty volume would hide them, because a restore takes the newest backup by default. */
    if (has_failed && b->next_at != 0)
        b->next_at = MAX(b->next_at, p->now.wall + COPY_RETRY_NS);
    /* If the volume has got its claim since its stack's last backup, and on the node that made that
     * backup, the backup is of this data. */
    if (error[0] == '\0' && b->snapshots.count > 0 &&
        !b->snapshots.items[b->snapshots.count - 1].is_local)
        b->was_missing = v->protection.awaits_restore = true;
    backup_drop_job(v);
}

/* Whether to list the repository now, to look for earlier backups. That is due when backups are
 * first configured, before each scheduled backup, and some time after a failed listing. */
static bool is_listing_due(struct plan *p, const struct volume *v)
{
    const struct volume_protection *own = &v->protection;

    return own->listed_at == 0 ||
           (v->backup.next_at > own->listed_at && plan_is_due(p, v->backup.next_at)) ||
           (!str_is_empty(own->listing_error) && plan_is_due(p, own->listed_at + COPY_RETRY_NS));
}

void earlier_backups_list(struct plan *p, struct volume *v)
{
    struct volume_protection *own = &v->protection;
    struct volume_backup *b = &v->backup;
    struct errmsg why;

    if (is_listing(v) && b->job->is_done)
        take_result(p, v);
    note_owner(p, v, b->settings->repository);
    if (own->awaits_restore) {
        /* If the repository had earlier backups, the schedule stays off until a user's restore or
         * backup clears `was_missing`. */
        own->awaits_restore = b->was_missing;
        b->next_at = b->was_missing ? 0 : backup_next_time(b->settings->schedule, p->now.wall);
    } else if (was_saved_or_restored(b) ||
               (own->own_epoch == v->epoch &&
                strcmp(own->own_repository, b->settings->repository) == 0)) {
        /* The repository's backups are known to belong to the volume's current data, so no listing
         * is needed. */
        str_clear(&own->listing_error);
    } else if (b->job == NULL && is_listing_due(p, v) &&
               check_copies(plan_get_node(p, &v->node_id), &why) == 0 &&
               backup_begin(p, &v->id, BACKUP_LISTING, &v->node_id,
                            &(struct backup_command){ .settings = *b->settings }, &why) == 0 &&
               b->job != NULL) {
        own->listing_id = b->job->id;
    }
}
