#include "node/member/member_list.h"

#include "base/err.h"

/* The map's values: it only holds pointers. */
static enum node_role worker = ROLE_WORKER, manager = ROLE_MANAGER;

void member_list_init(struct member_list *l)
{
    *l = (struct member_list){ .is_complete = false };
    omap_init(&l->roles);
    omap_init(&l->stopped);
}

void member_list_deinit(struct member_list *l)
{
    omap_deinit(&l->roles);
    omap_deinit(&l->stopped);
}

int member_list_set(struct member_list *l, const struct id *node, enum node_role role)
{
    return omap_set(&l->roles, id_slice(node), role == ROLE_MANAGER ? &manager : &worker);
}

void member_list_remove(struct member_list *l, const struct id *node)
{
    member_list_set_stopped(l, node, /*stopped=*/false);
    if (omap_remove(&l->roles, id_slice(node)) == NULL)
        return;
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

bool member_list_has_removed(const struct member_list *l, const struct id *node)
{
    for (size_t i = 0; i < MIN(l->removed_count, (size_t)MEMBER_LIST_REMOVED_MAX); i++)
        if (id_equal(&l->removed[i], node))
            return true;
    return false;
}

int member_list_admit(const struct member_list *l, const struct id *node, enum node_role *role)
{
    const enum node_role *listed = omap_get(&l->roles, id_slice(node));

    if (member_list_has_removed(l, node))
        return ERR_REMOVED;
    if (!l->is_complete || (!id_is_none(node) && id_equal(&l->leader, node)))
        return 0;
    if (listed == NULL)
        return ERR_UNAVAILABLE;
    if (*listed == ROLE_WORKER)
        *role = ROLE_WORKER;
    return 0;
}
