/* runtime/spec/device_edits.h - Declares what devices add to a container: device nodes, and for
 * GPUs and the like also libraries, variables and hooks. The tables are the "containerEdits" of the
 * Container Device Interface (CDI). They are not stored. */
#ifndef RUNTIME_SPEC_DEVICE_EDITS_H
#define RUNTIME_SPEC_DEVICE_EDITS_H

#include "runtime/spec/container_spec.h"

#define DEVICE_EDITS_MAX 16384 /* of each kind */

#define DEVICE_NODE_FIELDS(X, S)                                                               \
    X(S, 1, STR, LEN(1, CONTAINER_PATH_LEN_MAX), path, "path", REQUIRED)                       \
    X(S, 2, STR, LEN(CONTAINER_PATH_LEN_MAX), host_path, "hostPath", OPTIONAL) /* "" = path */ \
    X(S, 3, STR, LEN(1), type, "type", OPTIONAL)                                               \
    X(S, 4, U32, ANY, major, "major", OPTIONAL)                                                \
    X(S, 5, U32, ANY, minor, "minor", OPTIONAL)                                                \
    X(S, 6, U32, ANY, mode, "fileMode", OPTIONAL)                                              \
    X(S, 7, STR, LEN(3), permissions, "permissions", OPTIONAL) /* "" = "rwm" */                \
    X(S, 8, U32, ANY, uid, "uid", OPTIONAL)                                                    \
    X(S, 9, U32, ANY, gid, "gid", OPTIONAL)
FIELDS_STRUCT(device_node, DEVICE_NODE_FIELDS);

#define DEVICE_MOUNT_FIELDS(X, S)                                                   \
    X(S, 1, STR, LEN(1, CONTAINER_PATH_LEN_MAX), source, "hostPath", REQUIRED)      \
    X(S, 2, STR, LEN(1, CONTAINER_PATH_LEN_MAX), target, "containerPath", REQUIRED) \
    X(S, 3, STR, LEN(64), type, "type", OPTIONAL)                                   \
    X(S, 4, LIST_STR, COUNT(64), options, "options", OPTIONAL)
FIELDS_STRUCT(device_mount, DEVICE_MOUNT_FIELDS);

/* Hooks after the start are not among them: the OCI runtime is not always called then. */
#define DEVICE_STAGE_ENUM(X)                    \
    X(STAGE_PRESTART, 1, "prestart")            \
    X(STAGE_CREATE_RUNTIME, 2, "createRuntime") \
    X(STAGE_CREATE_CONTAINER, 3, "createContainer") X(STAGE_START_CONTAINER, 4, "startContainer")
FIELDS_ENUM(device_stage, DEVICE_STAGE_ENUM);

#define DEVICE_HOOK_FIELDS(X, S)                                         \
    X(S, 1, ENUM, device_stage, stage, "hookName", REQUIRED)             \
    X(S, 2, STR, LEN(1, CONTAINER_PATH_LEN_MAX), path, "path", REQUIRED) \
    X(S, 3, LIST_STR, COUNT(4096), args, "args", OPTIONAL)               \
    X(S, 4, LIST_STR, COUNT(4096), env, "env", OPTIONAL)                 \
    X(S, 5, U32, ANY, timeout_s, "timeout", OPTIONAL)
FIELDS_STRUCT(device_hook, DEVICE_HOOK_FIELDS);

#define DEVICE_EDITS_FIELDS(X, S)                                                    \
    X(S, 1, LIST, OF(device_node, DEVICE_EDITS_MAX), nodes, "deviceNodes", OPTIONAL) \
    X(S, 2, LIST, OF(device_mount, DEVICE_EDITS_MAX), mounts, "mounts", OPTIONAL)    \
    X(S, 3, LIST, OF(device_hook, DEVICE_EDITS_MAX), hooks, "hooks", OPTIONAL)       \
    X(S, 4, LIST_STR, COUNT(DEVICE_EDITS_MAX), env, "env", OPTIONAL)                 \
    X(S, 5, LIST_U64, COUNT(DEVICE_EDITS_MAX), groups, "additionalGids", OPTIONAL)
FIELDS_STRUCT(device_edits, DEVICE_EDITS_FIELDS);

/* Adds copies of what `to` does not have yet.  -ENOMEM */
NODISCARD int device_edits_merge(struct device_edits *to, const struct device_edits *from);

#endif /* RUNTIME_SPEC_DEVICE_EDITS_H */
