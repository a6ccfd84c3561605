/* Chooses names for the volumes that a service's images declare with VOLUME. The names differ from
 * those that existing services with Compose semantics use. */
#include "node/manager/orchestrator/kept_volumes.h"

#include "base/err.h"
#include "node/manager/plan/plan.h"

int kept_volumes_name(const struct store *store, struct image_volumes in, struct service_spec *spec,
                      struct errmsg *why)
{
    struct str_list taken = { 0 };
    struct errmsg moved = { "" };
    struct store_iter it;
    int rc = 0;

    if (!service_is_read_as_compose(spec))
        return 0;
    STORE_EACH (&it, store, OBJECT_SERVICE, struct service, other)
        if (rc == 0 && service_is_read_as_compose(&other->spec))
            rc = image_volumes_list(&other->spec, &taken);
    in.taken = &taken;
    in.moved = &moved;
    if (rc == 0)
        rc = image_volumes_name(&in, spec, why);
    str_list_clear(&taken);
    return rc == 0 && moved.text[0] != '\0' ? errmsg_set(why, ERR_INVALID, "%s", moved.text) : rc;
}
