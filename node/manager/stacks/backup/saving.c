/* Makes one backup of a stack, in the phases below. A holder is the node that has a volume's data,
 * and a point is a saved state of a mirrored volume.
 *
 *   waiting    until no deploy keeps the stack busy, and every volume can be backed up
 *   preparing  the holders run the backup hooks, and copy the volumes that have no points
 *   freezing   the holders freeze the stack's tasks; when all have done so, each holder
 *              records a point and resumes its tasks
 *   uploading  the holders write snapshots of their volumes to the repository
 *   recording  the leader finds those snapshots, and adds the backup to the catalog,
 *              which is the repository's list of stack backups
 *
 * Invariants:
 *   - A backup captures the volumes and the specs at one instant. If a deploy changes the stack
 *     while the backup is preparing or freezing, the backup starts again. It also does if a volume is
 *     unmounted to grow before it is saved.
 *   - If a volume without a claim fails, the backup starts again without those of that node, or without
 *     that one folder. It then saves the rest, and fails. Only a backup that has all data counts as good.
 *   - Only one stack at a time is in the freezing phase. A node handles one freeze at a time, so
 *     two stacks could otherwise each wait for a node that the other occupies.
 *   - A backup is complete only once it is in the catalog.
 *   - Scheduled backups begin only after the stack's first successful deploy. Otherwise the newest
 *     backup could hold a broken stack, and a restore uses the newest backup by default.
 *   - For the same reason, a scheduled one fails while a shared volume has older data than the last. */
#include <errno.h>

#include "base/err.h"
#include "base/log.h"
#include "base/time/time_text.h"
#include "node/manager/admission/impl.h"
#include "node/manager/stacks/backup/impl.h"
#include "node/manager/storage/backup/backup_jobs.h"
#include "node/manager/storage/backup/stack_parts.h"

/* A backup fails if it cannot start within this time, for example because of a long deploy. */
#define OBSTACLE_NS_MAX (300 * (int64_t)NS_PER_S)

static void enter(struct backup_pass *b, enum saving_phase phase)
{
    b->st.backups.saving.phase = phase;
    b->st.backups.saving.since = b->a->wall;
    str_clear(&b->st.backups.saving.obstacle);
}

/* Begins a backup attempt with a new ID. The change of ID cancels any jobs that an earlier attempt
 * has started on the volumes. */
static void begin(struct backup_pass *b, bool is_asked)
{
    struct stack_saving *s = &b->st.backups.saving;

    fields_deinit(&stack_saving_type, s);
    s->id = admit_fresh_id(b->a);
    s->is_asked = is_asked;
    enter(b, SAVING_WAITING);
}

int saving_drop_content(struct admit *a, const struct stack_saving *saving)
{
    const struct object *content = store_get(a->store, OBJECT_STACK_CONTENT, &saving->content);

    return content == NULL ? 0 : transaction_remove(a->out, OBJECT_STACK_CONTENT, content);
}

int saving_end(struct backup_pass *b, const char *error, const char *snapshot, bool has_gap)
{
    struct stack_backups *all = &b->st.backups;
    char outline[BACKUP_ERROR_MAX + 1];
    int rc = saving_drop_content(b->a, &all->saving);

    if (error[0] != '\0')
        log_warn_limited(b->st.id.text, "stacks", "the backup of stack %s failed: %s", b->st.name,
                         backup_error_outline(error, outline));
    all->ended_at = b->a->wall;
    all->next_at = backup_next_time(all->settings->schedule, b->a->wall);
    /* A backup with a gap fills the repository and removes nothing, so it is repeated only once. */
    if (snapshot[0] == '\0' || (has_gap && str_is_empty(all->error)))
        all->next_at = MIN(all->next_at, b->a->wall + BACKUP_RETRY_NS);
    if (snapshot[0] != '\0')
        str_list_clear(&all->outdated);
    if (snapshot[0] != '\0' && !has_gap && rc == 0) {
        all->good_at = all->saving.taken_at;
        str_list_clear(&all->volumes);
        rc = str_list_append(&all->volumes, b->st.name);
        for (size_t i = 0; i < all->saving.volumes.count && rc == 0; i++)
            rc = str_list_append(&all->volumes, str_or(all->saving.volumes.items[i].anonymous,
                                                       all->saving.volumes.items[i].name));
        if (rc == 0)
            rc = str_set(&all->snapshot, snapshot);
        /* Backups are tested by trial restores. If the last test failed, test the new backup at
         * once. */
        if (!str_is_empty(all->trial.error))
            all->trial.next_at = 0;
    }
    fields_deinit(&stack_saving_type, &all->saving);
    return rc < 0 ? rc : copy_error_set(&all->error, error);
}

int saving_check_outdated(const struct store *s, const struct stack *st, struct errmsg *why)
{
    const struct stack_backups *b = &st->backups;
    char time[TIME_TEXT_MAX];

    time_format(b->good_at, time);
    for (size_t i = 0; i < b->outdated.count; i++) {
        const struct volume *v =
            object_volume(store_find_name(s, OBJECT_VOLUME, b->outdated.items[i]));

        if (v == NULL || v->backup.filled_from == 0)
            return errmsg_set(
                why, ERR_CONFLICT,
                "volume %s was there before the restore, and may lack the data of the stack's last "
                "backup; "
                "to get that data, remove the volume and its stacks, and restore this one first. "
                "`shoal stack backup %s` continues with the present data",
                b->outdated.items[i], st->name);
        if (v->backup.filled_from < b->good_at)
            return errmsg_set(
                why, ERR_CONFLICT,
                "volume %s was restored with older data than the stack's last backup "
                "has; `shoal stack restore --replace --at "
                "%.19sZ %s` returns all its volumes with a claim to that backup, and `shoal stack "
                "backup %s` continues with the present data. For a volume without a claim, remove "
                "it and its stacks, and restore this one first",
                v->name, time, st->name, st->name);
    }
    return 0;
}

/* --- The phases. Each returns 1 when it is complete, 0 until then, or an error that `why` explains. */

static int await_volumes(struct backup_pass *b, struct plan *p, struct errmsg *why)
{
    struct stack_saving *s = &b->st.backups.saving;
    int rc = s->is_asked ? 0 : saving_check_outdated(p->store, &b->st, why);

    if (rc == 0)
        rc = stack_is_busy(&b->st) ? errmsg_set(why, ERR_UNAVAILABLE, "the stack is being deployed")
                                   : parts_begin(p, &b->st, s, why);
    s->sequence = b->st.sequence;
    if (rc == ERR_UNAVAILABLE && b->a->wall - s->since <= OBSTACLE_NS_MAX)
        return copy_error_set(&s->obstacle, why->text);
    return rc < 0 ? rc : 1;
}

static bool is_any_freezing(const struct store *store)
{
    struct store_iter it;

    STORE_EACH (&it, store, OBJECT_STACK, struct stack, st)
        if (st->backups.saving.phase == SAVING_FREEZING)
            return true;
    return false;
}

static int keep_specs(struct backup_pass *b, struct errmsg *why)
{
    const struct store *store = b->a->store;
    struct stack_saving *s = &b->st.backups.saving;
    struct stack_content live;
    int rc = content_capture(store, &b->st, &stack_content_of(store, &b->st, b->st.good)->services,
                             &live);

    s->taken_at = b->a->wall;
    if (rc == 0 && (rc = content_store(b->a, &live, &s->content)) < 0)
        *why = *b->a->err;
    fields_deinit(&stack_content_type, &live);
    return rc;
}

static int await_barrier(struct backup_pass *b, struct plan *p, enum barrier barrier,
                         struct errmsg *why)
{
    const struct stack_saving *s = &b->st.backups.saving;
    int rc;

    /* Start again if a deploy has begun: it may have added volumes, or be only half done. */
    if (s->sequence != b->st.sequence) {
        begin(b, s->is_asked);
        return 0;
    }
    if ((rc = parts_await_barrier(p, s, barrier, why)) != 1)
        return rc;
    if (barrier == BARRIER_READY && is_any_freezing(p->store))
        return 0;
    if (barrier == BARRIER_FROZEN && (rc = keep_specs(b, why)) < 0)
        return rc;
    parts_pass_barrier(p, s, barrier);
    return 1;
}

/* Begins the backup again, as the same attempt to a user. */
static void begin_again(struct backup_pass *b)
{
    struct stack_saving *s = &b->st.backups.saving;
    const struct stack_saving kept = { .skipped_nodes = s->skipped_nodes,
                                       .skipped_for = s->skipped_for,
                                       .skipped_folders = s->skipped_folders };

    s->skipped_nodes = (struct id_list){ 0 };
    s->skipped_for = NULL;
    s->skipped_folders = (struct saved_volume_list){ 0 };
    begin(b, s->is_asked);
    s->skipped_nodes = kept.skipped_nodes;
    s->skipped_for = kept.skipped_for;
    s->skipped_folders = kept.skipped_folders;
}

/* A global service runs also on nodes that lack restic or cannot reach the repository, and an
 * anonymous volume goes with its task. Neither may cost the backup of the other volumes. */
static int skip(struct backup_pass *b, const struct saved_volume *part, const char *error)
{
    struct stack_saving *s = &b->st.backups.saving;
    char outline[BACKUP_ERROR_MAX + 1];
    struct saved_volume *folder;
    struct errmsg text;
    struct id *node;

    if (str_is_empty(part->folder) || s->skipped_folders.count == SAVED_VOLUMES_MAX) {
        if ((node = LIST_ADD(&s->skipped_nodes)) == NULL)
            return -ENOMEM;
        *node = part->node_id;
    } else if ((folder = LIST_ADD(&s->skipped_folders)) == NULL ||
               fields_copy(&saved_volume_type, part, folder) < 0) {
        return -ENOMEM;
    }
    errmsg_set(&text, 0, "saving %.253s has failed on %.300s; that node's log has more",
               str_or(part->folder, str_or(part->copy_of, part->name)),
               backup_error_outline(error, outline));
    return copy_error_set(&s->skipped_for, text.text);
}

static int await_phase(struct backup_pass *b, struct plan *p, struct errmsg *why)
{
    const bool has_met_growth = parts_have_met_growth(p, &b->st.backups.saving);
    const char *error = "";
    const struct saved_volume *failed =
        has_met_growth ? NULL : parts_find_failed_copy(p, &b->st.backups.saving, &error);

    if (parts_check_restores(p, &b->st.backups.saving, why) < 0)
        return ERR_CONFLICT;
    if (failed != NULL && skip(b, failed, error) < 0)
        return -ENOMEM;
    if (has_met_growth || failed != NULL) {
        const int rc = saving_drop_content(b->a, &b->st.backups.saving);

        begin_again(b);
        return rc;
    }
    switch (b->st.backups.saving.phase) {
    case SAVING_WAITING:
        return await_volumes(b, p, why);
    case SAVING_PREPARING:
        return await_barrier(b, p, BARRIER_READY, why);
    case SAVING_FREEZING:
        return await_barrier(b, p, BARRIER_FROZEN, why);
    case SAVING_UPLOADING:
        return parts_await_end(p, &b->st.backups.saving, why);
    case SAVING_NONE:
    case SAVING_RECORDING:
        break;
    }
    return 0;
}

/* --- The schedule */

static void follow_schedule(struct backup_pass *b)
{
    struct stack_backups *all = &b->st.backups;
    const wall_ns next = backup_next_time(all->settings->schedule, b->a->wall);
    const bool is_settled = b->st.good != 0 && !stack_is_busy(&b->st) &&
                            stack_last(&b->st)->protection != STACK_PROTECTING;

    /* If the clock was wrong when `next_at` was stored, `next_at` may lie far in the future. Bring
     * it forward to the time that the schedule gives now. */
    if (next != 0 && next < all->next_at)
        all->next_at = next;
    if (!all->is_asked && !(is_settled && all->next_at != 0 && backups_are_due(b, all->next_at)))
        return;
    begin(b, all->is_asked);
    all->is_asked = false;
    all->number++;
}

/* A deploy may take a volume from under a backup, for example to convert it to a mirrored one. The
 * next backup is then due at once, which follow_schedule() delays until the deploy has settled. */
static int fail(struct backup_pass *b, const char *error)
{
    const bool has_met_deploy = b->st.backups.saving.sequence != b->st.sequence ||
                                stack_last(&b->st)->protection == STACK_PROTECTING;
    const int rc = saving_end(b, error, "", /*has_gap=*/false);

    if (has_met_deploy)
        b->st.backups.next_at = MIN(b->st.backups.next_at, b->a->wall);
    return rc;
}

int saving_advance(struct backup_pass *b)
{
    const enum saving_phase phase = b->st.backups.saving.phase;
    struct errmsg why = { "" };
    struct plan p;
    int rc;

    if (phase == SAVING_NONE) {
        follow_schedule(b);
        return 0;
    }
    b->due = MIN(b->due, b->a->wall + BACKUP_WATCH_NS);
    admit_plan_begin(b->a, &p);
    rc = await_phase(b, &p, &why);
    rc = admit_plan_end(b->a, &p, p.err < 0 ? p.err : rc);
    if (rc == 1)
        enter(b, phase + 1);
    return rc < 0 && rc != -ENOMEM ? fail(b, str_or(why.text, err_text(rc))) : MIN(rc, 0);
}

int backups_forget(struct admit *a, const struct stack *st)
{
    return saving_drop_content(a, &st->backups.saving);
}
