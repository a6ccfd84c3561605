/* Finds the service or the replica that a request's path names. */
#include "node/daemon/api/http/replicas.h"

#include "base/err.h"
#include "node/daemon/api/http/scoped.h"
#include "node/daemon/api/http/server.h"

static bool has_task(const struct store *store, const struct replicas *which)
{
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, store, &which->service_id, t)
        if (replicas_have(which, t))
            return true;
    return false;
}

const struct service *request_replicas(struct request *r, struct replicas *out)
{
    const struct store *store = request_store(r);
    int rc = replicas_resolve(store, r->args[0], out, &r->err);
    const struct service *s = rc < 0 ? nullptr : store_service(store, &out->service_id);

    if (rc == 0)
        rc = scoped_check_object(r, OBJECT_SERVICE, service_object(s));
    if (rc == 0 && !replicas_are_all(out) && !has_task(store, out))
        rc = errmsg_set(&r->err, ERR_NOT_FOUND,
                        "replica %.140s not found; see `shoal service ps %s`", r->args[0],
                        s->spec.name);
    if (rc < 0)
        reply_error(r, rc, r->err.text);
    return rc < 0 ? nullptr : s;
}
