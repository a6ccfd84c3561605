/* Parses and validates the container label that lists the files and folders mounted from a Compose
 * project. */
#include "node/shared/object/project_files.h"

#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "node/shared/object/sidecar.h"

FIELDS_ENUM_DEFINE(project_file_use, PROJECT_FILE_USE_LIST);
FIELDS_DEFINE(project_file, PROJECT_FILE_FIELDS);

static bool is_plain_name(const char *name)
{
    return strchr(name, '/') == NULL && strcmp(name, ".") != 0 && strcmp(name, "..") != 0;
}

static int read_one(json_t *json, struct project_file_list *list, struct errmsg *err)
{
    struct project_file *f = LIST_ADD(list);
    int rc = f == NULL ? -ENOMEM
                       : fields_from_json(&project_file_type, json, FIELDS_JSON_STRICT, f, err);

    if (rc == -ENOMEM)
        return rc;
    if (rc == 0 && f->use == FILES_READ_ONLY && str_is_empty(f->image))
        rc = errmsg_set(err, ERR_INVALID, "the field Image is required if the entry is read-only");
    if (rc == 0 && !is_plain_name(str_or_empty(f->name)))
        rc = errmsg_set(err, ERR_INVALID, "the field Name must be a file name, not a path");
    return rc < 0 ? errmsg_prefix(err, ERR_INVALID, "entry %zu", list->count) : 0;
}

static int read_all(const char *text, struct project_file_list *out, struct errmsg *err)
{
    json_auto_t *array = strlen(text) > PROJECT_FILES_LEN_MAX
                             ? NULL
                             : json_loads(text, JSON_REJECT_DUPLICATES, NULL);
    int rc = 0;

    if (!json_is_array(array) || json_array_size(array) > PROJECT_FILES_MAX)
        return errmsg_set(
            err, ERR_INVALID,
            "the value must be a JSON array of at most %d entries and %d bytes in total",
            PROJECT_FILES_MAX, PROJECT_FILES_LEN_MAX);
    for (size_t i = 0; i < json_array_size(array) && rc == 0; i++)
        rc = read_one(json_array_get(array, i), out, err);
    return rc;
}

int project_files_read(const struct task_container *c, struct project_file_list *out,
                       struct errmsg *err)
{
    const char *text = c == NULL ? NULL : str_map_get(&c->labels, LABEL_FILES);
    int rc;

    *out = (struct project_file_list){ 0 };
    rc = text == NULL ? 0 : read_all(text, out, err);
    if (rc == 0)
        return 0;
    project_files_clear(out);
    return rc == ERR_INVALID ? errmsg_prefix(err, rc, "label " LABEL_FILES)
                             : errmsg_system(err, rc, "label " LABEL_FILES);
}

void project_files_clear(struct project_file_list *list)
{
    for (size_t i = 0; i < list->count; i++)
        fields_deinit(&project_file_type, &list->items[i]);
    free(list->items);
    *list = (struct project_file_list){ 0 };
}

int container_list_images(const struct task_container *c, struct str_list *out)
{
    struct project_file_list files;
    int rc = project_files_read(c, &files, &(struct errmsg){ "" });

    if (rc != -ENOMEM)
        rc = c == NULL ? 0 : str_list_append(out, str_or_empty(c->image));
    for (size_t i = 0; rc == 0 && i < files.count; i++)
        if (!str_is_empty(files.items[i].image))
            rc = str_list_append(out, files.items[i].image);
    project_files_clear(&files);
    return rc;
}

int container_list_first_fills(const struct task_container *c, struct str_map *out)
{
    struct project_file_list files;
    int rc = project_files_read(c, &files, &(struct errmsg){ "" }) == -ENOMEM ? -ENOMEM : 0;

    for (size_t i = 0; i < files.count; i++) {
        const struct project_file *f = &files.items[i];

        for (size_t k = 0; rc == 0 && !str_is_empty(f->whole) && k < c->mounts.count; k++)
            if (strcmp(str_or_empty(c->mounts.items[k].target), f->target) == 0)
                rc = str_map_set(out, str_or_empty(c->mounts.items[k].source), f->whole);
    }
    project_files_clear(&files);
    return rc;
}

int task_list_first_fills(const struct task_spec *spec, struct str_map *out)
{
    struct sidecar_list sidecars;
    int rc;

    if (!task_has_first_fill(spec))
        return 0;
    rc = sidecars_read(spec, &sidecars, &(struct errmsg){ "" });
    if (rc != -ENOMEM)
        rc = container_list_first_fills(spec->container, out);
    for (size_t i = 0; rc == 0 && i < sidecars.count; i++)
        rc = container_list_first_fills(&sidecars.items[i].container, out);
    sidecars_clear(&sidecars);
    return rc;
}

bool task_has_first_fill(const struct task_spec *spec)
{
    const struct task_container *c = spec->container;

    return c != NULL &&
           (strstr(str_or_empty(str_map_get(&c->labels, LABEL_FILES)), "\"Whole\":") != NULL ||
            strstr(str_or_empty(str_map_get(&c->labels, LABEL_SIDECARS)), "\"Whole\\\":") != NULL);
}
