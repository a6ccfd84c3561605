/* Removes old backups. restic tells which ones the --keep options let go, and history.h spares some. */
#include "node/worker/storage/backup/retention.h"

#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <string.h>
#include <sys/stat.h>

#include "node/worker/storage/set.h"

static const struct id *cluster_of(const struct copy *c)
{
    return &c->report.command.backup->cluster_id;
}

int retention_mark(const struct restic *r, const struct backup_settings *s,
                   const struct id *cluster, const char *tags, struct backup_history *h)
{
    json_auto_t *groups = NULL;
    const json_t *expired;
    int rc;

    if (s->keep_last + s->keep_daily + s->keep_weekly + s->keep_monthly == 0)
        return 0;
    rc = RESTIC_JSON(
        r, &groups, "forget", "--dry-run", "--no-lock", "--host", "shoal", "--group-by", "host",
        "--tag", tags,
        path_of("--keep-last=%" PRIu32, history_keep_count(h, cluster, s->keep_last, KEEP_LAST))
            .text,
        path_of("--keep-daily=%" PRIu32, history_keep_count(h, cluster, s->keep_daily, KEEP_DAILY))
            .text,
        path_of("--keep-weekly=%" PRIu32,
                history_keep_count(h, cluster, s->keep_weekly, KEEP_WEEKLY))
            .text,
        path_of("--keep-monthly=%" PRIu32,
                history_keep_count(h, cluster, s->keep_monthly, KEEP_MONTHLY))
            .text);
    expired = json_object_get(json_array_get(groups, 0), "remove");
    for (size_t i = 0; i < json_array_size(expired); i++) {
        const char *id = json_string_value(json_object_get(json_array_get(expired, i), "id"));

        for (size_t k = 0; id != NULL && k < h->list.count; k++)
            if (strcmp(h->list.items[k].id, id) == 0)
                h->list.items[k].is_expired = true;
    }
    return rc;
}

static int mark_expired(const struct copy *c, const struct restic *r, struct backup_history *h)
{
    for (size_t i = 0; i < h->list.count; i++)
        h->list.items[i].is_expired =
            strcmp(snapshot_tag(&h->list.items[i], TAG_COMPANION), cluster_of(c)->text) == 0;
    return retention_mark(r, &c->report.command.backup->settings, cluster_of(c),
                          path_of(TAG_CLUSTER "%s", cluster_of(c)->text).text, h);
}

/* Versions before 0.7 noted no size. The volume may have shrunk since their last snapshot. */
static int measure_last_untagged(const struct copy *c, const struct restic *r,
                                 struct backup_history *h)
{
    struct snapshot_record *s = NULL;
    json_auto_t *stats = NULL;
    struct stat labels;
    int64_t size;
    int rc;

    for (size_t i = 0; i < h->list.count; i++)
        if (snapshot_is_of(&h->list.items[i], cluster_of(c)) &&
            str_is_empty(snapshot_tag(&h->list.items[i], TAG_SIZE)))
            s = &h->list.items[i];
    if (s == NULL)
        return 0;
    rc = RESTIC_JSON(r, &stats, "stats", "--no-lock", s->id);
    if (rc < 0)
        return rc;
    size = json_integer_value(json_object_get(stats, "total_size"));
    if (stat(path_of("%s/labels", c->dir.text).text, &labels) == 0)
        size -= MIN(size, labels.st_size);
    return str_list_append(&s->tags, path_of(TAG_SIZE "%" PRId64, size).text);
}

/* `forget --prune` of restic 0.18 would remove the data of a snapshot that it could not delete. */
static int forget_and_prune(const struct restic *r, const struct backup_history *h)
{
    const char *args[RESTIC_ARGS_MAX + 1] = { "forget" };
    bool has_forgotten = false;
    size_t count = 1;
    int rc = 0;

    for (size_t i = 0; i < h->list.count && rc == 0; i++) {
        if (h->list.items[i].is_expired)
            args[count++] = h->list.items[i].id;
        if (count == RESTIC_ARGS_MAX || (count > 1 && i + 1 == h->list.count)) {
            args[count] = NULL;
            rc = restic_delete(r, args);
            has_forgotten = true;
            count = 1;
        }
    }
    return rc == 0 && has_forgotten ? restic_prune(r) : rc;
}

int retention_forget(const struct restic *r, struct backup_history *h)
{
    const int rc = forget_and_prune(r, h);
    const struct errmsg cause = r->job->errmsg;
    size_t kept = 0;

    /* If not even locks can be deleted, the backup's own one is in the way. */
    if (rc == -EBUSY && restic_unlock(r) == 1)
        return -EROFS;
    r->job->errmsg = cause;
    if (rc < 0)
        return rc;
    for (size_t i = 0; i < h->list.count; i++)
        if (h->list.items[i].is_expired)
            fields_deinit(&snapshot_record_type, &h->list.items[i]);
        else
            h->list.items[kept++] = h->list.items[i];
    h->list.count = kept;
    return 0;
}

static bool has_expired(const struct backup_history *h)
{
    for (size_t i = 0; i < h->list.count; i++)
        if (h->list.items[i].is_expired)
            return true;
    return false;
}

/* Keeps each snapshot that the snapshot of this job does not replace. A snapshot that merely has
 * a later date proves nothing, because another node's clock may have been wrong. The snapshot
 * that has passed a trial is always kept. */
static void spare_unreplaced(const struct copy *c, struct backup_history *h)
{
    struct deletion d = { .cause = DELETION_REPLACED };

    for (size_t i = h->list.count; i-- > 0;) {
        struct snapshot_record *s = &h->list.items[i];

        d.own = (uint64_t)s->time;
        if (strcmp(snapshot_tag(s, TAG_JOB), c->id.text) == 0)
            d.other = MAX(d.other, d.own);
        if (deletion_refusal(&d) != NULL || s->time == c->report.command.backup->proven)
            s->is_expired = false;
    }
}

int retention_apply(struct copy *c, const struct restic *r, struct backup_history *h)
{
    struct set_history all = { 0 };
    int rc = mark_expired(c, r, h);

    if (rc == 0 && has_expired(h))
        rc = measure_last_untagged(c, r, h);
    spare_unreplaced(c, h);
    history_spare_shrinks(h, cluster_of(c));
    if (rc == 0)
        rc = set_share(c, h, &all);
    if (rc == 0)
        history_spare_sets(h, &all);
    fields_deinit(&set_history_type, &all);
    return rc < 0 ? rc : retention_forget(r, h);
}
