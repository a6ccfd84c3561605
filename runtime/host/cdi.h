/* runtime/host/cdi.h - Finds devices, such as GPUs, by their names in the Container Device
 * Interface (CDI). Blocks.
 *
 * Their files are read each time, because they change with the drivers. */
#ifndef RUNTIME_HOST_CDI_H
#define RUNTIME_HOST_CDI_H

#include "runtime/spec/device_edits.h"

/* Adds what the devices ("nvidia.com/gpu=0") need to `out`.  ERR_INVALID: no file describes one */
NODISCARD int cdi_find(const struct str_list *names, struct device_edits *out, struct errmsg *f);

/* Adds the names of all devices as keys. What cannot be read is left out. */
void cdi_list(struct str_map *out);

extern const char *const cdi_dirs[]; /* where their files are, by precedence; ends with NULL */

#endif /* RUNTIME_HOST_CDI_H */
