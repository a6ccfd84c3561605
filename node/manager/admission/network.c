/* Admits requests about networks. */
#include <string.h>

#include "base/err.h"
#include "base/text/parse.h"
#include "node/manager/admission/impl.h"
#include "node/manager/allocator/allocate.h"
#include "node/manager/allocator/claims.h"
#include "node/manager/allocator/host_networks.h"
#include "node/manager/policy/removed.h"
#include "overlaynet/address/ipam.h"

/* A stored cluster may have several. `except` may be NULL. */
static const struct network *find_ingress(const struct admit *a, const struct network *except)
{
    struct store_iter it;

    STORE_EACH (&it, a->store, OBJECT_NETWORK, struct network, n)
        if (n != except && n->spec.ingress && !n->pending_delete)
            return n;
    return NULL;
}

int check_has_ingress(struct admit *a, const struct service_spec *spec, const struct id *service)
{
    const struct service *now = store_service(a->store, service);

    if (!service_uses_ingress(spec) || (now != NULL && service_uses_ingress(&now->spec)) ||
        find_ingress(a, NULL) != NULL)
        return 0;
    return refuse(a, ERR_INVALID,
                  "EndpointSpec.Ports: no ingress network is present; create one with `docker "
                  "network create -d overlay --ingress ingress`, or publish with mode=host");
}

/* --- Creation */

static int mark_removed(struct admit *a, const struct network *n);

/* The ingress network, if it overlaps a host's addresses or routes: a new one replaces it. */
static const struct network *find_replaced(const struct admit *a, const struct network_spec *spec)
{
    const struct network *ingress = spec->ingress ? find_ingress(a, NULL) : NULL;
    struct store_iter it;

    if (ingress == NULL)
        return NULL;
    STORE_EACH (&it, a->store, OBJECT_NODE, struct node, n)
        if (host_overlap_find(n, ingress).kind != HOST_OVERLAP_NONE)
            return ingress;
    return NULL;
}

/* A task cannot change its networks, so those with ports are replaced; jobs are not run again. */
static int retire_ingress(struct admit *a, const struct network *old)
{
    struct store_iter it;
    int rc = mark_removed(a, old);

    STORE_EACH (&it, a->store, OBJECT_SERVICE, struct service, s) {
        struct service_spec spec = s->spec; /* borrowed */

        spec.task.force_update++;
        if (rc == 0 && !s->pending_delete && service_uses_ingress(&spec) &&
            spec.mode.replicated_job == NULL && spec.mode.global_job == NULL)
            rc = admit_service_update(a, &s->id, s->version.index, &spec);
    }
    return rc;
}

static int check_is_new(struct admit *a, const struct network_spec *spec,
                        const struct network *replaced)
{
    const struct network *ingress = spec->ingress ? find_ingress(a, replaced) : NULL;
    const struct network *named =
        object_network(store_find_name(a->store, OBJECT_NETWORK, spec->name));

    if (named != NULL && named != replaced)
        return refuse(a, ERR_EXISTS, "network with name %s already exists", spec->name);
    if (ingress != NULL)
        return refuse(a, ERR_EXISTS, "ingress network %s is already present; remove it first",
                      ingress->spec.name);
    return 0;
}

/* A network that is about to be removed does not count: the new one gets its subnet afterwards. */
static int check_subnets(struct admit *a, const struct network_spec *spec)
{
    for (size_t i = 0; spec->ipam != NULL && i < spec->ipam->configs.count; i++) {
        const struct subnet_config *c = &spec->ipam->configs.items[i];
        struct ip_prefix wanted;
        struct store_iter it;

        if (str_is_empty(c->subnet))
            continue;
        if (ip_prefix_parse(slice_of_str(c->subnet), &wanted) < 0)
            return refuse(a, ERR_INVALID, "subnet %.60s: must be a network such as 10.1.0.0/24",
                          c->subnet);
        STORE_EACH (&it, a->store, OBJECT_NETWORK, struct network, n)
            for (size_t j = 0; !n->pending_delete && j < n->subnets.count; j++) {
                struct ip_prefix other;

                if (!str_is_empty(n->subnets.items[j].subnet) &&
                    ip_prefix_parse(slice_of_str(n->subnets.items[j].subnet), &other) == 0 &&
                    ip_prefix_overlap(&wanted, &other))
                    return refuse(a, ERR_CONFLICT, "subnet %.60s overlaps %s of network %s",
                                  c->subnet, n->subnets.items[j].subnet, n->spec.name);
            }
    }
    return 0;
}

static int check_ranges(struct admit *a, const struct network_spec *spec)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && spec->ipam != NULL && i < spec->ipam->configs.count; i++) {
        const struct subnet_config *c = &spec->ipam->configs.items[i];
        struct ip_prefix subnet = { 0 }, range;

        IGNORE(ip_prefix_parse(slice_of_str(str_or_empty(c->subnet)), &subnet)); /* or none */
        rc = ipam_range_parse(c->ip_range, &subnet, &range, a->err);
        if (rc == 0)
            rc = ipam_check_auxiliary(&c->auxiliary, &subnet, a->err);
    }
    return rc;
}

static bool is_switched_off(const struct network_spec *spec)
{
    const char *value = str_map_get(&spec->options, "encrypted");

    return value != NULL && (strcmp(value, "false") == 0 || strcmp(value, "0") == 0);
}

int admit_network_create(struct admit *a, const struct network_spec *spec, struct id *out_id)
{
    struct network n = { .id = admit_fresh_id(a), .encrypted = !is_switched_off(spec) };
    const char *mtu = str_map_get(&spec->options, "com.docker.network.driver.mtu");
    const struct network *replaced = find_replaced(a, spec);
    int rc = check_name(a, "network", spec->name);

    if (rc == 0)
        rc = check_is_new(a, spec, replaced);
    if (rc == 0 && !str_is_empty(spec->driver) && strcmp(spec->driver, "overlay") != 0)
        rc = refuse(a, ERR_INVALID,
                    "network driver %.60s is not supported: a network of the cluster must be an "
                    "overlay network",
                    spec->driver);
    if (rc == 0)
        rc = check_subnets(a, spec);
    if (rc == 0)
        rc = check_ranges(a, spec);
    if (rc == 0 && replaced != NULL)
        rc = retire_ingress(a, replaced);
    if (rc < 0)
        return rc;
    if (mtu != NULL)
        n.mtu = (uint32_t)MIN(leading_uint(mtu), 65535ul);
    rc = fields_copy(&network_spec_type, spec, &n.spec);
    n.spec.enable_ipv6 = n.spec.enable_ipv6 || n.spec.ingress; /* as create_ingress() */
    /* Who names the scope wants a network for services: it is closed unless it is attachable. */
    if (rc == 0 && str_is_empty(spec->driver) && !str_is_empty(spec->scope))
        rc = str_set(&n.spec.driver, "overlay");
    if (rc == 0)
        rc = str_set(&n.spec.scope, "swarm");
    if (rc == 0)
        rc = transaction_create(a->out, OBJECT_NETWORK, network_object(&n));
    *out_id = n.id;
    fields_deinit(&network_type, &n);
    return rc;
}

/* --- Removal */

/* Its service may have left the network, but the update has not reached this task yet. It needs
 * the ingress network only as long as the service publishes ports. */
static bool is_wanted_on(const struct admit *a, const struct task *t, const struct network *n)
{
    const struct service *s = store_service(a->store, &t->service_id);

    return task_is_live(t) && s != NULL && task_is_attached(t, &n->id) &&
           (!n->spec.ingress || service_uses_ingress(&s->spec));
}

static int check_ingress_is_spare(struct admit *a, const struct network *n)
{
    struct store_iter it;

    if (!n->spec.ingress || find_ingress(a, n) != NULL)
        return 0;
    STORE_EACH (&it, a->store, OBJECT_SERVICE, struct service, s)
        if (service_uses_ingress(&s->spec))
            return refuse(a, ERR_IN_USE,
                          "ingress network cannot be removed because service %s publishes ports: "
                          "it is in use",
                          s->spec.name);
    return 0;
}

/* The name becomes free at once: it is replaced by the id. */
static int mark_removed(struct admit *a, const struct network *n)
{
    struct network copy;
    int rc = fields_copy(&network_type, n, &copy);

    if (rc < 0)
        return rc;
    copy.pending_delete = true;
    rc = str_set(&copy.former_name, n->spec.name);
    if (rc == 0)
        rc = str_set(&copy.spec.name, n->id.text);
    if (rc == 0)
        rc = transaction_update(a->out, OBJECT_NETWORK, network_object(&copy));
    fields_deinit(&network_type, &copy);
    return rc;
}

int admit_network_remove(struct admit *a, const struct id *id)
{
    const struct network *n = store_network(a->store, id);
    const struct node *holder = claims_holder(a->store, id);
    bool has_tasks = false;
    struct store_iter it;

    if (n == NULL || n->pending_delete)
        return refuse(a, ERR_NOT_FOUND, "network %s not found", id->text);
    if (holder != NULL)
        return refuse(a, ERR_IN_USE, "network %s is in use by a container on node %s", n->spec.name,
                      holder->id.text);
    if (check_ingress_is_spare(a, n) < 0)
        return ERR_IN_USE;
    STORE_EACH_STORED (&it, a->store, OBJECT_SERVICE, struct service, s)
        if (network_targets_have(&s->spec.task.networks, id->text) ||
            network_targets_have(&s->spec.networks, id->text))
            return refuse(a, ERR_IN_USE, "network %s is in use by service %s", n->spec.name,
                          s->spec.name);
    STORE_EACH (&it, a->store, OBJECT_TASK, struct task, t) {
        if (is_wanted_on(a, t, n))
            return refuse(a, ERR_IN_USE, "network %s is in use by task %s", n->spec.name,
                          t->id.text);
        has_tasks = has_tasks || task_is_attached(t, id);
    }
    return has_tasks || rollback_needs(a->store, OBJECT_NETWORK, id)
               ? mark_removed(a, n)
               : transaction_remove(a->out, OBJECT_NETWORK, network_object(n));
}
