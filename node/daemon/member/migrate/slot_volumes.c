/* Gives the anonymous volumes of tasks, which earlier releases named at random, the names of their slots.
 *
 * It runs before the runtime opens. A running container keeps its mount when the directory is renamed. The volume is
 * renamed first, and the record of its own container is written last, so the next start finishes an interrupted step. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/text/parse.h"
#include "node/daemon/member/migrate/migrate.h"
#include "node/shared/object/slot_data.h"
#include "runtime/container/record.h"
#include "runtime/spec/names.h"
#include "runtime/volume/volume.h"

struct found {
    struct path dir;
    struct container_record record;
};

struct containers {
    struct path dir;
    struct found *items;
    size_t count;
};

static int load(void *containers, UNUSED int dir_fd, const char *id)
{
    struct containers *all = containers;
    struct found *c = LIST_ADD(all);
    struct container_state_record state = {};

    if (c == nullptr)
        return -ENOMEM;
    c->dir = path_of("%s/%s", all->dir.text, id);
    IGNORE(record_load(c->dir.text, &c->record, &state,
                       &(struct errmsg){})); /* the runtime reports it */
    fields_deinit(&container_state_record_type, &state);
    return 0;
}

static int newest_first(const void *a, const void *b)
{
    const wall_ns x = ((const struct found *)a)->record.created,
                  y = ((const struct found *)b)->record.created;

    return (x < y) - (x > y);
}

/* Returns "" unless it is a container of a slot. Its name is SERVICE.SLOT.TASK, with the node's ID as the
 * slot of a global service. */
static struct slot_name prefix_of(const struct container_spec *spec)
{
    const char *service = str_map_get(&spec->labels, "com.docker.swarm.service.name"),
               *id = str_map_get(&spec->labels, "com.docker.swarm.service.id"),
               *name = str_or_empty(spec->name);
    const char *node = str_map_get(&spec->labels, "com.docker.swarm.node.id");
    uint64_t slot = 0;

    if (service == nullptr || id == nullptr || strlen(name) <= strlen(service) ||
        !str_is_empty(spec->volume_prefix))
        return (struct slot_name){};
    name += strlen(service) + 1;
    if (!str_is_empty(node) && strncmp(name, node, strlen(node)) == 0)
        name += strlen(node);
    else if (!take_uint(&name, 1, UINT64_MAX, &slot))
        return (struct slot_name){};
    return *name != '.'
               ? (struct slot_name){}
               : slot_volume_prefix(service, id, slot, str_map_get(&spec->labels, LABEL_SIDECAR));
}

/* A user who has mounted the volume by its random name relies on that name. */
static bool is_mounted_by_name(const struct containers *all, const char *volume)
{
    for (const struct found *c = all->items; c < all->items + all->count; c++)
        for (size_t i = 0; i < c->record.spec.mounts.count; i++)
            if (c->record.spec.mounts.items[i].origin != ORIGIN_INHERITED &&
                strcmp(str_or_empty(c->record.spec.mounts.items[i].source), volume) == 0)
                return true;
    return false;
}

static int rename_in_sidecars(struct containers *all, const char *from, const char *to,
                              struct errmsg *why)
{
    int rc = 0;

    for (struct found *c = all->items; c < all->items + all->count; c++)
        for (size_t i = 0; rc == 0 && i < c->record.spec.mounts.count; i++) {
            char **source = &c->record.spec.mounts.items[i].source;

            if (strcmp(str_or_empty(*source), from) == 0 && (rc = str_set(source, to)) == 0)
                rc = record_write(c->dir.text, &c->record, why);
        }
    return rc;
}

/* The newest container of a slot comes first, so an older one finds the name taken, and keeps its own volume. */
static int rename_volume(const char *volumes, struct containers *all, struct found *c,
                         struct str_map_item *mounted, struct errmsg *why)
{
    const struct slot_name prefix = prefix_of(&c->record.spec);
    const struct kept_volume_name name = kept_volume_name(prefix.text, slice_of_str(mounted->key));
    const bool has_old = access(path_of("%s/%s", volumes, mounted->value).text, F_OK) == 0,
               has_new = access(path_of("%s/%s", volumes, name.text).text, F_OK) == 0;
    int rc;

    if (prefix.text[0] == '\0' || has_old == has_new || is_mounted_by_name(all, mounted->value))
        return 0;
    rc = has_old ? volume_name_offline(volumes, mounted->value, name.text) : 0;
    if (rc < 0)
        return errmsg_system(why, rc, "cannot rename volume %.100s", mounted->value);
    rc = rename_in_sidecars(all, mounted->value, name.text, why);
    if (rc == 0)
        rc = str_set(&mounted->value, name.text);
    return rc < 0 ? rc : record_write(c->dir.text, &c->record, why);
}

int migrate_slot_volumes(const char *state_dir, struct errmsg *why)
{
    const struct path volumes = path_of("%s/runtime/volumes", state_dir);
    struct containers all = { .dir = path_of("%s/runtime/containers", state_dir) };
    int rc = dir_each(all.dir.text, load, &all);

    if (rc < 0)
        rc = rc == -ENOENT ? 0 : errmsg_system(why, rc, "cannot read %.400s", all.dir.text);
    if (all.count > 0)
        qsort(all.items, all.count, sizeof(*all.items), newest_first);
    for (size_t i = 0; i < all.count; i++)
        for (size_t k = 0; rc == 0 && k < all.items[i].record.volumes.count; k++)
            rc = rename_volume(volumes.text, &all, &all.items[i],
                               &all.items[i].record.volumes.items[k], why);
    for (size_t i = 0; i < all.count; i++)
        fields_deinit(&container_record_type, &all.items[i].record);
    free(all.items);
    return rc;
}
