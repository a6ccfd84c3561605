/* node/client/stack/import/rsync_count.h - Reads from rsync's output how much it has copied. Pure. */
#ifndef NODE_CLIENT_STACK_IMPORT_RSYNC_COUNT_H
#define NODE_CLIENT_STACK_IMPORT_RSYNC_COUNT_H

#include <stdint.h>

#include "base/slice.h"

#define RSYNC_COUNT_OPTIONS "--info=progress2 --no-human-readable"

/* Starts as zeros. */
struct rsync_count {
    enum { RSYNC_ELSEWHERE, RSYNC_BEFORE_NUMBER, RSYNC_IN_NUMBER } place;
    uint64_t number, last;
};

/* Takes the next piece of the output of one or more runs, and returns the bytes that it adds. */
uint64_t rsync_count_read(struct rsync_count *c, struct slice piece);

#endif /* NODE_CLIENT_STACK_IMPORT_RSYNC_COUNT_H */
