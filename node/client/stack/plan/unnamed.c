/* Finds the anonymous volumes of a stack that is converted, and has their successors filled. */
#include "node/client/stack/plan/unnamed.h"

#include <stdlib.h>

static json_t *mount_at(const json_t *spec, const char *path)
{
    EACH_ITEM (m, at(spec, STACK_CONTAINER ".Mounts")) {
        if (slice_equal(stack_mount_target(m.value), slice_of_str(path)))
            return m.value;
    }
    return NULL;
}

static bool is_anonymous(const json_t *mount)
{
    return text_is(mount, "Type", "volume") && text_is(mount, "Source", "") &&
           !json_is_true(at(mount, "ReadOnly"));
}

static bool has_no_other_mount(const json_t *spec, const char *path)
{
    return mount_at(spec, path) == NULL || is_anonymous(mount_at(spec, path));
}

/* Returns an owned set of the paths at which both specs have an anonymous volume. */
static json_t *list_paths(struct stack_api *api, const json_t *held, const json_t *spec)
{
    json_auto_t *image = stack_api_describe(api, text_at(held, STACK_CONTAINER ".Image"));
    json_t *paths = json_object();

    EACH_ITEM (path, at(image, "Volumes"))
        (void)json_object_set_new(paths, text_at(path.value, ""), json_true());
    EACH_ITEM (m, at(held, STACK_CONTAINER ".Mounts")) {
        const struct slice target = stack_mount_target(m.value);

        if (is_anonymous(m.value))
            (void)json_object_setn_new(paths, (const char *)target.ptr, target.len, json_true());
    }
    EACH_FIELD (path, paths) {
        if (!has_no_other_mount(held, path.key) || !has_no_other_mount(spec, path.key))
            (void)json_object_del(paths, path.key);
    }
    return paths;
}

static const json_t *find_only_task(const json_t *tasks)
{
    const json_t *found = NULL;

    EACH_ITEM (t, tasks) {
        if (!text_is(t.value, "Status.State", "running"))
            continue;
        if (found != NULL)
            return NULL;
        found = t.value;
    }
    return found;
}

static bool add_roots(struct stack_api *api, const char *service, const json_t *paths,
                      json_t *roots)
{
    json_auto_t *tasks = stack_api_filter(api, "tasks", json_pack("{s:[s]}", "service", service));
    const json_t *task = find_only_task(tasks);
    json_auto_t *node =
        task == NULL ? NULL : stack_api_get(api, "nodes", text_at(task, "NodeID"), "");

    if (task == NULL || node == NULL)
        return tasks != NULL && task == NULL;
    EACH_FIELD (path, paths) {
        json_auto_t *name = json_sprintf("%s:%s", service, path.key);

        (void)json_object_set_new(roots, text_at(name, ""),
                                  json_pack("{s:O, s:{s:s, s:O, s:s, s:s, s:s}}", "Path", name,
                                            "From", "Service", service, "Source", name, "Target",
                                            path.key, "Task", text_at(task, "ID"), "Node",
                                            text_at(node, "Description.Hostname")));
    }
    return true;
}

json_t *stack_unnamed_find(struct stack_api *api, const json_t *wanted, const json_t *services,
                           json_t *writers)
{
    json_auto_t *roots = json_object();

    EACH_FIELD (s, services) {
        const json_t *spec = stack_get(wanted, "services", s.key);
        const size_t before = json_object_size(roots);
        json_auto_t *paths = NULL;

        if (!text_is(stack_get(spec, "Labels", LABEL_SURVIVE), "", "true") || stack_is_job(spec) ||
            number_at(spec, "Mode.Replicated.Replicas") > 1 ||
            stack_get(s.value, "Labels", LABEL_STACK_READING) != NULL)
            continue;
        paths = list_paths(api, s.value, spec);
        if (json_object_size(paths) > 0 && !add_roots(api, s.key, paths, roots))
            return NULL;
        if (json_object_size(roots) > before)
            (void)json_object_set(writers, s.key, s.value);
    }
    return json_incref(roots);
}

/* The mount gets its name with the plan. Its entry in the label goes with the next deploy. */
static void fill(json_t *spec, const json_t *root)
{
    json_t *container = spec_at(spec, STACK_CONTAINER),
           *mount = mount_at(spec, text_at(root, "From.Target"));
    json_auto_t *entries = json_loads(str_or(stack_label(container, LABEL_FILES), "[]"), 0, NULL);
    char *text;

    if (mount == NULL) {
        mount = json_pack("{s:s, s:s}", "Type", "volume", "Target", text_at(root, "From.Target"));
        if (json_array_append_new(spec_array(container, "Mounts"), mount) < 0)
            return;
    }
    spec_put(mount, "VolumeOptions.NoCopy", json_true());
    (void)json_array_append_new(
        entries, json_pack("{s:s, s:s, s:s, s:s, s:O*}", "Target", text_at(mount, "Target"), "Path",
                           text_at(root, "Path"), "Use", "data", "Image", text_at(root, "Image"),
                           "Bytes", at(root, "Bytes")));
    text = json_dumps(entries, JSON_COMPACT);
    (void)json_object_set_new(spec_object(container, "Labels"), LABEL_FILES, json_string(text));
    free(text);
}

void stack_unnamed_apply(json_t *wanted, const json_t *roots)
{
    EACH_FIELD (root, roots)
        fill(stack_get(wanted, "services", text_at(root.value, "From.Service")), root.value);
}
