/* mirror/points/zero_runs.h - Compresses data by leaving out runs of zeros.
 * docs/formats/mirrors.md describes the format. Pure.
 *
 * This pays off because a nearly idle volume mostly overwrites blocks of ext4's journal, which
 * consist almost entirely of zeros. */
#ifndef MIRROR_POINTS_ZERO_RUNS_H
#define MIRROR_POINTS_ZERO_RUNS_H

#include "base/slice.h"

/* Packs `in` into `out`, which must have room for `in.len` bytes. Returns the packed length, which
 * is at least 4. Returns 0 if packing saves no space, or if `in` is longer than UINT16_MAX. */
size_t zero_runs_pack(struct slice in, uint8_t *out);

/* Unpacks the first `packed_len` bytes of `bytes` in place. Returns false if they are malformed, or
 * do not unpack to exactly `len` bytes. */
bool zero_runs_unpack(uint8_t *bytes, size_t packed_len, size_t len);

#endif /* MIRROR_POINTS_ZERO_RUNS_H */
