/* Checks each change of a transaction against a grant. The grant must own the object before and after it, and
 * be allowed its spec. That includes the specs that a rollback would return to, which the leader does unasked. */
#include <errno.h>

#include "base/err.h"
#include "node/manager/control/scope/impl.h"

enum spec_age { SPEC_ASKED, SPEC_EARLIER };

static int check_service(struct judge *j, const struct service_spec *spec, enum spec_age age)
{
    int rc;

    if (spec == NULL)
        return 0;
    j->service = spec;
    rc = judge_spec(j, &service_spec_type, spec);
    if (rc != ERR_FORBIDDEN)
        return rc;
    return errmsg_prefix(j->why, rc, "service %s%s", spec->name,
                         age == SPEC_EARLIER ? ", as it was before this change" : "");
}

static int check_content(struct judge *j, const struct stack_content *c, enum spec_age age)
{
    int rc = 0;

    j->is_by_name = true;
    for (size_t i = 0; rc == 0 && c != NULL && i < c->services.count; i++)
        rc = check_service(j, c->services.items[i].spec, age);
    j->is_by_name = false;
    return rc;
}

static int check_owner(const struct judge *j, unsigned kind, const struct object *o)
{
    const char *stack = judge_nearest_stack(j, kind, o);

    if (o == NULL || judge_owns(j, kind, o))
        return 0;
    return errmsg_set(j->why, ERR_FORBIDDEN,
                      "%s %.100s is outside grant %s; it needs a name such as %s_NAME that is not "
                      "another stack's, and the label " STACK_LABEL "=%s",
                      object_kind_text(kind), str_or_empty(object_name(kind, o)), j->grant->name,
                      stack, stack);
}

static int check_result(struct judge *j, unsigned kind, const struct object *o)
{
    const struct service *stored;
    const struct stack_revision *good;
    int rc = check_owner(j, kind, o);

    switch (rc < 0 ? 0 : kind) {
    case OBJECT_SERVICE:
        stored = store_service(j->store, &o->id);
        if (stored != NULL && stored->spec_version == object_service(o)->spec_version &&
            stored->canary == NULL)
            return 0; /* only its status changes, and promotes nothing */
        rc = check_service(j, &object_service(o)->spec, SPEC_ASKED);
        return rc < 0 ? rc : check_service(j, object_service(o)->previous_spec, SPEC_EARLIER);
    case OBJECT_STACK:
        good = stack_revision(object_stack(o), object_stack(o)->good);
        return good == NULL
                   ? 0
                   : check_content(j, store_stack_content(j->store, &good->content), SPEC_EARLIER);
    case OBJECT_NETWORK:
        return judge_spec(j, &network_spec_type, &object_network(o)->spec);
    case OBJECT_SECRET:
        return judge_spec(j, &secret_spec_type, &object_secret(o)->spec);
    case OBJECT_CONFIG:
        return judge_spec(j, &config_spec_type, &object_config(o)->spec);
    default:
        return rc < 0 ? rc : judge_forbids(j, "a change of a", object_kind_text(kind));
    }
}

/* A content has no owner, and comes and goes only with a change of its stack. The last one is what was asked. */
static int check_change(struct judge *j, const struct change *c, enum spec_age *age)
{
    bool is_content = c->kind == OBJECT_STACK_CONTENT;
    int rc = is_content ? 0 : check_owner(j, c->kind, store_get(j->store, c->kind, &c->id));
    struct object *o;

    if (rc < 0 || c->op == CHANGE_REMOVE)
        return rc;
    o = object_new(c->kind);
    if (o == NULL)
        return -ENOMEM;
    rc = fields_decode(object_kind_type(c->kind), bytes_slice(&c->object), o, j->why);
    if (rc == 0)
        rc = is_content ? check_content(j, object_stack_content(o), *age)
                        : check_result(j, c->kind, o);
    if (is_content)
        *age = SPEC_EARLIER;
    object_free(c->kind, o);
    return rc;
}

int scope_check_changes(const struct store *s, const struct grant *g, const struct transaction *t,
                        struct errmsg *why)
{
    struct judge j = { .store = s, .grant = g, .why = why };
    enum spec_age age = SPEC_ASKED;
    int rc = g->scope.stacks.count == 0 ? judge_lacks(&j, "stack", "NAME") : judge_init(&j);

    for (size_t i = t->changes.count; rc == 0 && i-- > 0;)
        rc = check_change(&j, &t->changes.items[i], &age);
    judge_deinit(&j);
    return rc;
}
