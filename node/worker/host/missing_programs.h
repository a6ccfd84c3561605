/* node/worker/host/missing_programs.h - Finds the outside programs that this machine lacks. */
#ifndef NODE_WORKER_HOST_MISSING_PROGRAMS_H
#define NODE_WORKER_HOST_MISSING_PROGRAMS_H

#include "base/fields/fields.h"

/* Appends their names. Those for containers are left out: the daemon's settings may name others,
 * and it reports their failures itself.  -ENOMEM */
NODISCARD int missing_programs_find(struct str_list *out);

#endif /* NODE_WORKER_HOST_MISSING_PROGRAMS_H */
