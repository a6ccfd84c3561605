/* Carries the volumes of a conversion into a spec from before it. */
#include "node/shared/object/kept_mounts.h"

#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "node/shared/object/image_volumes.h"
#include "node/shared/object/project_files.h"

struct carrying {
    bool was_swarm;
    int count;
    struct errmsg *why;
};

static struct slice without_slashes(const char *path)
{
    size_t len = strlen(str_or_empty(path));

    while (len > 1 && path[len - 1] == '/')
        len--;
    return slice_of(str_or_empty(path), len);
}

static bool is_same_target(const char *a, const char *b)
{
    return slice_equal(without_slashes(a), without_slashes(b));
}

static const struct project_file *file_at(const struct project_file_list *files, const char *target)
{
    for (size_t i = 0; i < files->count; i++)
        if (is_same_target(files->items[i].target, target))
            return &files->items[i];
    return NULL;
}

/* Whether `target` lies below a bind of `earlier` that is converted. A folder inside another one may
 * have got a volume, and a mount, of its own. */
static bool is_inside_converted(const struct project_file_list *files,
                                const struct task_container *earlier, const char *target)
{
    for (size_t i = 0; i < earlier->mounts.count; i++) {
        const struct mount *m = &earlier->mounts.items[i];
        const struct slice outer = without_slashes(m->target);

        if (m->type == MOUNT_BIND && file_at(files, m->target) != NULL &&
            strncmp(target, (const char *)outer.ptr, outer.len) == 0 && target[outer.len] == '/')
            return true;
    }
    return false;
}

static bool must_carry(const struct carrying *c, const struct project_file_list *files,
                       const struct mount *m, const struct task_container *earlier)
{
    const struct mount *old = task_mount_at(earlier, m->target);

    if (!mount_is_named_volume(m))
        return false;
    if (file_at(files, m->target) != NULL &&
        (old != NULL ? old->type == MOUNT_BIND : is_inside_converted(files, earlier, m->target)))
        return true;
    return c->was_swarm && image_volumes_is_name(m->source) &&
           (old == NULL || (old->type == MOUNT_VOLUME && str_is_empty(old->source)));
}

static int put_mount(const struct mount *m, struct task_container *c)
{
    struct mount *place = task_mount_at(c, m->target);

    if (place != NULL)
        fields_deinit(&mount_type, place);
    else if ((place = LIST_ADD(&c->mounts)) == NULL)
        return -ENOMEM;
    return fields_copy(&mount_type, m, place);
}

/* Appends `file` to the container's label LABEL_FILES, unless that has its target. */
static int put_file(const struct project_file *file, struct task_container *c, struct errmsg *why)
{
    json_auto_t *array = json_array();
    struct project_file_list own;
    int rc = project_files_read(c, &own, why);
    const size_t count = own.count + (file_at(&own, file->target) == NULL);
    char *text;

    for (size_t i = 0; rc == 0 && i < count; i++) {
        json_t *entry = NULL;

        rc = fields_to_json(&project_file_type, i < own.count ? &own.items[i] : file,
                            FIELDS_JSON_PLAIN, &entry);
        if (rc == 0 && json_array_append_new(array, entry) < 0)
            rc = -ENOMEM;
    }
    project_files_clear(&own);
    text = rc == 0 ? json_dumps(array, JSON_COMPACT) : NULL;
    if (rc == 0)
        rc = text == NULL ? -ENOMEM : str_map_set(&c->labels, LABEL_FILES, text);
    free(text);
    return rc;
}

static int carry_container(struct carrying *c, const struct task_container *present,
                           struct task_container *earlier)
{
    struct task_container before = { 0 };
    struct project_file_list files;
    int rc = project_files_read(present, &files, c->why);

    if (rc == 0)
        rc = fields_copy(&task_container_type, earlier, &before);
    for (size_t i = 0; rc == 0 && i < present->mounts.count; i++) {
        const struct mount *m = &present->mounts.items[i];
        const struct project_file *file = file_at(&files, m->target);

        if (!must_carry(c, &files, m, &before))
            continue;
        c->count++;
        rc = put_mount(m, earlier);
        if (rc == 0 && file != NULL)
            rc = put_file(file, earlier, c->why);
    }
    fields_deinit(&task_container_type, &before);
    project_files_clear(&files);
    return rc;
}

static int carry_sidecars(struct carrying *c, const struct task_spec *present,
                          struct task_spec *earlier)
{
    struct sidecar_list now, then = { 0 };
    const int before = c->count;
    int rc = sidecars_read(present, &now, c->why);

    if (rc == 0)
        rc = sidecars_read(earlier, &then, c->why);
    for (size_t i = 0; rc == 0 && i < then.count; i++) {
        const struct sidecar *same =
            sidecars_get(&now, sidecars_find(&now, slice_of_str(then.items[i].name)));

        if (same != NULL)
            rc = carry_container(c, &same->container, &then.items[i].container);
    }
    if (rc == 0 && c->count > before)
        rc = sidecars_write(&then, earlier);
    sidecars_clear(&now);
    sidecars_clear(&then);
    return rc;
}

int kept_mounts_carry(const struct service_spec *present, struct service_spec *earlier,
                      struct errmsg *why)
{
    struct carrying c = { .was_swarm = !service_is_read_as_compose(earlier), .why = why };
    int rc;

    if (!service_is_read_as_compose(present) || present->task.container == NULL ||
        earlier->task.container == NULL)
        return 0;
    rc = carry_container(&c, present->task.container, earlier->task.container);
    if (rc == 0)
        rc = carry_sidecars(&c, &present->task, &earlier->task);
    if (rc == 0 && c.count > 0)
        rc = str_map_set(&earlier->labels, LABEL_STACK_READING,
                         str_map_get(&present->labels, LABEL_STACK_READING));
    return rc < 0 ? rc : c.count;
}

/* A path of the project is relative to a folder that is not known here. */
static bool is_path_of(const char *path, const char *source)
{
    const char *end = path + strspn(path, "~./");

    if (path[0] == '/')
        return is_same_target(path, source);
    return strlen(source) > strlen(end) && strcmp(source + strlen(source) - strlen(end), end) == 0;
}

bool kept_mounts_has_folder_of(const struct service_spec *present,
                               const struct service_spec *earlier)
{
    struct project_file_list files;
    bool has = false;

    if (present->task.container == NULL || earlier->task.container == NULL)
        return false;
    if (project_files_read(present->task.container, &files, &(struct errmsg){ "" }) == 0)
        for (size_t i = 0; i < files.count; i++) {
            const struct mount *m = task_mount_at(earlier->task.container, files.items[i].target);

            has = has || (m != NULL && m->type == MOUNT_BIND &&
                          is_path_of(str_or_empty(files.items[i].path), str_or_empty(m->source)));
        }
    project_files_clear(&files);
    return has;
}
