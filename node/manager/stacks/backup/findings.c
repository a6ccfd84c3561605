/* Reports backups of stacks that fail or are overdue, and trial restores that have failed. */
#include "base/time/time_text.h"
#include "node/manager/stacks/backup/impl.h"

#define LATE_NS (86400 * (int64_t)NS_PER_S)

/* Reports problems with the backups of a stack. A backup may upload for hours, so it counts as late
 * only after a day. */
static void check_stack(const struct store *s, const struct stack *st, wall_ns now,
                        struct cluster_health *out)
{
    const struct stack_backups *b = &st->backups;
    const struct errmsg keys = stack_keys_problem(st);
    const bool is_late = b->next_at != 0 && now > b->next_at + LATE_NS;
    char outline[BACKUP_ERROR_MAX + 1];
    struct errmsg why;

    if (keys.text[0] != '\0')
        finding_add(out, FINDING_STACK_KEYS, &st->id, "%.700s", keys.text);
    if (saving_check_outdated(s, st, &why) < 0)
        finding_add(out, FINDING_STACK_BACKUP_HELD, &st->id,
                    "the scheduled backups of stack %s wait: %s", st->name, why.text);
    else if (!str_is_empty(b->error) || is_late)
        finding_add_with(out, FINDING_STACK_BACKUP_FAILS, &st->id, PARTICULARS(st->name),
                         "the backups of stack %s fail: %.640s", st->name,
                         str_or(backup_error_outline(b->error, outline),
                                "the scheduled backup is a day overdue"));
    else if (!str_is_empty(b->remark))
        finding_add_with(out, FINDING_STACK_BACKUP_REMARK, &st->id, PARTICULARS(st->name),
                         "stack %s is backed up, but %.640s", st->name, b->remark);
    /* The owner may not need that data, so after a day it is only a note. */
    if (!str_is_empty(b->missing))
        finding_add_with(out,
                         now - b->missed_at < LATE_NS ? FINDING_STACK_BACKUP_MISSES
                                                      : FINDING_STACK_BACKUP_MISSED,
                         &st->id, PARTICULARS(st->name),
                         "the last backup of stack %s lacks earlier data: %.700s", st->name,
                         b->missing);
    if (b->rival_at != 0)
        finding_add(out, FINDING_STACK_BACKUP_RIVAL, &st->id,
                    "another cluster also backs up stack %s to its repository, so a restore cannot "
                    "tell which backup is meant",
                    st->name);
    if (!str_is_empty(b->trial.error))
        finding_add_with(out, FINDING_STACK_TRIAL_FAILED, &st->id, PARTICULARS(st->name),
                         "the trial restore of stack %s failed: %.640s", st->name,
                         backup_error_outline(b->trial.error, outline));
}

/* The owner may have meant it, so after a day it is only a note. */
static void check_stopped(const struct store *s, const struct stack *st, wall_ns now,
                          struct cluster_health *out)
{
    const wall_ns since = st->backups.stopped_at;
    char time[TIME_TEXT_MAX];

    if (since == 0 || !stack_has_services(s, st->name))
        return;
    time_format(since - since % (int64_t)NS_PER_S, time);
    finding_add(out,
                now - since < LATE_NS ? FINDING_STACK_BACKUPS_END : FINDING_STACK_BACKUPS_ENDED,
                &st->id, "stack %s is no longer backed up: it lost its backup settings at %s",
                st->name, time);
}

static void check_removed(const struct store *s, const char *name, const struct id *id,
                          struct cluster_health *out)
{
    const wall_ns since = past_backups_ended_at(s, name);
    char time[TIME_TEXT_MAX];

    if (since == 0)
        return;
    time_format(since - since % (int64_t)NS_PER_S, time);
    finding_add(out, FINDING_STACK_BACKUPS_REMOVED, id,
                "the volumes of stack %s are no longer backed up: its services were removed at %s",
                name, time);
}

int health_check_stack_backups(const struct store *s, wall_ns now, struct cluster_health *out)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_STACK, struct stack, st) {
        check_stack(s, st, now, out);
        check_stopped(s, st, now, out);
        if (st->backups.stopped_at != 0)
            check_removed(s, st->name, &st->id, out);
    }
    STORE_EACH (&it, s, OBJECT_STACK_CONTENT, struct stack_content, c)
        if (!str_is_empty(c->removed_stack) && stack_named(s, c->removed_stack) == NULL)
            check_removed(s, c->removed_stack, &c->id, out);
    return out->err;
}
