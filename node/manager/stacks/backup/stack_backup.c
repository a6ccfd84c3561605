/* Runs the state machines for a stack's backup settings (settings.c), backups (saving.c) and trial
 * restores (trial.c), and stores their new state. They advance on users' requests, on the results
 * of the leader's jobs, and as time passes. */
#include <string.h>

#include "base/err.h"
#include "node/manager/admission/impl.h"
#include "node/manager/stacks/backup/impl.h"
#include "node/manager/storage/backup/stack_parts.h"
#include "node/manager/storage/volumes/copies.h"

static int pass_begin(struct backup_pass *b, struct admit *a, const struct stack *st)
{
    *b = (struct backup_pass){ .a = a, .due = INT64_MAX };
    return fields_copy(&stack_type, st, &b->st);
}

static int pass_end(struct backup_pass *b, const struct stack *stored, int rc)
{
    if (rc == 0 && !fields_equal(&stack_type, stored, &b->st))
        rc = history_write(b->a, stored, &b->st);
    fields_deinit(&stack_type, &b->st);
    return rc;
}

/* --- Passes */

bool backups_are_due(struct backup_pass *b, wall_ns when)
{
    if (b->a->wall < when)
        b->due = MIN(b->due, when);
    return b->a->wall >= when;
}

bool backups_concern(const struct store *s, const struct stack *st)
{
    return st->backups.settings != NULL || st->backups.new_keys.settings != NULL ||
           stack_is_trial(st) || settings_find_service(s, st) != NULL;
}

int backups_advance(struct admit *a, const struct stack *st, wall_ns *out_due)
{
    struct backup_pass b;
    int rc;

    if (stack_is_trial(st)) {
        *out_due = a->wall + BACKUP_WATCH_NS;
        return stack_trial_clean(a, st);
    }
    rc = pass_begin(&b, a, st);
    if (rc == 0)
        rc = settings_follow(&b);
    if (rc == 0 && b.st.backups.settings != NULL)
        rc = saving_advance(&b);
    if (rc == 0 && b.st.backups.settings != NULL)
        rc = stack_trial_advance(&b);
    *out_due = b.due;
    return pass_end(&b, st, rc);
}

/* --- The leader's jobs */

static const struct stack_revision *last_restore(const struct stack *st)
{
    for (size_t i = st->revisions.count; i-- > 0;)
        if (!str_is_empty(st->revisions.items[i].backup_of))
            return &st->revisions.items[i];
    return NULL;
}

wall_ns stack_restored_at(const struct stack *st)
{
    const struct stack_revision *r = last_restore(st);

    return r == NULL ? 0 : r->made_at;
}

wall_ns stack_restored_from(const struct stack *st)
{
    const struct stack_revision *r = last_restore(st);

    return r == NULL ? 0 : r->data_at;
}

struct catalog_order catalog_order_of(const struct stack *st, enum catalog_work work)
{
    const struct stack_backups *all = &st->backups;

    if (work == CATALOG_TEST_KEYS)
        return (struct catalog_order){ all->new_keys.job, all->new_keys.settings };
    if (work == CATALOG_TRY)
        return (struct catalog_order){ all->trial.job, all->settings };
    return (struct catalog_order){ all->saving.phase == SAVING_RECORDING ? all->saving.id
                                                                         : (struct id){ "" },
                                   all->settings };
}

/* Stores the remark of the first volume that has one, or that of the leader. */
static int take_remark(struct backup_pass *b, const char *of_leader)
{
    const struct saved_volume_list *parts = &b->st.backups.saving.volumes;
    struct errmsg text = { "" };

    for (size_t i = 0; text.text[0] == '\0' && i < parts->count; i++) {
        const struct volume *v = part_record(b->a->store, &parts->items[i]);

        if (v != NULL && !str_is_empty(v->backup.remark))
            errmsg_set(&text, 0, "%.600s (volume %s)", v->backup.remark, parts->items[i].name);
    }
    return copy_error_set(&b->st.backups.remark, str_or(text.text, str_or_empty(of_leader)));
}

static int end_saving(struct backup_pass *b, const struct catalog_result *result)
{
    const bool has_gap = !str_is_empty(result->snapshot) && !str_is_empty(result->gap);
    const char *cause = str_or_empty(b->st.backups.saving.skipped_for);
    struct errmsg text;

    errmsg_set(&text, 0, "it lacks some data, and has saved only the rest: %.500s%s%.400s",
               str_or_empty(result->gap), cause[0] == '\0' ? "" : "; ", cause);
    return saving_end(b, has_gap ? text.text : result->error, result->snapshot, has_gap);
}

int admit_catalog_result(struct admit *a, const struct stack *st,
                         const struct catalog_result *result)
{
    const struct catalog_order order = catalog_order_of(st, result->work);
    struct backup_pass b;
    int rc;

    if (!id_equal(&order.id, &result->id))
        return 0;
    rc = pass_begin(&b, a, st);
    if (rc == 0 && !str_is_empty(result->snapshot)) {
        b.st.backups.rival_at = result->rival_at;
        if (result->is_missing_new)
            b.st.backups.missed_at = a->wall;
        rc = copy_error_set(&b.st.backups.missing, str_or_empty(result->missing));
        if (rc == 0)
            rc = take_remark(&b, result->remark);
    }
    if (rc == 0 && result->work == CATALOG_TEST_KEYS)
        rc = settings_end_test(&b, result->error);
    else if (rc == 0 && result->work == CATALOG_SAVE)
        rc = end_saving(&b, result);
    else if (rc == 0 && result->error[0] != '\0')
        rc = stack_trial_end(&b, result->error);
    if (rc == 0 && !str_is_empty(result->left_out))
        rc = copy_error_set(&b.st.backups.saving.obstacle, result->left_out);
    return pass_end(&b, st, rc);
}

static int take_secret(const struct store *s, const char *name, struct bytes *out,
                       struct errmsg *why)
{
    const struct secret *secret = object_secret(store_find_name(s, OBJECT_SECRET, name));

    return secret == NULL ? errmsg_set(why, ERR_NOT_FOUND, "secret %s not found; create it", name)
                          : bytes_set(out, bytes_slice(&secret->spec.data));
}

int catalog_request_take_keys(const struct store *s, const struct backup_settings *settings,
                              struct catalog_request *r, struct errmsg *why)
{
    int rc = take_secret(s, settings->password, &r->password, why);

    if (rc == 0 && !str_is_empty(settings->credentials))
        rc = take_secret(s, settings->credentials, &r->credentials, why);
    if (rc == 0)
        rc = str_set(&r->host_key, settings->host_key);
    return rc < 0 ? rc : str_set(&r->repository, settings->repository);
}

/* --- Requests */

int catalog_request_complete(const struct store *s, struct catalog_request *r, struct errmsg *why)
{
    const struct stack *st = stack_named(s, r->stack);

    if ((r->keeps_egress || r->keeps_schedules) &&
        (str_is_empty(r->as) || strcmp(r->as, r->stack) == 0))
        return errmsg_set(why, ERR_INVALID,
                          "--egress and --schedules apply only when a stack is restored as a "
                          "copy; give the copy another name with --as");
    if (r->replaces && !str_is_empty(r->as))
        return errmsg_set(why, ERR_INVALID, "--replace cannot be combined with --as");
    if (str_is_empty(r->repository) && r->password.len + r->credentials.len == 0 &&
        str_is_empty(r->host_key) && st != NULL && st->backups.settings != NULL)
        return catalog_request_take_keys(s, st->backups.settings, r, why);
    if (str_is_empty(r->repository) || r->password.len == 0)
        return errmsg_set(
            why, ERR_INVALID,
            "the backup repository or its password was not specified; give --repository and "
            "--password-file, or name a stack that this cluster backs up");
    return catalog_request_check(r, why);
}

static int refuse_without_backups(struct admit *a, const char *name, const struct stack *st)
{
    if (st == NULL && !stack_has_services(a->store, name))
        return refuse(a, ERR_NOT_FOUND, "stack %.64s not found; `shoal stack ls` lists the stacks",
                      name);
    if (st != NULL && st->backups.new_keys.settings != NULL)
        return refuse(a, ERR_CONFLICT, "%s",
                      str_or(stack_keys_problem(st).text,
                             "Shoal is still testing its access to the backup repository; "
                             "try again in a moment"));
    return refuse(a, ERR_CONFLICT,
                  "stack %.64s has no backups; add `backup` to `x-shoal` at the top of "
                  "its Compose file, and deploy it",
                  name);
}

int admit_stack_work(struct admit *a, const char *stack, enum stack_work work, uint64_t *out_number)
{
    const struct stack *st = stack_named(a->store, stack);
    struct stack next; /* borrows */

    if (st == NULL || st->backups.settings == NULL)
        return refuse_without_backups(a, stack, st);
    if (work == STACK_WORK_TRIAL && str_is_empty(st->backups.snapshot) &&
        st->backups.saving.phase == SAVING_NONE)
        return refuse(
            a, ERR_CONFLICT,
            "this cluster has made no backup of stack %s yet; `shoal stack backup %s` makes one",
            stack, stack);
    next = *st;
    *(work == STACK_WORK_TRIAL ? &next.backups.trial.is_asked : &next.backups.is_asked) = true;
    *out_number = (work == STACK_WORK_TRIAL ? st->backups.trial.number : st->backups.number) + 1;
    return history_write(a, st, &next);
}

int admit_stack_work_cancel(struct admit *a, const char *stack, enum stack_work work,
                            uint64_t number)
{
    const struct stack *st = stack_named(a->store, stack);
    const bool is_trial = work == STACK_WORK_TRIAL;
    struct backup_pass b;
    int rc;

    if (st == NULL ||
        (is_trial ? str_is_empty(st->backups.trial.stack)
                  : st->backups.saving.phase == SAVING_NONE) ||
        (number != 0 && number != (is_trial ? st->backups.trial.number : st->backups.number)))
        return refuse(a, ERR_CONFLICT,
                      "the specified %s of stack %.64s is not running; see `shoal operation ls`",
                      is_trial ? "trial" : "backup", stack);
    rc = pass_begin(&b, a, st);
    if (rc == 0)
        rc = is_trial ? stack_trial_end(&b, WAS_CANCELLED)
                      : saving_end(&b, WAS_CANCELLED, "", /*has_gap=*/false);
    return pass_end(&b, st, rc);
}
