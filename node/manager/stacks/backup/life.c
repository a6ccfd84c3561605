/* Corrects the backup labels that a pipeline asks for.
 *
 * Invariants:
 *   - No `keep-` number falls, and backups that are kept for ever get none.
 *   - While backups can expire, their schedule stays, because new ones push old ones out. 
 *   - Once a trial has passed, the schedule and the commands of trials stay, because its backup is
 *     kept only until the next passes.
 *   - A deploy has a service with the stack's backup labels, or it would turn the backups off.
 *   - A service stays in its stack's backups. They would begin again with an extra backup, and
 *     without a record of their settings. */
#include "node/manager/stacks/backup/life.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/manager/stacks/backup/impl.h"
#include "node/manager/storage/protection/protection.h"

static const char *const keep_keys[] = { LABEL_BACKUP_KEEP_LAST, LABEL_BACKUP_KEEP_DAILY,
                                         LABEL_BACKUP_KEEP_WEEKLY, LABEL_BACKUP_KEEP_MONTHLY };

struct correction {
    struct str_map *labels;
    bool may_regain_rules; /* if a deploy fails */
    const char *schedule;  /* that some backups need; NULL: any */
    bool is_changed;
    int err;
};

/* An empty value removes the label. */
static void set(struct correction *c, const char *key, const char *value)
{
    if (strcmp(str_or_empty(str_map_get(c->labels, key)), str_or_empty(value)) == 0)
        return;
    c->is_changed = true;
    if (str_is_empty(value))
        str_map_remove(c->labels, key);
    else if (str_map_set(c->labels, key, value) < 0)
        c->err = -ENOMEM;
}

static bool has_rules(const struct str_map *labels)
{
    for (size_t i = 0; i < ARRAY_LEN(keep_keys); i++)
        if (label_number(labels, keep_keys[i]) != 0)
            return true;
    return false;
}

static bool had_rules(const struct store *s, const struct stack *st)
{
    const struct stack_service_list *good = &stack_content_of(s, st, st->good)->services;

    for (size_t i = 0; i < good->count; i++)
        if (good->items[i].spec != NULL && has_rules(&good->items[i].spec->labels))
            return true;
    return false;
}

/* If volumes of one service need different schedules, only keeping all backups is safe for each. */
static void keep_life(struct correction *c, struct backup_life life)
{
    const uint32_t least[] = { life.keep_last, life.keep_daily, life.keep_weekly,
                               life.keep_monthly };
    const char *schedule = str_or_empty(life.schedule);
    const bool keeps_all = !backup_life_ends(&life) ||
                           strcmp(c->schedule != NULL ? c->schedule : schedule, schedule) != 0;

    for (size_t i = 0; i < ARRAY_LEN(keep_keys) && has_rules(c->labels); i++) {
        char text[16];

        (void)snprintf(text, sizeof(text), "%" PRIu32, least[i]);
        if (keeps_all || label_number(c->labels, keep_keys[i]) < least[i])
            set(c, keep_keys[i], keeps_all ? NULL : text);
    }
    if (!keeps_all) {
        c->schedule = schedule;
        set(c, LABEL_BACKUP_SCHEDULE, schedule);
    }
}

static void keep_settings(struct correction *c, const struct backup_settings *s, bool has_proven)
{
    keep_life(c, backup_life_of(s));
    if (c->schedule == NULL && c->may_regain_rules)
        set(c, LABEL_BACKUP_SCHEDULE, s->schedule);
    if (has_proven)
        set(c, LABEL_BACKUP_TRIAL_SCHEDULE, s->trial);
    if (has_proven && str_map_get(c->labels, LABEL_BACKUP_STACK) == NULL)
        set(c, LABEL_BACKUP_TRIAL_CMD, s->trial_cmd);
}

static bool share_a_mount(const struct task_container *a, const struct task_container *b)
{
    for (size_t i = 0; a != NULL && b != NULL && i < a->mounts.count; i++)
        for (size_t k = 0; k < b->mounts.count; k++) {
            const struct mount *m = &a->mounts.items[i], *n = &b->mounts.items[k];

            if (m->type == MOUNT_VOLUME && !str_is_empty(m->source) &&
                strcmp(m->source, str_or_empty(n->source)) == 0 &&
                strcmp(m->target, str_or_empty(n->target)) == 0)
                return true;
        }
    return false;
}

static bool is_wanted(const struct store *s, const struct stack_service_list *deploy,
                      const char *name)
{
    for (size_t i = 0; deploy != NULL && i < deploy->count; i++)
        if (strcmp(str_or_empty(deploy->items[i].name), name) == 0)
            return true;
    return deploy == NULL && service_named(s, name) != NULL;
}

/* Returns the command with which the stack's trials test the service, or NULL. A new service has
 * that of the service whose name or volume it takes over. */
static const char *trial_command_of(const struct store *s, const struct stack *st,
                                    const struct stack_service_list *deploy,
                                    const struct service_spec *spec)
{
    const struct stack_service_list *good = &stack_content_of(s, st, st->good)->services;
    const struct service *live = service_named(s, str_or_empty(spec->name));
    const char *command = NULL;

    if (live != NULL)
        return str_map_get(&live->spec.labels, LABEL_BACKUP_TRIAL_CMD);
    for (size_t i = 0; command == NULL && i < good->count; i++) {
        const struct stack_service *former = &good->items[i];

        if (former->spec != NULL &&
            (strcmp(former->name, str_or_empty(spec->name)) == 0 ||
             (!is_wanted(s, deploy, former->name) &&
              share_a_mount(former->spec->task.container, spec->task.container))))
            command = str_map_get(&former->spec->labels, LABEL_BACKUP_TRIAL_CMD);
    }
    return command;
}

static void keep_in_stack(struct correction *c, const struct service_spec *live)
{
    for (const struct label_def *d = label_defs; d->key != NULL; d++)
        if (strncmp(d->key, LABEL_BACKUP_PREFIX, strlen(LABEL_BACKUP_PREFIX)) == 0 &&
            !label_is_backup_command(d->key))
            set(c, d->key, str_map_get(&live->labels, d->key));
}

static bool drops_settings(const struct store *s, const struct stack_service_list *deploy)
{
    for (size_t i = 0; deploy != NULL && i < deploy->count; i++) {
        const struct stack_service *asked = &deploy->items[i];
        const struct service *live = service_named(s, str_or_empty(asked->name));

        if ((asked->spec != NULL && protection_is_of_stack(asked->spec)) ||
            (live != NULL && protection_is_of_stack(&live->spec)))
            return false;
    }
    return deploy != NULL;
}

/* The keys are those in use, because the labels of `model` may name keys that have failed. */
static void join_stack(struct correction *c, const struct service *model,
                       const struct backup_settings *s)
{
    if (model == NULL)
        return;
    keep_in_stack(c, &model->spec);
    set(c, LABEL_BACKUP_REPOSITORY, s->repository);
    set(c, LABEL_BACKUP_PASSWORD_SECRET, s->password);
    set(c, LABEL_BACKUP_CREDENTIALS_SECRET, s->credentials);
    set(c, LABEL_BACKUP_HOST_KEY, s->host_key);
}

/* A service of a deploy joins the stack's backups, or a new name would take its volumes out of them.
 * It may have backups of its own, as long as another service carries the stack's settings. */
static bool must_join(const struct store *s, const struct stack_service_list *deploy,
                      const struct service_spec *spec)
{
    const bool is_new = service_named(s, str_or_empty(spec->name)) == NULL;

    return deploy != NULL && !protection_is_of_stack(spec) &&
           ((is_new && str_is_empty(str_map_get(&spec->labels, LABEL_BACKUP_REPOSITORY))) ||
            drops_settings(s, deploy));
}

/* Backups that the volume does not know of need no care here: earlier_backups.c finds them, and
 * suspends the schedule until an admin acts. */
static bool may_have_backups(const struct volume *v)
{
    return v->backup.good_at != 0 || v->backup.restored_from != 0 ||
           v->backup.snapshots.count > 0 || !str_is_empty(v->protection.own_repository) ||
           (v->backup.job != NULL && v->backup.job->step == BACKUP_SAVING);
}

static void keep_for_volumes(struct correction *c, const struct store *s,
                             const struct service *live, const struct service_spec *spec)
{
    const bool has_same_labels = live != NULL && !protection_differs(&live->spec, spec);
    struct store_iter it;
    struct plan p;

    plan_init(&p, s, (struct control_time){ 0 }, NULL);
    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v) {
        const struct service asked = { .id = live == NULL ? (struct id){ "" } : live->id,
                                       .spec = *spec }; /* borrows */

        if (!may_have_backups(v) || !protection_may_reach(&p, &asked, v) ||
            (has_same_labels && protection_has_data_in(&p, live, v)))
            continue;
        if (v->backup.settings != NULL && !v->protection.is_saved_with_stack)
            keep_settings(c, v->backup.settings, v->backup.trial.proven != 0);
        else
            keep_life(c, v->protection.former_life);
    }
    c->err = MIN(c->err, p.err);
    plan_deinit(&p);
}

/* `deploy` is NULL if the spec is not part of one. */
static int correct(const struct store *s, const struct stack_service_list *deploy,
                   struct service_spec *spec, struct str_list *warnings)
{
    const struct service *live = service_named(s, str_or_empty(spec->name));
    const struct stack *st = stack_named(s, stack_of(spec));
    const struct backup_settings *of_stack = st == NULL ? NULL : st->backups.settings;
    struct correction c = { .labels = &spec->labels,
                            .may_regain_rules = st != NULL && had_rules(s, st) };
    const char *command = of_stack == NULL || str_is_empty(st->backups.trial.proven)
                              ? NULL
                              : trial_command_of(s, st, deploy, spec);
    struct errmsg text;

    if (of_stack != NULL && live != NULL && protection_is_of_stack(&live->spec) &&
        !protection_is_of_stack(spec))
        keep_in_stack(&c, &live->spec);
    else if (of_stack != NULL && must_join(s, deploy, spec))
        join_stack(&c, settings_find_service(s, st), of_stack);
    if (!str_is_empty(command) && protection_is_of_stack(spec))
        set(&c, LABEL_BACKUP_TRIAL_CMD, command);
    if (of_stack != NULL && protection_is_of_stack(spec))
        keep_settings(&c, of_stack, !str_is_empty(st->backups.trial.proven));
    else if (!str_is_empty(str_map_get(&spec->labels, LABEL_BACKUP_REPOSITORY)))
        keep_for_volumes(&c, s, live, spec);
    if (c.err < 0 || !c.is_changed)
        return c.err;
    errmsg_set(&text, 0,
               "service %s keeps some of its backup settings, because the change could shorten the "
               "life of existing backups; ask an admin to deploy it",
               str_or_empty(spec->name));
    return str_list_append(warnings, text.text);
}

static bool would_end_backups(const struct store *s, const struct stack_service_list *deploy,
                              const struct service *live)
{
    const struct stack *st = stack_named(s, stack_of(&live->spec));

    return st != NULL && st->backups.settings != NULL && drops_settings(s, deploy);
}

/* A service that earlier deploys have left out may have outdated labels, which would count again. */
static int correct_unchanged(const struct store *s, const struct stack_service_list *deploy,
                             struct stack_service *asked, struct str_list *warnings)
{
    const struct service *live = service_named(s, asked->name);
    const size_t before = warnings->count;
    int rc;

    if (live == NULL ||
        !(protection_is_of_stack(&live->spec) || would_end_backups(s, deploy, live)))
        return 0;
    if ((asked->spec = calloc(1, sizeof(*asked->spec))) == NULL)
        return -ENOMEM;
    rc = spec_by_names(s, &live->spec, asked->spec);
    if (rc == 0)
        rc = correct(s, deploy, asked->spec, warnings);
    if (warnings->count == before) {
        fields_deinit(&service_spec_type, asked->spec);
        free(asked->spec);
        asked->spec = NULL;
    }
    return rc;
}

int backup_life_keep(const struct store *s, struct stack_service_list *services,
                     struct str_list *warnings)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < services->count; i++)
        rc = services->items[i].spec != NULL
                 ? correct(s, services, services->items[i].spec, warnings)
                 : correct_unchanged(s, services, &services->items[i], warnings);
    return rc;
}

static int keep_in_change(const struct store *s, struct change *c, struct str_list *warnings)
{
    const size_t before = warnings->count;
    struct service next = { 0 };
    struct buf bytes;
    int rc = fields_decode(&service_type, bytes_slice(&c->object), &next, NULL);

    buf_init(&bytes, c->object.len + MIB);
    if (rc == 0)
        rc = correct(s, NULL, &next.spec, warnings);
    if (rc == 0 && next.previous_spec != NULL) /* to which a failed update returns */
        rc = correct(s, NULL, next.previous_spec, warnings);
    if (rc == 0 && warnings->count > before &&
        (rc = fields_encode(&service_type, &next, &bytes, NULL)) == 0)
        rc = bytes_set(&c->object, buf_slice(&bytes));
    buf_wipe(&bytes);
    fields_deinit(&service_type, &next);
    return rc;
}

int backup_life_keep_in(const struct store *s, struct transaction *t, struct str_list *warnings)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < t->changes.count; i++)
        if (t->changes.items[i].kind == OBJECT_SERVICE && t->changes.items[i].op != CHANGE_REMOVE)
            rc = keep_in_change(s, &t->changes.items[i], warnings);
    return rc;
}
