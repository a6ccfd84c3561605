/* Finds the specs of a deploy that admission would refuse, before the deploy changes anything.
 *
 * The specs go through the real admission, one after the other, in a scratch copy of the store. So
 * there is no second set of rules, and conflicts between two services of the request are found too.
 * The copy has no tasks, which are most of a store. A refusal that depends on them, or on a later
 * change of the cluster, still comes at its service's step. */
#include <errno.h>

#include "base/err.h"
#include "node/manager/admission/impl.h"
#include "node/manager/stacks/impl.h"

struct rehearsal {
    struct admit a; /* on the scratch store */
    struct store *store;
    struct transaction changes;
    const char *stack;
    const struct stack_request *request;
};

static int load(struct rehearsal *r, unsigned kind, const struct object *o)
{
    struct buf bytes;
    int rc;

    buf_init(&bytes, SIZE_MAX / 2);
    rc = fields_encode(object_kind_type(kind), o, &bytes, NULL);
    if (rc == 0)
        rc = store_load_object(r->store, kind, buf_slice(&bytes));
    buf_deinit(&bytes);
    return rc;
}

/* Leaves out a service that the deploy removes. One that it changes loses its ports and host names,
 * because the deploy hands those over in whatever order is needed. */
static int load_service(struct rehearsal *r, const struct service *s)
{
    const struct stack_service *wanted =
        content_find(&(struct stack_content){ .services = r->request->services }, s->spec.name);
    struct service released;
    int rc;

    if (wanted == NULL && r->request->settings.prunes && is_of_stack(&s->spec.labels, r->stack))
        return 0;
    if (wanted == NULL || wanted->spec == NULL)
        return load(r, OBJECT_SERVICE, service_object(s));
    rc = fields_copy(&service_type, s, &released);
    if (rc < 0)
        return rc;
    fields_deinit(&service_endpoint_type, &released.endpoint);
    if (str_map_get(&released.spec.labels, LABEL_HTTPS_HOSTS) != NULL)
        rc = str_map_set(&released.spec.labels, LABEL_HTTPS_HOSTS, "");
    if (rc == 0)
        rc = load(r, OBJECT_SERVICE, service_object(&released));
    fields_deinit(&service_type, &released);
    return rc;
}

/* Stands in for a network, secret or config that the client would create first. */
static int load_stub(struct rehearsal *r, const struct stack_part *part)
{
    const struct id id = admit_fresh_id(&r->a);

    if (store_find_name(r->store, part->kind, part->name) != NULL)
        return 0;
    if (part->kind == STACK_NETWORK)
        return load(r, OBJECT_NETWORK,
                    network_object(&(struct network){ .id = id, .spec.name = part->name }));
    if (part->kind == STACK_SECRET)
        return load(r, OBJECT_SECRET,
                    secret_object(&(struct secret){ .id = id, .spec.name = part->name }));
    return load(r, OBJECT_CONFIG,
                config_object(&(struct config){ .id = id, .spec.name = part->name }));
}

static int load_cluster(struct rehearsal *r, const struct store *real)
{
    static const unsigned kinds[] = { OBJECT_CLUSTER, OBJECT_NODE,   OBJECT_NETWORK,
                                      OBJECT_SECRET,  OBJECT_CONFIG, OBJECT_VOLUME };
    const struct stack *st = stack_named(real, r->stack);
    const struct stack_revision *revision = st == NULL ? NULL : stack_revision(st, st->good);
    const struct object *good =
        revision == NULL ? NULL : store_get(real, OBJECT_STACK_CONTENT, &revision->content);
    struct store_iter it;
    int rc = 0;

    for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
        STORE_EACH (&it, real, kinds[i], struct object, o)
            rc = rc < 0 ? rc : load(r, kinds[i], o);
    /* The stack keeps the volumes of its good revision, also if the deploy removes the services that have them. */
    if (rc == 0 && good != NULL)
        rc = load(r, OBJECT_STACK, stack_object(st));
    if (rc == 0 && good != NULL)
        rc = load(r, OBJECT_STACK_CONTENT, good);
    STORE_EACH (&it, real, OBJECT_SERVICE, struct service, s)
        rc = rc < 0 ? rc : load_service(r, s);
    for (size_t i = 0; rc == 0 && i < r->request->created.count; i++)
        rc = load_stub(r, &r->request->created.items[i]);
    store_set_applied(r->store, store_applied(real));
    return rc;
}

static int apply(struct rehearsal *r)
{
    struct store_changes ignored;
    int rc;

    r->changes.at = r->a.wall;
    rc = store_apply(r->store, store_applied(r->store) + 1, &r->changes, &ignored, NULL);
    fields_deinit(&transaction_type, &r->changes);
    return rc;
}

/* Gives the service the ports that its spec names, as the leader would. */
static int hold_ports(struct rehearsal *r, const char *name)
{
    struct service s = *service_named(r->store, name); /* borrows */
    int rc;

    if (s.spec.endpoint == NULL || s.spec.endpoint->ports.count == 0)
        return 0;
    s.endpoint.ports = s.spec.endpoint->ports;
    rc = transaction_update(&r->changes, OBJECT_SERVICE, service_object(&s));
    return rc < 0 ? rc : apply(r);
}

static int try_service(struct rehearsal *r, const struct stack_service *wanted)
{
    const struct service *live = service_named(r->store, wanted->name);
    struct service_spec spec;
    struct id id;
    int rc = fields_copy(&service_spec_type, wanted->spec, &spec);

    if (rc < 0)
        return rc;
    rc = spec_find_data(&r->a, &spec);
    if (rc == 0)
        rc = live == NULL ? admit_service_create(&r->a, &spec, &id)
                          : admit_service_update(&r->a, &live->id, live->version.index, &spec);
    fields_deinit(&service_spec_type, &spec);
    if (rc == 0)
        rc = apply(r);
    if (rc == 0)
        rc = hold_ports(r, wanted->name);
    if (rc == 0 || rc == -ENOMEM)
        return rc;
    if (r->a.err->text[0] == '\0')
        errmsg_set(r->a.err, rc, "%s", err_text(rc));
    /* A client takes a conflict for another deploy that has come between, and would try again. */
    return errmsg_prefix(r->a.err, ERR_INVALID, "service %s", wanted->name);
}

int rehearse(struct admit *a, const char *stack, const struct stack_request *request)
{
    struct rehearsal r = { .a = *a, .stack = stack, .request = request };
    int rc = store_new(&r.store);

    if (rc < 0)
        return rc;
    r.a.store = r.store;
    r.a.out = &r.changes;
    rc = load_cluster(&r, a->store);
    for (size_t i = 0; rc == 0 && i < request->services.count; i++)
        if (request->services.items[i].spec != NULL)
            rc = try_service(&r, &request->services.items[i]);
    fields_deinit(&transaction_type, &r.changes);
    store_free(r.store);
    return rc;
}
