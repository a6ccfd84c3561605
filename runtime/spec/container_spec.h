/* runtime/spec/container_spec.h - Declares the complete description of a container, from which the
 * runtime creates it.
 *
 * The caller has decided everything: templates are expanded, secrets are bytes, networks are a
 * namespace. Empty fields take the image's value, then Docker's default. The runtime stores the
 * same record on disk (docs/formats/runtime.md), so tags are forever. */
#ifndef RUNTIME_SPEC_CONTAINER_SPEC_H
#define RUNTIME_SPEC_CONTAINER_SPEC_H

#include "base/fields/fields.h"

#define CONTAINER_ID_LEN_MAX     64  /* a task's 25 base-36 characters, or 64 hex digits */
#define CONTAINER_NAME_LEN_MAX   253 /* [a-zA-Z0-9][a-zA-Z0-9_.-]* */
#define CONTAINER_PATH_LEN_MAX   4095
#define CONTAINER_FILE_BYTES_MAX (1000 * 1024) /* a config; Docker's limit */
#define CONTAINER_SHM_BYTES      (64 * MIB)    /* by default */

/* Each row has its bounds and its meaning. Paths in the container are absolute. */

#define CONTAINER_MOUNT_KIND_ENUM(X)       \
    X(CONTAINER_MOUNT_BIND, 1, "bind")     \
    X(CONTAINER_MOUNT_VOLUME, 2, "volume") \
    X(CONTAINER_MOUNT_TMPFS, 3, "tmpfs")   \
    X(CONTAINER_MOUNT_IMAGE, 4, "image")
FIELDS_ENUM(container_mount_kind, CONTAINER_MOUNT_KIND_ENUM);

#define CONTAINER_PROPAGATION_ENUM(X)    \
    X(CONTAINER_RPRIVATE, 0, "rprivate") \
    X(CONTAINER_PRIVATE, 1, "private")   \
    X(CONTAINER_RSHARED, 2, "rshared")   \
    X(CONTAINER_SHARED, 3, "shared")     \
    X(CONTAINER_RSLAVE, 4, "rslave")     \
    X(CONTAINER_SLAVE, 5, "slave")
FIELDS_ENUM(container_propagation, CONTAINER_PROPAGATION_ENUM);

/* How the user asked for a mount. */
#define CONTAINER_MOUNT_ORIGIN_ENUM(X)                    \
    X(ORIGIN_SHORT, 0, "short")         /* -v, --tmpfs */ \
    X(ORIGIN_LONG, 1, "long")           /* --mount */     \
    X(ORIGIN_INHERITED, 2, "inherited") /* --volumes-from */
FIELDS_ENUM(container_mount_origin, CONTAINER_MOUNT_ORIGIN_ENUM);

/* Says when the files of a mount's `fill_image` are copied into the volume. NONE never copies
 * them. ONCE copies them only the first time. UPDATE also copies them whenever they change. See
 * runtime/volume/sent_files.h. */
#define CONTAINER_FILL_ENUM(X)        \
    X(CONTAINER_FILL_NONE, 0, "none") \
    X(CONTAINER_FILL_ONCE, 1, "once") \
    X(CONTAINER_FILL_UPDATE, 2, "update")
FIELDS_ENUM(container_fill, CONTAINER_FILL_ENUM);

/* Rows that apply to one kind only are marked. */
#define CONTAINER_MOUNT_FIELDS(X, S)                                                                     \
    X(S, 1, ENUM, container_mount_kind, kind, "Type", REQUIRED)                                          \
    X(S, 2, STR, LEN(1, CONTAINER_PATH_LEN_MAX), target, "Target", REQUIRED)                             \
    /* For a bind mount, the absolute path on the host. For a volume, its name, or "" if it is */        \
    /* anonymous. For an image mount, the image's reference. */                                          \
    X(S, 3, STR, LEN(CONTAINER_PATH_LEN_MAX), source, "Source", OPTIONAL)                                \
    X(S, 4, BOOL, ANY, read_only, "ReadOnly", OPTIONAL)                                                  \
    X(S, 5, ENUM, container_propagation, propagation, "Propagation", OPTIONAL) /* bind */                \
    X(S, 6, BOOL, ANY, non_recursive, "NonRecursive", OPTIONAL)                /* bind */                \
    X(S, 7, BOOL, ANY, create_mountpoint, "CreateMountpoint", OPTIONAL) /* bind: mkdir -p */             \
    X(S, 8, BOOL, ANY, no_copy, "NoCopy", OPTIONAL) /* volume: do not fill from the image */             \
    X(S, 9, STR, LEN(CONTAINER_PATH_LEN_MAX), subpath, "Subpath", OPTIONAL) /* volume, image */          \
    X(S, 10, MAP_STR, COUNT(128), labels, "Labels", OPTIONAL)          /* volume, when created */        \
    X(S, 11, MAP_STR, COUNT(128), driver_options, "Options", OPTIONAL) /* volume, when created */        \
    X(S, 12, U64, ANY, size_bytes, "SizeBytes", OPTIONAL)  /* tmpfs; 0 = half of memory */               \
    X(S, 13, U32, RANGE(0, 07777), mode, "Mode", OPTIONAL) /* tmpfs; 0 = 01777 */                        \
    X(S, 14, LIST_STR, COUNT(32), options, "TmpfsOptions", OPTIONAL) /* "exec", "uid=5" .. */            \
    X(S, 15, BOOL, ANY, read_only_non_recursive, "ReadOnlyNonRecursive", OPTIONAL) /* bind */            \
    X(S, 16, BOOL, ANY, read_only_forced, "ReadOnlyForceRecursive", OPTIONAL)      /* bind */            \
    X(S, 17, ENUM, container_mount_origin, origin, "Origin", OPTIONAL)                                   \
    /* Volumes only: do not create a missing volume. */                                                  \
    X(S, 18, BOOL, ANY, must_exist, NULL, OPTIONAL)                                                      \
    /* The options of -v, such as "ro,z", kept for inspection. */                                        \
    X(S, 19, STR, LEN(255), words, NULL, OPTIONAL)                                                       \
    X(S, 20, BOOL, ANY, was_anonymous, NULL, OPTIONAL) /* inherited volume */                            \
    /* This field and the next three apply only to volumes. */                                           \
    X(S, 21, ENUM, container_fill, fill, NULL, OPTIONAL)                                                 \
    /* The image that has the files for the volume. Empty if there are no files. */                      \
    X(S, 22, STR, LEN(CONTAINER_PATH_LEN_MAX), fill_image, NULL, OPTIONAL)                               \
    /* The file or folder to copy. It lies in the root directory of `fill_image`. */                     \
    X(S, 23, STR, LEN(255), fill_subpath, NULL, OPTIONAL)                                                \
    /* The name that the copied file gets in the volume. Empty if `fill_subpath` is a folder. */         \
    X(S, 24, STR, LEN(255), fill_name, NULL, OPTIONAL)                                                   \
    /* Volumes only. Mounting an empty volume normally gives it the owner of the container */            \
    /* image's directory at `target`, which can undo another container's chown. With this */             \
    /* flag, a volume that does not belong to root keeps its owner. The flag is ignored if the */        \
    /* image's directory has files, or with `subpath` or `driver_options`. */                            \
    X(S, 25, BOOL, ANY, keeps_owner, NULL, OPTIONAL)                                                     \
    /* An image with the files that `fill_image` only lists. The node needs it only for a new volume. */ \
    X(S, 26, STR, LEN(CONTAINER_PATH_LEN_MAX), fill_whole, NULL, OPTIONAL)
FIELDS_STRUCT(container_mount, CONTAINER_MOUNT_FIELDS);

/* A secret or a config. Secret bytes live on a tmpfs of their own and are mounted read-only. */
#define CONTAINER_FILE_FIELDS(X, S)                                          \
    X(S, 1, STR, LEN(1, CONTAINER_PATH_LEN_MAX), target, "Target", REQUIRED) \
    X(S, 2, U32, ANY, uid, "UID", OPTIONAL)                                  \
    X(S, 3, U32, ANY, gid, "GID", OPTIONAL)                                  \
    X(S, 4, U32, RANGE(0, 07777), mode, "Mode", OPTIONAL)                    \
    X(S, 5, BYTES, LEN(CONTAINER_FILE_BYTES_MAX), bytes, "Bytes", SECRET(OPTIONAL))
FIELDS_STRUCT(container_file, CONTAINER_FILE_FIELDS);

#define CONTAINER_ULIMIT_FIELDS(X, S)                                             \
    X(S, 1, STR, LEN(1, 16), name, "Name", REQUIRED)         /* "nofile" */       \
    X(S, 2, I64, RANGE(-1, INT64_MAX), soft, "Soft", ALWAYS) /* -1 = unlimited */ \
    X(S, 3, I64, RANGE(-1, INT64_MAX), hard, "Hard", ALWAYS)
FIELDS_STRUCT(container_ulimit, CONTAINER_ULIMIT_FIELDS);

/* `test` as in Docker: {} = the image's, {"NONE"}, {"CMD", argv..}, {"CMD-SHELL", line}.
 * Zero durations and retries are the image's, then 30 s, 30 s, 0 s, 5 s and 3. */
#define CONTAINER_HEALTH_CHECK_FIELDS(X, S)                                           \
    X(S, 1, LIST_STR, COUNT(1024), test, "Test", SENSITIVE(OPTIONAL))                 \
    X(S, 2, DURATION, RANGE(0, INT64_MAX), interval, "Interval", OPTIONAL)            \
    X(S, 3, DURATION, RANGE(0, INT64_MAX), timeout, "Timeout", OPTIONAL)              \
    X(S, 4, DURATION, RANGE(0, INT64_MAX), start_period, "StartPeriod", OPTIONAL)     \
    X(S, 5, DURATION, RANGE(0, INT64_MAX), start_interval, "StartInterval", OPTIONAL) \
    X(S, 6, U32, RANGE(0, UINT32_MAX), retries, "Retries", OPTIONAL)
FIELDS_STRUCT(container_health_check, CONTAINER_HEALTH_CHECK_FIELDS);

#define HOOKS_MAX      16   /* after the start, and as many before the stop */
#define HOOK_WORDS_MAX 1024 /* of a hook's command, and as many variables */

/* A command that runs in the container. What it leaves empty is the container's. */
#define CONTAINER_HOOK_FIELDS(X, S)                                                   \
    X(S, 1, LIST_STR, COUNT(HOOK_WORDS_MAX), command, "Command", SENSITIVE(OPTIONAL)) \
    X(S, 2, LIST_STR, COUNT(HOOK_WORDS_MAX), env, "Env", SENSITIVE(OPTIONAL))         \
    X(S, 3, STR, LEN(CONTAINER_PATH_LEN_MAX), dir, "Dir", OPTIONAL)                   \
    X(S, 4, STR, LEN(256), user, "User", OPTIONAL)                                    \
    X(S, 5, BOOL, ANY, privileged, "Privileged", OPTIONAL) /* it has all capabilities */
FIELDS_STRUCT(container_hook, CONTAINER_HOOK_FIELDS);

#define CONTAINER_HOOKS_FIELDS(X, S)                                         \
    X(S, 1, LIST, OF(container_hook, HOOKS_MAX), post_start, NULL, OPTIONAL) \
    X(S, 2, LIST, OF(container_hook, HOOKS_MAX), pre_stop, NULL, OPTIONAL)
FIELDS_STRUCT(container_hooks, CONTAINER_HOOKS_FIELDS);

#define CONTAINER_THROTTLE_FIELDS(X, S)                                                      \
    X(S, 1, STR, LEN(CONTAINER_PATH_LEN_MAX), path, "Path", ALWAYS) /* a disk of the host */ \
    X(S, 2, U64, ANY, rate, "Rate", ALWAYS)                         /* in a second; 0 = no limit */
FIELDS_STRUCT(container_throttle, CONTAINER_THROTTLE_FIELDS);

/* Requests have these rows too. */
#define CONTAINER_THROTTLE_ROWS(X, S)                                                       \
    X(S, 70, LIST, OF(container_throttle, 256), read_bps, "BlkioDeviceReadBps", OPTIONAL)   \
    X(S, 71, LIST, OF(container_throttle, 256), write_bps, "BlkioDeviceWriteBps", OPTIONAL) \
    X(S, 72, LIST, OF(container_throttle, 256), read_iops, "BlkioDeviceReadIOps", OPTIONAL) \
    X(S, 73, LIST, OF(container_throttle, 256), write_iops, "BlkioDeviceWriteIOps", OPTIONAL)

/* 0 = no limit. */
#define CONTAINER_LIMITS_FIELDS(X, S)                                                             \
    X(S, 1, I64, RANGE(0, INT64_MAX), nano_cpus, "NanoCPUs", OPTIONAL) /* 10^9 = one processor */ \
    X(S, 2, I64, RANGE(0, INT64_MAX), memory_bytes, "MemoryBytes", OPTIONAL)                      \
    X(S, 3, I64, RANGE(0, INT64_MAX), pids, "Pids", OPTIONAL)                                     \
    X(S, 4, I64, RANGE(0, INT64_MAX), memory_reservation_bytes, "MemoryReservation", OPTIONAL)    \
    /* memory and swap together; 0 = as much swap as memory, -1 = all */                          \
    X(S, 5, I64, RANGE(-1, INT64_MAX), memory_swap_bytes, "MemorySwap", OPTIONAL)                 \
    X(S, 6, U64, RANGE(0, 262144), cpu_shares, "CpuShares", OPTIONAL)                             \
    /* instead of nano_cpus: CPU time in each period; period 0 = 100 ms */                        \
    X(S, 7, I64, RANGE(0, INT64_MAX / 1000000), cpu_quota_us, "CpuQuota", OPTIONAL)               \
    X(S, 8, I64, RANGE(0, 1000000), cpu_period_us, "CpuPeriod", OPTIONAL)                         \
    X(S, 9, STR, LEN(4096), cpuset_cpus, "CpusetCpus", OPTIONAL) /* "0-3,8" */                    \
    X(S, 10, STR, LEN(4096), cpuset_mems, "CpusetMems", OPTIONAL)                                 \
    X(S, 11, BOOL, ANY, is_quota_lifted, NULL, OPTIONAL) /* given as -1, for inspections */       \
    CONTAINER_THROTTLE_ROWS(X, S)
FIELDS_STRUCT(container_limits, CONTAINER_LIMITS_FIELDS);

#define CONTAINER_SECCOMP_ENUM(X)                    \
    X(CONTAINER_SECCOMP_DEFAULT, 0, "default")       \
    X(CONTAINER_SECCOMP_UNCONFINED, 1, "unconfined") \
    X(CONTAINER_SECCOMP_CUSTOM, 2, "custom")
FIELDS_ENUM(container_seccomp, CONTAINER_SECCOMP_ENUM);

/* A device of the host, or a directory of them. */
#define CONTAINER_DEVICE_FIELDS(X, S)                                                  \
    X(S, 1, STR, LEN(1, CONTAINER_PATH_LEN_MAX), source, "PathOnHost", REQUIRED)       \
    X(S, 2, STR, LEN(CONTAINER_PATH_LEN_MAX), target, "PathInContainer",               \
      ALWAYS)                                                      /* "" = the same */ \
    X(S, 3, STR, LEN(3), permissions, "CgroupPermissions", ALWAYS) /* "" = "rwm" */
FIELDS_STRUCT(container_device, CONTAINER_DEVICE_FIELDS);

/* What it shares with the host and with other containers. Modes of namespaces: spec/access.h. */
#define CONTAINER_ACCESS_FIELDS(X, S)                                                             \
    X(S, 1, BOOL, ANY, privileged, "Privileged", ALWAYS)                                          \
    X(S, 2, LIST, OF(container_device, 256), devices, "Devices", ALWAYS)                          \
    X(S, 3, LIST_STR, COUNT_LEN(256, 64), device_rules, "DeviceCgroupRules", ALWAYS)              \
    X(S, 4, LIST_STR, COUNT_LEN(256, 256), cdi_devices, NULL, OPTIONAL) /* "vendor/class=name" */ \
    X(S, 5, STR, LEN(300), pid_mode, "PidMode", ALWAYS)                                           \
    X(S, 6, STR, LEN(300), ipc_mode, "IpcMode", ALWAYS)                                           \
    X(S, 7, STR, LEN(16), uts_mode, "UTSMode", ALWAYS)                                            \
    X(S, 8, STR, LEN(16), cgroup_mode, "CgroupnsMode", ALWAYS)
FIELDS_STRUCT(container_access, CONTAINER_ACCESS_FIELDS);

#define CONTAINER_PATHS_FIELDS(X, S) \
    X(S, 1, LIST_STR, COUNT_LEN(4096, CONTAINER_PATH_LEN_MAX), paths, NULL, OPTIONAL)
FIELDS_STRUCT(container_paths, CONTAINER_PATHS_FIELDS);

#define CONTAINER_SPEC_FIELDS(X, S)                                                                \
    X(S, 1, STR, LEN(1, CONTAINER_ID_LEN_MAX), id, "ID", REQUIRED) /* [0-9a-z]+; never reused */   \
    X(S, 2, STR, LEN(CONTAINER_NAME_LEN_MAX), name, "Name", OPTIONAL) /* unique; "" = none */      \
    X(S, 3, STR, LEN(1, 4096), image, "Image", REQUIRED)              /* reference, or image id */ \
    /* process: command replaces the image's entrypoint (and its cmd), args its cmd */             \
    X(S, 10, LIST_STR, COUNT(4096), command, "Command", OPTIONAL)                                  \
    X(S, 11, LIST_STR, COUNT(65536), args, "Args", OPTIONAL)                                       \
    X(S, 12, LIST_STR, COUNT(65536), env, "Env", OPTIONAL) /* "K=V"; "K" removes the image's K */  \
    X(S, 13, STR, LEN(CONTAINER_PATH_LEN_MAX), dir, "Dir", OPTIONAL)                               \
    X(S, 14, STR, LEN(256), user, "User", OPTIONAL)             /* "name|uid[:group|gid]" */       \
    X(S, 15, LIST_STR, COUNT(1024), groups, "Groups", OPTIONAL) /* more groups: names or gids */   \
    X(S, 16, BOOL, ANY, tty, "TTY", OPTIONAL)                                                      \
    X(S, 17, BOOL, ANY, open_stdin, "OpenStdin", OPTIONAL)                                         \
    X(S, 18, BOOL, ANY, init, "Init", OPTIONAL)                 /* an init process as pid 1 */     \
    X(S, 19, STR, LEN(32), stop_signal, "StopSignal", OPTIONAL) /* "SIGTERM", "TERM" or "15" */    \
    X(S, 20, OPT_DURATION, RANGE(0, INT64_MAX), stop_grace, "StopGracePeriod", OPTIONAL)           \
    X(S, 21, OPT, container_health_check, health_check, "Healthcheck", OPTIONAL)                   \
    X(S, 90, BOOL, ANY, checks_health_early, NULL, OPTIONAL) /* see spec_health_check() */         \
    X(S, 25, OPT, container_health_check, readiness_check, NULL, OPTIONAL) /* never kills */       \
    X(S, 27, OPT, container_health_check, primary_check, NULL, OPTIONAL)   /* likewise */          \
    X(S, 28, STRUCT, container_hooks, hooks, NULL, OPTIONAL)                                       \
    X(S, 26, U32, RANGE(0, 64), stop_round, NULL, OPTIONAL) /* see runtime_shut_down() */          \
    X(S, 22, MAP_STR, COUNT(65536), labels, "Labels", OPTIONAL)                                    \
    X(S, 23, BOOL, ANY, stdin_once, "StdinOnce",                                                   \
      OPTIONAL) /* its input ends when an attached stream's does */                                \
    X(S, 24, BOOL, ANY, runs_once, "RunsOnce",                                                     \
      OPTIONAL) /* it is not started again: its secrets are deleted when it stops */               \
    X(S, 83, LIST_STR, COUNT(64), shell, "Shell", OPTIONAL)    /* of checks with CMD-SHELL */      \
    X(S, 84, LIST_U64, COUNT(2), console_size, NULL, OPTIONAL) /* rows, columns at the start */    \
    X(S, 85, MAP_STR, COUNT(1024), annotations, "Annotations", OPTIONAL) /* for the OCI runtime */ \
    X(S, 86, STR, ANY, request, NULL, OPTIONAL) /* JSON, only for inspections */                   \
    /* names */                                                                                    \
    X(S, 30, STR, LEN(253), hostname, "Hostname", OPTIONAL) /* "" = first 12 characters of id */   \
    X(S, 31, STR, LEN(253), domainname, "Domainname", OPTIONAL)                                    \
    X(S, 32, LIST_STR, COUNT(4096), hosts, "Hosts",                                                \
      OPTIONAL) /* lines of /etc/hosts: "IP name.." */                                             \
    X(S, 33, LIST_STR, COUNT(64), dns_servers, "DNSServers", OPTIONAL) /* {} = the host's */       \
    X(S, 34, LIST_STR, COUNT(64), dns_search, "DNSSearch", OPTIONAL)                               \
    X(S, 35, LIST_STR, COUNT(64), dns_options, "DNSOptions", OPTIONAL)                             \
    /* path of an existing namespace; "" = a new one with only loopback; "host" */                 \
    X(S, 36, STR, LEN(CONTAINER_PATH_LEN_MAX), netns_path, "NetNS", OPTIONAL)                      \
    /* data */                                                                                     \
    X(S, 40, LIST, OF(container_mount, 1024), mounts, "Mounts", OPTIONAL)                          \
    /* With a prefix, anonymous volumes get names from kept_volume_name(), and outlive the */      \
    /* container unless they are empty. `unkept` lists the names that are left out, and */         \
    /* `awaited` those that must exist, and that the container must use. */                        \
    X(S, 91, STR, LEN(255), volume_prefix, NULL, OPTIONAL)                                         \
    X(S, 92, LIST_STR, COUNT(4096), unkept_volumes, NULL, OPTIONAL)                                \
    X(S, 93, LIST_STR, COUNT(1024), awaited_volumes, NULL, OPTIONAL)                               \
    /* It is refused if such a volume has files, and a running container uses that volume. */      \
    X(S, 94, BOOL, ANY, keeps_volumes_alone, NULL, OPTIONAL)                                       \
    X(S, 41, LIST, OF(container_file, 1024), secrets, "Secrets", OPTIONAL)                         \
    X(S, 42, LIST, OF(container_file, 1024), configs, "Configs", OPTIONAL)                         \
    X(S, 82, LIST_STR, COUNT(64), volumes_from, "VolumesFrom", OPTIONAL) /* for inspections */     \
    X(S, 43, BOOL, ANY, read_only, "ReadonlyRootfs", OPTIONAL)                                     \
    X(S, 44, U64, ANY, shm_bytes, "ShmSize", OPTIONAL) /* 0 = 64 MiB */                            \
    /* limits and rights */                                                                        \
    X(S, 50, STRUCT, container_limits, limits, "Limits", OPTIONAL)                                 \
    X(S, 51, LIST, OF(container_ulimit, 64), ulimits, "Ulimits", OPTIONAL)                         \
    X(S, 52, MAP_STR, COUNT(1024), sysctls, "Sysctls", OPTIONAL)                                   \
    X(S, 53, LIST_STR, COUNT(64), cap_add, "CapAdd",                                               \
      OPTIONAL) /* "NET_ADMIN", "ALL"; CAP_ may lead */                                            \
    X(S, 54, LIST_STR, COUNT(64), cap_drop, "CapDrop", OPTIONAL)                                   \
    X(S, 55, BOOL, ANY, no_new_privileges, "NoNewPrivileges", OPTIONAL)                            \
    X(S, 56, ENUM, container_seccomp, seccomp, "Seccomp", OPTIONAL)                                \
    X(S, 57, STR, LEN(1024 * 1024), seccomp_profile, "SeccompProfile",                             \
      OPTIONAL) /* JSON, custom */                                                                 \
    /* a loaded profile or "unconfined"; "" = the default, where the host has AppArmor */          \
    X(S, 80, STR, LEN(255), apparmor, "AppArmor", OPTIONAL)                                        \
    X(S, 81, STRUCT, container_access, access, "Access", OPTIONAL)                                 \
    X(S, 87, OPT, container_paths, masked, NULL, OPTIONAL) /* absent = Docker's */                 \
    X(S, 88, OPT, container_paths, frozen, NULL, OPTIONAL) /* read-only; the same */               \
    X(S, 89, BOOL, ANY, writable_cgroups, NULL, OPTIONAL)                                          \
    X(S, 58, I64, RANGE(-1000, 1000), oom_score_adj, "OomScoreAdj", OPTIONAL)                      \
    X(S, 59, STR, LEN(100), cgroup_parent, "CgroupParent", OPTIONAL) /* below the runtime's */     \
    /* logs; 0 = the runtime's */                                                                  \
    X(S, 60, BOOL, ANY, log_none, "LogNone", OPTIONAL) /* keep no logs */                          \
    X(S, 61, U64, ANY, log_file_bytes_max, "LogMaxSize", OPTIONAL)                                 \
    X(S, 62, U32, RANGE(0, 1000), log_file_count_max, "LogMaxFile", OPTIONAL)                      \
    /* where they are sent besides, which is not the runtime's task: node/worker/logs */           \
    X(S, 63, STR, LEN(64), log_driver, "LogDriver", OPTIONAL)                                      \
    X(S, 65, BOOL, ANY, log_json, "LogJSON", OPTIONAL) /* into a file of json-file's format */     \
    X(S, 64, MAP_STR, COUNT(64), log_options, "LogOptions", OPTIONAL)
FIELDS_STRUCT(container_spec, CONTAINER_SPEC_FIELDS);

/* Brings the directory and the targets of mounts, secrets and configs to one form ("//data/" -> "/data"), in which they
 * are compared. Those that container_spec_validate() refuses stay as they are.  -ENOMEM */
NODISCARD int container_spec_normalize(struct container_spec *spec);

/* Rules that the table cannot state: characters of id and name, absolute paths, no two mounts on
 * one target (of a normalized spec), known signal, ulimits, capabilities, "IP name" hosts. Runs fields_validate() too.
 *   ERR_INVALID: `err` names the field and the value */
NODISCARD int container_spec_validate(const struct container_spec *spec, struct errmsg *err);

bool container_hostname_is_valid(const char *name);

/* 1..64 for "SIGTERM", "term", "15", "SIGRTMIN+3"; ERR_INVALID */
NODISCARD int container_signal_parse(const char *text, int *out);

#endif /* RUNTIME_SPEC_CONTAINER_SPEC_H */
