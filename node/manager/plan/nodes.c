/* Answers questions about the nodes in the store. */
#include "node/manager/plan/nodes.h"

#include <stdio.h>
#include <string.h>

#include "base/previous/previous.h"

release_number cluster_version(const struct store *s)
{
    const struct cluster *c = store_the_cluster(s);

    return MAX(release_of(c == NULL ? NULL : c->oldest_release), RELEASE_PREVIOUS);
}

bool description_is_too_old(const struct store *s, const struct node_description *d)
{
    return !str_is_empty(d->engine.version) && release_of(d->engine.version) < cluster_version(s);
}

size_t nodes_count_managers(const struct store *s)
{
    struct store_iter it;
    size_t count = 0;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        count += n->spec.role == ROLE_MANAGER;
    return count;
}

bool node_holds_quorum(const struct store *s, const struct node *n)
{
    return n->spec.role == ROLE_MANAGER && nodes_count_managers(s) < 3;
}

enum disk_room node_room_for(const struct node *n, uint64_t bytes)
{
    const uint64_t room = n->description.disk_room, margin = disk_room_margin(room);

    if (room == 0 || MAX(room, bytes) - MIN(room, bytes) < margin)
        return ROOM_DOUBTFUL;
    return bytes < room ? ROOM_CERTAIN : ROOM_LACKING;
}

bool node_has_address(const struct node *n, const char *address)
{
    const struct str_list *own = &n->description.host_networks;

    for (size_t i = 0; i < own->count; i++)
        if (strcmp(own->items[i], address) == 0)
            return true;
    return address[0] != '\0' && strcmp(str_or_empty(n->status.addr), address) == 0;
}

#define FORMER_MARK   "-old-"
#define FORMER_ID_LEN 5

bool node_former_name(const struct node *n, char out[NODE_FORMER_NAME_MAX])
{
    return snprintf(out, NODE_FORMER_NAME_MAX, "%s" FORMER_MARK "%.*s",
                    str_or_empty(n->description.hostname), FORMER_ID_LEN,
                    n->id.text) < NODE_FORMER_NAME_MAX;
}

bool node_has_successor(const struct node *n)
{
    char former[NODE_FORMER_NAME_MAX];

    return !str_is_empty(n->spec.name) && node_former_name(n, former) &&
           strcmp(n->spec.name, former) == 0;
}

bool node_is_called(const struct node *n, const char *name)
{
    const char *own = str_or(n->description.hostname, n->id.text);
    const size_t len = strlen(own), mark_len = strlen(FORMER_MARK);

    return strncmp(name, own, len) == 0 &&
           (name[len] == '\0' || (strncmp(name + len, FORMER_MARK, mark_len) == 0 &&
                                  strlen(name + len) == mark_len + FORMER_ID_LEN));
}

const char *node_name(const struct node *n)
{
    if (n->status.state != NODE_READY && node_has_successor(n))
        return n->spec.name;
    return str_or(n->description.hostname, n->id.text);
}
