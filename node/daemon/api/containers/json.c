/* node/daemon/api/containers/json.c - Builds the JSON of containers for lists and inspections. */
#include "node/daemon/api/containers/json.h"

#include <stdio.h>
#include <unistd.h>

#include "base/fields/json_builder.h"
#include "base/slice.h"
#include "base/text/reference.h"
#include "base/time/time_text.h"
#include "node/daemon/api/containers/mounts_json.h"
#include "node/daemon/api/images/pull.h"
#include "node/daemon/api/json/list.h"
#include "node/daemon/api/json/map.h"
#include "node/daemon/api/json/unset.h"
#include "runtime/limits.h"

/* As in Docker, one that still runs is shown as running. */
static bool is_removing(const struct container_info *info)
{
    return info->is_removing &&
           (info->state == CONTAINER_CREATED || info->state == CONTAINER_EXITED);
}

const char *container_state_text(const struct container_info *info)
{
    if (is_removing(info))
        return "removing";
    switch (info->state) {
    case CONTAINER_CREATED:
        return "created";
    case CONTAINER_RUNNING:
        return "running";
    case CONTAINER_PAUSED:
        return "paused";
    case CONTAINER_EXITED:
        return "exited";
    }
    return "";
}

/* As Docker formats it: rounded, in one unit. */
static void format_age(int64_t seconds, char *out, size_t len)
{
    static const struct {
        int64_t below, unit;
        const char *text;
    } rows[] = {
        { 60, 1, "seconds" },
        { 60 * 60, 60, "minutes" },
        { 48 * 3600, 3600, "hours" },
        { 14 * 86400, 86400, "days" },
        { 60 * 86400, 7 * 86400, "weeks" },
        { 730 * INT64_C(86400), 30 * 86400, "months" },
        { INT64_MAX, 365 * 86400, "years" },
    };
    size_t i = 0;

    if (seconds < 1)
        (void)snprintf(out, len, "Less than a second");
    else if (seconds == 1)
        (void)snprintf(out, len, "1 second");
    else if (seconds >= 60 && seconds < 120)
        (void)snprintf(out, len, "About a minute");
    else if (seconds >= 3600 && seconds < 7200)
        (void)snprintf(out, len, "About an hour");
    else {
        while (seconds >= rows[i].below)
            i++;
        (void)snprintf(out, len, "%lld %s", (long long)(seconds / rows[i].unit), rows[i].text);
    }
}

static const char *health_text(enum container_health health)
{
    static const char *const texts[] = { "none", "starting", "healthy", "unhealthy" };

    return texts[health];
}

/* "Up 3 minutes (healthy)", "Exited (1) 2 hours ago". */
static void container_status_text(const struct container_info *info, wall_ns now,
                                  char out[CONTAINER_STATUS_MAX])
{
    wall_ns from = info->state == CONTAINER_EXITED ? info->finished : info->started;
    char age[32];

    format_age((now - from) / (wall_ns)NS_PER_S, age, sizeof(age));
    if (is_removing(info))
        (void)snprintf(out, CONTAINER_STATUS_MAX, "Removal In Progress");
    else if (info->state == CONTAINER_CREATED)
        (void)snprintf(out, CONTAINER_STATUS_MAX, "Created");
    else if (info->state == CONTAINER_EXITED)
        (void)snprintf(out, CONTAINER_STATUS_MAX, "Exited (%d) %s ago", info->exit_code, age);
    else if (info->state == CONTAINER_PAUSED)
        (void)snprintf(out, CONTAINER_STATUS_MAX, "Up %s (Paused)", age);
    else if (info->health == HEALTH_STARTING)
        (void)snprintf(out, CONTAINER_STATUS_MAX, "Up %s (health: starting)", age);
    else if (info->health != HEALTH_NONE)
        (void)snprintf(out, CONTAINER_STATUS_MAX, "Up %s (%s)", age, health_text(info->health));
    else
        (void)snprintf(out, CONTAINER_STATUS_MAX, "Up %s", age);
}

/* The command on one line. */
static json_t *command_json(const struct container_info *info)
{
    const struct str_list *parts[] = { info->command, info->args };
    json_t *json = NULL;
    struct buf line;

    buf_init(&line, RECORD_BYTES_MAX);
    for (size_t k = 0; k < ARRAY_LEN(parts) && parts[k] != NULL; k++) {
        for (size_t i = 0; i < parts[k]->count; i++)
            buf_putf(&line, "%s%s", line.len > 0 ? " " : "", parts[k]->items[i]);
    }
    buf_put_byte(&line, '\0');
    if (buf_error(&line) == 0)
        json = json_string((const char *)line.ptr);
    buf_deinit(&line);
    return json;
}

/* "web.1.abc"; the first characters of the id where there is no name. */
static const char *name_of(const struct container_spec *s)
{
    return str_or(s->name, s->id);
}

json_t *container_summary_json(const struct container_info *info, wall_ns now)
{
    struct json_builder b = { 0 };
    const struct container_spec *s = info->spec;
    char status[CONTAINER_STATUS_MAX];

    container_status_text(info, now, status);
    json_put_text(&b, "Id", s->id);
    json_put(&b, "Names", json_pack("[o]", json_sprintf("/%s", name_of(s))));
    json_put_text(&b, "Image", reference_familiar(s->image));
    json_put_text(&b, "ImageID", info->image_id);
    json_put(&b, "Command", command_json(info));
    json_put_int(&b, "Created", (json_int_t)(info->created / (wall_ns)NS_PER_S));
    json_put(&b, "Ports", json_array());
    json_put(&b, "Labels", container_labels_json(s));
    json_put_text(&b, "State", container_state_text(info));
    json_put_text(&b, "Status", status);
    json_put_text(&b, "HostConfig.NetworkMode", "default");
    if (s->annotations.count > 0)
        json_put(&b, "HostConfig.Annotations", map_json(&s->annotations));
    json_put(&b, "NetworkSettings.Networks", json_object());
    json_put(&b, "Mounts", mounts_json(info));
    return json_built(&b);
}

static json_t *health_json(const struct container_info *info)
{
    json_t *log = json_array();

    for (size_t i = 0; i < info->health_log_count; i++) {
        const struct health_result *check = &info->health_log[i];
        char started[TIME_TEXT_MAX], ended[TIME_TEXT_MAX];

        time_format(check->started, started);
        time_format(check->ended, ended);
        list_json_add(&log, json_pack("{s:s,s:s,s:i,s:o}", "Start", started, "End", ended,
                                      "ExitCode", check->exit_code, "Output",
                                      text_json(slice_of_str(str_or_empty(check->output)))));
    }
    return json_pack("{s:s,s:i,s:o}", "Status", health_text(info->health), "FailingStreak",
                     (int)info->failing_streak, "Log", log);
}

static json_t *state_json(const struct container_info *info)
{
    struct json_builder b = { 0 };
    char started[TIME_TEXT_MAX], finished[TIME_TEXT_MAX];

    time_format(info->started, started);
    time_format(info->finished, finished);
    json_put_text(&b, "Status", container_state_text(info));
    json_put_bool(&b, "Running",
                  info->state == CONTAINER_RUNNING || info->state == CONTAINER_PAUSED);
    json_put_bool(&b, "Paused", info->state == CONTAINER_PAUSED);
    json_put_bool(&b, "Restarting", false);
    json_put_bool(&b, "OOMKilled", info->oom_killed);
    json_put_bool(&b, "Dead", false);
    json_put_int(&b, "Pid", (int)info->pid);
    json_put_int(&b, "ExitCode", info->exit_code);
    json_put_text(&b, "Error", str_or_empty(info->error));
    json_put_text(&b, "StartedAt", started);
    json_put_text(&b, "FinishedAt", finished);
    if (info->health != HEALTH_NONE)
        json_put_optional(&b, "Health", health_json(info));
    return json_built(&b);
}

/* The first start writes these files. */
static json_t *file_json(const struct container_info *info, const char *name)
{
    return info->started == 0 ? json_string("") : json_sprintf("%s/%s", info->dir, name);
}

json_t *container_detail_json(const struct container_info *info, const struct image_info *image)
{
    struct json_builder b = { 0 };
    const struct container_spec *s = info->spec;
    json_t *config = container_config_json(info, image), *argv = json_array();
    char created[TIME_TEXT_MAX];

    if (json_array_extend(argv, json_object_get(config, "Entrypoint")) < 0)
        json_array_clear(argv); /* null: there is none */
    IGNORE(json_array_extend(argv, json_object_get(config, "Cmd")));
    time_format(info->created, created);
    json_put_text(&b, "Id", s->id);
    json_put_text(&b, "Created", created);
    json_put(&b, "Path",
             json_array_size(argv) > 0 ? json_incref(json_array_get(argv, 0)) : json_null());
    json_put(&b, "State", state_json(info));
    json_put_text(&b, "Image", info->image_id);
    json_put(&b, "ResolvConfPath", file_json(info, "resolv.conf"));
    json_put(&b, "HostnamePath", file_json(info, "hostname"));
    json_put(&b, "HostsPath", file_json(info, "hosts"));
    json_put(&b, "Name", json_sprintf("/%s", name_of(s)));
    json_put_int(&b, "RestartCount", 0);
    json_put_text(&b, "Driver", "overlayfs");
    json_put_text(&b, "Platform", "linux");
    json_put_text(&b, "GraphDriver.Name", "overlayfs");
    json_put(&b, "GraphDriver.Data", json_null());
    json_put(&b, "HostConfig", container_host_config_json(info));
    json_put(&b, "Config", config);
    json_put(&b, "Mounts", mounts_json(info));
    json_put_optional_text(&b, "NetworkSettings.SandboxKey", str_or(s->netns_path, NULL));
    json_put(&b, "NetworkSettings.Networks", json_object());
    (void)json_array_remove(argv, 0); /* fails when there is nothing to run */
    json_put(&b, "Args", argv);
    json_put_text(&b, "AppArmorProfile", str_or_empty(info->apparmor_profile));
    return json_built(&b);
}

/* --- Stats ---------------------------------------------------------------------------------- */

static json_t *cpu_json(const struct container_stats *s)
{
    struct json_builder b = { 0 };
    uint64_t count = s->read_at == 0 ? 0 : (uint64_t)sysconf(_SC_NPROCESSORS_ONLN);
    json_t *each = json_array();

    for (size_t i = 0; i < s->cpu_count; i++)
        list_json_add(&each, json_integer((json_int_t)s->each_cpu_ns[i]));
    if (s->cpu_count > 0)
        json_put(&b, "cpu_usage.percpu_usage", each);
    else
        json_decref(each);
    json_put_int(&b, "cpu_usage.total_usage", (json_int_t)s->cpu_ns);
    json_put_int(&b, "cpu_usage.usage_in_kernelmode", 0);
    json_put_int(&b, "cpu_usage.usage_in_usermode", 0);
    /* Clients divide by the progress of the whole machine: its processors times wall time. That product
     * may wrap; they use only differences. */
    json_put_int(&b, "system_cpu_usage", (json_int_t)(((uint64_t)s->read_at * count) & INT64_MAX));
    json_put_int(&b, "online_cpus", (json_int_t)count);
    json_put_int(&b, "throttling_data.periods", 0);
    json_put_int(&b, "throttling_data.throttled_periods", 0);
    json_put_int(&b, "throttling_data.throttled_time", (json_int_t)s->throttled_ns);
    return json_built(&b);
}

/* The sum of all devices, so it has the numbers of none. */
static json_t *block_json(const char *operation, uint64_t bytes)
{
    return json_pack("{s:i,s:i,s:s,s:I}", "major", 0, "minor", 0, "op", operation, "value",
                     (json_int_t)bytes);
}

json_t *container_stats_json(const struct container_info *info, const struct container_stats *now,
                             const struct container_stats *before)
{
    struct json_builder b = { 0 };
    char read_at[TIME_TEXT_MAX], preread_at[TIME_TEXT_MAX];

    time_format(now->read_at, read_at);
    time_format(before->read_at, preread_at);
    json_put_text(&b, "read", read_at);
    json_put_text(&b, "preread", preread_at);
    json_put_text(&b, "id", info->spec->id);
    json_put(&b, "name", json_sprintf("/%s", name_of(info->spec)));
    json_put_int(&b, "pids_stats.current", (json_int_t)now->pids);
    json_put_int(&b, "pids_stats.limit", (json_int_t)now->pids_limit);
    json_put(&b, "cpu_stats", cpu_json(now));
    json_put(&b, "precpu_stats", cpu_json(before));
    json_put_int(&b, "memory_stats.usage", (json_int_t)now->memory_bytes);
    json_put_int(&b, "memory_stats.stats.inactive_file", (json_int_t)now->memory_cache_bytes);
    json_put_int(&b, "memory_stats.limit", (json_int_t)now->memory_limit_bytes);
    json_put(&b, "blkio_stats.io_service_bytes_recursive",
             json_pack("[o,o]", block_json("read", now->block_read_bytes),
                       block_json("write", now->block_write_bytes)));
    json_put_int(&b, "networks.eth0.rx_bytes", (json_int_t)now->net_rx_bytes);
    json_put_int(&b, "networks.eth0.tx_bytes", (json_int_t)now->net_tx_bytes);
    json_put_int(&b, "networks.eth0.rx_packets", (json_int_t)now->net_rx_packets);
    json_put_int(&b, "networks.eth0.tx_packets", (json_int_t)now->net_tx_packets);
    json_put_int(&b, "networks.eth0.rx_errors", (json_int_t)now->net_rx_errors);
    json_put_int(&b, "networks.eth0.tx_errors", (json_int_t)now->net_tx_errors);
    json_put_int(&b, "networks.eth0.rx_dropped", (json_int_t)now->net_rx_dropped);
    json_put_int(&b, "networks.eth0.tx_dropped", (json_int_t)now->net_tx_dropped);
    return unset_add(json_built(&b), UNSET_OF_STATS);
}
