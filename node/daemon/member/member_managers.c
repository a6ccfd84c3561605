/* node/daemon/member/member_managers.c - Keeps the list of managers on disk, for the next start and for
 * certificate renewals. The list follows the cluster, because the managers of the time of joining
 * may all have been replaced. */
#include <string.h>

#include "node/daemon/member/member_impl.h"

static size_t find(const struct member *m, const struct id *node)
{
    size_t i = 0;

    while (i < m->file.managers.count && strcmp(m->file.managers.items[i], node->text) != 0)
        i++;
    return i;
}

struct str_list managers_address(const struct member *m, const struct id *node)
{
    size_t i = find(m, node);

    if (i >= m->file.managers.count || m->file.managers.count != m->file.manager_addrs.count)
        return (struct str_list){ 0 };
    return (struct str_list){ .items = &m->file.manager_addrs.items[i], .count = 1 };
}

void managers_add(struct member *m, const struct peer *peer)
{
    size_t i = find(m, &peer->id);
    const char *address = peer->link_addrs.count == 0 ? NULL : peer->link_addrs.items[0];
    int rc;

    if (address == NULL || m->file.managers.count != m->file.manager_addrs.count)
        return;
    if (i == MEMBER_MANAGERS_MAX ||
        (i < m->file.managers.count && strcmp(m->file.manager_addrs.items[i], address) == 0))
        return;
    if (i < m->file.managers.count) {
        rc = str_set(&m->file.manager_addrs.items[i], address);
    } else {
        rc = str_list_append(&m->file.managers, peer->id.text);
        if (rc == 0)
            rc = str_list_append(&m->file.manager_addrs, address);
        if (rc < 0 && m->file.managers.count > m->file.manager_addrs.count)
            str_clear(&m->file.managers.items[--m->file.managers.count]);
    }
    if (rc == 0)
        saver_request(m, SAVE_FILE);
}

static void take_out(struct str_list *list, size_t i)
{
    str_clear(&list->items[i]);
    list->count--;
    memmove(&list->items[i], &list->items[i + 1], (list->count - i) * sizeof(*list->items));
}

/* The last one stays: an old address is better than none. */
void managers_remove(struct member *m, const struct id *node)
{
    size_t i = find(m, node);

    if (i >= m->file.managers.count || m->file.managers.count == 1 ||
        m->file.managers.count != m->file.manager_addrs.count)
        return;
    take_out(&m->file.managers, i);
    take_out(&m->file.manager_addrs, i);
    saver_request(m, SAVE_FILE);
}
