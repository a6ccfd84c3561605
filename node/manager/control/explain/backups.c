/* Reports for each volume with backups how old its last good one is, and whether later ones fail. */
#include <stdio.h>
#include <string.h>

#include "base/time/time_text.h"
#include "node/manager/control/explain/health.h"
#include "node/manager/control/volumes/recovery.h"

#define LATE_NS (600 * (int64_t)NS_PER_S) /* after the time of the next one */

static void check_backup(const struct store *s, const struct volume *v, wall_ns now,
                         struct cluster_health *out)
{
    const struct volume_backup *b = &v->backup;
    bool is_late = b->next_at != 0 && now > b->next_at + LATE_NS;
    char outline[BACKUP_ERROR_MAX + 1]; /* findings are also for the role read */
    const char *trouble =
        str_or(backup_error_outline(b->error, outline), is_late ? "the next one is overdue" : "");
    char age[DURATION_TEXT_MAX], good[64] = "no good backup";
    bool is_lost = volume_is_lost(s, v), fails = !str_is_empty(trouble);
    enum finding_kind kind = fails ? FINDING_BACKUP_FAILS : FINDING_BACKUP_AGE;

    duration_format(MAX(now - b->good_at, 0) / (int64_t)NS_PER_S * (int64_t)NS_PER_S, age);
    if (b->good_at != 0)
        (void)snprintf(good, sizeof(good), "a good backup that is %s old", age);
    if (is_lost && b->good_at != 0)
        kind = fails ? FINDING_RESTORABLE_LATE : FINDING_RESTORABLE;
    else if (is_lost)
        kind = fails ? FINDING_NO_BACKUP_LATE : FINDING_NO_BACKUP;
    else if (strcmp(outline, str_or_empty(b->error)) != 0)
        kind = FINDING_BACKUP_ERROR;
    finding_add_with(
        out, kind, &v->id, PARTICULARS(is_lost ? volume_restore_option(s, v) : v->name, v->name),
        "volume %s has %s%s%.640s", v->name, good, fails ? "; its backups fail: " : "", trouble);
}

int health_check_backups(const struct store *s, wall_ns now, struct cluster_health *out)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v)
        if (v->backup.settings != NULL)
            check_backup(s, v, now, out);
    return out->err;
}
