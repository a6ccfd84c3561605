/* Corrects the backup labels that a pipeline asks for.
 *
 * Invariants:
 *   - No `keep-` number falls, and backups that are kept for ever get none.
 *   - While backups can expire, their schedule stays, because new ones push old ones out. So does
 *     the schedule of trials once one has passed, because its backup is kept until the next passes.
 *   - A service stays in its stack's backups. They would begin again with an extra backup, and
 *     without a record of their settings. */
#include "node/manager/control/stacks/backups/life.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/manager/control/copies/protection.h"
#include "node/manager/control/stacks/backups/impl.h"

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
    if (has_proven && has_rules(c->labels))
        set(c, LABEL_BACKUP_TRIAL_SCHEDULE, s->trial);
}

static void keep_in_stack(struct correction *c, const struct service_spec *live)
{
    for (const struct label_def *d = label_defs; d->key != NULL; d++)
        if (strncmp(d->key, LABEL_BACKUP_PREFIX, strlen(LABEL_BACKUP_PREFIX)) == 0 &&
            !label_is_backup_command(d->key))
            set(c, d->key, str_map_get(&live->labels, d->key));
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

static int correct(const struct store *s, struct service_spec *spec, struct str_list *warnings)
{
    const struct service *live = service_named(s, str_or_empty(spec->name));
    const struct stack *st = stack_named(s, stack_of(spec));
    const struct backup_settings *of_stack = st == NULL ? NULL : st->backups.settings;
    struct correction c = { .labels = &spec->labels,
                            .may_regain_rules = st != NULL && had_rules(s, st) };
    struct errmsg text;

    if (of_stack != NULL && live != NULL && protection_is_of_stack(&live->spec) &&
        !protection_is_of_stack(spec))
        keep_in_stack(&c, &live->spec);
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

/* A service that earlier deploys have left out may have outdated labels, which would count again. */
static int correct_unchanged(const struct store *s, struct stack_service *asked,
                             struct str_list *warnings)
{
    const struct service *live = service_named(s, asked->name);
    const size_t before = warnings->count;
    int rc;

    if (live == NULL || !protection_is_of_stack(&live->spec))
        return 0;
    if ((asked->spec = calloc(1, sizeof(*asked->spec))) == NULL)
        return -ENOMEM;
    rc = spec_by_names(s, &live->spec, asked->spec);
    if (rc == 0)
        rc = correct(s, asked->spec, warnings);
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
        rc = services->items[i].spec != NULL ? correct(s, services->items[i].spec, warnings)
                                             : correct_unchanged(s, &services->items[i], warnings);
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
        rc = correct(s, &next.spec, warnings);
    if (rc == 0 && next.previous_spec != NULL) /* to which a failed update returns */
        rc = correct(s, next.previous_spec, warnings);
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
