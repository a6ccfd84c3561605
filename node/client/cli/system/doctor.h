/* node/client/cli/system/doctor.h - `shoal doctor` prints the findings of GET /health/cluster and
 * their remedies. */
#ifndef NODE_CLIENT_CLI_SYSTEM_DOCTOR_H
#define NODE_CLIENT_CLI_SYSTEM_DOCTOR_H

#include "node/client/cli/client/calls.h"

/* Exit status 1 if there is an error, not only warnings. */
int doctor_run(struct invocation *in);

#endif /* NODE_CLIENT_CLI_SYSTEM_DOCTOR_H */
