/* Admits requests about the claims of volumes. */
#include <string.h>

#include "base/err.h"
#include "node/manager/claims/activity.h"
#include "node/manager/claims/claim.h"
#include "node/manager/claims/owner.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/storage/requests.h"
#include "node/manager/storage/volumes/impl.h"

int admit_volume_unbind(struct admit *a, const char *name)
{
    const struct volume *v = object_volume(store_find_name(a->store, OBJECT_VOLUME, name));
    struct volume changed;
    struct store_iter it;
    int rc;

    if (v == NULL)
        return refuse(a, ERR_NOT_FOUND,
                      "volume %.100s has no claim; `shoal volume ls --cluster` lists all volumes",
                      name);
    if (volume_check_begin(a->store, v, ACTIVITY_UNBINDING, a->err) < 0)
        return errmsg_prefix(a->err, ERR_CONFLICT, "volume %.100s", name);
    STORE_EACH_OF_NODE (&it, a->store, &v->node_id, t)
        if (task_volume_find(&t->volumes, name) != NULL && task_is_settled(a->store, t))
            return refuse(a, ERR_IN_USE,
                          "volume %.100s is in use by service %s on %.64s; scale the service to 0, "
                          "or drain the node",
                          name, t->service_name, v->node_name);
    rc = fields_copy(&volume_type, v, &changed);
    if (rc < 0)
        return rc;
    if (v->state != VOLUME_UNBOUND)
        volume_unbind(&changed, a->wall);
    rc = transaction_update(a->out, OBJECT_VOLUME, volume_object(&changed));
    fields_deinit(&volume_type, &changed);
    return rc;
}

/* A stack that shares such a volume already keeps it, and gets a warning. */
int check_volume_owners(struct admit *a, const struct service_spec *spec)
{
    struct volume_mixup m;
    int rc = volume_find_mixup(a->store, spec, &m);

    if (rc < 0 || m.name[0] == '\0' || m.is_in_use)
        return rc;
    return refuse(a, ERR_INVALID,
                  "volume %s exists, and belongs to stack %s; give yours another name, or call it "
                  "`external` to share it",
                  m.name, m.owner);
}

int admit_on_volume(struct admit *a, const char *name, const char *node, volume_request ask,
                    const void *ctx)
{
    const struct volume *v = object_volume(store_find_name(a->store, OBJECT_VOLUME, name));
    const struct object *n = NULL;
    struct plan p;
    int rc;

    if (v == NULL)
        return refuse(a, ERR_NOT_FOUND,
                      "volume %.100s has no claim; `shoal volume ls --cluster` lists all volumes",
                      name);
    rc = str_is_empty(node) ? 0 : admit_resolve(a->store, OBJECT_NODE, node, &n, a->err);
    if (rc < 0)
        return rc;
    admit_plan_begin(a, &p);
    rc = ask(&p, v, object_node(n), ctx, a->err);
    rc = admit_plan_end(a, &p, rc < 0 ? errmsg_prefix(a->err, rc, "volume %.100s", name) : 0);
    /* A transaction has at least one change. */
    return rc == 0 && a->out->changes.count == 0
               ? transaction_update(a->out, OBJECT_VOLUME,
                                    store_find_name(a->store, OBJECT_VOLUME, name))
               : rc;
}

int admit_volume_name(struct admit *a, const char *name)
{
    int rc = check_name_up_to(a, "volume", name, VOLUME_NAME_LEN_MAX);
    struct plan p;

    admit_plan_begin(a, &p);
    if (rc == 0)
        rc = volume_check_name_is_free(&p, name, a->err);
    plan_deinit(&p);
    return rc;
}
