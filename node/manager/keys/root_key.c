/* Completes a rotation of the root CA key once every node has a certificate from the new one. */
#include "node/manager/keys/root_key.h"

#include <sodium.h>
#include <string.h>

static bool have_all_renewed(struct plan *p, const struct ca_root *newest)
{
    struct objects_view nodes = plan_all(p, OBJECT_NODE);

    for (size_t i = 0; i < nodes.count; i++) {
        const struct node *n = object_node(nodes.items[i]);

        if (memcmp(n->description.issuer, newest->public_key, sizeof(newest->public_key)) != 0)
            return false;
    }
    return true;
}

/* The rest of a token is public. Who knew the old secrets does not know the new root's secret key. */
static void replace_secret(struct bytes *secret, const struct ca_root *root)
{
    uint8_t next[crypto_generichash_BYTES];

    if (secret->len == 0 || secret->len > sizeof(next))
        return;
    (void)crypto_generichash(next, sizeof(next), secret->ptr, secret->len, root->secret_key.ptr,
                             root->secret_key.len); /* the field's limit is that of a key */
    memcpy(secret->ptr, next, secret->len);
    sodium_memzero(next, sizeof(next));
}

void roots_reconcile(struct plan *p)
{
    const struct cluster *seen = store_the_cluster(p->store);
    struct cluster *c;

    if (seen == NULL || seen->roots.count < 2 || !have_all_renewed(p, &seen->roots.items[0]))
        return;
    c = plan_edit_cluster(p, &seen->id);
    if (c == NULL)
        return; /* no memory: the plan says so */
    while (c->roots.count > 1)
        fields_deinit(&ca_root_type, &c->roots.items[--c->roots.count]);
    replace_secret(&c->join.worker, &c->roots.items[0]);
    replace_secret(&c->join.manager, &c->roots.items[0]);
}
