/* Applies Compose semantics to the service keys that Swarm ignores or interprets differently. The
 * parts that depend on the cluster's state are in plan/kept.h. */
#include <string.h>

#include "base/err.h"
#include "node/client/stack/file/reader.h"
#include "node/shared/object/text/template.h"

#define DIGITS   "0123456789"
#define NETWORKS "TaskTemplate.Networks"

static struct compose_value *service_named(const struct stack_reader *r, struct slice key)
{
    COMPOSE_EACH (service, compose_get(r->project->root, "services")) {
        if (slice_equal(slice_of_str(service->key), key))
            return service;
    }
    return NULL;
}

/* Looks up the service that `v` names as "SERVICE" or "SERVICE:SUFFIX". Returns NULL if the project
 * has no such service. */
static struct compose_value *service_in(const struct stack_reader *r, const struct compose_value *v)
{
    return service_named(r, slice_of(v->text, strcspn(v->text, ":")));
}

static const char *after_colon(const struct compose_value *v)
{
    const char *colon = strchr(v->text, ':');

    return colon == NULL ? "" : colon + 1;
}

/* Returns the service's spec, or NULL if the service is unknown or a sidecar. A sidecar has
 * `network_mode: service:NAME`, and runs inside the tasks of service NAME. */
static json_t *spec_of(const struct stack_reader *r, const struct compose_value *service)
{
    json_auto_t *name = service == NULL ? NULL : reader_scoped(r, service->key);

    return stack_get(r->stack, "services", text_at(name, ""));
}

/* --- Before the services are read */

static void depend_on_all(struct stack_reader *r, struct compose_value *service, const char *key)
{
    COMPOSE_EACH (v, reader_take(r, service, key, COMPOSE_LIST)) {
        const struct compose_value *other = service_in(r, v);
        struct compose_value like = { .origin = v->origin, .key = "depends_on" };

        if (other == NULL || other == service ||
            compose_get(compose_get(service, "depends_on"), other->key) != NULL)
            continue;
        if (compose_get(service, "depends_on") == NULL &&
            !reader_check(r, compose_add(r->c, service, compose_new(r->c, COMPOSE_MAP, &like))))
            return;
        like.key = other->key;
        (void)reader_check(r, compose_add(r->c, compose_get(service, "depends_on"),
                                          compose_new(r->c, COMPOSE_MAP, &like)));
    }
}

void stack_file_imply_order(struct stack_reader *r, struct compose_value *service)
{
    depend_on_all(r, service, "links");
    depend_on_all(r, service, "volumes_from");
}

/* --- Containers */

/* Escapes each "{{" in `text`, so that template expansion yields `text` again. The caller owns the
 * result. */
static json_t *quote_braces(const char *text)
{
    json_auto_t *quoted = json_string("");

    for (const char *open; (open = strstr(text, "{{")) != NULL; text = open + 2) {
        json_auto_t *before = quoted;

        quoted = json_sprintf("%s%.*s{{\"{{\"}}", text_at(before, ""), (int)(open - text), text);
    }
    return json_sprintf("%s%s", text_at(quoted, ""), text);
}

/* Escapes braces that are meant for the application. Shoal expands the value of every environment
 * variable as a Swarm template, such as {{.Task.Slot}}. If a value is not a valid template, its
 * braces are escaped, so that the application gets the value unchanged. */
static void protect_templates(json_t *variables)
{
    EACH_ITEM (v, variables) {
        const char *text = text_at(v.value, "");

        if (template_check(slice_of_str(text), TEMPLATE_OF_SPEC, &(struct errmsg){ "" }) ==
            ERR_INVALID)
            (void)json_array_set_new(variables, v.index, quote_braces(text));
    }
}

/* Whether Compose parses this unquoted scalar as a number or boolean and so changes its spelling,
 * as with 1.10, 0022 or True. */
static bool is_respelled(const char *text)
{
    static const char *const flags[] = { "True", "TRUE", "False", "FALSE" };
    const char *number = text + (*text == '-' || *text == '+');
    const size_t whole = strspn(number, DIGITS);
    const char *end = number + whole;

    for (size_t i = 0; i < ARRAY_LEN(flags); i++)
        if (strcmp(text, flags[i]) == 0)
            return true;
    if (*end == '.')
        end += 1 + strspn(end + 1, DIGITS);
    return whole > 0 && *end == '\0' &&
           (*text == '+' || (whole > 1 && *number == '0') ||
            (end != number + whole && (end[-1] == '0' || end[-1] == '.')));
}

void stack_file_container_as_compose(struct stack_reader *r, const struct compose_value *service,
                                     json_t *container)
{
    const struct compose_value *entrypoint = compose_get(service, "entrypoint");

    COMPOSE_EACH (v, compose_get(service, "environment")) {
        if (v->is_plain && is_respelled(v->text))
            compose_warn(
                r->c, v,
                "Shoal keeps this unquoted value exactly as written, whereas Compose would change "
                "it (for example, 1.10 to 1.1, or True to true). Put the intended value in quotes");
    }
    protect_templates(spec_at(container, "Env"));
    /* An empty `entrypoint` clears the image's entrypoint, so `command` (Args) becomes the program
     * to run (Command). */
    if (entrypoint != NULL && entrypoint->kind != COMPOSE_NULL &&
        *text_at(json_array_get(at(container, "Command"), 0), "") == '\0' &&
        json_array_size(at(container, "Command")) <= 1) {
        spec_put(container, "Command", json_incref(spec_at(container, "Args")));
        spec_put(container, "Args", NULL);
    }
}

/* --- Relations, after all services are read */

static void name_container(const struct stack_reader *r, const struct compose_value *service)
{
    struct compose_value *name = compose_get(service, "container_name");

    if (name == NULL || name->kind != COMPOSE_TEXT)
        return;
    /* Add container_name as a network alias, so that other services can resolve it. As in Compose,
     * a service with `network_mode: service:NAME` gets no alias: spec_of() returns NULL for such a
     * service. */
    name->is_used = true;
    EACH_ITEM (network, name->text[0] == '\0' ? NULL : at(spec_of(r, service), NETWORKS)) {
        if (!text_is(network.value, "Target", "host"))
            stack_add_alias(network.value, name->text);
    }
}

/* Returns whether `alias`, from a `links` entry, already refers to a service other than `target`.
 * Under Compose, an alias is private to the service that has the entry, so duplicates are harmless.
 * Under Shoal, the whole network sees the alias, so duplicates conflict. */
static bool means_another(const struct stack_reader *r, const char *alias,
                          const struct compose_value *target)
{
    COMPOSE_EACH (service, compose_get(r->project->root, "services")) {
        if (service != target && (strcmp(service->key, alias) == 0 ||
                                  strcmp(compose_get_text(service, "container_name"), alias) == 0))
            return true;
        COMPOSE_EACH (link, compose_get(service, "links")) {
            if (strcmp(after_colon(link), alias) == 0 && service_in(r, link) != target)
                return true;
        }
    }
    return false;
}

/* Implements one `links` entry. `from` is the service that has the entry, and `to` is the linked
 * service. The linked service gets `alias` on every network that both use. Returns false if there
 * is no such network. */
static bool add_link(const json_t *from, const json_t *to, const char *alias)
{
    bool is_linked = false;

    EACH_ITEM (theirs, at(to, NETWORKS)) {
        EACH_ITEM (ours, at(from, NETWORKS)) {
            if (text_is(ours.value, "Target", "host") ||
                !text_is(ours.value, "Target", text_at(theirs.value, "Target")))
                continue;
            stack_add_alias(theirs.value, alias);
            is_linked = true;
        }
    }
    return is_linked;
}

static void read_link(struct stack_reader *r, const struct compose_value *service,
                      struct compose_value *v)
{
    const struct compose_value *target = service_in(r, v);
    const char *alias = after_colon(v);

    if (target == NULL)
        reader_ignore(r, v, "the linked service does not exist, or is not in an active profile");
    else if (*alias != '\0' && means_another(r, alias, target))
        READER_REFUSE(r, v,
                      "this alias is also a name of another service. To reach the linked service, "
                      "use its service name instead of the alias");
    else if (*alias != '\0' && !add_link(spec_of(r, service), spec_of(r, target), alias))
        reader_ignore(r, v, "the two services have no network in common");
}

static void read_volumes_from(struct stack_reader *r, const json_t *spec, struct compose_value *v)
{
    const json_t *source = spec_of(r, service_in(r, v));
    json_t *all = spec_object(r->stack, "VolumesFrom");

    if (source == NULL || source == spec) {
        READER_REFUSE(r, v,
                      "the entry must name another service of this stack. That service must not be "
                      "a sidecar, or be disabled by `profiles`");
        return;
    }
    if (strcmp(after_colon(v), "ro") == 0)
        compose_warn(r->c, v,
                     "Shoal mounts these volumes read-only because of `:ro`, whereas Compose "
                     "leaves them writable. If the service writes to them, remove `:ro`");
    if (json_object_get(all, text_at(spec, "Name")) == NULL)
        (void)json_object_set_new(all, text_at(spec, "Name"), json_object());
    (void)json_object_set_new(json_object_get(all, text_at(spec, "Name")), text_at(source, "Name"),
                              json_boolean(strcmp(after_colon(v), "ro") == 0));
}

void stack_file_relate(struct stack_reader *r)
{
    COMPOSE_EACH (service, compose_get(r->project->root, "services")) {
        const json_t *spec = spec_of(r, service);

        name_container(r, service);
        if (spec == NULL)
            continue;
        COMPOSE_EACH (v, compose_get(service, "links"))
            read_link(r, service, v);
        COMPOSE_EACH (v, compose_get(service, "volumes_from"))
            read_volumes_from(r, spec, v);
    }
}
