/* node/daemon/api/containers/commit.c - Serves POST /commit, which makes an image of a container. Its
 * steps are to inspect the container's image, pause, commit and unpause.
 *
 * The new image's settings are the container's, then those of the body, then "changes". */
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "node/daemon/api/containers/json.h"
#include "node/daemon/api/images/query.h"
#include "runtime/build.h"

struct commit {
    char container[CONTAINER_ID_LEN_MAX + 1];
    char name[IMAGE_NAME_MAX];
    char *config;
    bool has_paused;
    int err; /* its text is the request's `err` */
    char id[80];
};

static void end(struct request *r)
{
    struct commit *c = r->state;

    free(c->config);
    reply_result_json(r, c->err, r->err.text, MHD_HTTP_CREATED, json_pack("{s:s}", "Id", c->id));
}

static void on_unpaused(void *owner, int err, UNUSED const char *message)
{
    (void)err; /* it was unpaused, stopped or removed meanwhile */
    end(owner);
}

static void on_committed(void *owner, int err, const char *message, const char *image_id)
{
    struct request *r = owner;
    struct commit *c = r->state;
    const struct container_info *info =
        runtime_container_inspect(r->api->cfg.runtime, c->container);

    c->err = errmsg_set(&r->err, err, "%s", message);
    (void)snprintf(c->id, sizeof(c->id), "%s", image_id);
    if (err == 0 && info != NULL)
        events_container(r->api, "commit", info, "imageID", image_id);
    if (c->has_paused)
        runtime_container_unpause(r->api->cfg.runtime, c->container, on_unpaused, r);
    else
        end(r);
}

static void commit(struct request *r)
{
    const struct commit *c = r->state;
    const struct commit_options options = { .name = c->name[0] != '\0' ? c->name : NULL,
                                            .author = request_query(r, "author"),
                                            .comment = request_query(r, "comment"),
                                            .config = c->config };

    runtime_container_commit(r->api->cfg.runtime, c->container, &options, on_committed, r);
}

static void on_paused(void *owner, int err, const char *message)
{
    struct request *r = owner;
    struct commit *c = r->state;

    c->has_paused = err == 0;
    if (err == 0 || err == ERR_CONFLICT) /* it does not run any more */
        commit(r);
    else
        on_committed(r, err, message, "");
}

/* --- Settings */

/* Appends the variables of `from` whose names `env` does not have. */
static int add_missing_variables(json_t *env, const json_t *from)
{
    size_t given = json_array_size(env);

    for (size_t i = 0; i < json_array_size(from); i++) {
        const char *entry = json_string_value(json_array_get(from, i));
        bool is_missing = entry != NULL;

        for (size_t k = 0; is_missing && k < given; k++) {
            const char *other = json_string_value(json_array_get(env, k));

            is_missing = other == NULL || strncmp(entry, other, strcspn(entry, "=") + 1) != 0;
        }
        if (is_missing && json_array_append(env, json_array_get(from, i)) < 0)
            return -ENOMEM;
    }
    return 0;
}

static int merge_field(json_t *config, const char *name, json_t *value)
{
    json_t *present = json_object_get(config, name);

    if (json_string_length(value) + json_array_size(value) + json_object_size(value) == 0)
        return 0;
    if (json_is_object(present) && json_is_object(value))
        return json_object_update(present, value);
    if (strcmp(name, "Env") == 0 && json_is_array(value) &&
        add_missing_variables(value, present) < 0)
        return -ENOMEM;
    return json_object_set(config, name, value);
}

/* The format of images has only NAME=VALUE; "NAME" alone has already removed the image's. */
static void drop_unset_variables(json_t *env)
{
    for (size_t i = json_array_size(env); i-- > 0;)
        if (strchr(json_string_value(json_array_get(env, i)), '=') == NULL)
            (void)json_array_remove(env, i); /* it exists */
}

static json_t *merged_config(const struct container_info *info, const struct image_info *image,
                             const json_t *body)
{
    static const char *const members[] = {
        "User",        "Env",   "Entrypoint", "Cmd",     "WorkingDir", "StopSignal",
        "Healthcheck", "Shell", "OnBuild",    "Volumes", "Labels",     "ExposedPorts"
    };
    json_t *container = container_config_json(info, image), *config = json_object();
    bool ok = container != NULL;

    drop_unset_variables(json_object_get(container, "Env"));
    for (size_t i = 0; ok && i < ARRAY_LEN(members); i++)
        ok = merge_field(config, members[i], json_object_get(container, members[i])) == 0 &&
             merge_field(config, members[i], json_object_get(body, members[i])) == 0;
    json_decref(container);
    if (ok)
        return config;
    json_decref(config);
    return NULL;
}

static void on_image(void *owner, int err, const char *message, const struct image_info *image)
{
    struct request *r = owner;
    struct commit *c = r->state;
    const struct container_info *info =
        runtime_container_inspect(r->api->cfg.runtime, c->container);

    if (err < 0 || info == NULL || request_is_over(r)) {
        on_committed(r, err < 0 ? err : ERR_NOT_FOUND,
                     err < 0 ? message : "the container was removed meanwhile", "");
        return;
    }
    c->config = query_changed_config(r, merged_config(info, image, r->json));
    if (c->config == NULL)
        request_release(r);
    else if (info->state == CONTAINER_RUNNING &&
             (request_query(r, "pause") == NULL || request_flag(r, "pause")))
        runtime_container_pause(r->api->cfg.runtime, c->container, on_paused, r);
    else
        commit(r);
}

/* Without settings, clients send nothing or null. */
static bool has_body(const struct request *r)
{
    return r->body.len > 0 &&
           !slice_equal(slice_of(r->body.ptr, MIN(r->body.len, 4u)), slice_of_str("null"));
}

void handle_commit(struct request *r)
{
    struct runtime *rt = request_runtime(r);
    struct commit *c = rt != NULL ? request_state(r, sizeof(*c)) : NULL;
    const char *key = request_query(r, "container");
    const struct container_info *info;

    if (c == NULL || !query_image_name(r, "repo", c->name) ||
        (has_body(r) && request_json(r) == NULL))
        return;
    if (key == NULL || key[0] == '\0') {
        reply_status(r, MHD_HTTP_BAD_REQUEST, "container: is required");
        return;
    }
    info = runtime_container_inspect(rt, key);
    if (info == NULL) {
        reply_status(r, MHD_HTTP_NOT_FOUND, "No such container: %.200s", key);
        return;
    }
    (void)snprintf(c->container, sizeof(c->container), "%s", info->spec->id);
    request_hold(r);
    runtime_image_inspect(rt, info->image_id, on_image, r);
}
