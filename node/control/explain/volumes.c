#include "node/control/explain/volumes.h"

#include <stdio.h>
#include <string.h>

#include "node/control/plan/nodes.h"
#include "node/control/volumes/claim.h"
#include "node/control/volumes/recovery.h"

#define TEXT_LEN_MAX 1024 /* two names of volumes, or one and two of nodes */

bool node_holds_volumes(const struct store *s, const struct id *node)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v)
        if (id_equal(&v->node_id, node))
            return true;
    return false;
}

static bool is_named_after(const struct node_volume *kept, const struct volume *v, const char *how)
{
    size_t len = strlen(v->name);

    return !kept->is_removed && strncmp(kept->name, v->name, len) == 0 &&
           strncmp(kept->name + len, how, strlen(how)) == 0;
}

/* Appends a clause for each volume that is called after `v` in that way, as long as whole ones fit. */
static void add_kept(const struct store *s, const struct volume *v, const char *how,
                     const char *what, const char *until, char out[KEPT_TEXT_MAX])
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n) {
        const struct node_volume_list *all = &n->description.volumes.list;

        for (size_t i = 0; i < all->count && n->status.state == NODE_READY; i++) {
            size_t len = strlen(out);

            if (is_named_after(&all->items[i], v, how) &&
                (size_t)snprintf(out + len, KEPT_TEXT_MAX - len, "; %s keeps %s %s%s", node_name(n),
                                 what, all->items[i].name, until) >= KEPT_TEXT_MAX - len)
                out[len] = '\0';
        }
    }
}

void volume_kept_text(const struct store *s, const struct volume *v, char out[KEPT_TEXT_MAX])
{
    out[0] = '\0';
    if (!volume_is_lost(s, v))
        return;
    add_kept(s, v, ".copied-", "a copy of it as the volume", ", which may be the newest", out);
    add_kept(s, v, ".moved-", "the data from before a move as", ", for a day after it", out);
}

static int check_holder(const struct store *s, const struct volume *v, wall_ns now,
                        struct cluster_health *out)
{
    bool is_removed = store_node(s, &v->node_id) == NULL;
    bool is_down = !is_removed && v->state != VOLUME_MISSING;
    char message[TEXT_LEN_MAX], ways[RECOVERY_TEXT_MAX], kept[KEPT_TEXT_MAX];
    char remedy[3 * TEXT_LEN_MAX];

    if (!volume_is_lost(s, v))
        return 0;
    volume_recovery_text(s, v, now, ways);
    volume_kept_text(s, v, kept);
    if (is_down && ways[0] == '\0' && kept[0] == '\0')
        return 0; /* the node's finding says all */
    (void)snprintf(message, sizeof(message),
                   is_removed ? "volume %s was on %s, which was removed from the cluster"
                   : is_down  ? "volume %s is on %s, which is down"
                              : "volume %s is missing on %s",
                   v->name, v->node_name);
    (void)snprintf(remedy, sizeof(remedy), "%s%s, or give it up: `shoal volume abandon %s`%s", ways,
                   is_down ? "bring the node back"
                           : "put its data back as docs/guides/volumes.md describes",
                   v->name, kept);
    return finding_add(out, FINDING_VOLUME_LOST, SEVERITY_WARNING, &v->node_id, message, remedy);
}

static bool is_safe_on_holder(const struct store *s, const struct volume *v)
{
    const struct node *holder = store_node(s, &v->node_id);

    return holder != NULL && holder->status.state == NODE_READY &&
           node_copy(holder, v->name) != NULL;
}

/* What the holder's machine listed before it joined again is no second copy. */
static bool is_former_self(const struct node *n, const struct volume *v)
{
    return n->status.state != NODE_READY && strcmp(node_name(n), v->node_name) == 0;
}

static int check_copies(const struct store *s, const struct node *n, struct cluster_health *out)
{
    const struct node_volume_list *all = &n->description.volumes.list;
    char message[TEXT_LEN_MAX], remedy[TEXT_LEN_MAX];
    int rc = 0;

    for (size_t i = 0; i < all->count && rc == 0; i++) {
        const char *name = all->items[i].name;
        const struct volume *v = object_volume(store_find_name(s, OBJECT_VOLUME, name));

        if (v == NULL || v->state == VOLUME_ABANDONED || id_equal(&v->node_id, &n->id) ||
            node_copy(n, name) == NULL || is_former_self(n, v))
            continue;
        (void)snprintf(message, sizeof(message),
                       "volume %s is on %s, and %s has another volume of that name", name,
                       v->node_name, node_name(n));
        if (is_safe_on_holder(s, v))
            (void)snprintf(remedy, sizeof(remedy),
                           "save what you need from it, then run `shoal volume rm %s` on %s", name,
                           node_name(n));
        else if (all->items[i].size == 0)
            (void)snprintf(remedy, sizeof(remedy),
                           "do not continue with it: it is empty, or has not been measured yet");
        else
            (void)snprintf(remedy, sizeof(remedy),
                           "keep it, as it may be the only copy; to continue with it, scale the "
                           "service to 0, run `shoal volume abandon %s`, and start the service "
                           "with the constraint node.hostname==%s",
                           name, node_name(n));
        rc = finding_add(out, FINDING_VOLUME_COPY, SEVERITY_NOTE, &n->id, message, remedy);
    }
    return rc;
}

/* Nothing else tells of them, and each takes the room of a whole volume. */
static int check_kept_copies(const struct store *s, const struct node *n,
                             struct cluster_health *out)
{
    const struct node_volume_list *all = &n->description.volumes.list;
    char message[TEXT_LEN_MAX], remedy[TEXT_LEN_MAX];
    int rc = 0;

    for (size_t i = 0; i < all->count && rc == 0 && n->status.state == NODE_READY; i++) {
        const char *name = all->items[i].name;

        if (all->items[i].is_removed || strstr(name, ".copied-") == NULL ||
            store_find_name(s, OBJECT_VOLUME, name) != NULL)
            continue;
        (void)snprintf(message, sizeof(message),
                       "%s keeps a copy that may be the last one as the volume %s", node_name(n),
                       name);
        (void)snprintf(remedy, sizeof(remedy),
                       "save what you need from it, then run `shoal volume rm %s` on %s", name,
                       node_name(n));
        rc = finding_add(out, FINDING_VOLUME_COPY, SEVERITY_NOTE, &n->id, message, remedy);
    }
    return rc;
}

static int check_standby(const struct volume *v, struct cluster_health *out)
{
    char message[TEXT_LEN_MAX], remedy[TEXT_LEN_MAX];

    if (v->standby == NULL || str_is_empty(v->standby->copy.error))
        return 0;
    (void)snprintf(message, sizeof(message),
                   "the standby copy of volume %s is not refreshed: %.600s", v->name,
                   v->standby->copy.error);
    (void)snprintf(remedy, sizeof(remedy), "`shoal volume status %s` says how old it is", v->name);
    return finding_add(out, FINDING_VOLUME_STANDBY, SEVERITY_WARNING, &v->standby->copy.node_id,
                       message, remedy);
}

int health_check_volumes(const struct store *s, wall_ns now, struct cluster_health *out)
{
    struct store_iter it;
    int rc = 0;

    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v)
        if (rc == 0)
            rc = check_holder(s, v, now, out);
    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v)
        if (rc == 0)
            rc = check_standby(v, out);
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (rc == 0)
            rc = check_copies(s, n, out);
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (rc == 0)
            rc = check_kept_copies(s, n, out);
    return rc;
}
