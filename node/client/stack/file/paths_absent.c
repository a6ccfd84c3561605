/* Finds the absolute paths that exist nowhere yet. Compose would create them on its one machine, so they are stored
 * like paths of the project.
 *
 * Invariant: a path stays a bind if anything suggests that it has files somewhere. */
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

bool paths_is_absent(const struct path_planner *in, const char *source, bool is_recorded)
{
    const json_t *silent = json_array_get(at(in->stack, "NodePaths.Silent"), 0);

    EACH_ITEM (path, at(in->stack, "NodePaths.Absent")) {
        if (!text_is(path.value, "", source))
            continue;
        if (in->examine(source, NULL).kind != PATH_MISSING)
            return false;
        return silent == NULL || is_recorded ||
               stack_report("note: %s gets no volume, because node %s has not answered and may "
                            "have files there",
                            source, text_at(silent, ""));
    }
    return false;
}
