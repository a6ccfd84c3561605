/* Rehearses the loss of each node, and collects what it would cost each stack.
 *
 * Terms:
 *   - The lost node is the node whose loss is being rehearsed.
 *   - A service is covered if it has a ready task on another node that is up. Its other tasks then serve, so
 *     a replacement would change nothing for its clients.
 *
 * A rehearsal follows the order of a real loss: the quorum, the volumes, the addresses, and then the tasks.
 * Without a quorum the managers change nothing, so only what runs elsewhere continues. */
#include "node/manager/control/explain/survival.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/unconst.h"
#include "base/utf8.h"
#include "node/manager/control/copies/copies.h"
#include "node/manager/control/explain/exposure.h"
#include "node/manager/control/explain/findings.h"
#include "node/manager/control/policy/floating.h"
#include "node/manager/control/tasks/service.h"
#include "node/manager/control/volumes/claim.h"
#include "node/shared/https/proxy.h"
#include "node/shared/object/stack.h"
#include "node/shared/object/volume_mirror.h"

FIELDS_ENUM_DEFINE(loss_cost, LOSS_COST_LIST);
FIELDS_DEFINE(stack_loss, STACK_LOSS_FIELDS);
FIELDS_DEFINE(stack_backup, STACK_BACKUP_FIELDS);
FIELDS_DEFINE(stack_survival, STACK_SURVIVAL_FIELDS);
FIELDS_DEFINE(survival, SURVIVAL_FIELDS);

#define TO_HAVE_QUORUM "have three managers, and bring back those that are down"
#define STEADY_AFTER \
    (5 * (wall_ns)NS_PER_S) /* a task of a service that keeps failing runs for a moment too */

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

/* Returns the row of the service's stack, or NULL if the answer leaves it out. `s` may be NULL. */
static struct stack_survival *row_of(const struct survival *all, const struct service *s)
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
    size_t count = 0;
    int rc = 0;

    if (keys == NULL)
        return -ENOMEM;
    STORE_EACH (&it, store, OBJECT_SERVICE, struct service, s)
        if (is_application(s) && (scope != SURVIVAL_OF_ASKED || service_is_to_survive(&s->spec)))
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

/* Returns the service that the claim lists at that index, if it still keeps data in the volume, or NULL. */
static const struct service *user_of(struct plan *p, const struct volume *v, size_t index)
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
}

static int compare_backups(const void *a, const void *b)
{
    return strcmp(((const struct stack_backup *)a)->volume,
                  ((const struct stack_backup *)b)->volume);
}

/* Whether the service should run and has no task that does. The loss of a node seems to cost such a service nothing. */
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
    if (newest != NULL && newest->status.state == TASK_COMPLETE)
        return false; /* it has done its work, and is not to be restarted */
    return !(has_failed ? has_steady : has_ready);
}

static void note_idle(struct plan *p, struct stack_survival *stack, const struct service *s)
{
    struct errmsg text;

    errmsg_set(&text, 0, "service %s is not running; `shoal service why %s` has the cause",
               s->spec.name, s->spec.name);
    if (str_list_append(&stack->unknown, text.text) < 0)
        p->err = -ENOMEM;
}

/* Adds what does not depend on the lost node. */
static void describe_stacks(struct plan *p, struct survival *all)
{
    struct stack_survival *stack;
    struct store_iter it;
    struct errmsg caveat;

    STORE_EACH (&it, p->store, OBJECT_SERVICE, struct service, s) {
        if ((stack = row_of(all, s)) == NULL)
            continue;
        stack->is_asked = stack->is_asked || service_is_to_survive(&s->spec);
        if (exposure_lacks_address(p->store, &s->spec, &caveat) &&
            str_set(&stack->caveat, caveat.text) < 0)
            p->err = -ENOMEM;
        if (is_idle(p, s))
            note_idle(p, stack, s);
    }
    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, v)
        for (size_t i = 0; i < v->services.count && p->err == 0; i++)
            if ((stack = row_of(all, user_of(p, v, i))) != NULL)
                add_backup(p, stack, v);
    for (size_t i = 0; i < all->stacks.count && p->err == 0; i++)
        if (all->stacks.items[i].backups.count > 1)
            qsort(all->stacks.items[i].backups.items, all->stacks.items[i].backups.count,
                  sizeof(struct stack_backup), compare_backups);
}

/* --- One loss */

struct rehearsal {
    struct plan p;
    struct survival *all;
    const struct node *lost; /* as the store has it */
    bool has_quorum;
};

struct verdict {
    enum loss_cost cost;
    struct errmsg reason, remedy;
};

/* Records the verdict for the service's stack, unless the stack already has one that is as bad. */
static void record(struct rehearsal *r, const struct service *s, struct verdict *v)
{
    struct stack_survival *stack = row_of(r->all, s);
    struct stack_loss *loss;

    if (stack == NULL || v->cost == COST_NOTHING)
        return;
    loss = stack->losses.count == 0 ? NULL : &stack->losses.items[stack->losses.count - 1];
    if (loss == NULL || !id_equal(&loss->node_id, &r->lost->id))
        loss = LIST_ADD(&stack->losses);
    if (loss != NULL && loss->cost >= v->cost)
        return;
    utf8_repair(v->reason.text); /* a user's text may be cut within a character */
    if (loss == NULL || str_set(&loss->node, node_name(r->lost)) < 0 ||
        str_set(&loss->reason, v->reason.text) < 0 || str_set(&loss->remedy, v->remedy.text) < 0) {
        r->p.err = -ENOMEM;
        return;
    }
    loss->node_id = r->lost->id;
    loss->cost = v->cost;
}

static PRINTF_LIKE(3, 4) struct verdict
    verdict_of(enum loss_cost cost, const char *remedy, const char *format, ...)
{
    struct verdict v = { .cost = cost };
    va_list args;

    va_start(args, format);
    (void)vsnprintf(v.reason.text, sizeof(v.reason.text), format, args);
    va_end(args);
    errmsg_set(&v.remedy, 0, "%s", remedy);
    return v;
}

/* --- Volumes */

static const char *mirror_name(const struct rehearsal *r, const struct volume *v)
{
    const struct node *n = store_node(r->p.store, &v->mirror->set.mirror.node_id);

    return n == NULL ? "its mirror" : node_name(n);
}

/* `v` is the stored claim. The plan's differs once another volume of its group has failed over. */
static struct verdict lose_holder(struct rehearsal *r, const struct volume *v)
{
    const struct volume *planned = plan_get_volume(&r->p, &v->id);
    struct errmsg look, why;

    errmsg_set(&look, 0, "`shoal volume status %s` has the details", v->name);
    if (!volume_is_mirrored(v))
        return verdict_of(COST_DATA, v->mirror == NULL ? TO_MIRROR : look.text,
                          "volume %s has no mirror%s", v->name,
                          v->standby != NULL       ? ", so only its last standby copy would be left"
                          : v->backup.good_at != 0 ? ", so only its last backup would be left"
                                                   : ", and no backup");
    if (!v->mirror->set.is_in_sync)
        return verdict_of(COST_DATA, look.text, "the mirror of volume %s is not in sync", v->name);
    if (!r->has_quorum)
        return verdict_of(COST_OUTAGE, TO_HAVE_QUORUM,
                          "the managers would have no quorum, so volume %s could not fail over",
                          v->name);
    if (id_equal(&planned->node_id, &r->lost->id) &&
        mirror_rehearse_failover(&r->p, planned, &why) < 0)
        return verdict_of(COST_OUTAGE, look.text, "volume %s could not fail over: %.400s", v->name,
                          why.text);
    /* Which tasks get the room that there is depends on their order, and a task of another volume may even block
     * the failover. */
    if (v->mirror->is_hindered)
        return verdict_of(COST_OUTAGE, look.text,
                          "not all tasks of volume %s could restart: %.400s", v->name,
                          str_or_empty(v->mirror->obstacle));
    return verdict_of(COST_SECONDS, "", "volume %s fails over to %s", v->name, mirror_name(r, v));
}

/* The holder acknowledges no flush until the managers have taken the mirror out of the in-sync set. */
static struct verdict lose_mirror(const struct rehearsal *r, const struct volume *v)
{
    struct errmsg allow;

    errmsg_set(&allow, 0, "allow one copy with `shoal volume mirror --min-copies 1 %s`", v->name);
    if (v->mirror->set.needs_both)
        return verdict_of(COST_OUTAGE, allow.text,
                          "writes to volume %s would wait for a new mirror", v->name);
    if (!v->mirror->set.is_in_sync)
        return (struct verdict){ .cost = COST_NOTHING };
    if (!r->has_quorum)
        return verdict_of(COST_OUTAGE, TO_HAVE_QUORUM,
                          "the managers would have no quorum, so writes to volume %s would wait "
                          "for its mirror",
                          v->name);
    return verdict_of(COST_SECONDS, "",
                      "writes to volume %s pause until the holder continues without the mirror",
                      v->name);
}

static void record_for_users(struct rehearsal *r, const struct volume *v, struct verdict verdict)
{
    for (size_t i = 0; i < v->services.count; i++)
        record(r, user_of(&r->p, v, i), &verdict);
}

static void lose_volumes(struct rehearsal *r)
{
    struct store_iter it;

    STORE_EACH (&it, r->p.store, OBJECT_VOLUME, struct volume, v)
        if (id_equal(&v->node_id, &r->lost->id))
            record_for_users(r, v, lose_holder(r, v));
    /* These come second because a failover is the better reason to give for the same cost. */
    STORE_EACH (&it, r->p.store, OBJECT_VOLUME, struct volume, v)
        if (volume_is_mirrored(v) && id_equal(&v->mirror->set.mirror.node_id, &r->lost->id))
            record_for_users(r, v, lose_mirror(r, v));
}

/* --- Addresses */

static struct verdict lose_address(const struct rehearsal *r, const struct floating_address *a)
{
    struct errmsg why;

    if (!r->has_quorum)
        return verdict_of(COST_OUTAGE, TO_HAVE_QUORUM,
                          "the managers would have no quorum, so the address %s could not move",
                          a->address);
    if (!floating_has_spare(r->p.store, a, &why))
        return verdict_of(COST_OUTAGE, "add a second node on the address's subnet",
                          "the address %s could not move: %.400s", a->address, why.text);
    return verdict_of(COST_SECONDS, "", "the address %s moves to another node", a->address);
}

static void lose_addresses(struct rehearsal *r)
{
    const struct cluster *c = store_the_cluster(r->p.store);
    struct store_iter it;

    for (size_t i = 0; c != NULL && i < c->floating.count; i++) {
        struct verdict verdict;

        if (!id_equal(&c->floating.items[i].node_id, &r->lost->id))
            continue;
        verdict = lose_address(r, &c->floating.items[i]);
        STORE_EACH (&it, r->p.store, OBJECT_SERVICE, struct service, s)
            if (exposure_is_public(&s->spec))
                record(r, s, &verdict);
    }
}

/* --- Tasks */

static bool is_covered(const struct rehearsal *r, const struct service *s)
{
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, r->p.store, &s->id, t) {
        const struct node *n = plan_get_node(&r->p, &t->node_id);

        if (task_is_live(t) && task_is_ready(t) && n != NULL && !node_is_down(n))
            return true;
    }
    return false;
}

/* Returns the task's service if the task is meant to run, or NULL. */
static const struct service *service_of_live(const struct rehearsal *r, const struct task *t)
{
    return task_is_live(t) && !task_state_is_terminal(t->status.state)
               ? store_service(r->p.store, &t->service_id)
               : NULL;
}

static bool has_reservations(const struct service *s)
{
    return s->spec.task.resources != NULL && s->spec.task.resources->reservations != NULL;
}

/* Stops the task, and gives its slot a task that waits for a node. A covered service gets one only if that would
 * take room from others. */
static void replace(struct rehearsal *r, const struct service *s, const struct task *old)
{
    struct task *t;

    if (service_is_global(&s->spec) || service_is_job(&s->spec) ||
        (!has_reservations(s) && (row_of(r->all, s) == NULL || is_covered(r, s))))
        return;
    task_shut(&r->p, &old->id, TASK_SHUTDOWN);
    t = service_new_task(&r->p, s, &(struct slot){ .number = old->slot }, TASK_RUNNING, 0, 0);
    if (t != NULL)
        t->status.state = TASK_PENDING;
}

/* Tasks that wait for a node already compete with the replacements, so they count among them. */
static bool is_replacement(const struct plan *p, const struct task *t)
{
    const struct task *stored = store_task(p->store, &t->id);

    return stored == NULL || (task_is_live(stored) && id_is_none(&stored->node_id));
}

static void schedule_replacements(struct plan *p)
{
    struct schedule *schedule = NULL;
    struct store_iter it;

    if (omap_first(&p->changed[OBJECT_TASK]) == NULL)
        return;
    STORE_EACH (&it, p->store, OBJECT_SERVICE, struct service, s) {
        const struct tasks_view tasks = plan_tasks_of_service(p, &s->id);

        for (size_t i = 0; i < tasks.count && p->err == 0; i++) {
            const struct id id = tasks.items[i]->id;

            if (is_replacement(p, plan_get_task(p, &id)) &&
                (schedule != NULL || (schedule = schedule_new(p)) != NULL))
                schedule_task(schedule, p, &id);
        }
    }
}

/* Returns a replacement of the service: one that has found a node, if there is such a one. NULL: none. */
static const struct task *best_replacement(struct plan *p, const struct service *s)
{
    const struct tasks_view tasks = plan_tasks_of_service(p, &s->id);
    const struct task *best = NULL;

    for (size_t i = 0; i < tasks.count; i++)
        if (is_replacement(p, tasks.items[i]) && (best == NULL || id_is_none(&best->node_id)))
            best = tasks.items[i];
    return best;
}

static struct verdict lose_service(struct rehearsal *r, const struct service *s)
{
    const struct task *t;

    if (service_is_job(&s->spec) || is_covered(r, s))
        return (struct verdict){ .cost = COST_NOTHING };
    if (service_is_global(&s->spec))
        return verdict_of(COST_OUTAGE, "let a second node meet its constraints",
                          "the global service %s runs on no other node", s->spec.name);
    if (!r->has_quorum)
        return verdict_of(COST_OUTAGE, TO_HAVE_QUORUM,
                          "the managers would have no quorum, so service %s would not be restarted",
                          s->spec.name);
    t = best_replacement(&r->p, s);
    if (t == NULL || id_is_none(&t->node_id))
        return verdict_of(COST_OUTAGE,
                          "add a node that suits it, or ease its constraints and reservations",
                          "service %s could run nowhere else: %.400s", s->spec.name,
                          t == NULL ? "" : str_or_empty(t->status.err));
    return verdict_of(COST_SECONDS, "", "service %s restarts on %s", s->spec.name,
                      node_name(plan_get_node(&r->p, &t->node_id)));
}

/* Scheduling costs a walk over all tasks, which only a service that is not covered makes necessary. */
static bool needs_scheduler(const struct rehearsal *r)
{
    const struct service *s;
    struct store_iter it;

    STORE_EACH_OF_NODE (&it, r->p.store, &r->lost->id, t)
        if ((s = service_of_live(r, t)) != NULL && row_of(r->all, s) != NULL && !is_covered(r, s))
            return true;
    return false;
}

static void lose_tasks(struct rehearsal *r)
{
    const struct service *s;
    struct store_iter it;

    if (r->has_quorum && needs_scheduler(r)) {
        STORE_EACH_OF_NODE (&it, r->p.store, &r->lost->id, t)
            if ((s = service_of_live(r, t)) != NULL)
                replace(r, s, t);
        schedule_replacements(&r->p);
    }
    STORE_EACH_OF_NODE (&it, r->p.store, &r->lost->id, t) {
        struct verdict verdict = { .cost = COST_DATA };

        if ((s = service_of_live(r, t)) == NULL || row_of(r->all, s) == NULL)
            continue;
        if (!exposure_of_task(&r->p, s, t, &verdict.reason, &verdict.remedy))
            verdict = lose_service(r, s);
        record(r, s, &verdict);
    }
}

static int rehearse(const struct store *s, wall_ns now, const struct node *lost,
                    struct survival *all)
{
    struct rehearsal r = { .all = all,
                           .lost = lost,
                           .has_quorum = nodes_have_quorum_without(s, lost) };
    struct prng rng;
    struct node *n;
    int rc;

    prng_init(&rng, 1); /* for the IDs of the replacements, which nobody sees */
    plan_init(&r.p, s, (struct control_time){ .wall = now }, &rng);
    if ((n = plan_edit_node(&r.p, &lost->id)) != NULL) {
        n->status.state = NODE_DOWN;
        lose_volumes(&r);
        lose_addresses(&r);
        lose_tasks(&r);
    }
    rc = r.p.err;
    plan_deinit(&r.p);
    return rc;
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
            rc = rehearse(s, now, object_node(nodes.items[i]), &all);
    }
    plan_deinit(&p);
    if (rc < 0)
        fields_deinit(&survival_type, &all);
    else
        *out = all;
    return rc;
}
