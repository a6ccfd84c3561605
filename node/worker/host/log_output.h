/* node/worker/host/log_output.h - The daemon's log goes to standard error, and never waits for its reader.
 *
 * A journal or a terminal that stalls would otherwise stop the loop, and Raft with it. Lines for
 * which the reader has no room are dropped; the next one that is written is followed by their number. */
#ifndef NODE_WORKER_HOST_LOG_OUTPUT_H
#define NODE_WORKER_HOST_LOG_OUTPUT_H

#include "base/log.h"

void log_output_open(void); /* before there are other threads */

/* At the end: waits up to a second for room to report lines that were dropped. */
void log_output_flush(void);

/* A sink for log_config. */
void log_output_write(void *arg, enum log_level level, struct slice line);

#endif /* NODE_WORKER_HOST_LOG_OUTPUT_H */
