/* Stops a deploy that would leave a service's data behind, and run it on a new copy instead. These
 * are the reorganisations that paths_moves.c cannot follow. */
#include <string.h>
#include <strings.h>

#include "node/client/stack/file/paths_impl.h"
#include "node/shared/object/host_access.h"

static bool is_listed(const struct path_planner *in, const char *source)
{
    return stack_get(in->stack, "PathSettings", source) != NULL;
}

static bool is_new_data(const struct path_planner *in, const char *source, const json_t *root)
{
    return json_is_true(at(root, "IsNew")) && text_is(root, "Use", "data") &&
           !is_listed(in, source);
}

/* --- Within the stack */

static bool is_kept(const json_t *roots, const json_t *old)
{
    EACH_FIELD (root, roots) {
        if (text_is(root.value, "Volume", text_at(old, "Volume")) &&
            text_is(root.value, "Name", text_at(old, "Name")))
            return true;
    }
    return false;
}

/* Returns the path that seems to take the place of `old`, or NULL. A container writes to `old` by the mount `held`, and the files now define it as `wanted`. */
static const char *find_successor(const struct path_planner *in, const json_t *roots,
                                  const json_t *old, const json_t *held, const json_t *wanted)
{
    EACH_ITEM (m, at(wanted, "Mounts")) {
        const char *source = text_at(m.value, "Source"), *key = paths_root_of(roots, source);

        if (!text_is(m.value, "Type", "bind") || json_is_true(at(m.value, "ReadOnly")))
            continue;
        if (key != NULL && is_new_data(in, key, json_object_get(roots, key)))
            return text_at(json_object_get(roots, key), "Path");
        if (key == NULL && !is_listed(in, source) && !host_access_is_system_path(source) &&
            slice_equal(stack_mount_target(m.value), stack_mount_target(held)))
            return source;
    }
    EACH_FIELD (root, json_is_true(at(old, "HasFiles")) ? roots : NULL) {
        if (is_new_data(in, root.key, root.value) && json_is_true(at(root.value, "HasFiles")))
            return text_at(root.value, "Path");
    }
    return NULL;
}

static bool check_left(const struct path_planner *in, const json_t *roots, const json_t *old)
{
    json_auto_t *held = paths_containers_of(in->services),
                *wanted = paths_containers_of(at(in->stack, "services"));

    EACH_FIELD (c, held) {
        EACH_ITEM (m, at(c.value, "Mounts")) {
            const char *path =
                !text_is(m.value, "Source", text_at(old, "Volume")) ||
                        json_is_true(at(m.value, "ReadOnly")) ||
                        stack_get(in->stack, "Inactive", c.key) != NULL
                    ? NULL
                    : find_successor(in, roots, old, m.value, json_object_get(wanted, c.key));

            if (path != NULL)
                return stack_report(
                    "service %s keeps the data of %s in the volume %s. The Compose files no longer "
                    "mount that path, and the new path %s lacks what the service has written; "
                    "nothing was changed. To keep the data, rename only the folder in one deploy, "
                    "and change the rest in the next; or fetch the files with `shoal cp %s:%s`. To "
                    "continue with the files that the new path has, list it under `paths` in "
                    "x-shoal",
                    c.key, text_at(old, "Path"), text_at(old, "Volume"), path, c.key,
                    text_at(m.value, "Target"));
        }
    }
    return true;
}

/* --- A project's folder that was renamed. The stack's name comes from it. */

static bool check_renamed_project(const struct path_planner *in, const json_t *roots,
                                  const char *other, const json_t *services)
{
    const char *folder = paths_folder_of(services, other), *dir = text_at(in->stack, "Dir");
    const char *slash = strrchr(dir, '/');
    json_auto_t *record = json_object();

    if (slash == NULL || strcasecmp(slash + 1, text_at(in->stack, "Name")) != 0 ||
        strncmp(folder, dir, (size_t)(slash + 1 - dir)) != 0 ||
        paths_count_common(in->stack, other, services) <
            json_object_size(at(in->stack, "services")) ||
        in->examine(folder, NULL).kind != PATH_MISSING)
        return true;
    paths_read_record(record, services);
    EACH_FIELD (root, roots) {
        const char *path = text_at(root.value, "Path");

        if (is_new_data(in, root.key, root.value) &&
            at(json_object_get(record, path), "Volume") != NULL)
            return stack_report(
                "stack %s has the same services, and its folder %s is gone. A new stack %s would "
                "lack the data of %s; nothing was changed. If you have renamed the folder, add "
                "`name: %s` to the Compose file. For a second stack, list %s under `paths` in "
                "x-shoal",
                other, folder, text_at(in->stack, "Name"), path, other, path);
    }
    return true;
}

bool paths_check_left(const struct path_planner *in, const json_t *record, const json_t *roots)
{
    EACH_FIELD (old, record) {
        const char *source = text_at(old.value, "Source");

        if (text_is(old.value, "Use", "data") && !is_kept(roots, old.value) && *source != '\0' &&
            !is_listed(in, source) && in->examine(source, NULL).kind == PATH_MISSING &&
            !check_left(in, roots, old.value))
            return false;
    }
    EACH_FIELD (other, json_object_size(in->services) > 0 ? NULL : at(in->stack, "OtherStacks")) {
        if (!check_renamed_project(in, roots, other.key, other.value))
            return false;
    }
    return true;
}
