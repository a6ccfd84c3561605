/* Checks users' requests to back up, list and restore a volume, and chooses the node for each job.
 * backup_jobs.c runs the jobs, and defines job, set and companion.
 *
 * A listing or a restore may name a volume that has no claim, as on a rebuilt cluster. The job is
 * then stored in a temporary claim, which has no holder and is marked by `backup.drop_at`.
 *
 * Invariants:
 *   - A restore replaces a holder's data only if the user has passed --replace.
 *   - A restore in place includes the other volumes of the task that have backups, and fetches them
 *     all to one node.
 *   - A request cancels a trial that is in its way, and a restore in place also cancels a backup.
 *     No request cancels a restore that is being installed. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/text/encoding.h"
#include "base/time/cron.h"
#include "base/unconst.h"
#include "node/manager/claims/claim.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/storage/backup/backup_jobs.h"
#include "node/manager/storage/backup/stack_parts.h"
#include "node/manager/storage/volumes/impl.h"
#include "node/shared/object/text/s3_credentials.h"

#define SNAPSHOT_ID_LEN_MIN 8

/* Checks the format of the secret, so that a mistake is reported with the request. A missing secret
 * passes here, and is refused when a job begins. The node parses the secret again for each job,
 * because the secret may have been replaced. Only the stand-in for a secret that a deploy has yet to
 * create is empty. */
static int check_s3_credentials(const struct plan *p, const char *name, struct errmsg *why)
{
    const struct secret *s = object_secret(store_find_name(p->store, OBJECT_SECRET, name));
    struct s3_credentials keys;
    struct buf text;
    int rc;

    if (s == NULL || s->spec.data.len == 0)
        return 0;
    buf_init(&text, 2 * s->spec.data.len);
    rc = text_decode_key(name, bytes_slice(&s->spec.data), &text, why);
    if (rc == ERR_MALFORMED)
        rc = ERR_INVALID;
    if (rc == 0)
        rc = s3_credentials_parse(name, buf_slice(&text), &keys, why);
    buf_wipe(&text);
    return rc;
}

static int check_schedule(const struct plan *p, const char *schedule, struct errmsg *why)
{
    struct cron cron = { 0 };

    if (str_is_empty(schedule))
        return 0;
    if (cron_parse(schedule, &cron, why) < 0)
        return errmsg_prefix(why, ERR_INVALID, "the schedule");
    if (cron_zone(schedule).len > 0)
        return errmsg_set(why, ERR_INVALID,
                          "the schedule of a backup is in UTC; remove the time zone");
    if (backup_next_time(schedule, p->now.wall) == 0)
        return errmsg_set(why, ERR_INVALID,
                          "no date matches the schedule; check the day and the month");
    return 0;
}

static int check_trial(const struct plan *p, const struct backup_settings *s, struct errmsg *why)
{
    if (str_is_empty(s->trial))
        return str_is_empty(s->trial_cmd) && s->trial_timeout == 0
                   ? 0
                   : errmsg_set(why, ERR_INVALID,
                                "a command or a timeout is set for trial restores, but no "
                                "schedule; set their schedule too");
    if (check_schedule(p, s->trial, why) < 0)
        return errmsg_prefix(why, ERR_INVALID, "trials");
    return 0;
}

int backup_check_settings(const struct plan *p, const struct backup_settings *s, struct errmsg *why)
{
    enum repository_kind kind;
    struct slice server;

    if (s == NULL)
        return errmsg_set(why, ERR_INVALID,
                          "it has no repository; give --repository and --password-secret");
    if (repository_parse(s->repository, &kind, &server, why) < 0)
        return ERR_INVALID;
    if ((kind == REPOSITORY_DIRECTORY) != str_is_empty(s->credentials))
        return errmsg_set(why, ERR_INVALID,
                          "an SFTP or S3 repository needs --credentials-secret; for a directory, "
                          "leave that option out");
    if ((kind == REPOSITORY_SFTP) == str_is_empty(s->host_key))
        return errmsg_set(
            why, ERR_INVALID,
            "an SFTP repository needs --host-key; for other repositories, leave that option out");
    if (check_schedule(p, s->schedule, why) < 0 || check_trial(p, s, why) < 0)
        return ERR_INVALID;
    return kind == REPOSITORY_S3 ? check_s3_credentials(p, s->credentials, why) : 0;
}

static const struct backup_settings *settings_of(const struct volume *v,
                                                 const struct backup_request *r)
{
    return r->settings != NULL ? r->settings : v->backup.settings;
}

static bool is_same_text(const char *a, const char *b)
{
    return strcmp(str_or_empty(a), str_or_empty(b)) == 0;
}

/* Clears the settings and everything known about the repository. The job of a restore in place
 * stays, because only its node knows whether the data has been replaced already. */
static void forget_repository(struct volume *v)
{
    struct volume_backup kept = { .drop_at = v->backup.drop_at,
                                  .expiring = v->backup.expiring,
                                  .skipped = v->backup.skipped,
                                  .filled_from = v->backup.filled_from,
                                  .filled_at = v->backup.filled_at };

    v->backup.skipped = NULL;
    if (volume_is_restored(v)) {
        kept.job = v->backup.job;
        v->backup.job = NULL;
    }
    fields_deinit(&volume_backup_type, &v->backup);
    v->backup = kept;
}

/* Returns whether a running trial is unaffected by a change from settings `a` to `b`. Only the
 * schedule of backups, the hook and the retention may then differ. */
static bool is_same_for_trial(const struct backup_settings *a, const struct backup_settings *b)
{
    struct backup_settings rest = *a; /* borrows */

    rest.schedule = b->schedule;
    rest.hook = b->hook;
    rest.keep_last = b->keep_last;
    rest.keep_daily = b->keep_daily;
    rest.keep_weekly = b->keep_weekly;
    rest.keep_monthly = b->keep_monthly;
    return fields_equal(&backup_settings_type, &rest, b);
}

void backup_configure(struct plan *p, struct volume *v, const struct backup_settings *s)
{
    struct volume_backup *b = &v->backup;

    if (s == NULL || b->settings == NULL || !is_same_for_trial(b->settings, s))
        trial_cancel(p, v);
    if (s == NULL || b->settings == NULL || !is_same_text(b->settings->repository, s->repository))
        forget_repository(v);
    if (s == NULL)
        return;
    if (b->settings == NULL && (b->settings = calloc(1, sizeof(*s))) == NULL) {
        p->err = -ENOMEM;
        return;
    }
    if (!is_same_text(b->settings->schedule, s->schedule))
        b->next_at = backup_next_time(s->schedule, p->now.wall);
    /* The result of the last trial does not hold for changed trial settings, so a new trial is due
     * at once. */
    if (!is_same_text(b->settings->trial, s->trial) ||
        !is_same_text(b->settings->trial_cmd, s->trial_cmd) ||
        b->settings->trial_timeout != s->trial_timeout)
        b->trial.next_at = 0;
    fields_deinit(&backup_settings_type, b->settings);
    if (fields_copy(&backup_settings_type, s, b->settings) < 0)
        p->err = -ENOMEM;
}

static int turn_off(struct plan *p, struct volume *v, struct errmsg *why)
{
    if (v->backup.job != NULL && v->backup.job->step == BACKUP_INSTALLING)
        return errmsg_set(why, ERR_CONFLICT, "its restore is being installed; try again");
    if (volume_is_restored(v))
        backup_drop_job(v);
    backup_configure(p, v, NULL);
    return 0;
}

int backup_request_save(struct plan *p, const struct volume *seen, const struct backup_request *r,
                        struct errmsg *why)
{
    struct volume *v = plan_edit_volume(p, &seen->id);

    if (v == NULL)
        return -ENOMEM;
    if (r->is_off)
        return turn_off(p, v, why);
    if (backup_check_settings(p, settings_of(v, r), why) < 0)
        return ERR_INVALID;
    trial_cancel(p, v);
    /* A running companion job is dropped in favour of the user's backup, because a companion's
     * backup does not count for the retention. */
    if (v->backup.job != NULL && v->backup.job->command.is_companion && !volume_is_restored(v))
        backup_drop_job(v);
    if (volume_check_begin(p->store, v, ACTIVITY_BACKUP, why) < 0 ||
        backup_check_own_source(p, v, why) < 0)
        return ERR_CONFLICT;
    if (r->settings != NULL)
        backup_configure(p, v, r->settings);
    if (p->err < 0)
        return p->err;
    /* Scheduled backups are suspended after the volume's data was missing or abandoned. By asking
     * for a backup, the user accepts the present data, so the schedule resumes. */
    v->backup.unbound_at = v->unbound_at;
    v->backup.was_missing = false;
    return backup_begin_saving(p, v, why);
}

/* Checks that node `n` can run the job. With a group `g`, the node is to become the holder, and
 * must also be able to run the group's tasks. The present holder is exempt from that check. */
static int check_node(struct plan *p, const struct volume *v, const struct group *g,
                      const struct node *n, struct errmsg *why)
{
    return g == NULL || id_equal(&n->id, &v->node_id) ? check_copies(n, why)
                                                      : check_target(p, g, n, why);
}

/* Returns the node for the job: `on` if the user has named one, else the holder if it is up, else
 * the first suitable node. The order is fixed, so that volumes of one task that are restored
 * separately end up on the same node. */
static const struct node *choose_node(struct plan *p, const struct volume *v, const struct group *g,
                                      const struct node *on, struct errmsg *why)
{
    const struct node *holder = plan_get_node(p, &v->node_id);
    struct store_iter it;

    if (on != NULL)
        return check_node(p, v, g, on, why) < 0 ? NULL : on;
    if (check_copies(holder, why) == 0)
        return holder;
    STORE_EACH (&it, p->store, OBJECT_NODE, struct node, n)
        if (check_node(p, v, g, n, why) == 0)
            return n;
    errmsg_prefix(why, 0, "no node can take it");
    return NULL;
}

/* Sets *out to the claim of that name, for editing. If there is none, creates a temporary claim,
 * which has no holder until a restore is complete. */
int backup_claim_for_job(struct plan *p, const char *name, struct volume **out, struct errmsg *why)
{
    const struct volume *seen = volume_named(p, name);
    struct store_iter it;

    *out = seen == NULL ? NULL : plan_edit_volume(p, &seen->id);
    if (seen != NULL)
        return *out == NULL ? -ENOMEM : 0;
    if (!volume_may_be_claimed(p, name))
        return errmsg_set(why, ERR_CONFLICT,
                          "the cluster cannot manage this volume: a node "
                          "has a volume of that name with mount options");
    /* volume_create() needs a holder. Any node will do, since volume_unbind() below removes the
     * holder again. */
    STORE_EACH (&it, p->store, OBJECT_NODE, struct node, n)
        if (*out == NULL)
            *out = volume_create(p, name, n);
    if (*out == NULL)
        return -ENOMEM;
    volume_unbind(*out, p->now.wall);
    (*out)->backup.drop_at = p->now.wall;
    return 0;
}

/* Begins the job that the request describes. A request to let the replaced data expire is honoured
 * only if the restore runs on the holder. On another node, a volume of the same name is unrelated
 * data, which the user has not agreed to lose. */
static int begin(struct plan *p, const struct volume *v, enum backup_step step,
                 const struct node *on, const struct backup_request *r, struct errmsg *why)
{
    bool expires = r->expires && id_equal(&on->id, &v->node_id);

    return backup_begin(p, &v->id, step, &on->id,
                        &(struct backup_command){ .settings = *settings_of(v, r),
                                                  .snapshot = r->snapshot,
                                                  .as = r->as,
                                                  .skips_damaged = r->skips_damaged,
                                                  .expires = expires },
                        why);
}

int backup_request_list(struct plan *p, const char *name, const struct node *on,
                        const struct backup_request *r, struct errmsg *why)
{
    struct volume *v;
    int rc = backup_claim_for_job(p, name, &v, why);

    if (rc < 0)
        return rc;
    if (backup_check_settings(p, settings_of(v, r), why) < 0)
        return ERR_INVALID;
    if (r->settings != NULL)
        trial_cancel(p, v);
    /* While another job runs, no listing can begin, so the client gets the stored list of backups.
     * A request with its own settings may name another repository, to which the stored list does
     * not apply, so such a request is refused. */
    if (v->backup.job != NULL)
        return r->settings == NULL ? 0 : volume_check_begin(p->store, v, ACTIVITY_LISTING, why);
    on = choose_node(p, v, NULL, on, why);
    return on == NULL ? ERR_CONFLICT : begin(p, v, BACKUP_LISTING, on, r, why);
}

/* Returns a node whose data a restore would replace, or NULL. */
static const struct node *node_with_data(const struct plan *p, const struct volume *v)
{
    struct store_iter it;

    /* An ordinary claim has its data on the holder. A temporary claim has no holder, so a volume of
     * the same name on any node counts as its data. */
    if (v->backup.drop_at == 0)
        return v->state == VOLUME_MISSING ? NULL : plan_get_node(p, &v->node_id);
    STORE_EACH (&it, p->store, OBJECT_NODE, struct node, n)
        if (node_copy(n, v->name) != NULL)
            return n;
    return NULL;
}

static int check_restore(const struct plan *p, const struct volume *v,
                         const struct backup_request *r, struct errmsg *why)
{
    const char *snapshot = str_or_empty(r->snapshot);
    size_t len = strspn(snapshot, "0123456789abcdef");
    const struct node *with_data = node_with_data(p, v);

    if (snapshot[len] != '\0' || (len > 0 && len < SNAPSHOT_ID_LEN_MIN))
        return errmsg_set(why, ERR_INVALID, "name a backup by its id from `shoal volume backups`");
    if (backup_check_settings(p, settings_of(v, r), why) < 0)
        return ERR_INVALID;
    if (volume_check_begin(p->store, v,
                           str_is_empty(r->as) ? ACTIVITY_RESTORE : ACTIVITY_RESTORE_AS, why) < 0)
        return ERR_CONFLICT;
    if (!r->replaces && str_is_empty(r->as) && with_data != NULL)
        return errmsg_set(why, ERR_CONFLICT,
                          "%s has its data; --replace stops its tasks, and keeps that data under "
                          "another name",
                          node_name(with_data));
    return 0;
}

static void cancel_saving(struct plan *p, struct volume *v)
{
    trial_cancel(p, v);
    if (v->backup.job != NULL && v->backup.job->step == BACKUP_SAVING)
        backup_machine.fail(p, v, "it was cancelled by a restore");
}

/* Adds the other volumes of the task to the restore of `v`. Only the repository knows which volumes
 * a backup includes, so every volume that has settings gets a job, and backup_jobs.c drops the needless
 * jobs after the fetch.
 *
 * If the request names another repository than that of `v`, the other volumes are fetched from that
 * repository too. Otherwise each volume uses its own settings. */
static int add_companions(struct plan *p, const struct volume *v, const struct node *on,
                          const struct backup_request *r, struct errmsg *why)
{
    struct group g = group_by_tasks_anywhere(p, v);
    struct backup_request same = *r; /* borrows */
    size_t all = g.count;

    if (v->backup.settings != NULL &&
        strcmp(v->backup.settings->repository, settings_of(v, r)->repository) == 0)
        same.settings = NULL;
    g.count = MIN(all, 1u);
    for (size_t i = 1; i < all; i++) {
        struct volume *other = plan_edit_volume(p, &g.volumes[i]);

        if (other == NULL || settings_of(other, &same) == NULL)
            continue;
        cancel_saving(p, other);
        if (check_restore(p, other, &same, why) < 0 ||
            check_node(p, other, &(struct group){ .volumes = &other->id, .count = 1 }, on, why) <
                0 ||
            begin(p, other, BACKUP_FETCHING, on, &same, why) < 0)
            return errmsg_prefix(why, ERR_CONFLICT,
                                 "volume %s of the same task must be restored too", other->name);
        other->backup.job->command.is_companion = true;
        g.volumes[g.count++] = other->id;
    }
    backup_join(p, &g);
    return 0;
}

int backup_request_restore(struct plan *p, const char *name, const struct node *on,
                           const struct backup_request *r, struct errmsg *why)
{
    struct volume *v;
    struct group g;
    int rc = backup_claim_for_job(p, name, &v, why);

    if (rc < 0)
        return rc;
    cancel_saving(p, v);
    rc = check_restore(p, v, r, why);
    if (rc < 0)
        return rc;
    g = v->backup.drop_at != 0 ? (struct group){ 0 } : group_by_tasks(p, v);
    on = choose_node(p, v, &g, on, why);
    if (on == NULL)
        return ERR_CONFLICT;
    rc = begin(p, v, BACKUP_FETCHING, on, r, why);
    return rc < 0 || g.count == 0 ? rc : add_companions(p, v, on, r, why);
}

/* --- All volumes of a stack */

bool part_replaces(const struct backup_job *job)
{
    return backup_is_part(&job->command) && job->step >= BACKUP_FETCHING &&
           str_is_empty(job->command.part.stack);
}

/* Returns the node that gets `v`. Volumes that tasks mount together need the same node. `begun` has
 * the volumes whose jobs exist. */
static const struct node *choose_node_of_part(struct plan *p, const struct volume *v,
                                              const struct group *begun, struct errmsg *why)
{
    const struct group g = group_by_tasks_anywhere(p, v);
    const struct node *on = NULL;

    for (size_t i = 0; i < g.count; i++) {
        const struct volume *other = plan_get_volume(p, &g.volumes[i]);
        const struct node *holder = plan_get_node(p, &other->node_id);

        if (group_has(begun, other))
            return choose_node(p, v, &(struct group){ .volumes = unconst(&v->id), .count = 1 },
                               plan_get_node(p, &other->backup.job->node_id), why);
        if (on == NULL && check_copies(holder, why) == 0)
            on = holder;
    }
    return choose_node(p, v, &g, on, why);
}

/* `like` has no secrets if the job is only to be checked. */
static int replace_part(struct plan *p, const struct saved_volume *part, struct backup_command like,
                        struct group *begun, struct errmsg *why)
{
    const struct node *on = plan_get_node(p, &part->home);
    struct volume *v;
    int rc;

    /* A slot's empty volume has no claim, although a task uses it. */
    if (on != NULL && volume_named(p, part->name) == NULL &&
        (v = volume_create(p, part->name, on)) != NULL)
        v->state = VOLUME_BOUND;
    if ((rc = backup_claim_for_job(p, part->name, &v, why)) < 0)
        return rc;
    earlier_backups_drop_listing(v);
    cancel_saving(p, v);
    if (volume_check_begin(p->store, v, ACTIVITY_RESTORE, why) < 0 ||
        (on = choose_node_of_part(p, v, begun, why)) == NULL)
        return ERR_CONFLICT;
    if (like.settings.password == NULL)
        return 0;
    like.snapshot = part->snapshot;
    like.part.source = str_is_empty(part->source) ? part->name : part->source;
    rc = backup_begin(p, &v->id, BACKUP_FETCHING, &on->id, &like, why);
    if (rc == 0)
        begun->volumes[begun->count++] = v->id;
    return rc;
}

int parts_replace(struct plan *p, const struct saved_volume_list *volumes, wall_ns taken_at,
                  const struct backup_settings *settings, bool skips_damaged, struct errmsg *why)
{
    struct backup_command like = { .skips_damaged = skips_damaged,
                                   .part = { .of = fresh_id(p), .taken_at = taken_at } };
    struct group begun = { .volumes = arena_alloc(&p->arena, volumes->count, sizeof(struct id)) };

    if (begun.volumes == NULL)
        return -ENOMEM;
    if (settings != NULL)
        like.settings = *settings;
    for (size_t i = 0; i < volumes->count; i++) {
        const int rc = replace_part(p, &volumes->items[i], like, &begun, why);

        if (rc < 0)
            return errmsg_prefix(why, rc, "volume %.100s", volumes->items[i].name);
    }
    backup_join(p, &begun);
    return p->err;
}

/* --- Under another name */

int volume_check_name_is_free(struct plan *p, const char *name, struct errmsg *why)
{
    bool is_taken = volume_named(p, name) != NULL;
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_NODE, struct node, n)
        is_taken = is_taken || node_copy(n, name) != NULL;
    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, v)
        is_taken =
            is_taken || (v->backup.job != NULL && is_same_text(v->backup.job->command.as, name));
    return is_taken ? errmsg_set(why, ERR_CONFLICT,
                                 "volume %s exists; remove it, or choose another name", name)
                    : 0;
}

int backup_request_copy(struct plan *p, const char *name, const struct node *on,
                        const struct backup_request *r, struct errmsg *why)
{
    struct volume *v;
    int rc = backup_claim_for_job(p, name, &v, why);

    if (rc < 0)
        return rc;
    trial_cancel(p, v);
    rc = check_restore(p, v, r, why);
    if (rc < 0)
        return rc;
    on = choose_node(p, v, NULL, on, why);
    if (on == NULL || volume_check_name_is_free(p, r->as, why) < 0)
        return ERR_CONFLICT;
    return begin(p, v, BACKUP_COPYING, on, r, why);
}
