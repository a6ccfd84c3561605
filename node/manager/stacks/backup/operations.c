/* Presents the backups and trial restores of a stack as operations. Each gets its sequence number
 * when it is requested, so a client can refer to it before it begins. */
#include "node/manager/stacks/backup/operations.h"

#include <errno.h>
#include <string.h>

#include "base/text/parse.h"
#include "base/time/time_text.h"
#include "node/manager/stacks/backup/stack_backup.h"
#include "node/manager/storage/backup/stack_parts.h"

/* The state of either a stack's backups or its trial restores. Each of the two series has its own
 * sequence numbers. */
struct series {
    uint64_t number;
    bool is_running, is_asked;
    wall_ns ended_at;
};

enum turn { TURN_UNKNOWN, TURN_NEXT, TURN_RUNNING, TURN_ENDED };

/* Determines which backup or trial restore `op` refers to, and stores its sequence number in `op`.
 * Returns whether it is queued (TURN_NEXT), running, or the last one that has ended. Returns
 * TURN_UNKNOWN for any other number, or -ENOMEM. */
static int find_turn(struct operation *op, struct series s)
{
    uint64_t number = s.number + (s.is_asked && !s.is_running);

    if (!str_is_empty(op->instance) && !parse_uint(op->instance, 1, UINT64_MAX, &number))
        return TURN_UNKNOWN;
    if (operation_set_revision(op, number) < 0)
        return -ENOMEM;
    if (s.is_asked && number == s.number + 1)
        return TURN_NEXT;
    if (s.is_running && number == s.number)
        return TURN_RUNNING;
    if (s.ended_at == 0 || number != s.number - s.is_running)
        return TURN_UNKNOWN;
    op->ended_at = s.ended_at;
    return TURN_ENDED;
}

static const char *shown(const char *error, enum error_detail detail,
                         char out[BACKUP_ERROR_MAX + 1])
{
    return detail == ERROR_WHOLE ? str_or_empty(error) : backup_error_outline(error, out);
}

static int describe_saving(struct operation *op, const struct store *s,
                           const struct stack_saving *saving, enum error_detail detail)
{
    const char *phase = enum_text(&saving_phase_names, (int)saving->phase),
               *obstacle = saving->obstacle;
    char outline[BACKUP_ERROR_MAX + 1];
    uint64_t done = 0;

    for (size_t i = 0; i < saving->volumes.count; i++) {
        const struct volume *v = part_record(s, &saving->volumes.items[i]);

        if (v != NULL && v->backup.job != NULL)
            obstacle = str_or(obstacle, v->backup.job->complaint);
        done += v == NULL || v->backup.job == NULL || v->backup.job->is_done;
    }
    if (operation_count(op, phase, done, saving->volumes.count, "volumes") < 0)
        return -ENOMEM;
    return operation_say(op, OUTCOME_IN_PROGRESS, "%s%s%s", phase,
                         str_is_empty(obstacle) ? "" : ": ", shown(obstacle, detail, outline));
}

/* Whether the stack's backups leave anything out. Returns 1, 0 or -ENOMEM. */
static int has_omissions(const struct store *s, const struct stack *st)
{
    struct str_list omissions = { 0 };
    struct store_iter it;
    int rc = 0;

    STORE_EACH (&it, s, OBJECT_SERVICE, struct service, service)
        if (rc == 0 && omissions.count == 0 && strcmp(stack_of(&service->spec), st->name) == 0)
            rc = stack_backup_omissions(s, &service->spec, &omissions);
    rc = rc < 0 ? rc : omissions.count > 0;
    str_list_clear(&omissions);
    return rc;
}

static int describe_success(struct operation *op, const struct store *s, const struct stack *st)
{
    const struct stack_saving *saving = &st->backups.saving;
    const char *images = saving->phase == SAVING_NONE ? str_or_empty(saving->obstacle) : "";
    const char *remark = str_or_empty(st->backups.remark);
    const char *missing = str_or_empty(st->backups.missing);
    const int omits = has_omissions(s, st);
    char time[TIME_TEXT_MAX];

    if (omits < 0)
        return omits;
    time_format(st->backups.good_at / (wall_ns)NS_PER_S * (wall_ns)NS_PER_S, time);
    return operation_say(
        op, OUTCOME_DONE, "stack %s is backed up, as of %s%s%s%s%s%s%s%s", st->name, time,
        omits ? ", but without some data; `shoal survival` lists what was left out" : "",
        images[0] == '\0' ? "" : "; left out, because the leader could not pull it: ", images,
        remark[0] == '\0' ? "" : "; ", remark, missing[0] == '\0' ? "" : "; ", missing);
}

int operation_of_stack_backup(struct operation *op, const struct store *s, const struct stack *st,
                              enum error_detail detail)
{
    const struct stack_backups *b = &st->backups;
    const int turn = find_turn(
        op, (struct series){ b->number, b->saving.phase != SAVING_NONE, b->is_asked, b->ended_at });
    char outline[BACKUP_ERROR_MAX + 1];

    if (turn == TURN_NEXT)
        return operation_say(op, OUTCOME_IN_PROGRESS, "%s",
                             b->saving.phase == SAVING_NONE ? "waiting"
                                                            : "waiting for the previous backup");
    if (turn == TURN_RUNNING)
        return describe_saving(op, s, &b->saving, detail);
    if (turn != TURN_ENDED)
        return MIN(turn, 0);
    if (!str_is_empty(b->error))
        return operation_say(op, OUTCOME_FAILED, "the backup of stack %s failed: %s", st->name,
                             shown(b->error, detail, outline));
    return describe_success(op, s, st);
}

/* Only a digest shows that a trial has run the very image that the backup has. */
static bool has_unproven_image(const struct store *s, const struct stack *st)
{
    const struct stack_saving *saving = &st->backups.saving;
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_SERVICE, struct service, service)
        if (strcmp(stack_of(&service->spec), st->name) == 0 &&
            service->spec.task.container != NULL &&
            strstr(str_or_empty(service->spec.task.container->image), "sha256:") == NULL)
            return true;
    return saving->phase == SAVING_NONE && !str_is_empty(saving->obstacle);
}

static int describe_trial(struct operation *op, const struct store *s, const struct stack *st,
                          enum error_detail detail)
{
    const int omits = has_omissions(s, st);
    const char *limit =
        omits == 1
            ? "; it ran without the data that the backups leave out, which `shoal survival` lists"
            : "";
    char outline[BACKUP_ERROR_MAX + 1];

    if (omits < 0)
        return omits;
    return str_is_empty(st->backups.trial.error)
               ? operation_say(
                     op, OUTCOME_DONE,
                     "a backup of stack %s was restored, and its services were healthy%s%s",
                     st->name, limit,
                     has_unproven_image(s, st) ? "; an image that has no digest or is not in the "
                                                 "backup ran as the nodes have it"
                                               : "")
               : operation_say(op, OUTCOME_FAILED, "the trial restore of stack %s failed: %s%s",
                               st->name, shown(st->backups.trial.error, detail, outline), limit);
}

int operation_of_stack_trial(struct operation *op, const struct store *s, const struct stack *st,
                             enum error_detail detail)
{
    const struct stack_trial *t = &st->backups.trial;
    const int turn = find_turn(
        op, (struct series){ t->number, !str_is_empty(t->stack), t->is_asked, t->ended_at });

    if (turn == TURN_NEXT)
        return operation_say(op, OUTCOME_IN_PROGRESS,
                             "waiting for a backup or for another trial restore to finish");
    if (turn == TURN_RUNNING)
        return operation_say(op, OUTCOME_IN_PROGRESS, "restoring the last backup as stack %s",
                             t->stack);
    return turn == TURN_ENDED ? describe_trial(op, s, st, detail) : MIN(turn, 0);
}
