/* node/daemon/api/containers/create.h - Turns the body of POST /containers/create into the spec of a
 * standalone container, one that belongs to no service.
 *
 * Its id has 64 hex digits, so no agent takes it for a task's. Fields that are not in these tables
 * are refused or harmless: api_fields.c. Networks, ports and restart policy: standalone.h.
 *
 * A member with the name of one in struct container_spec, or in its limits or access, is carried there
 * (runtime/spec/carry.h), and back for an inspection, which shows those with ALWAYS also when empty. */
#ifndef NODE_DAEMON_API_CONTAINERS_CREATE_H
#define NODE_DAEMON_API_CONTAINERS_CREATE_H

#include "node/daemon/api/http/events.h"
#include "node/shared/object/task_spec.h"
#include "runtime/runtime.h"

#define CREATE_BIND_FIELDS(X, S)                                                  \
    BIND_OPTIONS_FIELDS(X, S)                                                     \
    X(S, 4, BOOL, ANY, read_only_non_recursive, "ReadOnlyNonRecursive", OPTIONAL) \
    X(S, 5, BOOL, ANY, read_only_forced, "ReadOnlyForceRecursive", OPTIONAL)
FIELDS_STRUCT(create_bind, CREATE_BIND_FIELDS);

#define CREATE_VOLUME_DRIVER_FIELDS(X, S)         \
    X(S, 1, STR, LEN(64), name, "Name", OPTIONAL) \
    X(S, 2, MAP_STR, COUNT(128), options, "Options", SENSITIVE(OPTIONAL))
FIELDS_STRUCT(create_volume_driver, CREATE_VOLUME_DRIVER_FIELDS);

#define CREATE_VOLUME_FIELDS(X, S)                                          \
    X(S, 1, BOOL, ANY, no_copy, "NoCopy", OPTIONAL)                         \
    X(S, 2, MAP_STR, COUNT(128), labels, "Labels", OPTIONAL)                \
    X(S, 3, STRUCT, create_volume_driver, driver, "DriverConfig", OPTIONAL) \
    X(S, 4, STR, LEN(CONTAINER_PATH_LEN_MAX), subpath, "Subpath", OPTIONAL)
FIELDS_STRUCT(create_volume, CREATE_VOLUME_FIELDS);

#define CREATE_IMAGE_FIELDS(X, S) \
    X(S, 1, STR, LEN(CONTAINER_PATH_LEN_MAX), subpath, "Subpath", OPTIONAL)
FIELDS_STRUCT(create_image, CREATE_IMAGE_FIELDS);

#define CREATE_MOUNT_FIELDS(X, S)                                         \
    X(S, 1, STR, LEN(16), type, "Type", OPTIONAL)                         \
    X(S, 2, STR, LEN(CONTAINER_PATH_LEN_MAX), source, "Source", OPTIONAL) \
    X(S, 3, STR, LEN(CONTAINER_PATH_LEN_MAX), target, "Target", REQUIRED) \
    X(S, 4, BOOL, ANY, read_only, "ReadOnly", OPTIONAL)                   \
    X(S, 5, STRUCT, create_bind, bind, "BindOptions", OPTIONAL)           \
    X(S, 6, STRUCT, create_volume, volume, "VolumeOptions", OPTIONAL)     \
    X(S, 7, STRUCT, tmpfs_options, tmpfs, "TmpfsOptions", OPTIONAL)       \
    X(S, 8, STRUCT, create_image, image, "ImageOptions", OPTIONAL)
FIELDS_STRUCT(create_mount, CREATE_MOUNT_FIELDS);

#define CREATE_DEVICES_FIELDS(X, S)                                       \
    X(S, 1, STR, LEN(64), driver, "Driver", OPTIONAL)                     \
    X(S, 2, I64, RANGE(-1, 256), count, "Count", OPTIONAL) /* -1 = all */ \
    X(S, 3, LIST_STR, COUNT_LEN(256, 200), ids, "DeviceIDs", OPTIONAL)
FIELDS_STRUCT(create_devices, CREATE_DEVICES_FIELDS);

#define CREATE_LOG_FIELDS(X, S)                   \
    X(S, 1, STR, LEN(64), type, "Type", OPTIONAL) \
    X(S, 2, MAP_STR, COUNT(64), config, "Config", SENSITIVE(OPTIONAL))
FIELDS_STRUCT(create_log, CREATE_LOG_FIELDS);

#define CREATE_HOST_FIELDS(X, S)                                                              \
    X(S, 1, LIST_STR, COUNT(1024), binds, "Binds", OPTIONAL)                                  \
    X(S, 2, LIST, OF(create_mount, 1024), mounts, "Mounts", OPTIONAL)                         \
    X(S, 3, MAP_STR, COUNT(1024), tmpfs, "Tmpfs", OPTIONAL)                                   \
    X(S, 4, STRUCT, create_log, log, "LogConfig", OPTIONAL)                                   \
    X(S, 5, STR, LEN(256), network_mode, "NetworkMode", OPTIONAL)                             \
    X(S, 7, BOOL, ANY, auto_remove, "AutoRemove", ALWAYS)                                     \
    X(S, 8, LIST_STR, COUNT(64), cap_add, "CapAdd", ALWAYS)                                   \
    X(S, 9, LIST_STR, COUNT(64), cap_drop, "CapDrop", ALWAYS)                                 \
    X(S, 10, LIST_STR, COUNT(64), dns_servers, "Dns", ALWAYS)                                 \
    X(S, 11, LIST_STR, COUNT(64), dns_options, "DnsOptions", ALWAYS)                          \
    X(S, 12, LIST_STR, COUNT(64), dns_search, "DnsSearch", ALWAYS)                            \
    X(S, 13, LIST_STR, COUNT(4096), extra_hosts, "ExtraHosts", OPTIONAL)                      \
    X(S, 14, LIST_STR, COUNT(1024), groups, "GroupAdd", ALWAYS)                               \
    X(S, 15, I64, RANGE(-1000, 1000), oom_score_adj, "OomScoreAdj", ALWAYS)                   \
    X(S, 18, BOOL, ANY, read_only, "ReadonlyRootfs", ALWAYS)                                  \
    X(S, 19, LIST_STR, COUNT(64), security, "SecurityOpt", OPTIONAL)                          \
    X(S, 20, I64, RANGE(0, INT64_MAX), shm_bytes, "ShmSize", ALWAYS)                          \
    X(S, 21, MAP_STR, COUNT(1024), sysctls, "Sysctls", ALWAYS)                                \
    X(S, 22, I64, RANGE(0, INT64_MAX), memory_bytes, "Memory", ALWAYS)                        \
    X(S, 23, I64, RANGE(0, INT64_MAX), memory_reservation_bytes, "MemoryReservation", ALWAYS) \
    X(S, 24, I64, RANGE(-1, INT64_MAX), memory_swap_bytes, "MemorySwap", ALWAYS)              \
    X(S, 25, I64, RANGE(0, INT64_MAX), nano_cpus, "NanoCpus", ALWAYS)                         \
    X(S, 26, I64, RANGE(0, 262144), cpu_shares, "CpuShares", ALWAYS)                          \
    X(S, 50, STR, LEN(4096), cpuset_cpus, "CpusetCpus", ALWAYS)                               \
    X(S, 51, STR, LEN(4096), cpuset_mems, "CpusetMems", ALWAYS)                               \
    X(S, 52, BOOL, ANY, privileged, "Privileged", ALWAYS)                                     \
    X(S, 53, LIST, OF(container_device, 256), devices, "Devices", ALWAYS)                     \
    X(S, 54, LIST_STR, COUNT(256), device_rules, "DeviceCgroupRules", ALWAYS)                 \
    X(S, 55, LIST, OF(create_devices, 64), device_requests, "DeviceRequests", OPTIONAL)       \
    X(S, 56, STR, LEN(300), pid_mode, "PidMode", ALWAYS)                                      \
    X(S, 57, STR, LEN(300), ipc_mode, "IpcMode", ALWAYS)                                      \
    X(S, 58, STR, LEN(16), uts_mode, "UTSMode", ALWAYS)                                       \
    X(S, 59, STR, LEN(16), cgroup_mode, "CgroupnsMode", ALWAYS)                               \
    X(S, 60, STR, LEN(100), cgroup_parent, "CgroupParent", ALWAYS)                            \
    X(S, 61, MAP_STR, COUNT(1024), annotations, "Annotations", SENSITIVE(OPTIONAL))           \
    X(S, 62, LIST_U64, COUNT(2), console_size, "ConsoleSize", OPTIONAL)                       \
    X(S, 63, LIST_STR, COUNT(4096), masked_paths, "MaskedPaths", OPTIONAL)                    \
    X(S, 64, LIST_STR, COUNT(4096), read_only_paths, "ReadonlyPaths", OPTIONAL)               \
    X(S, 27, I64, RANGE(-1, INT64_MAX), pids, "PidsLimit", ALWAYS)                            \
    X(S, 28, LIST, OF(container_ulimit, 64), ulimits, "Ulimits", ALWAYS)                      \
    X(S, 29, OPT_BOOL, ANY, init, "Init", ALWAYS)                                             \
    X(S, 31, I64, RANGE(0, 1000000), cpu_period_us, "CpuPeriod", ALWAYS)                      \
    X(S, 32, I64, RANGE(-1, INT64_MAX / 1000000), cpu_quota_us, "CpuQuota", ALWAYS)           \
    X(S, 33, LIST_STR, COUNT(64), volumes_from, "VolumesFrom", ALWAYS)                        \
    X(S, 34, STR, LEN(64), runtime, "Runtime", OPTIONAL)                                      \
    CONTAINER_THROTTLE_ROWS(X, S)
FIELDS_STRUCT(create_host, CREATE_HOST_FIELDS);

/* The value of a key of "Volumes": {} in JSON. */
#define CREATE_EMPTY_FIELDS(X, S) X(S, 1, BOOL, ANY, unused, NULL, OPTIONAL)
FIELDS_STRUCT(create_empty, CREATE_EMPTY_FIELDS);

#define CONTAINER_CREATE_FIELDS(X, S)                                            \
    X(S, 1, STR, LEN(1, 4096), image, "Image", REQUIRED)                         \
    X(S, 2, LIST_STR, COUNT(65536), args, "Cmd", SENSITIVE(OPTIONAL))            \
    X(S, 3, LIST_STR, COUNT(4096), command, "Entrypoint", SENSITIVE(OPTIONAL))   \
    X(S, 4, LIST_STR, COUNT(65536), env, "Env", SENSITIVE(ALWAYS))               \
    X(S, 5, STR, LEN(CONTAINER_PATH_LEN_MAX), dir, "WorkingDir", ALWAYS)         \
    X(S, 6, STR, LEN(256), user, "User", ALWAYS)                                 \
    X(S, 7, BOOL, ANY, tty, "Tty", ALWAYS)                                       \
    X(S, 8, BOOL, ANY, open_stdin, "OpenStdin", ALWAYS)                          \
    X(S, 9, STR, LEN(32), stop_signal, "StopSignal", OPTIONAL)                   \
    X(S, 10, OPT_U32, ANY, stop_seconds, "StopTimeout", OPTIONAL)                \
    X(S, 11, OPT, container_health_check, health_check, "Healthcheck", OPTIONAL) \
    X(S, 12, MAP_STR, COUNT(65536), labels, "Labels", ALWAYS)                    \
    X(S, 13, STR, LEN(253), hostname, "Hostname", ALWAYS)                        \
    X(S, 14, STR, LEN(253), domainname, "Domainname", ALWAYS)                    \
    X(S, 15, STRUCT, create_host, host, "HostConfig", OPTIONAL)                  \
    X(S, 16, BOOL, ANY, stdin_once, "StdinOnce", ALWAYS)                         \
    X(S, 18, LIST_STR, COUNT(64), shell, "Shell", SENSITIVE(OPTIONAL))           \
    X(S, 17, MAP, OF(create_empty, 1024), volumes, "Volumes", OPTIONAL) /* targets */
FIELDS_STRUCT(container_create, CONTAINER_CREATE_FIELDS);

/* Makes a new spec of `msg`. `name` may be NULL. VolumesFrom, Runtime and a
 * platform are left to the request, which knows the host.
 *   ERR_INVALID, ERR_UNSUPPORTED: `err` names the field; -ENOMEM */
NODISCARD int container_create_spec(const struct container_create *msg, const char *id,
                                    const char *name, struct container_spec *out,
                                    struct errmsg *err);

/* What only the text of the request has (sent.h): fields for inspections, and empty lists of paths.
 *   -ENOMEM */
NODISCARD int container_create_sent(struct json_t *body, const struct create_host *host,
                                    struct container_spec *spec);

/* Mistakes that Docker's clients know by a phrase; before the tables read the body.  ERR_INVALID */
NODISCARD int container_check_phrases(struct json_t *body, struct errmsg *err);

/* Its devices and namespaces (access.c).  ERR_INVALID, -ENOMEM */
NODISCARD int container_create_access(struct runtime *rt, const struct create_host *host,
                                      struct container_access *out, struct errmsg *err);

/* Its mounts, except VolumesFrom (mounts.c). */
NODISCARD int container_create_mounts(const struct container_create *msg,
                                      struct container_spec *spec, struct errmsg *err);

#endif /* NODE_DAEMON_API_CONTAINERS_CREATE_H */
