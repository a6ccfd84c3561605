/* node/daemon/api/system/survival.c - This file answers /survival, which Docker does not have. */
#include "node/manager/storage/survival/survival.h"

#include "base/sys/clock.h"
#include "node/daemon/api/http/server.h"

void handle_survival(struct request *r)
{
    struct survival all = { 0 };
    json_t *json = NULL;
    int rc = survival_rehearse(request_store(r), clock_wall(), SURVIVAL_OF_ALL, &all);

    if (rc == 0)
        rc = fields_to_json(&survival_type, &all, FIELDS_JSON_PLAIN, &json);
    fields_deinit(&survival_type, &all);
    if (rc == 0)
        reply_json(r, MHD_HTTP_OK, json);
    else
        reply_error(r, rc, NULL);
}
