/* Keeps services with volumes off the nodes that lack a bind of theirs, or of a service with the same volume.
 * Other services need no help: the scheduler tries another node. */
#include <string.h>

#include "node/client/stack/file/paths_impl.h"
#include "node/shared/object/compose_view.h"
#include "node/shared/object/host_access.h"

#define AVOIDED_LEN_MAX 4000

/* Returns owned: the sources of the service's mounts of that type, as keys. */
static json_t *sources_of(const json_t *spec, const char *type)
{
    json_auto_t *containers = at(spec, "Mode.Global") == NULL && at(spec, "Mode.GlobalJob") == NULL
                                  ? stack_containers(spec)
                                  : NULL;
    json_t *sources = json_object();

    EACH_FIELD (c, containers) {
        EACH_ITEM (m, at(c.value, "Mounts")) {
            const char *source = text_at(m.value, "Source");

            if (text_is(m.value, "Type", type) && *source != '\0' && strstr(source, "{{") == NULL &&
                !host_access_is_system_path(source) &&
                !json_is_true(at(m.value, "BindOptions.CreateMountpoint")))
                (void)json_object_set_new(sources, source, json_true());
        }
    }
    return sources;
}

/* Returns owned: the binds of the services that run where `spec` does, because volumes join them, as keys. */
static json_t *binds_needed(const json_t *stack, const json_t *spec)
{
    json_auto_t *volumes = sources_of(spec, "volume");
    json_t *binds = json_object();

    for (size_t known = 0; known < json_object_size(volumes);) {
        known = json_object_size(volumes);
        EACH_FIELD (s, at(stack, "services")) {
            json_auto_t *theirs = sources_of(s.value, "volume");
            bool is_joined = false;

            EACH_FIELD (v, theirs)
                is_joined = is_joined || json_object_get(volumes, v.key) != NULL;
            if (!is_joined)
                continue;
            (void)json_object_update(volumes, theirs);
            (void)json_object_update_new(binds, sources_of(s.value, "bind"));
        }
    }
    return binds;
}

const json_t *paths_find_volume_apart(const struct path_planner *in, const char *source,
                                      const char *path)
{
    EACH_FIELD (s, in->services) {
        json_auto_t *one = json_pack("{s:O}", s.key, s.value), *record = json_object(),
                    *volumes = sources_of(s.value, "volume");

        paths_read_record(record, one);
        EACH_ITEM (v,
                   json_object_get(record, path) == NULL ? NULL : at(in->stack, "ClusterVolumes")) {
            EACH_ITEM (node, json_object_get(at(in->stack, "NodePaths.Lacking"), source)) {
                if (json_object_get(volumes, text_at(v.value, "Name")) != NULL &&
                    text_is(v.value, "State", "held") &&
                    text_is(v.value, "NodeID", text_at(node.value, "")))
                    return v.value;
            }
        }
    }
    return NULL;
}

json_t *stack_paths_beside_volumes(const json_t *stack, const json_t *services)
{
    json_auto_t *all = json_object();
    json_t *paths = json_array();

    EACH_FIELD (s, at(stack, "services")) {
        if (json_object_get(services, s.key) == NULL)
            (void)json_object_update_new(all, binds_needed(stack, s.value));
    }
    EACH_FIELD (path, all)
        (void)json_array_append_new(paths, json_string(path.key));
    return paths;
}

/* Returns owned: the value of COMPOSE_AVOID_LABEL for a new service. */
static json_t *nodes_to_avoid(const json_t *stack, const json_t *spec)
{
    json_auto_t *binds = binds_needed(stack, spec);
    json_t *ids = json_string("");

    EACH_FIELD (path, binds) {
        EACH_ITEM (node, json_object_get(at(stack, "NodePaths.Lacking"), path.key)) {
            const char *id = text_at(node.value, ""), *known = text_at(ids, "");
            json_t *more;

            if (strstr(known, id) != NULL || strlen(known) > AVOIDED_LEN_MAX)
                continue;
            more = json_sprintf("%s%s%s", known, *known == '\0' ? "" : ",", id);
            json_decref(ids);
            ids = more;
        }
    }
    return ids;
}

void stack_paths_avoid_nodes(json_t *stack, const json_t *services)
{
    EACH_FIELD (s, at(stack, "services")) {
        const json_t *held = json_object_get(services, s.key);
        json_auto_t *ids = held == NULL ? nodes_to_avoid(stack, s.value)
                                        : json_string(stack_label(held, COMPOSE_AVOID_LABEL));

        if (*text_at(ids, "") != '\0')
            (void)json_object_set(spec_object(s.value, "Labels"), COMPOSE_AVOID_LABEL, ids);
    }
}
