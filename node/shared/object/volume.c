/* Defines the records that say which node has the data of a named volume. */
#include "node/shared/object/volume.h"
#include "node/shared/object/volume_mirror.h"

#include <stdlib.h>
#include <string.h>

FIELDS_ENUM_DEFINE(volume_state, VOLUME_STATE_LIST);
FIELDS_ENUM_DEFINE(protection_origin, PROTECTION_ORIGIN_LIST);
FIELDS_DEFINE(keys_test, KEYS_TEST_FIELDS);
FIELDS_DEFINE(volume_protection, VOLUME_PROTECTION_FIELDS);
FIELDS_DEFINE(volume, VOLUME_FIELDS);
FIELDS_DEFINE(node_volume, NODE_VOLUME_FIELDS);
FIELDS_DEFINE(pending_copy, PENDING_COPY_FIELDS);
FIELDS_DEFINE(node_volumes, NODE_VOLUMES_FIELDS);
FIELDS_DEFINE(task_volume, TASK_VOLUME_FIELDS);

static int compare_name(const void *name, const void *volume)
{
    return strcmp(name, ((const struct node_volume *)volume)->name);
}

const struct node_volume *node_volume_find(const struct node_volumes *volumes, const char *name)
{
    const struct node_volume_list *l = &volumes->list;

    return l->count == 0 ? NULL
                         : bsearch(name, l->items, l->count, sizeof(*l->items), compare_name);
}

const struct task_volume *task_volume_find(const struct task_volume_list *list, const char *name)
{
    for (size_t i = 0; i < list->count; i++)
        if (strcmp(list->items[i].name, name) == 0)
            return &list->items[i];
    return NULL;
}
