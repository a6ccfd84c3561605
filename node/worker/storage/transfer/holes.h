/* node/worker/storage/transfer/holes.h - Gives restored files their holes again, which restic 0.14 fills. Blocks. */
#ifndef NODE_WORKER_STORAGE_TRANSFER_HOLES_H
#define NODE_WORKER_STORAGE_TRANSFER_HOLES_H

#include <stdatomic.h>

#include "base/attr.h"

/* From now on, this thread and the programs that it starts cannot allocate a file before they write it. */
NODISCARD int holes_forbid_preallocation(void);

/* Turns the blocks of zeros in the files below `dir` into holes, and keeps their times and attributes.
 * Nothing may write there meanwhile. */
NODISCARD int holes_dig(const char *dir, const atomic_bool *is_cancelled);

#endif /* NODE_WORKER_STORAGE_TRANSFER_HOLES_H */
