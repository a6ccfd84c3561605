/* node/daemon/api/containers/config.c - Builds the Config and HostConfig of a container's inspection, as
 * its clients gave them.
 *
 * Config also has what the image adds: clients read from there what a container really runs. */
#include <errno.h>
#include <string.h>

#include "base/attr.h"
#include "base/fields/json_builder.h"
#include "base/slice.h"
#include "base/text/reference.h"
#include "node/daemon/api/containers/create.h"
#include "node/daemon/api/containers/json.h"
#include "node/daemon/api/containers/mounts_json.h"
#include "node/daemon/api/json/list.h"
#include "node/daemon/api/json/map.h"
#include "runtime/spec/carry.h"
#include "runtime/spec/spec.h"

static json_t *texts_json(const struct str_list *texts)
{
    json_t *list = json_array();

    for (size_t i = 0; i < texts->count; i++)
        list_json_add(&list, json_string(texts->items[i]));
    return list;
}

/* `to` with the fields of `part`. Takes both; NULL, also as an argument: no memory. */
static json_t *joined(json_t *to, json_t *part)
{
    if (json_object_update(to, part) < 0) {
        json_decref(to);
        to = NULL;
    }
    json_decref(part);
    return to;
}

static json_t *table_json(const struct fields *type, const void *obj)
{
    json_t *json = NULL;

    return fields_to_json(type, obj, FIELDS_JSON_PLAIN, &json) < 0 ? NULL : json;
}

/* --- Config */

/* A container made from an inspection must not inherit the label that stands for AutoRemove. */
json_t *container_labels_json(const struct container_spec *spec)
{
    json_t *labels = map_json(&spec->labels);

    (void)json_object_del(labels, LABEL_AUTO_REMOVE); /* most have none */
    return labels;
}

static json_t *env_json(const struct container_spec *s, const struct image_run *run)
{
    json_t *list = json_array();
    const char *assignment;

    for (size_t at = 0; (assignment = spec_effective_env(s, run, &at));)
        list_json_add(&list, json_string(assignment));
    return list;
}

/* The fields that no table has in the form in which they are shown. */
static json_t *other_config_json(const struct container_spec *s, const struct image_run *run)
{
    struct json_builder b = { 0 };
    json_t *labels = map_json(&run->labels);
    char hostname[64];

    if (str_is_empty(s->access.uts_mode)) /* else it has the host's, which no request may name */
        json_put_text(&b, "Hostname", spec_hostname(s, hostname));
    json_put_bool(&b, "AttachStdin", false);
    json_put_bool(&b, "AttachStdout", false);
    json_put_bool(&b, "AttachStderr", false);
    json_put(&b, "Env", env_json(s, run));
    json_put(&b, "Cmd", run->cmd.count > 0 ? texts_json(&run->cmd) : json_null());
    json_put_text(&b, "Image", reference_familiar(s->image));
    json_put(&b, "Entrypoint",
             run->entrypoint.count > 0 ? texts_json(&run->entrypoint) : json_null());
    json_put(&b, "Labels", joined(labels, container_labels_json(s)));
    if (s->stop_grace != NULL)
        json_put_int(&b, "StopTimeout", *s->stop_grace / (int64_t)NS_PER_S);
    return json_built(&b);
}

json_t *container_config_json(const struct container_info *info, const struct image_info *image)
{
    json_t *whole = image != NULL ? json_loads(str_or_empty(image->config), 0, NULL) : NULL;
    json_t *config = json_object_get(whole, "config"), *json = NULL;
    struct container_create own = { 0 };
    struct image_run defaults = { 0 };
    int rc = CARRY(container_spec, info->spec, container_create, &own, NULL);

    if (rc == 0 && json_is_object(config))
        rc = fields_from_json(&image_run_type, config, FIELDS_JSON_PLAIN, &defaults, NULL);
    if (rc != -ENOMEM) { /* an image that cannot be read adds nothing */
        struct image_run run = spec_effective(info->spec, &defaults);

        json = joined(table_json(&container_create_type, &own), table_json(&image_run_type, &run));
        json = joined(json, other_config_json(info->spec, &run));
    }
    fields_deinit(&container_create_type, &own);
    fields_deinit(&image_run_type, &defaults);
    json_decref(whole);
    return json;
}

/* --- HostConfig */

/* "NAME:ADDRESS" of lines "ADDRESS NAME". */
static json_t *hosts_json(const struct str_list *lines)
{
    json_t *list = json_array();

    for (size_t i = 0; i < lines->count; i++) {
        const char *line = lines->items[i];
        int len = (int)strcspn(line, " \t");

        list_json_add(&list,
                      json_sprintf("%s:%.*s", line + len + strspn(line + len, " \t"), len, line));
    }
    return list;
}

static json_t *log_json(const struct container_spec *s)
{
    bool is_sent = !str_is_empty(s->log_driver);
    json_t *config = json_object();

    for (size_t i = 0; i < s->log_options.count; i++)
        (void)json_object_set_new(config, s->log_options.items[i].key,
                                  json_string(s->log_options.items[i].value));
    if (s->log_file_bytes_max > 0)
        (void)json_object_set_new(config, is_sent ? "cache-max-size" : "max-size",
                                  json_sprintf("%llu", (unsigned long long)s->log_file_bytes_max));
    if (s->log_file_count_max > 0)
        (void)json_object_set_new(config, is_sent ? "cache-max-file" : "max-file",
                                  json_sprintf("%u", s->log_file_count_max));
    return json_pack("{s:s,s:o}", "Type",
                     is_sent       ? s->log_driver
                     : s->log_none ? "none"
                                   : "json-file",
                     "Config", config);
}

static json_t *security_json(const struct container_spec *s)
{
    json_t *list = json_array();

    if (s->no_new_privileges)
        list_json_add(&list, json_string("no-new-privileges"));
    if (!str_is_empty(s->apparmor))
        list_json_add(&list, json_sprintf("apparmor=%s", s->apparmor));
    if (s->seccomp == CONTAINER_SECCOMP_UNCONFINED)
        list_json_add(&list, json_string("seccomp=unconfined"));
    if (s->seccomp == CONTAINER_SECCOMP_CUSTOM)
        list_json_add(&list, json_sprintf("seccomp=%s", str_or_empty(s->seccomp_profile)));
    return list;
}

/* null for a privileged container, as in Docker. */
static json_t *paths_json(const struct container_spec *s, struct spec_paths paths)
{
    json_t *list = s->access.privileged ? json_null() : json_array();

    for (size_t i = 0; i < paths.count; i++)
        list_json_add(&list, json_string(paths.items[i]));
    return list;
}

/* The fields that the request and the spec have in common. */
static json_t *carried_json(const struct container_spec *s)
{
    struct create_host h = { 0 };
    json_t *json = NULL;

    if (CARRY(container_spec, s, create_host, &h, "mounts") == 0 &&
        CARRY(container_limits, &s->limits, create_host, &h, NULL) == 0 &&
        CARRY(container_access, &s->access, create_host, &h, NULL) == 0) {
        if (h.memory_swap_bytes == 0) /* as much swap as memory, and MemorySwap is the sum */
            h.memory_swap_bytes = 2 * MIN(h.memory_bytes, INT64_MAX / 2);
        if (s->limits.is_quota_lifted)
            h.cpu_quota_us = -1;
        if (h.shm_bytes == 0)
            h.shm_bytes = CONTAINER_SHM_BYTES;
        h.auto_remove = str_map_get(&s->labels, LABEL_AUTO_REMOVE) != NULL;
        json = table_json(&create_host_type, &h);
    }
    fields_deinit(&create_host_type, &h);
    return json;
}

json_t *container_host_config_json(const struct container_info *info)
{
    struct json_builder b = { 0 };
    const struct container_spec *s = info->spec;
    const char *netns = str_or_empty(s->netns_path);

    json_put_text(&b, "RestartPolicy.Name", "no");
    json_put_int(&b, "RestartPolicy.MaximumRetryCount", 0);
    json_put(&b, "LogConfig", log_json(s));
    json_put_text(&b, "NetworkMode",
                  netns[0] == '\0'             ? "none"
                  : strcmp(netns, "host") == 0 ? "host"
                                               : "default");
    json_put(&b, "ConsoleSize", json_pack("[i,i]", 0, 0)); /* unless the spec has one */
    json_put(&b, "ExtraHosts", hosts_json(&s->hosts));
    json_put(&b, "SecurityOpt", security_json(s));
    json_put(&b, "MaskedPaths", paths_json(s, spec_masked_paths(s)));
    json_put(&b, "ReadonlyPaths", paths_json(s, spec_read_only_paths(s)));
    if (s->access.cdi_devices.count > 0)
        json_put(&b, "DeviceRequests",
                 json_pack("[{s:s,s:i,s:o}]", "Driver", "cdi", "Count", 0, "DeviceIDs",
                           texts_json(&s->access.cdi_devices)));
    return joined(joined(json_built(&b), carried_json(s)), mounts_requested_json(s));
}
