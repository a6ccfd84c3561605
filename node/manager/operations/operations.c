/* Computes the records of long operations from the store, by a table of their kinds.
 *
 * A kind's function gets a named record and the object that it is about. It leaves the state "unknown" if
 * that object tells of no such operation. */
#include "node/manager/operations/operations.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/collections/map.h"
#include "base/err.h"
#include "base/text/parse.h"
#include "base/utf8.h"
#include "node/manager/admission/admit.h"
#include "node/manager/claims/claims.h"
#include "node/manager/explain/explain.h"
#include "node/manager/explain/health.h"
#include "node/manager/keys/gossip_key.h"
#include "node/manager/maintenance/request.h"
#include "node/manager/orchestrator/outcome.h"
#include "node/manager/orchestrator/revisions.h"
#include "node/manager/orchestrator/update.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/policy/floating.h"
#include "node/manager/stacks/stacks.h"
#include "node/manager/storage/hooks.h"

struct walk {
    struct operation_view view;
    struct map drains; /* a struct drain for each drained node's id, filled at the first need */
};

/* --- Services and stacks */

/* Avoids the sentences that count seconds, because a wait prints each new message. NULL: no obstacle. */
static const char *obstacle_of(const struct why_reason *r)
{
    if (r->code == WHY_OUTDATED || r->code == WHY_WAITS_FOR_MANAGERS)
        return NULL;
    if (!str_is_empty(r->err))
        return r->err;
    if (r->code == WHY_WAITS_FOR_HEALTH)
        return "its health check has not passed yet";
    return r->code == WHY_WAITS_FOR_NODE ? "the node is preparing or starting it" : r->message;
}

/* Appends what `service why` knows about a task that holds the change up, preferably one with an error. */
static int add_obstacle(const struct walk *w, const struct service *s, struct operation *op)
{
    const struct why_reason *worst = NULL;
    struct errmsg name = { "a task" };
    struct service_why why = { 0 };
    int rc = explain_service(w->view.store, w->view.now, &s->id, &why);

    for (size_t i = 0; rc == 0 && i < why.slots.count; i++) {
        const struct why_reason *r = &why.slots.items[i];

        if (obstacle_of(r) != NULL &&
            (worst == NULL || (str_is_empty(worst->err) && !str_is_empty(r->err))))
            worst = r;
    }
    if (worst != NULL && worst->slot != 0)
        errmsg_set(&name, 0, "%s.%" PRIu64, s->spec.name, worst->slot);
    if (worst != NULL)
        rc = operation_say(op, op->state, "%s%s%s%s%s: %s", op->message,
                           str_is_empty(op->message) ? "" : "; ", name.text,
                           str_is_empty(worst->node) ? "" : " on ", str_or_empty(worst->node),
                           obstacle_of(worst));
    fields_deinit(&service_why_type, &why);
    return rc;
}

static int derive_update(struct walk *w, const struct object *o, struct operation *op)
{
    const struct service *s = object_service(o);
    const struct update_status *u = s->update_status;
    uint64_t number = s->spec_version;
    const struct revision *r;
    struct change_outcome v;

    /* A job that checks canaries is a part of their service's update. */
    if (s->pending_delete ||
        (str_is_empty(op->instance) ? !id_is_none(&s->checks)
                                    : !parse_uint(op->instance, 1, s->spec_version, &number)))
        return 0;
    if (outcome_read(w->view.store, w->view.now, s, number, &v) < 0 ||
        operation_set_revision(op, number) < 0)
        return -ENOMEM;
    r = revision_find(s, number);
    op->started_at = r == NULL ? 0 : r->made_at;
    if (v.state != OUTCOME_IN_PROGRESS)
        u = NULL;
    if (u != NULL && u->progressed_at != 0 && update_deadline(s) != 0 &&
        (u->state == UPDATE_UPDATING || u->state == UPDATE_ROLLBACK_STARTED))
        op->deadline = update_later(u->progressed_at, update_deadline(s));
    if (operation_count(op, u == NULL ? "" : enum_text(&update_state_names, (int)u->state), v.done,
                        v.wanted, "tasks") < 0 ||
        operation_say(op, v.state, "%s", v.reason) < 0)
        return -ENOMEM;
    return v.state == OUTCOME_IN_PROGRESS ? add_obstacle(w, s, op) : 0;
}

/* Appends a service that the deploy waits for, with the message of that service's update. */
static int add_step(struct walk *w, const struct stack_step *step, struct operation *op)
{
    const struct object *service = store_find_name(w->view.store, OBJECT_SERVICE, step->name);
    struct operation update = { 0 };
    int rc = operation_init(&update, OPERATION_UPDATE, step->name, "");

    if (rc == 0 && service != NULL)
        rc = derive_update(w, service, &update);
    if (rc == 0 && service != NULL &&
        update.state == OUTCOME_DONE) /* An unchanged service may have failed since. */
        rc = add_obstacle(w, object_service(service), &update);
    if (rc == 0)
        rc = operation_say(op, op->state, "%s%swaiting for %s (%s)", op->message,
                           str_is_empty(op->message) ? "" : "; ", step->name,
                           str_or(update.message, "updated"));
    fields_deinit(&operation_type, &update);
    return rc;
}

/* When the first step times out; 0: never. */
static wall_ns deadline_of(const struct walk *w, const struct stack_deploy *d)
{
    wall_ns first = INT64_MAX;

    for (size_t i = 0; d->settings.timeout > 0 && i < d->steps.count; i++) {
        const struct stack_step *s = &d->steps.items[i];
        int64_t timeout = update_later(d->settings.timeout, stack_step_delay(w->view.store, s));

        if (s->state == STEP_WAITING && s->progressed_at > 0)
            first = MIN(first, update_later(s->progressed_at, timeout));
    }
    return first == INT64_MAX ? 0 : first;
}

static int describe_protecting(const struct stack *st, const struct stack_volumes *all, wall_ns now,
                               struct operation *op)
{
    const struct stack_volume *pending = stack_volumes_find(all, VOLUME_PENDING);
    const struct copy_pace *pace = NULL;
    bool waits;
    uint64_t done = 0;

    for (size_t i = 0; i < all->count; i++) {
        const struct stack_volume *each = &all->items[i];

        done += each->standing == VOLUME_PROTECTED;
        if (pace == NULL && each->standing == VOLUME_PENDING &&
            (pace = copying_pace(each->volume, now)) != NULL)
            pending = each;
    }
    if (st->deploy.settings.timeout > 0)
        op->deadline =
            update_later(st->deploy.protection_progressed_at, st->deploy.settings.timeout);
    if (operation_count(op, "protecting", done, all->count, "volumes") < 0)
        return -ENOMEM;
    waits = pending != NULL &&
            (copying_is_queued(pending->volume, now) || copying_is_deferred(pending->volume, now));
    return pending == NULL ? operation_say(op, op->state, "%s", "")
                           : operation_say(op, op->state, "waiting for volume %s (%s)%s%s",
                                           pending->volume->name, pending->text.text,
                                           waits          ? ": " COPY_WAITS
                                           : pace == NULL ? ""
                                                          : ": ",
                                           pace_text(pace).text);
}

/* The finding about a standby copy has the standby node as its subject. */
static bool is_about(const struct finding *f, const struct volume *v)
{
    return f->severity != SEVERITY_NOTE &&
           (id_equal(&f->subject, &v->id) || id_equal(&f->volume_id, &v->id));
}

static int add_findings_of(const struct cluster_health *health, const struct stack_volume *v,
                           struct operation *op)
{
    const size_t before = op->details.count;
    char line[OPERATION_TEXT_MAX + 1], remedy[VOLUME_NAME_LEN_MAX + 64];

    for (size_t i = 0; i < health->findings.count; i++) {
        const struct finding *f = &health->findings.items[i];

        if (is_about(f, v->volume) && operation_add_detail(op, f->message, f->remedy) < 0)
            return -ENOMEM;
    }
    if (op->details.count > before || v->standing == VOLUME_PROTECTED)
        return 0;
    (void)snprintf(line, sizeof(line), "volume %s is not protected: %s", v->volume->name,
                   v->text.text);
    (void)snprintf(remedy, sizeof(remedy), "see `shoal volume status %s` and `shoal doctor`",
                   v->volume->name);
    return operation_add_detail(op, line, remedy);
}

static enum reachability assume_reachable(UNUSED void *ctx, UNUSED const struct id *manager)
{
    return REACHABILITY_REACHABLE;
}

/* Adds what `doctor` says of the volumes now, each with its way out. */
static int add_findings(const struct walk *w, const struct stack_volumes *all, struct operation *op)
{
    struct cluster_health health = { 0 };
    int rc = health_check(w->view.store, &(struct health_view){ .reachability = assume_reachable },
                          w->view.now, &health);

    for (size_t i = 0; rc == 0 && i < all->count; i++)
        rc = add_findings_of(&health, &all->items[i], op);
    fields_deinit(&cluster_health_type, &health);
    return rc;
}

/* For the last revision, once its services are done. A list has no use for the costly findings. */
static int add_volumes(const struct walk *w, const struct stack *st, struct operation *op)
{
    const struct stack_revision *last = stack_last(st);
    const bool is_protecting = last->protection == STACK_PROTECTING;
    struct stack_volumes all;
    uint64_t number;
    int rc;

    if (last->state != OUTCOME_DONE || (w->view.is_listing && !is_protecting) ||
        !parse_uint(op->instance, last->number, last->number, &number))
        return 0;
    rc = stack_volumes_read(w->view.store, st, &all);
    if (rc == 0 && all.count > 0)
        rc = is_protecting ? describe_protecting(st, &all, w->view.now, op)
                           : add_findings(w, &all, op);
    free(all.items);
    return rc;
}

static int derive_deploy(struct walk *w, const struct object *o, struct operation *op)
{
    struct stack st;
    int rc = stack_read(w->view.store, object_stack(o), w->view.now, &st);

    if (rc == 0)
        rc = operation_of_deploy(op, &st);
    if (rc == 0 && op->state == OUTCOME_IN_PROGRESS)
        op->deadline = deadline_of(w, &st.deploy);
    for (size_t i = 0; rc == 0 && op->state == OUTCOME_IN_PROGRESS && i < st.deploy.steps.count;
         i++)
        if (st.deploy.steps.items[i].state == STEP_WAITING ||
            st.deploy.steps.items[i].state == STEP_READY)
            rc = add_step(w, &st.deploy.steps.items[i], op);
    if (rc == 0)
        rc = add_volumes(w, &st, op);
    fields_deinit(&stack_type, &st);
    return rc;
}

/* --- Storage */

static int derive_volume(struct walk *w, const struct object *o, struct operation *op)
{
    return operation_of_volume(&w->view, object_volume(o), op);
}

static int derive_stack_backup(struct walk *w, const struct object *o, struct operation *op)
{
    return operation_of_stack_work(&w->view, object_stack(o), op);
}

/* --- Drains. All are examined together, so that each volume and service is looked at only once. */

struct drain {
    struct drain_remains left;
    struct volume_list volumes; /* shallow copies */
    struct errmsg member;       /* one that keeps a task from leaving for now */
};

static struct drain *drain_of(const struct walk *w, const struct id *node)
{
    return map_get(&w->drains, id_slice(node));
}

static int note_blocked(const struct walk *w, const struct id *service)
{
    char line[OPERATION_TEXT_MAX + 1];
    struct service_why why = { 0 };
    int rc = explain_service(w->view.store, w->view.now, service, &why);

    for (size_t i = 0; rc == 0 && i < why.reasons.count; i++) {
        const struct why_reason *r = &why.reasons.items[i];
        struct drain *d = drain_of(w, &r->node_id);

        if (d != NULL && r->code == WHY_MOVING && !str_is_empty(r->err))
            errmsg_set(&d->member, 0, "%s", r->err);
        if (d == NULL || r->code != WHY_MOVE_BLOCKED)
            continue;
        (void)snprintf(line, sizeof(line), "service %s: %s; `shoal service why %s` has the details",
                       why.name, r->message, why.name);
        rc = str_list_append(&d->left.blocked, line);
    }
    fields_deinit(&service_why_type, &why);
    return rc;
}

static int examine_service(const struct walk *w, const struct service *s)
{
    bool may_be_blocked = false;
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, w->view.store, &s->id, t)
        may_be_blocked = may_be_blocked ||
                         (drain_of(w, &t->node_id) != NULL && t->desired_state < TASK_SHUTDOWN &&
                          !task_state_is_terminal(t->status.state));
    return may_be_blocked ? note_blocked(w, &s->id) : 0;
}

static int add_drain(struct walk *w, const struct node *n)
{
    struct drain *d = calloc(1, sizeof(*d));
    struct store_iter it;

    if (d == NULL || map_set(&w->drains, id_slice(&n->id), d) < 0) {
        free(d);
        return -ENOMEM;
    }
    STORE_EACH_OF_NODE (&it, w->view.store, &n->id, t)
        d->left.tasks += t->status.state >= TASK_ASSIGNED && t->status.state <= TASK_RUNNING;
    return 0;
}

static int examine_drains(struct walk *w)
{
    struct store_iter it;

    STORE_EACH (&it, w->view.store, OBJECT_NODE, struct node, n)
        if (n->spec.availability == AVAILABILITY_DRAIN && add_drain(w, n) < 0)
            return -ENOMEM;
    STORE_EACH (&it, w->view.store, OBJECT_SERVICE, struct service, s)
        if (!s->pending_delete && examine_service(w, s) < 0)
            return -ENOMEM;
    STORE_EACH (&it, w->view.store, OBJECT_VOLUME, struct volume, v) {
        /* A folder never leaves its node. It delays a drain only through the task that uses it. */
        struct drain *d =
            v->state == VOLUME_UNBOUND || volume_is_folder(v) ? NULL : drain_of(w, &v->node_id);
        struct volume *copy;

        if (d == NULL)
            continue;
        if ((copy = LIST_ADD(&d->volumes)) == NULL)
            return -ENOMEM;
        *copy = *v;
        d->left.volumes = d->volumes.items;
        d->left.volume_count = d->volumes.count;
    }
    return 0;
}

static int derive_drain(struct walk *w, const struct object *o, struct operation *op)
{
    const struct node *n = object_node(o);
    const struct drain *d;

    if (n->spec.availability == AVAILABILITY_DRAIN && w->drains.count == 0 && examine_drains(w) < 0)
        return -ENOMEM;
    d = drain_of(w, &n->id);
    if (operation_of_drain(op, n, d == NULL ? &(struct drain_remains){ 0 } : &d->left,
                           w->view.now) < 0)
        return -ENOMEM;
    if (op->state == OUTCOME_IN_PROGRESS && d != NULL && d->member.text[0] != '\0')
        return operation_say(op, op->state, "%s; %s", str_or_empty(op->message), d->member.text);
    return op->state == OUTCOME_DONE ? operation_add_copies(&w->view, n, op) : 0;
}

/* --- The cluster */

static int derive_maintenance(struct walk *w, UNUSED const struct object *o, struct operation *op)
{
    const struct maintenance *m = maintenance_last(w->view.store);

    return m == NULL ? 0 : operation_of_maintenance(op, m);
}

static int derive_ca_rotation(struct walk *w, const struct object *o, struct operation *op)
{
    const struct cluster *c = object_cluster(o);
    bool is_over = c->roots.count < 2;
    char waiting[512] = "";
    size_t renewed = 0, used = 0, all = store_count(w->view.store, OBJECT_NODE);
    struct store_iter it;

    if (is_over && c->spec.ca.force_rotate == 0)
        return 0;
    STORE_EACH (&it, w->view.store, OBJECT_NODE, struct node, n) {
        if (is_over || memcmp(n->description.issuer, c->roots.items[0].public_key,
                              sizeof(n->description.issuer)) == 0)
            renewed++;
        else if (used < sizeof(waiting))
            used += (size_t)snprintf(waiting + used, sizeof(waiting) - used, "%s%s (%s)",
                                     used == 0 ? "; waiting for " : ", ", node_name(n),
                                     enum_text(&node_state_names, (int)n->status.state));
    }
    if (operation_count(op, is_over ? "" : "renewing", renewed, all, "nodes") < 0)
        return -ENOMEM;
    return operation_say(op, is_over ? OUTCOME_DONE : OUTCOME_IN_PROGRESS,
                         "%zu of %zu nodes have a certificate signed by the new root%s", renewed,
                         all, waiting);
}

static int derive_address(struct walk *w, UNUSED const struct object *o, struct operation *op)
{
    const struct floating_address *a = floating_named(w->view.store, str_or_empty(op->instance));
    enum outcome_state state;
    struct errmsg message;

    if (a == NULL)
        return 0;
    state = floating_outcome(w->view.store, a, &message);
    return operation_say(op, state, "address %s: %s", a->address, message.text);
}

static int derive_key_rotation(UNUSED struct walk *w, const struct object *o, struct operation *op)
{
    const struct cluster *c = object_cluster(o);
    enum gossip_key_step step = gossip_keys_step(c);

    op->started_at = c->gossip_key_rotated_at;
    if (step == GOSSIP_KEYS_REST) /* a cluster begins with the key of epoch 1 */
        return c->gossip_keys.count == 0 || c->gossip_keys.items[0].epoch == 1
                   ? 0
                   : operation_say(op, OUTCOME_DONE, "the cluster's gossip has a new key");
    if (str_set(&op->phase, step == GOSSIP_KEYS_SETTLING ? "switching" : "distributing") < 0)
        return -ENOMEM;
    return operation_say(op, OUTCOME_IN_PROGRESS, "the nodes get a new key for gossip");
}

/* --- The table */

static const struct kind {
    unsigned target;       /* the kind of object that it is about */
    enum access_role role; /* the least that may see what the record is derived from */
    int (*derive)(struct walk *w, const struct object *o, struct operation *op);
} kinds[] = {
    [OPERATION_UPDATE] = { OBJECT_SERVICE, ACCESS_READ, derive_update },
    [OPERATION_DEPLOY] = { OBJECT_STACK, ACCESS_READ, derive_deploy },
    [OPERATION_STACK_BACKUP] = { OBJECT_STACK, ACCESS_READ, derive_stack_backup },
    [OPERATION_STACK_TRIAL] = { OBJECT_STACK, ACCESS_READ, derive_stack_backup },
    [OPERATION_MOVE] = { OBJECT_VOLUME, ACCESS_READ, derive_volume },
    [OPERATION_FAILOVER] = { OBJECT_VOLUME, ACCESS_READ, derive_volume },
    [OPERATION_STANDBY] = { OBJECT_VOLUME, ACCESS_READ, derive_volume },
    [OPERATION_MIRROR] = { OBJECT_VOLUME, ACCESS_READ, derive_volume },
    [OPERATION_REMOVAL] = { OBJECT_VOLUME, ACCESS_READ, derive_volume },
    [OPERATION_TRIAL] = { OBJECT_VOLUME, ACCESS_READ, derive_volume },
    [OPERATION_BACKUP] = { OBJECT_VOLUME, ACCESS_READ, derive_volume },
    [OPERATION_RESTORE] = { OBJECT_VOLUME, ACCESS_READ, derive_volume },
    [OPERATION_DRAIN] = { OBJECT_NODE, ACCESS_READ, derive_drain },
    [OPERATION_UPGRADE] = { OBJECT_CLUSTER, ACCESS_ADMIN, derive_maintenance },
    [OPERATION_REBOOT] = { OBJECT_CLUSTER, ACCESS_ADMIN, derive_maintenance },
    [OPERATION_ADDRESS] = { OBJECT_CLUSTER, ACCESS_READ, derive_address },
    [OPERATION_CA_ROTATION] = { OBJECT_CLUSTER, ACCESS_READ, derive_ca_rotation },
    [OPERATION_KEY_ROTATION] = { OBJECT_CLUSTER, ACCESS_ADMIN, derive_key_rotation },
};

static const char *target_name(unsigned kind, const struct object *o)
{
    if (kind == OBJECT_CLUSTER)
        return OPERATION_CLUSTER;
    return kind == OBJECT_NODE ? node_name(object_node(o))
                               : str_or(object_name(kind, o), o->id.text);
}

static int derive(struct walk *w, const struct object *o, struct operation *op)
{
    const struct kind *k = &kinds[op->kind];
    char id[OPERATION_ID_LEN_MAX + 1];
    int rc = k->derive(w, o, op);

    op->target_id = o->id;
    if (rc < 0 || k->target != OBJECT_NODE)
        return rc;
    /* Two nodes may have one name, so only a node's id makes an ID that always works. */
    (void)snprintf(id, sizeof(id), "%s:%s", enum_text(&operation_kind_names, (int)op->kind),
                   o->id.text);
    return str_set(&op->id, id);
}

static struct walk walk_begin(const struct store *s, wall_ns now)
{
    struct walk w = { .view = { .store = s, .now = now } };

    map_init(&w.drains, &(struct hash_seed){ 0 }, INT32_MAX);
    return w;
}

static void walk_end(struct walk *w)
{
    struct map_iter it = { 0 };

    while (map_next(&w->drains, &it)) {
        struct drain *d = it.value;

        str_list_clear(&d->left.blocked);
        free(d->volumes.items);
        free(d);
    }
    map_deinit(&w->drains);
}

static int list_kind(struct walk *w, enum operation_kind kind, struct operation_list *out)
{
    struct store_iter it;
    int rc = 0;

    for (const struct object *o = store_first(w->view.store, kinds[kind].target, &it);
         o != NULL && rc == 0; o = store_next(&it)) {
        struct operation op = { 0 }, *kept = NULL;

        rc = operation_init(&op, kind, target_name(kinds[kind].target, o), "");
        if (rc == 0)
            rc = derive(w, o, &op);
        if (rc == 0 && op.state != OUTCOME_UNKNOWN && (kept = LIST_ADD(out)) == NULL)
            rc = -ENOMEM;
        if (kept != NULL)
            *kept = op;
        else
            fields_deinit(&operation_type, &op);
    }
    return rc;
}

int operations_list(const struct store *s, wall_ns now, enum access_role role,
                    struct operation_list *out)
{
    struct walk w = walk_begin(s, now);
    int rc = 0;

    w.view.is_listing = true;
    *out = (struct operation_list){ 0 };
    for (unsigned kind = 0; rc == 0 && kind < ARRAY_LEN(kinds); kind++)
        if (role_includes(role, kinds[kind].role))
            rc = list_kind(&w, (enum operation_kind)kind, out);
    walk_end(&w);
    return rc;
}

void operations_deinit(struct operation_list *list)
{
    for (size_t i = 0; i < list->count; i++)
        fields_deinit(&operation_type, &list->items[i]);
    free(list->items);
    *list = (struct operation_list){ 0 };
}

/* NULL: `why` says that there is none. Stacks and volumes are known to users by their names alone. */
static const struct object *find_target(const struct store *s, unsigned kind, const char *name,
                                        struct errmsg *why)
{
    const struct object *o = NULL;
    struct store_iter it;

    if (kind == OBJECT_SERVICE || kind == OBJECT_NODE)
        return admit_resolve(s, kind, name, &o, why) < 0 ? NULL : o;
    errmsg_set(why, 0, "%s %s not found", object_kind_text(kind), name);
    if (kind == OBJECT_CLUSTER && strcmp(name, OPERATION_CLUSTER) == 0)
        return store_first(s, kind, &it);
    return store_find_name(s, kind, name);
}

int operations_get(const struct store *s, wall_ns now, enum access_role role, const char *id,
                   struct operation *out, struct errmsg *why)
{
    const struct object *o;
    const struct kind *k;
    struct walk w;
    int rc = operation_parse(out, id, why);

    if (rc < 0)
        return rc;
    k = &kinds[out->kind];
    if (!role_includes(role, k->role))
        return errmsg_set(why, ERR_FORBIDDEN,
                          "operation %s: this kind of operation needs the role %s", out->id,
                          enum_text(&access_role_names, (int)k->role));
    o = find_target(s, k->target, out->target, why);
    if (o == NULL)
        return operation_say(out, OUTCOME_UNKNOWN, "%s", why->text);
    w = walk_begin(s, now);
    w.view.may_quote = role_includes(role, ACCESS_ADMIN);
    rc = operation_rename(out, target_name(k->target, o), out->instance);
    if (rc == 0)
        rc = derive(&w, o, out);
    walk_end(&w);
    return rc;
}
