/* Admits requests about the backups of a volume. */
#include <string.h>

#include "base/err.h"
#include "node/manager/claims/claim.h"
#include "node/manager/storage/backup/backup_jobs.h"
#include "node/manager/storage/protection/protection.h"
#include "node/manager/storage/requests.h"

static bool has_service_with_backups(const struct store *s, const struct volume *v)
{
    for (size_t i = 0; i < v->services.count; i++) {
        const struct service *user =
            object_service(store_find_name(s, OBJECT_SERVICE, v->services.items[i]));

        if (user != NULL && labels_first_of(&user->spec.labels, LABEL_BACKUP_PREFIX) != NULL)
            return true;
    }
    return false;
}

/* Settings name their secrets; a job has looked them up, and may have other settings. Those from labels
 * end with their service, whose secrets `stack rm` removes in the same moment. */
static bool uses_secret(const struct store *s, const struct volume *v, const struct id *id,
                        const char *name)
{
    const struct volume_backup *b = &v->backup;

    if (v->protection.backups == ORIGIN_LABELS && !volume_is_restored(v) &&
        !(v->protection.keys.wanted != 0 && has_service_with_backups(s, v)))
        return false;
    if (b->settings != NULL &&
        (strcmp(b->settings->password, name) == 0 || strcmp(b->settings->credentials, name) == 0))
        return true;
    return b->job != NULL && (id_equal(&b->job->command.password_id, id) ||
                              id_equal(&b->job->command.credentials_id, id));
}

/* Returns whether the service's stack uses the secret `name` for its backups. This can be true even
 * after a deploy has named another secret. The old secret stays in use until the new one has opened
 * the backup repository. */
static bool stack_keeps_secret(const struct store *s, const struct service_spec *spec,
                               const char *name)
{
    const struct stack *st = protection_is_of_stack(spec)
                                 ? object_stack(store_find_name(s, OBJECT_STACK, stack_of(spec)))
                                 : NULL;
    const struct backup_settings *kept = st == NULL ? NULL : st->backups.settings;

    return kept != NULL &&
           (strcmp(kept->password, name) == 0 || strcmp(kept->credentials, name) == 0);
}

int check_backups_spare(struct admit *a, const struct id *secret, const char *name)
{
    struct store_iter it;

    STORE_EACH (&it, a->store, OBJECT_SERVICE, struct service, s)
        if (protection_uses_secret(a->store, &s->spec, name) ||
            stack_keeps_secret(a->store, &s->spec, name))
            return refuse(a, ERR_INVALID, "secret '%s' is in use by the backups of service %s",
                          name, s->spec.name);
    STORE_EACH (&it, a->store, OBJECT_VOLUME, struct volume, v)
        if (uses_secret(a->store, v, secret, name))
            return refuse(a, ERR_INVALID, "secret '%s' is in use by the backups of volume %s", name,
                          v->name);
    return 0;
}

static bool has_foreign_members(enum backup_step step, const struct backup_request *r)
{
    bool is_of_restore =
        r->replaces || r->expires || r->skips_damaged || !str_is_empty(r->snapshot);

    if (step == BACKUP_COPYING)
        return r->is_off || r->replaces || r->expires;
    if (!str_is_empty(r->as))
        return true;
    if (step == BACKUP_FETCHING)
        return r->is_off;
    if (step == BACKUP_LISTING)
        return is_of_restore || r->is_off;
    return is_of_restore || !str_is_empty(r->node) || (r->is_off && r->settings != NULL);
}

static int ask(struct plan *p, enum backup_step step, const char *name, const struct node *on,
               const struct backup_request *r, struct errmsg *why)
{
    const struct volume *v = volume_named(p, name);

    if (has_foreign_members(step, r))
        return errmsg_set(why, ERR_INVALID,
                          "the request has options that this action does not take");
    if (v == NULL && (step == BACKUP_SAVING || r->settings == NULL))
        return errmsg_set(why, ERR_NOT_FOUND, "it has no claim; %s",
                          step != BACKUP_SAVING ? "give --repository and --password-secret"
                                                : "`shoal volume ls --cluster` lists all volumes");
    if (step == BACKUP_FETCHING)
        return backup_request_restore(p, name, on, r, why);
    if (step == BACKUP_COPYING)
        return backup_request_copy(p, name, on, r, why);
    return step == BACKUP_SAVING ? backup_request_save(p, v, r, why)
                                 : backup_request_list(p, name, on, r, why);
}

int admit_volume_backup(struct admit *a, enum backup_step step, const char *name,
                        const struct backup_request *r, struct id *out_job)
{
    const struct object *stored = store_find_name(a->store, OBJECT_VOLUME, name), *n = NULL;
    int rc = stored != NULL ? 0 : check_name_up_to(a, "volume", name, VOLUME_NAME_LEN_MAX);
    const struct volume *v;
    struct plan p;

    if (rc == 0 && step == BACKUP_COPYING)
        rc = check_name_up_to(a, "volume", str_or_empty(r->as), VOLUME_NAME_LEN_MAX);
    if (rc == 0 && !str_is_empty(r->node))
        rc = admit_resolve(a->store, OBJECT_NODE, r->node, &n, a->err);
    if (rc < 0)
        return rc;
    admit_plan_begin(a, &p);
    if (stored != NULL)
        protection_before_backup(&p, object_volume(stored), step, r);
    rc = ask(&p, step, name, object_node(n), r, a->err);
    v = volume_named(&p, name);
    *out_job = (struct id){ "" };
    if (rc == 0 && v->backup.job != NULL && v->backup.job->step == step)
        *out_job = v->backup.job->id;
    rc = admit_plan_end(a, &p, rc < 0 ? errmsg_prefix(a->err, rc, "volume %.100s", name) : 0);
    /* A transaction has at least one change. */
    return rc == 0 && a->out->changes.count == 0 ? transaction_update(a->out, OBJECT_VOLUME, stored)
                                                 : rc;
}
