/* Finds the deployed services that write to bind mounts which are about to become volumes. */
#include <string.h>

#include "node/client/stack/file/paths.h"
#include "node/client/stack/file/paths_impl.h"

/* Returns the key of the root whose new volume stores the local path `source`, or NULL. */
static const char *new_root_of(const json_t *roots, const char *source)
{
    const char *key = paths_root_of(roots, paths_followed(roots, source));
    const json_t *root = key == NULL ? NULL : json_object_get(roots, key);

    return at(root, "Volume") != NULL && json_is_true(at(root, "IsNew")) ? key : NULL;
}

/* Returns the path that takes the place of the deployed mount `bind`: the one that the container
 * `wanted` has at the same target, if that gets a new volume, or else the bind's own. */
static const char *successor_of(const json_t *roots, const json_t *wanted, const json_t *bind)
{
    EACH_ITEM (m, at(wanted, "Mounts")) {
        if (text_is(m.value, "Type", "bind") &&
            slice_equal(stack_mount_target(m.value), stack_mount_target(bind)) &&
            new_root_of(roots, text_at(m.value, "Source")) != NULL)
            return text_at(m.value, "Source");
    }
    return text_at(bind, "Source");
}

/* Notes a deployed mount in the root that gets its files. Returns false if there is none. */
static bool note_bind(const json_t *stack, json_t *roots, const char *service, bool is_main,
                      const json_t *wanted, const json_t *bind)
{
    const char *source = successor_of(roots, wanted, bind), *key = new_root_of(roots, source);

    if (!text_is(bind, "Type", "bind") || json_is_true(at(bind, "ReadOnly")) || key == NULL ||
        text_is(stack_get(stack, "PathSettings", source), "", "bind"))
        return false;
    (void)json_array_append_new(
        spec_array(json_object_get(roots, key), "Binds"),
        json_pack("{s:s, s:s, s:s, s:b, s:b}", "Service", service, "Source",
                  text_at(bind, "Source"), "Target", text_at(bind, "Target"), "IsSamePath",
                  text_is(bind, "Source", source), "IsWhole",
                  is_main && strcmp(paths_followed(roots, source), key) == 0));
    return true;
}

json_t *stack_paths_find_writers(const json_t *stack, const json_t *services, json_t *roots)
{
    json_t *writers = json_object();

    EACH_FIELD (s, services) {
        json_auto_t *held = stack_containers(s.value),
                    *wanted = stack_containers(stack_get(stack, "services", s.key));

        EACH_FIELD (c, held) {
            EACH_ITEM (m, at(c.value, "Mounts")) {
                if (note_bind(stack, roots, s.key, text_is(s.value, "Name", c.key),
                              json_object_get(wanted, c.key), m.value))
                    (void)json_object_set(writers, s.key, s.value);
            }
        }
    }
    return writers;
}

bool stack_paths_check_former_binds(const json_t *stack, const json_t *roots)
{
    json_auto_t *marked = json_deep_copy(roots);

    json_decref(stack_paths_find_writers(stack, at(stack, "Former"), marked));
    EACH_FIELD (root, marked) {
        const json_t *bind = json_array_get(at(root.value, "Binds"), 0);

        if (bind != NULL && json_is_true(at(root.value, "HasFiles")))
            (void)stack_report(
                "warning: the volume of %s gets the files of this computer. Before its "
                "removal, service %s wrote to %s on its node",
                text_at(root.value, "Path"), text_at(bind, "Service"), text_at(bind, "Source"));
        else if (bind != NULL)
            return stack_report(
                "%s would become an empty volume, but before its removal service %s kept its files "
                "in %s on its node; nothing was changed. Deploy once with `paths: {\"%s\": bind}` "
                "in x-shoal. The next deploy can then copy the files",
                text_at(root.value, "Path"), text_at(bind, "Service"), text_at(bind, "Source"),
                text_at(bind, "Source"));
    }
    return true;
}

/* Returns where the tasks of the service of `bind` have run, or NULL if it has none. */
static const json_t *place_of(const json_t *places, const json_t *bind)
{
    return json_object_get(places, text_at(bind, "Service"));
}

bool stack_paths_choose_origin(const json_t *places, const char *host, bool is_listed, json_t *root)
{
    const json_t *first = NULL, *whole = NULL;
    bool is_local = true;

    EACH_ITEM (b, at(root, "Binds")) {
        const json_t *place = place_of(places, b.value);

        if (place == NULL)
            continue;
        first = first == NULL ? b.value : first;
        if (!text_is(place, "NodeID", text_at(place_of(places, first), "NodeID")) ||
            (whole != NULL && json_is_true(at(b.value, "IsWhole")) &&
             !text_is(whole, "Source", text_at(b.value, "Source"))))
            return stack_report(
                "%s can get only one volume, but service %s writes to %s on node %s, and service "
                "%s to %s on node %s. First move their files and tasks to one place",
                text_at(root, "Path"), text_at(first, "Service"), text_at(first, "Source"),
                text_at(place_of(places, first), "Node"), text_at(b.value, "Service"),
                text_at(b.value, "Source"), text_at(place, "Node"));
        is_local =
            is_local && text_is(place, "Node", host) && json_is_true(at(b.value, "IsSamePath"));
        whole = whole == NULL && json_is_true(at(b.value, "IsWhole")) ? b.value : whole;
    }
    if (is_local)
        return true;
    if (whole == NULL)
        return stack_report(
            "service %s keeps its files in %s on node %s. They cannot be fetched from there, "
            "because "
            "no service's main container mounts all of %s. Run this command on that node, in the "
            "folder from which the stack was deployed",
            text_at(first, "Service"), text_at(first, "Source"),
            text_at(place_of(places, first), "Node"), text_at(root, "Path"));
    spec_put(root, "From", json_deep_copy(whole));
    spec_put(root, "From.Node", json_string(text_at(place_of(places, whole), "Node")));
    spec_put(root, "From.Task", json_string(text_at(place_of(places, whole), "Task")));
    spec_put(root, "Sends", json_false());
    /* The local files, from which the use was guessed, say nothing about those on the node. */
    if (!is_listed)
        spec_put(root, "Use", json_string("data"));
    return true;
}
