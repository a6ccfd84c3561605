/* The floating addresses of the cluster. */
#include "node/daemon/api/cluster/floating.h"

#include "node/daemon/api/handlers.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/json/list.h"
#include "node/manager/policy/floating.h"

static json_t *describe(const struct store *s, const struct floating_address *a)
{
    struct errmsg message;
    enum outcome_state state = floating_outcome(s, a, &message);
    json_t *json = NULL;

    if (fields_to_json(&floating_address_type, a, 0, &json) == 0 &&
        json_object_update_new(json, json_pack("{s:s,s:s,s:s}", "NodeID", a->node_id.text, "State",
                                               enum_text(&outcome_state_names, (int)state),
                                               "Message", message.text)) == 0)
        return json;
    json_decref(json);
    return NULL;
}

json_t *floating_addresses_json(const struct store *s)
{
    const struct cluster *c = store_the_cluster(s);
    json_t *all = json_array();

    for (size_t i = 0; c != NULL && i < c->floating.count; i++)
        list_json_add(&all, describe(s, &c->floating.items[i]));
    return all;
}

void handle_address_list(struct request *r)
{
    reply_json(r, MHD_HTTP_OK, floating_addresses_json(request_store(r)));
}

void handle_address_create(struct request *r)
{
    struct floating_address asked = { 0 };
    struct admit a = { 0 };
    int rc;

    if (!request_parse(r, &floating_address_type, &asked))
        return;
    request_admit(r, &a);
    rc = admit_floating_create(&a, &asked);
    fields_deinit(&floating_address_type, &asked);
    request_commit(r, rc, MHD_HTTP_CREATED, json_object());
}

void handle_address_remove(struct request *r)
{
    struct admit a = { 0 };

    request_admit(r, &a);
    request_commit(r, admit_floating_remove(&a, r->args[0]), MHD_HTTP_NO_CONTENT, NULL);
}
