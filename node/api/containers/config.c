/* node/api/containers/config.c - Config and HostConfig of a container, as its clients gave them.
 *
 * Config also has what the image adds: clients read from there what a container really runs. */
#include <string.h>

#include "base/attr.h"
#include "base/fields/json_builder.h"
#include "base/slice.h"
#include "base/text/reference.h"
#include "node/api/containers/create.h"
#include "node/api/containers/json.h"
#include "node/api/containers/mounts_json.h"
#include "node/api/json/image.h"
#include "node/api/json/list.h"
#include "node/api/json/map.h"

static json_t *texts_json(const struct str_list *texts)
{
    json_t *list = json_array();

    for (size_t i = 0; i < texts->count; i++)
        list_json_add(&list, json_string(texts->items[i]));
    return list;
}

/* Adds the members of `part`, which is consumed. False: no memory. */
static bool add_all(json_t *to, json_t *part)
{
    bool ok = part != NULL && json_object_update(to, part) == 0;

    json_decref(part);
    return ok;
}

/* --- What the image adds */

static size_t name_len(const char *variable)
{
    return strcspn(variable, "=");
}

static bool has_variable(const json_t *env, const char *variable)
{
    size_t len = name_len(variable), i;
    const json_t *item;

    json_array_foreach (env, i, item) {
        const char *own = json_string_value(item);

        if (name_len(own) == len && memcmp(own, variable, len) == 0)
            return true;
    }
    return false;
}

/* The image's variables come first; "NAME" alone removes one of them, and is shown as in Docker. */
static json_t *merge_env(const json_t *image, const json_t *own)
{
    json_t *merged = json_array();
    const json_t *item;
    size_t i;

    json_array_foreach (image, i, item) {
        const char *variable = json_string_value(item);

        if (variable != NULL && !has_variable(own, variable))
            list_json_add(&merged, json_string(variable));
    }
    json_array_foreach (own, i, item) {
        list_json_add(&merged, json_string(json_string_value(item)));
    }
    return merged;
}

static bool is_empty(const json_t *value)
{
    return value == NULL || json_is_null(value) ||
           (json_is_string(value) && json_string_length(value) == 0) ||
           (json_is_array(value) && json_array_size(value) == 0) ||
           (json_is_object(value) && json_object_size(value) == 0);
}

static bool add_image(json_t *config, const json_t *image, const struct container_spec *s)
{
    static const char *const members[] = { "ExposedPorts", "Healthcheck", "StopSignal", "User",
                                           "Volumes",      "WorkingDir",  "Shell",      "OnBuild" };
    json_t *labels = json_object_get(config, "Labels");
    bool ok = json_object_set_new(
                  config, "Env",
                  merge_env(json_object_get(image, "Env"), json_object_get(config, "Env"))) == 0;

    for (size_t i = 0; i < ARRAY_LEN(members); i++) {
        json_t *value = json_object_get(image, members[i]);

        if (!is_empty(value) && is_empty(json_object_get(config, members[i])))
            ok = ok && json_object_set(config, members[i], value) == 0;
    }
    if (json_is_object(json_object_get(image, "Labels")))
        ok = ok && json_object_update_missing(labels, json_object_get(image, "Labels")) == 0;
    /* An entrypoint of one's own replaces both. */
    if (s->command.count == 0 && !is_empty(json_object_get(image, "Entrypoint")))
        ok = ok && json_object_set(config, "Entrypoint", json_object_get(image, "Entrypoint")) == 0;
    if (s->command.count == 0 && s->args.count == 0 && !is_empty(json_object_get(image, "Cmd")))
        ok = ok && json_object_set(config, "Cmd", json_object_get(image, "Cmd")) == 0;
    return ok;
}

/* --- Config */

static json_t *health_check_json(const struct container_health_check *check)
{
    json_t *json = NULL;

    if (check == NULL ||
        fields_to_json(&container_health_check_type, check, FIELDS_JSON_PLAIN, &json) < 0)
        return NULL;
    return json;
}

json_t *container_config_json(const struct container_info *info, const struct image_info *image)
{
    struct json_builder b = { 0 };
    const struct container_spec *s = info->spec;
    json_t *whole = image != NULL ? json_loads(str_or_empty(image->config), 0, NULL) : NULL;
    json_t *json;
    bool ok;

    json_put_text(&b, "Hostname", str_or_empty(s->hostname));
    json_put_text(&b, "Domainname", str_or_empty(s->domainname));
    json_put_text(&b, "User", str_or_empty(s->user));
    json_put_bool(&b, "AttachStdin", false);
    json_put_bool(&b, "AttachStdout", false);
    json_put_bool(&b, "AttachStderr", false);
    json_put_bool(&b, "Tty", s->tty);
    json_put_bool(&b, "OpenStdin", s->open_stdin);
    json_put_bool(&b, "StdinOnce", s->stdin_once);
    json_put(&b, "Env", texts_json(&s->env));
    json_put(&b, "Cmd", s->args.count > 0 ? texts_json(&s->args) : json_null());
    json_put_text(&b, "Image", reference_familiar(s->image));
    json_put_text(&b, "WorkingDir", str_or_empty(s->dir));
    json_put(&b, "Entrypoint", s->command.count > 0 ? texts_json(&s->command) : json_null());
    json_put(&b, "Labels", map_json(&s->labels));
    json_put_optional_text(&b, "StopSignal", s->stop_signal);
    json_put_optional(&b, "Healthcheck", health_check_json(s->health_check));
    json = json_built(&b);
    ok = json != NULL;
    if (s->stop_grace != NULL)
        ok = ok && json_object_set_new(json, "StopTimeout",
                                       json_integer(*s->stop_grace / (int64_t)NS_PER_S)) == 0;
    if (json_is_object(json_object_get(whole, "config")))
        ok = ok && add_image(json, json_object_get(whole, "config"), s);
    json_decref(whole);
    if (ok)
        return json;
    json_decref(json);
    return NULL;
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
    bool is_sent = s->log_driver != NULL;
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
    if (s->apparmor != NULL)
        list_json_add(&list, json_sprintf("apparmor=%s", s->apparmor));
    if (s->seccomp == CONTAINER_SECCOMP_UNCONFINED)
        list_json_add(&list, json_string("seccomp=unconfined"));
    if (s->seccomp == CONTAINER_SECCOMP_CUSTOM)
        list_json_add(&list, json_sprintf("seccomp=%s", str_or_empty(s->seccomp_profile)));
    return list;
}

static json_t *ulimits_json(const struct container_spec *s)
{
    json_t *list = json_array();

    for (size_t i = 0; i < s->ulimits.count; i++) {
        const struct container_ulimit *u = &s->ulimits.items[i];

        list_json_add(&list, json_pack("{s:s,s:I,s:I}", "Name", u->name, "Soft",
                                       (json_int_t)u->soft, "Hard", (json_int_t)u->hard));
    }
    return list;
}

static json_t *limits_json(const struct container_spec *s)
{
    struct json_builder b = { 0 };
    const struct container_limits *l = &s->limits;
    /* Without a value of its own there is as much swap as memory, and MemorySwap is the sum. */
    int64_t swap = l->memory_swap_bytes != 0 ? l->memory_swap_bytes : 2 * l->memory_bytes;

    json_put_int(&b, "CpuQuota", (json_int_t)l->cpu_quota_us);
    json_put_int(&b, "CpuPeriod", (json_int_t)l->cpu_period_us);
    json_put_text(&b, "CpusetCpus", str_or_empty(l->cpuset_cpus));
    json_put_text(&b, "CpusetMems", str_or_empty(l->cpuset_mems));
    json_put_int(&b, "NanoCpus", (json_int_t)l->nano_cpus);
    json_put_int(&b, "CpuShares", (json_int_t)l->cpu_shares);
    json_put_int(&b, "Memory", (json_int_t)l->memory_bytes);
    json_put_int(&b, "MemoryReservation", (json_int_t)l->memory_reservation_bytes);
    json_put_int(&b, "MemorySwap", (json_int_t)swap);
    json_put_int(&b, "PidsLimit", (json_int_t)l->pids);
    json_put_int(&b, "ShmSize",
                 (json_int_t)(s->shm_bytes > 0 ? s->shm_bytes : CONTAINER_SHM_BYTES));
    json_put(&b, "Ulimits", ulimits_json(s));
    return json_built(&b);
}

static json_t *names_json(const struct container_spec *s)
{
    const char *netns = str_or_empty(s->netns_path);

    return json_pack("{s:s,s:o,s:o,s:o,s:o}", "NetworkMode",
                     netns[0] == '\0'             ? "none"
                     : strcmp(netns, "host") == 0 ? "host"
                                                  : "default",
                     "Dns", texts_json(&s->dns_servers), "DnsOptions", texts_json(&s->dns_options),
                     "DnsSearch", texts_json(&s->dns_search), "ExtraHosts", hosts_json(&s->hosts));
}

static json_t *access_json(const struct container_access *a)
{
    json_t *json = NULL;

    if (fields_to_json(&container_access_type, a, FIELDS_JSON_PLAIN, &json) < 0)
        return NULL;
    if (a->cdi_devices.count == 0 ||
        add_all(json, json_pack("{s:[{s:s,s:i,s:o}]}", "DeviceRequests", "Driver", "cdi", "Count",
                                0, "DeviceIDs", texts_json(&a->cdi_devices))))
        return json;
    json_decref(json);
    return NULL;
}

static json_t *rights_json(const struct container_spec *s)
{
    struct json_builder b = { 0 };

    json_put_bool(&b, "ReadonlyRootfs", s->read_only);
    json_put(&b, "CapAdd", texts_json(&s->cap_add));
    json_put(&b, "CapDrop", texts_json(&s->cap_drop));
    json_put(&b, "GroupAdd", texts_json(&s->groups));
    json_put(&b, "SecurityOpt", security_json(s));
    json_put(&b, "Sysctls", map_json(&s->sysctls));
    json_put_int(&b, "OomScoreAdj", (json_int_t)s->oom_score_adj);
    return json_built(&b);
}

json_t *container_host_config_json(const struct container_info *info)
{
    struct json_builder b = { 0 };
    const struct container_spec *s = info->spec;
    bool is_removed = str_map_get(&s->labels, CONTAINER_LABEL_AUTO_REMOVE) != NULL;
    json_t *json;

    json_put_text(&b, "RestartPolicy.Name", "no");
    json_put_int(&b, "RestartPolicy.MaximumRetryCount", 0);
    json_put(&b, "LogConfig", log_json(s));
    json_put_bool(&b, "AutoRemove", is_removed);
    json_put_bool(&b, "Init", s->init);
    json_put(&b, "VolumesFrom", texts_json(&s->volumes_from));
    json = json_built(&b);
    if (json != NULL && add_all(json, limits_json(s)) && add_all(json, names_json(s)) &&
        add_all(json, rights_json(s)) && add_all(json, mounts_requested_json(s)) &&
        add_all(json, access_json(&s->access)))
        return json;
    json_decref(json);
    return NULL;
}
