/* runtime/image/layer_reader.h - Decompresses a packed layer of an image, and hashes the plain
 * bytes as they are read. Blocks. */
#ifndef RUNTIME_IMAGE_LAYER_READER_H
#define RUNTIME_IMAGE_LAYER_READER_H

#include <stdint.h>

#include <archive.h>

#include "base/attr.h"
#include "runtime/host/digest.h"
#include "runtime/image/unpack.h"

struct layer_reader {
    struct unpack_source *source;
    struct archive *outer;
    struct digest_state hash;
    bool is_hashing; /* false: the source's digest is the diff id */
    uint64_t packed_read, plain_read;
    uint64_t zeros; /* plain bytes in pieces that are all zero: they need no room on disk */
    bool is_source_at_end, is_at_end;
    uint8_t packed[65536];
};

/* Reads from r->source, which is set; gzip, zstd, xz, bzip2 or plain. Returns libarchive's codes and
 * leaves what is wrong in r->outer, which the caller frees in any case. */
NODISCARD int layer_reader_open(struct layer_reader *r);

/* The next bytes, borrowed until the next call; 0 at the end. A callback of libarchive: `arg` is
 * the reader, `a` is told what is wrong, also when the layer is a bomb (UNPACK_RATIO_MAX). */
la_ssize_t layer_reader_read(struct archive *a, void *arg, const void **out);

struct digest layer_reader_diff_id(struct layer_reader *r); /* once, at the end */

/* Reads the whole layer, and unpacks nothing.  ERR_MALFORMED, -ENOMEM */
NODISCARD int layer_read_diff_id(struct unpack_source *source, struct digest *out);

bool bytes_are_zero(const uint8_t *bytes, size_t len);

#endif /* RUNTIME_IMAGE_LAYER_READER_H */
