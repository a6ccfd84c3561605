/* Reports backups of volumes that fail or are overdue, and trial restores (tests of a
 * backup) that have failed. For a volume with backups of its own, also reports the age of the last
 * good backup. */
#include <stdio.h>
#include <string.h>

#include "base/time/time_text.h"
#include "node/manager/claims/recovery.h"
#include "node/manager/storage/hooks.h"

/* A volume's backup is reported as late once it is overdue by more than this. */
#define LATE_NS       (600 * (int64_t)NS_PER_S)
#define TRIAL_LATE_NS (86400 * (int64_t)NS_PER_S)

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
        (void)snprintf(good, sizeof(good), "a %sbackup that is %s old",
                       volume_has_trials(v) && !str_is_empty(b->trial.error) ? "" : "good ", age);
    if (is_lost && b->good_at != 0)
        kind = fails ? FINDING_RESTORABLE_LATE : FINDING_RESTORABLE;
    else if (is_lost)
        kind = fails ? FINDING_NO_BACKUP_LATE : FINDING_NO_BACKUP;
    else if (strcmp(outline, str_or_empty(b->error)) != 0)
        kind = FINDING_BACKUP_ERROR;
    finding_add_with(out, kind, &v->id,
                     PARTICULARS(is_lost ? volume_restore_option(s, v) : v->name, v->name),
                     "volume %s has %s%s%.640s", v->name, good,
                     fails                     ? "; its backups fail: "
                     : str_is_empty(b->remark) ? ""
                                               : "; ",
                     str_or(trouble, str_or_empty(b->remark)));
}

static void check_trial(const struct volume *v, wall_ns now, struct cluster_health *out)
{
    const struct trial_record *t = &v->backup.trial;
    wall_ns due = t->next_at != 0 ? t->next_at : MAX(v->backup.good_at, v->updated_at);
    char outline[BACKUP_ERROR_MAX + 1], age[DURATION_TEXT_MAX];

    duration_format(MAX(now - t->passed_at, 0) / (int64_t)NS_PER_S * (int64_t)NS_PER_S, age);
    if (!str_is_empty(t->error))
        finding_add_with(out, FINDING_TRIAL_FAILED, &v->id, PARTICULARS(v->name, v->name),
                         "the trial restore of volume %s failed: %.640s", v->name,
                         backup_error_outline(t->error, outline));
    else if (now > due + TRIAL_LATE_NS)
        finding_add(out, FINDING_TRIAL_LATE, &v->id, "the trial restore of volume %s is overdue",
                    v->name);
    else if (t->passed_at != 0)
        finding_add_with(out, FINDING_TRIAL_PASSED, &v->id, PARTICULARS(v->name),
                         "a backup of volume %s was restored and started, %s ago", v->name, age);
}

/* For a volume that awaits a restore, the advice to back it up would be wrong. */
int health_check_backups(const struct store *s, wall_ns now, struct cluster_health *out)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v) {
        if (v->backup.settings != NULL && !v->protection.awaits_restore &&
            (!v->protection.is_saved_with_stack || volume_is_lost(s, v)))
            check_backup(s, v, now, out);
        if (volume_has_trials(v) && v->backup.good_at != 0)
            check_trial(v, now, out);
    }
    return out->err;
}
