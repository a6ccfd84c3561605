/* Answers the requests that list the named volumes of all nodes, or unbind one. */
#include "node/daemon/api/cluster/volumes.h"

#include "base/fields/json_builder.h"
#include "base/time/time_text.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/json/list.h"
#include "node/manager/claims/stray.h"
#include "node/manager/plan/nodes.h"
#include "node/shared/object/volume_mirror.h"

static json_t *row(const char *name, const struct id *node_id, const char *node, const char *state,
                   uint64_t size)
{
    struct json_builder b = { 0 };

    json_put_text(&b, "Name", name);
    json_put_text(&b, "NodeID", node_id->text);
    json_put_text(&b, "Node", node);
    json_put_text(&b, "State", state);
    json_put_int(&b, "Size", (json_int_t)MIN(size, (uint64_t)INT64_MAX));
    return json_built(&b);
}

static json_t *claim_row(const struct store *s, const struct volume *v)
{
    const struct node *n = store_node(s, &v->node_id);
    const char *state = enum_text(&volume_state_names, (int)v->state);

    if (v->state == VOLUME_UNBOUND)
        return row(v->name, &v->node_id, "", state, 0);
    return row(v->name, &v->node_id, n == NULL ? v->node_name : node_name(n),
               n == NULL ? "orphaned" : state, v->size);
}

/* Takes `claim`, and returns it; NULL: out of memory. */
static json_t *with_backups(json_t *claim, const struct volume_backup *b)
{
    char time[TIME_TEXT_MAX];
    int rc = 0;

    time_format(b->good_at, time);
    if (b->good_at != 0)
        rc |= json_object_set_new(claim, "BackedUpAt", json_string(time));
    time_format(b->trial.ended_at, time);
    if (b->trial.ended_at != 0)
        rc |= json_object_set_new(
            claim, "Trial",
            json_pack("{s:s,s:b}", "EndedAt", time, "Passed", str_is_empty(b->trial.error)));
    if (rc != 0)
        json_decref(claim);
    return rc == 0 ? claim : NULL;
}

static const char *mirror_state(const struct volume *v)
{
    if (id_is_none(&v->mirror->set.mirror.node_id))
        return "missing";
    if (v->mirror->set.is_in_sync)
        return volume_mirror_works(v) ? "in_sync" : "impaired";
    return v->mirror->of_holder.is_connected ? "catching_up" : "behind";
}

/* Takes `claim`, and returns it; NULL: out of memory. */
static json_t *with_mirror(json_t *claim, const struct volume *v)
{
    if (v->mirror == NULL || (v->mirror->size == 0 && !volume_is_mirrored(v)) ||
        json_object_set_new(claim, "Mirror",
                            json_pack("{s:s,s:s}", "NodeID", v->mirror->set.mirror.node_id.text,
                                      "State", mirror_state(v))) == 0)
        return claim;
    json_decref(claim);
    return NULL;
}

/* Takes `claim`, and returns it; NULL: out of memory. */
static json_t *with_users(json_t *claim, const struct volume *v)
{
    json_t *names = json_array();
    int rc;

    for (size_t i = 0; i < v->services.count; i++)
        list_json_add(&names, json_string(v->services.items[i]));
    rc = json_object_set_new(claim, "Services", names);
    if (volume_is_mirrored(v) && points_are_kept(&v->mirror->points))
        rc |= json_object_set_new(claim, "KeepsPoints", json_true());
    if (rc != 0)
        json_decref(claim);
    return rc == 0 ? claim : NULL;
}

/* Takes `unclaimed`, and returns it; NULL: out of memory. */
static json_t *with_image(json_t *unclaimed, const struct node_volume *v)
{
    if (!v->is_in_image || json_object_set_new(unclaimed, "InImage", json_true()) == 0)
        return unclaimed;
    json_decref(unclaimed);
    return NULL;
}

static void add_unclaimed(const struct store *s, const struct node *n, size_t max, json_t **list)
{
    const struct node_volume_list *all = &n->description.volumes.list;

    for (size_t i = 0; i < all->count && json_array_size(*list) < max; i++) {
        const struct node_volume *own = &all->items[i];
        const struct volume *v = object_volume(store_find_name(s, OBJECT_VOLUME, own->name));
        const char *state = own->has_options ? "mounted" : v == NULL ? "local" : "copy";

        if (!own->is_removed && (v == NULL || !id_equal(&v->node_id, &n->id)))
            list_json_add(list,
                          with_image(row(own->name, &n->id, node_name(n), state, own->size), own));
    }
}

static void add_pending(const struct store *s, const struct node *n, size_t max, json_t **list)
{
    const struct pending_copy_list *all = &n->description.volumes.pending;

    for (size_t i = 0; i < all->count && json_array_size(*list) < max; i++)
        if (copy_is_stray(s, all->items[i].name))
            list_json_add(list, row(all->items[i].name, &n->id, node_name(n),
                                    str_is_empty(all->items[i].error) ? "pending" : "failed", 0));
}

json_t *cluster_volumes_json(const struct store *s, size_t max)
{
    json_t *list = json_array();
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v)
        if (json_array_size(list) < max && !volume_is_stand_in(v))
            list_json_add(&list,
                          with_users(with_mirror(with_backups(claim_row(s, v), &v->backup), v), v));
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n) {
        add_unclaimed(s, n, max, &list);
        add_pending(s, n, max, &list);
    }
    return list;
}

void handle_cluster_volume_list(struct request *r)
{
    reply_json(r, MHD_HTTP_OK, cluster_volumes_json(request_store(r), SIZE_MAX));
}

void handle_volume_unbind(struct request *r)
{
    struct admit a = { 0 };

    request_admit(r, &a);
    request_commit(r, admit_volume_unbind(&a, r->args[0]), MHD_HTTP_OK, NULL);
}
