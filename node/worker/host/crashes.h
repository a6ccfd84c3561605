/* node/worker/host/crashes.h - Records in the file `crashes` what the daemon was working on when it
 * crashed: the history that node/shared/object/work.h defines.
 *
 * The handler of a fatal signal writes the file, so work costs no I/O, and SIGKILL or a loss of
 * power leaves no trace. */
#ifndef NODE_WORKER_HOST_CRASHES_H
#define NODE_WORKER_HOST_CRASHES_H

#include "base/attr.h"

/* Call it once, on the main thread. The history of another build is dropped: this one may have the
 * repair.  Negative errno */
NODISCARD int crashes_watch(const char *state_dir, const char *commit);

#endif /* NODE_WORKER_HOST_CRASHES_H */
