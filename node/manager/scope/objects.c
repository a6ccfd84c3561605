/* Decides which objects a grant may see, use and change.
 *
 *   - A grant sees and may use the objects that carry the label of one of its stacks, and the
 *     objects that its scope lists by name. It also sees all nodes.
 *   - A grant owns, and so may change, only the objects that have both such a label and a name that
 *     belongs to its stacks (names.c). The label alone is not enough: a client chooses the labels
 *     of what it creates, and could occupy a name that another stack uses. */
#include <string.h>

#include "node/manager/policy/data_versions.h"
#include "node/manager/policy/removed.h"
#include "node/manager/scope/impl.h"
#include "node/shared/object/one_off.h"

/* Returns the name of the stack that the object belongs to, or "" if there is none. A task belongs
 * to the stack of its service. A job that checks canaries belongs to the stack of the service that
 * it checks. A one-off command belongs to the admin who runs it, and to no stack. `o` may be NULL. */
const char *scope_stack_of(const struct store *s, unsigned kind, const struct object *o)
{
    switch (o == NULL ? 0 : kind) {
    case OBJECT_STACK:
        return object_name(kind, o);
    case OBJECT_TASK:
        return scope_stack_of(s, OBJECT_SERVICE,
                              store_get(s, OBJECT_SERVICE, &object_task(o)->service_id));
    case OBJECT_SERVICE: {
        const struct service *checked = store_service(s, &object_service(o)->checks);

        if (service_is_one_off(object_service(o)))
            return "";
        return stack_of(checked != NULL ? &checked->spec : &object_service(o)->spec);
    }
    case OBJECT_NETWORK:
        return str_or_empty(str_map_get(&object_network(o)->spec.labels, STACK_LABEL));
    case OBJECT_SECRET:
        return str_or_empty(str_map_get(&object_secret(o)->spec.labels, STACK_LABEL));
    case OBJECT_CONFIG:
        return str_or_empty(str_map_get(&object_config(o)->spec.labels, STACK_LABEL));
    default:
        return "";
    }
}

/* Returns the name by which users know the object. A rotated or removed object is kept under
 * another name for rollbacks, but access to it still depends on its original name. */
static const char *name_of(unsigned kind, const struct object *o)
{
    const char *former = NULL;

    if (kind == OBJECT_NETWORK)
        former = object_network(o)->former_name;
    if (kind == OBJECT_SECRET || kind == OBJECT_CONFIG)
        former = rotation_of(kind, o)->replaced_by;
    return str_or(former, str_or_empty(object_name(kind, o)));
}

static bool is_listed(const struct scope *s, unsigned kind, const char *name)
{
    return (kind == OBJECT_SERVICE && scope_lists(&s->services, name)) ||
           (kind == OBJECT_NETWORK && scope_lists(&s->networks, name)) ||
           (kind == OBJECT_SECRET && scope_lists(&s->secrets, name)) ||
           (kind == OBJECT_CONFIG && scope_lists(&s->configs, name));
}

/* Every grant sees the network of the HTTPS proxy. Stored specs refer to that network by ID, and a
 * client must resolve the ID to compare the specs with its stack file. */
bool scope_sees(const struct store *s, const struct grant *g, unsigned kind, const struct object *o)
{
    if (kind == OBJECT_SERVICE && service_is_one_off(object_service(o)))
        return false; /* hidden even if a pattern in the grant matches its name */
    return kind == OBJECT_NODE || scope_has_stack(g, scope_stack_of(s, kind, o)) ||
           is_listed(&g->scope, kind, name_of(kind, o)) ||
           (kind == OBJECT_NETWORK && strcmp(name_of(kind, o), HTTPS_PROXY) == 0);
}

/* Two kinds of object need no name of the form STACK_NAME: a stack itself, and a job that checks
 * canaries, whose name the managers choose. */
bool scope_owns(const struct scope_check *sc, unsigned kind, const struct object *o)
{
    return scope_has_stack(sc->grant, scope_stack_of(sc->store, kind, o)) &&
           (kind == OBJECT_STACK ||
            (kind == OBJECT_SERVICE && !id_is_none(&object_service(o)->checks)) ||
            scope_owns_object_name(sc, kind, name_of(kind, o)));
}

const char *scope_nearest_stack(const struct scope_check *sc, unsigned kind, const struct object *o)
{
    const char *stack = scope_stack_of(sc->store, kind, o);

    return scope_has_stack(sc->grant, stack) ? stack : sc->grant->scope.stacks.items[0];
}

/* Finds the object that a reference means. The result must be the object that the leader will find
 * in resolve_targets() and spec_find_data(), or one object would be checked and another used. The
 * reference is tried as an ID, as a name, as the prefix of a network's ID, and as the name of a
 * removed object that is kept for a rollback. */
const struct object *scope_find(const struct scope_check *sc, unsigned kind, const char *reference)
{
    const struct object *o = NULL;
    struct store_iter it;
    struct id id;

    if ((!sc->is_by_name || kind == OBJECT_NETWORK) && id_parse(slice_of_str(reference), &id) == 0)
        o = store_get(sc->store, kind, &id);
    if (o == NULL)
        o = store_find_name(sc->store, kind, reference);
    STORE_EACH (&it, sc->store, OBJECT_NETWORK, struct object, n) {
        if (o != NULL || kind != OBJECT_NETWORK)
            break;
        if (strncmp(n->id.text, reference, strlen(reference)) == 0)
            o = n;
    }
    return o != NULL ? o : removed_find_name(sc->store, kind, reference);
}

/* Checks that a spec may refer to a network, secret or config.
 *
 * If the object does not exist, a reference by ID is harmless, because IDs are never reused. A
 * reference by name must be a name of the grant's stacks or be listed in its scope, because another
 * stack could create an object of that name before the leader resolves the reference. */
int scope_check_reference(const struct scope_check *sc, unsigned kind, const char *reference)
{
    const struct object *o = scope_find(sc, kind, reference);
    const char *name = o == NULL ? reference : name_of(kind, o);

    if (is_listed(&sc->grant->scope, kind, name) ||
        (o != NULL ? scope_has_stack(sc->grant, scope_stack_of(sc->store, kind, o))
                   : !sc->is_by_name || scope_owns_name(sc, name)))
        return 0;
    return scope_refuse_unlisted(sc, object_kind_text(kind), name);
}
