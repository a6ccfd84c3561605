/* node/daemon/api/http/request.c - Takes a request of the API from its headers to its handler, and
 * provides the functions with which handlers read it. */
#include <stdckdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/check.h"
#include "base/err.h"
#include "base/fields/json_error.h"
#include "base/log.h"
#include "base/slice.h"
#include "base/sys/clock.h"
#include "base/text/parse.h"
#include "base/time/time_text.h"
#include "base/utf8.h"
#include "node/daemon/api/http/audit.h"
#include "node/daemon/api/http/identity.h"
#include "node/daemon/api/http/old_client.h"
#include "node/daemon/api/http/platform.h"
#include "node/daemon/api/http/scoped.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/http/upgraded.h"
#include "node/daemon/api/http/viewer.h"
#include "node/shared/backup/backup.h"
#include "node/shared/remote/api_headers.h"

static void answer_refusal(struct request *r, unsigned status, const char *message)
{
    r->refusal = status;
    (void)snprintf(r->message, sizeof(r->message), "%s", message);
}

static enum MHD_Result check_text(void *cls, UNUSED enum MHD_ValueKind kind, const char *key,
                                  size_t key_len, const char *value, size_t value_len)
{
    bool *ok = cls;

    *ok = *ok && utf8_is_valid(slice_of(key, key_len)) && utf8_is_valid(slice_of(value, value_len));
    return *ok ? MHD_YES : MHD_NO;
}

/* Everything that may come back in an answer is UTF-8, so that answers are. */
static bool is_text(struct request *r)
{
    bool ok = utf8_is_valid(slice_of_str(r->path));

    (void)MHD_get_connection_values_n(r->conn, MHD_GET_ARGUMENT_KIND, check_text, &ok);
    return ok;
}

/* In Docker's words, from which clients take the version to try next. */
static void refuse_version(struct request *r)
{
    char version[16];

    (void)snprintf(version, sizeof(version), "%.*s", (int)strcspn(r->path + 2, "/"), r->path + 2);
    (void)snprintf(r->message, sizeof(r->message), "client version %s is too %s", version,
                   strverscmp(version, API_VERSION) > 0
                       ? "new. Maximum supported API version is " API_VERSION
                       : "old. Minimum supported API version is " API_VERSION_MIN
                         ", please upgrade your client to a newer version");
    r->refusal = MHD_HTTP_BAD_REQUEST;
}

static void find_route(struct request *r, const char *method)
{
    const char *path = r->path;
    int rc = r->api->router->version(&path, &r->minor);
    bool other_method = false;
    const char *unserved;
    size_t len;

    if (rc == ERR_UNSUPPORTED) {
        refuse_version(r);
        return;
    }
    if (rc < 0 || path[0] != '/') {
        answer_refusal(r, MHD_HTTP_BAD_REQUEST, "malformed path");
        return;
    }
    r->names_version = path != r->path;
    len = strlen(++path);
    while (len > 0 && path[len - 1] == '/')
        len--;
    memmove(r->path, path, len);
    r->path[len] = '\0';
    r->route = r->api->router->find(method, r->path, r->args, &other_method);
    if (r->route != NULL) {
        r->api_fields = r->api->router->api_fields(r->route->method, r->route->pattern);
        if ((r->route->flags & ROUTE_BACKUP) != 0)
            buf_init(&r->body, BACKUP_LEN_MAX);
        return;
    }
    unserved = r->api->router->unserved(method, r->path);
    if (unserved != NULL)
        answer_refusal(r, MHD_HTTP_NOT_IMPLEMENTED, unserved);
    else if (other_method)
        answer_refusal(r, MHD_HTTP_METHOD_NOT_ALLOWED, "method not allowed");
    else
        answer_refusal(r, MHD_HTTP_NOT_FOUND, "page not found");
}

/* `shoal version` works with a client of any release. */
static void check_release(struct request *r)
{
    if (r->route != NULL && strcmp(r->route->pattern, "version") != 0 && old_client_is_named(r))
        answer_refusal(r, reply_status_of(old_client_refuse(&r->err)), r->err.text);
}

static void refuse_role(struct request *r)
{
    r->refusal = MHD_HTTP_FORBIDDEN;
    (void)snprintf(r->message, sizeof(r->message),
                   "%s /%s needs the role %s, and this client has the role %s", r->route->method,
                   r->route->pattern, enum_text(&access_role_names, (int)r->route->role),
                   enum_text(&access_role_names, (int)r->role));
}

void request_authorize(struct request *r, unsigned refusal, const char *message)
{
    r->is_identified = true;
    if (refusal != 0)
        answer_refusal(r, refusal, message);
    else if (r->route == NULL)
        ; /* it is refused already */
    else if (audit_begin(r) < 0)
        answer_refusal(r, MHD_HTTP_INTERNAL_SERVER_ERROR, err_text(-ENOMEM));
    else if (!role_has_route(r->role, r->route))
        refuse_role(r);
    else if (!viewer_admit(r))
        answer_refusal(r, MHD_HTTP_FORBIDDEN, "this connection is only for one container");
}

/*
 * A client without access is told so, whatever else is wrong with its request: after a refused
 * ping, Docker's client asks in its own version, which may be too new.
 */
static void check_client(struct request *r)
{
    r->viewer = remote_client_of(r->conn)->viewer;
    r->container = remote_client_of(r->conn)->container;
    r->is_order = remote_client_of(r->conn)->is_order;
    r->is_anonymous = remote_client_of(r->conn)->kind == CLIENT_METRICS;
    if (r->is_anonymous && !route_is_public(r->route)) {
        r->route = NULL;
        request_authorize(r, MHD_HTTP_NOT_FOUND,
                          "this address serves only GET /metrics and GET /health");
    } else {
        identity_find(r);
    }
}

/* Streams are refused first, so that short requests are still answered. */
static void check_room(struct request *r)
{
    bool is_stream = r->route != NULL && (r->route->flags & ROUTE_STREAM) != 0;
    unsigned limit = r->api->streams_limit + (is_stream ? 0 : SPARE_CONNECTIONS);

    if (r->refusal != 0 || r->api->connection_count <= limit)
        return;
    r->refusal = MHD_HTTP_SERVICE_UNAVAILABLE;
    (void)snprintf(r->message, sizeof(r->message),
                   "the daemon has %u connections already; stop some clients that follow logs, "
                   "events or statistics",
                   limit);
    log_warn_limited("refused", "api", "request refused: %s", r->message);
}

struct request *request_new(struct api *api, struct MHD_Connection *conn, const char *method,
                            const char *url)
{
    struct request *r = calloc(1, sizeof(*r));

    if (r == NULL)
        return NULL;
    r->path = strdup(url);
    if (r->path == NULL) {
        free(r);
        return NULL;
    }
    r->api = api;
    r->refs = 1;
    r->conn = conn;
    r->upload.fd = -1;
    buf_init(&r->body, API_BODY_MAX);
    list_push_back(&api->requests, &r->link);
    api->pending++;
    if (!is_text(r))
        answer_refusal(r, MHD_HTTP_BAD_REQUEST, "path and query must be UTF-8");
    else
        find_route(r, method);
    check_release(r);
    check_client(r);
    check_room(r);
    return r;
}

void request_hold(struct request *r)
{
    r->refs++;
}

bool request_is_over(const struct request *r)
{
    return r->conn == NULL || r->response != NULL;
}

void *request_state(struct request *r, size_t size)
{
    CHECK(r->state == NULL);
    r->state = calloc(1, size);
    if (r->state == NULL)
        reply_error(r, -ENOMEM, NULL);
    return r->state;
}

void request_release(struct request *r)
{
    struct api *api = r->api;

    CHECK(r->refs > 0);
    if (--r->refs > 0)
        return;
    list_remove(&r->link);
    audit_end(r);
    if (r->upgraded != NULL)
        upgraded_lost(r->upgraded);
    if (r->response != NULL)
        MHD_destroy_response(r->response);
    fields_deinit(&transaction_type, &r->txn);
    buf_deinit(&r->body);
    pump_deinit(&r->stream.out);
    json_decref(r->commit_body);
    json_decref(r->warnings);
    json_decref(r->json);
    free(r->state);
    free(r->path);
    free(r);
    api_forget(api);
}

/* --- The way to the handler ----------------------------------------------------------------- */

/* Docker's texts, which clients match on. */
bool request_refuse_without_manager(struct request *r)
{
    static const char not_member[] =
        "This node is not a swarm manager. Use \"docker swarm init\" or \"docker swarm join\" to "
        "connect this node to swarm and try again.";
    static const char worker[] =
        "This node is not a swarm manager. Worker nodes can't be used to view or modify cluster "
        "state. Please run this command on a manager node or promote the current node to a "
        "manager.";
    static const char locked[] =
        "Swarm is encrypted and needs to be unlocked before it can be used. Please use \"docker "
        "swarm unlock\" to unlock it.";
    struct api_status st;
    const char *text = NULL;

    request_status(r, &st);
    if (st.membership == API_LOCKED)
        text = locked;
    else if (st.membership == API_ERROR && st.error[0] != '\0')
        text = st.error;
    else if (st.membership != API_ACTIVE)
        text = not_member;
    else if (request_store(r) == NULL)
        text = worker;
    if (text == NULL)
        return false;
    reply_status(r, MHD_HTTP_SERVICE_UNAVAILABLE, "%s", text);
    reply_header(r, API_HEADER_ERROR, text == locked ? API_ERROR_LOCKED : API_ERROR_NOT_MANAGER);
    return true;
}

static void handle(struct request *r)
{
    int rc = scoped_check_path(r);

    if (rc < 0)
        reply_error(r, rc, r->err.text);
    else
        r->route->handle(r);
}

static void on_read(void *owner, int err, const struct errmsg *why)
{
    struct request *r = owner;

    if (request_is_over(r))
        ; /* the daemon is stopping */
    else if (err < 0)
        reply_error(r, err, why != NULL ? why->text : NULL);
    else if (request_store(r) == NULL)
        (void)request_refuse_without_manager(r); /* demoted meanwhile */
    else
        handle(r);
    request_release(r);
}

struct query_check {
    struct request *r;
    int rc;
};

/* "linux/ARCHITECTURE", without a variant. */
static bool is_platform_of_import(struct request *r, const char *value)
{
    return strcmp(r->route->pattern, "images/create") == 0 &&
           !str_is_empty(request_query(r, "fromSrc")) && strlen(value) < 32 &&
           strncmp(value, "linux/", 6) == 0 && value[6] != '\0' &&
           value[6 + strspn(value + 6, "abcdefghijklmnopqrstuvwxyz0123456789_")] == '\0';
}

static enum MHD_Result check_parameter(void *cls, UNUSED enum MHD_ValueKind kind, const char *name,
                                       const char *value)
{
    struct query_check *c = cls;

    c->rc = api_fields_check_text(c->r->api_fields->query, name, str_or_empty(value),
                                  c->r->warnings, &c->r->err);
    if (c->rc == 0 && strcmp(name, "platform") == 0 &&
        (c->r->route->flags & ROUTE_ANY_PLATFORM) == 0 &&
        !is_platform_of_import(c->r, str_or_empty(value)))
        c->rc = platform_check(value, &c->r->err);
    if (c->rc < 0 && strcmp(c->r->route->pattern, "containers/create") == 0 &&
        (c->rc == ERR_UNSUPPORTED || strchr(str_or_empty(value), '/') != NULL))
        c->rc = ERR_NOT_FOUND; /* there is no such image for that platform */
    return c->rc < 0 ? MHD_NO : MHD_YES;
}

/* Parameters and headers, once per request. False: answered. */
static bool check_query(struct request *r)
{
    static const char auth[] = "X-Registry-Auth";
    const char *credentials = request_header(r, auth);
    struct query_check c = { .r = r };

    if (r->is_checked || r->api_fields == NULL)
        return true;
    r->is_checked = true;
    r->warnings = json_array();
    (void)MHD_get_connection_values(r->conn, MHD_GET_ARGUMENT_KIND, check_parameter, &c);
    if (c.rc == 0 && credentials != NULL)
        (void)check_parameter(&c, MHD_HEADER_KIND, auth, credentials); /* see c.rc */
    if (c.rc < 0)
        reply_error(r, c.rc, r->err.text);
    return c.rc == 0;
}

void request_ready(struct request *r)
{
    const struct api_backend *b = &r->api->cfg.backend;
    bool has_store = request_store(r) != NULL;

    if (!check_query(r))
        return;
    if ((r->route->flags & ROUTE_MANAGER) != 0 && request_refuse_without_manager(r))
        return;
    if ((r->route->flags & (ROUTE_MANAGER | ROUTE_CLUSTER)) != 0 && has_store) {
        request_hold(r);
        b->read(b->ctx, on_read, r);
        return;
    }
    handle(r);
}

bool request_refresh(struct request *r)
{
    const struct api_backend *b = &r->api->cfg.backend;

    if (r->is_fresh || request_store(r) == NULL)
        return false;
    r->is_fresh = true;
    request_hold(r);
    b->read(b->ctx, on_read, r);
    return true;
}

/* --- What was asked ------------------------------------------------------------------------- */

json_t *request_shown(const struct request *r, const struct fields *type, json_t *json)
{
    role_hide(scoped_view(r, type), type, json);
    return json;
}

void request_status(const struct request *r, struct api_status *out)
{
    *out = (struct api_status){ 0 };
    r->api->cfg.backend.status(r->api->cfg.backend.ctx, out);
}

const char *request_query(const struct request *r, const char *name)
{
    return r->conn == NULL ? NULL
                           : MHD_lookup_connection_value(r->conn, MHD_GET_ARGUMENT_KIND, name);
}

const char *request_header(const struct request *r, const char *name)
{
    return r->conn == NULL ? NULL : MHD_lookup_connection_value(r->conn, MHD_HEADER_KIND, name);
}

bool request_flag(const struct request *r, const char *name)
{
    static const char *const falses[] = { "", "0", "no", "false", "none" };
    const char *text = request_query(r, name);

    for (size_t i = 0; text != NULL && i < ARRAY_LEN(falses); i++) {
        if (strcasecmp(text, falses[i]) == 0)
            return false;
    }
    return text != NULL;
}

bool request_version(struct request *r, uint64_t *out)
{
    const char *text = request_query(r, "version");

    if (text == NULL || !parse_uint(text, 0, UINT64_MAX, out)) {
        reply_status(r, MHD_HTTP_BAD_REQUEST,
                     "invalid version '%.64s': must be the object's Version.Index",
                     str_or_empty(text));
        return false;
    }
    return true;
}

/* A double has too few digits for nanoseconds. False for other notations, such as "1e9". */
static bool parse_exact_seconds(const char *text, wall_ns *out)
{
    char duration[DURATION_TEXT_MAX];
    const char *number = text + strspn(text, " \t\n\v\f\r+0");

    if (number[strspn(number, "0123456789.")] != '\0')
        return false;
    (void)snprintf(duration, sizeof(duration), "0%.20ss", number); /* 10 digits and 9 decimals */
    return duration_parse(slice_of_str(duration), out) == 0;
}

bool moment_parse(const char *text, wall_ns *out)
{
    int64_t ago;
    double seconds;

    if (time_parse(slice_of_str(text), out) == 0)
        return true;
    if (parse_real(text, 0, 9e9, &seconds)) {
        if (!parse_exact_seconds(text, out))
            *out = (wall_ns)(seconds * 1e9);
        return true;
    }
    if (duration_parse(slice_of_str(text), &ago) < 0)
        return false;
    if (ckd_sub(out, clock_wall(), ago))
        *out = INT64_MAX;
    return true;
}

bool request_moment(const struct request *r, const char *name, wall_ns *out)
{
    const char *text = request_query(r, name);

    *out = 0;
    return text == NULL || text[0] == '\0' || moment_parse(text, out);
}

bool request_moment_days(const struct request *r, const char *name, wall_ns *out)
{
    int64_t ago;

    if (request_moment(r, name, out))
        return true;
    if (duration_parse_days(slice_of_str(request_query(r, name)), &ago) < 0)
        return false;
    if (ckd_sub(out, clock_wall(), ago))
        *out = INT64_MAX;
    return true;
}

/* False: answered, in Docker's words. */
static bool read_extent(struct request *r, const char *parameter, const char *name, uint16_t *out)
{
    const char *text = str_or_empty(request_query(r, parameter)), *at = text;
    int64_t n;
    bool is_number = take_int(&at, INT64_MIN, INT64_MAX, &n);

    if (is_number && n >= 0 && n <= UINT16_MAX) {
        *out = (uint16_t)n;
        return true;
    }
    reply_status(r, MHD_HTTP_BAD_REQUEST, "invalid resize %s \"%.32s\": %s: %s must be 0 to %d",
                 name, text, is_number ? "value out of range" : "invalid syntax", parameter,
                 UINT16_MAX);
    return false;
}

bool request_window(struct request *r, uint16_t *rows, uint16_t *columns)
{
    return read_extent(r, "h", "height", rows) && read_extent(r, "w", "width", columns);
}

/* Such a filter would confirm a guess at the label's value. */
static int check_label_filter(struct request *r, const struct filters *f, const char *key)
{
    for (size_t i = 0; !role_includes(r->role, ACCESS_ADMIN) && i < filters_count(f, key); i++) {
        const char *wanted = filters_value(f, key, i);
        char label[64];

        (void)snprintf(label, sizeof(label), "%.*s", (int)strcspn(wanted, "="), wanted);
        if (label_is_sensitive(label))
            return errmsg_set(&r->err, ERR_FORBIDDEN,
                              "a filter by the label %s needs the role admin", label);
    }
    return 0;
}

bool request_filters(struct request *r, struct filters *out, const char *const *known)
{
    int rc = filters_parse(request_query(r, "filters"), known, out, &r->err);

    for (; rc == 0 && *known != NULL; known++)
        if (strstr(*known, "label") != NULL)
            rc = check_label_filter(r, out, *known);
    if (rc < 0) {
        filters_deinit(out);
        reply_error(r, rc, r->err.text);
    }
    return rc == 0;
}

bool request_filter_values(struct request *r, struct filters *f, const char *key,
                           const char *const *values)
{
    int rc = filters_check(f, key, values, &r->err);

    if (rc < 0) {
        reply_error(r, rc, r->err.text);
        filters_deinit(f);
    }
    return rc == 0;
}

json_t *request_json(struct request *r)
{
    json_error_t why;
    int rc = 0;

    if (r->json != NULL)
        return r->json;
    if (r->body.len == 0) {
        reply_status(r, MHD_HTTP_BAD_REQUEST, "invalid JSON: EOF: the request needs a body");
        return NULL;
    }
    r->json = json_loadb((const char *)r->body.ptr, r->body.len, JSON_REJECT_DUPLICATES, &why);
    if (r->json == NULL) {
        reply_status(r, MHD_HTTP_BAD_REQUEST, "invalid JSON: line %d, column %d: %s", why.line,
                     why.column, json_error_cause(&why));
        return NULL;
    }
    if (r->api_fields != NULL)
        rc = api_fields_check(r->api_fields->body, r->json, r->warnings, &r->err);
    if (rc == 0)
        return r->json;
    reply_error(r, rc, r->err.text);
    return NULL;
}

json_t *request_warnings(const struct request *r)
{
    return json_array_size(r->warnings) > 0 ? json_incref(r->warnings) : json_null();
}

bool request_warn(struct request *r, const char *text)
{
    if (json_array_append_new(r->warnings, json_string(text)) == 0)
        return true;
    reply_error(r, -ENOMEM, NULL);
    return false;
}

bool request_parse(struct request *r, const struct fields *type, void *out)
{
    json_t *json = request_json(r);
    int rc;

    memset(out, 0, fields_size(type));
    if (json == NULL)
        return false;
    rc = fields_from_json(type, json, FIELDS_JSON_PLAIN, out, &r->err);
    if (rc < 0) {
        memset(out, 0, fields_size(type));
        reply_error(r, rc, r->err.text);
    }
    return rc == 0;
}

struct runtime *request_runtime(struct request *r)
{
    if (r->api->cfg.runtime == NULL)
        reply_status(r, MHD_HTTP_SERVICE_UNAVAILABLE, "this daemon does not run containers");
    return r->api->cfg.runtime;
}

const struct store *request_store(const struct request *r)
{
    return r->api->cfg.backend.store(r->api->cfg.backend.ctx);
}

const struct history *request_history(const struct request *r)
{
    const struct api_backend *b = &r->api->cfg.backend;

    return b->history == NULL ? NULL : b->history(b->ctx);
}

const struct object *request_object(struct request *r, unsigned kind)
{
    const struct object *found = NULL;
    int rc = admit_resolve(request_store(r), kind, r->args[0], &found, &r->err);

    if (rc == 0)
        rc = scoped_check_object(r, kind, found);
    if (rc < 0)
        reply_error(r, rc, r->err.text);
    return rc < 0 ? NULL : found;
}

/* --- Changes -------------------------------------------------------------------------------- */

void request_admit(struct request *r, struct admit *a)
{
    fields_deinit(&transaction_type, &r->txn);
    r->err.text[0] = '\0';
    r->api->cfg.backend.admit(r->api->cfg.backend.ctx, a, &r->txn, &r->err);
    a->author = audit_user(r);
}

/* A change that lost a race against another is decided again: the handler answers then,
 * also when the version that the client gave is now out of date. */
static void on_proposed(void *owner, int err, const struct errmsg *why)
{
    struct request *r = owner;

    if (request_is_over(r)) {
        request_release(r); /* the daemon is stopping */
        return;
    }
    if (err == ERR_STALE && ++r->attempts < REQUEST_RETRIES_MAX) {
        json_decref(r->commit_body);
        r->commit_body = NULL;
        request_ready(r);
    } else if (err < 0) {
        reply_error(r, err, why != NULL ? why->text : NULL);
    } else if (r->commit_body != NULL) {
        reply_json(r, r->commit_status, json_incref(r->commit_body));
    } else {
        reply_empty(r, r->commit_status);
    }
    request_release(r);
}

static void propose(struct request *r, int err)
{
    const struct api_backend *b = &r->api->cfg.backend;

    request_hold(r);
    if (err < 0)
        on_proposed(r, err, &r->err);
    else
        b->propose(b->ctx, &r->txn, on_proposed, r);
}

void request_commit(struct request *r, int rc, unsigned status, json_t *body)
{
    if (rc >= 0)
        rc = scoped_check_changes(r);
    if (rc < 0) {
        json_decref(body);
        reply_error(r, rc, r->err.text);
        return;
    }
    r->commit_status = status;
    r->commit_body = body;
    r->txn.grant = r->grant;
    scoped_prepare_commit(r, propose);
}

bool prune_until(struct request *r, struct filters *f, wall_ns *out)
{
    const char *text = filters_value(f, "until", 0);

    *out = clock_wall();
    if (text == NULL || moment_parse(text, out))
        return true;
    reply_status(r, MHD_HTTP_BAD_REQUEST,
                 "filter until=%.64s: must be a time, or an age such as 24h", text);
    filters_deinit(f);
    return false;
}
