/* node/client/cli/system/doctor.h - `shoal doctor` prints the findings of GET /health/cluster and
 * their remedies. */
#ifndef NODE_CLIENT_CLI_SYSTEM_DOCTOR_H
#define NODE_CLIENT_CLI_SYSTEM_DOCTOR_H

#include <stdio.h>

#include "node/client/cli/client/calls.h"

/* Runs `shoal doctor`. Returns exit status 1 if it finds an error; warnings do not count. */
int doctor_run(struct invocation *in);

/* Errors come first. Unless it `lists_all`, a long list tells findings that are alike once. */
void doctor_print_findings(const json_t *findings, bool lists_all, FILE *out);

#endif /* NODE_CLIENT_CLI_SYSTEM_DOCTOR_H */
