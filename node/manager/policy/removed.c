/* Decides which removed secrets, configs and networks are kept, and brings them back after a rollback. */
#include "node/manager/policy/removed.h"

#include <errno.h>
#include <string.h>

#include "node/manager/claims/claims.h"
#include "node/manager/orchestrator/revisions.h"
#include "node/manager/orchestrator/service.h"
#include "node/manager/policy/data_versions.h"
#include "node/manager/scheduler/successor.h"

static bool uses(const struct service_spec *spec, unsigned kind, const struct id *id)
{
    return kind == OBJECT_NETWORK ? network_targets_have(&spec->task.networks, id->text)
                                  : data_is_used_by(&spec->task, kind, id);
}

static const char *former_name(unsigned kind, const struct object *o)
{
    if (!object_is_removed(kind, o))
        return object_name(kind, o);
    return str_or_empty(kind == OBJECT_NETWORK ? object_network(o)->former_name
                                               : rotation_of(kind, o)->replaced_by);
}

const struct object *removed_find_name(const struct store *store, unsigned kind, const char *name)
{
    const struct object *last = NULL;
    struct store_iter it;

    STORE_EACH (&it, store, kind, struct object, o)
        if (object_is_removed(kind, o) && strcmp(former_name(kind, o), name) == 0 &&
            (last == NULL || o->created_at > last->created_at))
            last = o;
    return last;
}

static bool uses_name(const struct service_spec *spec, unsigned kind, const char *name)
{
    struct data_reference ref;

    if (kind == OBJECT_NETWORK)
        return network_targets_have(&spec->task.networks, name);
    for (size_t i = 0; data_reference_at(&spec->task, kind, i, &ref); i++)
        if (strcmp(*ref.name, name) == 0)
            return true;
    return false;
}

/* Returns whether a deploy in progress would need the object `o` to roll back. A failed deploy
 * returns to the stack's last good revision. The specs of that revision refer to objects by name,
 * not by ID, so the search uses the name that `o` had before any removal. */
static bool deploy_needs(const struct store *store, unsigned kind, const struct object *o)
{
    struct store_iter it;

    STORE_EACH (&it, store, OBJECT_STACK, struct stack, st) {
        const struct stack_revision *good =
            stack_is_deploying(st) ? stack_revision(st, st->good) : NULL;
        const struct stack_content *c =
            good == NULL ? NULL : store_stack_content(store, &good->content);

        for (size_t i = 0; c != NULL && i < c->services.count; i++)
            if (c->services.items[i].spec != NULL &&
                uses_name(c->services.items[i].spec, kind, former_name(kind, o)))
                return true;
    }
    return false;
}

/* Returns whether all services of `stack` have been removed, but the stack's specs still have to be
 * saved. stacks/data/past.c saves them so that a user can later clone the removed stack. This applies
 * only if a volume of the stack keeps rewind points.
 *
 * The specs are saved after the removal, from the stack's object in the store, because the managers
 * get no notice of `docker stack rm`. They only see the services disappear one by one. */
static bool awaits_record(const struct store *store, const char *stack)
{
    struct store_iter it;

    if (store_find_name(store, OBJECT_STACK, stack) == NULL)
        return false;
    STORE_EACH (&it, store, OBJECT_SERVICE, struct service, s)
        if (!s->pending_delete && strcmp(stack_of(&s->spec), stack) == 0)
            return false;
    STORE_EACH (&it, store, OBJECT_VOLUME, struct volume, v)
        if (volume_keeps_points(v) && strcmp(str_or_empty(v->stack), stack) == 0)
            return true;
    return false;
}

const char *data_stack(unsigned kind, const struct object *o)
{
    return str_or_empty(str_map_get(kind == OBJECT_SECRET ? &object_secret(o)->spec.labels
                                                          : &object_config(o)->spec.labels,
                                    STACK_LABEL));
}

/* A record may also be kept without any point, only for the reading of the stack's files. */
static bool can_be_cloned(const struct store *store, const struct stack_content *record)
{
    struct store_iter it;

    STORE_EACH (&it, store, OBJECT_VOLUME, struct volume, v) {
        if (!volume_keeps_points(v))
            continue;
        if (strcmp(str_or_empty(v->stack), record->removed_stack) == 0)
            return true;
        for (size_t i = 0; i < record->services.count; i++)
            if (volume_serves(v, record->services.items[i].name))
                return true;
    }
    return false;
}

bool clone_needs(const struct store *store, unsigned kind, const struct object *o)
{
    const char *stack = data_stack(kind, o);
    struct store_iter it;

    if (stack[0] == '\0' ||
        (object_is_removed(kind, o) && removed_find_name(store, kind, former_name(kind, o)) != o))
        return false;
    STORE_EACH (&it, store, OBJECT_STACK_CONTENT, struct stack_content, record)
        if (strcmp(str_or_empty(record->removed_stack), stack) == 0 &&
            o->created_at <= record->created_at && can_be_cloned(store, record))
            return true;
    return awaits_record(store, stack);
}

/* Returns whether the service may still return to its previous spec. An update that tolerates
 * failures can reach the state "completed" while its outcome is still open. */
static bool may_roll_back(const struct plan *p, const struct service *s)
{
    const struct revision *now = revision_present(s);

    return update_is_unfinished(p, s) ||
           (s->update_status != NULL && now != NULL && now->outcome != OUTCOME_DONE);
}

/* Returns whether a task of an earlier spec uses the object. A repair may keep that spec. */
static bool repair_needs(const struct store *store, const struct service *s, unsigned kind,
                         const struct id *id)
{
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, store, &s->id, t)
        if (task_is_live(t) && t->spec_version < s->spec_version &&
            uses(&(struct service_spec){ .task = t->spec }, kind, id))
            return true;
    return false;
}

bool rollback_needs(const struct store *store, unsigned kind, const struct id *id)
{
    const struct object *o = store_get(store, kind, id);
    bool is_needed = o != NULL && deploy_needs(store, kind, o);
    struct store_iter it;
    struct plan p;

    plan_init(&p, store, (struct control_time){ 0 }, NULL); /* only for reading */
    STORE_EACH (&it, store, OBJECT_SERVICE, struct service, s)
        if (s->previous_spec != NULL &&
            (uses(s->previous_spec, kind, id)
                 ? may_roll_back(&p, s)
                 : update_is_halted(s) && repair_needs(store, s, kind, id)))
            is_needed = true;
    plan_deinit(&p);
    return is_needed;
}

bool removed_network_is_needed(const struct store *store, const struct id *id)
{
    struct store_iter it;

    STORE_EACH_STORED (&it, store, OBJECT_SERVICE, struct service, s)
        if (uses(&s->spec, OBJECT_NETWORK, id))
            return true;
    return rollback_needs(store, OBJECT_NETWORK, id);
}

/* --- After a rollback */

/* Gives a removed object its former name back, unless another object has that name. The search
 * goes through the plan, because this very plan may have given the name to another object. */
static void restore_name(struct plan *p, unsigned kind, char **name, char **former)
{
    struct objects_view all = plan_all(p, kind);

    if (str_is_empty(*former))
        return;
    for (size_t i = 0; i < all.count; i++)
        if (strcmp(object_name(kind, all.items[i]), *former) == 0)
            return;
    if (str_set(name, *former) < 0)
        p->err = -ENOMEM;
    str_clear(former);
}

static void restore(struct plan *p, unsigned kind, const char *id_text)
{
    struct id id;
    const struct object *o =
        id_parse(slice_of_str(id_text), &id) < 0 ? NULL : plan_get(p, kind, &id);
    struct network *n;
    struct secret *s;
    struct config *c;

    if (o == NULL || !object_is_removed(kind, o))
        return;
    n = kind == OBJECT_NETWORK ? plan_edit_network(p, &id) : NULL;
    s = kind == OBJECT_SECRET ? plan_edit_secret(p, &id) : NULL;
    c = kind == OBJECT_CONFIG ? plan_edit_config(p, &id) : NULL;
    if (n != NULL) {
        n->pending_delete = false;
        restore_name(p, kind, &n->spec.name, &n->former_name);
    } else if (s != NULL) {
        s->rotation.is_removed = false;
        restore_name(p, kind, &s->spec.name, &s->rotation.replaced_by);
    } else if (c != NULL) {
        c->rotation.is_removed = false;
        restore_name(p, kind, &c->spec.name, &c->rotation.replaced_by);
    }
}

void removed_restore(struct plan *p, const struct service *s)
{
    struct data_reference ref;

    if (s == NULL)
        return;
    for (size_t i = 0; i < s->spec.task.networks.count; i++)
        restore(p, OBJECT_NETWORK, s->spec.task.networks.items[i].target);
    for (unsigned kind = OBJECT_SECRET; kind <= OBJECT_CONFIG; kind++)
        for (size_t i = 0; data_reference_at(&s->spec.task, kind, i, &ref); i++)
            restore(p, kind, *ref.id);
}
