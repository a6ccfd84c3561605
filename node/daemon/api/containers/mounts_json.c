/* node/daemon/api/containers/mounts_json.c - Builds the JSON of a container's mounts. */
#include "node/daemon/api/containers/mounts_json.h"

#include <string.h>

#include "base/fields/json_builder.h"
#include "base/slice.h"
#include "node/daemon/api/containers/create.h"
#include "node/daemon/api/json/list.h"
#include "runtime/spec/carry.h"

static const char *kind_text(const struct container_mount *m)
{
    return enum_text(&container_mount_kind_names, (int)m->kind);
}

static const char *propagation_text(const struct container_mount *m)
{
    return enum_text(&container_propagation_names, (int)m->propagation);
}

/* A service has only the long form. */
static enum container_mount_origin origin_of(const struct container_spec *spec,
                                             const struct container_mount *m)
{
    bool is_task = str_map_get(&spec->labels, "com.docker.swarm.task.id") != NULL;

    return is_task && m->origin == ORIGIN_SHORT ? ORIGIN_LONG : m->origin;
}

/* --- What is mounted */

/* The words of -v. For a volume without any, Docker shows its SELinux option. */
static const char *mode_text(const struct container_spec *spec, const struct container_mount *m)
{
    bool is_long = origin_of(spec, m) == ORIGIN_LONG;

    if (!str_is_empty(m->words))
        return m->words;
    if (m->read_only && !is_long)
        return "ro";
    return m->kind == CONTAINER_MOUNT_VOLUME && (is_long || !str_is_empty(m->source)) ? "z" : "";
}

static json_t *mount_json(const struct container_info *info, const struct container_mount *m)
{
    struct json_builder b = { 0 };
    bool is_volume = m->kind == CONTAINER_MOUNT_VOLUME;
    const char *source = m->source;

    if (str_is_empty(source) && info->volumes != NULL)
        source = str_map_get(info->volumes, m->target);
    source = str_or_empty(source);
    json_put_text(&b, "Type", kind_text(m));
    json_put_optional_text(&b, "Name", is_volume ? source : NULL);
    json_put(&b, "Source",
             is_volume ? json_sprintf("%s/%s/_data", info->volumes_dir, source)
                       : json_string(source));
    json_put_text(&b, "Destination", m->target);
    json_put_optional_text(&b, "Driver", is_volume ? "local" : NULL);
    json_put_text(&b, "Mode", mode_text(info->spec, m));
    json_put_bool(&b, "RW", !m->read_only);
    json_put_text(&b, "Propagation", m->kind == CONTAINER_MOUNT_BIND ? propagation_text(m) : "");
    return json_built(&b);
}

static bool has_target(const struct container_spec *spec, const char *target)
{
    for (size_t i = 0; i < spec->mounts.count; i++) {
        if (strcmp(spec->mounts.items[i].target, target) == 0)
            return true;
    }
    return false;
}

json_t *mounts_json(const struct container_info *info)
{
    json_t *list = json_array();

    for (size_t i = 0; i < info->spec->mounts.count; i++) {
        const struct container_mount *m = &info->spec->mounts.items[i];

        if (m->kind != CONTAINER_MOUNT_TMPFS || origin_of(info->spec, m) == ORIGIN_LONG)
            list_json_add(&list, mount_json(info, m));
    }
    for (size_t i = 0; info->volumes != NULL && i < info->volumes->count; i++) { /* of its image */
        const struct container_mount m = { .kind = CONTAINER_MOUNT_VOLUME,
                                           .target = info->volumes->items[i].key };

        if (!has_target(info->spec, m.target))
            list_json_add(&list, mount_json(info, &m));
    }
    return list;
}

/* --- What was asked for */

/* Appends to a string of words with commas between them; takes it. */
static json_t *with_word(json_t *words, const char *word)
{
    json_t *longer = words == NULL ? NULL
                                   : json_sprintf("%s%s%s", json_string_value(words),
                                                  json_string_length(words) > 0 ? "," : "", word);

    json_decref(words);
    return longer;
}

static json_t *bind_json(const struct container_mount *m)
{
    json_t *words = json_string(m->read_only ? "ro" : ""), *bind;

    if (m->no_copy)
        words = with_word(words, "nocopy");
    if (m->propagation != CONTAINER_RPRIVATE)
        words = with_word(words, propagation_text(m));
    if (words == NULL)
        return NULL;
    bind = json_sprintf("%s:%s%s%s", m->source, m->target, json_string_length(words) > 0 ? ":" : "",
                        json_string_value(words));
    json_decref(words);
    return bind;
}

static json_t *tmpfs_json(const struct container_mount *m)
{
    json_t *words = m->size_bytes == 0
                        ? json_string("")
                        : json_sprintf("size=%llu", (unsigned long long)m->size_bytes);

    for (size_t i = 0; i < m->options.count; i++)
        words = with_word(words, m->options.items[i]);
    return words;
}

static json_t *long_form_json(const struct container_mount *m)
{
    bool is_image = m->kind == CONTAINER_MOUNT_IMAGE;
    char type[16];
    struct create_mount form = {
        .type = type,
        .source = m->source,
        .target = m->target,
        .read_only = m->read_only,
        .volume = { .no_copy = m->no_copy,
                    .labels = m->labels,
                    .driver.options = m->driver_options,
                    .subpath = is_image ? NULL : m->subpath },
        .image = { .subpath = is_image ? m->subpath : NULL },
        .tmpfs = { .size_bytes = (int64_t)m->size_bytes, .mode = m->mode },
    };
    json_t *json = NULL;

    (void)snprintf(type, sizeof(type), "%s", kind_text(m));
    if (CARRY(container_mount, m, create_bind, &form.bind, NULL) < 0) /* owns no memory */
        return NULL;
    return fields_to_json(&create_mount_type, &form, FIELDS_JSON_PLAIN, &json) < 0 ? NULL : json;
}

json_t *mounts_requested_json(const struct container_spec *spec)
{
    json_t *binds = json_array(), *mounts = json_array(), *tmpfs = json_object();

    for (size_t i = 0; i < spec->mounts.count; i++) {
        const struct container_mount *m = &spec->mounts.items[i];

        if (origin_of(spec, m) == ORIGIN_LONG) {
            list_json_add(&mounts, long_form_json(m));
        } else if (m->origin == ORIGIN_SHORT && !str_is_empty(m->source)) {
            list_json_add(&binds, bind_json(m));
        } else if (m->kind == CONTAINER_MOUNT_TMPFS &&
                   json_object_set_new(tmpfs, m->target, tmpfs_json(m)) < 0) {
            json_decref(tmpfs);
            tmpfs = NULL;
        }
    }
    return json_pack("{s:o,s:o,s:o}", "Binds", binds, "Mounts", mounts, "Tmpfs", tmpfs);
}
