/* node/tools/chaos_input.h - Reads the scenario of a chaos run, and checks it against the compose file
 * before anything is built. */
#ifndef NODE_TOOLS_CHAOS_INPUT_H
#define NODE_TOOLS_CHAOS_INPUT_H

#include "base/buf.h"
#include "chaos/lab/lab.h"

/* `text` gets the decoded file; `path` may be NULL for a sweep. A sweep gets a probe for each
 * service that publishes a port and has no client. Returns an exit status, after printing any error. */
int chaos_input_read(const char *path, const struct lab_options *options, bool sweeps,
                     struct buf *text, struct scenario *out);

#endif /* NODE_TOOLS_CHAOS_INPUT_H */
