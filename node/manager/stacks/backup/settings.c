/* Updates a stack's backup settings from the labels of its services.
 *
 * Invariants:
 *   - A change of the repository or its keys (the password and credentials) is tested first. The
 *     old settings stay in use until the leader has opened the repository with the new settings.
 *   - The labels are not read during a deploy, because the deploy may still be rolled back. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "node/manager/admission/impl.h"
#include "node/manager/stacks/backup/impl.h"
#include "node/manager/storage/backup/backup_jobs.h"
#include "node/manager/storage/protection/protection.h"

#define NOT_WANTED "it was interrupted by a change to the stack's backup settings"

static bool has_settings(const struct service *s, const struct stack *st)
{
    return s != NULL && protection_is_of_stack(&s->spec) && is_of_stack(&s->spec.labels, st->name);
}

/* Returns a service whose labels hold the stack's backup settings, or NULL.
 *
 * Normally only the services of the last deploy are searched, because a service that it left out
 * may have outdated labels. The whole stack is searched if all services of the last deploy have
 * been removed, or that deploy was undone, while the stack still has backup settings. */
const struct service *settings_find_service(const struct store *s, const struct stack *st)
{
    const struct stack_step_list *steps = &st->deploy.steps;
    bool has_deployed_service = false;
    struct store_iter it;

    for (size_t i = 0; i < steps->count; i++) {
        const struct service *deployed = service_named(s, steps->items[i].name);

        if (has_settings(deployed, st))
            return deployed;
        has_deployed_service = has_deployed_service || deployed != NULL;
    }
    if (st->backups.settings != NULL && (!has_deployed_service || st->deploy.is_undoing))
        STORE_EACH (&it, s, OBJECT_SERVICE, struct service, service)
            if (has_settings(service, st))
                return service;
    return NULL;
}

static bool lacks_settings(const struct store *s, const struct stack_service_list *deploy)
{
    for (size_t i = 0; i < deploy->count; i++) {
        const struct stack_service *asked = &deploy->items[i];
        const struct service *live = service_named(s, asked->name);

        if (asked->spec != NULL ? protection_is_of_stack(asked->spec)
                                : live != NULL && protection_is_of_stack(&live->spec))
            return false;
    }
    return deploy->count > 0;
}

void backups_inherit_end(const struct store *s, const struct stack_service_list *deploy,
                         struct stack *st)
{
    if (st->backups.stopped_at == 0 && lacks_settings(s, deploy))
        st->backups.stopped_at = past_backups_ended_at(s, st->name);
}

int stack_backup_warn_of_end(const struct store *s, const char *stack,
                             const struct stack_service_list *deploy, struct str_list *out)
{
    const struct stack *st = stack_named(s, stack);
    const bool has_backups = st != NULL && st->backups.settings != NULL;
    struct errmsg text;

    if (!lacks_settings(s, deploy) || (!has_backups && past_backups_ended_at(s, stack) == 0))
        return 0;
    errmsg_set(&text, 0,
               "this %s the backups of stack %s, because it has no `backup` in `x-shoal` at the "
               "top of its Compose file; the existing backups stay in their repository",
               has_backups ? "ends" : "does not resume", stack);
    return str_list_append(out, text.text);
}

int stack_backup_warn_of_leaving(const struct store *s, const struct service *live,
                                 const struct service_spec *spec, struct str_list *out)
{
    const struct stack *st = stack_named(s, stack_of(&live->spec));
    struct errmsg text;

    if (st == NULL || st->backups.settings == NULL || !has_settings(live, st) ||
        has_settings(&(struct service){ .spec = *spec }, st))
        return 0;
    errmsg_set(&text, 0,
               "service %s is no longer backed up with stack %s; deploy the stack to change that",
               live->spec.name, st->name);
    return str_list_append(out, text.text);
}

static bool is_same_repository(const struct backup_settings *a, const struct backup_settings *b)
{
    return a != NULL && b != NULL && strcmp(a->repository, b->repository) == 0;
}

struct errmsg stack_keys_problem(const struct stack *st)
{
    const struct stack_backups *all = &st->backups;
    char outline[BACKUP_ERROR_MAX + 1];
    struct errmsg text = { "" };

    if (backup_error_outline(all->new_keys.error, outline)[0] == '\0')
        return text;
    if (is_same_repository(all->settings, all->new_keys.settings))
        errmsg_set(&text, 0, "stack %s: " KEYS_FAIL, st->name, outline);
    else
        errmsg_set(
            &text, 0, "stack %s cannot use its backup repository (%.200s)%s", st->name, outline,
            all->settings == NULL ? "" : ", so its backups still go to the previous repository");
    return text;
}

static int replace(struct backup_settings **member, const struct backup_settings *with)
{
    if (*member == NULL && (*member = calloc(1, sizeof(**member))) == NULL)
        return -ENOMEM;
    fields_deinit(&backup_settings_type, *member);
    return fields_copy(&backup_settings_type, with, *member);
}

/* Resets the stack's backup state when its repository changes or its backups are turned off.
 * Cancels any running backup or trial restore. Keeps the counters of backups and trials, and the
 * settings for the next repository (`new_keys`). Also keeps the ID of the backup that has passed a
 * trial, which must not expire if the stack returns to its repository. */
static int forget_repository(struct backup_pass *b)
{
    struct stack_backups *all = &b->st.backups;
    int rc =
        all->saving.phase == SAVING_NONE ? 0 : saving_end(b, NOT_WANTED, "", /*has_gap=*/false);
    const struct stack_backups kept = { .new_keys = all->new_keys,
                                        .number = all->number,
                                        .trial.number = all->trial.number,
                                        .trial.proven = all->trial.proven };

    if (rc == 0 && !str_is_empty(all->trial.stack))
        rc = stack_trial_end(b, NOT_WANTED);
    all->new_keys = (struct stack_keys){ 0 };
    all->trial.proven = NULL;
    fields_deinit(&stack_backups_type, all);
    *all = kept;
    return rc;
}

/* Schedules the stack's first backup. Normally it starts at once.
 *
 * A restored stack waits for its next scheduled time, because the user may have restored an old
 * backup by mistake. An immediate backup would make that old data the newest backup, which the next
 * restore would choose by default. */
static int plan_first_backup(struct backup_pass *b, const struct backup_settings *wanted)
{
    const struct backup_settings *source = b->st.deploy.data.fetch.settings;
    const struct str_list *outdated = &b->st.deploy.data.fetch.outdated;
    int rc = 0;

    b->st.backups.next_at =
        source == NULL ? b->a->wall : backup_next_time(wanted->schedule, b->a->wall);
    str_list_clear(&b->st.backups.outdated);
    if (!is_same_repository(source, wanted))
        return 0;
    b->st.backups.good_at = stack_last(&b->st)->data_at;
    for (size_t i = 0; rc == 0 && i < outdated->count; i++)
        rc = str_list_append(&b->st.backups.outdated, outdated->items[i]);
    return rc;
}

/* Makes `wanted` the stack's settings. `wanted` may point into `new_keys`, which this function
 * frees. */
static int put_in_use(struct backup_pass *b, const struct backup_settings *wanted,
                      uint64_t keys_hash)
{
    struct stack_backups *all = &b->st.backups;
    int rc = 0;

    if (!is_same_repository(all->settings, wanted)) {
        rc = forget_repository(b);
        if (rc == 0)
            rc = plan_first_backup(b, wanted);
    } else if (strcmp(all->settings->schedule, str_or_empty(wanted->schedule)) != 0) {
        all->next_at = backup_next_time(wanted->schedule, b->a->wall);
    }
    if (all->settings != NULL && strcmp(all->settings->trial, str_or_empty(wanted->trial)) != 0)
        all->trial.next_at = 0;
    all->keys_hash = keys_hash;
    if (rc == 0)
        rc = replace(&all->settings, wanted);
    fields_deinit(&stack_keys_type, &all->new_keys);
    return rc;
}

static int follow_labels(struct backup_pass *b, const struct backup_settings *wanted)
{
    const uint64_t hash = backup_keys_hash(b->a->store, wanted);
    struct stack_keys *keys = &b->st.backups.new_keys;

    if (hash == b->st.backups.keys_hash)
        return put_in_use(b, wanted, hash);
    if (hash != keys->hash)
        fields_deinit(&stack_keys_type, keys);
    keys->hash = hash;
    if (id_is_none(&keys->job) &&
        (str_is_empty(keys->error) || backups_are_due(b, keys->failed_at + BACKUP_RETRY_NS)))
        keys->job = admit_fresh_id(b->a);
    return replace(&keys->settings, wanted);
}

/* Whether the labels of a service that the last good deploy may have left out would shorten the life
 * of backups. A pipeline can make them count, by removing the others or by a deploy that fails. */
static bool is_outdated(struct stack *st, const struct service *s,
                        const struct backup_settings *wanted)
{
    const struct backup_settings *set = st->backups.settings;
    struct backup_life was, next;

    if (!is_same_repository(set, wanted) ||
        (!st->deploy.is_undoing && steps_find(&st->deploy.steps, s->spec.name) != NULL))
        return false;
    was = backup_life_of(set);
    next = backup_life_of(wanted);
    return backup_life_ends(&next) &&
           (!backup_life_ends(&was) || strcmp(was.schedule, next.schedule) != 0 ||
            next.keep_last < was.keep_last || next.keep_daily < was.keep_daily ||
            next.keep_weekly < was.keep_weekly || next.keep_monthly < was.keep_monthly);
}

int settings_follow(struct backup_pass *b)
{
    const struct service *service;
    struct backup_settings wanted; /* borrows */
    struct plan p;
    int rc;

    if (stack_is_deploying(&b->st))
        return 0;
    if ((service = settings_find_service(b->a->store, &b->st)) == NULL) {
        const wall_ns stopped_at =
            b->st.backups.settings != NULL ? b->a->wall : b->st.backups.stopped_at;

        fields_deinit(&stack_keys_type, &b->st.backups.new_keys);
        rc = forget_repository(b);
        b->st.backups.stopped_at = stopped_at;
        return rc;
    }
    admit_plan_begin(b->a, &p);
    rc = protection_read_backups(&p, service, &wanted, &(struct errmsg){ "" });
    plan_deinit(&p);
    wanted.hook = NULL;
    /* `shoal doctor` reports invalid labels. */
    return rc < 0 || is_outdated(&b->st, service, &wanted) ? 0 : follow_labels(b, &wanted);
}

int settings_end_test(struct backup_pass *b, const char *error)
{
    struct stack_keys *keys = &b->st.backups.new_keys;

    b->st.deploy.protection_progressed_at = b->a->wall;
    if (error[0] == '\0')
        return put_in_use(b, keys->settings, keys->hash);
    keys->job = (struct id){ "" };
    keys->failed_at = b->a->wall;
    return copy_error_set(&keys->error, error);
}
