/* runtime/host/devices.h - Finds the devices that a container asks for on this host. Blocks. */
#ifndef RUNTIME_HOST_DEVICES_H
#define RUNTIME_HOST_DEVICES_H

#include "runtime/spec/device_edits.h"
#include "runtime/spec/userdb.h"

/* Adds them to `out`, the caller's to free in any case.  ERR_INVALID: one is missing */
NODISCARD int devices_find(const struct container_access *access, const struct user *user,
                           struct device_edits *out, struct errmsg *f);

#endif /* RUNTIME_HOST_DEVICES_H */
