/* node/cli/doctor.h - What an operator should fix, with the remedies. */
#ifndef NODE_CLI_DOCTOR_H
#define NODE_CLI_DOCTOR_H

#include "node/cli/client/calls.h"

/* Exit status 1 if there is an error, not only warnings. */
int doctor_run(struct invocation *in);

#endif /* NODE_CLI_DOCTOR_H */
