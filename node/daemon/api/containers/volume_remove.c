/* node/daemon/api/containers/volume_remove.c - Serves DELETE /volumes/NAME, and tells what that would end.
 *
 * A node can have a volume's name without its data: after a move or failover, or while the disk image of a
 * mirrored volume is not mounted. Deleting that name would leave the volume as it is, so the request fails. */
#include "node/daemon/api/containers/volume_remove.h"

#include "base/err.h"
#include "node/daemon/api/http/server.h"
#include "runtime/volume/mirrored.h"
#include "runtime/volume/retired.h"
#include "runtime/withdrawal.h"

void request_volume_needs(struct request *r, const char *name, volume_needs_found done)
{
    const struct api_backend *b = &r->api->cfg.backend;

    if (b->volume_needs != NULL)
        b->volume_needs(b->ctx, name, done, r);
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

/* A forced removal ignores the status 404, so it gets 409 if the volume may be on another node. */
static void answer_without_data(void *owner, const struct volume_needs *needs)
{
    struct request *r = owner;
    const int err = request_flag(r, "force") ? ERR_CONFLICT : ERR_NOT_FOUND;
    const char *name = r->args[0];
    int rc;

    if (needs == NULL)
        rc = errmsg_set(&r->err, err,
                        "get %.255s: no such volume on this node, and no manager has confirmed "
                        "that no other node has it; try again when the cluster has a leader",
                        name);
    else if (!str_is_empty(needs->other_node))
        rc = errmsg_set(&r->err, err,
                        "get %s: no such volume on this node; it is on node %s, so run `shoal "
                        "volume rm %s` on a manager",
                        name, needs->other_node, name);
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
        request_volume_needs(r, r->args[0], answer_without_data);
    } else if (err < 0) {
        on_removed(r, err, message);
    } else if (runtime_volume_check_withdrawn(rt, v->name, &r->err) < 0) {
        on_removed(r, ERR_CONFLICT, r->err.text);
    } else if (mirrored_is_set(v->mountpoint) && !mirrored_is_stand_in(v->mountpoint)) {
        *is_mounted = mirrored_check(v->mountpoint, &r->err) == 0;
        request_volume_needs(r, NULL, remove_if_holder);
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
    request_volume_needs(r, NULL, on_protection);
}
