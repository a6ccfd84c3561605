/* This file warns of expired certificates among the secrets of the HTTPS proxy. */
#include "node/daemon/api/cluster/certificates.h"

#include "base/sys/clock.h"
#include "node/daemon/api/http/warnings.h"
#include "node/shared/https/certificate.h"
#include "node/shared/https/proxy.h"

static int warn(struct request *r, const char *secret, struct slice data)
{
    struct errmsg why;

    if (!https_certificate_has_expired(data, clock_wall(), &why))
        return 0;
    return warnings_add(r, json_sprintf("secret %s %s, so clients will refuse its sites; store a "
                                        "valid certificate with `shoal secret update`",
                                        secret, why.text));
}

int certificates_warn_of_spec(struct request *r, const struct service_spec *spec)
{
    int rc = 0;

    if (str_is_empty(spec->name) || !https_is_proxy(spec))
        return 0;
    for (size_t i = 0; rc == 0 && i < spec->task.container->secrets.count; i++) {
        const char *id = spec->task.container->secrets.items[i].secret_id;
        const struct object *o;
        struct errmsg ignored;

        if (admit_resolve(request_store(r), OBJECT_SECRET, id, &o, &ignored) == 0)
            rc = warn(r, object_secret(o)->spec.name, bytes_slice(&object_secret(o)->spec.data));
    }
    return rc;
}

int certificates_warn_of_rotation(struct request *r, const char *secret, struct slice data,
                                  const struct str_list *services)
{
    for (size_t i = 0; i < services->count; i++) {
        const struct service *s =
            object_service(store_find_name(request_store(r), OBJECT_SERVICE, services->items[i]));

        if (s != NULL && https_is_proxy(&s->spec))
            return warn(r, secret, data);
    }
    return 0;
}
