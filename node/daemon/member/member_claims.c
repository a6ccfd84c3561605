/* node/daemon/member/member_claims.c - Asks the managers for the addresses of standalone containers on
 * networks of the cluster. These claims travel in this node's description, and the answers in its
 * cluster record. */
#include "node/daemon/member/member_impl.h"

int member_describe_claims(const struct member *m, struct node_description *out)
{
    struct node_description old = { .claims = out->claims }, copy;
    int rc = fields_copy(&node_description_type, &m->claimed, &copy);

    if (rc < 0)
        return rc;
    out->claims = copy.claims;
    fields_deinit(&node_description_type, &old);
    return 0;
}

int member_claim(struct member *m, struct claim_list *claims)
{
    struct node_description taken = { .claims = *claims };
    bool is_same = fields_equal(&node_description_type, &taken, &m->claimed);
    int rc;

    *claims = (struct claim_list){ 0 };
    fields_deinit(&node_description_type, &m->claimed);
    m->claimed = taken;
    if (is_same || m->agent == NULL)
        return 0;
    rc = member_describe_claims(m, &m->description);
    if (rc == 0 && m->state == MEMBER_ACTIVE)
        traffic_describe(m);
    return rc;
}

const struct claim_list *member_answers(const struct member *m)
{
    return m->identity.is_member || m->state == MEMBER_ERROR ? &m->record.claims : NULL;
}
