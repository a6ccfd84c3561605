/* Reads a stack's files in two passes. The first reads just enough to look up the stack in the
 * cluster and choose Swarm or Compose semantics. The second reads everything with those
 * semantics. */
#include "node/client/stack/plan/reading.h"

#include <errno.h>
#include <string.h>

#include "node/client/stack/plan/deploy.h"
#include "node/client/stack/plan/former.h"
#include "node/client/stack/plan/warnings.h"

enum compose_reading stack_reading_choose(const json_t *outline, const json_t *services,
                                          const char *former)
{
    EACH_FIELD (s, services) {
        if (stack_get(s.value, "Labels", LABEL_STACK_READING) != NULL)
            return COMPOSE_AS_COMPOSE;
    }
    if (json_object_size(services) == 0 && !str_is_empty(former))
        return strcmp(former, "compose") == 0 ? COMPOSE_AS_COMPOSE : COMPOSE_AS_SWARM;
    return json_object_size(services) == 0 && json_is_true(at(outline, "Survives"))
               ? COMPOSE_AS_COMPOSE
               : COMPOSE_AS_SWARM;
}

/* --- A host that remembers the files that it has read */

struct memory {
    const struct compose_host *host;
    json_t *texts; /* by path */
};

static int read_file(void *memory, const char *path, struct buf *out)
{
    const struct memory *m = memory;
    const json_t *known = json_object_get(m->texts, path);
    const size_t start = out->len;
    int rc;

    if (known != NULL)
        return buf_append_slice(out, slice_of(json_string_value(known), json_string_length(known)));
    rc = m->host->read_file(m->host->ctx, path, out);
    if (rc == 0 && out->len > start &&
        json_object_set_new_nocheck(
            m->texts, path,
            json_stringn_nocheck((const char *)out->ptr + start, out->len - start)) < 0)
        return -ENOMEM;
    return rc;
}

static void warn(void *memory, const char *text)
{
    const struct memory *m = memory;

    m->host->warn(m->host->ctx, text);
}

/* --- Reading */

/* Fetches the stack's deployed services, and returns a map from each name to its spec. The
 * caller owns the map. Returns NULL after printing an error. */
static json_t *fetch_services(struct stack_api *api, const char *name)
{
    json_auto_t *list = stack_api_list(api, "services", name);
    json_t *services = list == NULL ? NULL : json_object();

    EACH_ITEM (s, list)
        (void)json_object_set(services, text_at(s.value, "Spec.Name"), spec_at(s.value, "Spec"));
    return services;
}

/* Sets *out to the semantics, Compose's or Swarm's, with which to read the stack's files, and
 * *out_is_known if the stack has been read before. Returns the stack's deployed services, which the caller owns, or NULL after printing an error. */
static json_t *choose(struct stack_api *api, const json_t *outline, bool converts,
                      enum compose_reading *out, bool *out_is_known)
{
    json_auto_t *services =
        outline == NULL ? json_object() : fetch_services(api, text_at(outline, "Name"));
    struct stack_status status = { 0 };
    bool is_read = services != NULL;

    if (is_read && outline != NULL && json_object_size(services) == 0)
        is_read = stack_status_read(api, text_at(outline, "Name"), &status);
    if (is_read)
        *out = stack_reading_choose(outline, services, status.support.former_reading);
    if (is_read && converts && *out == COMPOSE_AS_SWARM)
        *out = stack_reading_choose(outline, NULL, NULL);
    *out_is_known = json_object_size(services) > 0 || !str_is_empty(status.support.former_reading);
    stack_status_deinit(&status);
    return is_read ? json_incref(services) : NULL;
}

/* Chooses Swarm or Compose semantics like choose(), but also considers the Compose override file,
 * which may add `survive` or rename the stack.
 *
 * Swarm does not read an override file automatically. So the file is ignored for a stack that is
 * already deployed with Swarm semantics, unless the user has passed --as-compose (`converts`). */
static json_t *choose_with_override(struct stack_api *api, const struct compose_host *host,
                                    struct compose_request *request, bool converts)
{
    struct compose_request alone = *request;
    json_auto_t *outline = NULL, *whole = NULL, *services = NULL, *others = NULL;
    enum compose_reading reading = COMPOSE_AS_SWARM;
    bool keeps_meaning, is_known;

    alone.override_file = NULL;
    outline = stack_file_outline(host, &alone);
    services = choose(api, outline, converts, &request->reading, &is_known);
    keeps_meaning = !converts && is_known && request->reading == COMPOSE_AS_SWARM;
    if (keeps_meaning && json_is_true(at(outline, "Survives")))
        (void)stack_report("stack %s still handles bind mounts, host names and variables as Swarm "
                           "does. As a result, `survive: true` does not protect data in "
                           "bind-mounted project folders, or in paths that an image declares as a "
                           "VOLUME. To protect that data, run `shoal stack deploy --as-compose`",
                           text_at(outline, "Name"));
    if (services == NULL || request->override_file == NULL || keeps_meaning)
        return json_incref(services);
    whole = stack_file_outline(host, request);
    if (whole == NULL || json_equal(whole, outline))
        return json_incref(services);
    others = choose(api, whole, converts, &reading, &is_known);
    if (others == NULL)
        return NULL;
    if (reading == COMPOSE_AS_COMPOSE) {
        request->reading = reading;
        return json_incref(others);
    }
    if (request->reading == COMPOSE_AS_COMPOSE &&
        !text_is(whole, "Name", text_at(outline, "Name"))) {
        (void)stack_report(
            "the override file %s changes the stack's name to %s, but Shoal does not read override "
            "files automatically for that stack, because it is deployed by the rules of `docker "
            "stack deploy`. Use -c to name each file that you want to deploy",
            request->override_file, text_at(whole, "Name"));
        return NULL;
    }
    return json_incref(services);
}

json_t *stack_reading_read(struct stack_api *api, const struct compose_host *host,
                           struct compose_request *request, bool converts, json_t **out_services)
{
    json_auto_t *texts = json_object();
    struct memory m = { host, texts };
    const struct compose_host remembering = { host->dir, &m, read_file, warn };
    json_t *stack;

    *out_services = choose_with_override(api, &remembering, request, converts);
    stack = *out_services == NULL ? NULL : stack_read_counting_warnings(&remembering, request);
    if (stack != NULL && (at(stack, "Dir") != NULL || json_object_size(*out_services) == 0) &&
        !stack_add_former(api, *out_services, stack)) {
        json_decref(stack);
        return NULL;
    }
    return stack;
}
