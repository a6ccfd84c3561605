/* Decides what the volumes that a service's images declare with VOLUME mean for its data. */
#include "node/manager/orchestrator/kept_volumes.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/plan/plan.h"
#include "node/manager/storage/storage.h"
#include "node/shared/object/sources.h"
#include "runtime/spec/names.h"

/* --- Services with Swarm's semantics, whose nodes name the volumes */

static const struct mount *mount_at(const struct service_spec *spec, const char *path)
{
    const struct mount_list *all = &spec->task.container->mounts;
    char target[NORMAL_PATH_MAX];

    for (size_t i = 0; i < all->count; i++)
        if (path_normalize_in_root(str_or_empty(all->items[i].target), PATH_RESOLVE_PARENTS,
                                   target) &&
            strcmp(target, path) == 0)
            return &all->items[i];
    return nullptr;
}

static bool is_left_to_image(const struct service_spec *spec, const char *path)
{
    return mount_at(spec, path) == nullptr && mount_mark(&spec->labels, path) == DATA_ON_NODE;
}

static bool mounts_by_name(const struct service_spec *spec, const char *volume)
{
    for (size_t i = 0; i < spec->task.container->mounts.count; i++)
        if (strcmp(str_or_empty(spec->task.container->mounts.items[i].source), volume) == 0)
            return true;
    return false;
}

static int check_claim(const struct store *store, const struct service *now, const struct volume *v,
                       const struct str_list *declared, const struct service_spec *spec,
                       struct errmsg *why)
{
    uint64_t slot;
    const struct service *owner = slot_claims_service(store, v->name, &slot);
    const struct slot_name prefix = slot_volume_prefix(spec->name, now->id.text, slot, nullptr);
    char path[NORMAL_PATH_MAX];

    if (owner != now || v->state == VOLUME_UNBOUND ||
        !kept_volume_path(prefix.text, v->name, path) || str_list_has(declared, path) ||
        !is_left_to_image(spec, path) || mounts_by_name(spec, v->name))
        return 0;
    for (size_t i = 0; i < declared->count; i++)
        if (is_left_to_image(spec, declared->items[i]) &&
            store_find_name(store, OBJECT_VOLUME,
                            kept_volume_name(prefix.text, slice_of_str(declared->items[i])).text) ==
                nullptr)
            return errmsg_set(
                why, ERR_INVALID,
                "service %s would start without its data, which is in %.200s: the new "
                "image declares %.100s instead of the VOLUME %.100s. Mount that volume "
                "where the image expects the data. To start without the data, add the "
                "label " LABEL_MOUNTS "=%.100s=cache",
                spec->name, v->name, declared->items[i], path, path);
    return 0;
}

static int check_move(const struct store *store, const struct str_list *declared,
                      const struct service_spec *spec, struct errmsg *why)
{
    const struct service *now =
        object_service(store_find_name(store, OBJECT_SERVICE, str_or_empty(spec->name)));
    struct store_iter it;
    int rc = 0;

    if (now == nullptr || declared == nullptr)
        return 0;
    for (const struct volume *v =
             object_volume(store_first_named(store, OBJECT_VOLUME, spec->name, &it));
         rc == 0 && v != nullptr && strncmp(v->name, spec->name, strlen(spec->name)) == 0;
         v = object_volume(store_next(&it)))
        rc = check_claim(store, now, v, declared, spec, why);
    return rc;
}

bool kept_volumes_need_paths(const struct store *store, const struct service *now,
                             const struct service_spec *spec)
{
    char prefix[OBJECT_NAME_LEN_MAX + 2];
    const struct volume *first;

    if (service_is_read_as_compose(spec))
        return true;
    if (service_is_global(spec) || service_is_job(spec))
        return false;
    if (now == nullptr)
        return store_count(store, OBJECT_NODE) > 1;
    (void)snprintf(prefix, sizeof(prefix), "%s.", now->spec.name);
    first = object_volume(store_first_named(store, OBJECT_VOLUME, prefix, &(struct store_iter){}));
    return first != nullptr && strncmp(first->name, prefix, strlen(prefix)) == 0;
}

const char *kept_volumes_find_tie(const struct service_spec *spec, const struct str_list *declared)
{
    const struct mount_list *all = &spec->task.container->mounts;

    for (size_t i = 0; i < declared->count; i++)
        if (is_left_to_image(spec, declared->items[i]))
            return declared->items[i];
    for (size_t i = 0; i < all->count; i++)
        if (all->items[i].type == MOUNT_VOLUME && str_is_empty(all->items[i].source) &&
            !mount_has_options(&all->items[i]) &&
            mount_place(&spec->labels, &all->items[i], nullptr) == DATA_ON_NODE)
            return all->items[i].target;
    return nullptr;
}

/* --- Services with Compose's semantics */

int kept_volumes_name(const struct store *store, struct image_volumes in, struct service_spec *spec,
                      struct errmsg *why)
{
    struct str_list taken = { 0 };
    struct errmsg moved = { "" };
    struct store_iter it;
    int rc = 0;

    if (!service_is_read_as_compose(spec))
        return check_move(store, in.declared[MAIN_CONTAINER], spec, why);
    STORE_EACH (&it, store, OBJECT_SERVICE, struct service, other)
        if (rc == 0 && service_is_read_as_compose(&other->spec))
            rc = image_volumes_list(&other->spec, &taken);
    in.taken = &taken;
    in.moved = &moved;
    if (rc == 0)
        rc = image_volumes_name(&in, spec, why);
    str_list_clear(&taken);
    return rc == 0 && moved.text[0] != '\0' ? errmsg_set(why, ERR_INVALID, "%s", moved.text) : rc;
}
