/* This file reads and writes a stack's services, networks, secrets and configs through the API. */
#include "node/client/stack/plan/api.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/slice.h"
#include "base/sys/clock.h"
#include "node/client/cli/client/docker_login.h"
#include "node/client/cli/client/wait.h"
#include "node/client/cli/output/shortfall.h"
#include "node/client/stack/plan/diff.h"
#include "node/shared/object/asked_paths.h"

#define UPDATE_ATTEMPTS 5 /* of a service that other clients change too */
#define VERSIONS_MAX    999

int stack_api_try(struct stack_api *api, const char *method, const char *collection,
                  const char *name, const char *suffix, const json_t *body, json_t **out)
{
    char path[PATH_MAX_LEN], *escaped = client_escape(api->client, str_or_empty(name));
    const mono_ns began = clock_mono();
    bool polls = api->is_manager && strcmp(method, "GET") == 0;
    int status;

    if (escaped == NULL) {
        (void)stack_report("out of memory");
        return -ENOMEM;
    }
    (void)snprintf(path, sizeof(path), "/%s%s%s%s", collection, name == NULL ? "" : "/", escaped,
                   suffix);
    free(escaped);
    for (api->was_repeated = false;; api->was_repeated = true) {
        status = polls
                     ? client_poll(api->client, path, out, api->why, sizeof(api->why))
                     : client_try(api->client, method, path, body, out, api->why, sizeof(api->why));
        if (!(polls || (api->is_manager && status == HTTP_UNAVAILABLE)) ||
            !wait_to_repeat(status, began, /*may_reboot=*/false))
            break;
    }
    api->is_manager |= exit_of(status) == EXIT_OK;
    return polls && status < 0 ? HTTP_UNAVAILABLE : status; /* A poll has printed nothing. */
}

bool stack_api_check(const struct stack_api *api, int status, const char *subject)
{
    if (status < 0) /* the client has printed it */
        return false;
    return exit_of(status) == EXIT_OK || stack_report("%s: %s", subject, api->why);
}

/* --- Reading */

json_t *stack_api_get(struct stack_api *api, const char *collection, const char *name,
                      const char *suffix)
{
    json_t *answer = NULL;
    int status = stack_api_try(api, "GET", collection, name, suffix, NULL, &answer);

    return stack_api_check(api, status, name == NULL ? collection : name) ? answer : NULL;
}

json_t *stack_api_filter(struct stack_api *api, const char *collection, json_t *filters)
{
    json_t *list = NULL;
    char *text = json_dumps(filters, JSON_COMPACT), query[1024];
    char *escaped = text == NULL ? NULL : client_escape(api->client, text);

    if (escaped == NULL) {
        (void)stack_report("names must be text in UTF-8");
    } else {
        (void)snprintf(query, sizeof(query), "?filters=%s%s", escaped,
                       strcmp(collection, "services") == 0 ? "&status=true" : "");
        list = stack_api_get(api, collection, NULL, query);
    }
    json_decref(filters);
    free(text);
    free(escaped);
    return list;
}

json_t *stack_api_list(struct stack_api *api, const char *collection, const char *stack)
{
    char label[256];

    (void)snprintf(label, sizeof(label), STACK_LABEL "=%s", stack);
    return stack_api_filter(api, collection, json_pack("{s:[s]}", "label", label));
}

/* A network has its settings at the top. */
static json_t *spec_of(json_t *object)
{
    return spec_at(object, "Spec") != NULL ? spec_at(object, "Spec") : object;
}

/* Not by GET /collection/NAME, which also takes the name as the start of an ID. */
bool stack_api_find(struct stack_api *api, const char *collection, const char *name, json_t **out)
{
    json_auto_t *similar = stack_api_filter(api, collection, json_pack("{s:[s]}", "name", name));

    *out = NULL;
    if (similar == NULL)
        return false;
    EACH_ITEM (object, similar) {
        if (*out == NULL && text_is(spec_of(object.value), "Name", name))
            *out = json_incref(object.value);
    }
    return true;
}

json_t *stack_api_free_name(struct stack_api *api, const char *collection, const char *base)
{
    for (unsigned n = 2; n <= VERSIONS_MAX; n++) {
        json_auto_t *taken = NULL;
        char name[64];

        (void)snprintf(name, sizeof(name), "%.59s.%u", base, n);
        if (!stack_api_find(api, collection, name, &taken))
            return NULL;
        if (taken == NULL)
            return json_string(name);
    }
    (void)stack_report("%s has %d versions; remove the unused %s", base, VERSIONS_MAX, collection);
    return NULL;
}

static void name_networks(json_t *spec, const json_t *networks)
{
    EACH_ITEM (target, at(spec, "TaskTemplate.Networks")) {
        EACH_ITEM (network, networks) {
            if (text_is(target.value, "Target", text_at(network.value, "Id")))
                spec_put(target.value, "Target", json_string(text_at(network.value, "Name")));
        }
    }
}

static bool fetch_collection(struct stack_api *api, const char *collection, json_t *stack)
{
    json_auto_t *list = stack_api_list(api, collection, text_at(stack, "Name"));

    if (list == NULL)
        return false;
    EACH_ITEM (object, list) {
        json_t *spec = spec_of(object.value);

        /* The managers delete the versions that a rotation has replaced, and no deploy returns to one. */
        if (text_is(stack, "Name", stack_label(spec, STACK_LABEL)) &&
            at(object.value, "Rotation.ReplacedBy") == NULL)
            (void)json_object_set(spec_at(stack, collection), text_at(spec, "Name"), spec);
    }
    return true;
}

json_t *stack_api_fetch(struct stack_api *api, const char *name)
{
    json_t *stack = *name == '\0' ? NULL : stack_new(name), *networks = NULL;

    if (stack == NULL)
        (void)stack_report("'%s' is not the name of a stack", name);
    else if (fetch_collection(api, "services", stack) && fetch_collection(api, "networks", stack) &&
             fetch_collection(api, "secrets", stack) && fetch_collection(api, "configs", stack))
        networks = stack_api_get(api, "networks", NULL, "");
    if (networks == NULL) {
        json_decref(stack);
        return NULL;
    }
    EACH_FIELD (service, at(stack, "services"))
        name_networks(service.value, networks);
    json_decref(networks);
    return stack;
}

/* --- Registries */

bool stack_api_read_logins(struct stack_api *api, const json_t *stack)
{
    struct errmsg why;
    json_auto_t *config = docker_login_read(&why);
    bool is_good = config != NULL;

    api->logins = json_object();
    EACH_FIELD (service, at(stack, "services")) {
        const char *image = text_at(service.value, STACK_CONTAINER ".Image");
        json_auto_t *value = NULL;

        is_good = is_good && docker_login_header(config, image, &value, &why) == 0;
        if (value != NULL)
            (void)json_object_set_new(api->logins, image,
                                      json_sprintf(STACK_LOGIN_HEADER "%s", text_at(value, "")));
    }
    return is_good || stack_report("--with-registry-auth: %s", why.text);
}

const char *stack_api_login(const struct stack_api *api, const char *image)
{
    EACH_FIELD (login, api->logins) {
        if (stack_is_same_tag(login.key, image))
            return json_string_value(login.value);
    }
    return NULL;
}

static int look_up(struct stack_api *api, const char *image, const char *suffix, json_t **out)
{
    struct stack_api once = { .client = api->client }; /* a registry may stay unavailable */
    int status;

    client_set_header(api->client, stack_api_login(api, image));
    status = stack_api_try(&once, "GET", "distribution", image, suffix, NULL, out);
    client_set_header(api->client, NULL);
    memcpy(api->why, once.why, sizeof(api->why));
    return status;
}

json_t *stack_api_describe(struct stack_api *api, const char *image)
{
    json_auto_t *answer = NULL;

    return exit_of(look_up(api, image, "/json", &answer)) == EXIT_OK ? json_incref(answer) : NULL;
}

json_t *stack_api_digest(struct stack_api *api, const char *image)
{
    json_auto_t *answer = stack_api_describe(api, image);

    return json_incref(spec_at(answer, "Descriptor.digest"));
}

json_t *stack_api_nodes_digest(struct stack_api *api, const char *image)
{
    json_auto_t *answer = NULL;

    (void)look_up(api, image, "/json?nodesOnly=1", &answer); /* an error has no digest */
    return json_incref(spec_at(answer, "Descriptor.digest"));
}

json_t *stack_api_own_digest(struct stack_api *api, const char *image)
{
    json_auto_t *answer = stack_api_describe(api, image);

    return json_is_true(at(answer, "BuiltByOther"))
               ? NULL
               : json_incref(spec_at(answer, "Descriptor.digest"));
}

/* Returns the owned answer to what the service would get for `image`, or NULL. While a registry fails, that may be an
 * image of the nodes that a lookup does not vouch for. */
static json_t *rehearse(const struct stack_api *api, const char *service, const char *image)
{
    struct stack_api once = { .client = api->client };
    json_auto_t *spec = json_pack("{s:s}", "Name", service);
    json_t *answer = NULL;

    spec_put(spec, STACK_CONTAINER ".Image", json_string(image));
    client_set_header(api->client, stack_api_login(api, image));
    (void)stack_api_try(&once, "POST", "stacks", NULL, "/resolve?startEmpty=1", spec,
                        &answer); /* then NULL */
    client_set_header(api->client, NULL);
    return answer;
}

bool stack_api_is_latest(struct stack_api *api, const char *service, const char *image,
                         const char *digest)
{
    json_auto_t *found = stack_api_describe(api, image),
                *tried = found != NULL ? NULL : rehearse(api, service, image);
    const char *unchecked = text_at(found != NULL ? found : tried, "Unchecked"),
               *pinned = strchr(text_at(tried, "Spec." STACK_CONTAINER ".Image"), '@');

    shortfall_note(unchecked);
    if (found != NULL)
        return text_is(found, "Descriptor.digest", digest);
    /* The managers may succeed with the login that the service has stored. */
    if (pinned != NULL && json_array_size(at(tried, "Warnings")) == 0)
        return strcmp(pinned + 1, digest) == 0;
    if (*unchecked == '\0')
        (void)stack_report("warning: cannot check whether %s has changed: %s", image, api->why);
    return true;
}

static bool would_be_pinned(const struct stack_api *api, const char *service, const char *image)
{
    json_auto_t *answer = rehearse(api, service, image);

    return strchr(text_at(answer, "Spec." STACK_CONTAINER ".Image"), '@') != NULL;
}

enum stack_image_state stack_api_image_state(struct stack_api *api, const char *service,
                                             const char *image)
{
    json_auto_t *answer = NULL;
    int status = look_up(api, image, "/json", &answer);

    if (status == HTTP_NOT_FOUND)
        return STACK_IMAGE_MISSING;
    return exit_of(status) == EXIT_OK || (status > 0 && would_be_pinned(api, service, image))
               ? STACK_IMAGE_EXISTS
               : STACK_IMAGE_UNKNOWN;
}

/* --- Writing */

int stack_api_post(struct stack_api *api, const char *collection, const char *name,
                   const char *suffix, const json_t *spec, json_t **out)
{
    json_auto_t *answer = NULL;
    int status;

    client_set_header(api->client, stack_api_login(api, text_at(spec, STACK_CONTAINER ".Image")));
    status = stack_api_try(api, "POST", collection, name, suffix, spec, &answer);
    client_set_header(api->client, NULL);
    EACH_ITEM (warning, at(answer, "Warnings"))
        (void)stack_report("warning: %s: %s", text_at(spec, "Name"), text_at(warning.value, ""));
    shortfall_note(text_at(answer, "Unchecked"));
    if (out != NULL)
        *out = json_incref(answer);
    return status;
}

bool stack_api_create(struct stack_api *api, const char *collection, const json_t *spec)
{
    int status = stack_api_post(api, collection, NULL, "/create", spec, NULL);
    json_t *made = NULL;

    /* The refusal may be due to our own earlier attempt: its name or its ports are taken. */
    if (api->was_repeated && status >= 400 && status <= HTTP_CONFLICT) {
        struct stack_api lookup = *api;

        if (stack_api_find(&lookup, collection, text_at(spec, "Name"), &made) && made != NULL) {
            json_decref(made);
            return true;
        }
    }
    return stack_api_check(api, status, text_at(spec, "Name"));
}

int stack_api_update(struct stack_api *api, const char *collection, const json_t *object,
                     const json_t *spec)
{
    char suffix[64];

    (void)snprintf(suffix, sizeof(suffix), "/update?version=%lld",
                   (long long)number_at(object, "Version.Index"));
    return stack_api_post(api, collection, text_at(object, "ID"), suffix, spec, NULL);
}

bool stack_api_remove(struct stack_api *api, const char *collection, const char *name)
{
    json_auto_t *object = NULL;
    int status = HTTP_NOT_FOUND;

    if (!stack_api_find(api, collection, name, &object))
        return false;
    if (object != NULL)
        status =
            stack_api_try(api, "DELETE", collection,
                          text_at(object, at(object, "ID") != NULL ? "ID" : "Id"), "", NULL, NULL);
    return status == HTTP_NOT_FOUND || stack_api_check(api, status, name);
}

static bool insert_ids(struct stack_api *api, json_t *spec)
{
    for (size_t i = 0; i < STACK_DATA_KINDS; i++) {
        const struct stack_data_kind *kind = &stack_data_kinds[i];

        EACH_ITEM (ref, at(spec, kind->references)) {
            json_auto_t *object =
                stack_api_get(api, kind->collection, text_at(ref.value, kind->name), "");

            if (object == NULL)
                return false;
            spec_put(ref.value, kind->id, json_string(text_at(object, "ID")));
        }
    }
    return true;
}

static bool put_service(struct stack_api *api, const json_t *spec)
{
    int status = HTTP_OUT_OF_SEQUENCE;

    for (int i = 0; i < UPDATE_ATTEMPTS && status == HTTP_OUT_OF_SEQUENCE; i++) {
        json_auto_t *service = NULL;

        if (!stack_api_find(api, "services", text_at(spec, "Name"), &service))
            return false;
        if (service == NULL)
            return stack_api_create(api, "services", spec);
        status = stack_api_update(api, "services", service, spec);
    }
    return stack_api_check(api, status, text_at(spec, "Name"));
}

bool stack_api_put_service(struct stack_api *api, const json_t *spec)
{
    json_auto_t *copy = json_deep_copy(spec);

    stack_drop_autoscaled(copy);
    return insert_ids(api, copy) && put_service(api, copy);
}

bool stack_task_may_write(const json_t *task)
{
    static const char *const ended[] = { "complete", "shutdown", "failed",
                                         "rejected", "remove",   "orphaned" };

    for (size_t i = 0; i < ARRAY_LEN(ended); i++)
        if (text_is(task, "Status.State", ended[i]))
            return false;
    return *text_at(task, "NodeID") != '\0';
}

static bool has_bind(const json_t *stack)
{
    EACH_FIELD (s, at(stack, "services")) {
        json_auto_t *containers = stack_containers(s.value);

        EACH_FIELD (c, containers) {
            EACH_ITEM (m, at(c.value, "Mounts")) {
                if (text_is(m.value, "Type", "bind"))
                    return true;
            }
        }
    }
    return false;
}

bool stack_api_add_others(struct stack_api *api, json_t *stack)
{
    json_auto_t *all =
        !has_bind(stack)
            ? json_array()
            : stack_api_filter(api, "services", json_pack("{s:[s]}", "label", LABEL_STACK_READING));
    json_t *others = spec_object(stack, "OtherStacks");

    EACH_ITEM (s, all) {
        json_t *spec = spec_at(s.value, "Spec");
        const char *name = stack_label(spec, STACK_LABEL);

        if (text_is(stack, "Name", name))
            continue;
        if (json_object_get(others, name) == NULL)
            (void)json_object_set_new(others, name, json_object());
        (void)json_object_set(json_object_get(others, name), text_at(spec, "Name"), spec);
    }
    return all != NULL;
}

bool stack_api_add_node_paths(struct stack_api *api, json_t *stack, json_t *paths)
{
    json_auto_t *all = paths;

    spec_put(stack, "NodePaths", NULL);
    for (size_t next = 0; next < json_array_size(all);) {
        json_auto_t *body = json_object(), *answer = NULL;
        json_t *some = spec_array(body, "Paths");
        int status;

        for (; next < json_array_size(all) && json_array_size(some) < ASKED_PATHS_MAX; next++)
            if (json_string_length(json_array_get(all, next)) <= ASKED_PATH_LEN_MAX)
                (void)json_array_append(some, json_array_get(all, next));
        status = stack_api_try(api, "POST", "stacks", "paths", "", body, &answer);
        if (exit_of(status) != EXIT_OK)
            return status >= 0;
        if (json_array_extend(spec_array(stack, "NodePaths.Silent"), spec_at(answer, "Silent")) <
                0 ||
            json_array_extend(spec_array(stack, "NodePaths.Absent"), spec_at(answer, "Absent")) <
                0 ||
            json_object_update(spec_object(stack, "NodePaths.Lacking"),
                               spec_at(answer, "Lacking")) < 0)
            return stack_report("cannot read which paths the nodes have");
    }
    return true;
}
