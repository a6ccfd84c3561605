/* Admits requests that copy a volume to another node. */
#include "base/err.h"
#include "node/manager/storage/protection/protection.h"
#include "node/manager/storage/requests.h"
#include "node/manager/storage/volumes/impl.h"

#define INTERVAL_MIN_NS ((int64_t)NS_PER_S)
#define INTERVAL_MAX_NS (INT64_C(30) * 24 * 3600 * (int64_t)NS_PER_S)

struct wish {
    enum copy_request what;
    int64_t interval;
    struct id *out_move;
};

static int ask(struct plan *p, const struct volume *v, const struct node *n, const void *wish,
               struct errmsg *why)
{
    const struct wish w = *(const struct wish *)wish;

    if (w.what == REQUEST_PROTECT)
        return protection_request(p, v, why);
    if (w.what == REQUEST_FAILOVER)
        return failover_request(p, v, w.out_move, why);
    if (w.what == REQUEST_MOVE)
        return n == NULL ? errmsg_set(why, ERR_INVALID, "Node is required")
                         : move_request(p, v, n, w.out_move, why);
    if (n != NULL && (w.interval < INTERVAL_MIN_NS || w.interval > INTERVAL_MAX_NS))
        return errmsg_set(why, ERR_INVALID, "the interval must be between 1s and 720h");
    protection_before_standby(p, v);
    return standby_request(p, v, n, w.interval, why);
}

int admit_volume_copy(struct admit *a, enum copy_request what, const char *name, const char *node,
                      int64_t interval, struct id *out_move)
{
    return admit_on_volume(a, name, node, ask, &(struct wish){ what, interval, out_move });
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
