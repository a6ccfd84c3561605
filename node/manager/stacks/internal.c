/* Lets a deploy make an existing network of its stack internal, and open it again.
 *
 * A task gets its way out when it starts. So the client names the network in LABEL_STACK_INTERNAL of each
 * service on it, and the deploy replaces the tasks. The network itself is open while a deploy that
 * changes it runs. If that deploy is undone, the labels of the earlier specs give the tasks what they had. */
#include "base/err.h"
#include "base/previous/previous.h"
#include "node/manager/admission/impl.h"
#include "node/manager/allocator/claims.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/stacks/impl.h"
#include "node/shared/object/allow.h"

static int set_internal(struct admit *a, const struct network *n, bool is_internal)
{
    struct network changed = *n; /* borrows */

    changed.spec.internal = is_internal;
    return transaction_update(a->out, OBJECT_NETWORK, network_object(&changed));
}

/* Whether one of the services will be confined to the network. One without a spec stays as it is. */
static bool will_confine(const struct store *s, const struct stack_content *wanted,
                         const struct network *n)
{
    for (size_t i = 0; i < wanted->services.count; i++) {
        const struct stack_service *w = &wanted->services.items[i];
        const struct service *live = service_named(s, w->name);

        if (w->spec != NULL ? allow_confines(&w->spec->task, n->spec.name)
                            : live != NULL && allow_confines(&live->spec.task, n->spec.name))
            return true;
    }
    return false;
}

/* Whether a service stays on the network, and loses its label for it. */
static bool releases(const struct store *s, const struct stack_content *wanted,
                     const struct network *n)
{
    for (size_t i = 0; i < wanted->services.count; i++) {
        const struct stack_service *w = &wanted->services.items[i];
        const struct service *live = service_named(s, w->name);

        if (w->spec != NULL && live != NULL && allow_confines(&live->spec.task, n->spec.name) &&
            network_targets_have(&w->spec->task.networks, n->spec.name))
            return true;
    }
    return false;
}

/* A container that the deploy does not replace would keep its way out. */
static int check_users(struct admit *a, const char *stack, const struct stack_request *r,
                       const struct network *n)
{
    const struct stack_content wanted = { .services = r->services };
    const struct node *holder = claims_holder(a->store, &n->id);
    struct store_iter it;

    if (previous_may_run(cluster_version(a->store)))
        return refuse(a, ERR_INVALID,
                      "network %s cannot become internal until all nodes are upgraded; finish the "
                      "upgrade, or give the network another `name`",
                      n->spec.name);
    if (holder != NULL)
        return refuse(a, ERR_INVALID,
                      "network %s cannot become internal while a standalone container on node %s "
                      "uses it; disconnect that container, deploy, and connect it again",
                      n->spec.name, node_name(holder));
    STORE_EACH (&it, a->store, OBJECT_SERVICE, struct service, s) {
        const struct stack_service *w = content_find(&wanted, s->spec.name);
        const bool stays = w != NULL ? w->spec == NULL
                                     : !r->settings.prunes || !is_of_stack(&s->spec.labels, stack);

        if (stays && !s->pending_delete && id_is_none(&s->checks) &&
            network_targets_have(&s->spec.task.networks, n->id.text) &&
            !allow_confines(&s->spec.task, n->spec.name))
            return refuse(a, ERR_INVALID,
                          "network %s cannot become internal while service %s uses it, which is "
                          "not in the files; take that service off the network, deploy, and add it "
                          "again",
                          n->spec.name, s->spec.name);
    }
    return 0;
}

int internal_begin(struct admit *a, const char *stack, const struct stack_request *r)
{
    const struct stack_content wanted = { .services = r->services };
    struct store_iter it;
    int rc = 0;

    STORE_EACH (&it, a->store, OBJECT_NETWORK, struct network, n) {
        if (rc < 0 || !is_of_stack(&n->spec.labels, stack))
            continue;
        if (will_confine(a->store, &wanted, n))
            rc = n->spec.internal ? 0 : check_users(a, stack, r, n);
        else if (n->spec.internal && releases(a->store, &wanted, n))
            rc = set_internal(a, n, false);
    }
    return rc;
}

int internal_end(struct admit *a, const struct stack *st, const struct stack_content *wanted)
{
    struct store_iter it;
    int rc = 0;

    STORE_EACH (&it, a->store, OBJECT_NETWORK, struct network, n)
        if (rc == 0 && !n->spec.internal && is_of_stack(&n->spec.labels, st->name) &&
            will_confine(a->store, wanted, n))
            rc = set_internal(a, n, true);
    return rc;
}
