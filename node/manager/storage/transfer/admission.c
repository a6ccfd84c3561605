/* Admits requests that copy a volume to another node. */
#include "base/err.h"
#include "node/manager/storage/protection/protection.h"
#include "node/manager/storage/replication/rebalance.h"
#include "node/manager/storage/requests.h"
#include "node/manager/storage/volumes/copies.h"
#include "node/shared/object/volume_mirror.h"

#define INTERVAL_MIN_NS ((int64_t)NS_PER_S)
#define INTERVAL_MAX_NS (INT64_C(30) * 24 * 3600 * (int64_t)NS_PER_S)

struct wish {
    enum copy_request what;
    int64_t interval;
    const struct mirror_request *mirror; /* if set, the others do not count */
};

static int ask(struct plan *p, struct wish w, const struct volume *v, const struct node *n,
               struct id *out_move, struct errmsg *why)
{
    if (w.mirror != NULL)
        return mirror_request(p, v, n, w.mirror, why);
    if (w.what == REQUEST_PROTECT)
        return protection_request(p, v, why);
    if (w.what == REQUEST_FAILOVER)
        return failover_request(p, v, out_move, why);
    if (w.what == REQUEST_MOVE)
        return n == NULL ? errmsg_set(why, ERR_INVALID, "Node is required")
                         : move_request(p, v, n, out_move, why);
    if (n != NULL && (w.interval < INTERVAL_MIN_NS || w.interval > INTERVAL_MAX_NS))
        return errmsg_set(why, ERR_INVALID, "the interval must be between 1s and 720h");
    protection_before_standby(p, v);
    return standby_request(p, v, n, w.interval, why);
}

static int admit(struct admit *a, struct wish w, const char *name, const char *node,
                 struct id *out_move)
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
    rc = ask(&p, w, v, object_node(n), out_move, a->err);
    rc = admit_plan_end(a, &p, rc < 0 ? errmsg_prefix(a->err, rc, "volume %.100s", name) : 0);
    /* A transaction has at least one change. */
    return rc == 0 && a->out->changes.count == 0
               ? transaction_update(a->out, OBJECT_VOLUME,
                                    store_find_name(a->store, OBJECT_VOLUME, name))
               : rc;
}

int admit_volume_copy(struct admit *a, enum copy_request what, const char *name, const char *node,
                      int64_t interval, struct id *out_move)
{
    return admit(a, (struct wish){ what, interval, NULL }, name, node, out_move);
}

int admit_volume_mirror(struct admit *a, const char *name, const struct mirror_request *r)
{
    return admit(a, (struct wish){ .mirror = r }, name, r->node, NULL);
}

int admit_volume_rebalance(struct admit *a, struct begun_move_list *out)
{
    struct plan p;

    admit_plan_begin(a, &p);
    return admit_plan_end(a, &p, rebalance_request(&p, out));
}

int admit_volume_adopt(struct admit *a, const char *name, const char *source, const char *node,
                       struct id *out_move)
{
    const struct object *n = NULL;
    int rc = str_is_empty(node) ? 0 : admit_resolve(a->store, OBJECT_NODE, node, &n, a->err);
    struct plan p;

    if (rc == 0)
        rc = check_name_up_to(a, "volume", name, VOLUME_NAME_LEN_MAX);
    if (rc < 0)
        return rc;
    admit_plan_begin(a, &p);
    rc = adopt_request(&p, source, object_node(n), name, out_move, a->err);
    return admit_plan_end(a, &p, rc < 0 ? errmsg_prefix(a->err, rc, "volume %.100s", source) : 0);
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
