#include "runtime/spec/device_edits.h"

#include <errno.h>

FIELDS_ENUM_DEFINE(device_stage, DEVICE_STAGE_ENUM);
FIELDS_DEFINE(device_node, DEVICE_NODE_FIELDS);
FIELDS_DEFINE(device_mount, DEVICE_MOUNT_FIELDS);
FIELDS_DEFINE(device_hook, DEVICE_HOOK_FIELDS);
FIELDS_DEFINE(device_edits, DEVICE_EDITS_FIELDS);

static bool contains(const struct fields *type, const void *items, size_t count, const void *item)
{
    for (size_t i = 0; i < count; i++) {
        if (fields_equal(type, (const char *)items + i * fields_size(type), item))
            return true;
    }
    return false;
}

static int copy_to(const struct fields *type, const void *item, void *slot)
{
    return slot == NULL ? -ENOMEM : fields_copy(type, item, slot);
}

#define ADD_ONCE(type, list, item) \
    (contains(type, (list)->items, (list)->count, item) ? 0 : copy_to(type, item, LIST_ADD(list)))

static int add_group(struct u64_list *groups, uint64_t group)
{
    uint64_t *slot;

    for (size_t i = 0; i < groups->count; i++) {
        if (groups->items[i] == group)
            return 0;
    }
    slot = LIST_ADD(groups);
    if (slot == NULL)
        return -ENOMEM;
    *slot = group;
    return 0;
}

int device_edits_merge(struct device_edits *to, const struct device_edits *from)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < from->nodes.count; i++)
        rc = ADD_ONCE(&device_node_type, &to->nodes, &from->nodes.items[i]);
    for (size_t i = 0; rc == 0 && i < from->mounts.count; i++)
        rc = ADD_ONCE(&device_mount_type, &to->mounts, &from->mounts.items[i]);
    for (size_t i = 0; rc == 0 && i < from->hooks.count; i++)
        rc = ADD_ONCE(&device_hook_type, &to->hooks, &from->hooks.items[i]);
    for (size_t i = 0; rc == 0 && i < from->env.count; i++)
        rc = str_list_append(&to->env, from->env.items[i]);
    for (size_t i = 0; rc == 0 && i < from->groups.count; i++)
        rc = add_group(&to->groups, from->groups.items[i]);
    return rc;
}
