/* node/daemon/member/member_list.c - Keeps the list of the cluster's members, and admits peers by it. */
#include "node/daemon/member/member_list.h"

#include <stdlib.h>
#include <string.h>

#include "base/collections/omap_records.h"
#include "base/err.h"

struct row {
    enum node_role role;
    uint8_t identity_key[CLUSTER_KEY_LEN], static_key[CLUSTER_KEY_LEN];
    char name[];
};

void member_list_init(struct member_list *l)
{
    *l = (struct member_list){ .is_complete = false };
    omap_init(&l->rows);
    omap_init(&l->stopped);
}

void member_list_deinit(struct member_list *l)
{
    omap_free_records(&l->rows);
    omap_deinit(&l->stopped);
}

int member_list_set(struct member_list *l, const struct peer *peer)
{
    const char *name = str_or(peer->hostname, peer->id.text);
    size_t size = strlen(name) + 1;
    struct row *old = omap_get(&l->rows, id_slice(&peer->id)), *row = malloc(sizeof(*row) + size);
    int rc;

    if (row == NULL)
        return -ENOMEM;
    row->role = peer->role;
    memcpy(row->identity_key, peer->identity_key, CLUSTER_KEY_LEN);
    memcpy(row->static_key, peer->static_key, CLUSTER_KEY_LEN);
    memcpy(row->name, name, size);
    rc = omap_set(&l->rows, id_slice(&peer->id), row);
    free(rc < 0 ? row : old);
    return rc;
}

void member_list_remove(struct member_list *l, const struct id *node)
{
    struct row *row = omap_remove(&l->rows, id_slice(node));

    member_list_set_stopped(l, node, /*stopped=*/false);
    if (row == NULL)
        return;
    free(row);
    l->removed[l->removed_count++ % MEMBER_LIST_REMOVED_MAX] = *node;
    if (id_equal(&l->leader, node))
        l->leader = (struct id){ "" };
}

void member_list_set_stopped(struct member_list *l, const struct id *node, bool stopped)
{
    if (!stopped)
        (void)omap_remove(&l->stopped, id_slice(node)); /* the list itself */
    else
        IGNORE(omap_set(&l->stopped, id_slice(node), l)); /* without memory: as any node */
}

bool member_list_is_stopped(const struct member_list *l, const struct id *node)
{
    return omap_get(&l->stopped, id_slice(node)) != NULL;
}

void member_list_complete(struct member_list *l)
{
    l->is_complete = true;
}

void member_list_set_leader(struct member_list *l, const struct id *node)
{
    l->leader = *node;
}

const char *member_list_name(const struct member_list *l, const struct id *node)
{
    const struct row *row = omap_get(&l->rows, id_slice(node));

    return row == NULL ? node->text : row->name;
}

bool member_list_has(const struct member_list *l, const struct id *node)
{
    return omap_get(&l->rows, id_slice(node)) != NULL;
}

bool member_list_has_other_keys(const struct member_list *l, const struct cert *cert)
{
    const struct row *row = omap_get(&l->rows, id_slice(&cert->node));

    return row != NULL && (memcmp(row->identity_key, cert->identity_key, CLUSTER_KEY_LEN) != 0 ||
                           memcmp(row->static_key, cert->static_key, CLUSTER_KEY_LEN) != 0);
}

bool member_list_has_static_key(const struct member_list *l, const struct id *node,
                                const uint8_t key[CLUSTER_KEY_LEN])
{
    const struct row *row = omap_get(&l->rows, id_slice(node));

    return row != NULL && memcmp(row->static_key, key, CLUSTER_KEY_LEN) == 0;
}

size_t member_list_count_others(const struct member_list *l, const struct id *self)
{
    return l->rows.count - member_list_has(l, self);
}

bool member_list_has_removed(const struct member_list *l, const struct id *node)
{
    for (size_t i = 0; i < MIN(l->removed_count, (size_t)MEMBER_LIST_REMOVED_MAX); i++)
        if (id_equal(&l->removed[i], node))
            return true;
    return false;
}

int member_list_admit(const struct member_list *l, const struct id *node, enum node_role *role)
{
    const struct row *listed = omap_get(&l->rows, id_slice(node));

    if (member_list_has_removed(l, node))
        return ERR_REMOVED;
    if (!l->is_complete || (!id_is_none(node) && id_equal(&l->leader, node)))
        return 0;
    if (listed == NULL)
        return ERR_UNAVAILABLE;
    if (listed->role == ROLE_WORKER)
        *role = ROLE_WORKER;
    return 0;
}
