/* node/daemon/api/containers/volume_remove.c - Serves DELETE /volumes/NAME, and tells what that would end.
 *
 * A node can have a volume's name without its data: after a move or failover, or while the disk image of a
 * mirrored volume is not mounted. Deleting that name would leave the volume as it is, so the request fails. */
#include "node/daemon/api/containers/volume_remove.h"

#include "base/err.h"
#include "node/daemon/api/http/server.h"
#include "node/manager/plan/nodes.h"
#include "runtime/volume/mirrored.h"
#include "runtime/volume/retired.h"
#include "runtime/withdrawal.h"

void request_volume_needs(struct request *r, volume_needs_found done)
{
    const struct api_backend *b = &r->api->cfg.backend;

    if (b->volume_needs != NULL)
        b->volume_needs(b->ctx, done, r);
    else
        done(r, &(struct volume_needs){ 0 });
}

/* As with rm -f, a volume that does not exist is no error then. */
static void on_removed(void *owner, int err, const char *message)
{
    struct request *r = owner;

    if (err == 0)
        events_volume(r->api, "destroy", r->args[0]);
    if (err == ERR_NOT_FOUND && request_flag(r, "force"))
        err = 0;
    reply_result_empty(owner, err, message, MHD_HTTP_NO_CONTENT);
}

/* Returns NULL unless this node is a manager, and knows that another node holds the volume. */
static const struct node *other_holder(struct request *r)
{
    const struct store *s = request_store(r);
    const struct volume *v =
        s == NULL ? NULL : object_volume(store_find_name(s, OBJECT_VOLUME, r->args[0]));
    struct api_status own;

    request_status(r, &own);
    return v == NULL || v->state != VOLUME_BOUND || id_equal(&v->node_id, &own.node_id)
               ? NULL
               : store_node(s, &v->node_id);
}

/* A forced removal ignores the status 404, so it gets 409 if the volume may be on another node. */
static void answer_without_data(struct request *r, bool has_had_data)
{
    const struct node *holder = other_holder(r);
    const int err = request_flag(r, "force") ? ERR_CONFLICT : ERR_NOT_FOUND;
    const char *name = r->args[0];
    int rc;

    if (holder != NULL)
        rc = errmsg_set(&r->err, err,
                        "get %s: no such volume on this node; it is on node %s, and `shoal volume "
                        "rm %s` removes it there",
                        name, node_name(holder), name);
    else if (has_had_data && request_store(r) == NULL)
        rc = errmsg_set(&r->err, err,
                        "get %s: no such volume on this node, which its data has left; run `shoal "
                        "volume rm %s` on a manager",
                        name, name);
    else
        rc = errmsg_set(&r->err, ERR_NOT_FOUND, "get %.255s: no such volume", name);
    on_removed(r, rc, r->err.text);
}

/* A former holder that was cut off or down may still have its outdated image mounted. */
static void remove_if_holder(void *owner, const struct volume_needs *needs)
{
    struct request *r = owner;
    const char *name = r->args[0];
    const struct deletion unclaimed = { .cause = DELETION_PRUNED, .volume = name, .needs = needs };
    const bool holds = removed_name_of_image(needs, name).text[0] != '\0';
    const bool *is_mounted = r->state;

    if (holds ? *is_mounted : deletion_refusal(&unclaimed) == NULL) {
        runtime_volume_remove(r->api->cfg.runtime, name, on_removed, r);
        return;
    }
    errmsg_set(&r->err, ERR_CONFLICT, "volume %s is mirrored, and %s; see `shoal volume status %s`",
               name,
               holds ? "can be removed only while it is mounted"
                     : "no manager has confirmed that this node holds it",
               name);
    on_removed(r, ERR_CONFLICT, r->err.text);
}

static void on_found(void *owner, int err, const char *message, const struct volume_info *v)
{
    struct request *r = owner;
    struct runtime *rt = r->api->cfg.runtime;
    bool *is_mounted = r->state;

    if (request_is_over(r)) {
        request_release(r);
    } else if (err == ERR_NOT_FOUND || (err == 0 && retired_is_vacant(v->mountpoint))) {
        answer_without_data(r, /*has_had_data=*/err == 0);
    } else if (err < 0) {
        on_removed(r, err, message);
    } else if (runtime_volume_check_withdrawn(rt, v->name, &r->err) < 0) {
        on_removed(r, ERR_CONFLICT, r->err.text);
    } else if (mirrored_is_set(v->mountpoint) && !mirrored_is_stand_in(v->mountpoint)) {
        *is_mounted = mirrored_check(v->mountpoint, &r->err) == 0;
        request_volume_needs(r, remove_if_holder);
    } else {
        runtime_volume_remove(rt, v->name, on_removed, r);
    }
}

void handle_volume_remove(struct request *r)
{
    struct runtime *rt = request_runtime(r);

    if (rt == NULL || request_state(r, sizeof(bool)) == NULL)
        return;
    request_hold(r);
    runtime_volume_inspect(rt, r->args[0], on_found, r);
}

static void on_protection(void *owner, const struct volume_needs *needs)
{
    struct request *r = owner;
    const struct removed_name aside = removed_name_of_image(needs, r->args[0]);

    reply_result_json(r, 0, "", MHD_HTTP_OK,
                      json_pack("{s:s*,s:s*}", "Protection", volume_protection(needs, r->args[0]),
                                "SetAsideAs", str_or(aside.text, NULL)));
}

void handle_volume_protection(struct request *r)
{
    request_hold(r);
    request_volume_needs(r, on_protection);
}
