/* chaos/lab/unflushed.h - Remembers what the blocks of a file had at its last flush, so that a power
 * cut can take back every write since. */
#ifndef CHAOS_LAB_UNFLUSHED_H
#define CHAOS_LAB_UNFLUSHED_H

#include <stdint.h>

#include "base/attr.h"

struct unflushed {
    int file;                  /* borrowed */
    uint64_t size;             /* of the file, which must not change */
    bool *is_saved;            /* for each block */
    struct saved_block *saved; /* a list */
};

NODISCARD int unflushed_init(struct unflushed *u, int file);
void unflushed_deinit(struct unflushed *u);

/* Call it before these bytes are changed. After an error they must stay as they are. */
NODISCARD int unflushed_add(struct unflushed *u, uint64_t offset, uint64_t len);

/* A flush: the file's present content is safe. */
void unflushed_keep(struct unflushed *u);

/* A power cut: the file gets the content of the last flush. */
NODISCARD int unflushed_lose(struct unflushed *u);

#endif /* CHAOS_LAB_UNFLUSHED_H */
