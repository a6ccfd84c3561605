/* Checks each change of a transaction against a grant with a scope, such as a CI pipeline's. The
 * first refusal rejects the whole transaction. names.c defines the terms.
 *
 * Invariants:
 *   - The grant owns each object both before and after the change. Otherwise a client could take
 *     over another stack's object, or move its own object into another stack.
 *   - Each spec that the change can cause to run passes the allow-list in specs.c. This includes
 *     the specs that a rollback would restore: the leader rolls back on its own authority, so a
 *     client could otherwise start a forbidden spec by making a deploy fail.
 *   - A kind of object that this file does not name cannot be changed. */
#include <errno.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/manager/scope/impl.h"
#include "node/shared/object/one_off.h"

/* Whether a spec is what the client has asked for, or what a rollback would restore. The difference
 * affects only the error message. */
enum spec_age { SPEC_ASKED, SPEC_EARLIER };

static int check_service(struct scope_check *sc, const struct service_spec *spec, enum spec_age age)
{
    int rc;

    if (spec == NULL)
        return 0;
    sc->service = spec;
    rc = scope_check_spec(sc, &service_spec_type, spec);
    if (rc != ERR_FORBIDDEN)
        return rc;
    return errmsg_prefix(sc->why, rc, "service %s%s", spec->name,
                         age == SPEC_EARLIER ? ", as it was before this change" : "");
}

/* Checks the specs that a revision of a stack stores. They refer to networks, secrets and configs
 * by name, and the leader resolves the names later. `c` may be NULL. */
static int check_content(struct scope_check *sc, const struct stack_content *c, enum spec_age age)
{
    int rc = 0;

    sc->is_by_name = true;
    for (size_t i = 0; rc == 0 && c != NULL && i < c->services.count; i++)
        rc = check_service(sc, c->services.items[i].spec, age);
    sc->is_by_name = false;
    return rc;
}

/* Refuses an object that the grant does not own. `o` is NULL if the object does not exist yet. */
static int check_owner(const struct scope_check *sc, unsigned kind, const struct object *o)
{
    const char *stack = scope_nearest_stack(sc, kind, o);

    if (o == NULL || scope_owns(sc, kind, o))
        return 0;
    return errmsg_set(sc->why, ERR_FORBIDDEN,
                      "%s %.100s is outside grant %s; it needs a name such as %s_NAME that is not "
                      "another stack's, and the label " STACK_LABEL "=%s",
                      object_kind_text(kind), str_or_empty(object_name(kind, o)), sc->grant->name,
                      stack, stack);
}

/* Checks an object as it will be after the change. */
static int check_result(struct scope_check *sc, unsigned kind, const struct object *o)
{
    const struct service *stored;
    const struct stack_revision *good;
    int rc = check_owner(sc, kind, o);

    switch (rc < 0 ? 0 : kind) {
    case OBJECT_SERVICE:
        stored = store_service(sc->store, &o->id);
        /* A change that keeps the spec starts nothing new, so the spec needs no check. A service
         * with canaries is the exception: promoting them keeps the spec's version, but rolls the
         * spec out to all tasks. */
        if (stored != NULL && stored->spec_version == object_service(o)->spec_version &&
            stored->canary == NULL)
            return 0;
        rc = check_service(sc, &object_service(o)->spec, SPEC_ASKED);
        return rc < 0 ? rc : check_service(sc, object_service(o)->previous_spec, SPEC_EARLIER);
    case OBJECT_STACK:
        /* A failed deploy returns to the last good revision, so the grant must allow that revision
         * too. */
        good = stack_revision(object_stack(o), object_stack(o)->good);
        return good == NULL ? 0
                            : check_content(sc, store_stack_content(sc->store, &good->content),
                                            SPEC_EARLIER);
    case OBJECT_NETWORK:
        return scope_check_spec(sc, &network_spec_type, &object_network(o)->spec);
    case OBJECT_SECRET:
        return scope_check_spec(sc, &secret_spec_type, &object_secret(o)->spec);
    case OBJECT_CONFIG:
        return scope_check_spec(sc, &config_spec_type, &object_config(o)->spec);
    default:
        return rc < 0 ? rc : scope_refuse_always(sc, "a change of a", object_kind_text(kind));
    }
}

/* Returns whether the object holds the saved specs of a removed stack. Saving those specs needs no
 * permission check, because it starts no containers. The specs are run only if an admin later
 * clones the stack. */
static bool is_record(unsigned kind, const struct object *o)
{
    return kind == OBJECT_STACK_CONTENT && !str_is_empty(object_stack_content(o)->removed_stack);
}

/* Checks one change. The changes are visited from last to first.
 *
 * A stack content (the specs of one revision) has no owner to check. It is created and removed only
 * together with a change of its stack, whose owner is checked. The last content in a transaction is
 * what the client has asked for; any content before it records the stack's earlier state. */
static int check_change(struct scope_check *sc, const struct change *c, enum spec_age *age)
{
    bool is_content = c->kind == OBJECT_STACK_CONTENT;
    int rc = is_content ? 0 : check_owner(sc, c->kind, store_get(sc->store, c->kind, &c->id));
    struct object *o;

    if (rc < 0 || c->op == CHANGE_REMOVE)
        return rc;
    o = object_new(c->kind);
    if (o == NULL)
        return -ENOMEM;
    rc = fields_decode(object_kind_type(c->kind), bytes_slice(&c->object), o, sc->why);
    if (rc == 0 && !is_record(c->kind, o))
        rc = is_content ? check_content(sc, object_stack_content(o), *age)
                        : check_result(sc, c->kind, o);
    if (is_content)
        *age = SPEC_EARLIER;
    object_free(c->kind, o);
    return rc;
}

/* Returns whether `c` removes a one-off job whose service is removed in the same transaction. The
 * permission check on the service then covers the job too. */
static bool ends_with_service(const struct store *s, const struct transaction *t,
                              const struct change *c)
{
    const struct service *job =
        c->kind == OBJECT_SERVICE && c->op == CHANGE_REMOVE ? store_service(s, &c->id) : NULL;

    for (size_t i = 0; service_is_one_off(job) && i < t->changes.count; i++) {
        const struct change *other = &t->changes.items[i];

        if (other->kind == OBJECT_SERVICE && other->op == CHANGE_REMOVE &&
            id_equal(&other->id, &job->checks))
            return true;
    }
    return false;
}

/* --- Limits */

struct request {
    struct object **objects; /* one for each change; NULL: it is not needed */
    struct scope_request asks;
};

/* Adds the spec of each service in the content to `asked`. If the content has no spec for a
 * service, the deploy keeps that service unchanged, even when pruning, so its stored spec is
 * added. */
static int note_content(const struct store *s, const struct stack_content *c, struct omap *asked)
{
    for (size_t i = 0; i < c->services.count; i++) {
        const struct stack_service *wanted = &c->services.items[i];
        const struct service *stored =
            object_service(store_find_name(s, OBJECT_SERVICE, wanted->name));
        const struct service_spec *spec = wanted->spec != NULL ? wanted->spec
                                          : stored != NULL     ? &stored->spec
                                                               : NULL;

        if (spec != NULL && omap_set(asked, slice_of_str(wanted->name), unconst(spec)) < 0)
            return -ENOMEM;
    }
    return 0;
}

/* Collects what the transaction asks for. Of several stack contents, only the last is the client's
 * request; the earlier contents record the stack's previous state. */
static int read_request(const struct scope_check *sc, const struct transaction *t,
                        struct request *r)
{
    bool has_content = false;
    int rc = 0;

    for (size_t i = t->changes.count; rc == 0 && i-- > 0;) {
        const struct change *c = &t->changes.items[i];
        struct object *o;

        if (c->op == CHANGE_REMOVE || (c->kind == OBJECT_STACK_CONTENT && has_content))
            continue;
        o = r->objects[i] = object_new(c->kind);
        rc = o == NULL
                 ? -ENOMEM
                 : fields_decode(object_kind_type(c->kind), bytes_slice(&c->object), o, sc->why);
        if (rc == 0 && c->kind == OBJECT_SERVICE)
            rc = omap_set(&r->asks.asked, slice_of_str(object_name(c->kind, o)),
                          unconst(&object_service(o)->spec));
        else if (rc == 0 && c->kind == OBJECT_STACK_CONTENT && !is_record(c->kind, o))
            rc = note_content(sc->store, object_stack_content(o), &r->asks.asked);
        if (rc == 0 && c->kind == OBJECT_STACK) {
            r->asks.stack = object_stack(o)->name;
            r->asks.prunes = object_stack(o)->deploy.settings.prunes;
        }
        has_content = has_content || c->kind == OBJECT_STACK_CONTENT;
    }
    return rc;
}

/* Returns 1 if the transaction is within the grant's limits and raises a limited sum, 0 if it
 * raises none, or an error. */
static int check_limits(const struct scope_check *sc, const struct transaction *t)
{
    struct request r = { .objects =
                             (struct object **)calloc(t->changes.count + 1, sizeof(*r.objects)),
                         .asks.stack = "" };
    int rc = r.objects == NULL ? -ENOMEM : read_request(sc, t, &r);

    if (rc == 0)
        rc = scope_check_limits(sc, &r.asks);
    for (size_t i = 0; r.objects != NULL && i < t->changes.count; i++)
        object_free(t->changes.items[i].kind, r.objects[i]);
    free((void *)r.objects);
    omap_deinit(&r.asks.asked);
    return rc;
}

int scope_check_changes(const struct store *s, const struct grant *g, const struct transaction *t,
                        struct errmsg *why)
{
    struct scope_check sc = { .store = s, .grant = g, .why = why };
    enum spec_age age = SPEC_ASKED;
    int rc = g->scope.stacks.count == 0 ? scope_refuse_unlisted(&sc, "stack", "NAME")
                                        : scope_check_init(&sc);

    for (size_t i = t->changes.count; rc == 0 && i-- > 0;)
        if (!ends_with_service(s, t, &t->changes.items[i]))
            rc = check_change(&sc, &t->changes.items[i], &age);
    if (rc == 0 && grant_has_limits(g))
        rc = check_limits(&sc, t);
    scope_check_deinit(&sc);
    return MIN(rc, 0);
}

/* Adds a write of the unchanged cluster object to a transaction that raises a limited sum. The
 * write raises the cluster's version, so of two concurrent transactions only the first applies. The
 * grant cannot be written instead, because its version must stay fixed: it distinguishes the grant
 * from an earlier grant of the same key. */
int scope_guard_limits(const struct store *s, const struct grant *g, struct transaction *t)
{
    const struct scope_check sc = { .store = s, .grant = g, .why = &(struct errmsg){ "" } };
    int rc = grant_has_limits(g) ? check_limits(&sc, t) : 0;

    return rc <= 0 ? rc
                   : transaction_update(t, OBJECT_CLUSTER, cluster_object(store_the_cluster(s)));
}
