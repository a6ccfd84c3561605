/* Shows how two specs differ.
 * Each spec becomes a set of lines, one for each setting; the difference of the sets is the result.
 * A second copy of the spec, as the role `read` sees it, tells which of those lines may be printed. */
#include "node/client/stack/plan/diff.h"

#include <stdlib.h>
#include <string.h>

#include "base/slice.h"
#include "base/text/reference.h"
#include "node/shared/object/role.h"
#include "node/shared/object/service.h"
#include "node/shared/object/sidecar.h"

/* What clients send to mean the same as nothing. */
static const char *const defaults[] = {
    "Init: false",
    "Isolation: \"default\"",
    "StopGracePeriod: 10000000000",
    "Runtime: \"container\"",
    "RestartPolicy.Condition: \"any\"",
    "RestartPolicy.Delay: 5000000000",
    "RestartPolicy.MaxAttempts: 0",
    "RestartPolicy.Window: 0",
    "EndpointSpec.Mode: \"vip\"",
    "RollbackConfig.Order: \"stop-first\"",
};
static const char *const update_defaults[] = {
    "Parallelism: 1",       "FailureAction: \"pause\"", "Monitor: 5000000000",
    "MaxFailureRatio: 0.0", "MaxFailureRatio: 0",
};
static const char *const ordered_lists[] = { "Command", "Args",        "Test",        "Nameservers",
                                             "Search",  "Preferences", "SidecarOrder" };
static const char *const left_out_of_paths[] = { "TaskTemplate", "ContainerSpec" };

#define IS_AMONG(text, list) is_among(text, list, ARRAY_LEN(list))

static bool is_among(const char *text, const char *const *list, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(text, list[i]) == 0)
            return true;
    return false;
}

static const char *skip(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : text;
}

static json_t *line_of(const char *path, const json_t *value)
{
    char *text = json_dumps(value, JSON_ENCODE_ANY | JSON_SORT_KEYS | JSON_REAL_PRECISION(6));
    json_t *line = json_sprintf("%s: %s", path, str_or_empty(text));

    free(text);
    return line;
}

/* Returns what follows the name, or NULL if `value` is no variable. */
static const char *assignment_in(const char *path, const json_t *value)
{
    bool is_variable = strcmp(skip(str_or(strrchr(path, '.'), path), "."), "Env") == 0;

    return is_variable ? strchr(text_at(value, ""), '=') : NULL;
}

/* A variable such as DEBUG=1 has too few possible values to hold a secret. */
static bool is_switch(const char *assignment)
{
    return assignment != NULL &&
           ((strlen(assignment) == 2 && strchr("0123456789", assignment[1]) != NULL) ||
            strcmp(assignment, "=true") == 0 || strcmp(assignment, "=false") == 0);
}

/* Returns owned: what stands for a hidden value. `visible` is the part that may be printed, or NULL. */
static json_t *name_of(const char *path, const json_t *value, const json_t *visible)
{
    const char *text = text_at(value, "");

    if (visible != NULL)
        return line_of(path, visible);
    if (assignment_in(path, value) != NULL)
        return json_sprintf("%s: %.*s", path, (int)strcspn(text, "="), text);
    return json_string(path);
}

static void add_line(const char *path, const json_t *value, const json_t *visible, json_t *lines)
{
    json_auto_t *owned = line_of(path, value);
    const char *line = text_at(owned, "");
    bool is_shown = json_equal(value, visible) || is_switch(assignment_in(path, value));

    if (!IS_AMONG(line, defaults) &&
        !IS_AMONG(skip(skip(line, "UpdateConfig."), "RollbackConfig."), update_defaults))
        (void)json_object_set_new(lines, line,
                                  json_pack("{s:s, s:o*}", "Path", path, "Name",
                                            is_shown ? NULL : name_of(path, value, visible)));
}

static void flatten(const char *parent, const json_t *object, const json_t *visible, json_t *lines)
{
    EACH_FIELD (m, object) {
        json_auto_t *owned = json_sprintf("%s%s%s", parent, *parent == '\0' ? "" : ".", m.key);
        const char *path = text_at(owned, "");
        const json_t *part = json_object_get(visible, m.key);

        if (json_is_object(m.value)) {
            flatten(IS_AMONG(m.key, left_out_of_paths) ? parent : path, m.value, part, lines);
        } else if (json_is_array(m.value) && !IS_AMONG(m.key, ordered_lists)) {
            EACH_ITEM (item, m.value)
                add_line(path, item.value, json_array_get(part, item.index), lines);
        } else {
            add_line(path, m.value, part, lines);
        }
    }
}

static void drop_empty(json_t *value)
{
    EACH_ITEM (item, value)
        drop_empty(item.value);
    EACH_FIELD (m, value) {
        drop_empty(m.value);
        if ((json_is_object(m.value) || json_is_array(m.value)) &&
            json_object_size(m.value) + json_array_size(m.value) == 0)
            (void)json_object_del(value, m.key);
    }
}

/* Adds a "Files" entry to `container` for each path that it mounts from the Compose project.
 * LABEL_FILES lists all those paths in one string. Separate entries let the diff show only the
 * changed paths. A deploy sends no spec without a difference, so the image for a new volume counts too. */
static void spell_out_files(json_t *container)
{
    json_auto_t *entries = json_loads(stack_label(container, LABEL_FILES), 0, NULL);

    EACH_ITEM (e, entries) {
        const char *image = text_at(e.value, "Image"), *tag = image + reference_untagged(image).len;

        (void)json_object_set_new(spec_object(container, "Files"), text_at(e.value, "Target"),
                                  json_sprintf("%s (%s%.*s)", text_at(e.value, "Path"),
                                               text_at(e.value, "Use"), (int)strcspn(tag, "@"),
                                               tag));
        if (at(e.value, "Whole") != NULL)
            (void)json_object_set(spec_object(container, "FirstFiles"), text_at(e.value, "Target"),
                                  spec_at(e.value, "Whole"));
        (void)json_object_del(spec_at(container, "Labels"), LABEL_FILES);
    }
}

/* The role `read` sees a user's labels, but tools such as Traefik take passwords from them. */
static void hide_own_labels(enum access_role role, json_t *labels)
{
    EACH_FIELD (label, role == ACCESS_ADMIN ? NULL : labels) {
        if (label_find(label.key, LABEL_ANYWHERE) == NULL)
            (void)json_object_del(labels, label.key);
    }
}

/* Returns owned: the spec as `role` sees it, in the form in which it is compared. */
static json_t *normal_form(const json_t *original, enum access_role role)
{
    json_t *spec = json_deep_copy(original);
    json_t *sidecars = stack_get_sidecars(spec), *labels = spec_at(spec, STACK_CONTAINER ".Labels");

    role_hide(role, &service_spec_type, spec);
    role_hide(role, &sidecar_type, sidecars);
    hide_own_labels(role, spec_at(spec, "Labels"));
    hide_own_labels(role, labels);
    spell_out_files(spec_at(spec, STACK_CONTAINER));
    EACH_ITEM (sidecar, sidecars) {
        hide_own_labels(role, spec_at(sidecar.value, "ContainerSpec.Labels"));
        spell_out_files(spec_at(sidecar.value, "ContainerSpec"));
        (void)json_array_append(spec_array(spec, "SidecarOrder"), spec_at(sidecar.value, "Name"));
        (void)json_object_set(spec_object(spec, "Sidecars"), text_at(sidecar.value, "Name"),
                              sidecar.value);
        (void)json_object_del(labels, LABEL_SIDECARS);
    }
    for (size_t i = 0; i < STACK_DATA_KINDS; i++)
        EACH_ITEM (ref, at(spec, stack_data_kinds[i].references))
            spec_put(ref.value, stack_data_kinds[i].id, NULL);
    spec_put(spec, "ContainerLabels", json_incref(labels));
    spec_put(spec, STACK_CONTAINER ".Labels", NULL);
    /* These two follow from the image. */
    spec_put(spec, "TaskTemplate.Placement.Platforms", NULL);
    (void)json_object_del(spec_at(spec, "Labels"), STACK_IMAGE_LABEL);
    /* Without any update settings, tasks move start-first. */
    if (json_is_object(at(spec, "UpdateConfig")) && *text_at(spec, "UpdateConfig.Order") == '\0')
        spec_put(spec, "UpdateConfig.Order", json_string("stop-first"));
    stack_drop_autoscaled(spec);
    drop_empty(spec);
    json_decref(sidecars);
    return spec;
}

/* Returns an owned object: line -> its "Path", and the "Name" that is printed in place of a hidden line. */
static json_t *lines_of(const json_t *spec, enum diff_values values)
{
    json_auto_t *whole = normal_form(spec, ACCESS_ADMIN),
                *visible = normal_form(spec, values == DIFF_SHOWS_ALL ? ACCESS_ADMIN : ACCESS_READ);
    json_t *lines = json_object();

    flatten("", whole, visible, lines);
    return lines;
}

/* Returns whether one of `lines` has that name, and is missing from `others`. */
static bool has_own_line(const json_t *lines, const json_t *others, const json_t *name)
{
    EACH_FIELD (line, lines) {
        if (json_equal(at(line.value, "Name"), name) && json_object_get(others, line.key) == NULL)
            return true;
    }
    return false;
}

/* Adds the `lines` that `others` lacks. A hidden value that has changed gets one line, among those for '+'. */
static void add_missing(char sign, const json_t *lines, const json_t *others, json_t *by_path)
{
    EACH_FIELD (line, lines) {
        const char *path = text_at(line.value, "Path"), *name = text_at(line.value, "Name");
        json_t *group;

        if (json_object_get(others, line.key) != NULL)
            continue;
        if (json_object_get(by_path, path) == NULL)
            (void)json_object_set_new(by_path, path, json_array());
        group = json_object_get(by_path, path);
        if (*name == '\0')
            (void)json_array_append_new(group, json_sprintf("%c %s", sign, line.key));
        else if (!has_own_line(others, lines, at(line.value, "Name")))
            (void)json_array_append_new(
                group, json_sprintf("%c %s (%s)", sign, name, sign == '+' ? "added" : "removed"));
        else if (sign == '+')
            (void)json_array_append_new(group, json_sprintf("~ %s (changed)", name));
    }
}

json_t *stack_diff_service(const json_t *before, const json_t *after, enum diff_values values)
{
    json_auto_t *old = lines_of(before, values), *new = lines_of(after, values);
    json_auto_t *by_path = json_object();
    json_t *lines = json_array();

    add_missing('-', old, new, by_path);
    add_missing('+', new, old, by_path);
    EACH_FIELD (group, by_path)
        (void)json_array_extend(lines, group.value);
    return lines;
}

static struct slice short_reference(const char *reference)
{
    const char *familiar = reference_familiar(reference);
    const char *name = familiar == reference ? skip(reference, "library/") : familiar;
    size_t len = strcspn(name, "@"), tag = strlen(":latest");

    return slice_of(name,
                    len > tag && strncmp(name + len - tag, ":latest", tag) == 0 ? len - tag : len);
}

bool stack_is_same_tag(const char *a, const char *b)
{
    return slice_equal(short_reference(a), short_reference(b));
}

/* --- Volumes */

/* A mount that has neither options nor a stack's label takes a volume as it is, as for an external one. */
static void add_volumes(json_t *kinds, const json_t *task)
{
    EACH_ITEM (m, at(task, "ContainerSpec.Mounts")) {
        const char *name = text_at(m.value, "Source");
        bool is_share = json_object_size(at(m.value, "VolumeOptions.DriverConfig.Options")) > 0;

        if (*name != '\0' && text_is(m.value, "Type", "volume") &&
            (is_share || json_object_get(at(m.value, "VolumeOptions.Labels"), STACK_LABEL) != NULL))
            (void)json_object_set_new(kinds, name, json_boolean(is_share));
    }
}

/* Returns owned: for the name of each volume that the stack defines, whether it is a share. */
static json_t *volumes_of(const json_t *stack)
{
    json_t *kinds = json_object();

    EACH_FIELD (s, at(stack, "services")) {
        json_auto_t *sidecars = stack_get_sidecars(s.value);

        add_volumes(kinds, at(s.value, "TaskTemplate"));
        EACH_ITEM (sidecar, sidecars)
            add_volumes(kinds, sidecar.value);
    }
    return kinds;
}

json_t *stack_diff_shares(const json_t *before, const json_t *after)
{
    json_auto_t *held = volumes_of(before), *wanted = volumes_of(after);
    json_t *warnings = json_array();

    EACH_FIELD (v, wanted) {
        const json_t *was_share = json_object_get(held, v.key);

        if (was_share == NULL || json_equal(was_share, v.value))
            continue;
        (void)json_array_append_new(
            warnings,
            json_sprintf("volume %s changes from %s; nothing is copied or deleted", v.key,
                         json_is_true(was_share)
                             ? "a share to local data, so new tasks will not see the share's files"
                             : "local data to a share, so new tasks will not see the local files"));
    }
    return warnings;
}

static struct slice before_template(const char *source)
{
    return slice_of(source, strcspn(source, "{"));
}

static const char *kind_of_data(const json_t *mount)
{
    if (text_is(mount, "Type", "bind"))
        return "bind";
    return text_is(mount, "Type", "volume") && *text_at(mount, "Source") != '\0' ? "volume" : NULL;
}

/* Whether `m` shows other data than `old`, because the user has said so. A deploy copies the files of a
 * bind into the volume of a project's path. */
static bool leaves_data(const json_t *old, const json_t *m, const json_t *container)
{
    json_auto_t *entries = json_loads(stack_label(container, LABEL_FILES), 0, NULL);

    if (kind_of_data(old) == NULL || kind_of_data(m) == NULL ||
        !slice_equal(stack_mount_target(old), stack_mount_target(m)))
        return false;
    if (text_is(old, "Type", "volume")) /* a template of slots may be added to the name */
        return !slice_equal(before_template(text_at(old, "Source")),
                            before_template(text_at(m, "Source")));
    EACH_ITEM (e, entries) {
        if (json_equal(at(e.value, "Target"), at(m, "Target")))
            return false;
    }
    return text_is(m, "Type", "volume");
}

static void compare_mounts(const char *service, const json_t *before, const json_t *after,
                           json_t *warnings)
{
    EACH_ITEM (old, at(before, "ContainerSpec.Mounts")) {
        EACH_ITEM (m, at(after, "ContainerSpec.Mounts")) {
            if (!leaves_data(old.value, m.value, at(after, "ContainerSpec")))
                continue;
            (void)json_array_append_new(
                warnings,
                json_sprintf("%s: %s changes from the %s %s to the %s %s, so new tasks "
                             "will not see its present files; nothing is copied or deleted",
                             service, text_at(m.value, "Target"), kind_of_data(old.value),
                             text_at(old.value, "Source"), kind_of_data(m.value),
                             text_at(m.value, "Source")));
        }
    }
}

json_t *stack_diff_left_data(const json_t *before, const json_t *after)
{
    json_t *warnings = json_array();

    EACH_FIELD (s, at(after, "services")) {
        const json_t *held = stack_get(before, "services", s.key);
        json_auto_t *sidecars = stack_get_sidecars(s.value),
                    *held_sidecars = stack_get_sidecars(held);

        compare_mounts(s.key, at(held, "TaskTemplate"), at(s.value, "TaskTemplate"), warnings);
        EACH_ITEM (sidecar, sidecars) {
            EACH_ITEM (other, held_sidecars) {
                if (text_is(sidecar.value, "Name", text_at(other.value, "Name")))
                    compare_mounts(s.key, other.value, sidecar.value, warnings);
            }
        }
    }
    return warnings;
}
