/* Reads and checks the labels by which a service asks for backups, standby copies and mirrors.
 * protection.c applies what the labels request, and defines the terms. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/manager/storage/backup/backup_jobs.h"
#include "node/manager/storage/protection/protection.h"
#include "node/manager/storage/volumes/impl.h"
#include "node/shared/object/stack.h"

static char *text_of(const struct service_spec *spec, const char *key)
{
    return unconst(str_or_empty(str_map_get(&spec->labels, key)));
}

bool protection_is_asked(const struct service_spec *spec)
{
    return labels_have_topic(&spec->labels, LABEL_ON_SERVICE, TOPIC_PROTECTION);
}

bool protection_is_of_stack(const struct service_spec *spec)
{
    return str_map_get(&spec->labels, LABEL_BACKUP_STACK) != NULL;
}

bool protection_differs(const struct service_spec *a, const struct service_spec *b)
{
    for (const struct label_def *d = label_defs; d->key != NULL; d++)
        if (label_protects(d) && ((str_map_get(&a->labels, d->key) == NULL) !=
                                      (str_map_get(&b->labels, d->key) == NULL) ||
                                  strcmp(text_of(a, d->key), text_of(b, d->key)) != 0))
            return true;
    return false;
}

/* Returns the name of the secret that the label `key` refers to. `docker stack deploy` prefixes the
 * names of secrets with the stack's name, but does not change labels. So the stack's secret is
 * preferred, and otherwise the label's value counts as the full name. The labels for the backups
 * of a stack always have full names. */
static char *secret_of(const struct store *s, const struct service_spec *spec, const char *key)
{
    char scoped[2 * OBJECT_NAME_LEN_MAX];
    const struct secret *of_stack;

    (void)snprintf(scoped, sizeof(scoped), "%s_%s", text_of(spec, STACK_LABEL), text_of(spec, key));
    of_stack = object_secret(store_find_name(s, OBJECT_SECRET, scoped));
    return of_stack != NULL && !protection_is_of_stack(spec) ? of_stack->spec.name
                                                             : text_of(spec, key);
}

bool protection_uses_secret(const struct store *s, const struct service_spec *spec,
                            const char *name)
{
    for (const struct label_def *d = label_defs; d->key != NULL; d++)
        if (d->names_secret && strcmp(secret_of(s, spec, d->key), name) == 0)
            return true;
    return false;
}

bool protection_may_run(const struct volume *v, const char *key, const char *command,
                        const struct service_spec *spec)
{
    return v->protection.backups != ORIGIN_LABELS || str_is_empty(command) ||
           strcmp(text_of(spec, key), command) == 0;
}

/* Checks the value of each protection label whose key begins with `prefix`. */
static int check_values(const struct store *s, const struct service_spec *spec, const char *prefix,
                        struct errmsg *why)
{
    for (const struct label_def *d = label_defs; d->key != NULL; d++) {
        const char *text = label_protects(d) ? str_map_get(&spec->labels, d->key) : NULL;

        if (text == NULL || strncmp(d->key, prefix, strlen(prefix)) != 0)
            continue;
        if (!label_accepts(d, text))
            return errmsg_set(why, ERR_INVALID, "label %s: must be %s", d->key, d->values);
        if (d->names_secret && text[0] != '\0' &&
            store_find_name(s, OBJECT_SECRET, secret_of(s, spec, d->key)) == NULL)
            return errmsg_set(why, ERR_INVALID, "label %s: secret %.64s not found; create it",
                              d->key, text);
    }
    return 0;
}

int protection_read_backups(struct plan *p, const struct service *s, struct backup_settings *out,
                            struct errmsg *why)
{
    const struct service_spec *spec = &s->spec;

    *out = (struct backup_settings){
        .repository = text_of(spec, LABEL_BACKUP_REPOSITORY),
        .password = secret_of(p->store, spec, LABEL_BACKUP_PASSWORD_SECRET),
        .credentials = secret_of(p->store, spec, LABEL_BACKUP_CREDENTIALS_SECRET),
        .host_key = text_of(spec, LABEL_BACKUP_HOST_KEY),
        .schedule = text_of(spec, LABEL_BACKUP_SCHEDULE),
        .hook = text_of(spec, LABEL_BACKUP_HOOK),
        .keep_last = (uint32_t)label_number(&spec->labels, LABEL_BACKUP_KEEP_LAST),
        .keep_daily = (uint32_t)label_number(&spec->labels, LABEL_BACKUP_KEEP_DAILY),
        .keep_weekly = (uint32_t)label_number(&spec->labels, LABEL_BACKUP_KEEP_WEEKLY),
        .keep_monthly = (uint32_t)label_number(&spec->labels, LABEL_BACKUP_KEEP_MONTHLY),
        .trial = text_of(spec, LABEL_BACKUP_TRIAL_SCHEDULE),
        .trial_cmd = text_of(spec, LABEL_BACKUP_TRIAL_CMD),
    };
    if (str_map_get(&spec->labels, LABEL_BACKUP_TRIAL_TIMEOUT) != NULL)
        out->trial_timeout = label_number(&spec->labels, LABEL_BACKUP_TRIAL_TIMEOUT);
    /* `trial_cmd` is the command that tests the backup of a single volume. A backup of a whole
     * stack is tested by other code, which takes the command directly from the label. */
    if (protection_is_of_stack(spec))
        out->trial_cmd = NULL;
    if (check_values(p->store, spec, LABEL_BACKUP_PREFIX, why) < 0)
        return ERR_INVALID;
    if (str_is_empty(out->repository) || str_is_empty(out->password))
        return errmsg_set(why, ERR_INVALID,
                          "backups need the labels " LABEL_BACKUP_REPOSITORY
                          " and " LABEL_BACKUP_PASSWORD_SECRET);
    if (fields_validate(&backup_settings_type, out, why) < 0 ||
        backup_check_settings(p, out, why) < 0)
        return errmsg_prefix(why, ERR_INVALID, "labels " LABEL_BACKUP_PREFIX "*");
    return 0;
}

/* Fails unless the service has a volume that labels can protect. Only a volume with a claim can be
 * protected, and a name that several replicas use has no claim. Caches and shared read-only volumes
 * are skipped, since the service stores nothing in them that it could lose. */
static int check_volumes(struct plan *p, const struct service *s, struct errmsg *why)
{
    const struct wanted_volumes all = volumes_of_slot(p, s, 1);
    bool has_protectable = false;

    for (size_t i = 0; i < all.count; i++) {
        const struct wanted_volume *w = &all.items[i];

        if (w->is_cache || (w->is_shared && w->is_read_only))
            continue;
        if (w->is_shared)
            return errmsg_set(
                why, ERR_INVALID,
                "labels cannot protect volume %s, because several replicas use that name; "
                "mirror it, so that they share one directory, or put {{.Task.Slot}} into its name",
                w->name);
        has_protectable = has_protectable || volume_may_be_claimed(p, w->name);
    }
    return has_protectable
               ? 0
               : errmsg_set(why, ERR_INVALID,
                            "labels for backups, standby copies and mirrors need a service that is "
                            "not global, with a named volume that is not a cache and has no mount "
                            "options; mount such a volume, or remove the labels");
}

/* Returns whether the spec has labels that make sense only if the service mounts a volume, such as
 * those for mirrors or backups. The labels that back up a whole stack are set on all of its
 * services, with or without volumes, so they do not count. A backup hook always counts. */
static bool needs_volumes(const struct service_spec *spec)
{
    for (const struct label_def *d = label_defs; d->key != NULL; d++)
        if (label_protects(d) && str_map_get(&spec->labels, d->key) != NULL &&
            (strncmp(d->key, LABEL_BACKUP_PREFIX, strlen(LABEL_BACKUP_PREFIX)) != 0 ||
             strcmp(d->key, LABEL_BACKUP_HOOK) == 0))
            return true;
    return !protection_is_of_stack(spec);
}

int protection_check(struct plan *p, const struct service *s, struct errmsg *why)
{
    if (check_values(p->store, &s->spec, LABEL_PREFIX, why) < 0 ||
        (labels_first_of(&s->spec.labels, LABEL_BACKUP_PREFIX) != NULL &&
         protection_read_backups(p, s, &(struct backup_settings){ 0 }, why) < 0))
        return ERR_INVALID;
    return needs_volumes(&s->spec) ? check_volumes(p, s, why) : 0;
}
