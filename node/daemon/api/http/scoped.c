/* node/daemon/api/http/scoped.c - Lists the routes of the roles that have a scope, and checks their requests. */
#include "node/daemon/api/http/scoped.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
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

/* A grant that is revoked during its request must not pass for an admin. */
struct tenant scoped_tenant(const struct request *r)
{
    const struct grant *g = scoped_grant(r);

    if (!role_has_scope(r->role))
        return scope_tenant(NULL);
    return g != NULL ? scope_tenant(g) : scope_tenant(&(struct grant){ .id = r->grant });
}

bool scoped_distrusts_image(const struct request *r, const char *image, uint64_t namer)
{
    /* Those who only read deploy nothing, and their diff is to show what the stack's deployer would do. */
    if (request_store(r) == NULL || (r->role != ACCESS_ADMIN && r->role != ACCESS_DEPLOY))
        return false;
    return scope_distrusts_image(request_store(r), role_has_scope(r->role) ? scoped_grant(r) : NULL,
                                 (struct named_image){ image, namer, image_namer_of });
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

/* --- Before a commit */

struct inquiry {
    struct request *request;
    void (*done)(struct request *r, int err);
    struct str_map images; /* -> the service that would run it */
    size_t open_count;     /* of the questions, and 1 while they are being asked */
    int err;
    struct question {
        struct inquiry *inquiry;
        size_t index; /* in `images` */
    } questions[];
};

static void close_question(struct inquiry *q)
{
    if (--q->open_count > 0)
        return;
    q->done(q->request, q->err);
    request_release(q->request);
    str_map_clear(&q->images);
    free(q);
}

/* An image that no node has is left to the tasks, which report that. */
static void on_resolved(void *owner, int err, UNUSED const char *message,
                        const struct distribution_info *info)
{
    const struct question *asked = owner;
    struct inquiry *q = asked->inquiry;
    struct request *r = q->request;

    if (q->err == 0 && (request_is_over(r) || request_store(r) == NULL || err == ERR_CLOSED))
        q->err = errmsg_set(&r->err, ERR_CLOSED, "this node is stopping; use another manager");
    else if (q->err == 0 && err == -ENOMEM)
        q->err = err;
    else if (q->err == 0 && info != NULL)
        q->err = scope_check_restored_image(
            request_store(r), q->images.items[asked->index].value,
            (struct named_image){ q->images.items[asked->index].key, info->namer, image_namer_of },
            &r->err);
    close_question(q);
}

/* Takes `images`, unless it returns an error. */
static int ask_for_namers(struct request *r, struct str_map images,
                          void (*done)(struct request *r, int err))
{
    const struct api_backend *b = &r->api->cfg.backend;
    struct inquiry *q = malloc(sizeof(*q) + images.count * sizeof(*q->questions));

    if (q == NULL)
        return -ENOMEM;
    *q = (struct inquiry){ r, done, images, .open_count = images.count + 1 };
    request_hold(r);
    for (size_t i = 0; i < images.count; i++) {
        q->questions[i] = (struct question){ q, i };
        b->resolve_image(b->ctx, images.items[i].key, "", NULL, on_resolved, &q->questions[i]);
    }
    close_question(q);
    return 0;
}

void scoped_prepare_commit(struct request *r, void (*done)(struct request *r, int err))
{
    const struct store *s = request_store(r);
    struct str_map images = { 0 };
    int rc = 0;

    if (r->role == ACCESS_DEPLOY && !is_refresh(r->route))
        rc = scope_guard_limits(s, scoped_grant(r), &r->txn);
    if (rc == 0 && s != NULL && r->api->cfg.backend.resolve_image != NULL)
        rc = scope_find_restored_images(s, &r->txn, &images);
    if (rc == 0 && images.count > 0 && (rc = ask_for_namers(r, images, done)) == 0)
        return;
    str_map_clear(&images);
    done(r, rc);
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
    { "GET", "images/**/files", check_image },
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
