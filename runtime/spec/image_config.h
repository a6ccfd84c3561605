/* runtime/spec/image_config.h - Declares the fields of an image's config blob, which has the
 * defaults for its containers and lists its layers. */
#ifndef RUNTIME_SPEC_IMAGE_CONFIG_H
#define RUNTIME_SPEC_IMAGE_CONFIG_H

#include "base/fields/fields.h"
#include "base/text/digest.h"
#include "runtime/limits.h"
#include "runtime/spec/container_spec.h"

/* A key of a set: {"/data": {}} in JSON. */
#define IMAGE_SET_MARK_FIELDS(X, S) X(S, 1, BOOL, ANY, unused, "-", OPTIONAL)
FIELDS_STRUCT(image_set_mark, IMAGE_SET_MARK_FIELDS);

#define IMAGE_RUN_FIELDS(X, S)                                                     \
    X(S, 1, STR, LEN(256), user, "User", OPTIONAL)                                 \
    X(S, 2, LIST_STR, COUNT(65536), env, "Env", SENSITIVE(OPTIONAL))               \
    X(S, 3, LIST_STR, COUNT(4096), entrypoint, "Entrypoint", SENSITIVE(OPTIONAL))  \
    X(S, 4, LIST_STR, COUNT(65536), cmd, "Cmd", SENSITIVE(OPTIONAL))               \
    X(S, 5, STR, LEN(CONTAINER_PATH_LEN_MAX), working_dir, "WorkingDir", OPTIONAL) \
    X(S, 6, STR, LEN(32), stop_signal, "StopSignal", OPTIONAL)                     \
    X(S, 7, OPT, container_health_check, health_check, "Healthcheck", OPTIONAL)    \
    X(S, 8, LIST_STR, COUNT(64), shell, "Shell", SENSITIVE(OPTIONAL))              \
    X(S, 12, LIST_STR, COUNT(4096), on_build, "OnBuild", SENSITIVE(OPTIONAL))      \
    X(S, 9, MAP, OF(image_set_mark, 1024), volumes, "Volumes", OPTIONAL)           \
    X(S, 10, MAP_STR, COUNT(65536), labels, "Labels", OPTIONAL)                    \
    X(S, 11, MAP, OF(image_set_mark, 65536), exposed_ports, "ExposedPorts", OPTIONAL)
FIELDS_STRUCT(image_run, IMAGE_RUN_FIELDS);

#define IMAGE_ROOTFS_FIELDS(X, S)               \
    X(S, 1, STR, LEN(64), type, "type", ALWAYS) \
    X(S, 2, LIST_STR, COUNT_LEN(LAYER_COUNT_MAX, DIGEST_TEXT_LEN), diff_ids, "diff_ids", ALWAYS)
FIELDS_STRUCT(image_rootfs, IMAGE_ROOTFS_FIELDS);

#define IMAGE_CONFIG_FIELDS(X, S)                                      \
    X(S, 1, STR, LEN(64), architecture, "architecture", ALWAYS)        \
    X(S, 2, STR, LEN(64), os, "os", ALWAYS)                            \
    X(S, 3, STR, LEN(64), variant, "variant", OPTIONAL)                \
    X(S, 4, STR, LEN(64), created, "created", OPTIONAL) /* RFC 3339 */ \
    X(S, 5, STRUCT, image_run, config, "config", OPTIONAL)             \
    X(S, 6, STRUCT, image_rootfs, rootfs, "rootfs", ALWAYS)
FIELDS_STRUCT(image_config, IMAGE_CONFIG_FIELDS);

#endif /* RUNTIME_SPEC_IMAGE_CONFIG_H */
