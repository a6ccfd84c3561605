/* node/daemon/api/containers/create.c - Turns the body of POST /containers/create into the runtime's spec
 * of a container. Pure. */
#include "node/daemon/api/containers/create.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <sodium.h>

#include "base/err.h"
#include "base/fields/json_each.h"
#include "base/slice.h"
#include "node/daemon/api/containers/sent.h"
#include "node/daemon/api/http/server.h"
#include "node/shared/object/text/log_options.h"
#include "node/worker/local/record.h"
#include "runtime/spec/carry.h"

FIELDS_DEFINE(create_bind, CREATE_BIND_FIELDS);
FIELDS_DEFINE(create_volume_driver, CREATE_VOLUME_DRIVER_FIELDS);
FIELDS_DEFINE(create_volume, CREATE_VOLUME_FIELDS);
FIELDS_DEFINE(create_image, CREATE_IMAGE_FIELDS);
FIELDS_DEFINE(create_mount, CREATE_MOUNT_FIELDS);
FIELDS_DEFINE(create_devices, CREATE_DEVICES_FIELDS);
FIELDS_DEFINE(create_log, CREATE_LOG_FIELDS);
FIELDS_DEFINE(create_empty, CREATE_EMPTY_FIELDS);
FIELDS_DEFINE(create_host, CREATE_HOST_FIELDS);
FIELDS_DEFINE(container_create, CONTAINER_CREATE_FIELDS);

/* --- Refusals in the phrases that Docker's clients know */

#define AT_LEAST_1MS(name)                                                                \
    {                                                                                     \
        "Healthcheck." name, 1, INT64_MAX, name " in Healthcheck cannot be less than 1ms" \
    }

/* Times below 1 ms pass, whatever the phrases say: earlier versions took them. */
static int check_numbers(json_t *body, struct errmsg *err)
{
    static const struct {
        const char *path;
        json_int_t min, max; /* or 0 */
        const char *rule;
    } rows[] = {
        { "HostConfig.OomScoreAdj", -1000, 1000, "range for oom score adj is [-1000, 1000]" },
        { "HostConfig.CpuPeriod", 1, 1000000,
          "CPU cfs period can not be less than 1ms (i.e. 1000) or larger than 1s (i.e. 1000000)" },
        { "Healthcheck.Retries", 0, INT64_MAX, "Retries in Healthcheck cannot be negative" },
        { "HostConfig.RestartPolicy.MaximumRetryCount", 0, INT64_MAX,
          "invalid restart policy: maximum retry count cannot be negative" },
        AT_LEAST_1MS("Interval"),
        AT_LEAST_1MS("Timeout"),
        AT_LEAST_1MS("StartPeriod"),
        AT_LEAST_1MS("StartInterval"),
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        json_int_t n = json_integer_value(sent_field(body, rows[i].path));

        if (n != 0 && (n < rows[i].min || n > rows[i].max))
            return errmsg_set(err, ERR_INVALID, "%s: Invalid value %lld, %s", rows[i].path,
                              (long long)n, rows[i].rule);
    }
    return 0;
}

static int check_policy(const char *name, struct errmsg *err)
{
    int policy;

    if (str_is_empty(name) || enum_parse(&local_policy_names, name, &policy) == 0)
        return 0;
    return errmsg_set(err, ERR_INVALID,
                      "invalid restart policy: unknown policy '%.64s'; "
                      "use no, always, unless-stopped or on-failure",
                      name);
}

static int check_ports(json_t *bindings, struct errmsg *err)
{
    EACH_FIELD (m, bindings) {
        if (strspn(m.key, "0123456789") != strcspn(m.key, "/"))
            return errmsg_set(
                err, ERR_INVALID,
                "invalid JSON: invalid port '%.32s': invalid syntax; must be like 80/tcp", m.key);
    }
    return 0;
}

int container_check_phrases(json_t *body, struct errmsg *err)
{
    json_int_t shares = json_integer_value(sent_field(body, "HostConfig.CpuShares"));
    int rc = check_numbers(body, err);

    if (shares < 0)
        return errmsg_set(err, ERR_INVALID,
                          "invalid CPU shares (%lld): value must be a positive integer",
                          (long long)shares);
    if (json_is_object(body) && json_object_size(body) == 0)
        return errmsg_set(err, ERR_INVALID,
                          "config cannot be empty in order to create a container; name an Image");
    if (rc == 0)
        rc =
            check_policy(json_string_value(sent_field(body, "HostConfig.RestartPolicy.Name")), err);
    return rc < 0 ? rc : check_ports(sent_field(body, "HostConfig.PortBindings"), err);
}

/* --- Logs */

static int take_log(const struct create_log *log, struct container_spec *spec, struct errmsg *err)
{
    struct log_options o;
    int rc = log_options_read(log->type, &log->config, &o, err);

    if (rc < 0)
        return errmsg_prefix(err, rc, "failed to initialize logging driver");
    spec->log_none = o.none;
    spec->log_json = o.is_json;
    spec->log_file_bytes_max = o.file_bytes_max;
    spec->log_file_count_max = o.file_count_max;
    return log_options_keep(&o, log->type, &log->config, &spec->log_driver, &spec->log_options);
}

/* --- Rights and limits */

/* The value of "NAME=value" or "NAME:value"; "" when the option has another name. */
static const char *value_of(const char *option, const char *name)
{
    size_t len = strlen(name);

    return strncmp(option, name, len) == 0 && strspn(option + len, "=:") > 0 ? option + len + 1
                                                                             : "";
}

/* False: it is another option, or has no such value. */
static bool take_switch(const char *option, const char *name, bool *out)
{
    const char *value = strcmp(option, name) == 0 ? "true" : value_of(option, name);
    bool is_on = strcmp(value, "true") == 0;

    if (!is_on && strcmp(value, "false") != 0)
        return false;
    *out = is_on;
    return true;
}

static int take_security_option(const char *option, struct container_spec *spec, struct errmsg *err)
{
    const char *seccomp = value_of(option, "seccomp"), *apparmor = value_of(option, "apparmor");
    const char *label = value_of(option, "label");

    if (take_switch(option, "no-new-privileges", &spec->no_new_privileges) ||
        take_switch(option, "writable-cgroups", &spec->writable_cgroups))
        return 0;
    if (apparmor[0] != '\0')
        return str_set(&spec->apparmor, apparmor);
    if (seccomp[0] == '{') {
        spec->seccomp = CONTAINER_SECCOMP_CUSTOM;
        return str_set(&spec->seccomp_profile, seccomp);
    }
    if (strcmp(seccomp, "unconfined") == 0)
        spec->seccomp = CONTAINER_SECCOMP_UNCONFINED;
    else if (strcmp(seccomp, "builtin") == 0)
        spec->seccomp = CONTAINER_SECCOMP_DEFAULT;
    else if (label[0] == '\0') /* clients compare the whole phrase */
        return errmsg_set(err, ERR_INVALID, "invalid --security-opt %d: \"%.64s\"",
                          strpbrk(option, "=:") == NULL ? 1 : 2, option);
    else if (strcmp(label, "disable") != 0)
        return errmsg_set(
            err, ERR_UNSUPPORTED,
            "HostConfig.SecurityOpt: '%.64s': containers have no SELinux labels; leave it out",
            option);
    return 0;
}

static int take_security(const struct create_host *h, struct container_spec *spec,
                         struct errmsg *err)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < h->security.count; i++) {
        const char *option = h->security.items[i];

        if (h->privileged && strcmp(value_of(option, "writable-cgroups"), "false") == 0)
            return errmsg_set(err, ERR_INVALID,
                              "writable-cgroups=false conflicts with --privileged; leave one out");
        rc = take_security_option(option, spec, err);
    }
    return rc;
}

static int take_network(const struct create_host *h, struct container_spec *spec,
                        struct errmsg *err)
{
    const char *mode = h->network_mode;

    if (strcmp(mode, "host") == 0)
        return str_set(&spec->netns_path, "host");
    if (mode[0] == '\0' || strcmp(mode, "default") == 0 || strcmp(mode, "none") == 0)
        return 0;
    return errmsg_set(
        err, ERR_UNSUPPORTED,
        "HostConfig.NetworkMode: '%.64s': standalone containers support only none and "
        "host; use a service to join a network",
        mode);
}

/* "name:address" to a line of /etc/hosts. */
static int take_hosts(const struct create_host *h, struct container_spec *spec, struct errmsg *err)
{
    for (size_t i = 0; i < h->extra_hosts.count; i++) {
        const char *item = h->extra_hosts.items[i], *colon = strpbrk(item, ":=");
        char line[512];
        int rc;

        if (colon == NULL)
            return errmsg_set(err, ERR_INVALID,
                              "HostConfig.ExtraHosts: '%.64s': must be NAME:ADDRESS", item);
        if (colon - item > 255 || strlen(colon + 1) > 255)
            return errmsg_set(
                err, ERR_INVALID,
                "HostConfig.ExtraHosts: '%.64s': name and address must be at most 255 bytes each",
                item);
        (void)snprintf(line, sizeof(line), "%.255s %.*s", colon + 1, (int)(colon - item), item);
        rc = str_list_append(&spec->hosts, line);
        if (rc < 0)
            return rc;
    }
    return 0;
}

static int take_limits(const struct create_host *h, struct container_limits *out)
{
    int rc = CARRY(create_host, h, container_limits, out, NULL);

    out->memory_swap_bytes = h->memory_bytes > 0 ? h->memory_swap_bytes : 0;
    out->cpu_quota_us = h->nano_cpus > 0 ? 0 : MAX(h->cpu_quota_us, 0);
    out->is_quota_lifted = h->cpu_quota_us < 0;
    out->pids = MAX(h->pids, 0);
    return rc;
}

/* Entrypoint [""] means none at all: then Cmd is the whole command, without the image's. */
static int reset_entrypoint(struct container_spec *out, struct errmsg *err)
{
    if (out->command.count != 1 || out->command.items[0][0] != '\0')
        return 0;
    if (out->args.count == 0)
        return errmsg_set(err, ERR_INVALID, "no command specified");
    str_list_clear(&out->command);
    out->command = out->args;
    out->args = (struct str_list){ 0 };
    return 0;
}

static int take_process(const struct container_create *msg, struct container_spec *out)
{
    out->stdin_once = msg->open_stdin && msg->stdin_once;
    if (msg->stop_seconds != NULL) {
        out->stop_grace = malloc(sizeof(*out->stop_grace));
        if (out->stop_grace == NULL)
            return -ENOMEM;
        *out->stop_grace = (int64_t)*msg->stop_seconds * (int64_t)NS_PER_S;
    }
    return msg->host.auto_remove ? str_map_set(&out->labels, LABEL_AUTO_REMOVE, "true") : 0;
}

int container_create_spec(const struct container_create *msg, const char *id, const char *name,
                          struct container_spec *out, struct errmsg *err)
{
    int rc;

    *out = (struct container_spec){ 0 };
    rc = str_set(&out->id, id);
    if (rc == 0)
        rc = str_set(&out->name, name);
    if (rc == 0)
        rc = CARRY(container_create, msg, container_spec, out, NULL);
    if (rc == 0)
        rc = CARRY(create_host, &msg->host, container_spec, out, "mounts");
    if (rc == 0)
        rc = reset_entrypoint(out, err);
    if (rc == 0)
        rc = take_process(msg, out);
    if (rc == 0)
        rc = container_create_mounts(msg, out, err);
    if (rc == 0)
        rc = take_log(&msg->host.log, out, err);
    if (rc == 0)
        rc = take_security(&msg->host, out, err);
    if (rc == 0)
        rc = take_network(&msg->host, out, err);
    if (rc == 0)
        rc = take_hosts(&msg->host, out, err);
    if (rc == 0)
        rc = take_limits(&msg->host, &out->limits);
    if (rc < 0)
        fields_deinit(&container_spec_type, out);
    return rc == -ENOMEM ? errmsg_set(err, rc, "out of memory") : rc;
}

static int take_paths(json_t *given, const struct str_list *paths, struct container_paths **out)
{
    if (!json_is_array(given))
        return 0;
    *out = malloc(sizeof(**out));
    return *out == NULL
               ? -ENOMEM
               : fields_copy(&container_paths_type, &(struct container_paths){ *paths }, *out);
}

int container_create_sent(json_t *body, const struct create_host *host, struct container_spec *spec)
{
    int rc =
        take_paths(sent_field(body, "HostConfig.MaskedPaths"), &host->masked_paths, &spec->masked);

    if (rc == 0)
        rc = take_paths(sent_field(body, "HostConfig.ReadonlyPaths"), &host->read_only_paths,
                        &spec->frozen);
    return rc < 0 ? rc : sent_keep(body, &spec->request);
}
