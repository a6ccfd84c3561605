/* node/worker/local/local_cluster.c - Connects standalone containers to attachable networks of the
 * cluster. Their addresses come from the managers, as answers to claims (node/shared/object/claim.h); the
 * network and its names come with the agent's assignment. */
#include "base/err.h"
#include "base/sys/clock.h"
#include "node/shared/object/node.h"
#include "node/worker/local/local_impl.h"

bool cluster_has_endpoints(const struct local_record *r)
{
    for (size_t i = 0; i < r->endpoints.count; i++)
        if (r->endpoints.items[i].is_of_cluster)
            return true;
    return false;
}

/* --- Claims */

static int add_names(const struct standalone *c, const struct local_endpoint *e,
                     struct str_list *out)
{
    const struct container_info *info = standalone_info(c);
    struct local_names names = { .count = 0 };
    int rc = 0;

    if (info != NULL)
        local_names(info->spec, e, &names);
    for (size_t i = 0; rc == 0 && i < names.count; i++)
        rc = str_list_append(out, names.items[i]);
    return rc;
}

/* It names the address that the container has, in case the managers have lost their answer. */
static int add_claim(const struct standalone *c, const struct local_endpoint *e,
                     struct claim_list *claims, struct errmsg *why)
{
    bool is_granted = !str_is_empty(e->leased.ip4);
    const struct local_addrs *addrs = is_granted ? &e->leased : &e->fixed;
    struct claim *claim;

    if (claims->count == CLAIMS_MAX)
        return errmsg_set(
            why, ERR_FULL,
            "this node has %d containers on networks of the cluster already; stop some",
            CLAIMS_MAX);
    claim = LIST_ADD(claims);
    if (claim == NULL)
        return -ENOMEM;
    claim->id = c->record.sandbox_id;
    claim->generation = e->generation;
    if (str_set(&claim->network, is_granted ? e->network_id.text : e->network) < 0 ||
        str_set(&claim->addr, addrs->ip4) < 0 || str_set(&claim->addr6, addrs->ip6) < 0)
        return -ENOMEM;
    return add_names(c, e, &claim->names);
}

static int add_claims(const struct standalone *c, struct claim_list *claims, struct errmsg *why)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < c->record.endpoints.count; i++)
        if (c->record.endpoints.items[i].generation != 0)
            rc = add_claim(c, &c->record.endpoints.items[i], claims, why);
    return rc;
}

static int send_claims(struct local *l, struct errmsg *why)
{
    struct node_description all = { 0 };
    struct map_iter it = { 0 };
    int rc = 0;

    while (rc == 0 && map_next(&l->containers, &it))
        rc = add_claims(it.value, &all.claims, why);
    LIST_EACH (link, &l->guests)
        if (rc == 0)
            rc = add_claims(&CONTAINER_OF(link, struct local_guest, link)->place, &all.claims, why);
    if (rc == 0)
        rc = l->cfg.claim(l->cfg.ctx, &all.claims);
    fields_deinit(&node_description_type, &all);
    return rc;
}

int cluster_claim(struct standalone *c, struct errmsg *why)
{
    struct local *l = c->local;

    for (size_t i = 0; i < c->record.endpoints.count; i++) {
        struct local_endpoint *e = &c->record.endpoints.items[i];

        if (e->is_of_cluster && e->generation == 0)
            e->generation = l->generation = MAX(l->generation + 1, (uint64_t)clock_wall());
    }
    return send_claims(l, why);
}

void cluster_withdraw(struct local *l, struct local_endpoint *e)
{
    struct errmsg why;

    e->generation = 0;
    fields_deinit(&local_addrs_type, &e->leased);
    IGNORE(send_claims(l, &why)); /* the next change sends all of them again */
}

/* --- Answers */

int cluster_take_answer(const struct standalone *c, struct local_endpoint *e, struct errmsg *why)
{
    const struct local_config *cfg = &c->local->cfg;
    const struct claim_list *answers = cfg->answers(cfg->ctx);
    const struct claim *answer;
    const struct network *n;

    if (answers == NULL)
        return errmsg_set(why, ERR_FORBIDDEN,
                          "Could not attach to network %s: this node is not part of a swarm",
                          e->network);
    answer = claim_find(answers, &c->record.sandbox_id, e->generation);
    if (answer != NULL && !str_is_empty(answer->refusal))
        return errmsg_set(why, ERR_FORBIDDEN, "Could not attach to network %s: %s", e->network,
                          answer->refusal);
    n = answer == NULL ? NULL : cfg->assigned_network(cfg->ctx, &answer->network_id);
    if (n == NULL)
        return errmsg_set(
            why, ERR_TIMEOUT,
            "Could not attach to network %s: no answer from the managers; they need a "
            "quorum",
            e->network);
    e->network_id = n->id;
    if (str_set(&e->network, n->spec.name) < 0 || str_set(&e->leased.ip4, answer->addr) < 0)
        return -ENOMEM;
    return str_set(&e->leased.ip6, answer->addr6);
}

static int take_answers(struct standalone *c, struct errmsg *why)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < c->record.endpoints.count; i++)
        if (c->record.endpoints.items[i].is_of_cluster)
            rc = cluster_take_answer(c, &c->record.endpoints.items[i], why);
    return rc;
}

int cluster_await(struct call *call, mono_ns deadline)
{
    int rc = take_answers(call->container, &call->why);

    if (rc != ERR_TIMEOUT)
        return rc;
    call->container->awaiting = call;
    call->deadline = deadline;
    local_wake(call->container->local);
    return STEP_WAITS;
}

mono_ns cluster_turn(struct standalone *c, mono_ns now)
{
    struct call *call = c->awaiting;
    struct errmsg why = { "" };
    int rc = ERR_CLOSED;

    if (call == NULL)
        return MONO_NEVER;
    if (c->local->phase != LOCAL_CLOSING &&
        (call->deadline != MONO_NEVER || standalone_is_running(c)))
        rc = take_answers(c, &why);
    if (rc == ERR_TIMEOUT && now < call->deadline)
        return call->deadline;
    c->awaiting = NULL;
    call_continue(call, rc, why.text);
    return MONO_NEVER;
}

bool cluster_is_refused(struct standalone *c)
{
    struct errmsg why;

    return c->record.is_connected && take_answers(c, &why) == ERR_FORBIDDEN;
}
