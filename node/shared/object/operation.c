/* node/shared/object/operation.c - Names the record of an operation, and derives the kinds that need no store. */
#include "node/shared/object/operation.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/err.h"
#include "base/text/parse.h"
#include "base/time/time_text.h"
#include "base/utf8.h"
#include "node/shared/object/volume_mirror.h"

FIELDS_ENUM_DEFINE(operation_kind, OPERATION_KIND_LIST);
FIELDS_DEFINE(operation, OPERATION_FIELDS);

static const char *kind_text(const struct operation *op)
{
    return enum_text(&operation_kind_names, (int)op->kind);
}

int operation_rename(struct operation *op, const char *target, const char *instance)
{
    char id[OPERATION_ID_LEN_MAX + 1];

    (void)snprintf(id, sizeof(id), "%s:%s%s%s", kind_text(op), target,
                   str_is_empty(instance) ? "" : ":", str_or_empty(instance));
    if (str_set(&op->id, id) < 0 || str_set(&op->target, target) < 0)
        return -ENOMEM;
    return str_set(&op->instance, instance);
}

int operation_set_revision(struct operation *op, uint64_t revision)
{
    char text[24];

    (void)snprintf(text, sizeof(text), "%" PRIu64, revision);
    return operation_rename(op, op->target, text);
}

int operation_init(struct operation *op, enum operation_kind kind, const char *target,
                   const char *instance)
{
    op->kind = kind;
    if (operation_rename(op, target, instance) < 0)
        return -ENOMEM;
    return operation_say(op, OUTCOME_UNKNOWN, "the cluster has no record of operation %s", op->id);
}

int operation_parse(struct operation *op, const char *id, struct errmsg *why)
{
    char word[17] = "", target[257] = "", instance[33] = "";
    int kind, end = 0;

    /* Each %n notes how far the ID is well formed. */
    (void)sscanf(id, "%16[^:]:%256[^:]%n:%32[0-9a-z]%n", word, target, &end, instance, &end);
    if (end == 0 || id[end] != '\0' || !utf8_is_valid(slice_of_str(id)) ||
        enum_parse(&operation_kind_names, word, &kind) < 0)
        return errmsg_set(why, ERR_INVALID,
                          "the ID of an operation is KIND:TARGET or KIND:TARGET:INSTANCE, such as "
                          "update:web:3; `shoal operation ls` lists them");
    return operation_init(op, (enum operation_kind)kind, target, instance);
}

int operation_count(struct operation *op, const char *phase, uint64_t done, uint64_t total,
                    const char *unit)
{
    op->done = done;
    op->total = total;
    return str_set(&op->phase, phase) < 0 ? -ENOMEM : str_set(&op->unit, unit);
}

int operation_say(struct operation *op, enum outcome_state state, const char *format, ...)
{
    char text[OPERATION_TEXT_MAX + 1];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    utf8_repair(text); /* the limit may have cut a character */
    op->state = state;
    return str_set(&op->message, text);
}

/* For the kinds whose phase and numbers say all about their progress. */
static int proceed(struct operation *op, const char *phase)
{
    op->state = OUTCOME_IN_PROGRESS;
    str_clear(&op->message);
    return str_set(&op->phase, phase);
}

static int add_detail(struct operation *op, const char *format, ...) PRINTF_LIKE(2, 3);

static int add_detail(struct operation *op, const char *format, ...)
{
    char text[OPERATION_TEXT_MAX + 1];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    utf8_repair(text);
    return op->details.count < OPERATION_DETAILS_MAX ? str_list_append(&op->details, text) : 0;
}

/* True if the record asks for this instance, or for none. */
static bool asks_for(const struct operation *op, const struct id *instance)
{
    return str_is_empty(op->instance) || strcmp(op->instance, instance->text) == 0;
}

/* --- Deploys */

static int count_steps(struct operation *op, const struct stack_deploy *d)
{
    const char *phase = "";
    uint64_t done = 0;

    for (size_t i = 0; i < d->steps.count; i++) {
        const struct stack_step *s = &d->steps.items[i];

        done += s->state == STEP_DONE || s->state == STEP_SKIPPED;
    }
    if (op->state == OUTCOME_IN_PROGRESS && d->is_undoing)
        phase = "rolling back";
    else if (d->data.phase != DATA_NONE && d->data.phase != DATA_PINNED)
        phase = enum_text(&data_phase_names, (int)d->data.phase);
    return operation_count(op, phase, done, d->steps.count, "services");
}

/* A revision is done once its services are. The deploy also includes the copies of its volumes. */
static enum outcome_state state_of_deploy(const struct stack_revision *r)
{
    if (r->protection == STACK_PROTECTION_SETTLED)
        return r->state;
    return r->protection == STACK_PROTECTING ? OUTCOME_IN_PROGRESS : OUTCOME_FAILED;
}

int operation_of_deploy(struct operation *op, const struct stack *st)
{
    for (size_t i = st->revisions.count; i-- > 0;) {
        const struct stack_revision *r = &st->revisions.items[i];
        uint64_t asked;

        if (!str_is_empty(op->instance) && !parse_uint(op->instance, r->number, r->number, &asked))
            continue;
        op->started_at = r->made_at;
        op->ended_at = r->protection == STACK_PROTECTING ? 0 : r->ended_at;
        if (operation_set_revision(op, r->number) < 0 ||
            operation_say(op, state_of_deploy(r), "%s", str_or_empty(r->reason)) < 0)
            return -ENOMEM;
        return i + 1 == st->revisions.count ? count_steps(op, &st->deploy) : 0;
    }
    return 0;
}

/* --- Volumes */

static int describe_move(struct operation *op, const struct volume_move *m)
{
    const char *phase = m->installation.is_cancelled
                            ? "returning"
                            : enum_text(&copy_phase_names, (int)m->copy.phase);
    const struct copy_progress *p = &m->progress;

    if (operation_rename(op, op->target, m->id.text) < 0 ||
        operation_count(op, phase, MIN(p->sent, p->total), p->total, "bytes") < 0)
        return -ENOMEM;
    if (m->copy.phase == PHASE_COPYING && p->total > 0)
        return operation_say(op, OUTCOME_IN_PROGRESS, "copying, round %" PRIu64 ": %.1f of %.1f MB",
                             p->round, (double)op->done / 1e6, (double)op->total / 1e6);
    if (m->copy.phase == PHASE_STOPPING || m->copy.phase == PHASE_FINAL_SYNC)
        return operation_say(op, OUTCOME_IN_PROGRESS,
                             "%s; expected pause: %.1fs, and the restart of its tasks", phase,
                             (double)p->pause / NS_PER_S);
    return operation_say(op, OUTCOME_IN_PROGRESS, "%s", phase);
}

int operation_of_move(struct operation *op, const struct volume *v)
{
    const struct move_outcome *last = &v->last_move;
    /* A drain that finds no target writes its error beside the id of an earlier move, and clears the node. */
    bool is_known = asks_for(op, &last->id) && !id_is_none(&last->node_id);
    bool is_failover = op->kind == OPERATION_FAILOVER;

    if (v->move != NULL && asks_for(op, &v->move->id))
        return str_is_empty(op->instance) && v->move->is_failover != is_failover
                   ? 0
                   : describe_move(op, v->move);
    if (str_is_empty(op->instance) && ((is_failover && !last->is_failover) || !is_known))
        return 0;
    if (is_known && operation_rename(op, op->target, last->id.text) < 0)
        return -ENOMEM;
    op->ended_at = is_known ? last->ended_at : 0;
    if (is_known && str_is_empty(last->error) && last->is_failover && v->mirror != NULL &&
        !str_is_empty(v->mirror->missing))
        return operation_say(op, OUTCOME_DONE, "volume %s is on %s; %s may be missing", v->name,
                             str_or_empty(v->node_name), v->mirror->missing);
    if (is_known && str_is_empty(last->error))
        return operation_say(op, OUTCOME_DONE,
                             "volume %s is on %s; handed over after a pause of %.1fs", v->name,
                             str_or_empty(v->node_name), (double)last->pause / NS_PER_S);
    if (is_known && v->unbound_at > last->ended_at) /* its node may have other data by that name */
        return operation_say(op, OUTCOME_FAILED,
                             "the move of volume %s failed: %s; the volume was unbound afterwards",
                             v->name, last->error);
    return operation_say(op, is_known ? OUTCOME_FAILED : OUTCOME_UNKNOWN,
                         "the move of volume %s failed: %s; it is %son %s", v->name,
                         is_known            ? last->error
                         : last->is_failover ? "a failover has followed it"
                                             : "another move has followed it",
                         v->state == VOLUME_MISSING ? "missing " : "", str_or_empty(v->node_name));
}

static int describe_verified(struct operation *op, const struct volume *v)
{
    const struct volume_mirror *m = v->mirror;

    op->ended_at = m->verified_at;
    if (!str_is_empty(m->lost_files))
        return operation_say(op, OUTCOME_FAILED,
                             "volume %s has damaged blocks that neither copy can supply, in %s; "
                             "replace those files, or restore a backup",
                             v->name, m->lost_files);
    if (mirror_unrepaired_copy(m) != NULL)
        return operation_say(op, OUTCOME_FAILED, MIRROR_UNREPAIRED "; replace that disk", v->name,
                             mirror_unrepaired_copy(m));
    if (m->undecided > 0)
        return operation_say(op, OUTCOME_FAILED,
                             MIRROR_UNDECIDED "; check it with the application's own tools",
                             v->name, (double)m->undecided / 1e3);
    if (m->repaired + m->mended + m->points.damaged > 0)
        return operation_say(
            op, OUTCOME_DONE,
            "both copies of volume %s are intact now; %.0f kB were repaired on its "
            "holder, and %.0f kB on its mirror%s",
            v->name, (double)m->repaired / 1e3, (double)m->mended / 1e3,
            m->points.damaged == 0
                ? ""
                : "; damaged points were replaced with intact ones from the other copy");
    return operation_say(op, OUTCOME_DONE, "both copies of volume %s are intact", v->name);
}

static int describe_verification(struct operation *op, const struct volume *v)
{
    const struct volume_mirror *m = v->mirror;

    if (m == NULL || m->phase == MIRROR_OFF)
        return operation_say(op, OUTCOME_FAILED,
                             "volume %s is not mirrored, so it has no checksums to verify",
                             v->name);
    if (!str_is_empty(m->of_holder.error))
        return operation_say(op, OUTCOME_FAILED, "the mirror of volume %s: %s", v->name,
                             m->of_holder.error);
    if (!m->is_verifying && m->verified_at == 0 && !str_is_empty(m->failure))
        return operation_say(op, OUTCOME_FAILED, "volume %s is not verified: %s", v->name,
                             m->failure);
    if (!m->is_verifying)
        return m->verified_at == 0 ? 0 : describe_verified(op, v);
    if (!m->set.is_in_sync)
        return proceed(op, "waiting for the mirror");
    /* Nothing remains both before the holder has begun and after it has ended. */
    if (operation_count(
            op, "verifying",
            m->remaining == 0 ? 0 : mirror_content(m) - MIN(m->remaining, mirror_content(m)),
            mirror_content(m), "bytes") < 0)
        return -ENOMEM;
    return operation_say(op, OUTCOME_IN_PROGRESS, "verifying: %.0f MB to read",
                         (double)(m->remaining == 0 ? mirror_content(m) : m->remaining) / 1e6);
}

static int describe_fsck(struct operation *op, const struct volume *v)
{
    const struct volume_mirror *m = v->mirror;

    if (m == NULL || m->phase == MIRROR_OFF)
        return operation_say(op, OUTCOME_FAILED,
                             "volume %s is not mirrored, so it has no file system of its own",
                             v->name);
    if (m->fsck_due != 0)
        return proceed(op, m->phase == MIRROR_UNMOUNTING ? "checking" : "stopping");
    switch (m->fsck.outcome) {
    case FSCK_CLEAN:
        return operation_say(op, OUTCOME_DONE, "the file system of volume %s has no errors",
                             v->name);
    case FSCK_REPAIRED:
        return operation_say(op, OUTCOME_DONE,
                             "the file system of volume %s had errors, and is repaired; check the "
                             "application's data",
                             v->name);
    case FSCK_DAMAGED:
    case FSCK_FAILED:
        /* The node that ran fsck sends an error message that says where the log is. It may
         * report the damage before it sends that message. Until the message arrives, show a
         * generic one. */
        if (m->fsck.outcome == FSCK_DAMAGED && str_is_empty(m->failure) &&
            str_is_empty(m->of_holder.error))
            return operation_say(
                op, OUTCOME_FAILED,
                "volume %s: its file system has errors, and repairing them may delete files; to "
                "repair them anyway, run `shoal volume fsck --force %s`",
                v->name, v->name);
        return operation_say(
            op, OUTCOME_FAILED, "volume %s: %s", v->name,
            str_or(m->failure,
                   str_or(m->of_holder.error, "e2fsck has failed; see the log of its holder")));
    case FSCK_NONE:
        break;
    }
    return 0;
}

static int describe_rewind(struct operation *op, const struct volume *v)
{
    const struct volume_rewind *r = volume_is_mirrored(v) ? &v->mirror->points.rewind : NULL;
    char time[TIME_TEXT_MAX];

    if (r == NULL || id_is_none(&r->id))
        return operation_say(op, OUTCOME_FAILED, "volume %s has no rewind on record", v->name);
    if (r->step != REWIND_NONE)
        return proceed(op,
                       r->is_returning ? "returning" : enum_text(&rewind_step_names, (int)r->step));
    op->ended_at = r->since;
    if (!str_is_empty(r->error))
        return operation_say(op, OUTCOME_FAILED, "%s: %s",
                             r->has_no_undo && r->undo_point != 0 && r->size > 1
                                 ? "not all volumes were rewound"
                                 : "the data was not changed",
                             r->error);
    time_format(r->target, time);
    return operation_say(op, OUTCOME_DONE, "volume %s has the data of %s", v->name, time);
}

static int describe_catching_up(struct operation *op, const struct volume_mirror *m,
                                bool is_connected, int dial_error, uint64_t remaining)
{
    if (!is_connected)
        return operation_say(op, OUTCOME_IN_PROGRESS, "connecting to the mirror%s%s",
                             dial_error < 0 ? ": " : "",
                             dial_error < 0 ? err_text(dial_error) : "");
    if (operation_count(op, "catching up", mirror_content(m) - MIN(remaining, mirror_content(m)),
                        mirror_content(m), "bytes") < 0)
        return -ENOMEM;
    return operation_say(op, OUTCOME_IN_PROGRESS, "catching up: %.0f MB to compare",
                         (double)remaining / 1e6);
}

int operation_of_mirror(struct operation *op, const struct volume *v)
{
    const struct volume_mirror *m = v->mirror;
    const char *error;

    if (strcmp(str_or_empty(op->instance), "verify") == 0)
        return describe_verification(op, v);
    if (strcmp(str_or_empty(op->instance), "fsck") == 0)
        return describe_fsck(op, v);
    if (strcmp(str_or_empty(op->instance), "rewind") == 0)
        return describe_rewind(op, v);
    if (m == NULL) /* the instance "off" waits for this */
        return str_is_empty(op->instance)
                   ? 0
                   : operation_say(op, OUTCOME_DONE, "volume %s is a plain volume", v->name);
    error = str_or(m->failure,
                   m->size == 0 || m->phase == MIRROR_EXTRACTING
                       ? ""
                       : str_or(m->of_holder.error,
                                mirror_has_spare(m) ? m->spare.view.error : m->of_mirror.error));
    if (!str_is_empty(error) || mirror_is_in_doubt(m))
        return operation_say(op, OUTCOME_FAILED, "the mirror of volume %s: %s", v->name,
                             str_or(error, MIRROR_IN_DOUBT));
    if (m->is_precopying || m->growth != GROWTH_NONE)
        return proceed(op, m->is_precopying ? "copying" : "growing");
    if (mirror_is_rewound(m))
        return describe_rewind(op, v);
    if (m->phase != MIRROR_ON || m->size != m->set.size)
        return proceed(op, m->phase == MIRROR_ON ? "preparing"
                                                 : enum_text(&mirror_phase_names, (int)m->phase));
    if (m->fsck_due != 0)
        return describe_fsck(op, v);
    if (mirror_has_spare(m) && m->spare.cause != SPARE_FOR_RETURN)
        return m->set.is_spare_in_sync
                   ? proceed(op, "copying points")
                   : describe_catching_up(op, m, m->spare.view.is_connected, m->spare.dial_error,
                                          m->spare.remaining);
    if (m->set.is_in_sync)
        return !m->is_mounted || m->syncs_writes != m->of_holder.syncs_writes
                   ? proceed(op, "mounting")
                   : operation_say(op, OUTCOME_DONE, "volume %s is mirrored and in sync", v->name);
    return describe_catching_up(op, m, m->of_holder.is_connected, m->dial_error, m->remaining);
}

int operation_of_standby(struct operation *op, const struct volume *v)
{
    const struct volume_copy *c = v->standby == NULL ? NULL : &v->standby->copy;

    /* The error stays during the next attempt. A success or a user's request clears it. */
    if (c == NULL || !str_is_empty(c->error))
        return operation_say(op, c == NULL ? OUTCOME_UNKNOWN : OUTCOME_FAILED,
                             "the standby copy of volume %s failed: %s", v->name,
                             c == NULL ? "it was ended" : c->error);
    /* An idle copy without `since` is due at once. */
    if (c->phase == PHASE_IDLE && c->since != 0 && v->standby->taken_at != 0) {
        op->ended_at = v->standby->taken_at;
        return operation_say(op, OUTCOME_DONE, "volume %s has a standby copy", v->name);
    }
    return proceed(op,
                   c->phase == PHASE_IDLE ? "due" : enum_text(&copy_phase_names, (int)c->phase));
}

static wall_ns whole_seconds(wall_ns time)
{
    return time - time % (wall_ns)NS_PER_S;
}

static int describe_backup(struct operation *op, const struct volume *v)
{
    char time[TIME_TEXT_MAX];

    time_format(v->backup.next_at, time);
    if (v->backup.next_at != 0 && add_detail(op, "the next backup is at %s", time) < 0)
        return -ENOMEM;
    op->ended_at = v->backup.good_at;
    time_format(whole_seconds(v->backup.good_at), time);
    return operation_say(op, OUTCOME_DONE, "volume %s is backed up as of %s%s%s", v->name, time,
                         str_is_empty(v->backup.remark) ? "" : "; ",
                         str_or_empty(v->backup.remark));
}

static int describe_copy(struct operation *op, const struct volume *v)
{
    const struct restored_copy *copy = &v->backup.restored_as;
    char time[TIME_TEXT_MAX] = "";

    if (copy->backup != 0)
        time_format(whole_seconds(copy->backup), time);
    return operation_say(op, OUTCOME_DONE, "volume %s is restored as %s on %s%s%s", v->name,
                         copy->name, copy->node_name, copy->backup == 0 ? "" : ", as of ", time);
}

static int describe_restore(struct operation *op, const struct volume *v)
{
    const struct id *job =
        id_is_none(&v->backup.last_restore) ? &v->backup.last_job : &v->backup.last_restore;
    char time[TIME_TEXT_MAX];

    if (!str_is_empty(v->backup.restored_as.name))
        return describe_copy(op, v);
    time_format(whole_seconds(v->backup.restored_from), time);
    if (add_detail(op, "any previous data is set aside as volume %s.diverged-*", v->name) < 0)
        return -ENOMEM;
    if (add_detail(op, "%s`shoal volume adopt %.200s.diverged-%.8s` brings that data back",
                   id_is_none(&v->backup.expiring)
                       ? ""
                       : "that volume is removed after a day; until then ",
                   v->name, job->text) < 0)
        return -ENOMEM;
    if (!str_is_empty(v->backup.restored_with) &&
        add_detail(op, "these volumes are restored to the same moment: %s",
                   v->backup.restored_with) < 0)
        return -ENOMEM;
    return operation_say(op, OUTCOME_DONE, "volume %s is restored on %s, as of %s", v->name,
                         str_or_empty(v->node_name), time);
}

/* `error` is of the last backup, which may have failed without becoming a job. */
static int describe_last_backup(struct operation *op, const struct volume *v)
{
    const struct volume_backup *b = &v->backup;

    if (!str_is_empty(b->error))
        return operation_say(op, OUTCOME_FAILED, "the backup of volume %s failed: %s", v->name,
                             b->error);
    if (!str_is_empty(b->last_job_error) && !id_equal(&b->last_job, &b->last_restore))
        return operation_say(op, OUTCOME_FAILED,
                             "a restore of volume %s, or a listing of its backups, failed: %s",
                             v->name, b->last_job_error);
    return b->good_at == 0 ? 0 : describe_backup(op, v);
}

static int describe_last_restore(struct operation *op, const struct volume *v)
{
    const struct volume_backup *b = &v->backup;

    if (operation_rename(op, op->target, b->last_restore.text) < 0)
        return -ENOMEM;
    if (id_equal(&b->last_restore, &b->last_job) && !str_is_empty(b->last_job_error))
        return operation_say(op, OUTCOME_FAILED, "the restore of volume %s failed: %s", v->name,
                             b->last_job_error);
    return describe_restore(op, v);
}

int operation_of_backup(struct operation *op, const struct volume *v)
{
    const struct volume_backup *b = &v->backup;
    bool is_restore = op->kind == OPERATION_RESTORE, is_known = asks_for(op, &b->last_job);

    if (b->job != NULL && !volume_is_tried(v) && asks_for(op, &b->job->id) &&
        (!str_is_empty(op->instance) ||
         (is_restore ? b->job->step >= BACKUP_FETCHING : b->job->step == BACKUP_SAVING)))
        return operation_rename(op, op->target, b->job->id.text) < 0 ||
                       (!str_is_empty(b->job->complaint) &&
                        add_detail(op, "%s", b->job->complaint) < 0)
                   ? -ENOMEM
                   : proceed(op, b->job->installation.is_cancelled
                                     ? "returning"
                                     : enum_text(&backup_step_names, (int)b->job->step));
    if (is_restore && !id_is_none(&b->last_restore) && asks_for(op, &b->last_restore))
        return describe_last_restore(op, v);
    if (str_is_empty(op->instance))
        return is_restore ? 0 : describe_last_backup(op, v);
    if (!is_known || !str_is_empty(b->last_job_error))
        return operation_say(
            op, is_known ? OUTCOME_FAILED : OUTCOME_UNKNOWN, "the %s of volume %s failed: %s",
            kind_text(op), v->name,
            is_known ? b->last_job_error
                     : "it was cancelled, or a later request has overwritten its result");
    if (is_restore)
        return b->restored_from == 0 ? 0 : describe_restore(op, v);
    return b->good_at != 0
               ? describe_backup(op, v)
               : operation_say(op, OUTCOME_DONE, "the backups of volume %s are listed", v->name);
}

int operation_of_trial(struct operation *op, const struct volume *v)
{
    const struct trial_record *t = &v->backup.trial;

    if (volume_is_tried(v))
        return proceed(op, "trying");
    if (!volume_has_trials(v) || v->backup.good_at == 0)
        return 0;
    if (t->next_at == 0 || t->ended_at == 0 || t->interruptions > 0)
        return proceed(op, "due");
    op->ended_at = t->ended_at;
    return str_is_empty(t->error)
               ? operation_say(op, OUTCOME_DONE, "a backup of volume %s was restored and started",
                               v->name)
               : operation_say(op, OUTCOME_FAILED, "the trial restore of volume %s failed: %s",
                               v->name, t->error);
}

/* --- Upgrades and reboots */

static int conclude_maintenance(struct operation *op, const struct maintenance *m)
{
    const char *why = str_or_empty(m->message);

    op->ended_at = m->updated_at;
    if (m->state == MAINTENANCE_DONE && op->kind == OPERATION_UPGRADE)
        return operation_say(op, OUTCOME_DONE, "all nodes run %s", str_or_empty(m->target));
    if (m->state == MAINTENANCE_DONE)
        return operation_say(op, OUTCOME_DONE, "the nodes have rebooted and are ready");
    if (m->state == MAINTENANCE_REFUSED)
        return operation_say(op, OUTCOME_FAILED, "no node was changed: %s", why);
    if (m->state == MAINTENANCE_INCOMPLETE)
        return operation_say(
            op, OUTCOME_FAILED,
            "the %s is incomplete: %s; run it again when those nodes can take part", kind_text(op),
            why);
    return operation_say(op, OUTCOME_FAILED, "the %s has stopped: %s", kind_text(op), why);
}

int operation_of_maintenance(struct operation *op, const struct maintenance *m)
{
    uint64_t done = 0;

    if (!asks_for(op, &m->run))
        return operation_say(op, OUTCOME_UNKNOWN,
                             "another run has begun since, so the outcome of this run is unknown");
    if ((m->action == MAINTENANCE_UPGRADE) != (op->kind == OPERATION_UPGRADE))
        return 0;
    for (size_t i = 0; i < m->steps.count; i++) {
        const struct node_step *n = &m->steps.items[i];
        /* The run's own message has the cause of a failure. */
        const char *more = n->phase == NODE_STEP_FAILED ? "" : str_or_empty(n->message);

        done += n->phase == NODE_STEP_DONE || n->phase == NODE_STEP_UNNEEDED;
        if (n->phase != NODE_STEP_WAITING &&
            add_detail(op, "%s: %s%s%s", str_or_empty(n->name),
                       enum_text(&node_step_phase_names, (int)n->phase),
                       more[0] == '\0' ? "" : ": ", more) < 0)
            return -ENOMEM;
    }
    if (operation_rename(op, op->target, m->run.text) < 0 ||
        operation_count(op, enum_text(&maintenance_state_names, (int)m->state), done,
                        m->steps.count, "nodes") < 0)
        return -ENOMEM;
    return m->state <= MAINTENANCE_RUNNING ? proceed(op, op->phase) : conclude_maintenance(op, m);
}

/* --- Drains */

/* The leader begins a move a little after the drain, and an error may be that of an earlier move. */
#define ERROR_COUNTS_AFTER_NS (3 * (int64_t)NS_PER_S)
#define IDLE_COUNTS_AFTER_NS  (15 * (int64_t)NS_PER_S)

/* The drain's own next attempt does not hide the failure. A user's move does, and so does the first attempt
 * after no node could take the volume. */
static bool has_failed_attempt(const struct volume *v)
{
    const struct move_outcome *last = &v->last_move;

    return v->state != VOLUME_MISSING && move_has_just_failed(last) && last->ended_at != 0 &&
           !id_is_none(&last->node_id) && (v->move == NULL || v->move->is_drain);
}

/* Tells why a volume stays on its drained node, none of whose volumes has moved for `idle`. NULL: it may
 * still leave. */
static const char *obstacle_of(const struct volume *v, int64_t idle)
{
    if (move_awaits_shorter_pause(v->move))
        return "its move would pause the tasks for too long; to accept the pause, run `shoal "
               "volume move`";
    if (has_failed_attempt(v))
        return v->last_move.error;
    if (idle < ERROR_COUNTS_AFTER_NS)
        return NULL;
    if (v->state == VOLUME_MISSING)
        return "its data is missing; restore or abandon it";
    if (move_has_just_failed(&v->last_move))
        return v->last_move.error;
    return idle < IDLE_COUNTS_AFTER_NS ? NULL
                                       : "the drain does not move this volume, for example because "
                                         "it is a cache; move or abandon it";
}

/* The first obstacle becomes the message, and the others are details. */
static int add_obstacle(struct operation *op, const char *text)
{
    if (op->state == OUTCOME_FAILED)
        return add_detail(op, "%s", text);
    return operation_say(op, OUTCOME_FAILED, "%s", text);
}

static int judge_volumes(struct operation *op, const struct node *n,
                         const struct drain_remains *left, wall_ns now)
{
    char text[OPERATION_TEXT_MAX + 64];
    bool is_up = n->status.state == NODE_READY;
    wall_ns active_at = n->updated_at;
    int rc = proceed(op, "moving volumes");

    for (size_t i = 0; i < left->volume_count; i++) {
        const struct volume *v = &left->volumes[i];
        const bool is_busy = v->move != NULL || volume_is_restored(v) ||
                             (volume_is_mirrored(v) && mirror_is_rewound(v->mirror));

        active_at = MAX(active_at, is_busy ? now : v->last_move.ended_at);
    }
    for (size_t i = 0; rc == 0 && i < left->volume_count; i++) {
        const char *why = is_up ? obstacle_of(&left->volumes[i], now - active_at) : "which is down";

        if (why == NULL)
            continue;
        (void)snprintf(text, sizeof(text), "volume %s is still on %s%s %s", left->volumes[i].name,
                       op->target, is_up ? ":" : ",", why);
        rc = add_obstacle(op, text);
    }
    for (size_t i = 0; rc == 0 && op->state != OUTCOME_FAILED && i < left->volume_count; i++)
        rc = add_detail(op, "waiting for volume %s to leave %s", left->volumes[i].name, op->target);
    return rc;
}

int operation_of_drain(struct operation *op, const struct node *n, const struct drain_remains *left,
                       wall_ns now)
{
    int rc;

    if (n->spec.availability != AVAILABILITY_DRAIN)
        return operation_say(op, OUTCOME_UNKNOWN, "node %s is not drained", op->target);
    if (left->tasks == 0 && left->volume_count == 0)
        return operation_say(op, OUTCOME_DONE, "%s runs no task and holds no claimed volume",
                             op->target);
    if (left->tasks == 0) /* a move stops the tasks before it ends, and a volume may have none */
        return judge_volumes(op, n, left, now);
    if (n->status.state != NODE_READY)
        return operation_say(op, OUTCOME_FAILED,
                             "node %s is down, so its tasks may still run there", op->target);
    rc = operation_say(op, OUTCOME_IN_PROGRESS, "waiting for %" PRIu64 " task%s to leave %s",
                       left->tasks, left->tasks == 1 ? "" : "s", op->target);
    /* A failure ends the user's wait, so it must name the services that the node's report will block too. */
    for (size_t i = 0; rc == 0 && !node_owes_search(n) && i < left->blocked.count; i++)
        rc = add_obstacle(op, left->blocked.items[i]);
    for (size_t i = 0; rc == 0 && op->state != OUTCOME_FAILED && i < left->volume_count; i++)
        if (has_failed_attempt(&left->volumes[i]))
            rc = operation_say(op, OUTCOME_FAILED, "volume %s is still on %s: %s",
                               left->volumes[i].name, op->target, left->volumes[i].last_move.error);
    return rc < 0 ? rc : str_set(&op->phase, "moving tasks");
}

int operation_add_detail(struct operation *op, const char *first, const char *second)
{
    char line[OPERATION_TEXT_MAX + 1];

    (void)snprintf(line, sizeof(line), "%.1000s; %.500s", first, second);
    utf8_repair(line); /* the limit may have cut a character */
    return op->details.count < OPERATION_DETAILS_MAX ? str_list_append(&op->details, line) : 0;
}
