/* node/worker/host/missing_modules.h - Finds the kernel modules that Shoal needs and this machine lacks. */
#ifndef NODE_WORKER_HOST_MISSING_MODULES_H
#define NODE_WORKER_HOST_MISSING_MODULES_H

#include "base/fields/fields.h"

/* Appends their names. Where the kernel's lists of modules are not installed, as in a container, nothing is
 * known and nothing is appended.  -ENOMEM */
NODISCARD int missing_modules_find(struct str_list *out);

#endif /* NODE_WORKER_HOST_MISSING_MODULES_H */
