/* node/client/cli/output/meter.h - Shows that a step goes on: one line after two seconds, and then one every
 * five. Several steps may share the output, so no line is redrawn. */
#ifndef NODE_CLIENT_CLI_OUTPUT_METER_H
#define NODE_CLIENT_CLI_OUTPUT_METER_H

#include <stdint.h>

#include "base/attr.h"
#include "base/units.h"

struct meter {
    char step[512];
    uint64_t total; /* bytes, if the caller knows them */
    mono_ns began, due;
};

/* Prints the name of the step. */
void meter_begin(struct meter *m, mono_ns now, const char *format, ...) PRINTF_LIKE(3, 4);

/* If a line is due, prints the name again with the seconds, and with the bytes of a total. */
void meter_show(struct meter *m, mono_ns now, uint64_t done);

#endif /* NODE_CLIENT_CLI_OUTPUT_METER_H */
