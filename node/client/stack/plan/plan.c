/* Works out the changes that lead from the stack in the cluster to a wanted one. */
#include "node/client/stack/plan/plan.h"

#include <string.h>

#include "node/client/cli/output/printable.h"
#include "node/client/cli/output/shortfall.h"
#include "node/client/stack/plan/diff.h"
#include "node/client/stack/plan/kept.h"
#include "node/client/stack/plan/renames.h"
#include "node/shared/https/hosts.h"
#include "node/shared/https/proxy.h"
#include "runtime/spec/names.h"

#define PLATFORMS "TaskTemplate.Placement.Platforms"
#define FORCE     "TaskTemplate.ForceUpdate"

/* "secrets" as "secret", for the format %.*s */
#define SINGULAR(collection) (int)strlen(collection) - 1, collection

static bool check_free(struct stack_api *api, const char *collection, const char *name)
{
    json_auto_t *other = NULL;

    if (!stack_api_find(api, collection, name, &other))
        return false;
    if (other == NULL)
        return true;
    return stack_report("%.*s %s exists, but not as a part of this stack; remove it, or %s",
                        SINGULAR(collection), name,
                        strcmp(collection, "services") == 0 ? "use another name"
                                                            : "declare it with `external: true`");
}

/* --- Secrets and configs */

const char *stack_plan_base_name(const json_t *spec)
{
    const char *base = stack_label(spec, LABEL_STACK_VERSION_OF);

    return *base != '\0' ? base : text_at(spec, "Name");
}

/* Whether the stack's services use another version of the same secret or config, and not `name`. */
static bool is_superseded(const struct stack_plan *plan, const char *collection, const char *name)
{
    const char *base = stack_plan_base_name(stack_get(plan->current, collection, name));
    json_auto_t *used = stack_plan_references(plan->current);

    EACH_FIELD (other, at(plan->current, collection)) {
        if (strcmp(stack_plan_base_name(other.value), base) == 0 &&
            stack_get(used, collection, other.key) != NULL)
            return stack_get(used, collection, name) == NULL;
    }
    return false;
}

/* Sets *out_fits to whether the version `name` stands for a file with `data`: it has that data, or it had
 * until `secret update` replaced it.
 *
 * The API never returns a secret's data, but it accepts an update only in those cases. That spares us a hash
 * in a label, from which a weak password could be guessed. */
static bool compare_version(struct stack_api *api, const struct stack_plan *plan,
                            const char *collection, const char *name, json_t *data, bool *out_fits)
{
    json_auto_t *held = stack_api_get(api, collection, name, "");
    const bool is_rotated = number_at(held, "Rotation.Count") > 0;
    char suffix[64];
    int status;

    *out_fits = false;
    if (held == NULL)
        return false;
    /* If the file returns to an earlier version, the tasks must get the file's data, which a rotated version
     * no longer has. */
    if (is_rotated && is_superseded(plan, collection, name))
        return true;
    *out_fits = !is_rotated && json_equal(at(held, "Spec.Data"), data);
    if (*out_fits)
        return true;
    spec_put(held, "Spec.Data", json_incref(data));
    (void)snprintf(suffix, sizeof(suffix), "/update?version=%lld&deploy=%s",
                   (long long)number_at(held, "Version.Index"), plan->is_deploy ? "apply" : "plan");
    status = stack_api_post(api, collection, text_at(held, "ID"), suffix, at(held, "Spec"), NULL);
    *out_fits = exit_of(status) == EXIT_OK;
    return status == 400 || stack_api_check(api, status, name);
}

/* The name of the version that stands for the data of `spec`, or else of a new one. Returns owned. */
static json_t *choose_version(struct stack_api *api, const struct stack_plan *plan,
                              const char *collection, json_t *spec)
{
    const char *base = text_at(spec, "Name");

    EACH_FIELD (held, at(plan->current, collection)) {
        bool fits;

        if (strcmp(stack_plan_base_name(held.value), base) != 0 ||
            !text_is(held.value, "Templating.Name", text_at(spec, "Templating.Name")))
            continue;
        if (!compare_version(api, plan, collection, held.key, spec_at(spec, "Data"), &fits))
            return NULL;
        if (fits)
            return json_string(held.key);
    }
    return stack_get(plan->current, collection, base) == NULL
               ? json_string(base)
               : stack_api_free_name(api, collection, base);
}

static void rename_data(json_t *stack, const struct stack_data_kind *kind, const char *base,
                        const char *name)
{
    json_t *spec = stack_get(stack, kind->collection, base);

    EACH_FIELD (service, at(stack, "services")) {
        EACH_ITEM (ref, at(service.value, kind->references)) {
            if (text_is(ref.value, kind->name, base))
                spec_put(ref.value, kind->name, json_string(name));
        }
        for (const struct label_def *d = label_defs; d->key != NULL; d++)
            if (d->names_secret && strcmp(kind->noun, "secret") == 0 &&
                strcmp(stack_label(service.value, d->key), base) == 0)
                (void)json_object_set_new(spec_at(service.value, "Labels"), d->key,
                                          json_string(name));
    }
    spec_put(spec, "Name", json_string(name));
    (void)json_object_set_new(spec_at(spec, "Labels"), LABEL_STACK_VERSION_OF, json_string(base));
    (void)json_object_set(spec_at(stack, kind->collection), name, spec);
    (void)json_object_del(spec_at(stack, kind->collection), base);
}

static bool choose_versions(struct stack_api *api, struct stack_plan *plan,
                            const struct stack_data_kind *kind)
{
    json_auto_t *declared = json_copy(spec_at(plan->wanted, kind->collection));
    bool is_good = true;

    EACH_FIELD (m, declared) {
        json_auto_t *name = NULL;

        if (!is_good || at(m.value, "Data") == NULL)
            continue;
        name = choose_version(api, plan, kind->collection, m.value);
        if (name == NULL)
            is_good = false;
        else if (stack_get(plan->wanted, kind->collection, text_at(name, "")) == NULL)
            rename_data(plan->wanted, kind, m.key, text_at(name, ""));
        else if (!text_is(name, "", m.key))
            is_good = stack_report("%s %s: its next version needs the name %s, which the files "
                                   "already use; rename that %s",
                                   kind->noun, m.key, text_at(name, ""), kind->noun);
    }
    return is_good;
}

/* --- Objects that services refer to */

static bool is_subset(const json_t *part, const json_t *whole)
{
    EACH_FIELD (m, part) {
        if (!is_subset(m.value, json_object_get(whole, m.key)))
            return false;
    }
    EACH_ITEM (item, part) {
        if (!is_subset(item.value, json_array_get(whole, item.index)))
            return false;
    }
    return json_is_object(part) || json_is_array(part) || json_equal(part, whole);
}

static const char *confinements_of(const json_t *spec)
{
    return stack_label(at(spec, STACK_CONTAINER), LABEL_STACK_INTERNAL);
}

/* Applies `internal` to a network that exists: node/manager/stacks/internal.c. Returns false if the
 * network is internal since its creation, which it then stays. */
static bool plan_internal(const struct stack_plan *plan, const char *network, bool is_wanted)
{
    bool may_change = !json_is_true(at(stack_get(plan->current, "networks", network), "Internal"));

    EACH_FIELD (s, at(plan->current, "services"))
        may_change = may_change || name_is_listed(confinements_of(s.value), network);
    EACH_FIELD (s, may_change && is_wanted ? at(plan->wanted, "services") : NULL) {
        EACH_ITEM (n, at(s.value, "TaskTemplate.Networks")) {
            const char *before = confinements_of(s.value);

            if (text_is(n.value, "Target", network))
                (void)json_object_set_new(
                    spec_object(s.value, STACK_CONTAINER ".Labels"), LABEL_STACK_INTERNAL,
                    json_sprintf("%s%s%s", before, *before == '\0' ? "" : ",", network));
        }
    }
    return may_change;
}

static bool plan_objects(struct stack_api *api, struct stack_plan *plan, const char *collection)
{
    EACH_FIELD (m, at(plan->wanted, collection)) {
        const json_t *held = stack_get(plan->current, collection, m.key);

        if (held == NULL && json_object_size(m.value) > 0) { /* a record has only names */
            if (stack_get(plan->wanted, "AssumedNetworks", m.key) == NULL &&
                !check_free(api, collection, m.key))
                return false;
            (void)json_object_set(spec_object(plan->created, collection), m.key, m.value);
            continue;
        }
        EACH_FIELD (setting, m.value) {
            if (strcmp(setting.key, "Internal") == 0 &&
                plan_internal(plan, m.key, json_is_true(setting.value)))
                continue;
            if (strcmp(setting.key, "Data") == 0 || is_subset(setting.value, at(held, setting.key)))
                continue;
            (void)stack_report("warning: %.*s %s exists and keeps its setting %s; to change "
                               "it, use another `name`",
                               SINGULAR(collection), m.key, setting.key);
            if (strcmp(setting.key, "Labels") != 0)
                shortfall_note("a setting of the file is not applied; see the warning above");
        }
    }
    return true;
}

static void add_references(json_t *names, const json_t *list, const char *field,
                           const char *service)
{
    EACH_ITEM (ref, list)
        (void)json_object_set_new(names, text_at(ref.value, field), json_string(service));
}

json_t *stack_plan_references(const json_t *stack)
{
    json_t *all = json_object();

    EACH_FIELD (s, at(stack, "services")) {
        add_references(spec_object(all, "networks"), at(s.value, "TaskTemplate.Networks"), "Target",
                       s.key);
        for (size_t i = 0; i < STACK_DATA_KINDS; i++) {
            const struct stack_data_kind *kind = &stack_data_kinds[i];

            add_references(spec_object(all, kind->collection), at(s.value, kind->references),
                           kind->name, s.key);
        }
    }
    return all;
}

static bool check_references(struct stack_api *api, const struct stack_plan *plan)
{
    json_auto_t *all = stack_plan_references(plan->wanted);
    bool is_good = true;

    EACH_FIELD (names, all) {
        EACH_FIELD (m, names.value) {
            json_auto_t *object = NULL;

            if (stack_get(plan->created, names.key, m.key) != NULL ||
                stack_get(plan->current, names.key, m.key) != NULL)
                continue;
            if (!stack_api_find(api, names.key, m.key, &object))
                is_good = false;
            else if (object == NULL)
                is_good = stack_report(
                    "%s needs the %.*s %s, which does not exist; create it first. "
                    "The role deploy also needs `--%.*s %s` to see it",
                    text_at(m.value, ""), SINGULAR(names.key), m.key, SINGULAR(names.key), m.key);
        }
    }
    return is_good;
}

/* --- Services */

/* Gives `task` (or a sidecar) the pinned image of `held`, if it is the one that is wanted. */
static bool keep_image(struct stack_api *api, const char *service, const json_t *held, json_t *task)
{
    const char *pinned = text_at(held, "ContainerSpec.Image"), *digest = strchr(pinned, '@');
    const char *image = text_at(task, "ContainerSpec.Image"), *demanded = strchr(image, '@');

    if (!stack_is_same_tag(pinned, image))
        return false;
    if (demanded != NULL && (digest == NULL || strcmp(digest, demanded) != 0))
        return false;
    if (demanded == NULL && digest != NULL && !stack_api_is_latest(api, service, image, digest + 1))
        return false;
    spec_put(task, "ContainerSpec.Image", json_string(pinned));
    return true;
}

static void keep_proxy_network(const json_t *held, json_t *spec)
{
    json_t *networks = spec_array(spec, "TaskTemplate.Networks");

    EACH_ITEM (target, networks) {
        if (text_is(target.value, "Target", HTTPS_PROXY))
            return;
    }
    EACH_ITEM (target, at(held, "TaskTemplate.Networks")) {
        if (text_is(target.value, "Target", HTTPS_PROXY))
            (void)json_array_append_new(networks, json_pack("{s:s}", "Target", HTTPS_PROXY));
    }
}

static void keep_images(struct stack_api *api, json_t *held, json_t *spec)
{
    json_t *sidecars = stack_get_sidecars(spec), *held_sidecars = stack_get_sidecars(held);

    if (keep_image(api, text_at(held, "Name"), at(held, "TaskTemplate"),
                   spec_at(spec, "TaskTemplate")))
        spec_put(spec, PLATFORMS, json_incref(spec_at(held, PLATFORMS)));
    EACH_ITEM (sidecar, sidecars) {
        EACH_ITEM (other, held_sidecars) {
            if (text_is(sidecar.value, "Name", text_at(other.value, "Name")))
                (void)keep_image(api, text_at(held, "Name"), other.value, sidecar.value);
        }
    }
    stack_put_sidecars(spec, sidecars);
    json_decref(held_sidecars);
}

/* Keeps what the cluster has added to a spec, so that it does not count as a change. */
static void carry_over(struct stack_api *api, json_t *held, json_t *spec)
{
    spec_put(spec, FORCE, json_integer(number_at(held, FORCE)));
    if (stack_get(spec, "Labels", LABEL_HTTPS_HOSTS) != NULL)
        keep_proxy_network(held, spec);
    keep_images(api, held, spec);
}

/* A new service may be a renamed one. Nodes have its image only by its digest, so without that it
 * could not start while the registry is away. */
static void inherit_images(struct stack_api *api, const struct stack_plan *plan)
{
    EACH_FIELD (left, at(plan->current, "services")) {
        if (stack_get(plan->wanted, "services", left.key) != NULL)
            continue;
        EACH_FIELD (s, at(plan->wanted, "services")) {
            if (stack_get(plan->current, "services", s.key) == NULL)
                keep_images(api, left.value, s.value);
        }
    }
}

/* Returns the digest with which a service of the stack runs the tag `image`, as an owned string, or NULL. */
static json_t *digest_in_use(const struct stack_plan *plan, const char *image)
{
    EACH_FIELD (s, at(plan->current, "services")) {
        json_auto_t *containers = stack_containers(s.value);

        EACH_FIELD (c, containers) {
            const char *pinned = text_at(c.value, "Image");

            if (strchr(pinned, '@') != NULL && stack_is_same_tag(pinned, image))
                return json_string(strchr(pinned, '@') + 1);
        }
    }
    return NULL;
}

/* Pins the image of `task` (or of a sidecar) to what the cluster has, if its `pull_policy` spares the registry. */
static bool spare_registry(struct stack_api *api, const struct stack_plan *plan, json_t *task)
{
    const char *image = text_at(task, "ContainerSpec.Image");
    const json_t *policy = stack_get(plan->wanted, "PullPolicies", image);
    json_auto_t *digest = NULL;

    if (policy == NULL || strchr(image, '@') != NULL)
        return true;
    digest = stack_api_nodes_digest(api, image);
    digest = digest != NULL ? digest : digest_in_use(plan, image);
    if (digest == NULL)
        return !text_is(policy, "", "never") ||
               stack_report("no node has the image %s, and its `pull_policy` is never; pull, load "
                            "or build it first",
                            image);
    spec_put(task, "ContainerSpec.Image", json_sprintf("%s@%s", image, text_at(digest, "")));
    return true;
}

static bool apply_pull_policies(struct stack_api *api, const struct stack_plan *plan)
{
    bool is_good = true;

    EACH_FIELD (s, at(plan->wanted, "PullPolicies") == NULL ? NULL : at(plan->wanted, "services")) {
        json_t *sidecars = stack_get_sidecars(s.value);

        is_good = is_good && spare_registry(api, plan, spec_at(s.value, "TaskTemplate"));
        EACH_ITEM (sidecar, sidecars)
            is_good = is_good && spare_registry(api, plan, sidecar.value);
        stack_put_sidecars(s.value, sidecars);
    }
    return is_good;
}

static bool plan_service(struct stack_api *api, struct stack_plan *plan, const char *name,
                         json_t *spec)
{
    json_t *held = stack_get(plan->current, "services", name), *lines;

    if (held == NULL) {
        (void)json_object_set_new(plan->changed, name, json_array());
        return check_free(api, "services", name);
    }
    EACH_FIELD (mode, at(spec, "Mode")) {
        if (stack_get(held, "Mode", mode.key) == NULL)
            return stack_report("the mode of %s cannot change; run `shoal service rm %s` first",
                                name, name);
    }
    lines =
        stack_diff_service(held, spec, plan->shows_values ? DIFF_SHOWS_ALL : DIFF_HIDES_SECRETS);
    if (json_array_size(lines) > 0)
        (void)json_object_set(plan->changed, name, lines);
    json_decref(lines);
    return true;
}

/* Decides what becomes of a service that is not in the files. */
static void plan_orphan(struct stack_plan *plan, const char *name, json_t *spec)
{
    const struct stack_successor next =
        plan->prunes ? (struct stack_successor){ 0 }
                     : stack_find_successor(plan->current, plan->wanted, name);

    if (next.is_renamed)
        (void)json_array_append_new(
            plan->notes, json_sprintf("note: service %s takes the place of %s, which stops first "
                                      "because both would write to the same files",
                                      next.service, name));
    if (plan->prunes || next.is_renamed)
        (void)json_object_set(plan->removed, name, spec);
    else
        (void)stack_report(
            "warning: service %s is not in the files and keeps running; --prune removes it%s%s",
            name, next.service == NULL ? "" : ". It writes to the same files as ",
            str_or_empty(next.service));
}

static void note_mounts(const struct stack_plan *plan)
{
    json_auto_t *warnings = stack_diff_shares(plan->current, plan->wanted),
                *left = stack_diff_left_data(plan->current, plan->wanted);

    (void)json_array_extend(warnings, left);
    EACH_ITEM (warning, warnings)
        (void)stack_report("warning: %s", text_at(warning.value, ""));
}

bool stack_plan_make(struct stack_api *api, struct stack_plan *plan)
{
    const struct stack_cluster cluster = { api, stack_api_describe, carry_over };
    json_auto_t *done = json_object();
    bool is_good;

    plan->created = json_object();
    plan->changed = json_object();
    plan->removed = json_object();
    plan->notes = json_array();
    plan->current = stack_api_fetch(api, text_at(plan->wanted, "Name"));
    is_good = plan->current != NULL && apply_pull_policies(api, plan) &&
              plan_objects(api, plan, "networks");
    for (size_t i = 0; i < STACK_DATA_KINDS && is_good; i++)
        is_good = choose_versions(api, plan, &stack_data_kinds[i]) &&
                  plan_objects(api, plan, stack_data_kinds[i].collection);
    if (is_good)
        inherit_images(api, plan);
    EACH_FIELD (s, at(plan->wanted, "services"))
        is_good = is_good && (!plan->is_rollback || stack_keep_converted(plan, s.value)) &&
                  stack_complete(&cluster, plan, s.key, done) &&
                  plan_service(api, plan, s.key, s.value);
    EACH_FIELD (s, at(plan->current, "services")) {
        if (is_good && stack_get(plan->wanted, "services", s.key) == NULL)
            plan_orphan(plan, s.key, s.value);
    }
    note_mounts(plan);
    return is_good && check_references(api, plan);
}

void stack_plan_deinit(struct stack_plan *plan)
{
    json_decref(plan->wanted);
    json_decref(plan->current);
    json_decref(plan->created);
    json_decref(plan->changed);
    json_decref(plan->removed);
    json_decref(plan->notes);
}

bool stack_plan_is_empty(const struct stack_plan *plan)
{
    return json_object_size(plan->created) + json_object_size(plan->changed) +
               json_object_size(plan->removed) ==
           0;
}

static void print_change(char sign, const char *collection, const char *name, const json_t *lines)
{
    (void)printf("%c %.*s ", sign, SINGULAR(collection));
    printable_put(name, stdout);
    EACH_ITEM (line, lines) {
        (void)fputs("\n    ", stdout);
        printable_put(text_at(line.value, ""), stdout);
    }
    (void)putchar('\n');
}

void stack_plan_print(const struct stack_plan *plan)
{
    EACH_ITEM (note, plan->notes)
        printable_printf(stdout, "%s\n", text_at(note.value, ""));
    EACH_FIELD (objects, plan->created) {
        EACH_FIELD (m, objects.value)
            print_change('+', objects.key, m.key, NULL);
    }
    EACH_FIELD (m, plan->removed)
        print_change('-', "services", m.key, NULL);
    EACH_FIELD (m, plan->changed)
        print_change(json_array_size(m.value) > 0 ? '~' : '+', "services", m.key, m.value);
}
