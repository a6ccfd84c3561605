/* node/client/stack/plan/copy_lines.h - Prints how far a long copy of the client is.
 *
 * The first line comes after some seconds, and so does each further one. A short copy prints nothing. */
#ifndef NODE_CLIENT_STACK_PLAN_COPY_LINES_H
#define NODE_CLIENT_STACK_PLAN_COPY_LINES_H

#include "base/errmsg.h"
#include "base/units.h"

struct copy_lines {
    const char *subject, *verb; /* borrowed */
    uint64_t done, total;       /* bytes; a total of 0 is not known */
    mono_ns began_at, said_at;
    uint64_t said_done; /* `done` at `said_at` */
};

struct copy_lines copy_lines_begin(const char *subject, const char *verb, uint64_t total);

/* Counts more bytes, and prints a line if one is due. `c` may be NULL. */
void copy_lines_add(struct copy_lines *c, uint64_t bytes);

/* Returns the text that is due, such as "copying, 120 of 500 MB, 20.0 MB/s, 19s left", or "". A copy
 * that stands still has the time since it began instead of a rate. */
struct errmsg copy_lines_take(struct copy_lines *c, mono_ns now);

#endif /* NODE_CLIENT_STACK_PLAN_COPY_LINES_H */
