/* Finds the absolute paths that exist nowhere yet. Compose would create them on its one machine, so they are stored
 * like paths of the project.
 *
 * Invariant: a path stays a bind if anything suggests that it has files somewhere. */
#include <string.h>

#include "node/client/stack/file/paths_impl.h"
#include "node/shared/object/host_access.h"

/* A service that binds the path, or a part of it, may have written to a disk that is away. */
static bool is_bound(const json_t *services, const char *source)
{
    json_auto_t *containers = paths_containers_of(services);

    EACH_FIELD (c, containers) {
        EACH_ITEM (m, at(c.value, "Mounts")) {
            if (text_is(m.value, "Type", "bind") &&
                paths_below(text_at(m.value, "Source"), source) != NULL)
                return true;
        }
    }
    return false;
}

static bool may_be_absent(const struct path_planner *in, const char *source)
{
    const char *written = text_at(stack_get(in->stack, "RelativeBinds", source), "");

    if (paths_below(source, text_at(in->stack, "Dir")) != NULL || *written == '.' ||
        host_access_is_system_path(source) ||
        stack_get(in->stack, "PathSettings", source) != NULL || is_bound(in->services, source) ||
        is_bound(at(in->stack, "Former"), source))
        return false;
    EACH_FIELD (other, at(in->stack, "OtherStacks")) {
        if (is_bound(other.value, source))
            return false;
    }
    return true;
}

json_t *stack_paths_to_ask(const struct path_planner *in)
{
    json_t *paths = json_array();

    EACH_FIELD (b, at(in->stack, "ShortBinds")) {
        if (may_be_absent(in, b.key))
            (void)json_array_append_new(paths, json_string(b.key));
    }
    return paths;
}

static bool has_item(const json_t *list, const char *text)
{
    EACH_ITEM (item, list) {
        if (text_is(item.value, "", text))
            return true;
    }
    return false;
}

static bool has_source(const json_t *container, const char *source)
{
    EACH_ITEM (m, at(container, "Mounts")) {
        if (text_is(m.value, "Source", source))
            return true;
    }
    return false;
}

/* Returns the source of the bind that `mount` takes the place of in the deployed container `held`, or NULL.
 * `wanted` is that container in the files; NULL: they lack it, so it may have been renamed. */
static const char *replaced_in(const json_t *held, const json_t *wanted, const json_t *mount)
{
    EACH_ITEM (m, at(held, "Mounts")) {
        const char *source = text_at(m.value, "Source");

        if (text_is(m.value, "Type", "bind") &&
            (slice_equal(stack_mount_target(m.value), stack_mount_target(mount)) ||
             (wanted != NULL && !has_source(wanted, source) &&
              !host_access_is_system_path(source))))
            return source;
    }
    return NULL;
}

/* A new path in the place of a bind is more likely mistyped than meant to be empty. Says so. */
static bool replaces_bind(const struct path_planner *in, const char *source)
{
    json_auto_t *held = paths_containers_of(in->services),
                *wanted = paths_containers_of(at(in->stack, "services"));

    EACH_FIELD (c, wanted) {
        EACH_ITEM (m, at(c.value, "Mounts")) {
            EACH_FIELD (old, text_is(m.value, "Source", source) ? held : NULL) {
                const json_t *now = json_object_get(wanted, old.key);
                const bool is_gone =
                    now == NULL && stack_get(in->stack, "Inactive", old.key) == NULL;
                const char *bind =
                    now == c.value || is_gone ? replaced_in(old.value, now, m.value) : NULL;

                if (bind != NULL)
                    return !stack_report(
                        "warning: %s exists on no node, and gets no volume, because it takes the "
                        "place of %s in service %s. Correct the path, or create it on a node",
                        source, bind, old.key);
            }
        }
    }
    return false;
}

/* An empty folder stands in for a read-only path until its services can get the real one. */
static bool stays_empty(const struct path_planner *in, const char *source, const char *path)
{
    const json_t *volume = paths_find_volume_apart(in, source, path);

    if (volume == NULL)
        return false;
    (void)stack_report("warning: %s exists now, but not on node %s, where its service runs with "
                       "the volume %s. Create the path there, or move the volume with `shoal "
                       "volume move`; then deploy again",
                       path, text_at(volume, "Node"), text_at(volume, "Name"));
    return in->examine(source, NULL).kind == PATH_MISSING;
}

bool paths_is_absent(const struct path_planner *in, const char *source, const json_t *recorded)
{
    const json_t *silent = json_array_get(at(in->stack, "NodePaths.Silent"), 0);

    if (!has_item(at(in->stack, "NodePaths.Absent"), source))
        return recorded != NULL && stays_empty(in, source, text_at(recorded, "Path"));
    if (in->examine(source, NULL).kind != PATH_MISSING)
        return false;
    if (recorded != NULL)
        return true;
    if (silent != NULL)
        return stack_report("note: %s gets no volume, because node %s has not answered and may "
                            "have files there",
                            source, text_at(silent, ""));
    return !replaces_bind(in, source);
}

void paths_warn_of_arrival(const struct path_planner *in, const char *source,
                           const json_t *recorded)
{
    const char *path = text_at(recorded, "Path");

    if (at(recorded, "Image") == NULL && !json_is_true(at(recorded, "HasFiles")) &&
        json_object_get(at(in->stack, "NodePaths.Lacking"), source) != NULL &&
        !has_item(at(in->stack, "NodePaths.Absent"), source) &&
        in->examine(source, NULL).kind == PATH_MISSING)
        (void)stack_report(
            "warning: %s exists on a node now, but the services do not see its files: they keep "
            "the volume %s, which started empty. To mount the node's folder instead, add `paths: "
            "{\"%s\": bind}` to x-shoal. To keep the volume, list the path as `data`; `shoal cp` "
            "copies files into it",
            path, text_at(recorded, "Volume"), path);
}

/* --- The volumes of removed stacks. Their specs may be forgotten, but a volume's name tells its path. */

static bool is_in_use(const struct path_planner *in, const char *volume)
{
    EACH_FIELD (other, at(in->stack, "OtherStacks")) {
        json_auto_t *containers = paths_containers_of(other.value);

        EACH_FIELD (c, containers) {
            if (has_source(c.value, volume))
                return true;
        }
    }
    return false;
}

/* Checks the first `len` characters of `path`. */
static bool check_folder(const struct path_planner *in, const char *path, size_t len)
{
    json_auto_t *folder = json_stringn(path, len), *words = paths_words_of(text_at(folder, "")),
                *ending = json_sprintf("_%sdir", text_at(words, ""));

    EACH_ITEM (v, at(in->stack, "ClusterVolumes")) {
        const char *name = text_at(v.value, "Name");
        const size_t prefix = strlen(name) - MIN(strlen(name), json_string_length(ending));

        if (!text_is(ending, "", name + prefix) || is_in_use(in, name) ||
            slice_equal(slice_of(name, prefix), slice_of_str(text_at(in->stack, "Name"))))
            continue;
        return stack_report(
            "%s would start empty, but the volume %s keeps what stack %.*s has written to %s; "
            "nothing was changed. To use that data, deploy that stack first or this one under its "
            "name, or mount the volume, declared as external. To start empty, add `paths: {\"%s\": "
            "data}` to x-shoal",
            path, name, (int)prefix, name, text_at(folder, ""), path);
    }
    return true;
}

bool paths_check_removed(const struct path_planner *in, const json_t *roots)
{
    EACH_FIELD (root, roots) {
        const char *path = text_at(root.value, "Path");

        if (!json_is_true(at(root.value, "IsNew")) ||
            !has_item(at(in->stack, "NodePaths.Absent"), root.key))
            continue;
        for (size_t len = strlen(path); len > 1; len--)
            if ((path[len] == '/' || path[len] == '\0') && !check_folder(in, path, len))
                return false;
    }
    return true;
}
