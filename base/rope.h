/* base/rope.h - Holds a message as a sequence of chunks, which it may share with other messages. So
 * bytes that go to many receivers are written once. Not thread-safe. */
#ifndef BASE_ROPE_H
#define BASE_ROPE_H

#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/slice.h"

/* Its bytes may be changed only while it has one owner. */
struct chunk {
    size_t owners;
    size_t len;
    uint8_t bytes[];
};

struct rope { /* zeroed: empty */
    struct chunk **chunks;
    size_t count, cap;
    size_t len; /* of all chunks */
};

/* The caller is its one owner, and writes its bytes. NULL: out of memory. */
struct chunk *chunk_new(size_t len);
void chunk_release(struct chunk *c); /* the last owner frees it; accepts NULL */

/* The rope becomes another owner of the chunk.  -ENOMEM */
NODISCARD int rope_share(struct rope *r, struct chunk *c);
/* Copies `bytes` into a chunk of their own.  -ENOMEM */
NODISCARD int rope_append(struct rope *r, struct slice bytes);
void rope_deinit(struct rope *r); /* leaves it empty */

/* Copies `len` bytes from `offset` on. The rope must have them. */
void rope_read(const struct rope *r, size_t offset, uint8_t *out, size_t len);

#endif /* BASE_ROPE_H */
