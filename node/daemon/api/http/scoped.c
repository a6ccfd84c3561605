/* node/daemon/api/http/scoped.c - Lists the routes of the roles that have a scope, and checks their requests. */
#include "node/daemon/api/http/scoped.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/text/cluster_registry.h"
#include "base/text/reference.h"
#include "node/shared/object/operation.h"

const struct grant *scoped_grant(const struct request *r)
{
    const struct store *store = request_store(r);
    const struct grant *g = store == NULL ? NULL : store_grant(store, &r->grant);

    return g != NULL && g->role == r->role ? g : NULL;
}

static int refuse_without_grant(struct request *r)
{
    return errmsg_set(&r->err, ERR_FORBIDDEN, "%s",
                      request_store(r) == NULL
                          ? "only managers serve the roles deploy and refresh; use a manager"
                          : "the grant was revoked");
}

static int refuse_outside(struct request *r, const char *kind, const char *name)
{
    const struct grant *g = scoped_grant(r);

    if (g == NULL)
        return refuse_without_grant(r);
    return errmsg_set(&r->err, ERR_FORBIDDEN,
                      "%s %.100s is outside grant %s; check the name, or ask an admin for access",
                      kind, name, g->name);
}

bool scoped_sees(const struct request *r, unsigned kind, const struct object *o)
{
    return !role_has_scope(r->role) ||
           (scoped_grant(r) != NULL && scope_sees(request_store(r), scoped_grant(r), kind, o));
}

/* Of these it sees only its own, whose hidden parts its tasks get anyway. */
enum access_role scoped_view(const struct request *r, const struct fields *type)
{
    bool is_own = type == &service_type || type == &task_type || type == &config_type ||
                  type == &secret_type || type == &stack_type || type == &stack_content_type;

    return r->role != ACCESS_DEPLOY ? r->role : is_own ? ACCESS_ADMIN : ACCESS_READ;
}

int scoped_check_object(struct request *r, unsigned kind, const struct object *o)
{
    const struct grant *grant;

    if (o == NULL || scoped_sees(r, kind, o))
        return 0;
    grant = scoped_grant(r);
    if (kind >= OBJECT_NETWORK && kind <= OBJECT_CONFIG && grant != NULL)
        return errmsg_set(&r->err, ERR_FORBIDDEN, SCOPE_LACKS, grant->name, object_kind_text(kind),
                          object_name(kind, o));
    return refuse_outside(r, object_kind_text(kind), str_or(object_name(kind, o), o->id.text));
}

int scoped_check_image(struct request *r, const char *image, enum image_use use)
{
    if (!role_has_scope(r->role))
        return 0;
    return scoped_grant(r) == NULL
               ? refuse_without_grant(r)
               : scope_check_image(request_store(r), scoped_grant(r), image, use, &r->err);
}

/* A key that is revoked and granted again has the same ID, but another index. */
struct tenant scoped_tenant(const struct request *r)
{
    const struct grant *g = role_has_scope(r->role) ? scoped_grant(r) : NULL;
    struct tenant t = { "" };

    if (role_has_scope(r->role))
        (void)snprintf(t.text, sizeof(t.text), "%s %llu", r->grant.text,
                       g == NULL ? 0 : (unsigned long long)g->version.index);
    return t;
}

static bool has_had_pipeline(const struct store *s)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_GRANT, struct grant, g)
        if (g->role == ACCESS_DEPLOY)
            return true;
    return store_the_cluster(s) != NULL && store_the_cluster(s)->had_pipeline;
}

bool scoped_distrusts_image(const struct request *r, const char *image, uint64_t namer)
{
    /* Those who only read deploy nothing, and their diff is to show what the stack's deployer would do. */
    if (request_store(r) == NULL || (r->role != ACCESS_ADMIN && r->role != ACCESS_DEPLOY) ||
        !slice_equal(reference_registry(image), slice_of_str(CLUSTER_REGISTRY)))
        return false;
    if (namer == IMAGE_NAMER_UNKNOWN)
        return has_had_pipeline(request_store(r));
    return namer != IMAGE_NAMER_ADMIN && namer != image_namer_of(scoped_tenant(r).text);
}

static bool is_refresh(const struct route *route)
{
    return strcmp(route->pattern, "services/*/refresh") == 0;
}

/* A refresh changes no spec. */
int scoped_check_changes(struct request *r)
{
    if (!role_has_scope(r->role) || is_refresh(r->route))
        return 0;
    return scoped_grant(r) == NULL
               ? refuse_without_grant(r)
               : scope_check_changes(request_store(r), scoped_grant(r), &r->txn, &r->err);
}

/* --- Paths that name something other than an object */

static int check_stack(struct request *r)
{
    return scope_has_stack(scoped_grant(r), r->args[0]) ? 0
                                                        : refuse_outside(r, "stack", r->args[0]);
}

static int check_image(struct request *r)
{
    return scoped_check_image(r, r->args[0], IMAGE_TO_RUN);
}

static int check_tag(struct request *r)
{
    int rc = check_image(r);

    if (rc == 0 &&
        strchr(str_or_empty(request_query(r, "tag")), '/') != NULL) /* the name would be a host */
        return refuse_outside(r, "tag", request_query(r, "tag"));
    return rc < 0 ? rc : scoped_check_image(r, request_query(r, "repo"), IMAGE_TO_BUILD);
}

static int check_operation(struct request *r)
{
    struct operation op = { 0 };
    const struct object *service;
    int rc = operation_parse(&op, r->args[0], &r->err);

    if (rc == 0 && op.kind == OPERATION_UPDATE) {
        if (admit_resolve(request_store(r), OBJECT_SERVICE, op.target, &service, &r->err) == 0)
            rc = scoped_check_object(r, OBJECT_SERVICE, service);
    } else if (rc == 0 &&
               (op.kind != OPERATION_DEPLOY || !scope_has_stack(scoped_grant(r), op.target))) {
        rc = refuse_outside(r, "operation", op.id);
    }
    fields_deinit(&operation_type, &op);
    return rc;
}

/* --- The routes of `deploy` */

static const struct deploy_route {
    const char *methods, *pattern;
    int (*check)(struct request *r); /* NULL: its handler does */
} deploy_routes[] = {
    { "GET HEAD", "_ping", NULL },
    { "GET", "version", NULL },
    { "GET", "info", NULL },
    { "GET", "nodes", NULL },
    { "GET", "nodes/*", NULL },
    { "GET", "operations/*", check_operation },

    { "GET", "services", NULL },
    { "POST", "services/create", NULL },
    { "GET DELETE", "services/*", NULL },
    { "POST", "services/*/update", NULL },
    { "GET", "services/*/why", NULL },
    { "GET", "services/*/verdict", NULL },
    { "GET", "services/*/history", NULL },
    { "POST", "services/*/rollback", NULL },
    { "POST", "services/*/promote", NULL },
    { "GET", "services/*/logs", NULL },
    { "GET", "tasks", NULL },
    { "GET", "tasks/*", NULL },
    { "GET", "tasks/*/logs", NULL },

    { "POST", "stacks/resolve", NULL },
    { "GET DELETE", "stacks/*", check_stack },
    { "GET", "stacks/*/logs", check_stack },
    { "GET", "stacks/*/revisions/*", check_stack },
    { "POST", "stacks/*/check", check_stack },
    { "POST", "stacks/*/deploy", check_stack },

    { "GET", "networks", NULL },
    { "POST", "networks/create", NULL },
    { "GET DELETE", "networks/*", NULL },
    { "GET", "secrets", NULL },
    { "POST", "secrets/create", NULL },
    { "GET DELETE", "secrets/*", NULL },
    { "POST", "secrets/*/update", NULL },
    { "POST", "secrets/*/rotate", NULL },
    { "GET", "configs", NULL },
    { "POST", "configs/create", NULL },
    { "GET DELETE", "configs/*", NULL },
    { "POST", "configs/*/update", NULL },
    { "POST", "configs/*/rotate", NULL },

    { "GET", "distribution/**/json", check_image },
    { "POST", "images/**/share", check_image },
    { "POST", "images/**/tag", check_tag },
    { "POST", "build", NULL },
};

static const struct deploy_route *find_route(const struct route *route)
{
    for (size_t i = 0; i < ARRAY_LEN(deploy_routes); i++)
        if (strcmp(deploy_routes[i].pattern, route->pattern) == 0 &&
            strstr(deploy_routes[i].methods, route->method) != NULL)
            return &deploy_routes[i];
    return NULL;
}

bool role_has_route(enum access_role role, const struct route *route)
{
    if (!role_has_scope(role))
        return role_includes(role, route->role);
    return is_refresh(route) || (role == ACCESS_DEPLOY && find_route(route) != NULL);
}

int scoped_check_path(struct request *r)
{
    const struct deploy_route *d;

    if (!role_has_scope(r->role))
        return 0;
    if (scoped_grant(r) == NULL)
        return refuse_without_grant(r);
    d = find_route(r->route);
    return d == NULL || d->check == NULL ? 0 : d->check(r);
}
