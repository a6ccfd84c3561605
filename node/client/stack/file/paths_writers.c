/* Finds the running services that write to bind mounts which are about to become volumes. */
#include "node/client/stack/file/paths.h"
#include "node/client/stack/file/paths_impl.h"

static void add_binds(const json_t *container, json_t *binds)
{
    EACH_ITEM (m, at(container, "Mounts")) {
        if (text_is(m.value, "Type", "bind"))
            (void)json_array_append(binds, m.value);
    }
}

/* Returns an owned array of the binds of all containers of a service. `spec` may be NULL. */
static json_t *list_binds(const json_t *spec)
{
    json_auto_t *sidecars = stack_get_sidecars(spec);
    json_t *binds = json_array();

    add_binds(at(spec, STACK_CONTAINER), binds);
    EACH_ITEM (sidecar, sidecars)
        add_binds(at(sidecar.value, "ContainerSpec"), binds);
    return binds;
}

static bool gets_volume(const json_t *roots, const json_t *bind)
{
    const char *root = paths_root_of(roots, paths_followed(roots, text_at(bind, "Source")));

    return root != NULL && at(json_object_get(roots, root), "Volume") != NULL;
}

/* `bind` is a bind mount of a deployed service. If this deploy replaces it with a volume, returns
 * the local path whose files will be copied into that volume. Otherwise returns NULL.
 * `wanted_binds` has the service's bind mounts according to the current Compose files. */
static const char *source_for(const json_t *roots, const json_t *wanted_binds, const json_t *bind)
{
    EACH_ITEM (wanted, wanted_binds) {
        if (text_is(wanted.value, "Target", text_at(bind, "Target")) &&
            gets_volume(roots, wanted.value))
            return text_at(wanted.value, "Source");
    }
    return NULL;
}

json_t *stack_paths_find_writers(const json_t *stack, const json_t *services, const json_t *roots)
{
    json_auto_t *writers = json_object();

    EACH_FIELD (s, services) {
        json_auto_t *binds = list_binds(s.value),
                    *wanted = list_binds(stack_get(stack, "services", s.key));

        EACH_ITEM (bind, binds) {
            const char *other = source_for(roots, wanted, bind.value);

            if (json_is_true(at(bind.value, "ReadOnly")))
                continue;
            if (gets_volume(roots, bind.value)) {
                (void)json_object_set(writers, s.key, s.value);
            } else if (other != NULL) {
                (void)stack_report("service %s keeps its files in %s, but this command would copy "
                                   "a different path, %s, into the service's new volume. Run this "
                                   "command in the folder from which the stack was deployed",
                                   s.key, text_at(bind.value, "Source"), other);
                return NULL;
            }
        }
    }
    return json_incref(writers);
}
