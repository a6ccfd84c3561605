/* node/daemon/api/system/operations.c - Serves the routes below /operations.
 *
 * A request for an unknown operation gets the state "unknown" instead of a 404, because clients
 * take a 404 to mean that the manager does not have these routes. */
#include "node/daemon/api/system/operations.h"

#include "base/sys/clock.h"
#include "node/daemon/api/http/scoped.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/json/list.h"
#include "node/manager/operations/operations.h"
#include "node/manager/storage/requests.h"

json_t *operations_json(const struct request *r)
{
    struct operation_list all;
    json_t *rows =
        operations_list(request_store(r), clock_wall(), r->role, &all) < 0 ? NULL : json_array();

    for (size_t i = 0; rows != NULL && i < all.count; i++) {
        json_t *row = NULL;

        list_json_add(&rows,
                      fields_to_json(&operation_type, &all.items[i], FIELDS_JSON_PLAIN, &row) < 0
                          ? NULL
                          : row);
    }
    operations_deinit(&all);
    return rows;
}

void handle_operation_list(struct request *r)
{
    reply_json(r, MHD_HTTP_OK, operations_json(r));
}

void handle_operation_inspect(struct request *r)
{
    struct operation op = { 0 };
    int rc = operations_get(request_store(r), clock_wall(), scoped_view(r, &operation_type),
                            r->args[0], &op, &r->err);

    if (rc < 0)
        reply_error(r, rc, r->err.text);
    else
        reply_object(r, &operation_type, &op);
    fields_deinit(&operation_type, &op);
}

void handle_operation_cancel(struct request *r)
{
    struct admit a = { 0 };
    enum outcome_state end;
    int rc;

    request_admit(r, &a);
    rc = admit_operation_cancel(&a, r->args[0], &end);
    request_commit(r, MIN(rc, 0), MHD_HTTP_OK,
                   json_pack("{s:b,s:s}", "Returning", rc == 1, "EndsAs",
                             enum_text(&outcome_state_names, (int)end)));
}
