/* runtime/host/cdi_file.h - Parses the file in which a vendor describes its devices by the
 * Container Device Interface (CDI). */
#ifndef RUNTIME_HOST_CDI_FILE_H
#define RUNTIME_HOST_CDI_FILE_H

#include "runtime/spec/device_edits.h"

#define CDI_DEVICE_FIELDS(X, S)                                         \
    X(S, 1, STR, LEN(1, 256), name, "name", REQUIRED)                   \
    X(S, 2, MAP_STR, COUNT(1024), annotations, "annotations", OPTIONAL) \
    X(S, 3, STRUCT, device_edits, edits, "containerEdits", OPTIONAL)
FIELDS_STRUCT(cdi_device, CDI_DEVICE_FIELDS);

#define CDI_FILE_FIELDS(X, S)                                                \
    X(S, 1, STR, LEN(1, 32), version, "cdiVersion", REQUIRED)                \
    X(S, 2, STR, LEN(1, 256), kind, "kind", REQUIRED) /* "nvidia.com/gpu" */ \
    X(S, 3, MAP_STR, COUNT(1024), annotations, "annotations", OPTIONAL)      \
    X(S, 4, LIST, OF(cdi_device, 4096), devices, "devices", OPTIONAL)        \
    X(S, 5, STRUCT, device_edits, edits, "containerEdits", OPTIONAL) /* for each of them */
FIELDS_STRUCT(cdi_file, CDI_FILE_FIELDS);

/* YAML or JSON. Unknown members are errors, because a device may need them. *out is owned.
 *   ERR_MALFORMED, ERR_INVALID, -ENOMEM */
NODISCARD int cdi_file_parse(struct slice text, struct cdi_file *out, struct errmsg *f);

#endif /* RUNTIME_HOST_CDI_FILE_H */
