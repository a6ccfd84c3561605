/* Admits requests about grants, which give roles of the API. */
#include <stdio.h>

#include "base/err.h"
#include "node/manager/admission/impl.h"
#include "node/manager/scope/scope.h"

static int check_credential(struct admit *a, const struct grant *g)
{
    const struct grant *holder = store_find_grant(a->store, &g->credential);
    const char *kind = enum_text(&credential_kind_names, (int)g->credential.kind);

    if (fields_equal(&credential_type, &g->credential,
                     &(struct credential){ .kind = g->credential.kind }))
        return refuse(a, ERR_INVALID, "Credential.Digest: the SHA-256 of the %s is missing", kind);
    if (holder != NULL)
        return refuse(a, ERR_EXISTS, "this %s has the grant %s already; revoke that first", kind,
                      holder->name);
    if (g->credential.kind == CREDENTIAL_TOKEN && g->expires_at == 0)
        return refuse(a, ERR_INVALID, "ExpiresAt: the grant of a token must expire");
    if (grant_is_expired(g, a->wall))
        return refuse(a, ERR_INVALID, "ExpiresAt: the grant would have expired already");
    return 0;
}

/* Two requests at once may both find the credential free. With an id that follows from the credential,
 * the store takes only one, so that a revocation never leaves a second grant behind. */
static struct id id_of(const struct credential *c)
{
    struct prng bits;
    struct admit seeded = { .ids = &bits };

    prng_init(&bits, fields_hash(&credential_type, c));
    return admit_fresh_id(&seeded);
}

int admit_grant_create(struct admit *a, const struct grant *asked, struct id *out_id)
{
    char author[GRANT_AUTHOR_LEN_MAX + 1];
    struct grant g = { .id = id_of(&asked->credential),
                       .name = asked->name,
                       .role = asked->role,
                       .scope = asked->scope,
                       .limits = asked->limits,
                       .credential = asked->credential,
                       .expires_at = asked->expires_at,
                       .author = author };
    int rc = check_name(a, "grant", g.name);

    (void)snprintf(author, sizeof(author), "%s", str_or_empty(a->author)); /* it is ASCII */
    if (rc == 0)
        rc = scope_check_grant(&g, a->err);
    if (rc == 0)
        rc = check_free_name(a, OBJECT_GRANT, g.name);
    if (rc == 0)
        rc = check_credential(a, &g);
    if (rc == 0 && store_count(a->store, OBJECT_GRANT) >= GRANTS_MAX)
        rc = refuse(a, ERR_CONFLICT, "the cluster has %d grants, which is the limit; revoke some",
                    GRANTS_MAX);
    if (rc == 0)
        rc = transaction_create(a->out, OBJECT_GRANT, grant_object(&g));
    if (rc == 0)
        *out_id = g.id;
    return rc;
}

static int refuse_unknown(struct admit *a, const char *name)
{
    return refuse(a, ERR_NOT_FOUND, "grant %.64s not found; `shoal access ls` lists the grants",
                  name);
}

int admit_grant_resume(struct admit *a, const char *name)
{
    const struct grant *g = object_grant(store_find_name(a->store, OBJECT_GRANT, name));
    struct grant changed;

    if (g == NULL)
        return refuse_unknown(a, name);
    changed = *g; /* borrows */
    if (g->is_suspended)
        changed.expires_at = g->own_expiry;
    changed.is_suspended = false;
    changed.own_expiry = 0;
    return transaction_update(a->out, OBJECT_GRANT, grant_object(&changed));
}

int admit_grant_revoke(struct admit *a, const char *name)
{
    const struct object *g = store_find_name(a->store, OBJECT_GRANT, name);
    struct cluster changed;
    int rc;

    if (g == NULL)
        return refuse_unknown(a, name);
    rc = transaction_remove(a->out, OBJECT_GRANT, g);
    if (rc < 0 || object_grant(g)->role != ACCESS_DEPLOY ||
        store_the_cluster(a->store)->had_pipeline)
        return rc;
    /* The images that the grant has built outlast it. */
    changed = *store_the_cluster(a->store); /* borrows */
    changed.had_pipeline = true;
    return transaction_update(a->out, OBJECT_CLUSTER, cluster_object(&changed));
}
