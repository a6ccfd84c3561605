/* Classifies the fields of requests about containers and commands in them. */
#include "node/daemon/api/routes/api_fields_rows.h"

#define USE_CPUS          "is not supported; limit CPU time with NanoCpus, CpuQuota or CpuShares"
#define FIXED_AT_CREATION "cannot be changed; create another container"
#define USE_RATES         "is not supported; limit the rate, such as with BlkioDeviceWriteBps"

const struct api_field api_fields_mount[] = {
    HARMLESS("Consistency", "an option of Docker Desktop for macOS"),
    REFUSED("TmpfsOptions.Options", "is not supported; use SizeBytes and Mode"),
    END,
};

#define ONLY_REPORTED "only an inspection reports it"

const struct api_field api_fields_endpoint[] = {
    REFUSED("IPAMConfig.LinkLocalIPs", "link-local addresses are not supported"),
    HARMLESS("GwPriority", "the default route does not lead through any of the networks"),
    HARMLESS("NetworkID", ONLY_REPORTED),
    HARMLESS("EndpointID", ONLY_REPORTED),
    HARMLESS("Gateway", ONLY_REPORTED),
    HARMLESS("IPPrefixLen", ONLY_REPORTED),
    HARMLESS("IPv6Gateway", ONLY_REPORTED),
    HARMLESS("GlobalIPv6Address", ONLY_REPORTED),
    HARMLESS("GlobalIPv6PrefixLen", ONLY_REPORTED),
    HARMLESS("DNSNames", ONLY_REPORTED),
    END,
};

/* --- Containers */

const struct api_field api_fields_container_list_query[] = {
    SERVED("all"), SERVED("limit"), SERVED("size"), SERVED("filters"), END,
};
const struct api_field api_fields_container_inspect_query[] = {
    SERVED("size"),
    END,
};
const struct api_field api_fields_stats_query[] = { SERVED("stream"), SERVED("one-shot"), END };
const struct api_field api_fields_start_query[] = {
    HARMLESS("detachKeys",
             "detach keys apply only to attach, which has its own parameter for them"),
    REFUSED("checkpoint", "checkpoints are not supported"),
    REFUSED("checkpoint-dir", "checkpoints are not supported"),
    END,
};
const struct api_field api_fields_kill_query[] = { SERVED("signal"), END };
const struct api_field api_fields_attach_query[] = {
    SERVED("detachKeys"),
    SERVED("logs"),
    SERVED("stream"),
    SERVED("stdin"),
    SERVED("stdout"),
    SERVED("stderr"),
    END,
};
const struct api_field api_fields_wait_query[] = { SERVED("condition"), END };
const struct api_field api_fields_remove_query[] = {
    SERVED("v"),
    SERVED("force"),
    REFUSED("link", "needs the name of a link, CONTAINER/ALIAS"),
    END,
};
const struct api_field api_fields_create_query[] = { SERVED("name"), SERVED("platform"), END };

/* dockerd too only warns of the limits that its kernel lacks, so tools send them unasked. */
static const struct api_field resource_rows[] = {
    WARNED("BlkioWeight", USE_RATES),
    WARNED("BlkioWeightDevice", USE_RATES),
    REFUSED("CpuRealtimePeriod", USE_CPUS),
    REFUSED("CpuRealtimeRuntime", USE_CPUS),
    WARNED("KernelMemory", "is not supported; limit all memory with Memory"),
    WARNED("KernelMemoryTCP", "is not supported; limit all memory with Memory"),
    { .path = "MemorySwappiness",
      .class = API_FIELD_WARNED,
      .defaults = "-1",
      .presence_counts = true,
      .text = "is not supported; limit swap with MemorySwap" },
    WARNED("OomKillDisable", "is not supported; lower OomScoreAdj instead"),
    HARMLESS("CpuCount", "Windows only"),
    HARMLESS("CpuPercent", "Windows only"),
    HARMLESS("IOMaximumIOps", "Windows only"),
    HARMLESS("IOMaximumBandwidth", "Windows only"),
    END,
};

const struct api_field api_fields_container_update_body[] = {
    INCLUDE("", resource_rows),
    REFUSED("CgroupParent", FIXED_AT_CREATION),
    REFUSED("Devices", FIXED_AT_CREATION),
    REFUSED("DeviceCgroupRules", FIXED_AT_CREATION),
    REFUSED("DeviceRequests", FIXED_AT_CREATION),
    REFUSED("Init", FIXED_AT_CREATION),
    REFUSED("Ulimits", FIXED_AT_CREATION),
    END,
};

static const struct api_field host_config_rows[] = {
    INCLUDE("", resource_rows),
    HARMLESS("DeviceRequests.Capabilities",
             "a device always gets everything that its CDI file lists"),
    REFUSED("DeviceRequests.Options", "is not supported; change the CDI file of the device"),
    HARMLESS("ContainerIDFile", "the client writes this file"),
    REFUSED_UNLESS("VolumeDriver", "local", "volume drivers other than local are not supported"),
    INCLUDE("Mounts", api_fields_mount),
    REFUSED("Cgroup", "sharing a cgroup is not supported"),
    REFUSED("StorageOpt", "limits of the writable layer are not supported; use a volume"),
    REFUSED_UNLESS("UsernsMode", "host", "user namespaces are not supported"),
    REFUSED_UNLESS("Isolation", "default", "is supported only on Windows"),
    END,
};

const struct api_field api_fields_container_create_body[] = {
    HARMLESS("AttachStdin", "clients attach with a separate request"),
    HARMLESS("AttachStdout", "clients attach with a separate request"),
    HARMLESS("AttachStderr", "clients attach with a separate request"),
    HARMLESS("ArgsEscaped", "Windows only"),
    HARMLESS("OnBuild", "only builds use it"),
    INCLUDE("HostConfig", host_config_rows),
    INCLUDE("NetworkingConfig.EndpointsConfig.*", api_fields_endpoint),
    END,
};

const struct api_field api_fields_exec_create_body[] = {
    REFUSED("Privileged", "is not supported; give the container the capability with CapAdd"),
    HARMLESS("Detach", "the request that starts the command sets this"),
    END,
};
