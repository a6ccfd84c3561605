/* node/manager/allocator/claims.c - Gives standalone containers the addresses that their nodes
 * claim. */
#include "node/manager/allocator/claims.h"

#include "base/err.h"
#include "node/manager/plan/plan.h"
#include "overlaynet/address/ipam.h"

const struct node *claims_holder(const struct store *s, const struct id *network_id)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        for (size_t i = 0; n->status.state == NODE_READY && i < n->claims.count; i++)
            if (id_equal(&n->claims.items[i].network_id, network_id))
                return n;
    return NULL;
}

int claims_network(const struct store *s, const char *key, const struct network **out,
                   struct errmsg *why)
{
    const struct network *n = object_network(store_find_name(s, OBJECT_NETWORK, key));
    struct id id;

    if (n == NULL && id_parse(slice_of_str(key), &id) == 0)
        n = store_network(s, &id);
    *out = n;
    if (n == NULL || n->pending_delete)
        return errmsg_set(why, ERR_NOT_FOUND, "network %s not found", key);
    /* Without a driver, Docker would have made it a network for containers. */
    if ((!n->spec.attachable && !str_is_empty(n->spec.driver)) || n->spec.ingress)
        return errmsg_set(why, ERR_FORBIDDEN,
                          "network %s not manually attachable; create it with --attachable", key);
    return 0;
}

/* --- Answers */

/* The address in *text, or else any. */
static int lease(struct ipam *ipam, const struct claim *c, uint8_t family, char **text,
                 struct errmsg *why)
{
    struct slice network = id_slice(&c->network_id), owner = id_slice(&c->id);
    char buffer[IP_TEXT_MAX];
    struct ip_addr addr;
    int rc;

    if (str_is_empty(*text))
        rc = ipam_allocate(ipam, network, owner, family, &addr, why);
    else if (ip_parse(slice_of_str(*text), &addr) == 0 && addr.len == family)
        rc = ipam_reserve(ipam, network, owner, &addr, why);
    else
        return errmsg_set(why, ERR_INVALID, "address %s: must be an IPv%d address", *text,
                          family == IP4_LEN ? 4 : 6);
    if (rc == ERR_CONFLICT)
        return errmsg_prefix(why, rc, "Address already in use");
    return rc < 0 ? rc : str_set(text, ip_format(&addr, buffer));
}

static int grant(struct ipam *ipam, const struct store *s, struct claim *c, struct errmsg *why)
{
    const struct ipam_network *subnets;
    const struct network *n;
    int rc = claims_network(s, c->network, &n, why);

    if (rc != 0 || n == NULL)
        return rc;
    subnets = ipam_network_get(ipam, id_slice(&n->id));
    if (subnets == NULL)
        return errmsg_set(why, ERR_EXHAUSTED, "network %s has no subnet: its pool is full",
                          c->network);
    /* Also keeps a node from claiming, and then freeing, the address of a task. */
    if (ipam_lookup(ipam, id_slice(&n->id), id_slice(&c->id), IP4_LEN).len != 0)
        return errmsg_set(why, ERR_EXISTS, "endpoint already exists in network %s", n->spec.name);
    c->network_id = n->id;
    rc = lease(ipam, c, IP4_LEN, &c->addr, why);
    if (rc == 0 && (!str_is_empty(c->addr6) || !ip_is_none(&subnets->subnet6.addr)))
        rc = lease(ipam, c, IP6_LEN, &c->addr6, why);
    if (rc < 0)
        ipam_release(ipam, id_slice(&n->id), id_slice(&c->id));
    return rc;
}

static int answer(struct ipam *ipam, const struct store *s, const struct claim *claim,
                  struct claim_list *answers)
{
    struct claim *c = LIST_ADD(answers);
    struct errmsg why = { "" };
    struct claim copy = *claim; /* borrows; the names stay in the description alone */
    int rc;

    copy.names = (struct str_list){ 0 };
    copy.refusal = NULL;
    if (c == NULL || fields_copy(&claim_type, &copy, c) < 0)
        return -ENOMEM;
    rc = grant(ipam, s, c, &why);
    if (rc == 0 || rc == -ENOMEM)
        return rc;
    c->network_id = (struct id){ 0 };
    return str_set(&c->refusal, why.text[0] != '\0' ? why.text : err_text(rc));
}

/* --- Nodes */

static bool is_current(const struct plan *p, const struct node *n, const struct claim *answered)
{
    return claim_find(&n->description.claims, &answered->id, answered->generation) != NULL &&
           (!str_is_empty(answered->refusal) || plan_get_network(p, &answered->network_id) != NULL);
}

static bool is_answered(const struct plan *p, const struct node *n)
{
    for (size_t i = 0; i < n->claims.count; i++)
        if (!is_current(p, n, &n->claims.items[i]))
            return false;
    return n->claims.count == n->description.claims.count;
}

void claims_reconcile(struct ipam *ipam, struct plan *p, const struct id *node_id)
{
    const struct node *seen = plan_get_node(p, node_id);
    struct node *n =
        seen == NULL || p->err < 0 || is_answered(p, seen) ? NULL : plan_edit_node(p, node_id);
    size_t kept = 0;

    if (n == NULL)
        return;
    for (size_t i = 0; i < n->claims.count; i++) {
        struct claim c = n->claims.items[i];

        if (is_current(p, n, &c)) {
            n->claims.items[kept++] = c;
            continue;
        }
        ipam_release(ipam, id_slice(&c.network_id), id_slice(&c.id));
        fields_deinit(&claim_type, &c);
    }
    n->claims.count = kept;
    for (size_t i = 0; p->err == 0 && i < n->description.claims.count; i++) {
        const struct claim *c = &n->description.claims.items[i];

        if (claim_find(&n->claims, &c->id, c->generation) == NULL)
            p->err = answer(ipam, p->store, c, &n->claims);
    }
}
