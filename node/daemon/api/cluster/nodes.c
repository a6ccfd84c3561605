/* node/daemon/api/cluster/nodes.c - Answers the requests below /nodes. */
#include "base/err.h"
#include "base/fields/json_builder.h"
#include "node/daemon/api/cluster/tls_info.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/json/list.h"
#include "node/worker/peer/requests.h"

/* The leader and reachability come from raft, not from the store. */
static json_t *node_json_with(const struct request *r, const struct node *n,
                              const struct id *leader)
{
    const struct api_backend *backend = &r->api->cfg.backend;
    struct json_builder b = { 0 };
    json_t *manager;

    if (fields_to_json(&node_type, n, FIELDS_JSON_PLAIN, &b.root) < 0)
        return NULL;
    b.root = request_shown(r, &node_type, b.root);
    json_put(&b, "Description.TLSInfo", tls_info_json(n->description.issuer));
    manager = json_object_get(b.root, "ManagerStatus");
    if (manager == NULL)
        return json_built(&b);
    if (!id_is_none(leader) && id_equal(leader, &n->id))
        json_put_bool(&b, "ManagerStatus.Leader", true);
    else
        (void)json_object_del(manager, "Leader"); /* it may never have been stored */
    json_put_text(&b, "ManagerStatus.Reachability",
                  enum_text(&reachability_names, (int)backend->reachability(backend->ctx, &n->id)));
    return json_built(&b);
}

json_t *node_json(const struct request *r, const struct node *n)
{
    struct api_status st;

    request_status(r, &st);
    return node_json_with(r, n, &st.leader);
}

static bool is_wanted(const struct filters *f, const struct node *n)
{
    return filters_prefix(f, "id", n->id.text) &&
           (filters_prefix(f, "name", n->description.hostname) ||
            (!str_is_empty(n->spec.name) && filters_prefix(f, "name", n->spec.name))) &&
           filters_exact(f, "role", enum_text(&node_role_names, (int)n->spec.role)) &&
           filters_exact(f, "membership", "accepted") && /* others are not in the store */
           filters_labels(f, "label", &n->description.engine.labels) &&
           filters_labels(f, "node.label", &n->spec.labels);
}

void handle_node_list(struct request *r)
{
    static const char *const known[] = { "id",   "label", "node.label", "membership",
                                         "name", "role",  NULL };
    struct api_status st;
    struct filters f;
    struct store_iter it;
    json_t *list;

    if (!request_filters(r, &f, known))
        return;
    request_status(r, &st);
    list = json_array();
    STORE_EACH (&it, request_store(r), OBJECT_NODE, struct node, n) {
        if (is_wanted(&f, n))
            list_json_add(&list, node_json_with(r, n, &st.leader));
    }
    filters_deinit(&f);
    reply_json(r, MHD_HTTP_OK, list);
}

/* Nodes are asked for by host name too, and "self" is what this one is. */
static const struct node *find_node(struct request *r)
{
    if (strcmp(r->args[0], "self") == 0) {
        struct api_status st;
        const struct node *n;

        request_status(r, &st);
        n = store_node(request_store(r), &st.node_id);
        if (n != NULL)
            return n;
    }
    return object_node(request_object(r, OBJECT_NODE));
}

void handle_node_inspect(struct request *r)
{
    const struct node *n = find_node(r);

    if (n != NULL)
        reply_json(r, MHD_HTTP_OK, node_json(r, n));
}

void handle_node_update(struct request *r)
{
    struct node_spec spec = { 0 };
    struct admit a = { 0 };
    const struct node *n = find_node(r);
    uint64_t version;
    int rc;

    if (n == NULL || !request_version(r, &version) || !request_parse(r, &node_spec_type, &spec))
        return;
    request_admit(r, &a);
    rc = admit_node_update(&a, &n->id, version, &spec);
    fields_deinit(&node_spec_type, &spec);
    request_commit(r, rc, MHD_HTTP_OK, NULL);
}

static void on_asked_to_leave(void *owner, UNUSED const struct id *node, int err, void *answer)
{
    const struct peer_text *refusal = answer;
    struct request *r = owner;

    if (err == ERR_UNSUPPORTED)
        err = errmsg_set(
            &r->err, ERR_INVALID,
            "the node's version is too old to leave on request; run `shoal leave` on it");
    else if (err < 0)
        err = errmsg_set(&r->err, ERR_UNAVAILABLE,
                         "the node does not answer (%s); run `shoal leave` on it", err_text(err));
    else if (!str_is_empty(refusal->text))
        err = errmsg_set(&r->err, ERR_IN_USE, "%s", refusal->text);
    reply_result_empty(r, err, r->err.text, MHD_HTTP_OK);
}

void handle_node_leave(struct request *r)
{
    const struct api_backend *b = &r->api->cfg.backend;
    const struct node *n = find_node(r);
    int rc;

    if (n == NULL)
        return;
    if (n->spec.role == ROLE_MANAGER) {
        reply_error(r, ERR_INVALID, "the node is a manager; demote it first");
        return;
    }
    request_hold(r);
    rc = b->ask_to_leave == NULL ? ERR_UNAVAILABLE
                                 : b->ask_to_leave(b->ctx, &n->id, on_asked_to_leave, r);
    if (rc < 0)
        on_asked_to_leave(r, &n->id, rc, NULL);
}

void handle_node_remove(struct request *r)
{
    const struct node *n = find_node(r);
    struct admit a = { 0 };

    if (n == NULL)
        return;
    request_admit(r, &a);
    request_commit(
        r, admit_node_remove(&a, &n->id, request_flag(r, "force") ? ADMIT_FORCE : ADMIT_CAREFUL),
        MHD_HTTP_OK, NULL);
}
