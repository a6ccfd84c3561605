/* How old the last good backup of each volume is. */
#include <stdio.h>

#include "base/time/time_text.h"
#include "node/control/explain/volumes.h"
#include "node/control/volumes/recovery.h"

#define LATE_NS (600 * (int64_t)NS_PER_S) /* after the time of the next one */

static int check_backup(const struct store *s, const struct volume *v, wall_ns now,
                        struct cluster_health *out)
{
    const struct volume_backup *b = &v->backup;
    bool is_late = b->next_at != 0 && now > b->next_at + LATE_NS;
    char outline[BACKUP_ERROR_MAX + 1]; /* findings are also for the role read */
    const char *trouble =
        str_or(backup_error_outline(b->error, outline), is_late ? "the next one is overdue" : "");
    char age[DURATION_TEXT_MAX], good[64] = "no good backup", message[1024], remedy[700];

    duration_format(MAX(now - b->good_at, 0) / (int64_t)NS_PER_S * (int64_t)NS_PER_S, age);
    if (b->good_at != 0)
        (void)snprintf(good, sizeof(good), "a good backup that is %s old", age);
    (void)snprintf(message, sizeof(message), "volume %s has %s%s%.640s", v->name, good,
                   str_is_empty(trouble) ? "" : "; its backups fail: ", trouble);
    if (volume_is_lost(s, v) && b->good_at != 0)
        (void)snprintf(remedy, sizeof(remedy), "`shoal volume restore %s%s` brings it back",
                       volume_restore_option(s, v), v->name);
    else if (volume_is_lost(s, v))
        (void)snprintf(remedy, sizeof(remedy), "none can be made until its data is back");
    else if (strcmp(outline, str_or_empty(b->error)) != 0)
        (void)snprintf(remedy, sizeof(remedy),
                       "`shoal volume status %s` shows an admin the whole error; `shoal volume "
                       "backup %s` tries again",
                       v->name, v->name);
    else
        (void)snprintf(remedy, sizeof(remedy), "`shoal volume backup %s` makes one now", v->name);
    return finding_add(out, FINDING_VOLUME_BACKUP,
                       str_is_empty(trouble) ? SEVERITY_NOTE : SEVERITY_WARNING, &v->id, message,
                       remedy);
}

int health_check_backups(const struct store *s, wall_ns now, struct cluster_health *out)
{
    struct store_iter it;
    int rc = 0;

    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v)
        if (rc == 0 && v->backup.settings != NULL)
            rc = check_backup(s, v, now, out);
    return rc;
}
