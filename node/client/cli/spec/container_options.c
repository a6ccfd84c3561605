/* Reads the options that say what a standalone container may use of its host. */
#include "node/client/cli/spec/container_options.h"

#include <string.h>

#include "node/client/cli/spec/list.h"

const struct option_def container_limit_options[] = {
    { .name = "memory",
      .letter = 'm',
      .kind = OPTION_BYTES,
      .placeholder = "BYTES",
      .path = "HostConfig.Memory",
      .help = "memory limit" },
    { .name = "memory-reservation",
      .kind = OPTION_BYTES,
      .placeholder = "BYTES",
      .path = "HostConfig.MemoryReservation",
      .help = "soft memory limit" },
    { .name = "cpus",
      .kind = OPTION_CPUS,
      .placeholder = "CPUS",
      .path = "HostConfig.NanoCpus",
      .help = "CPU limit" },
    { .name = "cpu-shares",
      .letter = 'c',
      .kind = OPTION_COUNT,
      .placeholder = "N",
      .path = "HostConfig.CpuShares",
      .help = "relative CPU weight (default 1024)" },
    { .name = "pids-limit",
      .kind = OPTION_COUNT,
      .placeholder = "N",
      .path = "HostConfig.PidsLimit",
      .help = "maximum number of processes" },
    { .name = "memory-swap",
      .kind = OPTION_BYTES,
      .placeholder = "BYTES",
      .path = "HostConfig.MemorySwap",
      .help = "limit of memory and swap together" },
    { .name = "cpu-quota",
      .kind = OPTION_INTEGER,
      .placeholder = "MICROSECONDS",
      .path = "HostConfig.CpuQuota",
      .help = "CPU time in each period (-1 = unlimited)" },
    { .name = "cpu-period",
      .kind = OPTION_COUNT,
      .placeholder = "MICROSECONDS",
      .path = "HostConfig.CpuPeriod",
      .help = "period of the CPU quota (default 100000)" },
    { .name = "cpuset-cpus",
      .placeholder = "LIST",
      .path = "HostConfig.CpusetCpus",
      .help = "CPUs to run on, such as 0-3,8" },
    { .name = "cpuset-mems",
      .placeholder = "LIST",
      .path = "HostConfig.CpusetMems",
      .help = "NUMA nodes to take memory from, such as 0,1" },
    OPTIONS_END,
};

const struct option_def container_access_options[] = {
    { .name = "privileged",
      .kind = OPTION_FLAG,
      .path = "HostConfig.Privileged",
      .help = "grant all capabilities and devices of the host" },
    { .name = "device",
      .kind = OPTION_LIST,
      .placeholder = "PATH[:TARGET][:rwm]",
      .help = "add a device of the host, also by a CDI name such as nvidia.com/gpu=all" },
    { .name = "volumes-from",
      .kind = OPTION_LIST,
      .placeholder = "CONTAINER[:ro]",
      .path = "HostConfig.VolumesFrom",
      .entry = &spec_text_entry,
      .help = "mount the volumes of another container" },
    { .name = "pid",
      .placeholder = "MODE",
      .path = "HostConfig.PidMode",
      .help = "PID namespace: host or container:NAME" },
    { .name = "ipc",
      .placeholder = "MODE",
      .path = "HostConfig.IpcMode",
      .help = "IPC namespace: private, shareable, none, host or container:NAME" },
    { .name = "uts",
      .placeholder = "MODE",
      .path = "HostConfig.UTSMode",
      .help = "UTS namespace: host" },
    { .name = "cgroupns",
      .placeholder = "MODE",
      .path = "HostConfig.CgroupnsMode",
      .help = "cgroup namespace: host or private" },
    OPTIONS_END,
};

/* The daemon checks the parts. */
static json_t *device_json(const char *text)
{
    size_t len = strcspn(text, ":");
    const char *target = strncmp(text + len, ":/", 2) == 0 ? text + len + 1 : text;
    size_t target_len = strcspn(target, ":");

    return json_pack("{s:s%,s:s%,s:s}", "PathOnHost", text, len, "PathInContainer", target,
                     target_len, "CgroupPermissions",
                     target[target_len] == ':' ? target + target_len + 1 : "rwm");
}

void container_devices_apply(const struct args *a, json_t *body)
{
    const struct str_list *given = args_list(a, "device");

    for (size_t i = 0; i < given->count; i++) {
        const char *text = given->items[i];

        if (text[0] != '/' && strchr(text, '=') != NULL)
            (void)json_array_append_new(
                spec_array(body, "HostConfig.DeviceRequests"),
                json_pack("{s:s,s:[s]}", "Driver", "cdi", "DeviceIDs", text));
        else
            (void)json_array_append_new(spec_array(body, "HostConfig.Devices"), device_json(text));
    }
}
