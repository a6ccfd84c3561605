/* node/daemon/api/cluster/grants.c - Answers the requests below /access/grants: docs/formats/store.md. */
#include "node/daemon/api/http/object_stream.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/json/list.h"

#define GRANT_REQUEST_FIELDS(X, S)                                    \
    X(S, 1, STR, LEN(1, OBJECT_NAME_LEN_MAX), name, "Name", REQUIRED) \
    X(S, 2, ENUM, access_role, role, "Role", REQUIRED)                \
    X(S, 3, STRUCT, credential, credential, "Credential", REQUIRED)   \
    X(S, 4, TIME, ANY, expires_at, "ExpiresAt", OPTIONAL)             \
    X(S, 5, STRUCT, scope, scope, "Scope", OPTIONAL)                  \
    X(S, 6, STRUCT, grant_limits, limits, "Limits", OPTIONAL)
FIELDS_STRUCT(grant_request, GRANT_REQUEST_FIELDS);
FIELDS_DEFINE(grant_request, GRANT_REQUEST_FIELDS);

void handle_grant_list(struct request *r)
{
    json_t *ids = json_array();
    struct store_iter it;

    STORE_EACH (&it, request_store(r), OBJECT_GRANT, struct grant, g)
        list_json_add(&ids, json_string(g->id.text));
    object_stream_reply(r, OBJECT_GRANT, ids);
}

/* Strict, because a misspelt expiry would give a grant for ever. */
void handle_grant_create(struct request *r)
{
    json_t *body = request_json(r);
    struct grant_request asked = { 0 };
    struct admit a = { 0 };
    struct id id = { "" };
    int rc;

    if (body == NULL)
        return;
    request_admit(r, &a);
    rc = fields_from_json(&grant_request_type, body, FIELDS_JSON_STRICT, &asked, &r->err);
    if (rc == 0)
        rc = admit_grant_create(&a,
                                &(struct grant){ .name = asked.name,
                                                 .role = asked.role,
                                                 .scope = asked.scope,
                                                 .limits = asked.limits,
                                                 .credential = asked.credential,
                                                 .expires_at = asked.expires_at },
                                &id);
    fields_deinit(&grant_request_type, &asked);
    request_commit(r, rc, MHD_HTTP_CREATED, json_pack("{s:s}", "ID", id.text));
}

void handle_grant_resume(struct request *r)
{
    struct admit a = { 0 };

    request_admit(r, &a);
    request_commit(r, admit_grant_resume(&a, r->args[0]), MHD_HTTP_NO_CONTENT, NULL);
}

void handle_grant_revoke(struct request *r)
{
    struct admit a = { 0 };

    request_admit(r, &a);
    request_commit(r, admit_grant_revoke(&a, r->args[0]), MHD_HTTP_NO_CONTENT, NULL);
}
