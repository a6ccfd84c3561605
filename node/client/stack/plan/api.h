/* node/client/stack/plan/api.h - Sends requests about a stack's objects, and repeats them while there is no leader.
 *
 * `collection` is "services", "networks", "secrets" or "configs". Results are owned by the caller.
 * False or NULL: the error has been printed. */
#ifndef NODE_CLIENT_STACK_PLAN_API_H
#define NODE_CLIENT_STACK_PLAN_API_H

#include "node/client/stack/file/stack.h"

#define STACK_LOGIN_HEADER "X-Registry-Auth: "

enum {
    HTTP_FORBIDDEN = 403,
    HTTP_NOT_FOUND = 404,
    HTTP_CONFLICT = 409,
    HTTP_OUT_OF_SEQUENCE = 500,
    HTTP_UNAVAILABLE = 503
};

struct stack_api {
    struct client *client;
    json_t *logins;    /* image -> its header X-Registry-Auth; may be NULL; the caller frees it */
    bool is_manager;   /* a request has succeeded, so "unavailable" will pass */
    bool was_repeated; /* the last request: an earlier attempt may have been applied */
    char why[1024];    /* of the last request */
};

/* METHOD /collection/name+suffix; `name` may be NULL. Returns the status or a negative code, and leaves
 * the API's message in `why`. */
int stack_api_try(struct stack_api *api, const char *method, const char *collection,
                  const char *name, const char *suffix, const json_t *body, json_t **out);
/* Prints that message if `status` is an error. */
bool stack_api_check(const struct stack_api *api, int status, const char *subject);

json_t *stack_api_get(struct stack_api *api, const char *collection, const char *name,
                      const char *suffix);
/* The objects that pass `filters`, which it takes. */
json_t *stack_api_filter(struct stack_api *api, const char *collection, json_t *filters);
json_t *stack_api_list(struct stack_api *api, const char *collection, const char *stack);

/* By its exact name; *out is NULL if there is none. */
bool stack_api_find(struct stack_api *api, const char *collection, const char *name, json_t **out);
/* "BASE.2", or the next number that no object has. */
json_t *stack_api_free_name(struct stack_api *api, const char *collection, const char *base);
/* As stack_api_try(), with the login for the spec's image. Prints warnings. `out` may be NULL. */
int stack_api_post(struct stack_api *api, const char *collection, const char *name,
                   const char *suffix, const json_t *spec, json_t **out);
bool stack_api_create(struct stack_api *api, const char *collection, const json_t *spec);
/* Updates `object`, as it was read; returns as stack_api_try(). */
int stack_api_update(struct stack_api *api, const char *collection, const json_t *object,
                     const json_t *spec);
bool stack_api_remove(struct stack_api *api, const char *collection, const char *name);

/* Fills `logins` for the images of a stack, from those of `docker login`. */
bool stack_api_read_logins(struct stack_api *api, const json_t *stack);
const char *stack_api_login(const struct stack_api *api, const char *image); /* a header, or NULL */
/* Returns the answer to GET /distribution/IMAGE/json. On failure, returns NULL and leaves the error
 * in api->why without printing it. */
json_t *stack_api_describe(struct stack_api *api, const char *image);
/* Returns the current digest of the image's tag, as a string. Fails like stack_api_describe(). */
json_t *stack_api_digest(struct stack_api *api, const char *image);
/* The same, but no registry is asked. */
json_t *stack_api_nodes_digest(struct stack_api *api, const char *image);
/* Whether the tag `image` still means the `digest` that the service has. It does if that is unknown, which for a
 * pulled image is a shortfall (shortfall.h). */
bool stack_api_is_latest(struct stack_api *api, const char *service, const char *image,
                         const char *digest);
/* Like stack_api_digest(), but for deciding whether an existing image can save a build. Returns
 * NULL if a client with other API credentials may have built the image, because its tag then proves
 * nothing about its content. */
json_t *stack_api_own_digest(struct stack_api *api, const char *image);

enum stack_image_state {
    STACK_IMAGE_EXISTS,  /* a service would get a digest for it */
    STACK_IMAGE_MISSING, /* its registry says so, and no node has it */
    STACK_IMAGE_UNKNOWN, /* its registry fails or refuses, and no node has it: see `why` */
};
enum stack_image_state stack_api_image_state(struct stack_api *api, const char *service,
                                             const char *image);

/* Creates or updates a service, whose spec refers to secrets and configs by name. */
bool stack_api_put_service(struct stack_api *api, const json_t *spec);

/* Sets "OtherStacks" in `stack`, as paths.h describes it, if it has a bind mount. */
bool stack_api_add_others(struct stack_api *api, json_t *stack);

/* Sets "NodePaths" in `stack` for `paths`, which it takes. A manager that cannot ask the nodes is no error. */
bool stack_api_add_node_paths(struct stack_api *api, json_t *stack, json_t *paths);

/* The stack as the cluster has it; empty if it does not exist. */
json_t *stack_api_fetch(struct stack_api *api, const char *name);

/* Returns whether the task may still write to its mounts: it is assigned to a node and has not
 * ended. Its desired state does not matter. */
bool stack_task_may_write(const json_t *task);

#endif /* NODE_CLIENT_STACK_PLAN_API_H */
