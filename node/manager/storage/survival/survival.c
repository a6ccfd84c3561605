/* Judges whether each stack would survive the loss of a node. This file lists the stacks, notes the
 * problems that exist even before a node is lost, and computes the final verdicts. */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/unconst.h"
#include "base/utf8.h"
#include "node/manager/claims/claim.h"
#include "node/manager/claims/mirror_size.h"
#include "node/manager/orchestrator/periodic.h"
#include "node/manager/orchestrator/service.h"
#include "node/manager/stacks/backup/stack_backup.h"
#include "node/manager/stacks/stacks.h"
#include "node/manager/storage/survival/exposure.h"
#include "node/manager/storage/survival/survival_impl.h"
#include "node/shared/https/proxy.h"
#include "node/shared/object/stack.h"
#include "node/shared/object/volume_mirror.h"

FIELDS_ENUM_DEFINE(loss_cost, LOSS_COST_LIST);
FIELDS_ENUM_DEFINE(survival_verdict, SURVIVAL_VERDICT_LIST);
FIELDS_DEFINE(stack_loss, STACK_LOSS_FIELDS);
FIELDS_DEFINE(stack_backup, STACK_BACKUP_FIELDS);
FIELDS_DEFINE(stack_entrance, STACK_ENTRANCE_FIELDS);
FIELDS_DEFINE(total_loss, TOTAL_LOSS_FIELDS);
FIELDS_DEFINE(stack_survival, STACK_SURVIVAL_FIELDS);
FIELDS_DEFINE(survival, SURVIVAL_FIELDS);

/* If a service has a failed task, its other tasks count as working only after running this long.
 * The service may be in a crash loop, in which each task runs briefly. */
#define STEADY_AFTER (5 * (wall_ns)NS_PER_S)
/* A volume counts as full when its usage reaches this percentage. The threshold is below 100
 * because the recorded usage may be a few percent behind the real usage. */
#define FULL_PERCENT 95
#define UNKNOWN_MAX  32 /* the most entries in one stack's `unknown` list */

/* --- Sentences */

static PRINTF_LIKE(1, 0) struct errmsg sentence(const char *format, va_list args)
{
    struct errmsg text;

    (void)vsnprintf(text.text, sizeof(text.text), format, args);
    /* Truncation may have split a multi-byte character. */
    utf8_repair(text.text);
    return text;
}

struct verdict verdict_costing(enum loss_cost cost, const char *remedy, const char *format, ...)
{
    struct verdict v = { .cost = cost };
    va_list args;

    va_start(args, format);
    v.reason = sentence(format, args);
    va_end(args);
    errmsg_set(&v.remedy, 0, "%s", remedy);
    return v;
}

struct verdict verdict_not_known(const char *format, ...)
{
    struct verdict v = { .cost = COST_SECONDS, .is_uncertain = true };
    va_list args;

    va_start(args, format);
    v.reason = sentence(format, args);
    va_end(args);
    return v;
}

void survival_note_unknown(struct plan *p, struct stack_survival *stack, const char *format, ...)
{
    struct errmsg text;
    va_list args;

    va_start(args, format);
    text = sentence(format, args);
    va_end(args);
    for (size_t i = 0; i < stack->unknown.count; i++)
        if (strcmp(stack->unknown.items[i], text.text) == 0)
            return;
    if (stack->unknown.count < UNKNOWN_MAX && str_list_append(&stack->unknown, text.text) < 0)
        p->err = -ENOMEM;
}

/* --- The stacks */

static struct stack_survival key_of(const struct service *s)
{
    const char *stack = stack_of(&s->spec);

    return (struct stack_survival){ .name = unconst(str_or(stack, s->spec.name)), /* borrows */
                                    .is_service = str_is_empty(stack) };
}

static int compare_stacks(const void *a, const void *b)
{
    const struct stack_survival *x = a, *y = b;

    return x->is_service != y->is_service ? x->is_service - y->is_service
                                          : strcmp(x->name, y->name);
}

/* The proxy runs on every node, and the other services that are left out serve nobody. */
static bool is_application(const struct service *s)
{
    return s != NULL && !s->pending_delete && id_is_none(&s->checks) && !https_is_proxy(&s->spec);
}

struct stack_survival *survival_row_of(const struct survival *all, const struct service *s)
{
    struct stack_survival key;

    if (!is_application(s) || all->stacks.count == 0)
        return NULL;
    key = key_of(s);
    return bsearch(&key, all->stacks.items, all->stacks.count, sizeof(key), compare_stacks);
}

static int list_stacks(const struct store *store, enum survival_scope scope, struct survival *out)
{
    struct stack_survival *keys = calloc(store_count(store, OBJECT_SERVICE) + 1, sizeof(*keys));
    struct store_iter it;
    bool is_any_asked = false;
    size_t count = 0;
    int rc = 0;

    if (keys == NULL)
        return -ENOMEM;
    STORE_EACH (&it, store, OBJECT_SERVICE, struct service, s)
        is_any_asked = is_any_asked || service_is_to_survive(&s->spec);
    STORE_EACH (&it, store, OBJECT_SERVICE, struct service, s)
        if (is_application(s) && !stack_is_trial(stack_named(store, stack_of(&s->spec))) &&
            (scope != SURVIVAL_OF_ASKED || service_is_to_survive(&s->spec) ||
             (is_any_asked && proxy_is_one(s))))
            keys[count++] = key_of(s);
    qsort(keys, count, sizeof(*keys), compare_stacks);
    for (size_t i = 0; i < count && rc == 0; i++) {
        struct stack_survival *row;

        if (i > 0 && compare_stacks(&keys[i - 1], &keys[i]) == 0)
            continue;
        row = LIST_ADD(&out->stacks);
        rc = row == NULL ? -ENOMEM : str_set(&row->name, keys[i].name);
        if (rc == 0)
            row->is_service = keys[i].is_service;
    }
    free(keys);
    return rc;
}

const struct service *survival_user_of(struct plan *p, const struct volume *v, size_t index)
{
    const struct service *s =
        object_service(store_find_name(p->store, OBJECT_SERVICE, v->services.items[index]));
    const struct wanted_volume *w;
    struct wanted_volumes first;
    struct store_iter it;

    if (s == NULL)
        return NULL;
    first = volumes_of_slot(p, s, 1);
    if ((w = wanted_find(&first, v->name)) != NULL)
        return w->is_cache && !volume_is_mirrored(v) ? NULL : s;
    STORE_EACH_OF_SERVICE (&it, p->store, &s->id, t) {
        const struct task_volume *used = task_volume_find(&t->volumes, v->name);

        if (used != NULL && task_is_live(t))
            return used->is_cache ? NULL : s;
    }
    return NULL;
}

/* Whether the backup of the stack's last trial had the volume. If the trial's list does not say, only the
 * volume's age can. */
static bool was_tried(const struct stack_trial *t, const struct volume *v)
{
    if (volume_is_of_slot(v))
        return v->created_at < (t->taken_at != 0 ? t->taken_at : t->ended_at) ||
               str_list_has(&t->volumes, v->name);
    if (t->volumes.count == 0)
        return v->created_at < t->ended_at && v->backup.good_at != 0;
    return str_list_has(&(struct str_list){ t->volumes.items + 1, t->volumes.count - 1 }, v->name);
}

static void note_unproved(struct plan *p, struct stack_survival *stack, const struct volume *v)
{
    struct total_loss *total = &stack->total_loss;

    if (total->tried_at != 0 && (v->protection.is_saved_with_stack || volume_is_of_slot(v)) &&
        !was_tried(&stack_named(p->store, stack->name)->backups.trial, v) &&
        !str_list_has(&total->unproved, v->name) && str_list_append(&total->unproved, v->name) < 0)
        p->err = -ENOMEM;
}

static void add_backup(struct plan *p, struct stack_survival *stack, const struct volume *v)
{
    const size_t count = stack->backups.count;
    struct stack_backup *b;

    if (count > 0 && strcmp(stack->backups.items[count - 1].volume, v->name) == 0)
        return; /* another service of the stack mounts it too */
    if ((b = LIST_ADD(&stack->backups)) == NULL || str_set(&b->volume, v->name) < 0) {
        p->err = -ENOMEM;
        return;
    }
    b->backed_up_at = v->backup.good_at;
    b->tried_at = v->backup.trial.ended_at;
    b->has_trial_failed = !str_is_empty(v->backup.trial.error);
    if (v->protection.is_saved_with_stack) {
        /* The volume may have a later part, of a backup that has failed. */
        if (stack->total_loss.has_repository)
            b->backed_up_at = MIN(b->backed_up_at, stack->total_loss.backed_up_at);
        b->tried_at =
            str_list_has(&stack->total_loss.unproved, v->name) ? 0 : stack->total_loss.tried_at;
        b->has_trial_failed = b->tried_at != 0 && stack->total_loss.has_trial_failed;
    }
    if (volume_is_mirrored(v) && points_are_kept(&v->mirror->points)) {
        b->oldest_point = v->mirror->points.oldest;
        b->reach = v->mirror->points.reach;
    }
}

static int compare_backups(const void *a, const void *b)
{
    return strcmp(((const struct stack_backup *)a)->volume,
                  ((const struct stack_backup *)b)->volume);
}

/* --- Stacks that do not work now */

/* Whether the service should run but has no working task. A simulated node failure cannot make such
 * a service worse, so the simulation alone would report that it survives. */
static bool is_idle(const struct plan *p, const struct service *s)
{
    const struct task *newest = NULL;
    bool has_failed = false, has_ready = false, has_steady = false;
    struct store_iter it;

    if (service_is_job(&s->spec) ||
        (!service_is_global(&s->spec) && service_replicas(&s->spec) == 0))
        return false;
    STORE_EACH_OF_SERVICE (&it, p->store, &s->id, t) {
        const struct node *n = store_node(p->store, &t->node_id);
        const bool is_ready = task_is_live(t) && task_is_ready(t) && n != NULL && !node_is_down(n);

        has_failed = has_failed || t->status.state == TASK_FAILED;
        has_ready = has_ready || is_ready;
        has_steady =
            has_steady ||
            (is_ready && p->now.wall - MIN(t->running_since, t->updated_at) >= STEADY_AFTER);
        if (newest == NULL || t->created_at > newest->created_at)
            newest = t;
    }
    if (newest != NULL && newest->status.state == TASK_COMPLETE && !exposure_is_public(&s->spec))
        return false; /* the service has finished its work, and needs no restart */
    return !(has_failed ? has_steady : has_ready);
}

/* Whether all ready tasks of the service still run an older spec, as in a paused update. After a
 * node failure, replacement tasks would get the new spec, which might not work. */
static bool is_untried(const struct plan *p, const struct service *s)
{
    bool has_outdated = false;
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, p->store, &s->id, t) {
        if (!task_is_live(t) || !task_is_ready(t))
            continue;
        if (!update_is_dirty(s, t, store_node(p->store, &t->node_id)))
            return false;
        has_outdated = true;
    }
    return has_outdated && !service_is_job(&s->spec);
}

static void check_service(struct plan *p, const struct service *s, struct stack_survival *stack)
{
    if (is_idle(p, s))
        survival_note_unknown(
            p, stack, "service %s is not running; run `shoal service why %s` to see the cause",
            s->spec.name, s->spec.name);
    else if (s->schedule != NULL && periodic_summarize(s->schedule).has_failed)
        survival_note_unknown(
            p, stack,
            "the last run of scheduled job %s failed; run `shoal service why %s` to see the cause",
            s->spec.name, s->spec.name);
    else if (is_untried(p, s))
        survival_note_unknown(p, stack,
                              "the newest version of service %s is not running; run `shoal service "
                              "why %s` to see the cause",
                              s->spec.name, s->spec.name);
}

/* Adds a warning to the stack's report if a mirrored volume is full or cannot grow. Both copies
 * have the same size, so a failover would not provide more space. */
static void check_room(struct plan *p, const struct service *s, const struct volume *v,
                       struct stack_survival *stack)
{
    const struct wanted_volumes all = volumes_of_slot(p, s, 1);
    const bool grows =
        service_is_to_survive(&s->spec) &&
        (wanted_find(&all, v->name) == NULL || wanted_find(&all, v->name)->is_sized_by_shoal);
    const struct node *cramped;

    if (!volume_is_mirrored(v))
        return;
    cramped = grows ? mirror_size_blocker(p, v) : NULL;
    if (cramped != NULL)
        survival_note_unknown(p, stack,
                              "volume %s is %u %% full and cannot grow, because node %s has too "
                              "little free disk space; make room on that disk, or drain the node",
                              v->name, v->mirror->used_percent, node_name(cramped));
    else if (v->mirror->used_percent >= FULL_PERCENT)
        survival_note_unknown(p, stack,
                              "volume %s is full; `shoal volume status %s` has the details",
                              v->name, v->name);
}

static void check_writes(struct plan *p, const struct volume *v, struct stack_survival *stack)
{
    if (volume_is_mirrored(v) && v->mirror->set.needs_both && !v->mirror->set.is_in_sync)
        survival_note_unknown(p, stack,
                              "writes to volume %s are blocked until the volume has a mirror that "
                              "is in sync; `shoal volume status %s` has the details",
                              v->name, v->name);
}

/* --- The answer */

static void describe_total_loss(struct plan *p, const struct service *s, struct total_loss *out)
{
    const struct stack *st = stack_named(p->store, stack_of(&s->spec));

    if (st == NULL || st->backups.settings == NULL)
        return;
    out->has_repository = true;
    out->backed_up_at = st->backups.good_at;
    out->has_backup_failed = !str_is_empty(st->backups.error);
    out->tried_at = st->backups.trial.ended_at;
    out->has_trial_failed = !str_is_empty(st->backups.trial.error);
    if (stack_backup_omissions(p->store, &s->spec, &out->omissions) < 0)
        p->err = -ENOMEM;
}

/* Fills in the parts of each stack's report that do not depend on which node is lost. */
static void describe_stacks(struct plan *p, struct survival *all)
{
    struct stack_survival *stack;
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_SERVICE, struct service, s) {
        if ((stack = survival_row_of(all, s)) == NULL)
            continue;
        stack->is_asked = stack->is_asked || service_is_to_survive(&s->spec);
        check_service(p, s, stack);
        way_in_describe(p, s, stack);
        describe_total_loss(p, s, &stack->total_loss);
    }
    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, v)
        for (size_t i = 0; i < v->services.count && p->err == 0; i++) {
            const struct service *s = survival_user_of(p, v, i);

            if ((stack = survival_row_of(all, s)) == NULL)
                continue;
            note_unproved(p, stack, v);
            if (volume_is_of_slot(v))
                continue;
            add_backup(p, stack, v);
            check_room(p, s, v, stack);
            check_writes(p, v, stack);
        }
    for (size_t i = 0; i < all->stacks.count && p->err == 0; i++)
        if (all->stacks.items[i].backups.count > 1)
            qsort(all->stacks.items[i].backups.items, all->stacks.items[i].backups.count,
                  sizeof(struct stack_backup), compare_backups);
}

static void draw_verdict(struct plan *p, struct stack_survival *stack)
{
    bool depends = false;

    for (size_t i = 0; i < stack->losses.count; i++) {
        const struct stack_loss *loss = &stack->losses.items[i];

        depends = depends || loss->cost >= COST_OUTAGE;
        if (loss->is_uncertain)
            survival_note_unknown(p, stack, "%s", loss->reason);
    }
    stack->verdict = depends                    ? VERDICT_DEPENDS
                     : stack->unknown.count > 0 ? VERDICT_NOT_KNOWN
                                                : VERDICT_SURVIVES;
    /* `shoal doctor` shows `caveat`, so it gets the first message of the `unknown` list. */
    if (stack->verdict == VERDICT_NOT_KNOWN && str_is_empty(stack->caveat) &&
        str_set(&stack->caveat, stack->unknown.items[0]) < 0)
        p->err = -ENOMEM;
}

static int compare_nodes(const void *a, const void *b)
{
    return strcmp(node_name(object_node(*(const struct object *const *)a)),
                  node_name(object_node(*(const struct object *const *)b)));
}

int survival_rehearse(const struct store *s, wall_ns now, enum survival_scope scope,
                      struct survival *out)
{
    struct survival all = { 0 };
    struct objects_view nodes = { 0 };
    struct plan p;
    int rc = list_stacks(s, scope, &all);

    plan_init(&p, s, (struct control_time){ .wall = now }, NULL);
    if (rc == 0 && (scope == SURVIVAL_OF_ALL || all.stacks.count > 0)) {
        describe_stacks(&p, &all);
        if (scope != SURVIVAL_WITHOUT_LOSSES)
            nodes = plan_all(&p, OBJECT_NODE);
        rc = p.err;
    }
    if (nodes.count > 1)
        qsort(nodes.items, nodes.count, sizeof(const struct object *), compare_nodes);
    for (size_t i = 0; i < nodes.count && rc == 0; i++) {
        rc = str_list_append(&all.nodes, node_name(object_node(nodes.items[i])));
        if (rc == 0)
            rc = survival_lose(s, now, object_node(nodes.items[i]), &all);
    }
    if (rc == 0 && nodes.count > 0)
        proxies_follow(&p, &all);
    for (size_t i = 0; i < all.stacks.count && nodes.count > 0; i++)
        draw_verdict(&p, &all.stacks.items[i]);
    rc = rc < 0 ? rc : p.err;
    plan_deinit(&p);
    if (rc < 0)
        fields_deinit(&survival_type, &all);
    else
        *out = all;
    return rc;
}
